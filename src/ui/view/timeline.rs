//! Draws the times for which there is data as a line, with its gaps.

use crate::drawing::{doc::Doc, theme::TextRole};
use session::shared_outputs::TimeMark;

/// A narrower page has no picture.
const PAGE_WIDTH_MIN: usize = 78;
const LINE_WIDTH: usize = 56;

pub fn write(marks: &[TimeMark], doc: &mut Doc) {
    let [first, .., last] = marks else { return };
    let span_ms = last.at_ms.saturating_sub(first.at_ms);
    if span_ms <= 0 || doc.text_width() < PAGE_WIDTH_MIN {
        return;
    }
    let column = |mark: &TimeMark| {
        let from_ms = mark.at_ms.saturating_sub(first.at_ms).clamp(0, span_ms);
        (i128::from(from_ms) * (LINE_WIDTH as i128 - 1) / i128::from(span_ms)) as usize
    };
    let pairs = marks.iter().zip(marks.iter().skip(1));
    let gaps: Vec<_> = pairs
        .filter(|(from, _)| from.gap)
        .map(|(from, to)| column(from)..=column(to))
        .collect();
    let (whole, broken) = doc.theme.symbol(("━", "╌"), ("=", "."));
    let line = (0..LINE_WIDTH).map(|at| {
        if gaps.iter().any(|gap| gap.contains(&at)) {
            (TextRole::Warn, broken.to_owned())
        } else {
            (TextRole::Good, whole.to_owned())
        }
    });
    let ends = [
        format!("{} ", clock(first.at_ms)),
        format!(" {} UTC", clock(last.at_ms)),
    ];
    let width = LINE_WIDTH + ends.iter().map(String::len).sum::<usize>();
    if let Some(gap) = gaps.first() {
        let before = ends.first().map_or(0, String::len) + gap.start();
        doc.line(true, [(TextRole::Warn, format!("{:before$}gap", ""))]);
    }
    let [from, to] = ends.map(|text| (TextRole::Plain, text));
    doc.line(true, [from].into_iter().chain(line).chain([to]));
    let [from, to] = [first, last].map(|mark| doc.theme.fit(&mark.name, width / 3));
    let between = width.saturating_sub(from.chars().count() + to.chars().count());
    doc.line(
        true,
        [(TextRole::Dim, format!("{from}{:between$}{to}", ""))],
    );
    doc.gap();
}

/// The time of day, in UTC.
fn clock(at_ms: i64) -> String {
    let seconds = (at_ms / 1_000).rem_euclid(86_400);
    format!(
        "{:02}:{:02}:{:02}",
        seconds / 3_600,
        seconds / 60 % 60,
        seconds % 60
    )
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn even_the_shortest_gap_is_drawn_at_its_place() {
        let marks = [
            (0, false),
            (1_800_000, true),
            (1_800_001, false),
            (3_600_000, false),
        ];
        let marks = marks.map(|(at_ms, gap)| TimeMark {
            at_ms,
            gap,
            name: String::new(),
        });
        let text = Doc::render_text(100, |doc| {
            doc.theme = crate::Theme::default();
            write(&marks, doc);
        });
        let line = format!(
            "00:00:00 {}╌{} 01:00:00 UTC",
            "━".repeat(27),
            "━".repeat(28)
        );
        let label = format!("{:36}gap", "");
        assert_eq!(text.lines().take(2).collect::<Vec<_>>(), [label, line]);
    }
}
