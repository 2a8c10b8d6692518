//! Transfers a Raft snapshot in chunks.
//!
//! The receiver requests each chunk, so only one is in transit at a time. It retries a request if
//! the chunk does not arrive. After an interruption the transfer continues where it stopped, if the
//! sender still has the same snapshot. The receiver passes the complete snapshot to raft-rs after
//! it has verified the hash.

use std::any::Any;
use std::time::Duration;

use bytes::Bytes;
use hivemind_types::ids::{Digest256, NodeId};
use hivemind_types::keys::Hasher;
use hivemind_types::time::Time;
use hivemind_types::{FileError, FileReader};

use crate::{SnapshotChunk, SnapshotChunkRequest};

/// The maximum size of a chunk in bytes.
pub const MAX_CHUNK: usize = 256 << 10;
/// The size of the first chunk in bytes. Each chunk doubles the amount of transferred data, up to
/// [`MAX_CHUNK`]. On a slow connection the receiver thus adapts its timeout early.
const FIRST_CHUNK: usize = 16 << 10;
/// The minimum time after which the receiver retries a request.
const MIN_RETRY_DELAY: Duration = Duration::from_millis(500);
/// The receiver waits at least this many times as long as for the last chunk, since the next one
/// may be twice as large.
const SLOW_CHUNK_FACTOR: u32 = 3;
/// The wait doubles with each attempt, up to this time or twice the first wait.
const MAX_RETRY_DELAY: Duration = Duration::from_secs(4);
/// The minimum time after which the sender offers the snapshot again to a silent receiver.
const SENDER_TIMEOUT: Duration = Duration::from_secs(2);
/// The number of unanswered requests after which the receiver drops the incomplete snapshot.
const MAX_ATTEMPTS: u32 = 8;

/// The sending side of a transfer.
#[derive(Default)]
pub(crate) struct SnapshotSender {
    /// The raft-rs message without the snapshot's data.
    pub(crate) head: Bytes,
    pub(crate) data: Bytes,
    pub(crate) digest: Digest256,
    /// The files that the snapshot names.
    pub(crate) files: Vec<FileReader>,
    /// See [`OutgoingSnapshot::cache`](crate::OutgoingSnapshot::cache).
    pub(crate) cache: Option<Box<dyn Any + Send>>,
    /// Whether the receiver has asked for the snapshot. Then raft-rs does not know of the transfer.
    pub(crate) is_wanted: bool,
    /// The Raft index of the snapshot.
    pub(crate) index: u64,
    /// The highest offset that the receiver has requested, in bytes.
    pub(crate) requested_offset: u64,
    /// The time of the last request.
    last_request: Time,
    request_interval: Duration,
}

impl SnapshotSender {
    pub(crate) fn new(
        head: Bytes,
        data: Bytes,
        digest: Digest256,
        index: u64,
        now: Time,
    ) -> SnapshotSender {
        SnapshotSender {
            head,
            data,
            digest,
            index,
            last_request: now,
            ..SnapshotSender::default()
        }
    }

    /// Handles a request for a chunk of the snapshot, or of one of its files.
    ///
    /// # Errors
    /// The file is damaged.
    pub(crate) fn handle_request(
        &mut self,
        SnapshotChunkRequest { digest, offset }: SnapshotChunkRequest,
        now: Time,
    ) -> Result<Option<SnapshotChunk>, FileError> {
        if digest == self.digest {
            self.on_request(now);
            self.requested_offset = self
                .requested_offset
                .max(offset.min(self.data.len() as u64));
            return Ok(usize::try_from(offset)
                .ok()
                .and_then(|offset| self.chunk(offset)));
        }
        let Some(file) = self
            .files
            .iter_mut()
            .find(|file| file.id().digest == digest)
        else {
            return Ok(None);
        };
        let bytes = file.chunk_at(
            offset,
            offset.clamp(FIRST_CHUNK as u64, MAX_CHUNK as u64) as usize,
        )?;
        let total = file.id().bytes;
        self.on_request(now);
        Ok((!bytes.is_empty()).then(|| SnapshotChunk {
            head: Bytes::new(),
            digest,
            total,
            offset,
            bytes,
        }))
    }

    pub(crate) fn on_request(&mut self, now: Time) {
        self.request_interval = now.since(self.last_request);
        self.last_request = now;
    }

    /// The last chunk may still be on its way.
    pub(crate) fn postpone(&mut self, now: Time) {
        self.last_request = now;
    }

    /// Whether the receiver should have sent another request by now. The limit grows with the time
    /// between requests.
    pub(crate) fn is_late(&self, now: Time) -> bool {
        now.since(self.last_request)
            > SENDER_TIMEOUT.max(self.request_interval * (2 * SLOW_CHUNK_FACTOR))
    }

    /// The chunk at an offset, unless it is beyond the end.
    pub(crate) fn chunk(&self, offset: usize) -> Option<SnapshotChunk> {
        let end = offset
            .saturating_add(offset.clamp(FIRST_CHUNK, MAX_CHUNK))
            .min(self.data.len());
        let bytes = (offset < end).then(|| self.data.slice(offset..end))?;
        let head = if offset == 0 {
            self.head.clone()
        } else {
            Bytes::new()
        };
        Some(SnapshotChunk {
            head,
            digest: self.digest,
            total: self.data.len() as u64,
            offset: offset as u64,
            bytes,
        })
    }
}

/// The receiving side of a transfer.
pub(crate) struct SnapshotReceiver {
    from: NodeId,
    head: Bytes,
    digest: Digest256,
    total: usize,
    bytes: Vec<u8>,
    hasher: Hasher,
    timer: RequestTimer,
}

/// When a receiver retries its request for a chunk.
pub struct RequestTimer {
    /// The time of the last request.
    last_request: Time,
    /// The time of the first request for the current chunk.
    chunk_requested_at: Time,
    /// The time that the last chunk took.
    last_chunk_time: Duration,
    attempts: u32,
}

impl RequestTimer {
    /// Starts the timeout of the first request.
    pub fn new(now: Time) -> Self {
        RequestTimer {
            last_request: now,
            chunk_requested_at: now,
            last_chunk_time: Duration::ZERO,
            attempts: 0,
        }
    }

    /// Restarts the timeout, because a request was sent.
    pub fn on_request(&mut self, now: Time) {
        self.last_request = now;
    }

    /// No request is open.
    pub fn on_idle(&mut self, now: Time) {
        self.chunk_requested_at = now;
    }

    /// A response has arrived. The time that it took sets the next timeout.
    pub fn on_chunk(&mut self, now: Time) {
        self.attempts = 0;
        self.last_chunk_time = now.since(self.chunk_requested_at);
        self.chunk_requested_at = now;
    }

    /// Whether the request must be retried now. `Err` after too many attempts.
    pub fn is_overdue(&mut self, now: Time) -> Result<bool, TooManyAttempts> {
        let first = MIN_RETRY_DELAY.max(self.last_chunk_time * SLOW_CHUNK_FACTOR);
        let delay = first * (1 << self.attempts.min(MAX_ATTEMPTS));
        let is_overdue = now.since(self.last_request) >= delay.min(MAX_RETRY_DELAY.max(first * 2));
        self.attempts += u32::from(is_overdue);
        if self.attempts > MAX_ATTEMPTS {
            Err(TooManyAttempts)
        } else {
            Ok(is_overdue)
        }
    }
}

/// The sender has not responded to a request and all its retries.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub struct TooManyAttempts;

/// The result of a received chunk.
pub(crate) enum ChunkResult {
    /// The chunk is not the next one, and was ignored.
    Duplicate,
    /// The next chunk must be requested.
    Incomplete(SnapshotChunkRequest),
    /// The snapshot is complete: its head and data.
    Complete(Bytes, Vec<u8>),
}

impl SnapshotReceiver {
    /// Starts with the first chunk, whose head and total size are valid.
    pub(crate) fn begin(
        from: NodeId,
        chunk: &SnapshotChunk,
        total: usize,
        now: Time,
    ) -> SnapshotReceiver {
        SnapshotReceiver {
            from,
            head: chunk.head.clone(),
            digest: chunk.digest,
            total,
            bytes: Vec::new(),
            hasher: Hasher::default(),
            timer: RequestTimer::new(now),
        }
    }

    /// Whether a chunk belongs to this snapshot.
    pub(crate) fn is_of(&self, chunk: &SnapshotChunk) -> bool {
        self.digest == chunk.digest && self.total as u64 == chunk.total
    }

    /// Continues after the same snapshot was offered again, possibly by a new leader.
    pub(crate) fn resume(&mut self, from: NodeId, head: Bytes) {
        self.from = from;
        self.head = head;
    }

    /// Adds a chunk.
    ///
    /// # Errors
    /// The chunk does not fit, or the hash of the complete snapshot is wrong. The sender is at
    /// fault, and the received data is useless.
    pub(crate) fn add_chunk(
        &mut self,
        chunk: &SnapshotChunk,
        now: Time,
    ) -> Result<ChunkResult, &'static str> {
        if chunk.offset < self.bytes.len() as u64 {
            // The first chunk also serves as an offer. Respond to it even if it is a duplicate, so
            // that the sender continues.
            return Ok(if chunk.offset == 0 {
                ChunkResult::Incomplete(self.request(now))
            } else {
                ChunkResult::Duplicate
            });
        }
        if chunk.offset > self.bytes.len() as u64 {
            return Ok(ChunkResult::Duplicate);
        }
        if chunk.bytes.is_empty() || chunk.bytes.len() > self.total - self.bytes.len() {
            return Err("an empty or oversized chunk of a snapshot");
        }
        self.hasher.update(&chunk.bytes);
        self.bytes.extend_from_slice(&chunk.bytes);
        self.timer.on_chunk(now);
        if self.bytes.len() < self.total {
            return Ok(ChunkResult::Incomplete(self.request(now)));
        }
        if std::mem::take(&mut self.hasher).digest() != self.digest {
            return Err("a snapshot with a wrong hash");
        }
        Ok(ChunkResult::Complete(
            std::mem::take(&mut self.head),
            std::mem::take(&mut self.bytes),
        ))
    }

    fn request(&mut self, now: Time) -> SnapshotChunkRequest {
        self.timer.on_request(now);
        SnapshotChunkRequest {
            digest: self.digest,
            offset: self.bytes.len() as u64,
        }
    }

    /// A large frame of this node is on its way.
    pub(crate) fn postpone(&mut self, from: NodeId, now: Time) {
        if self.from == from {
            self.timer.on_request(now);
        }
    }

    /// The retried request and its recipient, if the chunk is overdue. `Err` after too many
    /// attempts.
    pub(crate) fn retry(
        &mut self,
        now: Time,
    ) -> Result<Option<(NodeId, SnapshotChunkRequest)>, TooManyAttempts> {
        Ok(self
            .timer
            .is_overdue(now)?
            .then(|| (self.from, self.request(now))))
    }
}

#[cfg(test)]
mod tests {
    use std::collections::BTreeMap;

    use super::*;
    use hivemind_types::keys;
    use hivemind_types::testing::fixture::id;

    /// A message in transit.
    enum InTransit {
        Chunk(SnapshotChunk),
        Request(SnapshotChunkRequest),
    }

    /// Transfers a snapshot over a connection with `rate` bytes per second. Returns the number of
    /// bytes that were sent in chunks.
    fn transfer_over(total: usize, rate: u64) -> usize {
        let data: Bytes = (0..total).map(|offset| (offset % 251) as u8).collect();
        let digest = keys::hash(&[&data]);
        let offer = |now| SnapshotSender::new(Bytes::new(), data.clone(), digest, 1, now);
        let mut now = Time::ZERO;
        let mut free = Time::ZERO;
        let mut sent = 0;
        let mut in_transit: BTreeMap<(Time, usize), InTransit> = BTreeMap::new();
        let mut sending = offer(now);
        let mut receiving: Option<SnapshotReceiver> = None;
        let mut next_chunk = sending.chunk(0);
        let ideal = Duration::from_secs(total as u64 / rate + 2);
        while now.since(Time::ZERO) < ideal * 2 {
            if let Some(chunk) = next_chunk.take() {
                sent += chunk.bytes.len();
                free =
                    free.max(now) + Duration::from_millis(chunk.bytes.len() as u64 * 1000 / rate);
                in_transit.insert((free, sent), InTransit::Chunk(chunk));
            }
            now = now + Duration::from_millis(10);
            let mut request = receiving
                .as_mut()
                .and_then(|receiving| receiving.retry(now).ok().flatten())
                .map(|(_, request)| request);
            while let Some(entry) = in_transit
                .first_entry()
                .filter(|entry| entry.key().0 <= now)
            {
                match entry.remove() {
                    InTransit::Chunk(chunk) => {
                        let receiving = receiving.get_or_insert_with(|| {
                            SnapshotReceiver::begin(id(1), &chunk, total, now)
                        });
                        match receiving.add_chunk(&chunk, now) {
                            Ok(ChunkResult::Duplicate) => {}
                            Ok(ChunkResult::Incomplete(next)) => request = Some(next),
                            Ok(ChunkResult::Complete(..)) => return sent,
                            Err(reason) => panic!("{reason}"),
                        }
                    }
                    InTransit::Request(request) => {
                        next_chunk = sending.handle_request(request, now).unwrap()
                    }
                }
            }
            if let Some(request) = request {
                in_transit.insert(
                    (now + Duration::from_millis(50), sent),
                    InTransit::Request(request),
                );
            }
            if sending.is_late(now) {
                sending = offer(now);
                next_chunk = sending.chunk(0);
            }
        }
        panic!(
            "{total} bytes did not arrive within {:?} at {rate} bytes per second; {sent} were sent",
            ideal * 2
        );
    }

    #[test]
    fn a_slow_connection_carries_few_repeated_chunks() {
        for rate in [12_000, 30_000, 125_000, 10_000_000] {
            let total = 3 << 20;
            let sent = transfer_over(total, rate);
            assert!(
                sent <= total + total / 10,
                "{sent} bytes for {total} at {rate} a second"
            );
        }
    }

    #[test]
    fn requests_are_repeated_less_often_on_a_slow_connection() {
        let chunk = |offset| SnapshotChunk {
            head: Bytes::new(),
            digest: Digest256([1; 32]),
            total: 1_000,
            offset,
            bytes: vec![0; 10].into(),
        };
        let mut receiving = SnapshotReceiver::begin(id(1), &chunk(0), 1_000, Time::default());
        let requests_within = |receiving: &mut SnapshotReceiver, from: Time, time: Duration| {
            let ticks = (1..=time.as_millis() as u64 / 10)
                .map(|tick| from + Duration::from_millis(tick * 10));
            ticks
                .filter(|now| matches!(receiving.retry(*now), Ok(Some(_))))
                .count()
        };
        assert_eq!(
            requests_within(&mut receiving, Time::default(), Duration::from_secs(8)),
            4,
            "after 0.5, 1, 2 and 4 s"
        );
        let received_at = Time::default() + Duration::from_secs(8);
        assert!(matches!(
            receiving.add_chunk(&chunk(0), received_at),
            Ok(ChunkResult::Incomplete(_))
        ));
        assert_eq!(
            requests_within(&mut receiving, received_at, Duration::from_secs(3)),
            0,
            "the previous chunk took longer than that"
        );
        let again = received_at + Duration::from_secs(3);
        assert!(matches!(
            receiving.add_chunk(&chunk(10), again),
            Ok(ChunkResult::Incomplete(_))
        ));
        let given_up = (0..20_000).any(|tick| {
            receiving
                .retry(again + Duration::from_millis(tick * 10))
                .is_err()
        });
        assert!(given_up, "the incomplete snapshot is dropped");
    }
}
