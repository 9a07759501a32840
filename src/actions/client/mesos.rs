//! Reads the state of the Mesos master.
//!
//! The answer is parsed while it arrives, and only the parts in `aurora::mesos::state` are kept. A master that does not
//! lead knows no frameworks, so its answer never counts. It names the leader with a redirect or, in old
//! releases, in its state. The leader is then asked, after at most [`REDIRECTS_MAX`] redirects, only for the
//! same page and with the same scheme. The result contains the address that answered. No other redirects are
//! followed, and no proxy and no credentials are used.

use crate::client::{
    Trust,
    http::{describe_causes, direct_builder},
    wait_message::with_wait_message,
};
use aurora::mesos::state::{MasterCounters, MasterState};
use bytes::Bytes;
use reqwest::{Client, Response, StatusCode, Url, header::LOCATION};
use std::{
    io::{self, Read},
    time::Duration,
};
use thiserror::Error;
use tokio::{
    sync::mpsc::{Receiver, channel},
    time::timeout,
};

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
/// Maximum number of received chunks that wait for the parser.
const QUEUED_CHUNKS_MAX: usize = 16;
/// Maximum length of a server's text in an error.
const QUOTED_CHARS_MAX: usize = 200;

/// Limits and trust for requests to a master.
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
    /// Accepted certificates.
    pub trust: Trust,
}

impl Default for MasterOptions {
    fn default() -> Self {
        Self {
            connect_timeout: Duration::from_secs(5),
            read_timeout: Duration::from_secs(20),
            total_timeout: Duration::from_mins(5),
            bytes_max: STATE_BYTES_MAX,
            trust: Trust::Machine,
        }
    }
}

impl MasterOptions {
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

/// Returns the state of the master at `base` (`http://host:port`), or of the leader that it names.
pub async fn fetch_state(base: &str, options: &MasterOptions) -> Result<FetchedState, MasterError> {
    let first = Url::parse(base).map_err(|error| bad_url(base, error.to_string()))?;
    if !matches!(first.scheme(), "http" | "https")
        || first.host_str().is_none()
        || !first.username().is_empty()
    {
        let why = "it must be http or https, with a host and without credentials";
        return Err(bad_url(base, why.to_owned()));
    }
    let client =
        build_client(first.scheme() == "https", options).map_err(|why| bad_url(base, why))?;
    let request = async {
        let mut fetched = request_state(&client, &first, options).await?;
        if fetched.state.needs_counters() {
            fetched.state.counters = fetch_counts(&client, &fetched.url, options).await;
        }
        Ok(fetched)
    };
    let within = options.total_timeout;
    let request = with_wait_message(base, options.silence_timeout(), timeout(within, request));
    request.await.map_err(|_| MasterError::Timeout {
        url: base.to_owned(),
        within,
    })?
}

fn bad_url(url: &str, why: String) -> MasterError {
    MasterError::BadUrl {
        url: ::text::clean::without_user(url),
        why,
    }
}

fn build_client(https: bool, options: &MasterOptions) -> Result<Client, String> {
    direct_builder(https, &options.trust)?
        .connect_timeout(options.connect_timeout)
        .read_timeout(options.read_timeout)
        .build()
        .map_err(|error| describe_error(&error))
}

/// Returns the counters of the master that returned this page; `None` if it does not have them.
async fn fetch_counts(
    client: &Client,
    page: &str,
    options: &MasterOptions,
) -> Option<MasterCounters> {
    let mut url = Url::parse(page).ok()?;
    let prefix = STATE_PAGES
        .iter()
        .rev()
        .find_map(|page| url.path().strip_suffix(page))
        .unwrap_or_default()
        .to_owned();
    url.set_path(&prefix);
    let counters = fetch_metrics(client, &url, options.connect_timeout).await?;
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

/// Reads the metrics of a master.
async fn fetch_metrics(client: &Client, base: &Url, within: Duration) -> Option<serde_json::Value> {
    let url = page_url(base, "/metrics/snapshot");
    let response = timeout(within, client.get(url).send()).await.ok()?.ok()?;
    if response
        .content_length()
        .is_some_and(|length| length > METRICS_BYTES_MAX)
    {
        return None;
    }
    let body = timeout(within, response.bytes()).await.ok()?.ok()?;
    serde_json::from_slice(&body).ok()
}

/// Returns the number of running tasks according to the metrics of the leading master. `bases` are base URLs,
/// separated by commas. This is much cheaper than the complete state. `None` if no leader answers.
pub async fn running_tasks(bases: &str, options: &MasterOptions) -> Option<u64> {
    for base in bases.split(',') {
        if let Some(count) = tasks_of_leader(base, options).await {
            return Some(count);
        }
    }
    None
}

/// Returns the number of running tasks if this master leads: only the leader counts tasks.
async fn tasks_of_leader(base: &str, options: &MasterOptions) -> Option<u64> {
    let url = Url::parse(base.trim()).ok()?;
    let client = build_client(url.scheme() == "https", options).ok()?;
    let counters = fetch_metrics(&client, &url, options.total_timeout);
    let counters = with_wait_message(base, options.silence_timeout(), counters).await?;
    counter(&counters, "master/elected").filter(|elected| *elected > 0.0)?;
    counter(&counters, "master/tasks_running").map(|count| count as u64)
}

async fn request_state(
    client: &Client,
    base: &Url,
    options: &MasterOptions,
) -> Result<FetchedState, MasterError> {
    match follow_to_leader(client, page_url(base, "/state"), options).await {
        // Releases up to 0.24 only have this page.
        Err(MasterError::Status { status: 404, .. }) => {
            follow_to_leader(client, page_url(base, "/master/state.json"), options).await
        }
        other => other,
    }
}

async fn follow_to_leader(
    client: &Client,
    mut url: Url,
    options: &MasterOptions,
) -> Result<FetchedState, MasterError> {
    let mut redirected_by = Vec::new();
    loop {
        let response = client
            .get(url.clone())
            .send()
            .await
            .map_err(|error| no_answer(&url, &error))?;
        let next = match response.status() {
            StatusCode::OK => {
                let (state, bytes) = parse_state(response, &url, options).await?;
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

fn no_answer(url: &Url, error: &reqwest::Error) -> MasterError {
    MasterError::NoAnswer {
        url: url.to_string(),
        why: describe_error(error),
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

/// Returns whether an address has a host and no credentials.
fn has_host_without_login(url: &Url) -> bool {
    url.has_host() && url.username().is_empty() && url.password().is_none()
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
        .map(|to| String::from_utf8_lossy(to.as_bytes()))
        .unwrap_or_default();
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

/// Returns the error with its causes, without the address.
fn describe_error(error: &reqwest::Error) -> String {
    if error.is_timeout() {
        format!("no answer in time: {}", describe_causes(error))
    } else {
        describe_causes(error)
    }
}
