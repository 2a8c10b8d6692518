//! The certificate authority (CA) of a cluster. It issues the certificates of nodes.

use std::net::IpAddr;
use std::sync::Arc;
use std::time::{Duration, SystemTime};

use hivemind_types::ids::{ClusterId, Digest256, NodeName};
use hivemind_types::keys::hash;
use rcgen::{
    BasicConstraints, CertificateParams, DistinguishedName, DnType, ExtendedKeyUsagePurpose, IsCa,
    Issuer, KeyPair, KeyUsagePurpose, PKCS_ED25519, PublicKeyData, SanType,
};
use rustls::pki_types::CertificateDer;
use thiserror::Error;

use super::certificate_fields::{certificate_key, trust_domain};
use super::{CERTIFICATE_LIFETIME, CLOCK_TOLERANCE, NodeIdentity};
use crate::node_keys::Ed25519Keys;

/// Why a CA key or a certificate could not be created.
#[derive(Debug, Error)]
pub enum CaError {
    /// The system has no randomness, or the key has the wrong type.
    #[error("cannot create the certificate: {0}")]
    Certificate(#[from] rcgen::Error),
}

/// The CA of a cluster: its private key and its self-signed certificate.
pub struct CertificateAuthority {
    pub(super) cluster: ClusterId,
    pub(super) issuer: Issuer<'static, KeyPair>,
    pub(super) certificate: CertificateDer<'static>,
    /// Certificate for the same key, signed by the previous CA. Nodes that trust only the previous
    /// CA use it to verify this one.
    pub(super) cross_certificate: Option<CertificateDer<'static>>,
    pub(super) lifetime: Duration,
}

/// SHA-256 of a CA's public key. A join token contains it, so that a new node can verify that it
/// talks to the right cluster.
#[derive(Clone, Copy, PartialEq, Eq)]
pub struct Fingerprint(pub [u8; 32]);

impl Fingerprint {
    /// Returns the fingerprint of a CA certificate, or `None` if its key is not an Ed25519 key.
    pub fn of_certificate(certificate: &CertificateDer<'_>) -> Option<Self> {
        certificate_key(certificate).map(|key| Fingerprint(hash(&[&key.0]).0))
    }
}

impl std::fmt::Display for Fingerprint {
    fn fmt(&self, f: &mut std::fmt::Formatter<'_>) -> std::fmt::Result {
        self.0.iter().try_for_each(|byte| write!(f, "{byte:02x}"))
    }
}

impl std::fmt::Debug for Fingerprint {
    fn fmt(&self, f: &mut std::fmt::Formatter<'_>) -> std::fmt::Result {
        write!(f, "Fingerprint({self})")
    }
}

impl CertificateAuthority {
    /// Creates the CA of a new cluster, with a new key.
    ///
    /// # Errors
    /// [`CaError`]: the operating system has no randomness.
    pub fn new(cluster: ClusterId) -> Result<Self, CaError> {
        CertificateAuthority::with_key(cluster, KeyPair::generate_for(&PKCS_ED25519)?)
    }

    pub(super) fn with_key(cluster: ClusterId, key: KeyPair) -> Result<Self, CaError> {
        let certificate_params = ca_params(cluster, &key, ROOT_PATH_LENGTH)?;
        let certificate = certificate_params.self_signed(&key)?.der().clone();
        Ok(CertificateAuthority {
            cluster,
            issuer: Issuer::new(certificate_params, key),
            certificate,
            cross_certificate: None,
            lifetime: CERTIFICATE_LIFETIME,
        })
    }

    /// Creates the CA that replaces this one, with a new key and a cross certificate signed by this
    /// CA.
    pub fn successor(&self) -> Result<Self, CaError> {
        let next = CertificateAuthority::new(self.cluster)?;
        let cross_certificate = next.cross_certificate_from(&self.issuer)?;
        Ok(CertificateAuthority {
            cross_certificate: Some(cross_certificate),
            lifetime: self.lifetime,
            ..next
        })
    }

    /// Adds a cross certificate that is signed by a key without a certificate of its own.
    pub(super) fn cross_signed(self, keys: &Ed25519Keys, name: &str) -> Result<Self, CaError> {
        let mut issuer_params = CertificateParams::default();
        issuer_params.distinguished_name = common_name(name);
        let issuer = Issuer::new(issuer_params, KeyPair::try_from(keys.pkcs8())?);
        let cross_certificate = self.cross_certificate_from(&issuer)?;
        Ok(CertificateAuthority {
            cross_certificate: Some(cross_certificate),
            ..self
        })
    }

    /// Creates a certificate for the name and key of this CA, signed by another issuer.
    fn cross_certificate_from(
        &self,
        issuer: &Issuer<'_, KeyPair>,
    ) -> Result<CertificateDer<'static>, CaError> {
        sign(
            ca_params(self.cluster, self.issuer.key(), 0)?,
            self.issuer.key(),
            issuer,
        )
    }

    /// Sets the lifetime of issued certificates, instead of [`CERTIFICATE_LIFETIME`]. The minimum
    /// is one second.
    #[must_use]
    pub fn with_lifetime(self, lifetime: Duration) -> Self {
        CertificateAuthority {
            lifetime: lifetime.max(Duration::from_secs(1)),
            ..self
        }
    }

    /// Returns the fingerprint of the CA's key.
    pub fn fingerprint(&self) -> Fingerprint {
        let raw: &[u8] = self.issuer.key().public_key_raw();
        Fingerprint(hash(&[raw]).0)
    }

    /// Returns the self-signed CA certificate.
    pub fn certificate(&self) -> &CertificateDer<'static> {
        &self.certificate
    }

    /// Returns the certificate that the previous CA signed for this CA's key, if there was a
    /// previous CA.
    pub fn cross_certificate(&self) -> Option<&CertificateDer<'static>> {
        self.cross_certificate.as_ref()
    }

    /// Returns the SHA-256 of the CA certificate. The cluster state identifies the CA by it.
    pub fn digest(&self) -> Digest256 {
        hash(&[&self.certificate])
    }

    /// Returns the cluster of this CA.
    pub fn cluster(&self) -> ClusterId {
        self.cluster
    }

    /// Issues a certificate for a node's key and name.
    ///
    /// # Errors
    /// [`CaError`]: the key cannot be used.
    pub fn issue(&self, keys: Arc<Ed25519Keys>, name: &NodeName) -> Result<NodeIdentity, CaError> {
        self.issue_for_addresses(keys, name, &[])
    }

    /// Like [`issue`](Self::issue), for a node with these IP addresses.
    #[expect(
        clippy::disallowed_methods,
        reason = "a certificate has dates; the driver's clock may not run yet"
    )]
    pub fn issue_for_addresses(
        &self,
        keys: Arc<Ed25519Keys>,
        name: &NodeName,
        addresses: &[IpAddr],
    ) -> Result<NodeIdentity, CaError> {
        self.issue_at(keys, name, addresses, SystemTime::now())
    }

    /// Issues a certificate for the key of a verified certificate request. Returns the certificate,
    /// followed by the cross certificate if there is one.
    ///
    /// The caller must check that the key is admitted under `name`, and that the node has these IP
    /// addresses.
    #[expect(clippy::disallowed_methods, reason = "a certificate has dates")]
    pub fn issue_for_request(
        &self,
        key: &rcgen::PublicKey,
        name: &NodeName,
        addresses: &[IpAddr],
    ) -> Result<Vec<CertificateDer<'static>>, CaError> {
        let certificate_params = self.certificate_params(name, addresses, SystemTime::now())?;
        Ok(self.chain(sign(certificate_params, key, &self.issuer)?))
    }

    fn chain(&self, certificate: CertificateDer<'static>) -> Vec<CertificateDer<'static>> {
        std::iter::once(certificate)
            .chain(self.cross_certificate.clone())
            .collect()
    }

    pub(super) fn issue_at(
        &self,
        keys: Arc<Ed25519Keys>,
        name: &NodeName,
        addresses: &[IpAddr],
        now: SystemTime,
    ) -> Result<NodeIdentity, CaError> {
        let pair = KeyPair::try_from(keys.pkcs8())?;
        let certificate = sign(
            self.certificate_params(name, addresses, now)?,
            &pair,
            &self.issuer,
        )?;
        Ok(NodeIdentity::from_parts(
            keys,
            self.chain(certificate),
            vec![self.certificate.clone()],
        ))
    }

    fn certificate_params(
        &self,
        name: &NodeName,
        addresses: &[IpAddr],
        now: SystemTime,
    ) -> Result<CertificateParams, CaError> {
        let since_1970 = now
            .duration_since(SystemTime::UNIX_EPOCH)
            .unwrap_or_default();
        let mut certificate_params = CertificateParams::default();
        certificate_params.distinguished_name = common_name(name.as_str());
        certificate_params.not_before =
            rcgen::date_time_ymd(1970, 1, 1) + since_1970.saturating_sub(CLOCK_TOLERANCE);
        certificate_params.not_after =
            rcgen::date_time_ymd(1970, 1, 1) + since_1970 + self.lifetime;
        let id = SanType::URI(format!("{}/node/{name}", trust_domain(self.cluster)).try_into()?);
        // Peers check only the SPIFFE id. HTTPS clients need the DNS name and the addresses.
        certificate_params.subject_alt_names =
            vec![id, SanType::DnsName(name.as_str().try_into()?)];
        certificate_params
            .subject_alt_names
            .extend(addresses.iter().copied().map(SanType::IpAddress));
        certificate_params.key_usages = vec![KeyUsagePurpose::DigitalSignature];
        certificate_params.extended_key_usages = vec![
            ExtendedKeyUsagePurpose::ClientAuth,
            ExtendedKeyUsagePurpose::ServerAuth,
        ];
        Ok(certificate_params)
    }
}

impl std::fmt::Debug for CertificateAuthority {
    fn fmt(&self, f: &mut std::fmt::Formatter<'_>) -> std::fmt::Result {
        write!(f, "CertificateAuthority({})", self.cluster)
    }
}

/// Signs a certificate that is not self-signed. Strict clients refuse it unless it names the key of
/// its issuer (RFC 5280 section 4.2.1.1).
fn sign(
    mut params: CertificateParams,
    key: &impl PublicKeyData,
    issuer: &Issuer<'_, KeyPair>,
) -> Result<CertificateDer<'static>, CaError> {
    params.use_authority_key_identifier_extension = true;
    Ok(params.signed_by(key, issuer)?.der().clone())
}

pub(super) fn common_name(name: &str) -> DistinguishedName {
    let mut names = DistinguishedName::new();
    names.push(DnType::CommonName, name);
    names
}

/// Maximum number of CA certificates below a root: the cross certificate of the next CA.
pub(super) const ROOT_PATH_LENGTH: u8 = 1;

/// Returns the parameters of a CA certificate.
///
/// The name contains a part of the key's hash, so that programs can distinguish two CAs of one
/// cluster.
fn ca_params(
    cluster: ClusterId,
    key: &KeyPair,
    depth: u8,
) -> Result<CertificateParams, rcgen::Error> {
    let mut certificate_params = CertificateParams::default();
    let raw: &[u8] = key.public_key_raw();
    let number = u32::from_be_bytes(*hash(&[raw]).0.first_chunk().expect("32 bytes"));
    certificate_params.distinguished_name =
        common_name(&format!("hivemind CA {number:08x} of cluster {cluster}"));
    // A node whose clock shows 1970 must also accept the certificate.
    certificate_params.not_before = rcgen::date_time_ymd(1970, 1, 1);
    certificate_params.is_ca = IsCa::Ca(BasicConstraints::Constrained(depth));
    certificate_params.key_usages = vec![KeyUsagePurpose::KeyCertSign, KeyUsagePurpose::CrlSign];
    certificate_params.subject_alt_names = vec![SanType::URI(trust_domain(cluster).try_into()?)];
    Ok(certificate_params)
}
