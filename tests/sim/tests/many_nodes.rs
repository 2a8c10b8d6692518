//! Small runs of the scenarios for clusters of 10,000 nodes. All times are virtual.

use std::time::Duration;

use hivemind_sim::fault_profile::FaultLevel;
use hivemind_sim::incidents::Incident;
use hivemind_sim::latency_samples::LatencyMetric;
use hivemind_sim::scenario::{RunResult, Scenario, SimRunOptions, run};

fn passing(scenario: Scenario, nodes: u32, seconds: Option<u64>) -> RunResult {
    passing_with_seed(scenario, nodes, seconds, 1)
}

fn passing_with_seed(scenario: Scenario, nodes: u32, seconds: Option<u64>, seed: u64) -> RunResult {
    let options = SimRunOptions {
        nodes,
        seed,
        duration: seconds.map(Duration::from_secs),
        scenario,
        faults: FaultLevel::None,
    };
    let result = run(options, &mut |_| {});
    assert_eq!(
        (&result.violation, result.members),
        (&None, nodes as usize),
        "{}",
        options.replay_command()
    );
    result
}

/// The median and the maximum, in milliseconds.
fn millis(result: &RunResult, wanted: LatencyMetric) -> (u128, u128) {
    let (_, found) = result
        .samples
        .distributions()
        .find(|(metric, _)| *metric == wanted)
        .expect("the scenario measures it");
    (found.median.as_millis(), found.max.as_millis())
}

/// The push misses a node now and then, which then pulls the event. So the slowest event of one
/// seed is a matter of luck, and changes with the size of any message.
#[test]
fn an_event_reaches_all_nodes_quickly() {
    let mut slowest = [1, 2, 3, 4, 5].map(|seed| {
        let result = passing_with_seed(Scenario::Event, 100, None, seed);
        let (median, max) = millis(&result, LatencyMetric::EventAppliedByMost);
        assert!(
            median <= 50 && max <= 1_000,
            "seed {seed}: {median} and {max} ms"
        );
        max
    });
    slowest.sort_unstable();
    assert!(slowest[2] <= 500, "{slowest:?}");
}

#[test]
fn all_nodes_can_act_at_once() {
    for (scenario, metric, limit) in [
        (Scenario::MassStart, LatencyMetric::Healthy, 5_000),
        (Scenario::MassJoin, LatencyMetric::Healthy, 5_000),
        (
            Scenario::MassPublish,
            LatencyMetric::AllConfigsActive,
            5_000,
        ),
        (
            Scenario::MassCrash,
            LatencyMetric::AppliedAfter90PercentCrash,
            60_000,
        ),
    ] {
        let took = millis(&passing(scenario, 100, None), metric).1;
        assert!(took <= limit, "{scenario:?}: {took} ms");
    }
}

#[test]
fn in_a_partition_neighborhoods_take_turns_with_reports_and_removals_go_on() {
    let result = passing(Scenario::Halves, 520, Some(45));
    let (_, reports) = result
        .traffic
        .kinds()
        .find(|(kind, _)| kind.to_string() == "membership/failure-report")
        .unwrap();
    assert!(
        reports.messages < 520 * 45 * 5,
        "without turns, each node sends more than six a second: {reports:?}"
    );
    assert!(result.incidents.of(Incident::Leave) >= 32);
    assert!(millis(&result, LatencyMetric::Healthy).1 <= 10_000);
}

#[test]
fn a_dead_rack_leaves_dns_before_it_leaves_the_membership() {
    let result = passing(Scenario::DeadRack, 120, None);
    assert!(millis(&result, LatencyMetric::AllRemovedFromDns).1 <= 15_000);
    assert!(result.incidents.of(Incident::Leave) < 40);
}

#[test]
fn a_false_alarm_takes_no_instance_out_before_its_removal() {
    assert!(
        passing(Scenario::FalseAlarm, 120, None)
            .incidents
            .of(Incident::Leave)
            > 0
    );
}

#[test]
fn only_crashed_hosts_behind_nat_are_removed() {
    assert_eq!(
        passing(Scenario::Nat, 60, None)
            .incidents
            .of(Incident::Leave),
        3
    );
}

#[test]
fn a_crashed_host_is_gone_from_dns_within_three_seconds_at_the_median() {
    assert!(
        millis(
            &passing(Scenario::Crash, 12, None),
            LatencyMetric::RemovedFromDns
        )
        .0 <= 3_000
    );
}

#[test]
fn sites_and_ships_work_by_themselves_and_no_host_is_removed() {
    let sites = passing(Scenario::Sites, 45, None);
    assert!(millis(&sites, LatencyMetric::RemovedFromDns).1 <= 5_000);
    let voyage = passing(Scenario::Voyage, 8, None);
    assert!(voyage.incidents.of(Incident::EpochAdvance) > 0);
    assert_eq!(
        [sites, voyage].map(|result| result.incidents.of(Incident::Leave)),
        [0, 0]
    );
}

#[test]
fn a_ship_stays_within_its_budget_beside_a_busy_fleet() {
    let scenario = Scenario::BusyFleet;
    let options = SimRunOptions {
        nodes: scenario.nodes(1),
        seed: 1,
        duration: None,
        scenario,
        faults: FaultLevel::None,
    };
    assert_eq!(
        run(options, &mut |_| {}).violation,
        None,
        "{}",
        options.replay_command()
    );
}

#[test]
fn large_events_cross_a_link_that_comes_and_goes() {
    let scenario = Scenario::Pieces;
    let options = SimRunOptions {
        nodes: scenario.nodes(1),
        seed: 1,
        duration: None,
        scenario,
        faults: FaultLevel::None,
    };
    assert_eq!(
        run(options, &mut |_| {}).violation,
        None,
        "{}",
        options.replay_command()
    );
}
