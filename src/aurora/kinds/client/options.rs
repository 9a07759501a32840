//! Limits, credentials and other settings of a client.

use std::time::Duration;

use super::{admin_tool::AdminTool, credentials};
use aurora::releases::AuroraVersion;
use hosts::tls::Trust;
use text::secret::Secret;

/// Default maximum size of a body that is decoded as a whole, which needs about ten times as much memory.
pub const BODY_BYTES_MAX: usize = 256 << 20;

/// User and password for HTTP Basic authentication.
#[derive(Clone, Debug, PartialEq, Eq)]
pub struct BasicLogin {
    pub user: String,
    pub password: Secret,
}

/// The source of credentials.
#[derive(Clone, Debug, Default, PartialEq, Eq)]
pub enum Credentials {
    /// None are sent.
    #[default]
    None,
    /// This user and password.
    Basic(BasicLogin),
    /// The entry for the host in `~/.netrc`, if there is one, like Aurora's own client.
    Netrc,
}

/// Encoding of the calls.
#[derive(Clone, Copy, Debug, Default, PartialEq, Eq)]
pub enum Protocol {
    /// TJSON, which every release supports.
    #[default]
    Json,
    /// `TBinary`, supported from 0.16 on; needs half the size.
    Binary,
}

/// Settings of a client.
#[derive(Clone, Debug)]
pub struct ClientOptions {
    /// Longest time to connect.
    pub connect_timeout: Duration,
    /// Longest wait for the next data. A scheduler needs some seconds to stage 20,000 tasks before it answers.
    pub read_timeout: Duration,
    /// Longest time for a whole call.
    pub total_timeout: Duration,
    /// Maximum size of a body.
    pub body_bytes_max: usize,
    /// Credentials. They are only sent to the host of the address.
    pub credentials: Credentials,
    /// Accepted certificates.
    pub trust: Trust,
    /// Encoding of the calls.
    pub protocol: Protocol,
    /// The known version. It determines the available calls and their form.
    pub version: AuroraVersion,
    /// The command for administrator calls; everything else uses HTTP.
    pub admin_tool: Option<AdminTool>,
    /// Sends the session argument of releases up to 0.10. On by default, like Aurora's old client; newer
    /// releases ignore it. Turn it off for a release up to 0.9 whose capability check refuses the session:
    /// without one, it only logs a warning.
    pub legacy_session: bool,
}

impl Default for ClientOptions {
    fn default() -> Self {
        Self {
            connect_timeout: Duration::from_secs(5),
            read_timeout: Duration::from_mins(1),
            total_timeout: Duration::from_mins(5),
            body_bytes_max: BODY_BYTES_MAX,
            credentials: Credentials::None,
            trust: Trust::Machine,
            protocol: Protocol::Json,
            version: AuroraVersion::Unknown,
            admin_tool: None,
            legacy_session: true,
        }
    }
}

impl ClientOptions {
    /// Returns the credentials for a host.
    pub(super) fn login_for(&self, host: &str) -> Result<Option<BasicLogin>, String> {
        match &self.credentials {
            Credentials::None => Ok(None),
            Credentials::Basic(login) => Ok(Some(login.clone())),
            Credentials::Netrc => credentials::from_netrc(host),
        }
    }
}
