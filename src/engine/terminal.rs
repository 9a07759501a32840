//! Says whether another program has this process's terminal. Then its keys and its Ctrl-C are not for Firstlight.

use std::sync::atomic::{AtomicUsize, Ordering};

static LOANS: AtomicUsize = AtomicUsize::new(0);

/// The terminal is lent until this is dropped. The front end takes the first loan, and a block's program the second.
pub struct TerminalLoan(());

impl TerminalLoan {
    pub fn begin() -> Self {
        LOANS.fetch_add(1, Ordering::SeqCst);
        Self(())
    }

    pub fn is_open() -> bool {
        LOANS.load(Ordering::SeqCst) > 0
    }

    /// True while a block's program runs.
    pub fn is_in_use() -> bool {
        LOANS.load(Ordering::SeqCst) > 1
    }
}

impl Drop for TerminalLoan {
    fn drop(&mut self) {
        LOANS.fetch_sub(1, Ordering::SeqCst);
    }
}
