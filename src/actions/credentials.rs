//! Reads the passwords and certificates that an inventory names, each time when they are needed.

use std::{
    env,
    fs::File,
    io::{self, Read as _},
    os::unix::fs::MetadataExt as _,
    path::Path,
};

use crate::ensemble::{EnsembleAccess, EnsembleError};
use hosts::tls::CA_BYTES_MAX;
use runbook::inventory::{Inventory, PasswordSource};
use text::secret::Secret;

/// Maximum size of a password file.
pub const SECRET_BYTES_MAX: u64 = 64 << 10;

/// Permission bits that let others read or change a file.
pub const GROUP_AND_OTHER_BITS: u32 = 0o077;

/// Reads a secret from a variable, or from the first line of a file that only its owner may read.
pub fn read_secret(source: &PasswordSource) -> Result<Secret, String> {
    match source {
        PasswordSource::Env(name) => match env::var(name) {
            Ok(value) if !value.is_empty() => Ok(Secret::new(value)),
            _ => Err(format!("the environment variable {name} is not set")),
        },
        PasswordSource::File(path) => {
            let read = read_limited(path.as_ref(), SECRET_BYTES_MAX);
            let (bytes, mode) = check_size(read, path, SECRET_BYTES_MAX)?;
            check_mode(path, mode)?;
            let text =
                text::from_bytes(&bytes).map_err(|why| format!("{path} cannot be used: {why}"))?;
            match text.lines().next() {
                None | Some("") => Err(format!("{path} is empty")),
                Some(first) => Ok(Secret::new(first.to_owned())),
            }
        }
    }
}

/// The content of a file, and its permissions.
pub type BytesAndMode = (Vec<u8>, u32);

/// Reads one byte more than the limit, so that a longer file is noticed.
pub fn read_limited(path: &Path, limit: u64) -> io::Result<BytesAndMode> {
    let file = File::open(path)?;
    let mode = file.metadata()?.mode() & 0o777;
    let mut bytes = Vec::new();
    file.take(limit + 1).read_to_end(&mut bytes)?;
    Ok((bytes, mode))
}

pub fn check_size(
    read: io::Result<BytesAndMode>,
    path: &str,
    limit: u64,
) -> Result<BytesAndMode, String> {
    let (bytes, mode) = read.map_err(|error| format!("reading {path}: {error}"))?;
    if bytes.len() as u64 > limit {
        return Err(format!(
            "{path} cannot be used: it has more than {limit} bytes"
        ));
    }
    Ok((bytes, mode))
}

pub fn check_mode(path: &str, mode: u32) -> Result<(), String> {
    if mode & GROUP_AND_OTHER_BITS != 0 {
        return Err(format!(
            "{path} has mode {mode:03o}: others can read it; chmod 600 {path}"
        ));
    }
    Ok(())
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
pub fn zookeeper_credentials(inventory: &Inventory) -> Result<Option<Secret>, EnsembleError> {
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

/// Reads a PEM file with certificates or a key.
pub fn read_pem(path: &str) -> Result<Vec<u8>, String> {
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
