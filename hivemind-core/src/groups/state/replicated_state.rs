//! The state machine of a group: data of any type, and what Raft needs besides it.

use std::collections::{BTreeSet, VecDeque};
use std::sync::Arc;

use bytes::Bytes;
use hivemind_membership::context::Context;
use hivemind_membership::protocol::frame::Channel;
use hivemind_membership::protocol::message::GroupOutcome;
use hivemind_raft::{
    Configuration, NotApplied, RaftGroup, SnapshotEncoder, StateMachine, VotingChange,
};
use hivemind_records::store::{File, FileBacked, FileId, ReadError};
use hivemind_records::{EffectHash, RegionState, effects_of};
use hivemind_types::error::SnapshotError;
use serde::de::DeserializeOwned;
use serde::{Deserialize, Serialize};

use super::history::{self, History, HistoryEntry, split_required_version};
use crate::bounded_map::BoundedMap;
use crate::groups::channel::{
    self, Batch, BatchMessage, BatchOutcome, DuplicateFilter, Form, Head, Item, ItemWriter,
    LARGE_BYTES, MAX_COMMAND_BYTES, Outcomes, Seen,
};
use crate::groups::{CommandContext, ReplicatedData};
use crate::ids::{BootNonce, GroupId, Index, NodeId, ProposalId};
use crate::keys::Keys;
use crate::node_message::{NodeMessage, PeerMessage};
use crate::time::Timestamp;
use crate::wire::codec;
use crate::wire::command::Proposal;

/// The version of the snapshot format.
const VERSION: u8 = 3;
/// The version without a [`History`]. Only the state machine of an application has one, and only
/// with the feature `v0-1-3`.
const SECOND_VERSION: u8 = 2;
/// The version without the filter of duplicates. A group writes it until it has applied a batch.
const FIRST_VERSION: u8 = 1;
/// The number of outcomes to remember, to recognize duplicates of single commands.
const MAX_OUTCOMES: usize = 16_384;
/// The number of nodes of which the last forgotten proposal is remembered.
const MAX_PROPOSERS: usize = 16_384;
/// The maximum size of the encoded [`Replication`].
const MAX_REPLICATION_BYTES: usize = 64 << 20;
/// The result of a write fits in this many bytes, with its length.
const USUAL_RESULT_BYTES: usize = 16;
/// See [`StateMachine::max_flush_backlog`]. A unit is 8 MiB, and the backlog is rounded down.
const BACKLOG_FOR_LARGE_COMMANDS: u64 = 1;
const BACKLOG_FOR_SMALL_COMMANDS: u64 = 5;
/// A reply gets no further outcomes when it has this many bytes.
const REPLY_BYTES: usize = 64 << 10;

#[derive(Clone, Debug)]
pub(crate) struct ReplicatedState<D> {
    pub(crate) data: D,
    replication: Replication,
}

/// What Raft needs besides the data.
#[derive(Clone, Debug, Serialize, Deserialize)]
struct Replication<Outcomes = BoundedMap<ProposalId, GroupOutcome, MAX_OUTCOMES>> {
    /// The number of applied commands.
    position: Index,
    log_time: Timestamp,
    recent_outcomes: Outcomes,
    /// The last proposal of each node whose outcome is forgotten. An older one that arrives late
    /// may have been applied.
    forgotten: BoundedMap<NodeId, (BootNonce, u64), MAX_PROPOSERS>,
    /// The status of the replica shares it, after each input.
    configuration: Arc<Configuration>,
    /// It follows the other fields in a snapshot.
    #[serde(skip)]
    batches: DuplicateFilter,
    /// The sum of the hashes of all results since this node has loaded the state.
    #[serde(skip)]
    result_effects: u64,
    /// It follows the batches in a snapshot.
    #[serde(skip)]
    history: Option<History>,
}

impl Replication {
    fn new(voters: BTreeSet<NodeId>) -> Self {
        Replication {
            position: Index(0),
            log_time: Timestamp::default(),
            recent_outcomes: BoundedMap::default(),
            forgotten: BoundedMap::default(),
            configuration: Configuration::of_voters(voters).into(),
            batches: DuplicateFilter::default(),
            result_effects: 0,
            history: None,
        }
    }
}

/// An outcome that is decoded and dropped. A map of all takes milliseconds and megabytes.
struct Skipped;

impl<'de> Deserialize<'de> for Skipped {
    fn deserialize<D: serde::Deserializer<'de>>(from: D) -> Result<Self, D::Error> {
        <(ProposalId, GroupOutcome)>::deserialize(from).map(|_| Skipped)
    }
}

/// The time of the last command in a snapshot, by the log clock. `None` if the snapshot is damaged.
pub(crate) fn snapshot_time(snapshot: &[u8]) -> Option<Timestamp> {
    decode_replication::<Vec<Skipped>>(snapshot)
        .ok()
        .map(|(replication, _)| replication.log_time)
}

/// Returns the encoded data in a snapshot, which follows the state of the replication.
pub(crate) fn snapshot_data(snapshot: &[u8]) -> Result<&[u8], SnapshotError> {
    decode_replication::<Vec<Skipped>>(snapshot).map(|(_, data)| data)
}

/// The files that the snapshot of a group names.
pub(crate) fn files_of_snapshot(
    group: GroupId,
    snapshot: &[u8],
) -> Result<Vec<FileId>, SnapshotError> {
    if group.has_records() {
        hivemind_records::files_of_snapshot(snapshot_data(snapshot)?)
    } else {
        Ok(Vec::new())
    }
}

fn decode_replication<O: DeserializeOwned>(
    snapshot: &[u8],
) -> Result<(Replication<O>, &[u8]), SnapshotError> {
    match snapshot.split_first() {
        Some((version @ FIRST_VERSION..=VERSION, body)) => {
            let (replication, read) = codec::decode_prefix::<_, MAX_REPLICATION_BYTES>(body)
                .map_err(SnapshotError::Malformed)?;
            let rest = &body[read..];
            if *version == FIRST_VERSION {
                return Ok((replication, rest));
            }
            let (batches, read) =
                codec::decode_prefix::<DuplicateFilter, MAX_REPLICATION_BYTES>(rest)
                    .map_err(SnapshotError::Malformed)?;
            if !batches.is_consistent() {
                return Err(SnapshotError::Inconsistent(
                    "its counters differ from its recent batches",
                ));
            }
            let rest = &rest[read..];
            if *version == SECOND_VERSION {
                return Ok((
                    Replication {
                        batches,
                        ..replication
                    },
                    rest,
                ));
            }
            let (history, read) = codec::decode_prefix::<History, MAX_REPLICATION_BYTES>(rest)
                .map_err(SnapshotError::Malformed)?;
            Ok((
                Replication {
                    batches,
                    history: Some(history),
                    ..replication
                },
                &rest[read..],
            ))
        }
        found => Err(SnapshotError::Version {
            found: found.map(|(&version, _)| version),
            expected: VERSION,
        }),
    }
}

impl<D: ReplicatedData> ReplicatedState<D> {
    /// The first state of a group.
    pub(crate) fn bootstrap(data: D, voters: &BTreeSet<NodeId>) -> Self {
        ReplicatedState {
            data,
            replication: Replication::new(voters.clone()),
        }
    }

    /// See [`ReplicatedData::continue_from_backup`].
    pub(crate) fn continue_from_backup(mut self) -> Self {
        self.data.continue_from_backup();
        self
    }

    /// The same state in a new generation of the cluster.
    pub(crate) fn begin_generation(mut self, steps: u16) -> Self {
        self.data.begin_generation(steps);
        self
    }

    /// See [`ReplicatedData::in_new_generation`].
    pub(crate) fn in_new_generation(&self, proposal: Proposal<Batch>) -> Proposal<Batch> {
        let command = proposal
            .command
            .map_commands(|_, command| Item::Body(self.data.in_new_generation(command)));
        Proposal {
            command,
            ..proposal
        }
    }

    /// The same state for a new Raft group. Nodes number their proposals anew for each group, so
    /// the former ones must be forgotten.
    pub(crate) fn for_new_group(mut self) -> Self {
        self.replication.recent_outcomes = BoundedMap::default();
        self.replication.forgotten = BoundedMap::default();
        self.replication.batches = DuplicateFilter::default();
        self
    }

    /// The same state with another node as the only voter.
    pub(crate) fn with_sole_voter(mut self, voter: NodeId) -> Self {
        self.replication.configuration = Configuration::of_voters(BTreeSet::from([voter])).into();
        if let Some(history) = &mut self.replication.history {
            history.continue_on(voter);
        }
        self
    }

    pub(crate) fn shared_configuration(&self) -> Arc<Configuration> {
        Arc::clone(&self.replication.configuration)
    }

    /// The voters and learners except `own`. A learner can get its vote at any moment.
    pub(crate) fn others(&self, own: NodeId) -> BTreeSet<NodeId> {
        let known = &self.replication.configuration;
        let voters = known.incoming.union(&known.outgoing);
        let all = voters.chain(&known.learners);
        all.copied().filter(|node| *node != own).collect()
    }

    pub(crate) fn batches(&self) -> &DuplicateFilter {
        &self.replication.batches
    }

    pub(crate) fn history(&self) -> Option<&History> {
        self.replication.history.as_ref()
    }

    /// The version that the log has fixed for the next command.
    pub(crate) fn version(&self) -> u32 {
        self.history()
            .map_or(history::FIRST_VERSION, |history| history.version)
    }

    /// Whether a node has logged other results than this copy has.
    pub(crate) fn contradicts(&self, node: NodeId) -> bool {
        self.history()
            .is_some_and(|history| history.contradicts(node))
    }

    /// The leader of an application's state machine proposes nothing else itself.
    fn is_history_entry(proposal: &Proposal<Batch>) -> bool {
        D::RUNS_PROGRAM && RaftGroup::<Self>::is_internal(proposal.id)
    }

    /// `None` if only a later binary can apply it.
    fn decode_history_entry(proposal: &Proposal<Batch>) -> Option<HistoryEntry> {
        match codec::decode::<HistoryEntry, MAX_COMMAND_BYTES>(&proposal.command.commands).ok()? {
            HistoryEntry::Version(version) if version > D::VERSION => None,
            entry => Some(entry),
        }
    }

    fn apply_history_entry(&mut self, proposal: &Proposal<Batch>) -> GroupOutcome {
        // A replica stops before such an entry. A recovery reports the panic, as it does for an
        // unknown command.
        let entry = Self::decode_history_entry(proposal)
            .expect("this program must support the version of the state machine");
        let Replication {
            position, history, ..
        } = &mut self.replication;
        let history = history.get_or_insert_with(|| History::starting_at(*position));
        match entry {
            HistoryEntry::Version(version) => {
                while history.version < version {
                    history.version += 1;
                    // The data may change, so a linearizable read must wait for this.
                    *position = position.next();
                    self.data.begin_version(history.version);
                }
            }
            HistoryEntry::Results {
                latest,
                at_last_entry,
            } => history.check_results(proposal.id.node, latest, at_last_entry),
            HistoryEntry::Accepted => history.accept(),
        }
        GroupOutcome::Applied {
            position: *position,
            result: Bytes::new(),
        }
    }

    fn apply_to_program(&mut self, command: &Bytes) -> Vec<u8> {
        let position = self.replication.position.next();
        let context = CommandContext::new(position.0, self.replication.log_time, self.version());
        let (required, command) = split_required_version(command);
        debug_assert!(
            required <= context.version(),
            "the leader refuses a command that is too new"
        );
        let (result, hash) = self.data.apply_with(&command, context);
        self.replication.position = position;
        if let Some(history) = &mut self.replication.history {
            history.add_result(position, hash);
        }
        result
    }

    fn apply_commands(
        &mut self,
        commands: &[Bytes],
        time: Timestamp,
        mut on_result: impl FnMut(&[u8]),
    ) -> Result<(), ReadError> {
        self.replication.log_time = self.replication.log_time.max(time);
        if D::RUNS_PROGRAM {
            for command in commands {
                let result = self.apply_to_program(command);
                on_result(&result[..result.len().min(D::MAX_RESULT_BYTES)]);
            }
            return Ok(());
        }
        let replication = &mut self.replication;
        let end = Index(replication.position.0 + commands.len() as u64);
        self.data
            .try_apply_all(commands, replication.log_time, &mut |result| {
                replication.position = replication.position.next();
                EffectHash::new(replication.position.0)
                    .bytes(result)
                    .add_to(&mut replication.result_effects);
                on_result(&result[..result.len().min(D::MAX_RESULT_BYTES)]);
            })?;
        assert_eq!(replication.position, end, "each command has one result");
        Ok(())
    }

    fn apply_batch(
        &mut self,
        proposal: &Proposal<Batch>,
        head: &Head,
    ) -> Result<BatchOutcome, ReadError> {
        let position = self.replication.position;
        let mut commands = Vec::with_capacity(proposal.command.len());
        let mut refusals = VecDeque::new();
        for item in proposal.command.items() {
            match item {
                Item::Body(command) => commands.push(command),
                refusal => refusals.push_back((commands.len(), refusal)),
            }
        }
        let mut results = ItemWriter::with_capacity(commands.len() * USUAL_RESULT_BYTES);
        let mut applied = 0;
        self.apply_commands(&commands, proposal.time, |result| {
            while let Some((_, refusal)) =
                refusals.pop_front_if(|(commands_before, _)| *commands_before == applied)
            {
                results.push(&refusal);
            }
            results.push_body(result);
            applied += 1;
        })?;
        for (_, refusal) in refusals {
            results.push(&refusal);
        }
        let outcomes = Outcomes {
            first: 0,
            position,
            results: results.finish(),
        };
        self.replication
            .batches
            .insert(head, proposal.id.counter, outcomes.clone());
        Ok(BatchOutcome::Each(outcomes))
    }

    /// Applies a command of the leader itself, or of a node without batches. Voters of released
    /// versions must get the same state.
    fn apply_single(&mut self, proposal: &Proposal<Batch>) -> Result<GroupOutcome, ReadError> {
        let ProposalId {
            node,
            boot,
            counter,
        } = proposal.id;
        if self
            .replication
            .forgotten
            .get(&node)
            .is_some_and(|last| (boot, counter) <= *last)
        {
            return Ok(GroupOutcome::Unknown);
        }
        let mut result = Bytes::new();
        self.apply_commands(
            std::slice::from_ref(&proposal.command.commands),
            proposal.time,
            |bytes| result = Bytes::copy_from_slice(bytes),
        )?;
        let replication = &mut self.replication;
        let outcome = GroupOutcome::Applied {
            position: replication.position,
            result,
        };
        let oldest = replication
            .recent_outcomes
            .insert(proposal.id, outcome.clone());
        if let Some(ProposalId {
            node,
            boot,
            counter,
        }) = oldest.filter(|id| !RaftGroup::<Self>::is_internal(*id))
        {
            let last = replication
                .forgotten
                .get(&node)
                .copied()
                .unwrap_or_default();
            replication
                .forgotten
                .insert(node, last.max((boot, counter)));
        }
        Ok(outcome)
    }

    fn complete_result(&self, result: &mut Bytes) -> Result<(), ReadError> {
        if let Some(complete) = self.data.complete_result(result)? {
            *result = complete.into();
        }
        Ok(())
    }

    /// Keeps as many outcomes as fit in a reply, at least one.
    fn complete_results(&self, outcomes: &mut Outcomes) -> Result<(), ReadError> {
        let mut reply = ItemWriter::with_capacity(outcomes.results.len().min(REPLY_BYTES));
        for mut item in outcomes.items() {
            if let Item::Body(result) = &mut item
                && let Err(error) = self.complete_result(result)
            {
                if reply.bytes() == 0 {
                    return Err(error);
                }
                break;
            }
            reply.push(&item);
            // The outcomes of a batch without an applied command are not remembered, so they cannot
            // come in parts.
            if reply.bytes() >= REPLY_BYTES && matches!(item, Item::Body(_)) {
                break;
            }
        }
        outcomes.results = reply.finish();
        Ok(())
    }
}

impl<D: ReplicatedData> StateMachine for ReplicatedState<D> {
    type Command = Batch;
    type Outcome = BatchOutcome;
    type Event = D::Topic;
    type Encoder = StateEncoder<D>;
    type Message = NodeMessage;
    type Context<'a> = Context<'a>;

    const HAS_OBSERVED_MEMBERS: bool = false;
    /// The largest command, and the head of its batch.
    const MAX_PROPOSAL_BYTES: usize = MAX_COMMAND_BYTES + 512;
    const MAX_SNAPSHOT_BYTES: usize = 1 << 30;
    const HAS_LARGE_STATE: bool = true;
    const RUNS_PROGRAM: bool = D::RUNS_PROGRAM;

    fn apply(
        &mut self,
        proposal: &Proposal<Batch>,
        _keys: &dyn Keys,
    ) -> Result<(Vec<D::Topic>, BatchOutcome), ReadError> {
        if let Some(known) = self.known_outcome(proposal.id, Some(&proposal.command)) {
            return Ok((Vec::new(), known));
        }
        let outcome = match &proposal.command.form {
            _ if Self::is_history_entry(proposal) => {
                BatchOutcome::Whole(self.apply_history_entry(proposal))
            }
            Form::Many(head) => self.apply_batch(proposal, head)?,
            Form::Single | Form::SingleWithCredential(_) => {
                BatchOutcome::Whole(self.apply_single(proposal)?)
            }
        };
        Ok((self.data.take_changes(), outcome))
    }

    fn is_supported(proposal: &Proposal<Batch>) -> bool {
        !Self::is_history_entry(proposal) || Self::decode_history_entry(proposal).is_some()
    }

    fn known_outcome(&self, id: ProposalId, batch: Option<&Batch>) -> Option<BatchOutcome> {
        let Some(Batch {
            form: Form::Many(head),
            ..
        }) = batch
        else {
            return self
                .replication
                .recent_outcomes
                .get(&id)
                .cloned()
                .map(BatchOutcome::Whole);
        };
        match self.replication.batches.find(head.sender, id.counter) {
            Seen::Never => None,
            Seen::Applied(outcomes) => Some(BatchOutcome::Each(outcomes.clone())),
            Seen::Closed => Some(NotApplied::Unknown.into()),
        }
    }

    /// Large values wait first, because the renewals of sessions share batches with small ones.
    fn max_flush_backlog(batch: &Batch) -> u64 {
        match batch.commands.len() {
            ..=LARGE_BYTES => u64::MAX,
            bytes if bytes / batch.len().max(1) > LARGE_BYTES => BACKLOG_FOR_LARGE_COMMANDS,
            _ => BACKLOG_FOR_SMALL_COMMANDS,
        }
    }

    fn complete_outcome(&self, outcome: &mut BatchOutcome) {
        let completed = match outcome {
            BatchOutcome::Whole(GroupOutcome::Applied { result, .. }) => {
                self.complete_result(result)
            }
            BatchOutcome::Whole(_) => Ok(()),
            BatchOutcome::Each(outcomes) => self.complete_results(outcomes),
        };
        // Without its records, the result would say that they do not exist. The sender retries the
        // proposal.
        if completed.is_err() {
            *outcome = NotApplied::Unknown.into();
        }
    }

    fn effects(&self) -> Option<u64> {
        if D::RUNS_PROGRAM {
            return self.history().map(History::sum);
        }
        Some(effects_of(self.region()?)?.wrapping_add(self.replication.result_effects))
    }

    fn log_time(&self) -> Timestamp {
        self.replication.log_time
    }

    fn position(&self) -> Index {
        self.replication.position
    }

    fn configuration(&self) -> Configuration {
        Configuration::clone(&self.replication.configuration)
    }

    fn is_in_group(&self, node: NodeId) -> bool {
        self.replication.configuration.contains(node)
    }

    /// The storage checks the owner of a log.
    fn may_belong_to(&self, _node: NodeId) -> bool {
        true
    }

    fn change_configuration(
        &mut self,
        changes: &[VotingChange],
        _time: Timestamp,
    ) -> Option<Vec<D::Topic>> {
        Arc::make_mut(&mut self.replication.configuration)
            .apply(changes)
            .then(Vec::new)
    }

    fn leave_joint_configuration(&mut self) -> Option<Vec<D::Topic>> {
        Arc::make_mut(&mut self.replication.configuration)
            .leave_joint()
            .then(Vec::new)
    }

    fn encoder(self) -> StateEncoder<D> {
        StateEncoder {
            state: self,
            progress: None,
            includes_files: false,
        }
    }

    fn decode(bytes: &[u8]) -> Result<Self, SnapshotError> {
        let (replication, data): (Replication, _) = decode_replication(bytes)?;
        if D::RUNS_PROGRAM
            && replication
                .history
                .as_ref()
                .is_some_and(|history| history.version > D::VERSION)
        {
            // It must count as newer, and not as damaged. The version of an application need not
            // fit into this error.
            return Err(SnapshotError::Version {
                found: Some(u8::MAX),
                expected: VERSION,
            });
        }
        Ok(ReplicatedState {
            data: D::decode(data)?,
            replication,
        })
    }

    fn wrap(group: GroupId, channel: Channel, message: BatchMessage) -> (Channel, NodeMessage) {
        channel::wrap(group, channel, message)
    }

    fn request_entry(group: GroupId, leader: NodeId, after: u64, ctx: &mut Context<'_>) {
        PeerMessage::EntryWanted { after }.send(group, leader, ctx);
    }
}

impl<D: ReplicatedData> ReplicatedState<D> {
    /// Set if the data can keep a part of itself in files.
    pub(crate) fn file_backed(&self) -> Option<&dyn FileBacked> {
        self.data.file_backed()
    }

    pub(crate) fn file_backed_mut(&mut self) -> Option<&mut dyn FileBacked> {
        self.data.file_backed_mut()
    }

    /// Set if the data is that of a region with records.
    pub(crate) fn region(&self) -> Option<&RegionState> {
        self.file_backed()?.region()
    }

    pub(crate) fn region_mut(&mut self) -> Option<&mut RegionState> {
        self.file_backed_mut()?.region_mut()
    }
}

/// Encodes a state in parts.
pub(crate) struct StateEncoder<D: ReplicatedData> {
    state: ReplicatedState<D>,
    /// `None` before the first part.
    progress: Option<D::EncodeProgress>,
    includes_files: bool,
}

impl<D: ReplicatedData> SnapshotEncoder for StateEncoder<D> {
    fn encode_next(&mut self, budget: usize, bytes: &mut Vec<u8>) -> bool {
        if self.progress.is_none() {
            let replication = &self.state.replication;
            match &replication.history {
                None if replication.batches.is_empty() => {
                    codec::encode_into(&(FIRST_VERSION, replication), bytes)
                }
                None => {
                    codec::encode_into(&(SECOND_VERSION, replication, &replication.batches), bytes)
                }
                Some(history) => codec::encode_into(
                    &(VERSION, replication, &replication.batches, history),
                    bytes,
                ),
            }
            if !self.includes_files
                && self
                    .state
                    .file_backed()
                    .is_some_and(|data| data.encode_manifest(bytes))
            {
                return true;
            }
        }
        self.state
            .data
            .encode_part(self.progress.get_or_insert_default(), budget, bytes)
    }

    fn include_files(&mut self) {
        self.includes_files = true;
    }

    fn prepare_backup(&mut self) -> Result<Vec<Arc<dyn File>>, ReadError> {
        self.state
            .region_mut()
            .map_or(Ok(Vec::new()), |region| region.prepare_backup())
    }
}

#[cfg(test)]
mod tests {
    use hivemind_membership::fixture::{FakeKeys, TestContext};
    use hivemind_raft::{GroupOutput, bootstrap_log};

    use super::*;
    use crate::groups::Access;
    use crate::ids::PublicKey;

    #[test]
    fn the_encoding_of_group_snapshots_is_as_released() {
        hivemind_types::testing::Format::new("group-snapshot", FIRST_VERSION)
            .with::<Replication>("Replication")
            .assert_unchanged();
    }

    /// Remembers the last command.
    #[derive(Clone, Debug, Default)]
    struct LastCommand(Vec<u8>);

    impl ReplicatedData for LastCommand {
        type Query = ();
        type Topic = ();
        type EncodeProgress = ();

        fn apply(&mut self, command: &[u8], _time: Timestamp) -> Vec<u8> {
            self.0 = command.to_vec();
            Vec::new()
        }

        fn answer(
            &self,
            _query: &mut (),
            _may_wait: bool,
            _access: &Access<'_>,
        ) -> Option<Vec<u8>> {
            Some(self.0.clone())
        }

        fn encode_part(&self, _progress: &mut (), _budget: usize, bytes: &mut Vec<u8>) -> bool {
            bytes.extend_from_slice(&self.0);
            true
        }

        fn decode(bytes: &[u8]) -> Result<Self, SnapshotError> {
            Ok(LastCommand(bytes.to_vec()))
        }
    }

    #[test]
    fn a_restarted_group_continues_with_the_time_of_its_log() {
        let mut test = TestContext::new(1);
        let mut state =
            ReplicatedState::bootstrap(LastCommand::default(), &BTreeSet::from([test.node]));
        // The clock of a former leader was ahead.
        let ahead = Timestamp(test.now.wall.0 + 86_400_000);
        state.replication.log_time = ahead;
        let log = bootstrap_log(state);
        let group = RaftGroup::<ReplicatedState<LastCommand>>::recover(
            (GroupId(1), None),
            test.node,
            &log,
            1,
            &mut test.ctx(),
        );
        assert!(
            group.expect("a valid log").log_time(&test.ctx()) >= ahead,
            "otherwise no time passes in the group for a day"
        );
    }

    /// Handles the outputs of a group: returns the numbers of its writes, and appends what was
    /// proposed.
    fn process(
        group: &mut RaftGroup<ReplicatedState<LastCommand>>,
        test: &mut TestContext,
    ) -> Vec<u64> {
        let mut writes = Vec::new();
        loop {
            group.process(&mut test.ctx());
            let mut has_appended = false;
            while let Some(output) = group.poll_output() {
                match output {
                    GroupOutput::Persist { number, .. } => writes.push(number),
                    GroupOutput::Proposed { proposal, deadline } => {
                        group.append_with_next_write(proposal, deadline);
                        has_appended = true;
                    }
                    _ => {}
                }
            }
            if !has_appended {
                return writes;
            }
        }
    }

    #[test]
    fn proposals_share_the_next_write_while_the_last_one_is_not_durable() {
        let mut test = TestContext::new(1);
        let node = test.node;
        let state = ReplicatedState::bootstrap(LastCommand::default(), &BTreeSet::from([node]));
        let mut group = RaftGroup::bootstrap((GroupId(1), None), node, state, 1, &mut test.ctx());
        loop {
            let writes = process(&mut group, &mut test);
            if writes.is_empty() {
                break;
            }
            writes
                .into_iter()
                .for_each(|number| group.handle_persisted(number, &mut test.ctx()));
        }
        let mut propose = |group: &mut RaftGroup<_>, command: u8| {
            let id = ProposalId {
                node,
                boot: BootNonce::new(1, 1),
                counter: u64::from(command),
            };
            group.propose(
                Proposal {
                    id,
                    time: Timestamp(0),
                    command: vec![command].into(),
                },
                &mut test.ctx(),
            );
            process(group, &mut test)
        };
        let first = propose(&mut group, 1);
        assert_eq!(first.len(), 1);
        assert!(propose(&mut group, 2).is_empty());
        assert!(propose(&mut group, 3).is_empty());
        group.handle_persisted(first[0], &mut test.ctx());
        let second = process(&mut group, &mut test);
        assert_eq!(second.len(), 1, "one write contains both");
        group.handle_persisted(second[0], &mut test.ctx());
        process(&mut group, &mut test);
        assert_eq!(group.state().map(|state| &state.data.0[..]), Some(&[3][..]));
    }

    #[test]
    fn a_copy_of_an_old_proposal_is_not_applied_again() {
        let node = NodeId::new(1, 1);
        let mut state = ReplicatedState::bootstrap(LastCommand::default(), &BTreeSet::from([node]));
        let mut apply = |counter: u64| {
            let id = ProposalId {
                node,
                boot: BootNonce::new(1, 1),
                counter,
            };
            let command = Batch::from(counter.to_be_bytes().to_vec());
            match state
                .apply(
                    &Proposal {
                        id,
                        time: Timestamp(0),
                        command,
                    },
                    &FakeKeys(PublicKey([1; 32])),
                )
                .unwrap()
                .1
            {
                BatchOutcome::Whole(outcome) => outcome,
                other => panic!("{other:?}"),
            }
        };
        let last = MAX_OUTCOMES as u64 + 1;
        (1..=last)
            .for_each(|counter| assert!(matches!(apply(counter), GroupOutcome::Applied { .. })));
        assert_eq!(apply(1), GroupOutcome::Unknown, "its outcome is forgotten");
        assert!(
            matches!(
                apply(2),
                GroupOutcome::Applied {
                    position: Index(2),
                    ..
                }
            ),
            "its outcome is known"
        );
        assert_eq!(state.data.0, last.to_be_bytes());
    }
}
