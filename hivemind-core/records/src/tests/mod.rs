//! Tests of a region without Raft.

mod acme_table;
mod batches;
mod capacity;
mod chunks;
mod churn;
mod clock_jumps;
mod closed_tables;
mod consumers;
mod digests;
mod effects;
mod fences;
mod files;
mod history;
mod instance_filters;
mod long_keys;
mod misplaced_blocks;
mod properties;
mod queues;
mod repairs;
mod retention;
mod retries;
mod run_blobs;
mod salvage;
mod sessions;
mod streams;
mod turn_changes;
mod wait_queues;
mod wire;

use std::sync::Arc;

use bytes::Bytes;
use hivemind_types::time::Timestamp;
use hivemind_types::wire::{codec, feature};

use super::*;
use crate::access::Access;
use crate::replicated_data::{GroupOutcome, ReplicatedData};
use crate::request::{Fetched, Operation, Page, Query, Refusal, Reply, Rules, Written};
use crate::storage::{Files, Layout, MemoryFiles};
use crate::store::FileBacked;
use crate::stream::Stream;

impl RegionState {
    /// `None`: the query must wait. Then it remembers how far it has searched.
    fn decoded_answer(
        &self,
        query: &mut Query,
        may_wait: bool,
    ) -> Result<Option<Result<Reply, Refusal>>, store::ReadError> {
        let bytes = match request::wire::is_plain(query) {
            true => self.try_answer(query, may_wait, &Access::FULL)?,
            false => {
                let encoded = request::wire::encode_query(query);
                let bytes = self.answer_later(&encoded, &Access::FULL)?;
                Some(bytes.expect("queries decode"))
            }
        };
        Ok(bytes.map(|bytes| request::wire::decode_answer(query, &bytes).expect("replies decode")))
    }

    /// The topics whose changes wake a query that waits.
    fn topics_of(&self, query: &Query) -> Vec<RegionTopic> {
        self.topics(query)
    }
}

/// A region at a time of its log.
struct TestRegion {
    region: RegionState,
    now: u64,
    /// Only used after [`TestRegion::use_files`].
    files: MemoryFiles,
    layout: Layout,
}

impl TestRegion {
    fn new() -> Self {
        TestRegion {
            region: RegionState::new(),
            now: 1_000_000,
            files: MemoryFiles::default(),
            layout: Layout::Bound,
        }
    }

    /// A region in a cluster that has all features.
    fn upgraded() -> Self {
        let mut test = TestRegion::new();
        test.run_maintenance(u64::MAX);
        test
    }

    /// A region whose snapshots and digests are those of version 0.1.5.
    fn before_job_rules() -> Self {
        let mut test = TestRegion::new();
        let has_feature = |name: &str| name != feature::V0_2_0;
        while let Some(command) = test.region.upkeep_command(u64::MAX, &has_feature) {
            test.region.apply(&command, Timestamp(test.now));
        }
        test
    }

    /// Begins the rules up to these, as the leader of an earlier version did.
    fn begin_rules_up_to(&mut self, last: Rules) {
        for rules in [Rules::Versions, Rules::Sessions, Rules::Records3] {
            if rules <= last {
                self.apply_unchecked(&Operation::BeginRules { rules })
                    .unwrap();
            }
        }
    }

    fn use_files(&mut self) {
        self.region
            .open(&(Arc::new(self.files.clone()) as Arc<dyn Files>));
        self.region.allow_repairs();
        if self.layout == Layout::Bound {
            allow_bound_files(&mut self.region);
        }
    }

    fn tend(&mut self) {
        self.region
            .tend(hivemind_types::time::Time::ZERO + std::time::Duration::from_millis(self.now));
    }

    /// Continues from a snapshot that names the files. The jobs that have not run are lost.
    fn restart(&mut self) {
        let mut bytes = Vec::new();
        if !self.region.encode_manifest(&mut bytes) {
            bytes = self.encoded();
        }
        self.files.drop_jobs();
        self.region = RegionState::decode(&bytes).expect("a manifest decodes");
        self.use_files();
    }

    /// Does what the leader does for a region with this limit.
    fn run_maintenance(&mut self, max_bytes: u64) {
        while let Some(command) = self.region.upkeep_command(max_bytes, &|_| true) {
            self.region.apply(&command, Timestamp(self.now));
        }
    }

    fn keep_versions(&mut self, stream: &str, versions: u32) -> Result<Reply, Refusal> {
        self.apply_unchecked(&Operation::KeepVersions {
            stream: name(stream),
            versions,
        })
    }

    /// Applies an operation without the checks of the leader.
    fn apply_unchecked(&mut self, operation: &Operation) -> Result<Reply, Refusal> {
        let command = request::wire::encode_operation(operation);
        decode_result(&self.region.apply(&command, Timestamp(self.now)))
    }

    /// The keys of the table `kv` at a revision, read in pages of two. `None`: the history does not
    /// reach back that far.
    fn keys_at(&self, revision: Revision) -> Option<Vec<Arc<Record>>> {
        let mut found: Vec<Arc<Record>> = Vec::new();
        loop {
            let after = found.last().map(|record| record.subject.clone());
            let query = Query::Newest {
                stream: name(DEFAULT_TABLE),
                filter: select(">"),
                prefix: String::new(),
                after,
                limit: 2,
            };
            let query = Box::new(query);
            let answer = self.ask(Query::At { revision, query }, false);
            let Some(Ok(Reply::Page(Page {
                records,
                through,
                has_gap,
                has_more,
            }))) = answer
            else {
                panic!("{answer:?}")
            };
            assert_eq!(through, revision);
            found.extend(records);
            if !has_more {
                return (!has_gap).then_some(found);
            }
        }
    }

    /// Checks an operation as the leader does, and applies it unless that refuses it.
    fn apply(&mut self, operation: Operation) -> Result<Reply, Refusal> {
        let command = request::wire::encode_operation(&operation);
        match self.region.check(&command, u64::MAX, &Access::FULL) {
            Err(GroupOutcome::Denied { result }) => return decode_result(&result),
            checked => assert!(
                checked.is_ok() || operation.needed_right() == request::NeededRight::Leader,
                "{checked:?}"
            ),
        }
        let result = self.region.apply(&command, Timestamp(self.now));
        self.region.data.streams.debug_assert_invariants();
        decode_result(&result)
    }

    /// Lets time pass, and does what the leader does.
    fn wait(&mut self, ms: u64) {
        self.now += ms;
        if let Some(command) = self.region.due_command(Timestamp(self.now)) {
            self.region.apply(&command, Timestamp(self.now));
        }
        assert_eq!(
            self.region.due_command(Timestamp(self.now)),
            None,
            "everything that was due is done"
        );
    }

    fn write(&mut self, stream: &str, records: Vec<NewRecord>) -> Result<Reply, Refusal> {
        self.apply(Operation::Write {
            stream: name(stream),
            records: records.into(),
            author: "test".into(),
            batch: None,
        })
    }

    /// Writes one record. Returns its revision.
    fn put(&mut self, stream: &str, subject: &str, body: &str) -> Revision {
        match self.write(stream, vec![record(subject, body)]) {
            Ok(Reply::Written(Written { first, count: 1 })) => first,
            result => panic!("{result:?}"),
        }
    }

    fn create_log(&mut self, stream: &str, config: StreamConfig) {
        assert_eq!(
            self.apply(Operation::ConfigureStream {
                stream: name(stream),
                config,
                is_new: true
            }),
            Ok(Reply::Done)
        );
    }

    fn ask(&self, mut query: Query, may_wait: bool) -> Option<Result<Reply, Refusal>> {
        self.region.decoded_answer(&mut query, may_wait).unwrap()
    }

    /// The records after a position as `subject=body`, and whether there is a gap.
    fn read(&self, stream: &str, filter: &str, from: ReadStart) -> (Vec<String>, bool) {
        let query = Query::Records {
            stream: name(stream),
            filter: select(filter),
            from,
            limit: 1000,
            wait: false,
        };
        match self.ask(query, false) {
            Some(Ok(Reply::Page(Page {
                records, has_gap, ..
            }))) => (records.iter().map(|record| text(record)).collect(), has_gap),
            answer => panic!("{answer:?}"),
        }
    }

    /// The newest records.
    fn newest(&self, stream: &str, filter: &str) -> Vec<String> {
        let query = Query::Newest {
            stream: name(stream),
            filter: select(filter),
            prefix: String::new(),
            after: None,
            limit: 1000,
        };
        match self.ask(query, false) {
            Some(Ok(Reply::Page(Page { records, .. }))) => {
                records.iter().map(|record| text(record)).collect()
            }
            answer => panic!("{answer:?}"),
        }
    }

    fn encoded(&self) -> Vec<u8> {
        let mut bytes = Vec::new();
        assert!(self.region.encode_part(&mut None, usize::MAX, &mut bytes));
        bytes
    }

    /// Encodes the region in small parts, and decodes it again.
    fn reload(&mut self) {
        let mut progress = Default::default();
        let mut bytes = Vec::new();
        while !self.region.encode_part(&mut progress, 100, &mut bytes) {}
        let region = RegionState::decode(&bytes).expect("a snapshot decodes");
        let mut progress = Default::default();
        let mut again = Vec::new();
        assert!(region.encode_part(&mut progress, usize::MAX, &mut again));
        assert!(bytes == again, "a decoded region is the same");
        assert_eq!(
            (region.bytes(), consumer_bytes(&region)),
            (self.region.bytes(), consumer_bytes(&self.region))
        );
        assert_eq!(
            Digester::digest_now(&region),
            Digester::digest_now(&self.region)
        );
        self.region = region;
    }
}

fn decode_result(bytes: &[u8]) -> Result<Reply, Refusal> {
    assert!(bytes.len() <= 4096, "voters remember at most 4 KiB");
    request::wire::decode_result(bytes).expect("results decode")
}

fn consumer_bytes(region: &RegionState) -> u64 {
    region
        .data
        .streams
        .values()
        .map(Stream::consumer_bytes)
        .sum()
}

fn name(text: &str) -> StreamName {
    StreamName::new(text).expect("a valid name")
}

fn subject(text: &str) -> Subject {
    Subject::new(text).expect("a valid subject")
}

fn select(text: &str) -> SubjectFilter {
    SubjectFilter::new(text).expect("a valid filter")
}

fn record(about: &str, body: &str) -> NewRecord {
    NewRecord::new(subject(about), body.as_bytes().to_vec().into())
}

fn text(record: &Record) -> String {
    match record.is_deletion {
        true => format!("{} deleted", record.subject),
        false => format!(
            "{}={}",
            record.subject,
            String::from_utf8_lossy(&record.body)
        ),
    }
}

fn problems_of(region: &RegionState, name: &str, max_bytes: u64) -> Vec<String> {
    let symptoms = region.symptoms(name, max_bytes).into_iter();
    symptoms.map(|symptom| symptom.message).collect()
}
