// A ledger of the stock of a shop, with a state machine in a cluster of daemons. `docs/guides/operating-a-program.md` uses it.

mod jobs {
// A worker and a leader beside the state machine. Both stop in order.
//
// If one fails, it only logs that: the host must keep its vote.

use std::time::Duration;

use hivemind_node::client::{Job, Leadership, RegionClient};
use hivemind_node::{Error, Replicated};
use tracing::{error, info};

use super::ledger::{Command, Ledger, Output, Query};

const LOCK: &str = "ledger/report";

/// Books each record of the stream `deliveries`. Its subject is the item, and its body the count. All hosts share that work.
pub(crate) async fn book_deliveries<const V: u32>(
    region: &RegionClient,
    ledger: &Replicated<Ledger<V>>,
    stop: impl Future,
) {
    if let Err(error) = region
        .consume_until("deliveries", "ledger", stop, |job| book(ledger, job))
        .await
    {
        error!("the worker has failed: {error}");
    }
}

async fn book<const V: u32>(ledger: &Replicated<Ledger<V>>, job: Job) -> Result<(), Error> {
    let item = job.record.subject.to_string();
    info!("booking {item} in attempt {}", job.attempt);
    let count = str::from_utf8(&job.record.body)?.trim().parse()?;
    ledger
        .propose(&Command::Deliver {
            item,
            count,
            revision: job.record.revision.0,
        })
        .await?;
    Ok(())
}

/// Keeps the total in the key `stock/total`. Only one host does that at a time.
pub(crate) async fn report_total<const V: u32>(
    region: &RegionClient,
    ledger: &Replicated<Ledger<V>>,
    stop: impl Future,
) {
    if let Err(error) = region
        .lock(LOCK)
        .lead_until(stop, |leadership| lead(region, ledger, leadership))
        .await
    {
        error!("this host cannot lead: {error}");
    }
}

async fn lead<const V: u32>(
    region: &RegionClient,
    ledger: &Replicated<Ledger<V>>,
    leadership: Leadership,
) {
    info!("reporting begins with the token {}", leadership.token());
    let mut reported = None;
    while !leadership.is_stopping() {
        if let Err(error) = report_change(region, ledger, &leadership, &mut reported).await {
            error!("cannot report the total: {error}");
            tokio::time::sleep(Duration::from_secs(1)).await;
        }
    }
    info!("reporting ends with the token {}", leadership.token());
}

/// A stop ends the wait for a change, but not the write.
async fn report_change<const V: u32>(
    region: &RegionClient,
    ledger: &Replicated<Ledger<V>>,
    leadership: &Leadership,
    reported: &mut Option<i64>,
) -> Result<(), Error> {
    // After an error, the key can have either value.
    let known = reported.take().map(Output::Count);
    let changed = tokio::select! {
        () = leadership.stopping() => return Ok(()),
        changed = ledger.wait_until(&Query::Total, |total| Some(total) != known.as_ref()) => changed?,
    };
    if let Output::Count(total) = changed {
        region
            .transaction()
            .check_lock(LOCK, leadership.token())
            .put("stock/total", total.to_string())
            .commit()
            .await?;
        *reported = Some(total);
    }
    Ok(())
}
}
mod ledger {
// The state machine. Version 2 changes a rule, and adds a field.

use std::collections::BTreeMap;
use std::ops::Bound::{Excluded, Unbounded};

use hivemind_node::{CommandContext, StateMachine};
use serde::{Deserialize, Serialize};

/// The number of items in one response.
const PAGE: usize = 500;

/// The stock of each item. A real application has one version; this one plays both, so that you can try an upgrade with one build.
#[derive(Clone, Default)]
pub(crate) struct Ledger<const V: u32> {
    items: BTreeMap<String, Item>,
}

#[derive(Clone, Default, PartialEq, Serialize, Deserialize)]
pub(crate) struct Item {
    pub(crate) count: i64,
    /// The revision of the last record of the stream `deliveries` that is counted.
    last_delivery: u64,
    /// Since version 2. Older snapshots lack it.
    #[serde(default, skip_serializing_if = "Option::is_none")]
    pub(crate) note: Option<String>,
}

#[derive(Serialize, Deserialize)]
pub(crate) enum Command {
    Add {
        item: String,
        count: u32,
        note: Option<String>,
    },
    Take {
        item: String,
        count: u32,
    },
    Deliver {
        item: String,
        count: u32,
        revision: u64,
    },
}

#[derive(Serialize, Deserialize)]
pub(crate) enum Query {
    Total,
    List { after: String },
}

#[derive(PartialEq, Serialize, Deserialize)]
pub(crate) enum Output {
    Count(i64),
    TooFew(i64),
    Items(Vec<(String, Item)>),
}

impl<const V: u32> StateMachine for Ledger<V> {
    const NAME: &str = "ledger";
    const VERSION: u32 = V;
    type Command = Command;
    type Query = Query;
    type Output = Output;

    /// The rules of version 1. They stay, because a log or a backup can have commands of that time.
    fn apply(&mut self, command: Command) -> Output {
        let (Command::Add { item, .. }
        | Command::Take { item, .. }
        | Command::Deliver { item, .. }) = &command;
        let stock = self.items.entry(item.clone()).or_default();
        let mut change = 0;
        match command {
            Command::Add { count, note, .. } => {
                change = i64::from(count);
                if note.is_some() {
                    stock.note = note;
                }
            }
            Command::Take { count, .. } => change = -i64::from(count),
            // After the crash of a worker, a record can come twice.
            Command::Deliver { revision, .. } if revision <= stock.last_delivery => {}
            Command::Deliver {
                count, revision, ..
            } => {
                change = i64::from(count);
                stock.last_delivery = revision;
            }
        }
        stock.count = stock.count.saturating_add(change);
        Output::Count(stock.count)
    }

    /// The version of the log decides about the new rule, whatever this application supports. So all voters decide alike.
    fn apply_with(&mut self, command: Command, context: CommandContext) -> Output {
        if let Command::Take { item, count } = &command {
            let stock = self.items.get(item).map_or(0, |item| item.count);
            if context.version() >= 2 && stock < i64::from(*count) {
                return Output::TooFew(stock);
            }
        }
        self.apply(command)
    }

    /// A voter of version 1 would drop the note.
    fn required_version(command: &Command) -> u32 {
        if matches!(command, Command::Add { note: Some(_), .. }) {
            2
        } else {
            1
        }
    }

    fn query(&self, query: Query) -> Output {
        match query {
            Query::Total => Output::Count(
                self.items
                    .values()
                    .map(|item| item.count)
                    .fold(0, i64::saturating_add),
            ),
            Query::List { after } => {
                let page = self
                    .items
                    .range::<String, _>((Excluded(after), Unbounded))
                    .take(PAGE);
                Output::Items(
                    page.map(|(name, item)| (name.clone(), item.clone()))
                        .collect(),
                )
            }
        }
    }

    fn snapshot(&self) -> Vec<u8> {
        serde_json::to_vec(&self.items).expect("the keys of the map are texts")
    }

    fn restore(snapshot: &[u8]) -> Option<Self> {
        Some(Ledger {
            items: serde_json::from_slice(snapshot).ok()?,
        })
    }
}
}
mod requests {
// The interface for users: one line on a Unix socket, and its response.

use std::io;
use std::time::Duration;

use hivemind_node::{Error, Replicated};
use tokio::io::{AsyncBufReadExt as _, AsyncReadExt as _, AsyncWriteExt as _, BufReader};
use tokio::net::{UnixListener, UnixStream};
use tokio::task::JoinSet;
use tokio::time::timeout;

use super::ledger::{Command, Ledger, Output, Query};

pub(crate) const USAGE: &str = "usage: stock_ledger run NAME 1|2 [ADDRESS] | add ITEM COUNT [NOTE] | take ITEM COUNT | list [AFTER] | version";
const SOCKET: &str = "data/ledger.sock";
const MAX_LINE: u64 = 256;
/// A slow client must not delay the stop for longer.
const PATIENCE: Duration = Duration::from_secs(30);

/// Sends a request to the ledger that runs in this directory.
pub(crate) async fn send(line: &str) -> io::Result<String> {
    let not_running = |error| {
        io::Error::other(format!(
            "cannot connect to {SOCKET}: {error}; is `stock_ledger run` started in this folder?"
        ))
    };
    let mut stream = UnixStream::connect(SOCKET).await.map_err(not_running)?;
    stream.write_all(format!("{line}\n").as_bytes()).await?;
    let mut answer = String::new();
    stream.read_to_string(&mut answer).await?;
    match answer.split_once('\n') {
        Some(("ok", text)) => Ok(text.to_owned()),
        Some((_, error)) => Err(io::Error::other(error.to_owned())),
        None => Err(io::Error::other(
            "the ledger did not answer, so a command may have been applied or not",
        )),
    }
}

/// Call it after the start of the node, which locks the directory.
pub(crate) fn listen() -> io::Result<UnixListener> {
    // An earlier run has left it behind.
    let _ = std::fs::remove_file(SOCKET);
    UnixListener::bind(SOCKET)
}

/// After the stop, it responds to the requests that have begun.
pub(crate) async fn serve<const V: u32>(
    listener: UnixListener,
    ledger: &Replicated<Ledger<V>>,
    stop: impl Future,
) {
    let mut stop = std::pin::pin!(stop);
    let mut open = JoinSet::new();
    loop {
        tokio::select! {
            _ = &mut stop => break,
            // Not supervised: it ends with its request.
            Ok((stream, _)) = listener.accept() => drop(open.spawn(timeout(PATIENCE, respond(stream, ledger.clone())))),
            Some(_) = open.join_next() => {}
        }
    }
    drop(listener);
    open.join_all().await;
}

async fn respond<const V: u32>(
    mut stream: UnixStream,
    ledger: Replicated<Ledger<V>>,
) -> io::Result<()> {
    let mut line = String::new();
    BufReader::new((&mut stream).take(MAX_LINE))
        .read_line(&mut line)
        .await?;
    let response = match answer(&line, &ledger).await {
        Ok(text) => format!("ok\n{text}"),
        Err(error) => format!("error\n{error}"),
    };
    stream.write_all(response.as_bytes()).await
}

async fn answer<const V: u32>(line: &str, ledger: &Replicated<Ledger<V>>) -> Result<String, Error> {
    if !line.ends_with('\n') {
        return Err(
            io::Error::other(format!("a request is one line of at most {MAX_LINE} bytes")).into(),
        );
    }
    let words: Vec<&str> = line.split_whitespace().collect();
    let output = match words[..] {
        ["add", item, count] => {
            ledger
                .propose(&Command::Add {
                    item: item.into(),
                    count: count.parse()?,
                    note: None,
                })
                .await?
        }
        ["add", item, count, ..] if V >= 2 => {
            ledger
                .propose(&Command::Add {
                    item: item.into(),
                    count: count.parse()?,
                    note: Some(words[3..].join(" ")),
                })
                .await?
        }
        ["take", item, count] => {
            ledger
                .propose(&Command::Take {
                    item: item.into(),
                    count: count.parse()?,
                })
                .await?
        }
        ["list"] | ["list", _] => {
            ledger
                .query(&Query::List {
                    after: words[1..].concat(),
                })
                .await?
        }
        ["version"] => return Ok(format!("{}\n", ledger.version().await?.current)),
        _ => return Err(io::Error::other(USAGE).into()),
    };
    Ok(text_of(output))
}

fn text_of(output: Output) -> String {
    match output {
        Output::Count(count) => format!("{count} in stock\n"),
        Output::TooFew(count) => format!("{count} in stock, so nothing was taken\n"),
        Output::Items(items) => {
            let lines = items.into_iter().map(|(name, item)| match item.note {
                Some(note) => format!("{name} {} ({note})\n", item.count),
                None => format!("{name} {}\n", item.count),
            });
            lines.collect()
        }
    }
}
}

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
