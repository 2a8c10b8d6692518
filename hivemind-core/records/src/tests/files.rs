//! Regions whose records are in files.

use std::collections::BTreeMap;
use std::ops::Bound::{Excluded, Included, Unbounded};
use std::time::Duration;

use hivemind_types::testing::Format;
use hivemind_types::testing::seeds::share;
use hivemind_types::time::Time;
use proptest::prelude::*;

use super::*;
use crate::model::RevisionExt as _;
use crate::storage::{AnyMap, FileError, FileId, Flush, Map, Merge, ReadError, Sizes};
use crate::stream::stored::Newest;

impl TestRegion {
    pub(super) fn with_files() -> Self {
        let mut test = TestRegion::upgraded();
        test.use_files();
        test
    }

    /// Runs jobs until there is nothing left to do, and deletes the files that are not used.
    pub(super) fn settle(&mut self) {
        self.tend();
        while self.files.jobs() > 0 {
            self.files.run_job(0);
            self.tend();
        }
        self.files.remove_unused();
    }

    pub(super) fn append(&mut self, stream: &str, numbers: std::ops::Range<u32>) {
        for number in numbers {
            self.put(stream, &format!("s{number}"), &format!("{number:0100}"));
            self.settle();
        }
    }

    pub(super) fn manifest(&self) -> Vec<u8> {
        let mut bytes = Vec::new();
        assert!(self.region.encode_manifest(&mut bytes));
        bytes
    }
}

#[test]
fn the_manifest_of_a_large_region_is_small_and_has_few_files() {
    let mut test = TestRegion::with_files();
    test.append("kv", 0..2_000);
    let whole = test.encoded();
    let manifest = test.manifest();
    assert!(
        manifest.len() * 20 < whole.len(),
        "{} of {} bytes",
        manifest.len(),
        whole.len()
    );
    assert!(
        test.region.file_ids().len() < 50,
        "{} files",
        test.region.file_ids().len()
    );
    assert_eq!(
        files_of_snapshot(&manifest).unwrap(),
        test.region.file_ids()
    );
    test.restart();
    assert!(test.encoded() == whole);
}

#[test]
fn a_small_log_keeps_the_files_of_its_flushes() {
    let mut test = TestRegion::with_files();
    test.create_log(
        "log",
        StreamConfig {
            max_records: Some(100),
            ..StreamConfig::log(None)
        },
    );
    let body = "x".repeat(200);
    let mut written = std::collections::BTreeSet::new();
    for _ in 0..500 {
        test.put("log", "a", &body);
        test.settle();
        written.extend(test.region.file_ids());
    }
    let largest = written.iter().map(|file| file.bytes).max().unwrap();
    assert!(
        largest < 2 * Sizes::TINY.memory_bytes,
        "a file of {largest} bytes is from a merge"
    );
}

#[test]
fn retention_and_deletions_free_the_files() {
    let mut test = TestRegion::with_files();
    test.create_log(
        "log",
        StreamConfig {
            max_records: Some(100),
            ..StreamConfig::log(None)
        },
    );
    test.append("log", 0..100);
    let full = test.files.bytes();
    test.append("log", 100..1_000);
    assert!(
        test.files.bytes() < 3 * full,
        "{} bytes for {full}",
        test.files.bytes()
    );
    test.apply(Operation::DeleteStream {
        stream: name("log"),
    })
    .unwrap();
    test.settle();
    assert_eq!(test.files.bytes(), 0);

    test.append("kv", 0..400);
    let full = test.files.bytes();
    test.write(
        "kv",
        (0..400)
            .filter(|number| number % 10 != 0)
            .map(|number| NewRecord::deletion(subject(&format!("s{number}"))))
            .collect(),
    )
    .unwrap();
    test.wait(3_600_000);
    test.settle();
    assert!(
        test.files.bytes() * 4 < full,
        "{} of {full} bytes",
        test.files.bytes()
    );
    assert_eq!(test.newest("kv", ">").len(), 40);
}

#[test]
fn a_clone_keeps_the_records_that_the_region_has_removed() {
    let mut test = TestRegion::with_files();
    test.create_log("log", StreamConfig::log(Some(Duration::from_secs(1))));
    test.append("log", 0..100);
    let clone = test.region.clone();
    let whole = test.encoded();
    test.wait(1_000);
    test.settle();
    assert_eq!(
        test.read("log", ">", ReadStart::After(Revision(1))),
        (Vec::new(), true)
    );
    assert!(
        TestRegion {
            region: clone,
            ..TestRegion::new()
        }
        .encoded()
            == whole
    );
}

#[test]
fn records_stay_in_memory_while_the_disk_is_full() {
    let mut test = TestRegion::with_files();
    test.files.set_capacity(Some(0));
    test.append("kv", 0..50);
    assert_eq!(
        test.region.failure(),
        Some(&FileError::Failed("the disk is full".into()))
    );
    assert_eq!((test.newest("kv", ">").len(), test.files.bytes()), (50, 0));
    test.files.set_capacity(None);
    test.now += 2_000;
    test.settle();
    assert_eq!(
        (test.region.failure(), test.newest("kv", ">").len()),
        (None, 50)
    );
    assert!(test.files.bytes() > 5_000);
}

#[test]
fn only_a_flush_that_succeeds_asks_for_a_snapshot() {
    for capacity in [None, Some(0)] {
        let mut test = TestRegion::with_files();
        test.files.set_capacity(capacity);
        test.put("kv", "a", &"x".repeat(5_000));
        assert!(!test.region.tend(Time::ZERO));
        test.files.run_job(0);
        assert_eq!(test.region.tend(Time::ZERO), capacity.is_none());
    }
}

#[test]
fn the_limit_follows_the_free_space() {
    let mut test = TestRegion::upgraded();
    assert_eq!(test.region.limit(u64::MAX), 256 << 20);
    test.use_files();
    test.files.set_capacity(Some(10 << 30));
    assert_eq!(
        (test.region.limit(u64::MAX), test.region.limit(5_000)),
        (10 << 30, 5_000)
    );
    test.files.set_capacity(Some(0));
    assert_eq!(test.region.limit(u64::MAX), 256 << 20);
}

#[test]
fn a_region_that_is_not_upgraded_writes_no_file() {
    let mut test = TestRegion::new();
    test.use_files();
    test.append("kv", 0..50);
    assert_eq!(test.files.bytes(), 0);
    let keys = test.newest("kv", ">");
    test.run_maintenance(u64::MAX);
    test.settle();
    assert!(test.files.bytes() > 5_000);
    assert_eq!(test.newest("kv", ">"), keys);
}

#[test]
fn no_flipped_bit_gives_a_wrong_answer() {
    let mut test = TestRegion::with_files();
    test.append("kv", 0..30);
    let query = Query::Newest {
        stream: name("kv"),
        filter: select(">"),
        prefix: String::new(),
        after: None,
        limit: 100,
    };
    let keys = test.ask(query.clone(), false);
    for id in test.region.file_ids() {
        for offset in (0..id.bytes).step_by(7) {
            test.files.damage(&id, offset);
            test.restart();
            match test.region.decoded_answer(&mut query.clone(), false) {
                Ok(found) => assert_eq!(found, keys),
                Err(error) => assert_eq!(error, ReadError::File(FileError::Damaged(id))),
            }
            test.files.damage(&id, offset);
        }
    }
}

#[test]
fn damage_is_found_without_a_reader_and_stays_a_problem() {
    let faults: [fn(&MemoryFiles, &FileId); 3] = [
        MemoryFiles::lose,
        |files, id| files.damage(id, 5),
        |files, id| files.set_unreadable(id, true),
    ];
    for (fault, restarts) in faults
        .into_iter()
        .flat_map(|fault| [(fault, false), (fault, true)])
    {
        let mut test = TestRegion::with_files();
        test.append("kv", 0..100);
        let newest = test.region.data.streams[&name("kv")]
            .records
            .map
            .parts()
            .last()
            .unwrap()
            .id();
        fault(&test.files, &newest);
        for step in 0..24 * 60 {
            test.now += 60_000;
            test.settle();
            if restarts && step % 30 == 2 {
                test.restart();
            }
        }
        assert!(
            test.region
                .damage("global")
                .is_some_and(|damage| damage.missing_records > 0 && damage.problem.is_some())
        );
    }
}

#[test]
fn the_lag_of_a_consumer_needs_no_pass_over_a_log() {
    let mut test = TestRegion::with_files();
    test.create_log("log", StreamConfig::log(None));
    test.append("log", 0..300);
    let start = Some(ReadStart::After(Revision(100)));
    test.apply(Operation::ConfigureConsumer {
        stream: name("log"),
        consumer: name("c"),
        config: ConsumerConfig::default(),
        start,
    })
    .unwrap();
    test.put("kv", "other", "x");
    test.append("log", 300..310);
    assert_eq!(test.region.consumers(&name("log"))[0].lag, 210);
}

#[test]
fn the_encoding_of_manifests_and_files_is_as_released() {
    check_encoding(Format::new("region-manifest", 6_u8), Rules::Sessions);
    check_encoding(
        Format::new(
            "paced-region-manifest",
            crate::state::snapshot::RECORDS_3_MANIFEST_VERSION,
        ),
        Rules::Records3,
    );
}

fn check_encoding(format: Format, rules: Rules) {
    let mut test = TestRegion {
        layout: Layout::Plain,
        ..TestRegion::new()
    };
    test.begin_rules_up_to(rules);
    test.use_files();
    for number in 0..12 {
        test.write(
            "kv",
            vec![NewRecord {
                lifetime_ms: Some(5_000),
                ..record(["a", "b", "c"][number % 3], &"x".repeat(number * 4))
            }],
        )
        .unwrap();
    }
    test.settle();
    let file = test.files.all().remove(0);
    let format = format.with::<stream::StreamManifest>("Stream");
    format
        .with_bytes("manifest", test.manifest())
        .with_bytes("file", file.read(0, file.id().bytes as usize).unwrap())
        .assert_unchanged();
}

#[derive(Clone, Debug)]
enum MapStep {
    Insert(Vec<u16>),
    Remove(u16, u16),
    /// Begins a job, or finishes it.
    Flush {
        succeeds: bool,
    },
    Merge,
    Restart,
}

fn map_step() -> impl Strategy<Value = MapStep> {
    prop_oneof![
        4 => proptest::collection::vec(0..400_u16, 1..100).prop_map(MapStep::Insert),
        3 => (0..400_u16, 1..150_u16).prop_map(|(first, count)| MapStep::Remove(first, count)),
        6 => proptest::bool::weighted(0.9).prop_map(|succeeds| MapStep::Flush { succeeds }),
        5 => Just(MapStep::Merge),
        1 => Just(MapStep::Restart),
    ]
}

proptest! {
    #![proptest_config(ProptestConfig::with_cases(share(24) as u32))]

    #[test]
    fn a_map_behaves_like_one_in_memory(steps in proptest::collection::vec((map_step(), 0..400_u16), 1..40)) {
        let key = |number: u16| (subject(&format!("k{}", number / 3)), Revision(u64::from(number % 3) << 8));
        let files = MemoryFiles::default();
        let mut map = Map::default();
        let mut model = BTreeMap::new();
        let (mut flush, mut merge): (Option<Flush>, Option<Merge>) = (None, None);
        for (value, (step, probe)) in (0..).map(Revision).zip(steps) {
            match step {
                MapStep::Insert(numbers) => numbers.into_iter().for_each(|n| assert_eq!(map.insert(key(n), value).unwrap(), model.insert(key(n), value))),
                MapStep::Remove(first, count) => (first..first + count).for_each(|n| assert_eq!(map.remove(&key(n)).unwrap(), model.remove(&key(n)))),
                MapStep::Flush { succeeds } => match flush.take() {
                    Some(flush) => map.finish_flush(succeeds.then(|| flush(&files).unwrap()).as_ref()),
                    None => flush = (map.memory() > 0).then(|| map.begin_flush(Layout::Plain)),
                },
                MapStep::Merge => match (merge.take(), map.choose_merge(Sizes::TINY).to_vec()) {
                    (Some(merge), _) => map.finish_merge(&merge),
                    (None, parts) => merge = (!parts.is_empty()).then(|| Merge::run(parts, map.has_filters(), Layout::Plain, &files).unwrap()),
                },
                MapStep::Restart => {
                    let head = std::mem::take(&mut map).head();
                    map.restore(head).unwrap();
                    map.open(&files);
                    flush = None;
                    merge = None;
                }
            }
            let (all, probe): (Vec<_>, _) = (model.clone().into_iter().collect(), key(probe));
            assert_eq!((map.len(), map.first().unwrap(), map.get(&probe).unwrap()), (all.len() as u64, all.first().cloned(), model.get(&probe).copied()));
            assert_eq!(map.up_from(Unbounded).map(Result::unwrap).collect::<Vec<_>>(), all);
            assert!(map.down_from(Unbounded).map(Result::unwrap).eq(all.into_iter().rev()));
            let end = (probe.0.clone(), Revision::MAX);
            let mut sweep = map.sweep();
            let mut listed = Vec::new();
            sweep.all_but_last(&key(0), &end, 2, &end, |key, value, _| listed.push((key, value))).unwrap();
            assert!(listed.iter().rev().map(|(key, value)| (key, value)).eq(model.range(..&end).rev().skip(2)));
            if let Some((middle, _)) = listed.get(listed.len() / 2) {
                let mut first_half = Vec::new();
                sweep.all_but_last(&key(0), &end, 2, middle, |key, value, _| first_half.push((key, value))).unwrap();
                assert_eq!(first_half, listed[..=listed.len() / 2]);
            }
            assert_eq!(sweep.count(&key(0), &end).unwrap(), model.range(..&end).count() as u64);
            for bound in [Included(probe.clone()), Excluded(probe)] {
                let owned = |(key, value): (&(Subject, Revision), &Revision)| (key.clone(), *value);
                assert!(map.up_from(bound.clone()).map(Result::unwrap).take(5).eq(model.range((bound.clone(), Unbounded)).take(5).map(owned)));
                assert!(map.down_from(bound.clone()).map(Result::unwrap).take(5).eq(model.range((Unbounded, bound)).rev().take(5).map(owned)));
            }
        }
    }
}

/// Writes a map to one file, with or without filters, and opens it as a map with another type of
/// values.
fn reopened(
    mut map: Map<Subject, Revision>,
    has_filters: bool,
    files: &MemoryFiles,
) -> Map<Subject, Newest> {
    let part = map.begin_flush(Layout::Plain)(files).unwrap();
    map.finish_flush(Some(&part));
    map.finish_merge(&Merge::run(vec![part], has_filters, Layout::Plain, files).unwrap());
    let mut opened = Map::default();
    opened.restore(map.head()).unwrap();
    opened.open(files);
    opened
}

#[test]
fn an_index_of_format_3_opens_and_filters_save_the_reads_of_missing_keys() {
    for has_filters in [false, true] {
        let files = MemoryFiles::default();
        let mut map = Map::default();
        let key = |number: u64| subject(&format!("k{number}"));
        for number in 0..200 {
            map.add(key(2 * number), Revision(2 * number));
        }
        let map = reopened(map, has_filters, &files);
        for number in 0..400 {
            assert_eq!(
                map.get(&key(number)).unwrap(),
                (number % 2 == 0).then_some(Newest {
                    revision: Revision(number),
                    size: None,
                    attributes: Default::default(),
                    checksum: None
                })
            );
        }
        // Now each read of the file fails.
        files.lose(&map.parts()[0].id());
        let reads = (0..200)
            .filter(|number| map.get(&key(2 * number + 1)).is_err())
            .count();
        assert!(
            if has_filters { reads < 20 } else { reads > 190 },
            "{reads} reads"
        );
    }
}

#[test]
fn a_failed_flush_stays_a_failure_although_another_job_succeeds() {
    let mut test = TestRegion::with_files();
    test.append("kv", 0..50);
    test.files.set_capacity(Some(0));
    test.append("kv", 50..100);
    // The next attempt starts together with a scrub, and ends before it.
    test.now += 60_000;
    test.tend();
    assert!(test.files.jobs() >= 2);
    while test.files.jobs() > 0 {
        test.files.run_job(0);
        test.tend();
        assert!(test.region.failure().is_some());
    }
}
