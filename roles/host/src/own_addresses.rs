//! Finds addresses in host files that are probably typing errors.

use std::net::IpAddr;

use hivemind_base::net::{is_local_address, is_private};

use crate::file::HostDefinition;

/// A message about an address in the host files of this machine that probably belongs to another
/// one. `advertised` are the addresses at which other nodes reach this one. Public addresses are
/// often translated on the way (NAT), so only private ones count.
pub fn foreign_address(host: &HostDefinition, advertised: &[IpAddr]) -> Option<String> {
    // In a cluster on a single machine, the addresses are only examples.
    if advertised.iter().all(IpAddr::is_loopback) {
        return None;
    }
    let is_foreign =
        |ip: &&IpAddr| is_private(**ip) && !advertised.contains(ip) && !is_local_address(**ip);
    let address = host.host.addresses.iter().find(is_foreign)?;
    Some(format!(
        "the host files publish the address {address}, which this machine does not have; correct `addresses`. If other hosts reach this one \
         there, add it to `addresses` in node.toml. If several hosts share it, write a [[dns]] record of type A or AAAA instead"
    ))
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn only_private_addresses_that_nobody_reaches_here_are_reported() {
        let ip = |text: &str| text.parse::<IpAddr>().expect("a valid address");
        let message = |published: &[&str], advertised: &str| {
            let mut host =
                HostDefinition::empty("web1".to_owned().try_into().expect("a valid name"));
            host.host.addresses = published.iter().map(|text| ip(text)).collect();
            foreign_address(&host, &[ip(advertised)])
        };
        assert!(
            message(&["127.0.0.1", "10.255.255.77"], "10.255.255.78")
                .is_some_and(|text| text.contains("10.255.255.77"))
        );
        assert!(message(&["fdff::77"], "10.255.255.78").is_some());
        assert_eq!(
            message(&["10.255.255.77"], "10.255.255.77"),
            None,
            "other nodes reach it there, for example by NAT"
        );
        assert_eq!(
            message(&["198.51.100.7"], "10.255.255.78"),
            None,
            "a public address of a translating router"
        );
        assert_eq!(
            message(&["10.255.255.77"], "127.0.0.1"),
            None,
            "an experiment on one machine"
        );
    }
}
