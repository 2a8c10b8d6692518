//! Follows a stream or table.

pub(crate) mod cursor;

use std::sync::Arc;
use std::time::Duration;

use hivemind_records::{
    Query, ReadStart, Record, Refusal, Revision, StreamName, SubjectFilter, requests,
};
use tokio::time::{Instant, sleep};

use self::cursor::{WatchCursor, has_news};
use crate::chunks::PageReader;
use crate::key_pages::RecordSelection;
use crate::keys::partial_lists::require_whole;
use crate::sending::Requests as _;
use crate::{ClientError, Consistency, RETRY_DELAY, Records, RegionClient};

/// The maximum number of records in one batch.
const WATCH_BATCH: u32 = 1_000;
/// A cache starts with pages of this many records, and returns to them after a failure. A link that
/// breaks often may never carry a larger one.
const FIRST_PAGE: u32 = 16;
/// While changes arrive, a watcher of keys checks this often that it still gets all of them.
const GRANT_CHECK_INTERVAL: Duration = Duration::from_secs(1);

impl RegionClient {
    /// Whether the region has reached a revision. If not, that is from elsewhere, and a wait for
    /// later records would miss changes. `stream` and `filter` select records that the client may
    /// read.
    ///
    /// # Errors
    /// [`ClientError`]. It needs a quorum only if the nearest replica has not reached the revision.
    pub async fn has_reached(
        &self,
        stream: &StreamName,
        filter: &SubjectFilter,
        revision: Revision,
    ) -> Result<bool, ClientError> {
        if revision == Revision(0) {
            return Ok(true);
        }
        let query = Query::Records {
            stream: stream.clone(),
            filter: filter.clone(),
            from: ReadStart::Newest,
            limit: 1,
            wait: false,
        };
        // The nearest replica may only be behind.
        for consistency in [Consistency::Stale, Consistency::Latest] {
            if self.page(&query, consistency).await?.through >= revision {
                return Ok(true);
            }
        }
        Ok(false)
    }

    /// Follows the keys with a prefix: first all that exist, and then each change. It continues
    /// after a failure, and misses no change. It fails as soon as it would be
    /// [partial](Self::allow_partial).
    ///
    /// If the table has dropped changes meanwhile, all keys come again. Like the first ones, they
    /// begin with [`Records::has_gap`].
    ///
    /// ```no_run
    /// # use hivemind_client::{ClientError, RegionClient};
    /// # async fn example(region: RegionClient) -> Result<(), ClientError> {
    /// let mut watcher = region.watch_keys("settings/");
    /// loop {
    ///     for record in watcher.next().await?.records {
    ///         println!("{} is now {:?}", record.subject, record.body);
    ///     }
    /// }
    /// # }
    /// ```
    pub fn watch_keys(&self, prefix: &str) -> RecordWatcher {
        let filter = RecordSelection::filter_for_prefix(prefix);
        let selection = RecordSelection::new(self.table(), filter).with_prefix(prefix);
        let mut watcher = RecordWatcher::of(self.clone(), selection, ReadStart::Oldest);
        watcher.cursor.list(Consistency::Latest);
        watcher
    }

    /// Like [`watch_keys`](Self::watch_keys). If there is no quorum, the first keys are from the
    /// node's cache or replica, and the watcher [says so](RecordWatcher::is_stale). The changes
    /// since then follow when there is a quorum.
    pub fn watch_keys_allowing_stale(&self, prefix: &str) -> RecordWatcher {
        RecordWatcher {
            allows_stale: true,
            ..self.watch_keys(prefix)
        }
    }

    /// Reads the selected keys of a table with a quorum. Returns them, and a watcher for their
    /// changes.
    ///
    /// # Errors
    /// [`ClientError`].
    pub async fn list_and_watch(
        &self,
        table: StreamName,
        filter: SubjectFilter,
    ) -> Result<(Vec<Arc<Record>>, RecordWatcher), ClientError> {
        let mut watcher = RecordWatcher::new(self.clone(), table, filter, ReadStart::Oldest);
        watcher.cursor.list(Consistency::Latest);
        let mut keys = Vec::new();
        while watcher.cursor.is_listing() {
            if let Some(page) = watcher.poll().await? {
                keys.extend(page.records);
            }
        }
        Ok((keys, watcher))
    }
}

/// Follows a stream. Continues after a failure of the region without a gap.
#[derive(Clone, Debug)]
pub struct RecordWatcher {
    client: RegionClient,
    cursor: WatchCursor,
    /// Whether a node has responded. Before, an unreachable one is reported, since its address may
    /// be wrong.
    has_started: bool,
    /// Whether the region is known to have reached the position of the cursor.
    is_position_known: bool,
    /// The maximum number of records in the next response.
    page: u32,
    /// Only for a cache of a table.
    pieces: Option<Box<PageReader>>,
    /// Whether the pages of the present list may be from the cache.
    allows_stale: bool,
    is_stale: bool,
    /// Whether it has listed keys, so the stream is a table.
    has_listed: bool,
    /// When it has last checked that its client may read all selected keys.
    grants_checked: Option<Instant>,
}

impl RecordWatcher {
    pub(crate) fn new(
        client: RegionClient,
        stream: StreamName,
        filter: SubjectFilter,
        from: ReadStart,
    ) -> Self {
        RecordWatcher::of(client, RecordSelection::new(stream, filter), from)
    }

    fn of(client: RegionClient, selection: RecordSelection, from: ReadStart) -> Self {
        RecordWatcher {
            client,
            cursor: WatchCursor::new(selection, from),
            has_started: false,
            page: WATCH_BATCH,
            pieces: None,
            allows_stale: false,
            is_stale: false,
            has_listed: false,
            grants_checked: None,
            is_position_known: !matches!(from, ReadStart::After(_)),
        }
    }

    /// Waits for the next records. Cancel safe.
    ///
    /// # Errors
    /// [`ClientError`] if the request can never succeed, for example because the stream was
    /// deleted. Also if the first records are [lost](ClientError::is_about_lost_records); at later
    /// ones, it waits for the salvage.
    pub async fn next(&mut self) -> Result<Records, ClientError> {
        loop {
            let polled = self.poll().await;
            self.has_started |= polled.is_ok();
            match polled {
                Ok(Some(records)) => return Ok(records),
                Ok(None) => {}
                Err(error) => sleep(self.retry_delay(&error).ok_or(error)?).await,
            }
        }
    }

    /// Whether further keys of a list follow. When this is false after [`next`](Self::next), the
    /// caller has all keys. `next` also returns if the list is empty.
    ///
    /// ```no_run
    /// # use hivemind_client::{ClientError, RegionClient};
    /// # async fn example(region: RegionClient) -> Result<(), ClientError> {
    /// let mut watcher = region.watch_keys("settings/");
    /// let mut settings = Vec::new();
    /// while watcher.is_listing() {
    ///     settings.extend(watcher.next().await?.records);
    /// }
    /// # Ok(())
    /// # }
    /// ```
    pub fn is_listing(&self) -> bool {
        self.cursor.is_listing()
    }

    /// Whether keys of the first list are from the node's cache, because there was no quorum. Only
    /// [`RegionClient::watch_keys_allowing_stale`] permits that. It is false again after the next
    /// change.
    pub fn is_stale(&self) -> bool {
        self.is_stale
    }

    /// `None`: the caller gets the error.
    fn retry_delay(&self, error: &ClientError) -> Option<Duration> {
        match error {
            _ if !self.client.access.is_running() => None,
            _ if error.is_about_lost_records() && !self.has_started => None,
            ClientError::Unreachable { .. } if self.client.outlasts(error, self.has_started) => {
                Some(RETRY_DELAY)
            }
            ClientError::NotReady { .. } => Some(RETRY_DELAY),
            _ => WatchCursor::retry_delay(error),
        }
    }

    /// Waits for the next records, but not for long. `None`: there are none.
    async fn poll(&mut self) -> Result<Option<Records>, ClientError> {
        let answer = self.read().await?;
        self.check_grants(&answer).await?;
        if self.cursor.is_listing() {
            // Also an empty page, because it ends the list.
            return Ok(self.cursor.advance(answer));
        }
        let needs_list = answer.has_gap && self.is_table().await?;
        // The position changes only after the last wait, so that a cancelled call loses nothing.
        self.is_position_known = true;
        self.allows_stale = false;
        self.is_stale &= !has_news(&answer);
        if needs_list {
            self.cursor.list(Consistency::Stale);
            return Ok(None);
        }
        Ok(self.cursor.advance(answer).filter(has_news))
    }

    /// Fails if a response may lack keys. A region only omits the changes of keys whose grant the
    /// client has lost, so the watcher would fall silent.
    async fn check_grants(&mut self, answer: &Records) -> Result<(), ClientError> {
        let selection = self.cursor.selection();
        self.has_listed |= self.cursor.is_listing();
        let is_table = self.has_listed || selection.stream == self.client.table();
        let is_due = match self.grants_checked {
            Some(checked) if !self.cursor.is_listing() => {
                let is_idle = answer.records.is_empty();
                is_table && (is_idle || checked.elapsed() >= GRANT_CHECK_INTERVAL)
            }
            // Over HTTP, a list says what it lacks, and the node checks a read from the start.
            _ => self.client.http().is_none(),
        };
        if is_due {
            require_whole(&self.client, selection, answer).await?;
        }
        if is_due || self.grants_checked.is_none() {
            self.grants_checked = Some(Instant::now());
        }
        Ok(())
    }

    /// Sends the next query. A position that the region has never reached is a gap.
    async fn read(&mut self) -> Result<Records, ClientError> {
        let selection = self.cursor.selection();
        if !self.is_position_known
            && let Some(position) = self.cursor.position()
        {
            if !self
                .client
                .has_reached(&selection.stream, &selection.filter, position)
                .await?
            {
                let oldest = self
                    .client
                    .page(
                        &selection.changes(ReadStart::Oldest, self.page, false),
                        Consistency::Stale,
                    )
                    .await?;
                return Ok(Records {
                    has_gap: true,
                    ..oldest
                });
            }
            self.is_position_known = true;
        }
        let query = self.cursor.next_query(self.page, true);
        if self.allows_stale && self.cursor.is_listing() {
            let query = &query;
            let read = self
                .client
                .read_allowing_stale(|client, consistency| async move {
                    client.page(query, consistency).await
                });
            // Boxed, because it would make the state of each watcher larger.
            let page = Box::pin(read).await?;
            self.is_stale |= page.is_stale;
            return Ok(page.value);
        }
        match &mut self.pieces {
            // Boxed, because it would make the state of each watcher larger.
            Some(pieces) => {
                Box::pin(pieces.read(&self.client, &query, self.cursor.consistency())).await
            }
            None => self.client.page(&query, self.cursor.consistency()).await,
        }
    }

    async fn is_table(&self) -> Result<bool, ClientError> {
        let stream = &self.cursor.selection().stream;
        // A voter that is behind may not know the stream.
        let streams = self
            .client
            .read(requests::Streams {}, Consistency::Latest)
            .await?;
        match streams.iter().find(|status| status.name == *stream) {
            Some(status) => Ok(status.config.is_table),
            None => Err(Refusal::NoSuchStream {
                stream: stream.clone(),
            }
            .into()),
        }
    }
}

/// Follows a table for a cache of it: lists all keys, and then returns the changes.
#[derive(Debug)]
pub struct TableWatcher(RecordWatcher);

impl TableWatcher {
    /// `position`: an earlier cache is complete up to here.
    pub fn new(client: &RegionClient, table: StreamName, position: Option<Revision>) -> Self {
        TableWatcher::with_filter(client, table, SubjectFilter::all(), position)
    }

    /// Like [`TableWatcher::new`], for a cache of only some keys.
    pub fn with_filter(
        client: &RegionClient,
        table: StreamName,
        filter: SubjectFilter,
        position: Option<Revision>,
    ) -> Self {
        let from = position.map_or(ReadStart::Oldest, ReadStart::After);
        // A cache has no protected keys. Each of its readers is checked.
        let client = client.clone().allow_partial();
        let mut watcher = RecordWatcher::new(client, table, filter, from);
        if position.is_none() {
            watcher.cursor.list(Consistency::Stale);
        }
        // A cache is from the same Raft group, and must not depend on a quorum.
        TableWatcher(RecordWatcher {
            is_position_known: true,
            page: FIRST_PAGE,
            pieces: Some(Box::default()),
            ..watcher
        })
    }

    /// Like [`RecordWatcher::next`], but does not wait for long, and reports when no voter
    /// responds.
    ///
    /// # Errors
    /// [`ClientError`]. Also if the stream is not a table.
    pub async fn poll(&mut self) -> Result<Option<Records>, ClientError> {
        if self.0.cursor.is_before_first_page() && !self.0.is_table().await? {
            return Err(Refusal::NotATable {
                what: "copies on other hosts".into(),
            }
            .into());
        }
        let polled = self.0.poll().await;
        self.0.page = match polled {
            Ok(Some(_)) => WATCH_BATCH.min(self.0.page * 4),
            // On a ship, each wait crosses the link until the query stays the same.
            Ok(None) if !self.0.cursor.is_listing() => WATCH_BATCH,
            Ok(None) => self.0.page,
            Err(_) => FIRST_PAGE,
        };
        polled
    }

    /// The revision up to which the watcher has returned all changes. `None` while it lists keys.
    pub fn position(&self) -> Option<Revision> {
        self.0.cursor.position()
    }
}
