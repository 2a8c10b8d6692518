//! The inbox: a queue of received events, limited in number and in bytes. If it is full,
//! connections wait and stop reading.

use std::net::SocketAddr;
use std::sync::Arc;

use bytes::Bytes;
use hivemind_core::frame::Channel;
use hivemind_core::ids::PublicKey;
use tokio::sync::mpsc::error::TryRecvError;
use tokio::sync::{OwnedSemaphorePermit, Semaphore, mpsc};
use tokio::time::Instant;

/// An event that the transport reports.
#[derive(Clone, Debug, PartialEq, Eq)]
pub enum TransportEvent {
    /// A frame was received.
    Frame {
        /// Public key of the sender, verified by TLS.
        peer: PublicKey,
        /// Address of the sender.
        source: SocketAddr,
        /// Channel of the frame.
        channel: Channel,
        /// Content of the frame.
        bytes: Bytes,
    },
    /// The last connection to this peer was lost, or no connection could be opened.
    Disconnected {
        /// Public key of the peer.
        peer: PublicKey,
    },
    /// Follows [`TransportEvent::Disconnected`] if no address responded with this key in time, and
    /// none responded that it is busy.
    DialUnanswered {
        /// Public key of the peer.
        peer: PublicKey,
    },
}

#[derive(Debug)]
struct QueuedEvent {
    event: TransportEvent,
    /// Time of arrival, before the event waited for space.
    arrived: Instant,
    /// Reserved space, freed when the event is taken out.
    _space: Option<OwnedSemaphorePermit>,
}

#[derive(Debug)]
pub(super) struct InboxSender {
    events: mpsc::Sender<QueuedEvent>,
    space: Arc<Semaphore>,
    byte_limit: u32,
}

/// Received events, in order. The owner must read them, because a full inbox stops all receiving.
#[derive(Debug)]
pub struct Inbox {
    events: mpsc::Receiver<QueuedEvent>,
    space: Arc<Semaphore>,
}

#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub(super) struct Closed;

/// Creates an inbox for at most `max_events` events and `max_bytes` bytes of frames. A frame that
/// is larger than `max_bytes` is accepted if the inbox has no other frames.
pub(super) fn inbox(max_events: usize, max_bytes: usize) -> (InboxSender, Inbox) {
    let (sender, receiver) = mpsc::channel(max_events);
    let byte_limit = u32::try_from(max_bytes.min(Semaphore::MAX_PERMITS))
        .unwrap_or(u32::MAX)
        .max(1);
    let space = Arc::new(Semaphore::new(byte_limit as usize));
    (
        InboxSender {
            events: sender,
            space: space.clone(),
            byte_limit,
        },
        Inbox {
            events: receiver,
            space,
        },
    )
}

impl InboxSender {
    pub(super) async fn put(&self, event: TransportEvent) -> Result<(), Closed> {
        let arrived = Instant::now();
        // Reserve the slot in the queue first, so that a waiting event does not reserve bytes.
        let slot = self.events.reserve().await.map_err(|_| Closed)?;
        let space = match &event {
            TransportEvent::Frame { bytes, .. } => {
                let length = u32::try_from(bytes.len())
                    .unwrap_or(u32::MAX)
                    .min(self.byte_limit);
                Some(
                    self.space
                        .clone()
                        .acquire_many_owned(length)
                        .await
                        .map_err(|_| Closed)?,
                )
            }
            TransportEvent::Disconnected { .. } | TransportEvent::DialUnanswered { .. } => None,
        };
        slot.send(QueuedEvent {
            event,
            arrived,
            _space: space,
        });
        Ok(())
    }
}

impl Inbox {
    /// Waits for the next event. Returns `None` once the transport is closed. Cancel safe.
    pub async fn recv(&mut self) -> Option<TransportEvent> {
        self.events.recv().await.map(|queued| queued.event)
    }

    /// Waits for the next event, and returns it with the time of its arrival.
    pub async fn recv_timed(&mut self) -> Option<(TransportEvent, Instant)> {
        self.events
            .recv()
            .await
            .map(|queued| (queued.event, queued.arrived))
    }

    /// Returns the next event with the time of its arrival, if there is one.
    pub fn try_recv_timed(&mut self) -> Option<(TransportEvent, Instant)> {
        self.events
            .try_recv()
            .ok()
            .map(|queued| (queued.event, queued.arrived))
    }

    /// The number of events that wait.
    pub fn waiting(&self) -> usize {
        self.events.len()
    }

    /// Returns the next event without waiting.
    ///
    /// # Errors
    /// The inbox is empty, or the transport is closed.
    pub fn try_recv(&mut self) -> Result<TransportEvent, TryRecvError> {
        self.events.try_recv().map(|queued| queued.event)
    }
}

impl Drop for Inbox {
    /// Wakes up connections that wait for space.
    fn drop(&mut self) {
        self.space.close();
    }
}

#[cfg(test)]
mod tests {
    use std::future::Future;
    use std::pin::pin;
    use std::task::{Context, Waker};

    use bytes::Bytes;
    use hivemind_core::frame::Channel;
    use hivemind_core::ids::PublicKey;

    use super::*;

    const PEER: PublicKey = PublicKey([1; 32]);

    fn frame(length: usize) -> TransportEvent {
        let source = "127.0.0.1:1".parse().unwrap();
        let bytes = Bytes::from(vec![0; length]);
        TransportEvent::Frame {
            peer: PEER,
            source,
            channel: Channel::Bulk,
            bytes,
        }
    }

    fn waits(future: impl Future) -> bool {
        pin!(future)
            .poll(&mut Context::from_waker(Waker::noop()))
            .is_pending()
    }

    #[tokio::test]
    async fn the_number_of_bytes_is_limited() {
        let (sender, mut receiver) = inbox(1024, 100);
        sender.put(frame(60)).await.unwrap();
        assert!(waits(sender.put(frame(60))), "40 bytes are free");
        sender.put(frame(40)).await.unwrap();
        sender
            .put(TransportEvent::Disconnected { peer: PEER })
            .await
            .unwrap();
        assert_eq!(receiver.recv().await, Some(frame(60)));
        sender.put(frame(60)).await.unwrap();
        assert!(waits(sender.put(frame(1))));
        assert_eq!(receiver.try_recv(), Ok(frame(40)));
        assert_eq!(
            receiver.try_recv(),
            Ok(TransportEvent::Disconnected { peer: PEER })
        );
        assert_eq!(receiver.try_recv(), Ok(frame(60)));
        assert_eq!(receiver.try_recv(), Err(TryRecvError::Empty));
    }

    #[tokio::test]
    async fn a_frame_larger_than_the_inbox_is_accepted_if_it_is_empty() {
        let (sender, mut receiver) = inbox(1024, 100);
        sender.put(frame(5000)).await.unwrap();
        assert!(waits(sender.put(frame(1))));
        assert_eq!(receiver.recv().await, Some(frame(5000)));
        sender.put(frame(1)).await.unwrap();
    }

    #[tokio::test]
    async fn the_number_of_events_is_limited_and_dropping_the_inbox_ends_the_wait() {
        let (sender, receiver) = inbox(1, 100);
        sender.put(frame(100)).await.unwrap();
        assert!(waits(sender.put(frame(1))));
        drop(receiver);
        assert_eq!(sender.put(frame(1)).await, Err(Closed));
        let (sender, receiver) = inbox(2, 100);
        sender.put(frame(100)).await.unwrap();
        let waiting = tokio::spawn(async move { sender.put(frame(1)).await });
        tokio::task::yield_now().await;
        drop(receiver);
        assert_eq!(waiting.await.unwrap(), Err(Closed));
    }
}
