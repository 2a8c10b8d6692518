//! Reads request bodies with a size limit and a deadline, and sends response bodies in chunks.

use std::convert::Infallible;
use std::pin::Pin;
use std::sync::Arc;
use std::sync::atomic::{AtomicBool, Ordering};
use std::task::{Context, Poll, ready};
use std::time::Duration;

use axum::body::{Body, Bytes};
use axum::http::{HeaderMap, header};
use axum::response::Response;
use hivemind_api::model::ApiErrorKind;
use http_body_util::BodyExt as _;
use hyper::body::{Body as HttpBody, Frame, Incoming, SizeHint};
use tokio::sync::{SemaphorePermit, mpsc};
use tokio::time::{Instant, timeout_at};

use super::connection_slot::ConnectionSlot;
use crate::api_error::ApiError;
use crate::limits::response_budget::{Reservation, SMALL_RESPONSE};

/// In bytes per second. A slower client would keep its connection for too long.
const MIN_UPLOAD_RATE: u32 = 4 << 10;
/// A request body above this size in bytes waits for its turn.
const SMALL_BODY: usize = 64 << 10;

fn too_large(limit: usize) -> ApiError {
    ApiError::new(
        ApiErrorKind::TooLarge,
        format!("the request body is larger than the limit of {limit} bytes"),
    )
}

/// Rejects a body whose `Content-Length` is over the limit.
pub(crate) fn check_length(headers: &HeaderMap, limit: usize) -> Result<(), ApiError> {
    let length = headers
        .get(header::CONTENT_LENGTH)
        .and_then(|length| length.to_str().ok())
        .and_then(|length| length.parse::<u64>().ok());
    if length.is_some_and(|length| length > limit as u64) {
        Err(too_large(limit))
    } else {
        Ok(())
    }
}

/// Whether the body of a request was read to its end. Otherwise no further request can follow on
/// its connection.
pub(crate) struct Upload(AtomicBool);

impl Upload {
    pub(crate) fn of(body: &Incoming) -> Self {
        Upload(AtomicBool::new(body.is_end_stream()))
    }

    pub(crate) fn complete(&self) {
        self.0.store(true, Ordering::Relaxed);
    }

    pub(crate) fn is_complete(&self) -> bool {
        self.0.load(Ordering::Relaxed)
    }
}

/// Reads the whole body. The client may pause for `grace_period`, or fall behind
/// [`MIN_UPLOAD_RATE`] by that time. A large body comes with its turn, which limits the memory of
/// all bodies until it is dropped.
pub(crate) async fn read(
    slot: &ConnectionSlot,
    mut body: Incoming,
    limit: usize,
    grace_period: Duration,
) -> Result<(Vec<u8>, Option<SemaphorePermit<'_>>), ApiError> {
    let timed_out = |_| {
        ApiError::new(
            ApiErrorKind::TooSlow,
            "the request body did not arrive in time",
        )
    };
    let interrupted =
        |error| ApiError::bad_request(format!("the request body was interrupted: {error}"));
    let mut bytes = Vec::new();
    let mut turn = None;
    let mut deadline = Instant::now() + grace_period;
    while let Some(frame) = timeout_at(deadline, body.frame())
        .await
        .map_err(timed_out)?
    {
        let Ok(data) = frame.map_err(interrupted)?.into_data() else {
            continue;
        };
        if bytes.len() + data.len() > limit {
            return Err(too_large(limit));
        }
        if (bytes.len()..bytes.len() + data.len()).contains(&SMALL_BODY) {
            turn = Box::pin(slot.upload_turn()).await;
            deadline = Instant::now() + grace_period;
        }
        bytes.extend_from_slice(&data);
        let earned = Duration::from_secs(data.len() as u64) / MIN_UPLOAD_RATE;
        deadline = (deadline + earned).min(Instant::now() + grace_period);
    }
    Ok((bytes, turn))
}

/// A response body whose chunks come from a channel.
pub(crate) struct ChannelBody(pub(crate) mpsc::Receiver<Bytes>);

impl HttpBody for ChannelBody {
    type Data = Bytes;
    type Error = Infallible;

    fn poll_frame(
        mut self: Pin<&mut Self>,
        cx: &mut Context<'_>,
    ) -> Poll<Option<Result<Frame<Bytes>, Infallible>>> {
        self.0
            .poll_recv(cx)
            .map(|chunk| chunk.map(|chunk| Ok(Frame::data(chunk))))
    }
}

/// The size of the body in bytes. `None` for an event stream.
pub(crate) fn size(response: &Response) -> Option<usize> {
    response
        .body()
        .size_hint()
        .exact()
        .and_then(|size| usize::try_from(size).ok())
}

/// Counts a complete body in the budget until it is sent. An event stream counts its events itself.
pub(crate) fn count_until_sent(response: Response, reservation: Arc<Reservation>) -> Response {
    let Some(size) = size(&response) else {
        return response;
    };
    reservation.set(size);
    if size <= SMALL_RESPONSE {
        return response;
    }
    response.map(|source| {
        Body::new(CountedBody {
            source,
            rest: Bytes::new(),
            _reservation: reservation,
        })
    })
}

/// A large body. hyper gets copies of its chunks, because the last slice would keep all its memory
/// after the reservation has ended.
struct CountedBody {
    source: Body,
    /// What was taken from the source, and is not sent yet.
    rest: Bytes,
    _reservation: Arc<Reservation>,
}

impl HttpBody for CountedBody {
    type Data = Bytes;
    type Error = axum::Error;

    fn poll_frame(
        mut self: Pin<&mut Self>,
        cx: &mut Context<'_>,
    ) -> Poll<Option<Result<Frame<Bytes>, axum::Error>>> {
        while self.rest.is_empty() {
            let Some(frame) = ready!(Pin::new(&mut self.source).poll_frame(cx)) else {
                return Poll::Ready(None);
            };
            self.rest = frame?.into_data().unwrap_or_default();
        }
        let length = self.rest.len().min(SMALL_RESPONSE);
        Poll::Ready(Some(Ok(Frame::data(Bytes::copy_from_slice(
            &self.rest.split_to(length),
        )))))
    }

    fn size_hint(&self) -> SizeHint {
        SizeHint::with_exact(self.source.size_hint().lower() + self.rest.len() as u64)
    }
}
