//! The names that nearly every kind needs. Its file begins with `use actions::prelude::*;`.
pub use serde_json::Value;

pub use text::compose::{JoinExt, phrase, text_if};

pub use crate::{
    action::{ActionImpl, EarlyCheck, Probe, not_a_check, not_an_action},
    context::{
        ActionError, ActionResult, CheckResult, Context, PredictResult, failed, feasible,
        finding_from_bool, in_doubt, nothing_changed, partly_done, passes_if, refused,
    },
    declare::is_default,
    fields,
    program::{describe_exit, describe_exit_and_output, message_suffix, output_lines, quoted},
    wording::{error_text, parse_number, time_text, yes_no},
};
pub use hosts::clean;
pub use runbook::{
    checker::Checker,
    kind::{ChangeSpec, Kind, KindFacts, Reference, ReportRole, Role, Spec, ValueFormat},
    model::HostName,
    output::{Digits, EvidenceFile, NeededRegister, Output, OutputType, read_as},
    output_words, outputs,
    problem::DocPath,
    text::Text,
};
pub use session::{ActionPrediction, Cause, Finding, Report};
