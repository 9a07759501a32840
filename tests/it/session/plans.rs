//! The comparison of the ways to recover.

use super::sim::{Healthy, Sim};
use runbook::Mode;
use session::{
    Command,
    plans::{
        Plan,
        Soundness::{self, Sound, Unknown, Unsound},
        recommend,
    },
};

/// Each letter of `loses` is a loss, and `?` is unknown. `new` contains `old`.
fn plan(id: &'static str, soundness: Soundness, loses: &str) -> Plan<&'static str> {
    let loses = (loses != "?").then(|| loses.chars().map(String::from).collect());
    Plan {
        id,
        soundness,
        loses,
        contains: Vec::from_iter((id == "new").then_some("old")),
    }
}

#[test]
fn later_changes_win_unless_they_are_known_to_be_worse() {
    for (old, new, best) in [
        ("ab", "a", "new"),
        ("", "", "new"),
        ("?", "?", "new"),
        ("", "?", "new"),
        ("a", "b", "new"),
        ("a", "ab", "old"),
    ] {
        let mut plans = [plan("old", Sound, old), plan("new", Sound, new)];
        for _ in 0..2 {
            assert_eq!(recommend(&plans).unwrap().id, best, "{plans:?}");
            plans.reverse();
        }
    }
}

#[test]
fn unknown_is_neither_good_nor_bad() {
    for (one, other, best) in [
        ((Unknown, ""), (Sound, "a"), Some("other")),
        ((Unsound, ""), (Unknown, "a"), Some("other")),
        ((Unsound, ""), (Unsound, "a"), None),
        ((Sound, "?"), (Sound, "a"), None),
        ((Sound, "b"), (Sound, "a"), None),
        ((Sound, "a"), (Sound, "a"), Some("one")),
    ] {
        let plans = [plan("one", one.0, one.1), plan("other", other.0, other.1)];
        assert_eq!(recommend(&plans).map(|plan| plan.id), best, "{plans:?}");
    }
}

#[test]
fn a_limit_replaces_a_phrase_only_for_an_answers_file_that_has_stated_it() {
    let yaml = "format: 1\nid: x\ntitle: X\ninputs: [{ id: most, title: Most, type: limit }]\n\
                phases: [{ title: A, steps: [{ title: B, danger: changes, confirm: { type: kill 7 }, undo: { none: n }, \
                guard: [{ command: { argv: [within, '{{ inputs.most }}'], reads: true } }], do: [{ command: { argv: [kill] } }] }] }]";
    for (is_stated, is_withdrawn, unattended, is_accepted) in [
        (true, false, true, true),
        (true, false, false, false),
        (true, true, true, false),
        (false, false, true, false),
    ] {
        let mut sim = Sim::new(yaml, Mode::Recovery, Healthy);
        sim.begin();
        if is_stated {
            assert!(sim.answer_input("most", "seven").is_err());
            sim.answer_input("most", "7").unwrap();
        }
        if is_withdrawn {
            let (operator, machine, version) =
                ("ada".to_owned(), "bastion".to_owned(), "0.0.0".to_owned());
            sim.send(&Command::Resume {
                operator,
                machine,
                version,
                pid: 1,
                asks_first: true,
            })
            .unwrap();
        }
        let run = Command::Run {
            step: "b".into(),
            typed: None,
            shown: String::new(),
            seen_seq: sim.state.seq,
            unattended,
        };
        assert_eq!(sim.send(&run).is_ok(), is_accepted);
    }
}

#[test]
fn a_new_name_exceeds_the_agreed_losses_also_beyond_the_recorded_ones() {
    let named = |names: &str| names.chars().map(|name| (name.to_string(), 1)).collect();
    for names_max in [2, 10] {
        let agreed = session::plans::AgreedLosses::new(&named("bcde"), names_max);
        for (now, is_more) in [
            ("bcde", false),
            ("cde", false),
            ("b", false),
            ("acde", true),
            ("bcdf", true),
        ] {
            assert_eq!(
                agreed.exceeded_by(&named(now)).is_some(),
                is_more,
                "{now}, {names_max}"
            );
        }
    }
}
