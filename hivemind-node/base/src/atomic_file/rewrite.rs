//! Gives a file of the operator new content, and keeps its other properties: mode, owner, ACL,
//! extended attributes and links.

use std::fs::{self, File, OpenOptions, Permissions};
use std::io::{self, Write as _};
use std::os::unix::fs::{MetadataExt as _, OpenOptionsExt, PermissionsExt as _, fchown};
use std::path::{Path, PathBuf};

use rustix::fs::{
    FallocateFlags, XattrFlags, fallocate, fgetxattr, flistxattr, fremovexattr, fsetxattr,
};
use rustix::io::Errno;
use rustix::process::geteuid;

use crate::atomic_file::replace::Replacement;

/// The mode of a file that did not exist.
const DEFAULT_MODE: u32 = 0o644;
/// Maximum number of symbolic links that are followed, as in the kernel.
const MAX_LINKS: usize = 40;
/// The maximum size of an extended attribute, and of the list of their names, in bytes.
const MAX_ATTRIBUTE_BYTES: usize = 64 << 10;
/// The attribute with the ACL. A new file inherits one from its directory.
const ACL: &[u8] = b"system.posix_acl_access";
/// The kernel computes these attributes from the content.
const CONTENT_HASHES: [&[u8]; 2] = [b"security.ima", b"security.evm"];

/// New content for a file, in a hidden file beside it. If this is dropped before
/// [`commit`](Self::commit), the file stays as it was.
#[derive(Debug)]
pub struct Rewrite<'a> {
    path: &'a Path,
    content: &'a [u8],
    new: Replacement,
    /// Whether the hidden file has all properties of the file.
    can_replace: bool,
    /// The mode that the file gets in place of its own.
    mode: Option<u32>,
}

impl<'a> Rewrite<'a> {
    /// Writes `content` to the [hidden neighbor](hidden_neighbor) `new` of a regular or missing
    /// file.
    pub fn begin(path: &'a Path, content: &'a [u8]) -> io::Result<Self> {
        Rewrite::begin_with_mode(path, content, None)
    }

    /// Like [`begin`](Self::begin). With a `mode`, the file gets that in place of its own. The
    /// umask does not change it.
    pub fn begin_with_mode(
        path: &'a Path,
        content: &'a [u8],
        mode: Option<u32>,
    ) -> io::Result<Self> {
        let new = Replacement::begin_at(path, &hidden_neighbor(path, "new"))?;
        new.file().write_all(content)?;
        let can_replace = match File::open(path) {
            Ok(old) => {
                copy_properties(&old, new.file(), mode).is_ok() && old.metadata()?.nlink() == 1
            }
            Err(error) if error.kind() == io::ErrorKind::NotFound => {
                new.file()
                    .set_permissions(Permissions::from_mode(mode.unwrap_or(DEFAULT_MODE)))?;
                true
            }
            Err(error) => return Err(error),
        };
        Ok(Rewrite {
            path,
            content,
            new,
            can_replace,
            mode,
        })
    }

    /// Puts the content in place, durably. That is atomic, unless only the file itself can keep its
    /// properties: if it has further hard links, is a mount point, or belongs to another user.
    pub fn commit(self) -> io::Result<()> {
        if self.can_replace {
            match self.new.commit() {
                Err(error) if error.kind() == io::ErrorKind::ResourceBusy => {}
                replaced => return replaced.map(drop),
            }
        } else {
            // This frees the disk space for the content.
            drop(self.new);
        }
        let mut file = OpenOptions::new().write(true).open(self.path)?;
        // Before the write, because the content may be a secret.
        if let Some(mode) = self.mode
            && file.metadata()?.mode() & 0o7777 != mode
        {
            file.set_permissions(Permissions::from_mode(mode))?;
        }
        let length = self.content.len() as u64;
        let mode = file.metadata()?.permissions();
        // A full disk must not leave half of each content. Not every file system can reserve disk
        // space.
        if let Err(error @ (Errno::NOSPC | Errno::DQUOT)) =
            fallocate(&file, FallocateFlags::KEEP_SIZE, 0, length)
        {
            return Err(error.into());
        }
        file.write_all(self.content)?;
        file.set_len(length)?;
        // A write clears the setuid bit. Only the owner can set it again.
        let _ = file.set_permissions(mode);
        file.sync_all()
    }
}

/// Gives the file at `path` new content. If that is a symbolic link, its target gets it.
pub fn rewrite(path: &Path, content: &[u8]) -> io::Result<()> {
    Rewrite::begin(&follow_links(path)?, content)?.commit()
}

fn copy_properties(old: &File, new: &File, mode: Option<u32>) -> io::Result<()> {
    let wanted = old.metadata()?;
    let own = new.metadata()?;
    if (wanted.uid(), wanted.gid()) != (own.uid(), own.gid()) {
        fchown(new, Some(wanted.uid()), Some(wanted.gid()))?;
    }
    // Fails if it has none.
    let _ = fremovexattr(new, ACL);
    let mut names = vec![0; MAX_ATTRIBUTE_BYTES];
    let mut value = vec![0; MAX_ATTRIBUTE_BYTES];
    let length = flistxattr(old, &mut names[..]).or_else(|error| {
        if error == Errno::NOTSUP {
            Ok(0)
        } else {
            Err(error)
        }
    })?;
    for name in names[..length]
        .split(|byte| *byte == 0)
        .filter(|name| !name.is_empty() && !CONTENT_HASHES.contains(name))
    {
        let length = fgetxattr(old, name, &mut value[..])?;
        fsetxattr(new, name, &value[..length], XattrFlags::empty())?;
    }
    new.set_permissions(mode.map_or(wanted.permissions(), Permissions::from_mode))
}

/// The file that a path names.
///
/// In a directory that all users can write to, such as `/tmp`, another user could create a link,
/// and choose the file that is replaced. So only links of root and of this user are followed.
pub fn follow_links(path: &Path) -> io::Result<PathBuf> {
    let mut path = path.to_owned();
    for _ in 0..MAX_LINKS {
        let owner = match fs::symlink_metadata(&path) {
            Ok(metadata) if metadata.is_symlink() => metadata.uid(),
            _ => return Ok(path),
        };
        if owner != 0 && owner != geteuid().as_raw() {
            let message =
                format!("it is a symbolic link of another user ({owner}); name its target instead");
            return Err(io::Error::new(io::ErrorKind::PermissionDenied, message));
        }
        path = path
            .parent()
            .unwrap_or(Path::new(""))
            .join(fs::read_link(&path)?);
    }
    Err(Errno::LOOP.into())
}

/// A hidden file in the same directory. Programs that read all files of a directory skip it.
pub fn hidden_neighbor(path: &Path, suffix: &str) -> PathBuf {
    let name = path.file_name().unwrap_or_default().to_string_lossy();
    // A name has at most 255 bytes.
    path.with_file_name(format!(
        ".{}.{suffix}",
        &name[..name.floor_char_boundary(230)]
    ))
}

/// Opens a file to overwrite parts of it. A missing file is created, and only its owner can use it.
pub fn open_in_place(path: &Path) -> io::Result<File> {
    OpenOptions::new()
        .write(true)
        .create(true)
        .truncate(false)
        .mode(0o600)
        .open(path)
}

/// What to do about an error of a [`Rewrite`], with a semicolon before it. Empty if the error says
/// it.
pub fn rewrite_advice(error: &io::Error) -> &'static str {
    match Errno::from_io_error(error) {
        Some(Errno::NOENT | Errno::NOTDIR) => "; create its directory",
        Some(Errno::ACCESS) => {
            "; this user must be able to write the file, and to create a temporary file in its \
             directory"
        }
        Some(Errno::PERM) => {
            "; the file or its directory may be immutable or append-only: see `lsattr`"
        }
        Some(Errno::ROFS) => {
            "; the file and its directory must be on a writable mount. In a systemd unit, add \
             the directory to `ReadWritePaths=`"
        }
        Some(Errno::NOSPC | Errno::DQUOT) => "; free some space on that disk",
        _ => "",
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    /// What `setfacl -m u:65534:r` gives a file with the mode 0600.
    fn acl() -> Vec<u8> {
        let entry = |(tag, rights, id): (u16, u16, u32)| {
            [
                &tag.to_le_bytes()[..],
                &rights.to_le_bytes(),
                &id.to_le_bytes(),
            ]
            .concat()
        };
        let entries = [
            (1, 6, u32::MAX),
            (2, 4, 65534),
            (4, 0, u32::MAX),
            (16, 4, u32::MAX),
            (32, 0, u32::MAX),
        ];
        [2_u32.to_le_bytes().to_vec(), entries.map(entry).concat()].concat()
    }

    fn acl_of(path: &Path) -> Option<Vec<u8>> {
        let mut value = [0; 100];
        rustix::fs::getxattr(path, ACL, &mut value)
            .ok()
            .map(|length| value[..length].to_vec())
    }

    #[test]
    fn a_file_keeps_its_acl_and_gets_none_from_its_folder() {
        let folder = tempfile::tempdir().unwrap();
        let [with, without] = ["with", "without"].map(|name| folder.path().join(name));
        [&with, &without]
            .into_iter()
            .for_each(|path| crate::atomic_file::replace::replace(path, b"old").unwrap());
        rustix::fs::setxattr(&with, ACL, &acl(), XattrFlags::empty()).unwrap();
        rustix::fs::setxattr(
            folder.path(),
            "system.posix_acl_default",
            &acl(),
            XattrFlags::empty(),
        )
        .unwrap();
        for (path, acl, mode) in [(&with, Some(acl()), 0o640), (&without, None, 0o600)] {
            let before = fs::metadata(path).unwrap().ino();
            rewrite(path, b"new").unwrap();
            let after = fs::metadata(path).unwrap();
            assert_eq!(
                (fs::read(path).unwrap(), acl_of(path), after.mode() & 0o777),
                (b"new".to_vec(), acl, mode)
            );
            assert_ne!(after.ino(), before, "it was replaced atomically");
        }
    }

    #[test]
    fn all_names_of_a_file_have_the_new_content() {
        let folder = tempfile::tempdir().unwrap();
        let paths =
            ["x".repeat(255).as_str(), "hard", "symbolic"].map(|name| folder.path().join(name));
        rewrite(&paths[0], b"a long text").unwrap();
        fs::hard_link(&paths[0], &paths[1]).unwrap();
        std::os::unix::fs::symlink(&paths[0], &paths[2]).unwrap();
        rewrite(&paths[2], b"new").unwrap();
        assert_eq!(paths.map(|path| fs::read(path).unwrap()), [b"new"; 3]);
        assert_eq!(fs::read_dir(&folder).unwrap().count(), 3);
    }
}
