//! The queries of one job. Quick ones share a job, but none waits in it behind a slow one, and none
//! runs twice.

use std::collections::VecDeque;
use std::sync::atomic::{AtomicUsize, Ordering};
use std::sync::{Arc, OnceLock};

use bytes::Bytes;
use hivemind_membership::protocol::message::GroupRequest;
use hivemind_records::query_queue::{ANSWER_BUDGET, Asker};
use hivemind_records::store::Job;

use super::{Outputs, sender_of};
use crate::groups::replica::ReplicaOutput;
use crate::groups::{AccessRules, ReplicatedData};
use crate::ids::NodeId;
use crate::wire::codec;

/// The maximum number of queries in a batch.
const MAX_QUERIES: usize = 256;
/// The maximum size of an encoded query, in bytes.
const MAX_QUERY_BYTES: usize = 64 << 10;

struct Item {
    requester: Asker,
    query: GroupRequest,
    /// `None` inside: this voter cannot respond.
    answer: OnceLock<Option<Bytes>>,
}

pub(super) struct QueryBatch {
    items: Arc<[Item]>,
    /// The first item that is not taken. The job takes one at a time, and [`QueryBatch::close`]
    /// takes all the rest.
    untaken: Arc<AtomicUsize>,
    /// The items whose responses are still to come from the job.
    open: std::ops::Range<usize>,
}

impl QueryBatch {
    /// Takes the first queries. Returns them with the work that responds to them from `data`, on
    /// the node `own`.
    pub(super) fn take<D: ReplicatedData>(
        queries: &mut VecDeque<(Asker, GroupRequest)>,
        data: D,
        rules: AccessRules,
        own: NodeId,
    ) -> (Self, Job) {
        let count = queries.len().min(MAX_QUERIES);
        let items: Arc<[Item]> = queries
            .drain(..count)
            .map(|(requester, query)| Item {
                requester,
                query,
                answer: OnceLock::new(),
            })
            .collect();
        // The first one belongs to the job, however late that starts.
        let untaken = Arc::new(AtomicUsize::new(1));
        let batch = QueryBatch {
            items: Arc::clone(&items),
            untaken: Arc::clone(&untaken),
            open: 0..count,
        };
        let work = move || {
            let mut index = 0;
            let mut bytes = 0;
            while let Some(item) = items.get(index) {
                bytes += item
                    .answer
                    .get_or_init(|| answer(&data, item, &rules, own))
                    .as_ref()
                    .map_or(0, Bytes::len);
                if bytes >= ANSWER_BUDGET {
                    break;
                }
                index = untaken.fetch_add(1, Ordering::Relaxed);
            }
        };
        (batch, Box::new(work))
    }

    /// Lets the job end after its current query, and returns the later ones to the queue. Passes on
    /// the responses so far.
    pub(super) fn close(
        &mut self,
        queries: &mut VecDeque<(Asker, GroupRequest)>,
        outputs: &mut Outputs,
    ) {
        let taken = self
            .untaken
            .swap(self.items.len(), Ordering::Relaxed)
            .min(self.open.end);
        for item in self.items[taken..self.open.end].iter().rev() {
            queries.push_front((item.requester, item.query.clone()));
        }
        self.open.end = taken;
        for item in &self.items[self.open.clone()] {
            let Some(answer) = item.answer.get() else {
                break;
            };
            outputs.push_back(ReplicaOutput::Answer {
                requester: item.requester,
                answer: answer.clone(),
            });
            self.open.start += 1;
        }
    }

    /// The origins of the queries that have no response yet. They get none from this batch, which
    /// must be closed.
    pub(super) fn give_up(&mut self) -> impl Iterator<Item = Asker> {
        let open = std::mem::take(&mut self.open);
        self.items[open].iter().map(|item| item.requester)
    }
}

fn answer<D: ReplicatedData>(
    data: &D,
    item: &Item,
    rules: &AccessRules,
    own: NodeId,
) -> Option<Bytes> {
    // A member that joined just now asks again.
    let access = rules.access(
        sender_of(item.requester, own),
        item.query.credential.as_ref(),
    )?;
    let answer = match codec::decode::<D::Query, MAX_QUERY_BYTES>(&item.query.body) {
        Ok(mut query) => data.answer(&mut query, false, &access),
        Err(_) => None,
    };
    answer.map(Bytes::from)
}
