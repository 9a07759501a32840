//! An HTTP client that goes through ssh if it has to.

use std::{fmt, sync::Arc, time::Duration};

use reqwest::{Client, ClientBuilder, Url};
use text::units::host::HostPort;

use super::http::describe_causes;

#[derive(Clone)]
pub(super) struct RoutedClient {
    pub direct: Client,
    settings: Arc<dyn Fn() -> Result<ClientBuilder, String> + Send + Sync>,
    connect_timeout: Duration,
}

impl fmt::Debug for RoutedClient {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        self.direct.fmt(f)
    }
}

impl RoutedClient {
    pub fn new(
        connect_timeout: Duration,
        settings: impl Fn() -> Result<ClientBuilder, String> + Send + Sync + 'static,
    ) -> Result<Self, String> {
        let direct = build(settings()?, connect_timeout)?;
        Ok(Self {
            direct,
            settings: Arc::new(settings),
            connect_timeout,
        })
    }

    /// Returns the client for one request. The URL stays as it is, and with it the name that TLS checks.
    pub async fn for_request(&self, url: &Url) -> Result<Client, String> {
        let address = HostPort {
            host: url
                .host_str()
                .unwrap_or_default()
                .trim_matches(['[', ']'])
                .to_owned(),
            port: url.port_or_known_default().unwrap_or_default(),
        };
        let socket =
            tokio::time::timeout(self.connect_timeout, hosts::network::socket_for(&address)).await;
        match socket
            .map_err(|_| "no answer in time, directly or through ssh")?
            .map_err(|error| error.to_string())?
        {
            Some(socket) => build((self.settings)()?.unix_socket(socket), self.connect_timeout),
            None => Ok(self.direct.clone()),
        }
    }
}

fn build(settings: ClientBuilder, connect_timeout: Duration) -> Result<Client, String> {
    settings
        .connect_timeout(connect_timeout)
        .build()
        .map_err(|error| describe_causes(&error))
}
