//! Turns in virtual time, on a simulated host.

mod host;
mod requests;

use std::time::Duration;

use hivemind_core::wire::run::{End, Rollout};
use hivemind_types::rng::Rng;
use hivemind_types::{Standing, Substitutes};

use self::host::{Host, Release, Restart, Scenario, Tamper, options};
use super::*;
use crate::rollout_messages::{PROXY_INSTANCE, Series};

const SEEDS: u64 = 150;

fn scenario(seed: u64) -> Scenario {
    let mut rng = Rng::new(seed);
    let mut below = |limit: u64| rng.next() % limit;
    let mut rollout = Rollout::new("web");
    rollout.is_per_instance = below(2) == 0;
    let releases = [
        Release::CommandFails,
        Release::NeverHealthy,
        Release::PassesOnce,
        Release::Crashes,
        Release::Answers500,
    ];
    Scenario {
        instances: 1 + below(3) as usize,
        release: *releases.get(below(9) as usize).unwrap_or(&Release::Good),
        has_substitute: below(8) > 0,
        loses_substitute: below(4) == 0,
        reader_lag: [0, 0, 1, 14, 1_000][below(5) as usize],
        connection_time: [0, 0, 25, 1_000][below(4) as usize],
        is_stopped: below(8) == 0,
        is_last: below(2) == 0,
        ..Scenario::new(rollout)
    }
}

#[test]
fn no_turn_breaks_a_rule_and_no_restart_changes_its_verdict() {
    let mut ends = Vec::new();
    for seed in 0..SEEDS {
        let scenario = scenario(seed);
        let plain = Host::new(&scenario).take_turn();
        assert_eq!(plain.violation, None, "{scenario:?}");
        ends.push(plain.end);
        for &effect in &plain.state_changes {
            for restart in [Restart::Daemon, Restart::Executor] {
                let mut host = Host::new(&scenario);
                host.restart = Some((effect, restart));
                let outcome = host.take_turn();
                let context = format!("{restart:?} at {effect} in {scenario:?}");
                assert_eq!(outcome.violation, None, "{context}");
                if outcome.has_lost_command {
                    assert_eq!(outcome.end, End::Interrupted, "{context}");
                } else {
                    assert_eq!(outcome.end, plain.end, "{context}");
                }
            }
        }
    }
    for end in [
        End::Done(0),
        End::Done(1),
        FAILED_RELEASE,
        End::Refused,
        End::Cancelled,
    ] {
        assert!(ends.contains(&end), "no turn has ended as {end:?}");
    }
}

/// A guard that never sees its fact is as good as none.
#[test]
fn the_rules_fail_if_any_guard_is_disabled() {
    let tampers: [(&str, Tamper); 8] = [
        ("substitutes", |_, state| {
            state.details.substitutes = Substitutes::Healthy;
        }),
        ("readers", |_, state| state.readers.clear()),
        ("connections", |_, state| state.connections = 0),
        ("stop", |_, state| {
            state.details.progress.get_or_insert_default().is_stopped = false;
        }),
        ("checks", |_, state| {
            for instance in &mut state.instances {
                instance.check = CheckResult::Passing;
            }
        }),
        ("last host", |_, state| {
            let progress = state.details.progress.get_or_insert_default();
            progress.has_waiting_host = true;
        }),
        ("crashes", |_, state| {
            state.observation.get_or_insert_default().fault = None;
        }),
        ("requests", |_, state| {
            state.observation.get_or_insert_default().traffic = None;
        }),
    ];
    for (guard, tamper) in tampers {
        let is_caught = (0..SEEDS).map(scenario).any(|scenario| {
            let mut host = Host::new(&scenario);
            host.tamper = tamper;
            host.take_turn().violation.is_some()
        });
        assert!(is_caught, "{guard}");
    }
}

#[test]
fn after_a_boot_no_command_starts_unless_the_run_allows_a_retry() {
    for retries in [0, 1] {
        let mut scenario = Scenario::new(Rollout::new("web"));
        scenario.retries = retries;
        let plain = Host::new(&scenario).take_turn();
        for effect in plain.state_changes {
            let mut host = Host::new(&scenario);
            host.restart = Some((effect, Restart::Boot));
            let outcome = host.take_turn();
            let is_interrupted = retries == 0 && effect <= plain.command_effect;
            let expected = if is_interrupted {
                End::Interrupted
            } else {
                End::Done(0)
            };
            assert_eq!(
                (outcome.end, outcome.violation),
                (expected, None),
                "{effect}"
            );
        }
    }
}

/// The end, the second of the first command, and that of the verdict.
fn times(rollout: &Rollout, script: Tamper) -> (End, Option<u64>, u64) {
    let scenario = Scenario::new(rollout.clone());
    let mut host = Host::new(&scenario);
    host.tamper = script;
    let outcome = host.take_turn();
    assert_eq!(outcome.is_drained, outcome.end == FAILED_RELEASE);
    (outcome.end, outcome.command_at, outcome.reported_at)
}

fn progress(state: &mut ServiceState) -> &mut RolloutProgress {
    state.details.progress.get_or_insert_default()
}

#[test]
fn the_command_waits_for_readers_caches_and_connections() {
    let cases: [(Tamper, u64); 8] = [
        (|_, _| {}, 10),
        (
            |second, state| state.readers[0].serves_host = second < 7,
            17,
        ),
        (
            |second, state| {
                state.readers[0].outdated_proxy = (1..15).contains(&second).then(String::new);
            },
            25,
        ),
        (
            |second, state| state.connections = usize::from(second < 25),
            25,
        ),
        (|_, state| state.connections = 1, 40),
        (|_, state| state.connections = UNKNOWN_CONNECTIONS, 40),
        (|_, state| state.details.is_worker = true, 0),
        (
            |second, state| {
                state.connections = 1;
                let traffic = state
                    .observation
                    .as_mut()
                    .and_then(|own| own.traffic.as_mut());
                if let (0, Some([Series { seconds, .. }, ..])) =
                    (second, traffic.map(|all| &mut all[..]))
                {
                    for (_, count) in seconds {
                        count.errors = count.requests;
                    }
                }
            },
            0,
        ),
    ];
    for (script, second) in cases {
        let (end, command_at, _) = times(&Rollout::new("web"), script);
        assert_eq!((end, command_at), (End::Done(0), Some(second)));
    }
}

#[test]
fn the_verdict_waits_for_the_readers_and_on_the_last_host_for_the_watch() {
    let cases: [(Tamper, u64); 5] = [
        (|_, _| {}, 12),
        (
            |second, state| state.readers[0].awaits_host = second < 20,
            20,
        ),
        (|_, state| progress(state).has_waiting_host = false, 17),
        (|_, state| state.details.progress = None, 17),
        (|_, state| state.details.is_worker = true, 7),
    ];
    for (script, second) in cases {
        let (end, _, reported_at) = times(&Rollout::new("web"), script);
        assert_eq!((end, reported_at), (End::Done(0), second));
    }
}

#[test]
fn a_halt_before_the_command_leaves_the_service_as_it_was() {
    let obstacles: [Tamper; 8] = [
        |_, state| state.instances.clear(),
        |_, state| state.instances[0].check = CheckResult::Unchecked,
        |_, state| state.details.substitutes = Substitutes::Uncertain,
        |second, state| {
            if second > 8 {
                state.details.substitutes = Substitutes::Failing;
            }
        },
        |_, state| state.readers[0].outdated_proxy = Some(String::new()),
        |second, state| state.readers[0].outdated_proxy = (second > 0).then(String::new),
        |second, state| state.instances[0].is_drained &= second < 8,
        |_, state| {
            state.details.substitutes = Substitutes::None;
            progress(state).is_repair_pending = true;
        },
    ];
    for script in obstacles {
        let (end, command_at, _) = times(&Rollout::new("web"), script);
        assert_eq!((end, command_at), (End::Refused, None));
    }
}

#[test]
fn a_cancellation_undoes_a_drain_and_leaves_an_unverified_release_drained() {
    let mut scenario = Scenario::new(Rollout::new("web"));
    scenario.is_last = true;
    for (second, end, is_drained) in [
        (3, End::Cancelled, false),
        (11, End::Cancelled, true),
        (14, End::Done(0), false),
    ] {
        let mut host = Host::new(&scenario);
        host.cancel_at = Some(Duration::from_secs(second));
        let outcome = host.take_turn();
        assert_eq!((outcome.end, outcome.is_drained), (end, is_drained));
    }
}

#[test]
fn a_host_that_becomes_the_last_healthy_one_waits_for_a_repair() {
    let script: Tamper = |second, state| {
        if (5..100).contains(&second) {
            state.details.substitutes = Substitutes::Failing;
            progress(state).is_repair_pending = true;
        }
        // The other host is still in its turn.
        state.details.is_accepted = !(100..110).contains(&second);
    };
    let (end, command_at, _) = times(&Rollout::new("web"), script);
    assert_eq!((end, command_at), (End::Done(0), Some(120)));
}

#[test]
fn without_another_instance_a_turn_neither_drains_nor_waits() {
    let mut reckless = Rollout::new("web");
    reckless.allows_outage = true;
    let alone: Tamper = |_, state| state.details.substitutes = Substitutes::None;
    let broken: Tamper = |_, state| {
        state.details.substitutes = Substitutes::None;
        state.details.standing = Standing::Idle;
    };
    assert_eq!(times(&reckless, alone), (End::Done(0), Some(0), 2));
    assert_eq!(
        times(&Rollout::new("web"), broken),
        (End::Done(0), Some(0), 2)
    );
}

#[test]
fn a_host_that_is_needed_at_any_step_stays_up_and_in_rotation() {
    for check in [Action::CheckVotes, Action::CheckServices] {
        for after_command in [false, true] {
            for allows_outage in [false, true] {
                let mut scenario = Scenario::new(Rollout::reboot());
                scenario.rollout.allows_outage = allows_outage;
                scenario.failing_check = Some((check.clone(), after_command));
                let outcome = Host::new(&scenario).take_turn();
                assert_eq!(outcome.end == End::Done(0), allows_outage, "{scenario:?}");
                assert_eq!(outcome.boots, u64::from(allows_outage), "{scenario:?}");
                assert!(!outcome.is_drained, "{scenario:?}");
            }
        }
    }
}

#[test]
fn a_restart_in_a_reboot_changes_no_verdict_and_the_host_boots_once() {
    let scenario = Scenario::new(Rollout::reboot());
    for effect in Host::new(&scenario).take_turn().state_changes {
        let mut host = Host::new(&scenario);
        host.restart = Some((effect, Restart::Executor));
        let outcome = host.take_turn();
        assert_eq!(outcome.violation, None);
        if !outcome.has_lost_command {
            assert_eq!((outcome.end, outcome.boots), (End::Done(0), 1), "{effect}");
        }
    }
}

#[test]
fn only_a_host_that_has_returned_whole_is_resumed() {
    let plain = || Scenario::new(Rollout::reboot());
    let faults = [
        Scenario {
            ignores_reboot: true,
            ..plain()
        },
        Scenario {
            failing_check: Some((Action::CheckCaughtUp, true)),
            ..plain()
        },
        Scenario {
            release: Release::NeverHealthy,
            ..plain()
        },
        Scenario {
            missing_after_boot: Some("web:0"),
            ..plain()
        },
        Scenario {
            missing_after_boot: Some(PROXY_INSTANCE),
            ..plain()
        },
    ];
    for scenario in faults {
        let outcome = Host::new(&scenario).take_turn();
        let found = (outcome.end, outcome.is_drained);
        assert_eq!(found, (FAILED_RELEASE, true), "{scenario:?}");
    }
}

#[test]
fn the_encoding_of_a_saved_turn_is_as_released() {
    // The command of a reboot may upgrade hivemind.
    let options = options(&Scenario::new(Rollout::reboot()));
    let turn = Turn::shutting_down(options, 7, ["web".to_owned()].into());
    let json = serde_json::to_vec(&turn).unwrap();
    assert_eq!(serde_json::from_slice::<Turn>(&json).unwrap(), turn);
    hivemind_types::testing::Format::new("turn", 1_u8)
        .with_bytes("shutting down", json)
        .assert_unchanged();
}
