//! Answers queries over UDP. It receives and sends datagrams in batches (recvmmsg, sendmmsg).

use std::io::{self, IoSlice, IoSliceMut};
use std::net::{IpAddr, SocketAddr};
use std::ops::Range;
use std::sync::atomic::Ordering;

use quinn_udp::{BATCH_SIZE, RecvMeta, Transmit, UdpSocketState};
use rustix::net::addr::SocketAddrArg;
use rustix::net::{MMsgHdr, SendAncillaryBuffer, SendFlags, SocketAddrAny, sendmmsg};
use tokio::io::Interest;
use tokio::net::UdpSocket;
use tokio::time::Instant;

use super::Shared;
use super::reflection_limit::ReflectionLimiter;
use crate::answer::{Transport, answer};
use crate::zone::Zone;

/// The size of a receive buffer in bytes. The kernel may combine many queries of a client into one datagram of this size.
const RECEIVE_BYTES: usize = 64 << 10;
/// The initial size of the buffer for all responses of a batch.
const RESPONSE_BYTES: usize = 128 << 10;
/// Maximum number of batches before the task yields to others.
const BATCHES_PER_TURN: usize = 16;

/// Answers queries on one socket until the server stops.
pub(super) async fn serve(socket: &UdpSocket, state: &UdpSocketState, shared: &Shared) {
    tokio::select! {
        () = shared.stopped() => {}
        () = answer_all(socket, state, shared) => {}
    }
}

async fn answer_all(socket: &UdpSocket, state: &UdpSocketState, shared: &Shared) {
    let mut batch = Batch::default();
    // A socket that is bound to all addresses must send each response from the address that received the query.
    let is_unspecified = socket.local_addr().is_ok_and(|address| address.ip().is_unspecified());
    let mut zone = shared.zone();
    loop {
        // An error here concerns an earlier datagram (an ICMP message). Reading it clears it.
        if socket.readable().await.is_err() {
            continue;
        }
        zone = shared.newer_zone(zone);
        for _ in 0..BATCHES_PER_TURN {
            match socket.try_io(Interest::READABLE, || batch.receive(socket, state)) {
                Ok(count) => batch.answer(count, &zone, shared),
                Err(error) if error.kind() == io::ErrorKind::WouldBlock => break,
                Err(_) => continue,
            }
            match is_unspecified {
                true => batch.send_one_by_one(socket, state, shared).await,
                false => batch.send_batch(socket, shared).await,
            }
        }
        tokio::task::yield_now().await;
    }
}

/// The buffers of one socket.
struct Batch {
    queries: Vec<u8>,
    metas: [RecvMeta; BATCH_SIZE],
    /// All responses of the batch, concatenated.
    bytes: Vec<u8>,
    responses: Vec<Response>,
    reflection_limiter: ReflectionLimiter,
}

/// A response in [`Batch::bytes`].
struct Response {
    to: SocketAddr,
    /// The local address that received the query.
    from: Option<IpAddr>,
    slot: Range<usize>,
}

impl Default for Batch {
    fn default() -> Self {
        Batch {
            queries: vec![0; BATCH_SIZE * RECEIVE_BYTES],
            metas: [RecvMeta::default(); BATCH_SIZE],
            bytes: Vec::with_capacity(RESPONSE_BYTES),
            responses: Vec::with_capacity(BATCH_SIZE),
            reflection_limiter: ReflectionLimiter::default(),
        }
    }
}

impl Batch {
    fn receive(&mut self, socket: &UdpSocket, state: &UdpSocketState) -> io::Result<usize> {
        let mut chunks = self.queries.chunks_exact_mut(RECEIVE_BYTES);
        let mut slices: [IoSliceMut<'_>; BATCH_SIZE] =
            std::array::from_fn(|_| IoSliceMut::new(chunks.next().expect("there is a chunk for each datagram of the batch")));
        state.recv(socket.into(), &mut slices, &mut self.metas)
    }

    fn answer(&mut self, count: usize, zone: &Zone, shared: &Shared) {
        self.bytes.clear();
        self.responses.clear();
        let (limit, now) = (shared.reflection_limit.load(Ordering::Relaxed), Instant::now());
        for (meta, received) in self.metas[..count].iter().zip(self.queries.chunks_exact(RECEIVE_BYTES)) {
            // The kernel may combine datagrams of the same sender (GRO). Each has `stride` bytes.
            for query in received[..meta.len].chunks(meta.stride.max(1)) {
                let start = self.bytes.len();
                let mut outcome = answer(zone, query, Transport::Udp { client: meta.addr.ip() }, &mut self.bytes);
                let extra_bytes = (self.bytes.len() - start).saturating_sub(query.len());
                if !self.reflection_limiter.allow(meta.addr.ip(), extra_bytes, limit, now) {
                    self.bytes.truncate(start);
                    outcome = answer(zone, query, Transport::LimitedUdp, &mut self.bytes);
                    shared.counters.count_limited();
                }
                shared.counters.count(outcome);
                let slot = start..self.bytes.len();
                if !slot.is_empty() {
                    self.responses.push(Response { to: meta.addr, from: meta.dst_ip, slot });
                }
            }
        }
    }

    /// Sends each response from the address that received the query.
    async fn send_one_by_one(&self, socket: &UdpSocket, state: &UdpSocketState, shared: &Shared) {
        for response in &self.responses {
            let contents = &self.bytes[response.slot.clone()];
            let transmit = Transmit { destination: response.to, ecn: None, contents, segment_size: None, src_ip: response.from };
            if when_writable(socket, || state.try_send(socket.into(), &transmit)).await.is_err() {
                shared.counters.count_unsent();
            }
        }
    }

    /// Sends all responses with as few system calls as possible.
    async fn send_batch(&self, socket: &UdpSocket, shared: &Shared) {
        let mut sent = 0;
        while sent < self.responses.len() {
            match when_writable(socket, || self.send_from(sent, socket)).await {
                Ok(more) => sent += more,
                Err(_) => {
                    // The first response cannot be sent, for example to port 0. Skip it and send the others.
                    shared.counters.count_unsent();
                    sent += 1;
                }
            }
        }
    }

    fn send_from(&self, first: usize, socket: &UdpSocket) -> io::Result<usize> {
        let responses = &self.responses[first..];
        let addresses: Vec<SocketAddrAny> = responses.iter().map(|response| response.to.as_any()).collect();
        let slices: Vec<[IoSlice<'_>; 1]> = responses.iter().map(|response| [IoSlice::new(&self.bytes[response.slot.clone()])]).collect();
        let mut controls: Vec<SendAncillaryBuffer<'_, '_, '_>> = responses.iter().map(|_| SendAncillaryBuffer::default()).collect();
        let parts = addresses.iter().zip(&slices).zip(&mut controls);
        let mut messages: Vec<MMsgHdr<'_>> =
            parts.map(|((address, slice), control)| MMsgHdr::new_with_addr(address, slice, control)).collect();
        Ok(sendmmsg(socket, &mut messages, SendFlags::empty())?)
    }
}

async fn when_writable<T>(socket: &UdpSocket, mut send: impl FnMut() -> io::Result<T>) -> io::Result<T> {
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
    use super::*;
    use crate::zone::{PublishedHost, ZoneSettings};

    /// A zone with a TXT record of 1,100 bytes.
    fn zone() -> Zone {
        let data = RecordData::Txt(vec![vec![b'x'; 219]; 5]);
        let section = DnsSection { records: vec![DnsRecord { name: "big.hive.".to_owned(), ttl: 60, data }] };
        let sections = BTreeMap::from([(DnsSection::kind(), section.encode().into())]);
        let host = PublishedHost { name: NodeName::new("web1").unwrap(), joined: 1, seq: Seq(1), sections, readiness: Readiness::Ready };
        let mut edit = Zone::new(ZoneSettings::new(&["hive."]).unwrap()).edit();
        edit.set_host(NodeId::new(1, 1), Some(host));
        edit.finish()
    }

    /// Sends 5,000 queries for that record from `sender`. Returns how many bytes more than the queries the responses have, and
    /// how many responses were limited.
    fn reflected(sender: [u8; 4]) -> (usize, u64) {
        const LIMIT: u32 = 64 << 10;
        let (watch, stop) = (watch::channel(Arc::new(zone())).0, watch::channel(false).0);
        let shared = Shared { zone: watch, stop, counters: Counters::default(), reflection_limit: AtomicU32::new(LIMIT) };
        let mut query = vec![0x12, 0x34, 1, 0, 0, 1, 0, 0, 0, 0, 0, 1];
        query.extend(b"\x03big\x04hive\0\0\x10\0\x01\0\0\x29\x04\xd0\0\0\0\0\0\0");
        let mut batch = Batch::default();
        let mut extra_bytes = 0;
        for _ in 0..5_000 {
            batch.queries[..query.len()].copy_from_slice(&query);
            batch.metas[0].addr = (sender, 53).into();
            (batch.metas[0].len, batch.metas[0].stride) = (query.len(), query.len());
            batch.answer(1, &shared.zone(), &shared);
            assert_eq!(batch.responses.len(), 1, "a real client must get a truncated response");
            extra_bytes += batch.bytes.len().saturating_sub(query.len());
        }
        (extra_bytes, shared.counters.read().limited)
    }

    #[test]
    fn queries_with_a_forged_sender_are_not_amplified() {
        let (extra_bytes, limited) = reflected([203, 0, 113, 7]);
        assert!(extra_bytes < 1 << 20 && limited > 4_000, "{extra_bytes} octets, {limited} limited");
        let (extra_bytes, limited) = reflected([127, 0, 0, 1]);
        assert!(extra_bytes > 5_000_000 && limited == 0, "{extra_bytes} octets, {limited} limited");
    }
}
