//! The list from which an engineer chooses the change to undo.

use super::sources::short_time;
use crate::outputs::{MomentEntry, RecentChanges, Suspect};
use actions::prelude::*;
use aurora::replay::Moments;
use text::words::count;

/// The journal keeps the newest ones.
const LISTED_MAX: usize = 500;

/// The outputs `moments`, `suspect` and `reach`.
pub(super) fn outputs(moments: &Moments) -> RecentChanges {
    let listed = || moments.all.iter().rev().take(LISTED_MAX);
    let entries = listed().zip(0..).map(|(moment, later)| MomentEntry {
        position: moment.position,
        time: moment.at_ms.map_or("about then".to_owned(), short_time),
        change: moment.deed.describe(),
        name: moment.deed.describe(),
        undoes: "this change".to_owned()
            + &text_if(later > 0, format!(" and {}", count(later, "later one"))),
        detail_members: vec!["undoes".to_owned(), "position".to_owned()],
    });
    let since_ms = if moments.all.len() > LISTED_MAX {
        listed().filter_map(|moment| moment.at_ms).min()
    } else {
        moments.since_ms
    };
    RecentChanges {
        moments: entries.collect(),
        suspect: moments.suspect().map(|(moment, position)| Suspect {
            position,
            change: text::truncate(&moment.deed.describe(), 40, '…'),
        }),
        reach: since_ms.map(short_time),
    }
}
