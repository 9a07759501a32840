//! Reads credentials from the environment, a private file or `~/.netrc`.
//!
//! They are read when a client is created and only kept in its memory. Files that others can read are refused,
//! and errors never contain what was read.

use std::{
    env, io,
    path::{Path, PathBuf},
};

use super::{
    netrc::{self, NETRC_BYTES_MAX},
    options::BasicLogin,
};
use actions::credentials::{check_mode, check_size, read_limited};
use text::NotText;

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
    let (text, _, _) = encoding_rs::UTF_8.decode(&bytes);
    if text.contains('\0') {
        return Err(format!("{path}: {}", NotText::ZeroBytes));
    }
    let login = netrc::login(&text, host).map_err(|why| format!("{path}: {why}"))?;
    if login.is_some() {
        check_mode(&path, mode)?;
    }
    Ok(login)
}

#[cfg(test)]
mod tests {
    use super::*;
    use std::os::unix::fs::PermissionsExt as _;

    use actions::credentials::read_secret;
    use runbook::inventory::PasswordSource;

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
            ("x\0y\0", 0o600, "UTF-16 without a byte order mark"),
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
    fn a_netrc_in_utf16_without_a_mark_does_not_count_as_empty() {
        let utf16 = "machine a login me password x\n".replace("", "\0");
        let (_dir, path) = file(&utf16, 0o600);
        let why = netrc_login(&path, "a").unwrap_err();
        assert!(why.contains("UTF-16 without a byte order mark"), "{why}");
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
