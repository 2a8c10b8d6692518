//! Disks that return the wrong blocks, with correct checksums.

use hivemind_types::testing::Format;

use super::*;
use crate::state::file_identities::{self, FileIdentities};
use crate::storage::{FileId, Merge, Part};
use crate::{assume_intact_files, keys_with_wrong_values};

const LAYOUTS: [Layout; 2] = [Layout::Plain, Layout::Bound];
const RECORDS: usize = 40;
/// Such a body is outside its block.
const BODY_BYTES: usize = 40;
const RECORDS_PER_LEAF: u64 = 3;

/// One stream, with one file of records and one of subjects. Two samples with different letters
/// have all their extents at the same places.
struct Sample {
    test: TestRegion,
    stream: &'static str,
    written: Vec<u8>,
}

impl Sample {
    fn new(layout: Layout, stream: &'static str, letter: &str) -> Self {
        let mut test = TestRegion {
            layout,
            ..TestRegion::before_job_rules()
        };
        test.use_files();
        test.create_log("log", StreamConfig::log(None));
        let new = |number| {
            record(
                &format!("k{number:02}"),
                &format!("{letter}{number:03}").repeat(BODY_BYTES / 4),
            )
        };
        let mut records: Vec<_> = (0..RECORDS).map(new).collect();
        if letter != "a" {
            records.reverse();
        }
        test.write(stream, records).unwrap();
        test.settle();
        Sample {
            written: test.encoded(),
            test,
            stream,
        }
    }

    fn part(&self, map: usize) -> Part {
        self.test.region.data.streams[&name(self.stream)].maps()[map].parts()[0].clone()
    }

    fn content(&self, map: usize) -> Bytes {
        self.test.files.content(&self.part(map).id()).unwrap()
    }

    /// The first body with its trailer, and the second one.
    fn first_extents(&self) -> [Bytes; 2] {
        let length = BODY_BYTES
            + if self.test.layout == Layout::Bound {
                12
            } else {
                4
            };
        [
            self.content(0).slice(..length),
            self.content(0).slice(length..2 * length),
        ]
    }

    /// A voter that has just started, with a copy of the files.
    fn started(&self) -> TestRegion {
        let TestRegion {
            region,
            files,
            layout,
            ..
        } = &self.test;
        let mut copy = TestRegion {
            region: region.clone(),
            files: files.copy(),
            layout: *layout,
            ..TestRegion::new()
        };
        copy.restart();
        copy
    }

    /// The number of keys that a voter can read. It must not have another value for any.
    fn served_by(&self, voter: &TestRegion) -> usize {
        let read = |test: &TestRegion, number: usize| {
            let stream = &test.region.data.streams[&name(self.stream)];
            let stored = stream
                .stored(&subject(&format!("k{number:02}")))
                .ok()?
                .expect("the key exists");
            stream.load(stored).ok()
        };
        let served = (0..RECORDS)
            .filter_map(|number| Some((read(voter, number)?, read(&self.test, number)?)));
        served
            .inspect(|(found, written)| assert_eq!(found, written))
            .count()
    }

    fn missing_on(&self, voter: &TestRegion) -> u64 {
        voter.region.data.streams[&name(self.stream)]
            .records
            .missing
            .count
    }

    /// Each is a file, and the bytes that replace its start.
    fn faults(&self) -> Vec<(FileId, Bytes)> {
        let other = Sample::new(self.test.layout, self.stream, "b");
        let [foreign, _] = other.first_extents();
        let [_, misplaced] = self.first_extents();
        let of_records = [
            misplaced,
            foreign,
            other.content(0).slice(..70),
            vec![0; 70].into(),
            other.content(0),
        ];
        let mut faults = Vec::from(of_records.map(|bytes| (self.part(0).id(), bytes)));
        faults.push((self.part(1).id(), other.content(1)));
        faults
    }
}

fn samples() -> impl Iterator<Item = Sample> {
    LAYOUTS
        .into_iter()
        .flat_map(|layout| ["kv", "log"].map(|stream| Sample::new(layout, stream, "a")))
}

#[test]
fn a_wrong_block_is_never_served_and_another_voter_replaces_it() {
    for mut sample in samples() {
        for ((id, bytes), is_running) in sample
            .faults()
            .iter()
            .flat_map(|fault| [(fault, false), (fault, true)])
        {
            let mut voter = sample.started();
            if is_running {
                voter.settle();
            }
            voter.files.overwrite(id, 0, bytes);
            assert!(sample.served_by(&voter) < RECORDS);
            voter.repair_from(&mut [(&mut sample.test, 1)]);
            voter.restart();
            assert!(voter.verify() && voter.encoded() == sample.written);
            assert_eq!(sample.served_by(&voter), RECORDS);
        }
    }
}

#[test]
fn a_sole_voter_keeps_no_wrong_block_and_all_that_it_can_confirm() {
    for sample in samples() {
        let all = RECORDS as u64;
        let losses = match (sample.test.layout, sample.stream) {
            (Layout::Plain, "log") => [all, all, RECORDS_PER_LEAF, RECORDS_PER_LEAF, all, 0],
            _ => [1, 1, 2, 2, all, 0],
        };
        for ((id, bytes), lost) in sample.faults().into_iter().zip(losses) {
            let [mut voter, mut set_aside] = [sample.started(), sample.started()];
            voter.files.overwrite(&id, 0, &bytes);
            voter.repair_from(&mut []);
            set_aside.files.overwrite(&id, 0, &bytes);
            set_aside.verify();
            set_aside.region.mend_alone();
            for mut copy in [voter, set_aside] {
                copy.restart();
                assert_eq!(sample.missing_on(&copy), lost);
                assert_eq!(sample.served_by(&copy) as u64, all - lost);
            }
        }
    }
}

#[test]
fn another_voter_comes_before_a_plausible_record() {
    let mut sample = Sample::new(Layout::Plain, "log", "a");
    let mut voter = sample.started();
    let id = sample.part(0).id();
    // The zeros explain the wrong hash, and so hide the other fault.
    voter.files.overwrite(&id, 0, &sample.first_extents()[1]);
    voter.files.overwrite(&id, id.bytes / 2, &[0; 50]);
    voter.repair_from(&mut [(&mut sample.test, 1)]);
    assert!(voter.encoded() == sample.written);
}

#[test]
fn no_merge_or_backup_copies_a_wrong_block() {
    for layout in LAYOUTS {
        let mut sample = Sample::new(layout, "kv", "a");
        // With removed entries, a backup encodes the files again.
        sample
            .test
            .apply_unchecked(&Operation::Purge {
                stream: name("kv"),
                key: subject("k20"),
                author: "test".into(),
            })
            .unwrap();
        for (id, bytes) in sample.faults() {
            let mut voter = sample.started();
            voter.files.overwrite(&id, 0, &bytes);
            let part = voter
                .region
                .data
                .streams
                .parts()
                .find(|part| part.id() == id)
                .unwrap();
            assert!(Merge::run(vec![part.clone()], false, Layout::Bound, &voter.files).is_err());
            voter.restart();
            assert!(voter.region.prepare_backup().is_err());
        }
    }
}

#[test]
fn the_check_of_a_backup_names_the_value_that_an_earlier_release_has_copied_wrongly() {
    let sample = Sample::new(Layout::Plain, "kv", "a");
    assert_eq!(
        keys_with_wrong_values(&sample.test.restored_backup().region),
        Ok(Vec::new())
    );
    let mut voter = sample.started();
    voter
        .files
        .overwrite(&sample.part(0).id(), 0, &sample.first_extents()[1]);
    assume_intact_files(&voter.region);
    voter.repair_from(&mut []);
    assert_eq!(
        keys_with_wrong_values(&voter.restored_backup().region),
        Ok(vec![(name("kv"), subject("k00"))])
    );
}

#[test]
fn two_wrong_bytes_cost_at_most_the_leaves_that_they_touch_and_in_the_top_block_nothing() {
    for layout in LAYOUTS {
        let sample = Sample::new(layout, "log", "a");
        let id = sample.part(0).id();
        for distance in (2..id.bytes).step_by(53) {
            let mut voter = sample.started();
            voter.files.damage(&id, id.bytes - distance);
            voter.files.damage(&id, id.bytes - distance + 1);
            voter.verify();
            voter.region.mend_alone();
            let max_lost = if distance < 120 {
                0
            } else {
                2 * RECORDS_PER_LEAF as usize
            };
            assert!(
                sample.served_by(&voter) >= RECORDS - max_lost,
                "{layout:?}, {distance} bytes before the end"
            );
        }
    }
}

#[test]
fn a_file_whose_end_is_zeroed_or_cut_keeps_the_records_before_it() {
    for (layout, is_cut) in LAYOUTS
        .into_iter()
        .flat_map(|layout| [(layout, false), (layout, true)])
    {
        let sample = Sample::new(layout, "log", "a");
        let mut bytes = sample.content(0).to_vec();
        let end = bytes.windows(4).position(|found| found == b"a033").unwrap();
        bytes[end..].fill(0);
        let mut voter = sample.started();
        let mut file = voter.files.create().unwrap();
        file.append(if is_cut { &bytes[..end] } else { &bytes })
            .unwrap();
        file.finish(sample.part(0).id()).unwrap();
        voter.repair_from(&mut []);
        assert_eq!(sample.served_by(&voter), 33);
    }
}

#[test]
fn plain_files_get_the_bound_layout_only_with_the_feature() {
    let Sample {
        mut test, written, ..
    } = Sample::new(Layout::Plain, "kv", "a");
    for layout in LAYOUTS {
        test.layout = layout;
        test.restart();
        for _ in 0..4 {
            test.now += 1_000;
            test.settle();
        }
        assert_eq!(test.region.take_outdated(), layout == Layout::Bound);
        assert_eq!(
            test.manifest()[0] == file_identities::VERSION,
            layout == Layout::Bound
        );
        test.restart();
        assert!(
            test.region
                .data
                .streams
                .parts()
                .all(|part| part.layout() == layout)
        );
        assert!(test.encoded() == written);
    }
}

#[test]
fn the_encoding_of_bound_files_is_as_released() {
    let sample = Sample::new(Layout::Bound, "kv", "a");
    let format = Format::new("bound-region-manifest", file_identities::VERSION)
        .with::<FileIdentities>("Identities");
    format
        .with_bytes("manifest", sample.test.manifest())
        .with_bytes("file", sample.content(0))
        .assert_unchanged();
}
