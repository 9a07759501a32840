//! Entries of a list that have the same name, but other contents. Hosts usually have the same paths.

use serde_json::Value;

use crate::{
    Event, RecordedAnswer, RenderContext, State,
    values::{
        context::{is_advised, is_usable, member_text},
        shared_outputs::{EntryLimits, EntryName},
    },
};
use runbook::{
    model::{Input, InputKind},
    output::Output as _,
};

/// Returns `HOST:VALUE`, which names the file of one host.
pub(super) fn with_host(entry: &Value, member: &str) -> Option<String> {
    Some(format!(
        "{}:{}",
        EntryName::read(entry).host?,
        member_text(entry, member)?
    ))
}

pub(super) fn are_namesakes(one: &Value, other: &Value, member: &str) -> bool {
    one.get(member) == other.get(member) && {
        let (one, other) = (EntryName::read(one), EntryName::read(other));
        one.host != other.host && one.sha256 != other.sha256
    }
}

/// Returns the answer that means this entry, and none of its namesakes.
pub fn exact_answer(input: &Input, entries: &[Value], entry: &Value) -> Option<String> {
    let InputKind::Pick { value, .. } = &input.kind else {
        return None;
    };
    EntryName::read(entry)
        .sha256
        .filter(|_| {
            entries
                .iter()
                .any(|other| are_namesakes(entry, other, value))
        })
        .and_then(|_| with_host(entry, value))
        .or_else(|| member_text(entry, value))
}

/// Returns the best of an entry and its namesakes. Among equals, the order of the list decides.
pub(super) fn best<'a>(entries: &'a [Value], first: &'a Value, member: &str) -> &'a Value {
    let others = entries
        .iter()
        .filter(|other| are_namesakes(first, other, member));
    std::iter::once(first)
        .chain(others)
        .min_by_key(|entry| {
            (
                !is_usable(entry),
                EntryLimits::read(entry).never_recommended,
                !is_advised(entry),
            )
        })
        .unwrap_or(first)
}

impl State {
    /// Warns of an answer that fits several files.
    pub fn namesake_warning(&self, event: &Event) -> Option<String> {
        let Event::Answered {
            input,
            answer: Some(RecordedAnswer::Picked { value: text, entry }),
        } = event
        else {
            return None;
        };
        let (_, input) = self.runbook().input(input)?;
        let InputKind::Pick { value, .. } = &input.kind else {
            return None;
        };
        let member = [value.as_str(), "name"]
            .into_iter()
            .find(|member| member_text(entry, member).as_ref() == Some(text))?;
        let entries = RenderContext::local(self).pick_entries(input);
        let other = entries
            .iter()
            .find(|other| are_namesakes(entry, other, member))?;
        Some(format!(
            "several hosts have {text}, with different contents. The one on {} is taken. For another one, write `{}: {}`",
            EntryName::read(entry).host?,
            input.id,
            with_host(other, value)?
        ))
    }
}
