//! Short chaos runs without an injected bug have no violation, although the checkers had enough to
//! check.

use hivemind_types::testing::seeds::{seeds, share};

use crate::short_chaos::{self, ShortChaos};

const SEEDS: u64 = 12;

#[test]
fn runs_without_a_bug_have_no_violation_although_much_was_checked() {
    let mut fenced = 0;
    let mut completed = 0;
    let mut region_replies = 0;
    for seed in seeds(SEEDS) {
        let mut run = ShortChaos::new(seed, short_chaos::fast_settings());
        if let Err(violation) = run.run() {
            panic!("seed {seed}: {violation}\n{}", run.recent_trace(&violation));
        }
        fenced += run.world.fenced_frames();
        completed += run.world.linearizability().completed();
        region_replies += run.world.checked_region_replies();
    }
    assert!(
        fenced > share(SEEDS),
        "only {fenced} frames came from below the floor"
    );
    assert!(
        completed > share(SEEDS) * 100,
        "only {completed} client requests were completed"
    );
    assert!(
        region_replies > share(SEEDS) * 500,
        "only {region_replies} replies of the region were checked"
    );
}
