//! Creates the data directories of a whole cluster, as they are after a power failure.
//!
//! Simulations of thousands of nodes start from these, because joining every node would take too
//! long.

use std::collections::BTreeMap;

use bytes::Bytes;
use hivemind_membership::control::ReplicatedState;
use hivemind_membership::storage::{
    CHECKPOINT_KEY, CLUSTER_STATE_KEY, Identity, RecoveredRaftLog, RecoveredState, config_key,
};
use hivemind_raft::bootstrap_log;

use crate::cluster_state::{ClusterState, NeighborhoodLimits};
use crate::ids::{BootNonce, Epoch, GroupId, NodeId, Seq};
use crate::keys::Keys;
use crate::machine::ClusterBootstrap;
use crate::regions::global_group;
use crate::wire::codec;
use crate::wire::event::Checkpoint;
use crate::wire::host_config::{HeldConfig, SignedConfig};
use crate::wire::member_info::MemberInfo;

/// A cluster of which all nodes are switched off.
pub struct PrebuiltCluster {
    cluster_state: ClusterState,
    raft_log: RecoveredRaftLog,
    checkpoint: Bytes,
    /// The full cluster state, encoded.
    full_state: Bytes,
}

impl PrebuiltCluster {
    /// Creates a cluster that `first` bootstrapped, and that `others` joined in this order. `keys`
    /// are those of `first`. The first `voters` members are voters. The ids and indices in the
    /// given members are replaced.
    pub fn new(
        bootstrap: ClusterBootstrap,
        limits: NeighborhoodLimits,
        first: MemberInfo,
        others: impl IntoIterator<Item = MemberInfo>,
        voters: u64,
        keys: &dyn Keys,
    ) -> Self {
        let epoch = Epoch {
            generation: 1,
            number: 1,
            tag: bootstrap.tag,
        };
        let prebuilt =
            ReplicatedState::prebuilt(bootstrap.cluster, epoch, limits, first, others, voters);
        let cluster_state = prebuilt.cluster_state.clone();
        let position = cluster_state.position();
        let voter = NodeId::new(1, 1);
        let digest = Checkpoint::digest(
            bootstrap.cluster,
            epoch,
            position.index,
            &position.chain,
            voter,
        );
        let signature = keys.sign(&digest);
        let checkpoint = Checkpoint {
            cluster: bootstrap.cluster,
            epoch,
            index: position.index,
            chain: position.chain,
            voter,
            signature,
        };
        PrebuiltCluster {
            raft_log: bootstrap_log(prebuilt),
            checkpoint: codec::encode(&checkpoint).into(),
            full_state: codec::encode(&cluster_state).into(),
            cluster_state,
        }
    }

    /// The full cluster state.
    pub fn cluster_state(&self) -> &ClusterState {
        &self.cluster_state
    }

    /// The log of the region `global` on the disk of the first voter. The other voters get it from
    /// there.
    pub fn region_log() -> RecoveredRaftLog {
        global_group()
            .replica
            .restored_log(NodeId::new(1, 1), None, 1)
            .expect("there is no snapshot to decode")
    }

    /// The data directory of `node`, with its `own` config and the cached `configs` of others
    /// ([`cached_config`]). `None` if it is not a member.
    pub fn disk_of(
        &self,
        node: NodeId,
        own: Option<SignedConfig>,
        configs: &[(Bytes, Bytes)],
    ) -> Option<RecoveredState> {
        let name = self.cluster_state.member(node)?.name.clone();
        let state = self.cluster_state.state_for(node)?;
        let cluster_state = if state.is_full() {
            self.full_state.clone()
        } else {
            Bytes::copy_from_slice(&codec::encode(&state))
        };
        let reserved_seq = own.as_ref().map_or(Seq(0), |own| own.config.seq);
        let raft_logs: BTreeMap<GroupId, RecoveredRaftLog> = self
            .cluster_state
            .is_voter(node)
            .then(|| (GroupId::CONTROL, self.raft_log.clone()))
            .into_iter()
            .collect();
        let raft_groups = raft_logs.keys().copied().collect();
        let mut cache = vec![
            (CLUSTER_STATE_KEY, cluster_state),
            (CHECKPOINT_KEY, self.checkpoint.clone()),
        ];
        cache.extend_from_slice(configs);
        Some(RecoveredState {
            identity: Some(Identity {
                cluster: self.cluster_state.cluster(),
                epoch: self.cluster_state.epoch(),
                node,
                name,
                raft_groups,
                boot: BootNonce::new(1, 0),
                reserved_seq,
                recovery_key: self.cluster_state.recovery_key(),
                recovery_notice: None,
                recovered_by: None,
            }),
            raft_logs,
            own_config: own,
            cache,
        })
    }
}

/// The cache entry in which a subscriber or neighbor keeps a config.
pub fn cached_config(held: &HeldConfig) -> (Bytes, Bytes) {
    (
        config_key(held.member),
        Bytes::copy_from_slice(&codec::encode(held)),
    )
}

impl crate::machine::Machine {
    /// Saves memory in a process with many machines: see [`ClusterState::share_memory_with`].
    pub fn share_memory_with(&mut self, other: &ClusterState) {
        self.event_log
            .iter_mut()
            .for_each(|log| log.share_memory_with(other));
    }
}
