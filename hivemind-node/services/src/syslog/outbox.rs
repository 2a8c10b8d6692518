//! The outbox of one domain, between its listener and its sender.

use std::io;
use std::path::PathBuf;

use hivemind_runtime::DiskBudget;
pub(super) use hivemind_runtime::outbox::{Batch, Outbox};
use parking_lot::Mutex;
use tokio::sync::Notify;
use tokio::task::spawn_blocking;

/// An outbox that one thread fills, and a task empties. It is opened at the first use.
#[derive(Debug)]
pub(super) struct SharedOutbox {
    folder: PathBuf,
    budget: DiskBudget,
    outbox: Mutex<Option<Outbox>>,
    added: Notify,
}

impl SharedOutbox {
    pub(super) fn new(folder: PathBuf, budget: DiskBudget) -> Self {
        SharedOutbox {
            folder,
            budget,
            outbox: Mutex::new(None),
            added: Notify::new(),
        }
    }

    /// Uses the outbox on this thread, which may wait for the disk.
    pub(super) fn with<T>(
        &self,
        action: impl FnOnce(&mut Outbox) -> io::Result<T>,
    ) -> io::Result<T> {
        let mut outbox = self.outbox.lock();
        let mut opened = match outbox.take() {
            Some(opened) if !opened.is_deleted() => opened,
            Some(_) | None => Outbox::open(&self.folder)?.within(&self.budget),
        };
        // After a panic, the next use opens the files again.
        let result = action(&mut opened);
        *outbox = Some(opened);
        result
    }

    pub(super) fn add(&self, event: &str) -> io::Result<bool> {
        let is_added = self.with(|outbox| outbox.add(event))?;
        self.added.notify_one();
        Ok(is_added)
    }

    /// Uses the outbox on another thread.
    pub(super) async fn run<T: Send + 'static>(
        self: &std::sync::Arc<Self>,
        action: impl FnOnce(&mut Outbox) -> io::Result<T> + Send + 'static,
    ) -> io::Result<T> {
        let shared = std::sync::Arc::clone(self);
        spawn_blocking(move || shared.with(action))
            .await
            .map_err(io::Error::other)?
    }

    /// Waits until there are events, and returns the oldest ones.
    pub(super) async fn next(self: &std::sync::Arc<Self>) -> io::Result<Batch> {
        loop {
            let batch = self.run(Outbox::batch).await?;
            if !batch.events.is_empty() {
                return Ok(batch);
            }
            self.added.notified().await;
        }
    }
}

#[cfg(test)]
mod tests {
    use std::collections::BTreeMap;
    use std::fs;

    use super::*;

    #[test]
    fn the_encoding_of_outboxes_is_as_released() {
        let folder = tempfile::tempdir().unwrap();
        let mut outbox = Outbox::open(folder.path()).unwrap();
        assert!(outbox.add("{\"a\":1}").unwrap() && outbox.add("{\"b\":2}").unwrap());
        outbox.set_numbering(7).unwrap();
        let batch = outbox.batch().unwrap();
        outbox.remove(&batch.events[..1]).unwrap();
        let message = r#"{"time":"t","facility":"f","severity":"s","host":"h","program":"p","pid":"1","id":"i","data":{"a":{"b":"c"}},"message":"m"}"#;
        let message = serde_json::to_vec(
            &serde_json::from_str::<super::super::message::SyslogMessage>(message).unwrap(),
        )
        .unwrap();
        let files = fs::read_dir(folder.path())
            .unwrap()
            .map(|entry| entry.unwrap());
        let files: BTreeMap<_, _> = files
            .map(|entry| {
                (
                    entry.file_name().into_string().unwrap(),
                    fs::read(entry.path()).unwrap(),
                )
            })
            .collect();
        let format =
            hivemind_types::testing::Format::new("outbox", 1_u8).with_bytes("message", message);
        files
            .iter()
            .fold(format, |format, (name, content)| {
                format.with_bytes(name, content)
            })
            .assert_unchanged();
    }
}
