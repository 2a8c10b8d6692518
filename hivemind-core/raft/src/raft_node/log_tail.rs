//! Reads the entries that a node has stored, but not applied.
//!
//! They may never be committed, so they are applied only to clones of the state.

use hivemind_types::ReadError;
use hivemind_types::caught_panic::catch_panic;
use hivemind_types::keys::Keys;
use hivemind_types::wire::codec;
use hivemind_types::wire::command::Proposal;

use super::RaftNode;
use crate::log::log_entry::EntryContent;
use crate::log::replay::try_entry;
use crate::{EntryFault, GroupPanic, LogEnd, STREAM_LIMIT, StateMachine};

/// The entries after the applied index, committed or not.
pub struct LogTail<'a, S> {
    pub(crate) raft: &'a RaftNode,
    /// The state before these entries.
    pub(crate) state: Option<&'a S>,
}

impl<S: StateMachine> LogTail<'_, S> {
    /// The state after all entries in the log of this node, committed or not. The lost voters may
    /// have committed them. `None` for a learner that waits for its first snapshot. If the entries
    /// need a damaged file, or panic in a region, it is the state without them.
    pub fn final_state(&self, keys: &dyn Keys) -> Option<S> {
        let state = self.state?;
        let apply = || {
            self.apply_to(state.clone(), |_, proposal| proposal, keys)
                .ok()
        };
        // A recovery continues the control plane with this state, so that must have all entries.
        let applied = if S::HAS_LARGE_STATE {
            catch_panic(apply).ok().flatten()
        } else {
            apply()
        };
        applied.or_else(|| Some(state.clone()))
    }

    /// The panic that will stop the replica when these entries are committed.
    pub fn coming_panic(&self, keys: &dyn Keys) -> Option<GroupPanic> {
        let mut state = self.state?.clone();
        for (index, entry) in (self.raft.applied_index() + 1..).zip(self.raft.unapplied_entries()) {
            match try_entry(&mut state, &entry, keys) {
                Ok(()) => {}
                Err(EntryFault::Panic(message)) => {
                    return Some(GroupPanic {
                        entry: Some(index),
                        message,
                    });
                }
                Err(EntryFault::Unreadable(_) | EntryFault::Unknown) => break,
            }
        }
        None
    }

    /// The end of the log of this node. `None` like [`Self::final_state`].
    pub fn end(&self, keys: &dyn Keys) -> Option<LogEnd> {
        let time = match S::RUNS_PROGRAM {
            // To apply the commands, the application would have to clone its state.
            true => self
                .proposals()
                .iter()
                .map(|proposal| proposal.time)
                .fold(self.state?.log_time(), Ord::max),
            false => self.final_state(keys)?.log_time(),
        };
        Some(LogEnd {
            time,
            term: self.raft.last_term(),
            index: self.raft.last_index(),
        })
    }

    /// Applies the entries that are not applied yet to another state. `convert` can change each
    /// proposal before.
    pub fn apply_to(
        &self,
        mut state: S,
        convert: impl Fn(&S, Proposal<S::Command>) -> Proposal<S::Command>,
        keys: &dyn Keys,
    ) -> Result<S, ReadError> {
        for entry in self.raft.unapplied_entries() {
            match entry {
                EntryContent::Nothing | EntryContent::ComparisonMarker => {}
                EntryContent::Command(bytes) => {
                    match codec::decode::<Proposal<S::Command>, STREAM_LIMIT>(&bytes) {
                        Ok(proposal) => {
                            let proposal = convert(&state, proposal);
                            state.apply(&proposal, keys)?;
                        }
                        Err(_) => break,
                    }
                }
                EntryContent::ConfigurationChange(changes, time) => {
                    drop(state.change_configuration(&changes, time))
                }
                EntryContent::LeaveJoint => drop(state.leave_joint_configuration()),
                EntryContent::Unknown => break,
            }
        }
        Ok(state)
    }

    /// The commands in the log that are not applied yet.
    pub fn proposals(&self) -> Vec<Proposal<S::Command>> {
        let commands = self
            .raft
            .unapplied_entries()
            .filter_map(|entry| match entry {
                EntryContent::Command(bytes) => Some(bytes),
                _ => None,
            });
        commands
            .map_while(|bytes| codec::decode::<Proposal<S::Command>, STREAM_LIMIT>(&bytes).ok())
            .collect()
    }
}
