//! The paths of Aurora's packages, and a script that collects the facts about a scheduler's machine in one run.

use std::fmt::Write as _;

/// The packages' files with a scheduler's flags.
pub const FLAGS_FILES: [&str; 3] = [
    "/etc/default/aurora-scheduler",
    "/etc/sysconfig/aurora-scheduler",
    "/etc/sysconfig/aurora",
];
/// The packages' directories of the replicated log.
pub const LOG_DIRS: [&str; 3] = [
    "/var/lib/aurora/scheduler/db",
    "/var/lib/aurora/db",
    "/var/db/aurora",
];
/// The packages' directories of backups.
pub const BACKUP_DIRS: [&str; 2] = [
    "/var/lib/aurora/scheduler/backups",
    "/var/lib/aurora/backups",
];
/// The packages' log files. Aurora logs to standard error.
pub const LOG_FILES: [&str; 4] = [
    "/var/log/upstart/aurora-scheduler.log",
    "/var/log/aurora/aurora-error.log",
    "/var/log/aurora/aurora.log",
    "/var/log/aurora/scheduler.log",
];
/// Paths of mesos-log if it is not in `PATH`.
pub const MESOS_LOG_PROGRAMS: [&str; 3] = [
    "/usr/bin/mesos-log",
    "/usr/sbin/mesos-log",
    "/usr/local/bin/mesos-log",
];
/// The packages' files for service managers.
const SERVICE_FILES: [&str; 10] = [
    "/etc/systemd/system/aurora-scheduler.service",
    "/usr/lib/systemd/system/aurora-scheduler.service",
    "/lib/systemd/system/aurora-scheduler.service",
    "/etc/systemd/system/aurora.service",
    "/usr/lib/systemd/system/aurora.service",
    "/etc/service/aurora-scheduler",
    "/etc/service/aurora",
    "/etc/init/aurora-scheduler.conf",
    "/etc/init.d/aurora-scheduler",
    "/etc/init.d/aurora",
];

/// Returns a script that prints lines of the form `key<TAB>value`. `processes` are schedulers with their parents.
/// `root` is put before every path of a package: it is empty, or the directory of a simulated machine.
pub fn machine_facts_script(root: &str, processes: &[(i32, i32)]) -> String {
    let candidates = [
        &FLAGS_FILES[..],
        &SERVICE_FILES,
        &LOG_DIRS,
        &BACKUP_DIRS,
        &LOG_FILES,
        &MESOS_LOG_PROGRAMS,
    ]
    .concat();
    let candidates = candidates.iter().map(|candidate| {
        shlex::try_quote(&format!("{root}{candidate}"))
            .map_or_else(|_| "''".to_owned(), String::from)
    });
    let candidates = candidates.collect::<Vec<_>>().join(" ");
    let mut text = "exec 2>/dev/null\n\
         LC_ALL=C; PATH=$PATH:/usr/local/sbin:/usr/sbin:/sbin:/usr/local/bin; export LC_ALL PATH\n\
         say() { [ -n \"$2\" ] && printf '%s\\t%s\\n' \"$1\" \"$(printf %s \"$2\" | tr '\\n\\t' '  ')\"; }\n"
        .to_owned();
    // Processes come before everything that takes time, because they may end.
    // The network comes first. If the process ends in the meantime, its owner is then unknown, and it is ignored.
    for (pid, parent) in processes {
        let _ = write!(
            text,
            "say 'network {pid}' \"$(readlink /proc/{pid}/ns/net)\"\n\
             say 'owner {pid}' \"$(stat -c %U /proc/{pid})\"\n\
             say 'ids {pid}' \"$(sed -n 's/^Uid://p' /proc/{pid}/status)\"\n\
             say 'program {pid}' \"$(stat -L -c %a /proc/{pid}/exe)\"\n\
             say 'errors {pid}' \"$(readlink /proc/{pid}/fd/2)\"\n\
             say 'cgroup {pid}' \"$(cat /proc/{pid}/cgroup)\"\n\
             say 'above {pid}' \"$(readlink /proc/{parent}/cwd)\"\n\
             say 'zone {pid}' \"$(tr '\\0' '\\n' < /proc/{pid}/environ | sed -n 's/^TZ=//p')\"\n"
        );
    }
    // Under runit the scheduler writes into a pipe. The logger at its other end has the log open.
    let own = processes
        .iter()
        .map(|(_, parent)| format!("/proc/{parent}/cwd"));
    let usual = SERVICE_FILES
        .iter()
        .filter(|path| path.starts_with("/etc/service/"));
    for service in usual.map(|path| format!("{root}{path}")).chain(own) {
        let _ = writeln!(
            text,
            "read -r logger < {}/log/supervise/pid && say svlogd \"$(ls -l /proc/$logger/fd | sed -n 's,.* -> \\(.*\\)/current$,\\1,p' | head -n 1)\"",
            shlex::try_quote(&service).unwrap_or_default()
        );
    }
    let _ = write!(
        text,
        "say clock \"$(date +%s)\"\n\
         say first \"$(cat /proc/1/comm)\"\n\
         say names \"$(uname -n; hostname -I)\"\n\
         say upstart \"$(initctl version | grep upstart)\"\n\
         say runit \"$(grep -lx 'runsv.*' /proc/[0-9]*/comm | head -n 1)\"\n\
         say monit \"$(grep -qx monit /proc/[0-9]*/comm && grep -Rils aurora /etc/monit*)\"\n\
         say network \"$(readlink /proc/self/ns/net)\"\n\
         say localtime \"$(readlink /etc/localtime)\"\n\
         say timezone \"$(cat /etc/timezone)\"\n\
         say deb \"$(dpkg-query -W -f '${{Version}}' aurora-scheduler)\"\n\
         say rpm \"$(rpm -q --qf '%{{VERSION}}' aurora-scheduler | grep '^[0-9]')\"\n\
         say mesos-log \"$(command -v mesos-log)\"\n\
         say firewall \"$(if [ \"$(firewall-cmd --state 2> /dev/null)\" = running ]; then echo firewalld\n\
         elif command -v nft > /dev/null; then echo nftables; elif command -v iptables > /dev/null; then echo iptables; fi)\"\n\
         for place in {candidates}; do [ -e \"$place\" ] && say \"there $place\" \"$(stat -c %U \"$place\" || echo yes)\"; done\n\
         exit 0\n"
    );
    text
}

#[cfg(test)]
mod tests {
    use super::*;
    use crate::discover::machine_facts::MachineFacts;

    #[test]
    fn the_log_of_a_runit_service_is_where_its_logger_writes() {
        let root = tempfile::tempdir().unwrap();
        let supervise = root.path().join("etc/service/aurora/log/supervise");
        std::fs::create_dir_all(&supervise).unwrap();
        let root = root.path().to_str().unwrap();
        let as_logger = format!(
            "exec 5> {root}/current; echo $$ > {}/pid\n",
            supervise.display()
        );
        let ran = std::process::Command::new("sh")
            .arg("-c")
            .arg(as_logger + &machine_facts_script(root, &[]))
            .output()
            .unwrap();
        assert_eq!(
            MachineFacts::parse(&String::from_utf8_lossy(&ran.stdout)).get("svlogd"),
            Some(root)
        );
    }

    #[test]
    fn the_log_of_a_process_is_its_standard_error() {
        let dir = tempfile::tempdir().unwrap();
        let file = |name| std::fs::File::create(dir.path().join(name)).unwrap();
        let mut process = std::process::Command::new("cat")
            .stdin(std::process::Stdio::piped())
            .stdout(file("out"))
            .stderr(file("err"))
            .spawn()
            .unwrap();
        let pid = process.id().try_into().unwrap();
        let script = machine_facts_script("", &[(pid, 1)]);
        let ran = std::process::Command::new("sh")
            .args(["-c", &script])
            .output()
            .unwrap();
        process.wait().unwrap();
        let facts = MachineFacts::parse(&String::from_utf8_lossy(&ran.stdout));
        assert_eq!(
            facts.get_for_process("errors", pid),
            dir.path().join("err").to_str()
        );
    }

    #[test]
    fn the_script_quotes_the_root_directory() {
        let text = machine_facts_script("/a b'; reboot", &[(7, 1)]);
        assert!(
            text.contains("\"/a b'; reboot/etc/default/aurora-scheduler\""),
            "{text}"
        );
        assert!(text.contains("/proc/7/fd/2") && text.contains("/proc/1/cwd"));
    }
}
