//! The region in the scenario `recovery`. Between the backup and the loss of the cluster's voters,
//! it is created, gets other voters, or is recovered itself. The recovery of the cluster may then
//! discard these events.

use std::collections::BTreeSet;
use std::time::Duration;

use hivemind_core::ids::{GroupId, NodeId};
use hivemind_core::machine::Reply;
use hivemind_core::message::GroupOutcome;
use hivemind_core::wire::control_operation::ControlOperation;
use hivemind_core::wire::region::RegionInfo;

use super::{ScenarioRun, node_name};
use crate::checkers::{Invariant, Violation};
use crate::network::Slot;
use crate::node::NodeKind;
use crate::roles::region_name;
use crate::world::World;

const HOSTS: u32 = 4;
const VOTERS: u8 = 3;
/// A write has its outcome after this time.
const WRITE_TIME: Duration = Duration::from_secs(7);
/// The hosts notice within this time that voters of the region have failed.
const NOTICE_TIME: Duration = Duration::from_secs(15);
/// The operator retries `region recover` this often before the region must work.
const RECOVERY_ATTEMPTS: u32 = 6;

/// The region as the cluster state lists it, if it has started.
fn started_region(world: &World) -> Option<(GroupId, &RegionInfo)> {
    world
        .cluster_state()?
        .region(&region_name())
        .filter(|(_, region)| region.has_started)
}

/// The group of the region, if one of its listed members hears a leader.
fn working_group(world: &World) -> Option<GroupId> {
    let (group, region) = started_region(world)?;
    let mut members = world
        .region_copies()
        .into_iter()
        .filter(|host| region.has_member(host.node));
    members
        .any(|host| {
            host.copies
                .iter()
                .any(|copy| copy.group == group && copy.has_leader)
        })
        .then_some(group)
}

/// The group and the voters of the region, if it works and has all the wanted voters.
pub(super) fn settled_region(world: &World) -> Option<(GroupId, BTreeSet<NodeId>)> {
    let (group, region) = started_region(world)?;
    let is_settled = region.leaving.is_empty()
        && region.reported == region.voters
        && region.voters.len() == usize::from(VOTERS);
    (is_settled && working_group(world).is_some()).then(|| (group, region.voters.clone()))
}

impl ScenarioRun<'_> {
    pub(super) fn add_region_hosts(&mut self) -> Result<(), Violation> {
        for number in 1..=HOSTS {
            let host = self.world.add(
                node_name(&format!("eu{number}")),
                NodeKind::RegionHost,
                Vec::new(),
            );
            self.world.start(host)?;
        }
        self.wait_until_healthy()
    }

    /// Writes a record through a node. If it is acknowledged, S12 protects it.
    pub(super) fn write_protected_record(
        &mut self,
        slot: Slot,
        group: GroupId,
    ) -> Result<(), Violation> {
        let Some((request, body)) = self.world.write_unique_record(slot, group)? else {
            return Ok(());
        };
        let end = self.world.now() + WRITE_TIME;
        while self.world.now() < end {
            self.run_for(super::POLL_INTERVAL)?;
            match self.world.take_reply(request) {
                Some(Reply::GroupOutcome(GroupOutcome::Applied { .. })) => {
                    self.world.protect_record(body)
                }
                Some(_) => {}
                None => continue,
            }
            break;
        }
        Ok(())
    }

    /// Creates the region if it does not exist. Otherwise, some of its voters may fail. Afterwards
    /// it has all voters again.
    pub(super) fn change_region(&mut self) -> Result<(), Violation> {
        if self
            .world
            .cluster_state()
            .is_some_and(|state| state.region(&region_name()).is_none())
        {
            let creator = self.world.leader().unwrap_or(Slot(0));
            self.world.propose(
                creator,
                ControlOperation::CreateRegion {
                    name: region_name(),
                    voters: VOTERS,
                },
            )?;
            return self.wait_for_settled_region();
        }
        let voters = self.region_voter_slots();
        match (self.rng.below(5), &voters[..]) {
            (0, [one, ..]) => {
                self.world.kill(*one);
                self.run_for(NOTICE_TIME * 3)?;
            }
            (1, [one, ..]) => self.replace_voter_and_lose_the_others(*one)?,
            (2 | 3, [_, lost @ ..]) => self.lose_region_majority(lost)?,
            _ => return Ok(()),
        }
        self.start_stopped_nodes()?;
        self.wait_for_settled_region()
    }

    /// The voters of the region, in random order.
    pub(super) fn region_voter_slots(&mut self) -> Vec<Slot> {
        let voters = started_region(&self.world)
            .into_iter()
            .flat_map(|(_, region)| &region.voters);
        let slots: Vec<Slot> = voters
            .filter_map(|voter| self.world.slot_of_member(*voter))
            .collect();
        self.rng.sample(&slots, slots.len())
    }

    /// A voter is replaced while it restarts. It returns when all others have lost their disks, so
    /// it has the last replica.
    fn replace_voter_and_lose_the_others(&mut self, voter: Slot) -> Result<(), Violation> {
        self.world.kill(voter);
        self.run_for(NOTICE_TIME * 3)?;
        for other in self
            .region_voter_slots()
            .into_iter()
            .filter(|other| *other != voter)
        {
            self.world.kill(other);
            self.world.erase_disk(other);
        }
        self.run_for(NOTICE_TIME)?;
        self.world.start(voter)?;
        self.recover_region_if_lost()
    }

    /// An operator recovers the region. In half of the cases, the recovered voter is lost at once,
    /// and the former ones return.
    fn lose_region_majority(&mut self, lost: &[Slot]) -> Result<(), Violation> {
        lost.iter().for_each(|voter| self.world.kill(*voter));
        self.run_for(NOTICE_TIME)?;
        let recovered = self.recover_region()?;
        if let Some(recovered) = recovered
            && self.rng.below(2) == 0
        {
            let pause = self.rng.duration_below(Duration::from_millis(500));
            self.run_for(pause)?;
            self.world.kill(recovered);
            self.world.erase_disk(recovered);
            self.run_for(NOTICE_TIME)?;
            lost.iter().try_for_each(|voter| self.world.start(*voter))?;
        }
        self.recover_region_if_lost()
    }

    pub(super) fn start_stopped_nodes(&mut self) -> Result<(), Violation> {
        self.slots(|node| node.process.is_none())
            .into_iter()
            .try_for_each(|slot| self.world.start(slot))
    }

    /// Runs `region recover` on each host until one accepts it, and returns that host.
    fn recover_region(&mut self) -> Result<Option<Slot>, Violation> {
        for slot in self.slots(|node| node.process.is_some()) {
            if let Some(command) = self.world.plan_region_recovery(slot, &region_name())? {
                self.world.propose(slot, command)?;
                return Ok(Some(slot));
            }
        }
        Ok(None)
    }

    /// Recovers the region unless it works. Its revisions must then be above those of all replicas.
    pub(super) fn recover_region_if_lost(&mut self) -> Result<(), Violation> {
        for _ in 0..RECOVERY_ATTEMPTS {
            self.run_for(NOTICE_TIME)?;
            if working_group(&self.world).is_some() {
                return Ok(());
            }
            let copies = self
                .world
                .region_copies()
                .into_iter()
                .flat_map(|host| host.copies);
            let known = copies
                .filter(|copy| copy.group.is_created_region())
                .filter_map(|copy| copy.revision)
                .max();
            if self.recover_region()?.is_some()
                && self.wait_until(NOTICE_TIME, |world| working_group(world).is_some())?
            {
                // A state machine has no revisions.
                if self.journal.is_some() {
                    return Ok(());
                }
                let revision =
                    working_group(&self.world).and_then(|group| self.world.last_revision(group));
                let at = self.world.context(self.world.last_active());
                return if revision > known {
                    Ok(())
                } else {
                    Err(at.violation(Invariant::S9, "a recovered region uses revisions again"))
                };
            }
        }
        Err(self.lost_region("it cannot be recovered"))
    }

    /// The cluster was recovered. If a majority of the region's voters has kept its ids, it must
    /// have continued automatically.
    pub(super) fn continue_region(
        &mut self,
        before: Option<(GroupId, BTreeSet<NodeId>)>,
    ) -> Result<(), Violation> {
        let Some((group, voters)) = before else {
            return Ok(());
        };
        // Voters of the cluster that were only partitioned may have changed the voters of the
        // region since.
        let replicas = self
            .world
            .region_copies()
            .into_iter()
            .flat_map(|host| host.copies);
        let replicas = replicas.filter(|copy| copy.group == group && !copy.voters.is_empty());
        let voters = replicas
            .max_by_key(|copy| (copy.end.term, copy.end.index))
            .map_or(voters, |copy| copy.voters);
        let left = self
            .world
            .nodes()
            .iter()
            .filter(|node| node.id().is_some_and(|id| voters.contains(&id)))
            .count();
        if left * 2 > voters.len()
            && !self.wait_until(NOTICE_TIME, |world| working_group(world) == Some(group))?
        {
            return Err(
                self.lost_region("it does not continue, although a majority of its voters runs")
            );
        }
        self.recover_region_if_lost()?;
        self.wait_for_settled_region()
    }

    /// Waits until the region has all its voters, and writes a record.
    fn wait_for_settled_region(&mut self) -> Result<(), Violation> {
        let limit = self.world.bounds().voters() + self.world.bounds().leader();
        if !self.wait_until(limit, |world| settled_region(world).is_some())? {
            return Err(self.lost_region("it does not get its voters"));
        }
        if let (Some(group), Some(&voter)) = (
            working_group(&self.world),
            self.region_voter_slots().first(),
        ) {
            self.write_protected_record(voter, group)?;
        }
        self.wait_until_healthy()
    }

    pub(super) fn lost_region(&self, problem: &str) -> Violation {
        let copies = self.world.region_copies().into_iter().filter(|host| {
            host.copies
                .iter()
                .any(|copy| copy.group.is_created_region())
        });
        let copies: String = copies.map(|host| format!("\n  {host:?}")).collect();
        let region = self
            .world
            .cluster_state()
            .and_then(|state| state.region(&region_name()));
        self.world.context(self.world.last_active()).violation(
            Invariant::L1,
            format!("the region: {problem}: {region:?}{copies}"),
        )
    }
}
