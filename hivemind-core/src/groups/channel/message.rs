//! Addresses the messages of the channel, and checks those that arrive.

use hivemind_membership::context::Context;
use hivemind_membership::protocol::frame::Channel;
use hivemind_membership::protocol::message::{GroupMessage, GroupOutcome, GroupRequest};
use hivemind_raft::{channel_for_size, map_message};
use hivemind_records::wire;
use serde::Serialize;

use crate::ids::{GroupId, NodeId, ProposalId};
use crate::node_message::batch::{Batch, BatchOutcome, Form};
use crate::node_message::channel::{BatchInquiry, Lane, Query, Request, Response};
use crate::node_message::{EncodedPeerMessage, Interest, NodeMessage};
use crate::time::Timestamp;
use crate::wire::codec;
use crate::wire::command::Proposal;

/// The maximum number of queries in one status request, so that its response is a small frame.
pub(super) const MAX_STATUS_QUERIES: usize = 1024;

/// The messages of a group as its replica sees them.
pub(crate) type BatchMessage = GroupMessage<Batch, BatchOutcome>;

pub(crate) trait ChannelMessage: Serialize + Sized {
    fn lane(&self) -> Lane;

    fn envelope(self, group: GroupId, requester: ProposalId) -> NodeMessage;

    /// `requester` is the id of any request of the node that asks.
    fn into_message(self, group: GroupId, requester: ProposalId) -> (Channel, NodeMessage) {
        let channel = match self.lane() {
            // One more byte names the kind of the message.
            Lane::Fast => channel_for_size(1 + codec::size(&self)),
            Lane::BehindBulk => Channel::Bulk,
        };
        (
            channel,
            self.envelope(
                group,
                ProposalId {
                    counter: 0,
                    ..requester
                },
            ),
        )
    }

    fn send(self, group: GroupId, requester: ProposalId, to: NodeId, ctx: &mut Context<'_>) {
        let (channel, message) = self.into_message(group, requester);
        ctx.transmit(to, channel, message);
    }
}

impl ChannelMessage for Request {
    fn lane(&self) -> Lane {
        match self {
            Request::AboutBatch(BatchInquiry { lane, .. }) | Request::AboutQueries { lane, .. } => {
                *lane
            }
            Request::Batch { .. }
            | Request::Compressed { .. }
            | Request::Queries(_)
            | Request::Receipt(_)
            | Request::Watch { .. }
            | Request::EndWatch(_) => Lane::Fast,
        }
    }

    fn envelope(self, group: GroupId, requester: ProposalId) -> NodeMessage {
        NodeMessage::Request {
            group,
            requester,
            request: self,
        }
    }
}

impl ChannelMessage for Response {
    fn lane(&self) -> Lane {
        match self {
            Response::BatchStatus { lane, .. } | Response::QueryStatuses { lane, .. } => *lane,
            Response::Outcomes { .. } | Response::Answers { .. } | Response::Leader(_) => {
                Lane::Fast
            }
        }
    }

    fn envelope(self, group: GroupId, requester: ProposalId) -> NodeMessage {
        NodeMessage::Response {
            group,
            requester,
            response: self,
        }
    }
}

/// Removes the first items, until they have `limit` bytes. Returns them with their size.
pub(super) fn take_frame<T>(
    items: &mut Vec<T>,
    limit: usize,
    size: impl Fn(&T) -> usize,
) -> (Vec<T>, usize) {
    let mut bytes = 0;
    let last = items.iter().position(|item| {
        bytes += size(item);
        bytes >= limit
    });
    let frame = match last {
        Some(last) => items.drain(..=last).collect(),
        None => std::mem::take(items),
    };
    (frame, bytes)
}

/// Whether a query should go to the leader. Each voter has its own wait queues, so waiters at
/// several voters would wake together.
pub(crate) fn is_about_wait_queue(group: GroupId, query: &Query) -> bool {
    !query.is_linearizable && wire::is_about_wait_queue(&query.request.body) && group.has_records()
}

/// Addresses a message of a replica. Those about a single command need no feature, and take the
/// usual channel.
pub(crate) fn wrap(
    group: GroupId,
    channel: Channel,
    message: BatchMessage,
) -> (Channel, NodeMessage) {
    match message {
        GroupMessage::Forward(Proposal {
            id,
            command:
                batch @ Batch {
                    form: Form::Many(_),
                    ..
                },
            ..
        }) => Request::Batch {
            number: id.counter,
            batch,
        }
        .into_message(group, id),
        GroupMessage::Outcome {
            id,
            outcome: BatchOutcome::Each(outcomes),
        } => Response::Outcomes {
            number: id.counter,
            outcomes,
        }
        .into_message(group, id),
        message => {
            let command = |batch: Batch| GroupRequest {
                credential: batch.credential(0).cloned(),
                body: batch.commands,
            };
            let outcome = |outcome| match outcome {
                BatchOutcome::Whole(outcome) => outcome,
                BatchOutcome::Each(_) => unreachable!("matched above"),
            };
            (
                channel,
                NodeMessage::Group {
                    group,
                    message: map_message(message, command, outcome),
                },
            )
        }
    }
}

/// A received message for one group.
pub(crate) enum Incoming {
    Replica(BatchMessage),
    Peer(EncodedPeerMessage),
    Interest(Interest),
    Request(ProposalId, Request),
    Response(ProposalId, Response),
}

impl From<GroupMessage<GroupRequest, GroupOutcome>> for Incoming {
    fn from(message: GroupMessage<GroupRequest, GroupOutcome>) -> Self {
        Incoming::Replica(map_message(message, Batch::from, BatchOutcome::Whole))
    }
}

impl Incoming {
    /// Whether any member may send it. The replica checks the sender of a peer message itself.
    pub(crate) fn is_open_to_members(&self) -> bool {
        match self {
            Incoming::Replica(message) => {
                matches!(
                    message,
                    GroupMessage::Forward(_)
                        | GroupMessage::ReadIndex { .. }
                        | GroupMessage::Query { .. }
                )
            }
            Incoming::Peer(_) | Incoming::Request(..) => true,
            Incoming::Interest(_) | Incoming::Response(..) => false,
        }
    }

    /// Checks the limits, and reverses [`wrap`]: batches and their outcomes become messages of the
    /// replica.
    ///
    /// # Errors
    /// The rule that the sender violated.
    pub(crate) fn checked(self) -> Result<Incoming, &'static str> {
        const MALFORMED: &str = "an invalid message about requests to a region";
        match self {
            Incoming::Request(id, request) => match request.decompressed().ok_or(MALFORMED)? {
                Request::Batch { batch, .. } if !batch.is_valid() => Err(MALFORMED),
                Request::AboutQueries { numbers, .. } if numbers.len() > MAX_STATUS_QUERIES => {
                    Err(MALFORMED)
                }
                Request::Batch {
                    number: counter,
                    batch,
                } => {
                    // The leader sets the time.
                    let proposal = Proposal {
                        id: ProposalId { counter, ..id },
                        time: Timestamp(0),
                        command: batch,
                    };
                    Ok(Incoming::Replica(GroupMessage::Forward(proposal)))
                }
                request => Ok(Incoming::Request(id, request)),
            },
            Incoming::Response(
                id,
                Response::Outcomes {
                    number: counter,
                    outcomes,
                },
            ) => {
                let id = ProposalId { counter, ..id };
                Ok(Incoming::Replica(GroupMessage::Outcome {
                    id,
                    outcome: BatchOutcome::Each(outcomes),
                }))
            }
            Incoming::Interest(Interest::Keys(keys)) if keys.len() > Interest::MAX_KEYS => {
                Err(MALFORMED)
            }
            other => Ok(other),
        }
    }
}
