//! Answers queries over UDP. It receives and sends datagrams in batches (recvmmsg, sendmmsg).

use std::io::{self, IoSliceMut};
use std::net::{IpAddr, SocketAddr};
use std::ops::Range;
use std::sync::atomic::Ordering;
use std::time::Duration;

use quinn_udp::{BATCH_SIZE, RecvMeta, UdpSocketState};
use tokio::io::Interest;
use tokio::net::UdpSocket;
use tokio::time::{Instant, timeout, timeout_at};

use super::counters::increment;
use super::query_context::{QueryContext, RecentClients, UdpClient};
use super::reflection_limit::ReflectionLimiter;
use super::send_batch::send_batch;
use super::{Shared, closed_port};
use crate::answer::{Transport, answer, answer_in_context};
use crate::zone::Zone;

/// The size of a receive buffer in bytes. The kernel may combine many queries of a client into one
/// datagram of this size.
const RECEIVE_BYTES: usize = 64 << 10;
/// The initial size of the buffer for all responses of a batch.
const RESPONSE_BYTES: usize = 128 << 10;
/// Maximum number of batches before the task yields to others.
const BATCHES_PER_TURN: usize = 16;
/// Maximum number of queries that wait for lookups. Further ones are answered with what is known.
const MAX_WAITING: usize = 256;
/// Maximum size of a query that waits, in bytes.
const MAX_WAITING_SIZE: usize = 512;
/// The time for the last responses when the server stops.
const LAST_ANSWERS_TIMEOUT: Duration = Duration::from_secs(1);

/// Answers queries on one socket until the server stops.
pub(super) async fn serve(socket: &UdpSocket, state: &UdpSocketState, shared: &Shared) {
    tokio::select! {
        () = shared.stopped() => {}
        () = answer_all(socket, state, shared) => {}
    }
    if closed_port::refuse(socket).await.is_ok() {
        drop(timeout(LAST_ANSWERS_TIMEOUT, answer_rest(socket, state, shared)).await);
    }
}

/// Answers the queries that have arrived. Their clients would ask another server only after
/// seconds.
async fn answer_rest(socket: &UdpSocket, state: &UdpSocketState, shared: &Shared) {
    let mut batch = Batch::default();
    let zone = shared.zone();
    while let Ok(count) = batch.receive(socket, state) {
        batch.answer(count, &zone, shared);
        batch.responder.send(socket, shared).await;
    }
}

async fn answer_all(socket: &UdpSocket, state: &UdpSocketState, shared: &Shared) {
    let mut batch = Batch::default();
    let mut zone = shared.zone();
    let mut finished_lookups = shared.outside_names.finished_lookups();
    'wait: loop {
        let deadline = batch
            .responder
            .waiting
            .iter()
            .map(|query| query.deadline)
            .min();
        let lookup_ended = async {
            match deadline {
                Some(deadline) => timeout_at(deadline, finished_lookups.changed()).await,
                None => std::future::pending().await,
            }
        };
        tokio::select! {
            // An error here concerns an earlier datagram (an ICMP message). Reading it clears it.
            _ = socket.readable() => {}
            _ = lookup_ended => {
                batch.responder.answer_waiting(&shared.zone(), shared);
                batch.responder.send(socket, shared).await;
            }
        }
        zone = shared.newer_zone(zone);
        for _ in 0..BATCHES_PER_TURN {
            match socket.try_io(Interest::READABLE, || batch.receive(socket, state)) {
                Ok(count) => batch.answer(count, &zone, shared),
                // A yield would poll the kernel once more before the wait.
                Err(error) if error.kind() == io::ErrorKind::WouldBlock => continue 'wait,
                Err(_) => continue,
            }
            batch.responder.send(socket, shared).await;
        }
        tokio::task::yield_now().await;
    }
}

/// The buffers of one socket.
struct Batch {
    queries: Vec<u8>,
    metas: [RecvMeta; BATCH_SIZE],
    responder: Responder,
}

/// Writes and sends the responses of one socket.
#[derive(Default)]
struct Responder {
    /// All responses of the batch, concatenated.
    bytes: Vec<u8>,
    responses: Vec<Response>,
    waiting: Vec<WaitingQuery>,
    recent_clients: RecentClients,
    reflection_limiter: ReflectionLimiter,
}

/// A response in [`Responder::bytes`].
struct Response {
    to: SocketAddr,
    /// The local address that received the query.
    from: Option<IpAddr>,
    slot: Range<usize>,
}

/// A query to answer.
struct Datagram<'d> {
    message: &'d [u8],
    meta: &'d RecvMeta,
    /// The end of its wait, if it has waited already.
    deadline: Option<Instant>,
}

/// A query that waits for the lookup of an outside name.
struct WaitingQuery {
    message: Vec<u8>,
    meta: RecvMeta,
    deadline: Instant,
}

impl Default for Batch {
    fn default() -> Self {
        Batch {
            queries: vec![0; BATCH_SIZE * RECEIVE_BYTES],
            metas: [RecvMeta::default(); BATCH_SIZE],
            responder: Responder {
                bytes: Vec::with_capacity(RESPONSE_BYTES),
                ..Responder::default()
            },
        }
    }
}

impl Batch {
    fn receive(&mut self, socket: &UdpSocket, state: &UdpSocketState) -> io::Result<usize> {
        let mut chunks = self.queries.chunks_exact_mut(RECEIVE_BYTES);
        let mut slices: [IoSliceMut<'_>; BATCH_SIZE] = std::array::from_fn(|_| {
            IoSliceMut::new(
                chunks
                    .next()
                    .expect("there is a chunk for each datagram of the batch"),
            )
        });
        state.recv(socket.into(), &mut slices, &mut self.metas)
    }

    fn answer(&mut self, count: usize, zone: &Zone, shared: &Shared) {
        self.responder.clear();
        let now = Instant::now();
        for (meta, received) in self.metas[..count]
            .iter()
            .zip(self.queries.chunks_exact(RECEIVE_BYTES))
        {
            // The kernel may combine datagrams of the same sender (GRO). Each has `stride` bytes.
            for message in received[..meta.len].chunks(meta.stride.max(1)) {
                self.responder.answer(
                    Datagram {
                        message,
                        meta,
                        deadline: None,
                    },
                    zone,
                    shared,
                    now,
                );
            }
        }
    }
}

impl Responder {
    fn clear(&mut self) {
        self.bytes.clear();
        self.responses.clear();
    }

    fn answer_waiting(&mut self, zone: &Zone, shared: &Shared) {
        self.clear();
        let now = Instant::now();
        for query in std::mem::take(&mut self.waiting) {
            self.answer(
                Datagram {
                    message: &query.message,
                    meta: &query.meta,
                    deadline: Some(query.deadline),
                },
                zone,
                shared,
                now,
            );
        }
    }

    /// Adds the response to a query, or lets the query wait.
    fn answer(
        &mut self,
        Datagram {
            message,
            meta,
            deadline,
        }: Datagram<'_>,
        zone: &Zone,
        shared: &Shared,
        now: Instant,
    ) {
        let start = self.bytes.len();
        let client = UdpClient {
            address: meta.addr,
            has_waited: deadline.is_some(),
            recent: &mut self.recent_clients,
        };
        let mut context = QueryContext::new(&shared.outside_names, Some(client));
        let mut outcome = answer_in_context(
            zone,
            message,
            Transport::Udp {
                client: meta.addr.ip(),
            },
            &mut context,
            &mut self.bytes,
        );
        if let Some(wait_until) = context.wait_until() {
            let deadline = deadline.unwrap_or(wait_until);
            if now < deadline
                && self.waiting.len() < MAX_WAITING
                && message.len() <= MAX_WAITING_SIZE
            {
                self.bytes.truncate(start);
                self.waiting.push(WaitingQuery {
                    message: message.to_vec(),
                    meta: *meta,
                    deadline,
                });
                return;
            }
        }
        let extra_bytes = (self.bytes.len() - start).saturating_sub(message.len());
        let limit = shared.reflection_limit.load(Ordering::Relaxed);
        if !self
            .reflection_limiter
            .allow(meta.addr.ip(), extra_bytes, limit, now)
        {
            self.bytes.truncate(start);
            outcome = answer(zone, message, Transport::LimitedUdp, &mut self.bytes);
            increment(&shared.counters.limited);
        }
        shared.counters.count(outcome);
        let slot = start..self.bytes.len();
        if !slot.is_empty() {
            self.responses.push(Response {
                to: meta.addr,
                from: meta.dst_ip,
                slot,
            });
        }
    }

    /// Sends each response from the address that received its query.
    async fn send(&self, socket: &UdpSocket, shared: &Shared) {
        for mut unsent in self.responses.chunk_by(|one, next| one.from == next.from) {
            while let Some(first) = unsent.first() {
                let send = || {
                    let datagrams = unsent
                        .iter()
                        .map(|response| (response.to, &self.bytes[response.slot.clone()]));
                    send_batch(socket, first.from, datagrams)
                };
                let done = when_writable(socket, send).await.unwrap_or_else(|_| {
                    // The first response cannot be sent, for example to port 0. Skip it and send
                    // the others.
                    increment(&shared.counters.unsent);
                    1
                });
                unsent = &unsent[done..];
            }
        }
    }
}

async fn when_writable<T>(
    socket: &UdpSocket,
    mut send: impl FnMut() -> io::Result<T>,
) -> io::Result<T> {
    loop {
        match socket.try_io(Interest::WRITABLE, &mut send) {
            Err(error) if error.kind() == io::ErrorKind::WouldBlock => socket.writable().await?,
            done => return done,
        }
    }
}

#[cfg(test)]
mod tests {
    use std::collections::BTreeMap;
    use std::sync::Arc;
    use std::sync::atomic::AtomicU32;

    use hivemind_sections::{DnsRecord, DnsSection, Readiness, RecordData, Section as _};
    use hivemind_types::ids::{NodeId, NodeName, Seq};
    use tokio::sync::watch;

    use super::super::counters::Counters;
    use super::super::outside_names::OutsideNames;
    use super::*;
    use crate::zone::{PublishedHost, ZoneSettings};

    /// A zone with a TXT record of 1,100 bytes.
    fn zone() -> Zone {
        let data = RecordData::Txt(vec![vec![b'x'; 219]; 5]);
        let section = DnsSection {
            records: vec![DnsRecord {
                name: "big.hive.".to_owned(),
                ttl: 60,
                data,
            }],
        };
        let sections = BTreeMap::from([(DnsSection::kind(), section.encode().into())]);
        let host = PublishedHost {
            name: NodeName::new("web1").unwrap(),
            joined: 1,
            seq: Seq(1),
            sections,
            readiness: Readiness::Ready,
        };
        let mut edit = Zone::new(ZoneSettings::new(&["hive."]).unwrap()).edit();
        edit.set_host(NodeId::new(1, 1), Some(host));
        edit.finish()
    }

    /// Sends 5,000 queries for that record from `sender`. Returns how many bytes more than the
    /// queries the responses have, and how many responses were limited.
    fn reflected(sender: [u8; 4]) -> (usize, u64) {
        const LIMIT: u32 = 64 << 10;
        let shared = Shared {
            zone: watch::channel(Arc::new(zone())).0,
            stop: watch::channel(false).0,
            counters: Counters::default(),
            outside_names: OutsideNames::default(),
            reflection_limit: AtomicU32::new(LIMIT),
        };
        let mut query = vec![0x12, 0x34, 1, 0, 0, 1, 0, 0, 0, 0, 0, 1];
        query.extend(b"\x03big\x04hive\0\0\x10\0\x01\0\0\x29\x04\xd0\0\0\0\0\0\0");
        let mut batch = Batch::default();
        let mut extra_bytes = 0;
        for _ in 0..5_000 {
            batch.queries[..query.len()].copy_from_slice(&query);
            batch.metas[0].addr = (sender, 53).into();
            batch.metas[0].len = query.len();
            batch.metas[0].stride = query.len();
            batch.answer(1, &shared.zone(), &shared);
            assert_eq!(
                batch.responder.responses.len(),
                1,
                "a real client must get a truncated response"
            );
            extra_bytes += batch.responder.bytes.len().saturating_sub(query.len());
        }
        (extra_bytes, shared.counters.read().limited)
    }

    #[test]
    fn queries_with_a_forged_sender_are_not_amplified() {
        let (extra_bytes, limited) = reflected([203, 0, 113, 7]);
        assert!(
            extra_bytes < 1 << 20 && limited > 4_000,
            "{extra_bytes} octets, {limited} limited"
        );
        let (extra_bytes, limited) = reflected([127, 0, 0, 1]);
        assert!(
            extra_bytes > 5_000_000 && limited == 0,
            "{extra_bytes} octets, {limited} limited"
        );
    }
}
