//! The names that version 0.1.1 has for two operations of the control plane. Use
//! [`ControlOperation`] instead.

use std::collections::BTreeSet;

use serde::{Deserialize, Serialize};

use crate::ids::{GroupId, NodeId};
use crate::wire::command::Command;
use crate::wire::control_operation::ControlOperation;
use crate::wire::region::RegionName;

/// The operations that version 0.1.1 added. This enum cannot grow: [`ControlOperation`] has all
/// operations.
#[derive(Clone, Debug, PartialEq, Eq, Serialize, Deserialize)]
pub enum LaterCommand {
    /// Takes over a running Raft group that the cluster does not know since its recovery, or knows
    /// with other voters.
    AdoptRegion {
        /// The leader of the Raft group, which proposes this.
        node: NodeId,
        /// The name of the region.
        name: RegionName,
        /// The number of voters that the region should have.
        size: u8,
        /// The Raft group.
        group: GroupId,
        /// The voters of the Raft group.
        voters: BTreeSet<NodeId>,
    },
    /// Continues a region with a replica that `node` has, as a new Raft group. Unlike in
    /// `Command::RecoverRegion`, the node does not have to be a voter of the region, and the
    /// cluster does not have to know the region.
    ContinueRegion {
        /// The host that has the replica.
        node: NodeId,
        /// The name of the region.
        name: RegionName,
        /// The number of voters that the region should have, if the cluster does not know it.
        size: u8,
        /// The Raft group that the region has now. If it has another one, the command is refused as
        /// outdated.
        replaces: Option<GroupId>,
    },
}

impl From<LaterCommand> for ControlOperation {
    fn from(later: LaterCommand) -> Self {
        match later {
            LaterCommand::AdoptRegion {
                node,
                name,
                size,
                group,
                voters,
            } => Self::AdoptRegion {
                node,
                name,
                size,
                group,
                voters,
            },
            LaterCommand::ContinueRegion {
                node,
                name,
                size,
                replaces,
            } => Self::ContinueRegion {
                node,
                name,
                size,
                replaces,
            },
        }
    }
}

impl Command {
    /// The command that carries a later one.
    #[deprecated(since = "0.1.2", note = "propose a `ControlOperation`")]
    pub fn carrying(later: &LaterCommand) -> Command {
        Command::try_from(ControlOperation::from(later.clone()))
            .expect("a later command has a few bytes")
    }

    /// The later command that this one carries. `None` if it is an ordinary one.
    #[deprecated(since = "0.1.2", note = "use `ControlOperation::from`")]
    pub fn later(&self) -> Option<LaterCommand> {
        match ControlOperation::from(self.clone()) {
            ControlOperation::AdoptRegion {
                node,
                name,
                size,
                group,
                voters,
            } => Some(LaterCommand::AdoptRegion {
                node,
                name,
                size,
                group,
                voters,
            }),
            ControlOperation::ContinueRegion {
                node,
                name,
                size,
                replaces,
            } => Some(LaterCommand::ContinueRegion {
                node,
                name,
                size,
                replaces,
            }),
            _ => None,
        }
    }
}
