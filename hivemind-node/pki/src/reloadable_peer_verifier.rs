//! A peer verifier whose trusted CAs can be replaced while the node runs.

use std::sync::Arc;

use hivemind_types::ids::PublicKey;
use parking_lot::RwLock;
use rustls::crypto::WebPkiSupportedAlgorithms;
use rustls::pki_types::{CertificateDer, UnixTime};

use super::{PeerVerifier, ServerCertificateCheck, Validity};

/// Verifies peers with the CAs that are trusted at the time of the handshake. Clones share the CAs.
#[derive(Clone, Debug)]
pub struct ReloadablePeerVerifier {
    current: Arc<RwLock<Arc<PeerVerifier>>>,
    own_validity: Arc<RwLock<Option<Validity>>>,
    algorithms: WebPkiSupportedAlgorithms,
}

impl ReloadablePeerVerifier {
    /// Creates a verifier that trusts these CA certificates. Returns `None` if there is none, or if
    /// one of them is not the CA of a hivemind cluster.
    pub fn new(
        roots: &[CertificateDer<'static>],
        algorithms: WebPkiSupportedAlgorithms,
    ) -> Option<Self> {
        let current = Arc::new(RwLock::new(Arc::new(PeerVerifier::new(roots, algorithms)?)));
        Some(ReloadablePeerVerifier {
            current,
            own_validity: Arc::default(),
            algorithms,
        })
    }

    /// Replaces the trusted CA certificates and the recovery key for new connections. Returns
    /// `None` and changes nothing if the list is invalid, as in [`new`](Self::new).
    pub fn set_roots(
        &self,
        roots: &[CertificateDer<'static>],
        recovery_key: Option<PublicKey>,
    ) -> Option<()> {
        let next =
            Arc::new(PeerVerifier::new(roots, self.algorithms)?.with_recovery_key(recovery_key));
        *self.current.write() = next;
        Some(())
    }

    /// Sets the period of this node's certificate, for [`Validity::time_for_peers`].
    pub fn set_own_validity(&self, validity: Option<Validity>) {
        *self.own_validity.write() = validity;
    }

    fn time_for_peers(&self, now: UnixTime) -> UnixTime {
        self.own_validity
            .read()
            .map_or(now, |own| own.time_for_peers(now))
    }

    fn now(&self) -> Arc<PeerVerifier> {
        self.current.read().clone()
    }

    pub(super) fn check_client(
        &self,
        certificate: &CertificateDer<'_>,
        intermediates: &[CertificateDer<'_>],
        now: UnixTime,
    ) -> Result<(), rustls::Error> {
        self.now()
            .check_client(certificate, intermediates, self.time_for_peers(now))
    }
}

impl ServerCertificateCheck for ReloadablePeerVerifier {
    fn check_server(
        &self,
        certificate: &CertificateDer<'_>,
        intermediates: &[CertificateDer<'_>],
        now: UnixTime,
    ) -> Result<(), rustls::Error> {
        self.now()
            .check_server(certificate, intermediates, self.time_for_peers(now))
    }
}
