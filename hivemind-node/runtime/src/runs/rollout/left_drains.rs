//! The drains that outlast the steps of a turn. None of them leaves clients without an instance.
//!
//! | the drain | ends |
//! |---|---|
//! | waits for the next rollout | if none follows at once, or if clients need the instances |
//! | covers a running command, or was left by a failed turn | for the instances that work, if clients need them |
//!
//! A failed turn of a version before 0.1.5 is the exception: its drain stays.

use std::collections::{BTreeMap, BTreeSet};
use std::time::Duration;

use hivemind_core::machine::Phase;
use hivemind_core::wire::run::RunId;
use hivemind_sections::ServiceRegistry;
use hivemind_sections::catalog::{ChangeRequest, RolloutStage};
use hivemind_types::{Standing, TurnFacts, TurnPlan, plan_turn};
use parking_lot::Mutex;
use tokio::sync::Notify;
use tokio::time::{Instant, sleep};

use super::instances::{Selection, is_host_drained, read_services};
use super::other_turns::outlook;
use super::readers::Readers;
use crate::NodeHandle;
use crate::rollout_messages::{CheckResult, InstanceState};

/// While a rollout has drained a service, the host checks this often that it still should.
const INTERVAL: Duration = Duration::from_secs(1);

pub(super) struct LeftDrains {
    node: NodeHandle,
    readers: Readers,
    has_drained: Notify,
    /// Until when the turn of each service checks its drain itself.
    guarded_until: Mutex<BTreeMap<String, Instant>>,
}

impl LeftDrains {
    pub(super) fn new(node: NodeHandle, readers: Readers) -> Self {
        LeftDrains {
            node,
            readers,
            has_drained: Notify::new(),
            guarded_until: Mutex::default(),
        }
    }

    /// Leaves the drain of a service to its turn for some time. Otherwise that would mistake the end
    /// of the drain for the decision of an operator.
    pub(super) fn leave_to_turn(&self, service: &str, time: Duration) {
        let now = Instant::now();
        let mut guarded_until = self.guarded_until.lock();
        guarded_until.retain(|_, until| *until > now);
        guarded_until.insert(service.to_owned(), now + time);
        self.has_drained.notify_one();
    }

    fn is_guarded(&self, service: &str) -> bool {
        let until = self.guarded_until.lock().get(service).copied();
        until.is_some_and(|until| until > Instant::now())
    }

    /// Keeps a service drained for the turn after the one in the rollout `id`, if it
    /// [should](Self::should_hold). Returns whether it does.
    pub(super) async fn try_hold(&self, step: Selection<'_>, id: RunId) -> Result<bool, String> {
        if self.should_hold(id, step.service).await != Some(true) {
            return Ok(false);
        }
        step.set_stage(RolloutStage::Held(id)).await?;
        self.has_drained.notify_one();
        Ok(true)
    }

    /// Whether another turn follows at once, and no reader needs this host. `None` if the region
    /// cannot tell.
    async fn should_hold(&self, id: RunId, service: &str) -> Option<bool> {
        let is_overdue = outlook(&self.node, id, service)
            .await
            .map(|outlook| outlook.has_overdue_turn);
        let all = Selection {
            node: &self.node,
            service,
            others: &BTreeSet::new(),
        };
        if is_overdue != Some(false) && self.may_drain(all, Standing::Serving).await == Ok(false) {
            return Some(false);
        }
        is_overdue
    }

    /// Leaves instances drained after a failure of the rollout `id`, unless clients need them.
    /// Returns whether it does.
    pub(super) async fn try_leave(
        &self,
        failed: Selection<'_>,
        id: RunId,
        standing: Standing,
    ) -> Result<bool, String> {
        if !self.may_drain(failed, standing).await? {
            return Ok(false);
        }
        failed.set_stage(RolloutStage::Failed(id)).await?;
        self.has_drained.notify_one();
        Ok(true)
    }

    /// Whether a drain gives clients something better than instances with this standing.
    async fn may_drain(&self, drained: Selection<'_>, standing: Standing) -> Result<bool, String> {
        let mut state = drained.state(&drained.read().await?);
        self.readers.ask_for_substitutes(drained, &mut state).await;
        let plan = plan_turn(TurnFacts {
            standing,
            first_waiting: None,
            substitutes: state.details.substitutes,
            is_repair_pending: false,
            allows_outage: true,
        });
        Ok(plan == TurnPlan::Drain)
    }

    /// Ends the drains that do harm, also after a restart. Never returns.
    pub(super) async fn run(&self) {
        let node = &self.node;
        node.wait_for_status(|status| status.machine.phase == Phase::Member)
            .await;
        if node.role_handle::<ServiceRegistry>().is_none() {
            return std::future::pending().await;
        }
        loop {
            match Box::pin(self.review_all()).await {
                Ok(0) => self.has_drained.notified().await,
                Ok(_) => {}
                Err(error) => tracing::debug!(%error, "cannot review the drains of rollouts"),
            }
            sleep(INTERVAL).await;
        }
    }

    /// Returns the number of drains that it has found.
    async fn review_all(&self) -> Result<usize, String> {
        let response = read_services(&self.node, ChangeRequest::default()).await?;
        let services = &response.services;
        for service in &services.rollout_drains {
            let all = Selection {
                node: &self.node,
                service,
                others: &BTreeSet::new(),
            };
            match services.held_drains.get(service) {
                Some(&id) if self.should_hold(id, service).await == Some(false) => {
                    all.set_stage(RolloutStage::Released(id)).await?;
                }
                Some(_) => {}
                None if response.lasting_drains.contains(service) => {}
                None => self.resume_if_needed(all).await?,
            }
        }
        Ok(services.rollout_drains.len())
    }

    async fn resume_if_needed(&self, all: Selection<'_>) -> Result<(), String> {
        if self.is_guarded(all.service) || is_host_drained(&self.node) {
            return Ok(());
        }
        let instances = all.state(&all.read().await?).instances;
        let (working, others): (Vec<_>, Vec<_>) = instances
            .into_iter()
            .partition(|instance| instance.is_drained && works(instance));
        if working.is_empty() {
            return Ok(());
        }
        let working = Selection {
            others: &others.into_iter().map(|instance| instance.id).collect(),
            ..all
        };
        // A turn may have begun while the readers were asked.
        if !self.may_drain(working, Standing::Serving).await? && !self.is_guarded(all.service) {
            tracing::info!(
                service = all.service,
                "ending the drain of a rollout, because clients need it"
            );
            working.set_stage(RolloutStage::Ended).await?;
        }
        Ok(())
    }
}

pub(super) fn works(instance: &InstanceState) -> bool {
    matches!(instance.check, CheckResult::Passing | CheckResult::Warning)
}
