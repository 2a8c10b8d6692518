//! Applies the operations of a batch, with the same results as one by one.
//!
//! Consecutive writes to one stream find it, and the topics of its watchers, only once.

use bytes::Bytes;
use hivemind_types::time::Timestamp;
use hivemind_types::wire::codec;

use crate::error::Fault;
use crate::names::SESSIONS_TABLE;
use crate::operation::Operation;
use crate::store::ReadError;
use crate::{RegionResult, RegionState, Revision, StreamName};

/// The stream of a write that concerns nothing else in the region.
fn stream_of_plain_write(operation: &Operation) -> Option<&StreamName> {
    let Operation::Write { stream, batch: None, .. } = operation else { return None };
    (stream.as_str() != SESSIONS_TABLE && operation.check_limits().is_ok()).then_some(stream)
}

impl RegionState {
    /// The bodies of the writes are parts of one buffer.
    pub(crate) fn decide_all(
        &mut self,
        mut operations: Vec<Operation>,
        now: Timestamp,
        on_result: &mut dyn FnMut(&[u8]),
    ) -> Result<(), ReadError> {
        if !self.can_share_buffer(&operations) {
            operations.iter_mut().for_each(copy_bodies);
        }
        let mut operations = operations.into_iter().peekable();
        while let Some(operation) = operations.next() {
            let Some(name) = stream_of_plain_write(&operation).filter(|name| self.streams.contains_key(*name)).cloned() else {
                on_result(&self.result_of(operation, now)?);
                continue;
            };
            let following = std::iter::from_fn(|| operations.next_if(|next| stream_of_plain_write(next) == Some(&name)));
            if let Err(fault) = self.write_all(&name, std::iter::once(operation).chain(following), now, on_result) {
                unreachable!("the stream exists, and each write has its own refusal: {}", fault.refusal()?);
            }
        }
        Ok(())
    }

    /// Whether all bodies stay in memory equally long, because they go to one log. Otherwise, one of them could keep the whole buffer there.
    fn can_share_buffer(&self, operations: &[Operation]) -> bool {
        let Some(name) = operations.first().and_then(stream_of_plain_write) else { return false };
        let is_append = |operation: &Operation| match operation {
            Operation::Write { stream, records, batch: None, .. } => {
                stream == name && records.iter().all(|record| record.expected.is_none())
            }
            _ => false,
        };
        self.streams.get(name).is_some_and(|stream| !stream.config.is_table) && operations.iter().all(is_append)
    }

    fn write_all(
        &mut self,
        name: &StreamName,
        writes: impl Iterator<Item = Operation>,
        now: Timestamp,
        on_result: &mut dyn FnMut(&[u8]),
    ) -> Result<(), Fault> {
        self.last_time = now;
        let mut last = self.revision;
        let mut authors = self.last_author.clone();
        let mut encoded = Vec::new();
        self.change(name, |stream| {
            for write in writes {
                let Operation::Write { records, author, .. } = write else { unreachable!("the caller passes only writes") };
                let first = Revision(last.0 + 1);
                let result = match stream.write(records, &authors.share(&author), &mut last, now) {
                    Ok(written) => RegionResult::Written { first, written },
                    Err(fault) => RegionResult::Refused(fault.refusal()?),
                };
                encoded.clear();
                codec::encode_into(&result, &mut encoded);
                on_result(&encoded);
            }
            Ok(())
        })?;
        self.last_author = authors;
        self.finish_writes(name, last)
    }
}

fn copy_bodies(operation: &mut Operation) {
    if let Operation::Write { records, .. } = operation {
        for record in records {
            record.body = Bytes::copy_from_slice(&record.body);
        }
    }
}
