//! Has the restored cluster serve every key, and compares that with the file.

use futures_util::future::join_all;

use crate::{causes, etcdctl::PAGE_KEYS, member_host::MemberHost, observe};
use actions::prelude::*;
use etcd_formats::database::Database;
use text::words::count;

/// Encoded, a page has to stay far below the limit for a script's output.
const PAGE_BYTES: u64 = 8 << 20;

outputs! {
    pub(crate) struct Verified {
        is_same: bool,
        seen: String,
    }
}

pub(crate) async fn check(
    context: &Context<'_>,
    group: &str,
    sha256: &str,
    revision: u64,
) -> CheckResult {
    let names = context.hosts_of(group);
    let hosts = names.iter().map(|name| MemberHost::named(context, name));
    let hosts: Vec<_> = hosts.collect::<Result<_, _>>()?;
    let first = hosts.first().ok_or("no member is left")?;
    let copy = first.scratch_file("restore");
    let read = (first.read_copy(&copy, sha256).await).map_err(|error| format!("{copy} {error}"))?;
    if !read.has_keys {
        return Err(
            "the connection is too slow to compare the keys. Skip this step, or check them by hand"
                .to_owned(),
        );
    }
    let file = &read.database;
    let found = join_all(hosts.iter().map(|host| fault_of(host, file, revision))).await;
    let fault = found.iter().find_map(|one| one.clone().ok().flatten());
    if fault.is_none() {
        found.into_iter().try_for_each(|one| one.map(drop))?;
    }
    let outputs = Verified {
        is_same: fault.is_none(),
        seen: fault.unwrap_or_else(|| {
            format!(
                "every member serves the {} of the file",
                count(file.keys.len() as u64, "key")
            )
        }),
    };
    Ok(Report::passes(&outputs.seen).with_outputs(outputs.into()))
}

/// The error is the reason why that is unknown.
async fn fault_of(
    host: &MemberHost<'_>,
    file: &Database,
    revision: u64,
) -> Result<Option<String>, String> {
    let name = host.name();
    let page_from = |from: &str| {
        let (later, mut bytes) = (file.keys.range(from.to_owned()..), 0);
        let fitting = later.take(PAGE_KEYS).take_while(|(_, version)| {
            bytes += u64::from(version.value_bytes);
            bytes < PAGE_BYTES
        });
        // The first key was on the page before.
        fitting.count().max(1) + 1
    };
    let served = match host.read_pages(revision, true, page_from).await {
        Ok(served) => served,
        Err(error) => {
            let facts = observe::host_facts(host, observe::Depth::Quick).await?;
            return match causes::read_log(host, &facts).await.last_error {
                Some(cause) if !facts.has("running") => Ok(Some(format!(
                    "etcd has ended on {name} while its keys were read: {cause}"
                ))),
                _ => Err(format!(
                    "the keys of {name} were not read to their end: {}",
                    error.message
                )),
            };
        }
    };
    let missing = file.keys.iter().filter(|(key, version)| {
        served
            .get(*key)
            .is_none_or(|own| own.value_crc != version.value_crc)
    });
    let added = served
        .iter()
        .filter(|(key, _)| !file.keys.contains_key(*key));
    let wrong: Vec<_> = missing.chain(added).map(|(key, _)| key).collect();
    Ok(wrong.first().map(|first| {
        format!(
            "{name} differs from the file in {}, such as {}",
            count(wrong.len() as u64, "key"),
            text::truncate(first, 60, '…')
        )
    }))
}
