//! Compares the members with each other, and decides what the cluster needs.

use std::collections::{BTreeMap, BTreeSet};

use text::compose::{phrase, text_if};

use crate::disagreement::{Disagreement, Side};
use crate::member::{
    EtcdMemberFacts, ListedMember, MemberData, MemberState, Obstacle, count_voters, hosts_of,
};
use crate::trouble::{Moved, Trouble, describe_cut};

/// What the cluster needs.
#[derive(Debug, Clone, Copy, PartialEq, Eq)]
pub enum Course {
    Nothing,
    /// Work by hand that replaces no data.
    Repair,
    Replace,
    Restore,
    /// Only a person can tell.
    Undecided,
}

impl Course {
    pub fn as_str(self) -> &'static str {
        match self {
            Self::Nothing => "nothing",
            Self::Repair => "repair",
            Self::Replace => "replace",
            Self::Restore => "restore",
            Self::Undecided => "undecided",
        }
    }
}

#[derive(Debug, Clone, PartialEq, Eq)]
pub struct Diagnosis {
    pub course: Course,
    pub headline: String,
    /// The way on, in sentences.
    pub advice: String,
}

impl Diagnosis {
    /// A restore is built from a database, which has no keys of the v2 API.
    pub fn mind_v2_keys(&mut self, members: &[EtcdMemberFacts]) {
        let holders = || members.iter().filter(|member| member.has_v2_keys);
        if holders().next().is_none() {
            return;
        }
        let loss = format!("A restore LOSES ALL v2 KEYS of {}.", hosts_of(holders()));
        let survivor = holders()
            .filter(|member| member.data == MemberData::Yes && !member.always_panics())
            .max_by_key(|member| member.revision);
        (self.course, self.advice) = match (self.course, survivor) {
            (Course::Restore, Some(EtcdMemberFacts { host, .. }))
                if !members.iter().any(EtcdMemberFacts::has_leader) =>
            {
                (
                    Course::Repair,
                    format!(
                        "{loss} To keep them, stop every member, and back up the data directory of {host}. Start {host} once with \
                     --force-new-cluster, and restart it without that flag. Add each other member with etcd-replace-member."
                    ),
                )
            }
            (Course::Restore, _) => (
                Course::Undecided,
                format!(
                    "{} {loss} `firstlight manual etcd` says how to keep them.",
                    self.advice
                ),
            ),
            (course, _) => (course, format!("{} {loss}", self.advice)),
        };
    }

    /// Members whose copies differ would serve different data.
    pub fn mind_copies(&mut self, doubt: &str, is_among_members: bool) {
        if is_among_members && self.course == Course::Repair {
            self.course = Course::Undecided;
            self.advice = format!("{doubt} Do not start both: restore, and choose one.");
        } else {
            self.advice = format!("{} {doubt}", self.advice);
        }
    }

    /// Only the engineer knows whether the members of that snapshot were replaced by these.
    pub fn mention_new_machines(&mut self, snapshot: &str) {
        if matches!(
            self.course,
            Course::Nothing | Course::Restore | Course::Undecided
        ) {
            self.advice = format!(
                "{} If these are new machines for the cluster of {snapshot}, restore it. Kubernetes also needs that cluster's certificates and keys.",
                self.advice
            );
        }
    }

    /// With a newer snapshot of unknown origin, nobody can recommend leaving the data as it is.
    pub fn doubt(&mut self, snapshot: &str) {
        if self.course != Course::Restore {
            self.course = Course::Undecided;
            self.advice = format!(
                "ALARM: {snapshot} is ahead of the cluster, and its origin is unknown. If it is yours, the cluster has lost data. If not: {}",
                self.advice
            );
        }
    }
}

/// All members of the inventory, compared with each other.
pub struct ComparedMembers<'a> {
    pub members: &'a [EtcdMemberFacts],
    pub disagreement: Option<Disagreement>,
}

impl<'a> ComparedMembers<'a> {
    pub fn new(members: &'a [EtcdMemberFacts]) -> Self {
        Self {
            members,
            disagreement: Disagreement::find(members),
        }
    }

    /// True if its data is not that of the cluster.
    pub fn is_odd(&self, member: &EtcdMemberFacts) -> bool {
        member.data == MemberData::Corrupt
            || self
                .disagreement
                .as_ref()
                .is_some_and(|found| found.odd.contains(&member.host))
    }

    fn regular(&self) -> impl Iterator<Item = &'a EtcdMemberFacts> {
        self.members.iter().filter(|member| !self.is_odd(member))
    }

    pub fn has_quorum(&self) -> bool {
        self.regular()
            .any(|member| matches!(member.state, MemberState::Leader | MemberState::Follower))
    }

    /// Returns the hosts of which a restore needs one, so that it loses nothing that was seen. A quorum needs none.
    pub fn hosts_with_newest_data(&self) -> Vec<String> {
        let with_data = || {
            self.regular()
                // A member that cannot start may still have the newest database.
                .filter(|member| {
                    (member.data == MemberData::Yes || member.revision > Some(1))
                        && !self.has_quorum()
                })
        };
        let newest = with_data().map(|member| member.revision).max();
        with_data()
            .filter(|member| Some(member.revision) == newest)
            .map(|member| member.host.clone())
            .collect()
    }

    /// The most reliable list of members that one of them has.
    pub fn list(&self) -> Option<&'a [ListedMember]> {
        let listed = self.regular().filter(|member| !member.list.is_empty());
        let best = listed.max_by_key(|member| {
            (
                member.has_leader(),
                !member.is_list_in_doubt,
                member.revision,
                member.list.len(),
            )
        });
        best.map(|member| member.list.as_slice())
    }

    fn voters(&self) -> usize {
        self.list().map_or(self.members.len(), count_voters)
    }

    pub fn quorum(&self) -> usize {
        self.voters() / 2 + 1
    }

    /// The members that were reached, and do not serve the data of the cluster.
    pub fn unwell(&self) -> Vec<&'a EtcdMemberFacts> {
        let reached = self
            .members
            .iter()
            .filter(|member| member.state != MemberState::Unknown);
        reached
            .filter(|member| !member.has_leader() || self.is_odd(member))
            .collect()
    }

    /// Returns a member that has more than those that serve. They must have lost their data.
    pub fn member_ahead(&self) -> Option<&'a EtcdMemberFacts> {
        let served = self
            .regular()
            .filter(|member| member.has_leader())
            .filter_map(|member| member.hash.map(|hash| hash.revision).max(member.revision))
            .max()?;
        self.regular()
            .find(|member| !member.has_leader() && member.revision > Some(served))
    }

    /// Returns the hosts that have the first such obstacle, and the advice for them.
    fn first_obstacle(&self, is_wanted: fn(&Obstacle) -> bool) -> Option<(String, String)> {
        let mut all = self.members.iter().flat_map(|member| &member.obstacles);
        let obstacle = all.find(|obstacle| is_wanted(obstacle))?;
        let hosts = hosts_of(
            self.members
                .iter()
                .filter(|member| member.obstacles.contains(obstacle)),
        );
        let advice = format!("On {hosts}, {obstacle}.");
        Some((hosts, advice))
    }

    /// The advice for a fault that can wait until etcd is repaired.
    pub fn client_fault(&self) -> Option<String> {
        Some(self.first_obstacle(|obstacle| !obstacle.stops_etcd())?.1)
    }

    /// `snapshot_ahead` names a snapshot that is newer than every member.
    pub fn diagnose(&self, snapshot_ahead: Option<&str>) -> Diagnosis {
        let obstacle = self.first_obstacle(Obstacle::stops_etcd);
        let ahead = self
            .member_ahead()
            .map(|member| member.host.as_str())
            .or(snapshot_ahead);
        let (mut course, mut headline, mut advice) = match (obstacle, &self.disagreement, ahead) {
            (Some((hosts, advice)), ..) => (Course::Repair, format!("A restore cannot repair {hosts}"), advice),
            (_, Some(Disagreement { headline, separate: Some(each), .. }), _) => (
                Course::Undecided,
                headline.clone(),
                format!("{each} A restore makes one cluster of them. You choose which data stays, and the rest is renamed and kept."),
            ),
            (_, Some(found), _) if found.odd.is_empty() => (
                Course::Undecided,
                found.headline.clone(),
                "Firstlight cannot tell which side is right. A restore lets you compare their data, and gives every member the one \
                 that you choose. Or keep one side: stop the other, and replace its members. Never run both.".to_owned(),
            ),
            (.., Some(ahead)) => (
                Course::Restore,
                format!("ALARM: {ahead} is ahead of the cluster"),
                "The members have lost data: they began again, or someone restored an older file. Restore, unless that was intended.".to_owned(),
            ),
            _ if self.has_quorum() => self.with_quorum(),
            _ => self.without_quorum(),
        };
        if let Some(fault) = self.client_fault() {
            if course == Course::Nothing {
                course = Course::Repair;
                headline = "etcd is up, but a certificate of the API server has expired".to_owned();
                advice = fault;
            } else {
                advice = format!("{advice} {fault}");
            }
        }
        let mut reasons = BTreeMap::<_, Side<'_>>::new();
        for member in self.members {
            for why in member.damage.iter().chain(&member.hindrance) {
                reasons.entry(why).or_default().push(member);
            }
        }
        let reasons = reasons.into_iter().map(|(why, side)| {
            let each = text_if(side.len() > 1, ", each for the same reason");
            let is_wrong = side
                .iter()
                .all(|one| one.has_wrong_data && one.damage.as_ref() == Some(why));
            let state = if is_wrong {
                "must not start"
            } else {
                "cannot start"
            };
            format!("{} {state}{each}: {why}. ", hosts_of(side))
        });
        Diagnosis {
            course,
            headline,
            advice: reasons
                .chain(
                    self.stopped_from_outside()
                        .filter(|_| course != Course::Restore),
                )
                .chain([advice])
                .chain(self.data_nearby())
                .chain(self.last_error())
                .chain(self.other_cluster())
                .chain(self.uncompared())
                .collect(),
        }
    }

    fn stopped_from_outside(&self) -> Option<String> {
        let stopped = self.members.iter().filter_map(|member| {
            Some(format!(
                "{} {}. ",
                member.host,
                member.log.describe_stops()?
            ))
        });
        let stopped: String = stopped.collect();
        (!stopped.is_empty()).then(|| {
            stopped
                + "Unless that was a person, ask the log of kubelet or its service manager why. "
        })
    }

    fn data_nearby(&self) -> Option<String> {
        self.members.iter().find_map(|member| {
            Some(format!(
                " Check the path first: on {}, data_dir has no data, but there is some in {}.",
                member.host,
                member.data_nearby.as_ref()?
            ))
        })
    }

    /// Quotes only one error. Different errors are in the details of their members.
    fn last_error(&self) -> Option<String> {
        let error = self
            .members
            .iter()
            .find_map(|member| member.log.last_error.as_ref())?;
        let hosts = hosts_of(
            self.members
                .iter()
                .filter(|member| member.log.last_error.as_ref() == Some(error)),
        );
        Some(format!(" Last error of {hosts}: “{error}”."))
    }

    /// A member that does not answer cannot say which cluster it belongs to. Those that it calls log that.
    fn other_cluster(&self) -> Option<String> {
        let (host, line) = self
            .members
            .iter()
            .find_map(|member| Some((&member.host, member.log.id_mismatch.as_ref()?)))?;
        let is_quoted = self
            .members
            .iter()
            .any(|member| member.log.peer_error.as_ref() == Some(line));
        (self.disagreement.is_none() && !is_quoted)
            .then(|| format!(" {host} has met a member of ANOTHER CLUSTER, and logs: “{line}”."))
    }

    /// Names the members that serve, but whose hash could be compared with no other one.
    fn uncompared(&self) -> Option<String> {
        let serving = || {
            self.members.iter().filter(|member| {
                matches!(member.state, MemberState::Leader | MemberState::Follower)
            })
        };
        let compacted = |member: &EtcdMemberFacts| member.hash.map(|hash| hash.compacted);
        let newest = serving().filter_map(compacted).max();
        let has_hash = |member: &&EtcdMemberFacts| newest.is_some() && compacted(member) == newest;
        let has_pair = serving().filter(has_hash).count() > 1;
        let left_out = hosts_of(serving().filter(|member| !(has_pair && has_hash(member))));
        let releases: BTreeSet<_> = serving().map(|member| &member.version).collect();
        let why = if releases.len() > 1 {
            ", because the releases of etcd differ"
        } else {
            ""
        };
        (serving().count() > 1 && !left_out.is_empty())
            .then(|| format!(" The data of {left_out} was NOT COMPARED{why}."))
    }

    fn headline_or(&self, usual: String) -> String {
        self.disagreement
            .as_ref()
            .map_or(usual, |found| found.headline.clone())
    }

    /// The members that do not serve, by their trouble.
    fn troubles(&self) -> BTreeMap<Trouble, Side<'a>> {
        let serving = self
            .regular()
            .filter(|member| member.has_leader() && !member.is_list_in_doubt);
        let served = serving
            .map(|member| member.list.as_slice())
            .find(|list| !list.is_empty());
        let mut all = BTreeMap::<_, Side<'_>>::new();
        for member in self.members {
            if let Some(trouble) = Trouble::of(member, served, self.is_odd(member)) {
                all.entry(trouble).or_default().push(member);
            }
        }
        all
    }

    /// The entries in etcd's list whose hosts do not answer.
    pub fn silent_members(&self) -> Vec<&'a ListedMember> {
        let silent = self
            .troubles()
            .remove(&Trouble::HostSilent)
            .unwrap_or_default();
        silent
            .iter()
            .filter_map(|member| member.entry.as_ref()?.find_in(self.list()?))
            .collect()
    }

    /// The members that do not serve, and whose address in the cluster's data is not that of their settings.
    pub fn moved_members(&self) -> Vec<Moved<'a>> {
        let list = self.list().unwrap_or_default();
        let unwell = self.regular().filter(|member| !member.has_leader());
        unwell
            .filter_map(|member| Moved::of(member, list))
            .collect()
    }

    /// True if members outside the inventory are enough for a quorum, so that the listed ones cannot show an outage.
    pub fn may_serve_elsewhere(&self) -> bool {
        self.voters() >= self.members.len() + self.quorum()
    }

    fn with_quorum(&self) -> (Course, String, String) {
        let mut serving = self.regular().filter(|member| member.has_leader());
        if serving.all(|member| member.data == MemberData::None) {
            return (
                Course::Restore,
                "The cluster is up, but EMPTY".to_owned(),
                "Restore it, unless it is new.".to_owned(),
            );
        }
        let mut found = Vec::new();
        for (trouble, members) in self.troubles() {
            let (course, headline, mut advice) = trouble.advise(&hosts_of(members.iter().copied()));
            if trouble == Trouble::CutOff {
                advice = format!(
                    "{advice} {}",
                    describe_cut(&members, self.list().unwrap_or_default())
                );
            }
            let mut moved = self.moved_members();
            moved.retain(|one| members.contains(&one.member));
            if course == Course::Repair && !moved.is_empty() {
                advice = format!(
                    "{} Correct that with `member update`: after “do not restore”, the last page has the command.{}",
                    Moved::describe(&moved),
                    text_if(moved.len() < members.len(), format!(" {advice}"))
                );
            }
            found.push((course, self.headline_or(headline), advice));
        }
        found.extend(self.failing_calls());
        if self.members.iter().any(|member| member.is_full) {
            let after_replacements =
                found.partition_point(|(course, ..)| *course == Course::Replace);
            found.insert(after_replacements, (
                Course::Repair,
                "etcd REFUSES WRITES, because its database is full".to_owned(),
                "Compact and defragment it. After “do not restore”, the last page has the commands. It fills up again unless \
                 --auto-compaction-retention is set, or a client such as Kubernetes compacts it.".to_owned(),
            ));
        }
        let joined = found
            .into_iter()
            .reduce(|(course, headline, advice), (.., more)| {
                (course, headline, format!("{advice} {more}"))
            });
        joined.unwrap_or((
            Course::Nothing,
            "Every member is up".to_owned(),
            "Restore only to get back what someone deleted or overwrote.".to_owned(),
        ))
    }

    /// If no member can call a host, the fault is there.
    fn failing_calls(&self) -> Vec<(Course, String, String)> {
        let mut found = Vec::new();
        for member in self.members {
            let host = &member.host;
            let mut calls = self
                .members
                .iter()
                .filter_map(|other| other.failing_calls.as_ref());
            if let Some(calls) = calls.find(|calls| calls.unreachable.as_ref() == Some(host)) {
                let list = self.list().unwrap_or_default();
                let stored = list.iter().find(|one| Some(one.id) == member.id);
                let address = stored.map(|one| one.peers.join(","));
                found.push((
                    Course::Repair,
                    format!("{host} is up, but no member can call it{}", phrase(" at ", address, "")),
                    format!(
                        "The others log: “{}”. A restore does not help. If the peer address of {host} is wrong, correct it with `etcdctl member update`. \
                         Otherwise check its --listen-peer-urls, firewall and peer certificate.",
                        calls.error
                    ),
                ));
            }
            if let Some(calls) = &member.failing_calls
                && calls.unreachable.as_ref() != Some(&calls.hosts)
            {
                found.push((
                    Course::Repair,
                    format!("{host} is up, but cannot call {}", calls.hosts),
                    format!("{host} {calls}. A restore does not help: check its names, routes, firewall and peer certificates."),
                ));
            }
        }
        found
    }

    fn without_quorum(&self) -> (Course, String, String) {
        let is_learner = |member: &EtcdMemberFacts| {
            let mut list = self.list().into_iter().flatten();
            list.any(|one| Some(one.id) == member.id && one.is_learner)
        };
        let voters = || {
            self.regular()
                .filter(|member| member.state != MemberState::Unknown && !is_learner(member))
        };
        // The files of a member that keeps starting change while they are read.
        let has_data = |member: &&EtcdMemberFacts| {
            member.data == MemberData::Yes
                || member.data == MemberData::Unknown && member.log.describe_stops().is_some()
        };
        let with_data: Side<'_> = voters().filter(has_data).collect();
        let unknown: Side<'_> = voters()
            .filter(|member| member.data == MemberData::Unknown && !has_data(member))
            .collect();
        let panicking: Side<'_> = (with_data.iter().chain(&unknown).copied())
            .filter(|member| member.always_panics())
            .collect();
        let (quorum, count) = (self.quorum(), with_data.len());
        let headline = self.headline_or(format!(
            "No quorum: data on {count} of {} members, {quorum} needed",
            self.members.len().max(self.voters())
        ));
        let mut cut_off = self.troubles().remove(&Trouble::CutOff).unwrap_or_default();
        cut_off.retain(|member| !is_learner(member));
        let mut moved = self.moved_members();
        moved.retain(|one| !is_learner(one.member));
        let running = voters()
            .filter(|member| matches!(member.state, MemberState::NoLeader | MemberState::Silent));
        if running.count() >= quorum.max(2)
            && self.voters() < moved.len() + quorum
            && self.disagreement.is_none()
        {
            (
                Course::Restore,
                "The members call each other at their old addresses".to_owned(),
                format!(
                    "{} `member update` needs a quorum. Give the hosts the stored addresses back, or restore from the best member's data.",
                    Moved::describe(&moved)
                ),
            )
        } else if cut_off.len() >= quorum.max(2) && self.disagreement.is_none() {
            let hosts = hosts_of(cut_off.iter().copied());
            let finding = if cut_off.iter().any(|member| member.log.peer_error.is_some()) {
                "cannot reach each other"
            } else {
                "elect no leader"
            };
            let advice = describe_cut(&cut_off, self.list().unwrap_or_default());
            (
                Course::Repair,
                format!("{hosts} run, but {finding}"),
                format!("A restore does not help. {advice}"),
            )
        } else if !panicking.is_empty() && count + unknown.len() < quorum + panicking.len() {
            let advice = format!(
                "etcd panics at every start on {}, so another start does not help. If its release has changed, go back to the earlier one. Otherwise restore.",
                hosts_of(panicking)
            );
            (Course::Restore, headline, advice)
        } else if count >= quorum {
            let apart = hosts_of(
                self.members
                    .iter()
                    .filter(|member| member.has_leader() && self.is_odd(member)),
            );
            let first = if apart.is_empty() {
                String::new()
            } else {
                format!("First stop {apart}, or TWO clusters will serve. ")
            };
            let down = hosts_of(
                with_data
                    .iter()
                    .copied()
                    .filter(|member| !cut_off.contains(member) && !member.always_panics()),
            );
            let advice = if down.is_empty() {
                first + &describe_cut(&cut_off, self.list().unwrap_or_default())
            } else {
                format!(
                    "{first}Start {down} again. If that brings no quorum, read the logs, and then restore."
                )
            };
            let replace = phrase(
                " etcd panics at every start on ",
                (!panicking.is_empty()).then(|| hosts_of(panicking)),
                ": replace that once the others serve.",
            );
            (Course::Repair, headline, advice + &replace)
        } else if count + unknown.len() >= quorum {
            let advice = format!(
                "The data of {} is unknown. Try to restart the members, and restore if that fails.",
                hosts_of(unknown)
            );
            (Course::Undecided, headline, advice)
        } else if self
            .members
            .iter()
            .any(|member| member.state == MemberState::Unknown)
        {
            (
                Course::Restore,
                headline,
                format!(
                    "The data of {} was NOT READ, and may be the newest. Restore onto the hosts that are left, unless the others can come back.",
                    hosts_of(
                        self.members
                            .iter()
                            .filter(|member| member.state == MemberState::Unknown)
                    )
                ),
            )
        } else {
            (
                Course::Restore,
                headline,
                "Only a restore brings the cluster back.".to_owned(),
            )
        }
    }
}
