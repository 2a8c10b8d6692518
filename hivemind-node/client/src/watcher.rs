//! Follows a stream or table.

use std::time::Duration;

use hivemind_records::{ReadStart, RegionAnswer, RegionError, RegionQuery, Revision, StreamName, Subject, SubjectFilter};
use tokio::time::sleep;

use super::{ClientError, Consistency, RETRY_DELAY, Records, RegionClient};

/// The maximum number of records in one batch.
const WATCH_BATCH: u32 = 1_000;
/// A copy starts with pages of this many records, and returns to them after a failure. A link that breaks often may never carry a larger one.
const FIRST_PAGE: u32 = 16;
/// The time between attempts while the next records are lost.
const SALVAGE_DELAY: Duration = Duration::from_secs(1);

impl RegionClient {
    /// Whether the region has reached a revision. If not, that is from elsewhere, and a wait for later records would miss changes.
    /// `stream` and `filter` select records that the client may read.
    ///
    /// # Errors
    /// [`ClientError`]. It needs a quorum only if the nearest copy has not reached the revision.
    pub async fn has_reached(&self, stream: &StreamName, filter: &SubjectFilter, revision: Revision) -> Result<bool, ClientError> {
        if revision == Revision(0) {
            return Ok(true);
        }
        let query = RegionQuery::Records { stream: stream.clone(), filter: filter.clone(), from: ReadStart::Newest, limit: 1, wait: false };
        // The nearest copy may only be behind.
        for consistency in [Consistency::Stale, Consistency::Latest] {
            if self.records(&query, consistency).await?.through >= revision {
                return Ok(true);
            }
        }
        Ok(false)
    }
}

/// Follows a stream. Continues after a failure of the region without a gap.
#[derive(Clone, Debug)]
pub struct RecordWatcher {
    client: RegionClient,
    stream: StreamName,
    filter: SubjectFilter,
    from: ReadStart,
    /// Set after a gap in a table, until all keys were returned.
    listing: Option<Listing>,
    /// Whether a node has answered. Before, an unreachable one is reported, since its address may be wrong.
    has_started: bool,
    /// Whether the region is known to have reached the position `from`.
    is_position_known: bool,
    /// The maximum number of records in the next answer.
    page: u32,
}

/// The progress of a list of all keys.
#[derive(Clone, Debug, Default)]
struct Listing {
    /// The last key.
    after: Option<Subject>,
    /// All parts of the list contain the changes up to this revision. `None` before the first part.
    through: Option<Revision>,
}

impl RecordWatcher {
    /// Without a position, the watcher lists all keys first.
    pub(super) fn new(client: RegionClient, stream: StreamName, filter: SubjectFilter, from: Option<ReadStart>) -> Self {
        let listing = from.is_none().then(Listing::default);
        RecordWatcher {
            client,
            stream,
            filter,
            from: from.unwrap_or(ReadStart::Oldest),
            listing,
            has_started: false,
            page: WATCH_BATCH,
            is_position_known: !matches!(from, Some(ReadStart::After(_))),
        }
    }

    /// Waits for the next records. Cancel safe.
    ///
    /// # Errors
    /// [`ClientError`] if the request can never succeed, for example because the stream was deleted. Also if the first records are
    /// [lost](ClientError::is_about_lost_records); at later ones, it waits for the salvage.
    pub async fn next(&mut self) -> Result<Records, ClientError> {
        loop {
            let polled = self.poll().await;
            self.has_started |= polled.is_ok();
            match polled {
                Ok(Some(records)) => return Ok(records),
                Ok(None) => {}
                Err(ClientError::Unavailable | ClientError::NotReady { .. }) if self.client.access.is_running() => {
                    sleep(RETRY_DELAY).await;
                }
                Err(ClientError::Unreachable { .. }) if self.has_started => sleep(RETRY_DELAY).await,
                Err(error) if error.is_about_lost_records() && self.has_started => sleep(SALVAGE_DELAY).await,
                Err(error) => return Err(error),
            }
        }
    }

    /// Waits for the next records, but not for long. `None`: there are none.
    async fn poll(&mut self) -> Result<Option<Records>, ClientError> {
        match &self.listing {
            Some(listing) => self.list(listing.clone()).await,
            None => self.read().await,
        }
    }

    async fn read(&mut self) -> Result<Option<Records>, ClientError> {
        let (stream, filter) = (self.stream.clone(), self.filter.clone());
        if let (ReadStart::After(position), false) = (self.from, self.is_position_known) {
            self.is_position_known = self.client.has_reached(&stream, &filter, position).await?;
        }
        let is_foreign = !self.is_position_known;
        let from = if is_foreign { ReadStart::Oldest } else { self.from };
        // Before it waits for new records, the watcher must know where they start.
        let wait = self.from != ReadStart::Newest && !is_foreign;
        let query = RegionQuery::Records { stream, filter, from, limit: self.page, wait };
        let mut records = self.client.records(&query, Consistency::Stale).await?;
        records.has_gap |= is_foreign;
        let needs_list = records.has_gap && self.is_table().await?;
        self.is_position_known = true;
        if needs_list {
            self.listing = Some(Listing::default());
            return Ok(None);
        }
        self.from = ReadStart::After(records.through);
        Ok(Some(records).filter(|records| !records.records.is_empty() || records.has_gap))
    }

    async fn is_table(&self) -> Result<bool, ClientError> {
        // A voter that is behind may not know the stream.
        match self.client.ask(&RegionQuery::Streams, Consistency::Latest).await? {
            RegionAnswer::Streams(streams) => match streams.iter().find(|status| status.name == self.stream) {
                Some(status) => Ok(status.config.is_table),
                None => Err(RegionError::NoSuchStream { stream: self.stream.clone() }.into()),
            },
            _ => Err(ClientError::Unsupported),
        }
    }

    /// Returns the next part of the list of all keys. Afterwards the watcher continues with the changes since the oldest part.
    async fn list(&mut self, listing: Listing) -> Result<Option<Records>, ClientError> {
        let Listing { after, through } = listing;
        let (stream, filter, prefix) = (self.stream.clone(), self.filter.clone(), String::new());
        let query = RegionQuery::Newest { stream, filter, prefix, after, limit: self.page };
        let part = self.client.records(&query, Consistency::Stale).await?;
        let oldest = through.map_or(part.through, |through| through.min(part.through));
        if part.has_more {
            self.listing = Some(Listing { after: part.records.last().map(|record| record.subject.clone()), through: Some(oldest) });
        } else {
            (self.listing, self.from) = (None, ReadStart::After(oldest));
        }
        Ok(Some(Records { has_gap: through.is_none(), ..part }))
    }
}

/// Follows a table for a copy of it: lists all keys, and then returns the changes.
#[derive(Debug)]
pub struct TableWatcher(RecordWatcher);

impl TableWatcher {
    /// `position`: an earlier copy is complete up to here.
    pub fn new(client: &RegionClient, table: StreamName, position: Option<Revision>) -> Self {
        let watcher = RecordWatcher::new(client.clone(), table, SubjectFilter::all(), position.map(ReadStart::After));
        // A copy is from the same Raft group, and must not depend on a quorum.
        TableWatcher(RecordWatcher { is_position_known: true, page: FIRST_PAGE, ..watcher })
    }

    /// Like [`RecordWatcher::next`], but does not wait for long, and reports when no voter answers.
    ///
    /// # Errors
    /// [`ClientError`]. Also if the stream is not a table.
    pub async fn poll(&mut self) -> Result<Option<Records>, ClientError> {
        let is_first = self.0.listing.as_ref().is_some_and(|listing| listing.through.is_none());
        if is_first && !self.0.is_table().await? {
            return Err(RegionError::NotATable { what: "copies on other hosts".into() }.into());
        }
        let polled = self.0.poll().await;
        self.0.page = if polled.is_ok() { WATCH_BATCH.min(self.0.page * 4) } else { FIRST_PAGE };
        polled
    }

    /// The revision up to which the watcher has returned all changes. `None` while it lists keys.
    pub fn position(&self) -> Option<Revision> {
        match self.0.from {
            ReadStart::After(revision) if self.0.listing.is_none() => Some(revision),
            _ => None,
        }
    }
}
