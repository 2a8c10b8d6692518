//! An operator continues the cluster after it lost the majority of its voters: with one voter that
//! is left, or with a new one from a backup.

use std::sync::Arc;

use hivemind_core::ids::{Index, NodeId, WriteId};
use hivemind_core::machine::{Backup, InputAnswer, MachineInput};
use hivemind_core::regions::global_group;
use hivemind_core::storage::{File, FileWriter};
use hivemind_core::view::View;
use hivemind_core::wire::grants::Grants;
use hivemind_core::wire::member_info::MemberInfo;
use hivemind_core::wire::recovery::SignedRecovery;

use super::{RequestPurpose, World};
use crate::checkers::{EventHistory, Invariant, Violation};
use crate::incidents::Incident;
use crate::network::Slot;
use crate::sim_keys::SimKeys;

/// Returns the recovery key of the cluster.
pub(super) fn recovery_key(seed: u64) -> SimKeys {
    SimKeys::new(seed, u64::MAX)
}

/// A backup, and the files of records that it names.
pub type BackupWithFiles = (Backup, Vec<Arc<dyn File>>);

impl World {
    /// Begins a new generation at a voter, signed with the recovery key. Returns false if the voter
    /// refuses, because it hears a majority or has no state.
    ///
    /// What the former voters committed after the survivor's last event is lost, so the checkers
    /// begin anew.
    ///
    /// # Errors
    /// A violation that a checker found.
    pub fn begin_generation(&mut self, slot: Slot) -> Result<bool, Violation> {
        let random = self.fault_rng.next() as u32;
        let plan = self.answer_to(
            slot,
            MachineInput::PlanRecovery {
                last_generation: self.generation,
                number: random,
            },
        )?;
        let Some(InputAnswer::RecoveryPlan(Ok(recovery))) = plan else {
            return Ok(false);
        };
        self.forget_history(recovery.epoch.generation);
        let recovery = Box::new(SignedRecovery::sign(
            recovery,
            &recovery_key(self.shared.seed),
        ));
        self.send_request(slot, RequestPurpose::Recover, |request| {
            MachineInput::Recover { request, recovery }
        })?;
        Ok(true)
    }

    /// The latest generation.
    pub fn generation(&self) -> u16 {
        self.generation
    }

    /// Whether a view belongs to the latest generation.
    pub fn is_current_generation(&self, view: &View) -> bool {
        view.cluster_state.epoch().generation == self.generation
    }

    /// Creates a backup of the cluster at a voter. `None` if no process runs, or if it has no
    /// state.
    pub fn backup(&self, slot: Slot) -> Option<BackupWithFiles> {
        self.nodes[slot.index()]
            .process
            .as_ref()?
            .machine
            .backup()
            .ok()?
            .encode_with_files()
            .ok()
    }

    /// Prepares the empty disk of a voter, so that it begins a new generation from a backup. Nodes
    /// that lost their disk can join through it.
    ///
    /// # Errors
    /// [`Invariant::L1`] if the backup cannot be restored.
    pub fn restore(
        &mut self,
        slot: Slot,
        (backup, files): BackupWithFiles,
    ) -> Result<(), Violation> {
        let number = self.fault_rng.next() as u32;
        let now = self.nodes[slot.index()].clock.read(self.now).wall;
        let node = &self.nodes[slot.index()];
        let voter = MemberInfo {
            node: NodeId::NONE,
            name: node.name.clone(),
            key: node.key(),
            addresses: vec![node.address],
            address_seq: 0,
            first_joined: Default::default(),
            roles: Vec::new(),
            voter_eligible: true,
            is_drained: false,
            drain_reason: None,
            grants: Grants::everything(),
            features: self.shared.settings.features.clone(),
            joined: Index(0),
        };
        let groups: Vec<_> = self
            .shared
            .has_region
            .then(global_group)
            .into_iter()
            .collect();
        let restored = backup.decode().and_then(|decoded| {
            let recovery = decoded
                .plan(self.generation, number, voter.key, voter.addresses.clone())
                .expect("few generations");
            let generation = recovery.epoch.generation;
            let signed = SignedRecovery::sign(recovery, &recovery_key(self.shared.seed));
            Ok((
                generation,
                decoded.restore(voter, signed, None, &groups, now, &*node.keys)?,
            ))
        });
        let (generation, writes) = match restored {
            Ok(restored) => restored,
            Err(error) => {
                return Err(self.context(slot).violation(
                    Invariant::L1,
                    format!("a backup cannot be restored: {error}"),
                ));
            }
        };
        self.forget_history(generation);
        let node = &mut self.nodes[slot.index()];
        for file in files {
            let mut copy = FileWriter::new(&node.disk.files).expect("the disk is empty");
            file.read(0, file.id().bytes as usize)
                .and_then(|bytes| copy.append(&bytes))
                .expect("a backup keeps its files");
            copy.finish(Some(file.id())).expect("the copy is exact");
        }
        node.disk.submit(WriteId(0), writes);
        node.disk.complete();
        self.shared.seeds.push(node.address);
        Ok(())
    }

    fn forget_history(&mut self, generation: u16) {
        self.generation = generation;
        self.checkers.history = EventHistory::default();
        self.checkers.linearizability = Default::default();
        self.checkers.durability = Default::default();
        self.checkers.regions.generation_began();
        self.region_voters = Default::default();
        self.leader_history.clear();
        self.term = 0;
        self.incidents.count(Incident::Recovery);
    }
}
