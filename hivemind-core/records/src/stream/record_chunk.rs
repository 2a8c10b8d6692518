//! Lets the records of one batch share an allocation.

use std::ops::Deref;
use std::sync::{Arc, OnceLock};

use crate::model::Record;

/// The maximum number of records in a chunk. The slots of refused records stay empty, and no limit
/// of the region counts them.
const MAX_RECORDS: usize = 1_024;

/// A record that clones of a stream share.
#[derive(Clone)]
pub(crate) enum SharedRecord {
    Alone(Arc<Record>),
    /// All records of the chunk stay in memory as long as one does.
    InChunk(Arc<[OnceLock<Record>]>, usize),
}

impl SharedRecord {
    pub(crate) fn alone(&self) -> Option<&Arc<Record>> {
        if let SharedRecord::Alone(record) = self {
            Some(record)
        } else {
            None
        }
    }

    pub(crate) fn into_arc(self) -> Arc<Record> {
        match self {
            SharedRecord::Alone(record) => record,
            SharedRecord::InChunk(..) => Arc::new(Record::clone(&self)),
        }
    }
}

impl From<Arc<Record>> for SharedRecord {
    fn from(record: Arc<Record>) -> Self {
        SharedRecord::Alone(record)
    }
}

impl Deref for SharedRecord {
    type Target = Record;

    fn deref(&self) -> &Record {
        match self {
            SharedRecord::Alone(record) => record,
            SharedRecord::InChunk(chunk, slot) => chunk[*slot].get().expect("its place was filled"),
        }
    }
}

/// Capacity for the next records. The default has none.
#[derive(Clone, Debug, Default)]
pub(crate) struct RecordChunk {
    slots: Arc<[OnceLock<Record>]>,
    used: usize,
}

impl RecordChunk {
    pub(crate) fn new(records: usize) -> Self {
        RecordChunk {
            slots: std::iter::repeat_n(OnceLock::new(), records.min(MAX_RECORDS)).collect(),
            used: 0,
        }
    }

    /// Without capacity, the record gets an allocation of its own.
    pub(crate) fn add(&mut self, record: Record) -> SharedRecord {
        let Some(slot) = self.slots.get(self.used) else {
            return Arc::new(record).into();
        };
        assert!(
            slot.set(record).is_ok(),
            "a stream is not cloned during a batch"
        );
        self.used += 1;
        SharedRecord::InChunk(Arc::clone(&self.slots), self.used - 1)
    }
}

#[cfg(test)]
mod tests {
    use hivemind_types::time::Timestamp;

    use super::*;
    use crate::{Revision, Subject};

    #[test]
    fn records_beyond_the_limit_get_their_own_allocation() {
        let mut chunk = RecordChunk::new(usize::MAX);
        for number in 0..=MAX_RECORDS {
            let record = Record {
                revision: Revision(number as u64),
                subject: Subject::prefix("a"),
                body: "body".into(),
                author: "test".into(),
                time: Timestamp(0),
                expires: None,
                is_deletion: false,
            };
            let shared = chunk.add(record.clone());
            assert_eq!(*shared, record);
            assert_eq!(shared.alone().is_some(), number == MAX_RECORDS);
        }
    }
}
