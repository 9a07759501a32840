//! The newest outputs of programs whose output depends only on their arguments and their input.

use std::{
    collections::VecDeque,
    sync::{Arc, Mutex},
};

use tokio::sync::OnceCell;

use hosts::lock;

/// Enough for the files of some hosts, before and after an edit.
const ENTRIES_MAX: usize = 64;

/// Arguments and standard input.
pub type ProgramCall = (Vec<String>, Vec<u8>);
/// Standard output and standard error.
pub type ProgramOutput = (Vec<u8>, Vec<u8>);

type Entry = (ProgramCall, Arc<OnceCell<ProgramOutput>>);

/// Cheap to clone.
#[derive(Clone, Default)]
pub struct ProgramCache(Arc<Mutex<VecDeque<Entry>>>);

impl ProgramCache {
    /// Returns the known output, or else runs the program. Callers at the same time wait for the first one.
    pub async fn get_or_run<E>(
        &self,
        call: ProgramCall,
        run: impl Future<Output = Result<ProgramOutput, E>>,
    ) -> Result<ProgramOutput, E> {
        self.entry(call).get_or_try_init(|| run).await.cloned()
    }

    fn entry(&self, call: ProgramCall) -> Arc<OnceCell<ProgramOutput>> {
        let mut entries = lock(&self.0);
        if let Some((_, output)) = entries.iter().find(|(known, _)| *known == call) {
            return Arc::clone(output);
        }
        let output = Arc::default();
        entries.push_front((call, Arc::clone(&output)));
        entries.truncate(ENTRIES_MAX);
        output
    }
}

/// The entries may contain passwords.
impl std::fmt::Debug for ProgramCache {
    fn fmt(&self, f: &mut std::fmt::Formatter<'_>) -> std::fmt::Result {
        f.write_str("ProgramCache")
    }
}

#[cfg(test)]
mod tests {
    use std::cell::Cell;

    use super::*;

    #[tokio::test]
    async fn callers_at_the_same_time_share_one_run_and_a_failure_is_not_kept() {
        let (cache, runs) = (ProgramCache::default(), Cell::new(0));
        let ask = |works: bool| {
            let runs = &runs;
            cache.get_or_run(ProgramCall::default(), async move {
                runs.set(runs.get() + 1);
                tokio::task::yield_now().await;
                works.then(ProgramOutput::default).ok_or(())
            })
        };
        assert!(ask(false).await.is_err());
        let (first, second) = tokio::join!(ask(true), ask(true));
        assert!(first.is_ok() && second.is_ok());
        assert_eq!(runs.get(), 2);
    }
}
