//! Reads a file of variables that only systemd reads: the `EnvironmentFile=` of a unit.
//!
//! Its rules are in systemd.exec(5). It is not a program, so the text alone decides. A value continues to the end of
//! its line, spaces included, where a shell would run the second word as a command.

use super::tokens::{Quote, Region, is_name, part};

/// Returns the values of its variables. If one is set twice, the last value counts.
pub(super) fn regions(text: &str) -> Vec<Region> {
    let mut found: Vec<Region> = Vec::new();
    let mut at = 0;
    while at < text.len() {
        let comment = text
            .get(at..)
            .is_some_and(|rest| rest.trim_start_matches([' ', '\t']).starts_with(['#', ';']));
        let end = line_end(text, at, !comment);
        if let Some(region) = variable(text, at, end).filter(|_| !comment) {
            found.retain(|old| old.name != region.name);
            found.push(region);
        }
        at = end + 1;
    }
    found
}

/// Returns the end of a line, including its continuation lines.
fn line_end(text: &str, from: usize, goes_on: bool) -> usize {
    let rest = part(text, from..);
    rest.match_indices('\n')
        .map(|(at, _)| at)
        .find(|at| !goes_on || !rest.get(..*at).is_some_and(|line| line.ends_with('\\')))
        .map_or(text.len(), |at| from + at)
}

fn variable(text: &str, start: usize, end: usize) -> Option<Region> {
    let (name, value) = text.get(start..end)?.split_once('=')?;
    if !is_name(name.trim()) {
        return None;
    }
    let after_sign = start + name.len() + 1;
    let from = after_sign + value.len() - value.trim_start().len();
    let raw = value.trim();
    let span = from..from + raw.len();
    let quoted = ['"', '\'']
        .into_iter()
        .find_map(|quote| raw.strip_prefix(quote)?.strip_suffix(quote));
    let inner = quoted.map_or(span.clone(), |inner| {
        span.start + 1..span.start + 1 + inner.len()
    });
    // Text with inner quotes or a backslash is not split.
    let plain = !quoted
        .unwrap_or(raw)
        .replace("\\\n", "")
        .contains(['"', '\'', '\\']);
    let quote = if plain { Quote::Whole } else { Quote::Pieces };
    Some(Region {
        name: name.trim().to_owned(),
        statement: start..(end + 1).min(text.len()),
        value: span,
        inner,
        quote,
    })
}
