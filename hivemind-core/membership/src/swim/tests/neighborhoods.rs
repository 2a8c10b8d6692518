//! Builds clusters with several neighborhoods.

use hivemind_types::cluster_state::ClusterState;
use hivemind_types::ids::NeighborhoodId;
use hivemind_types::wire::event::Event;

use crate::fixture::{apply, bootstrap, id, joined, voter};

/// `count` neighborhoods of `size` members each, in ascending order. The first member of each of
/// the first three is a voter.
pub(super) fn cluster_state_with(count: u64, size: u64) -> ClusterState {
    let mut cluster_state = bootstrap();
    let join = |cluster_state: &mut ClusterState, counter: u64| {
        let index = cluster_state.position().index.next();
        apply(cluster_state, &joined(counter, false, index.0));
    };
    (2..=size).for_each(|counter| join(&mut cluster_state, counter));
    for number in 1..count {
        let newcomers = number * size + 1..=(number + 1) * size;
        newcomers
            .clone()
            .for_each(|counter| join(&mut cluster_state, counter));
        let moved = newcomers.map(id).collect();
        apply(
            &mut cluster_state,
            &Event::Split {
                from: NeighborhoodId(0),
                into: NeighborhoodId(number as u32),
                moved,
            },
        );
    }
    (1..count.min(3)).for_each(|number| apply(&mut cluster_state, &voter(number * size + 1)));
    cluster_state
}
