//! Fetches the files that a snapshot names, before raft-rs gets the snapshot.
//!
//! The messages are those of the snapshot itself, with the hash of a file. What has arrived stays
//! until a snapshot is installed. So after an interruption, or with a newer snapshot, only the rest
//! is fetched.

use std::collections::BTreeMap;
use std::sync::{Arc, OnceLock};

use hivemind_types::ids::NodeId;
use hivemind_types::time::Time;
use hivemind_types::{File, FileError, FileId, FileReader, FileWriter, Files};

use crate::{RequestTimer, SnapshotChunk, SnapshotChunkRequest, TooManyAttempts};

/// Is set when a job has made a file durable, or has verified it.
type Arrival = Arc<OnceLock<Result<Arc<dyn File>, FileError>>>;

/// A complete snapshot that waits for its files.
struct Waiting<T> {
    from: NodeId,
    snapshot: T,
    files: Vec<FileId>,
    timer: RequestTimer,
    /// Whether a request has no response yet.
    has_asked: bool,
}

/// What the receiver does next.
pub(crate) enum Next<T> {
    Wait,
    Ask(NodeId, SnapshotChunkRequest),
    /// All files of this snapshot are durable.
    Install(T),
}

/// If it cannot write a file, it waits for the next offer.
pub(crate) struct FileReceiver<T> {
    files: Arc<dyn Files>,
    arrived: BTreeMap<FileId, Arrival>,
    current: Option<(FileId, FileWriter)>,
    waiting: Option<Waiting<T>>,
    /// Why the last attempt has ended.
    pub(crate) failure: Option<FileError>,
}

impl<T> FileReceiver<T> {
    pub(crate) fn new(files: Arc<dyn Files>) -> Self {
        FileReceiver {
            files,
            arrived: BTreeMap::new(),
            current: None,
            waiting: None,
            failure: None,
        }
    }

    /// Begins to fetch the sorted files `needed`. Those that the node has are verified first.
    pub(crate) fn begin(&mut self, from: NodeId, snapshot: T, needed: Vec<FileId>, now: Time) {
        self.arrived
            .retain(|id, _| needed.binary_search(id).is_ok());
        self.current
            .take_if(|(id, _)| needed.binary_search(id).is_err());
        let found = needed
            .iter()
            .filter(|id| !self.arrived.contains_key(id))
            .filter_map(|id| self.files.get(id));
        let found: Vec<(Arc<dyn File>, Arrival)> =
            found.map(|file| (file, Arrival::default())).collect();
        self.arrived.extend(
            found
                .iter()
                .map(|(file, arrival)| (file.id(), Arc::clone(arrival))),
        );
        self.current
            .take_if(|(id, _)| self.arrived.contains_key(id));
        let missing: u64 = needed
            .iter()
            .filter(|id| !self.arrived.contains_key(id))
            .map(|id| id.bytes)
            .sum();
        if !found.is_empty() {
            let verify = |(file, arrival): (Arc<dyn File>, Arrival)| {
                // An own file that cannot be read is replaced like a damaged one.
                let verified = FileReader::new(Arc::clone(&file))
                    .verify()
                    .map_err(|_| FileError::Damaged(file.id()));
                drop(arrival.set(verified.map(|()| file)));
            };
            self.files
                .spawn(Box::new(move || found.into_iter().for_each(verify)));
        }
        // A full disk would stop the whole node.
        if missing > self.files.room_with_reserve() {
            return self.fail(FileError::Failed(
                "the disk has no room for the leader's files".into(),
            ));
        }
        self.waiting = Some(Waiting {
            from,
            snapshot,
            files: needed,
            timer: RequestTimer::new(now),
            has_asked: false,
        });
    }

    fn fail(&mut self, error: FileError) {
        self.failure = Some(error);
        self.current = None;
        self.pause();
    }

    /// The sender has offered a snapshot again, so it does not respond for the former one.
    pub(crate) fn pause(&mut self) {
        self.waiting = None;
    }

    /// The size of the files that have arrived, and of all. `None` unless a snapshot waits.
    pub(crate) fn progress(&self) -> Option<(u64, u64)> {
        let arrived = self
            .arrived
            .keys()
            .map(|id| id.bytes)
            .chain(self.current.as_ref().map(|(_, writer)| writer.bytes()));
        Some((
            arrived.sum(),
            self.waiting.as_ref()?.files.iter().map(|id| id.bytes).sum(),
        ))
    }

    /// Adds a chunk, if it is the next one of the current file. Returns whether it is.
    pub(crate) fn add_chunk(&mut self, chunk: &SnapshotChunk, now: Time) -> bool {
        let Some(((id, writer), waiting)) = self.current.as_mut().zip(self.waiting.as_mut()) else {
            return false;
        };
        if (chunk.digest, chunk.offset) != (id.digest, writer.bytes()) || chunk.bytes.is_empty() {
            return false;
        }
        if let Err(error) = writer.append(&chunk.bytes) {
            self.fail(error);
            return true;
        }
        self.failure = None;
        waiting.timer.on_chunk(now);
        waiting.has_asked = false;
        if let Some((id, writer)) = self
            .current
            .take_if(|(id, writer)| writer.bytes() >= id.bytes)
        {
            let arrival = Arrival::default();
            self.arrived.insert(id, Arc::clone(&arrival));
            self.files
                .spawn(Box::new(move || drop(arrival.set(writer.finish(Some(id))))));
        }
        true
    }

    pub(crate) fn postpone(&mut self, now: Time) {
        if let Some(waiting) = &mut self.waiting {
            waiting.timer.on_request(now);
        }
    }

    fn begin_next_file(&mut self) -> Result<(), FileError> {
        if self.current.is_some() {
            return Ok(());
        }
        let Some(waiting) = &self.waiting else {
            return Ok(());
        };
        // A file with another hash is fetched again. Then its sender reads all of it, and finds out
        // whether it is at fault.
        for (_, failed) in self
            .arrived
            .extract_if(.., |_, arrival| arrival.get().is_some_and(Result::is_err))
        {
            if let Err(error @ FileError::Failed(_)) = failed.wait() {
                return Err(error.clone());
            }
        }
        if let Some(id) = waiting
            .files
            .iter()
            .find(|id| !self.arrived.contains_key(id))
        {
            self.current = Some((*id, FileWriter::new(&*self.files)?));
        }
        Ok(())
    }

    /// Call this after each chunk, and now and then.
    pub(crate) fn next(&mut self, now: Time) -> Next<T> {
        if let Err(error) = self.begin_next_file() {
            self.fail(error);
        }
        let Some(waiting) = &mut self.waiting else {
            return Next::Wait;
        };
        let Some((id, writer)) = &self.current else {
            let is_complete = self
                .arrived
                .values()
                .all(|arrival| arrival.get().is_some_and(Result::is_ok));
            return self
                .waiting
                .take_if(|_| is_complete)
                .map_or(Next::Wait, |waiting| Next::Install(waiting.snapshot));
        };
        let is_due = if std::mem::replace(&mut waiting.has_asked, true) {
            waiting.timer.is_overdue(now)
        } else {
            Ok(true)
        };
        match is_due {
            Ok(true) => {
                waiting.timer.on_request(now);
                Next::Ask(
                    waiting.from,
                    SnapshotChunkRequest {
                        digest: id.digest,
                        offset: writer.bytes(),
                    },
                )
            }
            Ok(false) => Next::Wait,
            Err(TooManyAttempts) => {
                self.pause();
                Next::Wait
            }
        }
    }
}
