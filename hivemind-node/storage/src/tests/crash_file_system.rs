//! A file system on top of real files that tracks what was synced and can simulate a crash.

use std::collections::BTreeMap;
use std::fs::{self, File, OpenOptions};
use std::io::{self, Read, Seek, SeekFrom, Write};
use std::os::unix::fs::FileExt as _;
use std::path::{Path, PathBuf};
use std::sync::{Arc, Mutex, MutexGuard};

use hivemind_core::rng::Rng;
use raft_engine::env::{FileSystem, Handle, Permission, WriteExt};

const SECTOR: usize = 512;

/// What happens to unsynced data in a crash.
#[derive(Clone, Copy, Debug, PartialEq, Eq, PartialOrd, Ord)]
pub(super) enum Loss {
    /// All unsynced data is lost.
    All,
    Nothing,
    /// The last write is truncated at a random byte.
    Tail,
    /// Each unsynced sector is randomly lost or written.
    Sectors,
}

/// Content of the files after a crash. `None`: the file does not exist.
pub(super) type Image = BTreeMap<PathBuf, Option<Vec<u8>>>;

enum Change {
    Write { at: usize, bytes: Vec<u8> },
    Truncate { length: usize },
    Extend { length: usize },
}

#[derive(Default)]
struct TrackedFile {
    durable: Option<Vec<u8>>,
    pending: Vec<Change>,
}

struct FileSystemState {
    files: BTreeMap<PathBuf, TrackedFile>,
    rng: Rng,
    /// Number of changes until the simulated crash.
    changes_until_crash: Option<u64>,
    crashed: Option<(Loss, Image)>,
    /// Number of bytes that can still be written, and the OS error code of later writes.
    write_limit: Option<(usize, i32)>,
    failing_syncs: bool,
    syncs: u64,
}

/// Handle of the file system. Clones share its state.
#[derive(Clone)]
pub(super) struct CrashFileSystem(Arc<Mutex<FileSystemState>>);

impl CrashFileSystem {
    pub(super) fn new(seed: u64) -> Self {
        let rng = Rng::new(seed ^ 0xc4a5);
        let state = FileSystemState {
            files: BTreeMap::new(),
            rng,
            changes_until_crash: None,
            crashed: None,
            write_limit: None,
            failing_syncs: false,
            syncs: 0,
        };
        CrashFileSystem(Arc::new(Mutex::new(state)))
    }

    fn state(&self) -> MutexGuard<'_, FileSystemState> {
        self.0.lock().unwrap()
    }

    /// Crashes at the `count`th change from now.
    pub(super) fn crash_after(&self, count: u64) {
        self.state().changes_until_crash = Some(count);
    }

    /// Accepts `bytes` more bytes. Later writes fail with the OS error code `error`.
    pub(super) fn limit_writes(&self, bytes: usize, error: i32) {
        self.state().write_limit = Some((bytes, error));
    }

    pub(super) fn fail_syncs(&self) {
        self.state().failing_syncs = true;
    }

    pub(super) fn syncs(&self) -> u64 {
        self.state().syncs
    }

    pub(super) fn has_crashed(&self) -> bool {
        self.state().crashed.is_some()
    }

    /// Returns what the crash left on disk. Crashes now if no crash has happened yet.
    pub(super) fn crash(&self) -> (Loss, Image) {
        let mut state = self.state();
        state.crash();
        state.crashed.take().unwrap()
    }
}

impl FileSystemState {
    fn changed(&mut self) {
        match self.changes_until_crash {
            Some(0) => self.crash(),
            Some(changes_until_crash) => self.changes_until_crash = Some(changes_until_crash - 1),
            None => {}
        }
    }

    fn crash(&mut self) {
        if self.crashed.is_some() {
            return;
        }
        let FileSystemState { files, rng, .. } = self;
        let loss = [Loss::All, Loss::Nothing, Loss::Tail, Loss::Sectors][rng.below(4) as usize];
        let image = files
            .iter()
            .map(|(path, file)| (path.clone(), file.after_crash(loss, rng)))
            .collect();
        self.crashed = Some((loss, image));
    }
}

impl TrackedFile {
    fn after_crash(&self, loss: Loss, rng: &mut Rng) -> Option<Vec<u8>> {
        if self.durable.is_none() && loss == Loss::All {
            return None;
        }
        let mut content = self.durable.clone().unwrap_or_default();
        let persisted: &[Change] = if loss == Loss::All {
            &[]
        } else {
            &self.pending
        };
        for (index, change) in persisted.iter().enumerate() {
            let is_last = index + 1 == persisted.len();
            match change {
                Change::Truncate { length } => content.truncate(*length),
                Change::Extend { length } => content.resize(content.len().max(*length), 0),
                Change::Write { at, bytes } => match loss {
                    Loss::Tail if is_last => write_at(
                        &mut content,
                        *at,
                        &bytes[..rng.below(bytes.len() as u64 + 1) as usize],
                    ),
                    Loss::Sectors => write_some_sectors(&mut content, *at, bytes, rng),
                    Loss::All | Loss::Nothing | Loss::Tail => write_at(&mut content, *at, bytes),
                },
            }
        }
        Some(content)
    }
}

fn write_at(content: &mut Vec<u8>, at: usize, bytes: &[u8]) {
    content.resize(content.len().max(at + bytes.len()), 0);
    content[at..at + bytes.len()].copy_from_slice(bytes);
}

fn write_some_sectors(content: &mut Vec<u8>, at: usize, bytes: &[u8], rng: &mut Rng) {
    let mut from = 0;
    while from < bytes.len() {
        let to = bytes.len().min(from + SECTOR - (at + from) % SECTOR);
        if rng.below(2) == 0 {
            write_at(content, at + from, &bytes[from..to]);
        }
        from = to;
    }
}

/// Replaces the content of `dir` with `image`.
pub(super) fn restore(dir: &Path, image: &Image) {
    fs::remove_dir_all(dir).unwrap();
    fs::create_dir(dir).unwrap();
    for (path, content) in image {
        if let Some(content) = content {
            fs::write(path, content).unwrap();
        }
    }
}

pub(super) struct CrashHandle {
    path: PathBuf,
    file: File,
    files: CrashFileSystem,
}

impl CrashHandle {
    fn change(&self, change: Change) {
        let mut state = self.files.state();
        state
            .files
            .entry(self.path.clone())
            .or_default()
            .pending
            .push(change);
        state.changed();
    }

    fn check_write_limit(&self, bytes: usize) -> io::Result<()> {
        let mut state = self.files.state();
        match &mut state.write_limit {
            Some((write_limit, error)) if *write_limit < bytes => {
                Err(io::Error::from_raw_os_error(*error))
            }
            Some((write_limit, _)) => {
                *write_limit -= bytes;
                Ok(())
            }
            None => Ok(()),
        }
    }
}

impl FileSystem for CrashFileSystem {
    type Handle = CrashHandle;
    type Reader = CrashFile;
    type Writer = CrashFile;

    fn create<P: AsRef<Path>>(&self, path: P) -> io::Result<CrashHandle> {
        let path = path.as_ref().to_path_buf();
        let file = OpenOptions::new()
            .read(true)
            .write(true)
            .create(true)
            .truncate(false)
            .open(&path)?;
        let mut state = self.state();
        state.files.entry(path.clone()).or_default();
        state.changed();
        drop(state);
        Ok(CrashHandle {
            path,
            file,
            files: self.clone(),
        })
    }

    fn open<P: AsRef<Path>>(&self, path: P, _: Permission) -> io::Result<CrashHandle> {
        let path = path.as_ref().to_path_buf();
        let file = OpenOptions::new().read(true).write(true).open(&path)?;
        let durable = Some(fs::read(&path)?);
        self.state().files.insert(
            path.clone(),
            TrackedFile {
                durable,
                pending: Vec::new(),
            },
        );
        Ok(CrashHandle {
            path,
            file,
            files: self.clone(),
        })
    }

    fn delete<P: AsRef<Path>>(&self, path: P) -> io::Result<()> {
        let mut state = self.state();
        state.changed();
        state.files.remove(path.as_ref());
        fs::remove_file(path)
    }

    fn rename<P: AsRef<Path>>(&self, _: P, _: P) -> io::Result<()> {
        unreachable!("no file is used again")
    }

    fn new_reader(&self, handle: Arc<CrashHandle>) -> io::Result<CrashFile> {
        Ok(CrashFile { handle, at: 0 })
    }

    fn new_writer(&self, handle: Arc<CrashHandle>) -> io::Result<CrashFile> {
        Ok(CrashFile { handle, at: 0 })
    }
}

impl Handle for CrashHandle {
    fn truncate(&self, length: usize) -> io::Result<()> {
        self.change(Change::Truncate { length });
        self.file.set_len(length as u64)
    }

    fn file_size(&self) -> io::Result<usize> {
        Ok(self.file.metadata()?.len() as usize)
    }

    fn sync(&self) -> io::Result<()> {
        let mut state = self.files.state();
        state.changed();
        state.syncs += 1;
        if state.failing_syncs {
            return Err(io::Error::from_raw_os_error(5));
        }
        let durable = Some(fs::read(&self.path)?);
        state.files.insert(
            self.path.clone(),
            TrackedFile {
                durable,
                pending: Vec::new(),
            },
        );
        Ok(())
    }
}

pub(super) struct CrashFile {
    handle: Arc<CrashHandle>,
    at: usize,
}

impl Read for CrashFile {
    fn read(&mut self, bytes: &mut [u8]) -> io::Result<usize> {
        let count = self.handle.file.read_at(bytes, self.at as u64)?;
        self.at += count;
        Ok(count)
    }
}

impl Write for CrashFile {
    fn write(&mut self, bytes: &[u8]) -> io::Result<usize> {
        self.handle.check_write_limit(bytes.len())?;
        self.handle.change(Change::Write {
            at: self.at,
            bytes: bytes.to_vec(),
        });
        self.handle.file.write_all_at(bytes, self.at as u64)?;
        self.at += bytes.len();
        Ok(bytes.len())
    }

    fn flush(&mut self) -> io::Result<()> {
        Ok(())
    }
}

impl Seek for CrashFile {
    fn seek(&mut self, to: SeekFrom) -> io::Result<u64> {
        let SeekFrom::Start(at) = to else {
            unreachable!("raft-engine seeks from the start");
        };
        self.at = at as usize;
        Ok(at)
    }
}

impl WriteExt for CrashFile {
    fn truncate(&mut self, length: usize) -> io::Result<()> {
        self.at = length;
        self.handle.truncate(length)
    }

    fn allocate(&mut self, at: usize, size: usize) -> io::Result<()> {
        let length = at + size;
        self.handle.change(Change::Extend { length });
        let old = self.handle.file.metadata()?.len();
        self.handle.file.set_len(old.max(length as u64))
    }
}
