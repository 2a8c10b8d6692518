//! The turn of a host in a reboot.
//!
//! ```text
//! first process:   the host can stop -> drain -> the command -> save a record -> reboot
//! second process:  a new boot id -> its votes count -> its checks pass -> resume
//! ```
//!
//! The shutdown kills the first process without a result. The voters retry their step, and the
//! executor then finds the turn in its journal, and starts only the second part. That part has no
//! way to reboot, so a turn reboots at most once.

use std::collections::BTreeSet;
use std::time::Duration;

use hivemind_core::duration_text;
use hivemind_core::ids::NodeName;
use tokio::time::{Instant, sleep};

use super::boot::{Boot, BootRecord};
use super::context::{Halt, SURVEY_INTERVAL, until_stopped};
use super::take_out::TakeOut;
use super::turn::Turn;
use crate::rollout_messages::{Action, CheckResult, InstanceState, PROXY_INSTANCE, ServiceState};

/// How long a host waits until it can stop. Another daemon may just be restarting.
const GUARD_TIMEOUT: Duration = Duration::from_secs(10);
/// The shutdown must end this process within this time.
const SHUTDOWN_TIMEOUT: Duration = Duration::from_mins(10);

/// The state of a host that has run the command, but does not reboot.
#[derive(Debug)]
pub(in crate::runs) enum NoReboot {
    /// The cluster needs it, so it is back in rotation. The reason is for people.
    Resumed(String),
    Drained(Halt),
}

/// The turn of this host.
pub(in crate::runs) struct RebootTurn<'a, B> {
    pub(in crate::runs) turn: Turn<'a>,
    machine: &'a B,
    record: BootRecord,
}

impl<'a, B: Boot> RebootTurn<'a, B> {
    pub(in crate::runs) fn new(turn: Turn<'a>, machine: &'a B, nonce: u128) -> Self {
        let record = BootRecord {
            nonce,
            boot: machine.id(),
            services: BTreeSet::new(),
        };
        RebootTurn {
            turn,
            machine,
            record,
        }
    }

    /// Continues the turn of a former process. Fails if that has not got as far as the reboot.
    pub(in crate::runs) fn restore(&mut self) -> Result<(), String> {
        let saved = self.machine.load()?;
        self.record = saved
            .filter(|saved| saved.nonce == self.record.nonce)
            .ok_or("the host or its command service stopped before the planned reboot")?;
        Ok(())
    }

    /// Returns when the command may start. After an error, the host is as it was.
    pub(in crate::runs) async fn take_out(
        &mut self,
        stop: impl Future<Output = ()>,
    ) -> Result<(), Halt> {
        let result = until_stopped(self.drain(), stop).await;
        if result.is_err() {
            self.turn.context.undo().await;
        }
        result
    }

    async fn drain(&mut self) -> Result<(), Halt> {
        let before = self.turn.context.daemon.ask(Action::Read).await?;
        self.record.services = services_of(&before);
        if !self.turn.context.rollout.allows_outage {
            self.wait_for(Action::CheckVotes, GUARD_TIMEOUT).await?;
        }
        TakeOut::new(&mut self.turn.context).run().await?;
        // A service may have been missing for a moment, as Patroni is after a switchover.
        let after = self.turn.context.daemon.ask(Action::Read).await?;
        self.record.services.extend(services_of(&after));
        Ok(self.wait_until_dispensable().await?)
    }

    /// Call this if the command has succeeded. Returns only if the machine does not reboot.
    pub(in crate::runs) async fn reboot(&mut self, stop: impl Future<Output = ()>) -> NoReboot {
        let steps = async {
            self.machine.save(self.record.clone()).await?;
            // Another host may have failed during a long command.
            if let Err(reason) = self.wait_until_dispensable().await {
                self.turn
                    .context
                    .print(&format!("not rebooting: {reason}"))
                    .await;
                self.wait_until_healthy().await?;
                self.turn.resume().await?;
                return Ok(format!("not rebooted: {reason}"));
            }
            // A host that has stayed in rotation needs the drain too: it marks the stop as planned.
            if !self
                .turn
                .context
                .daemon
                .ask(Action::Read)
                .await?
                .has_rollout_drain
            {
                self.turn.context.daemon.ask(Action::Drain).await?;
            }
            self.turn.context.print("rebooting").await;
            self.machine.reboot().await?;
            Err(wait_for_shutdown().await.into())
        };
        until_stopped(steps, stop)
            .await
            .map_or_else(NoReboot::Drained, NoReboot::Resumed)
    }

    /// Leaves the host drained, unless clients need it. Returns the next step, for people.
    pub(in crate::runs) async fn abandon(&mut self, host: &NodeName) -> String {
        let state = self.turn.context.clean_up(Action::Abandon).await;
        if state.is_some_and(|state| state.details.last_instance_of.is_some()) {
            return format!(
                "{host} is in rotation, because clients need it. Repair it, and retry the reboot"
            );
        }
        format!(
            "{host} stays drained. Repair it, and retry the reboot, or run `hivemind resume {host}`"
        )
    }

    /// Call this after [`RebootTurn::restore`]. Returns when the next host may reboot.
    pub(in crate::runs) async fn put_back(
        &mut self,
        stop: impl Future<Output = ()>,
    ) -> Result<(), Halt> {
        let steps = async {
            if self.machine.id() == self.record.boot {
                // Only this process has restarted, perhaps during the shutdown.
                return Err(wait_for_shutdown().await.into());
            }
            self.turn.context.print("the host has booted").await;
            let limit = Duration::from_millis(self.turn.context.rollout.healthy_timeout_ms);
            self.wait_for(Action::CheckCaughtUp, limit).await?;
            self.wait_until_healthy().await
        };
        until_stopped(steps, stop).await?;
        self.turn.resume().await.map(drop)
    }

    async fn wait_until_dispensable(&mut self) -> Result<(), String> {
        if self.turn.context.rollout.allows_outage {
            return Ok(());
        }
        self.wait_for(Action::CheckVotes, GUARD_TIMEOUT).await?;
        self.wait_for(Action::CheckServices, GUARD_TIMEOUT).await
    }

    async fn wait_until_healthy(&mut self) -> Result<(), Halt> {
        let expected = &self.record.services;
        self.turn
            .wait_until_healthy(&|state| fault_of(state, expected))
            .await
    }

    /// Repeats a check until it passes. After the limit, returns its last error.
    async fn wait_for(&mut self, check: Action, limit: Duration) -> Result<(), String> {
        let deadline = Instant::now() + limit;
        loop {
            match self.turn.context.daemon.ask(check).await {
                Err(_) if Instant::now() < deadline => sleep(SURVEY_INTERVAL).await,
                result => return result.map(drop),
            }
        }
    }
}

/// Returns the reason of the failure if this process is still alive after the timeout.
async fn wait_for_shutdown() -> String {
    sleep(SHUTDOWN_TIMEOUT).await;
    format!(
        "the host has not shut down within {}; see `systemctl list-jobs` there",
        duration_text::format(SHUTDOWN_TIMEOUT)
    )
}

fn services_of(state: &ServiceState) -> BTreeSet<String> {
    let ids = state.instances.iter().map(|instance| instance.id.as_str());
    ids.map(|id| {
        id.split_once(':')
            .map_or(id, |(service, _)| service)
            .to_owned()
    })
    .collect()
}

/// Why the host is not known to work, for people. An application that registers itself has no check
/// that could fail until it has started.
fn fault_of(state: &ServiceState, expected: &BTreeSet<String>) -> Option<String> {
    match expected.difference(&services_of(state)).next() {
        Some(missing) if missing == PROXY_INSTANCE => {
            Some("nginx does not accept connections".to_owned())
        }
        Some(missing) => Some(format!("the service {missing} has not registered again")),
        None => state
            .instances
            .iter()
            .filter(|instance| instance.check != CheckResult::Unchecked)
            .find_map(InstanceState::fault),
    }
}
