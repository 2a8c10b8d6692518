//! Reads and writes the table.

use std::time::Duration;

use hivemind_client::internal::{
    Lease, NodeSide as _, Renewals, Requests as _, lease_clock, requests,
};
use hivemind_client::{
    ClientError, NewRecord, RecordWatcher, Refusal, RegionClient, Revision, StreamConfig,
    StreamName, Subject, SubjectFilter,
};
use hivemind_runtime::NodeHandle;
use hivemind_types::wire::region::RegionName;
use hivemind_types::{ACME_TABLE, built_in_name};
use serde::Serialize;
use serde::de::DeserializeOwned;

use crate::acme::table::{LOCK_KEY, Stored, Table};

static TABLE: StreamName = built_in_name(ACME_TABLE);
/// If the proxy with the lock dies, another one continues after this time.
pub(crate) const LOCK_TTL: Duration = Duration::from_secs(10);
const LOCK_TTL_MS: u64 = LOCK_TTL.as_secs() * 1000;

/// The table, with the permissions of this node. Only a voter or a proxy has any.
#[derive(Clone, Debug)]
pub(crate) struct Store(RegionClient);

impl Store {
    pub(crate) fn new(node: &NodeHandle) -> Self {
        // The caches of tables are for the clients of a host, which must not get private keys.
        let client = node.region(RegionName::GLOBAL).without_copies();
        Store(client.with_table(TABLE.clone()))
    }

    /// Creates the table, unless it exists.
    pub(crate) async fn create(&self) -> Result<(), ClientError> {
        let request = requests::ConfigureStream {
            stream: TABLE.clone(),
            config: StreamConfig::table(),
            is_new: true,
        };
        match self.0.propose(request).await {
            Err(error) if matches!(error.refusal(), Some(Refusal::StreamExists { .. })) => Ok(()),
            created => created.map(drop),
        }
    }

    pub(crate) async fn wait_until_created(&self) -> Result<(), ClientError> {
        while !self.0.wait_for_stream(&TABLE).await? {}
        Ok(())
    }

    /// The table with a watcher for its changes. `None` if it does not exist.
    pub(crate) async fn list_and_watch(
        &self,
    ) -> Result<Option<(Table, RecordWatcher)>, ClientError> {
        // Only the voters decide who reads this table, and they send all or nothing.
        let client = self.0.clone().allow_partial();
        let listed = client.list_and_watch(TABLE.clone(), SubjectFilter::all());
        match listed.await {
            Ok((records, watcher)) => Ok(Some((Table::of(&records), watcher))),
            Err(error) if error.is_missing_stream() => Ok(None),
            Err(error) => Err(error),
        }
    }

    pub(crate) async fn get<T: Default + DeserializeOwned>(
        &self,
        key: &str,
    ) -> Result<Stored<T>, ClientError> {
        let record = self.0.get(key).await?;
        Ok(record.map(|record| Stored::of(&record)).unwrap_or_default())
    }

    /// Writes a value if its key still has its revision, and gives it the new one.
    pub(crate) async fn update(
        &self,
        key: &str,
        stored: &mut Stored<impl Serialize>,
    ) -> Result<(), ClientError> {
        let mut record = new_record(key, &stored.value)?;
        record.expected = Some(stored.revision);
        stored.revision = self.write(record).await?;
        Ok(())
    }

    /// Writes a key that only this node writes.
    pub(crate) async fn put(&self, key: &str, value: &impl Serialize) -> Result<(), ClientError> {
        self.write(new_record(key, value)?).await.map(drop)
    }

    /// With a revision, it deletes only that one.
    pub(crate) async fn delete(
        &self,
        key: &str,
        revision: Option<Revision>,
    ) -> Result<(), ClientError> {
        let mut deletion = NewRecord::deletion(Subject::new(key)?);
        deletion.expected = revision;
        self.write(deletion).await.map(drop)
    }

    /// Returns the revision of the lock, and its renewals. The locks of the registry would need a
    /// grant, and any client with that grant could stop the certificates.
    pub(crate) async fn lock(&self, holder: &str) -> Result<(Revision, Renewals), ClientError> {
        let mut record = new_record(LOCK_KEY, &holder)?;
        record.expected = Some(Revision(0));
        record.lifetime_ms = Some(LOCK_TTL_MS);
        let asked_at = lease_clock();
        let revision = self.write(record).await?;
        let lock = Lock {
            store: self.clone(),
            revision,
        };
        Ok((revision, Renewals::start(lock, LOCK_TTL, asked_at).await?))
    }

    async fn write(&self, record: NewRecord) -> Result<Revision, ClientError> {
        Ok(self.0.write(&TABLE, vec![record]).await?.first)
    }
}

/// The key that the ordering proxy holds.
struct Lock {
    store: Store,
    revision: Revision,
}

impl Lease for Lock {
    fn client(&self) -> &RegionClient {
        &self.store.0
    }

    async fn renew(&self) -> Result<(), ClientError> {
        let request = requests::Renew {
            stream: TABLE.clone(),
            subject: Subject::new(LOCK_KEY)?,
            revision: self.revision,
            lifetime_ms: LOCK_TTL_MS,
        };
        self.client().propose(request).await
    }

    async fn end(&self) -> Result<(), ClientError> {
        match self.store.delete(LOCK_KEY, Some(self.revision)).await {
            Err(error) if error.is_conflict() => Ok(()),
            ended => ended,
        }
    }
}

fn new_record(key: &str, value: &impl Serialize) -> Result<NewRecord, ClientError> {
    let body = serde_json::to_vec(value).expect("a value consists of strings and numbers");
    Ok(NewRecord::new(Subject::new(key)?, body.into()))
}
