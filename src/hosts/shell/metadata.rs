//! Reads the metadata of files with find and stat.

use std::collections::BTreeMap;

use super::{
    mount_point::LOST_AND_FOUND,
    runner::{Operation, ScriptOutput},
};
use crate::{
    Attributes, HostError, PathKind, Result, Stat, TreeEntry,
    disk::{escape_name, sort_by_name, total_file_size},
};

/// Maximum depth of a directory tree, as on this machine.
const DEPTH_MAX: usize = 65;
/// Marks the digests. One record with the lines of sha256sum follows, and then those of [`DIGEST_EACH`].
const DIGESTS: &str = "digests";
/// A test of find for names that each sha256sum prints in its own way.
const ODD_NAME: &str = r"\( -path '*[[:cntrl:]]*' -o -path '*\\*' \)";
/// Prints the digest and the relative path of each file, with one process for each. `$0` is the starting path.
const DIGEST_EACH: &str = r#"-exec sh -c 'for f; do d=$(sha256sum < "$f") || { [ -e "$f" ] && exit 1; continue; }; r=${f#"$0"}; printf "%s\0%s\0" "${d%% *}" "${r#/}"; done'"#;

/// Output format of find: the metadata and the relative path of each file, both with a final NUL.
const FIND_FORMAT: &str = r"-printf 'F %y %m %s %U %G %T@ %D %i %u\0%P\0'";
/// The same output with stat, if find cannot print, with one process per file. `$0` is the starting path. Only
/// files that disappear in the meantime are omitted.
const STAT_FALLBACK: &str = r#"-exec sh -c 'for f; do s=$(LC_ALL=C stat -c "S %f %s %u %g %Y %d %i %U" -- "$f" 2>&1) || case $s in *"No such file"*) continue;; *) printf "%s\n" "$s" >&2; exit 1;; esac; r=${f#"$0"}; printf "%s\0%s\0" "$s" "${r#/}"; done'"#;

/// Returns a script that prints the metadata of a path (a shell word) and of everything below it. `tests` are
/// options of find. If the path itself is a link, it is not followed.
pub(super) fn walk_script(path: &str, tests: &str) -> String {
    format!(
        "p={path}; if find / -maxdepth 0 -printf '' > /dev/null 2>&1; then find \"$p\" {tests} {FIND_FORMAT}; \
         else tool stat; find \"$p\" {tests} {STAT_FALLBACK} \"$p\" {{}} +; fi"
    )
}

/// Returns the script for a single path.
pub(super) fn stat_script(path: &str) -> String {
    walk_script(path, "-maxdepth 0")
}

/// Returns the script for the target of a link.
pub(super) fn stat_target_script(path: &str) -> String {
    format!(
        "if q=$(readlink -f -- {path} && printf x); then q=${{q%?x}}; else q={path}; fi\n{}",
        stat_script("\"$q\"")
    )
}

/// Returns the script that lists a directory, which may be a link.
pub(super) fn list_script(path: &str) -> String {
    // With `/.`, a link is followed, and anything else than a directory is an error.
    walk_script(&format!("{path}/."), "-mindepth 1 -maxdepth 1")
}

/// Returns a script that prints the real path and then every mount point from the kernel's list.
pub(super) fn mount_points_script(path: &str) -> String {
    format!(
        "p={path}; p=${{p%/}}; case $p in */*) d=${{p%/*}};; *) d=.;; esac\n\
         r=$(cd -- \"${{d:-/}}\" 2> /dev/null && pwd -P) || r=\n\
         printf '%s/%s\\n' \"${{r%/}}\" \"${{p##*/}}\"; while read -r u u u u y u; do printf '%s\\n' \"$y\"; done < /proc/self/mountinfo"
    )
}

/// Returns whether the path is a mount point, from the output of [`mount_points_script`].
pub(super) fn is_mount_point(stdout: &[u8]) -> bool {
    let text = String::from_utf8_lossy(stdout);
    let mut lines = text.lines();
    let path = lines.next().unwrap_or_default();
    lines.any(|point| unescape_octal(point) == path.as_bytes())
}

/// Returns the script for a path and everything below it, with digests if all files together have at most
/// `digest_limit` bytes.
pub(super) fn tree_script(path: &str, digested: u64) -> String {
    // Usually only root can read `lost+found`.
    let tests = format!(
        "-maxdepth {DEPTH_MAX} \\( -name {LOST_AND_FOUND} -prune -o ! -name {LOST_AND_FOUND} \\)"
    );
    let walk = walk_script(path, &tests);
    if digested == 0 {
        return walk;
    }
    // Shells cannot calculate with larger numbers, and no tree is that large.
    let exit_if_large = i64::try_from(digested).map_or(String::new(), |limit| format!(
        "n=$(find {path} {tests} -type f -exec stat -c %s -- {{}} + | {{ n=0; while read -r s; do n=$((n + s)); done; echo \"$n\"; }})\n\
         [ \"$n\" -le {limit} ] || exit 0\n"
    ));
    format!(
        "tool sha256sum; tool stat; ( {walk} ) || exit 1\n{exit_if_large}printf '{DIGESTS}\\0'\n\
         if [ -d {path} ] && ! [ -L {path} ]; then cd -- {path} || exit 1\n\
         find . {tests} -type f ! {ODD_NAME} -exec sha256sum {{}} +; c=$?; printf '\\0'\n\
         find . {tests} -type f {ODD_NAME} {DIGEST_EACH} . {{}} + && exit \"$c\"\n\
         else printf '\\0'; find {path} -type f {DIGEST_EACH} {path} {{}} +; fi"
    )
}

/// Parses the records. One entry more than `limit` is enough, because that is an error for the caller.
pub(super) fn parse_entries(bytes: &[u8], limit: usize) -> Result<Vec<TreeEntry>, String> {
    let mut records = bytes.split(|byte| *byte == 0).map(escape_name);
    let mut entries: Vec<TreeEntry> = Vec::new();
    while let (Some(record), Some(name)) = (records.next(), records.next()) {
        if record == DIGESTS {
            let mut digests: BTreeMap<_, _> = name
                .lines()
                .filter_map(|line| line.split_once("  ./"))
                .map(|(digest, name)| (name.to_owned(), digest.to_owned()))
                .collect();
            while let (Some(digest), Some(name)) = (records.next(), records.next()) {
                digests.insert(name, digest);
            }
            for entry in entries.iter_mut().filter(|entry| entry.is_file()) {
                entry.sha256 = digests.remove(&entry.name);
            }
            break;
        }
        if entries.len() > limit {
            break;
        }
        let stat =
            parse_record(&record).ok_or_else(|| format!("its facts cannot be read: {record:?}"))?;
        entries.push(TreeEntry::new(name, stat));
    }
    Ok(entries)
}

/// Parses the metadata of one file in either format.
fn parse_record(record: &str) -> Option<Stat> {
    let (kind, mode, rest) = match record.split_once(' ')? {
        ("F", rest) => {
            let (letter, rest) = rest.split_once(' ')?;
            let (mode, rest) = rest.split_once(' ')?;
            let kind = match letter {
                "f" => PathKind::File,
                "d" => PathKind::Directory,
                "l" => PathKind::Link,
                _ => PathKind::Other,
            };
            (kind, u32::from_str_radix(mode, 8).ok()?, rest)
        }
        ("S", rest) => {
            let (raw, rest) = rest.split_once(' ')?;
            let raw = u32::from_str_radix(raw, 16).ok()?;
            // The upper bits contain the type, see inode(7).
            let kind = match raw >> 12 {
                0o10 => PathKind::File,
                0o4 => PathKind::Directory,
                0o12 => PathKind::Link,
                _ => PathKind::Other,
            };
            (kind, raw & 0o7777, rest)
        }
        _ => return None,
    };
    let fields: Vec<_> = rest.splitn(7, ' ').collect();
    let [len, uid, gid, modified, device, inode, owner] = *fields else {
        return None;
    };
    Some(Stat {
        kind,
        len: len.parse().ok()?,
        attributes: Attributes {
            uid: uid.parse().ok()?,
            gid: gid.parse().ok()?,
            mode,
        },
        // busybox has no name for an unlisted user.
        owner: if owner == "UNKNOWN" { uid } else { owner }.to_owned(),
        modified_ms: parse_time_ms(modified)?,
        device: device.parse().ok()?,
        inode: inode.parse().ok()?,
    })
}

/// Parses seconds with or without a fraction. Times before the epoch count as the epoch, as on this machine.
fn parse_time_ms(text: &str) -> Option<i64> {
    let (seconds, fraction) = text.split_once('.').unwrap_or((text, ""));
    let seconds: i64 = seconds.parse().ok()?;
    let thousandths: String = fraction.chars().chain("000".chars()).take(3).collect();
    Some((seconds.checked_mul(1000)? + thousandths.parse::<i64>().ok()?).max(0))
}

/// Decodes a path from the kernel's lists, where spaces and backslashes are octal numbers.
fn unescape_octal(mut rest: &str) -> Vec<u8> {
    let mut bytes = Vec::new();
    while let Some((before, after)) = rest.split_once('\\') {
        let decoded = after
            .split_at_checked(3)
            .and_then(|(digits, rest)| Some((u8::from_str_radix(digits, 8).ok()?, rest)));
        let (byte, after) = decoded.unwrap_or((b'\\', after));
        bytes.extend(before.bytes().chain([byte]));
        rest = after;
    }
    bytes.extend(rest.bytes());
    bytes
}

/// Parses the output of [`walk_script`], up to a limit.
fn parse_walk(output: &ScriptOutput, limit: usize) -> Result<Vec<TreeEntry>> {
    // Files that disappear in the meantime are skipped; find reports them and continues.
    let vanished = String::from_utf8_lossy(&output.stderr)
        .lines()
        .all(|line| line.contains("No such file"));
    if output.code != 0 && (output.stdout.is_empty() || !vanished) {
        return Err(output.error());
    }
    let mut entries = parse_entries(&output.stdout, limit.saturating_add(1))
        .map_err(|why| output.operation.io_error(why))?;
    sort_by_name(&mut entries);
    Ok(entries)
}

fn check_count(entries: Vec<TreeEntry>, path: &str, limit: usize) -> Result<Vec<TreeEntry>> {
    if entries.len() > limit {
        return Err(HostError::too_many_entries(path, limit));
    }
    Ok(entries)
}

/// Parses the output of [`list_script`].
pub(super) fn parse_list(output: &ScriptOutput, limit: usize) -> Result<Vec<TreeEntry>> {
    check_count(parse_walk(output, limit)?, output.operation.path, limit)
}

/// Parses the output of [`tree_script`].
pub(super) fn parse_tree(
    output: &ScriptOutput,
    limit: usize,
    digest_limit: u64,
) -> Result<Vec<TreeEntry>> {
    let path = output.operation.path;
    let mut entries = parse_walk(output, limit.saturating_add(1))?;
    // For a directory, only its contents are returned; for anything else, itself.
    entries.retain(|entry| !(entry.name.is_empty() && entry.stat.kind == PathKind::Directory));
    if digest_limit > 0
        && total_file_size(&entries) <= digest_limit
        && let Some(entry) = entries
            .iter()
            .find(|entry| entry.is_file() && entry.sha256.is_none())
    {
        return Err(HostError::NotFound(format!("{path}/{}", entry.name)));
    }
    check_count(entries, path, limit)
}

/// Parses the output of [`stat_script`] for this path.
pub(super) fn parse_stat(output: &ScriptOutput, path: &str) -> Result<Option<Stat>> {
    let operation = Operation::short("look at", path);
    if output.code != 0 {
        return match operation.exit_error(output.code, &output.stderr) {
            HostError::NotFound(_) => Ok(None),
            HostError::Io { why, .. } if why.contains("Not a directory") => Ok(None),
            error => Err(error),
        };
    }
    let entries = parse_entries(&output.stdout, 1).map_err(|why| operation.io_error(why))?;
    Ok(entries.into_iter().next().map(|entry| entry.stat))
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn records_of_find_and_of_stat_are_parsed() {
        let find = "F f 4640 12 1001 33 1700000000.1234567890 2049 77 the owner";
        let by_stat = "S 89a0 12 1001 33 1700000000 2049 77 the owner";
        let expected = Stat {
            kind: PathKind::File,
            len: 12,
            attributes: Attributes {
                uid: 1001,
                gid: 33,
                mode: 0o4640,
            },
            owner: "the owner".to_owned(),
            modified_ms: 1_700_000_000_123,
            device: 2049,
            inode: 77,
        };
        assert_eq!(parse_record(find), Some(expected.clone()));
        assert_eq!(
            parse_record(by_stat).map(|parsed| parsed.kind),
            Some(PathKind::File)
        );
        for (text, kind) in [
            ("S 41ed", PathKind::Directory),
            ("S a1ff", PathKind::Link),
            ("S 1180", PathKind::Other),
        ] {
            assert_eq!(
                parse_record(&format!("{text} 1 0 0 1 1 1 root")).map(|parsed| parsed.kind),
                Some(kind),
                "{text}"
            );
        }
        for wrong in [
            "",
            "F",
            "F f",
            "F f 9 1 1 1 1 1 1 a",
            "X f 644 1 1 1 1 1 1 a",
            "F f 644 -1 1 1 1 1 1 a",
        ] {
            assert_eq!(parse_record(wrong), None, "{wrong}");
        }
    }
}
