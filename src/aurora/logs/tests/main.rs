//! Tests of this package with recorded and generated data.
#![expect(
    clippy::unwrap_used,
    clippy::indexing_slicing,
    clippy::too_many_lines,
    reason = "a test that cannot go on panics, in its helpers as well; a long one tells one story"
)]

mod busy;
mod compare;
mod damage;
mod entries;
mod histories;
mod inspect;
mod logscan;
mod old_releases;
mod rebuild;
mod replay;
mod verdict;
