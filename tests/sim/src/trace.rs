//! The trace of a run: a hash over all inputs and effects, and the most recent actions of each node
//! as text.

use std::collections::VecDeque;
use std::fmt;

use hivemind_core::context::Report;
use hivemind_core::ids::{Index, NodeName, WriteId};
use hivemind_core::time::Time;

use crate::network::Slot;
use crate::traffic::MessageKind;

/// Number of entries kept per node.
const MAX_ENTRIES: usize = 24;

/// A 128-bit hash over everything that happened. It compares runs; it is not cryptographic.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub struct TraceHash {
    low: u64,
    high: u64,
}

impl Default for TraceHash {
    fn default() -> Self {
        TraceHash {
            low: 0x243F_6A88_85A3_08D3,
            high: 0x1319_8A2E_0370_7344,
        }
    }
}

impl TraceHash {
    /// Adds a number.
    pub fn add_word(&mut self, word: u64) {
        // Two lanes of folded multiplication, as in wyhash (Wang Yi).
        let product =
            u128::from(self.low ^ word) * u128::from(0xA076_1D64_78BD_642F_u64 ^ self.high);
        self.low = (product as u64) ^ ((product >> 64) as u64);
        self.high = self
            .high
            .rotate_left(23)
            .wrapping_add(word ^ self.low)
            .wrapping_mul(0xE703_7ED1_A0B4_28DB);
    }

    /// Adds bytes and their length.
    pub fn add_bytes(&mut self, bytes: &[u8]) {
        self.add_word(bytes.len() as u64);
        let (words, rest) = bytes.as_chunks();
        for word in words {
            self.add_word(u64::from_le_bytes(*word));
        }
        if !rest.is_empty() {
            self.add_word(
                rest.iter()
                    .rev()
                    .fold(0, |word, byte| word << 8 | u64::from(*byte)),
            );
        }
    }
}

impl fmt::Display for TraceHash {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        write!(f, "{:016x}{:016x}", self.low, self.high)
    }
}

/// An action of a node, or something that happened to it.
#[derive(Clone, Debug)]
pub enum TraceEntry {
    /// Its process started.
    Started,
    /// Its process was killed.
    Killed,
    /// Its process stopped itself, with the reason.
    Halted(String),
    /// Its timeout was due.
    Timeout,
    /// It received a frame.
    Received(MessageKind, Slot),
    /// It sent a frame.
    Sent(MessageKind, Slot),
    /// A connection broke.
    Disconnected(Slot),
    /// It submitted writes.
    Writing(WriteId),
    /// Its writes became durable.
    Written(WriteId),
    /// Its writes failed.
    WriteFailed(WriteId),
    /// It received a local request.
    Requested(&'static str),
    /// It replied to a local request.
    Replied(&'static str),
    /// It applied an event.
    Applied(Index),
    /// Its view changed.
    ViewChanged(Index),
    /// A role's desired state changed.
    DesiredStateChanged,
    /// It reported a problem or a state change.
    Reported(Box<Report>),
}

impl TraceEntry {
    /// Formats the entry. Other nodes are stored by slot and named only here, because most entries
    /// are never read.
    pub fn text<'a>(&self, name_of: &impl Fn(Slot) -> &'a NodeName) -> String {
        match self {
            TraceEntry::Started => "started".to_owned(),
            TraceEntry::Killed => "killed".to_owned(),
            TraceEntry::Halted(why) => format!("halted: {why}"),
            TraceEntry::Timeout => "timeout".to_owned(),
            TraceEntry::Received(kind, from) => format!("<- {} {kind}", name_of(*from)),
            TraceEntry::Sent(kind, to) => format!("-> {} {kind}", name_of(*to)),
            TraceEntry::Disconnected(from) => format!("disconnected from {}", name_of(*from)),
            TraceEntry::Writing(write_id) => format!("write {} submitted", write_id.0),
            TraceEntry::Written(write_id) => format!("write {} durable", write_id.0),
            TraceEntry::WriteFailed(write_id) => format!("write {} failed", write_id.0),
            TraceEntry::Requested(what) => format!("received a request to {what}"),
            TraceEntry::Replied(what) => format!("replied {what}"),
            TraceEntry::Applied(index) => format!("applied event {index}"),
            TraceEntry::ViewChanged(index) => format!("view at event {index}"),
            TraceEntry::DesiredStateChanged => "desired state changed".to_owned(),
            TraceEntry::Reported(report) => format!("report {report:?}"),
        }
    }
}

/// The most recent actions of one node. They are formatted only when they are read.
#[derive(Debug, Default)]
pub struct RecentTrace {
    entries: VecDeque<(Time, TraceEntry)>,
}

impl RecentTrace {
    /// Adds an entry.
    pub fn push(&mut self, time: Time, entry: TraceEntry) {
        if self.entries.len() == MAX_ENTRIES {
            self.entries.pop_front();
        }
        self.entries.reserve_exact(MAX_ENTRIES - self.entries.len());
        self.entries.push_back((time, entry));
    }

    /// Returns the entries as lines, the oldest first.
    pub fn text<'a>(&self, name: &NodeName, name_of: impl Fn(Slot) -> &'a NodeName) -> Vec<String> {
        self.entries
            .iter()
            .map(|(time, entry)| format!("{time:?} {name} {}", entry.text(&name_of)))
            .collect()
    }
}

/// All actions of some nodes, as text.
#[derive(Debug, Default)]
pub struct FullTrace {
    nodes: Vec<NodeName>,
    lines: Vec<String>,
}

impl FullTrace {
    /// An empty trace of these nodes.
    pub fn of(nodes: &[NodeName]) -> Self {
        FullTrace {
            nodes: nodes.to_vec(),
            lines: Vec::new(),
        }
    }

    /// Adds a line, if the node is traced.
    pub fn add(&mut self, time: Time, node: &NodeName, text: impl FnOnce() -> String) {
        if self.nodes.contains(node) {
            self.lines.push(format!("{time:?} {node} {}", text()));
        }
    }

    /// Removes and returns the lines, the oldest first.
    pub fn take_lines(&mut self) -> Vec<String> {
        std::mem::take(&mut self.lines)
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn the_hash_depends_on_order_length_and_content() {
        let of = |parts: &[&[u8]]| {
            let mut hash = TraceHash::default();
            parts.iter().for_each(|part| hash.add_bytes(part));
            hash.to_string()
        };
        let all = [
            of(&[b"ab", b"c"]),
            of(&[b"a", b"bc"]),
            of(&[b"c", b"ab"]),
            of(&[b"abc"]),
            of(&[b"abc\0"]),
            of(&[]),
        ];
        let distinct: std::collections::BTreeSet<_> = all.iter().collect();
        assert_eq!(distinct.len(), all.len());
        assert_eq!(of(&[b"ab", b"c"]), all[0]);
    }
}
