//! Certificates for a bootstrap token, which is older than its cluster and so cannot name the CA.
//!
//! Until the cluster exists, the holders of the token recognize each other by a temporary CA that
//! follows from its secret. The cluster's CA has a random key, and no member trusts the token. The
//! token only signs that CA, so that later holders can verify the cluster.

use hivemind_types::ids::{ClusterId, PublicKey};
use hivemind_types::keys::hash;
use rcgen::KeyPair;
use ring::signature::{ED25519, UnparsedPublicKey};
use rustls::pki_types::CertificateDer;
use x509_parser::parse_x509_certificate;

use super::certificate_authority::{CaError, CertificateAuthority};
use super::certificate_fields::{certificate_key, is_self_signed};
use crate::node_keys::Ed25519Keys;

impl CertificateAuthority {
    /// The temporary CA of all holders of a bootstrap token.
    ///
    /// # Errors
    /// [`CaError`].
    pub fn of_bootstrap_token(token: &Ed25519Keys) -> Result<Self, CaError> {
        let seed = hash(&[b"hivemind bootstrap CA 1", token.pkcs8()]);
        let key = KeyPair::try_from(Ed25519Keys::from_seed(&seed.0).pkcs8())?;
        CertificateAuthority::with_key(ClusterId(0), key)
    }

    /// Adds a cross certificate that the bootstrap token signs.
    ///
    /// # Errors
    /// [`CaError`].
    pub fn cross_signed_by_bootstrap_token(self, token: &Ed25519Keys) -> Result<Self, CaError> {
        self.cross_signed(token, "hivemind bootstrap token")
    }
}

/// The CA among the certificates of a server whose key this bootstrap token has signed.
pub fn ca_signed_by(
    token: &PublicKey,
    certificates: &[CertificateDer<'_>],
) -> Option<CertificateDer<'static>> {
    let is_signed = |certificate: &&CertificateDer<'_>| {
        parse_x509_certificate(certificate).is_ok_and(|(_, parsed)| {
            let signature = &parsed.signature_value.data;
            let verifier = UnparsedPublicKey::new(&ED25519, token.0);
            verifier
                .verify(parsed.tbs_certificate.as_ref(), signature)
                .is_ok()
        })
    };
    let key = certificate_key(certificates.iter().find(is_signed)?)?;
    let mut owned = certificates.iter().map(|one| one.clone().into_owned());
    owned.find(|one| certificate_key(one) == Some(key) && is_self_signed(one))
}

#[cfg(test)]
mod tests {
    use hivemind_types::keys::Keys;

    use super::*;

    #[test]
    fn a_token_vouches_only_for_the_ca_that_it_has_signed() {
        let [token, other_token] = std::array::from_fn(|_| Ed25519Keys::generate().unwrap());
        let [ca, other] = std::array::from_fn(|_| CertificateAuthority::new(ClusterId(1)).unwrap());
        let ca = ca.cross_signed_by_bootstrap_token(&token).unwrap();
        let temporary = CertificateAuthority::of_bootstrap_token(&token).unwrap();
        let found = |token: &Ed25519Keys, root: &CertificateAuthority| {
            let chain = [ca.cross_certificate().unwrap(), root.certificate()];
            ca_signed_by(&token.public(), &chain.map(Clone::clone))
        };
        assert_eq!(found(&token, &ca).as_ref(), Some(ca.certificate()));
        assert_eq!(found(&other_token, &ca), None);
        assert_eq!(found(&token, &other), None);
        assert_eq!(found(&token, &temporary), None);
    }
}
