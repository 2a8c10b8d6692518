//! An entry of the setting `addresses`: an address, or a network or interface in which this machine
//! has one.

use std::fmt;
use std::net::{IpAddr, Ipv6Addr, SocketAddr};
use std::str::FromStr;

use hivemind_core::printable::join_or;
use hivemind_core::role::parse_address;
use hivemind_runtime::DEFAULT_PORT;

use super::interfaces::OwnAddress;

/// The maximum length of the name of an interface.
const MAX_INTERFACE: usize = 15;

/// How the settings name an address of this host.
#[derive(Clone, Debug, PartialEq, Eq)]
pub enum AddressChoice {
    /// The address itself.
    Fixed(SocketAddr),
    /// The first address in the network with this prefix length. Those on the loopback interface
    /// come last.
    Network(IpAddr, u8),
    /// The first address of this interface. IPv4 comes before IPv6.
    Interface(String),
}

impl AddressChoice {
    /// The best of the addresses `own` that this entry stands for.
    pub(super) fn find_among(&self, own: &[OwnAddress]) -> Result<IpAddr, String> {
        let matches = |own: &&OwnAddress| match self {
            AddressChoice::Fixed(address) => address.ip() == own.ip,
            AddressChoice::Network(network, prefix) => contains((*network, *prefix), own.ip),
            AddressChoice::Interface(name) => own.interface == *name,
        };
        own.iter()
            .filter(matches)
            .min_by_key(|own| own.rank())
            .map(|own| own.ip)
            .ok_or_else(|| {
                let shown: Vec<String> = own
                    .iter()
                    .take(8)
                    .map(|own| format!("{} on {}", own.ip, own.interface))
                    .collect();
                format!(
                    "this machine has no address in `{self}`; it has {}",
                    join_or(&shown, ", ", "none")
                )
            })
    }
}

fn contains((network, prefix): (IpAddr, u8), ip: IpAddr) -> bool {
    let common = match (network, ip) {
        (IpAddr::V4(network), IpAddr::V4(ip)) => (network.to_bits() ^ ip.to_bits()).leading_zeros(),
        (IpAddr::V6(network), IpAddr::V6(ip)) => {
            (Ipv6Addr::to_bits(network) ^ ip.to_bits()).leading_zeros()
        }
        _ => return false,
    };
    common >= u32::from(prefix)
}

/// Whether a text looks like `eth1`, `br-lan` or `bond0.20`, and not like a DNS name.
fn is_interface(text: &str) -> bool {
    let (name, vlan) = text.split_once('.').unwrap_or((text, "0"));
    let is_name = name.starts_with(|c: char| c.is_ascii_alphabetic())
        && name
            .chars()
            .all(|c| c.is_ascii_alphanumeric() || "-_".contains(c));
    text.len() <= MAX_INTERFACE && is_name && vlan.parse::<u16>().is_ok()
}

impl FromStr for AddressChoice {
    type Err = String;

    fn from_str(text: &str) -> Result<Self, String> {
        let network = text.split_once('/').and_then(|(ip, prefix)| {
            Some((ip.parse::<IpAddr>().ok()?, prefix.parse::<u8>().ok()?))
        });
        match network {
            Some((ip, prefix)) if prefix <= if ip.is_ipv4() { 32 } else { 128 } => {
                Ok(AddressChoice::Network(ip, prefix))
            }
            _ if is_interface(text) => Ok(AddressChoice::Interface(text.to_owned())),
            _ => parse_address(text, DEFAULT_PORT)
                .map(AddressChoice::Fixed)
                .map_err(|error| format!("{error}, 10.0.0.0/8, eth1")),
        }
    }
}

impl fmt::Display for AddressChoice {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        match self {
            AddressChoice::Fixed(address) => address.fmt(f),
            AddressChoice::Network(ip, prefix) => write!(f, "{ip}/{prefix}"),
            AddressChoice::Interface(name) => f.write_str(name),
        }
    }
}

#[cfg(test)]
mod tests {
    use hivemind_base::net::AddressState;

    use super::*;

    #[test]
    fn an_address_is_chosen_by_its_network_or_interface() {
        let own = [
            ("lo", "10.0.0.100"),
            ("eth1", "fd00::7"),
            ("eth1", "10.1.0.7"),
            ("bond0.20", "10.2.0.7"),
        ];
        let own = own.map(|(name, ip)| OwnAddress {
            ip: ip.parse().unwrap(),
            interface: name.to_owned(),
            is_on_loopback: name == "lo",
            state: AddressState::Stable,
        });
        let find = |text: &str| {
            text.parse::<AddressChoice>()
                .unwrap()
                .find_among(&own)
                .map(|ip| ip.to_string())
        };
        for (text, expected) in [
            ("10.0.0.0/8", "10.1.0.7"),
            ("10.0.0.0/24", "10.0.0.100"),
            ("10.2.0.0/16", "10.2.0.7"),
            ("fd00::/8", "fd00::7"),
            ("eth1", "10.1.0.7"),
            ("bond0.20", "10.2.0.7"),
        ] {
            assert_eq!(find(text).as_deref(), Ok(expected), "{text}");
        }
        for text in ["eth9", "192.168.0.0/16"] {
            assert!(
                find(text).unwrap_err().contains("10.1.0.7 on eth1"),
                "{text}"
            );
        }
        for text in [
            "10.0.0.0/33",
            "10.0.0/8",
            "example.org",
            "",
            "eth 1",
            "10.0.0",
        ] {
            assert!(text.parse::<AddressChoice>().is_err(), "{text}");
        }
    }
}
