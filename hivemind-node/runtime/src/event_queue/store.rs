//! The waiting and the set-aside events for one region, on the disk.
//!
//! An event is added to its next place before it is removed from the last one. If a crash or an
//! error leaves it in both, the store removes the duplicate before it sends anything. The region
//! remembers too few ids to recognize it much later.

use std::collections::BTreeSet;
use std::io;
use std::path::Path;

use hivemind_client::internal::{QueueLength, QueuedEvent};
use hivemind_core::regions::StreamName;
use hivemind_core::wire::access::CredentialId;
use hivemind_storage::{DiskBudget, DiskUse};
use hivemind_types::bounded_map::BoundedMap;

use super::entry::{Caller, Entry, RequestProgress, SetAside};
use super::ids::{Ids, replacement_id};
use super::listing::{Listing, Page, Selection};
use super::shares::Shares;
use crate::outbox::CheckedOutbox;

/// The number of requests whose idempotency keys are remembered.
const MAX_REQUESTS: usize = 16_384;
/// Events that were set aside move in steps of this size.
const STEP_BYTES: usize = 1 << 20;
/// The approximate size of an event without its body.
const EVENT_OVERHEAD: usize = 256;
/// Replaces the reason of a refusal on a disk that is almost full.
const SHORT_REASON: &str = "refused";
const REVERTED_REASON: &str =
    "this host was reverted to a snapshot; retry the event unless the stream already has it";

/// The events of one request.
pub(super) struct NewEvents {
    pub(super) stream: StreamName,
    pub(super) caller: Caller,
    /// Identifies the request, if it has an idempotency key.
    pub(super) digest: Option<u128>,
    pub(super) events: Vec<QueuedEvent>,
}

/// What happens to an event that was set aside.
pub(super) enum Fate {
    Stays(SetAside),
    Waits(Entry),
    Dropped,
}

/// Why new events are refused.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub(super) enum Shortage {
    Limit,
    Disk,
}

/// All methods block.
#[derive(Debug)]
pub(super) struct Store {
    waiting: CheckedOutbox<Entry>,
    set_aside: CheckedOutbox<SetAside>,
    /// The pass that has given the last page of `set_aside`.
    listing: Option<Listing>,
    /// The last requests whose events do not wait any more.
    finished: CheckedOutbox<RequestProgress>,
    /// The numbers of queued events of the last requests.
    requests: BoundedMap<u128, u32, MAX_REQUESTS>,
    pub(super) ids: Ids,
    /// Whether a move of events may have been interrupted.
    may_have_duplicates: bool,
    budget: DiskBudget,
    /// Counted when the queue is full. `None` after a change that needs a new count.
    shares: Option<Shares>,
    /// Set if events were refused for lack of free space since some have last left.
    pub(super) shortage: Option<Shortage>,
}

impl Store {
    pub(super) fn open(folder: &Path, budget: &DiskBudget) -> io::Result<Self> {
        let waiting = CheckedOutbox::<Entry>::open(folder.join("waiting"), budget)?;
        let entries = waiting.items()?.filter_map(Result::transpose);
        let ids = Ids::open(folder, entries.map(|entry| Ok(entry?.id)))?;
        let mut store = Store {
            waiting,
            set_aside: CheckedOutbox::open(folder.join("set-aside"), budget)?,
            listing: None,
            finished: CheckedOutbox::open(folder.join("requests"), budget)?,
            requests: BoundedMap::default(),
            ids,
            may_have_duplicates: true,
            budget: budget.clone(),
            shares: None,
            shortage: None,
        };
        let of_waiting = store
            .waiting
            .items()?
            .map(|entry| entry.map(|entry| entry?.request));
        for request in store.finished.items()?.chain(of_waiting) {
            if let Some(RequestProgress { digest, events }) = request? {
                store.requests.insert(digest, events);
            }
        }
        Ok(store)
    }

    pub(super) fn length(&self) -> QueueLength {
        QueueLength::new(self.waiting.count(), self.set_aside.count())
    }

    /// Adds the events that no earlier attempt of the request has added. `max_bytes` is the limit
    /// without the reserve.
    pub(super) fn add(
        &mut self,
        new: NewEvents,
        max_bytes: u64,
    ) -> io::Result<Result<(), Shortage>> {
        let NewEvents {
            stream,
            caller,
            digest,
            events,
        } = new;
        let known = digest
            .and_then(|digest| self.requests.get(&digest).copied())
            .unwrap_or_default();
        let first = self.ids.peek();
        let mut entries = Vec::new();
        for (event, events) in events.into_iter().zip(1..).skip(known as usize) {
            let request = digest.map(|digest| RequestProgress { digest, events });
            let id = first + entries.len() as u128;
            entries.push(Entry {
                id,
                stream: stream.clone(),
                caller: caller.clone(),
                request,
                event,
            });
        }
        if entries.is_empty() {
            return Ok(Ok(()));
        }
        if let Some(shortage) = self.shortage_for(
            &caller,
            entries.iter().map(CheckedOutbox::size_of).sum(),
            max_bytes,
        )? {
            // No delivery would end the problem of an empty queue.
            self.shortage = (self.bytes() > 0).then_some(shortage);
            return Ok(Err(shortage));
        }
        // Also after an error, because the disk may have some of them.
        self.ids.take(first..first + entries.len() as u128)?;
        self.waiting.add(&entries)?;
        if let Some(shares) = &mut self.shares {
            entries.iter().for_each(|entry| shares.add(entry));
        }
        if let Some(RequestProgress { digest, events }) =
            entries.last().and_then(|entry| entry.request)
        {
            self.requests.insert(digest, events);
        }
        Ok(Ok(()))
    }

    /// Like [`Store::refuse`], for unchecked events whose ids the region knows. They get new ids,
    /// so that a retry writes them.
    pub(super) fn set_aside_reverted(&mut self, mut entries: Vec<Entry>) -> io::Result<()> {
        for entry in &mut entries {
            self.ids.on_collision(entry.id);
            entry.id = replacement_id(entry);
        }
        self.refuse(&entries, REVERTED_REASON)
    }

    fn bytes(&self) -> u64 {
        self.waiting.bytes() + self.set_aside.bytes()
    }

    /// What keeps a caller from adding this many bytes.
    fn shortage_for(
        &mut self,
        caller: &Caller,
        bytes: u64,
        max_bytes: u64,
    ) -> io::Result<Option<Shortage>> {
        let used = self.bytes();
        let shortage = if used + bytes > max_bytes {
            Shortage::Limit
        } else if self
            .budget
            .check_growth(DiskUse::Queue, used, bytes)
            .is_err()
        {
            Shortage::Disk
        } else {
            return Ok(None);
        };
        let shares = self.shares.take().map_or_else(|| self.count_shares(), Ok)?;
        if !self
            .shares
            .insert(shares)
            .has_reserve_for(caller, bytes, max_bytes)
        {
            return Ok(Some(shortage));
        }
        Ok(self
            .budget
            .check_growth(DiskUse::QueueReserve, used, bytes)
            .is_err()
            .then_some(Shortage::Disk))
    }

    /// The credentials of the waiting and the set-aside events.
    pub(super) fn credentials(&self) -> io::Result<Vec<CredentialId>> {
        Ok(self.count_shares()?.credentials().collect())
    }

    fn count_shares(&self) -> io::Result<Shares> {
        let mut shares = Shares::default();
        let of_set_aside = self
            .set_aside
            .items()?
            .map(|item| item.map(|item| item?.entry));
        for entry in self
            .waiting
            .items()?
            .chain(of_set_aside)
            .filter_map(Result::transpose)
        {
            shares.add(&entry?);
        }
        Ok(shares)
    }

    /// Up to `limit` of the oldest waiting events. If these begin with damaged ones, it sets them
    /// aside, and returns none.
    pub(super) fn oldest(&mut self, limit: usize) -> io::Result<Vec<Entry>> {
        self.remove_duplicates()?;
        let entries = self.waiting.oldest(limit)?;
        let damaged = entries.iter().take_while(|entry| entry.is_none()).count();
        if damaged > 0 {
            self.shares = None;
            self.set_aside.add(&vec![SetAside::damaged(); damaged])?;
            self.waiting.remove(damaged as u64)?;
        }
        Ok(entries.into_iter().map_while(|entry| entry).collect())
    }

    /// Removes the first events that [`Store::oldest`] has returned, because the region has them.
    pub(super) fn confirm(&mut self, entries: &[Entry]) -> io::Result<()> {
        self.shortage = None;
        let shares = self.shares.take();
        self.remove(entries)?;
        if let Some(mut shares) = shares
            && self.bytes() > 0
        {
            entries.iter().for_each(|entry| shares.remove(entry));
            self.shares = Some(shares);
        }
        Ok(())
    }

    /// Like [`Store::confirm`], for events that the region has refused.
    pub(super) fn refuse(&mut self, entries: &[Entry], reason: &str) -> io::Result<()> {
        // The events only move, and those behind them wait for that. But a reason for each one
        // takes further space.
        let reason_bytes = (reason.len() * entries.len()) as u64;
        let has_free_space = self
            .budget
            .check_growth(
                DiskUse::RefusalReasons,
                self.set_aside.bytes(),
                reason_bytes,
            )
            .is_ok();
        let reason = if has_free_space { reason } else { SHORT_REASON };
        let refused = |entry: &Entry| SetAside {
            reason: reason.to_owned(),
            entry: Some(Entry {
                request: None,
                ..entry.clone()
            }),
        };
        let refused: Vec<SetAside> = entries.iter().map(refused).collect();
        self.budget.check(
            DiskUse::QueueProgress,
            refused.iter().map(CheckedOutbox::size_of).sum(),
        )?;
        let moved = self
            .set_aside
            .add(&refused)
            .and_then(|()| self.remove(entries));
        self.may_have_duplicates |= moved.is_err();
        moved
    }

    fn remove(&mut self, entries: &[Entry]) -> io::Result<()> {
        let all: Vec<RequestProgress> = entries.iter().filter_map(|entry| entry.request).collect();
        let requests: Vec<_> = all
            .chunk_by(|one, next| one.digest == next.digest)
            .filter_map(|parts| parts.last().copied())
            .collect();
        let has_free_space = self.budget.check(
            DiskUse::QueueProgress,
            requests.iter().map(CheckedOutbox::size_of).sum(),
        );
        match has_free_space.and_then(|()| self.finished.add(&requests)) {
            // Only the removal frees the disk. The keys stay in memory.
            Err(error) if error.kind() == io::ErrorKind::StorageFull => {}
            added => added?,
        }
        if self.finished.count() > 2 * MAX_REQUESTS as u64 {
            self.finished.verify()?;
            self.finished.remove(MAX_REQUESTS as u64)?;
        }
        self.waiting.remove(entries.len() as u64)
    }

    /// Deletes the file with the last delivered events, unless others wait.
    pub(super) fn erase_delivered(&mut self) -> io::Result<()> {
        self.waiting.erase_if_empty()
    }

    /// A page of the selected events that are set aside, without the first `skipped` ones.
    pub(super) fn page(
        &mut self,
        region: &str,
        selection: Selection,
        skipped: u64,
    ) -> io::Result<Page> {
        let mut listing = match self.listing.take() {
            Some(listing) if listing.leads_to(&selection, self.set_aside.count(), skipped) => {
                listing
            }
            _ => {
                let items = self.set_aside()?;
                Listing::new(selection, self.set_aside.count(), items)
            }
        };
        let page = listing.page(region, skipped)?;
        self.listing = Some(listing);
        Ok(page)
    }

    /// The events that are set aside now, the oldest first.
    fn set_aside(&mut self) -> io::Result<impl Iterator<Item = io::Result<SetAside>> + use<>> {
        // Each removal begins here, so no listing shows a dropped event or keeps its file open.
        self.listing = None;
        self.set_aside.verify()?;
        Ok(self
            .set_aside
            .items()?
            .map(|item| item.map(|item| item.unwrap_or_else(SetAside::damaged))))
    }

    fn waiting_ids(&mut self) -> io::Result<BTreeSet<u128>> {
        self.waiting.verify()?;
        self.waiting
            .items()?
            .filter_map(Result::transpose)
            .map(|entry| Ok(entry?.id))
            .collect()
    }

    fn remove_duplicates(&mut self) -> io::Result<()> {
        if self.may_have_duplicates && self.set_aside.count() > 0 {
            let mut ids = self.waiting_ids()?;
            for item in self.set_aside()? {
                if item?.entry.is_some_and(|entry| !ids.insert(entry.id)) {
                    return self.move_set_aside(Fate::Stays).map(drop);
                }
            }
        }
        self.may_have_duplicates = false;
        Ok(())
    }

    /// Decides about each event that is set aside. Returns how many do not stay.
    pub(super) fn review(&mut self, decide: impl Fn(SetAside) -> Fate) -> io::Result<u64> {
        self.move_set_aside(decide).inspect_err(|_| {
            // If this fails too, the sender retries it.
            let _ = self.remove_duplicates();
        })
    }

    /// Leaves out the duplicates. Each step frees its space, so that repeated failures do not fill
    /// the disk.
    fn move_set_aside(&mut self, decide: impl Fn(SetAside) -> Fate) -> io::Result<u64> {
        let mut ids = if self.may_have_duplicates {
            self.waiting_ids()?
        } else {
            BTreeSet::new()
        };
        let mut items = self.set_aside()?.peekable();
        let mut count = 0;
        self.may_have_duplicates = true;
        self.shares = None;
        while items.peek().is_some() {
            let mut staying = Vec::new();
            let mut waiting = Vec::new();
            let mut bytes = 0;
            let mut taken = 0;
            while let Some(item) = items.next_if(|_| bytes < STEP_BYTES).transpose()? {
                bytes += EVENT_OVERHEAD
                    + item.entry.as_ref().map_or(0, |entry| {
                        entry.event.subject.as_str().len() + entry.event.body.len()
                    });
                taken += 1;
                if item
                    .entry
                    .as_ref()
                    .is_some_and(|entry| !ids.insert(entry.id))
                {
                    continue;
                }
                let fate = decide(item);
                count += u64::from(!matches!(fate, Fate::Stays(_)));
                match fate {
                    Fate::Stays(item) => staying.push(item),
                    Fate::Waits(entry) => waiting.push(entry),
                    Fate::Dropped => self.shortage = None,
                }
            }
            self.waiting.add(&waiting)?;
            self.set_aside.add(&staying)?;
            self.set_aside.remove(taken)?;
        }
        self.may_have_duplicates = false;
        self.set_aside.erase_if_empty()?;
        Ok(count)
    }
}

#[cfg(test)]
mod tests {
    use hivemind_core::regions::Subject;
    use hivemind_core::time::Timestamp;

    use super::*;

    const LIMIT: u64 = 256 << 10;

    fn add(store: &mut Store, author: &str, bytes: usize) -> Result<(), Shortage> {
        let events = vec![QueuedEvent::new(
            Subject::new("a").unwrap(),
            vec![0; bytes].into(),
            Timestamp(1),
        )];
        let caller = Caller {
            author: author.into(),
            credential: None,
        };
        store
            .add(
                NewEvents {
                    stream: StreamName::new("log").unwrap(),
                    caller,
                    digest: None,
                    events,
                },
                LIMIT,
            )
            .unwrap()
    }

    /// Adds ever smaller events until none fits. Returns how many were added.
    fn fill(store: &mut Store, author: &str) -> usize {
        [40_000, 4_000, 400, 1]
            .into_iter()
            .map(|bytes| {
                (0..100)
                    .take_while(|_| add(store, author, bytes).is_ok())
                    .count()
            })
            .sum()
    }

    #[test]
    fn ids_stay_consecutive_when_the_queue_runs_empty() {
        let folder = tempfile::tempdir().unwrap();
        let mut store = Store::open(folder.path(), &DiskBudget::default()).unwrap();
        add(&mut store, "app", 1).unwrap();
        add(&mut store, "app", 1).unwrap();
        let backlog = store.oldest(10).unwrap();
        assert_eq!(backlog[1].id, backlog[0].id + 1);
        store.confirm(&backlog).unwrap();
        add(&mut store, "app", 1).unwrap();
        assert_eq!(store.oldest(1).unwrap()[0].id, backlog[1].id + 1);
    }

    #[test]
    fn a_damaged_list_of_ids_leaves_all_waiting_events_unchecked() {
        let folder = tempfile::tempdir().unwrap();
        let open = || Store::open(folder.path(), &DiskBudget::default()).unwrap();
        for _restart in 0..2 {
            let mut store = open();
            add(&mut store, "app", 1).unwrap();
            add(&mut store, "app", 1).unwrap();
        }
        let unchecked = || {
            let mut store = open();
            let entries = store.oldest(10).unwrap();
            let is_unchecked = |entry: &Entry| store.ids.unchecked_from(entry.id).is_some();
            Vec::from_iter(entries.iter().map(is_unchecked))
        };
        assert_eq!(unchecked(), [false, true, false, true]);
        std::fs::write(folder.path().join("unchecked-ids"), [0; 100]).unwrap();
        assert_eq!(unchecked(), [true; 4]);
    }

    #[test]
    fn a_queue_whose_folder_was_deleted_takes_new_events() {
        let folder = tempfile::tempdir().unwrap();
        let mut store = Store::open(folder.path(), &DiskBudget::default()).unwrap();
        add(&mut store, "app", 1).unwrap();
        std::fs::remove_dir_all(folder.path()).unwrap();
        add(&mut store, "app", 2).unwrap();
        assert!(store.oldest(10).unwrap().is_empty());
        assert_eq!(store.length(), QueueLength::new(1, 1));
        assert_eq!(store.oldest(10).unwrap()[0].event.body.len(), 2);
    }

    #[test]
    fn an_event_that_a_crash_has_set_aside_twice_is_retried_once() {
        let folder = tempfile::tempdir().unwrap();
        let mut store = Store::open(folder.path(), &DiskBudget::default()).unwrap();
        add(&mut store, "app", 1).unwrap();
        let entries = store.oldest(1).unwrap();
        store.set_aside_reverted(entries.clone()).unwrap();
        store.waiting.add(&entries).unwrap();
        store.set_aside_reverted(entries).unwrap();
        store
            .review(|item| Fate::Waits(item.entry.unwrap()))
            .unwrap();
        assert_eq!(store.length(), QueueLength::new(1, 0));
    }

    #[test]
    fn a_caller_that_fills_the_queue_with_refused_events_leaves_others_a_bounded_reserve() {
        let folder = tempfile::tempdir().unwrap();
        let open = || Store::open(folder.path(), &DiskBudget::default()).unwrap();
        let mut store = open();
        fill(&mut store, "first");
        assert!(
            (LIMIT - 100..=LIMIT).contains(&store.bytes()),
            "one caller gets the whole limit"
        );
        let entries = store.oldest(1_000).unwrap();
        store.refuse(&entries, &"long reason ".repeat(200)).unwrap();

        assert!(fill(&mut store, "second") > 0);
        let mut store = open();
        assert_eq!(
            [fill(&mut store, "first"), fill(&mut store, "second")],
            [0, 0],
            "a restart renews nothing"
        );
        assert_eq!(add(&mut store, "third", 100), Ok(()));
        for number in 0..10 {
            fill(&mut store, &format!("caller{number}"));
        }
        assert!(store.waiting.bytes() <= LIMIT / 16 + 100);

        let entries = store.oldest(1_000).unwrap();
        store.confirm(&entries).unwrap();
        assert_eq!(
            [
                add(&mut store, "first", 100),
                add(&mut store, "second", 100)
            ],
            [Err(Shortage::Limit), Ok(())]
        );
    }

    #[test]
    fn on_a_disk_that_fills_the_largest_caller_stops_first_and_deliveries_never() {
        let folder = tempfile::tempdir().unwrap();
        let budget = DiskBudget::default();
        let mut store = Store::open(folder.path(), &budget).unwrap();
        add(&mut store, "large", 100_000).unwrap();
        budget.simulate(16 << 20, 2 << 20);
        assert_eq!(
            [add(&mut store, "large", 1), add(&mut store, "small", 1)],
            [Err(Shortage::Disk), Ok(())]
        );

        budget.simulate(16 << 20, 0);
        assert_eq!(add(&mut store, "small", 1), Err(Shortage::Disk));
        let entries = store.oldest(10).unwrap();
        assert_eq!(
            store.refuse(&entries, "no stream").unwrap_err().kind(),
            io::ErrorKind::StorageFull
        );
        assert_eq!(store.length(), QueueLength::new(2, 0));
        store.confirm(&entries).unwrap();
        assert_eq!(
            (store.length(), store.shortage),
            (QueueLength::new(0, 0), None)
        );
    }

    #[test]
    fn the_pages_of_a_listing_check_the_files_once_and_follow_each_change() {
        let folder = tempfile::tempdir().unwrap();
        let mut store = Store::open(folder.path(), &DiskBudget::default()).unwrap();
        let numbered = |number: u32| SetAside {
            reason: number.to_string(),
            entry: None,
        };
        store
            .set_aside
            .add(&Vec::from_iter((0..2_500).map(numbered)))
            .unwrap();
        let first_of_page = |store: &mut Store, skipped| {
            store
                .page("eu", Selection::default(), skipped)
                .unwrap()
                .events
                .remove(0)
                .reason
        };

        assert_eq!(first_of_page(&mut store, 0), "0");
        // Each check of the files writes this one again.
        let mark = folder.path().join("set-aside/end");
        std::fs::remove_file(&mark).unwrap();
        assert_eq!(first_of_page(&mut store, 1_000), "1000");
        assert_eq!(first_of_page(&mut store, 2_100), "2100");
        assert_eq!(
            store
                .page("eu", Selection::default(), 2_507)
                .unwrap()
                .left_to_skip,
            7
        );
        assert!(!mark.exists());
        assert_eq!(first_of_page(&mut store, 5), "5");
        assert!(mark.exists());

        store
            .review(|item| {
                if item.reason == "0" {
                    Fate::Dropped
                } else {
                    Fate::Stays(item)
                }
            })
            .unwrap();
        store.set_aside.add(&[numbered(2_500)]).unwrap();
        assert_eq!(first_of_page(&mut store, 2_000), "2001");
        store.set_aside.add(&[numbered(2_501)]).unwrap();
        assert_eq!(first_of_page(&mut store, 2_500), "2501");
        let other = Selection {
            id: Some(1),
            ..Selection::default()
        };
        assert_eq!(store.page("eu", other, 3_000).unwrap().left_to_skip, 3_000);
    }

    #[test]
    fn refused_events_block_no_others_on_a_disk_that_takes_no_new_ones() {
        let folder = tempfile::tempdir().unwrap();
        let budget = DiskBudget::default();
        let mut store = Store::open(folder.path(), &budget).unwrap();
        for bytes in [80_000, 80_000, 1] {
            add(&mut store, "caller", bytes).unwrap();
        }
        budget.simulate(16 << 20, 512 << 10);
        for _ in 0..2 {
            let entries = store.oldest(1).unwrap();
            store.refuse(&entries, "no stream").unwrap();
        }
        assert!(
            store
                .set_aside()
                .unwrap()
                .map(|item| item.unwrap().reason)
                .eq(["no stream", SHORT_REASON])
        );
        assert_eq!(store.oldest(1).unwrap()[0].event.body.len(), 1);
    }
}
