//! Tests of the guarantees in the storage README.

mod crash;
mod crash_file_system;
mod damage;
mod data_folder;
mod group_logs;
mod log_damage;
mod round_trip;

use std::path::Path;

use bytes::Bytes;
use hivemind_core::ids::{
    BootNonce, ClusterId, Epoch, GroupId, NodeId, NodeName, SectionKind, Seq,
};
use hivemind_core::keys::Signature;
use hivemind_core::storage::{Identity, RaftEntry, RaftSnapshot, RaftWrite, RecoveredState, Write};
use hivemind_core::wire::host_config::{HostConfig, Section, SignedConfig};
use protobuf::Message as _;
use raft::eraftpb::HardState;

use super::{NodeKey, OpenError, Storage};

fn new_key() -> Vec<u8> {
    b"a private key".to_vec()
}

fn open(dir: &Path) -> Result<(Storage, RecoveredState, NodeKey), OpenError> {
    Storage::open(dir, &new_key)
}

/// Opens a data directory that must be valid.
fn reopen(dir: &Path) -> (Storage, RecoveredState) {
    let (storage, recovered, _) = open(dir).expect("the folder is valid");
    (storage, recovered)
}

fn open_error(dir: &Path) -> OpenError {
    open(dir).expect_err("the folder is invalid")
}

fn identity(node: u64) -> Identity {
    Identity {
        cluster: ClusterId(7),
        epoch: Epoch {
            generation: 1,
            number: 0,
            tag: 9,
        },
        node: NodeId::from_u64(node),
        name: NodeName::new("web1").unwrap(),
        raft_groups: [GroupId::CONTROL].into(),
        boot: BootNonce::new(1, 2),
        reserved_seq: Seq(64),
        recovery_key: None,
        recovery_notice: None,
        recovered_by: None,
    }
}

fn entry(index: u64, term: u64) -> RaftEntry {
    RaftEntry {
        index,
        term,
        bytes: Bytes::from(format!("entry {index} of term {term}")),
    }
}

fn entries(range: std::ops::RangeInclusive<u64>, term: u64) -> Vec<RaftEntry> {
    range.map(|index| entry(index, term)).collect()
}

fn hard_state(term: u64, commit: u64) -> Bytes {
    let state = HardState {
        term,
        commit,
        ..HardState::default()
    };
    state.write_to_bytes().unwrap().into()
}

fn snapshot(index: u64, term: u64) -> RaftSnapshot {
    RaftSnapshot {
        index,
        term,
        bytes: Bytes::from(format!("state at {index}")),
    }
}

fn log(write: RaftWrite) -> Write {
    Write::Raft {
        group: GroupId::CONTROL,
        write,
    }
}

fn store(snapshot: RaftSnapshot) -> Write {
    log(RaftWrite::Snapshot(snapshot))
}

fn compact(below: u64) -> Write {
    log(RaftWrite::Compact { below })
}

fn append(range: std::ops::RangeInclusive<u64>, term: u64) -> Write {
    let hard_state = Some(hard_state(term, range.end() - 1));
    log(RaftWrite::Append {
        hard_state,
        entries: entries(range, term),
    })
}

fn config(seq: u64) -> SignedConfig {
    let kind = SectionKind::new("dns").unwrap();
    let sections = vec![Section {
        kind,
        body: Bytes::from_static(b"records"),
    }];
    SignedConfig {
        config: HostConfig {
            node: NodeId::from_u64(3),
            seq: Seq(seq),
            sections,
        },
        signature: Signature([5; 64]),
    }
}

fn record(key: &str, value: &str) -> (Bytes, Bytes) {
    (Bytes::from(key.to_owned()), Bytes::from(value.to_owned()))
}

fn cached(key: &str, value: &str) -> Write {
    let (key, value) = record(key, value);
    Write::Cache(vec![(key, Some(value))])
}

/// Creates the data directory of a voter with a snapshot at index 1, and the entries 2 to 10 of
/// term 1.
fn create_voter(dir: &Path) -> Storage {
    let (mut storage, _) = reopen(dir);
    storage
        .write(&[
            Write::Identity(identity(3)),
            store(snapshot(1, 1)),
            append(2..=10, 1),
        ])
        .unwrap();
    storage
}
