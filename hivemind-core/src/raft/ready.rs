//! Processes the work that raft-rs requests: sends messages, persists writes and applies committed
//! entries.
//!
//! The state decides whether a committed change of the voters is still possible, and raft-rs
//! follows it. All nodes have the same state at that entry, so all decide alike.

use hivemind_records::store::ReadError;

use super::backlog::{ApplyResult, Backlog};
use super::configuration::VotingChange;
use super::log_entry::EntryContent;
use super::output::GroupOutput;
use super::raft_node::{RaftMessage, RaftMessageBody, Ready};
use super::{RaftGroup, StateMachine};
use crate::context::Context;
use crate::frame::Channel;
use crate::ids::ProposalId;
use crate::injected_bug::InjectedBug;
use crate::message::GroupMessage;
use crate::time::Time;
use crate::wire::command::Proposal;

impl<S: StateMachine> RaftGroup<S> {
    pub(super) fn handle_ready(&mut self, ready: Ready, ctx: &mut Context<'_>) {
        self.send_raft_messages(ready.messages, ctx);
        if let Some((number, writes)) = ready.persist {
            self.persist(number, writes);
        }
        // raft-rs already has the configuration of the snapshot, so no earlier entry may change it.
        if ready.has_snapshot {
            self.backlog.entries.clear();
            self.backlog.shortcut = None;
        }
        self.backlog.entries.extend(ready.committed);
    }

    pub(super) fn send_raft_messages(&self, messages: Vec<RaftMessage>, ctx: &mut Context<'_>) {
        for RaftMessage { to, content } in messages {
            let (channel, message) = match content {
                RaftMessageBody::Raft(bytes) => (Channel::Ordered, GroupMessage::Raft(bytes)),
                // Released versions neither keep the order of such frames, nor wait long for one.
                RaftMessageBody::Bulk(bytes) if !self.has_peer_messages => {
                    (Channel::Ordered, GroupMessage::Raft(bytes))
                }
                RaftMessageBody::Bulk(bytes) => (Channel::Bulk, GroupMessage::Raft(bytes)),
                RaftMessageBody::SnapshotChunk(chunk) => {
                    (Channel::Bulk, GroupMessage::SnapshotChunk(chunk))
                }
            };
            self.send(to, channel, message, ctx);
        }
    }

    pub(super) fn apply_committed(&mut self, ctx: &mut Context<'_>) {
        let mut result = ApplyResult {
            commands: Vec::new(),
            events: Vec::new(),
            outcomes: Vec::new(),
        };
        self.progress_at = ctx.now.time;
        let unknown = self.apply_backlog(&mut result, ctx);
        self.outputs.push_back(GroupOutput::Applied {
            commands: result.commands,
            events: result.events,
        });
        for (id, outcome) in result.outcomes {
            let was_awaited = self.pending.proposals.remove(&id).is_some();
            if (id.node == self.node && was_awaited)
                || (id.node != self.node && self.raft.is_leader())
            {
                self.send_outcome(id, outcome, ctx);
            }
        }
        self.update_membership();
        if let Some(data) = unknown {
            self.stop(data);
        }
    }

    fn state_mut(&mut self) -> &mut S {
        self.state
            .as_mut()
            .expect("entries are only applied after a snapshot")
    }

    pub(super) fn apply_command(
        &mut self,
        mut proposal: Proposal<S::Command>,
        result: &mut ApplyResult<S>,
        ctx: &Context<'_>,
    ) -> Result<(), ReadError> {
        if ctx.settings.has_bug(InjectedBug::ApplyReadsClock) && !S::HAS_LARGE_STATE {
            proposal.time = ctx.now.wall;
        }
        let may_skip = ctx.settings.has_bug(InjectedBug::SkippedCommand)
            && S::HAS_LARGE_STATE
            && !self.raft.is_leader();
        if may_skip && proposal.id.counter.is_multiple_of(4) {
            return Ok(());
        }
        let state = self.state_mut();
        let before = state.log_time();
        let (events, outcome) = state.apply(&proposal, ctx.keys)?;
        let after = state.log_time();
        self.clock.on_state_changed(before, after, ctx.now.time);
        result.events.extend(events);
        result.outcomes.push((proposal.id, outcome));
        result.commands.push(proposal.command);
        Ok(())
    }

    /// Applies an entry if it changes the voters or learners.
    pub(super) fn apply_configuration(
        &mut self,
        entry: &EntryContent,
        result: &mut ApplyResult<S>,
        now: Time,
    ) {
        let state = self.state_mut();
        match entry {
            EntryContent::ConfigurationChange(changes, time) => {
                let before = state.log_time();
                let events = state.change_configuration(changes, *time);
                let after = state.log_time();
                self.clock.on_state_changed(before, after, now);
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
        let (Some(events), Some(state)) = (events, &self.state) else {
            return;
        };
        result.events.extend(events);
        self.raft
            .apply_change(changes, !state.is_in_group(self.node));
        debug_assert!(
            !self.raft.is_installed() || state.configuration().matches(&self.raft.conf_state()),
            "the state and raft-rs have the same voters"
        );
        self.members
            .update_former(self.contacts.nodes(), |node| state.is_in_group(node));
        self.contacts.retain(|node| state.is_in_group(node));
    }

    /// Replaces the state with a snapshot from the leader. The snapshot, or the log up to its
    /// index, is already durable.
    pub(super) fn install_snapshot(&mut self, state: S, index: u64, now: Time) {
        debug_assert!(
            index >= self.raft.applied_index(),
            "a snapshot never sets the state back"
        );
        self.clock.on_state_changed(
            self.state.as_ref().map(S::log_time).unwrap_or_default(),
            state.log_time(),
            now,
        );
        self.raft.set_applied_index(index);
        let later_entries = std::mem::take(&mut self.backlog.entries);
        self.backlog = Backlog::new(index);
        self.backlog.entries = later_entries;
        self.discard_coming_snapshot();
        self.comparison
            .on_snapshot(self.raft.last_index().max(index));
        self.outputs.push_back(GroupOutput::SnapshotInstalled);
        let decided: Vec<(ProposalId, S::Outcome)> = self
            .pending
            .proposals
            .keys()
            .filter_map(|id| Some((*id, state.known_outcome(*id, None)?)))
            .collect();
        self.set_state(state);
        for (id, outcome) in decided {
            self.pending.proposals.remove(&id);
            if id.node == self.node {
                self.outputs.push_back(GroupOutput::Outcome { id, outcome });
            }
        }
        self.update_membership();
    }
}
