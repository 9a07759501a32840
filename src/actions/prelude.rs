//! The names that nearly every kind needs. Its file begins with `use crate::prelude::*;`.
pub(crate) use async_trait::async_trait;
pub(crate) use serde_json::{Map, Value, json};

pub(crate) use crate::{
    action::{ActionImpl, Probe, not_a_check, not_an_action},
    context::{
        ActionError, ActionResult, CheckResult, Context, PredictResult, failed, feasible,
        finding_from_bool, in_doubt, nothing_changed, partly_done, passes_if, refused,
    },
    declare::{add_member, fields, outputs},
    program::{describe_exit, describe_exit_and_output, last_line_suffix, output_lines, quoted},
    wording::{JoinExt, error_text, parse_number, phrase, text_if, time_text, yes_no},
};
pub(crate) use hosts::clean;
pub(crate) use runbook::{
    checker::Checker,
    kind::{ChangeSpec, Kind, Reference, ReportRole, Role, Spec, ValueFormat},
    model::HostName,
    problem::DocPath,
    text::Text,
};
pub(crate) use session::{ActionPrediction, Finding, Report};
