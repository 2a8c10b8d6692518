//! Encodes the replicated state in parts, so that the voter can do other work in between.

use std::ops::Bound;

use hivemind_raft::SnapshotEncoder;
use hivemind_types::cluster_state::{ClusterStateCursor, put_entries};
use hivemind_types::ids::PublicKey;
use hivemind_types::wire::codec;
use imbl::{OrdMap, OrdSet};
use serde::Serialize;

use super::ReplicatedState;
use super::admission::AdmissionState;
use super::admission::ephemeral::EphemeralHosts;
use super::admission::fixed_sites::FixedSites;
use super::snapshot_format::version_of;

/// The part that is encoded next. The order equals that of the fields of [`ReplicatedState`].
#[derive(Clone, Copy, Debug)]
enum Stage {
    Version,
    ClusterState(ClusterStateCursor),
    Grants(usize),
    Tokens(Option<PublicKey>),
    EnrolledKeys(Option<PublicKey>),
    RevokedKeys(Option<PublicKey>),
    DrainedKeys(Option<PublicKey>),
    Outcomes(usize),
    VoterOverrides(Option<PublicKey>),
    Events(usize),
}

/// Encodes a [`ReplicatedState`].
pub struct StateEncoder {
    state: ReplicatedState,
    /// `None` if the snapshot is complete.
    stage: Option<Stage>,
}

impl StateEncoder {
    pub(crate) fn new(state: ReplicatedState) -> StateEncoder {
        StateEncoder {
            state,
            stage: Some(Stage::Version),
        }
    }

    fn encode(&self, stage: Stage, budget: usize, bytes: &mut Vec<u8>) -> Option<Stage> {
        let ReplicatedState {
            cluster_state,
            join_grants,
            admission,
            log_time,
            recent_outcomes,
            voters,
            ca_changed_at,
            tail,
        } = &self.state;
        match stage {
            Stage::Version => {
                bytes.push(version_of(&self.state));
                Some(Stage::ClusterState(ClusterStateCursor::default()))
            }
            Stage::ClusterState(at) => {
                if let Some(next) = cluster_state.encode_chunk(at, budget, bytes) {
                    return Some(Stage::ClusterState(next));
                }
                put(&join_grants.last_counter, bytes);
                put(&(join_grants.granted.len() as u64), bytes);
                Some(Stage::Grants(0))
            }
            Stage::Grants(from) => {
                if let Some(next) = put_items_from(from, budget, bytes, |position| {
                    join_grants.granted.at(position)
                }) {
                    return Some(Stage::Grants(next));
                }
                put(&admission.policy(), bytes);
                put(&(admission.tokens.len() as u64), bytes);
                Some(Stage::Tokens(None))
            }
            Stage::Tokens(after) => {
                if let Some(last) = put_map(&admission.tokens, after, budget, bytes) {
                    return Some(Stage::Tokens(Some(last)));
                }
                put(&(admission.enrolled_keys.len() as u64), bytes);
                Some(Stage::EnrolledKeys(None))
            }
            Stage::EnrolledKeys(after) => {
                if let Some(last) = put_map(admission.enrolled_keys.entries(), after, budget, bytes)
                {
                    return Some(Stage::EnrolledKeys(Some(last)));
                }
                put(&(admission.revoked_keys.len() as u64), bytes);
                Some(Stage::RevokedKeys(None))
            }
            Stage::RevokedKeys(after) => {
                if let Some(last) = put_keys(&admission.revoked_keys, after, budget, bytes) {
                    return Some(Stage::RevokedKeys(Some(last)));
                }
                put(&(admission.drained_keys.len() as u64), bytes);
                Some(Stage::DrainedKeys(None))
            }
            Stage::DrainedKeys(after) => {
                if let Some(last) = put_map(&admission.drained_keys, after, budget, bytes) {
                    return Some(Stage::DrainedKeys(Some(last)));
                }
                put(log_time, bytes);
                put(&(recent_outcomes.len() as u64), bytes);
                Some(Stage::Outcomes(0))
            }
            Stage::Outcomes(from) => {
                if let Some(next) =
                    put_items_from(from, budget, bytes, |position| recent_outcomes.at(position))
                {
                    return Some(Stage::Outcomes(next));
                }
                put(&voters.joint_change, bytes);
                put(&(voters.overrides.len() as u64), bytes);
                Some(Stage::VoterOverrides(None))
            }
            Stage::VoterOverrides(after) => {
                if let Some(last) = put_map(&voters.overrides, after, budget, bytes) {
                    return Some(Stage::VoterOverrides(Some(last)));
                }
                put(ca_changed_at, bytes);
                put(&(tail.len() as u64), bytes);
                Some(Stage::Events(0))
            }
            Stage::Events(from) => {
                if let Some(next) =
                    put_items_from(from, budget, bytes, |position| tail.at(position))
                {
                    return Some(Stage::Events(next));
                }
                put(&tail.bytes(), bytes);
                put_optional_parts(admission, bytes);
                None
            }
        }
    }
}

impl SnapshotEncoder for StateEncoder {
    fn encode_next(&mut self, budget: usize, bytes: &mut Vec<u8>) -> bool {
        let begin = bytes.len();
        while let Some(stage) = self.stage {
            let done = bytes.len() - begin;
            if done >= budget {
                break;
            }
            self.stage = self.encode(stage, budget - done, bytes);
        }
        self.stage.is_none()
    }
}

/// Encodes the optional parts at the end of a snapshot. They have no tags, so an empty part can be
/// left out only if all later ones are empty too.
fn put_optional_parts(admission: &AdmissionState, bytes: &mut Vec<u8>) {
    let has_history = !admission.gone_hosts.is_empty() || !admission.ended_tokens.is_empty();
    let has_fixed_sites = has_history || admission.fixed_sites != FixedSites::default();
    if has_fixed_sites || admission.ephemeral != EphemeralHosts::default() {
        put(&admission.ephemeral, bytes);
    }
    if has_fixed_sites {
        put(&admission.fixed_sites, bytes);
    }
    if has_history {
        put(&admission.gone_hosts, bytes);
        put(&admission.ended_tokens, bytes);
    }
}

fn put<T: Serialize + ?Sized>(value: &T, into: &mut Vec<u8>) {
    into.extend(codec::encode(value));
}

/// Like [`put_keys`], for the entries of a map.
fn put_map<V: Clone + Serialize>(
    map: &OrdMap<PublicKey, V>,
    after: Option<PublicKey>,
    budget: usize,
    into: &mut Vec<u8>,
) -> Option<PublicKey> {
    put_entries(map, after, budget, into, |entry, into| put(&entry, into))
}

/// Encodes the keys after `after` until about `budget` bytes are written. Returns the last one if
/// there are more.
fn put_keys(
    keys: &OrdSet<PublicKey>,
    after: Option<PublicKey>,
    budget: usize,
    into: &mut Vec<u8>,
) -> Option<PublicKey> {
    let full = into.len().saturating_add(budget);
    let begin = after.map_or(Bound::Unbounded, Bound::Excluded);
    for key in keys.range((begin, Bound::Unbounded)) {
        put(key, into);
        if into.len() >= full {
            return Some(*key);
        }
    }
    None
}

/// Encodes items from a position on until about `budget` bytes are written. Returns the next
/// position if there are more.
fn put_items_from<T: Serialize>(
    from: usize,
    budget: usize,
    into: &mut Vec<u8>,
    at: impl Fn(usize) -> Option<T>,
) -> Option<usize> {
    let full = into.len().saturating_add(budget);
    for position in from.. {
        put(&at(position)?, into);
        if into.len() >= full {
            return Some(position + 1);
        }
    }
    None
}
