//! Fits an answers file to a shipped runbook if it was written for another version of it.
//!
//! A later version can add steps that the file could not list, and can drop steps and questions that the file names.
//! Neither is a mistake of its author. A step that the author could have listed, and did not, stays forbidden.

use std::{
    borrow::Cow,
    collections::{BTreeMap, BTreeSet},
    sync::Mutex,
};

use super::AnswersFile;
use runbook::{
    load_runbook,
    model::{Confirm, ConfirmedWith, Danger, Runbook, Step},
    released::Release,
    shipped::{self, ShippedRunbook},
};
use session::State;

/// What an id of an answers file names.
#[derive(Clone, Copy, PartialEq, Eq, PartialOrd, Ord)]
enum IdOf {
    Step,
    Input,
    Consequence,
    ChecklistItem,
}

type Ids = BTreeSet<(IdOf, String)>;

impl AnswersFile {
    /// Returns the answers as they count for a session.
    pub fn for_session(&self, state: &State) -> Cow<'_, Self> {
        let mut fitted = (self.for_turns(state.runbook())).map_or(Cow::Borrowed(self), Cow::Owned);
        for step in state.runbook().all_steps() {
            if self.abort_after.is_some() && step.with.contains(&ConfirmedWith::Abandon) {
                fitted.to_mut().run.only.push(step.id.0.clone());
            }
            for usual in step
                .stands_for
                .iter()
                .filter_map(|id| state.runbook_step(id))
            {
                if let Some(phrase) = self
                    .phrases
                    .get(&usual.id)
                    .filter(|_| step.has_phrase_of(usual))
                {
                    fitted
                        .to_mut()
                        .phrases
                        .entry(step.id.clone())
                        .or_insert_with(|| phrase.clone());
                }
                if let Some(why) = self
                    .overrides
                    .get(&usual.id)
                    .filter(|_| step.danger == Danger::Reads)
                {
                    fitted
                        .to_mut()
                        .overrides
                        .entry(step.id.clone())
                        .or_insert_with(|| why.clone());
                }
            }
        }
        fitted
            .for_version(state, &self.named_ids())
            .map_or(fitted, Cow::Owned)
    }

    /// `named` are the ids that the author has written. Returns `None` if the file fits.
    fn for_version(&self, state: &State, named: &Ids) -> Option<Self> {
        let runbook = state.runbook();
        let own = ids_in(runbook);
        let mut by_key = runbook
            .all_steps()
            .filter(|step| step.confirm == Confirm::Key);
        let fits = named.is_subset(&own) && by_key.all(|step| self.run.contains(&step.id.0));
        let shipped = shipped::by_file(&state.session.opened.runbook_name).filter(|_| !fits)?;
        let mut versions = ids_of_versions(shipped);
        let known: Ids = versions.iter().flatten().cloned().collect();
        let mut fitted = self.clone();
        for (of, id) in named.intersection(&known).filter(|id| !own.contains(id)) {
            fitted.forget(*of, id);
        }
        // The file can only be for a version that has everything that it names.
        versions.retain(|version| named.intersection(&known).all(|id| version.contains(id)));
        for step in runbook
            .all_steps()
            .filter(|step| step.confirm == Confirm::Key)
        {
            let id = (IdOf::Step, step.id.0.clone());
            let is_new =
                known.contains(&id) && versions.iter().any(|version| !version.contains(&id));
            if is_new && fitted.allows_new_step(step) {
                fitted.run.only.push(id.1);
            }
        }
        Some(fitted)
    }

    /// True if a step changes nothing, or if the file allows a step whose confirmation includes it.
    fn allows_new_step(&self, step: &Step) -> bool {
        step.danger == Danger::Reads
            || step.with.iter().any(|with| match with {
                ConfirmedWith::Begin => true,
                ConfirmedWith::Abandon => false,
                ConfirmedWith::Step(id) => {
                    self.run.contains(&id.0) || self.phrases.contains_key(id)
                }
            })
    }

    fn named_ids(&self) -> Ids {
        let steps = [&self.phrases, &self.skip, &self.overrides];
        let steps = steps
            .into_iter()
            .flat_map(|texts| texts.keys())
            .map(|id| &id.0);
        let inputs = self.inputs.keys().chain(self.secrets.keys());
        let ids = steps
            .chain(self.run.listed_ids())
            .map(|id| (IdOf::Step, id))
            .chain(inputs.map(|id| (IdOf::Input, &id.0)))
            .chain(
                self.acknowledge
                    .listed_ids()
                    .map(|id| (IdOf::Consequence, id)),
            )
            .chain(self.tick.listed_ids().map(|id| (IdOf::ChecklistItem, id)));
        ids.map(|(of, id)| (of, id.clone())).collect()
    }

    fn forget(&mut self, of: IdOf, id: &str) {
        match of {
            IdOf::Step => {
                self.run.only.retain(|other| other != id);
                for texts in [&mut self.phrases, &mut self.skip, &mut self.overrides] {
                    texts.remove(&id.into());
                }
            }
            IdOf::Input => {
                self.inputs.remove(&id.into());
                self.secrets.remove(&id.into());
            }
            IdOf::Consequence => self.acknowledge.only.retain(|other| other != id),
            IdOf::ChecklistItem => self.tick.only.retain(|other| other != id),
        }
    }
}

/// Returns the ids of today's version, and of each released one.
fn ids_of_versions(shipped: &ShippedRunbook) -> Vec<Ids> {
    // A run fits its answers several times, and each release adds a runbook to load.
    static LOADED: Mutex<BTreeMap<&str, Vec<Ids>>> = Mutex::new(BTreeMap::new());
    let mut loaded = hosts::lock(&LOADED);
    loaded
        .entry(shipped.name)
        .or_insert_with(|| load_ids(shipped))
        .clone()
}

fn load_ids(shipped: &ShippedRunbook) -> Vec<Ids> {
    let released = Release::ALL
        .into_iter()
        .filter_map(|release| release.shipped_runbook(shipped.name));
    let runbooks = released
        .chain([shipped.yaml().as_bytes().to_vec()])
        .filter_map(|source| load_runbook(shipped.file, &source).ok());
    runbooks.map(|runbook| ids_in(&runbook)).collect()
}

fn ids_in(runbook: &Runbook) -> Ids {
    let ticks = runbook.all_steps().flat_map(|step| &step.checklist);
    let ids = runbook
        .all_steps()
        .map(|step| (IdOf::Step, &step.id.0))
        .chain(
            runbook
                .all_inputs()
                .map(|(_, input)| (IdOf::Input, &input.id.0)),
        )
        .chain(
            runbook
                .consequences
                .iter()
                .map(|item| (IdOf::Consequence, &item.id.0)),
        )
        .chain(ticks.map(|item| (IdOf::ChecklistItem, &item.id.0)));
    ids.map(|(of, id)| (of, id.clone())).collect()
}
