//! Draws frames as an SVG picture for the documentation. Every cell has a fixed position, so the columns fit with any
//! font.

use ratatui::{
    buffer::{Buffer, Cell},
    style::{Color, Modifier},
};
use text::compose::{JoinExt, only_if};

const CELL_WIDTH: usize = 9;
const CELL_HEIGHT: usize = 19;
const MARGIN: usize = 14;
const BACKGROUND: &str = "#16181d";
const FOREGROUND: &str = "#d8dee9";

/// How long each frame of an animation is shown.
const FRAME_SECONDS: usize = 4;

/// Draws frames of one size as a picture that shows them in turn. Screen readers get the title. A viewer that does not
/// animate shows the first frame.
pub fn snapshot_svg(frames: &[Buffer], title: &str) -> String {
    let area = frames.first().map_or_default(|buffer| buffer.area);
    let width = usize::from(area.width) * CELL_WIDTH + 2 * MARGIN;
    let height = usize::from(area.height) * CELL_HEIGHT + 2 * MARGIN;
    let groups = frames.iter().enumerate().map(|(index, buffer)| {
        let display = |shown| if shown == index { "inline" } else { "none" };
        format!(
            "<g display=\"{}\"><animate attributeName=\"display\" values=\"{}\" dur=\"{}s\" repeatCount=\"indefinite\"/>\n{}</g>\n",
            display(0), (0..frames.len()).map(display).joined(";"), frames.len() * FRAME_SECONDS, frame(buffer)
        )
    });
    let body = groups.joined("");
    format!(
        "<svg xmlns=\"http://www.w3.org/2000/svg\" viewBox=\"0 0 {width} {height}\" width=\"{width}\" \
         height=\"{height}\" role=\"img\">\n<title>{}</title>\n\
         <rect width=\"100%\" height=\"100%\" rx=\"8\" fill=\"{BACKGROUND}\"/>\n\
         <g font-family=\"ui-monospace,'DejaVu Sans Mono',Menlo,Consolas,monospace\" font-size=\"15\" \
         xml:space=\"preserve\">\n{body}</g>\n</svg>\n",
        escaped(title)
    )
}

fn frame(buffer: &Buffer) -> String {
    let mut body = String::new();
    for (row, cells) in buffer
        .content
        .chunks(buffer.area.width.max(1).into())
        .enumerate()
    {
        let mut left = MARGIN;
        for run in cells.chunk_by(|cell, next| cell_style(cell) == cell_style(next)) {
            body += &elements(run, left, MARGIN + row * CELL_HEIGHT);
            left += run.len() * CELL_WIDTH;
        }
    }
    body
}

/// Neighbouring cells with the same style become one text that is stretched to their width.
fn elements(run: &[Cell], left: usize, top: usize) -> String {
    let (foreground, background, modifier) = run.first().map_or_default(cell_style);
    let width = run.len() * CELL_WIDTH;
    let text: String = run.iter().map(Cell::symbol).collect();
    let rect = background.map(|background| format!("<rect x=\"{left}\" y=\"{top}\" width=\"{width}\" height=\"{CELL_HEIGHT}\" fill=\"{background}\"/>\n"));
    let element = format!(
        "<text x=\"{left}\" y=\"{}\" fill=\"{foreground}\" textLength=\"{width}\" lengthAdjust=\"spacingAndGlyphs\"{}{}>{}</text>\n",
        top + CELL_HEIGHT - 5,
        only_if(modifier.contains(Modifier::BOLD), " font-weight=\"bold\""),
        only_if(modifier.contains(Modifier::DIM), " opacity=\"0.65\""),
        escaped(&text)
    );
    rect.unwrap_or_default() + &only_if(!text.trim().is_empty(), element)
}

/// The colour of a cell's text, that of its background, and whether it is bold or dim.
fn cell_style(cell: &Cell) -> (&'static str, Option<&'static str>, Modifier) {
    let (foreground, background) = (
        hex_colour(cell.fg).unwrap_or(FOREGROUND),
        hex_colour(cell.bg),
    );
    let weight = cell.modifier & (Modifier::BOLD | Modifier::DIM);
    if cell.modifier.contains(Modifier::REVERSED) {
        (background.unwrap_or(BACKGROUND), Some(foreground), weight)
    } else {
        (foreground, background, weight)
    }
}

/// The colours of the theme.
fn hex_colour(color: Color) -> Option<&'static str> {
    match color {
        Color::Green => Some("#a3be8c"),
        Color::Yellow => Some("#ebcb8b"),
        Color::Red => Some("#e06c75"),
        Color::Cyan => Some("#7fc8d8"),
        _ => None,
    }
}

fn escaped(text: &str) -> String {
    text.replace('&', "&amp;")
        .replace('<', "&lt;")
        .replace('>', "&gt;")
        .replace(' ', "\u{a0}")
}
