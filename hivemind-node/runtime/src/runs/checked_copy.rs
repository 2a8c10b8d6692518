//! The copy of a run's file that its command gets.
//!
//! The executor may be root, and does not trust the daemon that has fetched the file. So it hashes
//! exactly the bytes that it copies. The command can also change or move its copy, while other
//! hosts still fetch the original. All functions block.

use std::fs::{self, DirBuilder, File, Permissions};
use std::io::{self, Read as _, Write as _};
use std::os::fd::AsRawFd as _;
use std::os::unix::fs::{
    DirBuilderExt as _, OpenOptionsExt as _, PermissionsExt as _, fchown, symlink,
};
use std::path::{Path, PathBuf};

use hivemind_core::keys::Hasher;
use hivemind_core::wire::run::RunFile;
use hivemind_pki::random_bytes;
use hivemind_storage::{DiskBudget, DiskUse};
use rustix::fs::{Mode, OFlags};
use thiserror::Error;

/// Other users cannot enter the directory of the executor, so their copies are here. Unlike `/tmp`,
/// it is on a disk.
const SHARED_FOLDER: &str = "/var/tmp";
const BUFFER_BYTES: usize = 256 << 10;

/// Why a command does not get its file.
#[derive(Debug, Error)]
pub(super) enum CopyError {
    #[error(
        "the file was changed or damaged after it was signed: its hash differs on this host; send it again"
    )]
    Changed,
    #[error("this host has lost the file after it had fetched it; send it again")]
    Missing,
    #[error("this host cannot copy the file for the command: {0}")]
    Disk(#[from] io::Error),
}

/// A file that the daemon has fetched.
#[derive(Clone)]
pub(super) struct FetchedFile {
    pub(super) signed: RunFile,
    /// `None` if the daemon does not have it.
    pub(super) source: Option<PathBuf>,
    /// The directory for the copies.
    pub(super) copies: PathBuf,
    pub(super) budget: DiskBudget,
}

/// A copy with the signed hash. Dropping it deletes it.
#[derive(Debug)]
pub(super) struct CheckedCopy {
    pub(super) path: PathBuf,
    /// Its directory among the copies, or a link to that directory.
    entry: PathBuf,
}

impl FetchedFile {
    /// `user` has the ids of the command's user and group, unless they are those of this process.
    pub(super) fn copy(self, user: Option<(u32, u32)>) -> Result<CheckedCopy, CopyError> {
        let mut source = open_regular(self.source.as_deref().ok_or(CopyError::Missing)?)?
            .take(self.signed.bytes() + 1);
        let name = format!("hivemind-{:032x}", u128::from_le_bytes(random_bytes()));
        let entry = std::path::absolute(self.copies.join(&name))?;
        let folder = if user.is_some() {
            Path::new(SHARED_FOLDER).join(name)
        } else {
            entry.clone()
        };
        let copy = CheckedCopy {
            path: folder.join(self.signed.name()),
            entry,
        };

        DirBuilder::new()
            .recursive(true)
            .mode(0o700)
            .create(&self.copies)?;
        DirBuilder::new().mode(0o700).create(&folder)?;
        let mut budget = self.budget;
        if user.is_some() {
            // After a crash, the link leads to what is left.
            symlink(&folder, &copy.entry)?;
            fs::set_permissions(&folder, Permissions::from_mode(0o711))?;
            budget = DiskBudget::of(&folder);
        }
        budget.check(DiskUse::RunFiles, self.signed.bytes())?;

        let mut target = File::options()
            .write(true)
            .create_new(true)
            .mode(0o700)
            .open(&copy.path)?;
        let mut hasher = Hasher::default();
        let mut buffer = vec![0; BUFFER_BYTES];
        while let length @ 1.. = source.read(&mut buffer)? {
            hasher.update(&buffer[..length]);
            target.write_all(&buffer[..length])?;
        }
        if hasher.digest() != self.signed.hash() {
            return Err(CopyError::Changed);
        }
        // Not earlier: the daemon could have named a secret file of root.
        if let Some((user, group)) = user {
            fchown(&target, Some(user), Some(group))?;
        }
        Ok(copy)
    }
}

/// Opening a device or a pipe can have an effect, or block. So this looks at the file first.
fn open_regular(path: &Path) -> Result<File, CopyError> {
    let found = File::from(
        rustix::fs::open(path, OFlags::PATH | OFlags::CLOEXEC, Mode::empty())
            .map_err(io::Error::from)?,
    );
    if !found.metadata()?.is_file() {
        return Err(CopyError::Changed);
    }
    Ok(File::open(format!("/proc/self/fd/{}", found.as_raw_fd()))?)
}

impl Drop for CheckedCopy {
    fn drop(&mut self) {
        remove(&self.entry);
    }
}

/// Removes the copies that a crash has left.
pub(super) fn remove_leftovers(copies: &Path) {
    for entry in fs::read_dir(copies).into_iter().flatten().flatten() {
        remove(&entry.path());
    }
}

/// A failure is ignored, because the command may have removed the directory.
fn remove(entry: &Path) {
    if let Ok(folder) = fs::read_link(entry) {
        let _ = fs::remove_dir_all(folder);
    }
    let _ = fs::remove_dir_all(entry);
}

#[cfg(test)]
mod tests {
    use hivemind_core::keys::hash;

    use super::*;

    fn fetched(folder: &Path, content: &str) -> FetchedFile {
        fs::write(folder.join("source"), content).unwrap();
        let signed = RunFile::new(1, "a.deb", 6, hash(&[b"signed"])).unwrap();
        FetchedFile {
            signed,
            source: Some(folder.join("source")),
            copies: folder.join("copies"),
            budget: DiskBudget::default(),
        }
    }

    #[test]
    fn a_command_gets_only_the_signed_content_and_no_copy_stays() {
        let folder = tempfile::tempdir().unwrap();
        let folder = folder.path();
        let copy = fetched(folder, "signed").copy(None).unwrap();
        for content in ["Signed", "signed!", "sign", ""] {
            assert!(
                matches!(fetched(folder, content).copy(None), Err(CopyError::Changed)),
                "{content}"
            );
        }
        assert_eq!(fs::read_to_string(&copy.path).unwrap(), "signed");
        drop(copy);

        let not_a_file = FetchedFile {
            source: Some(folder.into()),
            ..fetched(folder, "signed")
        };
        assert!(matches!(not_a_file.copy(None), Err(CopyError::Changed)));
        let on_full_disk = fetched(folder, "signed");
        on_full_disk.budget.simulate(1 << 30, 1 << 20);
        assert!(
            matches!(on_full_disk.copy(None), Err(CopyError::Disk(error)) if error.kind() == io::ErrorKind::StorageFull)
        );
        assert_eq!(fs::read_dir(folder.join("copies")).unwrap().count(), 0);
    }
}
