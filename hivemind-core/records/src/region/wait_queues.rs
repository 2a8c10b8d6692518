//! All wait queues of a replica. They exist only in its memory, and cause no write.

use std::collections::{BTreeMap, BTreeSet};

use bytes::Bytes;
use hivemind_types::time::Time;
use hivemind_types::wire::access::PresentedSecret;

use super::query_context::{Answering, Asker, AskerAnswer, MAX_WAITING, QUERY_WAIT};
use super::wait_queue::WaitQueue;
use crate::handlers::permits;
use crate::model::RegionTopic;
use crate::request::error::Fault;
use crate::request::queries::{AwaitTurn, LeaveWaitQueue};
use crate::request::wait_queue::{Ticket, Wanted};
use crate::request::{Refusal, Reply, wire};
use crate::state::data::RegionData;

/// The sender of a query.
pub(super) struct Origin {
    pub(super) requester: Asker,
    pub(super) credential: Option<PresentedSecret>,
}

impl Origin {
    /// Its response if it lacks permission to join this wait queue now.
    fn denial(&self, wanted: &Wanted, from: &Answering<'_, RegionData>) -> Option<AskerAnswer> {
        match from.access(self.requester, self.credential.as_ref()) {
            Some(access) => permits::check_rights(from.data, wanted, &access)
                .err()
                .map(|refusal| self.answer(Err(refusal))),
            // The member joined just now. It asks again.
            None => Some((self.requester, None)),
        }
    }

    fn answer(&self, answer: Result<Reply, Refusal>) -> AskerAnswer {
        (
            self.requester,
            Some(Bytes::from(wire::encode_numbered_answer(answer))),
        )
    }
}

/// A wait queue with its entries in the indexes.
struct IndexedQueue {
    queue: WaitQueue<Origin>,
    topics: Vec<RegionTopic>,
    due_at: Time,
}

#[derive(Default)]
pub(super) struct WaitQueues {
    wait_queues: BTreeMap<Wanted, IndexedQueue>,
    by_topic: BTreeMap<RegionTopic, BTreeSet<Wanted>>,
    by_time: BTreeSet<(Time, Wanted)>,
    /// The sum of [`WaitQueue::size`].
    size: usize,
    last_ticket: Option<Ticket>,
    pub(super) answers: Vec<AskerAnswer>,
}

impl WaitQueues {
    pub(super) fn join(
        &mut self,
        origin: Origin,
        query: AwaitTurn,
        from: &Answering<'_, RegionData>,
    ) {
        if let Some(denial) = origin.denial(&query.wanted, from) {
            return self.answers.push(denial);
        }
        if self.size >= MAX_WAITING {
            return self.answers.push((origin.requester, None));
        }
        let issued = Ticket::after(self.last_ticket, from.rules.time());
        self.last_ticket = Some(issued);
        // The clock of the last leader may be ahead. Newcomers must not overtake its waiters for
        // ever.
        let ticket = query
            .ticket
            .map_or(issued, |presented| presented.min(issued));
        let deadline = if query.wait {
            from.now + QUERY_WAIT
        } else {
            from.now
        };
        let mut queue = self.take(&query.wanted);
        queue.join(query.waiter, ticket, origin, deadline, from.now);
        self.advance(query.wanted, queue, from);
    }

    pub(super) fn leave(
        &mut self,
        origin: &Origin,
        query: LeaveWaitQueue,
        from: &Answering<'_, RegionData>,
    ) {
        if let Some(denial) = origin.denial(&query.wanted, from) {
            return self.answers.push(denial);
        }
        let mut queue = self.take(&query.wanted);
        queue.leave(query.waiter, from.now);
        self.advance(query.wanted, queue, from);
        self.answers
            .push(origin.answer(Ok(Reply::to::<LeaveWaitQueue>(&()))));
    }

    /// Advances the wait queues that these changes concern, and those whose time has come.
    pub(super) fn advance_due<'a>(
        &mut self,
        changes: impl Iterator<Item = &'a RegionTopic>,
        from: &Answering<'_, RegionData>,
    ) {
        if self.wait_queues.is_empty() {
            return;
        }
        let changed = changes
            .filter_map(|topic| self.by_topic.get(topic))
            .flatten();
        let expired = self
            .by_time
            .iter()
            .take_while(|(due_at, _)| *due_at <= from.now)
            .map(|(_, wanted)| wanted);
        self.advance_each(changed.chain(expired).cloned().collect(), from);
    }

    pub(super) fn advance_all(&mut self, from: &Answering<'_, RegionData>) {
        self.advance_each(self.wait_queues.keys().cloned().collect(), from);
    }

    fn advance_each(&mut self, wait_queues: BTreeSet<Wanted>, from: &Answering<'_, RegionData>) {
        for wanted in wait_queues {
            let queue = self.take(&wanted);
            self.advance(wanted, queue, from);
        }
    }

    /// Removes a wait queue from all indexes, or begins one.
    fn take(&mut self, wanted: &Wanted) -> WaitQueue<Origin> {
        let Some(IndexedQueue {
            queue,
            topics,
            due_at,
        }) = self.wait_queues.remove(wanted)
        else {
            return WaitQueue::new();
        };
        for topic in topics {
            let Some(concerned) = self.by_topic.get_mut(&topic) else {
                continue;
            };
            concerned.remove(wanted);
            if concerned.is_empty() {
                self.by_topic.remove(&topic);
            }
        }
        self.by_time.remove(&(due_at, wanted.clone()));
        self.size -= queue.size();
        queue
    }

    /// Gives the responses of a wait queue that was taken, each with the permissions of this
    /// moment. Keeps the wait queue if it still has waiters.
    fn advance(
        &mut self,
        wanted: Wanted,
        mut queue: WaitQueue<Origin>,
        from: &Answering<'_, RegionData>,
    ) {
        let found = if queue.demand() == 0 {
            Ok(Vec::new())
        } else {
            permits::find(from.data, &wanted, queue.demand(), from.rules.time())
        };
        let answer = |origin: Origin, reply| {
            origin
                .denial(&wanted, from)
                .unwrap_or_else(|| origin.answer(reply))
        };
        let turns = match found.map_err(Fault::refusal) {
            Ok(permits) => queue.advance(&permits, from.now),
            Err(Ok(refusal)) => {
                return self.answers.extend(
                    queue
                        .into_queries()
                        .map(|origin| answer(origin, Err(refusal.clone()))),
                );
            }
            // If this node cannot read the data, another voter may.
            Err(Err(_)) => {
                return self
                    .answers
                    .extend(queue.into_queries().map(|origin| (origin.requester, None)));
            }
        };
        self.answers.extend(
            turns
                .into_iter()
                .map(|(origin, turn)| answer(origin, Ok(Reply::to::<AwaitTurn>(&turn)))),
        );

        let Some(due_at) = queue.due_at() else { return };
        // The filter of a consumer may have changed.
        let topics = permits::topics(from.data, &wanted);
        for topic in &topics {
            self.by_topic
                .entry(topic.clone())
                .or_default()
                .insert(wanted.clone());
        }
        self.by_time.insert((due_at, wanted.clone()));
        self.size += queue.size();
        self.wait_queues.insert(
            wanted,
            IndexedQueue {
                queue,
                topics,
                due_at,
            },
        );
        debug_assert_eq!(
            self.by_time.len(),
            self.wait_queues.len(),
            "each wait queue has one timer"
        );
    }

    /// Gives up all queries.
    pub(super) fn stop(self) -> impl Iterator<Item = AskerAnswer> {
        let open = self
            .wait_queues
            .into_values()
            .flat_map(|indexed| indexed.queue.into_queries());
        self.answers
            .into_iter()
            .chain(open.map(|origin| (origin.requester, None)))
    }
}
