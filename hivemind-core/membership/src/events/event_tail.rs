//! The recent events of a node, with the checkpoints that prove them to peers.

use std::collections::{BTreeMap, VecDeque};

use bytes::Bytes;
use hivemind_types::ids::{Digest256, Epoch, Index, Position};
use hivemind_types::wire::event::{Checkpoint, LogEvent};

use crate::protocol::message::EventBatch;

/// The memory that an event needs besides its payload, in bytes: its fields, the allocation, and
/// its share of the checkpoints.
const OVERHEAD: usize = 128;

/// One checkpoint per this many events is kept as a possible end of a batch, besides the
/// checkpoints that readers need.
const CHECKPOINT_SPACING: u64 = 16;

/// An event with what is needed to send it. Its index follows from its offset in the tail.
#[derive(Clone, Debug)]
struct TailEvent {
    payload: Bytes,
    /// The chain hash after this event.
    chain: Digest256,
    /// The number of the epoch after this event.
    epoch_number: u32,
    /// The event changed which nodes may sign checkpoints. A batch that continues after it needs a
    /// checkpoint at this event.
    changes_signers: bool,
}

/// The recent events up to the node's position, without gaps and limited in size.
#[derive(Debug)]
pub(super) struct EventTail {
    /// The position before the first event.
    start: Position,
    events: VecDeque<TailEvent>,
    checkpoints: BTreeMap<Index, Checkpoint>,
    bytes: usize,
    limit: usize,
}

/// The events after a given position.
#[derive(Debug, PartialEq, Eq)]
pub(super) enum TailRange {
    /// The events up to `end`. If the caller can sign, the checkpoint for the last event may be
    /// missing.
    Events { batch: EventBatch, end: Position },
    /// The tail starts at `floor`, which is too late.
    Compacted { floor: Index },
    /// The tail has another chain hash at that position.
    ChainMismatch,
    /// There are later events, but no checkpoint for them yet.
    Unsigned,
    /// The tail ends at that position.
    UpToDate,
}

impl EventTail {
    pub(super) fn new(start: Position, limit: usize) -> Self {
        EventTail {
            start,
            events: VecDeque::new(),
            checkpoints: BTreeMap::new(),
            bytes: 0,
            limit,
        }
    }

    pub(super) fn limit(&self) -> usize {
        self.limit
    }

    pub(super) fn set_limit(&mut self, limit: usize) {
        self.limit = limit;
        self.shrink();
    }

    /// Adds the next event. `after` is the position after it.
    pub(super) fn push(&mut self, payload: Bytes, after: &Position, changes_signers: bool) {
        debug_assert_eq!(after.index, self.last().next(), "the tail has no gaps");
        self.bytes += payload.len() + OVERHEAD;
        self.events.push_back(TailEvent {
            payload,
            chain: after.chain,
            epoch_number: after.epoch.number,
            changes_signers,
        });
        self.shrink();
    }

    /// Adds a checkpoint. Removes the one before it if no reader needs that one.
    pub(super) fn add_checkpoint(&mut self, checkpoint: Checkpoint) {
        let last = checkpoint.index;
        self.checkpoints.insert(last, checkpoint);
        let mut earlier = self
            .checkpoints
            .range(..last)
            .rev()
            .map(|(&index, _)| index);
        let previous = earlier.next();
        let one_before = earlier.next();
        if let (Some(previous), Some(one_before)) = (previous, one_before)
            && last.0 - one_before.0 <= CHECKPOINT_SPACING
            && !self.signers_change(one_before, previous)
        {
            self.checkpoints.remove(&previous);
        }
    }

    /// Whether an event after `after`, up to `last`, changed which nodes may sign checkpoints.
    fn signers_change(&self, after: Index, last: Index) -> bool {
        let position = |index: Index| {
            (index.next().0.saturating_sub(self.floor().0) as usize).min(self.events.len())
        };
        self.events
            .range(position(after)..position(last))
            .any(|event| event.changes_signers)
    }

    fn shrink(&mut self) {
        while self.bytes > self.limit && self.remove_first() {}
        self.remove_old_checkpoints();
    }

    pub(super) fn compact(&mut self, floor: Index) {
        while self.floor() < floor && self.remove_first() {}
        self.remove_old_checkpoints();
    }

    fn remove_old_checkpoints(&mut self) {
        while self
            .checkpoints
            .first_key_value()
            .is_some_and(|(&index, _)| index < self.start.index)
        {
            self.checkpoints.pop_first();
        }
    }

    fn remove_first(&mut self) -> bool {
        let Some(first) = self.events.pop_front() else {
            return false;
        };
        self.bytes -= first.payload.len() + OVERHEAD;
        self.start = self.position_after(self.floor(), &first);
        true
    }

    fn position_after(&self, index: Index, event: &TailEvent) -> Position {
        Position {
            epoch: Epoch {
                number: event.epoch_number,
                ..self.start.epoch
            },
            index,
            chain: event.chain,
        }
    }

    /// The index of the last event. If the tail is empty, the index before the next one.
    fn last(&self) -> Index {
        Index(self.start.index.0 + self.events.len() as u64)
    }

    /// The index of the first event. If the tail is empty, the index of the next one.
    pub(super) fn floor(&self) -> Index {
        self.start.index.next()
    }

    pub(super) fn checkpoint_at(&self, index: Index) -> Option<&Checkpoint> {
        self.checkpoints.get(&index)
    }

    pub(super) fn chain_at(&self, index: Index) -> Option<Digest256> {
        if index == self.start.index {
            return Some(self.start.chain);
        }
        let at = index.0.checked_sub(self.floor().0)? as usize;
        self.events.get(at).map(|event| event.chain)
    }

    /// The events after `after`, up to `bytes` but at least one. The range ends at a checkpoint,
    /// unless the caller `can_sign` its end.
    pub(super) fn range_after(&self, after: &Position, bytes: usize, can_sign: bool) -> TailRange {
        if after.index > self.last() {
            return TailRange::UpToDate;
        }
        match self.chain_at(after.index) {
            None => {
                return TailRange::Compacted {
                    floor: self.floor(),
                };
            }
            Some(chain) if chain != after.chain => return TailRange::ChainMismatch,
            Some(_) if after.index == self.last() => return TailRange::UpToDate,
            Some(_) => {}
        }
        let mut size = 0;
        let skipped = (after.index.0 - self.start.index.0) as usize;
        let fitting = self.events.range(skipped..).take_while(|event| {
            let is_first = size == 0;
            size += event.payload.len() + OVERHEAD;
            is_first || size <= bytes
        });
        let first = after.index.next();
        let mut last = Index(after.index.0 + fitting.count() as u64);
        if !can_sign {
            let Some((&signed, _)) = self.checkpoints.range(first..=last).next_back() else {
                return TailRange::Unsigned;
            };
            last = signed;
        }
        let events: Vec<&TailEvent> = self
            .events
            .range(skipped..skipped + (last.0 - after.index.0) as usize)
            .collect();
        let Some(&end) = events.last() else {
            return TailRange::UpToDate;
        };
        TailRange::Events {
            end: self.position_after(last, end),
            batch: self.batch(first, &events),
        }
    }

    /// All events after `after`, if the tail has them and a checkpoint for the last one.
    pub(super) fn all_after(&self, after: &Position) -> Option<EventBatch> {
        match self.range_after(after, usize::MAX, false) {
            TailRange::Events { batch, end } if end.index == self.last() => Some(batch),
            TailRange::Events { .. }
            | TailRange::Compacted { .. }
            | TailRange::ChainMismatch
            | TailRange::Unsigned
            | TailRange::UpToDate => None,
        }
    }

    /// Whether the tail has a different event with the same index.
    pub(super) fn contradicts(&self, logged: &LogEvent) -> bool {
        let at = logged
            .index
            .0
            .checked_sub(self.floor().0)
            .and_then(|at| usize::try_from(at).ok());
        at.and_then(|at| self.events.get(at))
            .is_some_and(|event| event.payload != logged.payload)
    }

    pub(super) fn events(&self) -> impl Iterator<Item = LogEvent> {
        (self.floor().0..)
            .zip(&self.events)
            .map(|(index, event)| LogEvent {
                index: Index(index),
                payload: event.payload.clone(),
            })
    }

    /// A batch of these events, the first of which has the index `first`. It includes the
    /// checkpoints that a reader needs: the last one, and one after each change of the signers.
    fn batch(&self, first: Index, events: &[&TailEvent]) -> EventBatch {
        let mut batch = EventBatch::default();
        let mut signers_changed = false;
        for (at, event) in events.iter().enumerate() {
            let index = Index(first.0 + at as u64);
            batch.events.push(LogEvent {
                index,
                payload: event.payload.clone(),
            });
            signers_changed |= event.changes_signers;
            let is_last = at + 1 == events.len();
            if let Some(checkpoint) = self.checkpoints.get(&index)
                && (signers_changed || is_last)
            {
                batch.checkpoints.push(checkpoint.clone());
                signers_changed = false;
            }
        }
        batch
    }
}
