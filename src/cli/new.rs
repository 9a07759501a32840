//! `new`: creates a runbook, a file with surprises for a drill, or a practice system.

use std::{
    fs::{self, File},
    io::Write as _,
    path::{Path, PathBuf},
};

use anyhow::Context as _;

use crate::drills;
use crate::practice_clusters::scripted;
use driver::{
    exit::bad_input,
    input_file,
    own_runbooks::{names, search_dirs},
};
use runbook::{
    load_runbook,
    locate::FILE_BYTES_MAX,
    markdown::{ImportError, runbook_from_page},
};

const SCHEMA_FILE: &str = "runbook.schema.json";

#[derive(clap::Args)]
pub struct NewArgs {
    /// Its name.
    name: String,
    /// Make a checklist from this Markdown page, or from standard input with `-`. Its commands run only if you ask.
    #[arg(long, value_name = "PAGE", conflicts_with_all = ["drill", "practice"])]
    from: Option<PathBuf>,
    /// Import only the section with this heading, and its subsections. Write `OUTER > INNER` if several have it.
    #[arg(long, value_name = "HEADING", requires = "from")]
    section: Option<String>,
    /// Create a file with surprises for a drill instead. Its name is then a path, such as monday.yaml.
    #[arg(long)]
    drill: bool,
    /// Create a practice system instead, to rehearse your own procedure. Its name is then a directory.
    #[arg(long, conflicts_with = "drill")]
    practice: bool,
}

pub fn run(args: &NewArgs) -> anyhow::Result<()> {
    if args.drill {
        drills::new_surprises(&args.name)
    } else if args.practice {
        scripted::create_from_template(&args.name)
    } else {
        new_runbook(&args.name, args.from.as_deref(), args.section.as_deref())
    }
}

/// Creates a runbook that already runs.
fn new_runbook(name: &str, page: Option<&Path>, section: Option<&str>) -> anyhow::Result<()> {
    let is_valid = name.starts_with(|char: char| char.is_ascii_lowercase())
        && name
            .chars()
            .all(|char| char.is_ascii_lowercase() || char.is_ascii_digit() || "-_".contains(char));
    if !is_valid {
        return Err(bad_input(format!(
            "`{name}` cannot be a runbook's name: use lower-case letters, digits, `-` and `_`, and begin with a letter"
        )));
    }
    if names().iter().any(|existing| existing == name) {
        return Err(bad_input(format!(
            "the runbook {name} exists already; `firstlight runbooks` shows where"
        )));
    }
    let (text, advice) = match page {
        Some(page) => import_page(name, page, section)?,
        None => (
            include_str!("../../assets/new-runbook.yaml").replace("NEW-RUNBOOK", name),
            format!("Edit it, and check it with `firstlight lint {name}`."),
        ),
    };
    let dir = search_dirs()
        .into_iter()
        .next()
        .context("set HOME or XDG_CONFIG_HOME: runbooks are stored below it")?;
    fs::create_dir_all(&dir).with_context(|| format!("making {}", dir.display()))?;
    let path = dir.join(format!("{name}.yaml"));
    let text = format!("# yaml-language-server: $schema={SCHEMA_FILE}\n{text}");
    let written = File::create_new(&path).and_then(|mut file| file.write_all(text.as_bytes()));
    written.with_context(|| format!("writing {}", path.display()))?;
    tell!(
        "{}\n{advice}\n`firstlight manual runbooks` shows how to automate one step at a time.\n\
         For completion in your editor, save the schema that its first line names:\n  firstlight schema > {}",
        path.display(),
        text::shell::shell_quote(&dir.join(SCHEMA_FILE).display().to_string())
    );
    Ok(())
}

/// Returns the runbook for a Markdown page, and what to do next.
fn import_page(name: &str, page: &Path, section: Option<&str>) -> anyhow::Result<(String, String)> {
    let file = page.display();
    let bytes = input_file::read_or_stdin(page, FILE_BYTES_MAX)
        .with_context(|| format!("reading the page {file}"))?;
    let markdown = text::from_bytes(&bytes).map_err(|why| bad_input(format!("{file}: {why}")))?;
    let beginning = markdown.trim_start().to_lowercase();
    if beginning.starts_with("<!doctype") || beginning.starts_with("<html") {
        return Err(bad_input(format!(
            "{file} is HTML: export the page as Markdown, or convert it with `pandoc -t gfm`"
        )));
    }
    let imported = runbook_from_page(name, &markdown, section).map_err(|error| {
        bad_input(match error {
            ImportError::Empty => format!("{file} has no steps: it has no text"),
            ImportError::UnclearSection(all) if all.is_empty() => {
                format!("{file} has no sections: leave --section out")
            }
            ImportError::UnclearSection(all) => format!(
                "--section has to name exactly one of the sections of {file}:\n  {}",
                all.join("\n  ")
            ),
        })
    })?;
    let yaml = format!(
        "# A person does each step. Firstlight shows `instructions`, and runs a block of them only if the person asks.\n{}",
        imported.yaml
    );
    load_runbook("the new runbook", yaml.as_bytes()).map_err(|problems| {
        bad_input(format!(
            "{problems}\nNothing was written. Use a shorter name, or import a part of {file} with --section"
        ))
    })?;
    let sections = imported.sections.iter().map(|(title, steps)| {
        let own = steps.iter().filter(|step| !title.ends_with(*step));
        let lines: Vec<_> = [title]
            .into_iter()
            .chain(own)
            .map(|line| text::clean::line(line).to_string())
            .collect();
        format!("  {}\n", lines.join("\n    - "))
    });
    let includes = imported.includes.iter().map(|line| {
        format!(
            "NOT IMPORTED, so add its text yourself: {}\n",
            text::clean::line(line)
        )
    });
    let left_out = imported.left_out.iter().map(|name| {
        format!(
            "LEFT OUT, so check whether you need it: {}\n",
            text::clean::line(name)
        )
    });
    let questions = imported.questions.iter().map(|question| {
        format!(
            "ASKED FIRST, with the default no: {}\n",
            text::clean::line(question)
        )
    });
    let advice = format!(
        "The wizard shows these sections and steps in order:\n{}\
         Every numbered list has become steps. Remove those that are no procedure, such as a list of causes.\n\
         Is one an alternative? In the wizard, S skips it.\n\
         `--section HEADING` imports a single one.\n  firstlight plan {name}\n  firstlight start {name}",
        sections
            .chain(questions)
            .chain(left_out)
            .chain(includes)
            .collect::<String>()
    );
    Ok((yaml, advice))
}
