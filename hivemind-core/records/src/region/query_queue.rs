//! The queries at a replica. Some get their response only after its data has changed.

use std::any::Any;
use std::collections::{BTreeMap, BTreeSet, VecDeque};

use bytes::Bytes;
use hivemind_types::ids::ProposalId;
use hivemind_types::time::Time;
use hivemind_types::wire::access::PresentedSecret;
use hivemind_types::wire::codec;

pub use super::query_context::{Answering, Asker, AskerAnswer, MAX_WAITING, QUERY_WAIT};
use super::replicated_data::ReplicatedData;
use super::wait_queues::{Origin, WaitQueues};
use crate::request::queries::{AwaitTurn, LeaveWaitQueue};
use crate::request::{Query, wire};
use crate::state::data::RegionData;

/// A call returns no further responses when they have this many bytes.
/// [`QueryQueue::answer_expired`] continues.
pub const ANSWER_BUDGET: usize = 4 << 20;
/// The maximum size of an encoded query.
const MAX_QUERY_BYTES: usize = 64 << 10;

/// `None` if the data does not belong to a region. Only regions have wait queues.
fn in_region<'a, D: ReplicatedData>(from: &Answering<'a, D>) -> Option<Answering<'a, RegionData>> {
    let region = from.data.file_backed()?.region()?;
    Some(Answering {
        data: &region.data,
        rules: from.rules,
        node: from.node,
        now: from.now,
    })
}

struct WaitingQuery<D: ReplicatedData> {
    requester: Asker,
    credential: Option<PresentedSecret>,
    query: D::Query,
    deadline: Time,
    /// A change of one of these may allow a response.
    topics: Vec<D::Topic>,
}

impl<D: ReplicatedData> WaitingQuery<D> {
    /// Responds to the query with the permissions that it has now. `None`: it must wait until the
    /// data changes.
    fn try_answer(&mut self, from: &Answering<'_, D>) -> Option<AskerAnswer> {
        match from.access(self.requester, self.credential.as_ref()) {
            Some(access) => {
                // If this node cannot read the data, another voter may.
                let answer = from
                    .data
                    .try_answer(&mut self.query, self.deadline > from.now, &access)
                    .transpose()?;
                Some((self.requester, answer.ok().map(Bytes::from)))
            }
            // The member joined just now. It asks again.
            None => Some((self.requester, None)),
        }
    }
}

/// The queries that wait for a change of the data. A change costs time only for those that wait for
/// its topics.
pub struct QueryQueue<D: ReplicatedData> {
    /// The queries in the order of their arrival, which is also that of their deadlines.
    waiting: BTreeMap<u64, WaitingQuery<D>>,
    /// The queries that must be tried again, with their numbers.
    due: VecDeque<(u64, WaitingQuery<D>)>,
    next: u64,
    by_topic: BTreeSet<(D::Topic, u64)>,
    by_request: BTreeMap<ProposalId, u64>,
    /// See [`QueryQueue::take_awaited`].
    awaited: BTreeSet<u64>,
    /// The last revision of the data whose changes the queries have seen.
    seen: u64,
    /// The queries that compete, so that a change wakes only some of them.
    wait_queues: WaitQueues,
}

impl<D: ReplicatedData> Default for QueryQueue<D> {
    fn default() -> Self {
        QueryQueue {
            waiting: BTreeMap::new(),
            due: VecDeque::new(),
            next: 0,
            by_topic: BTreeSet::new(),
            by_request: BTreeMap::new(),
            awaited: BTreeSet::new(),
            seen: 0,
            wait_queues: WaitQueues::default(),
        }
    }
}

impl<D: ReplicatedData> QueryQueue<D> {
    /// Responds to an encoded query at once, or keeps it until the data changes.
    ///
    /// # Errors
    /// The data does not know the query.
    pub fn ask_encoded(
        &mut self,
        (requester, credential): (Asker, Option<PresentedSecret>),
        query: &[u8],
        from: &Answering<'_, D>,
    ) -> Result<Option<AskerAnswer>, &'static str> {
        if wire::is_about_wait_queue(query)
            && query.len() <= MAX_QUERY_BYTES
            && let Some(from) = in_region(from)
        {
            return self.submit_to_wait_queues(
                Origin {
                    requester,
                    credential,
                },
                query,
                &from,
            );
        }
        let rest = &mut &query[..];
        if query.len() <= MAX_QUERY_BYTES
            && let Ok(query) = codec::take::<D::Query, MAX_QUERY_BYTES>(rest)
            && rest.is_empty()
        {
            return Ok(self.ask((requester, credential), query, from));
        }
        let Some(access) = from.access(requester, credential.as_ref()) else {
            return Ok(Some((requester, None)));
        };
        let answer = from
            .data
            .answer_later(query, &access)
            .transpose()
            .ok_or("a query that does not decode")?;
        Ok(Some((requester, answer.ok().map(Bytes::from))))
    }

    fn submit_to_wait_queues(
        &mut self,
        origin: Origin,
        query: &[u8],
        from: &Answering<'_, RegionData>,
    ) -> Result<Option<AskerAnswer>, &'static str> {
        let requester = origin.requester;
        match wire::decode_query(query) {
            Some(Query::AwaitTurn {
                wanted,
                waiter,
                ticket,
                wait,
            }) => self.wait_queues.join(
                origin,
                AwaitTurn {
                    wanted,
                    waiter,
                    ticket,
                    wait,
                },
                from,
            ),
            Some(Query::LeaveWaitQueue { wanted, waiter }) => {
                self.wait_queues
                    .leave(&origin, LeaveWaitQueue { wanted, waiter }, from)
            }
            _ => return Err("a query that does not decode"),
        }
        Ok(self
            .wait_queues
            .answers
            .pop_if(|(answered, _)| *answered == requester))
    }

    fn ask(
        &mut self,
        (requester, credential): (Asker, Option<PresentedSecret>),
        query: D::Query,
        from: &Answering<'_, D>,
    ) -> Option<AskerAnswer> {
        if let Asker::Node(id) = requester
            && let Some(number) = self.by_request.get(&id).copied()
        {
            // A node that asks again got no response yet.
            self.remove(number);
        }
        self.next += 1;
        let query = WaitingQuery {
            requester,
            credential,
            query,
            deadline: from.now + QUERY_WAIT,
            topics: Vec::new(),
        };
        self.answer_or_keep(self.next, query, from)
    }

    fn answer_or_keep(
        &mut self,
        number: u64,
        mut query: WaitingQuery<D>,
        from: &Answering<'_, D>,
    ) -> Option<AskerAnswer> {
        let answer = query.try_answer(from);
        if answer.is_some() {
            return answer;
        }
        if self.waiting.len() >= MAX_WAITING {
            return Some((query.requester, None));
        }
        query.topics = from.data.topics(&query.query);
        self.awaited
            .extend(query.topics.iter().filter_map(D::topic_key));
        self.by_topic
            .extend(query.topics.iter().map(|topic| (topic.clone(), number)));
        if let Asker::Node(id) = query.requester {
            self.by_request.insert(id, number);
        }
        self.waiting.insert(number, query);
        None
    }

    fn remove(&mut self, number: u64) -> Option<WaitingQuery<D>> {
        let mut query = self.waiting.remove(&number)?;
        for topic in std::mem::take(&mut query.topics) {
            self.by_topic.remove(&(topic, number));
        }
        if let Asker::Node(id) = query.requester {
            self.by_request.remove(&id);
        }
        Some(query)
    }

    fn answer(&mut self, numbers: BTreeSet<u64>, from: &Answering<'_, D>) -> Vec<AskerAnswer> {
        for number in numbers {
            let Some(mut waiting) = self.remove(number) else {
                continue;
            };
            D::skip_through(&mut waiting.query, self.seen);
            self.due.push_back((number, waiting));
        }
        let mut answers = std::mem::take(&mut self.wait_queues.answers);
        let mut bytes = 0;
        while bytes < ANSWER_BUDGET
            && let Some((number, query)) = self.due.pop_front()
        {
            let Some((requester, answer)) = self.answer_or_keep(number, query, from) else {
                continue;
            };
            bytes += answer.as_ref().map_or(0, Bytes::len);
            answers.push((requester, answer));
        }
        answers
    }

    /// The [keys](ReplicatedData::topic_key) of the topics for which queries have begun to wait
    /// since the last call.
    pub fn take_awaited(&mut self) -> BTreeSet<u64> {
        std::mem::take(&mut self.awaited)
    }

    /// Whether the last call has left queries because of [`ANSWER_BUDGET`], or responses for other
    /// waiters of a wait queue.
    pub fn has_due(&self) -> bool {
        !self.due.is_empty() || !self.wait_queues.answers.is_empty()
    }

    /// Responds to the queries for which these changes are enough.
    pub fn answer_changed(
        &mut self,
        topics: Vec<D::Topic>,
        from: &Answering<'_, D>,
    ) -> Vec<AskerAnswer> {
        if let Some(from) = in_region(from) {
            self.wait_queues.advance_due(
                topics
                    .iter()
                    .filter_map(|topic| (topic as &dyn Any).downcast_ref()),
                &from,
            );
        }
        let waiting_for = |topic: D::Topic| {
            self.by_topic
                .range((topic.clone(), 0)..=(topic, u64::MAX))
                .map(|(_, number)| *number)
        };
        // Most changes concern no query, and need not be sorted.
        let is_awaited = |first: &(D::Topic, u64)| {
            self.by_topic
                .range(first..)
                .next()
                .is_some_and(|(topic, _)| *topic == first.0)
        };
        let topics: BTreeSet<_> = topics
            .into_iter()
            .map(|topic| (topic, 0))
            .filter(is_awaited)
            .map(|(topic, _)| topic)
            .collect();
        let answers = self.answer(topics.into_iter().flat_map(waiting_for).collect(), from);
        self.seen = from.data.last_revision();
        answers
    }

    /// Responds to the queries for which the data suffices, after all of it was replaced.
    pub fn answer_all(&mut self, from: &Answering<'_, D>) -> Vec<AskerAnswer> {
        if let Some(from) = in_region(from) {
            self.wait_queues.advance_all(&from);
        }
        self.answer(self.waiting.keys().copied().collect(), from)
    }

    /// Responds to the queries whose time is over.
    pub fn answer_expired(&mut self, from: &Answering<'_, D>) -> Vec<AskerAnswer> {
        if let Some(from) = in_region(from) {
            self.wait_queues.advance_due(std::iter::empty(), &from);
        }
        let expired = self
            .waiting
            .iter()
            .take_while(|(_, query)| query.deadline <= from.now);
        self.answer(expired.map(|(&number, _)| number).collect(), from)
    }

    /// Gives up all queries, because the replica stops.
    pub fn stop(&mut self) -> impl Iterator<Item = AskerAnswer> {
        self.by_topic.clear();
        self.by_request.clear();
        self.seen = 0;
        self.waiting.extend(self.due.drain(..));
        let in_wait_queues = std::mem::take(&mut self.wait_queues).stop();
        std::mem::take(&mut self.waiting)
            .into_values()
            .map(|query| (query.requester, None))
            .chain(in_wait_queues)
    }
}

#[cfg(test)]
mod tests {
    use std::collections::BTreeMap;
    use std::time::Duration;

    use hivemind_types::error::SnapshotError;
    use hivemind_types::ids::{BootNonce, NodeId, RequestId};
    use hivemind_types::time::Timestamp;

    use super::*;
    use crate::request::access::{Access, AccessRules};

    fn from<'a>(
        data: &'a Numbers,
        rules: &'a AccessRules,
        after: Duration,
    ) -> Answering<'a, Numbers> {
        Answering {
            data,
            rules,
            node: NodeId::new(1, 1),
            now: Time::ZERO + after,
        }
    }

    /// Numbers by name.
    #[derive(Clone, Debug, Default)]
    struct Numbers(BTreeMap<u8, u8>);

    impl ReplicatedData for Numbers {
        /// The name of a number, and how often the query was tried.
        type Query = (u8, u8);
        type Topic = u8;
        type EncodeProgress = ();

        fn apply(&mut self, _command: &[u8], _time: Timestamp) -> Vec<u8> {
            Vec::new()
        }

        fn answer(
            &self,
            (name, tries): &mut (u8, u8),
            may_wait: bool,
            _access: &Access<'_>,
        ) -> Option<Vec<u8>> {
            *tries += 1;
            (self.0.contains_key(name) || !may_wait).then(|| vec![*tries])
        }

        fn topics(&self, (name, _): &(u8, u8)) -> Vec<u8> {
            vec![*name]
        }

        fn encode_part(&self, _progress: &mut (), _budget: usize, _bytes: &mut Vec<u8>) -> bool {
            true
        }

        fn decode(_bytes: &[u8]) -> Result<Self, SnapshotError> {
            Ok(Numbers::default())
        }
    }

    #[test]
    fn a_change_costs_time_only_for_the_queries_that_wait_for_it() {
        let rules = AccessRules::default();
        let mut data = Numbers::default();
        let mut queue = QueryQueue::<Numbers>::default();
        let secret = Some(PresentedSecret::from("x"));
        let requester = |number: u64| Asker::Driver(RequestId(number));
        for name in 1..=3 {
            assert!(
                queue
                    .ask(
                        (requester(name.into()), secret.clone()),
                        (name, 0),
                        &from(&data, &rules, Duration::ZERO)
                    )
                    .is_none()
            );
        }
        data.0.extend([(2, 0), (4, 0)]);
        let answers = queue.answer_changed(vec![2, 4], &from(&data, &rules, Duration::ZERO));
        assert_eq!(answers, [(requester(2), Some(vec![2].into()))]);
        let answers = queue.answer_expired(&from(&data, &rules, QUERY_WAIT));
        assert_eq!(
            answers,
            [
                (requester(1), Some(vec![2].into())),
                (requester(3), Some(vec![2].into()))
            ],
            "tried again only at the end"
        );
        assert!(queue.by_topic.is_empty());
    }

    #[test]
    fn a_node_that_repeats_a_query_gets_one_answer() {
        let rules = AccessRules::default();
        let mut data = Numbers::default();
        let mut queue = QueryQueue::<Numbers>::default();
        let requester = Asker::Node(ProposalId {
            node: NodeId::new(1, 1),
            boot: BootNonce::new(1, 1),
            counter: 1,
        });
        for _ in 0..2 {
            assert!(
                queue
                    .ask(
                        (requester, Some(PresentedSecret::from("x"))),
                        (1, 0),
                        &from(&data, &rules, Duration::ZERO)
                    )
                    .is_none()
            );
        }
        data.0.insert(1, 0);
        assert_eq!(
            queue.answer_all(&from(&data, &rules, Duration::ZERO)).len(),
            1
        );
        assert!(queue.by_request.is_empty());
    }
}
