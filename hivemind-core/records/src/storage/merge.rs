//! When the files of a map are merged, and how the new file replaces them.

use super::binding::{Binding, Layout};
use super::parts::{Part, Scan, origin_of};
use super::sorted_writer::SortedWriter;
use super::{FileError, Files, Sizes};

/// The maximum number of files in one merge.
const MAX_MERGED: usize = 64;

/// The parts that should become one file. Empty if there are none. `is_ascending`: new keys are
/// usually higher than all others, so that the parts do not overlap.
pub(super) fn choose_merge<'a>(parts: &'a [Part], is_ascending: bool, sizes: Sizes) -> &'a [Part] {
    // A search reads each part that overlaps, so these must be few. The others are only merged to
    // save files. A small map has few anyway, so it keeps the files of its flushes.
    let kept: u64 = parts.iter().map(Part::bytes).sum();
    let file_bytes = (kept / 8).clamp(sizes.file_bytes / 8, sizes.file_bytes);
    let (min_parts, ratio, max_bytes) = if is_ascending {
        (8, 1, file_bytes)
    } else {
        (2, 4, u64::MAX)
    };
    let newest_of_similar_size = |parts: &'a [Part]| {
        let mut chosen = None;
        let mut bytes = 0;
        let mut entries = 0_u64;
        for (count, part) in (1..=MAX_MERGED).zip(parts.iter().rev()) {
            let is_similar = part.bytes() <= bytes * ratio;
            bytes += part.bytes();
            entries += u64::from(part.len);
            if bytes > max_bytes || entries >= u32::MAX.into() {
                break;
            }
            if is_similar && (count >= min_parts || bytes > max_bytes / 2) {
                chosen = Some(&parts[parts.len() - count..]);
            }
        }
        chosen
    };
    let removed: u64 = parts.iter().map(|part| part.removed_bytes).sum();
    let is_wasteful = removed > kept.max(sizes.memory_bytes / 8);
    let emptiest = || {
        if !is_wasteful {
            return None;
        }
        parts
            .iter()
            .min_by_key(|part| part.bytes() * 64 / part.file.head.bytes.max(1))
    };
    // A file that the limits are emptying needs no merge to go away.
    let is_left_alone = |part: &Part| {
        part.bytes() > max_bytes / 4
            || (is_ascending && parts.len() < MAX_MERGED && part.removed_bytes > part.bytes())
    };
    let similar = parts.split(is_left_alone).find_map(newest_of_similar_size);
    similar
        .or_else(|| emptiest().map(std::slice::from_ref))
        .unwrap_or_default()
}

/// The part whose file shrinks most for its size if it is written again. None whose file would
/// shrink by less than a 32nd.
pub(crate) fn most_wasteful<'a, T>(
    parts: impl Iterator<Item = (T, &'a Part)>,
) -> Option<(T, &'a Part)> {
    let waste = |part: &Part| part.removed_bytes * 32 / part.file.head.bytes.max(1);
    parts
        .filter(|(_, part)| waste(part) > 0)
        .max_by_key(|(_, part)| waste(part))
}

/// A file with the entries that some parts had.
pub(crate) struct Merge {
    inputs: Vec<Part>,
    output: Part,
    /// For each entry, the index of its part in `inputs`.
    origins: Vec<u8>,
}

impl Merge {
    pub(super) fn new(inputs: Vec<Part>, output: Part, origins: Vec<u8>) -> Self {
        assert_eq!(
            inputs.iter().map(Part::len).sum::<u32>(),
            output.len,
            "a merge keeps all entries"
        );
        assert_eq!(
            origins.len(),
            output.len as usize,
            "each entry has an origin"
        );
        Merge {
            inputs,
            output,
            origins,
        }
    }

    pub(crate) fn run(
        inputs: Vec<Part>,
        has_filters: bool,
        layout: Layout,
        files: &dyn Files,
    ) -> Result<Self, FileError> {
        let mut scan = Scan::once(&inputs);
        let mut writer = SortedWriter::new(
            files,
            has_filters,
            Binding::new(layout, || origin_of(b"merge", &inputs)),
        )?;
        let mut origins = Vec::new();
        while let Some(position) = scan.next()? {
            let entry = position.entry()?;
            if !writer.accepts(entry.key) {
                return Err(position.damaged());
            }
            writer.add(
                entry.key,
                entry.value,
                &position.part.file.whole_body(entry)?,
            )?;
            origins.extend(
                inputs
                    .iter()
                    .position(|input| std::ptr::eq(input, position.part))
                    .map(|origin| origin as u8),
            );
        }
        Ok(Merge::new(inputs, writer.finish()?, origins))
    }

    /// Replaces the inputs. What was removed from them in the meantime is removed from the new
    /// file.
    pub(super) fn apply(&self, parts: &mut Vec<Part>) {
        let is_input = |part: &Part| self.inputs.iter().any(|input| input.is_same(part));
        let Some(index) = parts.iter().position(is_input) else {
            return;
        };
        let mut output = self.output.clone();
        for (origin, input) in (0..).zip(&self.inputs) {
            let now = parts.iter().find(|part| input.is_same(part));
            output.removed_bytes += input.bytes() - now.map_or(0, Part::bytes);
            let new_numbers = (0..)
                .zip(&self.origins)
                .filter(|(_, found)| **found == origin)
                .map(|(number, _)| number);
            let removed = input
                .numbers()
                .zip(new_numbers)
                .filter(|(old, _)| now.is_none_or(|now| !now.has(*old)));
            for (_, new) in removed.take((input.len - now.map_or(0, Part::len)) as usize) {
                output.remove(new, 0);
            }
        }
        parts.retain(|part| !is_input(part));
        if output.len > 0 {
            parts.insert(index, output);
        }
    }
}
