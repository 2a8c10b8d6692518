//! Applies committed entries to the state.
//!
//! The state decides whether a committed change of the voters is still possible, and raft-rs
//! follows it. All nodes have the same state at that entry, so all decide alike.

use std::collections::BTreeSet;

use bytes::Bytes;
use hivemind_types::ReadError;
use hivemind_types::error::UnknownData;
use hivemind_types::ids::ProposalId;
use hivemind_types::injected_bug::InjectedBug;
use hivemind_types::time::Time;
use hivemind_types::wire::codec;
use hivemind_types::wire::command::Proposal;

use crate::backlog::Checkpoint;
use crate::comparison::Comparison;
use crate::group_core::GroupCore;
use crate::log::log_entry::EntryContent;
use crate::{Backlog, Environment as _, GroupPanic, STREAM_LIMIT, StateMachine, VotingChange};

/// What applied entries changed, and the outcomes of their proposals.
pub(crate) struct ApplyResult<S: StateMachine> {
    pub(crate) commands: Vec<S::Command>,
    pub(crate) events: Vec<S::Event>,
    pub(crate) outcomes: Vec<(ProposalId, S::Outcome)>,
}

/// Why an entry was not applied.
enum Halt {
    Unreadable,
    /// An early entry belongs before it, and is not known to be committed.
    AwaitsCommit,
    Unknown,
}

impl From<ReadError> for Halt {
    fn from(_: ReadError) -> Self {
        Halt::Unreadable
    }
}

/// Applies the entries of the backlog.
pub(crate) struct ApplyHandler<'a, S: StateMachine> {
    pub(crate) core: &'a mut GroupCore<S>,
    pub(crate) backlog: &'a mut Backlog<S>,
    pub(crate) comparison: &'a mut Comparison<S>,
}

impl<S: StateMachine> ApplyHandler<'_, S> {
    /// Applies as many entries as possible. Returns the data of a newer version at which it has
    /// stopped.
    pub(crate) fn apply_backlog(
        &mut self,
        result: &mut ApplyResult<S>,
        ctx: &S::Context<'_>,
    ) -> Option<UnknownData> {
        while self.backlog.has_work()
            && let Some((index, entry)) = self.backlog.entries.pop_front()
        {
            debug_assert_eq!(
                index,
                self.core.raft.applied_index() + 1,
                "entries are applied in their order"
            );
            let applied = GroupPanic::name_entry(self.core.id, index, || {
                self.apply_early_entries(index, result, ctx)?;
                self.apply_entry(index, &entry, result, ctx)
            });
            match applied {
                Ok(()) => {
                    self.core.raft.set_applied_index(index);
                    if let Some(checkpoint) = &mut self.backlog.checkpoint {
                        checkpoint.applied.push((index, entry));
                    }
                }
                Err(Halt::Unknown) => {
                    self.backlog.entries.clear();
                    return Some(UnknownData::RaftEntry { index });
                }
                Err(halt) => {
                    self.backlog.entries.push_front((index, entry));
                    self.backlog.failed = Some(index);
                    if matches!(halt, Halt::Unreadable) {
                        self.return_to_checkpoint(result);
                    }
                }
            }
        }
        if self.backlog.failed.is_none() {
            self.backlog.stalled_since = None;
        } else if self.backlog.stalled_since.is_none() {
            self.backlog.stalled_since = Some(ctx.now().time);
            self.core.repair_counts.stalls += 1;
        }
        None
    }

    fn return_to_checkpoint(&mut self, result: &mut ApplyResult<S>) {
        let Checkpoint { state, applied, .. } = self
            .backlog
            .checkpoint
            .take()
            .expect("only a large state fails, and that has a checkpoint");
        let undone = applied
            .iter()
            .filter(|(_, entry)| matches!(entry, EntryContent::Command(_)))
            .count();
        result
            .outcomes
            .truncate(result.outcomes.len().saturating_sub(undone));
        self.core.state = Some(state);
        for (index, entry) in applied.into_iter().rev() {
            self.core.raft.set_applied_index(index - 1);
            self.backlog.entries.push_front((index, entry));
        }
    }

    fn apply_early_entries(
        &mut self,
        index: u64,
        result: &mut ApplyResult<S>,
        ctx: &S::Context<'_>,
    ) -> Result<(), Halt> {
        while let Some(early) = self
            .core
            .raft
            .early_entries()
            .iter()
            .find(|early| early.before == index || early.index == index)
            .cloned()
        {
            if early.index == index {
                // The data became readable here, after this node had told the leader otherwise.
                self.backlog.has_diverged |= early.before > self.backlog.base;
            } else if early.index <= self.core.raft.commit_index() {
                self.apply_encoded(&early.proposal, result, ctx)?;
                self.core.repair_counts.early_entries += 1;
            } else {
                return Err(Halt::AwaitsCommit);
            }
            self.backlog.checkpoint = None;
            self.core.raft.forget_early_entry(early.index);
        }
        Ok(())
    }

    fn apply_entry(
        &mut self,
        index: u64,
        entry: &EntryContent,
        result: &mut ApplyResult<S>,
        ctx: &S::Context<'_>,
    ) -> Result<(), Halt> {
        let effects_before = self.comparison.current_effects(self.core);
        let mut voters = BTreeSet::new();
        match entry {
            EntryContent::Nothing | EntryContent::ComparisonMarker => {}
            EntryContent::Unknown => return Err(Halt::Unknown),
            EntryContent::Command(bytes) => self.apply_encoded(bytes, result, ctx)?,
            EntryContent::ConfigurationChange(..) | EntryContent::LeaveJoint => {
                // raft-rs cannot roll back to an earlier configuration.
                self.backlog.checkpoint = None;
                voters = self.core.needed_voters();
                self.apply_configuration(entry, result, ctx.now().time);
            }
        }
        self.core.members.departed_voters.clear();
        if !voters.is_empty() {
            self.core.members.departed_voters = &voters - &self.core.needed_voters();
        }
        self.comparison
            .note_effects(self.core, index, entry, effects_before, ctx.now().time);
        Ok(())
    }

    fn apply_encoded(
        &mut self,
        bytes: &Bytes,
        result: &mut ApplyResult<S>,
        ctx: &S::Context<'_>,
    ) -> Result<(), Halt> {
        // The decoder counts each integer with its full width, so the limit is far above that of a
        // proposal.
        let proposal = codec::decode::<Proposal<S::Command>, STREAM_LIMIT>(bytes)
            .map_err(|_| Halt::Unknown)?;
        if !S::is_supported(&proposal) {
            return Err(Halt::Unknown);
        }
        if S::RUNS_PROGRAM {
            // It reads no files, so it needs no checkpoint.
            self.backlog.allowed_bytes = self.backlog.allowed_bytes.saturating_sub(bytes.len());
        } else if S::HAS_LARGE_STATE && self.backlog.checkpoint.is_none() {
            self.backlog.checkpoint = self.core.state.clone().map(|state| Checkpoint {
                state,
                applied: Vec::new(),
                ticks: 0,
            });
        }
        Ok(self.apply_command(proposal, result, ctx)?)
    }

    /// Continues from a later state, as soon as the log is committed up to there.
    /// Returns that state with its index. The caller must install it.
    pub(crate) fn take_shortcut(
        &mut self,
        result: &mut ApplyResult<S>,
        ctx: &S::Context<'_>,
    ) -> Option<(S, u64)> {
        if !self.backlog.can_take_shortcut() {
            return None;
        }
        let (last, state) = self.backlog.shortcut.take()?;
        // The replica may have recovered automatically meanwhile.
        if last <= self.core.raft.applied_index() {
            return None;
        }
        while let Some((index, entry)) = self
            .backlog
            .entries
            .pop_front_if(|(index, _)| *index <= last)
        {
            self.apply_configuration(&entry, result, ctx.now().time);
            self.core.raft.forget_early_entry(index);
        }
        self.core.repair_counts.shortcuts += 1;
        Some((state, last))
    }

    pub(crate) fn apply_command(
        &mut self,
        mut proposal: Proposal<S::Command>,
        result: &mut ApplyResult<S>,
        ctx: &S::Context<'_>,
    ) -> Result<(), ReadError> {
        if ctx.settings().has_bug(InjectedBug::ApplyReadsClock) && !S::HAS_LARGE_STATE {
            proposal.time = ctx.now().wall;
        }
        let may_skip = ctx.settings().has_bug(InjectedBug::SkippedCommand)
            && S::HAS_LARGE_STATE
            && !self.core.raft.is_leader();
        if may_skip && proposal.id.counter.is_multiple_of(4) {
            return Ok(());
        }
        let state = self
            .core
            .state
            .as_mut()
            .expect("entries are only applied after a snapshot");
        let before = state.log_time();
        let (events, outcome) = state.apply(&proposal, ctx.keys())?;
        let after = state.log_time();
        self.core
            .clock
            .on_state_changed(before, after, ctx.now().time);
        result.events.extend(events);
        result.outcomes.push((proposal.id, outcome));
        result.commands.push(proposal.command);
        Ok(())
    }

    /// Applies an entry if it changes the voters or learners.
    pub(crate) fn apply_configuration(
        &mut self,
        entry: &EntryContent,
        result: &mut ApplyResult<S>,
        now: Time,
    ) {
        let state = self
            .core
            .state
            .as_mut()
            .expect("entries are only applied after a snapshot");
        match entry {
            EntryContent::ConfigurationChange(changes, time) => {
                let before = state.log_time();
                let events = state.change_configuration(changes, *time);
                let after = state.log_time();
                self.core.clock.on_state_changed(before, after, now);
                self.change_configuration(changes, events, result);
            }
            EntryContent::LeaveJoint => {
                let events = state.leave_joint_configuration();
                self.change_configuration(&[], events, result);
            }
            EntryContent::Nothing
            | EntryContent::ComparisonMarker
            | EntryContent::Command(_)
            | EntryContent::Unknown => {}
        }
    }

    /// Changes the voters and learners in raft-rs too, if the state machine accepted the change.
    fn change_configuration(
        &mut self,
        changes: &[VotingChange],
        events: Option<Vec<S::Event>>,
        result: &mut ApplyResult<S>,
    ) {
        let Some(events) = events else { return };
        let Some(state) = &self.core.state else {
            return;
        };
        result.events.extend(events);
        self.core
            .raft
            .apply_change(changes, !state.is_in_group(self.core.node));
        debug_assert!(
            !self.core.raft.is_installed()
                || state.configuration().matches(&self.core.raft.conf_state()),
            "the state and raft-rs have the same voters"
        );
        self.core
            .members
            .update_former(self.core.contacts.nodes(), |node| state.is_in_group(node));
        self.core.contacts.retain(|node| state.is_in_group(node));
    }
}
