//! A Byzantine member: it forges messages, within the limits of a node that has only its own key.
//!
//! It alters, invents, forks and replays events, and forges configs. It can omit, repeat or corrupt
//! what others signed. What a node says about itself is not changed, because a member may say
//! anything about itself.

use std::collections::VecDeque;

use bytes::Bytes;
use hivemind_core::frame::{Channel, Header};
use hivemind_core::ids::{NodeId, Seq};
use hivemind_core::keys::Keys;
use hivemind_core::message::{ConfigsMessage, EventBatch, EventsMessage};
use hivemind_core::rng::Rng;
use hivemind_core::wire::event::{Checkpoint, Event, LeaveReason, LogEvent};
use hivemind_core::wire::host_config::{HeldConfig, SignedConfig};
use hivemind_core::{NodeFrame, NodeMessage};

use crate::sim_keys::SimKeys;

/// Number of frames kept for replay.
const REPLAY_FRAMES: usize = 16;
/// One suitable frame in this many is not altered.
const UNCHANGED_ONE_IN: u64 = 3;
/// One header in this many claims another history.
const FORKED_ONE_IN: u64 = 16;

/// The state of a Byzantine member.
#[derive(Clone, Debug)]
pub struct ByzantineMember {
    rng: Rng,
    sent: VecDeque<(Channel, Bytes)>,
}

/// The frames that are sent instead of one genuine frame.
#[derive(Clone, Debug, PartialEq, Eq)]
pub struct TamperedFrames {
    /// The frames, in order, for the channel of the genuine frame.
    pub frames: Vec<Bytes>,
    /// Number of forged frames among them.
    pub forged_count: u64,
}

impl ByzantineMember {
    /// Creates a Byzantine member that draws its forgeries from `rng`.
    pub fn new(rng: Rng) -> Self {
        ByzantineMember {
            rng,
            sent: VecDeque::new(),
        }
    }

    /// Returns what is sent instead of a genuine frame of the owner of `keys`.
    pub fn tamper(&mut self, keys: &SimKeys, channel: Channel, bytes: Bytes) -> TamperedFrames {
        let Ok(mut frame) = NodeFrame::decode(&bytes, channel) else {
            return TamperedFrames {
                frames: vec![bytes],
                forged_count: 0,
            };
        };
        let mut result = TamperedFrames {
            frames: Vec::new(),
            forged_count: 0,
        };
        if let Some(earlier) = self.replay(channel, &frame) {
            result.frames.push(earlier);
            result.forged_count += 1;
        }
        let should_alter = self.rng.below(UNCHANGED_ONE_IN) > 0;
        let is_altered =
            should_alter && self.alter_message(keys, &frame.header.clone(), &mut frame.message);
        let is_forked = self.rng.below(FORKED_ONE_IN) == 0;
        if is_forked {
            frame.header.chain ^= 1;
        }
        if is_altered || is_forked {
            result.frames.push(frame.encode());
            result.forged_count += 1;
        } else {
            result.frames.push(bytes);
        }
        // A forged frame that exceeds a size limit is dropped, because a real attacker could not
        // send it either.
        result
            .frames
            .retain(|frame| NodeFrame::decode(frame, channel).is_ok());
        result
    }

    /// Returns an earlier frame with events or configs to send again, and keeps this one for later.
    fn replay(&mut self, channel: Channel, frame: &NodeFrame) -> Option<Bytes> {
        if !matches!(
            frame.message,
            NodeMessage::Events(_) | NodeMessage::Configs(_)
        ) {
            return None;
        }
        let candidates: Vec<Bytes> = self
            .sent
            .iter()
            .filter(|(sent_on, _)| *sent_on == channel)
            .map(|(_, bytes)| bytes.clone())
            .collect();
        if self.sent.len() == REPLAY_FRAMES {
            self.sent.pop_front();
        }
        self.sent.push_back((channel, frame.encode()));
        if self.rng.below(4) > 0 {
            return None;
        }
        self.rng.sample(&candidates, 1).pop()
    }

    fn alter_message(
        &mut self,
        keys: &SimKeys,
        header: &Header,
        message: &mut NodeMessage,
    ) -> bool {
        match message {
            NodeMessage::Events(
                EventsMessage::Push(batch) | EventsMessage::PullResponse(batch),
            ) => self.alter_events(keys, header, batch),
            NodeMessage::Configs(ConfigsMessage::Offer { entry, root: _ }) => {
                self.forge_config(keys, header.from, entry)
            }
            NodeMessage::Configs(ConfigsMessage::Batch { configs, .. }) => {
                let index = self.rng.below(configs.len() as u64) as usize;
                configs
                    .get_mut(index)
                    .is_some_and(|held| self.forge_config(keys, header.from, held))
            }
            _ => false,
        }
    }

    fn alter_events(&mut self, keys: &SimKeys, header: &Header, batch: &mut EventBatch) -> bool {
        let evicted = NodeId::new(1, 1 + self.rng.below(100));
        let fake_event = Event::Left {
            node: evicted,
            reason: LeaveReason::Evicted,
            listed: Vec::new(),
        };
        let Some(last) = batch.events.last().cloned() else {
            return false;
        };
        match self.rng.below(3) {
            // Replace an event, and keep the genuine checkpoint.
            0 => {
                let index = self.rng.below(batch.events.len() as u64) as usize;
                batch.events[index] =
                    LogEvent::new(batch.events[index].index, Default::default(), &fake_event);
            }
            // Add an event, with a forged checkpoint.
            1 => {
                let invented = LogEvent::new(last.index.next(), Default::default(), &fake_event);
                let checkpoint = batch.checkpoints.last().map(|genuine| {
                    let chain = invented.chain_after(&genuine.chain);
                    self.sign_checkpoint(
                        keys,
                        header,
                        Checkpoint {
                            index: invented.index,
                            chain,
                            ..genuine.clone()
                        },
                    )
                });
                batch.events.push(invented);
                batch.checkpoints.extend(checkpoint);
            }
            // Fork the history: replace the last event, with a checkpoint that matches.
            _ => {
                let forked = LogEvent::new(last.index, Default::default(), &fake_event);
                if let Some(genuine) = batch.checkpoints.pop() {
                    let chain = forked.chain_after(&genuine.chain);
                    let checkpoint =
                        self.sign_checkpoint(keys, header, Checkpoint { chain, ..genuine });
                    batch.checkpoints.push(checkpoint);
                }
                *batch.events.last_mut().expect("it is not empty") = forked;
            }
        }
        true
    }

    /// Signs a checkpoint with the Byzantine member's own key, in the name of a voter or its own.
    fn sign_checkpoint(
        &mut self,
        keys: &SimKeys,
        header: &Header,
        mut checkpoint: Checkpoint,
    ) -> Checkpoint {
        if self.rng.below(2) == 0 {
            checkpoint.voter = header.from;
        }
        checkpoint.signature = keys.sign(&checkpoint.signed_digest());
        checkpoint
    }

    /// Changes another host's config. A member may publish its own config as it likes.
    fn forge_config(&mut self, keys: &SimKeys, own: NodeId, held: &mut HeldConfig) -> bool {
        if held.member == own {
            return false;
        }
        let mut config = held.config.config.clone();
        config.seq = Seq(config.seq.0 + self.rng.below(1000));
        config.sections.pop();
        held.config = match self.rng.below(3) {
            // Signed with the wrong key.
            0 => SignedConfig::new(config, keys),
            // With the genuine signature of other content.
            1 => SignedConfig {
                config,
                signature: held.config.signature,
            },
            // The member's own config, presented as the other host's.
            _ => {
                config.node = own;
                SignedConfig::new(config, keys)
            }
        };
        true
    }
}

#[cfg(test)]
mod tests {
    use hivemind_core::frame::LeaderHeartbeat;
    use hivemind_core::ids::{BootNonce, ClusterId, Digest256, Epoch, Index};
    use hivemind_core::wire::host_config::HostConfig;

    use super::*;

    fn header() -> Header {
        Header {
            cluster: Some(ClusterId(7)),
            epoch: Epoch {
                generation: 1,
                number: 1,
                tag: 9,
            },
            from: NodeId::new(1, 5),
            boot: BootNonce::new(1, 9),
            index: Index(7),
            chain: 5,
            leader_heartbeat: LeaderHeartbeat { term: 1, count: 2 },
            clock: 0,
        }
    }

    fn frame(message: NodeMessage) -> Bytes {
        NodeFrame {
            header: header(),
            message,
        }
        .encode()
    }

    fn push() -> Bytes {
        let voter = SimKeys::new(1, 1);
        let event = LogEvent::new(
            Index(7),
            Default::default(),
            &Event::Restarted {
                node: NodeId::new(1, 3),
            },
        );
        let epoch = header().epoch;
        let chain = event.chain_after(&Digest256::default());
        let signature = voter.sign(&Checkpoint::digest(
            ClusterId(7),
            epoch,
            Index(7),
            &chain,
            NodeId::new(1, 1),
        ));
        let checkpoint = Checkpoint {
            cluster: ClusterId(7),
            epoch,
            index: Index(7),
            chain,
            voter: NodeId::new(1, 1),
            signature,
        };
        frame(NodeMessage::Events(EventsMessage::Push(EventBatch {
            events: vec![event],
            checkpoints: vec![checkpoint],
        })))
    }

    #[test]
    fn forged_events_have_no_valid_signature_of_a_voter() {
        let keys = SimKeys::new(1, 5);
        let mut member = ByzantineMember::new(Rng::new(3));
        let mut forged_count = 0;
        let genuine = NodeFrame::decode(&push(), Channel::Ordered)
            .expect("our own frame")
            .message;
        for _ in 0..200 {
            let result = member.tamper(&keys, Channel::Ordered, push());
            forged_count += result.forged_count;
            for bytes in result.frames {
                let message = NodeFrame::decode(&bytes, Channel::Ordered)
                    .expect("a forged frame is well formed")
                    .message;
                let NodeMessage::Events(EventsMessage::Push(batch)) = &message else {
                    panic!("another kind: {message:?}")
                };
                let mut chain = Digest256::default();
                let mut proven = false;
                for event in &batch.events {
                    chain = event.chain_after(&chain);
                    proven = batch.checkpoints.iter().any(|checkpoint| {
                        checkpoint.chain == chain
                            && keys.verify(
                                &SimKeys::new(1, 1).public(),
                                &checkpoint.signed_digest(),
                                &checkpoint.signature,
                            )
                    });
                }
                assert_eq!(proven, message == genuine, "{message:?}");
            }
        }
        assert!(forged_count > 100, "{forged_count}");
    }

    #[test]
    fn forged_configs_have_no_valid_signature_of_their_host() {
        let host = SimKeys::new(1, 3);
        let keys = SimKeys::new(1, 5);
        let mut member = ByzantineMember::new(Rng::new(3));
        let config = HostConfig {
            node: NodeId::new(1, 3),
            seq: Seq(4),
            sections: Vec::new(),
        };
        let genuine = HeldConfig {
            member: config.node,
            config: SignedConfig::new(config, &host),
        };
        let mut forged_count = 0;
        for _ in 0..200 {
            for bytes in member
                .tamper(
                    &keys,
                    Channel::Bulk,
                    frame(NodeMessage::Configs(ConfigsMessage::Offer {
                        entry: genuine.clone(),
                        root: NodeId::NONE,
                    })),
                )
                .frames
            {
                let message = NodeFrame::decode(&bytes, Channel::Bulk)
                    .expect("a forged frame is well formed")
                    .message;
                let NodeMessage::Configs(ConfigsMessage::Offer { entry: held, .. }) = message
                else {
                    panic!("another kind")
                };
                assert_eq!(
                    held.config.is_signed_by(&host.public(), &keys),
                    held == genuine
                );
                forged_count += u32::from(held != genuine);
            }
        }
        assert!(forged_count > 50, "{forged_count}");
    }

    #[test]
    fn other_messages_are_not_altered() {
        let keys = SimKeys::new(1, 5);
        let mut member = ByzantineMember::new(Rng::new(3));
        let genuine = frame(NodeMessage::Events(EventsMessage::ResyncRequest));
        for _ in 0..50 {
            for bytes in member.tamper(&keys, Channel::Bulk, genuine.clone()).frames {
                assert_eq!(
                    NodeFrame::decode(&bytes, Channel::Bulk)
                        .expect("a frame")
                        .message,
                    NodeMessage::Events(EventsMessage::ResyncRequest)
                );
            }
        }
    }
}
