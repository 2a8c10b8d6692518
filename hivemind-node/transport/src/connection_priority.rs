//! Decides which connection is closed if a node has too many.

use std::fmt;
use std::sync::OnceLock;
use std::time::Duration;

use hivemind_core::ids::PublicKey;

/// Time without frames after which a connection counts as idle. So a node with 512 connections can
/// accept about 1,000 new ones a second.
const MIN_IDLE_TIME: Duration = Duration::from_millis(500);

/// How important a connection to a peer is, lowest priority first.
#[derive(Clone, Copy, Debug, Default, PartialEq, Eq, PartialOrd, Ord)]
pub enum PeerPriority {
    /// The peer has a valid certificate, but is not a known member. It may be about to join.
    #[default]
    Unknown,
    /// A member of another neighborhood.
    Member,
    /// A neighbor or a voter. Without the connection, one of the two nodes would consider the other
    /// one as failed.
    Essential,
    /// A member behind NAT. This node could not open the connection again, so it is never closed,
    /// and does not count for the limit.
    BehindNat,
}

type PriorityFunction = dyn Fn(&PublicKey) -> PeerPriority + Send + Sync;

/// The function that returns the priority of each peer. Until it is set, all peers have the same
/// priority.
#[derive(Default)]
pub(super) struct PeerPriorities(OnceLock<Box<PriorityFunction>>);

impl PeerPriorities {
    /// Sets the function. Only the first call has an effect.
    pub(super) fn set(
        &self,
        priority_of: impl Fn(&PublicKey) -> PeerPriority + Send + Sync + 'static,
    ) {
        self.0.get_or_init(|| Box::new(priority_of));
    }

    pub(super) fn of(&self, peer: &PublicKey) -> PeerPriority {
        self.0
            .get()
            .map(|priority_of| priority_of(peer))
            .unwrap_or_default()
    }
}

impl fmt::Debug for PeerPriorities {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        f.debug_tuple("PeerPriorities")
            .field(&self.0.get().is_some())
            .finish()
    }
}

/// Returns the connection to close for a new one, or `None` if the new one must be refused.
///
/// An idle connection that is not essential gives way to any peer. Otherwise, no node could join a
/// voter that has talked to many members. An active connection is closed only for a higher
/// priority.
pub(super) fn connection_to_close<C>(
    connections: impl Iterator<Item = (PeerPriority, Duration, C)>,
    new_priority: PeerPriority,
) -> Option<C> {
    let highest_idle = new_priority.clamp(PeerPriority::Member, PeerPriority::Essential);
    let closable = connections.filter(|(priority, idle, _)| {
        *priority < new_priority || (*priority <= highest_idle && *idle >= MIN_IDLE_TIME)
    });
    let first = closable.min_by_key(|(priority, idle, _)| {
        (
            *priority == PeerPriority::Essential,
            *idle < MIN_IDLE_TIME,
            *priority,
            std::cmp::Reverse(*idle),
        )
    });
    first.map(|(.., connection)| connection)
}

#[cfg(test)]
mod tests {
    use super::PeerPriority::{Essential, Member, Unknown};
    use super::*;

    fn closed_for(
        new_priority: PeerPriority,
        connections: &[(PeerPriority, u64)],
    ) -> Option<usize> {
        let connections = connections
            .iter()
            .enumerate()
            .map(|(at, &(priority, idle))| (priority, Duration::from_millis(idle), at));
        connection_to_close(connections, new_priority)
    }

    #[test]
    fn idle_unknown_peers_are_closed_first_and_essential_ones_last() {
        assert_eq!(
            closed_for(
                Member,
                &[
                    (Essential, 90_000),
                    (Unknown, 5),
                    (Member, 60_000),
                    (Unknown, 1_007)
                ]
            ),
            Some(3)
        );
        assert_eq!(
            closed_for(
                Member,
                &[(Essential, 90_000), (Member, 2_000), (Member, 60_000)]
            ),
            Some(2)
        );
        assert_eq!(closed_for(Member, &[(Essential, 90_000)]), None);
        assert_eq!(
            closed_for(Essential, &[(Essential, 90_000), (Member, 0)]),
            Some(1)
        );
    }

    #[test]
    fn a_joining_node_takes_the_place_of_an_idle_member_and_keeps_it() {
        assert_eq!(
            closed_for(
                Unknown,
                &[(Essential, 90_000), (Member, 5), (Member, 1_000)]
            ),
            Some(2)
        );
        assert_eq!(
            closed_for(Unknown, &[(Essential, 90_000), (Member, 5)]),
            None
        );
        assert_eq!(
            closed_for(Member, &[(Unknown, 5), (Member, 1_000)]),
            Some(1)
        );
    }

    #[test]
    fn an_active_connection_is_closed_only_for_a_higher_priority() {
        assert_eq!(closed_for(Unknown, &[(Unknown, 499), (Unknown, 0)]), None);
        assert_eq!(
            closed_for(Unknown, &[(Unknown, 500), (Unknown, 0)]),
            Some(0)
        );
        assert_eq!(closed_for(Essential, &[(Unknown, 0)]), Some(0));
        assert_eq!(closed_for(Essential, &[]), None);
    }
}
