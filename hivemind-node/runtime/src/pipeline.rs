//! Keeps several chunks of one transfer under way, so that the link does not idle during a
//! confirmation.

use std::collections::VecDeque;
use std::future::poll_fn;
use std::ops::Range;
use std::pin::Pin;
use std::task::{Context, Poll};

use hivemind_core::may_overtake;
use hivemind_records::{ChunkSize, Piece};
use tokio::time::{Instant, sleep_until};

use crate::NodeHandle;

/// The link of a ship can become slow at any time, and a larger chunk could then take a whole
/// contact.
const MAX_BYTES_ABOARD: u64 = 64 << 10;

/// The size of the largest chunk for this node.
pub fn max_chunk_size(node: &NodeHandle) -> u64 {
    if node.is_aboard() {
        MAX_BYTES_ABOARD
    } else {
        Piece::MAX_BYTES
    }
}

struct SentChunk<'a, R> {
    range: Range<u64>,
    sent_at: Instant,
    /// The bytes that were under way then, including its own.
    load: u64,
    request: Pin<Box<dyn Future<Output = R> + Send + 'a>>,
    reply: Option<R>,
}

/// Dropping it abandons the chunks under way.
pub(crate) struct Pipeline<'a, T, E> {
    unsent: Range<u64>,
    max_chunk_size: u64,
    under_way: VecDeque<SentChunk<'a, Result<T, E>>>,
}

impl<'a, T, E> Pipeline<'a, T, E> {
    pub(crate) fn new(unsent: Range<u64>, max_chunk_size: u64) -> Self {
        Pipeline {
            unsent,
            max_chunk_size,
            under_way: VecDeque::new(),
        }
    }

    /// Starts no further chunks.
    pub(crate) fn drain(&mut self) {
        self.unsent.end = self.unsent.start;
    }

    /// Starts chunks with `send`, which gets their offset and length. Returns the oldest one with
    /// its reply, or `None` after the last one.
    pub(crate) async fn next<F>(
        &mut self,
        size: &mut ChunkSize,
        send: impl Fn(u64, u64) -> F,
    ) -> Result<Option<(Range<u64>, T)>, E>
    where
        F: Future<Output = Result<T, E>> + Send + 'a,
    {
        loop {
            let length = self.next_length(size);
            if !self.under_way.is_empty() {
                let due_at = self.due_at(length, size);
                tokio::select! {
                    // Each request is polled before the next one starts, so they leave in order.
                    biased;
                    reply = poll_fn(|cx| self.poll_oldest(cx)) => return self.finish_oldest(reply, size).map(Some),
                    () = sleep_until(due_at.unwrap_or_else(Instant::now)), if due_at.is_some() => {}
                }
            } else if length == 0 {
                return Ok(None);
            }
            let offset = self.unsent.start;
            self.under_way.push_back(SentChunk {
                range: offset..offset + length,
                sent_at: Instant::now(),
                load: self.load() + length,
                request: Box::pin(send(offset, length)),
                reply: None,
            });
            self.unsent.start += length;
        }
    }

    fn load(&self) -> u64 {
        self.under_way
            .front()
            .map_or(0, |oldest| self.unsent.start - oldest.range.start)
    }

    fn next_length(&self, size: &ChunkSize) -> u64 {
        // A large first chunk would hide the round trip.
        let wanted = if size.round_trip().is_some() {
            size.bytes() / 2
        } else {
            0
        };
        wanted
            .clamp(Piece::MIN_BYTES, self.max_chunk_size)
            .min(self.unsent.end.saturating_sub(self.unsent.start))
    }

    /// When a further chunk may start. `None`: it must wait for a reply.
    fn due_at(&self, length: u64, size: &ChunkSize) -> Option<Instant> {
        let last = self.under_way.back()?;
        let last_length = last.range.end - last.range.start;
        // Half of it must fit, because the size varies a little with each reply.
        if length == 0
            || self.load() + length.div_ceil(2) > size.bytes()
            || may_overtake(length, last_length)
        {
            return None;
        }
        // Requests that leave together would share one frame, and so would their responses.
        Some(
            last.sent_at
                + size
                    .round_trip()?
                    .mul_f64(last_length as f64 / size.bytes() as f64),
        )
    }

    fn poll_oldest(&mut self, cx: &mut Context<'_>) -> Poll<Result<T, E>> {
        for chunk in self
            .under_way
            .iter_mut()
            .filter(|chunk| chunk.reply.is_none())
        {
            if let Poll::Ready(reply) = chunk.request.as_mut().poll(cx) {
                chunk.reply = Some(reply);
            }
        }
        self.under_way
            .front_mut()
            .and_then(|oldest| oldest.reply.take())
            .map_or(Poll::Pending, Poll::Ready)
    }

    fn finish_oldest(
        &mut self,
        reply: Result<T, E>,
        size: &mut ChunkSize,
    ) -> Result<(Range<u64>, T), E> {
        let chunk = self
            .under_way
            .pop_front()
            .expect("the reply belongs to a piece");
        let reply = reply.inspect_err(|_| size.failed())?;
        size.confirmed_overlapping(chunk.load, chunk.sent_at.elapsed());
        Ok((chunk.range, reply))
    }
}

#[cfg(test)]
mod tests {
    use std::cell::Cell;
    use std::time::Duration;

    use tokio::time::timeout_at;

    use super::*;

    /// The bytes that are confirmed in a contact of 20 virtual seconds, with a round trip of 600
    /// ms.
    async fn contact(size: &mut ChunkSize, bytes_per_ms: u64) -> u64 {
        let cut_at = Instant::now() + Duration::from_secs(20);
        let free_at = Cell::new(Instant::now());
        let send = |_offset: u64, length: u64| {
            free_at.set(
                free_at.get().max(Instant::now()) + Duration::from_millis(length / bytes_per_ms),
            );
            timeout_at(
                cut_at,
                sleep_until(free_at.get() + Duration::from_millis(600)),
            )
        };
        let mut pipeline = Pipeline::new(0..u64::MAX, MAX_BYTES_ABOARD);
        let mut confirmed = 0;
        while let Ok(Some((range, ()))) = pipeline.next(size, &send).await {
            assert_eq!(range.start, confirmed);
            confirmed = range.end;
        }
        confirmed
    }

    #[tokio::test(start_paused = true)]
    async fn chunks_use_most_of_each_contact_also_if_the_link_has_just_been_fast() {
        let mut size = ChunkSize::default();
        assert!(contact(&mut size, 16).await > 240_000);
        assert!(contact(&mut size, 1_000).await > 8_000_000);
        while size.bytes() < Piece::MAX_BYTES {
            size.confirmed(size.bytes(), Duration::from_millis(600));
        }
        assert!(contact(&mut size, 16).await > 240_000);
    }
}
