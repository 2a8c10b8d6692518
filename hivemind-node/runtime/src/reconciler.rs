//! Applies the desired state of a role to the outside world, and retries until it succeeds. Each
//! role has its own task, so a failing role does not affect the others. A role that could not start
//! is started here too, before its first state is applied.

use std::sync::{Arc, OnceLock};
use std::time::Duration;

use hivemind_base::supervisor::{Backoff, Supervisor, TaskTracker, catch_panic};
use hivemind_core::role::{
    AnyApply, AnyDesiredState, BoxError, MetricsReader, ProblemReporter, RoleContext, RoleHandle,
};
use tokio::sync::watch;

/// The delays before retries.
const RETRIES: Backoff = Backoff::new(Duration::from_millis(100), Duration::from_secs(30));
/// When the node stops, an apply that is running may take this long to end.
const STOP_GRACE: Duration = Duration::from_secs(5);

/// The results of a role's [`Apply`](hivemind_core::role::Apply) so far.
#[derive(Clone, Debug, Default, PartialEq, Eq)]
#[non_exhaustive]
pub struct ApplyStatus {
    /// The number of successful calls.
    pub applied: u64,
    /// The number of calls that returned an error or panicked.
    pub failures: u64,
    /// The error of the last call; `None` if it succeeded.
    pub error: Option<String>,
}

/// The handle of a role. Empty until the role has started, and if it has none.
pub(crate) type LateHandle = Arc<OnceLock<RoleHandle>>;

/// A role that could not start with its node, for example because a port is in use.
pub(crate) struct LateStart {
    /// What the role needs to start.
    pub(crate) context: RoleContext,
    /// Receives the metrics when it has started.
    pub(crate) metrics: Arc<OnceLock<MetricsReader>>,
    /// Receives the handle when it has started.
    pub(crate) handle: LateHandle,
}

/// Connects a reconciler to its node.
pub(crate) struct ReconcilerChannels {
    pub(crate) desired: watch::Receiver<Option<AnyDesiredState>>,
    /// Closes when the role has stopped.
    pub(crate) status: watch::Sender<ApplyStatus>,
    /// The status of a role that uses this one, and so must stop first.
    pub(crate) dependent: Option<watch::Receiver<ApplyStatus>>,
}

/// Spawns the task that applies each value of `desired`. When the sender of `desired` is dropped,
/// the task stops the role and ends.
pub(crate) fn spawn_reconciler(
    mut apply: Box<dyn AnyApply>,
    mut late_start: Option<LateStart>,
    ReconcilerChannels {
        desired,
        status,
        dependent,
    }: ReconcilerChannels,
    problems: ProblemReporter,
    mut supervisor: Supervisor,
    tasks: &TaskTracker,
) {
    tasks.spawn(async move {
        // This receiver never reads a state, so each of its clones begins with the current one.
        while supervisor
            .must_restart(
                reconcile(
                    apply.as_mut(),
                    &mut late_start,
                    desired.clone(),
                    &status,
                    &problems,
                ),
                closed(desired.clone()),
            )
            .await
        {}
        if let Some(dependent) = dependent {
            closed(dependent).await;
        }
        stop_role(apply).await;
    });
}

/// Stops a role that was started. Gives up after a few seconds.
pub(crate) async fn stop_role(mut apply: Box<dyn AnyApply>) {
    if tokio::time::timeout(STOP_GRACE, apply.stop())
        .await
        .is_err()
    {
        tracing::warn!("a role did not stop in time");
    }
}

async fn reconcile(
    apply: &mut dyn AnyApply,
    late_start: &mut Option<LateStart>,
    mut desired: watch::Receiver<Option<AnyDesiredState>>,
    status: &watch::Sender<ApplyStatus>,
    problems: &ProblemReporter,
) {
    let mut backoff = RETRIES;
    loop {
        if !backoff.is_failing() && desired.changed().await.is_err() {
            return;
        }
        let Some(latest) = desired.borrow_and_update().clone() else {
            continue;
        };
        let closing = async {
            closed(desired.clone()).await;
            tokio::time::sleep(STOP_GRACE).await;
        };
        let applied = tokio::select! {
            applied = start_and_apply(apply, late_start, latest) => applied,
            () = closing => return,
        };
        problems.set_named("apply", applied.as_ref().err().cloned());
        let Err(error) = applied else {
            status
                .send_modify(|status| (status.applied, status.error) = (status.applied + 1, None));
            backoff.reset();
            continue;
        };
        status.send_modify(|status| {
            status.failures += 1;
            status.error = Some(error);
        });
        // A new desired state does not make the outside world work again, so it waits for the retry
        // too.
        tokio::select! {
            () = tokio::time::sleep(backoff.next_delay()) => {}
            () = closed(desired.clone()) => return,
        }
    }
}

/// Waits until the sender is dropped.
async fn closed<T>(mut receiver: watch::Receiver<T>) {
    while receiver.changed().await.is_ok() {}
}

/// Starts the role if it has not started yet, and calls its `apply` once.
async fn start_and_apply(
    apply: &mut dyn AnyApply,
    late_start: &mut Option<LateStart>,
    desired: AnyDesiredState,
) -> Result<(), String> {
    if let Some(LateStart {
        context,
        metrics,
        handle,
    }) = &*late_start
    {
        catch_failure(apply.start(context.clone())).await?;
        metrics.get_or_init(|| apply.metrics());
        if let Some(role) = apply.handle() {
            handle.get_or_init(|| role);
        }
        tracing::info!("a role has started that could not start with its node");
        *late_start = None;
    }
    catch_failure(apply.apply(desired)).await
}

/// Returns an error or a panic of a role as text.
async fn catch_failure(call: impl Future<Output = Result<(), BoxError>>) -> Result<(), String> {
    catch_panic(call)
        .await
        .map_err(|panic| format!("panicked: {panic}"))?
        .map_err(|error| describe(error.as_ref()))
}

/// The text of an error and of its causes.
pub(crate) fn describe(error: &dyn std::error::Error) -> String {
    let mut text = error.to_string();
    let mut cause = error.source();
    while let Some(error) = cause {
        text = format!("{text}: {error}");
        cause = error.source();
    }
    text
}

#[cfg(test)]
mod tests {
    use std::sync::Arc;

    use hivemind_core::role::{Apply, InstalledRole, Role, RoleSpec};
    use hivemind_core::view::View;
    use tokio::sync::mpsc;

    use super::*;

    /// The pure half of the roles in these tests.
    struct NumberRole;

    impl Role for NumberRole {
        type Desired = u32;

        fn spec(&self) -> RoleSpec {
            RoleSpec::new("number")
        }

        fn desired(&self, _view: &View) -> u32 {
            0
        }
    }

    fn spawn(
        apply: impl Apply<u32>,
        desired: watch::Receiver<Option<AnyDesiredState>>,
        status: watch::Sender<ApplyStatus>,
        tasks: &TaskTracker,
    ) {
        spawn_reconciler(
            InstalledRole::from((NumberRole, apply))
                .take_apply()
                .unwrap(),
            None,
            ReconcilerChannels {
                desired,
                status,
                dependent: None,
            },
            ProblemReporter::new(drop),
            Supervisor::new("applies numbers", ProblemReporter::new(drop)),
            tasks,
        );
    }

    #[derive(Debug, thiserror::Error)]
    #[error("injected failure of {0}")]
    struct InjectedFailure(u32);

    /// Fails twice for odd numbers and panics once for multiples of ten, then succeeds. Sends what
    /// it applied.
    struct FlakyApply {
        tries: u32,
        applied: mpsc::Sender<u32>,
    }

    impl Apply<u32> for FlakyApply {
        type Error = InjectedFailure;

        async fn apply(&mut self, desired: Arc<u32>) -> Result<(), InjectedFailure> {
            self.tries += 1;
            tokio::task::yield_now().await;
            assert!(
                !desired.is_multiple_of(10) || self.tries > 1,
                "injected panic"
            );
            if !desired.is_multiple_of(2) && self.tries < 3 {
                return Err(InjectedFailure(*desired));
            }
            self.tries = 0;
            self.applied.send(*desired).await.unwrap();
            Ok(())
        }
    }

    struct Fixture {
        desired_in: watch::Sender<Option<AnyDesiredState>>,
        status: watch::Receiver<ApplyStatus>,
        applied: mpsc::Receiver<u32>,
        tasks: TaskTracker,
    }

    fn fixture() -> Fixture {
        let (applied_in, applied) = mpsc::channel(16);
        let (desired_in, desired) = watch::channel(None);
        let (status_in, status) = watch::channel(ApplyStatus::default());
        let tasks = TaskTracker::new();
        let flaky = FlakyApply {
            tries: 0,
            applied: applied_in,
        };
        spawn(flaky, desired, status_in, &tasks);
        Fixture {
            desired_in,
            status,
            applied,
            tasks,
        }
    }

    fn desired_value(number: u32) -> Option<AnyDesiredState> {
        Some(Arc::new(number))
    }

    #[tokio::test(start_paused = true)]
    async fn a_failed_apply_is_reported_and_retried_until_it_succeeds() {
        let mut fixture = fixture();
        fixture.desired_in.send(desired_value(3)).unwrap();
        let failing = fixture
            .status
            .wait_for(|status| status.failures == 1)
            .await
            .unwrap()
            .clone();
        assert_eq!(failing.error.as_deref(), Some("injected failure of 3"));
        assert_eq!(fixture.applied.recv().await, Some(3));
        let status = fixture
            .status
            .wait_for(|status| status.applied == 1)
            .await
            .unwrap();
        assert_eq!((status.failures, status.error.as_deref()), (2, None));
    }

    #[tokio::test(start_paused = true)]
    async fn a_panic_is_reported_and_retried() {
        let mut fixture = fixture();
        fixture.desired_in.send(desired_value(10)).unwrap();
        let failing = fixture
            .status
            .wait_for(|status| status.failures == 1)
            .await
            .unwrap()
            .clone();
        assert_eq!(failing.error.as_deref(), Some("panicked: injected panic"));
        assert_eq!(fixture.applied.recv().await, Some(10));
    }

    #[tokio::test(start_paused = true)]
    async fn only_the_latest_desired_state_is_applied() {
        let mut fixture = fixture();
        for number in [2, 4, 6] {
            fixture.desired_in.send(desired_value(number)).unwrap();
        }
        assert_eq!(fixture.applied.recv().await, Some(6));
        assert!(fixture.applied.try_recv().is_err());
    }

    #[tokio::test(start_paused = true)]
    async fn a_role_stops_only_after_the_role_that_uses_it() {
        let user = fixture();
        let (world, _applied) = mpsc::channel(1);
        let apply = InstalledRole::from((NumberRole, SlowApply { world }))
            .take_apply()
            .unwrap();
        let (desired_in, desired) = watch::channel(None);
        let channels = ReconcilerChannels {
            desired,
            status: watch::Sender::default(),
            dependent: Some(user.status),
        };
        let supervisor = Supervisor::new("applies numbers", ProblemReporter::new(drop));
        let tasks = TaskTracker::new();
        spawn_reconciler(
            apply,
            None,
            channels,
            ProblemReporter::new(drop),
            supervisor,
            &tasks,
        );
        drop(desired_in);
        assert!(
            tokio::time::timeout(STOP_GRACE, tasks.wait_until_empty())
                .await
                .is_err()
        );
        drop(user.desired_in);
        tasks.wait_until_empty().await;
    }

    /// Applies old states slowly, as the delayed enactor did in the DynamoDB outage of
    /// October 2025.
    struct SlowApply {
        world: mpsc::Sender<(&'static str, u32)>,
    }

    impl Apply<u32> for SlowApply {
        type Error = InjectedFailure;

        async fn apply(&mut self, desired: Arc<u32>) -> Result<(), InjectedFailure> {
            self.world.send(("start", *desired)).await.unwrap();
            tokio::time::sleep(Duration::from_secs(3600 / u64::from(*desired))).await;
            self.world.send(("end", *desired)).await.unwrap();
            Ok(())
        }
    }

    #[tokio::test(start_paused = true)]
    async fn a_slow_apply_never_ends_after_a_newer_one() {
        let (world_in, mut world) = mpsc::channel(16);
        let (desired_in, desired) = watch::channel(None);
        let (status_in, _status) = watch::channel(ApplyStatus::default());
        let tasks = TaskTracker::new();
        spawn(SlowApply { world: world_in }, desired, status_in, &tasks);
        desired_in.send(desired_value(1)).unwrap();
        assert_eq!(world.recv().await, Some(("start", 1)));
        for newer in 2..=60 {
            desired_in.send(desired_value(newer)).unwrap();
        }
        for expected in [("end", 1), ("start", 60), ("end", 60)] {
            assert_eq!(
                world.recv().await,
                Some(expected),
                "one at a time, the newest last"
            );
        }
        drop(desired_in);
        tasks.wait_until_empty().await;
        assert_eq!(
            world.try_recv(),
            Err(mpsc::error::TryRecvError::Disconnected),
            "nothing is applied after the newest state"
        );
    }

    #[tokio::test(start_paused = true)]
    async fn the_task_ends_with_its_node_while_it_waits_for_a_retry() {
        let mut fixture = fixture();
        fixture.desired_in.send(desired_value(3)).unwrap();
        fixture
            .status
            .wait_for(|status| status.failures == 1)
            .await
            .unwrap();
        drop(fixture.desired_in);
        fixture.tasks.wait_until_empty().await;
    }
}
