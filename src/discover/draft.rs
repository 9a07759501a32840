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
