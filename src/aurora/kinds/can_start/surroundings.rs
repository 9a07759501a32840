//! What the parser of the flags does not see: libmesos, the replica's address, and the names of ZooKeeper.

use std::net::{IpAddr, Ipv4Addr};

use futures_util::future::join_all;

use super::{Findings, Scheduler, host_facts::HostFacts};
use crate::flags::MASTER_FLAG;
use aurora::flags::Flags;

const ADDRESS: &str = "LIBPROCESS_IP";
const ADVERTISED: &str = "LIBPROCESS_ADVERTISE_IP";
const LIBRARY_VARIABLES: [&str; 2] = ["MESOS_NATIVE_JAVA_LIBRARY", "MESOS_NATIVE_LIBRARY"];
const LIBRARY_PATH: &str = "-Djava.library.path=";
/// Java's default library paths, and the directory in which Mesos installs its library.
const USUAL_PLACES: &str = "/usr/lib:/usr/lib64:/lib:/lib64:/usr/local/lib:/usr/lib/jni:/usr/java/packages/lib:\
    /usr/lib/x86_64-linux-gnu:/usr/lib/aarch64-linux-gnu";

const ZOOKEEPER_FLAG: &str = "zk_endpoints";

/// The hosts in the addresses of ZooKeeper that are no numbers.
pub(super) fn zookeeper_names(flags: &Flags) -> Vec<String> {
    let of_master = flags.get(MASTER_FLAG).and_then(|address| {
        let servers = address.strip_prefix("zk://")?.rsplit('@').next()?;
        servers.split('/').next()
    });
    let servers = flags.get(ZOOKEEPER_FLAG).into_iter().chain(of_master);
    let mut names: Vec<_> = servers
        .flat_map(|list| list.trim_matches('"').split(','))
        .filter_map(|server| Some(server.rsplit_once(':')?.0))
        .filter(|name| name.starts_with(char::is_alphanumeric) && !name.contains(['$', '%']))
        .filter(|name| name.parse::<IpAddr>().is_err())
        .map(str::to_owned)
        .collect();
    names.sort();
    names.dedup();
    names
}

pub(super) async fn check(scheduler: &Scheduler<'_>, facts: &HostFacts, findings: &mut Findings) {
    // A container has its own files, addresses and names.
    if facts.program.is_none() && (facts.is_contained || scheduler.process().is_none()) {
        return;
    }
    let file = scheduler.var("flags_file").unwrap_or_default();
    for name in &facts.unresolved {
        findings.faults.push(format!(
            "the host cannot resolve {name}, and libmesos needs every name of ZooKeeper. Repair the name, or remove it from {file}"
        ));
    }
    check_address(facts, &file, findings);
    check_libmesos(scheduler, facts, findings).await;
}

fn check_address(facts: &HostFacts, file: &str, findings: &mut Findings) {
    let way_on = format!(
        "Set {ADDRESS} in {file} to the address at which the other schedulers reach this host"
    );
    let written = facts.variable(ADDRESS);
    let given = written.and_then(|text| text.parse::<Ipv4Addr>().ok());
    // Other text may be a variable that only the service manager can fill in.
    if let Some(text) = written.filter(|text| text.trim() != *text) {
        return findings.faults.push(format!(
            "{ADDRESS} is {text:?}, and libmesos refuses an address with a blank. {way_on}"
        ));
    }
    let (address, source) = match (given, &facts.own_name) {
        (Some(address), _) if !address.is_unspecified() => (address, ADDRESS.to_owned()),
        (_, Some((name, address))) if facts.knows_address => {
            (*address, format!("the host's name {name}"))
        }
        _ => return,
    };
    if given == Some(address)
        && !address.is_loopback()
        && !facts.addresses.is_empty()
        && !facts.addresses.contains(&address)
    {
        findings.faults.push(format!(
            "{ADDRESS} is {address}, which the host does not have. {way_on}"
        ));
    }
    if address.is_loopback() && facts.variable(ADVERTISED).is_none() {
        findings.among_machines = Some(format!(
            "its replica takes the address {address} from {source}, so no other replica reaches it. {way_on}"
        ));
    }
}

async fn check_libmesos(scheduler: &Scheduler<'_>, facts: &HostFacts, findings: &mut Findings) {
    let named = LIBRARY_VARIABLES
        .iter()
        .find_map(|name| facts.variable(name));
    let options = facts.java_options();
    let places = options
        .iter()
        .rev()
        .find_map(|option| option.strip_prefix(LIBRARY_PATH));
    let usual = format!(
        "{}:{USUAL_PLACES}",
        facts.variable("LD_LIBRARY_PATH").unwrap_or_default()
    );
    let paths: Vec<_> = match named {
        Some(path) => vec![path.to_owned()],
        None => {
            let places = places.unwrap_or(&usual).split(':');
            places
                .filter(|place| place.starts_with('/'))
                .map(|place| format!("{place}/libmesos.so"))
                .collect()
        }
    };
    let found = join_all(paths.iter().map(|path| scheduler.context.stat_target(path))).await;
    if paths.is_empty() || !found.iter().all(|stat| matches!(stat, Ok(None))) {
        return;
    }
    let was_removed = facts.replaced.iter().find(|file| file.contains("libmesos"));
    if named.is_some() || places.is_some() {
        findings.faults.push(format!(
            "there is no {}. Install Mesos there",
            paths.join(" or ")
        ));
    } else if let Some(file) = was_removed {
        findings
            .faults
            .push(format!("{file} is gone. Install Mesos again"));
    } else if scheduler.vars.is_none() {
        findings
            .warnings
            .push("libmesos.so is in none of the usual places".to_owned());
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn the_names_come_from_both_addresses() {
        let flags = Flags::parse_line(
            "-zk_endpoints=zk1:2181,10.0.0.1:2181,[::1]:2181, -mesos_master_address=zk://a:b@zk1:2181,zk2:2181/mesos",
        );
        assert_eq!(zookeeper_names(&flags), ["zk1", "zk2"]);
    }

    #[test]
    fn the_replica_needs_an_address_of_the_host_that_others_reach() {
        for (variables, knows_address, is_fault, is_loopback) in [
            (&[][..], true, false, true),
            (&[], false, false, false),
            (&[(ADDRESS, "0.0.0.0")], true, false, true),
            (&[(ADDRESS, "10.70.0.21")], true, false, false),
            (&[(ADDRESS, "10.70.0.42")], false, true, false),
            (&[(ADDRESS, "10.70.0.21 ")], true, true, false),
            (&[(ADDRESS, "127.0.0.1")], false, false, true),
            (&[(ADVERTISED, "192.0.2.1")], true, false, false),
        ] {
            let facts = HostFacts {
                environment: variables
                    .iter()
                    .map(|(name, value)| ((*name).to_owned(), (*value).to_owned()))
                    .collect(),
                knows_address,
                addresses: vec![Ipv4Addr::new(10, 70, 0, 21)],
                own_name: Some(("aurora1".to_owned(), Ipv4Addr::new(127, 0, 1, 1))),
                ..HostFacts::default()
            };
            let mut findings = Findings::default();
            check_address(&facts, "flags", &mut findings);
            let found = (
                !findings.faults.is_empty(),
                findings.among_machines.is_some(),
            );
            assert_eq!(found, (is_fault, is_loopback), "{variables:?}");
        }
    }
}
