//! Scripts that keep a program running on its host until somebody asks for the result.
//!
//! The files of each program are below a directory of the user who runs it:
//!
//! ```text
//! /var/tmp/firstlight-UID/SESSION/HOST/
//!   ATTEMPT-NUMBER       one line: boot (first part of its id), process and its start time, written before it
//!                        starts; then exit code and a full stop; then `whole` once the outputs are complete
//!   ATTEMPT-NUMBER.out   standard output, up to a limit; executable if not everything could be written
//!   ATTEMPT-NUMBER.err   standard error
//! ```
//!
//! The line has its final length from the beginning, and a mode needs no space, so both can be changed even if
//! the disk is full by then.
//!
//! Creating the first file reserves the attempt. This succeeds only once, so a program starts at most once, even
//! if scripts arrive late. A script that searches for a missing program also creates the file, and so
//! prevents a delayed script from starting it.

use super::{exec, syntax::quote_path};
use crate::{DetachedId, Result, Run};

/// Maximum size of each saved output. The program continues if it prints more.
pub(super) const KEPT_BYTES_MAX: u64 = 8 * 1024 * 1024;
/// The unit of `ulimit -f`.
const BLOCK_BYTES: u64 = 512;
/// Maximum number of files of earlier programs (three each) in the directory. Deleting them costs an additional
/// process.
const FINISHED_FILES_MAX: usize = 24;
/// Files of other sessions are deleted after this many days.
const RETENTION_DAYS: u32 = 30;

/// Shell functions for processes. `started PID` sets `$g` to the start time in ticks, which distinguishes a
/// process from a later one with the same id. `who` sets `$p` and `$g` for the calling shell. `alone PROGRAM`
/// replaces the shell by the program in a new session, so that its children do not look like our scripts, and
/// so that `pgrep -f` finds no additional shell. `now` sets `$a` to hundredths of a second, independent of
/// clock changes. `bound SECONDS` ends the group of process `$p` after that time if it is still `mine`, and
/// wakes the reader of descriptor 4 until then.
pub(super) const PROCESS_FUNCTIONS: &str = r#"ticks() { shift 19; g=$1; }
started() { read -r g 2> /dev/null < "/proc/$1/stat" && ticks ${g##*) }; }
who() { read -r g < /proc/self/stat; p=${g%% *}; ticks ${g##*) }; }
alone() { command -v "$1" > /dev/null 2>&1 || { echo "$1: not found" >&2; exit 127; }; exec setsid "$@"; }
now() { read -r a g < /proc/uptime; a=${a%.*}${a#*.}; }
bound() { exec < /dev/null > /dev/null 2>&1 3>&- 5<&-; trap '' PIPE; s=; trap '[ -z "$s" ] || kill -s KILL "$s"; exit' TERM
now; m=$((a + ${1}00)); l=0; w=0.05
while sleep "$w" & s=$!; wait "$s" || sleep 1; now; [ "$a" -lt "$m" ]; do
l=$((l + 1)); [ $l -lt 20 ] || w=0.25; [ $l -lt 1000 ] || w=1; echo >&4 || w=$(((m - a) / 100 + 1)); done
mine && group TERM "$p"; sleep 5 & s=$!; wait "$s"; mine && group KILL "$p"; }
"#;
/// `runs FILE` tests whether a saved program still runs. It reads boot, process and start time as `$c`, `$p`
/// and `$t`, then exit code, full stop and `whole` as `$r`, `$z` and `$v`. A program of another user (through
/// sudo) may be hidden by `hidepid`. Then a signal shows whether it exists, even if it is not permitted.
const RUNS_FUNCTION: &str = r#"runs() { c=; p=; t=; r=; z=; v=; read -r c p t r z v 2> /dev/null < "$1" && [ -n "$t" ] && [ -z "$z" ] && [ "$c" = "$k" ] || return
if started "$p"; then [ "$g" = "$t" ]; else hidden "$p"; fi; }
hidden() { ! [ -r /proc/1/stat ] && case $(LC_ALL=C; kill -0 "$1" 2>&1) in '' | *ermitted*) ;; *) return 1;; esac; }
IFS=- read -r k x < /proc/sys/kernel/random/boot_id
"#;
/// Sets `$l` to the directories for programs of user `$u`. Usually there is one; more if somebody else took its
/// name or its disk was full. `own DIR` tests that nobody else can write to a directory. If session `$s` has
/// already started something there, this was tested before.
const FIND_DIRECTORIES: &str = r#"own() { [ -O "$1" ] && [ -d "$1" ] && ! [ -L "$1" ] && { [ -O "$1/${s:?}" ] || case $(ls -ld -- "$1") in drwx--[-S]---*) ;; *) return 1;; esac; }; }
while read -r a g u x; do [ "$a" != Uid: ] || break; done < /proc/self/status
l=; for b in "/var/tmp/firstlight-$u" "/var/tmp/firstlight-$u".?????? "/tmp/firstlight-$u" "/tmp/firstlight-$u".??????; do
if own "$b"; then l="$l $b"; fi; done
"#;
/// `take` creates the attempt's file `$d` in the first usable directory; `$j` tells whether it already exists.
/// `line TEXT` writes the line in its final length. The end of another session may just have removed the empty
/// directory, and another user may have taken its name, so the owner is tested again.
const CREATE_ATTEMPT_FILE: &str = r#"line() { printf '%-48s\n' "$1" 1<> "$d"; }
put() { d=$1/$s/$i; [ -d "$1/$s" ] || ( umask 077; mkdir -p -- "$1/$s" ) && own "$1" || return
j=; set -C; printf '' > "$d" || j=there; set +C; if [ -n "$j" ]; then [ -e "$d" ]; return; fi
fill || { rm -f -- "$d" "$d.out" "$d.err"; return 1; }; }
take() { for b in $l; do put "$b" && return; done
for b in "/var/tmp/firstlight-$u" "/tmp/firstlight-$u"; do [ -d "$b" ] || mkdir -m 700 -- "$b"
own "$b" || b=$(mktemp -d "$b.XXXXXX") || continue
put "$b" && return; done; return 1; }
"#;

/// `keeper` runs the program and saves its output and exit code. It writes its process id before the start. The
/// outputs are read to the end even if they cannot be saved, so that a full disk does not affect the program.
/// Descriptor 4 wakes the script that follows the program; if that script is gone, this ends the keeper, which
/// has nothing left to do then.
const KEEPER: &str = r#"keep() { trap '' XFSZ; ulimit -f BLOCKS; exec tee -a "$d.$1" > /dev/null 3>&- 4>&-; }
mine() { runs "$d"; }
keeper() { exec 4>&1 > /dev/null; bound LONGEST & w=$!
{ { now; m=$a
( who; line "$k $p $g" || exit 126; alone WORDS 2>&3 3>&- 4>&- ); r=$?; now; [ $((a - m)) -lt LONGEST00 ] || r=$((r + LATE))
read -r x < "$d"; line "$x $r ."
} | keep out || chmod 700 "$d.out"; } 3>&1 | keep err || chmod 700 "$d.err"
read -r x < "$d"; case $x in *.) line "$x whole"; esac
kill "$w"; echo >&4; }
"#;

/// Reports the program's output and result in the format of [`super::detached_output`], after the bytes that
/// are already known. It wakes up on input, and otherwise at intervals.
const FOLLOW: &str = r#"o=OUT; e=ERR; n=0; m=; w=; x=
give() { l=0; [ -s "$d.$1" ] && l=$(($(wc -c < "$d.$1"))); [ "$l" -gt "$2" ] || { l=$2; return; }
printf '\036KEY%s %s\n' "$1" "$((l - $2))"
if [ "$2" = 0 ]; then head -c "$l" -- "$d.$1"; else tail -c "+$(($2 + 1))" -- "$d.$1" | head -c "$((l - $2))"; fi; }
while :; do
if runs "$d"; then m=
[ -n "$w" ] || printf '\036KEYruns %s\n' "$p"; w=1
else now; m=${m:-$a}
if [ "$z" = . ]; then if [ "$v" = whole ]; then x=$r; elif [ $((a - m)) -ge 200 ]; then x=$r-held; fi
elif [ -n "$c" ] && [ "$c" != "$k" ]; then x=restarted
elif [ $((a - m)) -ge 300 ]; then x=gone; [ -n "$t" ] || x=unbegun; fi; fi
give out $o; o=$l; give err $e; e=$l
[ -z "$x" ] || break
n=$((n + 1)); [ $((n % 20)) -ne 0 ] || printf '\036KEYout 0\n'
read -r g || sleep 0.2 2> /dev/null || sleep 1
done
[ -x "$d.out" ] && x="$x out"; [ -x "$d.err" ] && x="$x err"
printf '\036KEYended %s\n' "$x"; exit 0"#;

/// Ends the group of process `$p` that was started at `$t`, unless the id now belongs to another process. A
/// group can outlive its first process.
pub(super) const TERMINATE_GROUP: &str = r#"if IFS= read -r s 2> /dev/null < "/proc/$p/stat"; then s=${s##*) }; set -- $s; [ "${20}" = "$t" ] || exit 0; fi
group TERM "$p" || exit 0
n=0; while [ $n -lt 30 ] && group 0 "$p"; do sleep 0.1 2> /dev/null || sleep 1; n=$((n + 1)); done
group KILL "$p"; exit 0"#;

/// Builds the scripts that start, find and terminate one detached program.
pub(super) struct DetachedScripts<'a> {
    /// The host's name in the inventory, because two names may be one machine.
    pub host: &'a str,
    pub detached: &'a DetachedId,
    /// Marker at the start of each chunk of [`FOLLOW`].
    pub key: &'a str,
    /// Number of received bytes of both outputs.
    pub offsets: [u64; 2],
}

impl DetachedScripts<'_> {
    /// Returns the script that starts and follows the program.
    pub fn start(&self, run: &Run) -> Result<String> {
        let before = exec::setup_script(run)?;
        // The input arrives as one line, and is kept in `$y`.
        let (input, feed, from) = match run.stdin {
            Some(_) => (
                "IFS= read -r y || exit 1\n",
                "(exec 2> /dev/null; printf %b \"$y\") | ",
                "",
            ),
            None => ("", "", "< /dev/null "),
        };
        let keeper = KEEPER
            .replace("BLOCKS", &(KEPT_BYTES_MAX / BLOCK_BYTES).to_string())
            .replace("LATE", &crate::capture::TIMED_OUT_OFFSET.to_string())
            .replace("LONGEST", &exec::host_timeout_seconds(run).to_string())
            .replace("WORDS", &exec::quoted_command(run)?);
        Ok(format!(
            "tool setsid; tool mkdir\n{before}{input}{place}\
             set --; for b in $l; do if [ -e \"$b/$s/$i\" ]; then exit {ALREADY_STARTED}; fi\n\
             for x in \"$b/$s\"/*; do case ${{x##*/}} in {attempt}-* | *.* | '*') continue;; esac\n\
             if runs \"$x\"; then echo \"${{x##*/}} still runs there, as process $p: wait for it, or end it with kill -- -$p\" >&2; exit {EARLIER_ATTEMPT_RUNNING}; fi\n\
             set -- \"$@\" \"$x\" \"$x.out\" \"$x.err\"; done; done\n\
             fill() {{ line \"$k\" && printf '' > \"$d.out\" && printf '' > \"$d.err\"; }}\n\
             take 2> /dev/null || {{ fill() {{ echo \"$k\" | cat > \"$d\"; }}; x=$(take 2>&1); echo \"nothing was begun, since nothing can be kept in /var/tmp or /tmp: ${{x##*: }}\" >&2; exit 1; }}\n\
             [ -z \"$j\" ] || exit {ALREADY_STARTED}\n\
             {keeper}{{ exec < /dev/null 2> /dev/null; {feed}keeper {from}& }} |\n\
             {{ [ $# -lt {FINISHED_FILES_MAX} ] || rm -f -- \"$@\"\nread -r g; {follow}; }}",
            place = self.path_variables()?,
            attempt = self.detached.attempt,
            follow = self.follow(),
        ))
    }

    /// Returns the script that searches for the program and follows it. If it does not exist, it will never
    /// start.
    pub fn find(&self) -> Result<String> {
        Ok(format!(
            "{sought}[ -n \"$j\" ] || {{ printf '\\036{key}ended never\\n'; exit 0; }}\n\
             exec < /dev/null\n{follow}",
            sought = self.locate_or_prevent()?,
            key = self.key,
            follow = self.follow(),
        ))
    }

    /// Returns the script that ends the program. It prints `never` if it prevented the start.
    pub fn terminate(&self) -> Result<String> {
        Ok(format!(
            "{sought}[ -n \"$j\" ] || {{ echo never; exit 0; }}\n\
             n=0; until runs \"$d\"; do if [ \"$z\" = . ] || [ $n -ge 30 ]; then exit 0; fi\n\
             sleep 0.1 2> /dev/null || sleep 1; n=$((n + 1)); done\n{TERMINATE_GROUP}",
            sought = self.locate_or_prevent()?,
        ))
    }

    /// Sets `$d` to the program's file. If the program was never started, creates the file to prevent that, and
    /// `$j` is empty.
    fn locate_or_prevent(&self) -> Result<String> {
        Ok(format!(
            "{place}fill() {{ :; }}\nj=; for b in $l; do d=$b/$s/$i; if [ -e \"$d\" ]; then j=there; break; fi; done\n\
             [ -n \"$j\" ] || take || exit 1\n",
            place = self.path_variables()?
        ))
    }

    /// Sets the variables for the directories: `$s` and `$i` below each of `$l`.
    fn path_variables(&self) -> Result<String> {
        let DetachedId {
            session,
            attempt,
            number,
            ..
        } = self.detached;
        let (session, host, own) = (
            quote_path(session)?,
            quote_path(self.host)?,
            quote_path(&format!("{attempt}-{number}"))?,
        );
        Ok(format!(
            "{PROCESS_FUNCTIONS}{RUNS_FUNCTION}s={session}/{host}; i={own}\n{FIND_DIRECTORIES}{CREATE_ATTEMPT_FILE}"
        ))
    }

    fn follow(&self) -> String {
        let [out, err] = self.offsets.map(|bytes| bytes.to_string());
        FOLLOW
            .replace("KEY", self.key)
            .replace("OUT", &out)
            .replace("ERR", &err)
    }
}

/// The attempt was already started on this host.
pub(super) const ALREADY_STARTED: i32 = 98;
/// A program of an earlier attempt still runs there.
pub(super) const EARLIER_ATTEMPT_RUNNING: i32 = 99;

/// A session without an end counts as active for this many minutes.
const ACTIVE_MINUTES: u32 = 24 * 60;

/// Prints the names of other sessions that recently started something here and have not ended, once per
/// program.
pub(super) fn other_sessions_script(session: &str) -> Result<String> {
    Ok(format!(
        "s={own}\n{FIND_DIRECTORIES}for b in $l; do find \"$b\" -mindepth 3 -type f -mmin -{ACTIVE_MINUTES} 2> /dev/null |\n\
         while IFS= read -r x; do x=${{x#\"$b\"/}}; x=${{x%%/*}}; [ \"$x\" = {own} ] || printf '%s\\n' \"$x\"; done; done; exit 0",
        own = quote_path(session)?,
    ))
}

/// Deletes the files of a session and old files. Prints programs that still run, and keeps them. The user's
/// directory is removed once it is empty.
pub(super) fn cleanup_script(session: &str) -> Result<String> {
    Ok(format!(
        "{PROCESS_FUNCTIONS}{RUNS_FUNCTION}s={session}\n{FIND_DIRECTORIES}for b in $l; do s=$b/{session}\n\
         for x in \"$s\"/*/*; do case ${{x##*/}} in *.* | '*') continue;; esac\n\
         if runs \"$x\"; then echo \"${{x##*/}} as process $p\"; else rm -f -- \"$x\" \"$x.out\" \"$x.err\"; fi; done\n\
         rmdir -- \"$s\"/* \"$s\" 2> /dev/null\n\
         find \"$b\" -mindepth 1 -maxdepth 1 -mtime +{RETENTION_DAYS} 2> /dev/null | while read -r s; do\n\
         for x in \"$s\"/*/*; do if runs \"$x\"; then continue 2; fi; done; rm -rf -- \"$s\"; done\n\
         rmdir -- \"$b\" 2> /dev/null; done; exit 0",
        session = quote_path(session)?,
    ))
}
