//! Everything that one node can send to another.

pub mod backup;
pub mod batch;
pub mod channel;
mod clock;
pub mod comparison;
mod fork;
mod handover;
mod interest;
pub mod items;
pub mod ship;
mod site;
mod suspects;
pub mod symptoms;

use bytes::Bytes;
use hivemind_types::error::WireError;
use hivemind_types::ids::{GroupId, ProposalId};
use hivemind_types::wire::command::Outcome;
use hivemind_types::wire::control_operation::ControlOperation;
use serde::{Deserialize, Serialize};

use self::backup::BackupMessage;
use self::channel::{Request, Response};
pub use self::clock::ClockMessage;
use self::comparison::ComparisonMessage;
pub use self::fork::ForkMessage;
pub use self::handover::HandoverMessage;
pub use self::interest::Interest;
use self::ship::ShipMessage;
pub use self::site::SiteMessage;
pub use self::suspects::SuspectList;
use self::symptoms::SymptomsMessage;
use super::frame::{self, Channel, Header};
use super::message::{
    AdmissionMessage, ConfigsMessage, EventsMessage, GroupMessage, GroupOutcome, GroupRequest,
    MembershipMessage, ProblemsMessage, RunsMessage,
};

/// Messages of the control plane's Raft group.
pub type ControlGroupMessage = GroupMessage<ControlOperation, Outcome>;

/// The content of a frame. The position of a variant is its number in the encoding.
///
/// With `remote`, serde derives plain functions. `codec` implements the traits with them.
#[derive(Clone, Debug, PartialEq, Eq, Serialize, Deserialize)]
#[serde(remote = "Self", rename = "Message")]
pub enum NodeMessage {
    /// Joins, restarts and snapshots of the cluster state.
    Admission(AdmissionMessage),
    /// Failure detection.
    Membership(MembershipMessage),
    /// For the Raft group of the control plane.
    Control(ControlGroupMessage),
    /// Spreads the event log.
    Events(EventsMessage),
    /// Spreads the configs of hosts.
    Configs(ConfigsMessage),
    /// Lists the problems without their symptoms, and reports that a host has none.
    Problems(ProblemsMessage),
    /// For a Raft group other than the control plane's.
    Group {
        /// The Raft group that the message concerns.
        group: GroupId,
        /// A message of Raft, a request, or a response.
        message: GroupMessage<GroupRequest, GroupOutcome>,
    },
    /// Commands to hosts, and their results.
    Runs(RunsMessage),
    /// Compares the states of the voters of a group.
    Comparison {
        /// The Raft group that the message concerns.
        group: GroupId,
        /// The step of the comparison.
        message: ComparisonMessage,
    },
    /// Confirms the date after a jump of a clock.
    Clock(ClockMessage),
    /// Transfers the state of a state machine to its first voter.
    Handover {
        /// The Raft group that the message concerns.
        group: GroupId,
        /// A request for a chunk, or the chunk.
        message: HandoverMessage,
    },
    /// Transfers the backup of a region.
    Backup(BackupMessage),
    /// From a follower of a region to its leader.
    Interest {
        /// The Raft group that the message concerns.
        group: GroupId,
        /// The changes for which the follower's readers wait.
        interest: Interest,
    },
    /// Limits what crosses the link of a ship.
    Ship(ShipMessage),
    /// Reports and lists problems.
    Symptoms(SymptomsMessage),
    /// Names the members whose ports a subscriber should probe.
    Suspects(SuspectList),
    /// Proves a fork of the event log.
    Fork(ForkMessage),

    // Add variants here. The remaining ones have no number: `codec` encodes them as others.
    /// Finds out which sites are reachable.
    #[serde(skip)]
    Site(SiteMessage),
    /// About the disks and replicas of the voters of a region.
    #[serde(skip)]
    Peer {
        /// The Raft group that the message concerns.
        group: GroupId,
        /// Identifies the sending process. Its counter is 0.
        sender: ProposalId,
        /// The content, which stays encoded until it is needed.
        message: EncodedPeerMessage,
    },
    /// From any node to a voter of a group.
    #[serde(skip)]
    Request {
        /// The Raft group that the message concerns.
        group: GroupId,
        /// Identifies the process that sends the request. Its counter is 0.
        requester: ProposalId,
        /// Commands, queries, or a request for their status.
        request: Request,
    },
    /// From a voter to the sender of a [`NodeMessage::Request`].
    #[serde(skip)]
    Response {
        /// The Raft group that the message concerns.
        group: GroupId,
        /// Identifies the process that sends the request. Its counter is 0.
        requester: ProposalId,
        /// Outcomes, responses, or statuses.
        response: Response,
    },
}

impl From<AdmissionMessage> for NodeMessage {
    fn from(message: AdmissionMessage) -> Self {
        NodeMessage::Admission(message)
    }
}

impl From<MembershipMessage> for NodeMessage {
    fn from(message: MembershipMessage) -> Self {
        NodeMessage::Membership(message)
    }
}

impl From<EventsMessage> for NodeMessage {
    fn from(message: EventsMessage) -> Self {
        NodeMessage::Events(message)
    }
}

impl From<ConfigsMessage> for NodeMessage {
    fn from(message: ConfigsMessage) -> Self {
        NodeMessage::Configs(message)
    }
}

impl From<RunsMessage> for NodeMessage {
    fn from(message: RunsMessage) -> Self {
        NodeMessage::Runs(message)
    }
}

/// A decoded frame.
#[derive(Clone, Debug, PartialEq, Eq)]
pub struct NodeFrame {
    /// What the sender says about itself.
    pub header: Header,
    /// The content, for one subsystem.
    pub message: NodeMessage,
}

impl NodeFrame {
    /// The bytes to send: the protocol version, the header and the message.
    pub fn encode(&self) -> Bytes {
        frame::encode(&self.header, &self.message)
    }

    /// Decodes a frame that has arrived over `channel`.
    ///
    /// # Errors
    /// [`WireError`] if the frame is invalid. The sender is at fault.
    pub fn decode(bytes: &[u8], channel: Channel) -> Result<NodeFrame, WireError> {
        let (header, message) = frame::decode(bytes, channel)?;
        Ok(NodeFrame { header, message })
    }
}

/// A message between the voters of a region, which only `hivemind-core` can decode.
///
/// A response can have megabytes of records. So it passes the machine as bytes, and the workers of
/// the replicas convert it.
#[derive(Clone, Debug, PartialEq, Eq)]
pub struct EncodedPeerMessage(pub Bytes);
