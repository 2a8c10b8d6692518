//! The context that the machine passes to a subsystem with each input, and the outbox for what the
//! subsystem wants done.

pub mod links;
mod raft_environment;
pub mod timers;
pub mod transmit;

use std::collections::VecDeque;
use std::net::SocketAddr;
use std::time::Duration;

use hivemind_types::ids::{BootNonce, NodeId, PublicKey};
use hivemind_types::keys::Keys;
use hivemind_types::problem::Finding;
use hivemind_types::rng::Rng;
use hivemind_types::settings::Settings;
use hivemind_types::time::Now;
use hivemind_types::wire::certificate_authority::CertificateBytes;

use self::links::Link;
use self::timers::{Timer, Timers};
pub use self::transmit::Recipient;
use self::transmit::Transmit;
use crate::protocol::frame::Channel;
use crate::protocol::message::MembershipMessage;
use crate::protocol::node_message::NodeMessage;

use crate::storage::Write;

/// Something that an operator may need to know. The driver logs and counts it.
#[derive(Clone, Debug, PartialEq, Eq)]
pub enum Report {
    /// A frame from the network was dropped.
    Dropped {
        /// The proven key of the sender.
        peer: PublicKey,
        /// Why it was dropped.
        reason: DropReason,
    },
    /// The node's phase changed. The text describes the new one.
    Phase(String),
    /// Two configs of one host have the same seq. The one with the larger hash wins.
    ConflictingConfig {
        /// The host whose configs conflict.
        node: NodeId,
    },
    /// Another node has a config of this host with a seq that this node has not used yet. This node
    /// continues above it.
    SeqJumped,
    /// Two nodes have different events at the same index.
    Fork {
        /// The other node, or this node itself if its control plane commits another event than
        /// voters signed before.
        with: NodeId,
    },
    /// A member reported to this node, the leader, that it cannot reach another member. Reported
    /// once per failure.
    FailureReported {
        /// The member that does not respond.
        suspect: NodeId,
        /// The member whose probes fail.
        reporter: NodeId,
    },
    /// A voter or learner does not follow the log of this node, the leader. Reported once per
    /// failure.
    NotFollowing {
        /// The voter or learner.
        node: NodeId,
    },
    /// This new node ignored a cluster state, because none of the voters that admitted it signed
    /// it.
    UntrustedClusterState {
        /// The key of the member that sent it.
        peer: PublicKey,
    },
    /// Two running processes use the same id. The copy is told to stop.
    DuplicateNode {
        /// The id of both processes.
        node: NodeId,
        /// The address of the process that keeps the id.
        original: SocketAddr,
        /// The address of the process on a copy of the data directory.
        copy: SocketAddr,
    },
    /// The cluster was recovered after it lost the majority of its voters, and this node follows
    /// the new generation.
    NewGeneration {
        /// The number of the generation.
        generation: u16,
        /// The changes that this node knew, and that the new generation does not contain, in words.
        /// Join tokens and the data of other Raft groups are only known to voters.
        discarded: Vec<String>,
        /// The certificate of a new CA, which the node must trust to reach the new voter.
        new_ca: Option<CertificateBytes>,
    },
    /// Another node says that the cluster was recovered, without a signature of the recovery key
    /// that this node knows.
    UnconfirmedRecovery {
        /// The key of the other node.
        peer: PublicKey,
    },
    /// A lasting problem began or ended.
    Problem {
        /// What is wrong.
        finding: Finding,
        /// Whether it is over.
        is_over: bool,
    },
    /// A limit was reached. Something was dropped or postponed.
    Limit(&'static str),
    /// An entry of the cache could not be read. The node rebuilds it.
    CacheDamaged(&'static str),
}

/// Why a frame from the network was dropped.
#[derive(Clone, Debug, PartialEq, Eq)]
pub enum DropReason {
    /// The bytes do not decode as a frame of this version.
    Wire(hivemind_types::error::WireError),
    /// The frame belongs to another cluster, generation or epoch tag.
    OtherCluster,
    /// The header names a member that has another key than the sender.
    KeyMismatch,
    /// The sender is not a member, and only members may send this message.
    NotAMember,
    /// The sender is a member of another neighborhood, so its key is unknown, and this message
    /// requires a known key.
    OutOfScope,
    /// The frame comes from an earlier start of its sender.
    StaleBoot,
    /// A correct node never sends this message, or its signature is wrong.
    Invalid(&'static str),
}

/// What the subsystems want done.
#[derive(Debug, Default)]
pub struct Outbox {
    /// Messages to send, in order.
    pub transmits: VecDeque<Transmit>,
    /// Writes that nothing waits for, in order.
    pub writes: Vec<Write>,
    /// Reports for the operator.
    pub reports: VecDeque<Report>,
}

/// What a subsystem may use while it handles an input.
pub struct Context<'a> {
    /// The time on both clocks.
    pub now: Now,
    /// This node's id, or [`NodeId::NONE`] before its first join is granted.
    pub node: NodeId,
    /// This start of the process.
    pub boot: BootNonce,
    /// The settings of the machine.
    pub settings: &'a Settings,
    /// This node's keys.
    pub keys: &'a dyn Keys,
    /// The source of all randomness.
    pub rng: &'a mut Rng,
    /// What the subsystem wants done.
    pub out: &'a mut Outbox,
    /// The timers of the machine.
    pub timers: &'a mut Timers,
}

impl Context<'_> {
    /// Sends a message to a member.
    #[inline]
    pub fn transmit(&mut self, to: NodeId, channel: Channel, message: impl Into<NodeMessage>) {
        self.transmit_to(Recipient::Node(to), channel, message);
    }

    /// Sends a message to any recipient.
    pub fn transmit_to(
        &mut self,
        to: Recipient,
        channel: Channel,
        message: impl Into<NodeMessage>,
    ) {
        self.out.transmits.push_back(Transmit {
            to,
            channel,
            message: message.into(),
        });
    }

    /// Pings a member. Its pong repeats `token`.
    pub fn ping(&mut self, to: NodeId, token: u64) {
        self.transmit(to, Channel::Datagram, MembershipMessage::Ping { token });
    }

    /// Sets a timer that fires after `delay`.
    #[inline]
    pub fn set_timer(&mut self, delay: Duration, timer: Timer) {
        self.timers.set(self.now.time + delay, timer);
    }

    /// Whether this node reads its input late. The silence of others then proves nothing.
    #[inline]
    pub fn is_late(&self) -> bool {
        self.timers.is_late(self.now.time)
    }

    /// What the transport has measured on the way to a member.
    #[inline]
    pub fn link(&self, node: NodeId) -> Link {
        self.timers.links.get(node)
    }

    /// Adds a report for the operator.
    pub fn report(&mut self, report: Report) {
        self.out.reports.push_back(report);
    }

    /// Reports that a frame from `peer` was dropped.
    pub fn report_dropped(&mut self, peer: PublicKey, reason: DropReason) {
        self.report(Report::Dropped { peer, reason });
    }

    /// Adds a write that nothing waits for.
    #[inline]
    pub fn write(&mut self, write: Write) {
        self.out.writes.push(write);
    }
}
