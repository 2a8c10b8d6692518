//! Converts the data directory of a node of version 96024b3.
//!
//! That version also wrote "format 1", so the content decides. A crash can interrupt each step, and
//! the next start continues:
//!
//! 1. Write the converted data to `converting/`. The original is only read.
//! 2. Raise the format number, so that the old version refuses the directory. Rename `converting/`
//!    to `converted/`.
//! 3. Move the original to `before-upgrade/`, which is a complete data directory for the old
//!    version. Rename `converted/` to `installing/`.
//! 4. Move the converted data into place, and remove `installing/`.
//!
//! The node removes `before-upgrade/` when it runs in the upgraded cluster.

use std::collections::BTreeSet;
use std::fs::{self, DirBuilder};
use std::io;
use std::net::SocketAddr;
use std::os::unix::fs::DirBuilderExt as _;
use std::path::{Path, PathBuf};

use hivemind_base::atomic_file;
use hivemind_core::control::replay::{cached_addresses, convert_log};
use hivemind_core::ids::{BootNonce, ClusterId, Epoch, GroupId, NodeId, NodeName, Seq};
use hivemind_core::storage::{Identity, RaftWrite, Write};
use hivemind_core::wire::codec;
use hivemind_core::wire::host_config::{Section, SignedConfig};
use hivemind_pki::node_keys::Ed25519Keys;
use serde::Deserialize;

use super::sections;
use crate::checksummed_file::{FileKind, decode_file};
use crate::{NodeKey, OpenError, Storage, WriteError};

const CONVERTING: &str = "converting";
const CONVERTED: &str = "converted";
const INSTALLING: &str = "installing";
/// The directory with the data of the old version.
pub const ORIGINAL: &str = "before-upgrade";

/// An empty file that shows that the cluster comes from the old version.
pub(super) const MARKER: &str = "upgraded-from-96024b3";

const OLD_FORMAT: &str = "hivemind data folder, format 1\n";
const NEW_FORMAT: &str = "hivemind data folder, format 2\n";

/// What only the old version has.
const OLD_NAMES: [&str; 3] = ["authority", "cache", "dns-last-good"];
/// What the conversion creates.
const NEW_NAMES: [&str; 8] = [
    "identity",
    "own",
    "raft",
    "snapshots",
    "ca",
    "dns-last-valid",
    "first-voters",
    MARKER,
];

/// The maximum size of a file that is decoded.
const MAX_BYTES: usize = 16 << 20;
/// The number of members from the old cache that become seeds.
const MAX_SEEDS: usize = 8;

#[derive(Deserialize)]
struct OldIdentity {
    cluster: ClusterId,
    epoch: Epoch,
    node: NodeId,
    name: NodeName,
    was_voter: bool,
    boot: BootNonce,
    reserved_seq: Seq,
}

/// The converted content of the identity file, if the directory has the old format.
fn old_identity(folder: &Path) -> Option<(Option<Identity>, NodeKey)> {
    let file = fs::read(folder.join("identity")).ok()?;
    let (old, key) = codec::decode::<(Option<OldIdentity>, NodeKey), MAX_BYTES>(
        decode_file(FileKind::Identity, &file).ok()?,
    )
    .ok()?;
    // Before the first join, the file is the same in both versions. The old cache was a database
    // with this file.
    if old.is_none() && !folder.join("cache/conf").exists() {
        return None;
    }
    let identity = old.map(
        |OldIdentity {
             cluster,
             epoch,
             node,
             name,
             was_voter,
             boot,
             reserved_seq,
         }| {
            let raft_groups: BTreeSet<GroupId> =
                was_voter.then_some(GroupId::CONTROL).into_iter().collect();
            Identity {
                cluster,
                epoch,
                node,
                name,
                raft_groups,
                boot,
                reserved_seq,
                recovery_key: None,
                recovery_notice: None,
                recovered_by: None,
            }
        },
    );
    Some((identity, key))
}

/// Reads the identity from a directory that is not converted yet, or only in part. Changes nothing.
pub(crate) fn read_identity(folder: &Path) -> Option<(Option<Identity>, NodeKey)> {
    let is_interrupted = [CONVERTED, INSTALLING]
        .iter()
        .any(|name| folder.join(name).exists());
    match old_identity(folder) {
        // An interrupted conversion may have moved the old files already.
        None if is_interrupted => old_identity(&folder.join(ORIGINAL)),
        identity => identity,
    }
}

/// Converts a locked data directory if it has the old format.
///
/// # Errors
/// [`OpenError`]. The original is complete, and the next call continues.
pub(crate) fn convert_data_folder(folder: &Path) -> Result<(), OpenError> {
    convert_in_steps(folder, &mut || Ok(()))
}

/// `before_step` is called before each change that the next start can see.
pub(super) fn convert_in_steps(
    folder: &Path,
    before_step: &mut dyn FnMut() -> io::Result<()>,
) -> Result<(), OpenError> {
    let [converting, converted, installing, original] =
        [CONVERTING, CONVERTED, INSTALLING, ORIGINAL].map(|name| folder.join(name));
    let mut step = |change: &dyn Fn() -> io::Result<()>| {
        before_step()
            .and_then(|()| change())
            .map_err(|error| OpenError::io(folder, error))
    };

    if !converted.exists() && !installing.exists() {
        let Some((identity, key)) = old_identity(folder) else {
            return Ok(());
        };
        tracing::info!(folder = %folder.display(), "converting the data folder of an earlier version");
        step(&|| remove_folder(&converting))?;
        if let Err(error) = write_converted(folder, &converting, identity, &key) {
            let _ = remove_folder(&converting);
            return Err(error);
        }
        step(&|| remove_folder(&original))?;
        step(&|| atomic_file::replace(&folder.join("format"), NEW_FORMAT.as_bytes()))?;
        step(&|| rename(&converting, &converted))?;
    }
    if converted.exists() {
        step(&|| create_folder(&original))?;
        step(&|| atomic_file::replace(&original.join("format"), OLD_FORMAT.as_bytes()))?;
        step(&|| {
            copy_file(
                &folder.join("certificate.pem"),
                &original.join("certificate.pem"),
            )
        })?;
        for name in OLD_NAMES.into_iter().chain(NEW_NAMES) {
            step(&|| rename(&folder.join(name), &original.join(name)))?;
        }
        step(&|| rename(&converted, &installing))?;
    }
    for name in NEW_NAMES {
        step(&|| rename(&installing.join(name), &folder.join(name)))?;
    }
    step(&|| remove_folder(&installing))
}

/// Creates the data directory `to` with the converted content of `from`.
fn write_converted(
    from: &Path,
    to: &Path,
    identity: Option<Identity>,
    key: &NodeKey,
) -> Result<(), OpenError> {
    let failed = |error| OpenError::io(from, error);
    let not_written = |error: WriteError| match error {
        WriteError::DiskFull { path } => OpenError::DiskFull { path },
        error => failed(io::Error::other(error)),
    };
    let open = || {
        Storage::open(to, &|| key.as_pkcs8().to_vec())
            .map_err(|error| name_original(error, to, from))
    };
    let keys = Ed25519Keys::from_pkcs8(key.as_pkcs8())
        .map_err(|error| OpenError::damaged(&from.join("identity"), from, error.to_string()))?;
    let cluster = identity.as_ref().map(|identity| identity.cluster);
    open()?
        .0
        .write(identity.map(Write::Identity).as_slice())
        .map_err(not_written)?;

    // The files around the logs and configs have not changed. Opening a log may repair it, so this
    // works on copies.
    copy_file(&from.join("own"), &to.join("own")).map_err(failed)?;
    ["raft", "snapshots"]
        .iter()
        .try_for_each(|name| copy_folder(&from.join(name), &to.join(name)))
        .map_err(failed)?;
    let (mut storage, old, _) = open()?;
    let raft_data = ["raft", "snapshots"].map(|name| from.join(name));
    // All voters convert together, so none can count on getting the data from another one.
    if crate::damaged_files_problem(to).is_some() {
        let is_damaged = |path: &PathBuf| {
            fs::read(path).is_ok_and(|file| decode_file(FileKind::Snapshot, &file).is_err())
        };
        let snapshot = fs::read_dir(&raft_data[1])
            .into_iter()
            .flatten()
            .flatten()
            .map(|entry| entry.path())
            .find(is_damaged);
        return Err(OpenError::damaged_log(
            snapshot.as_ref().unwrap_or(&raft_data[0]),
            &raft_data,
            "the Raft data is damaged".to_owned(),
        ));
    }
    let mut writes = vec![Write::DropRaftLogs {
        keeps_regions: false,
    }];
    if let Some(log) = old.raft_logs.get(&GroupId::CONTROL) {
        let log = convert_log(log, &keys).map_err(|error| {
            OpenError::damaged_log(&raft_data[0], &raft_data, error.to_string())
        })?;
        let append = RaftWrite::Append {
            hard_state: log.hard_state,
            entries: log.entries,
        };
        let log_writes = log
            .snapshot
            .map(RaftWrite::Snapshot)
            .into_iter()
            .chain([append]);
        writes.extend(log_writes.map(|write| Write::Raft {
            group: GroupId::CONTROL,
            write,
        }));
    }
    if let Some(SignedConfig { mut config, .. }) = old.own_config {
        sections::convert(&mut config.sections);
        // JSON is longer. If the config is too large now, the role that publishes it says so.
        writes.push(Write::OwnConfig(
            config
                .is_within_limits()
                .then(|| SignedConfig::new(config, &keys)),
        ));
    }
    storage.write(&writes).map_err(not_written)?;

    copy_ca(&from.join("authority"), &to.join("ca")).map_err(failed)?;
    convert_last_valid_sections(from, to).map_err(failed)?;
    if let Some(seeds) = cluster.and_then(|cluster| cached_members(&from.join("cache"), cluster)) {
        let lines: String = seeds
            .iter()
            .take(MAX_SEEDS)
            .map(|address| format!("{address}\n"))
            .collect();
        atomic_file::replace(&to.join("first-voters"), lines.as_bytes()).map_err(failed)?;
    }
    atomic_file::replace(&to.join(MARKER), b"").map_err(failed)
}

/// Damage in a copy is damage in the original.
fn name_original(error: OpenError, copy: &Path, original: &Path) -> OpenError {
    let OpenError::Damaged { file, why, repair } = error else {
        return error;
    };
    let file = file
        .strip_prefix(copy)
        .map_or_else(|_| file.clone(), |name| original.join(name));
    OpenError::Damaged {
        file,
        why,
        repair: repair.replace(&*copy.to_string_lossy(), &original.to_string_lossy()),
    }
}

/// The sections that a DNS server still serves, although their hosts have published invalid ones
/// since. Like the server, this ignores a damaged file.
fn convert_last_valid_sections(from: &Path, to: &Path) -> io::Result<()> {
    let Some(file) = atomic_file::read(&from.join("dns-last-good"))? else {
        return Ok(());
    };
    let Ok(mut hosts) = codec::decode::<Vec<(NodeName, Vec<Section>)>, MAX_BYTES>(&file) else {
        return Ok(());
    };
    for (_, host) in hosts.iter_mut() {
        sections::convert(host);
    }
    atomic_file::replace(&to.join("dns-last-valid"), &codec::encode(&hosts))
}

/// The addresses of the members that the node knew last. The seeds in its settings may be long
/// gone.
///
/// The old cache was a database of the library sled, which this version does not have. The cluster
/// state is found in its files by the id of the cluster, with which it starts, and by its checksum.
fn cached_members(cache: &Path, cluster: ClusterId) -> Option<Vec<SocketAddr>> {
    let start = codec::encode(&cluster);
    let blobs = fs::read_dir(cache.join("blobs"))
        .into_iter()
        .flatten()
        .flatten()
        .map(|entry| entry.path());
    let mut states = Vec::new();
    for file in blobs
        .chain([cache.join("db")])
        .filter_map(|path| fs::read(path).ok())
    {
        for at in (4..file.len()).filter(|at| file[*at..].starts_with(&start)) {
            let Some((length, index, addresses)) = cached_addresses(&file[at..]) else {
                continue;
            };
            // The checksum covers the length of the key, the key and the value.
            let checksum =
                crc32fast::hash(&[&1_u64.to_le_bytes()[..], b"f", &file[at..at + length]].concat());
            if file[at - 4..at] == checksum.to_le_bytes() {
                states.push((index, addresses));
            }
        }
    }
    states.into_iter().max().map(|(_, addresses)| addresses)
}

/// Copies a CA, and the next one during a rotation.
pub(super) fn copy_ca(from: &Path, to: &Path) -> io::Result<()> {
    for (from, to) in [
        (from.to_owned(), to.to_owned()),
        (from.join("next"), to.join("next")),
    ] {
        if from.exists() {
            create_folder(&to)?;
            copy_file(&from.join("authority.key"), &to.join("ca.key"))?;
            copy_file(&from.join("authority.pem"), &to.join("ca.pem"))?;
        }
    }
    Ok(())
}

// The functions below are durable, and do nothing if their source is missing.

pub(super) fn copy_file(from: &Path, to: &Path) -> io::Result<()> {
    atomic_file::read(from)?.map_or(Ok(()), |content| atomic_file::replace(to, &content))
}

fn copy_folder(from: &Path, to: &Path) -> io::Result<()> {
    if !from.exists() {
        return Ok(());
    }
    create_folder(to)?;
    fs::read_dir(from)?.try_for_each(|entry| {
        entry.and_then(|entry| copy_file(&entry.path(), &to.join(entry.file_name())))
    })
}

fn create_folder(path: &Path) -> io::Result<()> {
    DirBuilder::new().recursive(true).mode(0o700).create(path)?;
    atomic_file::sync_parent(path)
}

fn rename(from: &Path, to: &Path) -> io::Result<()> {
    if !from.exists() {
        return Ok(());
    }
    fs::rename(from, to)?;
    atomic_file::sync_parent(to)?;
    atomic_file::sync_parent(from)
}

/// Removes a directory with its content, if it exists.
pub fn remove_folder(path: &Path) -> io::Result<()> {
    if !path.exists() {
        return Ok(());
    }
    fs::remove_dir_all(path)?;
    atomic_file::sync_parent(path)
}
