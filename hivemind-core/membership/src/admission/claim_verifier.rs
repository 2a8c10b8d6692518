//! Decides whether to believe what other nodes claim about this node's membership.
//!
//! A malicious member must not be able to stop a node, make a voter discard its Raft log, or lead a
//! node into a forged cluster. A claim is therefore accepted if a voter that this node knows makes
//! it: the cluster state lists the keys of the voters, and they decide about memberships anyway. If
//! another member makes the claim, this node asks the voters.
//!
//! All voters that a node knows may be gone, for example after a long downtime. A node that has
//! lost the leader therefore also accepts a claim that three members make, or that one member has
//! repeated for [`CLAIM_TIMEOUT`] without a contradiction by a voter. A node that seems to have a
//! leader needs both, because any member can forward a forged leader heartbeat. A node that knows
//! no members, because it joins for the first time or lost its cache, trusts every node with a
//! certificate of the cluster.

use std::collections::{BTreeMap, BTreeSet};
use std::net::SocketAddr;
use std::time::Duration;

use hivemind_types::ids::{Digest256, PublicKey};
use hivemind_types::keys;
use hivemind_types::time::Time;

use super::own_membership::{OwnMembership, Phase};
use crate::context::{Context, Recipient, Report};
use crate::protocol::frame::Channel;
use crate::protocol::message::{AdmissionMessage, ClusterSnapshot};
use crate::protocol::node_message::NodeMessage;
use crate::storage::RecoveredVoter;

/// This many members must make a claim if no known voter does.
const REQUIRED_MEMBERS: usize = 3;
/// A claim of a single member may be accepted after this time without a frame from a known voter.
const CLAIM_TIMEOUT: Duration = Duration::from_secs(30);
/// The minimum time between two requests to the voters.
const ASK_INTERVAL: Duration = Duration::from_secs(1);
const MAX_CLAIMS: usize = 16;

#[derive(Clone, Copy, Debug, PartialEq, Eq, PartialOrd, Ord)]
pub(super) enum Claim {
    /// The node is not a member.
    NotAMember,
    /// The events that the node lacks were compacted.
    EventsCompacted,
    /// Another process uses the node's id.
    DuplicateId,
    /// The voters of the cluster have these keys, given as a hash.
    VoterKeys(Digest256),
}

#[derive(Debug)]
struct PendingClaim {
    first_made_at: Time,
    members: BTreeSet<PublicKey>,
}

/// Decides about the claims of other nodes.
#[derive(Debug, Default)]
pub(super) struct ClaimVerifier {
    /// The keys of the voters that admitted this node.
    first_voters: Vec<PublicKey>,
    /// The addresses of the seeds. `None` while no seed is known but some are expected.
    pub(super) seeds: Option<Vec<SocketAddr>>,
    /// The voter that began the generation which this node is about to follow. Until then, the
    /// voters in the node's cluster state have no authority.
    pub(super) recovered_by: Option<RecoveredVoter>,
    claims: BTreeMap<Claim, PendingClaim>,
    asked_at: Option<Time>,
}

impl ClaimVerifier {
    pub(super) fn new(first_voters: Vec<PublicKey>) -> Self {
        ClaimVerifier {
            first_voters,
            ..ClaimVerifier::default()
        }
    }

    /// Adds a claim of `peer`. Returns how many members have made it, and how long ago the first
    /// one did.
    fn add(&mut self, peer: PublicKey, claim: Claim, now: Time) -> (usize, Duration) {
        if let Claim::VoterKeys(_) = claim {
            // Each peer can claim only one set of voters at a time. Otherwise it could displace the
            // claims of others with many invented sets.
            let others = self
                .claims
                .iter_mut()
                .filter(|(other, _)| matches!(other, Claim::VoterKeys(_)) && **other != claim);
            for (_, other) in others {
                other.members.remove(&peer);
            }
            self.claims.retain(|_, pending| !pending.members.is_empty());
        }
        if self.claims.len() >= MAX_CLAIMS && !self.claims.contains_key(&claim) {
            let oldest = self
                .claims
                .iter()
                .min_by_key(|(_, pending)| pending.first_made_at)
                .map(|(&claim, _)| claim);
            oldest.and_then(|claim| self.claims.remove(&claim));
        }
        let pending = self.claims.entry(claim).or_insert_with(|| PendingClaim {
            first_made_at: now,
            members: BTreeSet::new(),
        });
        if pending.members.len() < REQUIRED_MEMBERS {
            pending.members.insert(peer);
        }
        (pending.members.len(), now.since(pending.first_made_at))
    }

    /// A known voter sent a frame. Claims that contradict the voters must be made again.
    pub(super) fn on_voter_frame(&mut self) {
        if self.recovered_by.is_none() {
            self.claims.retain(|claim, _| *claim == Claim::DuplicateId);
        }
    }

    /// The node's membership is confirmed. Removes all claims.
    pub(super) fn clear(&mut self) {
        self.recovered_by = None;
        self.claims.clear();
    }
}

impl ClaimVerifier {
    fn is_recovered_by(&self, key: &PublicKey) -> bool {
        self.recovered_by.is_some_and(|voter| voter.key == *key)
    }

    fn knows_nobody(&self, own: &OwnMembership<'_>) -> bool {
        own.cluster_state.is_none() && self.recovered_by.is_none()
    }

    /// Whether to accept a claim of `peer`. If not, this node asks the voters.
    pub(super) fn verify(
        &mut self,
        peer: PublicKey,
        claim: Claim,
        own: &OwnMembership<'_>,
        ctx: &mut Context<'_>,
    ) -> bool {
        if own.is_known_voter(&peer, ctx) || self.is_recovered_by(&peer) {
            return true;
        }
        if self.knows_nobody(own) {
            return claim != Claim::DuplicateId
                || self.verify_duplicate_without_cluster_state(peer, ctx.now.time);
        }
        let other_members = own.cluster_state.map_or(REQUIRED_MEMBERS, |state| {
            state.member_ids().len().saturating_sub(1)
        });
        let (members, age) = self.add(peer, claim, ctx.now.time);
        let is_accepted = match claim {
            Claim::DuplicateId => members >= REQUIRED_MEMBERS.min(other_members).max(1),
            Claim::NotAMember | Claim::EventsCompacted | Claim::VoterKeys(_) => {
                let has_no_leader = own.phase != Phase::Member || own.is_degraded;
                let enough_members = members >= REQUIRED_MEMBERS;
                let long_enough = age >= CLAIM_TIMEOUT;
                (enough_members && long_enough)
                    || (has_no_leader && (enough_members || long_enough))
            }
        };
        if !is_accepted {
            self.ask_voters(own, ctx);
        }
        is_accepted
    }

    /// Whether to accept that another process uses this id, although this node knows no members.
    /// Other nodes respond only to the later process, so this one would otherwise ask forever.
    fn verify_duplicate_without_cluster_state(&mut self, peer: PublicKey, now: Time) -> bool {
        let (members, age) = self.add(peer, Claim::DuplicateId, now);
        // As long as no seed is known, the number of nodes that could respond is unknown too.
        let could_respond = self.seeds.as_ref().map_or(REQUIRED_MEMBERS, Vec::len);
        members >= REQUIRED_MEMBERS.min(could_respond).max(1) || age >= CLAIM_TIMEOUT
    }

    /// Whether a snapshot belongs to the cluster that this node knows, or that admitted it. If no
    /// known voter signed or sent it, its set of voters is a claim of `peer`.
    pub(super) fn verify_cluster(
        &mut self,
        peer: PublicKey,
        snapshot: &ClusterSnapshot,
        own: &OwnMembership<'_>,
        ctx: &mut Context<'_>,
    ) -> bool {
        let state = &snapshot.cluster_state;
        if !own.follows(state) {
            return false;
        }
        let signer = state
            .member(snapshot.checkpoint.voter)
            .map(|voter| voter.key);
        let is_new = own.position.is_none() && !self.first_voters.is_empty();
        // Later, these voters may have been evicted, so only the current ones count.
        let is_first_voter = |key: &PublicKey| {
            (is_new && self.first_voters.contains(key)) || self.is_recovered_by(key)
        };
        let is_known = is_first_voter(&peer)
            || signer.is_some_and(|key| is_first_voter(&key) || own.is_known_voter(&key, ctx));
        if is_known || (self.knows_nobody(own) && !is_new) {
            return true;
        }
        let keys: BTreeSet<PublicKey> = state
            .voters()
            .filter_map(|node| state.member(node))
            .map(|voter| voter.key)
            .collect();
        let parts: Vec<&[u8]> = keys.iter().map(|key| key.0.as_slice()).collect();
        let claim = Claim::VoterKeys(keys::hash(&parts));
        if is_new {
            // All voters may have been replaced since the enrollment.
            let is_accepted = self.add(peer, claim, ctx.now.time).0 >= REQUIRED_MEMBERS;
            if !is_accepted {
                ctx.report(Report::UntrustedClusterState { peer });
            }
            return is_accepted;
        }
        self.verify(peer, claim, own, ctx)
    }

    /// Asks all known voters and seeds whether this node is still a member. The known voters may
    /// all have new ids or be gone. Limited in rate, because any member can cause it.
    pub(super) fn ask_voters(&mut self, own: &OwnMembership<'_>, ctx: &mut Context<'_>) {
        if self
            .asked_at
            .is_some_and(|asked_at| ctx.now.time.since(asked_at) < ASK_INTERVAL)
        {
            return;
        }
        self.asked_at = Some(ctx.now.time);
        let (Some(cluster_state), Some(position)) = (own.cluster_state, own.position) else {
            return;
        };
        let node = ctx.node;
        let message = NodeMessage::Admission(AdmissionMessage::Resume { position });
        for voter in cluster_state.voters().filter(|voter| *voter != node) {
            ctx.transmit(voter, Channel::Ordered, message.clone());
        }
        let seeds: Vec<SocketAddr> = self
            .seeds
            .iter()
            .flatten()
            .copied()
            .filter(|seed| !own.profile.addresses.contains(seed))
            .collect();
        for seed in ctx.rng.sample(&seeds, REQUIRED_MEMBERS) {
            ctx.transmit_to(Recipient::Address(seed), Channel::Ordered, message.clone());
        }
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn a_member_that_invents_clusters_does_not_displace_the_claims_of_others() {
        let honest = PublicKey([1; 32]);
        let malicious = PublicKey([2; 32]);
        let at = |seconds| Time::from_origin(Duration::from_secs(seconds));
        let voter_keys = |number| Claim::VoterKeys(Digest256([number; 32]));
        let mut verifier = ClaimVerifier::default();
        verifier.add(honest, Claim::NotAMember, at(1));
        verifier.add(honest, voter_keys(0), at(1));
        for number in 1..100 {
            verifier.add(malicious, voter_keys(number), at(2));
        }
        assert_eq!(
            verifier.add(honest, voter_keys(0), at(40)),
            (1, Duration::from_secs(39))
        );
        assert_eq!(
            verifier.add(honest, Claim::NotAMember, at(40)),
            (1, Duration::from_secs(39))
        );
    }
}
