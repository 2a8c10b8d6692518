//! Limits work in small steps, and what they remove leaves the disk.

use super::*;
use crate::storage::{FileReader, FileWriter};

const SECRET: &str = "the former password";

impl TestRegion {
    pub(super) fn restored_backup(&self) -> TestRegion {
        let mut restored = TestRegion {
            region: self.region.clone(),
            now: self.now,
            ..TestRegion::new()
        };
        for file in restored.region.prepare_backup().unwrap() {
            let mut reader = FileReader::new(file);
            let mut writer = FileWriter::new(&restored.files).unwrap();
            while writer.bytes() < reader.id().bytes {
                writer
                    .append(&reader.chunk_at(writer.bytes(), 100).unwrap())
                    .unwrap();
            }
            writer.finish(Some(reader.id())).unwrap();
        }
        restored.restart();
        restored
    }

    fn has_on_disk(&self, text: &str) -> bool {
        let mut contents = self
            .files
            .all()
            .into_iter()
            .map(|file| self.files.content(&file.id()).unwrap())
            .chain([self.manifest().into()]);
        contents.any(|content| {
            content
                .windows(text.len())
                .any(|found| found == text.as_bytes())
        })
    }

    fn limit_history(&mut self, max_records: Option<u64>) {
        let config = StreamConfig {
            is_table: true,
            max_records,
            max_age_ms: None,
            max_bytes: None,
        };
        self.apply(Operation::ConfigureStream {
            stream: name("kv"),
            config,
            is_new: false,
        })
        .unwrap();
    }

    fn records_in_table(&self) -> u64 {
        self.region.data.streams[&name("kv")].records.len()
    }

    fn put_batch(&mut self) {
        self.write(
            "kv",
            (0..500)
                .map(|key| record(&format!("k{key}"), "x"))
                .collect(),
        )
        .unwrap();
    }
}

/// A table whose file still has a value that has left the history.
fn with_removed_secret() -> TestRegion {
    let mut test = TestRegion::with_files();
    test.limit_history(Some(0));
    test.put("kv", "password", SECRET);
    test.append("kv", 0..60);
    test.write("kv", vec![NewRecord::deletion(subject("password"))])
        .unwrap();
    test.settle();
    assert!(test.has_on_disk(SECRET));
    test
}

#[test]
fn a_backup_has_nothing_that_has_left_the_history() {
    let test = with_removed_secret();
    let restored = test.restored_backup();
    assert!(!restored.has_on_disk("password") && restored.encoded() == test.encoded());
}

#[test]
fn a_removed_value_leaves_the_files_within_two_days() {
    let mut test = with_removed_secret();
    for _ in 0..48 * 6 {
        test.now += 600_000;
        test.settle();
    }
    assert!(!test.has_on_disk("password") && test.region.take_outdated());
}

#[test]
fn a_purge_erases_all_values_at_once_even_after_a_restart() {
    let mut test = with_removed_secret();
    test.limit_history(None);
    test.put("kv", "password", SECRET);
    test.append("kv", 60..80);
    test.put("kv", "password", SECRET);
    let purge = Operation::Purge {
        stream: name("kv"),
        key: subject("password"),
        author: "test".into(),
    };
    assert!(matches!(
        test.apply_unchecked(&purge),
        Ok(Reply::Written(Written { count: 2, .. }))
    ));
    assert_eq!(test.apply_unchecked(&purge), Ok(Reply::Done));
    test.restart();
    test.settle();
    assert!(!test.has_on_disk(SECRET) && test.region.take_outdated());
    assert_eq!(
        test.read("kv", "password", ReadStart::Oldest).0,
        ["password deleted"]
    );
}

#[test]
fn deleting_a_third_frees_a_short_disk() {
    let mut test = TestRegion::with_files();
    test.limit_history(Some(0));
    test.append("kv", 0..300);
    let full = test.files.bytes();
    test.files.set_capacity(Some(full + 20_000));
    test.write(
        "kv",
        (0..300)
            .step_by(3)
            .map(|number| NewRecord::deletion(subject(&format!("s{number}"))))
            .collect(),
    )
    .unwrap();
    // The disk has no space for all new files at once.
    for _ in 0..3 {
        test.now += 2_000;
        test.settle();
    }
    assert!(
        test.files.bytes() < full * 3 / 4,
        "{} of {full} bytes",
        test.files.bytes()
    );
}

#[test]
fn new_limits_are_reached_in_steps_and_a_write_does_only_its_share() {
    let mut test = TestRegion::upgraded();
    test.limit_history(None);
    for _ in 0..41 {
        test.put_batch();
    }
    test.limit_history(Some(2_000));
    assert_eq!(test.records_in_table(), 20_500 - 8_192);
    test.put("kv", "k1", "x");
    assert_eq!(test.records_in_table(), 20_500 - 8_192 + 1 - 2);
    test.apply(Operation::Expire {}).unwrap();
    test.wait(0);
    assert_eq!(test.records_in_table(), 2_500);

    test.put("kv", "k1", "x");
    test.wait(999);
    assert_eq!(
        test.records_in_table(),
        2_501,
        "a small excess waits for more"
    );
    test.wait(1);
    assert_eq!(test.records_in_table(), 2_500);
    for _ in 0..10 {
        test.put_batch();
    }
    assert!(
        test.records_in_table() <= 3_500,
        "writes help if the leader's steps do not keep up"
    );
}

#[test]
fn a_history_is_swept_in_short_steps_unless_the_writes_are_very_fast() {
    let mut test = TestRegion::upgraded();
    test.limit_history(Some(2_000));
    for _ in 0..6 {
        test.put_batch();
    }
    test.wait(1_000);
    assert_eq!(test.records_in_table(), 2_500);

    test.write(
        "kv",
        (0..100)
            .map(|key| record(&format!("k{key}"), "y"))
            .collect(),
    )
    .unwrap();
    test.wait(5);
    assert_eq!(test.records_in_table(), 2_600);
    test.wait(45);
    assert_eq!(test.records_in_table(), 2_500);
}
