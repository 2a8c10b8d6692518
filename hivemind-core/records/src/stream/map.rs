//! Streams by their names, and the lookups that concern all of them.

use std::ops::{Deref, DerefMut};
use std::sync::Arc;

use hivemind_types::wire::grants::Right;
use imbl::OrdMap;

use super::Stream;
use crate::model::{
    ACME_TABLE, CHUNKS_TABLE, REGISTRY, RevisionSet, RevisionSetExt as _, SESSIONS_TABLE,
    StreamName, StreamStatus,
};
use crate::request::Refusal;
use crate::request::access::{Access, AccessError};
use crate::request::key_rights::{KeyRights, guard, path_to_grant};
use crate::request::reply_parts::Loss;
use crate::storage::{AnyMap, File, FileId, Files, Part, ReadError, Sizes};

/// A stream, and the slot of a map in its list.
pub(crate) type MapName = (StreamName, usize);

/// Streams by their names. Clones share memory and files.
#[derive(Clone, Debug, Default)]
pub(crate) struct StreamMap(OrdMap<StreamName, Stream>);

impl Deref for StreamMap {
    type Target = OrdMap<StreamName, Stream>;

    fn deref(&self) -> &Self::Target {
        &self.0
    }
}

impl DerefMut for StreamMap {
    fn deref_mut(&mut self) -> &mut Self::Target {
        &mut self.0
    }
}

impl StreamMap {
    /// The stream that a request names.
    pub(crate) fn find(&self, name: &StreamName) -> Result<&Stream, Refusal> {
        self.get(name).ok_or_else(|| Refusal::NoSuchStream {
            stream: name.clone(),
        })
    }

    pub(crate) fn names(&self) -> Vec<StreamName> {
        self.keys().cloned().collect()
    }

    /// The state of all streams, in the order of their names.
    pub(crate) fn statuses(&self) -> impl Iterator<Item = StreamStatus> {
        self.iter()
            .filter(|(name, _)| {
                ![SESSIONS_TABLE, CHUNKS_TABLE, ACME_TABLE].contains(&name.as_str())
            })
            .map(|(name, stream)| stream.status(name))
    }

    /// The keys of a stream on which a request has a permission.
    pub(crate) fn rights<'a>(
        &'a self,
        access: &'a Access<'a>,
        right: Right,
        stream: &'a StreamName,
    ) -> Result<KeyRights<'a>, AccessError> {
        // No grant opens the chunks of others. Only a salvage may name their table.
        if stream.as_str() == CHUNKS_TABLE && !(right == Right::Admin && self.contains_key(stream))
        {
            return Err(access.refusal(Right::Admin, "*", None));
        }
        let protected = match self.get(stream) {
            // With a grant on a path, a DNS server must be able to wait for the first entry, and a
            // client to write it.
            None if right <= Right::Write && stream.as_str() == REGISTRY => Some(&[][..]),
            found => found.and_then(Stream::protected),
        };
        KeyRights::new(access, right, stream.as_str(), protected)
    }

    /// Like [`StreamMap::rights`], for a request about a key. If that is protected, a grant on the
    /// whole table would be the wrong advice.
    pub(crate) fn rights_for_key<'a>(
        &'a self,
        access: &'a Access<'a>,
        right: Right,
        stream: &'a StreamName,
        key: &str,
    ) -> Result<KeyRights<'a>, AccessError> {
        self.rights(access, right, stream).map_err(|error| {
            let path = self
                .get(stream)
                .and_then(Stream::protected)
                .and_then(|paths| guard(paths, key));
            if path.is_some() {
                access.refusal(right, stream.as_str(), path_to_grant(path, key))
            } else {
                error
            }
        })
    }

    pub(crate) fn maps(&self) -> impl Iterator<Item = ((&StreamName, usize), &dyn AnyMap)> {
        self.iter().flat_map(|(name, stream)| {
            stream
                .maps()
                .into_iter()
                .enumerate()
                .map(move |(slot, map)| ((name, slot), map))
        })
    }

    pub(crate) fn map_mut(&mut self, (stream, slot): &MapName) -> Option<&mut dyn AnyMap> {
        self.get_mut(stream)?.maps_mut().into_iter().nth(*slot)
    }

    pub(crate) fn parts(&self) -> impl Iterator<Item = &Part> {
        self.maps().flat_map(|(_, map)| map.parts())
    }

    /// The size of the entries in memory, in bytes.
    pub(crate) fn memory(&self) -> u64 {
        self.maps().map(|(_, map)| map.memory()).sum()
    }

    /// The files in use. Sorted.
    pub(crate) fn file_ids(&self) -> Vec<FileId> {
        sorted_ids(self.parts())
    }

    /// The files that a snapshot keeps on this node: those in use, and the damaged ones whose
    /// records are still missing. Sorted.
    pub(crate) fn kept_file_ids(&self) -> Vec<FileId> {
        sorted_ids(self.kept_parts())
    }

    /// See [`StreamMap::kept_file_ids`].
    pub(crate) fn kept_parts(&self) -> impl Iterator<Item = &Part> {
        self.parts().chain(
            self.values()
                .flat_map(|stream| &stream.records.missing.sources),
        )
    }

    /// Takes the handles of the files that the streams name.
    pub(crate) fn open(&mut self, files: &dyn Files) {
        for name in self.names() {
            let stream = &mut self[&name];
            for map in stream.maps_mut() {
                map.open(files);
            }
            for source in &mut stream.records.missing.sources {
                source.open(files);
            }
        }
    }

    /// Replaces the files that have removed records, for a backup. Returns all files.
    pub(crate) fn leave_out_removed(
        &mut self,
        sizes: Sizes,
    ) -> Result<Vec<Arc<dyn File>>, ReadError> {
        for name in self.names() {
            let stream = &mut self[&name];
            if !stream
                .records
                .missing
                .revisions
                .is_subset(&stream.records.lost)
            {
                return Err(ReadError::Missing);
            }
            stream.records.missing.sources.clear();
            for map in stream.maps_mut() {
                map.leave_out_removed(sizes)?;
            }
        }
        Ok(self.parts().filter_map(Part::handle).cloned().collect())
    }

    /// Whether this node knows of a damaged file, or misses records.
    pub(crate) fn is_damaged(&self) -> bool {
        self.values().any(Stream::is_damaged)
    }

    /// Lets reads use the [distrusted](super::record_map::Records::distrusted) records again.
    /// Returns whether there were any.
    pub(crate) fn trust_all(&mut self) -> bool {
        let mut names = self.names();
        names.retain(|name| !self[name].records.distrusted.is_empty());
        for name in &names {
            self[name].records.distrusted = RevisionSet::default();
        }
        !names.is_empty()
    }

    pub(crate) fn has_unreadable_records(&self) -> bool {
        self.values()
            .any(|stream| stream.records.missing.count > 0 || !stream.records.lost.is_empty())
    }

    /// The streams with records that no voter can read.
    pub(crate) fn losses(&self) -> impl Iterator<Item = Loss> {
        let streams = self
            .iter()
            .filter(|(_, stream)| !stream.records.lost.is_empty());
        streams.map(|(name, stream)| Loss {
            stream: name.clone(),
            revisions: stream.records.lost.clone(),
            records: stream.records.missing.count,
        })
    }
}

fn sorted_ids<'a>(parts: impl Iterator<Item = &'a Part>) -> Vec<FileId> {
    let mut ids: Vec<FileId> = parts.map(Part::id).collect();
    ids.sort_unstable();
    ids.dedup();
    ids
}
