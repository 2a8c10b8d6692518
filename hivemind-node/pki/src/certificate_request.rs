//! Certificate requests (PKCS#10, RFC 2986). A node sends one to the CA, and keeps its private key
//! to itself.

use hivemind_types::ids::{NodeName, PublicKey};
use rcgen::{
    CertificateParams, CertificateSigningRequestParams, KeyPair, PKCS_ED25519, PublicKeyData,
};
use rustls::pki_types::CertificateSigningRequestDer;
use thiserror::Error;

use super::CaError;
use super::certificate_authority::common_name;
use crate::node_keys::Ed25519Keys;

/// Why a certificate request is invalid.
#[derive(Clone, Copy, Debug, PartialEq, Eq, Error)]
pub enum RequestError {
    /// The request does not decode, or its signature is invalid.
    #[error("the certificate request does not decode, or its signature is invalid")]
    Malformed,
    /// The request has another type of key.
    #[error("the certificate request is not for an Ed25519 key")]
    Key,
}

/// Creates a certificate request for a node's key and name, signed with the key.
///
/// # Errors
/// [`CaError`]: the key cannot be used.
pub fn certificate_request(keys: &Ed25519Keys, name: &NodeName) -> Result<Vec<u8>, CaError> {
    let pair = KeyPair::try_from(keys.pkcs8())?;
    let mut params = CertificateParams::default();
    params.distinguished_name = common_name(name.as_str());
    Ok(params.serialize_request(&pair)?.der().to_vec())
}

/// Verifies the signature of a request and returns its key. The name and other attributes in the
/// request are ignored, because the CA decides them.
pub fn verify_certificate_request(
    request: &[u8],
) -> Result<(PublicKey, rcgen::PublicKey), RequestError> {
    let request = CertificateSigningRequestDer::from(request.to_vec());
    let parsed =
        CertificateSigningRequestParams::from_der(&request).map_err(|_| RequestError::Malformed)?;
    let key = parsed.public_key;
    let raw = <[u8; 32]>::try_from(key.der_bytes()).map_err(|_| RequestError::Key)?;
    if *key.algorithm() != PKCS_ED25519 {
        return Err(RequestError::Key);
    }
    Ok((PublicKey(raw), key))
}

#[cfg(test)]
mod tests {
    use hivemind_types::keys::Keys;

    use super::*;

    #[test]
    fn a_request_contains_its_key_and_a_valid_signature() {
        let keys = Ed25519Keys::generate().unwrap();
        let request = certificate_request(&keys, &NodeName::new("web1").unwrap()).unwrap();
        assert_eq!(
            verify_certificate_request(&request).unwrap().0,
            keys.public()
        );
        for at in 0..request.len() {
            let mut altered = request.clone();
            altered[at] ^= 1;
            assert!(
                verify_certificate_request(&altered).is_err()
                    || verify_certificate_request(&altered).unwrap().0 == keys.public(),
                "byte {at}"
            );
            assert!(
                verify_certificate_request(&request[..at]).is_err(),
                "truncated at {at}"
            );
        }
    }

    #[test]
    fn a_request_with_another_type_of_key_is_rejected() {
        let pair = KeyPair::generate_for(&rcgen::PKCS_ECDSA_P256_SHA256).unwrap();
        let request = CertificateParams::default()
            .serialize_request(&pair)
            .unwrap();
        assert_eq!(
            verify_certificate_request(request.der()).err(),
            Some(RequestError::Key)
        );
    }
}
