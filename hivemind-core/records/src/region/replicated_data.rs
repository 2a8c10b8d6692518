//! What a Raft group needs of the data that it replicates.

use bytes::Bytes;
use hivemind_types::Symptom;
use hivemind_types::error::SnapshotError;
use hivemind_types::time::Timestamp;
use serde::de::DeserializeOwned;

use super::file_backed::FileBacked;
use crate::model::EffectHash;
use crate::request::access::{Access, AccessRules};
use crate::state::run_table::RunTable;
use crate::storage::ReadError;

pub use super::command_context::CommandContext;
pub use hivemind_types::GroupOutcome;

/// Data that a group replicates. Clones must be cheap, because a snapshot is encoded from a clone.
pub trait ReplicatedData: Clone + Send + 'static {
    /// What operators call such data, for messages. The name of the group follows.
    const KIND: &'static str = "the Raft group";
    /// The size after which a result is cut. The state of the group contains the recent results.
    const MAX_RESULT_BYTES: usize = 4 << 10;
    /// Whether queries and snapshots run the code of an application, which may be slow. The group
    /// then runs them beside Raft, each on a clone. No query of such data waits for a change, and
    /// no command of it fails with a [`ReadError`]. It must not ask the leader for commands, such
    /// as [`ReplicatedData::due_command`].
    const RUNS_PROGRAM: bool = false;
    /// The highest version that such an application supports. The version of the log rises when all
    /// voters and learners support a later one.
    const VERSION: u32 = 1;

    /// A query about the data.
    type Query: DeserializeOwned + Send;
    /// A part of the data that can change alone. A query that waits is evaluated again only if one
    /// of its topics has changed.
    type Topic: Ord + Clone + Send;
    /// How far a snapshot of the data is encoded.
    type EncodeProgress: Default + Send;

    /// Applies a command, and returns the result for the node that proposed it. `time` is the time
    /// of the log clock. Every voter must get the same result, so this may not use a clock,
    /// randomness or settings. A result is cut after [`Self::MAX_RESULT_BYTES`].
    fn apply(&mut self, command: &[u8], time: Timestamp) -> Vec<u8>;

    /// Replaces [`ReplicatedData::apply`] if the data [runs an application](Self::RUNS_PROGRAM).
    /// Returns the result, and a hash of it that the voters compare.
    fn apply_with(&mut self, command: &[u8], context: CommandContext) -> (Vec<u8>, u64) {
        let result = self.apply(command, context.time());
        let hash = EffectHash::new(0).bytes(&result).finish();
        (result, hash)
    }

    /// The version of the log has risen by one. See [`Self::VERSION`].
    fn begin_version(&mut self, _version: u32) {}

    /// Adds data to a result just before it is sent, also for a retried proposal. Unlike the result
    /// of [`ReplicatedData::apply`], this can be large, because no voter remembers it. The data may
    /// have changed since the command. `None`: there is nothing to add.
    ///
    /// # Errors
    /// [`ReadError`]. The sender hears that the outcome is unknown.
    fn complete_result(&self, _result: &[u8]) -> Result<Option<Vec<u8>>, ReadError> {
        Ok(None)
    }

    /// Responds to a query with these permissions. `None`: it must wait until the data changes. If
    /// `may_wait` is false, there must be a response. The query may remember what it has already
    /// seen.
    fn answer(
        &self,
        query: &mut Self::Query,
        may_wait: bool,
        access: &Access<'_>,
    ) -> Option<Vec<u8>>;

    /// Responds to a query that is not a [`ReplicatedData::Query`], for data with several encodings
    /// of queries. It never waits. `None`: the query is invalid.
    ///
    /// # Errors
    /// See [`ReplicatedData::try_answer`].
    fn answer_later(
        &self,
        _query: &[u8],
        _access: &Access<'_>,
    ) -> Result<Option<Vec<u8>>, ReadError> {
        Ok(None)
    }

    /// Like [`ReplicatedData::apply`], for data in files. A node calls only the `try_` forms; the
    /// others unwind if a file fails.
    ///
    /// # Errors
    /// [`ReadError`]. The data is not valid any more. The node rolls back to a clone, and applies
    /// the command again after the repair.
    fn try_apply(&mut self, command: &[u8], time: Timestamp) -> Result<Vec<u8>, ReadError> {
        Ok(self.apply(command, time))
    }

    /// Like [`ReplicatedData::try_apply`] for each command in turn, which passes its result to
    /// `on_result`. The commands are parts of one buffer, which stays in memory as long as the data
    /// keeps any of it.
    ///
    /// # Errors
    /// See [`ReplicatedData::try_apply`].
    fn try_apply_all(
        &mut self,
        commands: &[Bytes],
        time: Timestamp,
        on_result: &mut dyn FnMut(&[u8]),
    ) -> Result<(), ReadError> {
        for command in commands {
            on_result(&self.try_apply(command, time)?);
        }
        Ok(())
    }

    /// Like [`ReplicatedData::answer`].
    ///
    /// # Errors
    /// [`ReadError`]. The node asks another voter.
    fn try_answer(
        &self,
        query: &mut Self::Query,
        may_wait: bool,
        access: &Access<'_>,
    ) -> Result<Option<Vec<u8>>, ReadError> {
        Ok(self.answer(query, may_wait, access))
    }

    /// Tells a query that waits that none of its topics has changed up to this
    /// [`ReplicatedData::last_revision`].
    fn skip_through(_query: &mut Self::Query, _revision: u64) {}

    /// The topics for which a query waits.
    fn topics(&self, _query: &Self::Query) -> Vec<Self::Topic> {
        Vec::new()
    }

    /// The number by which a follower tells its leader that queries wait for a topic. Topics may
    /// share one. `None`: all followers need each change at once.
    fn topic_key(_topic: &Self::Topic) -> Option<u64> {
        None
    }

    /// The key of the topics that a command will probably change. A wrong guess only costs time.
    fn expected_topic_key(_command: &Bytes) -> Option<u64> {
        None
    }

    /// The topics that commands have changed since the last call.
    fn take_changes(&mut self) -> Vec<Self::Topic> {
        Vec::new()
    }

    /// Whether the leader may append a command with these permissions to the log. The data may have
    /// `max_bytes`.
    ///
    /// # Errors
    /// The outcome of the refused proposal.
    fn check(
        &self,
        _command: &[u8],
        _max_bytes: u64,
        _access: &Access<'_>,
    ) -> Result<(), GroupOutcome> {
        Ok(())
    }

    /// Like [`ReplicatedData::check`], for data that can decode a command without copying its
    /// parts. A node calls only this form.
    ///
    /// # Errors
    /// The outcome of the refused proposal.
    fn check_shared(
        &self,
        command: &Bytes,
        max_bytes: u64,
        access: &Access<'_>,
    ) -> Result<(), GroupOutcome> {
        self.check(command, max_bytes, access)
    }

    /// A command that the leader must propose now, because a time has come.
    fn due_command(&self, _time: Timestamp) -> Option<Vec<u8>> {
        None
    }

    /// A command that the leader must propose now, because of the limit of the data, or because the
    /// cluster has enabled a feature.
    #[doc(alias = "maintenance")]
    fn upkeep_command(
        &self,
        _max_bytes: u64,
        _has_feature: &dyn Fn(&str) -> bool,
    ) -> Option<Vec<u8>> {
        None
    }

    /// A command that the leader must propose because members have left or failed. The leader asks
    /// a few times per second.
    fn membership_command(&self, _rules: &AccessRules) -> Option<Vec<u8>> {
        None
    }

    /// The first command that each new leader proposes. It proposes the command again after its
    /// wall clock has jumped ahead. In both cases, the time between this command and the one before
    /// says nothing about the time that has passed.
    fn begin_term_command() -> Option<Vec<u8>> {
        None
    }

    /// Lasting problems, for operators. `name` is the name of the group.
    fn symptoms(&self, _name: &str, _max_bytes: u64) -> Vec<Symptom> {
        Vec::new()
    }

    /// Describes what changed after a time of the log clock, for operators. At most `max` changes.
    fn changes_after(&self, _time: Timestamp, _max: usize) -> Vec<String> {
        Vec::new()
    }

    /// The cluster continues after it lost the majority of its voters, and perhaps some commands.
    /// The data contains only committed ones. `steps` is the number of generations since the data
    /// was written: more than one if other recoveries came between.
    fn begin_generation(&mut self, _steps: u16) {}

    /// The data comes from a backup of the cluster, so it lacks all later commands.
    /// [`ReplicatedData::begin_generation`] follows.
    fn continue_from_backup(&mut self) {}

    /// The number of the last change, if the data counts its changes.
    fn last_revision(&self) -> u64 {
        0
    }

    /// Like [`ReplicatedData::begin_generation`], when the data continues in a new Raft group.
    /// Other replicas may have used all numbers up to `revision`.
    fn continue_above(&mut self, _revision: u64) {
        self.begin_generation(1);
    }

    /// Converts a command of the former generation that was perhaps not committed. It is applied
    /// after [`ReplicatedData::begin_generation`].
    fn in_new_generation(&self, command: Bytes) -> Bytes {
        command
    }

    /// Appends the next part of a snapshot, with about `budget` bytes. Returns whether the snapshot
    /// is complete.
    fn encode_part(
        &self,
        progress: &mut Self::EncodeProgress,
        budget: usize,
        bytes: &mut Vec<u8>,
    ) -> bool;

    /// Decodes a snapshot.
    ///
    /// # Errors
    /// [`SnapshotError`] if the bytes are not a valid snapshot.
    fn decode(bytes: &[u8]) -> Result<Self, SnapshotError>;

    /// Slow work that a clone or [`ReplicatedData::decode`] has put off, and that the next command
    /// would have to do. If the data [runs an application](Self::RUNS_PROGRAM), the group does it
    /// beside Raft. An error stops the replica, and is a text for operators.
    fn preparation(&self) -> Option<Box<dyn FnOnce() -> Result<(), String> + Send>> {
        None
    }

    /// Set if the data can keep a part of itself in files. Only regions do.
    fn file_backed(&self) -> Option<&dyn FileBacked> {
        None
    }

    /// See [`ReplicatedData::file_backed`].
    fn file_backed_mut(&mut self) -> Option<&mut dyn FileBacked> {
        None
    }

    /// The runs that the machine dispatches. Only regions have any.
    fn run_table(&self) -> Option<&RunTable> {
        None
    }
}
