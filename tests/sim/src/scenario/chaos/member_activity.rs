//! What members do during a chaos run: publish, join, leave, restart, and remove old events.

use std::time::Duration;

use hivemind_core::ids::Index;
use hivemind_core::machine::HaltReason;
use hivemind_core::wire::control_operation::ControlOperation;
use hivemind_core::wire::event::LeaveReason;

use super::{is_running, is_running_voter};
use crate::checkers::Violation;
use crate::network::Slot;
use crate::node::{NodeKind, SimNode};
use crate::roles;
use crate::scenario::{ScenarioRun, node_name};

/// An activity of members.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub(super) enum MemberActivity {
    /// A few hosts publish a new config.
    Publish,
    /// A new node joins.
    Join,
    /// A member leaves. It may be restarted later.
    Leave,
    /// Many hosts join at once.
    JoinWave,
    /// Many hosts leave at once, for a while.
    LeaveWave,
    /// An operator evicts a host.
    Evict,
    /// A voter proposes to remove almost all old events.
    CompactLog,
    /// A member announces a restart, and restarts.
    RestartWithGrace,
}

/// The rate of each activity, per minute.
pub(super) const ACTIVITY_RATES: [(MemberActivity, u32); 8] = [
    (MemberActivity::Publish, 20),
    (MemberActivity::Join, 8),
    (MemberActivity::Leave, 6),
    (MemberActivity::JoinWave, 5),
    (MemberActivity::LeaveWave, 5),
    (MemberActivity::Evict, 2),
    (MemberActivity::CompactLog, 8),
    (MemberActivity::RestartWithGrace, 4),
];

/// Largest number of nodes that join or leave at once.
const MAX_WAVE: u64 = 12;

impl ScenarioRun<'_> {
    pub(super) fn perform(&mut self, activity: MemberActivity) -> Result<(), Violation> {
        match activity {
            MemberActivity::Publish => self
                .random_slots(4, is_running_host)
                .into_iter()
                .try_for_each(|slot| self.publish_new_version(slot)),
            MemberActivity::Join => {
                let joiner = self.add_node();
                self.world.start(joiner)?;
                self.publish_while_joining(joiner)
            }
            MemberActivity::Leave => match self.random_slots(1, is_running).pop() {
                Some(slot) => self.leave(slot),
                None => Ok(()),
            },
            MemberActivity::JoinWave => self.join_wave(),
            MemberActivity::LeaveWave => self.leave_wave(),
            MemberActivity::Evict => self.evict(),
            MemberActivity::CompactLog => self.compact_log(),
            MemberActivity::RestartWithGrace => self.restart_with_grace(),
        }
    }

    /// Publishes up to three times before, during and after the join.
    fn publish_while_joining(&mut self, joiner: Slot) -> Result<(), Violation> {
        for _ in 0..self.rng.below(4) {
            self.publish_new_version(joiner)?;
            let pause = self.rng.duration_below(Duration::from_millis(100));
            self.run_for(pause)?;
        }
        Ok(())
    }

    /// Adds a host, or sometimes a subscriber.
    fn add_node(&mut self) -> Slot {
        if self.rng.below(6) > 0 {
            return self.add_host();
        }
        let number = self.world.nodes().len();
        self.world.add(
            node_name(&format!("late-dns{number}")),
            NodeKind::Subscriber,
            Vec::new(),
        )
    }

    /// Restarts nodes that left. If there are few, new hosts join, too.
    fn join_wave(&mut self) -> Result<(), Violation> {
        let back = self.random_slots(MAX_WAVE, |node| node.halt_reason == Some(HaltReason::Left));
        let needs_new_hosts = back.len() < MAX_WAVE as usize / 2
            && self.world.nodes().len() < 2 * self.options.nodes as usize;
        for slot in back {
            self.restart(slot)?;
        }
        if needs_new_hosts {
            for _ in 0..1 + self.rng.below(MAX_WAVE) {
                let joiner = self.add_host();
                self.world.start(joiner)?;
            }
        }
        Ok(())
    }

    /// Makes hosts leave: random ones, or those of one neighborhood, which then becomes too small.
    /// At least half of the hosts stay.
    fn leave_wave(&mut self) -> Result<(), Violation> {
        let max_leaving = self.slots(is_running_host).len() / 2;
        let leaving = if self.rng.below(3) == 0 {
            self.random_slots(MAX_WAVE, is_running_host)
        } else {
            self.hosts_of_a_neighborhood()
        };
        leaving
            .into_iter()
            .take(max_leaving)
            .try_for_each(|slot| self.leave(slot))
    }

    /// Returns the hosts of a random neighborhood.
    fn hosts_of_a_neighborhood(&mut self) -> Vec<Slot> {
        let host_id = self
            .random_slots(1, is_running_host)
            .pop()
            .and_then(|slot| self.world.node(slot).id());
        let Some((cluster_state, host_id)) = self.world.cluster_state().zip(host_id) else {
            return Vec::new();
        };
        let members = cluster_state
            .neighborhood_of(host_id)
            .into_iter()
            .flat_map(|(_, neighborhood)| neighborhood.members.iter().copied());
        let slots = members.filter_map(|node| self.world.slot_of_member(node));
        slots
            .filter(|slot| is_running_host(self.world.node(*slot)))
            .collect()
    }

    pub(super) fn publish_new_version(&mut self, slot: Slot) -> Result<(), Violation> {
        if self.world.node(slot).kind == NodeKind::Host {
            self.chaos.last_version += 1;
            self.world
                .publish(slot, roles::host_sections(slot.0, self.chaos.last_version))?;
        }
        Ok(())
    }

    /// Evicts a host, if enough others remain. It stays stopped, even if the eviction fails.
    fn evict(&mut self) -> Result<(), Violation> {
        let host = self.random_slots(1, is_running_host).pop();
        let by = self.random_slots(1, is_running_voter).pop();
        let (Some(host), Some(by)) = (host, by) else {
            return Ok(());
        };
        if self.slots(is_running_host).len() <= 4 {
            return Ok(());
        }
        let Some(node) = self.world.node(host).id() else {
            return Ok(());
        };
        self.chaos.stays_stopped.insert(host);
        self.world
            .propose(
                by,
                ControlOperation::Leave {
                    node,
                    reason: LeaveReason::Evicted,
                },
            )
            .map(drop)
    }

    fn compact_log(&mut self) -> Result<(), Violation> {
        let Some(slot) = self
            .random_slots(1, |node| is_running_voter(node) && node.view().is_some())
            .pop()
        else {
            return Ok(());
        };
        let Some(last) = self
            .world
            .node(slot)
            .view()
            .map(|view| view.cluster_state.position().index)
        else {
            return Ok(());
        };
        let floor = Index(last.0.saturating_sub(self.rng.below(4)));
        self.world
            .propose(slot, ControlOperation::AdvanceEpoch { floor })
            .map(drop)
    }

    fn restart_with_grace(&mut self) -> Result<(), Violation> {
        let Some(slot) = self.random_slots(1, is_running).pop() else {
            return Ok(());
        };
        let Some(node) = self.world.node(slot).id() else {
            return Ok(());
        };
        self.world.propose(
            slot,
            ControlOperation::AnnounceRestart {
                node,
                grace: Duration::from_secs(20),
            },
        )?;
        let pause = self.rng.duration_below(Duration::from_millis(200));
        self.run_for(pause)?;
        self.world.kill(slot);
        Ok(())
    }
}

fn is_running_host(node: &SimNode) -> bool {
    is_running(node) && node.kind == NodeKind::Host
}
