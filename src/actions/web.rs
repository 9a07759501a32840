//! Sends HTTP requests for actions, without redirects and proxies, and with limits for time and size.

use std::{collections::BTreeMap, time::Duration};

use reqwest::{Method, redirect::Policy};

use super::reach::read_pem;
use crate::client::{Identity, Trust, http_builder, https_builder};

/// Longest time to connect.
const CONNECT_MAX: Duration = Duration::from_secs(5);
/// Maximum size of a saved body.
pub(super) const BODY_BYTES_MAX: usize = 1024 * 1024;

/// Sends requests. Cheap to clone.
#[derive(Debug, Clone)]
pub(super) struct Client {
    inner: Result<reqwest::Client, String>,
}

#[derive(Debug)]
pub(super) struct Request<'a> {
    pub method: Method,
    pub url: &'a str,
    pub tls: Tls<'a>,
    pub headers: &'a BTreeMap<String, String>,
    pub body: Option<String>,
    pub within: Duration,
    /// Maximum number of bytes of the body to keep.
    pub limit: usize,
}

/// PEM files with certificate authorities and a client certificate. By default, the machine's authorities and
/// no client certificate are used.
#[derive(Debug, Clone, Copy, Default)]
pub(super) struct Tls<'a> {
    pub ca: Option<&'a str>,
    pub cert: Option<&'a str>,
    pub key: Option<&'a str>,
}

fn read_file(file: &str) -> Result<Vec<u8>, String> {
    read_pem(file).map_err(|why| format!("reading {file}: {why}"))
}

impl Tls<'_> {
    fn builder(self) -> Result<reqwest::ClientBuilder, String> {
        let trust = self
            .ca
            .map(read_file)
            .transpose()?
            .map_or(Trust::Machine, Trust::Authorities);
        let identity = match (self.cert, self.key) {
            (Some(cert), Some(key)) => Some(Identity {
                certificates: read_file(cert)?,
                key: read_file(key)?,
            }),
            _ => None,
        };
        https_builder(&trust, identity.as_ref())
    }
}

#[derive(Debug, Clone, PartialEq, Eq)]
pub(super) struct Response {
    pub status: u16,
    pub body: Vec<u8>,
    /// Whether the body was longer than the limit.
    pub cut: bool,
    /// Target of a redirect.
    pub location: Option<String>,
}

/// Why there is no answer.
#[derive(Debug, Clone, PartialEq, Eq)]
pub(super) enum HttpError {
    /// The request was not sent.
    NotSent(String),
    /// The request may have arrived.
    Lost(String),
}

impl HttpError {
    pub fn why(&self) -> &str {
        match self {
            Self::NotSent(why) | Self::Lost(why) => why,
        }
    }
}

impl Client {
    pub fn new() -> Self {
        Self {
            inner: http_builder()
                .and_then(built)
                .map_err(|why| format!("cannot set up HTTP: {why}")),
        }
    }

    pub async fn send(&self, ask: Request<'_>) -> Result<Response, HttpError> {
        let client = if ask.url.starts_with("https://") {
            ask.tls.builder().and_then(built)
        } else if ask.url.starts_with("http://") {
            self.inner.clone()
        } else {
            Err(format!(
                "{} is neither an http:// nor an https:// address",
                ask.url
            ))
        }
        .map_err(HttpError::NotSent)?;
        let mut request = client.request(ask.method, ask.url).timeout(ask.within);
        for (name, value) in ask.headers {
            request = request.header(name, value);
        }
        if let Some(body) = ask.body {
            request = request.body(body);
        }
        let request = request
            .build()
            .map_err(|error| HttpError::NotSent(root_cause(&error.without_url())))?;
        let mut response = client.execute(request).await.map_err(http_error)?;
        let location = response
            .headers()
            .get("location")
            .and_then(|value| value.to_str().ok())
            .map(str::to_owned);
        let mut page = Response {
            status: response.status().as_u16(),
            body: Vec::new(),
            cut: false,
            location,
        };
        while let Some(chunk) = response
            .chunk()
            .await
            .map_err(|error| HttpError::Lost(root_cause(&error.without_url())))?
        {
            let room = ask.limit.saturating_sub(page.body.len());
            page.body.extend(chunk.iter().take(room));
            if chunk.len() > room {
                page.cut = true;
                break;
            }
        }
        Ok(page)
    }
}

fn built(builder: reqwest::ClientBuilder) -> Result<reqwest::Client, String> {
    let built = builder
        .no_proxy()
        .redirect(Policy::none())
        .connect_timeout(CONNECT_MAX)
        // Each request gets its own connection, because a kept one may be dead without notice.
        .pool_max_idle_per_host(0)
        .user_agent("firstlight")
        .build();
    built.map_err(|error| root_cause(&error))
}

fn http_error(error: reqwest::Error) -> HttpError {
    let connecting = error.is_connect();
    let late = error.is_timeout();
    let why = root_cause(&error.without_url());
    match (connecting, late) {
        (true, _) => HttpError::NotSent(format!("no connection: {why}")),
        (false, true) => HttpError::Lost("no answer in time".to_owned()),
        (false, false) => HttpError::Lost(format!("no answer: {why}")),
    }
}

/// Returns the innermost cause of an error, because it is the most useful one.
fn root_cause(error: &dyn std::error::Error) -> String {
    let mut innermost = error;
    while let Some(source) = innermost.source() {
        innermost = source;
    }
    innermost.to_string()
}
