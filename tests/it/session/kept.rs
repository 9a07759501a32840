//! How a session stores answers and output.

use runbook::model::{AnswerPattern, HostName, InputKind, Register};
use session::{
    AttemptId, LINE_CHARS_MAX, LINES_MAX, OutputLine, OutputStore, Stream, normalize_answer,
};

#[test]
fn answers_are_normalized_or_refused() {
    let choice = InputKind::Choice(vec!["restore".into(), "leave".into()]);
    let port = InputKind::Text(Some(AnswerPattern("[0-9]+".to_owned())));
    let rows = InputKind::Rows {
        from: Register::from("staged"),
        table: "tasks".to_owned(),
    };
    for (kind, text, wanted) in [
        (&choice, " Restore ", Ok("restore")),
        (&choice, "restor", Err("did you mean `restore`?")),
        (&InputKind::YesNoUnsure, "True", Ok("yes")),
        (&InputKind::YesNoUnsure, "off", Ok("no")),
        (&InputKind::YesNoUnsure, "UNSURE", Ok("unsure")),
        (
            &InputKind::YesNoUnsure,
            "perhaps",
            Err("`yes`, `no` or `unsure`"),
        ),
        (&InputKind::Duration, "30M", Ok("30m")),
        (&InputKind::Duration, "30", Err("did you mean `30s`?")),
        (&rows, "None", Ok("")),
        (&rows, "a-1, b-2", Ok("a-1, b-2")),
        (&InputKind::Text(None), " a\u{a0}b ", Ok(" a\u{a0}b ")),
        (
            &InputKind::Path,
            "/a\u{200b}",
            Err("`/a<200b>` has an invisible"),
        ),
        (&port, "8080", Ok("8080")),
        (&port, "8080x", Err("does not fit [0-9]+")),
    ] {
        match (normalize_answer(kind, text), wanted) {
            (Ok(found), Ok(wanted)) => assert_eq!(found, wanted, "{text}"),
            (Err(why), Err(wanted)) => assert!(why.contains(wanted), "{why}"),
            (found, _) => panic!("{text}: {found:?}"),
        }
    }
}

fn line(number: usize) -> OutputLine {
    let host = HostName::from(["s1", "s2"][number % 2]);
    let stream = [Stream::Out, Stream::Err, Stream::Note][number % 3];
    OutputLine {
        attempt: AttemptId(number as u64 / 1_000),
        host,
        stream,
        text: format!("line {number} ä"),
    }
}

#[test]
fn the_newest_output_lines_are_kept_unchanged() {
    let store = OutputStore::default();
    let all = LINES_MAX + 400;
    for number in 0..all {
        store.push(line(number));
    }
    assert_eq!(store.len(), (LINES_MAX, (all - LINES_MAX) as u64));
    store.with_lines(|lines| {
        for (at, kept) in lines.iter().enumerate() {
            let came = line(all - LINES_MAX + at);
            assert_eq!(
                (kept.attempt, kept.host, kept.stream),
                (came.attempt, &came.host, came.stream)
            );
            assert_eq!(kept.text, came.text);
        }
        assert_eq!(lines.iter_from(LINES_MAX - 2).count(), 2);
        assert_eq!(lines.get(LINES_MAX), None);
    });
}

#[test]
fn a_long_line_is_cut() {
    let store = OutputStore::default();
    store.push(OutputLine {
        text: "ä".repeat(LINE_CHARS_MAX + 1),
        ..line(0)
    });
    store.push(OutputLine {
        text: String::new(),
        ..line(0)
    });
    store.with_lines(|lines| {
        let lengths: Vec<usize> = lines.iter().map(|line| line.text.chars().count()).collect();
        assert_eq!(lengths, [LINE_CHARS_MAX, 0]);
    });
}
