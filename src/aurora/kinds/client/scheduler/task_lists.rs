//! Lists of tasks of any length.

use super::{ApiResult, SchedulerClient, not_thrift};
use crate::client::{error::ClientError, http::too_large, options::Protocol};
use aurora::{
    admin::AdminCall,
    api::{API_PATH, ApiMethod},
    task_stream::TaskStream,
    types::{ScheduledTask, TaskQuery},
};

impl SchedulerClient {
    /// True if a list of staged tasks lacks the ended ones.
    pub fn lists_only_active(&self) -> bool {
        self.options.admin_tool.is_some()
    }

    /// Passes on every task that a method lists. They count only if it succeeds. Over HTTP, the result is the digest of
    /// the answer.
    pub async fn each_task(
        &self,
        method: ApiMethod,
        mut take: impl FnMut(ScheduledTask) + Send,
    ) -> ApiResult<Option<blake3::Hash>> {
        if let Some(tool) = &self.options.admin_tool
            && method == ApiMethod::QueryRecovery
        {
            let reply = self.call_admin_tool(tool, &AdminCall::PrintTasks).await?;
            reply.tasks.into_iter().for_each(take);
            return Self::result_of(method, &reply.response, |_| Some(None));
        }
        let (url, limit) = (self.http.url(API_PATH), self.options.body_bytes_max);
        let (mut stream, mut digest) = (TaskStream::default(), blake3::Hasher::new());
        let mut feed = |piece: &[u8]| {
            digest.update(piece);
            stream
                .feed(piece, &mut take)
                .map_err(|error| not_thrift(&url, error.to_string(), stream.rest()))?;
            if stream.rest().len() > limit {
                Err(too_large(&url, limit))
            } else {
                Ok(())
            }
        };
        let mut raw = self
            .post(
                method,
                self.query_args(&TaskQuery::default()),
                Protocol::Json,
                Some(&mut feed),
            )
            .await?;
        raw.body = stream.rest().to_vec();
        Self::result_of(
            method,
            &Self::decode(method, Protocol::Json, &raw)?,
            |response| {
                response
                    .tasks()
                    .or(response.recovery_tasks())
                    .map(|_| Some(digest.finalize()))
            },
        )
    }

    /// Fetches all staged tasks, and returns the digest of the answer without decoding it.
    pub async fn staged_digest(&self) -> Result<blake3::Hash, ClientError> {
        let mut digest = blake3::Hasher::new();
        let mut feed = |piece: &[u8]| {
            digest.update(piece);
            Ok(())
        };
        self.post(
            ApiMethod::QueryRecovery,
            self.query_args(&TaskQuery::default()),
            Protocol::Json,
            Some(&mut feed),
        )
        .await?;
        Ok(digest.finalize())
    }
}
