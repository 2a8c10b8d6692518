//! Compares the encoding of everything that nodes store or send with `testdata/encodings.txt`, so that no format changes by
//! accident.
//!
//! Each line has a type, the enum variants that the sample adds to the lines before, and the encoded sample. The samples are
//! generated ([`Sampler`]), so new variants and fields are included automatically.

use std::collections::BTreeMap;
use std::path::PathBuf;

use serde::Serialize;
use serde::de::DeserializeOwned;

use super::sampler::Sampler;
use crate::cluster_state::{ClusterState, NeighborhoodLimits};
use crate::control::{ReplicatedState, SNAPSHOT_VERSION};
use crate::fixture::member;
use crate::frame::{self, Header};
use crate::ids::{ClusterId, Epoch};
use crate::message::{GroupOutcome, Message};
use crate::regions::{Record, RegionAnswer, RegionCommand, RegionQuery, RegionResult, RunTable};
use crate::runs::Journal;
use crate::storage::Identity;
use crate::wire::codec;
use crate::wire::command::{Command, Outcome, Proposal};
use crate::wire::event::{Checkpoint, Event, LogEvent};
use crate::wire::host_config::{HeldConfig, SignedConfig};

const ADVICE: &str = "
Other nodes and the disks of this one contain these encodings. If a release uses the old format, keep it:
- Add new enum variants at the end, with a feature for each new command (`wire/feature.rs`).
- Increase the version if a snapshot (`control/state/snapshot_format.rs`) or a frame (`frame.rs`) changes, and read the old
  version too.
A renamed field or variant changes only its sample, not the format.
Then run `REWRITE=1 cargo test -p hivemind-core encodings`, and review the difference of `testdata/encodings.txt`.";

fn path() -> PathBuf {
    PathBuf::from(env!("CARGO_MANIFEST_DIR")).join("testdata/encodings.txt")
}

struct Encodings<'de> {
    sampler: Sampler<'de>,
    /// The encoding of each sample, by its name.
    lines: Vec<(String, String)>,
}

impl Encodings<'_> {
    /// Adds the samples of a type.
    fn add<T: Serialize + DeserializeOwned>(&mut self, name: &str) {
        for (variants, value) in self.sampler.samples::<T>() {
            let bytes = codec::encode(&value);
            let decoded = codec::decode::<T, { 1 << 20 }>(&bytes).unwrap_or_else(|error| panic!("{name} {variants}: {error}"));
            assert_eq!(codec::encode(&decoded), bytes, "{name} {variants}");
            let hex = bytes.iter().map(|byte| format!("{byte:02x}")).collect();
            self.lines.push((format!("{name} {variants}").trim_end().to_owned(), hex));
        }
    }
}

/// The encoding of everything that is stored or sent.
fn encodings() -> Vec<(String, String)> {
    let epoch = Epoch { generation: 1, number: 1, tag: 9 };
    let cluster_state = codec::encode(&ClusterState::bootstrap(ClusterId(7), epoch, NeighborhoodLimits::default(), member(1, true, 0)));
    let mut encodings = Encodings { sampler: Sampler::new(&cluster_state), lines: Vec::new() };
    // The Raft log and its snapshots.
    encodings.add::<Proposal>("Proposal");
    encodings.add::<Outcome>("Outcome");
    encodings.add::<Event>("Event");
    encodings.add::<ReplicatedState>(&format!("ReplicatedState.v{SNAPSHOT_VERSION}"));
    // The other files of the data folder.
    encodings.add::<Identity>("Identity");
    encodings.add::<SignedConfig>("SignedConfig");
    encodings.add::<HeldConfig>("HeldConfig");
    encodings.add::<LogEvent>("LogEvent");
    encodings.add::<Checkpoint>("Checkpoint");
    encodings.add::<ClusterState>("ClusterState");
    // Regions.
    encodings.add::<Record>("Record");
    encodings.add::<RegionCommand>("RegionCommand");
    encodings.add::<RegionResult>("RegionResult");
    encodings.add::<RegionQuery>("RegionQuery");
    encodings.add::<RegionAnswer>("RegionAnswer");
    encodings.add::<RunTable>("RunTable");
    encodings.add::<Journal>("Journal");
    // Frames.
    encodings.add::<GroupOutcome>("GroupOutcome");
    encodings.add::<Header>(&format!("Header.v{}", frame::VERSION));
    encodings.add::<Message>(&format!("Message.v{}", frame::VERSION));
    encodings.lines
}

#[test]
#[expect(clippy::disallowed_methods, reason = "the expected encodings are in a file, and REWRITE=1 writes them")]
fn no_stored_or_sent_encoding_has_changed() {
    let current = encodings();
    if std::env::var_os("REWRITE").is_some() {
        let text: String = current.iter().map(|(name, hex)| format!("{name} = {hex}\n")).collect();
        std::fs::write(path(), text).expect("the file is writable");
    }
    let text = std::fs::read_to_string(path()).expect("the file exists");
    let mut expected: BTreeMap<&str, &str> = text.lines().filter_map(|line| line.split_once(" = ")).collect();
    assert_eq!(expected.len(), text.lines().count(), "each line has a unique name");
    let different = current.iter().filter(|(name, hex)| expected.remove(name.as_str()) != Some(hex)).map(|(name, _)| name.as_str());
    let different: Vec<&str> = different.collect();
    let missing: Vec<&str> = expected.into_keys().collect();
    assert!(different.is_empty() && missing.is_empty(), "changed or new: {different:?}\nrenamed or removed: {missing:?}\n{ADVICE}");
}

#[test]
fn every_required_feature_is_known() {
    let known = crate::wire::feature::KNOWN.map(|(name, _)| name);
    for (name, command) in Sampler::new(&[]).samples::<Command>() {
        assert!(command.required_feature().is_none_or(|feature| known.contains(&feature)), "{name} needs an unknown feature");
    }
}
