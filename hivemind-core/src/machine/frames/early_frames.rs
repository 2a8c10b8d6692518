//! Keeps requests of new members until this node has applied their join event.
//!
//! A request may arrive before that event. If it were dropped, the new member would retry it only
//! after a timeout, and it sends many requests in its first second.

use std::collections::VecDeque;
use std::net::SocketAddr;
use std::time::Duration;

use hivemind_membership::configs::HASH_TREE_BUCKETS;
use hivemind_membership::protocol::message::{ConfigsMessage, EventsMessage};

use crate::ids::PublicKey;
use crate::node_message::{ControlGroupMessage, NodeFrame, NodeMessage};
use crate::time::Time;

/// The maximum number of frames. The oldest is dropped first.
const MAX_FRAMES: usize = 64;
/// The maximum number of frames per key.
const MAX_FRAMES_PER_KEY: usize = 4;
/// Older frames are not processed, because the sender has retried its request since.
const MAX_AGE: Duration = Duration::from_secs(1);

pub(crate) struct EarlyFrame {
    pub(crate) peer: PublicKey,
    pub(crate) source: SocketAddr,
    pub(crate) frame: NodeFrame,
    received_at: Time,
}

/// Frames whose sender is not a member yet, as far as this node knows.
#[derive(Default)]
pub(crate) struct EarlyFrames(VecDeque<EarlyFrame>);

impl EarlyFrames {
    /// Keeps a small request. Drops everything else, because the sender retries it anyway.
    pub(crate) fn keep(
        &mut self,
        peer: PublicKey,
        source: SocketAddr,
        frame: NodeFrame,
        now: Time,
    ) {
        match &frame.message {
            NodeMessage::Configs(ConfigsMessage::Compare { buckets, .. })
                if buckets.len() > HASH_TREE_BUCKETS => {}
            NodeMessage::Configs(ConfigsMessage::Compare { .. } | ConfigsMessage::SeqRequest)
            | NodeMessage::Events(EventsMessage::Pull { .. })
            | NodeMessage::Control(ControlGroupMessage::ReadIndex { .. }) => self.add(EarlyFrame {
                peer,
                source,
                frame,
                received_at: now,
            }),
            _ => {}
        }
    }

    fn add(&mut self, frame: EarlyFrame) {
        if self
            .0
            .iter()
            .filter(|other| other.peer == frame.peer)
            .count()
            >= MAX_FRAMES_PER_KEY
        {
            return;
        }
        if self.0.len() == MAX_FRAMES {
            self.0.pop_front();
        }
        self.0.push_back(frame);
    }

    /// Removes the frames of a member whose join event was applied, and returns those that are not
    /// too old.
    pub(crate) fn take(&mut self, key: &PublicKey, now: Time) -> Vec<EarlyFrame> {
        let (taken, others): (VecDeque<_>, _) = std::mem::take(&mut self.0)
            .into_iter()
            .partition(|frame| frame.peer == *key);
        self.0 = others;
        taken
            .into_iter()
            .filter(|frame| now.since(frame.received_at) <= MAX_AGE)
            .collect()
    }
}

#[cfg(test)]
mod tests {
    use hivemind_membership::protocol::frame::{Header, LeaderHeartbeat};

    use super::*;
    use crate::ids::{BootNonce, Epoch, Index, NodeId};

    fn frame_of(key: u8) -> EarlyFrame {
        let header = Header {
            cluster: None,
            epoch: Epoch {
                generation: 0,
                number: 0,
                tag: 0,
            },
            from: NodeId::NONE,
            boot: BootNonce(0),
            index: Index(1),
            chain: 0,
            leader_heartbeat: LeaderHeartbeat::default(),
            clock: 0,
        };
        let frame = NodeFrame {
            header,
            message: NodeMessage::Configs(ConfigsMessage::SeqRequest),
        };
        EarlyFrame {
            peer: PublicKey([key; 32]),
            source: SocketAddr::from(([127, 0, 0, 1], 1)),
            frame,
            received_at: Time::ZERO,
        }
    }

    #[test]
    fn the_number_of_frames_per_key_is_limited() {
        let mut frames = EarlyFrames::default();
        (0..10).for_each(|_| frames.add(frame_of(1)));
        assert_eq!(
            frames.take(&PublicKey([1; 32]), Time::ZERO).len(),
            MAX_FRAMES_PER_KEY
        );
        assert!(frames.take(&PublicKey([1; 32]), Time::ZERO).is_empty());
    }

    #[test]
    fn above_the_limit_the_oldest_frame_is_dropped() {
        let mut frames = EarlyFrames::default();
        (0..=u8::try_from(MAX_FRAMES).expect("the limit is small"))
            .for_each(|key| frames.add(frame_of(key)));
        assert_eq!(frames.0.len(), MAX_FRAMES);
        assert!(frames.take(&PublicKey([0; 32]), Time::ZERO).is_empty());
        assert_eq!(frames.take(&PublicKey([1; 32]), Time::ZERO).len(), 1);
    }
}
