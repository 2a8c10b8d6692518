//! Chooses the addresses that other nodes connect to.

use std::net::{IpAddr, SocketAddr};
use std::path::Path;

use hivemind_base::net::{Ipv6Table, source_address};

use crate::seeds::Seed;

/// The file in the data directory of an embedded node on a ship, with the address from which it
/// last reached the cluster.
const ADDRESS_FILE: &str = "address";

/// Addresses to advertise. Port 0 stands for the port that the node listens on.
#[derive(Default)]
pub struct AdvertisedAddresses(Vec<SocketAddr>);

impl AdvertisedAddresses {
    /// The complete addresses, for a node that listens on `port`.
    pub fn with_port(self, port: u16) -> Vec<SocketAddr> {
        let with_port = |address: SocketAddr| {
            if address.port() == 0 {
                SocketAddr::new(address.ip(), port)
            } else {
                address
            }
        };
        self.0.into_iter().map(with_port).collect()
    }
}

/// The configured addresses, or else the address to listen on, or if that is a wildcard, the
/// address from which this machine reaches a seed. `None` if there is no such address.
pub fn advertised_addresses(
    configured: Vec<SocketAddr>,
    listen: SocketAddr,
    seeds: &[Seed],
) -> Option<AdvertisedAddresses> {
    if !configured.is_empty() {
        return Some(AdvertisedAddresses(configured));
    }
    let seeds = seeds.iter().filter_map(Seed::address);
    let ip = if listen.ip().is_unspecified() {
        own_address(seeds.filter(|seed| seed.is_ipv4() || listen.is_ipv6()))?
    } else {
        listen.ip()
    };
    Some(AdvertisedAddresses(vec![SocketAddr::new(ip, 0)]))
}

/// Stores the address that the routes of a ship's host gave. Returns the stored one while the link
/// and its route are gone.
pub(super) fn remember_address_aboard(
    routed: Option<AdvertisedAddresses>,
    folder: &Path,
) -> Option<AdvertisedAddresses> {
    let path = folder.join(ADDRESS_FILE);
    let stored: Option<IpAddr> = hivemind_base::atomic_file::read_text(&path)
        .ok()
        .and_then(|text| text.trim().parse().ok());
    let ip = routed
        .and_then(|routed| routed.0.first().map(SocketAddr::ip))
        .or(stored)?;
    if stored != Some(ip)
        && let Err(error) = hivemind_base::atomic_file::replace(&path, format!("{ip}\n").as_bytes())
    {
        tracing::warn!(
            "cannot store the address of this host for a start without its link: {error}"
        );
    }
    Some(AdvertisedAddresses(vec![SocketAddr::new(ip, 0)]))
}

/// The address from which this machine reaches the first of `peers` that it has a route to, or else
/// the address of its default route. A stable IPv6 address takes the place of a temporary or
/// deprecated one.
pub fn own_address(peers: impl Iterator<Item = SocketAddr>) -> Option<IpAddr> {
    // Documentation addresses (RFC 5737, RFC 3849) stand for the rest of the world.
    let elsewhere = [
        SocketAddr::from(([192, 0, 2, 1], 9)),
        SocketAddr::from(([0x2001, 0xdb8, 0, 0, 0, 0, 0, 1], 9)),
    ];
    let source = peers.chain(elsewhere).find_map(source_address)?;
    Some(if source.is_ipv6() {
        Ipv6Table::read().lasting_address(source)
    } else {
        source
    })
}
