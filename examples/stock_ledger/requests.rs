//! The interface for users: one line on a Unix socket, and its response.

use std::io;
use std::time::Duration;

use hivemind_node::{Error, Replicated};
use tokio::io::{AsyncBufReadExt as _, AsyncReadExt as _, AsyncWriteExt as _, BufReader};
use tokio::net::{UnixListener, UnixStream};
use tokio::task::JoinSet;
use tokio::time::timeout;

use crate::ledger::{Command, Ledger, Output, Query};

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
