//! Finds the addresses of a host whose settings do not name all of them.
//!
//! A host keeps an address that it has found, until the machine loses it or gets one with a better
//! [rank](OwnAddress::rank).

use std::net::{IpAddr, SocketAddr};

use hivemind_base::net::is_local_address;
use hivemind_runtime::{DEFAULT_PORT, own_address};

use super::address_choice::AddressChoice;
use super::found::Found;
use super::interfaces::{OwnAddress, is_link_local, own_addresses};

/// The key of the address on the way to the cluster.
const ROUTE: &str = "address";
/// The key of the interface that had this address.
const INTERFACE: &str = "interface";

/// What the settings say about the addresses.
#[derive(Clone, Debug)]
pub(super) struct AddressSearch {
    pub(super) listen: SocketAddr,
    /// Empty: the address on the way to the peers.
    pub(super) choices: Vec<AddressChoice>,
    /// Members of the cluster, best first.
    pub(super) peers: Vec<SocketAddr>,
}

/// The result of a search.
#[derive(Default)]
pub(super) struct FoundAddresses {
    pub(super) addresses: Vec<SocketAddr>,
    /// Where they come from, for people.
    pub(super) origins: Vec<String>,
}

impl AddressSearch {
    /// Looks at the machine as it is now, and notes the result in `found`. Returns at least one
    /// address, or says why there is none.
    pub(super) fn run(&self, found: &mut Found) -> Result<FoundAddresses, String> {
        let mut listed = own_addresses();
        if let Ok(own) = &mut listed {
            own.retain(|own| self.can_listen_at(own.ip));
        }
        // A sandbox may forbid the list. Stored addresses and routes work without it.
        let own = listed.as_deref().unwrap_or_default();
        if self.choices.is_empty() {
            let stored = stored_address(found, ROUTE);
            let ip = self.find_by_route(found, own)?;
            let origin = if stored == Some(ip) {
                found.origin()
            } else {
                "the routes of this machine".to_owned()
            };
            return Ok(FoundAddresses {
                addresses: vec![SocketAddr::new(ip, self.listen.port())],
                origins: vec![origin],
            });
        }
        let mut result = FoundAddresses::default();
        let mut last_problem = String::new();
        for choice in &self.choices {
            if let AddressChoice::Fixed(address) = choice {
                result.addresses.push(*address);
                continue;
            }
            let key = key_of(choice);
            let stored = stored_address(found, &key);
            let fresh = listed
                .as_ref()
                .map_err(String::clone)
                .and_then(|own| choice.find_among(own));
            match choose(stored, fresh, own) {
                Ok(ip) => {
                    found.set(&key, ip.to_string());
                    result
                        .addresses
                        .push(SocketAddr::new(ip, self.listen.port()));
                    result.origins.push(if stored == Some(ip) {
                        found.origin()
                    } else {
                        "the interfaces of this machine".to_owned()
                    });
                }
                // The entry has worked before, so it is not a typing error. The host continues in
                // its other networks.
                Err(problem) if stored.is_some() => last_problem = problem,
                Err(problem) => return Err(problem),
            }
        }
        if result.addresses.is_empty() {
            Err(last_problem)
        } else {
            Ok(result)
        }
    }

    /// The addresses that were found before, whether or not the machine has them now. `None` if an
    /// entry has never worked.
    pub(super) fn last_result(&self, found: &Found) -> Option<FoundAddresses> {
        let stored = |key: &str| {
            Some(SocketAddr::new(
                stored_address(found, key)?,
                self.listen.port(),
            ))
        };
        let address_for = |choice: &AddressChoice| {
            if let AddressChoice::Fixed(address) = choice {
                Some(*address)
            } else {
                stored(&key_of(choice))
            }
        };
        let addresses = if self.choices.is_empty() {
            vec![stored(ROUTE)?]
        } else {
            self.choices
                .iter()
                .map(address_for)
                .collect::<Option<_>>()?
        };
        Some(FoundAddresses {
            addresses,
            origins: vec![found.origin()],
        })
    }

    fn can_listen_at(&self, ip: IpAddr) -> bool {
        ip.is_ipv4() || self.listen.is_ipv6()
    }

    fn find_by_route(&self, found: &mut Found, own: &[OwnAddress]) -> Result<IpAddr, String> {
        let stored = stored_address(found, ROUTE);
        let interface = found.get(INTERFACE);
        let is_on_interface =
            |own: &&OwnAddress| interface.is_none_or(|name| own.interface == name);
        let routed = self.route_source(stored);
        let routed_as_before =
            routed.filter(|ip| own.iter().filter(is_on_interface).any(|own| own.ip == *ip));
        // The peers may have moved too, so that the routes to their old addresses mean nothing.
        let successors = own.iter().filter(|own| {
            interface == Some(&own.interface)
                && !own.is_on_loopback
                && stored.is_some_and(|stored| stored.is_ipv4() == own.ip.is_ipv4())
        });
        let successor = successors.min_by_key(|own| own.rank());
        let fresh = routed_as_before.or(successor.map(|own| own.ip)).or(routed);
        let no_route = || self.explain_missing_route(own);
        let ip = choose(stored, fresh.ok_or_else(no_route), own)?;
        // An address on another interface is not stored, so the host returns to an interface that
        // was only late.
        if let Some(own) = own.iter().filter(is_on_interface).find(|own| own.ip == ip) {
            found.set(INTERFACE, own.interface.clone());
            found.set(ROUTE, ip.to_string());
        } else if stored.is_none() {
            found.set(ROUTE, ip.to_string());
        }
        Ok(ip)
    }

    fn explain_missing_route(&self, own: &[OwnAddress]) -> String {
        let own_family = only_family(own.iter().map(|own| own.ip).filter(|ip| !ip.is_loopback()));
        let peer_family = only_family(self.peers.iter().map(SocketAddr::ip));
        match (own_family, peer_family) {
            (Some(own), Some(peers)) if own != peers => format!(
                "this machine has no route to the cluster: it uses only {own}, and the voters only \
                 {peers}. Give it an {peers} address, or list addresses of both families in \
                 `addresses` on each voter, restart the voters, and create a new join token"
            ),
            _ => "this machine has no route to the cluster; set `addresses`, or pass --address"
                .to_owned(),
        }
    }

    /// The address from which this machine reaches the peers, or else the rest of the world.
    fn route_source(&self, stored: Option<IpAddr>) -> Option<IpAddr> {
        let mut peers = self.peers.clone();
        // The first voter has no seeds. Its cluster is probably in the network where it was.
        if peers.is_empty() {
            peers.extend(stored.map(|ip| SocketAddr::new(ip, DEFAULT_PORT)));
        }
        peers.retain(|peer| self.can_listen_at(peer.ip()));
        let ip = own_address(peers.iter().copied())?;
        // At a boot, IPv6 is often ready before IPv4.
        let has_family_of_peers =
            peers.is_empty() || peers.iter().any(|peer| peer.is_ipv4() == ip.is_ipv4());
        (has_family_of_peers && self.can_listen_at(ip) && !is_link_local(ip)).then_some(ip)
    }
}

/// The name of the address family, if there is exactly one.
fn only_family(addresses: impl Iterator<Item = IpAddr>) -> Option<&'static str> {
    let mut families = addresses.map(|ip| if ip.is_ipv4() { "IPv4" } else { "IPv6" });
    let first = families.next()?;
    families.all(|family| family == first).then_some(first)
}

/// The key of the address in a network, or on an interface.
fn key_of(choice: &AddressChoice) -> String {
    format!("{ROUTE} in {choice}")
}

fn stored_address(found: &Found, key: &str) -> Option<IpAddr> {
    found.get(key)?.parse().ok()
}

/// Decides between the stored address and the choice of a new host.
fn choose(
    stored: Option<IpAddr>,
    fresh: Result<IpAddr, String>,
    own: &[OwnAddress],
) -> Result<IpAddr, String> {
    let Some(stored) = stored.filter(|ip| is_local_address(*ip)) else {
        return fresh;
    };
    let rank = |ip: IpAddr| {
        own.iter()
            .filter(|own| own.ip == ip)
            .map(OwnAddress::rank)
            .min()
    };
    let is_better = |fresh: &IpAddr| {
        rank(*fresh)
            .zip(rank(stored))
            .is_some_and(|(fresh, stored)| fresh < stored)
    };
    Ok(fresh.ok().filter(is_better).unwrap_or(stored))
}
