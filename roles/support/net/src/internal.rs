//! What only other crates of hivemind need. It is not offered to programs, and may change with any version.

#[cfg(feature = "http")]
use tokio::io::{AsyncRead, AsyncWrite};

#[cfg(feature = "http")]
use crate::http::{Connection, HttpSender, Request};
pub use crate::ipv6_table::{AddressState, Ipv6Table};

/// Prepares any byte stream for HTTP requests.
#[cfg(feature = "http")]
pub async fn http_over(stream: impl AsyncRead + AsyncWrite + Send + Unpin + 'static) -> Option<Connection> {
    HttpSender::default().start_http(stream).await.ok()
}

/// The first `limit` bytes of the answer to a request. `None` unless it succeeds.
#[cfg(feature = "http")]
pub async fn fetch(connection: &mut Connection, request: Request<String>, limit: usize) -> Option<Vec<u8>> {
    let answer = connection.send(request).await.ok()?;
    if !answer.status.is_success() {
        return None;
    }
    answer.read_body(limit).await.ok()
}
