//! Turns in virtual time, with a scripted daemon.

use std::future::pending;
use std::time::Duration;

use hivemind_core::wire::run::{Rollout, RunId};
use tokio::sync::mpsc;
use tokio::time::{Instant, sleep};

use super::{DaemonLink, Halt, Turn};
use crate::rollout_messages::{
    Action, CheckResult, InstanceState, ReaderState, ServiceState, UNKNOWN_CONNECTIONS,
};
use crate::runs::executor_message::FromExecutor;

/// Changes the state of a healthy service, at a second since the start.
type Script = fn(u64, &mut ServiceState);

struct Outcome {
    result: Result<(), Halt>,
    /// The virtual seconds at which the command ran, and at which the turn ended.
    command_at: Option<u64>,
    ended_at: u64,
    is_drained: bool,
}

async fn take_turn(script: Script, stop: impl Future<Output = ()>) -> Outcome {
    let start = Instant::now();
    let (to_daemon, mut requests) = mpsc::channel(8);
    let (replies, from_daemon) = mpsc::channel(8);
    let mut is_drained = false;
    let daemon = async {
        while let Some(FromExecutor::Rollout(request)) = requests.recv().await {
            match request.action {
                Action::Drain | Action::Abandon => is_drained = true,
                Action::Resume => is_drained = false,
                _ => {}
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
            script(start.elapsed().as_secs(), &mut state);
            replies.send(request.reply(Ok(state))).await.unwrap();
        }
    };
    let mut command_at = None;
    let executor = async {
        let rollout = Rollout::new("web");
        let (output, _printed) = mpsc::channel(64);
        let mut turn = Turn::new(
            &rollout,
            DaemonLink::new(RunId(1), 1, &rollout, to_daemon, from_daemon),
            &output,
        );
        turn.take_out(stop).await?;
        command_at = Some(start.elapsed().as_secs());
        turn.put_back(pending()).await
    };
    let (result, ()) = tokio::join!(executor, daemon);
    Outcome {
        result,
        command_at,
        ended_at: start.elapsed().as_secs(),
        is_drained,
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
        |_, state| state.readers.clear(),
        |_, state| state.readers[0].needs_host = true,
        |second, state| state.readers[0].needs_host = second > 8,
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
