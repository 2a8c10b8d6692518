//! Verifies that a certificate was issued by a trusted CA for a node of this cluster.

use std::fmt::Debug;
use std::sync::Arc;
use std::time::{Duration, SystemTime};

use hivemind_types::ids::PublicKey;
use rustls::crypto::WebPkiSupportedAlgorithms;
use rustls::pki_types::{CertificateDer, TrustAnchor, UnixTime};
use rustls::{CertificateError, OtherError};
use thiserror::Error;
use webpki::{EndEntityCert, ExtendedKeyUsageValidator, KeyUsage, anchor_from_trusted_cert};

use super::certificate_fields::{ca_cluster, trust_domain};
use super::{CERTIFICATE_GRACE, Validity};
use crate::node_keys::{public_key_from_spki, spki_content};

#[derive(Debug, Error)]
enum CertificateRejection {
    #[error("the certificate must have exactly one SPIFFE id, of this cluster")]
    SpiffeId,
    #[error("the certificate's key must be an Ed25519 key")]
    Key,
    #[error(transparent)]
    Chain(#[from] webpki::Error),
}

impl From<CertificateRejection> for rustls::Error {
    fn from(rejection: CertificateRejection) -> Self {
        let reason = match rejection {
            CertificateRejection::Chain(webpki::Error::UnknownIssuer) => {
                CertificateError::UnknownIssuer
            }
            CertificateRejection::Chain(webpki::Error::CertExpired { time, not_after }) => {
                CertificateError::ExpiredContext { time, not_after }
            }
            // If the signature is invalid, another CA with the same name issued the certificate.
            CertificateRejection::Chain(webpki::Error::InvalidSignatureForPublicKey) => {
                CertificateError::UnknownIssuer
            }
            other @ (CertificateRejection::SpiffeId
            | CertificateRejection::Key
            | CertificateRejection::Chain(_)) => {
                CertificateError::Other(OtherError(Arc::new(other)))
            }
        };
        rustls::Error::InvalidCertificate(reason)
    }
}

/// Decides whether a client accepts the certificate of a server.
pub trait ServerCertificateCheck: Debug + Send + Sync {
    /// Verifies a server's certificate. `intermediates` are the certificates that the server sent
    /// after its own.
    ///
    /// # Errors
    /// The reason for the rejection. It ends the handshake.
    fn check_server(
        &self,
        certificate: &CertificateDer<'_>,
        intermediates: &[CertificateDer<'_>],
        now: UnixTime,
    ) -> Result<(), rustls::Error>;
}

/// A time after the expiry of any certificate, relative to 1970. X.509 dates end in the year 9999.
const FAR_FUTURE: Duration = Duration::from_secs(1 << 40);

/// Verifies the certificates of peers: the CA's signature, the validity period with the grace
/// period, the SPIFFE id, and the type of the key.
#[derive(Debug)]
pub struct PeerVerifier {
    anchors: Vec<TrustAnchor<'static>>,
    spiffe_prefixes: Vec<String>,
    algorithms: WebPkiSupportedAlgorithms,
}

impl PeerVerifier {
    /// Creates a verifier that trusts these CA certificates. Returns `None` if there is none, or if
    /// one of them is not the CA of a hivemind cluster.
    pub fn new(
        roots: &[CertificateDer<'static>],
        algorithms: WebPkiSupportedAlgorithms,
    ) -> Option<Self> {
        let mut anchors = Vec::new();
        let mut spiffe_prefixes = Vec::new();
        for root in roots {
            anchors.push(anchor_from_trusted_cert(root).ok()?.to_owned());
            spiffe_prefixes.push(format!("{}/node/", trust_domain(ca_cluster(root)?)));
        }
        (!anchors.is_empty()).then_some(PeerVerifier {
            anchors,
            spiffe_prefixes,
            algorithms,
        })
    }

    /// Also accepts certificates of CAs that the cluster's recovery key signed. So members accept
    /// the voter of a restored cluster whose CA is new, and can learn about the recovery from it.
    pub(crate) fn with_recovery_key(mut self, key: Option<PublicKey>) -> Self {
        self.anchors.extend(key.map(|key| recovery_anchor(&key)));
        self
    }

    /// Returns the validity period of a certificate, or `None` if no trusted CA issued it. `chain`
    /// is the certificate, followed by cross certificates.
    pub fn validity(&self, chain: &[CertificateDer<'_>]) -> Option<Validity> {
        let (certificate, intermediates) = chain.split_first()?;
        let parsed = EndEntityCert::try_from(certificate).ok()?;
        let at = |time| {
            parsed
                .verify_for_usage(
                    self.algorithms.all,
                    &self.anchors,
                    intermediates,
                    time,
                    KeyUsage::server_auth(),
                    None,
                    None,
                )
                .err()
        };
        let begin = UnixTime::since_unix_epoch(Duration::ZERO);
        let not_before = match at(begin) {
            // The CA's clock showed 1970.
            None => begin,
            Some(webpki::Error::CertNotValidYet { not_before, .. }) => not_before,
            Some(_) => return None,
        };
        let Some(webpki::Error::CertExpired { not_after, .. }) =
            at(UnixTime::since_unix_epoch(FAR_FUTURE))
        else {
            return None;
        };
        // webpki checks dates before signatures. Only a check at a valid time proves who issued the
        // certificate.
        if at(not_before).is_some() {
            return None;
        }
        let moment = |time: UnixTime| SystemTime::UNIX_EPOCH + Duration::from_secs(time.as_secs());
        Some(Validity {
            from: moment(not_before),
            until: moment(not_after),
        })
    }

    pub(super) fn check_client(
        &self,
        certificate: &CertificateDer<'_>,
        intermediates: &[CertificateDer<'_>],
        now: UnixTime,
    ) -> Result<(), rustls::Error> {
        Ok(self.check(certificate, intermediates, now, KeyUsage::client_auth())?)
    }

    fn check(
        &self,
        end_entity: &CertificateDer<'_>,
        intermediates: &[CertificateDer<'_>],
        now: UnixTime,
        usage: impl ExtendedKeyUsageValidator + Copy,
    ) -> Result<(), CertificateRejection> {
        let certificate = EndEntityCert::try_from(end_entity)?;
        let chain_at = |time| {
            certificate
                .verify_for_usage(
                    self.algorithms.all,
                    &self.anchors,
                    intermediates,
                    time,
                    usage,
                    None,
                    None,
                )
                .map(|_| ())
        };
        match chain_at(now) {
            Err(webpki::Error::CertExpired { time, not_after })
                if time.as_secs().saturating_sub(not_after.as_secs())
                    <= CERTIFICATE_GRACE.as_secs() =>
            {
                chain_at(not_after)?;
            }
            Err(webpki::Error::CertNotValidYet { not_before, .. }) => chain_at(not_before)?,
            other => other?,
        }
        self.node_name(&certificate)?;
        public_key_from_spki(&certificate.subject_public_key_info())
            .map(|_| ())
            .ok_or(CertificateRejection::Key)
    }
}

impl PeerVerifier {
    /// Returns the node name in the SPIFFE id. The certificate must have exactly one.
    fn node_name<'a>(
        &self,
        certificate: &'a EndEntityCert<'_>,
    ) -> Result<&'a str, CertificateRejection> {
        let mut ids = certificate.valid_uri_names();
        let id = ids.next().ok_or(CertificateRejection::SpiffeId)?;
        let name = self
            .spiffe_prefixes
            .iter()
            .find_map(|cluster| id.strip_prefix(cluster.as_str()))
            .filter(|name| !name.is_empty());
        if ids.next().is_some() {
            Err(CertificateRejection::SpiffeId)
        } else {
            name.ok_or(CertificateRejection::SpiffeId)
        }
    }

    /// Verifies the certificate without the grace period, and returns the node's name. So the
    /// certificate of an evicted node is rejected after at most a day.
    pub(super) fn current_node_name(
        &self,
        certificate: &CertificateDer<'_>,
        intermediates: &[CertificateDer<'_>],
        now: UnixTime,
    ) -> Result<String, rustls::Error> {
        let verify_strictly = || {
            let certificate = EndEntityCert::try_from(certificate)?;
            certificate.verify_for_usage(
                self.algorithms.all,
                &self.anchors,
                intermediates,
                now,
                KeyUsage::server_auth(),
                None,
                None,
            )?;
            Ok::<_, CertificateRejection>(self.node_name(&certificate)?.to_owned())
        };
        Ok(verify_strictly()?)
    }
}

impl ServerCertificateCheck for PeerVerifier {
    fn check_server(
        &self,
        certificate: &CertificateDer<'_>,
        intermediates: &[CertificateDer<'_>],
        now: UnixTime,
    ) -> Result<(), rustls::Error> {
        Ok(self.check(certificate, intermediates, now, KeyUsage::server_auth())?)
    }
}

/// The subject name of the recovery key as an issuer of cross certificates.
pub(super) const RECOVERY_KEY_NAME: &str = "hivemind recovery key";

/// The recovery key as a trust anchor (RFC 5280 section 6.1.1).
fn recovery_anchor(key: &PublicKey) -> TrustAnchor<'static> {
    TrustAnchor {
        subject: common_name_der(RECOVERY_KEY_NAME).into(),
        subject_public_key_info: spki_content(key).into(),
        name_constraints: None,
    }
}

/// Encodes a name with only a common name (RFC 5280 section 4.1.2.4), without the outermost tag and
/// length, as trust anchors need it.
fn common_name_der(name: &str) -> Vec<u8> {
    const SET: u8 = 0x31;
    const SEQUENCE: u8 = 0x30;
    const UTF8_STRING: u8 = 0x0c;
    /// The object identifier 2.5.4.3.
    const COMMON_NAME: [u8; 5] = [0x06, 0x03, 0x55, 0x04, 0x03];
    let encode = |tag: u8, content: &[u8]| {
        let length = u8::try_from(content.len())
            .ok()
            .filter(|length| *length < 128)
            .expect("the name is short");
        [&[tag, length], content].concat()
    };
    encode(
        SET,
        &encode(
            SEQUENCE,
            &[&COMMON_NAME[..], &encode(UTF8_STRING, name.as_bytes())].concat(),
        ),
    )
}

#[cfg(test)]
#[expect(clippy::disallowed_methods, reason = "certificates have dates")]
mod tests {
    use hivemind_types::ids::{ClusterId, NodeName};
    use hivemind_types::keys::Keys;

    use super::*;
    use crate::node_keys::Ed25519Keys;
    use crate::{
        CERTIFICATE_LIFETIME, CertificateAuthority, NodeIdentity, certificate_key,
        parse_spiffe_cluster,
    };

    const DAY: Duration = Duration::from_secs(24 * 3600);

    fn issued(ca: &CertificateAuthority, at: SystemTime) -> NodeIdentity {
        ca.issue_at(
            Arc::new(Ed25519Keys::generate().unwrap()),
            &NodeName::new("web1").unwrap(),
            &[],
            at,
        )
        .unwrap()
    }

    fn check(
        verifier_of: &NodeIdentity,
        whose: &NodeIdentity,
        at: SystemTime,
    ) -> Result<(), CertificateRejection> {
        let algorithms = rustls::crypto::ring::default_provider().signature_verification_algorithms;
        let verifier = PeerVerifier::new(verifier_of.roots(), algorithms).unwrap();
        let now = UnixTime::since_unix_epoch(at.duration_since(SystemTime::UNIX_EPOCH).unwrap());
        verifier.check(&whose.chain()[0], &[], now, KeyUsage::server_auth())
    }

    #[test]
    fn a_certificate_carries_the_key_and_one_spiffe_id() {
        let ca = CertificateAuthority::new(ClusterId(0xab)).unwrap();
        let identity = issued(&ca, SystemTime::now());
        let certificate = EndEntityCert::try_from(&identity.chain()[0]).unwrap();
        let ids: Vec<_> = certificate.valid_uri_names().collect();
        assert_eq!(ids, ["spiffe://00000000000000ab/node/web1"]);
        assert_eq!(
            certificate_key(&identity.chain()[0]),
            Some(identity.keys().public())
        );
    }

    #[test]
    fn an_expired_certificate_is_accepted_only_within_the_grace_period() {
        let ca = CertificateAuthority::new(ClusterId(1)).unwrap();
        let now = SystemTime::now();
        let identity = issued(&ca, now);
        let end = now + CERTIFICATE_LIFETIME;
        assert!(check(&identity, &identity, end + CERTIFICATE_GRACE - DAY).is_ok());
        let refused = check(&identity, &identity, end + CERTIFICATE_GRACE + DAY);
        assert!(
            matches!(
                refused,
                Err(CertificateRejection::Chain(
                    webpki::Error::CertExpired { .. }
                ))
            ),
            "{refused:?}"
        );
    }

    #[test]
    fn a_node_whose_clock_shows_1970_accepts_its_peers() {
        let ca = CertificateAuthority::new(ClusterId(1)).unwrap();
        let identity = issued(&ca, SystemTime::now());
        assert!(check(&identity, &identity, SystemTime::UNIX_EPOCH).is_ok());
    }

    #[test]
    fn a_certificate_from_another_ca_is_rejected_at_any_date() {
        let ours = issued(
            &CertificateAuthority::new(ClusterId(1)).unwrap(),
            SystemTime::now(),
        );
        let theirs = issued(
            &CertificateAuthority::new(ClusterId(1)).unwrap(),
            SystemTime::now(),
        );
        for at in [
            SystemTime::UNIX_EPOCH,
            SystemTime::now(),
            SystemTime::now() + 2 * CERTIFICATE_LIFETIME,
        ] {
            let refused = check(&ours, &theirs, at);
            assert!(
                matches!(refused, Err(CertificateRejection::Chain(_))),
                "{refused:?}"
            );
        }
    }

    #[test]
    fn the_renewal_time_is_after_half_of_the_lifetime() {
        let ca = CertificateAuthority::new(ClusterId(1)).unwrap();
        let issued_at = SystemTime::UNIX_EPOCH + Duration::from_secs(1_800_000_000);
        let validity = issued(&ca, issued_at).validity().unwrap();
        assert_eq!(validity.until, issued_at + CERTIFICATE_LIFETIME);
        assert_eq!(
            validity.renewal_time(),
            issued_at + CERTIFICATE_LIFETIME / 2
        );
        let in_1970 = issued(&ca, SystemTime::UNIX_EPOCH).validity().unwrap();
        assert_eq!(in_1970.until, SystemTime::UNIX_EPOCH + CERTIFICATE_LIFETIME);
        let other = issued(&CertificateAuthority::new(ClusterId(1)).unwrap(), issued_at);
        let mixed = NodeIdentity::from_parts(
            other.keys().clone(),
            other.chain().to_vec(),
            vec![ca.certificate().clone()],
        );
        assert_eq!(mixed.validity(), None, "another CA issued it");
    }

    #[test]
    fn only_canonical_spiffe_ids_have_a_cluster() {
        assert_eq!(
            parse_spiffe_cluster("spiffe://00000000000000ff/node/a"),
            Some(ClusterId(255))
        );
        for other in [
            "spiffe://ff/node/a",
            "spiffe://00000000000000FF",
            "http://00000000000000ff",
            "spiffe://",
            "",
        ] {
            assert_eq!(parse_spiffe_cluster(other), None, "{other}");
        }
    }
}
