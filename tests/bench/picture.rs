//! Records `assets/screen.svg`: the screens of the default practice, as an animation. Run it with `cargo bench picture`.

use std::path::PathBuf;

use portable_pty::CommandBuilder;
use ratatui::{
    buffer::Buffer,
    layout::Rect,
    style::{Color, Modifier, Style},
};

use crate::pty::{Pty, Result};
use ui::snapshot_svg;

const PICTURE: &str = concat!(env!("CARGO_MANIFEST_DIR"), "/assets/screen.svg");
const SIZE: (u16, u16) = (112, 30);
const TITLE: &str = "A recovery: the plans, the stop, the commit, the start, and the result";
/// A text to wait for, the keys to type, and whether the screen is a frame. Enter follows each but the wait.
const SCRIPT: [(&str, &str, bool); 9] = [
    ("and starts the session", "", false),
    ("What do you want to do?", "", true),
    ("confirm: stop", "stop practice", true),
    ("confirm: move", "move the log of practice aside", true),
    ("tick the box", "", false),
    ("[x]", "overwrite practice and kill 3 tasks", true),
    ("confirm: start", "start practice", true),
    ("[O] a message", "", true),
    ("The session is over", "", true),
];
/// The wizard ignores an Enter that comes before a person could have read the screen.
const READING_TIME: std::time::Duration = std::time::Duration::from_secs(1);

/// The program that `cargo bench` builds, or the build that `FIRSTLIGHT_BENCH_PROGRAM` names.
fn program() -> PathBuf {
    std::env::var_os("FIRSTLIGHT_BENCH_PROGRAM")
        .map_or_else(|| env!("CARGO_BIN_EXE_firstlight").into(), PathBuf::from)
}

pub fn run() -> Result<()> {
    let place = tempfile::tempdir()?;
    let mut command = CommandBuilder::new(program());
    command.arg("practice");
    command.env("XDG_STATE_HOME", place.path());
    let mut pty = Pty::start(command, SIZE)?;
    let mut frames = Vec::new();
    for (text, keys, is_frame) in SCRIPT {
        pty.shows(text)?;
        pty.send(keys)?;
        std::thread::sleep(READING_TIME);
        frames.extend(is_frame.then(|| buffer(pty.screen().screen())));
        if !text.starts_with("[O]") {
            pty.send("\r")?;
        }
    }
    pty.send("q")?;
    // The program stops its cluster before it ends.
    std::thread::sleep(10 * READING_TIME);
    std::fs::write(PICTURE, snapshot_svg(&frames, TITLE))?;
    println!("wrote {PICTURE}");
    Ok(())
}

/// Converts the screen to a ratatui buffer.
fn buffer(screen: &vt100::Screen) -> Buffer {
    let (rows, cols) = screen.size();
    let (rows, cols) = (rows.get(), cols.get());
    let mut buffer = Buffer::empty(Rect::new(0, 0, cols, rows));
    for row in 0..rows {
        for col in 0..cols {
            let (Some(cell), Some(drawn)) = (screen.cell(row, col), buffer.cell_mut((col, row)))
            else {
                continue;
            };
            if cell.has_contents() {
                drawn.set_symbol(cell.contents());
            }
            drawn.set_style(style(cell));
        }
    }
    buffer
}

fn style(cell: &vt100::Cell) -> Style {
    let flags = [
        (cell.bold(), Modifier::BOLD),
        (cell.dim(), Modifier::DIM),
        (cell.italic(), Modifier::ITALIC),
        (cell.underline(), Modifier::UNDERLINED),
        (cell.inverse(), Modifier::REVERSED),
    ];
    let set = flags
        .into_iter()
        .filter(|(on, _)| *on)
        .fold(Modifier::empty(), |all, (_, one)| all | one);
    Style::new()
        .fg(color(cell.fgcolor()))
        .bg(color(cell.bgcolor()))
        .add_modifier(set)
}

/// Maps colour indexes to the named colours that a theme uses.
fn color(color: vt100::Color) -> Color {
    match color {
        vt100::Color::Default => Color::Reset,
        vt100::Color::Idx(1) => Color::Red,
        vt100::Color::Idx(2) => Color::Green,
        vt100::Color::Idx(3) => Color::Yellow,
        vt100::Color::Idx(6) => Color::Cyan,
        vt100::Color::Idx(index) => Color::Indexed(index),
        vt100::Color::Rgb(red, green, blue) => Color::Rgb(red, green, blue),
    }
}
