//! Arguments to exit code.

use std::process::ExitCode;

fn main() -> ExitCode {
    let mut args = std::env::args_os();
    match args.nth(1) {
        Some(first) if first == hosts::EXEC_STUB => {
            ExitCode::from(u8::try_from(hosts::exec_stub(args)).unwrap_or(u8::MAX))
        }
        Some(first) if first == hosts::helper::HELPER_COMMAND => {
            firstlight::cli::run_remote_helper()
        }
        first => {
            let name = first.unwrap_or_default();
            firstlight::cli::run_isolation_command(&name.to_string_lossy(), args)
                .unwrap_or_else(firstlight::cli::main)
        }
    }
}
