//! Tells a retired key or kind from an unknown one. It counts as retired only where today's schema does not have it.

use super::Walker;
use crate::{
    problem::{DocPath, FilePosition, PathSegment, Problem},
    retired::Retired,
};

impl Walker<'_> {
    /// Returns true, and notes the key, if the map at this path once had it.
    pub(super) fn accept_retired_key(
        &mut self,
        key: &str,
        place: FilePosition,
        map: &DocPath,
    ) -> bool {
        let above = map.0.iter().rev().find_map(|segment| match segment {
            PathSegment::Key(key) => Some(&**key),
            PathSegment::Index(_) => None,
        });
        self.accept(Retired::key(above.unwrap_or(""), key), place, map)
    }

    /// The same for a kind.
    pub(super) fn accept_retired_kind(
        &mut self,
        name: &str,
        place: FilePosition,
        map: &DocPath,
    ) -> bool {
        self.accept(Retired::kind(name), place, map)
    }

    pub(super) fn accept(
        &mut self,
        retired: Option<&'static Retired>,
        place: FilePosition,
        map: &DocPath,
    ) -> bool {
        let Some(retired) = retired else {
            return false;
        };
        if !self.definitions.is_for_runbook() {
            return false;
        }
        let message = format!(
            "{} was removed after Firstlight {}",
            retired.describe(),
            retired.last_release
        );
        let problem = Problem::new(self.file, Some(place), &map.key(retired.name), message);
        let problem = problem.with_suggestion(Some(retired.instead.to_owned()));
        self.shape.retired.push((retired, problem));
        true
    }
}
