//! Compares the flags that a real bash passes to a scheduler, before and after an edit, with the program's result.

use std::{
    collections::BTreeMap,
    io::Write as _,
    process::{Command, Output, Stdio},
};

use proptest::prelude::*;

use super::{FlagsFile, data};
use crate::flags_file::{
    EditedFlagsFile, FlagsFileError, FlagsFileForm, evaluated_flags::EvaluatedFlags,
};

/// The start scripts of the packages, in which `FILE` stands for the file of variables.
const BY_THE_PACKAGE: &str = r#"set -- "$@" ${CLUSTER_NAME:+"-cluster_name=$CLUSTER_NAME"} ${HTTP_PORT:+"-http_port=$HTTP_PORT"}
set -- "$@" ${MESOS_MASTER:+"-mesos_master_address=$MESOS_MASTER"} "${AURORA_FLAGS[@]}" $EXTRA_SCHEDULER_ARGS
"#;

fn bash(argv: &[String], input: &[u8]) -> Output {
    let (program, arguments) = argv.split_first().unwrap();
    let mut command = Command::new(program);
    let command = command
        .args(arguments)
        .current_dir("/")
        .stdin(Stdio::piped());
    let mut child = command
        .stdout(Stdio::piped())
        .stderr(Stdio::piped())
        .spawn()
        .unwrap();
    // A program that ends early does not read all of its input.
    let _ = child.stdin.take().unwrap().write_all(input);
    child.wait_with_output().unwrap()
}

fn handed(file: &FlagsFile) -> Result<EvaluatedFlags, FlagsFileError> {
    let question = file.probe("/etc/default/aurora-scheduler").unwrap();
    let output = bash(&question.argv, &question.input);
    file.evaluate_probe(&output.stdout, &output.stderr)
}

/// The arguments that a scheduler really gets: the file is read as the packages read it, or run with an `exec` that prints.
fn started(text: &[u8]) -> Vec<String> {
    let mut script = b"exec() { shift; printf '%s\\n' \"$@\"; exit; }\n".to_vec();
    script.extend_from_slice(text);
    if !text.windows(5).any(|some| some == b"exec ") {
        script.extend_from_slice(format!("\n{BY_THE_PACKAGE}exec x \"$@\"\n").as_bytes());
    }
    let argv = ["env", "-i", "PATH=/usr/bin:/bin", "bash", "--norc", "-s"].map(str::to_owned);
    let output = bash(&argv, &script);
    let mut lines: Vec<String> = String::from_utf8_lossy(&output.stdout)
        .lines()
        .filter(|line| !line.is_empty())
        .map(str::to_owned)
        .collect();
    lines.sort();
    lines
}

fn set() -> BTreeMap<String, &'static str> {
    [
        ("mesos_master_address", "zk://localhost:1111/mesos/master"),
        ("max_registration_delay", "360mins"),
    ]
    .map(|(name, value)| (name.to_owned(), value))
    .into()
}

/// The edit that the flags step would write.
fn edited(text: &[u8]) -> Result<EditedFlagsFile, String> {
    let file = FlagsFile::parse(text).map_err(|error| error.to_string())?;
    let before = handed(&file).map_err(|error| error.to_string())?;
    let unset = ["gc_executor_path".to_owned()];
    let ways = [
        file.edit(&set(), &unset),
        file.rewrite_expanded(&before, &set(), &unset),
    ];
    let good = |edited: &EditedFlagsFile| {
        let after = FlagsFile::parse_as(&edited.bytes, Some(file.form()))
            .ok()
            .and_then(|file| handed(&file).ok());
        after.is_some_and(|after| before.differs_as_requested(&after.flags, &set(), &unset))
    };
    ways.into_iter()
        .flatten()
        .find(good)
        .ok_or_else(|| "no edit comes out right".to_owned())
}

/// The flags that a scheduler should get instead.
fn wanted(text: &[u8]) -> Vec<String> {
    let asked = |flag: &String| {
        let name = flag
            .trim_start_matches('-')
            .split('=')
            .next()
            .unwrap_or_default();
        set().contains_key(name) || name == "gc_executor_path"
    };
    let mut lines: Vec<String> = started(text)
        .into_iter()
        .filter(|flag| !asked(flag))
        .collect();
    lines.extend(
        set()
            .into_iter()
            .map(|(name, value)| format!("-{name}={value}")),
    );
    lines.sort();
    lines
}

#[test]
fn flags_that_shell_code_computes_are_edited() {
    let script = |body: &str| format!("#!/bin/bash\n{body}\n");
    for text in [
        "CLUSTER_NAME=west\nif [ -d / ]; then\n  MESOS_MASTER=zk://a:2181/m\nelse\n  MESOS_MASTER=zk://b:2181/m\nfi\n".to_owned(),
        "CLUSTER_NAME=west\ncase $(uname) in\n  Linux) MESOS_MASTER=a:1 ;;\n  *) MESOS_MASTER=b:1 ;;\nesac\n".to_owned(),
        "if [[ rack-12 =~ ([0-9]+) ]]; then HTTP_PORT=${BASH_REMATCH[1]}; fi\nMESOS_MASTER=a:1\n".to_owned(),
        "MESOS_MASTER=a:1\nEXTRA_SCHEDULER_ARGS=\"-max_registration_delay=1mins\"\nEXTRA_SCHEDULER_ARGS=\"-x=1\"\n".to_owned(),
        "MESOS_MASTER=zk://\"a:2181\"/m\nEXTRA_SCHEDULER_ARGS=\"-hostname=\\\"s1\\\" -gc_executor_path=/x\"\n".to_owned(),
        "AURORA_FLAGS=(\n  -hostname=$(uname -n)\n  -http_port=$((8000+81)) # )\n  -mesos_master_address=$(echo a:1)\n)\n".to_owned(),
        "COMMON=( -x=1 )\nMESOS_MASTER=a:1\nEXTRA_SCHEDULER_ARGS=\"${COMMON[*]}\"\n".to_owned(),
        "# Not AURORA_FLAGS, which other packages have.\nCLUSTER_NAME=west\nMESOS_MASTER=a:1\n".to_owned(),
        "AURORA_FLAGS=(-x=1)\nAURORA_FLAGS+=( -mesos_master_address=`echo a:1` '-y=a b' )\n".to_owned(),
        "declare -a AURORA_FLAGS=(\n  -x=1\n  -mesos_master_address=a:1\n)\n".to_owned(),
        "typeset -r -a AURORA_FLAGS=( -mesos_master_address=a:1 )\n".to_owned(),
        "AURORA_FLAGS[0]=-x=1\nAURORA_FLAGS[1]=\"-mesos_master_address=a:1\"\nAURORA_FLAGS[2]='-y=a b'\n".to_owned(),
        script("ONE=( -mesos_master_address=a:1 '-y=a b' )\nALL=( \"${ONE[@]}\" -x=1 )\nexec /x/aurora-scheduler \"${ALL[@]}\""),
        script("F=-x=1\nfor pair in mesos_master_address=a:1 y=2; do F=\"$F -$pair\"; done\nexec /x/aurora-scheduler $F"),
        script("f() { local all=\"$*\"; echo \"-x=1 $all\"; }\nexec /x/aurora-scheduler $(f -mesos_master_address=a:1) -y=2"),
        script("set -eu\nX=${X:-1}\nwhile [ $X -lt 3 ]; do X=$((X+1)); F=\"${F:-} -a$X=1\"; done\nexec /x/aurora-scheduler $F"),
    ] {
        let edited = edited(text.as_bytes()).unwrap_or_else(|error| panic!("{text}: {error}"));
        assert_eq!(started(&edited.bytes), wanted(text.as_bytes()), "{text}\nbecame\n{}", edited.text);
    }
    // A comment that is not UTF-8 stays unchanged.
    let latin = b"# Gr\xf6\xdfe\nMESOS_MASTER=a:1\n";
    assert!(
        edited(latin)
            .unwrap()
            .bytes
            .starts_with(b"# Gr\xf6\xdfe\nMESOS_MASTER=")
    );
}

/// A variable from the service's own environment is unknown here, so a value that uses it is never expanded.
#[test]
fn outside_variables_are_not_expanded() {
    let start = |line: &str| format!("#!/bin/bash\n{line}\nexec /x/aurora-scheduler $ALL -y=1\n");
    let plain = start("ALL=\"-backup_dir=$BASE/backups\"");
    assert!(
        edited(plain.as_bytes())
            .unwrap()
            .text
            .contains("$BASE/backups")
    );
    let in_a_loop =
        "for pair in mesos_master_address=a:1 backup_dir=$BASE/b; do ALL=\"$ALL -$pair\"; done";
    assert!(edited(start(&format!("{in_a_loop}\nX=$BASE")).as_bytes()).is_err());
    assert!(edited(start(&format!("BASE=/b\n{in_a_loop}")).as_bytes()).is_ok());
}

#[test]
fn unknown_commands_are_reported_and_not_run() {
    let dir = std::env::temp_dir().join(format!("firstlight-flags-{}", std::process::id()));
    std::fs::create_dir_all(&dir).unwrap();
    let kept = dir.join("kept");
    std::fs::write(&kept, "kept").unwrap();
    let home = dir.display();
    let body = format!(
        "rm -f {home}/kept\nmkdir {home}/new\necho x > {home}/kept\ntouch {home}/new2\nsed -i s/kept/lost/ {home}/kept\n\
         exec > {home}/log 2>&1\nX=$(rm -f {home}/kept; cat /dev/null)\n( cp {home}/kept {home}/new3 )\n"
    );
    let start = format!(
        "#!/bin/bash\n{body}exec /x/aurora-scheduler -a=1 $(rm -f {home}/kept) 2>> {home}/err\n"
    );
    let evaluated = handed(&FlagsFile::parse(start.as_bytes()).unwrap()).unwrap();
    assert_eq!(evaluated.flags.get("a"), Some("1"));
    assert_eq!(std::fs::read_to_string(&kept).unwrap(), "kept");
    assert_eq!(std::fs::read_dir(&dir).unwrap().count(), 1);
    std::fs::remove_dir_all(&dir).unwrap();
    for (text, words) in [
        (
            "#!/bin/sh\nexec /x/aurora-scheduler -a=$(lookup-master)\n",
            "`lookup-master`",
        ),
        (
            "#!/bin/sh\nlookup-master | read X\nexec /x/aurora-scheduler -a=$X\n",
            "`lookup-master`",
        ),
        (
            "#!/bin/sh\nexec /usr/bin/aurora-scheduler-startup\n",
            "without any flags",
        ),
        (
            "#!/bin/sh\nexec java -cp x org.example.Other\n",
            "without any flags",
        ),
        ("#!/bin/sh\nX=1\nsleep 1\n", "it does not start a program"),
        (
            "start on x\nexec /usr/bin/aurora-scheduler-startup\n",
            "without any flags",
        ),
        ("X=\"-a=1\nY=2\n", "bash cannot read it"),
        ("X=-a=1\nexit 3\n", "bash stops before the end of the file"),
        ("ONE=\"-a=1\"\nTWO=\"-b=2\"\n", "both contain flags"),
    ] {
        let result = FlagsFile::parse(text.as_bytes()).and_then(|file| handed(&file));
        assert!(
            result
                .as_ref()
                .is_err_and(|error| error.to_string().contains(words)),
            "{text}: {result:?}"
        );
    }
}

/// For the packages' own files, the probe finds the flags that their start scripts pass.
#[test]
fn the_probe_finds_the_flags_in_the_files_of_packages() {
    for (name, count) in [
        ("debian", 11),
        ("rpm", 11),
        ("old-rpm", 12),
        ("startup", 3),
        ("upstart.conf", 13),
        ("upstart-script.conf", 5),
    ] {
        let file = FlagsFile::parse(data(name).as_bytes()).unwrap();
        let result = handed(&file).unwrap_or_else(|error| panic!("{name}: {error}"));
        assert_eq!(
            result.flags.flags.len(),
            count,
            "{name}: {:?}",
            result.flags
        );
        assert!(
            result
                .flags
                .get("mesos_master_address")
                .is_some_and(|master| !master.contains('$')),
            "{name}"
        );
    }
    // An init script needs an argument to do anything.
    let text = "#!/bin/sh\nDAEMON=/x/aurora-scheduler\nARGS=-a=1\ncase \"$1\" in\n  start) start-stop-daemon --start --exec $DAEMON -- $ARGS ;;\nesac\n";
    let result = handed(&FlagsFile::parse(text.as_bytes()).unwrap()).unwrap();
    assert_eq!(result.flags.get("a"), Some("1"));
}

/// One flag, written in one of the ways that a shell has.
fn word() -> impl Strategy<Value = String> {
    let name = prop::sample::select(vec![
        "mesos_master_address",
        "max_registration_delay",
        "gc_executor_path",
        "x",
        "y",
    ]);
    let value = prop::sample::select(vec![
        "a:1",
        "'a:1'",
        "\"a:1\"",
        "a\":\"1",
        "$(echo a:1)",
        "`echo a:1`",
        "$((4+4))",
        "${NONE:-a:1}",
        "$V",
        "\"$V\"",
        "a\\:1",
    ]);
    (name, value).prop_map(|(name, value)| format!("-{name}={value}"))
}

/// A file of one of the forms, put together in steps.
fn program() -> impl Strategy<Value = (FlagsFileForm, String)> {
    let step = (prop::collection::vec(word(), 1..4), 0_usize..7).prop_map(|(words, how)| {
        let all = words.join(" ");
        match how {
            0 => format!("L=({all})\n"),
            1 => format!("L+=( {all} ) # {all}\n"),
            2 => format!("if [ -d / ]; then\n  L=( {all} )\nelse\n  L=( -x=0 )\nfi\n"),
            3 => format!("if [ -f / ]; then L=( {all} ); fi\n"),
            4 => format!("for w in {all}; do L+=( \"$w\" ); done\n"),
            5 => format!("L=( \"${{L[@]}}\" \\\n  {all} )\n"),
            _ => format!("f() {{ L+=( {all} ); }}\nf\n"),
        }
    });
    (prop::collection::vec(step, 1..4), 0_usize..3).prop_map(|(steps, form)| {
        let steps = format!("V=v:1\nL=()\n{}", steps.concat());
        match form {
            0 => (FlagsFileForm::Array, steps.replace('L', "AURORA_FLAGS")),
            1 => (
                FlagsFileForm::Variables,
                format!("CLUSTER_NAME=west\n{steps}EXTRA_SCHEDULER_ARGS=\"${{L[*]}}\"\nunset L\n"),
            ),
            _ => (
                FlagsFileForm::Script,
                format!("#!/bin/bash\n{steps}exec /x/aurora-scheduler \"${{L[@]}}\" -z=1\n"),
            ),
        }
    })
}

proptest! {
    #![proptest_config(ProptestConfig::with_cases(48))]

    /// For any program, bash passes the requested flags after an edit, and all others unchanged.
    #[test]
    fn bash_passes_the_edited_flags((form, text) in program()) {
        match edited(text.as_bytes()) {
            Ok(edited) => prop_assert_eq!(started(&edited.bytes), wanted(text.as_bytes()), "{}\nbecame\n{}", text, edited.text),
            Err(why) => prop_assert!(false, "{form:?} was refused: {why}\n{text}"),
        }
    }
}

/// Commands that only read are run; commands that start or write something are not.
#[test]
fn the_probe_starts_and_writes_nothing() {
    let dir = tempfile::TempDir::new().unwrap();
    let [pid, made] = ["pid", "made"].map(|name| dir.path().join(name).display().to_string());
    std::fs::write(&pid, "1").unwrap();
    for line in [
        format!("command rm -f {pid}"),
        format!("builtin command rm -f {pid}"),
        format!("command -p -- rm -f {pid}"),
        format!("by=command; $by rm -f {pid}"),
        format!("awk 'BEGIN {{ print 1 > \"{made}\" }}'"),
        format!("sed -n 'w {made}' {pid}"),
        format!("uniq {pid} {made}"),
        format!("command touch {made}"),
    ] {
        let text = format!("#!/bin/bash\nset -e\n{line}\ncommand aurora-scheduler -a=1\n");
        let file = FlagsFile::parse_as(text.as_bytes(), Some(FlagsFileForm::Script)).unwrap();
        let result = handed(&file);
        assert!(
            std::path::Path::new(&pid).exists() && !std::path::Path::new(&made).exists(),
            "{line}"
        );
        match result {
            Ok(result) => assert_eq!(result.flags.get("a"), Some("1"), "{line}"),
            Err(error) => assert!(
                matches!(error, FlagsFileError::NotFollowed(_)),
                "{line}: {error}"
            ),
        }
    }
}

#[test]
fn windows_and_typographic_characters_are_reported() {
    for (text, named) in [
        ("MESOS_MASTER=a:1\r\nEXTRA_SCHEDULER_ARGS=-x=1\r\n", "CR LF"),
        ("\u{feff}# Settings\nMESOS_MASTER=a:1\n", "byte-order mark"),
        (
            "MESOS_MASTER=a:1\nEXTRA_SCHEDULER_ARGS=\u{201c}-x=1\u{201d}\n",
            "quotes",
        ),
        (
            "MESOS_MASTER=a:1\nEXTRA_SCHEDULER_ARGS=\"-x=1\u{a0}-y=2\"\n",
            "spaces",
        ),
    ] {
        let error = handed(&FlagsFile::parse(text.as_bytes()).unwrap())
            .unwrap_err()
            .to_string();
        assert!(error.contains(named), "{text}: {error}");
    }
}

#[test]
fn bashisms_in_sh_scripts_are_refused() {
    let flags = "#!/bin/sh\nFLAGS=-a=1\nFLAGS+=' -b=2'\nexec aurora-scheduler $FLAGS\n";
    let is_bash = std::fs::canonicalize("/bin/sh").unwrap().ends_with("bash");
    let file =
        |text: &str| FlagsFile::parse_as(text.as_bytes(), Some(FlagsFileForm::Script)).unwrap();
    assert_eq!(handed(&file(flags)).is_ok(), is_bash);
    let of_bash = handed(&file(&flags.replace("/bin/sh", "/bin/bash"))).unwrap();
    assert_eq!(
        (of_bash.flags.get("a"), of_bash.flags.get("b")),
        (Some("1"), Some("2"))
    );
    // Lines that both accept, but read differently.
    for line in [
        "if [ \"$A\" == b ]; then A=c; fi",
        "if true &>/dev/null; then A=c; fi",
        "A=${A//b/c}",
        "A=${A:0:1}",
        "A=$EUID",
        "A=$'b\\tc'",
        "A=$(echo -e 'b')",
        "function f { A=c; }",
        "set -o pipefail",
        "A=$(< /etc/hostname)",
        "A=$((2**2))",
    ] {
        let script = format!("#!/bin/sh\nA=b\n{line}\nexec aurora-scheduler -a=$A\n");
        assert_eq!(handed(&file(&script)).is_ok(), is_bash, "{line}");
        assert!(
            handed(&file(&script.replace("/bin/sh", "/bin/bash"))).is_ok(),
            "{line}"
        );
    }
    for (line, a) in [
        ("[ -z \"$HOSTNAME$OSTYPE$BASH_VERSION\" ] || A=c", "b"),
        ("HOSTNAME=$(echo c) && A=$HOSTNAME", "c"),
        ("A=${A:-c}${A:+d}${A%%b}${#A}", "bd1"),
        ("[ \"$A\" = b ] && A={b,c}", "{b,c}"),
        ("A=$(echo \"$A\" | grep -o 'b$')", "b"),
        ("test -r /no/such || A=\"a=b&x>y\"", "a=b&x>y"),
    ] {
        let script = format!("#!/usr/bin/env sh\nA=b\n{line}\nexec aurora-scheduler -a=\"$A\"\n");
        let result = handed(&file(&script)).unwrap_or_else(|error| panic!("{line}: {error}"));
        assert!(
            is_bash || result.flags.get("a") == Some(a),
            "{line}: {result:?}"
        );
    }
}

#[test]
fn the_command_of_a_script_comes_with_the_variables_that_it_would_get() {
    let script = "#!/bin/bash\nKEPT=1\nexport IP=10.0.0.1\nJAVA_OPTS=(-Xmx1g -Da=b)\n\
        JAVA_OPTS=\"${JAVA_OPTS[*]}\" exec chpst -u aurora /bin/aurora-scheduler -a=1 @/more\n";
    let command = handed(&FlagsFile::parse(script.as_bytes()).unwrap())
        .unwrap()
        .command
        .unwrap();
    assert_eq!(
        command.program,
        ["chpst", "-u", "aurora", "/bin/aurora-scheduler"]
    );
    assert_eq!(command.args, ["-a=1", "@/more"]);
    let value = |name| command.environment.get(name).map(String::as_str);
    assert_eq!(
        ["KEPT", "IP", "JAVA_OPTS"].map(value),
        [None, Some("10.0.0.1"), Some("-Xmx1g -Da=b")]
    );
}

#[test]
fn a_path_with_the_name_of_the_scheduler_does_not_start_it() {
    for command in [
        "mesos-log initialize --path /opt/aurora-scheduler",
        "prepare /opt/aurora-scheduler/db",
    ] {
        let text = format!("#!/bin/bash\n{command}\nexec /opt/bin/aurora-scheduler -a=1\n");
        let why = handed(&FlagsFile::parse(text.as_bytes()).unwrap())
            .unwrap_err()
            .to_string();
        assert!(why.contains(command), "{why}");
    }
}

#[test]
fn a_script_that_the_shell_cannot_follow_is_read_by_its_text() {
    let flags = "LOG=/srv/db\nDIR=/a\n[ -d /b ] && exit\nDIR=/b\nFLAGS=(-mesos_master_address=m:5050 -native_log_file_path=$LOG -backup_dir=$DIR -ip=$(hostname))";
    for start in [
        "mesos-master --cluster_name=other &\n/opt/bin/aurora-scheduler \"${FLAGS[@]}\" -cluster_name=west",
        "while true; do\n/opt/bin/aurora-scheduler \"${FLAGS[@]}\" -cluster_name=west\ndone &\nexec tail -f /dev/null",
    ] {
        let file = FlagsFile::parse(format!("#!/bin/bash\n{flags}\n{start}\n").as_bytes()).unwrap();
        assert!(
            matches!(handed(&file), Err(FlagsFileError::NotFollowed(_))),
            "{start}"
        );
        let read = file.flags_by_text().unwrap();
        let names = ["cluster_name", "native_log_file_path", "backup_dir", "ip"];
        assert_eq!(
            names.map(|name| read.get(name)),
            [Some("west"), Some("/srv/db"), None, None],
            "{start}"
        );
    }
}

#[test]
fn a_script_is_refused_only_if_a_start_would_delete_the_log() {
    for (line, deletes) in [
        ("rm -rf $LOG", true),
        ("rm -f \"$LOG\"/*", true),
        ("rm -r /no/such", true),
        ("rm -f $LOG/LOCK /no/such", false),
        ("[ \"$1\" != reset ] || rm -rf $LOG", false),
    ] {
        let text = format!(
            "#!/bin/bash\nLOG=/no/such/db\n{line}\nexec /opt/bin/aurora-scheduler -native_log_file_path=$LOG\n"
        );
        let found = handed(&FlagsFile::parse(text.as_bytes()).unwrap());
        assert_eq!(
            matches!(found, Err(FlagsFileError::DeletesLog(_))),
            deletes,
            "{line}: {found:?}"
        );
    }
}

#[test]
fn an_override_replaces_the_variables_and_the_command_of_a_job() {
    let start = "exec /opt/bin/aurora-scheduler -native_log_file_path=$LOG";
    for command in [
        format!("{start}\n"),
        format!("script\n  {start}\nend script\n"),
    ] {
        let job = FlagsFile::parse(format!("respawn\nenv LOG=/old\n{command}").as_bytes()).unwrap();
        for (changes, log) in [
            ("manual\n".to_owned(), "/old"),
            ("env LOG=/new\n".to_owned(), "/new"),
            (format!("{start}/db\n"), "/old/db"),
        ] {
            let flags = handed(&job.overridden_by(&changes).unwrap()).unwrap().flags;
            assert_eq!(flags.get("native_log_file_path"), Some(log), "{changes}");
        }
    }
}
