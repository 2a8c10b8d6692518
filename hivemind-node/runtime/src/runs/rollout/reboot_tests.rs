//! Reboots in virtual time, with a scripted daemon and machine.

use std::future::pending;
use std::sync::Mutex;
use std::sync::atomic::{AtomicU64, Ordering};

use hivemind_core::wire::run::{Rollout, RunId};
use hivemind_types::Substitutes;
use tokio::sync::{Notify, mpsc};

use super::boot::{Boot, BootRecord};
use super::{DaemonLink, NoReboot, RebootTurn, Turn};
use crate::rollout_messages::{Action, CheckResult, InstanceState, PROXY_INSTANCE, ServiceState};
use crate::runs::executor_message::FromExecutor;

#[derive(Default)]
struct FakeMachine {
    boots: AtomicU64,
    /// Whether `reboot` only ends the process.
    keeps_running: bool,
    record: Mutex<Option<BootRecord>>,
    shutdown: Notify,
}

impl Boot for FakeMachine {
    fn id(&self) -> u64 {
        self.boots.load(Ordering::Relaxed)
    }

    fn load(&self) -> Result<Option<BootRecord>, String> {
        Ok(self.record.lock().unwrap().clone())
    }

    async fn save(&self, record: BootRecord) -> Result<(), String> {
        *self.record.lock().unwrap() = Some(record);
        Ok(())
    }

    async fn reboot(&self) -> Result<(), String> {
        self.boots
            .fetch_add(u64::from(!self.keeps_running), Ordering::Relaxed);
        self.shutdown.notify_one();
        Ok(())
    }
}

#[derive(Clone, Copy, Debug, PartialEq)]
enum Fault {
    None,
    Fails(Action),
    FailsAfterDrain(Action),
    FailsAfterCommand(Action),
    MissingAfterBoot(&'static str),
    RegisteredOnlyDuringDrain,
    UnhealthyAfterBoot,
    NoNewBoot,
}

#[derive(Debug, PartialEq)]
struct Outcome {
    succeeded: bool,
    boots: u64,
    is_drained: bool,
}

fn reply(
    fault: Fault,
    action: Action,
    is_drained: bool,
    was_drained: bool,
    machine: &FakeMachine,
) -> Result<ServiceState, String> {
    let has_run = machine.load().unwrap().is_some();
    let fails = |check| {
        fault == Fault::Fails(check)
            || (was_drained && fault == Fault::FailsAfterDrain(check))
            || (has_run && fault == Fault::FailsAfterCommand(check))
    };
    if fails(action) {
        return Err("no".to_owned());
    }
    let has_booted = machine.id() > 0;
    let mut state = ServiceState {
        has_rollout_drain: is_drained && action == Action::Read,
        ..ServiceState::default()
    };
    if !fails(Action::CheckServices) {
        state.details.substitutes = Substitutes::Healthy;
    }
    for (id, mut check) in [
        ("web:80", CheckResult::Passing),
        (PROXY_INSTANCE, CheckResult::Unchecked),
    ] {
        if has_booted && fault == Fault::MissingAfterBoot(id) {
            continue;
        }
        if fault == Fault::RegisteredOnlyDuringDrain && (has_booted || !is_drained) {
            continue;
        }
        if has_booted && fault == Fault::UnhealthyAfterBoot {
            check = CheckResult::Failing;
        }
        state.instances.push(InstanceState {
            id: id.to_owned(),
            is_drained,
            check,
            output: String::new(),
        });
    }
    Ok(state)
}

async fn take_turn(fault: Fault, rollout: &Rollout) -> Outcome {
    let machine = FakeMachine {
        keeps_running: fault == Fault::NoNewBoot,
        ..FakeMachine::default()
    };
    let (to_daemon, mut requests) = mpsc::channel(8);
    let (replies, from_daemon) = mpsc::channel(8);
    let mut is_drained = false;
    let mut was_drained = false;
    let daemon = async {
        while let Some(FromExecutor::Turn { request, .. }) = requests.recv().await {
            match request.action {
                Action::Drain => is_drained = true,
                Action::Resume | Action::Undrain => is_drained = false,
                _ => {}
            }
            was_drained |= is_drained;
            let state = reply(fault, request.action, is_drained, was_drained, &machine);
            replies.send(request.reply(state)).await.unwrap();
        }
    };
    let executor = async {
        let (output, _printed) = mpsc::channel(64);
        let link = DaemonLink::new(RunId(1), 1, rollout, to_daemon, from_daemon);
        let mut first = RebootTurn::new(Turn::new(rollout, link, &output), &machine, 1);
        assert!(first.restore().is_err(), "nothing was saved yet");
        if first.take_out(pending()).await.is_err() {
            return false;
        }
        if let NoReboot::Resumed(_) = first.reboot(machine.shutdown.notified()).await {
            return false;
        }
        let mut second = RebootTurn::new(first.turn, &machine, 1);
        second.restore().unwrap();
        second.put_back(pending()).await.is_ok()
    };
    let (succeeded, ()) = tokio::join!(executor, daemon);
    Outcome {
        succeeded,
        boots: machine.id(),
        is_drained,
    }
}

const REBOOTED: Outcome = Outcome {
    succeeded: true,
    boots: 1,
    is_drained: false,
};

#[tokio::test(start_paused = true)]
async fn a_host_that_is_needed_at_any_step_stays_up_and_in_rotation() {
    let mut reckless = Rollout::reboot();
    reckless.allows_outage = true;
    for check in [Action::CheckVotes, Action::CheckServices] {
        for fault in [
            Fault::Fails(check),
            Fault::FailsAfterDrain(check),
            Fault::FailsAfterCommand(check),
        ] {
            let untouched = Outcome {
                succeeded: false,
                boots: 0,
                is_drained: false,
            };
            assert_eq!(
                take_turn(fault, &Rollout::reboot()).await,
                untouched,
                "{fault:?}"
            );
            assert_eq!(take_turn(fault, &reckless).await, REBOOTED, "{fault:?}");
        }
    }
}

#[tokio::test(start_paused = true)]
async fn only_a_host_that_has_returned_whole_is_resumed() {
    assert_eq!(take_turn(Fault::None, &Rollout::reboot()).await, REBOOTED);
    for fault in [
        Fault::NoNewBoot,
        Fault::RegisteredOnlyDuringDrain,
        Fault::Fails(Action::CheckCaughtUp),
        Fault::UnhealthyAfterBoot,
        Fault::MissingAfterBoot("web:80"),
        Fault::MissingAfterBoot(PROXY_INSTANCE),
    ] {
        let outcome = take_turn(fault, &Rollout::reboot()).await;
        assert!(!outcome.succeeded && outcome.is_drained, "{fault:?}");
    }
}
