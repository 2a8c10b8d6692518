//! Brings the queries of this node to a voter, if the node cannot respond to them itself.
//!
//! Queries travel together, but each has its own number, because some wait for a change.
//!
//! A query is *new* while it waits for others to share a frame. Then its [`Delivery`] tracks it
//! until it gets a response or expires. It changes nothing, so any voter may get it again. No
//! number is used twice, so a late response cannot reach a later query.

use std::collections::{BTreeMap, VecDeque};
use std::time::Duration;

use bytes::Bytes;
use hivemind_membership::context::Context;
use hivemind_records::query_queue::QUERY_WAIT;

use super::batching::Batching;
use super::delivery::{Delivery, Finding, Step};
use super::message::{ChannelMessage as _, MAX_STATUS_QUERIES, is_about_wait_queue, take_frame};
use super::voter_choice::Voters;
use super::watches::{WatchOutput, Watches};
use crate::ids::{NodeId, ProposalId, RequestId};
use crate::node_message::channel::{Lane, Query, Request, Status};
use crate::raft::client::NextCheck;
use crate::raft::request_numbers::{number_at, own_id};
use crate::time::Time;
use crate::wire::codec;

/// A frame gets no further queries when it has this many bytes.
const FRAME_BYTES: usize = 16 << 10;
/// The least time between two looks at all queries. There may be tens of thousands.
const CHECK_INTERVAL: Duration = Duration::from_millis(25);

struct OpenQuery {
    request: RequestId,
    query: Query,
    delivery: Delivery,
}

pub(crate) enum ReadOutput {
    Answer {
        request: RequestId,
        answer: Bytes,
    },
    /// No voter could respond in time.
    Expired {
        request: RequestId,
        query: Query,
    },
    /// It is the turn of the replica of this node.
    Ask(ProposalId, Query),
}

/// What to send to one voter.
#[derive(Default)]
struct Outgoing {
    queries: Vec<(u64, Query)>,
    status_requests: Vec<u64>,
}

#[derive(Default)]
pub(crate) struct Reads {
    /// A later channel to the same group must not use the numbers up to this one.
    pub(crate) last_number: u64,
    open: BTreeMap<u64, OpenQuery>,
    /// The first query that was never sent, and when it came. All later ones wait too.
    first_new: Option<(u64, Time)>,
    /// Only linearizable queries count: most others wait for changes.
    batching: Batching,
    batching_end: NextCheck,
    next_check: NextCheck,
    watches: Watches,
    /// The last result of [`Voters::for_wait_queues`].
    wait_queues_at: Option<NodeId>,
    outputs: VecDeque<ReadOutput>,
}

impl Reads {
    /// The response follows once. `failed` is a voter that could not respond.
    pub(crate) fn ask(
        &mut self,
        request: RequestId,
        query: Query,
        failed: Option<NodeId>,
        now: Time,
    ) {
        if query.is_linearizable || !self.watches.join(request, &query.request, now) {
            self.open_query(request, query, failed, now);
        }
    }

    fn open_query(&mut self, request: RequestId, query: Query, failed: Option<NodeId>, now: Time) {
        if query.is_linearizable {
            self.batching.on_call();
        }
        let mut delivery = Delivery::new(now);
        delivery.voter = failed;
        self.last_number = number_at(self.last_number, now);
        self.first_new.get_or_insert((self.last_number, now));
        self.open.insert(
            self.last_number,
            OpenQuery {
                request,
                query,
                delivery,
            },
        );
    }

    fn route_watch_outputs(&mut self, now: Time) {
        while let Some(output) = self.watches.outputs.pop_front() {
            match output {
                WatchOutput::Answer { request, answer } => self
                    .outputs
                    .push_back(ReadOutput::Answer { request, answer }),
                WatchOutput::Ask {
                    request,
                    query,
                    failed,
                } => self.open_query(
                    request,
                    Query {
                        request: query,
                        is_linearizable: false,
                    },
                    failed,
                    now,
                ),
            }
        }
    }

    /// A voter may have restarted, or its responses may be lost. Returns whether readers must ask
    /// again.
    pub(crate) fn on_disconnected(&mut self, node: NodeId) -> bool {
        self.watches.abandon(|voter| voter == node);
        !self.watches.outputs.is_empty()
    }

    pub(crate) fn poll_output(&mut self) -> Option<ReadOutput> {
        self.outputs.pop_front()
    }

    /// Sends what is due, and gives up what has made no progress for too long.
    pub(crate) fn poll(&mut self, voters: &mut Voters<'_>, ctx: &mut Context<'_>) {
        let now = ctx.now.time;
        self.follow_wait_queues(voters, ctx);
        self.watches.poll(&mut self.last_number, voters, ctx);
        self.route_watch_outputs(now);
        self.batching_end.take_due(now);
        if self.next_check.take_due(now) {
            for (_, OpenQuery { request, query, .. }) in self
                .open
                .extract_if(.., |_, open| open.delivery.is_over(ctx))
            {
                self.outputs
                    .push_back(ReadOutput::Expired { request, query });
            }
            self.poll_from(0, voters, ctx);
        } else if let Some((first, since)) = self.first_new {
            match self.batching.end(since) {
                end if end > now => self.batching_end.set(end, ctx),
                _ => self.poll_from(first, voters, ctx),
            }
        }
        if cfg!(debug_assertions) {
            self.check_invariants();
        }
    }

    /// Takes the waiters to a new leader at once. The former one may never respond.
    fn follow_wait_queues(&mut self, voters: &Voters<'_>, ctx: &mut Context<'_>) {
        let leader = voters.for_wait_queues(ctx);
        if std::mem::replace(&mut self.wait_queues_at, leader) == leader || leader.is_none() {
            return;
        }
        for open in self.open.values_mut().filter(|open| {
            is_about_wait_queue(voters.group, &open.query) && open.delivery.voter != leader
        }) {
            open.delivery = Delivery::new(ctx.now.time);
            // A timer must lie in the future.
            self.next_check
                .set(ctx.now.time + Duration::from_micros(1), ctx);
        }
    }

    fn check_invariants(&self) {
        let Some((last, _)) = self.open.last_key_value() else {
            return;
        };
        assert!(*last <= self.last_number, "the next number is unused");
        match self.first_new {
            Some(_) => assert!(self.batching_end.is_set(), "a timer sends the new queries"),
            None => assert!(self.next_check.is_set(), "a timer ends each query"),
        }
    }

    /// Does what is due for the queries from this number on.
    fn poll_from(&mut self, first: u64, voters: &mut Voters<'_>, ctx: &mut Context<'_>) {
        self.first_new = None;
        let now = ctx.now.time;
        let mut outgoing: BTreeMap<NodeId, Outgoing> = BTreeMap::new();
        // New queries of one kind go to the same voter.
        let mut chosen = [None; 2];
        for (
            &number,
            OpenQuery {
                query, delivery, ..
            },
        ) in self.open.range_mut(first..)
        {
            let can_request_status = delivery.voter != Some(ctx.node);
            let step = if delivery.due_at <= now {
                delivery.next_step(can_request_status, ctx)
            } else {
                Step::Wait
            };
            if let Step::Silent(voter) = step {
                voters.choice.on_silence(voter, now);
            }
            voters.excuse_outage(ctx);
            match step {
                Step::Wait => {}
                Step::RequestStatus(voter) => outgoing
                    .entry(voter)
                    .or_default()
                    .status_requests
                    .push(number),
                Step::Send | Step::Silent(_) if voters.await_uplink(ctx) => delivery.postpone(now),
                Step::Send | Step::Silent(_) => {
                    let voter = match delivery.voter {
                        Some(failed) => voters.after(failed, ctx.node),
                        None if self.wait_queues_at.is_some()
                            && is_about_wait_queue(voters.group, query) =>
                        {
                            self.wait_queues_at
                        }
                        None => *chosen[usize::from(query.is_linearizable)]
                            .get_or_insert_with(|| voters.for_query(query.is_linearizable, ctx)),
                    };
                    if let Some(voter) = voter {
                        // An early status request is cheap, but watchers would cause one for each
                        // query.
                        let requests_status_soon = query.is_linearizable && voter != ctx.node;
                        delivery.on_sent(
                            voter,
                            if requests_status_soon {
                                Duration::ZERO
                            } else {
                                QUERY_WAIT
                            },
                            ctx,
                        );
                        outgoing
                            .entry(voter)
                            .or_default()
                            .queries
                            .push((number, query.clone()));
                    } else {
                        delivery.postpone(now);
                    }
                }
            }
            self.next_check.set(
                delivery
                    .due_at
                    .min(delivery.deadline(ctx))
                    .max(now + CHECK_INTERVAL),
                ctx,
            );
        }
        for (
            voter,
            Outgoing {
                queries,
                status_requests,
            },
        ) in outgoing
        {
            self.send(queries, voter, voters, ctx);
            request_status(&status_requests, Lane::Fast, voter, voters, ctx);
        }
    }

    fn send(
        &mut self,
        mut queries: Vec<(u64, Query)>,
        voter: NodeId,
        voters: &Voters<'_>,
        ctx: &mut Context<'_>,
    ) {
        if voter == ctx.node {
            return self.outputs.extend(
                queries
                    .into_iter()
                    .map(|(number, query)| ReadOutput::Ask(own_id(number, ctx), query)),
            );
        }
        if queries.iter().any(|(_, query)| query.is_linearizable) {
            self.batching.on_sent(ctx.now.time);
        }
        while !queries.is_empty() {
            let (frame, _) = take_frame(&mut queries, FRAME_BYTES, codec::size);
            Request::Queries(frame).send(voters.group, own_id(0, ctx), voter, ctx);
        }
    }

    /// Handles the response to a query of this process. `None`: the voter cannot respond now.
    pub(crate) fn on_answer(
        &mut self,
        from: NodeId,
        number: u64,
        answer: Option<Bytes>,
        voters: &mut Voters<'_>,
        ctx: &mut Context<'_>,
    ) {
        if !self.open.contains_key(&number) {
            return self.watches.on_answer(from, number, answer, voters, ctx);
        }
        let Some(answer) = answer else {
            if let Some(open) = self
                .open
                .get_mut(&number)
                .filter(|open| open.delivery.is_at(from))
            {
                voters.choice.on_refusal(from);
                open.delivery.postpone(ctx.now.time);
                self.next_check.set(open.delivery.due_at, ctx);
            }
            return;
        };
        // A turn in the wait queue that a waiter has left would overtake those at the leader.
        self.follow_wait_queues(voters, ctx);
        if self.open.get(&number).is_some_and(|open| {
            is_about_wait_queue(voters.group, &open.query) && open.delivery.voter != Some(from)
        }) {
            return;
        }
        let Some(OpenQuery { request, query, .. }) = self.open.remove(&number) else {
            return;
        };
        if query.is_linearizable {
            voters.choice.reader = Some(from);
            self.batching.on_answer(ctx.now.time);
        } else {
            self.watches
                .prepare(&query.request, &answer, from, voters, ctx);
        }
        self.outputs
            .push_back(ReadOutput::Answer { request, answer });
    }

    pub(crate) fn on_statuses(
        &mut self,
        from: NodeId,
        statuses: Vec<(u64, Status)>,
        lane: Lane,
        voters: &Voters<'_>,
        ctx: &mut Context<'_>,
    ) {
        let mut outgoing = Outgoing::default();
        for (number, status) in statuses {
            self.watches.on_status(from, number, status, ctx);
            let Some(open) = self
                .open
                .get_mut(&number)
                .filter(|open| open.delivery.is_at(from))
            else {
                continue;
            };
            match open.delivery.on_status(status, lane, ctx) {
                Finding::Nothing => {}
                Finding::Unclear => outgoing.status_requests.push(number),
                Finding::Lost => {
                    open.delivery.on_sent(from, Duration::ZERO, ctx);
                    outgoing.queries.push((number, open.query.clone()));
                }
            }
        }
        self.send(outgoing.queries, from, voters, ctx);
        request_status(
            &outgoing.status_requests,
            Lane::BehindBulk,
            from,
            voters,
            ctx,
        );
    }

    /// Ends all queries, because the group has ended.
    pub(crate) fn give_up(&mut self, now: Time) {
        self.watches.abandon(|_| true);
        self.route_watch_outputs(now);
        for OpenQuery { request, query, .. } in std::mem::take(&mut self.open).into_values() {
            self.outputs
                .push_back(ReadOutput::Expired { request, query });
        }
    }
}

fn request_status(
    numbers: &[u64],
    lane: Lane,
    voter: NodeId,
    voters: &Voters<'_>,
    ctx: &mut Context<'_>,
) {
    for numbers in numbers.chunks(MAX_STATUS_QUERIES) {
        Request::AboutQueries {
            numbers: numbers.to_vec(),
            lane,
        }
        .send(voters.group, own_id(0, ctx), voter, ctx);
    }
}
