//! Selects events that are set aside, and divides them into pages.

use std::{fmt, io, iter};

use hivemind_api::model::SetAsideEvent;
use hivemind_core::regions::StreamName;
use hivemind_core::wire::access::CredentialId;

use super::entry::SetAside;

/// A page ends at this number of events, or at this size of their subjects and bodies.
const PAGE_EVENTS: usize = 1_000;
const PAGE_BYTES: usize = 512 << 10;

/// Selects events that are set aside. The default selects all.
#[derive(Clone, Debug, Default, PartialEq, Eq)]
pub struct Selection {
    /// Only the event with this id.
    pub id: Option<u128>,
    /// Only those for this stream.
    pub stream: Option<StreamName>,
    /// Only the events that this credential has queued.
    pub credential: Option<CredentialId>,
}

impl Selection {
    pub(super) fn includes(&self, item: &SetAside) -> bool {
        let entry = item.entry.as_ref();
        let credential = entry
            .and_then(|entry| entry.caller.credential.as_ref())
            .map(|sealed| sealed.id);
        self.id
            .is_none_or(|id| entry.is_some_and(|entry| entry.id == id))
            && self
                .stream
                .as_ref()
                .is_none_or(|stream| entry.is_some_and(|entry| entry.stream == *stream))
            && self.credential.is_none_or(|id| credential == Some(id))
    }
}

/// One pass over the events. It lasts from page to page, because a client names a page only by the
/// number of events before it.
pub(super) struct Listing {
    selection: Selection,
    /// The number of all events when the pass began.
    count: u64,
    /// The number of selected events before `rest`.
    passed: u64,
    rest: Box<dyn Iterator<Item = io::Result<SetAside>> + Send>,
}

pub(super) struct Page {
    pub(super) events: Vec<SetAsideEvent>,
    /// How many events the next region must still skip.
    pub(super) left_to_skip: u64,
}

impl Listing {
    pub(super) fn new(
        selection: Selection,
        count: u64,
        items: impl Iterator<Item = io::Result<SetAside>> + Send + 'static,
    ) -> Self {
        // A file can lose its end between two pages.
        let missing = iter::repeat_with(|| Ok(SetAside::damaged()));
        let rest = items
            .chain(missing)
            .take(usize::try_from(count).unwrap_or(usize::MAX));
        Listing {
            selection,
            count,
            passed: 0,
            rest: Box::new(rest),
        }
    }

    /// Whether this pass has a page still ahead. A first page always begins a new pass, which
    /// checks the files.
    pub(super) fn leads_to(&self, selection: &Selection, count: u64, skipped: u64) -> bool {
        self.selection == *selection && self.count == count && skipped > 0 && skipped >= self.passed
    }

    /// The page after the first `skipped` selected events.
    pub(super) fn page(&mut self, region: &str, skipped: u64) -> io::Result<Page> {
        assert!(skipped >= self.passed, "a pass cannot go back");
        let mut events = Vec::new();
        let mut bytes = 0;
        for item in &mut self.rest {
            let item = item?;
            if !self.selection.includes(&item) {
                continue;
            }
            self.passed += 1;
            if self.passed <= skipped {
                continue;
            }
            bytes += item.entry.as_ref().map_or(0, |entry| {
                entry.event.subject.as_str().len() + entry.event.body.len()
            });
            events.push(item.into_json(region));
            if events.len() >= PAGE_EVENTS || bytes >= PAGE_BYTES {
                break;
            }
        }
        Ok(Page {
            events,
            left_to_skip: skipped.saturating_sub(self.passed),
        })
    }
}

impl fmt::Debug for Listing {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        f.debug_struct("Listing")
            .field("passed", &self.passed)
            .finish_non_exhaustive()
    }
}
