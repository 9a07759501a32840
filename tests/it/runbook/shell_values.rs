//! A value in a shell line or a block reaches its command as one unchanged word, or is refused. Real shells decide.

use std::process::Command;

use serde_json::{Value, json};

use runbook::{
    template::{Lookup, LookupError, RenderError, render_kind, render_shell},
    text::ShellText,
};

struct Always<'a>(&'a str);

impl Lookup for Always<'_> {
    fn get(&self, _: &[&str]) -> Result<Value, LookupError> {
        Ok(self.0.into())
    }
}

fn render(line: &str, value: &str) -> Result<String, RenderError> {
    render_shell(
        &ShellText(line.replace('@', "{{ outputs.a.b }}")),
        &Always(value),
    )
}

/// Lines without a value, which a scanner could misread.
const NOISE: [&str; 22] = [
    "# 3.5\" disks",
    ": it\\'s # it's",
    ": 'a\"b' \"c'd\" a#b",
    ": <<END\nit's $(: \")\")\nEND",
    ": <<'END'\n\" $( `\nEND",
    ": <<-A <<\"B\"\n\t'\n\tA\n\"\nB",
    ": \"$(: \"'\")\" `: '#'`",
    ": ${x:-'}'} ${x:-\"}\"} ${#x} ${x#\\#}",
    ": $(case a in a) : ')' ;; esac)",
    ": $(: # )\n)",
    ": $((1 << 2)) $(( (1) + 2 ))",
    ": a \\\n  b\\\n#c",
    "f() { : \"$1\"; }",
    ": $'a\\'b'",
    ": \"${x:-'}\"",
    ": <<END\na\\\nEND\nEND",
    ": $# $? \"$\" $",
    ": '\n'",
    "case '#' in (\\#|b) : ;; esac",
    ": \\\\",
    ": <\\\n<END\n'\nEND",
    ": \"\\\"\" \\\"",
];
/// Commands that give `show` their value between two signs, if they may have one.
const PLACES: [&str; 18] = [
    "show +@+",
    "show +@+ # \"",
    "x=@; show \"+$x+\"",
    "show \"$(printf %s +@+)\"",
    "show \"+@+\"",
    "show '+@+'",
    "show \"`printf %s +@+`\"",
    "show \"+${y:-@}+\"",
    "show \"$(cat <<END\n+@+\nEND\n)\"",
    "eval show +@+",
    "sh -c 'printf \"%s\\0\" '+@+",
    "for x in @; do show \"+$x+\"; done",
    "case @ in @) show +@+ ;; esac",
    "printf %s @>word; show \"+$(cat word; echo +)\"",
    "show +$y@+",
    "show + \\\n  @ >/dev/null; show +@+",
    ": # @\nshow +@+",
    "{ show +@+; } <<END\n'\nEND",
];
/// `%` is a command.
const AROUND: [&str; 6] = [
    "%",
    "if true; then\n%\nfi",
    "(\n%\n)",
    "true &&\n%",
    "g() {\n%\n}; g",
    "case a in a)\n%\n;; esac",
];
const VALUE_PARTS: [&str; 30] = [
    "a",
    "END",
    "2",
    "-7",
    "esac",
    " ",
    "\t",
    "\n",
    "'",
    "\"",
    "\\",
    "$",
    "`touch ran`",
    "$(touch ran)",
    "; touch ran",
    "#",
    "*",
    "~",
    "{a,b}",
    "x[",
    "]",
    ")",
    "}",
    "!",
    "é",
    "\r",
    "=",
    "\u{1b}[1m",
    "\u{1}",
    "/",
];

#[test]
fn bash_and_dash_get_each_value_as_one_unchanged_word() {
    let (dir, mut ran) = (tempfile::tempdir().unwrap(), 0);
    let seeds: u64 = std::env::var("FIRSTLIGHT_WALKS").map_or(600, |seeds| seeds.parse().unwrap());
    for seed in 0..seeds {
        let mut rng = fastrand::Rng::with_seed(seed);
        let mut lines: Vec<&str> = (0..rng.usize(..4))
            .map(|_| NOISE[rng.usize(..NOISE.len())])
            .collect();
        lines.push(PLACES[rng.usize(..PLACES.len())]);
        let line = AROUND[rng.usize(..AROUND.len())].replace('%', &lines.join("\n"));
        let value: String = (0..rng.usize(..4))
            .map(|_| VALUE_PARTS[rng.usize(..VALUE_PARTS.len())])
            .collect();
        let Ok(script) = render(&line, &value) else {
            continue;
        };
        ran += 1;
        for shell in ["bash", "dash"] {
            let script = format!("show() {{ printf '%s\\0' \"$@\"; }}\n{script}");
            let output = Command::new(shell)
                .args(["-c", &script])
                .current_dir(&dir)
                .output()
                .unwrap();
            let printed = String::from_utf8_lossy(&output.stdout);
            assert_eq!(
                printed,
                format!("+{value}+\0"),
                "seed {seed}, {shell}:\n{script}\n{output:?}"
            );
            assert!(
                !dir.path().join("ran").exists(),
                "seed {seed}, {shell}:\n{script}"
            );
        }
    }
    assert!(ran > seeds / 3, "only {ran} lines were not refused");
}

#[test]
fn bash_evaluates_only_whole_numbers() {
    let dir = tempfile::tempdir().unwrap();
    let attack = "x[$(touch ran)]";
    let runs_a_program = |script: &str| {
        Command::new("bash")
            .args(["-c", script])
            .current_dir(&dir)
            .output()
            .unwrap();
        std::fs::remove_file(dir.path().join("ran")).is_ok()
    };
    for line in [
        "echo $((1 + @))",
        "echo \"$((@))\"",
        "echo $[@]",
        "if ((@ > 10)); then :; fi",
        "for ((i = 0; i < @; i++)); do :; done",
        "let n=@",
        "[[ @ -gt 1 ]]",
        "[[ -n a && ( 1 -eq @ ) ]]",
        "a[@]=1",
        "a=([@]=1)",
        "a=(1); echo ${a[@ + 0]}",
        "s=abc; echo ${s:@}",
        "s=abc; echo ${s:0:@}",
        "declare -i n=@",
        "declare -i n; n=@",
        "OPTIND=@",
        "n=@; ((n > 1))",
        "n=@; m=$n; [[ $m -lt 1 ]]",
        "n=@; echo ${!n}",
        "for n in @; do echo $((n)); done",
        "read -r n <<< @; echo $(($n))",
        "f() { (($1)); }; f @",
        "set -- @; echo $(($1))",
        "n=$(echo @); echo $((n + $(printf %s @)))",
    ] {
        let quoted = line.replace('@', &format!("'{attack}'"));
        assert!(runs_a_program(&quoted), "bash does not evaluate {line}");
        for value in [attack, "", "1.5", "010", "1 ", "n", "99999999999999999999"] {
            let error = render(line, value).unwrap_err().to_string();
            assert!(
                error.contains("no whole number"),
                "{line} with {value:?}: {error}"
            );
        }
        render(line, "-3").unwrap();
    }
    for line in [
        "[[ -v @ ]]",
        "test -v @",
        "x=(1); unset @",
        "read @ <<< 1",
        "printf -v @ a",
        "declare @=1",
    ] {
        assert!(
            runs_a_program(&line.replace('@', &format!("'{attack}'"))),
            "bash does not evaluate {line}"
        );
        assert!(render(line, attack).is_err(), "{line}");
    }
    for line in [
        "n=$(wc -l < @); ((n > 1))",
        "echo $(($(wc -l < @) + 1))",
        "[ @ -gt 1 ]",
        "n=@; [[ ${#n} -gt 1 ]]",
        "echo $(($(echo @ | wc -c)))",
        "declare -A m=([@]=1); k=@; m[$k]=1; echo ${m[$k]}",
        "[[ @ == a ]]",
        "read -p @ n; ((n))",
    ] {
        assert!(!runs_a_program(&render(line, attack).unwrap()), "{line}");
    }
}

#[test]
fn a_value_that_another_shell_would_split_is_refused() {
    for (command, is_refused) in [
        (json!({ "shell": "ssh -p 22 db rm -r @" }), true),
        (json!({ "shell": "sudo su app -c 'rm '@" }), true),
        (json!({ "shell": "echo rm @ | ssh db" }), true),
        (json!({ "shell": "ssh -i @ db uptime; grep -c x @" }), false),
        (json!({ "shell": "sh -c 'rm \"$1\"' sh @" }), false),
        (json!({ "shell": "ssh db @" }), false),
        (json!({ "argv": ["ssh", "db", "rm", "@"] }), true),
        (json!({ "argv": ["ssh", "db", "rm '@'"] }), false),
        (
            json!({ "shell": "(( LAG > 1 ))", "env": { "LAG": "@" } }),
            true,
        ),
        (
            json!({ "shell": "echo \"$LAG\"", "env": { "LAG": "@" } }),
            false,
        ),
    ] {
        let kind = json!({ "command": command })
            .to_string()
            .replace('@', "{{ outputs.a.b }}");
        let rendered =
            |value| render_kind(&mut serde_json::from_str(&kind).unwrap(), &Always(value));
        assert_eq!(rendered("orders old").is_err(), is_refused, "{kind}");
        rendered("17").unwrap();
    }
}

#[test]
fn any_text_is_scanned_to_its_end() {
    let signs: Vec<&str> = r#"$ ( ) (( )) { } [ ] [[ ]] ' " ` \ # ; ;; & | < << > = a= é case in esac function if fi ! : @ declare -A"#.split(' ').chain([" ", "\n", "\0"]).collect();
    let random = (0..5_000).map(|seed| {
        let mut rng = fastrand::Rng::with_seed(seed);
        (0..rng.usize(..25))
            .map(|_| signs[rng.usize(..signs.len())])
            .collect()
    });
    for text in random.chain(["$(", "${a:-", "\"$((", "a=("].map(|sign| sign.repeat(20_000))) {
        let whole: String = runbook::shell::pieces(&text)
            .iter()
            .map(|piece| piece.text)
            .collect();
        assert!(text.starts_with(&whole), "{text:?}");
        drop(render(&text, "a b"));
    }
}
