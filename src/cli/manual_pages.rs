//! The pages of the manual.

use crate::{
    system::{Document, documents},
    systems::SYSTEMS,
};

/// The pages of the systems follow these.
const IN_AN_OUTAGE: &[Document] = documents! {
    "manual/", ".md";
    "outage": "Recover, resume, abort and take over: begin here",
    "problems": "A dead host, a failed check, a wrong inventory",
};

const TO_PREPARE: &[Document] = documents! {
    "manual/", ".md";
    "setup": "Install, describe and check your cluster: begin here",
    "practice": "Practise, hold a drill, or train on the real cluster",
    "team": "Add your own steps: chat, pager, a last check",
    "automate": "Recover without a terminal",
};

const FOR_AUTHORS: &[Document] = documents! {
    "manual/", ".md";
    "runbooks": "Write and rehearse your own runbook: begin here",
    "advanced": "Decisions, routes and long runbooks",
};

const TO_LOOK_UP: &[Document] = documents! {
    "manual/", ".md";
    "reference": "Exit codes, releases, limits, files, security, glossary",
    "kinds": "Every key of a runbook and of an inventory",
    "kinds-systems": "The kinds that only the shipped runbooks use",
    "procedure": "Aurora's own procedure, and where ours differs",
    "measurements": "How fast Firstlight is, and how to measure it",
};

pub fn pages_by_reader() -> [(&'static str, Vec<&'static Document>); 4] {
    let of_systems = SYSTEMS
        .iter()
        .rev()
        .flat_map(|system| system.manual_pages());
    [
        (
            "In an outage:",
            IN_AN_OUTAGE.iter().chain(of_systems).collect(),
        ),
        ("To prepare:", TO_PREPARE.iter().collect()),
        ("To write a runbook:", FOR_AUTHORS.iter().collect()),
        ("To look up:", TO_LOOK_UP.iter().collect()),
    ]
}

pub fn pages() -> impl Iterator<Item = &'static Document> {
    pages_by_reader().into_iter().flat_map(|(_, pages)| pages)
}
