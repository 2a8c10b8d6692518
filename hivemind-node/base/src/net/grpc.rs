//! Asks a gRPC server for its health: the method `grpc.health.v1.Health/Check`, over HTTP/2.
//!
//! See <https://github.com/grpc/grpc/blob/master/doc/health-checking.md>, and `PROTOCOL-HTTP2.md`
//! beside it.

use hyper::body::Bytes;
use hyper::header::{CONTENT_TYPE, HOST, TE, USER_AGENT};
use hyper::{HeaderMap, Request, StatusCode};
use thiserror::Error;
use tokio::io::{AsyncRead, AsyncWrite};
use tokio::net::TcpStream;
use tokio::task::JoinSet;

use crate::net::connector::ByteStream;
use crate::net::http::HttpSender;

/// The media type of calls and responses. A suffix such as `+proto` may follow it.
const GRPC_TYPE: &str = "application/grpc";
/// The maximum size of a response, in bytes. A valid one has 7.
const MAX_ANSWER: usize = 4 << 10;
/// The maximum size of its headers, in bytes.
const MAX_HEADERS: u32 = 64 << 10;
/// The key of a field in Protocol Buffers is its number, shifted by three bits, and its kind. Both
/// messages have only the field 1.
const SERVICE_FIELD: u8 = 1 << 3 | 2;
const STATUS_FIELD: u64 = 1 << 3;
const SERVING: u64 = 1;

/// Why a service does not count as healthy.
#[derive(Debug, Error)]
pub enum HealthError {
    /// TLS could not be set up. The kind is `NotFound` if the system does not trust the
    /// certificate.
    #[error(transparent)]
    Tls(std::io::Error),
    /// The caller has given an address that no request can have.
    #[error("the name of the server is not valid")]
    InvalidAuthority,
    /// The connection ended, or the server does not speak HTTP/2.
    #[error("no answer in HTTP/2: {0}")]
    Http2(#[from] h2::Error),
    /// The server, or a proxy before it, has responded with another HTTP status than 200.
    #[error("the HTTP status is {0}")]
    HttpStatus(StatusCode),
    /// The call has ended with this gRPC status code.
    #[error("{}", describe_code(*.0))]
    Call(u32),
    /// The response is not a `HealthCheckResponse`.
    #[error("the answer is not that of a gRPC health check")]
    Malformed,
    /// The server has reported another status than `SERVING`.
    #[error("the status is {0}")]
    NotServing(&'static str),
}

/// The text that comes with a code is left out, because it may repeat the metadata of the request.
fn describe_code(code: u32) -> String {
    match code {
        5 => "the server does not know this service (NOT_FOUND)".to_owned(),
        7 => "the server refuses the call (PERMISSION_DENIED)".to_owned(),
        12 => "the server has no health service (UNIMPLEMENTED)".to_owned(),
        14 => "the server cannot answer (UNAVAILABLE)".to_owned(),
        16 => "the server needs a credential (UNAUTHENTICATED)".to_owned(),
        code => format!("the call has failed with the gRPC status {code}"),
    }
}

/// One call of the health service.
#[derive(Debug)]
pub struct HealthCall {
    request: Request<()>,
    message: Bytes,
}

impl HealthCall {
    /// Prepares a call. An empty `service` is the whole server. A `Host` in `metadata` replaces
    /// `address`, which is `HOST:PORT`.
    pub fn new(
        address: &str,
        is_tls: bool,
        service: &str,
        mut metadata: HeaderMap,
    ) -> Result<Self, HealthError> {
        let host = metadata.remove(HOST);
        let authority = host
            .as_ref()
            .map_or(Ok(address), |host| host.to_str())
            .map_err(|_| HealthError::InvalidAuthority)?;
        let scheme = if is_tls { "https" } else { "http" };
        let request = Request::post(format!(
            "{scheme}://{authority}/grpc.health.v1.Health/Check"
        ));
        let request = request
            .header(CONTENT_TYPE, GRPC_TYPE)
            .header(TE, "trailers")
            .header(USER_AGENT, "hivemind");
        let mut request = request
            .body(())
            .map_err(|_| HealthError::InvalidAuthority)?;
        request.headers_mut().extend(metadata);
        Ok(HealthCall {
            request,
            message: encode_request(service),
        })
    }

    /// Succeeds only if the service is `SERVING`. It has no time limit. With `tls_host`, as for
    /// [`HttpSender::open`], it uses TLS.
    pub async fn send(
        self,
        sender: &HttpSender,
        stream: TcpStream,
        tls_host: Option<&str>,
    ) -> Result<(), HealthError> {
        let stream: Box<dyn ByteStream> = match tls_host {
            Some(host) => sender
                .start_tls(stream, host, Some(b"h2"))
                .await
                .map_err(HealthError::Tls)?,
            None => Box::new(stream),
        };
        self.send_on(stream).await
    }

    async fn send_on(
        self,
        stream: impl AsyncRead + AsyncWrite + Send + Unpin + 'static,
    ) -> Result<(), HealthError> {
        let mut builder = h2::client::Builder::new();
        let (client, connection) = builder
            .enable_push(false)
            .max_header_list_size(MAX_HEADERS)
            .handshake::<_, Bytes>(stream)
            .await?;
        let mut tasks = JoinSet::new();
        // Not supervised: if it ends, the call fails.
        tasks.spawn(async { drop(connection.await) });
        let mut client = client.ready().await?;
        let (response, mut request_body) = client.send_request(self.request, false)?;
        // A server may respond before it has the message. Then the response has the reason.
        drop(request_body.send_data(self.message, true));
        let (head, mut body) = response.await?.into_parts();
        if head.status != StatusCode::OK {
            return Err(HealthError::HttpStatus(head.status));
        }
        if !head
            .headers
            .get(CONTENT_TYPE)
            .is_some_and(|kind| kind.as_bytes().starts_with(GRPC_TYPE.as_bytes()))
        {
            return Err(HealthError::Malformed);
        }
        let mut answer = Vec::new();
        while let Some(data) = body.data().await.transpose()? {
            answer.extend_from_slice(&data);
            if answer.len() > MAX_ANSWER {
                return Err(HealthError::Malformed);
            }
        }
        // A call that fails at once has only headers.
        let last_headers = body.trailers().await?.unwrap_or(head.headers);
        match last_headers
            .get("grpc-status")
            .and_then(|code| code.to_str().ok()?.parse().ok())
            .ok_or(HealthError::Malformed)?
        {
            0 => judge(decode_status(&answer).ok_or(HealthError::Malformed)?),
            code => Err(HealthError::Call(code)),
        }
    }
}

fn judge(status: u64) -> Result<(), HealthError> {
    match status {
        SERVING => Ok(()),
        2 => Err(HealthError::NotServing("NOT_SERVING")),
        3 => Err(HealthError::NotServing("SERVICE_UNKNOWN")),
        _ => Err(HealthError::NotServing("UNKNOWN")),
    }
}

/// A `HealthCheckRequest`, after the flag for compression and its length.
fn encode_request(service: &str) -> Bytes {
    let mut message = vec![SERVICE_FIELD];
    let mut length = service.len();
    while length >= 0x80 {
        message.push(length as u8 | 0x80);
        length >>= 7;
    }
    message.push(length as u8);
    message.extend_from_slice(service.as_bytes());
    let mut framed = vec![0];
    framed.extend_from_slice(&(message.len() as u32).to_be_bytes());
    framed.extend_from_slice(&message);
    framed.into()
}

/// The status in exactly one `HealthCheckResponse` that is not compressed. Unknown fields are
/// skipped.
fn decode_status(framed: &[u8]) -> Option<u64> {
    let (length, mut message) = framed.strip_prefix(&[0])?.split_first_chunk()?;
    if u32::from_be_bytes(*length) as usize != message.len() {
        return None;
    }
    let mut status = 0;
    while !message.is_empty() {
        let key = take_number(&mut message)?;
        if key == STATUS_FIELD {
            status = take_number(&mut message)?;
            continue;
        }
        let skipped = match key & 7 {
            0 => take_number(&mut message).map(|_| 0)?,
            1 => 8,
            2 => usize::try_from(take_number(&mut message)?).ok()?,
            5 => 4,
            _ => return None,
        };
        message = message.get(skipped..)?;
    }
    Some(status)
}

/// Reads a varint: seven bits in each byte, the lowest first.
fn take_number(bytes: &mut &[u8]) -> Option<u64> {
    let last = bytes.iter().take(10).position(|byte| *byte < 0x80)?;
    let (digits, rest) = bytes.split_at(last + 1);
    *bytes = rest;
    Some(
        digits
            .iter()
            .rev()
            .fold(0, |number, digit| number << 7 | u64::from(digit & 0x7f)),
    )
}
