//! The client over TLS: a private certificate authority, and untrusted servers.

use std::{sync::Arc, time::Duration};

use rcgen::{BasicConstraints, CertificateParams, IsCa, Issuer, KeyPair};
use serde_json::{Value, json};
use tokio::{
    io::{AsyncReadExt as _, AsyncWriteExt as _},
    net::TcpListener,
};
use tokio_rustls::{
    TlsAcceptor,
    rustls::{
        RootCertStore, ServerConfig, crypto::ring, pki_types::PrivateKeyDer,
        server::WebPkiClientVerifier,
    },
};

use crate::{
    aurora::client::recording,
    aurora::kinds::{run_check, world},
};
use aurora::api::CommitOutcome;
use aurora_kinds::client::{
    BasicLogin, ClientError, ClientOptions, Credentials, SchedulerClient, Sent,
};
use hosts::tls::Trust;
use session::{EarlierOutputs, Finding};
use text::secret::Secret;

/// Creates a certificate authority, and a server certificate for this name.
pub fn certificates(name: &str) -> (String, ServerConfig) {
    let (authority, config, _) = mutual(name, false);
    (authority, config)
}

/// Like `certificates`, plus a client certificate and key, which the server can require.
pub fn mutual(name: &str, asks_who: bool) -> (String, ServerConfig, [String; 2]) {
    let authority_key = KeyPair::generate().unwrap();
    let mut params = CertificateParams::new(Vec::new()).unwrap();
    params.is_ca = IsCa::Ca(BasicConstraints::Unconstrained);
    let authority = params.clone().self_signed(&authority_key).unwrap();
    let issuer = Issuer::new(params, authority_key);
    let key = KeyPair::generate().unwrap();
    let certificate = CertificateParams::new(vec![name.to_owned()])
        .unwrap()
        .signed_by(&key, &issuer)
        .unwrap();
    #[expect(deprecated, reason = "the program has the same provider")]
    let provider = Arc::new(ring::default_provider());
    let config = ServerConfig::builder_with_provider(provider.clone())
        .with_safe_default_protocol_versions()
        .unwrap();
    let config = if asks_who {
        let mut roots = RootCertStore::empty();
        roots.add(authority.der().clone()).unwrap();
        let verifier = WebPkiClientVerifier::builder_with_provider(Arc::new(roots), provider)
            .build()
            .unwrap();
        config.with_client_cert_verifier(verifier)
    } else {
        config.with_no_client_auth()
    };
    let own = (
        vec![certificate.der().clone()],
        PrivateKeyDer::try_from(key.serialize_der()).unwrap(),
    );
    let config = config.with_single_cert(own.0, own.1).unwrap();
    let client = KeyPair::generate().unwrap();
    let shown = CertificateParams::new(vec!["operator".to_owned()])
        .unwrap()
        .signed_by(&client, &issuer)
        .unwrap();
    (
        authority.pem(),
        config,
        [shown.pem(), client.serialize_pem()],
    )
}

/// The server requires a client certificate.
#[tokio::test]
async fn http_check_presents_its_client_certificate() {
    let (authority, config, [cert, key]) = mutual("localhost", true);
    let answer = b"HTTP/1.1 200 OK\r\nContent-Length: 2\r\nConnection: close\r\n\r\nok".to_vec();
    let (port, seen) = serve(config, answer).await;
    let dir = tempfile::tempdir().unwrap();
    let file = |name: &str, text: &str| {
        std::fs::write(dir.path().join(name), text).unwrap();
        dir.path().join(name).display().to_string()
    };
    let (ca, cert, key) = (
        file("ca.pem", &authority),
        file("cert.pem", &cert),
        file("key.pem", &key),
    );
    let world = world(&json!([{ "name": "s1", "reach": "local" }]));
    let ask = |more: Value| {
        let mut http = json!({ "url": format!("https://localhost:{port}/health"), "body": "[]", "contains": "ok" });
        http.as_object_mut()
            .unwrap()
            .extend(more.as_object().unwrap().clone());
        json!({ "http": http })
    };
    let whole = run_check(
        &world,
        ask(json!({ "ca": ca, "cert": cert, "key": key })),
        &EarlierOutputs::new(),
    )
    .await;
    assert_eq!(whole.finding, Finding::Holds, "{whole:?}");
    assert!(seen.lock().await[0].starts_with("GET /health"));
    for (more, why) in [
        (json!({ "ca": ca }), ""),
        (json!({ "cert": cert, "key": key }), "certificate"),
        (json!({ "ca": key }), "no certificate"),
        (json!({ "ca": "/no/such" }), "/no/such"),
    ] {
        let refused = run_check(&world, ask(more), &EarlierOutputs::new()).await;
        assert!(
            refused.finding == Finding::Unknown && refused.seen.contains(why),
            "{refused:?}"
        );
    }
    assert_eq!(seen.lock().await.len(), 1, "nobody else came through");
}

/// Answers every request with a recording. Returns the port and the requests.
async fn serve(
    config: ServerConfig,
    answer: Vec<u8>,
) -> (u16, Arc<tokio::sync::Mutex<Vec<String>>>) {
    let listener = TcpListener::bind("127.0.0.1:0").await.unwrap();
    let port = listener.local_addr().unwrap().port();
    let seen = Arc::new(tokio::sync::Mutex::new(Vec::new()));
    let log = Arc::clone(&seen);
    let acceptor = TlsAcceptor::from(Arc::new(config));
    tokio::spawn(async move {
        while let Ok((stream, _)) = listener.accept().await {
            let Ok(mut stream) = acceptor.accept(stream).await else {
                continue;
            };
            let mut request = vec![0; 64 * 1024];
            let mut count = 0;
            // Head and body of these small requests come together or right after each other.
            while !String::from_utf8_lossy(&request[..count]).contains(']') {
                match stream.read(&mut request[count..]).await {
                    Ok(0) | Err(_) => break,
                    Ok(more) => count += more,
                }
            }
            log.lock()
                .await
                .push(String::from_utf8_lossy(&request[..count]).into_owned());
            drop(stream.write_all(&answer).await);
            drop(stream.shutdown().await);
        }
    });
    (port, seen)
}

fn options(trust: Trust) -> ClientOptions {
    let login = BasicLogin {
        user: "root".to_owned(),
        password: Secret::new("hunter2".to_owned()),
    };
    ClientOptions {
        trust,
        credentials: Credentials::Basic(login),
        connect_timeout: Duration::from_secs(5),
        read_timeout: Duration::from_secs(5),
        ..ClientOptions::default()
    }
}

#[tokio::test]
async fn client_trusts_a_proxy_signed_by_the_configured_ca() {
    let (authority, config) = certificates("localhost");
    let (port, seen) = serve(config, recording("401-basic-root-listBackups.json")).await;
    let trust = Trust::Authorities(authority.into_bytes());
    let client =
        SchedulerClient::new(&format!("https://localhost:{port}/west"), options(trust)).unwrap();
    client.list_backups().await.unwrap();
    let seen = seen.lock().await;
    assert!(
        seen[0].starts_with("POST /west/api HTTP/1.1\r\n") && seen[0].contains("cm9vdDpodW50ZXIy"),
        "{}",
        seen[0]
    );
}

#[tokio::test]
async fn client_sends_nothing_to_an_untrusted_server() {
    let (other, _) = certificates("localhost");
    let (_, config) = certificates("localhost");
    let (port, seen) = serve(config, recording("040-listBackups.json")).await;
    let client = SchedulerClient::new(
        &format!("https://localhost:{port}"),
        options(Trust::Authorities(other.into_bytes())),
    )
    .unwrap();
    let error = client.list_backups().await.unwrap_err();
    assert!(
        matches!(&error, ClientError::Connect { why, .. } if why.contains("certificate")),
        "{error:?}"
    );
    assert_eq!(error.sent(), Sent::No);
    assert!(matches!(
        client.commit_recovery().await,
        CommitOutcome::NotCommitted { .. }
    ));

    let (authority, config) = certificates("another.example");
    let (port, _) = serve(config, recording("040-listBackups.json")).await;
    let trust = Trust::Authorities(authority.into_bytes());
    let client =
        SchedulerClient::new(&format!("https://localhost:{port}"), options(trust)).unwrap();
    assert!(matches!(
        client.list_backups().await,
        Err(ClientError::Connect { .. })
    ));
    assert!(seen.lock().await.is_empty());
}

#[test]
fn ca_file_without_a_valid_certificate_is_an_error() {
    for (pem, said) in [
        ("", "contains no certificate"),
        (
            "-----BEGIN CERTIFICATE-----\n!!\n-----END CERTIFICATE-----\n",
            "PEM",
        ),
    ] {
        let error = SchedulerClient::new(
            "https://localhost",
            options(Trust::Authorities(pem.as_bytes().to_vec())),
        )
        .unwrap_err();
        assert!(error.to_string().contains(said), "{pem:?}: {error}");
    }
}

/// A self-signed certificate, as from `openssl req -x509`, is trusted if it is given as `ca`,
/// matches the host name and has not expired. The same applies to a certificate whose authority is
/// not given.
#[tokio::test]
async fn a_server_is_trusted_by_its_own_certificate() {
    let own = |name: &str, year: i32, of_authority: bool| {
        let key = KeyPair::generate().unwrap();
        let mut params = CertificateParams::new(vec![name.to_owned()]).unwrap();
        params.not_after = rcgen::date_time_ymd(year, 1, 1);
        let certificate = if of_authority {
            let mut authority = CertificateParams::new(Vec::new()).unwrap();
            authority.is_ca = IsCa::Ca(BasicConstraints::Unconstrained);
            authority
                .distinguished_name
                .push(rcgen::DnType::CommonName, "authority");
            params
                .signed_by(&key, &Issuer::new(authority, KeyPair::generate().unwrap()))
                .unwrap()
        } else {
            params.is_ca = IsCa::Ca(BasicConstraints::Unconstrained);
            params.self_signed(&key).unwrap()
        };
        #[expect(deprecated, reason = "the program has the same provider")]
        let config = ServerConfig::builder_with_provider(Arc::new(ring::default_provider()));
        let config = config
            .with_safe_default_protocol_versions()
            .unwrap()
            .with_no_client_auth();
        let shown = (
            vec![certificate.der().clone()],
            PrivateKeyDer::try_from(key.serialize_der()).unwrap(),
        );
        (
            certificate.pem(),
            config.with_single_cert(shown.0, shown.1).unwrap(),
        )
    };
    let dir = tempfile::tempdir().unwrap();
    let world = world(&json!([{ "name": "s1", "reach": "local" }]));
    let other = own("localhost", 4000, false).0;
    let cases = [
        ("localhost", 4000, None, Finding::Holds),
        ("localhost", 4000, Some(&other), Finding::Unknown),
        ("elsewhere", 4000, None, Finding::Unknown),
        ("localhost", 2001, None, Finding::Unknown),
    ];
    for ((name, year, named, expected), of_authority) in cases
        .iter()
        .flat_map(|case| [(*case, false), (*case, true)])
    {
        let (certificate, config) = own(name, year, of_authority);
        let answer =
            b"HTTP/1.1 200 OK\r\nContent-Length: 2\r\nConnection: close\r\n\r\nok".to_vec();
        let (port, _) = serve(config, answer).await;
        let ca = dir.path().join("ca.pem");
        std::fs::write(&ca, named.unwrap_or(&certificate)).unwrap();
        let http =
            json!({ "url": format!("https://localhost:{port}/health"), "body": "[]", "ca": ca });
        let seen = run_check(&world, json!({ "http": http }), &EarlierOutputs::new()).await;
        assert_eq!(
            seen.finding, expected,
            "{name} {year} {of_authority}: {seen:?}"
        );
    }
}
