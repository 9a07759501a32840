//! Finds, before a step changes anything, a value that one of its later commands could not get as it was written.

use crate::{RenderContext, State};
use runbook::{
    kind::Kind,
    model::{Condition, HostName, Step},
    secret_mark, template,
};

impl State {
    /// Looks at the actions from `next` on, the gates and the undo. Before the step's first change, it does so for every host.
    pub(crate) fn refused_value(
        &self,
        model: &Step,
        host: &HostName,
        next: usize,
    ) -> Option<String> {
        let rows = &self.step(&model.id)?.rows;
        let has_begun = rows.iter().any(|row| row.has_acted)
            || self
                .attempts
                .values()
                .any(|attempt| attempt.step == model.id);
        let mut others = rows
            .iter()
            .filter(|row| !has_begun && row.host != *host && !row.status.has_ended_in(model));
        self.refused_value_on(model, host, next).or_else(|| {
            others.find_map(|row| {
                let why = self.refused_value_on(model, &row.host, row.next_action)?;
                Some(format!("for {}, {why}", row.host))
            })
        })
    }

    fn refused_value_on(&self, model: &Step, host: &HostName, next: usize) -> Option<String> {
        let context = RenderContext::new(self, host);
        // A value that this step reads again does not count yet.
        let is_outdated = |kind: &Kind| {
            let registers = model
                .actions
                .iter()
                .skip(next)
                .filter_map(|action| action.register.as_ref());
            let names = super::missing_values::names_in(kind);
            registers.into_iter().any(|register| {
                names
                    .iter()
                    .any(|name| name.parts().starts_with(&["outputs", register.as_str()]))
            })
        };
        let render = |when: &Option<Condition>, kind: &Kind| {
            if context.applies_if_known(when.as_ref()) != Some(true) || is_outdated(kind) {
                return Ok(None);
            }
            let mut kind = kind.clone();
            match template::render_kind(&mut kind, &context) {
                Err(error) if error.is_refused_value() => Err(error),
                rendered => Ok(rendered.ok().map(|()| kind)),
            }
        };
        let actions = model
            .actions
            .iter()
            .skip(next)
            .map(|action| (&action.when, &action.kind));
        let gates = model.gates.iter().map(|gate| (&gate.when, &gate.kind));
        let is_lost = |original: &str| {
            let mut all = self
                .resumed_outputs
                .values()
                .flat_map(|by_host| by_host.values());
            all.any(|outputs| outputs.to_string().contains(original))
        };
        let refusal = actions
            .chain(gates)
            .find_map(|(when, kind)| match render(when, kind) {
                Err(error) => Some(error.to_string()),
                Ok(kind) => (masked_results(kind?).into_iter())
                    .find(|(_, original)| is_lost(original))
                    .map(|(placeholder, _)| secret_mark::describe_lost(&placeholder)),
            });
        refusal.or_else(|| {
            model.undo.actions().iter().find_map(|action| match render(&action.when, &action.kind) {
                Err(error) => Some(format!("its undo could not run: {error}")),
                Ok(kind) => masked_results(kind?).pop().map(|(placeholder, _)| {
                    format!("its undo needs `{placeholder}`, which contains a secret. No record has that, so the undo could not run after a resume. Let the step keep a copy on the host, as `edit` and `copy` do")
                }),
            })
        })
    }
}

/// The placeholder and the original of each result with a secret that a rendered kind needs.
fn masked_results(mut kind: Kind) -> Vec<(String, String)> {
    let mut all = Vec::new();
    kind.visit_texts(&mut |slot| {
        all.extend(
            secret_mark::results(slot.as_str())
                .map(|(name, original)| (name.to_owned(), original.to_owned())),
        );
    });
    all
}
