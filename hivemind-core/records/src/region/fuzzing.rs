//! What must hold for any bytes in a block or a manifest. A seeded test and a fuzz target check it.

use std::sync::{Arc, LazyLock};

use hivemind_types::time::{Time, Timestamp};

use super::checksums::assume_intact_files;
use super::file_backed::FileBacked as _;
use super::replicated_data::ReplicatedData as _;
use super::state::RegionState;
use crate::model::{DEFAULT_TABLE, NewRecord, StreamName, Subject};
use crate::request::{Operation, wire};
use crate::state::snapshot;
use crate::storage::{Evidence, FileRepair, Files as _, Layout, MemoryFiles, Merge};

/// The manifest and the files of a small table with a history and TTLs.
static SAMPLE: LazyLock<(Vec<u8>, MemoryFiles)> = LazyLock::new(|| {
    let files = MemoryFiles::default();
    let mut region = RegionState::new();
    region.open(&(Arc::new(files.clone()) as _));
    while let Some(command) = region.upkeep_command(u64::MAX, &|_| true) {
        region.apply(&command, Timestamp(1));
    }
    for number in 0..24 {
        let key = Subject::prefix(&format!("key{}", number % 14));
        let records = vec![NewRecord {
            lifetime_ms: Some(5_000),
            ..NewRecord::new(key, vec![b'x'; 2 * number].into())
        }];
        let stream = StreamName::new(DEFAULT_TABLE).expect("a valid name");
        region.apply(
            &wire::encode_operation(&Operation::Write {
                stream,
                records: records.into(),
                author: "a".into(),
                batch: None,
            }),
            Timestamp(1),
        );
        region.tend(Time::ZERO);
        files.run_job(0);
    }
    let mut manifest = Vec::new();
    assert!(
        region.encode_manifest(&mut manifest),
        "the sample has files"
    );
    (manifest, files)
});

/// Sets bytes. Each three of `changes` are an offset and a value.
fn changed(original: &[u8], changes: &[u8]) -> Vec<u8> {
    let mut bytes = original.to_vec();
    for &[low, high, value] in changes.as_chunks().0 {
        bytes[usize::from(u16::from_le_bytes([low, high])) % original.len()] = value;
    }
    bytes
}

/// Makes the checksums of a changed file fit, so that its blocks reach the parser.
fn seal(original: &[u8], file: &mut [u8]) {
    let checksum = |bytes: &[u8]| crc32fast::hash(bytes).to_le_bytes();
    let mut start = 0;
    while let Some(end) = (start + 1..original.len())
        .find(|end| original[*end..].starts_with(&checksum(&original[start..*end])))
    {
        let sum = checksum(&file[start..end]);
        start = end + sum.len();
        file[end..start].copy_from_slice(&sum);
    }
}

/// Changes the manifest or a file of a sample region as the input says. Then it reads, merges and
/// repairs all files. Returns whether all records could be read.
///
/// # Panics
/// If the store panics, or does not encode what it has accepted.
pub fn check_changed_bytes(input: &[u8]) -> bool {
    let Some((&target, changes)) = input.split_first() else {
        return true;
    };
    let (manifest, files) = &*SAMPLE;
    let files = files.copy();
    let is_of_manifest = target % 2 == 0;
    let Ok(mut region) = RegionState::decode(&changed(
        manifest,
        if is_of_manifest { changes } else { &[] },
    )) else {
        return false;
    };
    if !is_of_manifest {
        let ids = region.file_ids();
        let id = ids[usize::from(target / 2) % ids.len()];
        let original = files.content(&id).expect("the sample has its files");
        let mut bytes = changed(&original, changes);
        seal(&original, &mut bytes);
        let mut file = files.create().expect("the disk has no limit");
        file.append(&bytes)
            .and_then(|()| file.finish(id))
            .expect("the disk has no limit");
    }
    region.open(&(Arc::new(files.clone()) as _));
    assume_intact_files(&region);
    let mut again = Vec::new();
    assert!(
        !region.encode_manifest(&mut again) || RegionState::decode(&again).is_ok(),
        "an accepted manifest is encoded as a valid one"
    );
    for map in region
        .data
        .streams
        .values()
        .flat_map(|stream| stream.maps())
    {
        let _may_fail = Merge::run(
            map.parts().to_vec(),
            map.has_filters(),
            Layout::Bound,
            &files,
        );
        for part in map.parts() {
            let file_repair =
                FileRepair::run(part, map.has_filters(), Evidence::Confirmed, &files, |_| ())
                    .expect("the disk has no limit");
            assert_eq!(
                file_repair.gaps.is_empty(),
                file_repair.unreadable.len() == 0,
                "each unreadable entry is in a gap"
            );
            let _may_fail = map.has_key(part.key_range().1);
        }
    }
    let is_readable =
        snapshot::encode_part(&region.data, &mut None, usize::MAX, &mut Vec::new()).is_ok();
    region.prepare_backup().is_ok() && is_readable
}
