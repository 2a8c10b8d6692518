//! Recognizes a batch that is in the log twice. This is a part of the replicated state.
//!
//! A node that gets no outcome retries its batch, perhaps at a new leader, and Raft may commit both
//! attempts. This filter plays the part of client sessions (Ongaro's thesis, section 6.3).
//!
//! Each batch names the earlier ones that its sender may still retry. So the filter has a few
//! outcomes for each sender, at any rate.
//!
//! A batch goes from [`Seen::Never`] to [`Seen::Applied`] to [`Seen::Closed`], and may skip the
//! middle. It is applied only in the first state. It returns there only if its sender is forgotten,
//! which takes tens of thousands of newer senders.

use imbl::OrdMap;
use serde::{Deserialize, Serialize};

use crate::ids::Index;
use crate::node_message::batch::{Head, Outcomes, SenderId};
use crate::wire::imbl_serde;

/// The maximum number of senders. Each start of a node that writes adds one. The longest idle
/// senders are forgotten.
const MAX_SENDERS: usize = 65_536;
/// The maximum size of all outcomes in bytes. A batch whose outcomes are forgotten is still not
/// applied again.
const MAX_BYTES: usize = 16 << 20;

#[derive(Clone, Debug, Default, Serialize, Deserialize)]
pub(crate) struct DuplicateFilter {
    #[serde(with = "imbl_serde::map")]
    senders: OrdMap<SenderId, Sender>,
    bytes: usize,
}

#[derive(Clone, Debug, Default, Serialize, Deserialize)]
struct Sender {
    /// The highest number of an applied batch.
    last: u64,
    /// The position of the group at the last batch.
    used_at: Index,
    /// The batches up to `last` that may come again. Those without outcomes are not applied yet.
    open: Vec<(u64, Option<Outcomes>)>,
}

impl Sender {
    fn bytes(&self) -> usize {
        self.open
            .iter()
            .filter_map(|(_, outcomes)| outcomes.as_ref())
            .map(|outcomes| outcomes.results.len())
            .sum()
    }
}

#[derive(Debug, PartialEq, Eq)]
pub(crate) enum Seen<'a> {
    Never,
    Applied(&'a Outcomes),
    /// The sender has its outcomes, or has given it up. It must not be applied any more.
    Closed,
}

impl DuplicateFilter {
    pub(crate) fn is_empty(&self) -> bool {
        self.senders.is_empty()
    }

    /// Whether the counters match the batches. A filter from a snapshot must pass this before its
    /// use.
    pub(crate) fn is_consistent(&self) -> bool {
        let bytes: usize = self.senders.values().map(Sender::bytes).sum();
        let has_valid_numbers =
            |sender: &Sender| sender.open.iter().all(|(number, _)| *number <= sender.last);
        self.bytes == bytes && self.senders.values().all(has_valid_numbers)
    }

    pub(crate) fn find(&self, sender: SenderId, number: u64) -> Seen<'_> {
        let Some(sender) = self
            .senders
            .get(&sender)
            .filter(|sender| number <= sender.last)
        else {
            return Seen::Never;
        };
        match sender.open.iter().find(|(open, _)| *open == number) {
            Some((_, Some(outcomes))) => Seen::Applied(outcomes),
            Some((_, None)) => Seen::Never,
            None => Seen::Closed,
        }
    }

    pub(crate) fn insert(&mut self, head: &Head, number: u64, outcomes: Outcomes) {
        debug_assert_eq!(
            self.find(head.sender, number),
            Seen::Never,
            "a batch is applied once"
        );
        let sender = self.senders.entry(head.sender).or_default();
        self.bytes -= sender.bytes();
        sender
            .open
            .retain(|(open, _)| *open > number || (*open < number && head.open.contains(open)));
        let overtaken = head
            .open
            .iter()
            .filter(|open| sender.last < **open && **open < number);
        sender.open.extend(overtaken.map(|open| (*open, None)));
        sender.last = sender.last.max(number);
        sender.used_at = outcomes.position;
        sender.open.push((number, Some(outcomes)));
        self.bytes += sender.bytes();
        debug_assert!(
            matches!(self.find(head.sender, number), Seen::Applied(_)),
            "a repetition gets the same outcomes"
        );
        if self.bytes > MAX_BYTES || self.senders.len() > MAX_SENDERS {
            self.shrink();
            debug_assert!(self.is_consistent(), "the counters match the batches");
        }
    }

    /// Frees a quarter of each limit, so that sorting is rare.
    fn shrink(&mut self) {
        let mut by_age: Vec<(Index, SenderId)> = self
            .senders
            .iter()
            .map(|(id, sender)| (sender.used_at, *id))
            .collect();
        by_age.sort_unstable();
        for (_, id) in by_age {
            let are_too_many = self.senders.len() > MAX_SENDERS / 4 * 3;
            if !are_too_many && self.bytes <= MAX_BYTES / 4 * 3 {
                return;
            }
            self.bytes -= self.senders[&id].bytes();
            if are_too_many {
                self.senders.remove(&id);
            } else {
                self.senders[&id]
                    .open
                    .retain(|(_, outcomes)| outcomes.is_none());
            }
        }
    }
}
