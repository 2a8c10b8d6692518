//! Decides which CAs a node trusts after a CA rotation. It accepts a new CA only if a CA that it
//! already trusts has signed it.

use hivemind_core::cluster_state::TrustedCas;
use hivemind_core::wire::certificate_authority::CertificateBytes;
use hivemind_pki::{NodeIdentity, PeerVerifier, is_cross_certificate};
use rustls::crypto::ring::default_provider;
use rustls::pki_types::CertificateDer;

/// Converts a CA certificate from the cluster state.
pub fn ca_certificate(bytes: &CertificateBytes) -> CertificateDer<'static> {
    CertificateDer::from(bytes.as_bytes().to_vec())
}

/// Returns the new list of trusted CA certificates, the current CA first. Returns `None` if the
/// list does not change.
///
/// A CA is accepted if it is in `known`, or if a cross certificate connects it to one of them. The
/// previous CA is accepted if the current one is trusted, because then the cluster state is trusted
/// too.
pub(super) fn updated_roots(
    cas: &TrustedCas,
    known: &[CertificateDer<'static>],
) -> Option<Vec<CertificateDer<'static>>> {
    let mut accepted = Vec::new();
    if let Some(present) = cas
        .present()
        .filter(|present| is_trusted(present, cas.cross_certificate(), known))
    {
        accepted.push(ca_certificate(present));
        accepted.extend(
            cas.next()
                .filter(|next| {
                    is_trusted(&next.certificate, Some(&next.cross_certificate), &accepted)
                })
                .map(|next| ca_certificate(&next.certificate)),
        );
        accepted.extend(cas.former().map(ca_certificate));
    }
    (!accepted.is_empty() && accepted != known).then_some(accepted)
}

/// Returns whether the CA is in `known`, or has a cross certificate signed by one of them.
pub(super) fn is_trusted(
    ca: &CertificateBytes,
    cross_certificate: Option<&CertificateBytes>,
    known: &[CertificateDer<'static>],
) -> bool {
    let ca = ca_certificate(ca);
    let is_signed_by_known = |cross_certificate: CertificateDer<'static>| {
        known
            .iter()
            .any(|from| is_cross_certificate(&cross_certificate, from, &ca))
    };
    known.contains(&ca)
        || cross_certificate
            .map(ca_certificate)
            .is_some_and(is_signed_by_known)
}

/// Returns whether this CA issued the certificate of the node.
pub fn is_issued_by(identity: &NodeIdentity, ca: &CertificateDer<'static>) -> bool {
    let verifier = PeerVerifier::new(
        std::slice::from_ref(ca),
        default_provider().signature_verification_algorithms,
    );
    let own = identity.chain().get(..1).unwrap_or_default();
    verifier.is_some_and(|verifier| verifier.validity(own).is_some())
}

#[cfg(test)]
mod tests {
    use hivemind_core::cluster_state::ClusterState;
    use hivemind_core::ids::{ClusterId, NodeId};
    use hivemind_core::wire::certificate_authority::{CaChange, NextCa};
    use hivemind_core::wire::event::Event;
    use hivemind_types::testing::fixture::{apply, bootstrap};

    use super::*;
    use hivemind_pki::CertificateAuthority;

    const NODE: NodeId = NodeId::new(1, 1);

    fn bytes(certificate: &CertificateDer<'_>) -> CertificateBytes {
        CertificateBytes::new(certificate).unwrap()
    }

    fn apply_change(cluster_state: &mut ClusterState, change: CaChange) {
        apply(cluster_state, &Event::CaChanged(change));
    }

    fn announce(
        cluster_state: &mut ClusterState,
        present: &CertificateAuthority,
        next: &CertificateAuthority,
    ) {
        let successor = NextCa {
            certificate: bytes(next.certificate()),
            cross_certificate: bytes(next.cross_certificate().unwrap()),
        };
        apply_change(
            cluster_state,
            CaChange::Announced {
                present: bytes(present.certificate()),
                next: successor,
            },
        );
    }

    #[test]
    fn a_new_ca_is_trusted_only_with_a_cross_certificate() {
        let one = CertificateAuthority::new(ClusterId(1)).unwrap();
        let two = one.successor().unwrap();
        let first = one.certificate().clone();
        let second = two.certificate().clone();
        let mut cluster_state = bootstrap();
        assert_eq!(
            updated_roots(cluster_state.trusted_cas(), std::slice::from_ref(&first)),
            None,
            "no CA was announced"
        );
        announce(&mut cluster_state, &one, &two);
        let both = [first.clone(), second.clone()];
        assert_eq!(
            updated_roots(cluster_state.trusted_cas(), &both[..1]).unwrap(),
            both,
            "both CAs, before the switch"
        );
        assert_eq!(updated_roots(cluster_state.trusted_cas(), &both), None);
        apply_change(
            &mut cluster_state,
            CaChange::KeyHeld {
                node: NODE,
                authority: two.digest(),
            },
        );
        assert_eq!(
            updated_roots(cluster_state.trusted_cas(), &both).unwrap(),
            [second.clone(), first.clone()],
            "both CAs, after the switch"
        );
        apply_change(&mut cluster_state, CaChange::Retired);
        assert_eq!(
            updated_roots(cluster_state.trusted_cas(), &both).unwrap(),
            [second],
            "only the new CA"
        );
        assert_eq!(
            updated_roots(cluster_state.trusted_cas(), &[first])
                .unwrap()
                .len(),
            1,
            "a node that was off during the rotation uses the cross certificate"
        );

        let other_ca = CertificateAuthority::new(ClusterId(1)).unwrap();
        let false_next = other_ca.successor().unwrap();
        let mut cluster_state = bootstrap();
        announce(&mut cluster_state, &one, &false_next);
        assert_eq!(
            updated_roots(cluster_state.trusted_cas(), &[one.certificate().clone()]),
            None,
            "no valid cross certificate"
        );
    }
}
