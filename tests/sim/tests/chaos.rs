//! Runs many seeds of the scenarios with faults, each with its own cluster and all checkers.
//!
//! For more seeds, use `benches/fresh-seeds`. A failure prints the command that replays it.

use std::collections::BTreeSet;
use std::ops::Range;
use std::time::Duration;

use hivemind_sim::fault_profile::FaultLevel;
use hivemind_sim::incidents::{Incident, IncidentCounts};
use hivemind_sim::parallel_runs::run_all;
use hivemind_sim::scenario::{RunResult, Scenario, SimRunOptions, run};
use hivemind_types::testing::seeds::{seeds, share};

/// Seeds of `chaos`.
const SEEDS: u64 = 100;
/// Some of them that have found a fault. They always run.
const SEEDS_OF_FORMER_FAULTS: [u64; 3] = [77, 83, 87];
/// Seeds of `overload`. They cost more.
const OVERLOAD_SEEDS: u64 = 12;
/// Seeds of `gray-failure`.
const GRAY_FAILURE_SEEDS: u64 = 16;
/// Seeds of `recovery`. Each runs twice.
const RECOVERY_SEEDS: u64 = 20;
/// Seeds of `region`.
const REGION_SEEDS: u64 = 30;
const REGION_SEEDS_WITH_FAULTS: u64 = 10;
/// A new voter leaves the cluster before it has replaced a former one, and a third loses its log.
const INTERRUPTED_REPLACEMENT_SEED: Range<u64> = 370..371;
/// Seeds of `runs`.
const RUNS_SEEDS: u64 = 30;
/// Seeds of `old-disk`.
const OLD_DISK_SEEDS: u64 = 40;
/// Seeds of `damaged-copy`.
const DAMAGED_COPY_SEEDS: u64 = 10;
/// Seeds of `damaged-files`.
const DAMAGED_FILES_SEEDS: u64 = 20;
/// Seeds of `sick-disks` and of `differing-copies`. A third of them has each fault once.
const SICK_VOTER_SEEDS: u64 = 15;
/// Virtual duration of the chaos of each seed.
const CHAOS_DURATION: Duration = Duration::from_secs(12);
/// Smallest number of incidents over all seeds. Chaos in which nothing happened proves nothing.
const REQUIRED_INCIDENTS: [(Incident, u64); 22] = [
    (Incident::LeaderChange, 50),
    (Incident::Partition, 50),
    (Incident::HeldLink, 100),
    (Incident::SlowLink, 25),
    (Incident::TornWrite, 25),
    (Incident::EpochAdvance, 20),
    (Incident::Split, 20),
    (Incident::Merge, 10),
    (Incident::Resume, 20),
    (Incident::Fenced, 20),
    (Incident::VoterReplacement, 10),
    (Incident::Crash, 250),
    (Incident::UnsyncedLoss, 50),
    (Incident::LostDisk, 25),
    (Incident::RestoredDisk, 10),
    (Incident::FullDisk, 10),
    (Incident::ImpairedDisk, 10),
    (Incident::SlowProcess, 25),
    (Incident::ClockJump, 10),
    (Incident::ForgedFrame, 50),
    (Incident::ForgeryRejected, 10),
    (Incident::Flood, 10),
];

/// The seeds of a test that expects each of several incidents. A tenth would lack some of them.
fn seeds_for_each_incident(all: u64) -> Range<u64> {
    0..share(all).max(all.div_ceil(3))
}

fn options(seed: u64) -> SimRunOptions {
    let scenario = Scenario::Chaos;
    SimRunOptions {
        nodes: scenario.nodes(seed),
        seed,
        duration: Some(CHAOS_DURATION),
        scenario,
        faults: FaultLevel::Chaos,
    }
}

fn describe_failure(result: &RunResult) -> Option<String> {
    let (violation, lines) = result.violation.as_ref()?;
    Some(format!(
        "{violation}\n  {}\nreplay it with:\n  {}\n",
        lines.join("\n  "),
        result.options.replay_command()
    ))
}

fn assert_clean(results: &[RunResult]) {
    let failures: Vec<String> = results.iter().filter_map(describe_failure).collect();
    assert!(
        failures.is_empty(),
        "{} of {} seeds failed:\n{}",
        failures.len(),
        results.len(),
        failures.join("\n")
    );
}

/// Runs seeds of a scenario with no other faults than its own.
fn run_seeds(scenario: Scenario, seeds: Range<u64>) -> Vec<RunResult> {
    run_all(seeds.map(|seed| SimRunOptions {
        nodes: scenario.nodes(seed),
        seed,
        duration: None,
        scenario,
        faults: FaultLevel::None,
    }))
}

/// Runs seeds of a scenario with slow disks, lost and held packets, and paused leaders too.
fn run_seeds_with_faults(scenario: Scenario, seeds: Range<u64>) -> Vec<RunResult> {
    run_all(seeds.map(|seed| SimRunOptions {
        nodes: scenario.nodes(seed),
        seed,
        duration: None,
        scenario,
        faults: FaultLevel::Chaos,
    }))
}

#[test]
fn the_cluster_recovers_from_chaos_without_a_violation() {
    let chosen: BTreeSet<u64> = seeds(SEEDS).chain(SEEDS_OF_FORMER_FAULTS).collect();
    let results = run_all(chosen.into_iter().map(options));
    let mut sum = IncidentCounts::default();
    results
        .iter()
        .for_each(|result| sum.merge(&result.incidents));
    let all: Vec<String> = sum
        .nonzero()
        .map(|(incident, count)| format!("{count} {}", incident.title()))
        .collect();
    eprintln!("{} seeds: {}", results.len(), all.join(", "));
    assert_clean(&results);
    let rare: Vec<_> = REQUIRED_INCIDENTS
        .into_iter()
        .filter(|(incident, min)| sum.of(*incident) < share(*min))
        .collect();
    assert!(
        rare.is_empty(),
        "too few incidents: {rare:?} are not reached by {}",
        all.join(", ")
    );
}

#[test]
fn the_same_seed_gives_the_same_run() {
    let trace = |seed| run(options(seed), &mut |_| {}).trace;
    assert_eq!(trace(3), trace(3));
    assert_ne!(trace(3), trace(4));
}

#[test]
fn no_running_member_is_evicted_on_overloaded_cores() {
    let results = run_seeds(Scenario::Overload, seeds(OVERLOAD_SEEDS));
    assert_clean(&results);
}

#[test]
fn the_cluster_continues_after_each_loss_of_the_majority() {
    let mut results = run_seeds(Scenario::Recovery, seeds(RECOVERY_SEEDS));
    // Slow disks and late packets cause more races with the new generation.
    let with_faults = |seed| SimRunOptions {
        nodes: 14,
        seed,
        duration: None,
        scenario: Scenario::Recovery,
        faults: FaultLevel::Chaos,
    };
    results.extend(run_all(seeds(RECOVERY_SEEDS).map(with_faults)));
    assert_clean(&results);
    assert!(
        results
            .iter()
            .all(|result| result.incidents.of(Incident::Recovery) == 3)
    );
}

#[test]
fn no_change_is_lost_if_a_voter_starts_from_an_old_disk_before_the_leader_crashes() {
    let mut results = run_seeds(Scenario::OldDisk, seeds(OLD_DISK_SEEDS));
    // Now an acknowledgment is often still on its way when the disk is restored.
    results.extend(run_seeds_with_faults(
        Scenario::OldDisk,
        seeds(OLD_DISK_SEEDS),
    ));
    assert_clean(&results);
    assert!(
        results
            .iter()
            .map(|result| result.incidents.of(Incident::RestoredDisk))
            .sum::<u64>()
            > seeds(OLD_DISK_SEEDS).end
    );
}

#[test]
fn a_short_pause_changes_nothing_and_a_long_one_ends_sessions_and_moves_votes() {
    assert_clean(&run_seeds(Scenario::Pauses, seeds(12)));
}

#[test]
fn ephemeral_hosts_follow_each_other_and_inherit_no_runs() {
    assert_clean(&run_seeds(Scenario::Ephemeral, seeds(3)));
    assert_clean(&run_seeds_with_faults(
        Scenario::Ephemeral,
        3..3 + seeds(3).end,
    ));
}

#[test]
fn a_region_continues_without_a_restart_when_its_logs_work_again() {
    let results = run_seeds(Scenario::FailingLogs, seeds(12));
    assert_clean(&results);
    assert!(
        results
            .iter()
            .all(|result| result.incidents.of(Incident::ImpairedDisk) > 0
                && result.incidents.of(Incident::Crash) == 0)
    );
}

#[test]
fn a_voter_that_lost_one_log_gets_a_new_copy_and_no_change_is_lost() {
    let options = |seed, faults| SimRunOptions {
        nodes: 14,
        seed,
        duration: None,
        scenario: Scenario::DamagedCopy,
        faults,
    };
    let results = run_all(seeds(DAMAGED_COPY_SEEDS).flat_map(|seed| {
        [FaultLevel::None, FaultLevel::Chaos].map(|faults| options(seed, faults))
    }));
    assert_clean(&results);
    assert!(
        results
            .iter()
            .map(|result| result.incidents.of(Incident::LostDisk))
            .sum::<u64>()
            > 2 * seeds(DAMAGED_COPY_SEEDS).end
    );
}

#[test]
fn all_copies_become_whole_and_equal_after_faults_of_files_on_all_voters() {
    let results = run_seeds_with_faults(
        Scenario::DamagedFiles,
        seeds_for_each_incident(DAMAGED_FILES_SEEDS),
    );
    assert_clean(&results);
    for incident in [
        Incident::DamagedFile,
        Incident::Stall,
        Incident::Shortcut,
        Incident::EarlyEntry,
        Incident::CatchUp,
        Incident::Salvage,
    ] {
        assert!(
            results
                .iter()
                .any(|result| result.incidents.of(incident) > 0),
            "there were no {}",
            incident.title()
        );
    }
}

#[test]
fn sick_disks_of_a_minority_cause_no_wrong_answer_and_stop_no_lock() {
    let results = run_seeds_with_faults(
        Scenario::SickDisks,
        seeds_for_each_incident(SICK_VOTER_SEEDS),
    );
    assert_clean(&results);
    for incident in [
        Incident::MisplacedBlock,
        Incident::LowDisk,
        Incident::LostLogEnd,
        Incident::RestoredDisk,
    ] {
        assert!(
            results
                .iter()
                .any(|result| result.incidents.of(incident) > 0),
            "there were no {}",
            incident.title()
        );
    }
}

#[test]
fn copies_that_a_bug_has_changed_are_found_and_repaired() {
    let results = run_seeds_with_faults(
        Scenario::DifferingCopies,
        seeds_for_each_incident(SICK_VOTER_SEEDS),
    );
    assert_clean(&results);
    let found: u64 = results
        .iter()
        .map(|result| result.incidents.of(Incident::FoundDifference))
        .sum();
    assert!(
        2 * found > results.len() as u64,
        "only {found} differences were found"
    );
}

#[test]
fn a_state_machine_keeps_its_commands_through_faults_a_second_version_and_recoveries() {
    assert_clean(&run_seeds_with_faults(Scenario::StateMachine, seeds(9)));
}

#[test]
fn large_writes_and_reads_cross_slow_links_once_and_small_requests_pass_them() {
    assert_clean(&run_seeds(Scenario::SlowLinks, seeds(12)));
    // A distant leader loses a heartbeat during the transfer.
    assert_clean(&run_seeds(Scenario::SlowLinks, 45_000_025..45_000_026));
}

#[test]
fn watchers_see_every_change_although_the_leader_crashes_50_times() {
    let results = run_seeds(Scenario::Watchers, 0..1);
    assert_clean(&results);
    let checked = results[0].checked_region_replies;
    assert!(checked > 100_000, "only {checked} answers were checked");
}

#[test]
fn a_region_of_its_own_hosts_loses_nothing_and_leaves_no_reader_waiting() {
    let mut results = run_seeds(Scenario::Region, seeds(REGION_SEEDS));
    results.extend(run_seeds_with_faults(
        Scenario::Region,
        seeds(REGION_SEEDS_WITH_FAULTS),
    ));
    results.extend(run_seeds_with_faults(
        Scenario::Region,
        INTERRUPTED_REPLACEMENT_SEED,
    ));
    assert_clean(&results);
    let checked: u64 = results
        .iter()
        .map(|result| result.checked_region_replies)
        .sum();
    assert!(
        checked > share(100_000),
        "only {checked} answers were checked"
    );
}

#[test]
fn members_get_answers_while_one_voter_is_impaired() {
    let results = run_seeds(Scenario::GrayFailure, seeds(GRAY_FAILURE_SEEDS));
    assert_clean(&results);
    let checked: u64 = results.iter().map(|result| result.checked_requests).sum();
    assert!(
        checked > share(10_000),
        "only {checked} requests were checked"
    );
}

#[test]
fn each_command_starts_at_most_once_and_each_state_is_true_under_all_faults() {
    let results = run_all(seeds(RUNS_SEEDS).map(|seed| SimRunOptions {
        nodes: 24,
        duration: None,
        scenario: Scenario::Runs,
        ..options(seed)
    }));
    assert_clean(&results);
    for state in ["done", "refused", "cancelled", "expired", "interrupted"] {
        assert!(
            results
                .iter()
                .any(|result| result.run_targets.contains_key(state)),
            "no target was {state}"
        );
    }
}

#[test]
fn the_leader_sends_few_messages_for_a_run_on_many_hosts() {
    let options = SimRunOptions {
        nodes: 1_000,
        seed: 1,
        duration: Some(Duration::from_secs(1)),
        scenario: Scenario::LargeRun,
        faults: FaultLevel::None,
    };
    let result = run(options, &mut |_| {});
    assert!(
        result.violation.is_none() && result.run_targets["done"] == 1_000,
        "{:?}",
        result.violation
    );
    assert!(
        result.run_messages < 200,
        "{} messages",
        result.run_messages
    );
}
