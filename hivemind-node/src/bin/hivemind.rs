//! The command-line tool `hivemind`.

use std::process::ExitCode;

fn main() -> ExitCode {
    hivemind_cli::main()
}
