//! Reads the state of the Mesos master.
//!
//! The answer is parsed while it arrives, and only the parts in `aurora::mesos::state` are kept. A master that does not
//! lead knows no frameworks, so its answer never counts. It names the leader with a redirect or, in old
//! releases, in its state. The leader is then asked, after at most [`REDIRECTS_MAX`] redirects, only for the
//! same page and with the same scheme. The result contains the address that answered. No other redirects are
//! followed, and no proxy is used.

pub use crate::client::mesos_access::find_master_url;
use std::{
    io::{self, Read},
    sync::Mutex,
    time::Duration,
};

use bytes::Bytes;
use reqwest::{Response, StatusCode, Url, header::LOCATION};
use serde::{
    Deserialize,
    de::{DeserializeOwned, IgnoredAny},
};
use thiserror::Error;
use tokio::{
    sync::mpsc::{Receiver, channel},
    time::{Instant, timeout},
};

use crate::client::mesos_access::{MasterClient, has_host_without_login, no_answer};
use actions::wait_message::with_wait_message;
use aurora::mesos::state::{MasterCounters, MasterState};
use runbook::inventory::ApiConfig;

/// Maximum number of redirects: to the leader, and once more if it changed in between.
pub const REDIRECTS_MAX: usize = 2;
/// Maximum size of a state: 100,000 tasks need about 100 MB, so this is enough for a million.
pub const STATE_BYTES_MAX: u64 = 2 << 30;
/// Pages that a redirect may lead to.
const STATE_PAGES: [&str; 4] = [
    "/state",
    "/state.json",
    "/master/state",
    "/master/state.json",
];
/// Maximum size of the metrics, in bytes.
const METRICS_BYTES_MAX: u64 = 4 << 20;
/// Maximum size of the list of agents, in bytes: each needs one or two kilobytes.
const AGENTS_BYTES_MAX: u64 = 128 << 20;
/// Maximum number of received chunks that wait for the parser.
const QUEUED_CHUNKS_MAX: usize = 16;
/// Maximum length of a server's text in an error.
const QUOTED_CHARS_MAX: usize = 200;

/// Limits and access for requests to a master.
#[derive(Clone, Debug)]
pub struct MasterOptions {
    /// Longest time to connect.
    pub connect_timeout: Duration,
    /// Longest wait for the next data.
    pub read_timeout: Duration,
    /// Longest time for everything, including redirects.
    pub total_timeout: Duration,
    /// Maximum size of an answer.
    pub bytes_max: u64,
    /// The inventory's login for the masters, and its certificate authorities.
    pub api: ApiConfig,
}

impl Default for MasterOptions {
    fn default() -> Self {
        Self {
            connect_timeout: Duration::from_secs(5),
            read_timeout: Duration::from_secs(20),
            total_timeout: Duration::from_mins(5),
            bytes_max: STATE_BYTES_MAX,
            api: ApiConfig::default(),
        }
    }
}

impl MasterOptions {
    /// Returns the default limits with the access of an inventory.
    pub fn from_api(api: &ApiConfig) -> Self {
        Self {
            api: api.clone(),
            ..Self::default()
        }
    }

    /// Returns how long a master may be silent.
    fn silence_timeout(&self) -> Duration {
        self.read_timeout.min(self.total_timeout)
    }
}

/// A state and where it came from.
#[derive(Clone, Debug, PartialEq)]
pub struct FetchedState {
    pub state: MasterState,
    /// The address that answered.
    pub url: String,
    /// The addresses that redirected, in order; empty if the first one answered.
    pub redirected_by: Vec<String>,
    /// Size of the answer in bytes.
    pub bytes: u64,
}

impl FetchedState {
    /// Describes who answered.
    pub fn describe_source(&self) -> String {
        match self.redirected_by.first() {
            None => self.url.clone(),
            Some(first) => format!("{} (redirected by {first})", self.url),
        }
    }
}

/// Why there is no state.
#[derive(Debug, Error)]
pub enum MasterError {
    /// The address is invalid.
    #[error("{url:?} is not the address of a master: {why}")]
    BadUrl { url: String, why: String },
    /// The certificates to trust cannot be loaded.
    #[error("{url} cannot be asked: {why}")]
    Access { url: String, why: String },
    /// The master requires a login, and there is none that it accepts.
    #[error("{url} requires a login (status 401): {why}")]
    Login { url: String, why: String },
    /// There was no answer.
    #[error("{url} does not answer: {why}")]
    NoAnswer { url: String, why: String },
    /// The HTTP status was not 200.
    #[error("{url} answered with status {status}")]
    Status { url: String, status: u16 },
    /// The redirect is not allowed.
    #[error("{url} redirects to {to:?}, which Firstlight does not follow: {why}")]
    BadRedirect {
        url: String,
        /// The target, shortened.
        to: String,
        why: &'static str,
    },
    /// The master does not lead and names no leader.
    #[error(
        "{url} is not the leader and does not name another master ({leader:?}), so it knows no frameworks"
    )]
    NotLeading {
        url: String,
        /// The leader that it names instead, shortened; empty if there is none.
        leader: String,
    },
    /// The answer is too long.
    #[error("the answer of {url} is longer than {limit} bytes")]
    TooLarge {
        url: String,
        /// The limit in bytes.
        limit: u64,
    },
    /// The time is over.
    #[error("{url} did not answer in {}", text::words::std_duration(*within))]
    Timeout {
        url: String,
        /// The total time.
        within: Duration,
    },
    /// The answer is not a master's state.
    #[error("the answer of {url} is not the state of a Mesos master: {why}")]
    NotAState { url: String, why: String },
}

/// Returns the state of the first master that answers, or of the leader that it names; the error says why there
/// is none. `bases` are base URLs, separated by commas, because the first master may be down.
pub async fn fetch_first_state(
    bases: &str,
    api: &ApiConfig,
    within: Duration,
) -> Result<MasterState, String> {
    let deadline = Instant::now() + within;
    let mut errors = Vec::new();
    for base in bases.split(',').map(str::trim) {
        let time_left = deadline
            .saturating_duration_since(Instant::now())
            .max(Duration::from_millis(1));
        let options = MasterOptions::from_api(api);
        // A master that accepts connections but never answers must leave time for the others.
        let options = MasterOptions {
            read_timeout: options.read_timeout.min(time_left),
            total_timeout: time_left,
            ..options
        };
        match fetch_state(base, &options).await {
            Ok(fetched) => return Ok(fetched.state),
            Err(error) => errors.push(error.to_string()),
        }
    }
    // All masters may name the same leader.
    errors.dedup();
    Err(errors.join("; "))
}

/// Returns the state of the master at `base` (`http://host:port`), or of the leader that it names.
pub async fn fetch_state(base: &str, options: &MasterOptions) -> Result<FetchedState, MasterError> {
    let client = MasterClient::new(base, options)?;
    let within = options.total_timeout;
    let request = timeout(within, request_counted_state(&client));
    let request = with_wait_message(base, options.silence_timeout(), request);
    request.await.map_err(|_| MasterError::Timeout {
        url: base.to_owned(),
        within,
    })?
}

/// Reads the state, and the counters that show whether an ACL hides a part of it.
async fn request_counted_state(client: &MasterClient<'_>) -> Result<FetchedState, MasterError> {
    let mut fetched = request_state(client).await?;
    if fetched.state.needs_counters() {
        fetched.state.counters = fetch_counts(client, &fetched.url).await;
    }
    let hides_tasks = fetched.state.hidden_tasks() > 0;
    let Some(before) = fetched.state.counters.filter(|_| hides_tasks) else {
        return Ok(fetched);
    };
    // Tasks may have started between the two requests. They count as hidden only if the counter is higher both before
    // and after a state.
    let Ok(mut again) = request_state(client).await else {
        return Ok(fetched);
    };
    let after = fetch_counts(client, &again.url).await.unwrap_or(before);
    again.state.counters = Some(MasterCounters {
        running: before.running.min(after.running),
        ..after
    });
    Ok(again)
}

/// Returns the counters of the master that returned this page; `None` if it does not have them.
async fn fetch_counts(client: &MasterClient<'_>, page: &str) -> Option<MasterCounters> {
    let mut url = Url::parse(page).ok()?;
    let prefix = STATE_PAGES
        .iter()
        .rev()
        .find_map(|page| url.path().strip_suffix(page))
        .unwrap_or_default()
        .to_owned();
    url.set_path(&prefix);
    let counters = timeout(client.options.connect_timeout, fetch_metrics(client, &url));
    let counters = counters.await.ok()??;
    let active = counter(&counters, "master/frameworks_active")? as u64;
    let inactive = counter(&counters, "master/frameworks_inactive")? as u64;
    Some(MasterCounters {
        frameworks: active.saturating_add(inactive),
        active,
        running: counter(&counters, "master/tasks_running")? as u64,
    })
}

fn counter(counters: &serde_json::Value, name: &str) -> Option<f64> {
    counters.get(name)?.as_f64()
}

/// Returns the address of a page below a base address.
fn page_url(base: &Url, page: &str) -> Url {
    let mut url = base.clone();
    url.set_path(&format!("{}{page}", base.path().trim_end_matches('/')));
    url
}

async fn fetch_metrics(client: &MasterClient<'_>, base: &Url) -> Option<serde_json::Value> {
    fetch_json(
        client,
        &page_url(base, "/metrics/snapshot"),
        METRICS_BYTES_MAX,
    )
    .await
}

/// Reads a page of at most `limit` bytes.
async fn fetch_json<T: DeserializeOwned>(
    client: &MasterClient<'_>,
    url: &Url,
    limit: u64,
) -> Option<T> {
    let mut response = client.get(url).await.ok()?;
    if response.status() != StatusCode::OK {
        return None;
    }
    let mut body = Vec::new();
    while let Some(piece) = response.chunk().await.ok()? {
        if (body.len() + piece.len()) as u64 > limit {
            return None;
        }
        body.extend_from_slice(&piece);
    }
    serde_json::from_slice(&body).ok()
}

/// True only if a leading master says so at once in its metrics.
pub async fn has_no_active_framework(bases: &str, api: &ApiConfig) -> bool {
    let options = &MasterOptions::from_api(api);
    let answers = bases.split(',').map(|base| async move {
        let client = MasterClient::new(base.trim(), options).ok()?;
        let counters = timeout(Duration::from_secs(1), fetch_metrics(&client, &client.base))
            .await
            .ok()??;
        counter(&counters, "master/elected").filter(|elected| *elected > 0.0)?;
        Some(counter(&counters, "master/frameworks_active")? as u64)
    });
    futures_util::future::join_all(answers)
        .await
        .into_iter()
        .max()
        .flatten()
        == Some(0)
}

/// Counts the running tasks again and again, with the metrics of the leading master. This is much cheaper than the
/// complete state.
#[derive(Debug, Default)]
pub struct TaskCounter {
    /// The leader to which all agents had reconnected at the last count, and its uptime then. A master exits when it
    /// loses the lead, so this stays true while its uptime grows.
    complete: Mutex<Option<(String, f64)>>,
}

/// The page `/slaves`.
#[derive(Deserialize)]
struct AgentList {
    #[serde(default)]
    recovered_slaves: Vec<IgnoredAny>,
}

impl TaskCounter {
    /// Returns the number of running tasks. `bases` are base URLs, separated by commas. `None` if no leader answers,
    /// or if it has no contact to the agents that run the tasks.
    pub async fn count(&self, bases: &str, options: &MasterOptions) -> Option<u64> {
        let earlier = self.complete.lock().ok()?.take();
        for base in bases.split(',').map(str::trim) {
            let Ok(client) = MasterClient::new(base, options) else {
                continue;
            };
            let leader = timeout(options.total_timeout, tasks_of_leader(&client));
            let Ok(Some((count, uptime))) =
                with_wait_message(base, options.silence_timeout(), leader).await
            else {
                continue;
            };
            let is_same_run = earlier
                .as_ref()
                .is_some_and(|(leader, since)| leader == base && *since <= uptime);
            if count == 0 || !is_same_run {
                let is_complete = timeout(options.total_timeout, is_count_complete(&client, count));
                is_complete.await.ok()?.then_some(())?;
            }
            *self.complete.lock().ok()? = Some((base.to_owned(), uptime));
            return Some(count);
        }
        None
    }
}

/// Returns the number of running tasks and the uptime if this master leads: only the leader counts tasks.
async fn tasks_of_leader(client: &MasterClient<'_>) -> Option<(u64, f64)> {
    let counters = fetch_metrics(client, &client.base).await?;
    counter(&counters, "master/elected").filter(|elected| *elected > 0.0)?;
    let uptime = counter(&counters, "master/uptime_secs").unwrap_or_default();
    Some((counter(&counters, "master/tasks_running")? as u64, uptime))
}

/// Returns whether all agents have reconnected. For a count of 0, no task may be on an unreachable agent either.
async fn is_count_complete(client: &MasterClient<'_>, count: u64) -> bool {
    let agents = page_url(&client.base, "/slaves");
    if count > 0
        && let Some(agents) = fetch_json::<AgentList>(client, &agents, AGENTS_BYTES_MAX).await
    {
        return agents.recovered_slaves.is_empty();
    }
    request_state(client)
        .await
        .is_ok_and(|FetchedState { state, .. }| {
            let mut frameworks = state.frameworks.iter();
            state.agents_missing == 0
                && (count > 0 || frameworks.all(|framework| framework.unreachable_tasks() == 0))
        })
}

async fn request_state(client: &MasterClient<'_>) -> Result<FetchedState, MasterError> {
    match follow_to_leader(client, page_url(&client.base, "/state")).await {
        // Releases up to 0.24 only have this page.
        Err(MasterError::Status { status: 404, .. }) => {
            follow_to_leader(client, page_url(&client.base, "/master/state.json")).await
        }
        other => other,
    }
}

async fn follow_to_leader(
    client: &MasterClient<'_>,
    mut url: Url,
) -> Result<FetchedState, MasterError> {
    let mut redirected_by = Vec::new();
    loop {
        let response = client.get(&url).await?;
        let next = match response.status() {
            StatusCode::OK => {
                let (state, bytes) = parse_state(response, &url, client.options).await?;
                if is_leader(&state) {
                    return Ok(FetchedState {
                        state,
                        url: url.to_string(),
                        redirected_by,
                        bytes,
                    });
                }
                leader_url(&url, &state, redirected_by.len())?
            }
            status if status.is_redirection() => {
                redirect_target(&url, &response, redirected_by.len())?
            }
            status => {
                return Err(MasterError::Status {
                    url: url.to_string(),
                    status: status.as_u16(),
                });
            }
        };
        redirected_by.push(url.to_string());
        url = next;
    }
}

/// Returns whether a master leads. If it names no leader and knows nothing, it is waiting for an election.
fn is_leader(state: &MasterState) -> bool {
    state
        .is_leading()
        .unwrap_or(!state.frameworks.is_empty() || !state.agents.0.is_empty())
}

/// Returns the same page of the leader that a state names as `master@address:port`.
fn leader_url(url: &Url, state: &MasterState, followed: usize) -> Result<Url, MasterError> {
    let leader_pid = state.leader.as_deref().unwrap_or_default();
    let next = leader_pid.split_once('@').and_then(|(_, address)| {
        let mut next = Url::parse(&format!("{}://{address}/", url.scheme())).ok()?;
        next.set_path(url.path());
        (has_host_without_login(&next) && next != *url && followed < REDIRECTS_MAX).then_some(next)
    });
    next.ok_or_else(|| MasterError::NotLeading {
        url: url.to_string(),
        leader: printable_start(leader_pid),
    })
}

/// Shortens a server's text for an error.
fn printable_start(text: &str) -> String {
    text.chars()
        .map(|c| if c.is_control() { ' ' } else { c })
        .take(QUOTED_CHARS_MAX)
        .collect()
}

/// Returns the target of a redirect, if it is allowed. Masters omit the scheme.
fn redirect_target(url: &Url, response: &Response, followed: usize) -> Result<Url, MasterError> {
    let to = response
        .headers()
        .get(LOCATION)
        .map_or_default(|to| String::from_utf8_lossy(to.as_bytes()));
    allowed_target(url, &to, followed).map_err(|why| MasterError::BadRedirect {
        url: url.to_string(),
        to: printable_start(&to),
        why,
    })
}

fn allowed_target(url: &Url, to: &str, followed: usize) -> Result<Url, &'static str> {
    if followed >= REDIRECTS_MAX {
        return Err("there are too many redirects");
    }
    let next = url.join(to).map_err(|_| "it is not an address")?;
    let same_page = next.path() == url.path() || STATE_PAGES.contains(&next.path());
    if next.scheme() != url.scheme() {
        Err("it has another scheme")
    } else if !has_host_without_login(&next) {
        Err("it is not the address of a master")
    } else if !same_page || next.query().is_some() {
        Err("it is another page, so it does not name the leading master")
    } else if (next.host_str(), next.port_or_known_default())
        == (url.host_str(), url.port_or_known_default())
        && next.path() == url.path()
    {
        Err("it is the same address")
    } else {
        Ok(next)
    }
}

/// Parses the answer while it arrives, in a thread that may block.
async fn parse_state(
    mut response: Response,
    url: &Url,
    options: &MasterOptions,
) -> Result<(MasterState, u64), MasterError> {
    let limit = options.bytes_max;
    if response
        .content_length()
        .is_some_and(|length| length > limit)
    {
        return Err(too_large(url, limit));
    }
    let (sender, receiver) = channel(QUEUED_CHUNKS_MAX);
    let reader = tokio::task::spawn_blocking(move || {
        let pieces = BodyChunkReader {
            receiver,
            chunk: Bytes::new(),
        };
        MasterState::from_reader(pieces)
    });
    let mut bytes = 0u64;
    while let Some(piece) = response
        .chunk()
        .await
        .map_err(|error| no_answer(url, &error))?
    {
        bytes += piece.len() as u64;
        if bytes > limit {
            return Err(too_large(url, limit));
        }
        // The parser stops early if this is not a state.
        if sender.send(piece).await.is_err() {
            break;
        }
    }
    drop(sender.send(Bytes::new()).await);
    drop(sender);
    let why = match reader.await {
        // Any JSON object would be accepted as an empty state.
        Ok(Ok(state)) if state.pid.is_none() && state.version.is_none() && state.id.is_none() => {
            "it has neither a version, nor an id, nor the address of a master".to_owned()
        }
        Ok(Ok(state)) => return Ok((state, bytes)),
        Ok(Err(error)) => error.to_string(),
        Err(error) => error.to_string(),
    };
    Err(MasterError::NotAState {
        url: url.to_string(),
        why,
    })
}

fn too_large(url: &Url, limit: u64) -> MasterError {
    MasterError::TooLarge {
        url: url.to_string(),
        limit,
    }
}

/// The received chunks as one stream. An empty chunk marks the end; if it is missing, the connection was lost.
struct BodyChunkReader {
    receiver: Receiver<Bytes>,
    chunk: Bytes,
}

impl Read for BodyChunkReader {
    fn read(&mut self, buffer: &mut [u8]) -> io::Result<usize> {
        if self.chunk.is_empty() {
            self.chunk = self
                .receiver
                .blocking_recv()
                .ok_or(io::ErrorKind::UnexpectedEof)?;
        }
        let count = self.chunk.len().min(buffer.len());
        self.chunk.split_to(count).as_ref().read(buffer)
    }
}
