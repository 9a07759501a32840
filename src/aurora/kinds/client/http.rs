//! Sends HTTP requests with limits for time and size.

use std::time::Duration;

use reqwest::{
    RequestBuilder, Response, StatusCode, Url,
    header::{HeaderName, LOCATION, WWW_AUTHENTICATE},
};

use super::{
    error::{ClientError, Sent},
    options::{BasicLogin, ClientOptions},
};
use actions::wait_message::with_wait_message;
use hosts::http::{HttpSettings, RoutedClient, describe_causes};

/// Maximum length of an unexpected body in an error.
const QUOTED_BYTES_MAX: usize = 200;
/// Text of a scheduler's page if it knows no leader. The call was not processed then.
pub(super) const NO_LEADER_PAGE: &str = "No Leader Found";

/// Takes the body of a good answer piece by piece, so that it needs no limit.
pub(super) type TakePiece<'a> = &'a mut (dyn FnMut(&[u8]) -> Result<(), ClientError> + Send);

/// One server and the settings for it.
#[derive(Clone, Debug)]
pub(super) struct HttpClient {
    client: RoutedClient,
    pub base: Url,
    login: Option<BasicLogin>,
    /// Longest wait for the next data.
    read_timeout: Duration,
}

pub(super) struct RawResponse {
    /// The address that was asked.
    pub url: Url,
    pub status: StatusCode,
    pub location: Option<String>,
    /// The authentication schemes that the server requests, in lower case.
    pub auth_schemes: String,
    pub body: Vec<u8>,
}

impl HttpClient {
    pub fn new(base_url: &str, options: &ClientOptions) -> Result<Self, ClientError> {
        let base = Url::parse(base_url).map_err(|error| bad_url(base_url, error.to_string()))?;
        let (scheme @ ("http" | "https"), Some(host)) = (base.scheme(), base.host_str()) else {
            return Err(bad_url(base_url, "it must be http or https, with a host"));
        };
        if !base.username().is_empty() || base.password().is_some() {
            let url = format!("{scheme}://…@{host}");
            return Err(bad_url(&url, "an address must not contain credentials"));
        }
        let client = RoutedClient::new(HttpSettings {
            https: scheme == "https",
            trust: options.trust.clone(),
            connect_timeout: Some(options.connect_timeout.min(options.total_timeout)),
            read_timeout: Some(options.read_timeout),
            total_timeout: Some(options.total_timeout),
            ..HttpSettings::default()
        })
        .map_err(|why| bad_url(base_url, why))?;
        let login = options.login_for(host).map_err(ClientError::Credentials)?;
        Ok(Self {
            client,
            base,
            login,
            read_timeout: options.read_timeout.min(options.total_timeout),
        })
    }

    /// Returns the address of a path below the base address.
    pub fn url(&self, path: &str) -> Url {
        let mut url = self.base.clone();
        url.set_path(&format!("{}{path}", path_prefix(&self.base)));
        url.set_query(None);
        url.set_fragment(None);
        url
    }

    /// Returns the user whose password is sent.
    pub fn user(&self) -> Option<&str> {
        self.login.as_ref().map(|login| login.user.as_str())
    }

    pub fn post(&self, path: &str) -> RequestBuilder {
        self.with_login(self.client.direct.post(self.url(path)))
    }

    /// Reads a page. Schedulers do not require credentials for pages, but a proxy may, so they are only sent
    /// over TLS.
    pub async fn get(&self, path: &str, limit: usize) -> Result<RawResponse, ClientError> {
        let url = self.url(path);
        let mut request = self.client.direct.get(url.clone());
        if url.scheme() == "https" {
            request = self.with_login(request);
        }
        self.send(request, &url, limit, None).await
    }

    fn with_login(&self, request: RequestBuilder) -> RequestBuilder {
        match &self.login {
            Some(login) => request.basic_auth(&login.user, Some(login.password.expose())),
            None => request,
        }
    }

    pub async fn send(
        &self,
        request: RequestBuilder,
        url: &Url,
        limit: usize,
        take: Option<TakePiece<'_>>,
    ) -> Result<RawResponse, ClientError> {
        let started = std::time::Instant::now();
        let response = with_wait_message(
            self.base.as_str(),
            self.read_timeout,
            send(&self.client, request, url, limit, take),
        )
        .await;
        let server = url.origin().ascii_serialization();
        tracing::debug!(server, path = url.path(), is_answered = response.is_ok(), took = ?started.elapsed(), "request");
        response
    }
}

/// Returns the path of a base address, such as the prefix of a proxy. A final `/api` is ignored, so that users can enter
/// the address of the API.
pub(super) fn path_prefix(base: &Url) -> &str {
    let prefix = base.path().trim_end_matches('/');
    prefix.strip_suffix("/api").unwrap_or(prefix)
}

fn bad_url(url: &str, why: impl Into<String>) -> ClientError {
    ClientError::BadUrl {
        url: url.to_owned(),
        why: why.into(),
    }
}

pub(super) fn too_large(url: &Url, limit: usize) -> ClientError {
    ClientError::TooLarge {
        url: url.to_string(),
        limit,
    }
}

/// Returns all values of a header.
fn header(response: &Response, name: HeaderName) -> Option<String> {
    let values: Vec<_> = response
        .headers()
        .get_all(name)
        .iter()
        .map(|value| String::from_utf8_lossy(value.as_bytes()))
        .collect();
    (!values.is_empty()).then(|| values.join(", "))
}

async fn send(
    client: &RoutedClient,
    request: RequestBuilder,
    url: &Url,
    limit: usize,
    take: Option<TakePiece<'_>>,
) -> Result<RawResponse, ClientError> {
    let request = request
        .build()
        .map_err(|error| transport_error(&error, url, Sent::No))?;
    let client = client
        .for_request(url)
        .await
        .map_err(|why| ClientError::Connect {
            url: url.to_string(),
            why,
        })?;
    let mut response = client
        .execute(request)
        .await
        .map_err(|error| transport_error(&error, url, Sent::No))?;
    let mut take = take.filter(|_| response.status() == StatusCode::OK);
    if take.is_none()
        && response
            .content_length()
            .is_some_and(|length| length > limit as u64)
    {
        return Err(too_large(url, limit));
    }
    let location = header(&response, LOCATION).map(|target| printable_start(target.as_bytes()));
    let asks = header(&response, WWW_AUTHENTICATE)
        .unwrap_or_default()
        .to_ascii_lowercase();
    let mut body = Vec::new();
    while let Some(piece) = response
        .chunk()
        .await
        .map_err(|error| transport_error(&error, url, Sent::Maybe))?
    {
        if let Some(take) = &mut take {
            take(&piece)?;
            // Decoding must not keep other checks waiting.
            tokio::task::yield_now().await;
            continue;
        }
        if body.len() + piece.len() > limit {
            return Err(too_large(url, limit));
        }
        body.extend_from_slice(&piece);
    }
    Ok(RawResponse {
        url: url.clone(),
        status: response.status(),
        location,
        auth_schemes: asks,
        body,
    })
}

impl RawResponse {
    /// Converts an answer with a status other than 200 to an error.
    pub fn status_error(&self) -> ClientError {
        let url = self.url.to_string();
        if self.status == StatusCode::UNAUTHORIZED
            && self.offers_scheme("negotiate")
            && !self.offers_scheme("basic")
        {
            return ClientError::Negotiate { url };
        }
        let start = if String::from_utf8_lossy(&self.body).contains(NO_LEADER_PAGE) {
            NO_LEADER_PAGE.to_owned()
        } else if self.status == StatusCode::UNAUTHORIZED && self.body.trim_ascii().is_empty() {
            "it requires a user and a password, or rejects the given ones; set them in `api` in the inventory, or in \
             ~/.netrc"
                .to_owned()
        } else {
            printable_start(&self.body)
        };
        ClientError::Status {
            url,
            status: self.status.as_u16(),
            location: self.location.clone(),
            body_start: start,
        }
    }

    fn offers_scheme(&self, scheme: &str) -> bool {
        self.auth_schemes
            .split([' ', ','])
            .any(|word| word == scheme)
    }
}

fn transport_error(error: &reqwest::Error, url: &Url, sent: Sent) -> ClientError {
    let (url, why) = (url.to_string(), describe_causes(error));
    if error.is_builder() {
        ClientError::BadUrl { url, why }
    } else if error.is_connect() && sent == Sent::No {
        ClientError::Connect { url, why }
    } else if error.is_timeout() {
        ClientError::Timeout { url, why }
    } else {
        ClientError::ConnectionLost { url, why }
    }
}

/// Returns the start of a body or a header as one printable line, because a server could send control
/// characters for the terminal.
pub(super) fn printable_start(body: &[u8]) -> String {
    let head = body.get(..QUOTED_BYTES_MAX).unwrap_or(body);
    String::from_utf8_lossy(head)
        .replace(char::is_control, " ")
        .trim()
        .to_owned()
}
