//! An engineer with only the printed plan, a shell and Aurora's tools recovers a lost log.

use std::{fs, process::Command};

use super::{
    cluster_checks::Before,
    rig::{RECOVERY_TIMEOUT, Rig, get, wait_for},
};
use practice::Scenario;

struct Reader<'a> {
    rig: &'a Rig,
    /// What is left to read.
    plan: &'a str,
    /// True for the plan of `--short`, which has fewer steps, and one text for all hosts.
    is_short: bool,
    looked_up: Vec<(&'static str, String)>,
}

impl Reader<'_> {
    /// Runs the commands of the next step with this title. Returns them, and what they print.
    fn follow(&mut self, title: &str) -> (String, String) {
        if self.is_short && !self.plan.contains(title) {
            return Default::default();
        }
        let heading = self
            .plan
            .lines()
            .find(|line| line.starts_with(char::is_numeric) && line.contains(title))
            .unwrap_or_else(|| panic!("no step: {title}"));
        self.plan = self.plan.split_once(&format!("\n{heading}\n")).unwrap().1;
        let lines = self
            .plan
            .lines()
            .skip_while(|line| *line != "  by hand:")
            .skip(1)
            .map_while(|line| line.strip_prefix("    "));
        let mut commands: String = lines.map(|line| format!("{}\n", &line[2..])).collect();
        if self.is_short {
            let lines = self
                .plan
                .lines()
                .map_while(|line| line.strip_prefix("    "));
            commands = lines.flat_map(|line| [line, "\n"]).collect();
            if heading.contains("on s1, s2, s3") {
                commands = ["s1", "s2", "s3"]
                    .map(|host| commands.replace("<host>", host))
                    .concat();
            }
        }

        let commands = self
            .looked_up
            .iter()
            .fold(commands, |text, (name, value)| text.replace(name, value));
        // All hosts are this machine, and belong to this user.
        let binary = crate::binary();
        let tools = format!(
            r#"exec 2>&1
sudo() {{ [ "$1" != -u ] || shift 2; "$@"; }}
scp() {{ cp "${{1#*:}}" "${{2#*:}}"; }}
firstlight() {{ {binary} "$@"; }}
mesos-log() {{ {binary} practice __mesos-log "$@"; }}
aurora_admin() {{ {binary} practice __aurora-admin "$@"; }}
"#
        );
        let ran = Command::new("bash")
            .arg("-c")
            .arg(tools + &commands)
            .env("HOME", self.rig.path(""))
            .output()
            .unwrap();
        let said = String::from_utf8_lossy(&ran.stdout).into_owned();
        println!("{heading}\n{commands}{said}");
        (commands, said)
    }
}

#[test]
#[ignore = "long"]
fn the_printed_plan_recovers_a_lost_log() {
    follow_the_plan(&Rig::up(Scenario::WipedLog, 3), false);
}

#[test]
#[ignore = "long"]
fn the_printed_plan_recovers_the_old_release() {
    follow_the_plan(&Rig::old(Scenario::WipedLog, false), false);
}

#[test]
#[ignore = "long"]
fn the_short_plan_recovers_a_lost_log() {
    follow_the_plan(&Rig::up(Scenario::WipedLog, 3), true);
}

fn follow_the_plan(rig: &Rig, is_short: bool) {
    let (before, schedulers) = (Before::of(rig), &rig.cluster().plan().schedulers);
    let is_old = rig.cluster().plan().release.is_old();
    let home = |name: &str| rig.cluster().layout().home(name);
    let showing = |metric: &str| {
        wait_for(metric, RECOVERY_TIMEOUT, || {
            schedulers.iter().find(|one| {
                get(&one.http_address(), "/vars")
                    .is_some_and(|(_, page)| String::from_utf8_lossy(&page).contains(metric))
            })
        })
    };
    let inventory = rig.inventory();
    let mut args = vec!["plan", "--cluster", &inventory];
    args.extend(is_short.then_some("--short"));
    let plan = rig.run(&args).expect(0).out;
    assert!(
        ('A'..='z').all(|key| !plan.contains(&format!(" ({key})"))),
        "it names a key of the wizard"
    );
    for own_file in [".held", ".firstlight-", ".aside-"] {
        assert!(!plan.contains(own_file), "{own_file}");
    }
    let mut reader = Reader {
        rig,
        plan: &plan,
        is_short,
        looked_up: Vec::new(),
    };
    let master = format!(
        "{}:{}",
        rig.cluster().plan().address(),
        rig.cluster().plan().master_port
    );
    let page = plan
        .split("curl -sL MASTER")
        .nth(1)
        .unwrap()
        .split(' ')
        .next()
        .unwrap();
    assert_eq!(get(&master, page).unwrap().0, 200, "{page}");
    assert_eq!(plan.contains("--bypass-leader-redirect"), !is_old);
    reader.follow("Stop every scheduler");
    reader.follow("Forbid starts");
    let (flags, _) = reader.follow("Isolate the schedulers from Mesos");
    let flag = |name| {
        flags
            .split_whitespace()
            .find_map(|word| word.strip_prefix(name))
            .unwrap()
    };
    let delay = if is_old {
        String::new()
    } else {
        format!(
            "-reconciliation_initial_delay={}",
            flag("reconciliation_initial_delay=")
        )
    };
    for file in schedulers.iter().map(|one| home(&one.name).flags_file()) {
        let edited = format!(
            "{}MESOS_MASTER={}\nEXTRA_SCHEDULER_ARGS='-max_registration_delay={} {delay}'\n",
            fs::read_to_string(&file).unwrap(),
            flag("mesos_master_address="),
            flag("max_registration_delay="),
        );
        fs::write(file, edited).unwrap();
    }
    for title in [
        "Rename the old logs",
        "Prove that every",
        "Forbid starts again",
        "Initialize every replica",
        "Start every scheduler",
    ] {
        reader.follow(title);
    }
    let leader = showing("scheduler_lifecycle_LEADER_AWAITING_REGISTRATION 1");
    // A leader refuses the commit until it has read its log.
    wait_for("its storage is ready", RECOVERY_TIMEOUT, || {
        let log = fs::read_to_string(home(&leader.name).log_file()).unwrap();
        let (_, term) = log.rsplit_once("-> LEADER_AWAITING_REGISTRATION")?;
        term.contains("PREPARED -> READY").then_some(())
    });
    let backup = fs::read_dir(home("s1").backup_dir())
        .unwrap()
        .map(|file| file.unwrap().path())
        .max()
        .unwrap();
    reader.looked_up = vec![
        ("<outputs.leader.name>", leader.name.clone()),
        (
            "<host.api_url>",
            format!("http://{}", leader.http_address()),
        ),
        (
            "<host.backup_dir>",
            home(&leader.name).backup_dir().display().to_string(),
        ),
        ("<inputs.backup.host>", "s1".to_owned()),
        ("<inputs.backup.path>", backup.display().to_string()),
        (
            "<inputs.backup.name>",
            backup.file_name().unwrap().display().to_string(),
        ),
    ];
    // The short plan has shorter names.
    let short = [
        ("<leader.name>", 0),
        ("<host>", 0),
        ("<backup.host>", 3),
        ("<backup.path>", 4),
        ("<backup.name>", 5),
    ];
    let short = short.map(|(name, same)| (name, reader.looked_up[same].1.clone()));
    reader.looked_up.extend(short);
    assert!(
        reader
            .follow("Check that the leader is ready")
            .1
            .contains("No backup loaded")
    );
    let (verify, verified) = reader.follow("Choose the backup");
    assert!(
        verify.contains("backup verify") && verified.contains("tasks"),
        "{verified}"
    );
    reader.follow("Copy the backup to the leader");
    for title in ["Stage the backup", "List the staged tasks"] {
        assert!(reader.follow(title).1.contains("scheduler: OK"));
    }
    // The old release can exit before it has answered.
    assert!(
        reader
            .follow("Commit the backup")
            .1
            .contains("scheduler: OK")
            || is_old
    );
    reader.follow("Restart the schedulers, if none leads");
    showing("scheduler_lifecycle_LEADER_AWAITING_REGISTRATION 1");
    for title in [
        "Stop every scheduler again",
        "Remove temporary changes",
        "original flags are back",
        "Start every scheduler normally",
    ] {
        reader.follow(title);
    }
    showing(if is_old {
        "scheduler_gc_tasks_created "
    } else {
        "reconciliation_implicit_runs 1"
    });
    before.assert_has_the_backup(rig);
}
