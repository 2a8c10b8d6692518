//! Errors of opening a data directory and of writing to it.

use std::io;
use std::path::{Path, PathBuf};

use hivemind_base::atomic_file::lacks_descriptor;
use thiserror::Error;

/// Why a data directory cannot be opened. No acknowledged data is changed.
#[derive(Debug, Error)]
#[non_exhaustive]
pub enum OpenError {
    /// This user has no write permission for the directory or a file in it, or the file system is
    /// read-only.
    #[error("cannot write to the data directory: {} is read-only or belongs to another user; \
             make it writable or choose another directory", path.display())]
    NotWritable {
        /// The file or directory.
        path: PathBuf,
    },
    /// The path is not a directory.
    #[error("{} is not a directory; choose another path for the data", path.display())]
    NotADirectory {
        /// The path of the file or device.
        path: PathBuf,
    },
    /// The directory has files that do not belong to a node.
    #[error("{} is not a data directory: it contains {found:?}; choose an empty or a new \
             directory", path.display())]
    NotADataFolder {
        /// Path of the data directory.
        path: PathBuf,
        /// Name of one of these files.
        found: String,
    },
    /// This process runs as root, but the directory belongs to another user.
    #[error(
        "the data directory {} belongs to user {owner}, and you are root; run this as that user: \
         setpriv --reuid {owner} --regid {group} --clear-groups COMMAND",
        path.display()
    )]
    OtherOwner {
        /// Path of the data directory.
        path: PathBuf,
        /// The id of its owner.
        owner: u32,
        /// The id of its group.
        group: u32,
    },
    /// Another process, or another node in this process, uses the directory.
    #[error("the data directory {} is in use{}; stop that node first, or choose another \
             directory", path.display(), process_suffix(*by))]
    InUse {
        /// Path of the data directory.
        path: PathBuf,
        /// Id of that process, if known.
        by: Option<u32>,
    },
    /// A newer version of this binary created the directory.
    #[error(
        "the data directory has format {found}, but this program supports only format \
         {supported}; start the newer version that created the directory"
    )]
    NewerFormat {
        /// Format version of the directory.
        found: u32,
        /// Format version of this binary.
        supported: u32,
    },
    /// A newer version of this binary wrote a file in the directory.
    #[error("{} has format {found}, but this program supports only format {supported}; start the newer version that wrote it", file.display())]
    NewerFile {
        /// Path of the file.
        file: PathBuf,
        /// Format version of the file, or of its content.
        found: u32,
        /// Format version of this binary.
        supported: u32,
    },
    /// A file does not have the content that was written.
    #[error("{} is damaged: {why}. To repair: {repair}", file.display())]
    Damaged {
        /// The damaged file or directory.
        file: PathBuf,
        /// Description of the damage.
        why: String,
        /// Command that repairs the damage, with its consequences.
        repair: String,
    },
    /// The disk or the quota is full.
    #[error("no space left for {}; free some space, then try again", path.display())]
    DiskFull {
        /// Path of the file.
        path: PathBuf,
    },
    /// The disk failed.
    #[error("{}: {source}; check the disk, then start the node again", path.display())]
    Io {
        /// The file or directory.
        path: PathBuf,
        /// The error of the operating system.
        source: io::Error,
    },
}

impl OpenError {
    pub(crate) fn io(path: &Path, source: io::Error) -> Self {
        let path = path.to_path_buf();
        match source.kind() {
            io::ErrorKind::PermissionDenied | io::ErrorKind::ReadOnlyFilesystem => {
                OpenError::NotWritable { path }
            }
            io::ErrorKind::NotADirectory => OpenError::NotADirectory { path },
            io::ErrorKind::StorageFull | io::ErrorKind::QuotaExceeded => {
                OpenError::DiskFull { path }
            }
            _ => OpenError::Io { path, source },
        }
    }

    /// What has happened, without the advice for a node that stops.
    pub(crate) fn cause(&self) -> String {
        match self {
            OpenError::NotWritable { path } => {
                format!("{} is read-only or belongs to another user", path.display())
            }
            OpenError::DiskFull { path } => format!("no space left for {}", path.display()),
            OpenError::Io { path, source } => format!("{}: {source}", path.display()),
            other => other.to_string(),
        }
    }

    /// Damage to `file`, which only a new data directory repairs.
    pub(crate) fn damaged(file: &Path, folder: &Path, why: impl Into<String>) -> Self {
        // The directory itself may be a mount point, which cannot be renamed.
        let repair = format!(
            "find '{0}/' -mindepth 1 -maxdepth 1 ! -name '.*' ! -name lost+found -exec mv -t \
             \"$(mktemp -d '{0}/.aside-XXXX')\" {{}} + (sets the content of the data directory \
             aside; then join with a new token. Do this only while a majority of voters is \
             healthy. First run `hivemind member delete NAME` if the node is to keep its name)",
            folder.display()
        );
        OpenError::Damaged {
            file: file.to_path_buf(),
            why: why.into(),
            repair,
        }
    }

    /// Damage to the Raft log or a snapshot. The node keeps its key and name.
    pub(crate) fn damaged_log(file: &Path, raft_data: &[PathBuf], why: String) -> Self {
        let commands: Vec<String> = raft_data
            .iter()
            .map(|path| format!("mv '{0}' '{0}.damaged'", path.display()))
            .collect();
        let commands = commands.join("; ");
        let repair = format!(
            "{commands} (sets the Raft data aside; the node then joins again with the same key and name. Do this only \
             while a majority of voters is healthy)"
        );
        OpenError::Damaged {
            file: file.to_path_buf(),
            why,
            repair,
        }
    }
}

fn process_suffix(pid: Option<u32>) -> String {
    pid.map_or_else(String::new, |pid| format!(" by process {pid}"))
}

/// Why a write failed.
///
/// The storage then refuses all writes until the node restarts. The disk may have any part of the
/// failed write, and a second fsync after a failed one proves nothing.
#[derive(Debug, Error)]
pub enum WriteError {
    /// The disk or the quota is full. Acknowledged data is not lost.
    #[error("no space left for {}; free some space, then start the node again", path.display())]
    DiskFull {
        /// The file or directory.
        path: PathBuf,
    },
    /// The file system became read-only, usually because the kernel found a disk failure.
    /// Acknowledged data is not lost.
    #[error(
        "{}: the file system is read-only; check the kernel log for disk failures, make it writable, then start the node again",
        path.display()
    )]
    ReadOnly {
        /// The file or directory.
        path: PathBuf,
    },
    /// The disk failed.
    #[error("{}: {source}; check the disk, then start the node again", path.display())]
    Io {
        /// The file or directory.
        path: PathBuf,
        /// The error of the operating system.
        source: io::Error,
    },
    /// An earlier write failed. This one was not attempted.
    #[error("the storage refuses writes after an earlier failure; start the node again")]
    AlreadyFailed,
    /// The write contradicts the persisted state. This is a bug in hivemind. Nothing of this write
    /// was applied.
    #[error("invalid write: {why}")]
    InvalidWrite {
        /// Description of the contradiction.
        why: &'static str,
    },
}

impl WriteError {
    pub(crate) const WITHOUT_ID: WriteError = WriteError::InvalidWrite {
        why: "the node has no member id, but writes to a Raft log",
    };

    /// What has happened, without the advice for a node that stops.
    pub(super) fn cause(&self) -> String {
        match self {
            WriteError::DiskFull { path } => format!("no space left for {}", path.display()),
            WriteError::ReadOnly { path } => {
                format!("{}: the file system is read-only", path.display())
            }
            WriteError::Io { path, source } => format!("{}: {source}", path.display()),
            WriteError::AlreadyFailed | WriteError::InvalidWrite { .. } => self.to_string(),
        }
    }

    /// The reverse of [`WriteError::io`].
    pub(super) fn into_source(self) -> io::Error {
        match self {
            WriteError::DiskFull { .. } => io::ErrorKind::StorageFull.into(),
            WriteError::ReadOnly { .. } => io::ErrorKind::ReadOnlyFilesystem.into(),
            WriteError::Io { source, .. } => source,
            WriteError::AlreadyFailed | WriteError::InvalidWrite { .. } => io::Error::other(self),
        }
    }

    pub(super) fn io(path: &Path, source: io::Error) -> Self {
        let path = path.to_path_buf();
        match source.kind() {
            io::ErrorKind::StorageFull | io::ErrorKind::QuotaExceeded => {
                WriteError::DiskFull { path }
            }
            io::ErrorKind::ReadOnlyFilesystem => WriteError::ReadOnly { path },
            _ if lacks_descriptor(&source) => WriteError::Io {
                path,
                source: io::Error::other(
                    "too many open files; raise LimitNOFILE of the service, or `ulimit -n`",
                ),
            },
            _ => WriteError::Io { path, source },
        }
    }
}

/// Why a voter's log and snapshots cannot be read.
#[derive(Debug, Error)]
pub(super) enum LogError {
    /// A file is missing, or does not have the content that was written.
    #[error("{} is damaged: {why}", file.display())]
    Damaged { file: PathBuf, why: String },
    #[error("{}: {source}", path.display())]
    Io { path: PathBuf, source: io::Error },
}

impl LogError {
    pub(super) fn damaged(file: &Path, why: impl Into<String>) -> Self {
        LogError::Damaged {
            file: file.to_owned(),
            why: why.into(),
        }
    }

    /// Converts the errors of an access to `path`.
    pub(super) fn at(path: &Path) -> impl Fn(io::Error) -> LogError + Copy {
        move |source| LogError::Io {
            path: path.to_owned(),
            source,
        }
    }
}
