//! Reads a file of variables that only systemd reads: the `EnvironmentFile=` of a unit.
//!
//! Its rules are in systemd.exec(5). It is not a program, so the text alone decides. A value continues to the end of
//! its line, spaces included, where a shell would run the second word as a command.

use super::tokens::{Quoting, Region, is_name, slice};

/// Returns the values of its variables. If one is set twice, the last value counts.
pub(super) fn regions(text: &str) -> Vec<Region> {
    let mut variables: Vec<Region> = Vec::new();
    let mut pos = 0;
    while pos < text.len() {
        let is_comment = text
            .get(pos..)
            .is_some_and(|rest| rest.trim_start_matches([' ', '\t']).starts_with(['#', ';']));
        let end = line_end(text, pos, !is_comment);
        if let Some(region) = parse_variable(text, pos, end).filter(|_| !is_comment) {
            variables.retain(|old| old.name != region.name);
            variables.push(region);
        }
        pos = end + 1;
    }
    variables
}

/// Returns its variables. A value with inner quotes or a backslash is unknown.
pub fn environment_variables(text: &str) -> Vec<(String, Option<String>)> {
    let variables = regions(text).into_iter().map(|region| {
        let value = slice(text, region.inner).replace("\\\n", "");
        (
            region.name,
            (region.quoting == Quoting::Whole).then_some(value),
        )
    });
    variables.collect()
}

/// Returns the end of a line, including its continuation lines.
fn line_end(text: &str, from: usize, can_continue: bool) -> usize {
    let rest = slice(text, from..);
    rest.match_indices('\n')
        .map(|(pos, _)| pos)
        .find(|pos| !can_continue || !rest.get(..*pos).is_some_and(|line| line.ends_with('\\')))
        .map_or(text.len(), |pos| from + pos)
}

fn parse_variable(text: &str, start: usize, end: usize) -> Option<Region> {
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
    let is_plain = !quoted
        .unwrap_or(raw)
        .replace("\\\n", "")
        .contains(['"', '\'', '\\']);
    let quote = if is_plain {
        Quoting::Whole
    } else {
        Quoting::Mixed
    };
    Some(Region {
        name: name.trim().to_owned(),
        statement: start..(end + 1).min(text.len()),
        value: span,
        inner,
        quoting: quote,
    })
}
