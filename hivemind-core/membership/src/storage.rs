//! What a machine writes to disk, and what it reads back at its start. The driver does the actual
//! I/O.

use std::collections::{BTreeMap, BTreeSet};
use std::net::SocketAddr;
use std::time::Duration;

use bytes::Bytes;
pub use hivemind_raft::{RaftEntry, RaftSnapshot, RaftWrite, RecoveredRaftLog};
use hivemind_types::cluster_state::ClusterState;
use hivemind_types::ids::{BootNonce, ClusterId, Epoch, GroupId, NodeId, NodeName, PublicKey, Seq};
use hivemind_types::problem::Problem;
use hivemind_types::wire::codec;
use hivemind_types::wire::feature::{self};
use hivemind_types::wire::host_config::SignedConfig;
pub use hivemind_types::{
    DISK_RESERVE, File, FileError, FileId, FileReader, FileWriter, Files, Job, NewFile, ReadError,
    Sizes,
};
use serde::de::DeserializeOwned;
use serde::{Deserialize, Serialize};

/// A write that takes longer has failed. The node then stops, because others can replace a voter
/// that is gone, but not a voter that hangs.
pub const WRITE_TIMEOUT: Duration = Duration::from_secs(30);

/// The node's identity: one small file, replaced as a whole.
#[derive(Clone, Debug, PartialEq, Eq, Serialize, Deserialize)]
pub struct Identity {
    /// The cluster to which the node belongs.
    pub cluster: ClusterId,
    /// The epoch at the time of the write. Only its generation and tag matter.
    pub epoch: Epoch,
    /// The node's id; [`NodeId::NONE`] before the first join is granted.
    pub node: NodeId,
    /// The node's name.
    pub name: NodeName,
    /// The Raft groups of which the node was a voter or learner under this id, so their logs must
    /// exist.
    pub raft_groups: BTreeSet<GroupId>,
    /// The last start of the process.
    pub boot: BootNonce,
    /// Configs may have been published with a seq up to this one. The next start continues above
    /// it.
    pub reserved_seq: Seq,
    /// The cluster's recovery key. With it, the node can verify a recovery although it has lost its
    /// cache.
    pub recovery_key: Option<PublicKey>,
    /// What operators should know about the last recovery of the cluster: that this node began the
    /// new generation, or what it discarded when it followed.
    pub recovery_notice: Option<Problem>,
    /// The voter that began the generation, until the node has a cluster state of it. The node may
    /// know no other member of it.
    pub recovered_by: Option<Box<RecoveredVoter>>,
}

/// The voter that began a new generation.
#[derive(Clone, Copy, Debug, PartialEq, Eq, Serialize, Deserialize)]
pub struct RecoveredVoter {
    /// The public key of its node.
    pub key: PublicKey,
    /// Its first address.
    pub address: Option<SocketAddr>,
}

impl Identity {
    /// Whether the node was a voter or learner of the control plane under this id.
    pub fn was_voter(&self) -> bool {
        self.raft_groups.contains(&GroupId::CONTROL)
    }
}

/// One write. The writes of a batch become durable in their order. Writes to the cache may be lost.
#[derive(Clone, Debug, PartialEq, Eq)]
pub enum Write {
    /// Replaces the identity.
    Identity(Identity),
    /// Changes the log of a Raft group.
    Raft {
        /// The group. The control plane's log is separate from all others, so that their volume
        /// cannot affect it.
        group: GroupId,
        /// The change.
        write: RaftWrite,
    },
    /// Removes the logs of all Raft groups. [Slots](GroupId::slot) stay.
    DropRaftLogs {
        /// Whether to keep those of regions that operators created. If not, the node gives up its
        /// id. It has then removed the log of each region whose replica it could set aside, so the
        /// driver should keep the files of the others for an operator.
        keeps_regions: bool,
    },
    /// Replaces the node's own config.
    OwnConfig(Option<SignedConfig>),
    /// Sets cache entries, or removes them if the value is `None`.
    Cache(Vec<(Bytes, Option<Bytes>)>),
    /// Removes all cache entries.
    ClearCache,
}

impl Write {
    /// Sets one entry of the cache to the encoding of `value`.
    pub fn cached(key: Bytes, value: &impl Serialize) -> Write {
        Write::Cache(vec![(key, Some(codec::encode(value).into()))])
    }

    /// Addresses the writes of a Raft group to its log.
    pub fn of_group(group: GroupId, writes: Vec<RaftWrite>) -> Vec<Write> {
        writes
            .into_iter()
            .map(|write| Write::Raft { group, write })
            .collect()
    }

    /// Whether it changes the log of a Raft group other than the control plane's.
    pub fn is_of_group(&self) -> bool {
        matches!(self, Write::Raft { group, .. } if *group != GroupId::CONTROL && group.slot_number().is_none())
    }
}

/// The batches that must become durable in their order. So the control plane need not wait for the
/// writes of regions.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub enum Lane {
    /// The log of the control plane, the own config and the cache.
    Control,
    /// The logs of regions and other Raft groups.
    Groups,
    /// It follows all earlier batches, and precedes all later ones.
    Both,
}

impl Lane {
    /// The lane of a batch.
    pub fn of(writes: &[Write]) -> Lane {
        let lane = |write: &Write| match write {
            Write::Raft {
                group: GroupId::CONTROL,
                ..
            }
            | Write::OwnConfig(_)
            | Write::Cache(_)
            | Write::ClearCache => Lane::Control,
            _ if write.is_of_group() => Lane::Groups,
            _ => Lane::Both,
        };
        writes
            .iter()
            .map(lane)
            .reduce(|one, other| if one == other { one } else { Lane::Both })
            .unwrap_or(Lane::Both)
    }
}

/// The writes that replace the log of a group by `log`, whose snapshot is after all former
/// entries. After a crash between two of them, the log is valid.
pub fn replace_log(group: GroupId, log: &RecoveredRaftLog) -> Vec<Write> {
    let snapshot = log.snapshot.clone().map(RaftWrite::Snapshot);
    let hard_state = RaftWrite::Append {
        hard_state: log.hard_state.clone(),
        entries: log.entries.clone(),
    };
    let compaction = log.snapshot.as_ref().map(|snapshot| RaftWrite::Compact {
        below: snapshot.index + 1,
    });
    let writes = snapshot.into_iter().chain([hard_state]).chain(compaction);
    writes.map(|write| Write::Raft { group, write }).collect()
}

/// What a node finds on disk at its start.
#[derive(Clone, Debug, Default, PartialEq, Eq)]
pub struct RecoveredState {
    /// The node's identity, if it had one.
    pub identity: Option<Identity>,
    /// The log of each Raft group of which the node was a voter or learner, and the content of each
    /// [slot](GroupId::slot) as a snapshot.
    pub raft_logs: BTreeMap<GroupId, RecoveredRaftLog>,
    /// The node's own last config.
    pub own_config: Option<SignedConfig>,
    /// The cache entries, sorted by key.
    pub cache: Vec<(Bytes, Bytes)>,
}

/// The cache key of a member's config.
pub fn config_key(member: NodeId) -> Bytes {
    key(b'c', member.as_u64())
}

/// The cache key of the event with this index.
pub fn event_key(index: u64) -> Bytes {
    key(b'e', index)
}

/// The cache key of an operator's change, by the index of its event.
pub fn operator_change_key(index: u64) -> Bytes {
    key(b'o', index)
}

/// The format of 0.1.5. This version writes what no older one can read, whatever is enabled.
pub const OLDEST_WRITTEN_FORMAT: u32 = 6;

/// The format number that the data of a node needs in this cluster. A release that lacks an enabled
/// feature refuses that number.
pub fn stored_format(state: &ClusterState) -> u32 {
    if state.has_feature(feature::V0_2_0) {
        7
    } else {
        OLDEST_WRITTEN_FORMAT
    }
}

/// The maximum size of a cache entry, in bytes.
pub const MAX_CACHE_ENTRY: usize = 32 << 20;

/// The cluster state in a cache, without the latest events. `None` if there is none, or if it is
/// damaged.
pub fn cached_cluster_state(cache: &[(Bytes, Bytes)]) -> Option<ClusterState> {
    cached_value(cache, &CLUSTER_STATE_KEY)
}

/// The entry of the cache with this key, if it exists and decodes.
pub fn cached_value<T: DeserializeOwned>(cache: &[(Bytes, Bytes)], key: &Bytes) -> Option<T> {
    let (_, saved) = cache.iter().find(|(found, _)| found == key)?;
    codec::decode::<T, MAX_CACHE_ENTRY>(saved).ok()
}

/// The cache key of the cluster state. Later events are stored separately.
pub const CLUSTER_STATE_KEY: Bytes = Bytes::from_static(b"f");
/// The cache key of what a voter knows about the support of features that are not enabled. Older
/// versions ignore it.
pub(crate) const FEATURE_SUPPORT_KEY: Bytes = Bytes::from_static(b"u");
/// The cache key of the time in which the wall clock has not jumped. Older versions ignore it.
pub const STEADY_CLOCK_KEY: Bytes = Bytes::from_static(b"w");
/// The cache key of the last checkpoint.
pub const CHECKPOINT_KEY: Bytes = Bytes::from_static(b"k");
/// The cache has this key while no service is in the registry.
pub const EMPTY_REGISTRY_KEY: Bytes = Bytes::from_static(b"n");

/// A key that starts with the kind. The number is big-endian, so that keys sort like numbers.
fn key(kind: u8, number: u64) -> Bytes {
    let mut bytes = [kind; 9];
    bytes[1..].copy_from_slice(&number.to_be_bytes());
    Bytes::copy_from_slice(&bytes)
}
