//! Reads the files that a command line names with `@`. From 0.19 on, the scheduler takes each of their lines as an argument.

use actions::kinds::files::CONFIG_BYTES_MAX;
use hosts::Host;

/// Arguments, with the lines of each `@file` in its place.
#[derive(Default)]
pub(crate) struct Expanded {
    pub args: Vec<String>,
    /// The arguments that come from files.
    pub added: Vec<String>,
    /// When the newest of the files was written. `None` without a file.
    pub modified_ms: Option<i64>,
}

pub(crate) async fn expand(host: &dyn Host, args: &[String]) -> Result<Expanded, String> {
    let mut all = Expanded::default();
    for arg in args {
        let Some(path) = arg.strip_prefix('@') else {
            all.args.push(arg.clone());
            continue;
        };
        if !path.starts_with('/') {
            return Err(format!(
                "the scheduler reads more flags from {path}, in its working directory: write the whole path after the @"
            ));
        }
        let file = host
            .read_files(&[path], CONFIG_BYTES_MAX)
            .await?
            .pop()
            .flatten();
        let file = file.ok_or_else(|| {
            format!("the scheduler reads more flags from {path}, which does not exist: put it back, or remove @{path}")
        })?;
        let text = String::from_utf8_lossy(&file.bytes);
        let lines = text.lines().map(str::trim);
        for line in lines.filter(|line| !line.is_empty() && !line.starts_with('#')) {
            all.args.push(line.to_owned());
            all.added.push(line.to_owned());
        }
        all.modified_ms = all.modified_ms.max(Some(file.stat.modified_ms));
    }
    Ok(all)
}
