//! On a voter: repeats the waits of ships until there is news. Each repetition is an ordinary
//! query, with the permissions of that moment.
//!
//! A watch is *held* until its response leaves, and then *unconfirmed* until the ship ends it.
//! Reminders tell the ship of a lost response. Both states have a time limit, so a ship that is
//! gone leaves nothing behind.

use std::collections::BTreeMap;
use std::time::Duration;

use hivemind_membership::context::Context;
use hivemind_membership::protocol::message::GroupRequest;
use hivemind_records::query_queue::QUERY_WAIT;
use hivemind_records::{Page, Query, ReadStart, Refusal, Reply, wire};

use super::message::ChannelMessage as _;
use crate::ids::{GroupId, ProposalId};
use crate::node_message::channel::{Lane, Response, Status};
use crate::raft::client::NextCheck;
use crate::time::Time;

/// After this time, a watch gets its idle response. The ship may be gone.
pub(super) const WATCH_TIME: Duration = Duration::from_mins(10);
/// Further watches end like ordinary queries.
const MAX_WATCHES: usize = 65_536;
/// A ship would take a lost response for a lack of news. So it gets reminders until it confirms the
/// end, or must have noticed the outage.
const REMINDERS: u32 = 8;
const REMINDER_INTERVAL: Duration = Duration::from_secs(5);
/// The maximum size of a query that waits, and of an idle response, in bytes.
const MAX_BYTES: usize = 8 << 10;

/// The query with which a reader goes on waiting after this response. `None` if the query does not
/// wait, or the response has news.
pub(super) fn next_wait(query: &GroupRequest, answer: &[u8]) -> Option<GroupRequest> {
    if query.body.len() > MAX_BYTES || answer.len() > MAX_BYTES {
        return None;
    }
    let mut next = wire::decode_query(&query.body)?;
    match (wire::decode_answer(&next, answer)?, &mut next) {
        (
            Ok(Reply::Page(Page {
                records,
                through,
                has_gap: false,
                has_more: false,
            })),
            Query::Records {
                from: ReadStart::After(position),
                wait: true,
                ..
            },
        ) if records.is_empty() => *position = through,
        (
            Err(Refusal::NoSuchStream { .. }),
            Query::Records {
                from: ReadStart::Newest,
                wait: true,
                ..
            },
        ) => {}
        (Ok(Reply::Ready(readiness)), Query::ConsumerReady { scan, .. })
            if !readiness.has_records =>
        {
            *scan = readiness.scan
        }
        _ => return None,
    }
    Some(GroupRequest {
        body: wire::encode_query(&next).into(),
        credential: query.credential.clone(),
    })
}

struct HeldWatch {
    query: GroupRequest,
    started_at: Time,
    asked_at: Time,
}

#[derive(Default)]
pub(crate) struct HeldWatches {
    held: BTreeMap<ProposalId, HeldWatch>,
    /// The watches that got their response, with the number of rounds of reminders since.
    unconfirmed: BTreeMap<ProposalId, u32>,
    next_round: NextCheck,
}

impl HeldWatches {
    /// Call this before the replica gets the query. Returns whether there is capacity.
    pub(crate) fn hold(&mut self, id: ProposalId, query: GroupRequest, now: Time) -> bool {
        let has_capacity = self.held.len() + self.unconfirmed.len() < MAX_WATCHES;
        if has_capacity {
            self.held.insert(
                id,
                HeldWatch {
                    query,
                    started_at: now,
                    asked_at: now,
                },
            );
        }
        has_capacity
    }

    pub(crate) fn contains(&self, id: ProposalId) -> bool {
        self.held.contains_key(&id)
    }

    /// Returns the next query for the replica. `None`: the ship gets this response.
    pub(crate) fn on_answer(
        &mut self,
        id: ProposalId,
        answer: Option<&[u8]>,
        ctx: &mut Context<'_>,
    ) -> Option<GroupRequest> {
        let now = ctx.now.time;
        let watch = self.held.get_mut(&id)?;
        // To repeat a query that has not waited would be a busy loop.
        let may_repeat =
            now.since(watch.asked_at) >= QUERY_WAIT / 2 && now.since(watch.started_at) < WATCH_TIME;
        if may_repeat && let Some(next) = answer.and_then(|answer| next_wait(&watch.query, answer))
        {
            watch.query = next.clone();
            watch.asked_at = now;
            return Some(next);
        }
        self.held.remove(&id);
        self.unconfirmed.insert(id, 0);
        self.next_round.set(now + REMINDER_INTERVAL, ctx);
        None
    }

    pub(crate) fn end(&mut self, id: ProposalId) {
        self.held.remove(&id);
        self.unconfirmed.remove(&id);
    }

    pub(crate) fn send_reminders(&mut self, group: GroupId, ctx: &mut Context<'_>) {
        debug_assert!(
            self.held.len() + self.unconfirmed.len() <= MAX_WATCHES,
            "both states share the limit"
        );
        debug_assert!(
            self.unconfirmed.is_empty() || self.next_round.is_set(),
            "a timer ends each unconfirmed watch"
        );
        if !self.next_round.take_due(ctx.now.time) {
            return;
        }
        for (id, rounds) in &mut self.unconfirmed {
            // The first round may come just after the response.
            if *rounds > 0 {
                let statuses = vec![(id.counter, Status::Missing)];
                Response::QueryStatuses {
                    statuses,
                    lane: Lane::BehindBulk,
                }
                .send(group, *id, id.node, ctx);
            }
            *rounds += 1;
        }
        self.unconfirmed.retain(|_, rounds| *rounds <= REMINDERS);
        if !self.unconfirmed.is_empty() {
            self.next_round.set(ctx.now.time + REMINDER_INTERVAL, ctx);
        }
    }
}
