//! Turns in virtual time, with a scripted daemon.

use std::future::pending;
use std::time::Duration;

use hivemind_core::wire::run::{Rollout, RunId};
use hivemind_records::RolloutProgress;
use hivemind_types::{Standing, Substitutes};
use tokio::sync::mpsc;
use tokio::time::{Instant, sleep};

use super::{DaemonLink, Halt, Turn};
use crate::rollout_messages::{
    Action, CheckResult, InstanceState, ReaderState, ServiceState, UNKNOWN_CONNECTIONS,
};
use crate::runs::executor_message::FromExecutor;

/// Changes the state of a healthy service with a substitute, at a second since the start. Another
/// host waits for its turn.
type Script = fn(u64, &mut ServiceState);

#[derive(Debug)]
struct Outcome {
    result: Result<(), Halt>,
    /// The virtual seconds at which the command ran, and at which the turn ended.
    command_at: Option<u64>,
    ended_at: u64,
    is_drained: bool,
    /// The actions that change something, without repetitions.
    changes: Vec<Action>,
}

fn progress(state: &mut ServiceState) -> &mut RolloutProgress {
    state.details.progress.get_or_insert_default()
}

async fn take_turn(script: Script, stop: impl Future<Output = ()>) -> Outcome {
    take_turn_of(&Rollout::new("web"), script, stop).await
}

async fn take_turn_of(
    rollout: &Rollout,
    script: Script,
    stop: impl Future<Output = ()>,
) -> Outcome {
    let start = Instant::now();
    let (to_daemon, mut requests) = mpsc::channel(8);
    let (replies, from_daemon) = mpsc::channel(8);
    let mut is_drained = false;
    let mut changes = Vec::new();
    let daemon = async {
        while let Some(FromExecutor::Turn { request, .. }) = requests.recv().await {
            use Action::{Abandon, Continue, Drain, DrainFaulty, Pause, Resume, Undrain};
            match request.action {
                Drain | Abandon | DrainFaulty => is_drained = true,
                Resume | Undrain => is_drained = false,
                _ => {}
            }
            if let Drain | Abandon | DrainFaulty | Resume | Undrain | Pause | Continue =
                request.action
            {
                changes.push(request.action);
            }
            let instance = InstanceState {
                id: "web:80".to_owned(),
                is_drained,
                check: CheckResult::Passing,
                output: String::new(),
            };
            let mut state = ServiceState {
                instances: vec![instance],
                readers: vec![ReaderState::default()],
                ..ServiceState::default()
            };
            state.details.substitutes = Substitutes::Healthy;
            state.details.is_accepted = true;
            progress(&mut state).has_waiting_host = true;
            script(start.elapsed().as_secs(), &mut state);
            replies.send(request.reply(Ok(state))).await.unwrap();
        }
    };
    let mut command_at = None;
    let executor = async {
        let (output, _printed) = mpsc::channel(1_024);
        let link = DaemonLink::new(RunId(1), 1, rollout, to_daemon, from_daemon);
        let mut turn = Turn::new(rollout, link, &output);
        turn.next_instance().await?;
        turn.take_out(stop).await?;
        turn.run(async { Ok(()) }).await?;
        command_at = Some(start.elapsed().as_secs());
        let result = turn.put_back(pending()).await;
        if result.is_err() {
            turn.abandon().await;
        }
        result
    };
    let (result, ()) = tokio::join!(executor, daemon);
    changes.dedup();
    Outcome {
        result,
        command_at,
        ended_at: start.elapsed().as_secs(),
        is_drained,
        changes,
    }
}

#[tokio::test(start_paused = true)]
async fn the_command_waits_for_readers_caches_and_connections() {
    let cases: [(Script, u64); 6] = [
        (|_, _| {}, 10),
        (
            |second, state| state.readers[0].serves_host = second < 7,
            17,
        ),
        (
            |second, state| {
                state.readers[0].outdated_proxy = (1..15).contains(&second).then(String::new)
            },
            25,
        ),
        (
            |second, state| state.connections = usize::from(second < 25),
            25,
        ),
        (|_, state| state.connections = 1, 40),
        (|_, state| state.connections = UNKNOWN_CONNECTIONS, 40),
    ];
    for (script, second) in cases {
        let outcome = take_turn(script, pending()).await;
        assert_eq!(
            (outcome.result, outcome.command_at, outcome.is_drained),
            (Ok(()), Some(second), false)
        );
    }
}

#[tokio::test(start_paused = true)]
async fn the_turn_lasts_until_the_readers_serve_the_host_again() {
    let outcome = take_turn(
        |second, state| state.readers[0].awaits_host = second < 20,
        pending(),
    )
    .await;
    assert_eq!((outcome.result, outcome.ended_at), (Ok(()), 20));
}

#[tokio::test(start_paused = true)]
async fn a_halt_before_the_command_leaves_the_service_as_it_was() {
    let obstacles: [Script; 9] = [
        |_, state| state.instances.clear(),
        |_, state| state.instances[0].check = CheckResult::Unchecked,
        |_, state| state.details.substitutes = Substitutes::Uncertain,
        |_, state| state.details.substitutes = Substitutes::None,
        |second, state| {
            if second > 8 {
                state.details.substitutes = Substitutes::Failing;
            }
        },
        |_, state| state.readers[0].serves_host = true,
        |_, state| state.readers[0].outdated_proxy = Some(String::new()),
        |second, state| state.readers[0].outdated_proxy = (second > 0).then(String::new),
        |second, state| state.instances[0].is_drained &= second < 8,
    ];
    for script in obstacles {
        let outcome = take_turn(script, pending()).await;
        assert!(matches!(
            outcome,
            Outcome {
                result: Err(Halt::Failed(_)),
                command_at: None,
                is_drained: false,
                ..
            }
        ));
    }
    let cancel = || sleep(Duration::from_millis(3_500));
    let outcome = take_turn(|_, _| {}, cancel()).await;
    assert!(matches!(
        outcome,
        Outcome {
            result: Err(Halt::Cancelled),
            command_at: None,
            is_drained: false,
            ..
        }
    ));
    assert!(
        take_turn(|_, state| state.has_rollout_drain = true, cancel())
            .await
            .is_drained,
        "the broken release is still there"
    );
}

#[tokio::test(start_paused = true)]
async fn only_a_release_that_passes_twice_is_resumed() {
    let releases: [Script; 4] = [
        |_, state| state.instances[0].check = CheckResult::Pending,
        |_, state| state.instances[0].check = CheckResult::Warning,
        |second, state| {
            state.instances[0].check = if second > 10 {
                CheckResult::Failing
            } else {
                CheckResult::Passing
            }
        },
        |second, state| state.instances.truncate(usize::from(second <= 10)),
    ];
    for script in releases {
        let outcome = take_turn(script, pending()).await;
        assert!(matches!(
            outcome,
            Outcome {
                result: Err(Halt::Failed(_)),
                command_at: Some(_),
                is_drained: true,
                ..
            }
        ));
    }
}

#[tokio::test(start_paused = true)]
async fn no_command_starts_after_the_run_has_stopped() {
    let outcome = take_turn(
        |second, state| progress(state).is_stopped = second >= 10,
        pending(),
    )
    .await;
    assert_eq!(outcome.result, Err(Halt::Cancelled));
    assert_eq!(outcome.changes, [Action::Drain, Action::Undrain]);
}

#[tokio::test(start_paused = true)]
async fn only_the_last_host_and_workers_wait_for_the_life_of_their_release() {
    let cases: [(Script, u64, u64); 4] = [
        (|_, _| {}, 10, 12),
        (|_, state| progress(state).has_waiting_host = false, 10, 17),
        (|_, state| state.details.progress = None, 10, 17),
        (|_, state| state.details.is_worker = true, 0, 7),
    ];
    for (script, command_at, ended_at) in cases {
        let outcome = take_turn(script, pending()).await;
        assert_eq!(outcome.result, Ok(()));
        assert_eq!(outcome.command_at, Some(command_at));
        assert_eq!(outcome.ended_at, ended_at);
    }
}

#[tokio::test(start_paused = true)]
async fn a_release_that_fails_during_the_watch_fails_the_turn() {
    let script: Script = |second, state| {
        progress(state).has_waiting_host = false;
        state.details.fault = (second >= 16).then(|| "crashed".to_owned());
    };
    let outcome = take_turn(script, pending()).await;
    assert_eq!(outcome.result, Err(Halt::Failed("crashed".to_owned())));
    assert_eq!(outcome.changes.last(), Some(&Action::DrainFaulty));
}

#[tokio::test(start_paused = true)]
async fn a_host_that_becomes_the_last_healthy_one_waits_for_a_repair() {
    let script: Script = |second, state| {
        if (5..100).contains(&second) {
            state.details.substitutes = Substitutes::Failing;
            progress(state).is_repair_pending = true;
        }
        // The other host is still in its turn.
        state.details.is_accepted = !(100..110).contains(&second);
    };
    let outcome = take_turn(script, pending()).await;
    assert_eq!(outcome.result, Ok(()));
    assert_eq!(outcome.command_at, Some(120));
    use Action::{Continue, Drain, Pause, Resume, Undrain};
    assert_eq!(
        outcome.changes,
        [Drain, Undrain, Pause, Continue, Drain, Resume]
    );
}

#[tokio::test(start_paused = true)]
async fn the_wait_for_a_repair_has_a_limit() {
    let script: Script = |_, state| {
        state.details.substitutes = Substitutes::None;
        progress(state).is_repair_pending = true;
    };
    let outcome = take_turn(script, pending()).await;
    assert!(matches!(outcome.result, Err(Halt::Failed(_))));
    assert_eq!(outcome.changes, [Action::Pause]);
}

#[tokio::test(start_paused = true)]
async fn without_another_instance_a_turn_neither_drains_nor_waits() {
    let mut reckless = Rollout::new("web");
    reckless.allows_outage = true;
    let alone: Script = |_, state| state.details.substitutes = Substitutes::None;
    let broken: Script = |_, state| {
        state.details.substitutes = Substitutes::None;
        state.details.standing = Standing::Idle;
    };
    for (rollout, script) in [(&reckless, alone), (&Rollout::new("web"), broken)] {
        let outcome = take_turn_of(rollout, script, pending()).await;
        assert_eq!(outcome.command_at, Some(0));
        assert_eq!(outcome.changes, [Action::Undrain, Action::Resume]);
    }
}
