//! Recognises a host on which every command starts late, because its login shell runs other programs first.

use std::time::{Duration, Instant};

use hosts::{Host, Quiet, Run, Stop};

/// Time that a command may take to start. A busy host needs less.
const START_MAX: Duration = Duration::from_secs(3);
/// Longest time for the command.
const TRUE_MAX: Duration = Duration::from_secs(30);

/// Returns a warning if commands on this host start late. The results of several commands may then contradict each
/// other, and prove nothing.
pub async fn late_commands(host: &dyn Host) -> Option<String> {
    let started = Instant::now();
    let run = Run::new(vec!["true".to_owned()], TRUE_MAX);
    host.exec(&run, &Quiet, &Stop::never()).await.ok()?;
    words(&host.name().0, started.elapsed())
}

fn words(name: &str, elapsed: Duration) -> Option<String> {
    let secs = elapsed.as_secs();
    (elapsed >= START_MAX).then(|| {
        format!("Commands on {name} take {secs} s to start: check its login shell's startup files")
    })
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn only_a_slow_host_is_named() {
        assert_eq!(words("s2", Duration::from_secs(2)), None);
        let said = words("s2", Duration::from_millis(5300)).unwrap();
        assert!(
            said.starts_with("Commands on s2 take 5 s to start"),
            "{said}"
        );
    }
}
