//! What `hivemind join` and a daemon with a token file have in common.

use std::net::SocketAddr;

use hivemind_core::wire::command::Refusal;
use hivemind_runtime::enroll::{EnrollError, JoinToken};
use hivemind_runtime::{Seed, resolve_concurrently};

use crate::roles::VOTER_ROLE;

/// The members that a new host asks for admission: those in its token, and its seeds.
#[derive(Debug)]
pub struct Contacts {
    /// The token, with the addresses of the seeds.
    pub token: JoinToken,
    /// The addresses whose routes show the address of this host, best first.
    pub peers: Vec<SocketAddr>,
    /// A message for each seed whose name has no address.
    pub unresolved: Vec<String>,
}

impl Contacts {
    /// Resolves the DNS names among the seeds.
    pub async fn resolve(token: JoinToken, seeds: &[Seed]) -> Self {
        let mut results = resolve_concurrently(seeds).join_all().await;
        results.sort_unstable_by_key(|(index, _)| *index);
        let mut addresses = Vec::new();
        let mut unresolved = Vec::new();
        for (index, result) in results {
            match result {
                Ok(found) => addresses.extend(found),
                Err(error) => {
                    unresolved.push(format!("cannot resolve the seed {}: {error}", seeds[index]))
                }
            }
        }
        // A name may have IPv4 and IPv6 addresses. The token shows which of them the cluster uses.
        addresses.sort_by_cached_key(|seed| {
            token
                .addresses()
                .iter()
                .all(|voter| voter.is_ipv4() != seed.is_ipv4())
        });
        // A seed can be the name of this machine, which /etc/hosts often maps to a loopback
        // address.
        let peers = addresses
            .iter()
            .filter(|seed| !seed.ip().is_loopback())
            .chain(token.addresses())
            .copied()
            .collect();
        Contacts {
            token: token.with_seeds(addresses),
            peers,
            unresolved,
        }
    }
}

/// Whether the token lacks the default role of voters. A voter that has not asked for that role
/// then joins without it.
pub fn lacks_voter_role(error: &EnrollError) -> bool {
    matches!(error, EnrollError::Refused(Refusal::RoleNotAdmitted { role }) if role.as_str() == VOTER_ROLE)
}
