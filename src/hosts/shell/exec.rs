//! Runs a program on a host in its own session, so that a second script can end its whole group.
//!
//! Its process id is reported before it starts. Its output is between markers, with the exit code in the last
//! one. The host also limits its time, so that it ends soon after a lost connection. The environment may
//! contain secrets, so it is sent as input, never as arguments. A program with an id for later is kept by the
//! host instead, see `detached`.

use std::{collections::BTreeMap, fmt::Write as _, time::Duration};

use tokio::{
    io::AsyncWriteExt as _,
    time::{Instant, sleep_until, timeout},
};

use super::{
    ShellHost, detached,
    detached_scripts::{BOUND, END},
    runner::Operation,
    syntax::{NO_CWD, argument, one_line, word},
};
use crate::{
    End, HostError, Output, Ran, Result, Run, Stop,
    bytes::{number, split_once},
    capture::{Capture, LATE, LEAK, Pipe, end_of},
    frame::{Frame, Marks},
    transport::{Out, ScriptEnd, ScriptEnding},
};

/// After our time limit, the host waits this long before it ends the program itself, in case nobody else does.
const BEYOND: Duration = Duration::from_mins(1);
/// Time for the script that ends a group: it waits three seconds before it kills.
pub(super) const ENDING_MAX: Duration = Duration::from_secs(20);
/// Time after that for the host to report the end.
pub(super) const HEARD_MAX: Duration = Duration::from_secs(10);
/// Environment for every program: English messages and no questions.
const ENVIRONMENT: &str = "LC_ALL=C TERM=dumb PAGER=cat SYSTEMD_PAGER=cat SYSTEMD_COLORS=0 DEBIAN_FRONTEND=noninteractive\n\
                           export LC_ALL TERM PAGER SYSTEMD_PAGER SYSTEMD_COLORS DEBIAN_FRONTEND\n";

pub(super) async fn run(
    host: &ShellHost,
    run: &Run,
    output: &dyn Output,
    stop: &Stop,
) -> Result<Ran> {
    if let Some(detached) = &run.detached {
        return detached::run(host, run, detached, output, stop).await;
    }
    let markers = Marks::new(fastrand::u128(..));
    let script = host.checked_script(&script(run, &markers)?).await?;
    let running = host.line.open(&script).await?;
    // The environment comes first, one line per variable, then the program's own input.
    let input = [
        variables(run).as_bytes(),
        run.stdin.as_deref().unwrap_or_default(),
    ]
    .concat();
    let mut stdin = running.stdin;
    let stdin_writer = tokio::spawn(async move {
        // It is no error if the program does not read all of its input.
        let _ = stdin.write_all(&input).await;
        let _ = stdin.shutdown().await;
    });
    let monitor = Watch {
        host,
        run,
        frame: Frame::new(&markers),
        head: Some(Vec::new()),
        started: None,
        heard: Capture::new(run, output),
        ending: None,
    };
    let pipes = [running.stdout, running.stderr].map(|from| Pipe::new(Some(from)));
    let result = monitor.until_end(pipes, running.ended, stop).await;
    stdin_writer.abort();
    result
}

/// Returns the values of the variables, one per line.
pub(super) fn variables(run: &Run) -> String {
    run.env
        .values()
        .map(|value| format!("{}\n", one_line(value.as_bytes())))
        .collect()
}

/// Returns the program and its arguments as words of a script.
pub(super) fn quoted_command(run: &Run) -> Result<String> {
    run.check_program()?;
    let words: Result<Vec<_>, _> = run.argv.iter().map(|text| argument(text)).collect();
    Ok(words?.join(" "))
}

/// Returns the operation that ends a program.
pub(super) fn ending() -> Operation<'static> {
    Operation::moment("end", "a program").within(ENDING_MAX)
}

/// Returns the script that sets variables and directory. The values are read from the input.
pub(super) fn around(run: &Run) -> Result<String> {
    let cwd = match &run.cwd {
        Some(cwd) => format!("cd -- {} || exit {NO_CWD}\n", word(cwd)?),
        None => String::new(),
    };
    Ok(format!("{ENVIRONMENT}{}{cwd}", environment(&run.env)?))
}

/// Returns the number of seconds after which the host ends the program itself.
pub(super) fn longest(run: &Run) -> u64 {
    run.timeout
        .saturating_add(BEYOND)
        .as_secs()
        .min(u64::from(u32::MAX))
}

fn script(run: &Run, markers: &Marks) -> Result<String> {
    let (program, seconds) = (quoted_command(run)?, longest(run));
    let (begin, end) = (markers.begin_text(), markers.end_text());
    Ok(format!(
        "tool setsid\n{around}{BOUND}exec 3<&0; now; m=$a\n\
         ( who; printf '{begin}%s %s\\n' \"$p\" \"$g\"; alone {program} <&3 3<&- ) & p=$!\n\
         exec 3<&- 2> /dev/null; started $p; t=$g; mine() {{ started $p && [ \"$g\" = \"$t\" ]; }}; bound {seconds} 4>&- & w=$!\nwait $p; r=$?; kill $w\n\
         now; [ $((a - m)) -lt {seconds}00 ] || r=$((r + {LATE}))\nprintf '{end}%s\\n' $r",
        around = around(run)?,
    ))
}

/// Returns the script that reads the variables from the input, so that their values are not visible in the
/// process list.
fn environment(env: &BTreeMap<String, String>) -> Result<String> {
    let mut script = String::new();
    for name in env.keys() {
        let first = name.starts_with(|first: char| first.is_ascii_alphabetic() || first == '_');
        if name.len() == 1 && name.starts_with(|letter: char| letter.is_ascii_lowercase()) {
            return Err(HostError::refused(
                name,
                "over ssh, the name of a variable needs more than one letter",
            ));
        }
        if !first
            || !name
                .chars()
                .all(|char| char.is_ascii_alphanumeric() || char == '_')
        {
            return Err(HostError::refused(name, "it is not a valid variable name"));
        }
        let _ = writeln!(
            script,
            "IFS= read -r v || exit 1; {name}=$(printf '%b_' \"$v\") && {name}=${{{name}%_}} && export {name}"
        );
    }
    Ok(script)
}

/// The process on the host.
#[derive(Clone, Copy)]
struct RemoteProcess {
    pid: i32,
    /// Start time in ticks since boot, to detect that the id was reused.
    at: u64,
}

/// The state of a running program.
struct Watch<'a> {
    host: &'a ShellHost,
    run: &'a Run,
    frame: Frame,
    /// The process id, which comes before the program's own output.
    head: Option<Vec<u8>>,
    started: Option<RemoteProcess>,
    heard: Capture<'a>,
    ending: Option<End>,
}

impl Watch<'_> {
    async fn until_end(
        mut self,
        [mut out, mut err]: [Pipe<Out>; 2],
        mut script_end: ScriptEnding,
        stop: &Stop,
    ) -> Result<Ran> {
        let deadline = Instant::now() + self.run.timeout;
        let mut give_up_at = deadline;
        let mut ended = None;
        let mut output_left_open = false;
        let mut pipe_deadline = deadline;
        while ended.is_none() || out.is_open() || err.is_open() {
            tokio::select! {
                end = &mut script_end, if ended.is_none() => {
                    ended = Some(end);
                    pipe_deadline = Instant::now() + LEAK;
                }
                bytes = out.read(), if out.is_open() => self.take_out(bytes),
                bytes = err.read(), if err.is_open() => self.heard.err(bytes),
                () = sleep_until(pipe_deadline), if ended.is_some() => {
                    output_left_open = true;
                    break;
                }
                () = sleep_until(deadline), if self.ending.is_none() && ended.is_none() => {
                    give_up_at = self.end(End::TimedOut).await?;
                }
                () = stop.stopped(), if self.ending.is_none() && ended.is_none() => {
                    give_up_at = self.end(End::Stopped).await?;
                }
                () = sleep_until(give_up_at), if self.ending.is_some() && ended.is_none() => {
                    return Err(self.run.lost("it was told to stop, and did not answer"));
                }
            }
        }
        if self.head.is_none() {
            self.heard.out(&self.frame.rest());
        }
        self.result(ended, output_left_open)
    }

    fn result(mut self, ended: Option<ScriptEnd>, output_left_open: bool) -> Result<Ran> {
        let why = match ended {
            Some(ScriptEnd::Exited(code)) => {
                match self.ending.or(self.frame.exit_code().map(end_of)) {
                    Some(end) => return Ok(self.heard.ran(end, output_left_open)),
                    // The program was not started, and the script printed why.
                    None if self.started.is_none() => {
                        let operation = Operation::moment("run", self.run.program());
                        return Err(operation.failure(code, &self.heard.take_err()));
                    }
                    None => "its exit code is missing".to_owned(),
                }
            }
            Some(ScriptEnd::NotStarted { why }) => return Err(HostError::NotReached { why }),
            Some(ScriptEnd::Lost { why }) => why,
            Some(ScriptEnd::Signalled(signal)) => {
                format!("its shell was killed by signal {signal}")
            }
            None => "it did not end".to_owned(),
        };
        Err(self.run.lost(why))
    }

    fn take_out(&mut self, bytes: &[u8]) {
        let output = self.frame.take(bytes);
        let Some(header) = &mut self.head else {
            return self.heard.out(&output);
        };
        header.extend(output);
        let Some((line, rest)) = split_once(header, "\n") else {
            return;
        };
        self.started = split_once(line, " ").and_then(|(pid, start_ticks)| {
            Some(RemoteProcess {
                pid: number(pid)?,
                at: number(start_ticks)?,
            })
        });
        if let Some(started) = self.started {
            self.host.running().insert(started.pid);
        }
        self.heard.out(rest);
        self.head = None;
    }

    /// Ends the whole group on the host. Returns the time after which the result counts as unknown.
    async fn end(&mut self, why: End) -> Result<Instant> {
        self.ending = Some(why);
        let Some(RemoteProcess { pid, at }) = self.started else {
            return Err(self
                .run
                .lost("it was stopped before it reported that it runs"));
        };
        let script = format!("p={pid}; t={at}\n{END}");
        match timeout(ENDING_MAX, self.host.look(&script, ending())).await {
            Ok(Ok(_)) => Ok(Instant::now() + HEARD_MAX),
            Ok(Err(error)) => Err(self.run.lost(format!("it could not be stopped: {error}"))),
            Err(_) => Err(self.run.lost("it could not be stopped")),
        }
    }
}

impl Drop for Watch<'_> {
    fn drop(&mut self) {
        if let Some(started) = self.started {
            self.host.running().remove(&started.pid);
        }
    }
}
