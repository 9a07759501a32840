//! Sends HTTP requests for actions, without redirects, and with limits for time and size.

use std::time::Duration;

use reqwest::{Client, ClientBuilder, RequestBuilder, redirect::Policy};

use crate::credentials::read_pem;
use hosts::tls::{ClientCertificate, Trust, http_builder, https_builder};

/// Longest time to connect.
const CONNECT_MAX: Duration = Duration::from_secs(5);
/// Maximum size of a saved body.
pub const BODY_BYTES_MAX: usize = 1024 * 1024;

pub enum Proxy {
    None,
    /// The one that the usual environment variables name.
    Environment,
    At(String),
}

/// Creates the client for `http://` addresses.
pub fn plain_client(proxy: &Proxy) -> Result<Client, String> {
    // The proxy may have an `https://` address.
    let builder = match proxy {
        Proxy::None => http_builder(),
        _ => https_builder(&Trust::Machine, None).or_else(|_| http_builder()),
    };
    builder
        .and_then(|builder| build_client(builder, proxy))
        .map_err(|why| format!("cannot set up HTTP: {why}"))
}

/// Creates a client for `https://` addresses from PEM files. Without them, it trusts the machine's certificate
/// authorities and has no client certificate.
pub fn tls_client(
    ca: Option<&str>,
    cert_and_key: Option<(&str, &str)>,
    proxy: &Proxy,
) -> Result<Client, String> {
    let trust = match ca {
        Some(ca) => Trust::Authorities(read_pem_file(ca)?),
        None => Trust::Machine,
    };
    let identity = match cert_and_key {
        Some((cert, key)) => Some(ClientCertificate {
            certificates: read_pem_file(cert)?,
            key: read_pem_file(key)?,
        }),
        None => None,
    };
    build_client(https_builder(&trust, identity.as_ref())?, proxy)
}

fn read_pem_file(file: &str) -> Result<Vec<u8>, String> {
    read_pem(file).map_err(|why| format!("reading {file}: {why}"))
}

pub struct Response {
    pub status: u16,
    pub body: Vec<u8>,
    /// Whether the body was longer than the limit.
    pub is_truncated: bool,
    /// Target of a redirect.
    pub location: Option<String>,
}

/// Why there is no answer.
pub enum HttpError {
    /// The request was not sent.
    NotSent(String),
    /// The request may have arrived.
    Lost(String),
}

/// Sends a request, and reads the body up to [`BODY_BYTES_MAX`].
pub async fn send(request: RequestBuilder) -> Result<Response, HttpError> {
    let (client, request) = request.build_split();
    let request = request.map_err(|error| HttpError::NotSent(root_cause(&error.without_url())))?;
    // The path and the headers may contain a secret.
    let (server, started) = (
        request.url().origin().ascii_serialization(),
        std::time::Instant::now(),
    );
    let response = client.execute(request).await;
    tracing::debug!(server, status = ?response.as_ref().ok().map(reqwest::Response::status), took = ?started.elapsed(), "request");
    let mut response = response.map_err(classify_error)?;
    let location = response
        .headers()
        .get("location")
        .and_then(|value| value.to_str().ok())
        .map(str::to_owned);
    let mut result = Response {
        status: response.status().as_u16(),
        body: Vec::new(),
        is_truncated: false,
        location,
    };
    while let Some(chunk) = response
        .chunk()
        .await
        .map_err(|error| HttpError::Lost(root_cause(&error.without_url())))?
    {
        let space = BODY_BYTES_MAX.saturating_sub(result.body.len());
        result.body.extend(chunk.iter().take(space));
        if chunk.len() > space {
            result.is_truncated = true;
            break;
        }
    }
    Ok(result)
}

fn build_client(builder: ClientBuilder, proxy: &Proxy) -> Result<Client, String> {
    let builder = match proxy {
        Proxy::None => builder.no_proxy(),
        Proxy::Environment => builder,
        // The address may contain a password.
        Proxy::At(url) => {
            builder.proxy(reqwest::Proxy::all(url).map_err(|_| "`proxy` is not a URL")?)
        }
    };
    let built = builder
        .redirect(Policy::none())
        .connect_timeout(CONNECT_MAX)
        // Each request gets its own connection, because a kept one may be dead without notice.
        .pool_max_idle_per_host(0)
        .user_agent("firstlight")
        .build();
    built.map_err(|error| root_cause(&error))
}

fn classify_error(error: reqwest::Error) -> HttpError {
    let connecting = error.is_connect();
    let timed_out = error.is_timeout();
    let why = root_cause(&error.without_url());
    match (connecting, timed_out) {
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
