//! Access to hosts over the system's OpenSSH, with one shared connection per host.
//!
//! Login shells, banners and lost connections do not falsify a script's output and exit code. Keys and
//! passwords are handled by ssh itself. Host keys are never accepted automatically, and nothing is sent twice.

mod control;
mod diagnostics;
mod master;
mod mux_client;
mod pool;
mod remote_command;
mod route;
mod session;
mod transport;

pub use control::ControlDir;
pub use diagnostics::{SshErrorKind, sudo_problem};
pub use master::{
    LoginMode, SshConnectError, SshContext, SshLink, SshMaster, close_stale_connections,
};
pub use pool::MasterPool;
pub use remote_command::DECODE_AND_RUN;
pub use transport::SshTransport;
