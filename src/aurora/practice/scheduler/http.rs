//! The scheduler's HTTP port: the answer of each path, and the redirects to the leader.

use std::{io::Write as _, rc::Rc};

use flate2::{Compression, write::GzEncoder};
use http_body_util::BodyExt as _;
use hyper::{Method, StatusCode};

use super::{
    api::{self, ApiHttpError, TRANSPORT_EXCEPTION, ThriftProtocol},
    auth::{self, ClientIdentity},
    core::{Core, ExitReason, SchedulerLifecycle},
    election::CurrentLeader,
    log_output::{log_info, log_warn},
    pages::{self, TEXT},
    vars,
};
use crate::web::{self, HttpRequest, HttpResponse, with_header};

/// Pages that only the leader serves.
const LEADER_PAGES: [&str; 14] = [
    "agents",
    "api",
    "apibeta",
    "cron",
    "maintenance",
    "mname",
    "offers",
    "pendingtasks",
    "quotas",
    "scheduler",
    "slaves",
    "state",
    "tiers",
    "utilization",
];
/// The header with which a client prevents the redirect to the leader.
const BYPASS: &str = "bypass-leader-redirect";
/// The content types that are TJSON.
const JSON_TYPES: [&str; 3] = [
    "application/x-thrift",
    "application/json",
    "application/vnd.apache.thrift.json",
];
const JSON: &str = "application/vnd.apache.thrift.json";
const BINARY: &str = "application/vnd.apache.thrift.binary";
/// The error page wraps an exception in this class.
const SERVLET: &str = "javax.servlet.ServletException";

/// Answers one request. Returns `None` for a process that ends immediately.
pub async fn handle(core: Rc<Core>, request: HttpRequest) -> Option<HttpResponse> {
    let segment = request
        .path
        .trim_start_matches('/')
        .split('/')
        .next()
        .unwrap_or_default();
    let HttpRequest { method, path, .. } = &request;
    let response = if core.plan.release.is_old() {
        old_page(&core, &request, segment).await?
    } else if LEADER_PAGES.contains(&segment) {
        leader_page(&core, &request, segment).await
    } else {
        common_page(&core, &request, segment).await?
    };
    let response = finish_response(response, &request).await;
    let code = response.status().as_u16();
    if *method != Method::GET || code >= 400 {
        let now = jiff::ZonedDateTime::now().strftime("%d/%b/%Y:%H:%M:%S %z");
        let bytes = hyper::body::Body::size_hint(response.body())
            .exact()
            .unwrap_or(0);
        let text = format!(
            "{} - - [{now}] \"{method} {path} HTTP/1.1\" {code} {bytes} ",
            request.peer.ip()
        );
        log_info("qtp-api", "RequestLog", &text);
    }
    Some(response)
}

/// 0.8 never redirects a call, and every scheduler shows its own pages while nobody is advertised.
async fn old_page(core: &Core, request: &HttpRequest, segment: &str) -> Option<HttpResponse> {
    if ["agents", "leaderhealth", "state", "tiers"].contains(&segment) {
        return Some(web::empty(StatusCode::NOT_FOUND));
    }
    if segment == "api" {
        let json = ThriftProtocol::Json;
        let answer = api::call(
            core,
            &auth::authenticate(core, request),
            &request.body,
            json,
            json,
        )
        .await;
        // A commit ends the process before it has answered.
        let has_committed = core.lifecycle.get() == SchedulerLifecycle::Dead;
        return (!has_committed).then(|| thrift_response(answer, "application/x-thrift"));
    }
    if !LEADER_PAGES.contains(&segment) {
        return common_page(core, request, segment).await;
    }
    Some(match current_leader(core).await {
        CurrentLeader::Other(leader) => with_header(
            web::empty(StatusCode::FOUND),
            "location",
            &format!("http://{leader}{}", request.path),
        ),
        CurrentLeader::Me | CurrentLeader::Nobody { .. } => {
            pages::leader_only(core, segment, &request.path)
        }
    })
}

/// Completes the answer like Jetty: with its name, and compressed if the client accepts that.
async fn finish_response(response: HttpResponse, request: &HttpRequest) -> HttpResponse {
    let response = with_header(response, "server", "Jetty(9.3.25.v20180904)");
    let compressible =
        response.status() == StatusCode::OK && response.headers().contains_key("content-type");
    if !compressible || request.method == Method::HEAD {
        return response;
    }
    let mut response = with_header(response, "vary", "Accept-Encoding, User-Agent");
    if request
        .header("accept-encoding")
        .is_some_and(|accepted| accepted.contains("gzip"))
    {
        let Ok(body) = response.body().clone().collect().await;
        let mut encoder = GzEncoder::new(Vec::new(), Compression::default());
        if let Ok(compressed) = encoder
            .write_all(&body.to_bytes())
            .and_then(|()| encoder.finish())
        {
            *response.body_mut() = compressed.into();
            return with_header(response, "content-encoding", "gzip");
        }
    }
    response
}

/// Refuses the method, and names those that are allowed.
fn not_allowed(allowed: &str) -> HttpResponse {
    with_header(web::empty(StatusCode::METHOD_NOT_ALLOWED), "allow", allowed)
}

/// Pages of every scheduler.
async fn common_page(core: &Core, request: &HttpRequest, segment: &str) -> Option<HttpResponse> {
    let is_get = request.method == Method::GET || request.method == Method::HEAD;
    Some(match segment {
        "quitquitquit" | "abortabortabort" if request.method != Method::POST => {
            not_allowed("POST, OPTIONS")
        }
        "quitquitquit" => {
            log_info(
                "qtp-api",
                "QuitHandler",
                "Received quit HTTP signal from practice",
            );
            core.request_exit(ExitReason::Quit);
            web::plain(StatusCode::OK, TEXT, "Notifying quit listener.")
        }
        "abortabortabort" => {
            core.request_exit(ExitReason::Abort);
            return None;
        }
        "health" | "leaderhealth" | "vars" | "vars.json" | "services" | "threads"
        | "contention" | "logconfig"
            if !is_get =>
        {
            not_allowed("HEAD, GET, OPTIONS")
        }
        "health" => web::plain(StatusCode::OK, TEXT, "OK\n"),
        "leaderhealth" => leader_health(core).await,
        "vars" => web::plain(StatusCode::OK, TEXT, vars::lines(core)),
        "vars.json" => web::json(&vars::collect(core)),
        "" | "services" | "threads" | "contention" | "logconfig" | "graphdata" | "structdump"
            if is_get =>
        {
            pages::common(core, segment)
        }
        _ => web::empty(StatusCode::NOT_FOUND),
    })
}

async fn current_leader(core: &Core) -> CurrentLeader {
    // A scheduler that has just committed still uses the old leader information.
    if core.lifecycle.get() == SchedulerLifecycle::Dead && core.registered.get() {
        return CurrentLeader::Me;
    }
    match core.election.get() {
        Some(election) => election.advertised().await,
        None => CurrentLeader::Nobody { members: 0 },
    }
}

async fn leader_health(core: &Core) -> HttpResponse {
    let (status, message) = match current_leader(core).await {
        CurrentLeader::Me => (StatusCode::OK, "This is the leading scheduler."),
        CurrentLeader::Other(_) => (
            StatusCode::SERVICE_UNAVAILABLE,
            "Another instance is the leading scheduler.",
        ),
        CurrentLeader::Nobody { .. } => (
            StatusCode::BAD_GATEWAY,
            "There is no leading scheduler or the leader is unknown.",
        ),
    };
    let body = format!(
        "Current status: {message}\n\n\
         This endpoint can indicate to a load balancer which among a group of schedulers is leading.\n\n\
         The response codes are:\n\
         200: This is the leading scheduler.\n\
         503: Another instance is the leading scheduler.\n\
         502: There is no leading scheduler or the leader is unknown."
    );
    web::plain(status, TEXT, body)
}

/// Pages of the leader.
async fn leader_page(core: &Core, request: &HttpRequest, segment: &str) -> HttpResponse {
    if request.headers.contains_key(BYPASS) {
        let text = "Bypass-Leader-Redirect header was present on the request, bypassing leader redirection.";
        log_info("qtp-api", "LeaderRedirectFilter", text);
    } else {
        match current_leader(core).await {
            CurrentLeader::Me => {}
            CurrentLeader::Other(leader) => {
                return web::redirect(&format!("http://{leader}{}", request.path));
            }
            CurrentLeader::Nobody { members } => {
                let text = match members {
                    0 => {
                        "No serviceGroupMonitor in host set, will not redirect despite not being leader."
                    }
                    _ => "Multiple serviceGroupMonitor detected, will not redirect: ",
                };
                log_warn("qtp-api", "LeaderRedirect", text);
                return web::untyped(StatusCode::SERVICE_UNAVAILABLE, NO_LEADER);
            }
        }
    }
    match segment {
        "api" if request.method == Method::POST => authenticated_call(core, request).await,
        "api" if request.method == Method::OPTIONS => with_header(
            web::empty(StatusCode::OK),
            "allow",
            "GET, HEAD, POST, TRACE, OPTIONS",
        ),
        "api" if request.method == Method::GET || request.method == Method::HEAD => {
            // It reads a message from a request that has none.
            pages::server_error(&format!("{SERVLET}: {TRANSPORT_EXCEPTION}"))
        }
        "api" => web::empty(StatusCode::METHOD_NOT_ALLOWED),
        "apibeta" if request.path.trim_end_matches('/') != "/apibeta" => {
            not_allowed("POST, OPTIONS")
        }
        "apibeta" => {
            let location = format!("http://{}/apihelp/index.html", core.own.http_address());
            with_header(web::empty(StatusCode::SEE_OTHER), "location", &location)
        }
        _ => pages::leader_only(core, segment, &request.path),
    }
}

async fn authenticated_call(core: &Core, request: &HttpRequest) -> HttpResponse {
    let caller = auth::authenticate(core, request);
    let response = match caller {
        ClientIdentity::WrongCredentials => challenge(),
        _ => thrift_call(core, &caller, request).await,
    };
    if !caller.has_credentials() {
        return response;
    }
    let yesterday = jiff::Timestamp::now() - jiff::SignedDuration::from_hours(24);
    let expires = yesterday.strftime("%a, %d-%b-%Y %H:%M:%S GMT");
    with_header(
        response,
        "set-cookie",
        &format!("rememberMe=deleteMe; Path=/; Max-Age=0; Expires={expires}"),
    )
}

/// Asks for credentials.
fn challenge() -> HttpResponse {
    with_header(
        web::empty(StatusCode::UNAUTHORIZED),
        "www-authenticate",
        auth::CHALLENGE,
    )
}

async fn thrift_call(core: &Core, caller: &ClientIdentity, request: &HttpRequest) -> HttpResponse {
    let protocol = match request.header("content-type") {
        None => ThriftProtocol::Json,
        Some(BINARY) => ThriftProtocol::Binary,
        Some(kind) if JSON_TYPES.contains(&kind) => ThriftProtocol::Json,
        Some(kind)
            if kind.to_ascii_lowercase().replace(' ', "") == format!("{JSON};charset=utf-8") =>
        {
            ThriftProtocol::Json
        }
        Some(other) if !other.contains('/') => {
            return pages::server_error(&format!(
                "java.lang.IllegalArgumentException: Could not parse '{other}'"
            ));
        }
        Some(other) => {
            let body = format!("Unsupported Content-Type: {other}");
            return web::untyped(StatusCode::UNSUPPORTED_MEDIA_TYPE, body);
        }
    };
    let (response_protocol, content_type) = match request.header("accept") {
        Some(BINARY) => (ThriftProtocol::Binary, BINARY),
        _ => (ThriftProtocol::Json, JSON),
    };
    thrift_response(
        api::call(core, caller, &request.body, protocol, response_protocol).await,
        content_type,
    )
}

fn thrift_response(answer: Result<Vec<u8>, ApiHttpError>, content_type: &str) -> HttpResponse {
    match answer {
        Ok(bytes) => web::plain(StatusCode::OK, content_type, bytes),
        Err(ApiHttpError::Status(status)) => web::empty(status),
        Err(ApiHttpError::Challenge) => with_header(challenge(), "content-type", content_type),
        Err(ApiHttpError::Malformed(class)) => pages::server_error(&format!("{SERVLET}: {class}")),
    }
}

/// The page that is shown if there is no leader.
const NO_LEADER: &str = "<!doctype html>
<html lang='en'>
<head>
    <meta charset='utf-8'>
    <title>Aurora</title>
</head>
<body>
<div class='container-fluid'>
    <h2>No Leader Found</h2>

    <p>It appears that the scheduler is failing over. This is routine behavior that should last no more than a few minutes.</p>
</div>
</body>
</html>
";
