//! The rule by which the cluster and all regions spread their votes over sites.
//!
//! A new vote goes to the site with the fewest. A vote moves to a site that has at least two fewer
//! than its own. The preferred site of the leader gets its first vote before all others. Each move
//! lowers the sum of the costs of all votes, so the moves end.

use hivemind_types::SmallMap;
use hivemind_types::cluster_state::ClusterState;
use hivemind_types::ids::NodeId;

/// The number of votes that a Raft group has in each site. The hosts without a site count as one.
pub(super) struct VoteSpread<'a> {
    state: &'a ClusterState,
    votes: SmallMap<Option<&'a str>, usize>,
    leader_site: Option<&'a str>,
}

/// A voter, and the member that replaces it.
#[derive(Clone, Copy, Debug)]
pub(super) struct VoteMove {
    pub(super) from: NodeId,
    pub(super) to: NodeId,
}

impl<'a> VoteSpread<'a> {
    /// The control plane counts as the region `global`, which has the same voters.
    pub(super) fn new(
        state: &'a ClusterState,
        region: &str,
        voters: impl IntoIterator<Item = NodeId>,
    ) -> Self {
        let mut votes = SmallMap::new();
        for voter in voters {
            *votes.entry(state.site_of(voter)).or_default() += 1;
        }
        VoteSpread {
            state,
            votes,
            leader_site: state.leader_site(region),
        }
    }

    /// The cost of a further vote for `node`. The candidate with the lowest one is the best.
    pub(super) fn cost_of_new(&self, node: NodeId) -> usize {
        self.cost(node, 1)
    }

    /// The cost of the vote that `node` has. The voter with the highest one goes first.
    pub(super) fn cost_of_voter(&self, node: NodeId) -> usize {
        self.cost(node, 0)
    }

    /// The move that improves the spread most. Among equal ones, the last voter goes, and the first
    /// candidate comes.
    pub(super) fn best_move(
        &self,
        voters: impl Iterator<Item = NodeId>,
        candidates: impl Iterator<Item = NodeId>,
    ) -> Option<VoteMove> {
        let from = voters.max_by_key(|node| self.cost_of_voter(*node))?;
        let to = candidates.min_by_key(|node| self.cost_of_new(*node))?;
        (self.cost_of_new(to) < self.cost_of_voter(from)).then_some(VoteMove { from, to })
    }

    /// The nth vote of a site costs n. The first one of the leader's site is free.
    fn cost(&self, node: NodeId, added: usize) -> usize {
        let site = self.state.site_of(node);
        let votes = self.votes.get(&site).copied().unwrap_or_default() + added;
        if votes == 1 && site.is_some() && site == self.leader_site {
            0
        } else {
            votes
        }
    }
}
