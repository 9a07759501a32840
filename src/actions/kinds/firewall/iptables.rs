//! iptables and ip6tables: one chain per session with one jump to it, first in `INPUT`.
//!
//! Each address family is changed by one `iptables-restore --noflush`, which applies all rules or none.
//! firewalld applies them one by one; there the jump is added last and removed first, so that an incomplete
//! chain is never active.

use std::collections::BTreeSet;

use super::{
    InspectedRules, RulesState,
    allowed::AllowList,
    shell::{COMMON, FirewallScript, INSPECT},
};
use runbook::inventory::{FirewallManager, FirewallRuleName, firewall::OWN_PREFIX};

/// Creates a script with the functions for this manager. `extra_args` follow the arguments that every script has.
fn script(
    manager: &FirewallManager,
    main: &str,
    name: &FirewallRuleName,
    extra_args: &[&str],
) -> FirewallScript {
    let functions = match manager {
        FirewallManager::Firewalld => include_str!("firewalld.sh"),
        _ => include_str!("iptables.sh"),
    };
    let (chain, port, comment) = (name.chain(), name.port.to_string(), name.comment());
    FirewallScript::new(
        &[COMMON, include_str!("chains.sh"), functions, main],
        &[&[&*chain, &port, &comment], extra_args].concat(),
    )
}

/// The program of each address family, and firewalld's name for the family.
const FAMILIES: [(&str, &str); 2] = [("iptables", "ipv4"), ("ip6tables", "ipv6")];

/// Returns the rules of one family's chain.
fn rules(name: &FirewallRuleName, allowed: &AllowList, is_ipv4: bool) -> Vec<String> {
    let chain = name.chain();
    let nets = allowed
        .nets
        .iter()
        .filter(|net| net.address.is_ipv4() == is_ipv4);
    std::iter::once(format!("-A {chain} -i lo -j RETURN"))
        .chain(nets.map(|net| format!("-A {chain} -s {net} -j RETURN")))
        .chain([format!(
            "-A {chain} -p tcp -j REJECT --reject-with tcp-reset"
        )])
        .collect()
}

fn jump_rule(name: &FirewallRuleName) -> String {
    format!(
        "-p tcp -m tcp --dport {} -m comment --comment \"{}\" -j {}",
        name.port,
        name.comment(),
        name.chain()
    )
}

pub fn block(
    manager: &FirewallManager,
    name: &FirewallRuleName,
    allowed: &AllowList,
) -> FirewallScript {
    let client = allowed.client.as_deref().unwrap_or_default();
    let bodies = [true, false].map(|four| rules(name, allowed, four));
    let [four, six] = bodies.each_ref().map(|body| body.join("\n"));
    let mut script = script(manager, "block", name, &[client, &four, &six]);
    let chain = name.chain();
    for (mut rules, (program, ipv)) in bodies.into_iter().zip(FAMILIES) {
        rules.push(format!("-I INPUT 1 {}", jump_rule(name)));
        let lines = &mut script.by_hand;
        if matches!(manager, FirewallManager::Firewalld) {
            rules.insert(0, format!("-N {chain}"));
            lines.extend(
                rules.iter().map(|rule| {
                    format!("firewall-cmd --direct --passthrough {ipv} -t filter {rule}")
                }),
            );
        } else {
            lines.extend([
                format!("{program}-restore --noflush <<'END'"),
                "*filter".to_owned(),
                format!(":{chain} - [0:0]"),
            ]);
            lines.extend(rules);
            lines.extend(["COMMIT", "END"].map(str::to_owned));
        }
    }
    script
}

pub fn unblock(manager: &FirewallManager, name: &FirewallRuleName) -> FirewallScript {
    let (mut script, chain) = (script(manager, "unblock", name, &[]), name.chain());
    for (program, ipv) in FAMILIES {
        let program = match manager {
            FirewallManager::Firewalld => &format!("firewall-cmd --direct --passthrough {ipv}"),
            _ => program,
        };
        let rules = [
            format!("-D INPUT {}", jump_rule(name)),
            format!("-F {chain}"),
            format!("-X {chain}"),
        ];
        script
            .by_hand
            .extend(rules.map(|rule| format!("{program} -t filter {rule}")));
    }
    script
}

/// Reading the rules needs the same programs and the same privilege as setting them.
pub fn rehearse_block(manager: &FirewallManager, name: &FirewallRuleName) -> FirewallScript {
    script(manager, "exit_unless_readable", name, &[])
}

pub fn inspect(manager: &FirewallManager, name: &FirewallRuleName) -> FirewallScript {
    script(manager, INSPECT, name, &[])
}

/// The relevant rules of one family.
#[derive(Default)]
struct Family<'a> {
    number: &'a str,
    input: Vec<&'a str>,
    own: Vec<&'a str>,
}

/// Parses the output of a script.
pub fn parse_rules(name: &FirewallRuleName, text: &str) -> Result<InspectedRules, String> {
    if !text.lines().any(|line| line == "--- end") {
        return Err("the host did not print all of its rules".to_owned());
    }
    let mut families: Vec<Family<'_>> = Vec::new();
    let mut in_own_section = false;
    for line in text.lines() {
        if let Some(number) = line.strip_prefix("--- family ") {
            families.push(Family {
                number,
                ..Family::default()
            });
            in_own_section = false;
        } else if line == "--- own" {
            in_own_section = true;
        } else if let Some(family) = families.last_mut() {
            if in_own_section {
                family.own.push(line);
            } else {
                family.input.push(line);
            }
        }
    }
    let states: Vec<RulesState> = families
        .iter()
        .map(|family| rules_state(name, family))
        .collect();
    let others: BTreeSet<String> = families
        .iter()
        .flat_map(|family| other_blocks(name, family))
        .collect();
    Ok(InspectedRules {
        rules_state: worst_state(states),
        other_blocks: others.into_iter().collect(),
    })
}

/// Combines the states of the address families.
fn worst_state(states: Vec<RulesState>) -> RulesState {
    if states.iter().all(|state| *state == RulesState::Absent) {
        return RulesState::Absent;
    }
    match states.into_iter().max_by_key(severity) {
        Some(RulesState::Absent) | None => {
            RulesState::Incomplete("they are missing for IPv4 or for IPv6".to_owned())
        }
        Some(state) => state,
    }
}

fn severity(rules_state: &RulesState) -> u8 {
    match rules_state {
        RulesState::Active => 0,
        RulesState::Shadowed(_) => 1,
        RulesState::Incomplete(_) | RulesState::Absent => 2,
    }
}

fn rules_state(name: &FirewallRuleName, family: &Family<'_>) -> RulesState {
    let chain = name.chain();
    if !family.own.iter().any(|line| line.contains(&chain)) {
        return RulesState::Absent;
    }
    let (chain_prefix, port) = (format!("-A {chain} "), format!("--dport {} ", name.port));
    let is_jump = |line: &str| line.ends_with(&format!(" -j {chain}")) && line.contains(&port);
    let (number, mut rules) = (family.number, family.own.iter());
    if !rules.clone().any(|line| {
        line.starts_with(&chain_prefix) && line.ends_with("-j REJECT --reject-with tcp-reset")
    }) {
        return RulesState::Incomplete(format!("IPv{number}: the rule that blocks is missing"));
    }
    if !rules.any(|line| line.starts_with("-A INPUT ") && is_jump(line)) {
        return RulesState::Incomplete(format!("IPv{number}: no traffic goes through the chain"));
    }
    // The blocks of other sessions only reject, so they may come first.
    let mut earlier_rules = family.input.iter().take_while(|line| !is_jump(line));
    match earlier_rules.find(|line| !line.contains(&format!(" -j {OWN_PREFIX}-"))) {
        None => RulesState::Active,
        Some(first) => RulesState::Shadowed(format!(
            "another rule of IPv{number} comes before them: {first}"
        )),
    }
}

/// Returns the jumps to other blocks of the same port.
fn other_blocks(name: &FirewallRuleName, family: &Family<'_>) -> Vec<String> {
    let (own_jump, port) = (
        format!(" -j {}", name.chain()),
        format!("--dport {} ", name.port),
    );
    family
        .own
        .iter()
        .filter(|line| {
            line.starts_with("-A INPUT ") && line.contains(&port) && !line.ends_with(&own_jump)
        })
        .filter_map(|line| {
            line.rsplit(" -j ")
                .next()
                .map(|chain| format!("chain {chain}"))
        })
        .collect()
}
