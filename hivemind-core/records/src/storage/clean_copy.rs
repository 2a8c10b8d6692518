//! A file without its removed entries, for a backup. It takes no room on disk: its bytes are
//! encoded once for its name, and again while they are read.

use std::fmt;
use std::sync::Arc;

use bytes::Bytes;
use hivemind_types::keys::Hasher;

use super::binding::Binding;
use super::block::{Place, ReadMode};
use super::parts::{Part, origin_of};
use super::sorted_writer::Encoder;
use super::{File, FileError, FileId, FileReader, Pass};

#[derive(Clone)]
struct Original {
    part: Part,
    block_bytes: usize,
    has_filters: bool,
}

/// How far a pass over the entries is.
struct Progress {
    encoder: Encoder,
    next_entry: u32,
    /// The number of bytes that were taken.
    offset: u64,
    /// Set after the last entry.
    top: Option<Place>,
}

impl Original {
    fn begin(&self) -> Progress {
        let binding = Binding::new(self.part.layout(), || {
            origin_of(b"clean copy", std::slice::from_ref(&self.part))
        });
        Progress {
            encoder: Encoder::new(self.block_bytes, self.has_filters, binding),
            next_entry: 0,
            offset: 0,
            top: None,
        }
    }

    /// The next `length` bytes. Fewer at the end.
    fn take(&self, pass: &mut Progress, length: usize) -> Result<Vec<u8>, FileError> {
        let mut position = self.part.start(ReadMode::Once);
        while pass.top.is_none() && pass.encoder.output.len() < length {
            if position.move_to(pass.next_entry, false)? {
                let entry = position.entry()?;
                if !pass.encoder.accepts(entry.key) {
                    return Err(position.damaged());
                }
                pass.encoder
                    .add(entry.key, entry.value, &self.part.file.whole_body(entry)?);
                pass.next_entry = position.number + 1;
            } else {
                pass.top = Some(pass.encoder.end());
            }
        }
        let output = &mut pass.encoder.output;
        let rest = output.split_off(length.min(output.len()));
        pass.offset += output.len() as u64;
        Ok(std::mem::replace(output, rest))
    }

    fn read(&self, pass: &mut Progress, offset: u64, length: usize) -> Result<Bytes, FileError> {
        if pass.offset > offset {
            *pass = self.begin();
        }
        while pass.offset < offset {
            let skipped = (offset - pass.offset).min(FileReader::CHUNK_BYTES as u64);
            if self.take(pass, skipped as usize)?.is_empty() {
                break;
            }
        }
        let bytes = self.take(pass, length)?;
        if bytes.len() == length {
            Ok(bytes.into())
        } else {
            Err(FileError::Damaged(self.part.id()))
        }
    }
}

struct CleanCopy {
    id: FileId,
    original: Original,
}

impl fmt::Debug for CleanCopy {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        write!(f, "a clean copy of {}", self.original.part.id())
    }
}

impl File for CleanCopy {
    fn id(&self) -> FileId {
        self.id
    }

    /// Encodes all earlier bytes too.
    fn read(&self, offset: u64, length: usize) -> Result<Bytes, FileError> {
        self.original
            .read(&mut self.original.begin(), offset, length)
    }

    fn pass(&self) -> Option<Pass> {
        let original = self.original.clone();
        let mut pass = original.begin();
        Some(Box::new(move |offset, length| {
            original.read(&mut pass, offset, length)
        }))
    }
}

/// A part with the same entries, whose file has no others. It reads the whole file.
pub(super) fn clean_copy(
    part: &Part,
    block_bytes: usize,
    has_filters: bool,
) -> Result<Part, FileError> {
    let original = Original {
        part: part.clone(),
        block_bytes,
        has_filters,
    };
    let mut pass = original.begin();
    let mut hasher = Hasher::default();
    let top = loop {
        hasher.update(&original.take(&mut pass, FileReader::CHUNK_BYTES)?);
        if let Some(top) = pass.top.filter(|_| pass.encoder.output.is_empty()) {
            break top;
        }
    };
    let id = FileId {
        digest: hasher.digest(),
        bytes: pass.offset,
    };
    let copy = CleanCopy { id, original };
    Ok(pass.encoder.into_part(Arc::new(copy), top))
}
