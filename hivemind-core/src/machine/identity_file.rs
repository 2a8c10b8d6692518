//! Changes the identity of the node, in memory and on disk.
//!
//! The process may crash between any two writes. Each list of writes is therefore in an order from
//! which the node can recover.

use std::collections::BTreeSet;

use hivemind_membership::context::Outbox;
use hivemind_membership::protocol::message::ClusterSnapshot;
use hivemind_membership::storage::{Identity, Write};

use crate::ids::{BootNonce, NodeId, NodeName, PublicKey, Seq};
use crate::machine::Machine;
use crate::machine::effect_queue::{AfterWrite, EffectQueue};

impl Machine {
    pub(crate) fn identity_file(&mut self) -> IdentityFile<'_> {
        IdentityFile {
            identity: &mut self.identity,
            effects: &mut self.effects,
            out: &mut self.out,
        }
    }
}

/// The identity, with the queue through which each change of it reaches the disk.
pub(crate) struct IdentityFile<'a> {
    /// `None` before the first join is granted.
    identity: &'a mut Option<Identity>,
    effects: &'a mut EffectQueue,
    out: &'a mut Outbox,
}

impl IdentityFile<'_> {
    /// Changes the identity and writes it, followed by `more`.
    pub(crate) fn write(
        &mut self,
        change: impl FnOnce(&mut Identity),
        more: Vec<Write>,
        then: AfterWrite,
    ) {
        let Some(identity) = self.identity.as_mut() else {
            debug_assert!(false, "the node has no identity yet");
            return;
        };
        change(identity);
        let mut writes = vec![Write::Identity(identity.clone())];
        writes.extend(more);
        self.effects.store(writes, then, self.out);
    }

    /// Changes the identity and writes it. Nothing waits for the write.
    pub(crate) fn update(&mut self, change: impl FnOnce(&mut Identity)) {
        self.write(change, Vec::new(), AfterWrite::Nothing);
    }

    /// Writes the id that a join was granted. `reserved_seq` includes the seqs that were reserved
    /// before the node had an identity on disk.
    pub(crate) fn store_grant(
        &mut self,
        node: NodeId,
        snapshot: Box<ClusterSnapshot>,
        name: NodeName,
        boot: BootNonce,
        reserved_seq: Seq,
    ) {
        let epoch = snapshot.cluster_state.epoch();
        let recovery_key = snapshot.cluster_state.recovery_key();
        self.identity.get_or_insert(Identity {
            cluster: snapshot.cluster_state.cluster(),
            epoch,
            node,
            name,
            raft_groups: BTreeSet::new(),
            boot,
            reserved_seq,
            recovery_key,
            recovery_notice: None,
            recovered_by: None,
        });
        let change = |identity: &mut Identity| {
            identity.node = node;
            identity.epoch = epoch;
            identity.raft_groups.clear();
            identity.boot = boot;
            identity.reserved_seq = reserved_seq;
            identity.recovery_key = recovery_key;
        };
        self.write(change, Vec::new(), AfterWrite::JoinGranted(snapshot));
    }

    /// Writes the cluster's recovery key, if it was replaced.
    pub(crate) fn store_recovery_key(&mut self, key: Option<PublicKey>) {
        if key.is_some()
            && let Some(identity) = self.identity.as_ref()
            && identity.recovery_key != key
        {
            self.update(|identity| identity.recovery_key = key);
        }
    }

    /// The node is a member of the generation that it has followed.
    pub(crate) fn forget_recovered_voter(&mut self) {
        if let Some(identity) = self.identity.as_ref()
            && identity.recovered_by.is_some()
        {
            self.update(|identity| identity.recovered_by = None);
        }
    }

    /// An operator knows what the last recovery discarded.
    pub(crate) fn end_recovery_notice(&mut self) {
        if let Some(identity) = self.identity.as_ref()
            && identity.recovery_notice.is_some()
        {
            self.update(|identity| identity.recovery_notice = None);
        }
    }
}
