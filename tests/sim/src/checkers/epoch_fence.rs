//! S6: a node accepts only resync messages from senders below its floor or with another epoch tag.

use hivemind_core::cluster_state::ClusterState;
use hivemind_core::frame::Header;
use hivemind_core::machine::Effect;

use super::{CheckContext, Invariant, Violation};
use crate::traffic::MessageKind;

/// What a frame did to its receiver.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub enum FrameEffect {
    /// No lasting change: the frame was dropped, or got a response.
    Ignored,
    /// The frame changed what the receiver knows, stores or wants.
    Accepted,
}

impl FrameEffect {
    /// Derives it from the effects of the frame.
    pub fn of(effects: &[Effect]) -> Self {
        let is_lasting = |effect: &Effect| match effect {
            // Any sign of life may change how far the view is trusted, but not its content.
            Effect::View { changed, .. } => {
                changed.everything || !changed.members.is_empty() || !changed.configs.is_empty()
            }
            Effect::Store { .. }
            | Effect::Applied { .. }
            | Effect::Desired { .. }
            | Effect::Order(_)
            | Effect::ReadOutput(_) => true,
            Effect::Send { .. } | Effect::Reply { .. } | Effect::Report(_) | Effect::Halt(_) => {
                false
            }
        };
        if effects.iter().any(is_lasting) {
            FrameEffect::Accepted
        } else {
            FrameEffect::Ignored
        }
    }
}

/// The checker of S6.
#[derive(Debug, Default)]
pub struct EpochFenceChecker {
    checked_frames: u64,
}

impl EpochFenceChecker {
    /// Returns whether a node with `cluster_state` must reject a frame of this sender.
    pub fn forbids(
        &self,
        cluster_state: &ClusterState,
        sender: &Header,
        kind: MessageKind,
    ) -> bool {
        if sender.cluster.is_none() || kind.is_allowed_across_histories() {
            return false;
        }
        let own = cluster_state.epoch();
        let has_other_history = sender.cluster != Some(cluster_state.cluster())
            || sender.epoch.generation != own.generation
            || sender.epoch.tag != own.tag;
        has_other_history
            || (sender.epoch.number < own.number && sender.index.next() < cluster_state.floor())
    }

    /// Returns the number of forbidden frames that were checked.
    pub fn checked_frames(&self) -> u64 {
        self.checked_frames
    }

    /// Checks what a [forbidden](Self::forbids) frame did.
    ///
    /// # Errors
    /// S6, if the frame was accepted.
    pub fn frame_handled(
        &mut self,
        at: CheckContext<'_>,
        cluster_state: &ClusterState,
        sender: &Header,
        kind: MessageKind,
        effect: FrameEffect,
    ) -> Result<(), Violation> {
        self.checked_frames += 1;
        match effect {
            FrameEffect::Ignored => Ok(()),
            FrameEffect::Accepted => {
                let details = format!(
                    "accepted {kind} from {} at {}-{}, although its own position is {} with floor {}",
                    sender.from,
                    sender.epoch,
                    sender.index,
                    cluster_state.position(),
                    cluster_state.floor()
                );
                Err(at.violation(Invariant::S6, details))
            }
        }
    }
}

#[cfg(test)]
mod tests {
    use hivemind_core::frame::LeaderHeartbeat;
    use hivemind_core::ids::{BootNonce, Index, NodeId, WriteId};
    use hivemind_core::message::{ConfigsMessage, EventsMessage};
    use hivemind_core::wire::event::{Event, LogEvent};
    use hivemind_core::{NodeFrame, NodeMessage};

    use super::*;
    use crate::checkers::test_history::{at, history, name};
    use crate::traffic::read_frame_kind;

    /// A history of three events, and a fourth one that removes the first two.
    fn compacted_state() -> ClusterState {
        let mut cluster_state = history(4).last().expect("begun").cluster_state.clone();
        cluster_state
            .apply(&LogEvent::new(
                Index(4),
                Default::default(),
                &Event::EpochAdvanced {
                    number: 1,
                    floor: Index(3),
                },
            ))
            .expect("a good event");
        cluster_state
    }

    fn from(index: u64, number: u32, tag: u64) -> Header {
        let cluster_state = compacted_state();
        let epoch = hivemind_core::ids::Epoch {
            number,
            tag,
            ..cluster_state.epoch()
        };
        let leader_heartbeat = LeaderHeartbeat::default();
        Header {
            cluster: Some(cluster_state.cluster()),
            epoch,
            from: NodeId::new(1, 2),
            boot: BootNonce(1),
            index: Index(index),
            chain: 0,
            leader_heartbeat,
            clock: 0,
        }
    }

    fn kind(message: NodeMessage) -> MessageKind {
        read_frame_kind(
            &NodeFrame {
                header: from(1, 0, 9),
                message,
            }
            .encode(),
        )
        .expect("our own frame")
        .1
    }

    #[test]
    fn an_accepted_config_from_another_history_is_found() {
        let mut fence = EpochFenceChecker::default();
        let cluster_state = compacted_state();
        let node = name("dns1");
        let request = kind(NodeMessage::Configs(ConfigsMessage::SeqRequest));
        for sender in [from(1, 0, 9), from(4, 1, 8)] {
            assert!(fence.forbids(&cluster_state, &sender, request));
            let stored = FrameEffect::of(&[Effect::Store {
                write_id: WriteId(1),
                writes: Vec::new(),
            }]);
            assert_eq!(
                fence
                    .frame_handled(at(&node), &cluster_state, &sender, request, stored)
                    .expect_err("accepted")
                    .invariant,
                Invariant::S6
            );
            fence
                .frame_handled(
                    at(&node),
                    &cluster_state,
                    &sender,
                    request,
                    FrameEffect::of(&[]),
                )
                .expect("dropped");
        }
    }

    #[test]
    fn senders_at_the_floor_and_resync_requests_are_allowed() {
        let fence = EpochFenceChecker::default();
        let cluster_state = compacted_state();
        assert!(!fence.forbids(
            &cluster_state,
            &from(2, 0, 9),
            kind(NodeMessage::Configs(ConfigsMessage::SeqRequest))
        ));
        assert!(!fence.forbids(
            &cluster_state,
            &from(1, 0, 9),
            kind(NodeMessage::Events(EventsMessage::ResyncRequest))
        ));
    }
}
