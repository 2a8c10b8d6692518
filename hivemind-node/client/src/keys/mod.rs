//! The keys of a table, with bytes or JSON as their values.

pub(crate) mod fenced_transaction;
pub(crate) mod key_client;
pub(crate) mod partial_lists;
pub(crate) mod stale_reads;
pub(crate) mod transaction;

use std::sync::Arc;

use bytes::Bytes;
use hivemind_records::DEFAULT_TABLE;
use serde::Serialize;
use serde::de::DeserializeOwned;

use self::partial_lists::require_whole;
use crate::key_pages::{KeyPages, RecordSelection};
use crate::sending::Requests as _;
use crate::{
    ClientError, Consistency, NewRecord, Record, RegionClient, Revision, StreamName, Subject,
    SubjectFilter,
};

/// The maximum number of keys in one response.
const PAGE: u32 = 1_000;

/// A key with a typed value.
#[derive(Clone, Debug, PartialEq, Eq)]
#[non_exhaustive]
pub struct KeyValue<T> {
    /// The whole key.
    pub key: Subject,
    /// Its value.
    pub value: T,
    /// The revision of that value, for [`Transaction::check`](crate::Transaction::check).
    pub revision: Revision,
}

impl<T: DeserializeOwned> KeyValue<T> {
    /// Parses a record of a list, a watcher or a transaction.
    ///
    /// # Errors
    /// [`ClientError::Invalid`] if its body is not JSON of this type.
    pub fn from_json(record: &Record) -> Result<Self, ClientError> {
        // The value may come from a file that an editor has saved with a byte order mark.
        let json = record
            .body
            .strip_prefix("\u{feff}".as_bytes())
            .unwrap_or(&record.body);
        let value = serde_json::from_slice(json).map_err(|error| {
            ClientError::invalid(format!(
                "the value of {} is not JSON of the expected type: {error}",
                record.subject
            ))
        })?;
        Ok(KeyValue {
            key: record.subject.clone(),
            value,
            revision: record.revision,
        })
    }
}

pub(crate) fn to_json(key: &str, value: &impl Serialize) -> Result<Bytes, ClientError> {
    let json = serde_json::to_vec(value).map_err(|error| {
        ClientError::invalid(format!("the value for {key} has no form in JSON: {error}"))
    })?;
    Ok(json.into())
}

impl RegionClient {
    /// The same client, whose methods for keys use this table. Default: `kv`.
    #[must_use]
    pub fn with_table(self, table: StreamName) -> Self {
        RegionClient {
            table: Some(table),
            ..self
        }
    }

    pub(crate) fn table(&self) -> StreamName {
        self.table
            .clone()
            .unwrap_or_else(|| StreamName::new(DEFAULT_TABLE).expect("a valid name"))
    }

    /// Sets a key. Returns the new revision.
    ///
    /// ```no_run
    /// # use hivemind_client::{ClientError, RegionClient};
    /// # async fn example(region: RegionClient) -> Result<(), ClientError> {
    /// let revision = region.put("settings/colour", "blue").await?;
    /// # Ok(())
    /// # }
    /// ```
    ///
    /// # Errors
    /// [`ClientError`].
    pub async fn put(&self, key: &str, body: impl Into<Bytes>) -> Result<Revision, ClientError> {
        let record = NewRecord::new(Subject::new(key)?, body.into());
        Ok(self.write(&self.table(), vec![record]).await?.first)
    }

    /// The newest record of a key.
    ///
    /// ```no_run
    /// # use hivemind_client::{ClientError, RegionClient};
    /// # async fn example(region: RegionClient) -> Result<(), ClientError> {
    /// if let Some(record) = region.get("settings/colour").await? {
    ///     println!("{} has written {:?}", record.author, record.body);
    /// }
    /// # Ok(())
    /// # }
    /// ```
    ///
    /// # Errors
    /// [`ClientError`].
    pub async fn get(&self, key: &str) -> Result<Option<Arc<Record>>, ClientError> {
        self.newest(&self.table(), key, Consistency::Latest).await
    }

    /// Sets a key to the JSON of a value. Returns the new revision.
    ///
    /// # Errors
    /// [`ClientError`].
    pub async fn put_json(
        &self,
        key: &str,
        value: &impl Serialize,
    ) -> Result<Revision, ClientError> {
        self.put(key, to_json(key, value)?).await
    }

    /// The value of a key, parsed as JSON.
    ///
    /// ```no_run
    /// # use hivemind_client::{ClientError, RegionClient};
    /// # async fn example(region: RegionClient) -> Result<(), ClientError> {
    /// region.put_json("settings/ports", &[80, 443]).await?;
    /// let ports = region.get_json::<Vec<u16>>("settings/ports").await?;
    /// assert_eq!(ports.expect("the key exists").value, [80, 443]);
    /// # Ok(())
    /// # }
    /// ```
    ///
    /// # Errors
    /// [`ClientError`]. A value of another type is [`ClientError::Invalid`].
    pub async fn get_json<T: DeserializeOwned>(
        &self,
        key: &str,
    ) -> Result<Option<KeyValue<T>>, ClientError> {
        self.get(key)
            .await?
            .map(|record| KeyValue::from_json(&record))
            .transpose()
    }

    /// Deletes a key. Returns whether it existed.
    ///
    /// # Errors
    /// [`ClientError`].
    pub async fn delete(&self, key: &str) -> Result<bool, ClientError> {
        let written = self
            .write(&self.table(), vec![NewRecord::deletion(Subject::new(key)?)])
            .await?;
        Ok(written.count > 0)
    }

    /// The keys with a prefix, sorted. A long list is read in pages, between which keys can change.
    ///
    /// ```no_run
    /// # use hivemind_client::{ClientError, RegionClient};
    /// # async fn example(region: RegionClient) -> Result<(), ClientError> {
    /// for record in region.list("drafts/").await? {
    ///     region.delete(record.subject.as_str()).await?;
    /// }
    /// # Ok(())
    /// # }
    /// ```
    ///
    /// # Errors
    /// [`ClientError`], also if the list would be [partial](Self::allow_partial).
    pub async fn list(&self, prefix: &str) -> Result<Vec<Arc<Record>>, ClientError> {
        self.list_pages(prefix, Consistency::Latest).await
    }

    async fn list_pages(
        &self,
        prefix: &str,
        consistency: Consistency,
    ) -> Result<Vec<Arc<Record>>, ClientError> {
        let selection =
            RecordSelection::new(self.table(), SubjectFilter::all()).with_prefix(prefix);
        let mut pages = KeyPages::new(selection.clone());
        let mut keys = Vec::new();
        while !pages.is_complete() {
            let page = self.page(&pages.next_query(PAGE), consistency).await?;
            // Over HTTP, the page itself says what it lacks.
            if self.http().is_none() {
                require_whole(self, &selection, &page).await?;
            }
            pages.advance(&page);
            keys.extend(page.records);
        }
        Ok(keys)
    }
}
