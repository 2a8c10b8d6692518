//! Remembers peers that did not help or sent false data, so that this node ignores them for a
//! while.
//!
//! This limits the work that a malicious member can cause. A penalty ends automatically, because an
//! honest member may look malicious.

use std::collections::BTreeMap;
use std::time::Duration;

use hivemind_types::ids::NodeId;
use hivemind_types::time::Time;

use crate::context::Context;

/// The maximum number of penalized peers: more than the neighbors and remote peers of a node.
const MAX_PEERS: usize = 128;
/// The penalty doubles with each repetition, up to this many times.
const MAX_DOUBLINGS: u32 = 4;
/// A peer is forgotten this long after its penalty ended. A later fault counts as the first.
const FORGET_AFTER: Duration = Duration::from_secs(60);

#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub(super) enum PeerFault {
    /// It did not respond, or could not help. It may be honest.
    Unhelpful,
    /// It sent false data, or did not have the events that it claimed.
    Malicious,
}

#[derive(Debug, Default)]
pub(super) struct PeerPenalties {
    penalties: BTreeMap<NodeId, Penalty>,
}

#[derive(Clone, Copy, Debug)]
struct Penalty {
    /// How often the peer was malicious.
    malicious_count: u32,
    ends_at: Time,
}

impl PeerPenalties {
    /// Penalizes `node`. The penalty for malicious behavior gets longer with each repetition.
    pub(super) fn penalize(&mut self, node: NodeId, fault: PeerFault, ctx: &Context<'_>) {
        let now = ctx.now.time;
        self.penalties
            .retain(|_, penalty| now.since(penalty.ends_at) < FORGET_AFTER);
        if self.penalties.len() >= MAX_PEERS && !self.penalties.contains_key(&node) {
            let first_to_end = self
                .penalties
                .iter()
                .min_by_key(|(_, penalty)| penalty.ends_at)
                .map(|(&node, _)| node);
            first_to_end.and_then(|node| self.penalties.remove(&node));
        }
        let base = ctx.settings.events.distrust_period;
        let penalty = self.penalties.entry(node).or_insert(Penalty {
            malicious_count: 0,
            ends_at: now,
        });
        match fault {
            PeerFault::Unhelpful => penalty.ends_at = penalty.ends_at.max(now + base),
            PeerFault::Malicious => {
                penalty.ends_at = now + base * (1 << penalty.malicious_count.min(MAX_DOUBLINGS));
                penalty.malicious_count += 1;
            }
        }
    }

    /// Ends the penalty of `node`, because it helped.
    pub(super) fn forgive(&mut self, node: NodeId) {
        self.penalties.remove(&node);
    }

    /// Whether claims of `node` are ignored now.
    pub(super) fn is_penalized(&self, node: NodeId, now: Time) -> bool {
        self.penalties
            .get(&node)
            .is_some_and(|penalty| now < penalty.ends_at)
    }

    /// Whether `node` is penalized for malicious behavior. All events that it pushes are ignored
    /// then.
    pub(super) fn is_malicious(&self, node: NodeId, now: Time) -> bool {
        self.penalties
            .get(&node)
            .is_some_and(|penalty| penalty.malicious_count > 0 && now < penalty.ends_at)
    }
}

#[cfg(test)]
mod tests {
    use super::*;
    use crate::fixture::{TestContext, id};

    #[test]
    fn penalties_get_longer_with_each_repetition_and_end_when_the_peer_helps() {
        let mut context = TestContext::new(1);
        let mut penalties = PeerPenalties::default();
        let base = context.settings.events.distrust_period;
        let mut last = Duration::ZERO;
        for _ in 0..8 {
            penalties.penalize(id(2), PeerFault::Malicious, &context.ctx());
            let start = context.now.time;
            while penalties.is_penalized(id(2), context.now.time) {
                context.now.time = context.now.time + base / 2;
            }
            let duration = context.now.time.since(start);
            assert!(duration >= last && duration <= base * (1 << MAX_DOUBLINGS));
            last = duration;
        }
        assert_eq!(last, base * (1 << MAX_DOUBLINGS));
        penalties.penalize(id(2), PeerFault::Malicious, &context.ctx());
        penalties.forgive(id(2));
        assert!(!penalties.is_penalized(id(2), context.now.time));
    }

    #[test]
    fn an_unhelpful_peer_is_not_malicious_and_its_penalty_stays_short() {
        let mut context = TestContext::new(1);
        let mut penalties = PeerPenalties::default();
        (0..8).for_each(|_| penalties.penalize(id(2), PeerFault::Unhelpful, &context.ctx()));
        assert!(
            penalties.is_penalized(id(2), context.now.time)
                && !penalties.is_malicious(id(2), context.now.time)
        );
        context.now.time = context.now.time + context.settings.events.distrust_period;
        assert!(!penalties.is_penalized(id(2), context.now.time));
    }

    #[test]
    fn the_number_of_penalized_peers_is_limited() {
        let mut context = TestContext::new(1);
        let mut penalties = PeerPenalties::default();
        (2..2_000)
            .for_each(|peer| penalties.penalize(id(peer), PeerFault::Malicious, &context.ctx()));
        assert_eq!(penalties.penalties.len(), MAX_PEERS);
    }
}
