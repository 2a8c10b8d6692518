//! How many members follow the log of the control plane.
//!
//! Five voters survive two failures, and more would slow down each write. But five can be worse
//! than three: with three hosts in one site and one in each of two others, three voters survive the
//! loss of any site, and five do not.

use std::collections::BTreeMap;

use hivemind_types::settings::ControlSettings;
use hivemind_types::wire::command::VoterOverride;
use hivemind_types::wire::feature::V0_2_0;

use crate::control::state::ReplicatedState;

const MAX_MEMBERS: usize = 5;
/// Five voters survive the loss of a site that has this many of them.
const MAX_VOTES_PER_SITE: usize = MAX_MEMBERS / 2;
/// With fewer sites, one of them always has a majority.
const MIN_INDEPENDENT_SITES: usize = 3;

/// The maximum number of voters and learners, without those that an operator has added.
pub(in crate::control) fn max_members(
    state: &ReplicatedState,
    settings: &ControlSettings,
) -> usize {
    // Without the feature, the next leader may run 0.1.5, and would take the further votes again.
    let may_grow = settings.voters.is_none() && state.cluster_state.has_feature(V0_2_0);
    if may_grow && !would_depend_on_a_site(state) {
        MAX_MEMBERS
    } else {
        settings.min_voters()
    }
}

/// Whether three voters can survive the loss of any site, but five cannot.
fn would_depend_on_a_site(state: &ReplicatedState) -> bool {
    let cluster_state = &state.cluster_state;
    let mut candidates_by_site = BTreeMap::<_, usize>::new();
    for node in cluster_state.eligible() {
        if state.voters.override_of(node, cluster_state) != Some(VoterOverride::Never) {
            *candidates_by_site
                .entry(cluster_state.site_of(node))
                .or_default() += 1;
        }
    }
    let safe_votes: usize = candidates_by_site
        .values()
        .map(|candidates| MAX_VOTES_PER_SITE.min(*candidates))
        .sum();
    candidates_by_site.len() >= MIN_INDEPENDENT_SITES && safe_votes < MAX_MEMBERS
}
