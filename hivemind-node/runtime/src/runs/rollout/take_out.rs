//! The part of a turn before its command. It follows [`plan_turn`], and asks for the plan again
//! each second, because other instances can fail at any time.

use std::time::Duration;

use hivemind_core::duration_text;
use hivemind_types::{Standing, Substitutes, TurnFacts, TurnPlan, plan_turn};
use tokio::time::{Instant, sleep, sleep_until};

use super::context::{Halt, READERS_TIMEOUT, SURVEY_INTERVAL, TurnContext, check_release};
use crate::rollout_messages::{Action, ServiceState, UNKNOWN_CONNECTIONS};

/// How long a host waits for another healthy instance. A daemon may just be restarting.
const SUBSTITUTE_TIMEOUT: Duration = Duration::from_secs(5);
/// How long it waits if the turn of another host may bring one. That may include a boot.
const REPAIR_TIMEOUT: Duration = Duration::from_mins(15);

/// Why a drain ends before the command.
enum Interruption {
    /// Clients need the instances again.
    NewPlan,
    Halt(Halt),
}

impl<E: Into<Halt>> From<E> for Interruption {
    fn from(error: E) -> Self {
        Interruption::Halt(error.into())
    }
}

pub(super) struct TakeOut<'t, 'a> {
    turn: &'t mut TurnContext<'a>,
    /// The standing of the instances before their drain.
    standing: Standing,
    gives_up_at: Instant,
}

impl<'t, 'a> TakeOut<'t, 'a> {
    pub(super) fn new(turn: &'t mut TurnContext<'a>) -> Self {
        TakeOut {
            turn,
            standing: Standing::Serving,
            gives_up_at: Instant::now() + REPAIR_TIMEOUT,
        }
    }

    /// Returns when the command may start. After an error, the caller must undo the drain.
    pub(super) async fn run(mut self) -> Result<(), Halt> {
        loop {
            let before = self.wait_until_allowed().await?;
            if self.plan(&before) == TurnPlan::StayInRotation {
                self.turn.daemon.ask(Action::Undrain).await?;
                self.turn
                    .print("not draining, because no other instance can take the clients")
                    .await;
                return Ok(());
            }
            match self.drain(&before).await {
                Ok(()) => return Ok(()),
                Err(Interruption::Halt(halt)) => return Err(halt),
                Err(Interruption::NewPlan) => self.turn.undo().await,
            }
            if Instant::now() >= self.gives_up_at {
                return Err("the other instances keep failing".to_owned().into());
            }
            // Each drain reloads the proxies, so it must not follow a flapping instance at once.
            sleep(SURVEY_INTERVAL).await;
        }
    }

    fn plan(&self, state: &ServiceState) -> TurnPlan {
        let progress = state.details.progress.unwrap_or_default();
        plan_turn(TurnFacts {
            standing: self.standing,
            first_waiting: None,
            substitutes: if self.needs_tag(state) {
                Substitutes::None
            } else {
                state.details.substitutes
            },
            is_repair_pending: progress.is_repair_pending && Instant::now() < self.gives_up_at,
            allows_outage: self.turn.rollout.allows_outage,
        })
    }

    /// Whether the service has a substitute, but the clients of a tag would get no instance. If the
    /// turn goes on nevertheless, it drains for the sake of the other clients.
    fn needs_tag(&self, state: &ServiceState) -> bool {
        state.details.substitutes == Substitutes::Healthy
            && state.details.last_instance_of.is_some()
            && self.standing == Standing::Serving
            && !self.turn.rollout.allows_outage
    }

    /// Fails if a release of this run has failed, on this host or on another one.
    async fn guard(&mut self) -> Result<ServiceState, Halt> {
        let state = self.turn.daemon.ask(Action::Guard).await?;
        check_release(&state)?;
        if state.details.progress.is_some_and(|run| run.is_stopped) {
            return Err(Halt::Cancelled);
        }
        Ok(state)
    }

    /// Returns the first state whose plan lets the turn go on.
    async fn wait_until_allowed(&mut self) -> Result<ServiceState, Halt> {
        let mut refuses_at = Instant::now() + SUBSTITUTE_TIMEOUT;
        let mut is_paused = false;
        // A pause whose reply was lost must end too.
        let mut may_be_paused = false;
        loop {
            let state = self.guard().await?;
            self.standing = state.details.standing;
            match self.plan(&state) {
                TurnPlan::Refuse if Instant::now() >= refuses_at => {
                    return Err(self.refusal(&state).into());
                }
                TurnPlan::Refuse => {}
                TurnPlan::Wait => {
                    refuses_at = Instant::now() + SUBSTITUTE_TIMEOUT;
                    if !std::mem::replace(&mut may_be_paused, true) {
                        self.turn
                            .print("clients need this host; waiting for the turn of another one")
                            .await;
                    }
                    is_paused = is_paused || self.is_accepted(Action::Pause).await?;
                }
                TurnPlan::Drain | TurnPlan::StayInRotation => {
                    if !may_be_paused || self.is_accepted(Action::Continue).await? {
                        return Ok(state);
                    }
                }
            }
            sleep(SURVEY_INTERVAL).await;
        }
    }

    async fn is_accepted(&mut self, action: Action) -> Result<bool, Halt> {
        Ok(self.turn.daemon.ask(action).await?.details.is_accepted)
    }

    fn refusal(&self, state: &ServiceState) -> String {
        let rollout = self.turn.rollout;
        let advice = if rollout.reboots || self.needs_tag(state) {
            "start or promote another one"
        } else if rollout.is_per_instance {
            "start or repair another one"
        } else if state.instances.len() > 1 {
            "pass --per-instance to change its instances one after the other"
        } else {
            "repair another host first, add a second instance here and pass --per-instance"
        };
        state.details.refusal(advice)
    }

    /// Drains the instances, and returns when their clients are gone.
    async fn drain(&mut self, before: &ServiceState) -> Result<(), Interruption> {
        self.turn.undo = Some(if before.has_rollout_drain {
            Action::Abandon
        } else {
            Action::Undrain
        });
        let drained = self.turn.daemon.ask(Action::Drain).await?;
        if before.details.is_worker {
            return Ok(());
        }
        let names = self.turn.names(&drained.instances);
        self.turn
            .print(&format!("drained {names}; waiting for its clients"))
            .await;
        self.wait_for_readers().await?;
        let last = self.wait_for_clients().await?;
        // A proxy knows of the drain a moment before it tries to load it, so the first survey can
        // miss that this fails.
        if self.obstacle(&last).is_some() {
            self.wait_for_readers().await?;
            self.wait_for_clients().await?;
        }
        Ok(())
    }

    /// Fails if the reasons for the drain have ended, or the drain itself.
    async fn survey_drain(&mut self) -> Result<ServiceState, Interruption> {
        let state = self.guard().await?;
        if self.plan(&state) != TurnPlan::Drain {
            return Err(Interruption::NewPlan);
        }
        if let Some(resumed) = state.instances.iter().find(|instance| !instance.is_drained) {
            self.turn.undo = Some(Action::Undrain);
            let id = &resumed.id;
            let reason =
                format!("{id} was resumed before the command could start; retry the rollout");
            return Err(reason.into());
        }
        Ok(state)
    }

    async fn wait_for_readers(&mut self) -> Result<(), Interruption> {
        let deadline = Instant::now() + READERS_TIMEOUT;
        loop {
            let state = self.survey_drain().await?;
            let Some(obstacle) = self.obstacle(&state) else {
                if !state.silent_readers.is_empty() {
                    let silent = state.silent_readers.join(", ");
                    self.turn
                        .print(&format!(
                            "warning: no confirmation of the drain from {silent}"
                        ))
                        .await;
                }
                return Ok(());
            };
            if Instant::now() >= deadline {
                return Err(obstacle.into());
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
        if self.turn.rollout.allows_outage {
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
    async fn wait_for_clients(&mut self) -> Result<ServiceState, Interruption> {
        let rollout = self.turn.rollout;
        let caches_end = Instant::now() + Duration::from_millis(rollout.drain_time_ms);
        let drain_timeout = Duration::from_millis(rollout.drain_timeout_ms);
        let deadline = caches_end + drain_timeout;
        let mut has_explained = false;
        loop {
            // A survey takes time, and must not count the connections too early.
            let start = Instant::now();
            let state = self.survey_drain().await?;
            let open = state.connections;
            if start >= caches_end && open == 0 {
                return Ok(state);
            }
            if start >= caches_end && open == UNKNOWN_CONNECTIONS && !has_explained {
                has_explained = true;
                let names = if rollout.reboots {
                    "some instances".to_owned()
                } else {
                    self.turn.names(&state.instances)
                };
                let text = format!(
                    "cannot see all connections of {names} (in a container, or on another machine?); \
                     waiting {} as if some were open (--drain-timeout)",
                    duration_text::format(drain_timeout)
                );
                self.turn.print(&text).await;
            }
            if start >= deadline {
                if open != UNKNOWN_CONNECTIONS {
                    let text = format!(
                        "warning: connections still open: {open}; --drain-timeout gives them more time"
                    );
                    self.turn.print(&text).await;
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
}
