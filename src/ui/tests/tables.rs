//! Tests tables: their keys, their screens, and how marked rows become an answer.

use crossterm::event::KeyCode;

use super::fixture::{BARE, Fixture, staged, text_of};
use crate::{
    content::{messages, model::PageItem},
    dialog::{DialogKind, TakeRows},
    flows::table_viewer::{self, KEYS_MAX, LoadedTable},
    keys::{handlers::UiRequest, keymap::KeyContext},
};
use session::{Command, GivenAnswer, RecordedAnswer};
use text::table::{Column, Table, TableBrowser};

/// At a step, with a table of `rows` rows that is not open yet.
fn at(step: &str, rows: usize) -> Fixture {
    let mut fixture = Fixture::recovery();
    fixture.run_to(step);
    fixture.table = Some(staged(rows));
    fixture
}

/// With the table open read-only.
fn open(rows: usize) -> Fixture {
    let mut fixture = at("stop", rows);
    fixture.char('t');
    fixture.enter();
    assert_eq!(
        fixture.ui.key_context(&fixture.state),
        KeyContext::Table,
        "{}",
        fixture.screen()
    );
    fixture
}

/// With the table open to answer a question.
fn answering(rows: usize) -> Fixture {
    let mut fixture = at("decide", rows);
    answer_with(&mut fixture);
    fixture
}

fn answer_with(fixture: &mut Fixture) {
    fixture.ui.selected = Some(PageItem::Question("doomed".into()));
    fixture.enter();
    assert_eq!(
        fixture.ui.key_context(&fixture.state),
        KeyContext::Table,
        "{}",
        fixture.screen()
    );
}

fn marked(fixture: &Fixture) -> usize {
    fixture
        .ui
        .table
        .as_ref()
        .map_or(0, |table| table.browse.marked_count())
}

fn answer(fixture: &Fixture) -> Option<String> {
    match fixture.state.answers.get(&"doomed".into())? {
        RecordedAnswer::Text(text) => Some(text.clone()),
        RecordedAnswer::Picked { .. } | RecordedAnswer::Secret => None,
    }
}

#[test]
fn the_files_of_a_step_are_on_its_page() {
    let mut fixture = at("decide", 1);
    fixture.key(KeyCode::Left);
    fixture.size = (140, 45);
    let screen = fixture.screen();
    assert!(screen.contains("a7-staged.table.jsonl"), "{screen}");
    assert!(screen.contains("t opens it"), "{screen}");
}

#[test]
fn a_table_is_opened_filtered_and_left_without_change() {
    let mut fixture = open(200);
    fixture.assert_shows("staged tasks: 200");
    fixture.char('/');
    fixture.type_text("role:ads env=prod");
    let shown = fixture.ui.table.as_ref().unwrap().browse.shown().len();
    assert!(shown > 0 && shown < 200);
    fixture.assert_shows(&format!("{shown} of 200 rows"));
    fixture.enter();
    fixture.char('a');
    assert_eq!(marked(&fixture), shown);
    // Esc shows all rows again and keeps the marks; the next one closes.
    fixture.key(KeyCode::Esc);
    fixture.assert_shows(&format!("staged tasks: 200 rows, {shown} MARKED"));
    fixture.key(KeyCode::Esc);
    assert!(fixture.ui.table.is_none());
    assert!(
        !fixture
            .executed
            .iter()
            .any(|done| matches!(done, UiRequest::Send(..)))
    );
}

#[test]
fn cancelling_a_filter_restores_the_previous_filter() {
    let mut fixture = open(50);
    fixture.char('/');
    fixture.type_text("ads");
    fixture.enter();
    fixture.char('/');
    fixture.type_text("nothing like it");
    fixture.assert_shows(messages::NO_ROW_MATCHES);
    fixture.key(KeyCode::Esc);
    assert_eq!(
        fixture.ui.table.as_ref().unwrap().browse.filter_text(),
        "ads"
    );
    // Text in the filter is never a command.
    fixture.char('/');
    fixture.type_text(" q t a");
    assert_eq!(
        (fixture.ui.key_context(&fixture.state), marked(&fixture)),
        (KeyContext::Filter, 0)
    );
}

#[test]
fn enter_opens_a_group_and_esc_returns_to_the_groups() {
    let mut fixture = open(200);
    fixture.char('g');
    fixture.assert_shows("3 groups by role");
    fixture.enter();
    fixture.char('g');
    fixture.char('g');
    fixture.char('g');
    fixture.enter();
    let typed = fixture
        .ui
        .table
        .as_ref()
        .unwrap()
        .browse
        .filter_text()
        .to_owned();
    assert!(
        typed.starts_with("role=") && typed.contains(" job="),
        "{typed}"
    );
    fixture.key(KeyCode::Esc);
    fixture.assert_shows("groups by job");
    fixture.key(KeyCode::Esc);
    fixture.assert_shows("groups by role");
    for _ in 0..5 {
        fixture.char('g');
    }
    assert_eq!(
        fixture.ui.table.as_ref().unwrap().browse.group_column(),
        None
    );
}

#[test]
fn the_row_view_shows_details_and_moves_to_the_next_row() {
    let mut fixture = open(20);
    fixture.enter();
    let screen = fixture.screen();
    assert!(
        screen.contains("constraint: limit host 1")
            && screen.contains("1300000000000-www-data-prod-0"),
        "{screen}"
    );
    fixture.key(KeyCode::Right);
    fixture.assert_shows(" 2 of 20");
    fixture.char('y');
    assert!(
        matches!(fixture.executed.last(), Some(UiRequest::Copy(key)) if key == "1300000000001-ads-prod-1")
    );
    fixture.char('q');
    assert_eq!(fixture.ui.key_context(&fixture.state), KeyContext::Table);
}

#[test]
fn an_unreadable_table_shows_its_path_and_the_error() {
    let mut fixture = at("stop", 1);
    fixture.table = None;
    fixture.char('t');
    fixture.enter();
    let screen = fixture.screen();
    assert!(
        screen.contains(
            "opening /home/ada/.local/state/firstlight/s/evidence/a7-staged.table.jsonl: No"
        ),
        "{screen}"
    );
    fixture.char('a');
    fixture.char('q');
    assert!(fixture.ui.table.is_none());
}

#[test]
fn marked_rows_become_the_answer_after_a_question() {
    let mut fixture = answering(200);
    fixture.char('t');
    fixture.assert_shows(messages::NOTHING_MARKED);
    fixture.char(' ');
    fixture.char(' ');
    fixture.char('t');
    assert!(matches!(
        fixture.ui.dialog.as_ref().unwrap().kind,
        DialogKind::TakeRows(TakeRows { rows: 2, .. })
    ));
    fixture.key(KeyCode::Esc);
    assert_eq!((answer(&fixture), marked(&fixture)), (None, 2));
    fixture.char('t');
    fixture.enter();
    assert_eq!(
        answer(&fixture).unwrap(),
        "1300000000000-www-data-prod-0,1300000000001-ads-prod-1"
    );
    assert!(fixture.ui.table.is_none());
    // Reopening the table marks the rows of the answer. Submitting without marks withdraws the answer.
    answer_with(&mut fixture);
    assert_eq!(marked(&fixture), 2);
    fixture.char('u');
    fixture.char('t');
    fixture.enter();
    assert_eq!(answer(&fixture).as_deref().unwrap_or(""), "");
}

#[test]
fn a_whole_group_becomes_a_query() {
    let mut fixture = answering(5_000);
    fixture.char('g');
    fixture.char(' ');
    fixture.char('t');
    fixture.enter();
    let answer = answer(&fixture).unwrap();
    assert!(
        ["role=www-data", "role=ads", "role=search-infra"].contains(&answer.as_str()),
        "{answer}"
    );
    answer_with(&mut fixture);
    assert!(marked(&fixture) > 1_000);
}

#[test]
fn too_many_marked_rows_without_a_query_are_refused() {
    let mut fixture = answering(3 * KEYS_MAX);
    fixture.char('/');
    fixture.type_text("!role=ads");
    fixture.enter();
    fixture.char('a');
    fixture.char('t');
    assert!(
        fixture.ui.dialog.is_none() && fixture.screen().contains("too many to list"),
        "{}",
        fixture.screen()
    );
}

#[test]
fn closing_keeps_the_marks_until_another_table_is_opened() {
    let mut fixture = answering(50);
    fixture.char('v');
    fixture.char('q');
    assert_eq!(fixture.ui.key_context(&fixture.state), KeyContext::Running);
    answer_with(&mut fixture);
    assert_eq!(marked(&fixture), 1);
}

#[test]
fn an_answer_never_selects_more_than_the_marked_rows() {
    let columns = vec![
        Column::groupable("role", "role"),
        Column::groupable("job", "job"),
    ];
    let mut table = Table::new("", columns).unwrap();
    for (key, cells) in [
        ("1", ["a b", "x"]),
        ("2", ["a b", "x"]),
        ("3", ["c", "x"]),
        ("4,5", ["d", "y"]),
    ] {
        table.push(key, cells, [""; 0]).unwrap();
    }
    let loaded = LoadedTable::new(table);
    let answer = |keys: &[&str]| {
        let mut browse = TableBrowser::new(&loaded.table);
        browse.mark_keys(&loaded.table, &loaded.index, keys);
        table_viewer::answer_from_marks(&browse, &loaded)
    };
    // A query cannot have a value with a space, and no answer can have a key with a comma.
    assert_eq!(answer(&["1", "2"]), Ok("1,2".to_owned()));
    assert_eq!(answer(&["1", "2", "3"]), Ok("job=x".to_owned()));
    assert_eq!(answer(&["3"]), Ok("3".to_owned()));
    assert!(answer(&["4,5"]).is_err());
}

#[test]
fn every_table_screen_matches_its_snapshot_at_every_size() {
    let scenes: &[(&str, &str, bool)] = &[
        ("list", "", false),
        ("filter", "/role:ads pend", false),
        ("groups", "gjj ", true),
        ("sorted", "sssssssS>", false),
        ("row", "jjjj\n", false),
        ("take", "gj t", true),
    ];
    for (name, keys, answers) in scenes {
        for (size, plain) in [
            ((80, 24), false),
            ((140, 45), false),
            ((80, 24), true),
            ((40, 10), false),
        ] {
            let mut fixture = if *answers { answering(300) } else { open(300) };
            if plain {
                fixture.theme = BARE;
            }
            fixture.size = size;
            for key in keys.chars() {
                fixture.key(if key == '\n' {
                    KeyCode::Enter
                } else {
                    KeyCode::Char(key)
                });
            }
            let buffer = fixture.frame();
            for cell in buffer.content() {
                assert!(
                    !plain || cell.symbol().is_ascii(),
                    "{name}: {:?}",
                    cell.symbol()
                );
                assert!(
                    !cell.symbol().contains(char::is_control),
                    "{name}: {:?}",
                    cell.symbol()
                );
            }
            let ascii = if plain { "-ascii" } else { "" };
            insta::with_settings!({ snapshot_path => "snapshots", prepend_module_to_snapshot => false }, {
                insta::assert_snapshot!(format!("table-{name}@{}x{}{ascii}", size.0, size.1), text_of(&buffer));
            });
            for corner in [(0, 0), (1, 1), (9, 2), (2, 9)] {
                fixture.frame_at(corner);
            }
        }
    }
}

#[test]
fn an_answer_by_text_is_marked_when_the_table_opens() {
    let mut fixture = at("decide", 200);
    let given = GivenAnswer::Text("role=ads status=PENDING".to_owned());
    fixture
        .send(&Command::Answer {
            input: "doomed".into(),
            given,
        })
        .unwrap();
    answer_with(&mut fixture);
    let table = fixture.ui.table.as_ref().unwrap();
    let loaded = table.loaded().unwrap();
    assert!(table.browse.marked_count() > 0);
    assert!(
        table
            .browse
            .marked_rows()
            .all(|row| loaded.table.cell(row, 0) == "ads" && loaded.table.cell(row, 4) == "PENDING")
    );
}

#[test]
fn a_typed_answer_is_marked_or_causes_a_warning() {
    for (given, marks, warns) in [
        ("role=ads,www-data env=prod", true, false),
        ("host=rack1* status=pending", true, false),
        ("instance=0-3", false, true),
        ("1300000000000-www-data-prod-0 gone", true, true),
    ] {
        let mut fixture = at("decide", 200);
        fixture
            .send(&Command::Answer {
                input: "doomed".into(),
                given: GivenAnswer::Text(given.to_owned()),
            })
            .unwrap();
        answer_with(&mut fixture);
        let screen = fixture.screen();
        assert_eq!(
            (
                marked(&fixture) > 0,
                screen.contains("do not show all of the earlier answer")
            ),
            (marks, warns),
            "{given}\n{screen}"
        );
    }
}

#[test]
fn values_with_a_star_or_mixed_case_are_listed_by_key() {
    for (values, expected) in [
        (["ads", "Ads"], "1,2"),
        (["ad*", "ad*"], "1,2"),
        (["ads", "ads"], "role=ads"),
    ] {
        let mut table = Table::new("", vec![Column::groupable("role", "role")]).unwrap();
        for (key, value) in ["1", "2"].iter().zip(values) {
            table.push(key, [value], [""; 0]).unwrap();
        }
        table.push("3", ["www"], [""; 0]).unwrap();
        let loaded = LoadedTable::new(table);
        let mut browse = TableBrowser::new(&loaded.table);
        browse.mark_keys(&loaded.table, &loaded.index, &["1", "2"]);
        assert_eq!(
            table_viewer::answer_from_marks(&browse, &loaded).as_deref(),
            Ok(expected),
            "{values:?}"
        );
    }
}
