//! Verifies that an HTTPS server is one specific node. A credential must not be sent to any other
//! node.

use std::net::IpAddr;

use rustls::CertificateError;
use rustls::crypto::WebPkiSupportedAlgorithms;
use rustls::pki_types::{CertificateDer, UnixTime};

use super::{PeerVerifier, ServerCertificateCheck, is_valid_for_address};

/// The node that a client wants to reach.
#[derive(Clone, Debug, PartialEq, Eq)]
pub enum ExpectedNode {
    /// The node with this name.
    Name(String),
    /// The node whose certificate contains this IP address.
    Address(IpAddr),
}

/// Accepts only the certificate of the expected node.
#[derive(Debug)]
pub struct ExpectedNodeVerifier {
    peers: PeerVerifier,
    expected: ExpectedNode,
}

impl ExpectedNodeVerifier {
    /// Creates a verifier that trusts these CA certificates. Returns `None` if there is none, or if
    /// one of them is not the CA of a hivemind cluster.
    pub fn new(
        roots: &[CertificateDer<'static>],
        algorithms: WebPkiSupportedAlgorithms,
        expected: ExpectedNode,
    ) -> Option<Self> {
        Some(ExpectedNodeVerifier {
            peers: PeerVerifier::new(roots, algorithms)?,
            expected,
        })
    }
}

impl ServerCertificateCheck for ExpectedNodeVerifier {
    fn check_server(
        &self,
        certificate: &CertificateDer<'_>,
        intermediates: &[CertificateDer<'_>],
        now: UnixTime,
    ) -> Result<(), rustls::Error> {
        let name = self
            .peers
            .current_node_name(certificate, intermediates, now)?;
        let is_expected = match &self.expected {
            ExpectedNode::Name(expected) => name == *expected,
            ExpectedNode::Address(address) => is_valid_for_address(certificate, *address),
        };
        if is_expected {
            Ok(())
        } else {
            Err(CertificateError::NotValidForName.into())
        }
    }
}

#[cfg(test)]
#[expect(clippy::disallowed_methods, reason = "certificates have dates")]
mod tests {
    use std::sync::Arc;
    use std::time::{Duration, SystemTime};

    use hivemind_types::ids::{ClusterId, NodeName};

    use super::*;
    use crate::node_keys::Ed25519Keys;
    use crate::{CERTIFICATE_LIFETIME, CertificateAuthority};

    fn check(
        by: &CertificateAuthority,
        of: &CertificateAuthority,
        expected: ExpectedNode,
        after: Duration,
    ) -> Result<(), CertificateError> {
        let at: IpAddr = "192.0.2.1".parse().unwrap();
        let issued = of
            .issue_for_addresses(
                Arc::new(Ed25519Keys::generate().unwrap()),
                &NodeName::new("web1").unwrap(),
                &[at],
            )
            .unwrap();
        let algorithms = rustls::crypto::ring::default_provider().signature_verification_algorithms;
        let verifier =
            ExpectedNodeVerifier::new(&[by.certificate().clone()], algorithms, expected).unwrap();
        let now = SystemTime::now() + after;
        let now = UnixTime::since_unix_epoch(now.duration_since(SystemTime::UNIX_EPOCH).unwrap());
        match verifier.check_server(&issued.chain()[0], &[], now) {
            Ok(()) => Ok(()),
            Err(rustls::Error::InvalidCertificate(error)) => Err(error),
            Err(other) => panic!("{other}"),
        }
    }

    #[test]
    fn only_the_expected_node_with_a_valid_certificate_is_accepted() {
        let ours = CertificateAuthority::new(ClusterId(1)).unwrap();
        let theirs = CertificateAuthority::new(ClusterId(1)).unwrap();
        let node = |name: &str| ExpectedNode::Name(name.to_owned());
        let at = |address: &str| ExpectedNode::Address(address.parse().unwrap());
        let soon = Duration::ZERO;
        for expected in [node("web1"), at("192.0.2.1")] {
            assert_eq!(check(&ours, &ours, expected.clone(), soon), Ok(()));
            assert_eq!(
                check(&ours, &theirs, expected.clone(), soon),
                Err(CertificateError::UnknownIssuer)
            );
            let late = check(
                &ours,
                &ours,
                expected,
                CERTIFICATE_LIFETIME + Duration::from_secs(60),
            );
            assert!(
                matches!(late, Err(CertificateError::ExpiredContext { .. })),
                "{late:?}"
            );
        }
        for other in [node("web2"), node("web"), at("192.0.2.2")] {
            assert_eq!(
                check(&ours, &ours, other, soon),
                Err(CertificateError::NotValidForName)
            );
        }
    }

    #[test]
    fn a_node_certificate_is_not_a_ca_certificate() {
        let ca = CertificateAuthority::new(ClusterId(1)).unwrap();
        let node = ca
            .issue(
                Arc::new(Ed25519Keys::generate().unwrap()),
                &NodeName::new("web1").unwrap(),
            )
            .unwrap();
        assert!(crate::is_ca_certificate(ca.certificate()));
        assert!(!crate::is_ca_certificate(&node.chain()[0]));
    }
}
