//! Counters of the HTTP server, for `/metrics`.

use std::sync::atomic::{AtomicU64, Ordering};

use hivemind_runtime::measurements::Histogram;

/// Why a connection was closed or rejected before its first HTTP request.
#[derive(Clone, Copy, Debug)]
pub(crate) enum ConnectionRejection {
    /// The TLS handshake failed.
    Tls,
    /// The TLS handshake took too long.
    Timeout,
    /// The client's address exceeds the rate limit.
    TooMany,
    /// The client did not use TLS.
    Plaintext,
}

impl ConnectionRejection {
    /// All reasons, in the order of their discriminants.
    pub(crate) const ALL: [ConnectionRejection; 4] = [
        ConnectionRejection::Tls,
        ConnectionRejection::Timeout,
        ConnectionRejection::TooMany,
        ConnectionRejection::Plaintext,
    ];

    /// The value of the metric label `reason`.
    pub(crate) fn name(self) -> &'static str {
        match self {
            ConnectionRejection::Tls => "tls",
            ConnectionRejection::Timeout => "timeout",
            ConnectionRejection::TooMany => "too_many",
            ConnectionRejection::Plaintext => "plaintext",
        }
    }
}

/// Counts since the start of the server.
#[derive(Debug, Default)]
pub(crate) struct HttpCounters {
    /// Responses by the first digit of their status.
    responses: [AtomicU64; 6],
    /// The latencies of requests with a safe method.
    pub(crate) reads: Histogram,
    /// The latencies of all other requests.
    pub(crate) writes: Histogram,
    connections: AtomicU64,
    streams: AtomicU64,
    /// Rejected connections by reason.
    rejections: [AtomicU64; ConnectionRejection::ALL.len()],
}

impl HttpCounters {
    pub(crate) fn count_response(&self, status: u16) {
        self.responses[usize::from(status / 100).min(5)].fetch_add(1, Ordering::Relaxed);
    }

    /// The number of responses by class of status.
    pub(crate) fn responses(&self) -> impl Iterator<Item = (&'static str, u64)> {
        let count = |(class, digit): (&'static str, usize)| {
            (class, self.responses[digit].load(Ordering::Relaxed))
        };
        [("2xx", 2), ("4xx", 4), ("5xx", 5)].into_iter().map(count)
    }

    pub(crate) fn count_connection(&self) {
        self.connections.fetch_add(1, Ordering::Relaxed);
    }

    pub(crate) fn connections(&self) -> u64 {
        self.connections.load(Ordering::Relaxed)
    }

    pub(crate) fn count_rejection(&self, reason: ConnectionRejection) {
        self.rejections[reason as usize].fetch_add(1, Ordering::Relaxed);
    }

    /// The number of rejected connections by reason.
    pub(crate) fn rejections(&self) -> impl Iterator<Item = (&'static str, u64)> {
        ConnectionRejection::ALL.into_iter().map(|reason| {
            (
                reason.name(),
                self.rejections[reason as usize].load(Ordering::Relaxed),
            )
        })
    }

    pub(crate) fn count_stream(&self) {
        self.streams.fetch_add(1, Ordering::Relaxed);
    }

    pub(crate) fn streams(&self) -> u64 {
        self.streams.load(Ordering::Relaxed)
    }
}
