//! Reads the programs in the configuration of supervisord.

use std::collections::BTreeMap;

use super::environment::stdout_of;
use hosts::{Host, parent_dir};

const MAIN_FILES: [&str; 2] = ["/etc/supervisord.conf", "/etc/supervisor/supervisord.conf"];
/// The packages include these.
const USUAL_INCLUDES: &str =
    "/etc/supervisord.d/*.ini /etc/supervisord.d/*.conf /etc/supervisor/conf.d/*.conf";

type Sections = BTreeMap<String, BTreeMap<String, String>>;

#[derive(Default)]
pub struct SupervisorProgram {
    pub command: String,
    pub environment: String,
    pub user: Option<String>,
    /// The file for its standard error.
    pub log_file: Option<String>,
}

impl From<BTreeMap<String, String>> for SupervisorProgram {
    fn from(mut settings: BTreeMap<String, String>) -> Self {
        let is_merged = settings
            .remove("redirect_stderr")
            .is_some_and(|value| value.eq_ignore_ascii_case("true"));
        Self {
            command: settings.remove("command").unwrap_or_default(),
            environment: settings.remove("environment").unwrap_or_default(),
            user: settings.remove("user"),
            log_file: settings.remove(if is_merged {
                "stdout_logfile"
            } else {
                "stderr_logfile"
            }),
        }
    }
}

/// Returns the settings of each program by its name. `command` is that of `supervisorctl`, which may name the main file.
pub async fn supervisor_programs(
    host: &dyn Host,
    command: &[String],
) -> BTreeMap<String, SupervisorProgram> {
    let named = command.iter().skip_while(|word| *word != "-c").nth(1);
    let (main_files, mut sections) = match named {
        Some(file) => (vec![file.as_str()], Sections::new()),
        None => (MAIN_FILES.to_vec(), read(host, "/", USUAL_INCLUDES).await),
    };
    for file in main_files {
        sections.extend(read(host, "/", file).await);
        if let Some(patterns) = sections
            .remove("include")
            .and_then(|mut section| section.remove("files"))
        {
            sections.extend(read(host, parent_dir(file), &patterns.replace("%(here)s", ".")).await);
        }
    }
    sections
        .into_iter()
        .filter_map(|(name, settings)| {
            Some((name.strip_prefix("program:")?.to_owned(), settings.into()))
        })
        .collect()
}

async fn read(host: &dyn Host, directory: &str, patterns: &str) -> Sections {
    let script = r#"cd "$1" && grep -hs '' -- $2 /dev/null; exit 0"#;
    parse(
        &stdout_of(host, &["sh", "-c", script, "sh", directory, patterns])
            .await
            .unwrap_or_default(),
    )
}

fn parse(text: &str) -> Sections {
    let mut sections = Sections::new();
    let mut section = "";
    let mut last_key: Option<(String, usize)> = None;
    for line in text.lines() {
        let indent = line.len() - line.trim_start().len();
        let line = [" ;", "\t;", " #"]
            .iter()
            .fold(line, |line, mark| line.split(mark).next().unwrap_or(line))
            .trim();
        if line.is_empty() || line.starts_with([';', '#']) {
            continue;
        }
        let settings = sections.entry(section.to_owned()).or_default();
        if let Some((key, above)) = &last_key
            && indent > *above
        {
            settings.entry(key.clone()).or_default().extend([" ", line]);
        } else if let Some(name) = line.strip_prefix('[') {
            section = name.trim_end_matches(']');
            last_key = None;
        } else if let Some((key, value)) = line.split_once(['=', ':']) {
            let key = key.trim().to_lowercase();
            settings.insert(key.clone(), value.trim().to_owned());
            last_key = Some((key, indent));
        }
    }
    sections
}
