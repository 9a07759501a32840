//! Connects to the schedulers as the inventory says: credentials, certificates, and `aurora_admin` for
//! Kerberos.
//!
//! Passwords are read when a call is made, and only passed to the client.

use std::{collections::BTreeMap, io::Read as _, path::PathBuf, sync::Arc, time::Duration};

use async_trait::async_trait;

use crate::client::{
    AdminTool, CA_BYTES_MAX, ClientError, ClientOptions, Credentials, EnsembleAccess,
    EnsembleError, Login, RunCommand, SecretSource, Trust, read_secret,
};
use aurora::{admin::AdminRan, secret::Secret};
use hosts::{End, Host, Hosts, Quiet, Run, Stop};
use runbook::{
    inventory::{Api, Inventory, Password, Via},
    model::{HostName, LOCAL},
};

/// Maximum size of the output of `aurora_admin`: 100,000 staged tasks need about 12 MB.
const PRINTED_BYTES_MAX: usize = 64 << 20;

/// Returns the client options with the inventory's credentials and certificates.
pub fn client_options(api: &Api, hosts: &Hosts) -> Result<ClientOptions, ClientError> {
    let credentials = match (&api.user, &api.password) {
        (Some(user), Some(password)) => {
            let password = read_secret(&source(password))
                .map_err(|error| ClientError::Credentials(error.to_string()))?;
            Credentials::Basic(Login {
                user: user.clone(),
                password,
            })
        }
        _ if api.netrc == Some(false) => Credentials::None,
        _ => Credentials::Netrc,
    };
    let trust = api
        .ca_file
        .as_deref()
        .map_or(Ok(Trust::Machine), authorities)?;
    let command = match api.via {
        Via::Http => None,
        Via::AuroraAdmin => Some(tool(
            api.command.clone(),
            api.auth_mechanism.clone(),
            hosts,
        )?),
    };
    // With Kerberos, reading calls are anonymous, because only the command has a ticket.
    let credentials = if command.is_some() {
        Credentials::None
    } else {
        credentials
    };
    Ok(ClientOptions {
        credentials,
        trust,
        command,
        ..ClientOptions::default()
    })
}

fn source(password: &Password) -> SecretSource {
    match password {
        Password::Env(name) => SecretSource::Env(name.clone()),
        Password::File(path) => SecretSource::File(PathBuf::from(path)),
    }
}

/// Returns the access to a ZooKeeper ensemble with the inventory's credentials.
pub fn ensemble_access(
    inventory: &Inventory,
    connect: &str,
) -> Result<EnsembleAccess, EnsembleError> {
    Ok(EnsembleAccess {
        ensemble: connect.parse()?,
        digest: digest_of(inventory)?,
    })
}

/// Reads the inventory's credentials for ZooKeeper.
pub(super) fn digest_of(inventory: &Inventory) -> Result<Option<Secret>, EnsembleError> {
    let digest = inventory
        .zookeeper_auth
        .as_ref()
        .map(|place| read_secret(&source(place)))
        .transpose()?;
    if digest
        .as_ref()
        .is_some_and(|digest| !digest.expose().contains(':'))
    {
        let why = "the file or variable in cluster.zookeeper_auth does not contain user:password"
            .to_owned();
        return Err(EnsembleError::Credentials(why));
    }
    Ok(digest)
}

/// Returns `aurora_admin` on the operator's machine.
pub fn tool(
    program: Vec<String>,
    auth_mechanism: Option<String>,
    hosts: &Hosts,
) -> Result<AdminTool, ClientError> {
    let own = hosts.get(&HostName::from(LOCAL));
    let own = own.ok_or_else(|| {
        ClientError::Credentials("this machine is not among the hosts".to_owned())
    })?;
    Ok(AdminTool {
        program,
        auth_mechanism,
        runner: Arc::new(OnHost(own)),
    })
}

fn authorities(path: &str) -> Result<Trust, ClientError> {
    let failed =
        |why: String| ClientError::Credentials(format!("the CA certificates in {path}: {why}"));
    read_pem(path).map(Trust::Authorities).map_err(failed)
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

/// Runs commands on a host. They are never stopped early, because then the result of the call would be unknown.
#[derive(Debug)]
struct OnHost(Arc<dyn Host>);

#[async_trait]
impl RunCommand for OnHost {
    async fn run(
        &self,
        argv: Vec<String>,
        env: BTreeMap<String, String>,
        within: Duration,
    ) -> Result<AdminRan, String> {
        // Standard error is added to standard output, because only the end of standard error would be kept.
        let shell = ["/bin/sh", "-c", "exec \"$@\" 2>&1", "sh"];
        let argv = shell.into_iter().map(str::to_owned).chain(argv).collect();
        let mut run = Run::new(argv, within);
        run.env = env;
        run.keep_bytes = PRINTED_BYTES_MAX;
        let ran = self.0.exec(&run, &Quiet, &Stop::never()).await?;
        let code = match ran.end {
            End::Exited(code) if !ran.stdout_cut => Some(code),
            End::Exited(_) | End::Signalled(_) | End::TimedOut | End::Stopped => None,
        };
        Ok(AdminRan {
            code,
            out: String::from_utf8_lossy(&ran.stdout).into_owned(),
            err: String::from_utf8_lossy(&ran.stderr).into_owned(),
        })
    }
}
