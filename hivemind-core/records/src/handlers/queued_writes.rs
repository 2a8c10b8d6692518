//! Checks and writes the batches from the [queues of hosts](crate::state::host_queues).

use hivemind_types::ids::NodeName;
use hivemind_types::time::Timestamp;

use super::admission::stream_access::{check_stream_access, is_built_in_table};
use crate::model::{MAX_BODY_BYTES, Piece, RevisionExt as _, StreamName};
use crate::request::access::Access;
use crate::request::error::Fault;
use crate::request::queue::{QueuedBatch, QueuedEvent};
use crate::request::{Operation, Prohibition, Refusal};
use crate::state::blobs;
use crate::state::data::RegionData;
use crate::storage::ReadError;
use crate::stream::map::StreamMap;

/// The chunks of an event wait this long for the rest. A ship can be away for weeks.
const CHUNKS_TTL_MS: u64 = 30 * 24 * 3_600_000;

/// A host sends its events in order, so this directory has at most one blob.
fn folder_of(host: &NodeName) -> String {
    format!("queue/{host}")
}

fn require_log(streams: &StreamMap, name: &StreamName) -> Result<(), Refusal> {
    if streams.find(name)?.config.is_table {
        Err(not_a_log(name))
    } else {
        Ok(())
    }
}

fn not_a_log(stream: &StreamName) -> Refusal {
    Refusal::unsuitable(stream, "it is a table, and only a log takes queued events")
}

impl QueuedBatch {
    /// Checks all that does not depend on the data of the region. A host calls it before it queues
    /// the events, and the leader again.
    ///
    /// # Errors
    /// Why the region refuses the events from a caller with these permissions.
    pub fn check(&self, access: &Access<'_>) -> Result<(), Refusal> {
        if is_built_in_table(&self.stream) {
            return Err(not_a_log(&self.stream));
        }
        if self.events.is_empty() {
            return Err(Refusal::Empty);
        }
        let write = self.to_write();
        write.check_limits()?;
        check_stream_access(&StreamMap::default(), &write, access)?;
        if !access.may_act_as(&self.author, self.stream.as_str()) {
            return Err(Prohibition::OtherAuthor {
                author: self.author.to_string(),
            }
            .into());
        }
        for QueuedEvent { subject, body, .. } in &self.events {
            subject
                .check('.')
                .map_err(|reason| Refusal::subject(subject, reason))?;
            if body.len() > MAX_BODY_BYTES {
                return Err(Refusal::BodyTooLarge {
                    bytes: body.len() as u64,
                    limit: MAX_BODY_BYTES as u64,
                });
            }
        }
        Ok(())
    }

    /// The plain write that needs the same permissions and capacity.
    pub(crate) fn to_write(&self) -> Operation {
        let records = self.events.iter().map(QueuedEvent::to_record).collect();
        Operation::Write {
            stream: self.stream.clone(),
            records,
            author: (*self.author).into(),
            batch: None,
        }
    }
}

/// Writes the events that the region does not have yet. Returns how many consecutive events it has
/// from the first one on.
pub(crate) fn apply(
    data: &mut RegionData,
    batch: QueuedBatch,
    now: Timestamp,
) -> Result<u32, Fault> {
    let QueuedBatch {
        host,
        stream,
        author,
        first,
        needs_previous,
        events,
    } = batch;
    let has = |id| data.queues.written_from(&host, id) > 0;
    if needs_previous && !has(first.wrapping_sub(1)) {
        return Ok(0);
    }
    let ids = first..first.saturating_add(events.len() as u128);
    let new: Vec<QueuedEvent> = ids
        .clone()
        .zip(events)
        .filter(|(id, _)| !has(*id))
        .map(|(_, event)| event)
        .collect();
    if !new.is_empty() {
        require_log(&data.streams, &stream)?;
        let mut last = data.streams.revision();
        data.streams.change(&stream, |stream| {
            stream.write_queued(new, &author, &mut last, now)
        })?;
        data.finish_writes(&stream, last)?;
        data.queues.add_written(&host, ids, now);
        data.streams
            .note_effect(&(&host, first, data.queues.written_from(&host, first)));
        blobs::remove(&mut data.streams, &folder_of(&host), now)?;
    }
    Ok(u32::try_from(data.queues.written_from(&host, first)).unwrap_or(u32::MAX))
}

/// Keeps a chunk of the only event of a batch. The last chunk writes the event. Returns how many of
/// its bytes the region has.
pub(crate) fn apply_chunk(
    data: &mut RegionData,
    mut batch: QueuedBatch,
    piece: Piece,
    now: Timestamp,
) -> Result<u64, Fault> {
    let [event] = &mut batch.events[..] else {
        return Err(Refusal::Empty.into());
    };
    if data.queues.written_from(&batch.host, batch.first) > 0 {
        return Ok(piece.size);
    }
    require_log(&data.streams, &batch.stream)?;
    let folder = folder_of(&batch.host);
    let name = format!("{folder}/{:x}", batch.first);
    let arrived = blobs::length(&data.streams, &name)?;
    if piece.offset != arrived {
        return Ok(arrived);
    }
    if arrived == 0 {
        blobs::remove(&mut data.streams, &folder, now)?;
    }
    if piece.end() < piece.size {
        return blobs::add(&mut data.streams, &name, piece, CHUNKS_TTL_MS, now);
    }
    match blobs::read(&data.streams, &name, 0, arrived) {
        Ok(start) if start.len() as u64 == arrived => {
            event.body = [start, piece.bytes].concat().into();
            let is_written = apply(data, batch, now)? > 0;
            Ok(if is_written { piece.size } else { arrived })
        }
        // The host starts again. A loss must not change later revisions, so the event's revision
        // stays unused.
        Ok(_) | Err(Fault::Unreadable(ReadError::Lost { .. })) => {
            data.streams.revisions.last = data.streams.revision().next();
            blobs::remove(&mut data.streams, &folder, now)?;
            Ok(0)
        }
        Err(fault) => Err(fault),
    }
}
