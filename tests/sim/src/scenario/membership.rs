//! The scenario `membership`: several times a second, a member joins, leaves or announces a
//! restart. Old events are removed from time to time.

use std::time::Duration;

use hivemind_core::ids::Index;
use hivemind_core::wire::control_operation::ControlOperation;
use hivemind_core::wire::event::LeaveReason;

use super::ScenarioRun;
use crate::checkers::Violation;
use crate::network::Slot;
use crate::node::NodeKind;

/// Old events are removed once per this many steps.
const COMPACTION_INTERVAL: u64 = 64;
/// Number of events that are kept.
const KEPT_EVENTS: u64 = 16;

impl ScenarioRun<'_> {
    pub(super) fn run_membership_changes(&mut self) -> Result<(), Violation> {
        let begin = self.world.now();
        let mut step = 0;
        while !self.is_load_finished(begin) {
            step += 1;
            self.change_membership(step)?;
            let pause =
                Duration::from_millis(200) + self.rng.duration_below(Duration::from_millis(300));
            self.run_for(pause)?;
        }
        Ok(())
    }

    fn change_membership(&mut self, step: u64) -> Result<(), Violation> {
        let Some(host) = self.random_host() else {
            return Ok(());
        };
        let node = self.world.node(host).id().expect("a member has an id");
        if step.is_multiple_of(COMPACTION_INTERVAL) {
            let floor = Index(
                self.world
                    .last_committed()
                    .0
                    .saturating_sub(KEPT_EVENTS)
                    .max(1),
            );
            let voter = self
                .world
                .nodes()
                .iter()
                .find(|node| node.kind == NodeKind::Voter)
                .map(|node| node.slot);
            return voter.map_or(Ok(()), |voter| {
                self.world
                    .propose(voter, ControlOperation::AdvanceEpoch { floor })
                    .map(drop)
            });
        }
        match step % 4 {
            0 => self.leave(host),
            1 => {
                let joiner = self.add_host();
                self.world.start(joiner)
            }
            2 => self
                .world
                .propose(
                    host,
                    ControlOperation::AnnounceRestart {
                        node,
                        grace: Duration::from_secs(1),
                    },
                )
                .map(drop),
            _ => {
                let restarting = self.world.nodes().iter().find_map(|node| {
                    let view = node.view()?;
                    let id = node.id()?;
                    view.cluster_state
                        .restarting_until(id)
                        .map(|_| (node.slot, id))
                });
                match restarting {
                    Some((slot, node)) => self
                        .world
                        .propose(slot, ControlOperation::FinishRestart { node })
                        .map(drop),
                    None => Ok(()),
                }
            }
        }
    }

    /// Makes a node leave. Its process stops when that is committed.
    pub(super) fn leave(&mut self, slot: Slot) -> Result<(), Violation> {
        let Some(node) = self.world.node(slot).id() else {
            return Ok(());
        };
        self.world
            .propose(
                slot,
                ControlOperation::Leave {
                    node,
                    reason: LeaveReason::Requested,
                },
            )
            .map(drop)
    }
}
