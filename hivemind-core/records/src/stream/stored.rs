//! How records and the entries of their indexes are written to files.

use std::sync::Arc;

use bytes::Bytes;
use hivemind_types::time::Timestamp;
use hivemind_types::wire::codec;

use super::record_chunk::SharedRecord;
use crate::model::{Attributes, Record, Revision, Subject, record_size};
use crate::storage::{Body, FileError, Key, LargeBody, Value};

/// The maximum size of an encoded value, as the decoder counts it.
const MAX_VALUE_BYTES: usize = 64 << 10;

/// A record of a stream. If it is in a file, a large body is only read on request.
#[derive(Clone)]
pub(crate) struct StoredRecord {
    /// The number of records that this replica of the stream got before.
    pub(crate) ordinal: u64,
    /// Its body may be missing, and its end may be outdated.
    pub(crate) head: SharedRecord,
    pub(crate) attributes: Attributes,
    body: Option<Arc<LargeBody>>,
}

impl StoredRecord {
    pub(crate) fn new(
        ordinal: u64,
        record: impl Into<SharedRecord>,
        attributes: Attributes,
    ) -> Self {
        StoredRecord {
            ordinal,
            head: record.into(),
            attributes,
            body: None,
        }
    }

    /// See [`Record::size`].
    pub(crate) fn size(&self) -> u64 {
        record_size(
            &self.head.subject,
            self.body
                .as_ref()
                .map_or(self.head.body.len(), |body| body.len()),
        )
    }

    /// The whole record, with this end if it is set.
    pub(crate) fn load(self, end: Option<Timestamp>) -> Result<Arc<Record>, FileError> {
        let mut record = self.head.into_arc();
        if let Some(body) = self.body.as_deref() {
            Arc::make_mut(&mut record).body = body.read()?;
        }
        if end.is_some() && end != record.expires {
            Arc::make_mut(&mut record).expires = end;
        }
        Ok(record)
    }

    /// The whole record as it is stored. It reads the disk, and leaves the cache alone.
    pub(crate) fn load_once(self) -> Result<Arc<Record>, FileError> {
        let mut record = self.head.into_arc();
        if let Some(body) = self.body.as_deref() {
            Arc::make_mut(&mut record).body = body.read_once()?;
        }
        Ok(record)
    }
}

impl Value for StoredRecord {
    fn write(&self, bytes: &mut Vec<u8>) -> &[u8] {
        assert!(self.body.is_none(), "a record in memory has its body");
        // The fields in their order, which `read` decodes as a record.
        let Record {
            revision,
            subject,
            body,
            author,
            time,
            expires,
            is_deletion,
        } = &*self.head;
        codec::encode_into(
            &(
                self.ordinal,
                revision,
                subject,
                Bytes::new(),
                author,
                time,
                expires,
                is_deletion,
            ),
            bytes,
        );
        write_attributes(self.attributes, bytes);
        body
    }

    fn read(bytes: &[u8], body: Body) -> Option<Self> {
        let ((ordinal, record), read) =
            codec::decode_prefix::<(u64, Record), MAX_VALUE_BYTES>(bytes).ok()?;
        let attributes = read_attributes(&bytes[read..])?;
        Some(match body {
            Body::Here(body) => {
                StoredRecord::new(ordinal, Arc::new(Record { body, ..record }), attributes)
            }
            Body::Elsewhere(body) => StoredRecord {
                ordinal,
                head: Arc::new(record).into(),
                attributes,
                body: Some(Arc::new(body)),
            },
        })
    }

    fn memory(&self) -> u64 {
        self.size()
    }
}

/// Attributes end a value. Most records have the default ones, which take no space, as in the
/// formats before 6.
fn write_attributes(attributes: Attributes, bytes: &mut Vec<u8>) {
    if attributes != Attributes::default() {
        codec::encode_into(&attributes, bytes);
    }
}

fn read_attributes(bytes: &[u8]) -> Option<Attributes> {
    if bytes.is_empty() {
        Some(Attributes::default())
    } else {
        codec::decode::<_, MAX_VALUE_BYTES>(bytes).ok()
    }
}

/// The newest record of a subject.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub(crate) struct Newest {
    pub(crate) revision: Revision,
    /// See [`Record::size`]. With it, a write need not read the record that it replaces. Entries of
    /// format 3 do not have it.
    pub(crate) size: Option<u32>,
    /// Those of the record, for the same reason.
    pub(crate) attributes: Attributes,
    /// The CRC-32 of its body. See [`Stream::summed_after`](crate::stream::Stream::summed_after).
    pub(crate) checksum: Option<u32>,
}

impl Value for Newest {
    /// An entry has about 90 bytes, and the nodes of a map may be half empty.
    const ENTRY_BYTES: u64 = 160;

    fn write(&self, bytes: &mut Vec<u8>) -> &[u8] {
        codec::encode_into(&self.revision, bytes);
        if let Some(size) = &self.size {
            codec::encode_into(size, bytes);
        }
        match self.checksum {
            Some(checksum) => codec::encode_into(&(self.attributes, checksum.to_le_bytes()), bytes),
            None => write_attributes(self.attributes, bytes),
        }
        &[]
    }

    fn read(bytes: &[u8], _: Body) -> Option<Self> {
        let (revision, read) = codec::decode_prefix::<_, MAX_VALUE_BYTES>(bytes).ok()?;
        let (size, more) = (read < bytes.len())
            .then(|| codec::decode_prefix::<_, MAX_VALUE_BYTES>(&bytes[read..]))
            .transpose()
            .ok()?
            .unzip();
        let rest = &bytes[read + more.unwrap_or(0)..];
        if rest.is_empty() {
            return Some(Newest {
                revision,
                size,
                attributes: Attributes::default(),
                checksum: None,
            });
        }
        let (attributes, read) = codec::decode_prefix::<_, MAX_VALUE_BYTES>(rest).ok()?;
        let checksum = if read < rest.len() {
            Some(u32::from_le_bytes(rest[read..].try_into().ok()?))
        } else {
            None
        };
        Some(Newest {
            revision,
            size,
            attributes,
            checksum,
        })
    }

    fn memory(&self) -> u64 {
        0
    }
}

/// A value without a body, which is stored in the wire encoding.
pub(crate) trait EncodedValue:
    serde::Serialize + serde::de::DeserializeOwned + Clone + Send + Sync + 'static
{
    /// See [`Value::memory`].
    fn heap_bytes(&self) -> u64 {
        0
    }
}

impl<V: EncodedValue> Value for V {
    fn write(&self, bytes: &mut Vec<u8>) -> &[u8] {
        codec::encode_into(self, bytes);
        &[]
    }

    fn read(bytes: &[u8], _: Body) -> Option<Self> {
        codec::decode::<Self, MAX_VALUE_BYTES>(bytes).ok()
    }

    fn memory(&self) -> u64 {
        self.heap_bytes()
    }
}

impl EncodedValue for Revision {}

/// The subject and the size of a record in the history.
impl EncodedValue for (Subject, u64) {
    fn heap_bytes(&self) -> u64 {
        Key::memory(&self.0)
    }
}

impl Key for Revision {
    const IS_ASCENDING: bool = true;

    fn write(&self, bytes: &mut Vec<u8>) {
        bytes.extend_from_slice(&self.0.to_be_bytes());
    }

    fn read(bytes: &[u8]) -> Option<Self> {
        Some(Revision(u64::from_be_bytes(bytes.try_into().ok()?)))
    }
}

impl Key for Subject {
    const IS_ASCENDING: bool = false;
    const HAS_FILTERS: bool = true;

    fn write(&self, bytes: &mut Vec<u8>) {
        bytes.extend_from_slice(self.as_str().as_bytes());
    }

    fn read(bytes: &[u8]) -> Option<Self> {
        str::from_utf8(bytes).ok().map(Subject::prefix)
    }

    fn memory(&self) -> u64 {
        self.as_str().len() as u64
    }
}

/// A zero is between the two. No subject contains one, so a shorter subject comes first.
impl<K: Key> Key for (K, Revision) {
    const IS_ASCENDING: bool = K::IS_ASCENDING;

    fn write(&self, bytes: &mut Vec<u8>) {
        self.0.write(bytes);
        bytes.push(0);
        Key::write(&self.1, bytes);
    }

    fn read(bytes: &[u8]) -> Option<Self> {
        let (first, [_, revision @ ..]) = bytes.split_last_chunk::<9>()?;
        Some((K::read(first)?, Key::read(revision)?))
    }

    fn memory(&self) -> u64 {
        self.0.memory()
    }
}
