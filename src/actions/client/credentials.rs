//! Reads credentials from the environment, a private file or `~/.netrc`.
//!
//! They are read when a client is created and only kept in its memory. Files that others can read are refused,
//! and errors never contain what was read.

use super::{
    netrc::{self, NETRC_BYTES_MAX},
    options::BasicLogin,
};
use aurora::secret::Secret;
use runbook::inventory::PasswordSource;
use std::{
    env,
    fs::File,
    io::{self, Read as _},
    os::unix::fs::MetadataExt as _,
    path::{Path, PathBuf},
};
use text::decode;

/// Maximum size of a password file.
const SECRET_BYTES_MAX: u64 = 64 << 10;
/// Permission bits that let others read or change a file.
const GROUP_AND_OTHER_BITS: u32 = 0o077;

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
            let bytes = decode::to_utf8(&bytes);
            let text = str::from_utf8(&bytes)
                .map_err(|_| format!("{path} cannot be used: it is not text"))?;
            match text.lines().next() {
                None | Some("") => Err(format!("{path} is empty")),
                Some(first) => Ok(Secret::new(first.to_owned())),
            }
        }
    }
}

/// The content of a file, and its permissions.
type BytesAndMode = (Vec<u8>, u32);

/// Reads one byte more than the limit, so that a longer file is noticed.
fn read_limited(path: &Path, limit: u64) -> io::Result<BytesAndMode> {
    let file = File::open(path)?;
    let mode = file.metadata()?.mode() & 0o777;
    let mut bytes = Vec::new();
    file.take(limit + 1).read_to_end(&mut bytes)?;
    Ok((bytes, mode))
}

fn check_size(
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

fn check_mode(path: &str, mode: u32) -> Result<(), String> {
    if mode & GROUP_AND_OTHER_BITS != 0 {
        return Err(format!(
            "{path} has mode {mode:03o}: others can read it; chmod 600 {path}"
        ));
    }
    Ok(())
}

/// Returns the entry for a host in `$NETRC` or `~/.netrc`. A missing file means no credentials.
pub(super) fn from_netrc(host: &str) -> Result<Option<BasicLogin>, String> {
    let path = env::var_os("NETRC")
        .filter(|path| !path.is_empty())
        .map(PathBuf::from)
        .or_else(|| Some(PathBuf::from(env::var_os("HOME")?).join(".netrc")));
    path.map_or(Ok(None), |path| netrc_login(&path, host))
}

fn netrc_login(path: &Path, host: &str) -> Result<Option<BasicLogin>, String> {
    let read = read_limited(path, NETRC_BYTES_MAX);
    if read
        .as_ref()
        .is_err_and(|error| error.kind() == io::ErrorKind::NotFound)
    {
        return Ok(None);
    }
    let path = path.to_string_lossy();
    let (bytes, mode) = check_size(read, &path, NETRC_BYTES_MAX)?;
    // Invalid text and the permissions only matter if the file has an entry for this host.
    let login = netrc::login(&String::from_utf8_lossy(&decode::to_utf8(&bytes)), host)
        .map_err(|why| format!("{path}: {why}"))?;
    if login.is_some() {
        check_mode(&path, mode)?;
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
    fn password_is_the_first_line_of_a_private_file() {
        let read = |text: &str, mode| {
            let (_dir, path) = file(text, mode);
            read_secret(&PasswordSource::File(path.display().to_string()))
                .map(|secret| secret.expose().to_owned())
        };
        assert_eq!(read("pass word\nmore\n", 0o600), Ok("pass word".to_owned()));
        assert_eq!(read("x", 0o400), Ok("x".to_owned()));
        // As an editor on Windows saves it.
        assert_eq!(read("\u{feff}x\r\n", 0o400), Ok("x".to_owned()));
        for (text, mode, expected) in [
            ("x", 0o640, "chmod 600"),
            ("x", 0o604, "mode 604"),
            ("\nx", 0o600, "is empty"),
        ] {
            assert!(read(text, mode).unwrap_err().contains(expected));
        }
        assert!(
            read(&"x".repeat(70_000), 0o600)
                .unwrap_err()
                .contains("more than")
        );
        let missing = read_secret(&PasswordSource::Env(
            "FIRSTLIGHT_TEST_NO_SUCH_VARIABLE".to_owned(),
        ));
        assert!(missing.unwrap_err().contains("is not set"));
    }

    #[test]
    fn readable_netrc_is_refused_and_missing_netrc_is_ignored() {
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
