//! `schema`: prints the JSON Schema of a file or of JSON output. A test generates the files in `assets`.

use clap::builder::{PossibleValue, PossibleValuesParser};

use crate::{
    system::{Document, documents},
    systems::SYSTEMS,
};
use driver::output::print_exact;

const GENERAL: &[Document] = documents! {
    "", ".schema.json";
    "runbook": "A runbook",
    "inventory": "An inventory",
    "answers": "An answers file",
    "doctor": "The output of `doctor --json`",
};

fn all() -> impl Iterator<Item = &'static Document> {
    GENERAL
        .iter()
        .chain(SYSTEMS.iter().rev().flat_map(|system| system.schemas()))
}

pub fn names() -> PossibleValuesParser {
    all()
        .map(|schema| PossibleValue::new(schema.name).help(schema.about))
        .into()
}

pub fn run(name: &str) -> anyhow::Result<()> {
    all()
        .filter(|schema| schema.name == name)
        .try_for_each(|schema| print_exact(schema.text))
}
