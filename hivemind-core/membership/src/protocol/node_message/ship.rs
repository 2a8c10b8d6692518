//! The messages with which a ship gets only what it uses. They need the feature `v0-1-3`.

use hivemind_types::ShipInterest;
use hivemind_types::cluster_state::NodeIdSet;
use hivemind_types::ids::{Index, NodeId, Seq};
use hivemind_types::wire::host_config::CompactConfigVersion;
use serde::{Deserialize, Serialize};

/// A message about the events and configs that a ship uses.
#[derive(Clone, Debug, PartialEq, Eq, Serialize, Deserialize)]
pub enum ShipMessage {
    /// From a host aboard to its home voter: the members whose events must not wait.
    Uses {
        /// The last event that the sender has.
        index: Index,
        /// `None`: all.
        members: Option<NodeIdSet>,
    },
    /// From a subscriber aboard to its peer ashore: compares their configs, and asks for the next
    /// changes.
    Follow(Follow),
    /// The response of that peer to a `Follow`.
    Differences(Differences),
    /// From that subscriber to the others aboard, which then need not follow the shore themselves.
    Following(ShipInterest),
}

/// A summary of the configs that a ship holds, and which ones it wants.
#[derive(Clone, Debug, PartialEq, Eq, Serialize, Deserialize)]
pub struct Follow {
    pub(crate) interest: ShipInterest,
    /// The sum of the digests in each bucket. The sender chooses the number of buckets.
    pub(crate) sums: Vec<u64>,
    /// A few configs that may be outdated in their unused parts.
    pub(crate) sample: Vec<(NodeId, Seq)>,
}

/// Where the configs of a peer ashore differ from those in a [`Follow`].
#[derive(Clone, Debug, PartialEq, Eq, Serialize, Deserialize)]
pub struct Differences {
    /// Whether each bucket differs.
    pub(crate) buckets: Vec<bool>,
    /// The used configs in the buckets that differ, with their digests.
    pub(crate) held: Vec<(CompactConfigVersion, u64)>,
    /// Whether the sender has finished its first synchronization.
    pub(crate) is_complete: bool,
}
