//! Writes the text files of a new cluster: flags, scripts, the inventory, and `clusters.json` for `aurora_admin`.

use std::{collections::BTreeMap, os::unix::fs::PermissionsExt as _, path::Path};

use serde_json::{Value, json};

use super::{
    error::{IoContext as _, PracticeError, Result},
    layout::{Layout, SchedulerHome},
    plan::{ClusterPlan, LOOPBACK, OUTSIDE, PlannedScheduler, write_file, write_json},
    scheduler::CLASS,
};

/// The server set's path in ZooKeeper.
pub const SERVERSET: &str = "/aurora/scheduler";
/// The path of the log's group in ZooKeeper.
pub const LOG_GROUP: &str = "/aurora/replicated-log";

/// Writes all text files of a new cluster.
pub fn write(layout: &Layout, plan: &ClusterPlan) -> Result<()> {
    for scheduler in &plan.schedulers {
        let home = layout.home(&scheduler.name);
        home.create()?;
        write_file(&home.flags_file(), &flags_file(plan, scheduler, &home))?;
        write_script(&home.startup(), &startup_script(plan, scheduler, &home))?;
        write_script(&home.launcher(), &launcher_script(plan, &home))?;
        write_file(&home.libmesos(), "")?;
        write_script(&home.mesos_log(), &mesos_log_script(plan))?;
        write_file(&home.log_file(), "")?;
    }
    write_file(&layout.inventory(), &inventory(layout, plan))?;
    write_json(&layout.clusters_json(), &clusters_json(plan))
}

fn write_script(path: &Path, body: &str) -> Result<()> {
    write_file(path, body)?;
    let executable = std::fs::Permissions::from_mode(0o755);
    std::fs::set_permissions(path, executable).context("making executable", path)
}

/// Quotes a path, so that a shell reads it as one word.
pub fn quoted(path: &Path) -> String {
    format!("'{}'", path.to_string_lossy().replace('\'', r"'\''"))
}

/// Refuses a directory that the inventory or the settings of ZooKeeper would read as something else.
pub fn check_dir(dir: &Path) -> Result<()> {
    let text = dir.to_string_lossy();
    if text.contains("{{") || text.contains(char::is_control) {
        return Err(PracticeError::OddPath(dir.to_owned()));
    }
    Ok(())
}

fn flags_file(plan: &ClusterPlan, scheduler: &PlannedScheduler, home: &SchedulerHome) -> String {
    // The scheduler requires the flag. Without ZooKeeper nobody uses this address.
    let zookeeper = plan.zookeeper().unwrap_or_else(|| format!("{LOOPBACK}:1"));
    format!(
        "# Settings of the aurora-scheduler service.\n\
         \n\
         CLUSTER_NAME=\"{cluster}\"\n\
         \n\
         HTTP_PORT=\"{http}\"\n\
         \n\
         # Log replicas that must agree on a write: more than half of the schedulers.\n\
         QUORUM_SIZE=\"{quorum}\"\n\
         \n\
         ZK_ENDPOINTS=\"{zookeeper}\"\n\
         MESOS_MASTER=\"{master}\"\n\
         \n\
         ZK_SERVERSET_PATH=\"{SERVERSET}\"\n\
         ZK_LOGDB_PATH=\"{LOG_GROUP}\"\n\
         LOGDB_FILE_PATH={db}\n\
         BACKUP_DIR={backups}\n\
         \n\
         LIBPROCESS_IP=\"{address}\"\n\
         LIBPROCESS_PORT=\"{libprocess}\"\n\
         \n\
         # Flags that have no variable of their own.\n\
         EXTRA_SCHEDULER_ARGS=\"-dlog_max_entry_size={frame}KB{gc}\"\n",
        cluster = plan.cluster,
        http = scheduler.http_port,
        quorum = plan.quorum,
        address = scheduler.address,
        master = plan.mesos_master(),
        db = quoted(&home.log_dir()),
        backups = quoted(&home.backup_dir()),
        libprocess = scheduler.libprocess_port,
        gc = if plan.release.is_old() {
            " -gc_executor_path=/usr/local/bin/gc_executor"
        } else {
            ""
        },
        frame = plan.frame_bytes() >> 10,
    )
}

fn startup_script(
    plan: &ClusterPlan,
    scheduler: &PlannedScheduler,
    home: &SchedulerHome,
) -> String {
    format!(
        "#!/bin/sh\n\
         # Reads the settings and becomes the scheduler.\n\
         set -e\n\
         . {flags}\n\
         export LIBPROCESS_IP LIBPROCESS_PORT JAVA_OPTS MESOS_NATIVE_JAVA_LIBRARY={libmesos}\n\
         exec {launcher} \\\n\
         \x20 -cluster_name=\"$CLUSTER_NAME\" \\\n\
         \x20 -hostname={address} \\\n\
         \x20 {own_flag} \\\n\
         \x20 -http_port=\"$HTTP_PORT\" \\\n\
         \x20 -native_log_quorum_size=\"$QUORUM_SIZE\" \\\n\
         \x20 -zk_endpoints=\"$ZK_ENDPOINTS\" \\\n\
         \x20 -mesos_master_address=\"$MESOS_MASTER\" \\\n\
         \x20 -serverset_path=\"$ZK_SERVERSET_PATH\" \\\n\
         \x20 -native_log_zk_group_path=\"$ZK_LOGDB_PATH\" \\\n\
         \x20 -native_log_file_path=\"$LOGDB_FILE_PATH\" \\\n\
         \x20 -backup_dir=\"$BACKUP_DIR\" \\\n\
         \x20 $EXTRA_SCHEDULER_ARGS\n",
        address = scheduler.address,
        own_flag = if plan.release.is_old() {
            "-logtostderr".to_owned()
        } else {
            format!("-ip={}", scheduler.address)
        },
        flags = quoted(&home.flags_file()),
        libmesos = quoted(&home.libmesos()),
        launcher = quoted(&home.launcher()),
    )
}

fn launcher_script(plan: &ClusterPlan, home: &SchedulerHome) -> String {
    format!(
        "#!/bin/sh\nexec {} practice __scheduler {} {CLASS} \"$@\"\n",
        quoted(&plan.program),
        quoted(home.dir())
    )
}

fn mesos_log_script(plan: &ClusterPlan) -> String {
    format!(
        "#!/bin/sh\nexec {} practice __mesos-log \"$@\"\n",
        quoted(&plan.program)
    )
}

/// Returns the command line of `firstlight practice` for a host.
fn command_line(layout: &Layout, plan: &ClusterPlan, subcommand: &str, verb: &str) -> Value {
    let program = plan.program.to_string_lossy();
    let dir = layout.dir().to_string_lossy();
    json!([
        program,
        "practice",
        subcommand,
        verb,
        "{{ host.name }}",
        "--dir",
        dir
    ])
}

fn inventory(layout: &Layout, plan: &ClusterPlan) -> String {
    let mut scheduler = json!({
        "start": command_line(layout, plan, "service", "start"),
        "stop": command_line(layout, plan, "service", "stop"),
        "status": command_line(layout, plan, "service", "status"),
        "pid_file": "{{ host.home }}/run/aurora-scheduler.pid",
    });
    if let Value::Object(keys) = &mut scheduler {
        keys.extend(
            plan.block_keys(layout)
                .into_iter()
                .map(|(key, value)| (key.to_owned(), value)),
        );
    }
    let prepared_address = format!("zk://localhost:{}/mesos/master", plan.dead_port);
    let zookeeper = plan.zookeeper().unwrap_or_else(|| "none".to_owned());
    let value = json!({
        "format": 1,
        "cluster": {
            "name": plan.cluster,
            "practice": true,
            "vars": {
                "quorum": plan.quorum,
                "zookeeper": zookeeper,
                "serverset_path": SERVERSET,
                "log_group_path": LOG_GROUP,
                "master_url": format!("http://{}:{}", plan.address(), plan.master_port),
                "mesos_master_address": plan.mesos_master(),
                "prepared_master_address": prepared_address,
                "scheduler_user": plan.user,
                "version": plan.release.version(),
                "speed": plan.speed,
            },
        },
        "services": { "scheduler": scheduler },
        "firewall": {
            "manager": "custom",
            "outside": "local",
            "block": command_line(layout, plan, "firewall", "block"),
            "unblock": command_line(layout, plan, "firewall", "unblock"),
            "status": command_line(layout, plan, "firewall", "status"),
        },
        "groups": {
            "schedulers": {
                "hosts": plan.schedulers.iter().map(|scheduler| with_switch(layout, plan, scheduler)).collect::<Vec<_>>(),
            },
        },
    });
    let body = runbook::raw::to_yaml(&value);
    format!("# A practice cluster, made by `firstlight practice`.\n{body}")
}

/// Adds the command with which the wizard has a dead host switched on.
fn with_switch(layout: &Layout, plan: &ClusterPlan, scheduler: &PlannedScheduler) -> Value {
    let switch_on = shlex::try_join([
        &*plan.program.to_string_lossy(),
        "practice",
        "machine",
        "on",
        &scheduler.name,
        "--dir",
        &layout.dir().to_string_lossy(),
    ]);
    let mut host = inventory_host(layout, scheduler);
    if let (Some(Value::Object(vars)), Ok(line)) = (host.get_mut("vars"), switch_on) {
        vars.insert("switch_on".to_owned(), line.into());
    }
    host
}

fn inventory_host(layout: &Layout, scheduler: &PlannedScheduler) -> Value {
    let home = layout.home(&scheduler.name);
    let port = scheduler.http_port;
    json!({
        "name": scheduler.name,
        "reach": "local",
        "vars": {
            "address": scheduler.address,
            "http_port": port,
            "http_at": scheduler.http_address(),
            "outside_at": format!("{OUTSIDE}:{port}"),
            "api_url": format!("http://{}/api", scheduler.http_address()),
            "flags_file": home.flags_file(),
            "log_dir": home.log_dir(),
            "backup_dir": home.backup_dir(),
            "log_file": home.log_file(),
            "mesos_log": home.mesos_log(),
            "home": home.dir(),
            "off_file": home.off_file(),
            "full_file": home.full_file(),
        },
    })
}

fn describe_scheduler(name: String, scheduler: &PlannedScheduler) -> Value {
    let uri = format!("http://{}", scheduler.http_address());
    json!({ "name": name, "auth_mechanism": "UNAUTHENTICATED", "scheduler_uri": uri })
}

/// Lists the clusters for `aurora_admin`: one entry for the cluster, and one for each scheduler.
fn clusters_json(plan: &ClusterPlan) -> Value {
    let cluster = match (plan.zookeeper_port, plan.schedulers.first()) {
        (Some(port), _) => Some(json!({
            "name": plan.cluster,
            "auth_mechanism": "UNAUTHENTICATED",
            "zk": LOOPBACK,
            "zk_port": port,
            "scheduler_zk_path": SERVERSET,
        })),
        (None, first) => first.map(|first| describe_scheduler(plan.cluster.clone(), first)),
    };
    let schedulers = plan.schedulers.iter().map(|scheduler| {
        describe_scheduler(format!("{}-{}", plan.cluster, scheduler.name), scheduler)
    });
    cluster.into_iter().chain(schedulers).collect()
}

/// Returns the inventory's variables of one host, for callers that do not read the YAML.
pub fn host_vars(layout: &Layout, scheduler: &PlannedScheduler) -> BTreeMap<String, Value> {
    let vars = inventory_host(layout, scheduler)
        .get("vars")
        .cloned()
        .unwrap_or_default();
    serde_json::from_value(vars).unwrap_or_default()
}
