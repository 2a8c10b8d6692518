//! Reads the cluster, the key, the addresses and the dates from a certificate, without verifying
//! it.

use std::net::IpAddr;
use std::time::{Duration, SystemTime};

use hivemind_types::ids::{ClusterId, PublicKey};
use rustls::pki_types::{CertificateDer, ServerName};
use webpki::EndEntityCert;
use x509_parser::extensions::ParsedExtension;
use x509_parser::parse_x509_certificate;
use x509_parser::time::ASN1Time;

use crate::node_keys::public_key_from_spki;
use crate::validity::Validity;

pub(super) fn trust_domain(cluster: ClusterId) -> String {
    format!("spiffe://{cluster}")
}

/// Returns the cluster of a SPIFFE id, or `None` if it is not an id of a hivemind cluster.
pub fn parse_spiffe_cluster(uri: &str) -> Option<ClusterId> {
    let domain = uri.strip_prefix("spiffe://")?.split('/').next()?;
    let number = u64::from_str_radix(domain, 16).ok()?;
    let cluster = ClusterId(number);
    (cluster.to_string() == domain).then_some(cluster)
}

/// The cluster that a CA's certificate names.
pub fn ca_cluster(certificate: &CertificateDer<'static>) -> Option<ClusterId> {
    let parsed = EndEntityCert::try_from(certificate).ok()?;
    parsed.valid_uri_names().find_map(parse_spiffe_cluster)
}

/// Returns whether this is a CA certificate and not the certificate of a node.
pub fn is_ca_certificate(certificate: &CertificateDer<'static>) -> bool {
    let uri_names = |parsed: EndEntityCert<'_>| {
        parsed
            .valid_uri_names()
            .map(str::to_owned)
            .collect::<Vec<_>>()
    };
    let cluster = ca_cluster(certificate).map(trust_domain);
    cluster.is_some_and(|domain| {
        EndEntityCert::try_from(certificate).is_ok_and(|parsed| uri_names(parsed) == [domain])
    })
}

/// Returns whether a CA certificate is self-signed. A cross certificate is not.
pub fn is_self_signed(certificate: &CertificateDer<'_>) -> bool {
    EndEntityCert::try_from(certificate).is_ok_and(|parsed| parsed.issuer() == parsed.subject())
}

/// Whether a certificate has an Authority Key Identifier, which strict clients need. Versions up to
/// 0.1.2 issue certificates without one.
pub fn has_authority_key_id(certificate: &CertificateDer<'_>) -> bool {
    let Ok((_, parsed)) = parse_x509_certificate(certificate) else {
        return false;
    };
    parsed.iter_extensions().any(|extension| {
        matches!(
            extension.parsed_extension(),
            ParsedExtension::AuthorityKeyIdentifier(_)
        )
    })
}

/// Whether a certificate contains an IP address.
pub fn is_valid_for_address(certificate: &CertificateDer<'_>, address: IpAddr) -> bool {
    let name = ServerName::IpAddress(address.into());
    EndEntityCert::try_from(certificate)
        .is_ok_and(|parsed| parsed.verify_is_valid_for_subject_name(&name).is_ok())
}

/// Returns the Ed25519 public key of a certificate, or `None` if it has another type of key.
pub fn certificate_key(certificate: &CertificateDer<'_>) -> Option<PublicKey> {
    let parsed = EndEntityCert::try_from(certificate).ok()?;
    public_key_from_spki(&parsed.subject_public_key_info())
}

/// Returns the period in which any X.509 certificate is valid, or `None` if it cannot be read. A
/// time before 1970 counts as 1970.
pub fn certificate_validity(certificate: &CertificateDer<'_>) -> Option<Validity> {
    let (_, parsed) = parse_x509_certificate(certificate).ok()?;
    let moment = |time: ASN1Time| {
        SystemTime::UNIX_EPOCH + Duration::from_secs(time.timestamp().try_into().unwrap_or(0))
    };
    Some(Validity::new(
        moment(parsed.validity().not_before),
        moment(parsed.validity().not_after),
    ))
}
