//! On a voter: the open queries of other nodes, and the responses that are on their way to them.
//!
//! A reader confirms what has arrived. If too much is unconfirmed, the voter keeps the query
//! instead of its response, and runs it again when there is capacity. So it drops no response, and
//! its memory is bounded.
//!
//! | a query | its response counts as |
//! |---|---|
//! | waits for the replica | nothing |
//! | is parked, because its response did not fit | nothing |
//! | has its turn, and waits for the replica again | `reserved` |
//! | has its response | `unsent`, then `unbilled`, then `unconfirmed` until the ack |
//!
//! The second response is newer than the first, so a linearizable query stays so. A false ack frees
//! only the capacity of its own reader.

use std::collections::{BTreeMap, BTreeSet, VecDeque};
use std::time::Duration;

use bytes::Bytes;
use hivemind_membership::context::Context;
use hivemind_membership::protocol::frame::BULK_BYTES;
use hivemind_membership::protocol::message::GroupRequest;

use super::message::{ChannelMessage as _, take_frame};
use crate::ids::{GroupId, ProposalId};
use crate::node_message::channel::{Lane, Query, Response, Status};
use crate::time::Time;
use crate::wire::codec;

/// A response above this size in bytes is large. Small responses have twice the capacity, so they
/// do not wait for large ones.
const LARGE_BYTES: usize = 4 << 10;
/// Large responses wait while this many bytes are on their way to their reader, or to all readers.
const READER_CAPACITY: usize = 2 << 20;
const TOTAL_CAPACITY: usize = 32 << 20;
/// A reader sends an ack for about this many bytes.
const ACK_BYTES: usize = 64 << 10;
/// A frame gets no further large responses when it has this many bytes.
const LARGE_FRAME_BYTES: usize = 64 << 10;
/// The maximum memory of all open queries in bytes. One reader can use half of it.
const MAX_QUERY_BYTES: usize = 32 << 20;
/// About the memory of an open query without its body, and the size of a response without its body.
const QUERY_OVERHEAD: usize = 256;
const ANSWER_OVERHEAD: usize = 16;
/// Responses or their acks are lost if the link has been idle for this time.
const LOSS_TIMEOUT: Duration = Duration::from_secs(5);
/// A reader that waits for responses asks for the status far more often.
const READER_TIMEOUT: Duration = Duration::from_secs(30);

/// The id of a query without its number.
type ReaderId = ProposalId;

struct OpenQuery {
    request: GroupRequest,
    /// Its share of [`MAX_QUERY_BYTES`].
    bytes: usize,
    since: Time,
    /// The size of its first response, which did not fit.
    needed_capacity: Option<usize>,
}

#[derive(Default)]
struct Reader {
    open: BTreeMap<u64, OpenQuery>,
    query_bytes: usize,
    /// The queries that wait for capacity: those with small responses, and the others.
    parked: [VecDeque<u64>; 2],
    /// The responses for the next frames.
    answers: Vec<(u64, Option<Bytes>)>,
    /// Their size in bytes.
    unsent: usize,
    /// The bytes that were sent since the last request for an ack. They take no capacity.
    unbilled: usize,
    /// The bytes whose acks are awaited.
    unconfirmed: usize,
    /// The capacity for the queries that the replica runs again.
    reserved: usize,
    progress_at: Time,
    heard_at: Time,
}

impl Reader {
    fn used_capacity(&self) -> usize {
        self.unsent + self.unconfirmed + self.reserved
    }

    fn has_capacity(&self, is_large: bool, used_by_all: usize) -> bool {
        let factor = if is_large { 1 } else { 2 };
        self.used_capacity() < READER_CAPACITY * factor && used_by_all < TOTAL_CAPACITY * factor
    }

    /// Returns the bytes for which the frame requests an ack.
    fn on_sent(&mut self, bytes: usize, now: Time) -> Option<usize> {
        self.unsent -= bytes;
        self.unbilled += bytes;
        if self.unbilled < ACK_BYTES {
            return None;
        }
        if self.unconfirmed == 0 {
            self.progress_at = now;
        }
        self.unconfirmed += self.unbilled;
        Some(std::mem::take(&mut self.unbilled))
    }
}

#[derive(Default)]
pub(crate) struct Readers {
    readers: BTreeMap<ReaderId, Reader>,
    query_bytes: usize,
    used_capacity: usize,
    with_answers: BTreeSet<ReaderId>,
    /// The readers with parked queries, in the order of their turns.
    turns: VecDeque<ReaderId>,
    /// Whether capacity was freed since the last turns.
    has_new_capacity: bool,
    /// When the replica last responded to any query.
    answered_at: Time,
    checked_at: Time,
}

fn reader_of(query: ProposalId) -> ReaderId {
    ProposalId {
        counter: 0,
        ..query
    }
}

impl Readers {
    /// Opens new queries, and leaves only these in the list. Those above the limit hear that they
    /// must wait, and come again.
    pub(crate) fn open(
        &mut self,
        group: GroupId,
        id: ReaderId,
        queries: &mut Vec<(u64, Query)>,
        ctx: &mut Context<'_>,
    ) {
        let reader = self.readers.entry(id).or_default();
        reader.heard_at = ctx.now.time;
        let mut statuses = Vec::new();
        queries.retain(|(number, query)| {
            if reader.open.contains_key(number) {
                return false;
            }
            if self.query_bytes >= MAX_QUERY_BYTES || reader.query_bytes >= MAX_QUERY_BYTES / 2 {
                statuses.push((
                    *number,
                    Status::Working {
                        idle: Duration::ZERO,
                    },
                ));
                return false;
            }
            let bytes = QUERY_OVERHEAD + codec::size(query);
            self.query_bytes += bytes;
            reader.query_bytes += bytes;
            reader.open.insert(
                *number,
                OpenQuery {
                    request: query.request.clone(),
                    bytes,
                    since: ctx.now.time,
                    needed_capacity: None,
                },
            );
            true
        });
        if !statuses.is_empty() {
            Response::QueryStatuses {
                statuses,
                lane: Lane::Fast,
            }
            .send(group, id, id.node, ctx);
        }
    }

    /// Keeps the reader of a watch, which sends no status requests.
    pub(crate) fn keep(&mut self, query: ProposalId, now: Time) {
        if let Some(reader) = self.readers.get_mut(&reader_of(query)) {
            reader.heard_at = now;
        }
    }

    /// Takes the response of the replica.
    ///
    /// # Errors
    /// The response, if the query has not come through the channel.
    pub(crate) fn answer(
        &mut self,
        query: ProposalId,
        answer: Option<Bytes>,
        now: Time,
    ) -> Result<(), Option<Bytes>> {
        self.answered_at = now;
        let id = reader_of(query);
        let Some(reader) = self.readers.get_mut(&id) else {
            return Err(answer);
        };
        let Some(mut open) = reader.open.remove(&query.counter) else {
            return Err(answer);
        };
        let bytes = size_of_answer(answer.as_ref());
        let is_large = bytes > LARGE_BYTES;
        if let Some(reserved) = open.needed_capacity {
            // A node that uses a number twice can get here without a turn.
            let reserved = reserved.min(reader.reserved);
            reader.reserved -= reserved;
            self.used_capacity -= reserved;
            self.has_new_capacity = true;
        } else if answer.is_some() && !reader.has_capacity(is_large, self.used_capacity) {
            if reader.parked.iter().all(VecDeque::is_empty) {
                self.turns.push_back(id);
            }
            open.needed_capacity = Some(bytes);
            reader.open.insert(query.counter, open);
            reader.parked[usize::from(is_large)].push_back(query.counter);
            return Ok(());
        }
        reader.query_bytes -= open.bytes;
        self.query_bytes -= open.bytes;
        reader.unsent += bytes;
        self.used_capacity += bytes;
        reader.answers.push((query.counter, answer));
        self.with_answers.insert(id);
        Ok(())
    }

    /// Sends the responses, in few frames.
    pub(crate) fn flush(&mut self, group: GroupId, ctx: &mut Context<'_>) {
        while let Some(id) = self.with_answers.pop_first() {
            let Some(reader) = self.readers.get_mut(&id) else {
                continue;
            };
            let mut small = std::mem::take(&mut reader.answers);
            let large = small
                .extract_if(.., |(_, answer)| {
                    size_of_answer(answer.as_ref()) > LARGE_BYTES
                })
                .collect();
            for (mut answers, frame_bytes) in [
                (small, BULK_BYTES - 2 * LARGE_BYTES),
                (large, LARGE_FRAME_BYTES),
            ] {
                while !answers.is_empty() {
                    let (answers, bytes) = take_frame(&mut answers, frame_bytes, |(_, answer)| {
                        size_of_answer(answer.as_ref())
                    });
                    let receipt = reader.on_sent(bytes, ctx.now.time);
                    self.used_capacity = self.used_capacity + receipt.unwrap_or(0) - bytes;
                    self.has_new_capacity |= receipt.is_none();
                    Response::Answers { answers, receipt }.send(group, id, id.node, ctx);
                }
            }
        }
    }

    pub(crate) fn on_ack(&mut self, id: ReaderId, bytes: usize, now: Time) {
        let Some(reader) = self.readers.get_mut(&id) else {
            return;
        };
        let bytes = bytes.min(reader.unconfirmed);
        reader.unconfirmed -= bytes;
        reader.progress_at = now;
        self.used_capacity -= bytes;
        self.has_new_capacity = true;
    }

    /// The queries whose responses fit now.
    pub(crate) fn take_turns(&mut self) -> Vec<(ProposalId, GroupRequest)> {
        let mut due = Vec::new();
        if !std::mem::take(&mut self.has_new_capacity) {
            return due;
        }
        let mut served = Vec::new();
        self.turns.retain(|id| {
            let Some(reader) = self.readers.get_mut(id) else {
                return false;
            };
            let count = due.len();
            for is_large in [false, true] {
                while reader.has_capacity(is_large, self.used_capacity)
                    && let Some(counter) = reader.parked[usize::from(is_large)].pop_front()
                {
                    let Some(OpenQuery {
                        request,
                        needed_capacity: Some(bytes),
                        ..
                    }) = reader.open.get(&counter)
                    else {
                        continue;
                    };
                    reader.reserved += bytes;
                    self.used_capacity += bytes;
                    due.push((ProposalId { counter, ..*id }, request.clone()));
                }
            }
            let waits = reader.parked.iter().any(|parked| !parked.is_empty());
            if waits && due.len() > count {
                served.push(*id);
            }
            waits && due.len() == count
        });
        self.turns.extend(served);
        due
    }

    /// The replica worked on its queries at this time, although it gave no response.
    pub(crate) fn on_progress(&mut self, at: Time) {
        self.answered_at = self.answered_at.max(at);
    }

    /// The response to a status request. `cut_off` is the time since the last message of a leader.
    pub(crate) fn statuses(
        &mut self,
        id: ReaderId,
        numbers: Vec<u64>,
        cut_off: Duration,
        now: Time,
    ) -> Vec<(u64, Status)> {
        let reader = self.readers.entry(id).or_default();
        reader.heard_at = now;
        let status = |number| match reader.open.get(&number) {
            None => Status::Missing,
            Some(OpenQuery {
                needed_capacity: Some(_),
                ..
            }) => Status::Working {
                idle: Duration::ZERO,
            },
            Some(open) => Status::Working {
                idle: now.since(open.since.max(self.answered_at)).max(cut_off),
            },
        };
        numbers
            .into_iter()
            .map(|number| (number, status(number)))
            .collect()
    }

    /// Frees the capacity of lost responses, and forgets readers that are gone.
    pub(crate) fn expire(&mut self, ctx: &Context<'_>) {
        let now = ctx.now.time;
        if now.since(self.checked_at) < Duration::from_secs(1) {
            return;
        }
        // The sums are computed again below, which would hide a wrong one.
        if cfg!(debug_assertions) {
            self.check_invariants();
        }
        self.checked_at = now;
        self.has_new_capacity = true;
        self.readers.retain(|id, reader| {
            let link = ctx.link(id.node);
            let progress_at = reader.progress_at.max(link.progress_at.unwrap_or_default());
            if now.since(progress_at) >= LOSS_TIMEOUT + link.round_trip * 4 {
                reader.unconfirmed = 0;
            }
            now.since(reader.heard_at) < READER_TIMEOUT
                && !(reader.open.is_empty() && reader.used_capacity() == 0)
        });
        self.used_capacity = self.readers.values().map(Reader::used_capacity).sum();
        self.query_bytes = self.readers.values().map(|reader| reader.query_bytes).sum();
    }

    fn check_invariants(&self) {
        for (id, reader) in &self.readers {
            let query_bytes: usize = reader.open.values().map(|open| open.bytes).sum();
            let unsent: usize = reader
                .answers
                .iter()
                .map(|(_, answer)| size_of_answer(answer.as_ref()))
                .sum();
            assert_eq!(
                reader.query_bytes, query_bytes,
                "a reader counts its open queries"
            );
            assert_eq!(reader.unsent, unsent, "a reader counts its unsent answers");
            assert!(
                reader.answers.is_empty() || self.with_answers.contains(id),
                "each answer is sent"
            );
            assert!(
                reader.parked.iter().all(VecDeque::is_empty) || self.turns.contains(id),
                "each parked query gets a turn"
            );
        }
        let used_capacity: usize = self.readers.values().map(Reader::used_capacity).sum();
        let query_bytes: usize = self.readers.values().map(|reader| reader.query_bytes).sum();
        assert_eq!(
            self.used_capacity, used_capacity,
            "all used room belongs to a reader"
        );
        assert_eq!(
            self.query_bytes, query_bytes,
            "all open queries belong to a reader"
        );
    }
}

fn size_of_answer(answer: Option<&Bytes>) -> usize {
    ANSWER_OVERHEAD + answer.map_or(0, Bytes::len)
}
