//! Reads credentials from the environment, a private file or `~/.netrc`.
//!
//! They are read when a client is created and only kept in its memory. Files that others can read are refused,
//! and errors never contain what was read.

use super::netrc::{NETRC_BYTES_MAX, Netrc};
use super::options::Login;
use ::text::decode;
use aurora::secret::Secret;
use std::io::Read as _;
use std::os::unix::fs::MetadataExt as _;
use std::path::{Path, PathBuf};
use thiserror::Error;

/// Maximum size of a password file.
const SECRET_BYTES_MAX: u64 = 64 << 10;
/// Permission bits that let others read or change a file.
const OPEN_BITS: u32 = 0o077;

/// The place of a secret.
#[derive(Clone, Debug, PartialEq, Eq)]
pub enum SecretSource {
    /// From this environment variable.
    Env(String),
    /// From the first line of this file.
    File(PathBuf),
}

/// Why a secret could not be read.
#[derive(Debug, Error)]
pub enum CredentialsError {
    /// The variable is not set or is not text.
    #[error("the environment variable {0} is not set")]
    NoVariable(String),
    /// The file cannot be read.
    #[error("reading {path}: {source}")]
    File {
        /// Path of the file.
        path: PathBuf,
        /// The reason.
        source: std::io::Error,
    },
    /// Others can read the file too.
    #[error("{path} has mode {mode:03o}: others can read it; chmod 600 {path}")]
    Open {
        /// Path of the file.
        path: PathBuf,
        /// Its permissions.
        mode: u32,
    },
    /// The file has no secret.
    #[error("{0} is empty")]
    Empty(PathBuf),
    /// It is not a usable file.
    #[error("{path} cannot be used: {why}")]
    Unusable {
        /// Path of the file.
        path: PathBuf,
        /// The reason.
        why: String,
    },
}

/// Reads a secret.
pub fn read_secret(source: &SecretSource) -> Result<Secret, CredentialsError> {
    match source {
        SecretSource::Env(name) => match std::env::var(name) {
            Ok(value) if !value.is_empty() => Ok(Secret::new(value)),
            _ => Err(CredentialsError::NoVariable(name.clone())),
        },
        SecretSource::File(path) => {
            let text = read_own(path, SECRET_BYTES_MAX)?;
            let first = text.lines().next().unwrap_or_default();
            if first.is_empty() {
                return Err(CredentialsError::Empty(path.clone()));
            }
            Ok(Secret::new(first.to_owned()))
        }
    }
}

/// Reads a file that only its owner may read.
fn read_own(path: &Path, limit: u64) -> Result<String, CredentialsError> {
    let (bytes, mode) = read_bytes(path, limit)?;
    if mode & OPEN_BITS != 0 {
        return Err(CredentialsError::Open {
            path: path.to_owned(),
            mode,
        });
    }
    String::from_utf8(decode::whole(&bytes).into_owned()).map_err(|_| CredentialsError::Unusable {
        path: path.to_owned(),
        why: "it is not text".to_owned(),
    })
}

/// Returns a file's content and permissions.
fn read_bytes(path: &Path, limit: u64) -> Result<(Vec<u8>, u32), CredentialsError> {
    let (bytes, mode) = read_start(path, limit + 1).map_err(|source| CredentialsError::File {
        path: path.to_owned(),
        source,
    })?;
    if bytes.len() as u64 > limit {
        return Err(CredentialsError::Unusable {
            path: path.to_owned(),
            why: format!("it has more than {limit} bytes"),
        });
    }
    Ok((bytes, mode))
}

fn read_start(path: &Path, limit: u64) -> std::io::Result<(Vec<u8>, u32)> {
    let file = std::fs::File::open(path)?;
    let mode = file.metadata()?.mode() & 0o777;
    let mut bytes = Vec::new();
    file.take(limit).read_to_end(&mut bytes)?;
    Ok((bytes, mode))
}

/// Returns the entry for a host in `$NETRC` or `~/.netrc`. A missing file means no credentials.
pub(super) fn from_netrc(host: &str) -> Result<Option<Login>, String> {
    let path = std::env::var_os("NETRC")
        .filter(|path| !path.is_empty())
        .map(PathBuf::from)
        .or_else(|| Some(PathBuf::from(std::env::var_os("HOME")?).join(".netrc")));
    path.map_or(Ok(None), |path| netrc_login(&path, host))
}

fn netrc_login(path: &Path, host: &str) -> Result<Option<Login>, String> {
    let (text, mode) = match read_bytes(path, NETRC_BYTES_MAX) {
        // Invalid text only matters if it is in the entry for this host.
        Ok((bytes, mode)) => (
            String::from_utf8_lossy(&decode::whole(&bytes)).into_owned(),
            mode,
        ),
        Err(CredentialsError::File { source, .. })
            if source.kind() == std::io::ErrorKind::NotFound =>
        {
            return Ok(None);
        }
        Err(error) => return Err(error.to_string()),
    };
    let login = Netrc::parse(&text)
        .login(host)
        .map_err(|error| format!("{}: {error}", path.display()))?;
    // The permissions only matter if the file has an entry for this host.
    if login.is_some() && mode & OPEN_BITS != 0 {
        return Err(CredentialsError::Open {
            path: path.to_owned(),
            mode,
        }
        .to_string());
    }
    Ok(login)
}

#[cfg(test)]
mod tests {
    use super::*;
    use std::os::unix::fs::PermissionsExt as _;

    fn file(text: &str, mode: u32) -> (tempfile::TempDir, PathBuf) {
        let dir = tempfile::tempdir().unwrap();
        let path = dir.path().join("secret");
        std::fs::write(&path, text).unwrap();
        std::fs::set_permissions(&path, std::fs::Permissions::from_mode(mode)).unwrap();
        (dir, path)
    }

    #[test]
    fn a_password_is_the_first_line_of_a_file_of_ones_own() {
        let read = |text: &str, mode| {
            let (_dir, path) = file(text, mode);
            read_secret(&SecretSource::File(path))
                .map(|secret| secret.expose().to_owned())
                .map_err(|error| error.to_string())
        };
        assert_eq!(read("pass word\nmore\n", 0o600), Ok("pass word".to_owned()));
        assert_eq!(read("x", 0o400), Ok("x".to_owned()));
        // As an editor on Windows saves it.
        assert_eq!(read("\u{feff}x\r\n", 0o400), Ok("x".to_owned()));
        for (text, mode, said) in [
            ("x", 0o640, "chmod 600"),
            ("x", 0o604, "mode 604"),
            ("\nx", 0o600, "is empty"),
        ] {
            assert!(read(text, mode).unwrap_err().contains(said));
        }
        assert!(
            read(&"x".repeat(70_000), 0o600)
                .unwrap_err()
                .contains("more than")
        );
        let missing = read_secret(&SecretSource::Env(
            "FIRSTLIGHT_TEST_NO_SUCH_VARIABLE".to_owned(),
        ));
        assert!(missing.unwrap_err().to_string().contains("is not set"));
    }

    #[test]
    fn a_netrc_that_others_can_read_is_refused_and_a_missing_one_is_nobody() {
        let (_dir, path) = file("machine a login me password x\n", 0o600);
        assert_eq!(netrc_login(&path, "a").unwrap().unwrap().user, "me");
        assert_eq!(netrc_login(&path, "b").unwrap(), None);
        assert_eq!(netrc_login(Path::new("/no/such/file"), "a").unwrap(), None);
        let (_dir, open) = file("machine a login me password x\n", 0o644);
        assert!(
            netrc_login(&open, "a")
                .unwrap_err()
                .contains("others can read it")
        );
        assert_eq!(netrc_login(&open, "b").unwrap(), None);
    }
}
