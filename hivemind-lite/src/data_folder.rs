//! The directory that contains the data of a cluster: a permanent one, or a temporary one that the
//! process removes.
//!
//! ```text
//! DIR/format         identifies the directory and its version
//! DIR/lock           locked by the process that uses the directory
//! DIR/ca/            the certificate authority
//! DIR/bootstrapping  exists during the first start; if that is interrupted, the next start deletes nodes/
//! DIR/bootstrapped   exists after the first successful start
//! DIR/addresses      the last address of each node; optional
//! DIR/nodes/NAME/    the data of each node
//! ```

use std::collections::BTreeMap;
use std::fs::{self, DirBuilder, File, OpenOptions, Permissions};
use std::io::{self, Read as _};
use std::net::SocketAddr;
use std::os::unix::fs::{DirBuilderExt as _, PermissionsExt as _};
use std::path::{Path, PathBuf};

use hivemind_base::atomic_file;
use hivemind_core::ids::NodeName;
use hivemind_pki::CertificateFileError;
use hivemind_storage::{LOCK_FILE, OpenError};
use tempfile::TempDir;
use thiserror::Error;

use crate::args::VOTER_PREFIX;
use crate::display::count;

const FORMAT: &str = "hivemind-lite data folder, format 2\n";
const FORMAT_PREFIX: &str = "hivemind-lite data folder, format ";
const FORMAT_FILE: &str = "format";
/// The temporary file of the format file, in this version and in earlier ones.
const UNFINISHED_FORMAT_FILES: [&str; 2] = ["format.tmp", "format.new"];
const CA_FOLDER: &str = "ca";
const BOOTSTRAPPING_FILE: &str = "bootstrapping";
const BOOTSTRAPPED_FILE: &str = "bootstrapped";
const ADDRESSES_FILE: &str = "addresses";
const NODES_FOLDER: &str = "nodes";
/// This file is in the directory of each node that has ever run.
const IDENTITY_FILE: &str = "identity";
const TEMPORARY_PREFIX: &str = "hivemind-lite-";

/// Why a data directory cannot be used. Its content was not changed.
#[derive(Debug, Error)]
pub enum DataFolderError {
    /// This user has no write permission.
    #[error("--data-dir: cannot write to {}: {source}; make it writable for this user, or choose another directory", path.display())]
    NotWritable {
        /// The file or directory.
        path: PathBuf,
        /// The error of the operating system.
        source: io::Error,
    },
    /// The path, or a parent of it, is a file.
    #[error("--data-dir: {} is not a directory; choose another path", path.display())]
    NotADirectory {
        /// The path of the file.
        path: PathBuf,
    },
    /// The directory contains files of another program.
    #[error("--data-dir: {} contains {found:?}, which is not from hivemind-lite; choose an empty directory or a new one", path.display())]
    ForeignFolder {
        /// The path of the directory.
        path: PathBuf,
        /// The name of one of these files.
        found: String,
    },
    /// Another process uses the directory.
    #[error("--data-dir: {} is in use{}; stop that process, or choose another directory", path.display(), by_process(*process))]
    InUse {
        /// The path of the directory.
        path: PathBuf,
        /// The id of the process, if known.
        process: Option<u32>,
    },
    /// The format file is damaged, or from another version.
    #[error(
        "--data-dir: {} is damaged or from another version of hivemind-lite; use that version, restore the file from a backup, \
         or choose another directory", path.display()
    )]
    Format {
        /// The path of the format file.
        path: PathBuf,
    },
    /// The certificate authority cannot be loaded or saved.
    #[error("--data-dir: {0}")]
    Ca(#[from] CertificateFileError),
    /// The directory contains a cluster, but its certificate authority is missing.
    #[error(
        "--data-dir: the certificate authority of the cluster in {} is missing; restore {} from a backup, or choose another directory \
         for a new cluster", path.display(), path.join(CA_FOLDER).display()
    )]
    MissingCa {
        /// The path of the directory.
        path: PathBuf,
    },
    /// The directory contains nodes, but nothing shows whether their cluster was bootstrapped.
    #[error(
        "--data-dir: {} contains {node} and perhaps other nodes, but the file {} is missing; create an empty file with this name to \
         resume the cluster, or choose another directory for a new one", path.display(), path.join(BOOTSTRAPPED_FILE).display()
    )]
    NotBootstrapped {
        /// The path of the directory.
        path: PathBuf,
        /// The name of the first node.
        node: String,
    },
    /// The voters that would run are not a majority of those in the directory.
    #[error(
        "--data-dir: {} contains a cluster of {}, and --voters {run} is not a majority; use --voters {last}, or, if {} left the cluster, \
         move {} aside", path.display(), count(*stored, "voter"), unused.join(", "), node_folders(path, unused)
    )]
    TooFewVoters {
        /// The path of the directory.
        path: PathBuf,
        /// The number of voters that would run.
        run: u16,
        /// The number of voters in the directory.
        stored: usize,
        /// The highest number of a voter in the directory.
        last: u16,
        /// The names of the voters that would not run.
        unused: Vec<String>,
    },
    /// Any other error of the file system.
    #[error("--data-dir: {}: {source}; correct that, or choose another directory", path.display())]
    Io {
        /// The file or directory.
        path: PathBuf,
        /// The error of the operating system.
        source: io::Error,
    },
}

fn by_process(process: Option<u32>) -> String {
    process.map_or_else(String::new, |id| format!(" by process {id}"))
}

fn node_folders(path: &Path, names: &[String]) -> String {
    let folders: Vec<String> = names
        .iter()
        .map(|name| path.join(NODES_FOLDER).join(name).display().to_string())
        .collect();
    folders.join(" and ")
}

impl DataFolderError {
    fn new(path: &Path, source: io::Error) -> Self {
        let path = path.to_owned();
        match source.kind() {
            io::ErrorKind::PermissionDenied | io::ErrorKind::ReadOnlyFilesystem => {
                DataFolderError::NotWritable { path, source }
            }
            io::ErrorKind::NotADirectory | io::ErrorKind::AlreadyExists => {
                DataFolderError::NotADirectory { path }
            }
            _ => DataFolderError::Io { path, source },
        }
    }
}

/// The data directory of a cluster. Only one process can have it open.
#[derive(Debug)]
pub struct DataFolder {
    path: PathBuf,
    /// Holds the lock until it is dropped.
    _lock: File,
    /// Removes a temporary directory when it is dropped.
    temporary: Option<TempDir>,
}

impl DataFolder {
    /// Opens a permanent directory. Creates it if it does not exist.
    ///
    /// # Errors
    /// The directory cannot be written, is in use, or contains something else.
    pub fn open(path: &Path) -> Result<Self, DataFolderError> {
        let io_error = |error| DataFolderError::new(path, error);
        let path = &std::path::absolute(path).map_err(io_error)?;
        create_private_folder(path).map_err(io_error)?;
        let names = hivemind_storage::content_names(path).map_err(io_error)?;
        let has_format = names.iter().any(|name| name == FORMAT_FILE);
        // A crash may have left an unfinished format file.
        let may_exist =
            |name: &str| has_format || name == LOCK_FILE || UNFINISHED_FORMAT_FILES.contains(&name);
        if let Some(found) = names.into_iter().find(|name| !may_exist(name)) {
            return Err(DataFolderError::ForeignFolder {
                path: path.clone(),
                found,
            });
        }
        refuse_newer_data(path)?;
        let lock = lock(path)?;
        let format = path.join(FORMAT_FILE);
        if has_format {
            hivemind_storage::migrate::convert_lite_folder(path).map_err(io_error)?;
        }
        if !has_format {
            atomic_file::replace(&format, FORMAT.as_bytes())
                .map_err(|error| DataFolderError::new(&format, error))?;
        } else if fs::read(&format).map_err(|error| DataFolderError::new(&format, error))?
            != FORMAT.as_bytes()
        {
            return Err(DataFolderError::Format { path: format });
        }
        Ok(DataFolder {
            path: path.clone(),
            _lock: lock,
            temporary: None,
        })
    }

    /// Creates a temporary directory, which is removed when this is dropped. Also removes the
    /// directories of killed processes.
    ///
    /// # Errors
    /// The system's directory for temporary files cannot be written.
    pub fn temporary() -> Result<Self, DataFolderError> {
        DataFolder::temporary_in(&std::env::temp_dir())
    }

    /// Removes a temporary directory now. A task that shares this value may not drop it before the
    /// process ends.
    pub(crate) fn remove_if_temporary(&self) {
        // After an error, the next process removes it.
        let _ = self.temporary.as_ref().map(fs::remove_dir_all);
    }

    /// Like [`temporary`](Self::temporary), in another parent. Only this user can open the
    /// directory.
    pub(crate) fn temporary_in(parent: &Path) -> Result<Self, DataFolderError> {
        remove_abandoned_folders(parent);
        let folder = tempfile::Builder::new()
            .prefix(TEMPORARY_PREFIX)
            .permissions(Permissions::from_mode(0o700))
            .tempdir_in(parent);
        let folder = folder.map_err(|error| DataFolderError::new(parent, error))?;
        let lock = lock(folder.path())?;
        Ok(DataFolder {
            path: folder.path().to_owned(),
            _lock: lock,
            temporary: Some(folder),
        })
    }

    /// The path of the directory.
    pub fn path(&self) -> &Path {
        &self.path
    }

    /// The path of the certificate authority.
    pub fn certificate_authority(&self) -> PathBuf {
        self.path.join(CA_FOLDER)
    }

    /// The path of a node's data.
    pub fn node(&self, name: &NodeName) -> PathBuf {
        self.path.join(NODES_FOLDER).join(name.as_str())
    }

    /// Whether the directory contains a cluster whose first start was successful.
    pub fn is_bootstrapped(&self) -> bool {
        self.path.join(BOOTSTRAPPED_FILE).exists()
    }

    /// Records that the first start was successful. Later starts resume the cluster.
    ///
    /// # Errors
    /// The directory cannot be written.
    pub(crate) fn mark_bootstrapped(&self) -> Result<(), DataFolderError> {
        let path = self.path.join(BOOTSTRAPPED_FILE);
        atomic_file::replace(&path, b"").map_err(|error| DataFolderError::new(&path, error))?;
        let bootstrapping = self.path.join(BOOTSTRAPPING_FILE);
        atomic_file::remove(&bootstrapping)
            .map_err(|error| DataFolderError::new(&bootstrapping, error))
    }

    /// Prepares the first start. Deletes the nodes of an interrupted one.
    ///
    /// # Errors
    /// The directory cannot be written, or contains nodes that may belong to a cluster. These are
    /// not deleted.
    pub(crate) fn begin_bootstrap(&self) -> Result<(), DataFolderError> {
        let bootstrapping = self.path.join(BOOTSTRAPPING_FILE);
        if !bootstrapping.exists()
            && let Some(node) = self.node_names()?.into_iter().next()
        {
            return Err(DataFolderError::NotBootstrapped {
                path: self.path.clone(),
                node,
            });
        }
        atomic_file::replace(&bootstrapping, b"")
            .map_err(|error| DataFolderError::new(&bootstrapping, error))?;
        let nodes = self.path.join(NODES_FOLDER);
        match fs::remove_dir_all(&nodes) {
            Err(error) if error.kind() != io::ErrorKind::NotFound => {
                return Err(DataFolderError::new(&nodes, error));
            }
            Ok(()) | Err(_) => {}
        }
        create_private_folder(&nodes).map_err(|error| DataFolderError::new(&nodes, error))
    }

    /// The names of the voters in the directory that do not run if there are `run` voters.
    ///
    /// # Errors
    /// The running voters would not be a majority, or the directory cannot be read.
    pub(crate) fn unused_voters(&self, run: u16) -> Result<Vec<String>, DataFolderError> {
        let number = |name: &String| name.strip_prefix(VOTER_PREFIX)?.parse::<u16>().ok();
        let stored: Vec<(u16, String)> = self
            .node_names()?
            .into_iter()
            .filter_map(|name| Some((number(&name)?, name)))
            .collect();
        let unused: Vec<String> = stored
            .iter()
            .filter(|(number, _)| *number > run)
            .map(|(_, name)| name.clone())
            .collect();
        let used = stored.len() - unused.len();
        match stored.iter().map(|(number, _)| *number).max() {
            Some(last) if !unused.is_empty() && used < stored.len() / 2 + 1 => {
                Err(DataFolderError::TooFewVoters {
                    path: self.path.clone(),
                    run,
                    stored: stored.len(),
                    last,
                    unused,
                })
            }
            Some(_) | None => Ok(unused),
        }
    }

    /// Whether the directory contains data of this node.
    pub fn has_node(&self, name: &NodeName) -> bool {
        self.node(name).join(IDENTITY_FILE).exists()
    }

    /// The names of all nodes that have ever run, sorted.
    fn node_names(&self) -> Result<Vec<String>, DataFolderError> {
        let nodes = self.path.join(NODES_FOLDER);
        let io_error = |error| DataFolderError::new(&nodes, error);
        let entries = match fs::read_dir(&nodes) {
            Err(error) if error.kind() == io::ErrorKind::NotFound => return Ok(Vec::new()),
            entries => entries.map_err(io_error)?,
        };
        let mut names = Vec::new();
        for entry in entries {
            let entry = entry.map_err(io_error)?;
            if entry.path().join(IDENTITY_FILE).exists() {
                names.push(entry.file_name().to_string_lossy().into_owned());
            }
        }
        names.sort_unstable();
        Ok(names)
    }

    /// The last address of each node. Invalid lines are ignored, since the addresses are optional.
    pub fn addresses(&self) -> BTreeMap<NodeName, SocketAddr> {
        let text = fs::read(self.path.join(ADDRESSES_FILE)).unwrap_or_default();
        let text = String::from_utf8_lossy(&text).into_owned();
        let parse_line = |line: &str| {
            let (name, address) = line.split_once(' ')?;
            Some((NodeName::new(name).ok()?, address.parse().ok()?))
        };
        text.lines().filter_map(parse_line).collect()
    }

    /// Saves the address of each node.
    ///
    /// # Errors
    /// The directory cannot be written.
    pub(crate) fn save_addresses(
        &self,
        addresses: &BTreeMap<NodeName, SocketAddr>,
    ) -> Result<(), DataFolderError> {
        let path = self.path.join(ADDRESSES_FILE);
        let text: String = addresses
            .iter()
            .map(|(name, address)| format!("{name} {address}\n"))
            .collect();
        atomic_file::replace(&path, text.as_bytes())
            .map_err(|error| DataFolderError::new(&path, error))
    }
}

/// Refuses a directory that a newer version has written to. Changes nothing.
fn refuse_newer_data(folder: &Path) -> Result<(), DataFolderError> {
    let refused = |path: PathBuf, why: String| DataFolderError::Io {
        path,
        source: io::Error::other(why),
    };
    let number = |text: &str| {
        text.strip_prefix(FORMAT_PREFIX)?
            .split(|c: char| !c.is_ascii_digit())
            .next()?
            .parse::<u32>()
            .ok()
    };
    let format = folder.join(FORMAT_FILE);
    if let Some(found) = number(&fs::read_to_string(&format).unwrap_or_default())
        .filter(|found| Some(*found) > number(FORMAT))
    {
        return Err(refused(
            format,
            format!(
                "the directory has format {found}; start the newer version of hivemind-lite that created it"
            ),
        ));
    }
    let mut nodes = fs::read_dir(folder.join(NODES_FOLDER))
        .into_iter()
        .flatten()
        .flatten()
        .map(|entry| entry.path());
    nodes.try_for_each(|node| {
        hivemind_storage::refuse_newer_data(&node).map_err(|error| refused(node, error.to_string()))
    })
}

pub(crate) fn create_private_folder(path: &Path) -> io::Result<()> {
    DirBuilder::new().recursive(true).mode(0o700).create(path)
}

fn lock(folder: &Path) -> Result<File, DataFolderError> {
    hivemind_storage::lock_folder(folder).map_err(|error| match error {
        OpenError::InUse { path, by } => DataFolderError::InUse { path, process: by },
        OpenError::Io { path, source } => DataFolderError::new(&path, source),
        other => DataFolderError::new(folder, io::Error::other(other)),
    })
}

/// Removes the temporary directories of killed processes, which are no longer locked. Ignores
/// errors, since a directory may belong to another user.
fn remove_abandoned_folders(parent: &Path) {
    for entry in fs::read_dir(parent).into_iter().flatten().flatten() {
        if !entry
            .file_name()
            .to_string_lossy()
            .starts_with(TEMPORARY_PREFIX)
        {
            continue;
        }
        let Ok(mut lock) = OpenOptions::new()
            .read(true)
            .open(entry.path().join(LOCK_FILE))
        else {
            continue;
        };
        let mut process = String::new();
        // If the lock file is empty, a new process is about to lock it.
        let is_abandoned = lock
            .read_to_string(&mut process)
            .is_ok_and(|_| !process.is_empty())
            && lock.try_lock().is_ok();
        if is_abandoned && let Err(error) = fs::remove_dir_all(entry.path()) {
            tracing::debug!(%error, folder = %entry.path().display(), "cannot remove the temporary folder of a killed process");
        }
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    fn new_folder(parent: &TempDir) -> DataFolder {
        DataFolder::open(&parent.path().join("data")).unwrap()
    }

    /// Creates the data of a node, as if it had run.
    fn create_node(folder: &DataFolder, name: &str) -> PathBuf {
        let node = folder.node(&NodeName::new(name).unwrap());
        fs::create_dir_all(&node).unwrap();
        fs::write(node.join(IDENTITY_FILE), "").unwrap();
        node
    }

    #[test]
    fn a_new_volume_counts_as_empty() {
        let folder = tempfile::tempdir().unwrap();
        fs::create_dir(folder.path().join("lost+found")).unwrap();
        assert!(!DataFolder::open(folder.path()).unwrap().is_bootstrapped());
    }

    #[test]
    fn only_one_process_can_use_a_folder() {
        let parent = tempfile::tempdir().unwrap();
        let folder = new_folder(&parent);
        let error = DataFolder::open(folder.path()).unwrap_err();
        assert!(
            matches!(error, DataFolderError::InUse { process: Some(id), .. } if id == std::process::id()),
            "{error}"
        );
        drop(folder);
        new_folder(&parent);
    }

    #[test]
    fn a_folder_of_another_program_is_not_changed() {
        let folder = tempfile::tempdir().unwrap();
        fs::write(folder.path().join("thesis.txt"), "").unwrap();
        let error = DataFolder::open(folder.path()).unwrap_err();
        assert!(
            matches!(&error, DataFolderError::ForeignFolder { found, .. } if found == "thesis.txt"),
            "{error}"
        );
        assert_eq!(fs::read_dir(folder.path()).unwrap().count(), 1);
    }

    #[test]
    fn a_folder_can_be_opened_after_a_crash_at_its_creation() {
        let folder = tempfile::tempdir().unwrap();
        for name in UNFINISHED_FORMAT_FILES {
            fs::write(folder.path().join(name), "hivemind-l").unwrap();
        }
        DataFolder::open(folder.path()).unwrap();
    }

    #[test]
    fn a_file_and_a_folder_of_another_version_are_rejected() {
        let parent = tempfile::tempdir().unwrap();
        let file = parent.path().join("file");
        fs::write(&file, "").unwrap();
        assert!(matches!(
            DataFolder::open(&file),
            Err(DataFolderError::NotADirectory { .. })
        ));
        let path = new_folder(&parent).path().to_owned();
        fs::write(
            path.join(FORMAT_FILE),
            "hivemind-lite data folder, format 999\n",
        )
        .unwrap();
        assert!(
            DataFolder::open(&path).is_err_and(|error| error.to_string().contains("format 999"))
        );
        fs::write(path.join(FORMAT_FILE), "something else\n").unwrap();
        assert!(matches!(
            DataFolder::open(&path),
            Err(DataFolderError::Format { .. })
        ));
    }

    #[test]
    fn nodes_are_only_deleted_if_the_first_start_was_interrupted() {
        let parent = tempfile::tempdir().unwrap();
        let folder = new_folder(&parent);
        folder.begin_bootstrap().unwrap();
        let node = create_node(&folder, "voter1");
        folder.begin_bootstrap().unwrap();
        assert!(!node.exists(), "the first start was interrupted");
        let node = create_node(&folder, "voter1");
        folder.mark_bootstrapped().unwrap();
        fs::remove_file(folder.path().join(BOOTSTRAPPED_FILE)).unwrap();
        let error = folder.begin_bootstrap().unwrap_err();
        assert!(
            matches!(&error, DataFolderError::NotBootstrapped { node, .. } if node == "voter1"),
            "{error}"
        );
        assert!(node.exists());
    }

    #[test]
    fn a_minority_of_the_voters_is_rejected() {
        let parent = tempfile::tempdir().unwrap();
        let folder = new_folder(&parent);
        for name in ["voter1", "voter2", "voter3", "web1"] {
            create_node(&folder, name);
        }
        let error = folder.unused_voters(1).unwrap_err();
        assert!(
            matches!(
                error,
                DataFolderError::TooFewVoters {
                    run: 1,
                    stored: 3,
                    last: 3,
                    ..
                }
            ),
            "{error}"
        );
        assert_eq!(folder.unused_voters(2).unwrap(), ["voter3"]);
        assert!(
            folder.unused_voters(3).unwrap().is_empty()
                && folder.unused_voters(5).unwrap().is_empty()
        );
    }

    #[test]
    fn addresses_are_restored_and_invalid_lines_ignored() {
        let parent = tempfile::tempdir().unwrap();
        let folder = new_folder(&parent);
        let addresses = BTreeMap::from([(
            NodeName::new("web1").unwrap(),
            "127.0.0.1:4000".parse().unwrap(),
        )]);
        folder.save_addresses(&addresses).unwrap();
        assert_eq!(folder.addresses(), addresses);
        fs::write(
            folder.path().join(ADDRESSES_FILE),
            b"web1 127.0.0.1:4000\nweb2\n\xff\xff x\n",
        )
        .unwrap();
        assert_eq!(folder.addresses(), addresses);
    }

    #[test]
    fn a_temporary_folder_is_removed_when_dropped() {
        let folder = DataFolder::temporary().unwrap();
        let path = folder.path().to_owned();
        assert!(path.is_dir());
        drop(folder);
        assert!(!path.exists());
    }

    #[test]
    fn only_the_temporary_folders_of_killed_processes_are_removed() {
        let parent = tempfile::tempdir().unwrap();
        for name in [
            "hivemind-lite-killed",
            "hivemind-lite-running",
            "hivemind-lite-new",
            "other",
        ] {
            fs::create_dir(parent.path().join(name)).unwrap();
        }
        fs::write(parent.path().join("hivemind-lite-killed/lock"), "1\n").unwrap();
        let _lock = lock(&parent.path().join("hivemind-lite-running")).unwrap();
        remove_abandoned_folders(parent.path());
        let mut names: Vec<_> = fs::read_dir(parent.path())
            .unwrap()
            .map(|entry| entry.unwrap().file_name())
            .collect();
        names.sort();
        assert_eq!(
            names,
            ["hivemind-lite-new", "hivemind-lite-running", "other"]
        );
    }
}
