//! Records that no recovery may lose, and the operator who recovers a region.

mod comparisons;

use bytes::Bytes;
use hivemind_core::ids::{GroupId, RequestId};
use hivemind_core::machine::{HostCopies, InputAnswer, MachineInput};
use hivemind_core::regions::{DEFAULT_TABLE, NewRecord, RegionState, StreamName, Subject};
use hivemind_core::storage::{RaftWrite, Write};
use hivemind_core::wire::control_operation::ControlOperation;
use hivemind_core::wire::region::RegionName;
use hivemind_records::{Operation, wire};

use super::{RequestPurpose, World};
use crate::checkers::{CheckContext, Violation};
use crate::disk::SimDisk;
use crate::network::Slot;
use crate::node::SimNode;

impl World {
    /// Asks a node to write a record with a unique body. Returns the request and the body, or
    /// `None` if no process runs there.
    ///
    /// # Errors
    /// A violation that a checker found.
    pub fn write_unique_record(
        &mut self,
        slot: Slot,
        group: GroupId,
    ) -> Result<Option<(RequestId, Bytes)>, Violation> {
        let key = format!("kept{}", self.next_request);
        let body = Bytes::from(format!("<{key}>"));
        let records = vec![NewRecord::new(
            Subject::new(&key).expect("a valid key"),
            body.clone(),
        )];
        let stream = StreamName::new(DEFAULT_TABLE).expect("a valid name");
        let command = wire::encode_operation(&Operation::Write {
            stream,
            records: records.into(),
            author: "operator".into(),
            batch: None,
        })
        .into();
        let request = self.send_request(slot, RequestPurpose::UseRegion, |request| {
            MachineInput::ProposeToGroup {
                request,
                group,
                command,
            }
        })?;
        Ok(request.map(|request| (request, body)))
    }

    /// A region has acknowledged the record with this body. S12 protects it from now on.
    pub fn protect_record(&mut self, body: Bytes) {
        self.checkers
            .kept_copies
            .record_acknowledged(body, self.now);
    }

    /// The replicas of regions on all running nodes.
    pub fn region_copies(&self) -> Vec<HostCopies> {
        self.nodes
            .iter()
            .filter_map(|node| Some(node.process.as_ref()?.machine.region_copies()))
            .collect()
    }

    /// The last revision of a group on any running node.
    pub fn last_revision(&self, group: GroupId) -> Option<u64> {
        self.nodes
            .iter()
            .filter_map(|node| {
                Some(
                    node.process
                        .as_ref()?
                        .machine
                        .group_data::<RegionState>(group)?
                        .revision()
                        .0,
                )
            })
            .max()
    }

    /// Does what `hivemind region recover` does on a node. `None` if no process runs there, or if
    /// it refuses.
    ///
    /// # Errors
    /// A violation that a checker found.
    pub fn plan_region_recovery(
        &mut self,
        slot: Slot,
        name: &RegionName,
    ) -> Result<Option<ControlOperation>, Violation> {
        let mut others = self.region_copies();
        others.retain(|host| host.host != self.nodes[slot.index()].name);
        match self.answer_to(
            slot,
            MachineInput::PlanRegionRecovery {
                name: name.clone(),
                selected: None,
                others,
            },
        )? {
            Some(InputAnswer::RegionRecoveryPlan(plan)) => Ok(plan.ok()),
            _ => Ok(None),
        }
    }

    /// Tells the checker of S12 what the running groups hold.
    pub(super) fn observe_running_groups(&mut self) {
        if !self.checkers.kept_copies.is_active() {
            return;
        }
        let replicas = |node: &SimNode| {
            node.process
                .iter()
                .flat_map(|process| process.machine.region_copies().copies)
                .collect::<Vec<_>>()
        };
        let replicas: Vec<_> = self
            .nodes
            .iter()
            .flat_map(|node| replicas(node).into_iter().map(move |copy| (node, copy)))
            .collect();
        let running = replicas.iter().filter(|(_, copy)| {
            let is_voter = |node: &SimNode| {
                node.disk
                    .identity()
                    .is_some_and(|identity| copy.voters.contains(&identity.node))
            };
            replicas
                .iter()
                .filter(|(node, other)| {
                    other.group == copy.group && other.is_replica && is_voter(node)
                })
                .count()
                * 2
                > copy.voters.len()
        });
        for (node, copy) in running {
            let generation = if copy.group.is_created_region() {
                u16::MAX
            } else {
                generation_of(&node.disk)
            };
            for log in node.disk.logs_with_files(|group| group == copy.group) {
                self.checkers
                    .kept_copies
                    .observe_running(&log, generation, self.now);
            }
        }
    }

    /// Checks S12 for writes that a node submits.
    pub(super) fn check_removals(&mut self, slot: Slot, writes: &[Write]) -> Result<(), Violation> {
        let removes = |write: &Write| {
            matches!(
                write,
                Write::DropRaftLogs { .. }
                    | Write::Raft {
                        write: RaftWrite::Clear { .. },
                        ..
                    }
            )
        };
        if !self.checkers.kept_copies.is_active() || !writes.iter().any(removes) {
            return Ok(());
        }
        self.observe_running_groups();
        let node = &self.nodes[slot.index()];
        let at = CheckContext {
            slot,
            name: &node.name,
            time: self.now,
        };
        let mut disk = node.disk.after_pending_writes();
        for write in writes {
            let before = disk.logs_with_files(|_| removes(write));
            disk.apply(write.clone());
            if removes(write) {
                self.checkers.kept_copies.check_removal(
                    at,
                    generation_of(&disk),
                    &before,
                    &disk.logs_with_files(|_| true).iter().collect::<Vec<_>>(),
                )?;
            }
        }
        Ok(())
    }
}

fn generation_of(disk: &SimDisk) -> u16 {
    disk.identity()
        .map_or(0, |identity| identity.epoch.generation)
}
