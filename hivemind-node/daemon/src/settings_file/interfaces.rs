//! The addresses that the network interfaces of this machine have now.

use std::net::IpAddr;

use hivemind_base::net::{AddressState, Ipv6Table};
use nix::ifaddrs::getifaddrs;
use nix::net::if_::InterfaceFlags;

/// An address of this machine.
#[derive(Clone, Debug)]
pub(super) struct OwnAddress {
    pub(super) ip: IpAddr,
    pub(super) interface: String,
    pub(super) is_on_loopback: bool,
    pub(super) state: AddressState,
}

impl OwnAddress {
    /// Lower is better. Several machines often share a virtual address on the loopback interface,
    /// so such an address comes last.
    pub(super) fn rank(&self) -> (bool, bool, AddressState) {
        (self.is_on_loopback, self.ip.is_ipv6(), self.state)
    }
}

/// Lists the addresses, without link-local ones and duplicates of other machines.
pub(super) fn own_addresses() -> Result<Vec<OwnAddress>, String> {
    let mut own = all_addresses()?;
    own.retain(|own| !is_link_local(own.ip) && own.state != AddressState::Duplicate);
    Ok(own)
}

/// Lists the addresses that the settings of a client can name. Containers often reach their host at
/// a link-local one of IPv4.
///
/// # Errors
/// The system does not list them.
pub fn lasting_addresses() -> Result<Vec<IpAddr>, String> {
    let stable = all_addresses()?
        .into_iter()
        .filter(|own| own.state == AddressState::Stable);
    Ok(stable
        .map(|own| own.ip)
        .filter(|ip| ip.is_ipv4() || !is_link_local(*ip))
        .collect())
}

fn all_addresses() -> Result<Vec<OwnAddress>, String> {
    let ipv6_table = Ipv6Table::read();
    let mut own = Vec::new();
    for entry in getifaddrs()
        .map_err(|error| format!("cannot list the addresses of this machine: {error}"))?
    {
        let Some(address) = entry.address else {
            continue;
        };
        let v4 = address
            .as_sockaddr_in()
            .map(|v4| IpAddr::V4(v4.ip().into()));
        let v6 = address.as_sockaddr_in6().map(|v6| IpAddr::V6(v6.ip()));
        if let Some(ip) = v4.or(v6) {
            own.push(OwnAddress {
                ip,
                interface: entry.interface_name,
                is_on_loopback: entry.flags.contains(InterfaceFlags::IFF_LOOPBACK),
                state: ipv6_table.state_of(ip),
            });
        }
    }
    Ok(own)
}

/// Such an address is valid only on one link. A machine has one while it waits for DHCP.
pub(super) fn is_link_local(ip: IpAddr) -> bool {
    match ip {
        IpAddr::V4(ip) => ip.is_link_local(),
        IpAddr::V6(ip) => ip.is_unicast_link_local(),
    }
}
