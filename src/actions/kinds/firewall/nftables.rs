//! nftables: one table per session, created and replaced in a single transaction.

use super::{
    InspectedRules, RulesState,
    allowed::AllowList,
    shell::{COMMON, FirewallScript, INSPECT, RULES, WAS_GONE},
};
use runbook::inventory::{FirewallRuleName, firewall::OWN_PREFIX};

/// Before the usual filters (0), so that a filter that drops packets does not suppress the reset. The order
/// does not matter for filters that accept, because one rejection is enough.
const PRIORITY: i32 = -10;

const FUNCTIONS: &str = include_str!("nftables.sh");

/// Returns the rules. The table is first created and then deleted, so that deleting never fails.
fn rules(name: &FirewallRuleName, allowed: &AllowList) -> String {
    let (table, port) = (name.table(), name.port);
    let allow = allowed.nets.iter().map(|net| {
        let family = if net.address.is_ipv4() { "ip" } else { "ip6" };
        format!("\t\t{family} saddr {net} accept\n")
    });
    format!(
        "add table inet {table}\ndelete table inet {table}\ntable inet {table} {{\n\tchain input {{\n\
         \t\ttype filter hook input priority {PRIORITY}; policy accept;\n\
         \t\ttcp dport != {port} accept\n\t\tiifname \"lo\" accept\n{}\
         \t\ttcp dport {port} reject with tcp reset comment \"{}\"\n\t}}\n}}\n",
        allow.collect::<String>(),
        name.nft_comment(),
    )
}

/// Creates a script. `extra_args` follow the arguments that every script has.
fn script(main: &str, name: &FirewallRuleName, extra_args: &[&str]) -> FirewallScript {
    let (table, earlier) = (name.table(), name.legacy_table());
    FirewallScript::new(
        &[COMMON, FUNCTIONS, main],
        &[&[&*table, &earlier], extra_args].concat(),
    )
}

pub fn block(name: &FirewallRuleName, allowed: &AllowList) -> FirewallScript {
    let client = allowed.client.as_deref().unwrap_or_default();
    let mut script = script("block", name, &[client]);
    let rules = rules(name, allowed);
    script.by_hand = std::iter::once("nft -f - <<'END'")
        .chain(rules.lines())
        .chain(["END"])
        .map(|line| line.replace('\t', "  "))
        .collect();
    script.stdin = Some(rules);
    script
}

pub fn rehearse_block(name: &FirewallRuleName, allowed: &AllowList) -> FirewallScript {
    let mut script = script("rehearse", name, &[]);
    script.stdin = Some(rules(name, allowed));
    script
}

pub fn unblock(name: &FirewallRuleName) -> FirewallScript {
    let mut script = script("unblock", name, &[]);
    script.by_hand = vec![format!("nft delete table inet {}", name.table())];
    script
}

pub fn inspect(name: &FirewallRuleName) -> FirewallScript {
    script(INSPECT, name, &[])
}

/// Parses the output of a script.
pub fn parse_rules(name: &FirewallRuleName, text: &str) -> Result<InspectedRules, String> {
    let mut lines = text
        .lines()
        .skip_while(|line| *line != RULES)
        .map(str::trim);
    if lines.next().is_none() {
        return Err("the host did not print its rules".to_owned());
    }
    let (mut has_table, mut listed, mut others) = (false, Vec::new(), Vec::new());
    for line in lines.filter(|line| !line.is_empty() && *line != WAS_GONE) {
        match line.strip_prefix("table inet ") {
            Some(table) if table == name.table() || table == name.legacy_table() => {
                has_table = true;
            }
            Some(table)
                if table.starts_with(OWN_PREFIX) && table.ends_with(&format!("_{}", name.port)) =>
            {
                others.push(format!("table inet {table}"));
            }
            _ => listed.push(line),
        }
    }
    let reject_rule = format!("tcp dport {} reject with tcp reset", name.port);
    let rules_state = if !has_table {
        RulesState::Absent
    } else if listed
        .iter()
        .any(|line| line.starts_with("flags") && line.contains("dormant"))
    {
        RulesState::Incomplete("the table is disabled (dormant)".to_owned())
    } else if !listed.iter().any(|line| line.contains("hook input")) {
        RulesState::Incomplete("no traffic goes through the table".to_owned())
    } else if !listed.iter().any(|line| line.starts_with(&reject_rule)) {
        RulesState::Incomplete("the rule that blocks is missing".to_owned())
    } else {
        RulesState::Active
    };
    Ok(InspectedRules {
        rules_state,
        other_blocks: others,
    })
}
