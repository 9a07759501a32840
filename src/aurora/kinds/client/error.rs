//! Errors of calls, and whether the request may have reached the scheduler.

use aurora::types::ResponseCode;
use thiserror::Error;

/// Whether a request reached the scheduler.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub enum Sent {
    /// No: nothing can have happened.
    No,
    /// Unknown: the call may have taken effect.
    Maybe,
    /// Yes, and it was answered.
    Yes,
}

impl From<ClientError> for String {
    fn from(error: ClientError) -> Self {
        error.to_string()
    }
}

/// Why a call has no result.
#[derive(Clone, Debug, PartialEq, Eq, Error)]
pub enum ClientError {
    /// The address is not valid for a scheduler.
    #[error("{url:?} is not http://host:port or https://host: {why}")]
    BadUrl { url: String, why: String },
    /// No backup of a scheduler has such a name.
    #[error("{0:?} is not the name of a backup; names are scheduler-backup-yyyy-MM-dd-HH-mm")]
    BadBackupName(String),
    /// A delete request without conditions would remove all staged tasks.
    #[error(
        "refused to send a delete without a filter, or with an empty one: it would delete every staged task"
    )]
    EmptyDelete,
    /// The configured credentials cannot be read.
    #[error("no credentials: {0}")]
    Credentials(String),
    /// This release does not have the call.
    #[error("a scheduler of version {version} has no {method}; nothing was sent")]
    Unsupported {
        method: &'static str,
        /// The known facts about the release.
        version: String,
    },
    /// The server requires a Kerberos ticket, which this client does not support.
    #[error(
        "{url} requires Kerberos (SPNEGO), which Firstlight does not support, but `aurora_admin` does: run `kinit`, \
         and set `api: {{ via: aurora_admin }}` in the inventory"
    )]
    Negotiate { url: String },
    /// A call through `aurora_admin` failed.
    #[error("{why}")]
    Command {
        why: String,
        /// Whether it may have reached the scheduler.
        sent: Sent,
    },
    /// The connection failed.
    #[error("cannot connect to {url}: {why}")]
    Connect { url: String, why: String },
    /// There was no answer in time.
    #[error("{url} did not answer in time: {why}")]
    Timeout {
        url: String,
        /// The limit.
        why: String,
    },
    /// The connection was lost before the answer was complete.
    #[error("the connection to {url} broke: {why}")]
    ConnectionLost { url: String, why: String },
    /// The HTTP status was not 200.
    #[error("{url} answered with status {status}{}: {body_start}", location.as_ref().map_or_default(|to| format!(" to {to}")))]
    Status {
        url: String,
        /// 307 or 302: another scheduler leads; 401: wrong credentials; 503: the leader is unknown or not
        /// ready.
        status: u16,
        /// Target of a redirect.
        location: Option<String>,
        /// Start of the body, in one line.
        body_start: String,
    },
    /// The answer is not from this API.
    #[error("{url} did not answer in Thrift: {why}; its answer begins with {body_start:?}")]
    NotThrift {
        url: String,
        why: String,
        /// Start of the body, in one line.
        body_start: String,
    },
    /// The server reported an error before it called the method.
    #[error("the scheduler refused the call: {message} (type {code})")]
    Exception {
        message: String,
        /// The type of the error; 1 means that the method is unknown.
        code: i32,
    },
    /// The method reported an error.
    #[error("the scheduler answered {code}: {text}")]
    Api { code: ResponseCode, text: String },
    /// The answer has no result.
    #[error("the scheduler's answer to {method} has no result")]
    NoResult { method: &'static str },
    /// The answer was too long.
    #[error("the answer of {url} is longer than {limit} bytes")]
    TooLarge {
        url: String,
        /// The limit in bytes.
        limit: usize,
    },
}

impl ClientError {
    /// Returns whether the request may have reached the scheduler.
    pub const fn sent(&self) -> Sent {
        match self {
            Self::BadUrl { .. }
            | Self::BadBackupName(_)
            | Self::EmptyDelete
            | Self::Credentials(_)
            | Self::Unsupported { .. }
            | Self::Connect { .. } => Sent::No,
            Self::Command { sent, .. } => *sent,
            Self::Timeout { .. } | Self::ConnectionLost { .. } => Sent::Maybe,
            Self::Status { .. }
            | Self::Negotiate { .. }
            | Self::NotThrift { .. }
            | Self::Exception { .. }
            | Self::Api { .. }
            | Self::NoResult { .. }
            | Self::TooLarge { .. } => Sent::Yes,
        }
    }

    /// Returns whether the connection was refused.
    pub fn is_refused(&self) -> bool {
        matches!(self, Self::Connect { why, .. } if why.to_ascii_lowercase().contains("refused"))
    }

    /// Returns whether it may work later: this scheduler does not lead, or is still reading its log.
    pub fn is_transient(&self) -> bool {
        matches!(
            self,
            Self::Api {
                code: ResponseCode::ErrorTransient,
                ..
            } | Self::Status { status: 503, .. }
        )
    }
}
