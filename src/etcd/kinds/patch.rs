//! Changes pages of a database on its host: those of a rescue's copy, and those that raise a revision.

use std::collections::BTreeMap;

use crate::member_host::MemberHost;
use actions::prelude::*;
use etcd_formats::{
    raise::{self, NoPatch},
    rescue::Patch,
};

/// The meta pages, and the pages of the root.
const READS_MAX: usize = 40;

/// Writes the member's database with this patch to `to`, which may be that database.
pub(crate) async fn apply(
    context: &Context<'_>,
    host: &MemberHost<'_>,
    patch: &Patch,
    to: &str,
) -> Result<(), ActionError> {
    let (pages, original) = (host.scratch_file("pages"), host.database_path());
    let Some(stat) = hosts::stat_target(&*context.host, &original).await? else {
        return failed(format!("{original} is gone"));
    };
    let mut bytes = patch.appended.clone();
    let mut arguments = vec![
        to.to_owned(),
        patch.length.to_string(),
        pages.clone(),
        bytes.len().to_string(),
    ];
    for (offset, new) in &patch.replaced {
        arguments.push(format!("{offset} {}", new.len()));
        bytes.extend(new);
    }
    let attributes = actions::kinds::files::with_mode(stat.attributes, 0o600);
    (context.host)
        .write_atomic(&pages, &mut bytes.as_slice(), &attributes, None)
        .await?;
    let arguments: Vec<_> = arguments.iter().map(String::as_str).collect();
    host.change(context, include_str!("scripts/patch.sh"), &arguments)
        .await?;
    Ok(())
}

/// For the database that a restore has just written.
pub(crate) async fn raise_revision(
    context: &Context<'_>,
    host: &MemberHost<'_>,
    revision: u64,
) -> Result<(), ActionError> {
    let (path, mut parts) = (host.database_path(), BTreeMap::new());
    for _ in 0..READS_MAX {
        let (offset, bytes) = match raise::patch(&parts, revision) {
            Ok(patch) => return apply(context, host, &patch, &path).await,
            Err(NoPatch::Needs { offset, bytes }) => (offset, bytes),
            Err(NoPatch::Unreadable) => break,
        };
        let sectors = [offset / 512, bytes as u64 / 512].map(|number| number.to_string());
        let script = r#"dd if="$1" bs=512 skip="$2" count="$3""#;
        let [skip, count] = sectors.each_ref().map(String::as_str);
        parts.insert(
            offset,
            host.exec(script, &[&path, skip, count]).await?.stdout,
        );
    }
    failed(format!(
        "the revision was not raised, because {path} cannot be read"
    ))
}
