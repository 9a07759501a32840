//! Warns if the static binary may crash while it looks up a host name.
//!
//! If `/etc/nsswitch.conf` names other sources than files and DNS, the C library loads modules for them, which crash if
//! they are of another version.

pub fn warn() {
    if !cfg!(all(target_env = "gnu", target_feature = "crt-static")) {
        return;
    }
    let text = std::fs::read_to_string("/etc/nsswitch.conf").unwrap_or_default();
    let others = other_sources(&text);
    if !others.is_empty() {
        tell!(
            "firstlight: this static binary may crash when it looks up a host name, because /etc/nsswitch.conf has `{}` for hosts. \
             For a restore, use the package or `cargo install`.",
            others.join(" ")
        );
    }
}

/// Returns the sources of host names besides files and DNS.
fn other_sources(text: &str) -> Vec<&str> {
    let line = text
        .lines()
        .find_map(|line| line.trim_start().strip_prefix("hosts:"))
        .unwrap_or_default();
    let line = line.split('#').next().unwrap_or_default();
    let mut in_brackets = false;
    let sources = line.split_whitespace().filter(|word| {
        // Brackets contain actions, not sources.
        let action = in_brackets || word.starts_with('[');
        in_brackets = action && !word.ends_with(']');
        !action
    });
    sources
        .filter(|source| !matches!(*source, "files" | "dns"))
        .collect()
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn name_sources_other_than_files_and_dns_are_listed() {
        for (text, expected) in [
            ("passwd: files\nhosts: files dns\n", vec![]),
            (
                "hosts:  files mdns4_minimal [NOTFOUND=return] dns # resolve",
                vec!["mdns4_minimal"],
            ),
            (
                "hosts: mymachines resolve [!UNAVAIL=return x] files myhostname dns",
                vec!["mymachines", "resolve", "myhostname"],
            ),
            ("", vec![]),
        ] {
            assert_eq!(other_sources(text), expected, "{text}");
        }
    }
}
