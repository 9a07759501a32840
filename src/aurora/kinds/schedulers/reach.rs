//! Connects to the schedulers as the inventory says: credentials, certificates, and `aurora_admin` for
//! Kerberos.
//!
//! Passwords are read when a call is made, and only passed to the client.

use crate::client::{AdminTool, BasicLogin, ClientError, ClientOptions, Credentials};
use actions::credentials::{read_pem, read_secret};
use hosts::{Hosts, tls::Trust};
use runbook::{
    inventory::{ApiConfig, ApiTransport},
    model::LOCAL,
};

/// Returns the client options with the inventory's credentials and certificates.
pub fn client_options(api: &ApiConfig, hosts: &Hosts) -> Result<ClientOptions, ClientError> {
    let credentials = match (&api.user, &api.password) {
        (Some(user), Some(password)) => {
            let password = read_secret(password).map_err(ClientError::Credentials)?;
            Credentials::Basic(BasicLogin {
                user: user.clone(),
                password,
            })
        }
        _ if api.netrc == Some(false) => Credentials::None,
        _ => Credentials::Netrc,
    };
    let mut options = ClientOptions {
        credentials,
        ..ClientOptions::default()
    };
    if let Some(path) = &api.ca_file {
        let pem = read_pem(path).map_err(|why| {
            ClientError::Credentials(format!("the CA certificates in {path}: {why}"))
        })?;
        options.trust = Trust::Authorities(pem);
    }
    if api.via == ApiTransport::AuroraAdmin {
        options.admin_tool = Some(admin_tool(
            api.command.clone(),
            api.auth_mechanism.clone(),
            hosts,
        )?);
        // With Kerberos, reading calls are anonymous, because only the command has a ticket.
        options.credentials = Credentials::None;
    }
    Ok(options)
}

/// Returns `aurora_admin` on the operator's machine.
pub fn admin_tool(
    program: Vec<String>,
    auth_mechanism: Option<String>,
    hosts: &Hosts,
) -> Result<AdminTool, ClientError> {
    let host = hosts.get(&LOCAL.into()).ok_or_else(|| {
        ClientError::Credentials("this machine is not among the hosts".to_owned())
    })?;
    Ok(AdminTool {
        program,
        auth_mechanism,
        host,
    })
}
