//! `one_of`: runs checks in order until one passes. If none passes and one gave no answer, the result is
//! unknown.

use crate::{kinds::check_once, prelude::*};

fields! {
    /// Runs several checks in order until one passes: for example, a member is healthy, or its port is closed. Outputs
    /// `which` (the number of that check, from 1) and its outputs.
    pub struct OneOf {
        /// The checks, written like gates.
        pub looks: Vec<Kind>,
    }
}

impl Spec for OneOf {
    fn change(&self) -> Option<ChangeSpec> {
        self.looks.iter().find_map(|check| check.change())
    }

    fn formats(&self) -> Vec<(&Text, ValueFormat<'_>)> {
        self.looks
            .iter()
            .flat_map(|check| check.formats())
            .collect()
    }

    fn describe(&self) -> String {
        self.looks
            .iter()
            .map(|check| check.describe())
            .joined(", OR ")
    }

    fn validate(&self, checker: &mut Checker<'_>, path: &DocPath) {
        let path = path.key("looks");
        if self.looks.len() < 2 {
            checker.error(&path, "it needs at least two checks");
        }
        for (index, check) in self.looks.iter().enumerate() {
            let path = path.index(index);
            if !check.is_read_only() {
                checker.error(
                    &path,
                    format!(
                        "it can only contain checks, but this `{}` may change something",
                        check.name()
                    ),
                );
            }
            check.validate(checker, &path.key(check.name()));
        }
    }

    fn visit_references<'a>(&'a self, visit: &mut dyn FnMut(&[&str], Reference<'a>)) {
        for check in &self.looks {
            check.visit_references(&mut |_, reference| visit(&["looks"], reference));
        }
    }

    fn needed_registers(&self) -> Vec<NeededRegister<'_>> {
        self.looks
            .iter()
            .flat_map(|kind| kind.needed_registers())
            .collect()
    }
}

impl Probe for OneOf {
    async fn check(&self, context: &Context<'_>) -> CheckResult {
        let (mut summaries, mut finding) = (Vec::new(), Finding::Fails);
        for (index, check) in self.looks.iter().enumerate() {
            let report = check_once(context, check).await;
            if report.finding == Finding::Holds {
                let mut outputs = report.outputs.as_object().cloned().unwrap_or_default();
                outputs.insert("which".to_owned(), (index + 1).to_string().into());
                return Ok(report.with_outputs(Value::Object(outputs)));
            }
            if report.finding == Finding::Unknown {
                finding = Finding::Unknown;
            }
            summaries.push(report.seen);
        }
        Ok(Report::new(finding, summaries.join("; nor: ")))
    }
}
