//! Clients for schedulers (API and pages over HTTP) and Mesos masters.
//!
//! Each answer has limits for time and size, redirects of schedulers are not followed, and no request is sent
//! twice.

mod admin_tool;
mod credentials;
mod error;
mod http;
pub mod mesos;
mod mesos_access;
mod netrc;
mod options;
mod scheduler;

pub use admin_tool::AdminTool;
pub use error::{ClientError, Sent};

pub use options::{BODY_BYTES_MAX, BasicLogin, ClientOptions, Credentials, Protocol};
pub use scheduler::{AdminAccess, ApiReply, LeaderHealth, SchedulerClient};
