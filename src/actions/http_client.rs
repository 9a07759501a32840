//! Sends HTTP requests for actions, without redirects, and with limits for time and size.

use std::time::Duration;

use reqwest::{Client, RequestBuilder};

use crate::credentials::read_pem;
use hosts::{
    http::{HttpSettings, Proxy},
    tls::{ClientCertificate, Trust},
};

/// Longest time to connect.
const CONNECT_MAX: Duration = Duration::from_secs(5);
/// Maximum size of a saved body.
pub const BODY_BYTES_MAX: usize = 1024 * 1024;

fn settings(https: bool, proxy: &Proxy) -> HttpSettings {
    HttpSettings {
        https,
        proxy: proxy.clone(),
        connect_timeout: Some(CONNECT_MAX),
        ..HttpSettings::default()
    }
}

/// Creates the client for `http://` addresses.
pub fn plain_client(proxy: &Proxy) -> Result<Client, String> {
    // A proxy may have an `https://` address. One without it must also work on a machine without CA certificates.
    if !matches!(proxy, Proxy::None)
        && let Ok(client) = settings(true, proxy).client()
    {
        return Ok(client);
    }
    settings(false, proxy)
        .client()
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
    let settings = HttpSettings {
        trust,
        identity,
        ..settings(true, proxy)
    };
    settings.client()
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
