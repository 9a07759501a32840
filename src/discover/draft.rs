//! An inventory that was written from what was found, and the values that it lacks.

/// A value that was not found.
#[derive(Debug, PartialEq, Eq)]
pub struct MissingValue {
    /// Its host; none for a value of the cluster.
    pub host: Option<String>,
    /// The variable.
    pub name: &'static str,
    pub meaning: &'static str,
}

impl MissingValue {
    pub fn new(host: Option<&str>, (name, what): Variable) -> Self {
        let host = host.map(str::to_owned);
        Self {
            host,
            name,
            meaning: what,
        }
    }
}

/// An inventory with its problems.
#[derive(Default)]
pub struct InventoryDraft {
    pub yaml: String,
    pub values: Vec<super::yaml::WrittenValue>,
    /// Contradictions, in words.
    pub findings: Vec<String>,
    /// Values that a person has to fill in.
    pub missing: Vec<MissingValue>,
}

/// A variable's name, and its meaning for the person who fills it in.
pub type Variable = (&'static str, &'static str);

/// The commands of a service without a manager.
pub const VERBS: [&str; 3] = ["start", "stop", "status"];
/// The same, with their meanings.
pub const COMMANDS: [Variable; 3] = [
    (
        "start",
        "the shell command that starts it in the background, as in: monit start NAME",
    ),
    (
        "stop",
        "the shell command that stops it, so that nothing restarts it, as in: monit stop NAME",
    ),
    (
        "status",
        "a shell command that exits with 0 if it runs, and with 3 if not, as in: pgrep -F PID_FILE || exit 3",
    ),
];
/// The inventory's key for the manager of a service.
pub const MANAGER: &str = "manager";
pub const MANAGER_MEANING: &str = "the service manager: systemd, upstart, sysv, runit or supervisor. For any other, such as Monit, write: commands";
/// The answer for a service without a manager that Firstlight knows.
pub const OWN_COMMANDS: &str = "commands";
