//! Rules that the compiler cannot enforce. Each rule is a row of a table. The manifests define which package may use
//! which.

use std::{fs, path::PathBuf};

/// Which files may name something, as prefixes of their paths below `src/`.
const ONLY_IN: &[(&str, &[&str])] = &[
    (
        "serde_yaml",
        &["runbook/raw.rs", "etcd/formats/config_file.rs"],
    ),
    ("saphyr_parser", &["runbook/locate.rs"]),
    (
        "clap",
        &[
            "cli/",
            "main.rs",
            "discover/mod.rs",
            "drills/",
            "practice_clusters/",
            "backup_args.rs",
            "systems.rs",
            "etcd/mod.rs",
            "aurora/commands/",
            "aurora/practice/control.rs",
        ],
    ),
    ("cli", &["cli/", "lib.rs", "main.rs"]),
    ("println!", &["driver/output.rs", "main.rs"]),
    ("print!", &["driver/output.rs", "main.rs"]),
    ("eprintln!", &["driver/output.rs", "main.rs"]),
    ("eprint!", &["driver/output.rs", "main.rs"]),
    ("std::process::exit", &["main.rs"]),
];

/// The modules of the top package, each with its place below `src/`. A module uses only those above it.
const MODULES: &[(&str, &str)] = &[
    ("backup_args", "backup_args.rs"),
    ("practice_clusters", "practice_clusters/"),
    ("drills", "drills/"),
    ("discover", "discover/"),
    ("doctor", "doctor/"),
    ("system", "system.rs"),
    ("aurora_commands", "aurora/commands/"),
    ("etcd", "etcd/"),
    ("systems", "systems.rs"),
    ("cli", "cli/"),
];

/// Files that have no clock, no randomness, no environment and do no I/O, as prefixes of their paths below `src/`.
const PURE: &[&str] = &[
    "aurora/commands/survey/",
    "aurora/formats/",
    "aurora/logs/",
    "discover/yaml.rs",
    "doctor/check_up.rs",
    "drills/debrief.rs",
    "drills/page.rs",
    "engine/journal/format.rs",
    "engine/journal/id.rs",
    "driver/exit.rs",
    "etcd/formats/",
    "etcd/survey.rs",
    "runbook/",
    "session/",
    "text/",
    "ui/report/",
];

/// What is not pure.
const IMPURE: &[&str] = &[
    "Instant",
    "SystemTime",
    "std::env",
    "std::fs",
    "std::process",
    "std::thread",
    "Timestamp::now",
    "ZonedDateTime::now",
    "async",
    "await",
    "fastrand",
    "TcpStream",
    "ToSocketAddrs",
    "UdpSocket",
    "rustix",
    "tokio",
];

/// Most lines of a file outside its tests.
const LINES_MAX: usize = 910;

pub struct Source {
    /// Relative to the listed directory, with slashes.
    pub path: String,
    pub text: String,
}

impl Source {
    /// Returns the code without comments, contents of strings, and the tests at its end.
    fn code(&self) -> String {
        let code = stripped(&self.text);
        // `mod tests;` only names another file, and more code follows it.
        let has_body = |at: &usize| {
            code[*at..]
                .lines()
                .nth(1)
                .is_some_and(|line| line.ends_with('{'))
        };
        let starts = code.match_indices("#[cfg(test)]\nmod ");
        let end = starts
            .map(|(at, _)| at)
            .find(has_body)
            .unwrap_or(code.len());
        code[..end].to_owned()
    }

    /// Returns the modules of its package's top level that the code uses. `depth` counts the modules around it.
    fn used_modules(&self, depth: usize) -> Vec<String> {
        let code = self.code().replace(&"super::".repeat(depth), "crate::");
        let mut used = Vec::new();
        for path in code.split("crate::").skip(1) {
            used.push(first_word(path));
            // Each part of `crate::{a::{b, c}, d}` begins with a module.
            let mut level = 0;
            for (at, sign) in path.char_indices() {
                level += i32::from(sign == '{') - i32::from(sign == '}');
                if level <= 0 {
                    break;
                }
                if level == 1 && matches!(sign, '{' | ',') {
                    used.push(first_word(&path[at + 1..]));
                }
            }
        }
        used.retain(|name| !name.is_empty());
        used
    }
}

fn first_word(text: &str) -> String {
    let letters = text.trim_start().chars();
    letters
        .take_while(|c| c.is_alphanumeric() || *c == '_')
        .collect()
}

fn example(text: &str) -> Source {
    Source {
        path: String::new(),
        text: text.to_owned(),
    }
}

#[test]
fn code_ends_only_at_tests_with_a_body() {
    let source = example("#[cfg(test)]\nmod tests;\nfn a() {}\n#[cfg(test)]\nmod more {\n}\n");
    assert_eq!(source.code(), "#[cfg(test)]\nmod tests;\nfn a() {}\n");
}

#[test]
fn used_modules_are_found() {
    let source = example(
        "use crate::{a::{b, c},\n d};\nuse super::e;\nfn f() { crate::g::h(i, super::super::j) }",
    );
    assert_eq!(source.used_modules(2), ["a", "d", "g", "j"]);
}

#[test]
fn the_modules_of_the_top_package_form_no_circle() {
    let (all, mut wrong) = (src(), Vec::new());
    let lib = fs::read_to_string(root().join("src/lib.rs")).unwrap();
    for line in stripped(&lib).lines() {
        if let Some((_, name)) = line.split_once("mod ")
            && !MODULES.iter().any(|(known, _)| *known == first_word(name))
        {
            wrong.push(format!("`{line}` is missing in the table of modules"));
        }
    }
    // The folders of etcd's other packages have their own `crate`.
    let is_in_top = |path: &str| {
        !["etcd/formats/", "etcd/kinds/"]
            .iter()
            .any(|other| path.starts_with(other))
    };
    for (rank, (module, place)) in MODULES.iter().enumerate() {
        for source in &all {
            let Some(inner) = source
                .path
                .strip_prefix(place)
                .filter(|_| is_in_top(&source.path))
            else {
                continue;
            };
            let depth = 1 + inner
                .split('/')
                .filter(|part| !["", "mod.rs"].contains(part))
                .count();
            for used in source.used_modules(depth) {
                if MODULES[rank + 1..].iter().any(|(later, _)| *later == used) {
                    wrong.push(format!("src/{} uses {used}, which may use {module}: pass what it needs as an argument", source.path));
                }
            }
        }
    }
    report(wrong);
}

fn root() -> PathBuf {
    PathBuf::from(env!("CARGO_MANIFEST_DIR"))
}

pub fn sources(dir: &str, ends: &[&str]) -> Vec<Source> {
    let base = root().join(dir);
    let mut found = Vec::new();
    let mut dirs = vec![base.clone()];
    while let Some(dir) = dirs.pop() {
        let Ok(entries) = fs::read_dir(&dir) else {
            continue;
        };
        for path in entries.map(|entry| entry.unwrap().path()) {
            if path.is_dir() {
                dirs.push(path);
            } else if ends.iter().any(|end| path.to_string_lossy().ends_with(end)) {
                let name = path
                    .strip_prefix(&base)
                    .unwrap()
                    .to_string_lossy()
                    .into_owned();
                found.push(Source {
                    path: name,
                    text: fs::read_to_string(&path).unwrap(),
                });
            }
        }
    }
    found.sort_by(|a, b| a.path.cmp(&b.path));
    found
}

fn src() -> Vec<Source> {
    let mut found = sources("src", &[".rs"]);
    found.retain(|source| !source.path.contains("/tests/") && !source.path.ends_with("/tests.rs"));
    assert!(found.len() > 50, "the sources are not where they were");
    found
}

/// Removes comments and the contents of strings from Rust code. Line breaks are kept.
fn stripped(text: &str) -> String {
    let bytes: Vec<char> = text.chars().collect();
    let at = |n: usize| bytes.get(n).copied().unwrap_or('\0');
    let (mut out, mut n) = (String::new(), 0);
    while n < bytes.len() {
        match (at(n), at(n + 1)) {
            ('/', '/') => {
                while n < bytes.len() && at(n) != '\n' {
                    n += 1;
                }
            }
            ('/', '*') => {
                while n < bytes.len() && (at(n), at(n + 1)) != ('*', '/') {
                    out.extend((at(n) == '\n').then_some('\n'));
                    n += 1;
                }
                n += 2;
            }
            ('r', '"' | '#') if !at(n.wrapping_sub(1)).is_alphanumeric() => {
                let hashes = (n + 1..bytes.len()).take_while(|n| at(*n) == '#').count();
                if at(n + 1 + hashes) != '"' {
                    out.push('r');
                    n += 1;
                    continue;
                }
                n += hashes + 2;
                let ends = |n: usize| at(n) == '"' && (1..=hashes).all(|more| at(n + more) == '#');
                while n < bytes.len() && !ends(n) {
                    out.extend((at(n) == '\n').then_some('\n'));
                    n += 1;
                }
                out.push_str("\"\"");
                n += hashes + 1;
            }
            ('"', _) => {
                n += 1;
                while n < bytes.len() && at(n) != '"' {
                    out.extend((at(n) == '\n').then_some('\n'));
                    n += if at(n) == '\\' && at(n + 1) != '\n' {
                        2
                    } else {
                        1
                    };
                }
                out.push_str("\"\"");
                n += 1;
            }
            ('\'', '\\') => {
                n += 3;
                while n < bytes.len() && at(n) != '\'' {
                    n += 1;
                }
                n += 1;
            }
            ('\'', _) if at(n + 2) == '\'' => n += 3,
            (c, _) => {
                out.push(c);
                n += 1;
            }
        }
    }
    out
}

#[test]
fn comments_and_strings_are_not_code() {
    for (text, expected) in [
        ("a // b\nc", "a \nc"),
        ("a /* b\n */ c", "a \n c"),
        ("f(\"x // \\\" y\") // z", "f(\"\") "),
        ("r#\"a \" b\"# + r\"c\"", "\"\" + \"\""),
        ("'\"' + '\\'' + 'x' + b'\\n'", " +  +  + b"),
        ("fn f<'a>(r: &'a str)", "fn f<'a>(r: &'a str)"),
    ] {
        assert_eq!(stripped(text), expected);
    }
}

/// Returns whether the code contains this name, other than as part of a longer name.
fn names(code: &str, wanted: &str) -> bool {
    let part = |c: char| c.is_alphanumeric() || c == '_';
    code.match_indices(wanted).any(|(at, _)| {
        let (before, after) = (
            code[..at].chars().next_back(),
            code[at + wanted.len()..].chars().next(),
        );
        !before.is_some_and(part) && (wanted.ends_with('!') || !after.is_some_and(part))
    })
}

#[test]
fn names_in_code_are_found() {
    assert!(names("use ratatui::x;", "ratatui") && !names("use ratatui_other::x;", "ratatui"));
    assert!(names("println!(\"\")", "println!") && !names("eprintln!(\"\")", "println!"));
}

/// Fails with all violations at once.
fn report(mut wrong: Vec<String>) {
    wrong.dedup();
    assert!(wrong.is_empty(), "\n{}\n", wrong.join("\n"));
}

#[test]
fn restricted_names_appear_only_in_their_files() {
    let mut wrong = Vec::new();
    for source in src() {
        let code = source.code();
        for (name, places) in ONLY_IN {
            let here = places.iter().any(|place| source.path.starts_with(place));
            if !here && names(&code, name) {
                wrong.push(format!(
                    "src/{} names {name}, which belongs in {}",
                    source.path,
                    places.join(", ")
                ));
            }
        }
    }
    report(wrong);
}

/// Packages that work for every procedure. Without these dependencies, they cannot name a system.
#[test]
fn generic_packages_depend_on_no_system() {
    for package in [
        "actions", "driver", "engine", "hosts", "runbook", "session", "text", "ui",
    ] {
        let manifest = fs::read_to_string(format!("src/{package}/Cargo.toml")).unwrap();
        let needed = manifest.split("[dev-dependencies]").next().unwrap();
        for other in ["aurora", "etcd", "logs", "practice"] {
            assert!(
                !needed.contains(&format!("firstlight-{other}")),
                "{package} depends on {other}"
            );
        }
    }
}

#[test]
fn etcd_stays_in_its_folder() {
    let allowed = ["etcd/", "systems.rs", "lib.rs", "cli/help.rs"];
    let mut wrong = Vec::new();
    for source in src() {
        if source.path.contains("tests")
            || allowed.iter().any(|start| source.path.starts_with(start))
        {
            continue;
        }
        let lines = source.text.lines().take(source.code().lines().count());
        let naming = lines
            .filter(|line| !line.trim().starts_with("//") && line.to_lowercase().contains("etcd"));
        wrong.extend(naming.map(|line| format!("src/{}: {line}", source.path)));
    }
    report(wrong);
}

/// `session/progress/outdated.rs` decides which results are no longer valid. Nothing else reopens a step.
#[test]
fn only_one_file_reopens_steps() {
    let reopens = src()
        .into_iter()
        .filter(|source| source.code().contains("emit(Event::StepReopened"));
    let paths: Vec<String> = reopens.map(|source| source.path).collect();
    assert_eq!(paths, ["session/decide/recheck.rs"]);
}

#[test]
fn pure_files_use_no_clock_randomness_or_io() {
    let mut wrong = Vec::new();
    for place in PURE {
        let mut any = false;
        for source in src().iter().filter(|source| source.path.starts_with(place)) {
            any = true;
            let code = source.code();
            for name in IMPURE.iter().filter(|name| names(&code, name)) {
                wrong.push(format!("src/{} is pure and names {name}", source.path));
            }
            // `std::{env, fs}` names them too.
            for part in code.split("std::{").skip(1) {
                let group = part.split(';').next().unwrap_or_default();
                for name in ["env", "fs", "process", "thread"] {
                    if names(group, name) {
                        wrong.push(format!("src/{} is pure and names std::{name}", source.path));
                    }
                }
            }
        }
        if !any {
            wrong.push(format!(
                "nothing begins with src/{place}: the table of pure files is old"
            ));
        }
    }
    report(wrong);
}

#[test]
fn files_are_short_and_start_with_a_module_comment() {
    let mut wrong = Vec::new();
    for source in src() {
        let lines = source.code().lines().count();
        if lines > LINES_MAX {
            wrong.push(format!(
                "src/{} has {lines} lines outside its tests, at most {LINES_MAX}",
                source.path
            ));
        }
        if !source.text.starts_with("//!") {
            wrong.push(format!(
                "src/{} does not begin with what belongs in it",
                source.path
            ));
        }
    }
    report(wrong);
}

/// Nothing builds the unit tests of a package whose manifest says `test = false`.
#[test]
fn packages_with_test_false_have_no_unit_tests() {
    let folders = ["src", "src/aurora", "src/etcd"].map(|dir| fs::read_dir(dir).unwrap());
    let packages = folders.into_iter().flatten().map(|dir| dir.unwrap().path());
    let mut wrong = Vec::new();
    for package in packages {
        let manifest = fs::read_to_string(package.join("Cargo.toml")).unwrap_or_default();
        if !manifest.lines().any(|line| line == "test = false") {
            continue;
        }
        let dir = package.strip_prefix("src").unwrap().display().to_string();
        for source in src() {
            if source.path.starts_with(&format!("{dir}/")) && source.text.contains("#[test]") {
                wrong.push(format!(
                    "src/{} has tests, but src/{dir}/Cargo.toml says `test = false`",
                    source.path
                ));
            }
        }
    }
    report(wrong);
}

/// A packed crate has only its own folder.
#[test]
fn no_package_includes_a_file_from_outside() {
    let mut wrong = Vec::new();
    for source in src()
        .iter()
        .filter(|source| !source.path.ends_with("_tests.rs"))
    {
        let path = root().join("src").join(&source.path);
        let depth = path
            .ancestors()
            .position(|dir| dir.join("Cargo.toml").exists());
        let outside = format!("\"{}", "../".repeat(depth.unwrap()));
        let code = source
            .text
            .split("#[cfg(test)]\nmod tests {")
            .next()
            .unwrap();
        let mut includes = code
            .split("include_")
            .skip(1)
            .filter_map(|rest| rest.split(';').next());
        if includes.any(|include| include.contains(&outside) || include.contains("\"/../")) {
            wrong.push(format!(
                "src/{} includes a file from outside: link it into the package",
                source.path
            ));
        }
    }
    report(wrong);
}

#[test]
fn lints_are_expected_never_allowed() {
    let mut wrong = Vec::new();
    for (dir, found) in [("src", src()), ("tests", sources("tests", &[".rs"]))] {
        for source in found {
            let code = stripped(&source.text);
            if code.contains("#[allow(") || code.contains("#![allow(") {
                wrong.push(format!(
                    "{dir}/{} allows a lint; expect it, with a reason",
                    source.path
                ));
            }
        }
    }
    report(wrong);
}

#[test]
fn every_test_file_is_compiled() {
    let mut wrong = Vec::new();
    for root in ["tests/it", "tests/bench"] {
        let all = sources(root, &[".rs"]);
        for test in all.iter().filter(|test| test.path != "main.rs") {
            let module = test.path.trim_end_matches(".rs").trim_end_matches("/mod");
            let (parent, name) = module
                .rsplit_once('/')
                .map_or(("main.rs".to_owned(), module), |(dir, name)| {
                    (format!("{dir}/mod.rs"), name)
                });
            if !all
                .iter()
                .any(|other| other.path == parent && other.text.contains(&format!("mod {name};")))
            {
                wrong.push(format!("{root}/{} is not in {parent}", test.path));
            }
        }
    }
    report(wrong);
}

#[test]
fn only_one_file_skips_tests() {
    let (own, all) = (
        ["SKIP", "PED"].concat(),
        [sources("src", &[".rs"]), sources("tests/it", &[".rs"])],
    );
    let skipping = all.iter().flatten().filter(|source| {
        source.text.contains(&format!("\"{own}")) || source.text.contains("(\"CI\")")
    });
    report(
        skipping
            .map(|source| format!("{} skips a test: use `testing::needs`", source.path))
            .collect(),
    );
}

/// Only files that read the formats of other programs, or the inventory, may look a member up by a literal key.
#[test]
fn outputs_are_read_as_types() {
    let readers = [
        "actions/kinds/",
        "aurora/kinds/",
        "etcd/",
        "session/",
        "ui/",
        "driver/",
        "drills/",
        "aurora/commands/drills",
    ];
    let allowed = [
        ("actions/kinds/command.rs", "what a user's command prints"),
        ("actions/kinds/files/aside.rs", "the manifest on a host"),
        ("aurora/kinds/client/", "Aurora's pages"),
        ("aurora/kinds/remote_check.rs", "a request from any version"),
        ("aurora/kinds/stored.rs", "the outputs of earlier releases"),
        ("drills/debrief.rs", "the inventory"),
        ("drills/watch.rs", "a line of the journal"),
        ("etcd/formats/", "objects of Kubernetes"),
        ("session/hosts/inventory_change.rs", "the inventory"),
        ("session/stored/", "the events of earlier releases"),
    ];
    let looks_up = |source: &Source| {
        let code = source.code();
        let mut before_index = code
            .split("[\"\"]")
            .collect::<Vec<_>>()
            .into_iter()
            .rev()
            .skip(1);
        // etcd's scripts print lines with a name each.
        !source.path.starts_with("etcd/kinds/") && code.contains(".get(\"\")")
            || code.contains(".pointer(")
            || before_index.any(|text| {
                text.ends_with(|last: char| last.is_alphanumeric() || ")?".contains(last))
            })
    };
    let wrong = src().into_iter().filter(|source| {
        readers.iter().any(|start| source.path.starts_with(start))
            && !allowed
                .iter()
                .any(|(start, _)| source.path.starts_with(start))
            && looks_up(source)
    });
    report(
        wrong
            .map(|source| {
                format!(
                    "src/{} looks up a literal key: declare it with `outputs!`",
                    source.path
                )
            })
            .collect(),
    );
}
