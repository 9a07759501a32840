//! Moves the contents of a mount point, which cannot be renamed, to a directory inside it, and back.
//!
//! The contents stay on their file system, so this needs neither time nor space. The new directory gets its
//! name only when it is complete, and a marker shows an interrupted move back, so that it can be continued.
//! Contents that were moved there before, and files of the file system itself, stay where they are.

use super::files::{EXIT_IF_LOCKED, OwnerRule, SYNC, set_attributes_script};
use crate::{host_dir::ASIDE_INFIX, parent_dir};

/// The directory where a file system check saves what it found.
pub const LOST_AND_FOUND: &str = "lost+found";

/// Returns whether a name in a directory does not belong to its content: it was moved away there, or belongs to
/// the file system.
pub fn is_aside_or_lost_found(name: &str) -> bool {
    name == LOST_AND_FOUND || name.contains(ASIDE_INFIX)
}

/// Returns whether a path is directly inside a directory, which then cannot be renamed to it.
pub(super) fn is_direct_child(path: &str, directory: &str) -> bool {
    parent_dir(path) == directory.trim_end_matches('/')
}

/// `each FROM TO` moves everything from one directory to another, except files that do not belong to its
/// content; `full DIRECTORY` tests whether there is any. Names are bytes.
fn move_functions() -> String {
    format!(
        "LC_ALL=C; export LC_ALL\n\
         beside() {{ [ -e \"$1\" ] || [ -L \"$1\" ] || return 0; case ${{1##*/}} in {LOST_AND_FOUND} | *{ASIDE_INFIX}*) return 0;; esac; return 1; }}\n\
         full() {{ for e in \"$1\"/* \"$1\"/.[!.]* \"$1\"/..?*; do beside \"$e\" || return 0; done; return 1; }}\n\
         each() {{ for e in \"$1\"/* \"$1\"/.[!.]* \"$1\"/..?*; do beside \"$e\" && continue\n\
         if [ -e \"$2/${{e##*/}}\" ] || [ -L \"$2/${{e##*/}}\" ]; then echo \"$2/${{e##*/}}: File exists\" >&2; return 1; fi\n\
         mv -- \"$e\" \"$2/\" || return 1; done; }}\n"
    )
}

/// Moves the contents of a directory to a new one inside it with the same owner and mode, unless a process has
/// locked it.
pub(super) fn set_aside_script(path: &str, to: &str) -> String {
    format!(
        "{parts}f={path}; t={to}\ntool stat\n[ -d \"$f\" ] || {{ ls -d -- \"$f\" > /dev/null; exit 1; }}\n\
         if [ -e \"$t\" ] || [ -L \"$t\" ]; then exit 94; fi\n{EXIT_IF_LOCKED}p=$f/.${{t##*/}}.part\n\
         [ -d \"$p\" ] || ( umask 077; mkdir -- \"$p\" ) || exit 1\na=$(stat -c '%u:%g %a' -- \"$f\") || exit 1\n\
         g=${{a% *}}\n{give}\n\
         each \"$f\" \"$p\" && mv -- \"$p\" \"$t\" || {{ each \"$p\" \"$f\" && rmdir -- \"$p\" || echo \"a part of what was there is in $p\" >&2; exit 1; }}\n\
         {SYNC}sync_dir_of \"$t\" && sync_dir_of \"$t/.\"",
        give = set_attributes_script(
            ["\"${g%:*}\"", "\"${g#*:}\"", "\"${a#* }\""],
            OwnerRule::Required
        ),
        parts = move_functions(),
    )
}

/// Moves the contents of `from` back to its parent directory, and first moves what is there to `aside`.
pub(super) fn restore_script(from: &str, to: &str, aside: &str) -> String {
    format!(
        "{parts}f={from}; t={to}; b=$t/.${{f##*/}}.back; p=$t/.${{f##*/}}.part\n\
         # Where it never had all of it, the rest is where it was.\n\
         if ! [ -e \"$f\" ] && [ -d \"$p\" ]; then mkdir -p -- \"$b\" && mv -- \"$p\" \"$f\" || exit 1; fi\n[ -d \"$f\" ] || {{ ls -d -- \"$f\" > /dev/null; exit 1; }}\n\
         if ! [ -d \"$b\" ]; then if full \"$t\"; then ( {clear} ) || exit; fi; mkdir -- \"$b\" || exit 1; fi\n\
         each \"$f\" \"$t\" && rmdir -- \"$f\" && rmdir -- \"$b\" || exit 1\n{SYNC}sync_dir_of \"$f\"",
        parts = move_functions(),
        clear = set_aside_script(to, aside),
    )
}
