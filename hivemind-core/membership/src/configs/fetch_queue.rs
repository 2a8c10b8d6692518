//! Queues the configs that this node must fetch. Each is fetched from one source at a time, with
//! one request in flight per source.

use std::collections::{BTreeMap, BTreeSet};
use std::time::Duration;

use hivemind_types::ids::NodeId;
use hivemind_types::time::Time;

use crate::context::links::Links;

/// The maximum number of configs in one request.
const MAX_PER_REQUEST: usize = 512;

#[derive(Debug)]
struct SourceQueue {
    waiting: BTreeSet<NodeId>,
    in_flight: BTreeSet<NodeId>,
    sent_at: Time,
}

/// All configs to fetch, by their hosts.
#[derive(Debug, Default)]
pub(super) struct FetchQueue {
    by_source: BTreeMap<NodeId, SourceQueue>,
    /// The source of each config in the queue.
    source_of: BTreeMap<NodeId, NodeId>,
    /// Sources whose last response was missing or held nothing new. Their configs may be fetched
    /// elsewhere at the same time.
    unreliable: BTreeSet<NodeId>,
}

impl FetchQueue {
    /// Queues configs to fetch from `source`, unless they are already queued for another reliable
    /// source.
    pub(super) fn enqueue(
        &mut self,
        source: NodeId,
        members: impl IntoIterator<Item = NodeId>,
        now: Time,
    ) {
        let is_free = |member: &NodeId| {
            let other = self.source_of.get(member);
            other.is_none_or(|other| {
                *other != source
                    && self.unreliable.contains(other)
                    && !self.unreliable.contains(&source)
            })
        };
        let free: Vec<NodeId> = members.into_iter().filter(is_free).collect();
        if free.is_empty() {
            return;
        }
        for member in &free {
            let other = self.source_of.insert(*member, source);
            if let Some(queue) = other.and_then(|other| self.by_source.get_mut(&other)) {
                queue.waiting.remove(member);
            }
        }
        let new = || SourceQueue {
            waiting: BTreeSet::new(),
            in_flight: BTreeSet::new(),
            sent_at: now,
        };
        self.by_source
            .entry(source)
            .or_insert_with(new)
            .waiting
            .extend(free);
    }

    fn release(&mut self, source: NodeId, member: NodeId) {
        if self.source_of.get(&member) == Some(&source) {
            self.source_of.remove(&member);
        }
    }

    /// The next request for `source`. `None` if a request is in flight, or nothing is queued.
    pub(super) fn next_request(&mut self, source: NodeId, now: Time) -> Option<Vec<NodeId>> {
        let queue = self
            .by_source
            .get_mut(&source)
            .filter(|queue| queue.in_flight.is_empty())?;
        if queue.waiting.is_empty() {
            self.by_source.remove(&source);
            return None;
        }
        let requested: Vec<NodeId> = queue
            .waiting
            .iter()
            .copied()
            .take(MAX_PER_REQUEST)
            .collect();
        for member in &requested {
            queue.waiting.remove(member);
            queue.in_flight.insert(*member);
        }
        queue.sent_at = now;
        Some(requested)
    }

    /// Handles a response: the configs of `received` came, and `source` does not have those of
    /// `missing`. Configs in neither list did not fit, and are requested again. `any_news`: whether
    /// any config was newer than the one here.
    pub(super) fn handle_response(
        &mut self,
        source: NodeId,
        received: &BTreeSet<NodeId>,
        any_news: bool,
        missing: &[NodeId],
    ) {
        let Some(queue) = self.by_source.get_mut(&source) else {
            return;
        };
        let mut rest = std::mem::take(&mut queue.in_flight);
        let answered: Vec<NodeId> = received
            .iter()
            .chain(missing)
            .copied()
            .filter(|member| rest.remove(member))
            .collect();
        // A source that sent none of the requested configs will not send the rest either.
        if answered.iter().any(|member| received.contains(member)) {
            // Some may be queued for another source by now.
            queue.waiting.extend(
                rest.into_iter()
                    .filter(|member| self.source_of.get(member) == Some(&source)),
            );
        } else {
            rest.into_iter()
                .for_each(|member| self.release(source, member));
        }
        answered
            .into_iter()
            .for_each(|member| self.release(source, member));
        if any_news {
            self.unreliable.remove(&source);
        } else {
            self.unreliable.insert(source);
        }
    }

    /// Whether nothing is queued for `source`.
    pub(super) fn is_idle(&self, source: NodeId) -> bool {
        !self.by_source.contains_key(&source)
    }

    /// Whether configs are queued for a reliable source other than `source`.
    pub(super) fn is_fetching_elsewhere(&self, source: NodeId) -> bool {
        self.by_source
            .keys()
            .any(|other| *other != source && !self.unreliable.contains(other))
    }

    pub(super) fn forget(&mut self, source: NodeId) {
        self.cancel(source);
        self.unreliable.remove(&source);
    }

    fn cancel(&mut self, source: NodeId) {
        if let Some(queue) = self.by_source.remove(&source) {
            queue
                .waiting
                .into_iter()
                .chain(queue.in_flight)
                .for_each(|member| self.release(source, member));
        }
    }

    /// Gives up sources that did not respond for `timeout`.
    pub(super) fn expire(&mut self, now: Time, timeout: Duration, links: &Links) {
        let late: Vec<NodeId> = self
            .by_source
            .iter()
            .filter(|(source, queue)| now > links.get(**source).overdue_at(queue.sent_at, timeout))
            .map(|(source, _)| *source)
            .collect();
        for source in late {
            self.cancel(source);
            self.unreliable.insert(source);
        }
    }
}

#[cfg(test)]
mod tests {
    use super::*;
    use crate::fixture::id;

    const RESPONSE_TIMEOUT: Duration = Duration::from_secs(4);

    fn at(seconds: u64) -> Time {
        Time::from_origin(Duration::from_secs(seconds))
    }

    /// Node 9 is unreliable, so its configs are fetched from node 5 at the same time.
    fn assert_fetched_elsewhere(queue: &mut FetchQueue) {
        queue.enqueue(id(9), [id(1), id(2)], at(10));
        assert_eq!(queue.next_request(id(9), at(10)), Some(vec![id(1), id(2)]));
        assert!(!queue.is_fetching_elsewhere(id(5)));
        queue.enqueue(id(5), [id(1), id(2)], at(10));
        assert_eq!(queue.next_request(id(5), at(10)), Some(vec![id(1), id(2)]));
        queue.enqueue(id(9), [id(1), id(2)], at(10));
        queue.handle_response(id(9), &BTreeSet::new(), false, &[]);
        assert_eq!(
            queue.next_request(id(9), at(10)),
            None,
            "node 5 is reliable"
        );
        queue.handle_response(id(5), &BTreeSet::from([id(1)]), true, &[]);
        assert_eq!(queue.next_request(id(5), at(10)), Some(vec![id(2)]));
    }

    #[test]
    fn each_config_is_fetched_from_one_source_at_a_time() {
        let mut queue = FetchQueue::default();
        queue.enqueue(id(9), [id(1)], at(0));
        queue.enqueue(id(5), [id(1), id(2)], at(0));
        assert_eq!(queue.next_request(id(9), at(0)), Some(vec![id(1)]));
        assert_eq!(queue.next_request(id(5), at(0)), Some(vec![id(2)]));
        assert!(queue.is_fetching_elsewhere(id(5)));
    }

    #[test]
    fn a_source_that_does_not_respond_does_not_block_its_configs_again() {
        let mut queue = FetchQueue::default();
        queue.enqueue(id(9), [id(1), id(2)], at(0));
        queue.next_request(id(9), at(0));
        queue.expire(at(5), RESPONSE_TIMEOUT, &Links::default());
        assert_fetched_elsewhere(&mut queue);
    }

    #[test]
    fn a_source_with_only_old_configs_does_not_block_them_again() {
        let mut queue = FetchQueue::default();
        queue.enqueue(id(9), [id(1), id(2)], at(0));
        queue.next_request(id(9), at(0));
        queue.handle_response(id(9), &BTreeSet::from([id(1), id(2)]), false, &[]);
        assert_eq!(queue.next_request(id(9), at(1)), None);
        assert_fetched_elsewhere(&mut queue);
    }

    #[test]
    fn a_source_with_news_is_reliable_again() {
        let mut queue = FetchQueue::default();
        queue.enqueue(id(9), [id(1)], at(0));
        queue.next_request(id(9), at(0));
        queue.expire(at(5), RESPONSE_TIMEOUT, &Links::default());
        queue.enqueue(id(9), [id(1)], at(6));
        queue.next_request(id(9), at(6));
        queue.handle_response(id(9), &BTreeSet::from([id(1)]), true, &[]);
        queue.enqueue(id(9), [id(2)], at(6));
        queue.enqueue(id(5), [id(2)], at(6));
        assert_eq!(queue.next_request(id(5), at(6)), None);
    }
}
