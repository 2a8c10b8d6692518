//! The binary `hivemind-sim`.

use std::io;
use std::process::ExitCode;

use clap::Parser;
use hivemind_sim::cli::{self, SimArgs};

/// Simulations take a sixth less time than with the allocator of glibc.
#[global_allocator]
static ALLOCATOR: mimalloc::MiMalloc = mimalloc::MiMalloc;

/// Simulates a hivemind cluster in virtual time, and checks its invariants. One seed always gives
/// the same run.
#[derive(Debug, Parser)]
#[command(name = "hivemind-sim", version)]
#[command(after_help = "Example:\n  hivemind-sim --scenario chaos --faults chaos --seeds 0..20")]
struct Cli {
    #[command(flatten)]
    args: SimArgs,
}

fn main() -> ExitCode {
    cli::run(&Cli::parse().args, &mut io::stdout(), &mut io::stderr())
}
