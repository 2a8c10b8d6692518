//! The task that ends the entries of this host in time, saves them, and publishes their notices.

use std::collections::BTreeMap;
use std::io;
use std::path::{Path, PathBuf};
use std::time::Duration;

use hivemind_api::registry::Entry;
use hivemind_core::problem::ProblemKind;
use hivemind_core::regions::Subject;
use hivemind_core::time::Timestamp;
use hivemind_core::wire::codec;
use hivemind_core::wire::host_config::Section;
use serde::{Deserialize, Serialize};
use tokio::task::spawn_blocking;
use tokio::time::timeout;

use super::own_entries::{OwnEntries, OwnEntry};
use super::{Saved, cut_off, section, uptime_ms};
use crate::NodeHandle;

/// It has a [`SavedEntries`], and then its CRC-32.
const FILE: &str = "announcements-1";
const MAX_FILE_BYTES: usize = 64 << 20;
/// The interval of the checks while there are entries.
const INTERVAL: Duration = Duration::from_millis(500);

#[derive(Serialize, Deserialize)]
struct SavedEntries {
    /// The time from which the ends of the entries count.
    started: Timestamp,
    entries: BTreeMap<Subject, OwnEntry>,
}

pub(super) struct Maintenance {
    node: NodeHandle,
    /// `None` without a data directory.
    file: Option<PathBuf>,
}

impl Maintenance {
    /// Gives the node the entries of its last run.
    pub(super) fn load(node: &NodeHandle, folder: Option<&Path>) -> Self {
        let file = folder.map(|folder| folder.join(FILE));
        match file.as_deref().map_or(Ok(None), read) {
            Ok(None) => {}
            Ok(Some(SavedEntries {
                started,
                mut entries,
            })) => {
                for entry in entries.values_mut() {
                    // A bound entry ends with its boot.
                    if Entry::from_body(&entry.body)
                        .and_then(|entry| entry.boot())
                        .is_some_and(|boot| Some(boot) != node.boot())
                    {
                        entry.end_ms = 0;
                    }
                }
                let elapsed_ms = node.wall_time().0.saturating_sub(started.0);
                node.announcements
                    .entries
                    .send_replace(OwnEntries::from_saved(entries, elapsed_ms, uptime_ms(node)));
            }
            Err(error) => {
                tracing::warn!(%error, "cannot read the announced instances; each returns with its next renewal")
            }
        }
        Maintenance {
            node: node.clone(),
            file,
        }
    }

    /// Follows the entries until the future is dropped.
    pub(super) async fn run(&self) {
        let node = &self.node;
        let shared = &node.announcements;
        let mut entries = shared.entries.subscribe();
        let mut done = None;
        loop {
            let is_cut_off = cut_off::is_cut_off(node);
            if shared.change(|own| own.advance(uptime_ms(node), is_cut_off)) {
                // If the link works, the voters delete the entry, and the site needs no notice.
                cut_off::doubt(node);
            }
            let version = entries.borrow_and_update().version();
            if done != Some(version) {
                let result = self.save_and_publish().await;
                done = result.is_ok().then_some(version);
                shared.saved.send_replace(Saved {
                    version,
                    has_failed: result.is_err(),
                });
                self.report(result.err());
            }
            let is_idle = done.is_some() && entries.borrow().all().is_empty();
            let _ = timeout(
                if is_idle { Duration::MAX } else { INTERVAL },
                entries.changed(),
            )
            .await;
        }
    }

    async fn save_and_publish(&self) -> Result<(), String> {
        let node = &self.node;
        let entries = node.announcements.entries.borrow().to_save();
        let mut body = section::encode(&node.announcements.entries.borrow().notices());
        if let Some(file) = self
            .file
            .clone()
            .filter(|file| !entries.is_empty() || file.exists())
        {
            let saved = SavedEntries {
                started: Timestamp(node.wall_time().0.saturating_sub(uptime_ms(node))),
                entries,
            };
            let written = spawn_blocking(move || {
                write(&file, &saved).map_err(|error| format!("{}: {error}", file.display()))
            })
            .await;
            written.map_err(|error| error.to_string())??;
        }
        let published = node
            .query(|machine| machine.own_section(&section::kind()))
            .await
            .map_err(|error| error.to_string())?;
        // The readers get the config of such a host only while it has the section, so they would
        // miss its removal.
        if body.is_empty()
            && published.is_some()
            && !node
                .view()
                .is_some_and(|view| section::publishes_services(view.node, &view))
        {
            body = "{}".into();
        }
        if published.unwrap_or_default() != body {
            node.publish(vec![Section {
                kind: section::kind(),
                body,
            }])
            .await
            .map_err(|error| error.to_string())?;
            node.announcements.published.send_replace(());
        }
        Ok(())
    }

    fn report(&self, error: Option<String>) {
        let mut problems = Vec::from_iter(
            error.map(|error| format!("this host cannot store its announced instances: {error}")),
        );
        for (key, entry) in self.node.announcements.entries.borrow().all() {
            problems.extend(
                entry
                    .failure
                    .iter()
                    .map(|reason| format!("the announcement of /{key} is not committed: {reason}")),
            );
        }
        self.node
            .replace_problems(ProblemKind::Role, "announcements", problems);
    }
}

fn read(file: &Path) -> io::Result<Option<SavedEntries>> {
    let Some(bytes) = hivemind_base::atomic_file::read(file)? else {
        return Ok(None);
    };
    match bytes.split_last_chunk::<4>() {
        Some((content, checksum)) if crc32fast::hash(content).to_le_bytes() == *checksum => {
            codec::decode::<SavedEntries, MAX_FILE_BYTES>(content)
                .map(Some)
                .map_err(io::Error::other)
        }
        _ => Err(io::Error::other("the file does not match its checksum")),
    }
}

fn write(file: &Path, saved: &SavedEntries) -> io::Result<()> {
    if saved.entries.is_empty() {
        return hivemind_base::atomic_file::remove(file);
    }
    let content = codec::encode(saved);
    hivemind_base::atomic_file::replace_with_parts(
        file,
        &[&content[..], &crc32fast::hash(&content).to_le_bytes()[..]],
    )
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn the_encoding_of_announcements_is_as_released() {
        hivemind_types::testing::Format::new("announcements", 1_u8)
            .with::<SavedEntries>("SavedEntries")
            .assert_unchanged();
    }
}
