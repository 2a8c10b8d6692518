//! The daemon `hivemind-node`.

use std::process::ExitCode;

fn main() -> ExitCode {
    hivemind_daemon::main()
}
