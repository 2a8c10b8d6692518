//! A bounded broadcast of a node's events and reports to subscribers. A subscriber that is too slow
//! learns how many items it missed.

use tokio::sync::broadcast::{self, error::RecvError};

/// Items that may wait for one subscriber.
const CAPACITY: usize = 1024;

/// One item of a [`Feed`].
#[derive(Clone, Debug, PartialEq, Eq)]
#[non_exhaustive]
pub enum FeedItem<T> {
    /// An event or a report.
    New(T),
    /// This many items are missing before the next one: the subscriber was too slow, or the node
    /// skipped them in a resync.
    Missed(u64),
}

/// A subscription: receives everything that is sent after it was made.
#[derive(Debug)]
pub struct Feed<T> {
    receiver: broadcast::Receiver<FeedItem<T>>,
}

impl<T: Clone> Feed<T> {
    /// Waits for the next item. Returns `None` when the node has stopped. Cancel safe: no item is
    /// lost if the future is dropped.
    pub async fn next(&mut self) -> Option<FeedItem<T>> {
        match self.receiver.recv().await {
            Ok(item) => Some(item),
            Err(RecvError::Lagged(missed)) => Some(FeedItem::Missed(missed)),
            Err(RecvError::Closed) => None,
        }
    }
}

/// Sends items to all subscribers.
#[derive(Debug)]
pub(crate) struct FeedSender<T> {
    sender: broadcast::Sender<FeedItem<T>>,
}

impl<T: Clone> FeedSender<T> {
    pub(crate) fn new() -> Self {
        FeedSender {
            sender: broadcast::Sender::new(CAPACITY),
        }
    }

    pub(crate) fn send(&self, item: T) {
        self.broadcast(FeedItem::New(item));
    }

    /// Tells the subscribers that `count` items were skipped.
    pub(crate) fn skip(&self, count: u64) {
        self.broadcast(FeedItem::Missed(count));
    }

    fn broadcast(&self, item: FeedItem<T>) {
        // An error only means that nothing is subscribed.
        let _ = self.sender.send(item);
    }

    pub(crate) fn subscriber(&self) -> FeedSubscriber<T> {
        FeedSubscriber {
            sender: self.sender.downgrade(),
        }
    }
}

/// Makes subscriptions. It does not keep the feed open after the sender is gone.
#[derive(Clone, Debug)]
pub(crate) struct FeedSubscriber<T> {
    sender: broadcast::WeakSender<FeedItem<T>>,
}

impl<T: Clone> FeedSubscriber<T> {
    pub(crate) fn subscribe(&self) -> Feed<T> {
        let receiver = self.sender.upgrade().map(|sender| sender.subscribe());
        Feed {
            receiver: receiver.unwrap_or_else(|| broadcast::channel(1).1),
        }
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    #[tokio::test]
    async fn a_slow_subscriber_learns_how_many_items_it_missed() {
        let sender = FeedSender::new();
        let mut feed = sender.subscriber().subscribe();
        for number in 0..(CAPACITY as u64 + 10) {
            sender.send(number);
        }
        assert_eq!(feed.next().await, Some(FeedItem::Missed(10)));
        assert_eq!(feed.next().await, Some(FeedItem::New(10)));
    }

    #[tokio::test]
    async fn a_feed_ends_when_its_sender_is_gone() {
        let sender = FeedSender::new();
        let subscriber = sender.subscriber();
        let mut feed = subscriber.subscribe();
        sender.send(1);
        drop(sender);
        assert_eq!(feed.next().await, Some(FeedItem::New(1)));
        assert_eq!(feed.next().await, None);
        assert_eq!(subscriber.subscribe().next().await, None);
    }
}
