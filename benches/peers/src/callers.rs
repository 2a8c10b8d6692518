//! Callers that do not wait for each other: requests arrive as a Poisson process, each at a random
//! node.
//!
//! A latency counts from the planned time of its request. So a system that stalls cannot hide that
//! by slowing the callers.

use std::hash::{BuildHasher as _, BuildHasherDefault, DefaultHasher};
use std::sync::Arc;
use std::time::{Duration, Instant};

use anyhow::{Error, Result};
use futures_util::future::try_join_all;
use tokio::sync::Semaphore;

use crate::http::HttpClient;
use crate::{BODY, jetstream, warm_up};

/// The number of keys, and of subjects.
const KEYS: u64 = 1_000;
/// Further requests wait in the client, and that time counts.
const MAX_IN_FLIGHT: usize = 192;
/// A request has failed if it has no response this long after the end of its turn.
const TIMEOUT: Duration = Duration::from_secs(30);

#[derive(Clone, Copy, PartialEq, Eq)]
pub(crate) enum Request {
    Put,
    Get,
    Append,
    EtcdPut,
    EtcdGet,
    JetStreamAppend,
}

enum Client {
    Hivemind(HttpClient),
    Etcd(Box<etcd_client::KvClient>),
    JetStream(async_nats::jetstream::Context),
}

impl Client {
    async fn connect(request: Request, port: u16) -> Result<Self> {
        Ok(match request {
            Request::Put | Request::Get | Request::Append => {
                Client::Hivemind(HttpClient::new(port))
            }
            Request::EtcdPut | Request::EtcdGet => Client::Etcd(
                etcd_client::Client::connect([format!("127.0.0.1:{port}")], None)
                    .await?
                    .kv_client()
                    .into(),
            ),
            Request::JetStreamAppend => Client::JetStream(jetstream::connect(port).await?),
        })
    }

    async fn send(&self, request: Request, number: u64) -> Result<()> {
        let key = format!("k{}", number % KEYS);
        match (self, request) {
            (Client::Hivemind(client), Request::Put) => client.put(&key, &BODY).await?,
            (Client::Hivemind(client), Request::Get) => drop(
                client
                    .request(&format!("GET /api/v1/kv/{key}"), "", &[])
                    .await?,
            ),
            (Client::Hivemind(client), _) => drop(
                client
                    .request(
                        &format!("POST /api/v1/streams/bench/records/{key}"),
                        "",
                        &BODY,
                    )
                    .await?,
            ),
            (Client::Etcd(client), Request::EtcdPut) => {
                drop(client.clone().put(key, BODY, None).await?)
            }
            (Client::Etcd(client), _) => drop(client.clone().get(key, None).await?),
            (Client::JetStream(client), _) => {
                jetstream::append(client.clone(), "bench", number, 1).await?
            }
        }
        Ok(())
    }
}

/// One kind of request, and the nodes that get it.
#[derive(Clone, Copy)]
pub(crate) struct Load<'a> {
    pub(crate) request: Request,
    pub(crate) ports: &'a [u16],
}

#[derive(Default)]
pub(crate) struct Outcome {
    /// A failed request has the timeout here, so that quick refusals improve no percentile.
    pub(crate) times: Vec<Duration>,
    pub(crate) failures: Vec<Error>,
}

impl Load<'_> {
    async fn connect(self) -> Result<Vec<Client>> {
        try_join_all(
            self.ports
                .iter()
                .map(|port| Client::connect(self.request, *port)),
        )
        .await
    }

    /// Sends writes as fast as possible, and at least one for each key.
    pub(crate) async fn fill(self, writes: u64) -> Result<()> {
        let clients = self.connect().await?;
        warm_up(writes.max(KEYS), |number| {
            clients[number as usize % clients.len()].send(self.request, number)
        })
        .await
    }

    /// Runs one turn. The same `round` gives each system the same times and nodes.
    pub(crate) fn run(self, per_second: u64, duration: Duration, round: u64) -> Result<Outcome> {
        // The timers of tokio have steps of 1 ms. So this thread keeps the time, and one other
        // sends the requests.
        tokio::task::block_in_place(|| {
            let runtime = tokio::runtime::Builder::new_multi_thread()
                .worker_threads(1)
                .enable_all()
                .build()?;
            let clients = Arc::new(runtime.block_on(self.connect())?);
            let slots = Arc::new(Semaphore::new(MAX_IN_FLIGHT));
            let mut calls = Vec::new();
            let mut planned = Instant::now();
            for number in 0..per_second * duration.as_secs() {
                planned += Duration::from_secs_f64(
                    -(1.0 - random(("gap", round, number))).ln() / per_second as f64,
                );
                let node = (random(("node", round, number)) * clients.len() as f64) as usize;
                let clients = Arc::clone(&clients);
                let slots = Arc::clone(&slots);
                std::thread::sleep(planned.saturating_duration_since(Instant::now()));
                calls.push(runtime.spawn(async move {
                    let _slot = slots.acquire().await?;
                    clients[node].send(self.request, number).await?;
                    anyhow::Ok(planned.elapsed())
                }));
            }

            let deadline = (planned + TIMEOUT).into();
            let mut outcome = Outcome::default();
            // The last call is awaited first, so that this loop takes no CPU time from requests in
            // flight.
            for call in calls.into_iter().rev() {
                match runtime.block_on(async { tokio::time::timeout_at(deadline, call).await?? }) {
                    Ok(time) => outcome.times.push(time),
                    Err(error) => {
                        outcome.times.push(TIMEOUT);
                        outcome.failures.push(error);
                    }
                }
            }
            Ok(outcome)
        })
    }
}

/// A number from 0 to below 1 that depends only on `seed`.
pub(crate) fn random(seed: impl std::hash::Hash) -> f64 {
    let bits = BuildHasherDefault::<DefaultHasher>::new().hash_one(seed) as u32;
    f64::from(bits) / (f64::from(u32::MAX) + 1.0)
}
