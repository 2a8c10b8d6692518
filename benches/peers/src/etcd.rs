//! The rows of etcd.

use std::path::Path;
use std::sync::Arc;
use std::sync::atomic::{AtomicU64, Ordering};
use std::time::{Duration, Instant};

use anyhow::{Context as _, Result};
use tokio::task::JoinSet;

use crate::{BODY, Reading, Server, describe, measure, resident_mb, start, warm_up};

const KEYS: u64 = 10_000;
const WATCHERS: usize = 100;
const FILLED_KEYS: u64 = 100_000;
/// The maximum number of connections of a client.
const CONNECTIONS: usize = 8;
/// The ports for clients.
pub(crate) const PORTS: [u16; 3] = [12_370, 12_371, 12_372];

pub(crate) struct Etcd {
    pub(crate) servers: Vec<Server>,
    pub(crate) folder: tempfile::TempDir,
    /// The writes of the warm-up that are still to do.
    cold_writes: u64,
}

impl Etcd {
    pub(crate) async fn start(cold_writes: u64) -> Result<Self> {
        let folder = tempfile::tempdir()?;
        let servers = start_etcd(folder.path())?;
        find_etcd_leader().await?;
        Ok(Etcd {
            servers,
            folder,
            cold_writes,
        })
    }

    /// Another row has made the history long, so only the keys of these rows are missing.
    pub(crate) fn shorten_warm_up(&mut self) {
        self.cold_writes = self.cold_writes.min(3 * KEYS);
    }

    /// `None` if etcd has no such row.
    pub(crate) async fn measure(
        &mut self,
        row: &str,
        in_flight: usize,
        duration: Duration,
    ) -> Result<Option<Reading>> {
        let is_read = match row {
            "put" | "http-put" | "keyed-put" => false,
            "get" => true,
            _ => return Ok(None),
        };
        let leader = find_etcd_leader().await?;
        let mut clients = Vec::new();
        for _ in 0..in_flight.min(CONNECTIONS) {
            clients.push(
                etcd_client::Client::connect([&leader], None)
                    .await?
                    .kv_client(),
            );
        }
        warm_up(std::mem::take(&mut self.cold_writes), |number| {
            request(clients[0].clone(), false, number)
        })
        .await?;
        let operation = move |worker: usize, number| {
            request(clients[worker % clients.len()].clone(), is_read, number)
        };
        measure(&self.servers, in_flight, duration, operation)
            .await
            .map(Some)
    }
}

async fn request(mut client: etcd_client::KvClient, is_read: bool, number: u64) -> Result<()> {
    match is_read {
        true => drop(client.get(key(number), None).await?),
        false => drop(client.put(key(number), BODY.to_vec(), None).await?),
    }
    Ok(())
}

fn start_etcd(folder: &Path) -> Result<Vec<Server>> {
    let peers: Vec<String> = (0..3)
        .map(|node| format!("e{node}=http://127.0.0.1:{}", 12_380 + node))
        .collect();
    let node = |node: usize| {
        let peer = format!("http://127.0.0.1:{}", 12_380 + node);
        let client = format!("http://127.0.0.1:{}", PORTS[node]);
        let data = folder.join(format!("etcd{node}")).display().to_string();
        let name = format!("e{node}");
        let cluster = peers.join(",");
        let arguments = [
            ["--name", &name],
            ["--data-dir", &data],
            ["--listen-peer-urls", &peer],
            ["--initial-advertise-peer-urls", &peer],
            ["--listen-client-urls", &client],
            ["--advertise-client-urls", &client],
            ["--initial-cluster", &cluster],
            ["--quota-backend-bytes", "8000000000"],
        ];
        start(
            "etcd",
            &arguments
                .concat()
                .into_iter()
                .map(str::to_owned)
                .collect::<Vec<_>>(),
        )
    };
    (0..3).map(node).collect()
}

/// The address of the leader. All connections go there, which is the fastest way.
pub(crate) async fn find_etcd_leader() -> Result<String> {
    let mut leader = None;
    for _ in 0..100 {
        for port in PORTS {
            let address = format!("http://127.0.0.1:{port}");
            if let Ok(mut client) = etcd_client::Client::connect([&address], None).await
                && let Ok(status) = client.status().await
                && status.leader() != 0
                && status
                    .header()
                    .is_some_and(|header| header.member_id() == status.leader())
            {
                leader = Some(address);
            }
        }
        if leader.is_some() {
            break;
        }
        tokio::time::sleep(Duration::from_millis(100)).await;
    }
    leader.context("etcd has no leader after 10 s")
}

/// Measures the time from the start of a put until the last watcher has its event.
pub(crate) async fn watch_etcd(leader: &str) -> Result<String> {
    let (sender, mut seen) = tokio::sync::mpsc::channel(10 * WATCHERS);
    let mut client = etcd_client::Client::connect([leader], None).await?;
    let mut watchers = JoinSet::new();
    for _ in 0..WATCHERS {
        let mut stream = client.watch("watched", None).await?;
        let sender = sender.clone();
        watchers.spawn(async move {
            while let Ok(Some(answer)) = stream.message().await {
                for revision in answer
                    .events()
                    .iter()
                    .filter_map(|event| event.kv())
                    .map(|record| record.mod_revision())
                {
                    if sender.send((revision, Instant::now())).await.is_err() {
                        return;
                    }
                }
            }
        });
    }
    let mut times = Vec::new();
    for round in 0..320 {
        let start = Instant::now();
        let answer = client.put("watched", BODY.to_vec(), None).await?;
        let revision = answer.header().context("no revision")?.revision();
        let mut count = 0;
        let mut last = start;
        while count < WATCHERS {
            let (found, at) = seen.recv().await.context("all watchers ended")?;
            if found == revision {
                count += 1;
                last = last.max(at);
            }
        }
        // At first, some watchers may not have started.
        if round >= 20 {
            times.push(last - start);
        }
        tokio::time::sleep(Duration::from_millis(10)).await;
    }
    Ok(format!(
        "put to the last of {WATCHERS} watchers: {}",
        describe(&mut times)
    ))
}

/// Writes 100,000 keys, and restarts all servers.
pub(crate) async fn fill_etcd(
    mut servers: Vec<Server>,
    leader: &str,
    folder: &Path,
) -> Result<String> {
    let next = Arc::new(AtomicU64::new(0));
    let client = etcd_client::Client::connect([leader], None).await?;
    let mut workers = JoinSet::new();
    for _ in 0..64 {
        let mut client = client.clone();
        let next = Arc::clone(&next);
        workers.spawn(async move {
            loop {
                match next.fetch_add(1, Ordering::Relaxed) {
                    key if key < FILLED_KEYS => drop(
                        client
                            .put(format!("fill/{key:08}"), BODY.to_vec(), None)
                            .await?,
                    ),
                    _ => return anyhow::Ok(()),
                }
            }
        });
    }
    while let Some(finished) = workers.join_next().await {
        finished??;
    }
    tokio::time::sleep(Duration::from_secs(10)).await;
    let memory = servers
        .iter()
        .map(resident_mb)
        .collect::<Result<Vec<f64>>>()?;
    let mut times = Vec::new();
    for _ in 0..5 {
        drop(servers);
        let start = Instant::now();
        servers = start_etcd(folder)?;
        let addresses = PORTS.map(|port| format!("http://127.0.0.1:{port}"));
        let options = etcd_client::ConnectOptions::new().with_timeout(Duration::from_secs(1));
        loop {
            if let Ok(mut client) =
                etcd_client::Client::connect(&addresses, Some(options.clone())).await
                && client.put("first", "x", None).await.is_ok()
            {
                break;
            }
        }
        times.push(start.elapsed());
        tokio::time::sleep(Duration::from_secs(2)).await;
    }
    Ok(format!(
        "{FILLED_KEYS} keys: memory of each server {memory:.0?} MB\nrestart to the first put: {}",
        describe(&mut times)
    ))
}

fn key(number: u64) -> String {
    format!(
        "bench/{}",
        number.wrapping_mul(0x9e37_79b9_7f4a_7c15) % KEYS
    )
}
