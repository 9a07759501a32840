//! Finds members that serve, but cannot call others that do. Such a member cannot pass the renewal of a lease to the leader.

use futures_util::future::join_all;

use crate::{
    member_host::{MemberHost, Printed},
    observe::{Depth, host_facts},
};
use actions::prelude::*;
use etcd_formats::{
    last_error::failed_call,
    member::{EtcdMemberFacts, FailingCalls},
};

/// Only a line that is written while this waits counts. It waits only if a recent line is a reason to.
async fn of_member(
    host: &MemberHost<'_>,
    facts: &Printed,
    members: &[EtcdMemberFacts],
) -> Option<FailingCalls> {
    in_log(host, facts, members, "recent").await?;
    in_log(host, facts, members, "coming").await
}

async fn in_log(
    host: &MemberHost<'_>,
    facts: &Printed,
    members: &[EtcdMemberFacts],
    lines: &str,
) -> Option<FailingCalls> {
    let others = members.iter().filter(|other| other.host != host.name());
    let peers: Vec<_> = others
        .filter(|other| other.has_leader())
        .filter_map(|other| Some((other.host.as_str(), other.id?)))
        .collect();
    peers.first()?;
    let outputs = facts.get("log-outputs").unwrap_or_default();
    let script = include_str!("scripts/log.sh");
    let log = host.ask(script, &[outputs, lines]).await.ok()?;
    let lines: Vec<_> = log.all("line").collect();
    let failed = peers
        .iter()
        .filter_map(|(name, id)| Some((*name, failed_call(&lines, *id)?)));
    let (names, mut errors): (Vec<_>, Vec<_>) = failed.unzip();
    Some(FailingCalls {
        error: errors.pop()?,
        hosts: names.join(", "),
        unreachable: None,
    })
}

pub async fn add(context: &Context<'_>, members: &mut [EtcdMemberFacts]) {
    let all = members.to_vec();
    let serving = members.iter_mut().filter(|member| member.has_leader());
    join_all(serving.map(async |member| {
        let name = HostName(member.host.clone());
        if let Ok(host) = MemberHost::named(context, &name)
            && let Ok(facts) = host_facts(&host, Depth::Quick).await
        {
            member.failing_calls = of_member(&host, &facts, &all).await;
        }
    }))
    .await;
    let serving = || members.iter().filter(|member| member.has_leader());
    let fails_to_call = |member: &EtcdMemberFacts, host: &str| {
        (member.failing_calls.as_ref())
            .is_some_and(|calls| calls.hosts.split(", ").any(|one| one == host))
    };
    let unreachable = serving().map(|member| member.host.clone()).find(|host| {
        serving().count() > 2
            && serving().all(|other| other.host == *host || fails_to_call(other, host))
    });
    for calls in members
        .iter_mut()
        .filter_map(|member| member.failing_calls.as_mut())
    {
        calls.unreachable = unreachable.clone();
    }
}

/// Completes "It serves, but …".
pub async fn fault_of(
    host: &MemberHost<'_>,
    facts: &Printed,
    members: &[EtcdMemberFacts],
) -> Option<String> {
    // All members then wait at the same time. Two waits in a row can use up the time of the check.
    in_log(host, facts, members, "recent").await?;
    let mut members = members.to_vec();
    add(&host.context, &mut members).await;
    let own = members.iter().find(|member| member.host == host.name())?;
    let calls = own.failing_calls.as_ref()?;
    let mut all = members
        .iter()
        .filter_map(|member| member.failing_calls.as_ref());
    Some(match all.find_map(|calls| calls.unreachable.as_ref()) {
        Some(other) if *other == calls.hosts => format!(
            "no member can call {other}: check the peer address of {other}. It logs: “{}”",
            calls.error
        ),
        _ => calls.to_string(),
    })
}
