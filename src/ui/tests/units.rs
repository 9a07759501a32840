//! Tests small parts: the text field, the cleaning of texts, scrolling, and the SVG picture.

use crossterm::event::KeyCode;

use super::fixture::Fixture;
use crate::{
    drawing::{
        doc::scroll_to,
        theme::{Colours, SymbolSet, Theme},
    },
    keys::{editor::Editor, key::KeyCombo},
    snapshot_svg,
};

const FINE: Theme = Theme {
    symbols: SymbolSet::Unicode,
    colours: Colours::Dark,
};

#[test]
fn a_line_is_edited() {
    let mut editor = Editor::with_text("one two");
    let key = |code| KeyCombo { code, ctrl: false };
    editor.handle_key(KeyCombo {
        code: KeyCode::Char('w'),
        ctrl: true,
    });
    editor.handle_key(key(KeyCode::Char('ü')));
    editor.handle_key(key(KeyCode::Home));
    editor.handle_key(key(KeyCode::Delete));
    editor.handle_key(key(KeyCode::Right));
    editor.handle_key(key(KeyCode::Backspace));
    editor.handle_key(key(KeyCode::End));
    editor.handle_key(key(KeyCode::Left));
    editor.handle_key(key(KeyCode::Char('x')));
    assert_eq!(editor.text(), "e xü");
}

#[test]
fn texts_are_cleaned_and_very_long_texts_are_truncated() {
    assert_eq!(
        FINE.clean("\u{1b}[31mred\u{202e}\r\nnext \u{201c}ü\u{201d}"),
        "red<202e>\nnext \u{201c}ü\u{201d}"
    );
    let ascii = Theme {
        symbols: SymbolSet::Ascii,
        colours: Colours::None,
    };
    assert_eq!(
        ascii.clean("\u{201c}ja\u{201d} ü\ne\u{301} …"),
        "\"ja\" ?\ne ~"
    );
    let console = Theme {
        symbols: SymbolSet::Console,
        ..ascii
    };
    assert_eq!(console.clean("\u{201c}ja\u{201d} ü ✓ 中"), "\"ja\" ü ? ?");
    let long = FINE.clean(&"ü".repeat(20_000));
    assert_eq!((long.chars().count(), long.ends_with("ü…")), (16_001, true));
}

#[test]
fn the_selection_is_scrolled_into_view() {
    for (from, height, range, expected) in [
        (0, 5, (2, 3), 0),
        (0, 5, (7, 8), 4),
        (9, 5, (2, 3), 2),
        (0, 3, (4, 9), 4),
        (0, 0, (2, 2), 2),
    ] {
        assert_eq!(scroll_to(from, height, range), expected, "{range:?}");
    }
}

#[test]
fn a_frame_is_exported_as_svg() {
    let mut fixture = Fixture::recovery();
    fixture.run_to("stop");
    let svg = snapshot_svg(&[fixture.frame()], "the wizard & <its> step");
    assert!(svg.starts_with("<svg ") && svg.ends_with("</svg>\n"));
    assert!(svg.contains("&amp;\u{a0}&lt;its&gt;") && svg.contains("RECOVERY"));
}
