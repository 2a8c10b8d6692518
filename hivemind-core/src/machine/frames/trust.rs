//! Decides how far a node trusts a frame, by its sender, its message and the node's own phase.
//!
//! The connection proves the key of the sender, and the header claims an id. The receiver compares
//! both with the cluster state, which yields a [`Sender`]. [`classify`] then has the whole rule,
//! and no side effects. Only the frames of current members reach all subsystems.

use hivemind_membership::protocol::message::{
    AdmissionMessage, ConfigsMessage, EventsMessage, MembershipMessage,
};

use crate::ids::NodeId;
use crate::machine::Phase;
use crate::node_message::NodeMessage;

/// Who sent a frame, as far as this node can tell.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub(super) enum Sender {
    /// Not identified, because the message [needs no membership](MessageKind::needs_no_membership).
    Anyone,
    /// This node knows no members, because it has not joined yet or has lost its cache.
    Unverifiable,
    /// A node that has no id yet. Its key belongs to this member if its join is committed, and only
    /// the grant has not arrived.
    Joiner(Option<NodeId>),
    /// Not a member, and without newer events than this node. So its membership has ended.
    Former,
    /// Not a known member, but with newer events than this node. It may have joined since.
    Newer,
    /// A process with the id and key of this node.
    ThisNode,
    /// A member that lacks events which were compacted. Its messages may follow from an outdated
    /// cluster state.
    Outdated,
    /// A current member. If it is in another neighborhood, the peer table has already dropped each
    /// message that needs a verified key.
    Member,
}

/// The classes of messages that [`classify`] tells apart.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub(super) enum MessageKind {
    Fork,
    JoinRequest,
    JoinResponse,
    ChunkRequest,
    /// A request to resume a membership, or for a new snapshot.
    ResumeRequest,
    ResumeResponse,
    Snapshot,
    Pull,
    /// Events, or the notice that they were compacted.
    PullResponse,
    Ping,
    Pong,
    /// The config of the sender itself.
    OwnConfig,
    Other,
}

impl MessageKind {
    /// `from` is the id that the sender claims.
    pub(super) fn of(message: &NodeMessage, from: NodeId) -> Self {
        match message {
            NodeMessage::Fork(_) => Self::Fork,
            NodeMessage::Admission(AdmissionMessage::Join(_)) => Self::JoinRequest,
            NodeMessage::Admission(
                AdmissionMessage::Granted { .. }
                | AdmissionMessage::Refused { .. }
                | AdmissionMessage::RetryLater { .. }
                | AdmissionMessage::GrantExpired { .. }
                | AdmissionMessage::Redirect { .. }
                | AdmissionMessage::SnapshotChunk { .. },
            ) => Self::JoinResponse,
            NodeMessage::Admission(AdmissionMessage::SnapshotChunkRequest { .. }) => {
                Self::ChunkRequest
            }
            NodeMessage::Admission(AdmissionMessage::Resume { .. })
            | NodeMessage::Events(EventsMessage::ResyncRequest) => Self::ResumeRequest,
            NodeMessage::Admission(AdmissionMessage::ResumeResponse { .. }) => Self::ResumeResponse,
            NodeMessage::Events(EventsMessage::Snapshot(_)) => Self::Snapshot,
            NodeMessage::Events(EventsMessage::Pull { .. }) => Self::Pull,
            NodeMessage::Events(
                EventsMessage::PullResponse(_) | EventsMessage::Compacted { .. },
            ) => Self::PullResponse,
            NodeMessage::Membership(MembershipMessage::Ping { .. }) => Self::Ping,
            NodeMessage::Membership(MembershipMessage::Pong { .. }) => Self::Pong,
            NodeMessage::Configs(ConfigsMessage::Offer { entry, .. }) if entry.member == from => {
                Self::OwnConfig
            }
            _ => Self::Other,
        }
    }

    /// Whether the message comes from or goes to a node that need not be a member. Its handler
    /// verifies it.
    pub(super) fn needs_no_membership(self) -> bool {
        matches!(
            self,
            Self::Fork | Self::JoinRequest | Self::JoinResponse | Self::ChunkRequest
        )
    }
}

/// What the node does with a frame.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub(super) enum Verdict {
    /// Passes the message to its subsystem, as one of the member that the header names.
    Dispatch,
    /// Passes the message to admission or to the fork monitor, which verify it themselves.
    Verify,
    /// Only responds to the ping. Otherwise, the sender would report this node as failed.
    RespondToPing,
    /// Only records that this member is alive.
    RecordPong(NodeId),
    /// Keeps the frame until the join of its sender arrives.
    Defer,
    /// Requests a new snapshot for this node.
    Resync,
    /// Tells the sender to request a new snapshot, and responds if the message is a ping.
    DemandResync,
    /// Drops the message without a report: a correct node can send it.
    Ignore,
    /// Drops the frame, and reports that its sender is not a member.
    Reject,
    /// The same, and tells the sender that its membership has ended.
    RejectAndNotify,
}

/// Decides what a node in `phase` does with a frame. `is_degraded`: the node hears no leader. The
/// first row that matches applies.
pub(super) fn classify(
    sender: Sender,
    message: MessageKind,
    phase: Phase,
    is_degraded: bool,
) -> Verdict {
    use MessageKind::{
        ChunkRequest, Fork, JoinRequest, JoinResponse, OwnConfig, Ping, Pong, Pull, PullResponse,
        ResumeRequest, ResumeResponse, Snapshot,
    };
    use Sender::{Anyone, Former, Joiner, Member, Newer, Outdated, ThisNode, Unverifiable};

    match (sender, message, phase) {
        (Anyone, Fork | JoinRequest | JoinResponse, _) => Verdict::Verify,
        // Only a member has a snapshot that it may serve.
        (Anyone, ChunkRequest, Phase::Member) => Verdict::Verify,
        (Anyone, _, _) => Verdict::Ignore,

        // Without a cluster state, the node accepts only what it has asked for, and pings.
        (Unverifiable, ResumeResponse | Snapshot, _) => Verdict::Verify,
        (Unverifiable, Ping, _) => Verdict::RespondToPing,
        (Unverifiable, _, _) => Verdict::Reject,

        // The members already probe a joiner whose grant is still on its way.
        (Joiner(Some(node)), Pong, _) => Verdict::RecordPong(node),
        (Joiner(_), _, _) => Verdict::Reject,

        // The other members decide which of the two processes keeps the identity.
        (ThisNode, _, _) => Verdict::Ignore,

        // All members that this node knew may have joined again under new ids, so the response to
        // its request can come from an unknown sender.
        (Former | Newer, ResumeResponse, _) => Verdict::Verify,
        (Former | Newer, Snapshot, Phase::Member | Phase::Resyncing) => Verdict::Verify,
        // Only a member can tell that another membership has ended.
        (Former, _, Phase::Member) => Verdict::RejectAndNotify,
        (Former, _, _) => Verdict::Reject,

        // The voters that this node knows are outdated, so it cannot verify the events.
        (Newer, PullResponse, Phase::Member) if is_degraded => Verdict::Resync,
        (Newer, Ping, _) => Verdict::RespondToPing,
        // The subsystem keeps the config until it can verify the signature.
        (Newer, OwnConfig, Phase::Member) => Verdict::Dispatch,
        (Newer, _, _) => Verdict::Defer,

        (Member | Outdated, ResumeResponse | Snapshot, _) => Verdict::Verify,
        (Member | Outdated, ResumeRequest, Phase::Member) => Verdict::Verify,
        // The response says that the events were compacted.
        (Outdated, Pull, Phase::Member) => Verdict::Dispatch,
        (Outdated, _, Phase::Member) => Verdict::DemandResync,
        (Member, _, Phase::Member) => Verdict::Dispatch,
        // Until its own membership is confirmed, the node only shows that it is alive.
        (Member | Outdated, Ping, _) => Verdict::RespondToPing,
        (Member | Outdated, _, _) => Verdict::Ignore,
    }
}

#[cfg(test)]
mod tests {
    use super::MessageKind::{
        Other, OwnConfig, Ping, Pong, Pull, PullResponse, ResumeRequest, ResumeResponse, Snapshot,
    };
    use super::*;

    const NODE: NodeId = NodeId::new(1, 2);
    const PHASES: [Phase; 6] = [
        Phase::Starting,
        Phase::Joining,
        Phase::Resuming,
        Phase::Member,
        Phase::Resyncing,
        Phase::Stopped,
    ];
    /// The messages whose sender is identified.
    const MESSAGES: [MessageKind; 9] = [
        ResumeRequest,
        ResumeResponse,
        Snapshot,
        Pull,
        PullResponse,
        Ping,
        Pong,
        OwnConfig,
        Other,
    ];

    /// The messages of a sender that get a verdict.
    fn messages_with(verdict: Verdict, sender: Sender, phase: Phase) -> Vec<MessageKind> {
        MESSAGES
            .into_iter()
            .filter(|message| classify(sender, *message, phase, false) == verdict)
            .collect()
    }

    #[test]
    fn each_sender_reaches_only_its_handlers() {
        let of_member = [Pull, PullResponse, Ping, Pong, OwnConfig, Other];
        let responses = [ResumeResponse, Snapshot];
        let admission = [ResumeRequest, ResumeResponse, Snapshot];
        let rows: [(Sender, &[MessageKind], &[MessageKind]); 9] = [
            (Sender::Member, &of_member, &admission),
            (Sender::Outdated, &[Pull], &admission),
            (Sender::Newer, &[OwnConfig], &responses),
            (Sender::Former, &[], &responses),
            (Sender::Unverifiable, &[], &responses),
            (Sender::Joiner(Some(NODE)), &[], &[]),
            (Sender::Joiner(None), &[], &[]),
            (Sender::ThisNode, &[], &[]),
            (Sender::Anyone, &[], &[]),
        ];
        for (sender, dispatched, verified) in rows {
            assert_eq!(
                messages_with(Verdict::Dispatch, sender, Phase::Member),
                dispatched,
                "{sender:?}"
            );
            assert_eq!(
                messages_with(Verdict::Verify, sender, Phase::Member),
                verified,
                "{sender:?}"
            );
            for phase in PHASES.into_iter().filter(|phase| *phase != Phase::Member) {
                assert_eq!(
                    messages_with(Verdict::Dispatch, sender, phase),
                    [],
                    "{sender:?} {phase:?}"
                );
            }
        }
    }

    #[test]
    fn a_possible_member_gets_a_response_to_its_ping_in_each_phase() {
        for phase in PHASES {
            for sender in [
                Sender::Unverifiable,
                Sender::Newer,
                Sender::Outdated,
                Sender::Member,
            ] {
                let verdict = classify(sender, Ping, phase, false);
                assert!(
                    matches!(
                        verdict,
                        Verdict::RespondToPing | Verdict::DemandResync | Verdict::Dispatch
                    ),
                    "{sender:?} {phase:?}: {verdict:?}"
                );
            }
        }
    }

    #[test]
    fn a_joiner_can_only_show_that_it_is_alive() {
        for phase in PHASES {
            assert_eq!(
                messages_with(Verdict::RecordPong(NODE), Sender::Joiner(Some(NODE)), phase),
                [Pong]
            );
            assert_eq!(
                messages_with(Verdict::Reject, Sender::Joiner(None), phase),
                MESSAGES
            );
        }
    }

    #[test]
    fn only_a_member_without_a_leader_resyncs_for_an_unknown_sender() {
        let verdict =
            |phase, is_degraded| classify(Sender::Newer, PullResponse, phase, is_degraded);
        assert_eq!(verdict(Phase::Member, true), Verdict::Resync);
        assert_eq!(verdict(Phase::Member, false), Verdict::Defer);
        assert_eq!(verdict(Phase::Resuming, true), Verdict::Defer);
    }
}
