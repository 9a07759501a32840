//! Inventories: ssh settings, the commands for working by hand, and names of firewall rules.

use runbook::{
    inventory::{FirewallRuleName, Reach, SshReach, inventory_yaml, load_inventory},
    model::HostName,
};

fn problems(reach: &str, ssh: &str) -> Vec<String> {
    let text = format!(
        "format: 1\ncluster: {{ name: west }}\n{ssh}\ngroups:\n  all:\n    hosts:\n      - name: a\n        reach: {reach}\n"
    );
    match load_inventory("i.yaml", text.as_bytes()) {
        Ok(_) => Vec::new(),
        Err(problems) => problems.0.iter().map(ToString::to_string).collect(),
    }
}

#[test]
fn ssh_settings_are_validated() {
    for good in [
        "local",
        "{ ssh: { to: a } }",
        "{ ssh: { to: \"me@a.b\", port: 2222, sudo: root } }",
        "{ ssh: { to: \"[::1]\" } }",
    ] {
        assert_eq!(problems(good, ""), Vec::<String>::new(), "{good}");
    }
    for (wrong, said) in [
        (
            "{ ssh: { to: \"-oProxyCommand=x\" } }",
            "is not a destination of ssh",
        ),
        ("{ ssh: { to: \"\" } }", "is not a destination of ssh"),
        ("{ ssh: { to: \"a b\" } }", "is not a destination of ssh"),
        ("{ ssh: { to: \"a;b\" } }", "is not a destination of ssh"),
        (
            "{ ssh: { to: a, port: 0 } }",
            "the port must be between 1 and 65535",
        ),
        (
            "{ ssh: { to: a, port: 70000 } }",
            "the port must be between 1 and 65535",
        ),
        (
            "{ ssh: { to: a, sudo: \"x y\" } }",
            "is not the name of a user",
        ),
        ("{ ssh: { to: a, sudo: yes } }", "write `root`"),
        (
            "{ ssh: { to: a, sudo: \"-s\" } }",
            "is not the name of a user",
        ),
        ("{ ssh: { sudo: x } }", "to"),
        ("{ ssh: { to: a, pass: x } }", "pass"),
    ] {
        let found = problems(wrong, "");
        assert!(
            found.len() == 1 && found[0].contains(said),
            "{wrong}: {found:?}"
        );
    }
    let found = problems("local", "ssh: { config: relative, at_once: 65 }");
    assert!(
        found.len() == 2 && found[0].starts_with("i.yaml:3:"),
        "{found:?}"
    );
    for good in ["bring", "never", "/opt/firstlight"] {
        assert_eq!(
            problems("local", &format!("ssh: {{ helper: {good} }}")),
            Vec::<String>::new(),
            "{good}"
        );
    }
    let found = problems("local", "ssh: { helper: firstlight }");
    assert!(
        found.len() == 1 && found[0].starts_with("i.yaml:3:16: ") && found[0].contains("`never`"),
        "{found:?}"
    );
}

#[test]
fn an_inventory_with_ssh_settings_round_trips() {
    let text = "format: 1\ncluster: { name: west }\nssh: { config: /etc/x, at_once: 3, helper: never }\ngroups:\n  all:\n    hosts:\n\
                \x20     - { name: a, reach: { ssh: { to: me@a, port: 2022, sudo: root, same_machine: true } } }\n";
    let inventory = load_inventory("i.yaml", text.as_bytes()).unwrap();
    let again = load_inventory("again.yaml", inventory_yaml(&inventory).as_bytes()).unwrap();
    assert_eq!(again, inventory);
    let reach = inventory
        .groups
        .values()
        .next()
        .map(|group| group.hosts[0].reach.clone());
    let (to, sudo) = ("me@a".to_owned(), Some("root".to_owned()));
    assert_eq!(
        reach,
        Some(Reach::Ssh(SshReach {
            to,
            port: Some(2022),
            sudo,
            same_machine: true
        }))
    );
}
#[test]
fn a_unit_of_runit_in_a_variable_can_be_a_path_on_one_host_and_a_name_on_another() {
    let text = "format: 1\ncluster: { name: west }\nservices: { s: { manager: runit, unit: '{{ host.unit }}' } }\n\
        groups: { g: { hosts: [{ name: a, reach: local, vars: { unit: /srv/sv/x } }, { name: b, reach: local, vars: { unit: x } }] } }";
    let loaded = load_inventory("west.yaml", text.as_bytes()).unwrap();
    let written = runbook::inventory::inventory_yaml(&loaded);
    for inventory in [
        load_inventory("west.yaml", written.as_bytes()).unwrap(),
        loaded,
    ] {
        for (host, dir) in [("a", "/srv/sv/x"), ("b", "/etc/service/x")] {
            let typed = |doing| inventory.service_command_lines(&host.into(), "s", doing);
            assert_eq!(typed("start"), Some(format!("sv -w 30 start {dir}")));
            assert_eq!(typed("hold"), Some(format!("touch {dir}/down")));
        }
    }
}

#[test]
fn manual_commands_match_the_service_manager_and_sudo_user() {
    let text = |service: &str, reach: &str| {
        format!(
            "format: 1\ncluster: {{ name: west }}\nservices:\n  s: {service}\n\
             groups:\n  g: {{ vars: {{ at: 'a b' }}, hosts: [{{ name: h, reach: {reach} }}] }}\n"
        )
    };
    for (service, reach, start, hold) in [
        (
            "{ manager: systemd, unit: x }",
            "{ ssh: { to: h, sudo: root } }",
            "sudo systemctl start x",
            "sudo mkdir -p /etc/systemd/system/x.service.d\n\
             printf '[Unit]\\nConditionPathExists=/held\\n' | \
             sudo tee /etc/systemd/system/x.service.d/zz-firstlight-hold.conf\nsudo systemctl daemon-reload",
        ),
        (
            "{ manager: runit, unit: x }",
            "{ ssh: { to: h, sudo: me } }",
            "sudo -u me sv -w 30 start /etc/service/x",
            "sudo -u me touch /etc/service/x/down",
        ),
        (
            "{ start: [up, '{{ host.at }}'], stop: [down], status: [up] }",
            "local",
            "up 'a b'",
            "# s: no command can block its start: ask everyone not to start it",
        ),
    ] {
        let inventory = load_inventory("west.yaml", text(service, reach).as_bytes()).unwrap();
        let typed = |doing: &str| {
            inventory
                .service_command_lines(&HostName::from("h"), "s", doing)
                .unwrap()
        };
        assert_eq!(
            (typed("start").as_str(), typed("hold").as_str()),
            (start, hold)
        );
        assert!(
            inventory
                .service_command_lines(&HostName::from("h"), "s", "what")
                .is_none()
        );
    }
}
#[test]
fn firewall_block_names_are_short_distinct_and_validated() {
    let name = FirewallRuleName::new("10.0.0.1:8081", "20260301-040506-west-abcd").unwrap();
    assert_eq!(
        name.legacy_table(),
        "firstlight_20260301-040506-west-abcd_8081"
    );
    let long = FirewallRuleName::new("65535", &"a".repeat(200)).unwrap();
    assert!(
        long.table().len() <= 31 && long.nft_comment().len() == 128,
        "{}",
        long.table()
    );
    assert_ne!(
        name.table(),
        FirewallRuleName::new("8081", "20260301-040506-west-abce")
            .unwrap()
            .table()
    );
    assert!(name.chain().len() <= 28, "{}", name.chain());
    assert_ne!(
        name.chain(),
        FirewallRuleName::new("8082", "20260301-040506-west-abcd")
            .unwrap()
            .chain()
    );
    assert_ne!(
        name.chain(),
        FirewallRuleName::new("8081", "20260301-040506-west-abce")
            .unwrap()
            .chain()
    );
    for (port, session) in [
        ("8081", "a b"),
        ("8081", ""),
        ("8081", "a;flush ruleset"),
        ("0", "a"),
        ("x:", "a"),
        ("a", "a"),
    ] {
        assert!(
            FirewallRuleName::new(port, session).is_err(),
            "{port} {session}"
        );
    }
}
