//! `plans: record`: records the engineer's choice with its costs, so that a later comparison can tell what has changed.

use super::{
    Chosen, Way, risks,
    sources::{Sources, best_of, listed_backups, of_logs_framework, saved_logs},
};
use crate::{
    frameworks::FrameworksOutputs,
    log::fetched_logs::{WhichLog, fetch_logs},
    outputs::{BackupList, BaseFile, ChosenOutputs, EffectTexts, PlansOutputs, ReplicaOutputs},
    tasks::impact::fetch_live_side,
};
use actions::prelude::*;
use runbook::{
    kind::{Fields as _, KindField},
    text::TextSlot,
};

fields! {
    /// The plan to record.
    pub struct RecordPlan {
        /// The register of `recovery_plans`.
        pub plans: String,
        /// The register of `backups`.
        pub backups: String,
        /// The register of `replica`.
        pub replicas: String,
        /// Base URL of the Mesos master.
        pub master: Text,
        /// `restore` for the output `first` of `plans`, or `adopt`, `log`, `replay` or `backup`.
        pub plan: Option<Text> = default,
        /// The SHA-256 of a listed backup.
        pub backup: Option<Text> = default,
        /// The `position` of an entry of `moments`.
        pub moment: Option<Text> = default,
        /// A duration, such as `2h`.
        pub max_age: Option<Text> = default,
        /// The register of `frameworks`.
        pub frameworks: Option<String> = default,
        /// The scheduler's service.
        pub service: Option<Text> = default,
        /// `direct` for the direct route.
        pub route: Option<Text> = default,
        /// `yes` if a training keeps the log.
        pub kept: Option<Text> = default,
    }
}

impl KindField for RecordPlan {
    fn visit_texts<'a>(&'a mut self, visit: &mut dyn FnMut(TextSlot<'a>)) {
        for (_, field) in self.fields() {
            field.visit_texts(visit);
        }
    }
}

impl RecordPlan {
    pub(super) fn describe(&self) -> String {
        format!(
            "record the costs of {}{}{}",
            phrase("the plan `", &self.plan, "`"),
            phrase("the backup ", &self.backup, ""),
            phrase("the state before position ", &self.moment, "")
        )
    }

    pub(super) fn needed_registers(&self) -> Vec<NeededRegister<'_>> {
        [
            read_as::<PlansOutputs>([&self.plans]),
            read_as::<BackupList>([&self.backups]),
            read_as::<ReplicaOutputs>([&self.replicas]),
            read_as::<FrameworksOutputs>(&self.frameworks),
        ]
        .concat()
    }

    pub(super) async fn check(&self, context: &Context<'_>) -> CheckResult {
        let plans: PlansOutputs = context.first_result(&self.plans).unwrap_or_default();
        let (chosen, effects) = match &self.plan {
            Some(name) => (plans.choose(name.as_str()), EffectTexts::default()),
            None => self
                .build(context, plans)
                .await
                .map(|(chosen, effects)| (Some(chosen), effects))?,
        };
        let seen = chosen.as_ref().map_or_else(
            || "none yet: you choose after the stop".to_owned(),
            |chosen| chosen.plan.describe() + &phrase(". ", &effects.comes_back, ""),
        );
        let facts = chosen
            .as_ref()
            .and_then(|chosen| chosen.plan.facts.as_ref());
        let details = facts
            .iter()
            .flat_map(|facts| facts.details.lines())
            .map(str::to_owned)
            .collect();
        let max_age = self
            .max_age
            .as_ref()
            .map(|text| runbook::parse_duration_ms(text.as_str()))
            .transpose()?;
        let age = facts.and_then(|facts| {
            u64::try_from(jiff::Timestamp::now().as_millisecond() - facts.at_ms?).ok()
        });
        let stale = age.zip(max_age).map(|(age, max_age)| age > max_age);
        let risks = self.risks(context, facts.map(|facts| facts.way))?;
        let outputs = ChosenOutputs {
            risk: (!risks.is_empty()).then(|| risks.join(" ")),
            chosen,
            effects,
            stale,
        };
        Ok(Report::passes(seen)
            .with_details(details)
            .with_outputs(outputs.into()))
    }

    fn risks(&self, context: &Context<'_>, way: Option<Way>) -> Result<Vec<String>, String> {
        let Some(service) = &self.service else {
            return Ok(Vec::new());
        };
        let is_direct = self.route == Some(crate::direct::ROUTE.into());
        if is_direct || way == Some(Way::Log) {
            Ok(risks::of_written_log(context, service, is_direct))
        } else if self.kept == Some("yes".into()) {
            Ok(Vec::new())
        } else {
            risks::of_empty_log(context, service)
        }
    }

    async fn build(
        &self,
        context: &Context<'_>,
        plans: PlansOutputs,
    ) -> Result<(Chosen, EffectTexts), String> {
        let mut logs = saved_logs(context, plans.logs.as_deref(), |_| true).await;
        if logs.is_empty() {
            (logs, _) = fetch_logs(context, &self.replicas, WhichLog::Original).await;
        }
        let mut sources = Sources::new(
            context,
            &self.replicas,
            logs,
            fetch_live_side(context, self.master.as_str()).await,
        );
        let mut listed = listed_backups(context, &self.backups);
        if self.moment.is_some() {
            listed = of_logs_framework(context, &self.replicas, listed);
        }
        let base = best_of(&listed, &sources.live).ok_or("no backup is usable")?;
        let unknown = sources
            .apply_logs(context, base)
            .await
            .err()
            .map(|why| format!("what else it loses is unknown: {why}"));
        let backup = self.backup.as_ref().map(ToString::to_string);
        let position = self
            .moment
            .as_ref()
            .map(|text| parse_number::<u64>(text.as_str(), "a position"))
            .transpose()?;
        let costs = match position {
            Some(position) => {
                let moment = plans
                    .recent
                    .iter()
                    .flat_map(|recent| &recent.moments)
                    .find(|moment| moment.position == position);
                let what = phrase("to before “", moment.map(|moment| &moment.change), "”");
                sources
                    .rewind(context, base, position, what)
                    .await
                    .map(|file| file.costs)
            }
            None => {
                let entry = listed_backups(context, &self.backups)
                    .into_iter()
                    .find(|entry| backup.is_some() && entry.sha256 == backup);
                sources
                    .plain(
                        context,
                        Way::OtherBackup,
                        &entry.ok_or(
                            "that backup is not usable: go back (b), and choose another one",
                        )?,
                    )
                    .await
            }
        }
        .map_err(error_text)?;
        let page = costs.lines().chain(unknown).collect();
        let chosen = Chosen {
            base: Some(base.path.clone()),
            base_file: Some(BaseFile::of(base)),
            plan: costs.offer.shown(),
            was_best: false,
            named_best: false,
            backup,
            position,
            logs: plans.logs,
            page,
        };
        Ok((chosen, super::moments::describe_effects(&costs.offer)))
    }
}
