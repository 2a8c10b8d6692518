//! The messages with which a ship gets only what it uses. They need the feature `v0-1-3`.

use hivemind_types::internal::ShipInterest;
use serde::{Deserialize, Serialize};

use crate::cluster_state::NodeIdSet;
use crate::ids::{Index, NodeId, Seq};
use crate::wire::host_config::CompactConfigVersion;

#[derive(Clone, Debug, PartialEq, Eq, Serialize, Deserialize)]
pub(crate) enum ShipMessage {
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
    /// The answer of that peer to a `Follow`.
    Differences(Differences),
    /// From that subscriber to the others aboard, which then need not follow the shore themselves.
    Following(ShipInterest),
}

#[derive(Clone, Debug, PartialEq, Eq, Serialize, Deserialize)]
pub(crate) struct Follow {
    pub(crate) interest: ShipInterest,
    /// The sum of the digests in each bucket. The sender chooses the number of buckets.
    pub(crate) sums: Vec<u64>,
    /// A few configs that may be outdated in their unused parts.
    pub(crate) sample: Vec<(NodeId, Seq)>,
}

#[derive(Clone, Debug, PartialEq, Eq, Serialize, Deserialize)]
pub(crate) struct Differences {
    /// Whether each bucket differs.
    pub(crate) buckets: Vec<bool>,
    /// The used configs in the buckets that differ, with their digests.
    pub(crate) held: Vec<(CompactConfigVersion, u64)>,
    /// Whether the sender has finished its first synchronization.
    pub(crate) is_complete: bool,
}
