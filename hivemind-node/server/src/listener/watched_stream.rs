//! Tells the limits what a client sends and reads, and closes its connection if it does not read.

use std::io;
use std::pin::Pin;
use std::sync::Arc;
use std::task::{Context, Poll, ready};
use std::time::Duration;

use tokio::io::{AsyncRead, AsyncWrite, ReadBuf};
use tokio::time::{Instant, Sleep, sleep};

use crate::limits::open_connections::OpenConnection;

/// A stream whose writes fail if they block for too long.
pub(crate) struct WatchedStream<S> {
    inner: S,
    timeout: Duration,
    /// Expires when the current write has blocked for too long.
    timer: Pin<Box<Sleep>>,
    is_blocked: bool,
    /// Learns how much the client sends, and whether it reads.
    connection: Arc<OpenConnection>,
}

impl<S> WatchedStream<S> {
    pub(crate) fn new(inner: S, timeout: Duration, connection: Arc<OpenConnection>) -> Self {
        WatchedStream {
            inner,
            timeout,
            timer: Box::pin(sleep(timeout)),
            is_blocked: false,
            connection,
        }
    }

    fn check_timeout<T>(
        &mut self,
        result: Poll<io::Result<T>>,
        cx: &mut Context<'_>,
    ) -> Poll<io::Result<T>> {
        if result.is_ready() {
            if std::mem::take(&mut self.is_blocked) {
                self.connection.note_write(false);
            }
            return result;
        }
        if !self.is_blocked {
            self.is_blocked = true;
            self.connection.note_write(true);
            self.timer.as_mut().reset(Instant::now() + self.timeout);
        }
        ready!(self.timer.as_mut().poll(cx));
        Poll::Ready(Err(io::ErrorKind::TimedOut.into()))
    }
}

impl<S: AsyncRead + Unpin> AsyncRead for WatchedStream<S> {
    fn poll_read(
        mut self: Pin<&mut Self>,
        cx: &mut Context<'_>,
        buffer: &mut ReadBuf<'_>,
    ) -> Poll<io::Result<()>> {
        let before = buffer.filled().len();
        ready!(Pin::new(&mut self.inner).poll_read(cx, buffer))?;
        self.connection.note_read(buffer.filled().len() - before);
        Poll::Ready(Ok(()))
    }
}

impl<S: AsyncWrite + Unpin> AsyncWrite for WatchedStream<S> {
    fn poll_write(
        self: Pin<&mut Self>,
        cx: &mut Context<'_>,
        bytes: &[u8],
    ) -> Poll<io::Result<usize>> {
        self.poll_write_vectored(cx, &[io::IoSlice::new(bytes)])
    }

    /// Otherwise, hyper copies each response to a buffer that lives as long as the connection.
    fn is_write_vectored(&self) -> bool {
        self.inner.is_write_vectored()
    }

    fn poll_write_vectored(
        mut self: Pin<&mut Self>,
        cx: &mut Context<'_>,
        slices: &[io::IoSlice<'_>],
    ) -> Poll<io::Result<usize>> {
        let result = Pin::new(&mut self.inner).poll_write_vectored(cx, slices);
        if result.is_ready() {
            self.connection.note_write(false);
        }
        self.check_timeout(result, cx)
    }

    fn poll_flush(mut self: Pin<&mut Self>, cx: &mut Context<'_>) -> Poll<io::Result<()>> {
        let result = Pin::new(&mut self.inner).poll_flush(cx);
        self.check_timeout(result, cx)
    }

    fn poll_shutdown(mut self: Pin<&mut Self>, cx: &mut Context<'_>) -> Poll<io::Result<()>> {
        let result = Pin::new(&mut self.inner).poll_shutdown(cx);
        self.check_timeout(result, cx)
    }
}

#[cfg(test)]
mod tests {
    use tokio::io::{AsyncReadExt as _, AsyncWriteExt as _};

    use super::*;
    use crate::limits::open_connections::OpenConnections;

    #[tokio::test(start_paused = true)]
    async fn a_write_that_the_client_does_not_read_times_out() {
        let (near, mut far) = tokio::io::duplex(16);
        let mut near = WatchedStream::new(
            near,
            Duration::from_secs(30),
            Arc::new(OpenConnections::default()).add(),
        );
        near.write_all(&[1; 16]).await.unwrap();
        let mut bytes = [0; 16];
        far.read_exact(&mut bytes).await.unwrap();
        near.write_all(&[1; 16]).await.unwrap();
        assert_eq!(
            near.write_all(&[2]).await.unwrap_err().kind(),
            io::ErrorKind::TimedOut
        );
    }
}
