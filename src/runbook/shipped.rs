//! The runbooks in the binary. Each system registers its own next to its kinds. The caller reads runbooks that the user
//! names by a path.

use std::sync::{LazyLock, OnceLock};

use super::includes;

/// A runbook in the binary.
#[derive(Debug, PartialEq, Eq)]
pub struct ShippedRunbook {
    /// Its id: the file's name without the ending.
    pub name: &'static str,
    /// The file's name, for messages.
    pub file: &'static str,
    /// It stands for the runbook's text in a digest. Raise it only if the same answers could do more harm than before, or
    /// would no longer fit.
    pub revision: u32,
    files: Files,
    joined: OnceLock<String>,
}

/// Paths below `runbooks`, each with its text.
type Files = &'static [(&'static str, &'static str)];

/// The runbooks of one system.
pub struct SystemRunbooks {
    /// The file and the revision of each.
    pub revisions: &'static [(&'static str, u32)],
    /// With the files that they include.
    pub files: Files,
}

inventory_registry::collect!(SystemRunbooks);

/// Registers files of the folder `runbooks`, from a package that has a link to it: first the runbooks, beginning with the
/// system's usual one, and then the files that they include.
#[macro_export]
macro_rules! ship {
    (@files $($path:literal)*) => {
        &[$(($path, include_str!(concat!(env!("CARGO_MANIFEST_DIR"), "/runbooks/", $path))),)*]
    };
    ($($file:literal revision $revision:literal),+; $($part:literal,)*) => {
        $crate::kind::register! {
            $crate::shipped::SystemRunbooks {
                revisions: &[$(($file, $revision),)+],
                files: $crate::ship!(@files $($file)+ $($part)*),
            }
        }
    };
}

/// The runbook that `start` and `plan` use if none is named.
pub const DEFAULT_RUNBOOK: &str = "aurora-restore-from-backup";

/// Every runbook in the binary, the default one first.
pub static RUNBOOKS: LazyLock<Vec<ShippedRunbook>> = LazyLock::new(|| {
    let mut systems = Vec::from_iter(inventory_registry::iter::<SystemRunbooks>);
    systems.sort_by_key(|system| system.revisions);
    let mut all = Vec::new();
    for system in systems {
        all.extend(
            system
                .revisions
                .iter()
                .map(|(file, revision)| ShippedRunbook {
                    name: file.trim_end_matches(".yaml"),
                    file,
                    revision: *revision,
                    files: system.files,
                    joined: OnceLock::new(),
                }),
        );
    }
    all.sort_by_key(|runbook| runbook.name != DEFAULT_RUNBOOK);
    all
});

impl ShippedRunbook {
    /// Returns its text, with the steps of the files that it includes.
    pub fn yaml(&self) -> &str {
        self.joined.get_or_init(|| {
            let read = |wanted: &str| {
                let file = self.files.iter().find(|(path, _)| *path == wanted);
                Ok(file.ok_or("add it to `ship!`")?.1.into())
            };
            match includes::join(self.file, read(self.file).unwrap_or_default(), &read) {
                Ok((bytes, _)) => String::from_utf8_lossy(&bytes).into_owned(),
                Err(problems) => unreachable!("{problems}"),
            }
        })
    }
}

/// Returns the runbook that a session records under this name. A file with the same name is recorded as `./NAME`.
pub fn by_file(name: &str) -> Option<&'static ShippedRunbook> {
    RUNBOOKS.iter().find(|runbook| runbook.file == name)
}

/// The meaning of a name on the command line.
#[derive(Debug, Clone, Copy, PartialEq, Eq)]
pub enum RunbookRef<'a> {
    /// One in the binary.
    Shipped(&'static ShippedRunbook),
    /// A file to be read.
    Path(&'a str),
    /// Neither: not a path, and not in the binary.
    Unknown,
}

/// Tells a name from a path. A text that has a separator or ends in `.yaml` or `.yml` is a path.
pub fn find(name_or_path: &str) -> RunbookRef<'_> {
    let yaml = [".yaml", ".yml"]
        .iter()
        .any(|ending| name_or_path.ends_with(ending));
    if yaml || name_or_path.contains(['/', '\\']) {
        return RunbookRef::Path(name_or_path);
    }
    RUNBOOKS
        .iter()
        .find(|runbook| runbook.name == name_or_path)
        .map_or(RunbookRef::Unknown, RunbookRef::Shipped)
}
