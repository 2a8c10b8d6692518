//! Decides which hosts of a service have the field `master`.
//!
//! If a service uses leases, only the holder has it. In another service, each host sets it itself:
//! that is a *claim*. A former holder can send the field back long after its lease has ended. So a
//! key marks each service that has had both a lease and a host.

use hivemind_api::model::ApiErrorKind;
use hivemind_api::registry::{Entry, EntryName, EntryPath};
use hivemind_client::ClientError;
use hivemind_client::internal::{NodeSide as _, Query};
use hivemind_core::regions::{NewRecord, ReadStart, Record, SubjectFilter};
use hivemind_runtime::Announcements;

use super::{RegistryAccess, api_error, bad_path, holder, none_without_table};
use crate::api_error::ApiError;
use crate::request::timeouts;

/// What decides the field `master` of entries.
pub(super) enum Master {
    /// It is as each client has sent it.
    AsSent,
    /// Only the holder of the lease has it. `None`: there is none, or none is known.
    Holder(Option<String>),
}

impl Master {
    /// The entry with this name, as clients may see it, and whether it holds the lease.
    pub(super) fn apply(&self, entry: Entry, name: &str) -> (Entry, bool) {
        match self {
            Master::AsSent => (entry, false),
            Master::Holder(holder) => (entry.without_master(), holder.as_deref() == Some(name)),
        }
    }
}

/// Whether a host has stored the field, with any value.
pub(super) fn has_claim(record: &Record) -> bool {
    Entry::of(record).is_some_and(|entry| entry.master().is_some())
}

/// A client whose grant covers only its own key cannot see the others. Each read decides again.
fn or_unseen<T: Default>(result: Result<T, ApiError>) -> Result<T, ApiError> {
    match result {
        Err(error) if error.kind == ApiErrorKind::Forbidden => Ok(T::default()),
        result => result,
    }
}

impl RegistryAccess<'_> {
    /// The rule for hosts that were just read. `lease` is the current one of their service.
    pub(super) async fn master(
        &self,
        service: &EntryName,
        lease: Option<&Record>,
        has_claims: bool,
    ) -> Result<Master, ApiError> {
        if lease.is_none() && has_claims && !self.uses_leases(service).await? {
            return Ok(Master::AsSent);
        }
        // Without a response from a voter, the lease may have passed to another host.
        if self.is_stale() {
            return Ok(Master::Holder(None));
        }
        Ok(Master::Holder(lease.and_then(holder)))
    }

    /// Removes the claim of a host that is to be written, if its service uses leases.
    pub(super) async fn check_claim(
        &self,
        path: &EntryPath,
        entry: Entry,
    ) -> Result<Entry, ApiError> {
        let EntryPath::Host { service, .. } = path else {
            return Ok(entry);
        };
        if entry.master().is_none() {
            return Ok(entry.without_master());
        }
        if !or_unseen(self.uses_leases(service).await)? {
            return Ok(entry);
        }
        self.mark(service).await?;
        Ok(entry.without_master())
    }

    /// The rule for an entry that was just written. The write counts even if these requests fail.
    pub(super) async fn master_after_write(&self, path: &EntryPath) -> Master {
        let EntryPath::Host { service, .. } = path else {
            return Master::AsSent;
        };
        let Some(leader) = self
            .lease_of(service)
            .await
            .inspect_err(|error| tracing::debug!(error = %error.detail, "cannot read a lease"))
            .ok()
            .flatten()
            .as_deref()
            .and_then(holder)
        else {
            return Master::AsSent;
        };
        // The service may have had no host when the lease began. If this fails, the next
        // registration retries it.
        if let Err(error) = self.mark(service).await {
            tracing::debug!(error = %error.detail, "cannot mark a service as having a leader");
        }
        Master::Holder(Some(leader))
    }

    /// Whether another host has claimed to lead since this one did. Clients trust the newest claim,
    /// so it must be written again.
    pub(super) async fn is_claim_outdated(&self, former: &Record) -> Result<bool, ApiError> {
        let claims =
            |record: &Record| Entry::of(record).is_some_and(|entry| entry.master() == Some(true));
        let Some(EntryPath::Host { service, .. }) = EntryPath::of(&former.subject) else {
            return Ok(false);
        };
        if !claims(former) {
            return Ok(false);
        }
        let hosts = or_unseen(
            self.list(&format!("srv/{service}/*"))
                .await
                .map(|list| list.records),
        )?;
        Ok(hosts
            .iter()
            .any(|other| other.revision > former.revision && claims(other)))
    }

    /// Marks a service before it gets a lease. A lock has no hosts, and must leave no key behind.
    pub(super) async fn prepare_lease(&self, service: &EntryName) -> Result<(), ApiError> {
        let filter = SubjectFilter::new(&format!("srv/{service}/*")).map_err(bad_path)?;
        // One of the two can be the lease.
        let query = Query::newest(self.table.clone(), filter, 2);
        let found = or_unseen(none_without_table(self.region.records(&query).await))?;
        if found.is_some_and(|found| {
            found
                .records
                .iter()
                .any(|record| EntryPath::of(&record.subject).is_some())
        }) {
            self.mark(service).await?;
        }
        Ok(())
    }

    async fn uses_leases(&self, service: &EntryName) -> Result<bool, ApiError> {
        // Without a cache, the host lists only its own instances, and cannot tell whether their
        // claims count.
        if self.is_stale() && Announcements::of(&self.request.app.handle).are_all_that_is_known() {
            return Ok(true);
        }
        if self.newest(&service.lease_mark_key()).await?.is_some() {
            return Ok(true);
        }
        // Only voters have the history.
        if self.is_stale() {
            return Ok(false);
        }
        // A lease has left no mark if the service had no host then, or if it is from version 0.1.1.
        let filter = SubjectFilter::new(service.lease_key().as_str()).map_err(bad_path)?;
        let query = Query::Records {
            stream: self.table.clone(),
            filter,
            from: ReadStart::Oldest,
            limit: 1,
            wait: false,
        };
        Ok(none_without_table(self.region.records(&query).await)?
            .is_some_and(|history| !history.records.is_empty()))
    }

    async fn mark(&self, service: &EntryName) -> Result<(), ApiError> {
        let key = service.lease_mark_key();
        if self.newest(&key).await?.is_some() {
            return Ok(());
        }
        // The `Idempotency-Key` of the client belongs to its own write.
        let client = self.region.client.clone().with_retry(None);
        let write = client.write(&self.table, vec![NewRecord::new(key, "{}".into())]);
        let written = timeouts::wait_for(&self.request.app, write)
            .await
            .unwrap_or(Err(ClientError::Unavailable));
        or_unseen(written.map(drop).map_err(api_error))
    }
}
