//! The binary `hivemind-lite`. Under the names `hivemind` and `hivemind-node`, it is the CLI and
//! the daemon, so a release has one file.

use std::path::PathBuf;
use std::process::ExitCode;
use std::time::Duration;

use clap::Parser as _;
use hivemind_daemon::write_field;
use hivemind_lite::args::RunArgs;
use hivemind_lite::output::TerminalOutput;
use hivemind_lite::run;
use tracing::level_filters::LevelFilter;
use tracing_subscriber::field::MakeExt as _;
use tracing_subscriber::filter::Targets;
use tracing_subscriber::fmt::format::debug_fn;
use tracing_subscriber::layer::SubscriberExt as _;
use tracing_subscriber::util::SubscriberInitExt as _;
use tracing_subscriber::{fmt, registry};

/// How long the process waits at its end until its output is read.
const FLUSH_TIMEOUT: Duration = Duration::from_secs(1);

fn main() -> ExitCode {
    let path = PathBuf::from(std::env::args_os().next().unwrap_or_default());
    match &*path.file_name().unwrap_or_default().to_string_lossy() {
        name if name.starts_with("hivemind-node") => hivemind_daemon::main(),
        name if name.starts_with("hivemind") && !name.contains("lite") => hivemind_cli::main(),
        _ => run_cluster(&RunArgs::parse()),
    }
}

fn run_cluster(args: &RunArgs) -> ExitCode {
    hivemind_server::raise_file_limit();
    // The log uses it until the end of the process.
    let output: &'static TerminalOutput = match TerminalOutput::new() {
        Ok(output) => Box::leak(Box::new(output)),
        Err(_) => return ExitCode::FAILURE,
    };
    if !args.check.is_empty() {
        let code = run::check(args, output);
        output.flush(None);
        return code;
    }
    let code = start_and_run(args, output);
    output.flush(Some(FLUSH_TIMEOUT));
    code
}

fn start_and_run(args: &RunArgs, output: &'static TerminalOutput) -> ExitCode {
    start_log(args.verbose, output);
    let runtime = match tokio::runtime::Builder::new_multi_thread()
        .enable_all()
        .build()
    {
        Ok(runtime) => runtime,
        Err(error) => {
            output.error(&format!("cannot start threads: {error}"));
            return ExitCode::FAILURE;
        }
    };
    let code = runtime.block_on(run::run_program(args, output));
    // Do not wait for the thread that reads standard input: a blocking read cannot be cancelled.
    hivemind_runtime::shut_down_promptly(runtime);
    code
}

/// Starts the log on standard error. By default it contains only errors, and warnings about host
/// files and DNS.
fn start_log(verbose: u8, output: &'static TerminalOutput) {
    let (libraries, nodes, roles) = match verbose {
        0 => (LevelFilter::ERROR, LevelFilter::ERROR, LevelFilter::WARN),
        1 => (LevelFilter::WARN, LevelFilter::INFO, LevelFilter::INFO),
        _ => (LevelFilter::DEBUG, LevelFilter::DEBUG, LevelFilter::DEBUG),
    };
    // The names of all other crates of hivemind begin with `hivemind` too: those of the roles.
    let of_nodes = [
        "lite",
        "pki",
        "runtime",
        "server",
        "services",
        "storage",
        "transport",
    ]
    .map(|name| (format!("hivemind_{name}"), nodes));
    let own = of_nodes
        .into_iter()
        .chain(["hivemind", "hivemind_services::acme"].map(|name| (name.to_owned(), roles)));
    let lines = fmt::layer()
        .with_ansi(output.has_colours())
        .with_writer(output)
        .fmt_fields(debug_fn(write_field).delimited(" "));
    registry()
        .with(Targets::new().with_default(libraries).with_targets(own))
        .with(lines)
        .init();
}
