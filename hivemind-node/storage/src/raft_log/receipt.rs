//! The *durable watermark* of a Raft log (`Receipt` in the code) is a small file that says how far
//! the disk has confirmed the log.
//!
//! Raft relies on a voter keeping each entry that it has acknowledged. A voter whose disk has
//! dropped such entries must notice that, or it could help elect a leader that lacks them.
//!
//! A log cannot show that its own end is missing. So the watermark is overwritten after each sync
//! of the log. A [thread](super::background_sync) syncs it soon afterwards.
//!
//! | after | the watermark is |
//! |---|---|
//! | a clean stop, or a kill | exact |
//! | a power loss | without the writes of about the last 0.2 s |
//! | a run of version 0.1.2 | without the writes of that run |
//!
//! It is never ahead of an intact log, so a torn write is no evidence of a loss. A watermark that
//! cannot be read or written is ignored.

use std::collections::{BTreeMap, BTreeSet};
use std::fs::{self, File};
use std::io;
use std::os::unix::fs::FileExt as _;
use std::path::{Path, PathBuf};
use std::sync::Arc;
use std::sync::atomic::{AtomicBool, Ordering};
use std::time::SystemTime;

use bytes::Bytes;
use hivemind_base::atomic_file;
use hivemind_base::atomic_file::open_in_place;
use hivemind_core::EntryId;
use hivemind_core::ids::GroupId;
use hivemind_core::wire::codec;
use parking_lot::Mutex;
use serde::{Deserialize, Serialize};

use super::background_sync::BackgroundSync;
use super::files::{Extent, Extents, LogFile, Queue, list_files};
use super::stored_entry::HistoryId;
use crate::snapshot_files::{LogOwner, SnapshotId};

const SUFFIX: &str = ".receipt";
const VERSION: u8 = 1;
const MAX_BYTES: usize = 1 << 20;
const BOOT_ID_FILE: &str = "/proc/sys/kernel/random/boot_id";

/// What a log has of one group.
#[derive(Clone, Debug, Default, PartialEq, Eq, Serialize, Deserialize)]
pub(crate) struct GroupSummary {
    pub(crate) hard_state: Option<Bytes>,
    pub(crate) snapshot_id: Option<SnapshotId>,
    pub(crate) entry_count: usize,
    pub(crate) last_entry: Option<EntryId>,
    /// The history that all its entries name.
    pub(crate) history: Option<HistoryId>,
    /// The index of the last entry that changes the voters.
    pub(crate) last_voter_change: Option<u64>,
}

pub(crate) type Summaries = BTreeMap<GroupId, GroupSummary>;

/// For how long a watermark on disk is known to be the newest one.
#[derive(Clone, Copy, Debug, Default, PartialEq, Eq, Serialize, Deserialize)]
enum Exactness {
    #[default]
    Unknown,
    /// The log was open, so a later watermark may have been only in the page cache. This has a
    /// checksum of the boot id.
    DuringBoot([u8; 4]),
    /// The log was closed.
    Always,
}

impl Exactness {
    fn of_open_log() -> Self {
        match fs::read(BOOT_ID_FILE) {
            // If a container masks the file, it is empty during every boot.
            Ok(id) if !id.is_empty() => Exactness::DuringBoot(crc32fast::hash(&id).to_le_bytes()),
            _ => Exactness::Unknown,
        }
    }
}

#[derive(Clone, Debug, Default, Serialize, Deserialize)]
pub(crate) struct Receipt {
    /// `None` in a log without groups.
    pub(crate) owner: Option<LogOwner>,
    pub(crate) files: Extents,
    /// The groups after the last record of these files.
    pub(crate) groups: Summaries,
    exactness: Exactness,
}

impl Receipt {
    /// The watermark of the log in `dir`. It is empty if there is no valid one, or if the log has
    /// replaced all its files since.
    pub(crate) fn read(dir: &Path) -> io::Result<Receipt> {
        let Some((log_id, path)) = list_files(dir, SUFFIX)?.pop() else {
            return Ok(Receipt::default());
        };
        let receipt = fs::read(&path)
            .inspect_err(|error| {
                tracing::debug!(file = %path.display(), %error, "cannot read the receipt of a log");
            })
            .ok()
            .and_then(|bytes| Receipt::decode(&bytes, log_id))
            .unwrap_or_default();
        let is_outdated = Queue::Append.files(dir)?.first() > receipt.files.keys().next_back();
        Ok(if is_outdated {
            Receipt::default()
        } else {
            receipt
        })
    }

    /// Whether a power loss may have left acknowledged writes after the end of this watermark.
    pub(crate) fn may_be_behind(&self) -> bool {
        match self.exactness {
            Exactness::Unknown => true,
            Exactness::DuringBoot(_) => self.exactness != Exactness::of_open_log(),
            Exactness::Always => false,
        }
    }

    /// Lets the watermark in `dir` be of an earlier boot.
    #[cfg(test)]
    pub(crate) fn simulate_reboot(dir: &Path) {
        let (log_id, path) = list_files(dir, SUFFIX).unwrap().remove(0);
        let mut receipt = Receipt::read(dir).unwrap();
        if let Exactness::DuringBoot(boot) = &mut receipt.exactness {
            boot[0] ^= 1;
        }
        fs::write(path, receipt.encode(log_id)).unwrap();
    }

    /// Whether the log ends where the watermark does, but has other content. Then it lacks an old
    /// file.
    pub(crate) fn contradicts(&self, files: &Extents, groups: &Summaries) -> bool {
        self.files.last_key_value() == files.last_key_value() && self.groups != *groups
    }

    fn encode(&self, log_id: u64) -> Vec<u8> {
        let mut bytes = codec::encode(&(VERSION, log_id, self));
        bytes.extend(crc32fast::hash(&bytes).to_le_bytes());
        bytes
    }

    /// The rest of a longer watermark may follow the checksum.
    fn decode(bytes: &[u8], log_id: u64) -> Option<Receipt> {
        let ((version, found_id, receipt), length) =
            codec::decode_prefix::<(u8, u64, Receipt), MAX_BYTES>(bytes).ok()?;
        let (body, rest) = bytes.split_at(length);
        let is_valid = version == VERSION
            && found_id == log_id
            && rest.starts_with(&crc32fast::hash(body).to_le_bytes());
        is_valid.then_some(receipt)
    }
}

/// The watermark of an open log, shared by the threads that write, clean and check it.
#[derive(Debug)]
pub(crate) struct OpenReceipt {
    path: PathBuf,
    /// Is in the name and in the content, so that the watermark of another log is invalid here.
    log_id: u64,
    /// `None` if the disk had no space for it.
    file: Option<Arc<File>>,
    /// `None` without a file, or if the thread could not start.
    sync: Option<BackgroundSync>,
    content: Mutex<Receipt>,
    /// Whether a file of the log may not match the watermark. Each check sets it anew.
    pub(crate) is_suspect: AtomicBool,
    /// A save follows each sync of the log, so only its first failure is logged.
    has_logged_failure: AtomicBool,
    /// The groups whose snapshots were set aside. The log still names them, but no check looks for
    /// them.
    pub(crate) set_aside: Mutex<BTreeSet<GroupId>>,
}

impl OpenReceipt {
    /// `files` must be durable. The former watermark stays until [`OpenReceipt::save`].
    pub(crate) fn new(dir: &Path, files: Extents) -> io::Result<Self> {
        let log_id = list_files(dir, SUFFIX)?
            .pop()
            .map_or_else(new_log_id, |(log_id, _)| log_id);
        let path = dir.join(format!("{log_id}{SUFFIX}"));
        let content = Mutex::new(Receipt {
            files,
            exactness: Exactness::of_open_log(),
            ..Receipt::default()
        });
        let file = open_in_place(&path)
            .inspect_err(|error| {
                tracing::debug!(file = %path.display(), %error, "cannot open the receipt of a log");
            })
            .ok()
            .map(Arc::new);
        // After a failed sync, the disk has an older watermark.
        let sync = file
            .clone()
            .and_then(|file| BackgroundSync::start(move || drop(file.sync_data())).ok());
        Ok(OpenReceipt {
            file,
            sync,
            path,
            log_id,
            content,
            is_suspect: AtomicBool::new(false),
            has_logged_failure: AtomicBool::new(false),
            set_aside: Mutex::default(),
        })
    }

    pub(crate) fn current(&self) -> Receipt {
        self.content.lock().clone()
    }

    /// The id of a history that begins with the next record.
    pub(crate) fn next_history(&self) -> Option<HistoryId> {
        self.content
            .lock()
            .files
            .last_key_value()
            .map(|(file, extent)| HistoryId {
                file: file.number,
                offset: extent.end,
            })
    }

    pub(crate) fn add_file(&self, file: LogFile) {
        self.content.lock().files.insert(file, Extent::EMPTY);
    }

    pub(crate) fn add_record(&self, file: LogFile, record: &[u8]) {
        self.content
            .lock()
            .files
            .entry(file)
            .and_modify(|extent| *extent = extent.with(record));
    }

    pub(crate) fn remove_file(&self, file: LogFile) {
        self.content.lock().files.remove(&file);
    }

    pub(crate) fn set_groups(&self, owner: LogOwner, groups: Summaries) {
        let mut content = self.content.lock();
        content.owner = Some(owner);
        content.groups = groups;
    }

    /// Writes the watermark, and does not wait for its sync. All its records must be durable, and
    /// its groups up to date.
    pub(crate) fn save(&self) {
        // After a failure, the older watermark stays.
        if let Some(file) = &self.file
            && let Err(error) = self.write_to(file)
            && !self.has_logged_failure.swap(true, Ordering::Relaxed)
        {
            tracing::debug!(file = %self.path.display(), %error, "cannot write the receipt of a log");
        }
        if let Some(sync) = &self.sync {
            sync.request();
        }
    }

    /// Like [`OpenReceipt::save_durably`], after the last write of the log.
    pub(crate) fn close(&self) {
        self.content.lock().exactness = Exactness::Always;
        self.save_durably();
    }

    /// Like [`OpenReceipt::save`], but durable.
    pub(crate) fn save_durably(&self) {
        if let Err(error) = self.write_and_sync() {
            tracing::debug!(%error, "cannot save the receipt of a log; the older one stays");
        }
    }

    fn write_and_sync(&self) -> io::Result<()> {
        let file = open_in_place(&self.path)?;
        self.write_to(&file)?;
        file.sync_data()?;
        if self.file.is_none() {
            atomic_file::sync_parent(&self.path)?;
        }
        Ok(())
    }

    fn write_to(&self, file: &File) -> io::Result<()> {
        file.write_all_at(&self.content.lock().encode(self.log_id), 0)
    }
}

#[expect(
    clippy::disallowed_methods,
    reason = "the number only has to differ between logs"
)]
fn new_log_id() -> u64 {
    SystemTime::now()
        .duration_since(SystemTime::UNIX_EPOCH)
        .unwrap_or_default()
        .as_nanos() as u64
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn the_encoding_of_receipts_is_as_released() {
        let record = [
            &(32_u64 << 8).to_be_bytes()[..],
            &24_u64.to_be_bytes(),
            b"entries:items...",
        ]
        .concat();
        let files = [(
            LogFile {
                queue: Queue::Append,
                number: 2,
            },
            Extent::EMPTY.with(&record),
        )]
        .into();
        hivemind_types::testing::Format::new("log-receipt", VERSION)
            .with::<Receipt>("Receipt")
            .with_bytes(
                "file",
                Receipt {
                    files,
                    ..Receipt::default()
                }
                .encode(7),
            )
            .assert_unchanged();
    }
}
