//! A kind with its type, for `match`.

#![expect(dead_code, reason = "no test reads the fields of every kind")]

use runbook::kind::Kind;

macro_rules! typed {
    ($($($package:ident)::+ => $($Kind:ident)*;)*) => {
        $(use $($package)::+::{$($Kind),*};)*

        #[derive(Debug, Clone, Copy)]
        pub enum Typed<'a> {
            $($($Kind(&'a $Kind),)*)*
        }

        pub fn typed(kind: &Kind) -> Typed<'_> {
            $($(if let Some(kind) = kind.get() {
                return Typed::$Kind(kind);
            })*)*
            panic!("add `{}` to tests/it/typed.rs", kind.name())
        }
    };
}

typed! {
    actions::kinds => Command Service Firewall Files Edit Http Zookeeper Wait Process Port OneOf Tally Possible Undo ConfigManagement;
    aurora_kinds => Flags Isolation LogLines StartLog Aurora AuroraLogin Vars Serverset Leader Replica Backups Backup Master Verdict
        Leadership LogGroup LogBegin RebuiltLog LogFits OtherRestore InitializeLog EmptyLog Impact Outcome LostTasks Sweep UnknownTasks NewestBackup
        RecoveryPlans Plans NoNewFacts KillLimit ServingLeader SameState Frameworks UnlistedSchedulers
        BackupLog NewLog LogsUnchanged FirstStart SchedulerDirs LogPath CanStart SchedulerRuns Examine;
}
