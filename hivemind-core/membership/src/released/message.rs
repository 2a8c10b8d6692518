//! Frames and messages as released applications see them. Disguised messages stay disguised here.

use bytes::Bytes;
use hivemind_types::error::WireError;
use hivemind_types::ids::GroupId;
use hivemind_types::wire::codec;
use hivemind_types::wire::command::{Command, Outcome};
use serde::{Deserialize, Serialize};

use crate::protocol::frame::{self, Channel, Header};
use crate::protocol::message::{
    AdmissionMessage, ConfigsMessage, EventsMessage, GroupMessage, GroupOutcome, GroupRequest,
    MembershipMessage, ProblemsMessage, RunsMessage,
};
use crate::protocol::node_message::NodeMessage;

/// The content of a frame.
#[derive(Clone, Debug, PartialEq, Eq, Serialize, Deserialize)]
pub enum Message {
    /// Joining the cluster, or returning to it after a restart.
    Admission(AdmissionMessage),
    /// Failure detection and failure reports.
    Membership(MembershipMessage),
    /// The control plane's Raft group, with its proposals and reads.
    Control(ControlMessage),
    /// Distribution of the event log.
    Events(EventsMessage),
    /// Distribution of the hosts' configs.
    Configs(ConfigsMessage),
    /// Lasting problems of the members.
    Problems(ProblemsMessage),
    /// Any other Raft group.
    Group {
        /// The group.
        group: GroupId,
        /// The message. Only the group's state machine knows the content of commands and results.
        message: GroupMessage<GroupRequest, GroupOutcome>,
    },
    /// Commands to hosts, and their results.
    Runs(RunsMessage),
}

/// Messages of the control plane's Raft group.
pub type ControlMessage = GroupMessage<Command, Outcome>;

impl Message {
    /// `None` if the message, its operation or its refusal is newer than these types.
    pub(super) fn with_bytes_of(message: NodeMessage) -> Option<Message> {
        Some(match message {
            NodeMessage::Admission(message) => Message::Admission(message),
            NodeMessage::Membership(message) => Message::Membership(message),
            NodeMessage::Events(message) => Message::Events(message),
            NodeMessage::Configs(message) => Message::Configs(message),
            NodeMessage::Problems(message) => Message::Problems(message),
            NodeMessage::Runs(message) => Message::Runs(message),
            NodeMessage::Group { group, message } => Message::Group { group, message },
            other => {
                codec::decode::<_, { super::MAX_DECODED_BYTES }>(&codec::encode(&other)).ok()?
            }
        })
    }
}

/// A decoded frame.
#[derive(Clone, Debug, PartialEq, Eq)]
pub struct Frame {
    /// Information about the sender.
    pub header: Header,
    /// The content of the frame.
    pub message: Message,
}

impl Frame {
    /// Encodes the frame.
    pub fn encode(&self) -> Bytes {
        frame::encode(&self.header, &self.message)
    }

    /// Decodes a frame that was received over `channel`.
    ///
    /// # Errors
    /// [`WireError`] if the frame is invalid. The sender is at fault.
    pub fn decode(bytes: &[u8], channel: Channel) -> Result<Frame, WireError> {
        let (header, message) = frame::decode(bytes, channel)?;
        Ok(Frame { header, message })
    }
}
