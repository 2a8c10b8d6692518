//! Writes streams of server-sent events (HTML standard, section 9.2).

use std::fmt::Display;
use std::io::Write as _;
use std::pin::Pin;
use std::sync::Arc;
use std::time::Duration;

use axum::body::{Body, Bytes};
use axum::http::{HeaderMap, HeaderName, HeaderValue, Method, header};
use axum::response::Response;
use hivemind_api::model::ApiErrorKind;
use hivemind_api::{FAIL_FAST, PREFER_COMPLETE};
use serde::Serialize;
use tokio::sync::mpsc;
use tokio::time::{MissedTickBehavior, interval};

use super::body::ChannelBody;
use super::context::{RequestContext, accepts};
use super::response;
use crate::api_error::ApiError;
use crate::auth::authorization::AuthorizedCredential;
use crate::limits::response_budget::Reservation;
use crate::state::{AppState, ShutdownSignal};

/// Chunks that may wait for a slow client.
const BUFFERED_CHUNKS: usize = 4;
/// The maximum size of a chunk. A larger event is split. The budget does not count the chunks that
/// wait, and there may be 10,000 streams.
const CHUNK_BYTES: usize = 4 << 10;
/// Events are encoded until they have this size, and then sent together.
const BATCH_BYTES: usize = 3 * CHUNK_BYTES;

/// The stream must end: the client disconnected, its credential has ended, or the server stops.
pub(crate) struct Closed;

/// Writes events to one client.
pub(crate) struct EventStreamWriter {
    chunks: mpsc::Sender<Bytes>,
    heartbeat: tokio::time::Interval,
    shutdown: ShutdownSignal,
    /// The credential that authorized the stream.
    credential: Option<AuthorizedCredential>,
    app: Arc<AppState>,
    /// The memory of the events that are not sent yet.
    reservation: Arc<Reservation>,
    has_read: bool,
}

impl EventStreamWriter {
    fn new(chunks: mpsc::Sender<Bytes>, request: &RequestContext) -> Self {
        let app = &request.app;
        let mut heartbeat = interval(app.settings.limits.heartbeat.max(Duration::from_millis(1)));
        heartbeat.set_missed_tick_behavior(MissedTickBehavior::Delay);
        EventStreamWriter {
            chunks,
            heartbeat,
            shutdown: app.shutdown.clone(),
            credential: request.credential.clone(),
            app: Arc::clone(app),
            reservation: Arc::clone(&request.reservation),
            has_read: false,
        }
    }

    /// Sends one event.
    pub(crate) fn send<T: Serialize>(
        &self,
        name: &str,
        id: &str,
        data: &T,
    ) -> impl Future<Output = Result<(), Closed>> {
        let mut event = Vec::new();
        encode(&mut event, name, &id, data);
        self.send_encoded(event)
    }

    /// Sends events, each with its name, id and data. For a list, this takes far fewer system calls
    /// than [`send`](Self::send).
    pub(crate) async fn send_all<T: Serialize>(
        &self,
        events: impl IntoIterator<Item = (&str, impl Display, T)>,
    ) -> Result<(), Closed> {
        let mut batch = Vec::new();
        for (name, id, data) in events {
            encode(&mut batch, name, &id, &data);
            if batch.len() >= BATCH_BYTES {
                self.send_encoded(std::mem::take(&mut batch)).await?;
            }
        }
        self.send_encoded(batch).await
    }

    async fn send_encoded(&self, events: Vec<u8>) -> Result<(), Closed> {
        self.reservation.grow(events.len());
        for chunk in events.chunks(CHUNK_BYTES) {
            self.send_chunk(Bytes::copy_from_slice(chunk)).await?;
        }
        Ok(())
    }

    /// Sends the current position without an event, so that a client that disconnects before the
    /// first event can resume here. By the HTML standard, an event without data only sets the last
    /// event id.
    pub(crate) async fn send_position(&self, id: &str) -> Result<(), Closed> {
        self.send_chunk(format!("id: {id}\n\n").into()).await
    }

    /// Waits for capacity and sends a chunk. Fails if the credential has ended by then.
    async fn send_chunk(&self, chunk: Bytes) -> Result<(), Closed> {
        let permit = self.chunks.reserve().await.map_err(|_| Closed)?;
        if let Some(credential) = &self.credential {
            credential
                .check_again(&self.app.handle)
                .map_err(|_| Closed)?;
            // A client may keep one stream for months, and send no other request.
            self.app
                .credential_uses
                .note(credential.hash, &self.app.handle);
        }
        permit.send(chunk);
        Ok(())
    }

    /// Gets the data of the next events from `read`, and counts its `size` in the budget. If that
    /// has no capacity, waits and reads again. The caller must have dropped the data of earlier
    /// events.
    pub(crate) async fn read_within_budget<T, F: Future<Output = T>>(
        &mut self,
        read: impl Fn() -> F,
        size: impl Fn(&T) -> usize,
    ) -> Result<T, Closed> {
        let reservation = Arc::clone(&self.reservation);
        reservation.set(0);
        loop {
            let data = self.with_heartbeats(read()).await?;
            let needed = size(&data);
            if reservation.try_grow(needed) {
                self.has_read = true;
                return Ok(data);
            }
            drop(data);
            if self.has_read {
                reservation.arrive_again();
            }
            self.with_heartbeats(reservation.wait_for(needed)).await?;
        }
    }

    /// Waits for `future`, and sends heartbeats meanwhile. The events before it no longer count in
    /// the budget.
    pub(crate) async fn wait_for<T>(
        &mut self,
        future: impl Future<Output = T>,
    ) -> Result<T, Closed> {
        self.reservation.set(0);
        self.with_heartbeats(future).await
    }

    async fn with_heartbeats<T>(&mut self, future: impl Future<Output = T>) -> Result<T, Closed> {
        tokio::select! {
            output = future => Ok(output),
            closed = self.send_heartbeats() => Err(closed),
        }
    }

    /// Sends heartbeats until the stream must end. Cancel safe.
    async fn send_heartbeats(&mut self) -> Closed {
        loop {
            tokio::select! {
                () = self.chunks.closed() => return Closed,
                () = self.shutdown.stopped() => return Closed,
                _ = self.heartbeat.tick() => {
                    // A client that does not read must not delay the end of the stream.
                    if self.chunks.capacity() > 0 && self.send_chunk(Bytes::from_static(b": alive\n\n")).await.is_err() {
                        return Closed;
                    }
                }
            }
        }
    }
}

fn encode(out: &mut Vec<u8>, name: &str, id: &dyn Display, data: &impl Serialize) {
    // serde_json writes one line, and a position has no line breaks either.
    write!(out, "event: {name}\nid: {id}\ndata: ").expect("writing to memory cannot fail");
    serde_json::to_writer(&mut *out, data).expect("events are plain structs with string keys");
    out.extend_from_slice(b"\n\n");
}

/// Sends the events of one stream. It is boxed, so that all streams share the code of one task.
type Writing = Pin<Box<dyn Future<Output = Result<(), Closed>> + Send>>;

/// Starts an event stream. `write` sends the events until it returns or the stream is closed.
pub(crate) fn start(
    request: &RequestContext,
    write: impl FnOnce(EventStreamWriter) -> Writing,
) -> Result<Response, ApiError> {
    let (chunks, chunks_out) = mpsc::channel(BUFFERED_CHUNKS);
    respond(
        request,
        write(EventStreamWriter::new(chunks, request)),
        chunks_out,
    )
}

fn respond(
    request: &RequestContext,
    writing: Writing,
    chunks_out: mpsc::Receiver<Bytes>,
) -> Result<Response, ApiError> {
    let app = &request.app;
    request.slot.become_stream(app, request.client)?;
    app.counters.count_stream();
    // Not supervised: if it ends, so does the response, and the client connects again.
    app.tasks.spawn(async move {
        // It makes no difference which side ended the stream.
        let _ = writing.await;
    });
    let mut response = response::text(
        response::EVENT_STREAM_TYPE,
        Body::new(ChannelBody(chunks_out)),
    );
    response
        .headers_mut()
        .insert(header::CACHE_CONTROL, HeaderValue::from_static("no-store"));
    // nginx would otherwise collect events until its buffer is full.
    response.headers_mut().insert(
        HeaderName::from_static("x-accel-buffering"),
        HeaderValue::from_static("no"),
    );
    Ok(response)
}

/// The position of a client that may be an `EventSource` that connects again. The CLI sends headers
/// that such a client cannot set.
pub(crate) fn reconnection(method: &Method, headers: &HeaderMap) -> Option<String> {
    let position = headers.get("last-event-id")?.to_str().ok()?;
    let handles_errors = headers.contains_key(FAIL_FAST) || headers.contains_key(PREFER_COMPLETE.0);
    (method == Method::GET && accepts(headers, response::EVENT_STREAM_TYPE) && !handles_errors)
        .then(|| position.to_owned())
}

/// An `EventSource` ends for good after any status but 200. So an error that passes is a stream
/// that reports it, and ends.
pub(crate) fn try_again(error: &ApiError, position: &str) -> Option<Response> {
    if error.is_about_lost_records
        || !matches!(
            error.kind,
            ApiErrorKind::NoQuorum | ApiErrorKind::Unavailable | ApiErrorKind::TooMany
        )
    {
        return None;
    }
    let data = serde_json::json!({ "reason": error.detail });
    let delay_ms = error.retry_after.unwrap_or(1) * 1000;
    Some(response::text(
        response::EVENT_STREAM_TYPE,
        format!("retry: {delay_ms}\nevent: unavailable\nid: {position}\ndata: {data}\n\n"),
    ))
}
