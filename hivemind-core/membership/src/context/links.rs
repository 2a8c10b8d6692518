//! What the transport has measured on the connections of this node. Deadlines follow it, so that a
//! slow peer does not count as a failed one.

use std::time::Duration;

pub(crate) use hivemind_raft::Link;
use hivemind_types::Piece;
use hivemind_types::cluster_state::ClusterState;
use hivemind_types::ids::{NodeId, PublicKey};
use hivemind_types::settings::Settings;
use hivemind_types::time::Time;
use hivemind_types::wire::timing::Timing;
use imbl::OrdMap;

use crate::protocol::frame::BULK_BYTES;
use crate::rendezvous_hash::rank;

/// The maximum number of links to remember.
const MAX_LINKS: usize = 16_384;
/// A body above this size, in bytes, would delay the small messages of a slow link.
pub const LARGE_BODY: usize = 8 << 10;

/// The size of a response for a ship, in bytes. A cut of its link wastes an incomplete one, and its
/// hosts ask at the same time.
pub(crate) const SHIP_RESPONSE: usize = Piece::DEFAULT_BYTES as usize;

/// The maximum size of a response of `own` to `peer`, which asks again for the rest.
pub(crate) fn response_limit(
    usual: usize,
    own: NodeId,
    peer: NodeId,
    state: &ClusterState,
) -> usize {
    if state.is_aboard(own) == state.is_aboard(peer) {
        usual
    } else {
        usual.min(SHIP_RESPONSE)
    }
}

/// Whether a chunk of `later` bytes can arrive before an earlier one, because only that takes the
/// channel for large frames.
pub fn may_overtake(later: u64, earlier: u64) -> bool {
    // The request around a chunk is smaller than the smallest chunk.
    later <= BULK_BYTES as u64 && earlier + Piece::MIN_BYTES > BULK_BYTES as u64
}

/// The time between two keepalives of a ship: 25 s by default. Many NATs forget a mapping after 30
/// s.
pub fn ship_keepalive_interval(settings: &Settings) -> Duration {
    settings.membership.keepalive_interval * 5
}

/// The voters in the order in which a host of a ship tries them. Each ship has its own, which
/// spreads the ships. Subscribers come first, because the same connection then carries configs.
pub fn voters_for_ship(state: &ClusterState, own: NodeId) -> Vec<NodeId> {
    let ship = state
        .neighborhood_of(own)
        .map_or(0, |(id, _)| u64::from(id.0));
    let mut voters = rank(ship, state.voters());
    voters.sort_by_key(|voter| {
        (
            state.has_failed(*voter),
            !state
                .member(*voter)
                .is_some_and(|member| member.is_subscriber()),
        )
    });
    voters
}

/// A neighborhood of a site ashore is cut off after three missing keepalives, one review, and the
/// time for which each host may pause.
pub(crate) fn neighborhood_timeout(settings: &Settings) -> Duration {
    settings.membership.keepalive_interval * 3
        + review_interval(settings)
        + Timing::of(settings).down_after
}

/// The time between two searches of the leader for sites that are cut off.
pub(crate) fn review_interval(settings: &Settings) -> Duration {
    settings.membership.keepalive_interval / 2
}

/// The links to all peers. Cheap to clone.
#[derive(Clone, Debug, Default)]
pub struct Links {
    /// By key, because a connection begins before a membership, and can outlast it.
    links: OrdMap<PublicKey, Link>,
    /// The keys of the members whose links were ever slow or busy.
    keys: OrdMap<NodeId, PublicKey>,
    /// On a ship: the voter to which this node keeps its connection, while that works. Requests go
    /// there first.
    pub home_voter: Option<NodeId>,
    /// On a ship: whether the last voter that this node has tried did not respond.
    pub is_uplink_down: bool,
    /// On a ship: the voter that this node tries first after its start, until any has responded or
    /// failed.
    pub first_voter: Option<NodeId>,
}

impl Links {
    /// On a ship: the voter that costs no further connection.
    #[inline]
    pub fn cheapest_voter(&self) -> Option<NodeId> {
        self.home_voter.or(self.first_voter)
    }

    /// The link to a member. One without measurements counts as fast and idle.
    #[inline]
    pub fn get(&self, node: NodeId) -> Link {
        self.keys
            .get(&node)
            .map(|key| self.of_key(key))
            .unwrap_or_default()
    }

    /// Whether the links to all members have always been fast and idle.
    pub(crate) fn is_empty(&self) -> bool {
        self.keys.is_empty()
    }

    pub(crate) fn of_key(&self, key: &PublicKey) -> Link {
        self.links.get(key).copied().unwrap_or_default()
    }

    /// The link for a request that any peer may respond to: the shortest round trip, and the latest
    /// progress.
    pub fn to_any(&self) -> Link {
        let round_trip = self
            .links
            .values()
            .map(|link| link.round_trip)
            .min()
            .unwrap_or_default();
        let progress_at = self
            .links
            .values()
            .filter_map(|link| link.progress_at)
            .max();
        Link {
            round_trip,
            progress_at,
        }
    }

    /// See `MachineInput::Link` in `hivemind-core`.
    pub fn report(&mut self, key: PublicKey, round_trip: Duration, has_progress: bool, now: Time) {
        let progress_at = if has_progress {
            Some(now)
        } else {
            self.of_key(&key).progress_at
        };
        if self.links.len() >= MAX_LINKS && !self.links.contains_key(&key) {
            // The fastest link loses least by the default.
            let fastest = self
                .links
                .iter()
                .min_by_key(|(_, link)| link.round_trip)
                .map(|(key, _)| *key);
            self.links.remove(&fastest.expect("the map is full"));
        }
        self.links.insert(
            key,
            Link {
                round_trip,
                progress_at,
            },
        );
    }

    /// The member `node` has this key.
    pub fn identify(&mut self, node: NodeId, key: PublicKey) {
        let link = self.of_key(&key);
        let is_default = link.round_trip.is_zero() && link.progress_at.is_none();
        if is_default || self.keys.get(&node) == Some(&key) {
            return;
        }
        if self.keys.len() >= MAX_LINKS {
            self.keys = self.keys.without_min().1;
        }
        self.keys.insert(node, key);
    }
}
