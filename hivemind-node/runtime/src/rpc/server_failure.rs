//! Why one server was of no use to a client, in the few categories that users see.

use super::error::Cause;

/// Why a server was not reached, or did not decide a request. The debug log has the details.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub(crate) enum ServerFailure {
    InvalidAddress,
    /// The connection or its handshake timed out.
    Silent,
    /// It is silent in a handshake, but responds to small packets.
    SmallMtu,
    Refused,
    OtherCluster,
    /// It rejects the certificate of this node.
    CertificateRejected,
    /// It names other servers that issue certificates.
    Redirected,
    /// It asks the client to retry later.
    RetryLater,
    /// Any other cause, such as a timeout or a lost connection after the handshake.
    Undecided,
}

impl ServerFailure {
    /// The text that continues "the address …". The exported errors contain it instead of this
    /// type.
    pub(crate) fn description(self) -> &'static str {
        match self {
            Self::InvalidAddress => "is not a valid address",
            Self::Silent => "does not answer",
            Self::SmallMtu => "answers only small packets, so the MTU of the path is below 1280",
            Self::Refused => "refuses the connection",
            Self::OtherCluster => "belongs to another cluster",
            Self::CertificateRejected => "rejects the certificate of this node",
            Self::Redirected => "issues no certificates",
            Self::RetryLater => "cannot decide now",
            Self::Undecided => "did not decide in time",
        }
    }
}

impl From<&Cause> for ServerFailure {
    fn from(cause: &Cause) -> Self {
        match cause {
            Cause::InvalidAddress(_) => Self::InvalidAddress,
            Cause::ConnectTimeout | Cause::HandshakeTimeout => Self::Silent,
            Cause::Refused(_) => Self::Refused,
            Cause::OtherCa => Self::OtherCluster,
            Cause::CertificateRejected => Self::CertificateRejected,
            _ => Self::Undecided,
        }
    }
}
