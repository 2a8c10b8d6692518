//! Everything that one node can send to another, as one open enum.

pub(crate) mod backup;
pub(crate) mod batch;
pub(crate) mod channel;
mod clock;
pub(crate) mod comparison;
pub(crate) mod copy_report;
mod handover;
mod interest;
pub(crate) mod items;
mod peer;
pub(crate) mod ship;
mod site;
pub(crate) mod symptoms;

use bytes::Bytes;
use serde::{Deserialize, Serialize};

use self::backup::BackupMessage;
use self::channel::{Request, Response};
pub(crate) use self::clock::ClockMessage;
use self::comparison::ComparisonMessage;
pub(crate) use self::handover::HandoverMessage;
pub(crate) use self::interest::Interest;
pub(crate) use self::peer::{EncodedPeerMessage, PeerMessage};
use self::ship::ShipMessage;
pub(crate) use self::site::SiteMessage;
use self::symptoms::SymptomsMessage;
use crate::control_outcome::ControlOutcome;
use crate::error::WireError;
use crate::frame::{self, Channel, Header};
use crate::ids::{GroupId, ProposalId};
use crate::message::{
    AdmissionMessage, ConfigsMessage, EventsMessage, GroupMessage, GroupOutcome, GroupRequest,
    MembershipMessage, ProblemsMessage, RunsMessage,
};
use crate::wire::control_operation::ControlOperation;

/// Messages of the control plane's Raft group.
pub(crate) type ControlGroupMessage = GroupMessage<ControlOperation, ControlOutcome>;

/// The content of a frame. The place of a variant is its number in the encoding.
///
/// With `remote`, serde derives plain functions. The module `released` adds its disguises to them,
/// and implements the traits.
#[derive(Clone, Debug, PartialEq, Eq, Serialize, Deserialize)]
#[serde(remote = "Self", rename = "Message")]
pub(crate) enum NodeMessage {
    Admission(AdmissionMessage),
    Membership(MembershipMessage),
    Control(ControlGroupMessage),
    Events(EventsMessage),
    Configs(ConfigsMessage),
    Problems(ProblemsMessage),
    /// For a Raft group other than the control plane's.
    Group {
        group: GroupId,
        message: GroupMessage<GroupRequest, GroupOutcome>,
    },
    Runs(RunsMessage),
    Comparison {
        group: GroupId,
        message: ComparisonMessage,
    },
    Clock(ClockMessage),
    Handover {
        group: GroupId,
        message: HandoverMessage,
    },
    Backup(BackupMessage),
    Interest {
        group: GroupId,
        interest: Interest,
    },
    Ship(ShipMessage),
    Symptoms(SymptomsMessage),

    // Add variants here. The remaining ones have no number: the module `released` disguises them.
    #[serde(skip)]
    Site(SiteMessage),
    /// `sender` names a process, like `asker` below. Its counter is 0.
    #[serde(skip)]
    Peer {
        group: GroupId,
        sender: ProposalId,
        message: EncodedPeerMessage,
    },
    #[serde(skip)]
    Request {
        group: GroupId,
        asker: ProposalId,
        request: Request,
    },
    #[serde(skip)]
    Response {
        group: GroupId,
        asker: ProposalId,
        response: Response,
    },
}

/// A decoded frame.
pub(crate) struct NodeFrame {
    pub(crate) header: Header,
    pub(crate) message: NodeMessage,
}

impl NodeFrame {
    pub(crate) fn encode(&self) -> Bytes {
        frame::encode(&self.header, &self.message)
    }

    /// # Errors
    /// [`WireError`] if the frame is invalid. The sender is at fault.
    pub(crate) fn decode(bytes: &[u8], channel: Channel) -> Result<NodeFrame, WireError> {
        let (header, message) = frame::decode(bytes, channel)?;
        Ok(NodeFrame { header, message })
    }
}
