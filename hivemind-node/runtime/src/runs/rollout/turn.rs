//! The steps of a rollout before and after the command.
//!
//! ```text
//! another host is healthy -> drain -> readers know it -> caches and connections end     a halt here undoes the drain
//! the command -> a fresh check passes, twice -> resume -> readers know it               a halt here leaves it
//! ```

use std::time::Duration;

use hivemind_core::duration_text;
use hivemind_core::wire::run::Rollout;
use tokio::sync::mpsc;
use tokio::time::{Instant, sleep, sleep_until};

use super::link::DaemonLink;
use crate::rollout_messages::{
    Action, CheckResult, InstanceState, PROXY_INSTANCE, ServiceState, UNKNOWN_CONNECTIONS,
};

/// How long a host waits for another healthy instance. A daemon may just be restarting.
const SUBSTITUTE_TIMEOUT: Duration = Duration::from_secs(5);
/// How long a drain or its end may take to reach the readers.
const READERS_TIMEOUT: Duration = Duration::from_secs(30);
const READ_INTERVAL: Duration = Duration::from_millis(200);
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

/// Returns why the instances are not known to work, for people.
type FindFault<'a> = &'a (dyn Fn(&ServiceState) -> Option<String> + Sync);

/// The turn of this host.
pub(in crate::runs) struct Turn<'a> {
    pub(super) rollout: &'a Rollout,
    daemon: DaemonLink,
    /// The output of the command, which also has the progress.
    output: &'a mpsc::Sender<Vec<u8>>,
    /// Restores the state before the drain.
    undo: Option<Action>,
}

impl<'a> Turn<'a> {
    pub(in crate::runs) fn new(
        rollout: &'a Rollout,
        daemon: DaemonLink,
        output: &'a mpsc::Sender<Vec<u8>>,
    ) -> Self {
        Turn {
            rollout,
            daemon,
            output,
            undo: None,
        }
    }

    /// Returns when the command may start. After an error, the service is as it was.
    pub(in crate::runs) async fn take_out(
        &mut self,
        stop: impl Future<Output = ()>,
    ) -> Result<(), Halt> {
        let result = until_stopped(self.drain(), stop).await;
        if result.is_err() {
            self.undo().await;
        }
        result
    }

    /// Runs the command. If it cannot start, the drain is undone.
    pub(in crate::runs) async fn run<T>(
        &mut self,
        command: impl Future<Output = Result<T, Halt>>,
    ) -> Result<T, Halt> {
        self.print("running the command").await;
        let result = command.await;
        if result.is_err() {
            self.undo().await;
        }
        result
    }

    pub(super) async fn undo(&mut self) {
        if let Some(action) = self.undo.take() {
            self.clean_up(action).await;
            // The voters must learn of this first. They begin the next rollout with drained hosts.
            sleep(SURVEY_INTERVAL).await;
        }
    }

    /// Call this if the command has succeeded. Returns when the next host may drain. After an
    /// error, call [`Turn::abandon`].
    pub(in crate::runs) async fn put_back(
        &mut self,
        stop: impl Future<Output = ()>,
    ) -> Result<(), Halt> {
        until_stopped(self.wait_until_healthy(&fault_of), stop).await?;
        // The release works, so a cancellation has nothing to prevent any more.
        self.resume().await.map_err(Halt::Failed)
    }

    /// Leaves the service drained. Returns the next step, for people.
    pub(in crate::runs) async fn abandon(&mut self) -> String {
        self.clean_up(Action::Abandon).await;
        format!(
            "{} stays drained here. Repair the release, and retry the rollout: it starts with \
             this host",
            self.rollout.service
        )
    }

    pub(super) async fn ask(&mut self, action: Action) -> Result<ServiceState, String> {
        self.daemon.ask(action).await
    }

    pub(super) async fn clean_up(&mut self, action: Action) {
        if let Err(error) = self.daemon.ask(action).await {
            self.print(&format!("cannot change the drain: {error}"))
                .await;
        }
    }

    async fn drain(&mut self) -> Result<(), String> {
        let service = &self.rollout.service;
        let before = self.daemon.ask(Action::Read).await?;
        // A broken release may have removed its instances.
        if before.instances.is_empty() && !before.has_rollout_drain {
            return Err(format!(
                "this host has no service `{service}`; `hivemind services` lists the instances"
            ));
        }
        if let Some(unchecked) = before
            .instances
            .iter()
            .find(|instance| instance.check == CheckResult::Unchecked)
        {
            return Err(format!(
                "{} has no health check, so a rollout cannot tell whether it works; give it one",
                unchecked.id
            ));
        }
        let is_healthy = before
            .instances
            .iter()
            .any(|instance| !instance.is_drained && instance.check != CheckResult::Failing);
        let needs_substitute = is_healthy && !self.rollout.allows_outage;
        if needs_substitute {
            self.wait_for_substitute().await?;
        }
        self.drain_and_wait(&before, needs_substitute).await
    }

    /// Drains the instances, and returns when their clients are gone.
    pub(super) async fn drain_and_wait(
        &mut self,
        before: &ServiceState,
        needs_substitute: bool,
    ) -> Result<(), String> {
        self.undo = Some(if before.has_rollout_drain {
            Action::Abandon
        } else {
            Action::Resume
        });
        let drained = self.daemon.ask(Action::Drain).await?;
        self.print(&format!(
            "drained {}; waiting for its clients",
            self.names(&drained.instances)
        ))
        .await;
        self.wait_for_readers(needs_substitute).await?;
        let last = self.wait_for_clients(needs_substitute).await?;
        // A proxy knows of the drain a moment before it tries to load it, so the first survey can
        // miss that this fails.
        if self.obstacle(&last).is_some() {
            self.wait_for_readers(needs_substitute).await?;
            self.wait_for_clients(needs_substitute).await?;
        }
        Ok(())
    }

    async fn wait_for_substitute(&mut self) -> Result<(), String> {
        let has_substitute = |state: &ServiceState| !state.readers.is_empty() && !is_needed(state);
        let state = self
            .poll(
                Action::Survey,
                Instant::now() + SUBSTITUTE_TIMEOUT,
                has_substitute,
            )
            .await?;
        if state.readers.is_empty() {
            let advice = "start a node with the role observer, or pass --allow-outage";
            return Err(format!(
                "no DNS server, proxy or observer can tell whether another instance is healthy; {advice}"
            ));
        }
        self.require_substitute(&state)
    }

    fn require_substitute(&self, state: &ServiceState) -> Result<(), String> {
        if is_needed(state) {
            let advice = "repair another host first, for example by a rollout with --on, or pass --allow-outage";
            return Err(format!(
                "this host has the last healthy instance of {}; {advice}",
                self.rollout.service
            ));
        }
        Ok(())
    }

    /// Fails if the reasons for which the command may start have ended since the drain.
    async fn survey_drain(&mut self, needs_substitute: bool) -> Result<ServiceState, String> {
        let state = self.daemon.ask(Action::Survey).await?;
        if let Some(resumed) = state.instances.iter().find(|instance| !instance.is_drained) {
            self.undo = Some(Action::Resume);
            return Err(format!(
                "{} was resumed before the command could start; retry the rollout",
                resumed.id
            ));
        }
        if needs_substitute && self.rollout.reboots {
            self.daemon.ask(Action::CheckServices).await?;
        } else if needs_substitute {
            self.require_substitute(&state)?;
        }
        Ok(state)
    }

    async fn wait_for_readers(&mut self, needs_substitute: bool) -> Result<(), String> {
        let deadline = Instant::now() + READERS_TIMEOUT;
        loop {
            let state = self.survey_drain(needs_substitute).await?;
            let Some(obstacle) = self.obstacle(&state) else {
                if !state.silent_readers.is_empty() {
                    self.print(&format!(
                        "warning: no confirmation of the drain from {}",
                        state.silent_readers.join(", ")
                    ))
                    .await;
                }
                return Ok(());
            };
            if Instant::now() >= deadline {
                return Err(obstacle);
            }
            sleep(SURVEY_INTERVAL).await;
        }
    }

    /// Why clients may still be sent to this host, for people.
    fn obstacle(&self, state: &ServiceState) -> Option<String> {
        if let Some(reader) = state.readers.iter().find(|reader| reader.serves_host) {
            return Some(format!(
                "the drain has not reached {}; see `hivemind problems`",
                reader.name
            ));
        }
        if self.rollout.allows_outage {
            return None;
        }
        let proxy = state
            .readers
            .iter()
            .find_map(|reader| reader.outdated_proxy.as_ref())?;
        Some(format!(
            "nginx on {proxy} has not loaded the drain, and may still send requests here; check that its daemon runs and that \
             `nginx -t` passes there, or pass --allow-outage"
        ))
    }

    /// Returns the last survey.
    async fn wait_for_clients(&mut self, needs_substitute: bool) -> Result<ServiceState, String> {
        let caches_end = Instant::now() + Duration::from_millis(self.rollout.drain_time_ms);
        let drain_timeout = Duration::from_millis(self.rollout.drain_timeout_ms);
        let deadline = caches_end + drain_timeout;
        let mut has_explained = false;
        loop {
            // A survey takes time, and must not count the connections too early.
            let start = Instant::now();
            let state = self.survey_drain(needs_substitute).await?;
            let open = state.connections;
            if start >= caches_end && open == 0 {
                return Ok(state);
            }
            if start >= caches_end && open == UNKNOWN_CONNECTIONS && !has_explained {
                has_explained = true;
                self.print(&format!(
                    "cannot see all connections of {} (in a container, or on another machine?); \
                     waiting {} as if some were open (--drain-timeout)",
                    if self.rollout.reboots {
                        "some instances".to_owned()
                    } else {
                        self.names(&state.instances)
                    },
                    duration_text::format(drain_timeout)
                ))
                .await;
            }
            if start >= deadline {
                if open != UNKNOWN_CONNECTIONS {
                    self.print(&format!(
                        "warning: connections still open: {open}; --drain-timeout gives them more time"
                    )).await;
                }
                return Ok(state);
            }
            let next = if start < caches_end {
                caches_end
            } else {
                deadline
            };
            sleep_until(next.min(Instant::now() + SURVEY_INTERVAL)).await;
        }
    }

    pub(super) async fn wait_until_healthy(
        &mut self,
        fault_of: FindFault<'_>,
    ) -> Result<(), String> {
        self.print("waiting for a passing check").await;
        self.daemon.ask(Action::Recheck).await?;
        let limit = Duration::from_millis(self.rollout.healthy_timeout_ms);
        let min_healthy = Duration::from_millis(self.rollout.min_healthy_ms);
        let deadline = Instant::now() + limit;
        loop {
            let mut state = self
                .poll(Action::Read, deadline, |state| fault_of(state).is_none())
                .await?;
            // A release can crash after its first answer, and a command can return before the old
            // process has ended.
            if fault_of(&state).is_none() && !min_healthy.is_zero() {
                sleep(min_healthy).await;
                self.daemon.ask(Action::Recheck).await?;
                let has_results = |state: &ServiceState| {
                    state
                        .instances
                        .iter()
                        .all(|instance| instance.check != CheckResult::Pending)
                };
                state = self
                    .poll(Action::Read, Instant::now() + limit, has_results)
                    .await?;
            }
            let Some(fault) = fault_of(&state) else {
                return Ok(());
            };
            if Instant::now() >= deadline {
                return Err(format!(
                    "not healthy after {}: {fault}",
                    duration_text::format(limit)
                ));
            }
        }
    }

    pub(super) async fn resume(&mut self) -> Result<(), String> {
        let resumed = self.daemon.ask(Action::Resume).await?;
        if resumed.has_rollout_drain {
            self.print("staying drained, because the next rollout follows on this host")
                .await;
            return Ok(());
        }
        let state = self
            .poll(Action::Survey, Instant::now() + READERS_TIMEOUT, is_back)
            .await?;
        if let Some(failing) = state
            .instances
            .iter()
            .find(|instance| instance.check == CheckResult::Failing)
        {
            return Err(format!(
                "{} failed when it got clients: {}",
                failing.id, failing.output
            ));
        }
        // The next host does not drain if that reader needs it.
        if let Some(reader) = state.readers.iter().find(|reader| reader.awaits_host) {
            self.print(&format!(
                "warning: {} does not serve this host yet",
                reader.name
            ))
            .await;
        }
        let (drained, resumed): (Vec<_>, Vec<_>) = state
            .instances
            .into_iter()
            .partition(|instance| instance.is_drained);
        if !resumed.is_empty() {
            self.print(&format!("resumed {}", self.names(&resumed)))
                .await;
        }
        if !drained.is_empty() {
            self.print(&format!(
                "still drained by an operator: {}",
                self.names(&drained)
            ))
            .await;
        }
        Ok(())
    }

    /// The first state that `is_reached` accepts, or else the one at the deadline.
    async fn poll(
        &mut self,
        action: Action,
        deadline: Instant,
        is_reached: impl Fn(&ServiceState) -> bool,
    ) -> Result<ServiceState, String> {
        loop {
            let state = self.daemon.ask(action).await?;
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

    fn names(&self, instances: &[InstanceState]) -> String {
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
    step: impl Future<Output = Result<T, String>>,
    stop: impl Future<Output = ()>,
) -> Result<T, Halt> {
    tokio::select! {
        biased;
        () = stop => Err(Halt::Cancelled),
        result = step => result.map_err(Halt::Failed),
    }
}

fn is_back(state: &ServiceState) -> bool {
    !state.readers.iter().any(|reader| reader.awaits_host)
}

fn is_needed(state: &ServiceState) -> bool {
    state.readers.iter().any(|reader| reader.needs_host)
}

/// Why the new release is not known to work, for people.
fn fault_of(state: &ServiceState) -> Option<String> {
    if state.instances.is_empty() {
        return Some("the service has no instance on this host".to_owned());
    }
    state.instances.iter().find_map(instance_fault)
}

pub(super) fn instance_fault(
    InstanceState {
        id, check, output, ..
    }: &InstanceState,
) -> Option<String> {
    match check {
        CheckResult::Passing => None,
        CheckResult::Unchecked => Some(format!("{id} has no check any more")),
        CheckResult::Pending => Some(format!("the check of {id} has no new result")),
        CheckResult::Warning => Some(format!("the check of {id} has a warning: {output}")),
        CheckResult::Failing => Some(format!("the check of {id} fails: {output}")),
    }
}
