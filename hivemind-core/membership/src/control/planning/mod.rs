//! Chooses the voters of the control plane and of regions. The planners only compute the next
//! change; the leader proposes it.

pub(super) mod region_planner;
pub(super) mod vote_count;
mod vote_spread;
pub(super) mod voter_planner;
