//! Passes the calls of a Raft group to the handlers of a region.

use bytes::Bytes;
use hivemind_types::error::SnapshotError;
use hivemind_types::time::Timestamp;
use hivemind_types::{GroupOutcome, Symptom};

use super::file_backed::FileBacked;
use super::replicated_data::ReplicatedData;
use super::state::RegionState;
use crate::handlers::admission::Admission;
use crate::handlers::queries::{self, Reader};
use crate::handlers::{apply_batch, maintenance, problems, results};
use crate::model::{ReadStart, RegionTopic, Revision};
use crate::request::access::{Access, AccessRules};
use crate::state::run_table::RunTable;

use crate::request::{Operation, Query, wire};
use crate::state::snapshot;
use crate::storage::ReadError;

impl ReplicatedData for RegionState {
    const KIND: &'static str = "the region";
    /// A conflict names its key, whose stored form can have a little more than 16 KiB.
    const MAX_RESULT_BYTES: usize = 20 << 10;

    type Query = Query;
    type Topic = RegionTopic;
    type EncodeProgress = snapshot::Progress;

    fn apply(&mut self, command: &[u8], time: Timestamp) -> Vec<u8> {
        self.try_apply(command, time).unwrap_or_else(raise)
    }

    fn try_apply(&mut self, command: &[u8], time: Timestamp) -> Result<Vec<u8>, ReadError> {
        let mut applier = self.applier()?;
        // The leader appends only commands that it can decode, and only with features that all
        // voters have.
        let operation =
            wire::decode_operation(command).expect("the command is not of a newer version");
        applier.result_of(operation, time)
    }

    fn try_apply_all(
        &mut self,
        commands: &[Bytes],
        time: Timestamp,
        on_result: &mut dyn FnMut(&[u8]),
    ) -> Result<(), ReadError> {
        let applier = self.applier()?;
        let operations = commands.iter().map(|command| {
            wire::borrow_operation(command).expect("the command is not of a newer version")
        });
        apply_batch::apply_all(applier, operations.collect(), time, on_result)
    }

    fn complete_result(&self, result: &[u8]) -> Result<Option<Vec<u8>>, ReadError> {
        results::add_records(&self.data, result)
    }

    fn check(
        &self,
        command: &[u8],
        max_bytes: u64,
        access: &Access<'_>,
    ) -> Result<(), GroupOutcome> {
        let operation = wire::decode_operation(command).ok_or(GroupOutcome::Invalid)?;
        Admission::new(&self.data, self.jobs.as_deref(), max_bytes, access).admit(&operation)
    }

    fn check_shared(
        &self,
        command: &Bytes,
        max_bytes: u64,
        access: &Access<'_>,
    ) -> Result<(), GroupOutcome> {
        let operation = wire::borrow_operation(command).ok_or(GroupOutcome::Invalid)?;
        Admission::new(&self.data, self.jobs.as_deref(), max_bytes, access).admit(&operation)
    }

    fn due_command(&self, time: Timestamp) -> Option<Vec<u8>> {
        maintenance::due_command(&self.data, time)
    }

    fn upkeep_command(
        &self,
        max_bytes: u64,
        has_feature: &dyn Fn(&str) -> bool,
    ) -> Option<Vec<u8>> {
        maintenance::next_command(
            self.data.streams.rules(),
            &self.capacity(max_bytes),
            has_feature,
        )
    }

    fn membership_command(&self, rules: &AccessRules) -> Option<Vec<u8>> {
        maintenance::membership_command(&self.data.sessions, rules)
    }

    fn begin_term_command() -> Option<Vec<u8>> {
        Some(wire::encode_operation(&Operation::BeginTerm {}))
    }

    fn answer(&self, query: &mut Query, may_wait: bool, access: &Access<'_>) -> Option<Vec<u8>> {
        self.try_answer(query, may_wait, access)
            .unwrap_or_else(raise)
    }

    fn try_answer(
        &self,
        query: &mut Query,
        may_wait: bool,
        access: &Access<'_>,
    ) -> Result<Option<Vec<u8>>, ReadError> {
        let reader = Reader::new(&self.data, access);
        let Some(answer) = reader.answer(query, may_wait)? else {
            return Ok(None);
        };
        let answer = answer.map(|reply| reader.deferral_of(query, &reply).unwrap_or(reply));
        Ok(Some(wire::encode_answer(query, answer)))
    }

    fn answer_later(
        &self,
        query: &[u8],
        access: &Access<'_>,
    ) -> Result<Option<Vec<u8>>, ReadError> {
        match wire::decode_query(query) {
            Some(mut query) if !wire::is_plain(&query) => {
                self.try_answer(&mut query, false, access)
            }
            _ => Ok(None),
        }
    }

    fn skip_through(query: &mut Query, revision: u64) {
        if let Query::Records {
            from: ReadStart::After(position),
            ..
        } = query
        {
            position.0 = position.0.max(revision);
        }
    }

    fn topics(&self, query: &Query) -> Vec<RegionTopic> {
        queries::topics_of(&self.data.streams, query)
    }

    fn topic_key(topic: &RegionTopic) -> Option<u64> {
        topic.key()
    }

    fn expected_topic_key(command: &Bytes) -> Option<u64> {
        let operation = match wire::borrow_operation(command)? {
            Operation::Once { operation, .. } => *operation,
            operation => operation,
        };
        let stream = match operation {
            Operation::Write { stream, .. } => stream,
            Operation::Transact { transaction, .. }
            | Operation::TransactFenced { transaction, .. } => transaction.table,
            _ => return None,
        };
        RegionTopic::Stream(stream).key()
    }

    fn take_changes(&mut self) -> Vec<RegionTopic> {
        self.data.streams.take_changes()
    }

    fn symptoms(&self, name: &str, max_bytes: u64) -> Vec<Symptom> {
        problems::list(&self.data, &self.capacity(max_bytes), name)
    }

    fn changes_after(&self, time: Timestamp, max: usize) -> Vec<String> {
        problems::changes_after(&self.data.streams, time, max)
    }

    fn in_new_generation(&self, command: Bytes) -> Bytes {
        let Some(recovery) = self.data.streams.revisions.last_recovery() else {
            return command;
        };
        let Some(mut operation) = wire::decode_operation(&command) else {
            return command;
        };
        operation.change_revisions(|revision| recovery.renumber(revision));
        wire::encode_operation(&operation).into()
    }

    fn begin_generation(&mut self, steps: u16) {
        self.data.streams.revisions.skip(steps, Revision(0));
    }

    fn continue_from_backup(&mut self) {
        self.data.runs.stop_after_restore();
    }

    fn last_revision(&self) -> u64 {
        self.revision().0
    }

    fn continue_above(&mut self, revision: u64) {
        self.data.streams.revisions.skip(1, Revision(revision));
    }

    fn encode_part(
        &self,
        progress: &mut snapshot::Progress,
        budget: usize,
        bytes: &mut Vec<u8>,
    ) -> bool {
        snapshot::encode_part(&self.data, progress, budget, bytes).unwrap_or_else(raise)
    }

    fn decode(bytes: &[u8]) -> Result<Self, SnapshotError> {
        Ok(RegionState {
            data: snapshot::decode(bytes)?,
            jobs: None,
        })
    }

    fn run_table(&self) -> Option<&RunTable> {
        Some(self.runs())
    }

    fn file_backed(&self) -> Option<&dyn FileBacked> {
        Some(self)
    }

    fn file_backed_mut(&mut self) -> Option<&mut dyn FileBacked> {
        Some(self)
    }
}

/// For the calls that cannot return an error. A node uses their `try_` forms.
fn raise<T>(error: ReadError) -> T {
    std::panic::resume_unwind(Box::new(error.to_string()))
}
