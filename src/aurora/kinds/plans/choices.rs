//! Which answers the page of the plans offers, in which words, and which one it recommends.

use crate::{
    frameworks::{FrameworksOutputs, Orphaned},
    outputs::{Decision, PlanFacts, PlansOutputs, ShownPlan, VerdictOutputs, Way},
};
use actions::prelude::*;
use runbook::Mode;
use session::shared_outputs::FoundChoice;

/// What the diagnosis has found, and what kind of session it is.
pub struct Situation {
    pub(super) verdict: VerdictOutputs,
    pub(super) frameworks: Option<FrameworksOutputs>,
    /// `None` if the comparison was skipped.
    pub(super) plans: Option<PlansOutputs>,
    pub(super) has_backup: bool,
    pub(super) mode: Mode,
    pub(super) is_practice: bool,
    /// True if an answers file runs the session.
    pub(super) is_unattended: bool,
}

pub(super) fn answer(choice: &str) -> FoundChoice {
    FoundChoice {
        choice: choice.to_owned(),
        ..FoundChoice::default()
    }
}

/// A row of the table of plans. `more` continues its other costs.
fn plan_answer(choice: &str, plan: Option<&ShownPlan>, more: &str) -> FoundChoice {
    let facts = plan.and_then(|plan| plan.facts.as_ref());
    let row = facts.and_then(|facts| facts.row.as_ref());
    FoundChoice {
        means: plan.map(|plan| plan.costs.clone()),
        cells: Some(row.map_or_default(|row| vec![row.kills.clone(), row.also.clone() + more])),
        does: facts.and_then(|facts| facts.does.clone()),
        details: facts.map(|facts| facts.details.clone()),
        ..answer(choice)
    }
}

impl Situation {
    pub(super) fn choices(&self) -> Vec<FoundChoice> {
        let mut all = Vec::from_iter(self.first_plan());
        if let Some(plans) = &self.plans {
            all.extend(other_plans(plans, !all.is_empty()));
            all.extend(earlier_states(plans));
        }
        if self.has_backup {
            all.push(answer("another backup"));
        }
        let advice = self.verdict.advice.as_ref();
        all.push(FoundChoice {
            advised: self.needs_no_restore(),
            because: advice.map(|advice| format!("no restore is needed; {advice}")),
            ..answer("do not restore")
        });
        all.push(FoundChoice {
            advised: self.has_good_quorum() && !self.is_practice,
            ..answer("simulate")
        });
        all
    }

    /// A person sees which plan `restore` is. An answers file has to name a plan that is not known to be the best.
    fn first_plan(&self) -> Option<FoundChoice> {
        let plans = self.plans.as_ref();
        let has_best = plans.is_some_and(|plans| plans.best.is_some());
        if self.is_unattended && !has_best {
            return None;
        }
        let first = plans.map(|plans| &plans.first);
        Some(FoundChoice {
            shown: first.and_then(|first| first.title.clone()),
            means: first.map(|first| format!("{}: {}", first.what, first.costs)),
            advised: has_best && self.needs_restore(),
            because: plans.and_then(|plans| plans.why_best.clone()),
            ..plan_answer("restore", first, "")
        })
    }

    fn needs_restore(&self) -> bool {
        // A dead host may still have what the others lost. Only the engineer can weigh that.
        if !self.verdict.elsewhere.is_empty() {
            return false;
        }
        if self.may_have_many_orphans() {
            return self.saves_orphans();
        }
        match self.verdict.decision {
            Decision::Survivor | Decision::Reinitialize => true,
            Decision::Healthy => {
                self.mode == Mode::Training
                    && self.is_practice
                    && self.first_facts().is_some_and(|first| first.loses_nothing)
            }
            Decision::OneReplica | Decision::NotTheLog | Decision::CannotTell => false,
        }
    }

    fn needs_no_restore(&self) -> bool {
        let recent = self.plans.as_ref().and_then(|plans| plans.recent.as_ref());
        let most_were_killed = recent.is_some_and(|recent| recent.damage.is_some());
        self.mode == Mode::Recovery
            && self.has_good_quorum()
            && !self.may_have_many_orphans()
            && !most_were_killed
    }

    fn has_good_quorum(&self) -> bool {
        matches!(
            self.verdict.decision,
            Decision::Healthy | Decision::OneReplica | Decision::NotTheLog
        )
    }

    /// Also true if nobody has looked.
    fn may_have_many_orphans(&self) -> bool {
        let found = self.frameworks.as_ref();
        found.is_none_or(|found| matches!(found.orphaned, Some(Orphaned::Many | Orphaned::Most)))
    }

    fn saves_orphans(&self) -> bool {
        let (Some(found), Some(first)) = (&self.frameworks, self.first_facts()) else {
            return false;
        };
        found.orphaned == Some(Orphaned::Most) && Some(first.orphans) < found.orphans
    }

    fn first_facts(&self) -> Option<&PlanFacts> {
        self.plans.as_ref()?.first.facts.as_ref()
    }
}

/// `has_first` is true if the first plan is offered as `restore`. An answers file can still give its own name.
fn other_plans(plans: &PlansOutputs, has_first: bool) -> Vec<FoundChoice> {
    let first_way = plans.first.facts.as_ref().map(|facts| facts.way);
    let mut all = Vec::new();
    if let Some(adopt) = &plans.adopt {
        all.push(FoundChoice {
            shown: adopt.title.clone(),
            means: Some(format!(
                "{}; risk: guesses the config of new tasks",
                adopt.costs
            )),
            ..plan_answer("adopt", Some(adopt), "")
        });
    }
    for (way, name, other) in [
        (Way::Log, "log", &plans.log),
        (Way::Backup, "backup", &plans.backup),
        (Way::Replay, "replay", &plans.replay),
    ] {
        let is_first = first_way == Some(way);
        let plan = if is_first {
            Some(&plans.first)
        } else {
            other.as_ref()
        };
        if plan.is_some() {
            all.push(FoundChoice {
                // If a replay is not the first plan, the log itself has its changes.
                unlisted: has_first && (is_first || way == Way::Replay),
                ..plan_answer(name, plan, "")
            });
        }
    }
    all
}

fn earlier_states(plans: &PlansOutputs) -> Vec<FoundChoice> {
    let Some(recent) = &plans.recent else {
        return Vec::new();
    };
    let mut all = Vec::new();
    if recent.offer.is_some() {
        let change = recent.mistake.as_ref().map(|mistake| &mistake.change);
        let undoes = phrase("; undoes “", change, "”");
        all.push(FoundChoice {
            means: recent.offer.clone(),
            ..plan_answer("undo a mistake", plans.undo.as_ref(), &undoes)
        });
    }
    if let Some(backup) = &recent.before_kills {
        let which = format!("; {}", backup.what);
        all.push(FoundChoice {
            means: Some(format!("{}; no later changes", backup.what)),
            ..plan_answer("before the kills", plans.earlier.as_ref(), &which)
        });
    }
    all
}

#[cfg(test)]
mod tests {
    use super::*;
    use crate::plans::{Comparison, Offer};
    use session::plans::Soundness;

    fn situation(decision: Decision, ways: &[Way]) -> Situation {
        let offers = ways.iter().map(|way| Offer {
            way: *way,
            soundness: Soundness::Sound,
            ..Offer::default()
        });
        let comparison = Comparison {
            offers: offers.collect(),
            ..Comparison::default()
        };
        Situation {
            verdict: VerdictOutputs {
                decision,
                ..VerdictOutputs::default()
            },
            frameworks: Some(FrameworksOutputs::default()),
            plans: Some(comparison.outputs(None)),
            has_backup: false,
            mode: Mode::Recovery,
            is_practice: false,
            is_unattended: false,
        }
    }

    /// The recommended answer has a star, and an unlisted one is in brackets.
    fn listed(situation: &Situation) -> String {
        let all = situation.choices().into_iter();
        all.filter(|one| one.choice != "simulate")
            .map(|one| match (one.advised, one.unlisted) {
                (true, _) => format!("*{}", one.choice),
                (_, true) => format!("({})", one.choice),
                _ => one.choice,
            })
            .joined(", ")
    }

    #[test]
    fn only_a_damaged_log_makes_a_plan_the_recommendation() {
        for (decision, expected) in [
            (Decision::Reinitialize, "*restore, (backup), do not restore"),
            (Decision::Healthy, "restore, (backup), *do not restore"),
            (Decision::CannotTell, "restore, (backup), do not restore"),
        ] {
            assert_eq!(listed(&situation(decision, &[Way::Backup])), expected);
        }
    }

    #[test]
    fn a_training_gets_an_outage_recommended_only_on_a_practice_cluster() {
        for (is_practice, expected) in [(false, "simulate"), (true, "restore")] {
            let mut training = situation(Decision::Healthy, &[Way::Backup]);
            training.mode = Mode::Training;
            training.is_practice = is_practice;
            let first = &mut training.plans.as_mut().unwrap().first;
            first.facts.as_mut().unwrap().loses_nothing = true;
            let advised = training.choices().into_iter().find(|one| one.advised);
            assert_eq!(advised.unwrap().choice, expected);
        }
    }

    #[test]
    fn an_unread_log_or_orphaned_tasks_leave_the_choice_to_the_engineer() {
        let mut unread = situation(Decision::Reinitialize, &[Way::Backup]);
        unread.verdict.elsewhere = "s3 may still have the log".to_owned();
        let mut orphaned = situation(Decision::Healthy, &[Way::Backup]);
        orphaned.frameworks.as_mut().unwrap().orphaned = Some(Orphaned::Many);
        for situation in [unread, orphaned] {
            assert_eq!(listed(&situation), "restore, (backup), do not restore");
        }
    }

    #[test]
    fn without_a_best_plan_an_answers_file_is_shown_each_plan_by_its_name() {
        let mut lost = situation(Decision::Reinitialize, &[Way::Replay, Way::Backup]);
        lost.plans.as_mut().unwrap().best = None;
        assert_eq!(listed(&lost), "restore, backup, (replay), do not restore");
        lost.is_unattended = true;
        assert_eq!(listed(&lost), "backup, replay, do not restore");
    }
}
