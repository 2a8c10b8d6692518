//! Faults that lose nothing, but make messages arrive late and in another order: held links, and a
//! paused leader.
//!
//! They find responses that are taken for those of later requests. `chaos` mixes them with its
//! other faults. Other scenarios call [`ScenarioRun::run_with_delays`].

use std::time::Duration;

use hivemind_core::time::Time;

use super::ScenarioRun;
use crate::checkers::Violation;
use crate::fault_rates::FaultKind;
use crate::network::Slot;
use crate::node::NodeKind;

/// A request reaches the leader within this time.
const REQUEST_TIME: Duration = Duration::from_millis(40);
/// A paused leader gets a read within this time after its pause.
const READ_DELAY: Duration = Duration::from_millis(40);

/// The delays that have not ended yet.
#[derive(Debug, Default)]
pub(super) struct Delays {
    /// The paused leaders, with the end of each pause.
    paused: Vec<(Slot, Time)>,
    /// When the last link is released.
    end: Time,
}

impl ScenarioRun<'_> {
    /// Runs the world for at least `duration`, with delays at the rates of the fault level. Returns
    /// when all of them have ended.
    pub(super) fn run_with_delays(&mut self, duration: Duration) -> Result<(), Violation> {
        let rates = self.world.profile().rates;
        let holds = rates.of_kind(FaultKind::HoldLinks);
        let pauses = rates.of_kind(FaultKind::PauseLeader);
        let end = self.world.now() + duration;
        if let Some(max_pause) = Duration::from_secs(2 * 60).checked_div(holds + pauses) {
            // The first one may come at once.
            let mut next = self.world.now() + self.rng.duration_below(max_pause / 2);
            while next < end {
                self.run_for(next.since(self.world.now()))?;
                if self.rng.below(u64::from(holds + pauses)) < u64::from(holds) {
                    self.hold_links();
                } else {
                    self.pause_a_leader()?;
                }
                next = next + self.rng.duration_below(max_pause);
            }
        }
        self.run_for(end.max(self.delays.end).since(self.world.now()))
    }

    /// Holds the packets of a few links, often between voters, and releases each link at another
    /// time.
    pub(super) fn hold_links(&mut self) {
        let voters = self.slots(|node| matches!(node.kind, NodeKind::Voter | NodeKind::RegionHost));
        let all = self.slots(|_| true);
        for _ in 0..1 + self.rng.below(8) {
            let candidates = if self.rng.below(4) > 0 { &voters } else { &all };
            if let [from, to] = self.rng.sample(candidates, 2)[..] {
                let length = self.millis(50, 3_000);
                self.hold_link(from, to, length);
            }
        }
    }

    fn hold_link(&mut self, from: Slot, to: Slot, length: Duration) {
        self.world.hold_link(from, to, length);
        self.delays.end = self.delays.end.max(self.world.now() + length);
    }

    /// Pauses the leader of the cluster or of the region while it confirms reads of all voters. The
    /// others retry theirs, and usually elect another leader. After its pause, the leader gets a
    /// new read, and then the held packets of one voter after another.
    pub(super) fn pause_a_leader(&mut self) -> Result<(), Violation> {
        let leader = if self.rng.below(3) == 0 {
            self.world.leader()
        } else {
            self.world.region_leader()
        };
        let Some(leader) = leader else { return Ok(()) };
        let kind = self.world.node(leader).kind;
        let others = self.slots(|node| node.kind == kind && node.slot != leader);
        for &other in &others {
            self.hold_link(leader, other, REQUEST_TIME);
            self.read_at(other)?;
        }
        // With three voters, only this read needs responses of the followers.
        self.read_at(leader)?;
        self.run_for(REQUEST_TIME)?;
        let pause = self.millis(500, 3_000);
        self.world.pause_process(leader, pause);
        self.delays.paused.push((leader, self.world.now() + pause));
        for other in others {
            let length = pause + READ_DELAY + self.millis(0, 300);
            self.hold_link(other, leader, length);
        }
        Ok(())
    }

    /// Sends reads to the leaders whose pause has ended.
    pub(super) fn read_at_resumed_leaders(&mut self) -> Result<(), Violation> {
        let now = self.world.now();
        let resumed: Vec<(Slot, Time)> = self
            .delays
            .paused
            .extract_if(.., |(_, end)| *end <= now)
            .collect();
        resumed
            .into_iter()
            .try_for_each(|(leader, _)| self.read_at(leader))
    }

    /// The clients send linearizable reads to a node.
    fn read_at(&mut self, slot: Slot) -> Result<(), Violation> {
        if let Some(clients) = &mut self.chaos.clients {
            clients.read_at(slot, &mut self.world)?;
        }
        self.chaos
            .region_clients
            .as_ref()
            .map_or(Ok(()), |clients| clients.read_at(slot, &mut self.world))
    }

    /// Returns a random duration between `min` and `max` milliseconds.
    pub(super) fn millis(&mut self, min: u64, max: u64) -> Duration {
        Duration::from_millis(min + self.rng.below(max - min))
    }
}
