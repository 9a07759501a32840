//! Counts the fields that do not match the model, by their places.

use crate::cursor::{CursorResult, ThriftCursor};
use crate::value::{Struct, TType, Value};
use schemars::JsonSchema;
use serde::{Deserialize, Serialize};
use std::collections::BTreeMap;

/// The most fields that are counted separately. A damaged file may have many.
const FIELDS_MAX: usize = 64;

/// The number of unusual fields, with their places: `tasks/assignedTask/task/77` for field 77 in the configuration of
/// a task.
#[derive(Clone, Debug, Default, PartialEq, Eq, Serialize, Deserialize, JsonSchema)]
pub struct FieldCounts {
    /// The number of all fields.
    pub total: u64,
    /// By place and id; the first 64 different ones, so the sum may be less than the total.
    pub by_place: BTreeMap<String, u64>,
}

impl FieldCounts {
    /// Returns the places with their numbers as text.
    pub(super) fn describe(&self) -> String {
        const NAMED: usize = 5;
        let mut parts: Vec<String> = self
            .by_place
            .iter()
            .take(NAMED)
            .map(|(place, count)| format!("{place} ({count})"))
            .collect();
        if self.by_place.len() > NAMED {
            parts.push("…".to_owned());
        }
        parts.join(", ")
    }
}

impl From<FieldTally> for FieldCounts {
    fn from(counts: FieldTally) -> Self {
        let by_place = counts
            .fields
            .into_iter()
            .map(|(place, id, count)| (format!("{place}/{id}"), count));
        Self {
            total: counts.total,
            by_place: by_place.collect(),
        }
    }
}

/// Fields by place and id, small enough to be stored for each element.
#[derive(Default)]
pub(super) struct FieldTally {
    total: u64,
    fields: Vec<(&'static str, i16, u64)>,
}

impl FieldTally {
    /// Counts a field. `place` is the path of its struct, as in [`FieldCounts`].
    pub(super) fn add(&mut self, place: &'static str, id: i16) {
        self.total += 1;
        self.add_to(place, id, 1);
    }

    fn add_to(&mut self, place: &'static str, id: i16, more: u64) {
        let has_space = self.fields.len() < FIELDS_MAX;
        match self
            .fields
            .iter_mut()
            .find(|field| field.1 == id && field.0 == place)
        {
            Some((_, _, count)) => *count += more,
            None if has_space => self.fields.push((place, id, more)),
            None => {}
        }
    }

    fn merge(&mut self, element: &mut Self) {
        self.total += std::mem::take(&mut element.total);
        for (place, id, count) in element.fields.drain(..) {
            self.add_to(place, id, count);
        }
    }
}

/// Fields and values that do not match the model.
#[derive(Default)]
pub(super) struct UnusualFields {
    pub(super) unknown: FieldTally,
    pub(super) mistyped: FieldTally,
}

impl UnusualFields {
    /// Skips a field that is not declared, or that has another type than declared.
    #[cold]
    pub(super) fn skip(
        &mut self,
        cursor: &mut ThriftCursor<'_>,
        place: &'static str,
        declared: &[i16],
        (id, ttype): (i16, TType),
        depth: usize,
    ) -> CursorResult<()> {
        let counts = if declared.contains(&id) {
            &mut self.mistyped
        } else {
            &mut self.unknown
        };
        counts.add(place, id);
        cursor.skip(ttype, depth)
    }

    /// Checks the fields of a struct that were not decoded. A declared id is there because its type was wrong; invalid
    /// texts are reported elsewhere.
    pub(super) fn check(&mut self, place: &'static str, other: &Struct, declared: &[i16]) {
        for (id, value) in &other.fields {
            if !declared.contains(id) {
                self.unknown.add(place, *id);
            } else if !matches!(value, Value::Binary(_)) {
                self.mistyped.add(place, *id);
            }
        }
    }

    /// Moves the counts of an element to these.
    pub(super) fn merge(&mut self, element: &mut Self) {
        if element.unknown.total + element.mistyped.total > 0 {
            self.unknown.merge(&mut element.unknown);
            self.mistyped.merge(&mut element.mistyped);
        }
    }
}
