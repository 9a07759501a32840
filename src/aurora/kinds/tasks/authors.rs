//! Asks the leader who has ended tasks.

use std::collections::BTreeMap;

use actions::prelude::*;
use aurora::{author::Author, types::TaskQuery};

/// Asks who has ended these tasks. Without an answer, they stay a loss.
pub(super) async fn ask_who_ended(
    context: &Context<'_>,
    schedulers: Option<&Text>,
    ids: &[String],
) -> BTreeMap<String, Author> {
    const IDS_PER_CALL: usize = 1000;
    let ask = async |url: &str| {
        let (client, mut authors) = (
            crate::schedulers::api::scheduler_client(context, &url.trim().into())?,
            BTreeMap::new(),
        );
        for ids in ids.chunks(IDS_PER_CALL) {
            let tasks = client
                .get_tasks_status(&TaskQuery::ids(ids.iter().map(String::as_str)))
                .await?
                .value;
            authors.extend(
                tasks
                    .iter()
                    .filter_map(|task| Some((task.id().to_owned(), Author::of_end(task)?.0))),
            );
        }
        Ok::<_, crate::client::ClientError>(authors)
    };
    let Some(urls) = schedulers.filter(|_| !ids.is_empty()) else {
        return BTreeMap::new();
    };
    // A dead host must not delay the leader's answer.
    let first =
        futures_util::future::select_ok(urls.as_str().split(',').map(|url| Box::pin(ask(url))));
    match tokio::time::timeout(context.time_left() / 2, first).await {
        Ok(Ok((authors, _))) => authors,
        Ok(Err(_)) | Err(_) => BTreeMap::new(),
    }
}
