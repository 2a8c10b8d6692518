//! Collects the commands of this node into batches, and brings each to the leader.
//!
//! | a call | if its time ends |
//! |---|---|
//! | waits in a queue | it is refused |
//! | is in an open batch whose attempts were all refused | it is refused |
//! | is in an open batch that may be in a log | its outcome is unknown |
//!
//! Each call is in one of these states until it gets its one outcome. A batch that may be in a log
//! keeps its number, so the voters recognize a retry. They keep its outcomes while later batches
//! name it as open.

use std::collections::{BTreeMap, VecDeque};
use std::time::Duration;

use hivemind_membership::context::Context;
use hivemind_membership::protocol::frame::Channel;
use hivemind_membership::protocol::message::{GroupMessage, GroupOutcome, GroupRequest};

use super::batching::Batching;
use super::delivery::{Delivery, Finding, SLOW_ROUND_TRIP, Step};
use super::message::{ChannelMessage as _, wrap};
use super::voter_choice::Voters;
use crate::ids::{NodeId, ProposalId, RequestId};
use crate::keys::{self, Purpose};
use crate::node_message::batch::{
    Batch, BatchOutcome, Form, Head, MAX_COMMAND_BYTES, MAX_COMMANDS, MAX_OPEN_BATCHES, Outcomes,
    SenderId,
};
use crate::node_message::channel::{BatchInquiry, Lane, Request, Status};
use crate::node_message::items::{ITEM_OVERHEAD, ItemWriter};
use crate::raft::client::NextCheck;
use crate::raft::request_numbers::{next_number, own_id};
use crate::time::Time;
use crate::wire::codec;
use crate::wire::command::Proposal;

/// A command above this size in bytes is large. Small commands never wait for large ones.
pub(crate) const LARGE_BYTES: usize = 4 << 10;
/// The maximum size of a batch of several commands in bytes.
const MAX_BATCH_BYTES: usize = 256 << 10;
/// Further commands of a size class wait while its open batches have this many bytes.
const MAX_OPEN_BYTES: usize = 2 << 20;
/// The maximum number of commands without an outcome. Thousands of clients can renew their leases
/// at once, and should wait instead of hearing that the region is busy.
const MAX_CALLS: usize = 16_384;
/// A command that has waited this long for capacity is refused as busy.
const MAX_WAITING_TIME: Duration = Duration::from_secs(60);
/// See [`Call::has_extended_timeout`].
const EXTENDED_TIMEOUT: Duration = Duration::from_secs(15);
/// A voter that knows no status requests gets a millisecond more for each this many bytes.
const BYTES_PER_MILLISECOND: usize = 1 << 10;

/// The origin of a command.
#[derive(Clone, Copy, Debug)]
pub(crate) struct Call {
    pub(crate) request: RequestId,
    /// Whether it waits longer, instead of hearing that the outcome is unknown.
    pub(crate) has_extended_timeout: bool,
}

struct WaitingCall {
    call: Call,
    command: GroupRequest,
    since: Time,
}

/// The commands of one size class that are in no batch yet.
#[derive(Default)]
struct Queue {
    calls: VecDeque<WaitingCall>,
    batching: Batching,
    open_batches: usize,
    open_bytes: usize,
}

struct OpenBatch {
    batch: Batch,
    /// The id of this node when the batch was formed. Released versions recognize a retry by it.
    node: NodeId,
    /// The index of its queue.
    class: usize,
    /// The call of each command, until it has an outcome.
    calls: Vec<Option<Call>>,
    /// The number of commands whose outcomes have arrived.
    decided: usize,
    delivery: Delivery,
    /// Whether an attempt before the current one may be in the log.
    may_be_appended: bool,
    /// Whether the leader was busy at the last refusal.
    was_busy: bool,
}

pub(crate) enum WriteOutput {
    Outcome {
        request: RequestId,
        outcome: GroupOutcome,
    },
    /// For the replica of this node, like the next variant.
    Propose(Proposal<Batch>),
    RequestStatus(ProposalId, BatchInquiry),
}

#[derive(Default)]
pub(crate) struct Writes {
    /// A later channel to the same group must not use the numbers up to this one.
    pub(crate) last_number: u64,
    sender: Option<SenderId>,
    /// For small commands, and for large ones.
    queues: [Queue; 2],
    open: BTreeMap<u64, OpenBatch>,
    /// The number of calls without an outcome.
    calls: usize,
    /// The last progress of any batch.
    progress_at: Time,
    next_check: NextCheck,
    /// Whether anything has happened since the last poll.
    has_news: bool,
    outputs: VecDeque<WriteOutput>,
}

impl Writes {
    /// The outcome follows once.
    pub(crate) fn propose(&mut self, call: Call, command: GroupRequest, ctx: &Context<'_>) {
        self.calls += 1;
        let bytes = command.body.len();
        if bytes > MAX_COMMAND_BYTES {
            return self.finish(
                call,
                GroupOutcome::TooLarge {
                    bytes: bytes as u64,
                    limit: MAX_COMMAND_BYTES as u64,
                },
            );
        }
        if self.calls > MAX_CALLS {
            return self.finish(call, GroupOutcome::Busy);
        }
        let queue = &mut self.queues[usize::from(bytes > LARGE_BYTES)];
        queue.calls.push_back(WaitingCall {
            call,
            command,
            since: ctx.now.time,
        });
        queue.batching.on_call();
        self.has_news = true;
    }

    fn finish(&mut self, call: Call, outcome: GroupOutcome) {
        self.calls -= 1;
        self.outputs.push_back(WriteOutput::Outcome {
            request: call.request,
            outcome,
        });
    }

    pub(crate) fn poll_output(&mut self) -> Option<WriteOutput> {
        self.outputs.pop_front()
    }

    /// Sends what is due, and gives up what has made no progress for too long.
    pub(crate) fn poll(&mut self, voters: &mut Voters<'_>, ctx: &mut Context<'_>) {
        if self.next_check.take_due(ctx.now.time) {
            for number in self.open.keys().copied().collect::<Vec<_>>() {
                self.poll_batch(number, voters, ctx);
            }
            self.has_news = true;
        }
        if std::mem::take(&mut self.has_news) {
            for class in 0..self.queues.len() {
                self.drain_queue(class, voters, ctx);
            }
            if cfg!(debug_assertions) {
                self.check_invariants();
            }
        }
    }

    fn check_invariants(&self) {
        let mut calls = 0;
        for (class, queue) in self.queues.iter().enumerate() {
            let batches = self.open.values().filter(|open| open.class == class);
            let bytes: usize = batches.clone().map(|open| open.batch.commands.len()).sum();
            assert_eq!(
                queue.open_batches,
                batches.count(),
                "a queue counts its open batches"
            );
            assert_eq!(
                queue.open_bytes, bytes,
                "a queue counts the bytes of its open batches"
            );
            calls += queue.calls.len();
        }
        for (number, open) in &self.open {
            assert!(*number <= self.last_number, "the next number is unused");
            assert!(
                open.decided < open.calls.len(),
                "a batch closes with its last outcome"
            );
            calls += open.calls[open.decided..].iter().flatten().count();
        }
        assert_eq!(
            self.calls, calls,
            "each call without an outcome is in a queue, or undecided in a batch"
        );
        assert!(
            calls == 0 || self.next_check.is_set(),
            "a timer ends each call"
        );
    }

    fn drain_queue(&mut self, class: usize, voters: &mut Voters<'_>, ctx: &mut Context<'_>) {
        let now = ctx.now.time;
        while let Some(since) = self.queues[class].calls.front().map(|first| first.since) {
            let queue = &mut self.queues[class];
            let progress_at = since.max(self.progress_at);
            let of_batches = self.open.values().map(|open| open.delivery.deadline(ctx));
            let stalls_at =
                of_batches.fold(progress_at + ctx.settings.raft.proposal_timeout, Time::max);
            let deadline = stalls_at.min(since + MAX_WAITING_TIME);
            let has_capacity =
                queue.open_bytes < MAX_OPEN_BYTES && queue.open_batches < MAX_OPEN_BATCHES / 2;
            let is_complete = queue.calls.len() >= MAX_COMMANDS;
            let batch_due_at = if is_complete {
                now
            } else {
                queue.batching.end(since)
            };
            if deadline <= now {
                let call = queue.calls.pop_front().expect("there is a first call").call;
                let has_leader = stalls_at > now || voters.choice.leader.is_some();
                self.finish(
                    call,
                    if has_leader {
                        GroupOutcome::Busy
                    } else {
                        GroupOutcome::NoLeader
                    },
                );
            } else if !has_capacity {
                return self.next_check.set(deadline, ctx);
            } else if batch_due_at > now {
                return self.next_check.set(batch_due_at, ctx);
            } else {
                let mut open = self.form_batch(class, ctx);
                open.delivery.progress_at = progress_at;
                let number = self.insert(open, ctx);
                self.poll_batch(number, voters, ctx);
            }
        }
    }

    fn insert(&mut self, open: OpenBatch, ctx: &Context<'_>) -> u64 {
        debug_assert!(
            !open.may_be_appended && open.decided == 0,
            "with a new number, an appended batch would be applied twice"
        );
        self.last_number = next_number(self.last_number, ctx);
        self.open.insert(self.last_number, open);
        self.last_number
    }

    fn form_batch(&mut self, class: usize, ctx: &mut Context<'_>) -> OpenBatch {
        let queue = &mut self.queues[class];
        let mut calls = Vec::with_capacity(queue.calls.len());
        let sender = *self.sender.get_or_insert_with(|| new_sender(ctx));
        let batch = join_commands(sender, &mut queue.calls, &mut calls);
        queue.batching.on_sent(ctx.now.time);
        queue.open_batches += 1;
        queue.open_bytes += batch.commands.len();
        let delivery = Delivery::new(ctx.now.time);
        OpenBatch {
            batch,
            node: ctx.node,
            class,
            calls,
            decided: 0,
            delivery,
            may_be_appended: false,
            was_busy: false,
        }
    }

    /// Does what is due for a batch.
    fn poll_batch(&mut self, number: u64, voters: &mut Voters<'_>, ctx: &mut Context<'_>) {
        self.expire(number, ctx);
        let Some(open) = self.open.get_mut(&number) else {
            return;
        };
        let can_request_status = matches!(open.batch.form, Form::Many(_));
        let step = if open.delivery.due_at <= ctx.now.time {
            open.delivery.next_step(can_request_status, ctx)
        } else {
            Step::Wait
        };
        self.progress_at = self.progress_at.max(open.delivery.progress_at);
        let last_voter = open.delivery.voter;
        if let Step::Silent(voter) = step {
            voters.choice.on_silence(voter, ctx.now.time);
        }
        voters.excuse_outage(ctx);
        match step {
            Step::Wait => {}
            Step::Send => self.send(number, voters.for_batch(last_voter, ctx), voters, ctx),
            Step::RequestStatus(voter) => {
                self.request_status(number, voter, Wanted::Status(Lane::Fast), voters, ctx)
            }
            Step::Silent(voter) if !can_request_status => {
                self.send(number, voters.after(voter, ctx.node), voters, ctx)
            }
            // Any voter that reaches the leader can tell.
            Step::Silent(_) => {
                for voter in voters
                    .others(ctx.node)
                    .chain(voters.has_replica.then_some(ctx.node))
                {
                    self.request_status(number, voter, Wanted::Status(Lane::Fast), voters, ctx);
                }
            }
        }
        self.next_check.set(self.open[&number].delivery.due_at, ctx);
    }

    fn expire(&mut self, number: u64, ctx: &mut Context<'_>) {
        let open = self.open.get_mut(&number).expect("the batch is open");
        let is_over = open.delivery.is_over(ctx);
        let deadline = open.delivery.deadline(ctx);
        if !is_over {
            return self.next_check.set(deadline, ctx);
        }
        let outcome = open.outcome_without_answer();
        let is_awaited = open
            .calls
            .iter()
            .flatten()
            .any(|call| call.has_extended_timeout)
            && ctx.now.time < deadline + EXTENDED_TIMEOUT;
        if outcome != GroupOutcome::Unknown || !is_awaited {
            return self.close(number, &outcome);
        }
        let timed_out: Vec<Call> = open
            .calls
            .iter_mut()
            .filter_map(|call| call.take_if(|call| !call.has_extended_timeout))
            .collect();
        for call in timed_out {
            self.finish(call, GroupOutcome::Unknown);
        }
    }

    /// Ends a batch. All its calls without an outcome get this one.
    fn close(&mut self, number: u64, outcome: &GroupOutcome) {
        let open = self.open.remove(&number).expect("the batch is open");
        let queue = &mut self.queues[open.class];
        queue.open_batches -= 1;
        queue.open_bytes -= open.batch.commands.len();
        self.has_news = true;
        for call in open.calls.into_iter().flatten() {
            self.finish(call, outcome.clone());
        }
    }

    fn send(
        &mut self,
        number: u64,
        voter: Option<NodeId>,
        voters: &Voters<'_>,
        ctx: &mut Context<'_>,
    ) {
        let mut batch = self.open[&number].batch.clone();
        let mut id = own_id(number, ctx);
        let mut processing_time = Duration::ZERO;
        if let Form::Many(head) = &mut batch.form {
            let earlier = self
                .open
                .range(..number)
                .filter(|(_, open)| matches!(open.batch.form, Form::Many(_)));
            head.open = earlier.map(|(number, _)| *number).collect();
            debug_assert!(
                batch.is_valid(),
                "the voters accept each batch of a correct node"
            );
        } else {
            id.node = self.open[&number].node;
            processing_time =
                Duration::from_millis((batch.commands.len() / BYTES_PER_MILLISECOND) as u64);
        }
        let open = self.open.get_mut(&number).expect("the batch is open");
        open.may_be_appended |= open.delivery.is_sent;
        // The voters would drop it while this node is not a member, or has another id.
        if id.node != ctx.node || id.node.is_none() || voters.await_uplink(ctx) {
            return open.delivery.postpone(ctx.now.time);
        }
        let Some(voter) = voter else {
            return open.delivery.postpone(ctx.now.time);
        };
        open.delivery.on_sent(voter, processing_time, ctx);
        let proposal = Proposal {
            id,
            time: ctx.now.wall,
            command: batch,
        };
        if voter == ctx.node {
            self.outputs.push_back(WriteOutput::Propose(proposal));
        } else if ctx.link(voter).round_trip >= SLOW_ROUND_TRIP
            && let Some(compressed) = Request::compressed(number, &proposal.command)
        {
            compressed.send(voters.group, id, voter, ctx);
        } else {
            let (channel, message) = wrap(
                voters.group,
                Channel::Ordered,
                GroupMessage::Forward(proposal),
            );
            ctx.transmit(voter, channel, message);
        }
    }

    fn request_status(
        &mut self,
        number: u64,
        voter: NodeId,
        wanted: Wanted,
        voters: &Voters<'_>,
        ctx: &mut Context<'_>,
    ) {
        let open = self.open.get_mut(&number).expect("the batch is open");
        let Form::Many(Head { sender, .. }) = open.batch.form else {
            return;
        };
        let (lane, outcomes_from) = match wanted {
            Wanted::Status(lane) => (lane, None),
            Wanted::Outcomes => {
                open.delivery.on_sent(voter, Duration::ZERO, ctx);
                (Lane::Fast, Some(open.decided))
            }
        };
        let status_request = BatchInquiry {
            number,
            sender,
            lane,
            outcomes_from,
        };
        if voter == ctx.node {
            self.outputs.push_back(WriteOutput::RequestStatus(
                own_id(number, ctx),
                status_request,
            ));
        } else {
            Request::AboutBatch(status_request).send(voters.group, own_id(number, ctx), voter, ctx);
        }
    }

    /// Handles what the leader knows of a batch. The response has come through the voter `from`.
    pub(crate) fn on_status(
        &mut self,
        from: NodeId,
        number: u64,
        status: Status,
        lane: Lane,
        voters: &Voters<'_>,
        ctx: &mut Context<'_>,
    ) {
        let Some(OpenBatch { delivery, .. }) = self.open.get_mut(&number) else {
            return;
        };
        let finding = match status {
            status if delivery.is_at(from) => delivery.on_status(status, lane, ctx),
            Status::Working { idle } => {
                delivery.on_progress(ctx.now.time - idle);
                Finding::Nothing
            }
            Status::Applied | Status::Missing if delivery.is_silent() => Finding::Lost,
            Status::Applied | Status::Missing => Finding::Nothing,
        };
        self.progress_at = self.progress_at.max(delivery.progress_at);
        match finding {
            Finding::Nothing => {}
            Finding::Unclear => {
                self.request_status(number, from, Wanted::Status(Lane::BehindBulk), voters, ctx)
            }
            Finding::Lost if status == Status::Applied => {
                self.request_status(number, from, Wanted::Outcomes, voters, ctx)
            }
            Finding::Lost => self.send(number, Some(from), voters, ctx),
        }
    }

    /// Handles the outcome of a batch of this process. Temporary refusals are retried.
    pub(crate) fn on_outcome(
        &mut self,
        from: NodeId,
        number: u64,
        outcome: BatchOutcome,
        voters: &mut Voters<'_>,
        ctx: &mut Context<'_>,
    ) {
        let Some(open) = self.open.get_mut(&number) else {
            return;
        };
        let now = ctx.now.time;
        match outcome {
            BatchOutcome::Whole(
                refusal @ (GroupOutcome::NoLeader | GroupOutcome::Busy | GroupOutcome::Unknown),
            ) => {
                // An election explains one unknown outcome. After that, the voters may know higher
                // numbers of this sender, because the node was reverted. They would apply none of
                // its batches. Only new batches may change the sender: this one may be applied.
                if refusal == GroupOutcome::Unknown
                    && open.may_be_appended
                    && let Form::Many(head) = &open.batch.form
                {
                    self.sender.take_if(|sender| *sender == head.sender);
                }
                open.may_be_appended |= refusal == GroupOutcome::Unknown || open.decided > 0;
                open.was_busy = refusal == GroupOutcome::Busy;
                open.delivery.postpone(now);
                if open.was_busy {
                    // The pauses double, to relieve the leader.
                    open.delivery.due_at =
                        open.delivery.due_at + now.since(open.delivery.progress_at);
                } else {
                    voters.choice.on_refusal(from);
                }
                self.next_check.set(open.delivery.due_at, ctx);
                // A refusal may arrive twice, on two ways. The late copy must not count as the
                // response to the next attempt.
                if !open.may_be_appended {
                    let open = self.open.remove(&number).expect("the batch is open");
                    self.insert(open, ctx);
                }
                return;
            }
            BatchOutcome::Whole(outcome) => {
                let outcome = final_outcome(outcome, open.may_be_appended);
                self.close(number, &outcome);
            }
            BatchOutcome::Each(outcomes) => self.take_outcomes(from, number, outcomes, voters, ctx),
        }
        voters.choice.leader = Some(from);
        self.progress_at = now;
    }

    fn take_outcomes(
        &mut self,
        from: NodeId,
        number: u64,
        mut outcomes: Outcomes,
        voters: &Voters<'_>,
        ctx: &mut Context<'_>,
    ) {
        let open = self.open.get_mut(&number).expect("the batch is open");
        // After a retry, the outcomes begin with the first one again.
        let is_awaited = outcomes.first == open.decided || outcomes.first == 0;
        outcomes.skip_to(open.decided);
        while outcomes.first == open.decided
            && let Some((call, outcome)) = open.calls.get_mut(open.decided).zip(outcomes.pop())
        {
            open.decided += 1;
            open.delivery.progress_at = ctx.now.time;
            if let Some(Call { request, .. }) = call.take() {
                self.calls -= 1;
                self.queues[open.class].batching.on_answer(ctx.now.time);
                self.outputs.push_back(WriteOutput::Outcome {
                    request,
                    outcome: final_outcome(outcome, open.may_be_appended),
                });
            }
        }
        if open.decided == open.calls.len() {
            self.close(number, &GroupOutcome::Unknown);
        } else if is_awaited {
            self.request_status(number, from, Wanted::Outcomes, voters, ctx);
        }
    }

    /// Sends all batches to a new leader. The former one may have lost them.
    pub(crate) fn on_leader_elected(&mut self, voters: &Voters<'_>, ctx: &mut Context<'_>) {
        for number in self.open.keys().copied().collect::<Vec<_>>() {
            self.send(number, voters.for_batch(None, ctx), voters, ctx);
        }
    }

    /// Ends all calls, because the group has ended.
    pub(crate) fn give_up(&mut self) {
        while let Some((number, open)) = self.open.first_key_value() {
            self.close(*number, &open.outcome_without_answer());
        }
        for waiting in std::mem::take(&mut self.queues)
            .into_iter()
            .flat_map(|queue| queue.calls)
        {
            self.finish(waiting.call, GroupOutcome::NoLeader);
        }
        assert_eq!(self.calls, 0, "each call is in a queue or in a batch");
    }
}

/// What a status request asks for.
#[derive(Clone, Copy)]
enum Wanted {
    Status(Lane),
    Outcomes,
}

impl OpenBatch {
    fn outcome_without_answer(&self) -> GroupOutcome {
        if self.may_be_appended || self.delivery.is_sent {
            GroupOutcome::Unknown
        } else if self.was_busy {
            GroupOutcome::Busy
        } else {
            GroupOutcome::NoLeader
        }
    }
}

/// A refusal applies to the last attempt only. An earlier one may be in the log.
fn final_outcome(outcome: GroupOutcome, may_be_appended: bool) -> GroupOutcome {
    let is_refusal = !matches!(
        outcome,
        GroupOutcome::Applied { .. } | GroupOutcome::TooLarge { .. }
    );
    if is_refusal && may_be_appended {
        GroupOutcome::Unknown
    } else {
        outcome
    }
}

/// Other members could predict the random generator, but not a signature. That never leaves this
/// function.
fn new_sender(ctx: &mut Context<'_>) -> SenderId {
    // The generator repeats itself after a revert of the memory.
    let nonce = (ctx.boot, ctx.rng.next(), next_number(0, ctx));
    let signature = ctx.keys.sign(&Purpose::Join.digest(&codec::encode(&nonce)));
    let digest = keys::hash(&[&signature.0]);
    SenderId(u128::from_le_bytes(
        *digest.0.first_chunk().expect("a digest has 32 bytes"),
    ))
}

/// Takes the commands for one batch from the queue, at least one.
fn join_commands(
    sender: SenderId,
    waiting: &mut VecDeque<WaitingCall>,
    calls: &mut Vec<Option<Call>>,
) -> Batch {
    let size = |waiting: &WaitingCall| ITEM_OVERHEAD + waiting.command.body.len();
    let mut commands =
        ItemWriter::with_capacity(waiting.iter().map(size).sum::<usize>().min(MAX_BATCH_BYTES));
    let mut head = Head {
        sender,
        open: Vec::new(),
        credentials: Vec::new(),
    };
    let mut credential_bytes = 0;
    while calls.len() < MAX_COMMANDS
        && let Some(next) = waiting.pop_front_if(|next| {
            calls.is_empty() || commands.bytes() + credential_bytes + size(next) <= MAX_BATCH_BYTES
        })
    {
        let GroupRequest { body, credential } = next.command;
        if credential.as_ref()
            != head
                .credentials
                .last()
                .and_then(|(_, current)| current.as_ref())
        {
            credential_bytes += codec::size(&credential);
            head.credentials.push((calls.len(), credential));
        }
        commands.push_body(&body);
        calls.push(Some(next.call));
    }
    Batch {
        commands: commands.finish(),
        form: Form::Many(head),
    }
}
