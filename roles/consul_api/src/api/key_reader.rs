//! Reads keys or sessions at one revision, and waits until they change.

use std::sync::Arc;
use std::time::Duration;

use bytes::Bytes;
use hivemind_client::internal::{
    Entries, Entry, EntryQuery, KeyClient, ReadKey, RecordSelection, SharedAnswer, SharedReads,
    WatchCursor,
};
use hivemind_client::{ClientError, Consistency, ReadStart, Revision, SubjectFilter};
use hivemind_types::wire::grants::Right;
use http::Response;
use tokio::sync::{OnceCell, Semaphore};
use tokio::time::{Instant, sleep, timeout_at};

use super::reply::Refusal;
use super::request::Request;

/// The maximum size of the keys and values in one response.
const MAX_BYTES: usize = 64 << 20;

/// More than one, because changes in the same directory of keys need not have the prefix.
const CHANGES_PER_READ: u32 = 64;

/// The pause after a wait has failed. The next read reports a lasting error.
const RETRY_DELAY: Duration = Duration::from_millis(250);

/// An index is at least 1, and the first write must raise it.
pub(super) fn index_of(revision: Revision) -> u64 {
    revision.0 + 1
}

/// The revision of a key with this index. No key has an index below 2.
pub(super) fn revision_of(index: u64) -> Revision {
    Revision(if index < 2 { u64::MAX } else { index - 1 })
}

fn bytes_of(entries: &[Entry]) -> usize {
    entries
        .iter()
        .map(|Entry { record, .. }| record.subject.as_str().len() + record.body.len() + 64)
        .sum()
}

/// What a read has found. Equal requests share it, and the response.
pub(super) struct Found {
    /// It has a next page only if the keys are too large.
    all: Entries,
    response: OnceCell<Response<Bytes>>,
}

impl Found {
    /// The response with its index. Only one of the requests calls `render`.
    pub(super) async fn respond(
        &self,
        request: &Request<'_>,
        render: impl FnOnce(&[Entry]) -> Response<Bytes>,
    ) -> Response<Bytes> {
        let response = self
            .response
            .get_or_init(|| async { render(&self.all.entries) })
            .await;
        request.with_index(index_of(self.all.changed), response.clone())
    }
}

/// Limits the reads at one time: one change can wake thousands of clients.
pub(super) struct KeyReader {
    reads: SharedReads<Found>,
    further_pages: Semaphore,
}

impl KeyReader {
    pub(super) fn new() -> Self {
        KeyReader {
            reads: SharedReads::new(|found| bytes_of(&found.all.entries)),
            further_pages: Semaphore::new(2),
        }
    }

    /// Reads the entries. A blocking query gets them when their index has passed its own. `form`
    /// has all else that the response depends on.
    pub(super) async fn read(
        &self,
        request: &Request<'_>,
        query: EntryQuery,
        form: &[Option<&str>],
    ) -> Result<Arc<SharedAnswer<Found>>, Refusal> {
        let keys = &request.keys(Right::Read)?;
        let blocking = request.blocking()?;
        let consistency = request.consistency();
        let query = &query;
        let read = |consistency| {
            let key = ReadKey::new(&keys.region, &(query, form), consistency, query.is_prefix);
            Box::pin(
                self.reads
                    .read(key, move || self.all_pages(keys, query, consistency)),
            )
        };
        loop {
            let mut found = read(consistency).await?;
            // The voter that has responded may only be behind. The client must not go back to its
            // older data.
            if consistency == Consistency::Stale
                && blocking.is_some_and(|(index, _)| index > index_of(found.all.through))
                && let Ok(latest) = read(Consistency::Latest).await
            {
                found = latest;
            }
            if found.all.next.is_some() {
                return Err(Refusal::too_large(
                    "these keys have more than 64 MiB; read a longer prefix, or use `hivemind kv export`",
                ));
            }
            let Entries {
                changed, through, ..
            } = found.all;
            // An index that the region has never reached is from elsewhere, for example from
            // Consul. The client starts again with this one.
            let is_known = |index| (index_of(changed)..=index_of(through)).contains(&index);
            let Some((_, until)) =
                blocking.filter(|(index, until)| is_known(*index) && Instant::now() < *until)
            else {
                return Ok(found);
            };
            drop(found);
            let _is_over = timeout_at(until, Box::pin(change(keys, query, through))).await;
        }
    }

    async fn all_pages(
        &self,
        keys: &KeyClient<'_>,
        query: &EntryQuery,
        consistency: Consistency,
    ) -> Result<Found, ClientError> {
        let mut all = keys.entries(query.clone(), consistency).await?;
        let _large_turn = if all.next.is_some() {
            self.further_pages.acquire().await.ok()
        } else {
            None
        };
        while all.next.is_some() && bytes_of(&all.entries) <= MAX_BYTES {
            let page = keys
                .entries(
                    EntryQuery {
                        after: all.next,
                        at: Some(all.through),
                        ..query.clone()
                    },
                    consistency,
                )
                .await?;
            all.entries.extend(page.entries);
            all.changed = all.changed.max(page.changed);
            all.next = page.next;
        }
        Ok(Found {
            all,
            response: OnceCell::new(),
        })
    }
}

/// Waits until the response may differ from that at a revision.
async fn change(keys: &KeyClient<'_>, query: &EntryQuery, after: Revision) {
    let filter = match query.is_prefix {
        true => RecordSelection::filter_for_prefix(&query.text),
        false => SubjectFilter::new(&query.text).unwrap_or_else(|_| SubjectFilter::all()),
    };
    let selection = RecordSelection::new(query.table.clone(), filter).with_prefix(&query.text);
    let mut cursor = WatchCursor::new(selection, ReadStart::After(after));
    if cursor.wait(&keys.region, CHANGES_PER_READ).await.is_err() {
        sleep(RETRY_DELAY).await;
    }
}
