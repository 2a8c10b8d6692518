//! Limits how fast a member outside the Raft group can fill the event log with events about itself.

use std::collections::BTreeMap;
use std::time::Duration;

use hivemind_types::ids::NodeId;
use hivemind_types::time::Time;

/// In the long run, a member may cause one event in this time.
const INTERVAL: Duration = Duration::from_secs(1);
/// The number of events that a member may cause at once.
const BURST: u32 = 100;

#[derive(Debug, Default)]
pub(super) struct EventLimit {
    /// When the allowance of each member is complete again.
    refilled_at: BTreeMap<NodeId, Time>,
}

impl EventLimit {
    /// Whether the member may cause another event now. If so, counts it.
    pub(super) fn allow(&mut self, node: NodeId, now: Time) -> bool {
        self.refilled_at.retain(|_, at| *at > now);
        let refilled_at = self.refilled_at.get(&node).map_or(now, |at| *at);
        let is_allowed = refilled_at.since(now) <= INTERVAL * (BURST - 1);
        if is_allowed {
            self.refilled_at.insert(node, refilled_at + INTERVAL);
        }
        is_allowed
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn a_member_may_cause_a_burst_and_then_one_event_per_interval() {
        let mut limit = EventLimit::default();
        let node = NodeId::new(1, 9);
        let at = |seconds| Time::from_origin(Duration::from_secs(seconds));
        assert_eq!((0..1000).filter(|_| limit.allow(node, at(1))).count(), 100);
        assert!(
            limit.allow(NodeId::new(1, 8), at(1)),
            "others have their own allowance"
        );
        assert_eq!((0..1000).filter(|_| limit.allow(node, at(11))).count(), 10);
    }
}
