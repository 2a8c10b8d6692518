//! Why a call to another node failed.

use std::fmt;
use std::net::SocketAddr;
use std::time::Duration;

use hivemind_core::ids::NodeName;
use hivemind_core::printable::Printable;
use quinn::{ConnectError, ConnectionError, ReadError, ReadExactError, ReadToEndError, WriteError};
use thiserror::Error;

use super::enroll_error::EnrollError;

/// A failed call to a member, with the cause for each address that was tried.
#[derive(Debug)]
pub struct RpcError {
    peer: NodeName,
    attempts: Vec<(SocketAddr, Cause)>,
}

impl RpcError {
    pub(crate) fn new(peer: &NodeName) -> Self {
        RpcError {
            peer: peer.clone(),
            attempts: Vec::new(),
        }
    }

    pub(crate) fn at(peer: &NodeName, address: SocketAddr, cause: Cause) -> Self {
        let mut error = RpcError::new(peer);
        error.add(address, cause);
        error
    }

    pub(crate) fn add(&mut self, address: SocketAddr, cause: Cause) {
        // A dual-stack socket reports IPv4 peers as `::ffff:a.b.c.d`.
        let address = SocketAddr::new(address.ip().to_canonical(), address.port());
        self.attempts.push((address, cause));
    }
}

impl fmt::Display for RpcError {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        write!(f, "{}", self.peer)?;
        if self.attempts.is_empty() {
            return f.write_str(" has no address that this node can connect to");
        }
        for (index, (address, cause)) in self.attempts.iter().enumerate() {
            let separator = if index == 0 { "" } else { ", and" };
            // The peer chooses the reason with which it closes a connection.
            write!(f, "{separator} at {address} (UDP): {}", Printable(cause))?;
        }
        Ok(())
    }
}

impl std::error::Error for RpcError {}

/// What went wrong on one connection. It never contains the content of a message.
#[derive(Debug, Error)]
pub(crate) enum Cause {
    /// The cause is on this node, for example a socket that it cannot open.
    #[error("{0}")]
    Local(String),
    #[error(transparent)]
    InvalidAddress(#[from] ConnectError),
    /// QUIC ignores ICMP errors, so a closed port looks the same as dropped packets.
    #[error("connection timed out (a firewall blocks this port, or the node is down)")]
    ConnectTimeout,
    #[error("the handshake timed out after the first response")]
    HandshakeTimeout,
    #[error("connection refused: {0}")]
    Refused(ConnectionError),
    #[error("the peer's certificate is not valid for this cluster")]
    OtherCa,
    #[error("another member has this address")]
    OtherMember,
    #[error("the peer rejects the certificate of this node")]
    CertificateRejected,
    #[error("connected, but timed out waiting for the peer")]
    Timeout,
    #[error("the peer declined or ended the call")]
    Closed,
    #[error("connection lost: {0}")]
    Lost(ConnectionError),
    #[error("{0}")]
    Stream(String),
    #[error("the peer's message exceeds the size limit")]
    TooLarge,
    #[error("the peer's message is invalid")]
    InvalidMessage,
}

impl From<EnrollError> for Cause {
    fn from(error: EnrollError) -> Self {
        Cause::Local(error.to_string())
    }
}

impl From<ConnectionError> for Cause {
    fn from(error: ConnectionError) -> Self {
        match error {
            ConnectionError::ApplicationClosed(_) => Cause::Closed,
            error if is_tls_alert(&error) => Cause::CertificateRejected,
            error => Cause::Lost(error),
        }
    }
}

impl From<WriteError> for Cause {
    fn from(error: WriteError) -> Self {
        match error {
            WriteError::ConnectionLost(error) => error.into(),
            error => Cause::Stream(error.to_string()),
        }
    }
}

impl From<ReadError> for Cause {
    fn from(error: ReadError) -> Self {
        match error {
            ReadError::ConnectionLost(error) => error.into(),
            error => Cause::Stream(error.to_string()),
        }
    }
}

impl From<ReadExactError> for Cause {
    fn from(error: ReadExactError) -> Self {
        match error {
            ReadExactError::FinishedEarly(_) => Cause::Closed,
            ReadExactError::ReadError(error) => error.into(),
        }
    }
}

impl From<ReadToEndError> for Cause {
    fn from(error: ReadToEndError) -> Self {
        match error {
            ReadToEndError::TooLong => Cause::TooLarge,
            ReadToEndError::Read(error) => error.into(),
        }
    }
}

/// Runs one step of a call on an open connection, with a timeout.
pub(crate) async fn within<T, E: Into<Cause>>(
    limit: Duration,
    step: impl Future<Output = Result<T, E>>,
) -> Result<T, Cause> {
    match tokio::time::timeout(limit, step).await {
        Ok(result) => result.map_err(Into::into),
        Err(_elapsed) => Err(Cause::Timeout),
    }
}

/// Returns whether the server closed the connection with a TLS alert.
pub(super) fn is_tls_alert(error: &ConnectionError) -> bool {
    matches!(error, ConnectionError::ConnectionClosed(close) if (0x100..0x200).contains(&u64::from(close.error_code)))
}
