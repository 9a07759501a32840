//! Connects to the schedulers as the inventory says: credentials, certificates, and `aurora_admin` for
//! Kerberos.
//!
//! Passwords are read when a call is made, and only passed to the client.

use std::io::Read as _;

use crate::client::{
    AdminTool, BasicLogin, CA_BYTES_MAX, ClientError, ClientOptions, Credentials, EnsembleAccess,
    EnsembleError, Trust, read_secret,
};
use aurora::secret::Secret;
use hosts::Hosts;
use runbook::{
    inventory::{ApiConfig, ApiTransport, Inventory},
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

/// Returns the access to a ZooKeeper ensemble with the inventory's credentials.
pub fn ensemble_access(
    inventory: &Inventory,
    connect: &str,
) -> Result<EnsembleAccess, EnsembleError> {
    Ok(EnsembleAccess {
        ensemble: connect.parse()?,
        digest: zookeeper_credentials(inventory)?,
    })
}

/// Reads the inventory's credentials for ZooKeeper.
pub(super) fn zookeeper_credentials(
    inventory: &Inventory,
) -> Result<Option<Secret>, EnsembleError> {
    let Some(source) = &inventory.zookeeper_auth else {
        return Ok(None);
    };
    let why = match read_secret(source) {
        Ok(digest) if digest.expose().contains(':') => return Ok(Some(digest)),
        Ok(_) => "the file or variable in cluster.zookeeper_auth does not contain user:password"
            .to_owned(),
        Err(why) => why,
    };
    Err(EnsembleError::Credentials(why))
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

/// Reads a PEM file with certificates or a key.
pub(super) fn read_pem(path: &str) -> Result<Vec<u8>, String> {
    let file = std::fs::File::open(path).map_err(|error| error.to_string())?;
    let mut pem = Vec::new();
    file.take(CA_BYTES_MAX as u64 + 1)
        .read_to_end(&mut pem)
        .map_err(|error| error.to_string())?;
    if pem.len() > CA_BYTES_MAX {
        return Err(format!("the file has more than {CA_BYTES_MAX} bytes"));
    }
    Ok(pem)
}
