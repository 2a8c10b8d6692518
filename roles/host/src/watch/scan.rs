//! Lists a directory of host files, and reads the files that may have changed.

use std::collections::{BTreeMap, BTreeSet};
use std::fs::{self, File, Metadata};
use std::io::{self, Read};
use std::os::unix::fs::MetadataExt;
use std::path::{Path, PathBuf};

use crate::file::MAX_FILE;
use crate::file_content::{FileContent, is_host_file};

/// Identifies a version of a file without reading it: device, inode, size, modification time and
/// status change time.
type Signature = (u64, u64, u64, (i64, i64), (i64, i64));

fn signature(metadata: &Metadata) -> Signature {
    let modified = (metadata.mtime(), metadata.mtime_nsec());
    let status_changed = (metadata.ctime(), metadata.ctime_nsec());
    (
        metadata.dev(),
        metadata.ino(),
        metadata.size(),
        modified,
        status_changed,
    )
}

/// Which files a scan must read, even if their signature is the same.
#[derive(Clone, Debug, PartialEq, Eq)]
pub(super) enum FilesToRead {
    /// The files with events. The signature stays the same if a file changes twice within one tick
    /// of the file system's clock.
    Changed(BTreeSet<PathBuf>),
    /// All files: some events may be missing.
    All,
}

/// Remembers the files of a directory between scans.
#[derive(Debug)]
pub(super) struct Scanner {
    folder: PathBuf,
    /// The files of the last scan. `None` if a file could not be read.
    known: BTreeMap<PathBuf, Option<Signature>>,
}

/// The result of a scan.
#[derive(Debug, Default)]
pub(super) struct Scan {
    /// Files that are new or may have changed.
    pub(super) read: BTreeMap<PathBuf, FileContent>,
    /// Files that no longer exist.
    pub(super) removed: BTreeSet<PathBuf>,
}

impl Scanner {
    pub(super) fn new(folder: PathBuf) -> Self {
        Scanner {
            folder,
            known: BTreeMap::new(),
        }
    }

    /// Lists the directory, following symbolic links, and reads the files that may have changed. An
    /// error keeps all known files: a directory that cannot be listed is not an empty one.
    pub(super) fn scan(&mut self, files: &FilesToRead) -> io::Result<Scan> {
        let mut scan = Scan::default();
        let mut present = BTreeSet::new();
        for entry in fs::read_dir(&self.folder)? {
            let path = self.folder.join(entry?.file_name());
            if !is_host_file(&path) {
                continue;
            }
            match self.scan_file(&path, files) {
                FileScan::Absent => continue,
                FileScan::Unchanged => {}
                FileScan::Read(signature, content) => {
                    self.known.insert(path.clone(), signature);
                    scan.read.insert(path.clone(), content);
                }
            }
            present.insert(path);
        }
        scan.removed = self
            .known
            .keys()
            .filter(|path| !present.contains(*path))
            .cloned()
            .collect();
        self.known.retain(|path, _| present.contains(path));
        Ok(scan)
    }

    fn scan_file(&self, path: &Path, files: &FilesToRead) -> FileScan {
        let metadata = match fs::metadata(path) {
            Ok(metadata) if metadata.is_dir() => return FileScan::Absent,
            Ok(metadata) => metadata,
            Err(error) if error.kind() == io::ErrorKind::NotFound => return FileScan::Absent,
            Err(error) => return FileScan::Read(None, error.into()),
        };
        let signature = signature(&metadata);
        let must_read = match files {
            FilesToRead::Changed(paths) => paths.contains(path),
            FilesToRead::All => true,
        };
        if !must_read && self.known.get(path) == Some(&Some(signature)) {
            return FileScan::Unchanged;
        }
        match read(path, &metadata) {
            Ok(content) => FileScan::Read(Some(signature), content),
            Err(error) if error.kind() == io::ErrorKind::NotFound => FileScan::Absent,
            Err(error) => FileScan::Read(None, error.into()),
        }
    }
}

/// The result of scanning one file.
enum FileScan {
    Absent,
    Unchanged,
    Read(Option<Signature>, FileContent),
}

/// Reads a file, but at most one byte more than [`MAX_FILE`]. Never opens a pipe or device, which
/// could block.
pub(crate) fn read(path: &Path, metadata: &Metadata) -> io::Result<FileContent> {
    if !metadata.is_file() {
        return Ok(FileContent::Unreadable {
            reason: "it is not a regular file".to_owned(),
        });
    }
    let mut bytes = Vec::new();
    File::open(path)?
        .take(MAX_FILE as u64 + 1)
        .read_to_end(&mut bytes)?;
    if bytes.len() > MAX_FILE {
        return Ok(FileContent::TooLarge {
            size: metadata.len().max(bytes.len() as u64),
        });
    }
    Ok(FileContent::Bytes(bytes))
}
