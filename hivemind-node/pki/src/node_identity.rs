//! A node's key and certificates.

use std::sync::Arc;

use hivemind_types::ids::{ClusterId, PublicKey};
use hivemind_types::keys::Keys;
use rustls::pki_types::CertificateDer;

use crate::node_keys::Ed25519Keys;

/// A node's private key, its certificate, and the CAs whose certificates it accepts.
#[derive(Clone, Debug)]
pub struct NodeIdentity {
    keys: Arc<Ed25519Keys>,
    chain: Vec<CertificateDer<'static>>,
    roots: Vec<CertificateDer<'static>>,
    recovery_key: Option<PublicKey>,
}

impl NodeIdentity {
    /// Creates an identity from existing parts. `chain` is the node's certificate, followed by
    /// cross certificates. `roots` are the certificates of the trusted CAs.
    ///
    /// Whether the parts match is checked when a node starts with them.
    pub fn from_parts(
        keys: Arc<Ed25519Keys>,
        chain: Vec<CertificateDer<'static>>,
        roots: Vec<CertificateDer<'static>>,
    ) -> Self {
        NodeIdentity {
            keys,
            chain,
            roots,
            recovery_key: None,
        }
    }

    /// Also accepts connections from nodes whose CA the cluster's recovery key signed.
    pub fn with_recovery_key(self, recovery_key: Option<PublicKey>) -> Self {
        NodeIdentity {
            recovery_key,
            ..self
        }
    }

    /// The public key that verifies recoveries, if the cluster has one.
    pub fn recovery_key(&self) -> Option<PublicKey> {
        self.recovery_key
    }

    /// Returns the node's public key.
    pub fn public(&self) -> PublicKey {
        self.keys.public()
    }

    /// Returns the cluster of the trusted CAs, or `None` if `roots` contains no CA certificate.
    pub fn cluster(&self) -> Option<ClusterId> {
        self.roots.iter().find_map(super::ca_cluster)
    }

    /// Returns the validity period of the certificate, or `None` if none of the trusted CAs issued
    /// it.
    pub fn validity(&self) -> Option<super::Validity> {
        let algorithms = rustls::crypto::ring::default_provider().signature_verification_algorithms;
        super::PeerVerifier::new(&self.roots, algorithms)?.validity(&self.chain)
    }

    /// Returns the node's private key.
    pub fn keys(&self) -> &Arc<Ed25519Keys> {
        &self.keys
    }

    /// Returns the node's certificate, followed by cross certificates.
    pub fn chain(&self) -> &[CertificateDer<'static>] {
        &self.chain
    }

    /// Returns the certificates of the trusted CAs.
    pub fn roots(&self) -> &[CertificateDer<'static>] {
        &self.roots
    }
}
