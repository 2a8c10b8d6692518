//! Reads and writes frames on QUIC streams.
//!
//! On the ordered stream, each frame follows its [header](super::frame_header). A bulk frame is a
//! whole stream. Lengths are checked before memory is allocated, and memory grows with the received
//! data.

use bytes::{Bytes, BytesMut};
use hivemind_core::frame::STREAM_LIMIT;
use quinn::{ReadError, ReadExactError, RecvStream, SendStream, WriteError};

use super::frame_header::{FrameHeaders, HEADER_BYTES};
use super::link_meter::LinkMeter;

/// Frames up to this size share one buffer, because quinn searches its list of buffers for each
/// packet.
const MAX_COPIED_BYTES: usize = 4 << 10;

/// A frame of the ordered stream gets up to this many bytes before they arrive, so that it is
/// copied only once.
const MAX_RESERVED_BYTES: usize = 32 << 10;

#[derive(Debug, PartialEq, Eq)]
pub(super) enum FrameError {
    /// The peer sent an invalid or truncated frame.
    Malformed,
    Lost,
}

impl From<ReadError> for FrameError {
    fn from(error: ReadError) -> Self {
        match error {
            ReadError::Reset(_) | ReadError::IllegalOrderedRead | ReadError::ZeroRttRejected => {
                FrameError::Malformed
            }
            ReadError::ConnectionLost(_) | ReadError::ClosedStream => FrameError::Lost,
        }
    }
}

impl From<ReadExactError> for FrameError {
    fn from(error: ReadExactError) -> Self {
        match error {
            ReadExactError::FinishedEarly(_) => FrameError::Malformed,
            ReadExactError::ReadError(error) => error.into(),
        }
    }
}

/// Reads the next frame of the ordered stream. The end of the stream is an error, because the
/// stream lasts as long as the connection.
pub(super) async fn read_ordered(
    stream: &mut RecvStream,
    headers: &mut FrameHeaders,
    meter: &LinkMeter,
) -> Result<Bytes, FrameError> {
    let mut header = [0; HEADER_BYTES];
    stream.read_exact(&mut header).await?;
    let length = headers.decode(header).ok_or(FrameError::Malformed)?;
    let mut frame = BytesMut::new();
    let mut transfer = None;
    loop {
        let chunk = stream
            .read_chunk(length - frame.len(), true)
            .await?
            .ok_or(FrameError::Malformed)?;
        if frame.is_empty() && chunk.bytes.len() == length {
            return Ok(chunk.bytes);
        }
        transfer
            .get_or_insert_with(|| meter.begin_incoming())
            .advance();
        frame.reserve(MAX_RESERVED_BYTES.min(length - frame.len()));
        frame.extend_from_slice(&chunk.bytes);
        if frame.len() == length {
            return Ok(frame.freeze());
        }
    }
}

pub(super) async fn write_ordered(
    stream: &mut SendStream,
    headers: &mut FrameHeaders,
    frames: Vec<Bytes>,
) -> Result<(), WriteError> {
    let is_small = |frame: &Bytes| frame.len() <= MAX_COPIED_BYTES;
    let size = frames
        .iter()
        .map(|frame| HEADER_BYTES + if is_small(frame) { frame.len() } else { 0 })
        .sum();
    let mut chunks = Vec::new();
    let mut joined = BytesMut::with_capacity(size);
    for frame in frames {
        joined.extend_from_slice(&headers.encode(frame.len()));
        if is_small(&frame) {
            joined.extend_from_slice(&frame);
        } else {
            chunks.extend([joined.split().freeze(), frame]);
        }
    }
    chunks.extend((!joined.is_empty()).then(|| joined.freeze()));
    stream.write_all_chunks(&mut chunks).await
}

pub(super) async fn read_bulk(
    mut stream: RecvStream,
    meter: &LinkMeter,
) -> Result<Bytes, FrameError> {
    let transfer = meter.begin_incoming();
    let mut frame = Vec::new();
    while let Some(chunk) = stream.read_chunk(STREAM_LIMIT, true).await? {
        if frame.len() + chunk.bytes.len() > STREAM_LIMIT {
            return Err(FrameError::Malformed);
        }
        frame.extend_from_slice(&chunk.bytes);
        transfer.advance();
    }
    if frame.is_empty() {
        return Err(FrameError::Malformed);
    }
    // The inbox counts only the length.
    frame.shrink_to_fit();
    Ok(frame.into())
}
