//! Acquires a lease for one request. A request that may wait joins the wait queue for the lease,
//! and writes only in its turn.

use std::sync::Arc;

use hivemind_api::LockName;
use hivemind_api::model::ApiErrorKind;
use hivemind_api::registry::EntryName;
use hivemind_client::internal::{NodeSide as _, Query, Waiter, Wanted, has_wait_queues, routes};
use hivemind_core::regions::{NewRecord, Record, Revision, SubjectFilter};

use super::{RegistryAccess, holder, none_without_table, not_written};
use crate::api_error::ApiError;
use crate::routes::records::{RegionAccess, Waiting, bad_path};
use crate::state::parked_waiters::ParkedWaiter;

fn lease_filter(service: &LockName) -> Result<SubjectFilter, ApiError> {
    SubjectFilter::new(service.lease_key().as_str()).map_err(bad_path)
}

/// A lease or its absence, as of a revision.
#[derive(Default)]
pub(super) struct CurrentLease {
    record: Option<Arc<Record>>,
    through: Revision,
}

impl RegistryAccess<'_> {
    /// Reads a lease with a quorum, never from the cache of this host.
    pub(super) async fn current_lease(&self, service: &LockName) -> Result<CurrentLease, ApiError> {
        let query = Query::newest(self.table.clone(), lease_filter(service)?, 1);
        let found = none_without_table(RegionAccess::new(self.request).records(&query).await)?;
        Ok(found
            .map(|mut found| CurrentLease {
                record: found.records.pop(),
                through: found.through,
            })
            .unwrap_or_default())
    }
}

/// A client that wants a lease.
pub(super) struct Contender<'a> {
    pub(super) registry: &'a RegistryAccess<'a>,
    pub(super) service: &'a LockName,
    pub(super) host: &'a EntryName,
    pub(super) lifetime_ms: u64,
}

impl Contender<'_> {
    /// Returns the token of the new lease.
    pub(super) async fn acquire(&self) -> Result<Revision, ApiError> {
        let RegistryAccess {
            request,
            region,
            table,
        } = self.registry;
        if request.options.wait.is_zero() {
            return self.attempt().await;
        }
        let waiting = Waiting::start(request, async { true }).await?;
        if !has_wait_queues(&region.client) {
            return Box::pin(self.attempt_after_each_change(&waiting)).await;
        }

        let owner = region.waiter_id(&format!("{} {}", self.host, self.service));
        let wanted = Wanted::Key {
            table: table.clone(),
            key: self.service.lease_key(),
        };
        let mut waiter = match request.app.parked_waiters.take(owner) {
            Some(parked) => Waiter::resume(&region.client, wanted, parked.id, Some(parked.ticket)),
            None => Waiter::new(&region.client, wanted),
        };
        let result = Box::pin(self.attempt_in_turn(&waiting, &mut waiter)).await;
        if result.is_err()
            && let Some(ticket) = waiter.ticket()
        {
            request.app.parked_waiters.park(ParkedWaiter {
                owner,
                id: waiter.id(),
                ticket,
            });
            waiter.detach();
        }
        result
    }

    async fn attempt_in_turn(
        &self,
        waiting: &Waiting,
        waiter: &mut Waiter,
    ) -> Result<Revision, ApiError> {
        let RegistryAccess {
            request, region, ..
        } = self.registry;
        if region.join_wait_queue(waiter).await?
            && let Some(token) = self.attempt_if_free().await?
        {
            return Ok(token);
        }
        let before = self.registry.current_lease(self.service).await?;
        // A retried request must not wait for its own lease.
        if let Some(token) = self.earlier_token(before.record.as_deref()).await? {
            return Ok(token);
        }
        while waiting.until_turn(request, waiter).await? {
            if let Some(token) = self.attempt_if_free().await? {
                return Ok(token);
            }
        }

        let lease = self.registry.current_lease(self.service).await?.record;
        let revision = lease.as_ref().map(|lease| lease.revision);
        if revision != before.record.map(|lease| lease.revision) {
            // The earlier request may have succeeded during the wait.
            if let Some(token) = self.earlier_token(lease.as_deref()).await? {
                return Ok(token);
            }
        } else if lease.is_none() {
            let is_unchanged = self
                .registry
                .is_unchanged(&lease_filter(self.service)?, before.through)
                .await;
            // It was free all the time, so the earlier contenders have gone. A short wait must not
            // do worse than none.
            if none_without_table(is_unchanged)?.unwrap_or(true) {
                return self.attempt().await;
            }
        }
        let refusal = self.refusal(lease.as_deref().and_then(holder));
        Err(ApiError {
            revision: Some(revision.unwrap_or_default().0),
            subject: Some(self.service.lease_key().to_string()),
            ..refusal
        })
    }

    /// The token that an earlier request with this `Idempotency-Key` has got. It asks only if the
    /// current lease can be that one.
    async fn earlier_token(&self, lease: Option<&Record>) -> Result<Option<Revision>, ApiError> {
        if lease.and_then(holder).as_deref() != Some(self.host.as_str()) {
            return Ok(None);
        }
        // This query is not a step of the request. A retry would get its idempotency record in
        // place of an attempt.
        let mut region = RegionAccess::new(self.registry.request);
        region.client = region.client.with_retry(None);
        match region
            .written_or(&self.registry.table, self.batch(), self.refusal(None))
            .await
        {
            Err(error) if error.kind == ApiErrorKind::Conflict => Ok(None),
            result => result.map(Some),
        }
    }

    async fn attempt_after_each_change(&self, waiting: &Waiting) -> Result<Revision, ApiError> {
        let RegistryAccess {
            request,
            region,
            table,
        } = self.registry;
        let filter = lease_filter(self.service)?;
        loop {
            let refusal = match self.attempt().await {
                Err(refusal) if refusal.revision.is_some() => refusal,
                result => return result,
            };
            // The table may have dropped the changes since an old lease, so the wait begins at the
            // present.
            let now = self.registry.current_lease(self.service).await?;
            let is_same = now.record.map(|lease| lease.revision.0) == refusal.revision;
            let continues = match is_same {
                true => {
                    waiting
                        .until_changed(region, table, &filter, now.through)
                        .await
                }
                false => waiting.wait_for(request, async {}).await.is_some(),
            };
            if !continues {
                return Err(refusal);
            }
        }
    }

    /// `None`: a request that does not wait was faster.
    async fn attempt_if_free(&self) -> Result<Option<Revision>, ApiError> {
        match self.attempt().await {
            Err(refusal) if refusal.revision.is_some() => Ok(None),
            result => result.map(Some),
        }
    }

    /// Writes the lease if there is none.
    async fn attempt(&self) -> Result<Revision, ApiError> {
        match self.registry.write(vec![self.record()]).await {
            Ok(written) => written.ok_or_else(not_written),
            Err(error) if error.kind == ApiErrorKind::Changed => {
                let leader = self
                    .registry
                    .leader(&self.service.lease_key())
                    .await
                    .ok()
                    .flatten();
                Err(ApiError {
                    revision: error.revision,
                    subject: error.subject,
                    ..self.refusal(leader)
                })
            }
            Err(error) => Err(error),
        }
    }

    fn record(&self) -> NewRecord {
        let body = serde_json::to_vec(&serde_json::json!({ "name": self.host.as_str() }))
            .expect("a string");
        let lease = NewRecord::new(self.service.lease_key(), body.into());
        NewRecord {
            expected: Some(Revision(0)),
            lifetime_ms: Some(self.lifetime_ms),
            ..lease
        }
    }

    fn batch(&self) -> Option<u128> {
        self.registry
            .region
            .batch_of(&self.registry.table, &[self.record()])
    }

    fn refusal(&self, leader: Option<String>) -> ApiError {
        let service = self.service;
        let leader = leader.unwrap_or_else(|| "another host".to_owned());
        let region = &self.registry.request.options.region;
        let region = if region.is_global() {
            String::new()
        } else {
            format!("&region={region}")
        };
        let path: &str = &routes::lease(service);
        let detail = format!(
            "{leader} leads the service {service}; wait for a change with GET {path}?after=TOKEN&wait=1m{region}, or send the token to \
             renew your own lease"
        );
        ApiError::conflict(detail)
    }
}
