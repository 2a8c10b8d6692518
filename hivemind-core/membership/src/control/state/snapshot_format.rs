//! The binary format of a snapshot: a version byte and the encoded replicated state.

use hivemind_types::error::{SnapshotError, WireError};
use hivemind_types::wire::access::MAX_TOKENS;
use hivemind_types::wire::codec;

use super::ReplicatedState;
use super::voters::MAX_OVERRIDES;

/// The version of the format without the features `credentials-2`, `timing`, `hosts-2` and `sites`.
pub(crate) const VERSION: u8 = 6;
/// The version with one of them: their data follows the cluster state. Ephemeral hosts and fixed
/// sites, if there were any, are at the end.
const EXTENDED_VERSION: u8 = 7;
/// The version with the feature `v0-1-3`: the cluster state ends with the hosts of state machines.
/// Gone hosts and ended tokens follow the fixed sites.
pub const NEWEST_VERSION: u8 = 8;
/// The maximum size of a snapshot in bytes: 64 MiB.
pub(super) const MAX_BYTES: usize = 64 << 20;

/// The version in which a state is written.
pub(crate) fn version_of(state: &ReplicatedState) -> u8 {
    let state = &state.cluster_state;
    if state.has_rules_of_0_1_3() {
        return NEWEST_VERSION;
    }
    if state.keeps_credential_terms()
        || state.keeps_ties()
        || state.keeps_absent_hosts()
        || state.keeps_sites()
    {
        EXTENDED_VERSION
    } else {
        VERSION
    }
}

pub(crate) fn decode(bytes: &[u8]) -> Result<ReplicatedState, SnapshotError> {
    let (&version, body) = bytes.split_first().ok_or(SnapshotError::Version {
        found: None,
        expected: NEWEST_VERSION,
    })?;
    if !(VERSION..=NEWEST_VERSION).contains(&version) {
        return Err(SnapshotError::Version {
            found: Some(version),
            expected: NEWEST_VERSION,
        });
    }
    let state = decode_body(body).map_err(SnapshotError::Malformed)?;
    if !state
        .admission
        .has_valid_ephemeral_hosts(&state.cluster_state)
    {
        return Err(SnapshotError::Inconsistent(
            "its ephemeral hosts do not match its members and enrolled keys",
        ));
    }
    if state.cluster_state.neighborhoods().is_empty() {
        return Err(SnapshotError::Inconsistent("it has no neighborhood"));
    }
    if !state.cluster_state.is_full() {
        return Err(SnapshotError::Inconsistent("it is only a slice"));
    }
    if state
        .cluster_state
        .raft_members()
        .keys()
        .any(|node| state.cluster_state.member(*node).is_none())
    {
        return Err(SnapshotError::Inconsistent("a voter is not a member"));
    }
    let generation = state.cluster_state.epoch().generation;
    if state.cluster_state.members().keys().any(|node| {
        node.generation() == generation && !state.join_grants.includes(*node, generation)
    }) {
        return Err(SnapshotError::Inconsistent(
            "a node id is above the last assigned one",
        ));
    }
    if state.admission.tokens.len() > MAX_TOKENS
        || state.admission.enrolled_keys.len() > state.cluster_state.max_enrolled()
    {
        return Err(SnapshotError::Inconsistent(
            "it has too many join tokens or enrolled keys",
        ));
    }
    if state.voters.overrides.len() > MAX_OVERRIDES {
        return Err(SnapshotError::Inconsistent(
            "it has too many voter overrides",
        ));
    }
    if !state.voters.is_valid(&state.cluster_state) {
        return Err(SnapshotError::Inconsistent(
            "its joint configuration does not match its voters",
        ));
    }
    if !state.tail.is_valid(state.cluster_state.position().index) {
        return Err(SnapshotError::Inconsistent(
            "its events are not consecutive",
        ));
    }
    Ok(state)
}

fn decode_body(body: &[u8]) -> Result<ReplicatedState, WireError> {
    if body.len() > MAX_BYTES {
        return Err(WireError::TooLarge {
            length: body.len(),
            limit: MAX_BYTES,
        });
    }
    let (mut state, length) = codec::decode_prefix::<ReplicatedState, MAX_BYTES>(body)?;
    let mut rest = &body[length..];
    let is_newest = state.cluster_state.has_rules_of_0_1_3();
    let has_sites = is_newest || state.cluster_state.keeps_sites();
    if !rest.is_empty() && (has_sites || state.cluster_state.keeps_absent_hosts()) {
        let (ephemeral, length) = codec::decode_prefix::<_, MAX_BYTES>(rest)?;
        state.admission.ephemeral = ephemeral;
        rest = &rest[length..];
    }
    if !rest.is_empty() && has_sites {
        let (fixed_sites, length) = codec::decode_prefix::<_, MAX_BYTES>(rest)?;
        state.admission.fixed_sites = fixed_sites;
        rest = &rest[length..];
    }
    match rest {
        [] => {}
        rest if is_newest => {
            let (gone_hosts, ended_tokens) = codec::decode::<_, MAX_BYTES>(rest)?;
            state.admission.gone_hosts = gone_hosts;
            state.admission.ended_tokens = ended_tokens;
        }
        rest => return Err(WireError::Trailing { extra: rest.len() }),
    }
    Ok(state)
}
