//! What a region keeps for runs besides their states, and the permissions on it.
//!
//! | blob | written by | read by | ends |
//! |---|---|---|---|
//! | `file/UPLOAD` | senders of runs | these, and the open targets of its run | with its run, or soon after an upload without one |
//! | `received/RUN/HOST`: how much of the file a target has | that target | all that may see runs | with its run |
//! | `output/RUN/HOST`: an encoded [`OutputChunk`] | that target | senders of runs | after 30 days, or when its run makes space |

use bytes::Bytes;
use hivemind_types::ids::NodeName;
use hivemind_types::time::Timestamp;
use hivemind_types::wire::codec;
use hivemind_types::wire::grants::Right;
use hivemind_types::wire::run::{KEPT_OUTPUT_BYTES, RunFile, RunId};
use hivemind_types::wire::run_order::{MAX_CHUNK_BYTES, OutputChunk};

use super::capacity::Capacity;
use crate::model::{Piece, RUNS_STREAM, Run};
use crate::request::Refusal;
use crate::request::access::Access;
use crate::request::error::Fault;
use crate::request::runs::{FileRefusal, RunCommand, RunError};
use crate::state::blobs;
use crate::state::data::RegionData;

const DAY_MS: u64 = 24 * 3_600_000;
/// An upload ends if it takes this long for [`RENEWAL_BYTES`], or until its run is sent.
const UPLOAD_LIFETIME_MS: u64 = 600_000;
/// A renewal visits all chunks, so not every chunk causes one.
const RENEWAL_BYTES: u64 = 1 << 20;
/// Longer than any run can be open: its expiry, its timeout and its rollout have up to 30 days
/// each.
const RUN_LIFETIME_MS: u64 = 100 * DAY_MS;
const OUTPUT_LIFETIME_MS: u64 = 30 * DAY_MS;
/// The maximum size of the kept output of one target, with its two lengths.
pub(super) const MAX_OUTPUT_BLOB: u64 = KEPT_OUTPUT_BYTES + 32;

fn file_blob(upload: u128) -> String {
    format!("file/{upload:032x}")
}

fn received_folder(id: RunId) -> String {
    format!("received/{id}")
}

fn output_blob(id: RunId, host: &NodeName) -> String {
    format!("output/{id}/{host}")
}

fn file_of(run: &Run) -> Option<&RunFile> {
    run.summary().spec().file.as_ref()
}

/// Whether an open run needs an upload.
fn is_claimed(data: &RegionData, upload: u128) -> bool {
    data.runs
        .open_runs()
        .filter_map(file_of)
        .any(|file| file.upload() == upload)
}

/// Checks the space for all the rest of a file. So it fails with its first chunk, and does not fill
/// the region.
pub(super) fn check_capacity(
    data: &RegionData,
    capacity: &Capacity<'_>,
    piece: &Piece,
) -> Result<(), FileRefusal> {
    let needed = data.streams.bytes() + piece.size.saturating_sub(piece.offset);
    if needed > capacity.limit() || capacity.check(Some(&blobs::TABLE)).is_err() {
        return Err(FileRefusal::NoRoom);
    }
    Ok(())
}

/// Returns the length of the upload.
pub(super) fn upload(
    data: &mut RegionData,
    upload: u128,
    piece: Piece,
    now: Timestamp,
) -> Result<u64, Fault> {
    let name = file_blob(upload);
    let before = blobs::length(&data.streams, &name)?;
    // A late chunk must not shorten the TTL of a run's file.
    if is_claimed(data, upload) {
        return Ok(before);
    }
    let length = blobs::add(&mut data.streams, &name, piece, UPLOAD_LIFETIME_MS, now)?;
    if length / RENEWAL_BYTES > before / RENEWAL_BYTES {
        blobs::keep(&mut data.streams, &name, UPLOAD_LIFETIME_MS, now)?;
    }
    Ok(length)
}

/// Removes an upload, unless a run needs it.
pub(super) fn discard(data: &mut RegionData, upload: u128, now: Timestamp) -> Result<(), Fault> {
    if is_claimed(data, upload) {
        return Ok(());
    }
    blobs::remove(&mut data.streams, &file_blob(upload), now)
}

/// Refuses a new run whose file is not whole.
pub(super) fn check_file(data: &RegionData, command: &RunCommand) -> Result<(), Fault> {
    if let RunCommand::Send { run, .. } = command
        && let Some(file) = &run.request.spec.file
        && data.runs.id_of(run).is_none()
        && blobs::length(&data.streams, &file_blob(file.upload()))? != file.bytes()
    {
        return Err(FileRefusal::Incomplete.into());
    }
    Ok(())
}

/// Keeps the file of a run that was sent.
pub(super) fn claim_file(data: &mut RegionData, id: RunId, now: Timestamp) -> Result<(), Fault> {
    let Some(file) = data
        .runs
        .run(id)
        .filter(|run| !run.summary().has_ended())
        .and_then(file_of)
    else {
        return Ok(());
    };
    blobs::keep(
        &mut data.streams,
        &file_blob(file.upload()),
        RUN_LIFETIME_MS,
        now,
    )
}

/// Removes the file of a run, if that has ended.
pub(super) fn release_file(data: &mut RegionData, id: RunId, now: Timestamp) -> Result<(), Fault> {
    let ended = data.runs.run(id).filter(|run| run.summary().has_ended());
    let Some(upload) = ended.and_then(file_of).map(RunFile::upload) else {
        return Ok(());
    };
    blobs::remove(&mut data.streams, &received_folder(id), now)?;
    discard(data, upload, now)
}

/// Returns at least one byte, unless `offset` is at the end of the file.
pub(super) fn read_file(
    data: &RegionData,
    id: RunId,
    offset: u64,
    max: u64,
    access: &Access<'_>,
) -> Result<Bytes, Fault> {
    let run = data.runs.run(id);
    if !run
        .zip(access.host())
        .is_some_and(|(run, host)| run.is_open_for(host))
    {
        access.check(Right::Write, RUNS_STREAM)?;
    }
    let file = file_of(run.ok_or(RunError::NoSuchRun(id))?).ok_or(FileRefusal::Gone)?;
    let bytes = blobs::read(
        &data.streams,
        &file_blob(file.upload()),
        offset.min(file.bytes()),
        max.max(1),
    )?;
    if bytes.is_empty() && offset < file.bytes() {
        return Err(FileRefusal::Gone.into());
    }
    Ok(bytes)
}

/// Whether one of these hosts has not ended a run.
pub(super) fn is_open(
    data: &RegionData,
    id: RunId,
    hosts: &[NodeName],
    access: &Access<'_>,
) -> Result<bool, Refusal> {
    let Some(run) = data.runs.run(id) else {
        return Ok(false);
    };
    if !access
        .host()
        .is_some_and(|host| run.targets().contains_key(host))
    {
        access.check(Right::Read, RUNS_STREAM)?;
    }
    Ok(hosts.iter().any(|host| run.is_open_for(host)))
}

pub(super) fn set_received(
    data: &mut RegionData,
    id: RunId,
    host: &NodeName,
    bytes: u64,
    now: Timestamp,
) -> Result<(), Fault> {
    // Nothing would remove a report that arrives after the end.
    let Some(file) = data
        .runs
        .run(id)
        .filter(|run| run.is_open_for(host))
        .and_then(file_of)
    else {
        return Ok(());
    };
    let content = Bytes::from(codec::encode(&bytes.min(file.bytes())));
    let name = format!("{}/{host}", received_folder(id));
    blobs::remove(&mut data.streams, &name, now)?;
    blobs::add(
        &mut data.streams,
        &name,
        Piece::of(&content, 0, Piece::MAX_BYTES),
        RUN_LIFETIME_MS,
        now,
    )?;
    Ok(())
}

/// The open targets that have reported their progress.
pub(super) fn received(data: &RegionData, id: RunId) -> Result<Vec<(NodeName, u64)>, Fault> {
    let folder = received_folder(id);
    let mut received = Vec::new();
    for (host, _) in data
        .runs
        .run(id)
        .ok_or(RunError::NoSuchRun(id))?
        .open_targets()
    {
        let content = blobs::read(
            &data.streams,
            &format!("{folder}/{host}"),
            0,
            Piece::MIN_BYTES,
        )?;
        if let Ok(bytes) = codec::decode::<u64, 16>(&content) {
            received.push((host.clone(), bytes));
        }
    }
    Ok(received)
}

/// Returns the length of the blob.
pub(super) fn keep_output(
    data: &mut RegionData,
    id: RunId,
    host: &NodeName,
    piece: Piece,
    now: Timestamp,
) -> Result<u64, Fault> {
    // A host needs no grant for this, so only a run can give it space.
    if !data
        .runs
        .run(id)
        .is_some_and(|run| run.summary().spec().keeps_output && run.targets().contains_key(host))
    {
        return Err(RunError::NoSuchRun(id).into());
    }
    blobs::add(
        &mut data.streams,
        &output_blob(id, host),
        piece,
        OUTPUT_LIFETIME_MS,
        now,
    )
}

pub(super) fn remove_output(data: &mut RegionData, id: RunId, now: Timestamp) -> Result<(), Fault> {
    blobs::remove(&mut data.streams, &format!("output/{id}"), now)
}

/// `None` until all chunks have arrived.
pub(super) fn kept_output(
    data: &RegionData,
    id: RunId,
    host: &NodeName,
) -> Result<Option<OutputChunk>, Fault> {
    let content = blobs::read(&data.streams, &output_blob(id, host), 0, MAX_OUTPUT_BLOB)?;
    Ok(codec::decode::<OutputChunk, MAX_CHUNK_BYTES>(&content).ok())
}
