//! During chaos, voters announce that they hold the CA key, after another voter has announced it.
//!
//! The keys themselves are not simulated.

use std::collections::BTreeMap;
use std::time::Duration;

use hivemind_core::time::Time;
use hivemind_core::wire::control_operation::ControlOperation;

use crate::checkers::Violation;
use crate::network::Slot;
use crate::node::{NodeKind, SimNode};
use crate::world::World;

/// An announcement is retried after this time, if the cluster state does not show it.
const RETRY: Duration = Duration::from_secs(5);

/// The time of each node's last announcement.
#[derive(Debug, Default)]
pub(in crate::scenario) struct CaKeyAnnouncer {
    announced_at: BTreeMap<Slot, Time>,
}

impl CaKeyAnnouncer {
    pub(in crate::scenario) fn act(&mut self, world: &mut World) -> Result<(), Violation> {
        let now = world.now();
        let announcements: Vec<(Slot, ControlOperation)> = world
            .nodes()
            .iter()
            .filter_map(|node| Some((node.slot, announcement(node)?)))
            .collect();
        for (slot, command) in announcements {
            if self
                .announced_at
                .get(&slot)
                .is_none_or(|last| now.since(*last) >= RETRY)
            {
                self.announced_at.insert(slot, now);
                world.propose(slot, command).map(drop)?;
            }
        }
        Ok(())
    }
}

/// Returns the announcement that a voter should make, as far as it knows: that it holds the next CA
/// key, or else the current one, once another voter holds it.
fn announcement(node: &SimNode) -> Option<ControlOperation> {
    if node.kind != NodeKind::Voter || node.process.is_none() {
        return None;
    }
    let view = node.view()?;
    let cluster_state = &view.cluster_state;
    let trust = view.cluster_state.trusted_cas();
    let others = || {
        cluster_state
            .raft_members()
            .keys()
            .filter(|voter| **voter != view.node)
            .filter_map(|voter| trust.ca_key_held_by(*voter))
    };
    let known = [trust.next().map(|next| &next.certificate), trust.present()]
        .into_iter()
        .flatten()
        .map(|one| one.digest());
    // The first CA is not part of any event.
    let ca_key = known
        .chain(others().filter(|_| trust.present().is_none()))
        .find(|wanted| others().any(|held| held == *wanted))?;
    let is_new = cluster_state.raft_members().contains_key(&view.node)
        && trust.ca_key_held_by(view.node) != Some(ca_key);
    is_new.then_some(ControlOperation::ReportCaKey {
        node: view.node,
        authority: ca_key,
    })
}
