//! Writes the inventory. If the file exists, adds missing values, and keeps the earlier file under another name.

use std::{
    fs,
    io::{ErrorKind, Write as _},
    path::{Path, PathBuf},
};

use anyhow::Context as _;

use super::{
    DiscoverArgs,
    draft::{InventoryDraft, MissingValue},
};
use driver::{
    exit::Exit,
    output::{print, print_exact},
    page::TextPage,
};
use runbook::inventory::{Inventory, Reach, inventory_yaml, load_unfinished};

/// Writes the inventory, or prints how it differs from the existing one. `is_stale` is true if the usual file belongs to
/// another practice cluster.
pub fn write(
    args: &DiscoverArgs,
    usual_file: Option<&PathBuf>,
    is_stale: bool,
    draft: &InventoryDraft,
) -> anyhow::Result<Exit> {
    // Every inventory must be readable.
    load_unfinished("the new inventory", draft.yaml.as_bytes())
        .context("a bug in Firstlight: the new inventory is wrong")?;
    let mut page = TextPage::default();
    let mut exit = Exit::Done;
    match args.out.as_ref().or(usual_file) {
        Some(path) if path.as_os_str() != "-" => {
            let is_replaced = is_stale && usual_file == Some(path);
            exit = write_to_file(path, &draft.yaml, is_replaced, &mut page)?;
        }
        _ => print_exact(&draft.yaml)?,
    }
    if !draft.findings.is_empty() {
        page.blank();
        page.line("Check these points first:");
        for finding in &draft.findings {
            page.hanging("  ! ", finding);
        }
        exit = Exit::Differs;
    }
    if !draft.missing.is_empty() {
        page.blank();
        page.line("Fill in these values, which are marked UNSEEN in the file:");
        for MissingValue {
            host,
            name,
            meaning: what,
        } in &draft.missing
        {
            let on = host.as_ref().map_or_default(|host| format!(" on {host}"));
            page.hanging("  ? ", &format!("{name}{on}: {what}"));
        }
        exit = Exit::Unknown;
    }
    tell!("{}", page.text().trim_end_matches('\n'));
    Ok(exit)
}

fn write_to_file(
    path: &Path,
    yaml: &str,
    is_replaced: bool,
    page: &mut TextPage,
) -> anyhow::Result<Exit> {
    let name = path.display();
    if let Some(dir) = path.parent().filter(|dir| !dir.as_os_str().is_empty()) {
        fs::create_dir_all(dir).with_context(|| format!("creating {}", dir.display()))?;
    }
    let wrote =
        format!("Wrote {name}. Read it, then check the cluster: `firstlight doctor {name}`");
    match create(path, yaml) {
        Err(error) if error.kind() == ErrorKind::AlreadyExists => {}
        created => {
            created.with_context(|| format!("writing {name}"))?;
            page.hanging("", &wrote);
            return Ok(Exit::Done);
        }
    }
    if is_replaced {
        let old_copy = replace_and_keep_old(path, yaml)?;
        page.hanging("", &wrote);
        page.hanging(
            "",
            &format!("The file of another practice cluster was there. It is now {old_copy}."),
        );
        return Ok(Exit::Done);
    }
    let existing =
        driver::input_file::read_yaml(path).with_context(|| format!("reading {name}"))?;
    // Compares the values, without the comments on their sources.
    let both = load_unfinished("", &existing)
        .ok()
        .zip(load_unfinished("", yaml.as_bytes()).ok());
    let diff = match &both {
        Some((old, new)) => text::diff::diff(&inventory_yaml(old), &inventory_yaml(new)),
        None => text::diff::diff(&String::from_utf8_lossy(&existing), yaml),
    };
    if diff.is_empty() {
        page.hanging("", &format!("{name} exists already, with the same values."));
        return Ok(Exit::Done);
    }
    print(&format!("{}\n", diff.trim_end_matches('\n')))?;
    if both.is_some_and(|(old, new)| keeps_all_values(&old, &new)) {
        let old_copy = replace_and_keep_old(path, yaml)?;

        page.hanging("", &format!("Filled in {name}: the new values are above. The earlier file, with your comments, is now {old_copy}."));
        return Ok(Exit::Done);
    }
    page.hanging("", &format!("{name} exists and was not changed, because it has other values. The differences are above. To use the new values, rename the file and run this command again, or write to another file with `--out FILE`."));
    Ok(Exit::Differs)
}

/// Writes a file that does not exist yet.
pub(super) fn create(path: &Path, yaml: &str) -> std::io::Result<()> {
    let mut file = fs::File::create_new(path)?;
    file.write_all(yaml.as_bytes())?;
    file.sync_all()
}

/// Returns whether the new inventory has every value of the old one, and only adds to it.
fn keeps_all_values(old: &Inventory, new: &Inventory) -> bool {
    let updated = Inventory {
        vars: new.vars.clone(),
        ssh: runbook::inventory::SshConfig {
            loopback: new.ssh.loopback.clone(),
            ..old.ssh.clone()
        },
        services: new.services.clone(),
        groups: new.groups.clone(),
        ..old.clone()
    };
    updated == *new
        && old
            .vars
            .iter()
            .all(|(name, value)| new.vars.get(name) == Some(value))
        && old
            .services
            .iter()
            .all(|(name, service)| new.services.get(name) == Some(service))
        && old.groups.values().all(|group| {
            group.hosts.iter().all(|host| {
                let mut names = group.vars.keys().chain(host.vars.keys());
                new.host(&host.name)
                    .is_some_and(|(.., other)| keeps_reach(&host.reach, &other.reach))
                    && names.all(|name| {
                        old.host_var(&host.name, name) == new.host_var(&host.name, name)
                    })
            })
        })
}

/// Returns whether the new inventory reaches a host as the old one. It may add `sudo`.
fn keeps_reach(old: &Reach, new: &Reach) -> bool {
    match (old, new) {
        (Reach::Ssh(old), Reach::Ssh(new)) => {
            (&old.to, old.port) == (&new.to, new.port)
                && (old.sudo.is_none() || old.sudo == new.sudo)
        }
        _ => old == new,
    }
}

/// Writes a new file in place of an existing one, and returns the new name of the old one.
pub(crate) fn replace_and_keep_old(path: &Path, yaml: &str) -> anyhow::Result<String> {
    let path = &fs::canonicalize(path).with_context(|| path.display().to_string())?;
    let name = path.display();
    let mut old_copy = format!("{name}.old");
    let mut count = 1;
    while let Err(error) = fs::hard_link(path, &old_copy) {
        if error.kind() != ErrorKind::AlreadyExists {
            return Err(error).context(format!("keeping {name} as {old_copy}"));
        }
        count += 1;
        old_copy = format!("{name}.old{count}");
    }
    overwrite(path, &format!("{name}.new"), yaml).with_context(|| format!("writing {name}"))?;
    Ok(old_copy)
}

/// Writes a new file with the permissions of the old one, and renames it.
fn overwrite(path: &Path, new: &str, yaml: &str) -> std::io::Result<()> {
    fs::write(new, yaml)?;
    fs::set_permissions(new, fs::metadata(path)?.permissions())?;
    fs::File::open(new)?.sync_all()?;
    fs::rename(new, path)
}

#[cfg(test)]
mod tests {
    use super::*;

    fn inventory(vars: &str, hosts: &str) -> String {
        format!(
            "format: 1\ncluster: {{ name: west, vars: {{ {vars} }} }}\n\
             groups: {{ schedulers: {{ hosts: [{hosts}] }} }}\n"
        )
    }

    #[test]
    fn a_second_discover_fills_in_and_never_loses_a_value() {
        let s1 = "{ name: s1, reach: local, vars: { log_dir: /db } }";
        let s2 = "{ name: s2, reach: local, vars: { log_dir: /db } }";
        let old = inventory("quorum: UNSEEN, pager: 1", s1);
        for (new, is_written) in [
            (
                inventory("quorum: 2, pager: 1", &format!("{s1}, {s2}")),
                true,
            ),
            (inventory("quorum: 2", s1), false),
            (inventory("quorum: 2, pager: 1", s2), false),
            (
                inventory("quorum: 2, pager: 1", &s1.replace("/db", "/other")),
                false,
            ),
        ] {
            let dir = tempfile::tempdir().unwrap();
            let path = dir.path().join("west.yaml");
            fs::write(&path, &old).unwrap();
            write_to_file(&path, &new, false, &mut TextPage::default()).unwrap();
            let now = fs::read_to_string(&path).unwrap();
            assert_eq!(now == new, is_written, "{now}");
            assert_eq!(now == old, !is_written, "{now}");
            let old_copy = fs::read_to_string(dir.path().join("west.yaml.old")).ok();
            assert_eq!(old_copy, is_written.then(|| old.clone()));
        }
    }
}
