//! On a ship: responds to repeated waits for a change without using the link ashore.
//!
//! A voter ends each wait after two seconds with an *idle response*, and the reader asks again. A
//! ship asks the voter to do that in its place, which is a *watch*. Until the voter has news, the
//! ship gives its readers the last idle response, at the usual pace.
//!
//! A watch is *prepared* by an idle response, and *started* when a reader repeats its wait. It ends
//! with news, or at any doubt about the voter. Its readers then ask as usual. A repeated idle
//! response does not advance a reader, so a lost watch delays records, but skips none.

use std::collections::{BTreeMap, VecDeque};
use std::time::Duration;

use bytes::Bytes;
use hivemind_membership::context::Context;
use hivemind_membership::protocol::message::GroupRequest;
use hivemind_records::query_queue::QUERY_WAIT;

use super::held_watches::{WATCH_TIME, next_wait};
use super::message::{ChannelMessage as _, MAX_STATUS_QUERIES};
use super::voter_choice::Voters;
use crate::ids::{NodeId, RequestId};
use crate::node_message::channel::{Lane, Request, Status};
use crate::raft::client::{NextCheck, response_time};
use crate::raft::request_numbers::{next_number, own_id};
use crate::time::Time;
use crate::wire::codec;

/// Further waits cross the link each time.
const MAX_WATCHES: usize = MAX_STATUS_QUERIES;
/// A watch ends if no reader has asked for this time.
const MAX_UNUSED_TIME: Duration = Duration::from_secs(30);
/// Only the home voter gets keepalives. Status requests at this interval keep the way through the
/// NAT open for another voter.
const STATUS_REQUEST_INTERVAL: Duration = Duration::from_secs(25);
/// The least time between two looks at all watches.
const CHECK_INTERVAL: Duration = Duration::from_millis(100);

struct Watch {
    query: GroupRequest,
    idle_answer: Bytes,
    voter: NodeId,
    /// The id of this node and its home voter at the start. If one of them changes, the news may be
    /// lost.
    node: NodeId,
    home_voter: NodeId,
    /// `None` until a reader repeats its wait.
    number: Option<u64>,
    /// When the next response of the voter is overdue.
    overdue_at: Time,
    /// The waiting readers, each with the time of its idle response.
    readers: VecDeque<(RequestId, Time)>,
    used_at: Time,
}

impl Watch {
    fn is_over(&self, voters: &Voters<'_>, ctx: &Context<'_>) -> bool {
        self.overdue_at <= ctx.now.time
            || ctx.now.time.since(self.used_at) >= MAX_UNUSED_TIME
            || self.node != ctx.node
            || Some(self.home_voter) != ctx.timers.links.home_voter
            || !voters.members.contains_key(&self.voter)
    }

    fn expect_response_after(&mut self, time: Duration, ctx: &Context<'_>) {
        self.overdue_at = ctx.now.time + time + QUERY_WAIT * 2 + response_time(self.voter, ctx);
    }

    /// Otherwise, the voter would send reminders, or news that no reader wants.
    fn tell_end(&self, voters: &Voters<'_>, ctx: &mut Context<'_>) {
        if let Some(number) = self.number
            && Some(self.home_voter) == ctx.timers.links.home_voter
        {
            Request::EndWatch(number).send(voters.group, own_id(0, ctx), self.voter, ctx);
        }
    }

    fn release_readers(self, failed: Option<NodeId>) -> impl Iterator<Item = WatchOutput> {
        self.readers
            .into_iter()
            .map(move |(request, _)| WatchOutput::Ask {
                request,
                query: self.query.clone(),
                failed,
            })
    }
}

pub(super) enum WatchOutput {
    Answer {
        request: RequestId,
        answer: Bytes,
    },
    /// The watch has ended without a response. `failed` is a voter that could not respond.
    Ask {
        request: RequestId,
        query: GroupRequest,
        failed: Option<NodeId>,
    },
}

#[derive(Default)]
pub(super) struct Watches {
    /// By the encoded query with its credential.
    watches: BTreeMap<Vec<u8>, Watch>,
    /// Whether a watch must start or end before the next check.
    has_news: bool,
    next_check: NextCheck,
    status_requested_at: Time,
    pub(super) outputs: VecDeque<WatchOutput>,
}

impl Watches {
    /// Prepares a watch for the query that will follow an idle response.
    pub(super) fn prepare(
        &mut self,
        query: &GroupRequest,
        answer: &Bytes,
        from: NodeId,
        voters: &Voters<'_>,
        ctx: &Context<'_>,
    ) {
        let Some(home_voter) = ctx.timers.links.home_voter else {
            return;
        };
        let voter = if voters.members.contains_key(&home_voter) {
            home_voter
        } else {
            from
        };
        // Aboard, bytes cost nothing, and short waits notice a failed voter sooner.
        let is_ashore = voter == home_voter || !ctx.link(voter).round_trip.is_zero();
        if !is_ashore || voters.has_replica || self.watches.len() >= MAX_WATCHES {
            return;
        }
        let Some(query) = next_wait(query, answer) else {
            return;
        };
        self.watches
            .entry(codec::encode(&query))
            .or_insert_with(|| Watch {
                query,
                idle_answer: answer.clone(),
                voter,
                node: ctx.node,
                home_voter,
                number: None,
                overdue_at: ctx.now.time + QUERY_WAIT,
                readers: VecDeque::new(),
                used_at: ctx.now.time,
            });
        self.has_news = true;
    }

    /// Returns whether there is a watch for the query. Then an output follows once.
    pub(super) fn join(&mut self, request: RequestId, query: &GroupRequest, now: Time) -> bool {
        if self.watches.is_empty() {
            return false;
        }
        let Some(watch) = self.watches.get_mut(&codec::encode(query)) else {
            return false;
        };
        watch.readers.push_back((request, now + QUERY_WAIT));
        watch.used_at = now;
        self.has_news |= watch.number.is_none();
        true
    }

    /// Starts and ends watches, and gives the idle responses that are due. `last_number` belongs to
    /// the last query.
    pub(super) fn poll(
        &mut self,
        last_number: &mut u64,
        voters: &Voters<'_>,
        ctx: &mut Context<'_>,
    ) {
        let now = ctx.now.time;
        let is_due = self.next_check.take_due(now);
        if !std::mem::take(&mut self.has_news) && !is_due {
            return;
        }
        let ended: Vec<_> = self
            .watches
            .extract_if(.., |_, watch| watch.is_over(voters, ctx))
            .collect();
        for (_, watch) in ended {
            watch.tell_end(voters, ctx);
            self.outputs.extend(watch.release_readers(None));
        }
        if now.since(self.status_requested_at) >= STATUS_REQUEST_INTERVAL {
            self.request_status(voters, ctx);
        }
        for watch in self.watches.values_mut() {
            if watch.number.is_none() && !watch.readers.is_empty() {
                *last_number = next_number(*last_number, ctx);
                watch.number = Some(*last_number);
                watch.expect_response_after(Duration::ZERO, ctx);
                Request::Watch {
                    number: *last_number,
                    query: watch.query.clone(),
                }
                .send(voters.group, own_id(0, ctx), watch.voter, ctx);
            }
            while let Some((request, _)) = watch.readers.pop_front_if(|(_, due_at)| *due_at <= now)
            {
                self.outputs.push_back(WatchOutput::Answer {
                    request,
                    answer: watch.idle_answer.clone(),
                });
            }
            let due_at = watch
                .readers
                .front()
                .map_or(now + QUERY_WAIT, |(_, due_at)| *due_at);
            self.next_check.set(due_at.max(now + CHECK_INTERVAL), ctx);
        }
        if cfg!(debug_assertions) {
            self.check_invariants();
        }
    }

    fn check_invariants(&self) {
        assert!(
            self.watches.len() <= MAX_WATCHES,
            "one inquiry can name all watches"
        );
        assert!(
            self.watches.is_empty() || self.next_check.is_set(),
            "a timer ends each watch"
        );
        for watch in self.watches.values() {
            assert!(
                watch.readers.is_empty() || watch.number.is_some(),
                "readers wait only while a voter watches for them"
            );
            assert!(
                watch.readers.iter().is_sorted_by_key(|(_, due_at)| due_at),
                "the first reader is due first"
            );
        }
    }

    fn request_status(&mut self, voters: &Voters<'_>, ctx: &mut Context<'_>) {
        self.status_requested_at = ctx.now.time;
        let mut by_voter: BTreeMap<NodeId, Vec<u64>> = BTreeMap::new();
        for watch in self
            .watches
            .values()
            .filter(|watch| watch.voter != watch.home_voter && watch.number.is_some())
        {
            by_voter
                .entry(watch.voter)
                .or_default()
                .extend(watch.number);
        }
        for (voter, numbers) in by_voter {
            Request::AboutQueries {
                numbers,
                lane: Lane::BehindBulk,
            }
            .send(voters.group, own_id(0, ctx), voter, ctx);
        }
    }

    /// `None`: the voter cannot respond now.
    pub(super) fn on_answer(
        &mut self,
        from: NodeId,
        number: u64,
        answer: Option<Bytes>,
        voters: &Voters<'_>,
        ctx: &mut Context<'_>,
    ) {
        let answered = self
            .watches
            .extract_if(.., |_, watch| {
                watch.voter == from && watch.number == Some(number)
            })
            .next();
        let Some((_, watch)) = answered else { return };
        watch.tell_end(voters, ctx);
        let Some(answer) = answer else {
            return self.outputs.extend(watch.release_readers(Some(from)));
        };
        self.prepare(&watch.query, &answer, from, voters, ctx);
        self.outputs.extend(
            watch
                .readers
                .into_iter()
                .map(|(request, _)| WatchOutput::Answer {
                    request,
                    answer: answer.clone(),
                }),
        );
    }

    pub(super) fn on_status(
        &mut self,
        from: NodeId,
        number: u64,
        status: Status,
        ctx: &Context<'_>,
    ) {
        let Some(watch) = self
            .watches
            .values_mut()
            .find(|watch| watch.voter == from && watch.number == Some(number))
        else {
            return;
        };
        match status {
            Status::Working { .. } if from == watch.home_voter => {
                watch.expect_response_after(WATCH_TIME, ctx)
            }
            Status::Working { .. } => watch.expect_response_after(STATUS_REQUEST_INTERVAL, ctx),
            Status::Applied | Status::Missing => {
                watch.overdue_at = ctx.now.time;
                self.has_news = true;
            }
        }
    }

    /// Ends the watches at the voters that match, without telling these.
    pub(super) fn abandon(&mut self, matches: impl Fn(NodeId) -> bool) {
        for (_, watch) in self.watches.extract_if(.., |_, watch| matches(watch.voter)) {
            self.outputs.extend(watch.release_readers(None));
        }
    }
}
