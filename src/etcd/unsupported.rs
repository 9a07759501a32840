//! Products that manage their own etcd. A restore behind their back would be undone, or would break them.

#[derive(Debug, Clone, Copy, PartialEq, Eq)]
pub(super) enum Product {
    K3s,
    Rke2,
    /// Kubernetes itself, for a chart or an operator.
    Pod,
}

impl Product {
    /// Reads the output of `find-members.sh`.
    pub fn on_host(stdout: &str) -> Option<Self> {
        stdout.lines().find_map(|line| match line {
            "PRODUCT rke2" => Some(Self::Rke2),
            "PRODUCT k3s" => Some(Self::K3s),
            "PRODUCT pod" => Some(Self::Pod),
            _ => None,
        })
    }

    /// True for the directory of their etcd, and for its configuration file.
    pub fn owns(path: &str) -> bool {
        path.contains("/server/db/etcd")
    }

    pub fn refusal(self, host: &str) -> String {
        let (name, program) = match self {
            Self::K3s => ("k3s", "k3s"),
            Self::Rke2 => ("RKE2", "rke2"),
            Self::Pod => return format!("on {host}, {}", etcd_kinds::MANAGED_POD),
        };
        format!(
            "{host} runs {name}, which manages etcd itself. Firstlight does not support that, and has changed nothing. \
             {name} has its own restore, `{program} server --cluster-reset --cluster-reset-restore-path=SNAPSHOT`: follow \
             “Backup and Restore” in its documentation"
        )
    }
}
