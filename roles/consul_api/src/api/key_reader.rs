//! Reads keys or sessions at one revision, and waits until they change.

use std::time::Duration;

use hivemind_client::KeyClient;
use hivemind_client::later::{Entries, Entry, EntryQuery};
use hivemind_client::{Consistency, ReadStart, RegionQuery, Revision, SubjectFilter};
use hivemind_types::wire::grants::Right;
use tokio::sync::Semaphore;
use tokio::time::{Instant, sleep, timeout_at};

use super::reply::Refusal;
use super::request::Request;

/// The maximum size of the keys and values in one answer.
const MAX_BYTES: usize = 64 << 20;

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

/// Limits the reads at one time: one change can wake thousands of clients.
pub(super) struct KeyReader {
    first_pages: Semaphore,
    further_pages: Semaphore,
}

impl KeyReader {
    pub(super) fn new() -> Self {
        KeyReader { first_pages: Semaphore::new(256), further_pages: Semaphore::new(2) }
    }

    /// The entries with their index. A blocking query gets them when that has passed its own.
    pub(super) async fn read(&self, request: &Request<'_>, query: EntryQuery) -> Result<(Vec<Entry>, u64), Refusal> {
        let (keys, blocking, consistency) = (request.keys(Right::Read)?, request.blocking()?, request.consistency());
        loop {
            let mut found = Box::pin(self.all_pages(&keys, &query, consistency)).await?;
            // The voter that has answered may only be behind. The client must not go back to its older data.
            if consistency == Consistency::Stale
                && blocking.is_some_and(|(index, _)| index > index_of(found.through))
                && let Ok(latest) = Box::pin(self.all_pages(&keys, &query, Consistency::Latest)).await
            {
                found = latest;
            }
            let Entries { entries, changed, through, .. } = found;
            // An index that the region has never reached is from elsewhere, for example from Consul. The client starts again with this one.
            let is_known = |index| (index_of(changed)..=index_of(through)).contains(&index);
            let Some((_, until)) = blocking.filter(|(index, until)| is_known(*index) && Instant::now() < *until) else {
                return Ok((entries, index_of(changed)));
            };
            drop(entries);
            let _is_over = timeout_at(until, Box::pin(change(&keys, &query, through))).await;
        }
    }

    async fn all_pages(&self, keys: &KeyClient<'_>, query: &EntryQuery, consistency: Consistency) -> Result<Entries, Refusal> {
        let _turn = self.first_pages.acquire().await;
        let mut all = keys.entries(query.clone(), consistency).await?;
        let _large_turn = if all.next.is_some() { self.further_pages.acquire().await.ok() } else { None };
        while let after @ Some(_) = all.next.take() {
            if all.entries.iter().map(|Entry { record, .. }| record.subject.as_str().len() + record.body.len() + 64).sum::<usize>()
                > MAX_BYTES
            {
                return Err(Refusal::too_large("these keys have more than 64 MiB; read a longer prefix, or use `hivemind kv export`"));
            }
            let page = keys.entries(EntryQuery { after, at: Some(all.through), ..query.clone() }, consistency).await?;
            all.entries.extend(page.entries);
            (all.changed, all.next) = (all.changed.max(page.changed), page.next);
        }
        Ok(all)
    }
}

/// Waits until the answer may differ from that at a revision.
async fn change(keys: &KeyClient<'_>, query: &EntryQuery, mut after: Revision) {
    let folder = &query.text[..query.text.rfind('/').map_or(0, |slash| slash + 1)];
    let filter = SubjectFilter::new(&if query.is_prefix { format!("{folder}>") } else { query.text.clone() })
        .unwrap_or_else(|_| SubjectFilter::all());
    loop {
        let wait = RegionQuery::Records {
            stream: query.table.clone(),
            filter: filter.clone(),
            from: ReadStart::After(after),
            limit: 64,
            wait: true,
        };
        match keys.region.records(&wait, Consistency::Stale).await {
            Ok(found) if found.has_gap || found.records.iter().any(|record| record.subject.as_str().starts_with(&query.text)) => return,
            Ok(found) => after = found.through,
            Err(_) => return sleep(RETRY_DELAY).await,
        }
    }
}
