//! Logs in to Mesos masters, checks their certificates, and explains why either fails.
//!
//! A password is only read and sent after a master has asked for one. The inventory's password only goes to the host
//! that was asked first, never to another one that a redirect names.

use std::time::Duration;

use reqwest::{Response, StatusCode, Url};

use super::{
    BasicLogin, credentials,
    mesos::{MasterError, MasterOptions},
};
use actions::credentials::read_pem;
use hosts::{
    http::{HttpSettings, RoutedClient, describe_causes},
    tls::{ClientCertificate, Trust},
};
use runbook::inventory::ApiConfig;

/// Part of rustls' errors about a server's certificate.
const CERTIFICATE_ERROR: &str = "invalid peer certificate";
/// Longest wait for each answer of [`find_master_url`].
const PROBE_TIMEOUT: Duration = Duration::from_secs(3);

/// A client for one master, and for the leader that it names.
pub(super) struct MasterClient<'a> {
    client: RoutedClient,
    pub base: Url,
    pub options: &'a MasterOptions,
}

impl<'a> MasterClient<'a> {
    pub fn new(base: &str, options: &'a MasterOptions) -> Result<Self, MasterError> {
        let bad_url = |why: String| MasterError::BadUrl {
            url: text::clean::without_user(base),
            why,
        };
        let url = Url::parse(base).map_err(|error| bad_url(error.to_string()))?;
        if !matches!(url.scheme(), "http" | "https") || !has_host_without_login(&url) {
            let why = "it must be http or https, with a host and without credentials";
            return Err(bad_url(why.to_owned()));
        }
        let no_access = |why| MasterError::Access {
            url: base.to_owned(),
            why,
        };
        let https = url.scheme() == "https";
        let trust = match options.api.ca_file.as_ref().filter(|_| https) {
            // The file may have only the authority of the schedulers.
            Some(path) => Trust::MachineAnd(
                read_pem(path).map_err(|why| no_access(format!("api.ca_file {path}: {why}")))?,
            ),
            None => Trust::Machine,
        };
        let identity = client_certificate(&options.api)
            .filter(|_| https)
            .transpose()
            .map_err(no_access)?;
        let client = RoutedClient::new(HttpSettings {
            https,
            trust,
            identity,
            connect_timeout: Some(options.connect_timeout),
            read_timeout: Some(options.read_timeout),
            ..HttpSettings::default()
        })
        .map_err(no_access)?;
        Ok(Self {
            client,
            base: url,
            options,
        })
    }

    /// Requests a page, and again with a login if the master asks for one.
    pub async fn get(&self, url: &Url) -> Result<Response, MasterError> {
        let request = || async {
            let client = self.client.for_request(url).await;
            client
                .map(|client| client.get(url.clone()))
                .map_err(|why| MasterError::NoAnswer {
                    url: url.to_string(),
                    why,
                })
        };
        let failed = |error| no_answer(url, &error);
        let response = request().await?.send().await.map_err(failed)?;
        if response.status() != StatusCode::UNAUTHORIZED {
            return Ok(response);
        }
        let refused = |why| MasterError::Login {
            url: url.to_string(),
            why,
        };
        let (login, source) = self
            .login_for(url.host_str().unwrap_or_default())
            .map_err(refused)?;
        let request = request()
            .await?
            .basic_auth(&login.user, Some(login.password.expose()));
        let response = request.send().await.map_err(failed)?;
        if response.status() == StatusCode::UNAUTHORIZED {
            return Err(refused(format!(
                "it rejects the user {:?} from {source}. Correct the login; api.master_user and api.master_password \
                 in the inventory take precedence over ~/.netrc",
                login.user
            )));
        }
        Ok(response)
    }

    /// Returns the login for a host and where it comes from, or what to do to get one.
    fn login_for(&self, host: &str) -> Result<(BasicLogin, &'static str), String> {
        let api = &self.options.api;
        let own = api.master_user.as_ref().zip(api.master_password.as_ref());
        if let Some((user, password)) = own.filter(|_| self.base.host_str() == Some(host)) {
            let login = BasicLogin {
                user: user.clone(),
                password: actions::credentials::read_secret(password)
                    .map_err(|why| format!("api.master_password: {why}"))?,
            };
            return Ok((login, "the inventory"));
        }
        let uses_netrc = api.netrc != Some(false);
        if uses_netrc && let Some(login) = credentials::from_netrc(host)? {
            return Ok((login, "~/.netrc"));
        }
        let in_inventory = "set api.master_user and api.master_password in the inventory";
        Err(if own.is_some() {
            format!("add {host} to master_url, because only those hosts get api.master_password")
        } else if uses_netrc {
            format!(
                "add `machine {host} login USER password PASSWORD` to ~/.netrc, or {in_inventory}"
            )
        } else {
            in_inventory.to_owned()
        })
    }
}

fn client_certificate(api: &ApiConfig) -> Option<Result<ClientCertificate, String>> {
    let certificate = api.master_cert_file.as_ref()?;
    let read = |key, path: &str| read_pem(path).map_err(|why| format!("api.{key} {path}: {why}"));
    Some(
        read("master_cert_file", certificate).and_then(|certificates| {
            Ok(ClientCertificate {
                certificates,
                key: read(
                    "master_key_file",
                    api.master_key_file.as_ref().unwrap_or(certificate),
                )?,
            })
        }),
    )
}

/// Returns whether an address has a host and no credentials.
pub(super) fn has_host_without_login(url: &Url) -> bool {
    url.has_host() && url.username().is_empty() && url.password().is_none()
}

/// Describes a failed request, with advice if TLS is the likely reason.
pub(super) fn no_answer(url: &Url, error: &reqwest::Error) -> MasterError {
    let causes = describe_causes(error);
    let why = if error.is_timeout() {
        format!("no answer in time: {causes}")
    } else if let Some(advice) = tls_advice(&causes) {
        format!("{causes}. {advice}")
    } else if url.scheme() == "http" && error.is_request() && !error.is_connect() {
        format!("{causes}. If this master uses TLS, write https://")
    } else {
        causes
    };
    MasterError::NoAnswer {
        url: url.to_string(),
        why,
    }
}

/// Explains an error of rustls by its words.
fn tls_advice(causes: &str) -> Option<String> {
    const CERTIFICATE: &str = "set api.master_cert_file and api.master_key_file in the inventory";
    const CIPHERS: &str = "start the masters with LIBPROCESS_SSL_CIPHERS=ECDHE-RSA-AES128-GCM-SHA256, followed by the ciphers \
                           that they use now. Before Mesos 1.4 that may not help: put a TLS proxy in front of them";
    const OWN: &str = "Add the master's own certificate to api.ca_file in the inventory";
    let has = |parts: &[&str]| parts.iter().any(|part| causes.contains(part));
    let is_alert = has(&["received fatal alert"]);
    Some(if has(&["CertificateRequired"]) {
        format!("The master requires a client certificate: {CERTIFICATE}")
    } else if has(&["InsufficientSecurity", "ProtocolVersion"]) {
        format!("Its TLS is too old for Firstlight: {CIPHERS}")
    } else if has(&["HandshakeFailure", "handshake eof"]) {
        // With TLS 1.2, both causes end the handshake in the same way.
        format!(
            "If the master has LIBPROCESS_SSL_REQUIRE_CERT, {CERTIFICATE}. Otherwise its default ciphers are too old for \
             Firstlight: {CIPHERS}"
        )
    } else if is_alert && has(&["Certificate", "UnknownCA", "DecryptError"]) {
        "The master rejects api.master_cert_file: it must be valid, and signed by an authority that the master trusts".to_owned()
    } else if has(&["UnknownIssuer"]) {
        "Name the certificate of its authority in api.ca_file in the inventory".to_owned()
    } else if has(&["not valid for any names"]) {
        format!("It has only a common name. {OWN}")
    } else if has(&["CaUsedAsEndEntity"]) {
        format!("It is its own authority. {OWN}")
    } else if has(&["not valid for name"]) {
        "Write one of its names in master_url".to_owned()
    } else if has(&["UnsupportedCertVersion"]) {
        "It has version 1 of X.509: issue it again, with a subjectAltName".to_owned()
    } else {
        return None;
    })
}

/// Returns the base URL of a master: neither ZooKeeper nor the flags of a scheduler say whether it uses TLS.
/// `address` and `name` are `host:port`. The name is used if the certificate does not fit the address.
pub async fn find_master_url(address: &str, name: Option<&str>, api: &ApiConfig) -> String {
    let options = MasterOptions {
        connect_timeout: PROBE_TIMEOUT,
        read_timeout: PROBE_TIMEOUT,
        ..MasterOptions::from_api(api)
    };
    let (plain, secure) = (format!("http://{address}"), format!("https://{address}"));
    // A port with TLS hangs up on plain HTTP. A proxy answers with status 400.
    let may_use_tls = match probe(&plain, &options).await {
        Some(Ok(status)) => status == StatusCode::BAD_REQUEST,
        Some(Err(error)) => !error.is_connect(),
        None => false,
    };
    if !may_use_tls {
        return plain;
    }
    match probe(&secure, &options).await {
        Some(Ok(_)) => secure,
        Some(Err(error)) => {
            let causes = describe_causes(&error);
            if causes.contains(CERTIFICATE_ERROR) || causes.contains("received fatal alert") {
                name.map_or(secure, |name| format!("https://{name}"))
            } else {
                plain
            }
        }
        None => plain,
    }
}

/// Requests the page that needs no login. `None` if no request can be made.
async fn probe(base: &str, options: &MasterOptions) -> Option<reqwest::Result<StatusCode>> {
    let master = MasterClient::new(base, options).ok()?;
    let response = master
        .client
        .for_request(&master.base)
        .await
        .ok()?
        .get(master.base.join("/health").ok()?)
        .send();
    Some(response.await.map(|response| response.status()))
}
