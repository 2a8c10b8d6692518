//! Collects the events of the file watcher until the watching task handles them.

use std::collections::BTreeSet;
use std::path::{Path, PathBuf};
use std::sync::Arc;

use notify::event::{AccessKind, AccessMode, ModifyKind, RenameMode};
use notify::{Event, EventKind};
use parking_lot::Mutex;
use tokio::sync::Notify;

use super::scan::FilesToRead;
use super::symlinks::Symlinks;
use crate::file_content::is_host_file;

/// Maximum number of files that are remembered one by one. If more files change, all files are
/// read.
const MAX_FILES: usize = 1024;

/// The effect of the events since the last scan.
#[derive(Debug, PartialEq, Eq)]
pub(super) struct PendingChanges {
    /// The files that may have changed.
    pub(super) files: FilesToRead,
    /// Whether the directory itself was created, moved or removed. Its watch must be renewed.
    pub(super) is_folder_replaced: bool,
}

/// How a writer has finished a host file.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub(super) enum Saved {
    /// It has closed the file. A script may open it again, to append the rest.
    InPlace,
    /// It has moved a whole file into place.
    ByRename,
}

/// Pending changes, shared by the thread of the watcher and the task that handles them. Clones
/// share the same changes.
#[derive(Clone, Debug, Default)]
pub(super) struct SharedPendingChanges {
    changes: Arc<Mutex<PendingChanges>>,
    added: Arc<Notify>,
    symlinks: Arc<Mutex<Symlinks>>,
    /// Set if the last event has ended the saving of a host file.
    saved: Arc<Mutex<Option<Saved>>>,
}

impl SharedPendingChanges {
    /// Waits for a change. Returns at once if there was one since the last call.
    pub(super) async fn wait(&self) {
        self.added.notified().await;
    }

    /// `None` unless a single host file has changed, and its writer has finished.
    pub(super) fn one_saved_file(&self) -> Option<Saved> {
        let changes = self.changes.lock();
        let FilesToRead::Changed(paths) = &changes.files else {
            return None;
        };
        let host_files = paths.iter().filter(|path| is_host_file(path)).count();
        if changes.is_folder_replaced || host_files != 1 {
            return None;
        }
        *self.saved.lock()
    }

    /// Removes and returns the pending changes.
    pub(super) fn take(&self) -> PendingChanges {
        std::mem::take(&mut *self.changes.lock())
    }

    /// Replaces the symbolic links whose targets count as changes of the directory. Returns the
    /// previous ones.
    pub(super) fn set_symlinks(&self, symlinks: Symlinks) -> Symlinks {
        std::mem::replace(&mut self.symlinks.lock(), symlinks)
    }

    /// Adds an event of `folder`, its parent, or the target directory of a link.
    pub(super) fn add(&self, event: notify::Result<Event>, folder: &Path) {
        let symlinks = self.symlinks.lock();
        let mut changes = self.changes.lock();
        let saved = event.as_ref().ok().and_then(end_of_saving);
        let is_change = match event {
            // Events may be missing: there was an error, or the kernel's queue was full.
            Err(_) => changes.set_all(),
            Ok(event) if event.need_rescan() => changes.set_all(),
            Ok(event) if is_read_access(&event.kind) => false,
            Ok(event) => event.paths.into_iter().fold(false, |is_change, path| {
                changes.add_path(path, folder, &symlinks) | is_change
            }),
        };
        if is_change {
            *self.saved.lock() = saved;
            self.added.notify_one();
        }
    }
}

impl Default for PendingChanges {
    fn default() -> Self {
        PendingChanges {
            files: FilesToRead::Changed(BTreeSet::new()),
            is_folder_replaced: false,
        }
    }
}

impl PendingChanges {
    fn set_all(&mut self) -> bool {
        *self = PendingChanges {
            files: FilesToRead::All,
            is_folder_replaced: true,
        };
        true
    }

    /// Adds a path that changed. Returns whether it concerns the directory or its links.
    fn add_path(&mut self, path: PathBuf, folder: &Path, symlinks: &Symlinks) -> bool {
        let linked_files: Vec<PathBuf> = symlinks.files_through(&path).cloned().collect();
        let concerns_links = !linked_files.is_empty() || symlinks.folders().contains(&path);
        for file in linked_files {
            self.add_file(file);
        }
        if path == folder {
            self.is_folder_replaced = true;
            return true;
        }
        if path.parent() != Some(folder) {
            return concerns_links;
        }
        self.add_file(path);
        true
    }

    fn add_file(&mut self, path: PathBuf) {
        if let FilesToRead::Changed(paths) = &mut self.files {
            paths.insert(path);
            if paths.len() > MAX_FILES {
                self.files = FilesToRead::All;
            }
        }
    }
}

/// `None` unless a host file was closed after a write, or moved into place.
fn end_of_saving(event: &Event) -> Option<Saved> {
    if !is_host_file(event.paths.last()?) {
        return None;
    }
    match event.kind {
        EventKind::Access(AccessKind::Close(AccessMode::Write)) => Some(Saved::InPlace),
        EventKind::Modify(ModifyKind::Name(RenameMode::To | RenameMode::Both)) => {
            Some(Saved::ByRename)
        }
        _ => None,
    }
}

/// Whether a file was only read. Every scan reads files: if that counted as a change, it would
/// start the next scan.
fn is_read_access(kind: &EventKind) -> bool {
    matches!(kind, EventKind::Access(access) if *access != AccessKind::Close(AccessMode::Write))
}

#[cfg(test)]
mod tests {
    use notify::event::{CreateKind, Flag};

    use super::*;

    const FOLDER: &str = "/srv/hosts.d";

    fn created(path: &str) -> notify::Result<Event> {
        Ok(Event::new(EventKind::Create(CreateKind::File)).add_path(path.into()))
    }

    #[test]
    fn all_files_are_read_after_an_overflow_of_the_kernel_queue() {
        let pending = SharedPendingChanges::default();
        pending.add(created("/srv/hosts.d/web1.toml"), Path::new(FOLDER));
        pending.add(
            Ok(Event::new(EventKind::Other).set_flag(Flag::Rescan)),
            Path::new(FOLDER),
        );
        pending.add(created("/srv/hosts.d/web2.toml"), Path::new(FOLDER));
        assert_eq!(
            pending.take(),
            PendingChanges {
                files: FilesToRead::All,
                is_folder_replaced: true
            }
        );
        assert_eq!(pending.take(), PendingChanges::default());
    }

    #[test]
    fn a_file_counts_as_saved_only_if_it_is_closed_and_no_other_has_changed() {
        let closed = EventKind::Access(AccessKind::Close(AccessMode::Write));
        let renamed = |mode| EventKind::Modify(ModifyKind::Name(mode));
        let pending = SharedPendingChanges::default();
        for (kind, name, saved) in [
            (renamed(RenameMode::From), "web.toml", None),
            (renamed(RenameMode::To), "web.toml~", None),
            (EventKind::Create(CreateKind::File), "web.toml", None),
            (closed, "web.toml", Some(Saved::InPlace)),
            (renamed(RenameMode::To), "web.toml", Some(Saved::ByRename)),
            (closed, "db.toml", None),
        ] {
            let event = Event::new(kind).add_path(Path::new(FOLDER).join(name));
            pending.add(Ok(event), Path::new(FOLDER));
            assert_eq!(pending.one_saved_file(), saved, "{kind:?} {name}");
        }
    }

    #[test]
    fn all_files_are_read_if_too_many_changed() {
        let pending = SharedPendingChanges::default();
        (0..=MAX_FILES).for_each(|number| {
            pending.add(
                created(&format!("{FOLDER}/{number}.toml")),
                Path::new(FOLDER),
            )
        });
        assert_eq!(
            pending.take(),
            PendingChanges {
                files: FilesToRead::All,
                is_folder_replaced: false
            }
        );
    }

    #[test]
    fn files_beside_the_folder_and_read_accesses_are_ignored() {
        let pending = SharedPendingChanges::default();
        pending.add(created("/srv/other.toml"), Path::new(FOLDER));
        let opened = Event::new(EventKind::Access(AccessKind::Open(AccessMode::Any)))
            .add_path("/srv/hosts.d/web1.toml".into());
        pending.add(Ok(opened), Path::new(FOLDER));
        assert_eq!(pending.take(), PendingChanges::default());
    }

    #[test]
    fn a_new_folder_is_distinguished_from_a_new_file() {
        let pending = SharedPendingChanges::default();
        pending.add(created(FOLDER), Path::new(FOLDER));
        assert_eq!(
            pending.take(),
            PendingChanges {
                files: FilesToRead::Changed(BTreeSet::new()),
                is_folder_replaced: true
            }
        );
    }
}
