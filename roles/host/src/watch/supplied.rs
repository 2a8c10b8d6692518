//! Follows a host file that another task reads. `hivemind-lite` runs hundreds of hosts from one
//! directory, and Linux allows a user only 128 inotify instances by default.

use std::collections::VecDeque;

use tokio::sync::{mpsc, watch};

use super::{CHANGES_CAPACITY, FolderWatch};
use crate::file::HostDefinition;
use crate::folder_change::FolderUpdate;

impl FolderWatch {
    /// Also returns the current version. Each [`call`](Self::call) fails, because there are no
    /// files to merge.
    pub(crate) fn of_supplied(
        mut host: watch::Receiver<Option<HostDefinition>>,
    ) -> (FolderWatch, FolderUpdate) {
        let first = take_update(&mut host);
        let (sender, changes) = mpsc::channel(CHANGES_CAPACITY);
        // Not supervised: if it fails, `next` says so, and the role starts a new watch.
        let task = tokio::spawn(async move {
            loop {
                tokio::select! {
                    () = sender.closed() => return,
                    Ok(()) = host.changed() => {}
                }
                let update = take_update(&mut host);
                if !update.is_empty() && sender.send(update).await.is_err() {
                    return;
                }
            }
        });
        let watch = FolderWatch {
            changes,
            inotify_error: watch::channel(None).1,
            received: VecDeque::new(),
            calls: mpsc::channel(1).0,
            task,
        };
        (watch, first)
    }
}

fn take_update(host: &mut watch::Receiver<Option<HostDefinition>>) -> FolderUpdate {
    let current = host.borrow_and_update().clone();
    FolderUpdate {
        changed: Vec::from_iter(current.map(HostDefinition::without_ttl_checks)),
        ..FolderUpdate::default()
    }
}
