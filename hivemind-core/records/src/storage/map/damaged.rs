//! Reads the entries of damaged files, and fills their gaps.

use std::ops::RangeBounds as _;

use bytes::Bytes;
use hivemind_types::wire::codec;

use super::{AnyMap, Key, Value};
use crate::storage::binding::Binding;
use crate::storage::leaf_search::Leaves;
use crate::storage::parts::{Part, Scan, origin_of};
use crate::storage::sorted_writer::SortedWriter;
use crate::storage::{Body, FileError, Files, KeyRange};

impl Part {
    /// The keys of the entries whose blocks can be read.
    pub(crate) fn readable_keys<K: Key>(&self) -> impl Iterator<Item = K> {
        Leaves::of(&self.file, K::HAS_FILTERS)
            .read()
            .flat_map(|leaf| {
                let indexes = leaf
                    .numbers
                    .enumerate()
                    .filter(|(_, number)| self.has(*number));
                indexes.filter_map(move |(index, _)| K::read(leaf.block.entry(index)?.key))
            })
    }

    /// The wanted entries that can be read, with their bodies. This includes the
    /// [doubted](Part::doubted) ones.
    pub(crate) fn readable<K: Key, V: Value>(
        &self,
        is_wanted: impl Fn(&K) -> bool + Copy,
    ) -> impl Iterator<Item = (K, V)> {
        Leaves::of(&self.file, K::HAS_FILTERS)
            .read()
            .flat_map(move |leaf| {
                leaf.numbers
                    .enumerate()
                    .filter(|(_, number)| self.has(*number))
                    .filter_map(move |(index, _)| {
                        let entry = leaf.block.entry(index)?;
                        let key = K::read(entry.key).filter(is_wanted)?;
                        let body = Bytes::from(self.file.whole_body(entry).ok()?.into_owned());
                        Some((key, V::read(entry.value, Body::Here(body))?))
                    })
            })
    }
}

/// Writes a file with the entries of `source` that are in a gap, and that an index lacks.
pub(crate) fn fill_gaps(
    index: &dyn AnyMap,
    gaps: &[KeyRange],
    source: &[Part],
    files: &dyn Files,
) -> Result<Part, FileError> {
    let layout = source.iter().map(Part::layout).max().unwrap_or_default();
    let binding = Binding::new(layout, || {
        origin_of(&codec::encode(gaps), &[source, index.parts()].concat())
    });
    let mut writer = SortedWriter::new(files, index.has_filters(), binding)?;
    let mut scan = Scan::once(source);
    let mut key = Vec::new();
    while let Some(position) = scan.next()? {
        let entry = position.entry()?;
        entry.key.clone_into(&mut key);
        if gaps.iter().any(|gap| gap.contains(&key)) && !index.has_key(&key)? {
            writer.add(entry.key, entry.value, entry.body)?;
        }
    }
    writer.finish()
}
