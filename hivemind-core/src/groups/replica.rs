//! The replica of a group's data on a voter or learner, with the type of the data erased.

use std::any::Any;
use std::collections::{BTreeSet, VecDeque};
use std::sync::Arc;
use std::time::Duration;

use bytes::Bytes;
use hivemind_records::later::decode_room;
use hivemind_records::store::{FileError, Files};
use imbl::OrdMap;

use super::disk_room::DiskRoom;
use super::frozen_copy::{Frozen, FrozenCopy};
use super::queries::{Asker, QueryQueue};
use super::replicated_state::ReplicatedState;
use super::{Access, AccessRules, ReplicatedData, voter_changes};
use crate::context::Context;
use crate::error::UnknownData;
use crate::ids::{GroupId, Index, NodeId, ProposalId};
use crate::injected_bug::InjectedBug;
use crate::keys::Keys;
use crate::message::{GroupMessage, GroupOutcome, GroupRequest};
use crate::raft::configuration::Configuration;
use crate::raft::{GroupOutput, LogEnd, RaftGroup, RecoverError, SnapshotEncoder, SnapshotError, StateMachine, bootstrap_log};
use crate::storage::{RecoveredRaftLog, Write};
use crate::time::{Time, Timestamp};
use crate::wire::command::Proposal;
use crate::wire::event::VotingStatus;

/// If the leader's wall clock jumps ahead by more than this, a term begins anew for the data. In milliseconds.
const MAX_CLOCK_JUMP_MS: u64 = 100;

/// An input of a running replica.
pub(super) enum ReplicaInput {
    Message {
        from: NodeId,
        message: GroupMessage<GroupRequest, GroupOutcome>,
    },
    /// Raft's clock advances. The leader also compares its voters with those of the control plane.
    Tick {
        raft_members: OrdMap<NodeId, VotingStatus>,
        spare: BTreeSet<NodeId>,
    },
    RequestTimer,
    Persisted {
        number: u64,
    },
    Unreachable {
        node: NodeId,
    },
    /// Answer the query from the data of this node, now or when the data changes.
    Query {
        asker: Asker,
        query: GroupRequest,
    },
}

pub(super) enum ReplicaOutput {
    /// The group has a new leader.
    LeaderElected,
    Persist {
        number: u64,
        writes: Vec<Write>,
    },
    Outcome {
        id: ProposalId,
        outcome: GroupOutcome,
    },
    ReadIndex {
        id: ProposalId,
        index: Option<Index>,
    },
    Answer {
        asker: Asker,
        answer: Option<Bytes>,
    },
    /// The replica has forgotten entries that it acknowledged, because the disk of this node was replaced by an old copy.
    EntriesForgotten,
    /// A newer version wrote the next entry or snapshot. The replica must stop until the node is upgraded.
    UnknownData(UnknownData),
}

pub(super) trait Replica: Send {
    /// Starts a new group, together with the other voters.
    fn bootstrap(&mut self, node: NodeId, voters: &BTreeSet<NodeId>, seed: u64, ctx: &mut Context<'_>);
    fn recover(&mut self, node: NodeId, log: &RecoveredRaftLog, seed: u64, ctx: &mut Context<'_>) -> Result<(), RecoverError>;
    fn start_learner(&mut self, node: NodeId, seed: u64, ctx: &mut Context<'_>);
    fn stop(&mut self);
    fn is_running(&self) -> bool;
    /// The log with which this node continues the group alone. Without a copy of the data, the group starts with its initial data.
    fn log_as_sole_voter(&self, generation: u16, steps: u16, ctx: &Context<'_>) -> RecoveredRaftLog;
    /// The end of the log, with the entries that are not known to be committed.
    fn log_end(&self, keys: &dyn Keys) -> Option<LogEnd>;
    /// See [`ReplicatedData::changes_after`]. Includes commands that may be committed without the knowledge of this node.
    fn changes_after(&self, time: Timestamp, max: usize, keys: &dyn Keys) -> Vec<String>;
    /// Encodes the data for a backup. `None` without a copy of the data.
    fn encoder(&self) -> Option<Box<dyn SnapshotEncoder + Send>>;
    /// The log with which `voter` continues the group alone from a backup. Without a snapshot, the group starts with its initial data.
    fn restored_log(&self, voter: NodeId, snapshot: Option<&[u8]>, steps: u16) -> Result<RecoveredRaftLog, SnapshotError>;
    /// All that the replica has. `None` without a copy of the data.
    fn freeze(&self) -> Option<Box<dyn FrozenCopy>>;
    /// Decodes what [`FrozenCopy::encode`] has written. Unwinds if one of its files is missing.
    fn decode_copy(&self, bytes: &[u8]) -> Result<Box<dyn FrozenCopy>, SnapshotError>;
    /// The data of a backup, and the end of a log that begins with it.
    fn copy_of_snapshot(&self, snapshot: &[u8]) -> Result<(LogEnd, Box<dyn FrozenCopy>), SnapshotError>;

    /// Handles an input. Does nothing if the replica is not running.
    fn handle(&mut self, input: ReplicaInput, ctx: &mut Context<'_>) -> Result<(), &'static str>;
    fn propose(&mut self, proposal: Proposal<GroupRequest>, ctx: &mut Context<'_>);
    /// Processes the pending work of the group and its consequences.
    fn process(&mut self, ctx: &mut Context<'_>);
    fn read_index(&mut self, id: ProposalId, ctx: &mut Context<'_>);
    fn poll_output(&mut self) -> Option<ReplicaOutput>;

    fn is_voter_or_learner(&self) -> bool;
    /// Whether another node is a voter or learner of the group.
    fn is_in_group(&self, node: NodeId) -> bool;
    fn leader(&self) -> Option<NodeId>;
    /// The time since this node last had contact with the leader. A learner does not notice its failure otherwise.
    fn time_without_leader(&self, now: Time) -> Duration;
    /// This node, if the replica is running.
    fn node(&self) -> Option<NodeId>;
    /// See [`ReplicatedData::KIND`].
    fn kind(&self) -> &'static str;
    /// See [`ReplicatedData::problems`].
    fn problems(&self, name: &str, max_bytes: u64) -> Vec<String>;
    /// The current term and vote, which the node must never forget under its id. `None` if the replica is not running.
    fn ballot(&self) -> Option<Bytes>;
    /// Whether to refuse proposals that add data, as the leader.
    fn set_disk_full(&mut self, is_full: bool);
    /// Where the data may keep files. Call this before the first input.
    fn set_files(&mut self, files: Option<&Arc<dyn Files>>);
    /// Why the data cannot write its files.
    fn file_failure(&self) -> Option<&FileError>;
    /// See [`RaftGroup::file_progress`].
    fn file_progress(&self) -> Option<(u64, u64)>;
    /// Determines the rights of all requests from now on.
    fn set_access_rules(&mut self, rules: AccessRules);
    /// `None` for a learner that waits for its first snapshot.
    fn configuration(&self) -> Option<Configuration>;
    /// The nodes whose votes the group may need. `None` like [`Replica::configuration`].
    fn needed_voters(&self) -> Option<BTreeSet<NodeId>>;
    fn position(&self) -> Option<Index>;
    fn data(&self) -> Option<&dyn Any>;
}

pub(super) struct ReplicaSlot<D: ReplicatedData> {
    id: GroupId,
    /// The data with which a new cluster starts.
    initial: D,
    group: Option<RaftGroup<ReplicatedState<D>>>,
    queries: QueryQueue<D>,
    access_rules: AccessRules,
    is_disk_full: bool,
    files: Option<Arc<dyn Files>>,
    disk_room: DiskRoom,
    /// The last command that this node proposed because a time had come.
    due_command: Option<ProposalId>,
    /// The last [`ReplicatedData::begin_term_command`] of this node, and its term.
    begin_term: Option<(ProposalId, u64)>,
    outputs: VecDeque<ReplicaOutput>,
}

impl<D: ReplicatedData> ReplicaSlot<D> {
    pub(super) fn new(id: GroupId, initial: D) -> Self {
        ReplicaSlot {
            id,
            initial,
            group: None,
            queries: QueryQueue::new(),
            access_rules: AccessRules::default(),
            is_disk_full: false,
            files: None,
            disk_room: DiskRoom::default(),
            due_command: None,
            begin_term: None,
            outputs: VecDeque::new(),
        }
    }

    fn state(&self) -> Option<&ReplicatedState<D>> {
        self.group.as_ref().and_then(RaftGroup::state)
    }

    fn answer_queries(&mut self, changes: DataChanges<D::Topic>, ctx: &Context<'_>) {
        let Some(state) = self.group.as_ref().and_then(RaftGroup::state) else { return };
        let answers = match changes {
            DataChanges::None => self.queries.answer_expired(&state.data, &self.access_rules, ctx),
            DataChanges::Topics(topics) => self.queries.answer_changed(topics, &state.data, &self.access_rules, ctx),
            DataChanges::All => self.queries.answer_all(&state.data, &self.access_rules, ctx),
        };
        self.outputs.extend(answers.into_iter().map(|(asker, answer)| ReplicaOutput::Answer { asker, answer }));
    }

    /// As the leader, proposes the first command of its term. Proposes it again before the time of the log jumps.
    fn begin_term(&mut self, ctx: &mut Context<'_>) {
        let Some(group) = self.group.as_mut().filter(|group| group.is_leader()) else { return };
        if let Some((id, _)) = self.begin_term.filter(|(_, term)| *term == group.term()) {
            let has_jumped = group.log_clock_jump(ctx) > MAX_CLOCK_JUMP_MS && !ctx.settings.has_bug(InjectedBug::ClockJumpEndsLifetimes);
            if !has_jumped || group.is_pending(id) {
                return;
            }
        }
        let Some(command) = D::begin_term_command() else { return };
        let id = group.next_internal_id(ctx);
        let deadline = ctx.now.time + ctx.settings.raft.proposal_timeout;
        group.append(Proposal { id, time: ctx.now.wall, command: command.into() }, deadline, ctx);
        // Raft refuses all proposals during a transfer of leadership.
        self.begin_term = group.is_pending(id).then(|| (id, group.term()));
    }

    /// As the leader, proposes what the data needs because a time has come, or for its upkeep.
    fn propose_due_command(&mut self, ctx: &mut Context<'_>) {
        let Some(group) = self.group.as_mut().filter(|group| group.is_established()) else { return };
        if self.due_command.is_some_and(|id| group.is_pending(id)) {
            return;
        }
        let time = group.log_time(ctx);
        let upkeep = |data: &D| data.upkeep_command(ctx.settings.regions.max_bytes, &|name| self.access_rules.has_feature(name));
        let Some(command) = group.state().and_then(|state| upkeep(&state.data).or_else(|| state.data.due_command(time))) else { return };
        let id = group.next_internal_id(ctx);
        let deadline = ctx.now.time + ctx.settings.raft.proposal_timeout;
        group.append(Proposal { id, time, command: command.into() }, deadline, ctx);
        self.due_command = Some(id);
    }
}

/// What has changed since queries were answered.
enum DataChanges<T> {
    None,
    Topics(Vec<T>),
    /// A snapshot has replaced the data.
    All,
}

impl<T> DataChanges<T> {
    fn extend(&mut self, topics: Vec<T>) {
        match self {
            DataChanges::None if topics.is_empty() => {}
            DataChanges::None => *self = DataChanges::Topics(topics),
            DataChanges::Topics(known) => known.extend(topics),
            DataChanges::All => {}
        }
    }
}

/// Whether the leader may append a command to the log.
fn check<D: ReplicatedData>(
    data: Option<&D>,
    proposal: &Proposal<GroupRequest>,
    rules: &AccessRules,
    is_disk_full: bool,
    ctx: &Context<'_>,
) -> Result<(), GroupOutcome> {
    let Proposal { id, command: GroupRequest { body, credential }, .. } = proposal;
    // A member that joined just now tries again.
    let (Some(data), Some(access)) = (data, rules.access(id.node, credential.as_ref())) else { return Err(GroupOutcome::NoLeader) };
    data.check(body, ctx.settings.regions.max_bytes, &access.with_keys(ctx.keys))?;
    if is_disk_full && data.check(body, 0, &Access::FULL).is_err() { Err(GroupOutcome::NoDiskSpace) } else { Ok(()) }
}

impl<D: ReplicatedData> Replica for ReplicaSlot<D> {
    fn bootstrap(&mut self, node: NodeId, voters: &BTreeSet<NodeId>, seed: u64, ctx: &mut Context<'_>) {
        let state = ReplicatedState::bootstrap(self.initial.clone(), voters);
        self.group = Some(RaftGroup::bootstrap((self.id, self.files.clone()), node, state, seed, ctx));
    }

    fn recover(&mut self, node: NodeId, log: &RecoveredRaftLog, seed: u64, ctx: &mut Context<'_>) -> Result<(), RecoverError> {
        self.group = Some(RaftGroup::recover((self.id, self.files.clone()), node, log, seed, ctx)?);
        Ok(())
    }

    fn start_learner(&mut self, node: NodeId, seed: u64, ctx: &mut Context<'_>) {
        self.group = Some(RaftGroup::new_learner((self.id, self.files.clone()), node, seed, ctx));
    }

    fn stop(&mut self) {
        self.group = None;
        self.outputs.retain(|output| matches!(output, ReplicaOutput::Answer { .. }));
        self.outputs.extend(self.queries.stop().map(|(asker, answer)| ReplicaOutput::Answer { asker, answer }));
    }

    fn is_running(&self) -> bool {
        self.group.is_some()
    }

    fn log_as_sole_voter(&self, generation: u16, steps: u16, ctx: &Context<'_>) -> RecoveredRaftLog {
        let Some((group, state)) = self.group.as_ref().and_then(|group| Some((group, group.state()?))) else {
            // Each earlier generation may have used its numbers.
            let empty = ReplicatedState::bootstrap(self.initial.clone(), &BTreeSet::from([ctx.node]));
            return bootstrap_log(empty.begin_generation(generation));
        };
        let state = group.apply_log_to(state.clone().begin_generation(steps), ReplicatedState::in_new_generation, ctx.keys);
        group.log_from(state.with_sole_voter(group.node()))
    }

    fn log_end(&self, keys: &dyn Keys) -> Option<LogEnd> {
        self.group.as_ref()?.log_end(keys)
    }

    fn changes_after(&self, time: Timestamp, max: usize, keys: &dyn Keys) -> Vec<String> {
        self.group
            .as_ref()
            .and_then(|group| group.state_after_log(keys))
            .map(|state| state.data.changes_after(time, max))
            .unwrap_or_default()
    }

    fn encoder(&self) -> Option<Box<dyn SnapshotEncoder + Send>> {
        self.state().map(|state| Box::new(state.clone().encoder()) as Box<_>)
    }

    fn restored_log(&self, voter: NodeId, snapshot: Option<&[u8]>, steps: u16) -> Result<RecoveredRaftLog, SnapshotError> {
        let state = match snapshot {
            Some(bytes) => <ReplicatedState<D> as StateMachine>::decode(bytes)?.begin_generation(steps).with_sole_voter(voter),
            None => ReplicatedState::bootstrap(self.initial.clone(), &BTreeSet::from([voter])),
        };
        Ok(bootstrap_log(state))
    }

    fn freeze(&self) -> Option<Box<dyn FrozenCopy>> {
        let group = self.group.as_ref()?;
        Some(Box::new(Frozen { state: group.state()?.clone(), tail: group.unapplied_proposals() }))
    }

    fn decode_copy(&self, bytes: &[u8]) -> Result<Box<dyn FrozenCopy>, SnapshotError> {
        let mut copy = Frozen::<D>::decode(bytes)?;
        if let Some((data, files)) = copy.state.file_backed_mut().zip(self.files.as_ref()) {
            data.open(files);
        }
        Ok(Box::new(copy))
    }

    fn copy_of_snapshot(&self, snapshot: &[u8]) -> Result<(LogEnd, Box<dyn FrozenCopy>), SnapshotError> {
        let state = <ReplicatedState<D> as StateMachine>::decode(snapshot)?;
        Ok((LogEnd::of_backup(state.log_time()), Box::new(Frozen { state, tail: Vec::new() })))
    }

    fn handle(&mut self, input: ReplicaInput, ctx: &mut Context<'_>) -> Result<(), &'static str> {
        let Some(group) = &mut self.group else { return Ok(()) };
        match input {
            ReplicaInput::Message { from, message } => group.handle_message(from, message, ctx),
            ReplicaInput::Tick { raft_members, spare } => {
                group.handle_tick_timer(ctx);
                voter_changes::follow(group, &raft_members, &spare, ctx);
                group.set_room_of_others(self.disk_room.least(ctx.now.time));
                if let Some((leader, files)) = group.leader().zip(self.files.as_deref()) {
                    let uses_files = || group.state().is_some_and(|state| !state.file_ids().is_empty());
                    self.disk_room.report((self.id, leader), files, uses_files, ctx);
                }
                self.begin_term(ctx);
                self.propose_due_command(ctx);
                self.answer_queries(DataChanges::None, ctx);
                Ok(())
            }
            ReplicaInput::RequestTimer => {
                group.handle_request_timer(ctx);
                Ok(())
            }
            ReplicaInput::Persisted { number } => {
                group.handle_persisted(number, ctx);
                Ok(())
            }
            ReplicaInput::Unreachable { node } => {
                group.handle_unreachable(node);
                Ok(())
            }
            ReplicaInput::Query { asker, query } => {
                let GroupRequest { body, credential } = query;
                let is_region = group.state().is_some_and(|state| state.file_backed().is_some());
                if let (Some(bytes), Asker::Node(ProposalId { node, .. }), true) = (decode_room(&body), asker, is_region) {
                    if group.is_in_group(node) {
                        self.disk_room.on_report(node, bytes, ctx.now.time);
                    }
                    return Ok(());
                }
                let answer = match group.state() {
                    Some(state) => self.queries.ask_encoded(&state.data, &self.access_rules, (asker, credential), &body, ctx)?,
                    None => Some((asker, None)),
                };
                self.outputs.extend(answer.map(|(asker, answer)| ReplicaOutput::Answer { asker, answer }));
                Ok(())
            }
        }
    }

    fn propose(&mut self, proposal: Proposal<GroupRequest>, ctx: &mut Context<'_>) {
        if let Some(group) = &mut self.group {
            group.propose(proposal, ctx);
        }
    }

    fn read_index(&mut self, id: ProposalId, ctx: &mut Context<'_>) {
        if let Some(group) = &mut self.group {
            group.read_index(id, ctx);
        }
    }

    fn process(&mut self, ctx: &mut Context<'_>) {
        let mut changes = DataChanges::None;
        let mut has_appended = true;
        while std::mem::take(&mut has_appended) {
            self.begin_term(ctx);
            let Some(group) = &mut self.group else { return };
            group.process(ctx);
            while let Some(output) = group.poll_output() {
                match output {
                    GroupOutput::Persist { number, writes } => self.outputs.push_back(ReplicaOutput::Persist { number, writes }),
                    GroupOutput::Proposed { proposal, deadline } => {
                        let check_in = |state: Option<&ReplicatedState<D>>| {
                            check(state.map(|state| &state.data), &proposal, &self.access_rules, self.is_disk_full, ctx)
                        };
                        let checked = match check_in(group.state()) {
                            // The command may repeat one that is not applied yet.
                            Err(GroupOutcome::Full { .. } | GroupOutcome::NoDiskSpace) => {
                                check_in(group.state_after_proposals(ctx.keys).as_ref())
                            }
                            checked => checked,
                        };
                        match checked {
                            Ok(()) => {
                                let command = proposal.command.body.into();
                                group.append_with_next_write(Proposal { command, ..proposal }, deadline);
                            }
                            Err(outcome) => group.send_outcome(proposal.id, outcome, ctx),
                        }
                        has_appended = true;
                    }
                    // The owner processes again after each output. That would repeat a refused command for ever.
                    GroupOutput::Outcome { id, .. } if RaftGroup::<ReplicatedState<D>>::is_internal(id) => {}
                    GroupOutput::Outcome { id, outcome } => self.outputs.push_back(ReplicaOutput::Outcome { id, outcome }),
                    GroupOutput::ReadIndex { id, index } => self.outputs.push_back(ReplicaOutput::ReadIndex { id, index }),
                    GroupOutput::EntriesForgotten => self.outputs.push_back(ReplicaOutput::EntriesForgotten),
                    GroupOutput::UnknownData(data) => self.outputs.push_back(ReplicaOutput::UnknownData(data)),
                    GroupOutput::LeaderChanged { leader: Some(_), term: _ } => self.outputs.push_back(ReplicaOutput::LeaderElected),
                    GroupOutput::Applied { commands: _, events } => changes.extend(events),
                    GroupOutput::SnapshotInstalled => changes = DataChanges::All,
                    GroupOutput::LeaderChanged { leader: None, term: _ } | GroupOutput::LeadershipChanged { .. } | GroupOutput::Removed => {
                    }
                }
            }
        }
        if !matches!(changes, DataChanges::None) {
            self.answer_queries(changes, ctx);
        }
    }

    fn poll_output(&mut self) -> Option<ReplicaOutput> {
        self.outputs.pop_front()
    }

    fn is_voter_or_learner(&self) -> bool {
        self.group.as_ref().is_some_and(RaftGroup::is_voter_or_learner)
    }

    fn is_in_group(&self, node: NodeId) -> bool {
        self.group.as_ref().is_some_and(|group| group.is_in_group(node))
    }

    fn leader(&self) -> Option<NodeId> {
        self.group.as_ref().and_then(RaftGroup::leader)
    }

    fn time_without_leader(&self, now: Time) -> Duration {
        self.group.as_ref().map_or(Duration::ZERO, |group| group.time_without_leader(now))
    }

    fn node(&self) -> Option<NodeId> {
        self.group.as_ref().map(RaftGroup::node)
    }

    fn kind(&self) -> &'static str {
        D::KIND
    }

    fn set_disk_full(&mut self, is_full: bool) {
        self.is_disk_full = is_full;
    }

    fn set_files(&mut self, files: Option<&Arc<dyn Files>>) {
        self.files = files.cloned();
        // The first voter of a cluster starts its groups at once.
        self.group.iter_mut().for_each(|group| group.use_files(files.cloned()));
    }

    fn file_failure(&self) -> Option<&FileError> {
        self.state()?.file_backed()?.failure()
    }

    fn file_progress(&self) -> Option<(u64, u64)> {
        self.group.as_ref()?.file_progress()
    }

    fn set_access_rules(&mut self, rules: AccessRules) {
        self.access_rules = rules;
    }

    fn problems(&self, name: &str, max_bytes: u64) -> Vec<String> {
        self.state().map(|state| state.data.problems(name, max_bytes)).unwrap_or_default()
    }

    fn ballot(&self) -> Option<Bytes> {
        self.group.as_ref().map(RaftGroup::ballot)
    }

    fn configuration(&self) -> Option<Configuration> {
        self.state().map(StateMachine::configuration)
    }

    fn needed_voters(&self) -> Option<BTreeSet<NodeId>> {
        self.group.as_ref().filter(|group| group.state().is_some()).map(RaftGroup::needed_voters)
    }

    fn position(&self) -> Option<Index> {
        self.state().map(StateMachine::position)
    }

    fn data(&self) -> Option<&dyn Any> {
        self.state().map(|state| &state.data as &dyn Any)
    }
}

#[cfg(test)]
mod tests {
    use super::*;
    use crate::fixture::TestContext;
    use crate::message::Message;
    use crate::regions::Region;

    type Voter = (ReplicaSlot<Region>, TestContext);

    /// Lets a tick pass. Then stores all writes, and delivers all messages between `voters`.
    fn tick(voters: &mut [Voter]) {
        for (replica, test) in voters.iter_mut() {
            test.now.time = test.now.time + test.settings.raft.tick;
            replica.handle(ReplicaInput::Tick { raft_members: OrdMap::new(), spare: BTreeSet::new() }, &mut test.ctx()).unwrap();
        }
        for turn in 0..40 {
            let (replica, test) = &mut voters[turn % voters.len()];
            replica.process(&mut test.ctx());
            while let Some(output) = replica.poll_output() {
                if let ReplicaOutput::Persist { number, .. } = output {
                    replica.handle(ReplicaInput::Persisted { number }, &mut test.ctx()).unwrap();
                }
            }
            let (from, sent) = (test.node, test.sent());
            for sent in sent {
                if let (Message::Group { message, .. }, [_, _]) = (sent.message, &*voters) {
                    let (replica, test) = &mut voters[(turn + 1) % 2];
                    replica.handle(ReplicaInput::Message { from, message }, &mut test.ctx()).unwrap();
                }
            }
        }
    }

    #[test]
    fn a_leader_whose_clock_jumps_during_a_transfer_begins_its_term_again_afterwards() {
        let mut voters = [1, 2].map(|number| (ReplicaSlot::new(GroupId(1), Region::new()), TestContext::new(number)));
        let ids: BTreeSet<NodeId> = voters.iter().map(|(_, test)| test.node).collect();
        voters.iter_mut().for_each(|(replica, test)| replica.bootstrap(test.node, &ids, 1, &mut test.ctx()));
        (0..50).for_each(|_| tick(&mut voters));
        voters.sort_by_key(|(replica, _)| replica.leader() != replica.node());
        let [(leader, test), (_, follower)] = &mut voters;
        let before = leader.position().unwrap();

        leader.group.as_mut().unwrap().transfer_leadership(follower.node);
        test.now.wall = Timestamp(test.now.wall.0 + 3_600_000);
        leader.process(&mut test.ctx());
        assert!(leader.poll_output().is_none(), "the owner would process again, without end");

        let _lost_transfer = test.sent();
        leader.group.as_mut().unwrap().transfer_leadership(test.node);
        tick(&mut voters);
        assert_eq!(voters[0].0.position(), Some(before.next()));
    }
}
