//! `http`: sends one request. Redirects are not followed.
//!
//! If the request was never sent, it failed; if it was sent but not answered, the result is unknown.

use std::collections::BTreeMap;

use async_trait::async_trait;
use schemars::JsonSchema;
use serde::{Deserialize, Serialize};

use crate::{
    action::Action,
    context::{ActionError, ActionResult, Context},
    kinds::command::captured,
    web::{BODY_BYTES_MAX, HttpError, Request, Response, Tls},
};
use hosts::{Output as _, Precondition, clean};
use runbook::{
    checker::Checker,
    kind::{Capture, Change, Spec},
    model::Danger,
    problem::DocPath,
    text::{Slot, Text},
};
use session::{Finding, Prediction, Report, Stream};

/// One HTTP request. Redirects are not followed.
#[derive(Debug, Clone, PartialEq, Serialize, Deserialize, JsonSchema)]
#[serde(deny_unknown_fields)]
pub struct Http {
    /// `http://host:port/path` or `https://…`. The server's certificate is always checked.
    pub url: Text,
    /// With `https`: a PEM file with certificate authorities on your machine, instead of the ones that it trusts.
    #[serde(default, skip_serializing_if = "Option::is_none")]
    pub ca: Option<Text>,
    /// With `https`: your client certificate, a PEM file on your machine.
    #[serde(default, skip_serializing_if = "Option::is_none")]
    pub cert: Option<Text>,
    /// The key of `cert`, a PEM file on your machine.
    #[serde(default, skip_serializing_if = "Option::is_none")]
    pub key: Option<Text>,
    /// Without it, `GET`.
    #[serde(default)]
    pub method: Method,
    /// Request headers.
    #[serde(default, skip_serializing_if = "BTreeMap::is_empty")]
    pub headers: BTreeMap<String, Text>,
    /// Request body.
    #[serde(default, skip_serializing_if = "Option::is_none")]
    pub body: Option<Text>,
    /// Status codes that mean success. Without it, `[200]`.
    #[serde(default, skip_serializing_if = "Vec::is_empty")]
    pub status: Vec<u16>,
    /// A text that the answer must contain.
    #[serde(default, skip_serializing_if = "Option::is_none")]
    pub contains: Option<Text>,
    /// How the answer becomes outputs.
    #[serde(default)]
    pub capture: Capture,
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

impl Method {
    /// The word in a request line.
    pub const fn word(self) -> &'static str {
        match self {
            Self::Get => "GET",
            Self::Post => "POST",
            Self::Put => "PUT",
            Self::Delete => "DELETE",
        }
    }
}

impl Spec for Http {
    fn texts<'a>(&'a mut self, give: &mut dyn FnMut(Slot<'a>)) {
        give(Slot::Plain(&mut self.url));
        [&mut self.ca, &mut self.cert, &mut self.key]
            .into_iter()
            .flatten()
            .for_each(|text| give(Slot::Plain(text)));
        self.headers
            .values_mut()
            .chain(&mut self.body)
            .for_each(|text| give(Slot::Private(text)));
        self.contains
            .iter_mut()
            .for_each(|text| give(Slot::Plain(text)));
    }

    fn change(&self) -> Option<Change> {
        let (danger, does) = match self.method {
            Method::Get => return None,
            Method::Post | Method::Put => (Danger::Changes, "may change something"),
            Method::Delete => (Danger::Destroys, "deletes something"),
        };
        Some(Change {
            danger,
            ..Change::new(does)
        })
    }

    fn outputs(&self) -> Option<&'static [&'static str]> {
        None
    }

    fn describe(&self) -> String {
        let status: Vec<String> = match self.status.as_slice() {
            [] => vec!["200".to_owned()],
            several => several.iter().map(u16::to_string).collect(),
        };
        let contains = self
            .contains
            .as_ref()
            .map(|text| format!(" with \"{text}\""))
            .unwrap_or_default();
        format!(
            "{} {} answers {}{contains}",
            self.method.word(),
            self.url,
            status.join(" or ")
        )
    }

    fn check(&self, checker: &mut Checker<'_>, path: &DocPath) {
        checker.web_url(&self.url, &path.key("url"));
        if self.cert.is_some() != self.key.is_some() {
            checker.report(
                path,
                "`cert` and `key` belong together: add the missing one",
                None,
            );
        }
        for (name, file) in [("ca", &self.ca), ("cert", &self.cert)] {
            if file.is_some() && self.url.as_str().starts_with("http://") {
                checker.report(
                    &path.key(name),
                    "it needs a `url` that begins with `https://`",
                    None,
                );
            }
        }
        for (at, status) in self.status.iter().enumerate() {
            if !(100..600).contains(status) {
                checker.report(
                    &path.key("status").index(at),
                    format!("{status} is not an HTTP status"),
                    None,
                );
            }
        }
    }
}

/// Maximum number of lines of a body in a report's details.
const DETAIL_LINES: usize = 20;

#[async_trait]
impl Action for Http {
    async fn look(&self, context: &Context<'_>) -> Result<Report, String> {
        match send(context, self).await {
            Ok(response) => Ok(judge(context, self, &response)),
            Err(error) => Err(format!("{}: {}", request_line(self), error.why())),
        }
    }

    async fn act(&self, context: &Context<'_>) -> ActionResult {
        let line = request_line(self);
        context.sink.note(&line);
        let sent = send(context, self);
        let response = tokio::select! {
            response = sent => response,
            () = context.stop.stopped() => return Err(ActionError::InDoubt(format!("{line}: stopped before the \
                                                                                    answer; the request may have \
                                                                                    been sent"))),
        };
        let response = response.map_err(|error| match error {
            HttpError::NotSent(why) => ActionError::Failed(format!("{line}: {why}")),
            HttpError::Lost(why) => ActionError::InDoubt(format!(
                "{line}: {why}; the request may have been carried out"
            )),
        })?;
        context.sink.take(Stream::Out, &response.body);
        let report = judge(context, self, &response);
        if report.finding == Finding::Holds {
            Ok(report)
        } else {
            Err(ActionError::Failed(report.seen))
        }
    }

    async fn predict(&self, _: &Context<'_>) -> Option<Prediction> {
        let details = self
            .headers
            .keys()
            .map(|name| format!("with the header {name}"))
            .collect();
        let prediction =
            Prediction::new(Finding::Holds, format!("would send {}", request_line(self)))
                .with(details);
        (self.method != Method::Get).then_some(prediction)
    }

    fn preconditions(&self, _: &Context<'_>, _: &Report) -> Vec<Precondition> {
        Vec::new()
    }
}

fn reveal(context: &Context<'_>, text: &Text) -> Result<String, HttpError> {
    context
        .world
        .secrets
        .reveal(text.as_str())
        .map_err(|input| {
            HttpError::NotSent(format!(
                "this process does not know the secret {input}: enter it again"
            ))
        })
}

async fn send(context: &Context<'_>, http: &Http) -> Result<Response, HttpError> {
    let headers: BTreeMap<String, String> = http
        .headers
        .iter()
        .map(|(name, text)| Ok((name.clone(), reveal(context, text)?)))
        .collect::<Result<_, _>>()?;
    let body = http
        .body
        .as_ref()
        .map(|text| reveal(context, text))
        .transpose()?;
    let method = match http.method {
        Method::Get => reqwest::Method::GET,
        Method::Post => reqwest::Method::POST,
        Method::Put => reqwest::Method::PUT,
        Method::Delete => reqwest::Method::DELETE,
    };
    let within = context.time_left().mul_f32(0.95);
    let [ca, cert, key] =
        [&http.ca, &http.cert, &http.key].map(|file| file.as_ref().map(Text::as_str));
    let tls = Tls { ca, cert, key };
    let ask = Request {
        method,
        url: http.url.as_str(),
        tls,
        headers: &headers,
        body,
        within,
        limit: BODY_BYTES_MAX,
    };
    context.world.http.send(ask).await
}

fn request_line(http: &Http) -> String {
    format!("{} {}", http.method.word(), http.url)
}

fn judge(context: &Context<'_>, http: &Http, response: &Response) -> Report {
    let line = request_line(http);
    let shown = context
        .world
        .secrets
        .redact_beginning(&response.body, response.cut);
    let details = clean::lines(&shown, DETAIL_LINES);
    let to = response
        .location
        .as_ref()
        .map(|to| format!(" to {to}"))
        .unwrap_or_default();
    let expected = if http.status.is_empty() {
        response.status == 200
    } else {
        http.status.contains(&response.status)
    };
    let words = format!("{line}: {}{to}", response.status);
    if !expected {
        let first = details
            .iter()
            .find(|line| !line.trim().is_empty())
            .map(|line| format!(": {line}"));
        return Report::fails(format!("{words}{}", first.unwrap_or_default()))
            .with_details(details);
    }
    if let Some(wanted) = &http.contains {
        let found = String::from_utf8_lossy(&response.body).contains(wanted.as_str());
        if !found && response.cut {
            let why = format!(
                "{words}; {:?} is not in the first {BODY_BYTES_MAX} bytes",
                wanted.as_str()
            );
            return Report::unknown(why).with_details(details);
        }
        if !found {
            let why = format!(
                "{words}, but the body does not contain {:?}",
                wanted.as_str()
            );
            return Report::fails(why).with_details(details);
        }
    }
    if http.capture != Capture::Nothing && response.cut {
        return Report::unknown(format!(
            "{words}, but the body has more than {BODY_BYTES_MAX} bytes"
        ));
    }
    match captured(http.capture, &response.body) {
        Ok(outputs) => Report::holds(words)
            .with_details(details)
            .with_outputs(outputs),
        Err(why) => Report::fails(format!("{words}, but {why}")).with_details(details),
    }
}
