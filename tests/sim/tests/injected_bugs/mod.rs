//! Each checker finds a bug of its kind. The protocol code runs with one injected bug, through
//! short chaos runs, until a checker finds it.

mod key_clients;
mod key_model;
mod large_writes;

use std::panic::{AssertUnwindSafe, catch_unwind};

use hivemind_core::injected_bug::InjectedBug;
use hivemind_core::rng::Rng;
use hivemind_core::settings::Settings;
use hivemind_sim::checkers::{Invariant, Violation};
use hivemind_sim::fault_profile::FaultLevel;
use hivemind_sim::fenced_writer::FencedWriter;
use hivemind_sim::lease_candidates::LeaseCandidates;
use hivemind_sim::repeating_clients::RepeatingClients;
use hivemind_sim::scenario::{FileFlaw, Scenario, SimRunOptions, run_with, run_with_file_flaw};
use hivemind_sim::session_holders::{Flaw, SessionHolders};
use hivemind_sim::world::World;
use hivemind_types::testing::seeds::{seeds, share};

use crate::short_chaos::{self, ShortChaos};
use key_clients::KeyClients;

/// A bug must be found within this many seeds.
const SEEDS: u64 = 200;
/// The first seed that finds each of the rare bugs. The search starts there to save time. If the
/// protocol changes, it only takes longer.
const KNOWN_SEEDS: &[(InjectedBug, u64)] = &[
    (InjectedBug::AcceptedOlderConfig, 106),
    (InjectedBug::ApplyReadsClock, 6),
    (InjectedBug::AssumedWitness, 16),
    (InjectedBug::ConfigsNotRepaired, 8),
    (InjectedBug::EarlyAcknowledgment, 12),
    (InjectedBug::EndedGroupDeletesCopy, 28),
    (InjectedBug::FilesOfSnapshotRemoved, 3),
    (InjectedBug::ForgetfulVoterStays, 43),
    (InjectedBug::LostEntriesIgnored, 2),
    (InjectedBug::RebootRepeated, 18),
    (InjectedBug::RenumberedBatch, 24),
    (InjectedBug::RepeatedReadContext, 16),
    (InjectedBug::ReplacedVoterDeletesCopy, 1),
    (InjectedBug::ShortVoterStopsWrites, 1),
    (InjectedBug::SingleReporterSuffices, 3),
    (InjectedBug::StuckDiskLeads, 9),
    (InjectedBug::VerdictIgnored, 2),
];

/// All seeds, from the known one on. `--nocapture` shows which one finds the bug.
fn seeds_for(bug: InjectedBug) -> impl Iterator<Item = u64> {
    let first = KNOWN_SEEDS
        .iter()
        .find(|(known, _)| *known == bug)
        .map_or(0, |(_, seed)| *seed);
    (first..SEEDS)
        .chain(0..first)
        .inspect(move |seed| println!("{bug:?}: seed {seed}"))
}

/// Runs seeds until the checker of `invariant` finds the bug. Violations of the invariants in
/// `consequences` may come first in some runs. Any other violation is a failure.
fn assert_found_by(bug: InjectedBug, invariant: Invariant, consequences: &[Invariant]) {
    for seed in seeds_for(bug) {
        let mut run = ShortChaos::new(
            seed,
            Settings {
                injected_bug: Some(bug),
                ..short_chaos::fast_settings()
            },
        );
        match catch_unwind(AssertUnwindSafe(|| run.run())) {
            Ok(Ok(())) => {}
            Ok(Err(violation)) if violation.invariant == invariant => return,
            Ok(Err(violation)) => {
                let is_expected = consequences.contains(&violation.invariant);
                assert!(
                    is_expected,
                    "{bug:?} at seed {seed}: {violation}\n{}",
                    run.recent_trace(&violation)
                );
            }
            Err(_) => panic!("{bug:?} at seed {seed}: a panic"),
        }
    }
    panic!("{bug:?} was not found within {SEEDS} seeds");
}

/// Runs seeds until the bug is found in the region. It may be found elsewhere first in some runs.
fn assert_found_in_region(bug: InjectedBug, invariant: Invariant) {
    for seed in seeds_for(bug) {
        let settings = Settings {
            injected_bug: Some(bug),
            ..short_chaos::fast_settings()
        };
        let violation = ShortChaos::new(seed, settings).run().err();
        if violation.is_some_and(|violation| {
            violation.invariant == invariant && violation.details.starts_with("the region")
        }) {
            return;
        }
    }
    panic!("{bug:?} was not found in the region within {SEEDS} seeds");
}

#[test]
fn a_stale_read_of_a_region_is_found() {
    assert_found_in_region(InjectedBug::StaleRead, Invariant::S7);
}

#[test]
fn an_early_acknowledgment_of_a_region_is_found() {
    assert_found_in_region(InjectedBug::EarlyAcknowledgment, Invariant::S8);
}

#[test]
fn a_query_that_is_answered_without_a_linearizable_read_is_found() {
    assert_found_in_region(InjectedBug::UnconfirmedAnswer, Invariant::S7);
}

#[test]
fn a_watcher_that_misses_a_record_is_found() {
    assert_found_in_region(InjectedBug::SkippedCommand, Invariant::S9);
}

#[test]
fn a_consumer_that_passes_a_record_that_was_not_processed_is_found() {
    assert_found_in_region(InjectedBug::EarlySettlement, Invariant::S9);
}

#[test]
fn a_subject_at_two_readers_is_found() {
    assert_found_in_region(InjectedBug::SharedReaderName, Invariant::S9);
}

#[test]
fn a_batch_that_is_written_twice_is_found() {
    assert_found_in_region(InjectedBug::RenumberedBatch, Invariant::S9);
}

/// The number of seeds whose histories `stateright` checks.
const HISTORY_SEEDS: u64 = 8;

fn run_with_clients(
    seed: u64,
    settings: Settings,
    act: impl FnMut(&mut World) -> Result<(), Violation>,
) -> Result<(), Violation> {
    let mut run = ShortChaos::new(seed, settings);
    run.other_clients = Box::new(act);
    run.run()
}

/// A run whose histories `stateright` checks. Returns their number.
fn run_with_key_clients(seed: u64, are_reads_linearizable: bool) -> Result<u64, Violation> {
    let mut clients = KeyClients::new(
        Rng::new(seed ^ 0x11EA_0000_0000_0000),
        are_reads_linearizable,
    );
    run_with_clients(seed, short_chaos::fast_settings(), |world| {
        clients.act(world)
    })?;
    Ok(clients.checked_keys)
}

#[test]
fn stateright_finds_an_order_of_all_operations_on_a_key() {
    for seed in seeds(HISTORY_SEEDS) {
        let keys = run_with_key_clients(seed, true)
            .unwrap_or_else(|violation| panic!("seed {seed}: {violation}"));
        assert!(keys > 20, "seed {seed}: only {keys} keys were checked");
    }
}

#[test]
fn stateright_finds_no_order_if_reads_are_local() {
    let violation = (0..SEEDS)
        .find_map(|seed| run_with_key_clients(seed, false).err())
        .expect("a read is stale");
    assert!(violation.details.starts_with("stateright"), "{violation}");
}

/// The number of seeds in which no lease may have two holders.
const LEASE_SEEDS: u64 = 8;

/// A run in which clients compete for a lease. Returns how often one has got it.
fn run_with_lease_candidates(seed: u64, settings: Settings) -> Result<u64, Violation> {
    let mut candidates = LeaseCandidates::new(Rng::new(seed ^ 0x1EA5_E000_0000_0000));
    run_with_clients(seed, settings, |world| candidates.act(world))?;
    Ok(candidates.changes())
}

#[test]
fn a_lease_has_one_holder_through_crashes_partitions_and_clock_jumps() {
    let mut changes = 0;
    for seed in seeds(LEASE_SEEDS) {
        changes += run_with_lease_candidates(seed, short_chaos::fast_settings())
            .unwrap_or_else(|violation| panic!("seed {seed}: {violation}"));
    }
    assert!(
        changes > share(LEASE_SEEDS) * 5,
        "only {changes} changes of the holder"
    );
}

#[test]
fn a_former_holder_of_a_lease_writes_only_without_a_fence() {
    const FENCE_SEEDS: u64 = 3;
    let run = |seed: u64, omits_fence| {
        let mut writer = FencedWriter::new(Rng::new(seed ^ 0xFE9C_E000_0000_0000), omits_fence);
        run_with_clients(seed, short_chaos::fast_settings(), |world| {
            writer.act(world)
        })?;
        Ok::<_, Violation>(writer.accepted)
    };
    let accepted: u64 = seeds(FENCE_SEEDS)
        .map(|seed| run(seed, false).unwrap_or_else(|violation| panic!("seed {seed}: {violation}")))
        .sum();
    assert!(accepted > share(FENCE_SEEDS) * 5, "only {accepted} writes");
    let violation = run(0, true).expect_err("it is found");
    assert!(violation.details.contains("former holder"), "{violation}");
}

/// A run in which sessions compete for keys. Returns how often one has got them.
fn run_with_sessions(seed: u64, flaw: Option<Flaw>) -> Result<u64, Violation> {
    let mut holders = SessionHolders::new(Rng::new(seed ^ 0x5E55_0000_0000_0000), flaw);
    run_with_clients(seed, short_chaos::fast_settings(), |world| {
        holders.act(world)
    })?;
    Ok(holders.changes)
}

#[test]
fn one_session_holds_all_its_keys_through_crashes_partitions_and_clock_jumps() {
    let changes: u64 = seeds(LEASE_SEEDS)
        .map(|seed| {
            run_with_sessions(seed, None)
                .unwrap_or_else(|violation| panic!("seed {seed}: {violation}"))
        })
        .sum();
    assert!(
        changes > share(LEASE_SEEDS) * 5,
        "only {changes} changes of the holder"
    );
}

#[test]
fn a_missing_lock_delay_and_half_a_transaction_are_found() {
    for (flaw, text) in [
        (Flaw::NoDelay, "several sessions"),
        (Flaw::HalfTransaction, "different states"),
    ] {
        let violation = (0..LEASE_SEEDS)
            .find_map(|seed| run_with_sessions(seed, Some(flaw)).err())
            .expect("it is found");
        assert!(violation.details.contains(text), "{violation}");
    }
}

/// A run in which clients retry all their transactions. Returns the number of these.
fn run_with_repetitions(seed: u64, changes_keys: bool) -> Result<u64, Violation> {
    let mut clients = RepeatingClients::new(Rng::new(seed ^ 0x4E9E_0000_0000_0000), changes_keys);
    run_with_clients(seed, short_chaos::fast_settings(), |world| {
        clients.act(world)
    })?;
    Ok(clients.finished())
}

#[test]
fn a_repeated_transaction_has_one_effect_through_crashes_partitions_and_clock_jumps() {
    for seed in seeds(LEASE_SEEDS) {
        let finished = run_with_repetitions(seed, false)
            .unwrap_or_else(|violation| panic!("seed {seed}: {violation}"));
        assert!(finished > 10, "seed {seed}: only {finished} transactions");
    }
}

#[test]
fn a_forgotten_idempotency_record_is_found() {
    let violation = run_with_repetitions(0, true).expect_err("it is found");
    assert!(
        violation.details.contains("a repeated transaction"),
        "{violation}"
    );
}

#[test]
fn a_second_holder_of_a_lease_is_found() {
    let settings = Settings {
        injected_bug: Some(InjectedBug::LeaseCountsFromResponse),
        ..short_chaos::fast_settings()
    };
    let found = seeds_for(InjectedBug::LeaseCountsFromResponse)
        .find_map(|seed| run_with_lease_candidates(seed, settings.clone()).err());
    let violation = found.expect("the bug is found");
    assert!(
        violation.invariant == Invariant::S9 && violation.details.contains("several clients"),
        "{violation}"
    );
}

#[test]
fn a_lifetime_that_a_clock_jump_ends_is_found() {
    assert_found_in_region(InjectedBug::ClockJumpEndsLifetimes, Invariant::S9);
}

/// One test per bug, so that they run in parallel: the bug, the invariant that it breaks, and
/// another one that it may break first.
macro_rules! bugs {
    ($($claim:ident: $bug:ident => $invariant:ident $(, after $consequence:ident)*;)+) => {
        $(
            #[test]
            fn $claim() {
                assert_found_by(InjectedBug::$bug, Invariant::$invariant, &[$(Invariant::$consequence),*]);
            }
        )+
    };
}

bugs! {
    a_view_without_announced_restarts_is_found: ViewMissesRestarts => S1;
    // A node that applied a different event acknowledges a position that no other node has. The
    // voters may notice it first.
    an_apply_that_reads_a_clock_is_found: ApplyReadsClock => S2, after S8, after S18;
    a_skipped_event_is_found: SkippedEvent => S3;
    // Two subscribers that each accept the other's version may never agree.
    an_accepted_older_config_is_found: AcceptedOlderConfig => S4, after L1;
    a_host_removed_because_it_is_unreachable_is_found: UnreachableHostRemoved => S5;
    a_down_host_without_its_last_config_is_found: LastConfigsDropped => S16;
    a_report_about_equal_copies_is_found: OtherEffectsCompared => S18;
    an_accepted_frame_from_a_stale_epoch_is_found: AcceptedStaleEpoch => S6;
    a_stale_linearizable_read_is_found: StaleRead => S7;
    an_acknowledgment_before_the_write_is_durable_is_found: EarlyAcknowledgment => S8;
    missing_config_repair_is_found: ConfigsNotRepaired => L1;
    an_eviction_after_a_single_report_is_found: SingleReporterSuffices => L2;
    a_crashed_member_that_is_never_removed_is_found: FailedMembersStay => L2;
    // Subscribers reject the lower version.
    a_repeated_sequence_number_is_found: RepeatedSeq => S9, after L1;
}

/// Runs seeds of a scenario, for bugs that short chaos runs do not reveal. The bug may break any of
/// these invariants first.
fn assert_found_in(scenario: Scenario, bug: InjectedBug, invariants: &[Invariant]) {
    for seed in seeds_for(bug) {
        let options = SimRunOptions {
            nodes: scenario.nodes(seed),
            seed,
            duration: None,
            scenario,
            faults: FaultLevel::None,
        };
        let result = run_with(
            options,
            |settings| settings.injected_bug = Some(bug),
            &mut |_| {},
        );
        if let Some((violation, lines)) = result.violation {
            assert!(
                invariants.contains(&violation.invariant),
                "{bug:?} at seed {seed}: {violation}\n{}",
                lines.join("\n")
            );
            return;
        }
    }
    panic!("{bug:?} was not found within {SEEDS} seeds");
}

#[test]
fn a_transfer_that_skips_a_chunk_or_starts_over_is_found() {
    assert_found_in(
        Scenario::Pieces,
        InjectedBug::UnconfirmedPieceCounts,
        &[Invariant::S9],
    );
    assert_found_in(
        Scenario::Pieces,
        InjectedBug::TransferStartsOver,
        &[Invariant::S8, Invariant::S9],
    );
}

#[test]
fn a_lasting_answer_to_a_short_pause_is_found() {
    assert_found_in(
        Scenario::Pauses,
        InjectedBug::VotesMoveAtOnce,
        &[Invariant::S14],
    );
    assert_found_in(
        Scenario::Pauses,
        InjectedBug::TiesEndAtOnce,
        &[Invariant::S14],
    );
}

#[test]
fn an_ephemeral_host_that_is_forgotten_early_or_inherits_a_run_is_found() {
    assert_found_in(
        Scenario::Ephemeral,
        InjectedBug::ForgottenTooEarly,
        &[Invariant::S15],
    );
    assert_found_in(
        Scenario::Ephemeral,
        InjectedBug::InheritedRuns,
        &[Invariant::S15],
    );
}

#[test]
fn a_site_that_ignores_a_revived_host_or_stops_when_it_is_refused_is_found() {
    assert_found_in(
        Scenario::Sites,
        InjectedBug::RevivedHostIgnored,
        &[Invariant::L1],
    );
    assert_found_in(
        Scenario::Voyage,
        InjectedBug::RefusedShipInformed,
        &[Invariant::L1],
    );
}

#[test]
fn a_site_that_hides_its_own_hosts_when_its_link_returns_is_found() {
    assert_found_in(
        Scenario::Sites,
        InjectedBug::CutOffSiteHidesItself,
        &[Invariant::S17],
    );
}

#[test]
fn a_dead_rack_that_stays_in_dns_is_found() {
    assert_found_in(
        Scenario::DeadRack,
        InjectedBug::PortResultsIgnored,
        &[Invariant::L2],
    );
}

#[test]
fn a_suspect_that_leaves_dns_with_open_ports_is_found() {
    assert_found_in(
        Scenario::FalseAlarm,
        InjectedBug::SuspectsHidden,
        &[Invariant::S5],
    );
}

#[test]
fn a_ship_that_pays_for_unused_changes_is_found() {
    assert_found_in(
        Scenario::BusyFleet,
        InjectedBug::UnusedChangesSent,
        &[Invariant::L6],
    );
}

#[test]
fn a_leader_with_a_hung_disk_is_found() {
    assert_found_in(
        Scenario::GrayFailure,
        InjectedBug::StuckDiskLeads,
        &[Invariant::L3],
    );
}

#[test]
fn a_body_that_is_sent_again_on_a_working_connection_is_found() {
    assert_found_in(
        Scenario::SlowLinks,
        InjectedBug::BodySentAgain,
        &[Invariant::L6],
    );
}

#[test]
fn a_silent_voter_that_is_neither_reported_nor_replaced_is_found() {
    assert_found_in(
        Scenario::GrayFailure,
        InjectedBug::SilentVoterStays,
        &[Invariant::L4],
    );
}

#[test]
fn a_read_that_is_not_retried_at_other_voters_is_found() {
    assert_found_in(
        Scenario::GrayFailure,
        InjectedBug::ReadsNotRetried,
        &[Invariant::L3],
    );
}

#[test]
fn a_voter_that_votes_after_it_was_started_from_an_old_disk_is_found() {
    assert_found_in(
        Scenario::OldDisk,
        InjectedBug::ForgetfulVoterStays,
        &[Invariant::S7, Invariant::S8, Invariant::L1],
    );
}

#[test]
fn a_voter_that_starts_like_a_founder_after_it_lost_its_copy_is_found() {
    assert_found_in(
        Scenario::DamagedCopy,
        InjectedBug::LostCopyStartsEmpty,
        &[Invariant::S7, Invariant::S8, Invariant::S9],
    );
}

#[test]
fn a_frame_from_a_former_generation_that_is_accepted_is_found() {
    assert_found_in(
        Scenario::Recovery,
        InjectedBug::AcceptedFormerGeneration,
        &[Invariant::S6, Invariant::L1],
    );
}

#[test]
fn a_host_that_deletes_the_copy_of_an_ended_group_is_found() {
    assert_found_in(
        Scenario::Recovery,
        InjectedBug::EndedGroupDeletesCopy,
        &[Invariant::S12],
    );
}

#[test]
fn a_voter_that_deletes_the_files_of_its_snapshot_is_found() {
    assert_found_in(
        Scenario::Region,
        InjectedBug::FilesOfSnapshotRemoved,
        &[Invariant::S12],
    );
}

#[test]
fn a_misplaced_block_that_counts_as_intact_is_found() {
    assert_found_in(
        Scenario::SickDisks,
        InjectedBug::UnboundChecksums,
        &[Invariant::S7, Invariant::S9, Invariant::S18, Invariant::L5],
    );
}

#[test]
fn a_voter_that_ignores_the_lost_end_of_its_log_is_found() {
    assert_found_in(
        Scenario::SickDisks,
        InjectedBug::LostEntriesIgnored,
        &[Invariant::S2, Invariant::S7, Invariant::S8, Invariant::S9],
    );
}

#[test]
fn one_low_disk_that_stops_keys_and_locks_is_found() {
    assert_found_in(
        Scenario::SickDisks,
        InjectedBug::ShortVoterStopsWrites,
        &[Invariant::L7],
    );
}

#[test]
fn a_difference_that_is_not_reported_or_not_repaired_is_found() {
    assert_found_in(
        Scenario::DifferingCopies,
        InjectedBug::EffectsIgnored,
        &[Invariant::S18],
    );
    assert_found_in(
        Scenario::DifferingCopies,
        InjectedBug::VerdictIgnored,
        &[Invariant::S18],
    );
}

#[test]
fn a_state_machine_that_loses_commands_in_its_recovery_is_found() {
    assert_found_in(
        Scenario::StateMachine,
        InjectedBug::RecoveryStartsEmpty,
        &[Invariant::S19],
    );
}

#[test]
fn a_daemon_that_votes_in_a_state_machine_is_found() {
    assert_found_in(
        Scenario::StateMachine,
        InjectedBug::DaemonRunsStateMachine,
        &[Invariant::S20],
    );
}

#[test]
fn a_state_machine_whose_version_rises_early_is_found() {
    assert_found_in(
        Scenario::StateMachine,
        InjectedBug::VersionRisesEarly,
        &[Invariant::S21],
    );
}

#[test]
fn an_orderly_stop_that_leaves_the_log_of_a_state_machine_is_found() {
    assert_found_in(
        Scenario::StateMachine,
        InjectedBug::StopLeavesLog,
        &[Invariant::S21],
    );
}

#[test]
fn a_state_machine_whose_results_are_not_compared_is_found() {
    assert_found_in(
        Scenario::StateMachine,
        InjectedBug::ResultsNotCompared,
        &[Invariant::S18],
    );
}

/// The first invariant that a seed of `damaged-files` violates with this flaw.
fn violated_by(flaw: FileFlaw) -> Option<Invariant> {
    let scenario = Scenario::DamagedFiles;
    let options = |seed| SimRunOptions {
        nodes: scenario.nodes(seed),
        seed,
        duration: None,
        scenario,
        faults: FaultLevel::None,
    };
    (0..SEEDS)
        .find_map(|seed| run_with_file_flaw(options(seed), flaw).violation)
        .map(|(violation, _)| violation.invariant)
}

#[test]
fn a_voter_that_deletes_a_damaged_file_with_intact_records_is_found() {
    assert_eq!(
        violated_by(FileFlaw::DamagedFileDeleted),
        Some(Invariant::S13)
    );
}

#[test]
fn a_damaged_file_that_is_never_repaired_is_found() {
    assert_eq!(
        violated_by(FileFlaw::DamageStopsWrites),
        Some(Invariant::L5)
    );
}

#[test]
fn a_replaced_voter_that_deletes_the_last_copy_is_found() {
    assert_found_in(
        Scenario::Recovery,
        InjectedBug::ReplacedVoterDeletesCopy,
        &[Invariant::S12],
    );
}

#[test]
fn a_former_voter_that_deletes_its_copy_of_global_is_found() {
    assert_found_in(
        Scenario::Recovery,
        InjectedBug::FormerVoterDeletesGlobal,
        &[Invariant::S12],
    );
}

#[test]
fn a_late_heartbeat_response_that_confirms_a_later_read_is_found() {
    assert_stale_read_of_paused_leader(InjectedBug::RepeatedReadContext);
}

#[test]
fn a_witness_that_has_not_sent_the_read_is_found() {
    assert_stale_read_of_paused_leader(InjectedBug::AssumedWitness);
}

/// Runs seeds of a short scenario in which a leader gets a read just after a pause.
fn assert_stale_read_of_paused_leader(bug: InjectedBug) {
    let scenario = Scenario::OldDisk;
    let found = seeds_for(bug).find_map(|seed| {
        let options = SimRunOptions {
            nodes: scenario.nodes(seed),
            seed,
            duration: None,
            scenario,
            faults: FaultLevel::Chaos,
        };
        run_with(
            options,
            |settings| settings.injected_bug = Some(bug),
            &mut |_| {},
        )
        .violation
        .map(|(violation, _)| (seed, violation))
    });
    let (seed, violation) = found.expect("the bug is found");
    eprintln!("seed {seed}: {violation}");
    assert_eq!(violation.invariant, Invariant::S7);
}

/// Runs seeds of the scenario `runs` until the bug is found.
fn assert_found_in_runs(bug: InjectedBug, invariant: Invariant) {
    let scenario = Scenario::Runs;
    let found = seeds_for(bug).find_map(|seed| {
        let options = SimRunOptions {
            nodes: scenario.nodes(seed),
            seed,
            duration: None,
            scenario,
            faults: FaultLevel::Chaos,
        };
        run_with(
            options,
            |settings| settings.injected_bug = Some(bug),
            &mut |_| {},
        )
        .violation
    });
    let (violation, _) = found.expect("the bug is found");
    assert_eq!(violation.invariant, invariant, "{violation}");
}

#[test]
fn a_command_that_runs_twice_is_found() {
    assert_found_in_runs(InjectedBug::InterruptedCommandRepeated, Invariant::S10);
}

#[test]
fn a_command_that_starts_while_its_target_is_waiting_is_found() {
    assert_found_in_runs(InjectedBug::StartedWithoutTake, Invariant::S10);
}

#[test]
fn a_turn_that_reboots_twice_is_found() {
    assert_found_in_runs(InjectedBug::RebootRepeated, Invariant::S10);
}

#[test]
fn a_forged_command_that_starts_is_found() {
    assert_found_in_runs(InjectedBug::UnverifiedRun, Invariant::S10);
}

#[test]
fn a_command_that_starts_after_its_credential_was_revoked_is_found() {
    assert_found_in_runs(InjectedBug::RevokedRunContinues, Invariant::S11);
}
