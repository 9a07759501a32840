//! The runbooks in the binary. The caller reads runbooks that the user names by a path.

/// A runbook in the binary.
#[derive(Debug, Clone, Copy, PartialEq, Eq)]
pub struct ShippedRunbook {
    /// Its id: the file's name without the ending.
    pub name: &'static str,
    /// The file's name, for messages.
    pub file: &'static str,
    pub yaml: &'static str,
}

/// Every runbook in the binary.
pub const RUNBOOKS: &[ShippedRunbook] = &[
    ShippedRunbook {
        name: "aurora-restore-from-backup",
        file: "aurora-restore-from-backup.yaml",
        yaml: include_str!("../../runbooks/aurora-restore-from-backup.yaml"),
    },
    ShippedRunbook {
        name: "etcd-restore",
        file: "etcd-restore.yaml",
        yaml: include_str!("../../runbooks/etcd-restore.yaml"),
    },
    ShippedRunbook {
        name: "etcd-replace-member",
        file: "etcd-replace-member.yaml",
        yaml: include_str!("../../runbooks/etcd-replace-member.yaml"),
    },
];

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
