//! The exec stub, which runs between this process and a child: `firstlight __exec PARENT -- PROGRAM ARGUMENTS`.
//!
//! It starts a new session, so that the program has no terminal and its whole group can be ended. Then it asks
//! the kernel to be killed when the parent dies, and replaces itself with the program. This only needs safe
//! functions; the same between fork and exec would need unsafe code. The kernel only kills the program itself,
//! not its children, and it reacts to the end of the thread that started it.

use std::{
    ffi::OsString,
    io::{ErrorKind, Write as _},
    os::unix::process::CommandExt as _,
    process::Command,
};

use rustix::process::{Pid, Signal, getppid, set_parent_process_death_signal, setsid};

use crate::bytes::parse_number;

/// First argument that selects the exec stub.
pub const EXEC_STUB: &str = "__exec";

/// Exit code if the program exists but cannot be run, as in shells.
const CANNOT_RUN: i32 = 126;
/// Exit code if the program does not exist, as in shells.
const NOT_FOUND: i32 = 127;
const USAGE_ERROR: &str = "internal use only";

/// Replaces this process with the program in `args` (the arguments after [`EXEC_STUB`]). Only returns, with an
/// exit code, if that fails.
pub fn exec_stub(args: impl IntoIterator<Item = OsString>) -> i32 {
    let args: Vec<_> = args.into_iter().collect();
    let [parent, dashes, program, args @ ..] = args.as_slice() else {
        return fail(CANNOT_RUN, USAGE_ERROR);
    };
    let Some(parent) = parse_number(parent.as_encoded_bytes()).filter(|_| dashes == "--") else {
        return fail(CANNOT_RUN, USAGE_ERROR);
    };
    if let Err(error) = setsid() {
        return fail(CANNOT_RUN, &format!("cannot start a new session: {error}"));
    }
    if let Err(error) = set_parent_process_death_signal(Some(Signal::KILL)) {
        return fail(
            CANNOT_RUN,
            &format!("cannot make it end with its parent: {error}"),
        );
    }
    // The kernel does not report a parent that died before the request.
    if getppid().map(Pid::as_raw_pid) != Some(parent) {
        return CANNOT_RUN;
    }
    let error = Command::new(program).args(args).exec();
    let code = match error.kind() {
        ErrorKind::NotFound => NOT_FOUND,
        _ => CANNOT_RUN,
    };
    fail(code, &format!("cannot run {}: {error}", program.display()))
}

/// Prints why the program is not run, and returns the exit code.
fn fail(code: i32, why: &str) -> i32 {
    // If standard error is closed, nobody can read the message.
    let _ = writeln!(std::io::stderr(), "firstlight: {why}");
    code
}
