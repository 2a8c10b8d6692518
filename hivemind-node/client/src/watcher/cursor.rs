//! The rules of "list the keys, then follow their changes", for all readers.

use std::time::Duration;

use hivemind_records::{Query, ReadStart, Revision};

use crate::key_pages::{KeyPages, RecordSelection};
use crate::sending::Requests as _;
use crate::{ClientError, Consistency, RETRY_DELAY, Records, RegionClient};

/// The time between attempts while the next records are lost.
const SALVAGE_DELAY: Duration = Duration::from_secs(1);

/// The position of a reader: in a list of keys, or in the changes after it.
///
/// The caller sends each [query](WatchCursor::next_query), and passes the response to
/// [`WatchCursor::advance`]. So a server can read within its limits for memory. Most applications
/// want a [`RecordWatcher`](crate::RecordWatcher), which does both.
#[derive(Clone, Debug)]
pub struct WatchCursor {
    selection: RecordSelection,
    from: ReadStart,
    /// Boxed, because thousands of readers wait without a list.
    listing: Option<Box<Listing>>,
    /// The revision of the newest page of the last list.
    newest_page: Revision,
}

#[derive(Clone, Debug)]
struct Listing {
    pages: KeyPages,
    consistency: Consistency,
    /// Keys that have changed after this revision are left to the changes.
    at: Option<Revision>,
}

impl WatchCursor {
    /// A reader of the changes from a position.
    pub fn new(selection: RecordSelection, from: ReadStart) -> Self {
        WatchCursor {
            selection,
            from,
            listing: None,
            newest_page: Revision(0),
        }
    }

    /// Starts again with all keys. The changes since the oldest page follow, so a record can arrive
    /// twice.
    pub fn list(&mut self, consistency: Consistency) {
        self.begin_list(consistency, None);
    }

    /// Starts again with the keys that have not changed since a revision. The changes after it
    /// follow, so no record arrives twice. The reader has all keys when it
    /// [is synced](WatchCursor::is_synced).
    pub fn list_at(&mut self, revision: Revision) {
        self.begin_list(Consistency::Stale, Some(revision));
    }

    fn begin_list(&mut self, consistency: Consistency, at: Option<Revision>) {
        let pages = KeyPages::new(self.selection.clone());
        self.listing = Some(Box::new(Listing {
            pages,
            consistency,
            at,
        }));
        self.newest_page = Revision(0);
    }

    /// The next query, for at most `limit` records. With `may_wait`, a query for changes waits a
    /// while for the first one.
    pub fn next_query(&self, limit: u32, may_wait: bool) -> Query {
        match &self.listing {
            Some(listing) => listing.pages.next_query(limit),
            // Before it waits for new records, the reader must know where they start.
            None => {
                self.selection
                    .changes(self.from, limit, may_wait && self.from != ReadStart::Newest)
            }
        }
    }

    /// The consistency that the next query needs.
    pub fn consistency(&self) -> Consistency {
        self.listing
            .as_ref()
            .map_or(Consistency::Stale, |listing| listing.consistency)
    }

    /// Moves past a response, and returns what the reader gets of it. The first page of a list has
    /// a gap, because it replaces all keys. `None`: the page is too old for
    /// [`WatchCursor::list_at`], and the next query asks for it again.
    pub fn advance(&mut self, mut answer: Records) -> Option<Records> {
        let Some(listing) = &mut self.listing else {
            self.from = ReadStart::After(answer.through);
            answer
                .records
                .retain(|record| self.selection.includes(&record.subject));
            return Some(answer);
        };
        // The replica that has responded is behind. The changes would not repair its page.
        if listing.at.is_some_and(|at| answer.through < at) {
            listing.consistency = Consistency::Latest;
            return None;
        }
        answer.has_gap = listing.pages.through().is_none();
        listing.pages.advance(&answer);
        self.newest_page = self.newest_page.max(answer.through);
        if let Some(at) = listing.at {
            answer.records.retain(|record| record.revision <= at);
        }
        if listing.pages.is_complete() {
            let through = listing.at.or(listing.pages.through());
            self.from = ReadStart::After(through.expect("a complete list has a page"));
            self.listing = None;
        }
        Some(answer)
    }

    /// Whether further pages of keys follow.
    pub fn is_listing(&self) -> bool {
        self.listing.is_some()
    }

    /// The revision up to which the reader has all changes. `None` during a list, and while the
    /// start is not a revision.
    pub fn position(&self) -> Option<Revision> {
        match self.from {
            ReadStart::After(revision) if !self.is_listing() => Some(revision),
            _ => None,
        }
    }

    /// Whether the reader has the last list, and the changes that happened during it.
    pub fn is_synced(&self) -> bool {
        self.position()
            .is_some_and(|position| position >= self.newest_page)
    }

    /// The time after which the same query may succeed. `None` if waiting for the region does not
    /// help.
    pub fn retry_delay(error: &ClientError) -> Option<Duration> {
        match error {
            ClientError::Unavailable | ClientError::Busy | ClientError::NotCopied { .. } => {
                Some(RETRY_DELAY)
            }
            _ if error.is_about_lost_records() => Some(SALVAGE_DELAY),
            _ => None,
        }
    }

    /// Reads until there is a gap, or up to `limit` records. Cancel safe.
    ///
    /// # Errors
    /// The first [`ClientError`]. No query is retried.
    pub async fn wait(
        &mut self,
        client: &RegionClient,
        limit: u32,
    ) -> Result<Records, ClientError> {
        loop {
            let answer = client
                .page(&self.next_query(limit, true), self.consistency())
                .await?;
            if let Some(records) = self.advance(answer).filter(has_news) {
                return Ok(records);
            }
        }
    }

    /// The records that the reader wants.
    pub fn selection(&self) -> &RecordSelection {
        &self.selection
    }

    pub(crate) fn is_before_first_page(&self) -> bool {
        self.listing
            .as_ref()
            .is_some_and(|listing| listing.pages.through().is_none())
    }
}

/// Whether a response does more than move the position.
pub(crate) fn has_news(answer: &Records) -> bool {
    answer.has_gap || !answer.records.is_empty()
}

#[cfg(test)]
mod tests {
    use hivemind_records::{StreamName, SubjectFilter};

    use super::*;

    fn cursor() -> WatchCursor {
        WatchCursor::new(
            RecordSelection::new(StreamName::new("kv").unwrap(), SubjectFilter::all()),
            ReadStart::Oldest,
        )
    }

    fn page(through: u64, has_more: bool) -> Records {
        Records {
            through: Revision(through),
            has_more,
            ..Records::none()
        }
    }

    #[test]
    fn the_changes_start_at_the_oldest_page_and_are_synced_at_the_newest() {
        let mut cursor = cursor();
        cursor.list(Consistency::Stale);
        assert!(cursor.advance(page(9, true)).unwrap().has_gap);
        assert_eq!(cursor.position(), None);
        assert!(!cursor.advance(page(7, false)).unwrap().has_gap);
        assert_eq!(cursor.position(), Some(Revision(7)));
        assert!(!cursor.is_synced());
        cursor.advance(page(9, false));
        assert!(cursor.is_synced());
    }

    #[test]
    fn a_page_from_before_the_revision_of_its_list_is_read_again_with_a_quorum() {
        let mut cursor = cursor();
        cursor.list_at(Revision(8));
        assert_eq!(cursor.advance(page(7, false)), None);
        assert_eq!(cursor.consistency(), Consistency::Latest);
        cursor.advance(page(9, false));
        assert_eq!(cursor.position(), Some(Revision(8)));
        assert_eq!(cursor.consistency(), Consistency::Stale);
    }
}
