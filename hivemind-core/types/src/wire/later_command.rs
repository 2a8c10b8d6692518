//! Commands of the control plane that were added after the first release.
//!
//! Released programs match `Command` exhaustively, so it cannot get variants. A later command travels in the bytes of
//! `Command::AnnounceCa` instead, behind a marker that no certificate has. Each one needs a feature, so a voter of an earlier version never
//! sees it.

use std::collections::BTreeSet;

use serde::{Deserialize, Serialize};

use super::certificate_authority::{CertificateBytes, NextCa};
use super::region::RegionName;
use super::{codec, feature};
use crate::ids::{GroupId, NodeId};

/// Takes the place of the certificates. A certificate in DER begins with another byte.
const MARKER: &[u8] = b"later command";

/// A change that a node asks the control plane for. Add variants at the end.
#[derive(Clone, Debug, PartialEq, Eq, Serialize, Deserialize)]
pub enum LaterCommand {
    /// Takes over a running Raft group that the cluster does not know since its recovery, or knows with other voters.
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
    /// Continues a region with a copy that `node` has, as a new Raft group. Unlike in `Command::RecoverRegion`, the node does not have to be
    /// a voter of the region, and the cluster does not have to know the region.
    ContinueRegion {
        /// The host that has the copy.
        node: NodeId,
        /// The name of the region.
        name: RegionName,
        /// The number of voters that the region should have, if the cluster does not know it.
        size: u8,
        /// The Raft group that the region has now. If it has another one, the command is refused as outdated.
        replaces: Option<GroupId>,
    },
}

impl LaterCommand {
    /// The later command in the fields of `Command::AnnounceCa`. `None` if they are certificates.
    pub(super) fn decode(present: &CertificateBytes, next: &NextCa) -> Option<LaterCommand> {
        let body = (present.as_bytes() == MARKER).then_some(next.certificate.as_bytes())?;
        codec::decode::<LaterCommand, { 4 * CertificateBytes::MAX }>(body).ok()
    }

    /// The fields of the `Command::AnnounceCa` that carries this command.
    pub(super) fn encode(&self) -> (CertificateBytes, NextCa) {
        let bytes = |bytes: &[u8]| CertificateBytes::new(bytes).expect("a later command has a few bytes");
        (bytes(MARKER), NextCa { certificate: bytes(&codec::encode(self)), cross_certificate: bytes(MARKER) })
    }

    /// The feature that must be enabled first.
    pub(super) fn required_feature(&self) -> &'static str {
        match self {
            LaterCommand::AdoptRegion { .. } | LaterCommand::ContinueRegion { .. } => feature::REGION_COPIES,
        }
    }

    /// The member that may propose it, besides the voters.
    pub(super) fn member(&self) -> NodeId {
        match self {
            LaterCommand::AdoptRegion { node, .. } | LaterCommand::ContinueRegion { node, .. } => *node,
        }
    }
}
