//! Replaces and removes files durably. A crash leaves either the old or the new content of a file,
//! never a mix.
//!
//! The new content is written to a temporary file in the same directory. That file is synced and
//! renamed, and then the directory is synced. Only one thread may change a path at a time.

use std::fs::{self, File, OpenOptions, Permissions};
use std::io::{self, Write as _};
use std::os::unix::fs::{OpenOptionsExt as _, PermissionsExt as _};
use std::path::{Path, PathBuf};

use crate::atomic_file::descriptors::open_patiently;

/// Suffix of the temporary file of a replacement. A crash can leave such a file behind; its content
/// is incomplete.
pub const TEMPORARY_SUFFIX: &str = ".tmp";

/// The new content of a file, while it is written. If this is dropped before
/// [`commit`](Self::commit), the file stays as it was.
#[derive(Debug)]
pub struct Replacement {
    path: PathBuf,
    file: File,
    temporary: TemporaryPath,
}

/// Removes an unfinished file when it is dropped, so that it does not fill the disk.
#[derive(Debug)]
struct TemporaryPath {
    path: PathBuf,
    is_renamed: bool,
}

impl Drop for TemporaryPath {
    fn drop(&mut self) {
        if !self.is_renamed {
            // The next replacement tries it again.
            let _ = fs::remove_file(&self.path);
        }
    }
}

impl Replacement {
    /// Begins to replace or create the file at `path`. The new file is empty, and has mode 0600.
    pub fn begin(path: &Path) -> io::Result<Self> {
        let mut temporary = path.as_os_str().to_owned();
        temporary.push(TEMPORARY_SUFFIX);
        Replacement::begin_at(path, Path::new(&temporary))
    }

    /// Like [`begin`](Self::begin), with another temporary file in the same directory. Fails if
    /// that is a symbolic link: another user may have created it to choose the file that is
    /// written.
    pub(crate) fn begin_at(path: &Path, temporary: &Path) -> io::Result<Self> {
        match fs::symlink_metadata(temporary) {
            Ok(leftover) if leftover.is_file() => fs::remove_file(temporary)?,
            Ok(_) => {
                let message = format!(
                    "{} is in the way, and is not a regular file; remove it",
                    temporary.display()
                );
                return Err(io::Error::new(io::ErrorKind::AlreadyExists, message));
            }
            Err(_) => {}
        }
        let file = open_patiently(|| {
            OpenOptions::new()
                .write(true)
                .create_new(true)
                .mode(0o600)
                .open(temporary)
        })?;
        Ok(Replacement {
            path: path.to_owned(),
            file,
            temporary: TemporaryPath {
                path: temporary.to_owned(),
                is_renamed: false,
            },
        })
    }

    /// The new file, to write it and to set its mode and owner.
    pub fn file(&self) -> &File {
        &self.file
    }

    /// Puts the new file in place, durably. Returns it, open for further writes. After an error,
    /// the path has the old or the new content.
    pub fn commit(mut self) -> io::Result<File> {
        self.file.sync_all()?;
        fs::rename(&self.temporary.path, &self.path)?;
        self.temporary.is_renamed = true;
        sync_parent(&self.path)?;
        Ok(self.file)
    }
}

/// Replaces or creates the file at `path`. It gets mode 0600. The content is durable when this
/// returns.
pub fn replace(path: &Path, content: &[u8]) -> io::Result<()> {
    replace_with_parts(path, &[content])
}

/// Like [`replace`], with the concatenation of `parts` as the content.
pub fn replace_with_parts(path: &Path, parts: &[&[u8]]) -> io::Result<()> {
    let new = Replacement::begin(path)?;
    parts
        .iter()
        .try_for_each(|part| new.file().write_all(part))?;
    new.commit().map(drop)
}

/// Like [`replace`], with another mode. The umask does not change it.
pub fn replace_with_mode(path: &Path, content: &[u8], mode: u32) -> io::Result<()> {
    let new = Replacement::begin(path)?;
    new.file().write_all(content)?;
    new.file().set_permissions(Permissions::from_mode(mode))?;
    new.commit().map(drop)
}

/// Removes the file at `path` durably. Succeeds if it does not exist.
pub fn remove(path: &Path) -> io::Result<()> {
    match fs::remove_file(path) {
        Ok(()) => sync_parent(path),
        Err(error) if error.kind() == io::ErrorKind::NotFound => Ok(()),
        Err(error) => Err(error),
    }
}

/// Makes the creations, renames and removals inside `folder` durable.
pub fn sync_folder(folder: &Path) -> io::Result<()> {
    open_patiently(|| File::open(folder))?.sync_all()
}

/// Makes the creation, rename or removal of `path` durable.
pub fn sync_parent(path: &Path) -> io::Result<()> {
    match path.parent() {
        Some(parent) if !parent.as_os_str().is_empty() => sync_folder(parent),
        Some(_) | None => sync_folder(Path::new(".")),
    }
}

#[cfg(test)]
mod tests {
    use super::*;
    use crate::atomic_file::read::read;

    fn mode(path: &Path) -> u32 {
        fs::metadata(path).unwrap().permissions().mode() & 0o777
    }

    #[test]
    fn a_leftover_of_a_crash_gives_the_file_neither_its_content_nor_its_mode() {
        let folder = tempfile::tempdir().unwrap();
        let path = folder.path().join("a.key");
        let leftover = folder.path().join("a.key.tmp");
        replace_with_mode(&leftover, b"a long leftover", 0o666).unwrap();
        assert_eq!(mode(&leftover), 0o666);
        replace(&path, b"new").unwrap();
        assert_eq!(
            (
                read(&path).unwrap().unwrap(),
                mode(&path),
                leftover.exists()
            ),
            (b"new".to_vec(), 0o600, false)
        );
    }

    #[test]
    fn an_unfinished_replacement_leaves_only_the_old_file() {
        let folder = tempfile::tempdir().unwrap();
        let path = folder.path().join("a");
        replace(&path, b"old").unwrap();
        let new = Replacement::begin(&path).unwrap();
        new.file().write_all(b"half").unwrap();
        drop(new);
        assert_eq!(
            (
                read(&path).unwrap().unwrap(),
                fs::read_dir(&folder).unwrap().count()
            ),
            (b"old".to_vec(), 1)
        );
    }

    #[test]
    fn a_link_at_the_temporary_name_is_not_followed() {
        let folder = tempfile::tempdir().unwrap();
        let other = folder.path().join("other");
        replace(&other, b"precious").unwrap();
        std::os::unix::fs::symlink(&other, folder.path().join("a.tmp")).unwrap();
        assert_eq!(
            replace(&folder.path().join("a"), b"new")
                .unwrap_err()
                .kind(),
            io::ErrorKind::AlreadyExists
        );
        assert_eq!(read(&other).unwrap().unwrap(), b"precious");
    }
}
