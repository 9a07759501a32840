//! A small HTTP server for the cluster's processes: HTTP/1.1, one handler, bodies limited.
//!
//! It runs on a current-thread runtime inside a `LocalSet`. Bad clients do no harm. There is no TLS.

use std::{net::SocketAddr, path::Path, pin::Pin, rc::Rc, time::Duration};

use bytes::Bytes;
use http_body_util::{BodyExt as _, Full, Limited};
use hyper::{
    HeaderMap, Method, Response, StatusCode, body::Incoming, server::conn::http1,
    service::service_fn,
};
use hyper_util::rt::{TokioIo, TokioTimer};
use reqwest::Client;
use serde::de::DeserializeOwned;
use tokio::{
    net::TcpListener,
    runtime::{Builder, Runtime},
    task::{JoinHandle, JoinSet, spawn_local},
};

use super::error::{IoContext as _, PracticeError, Result};
use hosts::http::HttpSettings;

/// The largest request: a log entry of the protocol is at most half a MiB, written as hexadecimal digits.
const BODY_BYTES_MAX: usize = 256 << 20;
/// A client that sends no header for so long is dropped.
const HEADER_TIMEOUT: Duration = Duration::from_secs(10);

/// The error of a connection that ends without an answer.
const NO_ANSWER: &str = "closed without an answer";

/// A request with its complete body.
pub struct HttpRequest {
    pub method: Method,
    /// Its path, without the query.
    pub path: String,
    pub headers: HeaderMap,
    pub body: Bytes,
    /// The client's address.
    pub peer: SocketAddr,
}

impl HttpRequest {
    /// Returns the value of a header, if it is text.
    pub fn header(&self, name: &str) -> Option<&str> {
        self.headers.get(name)?.to_str().ok()
    }

    pub fn json<T: DeserializeOwned>(&self) -> Result<T, String> {
        serde_json::from_slice(&self.body).map_err(|error| error.to_string())
    }
}

pub type HttpResponse = Response<Full<Bytes>>;
/// Answers a request.
pub type Handler = Rc<dyn Fn(HttpRequest) -> Pin<Box<dyn Future<Output = Option<HttpResponse>>>>>;

/// A task that ends when it is dropped. A server then closes its listener and every connection.
pub struct AbortOnDrop(pub JoinHandle<()>);

impl Drop for AbortOnDrop {
    fn drop(&mut self) {
        self.0.abort();
    }
}

/// Creates the runtime of the process that works in `dir`.
pub fn runtime(dir: &Path) -> Result<Runtime> {
    Builder::new_current_thread()
        .enable_all()
        .build()
        .context("starting a runtime for", dir)
}

/// Creates a client for the many calls between the cluster's processes.
pub fn client(settings: HttpSettings) -> Result<Client> {
    let settings = HttpSettings {
        keeps_connections: true,
        ..settings
    };
    settings.client().map_err(PracticeError::Control)
}

/// Reads a JSON answer. An empty one counts as `null`.
pub async fn decode<T: DeserializeOwned>(response: reqwest::Response) -> Option<T> {
    let bytes = response.bytes().await.ok()?;
    serde_json::from_slice(if bytes.is_empty() { b"null" } else { &bytes }).ok()
}

/// Serves until the returned value is dropped. A handler that gives no answer closes the connection.
pub fn serve(listener: TcpListener, handler: Handler) -> AbortOnDrop {
    let task = spawn_local(async move {
        let mut connections = JoinSet::new();
        loop {
            let accepted = tokio::select! {
                accepted = listener.accept() => accepted,
                Some(_) = connections.join_next() => continue,
            };
            let Ok((stream, from)) = accepted else {
                // For example if there are no file descriptors left. Try again later.
                tokio::time::sleep(Duration::from_millis(50)).await;
                continue;
            };
            let handler = Rc::clone(&handler);
            connections.spawn_local(async move {
                let service =
                    service_fn(move |request| dispatch(request, from, Rc::clone(&handler)));
                // The error is the client's.
                let _ = http1::Builder::new()
                    .timer(TokioTimer::new())
                    .header_read_timeout(HEADER_TIMEOUT)
                    .serve_connection(TokioIo::new(stream), service)
                    .await;
            });
        }
    });
    AbortOnDrop(task)
}

async fn dispatch(
    request: hyper::Request<Incoming>,
    from: SocketAddr,
    handler: Handler,
) -> Result<HttpResponse, &'static str> {
    let (parts, body) = request.into_parts();
    let Ok(body) = Limited::new(body, BODY_BYTES_MAX).collect().await else {
        return Ok(plain(
            StatusCode::PAYLOAD_TOO_LARGE,
            "text/plain",
            "too large",
        ));
    };
    let complete_request = HttpRequest {
        method: parts.method,
        path: parts.uri.path().to_owned(),
        headers: parts.headers,
        body: body.to_bytes(),
        peer: from,
    };
    if complete_request.path.starts_with("/api") {
        // The handler runs to its end, even if the client disconnects.
        return spawn_local(handler(complete_request))
            .await
            .ok()
            .flatten()
            .ok_or(NO_ANSWER);
    }
    handler(complete_request).await.ok_or(NO_ANSWER)
}

/// An answer with a body of this type.
pub fn plain(status: StatusCode, content_type: &str, body: impl Into<Bytes>) -> HttpResponse {
    with_header(untyped(status, body), "content-type", content_type)
}

/// An answer with a body, but without a content type.
pub fn untyped(status: StatusCode, body: impl Into<Bytes>) -> HttpResponse {
    let mut response = Response::new(Full::new(body.into()));
    *response.status_mut() = status;
    response
}

/// Adds a header, unless its value is not valid. `name` is in lower case.
pub fn with_header(mut response: HttpResponse, name: &'static str, value: &str) -> HttpResponse {
    if let Ok(value) = value.parse() {
        response.headers_mut().insert(name, value);
    }
    response
}

pub fn redirect(location: &str) -> HttpResponse {
    with_header(empty(StatusCode::TEMPORARY_REDIRECT), "location", location)
}

/// An answer without a body.
pub fn empty(status: StatusCode) -> HttpResponse {
    untyped(status, "")
}

/// A JSON answer.
pub fn json<T: serde::Serialize>(value: &T) -> HttpResponse {
    match serde_json::to_vec(value) {
        Ok(body) => plain(StatusCode::OK, "application/json", body),
        Err(error) => plain(
            StatusCode::INTERNAL_SERVER_ERROR,
            "text/plain",
            error.to_string(),
        ),
    }
}
