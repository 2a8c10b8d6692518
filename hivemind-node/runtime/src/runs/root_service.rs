//! The connection between a daemon and the root service that runs its commands.
//!
//! The service trusts the daemon no more than the daemon trusts the voters: it has its own settings
//! and journal, and verifies each signature. Each message is its length in four bytes, and its
//! encoding.

use std::io;
use std::path::PathBuf;
use std::time::Duration;

use hivemind_core::wire::codec;
use serde::Serialize;
use serde::de::DeserializeOwned;
use tokio::io::{AsyncReadExt as _, AsyncWriteExt as _};
use tokio::net::UnixStream;
use tokio::sync::mpsc;
use tokio::time::{Instant, sleep_until};

use super::executor_message::FromExecutor;
use crate::driver::ToExecutor;

/// The maximum size of a message in bytes.
const MAX_MESSAGE_BYTES: usize = 1 << 20;
/// The minimum time between two attempts to connect.
const CONNECT_INTERVAL: Duration = Duration::from_secs(1);

/// Passes messages in both directions, until the connection fails or a channel is closed. `first`
/// is sent before the others.
async fn exchange<Out: Serialize, In: DeserializeOwned>(
    mut stream: UnixStream,
    (mut first, outgoing): (Option<Out>, &mut mpsc::Receiver<Out>),
    incoming: &mpsc::Sender<In>,
) -> io::Result<()> {
    let (mut reader, mut writer) = stream.split();
    let write = async {
        while let Some(message) = if first.is_some() {
            first.take()
        } else {
            outgoing.recv().await
        } {
            let bytes = codec::encode(&message);
            writer
                .write_all(&[&(bytes.len() as u32).to_be_bytes()[..], &bytes].concat())
                .await?;
        }
        Ok(())
    };
    let read = async {
        loop {
            let mut bytes = vec![0; (reader.read_u32().await? as usize).min(MAX_MESSAGE_BYTES)];
            reader.read_exact(&mut bytes).await?;
            let message =
                codec::decode::<In, MAX_MESSAGE_BYTES>(&bytes).map_err(io::Error::other)?;
            if incoming.send(message).await.is_err() {
                return Ok(());
            }
        }
    };
    tokio::select! {
        result = write => result,
        result = read => result,
    }
}

/// In the daemon: passes requests to the service, and connects again when there is the next one.
/// `socket` returns the current path.
pub(super) async fn connect(
    socket: impl Fn() -> PathBuf,
    mut requests: mpsc::Receiver<ToExecutor>,
    replies: mpsc::Sender<FromExecutor>,
) {
    while let Some(first) = requests.recv().await {
        let path = socket();
        let start = Instant::now();
        let exchanged = async {
            exchange(
                UnixStream::connect(&path).await?,
                (Some(first), &mut requests),
                &replies,
            )
            .await
        };
        if let Err(error) = exchanged.await {
            let problem = format!(
                "the service at {} does not answer: {error}; see `systemctl status hivemind-commands`",
                path.display()
            );
            // An error means that the node stops.
            let _ = replies.send(FromExecutor::Methods(Err(problem))).await;
            sleep_until(start + CONNECT_INTERVAL).await;
        }
    }
}

/// In the service: runs the commands of the daemon that connects. They go on while it restarts. If
/// `exits_when_idle` is set, this returns when no command runs and no daemon is connected, so that
/// the next connection starts the service in its newest version.
pub async fn serve(
    listener: tokio::net::UnixListener,
    folder: PathBuf,
    settings: super::executor_task::SettingsSource,
    exits_when_idle: bool,
) -> io::Result<()> {
    use super::executor_task::{ExecutorTask, QUEUE};

    let (requests, received) = mpsc::channel(QUEUE);
    let (replies, mut to_send) = mpsc::channel(QUEUE);
    let (idle_sender, mut is_idle) = tokio::sync::watch::channel(true);
    let budget = hivemind_storage::DiskBudget::of(&folder);
    let task = ExecutorTask::new(Some(folder), budget, settings, replies);
    let connections = task.connections.clone();
    // Not supervised: if it fails, the service ends. The daemon reports that, and systemd starts the service again.
    let mut executor = tokio::spawn(task.run(received, idle_sender));
    let mut daemon = Some(listener.accept().await?.0);
    loop {
        let connected = async {
            match daemon.take() {
                // The daemon reports a failure, and connects again.
                Some(stream) => drop(exchange(stream, (None, &mut to_send), &requests).await),
                None if exits_when_idle => {
                    return is_idle.wait_for(|is_idle| *is_idle).await.is_ok();
                }
                None => std::future::pending().await,
            }
            // The last request may still wait in the queue.
            tokio::time::sleep(CONNECT_INTERVAL / 10).await;
            false
        };
        tokio::select! {
            biased;
            ended = &mut executor => return Err(ended.map_or_else(io::Error::other, |()| io::Error::other("the executor has ended"))),
            accepted = listener.accept() => {
                daemon = Some(accepted?.0);
                connections.send_replace(());
            }
            has_ended = connected => if has_ended {
                return Ok(());
            },
        }
    }
}
