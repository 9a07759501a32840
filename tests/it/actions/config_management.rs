//! The search for Puppet, Chef, Salt and ansible-pull, in a directory that stands for a host.

use actions::kinds::{
    ConfigManagement,
    config_management::{HostTools, SCRIPT},
};
use session::Report;

const PROCESS: &str = "proc/7/cmdline";
const CRON: &str = "etc/cron.d/site";
const AGENT: &str =
    "/opt/puppetlabs/puppet/bin/ruby\0/opt/puppetlabs/puppet/bin/puppet\0agent\0--no-daemonize";

fn search(files: &[(&str, &str)]) -> Report {
    let root = tempfile::tempdir().unwrap();
    for (path, text) in files {
        let path = root.path().join(path);
        std::fs::create_dir_all(path.parent().unwrap()).unwrap();
        std::fs::write(path, text).unwrap();
    }
    let ran = std::process::Command::new("/bin/sh")
        .args(["-c", SCRIPT, "sh"])
        .arg(root.path())
        .output()
        .unwrap();
    assert!(ran.status.success() && ran.stderr.is_empty(), "{ran:?}");
    let printed = String::from_utf8(ran.stdout)
        .unwrap()
        .replace(root.path().to_str().unwrap(), "");
    ConfigManagement::report(&[("a", Some(HostTools::parse(&printed)))])
}

#[test]
fn each_tool_is_found_with_the_way_to_pause_it() {
    for (file, text, pause) in [
        (PROCESS, AGENT, "Puppet on a (sudo puppet agent --disable"),
        (
            PROCESS,
            "/usr/bin/python3\0-s\0/usr/bin/salt-minion",
            "Salt on a (sudo service salt-minion stop)",
        ),
        (
            PROCESS,
            "/opt/chef/embedded/bin/ruby\0--disable-gems\0/usr/bin/chef-client\0-i",
            "Chef on a (sudo service chef-client stop)",
        ),
        (
            "var/spool/cron/root",
            "7 * * * * sleep 9;/usr/bin/puppet agent -t",
            "puppet agent --disable",
        ),
        (
            CRON,
            "7 * * * * root puppet apply /etc/site.pp",
            "Puppet on a (comment it out in /etc/cron.d/site)",
        ),
        (
            CRON,
            "@hourly root ansible-pull -U https://u:SECRET@git.example/x",
            "ansible-pull on a (comment it out",
        ),
    ] {
        let report = search(&[(file, text)]);
        assert!(
            report.outputs["warning"]
                .as_str()
                .is_some_and(|said| said.contains(pause)),
            "{text}: {report:?}"
        );
        assert!(!format!("{report:?}").contains("SECRET"));
    }
    let timers =
        HostTools::parse("timer chef-client.timer loaded active\ntimer basalt.timer loaded active");
    let report = ConfigManagement::report(&[("a", Some(timers)), ("b", None)]);
    assert_eq!(report.seen, "NOT PAUSED: Chef on a (NOT FULLY CHECKED: b)");
}

#[test]
fn servers_readers_and_comments_are_no_active_tool() {
    let own = format!("/bin/sh\0-c\0{SCRIPT}");
    for file in [
        (PROCESS, "/usr/bin/ruby\0/usr/bin/puppet\0master"),
        (PROCESS, "/usr/bin/python3\0/usr/bin/salt-master"),
        (PROCESS, "less\0/usr/bin/chef-client"),
        (PROCESS, &own),
        (CRON, " # 7 * * * * root puppet agent -t"),
        (CRON, "@daily root find /var/lib/puppet -mtime +7 -delete"),
    ] {
        assert_eq!(search(&[file]).outputs["found"], "no", "{file:?}");
    }
}

#[test]
fn a_disabled_agent_needs_only_the_reminder_unless_its_run_goes_on() {
    let lock = (
        "opt/puppetlabs/puppet/cache/state/agent_disabled.lock",
        "{}",
    );
    let outputs = search(&[lock, (PROCESS, AGENT)]).outputs;
    assert_eq!(outputs["found"], "no");
    assert!(
        outputs["reminder"]
            .as_str()
            .unwrap()
            .contains("puppet agent --enable")
    );
    assert_eq!(
        search(&[lock, (PROCESS, "puppet agent: applying configuration")]).outputs["found"],
        "yes"
    );
}

#[test]
fn runs_behind_the_lock_sleeping_jobs_and_wrappers_are_found() {
    let disabled = ("var/cache/puppet/state/agent_disabled.lock", "{}");
    let run = ("var/cache/puppet/state/agent_catalog_run.lock", "7");
    let script = ("srv/converge", "#!/bin/sh\nchef-client --once\n");
    for (files, pause) in [
        (&[disabled, run, (PROCESS, "ruby")][..], "Puppet on a (wait"),
        (
            &[
                disabled,
                (PROCESS, "ruby\0/usr/bin/puppet\0agent\0--onetime"),
            ],
            "Puppet on a (wait",
        ),
        (
            &[(PROCESS, "/bin/sh\0-c\0/bin/sleep 200; chef-client -L x")],
            "Chef on a (wait",
        ),
        (
            &[(PROCESS, "/bin/bash\0/srv/puppet-cron")],
            "a running script may",
        ),
        (
            &[(CRON, "@hourly root /srv/ansible-pull.sh")],
            "a job in /etc/cron.d/site may",
        ),
        (
            &[(CRON, "7 * * * * root sleep 9;/srv/converge"), script],
            "Chef on a (comment it out in /etc/cron.d/site",
        ),
        (
            &[(PROCESS, AGENT), ("opt/puppetlabs/bin/puppet", "")],
            "sudo /opt/puppetlabs/bin/puppet agent --disable",
        ),
    ] {
        let said = search(files).outputs["warning"].to_string();
        assert!(said.contains(pause), "{files:?}: {said}");
    }
    let idle = [
        disabled,
        run,
        script,
        (
            CRON,
            "# @hourly root /srv/converge\n@daily root gzip /var/log/puppet.log",
        ),
    ];
    assert_eq!(search(&idle).outputs["found"], "no");
}
