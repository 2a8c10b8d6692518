//! Renews the lease of a lock or a session in the background, and decides when it is lost.
//!
//! A partitioned holder cannot be told that its lease has expired, so it must decide by its own
//! clock. It counts from the moment when it *sent* the last request that was confirmed:
//!
//! - After a third of the TTL, it renews the lease, and retries temporary failures.
//! - After three quarters, or if the region refuses a renewal, the lease is [`Lost`]. This is
//!   final, even if a confirmation arrives later.
//! - Shortly before the TTL is over, the holder's work must have ended.
//!
//! The region cannot start counting before it has received the request, so the holder gives up
//! first. The holder's clock also runs during a suspend. The loss is computed from that clock on
//! each call, so it does not depend on the background task.

use std::time::Duration;

use hivemind_records::HeldLease;
use hivemind_types::time::Time;
use rustix::time::{ClockId, clock_gettime};
use thiserror::Error;
use tokio::sync::{oneshot, watch};
use tokio::task::JoinHandle;
use tokio::time::{sleep, timeout};

use crate::retry_policy::{Attempts, RetryPolicy};
use crate::{ClientError, RegionClient, Revision};

/// The default TTL of locks, sessions and registrations.
pub(crate) const DEFAULT_TTL: Duration = Duration::from_secs(15);
/// A holder that crashes blocks all others for its TTL.
const MAX_TTL: Duration = Duration::from_hours(365 * 24);
/// A wait looks at the clock this often, because timers do not run while the machine sleeps.
const CLOCK_INTERVAL: Duration = Duration::from_millis(250);
/// The time for the request that ends a lease, if its TTL has expired anyway. The region may count
/// it from a later moment.
const MIN_RELEASE_TIME: Duration = Duration::from_secs(1);
/// A release outlasts an election or the restart of a node, because others would wait for the whole
/// TTL.
const MAX_RELEASE_REPETITION: Duration = Duration::from_secs(5);

/// Why a lock or a session is lost. Stop the work that needs it.
#[derive(Clone, Debug, PartialEq, Eq, Error)]
#[non_exhaustive]
pub enum Lost {
    /// No renewal was confirmed in time: the region did not respond, or this application was
    /// paused.
    #[error("the lease could not be renewed in time")]
    NotRenewed,
    /// The region has refused a renewal, for example because an operator has ended the lease, or
    /// has revoked the credential.
    #[error(transparent)]
    Refused(ClientError),
}

/// A clock that also runs while the machine sleeps.
pub fn now() -> Time {
    let time = clock_gettime(ClockId::Boottime);
    Time::from_origin(Duration::new(
        time.tv_sec.unsigned_abs(),
        u32::try_from(time.tv_nsec).unwrap_or_default(),
    ))
}

async fn sleep_until(time: Time) {
    while now() < time {
        sleep(time.since(now()).min(CLOCK_INTERVAL)).await;
    }
}

pub(crate) fn check_ttl(ttl: Duration) -> Result<(), ClientError> {
    if ttl < Duration::from_millis(1) || ttl > MAX_TTL {
        return Err(ClientError::invalid(
            "the `ttl` of a lease is more than 0, and at most 365 d; choose one such as 15 s",
        ));
    }
    Ok(())
}

/// Something that the region ends unless it is renewed.
pub trait Lease: Send + Sync + 'static {
    /// The client that renews it.
    fn client(&self) -> &RegionClient;
    /// Extends it by its TTL.
    fn renew(&self) -> impl Future<Output = Result<(), ClientError>> + Send;
    /// Succeeds also if it has ended before.
    fn end(&self) -> impl Future<Output = Result<(), ClientError>> + Send;
}

#[derive(Debug)]
struct State {
    times: HeldLease,
    refusal: Option<ClientError>,
}

impl State {
    /// Once it is set, it stays set.
    fn loss(&self) -> Option<Lost> {
        self.refusal
            .clone()
            .map(Lost::Refused)
            .or_else(|| (now() >= self.times.stop_at()).then_some(Lost::NotRenewed))
    }
}

/// The task that renews a lease. If this is dropped, the task ends the lease.
#[derive(Debug)]
pub struct Renewals {
    state: watch::Receiver<State>,
    stop: oneshot::Sender<()>,
    task: JoinHandle<Result<(), ClientError>>,
}

impl Renewals {
    /// Takes over a new lease, whose request was sent at `asked_at`.
    pub async fn start(
        lease: impl Lease,
        ttl: Duration,
        asked_at: Time,
    ) -> Result<Self, ClientError> {
        let mut times = HeldLease::new(Revision(0), ttl, asked_at);
        // The response was late, so the lease may end soon.
        if times.renew_at() <= now() {
            times.renewed(now());
            if timeout(times.renew_at().since(now()), lease.renew()).await != Ok(Ok(())) {
                let is_undone = timeout(MIN_RELEASE_TIME, lease.end()).await == Ok(Ok(()));
                return Err(if is_undone {
                    ClientError::Busy
                } else {
                    ClientError::OutcomeUnknown
                });
            }
        }
        let (sender, state) = watch::channel(State {
            times,
            refusal: None,
        });
        let (stop, mut stopped) = oneshot::channel();
        // Not supervised: without it, the clock ends the lease.
        let task = tokio::spawn(async move {
            tokio::select! {
                _ = &mut stopped => {}
                // The holder may use the remaining time to stop its work.
                () = keep(&lease, ttl, &sender) => drop(stopped.await),
            }
            let remaining = sender.borrow().times.valid_until().since(now());
            timeout(remaining.max(MIN_RELEASE_TIME), release(&lease, remaining))
                .await
                .unwrap_or(Err(ClientError::OutcomeUnknown))
        });
        Ok(Renewals { state, stop, task })
    }

    pub(crate) fn loss(&self) -> Option<Lost> {
        self.state.borrow().loss()
    }

    pub(crate) fn remaining(&self) -> Duration {
        self.state.borrow().times.valid_until().since(now())
    }

    /// Returns when the lease is lost.
    pub async fn lost(&self) -> Lost {
        let mut state = self.state.clone();
        loop {
            let stop_at = state.borrow_and_update().times.stop_at();
            if let Some(loss) = self.loss() {
                return loss;
            }
            tokio::select! {
                Ok(()) = state.changed() => {}
                () = sleep_until(stop_at) => {}
            }
        }
    }

    /// Ends the lease.
    pub async fn end(self) -> Result<(), ClientError> {
        drop(self.stop);
        self.task.await.unwrap_or(Err(ClientError::OutcomeUnknown))
    }
}

/// Ends a lease that would last for this time.
async fn release(lease: &impl Lease, remaining: Duration) -> Result<(), ClientError> {
    let mut attempts = Attempts::new(
        RetryPolicy::lasting(MAX_RELEASE_REPETITION.min(remaining / 2)).waiting_for_node(),
    );
    while let Err(error) = lease.end().await {
        if !lease.client().outlasts(&error, true) {
            return Err(attempts.error_of_request(error));
        }
        attempts.retry_after(error).await?;
    }
    Ok(())
}

/// Renews a lease until it is lost.
async fn keep(lease: &impl Lease, ttl: Duration, state: &watch::Sender<State>) {
    let retry_delay = (ttl / 50).min(CLOCK_INTERVAL);
    loop {
        let times = state.borrow().times;
        sleep_until(times.renew_at()).await;
        if state.borrow().loss().is_some() {
            return;
        }
        let asked_at = now();
        let remaining = times.stop_at().since(asked_at);
        let renewal = async {
            match lease.client().http() {
                // A node that is paused or partitioned must not use up the time.
                Some(http) => {
                    http.or_next_node((remaining / 3).max(ttl / 10), lease.renew())
                        .await
                }
                None => lease.renew().await,
            }
        };
        match timeout(remaining, renewal).await {
            Ok(Ok(())) => state.send_modify(|state| {
                // The holder may have seen the loss already.
                if state.loss().is_none() {
                    state.times.renewed(asked_at);
                }
            }),
            Ok(Err(error)) if !error.is_temporary() => {
                return state.send_modify(|state| state.refusal = Some(error));
            }
            Ok(Err(error)) => {
                tracing::debug!(%error, "cannot renew a lease; retrying");
                sleep(retry_delay).await;
            }
            Err(_) => {
                tracing::debug!("the renewal of a lease has timed out");
                sleep(retry_delay).await;
            }
        }
    }
}
