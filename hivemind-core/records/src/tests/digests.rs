//! The digest of a region shows each difference of content, and nothing else.

use hivemind_types::rng::Rng;

use super::repairs::{voters, work};
use super::*;
use crate::model::{RangeSums, RevisionSetExt as _};
use crate::state::digest::RegionScan;
use crate::{Agreement, ContentDigest, Difference, Digester, distrust_records};

fn compare(one: &RegionState, other: &RegionState) -> Agreement {
    Digester::digest_now(one).compare(&Digester::digest_now(other))
}

fn difference(one: &RegionState, other: &RegionState) -> Difference {
    match compare(one, other) {
        Agreement::Different(difference) => difference,
        agreement => panic!("{agreement:?}"),
    }
}

#[test]
fn a_digest_depends_neither_on_files_nor_on_its_steps_nor_on_later_writes() {
    let mut rng = Rng::new(1);
    let [mut one, mut other] = voters();
    work(&mut [&mut one, &mut other], 150, &mut rng);
    other.reload();
    let expected = Digester::digest_now(&other.region);
    assert!(expected.is_complete());

    let mut scan = RegionScan::new(one.region.data.clone());
    let mut digester = Digester::new(&one.region);
    assert_eq!(digester.poll(), None, "only a job reads");
    work(&mut [&mut one], 50, &mut rng);
    one.settle();
    assert_eq!(digester.poll(), Some(&expected));
    assert!(
        matches!(digester.progress(), (done, all) if done == all && all > other.region.bytes())
    );

    let steps = (0..10_000).position(|_| {
        scan.advance(1);
        scan.digest().is_some()
    });
    assert!(steps > Some(100), "each step reads one entry");
    assert_eq!(scan.digest(), Some(&expected));
}

#[test]
fn a_change_of_any_map_is_a_difference() {
    let [mut test] = voters();
    work(&mut [&mut test], 100, &mut Rng::new(2));
    for place in 0..6 {
        let mut changed = test.region.clone();
        let map = changed
            .data
            .streams
            .uncounted_mut()
            .map_mut(&(name("kv"), place))
            .unwrap();
        let part = map.parts().first().cloned().unwrap_or_else(|| {
            let part = map.begin_flush(test.layout)(&test.files).unwrap();
            map.finish_flush(Some(&part));
            part
        });
        map.add_part(part);
        let found = difference(&test.region, &changed);
        assert!(found.streams.keys().eq([&name("kv")]));
        assert_eq!(found.is_only_in_records, place == 0);
    }
}

#[test]
fn a_change_that_writes_no_record_is_a_difference() {
    let changes: [fn(&mut TestRegion); 6] = [
        |test| _ = test.keep_versions("kv", 7),
        |test| test.create_log("other", StreamConfig::log(None)),
        |test| {
            _ = test.apply(Operation::Renew {
                stream: name("kv"),
                subject: subject("a"),
                revision: Revision(1),
                lifetime_ms: 9,
            })
        },
        |test| {
            let config = ConsumerConfig::default();
            test.apply(Operation::ConfigureConsumer {
                stream: name("log"),
                consumer: name("c"),
                config,
                start: None,
            })
            .unwrap();
        },
        |test| test.region.data.batches.insert(1, (Revision(1), 1)),
        |test| {
            test.region
                .data
                .receipts
                .keep_whole_result(b"result", vec![1], Timestamp(test.now))
        },
    ];
    for change in changes {
        let [mut test] = voters();
        test.put("kv", "a", "1");
        let before = test.region.clone();
        change(&mut test);
        let found = difference(&before, &test.region);
        assert!(
            !distrust_records(&mut test.region, &found),
            "any command may depend on it"
        );
    }
}

#[test]
fn what_cannot_be_read_is_no_difference() {
    let [mut test] = voters();
    work(&mut [&mut test], 80, &mut Rng::new(3));
    for id in test.region.file_ids() {
        let mut damaged = TestRegion {
            region: test.region.clone(),
            files: test.files.copy(),
            ..TestRegion::new()
        };
        damaged.files.lose(&id);
        damaged.restart();
        assert_eq!(compare(&test.region, &damaged.region), Agreement::Unknown);
        damaged.settle();
        let expected = if damaged.region.is_damaged() {
            Agreement::Unknown
        } else {
            Agreement::Equal
        };
        assert_eq!(compare(&test.region, &damaged.region), expected);
    }
}

#[test]
fn a_copy_refuses_only_the_records_that_differ_and_keeps_them() {
    let [mut wrong] = voters();
    wrong.append("kv", 0..20);
    let right = wrong.region.clone();
    assert!(wrong.region.falsify_record(&name("kv"), Revision(5)));
    let content = wrong.encoded();
    let found = difference(&wrong.region, &right);
    assert!(distrust_records(&mut wrong.region, &found));
    assert!(wrong.encoded() == content);

    wrong.put("kv", "new", "1");
    let is_refused = |revision: &u64| {
        wrong
            .region
            .decoded_answer(
                &mut Query::Exact {
                    stream: name("kv"),
                    revisions: vec![Revision(*revision)],
                },
                false,
            )
            .is_err()
    };
    assert_eq!((1..=21).filter(is_refused).collect::<Vec<_>>(), [5]);
    let mut all = Query::Records {
        stream: name("kv"),
        filter: select(">"),
        from: ReadStart::Oldest,
        limit: 100,
        wait: false,
    };
    assert!(wrong.region.decoded_answer(&mut all, false).is_err());

    let mut wrong_elsewhere = right.clone();
    assert!(wrong_elsewhere.falsify_record(&name("kv"), Revision(9)));
    assert!(
        Digester::digest_now(&right).agrees_on(&Digester::digest_now(&wrong_elsewhere), &found)
    );
    assert!(!Digester::digest_now(&right).agrees_on(&Digester::digest_now(&wrong.region), &found));
}

#[test]
fn ranges_are_few_and_stay_narrow_across_a_jump_of_the_revisions() {
    let sums = |max_ranges, wrong| {
        let mut sums = RangeSums::default();
        for revision in (0..512).chain((1 << 40)..(1 << 40) + 512) {
            sums.add(
                Revision(revision),
                u64::from(Some(revision) == wrong),
                max_ranges,
            );
        }
        sums
    };
    assert!(sums(16, None).differences(&sums(64, None)).is_empty());
    assert_eq!(
        RevisionSet::from_iter(sums(16, None).differences(&sums(64, Some(70)))),
        RevisionSet::of(Revision(64)..=Revision(127))
    );
}

/// If this fails, the same content has got another digest: raise the version of the digest.
#[test]
fn the_encoding_of_content_in_a_digest_is_that_of_its_version() {
    let [mut test] = super::repairs::voters_from(TestRegion::before_job_rules);
    work(&mut [&mut test], 40, &mut Rng::new(4));
    let format = hivemind_types::testing::Format::new("content-digest", ContentDigest::VERSION);
    format
        .with::<ContentDigest>("Digest")
        .with_bytes("sample", codec::encode(&Digester::digest_now(&test.region)))
        .assert_unchanged();
}
