//! `etcd_replace`: the parts of replacing or adding a member that no general kind can do.

use std::{collections::BTreeSet, time::Duration};

use tokio::time::sleep;

use crate::{
    etcdctl::{CallError, Refusal},
    member_host::{MemberHost, Printed, VARS, visit_vars},
    observe::{self, Depth},
};
use actions::prelude::*;
use etcd_formats::{member::ListedMember, replacement};

const SETTINGS: &str = include_str!("scripts/join-settings.sh");
/// A busy member can miss one request, and an election leaves it without a leader for a moment.
const STATUS_TRIES: usize = 2;
/// No new round of calls begins with less time than this.
const ROUND_MAX: Duration = Duration::from_secs(20);

fields! {
    /// One part of replacing a member, or of adding one that the cluster does not have. `runbooks/etcd-replace-member.yaml`
    /// has them in order.
    pub enum EtcdReplace {
        /// Find the settings of the row's member. Outputs: `member`, `client`, `file`, `there` (it has a data directory),
        /// `apart` (its log is elsewhere), `old` and `old_log` as for `etcd_restore: save_data`, and `list`, the place of its list of members: `file` (of variables), `manifest`,
        /// `configuration`, `elsewhere`, or `none` if the inventory names no file.
        Settings {},
        /// Check that the cluster keeps its quorum, and that the member can join. Outputs: `helper` (a host that is up),
        /// `cluster` for `--initial-cluster`, `learner` and `promote`.
        Possible {
            /// The group of the members.
            among: String,
            /// The host of the member to replace.
            host: Text,
        },
        /// On a member that is up: remove the other one if the cluster has it, and add it.
        Rejoin {
            /// Its name and peer address.
            member: Text,
            /// `yes` adds it without a vote.
            learner: Text,
        },
        /// On a member that is up: give a learner its vote.
        Promote {
            /// Its name and peer address.
            member: Text,
        },
    }
}

output_words! {
    enum ListPlace {
        File = "file",
        Manifest = "manifest",
        Configuration = "configuration",
        Elsewhere = "elsewhere",
    }
}

outputs! {
    struct Settings {
        member: String,
        client: String,
        file: String,
        there: bool,
        apart: bool,
        old: Option<String> as OrNull,
        old_log: bool,
        list: Option<ListPlace> as OrNone,
    }
}

outputs! {
    struct Joining {
        helper: String,
        cluster: String,
        learner: bool,
        promote: bool,
    }
}

impl Spec for EtcdReplace {
    fn looks_ahead(&self) -> bool {
        matches!(self, Self::Possible { .. })
    }

    fn change(&self) -> Option<ChangeSpec> {
        matches!(self, Self::Rejoin { .. } | Self::Promote { .. })
            .then(|| ChangeSpec::new("changes the members of etcd"))
    }

    fn outputs(&self) -> OutputType {
        match self {
            Self::Settings {} => OutputType::of::<Settings>(),
            Self::Possible { .. } => OutputType::of::<Joining>(),
            _ => OutputType::NONE,
        }
    }

    fn describe(&self) -> String {
        match self {
            Self::Settings {} => "read the member's settings file".to_owned(),
            Self::Possible { host, .. } => {
                format!("etcdctl member list, and endpoint status of every member but {host}")
            }
            Self::Rejoin { member, .. } => {
                format!("etcdctl member remove and member add, for {member}")
            }
            Self::Promote { member } => format!("etcdctl member promote, for {member}"),
        }
    }

    fn host_vars(&self) -> &'static [&'static str] {
        VARS
    }

    fn visit_references<'a>(&'a self, visit: &mut dyn FnMut(&[&str], Reference<'a>)) {
        if let Self::Possible { among, .. } = self {
            visit_vars(among, visit);
        }
    }
}

impl ActionImpl for EtcdReplace {
    async fn check(&self, context: &Context<'_>) -> CheckResult {
        match self {
            Self::Settings {} => {
                let host = MemberHost::own(context)?;
                let (printed, named) = (host.ask(SETTINGS, &[]).await?, host.var("settings_file"));
                if !named.is_empty() && !printed.has("path") {
                    return Ok(Report::fails(format!(
                        "{named} does not exist: create it, or correct settings_file in the inventory"
                    )));
                }
                Ok(Report::passes(host.var("member")).with_outputs(
                    Settings {
                        member: host.var("member"),
                        client: host.var("client"),
                        file: printed.get("path").unwrap_or_default().to_owned(),
                        there: printed.has("there"),
                        apart: printed.has("apart"),
                        old: printed.get("old").map(str::to_owned),
                        old_log: printed.has("old-log"),
                        list: printed
                            .get("list")
                            .and_then(|word| ListPlace::from_json(&word.into()))
                            .or((!named.is_empty()).then_some(ListPlace::Elsewhere)),
                    }
                    .into(),
                ))
            }
            Self::Possible { among, host } => {
                Ok(possible(context, among, &HostName(host.0.clone()))
                    .await
                    .unwrap_or_else(Report::fails))
            }
            _ => not_a_check(),
        }
    }

    async fn act(&self, context: &Context<'_>) -> ActionResult {
        let (Self::Rejoin { member, .. } | Self::Promote { member }) = self else {
            return not_an_action();
        };
        let (host, member) = (
            MemberHost::own(context).map_err(ActionError::Refused)?,
            ListedMember::from_entry(member.as_str()),
        );
        // etcd can execute a call although its answer is lost, so each round begins with the current list.
        loop {
            let round = match self {
                Self::Rejoin { learner, .. } => {
                    rejoin(&host, &member, learner.as_str() == "yes").await
                }
                _ => promote(&host, &member).await,
            };
            match round {
                Ok(done) => return Ok(Report::passes(format!("{} {done}", member.name))),
                Err(error)
                    if matches!(error.refusal, Refusal::Login | Refusal::Host)
                        || context.time_left() < ROUND_MAX
                        || context.stop.is_stopped() =>
                {
                    return Err(error.into());
                }
                Err(error) => context.sink.note(&error.message),
            }
            sleep(Duration::from_secs(1)).await;
        }
    }

    async fn predict(&self, _: &Context<'_>) -> Result<Option<ActionPrediction>, ActionError> {
        Ok(self
            .change()
            .map(|_| feasible(format!("would run {}", self.describe()))))
    }
}

async fn possible(context: &Context<'_>, group: &str, lost: &HostName) -> Result<Report, String> {
    let mut members = observe::glance(context, &context.hosts_of(group), Depth::Thorough).await;
    observe::add_hashes(context, &mut members).await;
    let facts = replacement::choose_helper(&members, lost.as_str())?;
    let name = HostName(facts.host.clone());
    let (helper, lost) = (
        MemberHost::named(context, &name)?,
        MemberHost::named(context, lost)?,
    );
    let serving = members
        .iter()
        .filter(|member| member.has_leader() && member.cluster_id == facts.cluster_id);
    let mut up: BTreeSet<u64> = serving.filter_map(|member| member.id).collect();
    // etcd also counts members that the inventory does not have.
    let old = lost.listed().find_in(&facts.list);
    for listed in facts.list.iter().filter(|listed| Some(*listed) != old) {
        for url in listed.clients.iter().cycle().take(STATUS_TRIES) {
            if !up.contains(&listed.id)
                && let Ok(status) = helper.status_at(url).await
                && status.leader != 0
                && Some(status.header.cluster_id) == facts.cluster_id
            {
                up.insert(status.header.member_id);
            }
        }
    }
    let plan = replacement::plan(&lost.listed(), facts, &up)?;
    if let Some(obstacle) =
        observe::obstacles(&lost, &observe::host_facts(&lost, Depth::Quick).await?).first()
    {
        return Err(format!("on {}, {obstacle}", lost.name()));
    }
    check_settings(
        &lost,
        &lost.ask(SETTINGS, &[]).await?,
        &helper.ask(SETTINGS, &[]).await?,
        &plan.cluster,
    )?;
    let seen = format!(
        "the cluster keeps its quorum, with {}",
        text::words::count(plan.serving as u64, "other member")
    );
    Ok(Report::passes(seen).with_outputs(
        Joining {
            helper: facts.host.clone(),
            cluster: plan.cluster,
            learner: plan.joins_as_learner,
            promote: plan.is_promoted,
        }
        .into(),
    ))
}

/// Firstlight cannot change a command line. That of a stopped member is unknown, so the helper's stands in for it.
fn check_settings(
    lost: &MemberHost<'_>,
    own: &Printed,
    helper: &Printed,
    cluster: &str,
) -> Result<(), String> {
    if !own.has("path") || own.get("list").is_some_and(|place| place != "file") {
        return Ok(());
    }
    let (name, entry) = (lost.name(), lost.var("member"));
    if own.has("state-on-line") || helper.has("state-on-line") {
        return Err(format!(
            "--initial-cluster-state is on the command line of the members, for example in their systemd unit. Set \
             --initial-cluster-state=existing and --initial-cluster={cluster} there for {name}, and set its settings_file in the \
             inventory to \"\""
        ));
    }
    let entries = |list: &str| list.split(',').map(str::to_owned).collect::<BTreeSet<_>>();
    let written = own
        .all("written")
        .filter(|list| entries(list).contains(&entry))
        .last();
    match written
        .or(own.get("list-on-line"))
        .or(helper.get("list-on-line"))
    {
        Some(list) if !own.has("list") && entries(list) != entries(cluster) => Err(format!(
            "{name} can only join with --initial-cluster={cluster}, and Firstlight cannot change its command line. Set that list \
             yourself{}",
            text_if(
                written.is_none(),
                ", with --initial-cluster-state=existing, and set its settings_file in the inventory to \"\""
            )
        )),
        _ => Ok(()),
    }
}

async fn rejoin(
    host: &MemberHost<'_>,
    member: &ListedMember,
    is_learner: bool,
) -> Result<&'static str, CallError> {
    if let Some(old) = member.find_in(&host.member_list().await?) {
        if old.name.is_empty() {
            return Ok("is listed, and has not started yet");
        }
        host.etcdctl(&["member", "remove", &format!("{:x}", old.id)])
            .await?;
    }
    // The alarm of a member stays after it is removed.
    if host
        .status()
        .await?
        .errors
        .iter()
        .any(|error| error.contains("alarm:CORRUPT"))
    {
        host.etcdctl(&["alarm", "disarm"]).await?;
    }
    host.etcdctl(&[
        "member",
        "add",
        &member.name,
        &format!("--learner={is_learner}"),
        &format!("--peer-urls={}", member.peers.join(",")),
    ])
    .await?;
    Ok("was added")
}

async fn promote(host: &MemberHost<'_>, member: &ListedMember) -> Result<&'static str, CallError> {
    match member.find_in(&host.member_list().await?) {
        Some(listed) if listed.is_learner => {
            host.etcdctl(&["member", "promote", &format!("{:x}", listed.id)])
                .await?;
        }
        Some(_) => {}
        None => {
            return Err(CallError {
                refusal: Refusal::Other,
                message: format!("the cluster has no member {}", member.name),
            });
        }
    }
    Ok("has a vote")
}
