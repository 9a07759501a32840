//! A message for each owner who loses tasks in a restore, or has to do something after it.

use std::collections::{BTreeMap, BTreeSet};

use crate::tasks::impact::{jobs_with_kills, lost_jobs};
use actions::prelude::*;
use aurora::{
    impact::{RestoreImpact, RevertedChange, TaskFate},
    releases::ReleaseWords,
    replay::Setback,
};
use session::shared_outputs::{Amendment, Message};
use text::words::count;

/// The journal keeps this many messages, and lines of each. The saved file has all.
const LISTED_MAX: usize = 50;

#[derive(Clone, Copy)]
enum Duty {
    Check { kills: u64 },
    Create { kills: u64 },
    CheckRevived { tasks: u64 },
    ResumeUpdate,
    CheckUpdate,
    Deploy,
    RepeatChange,
    SetQuota,
    Undone,
}

impl Duty {
    fn sentence(self, words: ReleaseWords, cluster: &str, job: &str) -> String {
        match self {
            Self::Check { kills } => format!("{} killed. Check its instances and its version", count(kills, "task")),
            Self::Create { kills } => format!("{} killed. The job is lost: create it again", count(kills, "task")),
            Self::CheckRevived { tasks } => format!("Aurora restarts {} that had ended since the backup. Kill what should not run", count(tasks, "task")),
            Self::ResumeUpdate => format!("its update is paused until you run `{} resume {cluster}/{job}`", words.update()),
            Self::CheckUpdate => format!("its update may go on, and kill more tasks. Check it with `{} {cluster}/{job}`", words.show_update()),
            Self::RepeatChange => "its latest changes are lost. Make them again, unless they were a mistake".to_owned(),
            Self::SetQuota => "the latest change of this role's quota is lost. Have it set again".to_owned(),
            Self::Undone => "its latest change was undone on purpose".to_owned(),
            Self::Deploy => "its running tasks are adopted, perhaps with an older configuration. A drain can still restart them. Deploy it again".to_owned(),
        }
    }

    /// The same for an exercise.
    fn supposed(self) -> String {
        match (self, self.verb()) {
            (Self::Create { kills }, _) => format!(
                "{} would be killed, and the job would be lost",
                count(kills, "task")
            ),
            (Self::Check { kills }, _) => format!("{} would be killed", count(kills, "task")),
            (_, Some(verb)) => match verb.strip_suffix(" of") {
                Some(verb) => format!("you would have to {}", verb.replace(" the ", " its ")),
                None => format!("you would have to {verb} it"),
            },
            (_, None) => "its latest change would be undone".to_owned(),
        }
    }

    /// `None` if Aurora needs no help.
    fn verb(self) -> Option<&'static str> {
        Some(match self {
            Self::Check { .. } | Self::Undone => return None,
            Self::CheckRevived { .. } => "check the revived tasks of",
            Self::Create { .. } => "create",
            Self::ResumeUpdate => "resume the update of",
            Self::CheckUpdate => "check the update of",
            Self::Deploy => "deploy",
            Self::RepeatChange => "repeat the lost change of",
            Self::SetQuota => "set the lost quota of",
        })
    }
}

pub(crate) struct OwnerMessages<'a> {
    cluster: &'a str,
    words: ReleaseWords,
    by_owner: BTreeMap<String, Vec<(String, Duty)>>,
    pub is_exercise: bool,
}

impl<'a> OwnerMessages<'a> {
    pub fn new(
        cluster: &'a str,
        impact: &RestoreImpact,
        amended: &Amendment,
        setbacks: &[Setback],
    ) -> Self {
        let mut gone = BTreeSet::from_iter(lost_jobs(impact));
        gone.extend(setbacks.iter().filter_map(|setback| match setback {
            Setback::Job(job) => Some(job.clone()),
            _ => None,
        }));
        let undone: BTreeSet<_> = amended.undone.iter().collect();
        gone.retain(|job| !undone.contains(job));
        let mut duties: Vec<_> = undone
            .iter()
            .map(|job| (job.as_str(), Duty::Undone))
            .collect();
        for (job, kills) in jobs_with_kills(impact) {
            duties.push((
                &job.job,
                if gone.remove(&job.job) {
                    Duty::Create { kills }
                } else {
                    Duty::Check { kills }
                },
            ));
        }
        duties.extend(
            gone.iter()
                .map(|job| (job.as_str(), Duty::Create { kills: 0 })),
        );
        duties.extend(impact.affected_jobs().filter_map(|job| {
            // The others take the place of killed tasks.
            let tasks = job
                .counts
                .get(TaskFate::Restarted)
                .saturating_sub(job.counts.get(TaskFate::Killed));
            (tasks > 0 && !undone.contains(&job.job))
                .then_some((job.job.as_str(), Duty::CheckRevived { tasks }))
        }));
        duties.extend(impact.reverted.updates.items.iter().filter_map(|update| {
            let duty = match update.change {
                RevertedChange::Stays if update.is_own_pause => Duty::ResumeUpdate,
                RevertedChange::Resumes => Duty::CheckUpdate,
                _ => return None,
            };
            Some((update.name.split(' ').next()?, duty))
        }));
        duties.extend(setbacks.iter().filter_map(|setback| match setback {
            Setback::Release(job) | Setback::Instances(job) | Setback::CronJob(job) => {
                Some((job.as_str(), Duty::RepeatChange))
            }
            Setback::Quota(role) => Some((role.as_str(), Duty::SetQuota)),
            Setback::Job(_) | Setback::RevivedJob(_) => None,
        }));
        duties.extend(
            amended
                .deploy_again
                .iter()
                .map(|job| (job.as_str(), Duty::Deploy)),
        );

        let owners: BTreeMap<_, _> = impact
            .by_job
            .iter()
            .map(|job| (job.job.as_str(), job.owners.as_slice()))
            .collect();
        let mut by_owner: BTreeMap<_, Vec<_>> = BTreeMap::new();
        for (job, duty) in duties {
            let role = [format!(
                "the role {}",
                job.split('/').next().unwrap_or_default()
            )];
            for owner in owners
                .get(job)
                .copied()
                .filter(|known| !known.is_empty())
                .unwrap_or(&role)
            {
                by_owner
                    .entry(owner.clone())
                    .or_default()
                    .push((job.to_owned(), duty));
            }
        }
        Self {
            cluster,
            words: impact.words(),
            by_owner,
            is_exercise: false,
        }
    }

    fn text(&self, duties: &[(String, Duty)], lines_max: usize) -> String {
        let cluster = self.cluster;
        let lines = duties.iter().map(|(job, duty)| {
            let text = if self.is_exercise {
                duty.supposed()
            } else {
                duty.sentence(self.words, cluster, job)
            };
            format!("- {job}: {text}.")
        });
        let more = duties.len().saturating_sub(lines_max);
        let opening = if self.is_exercise {
            format!(
                "Exercise: nothing has happened. A restore of Aurora on {cluster} from a backup would mean"
            )
        } else {
            format!("The restore of Aurora on {cluster} from a backup means")
        };
        format!(
            "{opening} this for your jobs:\n{}{}",
            lines.take(lines_max).joined("\n"),
            text_if(more > 0, format!("\n- and {more} more"))
        )
    }

    /// Everyone who gets a message.
    pub fn owners(&self) -> Vec<&str> {
        self.by_owner.keys().map(String::as_str).collect()
    }

    /// The output `messages`.
    pub fn listed(&self) -> Vec<Message> {
        let first = self.by_owner.iter().take(LISTED_MAX);
        let first = first.map(|(to, duties)| Message {
            to: to.clone(),
            text: self.text(duties, LISTED_MAX),
        });
        let more = self.by_owner.len().saturating_sub(LISTED_MAX) as u64;
        first
            .chain((more > 0).then(|| Message {
                to: count(more, "more owner"),
                text: "The file has their messages.".to_owned(),
            }))
            .collect()
    }

    /// The output `to_act`. The largest lost jobs come first.
    pub fn to_act(&self) -> Vec<String> {
        const SHOWN_MAX: usize = 8;
        let mut all: Vec<_> = self
            .by_owner
            .iter()
            .flat_map(|(owner, duties)| duties.iter().map(move |(job, duty)| (owner, job, duty)))
            .collect();
        all.sort_by_key(|(.., duty)| {
            std::cmp::Reverse(if let Duty::Create { kills } = duty {
                Some(kills)
            } else {
                None
            })
        });
        let mut all = all
            .into_iter()
            .filter_map(|(owner, job, duty)| Some(format!("{owner}: {} {job}", duty.verb()?)));
        let mut shown: Vec<_> = all.by_ref().take(SHOWN_MAX).collect();
        shown.extend(
            Some(all.count())
                .filter(|more| *more > 0)
                .map(|more| format!("and {more} more")),
        );
        shown
    }

    /// Empty if nobody has to be told.
    pub fn file(&self) -> String {
        self.by_owner
            .iter()
            .map(|(to, duties)| format!("To {to}:\n{}\n", self.text(duties, usize::MAX)))
            .joined("\n")
    }
}

#[cfg(test)]
mod tests {
    use aurora::impact::{BackupSide, JobGroup, LiveSide, assess};

    use super::{Amendment, OwnerMessages, Setback};

    #[test]
    fn the_owner_of_revived_tasks_is_told() {
        let mut impact = assess(
            &BackupSide::default(),
            &LiveSide::without_answers(String::new()),
        );
        let mut job = JobGroup {
            job: "media/test/thumbs".to_owned(),
            ..JobGroup::default()
        };
        job.counts = serde_json::from_str(r#"{"restarted": 3, "killed": 1}"#).unwrap();
        impact.by_job.push(job);
        let messages = OwnerMessages::new("west", &impact, &Amendment::default(), &[]);
        assert!(
            messages.to_act().contains(
                &"the role media: check the revived tasks of media/test/thumbs".to_owned()
            )
        );
        let undone = Amendment {
            undone: vec!["media/test/thumbs".to_owned()],
            ..Amendment::default()
        };
        assert_eq!(
            OwnerMessages::new("west", &impact, &undone, &[]).to_act(),
            [""; 0]
        );
        let text = messages.file();
        assert!(
            text.contains("media/test/thumbs: Aurora restarts 2 tasks"),
            "{text}"
        );
    }

    #[test]
    fn an_exercise_names_each_duty_in_plain_words() {
        assert_eq!(
            [super::Duty::CheckUpdate, super::Duty::Deploy].map(super::Duty::supposed),
            [
                "you would have to check its update",
                "you would have to deploy it"
            ]
        );
    }

    #[test]
    fn an_exercise_says_so_and_asks_for_nothing() {
        let impact = assess(
            &BackupSide::default(),
            &LiveSide::without_answers(String::new()),
        );
        let lost = [Setback::Job("www/prod/shop".to_owned())];
        let mut messages = OwnerMessages::new("west", &impact, &Amendment::default(), &lost);
        messages.is_exercise = true;
        let text = messages.listed().remove(0).text;
        assert!(
            text.starts_with("Exercise: nothing has happened.") && text.ends_with("would be lost."),
            "{text}"
        );
    }

    #[test]
    fn the_file_has_every_owner_and_the_lists_count_the_rest() {
        let impact = assess(
            &BackupSide::default(),
            &LiveSide::without_answers(String::new()),
        );
        let mut setbacks: Vec<_> = (0..60)
            .map(|number| Setback::Quota(format!("team{number}")))
            .collect();
        setbacks.push(Setback::Job("www/prod/shop".to_owned()));
        let messages = OwnerMessages::new("west", &impact, &Amendment::default(), &setbacks);
        assert_eq!(messages.file().matches("To the role ").count(), 61);
        assert_eq!(messages.listed().last().unwrap().to, "11 more owners");
        let to_act = messages.to_act();
        assert_eq!(
            (&*to_act[0], &*to_act[8]),
            ("the role www: create www/prod/shop", "and 53 more")
        );
    }
}
