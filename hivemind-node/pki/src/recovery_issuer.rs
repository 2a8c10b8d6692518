//! The recovery key as the issuer of a cross certificate. It vouches for the new CA of a restored
//! cluster whose CA key was lost.

use super::certificate_authority::{CaError, CertificateAuthority};
use crate::node_keys::Ed25519Keys;
use crate::peer_verifier::RECOVERY_KEY_NAME;

impl CertificateAuthority {
    /// Adds a cross certificate that the cluster's recovery key signs, because the key of the
    /// former CA was lost.
    ///
    /// # Errors
    /// [`CaError`].
    pub fn cross_signed_by_recovery_key(self, recovery_key: &Ed25519Keys) -> Result<Self, CaError> {
        self.cross_signed(recovery_key, RECOVERY_KEY_NAME)
    }
}

#[cfg(test)]
mod tests {
    use std::sync::Arc;

    use hivemind_types::ids::{ClusterId, NodeName};
    use hivemind_types::keys::Keys;

    use super::*;
    use crate::PeerVerifier;

    #[test]
    fn the_recovery_key_of_the_cluster_vouches_for_a_new_ca() {
        let [recovery_key, other_key, node_key] =
            std::array::from_fn(|_| Ed25519Keys::generate().unwrap());
        let [lost, new] = std::array::from_fn(|_| CertificateAuthority::new(ClusterId(1)).unwrap());
        let new = new.cross_signed_by_recovery_key(&recovery_key).unwrap();
        let node = new
            .issue(Arc::new(node_key), &NodeName::new("eu4").unwrap())
            .unwrap();
        let is_accepted = |key: Option<&Ed25519Keys>| {
            let algorithms =
                rustls::crypto::ring::default_provider().signature_verification_algorithms;
            let verifier =
                PeerVerifier::new(std::slice::from_ref(lost.certificate()), algorithms).unwrap();
            verifier
                .with_recovery_key(key.map(Keys::public))
                .validity(node.chain())
                .is_some()
        };
        assert!(is_accepted(Some(&recovery_key)));
        assert!(!is_accepted(Some(&other_key)) && !is_accepted(None));
    }
}
