//! Checks whether other users could replace a program.

use std::collections::VecDeque;
use std::ffi::OsString;
use std::os::unix::fs::MetadataExt as _;
use std::path::{Component, Path, PathBuf};
use std::{fs, io};

use rustix::process::getuid;
use thiserror::Error;

/// Maximum number of symbolic links that are followed, as in the kernel.
const MAX_LINKS: usize = 40;
const WRITABLE_BY_OTHERS: u32 = 0o022;
/// In a directory with this bit, only the owner of a file can replace it.
const STICKY: u32 = 0o1000;

/// Why a path is not protected from other users.
#[derive(Debug, Error)]
pub enum Unprotected {
    /// Another user owns a file or directory.
    #[error("user {owner} owns {}; change its owner to root", path.display())]
    Owner {
        /// The file or directory: the path itself, a directory above it, or a symbolic link on the
        /// way.
        path: PathBuf,
        /// The id of the user.
        owner: u32,
    },
    /// Other users can write to a file or directory.
    #[error("other users can write to {}; run `chmod go-w {}`", path.display(), path.display())]
    Writable {
        /// The file or directory.
        path: PathBuf,
    },
    /// The path could not be checked.
    #[error("cannot read {}: {source}", path.display())]
    System {
        /// The file or directory.
        path: PathBuf,
        /// The error of the operating system.
        source: io::Error,
    },
}

/// Checks that only root and the user of this process can change or replace a file. No other user
/// may own or write to the file, the directories above it, and the symbolic links on the way.
///
/// # Errors
/// The first file or directory that is not protected.
pub fn check_protected(path: &Path) -> Result<(), Unprotected> {
    let own_user = getuid().as_raw();
    let mut current = PathBuf::from("/");
    let mut remaining: VecDeque<OsString> = components(path).collect();
    let mut links = 0;
    check(&current, own_user)?;
    while let Some(name) = remaining.pop_front() {
        if name == ".." {
            current.pop();
            continue;
        }
        let next = current.join(name);
        if !check(&next, own_user)? {
            current = next;
            continue;
        }
        let target = fs::read_link(&next).map_err(|source| Unprotected::System {
            path: next.clone(),
            source,
        })?;
        links += 1;
        if links > MAX_LINKS {
            return Err(Unprotected::System {
                path: next,
                source: io::ErrorKind::TooManyLinks.into(),
            });
        }
        if target.is_absolute() {
            current = PathBuf::from("/");
        }
        for name in components(&target).rev() {
            remaining.push_front(name);
        }
    }
    Ok(())
}

/// The names in a path. `..` stays, because it depends on where a link leads.
fn components(path: &Path) -> impl DoubleEndedIterator<Item = OsString> {
    path.components().filter_map(|component| match component {
        Component::Normal(name) => Some(name.to_owned()),
        Component::ParentDir => Some("..".into()),
        Component::RootDir | Component::CurDir | Component::Prefix(_) => None,
    })
}

/// Checks one file, directory or link. Returns whether it is a link.
fn check(path: &Path, own_user: u32) -> Result<bool, Unprotected> {
    let metadata = fs::symlink_metadata(path).map_err(|source| Unprotected::System {
        path: path.to_owned(),
        source,
    })?;
    if metadata.uid() != 0 && metadata.uid() != own_user {
        return Err(Unprotected::Owner {
            path: path.to_owned(),
            owner: metadata.uid(),
        });
    }
    // The mode of a link has no meaning.
    let is_sticky_folder = metadata.is_dir() && metadata.mode() & STICKY != 0;
    if !metadata.is_symlink() && !is_sticky_folder && metadata.mode() & WRITABLE_BY_OTHERS != 0 {
        return Err(Unprotected::Writable {
            path: path.to_owned(),
        });
    }
    Ok(metadata.is_symlink())
}

#[cfg(test)]
mod tests {
    use std::os::unix::fs::{PermissionsExt as _, symlink};

    use super::*;

    #[test]
    fn a_path_is_protected_if_other_users_can_change_no_part_of_it() {
        let root = tempfile::tempdir().unwrap();
        let path = |name: &str| root.path().join(name);
        let set_mode = |name: &str, mode| {
            fs::set_permissions(path(name), fs::Permissions::from_mode(mode)).unwrap()
        };
        fs::create_dir(path("bin")).unwrap();
        fs::write(path("bin/check"), "").unwrap();
        set_mode("bin", 0o755);
        set_mode("bin/check", 0o755);
        symlink("bin/../bin/check", path("link")).unwrap();
        symlink("loop", path("loop")).unwrap();
        for name in ["bin/check", "link"] {
            assert!(
                check_protected(&path(name)).is_ok(),
                "{name}: {:?}",
                check_protected(&path(name))
            );
        }
        assert!(matches!(
            check_protected(&path("loop")),
            Err(Unprotected::System { .. })
        ));
        assert!(matches!(
            check_protected(&path("missing")),
            Err(Unprotected::System { .. })
        ));
        set_mode("bin/check", 0o775);
        assert!(
            matches!(check_protected(&path("link")), Err(Unprotected::Writable { path }) if path.ends_with("bin/check"))
        );
        set_mode("bin/check", 0o755);
        set_mode("bin", 0o757);
        assert!(
            matches!(check_protected(&path("link")), Err(Unprotected::Writable { path }) if path.ends_with("bin"))
        );
    }
}
