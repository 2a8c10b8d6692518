//! The identity of a node in SWIM.

use foca::Identity;
use hivemind_types::ids::{BootNonce, Index, NeighborhoodId, NodeId};

/// The identity of a node in one neighborhood. A node takes a new one with each start, and whenever
/// it was wrongly declared down. foca keeps only the latest one of each node.
#[derive(Clone, Copy, Debug, PartialEq, Eq, PartialOrd, Ord)]
pub(super) struct SwimIdentity {
    pub(super) node: NodeId,
    /// The neighborhood in which it is probed.
    pub(super) neighborhood: NeighborhoodId,
    /// The event that created that neighborhood.
    pub(super) created: Index,
    /// The start of the node's process.
    pub(super) boot: BootNonce,
    /// How many identities the node took since its start. It needs a new one after it was declared
    /// down, because foca never revives an identity.
    pub(super) renewal: u32,
}

impl SwimIdentity {
    /// The first identity after a start. It replaces [`SwimIdentity::unheard`].
    pub(super) fn started(
        node: NodeId,
        neighborhood: NeighborhoodId,
        created: Index,
        boot: BootNonce,
    ) -> Self {
        SwimIdentity {
            node,
            neighborhood,
            created,
            boot,
            renewal: 1,
        }
    }

    /// A placeholder until the member sends its identity, which replaces this one.
    pub(super) fn unheard(node: NodeId, neighborhood: NeighborhoodId, created: Index) -> Self {
        SwimIdentity {
            node,
            neighborhood,
            created,
            boot: BootNonce(0),
            renewal: 0,
        }
    }
}

impl Identity for SwimIdentity {
    type Addr = (NodeId, NeighborhoodId, Index);

    fn renew(&self) -> Option<Self> {
        self.renewal
            .checked_add(1)
            .map(|renewal| SwimIdentity { renewal, ..*self })
    }

    fn addr(&self) -> Self::Addr {
        (self.node, self.neighborhood, self.created)
    }

    fn win_addr_conflict(&self, adversary: &Self) -> bool {
        (self.boot, self.renewal) > (adversary.boot, adversary.renewal)
    }
}
