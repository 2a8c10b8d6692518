//! Decides which machine founds a cluster, if all start from one template with one bootstrap token.
//!
//! No Raft group exists yet, and a machine cannot tell its first start from one after a lost disk.
//! So the decision is unanimous. Each machine repeatedly asks all *seeds* for their [`SeedStatus`],
//! and passes the responses to [`next_step`]:
//!
//! 1. A seed that has heard from all seeds makes a *promise*: it names the key of the founder. That
//!    is the key in the promises of the others. Without any, the lowest address founds.
//! 2. The founder creates the cluster when all seeds have promised that to its key.
//!
//! The driver has three duties. It accepts only responses from holders of the token. It stores a
//! promise before it reports it. And a machine that has been in a cluster reports no status.
//!
//! Then a token founds at most one cluster while any seed keeps its disk. A founder that loses its
//! disk loses its key, so a second cluster needs a promise of each seed to another key. The seed
//! with the disk makes no second promise.

use std::collections::{BTreeMap, BTreeSet};
use std::net::SocketAddr;

use hivemind_types::ids::{NodeName, PublicKey};
use serde::{Deserialize, Serialize};
use thiserror::Error;

/// What a machine with a bootstrap token says about itself until it is in a cluster.
#[derive(Clone, Debug, PartialEq, Eq, Serialize, Deserialize)]
pub struct SeedStatus {
    /// The key in its data directory.
    pub key: PublicKey,
    /// The name that it will have as a member.
    pub name: NodeName,
    /// The addresses of the seeds in its settings.
    pub seeds: BTreeSet<SocketAddr>,
    /// The key of the founder to which it has agreed.
    pub promise: Option<PublicKey>,
}

/// What a machine must do next.
#[derive(Clone, Debug, PartialEq, Eq)]
pub enum Step {
    /// Store a promise to the founder with this key, and report it from then on.
    Promise(PublicKey),
    /// Create the cluster, and admit these other seeds as voters.
    Found(BTreeMap<PublicKey, NodeName>),
}

/// Why a machine can do nothing now. It asks the seeds again.
#[derive(Clone, Debug, PartialEq, Eq, Error)]
pub enum Obstacle {
    /// The settings have another number of seeds than the token.
    #[error(
        "the token founds a cluster with {expected} voters, but `seeds` gives {found} addresses; list exactly one address of each voter"
    )]
    SeedCount {
        /// The number in the token.
        expected: usize,
        /// The number of addresses.
        found: usize,
    },
    /// A seed has not responded.
    #[error(
        "the seed {0} does not respond; start it with the same token, and check that its UDP port is reachable"
    )]
    Silent(SocketAddr),
    /// A seed has other seeds.
    #[error("the seed {0} has other `seeds`; give all machines the same list")]
    OtherSeeds(SocketAddr),
    /// Two seeds have one name or one key.
    #[error(
        "the seeds {0} and {1} are the same machine, or have the same name; list each voter once, and give it a name of its own"
    )]
    Duplicate(SocketAddr, SocketAddr),
    /// The promises differ, or name a key that no seed has.
    #[error(
        "the seeds have agreed on a founder that has lost its data directory, or is no longer a seed; it may have founded a cluster, so this token founds no other. For a new cluster, give all machines a new bootstrap token"
    )]
    FounderLost,
    /// Nothing is wrong, but other machines must act first.
    #[error("all seeds respond, and the cluster is being founded")]
    Undecided,
}

/// Decides from the responses of one round. `voters` is the number in the token, and `own` has the
/// stored promise of this machine.
///
/// # Errors
/// [`Obstacle`].
pub fn next_step(
    voters: usize,
    own: &SeedStatus,
    responses: &BTreeMap<SocketAddr, SeedStatus>,
) -> Result<Step, Obstacle> {
    let seeds = all_seeds(voters, own, responses)?;
    let promises = seeds.iter().filter_map(|seed| seed.promise);
    let promised: BTreeSet<PublicKey> = promises.chain(own.promise).collect();
    let founder = promised.first().copied().unwrap_or(seeds[0].key);
    let is_seed = |key| seeds.iter().any(|seed| seed.key == key);
    // A missing founder may have created the cluster, so no promise is ever released.
    if promised.len() > 1 || !is_seed(founder) {
        return Err(Obstacle::FounderLost);
    }
    // Other holders of the token only wait for the cluster.
    if !is_seed(own.key) {
        return Err(Obstacle::Undecided);
    }
    if own.promise.is_none() {
        return Ok(Step::Promise(founder));
    }
    if founder != own.key || seeds.iter().any(|seed| seed.promise.is_none()) {
        return Err(Obstacle::Undecided);
    }
    let others = seeds.into_iter().filter(|seed| seed.key != own.key);
    Ok(Step::Found(
        others.map(|seed| (seed.key, seed.name.clone())).collect(),
    ))
}

/// The status of each seed, in the order of their addresses. There is at least one.
fn all_seeds<'a>(
    voters: usize,
    own: &SeedStatus,
    responses: &'a BTreeMap<SocketAddr, SeedStatus>,
) -> Result<Vec<&'a SeedStatus>, Obstacle> {
    if own.seeds.len() != voters || voters == 0 {
        return Err(Obstacle::SeedCount {
            expected: voters,
            found: own.seeds.len(),
        });
    }
    let mut seeds: Vec<(SocketAddr, &SeedStatus)> = Vec::new();
    for &address in &own.seeds {
        let seed = responses.get(&address).ok_or(Obstacle::Silent(address))?;
        if seed.seeds != own.seeds {
            return Err(Obstacle::OtherSeeds(address));
        }
        let is_same = |other: &SeedStatus| other.key == seed.key || other.name == seed.name;
        if let Some((first, _)) = seeds.iter().find(|(_, other)| is_same(other)) {
            return Err(Obstacle::Duplicate(*first, address));
        }
        seeds.push((address, seed));
    }
    Ok(seeds.into_iter().map(|(_, seed)| seed).collect())
}

#[cfg(test)]
mod tests {
    use super::*;

    fn address(number: u8) -> SocketAddr {
        SocketAddr::from(([192, 0, 2, number], 6550))
    }

    fn key(number: u8) -> PublicKey {
        PublicKey([number; 32])
    }

    fn status(number: u8, promise: Option<u8>) -> SeedStatus {
        SeedStatus {
            key: key(number),
            name: NodeName::new(&format!("n{number}")).unwrap(),
            seeds: [1, 2, 3].map(address).into(),
            promise: promise.map(key),
        }
    }

    fn decide(own: &SeedStatus, seeds: &[SeedStatus]) -> Result<Step, Obstacle> {
        let responses = (1..).map(address).zip(seeds.iter().cloned()).collect();
        next_step(3, own, &responses)
    }

    #[test]
    fn only_the_promised_seed_founds_and_only_after_all_promises() {
        let fresh = [1, 2, 3].map(|number| status(number, None));
        assert_eq!(decide(&fresh[2], &fresh), Ok(Step::Promise(key(1))));
        assert_eq!(decide(&status(4, None), &fresh), Err(Obstacle::Undecided));

        // The addresses may have changed since the first promise.
        let mut seeds = [status(1, None), status(2, Some(2)), status(3, Some(2))];
        assert_eq!(decide(&seeds[0], &seeds), Ok(Step::Promise(key(2))));
        assert_eq!(decide(&seeds[1], &seeds), Err(Obstacle::Undecided));
        seeds[0].promise = Some(key(2));
        assert_eq!(decide(&seeds[0], &seeds), Err(Obstacle::Undecided));
        let others = [&seeds[0], &seeds[2]].map(|seed| (seed.key, seed.name.clone()));
        assert_eq!(decide(&seeds[1], &seeds), Ok(Step::Found(others.into())));
    }

    #[test]
    fn each_mistake_in_the_template_is_named_and_founds_nothing() {
        let [one, two, three] = [1, 2, 3].map(|number| status(number, None));
        let with_third = |third| decide(&one, &[one.clone(), two.clone(), third]);
        let more_seeds = SeedStatus {
            seeds: [1, 2, 3, 4].map(address).into(),
            ..three.clone()
        };
        let same_name = SeedStatus {
            name: two.name.clone(),
            ..three
        };
        let count = Obstacle::SeedCount {
            expected: 3,
            found: 4,
        };
        assert_eq!(decide(&more_seeds, &[]), Err(count));
        assert_eq!(
            decide(&one, &[one.clone(), two.clone()]),
            Err(Obstacle::Silent(address(3)))
        );
        assert_eq!(
            with_third(more_seeds),
            Err(Obstacle::OtherSeeds(address(3)))
        );
        assert_eq!(
            with_third(same_name),
            Err(Obstacle::Duplicate(address(2), address(3)))
        );
        assert_eq!(with_third(status(3, Some(9))), Err(Obstacle::FounderLost));
    }
}
