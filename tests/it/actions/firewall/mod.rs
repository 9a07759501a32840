//! The firewall actions on real rules in network namespaces: who can connect during a block, and
//! which rules remain afterwards.

pub mod net;

use std::{
    io::{Read as _, Write as _},
    net::TcpStream,
    path::Path,
    sync::Arc,
};

use super::predict;
use actions::{
    Environment, Secrets, Sink, StopSignal, attempt, check,
    kinds::{Firewall, Port},
};
use net::{Net, OPERATOR, OUTSIDE, PEER, firewalld, possible};
use runbook::{
    inventory::{Inventory, inventory_yaml, load_inventory},
    kind::Kind,
    model::{HostName, LOCAL, StepId},
    text::Text,
};
use session::{
    ActionPrediction, ActionRequest, AttemptId, CheckPurpose, CheckRequest, EarlierOutputs,
    Finding, Outcome, Report,
};

const HTTP: u16 = 8081;
const LIBPROCESS: u16 = 8083;
const SESSION: &str = "20260301-040506-west-abcd";
const OTHER: &str = "20260301-040506-west-bcde";

/// The site's existing rules. In both address families, the rules that accept established
/// connections come first.
const FOREIGN: &str = "
nft add table inet site
nft 'add chain inet site input { type filter hook input priority -20; policy accept; }'
nft add rule inet site input ct state established,related accept
nft add rule inet site input tcp dport 22 accept comment \"ours\"
for tables in iptables ip6tables; do
    $tables -N site
    $tables -A site -p tcp --dport 23 -j DROP
    $tables -A INPUT -m conntrack --ctstate RELATED,ESTABLISHED -j ACCEPT -m comment --comment \"the site's own\"
    $tables -A INPUT -j site
done
";

fn inventory(firewall: &str) -> Inventory {
    let text = format!(
        "format: 1
cluster: {{ name: west, vars: {{}} }}
{}
groups:
  schedulers:
    hosts:
      - {{ name: s1, reach: local, vars: {{ http_at: \"10.77.0.1:{HTTP}\", worse: \"10.77.0.1:{HTTP}\" }} }}
      - {{ name: s2, reach: local, vars: {{ http_at: \"peer.example:{HTTP}\", worse: \"no-such-peer.invalid:{HTTP}\" }} }}
  elsewhere: {{ hosts: [{{ name: out, reach: local }}] }}
",
        if firewall == "null" { String::new() } else { format!("firewall: {firewall}") }
    );
    load_inventory("west.yaml", text.as_bytes()).unwrap_or_else(|problems| panic!("{problems}"))
}

/// A host with two listening ports and its own rules, and a `World` in which it is `s1`.
struct Bench {
    net: Net,
    world: Environment,
    before: String,
}

impl Bench {
    fn new(firewall: &str) -> Self {
        let mut net = Net::new();
        if firewall.contains("firewalld") {
            net.run_firewalld(&[HTTP, LIBPROCESS]);
        }
        net.shell(FOREIGN);
        net.listen(HTTP);
        net.listen(LIBPROCESS);
        let stub = Path::new(crate::binary());
        let mut world = Environment::with_stub(
            Arc::new(inventory(firewall)),
            Secrets::default(),
            Some(stub),
        );
        world.hosts = world
            .hosts
            .with_host(Arc::new(net.as_host("s1")))
            .with_host(Arc::new(net.machine("out", OUTSIDE)))
            .with_host(Arc::new(net.machine(LOCAL, OPERATOR)));
        let before = net.rules();
        Self { net, world, before }
    }

    async fn act(&self, firewall: Firewall) -> Outcome {
        let order = ActionRequest {
            attempt: AttemptId(1),
            step: StepId::from("block"),
            host: HostName::from("s1"),
            kind: Kind::from(firewall),
            guards: Vec::new(),
            waived_guards: Vec::new(),
            awaited: Vec::new(),
            earlier_outputs: EarlierOutputs::new(),
            timeout_ms: 120_000,
        };
        attempt(&self.world, &order, &Sink::none(), &StopSignal::never()).await
    }

    async fn done(&self, firewall: Firewall) -> Report {
        match self.act(firewall).await {
            Outcome::Done(report) => report,
            other => panic!("{other:?}"),
        }
    }

    async fn refused(&self, firewall: Firewall) -> String {
        match self.act(firewall).await {
            Outcome::Refused { why, .. } => why,
            other => panic!("{other:?}"),
        }
    }

    async fn check(&self, kind: Kind) -> Report {
        let purpose = CheckPurpose::Happened {
            attempt: AttemptId(1),
        };
        let host = HostName::from("s1");
        check(
            &self.world,
            &CheckRequest {
                purpose,
                host,
                kind,
                earlier_outputs: EarlierOutputs::new(),
                delay_ms: 0,
                timeout_ms: 60_000,
            },
        )
        .await
    }

    async fn block_status(&self, session: &str) -> (Finding, Finding) {
        let blocked = self.check(Kind::from(blocked(session))).await.finding;
        (blocked, self.check(Kind::from(open(session))).await.finding)
    }

    async fn predict(&self, firewall: Firewall) -> ActionPrediction {
        predict(
            &self.world,
            &HostName::from("s1"),
            &Kind::from(firewall),
            &EarlierOutputs::new(),
            &[],
        )
        .await
    }

    fn gets_in(&self, who: usize, port: u16) -> [bool; 2] {
        Net::at(who, port).map(|to| match self.net.connect(who, to) {
            Ok(mut stream) => echoes(&mut stream),
            Err(error) => {
                assert_eq!(error.kind(), std::io::ErrorKind::ConnectionRefused, "crisp");
                false
            }
        })
    }

    fn everybody_gets_in(&self) {
        for who in [OUTSIDE, PEER, OPERATOR] {
            assert_eq!(self.gets_in(who, HTTP), [true, true], "{who}");
        }
    }

    fn only_those_inside_get_in(&self) {
        assert_eq!(self.gets_in(OUTSIDE, HTTP), [false, false]);
        for who in [PEER, OPERATOR] {
            assert_eq!(self.gets_in(who, HTTP), [true, true], "{who}");
        }
        for own in ["127.0.0.1", "[::1]", "10.77.0.1", "[fd77:0::1]"] {
            assert!(
                echoes(&mut self.net.connect_inside(&format!("{own}:{HTTP}")).unwrap()),
                "{own}"
            );
        }
        for who in [OUTSIDE, PEER, OPERATOR] {
            assert_eq!(self.gets_in(who, LIBPROCESS), [true, true], "{who}");
        }
    }
}

fn echoes(stream: &mut TcpStream) -> bool {
    let mut bytes = [0; 2];
    stream.write_all(b"hi").is_ok() && stream.read_exact(&mut bytes).is_ok() && bytes == *b"hi"
}

fn port() -> Text {
    Text(format!("10.77.0.1:{HTTP}"))
}

fn block(session: &str) -> Firewall {
    Firewall::Block {
        port: port(),
        peers_var: "http_at".to_owned(),
        allow: Vec::new(),
        session: Text::from(session),
    }
}

fn unblock(session: &str) -> Firewall {
    Firewall::Unblock {
        port: port(),
        session: Text::from(session),
    }
}

fn blocked(session: &str) -> Firewall {
    Firewall::Blocked {
        port: port(),
        session: Text::from(session),
    }
}

fn open(session: &str) -> Firewall {
    Firewall::Open {
        port: port(),
        session: Text::from(session),
    }
}

fn managed(manager: &str) -> String {
    format!("{{ manager: {manager}, allow: [10.77.2.0/24, \"fd77:2::2\"], outside: out }}")
}

/// A command that removes a block by hand, and one that adds a rule which bypasses the block.
fn by_someone_else(manager: &str) -> (&'static str, Option<&'static str>) {
    match manager {
        "nftables" => {
            ("nft delete table inet $(nft list tables | sed -n 's/^table inet \\(firstlight_.*\\)/\\1/p')", None)
        }
        _ => (
            "for t in iptables ip6tables; do c=$($t -S INPUT | sed -n 's/.*-j \\(firstlight-.*\\)/\\1/p');
             $t -D INPUT 1; $t -F $c; $t -X $c; done",
            Some("iptables -I INPUT 1 -p tcp --dport 8081 -j ACCEPT"),
        ),
    }
}

async fn check_block_and_unblock(manager: &str) {
    let bench = Bench::new(&managed(manager));
    bench.everybody_gets_in();
    assert_eq!(
        bench.block_status(SESSION).await,
        (Finding::Fails, Finding::Holds)
    );
    let mut old = Net::at(OUTSIDE, HTTP).map(|to| bench.net.connect(OUTSIDE, to).unwrap());
    let mut kept = Net::at(OPERATOR, HTTP).map(|to| bench.net.connect(OPERATOR, to).unwrap());
    assert!(old.iter_mut().chain(&mut kept).all(echoes));

    // The predicted commands work when a person types them.
    let foreseen = bench.predict(block(SESSION)).await;
    assert_eq!(foreseen.possible, Finding::Holds, "{foreseen:?}");
    assert_eq!(
        bench.net.rules(),
        bench.before,
        "a prediction changed something"
    );
    let by_hand: Vec<String> = foreseen
        .details
        .into_iter()
        .filter(|line| !line.starts_with("allowed: "))
        .collect();
    bench.net.shell(&by_hand.join("\n"));
    assert_eq!(
        bench.block_status(SESSION).await,
        (Finding::Holds, Finding::Fails)
    );
    bench.only_those_inside_get_in();
    let undone = bench.predict(unblock(SESSION)).await;
    bench.net.shell(&undone.details.join("\n"));
    assert_eq!(bench.net.rules(), bench.before);

    let report = bench.done(block(SESSION)).await;
    assert!(
        report
            .seen
            .contains("10.77.1.2, 10.77.2.0/24, fd77:1::2, fd77:2::2"),
        "{}",
        report.seen
    );
    assert_eq!(
        bench.block_status(SESSION).await,
        (Finding::Holds, Finding::Fails)
    );
    bench.only_those_inside_get_in();
    assert!(
        !old.iter_mut().any(echoes),
        "an open connection from outside goes on"
    );
    assert!(
        kept.iter_mut().all(echoes),
        "an open connection of the operator was cut"
    );
    probes(&bench).await;

    // Blocking twice changes nothing.
    let once = bench.net.rules();
    assert!(
        once.contains(SESSION),
        "the rules do not say whose they are"
    );
    bench.done(block(SESSION)).await;
    assert_eq!(bench.net.rules(), once);

    // Another session has rules of its own.
    let seen = bench.done(block(OTHER)).await.seen;
    assert!(seen.contains("not from this session"), "{seen}");
    assert_eq!(
        bench.block_status(SESSION).await,
        (Finding::Holds, Finding::Fails)
    );
    bench.done(unblock(OTHER)).await;
    assert_eq!(bench.net.rules(), once);
    assert_eq!(
        bench.block_status(OTHER).await,
        (Finding::Fails, Finding::Holds)
    );

    let seen = bench.done(unblock(SESSION)).await.seen;
    assert!(seen.starts_with("removed this session's rules"), "{seen}");
    assert_eq!(bench.net.rules(), bench.before);
    assert_eq!(
        bench.block_status(SESSION).await,
        (Finding::Fails, Finding::Holds)
    );
    bench.everybody_gets_in();

    // Rules that are already gone are reported, but are not an error.
    let seen = bench.done(unblock(SESSION)).await.seen;
    assert!(seen.contains("someone has removed them"), "{seen}");
    bench.done(block(SESSION)).await;
    let (away, before) = by_someone_else(manager);
    if let Some(before) = before {
        bench.net.shell(before);
        assert_eq!(
            bench.block_status(SESSION).await,
            (Finding::Unknown, Finding::Fails)
        );
        bench.net.shell(&before.replace("-I INPUT 1", "-D INPUT"));
    }
    bench.net.shell(away);
    assert_eq!(
        bench.block_status(SESSION).await,
        (Finding::Fails, Finding::Holds)
    );
    let seen = bench.done(unblock(SESSION)).await.seen;
    assert!(seen.contains("someone has removed them"), "{seen}");
    assert_eq!(bench.net.rules(), bench.before);
    if manager == "iptables" {
        foreign_rules(&bench).await;
    }
    check_partial_blocks(&bench, manager).await;
    refusals(&bench).await;
}

/// Probes the port from outside and from the operator's machine.
async fn probes(bench: &Bench) {
    let (out, oper) = (
        Text(format!("10.77.0.1:{HTTP}")),
        Text(format!("10.77.2.1:{HTTP}")),
    );
    let local = || Text::from(LOCAL);
    let from = || Text::from("elsewhere");
    let shut = |open| {
        Kind::from(Port::ShutFrom {
            at: out.clone(),
            from: from(),
            open,
        })
    };
    let cases = [
        (
            Kind::from(Port::OpenFrom {
                at: oper.clone(),
                from: local(),
            }),
            Finding::Holds,
        ),
        (
            Kind::from(Port::OpenFrom {
                at: out.clone(),
                from: Text::from("out"),
            }),
            Finding::Fails,
        ),
        (
            Kind::from(Port::OpenFrom {
                at: out.clone(),
                from: Text::from("nobody"),
            }),
            Finding::Unknown,
        ),
        (shut(None), Finding::Holds),
        (shut(Some(oper.clone())), Finding::Holds),
        (
            shut(Some(Text(format!("10.77.2.1:{}", HTTP + 1)))),
            Finding::Unknown,
        ),
        // A probe that cannot run says nothing about the firewall.
        (
            Kind::from(Port::ShutFrom {
                at: Text::from("no-such-host.invalid:8081"),
                from: from(),
                open: Some(oper.clone()),
            }),
            Finding::Unknown,
        ),
        (
            Kind::from(Port::ShutFrom {
                at: Text(format!("10.77.0.1:{LIBPROCESS}")),
                from: from(),
                open: Some(oper.clone()),
            }),
            Finding::Fails,
        ),
    ];
    for (kind, wanted) in cases {
        let report = bench.check(kind.clone()).await;
        assert_eq!(report.finding, wanted, "{kind:?}: {}", report.seen);
    }
    // A timeout counts as blocked only if an allowed machine can connect.
    bench.net.shell(&format!(
        "nft insert rule inet site input ip saddr 10.77.0.2 tcp dport {HTTP} drop"
    ));
    assert_eq!(bench.check(shut(None)).await.finding, Finding::Unknown);
    let report = bench.check(shut(Some(oper))).await;
    assert_eq!(report.finding, Finding::Holds, "{}", report.seen);
    bench.net.shell(
        "nft delete rule inet site input handle $(nft -a list chain inet site input | sed -n 's/.* drop # handle //p')",
    );
}

/// If its table contains an nftables rule, iptables lists none of the table and still exits with
/// success.
async fn foreign_rules(bench: &Bench) {
    bench.done(block(SESSION)).await;
    let blocked = bench.net.rules();
    bench
        .net
        .shell("nft add rule ip filter INPUT ct state established accept");
    assert_eq!(
        bench.block_status(SESSION).await,
        (Finding::Unknown, Finding::Unknown)
    );
    let outcome = bench.act(unblock(SESSION)).await;
    let (Outcome::Refused { why, .. } | Outcome::Failed { why, .. }) = outcome else {
        panic!("{outcome:?}")
    };
    assert!(why.contains("is incompatible"), "{why}");
    bench.net.shell(
        "nft delete rule ip filter INPUT handle $(nft -a list chain ip filter INPUT | sed -n 's/.*established accept # handle //p')",
    );
    assert_eq!(bench.net.rules(), blocked);
    bench.done(unblock(SESSION)).await;
    assert_eq!(bench.net.rules(), bench.before);
}

/// A partial block does not count as blocked, but unblocking still removes all of it.
async fn check_partial_blocks(bench: &Bench, manager: &str) {
    let breaks: &[&str] = match manager {
        "nftables" => &[
            "nft flush chain inet $(nft list tables | sed -n 's/^table inet \\(firstlight_.*\\)/\\1/p') input",
        ],
        _ => &[
            "iptables -D INPUT 1",
            "ip6tables -F $(ip6tables -S INPUT | sed -n 's/.*-j \\(firstlight-.*\\)/\\1/p')",
            "c=$(iptables -S INPUT | sed -n 's/.*-j \\(firstlight-.*\\)/\\1/p'); iptables -D INPUT 1; iptables -F $c; iptables -X $c",
        ],
    };
    for line in breaks {
        bench.done(block(SESSION)).await;
        bench.net.shell(line);
        assert_eq!(
            bench.block_status(SESSION).await,
            (Finding::Fails, Finding::Fails),
            "{line}"
        );
        bench.done(unblock(SESSION)).await;
        assert_eq!(bench.net.rules(), bench.before, "{line}");
    }
}

/// Invalid or dangerous requests are refused before anything is changed.
async fn refusals(bench: &Bench) {
    let with = |peers_var: &str, allow: &str, session: &str| Firewall::Block {
        port: port(),
        peers_var: peers_var.to_owned(),
        allow: vec![Text::from(allow)],
        session: Text::from(session),
    };
    for (firewall, wanted) in [
        (
            with("worse", "", SESSION),
            "cannot resolve no-such-peer.invalid",
        ),
        (with("missing", "", SESSION), "has no variable `missing`"),
        (
            with("http_at", "0.0.0.0/0", SESSION),
            "would allow everybody",
        ),
        (
            with("http_at", "a b", SESSION),
            "is not an address, a network or a name",
        ),
        (
            with("http_at", "", "a\"; flush ruleset"),
            "cannot be used in a firewall rule",
        ),
    ] {
        let why = bench.refused(firewall).await;
        assert!(why.contains(wanted), "{why}");
    }
    // Without permission to list the rules, nothing is changed and the status is unknown.
    let mut nobody = bench.net.as_host("s1");
    nobody.before = [
        "setpriv",
        "--reuid=65534",
        "--regid=65534",
        "--clear-groups",
        "--inh-caps=-all",
    ]
    .map(str::to_owned)
    .into();
    let mut world = bench.world.clone();
    world.hosts = world.hosts.with_host(Arc::new(nobody));
    let other = Bench {
        net: Net::new(),
        world,
        before: String::new(),
    };
    let predicted = other.predict(block(SESSION)).await;
    assert!(
        predicted.possible == Finding::Fails && predicted.summary.contains("`sudo: root`"),
        "{predicted:?}"
    );
    for firewall in [block(SESSION), unblock(SESSION)] {
        let why = other.refused(firewall).await;
        assert!(
            why.to_lowercase().contains("permi") || why.contains("root"),
            "{why}"
        );
    }
    assert_eq!(
        other.block_status(SESSION).await,
        (Finding::Unknown, Finding::Unknown)
    );
    assert_eq!(bench.net.rules(), bench.before);
}

#[test]
fn inventory_exposes_the_firewall_manager_and_outside_host() {
    let custom = "{ manager: custom, block: [b], unblock: [u], status: [s, '{{ host.http_at }}'] }";
    for (firewall, told) in [
        (managed("iptables"), ("iptables", "out")),
        (custom.to_owned(), ("custom", "none")),
        ("null".to_owned(), ("none", "none")),
    ] {
        let found = inventory(&firewall);
        let var = |name: &str| found.cluster_var(name).unwrap();
        assert_eq!(
            (
                var("firewall").as_str().unwrap(),
                var("outside").as_str().unwrap()
            ),
            told
        );
        let again = load_inventory("again.yaml", inventory_yaml(&found).as_bytes());
        assert_eq!(again.unwrap_or_else(|problems| panic!("{problems}")), found);
    }
}

/// Through sudo, only a script that is still attached to the connection can see the operator's address.
#[tokio::test]
async fn a_block_is_refused_only_if_the_operator_address_is_seen_to_change() {
    if !possible() {
        return;
    }
    let mut bench = Bench::new("{ manager: nftables }");
    let mut inventory = serde_json::to_value(&*bench.world.inventory).unwrap();
    inventory["groups"]["schedulers"]["hosts"][0]["reach"] =
        serde_json::json!({ "ssh": { "to": "s1" } });
    bench.world.inventory = Arc::new(serde_json::from_value(inventory).unwrap());
    for (later, is_set) in [("10.77.2.3", false), ("", true)] {
        let mut host = bench.net.as_host("s1");
        let connection = format!(
            "case $* in *'--- you'*) SSH_CONNECTION=10.77.2.2;; *) SSH_CONNECTION={later};; esac; \
             export SSH_CONNECTION; exec \"$@\""
        );
        // In its own PID namespace, a script has no parents to ask.
        host.before = ["unshare", "--pid", "--fork", "sh", "-c", &connection, "sh"]
            .map(str::to_owned)
            .into();
        bench.world.hosts = bench.world.hosts.with_host(Arc::new(host));
        let outcome = bench.act(block(SESSION)).await;
        match &outcome {
            Outcome::Refused { why, .. } => {
                assert!(!is_set && why.contains("another address"), "{why}");
            }
            _ => assert!(is_set && matches!(outcome, Outcome::Done(_)), "{outcome:?}"),
        }
    }
}

#[tokio::test]
#[ignore = "long"]
async fn nftables_blocks_only_outsiders() {
    if possible() {
        check_block_and_unblock("nftables").await;
    }
}

#[tokio::test]
#[ignore = "long"]
async fn iptables_blocks_only_outsiders() {
    if possible() {
        check_block_and_unblock("iptables").await;
    }
}

/// Each `firewall-cmd` call is slow, so this skips the full [`story`]. The passthrough rules are
/// those of iptables.
#[tokio::test]
#[ignore = "long"]
async fn firewalld_blocks_outsiders_until_it_is_reloaded() {
    if !possible() || !firewalld() {
        return;
    }
    let bench = Bench::new(&managed("firewalld"));
    bench.everybody_gets_in();
    bench.done(block(SESSION)).await;
    assert_eq!(
        bench.block_status(SESSION).await,
        (Finding::Holds, Finding::Fails)
    );
    bench.only_those_inside_get_in();
    let seen = bench.done(unblock(SESSION)).await.seen;
    assert!(seen.starts_with("removed this session's rules"), "{seen}");
    assert_eq!(bench.net.rules(), bench.before);
    // The commands shown for doing it by hand have the same effect.
    let by_hand = bench.predict(block(SESSION)).await.details;
    let by_hand: Vec<String> = by_hand
        .into_iter()
        .filter(|line| !line.starts_with("allowed: "))
        .collect();
    bench.net.shell(&by_hand.join("\n"));
    bench.only_those_inside_get_in();
    // A reload drops the passthrough rules.
    bench.net.shell("firewall-cmd --reload");
    assert_eq!(
        bench.block_status(SESSION).await,
        (Finding::Fails, Finding::Holds)
    );
    let seen = bench.done(unblock(SESSION)).await.seen;
    assert!(seen.contains("someone has removed them"), "{seen}");
    bench.everybody_gets_in();
}

#[tokio::test]
async fn custom_firewall_commands_receive_the_allowed_addresses() {
    if !possible() {
        return;
    }
    let bench = Bench::new(
        "{ manager: custom, allow: [10.77.2.2],
           block: [sh, -c, 'for a in $FIRSTLIGHT_ALLOW; do case $a in *:*) ;; *) l=$l$a,;; esac; done;
             nft add table inet own && nft \"add chain inet own in { type filter hook input priority 0; }\" &&
             nft \"add rule inet own in iifname != lo ip saddr != { ${l%,} } tcp dport $FIRSTLIGHT_PORT reject with tcp reset comment \\\"$FIRSTLIGHT_SESSION\\\"\"'],
           unblock: [sh, -c, 'nft delete table inet own'],
           status: [sh, -c, 'x=$(nft list tables) || exit 1; case $x in *own*) exit 0;; esac; exit 3'] }",
    );
    assert_eq!(
        bench.block_status(SESSION).await,
        (Finding::Fails, Finding::Holds)
    );
    bench.done(block(SESSION)).await;
    assert_eq!(
        bench.block_status(SESSION).await,
        (Finding::Holds, Finding::Fails)
    );
    assert_eq!(
        [OUTSIDE, PEER, OPERATOR].map(|who| bench.gets_in(who, HTTP)[0]),
        [false, true, true]
    );
    assert!(bench.net.rules().contains(SESSION));
    bench.done(unblock(SESSION)).await;
    assert_eq!(bench.net.rules(), bench.before);
    assert!(matches!(
        bench.act(unblock(SESSION)).await,
        Outcome::Failed { .. }
    ));
}
