//! Converts the Raft log of a voter or learner of version 96024b3.

use hivemind_raft::log_entry::{self, EntryContent};
use hivemind_raft::{StateMachine as _, log_of_snapshot};
use hivemind_types::error::SnapshotError;
use hivemind_types::ids::GroupId;
use hivemind_types::keys::Keys;
use hivemind_types::time::Timestamp;
use hivemind_types::wire::access::{AdmissionPolicy, EnrollmentInfo, NodePermissions, Token};
use hivemind_types::wire::codec;
use hivemind_types::wire::command::{Outcome, Proposal};
use protobuf::Message as _;
use raft::eraftpb::{Entry, HardState, Snapshot};
use serde::Serialize;
use thiserror::Error;

use super::{ReplicatedState, converted_id, formats, old_rules};
use crate::control::state::snapshot_format;
use crate::storage::{RaftEntry, RecoveredRaftLog};

/// The maximum size of an old snapshot or entry.
pub(super) const MAX_BYTES: usize = 64 << 20;

/// The snapshot format in which [`convert_state`] lists the parts of the state.
const CONVERTED_VERSION: u8 = 6;

/// An empty list, an absent value and the number 0 have the same encoding.
const EMPTY: u8 = 0;

/// Why a log is not one of version 96024b3.
#[derive(Clone, Debug, PartialEq, Eq, Error)]
pub enum ConversionError {
    /// The hard state is not valid protobuf, or commits entries that are missing.
    #[error("the Raft hard state is invalid")]
    HardState,
    /// The snapshot is invalid.
    #[error(transparent)]
    Snapshot(#[from] SnapshotError),
    /// The entry with this index is invalid or missing.
    #[error("the Raft entry {0} is invalid")]
    Entry(u64),
}

/// Converts a log. Term, vote and the positions of all entries stay the same. `keys` verifies
/// signatures.
///
/// # Errors
/// [`ConversionError`].
pub fn convert_log(
    old: &RecoveredRaftLog,
    keys: &dyn Keys,
) -> Result<RecoveredRaftLog, ConversionError> {
    // A learner that has not received its first snapshot.
    let Some(snapshot) = &old.snapshot else {
        return Ok(old.clone());
    };
    let hard_state = old.hard_state.as_deref().unwrap_or_default();
    let mut hard_state =
        HardState::parse_from_bytes(hard_state).map_err(|_| ConversionError::HardState)?;
    let data = Snapshot::parse_from_bytes(&snapshot.bytes)
        .map_err(|_| SnapshotError::Inconsistent("it is not valid protobuf"))?
        .data;
    let mut state = convert_state(&data)?;

    let mut position = (snapshot.index, snapshot.term);
    let mut entries = Vec::new();
    for (stored, index) in old
        .entries
        .iter()
        .filter(|entry| entry.index > snapshot.index)
        .zip(snapshot.index + 1..)
    {
        let invalid = ConversionError::Entry(index);
        let mut entry = Entry::parse_from_bytes(&stored.bytes)
            .ok()
            .filter(|entry| entry.index == index)
            .ok_or(invalid.clone())?;
        let is_committed = index <= hard_state.commit;
        match log_entry::decode(entry.clone()).1 {
            EntryContent::Command(bytes) => {
                let proposal = codec::decode::<Proposal<formats::Command>, MAX_BYTES>(&bytes)
                    .map_err(|_| invalid.clone())?;
                let proposal = old_rules::convert(proposal, keys);
                entry.data = codec::encode(&proposal).into();
                if is_committed {
                    old_rules::apply(&mut state, &proposal, keys);
                }
            }
            EntryContent::ConfigurationChange(changes, _) if is_committed => {
                drop(state.change_configuration(&changes, Timestamp::default()))
            }
            EntryContent::LeaveJoint if is_committed => drop(state.leave_joint_configuration()),
            EntryContent::ConfigurationChange(..)
            | EntryContent::LeaveJoint
            | EntryContent::Nothing
            | EntryContent::ComparisonMarker => {}
            EntryContent::Unknown => return Err(invalid),
        }
        if is_committed {
            position = (index, entry.term);
        } else {
            entries.push(RaftEntry {
                index,
                term: entry.term,
                bytes: entry.write_to_bytes().map_err(|_| invalid)?.into(),
            });
        }
    }
    if hard_state.commit > position.0 {
        return Err(ConversionError::HardState);
    }
    state.normalize();
    hard_state.commit = position.0;
    let hard_state = hard_state
        .write_to_bytes()
        .map_err(|_| ConversionError::HardState)?;
    Ok(RecoveredRaftLog {
        hard_state: Some(hard_state.into()),
        entries,
        ..log_of_snapshot(state, position)
    })
}

/// Encodes the old state as a newer snapshot, and decodes that, so that all checks of a snapshot
/// apply.
fn convert_state(bytes: &[u8]) -> Result<ReplicatedState, SnapshotError> {
    let Some((&formats::SNAPSHOT_VERSION, body)) = bytes.split_first() else {
        return Err(SnapshotError::Version {
            found: bytes.first().copied(),
            expected: formats::SNAPSHOT_VERSION,
        });
    };
    let (old, _) = codec::decode_prefix::<formats::Snapshot, MAX_BYTES>(body)
        .map_err(SnapshotError::Malformed)?;
    let cluster_state = convert_cluster_state(old.cluster_state, old.policy);

    let tokens: Vec<_> = old
        .tokens
        .into_iter()
        .map(|(id, token)| (id, convert_token(token)))
        .collect();
    let enrolled_keys: Vec<_> = old
        .enrolled_keys
        .into_iter()
        .map(|(key, enrolled)| (key, convert_enrollment(enrolled, old.log_time)))
        .collect();
    let drained_keys = EMPTY;
    let events = [EMPTY; 2];
    let admission = (
        old.policy,
        tokens,
        enrolled_keys,
        old.revoked_keys,
        drained_keys,
    );

    let outcomes: Vec<_> = old
        .outcomes
        .iter()
        .map(|(id, _)| (converted_id(*id), Outcome::OutcomeUnknown))
        .collect();
    let join_grants = (old.last_counter, old.granted);
    let parts = (
        cluster_state,
        join_grants,
        admission,
        old.log_time,
        outcomes,
        old.voters,
        old.ca_changed_at,
        events,
    );
    snapshot_format::decode(&codec::encode(&(CONVERTED_VERSION, parts)))
}

/// The parts of a cluster state, in the order of [`CONVERTED_VERSION`].
fn convert_cluster_state(state: formats::ClusterState, policy: AdmissionPolicy) -> impl Serialize {
    let members: Vec<_> = state
        .members
        .into_iter()
        .map(|member| member.convert(policy))
        .collect();
    let credentials: Vec<_> = state
        .credentials
        .into_iter()
        .map(|(id, credential)| (id, credential.convert()))
        .collect();
    let listed = EMPTY;
    let recovery = [EMPTY; 3];
    let regions = (EMPTY, GroupId::CONTROL);
    let are_grants_on = true;
    let members = (
        members,
        state.neighborhoods,
        state.raft_members,
        state.restarting,
        listed,
    );
    (
        state.head,
        members,
        state.features,
        state.trust,
        recovery,
        regions,
        are_grants_on,
        credentials,
    )
}

fn convert_token(old: formats::Token) -> Token {
    Token {
        label: old.label,
        permissions: old.permissions.convert(),
        created: Timestamp::default(),
        expires: old.expires,
        uses: old.uses,
    }
}

fn convert_enrollment(old: formats::Enrolled, last_seen: Timestamp) -> EnrollmentInfo {
    let permissions = match old.token {
        Some(_) => old.permissions.convert(),
        None => NodePermissions::default(),
    };
    EnrollmentInfo {
        name: old.name,
        permissions,
        token: old.token,
        first_joined: None,
        last_seen,
    }
}
