//! Sends bulk frames: each on a stream of its own, one after the other, and behind all other data.

use std::collections::VecDeque;

use quinn::{Connection, SendStream};

use super::link_meter::{LinkMeter, Transfer};
use super::send_queue::FrameReceiver;
use super::tls::{CONNECTION_WINDOW, STREAM_WINDOW};

/// The maximum size of unacknowledged bulk data. quinn gives its send window and the peer's credit
/// to the first stream that writes, whatever its priority. So the rest must stay free for the
/// ordered stream.
const BULK_WINDOW: usize = CONNECTION_WINDOW as usize / 2;

/// A frame that the peer has not acknowledged completely.
struct SentFrame<'a> {
    stream: SendStream,
    priority: i32,
    /// The part of the windows that it can occupy, in bytes.
    share: usize,
    _transfer: Transfer<'a>,
}

/// Returns `None` when the connection is lost.
pub(super) async fn send_bulk(
    connection: &Connection,
    frames: &mut FrameReceiver,
    meter: &LinkMeter,
) -> Option<()> {
    let mut sent = VecDeque::new();
    loop {
        let frame = tokio::select! {
            biased;
            removed = remove_oldest(&mut sent), if !sent.is_empty() => {
                removed?;
                continue;
            }
            batch = frames.receive_batch(1) => batch?.pop()?,
        };
        let transfer = meter.begin_outgoing();
        let share = frame.len().min(STREAM_WINDOW as usize);
        while sent.iter().map(|earlier| earlier.share).sum::<usize>() + share > BULK_WINDOW {
            remove_oldest(&mut sent).await?;
        }
        // Streams of equal priority would take turns, also with the lost packets of an earlier
        // frame. The ordered stream has priority 0.
        let priority = sent
            .back()
            .map_or(0, |last| last.priority)
            .saturating_sub(1);
        let mut stream = connection.open_uni().await.ok()?;
        stream.set_priority(priority).ok()?;
        stream.write_chunk(frame).await.ok()?;
        stream.finish().ok()?;
        sent.push_back(SentFrame {
            stream,
            priority,
            share,
            _transfer: transfer,
        });
    }
}

/// Waits until the peer has acknowledged the oldest frame. Cancel safe.
async fn remove_oldest(sent: &mut VecDeque<SentFrame<'_>>) -> Option<()> {
    sent.front()?.stream.stopped().await.ok()?;
    sent.pop_front();
    Some(())
}
