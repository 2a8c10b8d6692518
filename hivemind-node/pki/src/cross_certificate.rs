//! Cross certificates (RFC 5280 section 3.2): the key of a new CA, signed by the previous CA. Nodes
//! that trust only the previous CA use them to verify the new one.

use rustls::pki_types::CertificateDer;
use x509_parser::parse_x509_certificate;

use super::certificate_fields::{ca_cluster, certificate_key, is_self_signed};

/// Returns whether `cross_certificate` proves that the CA `from` trusts the CA `to` of the same
/// cluster.
pub fn is_cross_certificate(
    cross_certificate: &CertificateDer<'static>,
    from: &CertificateDer<'static>,
    to: &CertificateDer<'static>,
) -> bool {
    let same_key = certificate_key(cross_certificate).is_some()
        && certificate_key(cross_certificate) == certificate_key(to);
    let clusters = [cross_certificate, from, to].map(ca_cluster);
    let one_cluster =
        clusters[0].is_some() && clusters.iter().all(|cluster| *cluster == clusters[0]);
    same_key
        && one_cluster
        && is_self_signed(to)
        && is_signed(to, to)
        && is_signed(cross_certificate, from)
}

fn is_signed(certificate: &CertificateDer<'_>, by: &CertificateDer<'_>) -> bool {
    let (Ok((_, certificate)), Ok((_, by))) = (
        parse_x509_certificate(certificate),
        parse_x509_certificate(by),
    ) else {
        return false;
    };
    certificate.is_ca() && by.is_ca() && certificate.verify_signature(Some(by.public_key())).is_ok()
}

#[cfg(test)]
mod tests {
    use hivemind_types::ids::ClusterId;

    use super::*;
    use crate::CertificateAuthority;

    #[test]
    fn a_cross_certificate_connects_only_a_ca_with_its_successor() {
        let one = CertificateAuthority::new(ClusterId(1)).unwrap();
        let two = one.successor().unwrap();
        let three = two.successor().unwrap();
        let cross_certificate = two.cross_certificate().unwrap();
        assert!(is_cross_certificate(
            cross_certificate,
            one.certificate(),
            two.certificate()
        ));
        assert!(
            !is_cross_certificate(cross_certificate, two.certificate(), one.certificate()),
            "in the other direction"
        );
        assert!(
            !is_cross_certificate(cross_certificate, one.certificate(), three.certificate()),
            "to another CA"
        );
        assert!(
            !is_cross_certificate(
                three.cross_certificate().unwrap(),
                one.certificate(),
                three.certificate()
            ),
            "over two steps"
        );
        assert!(
            !is_cross_certificate(two.certificate(), one.certificate(), two.certificate()),
            "a self-signed certificate"
        );
        let other_cluster = CertificateAuthority::new(ClusterId(2)).unwrap();
        assert!(!is_cross_certificate(
            other_cluster
                .successor()
                .unwrap()
                .cross_certificate()
                .unwrap(),
            one.certificate(),
            two.certificate()
        ));
    }

    #[test]
    fn a_damaged_cross_certificate_is_invalid() {
        let one = CertificateAuthority::new(ClusterId(1)).unwrap();
        let two = one.successor().unwrap();
        let cross_certificate = two.cross_certificate().unwrap();
        for index in 0..cross_certificate.len() {
            let mut damaged = cross_certificate.to_vec();
            damaged[index] ^= 1;
            assert!(
                !is_cross_certificate(
                    &CertificateDer::from(damaged),
                    one.certificate(),
                    two.certificate()
                ),
                "byte {index}"
            );
        }
    }
}
