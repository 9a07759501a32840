//! Adds the later changes in a member's write-ahead log to a snapshot, if the member's database is damaged.

use crate::{
    SourceSurvey, disk,
    member_host::MemberHost,
    observe::{Depth, host_facts},
    ranking::{RestoreSource, SourceKind},
    survey::source,
};
use actions::prelude::*;
use etcd_formats::{
    diagnosis::ComparedMembers,
    origin::Origin,
    replay::{NoReplay, prove},
    wal::RaftFiles,
};

/// An older snapshot needs more of the log, so it only helps if the newer ones are of another history.
const SNAPSHOTS_MAX: usize = 10;

outputs! {
    pub struct ReplayPlan {
        /// The member with the log.
        host: String,
        name: String,
        /// The snapshot.
        from_host: String,
        path: String,
        sha256: String,
    }

    pub(crate) struct Replayed {
        /// `None` if it has failed.
        name: Option<String>,
        problem: Option<String>,
        /// The SHA-256 of the snapshot.
        made_from: Option<String>,
    }
}

async fn read_log(host: &MemberHost<'_>) -> Result<RaftFiles, String> {
    disk::read_whole_log(host, &host_facts(host, Depth::Quick).await?).await
}

/// Returns the last index of the replay, and the newest snapshot that the log continues. An error is about `newest`.
fn continued_snapshot<'a>(
    log: &RaftFiles,
    newest: &'a RestoreSource,
    older: &'a [RestoreSource],
) -> Result<(u64, &'a RestoreSource), NoReplay> {
    let with = |snapshot: &'a RestoreSource| {
        prove(log, &snapshot.database).map(|replay| (replay.end, snapshot))
    };
    match with(newest) {
        Err(why) if why != NoReplay::NothingLater => older
            .iter()
            .find_map(|snapshot| with(snapshot).ok())
            .ok_or(why),
        result => result,
    }
}

impl SourceSurvey {
    /// Adds the proven replay that reaches furthest. Nothing is written before the stop, so its keys are unknown.
    pub(crate) async fn plan_replay(&mut self, context: &Context<'_>) {
        let damaged: Vec<_> = self
            .members
            .iter()
            .filter(|member| member.has_only_log)
            .map(|member| HostName(member.host.clone()))
            .collect();
        if damaged.is_empty() || ComparedMembers::new(&self.members).has_quorum() {
            return;
        }
        let ranked = self.ranking().sources.into_iter();
        let own = ranked.filter(|one| {
            one.source.is_snapshot()
                && one.source.has_keys
                && one.origin <= Origin::Unknown
                && one.obstacles.is_empty()
        });
        let snapshots: Vec<_> = own
            .take(SNAPSHOTS_MAX)
            .map(|one| one.source.clone())
            .collect();
        let Some((newest, older)) = snapshots.split_first() else {
            return;
        };
        let mut proven = Vec::new();
        for name in &damaged {
            let proof = async {
                let host = MemberHost::named(context, name)?;
                let log = read_log(&host).await?;
                continued_snapshot(&log, newest, older)
                    .map(|(end, snapshot)| (end, name, host.saved_path(), snapshot.clone()))
                    .map_err(error_text)
            };
            match proof.await {
                Ok(found) => proven.push(found),
                Err(why) => self.problems.insert(
                    0,
                    clean::line(format!(
                        "the log of {name} cannot be added to {}: {why}",
                        newest.name
                    )),
                ),
            }
        }
        if let Some((_, host, path, snapshot)) = proven.into_iter().max_by_key(|(end, ..)| *end) {
            let (host, name) = (host.0.clone(), format!("log of {host} + {}", snapshot.name));
            self.replay = Some(ReplayPlan {
                host: host.clone(),
                name: name.clone(),
                from_host: snapshot.host,
                path: snapshot.path,
                sha256: snapshot.database.sha256.clone(),
            });
            self.sources.push(RestoreSource {
                host,
                path,
                name,
                kind: SourceKind::Replay,
                written_ms: None,
                database: snapshot.database,
                has_keys: false,
            });
        }
    }

    /// Adds the result of [`run`].
    pub(crate) async fn add_replayed(
        &mut self,
        context: &Context<'_>,
        register: &str,
    ) -> Result<(), String> {
        for (
            host,
            Replayed {
                name,
                problem,
                made_from,
            },
        ) in context
            .results(register)
            .filter(|(host, _)| !context.is_excluded(host))
        {
            self.problems.splice(..0, problem);
            let (Some(name), host) = (name, MemberHost::named(context, host)?) else {
                continue;
            };
            self.replayed_from = made_from;
            let path = host.saved_path();
            let read = host
                .read_database(&path)
                .await
                .map_err(|error| format!("{path} {error}. Go back, and replay the log again"))?;
            self.sources.push(RestoreSource {
                name,
                ..source(&host, path, SourceKind::Replay, read)
            });
        }
        Ok(())
    }
}

/// Proves the replay again, and has etcd do it. If either fails, the snapshot alone can still be restored.
pub(crate) async fn run(
    context: &Context<'_>,
    host: &MemberHost<'_>,
    file: &str,
    name: &str,
) -> ActionResult {
    let done =
        |seen: String, outputs: Replayed| Ok(Report::passes(seen).with_outputs(outputs.into()));
    let without = |why: &str| {
        let problem = clean::line(format!("the log of {} was NOT ADDED: {why}", host.name()));
        done(
            problem.clone(),
            Replayed {
                name: None,
                problem: Some(problem),
                made_from: None,
            },
        )
    };
    let snapshot = host
        .read_database(file)
        .await
        .or_else(|error| failed(format!("{file} {error}")))?
        .database;
    let start = match read_log(host)
        .await
        .and_then(|log| prove(&log, &snapshot).map_err(error_text))
    {
        Ok(proven) => format!("{:016x}", proven.start),
        Err(why) => return without(&why),
    };
    let printed = host
        .change(
            context,
            include_str!("scripts/save-data.sh"),
            &["", file, &start],
        )
        .await?;
    if let Some(why) = printed.get("without-log") {
        return without(why);
    }
    match host.read_database(&host.saved_path()).await {
        Ok(read) if snapshot.leads_to(&read.database) => done(
            format!(
                "from revision {} to {}",
                snapshot.revision, read.database.revision
            ),
            Replayed {
                name: Some(name.to_owned()),
                problem: None,
                made_from: Some(snapshot.sha256.clone()),
            },
        ),
        Ok(_) => without("the result does not continue the snapshot"),
        Err(error) => without(&format!("the result {error}")),
    }
}
