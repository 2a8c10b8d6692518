//! The rows of NATS JetStream. They have the sizes of those in `benches/src/bin/regions.rs`.

use std::path::Path;
use std::time::Duration;

use anyhow::{Context as _, Result, anyhow, ensure};
use async_nats::jetstream::consumer::pull;
use async_nats::jetstream::stream::{Config, Stream};
use async_nats::jetstream::{self, Context};
use bytes::Bytes;
use futures_util::StreamExt as _;

use crate::{BODY, Meter, Reading, Server, measure, start, warm_up};

const SUBJECTS: u64 = 1_000;
const BATCH: u64 = 100;
const CONSUMED: u64 = 100_000;
const FETCHED: usize = 256;

/// The port of the first server for clients. Its port for routes is 30 higher.
fn first_port(syncs: bool) -> u16 {
    if syncs { 12_365 } else { 12_360 }
}

fn start_servers(folder: &Path, syncs: bool) -> Result<Vec<Server>> {
    let port = first_port(syncs);
    let routes: Vec<String> = (0..3)
        .map(|node| format!("nats://127.0.0.1:{}", port + 30 + node))
        .collect();
    let node = |node: u16| {
        let config = folder.join(format!("nats{node}.conf"));
        let text = format!(
            "server_name: n{node}\nlisten: 127.0.0.1:{}\njetstream {{ store_dir: {:?}{} }}\ncluster {{ name: bench, listen: 127.0.0.1:{}, routes: [{}] }}\n",
            port + node,
            folder.join(format!("nats{node}")),
            if syncs { ", sync_interval: always" } else { "" },
            port + 30 + node,
            routes.join(", ")
        );
        std::fs::write(&config, text)?;
        start("nats-server", &["-c".into(), config.display().to_string()])
    };
    (0..3).map(node).collect()
}

pub(crate) async fn connect(port: u16) -> Result<Context> {
    let options = async_nats::ConnectOptions::new()
        .ignore_discovered_servers()
        .retry_on_initial_connect();
    let client = options.connect(format!("127.0.0.1:{port}")).await?;
    // Otherwise the first requests would wait for the connection.
    tokio::time::timeout(Duration::from_secs(20), client.flush()).await??;
    Ok(jetstream::new(client))
}

/// Creates a stream, and connects to its leader, which is the fastest way.
async fn create_stream(name: &str, port: u16) -> Result<(Context, Stream)> {
    let config = Config {
        name: name.into(),
        subjects: vec![format!("{name}.>")],
        num_replicas: 3,
        ..Config::default()
    };
    let client = connect(port).await?;
    for _ in 0..200 {
        if let Ok(stream) = client.get_or_create_stream(config.clone()).await
            && let Some(leader) = stream
                .cached_info()
                .cluster
                .as_ref()
                .and_then(|cluster| cluster.leader.as_ref())
        {
            let client = connect(port + leader.trim_start_matches('n').parse::<u16>()?).await?;
            return Ok((client.clone(), client.get_stream(name).await?));
        }
        tokio::time::sleep(Duration::from_millis(100)).await;
    }
    Err(anyhow!("JetStream has no leader after 20 s"))
}

/// Sends `count` messages, and then waits for their acknowledgements.
pub(crate) async fn append(client: Context, stream: &str, number: u64, count: u64) -> Result<()> {
    let mut acknowledgements = Vec::new();
    for number in number * count..(number + 1) * count {
        acknowledgements.push(
            client
                .publish(
                    format!("{stream}.k{}", number % SUBJECTS),
                    Bytes::from_static(&BODY),
                )
                .await?,
        );
    }
    for acknowledgement in acknowledgements {
        acknowledgement.await?;
    }
    Ok(())
}

/// One reader of a durable consumer gets all messages, and acknowledges each. It waits only for the
/// response to the last one.
async fn consume(servers: &[Server]) -> Result<Reading> {
    let (client, stream) = create_stream("consumed", first_port(false)).await?;
    for number in 0..CONSUMED / 1_000 {
        append(client.clone(), "consumed", number, 1_000).await?;
    }
    let consumer = stream
        .create_consumer(pull::Config {
            durable_name: Some("reader".into()),
            ..pull::Config::default()
        })
        .await?;
    let meter = Meter::start(servers)?;
    let mut messages = consumer
        .stream()
        .max_messages_per_batch(FETCHED)
        .messages()
        .await?;
    for number in 1..=CONSUMED {
        let message = messages.next().await.context("the consumer ended")??;
        ensure!(message.payload == BODY[..], "a wrong message");
        let acknowledged = if number == CONSUMED {
            message.double_ack().await
        } else {
            message.ack().await
        };
        acknowledged.map_err(|error| anyhow!(error))?;
    }
    let reading = meter.read(CONSUMED as f64)?;
    client.delete_stream("consumed").await?;
    Ok(reading)
}

pub(crate) struct JetStream {
    pub(crate) servers: Vec<Server>,
    pub(crate) ports: [u16; 3],
    _folder: tempfile::TempDir,
    client: Context,
    syncs: bool,
    /// The writes of the warm-up that are still to do.
    pub(crate) cold_writes: u64,
}

impl JetStream {
    pub(crate) async fn start(syncs: bool, cold_writes: u64) -> Result<Self> {
        let folder = tempfile::tempdir()?;
        let servers = start_servers(folder.path(), syncs)?;
        let (client, _) = create_stream("bench", first_port(syncs)).await?;
        let ports = [0, 1, 2].map(|node| first_port(syncs) + node);
        Ok(JetStream {
            servers,
            ports,
            _folder: folder,
            client,
            syncs,
            cold_writes,
        })
    }

    pub(crate) fn name(&self) -> &'static str {
        if self.syncs {
            "JetStream, synced"
        } else {
            "JetStream"
        }
    }

    /// `None` if JetStream has no such row.
    pub(crate) async fn measure(
        &mut self,
        row: &str,
        in_flight: usize,
        duration: Duration,
    ) -> Result<Option<Reading>> {
        let count = match row {
            "append" => 1,
            "batch" => BATCH,
            // With a sync for each acknowledgement, this row would take minutes.
            "consume" if !self.syncs => return consume(&self.servers).await.map(Some),
            _ => return Ok(None),
        };
        let client = self.client.clone();
        warm_up(std::mem::take(&mut self.cold_writes), |number| {
            append(client.clone(), "bench", number, 1)
        })
        .await?;
        let mut reading = measure(&self.servers, in_flight, duration, move |_, number| {
            append(client.clone(), "bench", number, count)
        })
        .await?;
        reading.per_second *= count as f64;
        reading.server_us /= count as f64;
        reading.client_us /= count as f64;
        Ok(Some(reading))
    }
}
