//! Lets the installed scheduler check its own flags: the command that asks it, and the meaning of its answer.
//!
//! The command has two unknown flags at its end, so the parser ends the program before it uses anything. One would not be
//! enough, because a last flag without a value would take it. In case the program went on, it has no log, no ZooKeeper and
//! no master.

use std::collections::BTreeMap;

use crate::flags::Flags;

/// The unknown flags. The first one also marks the process as no scheduler.
pub const END: [&str; 2] = [text::CHECK_MARK, "-firstlight_end_2"];

/// The flags that the check gives its own values.
pub const REPLACED: [(&str, &str); 4] = [
    ("native_log_file_path", "/dev/null/firstlight/log"),
    ("backup_dir", "/dev/null/firstlight/backups"),
    ("zk_endpoints", "127.0.0.1:1"),
    ("mesos_master_address", "zk://127.0.0.1:1/firstlight"),
];

/// The variables that select Java and its classes.
const JAVA_PLACES: [&str; 4] = ["PATH", "JAVA_HOME", "CLASSPATH", "LD_LIBRARY_PATH"];
/// The variables from which the launcher or Java takes options.
pub const JAVA_OPTIONS: [&str; 5] = [
    "JAVA_TOOL_OPTIONS",
    "JDK_JAVA_OPTIONS",
    "JAVA_OPTS",
    "AURORA_SCHEDULER_OPTS",
    "_JAVA_OPTIONS",
];

/// Options of Java that take memory or a port, load an agent, write a file, or name a file with more options.
const DISTURBING: [&str; 9] = [
    "-Xm",
    "-Xlog",
    "-Xrun",
    "-Xdebug",
    "-agent",
    "-javaagent",
    "-verbose",
    "-D",
    "@",
];
/// The same for words in the name of a `-XX` option.
const DISTURBING_NAMES: [&str; 11] = [
    "Heap",
    "RAM",
    "Memory",
    "NewSize",
    "PreTouch",
    "LargePages",
    "LogVMOutput",
    "LogCompilation",
    "Management",
    "FlightRecord",
    "SharedArchive",
];
/// A launcher with one of these words has been made into a wrapper, or has such options built in.
const NO_LAUNCHER: [&str; 7] = [
    "mesos-log",
    "-javaagent",
    "-agentlib",
    "-agentpath",
    "jmxremote",
    "-Xlog",
    "PreTouch",
];

/// True if a script starts the scheduler's class, and shows nothing that could disturb a running scheduler.
pub fn is_plain_launcher(text: &str) -> bool {
    text.contains("SchedulerMain") && !NO_LAUNCHER.iter().any(|word| text.contains(word))
}

/// False for an option that could have an effect beside a running scheduler.
fn is_harmless(option: &str) -> bool {
    match option.strip_prefix("-XX:") {
        Some(setting) => {
            let (name, value) = setting.split_once('=').unwrap_or((setting, "0"));
            // Any text may be a file or a command.
            value.starts_with(|first: char| first.is_ascii_digit())
                && !DISTURBING_NAMES.iter().any(|word| name.contains(word))
        }
        None => has_bad_size(option) || !DISTURBING.iter().any(|start| option.starts_with(start)),
    }
}

/// True for an option such as `-Xmx3gb`. It takes no memory, because Java ends at it.
fn has_bad_size(option: &str) -> bool {
    let size = (["-Xmx", "-Xms", "-Xmn"].iter()).find_map(|name| option.strip_prefix(name));
    size.is_some_and(|size| {
        let unit = size.trim_start_matches(|char: char| char.is_ascii_digit());
        let is_size = unit.len() < size.len() && (unit.len() < 2 || unit.starts_with(['x', 'X']));
        !is_size && !size.contains(['$', '%'])
    })
}

/// Splits the value of a variable with options, as the launcher does.
pub fn java_options(value: &str) -> Vec<String> {
    shlex::split(value).unwrap_or_default()
}

/// A program to run as the scheduler's user.
#[derive(Debug, PartialEq, Eq)]
pub struct FlagQuestion {
    pub argv: Vec<String>,
    pub environment: BTreeMap<String, String>,
}

impl FlagQuestion {
    /// `program` is the launcher, or Java with its options and the scheduler's class.
    pub fn new(
        program: &[String],
        args: &[String],
        environment: &BTreeMap<String, String>,
    ) -> Self {
        let mut argv: Vec<_> = program
            .iter()
            .filter(|word| is_harmless(word))
            .cloned()
            .collect();
        argv.extend(with_dead_ends(args));
        argv.extend(END.map(str::to_owned));
        let variables = environment.iter().filter_map(|(name, value)| {
            if JAVA_PLACES.contains(&name.as_str()) {
                return Some((name.clone(), value.clone()));
            }
            // A launcher may give the value to a shell, so an option that needs quotes is left out.
            let options = java_options(value).into_iter();
            let options = options.filter(|option| {
                is_harmless(option) && !option.contains(|char| " ;&|<>`$".contains(char))
            });
            let options = options.collect::<Vec<_>>().join(" ");
            JAVA_OPTIONS
                .contains(&name.as_str())
                .then(|| (name.clone(), options))
        });
        Self {
            argv,
            environment: variables.collect(),
        }
    }
}

/// Replaces each value in its place, so that the parser still notices a flag that is given twice.
fn with_dead_ends(args: &[String]) -> Vec<String> {
    let given = Flags::from_words(args);
    let missing = REPLACED.iter().filter(|(name, _)| !given.has(name));
    let mut all: Vec<_> = missing
        .map(|(name, value)| format!("-{name}={value}"))
        .collect();
    let mut rest = args.iter().peekable();
    while let Some(arg) = rest.next() {
        let written = arg.split('=').next().unwrap_or_default();
        match REPLACED
            .iter()
            .find(|(name, _)| written.strip_prefix('-') == Some(name))
        {
            Some((name, value)) => {
                rest.next_if(|next| written == arg && !next.starts_with('-'));
                all.push(format!("-{name}={value}"));
            }
            None => all.push(arg.clone()),
        }
    }
    all
}

/// What the scheduler says about its flags.
#[derive(Debug, PartialEq, Eq)]
pub enum FlagAnswer {
    /// The parser has accepted every flag before ours.
    Good,
    /// Up to 0.18, the parser lists the names that it does not know, and says nothing about values.
    UnknownNames(Vec<String>),
    /// The error of the parser or of Java. It may have a secret.
    Refused(String),
    /// It has not come as far as its flags. With its first line.
    Silent(String),
}

impl FlagAnswer {
    /// `output` has both streams, and `args` are the site's.
    pub fn read(output: &str, args: &[String]) -> Self {
        let [first, second] = END;
        let good = [
            format!("Was passed main parameter '{first}'"),
            format!("Unknown option: {first}"),
        ];
        if good.iter().any(|words| output.contains(words)) {
            return Self::Good;
        }
        let mut errors = output.lines().filter(|line| line.starts_with('E'));
        if let Some((_, error)) = errors.find_map(|line| line.split_once("CommandLine] ")) {
            return Self::Refused(match args.last() {
                Some(last) if error.contains(first) || error.contains(second) => {
                    format!("its last flag, {last}, has no value")
                }
                _ => error.trim().to_owned(),
            });
        }
        if let Some(names) = unknown_names(output, args) {
            return Self::UnknownNames(names);
        }
        let mut lines = output.lines().map(str::trim);
        let is_remark = |line: &str| {
            line.is_empty() || line.starts_with("Picked up") || line.contains("warning")
        };
        let line = lines.find(|line| !is_remark(line)).unwrap_or_default();
        if output.contains("Could not create the Java Virtual Machine")
            && (line.contains("option") || line.starts_with("Invalid"))
        {
            return Self::Refused(line.to_owned());
        }
        Self::Silent(line.to_owned())
    }
}

/// `None` unless the list has our own flag.
fn unknown_names(output: &str, args: &[String]) -> Option<Vec<String>> {
    let (_, rest) = output.split_once("Unrecognized arguments:")?;
    let list = rest.split("java.lang.").next()?.split("\tat ").next()?;
    let listed: Vec<_> = list
        .split(|char: char| !char.is_ascii_alphanumeric() && char != '_')
        .collect();
    let names = Flags::from_words(args)
        .flags
        .into_iter()
        .map(|flag| flag.name);
    let unknown = names.filter(|name| listed.contains(&name.as_str()));
    listed
        .contains(&END[0].trim_start_matches('-'))
        .then(|| unknown.collect())
}

#[cfg(test)]
mod tests {
    use super::*;

    fn words(line: &str) -> Vec<String> {
        line.split(' ').map(str::to_owned).collect()
    }

    #[test]
    fn the_question_has_no_log_no_addresses_and_no_option_that_disturbs() {
        let options = "-Xmx20g -XX:+UseConcMarkSweepGC -XX:MaxHeapSize=20g -XX:+AlwaysPreTouch -Xloggc:/var/log/gc -XX:OnError=reboot \
            -Dcom.sun.management.jmxremote.port=9010 -javaagent:/a.jar -XX:MaxPermSize=256m @more -server";
        let environment = [
            ("JAVA_OPTS", options),
            ("JAVA_HOME", "/jdk"),
            ("LIBPROCESS_PORT", "8083"),
        ];
        let question = FlagQuestion::new(
            &words("java -Xms20g -cp /lib/* SchedulerMain"),
            &words(
                "-zk_endpoints zk:2181 -a=1 -native_log_file_path=/db -native_log_file_path=/db -backup_dir=/b",
            ),
            &environment
                .map(|(name, value)| (name.to_owned(), value.to_owned()))
                .into(),
        );
        assert_eq!(
            question.argv.join(" "),
            "java -cp /lib/* SchedulerMain -mesos_master_address=zk://127.0.0.1:1/firstlight -zk_endpoints=127.0.0.1:1 -a=1 \
             -native_log_file_path=/dev/null/firstlight/log -native_log_file_path=/dev/null/firstlight/log \
             -backup_dir=/dev/null/firstlight/backups -firstlight_end_1 -firstlight_end_2"
        );
        let environment: Vec<_> = question
            .environment
            .iter()
            .map(|(name, value)| format!("{name}={value}"))
            .collect();
        assert_eq!(
            environment,
            [
                "JAVA_HOME=/jdk",
                "JAVA_OPTS=-XX:+UseConcMarkSweepGC -XX:MaxPermSize=256m -server"
            ]
        );
    }

    #[test]
    fn java_gets_a_size_only_if_it_would_refuse_it() {
        for option in ["-Xmx3gb", "-Xms1.5g", "-Xmx", "-Xmng"] {
            assert!(is_harmless(option), "{option}");
        }
        for option in ["-Xmx3g", "-Xms4096", "-Xmx0x10g", "-Xmx${HEAP}", "-Xmixed"] {
            assert!(!is_harmless(option), "{option}");
        }
        let error = "Invalid maximum heap size: -Xmx3gb";
        let output = format!("{error}\nError: Could not create the Java Virtual Machine.\n");
        assert_eq!(
            FlagAnswer::read(&output, &[]),
            FlagAnswer::Refused(error.to_owned())
        );
    }

    /// The lines of Aurora 0.22.0 and 0.18.1, and of Java 17.
    #[test]
    fn only_an_error_about_our_own_flag_is_a_good_answer() {
        let read = |output: &str| {
            FlagAnswer::read(output, &words("-deflate_snapshots=true -a=1 -http_port"))
        };
        let of_parser = |error: &str| {
            read(&format!(
                "Usage: SchedulerMain [options]\nE0105 12:09:48.591 [main, CommandLine] {error} \n"
            ))
        };
        let refused = |why: &str| FlagAnswer::Refused(why.to_owned());
        let passed = |flag| {
            format!(
                "Was passed main parameter '{flag}' but no main parameter was defined in your arg class"
            )
        };
        assert_eq!(of_parser(&passed(END[0])), FlagAnswer::Good);
        for error in [
            &passed(END[1]),
            "java.lang.ClassNotFoundException: -firstlight_end_1",
        ] {
            assert_eq!(
                of_parser(error),
                refused("its last flag, -http_port, has no value")
            );
        }
        for error in [
            "Unknown option: -backup_intervall",
            "Can only specify option -http_port once.",
            "File /etc/aurora/webhook.json for -webhook_config is not readable",
        ] {
            assert_eq!(of_parser(error), refused(error));
        }
        let option = "Unrecognized VM option 'UseConcMarkSweepGC'";
        assert_eq!(
            read(&format!(
                "{option}\nError: Could not create the Java Virtual Machine.\n"
            )),
            refused(option)
        );
        let old = "E0104 13:01:20.884 [main, SchedulerMain] Failed to apply arguments\n\
            java.lang.IllegalArgumentException: Unrecognized arguments:\n\tdeflate_snapshots\n\tfirstlight_end_1\n\tfirstlight_end_2\n\n\
            \tat org.apache.aurora.common.args.ArgScanner.a(ArgScanner.java:405)\n";
        assert_eq!(
            read(old),
            FlagAnswer::UnknownNames(words("deflate_snapshots"))
        );
        assert_eq!(read("\nKilled\n"), FlagAnswer::Silent("Killed".to_owned()));
    }
}
