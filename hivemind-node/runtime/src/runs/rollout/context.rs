//! What all steps of a turn share.

use std::time::Duration;

use hivemind_core::wire::run::Rollout;
use tokio::sync::mpsc;
use tokio::time::sleep;

use super::link::DaemonLink;
use crate::rollout_messages::{Action, InstanceState, PROXY_INSTANCE, ServiceState};

/// How long a drain or its end may take to reach the readers.
pub(super) const READERS_TIMEOUT: Duration = Duration::from_secs(30);
pub(super) const SURVEY_INTERVAL: Duration = Duration::from_secs(1);
/// The number of instances that a line of the output names.
const MAX_NAMED: usize = 8;

/// Why a turn does not go on.
#[derive(Debug, PartialEq, Eq)]
pub(in crate::runs) enum Halt {
    Cancelled,
    /// The reason is for people.
    Failed(String),
}

impl From<String> for Halt {
    fn from(reason: String) -> Self {
        Halt::Failed(reason)
    }
}

pub(super) struct TurnContext<'a> {
    pub(super) rollout: &'a Rollout,
    pub(super) daemon: DaemonLink,
    /// The output of the command, which also has the progress.
    pub(super) output: &'a mpsc::Sender<Vec<u8>>,
    /// Restores the state before the drain.
    pub(super) undo: Option<Action>,
}

impl TurnContext<'_> {
    pub(super) async fn undo(&mut self) {
        if let Some(action) = self.undo.take() {
            self.clean_up(action).await;
            // The voters must learn of this first. They begin the next rollout with drained hosts.
            sleep(SURVEY_INTERVAL).await;
        }
    }

    pub(super) async fn clean_up(&mut self, action: Action) -> Option<ServiceState> {
        match self.daemon.ask(action).await {
            Ok(state) => Some(state),
            Err(error) => {
                self.print(&format!("cannot change the drain: {error}"))
                    .await;
                None
            }
        }
    }

    pub(super) fn names(&self, instances: &[InstanceState]) -> String {
        let ids = instances.iter().map(|instance| instance.id.as_str());
        let ids: Vec<&str> = ids.filter(|id| *id != PROXY_INSTANCE).collect();
        match ids.len() {
            1..=MAX_NAMED => ids.join(", "),
            _ if self.rollout.reboots => "the host".to_owned(),
            count => format!("{count} instances of {}", self.rollout.service),
        }
    }

    pub(super) async fn print(&self, progress: &str) {
        let kind = if self.rollout.reboots {
            "reboot"
        } else {
            "rollout"
        };
        // An error means that the output has reached its limit, which the result says.
        let _ = self
            .output
            .send(format!("[{kind}] {progress}\n").into_bytes())
            .await;
    }
}

pub(super) async fn until_stopped<T>(
    step: impl Future<Output = Result<T, Halt>>,
    stop: impl Future<Output = ()>,
) -> Result<T, Halt> {
    tokio::select! {
        biased;
        () = stop => Err(Halt::Cancelled),
        result = step => result,
    }
}

/// Fails if an instance that the turn has resumed has failed since.
pub(super) fn check_release(state: &ServiceState) -> Result<(), Halt> {
    match &state.details.fault {
        Some(fault) => Err(Halt::Failed(fault.clone())),
        None => Ok(()),
    }
}
