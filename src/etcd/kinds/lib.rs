//! Actions and checks for etcd. The scripts in `scripts` run on the hosts, and report facts or make one change.
//! `etcd_formats` judges the facts.

mod account;
mod causes;
mod copy;
mod diagnosis;
mod disk;
mod earlier;
mod etcdctl;
mod failing_calls;
mod files;
mod known_files;
mod kubernetes_ready;
mod limits;
mod log_end;
mod loss;
mod member;
mod member_host;
mod observe;
mod own_settings;
mod patch;
mod plan;
pub mod ranking;
mod readiness;
mod replace;
mod replay;
mod replay_plan;
mod rescue;
mod restore;
mod save;
mod sources;
mod survey;
mod unlisted;
mod verify;
mod witnesses;

pub use account::Account;
pub use diagnosis::DiagnosisOutputs;
pub use earlier::restored_entry;
pub use files::serve_helper_request;
pub use member::MANAGED_POD;
pub use member_host::FIND_SETTINGS;
pub use observe::{facts_output, observe_all, read_membership, recorded as recorded_members};
pub use own_settings::differences_from_start;
pub use plan::Choice;
pub use readiness::SnapshotReadiness;
pub use sources::{SourceEntry, SourcesOutputs, report as compare_sources};
pub use survey::SourceSurvey;
pub use unlisted::UnlistedOutputs;

actions::kinds! {
    system: Some("etcd"),
    invalid_values: |_, _, _| Vec::new(),
    "etcd_member" = EtcdMember in member: "Check one member of etcd.",
    "etcd_diagnosis" = EtcdDiagnosis in diagnosis: "Compare the members of etcd, and say what the cluster needs.",
    "etcd_sources" = EtcdSources in sources: "List what can be restored to etcd, and what each restore loses.",
    "etcd_unlisted" = EtcdUnlisted in unlisted: "Ask the members of etcd that the inventory lacks.",
    "etcd_plan" = EtcdPlan in plan: "Record what to restore to etcd, and notice if newer data comes back.",
    "etcd_copy" = EtcdCopy in copy: "Copy the file to restore to a member of etcd.",
    "etcd_restore" = EtcdRestore in restore: "Do one part of a restore of etcd.",
    "etcd_replace" = EtcdReplace in replace: "Do one part of replacing or adding a member of etcd.",
    "kubernetes_ready" = KubernetesReady in kubernetes_ready: "Ask the Kubernetes API server on a member's host whether it is ready.",
}

runbook::ship! {
    "etcd-restore.yaml" revision 2,
    "etcd-replace-member.yaml" revision 1;
    "common/configuration-management.yaml",
}
