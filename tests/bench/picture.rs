//! Draws `assets/screen.svg`: the screen of a real run, not of a mock-up. Run it with `cargo bench picture`.
//!
//! This starts a practice cluster, runs the wizard against it on a pty, and captures the screen at
//! the first decision, the diagnosis. All files are below [`PLACE`], whose name may appear in the
//! picture, and are removed afterwards. The picture changes with the runbook and the wizard, and
//! the times in it differ from run to run.

use std::path::{Path, PathBuf};

use portable_pty::CommandBuilder;
use ratatui::{
    buffer::Buffer,
    layout::Rect,
    style::{Color, Modifier, Style},
};

use crate::pty::{Pty, Result};
use practice::{Cluster, Options, SPEED_DEFAULT, Scenario};
use ui::snapshot_svg;

const PLACE: &str = "/var/tmp/firstlight";
const PICTURE: &str = concat!(env!("CARGO_MANIFEST_DIR"), "/assets/screen.svg");
const SIZE: (u16, u16) = (96, 26);
const TITLE: &str =
    "The wizard on a practice cluster: the diagnosis, the findings, and the possible answers";

/// Where the program is run from.
const OWN: &str = "/var/tmp/firstlight/bin/firstlight";

/// The program that `cargo bench` builds, or the build that `FIRSTLIGHT_BENCH_PROGRAM` names.
fn program() -> PathBuf {
    std::env::var_os("FIRSTLIGHT_BENCH_PROGRAM")
        .map_or_else(|| env!("CARGO_BIN_EXE_firstlight").into(), PathBuf::from)
}

pub fn run() -> Result<()> {
    let place = Path::new(PLACE);
    // Fails if the directory exists, so that nothing that was there before gets removed.
    std::fs::create_dir(place).map_err(|error| format!("making {PLACE}: {error}"))?;
    let made = picture(place);
    std::fs::remove_dir_all(place)?;
    std::fs::write(PICTURE, made?)?;
    println!("wrote {PICTURE}");
    Ok(())
}

fn picture(place: &Path) -> Result<String> {
    // The program's path appears on the screen, in the cluster's commands.
    std::fs::create_dir(place.join("bin"))?;
    std::fs::copy(program(), OWN)?;
    let options = Options {
        machines: None,
        dir: Some(place.join("practice")),
        scenario: Scenario::CorruptLog,
        schedulers: 3,
        seed: 1,
        speed: SPEED_DEFAULT,
        zookeeper: false,
        hide_scenario: false,
        program: PathBuf::from(OWN),
    };
    let cluster = Cluster::create(&options)?;
    let walked = cluster
        .start()
        .map_err(Into::into)
        .and_then(|()| walk(place, &cluster));
    cluster.down()?;
    walked
}

fn walk(place: &Path, cluster: &Cluster) -> Result<String> {
    let mut command = CommandBuilder::new(OWN);
    command.args(["start", "--cluster"]);
    command.arg(cluster.inventory_path());
    command.env("XDG_STATE_HOME", place);
    command.env("USER", "ada");
    command.env_remove("SUDO_USER");
    let mut pty = Pty::start(command, SIZE)?;
    pty.shows("and starts the session")?;
    pty.send("\r")?;
    pty.shows("What do you want to do?")?;
    // The screen is stable after the next tick of the wizard's clocks.
    pty.shows("step 00:02")?;
    Ok(snapshot_svg(&buffer(pty.screen().screen()), TITLE))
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
