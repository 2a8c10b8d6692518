//! Encodes a cluster state in chunks.
//!
//! With 20,000 members, encoding takes so long that a voter would miss messages. The chunks
//! together equal the output of [`codec::encode`].

use std::ops::Bound;

use imbl::OrdMap;
use serde::Serialize;

use super::ClusterState;
use crate::ids::{NeighborhoodId, NodeId};
use crate::wire::access::CredentialId;
use crate::wire::codec;

/// The part of a cluster state that is encoded next.
#[derive(Clone, Copy, Debug, Default, PartialEq, Eq)]
pub enum ClusterStateCursor {
    /// Everything before the members.
    #[default]
    Head,
    /// The members after this one.
    Members(Option<NodeId>),
    /// The neighborhoods after this one.
    Neighborhoods(Option<NeighborhoodId>),
    /// The announced restarts after that of this member.
    Restarting(Option<NodeId>),
    /// Member lists, features, trusted CAs, the recovery, regions, and whether grants are on.
    Listed,
    /// The credentials after this one.
    Credentials(Option<CredentialId>),
}

impl ClusterState {
    /// Encodes about `budget` bytes from the cursor on and appends them to `into`. Returns the next
    /// cursor, or `None` at the end.
    pub fn encode_chunk(
        &self,
        at: ClusterStateCursor,
        budget: usize,
        into: &mut Vec<u8>,
    ) -> Option<ClusterStateCursor> {
        match at {
            ClusterStateCursor::Head => {
                let head = (
                    self.cluster,
                    self.limits,
                    self.scope,
                    self.position,
                    self.floor,
                    &self.member_ids,
                );
                put(&head, into);
                put_length(self.members.len(), into);
                Some(ClusterStateCursor::Members(None))
            }
            ClusterStateCursor::Members(after) => {
                if let Some(last) =
                    put_entries(&self.members, after, budget, into, |(_, member), into| {
                        put(member, into)
                    })
                {
                    return Some(ClusterStateCursor::Members(Some(last)));
                }
                put(&self.neighborhood_count, into);
                put_length(self.neighborhoods.len(), into);
                Some(ClusterStateCursor::Neighborhoods(None))
            }
            ClusterStateCursor::Neighborhoods(after) => {
                if let Some(last) =
                    put_entries(&self.neighborhoods, after, budget, into, |entry, into| {
                        put(&entry, into)
                    })
                {
                    return Some(ClusterStateCursor::Neighborhoods(Some(last)));
                }
                put(&self.raft_members.iter().collect::<Vec<_>>(), into);
                put_length(self.restarting.len(), into);
                Some(ClusterStateCursor::Restarting(None))
            }
            ClusterStateCursor::Restarting(after) => {
                let last = put_entries(&self.restarting, after, budget, into, |entry, into| {
                    put(&entry, into)
                });
                Some(last.map_or(ClusterStateCursor::Listed, |last| {
                    ClusterStateCursor::Restarting(Some(last))
                }))
            }
            ClusterStateCursor::Listed => {
                let listed: Vec<(_, Vec<NodeId>)> = self
                    .listed
                    .iter()
                    .map(|(list, listed)| (list, listed.iter().copied().collect()))
                    .collect();
                put(&listed, into);
                put(&self.features.iter().collect::<Vec<_>>(), into);
                put(&self.trust, into);
                put(&self.recovery_key, into);
                put(&self.recovery, into);
                put(&self.follow_until, into);
                put(&self.encoded_regions(), into);
                put(&self.last_region, into);
                put(&self.are_grants_on, into);
                put_length(self.credentials.active.len(), into);
                Some(ClusterStateCursor::Credentials(None))
            }
            ClusterStateCursor::Credentials(after) => {
                let last = put_entries(
                    &self.credentials.active,
                    after,
                    budget,
                    into,
                    |entry, into| put(&entry, into),
                );
                if last.is_none() && self.keeps_credential_terms() {
                    put(&self.credentials.additions, into);
                }
                if last.is_none() && self.keeps_ties() {
                    put(&(self.timing, &self.ties), into);
                }
                if last.is_none() && self.keeps_absent_hosts() {
                    put(&self.absent, into);
                }
                if last.is_none() && self.keeps_sites() {
                    put(&self.leader_sites, into);
                }
                if last.is_none() && self.has_rules_of_0_1_3() {
                    put(
                        &(&self.state_machines, &self.times_away, &self.datacenters),
                        into,
                    );
                }
                last.map(|last| ClusterStateCursor::Credentials(Some(last)))
            }
        }
    }
}

fn put<T: Serialize + ?Sized>(value: &T, into: &mut Vec<u8>) {
    into.extend(codec::encode(value));
}

fn put_length(length: usize, into: &mut Vec<u8>) {
    put(&(length as u64), into);
}

/// Encodes entries after the key `after` until about `budget` bytes are written. Returns the last
/// key if there are more entries.
pub fn put_entries<K: Ord + Copy, V: Clone>(
    map: &OrdMap<K, V>,
    after: Option<K>,
    budget: usize,
    into: &mut Vec<u8>,
    write: impl Fn((&K, &V), &mut Vec<u8>),
) -> Option<K> {
    let full = into.len().saturating_add(budget);
    let begin = after.map_or(Bound::Unbounded, Bound::Excluded);
    let mut entries = map.range((begin, Bound::Unbounded)).peekable();
    while let Some((key, value)) = entries.next() {
        write((key, value), into);
        if into.len() >= full && entries.peek().is_some() {
            return Some(*key);
        }
    }
    None
}
