//! Decides which IP addresses the certificate of a member contains: those that it advertises and no
//! other member does.

use std::net::{IpAddr, SocketAddr};

use hivemind_core::ids::PublicKey;
use hivemind_core::view::View;
use hivemind_pki::is_valid_for_address;
use rustls::pki_types::CertificateDer;

/// Returns the IP addresses for the certificate of the member with this key: those that only this
/// member advertises.
///
/// A member chooses the addresses that it advertises. So it must not get a certificate for an
/// address that another member uses. `current_certificate` is the member's verified certificate.
/// The member keeps the addresses in it, even if another member advertises them later. The
/// addresses on ships do not count, because they repeat from ship to ship.
pub(super) fn certificate_addresses(
    view: &View,
    key: &PublicKey,
    current_certificate: Option<&CertificateDer<'_>>,
) -> Vec<IpAddr> {
    let Some(member) = view
        .cluster_state
        .member_by_key(key)
        .filter(|member| !member.is_aboard())
    else {
        return Vec::new();
    };
    let others = || {
        view.cluster_state
            .members()
            .values()
            .filter(|other| other.node != member.node && !other.is_aboard())
    };
    let is_used_by_other = |ip: &IpAddr| {
        others().any(|other| {
            other
                .addresses
                .iter()
                .any(|address| address.ip().to_canonical() == *ip)
        })
    };
    let is_in_current_certificate = |ip: &IpAddr| {
        current_certificate
            .is_some_and(|current_certificate| is_valid_for_address(current_certificate, *ip))
    };
    certifiable_addresses(&member.addresses)
        .into_iter()
        .filter(|ip| is_in_current_certificate(ip) || !is_used_by_other(ip))
        .collect()
}

/// Returns the addresses that this node's certificate should contain, or `None` if it contains all
/// of them already.
pub(super) fn missing_addresses(
    view: &View,
    certificate: &CertificateDer<'_>,
) -> Option<Vec<IpAddr>> {
    let own = view
        .cluster_state
        .member(view.node)
        .filter(|own| !own.is_aboard())?;
    let addresses = certifiable_addresses(&own.addresses);
    addresses
        .iter()
        .any(|ip| !is_valid_for_address(certificate, *ip))
        .then_some(addresses)
}

/// Returns the addresses that a certificate may contain: all except loopback, unspecified and
/// multicast addresses.
pub fn certifiable_addresses(addresses: &[SocketAddr]) -> Vec<IpAddr> {
    let mut found = Vec::new();
    for ip in addresses.iter().map(|address| address.ip().to_canonical()) {
        if !ip.is_loopback() && !ip.is_unspecified() && !ip.is_multicast() && !found.contains(&ip) {
            found.push(ip);
        }
    }
    found
}

#[cfg(test)]
mod tests {
    use std::sync::Arc;

    use hivemind_core::ids::{ClusterId, NodeName};
    use hivemind_core::wire::member_info::MemberInfo;
    use hivemind_pki::CertificateAuthority;
    use hivemind_pki::node_keys::Ed25519Keys;
    use hivemind_types::testing::fixture::{named_member, view_of};

    use super::*;

    fn member(counter: u64, address: &str) -> MemberInfo {
        MemberInfo {
            addresses: vec![address.parse().unwrap()],
            voter_eligible: counter == 1,
            ..named_member(counter, &format!("n{counter}"))
        }
    }

    #[test]
    fn a_host_that_advertises_a_voters_address_gets_no_certificate_for_it() {
        let voter = member(1, "192.0.2.7:6550");
        let impostor = member(2, "192.0.2.7:1");
        let voters_key = voter.key;
        let impostors_key = impostor.key;
        let ca = CertificateAuthority::new(ClusterId(7)).unwrap();
        let certificate = |at: &[IpAddr]| {
            let name = NodeName::new("n1").unwrap();
            ca.issue_for_addresses(Arc::new(Ed25519Keys::generate().unwrap()), &name, at)
                .unwrap()
                .chain()[0]
                .clone()
        };
        let first = certificate_addresses(&view_of([voter.clone()]), &voters_key, None);
        assert_eq!(first, ["192.0.2.7".parse::<IpAddr>().unwrap()]);

        let attacked = view_of([voter, impostor]);
        assert_eq!(
            certificate_addresses(&attacked, &voters_key, Some(&certificate(&first))),
            first,
            "the voter keeps the address"
        );
        assert_eq!(
            certificate_addresses(&attacked, &impostors_key, Some(&certificate(&[]))),
            Vec::<IpAddr>::new()
        );
        assert_eq!(
            certificate_addresses(&attacked, &voters_key, None),
            Vec::<IpAddr>::new(),
            "without a certificate, no member has priority"
        );
    }

    #[test]
    fn only_addresses_of_one_machine_are_certified() {
        let all = [
            "127.0.0.1",
            "0.0.0.0",
            "192.0.2.1",
            "::ffff:192.0.2.1",
            "::ffff:127.0.0.1",
            "ff02::1",
            "2001:db8::1",
            "::1",
        ];
        let all = all.map(|one| SocketAddr::new(one.parse().unwrap(), 6550));
        assert_eq!(
            certifiable_addresses(&all),
            ["192.0.2.1", "2001:db8::1"].map(|one| one.parse::<IpAddr>().unwrap())
        );
    }
}
