//! The scenario `pieces`: a host of a ship sends large events over a link that comes and goes. It
//! crashes once, and so does the leader.

use std::time::Duration;

use bytes::Bytes;
use hivemind_core::ids::RequestId;
use hivemind_core::machine::Reply;
use hivemind_core::message::GroupOutcome;
use hivemind_core::regions::{Revision, StreamConfig, StreamName, Subject};
use hivemind_core::time::{Time, Timestamp};
use hivemind_records::{
    ChunkSize, Operation, Piece, QueuedBatch, QueuedEvent, Request as _, requests, wire,
};

use super::{POLL_INTERVAL, ScenarioRun};
use crate::checkers::{ChunkChecker, Invariant, RegionRequest, Violation};
use crate::network::Slot;
use crate::region_clients::ClientBug;
use crate::world::World;

const CONTACT: Duration = Duration::from_secs(20);
const OUTAGE: Duration = Duration::from_secs(25);
/// Together, they take several contacts.
const EVENT_BYTES: [u64; 6] = [30_000, 500_000, 400_000, 2_000, 500_000, 400_000];

fn log() -> StreamName {
    StreamName::new("readings").expect("a valid name")
}

struct SentPiece {
    request: RequestId,
    bytes: u64,
    sent_at: Time,
}

/// What a crash of the host loses.
#[derive(Default)]
struct Transfer {
    offset: u64,
    size: ChunkSize,
    sent: Option<SentPiece>,
}

/// The queue of a host, with one chunk under way.
struct Queue {
    host: Slot,
    events: Vec<Bytes>,
    delivered: usize,
    /// The id of the next event.
    id: u128,
    transfer: Transfer,
    checker: ChunkChecker,
}

impl Queue {
    fn step(&mut self, world: &mut World) -> Result<(), Violation> {
        let transfer = &mut self.transfer;
        let Some(SentPiece {
            request,
            bytes,
            sent_at,
        }) = transfer.sent
        else {
            return self.send(world);
        };
        let Some(reply) = world.take_reply(request) else {
            return Ok(());
        };
        transfer.sent = None;
        let sent_through = transfer.offset + bytes;
        if let Some(length) = length_in(&reply) {
            self.checker
                .check_reply(world.context(self.host), self.delivered, length)?;
            transfer.size.confirmed(bytes, world.now().since(sent_at));
            transfer.offset = length;
        } else {
            transfer.size.failed();
            if ClientBug::TransferStartsOver.is_injected(world) {
                self.id += 1;
            }
        }
        if ClientBug::UnconfirmedPieceCounts.is_injected(world) {
            transfer.offset = sent_through;
        }
        if transfer.offset == self.events[self.delivered].len() as u64 {
            transfer.offset = 0;
            self.delivered += 1;
            self.id += 1;
        }
        Ok(())
    }

    fn send(&mut self, world: &mut World) -> Result<(), Violation> {
        let Some(body) = self.events.get(self.delivered) else {
            return Ok(());
        };
        let name = &world.node(self.host).name;
        let mut batch = Box::new(QueuedBatch::new(
            name.clone(),
            log(),
            name.as_str().into(),
            self.id,
        ));
        batch.events.push(QueuedEvent::new(
            Subject::new("engine").expect("a valid subject"),
            Bytes::new(),
            Timestamp(1),
        ));
        let piece = Piece::of(body, self.transfer.offset, self.transfer.size.bytes());
        let bytes = piece.bytes.len() as u64;
        let request = world.send_unchecked_request(
            self.host,
            RegionRequest::Change(requests::WriteQueuedChunk { batch, piece }.into()),
        )?;
        self.transfer.sent = request.map(|request| SentPiece {
            request,
            bytes,
            sent_at: world.now(),
        });
        Ok(())
    }
}

fn length_in(reply: &Reply) -> Option<u64> {
    let Reply::GroupOutcome(GroupOutcome::Applied { result, .. }) = reply else {
        return None;
    };
    requests::WriteQueuedChunk::typed_reply(wire::decode_result(result)?.ok()?)
}

impl ScenarioRun<'_> {
    pub(super) fn run_pieces(&mut self) -> Result<(), Violation> {
        self.world.set_measuring(false);
        // The region gets its voters after the cluster.
        self.run_for(CONTACT)?;
        self.world.write_back_caches();
        let create = Operation::ConfigureStream {
            stream: log(),
            config: StreamConfig::log(None),
            is_new: true,
        };
        self.world
            .send_region_request(Slot(0), RegionRequest::Change(create))?;

        let host = self.slots(|node| node.is_behind_nat)[0];
        let events = EVENT_BYTES
            .map(|bytes| {
                (0..bytes / 8)
                    .flat_map(|_| self.rng.next().to_le_bytes())
                    .collect::<Bytes>()
            })
            .to_vec();
        let mut queue = Queue {
            host,
            events,
            delivered: 0,
            id: 1,
            transfer: Transfer::default(),
            checker: ChunkChecker::default(),
        };
        let before = self.world.node(host).bytes_beyond_site;
        let mut victims = [self.world.region_leader(), Some(host)]
            .into_iter()
            .flatten();
        loop {
            self.send_for(CONTACT, &mut queue)?;
            let written: Vec<Bytes> = self
                .world
                .region_records()
                .records_after(&log(), Revision(0))
                .map(|record| record.body.clone())
                .collect();
            queue.checker.check_contact(
                self.world.context(host),
                &queue.events[..queue.delivered],
                &written,
            )?;
            if queue.delivered == queue.events.len() {
                break;
            }
            if let Some(victim) = victims.next() {
                self.world.kill_with_intact_spare(victim);
                self.world.start(victim)?;
                if victim == host {
                    queue.transfer = Transfer::default();
                }
            }
            self.world.cut_site_of(host, true);
            self.send_for(OUTAGE, &mut queue)?;
            self.world.cut_site_of(host, false);
        }

        let used = self.world.node(host).bytes_beyond_site - before;
        let needed: u64 = EVENT_BYTES.iter().sum();
        if used > needed * 3 / 2 {
            return Err(self.world.context(host).violation(
                Invariant::L6,
                format!("its link got {used} bytes for events of {needed}"),
            ));
        }
        Ok(())
    }

    fn send_for(&mut self, time: Duration, queue: &mut Queue) -> Result<(), Violation> {
        let end = self.world.now() + time;
        while self.world.now() < end {
            queue.step(&mut self.world)?;
            self.run_for(POLL_INTERVAL)?;
        }
        Ok(())
    }
}
