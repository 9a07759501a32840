//! The plans that the model's logs and its backup allow. The product's own code compares them.

use serde_json::Value;

use super::{
    cluster::{Cluster, Listing, TASKS_IN_BACKUP},
    looks::BACKUP,
};
use aurora_kinds::{
    KillLimit, RecoveryPlans,
    outputs::{ChosenOutputs, KillCount, PlansOutputs, PredictedKills},
    plans::{Comparison, Offer, RecordPlan, Way},
};
use runbook::output::Output as _;
use session::{EarlierOutputs, Report, plans::Soundness};

pub fn outputs_of<'a>(known: &'a EarlierOutputs, register: Option<&str>) -> &'a Value {
    register
        .and_then(|name| known.get(&name.into())?.values().next())
        .unwrap_or(&Value::Null)
}

pub fn compare(
    cluster: &Cluster,
    listing: Listing,
    kind: &RecoveryPlans,
    known: &EarlierOutputs,
) -> Report {
    let lists = listing == Listing::Complete;
    let offer = |way, what: &str, kills: u32| Offer {
        way,
        source: what.to_owned(),
        kills: if lists {
            KillCount::Exact(kills.into())
        } else {
            KillCount::Unknown
        },
        soundness: Soundness::Sound,
        ..Offer::default()
    };
    let mut comparison = Comparison::default();
    comparison.offers.push(offer(
        Way::Backup,
        "of 03:00:00 UTC",
        cluster.tasks.saturating_sub(TASKS_IN_BACKUP),
    ));
    if outputs_of(known, kind.rebuilt.as_deref())["fit"] == "yes" {
        comparison.offers.push(offer(Way::Log, "from s1", 0));
    }
    let chosen = ChosenOutputs::read(outputs_of(known, kind.chosen.as_deref())).chosen;
    let mut outputs = comparison.outputs(chosen.as_ref());
    outputs.path = Some(format!("/backups/{BACKUP}"));
    outputs.seen.master_lists = Some(lists);
    Report::passes(comparison.first().unwrap().describe()).with_outputs(outputs.into())
}

pub fn choose(kind: &RecordPlan, known: &EarlierOutputs) -> Report {
    let plans = outputs_of(known, Some(&kind.plans));
    match kind
        .plan
        .as_ref()
        .and_then(|member| PlansOutputs::read(plans).choose(member.as_str()))
    {
        Some(chosen) => Report::passes(chosen.plan.describe()).with_outputs(chosen.into()),
        None => Report::passes("none yet"),
    }
}

pub fn within_limit(kind: &KillLimit, listing: Listing, known: &EarlierOutputs) -> Report {
    let plan = ChosenOutputs::read(outputs_of(known, kind.plan.as_deref())).chosen;
    let predicted = PredictedKills::read(outputs_of(known, kind.predicted.as_deref()));
    let kills = plan
        .and_then(|chosen| chosen.plan.facts?.kills)
        .or(predicted.in_all());
    let is_counted = kind.master.is_none() || listing == Listing::Complete;
    kind.judge(kills.filter(|_| is_counted)).unwrap()
}

pub fn no_new_facts(since: &str, listing: Listing, known: &EarlierOutputs) -> Report {
    if listing == Listing::Complete && outputs_of(known, Some(since))["master_lists"] == "no" {
        Report::fails("the master is back")
    } else {
        Report::passes("nothing is new")
    }
}
