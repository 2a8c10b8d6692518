//! Finds the stable IPv6 addresses of this machine.

use std::cmp::Reverse;
use std::net::{IpAddr, Ipv6Addr};

// The flags `IFA_F_…` of Linux.
const TEMPORARY: u32 = 0x01;
const DAD_FAILED: u32 = 0x08;
const DEPRECATED: u32 = 0x20;
const TENTATIVE: u32 = 0x40;

/// Whether other machines can rely on an address. Earlier variants are better.
#[derive(Clone, Copy, Debug, PartialEq, Eq, PartialOrd, Ord)]
pub enum AddressState {
    /// It has no planned end.
    Stable,
    /// A privacy address, which the machine usually replaces each day (RFC 8981).
    Temporary,
    /// It still works, but is about to expire (RFC 4862).
    Deprecated,
    /// It does not work until the machine has found no duplicate on the link.
    Tentative,
    /// Another machine has it.
    Duplicate,
}

/// The kernel's list of IPv6 addresses.
#[derive(Debug)]
pub struct Ipv6Table(Vec<Row>);

#[derive(Debug)]
struct Row {
    ip: Ipv6Addr,
    interface: u32,
    prefix_length: u32,
    scope: u32,
    state: AddressState,
}

impl Ipv6Table {
    /// Reads the current list. It is empty without IPv6 or `/proc`.
    pub fn read() -> Self {
        // With `ProcSubset=pid`, a service does not see `/proc/net`.
        Ipv6Table::parse(
            &std::fs::read_to_string("/proc/thread-self/net/if_inet6").unwrap_or_default(),
        )
    }

    fn parse(text: &str) -> Self {
        Ipv6Table(text.lines().filter_map(Row::parse).collect())
    }

    /// The state of an address. IPv4 addresses and unknown addresses count as stable.
    pub fn state_of(&self, ip: IpAddr) -> AddressState {
        self.0
            .iter()
            .filter(|row| row.ip == ip)
            .map(|row| row.state)
            .min()
            .unwrap_or(AddressState::Stable)
    }

    /// The address to publish in place of `source`, which the kernel has chosen for outgoing
    /// packets. It prefers temporary ones for these.
    pub fn lasting_address(&self, source: IpAddr) -> IpAddr {
        let Some(own) = self.0.iter().find(|row| row.ip == source) else {
            return source;
        };
        let better = self
            .0
            .iter()
            .filter(|row| row.state < own.state && row.has_reach_of(own));
        let best = better.min_by_key(|row| {
            let common_bits = (row.ip.to_bits() ^ own.ip.to_bits())
                .leading_zeros()
                .min(own.prefix_length);
            // An address with another prefix length is often a virtual one, which moves between
            // machines.
            (
                row.state,
                Reverse(common_bits),
                row.prefix_length != own.prefix_length,
                row.ip,
            )
        });
        best.map_or(source, |row| row.ip.into())
    }
}

impl Row {
    fn parse(line: &str) -> Option<Row> {
        let mut fields = line.split_whitespace();
        let ip = Ipv6Addr::from_bits(u128::from_str_radix(fields.next()?, 16).ok()?);
        let mut number = || u32::from_str_radix(fields.next()?, 16).ok();
        let interface = number()?;
        let prefix_length = number()?;
        let scope = number()?;
        let state = match number()? {
            flags if flags & DAD_FAILED != 0 => AddressState::Duplicate,
            flags if flags & TENTATIVE != 0 => AddressState::Tentative,
            flags if flags & DEPRECATED != 0 => AddressState::Deprecated,
            flags if flags & TEMPORARY != 0 => AddressState::Temporary,
            _ => AddressState::Stable,
        };
        Some(Row {
            ip,
            interface,
            prefix_length,
            scope,
            state,
        })
    }

    /// Whether the same machines probably reach both addresses.
    fn has_reach_of(&self, other: &Row) -> bool {
        self.interface == other.interface
            && self.scope == other.scope
            && self.ip.is_unique_local() == other.ip.is_unique_local()
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn a_passing_address_gives_way_to_a_stable_one_with_the_same_reach() {
        let table = Ipv6Table::parse(
            "20010db800010000000000000000aaaa 02 40 00 01 eth0
             20010db8000100000000000000000001 02 40 00 c8 eth0
             20010db8000100000000000000000002 02 40 00 c0 eth0
             20010db8000100000000000000000003 02 40 00 a0 eth0
             20010db8000100000000000000000004 02 80 00 80 eth0
             20010db8000100000000000000000005 02 40 00 00 eth0
             20010db8000000000000000000000006 02 40 00 80 eth0
             not an address
             20010db800020000000000000000bbbb 03 40 00 01 eth1
             fd000000000000000000000000000007 03 40 00 80 eth1
             fe800000000000000000000000000008 03 40 20 80 eth1",
        );
        let lasting = |source: &str| table.lasting_address(source.parse().unwrap()).to_string();
        for passing in ["2001:db8:1::aaaa", "2001:db8:1::2", "2001:db8:1::3"] {
            assert_eq!(lasting(passing), "2001:db8:1::5");
        }
        for kept in ["2001:db8:1::4", "2001:db8:2::bbbb", "192.0.2.1"] {
            assert_eq!(lasting(kept), kept);
        }
        assert_eq!(
            table.state_of("2001:db8:1::1".parse().unwrap()),
            AddressState::Duplicate
        );
    }
}
