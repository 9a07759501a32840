//! Builds every HTTP client. A client follows no redirect and sends nothing twice.

use std::{error::Error as _, fmt, iter::successors, time::Duration};

use reqwest::{Client, ClientBuilder, Url, redirect::Policy};

use crate::{
    names::HttpResolver,
    network,
    tls::{self, ClientCertificate, Trust},
};
use text::{compose::JoinExt as _, units::host::HostPort};

#[derive(Clone, Default)]
pub enum Proxy {
    #[default]
    None,
    /// The one that the usual environment variables name.
    Environment,
    At(String),
}

/// The settings of a client. By default, it has no TLS, no proxy and no time limit.
#[derive(Clone, Default)]
pub struct HttpSettings {
    /// Whether it can use TLS. If not, it loads no certificates.
    pub https: bool,
    pub trust: Trust,
    pub identity: Option<ClientCertificate>,
    pub proxy: Proxy,
    pub connect_timeout: Option<Duration>,
    /// Longest wait for the next data.
    pub read_timeout: Option<Duration>,
    pub total_timeout: Option<Duration>,
    /// Whether a connection serves several requests. A kept one may be dead without notice.
    pub keeps_connections: bool,
}

impl HttpSettings {
    pub fn client(&self) -> Result<Client, String> {
        self.build(Client::builder())
    }

    fn build(&self, builder: ClientBuilder) -> Result<Client, String> {
        // reqwest needs a TLS configuration in any case, and would panic without one.
        let tls = tls::config(self.https, &self.trust, self.identity.as_ref())?;
        let mut builder = builder
            .tls_backend_preconfigured(tls)
            .dns_resolver(HttpResolver)
            .redirect(Policy::none())
            .retry(reqwest::retry::never())
            .user_agent("firstlight");
        builder = match &self.proxy {
            Proxy::None => builder.no_proxy(),
            Proxy::Environment => builder,
            // The address may contain a password.
            Proxy::At(url) => {
                builder.proxy(reqwest::Proxy::all(url).map_err(|_| "`proxy` is not a URL")?)
            }
        };
        if let Some(limit) = self.connect_timeout {
            builder = builder.connect_timeout(limit);
        }
        if let Some(limit) = self.read_timeout {
            builder = builder.read_timeout(limit);
        }
        if let Some(limit) = self.total_timeout {
            builder = builder.timeout(limit);
        }
        if !self.keeps_connections {
            builder = builder.pool_max_idle_per_host(0);
        }
        builder.build().map_err(|error| describe_causes(&error))
    }
}

/// A client that goes through ssh if it has to.
#[derive(Clone)]
pub struct RoutedClient {
    pub direct: Client,
    settings: HttpSettings,
}

impl fmt::Debug for RoutedClient {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        self.direct.fmt(f)
    }
}

impl RoutedClient {
    pub fn new(settings: HttpSettings) -> Result<Self, String> {
        let direct = settings.client()?;
        Ok(Self { direct, settings })
    }

    /// Returns the client for one request. The URL stays as it is, and with it the name that TLS checks.
    pub async fn for_request(&self, url: &Url) -> Result<Client, String> {
        let host = url.host_str().unwrap_or_default();
        let address = HostPort {
            host: host.trim_matches(['[', ']']).to_owned(),
            port: url.port_or_known_default().unwrap_or_default(),
        };
        let limit = self.settings.connect_timeout.unwrap_or(Duration::MAX);
        let socket = tokio::time::timeout(limit, network::socket_for(&address))
            .await
            .map_err(|_| "no answer in time, directly or through ssh")?
            .map_err(|error| error.to_string())?;
        match socket {
            Some(socket) => self.settings.build(Client::builder().unix_socket(socket)),
            None => Ok(self.direct.clone()),
        }
    }
}

/// Returns the error with its causes, without the address.
pub fn describe_causes(error: &reqwest::Error) -> String {
    let causes = successors(error.source(), |&cause| cause.source()).map(ToString::to_string);
    let text = causes.skip_while(String::is_empty).joined(": ");
    if text.is_empty() {
        "the request failed".to_owned()
    } else {
        text
    }
}
