//! The data of a region as a Raft group: streams of records that a quorum has acknowledged, and
//! consumers that read them.
//!
//! The crate `hivemind-records` has the rules. [`Operation`](hivemind_records::Operation) lists all changes, and
//! [`Query`] all queries.

use bytes::Bytes;
use hivemind_membership::protocol::message::GroupOutcome;
use hivemind_records::{Query, RegionState};
pub(crate) use hivemind_records::SNAPSHOT_VERSION;
use hivemind_records::store::{FileBacked, ReadError};
pub use hivemind_records::{
    Cancellation, ConsumerConfig, ConsumerScan, ConsumerStatus, DEFAULT_TABLE, Delivery, EVENTS,
    FailedRecord, GLOBAL, HeldLease, MAX_BODY_BYTES, MAX_STREAMS, NewRecord, RUNS_STREAM,
    ReadStart, ReaderSecret, Record,  RegionTopic, Revision, Run, RunAnswer, RunChanges, RunCommand, RunError,
    RunQuery, RunSummary, RunTable, Settlement, StreamConfig, StreamName, StreamNameError,
    StreamStatus, Subject, SubjectError, SubjectFilter, TableCopy, Target,
};
use hivemind_types::internal::Symptom;

use crate::error::SnapshotError;
use crate::groups::{Access, InstalledGroup, ReplicatedData};
use crate::ids::GroupId;
use crate::time::Timestamp;
use crate::wire::region::{RegionInfo, RegionName};

/// The replicated data of a region, and the Raft groups that have it. Clones share memory.
#[derive(Clone, Debug, Default)]
pub struct Region(RegionState);

impl Region {
    /// A region with an empty table [`DEFAULT_TABLE`].
    pub fn new() -> Self {
        Region::default()
    }

    /// The group of the region `global`.
    pub fn global() -> InstalledGroup {
        Region::group(GLOBAL, RegionName::GLOBAL)
    }

    /// The group of a new region.
    pub(crate) fn group(group: GroupId, name: &str) -> InstalledGroup {
        InstalledGroup::new(group, Region::new()).named(name)
    }

    /// The group of a region that an operator created.
    pub(crate) fn created(group: GroupId, region: &RegionInfo) -> InstalledGroup {
        let skipped = if region.follows_deletion {
            RegionState::first_revision(group)
        } else {
            Revision(0)
        };
        InstalledGroup::new(group, Region(RegionState::after(skipped))).named(region.name.as_str())
    }

    /// See [`RegionState::revision`].
    pub fn revision(&self) -> Revision {
        self.0.revision()
    }

    /// See [`RegionState::kept_by_recovery`].
    pub fn kept_by_recovery(&self) -> Revision {
        self.0.kept_by_recovery()
    }

    /// See [`RegionState::bytes`].
    pub fn bytes(&self) -> u64 {
        self.0.bytes()
    }

    /// See [`RegionState::limit`].
    pub fn limit(&self, max_bytes: u64) -> u64 {
        self.0.limit(max_bytes)
    }

    /// See [`RegionState::runs`].
    pub fn runs(&self) -> &RunTable {
        self.0.runs()
    }

    /// See [`RegionState::session_count`].
    pub fn session_count(&self) -> usize {
        self.0.session_count()
    }

    /// The last report of each host that has queued events.
    pub fn queue_reports(&self) -> Vec<hivemind_records::later::QueueReport> {
        self.0.queue_reports()
    }

    /// See [`RegionState::streams`].
    pub fn streams(&self) -> impl Iterator<Item = StreamStatus> {
        self.0.streams()
    }

    /// See [`RegionState::consumers`].
    pub fn consumers(&self, stream: &StreamName) -> Vec<ConsumerStatus> {
        self.0.consumers(stream)
    }
}

impl ReplicatedData for Region {
    const KIND: &'static str = RegionState::KIND;
    const MAX_RESULT_BYTES: usize = RegionState::MAX_RESULT_BYTES;

    type Query = Query;
    type Topic = RegionTopic;
    type EncodeProgress = <RegionState as ReplicatedData>::EncodeProgress;

    fn apply(&mut self, command: &[u8], time: Timestamp) -> Vec<u8> {
        self.0.apply(command, time)
    }

    fn complete_result(&self, result: &[u8]) -> Option<Vec<u8>> {
        self.0.complete_result(result)
    }

    fn check(
        &self,
        command: &[u8],
        max_bytes: u64,
        access: &Access<'_>,
    ) -> Result<(), GroupOutcome> {
        self.0.check(command, max_bytes, access)
    }

    fn check_shared(
        &self,
        command: &Bytes,
        max_bytes: u64,
        access: &Access<'_>,
    ) -> Result<(), GroupOutcome> {
        self.0.check_shared(command, max_bytes, access)
    }

    fn due_command(&self, time: Timestamp) -> Option<Vec<u8>> {
        self.0.due_command(time)
    }

    fn upkeep_command(
        &self,
        max_bytes: u64,
        has_feature: &dyn Fn(&str) -> bool,
    ) -> Option<Vec<u8>> {
        self.0.upkeep_command(max_bytes, has_feature)
    }

    fn membership_command(&self, rules: &hivemind_records::access::AccessRules) -> Option<Vec<u8>> {
        self.0.membership_command(rules)
    }

    fn begin_term_command() -> Option<Vec<u8>> {
        RegionState::begin_term_command()
    }

    fn answer(
        &self,
        query: &mut Query,
        may_wait: bool,
        access: &Access<'_>,
    ) -> Option<Vec<u8>> {
        self.0.answer(query, may_wait, access)
    }

    fn answer_later(&self, query: &[u8], access: &Access<'_>) -> Option<Vec<u8>> {
        self.0.answer_later(query, access)
    }

    fn try_apply(&mut self, command: &[u8], time: Timestamp) -> Result<Vec<u8>, ReadError> {
        self.0.try_apply(command, time)
    }

    fn try_apply_all(
        &mut self,
        commands: &[Bytes],
        time: Timestamp,
        on_result: &mut dyn FnMut(&[u8]),
    ) -> Result<(), ReadError> {
        self.0.try_apply_all(commands, time, on_result)
    }

    fn try_complete_result(&self, result: &[u8]) -> Result<Option<Vec<u8>>, ReadError> {
        self.0.try_complete_result(result)
    }

    fn try_answer(
        &self,
        query: &mut Query,
        may_wait: bool,
        access: &Access<'_>,
    ) -> Result<Option<Vec<u8>>, ReadError> {
        self.0.try_answer(query, may_wait, access)
    }

    fn try_answer_later(
        &self,
        query: &[u8],
        access: &Access<'_>,
    ) -> Result<Option<Vec<u8>>, ReadError> {
        self.0.try_answer_later(query, access)
    }

    fn skip_through(query: &mut Query, revision: u64) {
        RegionState::skip_through(query, revision);
    }

    fn topics(&self, query: &Query) -> Vec<RegionTopic> {
        self.0.topics(query)
    }

    fn topic_key(topic: &RegionTopic) -> Option<u64> {
        RegionState::topic_key(topic)
    }

    fn expected_topic_key(command: &Bytes) -> Option<u64> {
        RegionState::expected_topic_key(command)
    }

    fn take_changes(&mut self) -> Vec<RegionTopic> {
        self.0.take_changes()
    }

    fn problems(&self, name: &str, max_bytes: u64) -> Vec<String> {
        self.0.problems(name, max_bytes)
    }

    fn symptoms(&self, name: &str, max_bytes: u64) -> Vec<Symptom> {
        self.0.symptoms(name, max_bytes)
    }

    fn changes_after(&self, time: Timestamp, max: usize) -> Vec<String> {
        self.0.changes_after(time, max)
    }

    fn in_new_generation(&self, command: Bytes) -> Bytes {
        self.0.in_new_generation(command)
    }

    fn begin_generation(&mut self, steps: u16) {
        self.0.begin_generation(steps);
    }

    fn continue_from_backup(&mut self) {
        self.0.continue_from_backup();
    }

    fn last_revision(&self) -> u64 {
        self.0.last_revision()
    }

    fn continue_above(&mut self, revision: u64) {
        self.0.continue_above(revision);
    }

    fn encode_part(
        &self,
        progress: &mut Self::EncodeProgress,
        budget: usize,
        bytes: &mut Vec<u8>,
    ) -> bool {
        self.0.encode_part(progress, budget, bytes)
    }

    fn decode(bytes: &[u8]) -> Result<Self, SnapshotError> {
        RegionState::decode(bytes).map(Region)
    }

    fn run_table(&self) -> Option<&RunTable> {
        Some(self.runs())
    }

    fn file_backed(&self) -> Option<&dyn FileBacked> {
        Some(&self.0)
    }

    fn file_backed_mut(&mut self) -> Option<&mut dyn FileBacked> {
        Some(&mut self.0)
    }
}

#[cfg(test)]
mod tests {
    use hivemind_membership::fixture::{apply, bootstrap};

    use crate::cluster_state::ClusterState;
    use crate::groups::{AccessError, AccessRules};
    use crate::wire::access::{
        Credential, CredentialChange, CredentialId, Label, PresentedSecret, Right,
    };
    use crate::wire::codec;
    use crate::wire::event::Event;
    use crate::wire::grants::Grants;

    #[test]
    fn while_grants_are_off_only_unknown_credentials_are_refused() {
        let mut state = bootstrap();
        let known = PresentedSecret::from("known");
        let unknown = PresentedSecret::from("unknown");
        let created = CredentialChange::Created {
            id: CredentialId(4),
            credential: Credential {
                label: Label::new("ci").unwrap(),
                hash: known.hash(),
                right: None,
                grants: Grants::default(),
            },
        };
        apply(&mut state, &Event::CredentialsChanged(created));
        for are_on in [false, true] {
            apply(&mut state, &Event::GrantsSwitched { are_on });
            let mut bytes = Vec::new();
            let mut cursor = Some(Default::default());
            while let Some(at) = cursor {
                cursor = state.encode_chunk(at, 1, &mut bytes);
            }
            let decoded = codec::decode::<ClusterState, 100_000>(&bytes).unwrap();
            let node = decoded.voters().next().unwrap();
            let slice = decoded.slice_for(node).unwrap();
            let rules = AccessRules::of(&slice).for_region("eu");
            let check = |secret| {
                rules
                    .access(node, Some(secret))
                    .unwrap()
                    .check(Right::Admin, "orders")
            };
            assert_eq!(check(&known).is_ok(), !are_on);
            assert_eq!(check(&unknown), Err(AccessError::UnknownCredential));
        }
    }
}
