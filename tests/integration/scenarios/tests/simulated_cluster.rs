//! Runs every scenario in virtual time with several seeds, with and without network faults.

use hivemind_sim::dialer::TransportLimits;
use hivemind_sim::fault_profile::FaultLevel;
use hivemind_tests::simulated_cluster::{SimulatedCluster, SimulatedClusterOptions};
use hivemind_tests::{for_each_scenario, scenarios};
use hivemind_transport::TransportSettings;

/// Number of seeds per scenario and fault level. A failure prints its seed.
/// `cargo run -p hivemind-tests --bin scenario -- NAME SEED FAULTS` repeats it.
const SEEDS: u64 = 5;

macro_rules! simulated {
    ($($scenario:ident),* $(,)?) => {
        $(
            #[test]
            fn $scenario() {
                for faults in [FaultLevel::None, FaultLevel::Lan] {
                    for seed in 1..=SEEDS {
                        scenarios::$scenario::<SimulatedCluster>(SimulatedClusterOptions::new(seed, faults));
                    }
                }
            }
        )*
    };
}

for_each_scenario!(simulated);

#[test]
fn simulated_nodes_have_the_limits_of_the_real_transport() {
    let limits = TransportLimits::default();
    let real = TransportSettings::default();
    assert_eq!(
        (
            limits.max_connections,
            limits.max_handshakes,
            limits.max_dials
        ),
        (real.max_connections, real.max_handshakes, real.max_dials)
    );
    assert_eq!(
        (limits.backoff_initial, limits.backoff_max),
        (real.backoff_initial, real.backoff_max)
    );
    assert_eq!(limits.backlog_frames, real.backlog_frames);
}
