//! Receives the server-sent events of a node (HTML standard, section 9.2).

use std::borrow::Cow;
use std::pin::pin;
use std::task::{Context, Poll, Waker};
use std::time::Duration;

use bytes::BytesMut;
use http_body_util::BodyExt as _;
use hyper::body::Incoming;
use tokio::task::yield_now;
use tokio::time::timeout;

/// The maximum size of an event: enough for a page of 1,000 configs.
const MAX_EVENT_BYTES: usize = 64 << 20;
/// Parts of the body that have arrived together are taken at once, up to this size.
const GATHERED_BYTES: usize = 64 << 10;
/// The timeout between two messages. Nodes send a keep-alive every 10 s.
const TIMEOUT: Duration = Duration::from_secs(30);

/// A server-sent event. An event that only updates the position has neither name nor data.
pub struct ServerSentEvent {
    /// The kind of the event.
    pub name: String,
    /// The position after it.
    pub id: String,
    /// Its content, as JSON.
    pub data: String,
}

impl ServerSentEvent {
    /// `None` for a keep-alive.
    fn parse(block: &str) -> Option<Self> {
        let field = |name: &str| block.lines().find_map(|line| line.strip_prefix(name));
        Some(ServerSentEvent {
            id: field("id: ")?.to_owned(),
            name: field("event: ").unwrap_or_default().to_owned(),
            data: field("data: ").unwrap_or_default().to_owned(),
        })
    }
}

/// Receives server-sent events.
pub struct EventSource {
    body: Incoming,
    buffer: BytesMut,
    /// No event ends before this offset of the buffer. A large event arrives in many parts.
    searched: usize,
}

impl EventSource {
    /// Reads the body of a response.
    pub fn new(body: Incoming) -> Self {
        EventSource {
            body,
            buffer: BytesMut::new(),
            searched: 0,
        }
    }

    /// The next event. `None` if the stream ended, or the connection was lost.
    pub async fn next(&mut self) -> Option<ServerSentEvent> {
        loop {
            if let Some(event) = self.try_next() {
                return Some(event);
            }
            if self.buffer.len() > MAX_EVENT_BYTES {
                return None;
            }
            let frame = timeout(TIMEOUT, self.body.frame()).await.ok()??.ok()?;
            if let Ok(data) = frame.into_data() {
                self.buffer.extend_from_slice(&data);
            }
            self.gather().await;
        }
    }

    /// Takes further parts without waiting for the node, so that a caller can handle many events
    /// at once. The next read finds the end of the body again.
    async fn gather(&mut self) {
        while self.buffer.len() < GATHERED_BYTES {
            // The task of the connection passes on one part at a time.
            yield_now().await;
            let mut context = Context::from_waker(Waker::noop());
            let Poll::Ready(Some(Ok(frame))) = pin!(self.body.frame()).poll(&mut context) else {
                return;
            };
            self.buffer
                .extend_from_slice(&frame.into_data().unwrap_or_default());
        }
    }

    /// The next event, if it has arrived already.
    pub fn try_next(&mut self) -> Option<ServerSentEvent> {
        loop {
            let Some(end) = memchr::memmem::find(&self.buffer[self.searched..], b"\n\n") else {
                self.searched = self.buffer.len().saturating_sub(1);
                return None;
            };
            let block = self.buffer.split_to(self.searched + end + 2);
            self.searched = 0;
            // This check is much faster than the conversion.
            let text =
                str::from_utf8(&block).map_or_else(|_| String::from_utf8_lossy(&block), Cow::from);
            if let Some(event) = ServerSentEvent::parse(&text) {
                return Some(event);
            }
        }
    }
}
