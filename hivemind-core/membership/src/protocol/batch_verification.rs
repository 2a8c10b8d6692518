//! Verifies a batch of events by the checkpoints that voters signed.
//!
//! The chain hashes of the batch are computed first. One signature of the last hash then proves all
//! events before it, and no event is applied before it is proven.

use hivemind_types::cluster_state::ClusterState;
use hivemind_types::ids::{Digest256, Index, Position};
use hivemind_types::keys::Keys;
use hivemind_types::wire::event::{Checkpoint, LogEvent};
use thiserror::Error;

use super::message::ClusterSnapshot;

/// Why a batch was rejected. The sender is at fault, or it knows newer voters than this node.
/// Events that were proven before the error stay applied.
#[derive(Clone, Debug, PartialEq, Eq, Error)]
pub(crate) enum BatchError {
    #[error("event {found} follows event {known}")]
    Gap { known: Index, found: Index },
    #[error("no checkpoint is signed by a known voter")]
    UnknownSigner,
    #[error("the signature of a checkpoint is invalid")]
    InvalidSignature,
    #[error("the chain hash of a checkpoint does not match the events")]
    ChainMismatch,
    #[error("there is no checkpoint for the last event")]
    MissingCheckpoint,
}

/// Checks that `checkpoint` is for `position`, and that a voter of `cluster_state` signed it.
pub(crate) fn verify_checkpoint(
    checkpoint: &Checkpoint,
    position: &Position,
    cluster_state: &ClusterState,
    keys: &dyn Keys,
) -> Result<(), BatchError> {
    let has_position = checkpoint.epoch == position.epoch
        && checkpoint.index == position.index
        && checkpoint.chain == position.chain;
    if !has_position || checkpoint.cluster != cluster_state.cluster() {
        return Err(BatchError::ChainMismatch);
    }
    verify_signature(checkpoint, cluster_state, keys)
}

/// Whether one of the voters in a snapshot has signed its position. The voters are taken from the
/// snapshot itself, because a joining node has no other source.
pub(crate) fn is_signed(snapshot: &ClusterSnapshot, keys: &dyn Keys) -> bool {
    let state = &snapshot.cluster_state;
    verify_checkpoint(&snapshot.checkpoint, &state.position(), state, keys).is_ok()
}

pub(crate) fn verify_signature(
    checkpoint: &Checkpoint,
    cluster_state: &ClusterState,
    keys: &dyn Keys,
) -> Result<(), BatchError> {
    // Any member has a key, but only voters decide on events.
    if !cluster_state.is_voter(checkpoint.voter) {
        return Err(BatchError::UnknownSigner);
    }
    let voter = cluster_state.member(checkpoint.voter);
    let key = voter.ok_or(BatchError::UnknownSigner)?.key;
    match keys.verify(&key, &checkpoint.signed_digest(), &checkpoint.signature) {
        true => Ok(()),
        false => Err(BatchError::InvalidSignature),
    }
}

/// The chain hash after each of `events`, which follow `known`.
pub(crate) fn chain_hashes(
    known: &Position,
    events: &[LogEvent],
) -> Result<Vec<Digest256>, BatchError> {
    let mut index = known.index;
    let mut chain = known.chain;
    let next = |logged: &LogEvent| {
        if logged.index != index.next() {
            return Err(BatchError::Gap {
                known: index,
                found: logged.index,
            });
        }
        index = logged.index;
        chain = logged.chain_after(&chain);
        Ok(chain)
    };
    events.iter().map(next).collect()
}

/// The latest checkpoint by a voter of `cluster_state`, if it matches the events. `last` is the
/// index of the last event, and `chain_hashes` ends with its hash.
///
/// Checks at most one signature. The caller applies the events up to the checkpoint before it calls
/// this again, so that a batch cannot appoint the voter that signs it.
pub(crate) fn latest_valid_checkpoint<'a>(
    cluster_state: &ClusterState,
    last: Index,
    chain_hashes: &[Digest256],
    checkpoints: &'a [Checkpoint],
    keys: &dyn Keys,
) -> Result<&'a Checkpoint, BatchError> {
    let epoch = cluster_state.epoch();
    let known = cluster_state.position().index;
    if checkpoints
        .last()
        .is_none_or(|checkpoint| checkpoint.index != last)
    {
        return Err(BatchError::MissingCheckpoint);
    }
    let is_by_voter = |one: &&Checkpoint| {
        one.index > known && one.index <= last && cluster_state.is_voter(one.voter)
    };
    let latest = checkpoints
        .iter()
        .rev()
        .find(is_by_voter)
        .ok_or(BatchError::UnknownSigner)?;
    let events_after = (last.0 - latest.index.0) as usize;
    let has_chain = chain_hashes
        .len()
        .checked_sub(events_after + 1)
        .map(|at| chain_hashes[at])
        == Some(latest.chain);
    let is_of_cluster = (latest.cluster, latest.epoch.generation, latest.epoch.tag)
        == (cluster_state.cluster(), epoch.generation, epoch.tag);
    if !has_chain || !is_of_cluster {
        return Err(BatchError::ChainMismatch);
    }
    verify_signature(latest, cluster_state, keys)?;
    Ok(latest)
}
