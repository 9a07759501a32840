//! Searches all places where a scheduler may be, and the places that these lead to, until nothing new is found. Waits
//! for a scheduler that is restarting.

use std::{
    collections::{BTreeMap, BTreeSet},
    mem::take,
    sync::Arc,
    time::{Duration, Instant},
};

use tokio::{runtime::Runtime, time::sleep};

use super::{
    candidate::{self, Candidate, machine_name},
    gather::HTTP_PORT,
    machine::{self, EndedScheduler, MachineSearchResult, SchedulerFilter},
    places::{self, ElectionAddress, KnownPlaces, PossibleHost},
};
use crate::{
    aurora_commands::survey::{ClusterSurvey, GROUP},
    discover::DiscoverArgs,
};
use driver::connect;
use hosts::{Host, Hosts};
use logs::replog::group_size;
use runbook::{inventory::Reach, model::HostName};
use text::units::host;

/// Maximum number of rounds: the command line, `clusters.json`, the election, and one more.
const ROUNDS_MAX: usize = 4;
/// Longest wait for a scheduler that is restarting.
const RESTART_TIMEOUT: Duration = Duration::from_secs(10);
/// Time between two searches for it.
const RETRY_DELAY: Duration = Duration::from_millis(100);

/// A machine with the places on it.
#[derive(Clone)]
struct TargetMachine {
    name: HostName,
    /// The connections that include it.
    hosts: Hosts,
    places: Vec<PossibleHost>,
}

/// A search for the schedulers of a cluster.
#[derive(Default)]
pub(super) struct SchedulerSearch {
    args: DiscoverArgs,
    /// The values that are known before the search.
    pub survey: ClusterSurvey,
    election: Option<ElectionAddress>,
    pub candidates: Vec<Candidate>,
    pub connections: Vec<Hosts>,
    machines: BTreeMap<HostName, TargetMachine>,
    /// The notes of the last search of each machine.
    last_results: BTreeMap<HostName, MachineSearchResult>,
    /// The names on the command line that lead to each machine.
    names_by_machine: BTreeMap<String, BTreeSet<String>>,
    /// Schedulers that ended while they were read, with their machine.
    ended: Vec<(Option<String>, EndedScheduler)>,
    /// The notes of the last reading of the election.
    election_notes: Vec<String>,
}

impl SchedulerSearch {
    pub fn new(
        args: &DiscoverArgs,
        survey: ClusterSurvey,
        election: Option<ElectionAddress>,
    ) -> Self {
        Self {
            args: args.clone(),
            survey,
            election,
            ..Self::default()
        }
    }

    /// Searches these places, and then again while a scheduler is restarting.
    pub fn run(&mut self, runtime: &Runtime, known: KnownPlaces) -> anyhow::Result<()> {
        self.run_rounds(runtime, known)?;
        let began = Instant::now();
        if self.is_restart_likely() {
            tell!("A scheduler may be starting now. Firstlight waits some seconds for it.");
        }
        while self.is_restart_likely() {
            // A scheduler that ended while it was read will come back, so the wait is longer.
            let is_sure = !self.restarted().is_empty();
            if began.elapsed() > RESTART_TIMEOUT * if is_sure { 2 } else { 1 } {
                break;
            }
            runtime.block_on(async {
                sleep(RETRY_DELAY).await;
                self.search_machines(self.machines.values().cloned().collect())
                    .await;
            });
            // It may be a candidate of the election again.
            self.run_rounds(runtime, KnownPlaces::default())?;
        }
        Ok(())
    }

    /// Searches until no place leads to another one.
    fn run_rounds(&mut self, runtime: &Runtime, mut known: KnownPlaces) -> anyhow::Result<()> {
        let mut election_read = false;
        for _ in 0..ROUNDS_MAX {
            // Named places come first, because their flags show under which names the others know them.
            let mut places = take(&mut known.named);
            if places.is_empty() {
                places.extend(known.listed.take().filter(|place| !self.is_known(place)));
            }
            if places.is_empty()
                && !election_read
                && let Some(election) = &self.election
            {
                election_read = true;
                (places, self.election_notes) = runtime
                    .block_on(places::election_candidates(
                        &self.args,
                        &self.survey.earlier,
                        election,
                    ))
                    .unwrap_or_else(|why| {
                        (
                            Vec::new(),
                            vec![format!("the candidates of the election are unknown: {why}")],
                        )
                    });
            }
            // A scheduler that calls itself localhost is not on this machine.
            places.retain(|place| {
                !(self.is_known(place) || self.survey.is_remote && host::is_loopback(&place.host))
            });
            if places.is_empty() {
                break;
            }
            self.search_only(runtime, places)?;
            self.add_loopback_addresses();
            if self.election.is_none() {
                self.election = self
                    .candidates
                    .iter()
                    .find_map(|candidate| election_from_flags(&self.args, candidate));
            }
        }
        Ok(())
    }

    /// Reads these machines once, and follows nothing.
    pub fn search_only(
        &mut self,
        runtime: &Runtime,
        places: Vec<PossibleHost>,
    ) -> anyhow::Result<()> {
        let machines = self.connect(places)?;
        runtime.block_on(self.search_machines(machines));
        Ok(())
    }

    fn add_loopback_addresses(&mut self) {
        self.survey.is_remote = !self
            .last_results
            .values()
            .any(|result| result.is_this_machine);
        let values = self.candidates.iter().flat_map(|candidate| {
            ["zookeeper", "mesos_master_address"].map(|name| candidate.scheduler.facts.text(name))
        });
        let addresses = values
            .flatten()
            .flat_map(|value| {
                super::loopback::addresses_in_except(&value, self.args.zookeeper.as_deref())
            })
            .collect();
        super::loopback::add(&mut self.survey, &self.connections, addresses);
    }

    /// Returns whether a scheduler with the name of this place was found already.
    fn is_known(&self, place: &PossibleHost) -> bool {
        self.candidates.iter().any(|candidate| {
            let advertised = candidate.scheduler.address.host.as_ref();
            // The engineer's ssh may know the machine only under an alias.
            let names = &candidate.scheduler.machine_names;
            candidate.place.has_name(&place.host)
                || !candidate.place.only_this_port
                    && names.iter().any(|name| host::is_same(name, &place.host))
                || advertised.is_some_and(|name| host::is_same(name, &place.host))
        })
    }

    /// Connects to the machines of these places, and returns them by name.
    fn connect(&mut self, places: Vec<PossibleHost>) -> anyhow::Result<Vec<TargetMachine>> {
        let mut by_machine: BTreeMap<HostName, Vec<PossibleHost>> = BTreeMap::new();
        for place in places {
            by_machine
                .entry(machine_name(&place.reach))
                .or_default()
                .push(place);
        }
        let reached = by_machine
            .iter()
            .filter_map(|(name, places)| Some((name.clone(), places.first()?.reach.clone())));
        let inventory =
            crate::discover::connect::connection_inventory(GROUP, reached, &self.survey.ssh);
        let hosts = connect::to_more_hosts(&inventory, self.connections.last())?;
        let mut machines = Vec::new();
        for (name, places) in by_machine {
            let hosts = hosts.clone();
            let machine = TargetMachine {
                name,
                hosts,
                places,
            };
            self.machines
                .entry(machine.name.clone())
                .and_modify(|known| known.places.extend(machine.places.clone()))
                .or_insert_with(|| machine.clone());
            machines.push(machine);
        }
        self.connections.push(hosts);
        Ok(machines)
    }

    /// Searches these machines at the same time.
    async fn search_machines(&mut self, machines: Vec<TargetMachine>) {
        let user = self.survey.earlier.cluster_var("scheduler_user");
        let mut tasks = Vec::new();
        for machine in &machines {
            let filter = SchedulerFilter {
                cluster: self.survey.requested_name.clone(),
                ensemble: self.election.clone().map(|election| election.connect),
                user: user
                    .as_ref()
                    .and_then(|user| Some(user.as_str()?.to_owned())),
                flags_file: self.args.flags_file.clone(),
                places: machine.places.clone(),
            };
            tasks.push(tokio::spawn(
                machine.clone().search(filter, self.args.sudo.clone()),
            ));
        }
        for (machine, task) in machines.into_iter().zip(tasks) {
            if let Ok(result) = task.await {
                self.add_result(machine, result);
            }
        }
    }

    /// Adds what was found on a machine.
    fn add_result(&mut self, machine: TargetMachine, mut result: MachineSearchResult) {
        if let Some(identity) = &result.machine_id {
            let by_user = self
                .args
                .scheduler
                .iter()
                .map(|named| {
                    crate::discover::connect::split_host_port(named)
                        .0
                        .to_owned()
                })
                .filter(|host| machine.places.iter().any(|place| place.host == *host));
            self.names_by_machine
                .entry(identity.clone())
                .or_default()
                .extend(by_user);
        }
        for ended in take(&mut result.ended) {
            self.ended.push((result.machine_id.clone(), ended));
        }
        for (mut place, mut found) in
            candidate::pair_with_places(&machine.places, take(&mut result.schedulers))
        {
            found.absent = result.has_process_list && found.pid.is_none();
            if let Reach::Ssh(ssh) = &mut place.reach
                && result.sudo.is_some()
            {
                ssh.sudo = result.sudo.clone();
            }
            let machine = result.machine_id.clone();
            candidate::add(
                &mut self.candidates,
                Candidate {
                    place,
                    scheduler: found,
                    machine_id: machine,
                },
            );
        }
        self.last_results.insert(machine.name, result);
    }

    fn running(&self) -> impl Iterator<Item = &Candidate> {
        self.candidates
            .iter()
            .filter(|candidate| candidate.is_running())
    }

    /// Returns whether something is missing that a restart explains.
    fn is_restart_likely(&self) -> bool {
        let quorum = self
            .running()
            .find_map(|candidate| candidate.scheduler.facts.text("quorum")?.parse().ok());
        // All of them start for the first time.
        let is_nobody_there = self.candidates.is_empty() && self.election.is_some();
        let is_missing = self
            .candidates
            .iter()
            .any(|candidate| candidate.scheduler.absent)
            || self.election.is_some() && self.candidates.len() < quorum.map_or(0, group_size);
        is_nobody_there || self.running().count() > 0 && is_missing || !self.restarted().is_empty()
    }

    /// Returns the schedulers that ended while they were read, and that were not found afterwards.
    pub fn restarted(&self) -> BTreeSet<String> {
        self.ended
            .iter()
            .filter(|(machine, ended)| {
                !self.running().any(|candidate| {
                    candidate.machine_id == *machine && ended.is_same_as(&candidate.scheduler)
                })
            })
            .map(|(_, ended)| ended.name.clone())
            .collect()
    }

    pub fn sudo_problems(&self) -> Vec<String> {
        self.last_results
            .values()
            .filter_map(|search| search.sudo_problem.clone())
            .collect()
    }

    pub fn stopped_notes(&self) -> Vec<String> {
        let stopped = self.last_results.values().filter(|search| {
            !self
                .running()
                .any(|candidate| candidate.machine_id == search.machine_id)
        });
        stopped
            .filter_map(|search| search.none_running_note.clone())
            .collect()
    }

    /// Returns the notes of the election and of all machines, without duplicates.
    pub fn notes(&self) -> Vec<String> {
        let mut notes = Vec::new();
        for search in self.last_results.values() {
            notes.extend_from_slice(&search.notes);
        }
        for (machine, names) in &self.names_by_machine {
            let on_machine = self
                .candidates
                .iter()
                .filter(|candidate| candidate.machine_id.as_ref() == Some(machine));
            if on_machine.count() < names.len() && self.restarted().is_empty() {
                notes.extend(same_machine_note(&Vec::from_iter(names.clone())));
            }
        }
        notes.extend_from_slice(&self.election_notes);
        let mut unique = BTreeSet::new();
        notes.retain(|note| unique.insert(note.clone()));
        notes
    }
}

impl TargetMachine {
    /// Searches it as a user that may see everything, if possible. `sudo` is the value of `--sudo`.
    async fn search(self, filter: SchedulerFilter, sudo: Option<String>) -> MachineSearchResult {
        let Some(host) = self.hosts.get(&self.name) else {
            return MachineSearchResult::default();
        };
        let sudo = sudo.as_deref().unwrap_or("root");
        let (privileged, note) = match self.through_sudo(&*host, sudo).await {
            Ok(privileged) => (privileged, None),
            Err(note) => (None, Some(note)),
        };
        let mut result = machine::search(privileged.as_deref().unwrap_or(&*host), &filter).await;
        result.sudo = privileged.map(|_| sudo.to_owned());
        result.sudo_problem = note;
        result
    }

    /// Returns a connection that runs commands as `sudo_user`; none if sudo is not needed, and a note if it fails.
    async fn through_sudo(
        &self,
        host: &dyn Host,
        sudo_user: &str,
    ) -> Result<Option<Arc<dyn Host>>, String> {
        let is_plain_ssh = matches!(self.places.first().map(|place| &place.reach), Some(Reach::Ssh(ssh)) if ssh.sudo.is_none());
        if !is_plain_ssh
            || sudo_user == "none"
            || !host
                .identity()
                .await
                .is_ok_and(|identity| identity.user != sudo_user)
        {
            return Ok(None);
        }
        match hosts::ssh::sudo_problem(host, sudo_user).await {
            None => Ok(self.hosts.through_sudo(&self.name, sudo_user)),
            Some(why) => Err(format!("on {}, {why}", self.name)),
        }
    }
}

/// Explains why fewer schedulers were found than the user named.
fn same_machine_note(names: &[String]) -> Option<String> {
    let (last, first) = names.split_last().filter(|(_, first)| !first.is_empty())?;
    Some(format!(
        "{} and {last} are names of the same machine, so the inventory has it once. If they are different machines, correct \
         their `HostName` in your ssh configuration. If several schedulers share the machine, name each with its port, as in \
         `--scheduler {last}:{HTTP_PORT}`",
        first.join(", ")
    ))
}

/// Returns the election from the flags of a scheduler.
fn election_from_flags(
    args: &DiscoverArgs,
    Candidate {
        scheduler: found, ..
    }: &Candidate,
) -> Option<ElectionAddress> {
    if found
        .practice
        .as_ref()
        .is_some_and(|home| !home.has_zookeeper())
    {
        return None;
    }
    Some(ElectionAddress {
        connect: found.facts.text("zookeeper")?,
        path: args
            .serverset
            .clone()
            .or(found.facts.text("serverset_path"))?,
    })
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn an_address_of_a_machine_that_was_read_is_no_new_host() {
        let place = |host| PossibleHost::new(host, Reach::Local, "");
        let scheduler = machine::FoundScheduler {
            machine_names: vec!["10.0.0.1".to_owned()],
            ..Default::default()
        };
        let search = SchedulerSearch {
            candidates: vec![Candidate {
                place: place("alias"),
                scheduler,
                machine_id: None,
            }],
            ..Default::default()
        };
        assert!(search.is_known(&place("10.0.0.1")) && !search.is_known(&place("10.0.0.2")));
    }

    #[test]
    fn aliases_of_one_machine_are_reported() {
        let names = ["a", "b", "c"].map(str::to_owned);
        let note = same_machine_note(&names).unwrap();
        assert!(
            note.starts_with("a, b and c are names of the same machine"),
            "{note}"
        );
        assert_eq!(same_machine_note(&names[..1]), None);
    }
}
