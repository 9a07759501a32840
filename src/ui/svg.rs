//! Draws a frame as an SVG picture for the documentation. Every cell has a fixed position, so the columns fit with any
//! font.

use ratatui::{
    buffer::{Buffer, Cell},
    style::{Color, Modifier},
};

use crate::compose::only_if;

const CELL_WIDTH: usize = 9;
const CELL_HEIGHT: usize = 19;
const MARGIN: usize = 14;
const BACKGROUND: &str = "#16181d";
const FOREGROUND: &str = "#d8dee9";

/// Draws a frame as an SVG picture. Screen readers get the title.
pub fn snapshot_svg(buffer: &Buffer, title: &str) -> String {
    let columns = usize::from(buffer.area.width);
    let width = columns * CELL_WIDTH + 2 * MARGIN;
    let height = usize::from(buffer.area.height) * CELL_HEIGHT + 2 * MARGIN;
    let mut body = String::new();
    for (row, cells) in buffer.content.chunks(columns.max(1)).enumerate() {
        let mut left = MARGIN;
        for run in cells.chunk_by(|cell, next| cell_style(cell) == cell_style(next)) {
            body += &elements(run, left, MARGIN + row * CELL_HEIGHT);
            left += run.len() * CELL_WIDTH;
        }
    }
    format!(
        "<svg xmlns=\"http://www.w3.org/2000/svg\" viewBox=\"0 0 {width} {height}\" width=\"{width}\" \
         height=\"{height}\" role=\"img\">\n<title>{}</title>\n\
         <rect width=\"100%\" height=\"100%\" rx=\"8\" fill=\"{BACKGROUND}\"/>\n\
         <g font-family=\"ui-monospace,'DejaVu Sans Mono',Menlo,Consolas,monospace\" font-size=\"15\" \
         xml:space=\"preserve\">\n{body}</g>\n</svg>\n",
        escaped(title)
    )
}

/// Neighbouring cells with the same style become one text that is stretched to their width.
fn elements(run: &[Cell], left: usize, top: usize) -> String {
    let (foreground, background, modifier) = run.first().map(cell_style).unwrap_or_default();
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
