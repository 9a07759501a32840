//! Rescues a damaged database on a copy. `etcd_formats::rescue` decides what the copy gets.

use crate::{
    disk,
    log_end::LogEnds,
    member_host::MemberHost,
    observe::{Depth, host_facts},
    patch,
    replay::{Replayed, log_arguments, on_copy},
};
use actions::prelude::*;
use etcd_formats::{
    database::Database,
    log_witness::Comparison,
    rescue::{DamagedMember, Doubt, Rescue, RescueReader},
    wal::{RaftFiles, WalReader},
};

pub(crate) async fn read_log(host: &MemberHost<'_>) -> Result<RaftFiles, String> {
    let facts = host_facts(host, Depth::Quick).await?;
    disk::read_whole_log(host, &facts, WalReader::for_rescue).await
}

pub(crate) async fn read_member<'a>(
    host: &MemberHost<'_>,
    log: &'a RaftFiles,
) -> Result<DamagedMember<'a>, String> {
    let mut reader = RescueReader::default();
    let take = |piece: &[u8]| {
        reader.feed(piece);
        true
    };
    host.stream(&host.database_path(), take).await?;
    DamagedMember::new(reader, log).map_err(error_text)
}

/// `None` if there are none.
pub(crate) fn describe_doubts(doubts: &[Doubt]) -> Option<String> {
    (!doubts.is_empty()).then(|| doubts.iter().joined("; "))
}

pub(crate) fn name(host: &str) -> String {
    format!("rescue of {host}")
}

/// Plans the rescue again, and has etcd serve its result. A failure leaves the other files to choose from.
pub(crate) async fn run(
    context: &Context<'_>,
    host: &MemberHost<'_>,
    to: String,
    ends: &LogEnds,
) -> ActionResult {
    let not_rescued = |why: &str| {
        let why = format!("its database cannot be rescued, because {why}");
        let outputs = Replayed {
            problem: Some(why.clone()),
            ..Replayed::default()
        };
        Ok(Report::passes(why).with_outputs(outputs.into()))
    };
    let log = read_log(host).await.map_err(ActionError::Failed)?;
    let member = match read_member(host, &log).await {
        Ok(member) => member,
        Err(why) => return not_rescued(&why),
    };
    let compare = |result: &Database| {
        let with = |log| Comparison::of_replay(log, ends.last_to_replay(log), result);
        member.log().map_or_default(with)
    };
    let mut found = None;
    if let Some(rescue) = member.rewound()
        && let Ok(result) = serve(context, host, &member, &rescue, &to, ends).await?
        && member.agrees_with(&result)
        && compare(&result).differences.is_empty()
    {
        found = Some((rescue, result));
    }
    let (rescue, result) = match (found, member.gathered()) {
        (Some(found), _) => found,
        (None, Err(why)) => return not_rescued(&why.to_string()),
        (None, Ok(rescue)) => match serve(context, host, &member, &rescue, &to, ends).await? {
            Ok(result) => (rescue, result),
            Err(why) => return not_rescued(&why),
        },
    };
    let compared = compare(&result);
    let differs = compared.describe().map(|why| format!("its result {why}"));
    let doubts = describe_doubts(&rescue.doubts).or(differs);
    let seen = format!(
        "revision {}, {} keys{}",
        result.revision,
        result.keys.len(),
        phrase("; INCOMPLETE: ", &doubts, "")
    );
    let outputs = Replayed {
        name: Some(name(host.name())),
        path: Some(to),
        doubts,
        logged_since: compared.since,
        ..Replayed::default()
    };
    Ok(Report::passes(seen).with_outputs(outputs.into()))
}

/// Patches a copy, and starts etcd on it. The inner error is the reason why that has given nothing.
async fn serve(
    context: &Context<'_>,
    host: &MemberHost<'_>,
    member: &DamagedMember<'_>,
    rescue: &Rescue,
    to: &str,
    ends: &LogEnds,
) -> Result<Result<Database, String>, ActionError> {
    let copy = host.scratch_file("base");
    patch::apply(context, host, &rescue.patch, &copy).await?;
    let arguments = match member.log() {
        Some(log) => log_arguments(log, Some(&rescue.base), ends).map_err(error_text),
        None => Ok([String::new(), "none".to_owned(), String::new()]),
    };
    let read = match arguments {
        Ok(arguments) => on_copy(context, host, &copy, to, &arguments).await?,
        Err(why) => Err(why),
    };
    Ok(read.and_then(|read| {
        if !read.has_keys {
            Err(
                "the result is too large to be compared. The helper reads it on its host"
                    .to_owned(),
            )
        } else if rescue.base.leads_to(&read.database) {
            Ok(Database::clone(&read.database))
        } else {
            Err("the result does not continue its intact pages".to_owned())
        }
    }))
}
