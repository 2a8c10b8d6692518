//! The rule by which all clients and the CLI send a request again.
//!
//! A request is *in doubt* from its first attempt of unknown outcome. Only a success, or the
//! region's response to that same request, ends the doubt. Any other error describes only its own
//! attempt: the credential may have been deleted after the first one was applied. So a request that
//! ends in doubt reports the unknown outcome, and never a later refusal.

use std::time::Duration;

use hivemind_api::model::{ApiErrorBody, ApiErrorKind};
use hivemind_base::supervisor::Backoff;
use tokio::time::{Instant, sleep};

use crate::{ClientError, RETRY_DELAY};

/// What the error of one attempt says about the request.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub enum Verdict {
    /// The attempt may have had its effect.
    Unknown,
    /// The attempt has changed nothing, and the cause can pass.
    Unavailable,
    /// The attempt has changed nothing, and the cause lasts.
    Refused,
    /// A condition has failed, so no attempt has changed anything. A region recognizes a retried
    /// request before it checks conditions.
    ConditionFailed,
}

/// The error of one attempt.
pub trait AttemptError {
    /// What it says about the request.
    fn verdict(&self) -> Verdict;
}

impl AttemptError for ApiErrorBody {
    fn verdict(&self) -> Verdict {
        use ApiErrorKind::{Changed, NoQuorum, OutcomeUnknown, TooMany, TooSlow, Unavailable};
        match self.error_kind() {
            Some(OutcomeUnknown) => Verdict::Unknown,
            Some(Unavailable | NoQuorum | TooMany | TooSlow) => Verdict::Unavailable,
            None if self.is_about_lost_records() => Verdict::Unavailable,
            Some(Changed) => Verdict::ConditionFailed,
            // A lock is taken, or a key to delete does not exist.
            _ if self.revision.is_some() => Verdict::ConditionFailed,
            _ => Verdict::Refused,
        }
    }
}

impl AttemptError for ClientError {
    fn verdict(&self) -> Verdict {
        match self {
            ClientError::Rejected(problem) => problem.verdict(),
            _ if self.is_conflict() => Verdict::ConditionFailed,
            _ if self.may_have_changed() => Verdict::Unknown,
            _ if self.is_temporary() => Verdict::Unavailable,
            _ => Verdict::Refused,
        }
    }
}

/// How often and how long a request is sent. Only a request whose retry does no harm may have
/// several attempts.
#[derive(Clone, Copy, Debug)]
pub struct RetryPolicy {
    max_attempts: u32,
    /// Counts from the first failure.
    max_time: Duration,
    delays: Backoff,
    waits_for_node: bool,
}

impl RetryPolicy {
    /// Never retries a request.
    pub const ONCE: Self = Self::attempts(1);
    /// Waits for the node without a limit.
    pub const UNTIL_ANSWERED: Self = Self::lasting(Duration::MAX).waiting_for_node();

    /// Sends a request in doubt up to this number of times, without a pause.
    pub const fn attempts(max_attempts: u32) -> Self {
        RetryPolicy {
            max_attempts,
            max_time: Duration::MAX,
            delays: Backoff::new(Duration::ZERO, Duration::ZERO),
            waits_for_node: false,
        }
    }

    /// Retries a request in doubt for this time after its first failure.
    pub const fn lasting(max_time: Duration) -> Self {
        RetryPolicy {
            max_attempts: u32::MAX,
            max_time,
            delays: Backoff::new(RETRY_DELAY, RETRY_DELAY),
            waits_for_node: false,
        }
    }

    /// Also retries the request after [`Verdict::Unavailable`].
    #[must_use]
    pub const fn waiting_for_node(self) -> Self {
        RetryPolicy {
            waits_for_node: true,
            ..self
        }
    }

    /// Sets the pauses between attempts.
    #[must_use]
    pub const fn with_delays(self, delays: Backoff) -> Self {
        RetryPolicy { delays, ..self }
    }

    /// Makes attempts until the request is decided, or the policy reaches its limit.
    ///
    /// # Errors
    /// The last unknown outcome if the request is in doubt, and otherwise the last error.
    pub async fn run<T, E: AttemptError, F: Future<Output = Result<T, E>>>(
        self,
        mut attempt: impl FnMut() -> F,
    ) -> Result<T, E> {
        let mut attempts = Attempts::new(self);
        loop {
            let error = match attempt().await {
                Ok(value) => return Ok(value),
                Err(error) => error,
            };
            attempts.retry_after(error).await?;
        }
    }
}

/// The failed attempts of one request.
pub(crate) struct Attempts<E> {
    policy: RetryPolicy,
    failures: u32,
    first_failure: Option<Instant>,
    /// The last error with [`Verdict::Unknown`].
    doubt: Option<E>,
}

impl<E: AttemptError> Attempts<E> {
    pub(crate) fn new(policy: RetryPolicy) -> Self {
        Attempts {
            policy,
            failures: 0,
            first_failure: None,
            doubt: None,
        }
    }

    /// Waits until the next attempt is due. If there is none, returns the error of the whole
    /// request.
    pub(crate) async fn retry_after(&mut self, error: E) -> Result<(), E> {
        self.failures = self.failures.saturating_add(1);
        let elapsed = self
            .first_failure
            .get_or_insert_with(Instant::now)
            .elapsed();
        let is_exhausted =
            self.failures >= self.policy.max_attempts || elapsed >= self.policy.max_time;

        let error = self.error_of_request(error);
        match error.verdict() {
            _ if is_exhausted => return Err(error),
            Verdict::Unknown => self.doubt = Some(error),
            Verdict::Unavailable if self.policy.waits_for_node => {}
            Verdict::Unavailable | Verdict::Refused | Verdict::ConditionFailed => {
                return Err(error);
            }
        }
        sleep(self.policy.delays.next_delay()).await;
        Ok(())
    }

    /// The error of the whole request, if the attempt with this error is its last one.
    pub(crate) fn error_of_request(&mut self, last: E) -> E {
        match last.verdict() {
            Verdict::Unknown | Verdict::ConditionFailed => last,
            Verdict::Unavailable | Verdict::Refused => self.doubt.take().unwrap_or(last),
        }
    }
}

#[cfg(test)]
mod tests {
    use super::Verdict::{ConditionFailed, Refused, Unavailable, Unknown};
    use super::*;

    impl AttemptError for Verdict {
        fn verdict(&self) -> Verdict {
            *self
        }
    }

    /// The result of a request that must use exactly these attempts.
    async fn result_of(
        policy: RetryPolicy,
        attempts: &[Result<(), Verdict>],
    ) -> Result<(), Verdict> {
        let mut left = attempts.iter();
        let result = policy
            .run(|| std::future::ready(*left.next().expect("no further attempt")))
            .await;
        assert_eq!(left.len(), 0, "{attempts:?}");
        result
    }

    #[tokio::test]
    async fn only_a_success_or_a_failed_condition_ends_a_doubt() {
        let policy = RetryPolicy::attempts(3);
        for later in [Unknown, Unavailable, Refused].map(Err) {
            assert_eq!(
                result_of(policy, &[Err(Unknown), later, later]).await,
                Err(Unknown)
            );
            for decision in [Ok(()), Err(ConditionFailed)] {
                assert_eq!(result_of(policy, &[Err(Unknown), decision]).await, decision);
                assert_eq!(
                    result_of(policy, &[Err(Unknown), later, decision]).await,
                    decision
                );
            }
        }
    }

    #[tokio::test]
    async fn without_a_doubt_only_a_request_that_waits_for_the_node_is_repeated() {
        let policy = RetryPolicy::attempts(3);
        for error in [Unavailable, Refused, ConditionFailed].map(Err) {
            assert_eq!(result_of(policy, &[error]).await, error);
        }
        let waiting = policy.waiting_for_node();
        assert_eq!(
            result_of(waiting, &[Err(Unavailable); 3]).await,
            Err(Unavailable)
        );
        assert_eq!(
            result_of(waiting, &[Err(Unavailable), Err(Refused)]).await,
            Err(Refused)
        );
        assert_eq!(
            result_of(waiting, &[Err(Unavailable), Err(Unknown), Err(Refused)]).await,
            Err(Unknown)
        );
    }
}
