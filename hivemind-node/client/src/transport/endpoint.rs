//! Exchanges requests and responses with one node.

use std::io;
use std::time::Duration;

use bytes::Bytes;
use hivemind_base::net::connector::{RequestBody, RequestSender, request_body, start_http};
use http::{HeaderMap, HeaderValue, Method, Request, StatusCode, header};
use http_body_util::{BodyExt as _, Full};
use hyper::body::Incoming;
use parking_lot::Mutex;
use tokio::time::{Instant, sleep, timeout};

use super::event_source::EventSource;
use super::server::ExchangeError;
use super::server_address::ServerAddress;
use crate::request::ApiRequest;

/// The maximum size of a usual response: enough for a page of 1,000 configs.
pub const MAX_RESPONSE_BYTES: usize = 64 << 20;
/// [`Endpoint::send_patiently`] waits at most this much longer than its limits say.
const MAX_EXTRA_TIME: Duration = Duration::from_mins(5);

/// The limits of one request.
#[derive(Clone, Copy, Debug)]
pub struct Limits {
    /// The timeout for a connection.
    pub connect: Duration,
    /// The timeout for the head of the response, and again for each part of its body.
    pub response: Duration,
    /// The maximum size of the body in bytes.
    pub bytes: usize,
    /// The connection stays open afterwards if fewer than this many are idle.
    pub idle_connections: usize,
}

/// One node, and open connections to it.
pub struct Endpoint {
    /// Where the node listens.
    pub address: ServerAddress,
    idle: Mutex<Vec<RequestSender>>,
}

impl Endpoint {
    /// The first request connects.
    pub fn new(address: ServerAddress) -> Self {
        Endpoint {
            address,
            idle: Mutex::default(),
        }
    }

    /// Sends the request on an open connection, or on a new one. A change reaches the node at most
    /// once.
    ///
    /// # Errors
    /// [`ExchangeError`].
    pub async fn send(
        &self,
        request: &ApiRequest,
        authorization: Option<&HeaderValue>,
        limits: Limits,
    ) -> Result<Response<'_>, ExchangeError> {
        self.exchange(request, authorization, limits, Duration::ZERO)
            .await
    }

    async fn exchange(
        &self,
        request: &ApiRequest,
        authorization: Option<&HeaderValue>,
        limits: Limits,
        extra_time: Duration,
    ) -> Result<Response<'_>, ExchangeError> {
        loop {
            let message = self
                .message(request, authorization)
                .map_err(ExchangeError::Invalid)?;
            let idle = self.idle.lock().pop();
            let is_new = idle.is_none();
            let mut connection = match idle {
                Some(connection) => connection,
                // Boxed, because the state of a TLS handshake would make each request several times
                // larger.
                None => Box::pin(self.connect(authorization.is_some(), limits.connect)).await?,
            };
            let sent = tokio::select! {
                biased;
                sent = connection.try_send_request(message) => sent,
                limit = self.give_up(request, limits, extra_time) => {
                    return Err(ExchangeError::NoResponse(format!("no response within {limit:?}")));
                }
            };
            match sent {
                Ok(response) => {
                    let (head, body) = response.into_parts();
                    return Ok(Response {
                        status: head.status,
                        headers: head.headers,
                        body,
                        connection,
                        endpoint: self,
                        limits,
                    });
                }
                Err(mut error) => match error.take_message() {
                    // The node may have closed the open connection, even in this moment. Reads can
                    // be retried.
                    unsent if !is_new && (unsent.is_some() || request.method == Method::GET) => {}
                    Some(_) => {
                        return Err(ExchangeError::Closed(io::Error::other(error.into_error())));
                    }
                    None => return Err(ExchangeError::NoResponse(error.into_error().to_string())),
                },
            }
        }
    }

    /// Like [`Endpoint::send`], but waits up to five minutes longer while the node responds to
    /// other requests. Behind a slow link, a node needs that time for large records. It ends a
    /// request itself if that makes no progress.
    ///
    /// # Errors
    /// [`ExchangeError`].
    #[doc(alias = "send_with_liveness_probes")]
    pub async fn send_patiently(
        &self,
        request: &ApiRequest,
        authorization: Option<&HeaderValue>,
        limits: Limits,
    ) -> Result<Response<'_>, ExchangeError> {
        self.exchange(request, authorization, limits, MAX_EXTRA_TIME)
            .await
    }

    /// Ends when a request that is sent now must be given up. Returns the time for which it had to
    /// wait.
    async fn give_up(
        &self,
        request: &ApiRequest,
        limits: Limits,
        extra_time: Duration,
    ) -> Duration {
        let start = Instant::now();
        let step = limits.response / 2;
        let mut limit = limits.response + request.wait;
        let max_limit = limit + extra_time;
        while limit < max_limit {
            sleep((limit - step).saturating_sub(start.elapsed())).await;
            if timeout(step, Box::pin(self.probe(step))).await != Ok(Some(())) {
                break;
            }
            limit += step;
        }
        sleep(limit.saturating_sub(start.elapsed())).await;
        limit
    }

    /// `None` unless the node responds on a new connection. A refusal is a response, but the error
    /// of a proxy is not.
    async fn probe(&self, limit: Duration) -> Option<()> {
        let message = self
            .message(&ApiRequest::new(Method::GET, "/healthz".to_owned()), None)
            .ok()?;
        let log = |error: &dyn std::error::Error| {
            tracing::debug!(peer = %self.address, %error, "a liveness probe has failed");
        };
        let connected = self.connect(false, limit).await;
        let mut connection = connected.inspect_err(|error| log(error)).ok()?;
        let sent = connection.send_request(message).await;
        let response = sent.inspect_err(|error| log(error)).ok()?;
        (!response.status().is_server_error()).then_some(())
    }

    fn message(
        &self,
        request: &ApiRequest,
        authorization: Option<&HeaderValue>,
    ) -> http::Result<Request<RequestBody>> {
        let head = Request::builder()
            .method(request.method.clone())
            .uri(&request.path)
            .header(header::HOST, self.address.host());
        let mut message = head.body(request_body(Full::from(request.body.clone())))?;
        message.headers_mut().extend(request.headers.clone());
        message
            .headers_mut()
            .extend(authorization.map(|value| (header::AUTHORIZATION, value.clone())));
        Ok(message)
    }

    async fn connect(
        &self,
        sends_credential: bool,
        limit: Duration,
    ) -> Result<RequestSender, ExchangeError> {
        let connected = timeout(limit, self.address.connect(sends_credential)).await;
        let stream = connected
            .map_err(|_| ExchangeError::ConnectTimeout(limit))?
            .map_err(ExchangeError::Connect)?;
        let (sender, _) = start_http(stream, None)
            .await
            .map_err(|error| ExchangeError::Closed(io::Error::other(error)))?;
        Ok(sender)
    }
}

/// A response with any status, whose body is not read yet.
pub struct Response<'a> {
    /// The HTTP status.
    pub status: StatusCode,
    /// The HTTP headers.
    pub headers: HeaderMap,
    body: Incoming,
    connection: RequestSender,
    endpoint: &'a Endpoint,
    limits: Limits,
}

impl Response<'_> {
    /// Reads the whole body.
    ///
    /// # Errors
    /// The reason why it is not complete.
    pub async fn read(mut self) -> Result<Bytes, String> {
        let Limits {
            bytes,
            idle_connections,
            ..
        } = self.limits;
        let mut body = Vec::new();
        while let Some(chunk) = self.next_chunk().await? {
            if body.len() + chunk.len() > bytes {
                return Err(format!("the response has more than {bytes} bytes"));
            }
            body.extend_from_slice(&chunk);
        }
        if idle_connections > 0 && self.connection.ready().await.is_ok() {
            let mut idle = self.endpoint.idle.lock();
            if idle.len() < idle_connections {
                idle.push(self.connection);
            }
        }
        Ok(body.into())
    }

    /// Reads the next bytes of the body. `None` at its end. The timeout applies to each call, and
    /// the size has no limit.
    ///
    /// # Errors
    /// The reason why the body is not complete.
    pub async fn next_chunk(&mut self) -> Result<Option<Bytes>, String> {
        let frame = timeout(self.limits.response, self.body.frame())
            .await
            .map_err(|_| format!("no data for {:?}", self.limits.response))?;
        frame
            .map(|frame| {
                Ok(frame
                    .map_err(|error| error.to_string())?
                    .into_data()
                    .unwrap_or_default())
            })
            .transpose()
    }

    /// The response for a proxy that passes it on. Its body has no limits.
    pub fn into_http(self) -> http::Response<Incoming> {
        let mut response = http::Response::new(self.body);
        *response.status_mut() = self.status;
        *response.headers_mut() = self.headers;
        response
    }

    /// Reads the body as server-sent events.
    pub fn events(self) -> EventSource {
        EventSource::new(self.body)
    }
}
