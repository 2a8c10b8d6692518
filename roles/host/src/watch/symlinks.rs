//! Finds where the symbolic links among the host files lead, so that changes there are noticed too.

use std::collections::{BTreeMap, BTreeSet, VecDeque};
use std::ffi::OsString;
use std::path::{Component, Path, PathBuf};
use std::{fs, io};

use crate::file_content::is_host_file;

/// Maximum number of links that are followed from one file, as in the kernel.
const MAX_LINKS: usize = 40;
/// Maximum number of directories that are watched because of links. The periodic scan covers the
/// others.
const MAX_FOLDERS: usize = 64;

/// The links and target files that determine the content of the linked host files of a directory.
#[derive(Clone, Debug, Default, PartialEq, Eq)]
pub(super) struct Symlinks {
    /// Each link on the way and each target, with the host files that depend on it.
    dependents: BTreeMap<PathBuf, BTreeSet<PathBuf>>,
    /// The directories that contain these links and targets, except the directory of host files and
    /// its parent.
    folders: BTreeSet<PathBuf>,
}

impl Symlinks {
    /// Follows the symbolic links among the host files of `folder`.
    ///
    /// # Errors
    /// The directory cannot be listed.
    pub(super) fn of(folder: &Path) -> io::Result<Symlinks> {
        let mut symlinks = Symlinks::default();
        let real = fs::canonicalize(folder)?;
        for entry in fs::read_dir(folder)? {
            let entry = entry?;
            let file = folder.join(entry.file_name());
            if !is_host_file(&file) || !entry.file_type()?.is_symlink() {
                continue;
            }
            for path in follow(&real, entry.file_name()) {
                symlinks.add(as_in_events(path, folder, &real), &file, folder);
            }
        }
        Ok(symlinks)
    }

    fn add(&mut self, path: PathBuf, file: &Path, folder: &Path) {
        let Some(parent) = path.parent().map(Path::to_owned) else {
            return;
        };
        let is_already_watched = parent == folder || Some(parent.as_path()) == folder.parent();
        if !is_already_watched && !self.folders.contains(&parent) {
            if self.folders.len() == MAX_FOLDERS {
                return;
            }
            self.folders.insert(parent);
        }
        self.dependents
            .entry(path)
            .or_default()
            .insert(file.to_owned());
    }

    /// The directories to watch, besides the directory of host files.
    pub(super) fn folders(&self) -> &BTreeSet<PathBuf> {
        &self.folders
    }

    /// The host files whose content may change when `path` changes.
    pub(super) fn files_through(&self, path: &Path) -> impl Iterator<Item = &PathBuf> {
        self.dependents.get(path).into_iter().flatten()
    }
}

/// Converts a real path to the path that events have. These use the path that the watch was
/// created with, `watched`, also if a link leads back into the directory by its `real` path.
fn as_in_events(path: PathBuf, watched: &Path, real: &Path) -> PathBuf {
    let (Some(parent), Some(name)) = (path.parent(), path.file_name()) else {
        return path;
    };
    if parent == real {
        return watched.join(name);
    }
    match watched.parent() {
        Some(watched_parent)
            if fs::canonicalize(watched_parent).is_ok_and(|real| real == parent) =>
        {
            watched_parent.join(name)
        }
        Some(_) | None => path,
    }
}

/// Resolves `name` in `folder` like the kernel. Returns each link on the way and the target, even
/// if it does not exist. `folder` must not contain links.
fn follow(folder: &Path, name: OsString) -> Vec<PathBuf> {
    let mut current = folder.to_owned();
    let mut remaining = VecDeque::from([name]);
    let mut paths = Vec::new();
    let mut link_count = 0;
    while let Some(name) = remaining.pop_front() {
        if name == ".." {
            current.pop();
            continue;
        }
        let next = current.join(&name);
        match fs::read_link(&next) {
            Ok(target) => {
                link_count += 1;
                paths.push(next);
                if link_count == MAX_LINKS {
                    return paths;
                }
                if target.is_absolute() {
                    current = PathBuf::from("/");
                }
                prepend(&mut remaining, &target);
            }
            // Not a link, but a directory on the way to the target.
            Err(_) if !remaining.is_empty() && next.is_dir() => current = next,
            Err(_) => {
                paths.push(next);
                return paths;
            }
        }
    }
    paths
}

fn prepend(remaining: &mut VecDeque<OsString>, target: &Path) {
    for component in target.components().rev() {
        match component {
            Component::Normal(name) => remaining.push_front(name.to_owned()),
            Component::ParentDir => remaining.push_front("..".into()),
            Component::RootDir | Component::CurDir | Component::Prefix(_) => {}
        }
    }
}

#[cfg(test)]
mod tests {
    use std::os::unix::fs::symlink;

    use super::*;

    #[test]
    fn each_link_and_the_target_are_found_with_their_folders() {
        let root = tempfile::tempdir().expect("create a temporary folder");
        let root = root.path().canonicalize().expect("the folder exists");
        let folder = root.join("etc/hosts.d");
        let volume = root.join("volume");
        fs::create_dir_all(&folder).expect("create a folder");
        fs::create_dir_all(volume.join("..v1")).expect("create a folder");
        fs::write(volume.join("..v1/web1.toml"), "").expect("write a file");
        symlink("..v1", volume.join("..data")).expect("create a link");
        symlink("../../volume/..data/web1.toml", folder.join("web1.toml")).expect("create a link");
        symlink("nowhere.toml", folder.join("broken.toml")).expect("create a link");
        symlink("loop.toml", folder.join("loop.toml")).expect("create a link");
        let symlinks = Symlinks::of(&folder).expect("list the folder");
        assert_eq!(
            symlinks.folders,
            BTreeSet::from([volume.clone(), volume.join("..v1")])
        );
        for path in [
            folder.join("web1.toml"),
            volume.join("..data"),
            volume.join("..v1/web1.toml"),
        ] {
            assert_eq!(
                symlinks.files_through(&path).collect::<Vec<_>>(),
                [&folder.join("web1.toml")],
                "{path:?}"
            );
        }
        assert_eq!(
            symlinks.files_through(&folder.join("nowhere.toml")).count(),
            1
        );
        assert_eq!(symlinks.files_through(&volume.join("other")).count(), 0);
    }

    #[test]
    fn a_link_back_into_the_folder_is_found_by_the_watched_path() {
        let root = tempfile::tempdir().expect("create a temporary folder");
        let root = root.path().canonicalize().expect("the folder exists");
        fs::create_dir(root.join("real")).expect("create a folder");
        symlink("real", root.join("hosts.d")).expect("create a link");
        symlink(root.join("real/data"), root.join("real/a.toml")).expect("create a link");
        let symlinks = Symlinks::of(&root.join("hosts.d")).expect("list the folder");
        assert_eq!(
            (
                symlinks.folders().len(),
                symlinks.files_through(&root.join("hosts.d/data")).count()
            ),
            (0, 1)
        );
    }

    #[test]
    fn the_number_of_watched_folders_is_limited() {
        let root = tempfile::tempdir().expect("create a temporary folder");
        let root = root.path().canonicalize().expect("the folder exists");
        fs::create_dir_all(root.join("a/hosts.d")).expect("create a folder");
        for number in 0..MAX_FOLDERS + 5 {
            fs::create_dir(root.join(number.to_string())).expect("create a folder");
            symlink(
                root.join(format!("{number}/x")),
                root.join(format!("a/hosts.d/{number}.toml")),
            )
            .expect("create a link");
        }
        assert_eq!(
            Symlinks::of(&root.join("a/hosts.d"))
                .expect("list the folder")
                .folders()
                .len(),
            MAX_FOLDERS
        );
    }
}
