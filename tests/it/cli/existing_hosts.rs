//! Inventories from Ansible, hosts in several groups, and variables with placeholders.

use serde_json::json;

use crate::{
    runbook::short_runbooks::{Home, with_steps},
    session::sim::{Healthy, Sim},
};
use runbook::inventory::{inventory_yaml, load_inventory};

const SHARED: &str = "format: 1
cluster: { name: shop, vars: { log_dir: none } }
groups:
  all: { vars: { zone: west }, hosts: [a, b, { name: c, reach: local }] }
  db:
    vars: { dir: '/{{ cluster.name }}/{{ host.zone }}/{{ host.name }}' }
    hosts: [{ name: a, reach: local }, { name: b, reach: local, vars: { dir: /own } }]
";

#[test]
fn a_host_has_the_variables_of_all_its_groups() {
    let inventory = load_inventory("i", SHARED.as_bytes()).unwrap();
    assert_eq!(inventory.all_hosts().count(), 3);
    assert_eq!(
        inventory.joined_host_var("db", "dir").unwrap(),
        "/shop/west/a,/own"
    );
    assert_eq!(
        load_inventory("i", inventory_yaml(&inventory).as_bytes()),
        Ok(inventory)
    );
    for (right, wrong, why) in [
        ("[a, b,", "[a, b, x,", "no group describes the host `x`"),
        ("[a, b,", "[a, b, a,", "already in group `all`"),
        (
            "[a, b,",
            "[a, { name: b, reach: local },",
            "describes host `b` differently",
        ),
        (
            "zone: west",
            "zone: west, dir: /x",
            "`dir` has another value",
        ),
        ("host.zone", "host.dir", "would still have double braces"),
        (
            "host.zone",
            "host.rack",
            "i:6:18: groups.db.vars.dir: for host `a`",
        ),
    ] {
        let problems = load_inventory("i", SHARED.replace(right, wrong).as_bytes()).unwrap_err();
        assert!(
            problems.0.len() == 1 && problems.to_string().contains(why),
            "{problems}"
        );
    }
}

#[test]
fn exclusions_and_firewalls_go_by_the_groups_that_the_runbook_uses() {
    for (remain, is_refused) in [(1, false), (2, true)] {
        let text = format!(
            "{}needs: {{ groups: {{ db: {{ remain: {remain} }} }} }}",
            with_steps(
                "{ title: Block, on: db, danger: changes, confirm: key, do: [firewall: { block: { port: 80, peers_var: name } }] }"
            )
        );
        let sim = Sim::over(SHARED, &text, runbook::Mode::Recovery, Healthy);
        assert_eq!(
            sim.state.why_cannot_exclude(&"a".into()).is_some(),
            is_refused
        );
        let registers = sim
            .state
            .hosts_meant_by(&sim.state.runbook().phases[0].steps[0].actions[0].kind);
        assert_eq!(json!(registers.peers), json!({ "a": "db", "b": "db" }));
    }
}

#[test]
fn a_tally_counts_only_the_group_that_was_asked() {
    let home = Home::new();
    home.write("shop.yaml", SHARED);
    home.write("own.yaml", with_steps(
        "{ title: Ask, on: db, do: [{ command: { argv: [echo, '1'], reads: true, capture: text }, register: asked }] }, \
         { title: Count, do: [{ tally: { found: asked }, register: all }] }, \
         { title: Say, do: [command: { argv: [echo, 'counted-{{ outputs.all.hosts }}'], reads: true }] }",
    ));
    home.allow("own.yaml --cluster shop.yaml");
    for more in ["", " --dry-run"] {
        let said = home.run(
            &format!("run own.yaml --cluster shop.yaml --answers answers.yaml --verbose{more}"),
            "",
            0,
        );
        assert!(said.contains("counted-2"), "{said}");
    }
}

#[test]
fn an_inventory_is_written_from_ansible_without_its_secrets() {
    let listing = json!({
        "_meta": { "hostvars": {
            "db1": { "ansible_host": { "__ansible_unsafe": "db1.invalid" }, "ansible_port": "2222", "ansible_become": true },
            "db2": { "ansible_connection": "local", "db_password": "hunter2", "login": "app:{{ db_password }}",
                     "url": "pg://app:hunter2@db", "ports": [1], "upper": "{{ base | upper }}", "circle": "{{ circle }}" },
            "win": { "ansible_connection": "winrm" },
        } },
        "all": { "children": ["ungrouped", "prod", "office"], "vars": { "ansible_user": "ops" } },
        "prod": { "children": ["db"], "vars": { "base": "/prod", "dir": "{{ base }}/{{ inventory_hostname }}" } },
        "db": { "hosts": ["db1", "db2"], "vars": { "base": "/db" } },
        "office": { "hosts": ["win"] },
    }).to_string();
    let home = Home::new();
    let said = home.run(
        "discover shop --ansible - --group db --group prod",
        &listing,
        0,
    );
    for part in [
        "secrets: db_password, login, url",
        "empty: ports",
        "templates: circle, upper",
    ] {
        assert!(said.contains(part), "{said}");
    }
    let written = home.read(".config/firstlight/shop.yaml").unwrap();
    assert!(!(said + &written).contains("hunter2"));
    let inventory = load_inventory("shop", written.as_bytes()).unwrap();
    assert_eq!(
        inventory.joined_host_var("prod", "dir").unwrap(),
        "/db/db1,/db/db2"
    );
    let reach: Vec<_> = inventory.all_hosts().map(|host| &host.reach).collect();
    assert_eq!(
        json!(reach),
        json!([{ "ssh": { "to": "ops@db1.invalid", "port": 2222, "sudo": "root" } }, "local"])
    );

    let differs = driver::exit::Exit::Differs.code().into();
    assert!(
        home.run("discover all --ansible -", &listing, differs)
            .contains("win: LEFT OUT")
    );
    assert!(
        home.run("discover x --ansible - --group web", &listing, 3)
            .contains("`office` or `prod`")
    );
    assert!(
        home.read(".config/firstlight/all.yaml")
            .unwrap()
            .contains("# LEFT OUT: win")
    );
    let local = json!({ "_meta": { "hostvars": { "a": { "ansible_connection": "local" } } }, "web": { "hosts": ["a"] } });
    home.run("discover here --ansible -", &local.to_string(), 0);
    home.run("doctor here", "", 0);
    let mut deep = local;
    for level in 0..5_000 {
        deep[format!("g{level}")] = json!({ "children": [format!("g{}", level + 1)] });
    }
    assert!(
        home.run("discover x --ansible -", &deep.to_string(), 3)
            .contains("levels deep")
    );
    for wrong in ["", "[db]\ndb1\n", "{}", r#"{ "_meta": {} }"#] {
        assert!(
            home.run("discover x --ansible -", wrong, 3)
                .contains("--list")
        );
    }
}
