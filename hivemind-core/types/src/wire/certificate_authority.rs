//! The certificate authorities (CAs) of a cluster, and their rotation.
//!
//! The control plane stores CA certificates without interpreting them. The transport layer uses
//! them to verify connections. Private keys are never part of the replicated state: voters exchange
//! them directly.
//!
//! A rotation has three steps. First, an operator announces the next CA. When a majority of the
//! voters hold its private key, it becomes the current CA. Later, the former CA is retired. A node
//! that missed the announcement can verify the new CA with a cross certificate, which the former CA
//! signed.

use std::fmt;
use std::sync::Arc;

use serde::{Deserialize, Serialize};
use thiserror::Error;

use crate::ids::{Digest256, NodeId};
use crate::keys::hash;

/// A CA certificate as DER: 1 to [`CertificateBytes::MAX`] bytes. Clones share the memory.
#[derive(Clone, PartialEq, Eq, Serialize, Deserialize)]
#[serde(try_from = "Vec<u8>", into = "Vec<u8>")]
pub struct CertificateBytes(Arc<[u8]>);

/// A certificate is empty or too long.
#[derive(Clone, Copy, Debug, PartialEq, Eq, Error)]
#[error(
    "a CA certificate must have 1 to {} bytes, not {length}",
    CertificateBytes::MAX
)]
pub struct CertificateLengthError {
    /// The length of the certificate in bytes.
    pub length: usize,
}

impl CertificateBytes {
    /// The maximum length in bytes. Typical CA certificates are several times shorter.
    pub const MAX: usize = 2048;

    /// Wraps a DER certificate.
    ///
    /// # Errors
    /// [`CertificateLengthError`] if the certificate is empty or too long.
    pub fn new(der: &[u8]) -> Result<Self, CertificateLengthError> {
        match der.len() {
            1..=Self::MAX => Ok(CertificateBytes(der.into())),
            length => Err(CertificateLengthError { length }),
        }
    }

    /// The certificate as DER.
    pub fn as_bytes(&self) -> &[u8] {
        &self.0
    }

    /// The SHA-256 hash of the certificate, which identifies the CA.
    pub fn digest(&self) -> Digest256 {
        hash(&[&self.0])
    }
}

impl TryFrom<Vec<u8>> for CertificateBytes {
    type Error = CertificateLengthError;

    fn try_from(der: Vec<u8>) -> Result<Self, CertificateLengthError> {
        CertificateBytes::new(&der)
    }
}

impl From<CertificateBytes> for Vec<u8> {
    fn from(certificate: CertificateBytes) -> Self {
        certificate.0.to_vec()
    }
}

impl fmt::Debug for CertificateBytes {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        write!(f, "certificate {:?}", self.digest())
    }
}

/// A CA that will replace the current one.
#[derive(Clone, Debug, PartialEq, Eq, Serialize, Deserialize)]
pub struct NextCa {
    /// Its self-signed certificate.
    pub certificate: CertificateBytes,
    /// A certificate for the same key, signed by the current CA.
    pub cross_certificate: CertificateBytes,
}

/// A change of the trusted CAs.
#[derive(Clone, Debug, PartialEq, Eq, Serialize, Deserialize)]
pub enum CaChange {
    /// The next CA was announced. All nodes trust it, and it becomes current when a majority of the
    /// voters hold its key. It replaces an earlier announcement.
    Announced {
        /// The certificate of the current CA.
        present: CertificateBytes,
        /// The announced CA.
        next: NextCa,
    },
    /// A voter holds the private key of a CA.
    KeyHeld {
        /// The voter that holds the key.
        node: NodeId,
        /// The CA: its [`CertificateBytes::digest`].
        authority: Digest256,
    },
    /// The former CA is no longer trusted.
    Retired,
}

#[cfg(test)]
mod tests {
    use super::*;
    use crate::error::WireError;
    use crate::wire::codec;

    #[test]
    fn decoding_enforces_the_length_of_a_certificate() {
        let long = vec![0_u8; CertificateBytes::MAX + 1];
        assert_eq!(
            CertificateBytes::new(&long),
            Err(CertificateLengthError { length: 2049 })
        );
        assert_eq!(
            CertificateBytes::new(&[]),
            Err(CertificateLengthError { length: 0 })
        );
        assert_eq!(
            codec::decode::<CertificateBytes, 10_000>(&codec::encode(&long)),
            Err(WireError::Malformed)
        );
        let whole = CertificateBytes::new(&long[1..]).unwrap();
        assert_eq!(
            codec::decode::<CertificateBytes, 10_000>(&codec::encode(&whole)),
            Ok(whole)
        );
    }
}
