//! Recognises a host on which every command starts late, because its login shell runs other programs first.

use std::time::{Duration, Instant};

use hosts::{DiscardOutput, Host, Run, StopSignal};

/// Time that a command may take to start. A busy host needs less.
const START_MAX: Duration = Duration::from_secs(3);
/// Longest time for the command.
const PROBE_TIMEOUT: Duration = Duration::from_secs(30);

/// Returns a warning if commands on this host start late. The results of several commands may then contradict each
/// other, and prove nothing.
pub async fn slow_start_warning(host: &dyn Host) -> Option<String> {
    let started = Instant::now();
    let run = Run::new(vec!["true".to_owned()], PROBE_TIMEOUT);
    host.exec(&run, &DiscardOutput, &StopSignal::never())
        .await
        .ok()?;
    warning_if_slow(&host.name().0, started.elapsed())
}

fn warning_if_slow(name: &str, elapsed: Duration) -> Option<String> {
    let secs = elapsed.as_secs();
    (elapsed >= START_MAX).then(|| {
        format!("Commands on {name} take {secs} s to start: check its login shell's startup files")
    })
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn only_a_slow_host_causes_a_warning() {
        assert_eq!(warning_if_slow("s2", Duration::from_secs(2)), None);
        let said = warning_if_slow("s2", Duration::from_millis(5300)).unwrap();
        assert!(
            said.starts_with("Commands on s2 take 5 s to start"),
            "{said}"
        );
    }
}
