//! TLS settings.
//!
//! A server's certificate is always checked, with this machine's certificate authorities or with those of one
//! file.

use std::sync::Arc;

use rustls::{
    CertificateError, ClientConfig, DigitallySignedStruct, Error, OtherError, RootCertStore,
    SignatureScheme,
    client::{
        WebPkiServerVerifier,
        danger::{HandshakeSignatureValid, ServerCertVerified, ServerCertVerifier},
        verify_server_name,
    },
    pki_types::{CertificateDer, PrivateKeyDer, ServerName, UnixTime, pem::PemObject as _},
    server::ParsedCertificate,
};

/// Maximum size of a file with certificate authorities; the complete list of a machine has about 250 KB.
pub const CA_BYTES_MAX: usize = 4 << 20;

/// The certificate authorities to trust.
#[derive(Clone, Debug, Default, PartialEq, Eq)]
pub enum Trust {
    /// The authorities of this machine.
    #[default]
    Machine,
    /// Only these, in PEM format.
    Authorities(Vec<u8>),
    /// These, in PEM format, and those of this machine if it has any.
    MachineAnd(Vec<u8>),
}

/// The certificate chain and the key of a client, in PEM format.
#[derive(Clone, Debug, PartialEq, Eq)]
pub struct ClientCertificate {
    pub certificates: Vec<u8>,
    pub key: Vec<u8>,
}

/// Checks a server as usual, but also trusts a certificate that is itself among the trusted ones. `openssl req
/// -x509` creates certificates that are their own authority, and the usual check refuses these for a server. It also
/// refuses a server's certificate if only that one is trusted, and not its authority. Such a certificate may have only a
/// common name, which the usual check ignores.
#[derive(Debug)]
struct PinningVerifier {
    standard: Arc<WebPkiServerVerifier>,
    certificates: Vec<CertificateDer<'static>>,
}

impl ServerCertVerifier for PinningVerifier {
    fn verify_server_cert(
        &self,
        certificate: &CertificateDer<'_>,
        intermediates: &[CertificateDer<'_>],
        name: &ServerName<'_>,
        ocsp: &[u8],
        now: UnixTime,
    ) -> Result<ServerCertVerified, Error> {
        let checked = self
            .standard
            .verify_server_cert(certificate, intermediates, name, ocsp, now);
        // These errors only occur after the validity period was checked.
        let may_be_pinned = match &checked {
            Err(Error::InvalidCertificate(
                CertificateError::UnknownIssuer | CertificateError::NotValidForNameContext { .. },
            )) => true,
            Err(Error::InvalidCertificate(CertificateError::Other(OtherError(why)))) => {
                matches!(why.downcast_ref(), Some(webpki::Error::CaUsedAsEndEntity))
            }
            _ => false,
        };
        if !may_be_pinned || !self.certificates.contains(certificate) {
            return checked;
        }
        match verify_server_name(&ParsedCertificate::try_from(certificate)?, name) {
            Err(Error::InvalidCertificate(CertificateError::NotValidForNameContext {
                presented,
                ..
            })) if presented.is_empty() => {}
            other => other?,
        }
        Ok(ServerCertVerified::assertion())
    }

    fn verify_tls12_signature(
        &self,
        message: &[u8],
        certificate: &CertificateDer<'_>,
        signature: &DigitallySignedStruct,
    ) -> Result<HandshakeSignatureValid, Error> {
        self.standard
            .verify_tls12_signature(message, certificate, signature)
    }

    fn verify_tls13_signature(
        &self,
        message: &[u8],
        certificate: &CertificateDer<'_>,
        signature: &DigitallySignedStruct,
    ) -> Result<HandshakeSignatureValid, Error> {
        self.standard
            .verify_tls13_signature(message, certificate, signature)
    }

    fn supported_verify_schemes(&self) -> Vec<SignatureScheme> {
        self.standard.supported_verify_schemes()
    }
}

/// Returns the TLS configuration. Without TLS, no certificates are loaded and none would be accepted.
pub(crate) fn config(
    https: bool,
    trust: &Trust,
    identity: Option<&ClientCertificate>,
) -> Result<ClientConfig, String> {
    let mut roots = RootCertStore::empty();
    let mut trusted = Vec::new();
    match trust {
        _ if !https => {}
        Trust::Machine => {
            let native = rustls_native_certs::load_native_certs();
            let why = native
                .errors
                .first()
                .map_or_else(String::new, |error| format!(": {error}"));
            trusted.clone_from(&native.certs);
            if roots.add_parsable_certificates(native.certs).0 == 0 {
                return Err(format!("this machine has no CA certificates{why}"));
            }
        }
        Trust::Authorities(pem) | Trust::MachineAnd(pem) => {
            for certificate in CertificateDer::pem_slice_iter(pem) {
                let certificate =
                    certificate.map_err(|error| format!("the CA file is not PEM: {error}"))?;
                trusted.push(certificate.clone());
                roots.add(certificate).map_err(|error| {
                    format!("a certificate in the CA file cannot be used: {error}")
                })?;
            }
            if roots.is_empty() {
                return Err("the CA file contains no certificate".to_owned());
            }
            if matches!(trust, Trust::MachineAnd(_)) {
                let native = rustls_native_certs::load_native_certs().certs;
                trusted.extend(native.iter().cloned());
                roots.add_parsable_certificates(native);
            }
        }
    }
    #[expect(
        deprecated,
        reason = "ring lacks only the post-quantum key exchange, which no cluster requires"
    )]
    let provider = Arc::new(rustls::crypto::ring::default_provider());
    let config = ClientConfig::builder_with_provider(Arc::clone(&provider))
        .with_safe_default_protocol_versions()
        .map_err(|error| error.to_string())?;
    let config = if trusted.is_empty() {
        config.with_root_certificates(roots)
    } else {
        let standard = WebPkiServerVerifier::builder_with_provider(Arc::new(roots), provider)
            .build()
            .map_err(|error| format!("the CA certificates cannot be used: {error}"))?;
        config
            .dangerous()
            .with_custom_certificate_verifier(Arc::new(PinningVerifier {
                standard,
                certificates: trusted,
            }))
    };
    let Some(identity) = identity else {
        return Ok(config.with_no_client_auth());
    };
    let certificates = CertificateDer::pem_slice_iter(&identity.certificates)
        .collect::<Result<_, _>>()
        .map_err(|error| format!("the client's certificate is not PEM: {error}"))?;
    let key = PrivateKeyDer::from_pem_slice(&identity.key)
        .map_err(|error| format!("the key of the client's certificate is not PEM: {error}"))?;
    config
        .with_client_auth_cert(certificates, key)
        .map_err(|error| format!("the client's certificate and its key cannot be used: {error}"))
}
