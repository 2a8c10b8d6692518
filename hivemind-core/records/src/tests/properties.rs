//! Any sequence of commands, on a region that uses files and is reloaded from a snapshot now and
//! then, and on a plain region. Both must give the same responses, and keep what the design
//! promises about limits, tables and consumers.

use std::collections::{BTreeMap, BTreeSet};

use proptest::prelude::*;

use hivemind_types::testing::seeds::share;

use super::*;
use crate::request::wire;

const TABLE: &str = DEFAULT_TABLE;
const LOG: &str = "log";
const CONSUMER: &str = "billing";
const SUBJECTS: [&str; 4] = ["a", "b", "eu", "us"];
const READERS: [&str; 3] = ["reader1", "reader2", "reader3"];
/// The timeout of the consumer in milliseconds.
const ACK_TIMEOUT: u64 = 1_000;

/// The maximum number of records that the readers have.
const MAX_PENDING: u32 = 8;

#[derive(Clone, Debug)]
enum Step {
    /// Writes to the table: the subject, the kind of change, and which revision is expected.
    Change {
        subject: usize,
        change: Change,
        expected: Expected,
    },
    /// Appends records to the log.
    Append {
        subjects: Vec<usize>,
    },
    /// Gives the newest record of a subject a new TTL.
    Renew {
        subject: usize,
        lifetime_ms: u64,
    },
    /// Changes the limits of the table or of the log.
    Limit {
        of_table: bool,
        max_records: Option<u64>,
        max_bytes: Option<u64>,
        max_age_ms: Option<u64>,
    },
    /// A reader settles some of the records that it has, and gets new ones.
    Fetch {
        reader: usize,
        settled: Vec<Settlement>,
        max: u16,
    },
    /// The consumer starts again after a record.
    Seek {
        back: u64,
    },
    Wait {
        ms: u64,
    },
    /// For this time, the region has no leader.
    LoseLeader {
        ms: u64,
    },
    Reload,
    /// Reloads from a manifest.
    Restart,
    /// The job at this place of the queue ends.
    EndJob {
        place: usize,
    },
    /// The cluster has all features, and the region has this limit.
    Maintenance {
        max_bytes: u64,
    },
    KeepVersions {
        versions: u32,
    },
}

#[derive(Clone, Copy, Debug)]
enum Change {
    Put,
    PutWithLifetime,
    Delete,
}

#[derive(Clone, Copy, Debug)]
enum Expected {
    Anything,
    Newest,
    Nothing,
}

fn settlement() -> impl Strategy<Value = Settlement> {
    prop_oneof![
        4 => Just(Settlement::Done),
        2 => (0..2_000_u64).prop_map(|retry_after_ms| Settlement::Failed { retry_after_ms }),
        1 => Just(Settlement::Returned),
    ]
}

fn step() -> impl Strategy<Value = Step> {
    let change = prop_oneof![3 => Just(Change::Put), 1 => Just(Change::PutWithLifetime), 2 => Just(Change::Delete)];
    let expected = prop_oneof![3 => Just(Expected::Anything), 1 => Just(Expected::Newest), 1 => Just(Expected::Nothing)];
    let limit = |max: u64| proptest::option::of(1..max);
    prop_oneof![
        6 => (0..SUBJECTS.len(), change, expected).prop_map(|(subject, change, expected)| Step::Change { subject, change, expected }),
        6 => proptest::collection::vec(0..SUBJECTS.len(), 1..5).prop_map(|subjects| Step::Append { subjects }),
        1 => (0..SUBJECTS.len(), 1..5_000_u64).prop_map(|(subject, lifetime_ms)| Step::Renew { subject, lifetime_ms }),
        1 => (any::<bool>(), limit(10), limit(1_000), limit(5_000)).prop_map(|(of_table, max_records, max_bytes, max_age_ms)| {
            Step::Limit { of_table, max_records, max_bytes, max_age_ms }
        }),
        10 => (0..READERS.len(), proptest::collection::vec(settlement(), 0..4), 0..5_u16)
            .prop_map(|(reader, settled, max)| Step::Fetch { reader, settled, max }),
        1 => (0..10_u64).prop_map(|back| Step::Seek { back }),
        3 => (0..1_500_u64).prop_map(|ms| Step::Wait { ms }),
        1 => (0..5_000_u64).prop_map(|ms| Step::LoseLeader { ms }),
        1 => Just(Step::Reload),
        2 => Just(Step::Restart),
        10 => (0..3_usize).prop_map(|place| Step::EndJob { place }),
        2 => (500..10_000_u64).prop_map(|max_bytes| Step::Maintenance { max_bytes }),
        1 => (0..4_u32).prop_map(|versions| Step::KeepVersions { versions }),
    ]
}

/// What readers of the consumer have, as they see it.
#[derive(Default)]
struct Readers {
    /// For each reader: its records, with their subjects and the ends of their timeouts.
    held: [BTreeMap<Revision, (Subject, u64)>; READERS.len()],
    /// The records that a reader has processed since the consumer started.
    done: BTreeSet<Revision>,
    /// The records that were on the list of failures.
    failed: BTreeSet<Revision>,
    /// The consumer started after this revision.
    start: Revision,
}

impl RegionState {
    /// The records that a new reader of the consumer gets.
    fn apply_fetch(mut self) -> Vec<Delivery> {
        let fetch = Operation::Fetch {
            stream: name(LOG),
            consumer: name(CONSUMER),
            reader: "new".into(),
            settled: Vec::new(),
            max: 1,
            with_records: false,
        };
        let Ok(Reply::Fetched(Fetched { deliveries, .. })) =
            decode_result(&self.apply(&wire::encode_operation(&fetch), self.data.last_time))
        else {
            panic!("no consumer")
        };
        deliveries
    }
}

/// The same commands in two regions, and what they must contain.
struct Comparison {
    reloaded: TestRegion,
    plain: TestRegion,
    table: BTreeMap<&'static str, Revision>,
    /// The former values of `table`.
    states: BTreeMap<Revision, Vec<Revision>>,
    /// The filter of the consumer, and the records that it has to get.
    filter: SubjectFilter,
    wanted: BTreeSet<Revision>,
    readers: Readers,
}

impl Comparison {
    fn new(filter: &str) -> Self {
        let reloaded = TestRegion::new();
        let plain = TestRegion::new();
        let filter = select(filter);
        let (table, states, wanted, readers) = Default::default();
        let mut comparison = Comparison {
            reloaded,
            plain,
            table,
            states,
            filter,
            wanted,
            readers,
        };
        comparison.reloaded.use_files();
        comparison
            .apply(Operation::ConfigureStream {
                stream: name(LOG),
                config: StreamConfig::log(None),
                is_new: true,
            })
            .unwrap();
        comparison.configure_consumer(None);
        comparison
    }

    fn apply(&mut self, operation: Operation) -> Result<Reply, Refusal> {
        let result = self.plain.apply(operation.clone());
        assert_eq!(self.reloaded.apply(operation), result);
        result
    }

    fn configure_consumer(&mut self, start: Option<ReadStart>) {
        let config = ConsumerConfig {
            ack_timeout_ms: ACK_TIMEOUT,
            max_attempts: 3,
            max_pending: MAX_PENDING,
            ..ConsumerConfig::default()
        };
        let config = ConsumerConfig {
            filter: self.filter.clone(),
            ..config
        };
        self.apply(Operation::ConfigureConsumer {
            stream: name(LOG),
            consumer: name(CONSUMER),
            config,
            start,
        })
        .unwrap();
    }

    /// The queries that must wait now, with their topics.
    fn waiting_queries(&self) -> Vec<(Query, Vec<RegionTopic>)> {
        let records = |stream: &str, filter: &str| Query::Records {
            stream: name(stream),
            filter: select(filter),
            from: ReadStart::After(self.plain.region.revision()),
            limit: 1,
            wait: true,
        };
        let consumer = Query::ConsumerReady {
            stream: name(LOG),
            consumer: name(CONSUMER),
            scan: ConsumerScan::default(),
        };
        let mut queries = vec![
            records(TABLE, "a"),
            records(TABLE, "b eu"),
            records(TABLE, ">"),
            records(LOG, "*"),
            records(LOG, "us"),
            consumer,
        ];
        queries.retain_mut(|query| {
            self.plain
                .region
                .decoded_answer(query, true)
                .unwrap()
                .is_none()
        });
        queries
            .into_iter()
            .map(|query| (query.clone(), self.plain.region.topics_of(&query)))
            .collect()
    }

    fn run(&mut self, step: Step) {
        self.plain.region.take_changes();
        let waiting = self.waiting_queries();
        self.apply_step(step);
        self.reloaded.tend();
        self.reloaded.files.remove_unused();
        let changes = self.plain.region.take_changes();
        for (mut query, _) in waiting
            .into_iter()
            .filter(|(_, topics)| !topics.iter().any(|topic| changes.contains(topic)))
        {
            match self.plain.region.decoded_answer(&mut query, true).unwrap() {
                None => {}
                // Records that nobody wants wake nobody. A reader of a consumer that is not caught
                // up passes them after its timeout.
                Some(Ok(Reply::Page(Page {
                    records,
                    has_gap: true,
                    ..
                }))) if records.is_empty() => {}
                Some(Ok(Reply::Ready(_))) if self.plain.region.clone().apply_fetch().is_empty() => {
                }
                Some(answer) => panic!("{query:?} would wait, but has the answer {answer:?}"),
            }
        }
        self.check_limits();
        self.check_table();
        self.check_consumer();
    }

    fn apply_step(&mut self, step: Step) {
        match step {
            Step::Change {
                subject,
                change,
                expected,
            } => self.change(SUBJECTS[subject], change, expected),
            Step::Append { subjects } => {
                let records: Vec<_> = subjects
                    .iter()
                    .map(|&subject| record(SUBJECTS[subject], "x"))
                    .collect();
                let write = Operation::Write {
                    stream: name(LOG),
                    records: records.clone().into(),
                    author: "test".into(),
                    batch: None,
                };
                if let Ok(Reply::Written(Written { first, .. })) = self.apply(write) {
                    let wanted = records
                        .iter()
                        .zip(first.0..)
                        .filter(|(record, _)| self.filter.matches(&record.subject, '.'));
                    self.wanted
                        .extend(wanted.map(|(_, revision)| Revision(revision)));
                }
            }
            Step::Renew {
                subject,
                lifetime_ms,
            } => {
                let about = SUBJECTS[subject];
                let revision = self.newest(SUBJECTS[subject]);
                // It is refused if the key does not exist.
                _ = self.apply(Operation::Renew {
                    stream: name(TABLE),
                    subject: super::subject(about),
                    revision,
                    lifetime_ms,
                });
            }
            Step::Limit {
                of_table,
                max_records,
                max_bytes,
                max_age_ms,
            } => {
                let stream = name(if of_table { TABLE } else { LOG });
                let config = StreamConfig {
                    is_table: of_table,
                    max_age_ms,
                    max_records,
                    max_bytes,
                };
                _ = self.apply(Operation::ConfigureStream {
                    stream,
                    config,
                    is_new: false,
                });
            }
            Step::Fetch {
                reader,
                settled,
                max,
            } => self.fetch(reader, &settled, max),
            Step::Seek { back } => {
                let start = Revision(self.plain.region.revision().0.saturating_sub(back));
                self.configure_consumer(Some(ReadStart::After(start)));
                self.readers = Readers {
                    start,
                    ..Readers::default()
                };
                self.wanted.retain(|revision| {
                    self.plain
                        .region
                        .data
                        .streams
                        .find(&name(LOG))
                        .unwrap()
                        .records
                        .get(*revision)
                        .unwrap()
                        .is_some()
                });
            }
            Step::Wait { ms } => {
                self.plain.wait(ms);
                self.reloaded.wait(ms);
            }
            Step::LoseLeader { ms } => self.lose_leader(ms),
            Step::Reload => {
                self.reloaded.reload();
                self.reloaded.use_files();
            }
            Step::Restart => self.reloaded.restart(),
            Step::EndJob { place } => self
                .reloaded
                .files
                .run_job(place % self.reloaded.files.jobs().max(1)),
            Step::Maintenance { max_bytes } => [&mut self.plain, &mut self.reloaded]
                .into_iter()
                .for_each(|test| test.run_maintenance(max_bytes)),
            Step::KeepVersions { versions } => {
                let upgraded = [&mut self.plain, &mut self.reloaded]
                    .into_iter()
                    .filter(|test| test.region.data.streams.rules() > Rules::First);
                for test in upgraded {
                    _ = test.keep_versions(TABLE, versions);
                }
            }
        }
    }

    fn newest(&self, about: &str) -> Revision {
        self.table.get(about).copied().unwrap_or_default()
    }

    fn change(&mut self, about: &'static str, change: Change, expected: Expected) {
        let expected = match expected {
            Expected::Anything => None,
            Expected::Newest => Some(self.newest(about)),
            Expected::Nothing => Some(Revision(0)),
        };
        let is_expected = expected.is_none_or(|expected| expected == self.newest(about));
        let new = match change {
            Change::Put => record(about, "value"),
            Change::PutWithLifetime => NewRecord {
                lifetime_ms: Some(1_500),
                ..record(about, "value")
            },
            Change::Delete => NewRecord::deletion(subject(about)),
        };
        let records = vec![NewRecord { expected, ..new }];
        match self.apply(Operation::Write {
            stream: name(TABLE),
            records: records.into(),
            author: "test".into(),
            batch: None,
        }) {
            Ok(Reply::Written(Written { first, count })) => {
                assert!(is_expected);
                assert_eq!(
                    count == 0,
                    matches!(change, Change::Delete) && self.newest(about) == Revision(0)
                );
                match change {
                    Change::Put | Change::PutWithLifetime => drop(self.table.insert(about, first)),
                    Change::Delete => drop(self.table.remove(about)),
                }
            }
            Err(Refusal::Conflict { found, .. }) => {
                assert!(!is_expected);
                assert_eq!(found, self.newest(about));
            }
            result => panic!("{result:?}"),
        }
    }

    /// The time without a leader does not count for TTLs, and for the timeouts of the consumer.
    fn lose_leader(&mut self, ms: u64) {
        let newest = |region: &TestRegion| region.newest(TABLE, ">");
        let before = newest(&self.plain);
        (self.plain.now, self.reloaded.now) = (self.plain.now + ms, self.reloaded.now + ms);
        self.apply(Operation::BeginTerm {}).unwrap();
        for (_, until) in self.readers.held.iter_mut().flat_map(BTreeMap::values_mut) {
            *until += ms;
        }
        self.plain.wait(0);
        self.reloaded.wait(0);
        assert_eq!(newest(&self.plain), before);
    }

    /// TTLs end only when time passes, and the table has the newest record of each subject.
    fn check_table(&mut self) {
        let query = Query::Newest {
            stream: name(TABLE),
            filter: select(">"),
            prefix: String::new(),
            after: None,
            limit: 100,
        };
        let answer = self.plain.ask(query.clone(), false);
        assert_eq!(self.reloaded.ask(query, false), answer);
        let Some(Ok(Reply::Page(Page { records, .. }))) = answer else {
            panic!("{answer:?}")
        };
        let now = Timestamp(self.plain.now);
        assert!(
            records
                .iter()
                .all(|found| found.expires.is_none_or(|end| end > now) && !found.is_deletion)
        );
        let found: BTreeMap<&str, Revision> = records
            .iter()
            .map(|found| (found.subject.as_str(), found.revision))
            .collect();
        assert!(
            found
                .iter()
                .all(|(about, revision)| self.newest(about) == *revision)
        );
        self.table.retain(|about, _| found.contains_key(about));
        self.states.insert(
            self.plain.region.revision(),
            self.table.values().copied().collect(),
        );
        for (revision, state) in self.states.iter().rev().step_by(5) {
            let found = self.plain.keys_at(*revision);
            assert!(
                self.plain.region.data.streams.rules() == Rules::First
                    || self.reloaded.keys_at(*revision) == found
            );
            let found = found.map(|records| {
                records
                    .iter()
                    .map(|found| found.revision)
                    .collect::<Vec<_>>()
            });
            assert!(
                found
                    .as_ref()
                    .map_or(*revision < self.plain.region.revision(), |found| found
                        == state),
                "{revision}: {found:?}"
            );
        }
        assert!(self.plain.encoded() == self.reloaded.encoded());
    }

    fn check_limits(&self) {
        let region = &self.plain.region;
        assert_eq!(region.revision(), self.reloaded.region.revision());
        for (name, stream) in region.data.streams.iter() {
            let status = |region: &RegionState| {
                region
                    .decoded_answer(
                        &mut Query::Consumers {
                            stream: name.clone(),
                        },
                        false,
                    )
                    .unwrap()
            };
            assert_eq!(status(region), status(&self.reloaded.region));
            let all = Query::Records {
                stream: name.clone(),
                filter: select(">"),
                from: ReadStart::Oldest,
                limit: 1000,
                wait: false,
            };
            let Some(Ok(Reply::Page(Page {
                records, through, ..
            }))) = region.decoded_answer(&mut all.clone(), false).unwrap()
            else {
                panic!("no answer")
            };
            assert_eq!(through, region.revision());
            for filter in ["a", "b eu"] {
                assert_eq!(
                    self.reloaded.read(name.as_str(), filter, ReadStart::Oldest),
                    self.plain.read(name.as_str(), filter, ReadStart::Oldest)
                );
            }
            assert!(records.is_sorted_by(|one, next| one.revision < next.revision));
            let removable: Vec<_> = if stream.config.is_table {
                // Each key may keep its last versions beyond the limits.
                let newer = |found: &Record| {
                    records
                        .iter()
                        .filter(|other| {
                            other.subject == found.subject && other.revision > found.revision
                        })
                        .count()
                };
                let is_kept = |found: &Record| {
                    self.table.contains_key(found.subject.as_str())
                        && newer(found) <= stream.versions() as usize
                };
                let is_deleted = |found: &Record| !self.table.contains_key(found.subject.as_str());
                let is_passed = |found: &Record| {
                    stream
                        .history
                        .recent_entries()
                        .next()
                        .is_none_or(|oldest| found.revision < oldest.unwrap().replaced.revision)
                };
                records
                    .iter()
                    .filter(|found| {
                        !is_kept(found)
                            && !(stream.versions() > 0 && (is_deleted(found) || is_passed(found)))
                    })
                    .collect()
            } else {
                records.iter().collect()
            };
            assert!(
                stream
                    .config
                    .max_records
                    .is_none_or(|limit| removable.len() as u64 <= limit)
            );
            assert!(stream.config.max_bytes.is_none_or(|limit| {
                removable.iter().map(|found| found.size()).sum::<u64>() <= limit
            }));
            if !stream.config.is_table {
                let is_young = |found: &Record, age: u64| found.time.0 + age > self.plain.now;
                assert!(
                    stream
                        .config
                        .max_age_ms
                        .is_none_or(|age| records.iter().all(|found| is_young(found, age)))
                );
            }
        }
    }

    fn fetch(&mut self, reader: usize, settled: &[Settlement], max: u16) {
        let held: Vec<Revision> = self.readers.held[reader].keys().copied().collect();
        let settled: Vec<(Revision, Settlement)> =
            held.into_iter().zip(settled.iter().copied()).collect();
        for (revision, settlement) in &settled {
            self.readers.held[reader].remove(revision);
            if *settlement == Settlement::Done {
                self.readers.done.insert(*revision);
            }
        }
        let stream = name(LOG);
        let consumer = name(CONSUMER);
        let reader_name = Arc::from(READERS[reader]);
        let result = self.apply(Operation::Fetch {
            stream,
            consumer,
            reader: reader_name,
            settled,
            max,
            with_records: false,
        });
        let Ok(Reply::Fetched(Fetched { deliveries, .. })) = result else {
            panic!("{result:?}")
        };
        assert!(deliveries.len() <= usize::from(max));
        assert!(deliveries.is_sorted_by(|one, next| one.revision < next.revision));
        let now = self.plain.now;
        for Delivery { revision, attempt } in deliveries {
            assert!((1..=3).contains(&attempt) && revision > self.readers.start);
            let about = self
                .plain
                .region
                .data
                .streams
                .find(&name(LOG))
                .unwrap()
                .records
                .get(revision)
                .unwrap()
                .expect("it exists")
                .head
                .subject
                .clone();
            for (other, held) in self
                .readers
                .held
                .iter()
                .enumerate()
                .filter(|(other, _)| *other != reader)
            {
                let is_held = held
                    .iter()
                    .any(|(_, (subject, until))| *subject == about && *until > now);
                assert!(
                    !is_held,
                    "{} got {revision} about {about}, but {} has a record about it",
                    READERS[reader], READERS[other]
                );
            }
            self.readers.held[reader].insert(revision, (about, now + ACK_TIMEOUT));
        }
    }

    /// A consumer does not pass a record that is neither processed nor failed, unless the limits of
    /// the stream removed it, and it reports a gap.
    fn check_consumer(&mut self) {
        let Some(Ok(Reply::Consumers(consumers))) = self
            .plain
            .ask(Query::Consumers { stream: name(LOG) }, false)
        else {
            panic!("no answer")
        };
        let ConsumerStatus { floor, gaps, .. } = &consumers[0];
        let failed = self.plain.ask(
            Query::FailedRecords {
                stream: name(LOG),
                consumer: name(CONSUMER),
            },
            false,
        );
        let Some(Ok(Reply::FailedRecords(failed))) = failed else {
            panic!("{failed:?}")
        };
        let held = self.readers.held.iter().flat_map(BTreeMap::values);
        let held = held.filter(|(_, until)| *until > self.plain.now).count();
        assert!(held <= MAX_PENDING as usize, "readers have {held} records");
        self.readers
            .failed
            .extend(failed.iter().map(|found| found.revision));
        let stream = self.plain.region.data.streams.find(&name(LOG)).unwrap();
        let is_settled = |revision: &Revision| {
            self.readers.done.contains(revision) || self.readers.failed.contains(revision)
        };
        let passed = self
            .wanted
            .iter()
            .copied()
            .filter(|revision| *revision > self.readers.start && revision <= floor);
        let passed = passed
            .filter(|revision| *gaps == 0 || stream.records.get(*revision).unwrap().is_some());
        assert_eq!(
            passed
                .filter(|revision| !is_settled(revision))
                .collect::<Vec<_>>(),
            [],
            "the floor is {floor}"
        );
    }
}

proptest! {
    #![proptest_config(ProptestConfig::with_cases(share(128) as u32))]

    #[test]
    fn a_reloaded_region_gives_the_same_answers_and_keeps_its_promises(steps in proptest::collection::vec(step(), 1..100), filter in ">|a|b eu") {
        let mut comparison = Comparison::new(&filter);
        for step in steps { comparison.run(step); }
        assert_eq!(Digester::digest_now(&comparison.reloaded.region), Digester::digest_now(&comparison.plain.region));
    }
}
