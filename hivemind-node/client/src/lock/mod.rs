//! Locks, and the election of a leader with one.

mod table;
mod wait_queue;

use std::future::pending;
use std::time::Duration;

use hivemind_api::registry::EntryName;
use tokio::time::{Instant, sleep, timeout};

use self::table::{Contender, Holder};
use self::wait_queue::{QueueEntry, QueueStatus};
use crate::registry_names::{entry_name, lock_name};
use crate::renewals::{DEFAULT_TTL, Lost, Renewals, check_ttl, now};
use crate::sending::BoxFuture;
use crate::stop::Stop;
use crate::unique_id::unique_id;
use crate::{ClientError, RETRY_DELAY, RegionClient, Revision};

/// A contender asks again after this time, because the node at which it waits may be partitioned.
const POLL: Duration = Duration::from_secs(15);

impl RegionClient {
    /// Waits until this client has the lock with this name in the region. It also waits while the
    /// region has no quorum.
    ///
    /// It is the lock of `hivemind lock`, and needs the grant `write REGION/registry`. Contenders
    /// get it in the order of their arrival. A name has up to 128 characters, such as `backup`,
    /// `user:42` or `jobs/import`.
    ///
    /// ```no_run
    /// # use hivemind_client::{ClientError, RegionClient};
    /// # async fn example(region: RegionClient) -> Result<(), ClientError> {
    /// # async fn make_backup(_fencing_token: u64) {}
    /// let lock = region.lock("backup").await?;
    /// tokio::select! {
    ///     () = make_backup(lock.token()) => {}
    ///     reason = lock.lost() => eprintln!("the backup was stopped: {reason}"),
    /// }
    /// lock.release().await?;
    /// # Ok(())
    /// # }
    /// ```
    pub fn lock(&self, name: &str) -> LockRequest {
        LockRequest {
            client: self.clone(),
            name: name.to_owned(),
            holder: None,
            ttl: DEFAULT_TTL,
            wait: Duration::MAX,
            waiter: None,
        }
    }

    /// The [name of the client](LockRequest::holder) that has this lock now.
    ///
    /// # Errors
    /// [`ClientError`].
    pub async fn leader(&self, lock: &str) -> Result<Option<String>, ClientError> {
        Ok(self
            .holder_of(&lock_name(lock)?)
            .await?
            .map(|(holder, _)| holder))
    }

    /// The name of the embedded node, or else of this machine.
    fn own_name(&self) -> EntryName {
        let view = self.node().ok().and_then(|node| node.view());
        let of_node = view.and_then(|view| Some(view.member(view.node)?.name.to_string()));
        let name = of_node.unwrap_or_else(hivemind_base::net::host_name);
        EntryName::new(name.trim())
            .or_else(|_| EntryName::new("unnamed"))
            .expect("a valid name")
    }
}

/// The options of a lock. Await it to get the [`Lock`].
///
/// If that future is dropped while a request is on its way, a task releases the lock that this
/// request gets.
#[derive(Clone, Debug)]
#[must_use = "the lock is acquired only with `.await`"]
pub struct LockRequest {
    client: RegionClient,
    name: String,
    holder: Option<String>,
    ttl: Duration,
    wait: Duration,
    /// See [`with_shared_queue_entry`].
    waiter: Option<u128>,
}

impl LockRequest {
    /// If this client fails, another one gets the lock after this time. Default: 15 s.
    pub fn ttl(self, ttl: Duration) -> Self {
        LockRequest { ttl, ..self }
    }

    /// Gives up after this time, with [`ClientError::LockHeld`] or the last error. With zero, it
    /// makes one attempt. Default: no limit.
    ///
    /// The error is [`ClientError::OutcomeUnknown`] if an attempt without a response may still have
    /// the lock.
    pub fn wait(self, wait: Duration) -> Self {
        LockRequest { wait, ..self }
    }

    /// The name under which others see this client. Default: the name of the embedded node, or else
    /// of the machine.
    pub fn holder(self, name: &str) -> Self {
        LockRequest {
            holder: Some(name.to_owned()),
            ..self
        }
    }

    /// Takes part in the election of a leader. Whenever this client gets the lock, it runs `work`
    /// with the fencing token. If it loses the lock, it drops that future, and waits again. When
    /// `work` ends, it releases the lock, and returns the result.
    ///
    /// `work` cannot borrow a variable mutably, because its future could then not move to another
    /// thread. Share such state through a mutex or an atomic.
    ///
    /// ```no_run
    /// # use hivemind_client::{ClientError, RegionClient};
    /// # async fn example(region: RegionClient) -> Result<(), ClientError> {
    /// # async fn schedule_jobs(_fencing_token: u64) {}
    /// region.lock("scheduler").lead(async |token| schedule_jobs(token).await).await?;
    /// # Ok(())
    /// # }
    /// ```
    ///
    /// # Errors
    /// [`ClientError`] if it cannot get the lock, for example without the grant.
    pub async fn lead<F: Future>(
        self,
        mut work: impl FnMut(u64) -> F,
    ) -> Result<F::Output, ClientError> {
        let output = self
            .lead_until(pending::<()>(), move |leadership| work(leadership.token()))
            .await?;
        Ok(output.expect("a leader without a stop ends only with its work"))
    }

    /// Like [`lead`](Self::lead), and stops in order when `stop` completes. The work is not
    /// cancelled: it [learns of the stop](Leadership::stopping), and keeps the lock until it has
    /// ended. Then another client leads at once. Returns `None` if the stop finds this client
    /// without the lock. Stop an embedded node only after this has returned.
    ///
    /// ```no_run
    /// # use hivemind_client::{ClientError, Leadership, RegionClient};
    /// # async fn example(region: RegionClient) -> Result<(), ClientError> {
    /// # async fn schedule_next_job(_fencing_token: u64) {}
    /// let work = async |leadership: Leadership| {
    ///     while !leadership.is_stopping() {
    ///         schedule_next_job(leadership.token()).await;
    ///     }
    /// };
    /// region.lock("scheduler").lead_until(tokio::signal::ctrl_c(), work).await?;
    /// # Ok(())
    /// # }
    /// ```
    ///
    /// # Errors
    /// Those of `lead`, and [`ClientError::OutcomeUnknown`] if it stops while an attempt without a
    /// response may have the lock.
    pub async fn lead_until<F: Future>(
        self,
        stop: impl Future,
        work: impl FnMut(Leadership) -> F,
    ) -> Result<Option<F::Output>, ClientError> {
        Stop::on(stop, move |stop| self.lead_repeatedly(stop, work)).await
    }

    async fn lead_repeatedly<F: Future>(
        self,
        stop: Stop,
        mut work: impl FnMut(Leadership) -> F,
    ) -> Result<Option<F::Output>, ClientError> {
        let mut has_led = false;
        while let Some(lock) = Box::pin(self.acquire_until(&stop, has_led, None)).await? {
            if stop.is_requested() {
                release_or_let_expire(lock).await;
                break;
            }
            has_led = true;
            let mut work = Box::pin(work(Leadership {
                token: lock.token(),
                stop: stop.clone(),
            }));
            // After a pause, the work can wake before the timer of the loss.
            let while_held = std::future::poll_fn(|context| match lock.is_held() {
                true => work.as_mut().poll(context).map(Some),
                false => None.into(),
            });
            let output = tokio::select! {
                _ = lock.lost() => None,
                output = while_held => output,
            };
            drop(work);
            release_or_let_expire(lock).await;
            if output.is_some() {
                return Ok(output);
            }
        }
        Ok(None)
    }

    async fn acquire(
        &self,
        has_answered: bool,
        last_doubt: Option<Instant>,
    ) -> Result<Lock, ClientError> {
        let acquire = |stop: Stop| async move {
            Box::pin(self.acquire_until(&stop, has_answered, last_doubt)).await
        };
        Ok(Stop::on(pending::<()>(), acquire)
            .await?
            .expect("only a stop ends the wait without a result"))
    }

    /// `last_doubt`: when the last attempt of unknown outcome has ended. Returns `None` after the
    /// stop.
    async fn acquire_until(
        &self,
        stop: &Stop,
        mut has_answered: bool,
        mut last_doubt: Option<Instant>,
    ) -> Result<Option<Lock>, ClientError> {
        check_ttl(self.ttl)?;
        let holder = self
            .holder
            .as_deref()
            .map_or_else(|| Ok(self.client.own_name()), entry_name)?;
        let contender = Contender {
            client: self.client.without_restart_wait(),
            name: lock_name(&self.name)?,
            holder,
            ttl: self.ttl,
        };
        // A single attempt needs no position.
        let waiter = self
            .waiter
            .or_else(|| (!self.wait.is_zero()).then(unique_id));
        let mut queue_entry = waiter.map(|id| QueueEntry::new(&contender, id));
        let start = Instant::now();
        let remaining = || self.wait.saturating_sub(start.elapsed());
        let may_hold = |doubt: Option<Instant>| doubt.is_some_and(|time| time.elapsed() < self.ttl);
        while !stop.is_requested() {
            // The lock is free if the earlier contenders have gone. A short wait must not do worse
            // than none, so it ends with an attempt.
            if !self.wait.is_zero() && remaining().is_zero() {
                queue_entry = None;
            }
            match attempt(&contender, queue_entry.as_mut(), stop, remaining).await {
                Ok(Some(lock)) => return Ok(Some(lock)),
                Ok(None) => {}
                Err(error)
                    if self.client.outlasts(&error, has_answered) && !remaining().is_zero() =>
                {
                    if error.may_have_changed() {
                        last_doubt = Some(Instant::now());
                    }
                    sleep(RETRY_DELAY).await;
                }
                // Each attempt is a new request, so even a lock that is held may be the work of an
                // earlier one, until its TTL expires.
                Err(_) if may_hold(last_doubt) => return Err(ClientError::OutcomeUnknown),
                Err(error) => return Err(error),
            }
            has_answered = true;
        }
        if may_hold(last_doubt) {
            Err(ClientError::OutcomeUnknown)
        } else {
            Ok(None)
        }
    }
}

async fn release_or_let_expire(lock: Lock) {
    if let Err(error) = lock.release().await {
        tracing::debug!(%error, "cannot release a lock; it expires after its TTL");
    }
}

/// Over HTTP, all clones of the result share one position in the wait queue. So a first attempt
/// that does not wait overtakes no other contender.
pub fn with_shared_queue_entry(request: LockRequest) -> LockRequest {
    LockRequest {
        waiter: Some(unique_id()),
        ..request
    }
}

/// Waits for a lock after an attempt that has failed with this error. It also waits while the node
/// restarts.
///
/// # Errors
/// [`ClientError`].
pub async fn resume_lock_request(
    request: LockRequest,
    first_error: &ClientError,
) -> Result<Lock, ClientError> {
    let last_doubt = first_error.may_have_changed().then(Instant::now);
    Box::pin(request.acquire(true, last_doubt)).await
}

/// Gets the lock, or waits until another attempt is useful.
async fn attempt(
    contender: &Contender,
    queue_entry: Option<&mut QueueEntry>,
    stop: &Stop,
    remaining: impl Fn() -> Duration,
) -> Result<Option<Lock>, ClientError> {
    let limit = remaining().min(POLL);
    let status = match queue_entry {
        Some(queue_entry) => stop
            .interrupting(queue_entry.wait(limit))
            .await
            .transpose()?,
        None => Some(QueueStatus::NotQueued),
    };
    match status {
        Some(QueueStatus::Waiting) if limit.is_zero() => {
            let holder = holder(contender)
                .await?
                .map_or_else(|| "an earlier contender".to_owned(), |(holder, _)| holder);
            return Err(ClientError::LockHeld {
                name: contender.name.to_string(),
                holder,
            });
        }
        Some(QueueStatus::Waiting) | None => return Ok(None),
        Some(QueueStatus::Ready | QueueStatus::NotQueued) => {}
    }

    // A cancelled request could leave the lock taken for its TTL. If the caller is gone when the
    // request ends, the dropped lock releases itself.
    // Not supervised: it ends with its request.
    let lock = tokio::spawn(take(contender.clone()))
        .await
        .unwrap_or(Err(ClientError::OutcomeUnknown))?;
    if lock.is_none() && status == Some(QueueStatus::NotQueued) {
        stop.interrupting(wait_for_holder(contender, remaining))
            .await
            .transpose()?;
    }
    Ok(lock)
}

/// `None`: another client has the lock.
async fn take(contender: Contender) -> Result<Option<Lock>, ClientError> {
    let asked_at = now();
    let ttl = contender.ttl;
    let Some(token) = contender.try_acquire().await? else {
        return Ok(None);
    };
    let renewals = Renewals::start(Holder { contender, token }, ttl, asked_at).await?;
    Ok(Some(Lock {
        token: token.0,
        renewals,
    }))
}

async fn holder(contender: &Contender) -> Result<Option<(String, Revision)>, ClientError> {
    match contender.client.holder_of(&contender.name).await {
        // The node has just responded, so its address is right.
        Err(ClientError::Unreachable { .. }) => Err(ClientError::Unavailable),
        result => result,
    }
}

/// Waits until the lock may be free. It only reads, so it is cancel safe.
async fn wait_for_holder(
    contender: &Contender,
    remaining: impl Fn() -> Duration,
) -> Result<(), ClientError> {
    let Some((holder, known)) = holder(contender).await? else {
        return Ok(());
    };
    if remaining().is_zero() {
        return Err(ClientError::LockHeld {
            name: contender.name.to_string(),
            holder,
        });
    }
    // The next attempt reports an error that lasts.
    if let Ok(Err(_)) = timeout(remaining().min(POLL), contender.changed_after(known)).await {
        sleep(RETRY_DELAY).await;
    }
    Ok(())
}

impl IntoFuture for LockRequest {
    type Output = Result<Lock, ClientError>;
    type IntoFuture = BoxFuture<'static, Self::Output>;

    fn into_future(self) -> Self::IntoFuture {
        Box::pin(async move { self.acquire(false, None).await })
    }
}

/// What the work of a leader knows. See [`LockRequest::lead_until`].
#[derive(Clone, Debug)]
pub struct Leadership {
    token: u64,
    stop: Stop,
}

impl Leadership {
    /// The [fencing token](Lock::token).
    pub fn token(&self) -> u64 {
        self.token
    }

    /// Whether the application wants to stop. The work should finish its step, and return.
    pub fn is_stopping(&self) -> bool {
        self.stop.is_requested()
    }

    /// Waits until the application wants to stop. Cancel safe.
    pub async fn stopping(&self) {
        self.stop.requested().await;
    }
}

/// A lock that this client has. A task renews it, and releases it when this is dropped.
///
/// The lock counts as lost when three quarters of its TTL have passed since the last confirmed
/// renewal was *sent*. The clock of this machine decides that, so it needs no response from the
/// cluster.
///
/// A client can be paused right after it has checked the lock, and continue when another one has
/// it. **Only fencing protects then**: give [the token](Lock::token) to the storage, and let that
/// refuse all tokens below the highest one that it has seen. For the keys of this region,
/// [`Transaction::check_lock`](crate::Transaction::check_lock) does that.
#[derive(Debug)]
#[must_use = "dropping it releases the lock"]
pub struct Lock {
    token: u64,
    renewals: Renewals,
}

impl Lock {
    /// The fencing token. Each later holder of this lock has a higher one.
    pub fn token(&self) -> u64 {
        self.token
    }

    /// Whether it is not lost. A lost lock never returns.
    pub fn is_held(&self) -> bool {
        self.renewals.loss().is_none()
    }

    /// Waits until it is lost. Cancel safe.
    pub async fn lost(&self) -> Lost {
        self.renewals.lost().await
    }

    /// The time until the lock ends without a further renewal. After [`Lost::NotRenewed`], the work
    /// must stop within it.
    pub fn remaining(&self) -> Duration {
        self.renewals.remaining()
    }

    /// Releases the lock, and waits for that. Use it before the application ends.
    ///
    /// # Errors
    /// [`ClientError`]. The lock then ends after its TTL.
    pub async fn release(self) -> Result<(), ClientError> {
        self.renewals.end().await
    }
}
