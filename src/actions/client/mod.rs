//! Clients for schedulers (API and pages over HTTP), Mesos masters and ZooKeeper.
//!
//! Each answer has limits for time and size, redirects of schedulers are not followed, and no request is sent
//! twice.

mod admin_tool;
mod credentials;
mod ensemble;
mod error;
mod http;
pub mod mesos;
mod mesos_access;
mod netrc;
mod options;
mod scheduler;
mod wait_message;

pub use admin_tool::AdminTool;
pub use credentials::read_secret;
pub use ensemble::{
    EnsembleAccess, EnsembleError, EnsembleReader, NodeContent, follow, read_serverset,
};
pub use error::{ClientError, Sent};
pub use hosts::tls::{CA_BYTES_MAX, ClientCertificate, Trust, http_builder, https_builder, tls};

pub use options::{BODY_BYTES_MAX, BasicLogin, ClientOptions, Credentials, Protocol};
pub use scheduler::{AdminAccess, ApiReply, LeaderHealth, SchedulerClient};
pub use wait_message::enable_wait_messages;
