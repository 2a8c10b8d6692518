//! A ledger of the stock of a shop, with a state machine in a cluster of daemons. `docs/guides/operating-a-program.md` uses it.

mod jobs;
mod ledger;
mod requests;

use std::io;
use std::process::ExitCode;

use hivemind_node::http::{HttpListener, HttpSettings};
use hivemind_node::{DEFAULT_RESTART_GRACE, Error, Node, RegionName};
use tokio::signal::unix::{SignalKind, signal};
use tokio::sync::Notify;

use self::ledger::Ledger;

#[tokio::main]
async fn main() -> ExitCode {
    let arguments: Vec<String> = std::env::args().skip(1).collect();
    let words: Vec<&str> = arguments.iter().map(String::as_str).collect();
    let address = words.get(3).copied();
    let result = match words[..] {
        ["run", name, "1"] | ["run", name, "1", _] => Box::pin(run::<1>(name, address)).await,
        ["run", name, "2"] | ["run", name, "2", _] => Box::pin(run::<2>(name, address)).await,
        [] | ["run" | "--help", ..] => Err(io::Error::other(requests::USAGE).into()),
        _ => requests::send(&words.join(" "))
            .await
            .map(|answer| print!("{answer}"))
            .map_err(Error::from),
    };
    if let Err(error) = result {
        eprintln!("error: {error}");
        return ExitCode::FAILURE;
    }
    ExitCode::SUCCESS
}

/// Runs a node in the current directory, until SIGTERM or SIGINT.
async fn run<const V: u32>(name: &str, address: Option<&str>) -> Result<(), Error> {
    tracing_subscriber::fmt().with_ansi(false).init();
    let mut builder = Node::join(name, "data")
        .token_file("token")
        .state_machine(Ledger::<V>::default())
        .region(RegionName::new("ledger")?);
    if let Some(address) = address {
        builder = builder.listen(address.parse()?);
    }
    let node = builder.start().await?;
    let mut terminate = signal(SignalKind::terminate())?;
    let mut interrupt = signal(SignalKind::interrupt())?;

    // With this socket, the CLI `hivemind` works on this host. A recovery needs that.
    let settings = HttpSettings {
        listen: "127.0.0.1:0".parse()?,
        ..HttpSettings::default()
    };
    let server = HttpListener::bind(settings)?
        .with_socket("data/hivemind.sock".as_ref())?
        .serve(node.handle().clone());

    let ledger = node.replicated::<Ledger<V>>();
    let region = node.region("global");
    let stop = Notify::new();
    let users = requests::serve(requests::listen()?, &ledger, stop.notified());
    let worker = jobs::book_deliveries(&region, &ledger, stop.notified());
    let leader = jobs::report_total(&region, &ledger, stop.notified());
    let signals = async {
        let failure = tokio::select! {
            _ = terminate.recv() => None,
            _ = interrupt.recv() => None,
            reason = node.stopped() => Some(reason),
        };
        stop.notify_waiters();
        failure
    };
    // They need the node to finish, acknowledge and release. So it stops last.
    let (failure, ..) = tokio::join!(signals, users, worker, leader);
    server.stop().await;
    if let Some(reason) = failure {
        return Err(reason.into());
    }
    Ok(node.stop_for(DEFAULT_RESTART_GRACE).await?)
}
