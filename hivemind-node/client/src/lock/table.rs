//! The requests behind a lock. It is a key of the registry with a TTL, and its revision is the
//! fencing token.

use std::time::Duration;

use hivemind_api::LockName;
use hivemind_api::model::{self, ApiErrorKind, LeaseBody};
use hivemind_api::registry::{Entry, EntryName, EntryPath, TABLE};
use hivemind_records::{Query, requests};
use serde_json::json;

use crate::key_pages::RecordSelection;
use crate::registry_names::registry;
use crate::renewals::Lease;
use crate::request::ApiRequest;
use crate::routes::{self, Route};
use crate::sending::Requests as _;
use crate::transport::http_client::parse;
use crate::unique_id::unique_id;
use crate::watcher::cursor::WatchCursor;
use crate::{
    ClientError, Consistency, NewRecord, ReadStart, Records, RegionClient, Revision, StreamConfig,
    SubjectFilter, milliseconds,
};

impl RegionClient {
    /// Through a node: writes a record of the registry, and creates that table if it is missing.
    pub(crate) async fn write_to_registry(
        &self,
        record: NewRecord,
    ) -> Result<Revision, ClientError> {
        match self.write(&registry(), vec![record.clone()]).await {
            Err(error) if error.is_missing_stream() => {
                self.create_stream(TABLE, StreamConfig::table()).await?
            }
            written => return Ok(written?.first),
        };
        Ok(self.write(&registry(), vec![record]).await?.first)
    }

    /// The first keys of the registry that match. There are none before its first entry.
    pub(crate) async fn read_registry(
        &self,
        filter: &str,
        limit: u32,
    ) -> Result<Records, ClientError> {
        let query = Query::newest(registry(), SubjectFilter::new(filter)?, limit);
        match self.page(&query, Consistency::Latest).await {
            // A missing region has the same kind, and must stay an error.
            Err(error) if error.kind() == ApiErrorKind::NotFound => self
                .read(requests::Streams {}, Consistency::Latest)
                .await
                .map(|_| Records::none()),
            result => result,
        }
    }

    /// The holder of a lock, and the revision up to which that is known.
    pub(crate) async fn holder_of(
        &self,
        name: &LockName,
    ) -> Result<Option<(String, Revision)>, ClientError> {
        let found = self.read_registry(name.lease_key().as_str(), 1).await?;
        let Some(lease) = found.records.first() else {
            return Ok(None);
        };
        // A lease that a salvage has given up has no name.
        let holder = Entry::of(lease)
            .and_then(|entry| entry.name().ok())
            .unwrap_or_else(|| "an unknown holder".to_owned());
        Ok(Some((holder, found.through)))
    }
}

/// A client that wants a lock.
#[derive(Clone, Debug)]
pub(crate) struct Contender {
    pub(crate) client: RegionClient,
    pub(crate) name: LockName,
    pub(crate) holder: EntryName,
    pub(crate) ttl: Duration,
}

impl Contender {
    fn route(&self) -> Route {
        routes::lease(&self.name).in_region(&self.client.region)
    }

    fn request(&self, token: Option<Revision>) -> ApiRequest {
        self.route().with_ttl(self.ttl).post().json(&LeaseBody {
            name: self.holder.to_string(),
            token: token.map(|token| token.0),
        })
    }

    /// Returns the fencing token. `None`: another client has the lock.
    pub(crate) async fn try_acquire(&self) -> Result<Option<Revision>, ClientError> {
        let acquired = match self.client.http() {
            Some(http) => {
                let response = http
                    .send_until_decided(&self.request(None).idempotency_key(unique_id()))
                    .await;
                response
                    .and_then(|response| parse(&response))
                    .map(|lease: model::Lease| Revision(lease.token))
            }
            None => self.write_lease().await,
        };
        match acquired {
            Err(error) if error.is_conflict() => Ok(None),
            Err(ClientError::Rejected(problem)) if problem.revision.is_some() => Ok(None),
            acquired => acquired.map(Some),
        }
    }

    async fn write_lease(&self) -> Result<Revision, ClientError> {
        match self.mark_service().await {
            // The grant covers only the lease.
            Err(error) if error.kind() == ApiErrorKind::Forbidden => {}
            result => result?,
        }
        let lease = NewRecord::new(
            self.name.lease_key(),
            json!({ "name": self.holder.as_str() }).to_string().into(),
        );
        self.client
            .write_to_registry(NewRecord {
                expected: Some(Revision(0)),
                lifetime_ms: Some(milliseconds(self.ttl)),
                ..lease
            })
            .await
    }

    /// If the lock has the name of a registered service, only its holder is `master` from now on. A
    /// plain lock leaves no key behind.
    async fn mark_service(&self) -> Result<(), ClientError> {
        let Some(service) = self.name.service() else {
            return Ok(());
        };
        // One of the two can be the lease.
        let found = self
            .client
            .read_registry(&format!("srv/{service}/*"), 2)
            .await?;
        let has_hosts = found
            .records
            .iter()
            .any(|record| EntryPath::of(&record.subject).is_some());
        let mark = service.lease_mark_key();
        if has_hosts
            && self
                .client
                .read_registry(mark.as_str(), 1)
                .await?
                .records
                .is_empty()
        {
            self.client
                .write_to_registry(NewRecord::new(mark, "{}".into()))
                .await?;
        }
        Ok(())
    }

    /// Waits until the lock has changed after a revision.
    pub(crate) async fn changed_after(&self, revision: Revision) -> Result<(), ClientError> {
        let lease = RecordSelection::new(
            registry(),
            SubjectFilter::new(self.name.lease_key().as_str())?,
        );
        WatchCursor::new(lease, ReadStart::After(revision))
            .wait(&self.client, 1)
            .await
            .map(drop)
    }
}

/// A client that has a lock.
pub(crate) struct Holder {
    pub(crate) contender: Contender,
    pub(crate) token: Revision,
}

impl Lease for Holder {
    fn client(&self) -> &RegionClient {
        &self.contender.client
    }

    async fn renew(&self) -> Result<(), ClientError> {
        let Contender {
            client, name, ttl, ..
        } = &self.contender;
        if let Some(http) = client.http() {
            return http
                .send(&self.contender.request(Some(self.token)))
                .await
                .map(drop);
        }
        let renew = requests::Renew {
            stream: registry(),
            subject: name.lease_key(),
            revision: self.token,
            lifetime_ms: milliseconds(*ttl),
        };
        client.propose(renew).await
    }

    async fn end(&self) -> Result<(), ClientError> {
        let Contender { client, name, .. } = &self.contender;
        let ended = match client.http() {
            Some(http) => http
                .send_until_decided(
                    &self
                        .contender
                        .route()
                        .delete()
                        .if_revision(Some(self.token.0)),
                )
                .await
                .map(drop),
            None => {
                let deletion = NewRecord {
                    expected: Some(self.token),
                    ..NewRecord::deletion(name.lease_key())
                };
                client.write(&registry(), vec![deletion]).await.map(drop)
            }
        };
        match ended {
            Err(error) if error.kind() == ApiErrorKind::Changed => Ok(()),
            ended => ended,
        }
    }
}
