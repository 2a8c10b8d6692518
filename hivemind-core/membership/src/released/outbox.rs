//! Where an application finds the messages of a subsystem that it drives without a machine.

use std::collections::VecDeque;

use hivemind_types::ids::NodeId;

use super::message::Message;
use crate::context::transmit::{Recipient, Transmit};
use crate::context::{Context, Report};
use crate::protocol::frame::Channel;
use crate::storage::Write;

/// A message to send.
#[derive(Clone, Debug, PartialEq, Eq)]
pub struct OutgoingMessage {
    /// The node that gets it.
    pub to: Recipient,
    /// Datagram or stream.
    pub channel: Channel,
    /// The message without its header.
    pub message: Message,
}

/// What the subsystems want done.
#[derive(Debug, Default)]
pub struct Outbox {
    /// Messages to send, in order.
    pub sends: VecDeque<OutgoingMessage>,
    /// Writes that nothing waits for, in order.
    pub writes: Vec<Write>,
    /// Reports for the operator.
    pub reports: VecDeque<Report>,
}

impl Outbox {
    /// Drops a message that is newer than [`Message`]. Such an application could not pass it to a
    /// receiver either.
    pub(crate) fn push(
        &mut self,
        Transmit {
            to,
            channel,
            message,
        }: Transmit,
    ) {
        if let Some(message) = Message::with_bytes_of(message) {
            self.sends.push_back(OutgoingMessage {
                to,
                channel,
                message,
            });
        }
    }
}

impl Context<'_> {
    /// Sends a message to a member.
    pub fn send(&mut self, to: NodeId, channel: Channel, message: Message) {
        self.send_to(Recipient::Node(to), channel, message);
    }

    /// Sends a message to any recipient.
    pub fn send_to(&mut self, to: Recipient, channel: Channel, message: Message) {
        self.out.sends.push_back(OutgoingMessage {
            to,
            channel,
            message,
        });
    }
}
