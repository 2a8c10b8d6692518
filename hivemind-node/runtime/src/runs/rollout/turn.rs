//! The steps of a rollout before and after the command.
//!
//! ```text
//! plan -> drain, or stay in rotation                                   a halt undoes the drain
//! the command -> a fresh check passes, twice -> resume -> watch        a halt leaves it, unless clients need the instances
//! ```
//!
//! With `--per-instance`, a turn takes these steps once for each instance.

use std::collections::BTreeSet;
use std::time::Duration;

use hivemind_core::duration_text;
use hivemind_core::wire::run::Rollout;
use tokio::sync::mpsc;
use tokio::time::{Instant, sleep};

use super::context::{
    Halt, READERS_TIMEOUT, SURVEY_INTERVAL, TurnContext, check_release, until_stopped,
};
use super::link::DaemonLink;
use super::take_out::TakeOut;
use crate::rollout_messages::{
    Action, CheckResult, Instance, InstanceState, Scope, ServiceState, advice,
};

const READ_INTERVAL: Duration = Duration::from_millis(200);

/// Returns why the instances are not known to work, for people.
type FindFault<'a> = &'a (dyn Fn(&ServiceState) -> Option<String> + Sync);

/// The turn of this host.
pub(in crate::runs) struct Turn<'a> {
    pub(super) context: TurnContext<'a>,
    /// Whether the command has changed instances that have not been resumed since.
    is_unverified: bool,
    /// The ids of the instances that the turn has resumed.
    resumed: BTreeSet<String>,
}

impl<'a> Turn<'a> {
    pub(in crate::runs) fn new(
        rollout: &'a Rollout,
        daemon: DaemonLink,
        output: &'a mpsc::Sender<Vec<u8>>,
    ) -> Self {
        Turn {
            context: TurnContext {
                rollout,
                daemon,
                output,
                undo: None,
            },
            is_unverified: false,
            resumed: BTreeSet::new(),
        }
    }

    /// Chooses what the command changes next. `None`: all instances of the service.
    pub(in crate::runs) async fn next_instance(&mut self) -> Result<Option<Instance>, Halt> {
        self.context.daemon.set_scope(Scope {
            others: self.resumed.clone(),
            pending: BTreeSet::new(),
        });
        let state = self.context.daemon.ask(Action::Read).await?;
        check_instances(self.context.rollout, &state)?;
        let Some(next) = state.details.first_instance else {
            return Ok(None);
        };
        if !self.context.rollout.is_per_instance {
            return Ok(None);
        }
        let mut pending: BTreeSet<String> = state.instances.into_iter().map(|one| one.id).collect();
        pending.remove(&next.id);
        self.context.daemon.set_scope(Scope {
            others: &self.resumed | &pending,
            pending,
        });
        Ok(Some(next))
    }

    /// Whether the command must run again, for another instance.
    pub(in crate::runs) fn has_pending_instances(&self) -> bool {
        !self.context.daemon.scope().pending.is_empty()
    }

    /// Returns when the command may start. After an error, the service is as it was.
    pub(in crate::runs) async fn take_out(
        &mut self,
        stop: impl Future<Output = ()>,
    ) -> Result<(), Halt> {
        let result = until_stopped(TakeOut::new(&mut self.context).run(), stop).await;
        if result.is_err() {
            self.context.undo().await;
        }
        result
    }

    /// Runs the command. If it cannot start, the drain is undone.
    pub(in crate::runs) async fn run<T>(
        &mut self,
        command: impl Future<Output = Result<T, Halt>>,
    ) -> Result<T, Halt> {
        self.context.print("running the command").await;
        let result = command.await;
        self.is_unverified = result.is_ok();
        if result.is_err() {
            self.context.undo().await;
        }
        self.context.undo = None;
        result
    }

    /// Call this if the command has succeeded. Returns when the next instance or host may drain.
    /// After an error, call [`Turn::abandon`].
    pub(in crate::runs) async fn put_back(
        &mut self,
        stop: impl Future<Output = ()>,
    ) -> Result<(), Halt> {
        let mut stop = std::pin::pin!(stop);
        until_stopped(self.wait_until_healthy(&fault_of), &mut stop).await?;
        // The release works, so a cancellation has nothing to prevent any more.
        let resumed = self.resume().await?;
        if !self.needs_watch(&resumed) {
            return Ok(());
        }
        match until_stopped(self.watch(), stop).await {
            Err(Halt::Cancelled) if !self.has_pending_instances() => Ok(()),
            result => result,
        }
    }

    /// Takes instances that may be broken out of rotation, unless clients need them. Returns the
    /// next step, for people.
    pub(in crate::runs) async fn abandon(&mut self) -> String {
        let action = if self.is_unverified {
            Action::Abandon
        } else {
            Action::DrainFaulty
        };
        let state = self.context.clean_up(action).await;
        let is_drained = state.is_none_or(|state| state.has_rollout_drain);
        advice(&self.context.rollout.service, is_drained)
    }

    pub(super) async fn wait_until_healthy(&mut self, fault_of: FindFault<'_>) -> Result<(), Halt> {
        self.context.print("waiting for a passing check").await;
        self.context.daemon.ask(Action::Recheck).await?;
        let limit = Duration::from_millis(self.context.rollout.healthy_timeout_ms);
        let min_healthy = Duration::from_millis(self.context.rollout.min_healthy_ms);
        let deadline = Instant::now() + limit;
        loop {
            let mut state = self
                .poll(Action::Verify, deadline, |state| fault_of(state).is_none())
                .await?;
            // A release can crash after its first response, and a command can return before the old
            // process has ended.
            if fault_of(&state).is_none() && !min_healthy.is_zero() {
                sleep(min_healthy).await;
                self.context.daemon.ask(Action::Recheck).await?;
                state = self
                    .poll(Action::Verify, Instant::now() + limit, has_results)
                    .await?;
            }
            let Some(fault) = fault_of(&state) else {
                return Ok(());
            };
            if Instant::now() >= deadline {
                let limit = duration_text::format(limit);
                return Err(
                    format!("not healthy after {limit} (--healthy-timeout): {fault}").into(),
                );
            }
        }
    }

    /// Returns the daemon's reply to the resume.
    pub(super) async fn resume(&mut self) -> Result<ServiceState, Halt> {
        let resumed = self.context.daemon.ask(Action::Resume).await?;
        self.is_unverified = false;
        let ids = resumed.instances.iter().map(|one| one.id.clone());
        self.resumed.extend(ids);
        if resumed.has_rollout_drain {
            self.context
                .print("staying drained, because the next rollout follows on this host")
                .await;
            return Ok(resumed);
        }
        let state = self
            .poll(Action::Survey, Instant::now() + READERS_TIMEOUT, is_settled)
            .await?;
        check_release(&state)?;
        // The next host does not drain if that reader needs it.
        if let Some(reader) = state.readers.iter().find(|reader| reader.awaits_host) {
            let name = &reader.name;
            self.context
                .print(&format!("warning: {name} does not serve this host yet"))
                .await;
        }
        for (is_drained, text) in [(false, "resumed"), (true, "still drained by an operator:")] {
            let mut instances = state.instances.clone();
            instances.retain(|instance| instance.is_drained == is_drained);
            if !instances.is_empty() {
                self.context
                    .print(&format!("{text} {}", self.context.names(&instances)))
                    .await;
            }
        }
        Ok(resumed)
    }

    /// The daemon watches a release for as long as its rollout goes on, so the wait for the clients
    /// of the next instance usually suffices. No such wait follows the last one, or a worker.
    fn needs_watch(&self, resumed: &ServiceState) -> bool {
        let progress = resumed.details.progress.unwrap_or_default();
        let is_last = !self.has_pending_instances() && !progress.has_waiting_host;
        let is_wanted = self.context.rollout.watch_ms > 0 && !progress.is_stopped;
        is_wanted && !resumed.has_rollout_drain && (is_last || resumed.details.is_worker)
    }

    async fn watch(&mut self) -> Result<(), Halt> {
        let time = Duration::from_millis(self.context.rollout.watch_ms);
        let text = duration_text::format(time);
        self.context
            .print(&format!("watching the release for {text}"))
            .await;
        let has_failed = |state: &ServiceState| state.details.fault.is_some();
        let state = self
            .poll(Action::Watch, Instant::now() + time, has_failed)
            .await?;
        check_release(&state)
    }

    /// The first state that `is_reached` accepts, or else the one at the deadline.
    async fn poll(
        &mut self,
        action: Action,
        deadline: Instant,
        is_reached: impl Fn(&ServiceState) -> bool,
    ) -> Result<ServiceState, String> {
        loop {
            let state = self.context.daemon.ask(action).await?;
            if is_reached(&state) || Instant::now() >= deadline {
                return Ok(state);
            }
            sleep(if action == Action::Survey {
                SURVEY_INTERVAL
            } else {
                READ_INTERVAL
            })
            .await;
        }
    }
}

/// Fails unless a turn can tell whether its release works.
fn check_instances(rollout: &Rollout, state: &ServiceState) -> Result<(), String> {
    // A broken release may have removed its instances.
    let is_repair = state.has_rollout_drain && !rollout.is_per_instance;
    if state.instances.is_empty() && !is_repair {
        return Err(format!(
            "this host has no service `{}`; `hivemind services` lists the instances",
            rollout.service
        ));
    }
    let is_unchecked = |instance: &&InstanceState| instance.check == CheckResult::Unchecked;
    match state.instances.iter().find(is_unchecked) {
        Some(InstanceState { id, .. }) => Err(format!(
            "{id} has no health check, so a rollout cannot tell whether it works; give it one"
        )),
        None => Ok(()),
    }
}

/// Whether all readers serve the resumed instances, or never will.
fn is_settled(state: &ServiceState) -> bool {
    state.details.fault.is_some() || !state.readers.iter().any(|reader| reader.awaits_host)
}

fn has_results(state: &ServiceState) -> bool {
    let mut checks = state.instances.iter().map(|instance| instance.check);
    checks.all(|check| check != CheckResult::Pending)
}

/// Why the new release is not known to work, for people.
fn fault_of(state: &ServiceState) -> Option<String> {
    if state.instances.is_empty() {
        return Some("the service has no instance on this host".to_owned());
    }
    state.instances.iter().find_map(InstanceState::fault)
}
