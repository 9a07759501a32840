//! `http`: sends one request. Redirects are not followed.
//!
//! If the request was never sent, it failed; if it was sent but not answered, the result is unknown.

use std::collections::BTreeMap;

use schemars::JsonSchema;
use serde::{Deserialize, Serialize};

use crate::{
    http_client::{self, BODY_BYTES_MAX, HttpError, Response},
    json_body::JsonBody,
    kinds::command::capture_outputs,
    prelude::*,
};
use hosts::{OutputSink as _, http::Proxy};
use runbook::{
    kind::{CaptureMode, KindField},
    model::Danger,
};
use session::Stream;

fields! {
    /// One HTTP request. Redirects are not followed.
    pub struct Http {
        /// `http://host:port/path` or `https://…`. The server's certificate is always checked. In the path, a captured
        /// value must not be empty, `.` or `..`, so that an undo cannot delete a whole collection. A value's `#` is encoded
        /// there, but `/`, `?` and `%` are not. As the value of a parameter, `&` and `+` are encoded, too.
        pub url: Text,
        /// With `https`: a PEM file with certificate authorities on your machine, instead of the ones that it trusts.
        pub ca: Option<Text> = default,
        /// With `https`: your client certificate, a PEM file on your machine.
        pub cert: Option<Text> = default,
        /// The key of `cert`, a PEM file on your machine.
        pub key: Option<Text> = default,
        /// The URL of a proxy, or `environment` for the one in `HTTPS_PROXY` or `HTTP_PROXY`, except for the hosts in
        /// `NO_PROXY`. Without it, no proxy is used.
        pub proxy: Option<Text> = default,
        /// Without it, `GET`.
        #[serde(default)]
        pub method: Method,
        /// Request headers.
        pub headers: BTreeMap<String, Text> = default,
        /// Request body.
        pub body: Option<Text> = default,
        /// Instead of `body`: a map or a list, sent as JSON. A text stays a text, and `{ $json: TEXT }` is read as JSON.
        pub json: Option<JsonBody> = default,
        /// Parameters that are encoded, and added to the `url`.
        pub query: BTreeMap<String, Text> = default,
        /// Status codes that mean success. Without it, `[200]`; for an action with POST, PUT or DELETE, any from 200 to 299.
        pub status: Vec<u16> = default,
        /// A text that the answer must contain.
        pub contains: Option<Text> = default,
        /// How the answer becomes outputs.
        #[serde(default)]
        pub capture: CaptureMode,
    }
}

/// An HTTP method.
#[derive(Debug, Clone, Copy, PartialEq, Eq, Default, Serialize, Deserialize, JsonSchema)]
#[serde(rename_all = "UPPERCASE")]
pub enum Method {
    /// Reads.
    #[default]
    Get,
    /// Changes.
    Post,
    /// Changes.
    Put,
    /// Changes.
    Delete,
}

impl KindField for Method {}

impl Http {
    fn method(&self) -> reqwest::Method {
        match self.method {
            Method::Get => reqwest::Method::GET,
            Method::Post => reqwest::Method::POST,
            Method::Put => reqwest::Method::PUT,
            Method::Delete => reqwest::Method::DELETE,
        }
    }

    /// A service may answer a change with 201, 202 or 204.
    fn accepts(&self, status: u16, is_action: bool) -> bool {
        match self.status.as_slice() {
            [] if is_action && self.method != Method::Get => (200..300).contains(&status),
            [] => status == 200,
            named => named.contains(&status),
        }
    }

    fn request_line(&self) -> String {
        format!("{} {}", self.method(), self.url)
    }
}

impl Spec for Http {
    fn change(&self) -> Option<ChangeSpec> {
        let (danger, does) = match self.method {
            Method::Get => return None,
            Method::Post | Method::Put => (Danger::Changes, "may change something"),
            Method::Delete => (Danger::Destroys, "deletes something"),
        };
        Some(ChangeSpec {
            danger,
            ..ChangeSpec::new(does)
        })
    }

    fn describe(&self) -> String {
        let usual = if self.method == Method::Get {
            "200"
        } else {
            "2xx"
        };
        let status = self.status.iter().joined_or(" or ", usual);
        let query = self
            .query
            .iter()
            .map(|(name, text)| format!("{name}={text}"))
            .joined("&");
        format!(
            "{}{}{} answers {status}{}",
            self.request_line(),
            text_if(!query.is_empty(), format!("?{query}")),
            phrase(
                " ",
                self.json.as_ref().map(|body| serde_json::json!(body)),
                ""
            ),
            phrase(" with \"", &self.contains, "\"")
        )
    }

    fn private_fields(&self) -> &'static [&'static str] {
        &["headers", "body", "json", "query", "proxy"]
    }

    fn one_line_field(&self) -> Option<&'static str> {
        Some("headers")
    }

    fn url_field(&self) -> Option<&'static str> {
        Some("url")
    }

    fn facts(&self) -> KindFacts<'_> {
        KindFacts {
            capture: Some(self.capture),
            ..KindFacts::default()
        }
    }

    fn lint(&self, checker: &mut Checker<'_>, path: &DocPath) {
        let has_value =
            |text: &str| runbook::template::names(text).is_ok_and(|names| !names.is_empty());
        if self.json.is_some() && self.method == Method::Get {
            checker.warn(path, "this sends JSON with GET", Some("add `method: POST`"));
        }
        let body = self.body.as_ref().map_or("", |body| body.as_str().trim());
        if body.starts_with(['{', '[', '"']) && !body.starts_with("{{") && has_value(body) {
            checker.warn(
                &path.key("body"),
                "a value with a quotation mark would break this JSON",
                Some("write `json: { NAME: VALUE }`"),
            );
        }
    }

    fn validate(&self, checker: &mut Checker<'_>, path: &DocPath) {
        checker.check_web_url(&self.url, &path.key("url"));
        if let Some(proxy) = &self.proxy
            && proxy.as_str() != FROM_ENVIRONMENT
        {
            checker.check_web_url(proxy, &path.key("proxy"));
        }
        if self.body.is_some() && self.json.is_some() {
            checker.error(path, "`body` and `json` exclude each other; keep one");
        }
        if self.cert.is_some() != self.key.is_some() {
            checker.error(
                path,
                "`cert` and `key` belong together: add the missing one",
            );
        }
        for (name, file) in [("ca", &self.ca), ("cert", &self.cert)] {
            if file.is_some() && self.url.as_str().starts_with("http://") {
                checker.error(
                    &path.key(name),
                    "it needs a `url` that begins with `https://`",
                );
            }
        }
        for (index, status) in self.status.iter().enumerate() {
            if !(100..600).contains(status) {
                checker.error(
                    &path.key("status").index(index),
                    format!("{status} is not an HTTP status"),
                );
            }
        }
    }
}

const FROM_ENVIRONMENT: &str = "environment";

/// Maximum number of lines of a body in a report's details.
const DETAIL_LINES: usize = 20;

impl ActionImpl for Http {
    async fn check(&self, context: &Context<'_>) -> CheckResult {
        match send(context, self).await {
            Ok(response) => Ok(evaluate_response(context, self, &response, false)),
            Err(HttpError::NotSent(why) | HttpError::Lost(why)) => {
                Err(format!("{}: {why}", self.request_line()))
            }
        }
    }

    async fn act(&self, context: &Context<'_>) -> ActionResult {
        let line = self.request_line();
        context.sink.note(&line);
        let response = tokio::select! {
            response = send(context, self) => response,
            () = context.stop.stopped() => {
                return in_doubt(format!("{line}: stopped before the answer; the request may have been sent"));
            }
        };
        let response = response.map_err(|error| match error {
            HttpError::NotSent(why) => ActionError::Failed(format!("{line}: {why}")),
            HttpError::Lost(why) => ActionError::InDoubt(format!(
                "{line}: {why}; the request may have been carried out"
            )),
        })?;
        context.sink.receive(Stream::Out, &response.body);
        let report = evaluate_response(context, self, &response, true);
        if report.finding == Finding::Holds {
            Ok(report)
        } else {
            failed(report.seen)
        }
    }

    async fn predict(&self, _: &Context<'_>) -> Result<Option<ActionPrediction>, ActionError> {
        let details = self
            .headers
            .keys()
            .map(|name| format!("with the header {name}"))
            .collect();
        let prediction =
            feasible(format!("would send {}", self.request_line())).with_details(details);
        Ok((self.method != Method::Get).then_some(prediction))
    }
}

async fn send(context: &Context<'_>, http: &Http) -> Result<Response, HttpError> {
    http_client::send(build_request(context, http).map_err(HttpError::NotSent)?).await
}

fn build_request(context: &Context<'_>, http: &Http) -> Result<reqwest::RequestBuilder, String> {
    let mut headers = Vec::new();
    for (name, text) in &http.headers {
        headers.push((name, context.reveal(text)?));
    }
    let mut body = http
        .body
        .as_ref()
        .map(|text| context.reveal(text))
        .transpose()?;
    let url = context
        .env
        .secrets
        .reveal_url(http.url.as_str())
        .map_err(|input| crate::Secrets::describe_missing(&input))?;
    let timeout = context.time_left().mul_f32(0.95);
    let proxy = match &http.proxy {
        None => Proxy::None,
        Some(text) if text.as_str() == FROM_ENVIRONMENT => Proxy::Environment,
        Some(text) => Proxy::At(context.reveal(text)?),
    };
    let client = if url.starts_with("https://") {
        let [ca, cert, key] =
            [&http.ca, &http.cert, &http.key].map(|file| file.as_ref().map(Text::as_str));
        http_client::tls_client(ca, cert.zip(key), &proxy)?
    } else if url.starts_with("http://") {
        match proxy {
            Proxy::None => context.env.http.clone()?,
            _ => http_client::plain_client(&proxy)?,
        }
    } else {
        return Err(format!(
            "{} is neither an http:// nor an https:// address",
            http.url
        ));
    };
    let mut url = reqwest::Url::parse(&url).map_err(error_text)?;
    for (name, text) in &http.query {
        url.query_pairs_mut()
            .append_pair(name, &context.reveal(text)?);
    }
    let mut request = client.request(http.method(), url).timeout(timeout);
    if let Some(json) = &http.json {
        body = Some(json.to_value(context)?.to_string());
        if !http
            .headers
            .keys()
            .any(|name| name.eq_ignore_ascii_case("content-type"))
        {
            request = request.header("content-type", "application/json");
        }
    }
    for (name, value) in headers {
        request = request.header(name, value);
    }
    Ok(match body {
        Some(body) => request.body(body),
        None => request,
    })
}

fn evaluate_response(
    context: &Context<'_>,
    http: &Http,
    response: &Response,
    is_action: bool,
) -> Report {
    let line = http.request_line();
    let redacted = context
        .env
        .secrets
        .redact_beginning(&response.body, response.is_truncated);
    let details = clean::lines(&redacted, DETAIL_LINES);
    let to = phrase(" to ", &response.location, "");
    let summary = format!("{line}: {}{to}", response.status);
    if !http.accepts(response.status, is_action) {
        let first = details.iter().find(|line| !line.is_blank());
        return Report::fails(summary + &phrase(": ", first, "")).with_printed(&details);
    }
    if let Some(Text(needle)) = &http.contains
        && !String::from_utf8_lossy(&response.body).contains(needle)
    {
        let report = if response.is_truncated {
            Report::unknown(format!(
                "{summary}; {needle:?} is not in the first {BODY_BYTES_MAX} bytes"
            ))
        } else {
            Report::fails(format!(
                "{summary}, but the body does not contain {needle:?}"
            ))
        };
        return report.with_printed(&details);
    }
    if http.capture != CaptureMode::Nothing && response.is_truncated {
        return Report::unknown(format!(
            "{summary}, but the body has more than {BODY_BYTES_MAX} bytes"
        ));
    }
    match capture_outputs(http.capture, &response.body) {
        Ok(outputs) => Report::passes(summary)
            .with_printed(&details)
            .with_outputs(outputs),
        Err(why) => Report::fails(format!("{summary}, but {why}")).with_printed(&details),
    }
}
