//! Queues of outgoing frames, limited in bytes: for a dial in progress, and for a connection.

use std::collections::VecDeque;
use std::sync::Arc;
use std::sync::atomic::{AtomicUsize, Ordering};

use bytes::Bytes;
use hivemind_core::frame::Channel;
use tokio::sync::mpsc;

/// Frames that wait until a dial ends.
#[derive(Debug, Default)]
pub(super) struct PendingFrames {
    frames: VecDeque<(Channel, Bytes)>,
    bytes: usize,
}

impl PendingFrames {
    /// Adds a frame, and drops frames above the limits. Returns the number of dropped frames.
    ///
    /// The oldest datagram is dropped first, because SWIM repeats its messages. If there are no
    /// datagrams, the new frame is dropped.
    pub(super) fn push(
        &mut self,
        channel: Channel,
        bytes: Bytes,
        max_frames: usize,
        max_bytes: usize,
    ) -> usize {
        self.bytes += bytes.len();
        self.frames.push_back((channel, bytes));
        let mut dropped = 0;
        while self.frames.len() > max_frames || self.bytes > max_bytes {
            let oldest_datagram = self
                .frames
                .iter()
                .position(|(channel, _)| *channel == Channel::Datagram);
            let position = oldest_datagram.unwrap_or(self.frames.len() - 1);
            let (_, bytes) = self.frames.remove(position).expect("the position is valid");
            self.bytes -= bytes.len();
            dropped += 1;
        }
        dropped
    }

    pub(super) fn take(&mut self) -> VecDeque<(Channel, Bytes)> {
        self.bytes = 0;
        std::mem::take(&mut self.frames)
    }

    pub(super) fn len(&self) -> usize {
        self.frames.len()
    }
}

#[derive(Debug)]
pub(super) struct FrameSender {
    frames: mpsc::Sender<Bytes>,
    queued_bytes: Arc<AtomicUsize>,
    max_bytes: usize,
}

#[derive(Debug)]
pub(super) struct FrameReceiver {
    frames: mpsc::Receiver<Bytes>,
    queued_bytes: Arc<AtomicUsize>,
}

#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub(super) struct QueueFull;

/// Creates a queue for at most `max_bytes` bytes of frames.
pub(super) fn queue(max_bytes: usize) -> (FrameSender, FrameReceiver) {
    // A channel allocates its slots on demand. Their number only limits frames that are smaller
    // than a slot.
    let (frames_in, frames_out) = mpsc::channel(max_bytes / size_of::<Bytes>() + 1);
    let queued_bytes = Arc::new(AtomicUsize::new(0));
    (
        FrameSender {
            frames: frames_in,
            queued_bytes: queued_bytes.clone(),
            max_bytes,
        },
        FrameReceiver {
            frames: frames_out,
            queued_bytes,
        },
    )
}

impl FrameSender {
    pub(super) fn try_send(&self, bytes: Bytes) -> Result<(), QueueFull> {
        let length = bytes.len();
        let before = self.queued_bytes.fetch_add(length, Ordering::Relaxed);
        if before + length <= self.max_bytes && self.frames.try_send(bytes).is_ok() {
            return Ok(());
        }
        self.queued_bytes.fetch_sub(length, Ordering::Relaxed);
        Err(QueueFull)
    }
}

impl FrameReceiver {
    /// Waits for frames, and returns up to `max` of them. Returns `None` if the sender was dropped.
    /// Cancel safe.
    pub(super) async fn receive_batch(&mut self, max: usize) -> Option<Vec<Bytes>> {
        let mut batch = Vec::new();
        if self.frames.recv_many(&mut batch, max).await == 0 {
            return None;
        }
        let bytes: usize = batch.iter().map(Bytes::len).sum();
        self.queued_bytes.fetch_sub(bytes, Ordering::Relaxed);
        Some(batch)
    }

    pub(super) fn len(&self) -> usize {
        self.frames.len()
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    fn frame(first: u8, length: usize) -> Bytes {
        let mut bytes = vec![0; length];
        bytes[0] = first;
        bytes.into()
    }

    fn firsts(pending_frames: &mut PendingFrames) -> Vec<u8> {
        pending_frames
            .take()
            .iter()
            .map(|(_, bytes)| bytes[0])
            .collect()
    }

    #[test]
    fn the_oldest_datagram_is_dropped_first() {
        let mut pending_frames = PendingFrames::default();
        assert_eq!(
            pending_frames.push(Channel::Ordered, frame(1, 10), 3, 1000),
            0
        );
        assert_eq!(
            pending_frames.push(Channel::Datagram, frame(2, 10), 3, 1000),
            0
        );
        assert_eq!(
            pending_frames.push(Channel::Datagram, frame(3, 10), 3, 1000),
            0
        );
        assert_eq!(pending_frames.push(Channel::Bulk, frame(4, 10), 3, 1000), 1);
        assert_eq!(firsts(&mut pending_frames), [1, 3, 4]);
    }

    #[test]
    fn without_datagrams_the_new_frame_is_dropped() {
        let mut pending_frames = PendingFrames::default();
        for number in 1..=3 {
            pending_frames.push(Channel::Ordered, frame(number, 10), 2, 1000);
        }
        assert_eq!(firsts(&mut pending_frames), [1, 2]);
    }

    #[test]
    fn the_number_of_bytes_is_limited() {
        let mut pending_frames = PendingFrames::default();
        assert_eq!(
            pending_frames.push(Channel::Datagram, frame(1, 600), 64, 1000),
            0
        );
        assert_eq!(
            pending_frames.push(Channel::Datagram, frame(2, 600), 64, 1000),
            1
        );
        assert_eq!(firsts(&mut pending_frames), [2]);
        assert_eq!(
            pending_frames.push(Channel::Ordered, frame(3, 1000), 64, 1000),
            0
        );
    }

    #[tokio::test]
    async fn a_full_queue_accepts_frames_again_after_some_were_received() {
        let (sender, mut receiver) = queue(100);
        assert_eq!(sender.try_send(frame(1, 60)), Ok(()));
        assert_eq!(sender.try_send(frame(2, 60)), Err(QueueFull));
        assert_eq!(receiver.receive_batch(16).await.unwrap().len(), 1);
        assert_eq!(sender.try_send(frame(3, 60)), Ok(()));
        assert_eq!(receiver.len(), 1);
    }
}
