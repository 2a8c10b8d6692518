//! The configuration of raft-rs.

use hivemind_types::ids::{GroupId, NodeId};
use hivemind_types::injected_bug::InjectedBug;
use hivemind_types::rng::split_mix;
use hivemind_types::settings::Settings;
use raft::Config;

use super::flow_control::{MAX_INFLIGHT, MAX_MESSAGE_BYTES};

/// Derives the seed for election timeouts. It differs between nodes and between groups.
pub(crate) fn election_seed(group: GroupId, seed: u64, node: NodeId) -> u64 {
    let mut state = seed ^ (u64::from(group.0) << 48) ^ node.as_u64();
    split_mix(&mut state)
}

/// The maximum size of the committed entries that are applied at once.
const MAX_APPLY_BYTES: u64 = 1 << 20;
/// The maximum size of uncommitted entries. Above it, proposals are refused as busy.
const MAX_UNCOMMITTED_BYTES: u64 = 16 << 20;
/// The election timeout is at most this many times the configured one. It grows if disks are slow.
pub(crate) const MAX_TIMEOUT_FACTOR: usize = 16;

/// The raft-rs configuration. Unlike the defaults, it enables pre-vote, check-quorum and
/// messages with several entries, and sets size limits.
pub(crate) fn config(node: NodeId, settings: &Settings, applied_index: u64) -> Config {
    let heartbeat_tick = settings.raft.heartbeat_ticks.max(1);
    let election_tick = settings.raft.election_ticks.max(heartbeat_tick + 1);
    Config {
        id: node.as_u64(),
        election_tick,
        max_election_tick: election_tick * MAX_TIMEOUT_FACTOR,
        heartbeat_tick,
        applied: applied_index,
        max_size_per_msg: if settings.has_bug(InjectedBug::UnboundedAppends) {
            MAX_UNCOMMITTED_BYTES
        } else {
            MAX_MESSAGE_BYTES
        },
        max_inflight_msgs: MAX_INFLIGHT,
        check_quorum: true,
        pre_vote: true,
        max_uncommitted_size: MAX_UNCOMMITTED_BYTES,
        max_committed_size_per_ready: MAX_APPLY_BYTES,
        ..Config::default()
    }
}
