//! `examine`: reads the facts of a host that are cheap enough to be read every few seconds.

use std::collections::BTreeMap;

use futures_util::future::join;

use crate::flags::{flags_in_file, running::StartedMaster};
use actions::{kinds::process::find_processes, prelude::*};
use session::ExaminedHost;

fields! {
    /// The output `runs` says whether the scheduler has a process. `cells.flags` is `normal`, `isolated` or `other`, by the
    /// master's address in its flags file. A fact that cannot be read is missing.
    pub struct Examine {
        /// The service.
        pub service: Text,
        /// Its flags file.
        pub file: Text,
        /// The real master address.
        pub master: Text,
        /// The false one.
        pub isolated: Text,
    }
}

impl Spec for Examine {
    fn outputs(&self) -> OutputType {
        OutputType::of::<ExaminedHost>()
    }

    fn describe(&self) -> String {
        format!(
            "see whether service {} runs, and read its flags",
            self.service
        )
    }

    fn visit_references<'a>(&'a self, visit: &mut dyn FnMut(&[&str], Reference<'a>)) {
        visit(&["service"], Reference::Service(&self.service));
    }
}

impl Examine {
    /// With the names of an inventory for Aurora as placeholders.
    pub fn by_inventory() -> Self {
        Self {
            service: "scheduler".into(),
            file: "{{ host.flags_file }}".into(),
            master: "{{ cluster.mesos_master_address }}".into(),
            isolated: "{{ cluster.prepared_master_address }}".into(),
        }
    }

    async fn flags(&self, context: &Context<'_>) -> Result<&'static str, String> {
        let given = flags_in_file(context, &self.file, Some(&self.service)).await?;
        let master = StartedMaster::from_flags((self.file.to_string(), given))?;
        Ok(if master.is(&self.master) {
            "normal"
        } else if master.is(&self.isolated) {
            "isolated"
        } else {
            "other"
        })
    }
}

impl Probe for Examine {
    async fn check(&self, context: &Context<'_>) -> CheckResult {
        let (processes, flags) = join(
            find_processes(context, context.host_name, &self.service),
            self.flags(context),
        )
        .await;
        let runs = processes.map(|found| !found.alive.is_empty());
        let process = match &runs {
            Ok(true) => "it runs".to_owned(),
            Ok(false) => "it does not run".to_owned(),
            Err(why) => format!("its process is unknown: {why}"),
        };
        let mut cells = BTreeMap::new();
        let file = match flags {
            Ok(word) => {
                cells.insert("flags".to_owned(), word.to_owned());
                format!("flags: {word}")
            }
            Err(why) => format!("its flags are unknown: {why}"),
        };
        let runs = runs.ok();
        let outputs = ExaminedHost { runs, cells };
        Ok(Report::passes(format!("{process}; {file}")).with_outputs(outputs.into()))
    }
}
