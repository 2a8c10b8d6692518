//! Routes the requests to one group between the driver, the channel and the replica of this node.
//!
//! Any member can use a group, but only voters and learners have its data, and their replicas may
//! be partitioned or stalled. So each query must find a node that can respond to it:
//!
//! | this node | a query goes |
//! |---|---|
//! | has a replica that hears the leader, and is not stalled | to that replica; to the leader if it is about a wait queue |
//! | has no such replica | through the channel to another voter |
//! | gets no response from other voters | to its own replica after all, unless it is linearizable |
//!
//! # Linearizable queries
//!
//! They use Raft's ReadIndex (Ongaro's thesis, section 6.4), here called a *confirmation*. A query
//! waits in `unconfirmed`, and moves to `confirming` when the next confirmation starts. The replica
//! gets it when it has applied the index that the leader returned.
//!
//! Many queries share one confirmation. That is safe because none joins a confirmation that has
//! already started: its index might precede a write that was acknowledged before the query began.

use std::collections::VecDeque;
use std::time::Duration;

use bytes::Bytes;
use hivemind_membership::context::Context;
use hivemind_membership::protocol::frame::Channel;
use hivemind_membership::protocol::message::{GroupMessage, GroupRequest};
use hivemind_raft::NotApplied;
use hivemind_records::query_queue::{Asker, MAX_WAITING};
use imbl::OrdMap;

use super::GroupsOutput;
use super::channel::{
    self, BatchMessage, BatchOutcome, ChannelMessage as _, HeldWatches, Incoming, Lane, Query,
    ReadOutput, Readers, Reads, Request, Response, Status, VoterChoice, Voters, WriteOutput,
    Writes,
};
use super::replica::ReplicaInput;
use super::replica::admission::StatusRequest;
use super::replica::program::MAX_JOB_TIME;
use super::replica::worker::LentReplica;
use crate::ids::{GroupId, Index, NodeId, ProposalId, RequestId};
use crate::injected_bug::InjectedBug;
use crate::raft::client::{DueRequest, GroupClient, RequestTarget};
use crate::time::Time;
use crate::wire::event::VotingStatus;

/// Why this node wants the leader to confirm that its replica is up to date.
#[derive(Debug)]
enum Confirmation {
    /// A read of the driver.
    Driver(RequestId),
    /// For [`Requests::confirming`].
    Queries,
    /// Finds out whether other voters respond again.
    Probe,
}

/// The other parts of the group.
pub(super) struct GroupParts<'a> {
    pub(super) group: GroupId,
    pub(super) members: &'a OrdMap<NodeId, VotingStatus>,
    pub(super) replica: &'a mut LentReplica,
    pub(super) outputs: &'a mut VecDeque<GroupsOutput>,
}

impl GroupParts<'_> {
    /// Whether this node can decide requests: it has a replica that hears the leader, and is not
    /// stalled. Otherwise, it asks another voter.
    fn can_decide(&self, ctx: &Context<'_>) -> bool {
        self.replica.status.has_contact(ctx.settings, ctx.now.time)
            && !self.replica.status.is_stalled
    }

    /// The leader, if the replica of this node follows it.
    fn leader(&self, ctx: &Context<'_>) -> Option<NodeId> {
        if self.can_decide(ctx) {
            self.replica.status.leader
        } else {
            None
        }
    }

    /// Whether this node has a working replica of an application's state, and that has a leader.
    fn runs_program(&self, ctx: &Context<'_>) -> bool {
        let status = &self.replica.status;
        let ticks = status
            .program_ticked_at
            .is_some_and(|at| ctx.now.time.since(at) < ctx.settings.raft.proposal_timeout);
        ticks && status.leader.is_some() && self.can_decide(ctx)
    }

    fn voters<'a>(&'a self, choice: &'a mut VoterChoice, ctx: &Context<'_>) -> Voters<'a> {
        Voters {
            group: self.group,
            members: self.members,
            has_replica: self.replica.status.is_voter_or_learner,
            can_decide: self.can_decide(ctx),
            leader: self.replica.status.leader,
            choice,
        }
    }

    fn send(&self, to: NodeId, message: BatchMessage, ctx: &mut Context<'_>) {
        let (channel, message) = channel::wrap(self.group, Channel::Ordered, message);
        ctx.transmit(to, channel, message);
    }

    fn is_in_group(&self, node: NodeId) -> bool {
        self.members.contains_key(&node)
            || self
                .replica
                .status
                .configuration
                .as_ref()
                .is_some_and(|known| known.contains(node))
    }
}

#[derive(Default)]
pub(super) struct Requests {
    pub(super) writes: Writes,
    pub(super) reads: Reads,
    readers: Readers,
    watches: HeldWatches,
    choice: VoterChoice,
    confirmations: GroupClient<(), (), Confirmation>,
    /// Linearizable queries that wait until the next confirmation starts. One serves all of them.
    unconfirmed: Vec<(Asker, GroupRequest)>,
    /// Those whose confirmation has started.
    confirming: Vec<(Asker, GroupRequest)>,
    /// When that has started. It stays until the confirmation ends, even without queries, because
    /// it cannot serve later ones.
    confirming_since: Option<Time>,
    /// No other voter has responded to the last query of this node, or has sent anything since.
    pub(super) is_alone: bool,
    is_probing: bool,
}

impl Requests {
    /// Numbers the requests of this node from `last_number` on.
    pub(super) fn after(last_number: u64) -> Self {
        let mut requests = Requests {
            confirmations: GroupClient::after(last_number),
            ..Requests::default()
        };
        requests.writes.last_number = last_number;
        requests.reads.last_number = last_number;
        requests
    }

    pub(super) fn last_number(&self) -> u64 {
        self.confirmations
            .last_number()
            .max(self.writes.last_number)
            .max(self.reads.last_number)
    }

    /// Handles a message. Returns it if it is for the replica.
    ///
    /// # Errors
    /// The rule that the sender violated.
    pub(super) fn handle_message(
        &mut self,
        from: NodeId,
        message: Incoming,
        parts: &mut GroupParts<'_>,
        ctx: &mut Context<'_>,
    ) -> Result<Option<BatchMessage>, &'static str> {
        match message {
            Incoming::Request(id, Request::AboutBatch(content))
                if id.node == from || parts.is_in_group(from) =>
            {
                parts
                    .replica
                    .push(ReplicaInput::StatusRequest(StatusRequest {
                        from,
                        id: ProposalId {
                            counter: content.number,
                            ..id
                        },
                        content,
                    }));
            }
            Incoming::Request(id, _) | Incoming::Replica(GroupMessage::Query { id, .. })
                if id.node != from =>
            {
                return Err("a query in the name of another node");
            }
            Incoming::Request(id, request) => self.handle_request(id, request, parts, ctx),
            Incoming::Response(id, response) if is_own(id, ctx) => {
                self.handle_response(from, id, response, parts, ctx)
            }
            Incoming::Response(id, response @ Response::BatchStatus { .. })
                if id.node != ctx.node && parts.replica.status.is_voter_or_learner =>
            {
                response.send(parts.group, id, id.node, ctx);
            }
            Incoming::Response(..) => {}
            Incoming::Interest(interest) => {
                _ = parts
                    .replica
                    .push(ReplicaInput::Interest { from, interest })
            }
            Incoming::Peer(message) => _ = parts.replica.push(ReplicaInput::Peer { from, message }),
            Incoming::Replica(GroupMessage::Query {
                id,
                query,
                is_linearizable,
            }) => {
                self.ask(
                    Asker::Node(id),
                    Query {
                        request: query,
                        is_linearizable,
                    },
                    parts,
                    ctx,
                );
            }
            Incoming::Replica(GroupMessage::Answer { id, answer }) => {
                self.on_answer(from, id, answer, parts, ctx)
            }
            Incoming::Replica(GroupMessage::Outcome { id, outcome }) if id.node == ctx.node => {
                self.on_outcome(from, id, outcome, parts, ctx)
            }
            Incoming::Replica(GroupMessage::ReadIndexResponse { id, index, .. })
                if id.node == ctx.node && self.confirmations.has_asked_others(id) =>
            {
                self.on_read_index(id, index, parts, ctx);
            }
            Incoming::Replica(GroupMessage::Forward(proposal))
                if parts.replica.status.node.is_none() =>
            {
                parts.send(
                    proposal.id.node,
                    GroupMessage::Outcome {
                        id: proposal.id,
                        outcome: NotApplied::NoLeader.into(),
                    },
                    ctx,
                );
            }
            Incoming::Replica(message) => return Ok(Some(message)),
        }
        Ok(None)
    }

    fn handle_request(
        &mut self,
        id: ProposalId,
        request: Request,
        parts: &mut GroupParts<'_>,
        ctx: &mut Context<'_>,
    ) {
        let now = ctx.now.time;
        match request {
            Request::Queries(mut queries) => {
                if queries
                    .iter()
                    .any(|(_, query)| channel::is_about_wait_queue(parts.group, query))
                    && parts.leader(ctx) != Some(ctx.node)
                {
                    // This voter serves them all the same, because their node may not reach the
                    // leader.
                    Response::Leader(parts.leader(ctx)).send(parts.group, id, id.node, ctx);
                }
                self.readers.open(parts.group, id, &mut queries, ctx);
                for (counter, query) in queries {
                    self.ask(Asker::Node(ProposalId { counter, ..id }), query, parts, ctx);
                }
            }
            Request::AboutQueries { numbers, lane } => {
                // No status may overtake a response that is ready.
                self.readers.flush(parts.group, ctx);
                // Otherwise, the reader would take a slow query to each voter.
                if let Some(ticked_at) = parts.replica.status.program_ticked_at {
                    self.readers.on_progress(ticked_at);
                }
                let statuses = self.readers.statuses(
                    id,
                    numbers,
                    parts.replica.status.time_without_leader(now),
                    now,
                );
                Response::QueryStatuses { statuses, lane }.send(parts.group, id, id.node, ctx);
            }
            Request::Watch { number, query } => self.start_watch(id, number, query, parts, ctx),
            Request::EndWatch(counter) => self.watches.end(ProposalId { counter, ..id }),
            Request::Receipt(bytes) => self.readers.on_ack(id, bytes, now),
            Request::Batch { .. } | Request::Compressed { .. } | Request::AboutBatch(_) => {
                debug_assert!(false, "these are for the replica")
            }
        }
    }

    fn start_watch(
        &mut self,
        reader: ProposalId,
        number: u64,
        query: GroupRequest,
        parts: &mut GroupParts<'_>,
        ctx: &mut Context<'_>,
    ) {
        let id = ProposalId {
            counter: number,
            ..reader
        };
        let mut opened = vec![(
            number,
            Query {
                request: query.clone(),
                is_linearizable: false,
            },
        )];
        self.readers.open(parts.group, reader, &mut opened, ctx);
        let is_held = !opened.is_empty() && self.watches.hold(id, query.clone(), ctx.now.time);
        let status = if is_held {
            Status::Working {
                idle: Duration::ZERO,
            }
        } else {
            Status::Missing
        };
        Response::QueryStatuses {
            statuses: vec![(number, status)],
            lane: Lane::Fast,
        }
        .send(parts.group, id, id.node, ctx);
        if !opened.is_empty() {
            self.ask_replica(Asker::Node(id), query, parts, ctx);
        }
    }

    fn answer_watch(
        &mut self,
        id: ProposalId,
        answer: Option<Bytes>,
        parts: &mut GroupParts<'_>,
        ctx: &mut Context<'_>,
    ) {
        // A voter that is partitioned would never have news.
        let answer = match answer {
            Some(answer) if parts.can_decide(ctx) => Some(answer),
            Some(_) | None => None,
        };
        self.readers.keep(id, ctx.now.time);
        match self.watches.on_answer(id, answer.as_deref(), ctx) {
            Some(next) => self.ask_replica(Asker::Node(id), next, parts, ctx),
            None => self.answer(Asker::Node(id), answer, parts, ctx),
        }
    }

    fn handle_response(
        &mut self,
        from: NodeId,
        id: ProposalId,
        response: Response,
        parts: &GroupParts<'_>,
        ctx: &mut Context<'_>,
    ) {
        let mut voters = parts.voters(&mut self.choice, ctx);
        match response {
            Response::Answers { answers, receipt } => {
                if let Some(bytes) = receipt {
                    Request::Receipt(bytes).send(parts.group, id, from, ctx);
                }
                for (number, answer) in answers {
                    self.reads.on_answer(from, number, answer, &mut voters, ctx);
                }
            }
            Response::Leader(leader) => voters.choice.on_other_leader(from, leader),
            Response::QueryStatuses { statuses, lane } => {
                self.reads.on_statuses(from, statuses, lane, &voters, ctx)
            }
            Response::BatchStatus {
                number,
                status,
                lane,
            } => self
                .writes
                .on_status(from, number, status, lane, &voters, ctx),
            Response::Outcomes { number, outcomes } => {
                self.writes
                    .on_outcome(from, number, BatchOutcome::Each(outcomes), &mut voters, ctx)
            }
        }
    }

    pub(super) fn on_outcome(
        &mut self,
        from: NodeId,
        id: ProposalId,
        outcome: BatchOutcome,
        parts: &GroupParts<'_>,
        ctx: &mut Context<'_>,
    ) {
        if is_own(id, ctx) {
            self.writes.on_outcome(
                from,
                id.counter,
                outcome,
                &mut parts.voters(&mut self.choice, ctx),
                ctx,
            );
        }
    }

    /// Handles the response of the own replica to a status request.
    pub(super) fn on_own_status(
        &mut self,
        number: u64,
        status: Status,
        lane: Lane,
        parts: &GroupParts<'_>,
        ctx: &mut Context<'_>,
    ) {
        self.writes.on_status(
            ctx.node,
            number,
            status,
            lane,
            &parts.voters(&mut self.choice, ctx),
            ctx,
        );
    }

    fn on_answer(
        &mut self,
        from: NodeId,
        id: ProposalId,
        answer: Option<Bytes>,
        parts: &GroupParts<'_>,
        ctx: &mut Context<'_>,
    ) {
        if is_own(id, ctx) {
            self.reads.on_answer(
                from,
                id.counter,
                answer,
                &mut parts.voters(&mut self.choice, ctx),
                ctx,
            );
        }
    }

    pub(super) fn on_leader_elected(&mut self, parts: &GroupParts<'_>, ctx: &mut Context<'_>) {
        self.confirmations.on_leader_elected(ctx.now.time);
        self.writes
            .on_leader_elected(&parts.voters(&mut self.choice, ctx), ctx);
    }

    /// Starts a linearizable read, which needs a replica on this node.
    pub(super) fn read(
        &mut self,
        request: RequestId,
        parts: &mut GroupParts<'_>,
        ctx: &mut Context<'_>,
    ) {
        match parts.replica.status.position {
            Some(_) => self.confirmations.read(Confirmation::Driver(request), ctx),
            None => parts.outputs.push_back(GroupsOutput::Read {
                request,
                is_confirmed: false,
            }),
        }
    }

    /// Asks about the data of the group. The response follows once as [`GroupsOutput::Answer`].
    pub(super) fn query(
        &mut self,
        request: RequestId,
        query: Query,
        parts: &mut GroupParts<'_>,
        ctx: &mut Context<'_>,
    ) {
        if channel::is_about_wait_queue(parts.group, &query)
            && parts.can_decide(ctx)
            && parts.leader(ctx) != Some(ctx.node)
        {
            self.reads.ask(request, query, None, ctx.now.time);
        } else if parts.can_decide(ctx) {
            self.ask(Asker::Driver(request), query, parts, ctx);
        } else if self.is_alone
            && !query.is_linearizable
            && parts.replica.status.is_voter_or_learner
        {
            self.ask(Asker::Driver(request), query, parts, ctx);
            if !std::mem::replace(&mut self.is_probing, true) {
                self.confirmations.read(Confirmation::Probe, ctx);
            }
        } else {
            // Another voter may have newer data.
            self.reads.ask(request, query, None, ctx.now.time);
        }
    }

    /// The replica of this node could not respond to a query of the driver. All voters are asked in
    /// turns.
    pub(super) fn ask_others(
        &mut self,
        request: RequestId,
        query: GroupRequest,
        ctx: &Context<'_>,
    ) {
        self.reads.ask(
            request,
            Query {
                request: query,
                is_linearizable: true,
            },
            Some(ctx.node),
            ctx.now.time,
        );
    }

    /// Responds to a query from the data of this node.
    fn ask(
        &mut self,
        requester: Asker,
        query: Query,
        parts: &mut GroupParts<'_>,
        ctx: &mut Context<'_>,
    ) {
        if query.is_linearizable && !(parts.can_decide(ctx) && self.unconfirmed.len() < MAX_WAITING)
        {
            self.answer(requester, None, parts, ctx);
        } else if query.is_linearizable && !ctx.settings.has_bug(InjectedBug::UnconfirmedAnswer) {
            self.unconfirmed.push((requester, query.request));
        } else {
            self.ask_replica(requester, query.request, parts, ctx);
        }
    }

    fn ask_replica(
        &mut self,
        requester: Asker,
        query: GroupRequest,
        parts: &mut GroupParts<'_>,
        ctx: &mut Context<'_>,
    ) {
        if !(parts.replica.status.is_voter_or_learner
            && parts.replica.push(ReplicaInput::Query { requester, query }))
        {
            self.answer(requester, None, parts, ctx);
        }
    }

    /// Passes a response of this node to the origin of the query.
    pub(super) fn answer(
        &mut self,
        requester: Asker,
        answer: Option<Bytes>,
        parts: &mut GroupParts<'_>,
        ctx: &mut Context<'_>,
    ) {
        match requester {
            Asker::Driver(request) => parts
                .outputs
                .push_back(GroupsOutput::Answer { request, answer }),
            Asker::Node(id) if self.watches.contains(id) => {
                self.answer_watch(id, answer, parts, ctx)
            }
            Asker::Node(id) => {
                if let Err(answer) = self.readers.answer(id, answer, ctx.now.time) {
                    parts.send(id.node, GroupMessage::Answer { id, answer }, ctx);
                }
            }
        }
    }

    /// Handles the position that the replica of this node must reach before a read gets its
    /// response.
    pub(super) fn on_read_index(
        &mut self,
        id: ProposalId,
        index: Option<Index>,
        parts: &mut GroupParts<'_>,
        ctx: &mut Context<'_>,
    ) {
        if let Some(given_up) = self.confirmations.on_read_index(id, index, false, ctx) {
            self.on_confirmation(given_up, false, parts, ctx);
        }
    }

    fn on_confirmation(
        &mut self,
        purpose: Confirmation,
        is_confirmed: bool,
        parts: &mut GroupParts<'_>,
        ctx: &mut Context<'_>,
    ) {
        match purpose {
            Confirmation::Driver(request) => parts.outputs.push_back(GroupsOutput::Read {
                request,
                is_confirmed,
            }),
            Confirmation::Probe => self.is_probing = false,
            // A confirmation needs the commands before it, and these may wait for a slow query:
            // here, or on the leader.
            Confirmation::Queries
                if !is_confirmed
                    && parts.runs_program(ctx)
                    && self
                        .confirming_since
                        .is_some_and(|since| ctx.now.time.since(since) < MAX_JOB_TIME) =>
            {
                self.confirmations.read(Confirmation::Queries, ctx);
            }
            Confirmation::Queries => {
                self.confirming_since = None;
                let is_only_behind = parts.can_decide(ctx)
                    && parts
                        .replica
                        .status
                        .leader
                        .is_some_and(|leader| leader != ctx.node);
                for (requester, query) in std::mem::take(&mut self.confirming) {
                    match requester {
                        requester if is_confirmed => self.ask_replica(requester, query, parts, ctx),
                        // The group has a quorum, but its entries reach this node slowly. Or this
                        // node was paused, and does not know.
                        Asker::Driver(request) if is_only_behind || ctx.is_late() => {
                            self.ask_others(request, query, ctx)
                        }
                        requester => self.answer(requester, None, parts, ctx),
                    }
                }
            }
        }
    }

    /// Ends the confirmations whose position the replica has reached. Returns whether there were
    /// any.
    pub(super) fn finish_confirmations(
        &mut self,
        parts: &mut GroupParts<'_>,
        ctx: &mut Context<'_>,
    ) -> bool {
        let finished = parts
            .replica
            .status
            .position
            .map(|position| self.confirmations.take_readable(position))
            .unwrap_or_default();
        let has_any = !finished.is_empty();
        for purpose in finished {
            self.on_confirmation(purpose, true, parts, ctx);
        }
        has_any
    }

    /// Sends what is due, to other nodes and to the replica.
    pub(super) fn send_due(&mut self, parts: &mut GroupParts<'_>, ctx: &mut Context<'_>) {
        if parts.replica.status.is_stalled || !parts.replica.status.is_voter_or_learner {
            self.pass_queries_on(parts, ctx);
        }
        let mut voters = parts.voters(&mut self.choice, ctx);
        self.writes.poll(&mut voters, ctx);
        self.reads.poll(&mut voters, ctx);
        self.route_outputs(parts, ctx);
        self.readers.expire(ctx);
        for (id, query) in self.readers.take_turns() {
            self.ask_replica(Asker::Node(id), query, parts, ctx);
        }
        self.readers.flush(parts.group, ctx);
        self.watches.send_reminders(parts.group, ctx);
        self.send_confirmations(parts, ctx);
    }

    /// Leaves the linearizable queries to other voters, because this replica is stalled or has
    /// stopped.
    fn pass_queries_on(&mut self, parts: &mut GroupParts<'_>, ctx: &mut Context<'_>) {
        let mut waiting = std::mem::take(&mut self.confirming);
        waiting.append(&mut self.unconfirmed);
        for (requester, query) in waiting {
            match requester {
                Asker::Driver(request) => self.ask_others(request, query, ctx),
                Asker::Node(_) => self.answer(requester, None, parts, ctx),
            }
        }
    }

    fn route_outputs(&mut self, parts: &mut GroupParts<'_>, ctx: &mut Context<'_>) {
        while let Some(output) = self.writes.poll_output() {
            match output {
                WriteOutput::Outcome { request, outcome } => parts
                    .outputs
                    .push_back(GroupsOutput::Outcome { request, outcome }),
                WriteOutput::Propose(proposal) => {
                    _ = parts.replica.push(ReplicaInput::Propose(proposal))
                }
                WriteOutput::RequestStatus(id, content) => {
                    _ = parts
                        .replica
                        .push(ReplicaInput::StatusRequest(StatusRequest {
                            from: ctx.node,
                            id,
                            content,
                        }))
                }
            }
        }
        while let Some(output) = self.reads.poll_output() {
            match output {
                ReadOutput::Answer { request, answer } => {
                    parts.outputs.push_back(GroupsOutput::Answer {
                        request,
                        answer: Some(answer),
                    })
                }
                ReadOutput::Ask(id, query) => self.ask(Asker::Node(id), query, parts, ctx),
                ReadOutput::Expired { request, query } => {
                    self.is_alone = true;
                    match query.is_linearizable {
                        true => self.answer(Asker::Driver(request), None, parts, ctx),
                        false => {
                            self.ask_replica(Asker::Driver(request), query.request, parts, ctx)
                        }
                    }
                }
            }
        }
    }

    fn send_confirmations(&mut self, parts: &mut GroupParts<'_>, ctx: &mut Context<'_>) {
        if self.confirming_since.is_none() && !self.unconfirmed.is_empty() {
            self.confirming = std::mem::take(&mut self.unconfirmed);
            self.confirming_since = Some(ctx.now.time);
            self.confirmations.read(Confirmation::Queries, ctx);
        }
        let own = ctx.node;
        let is_voter = parts.replica.status.is_voter_or_learner;
        let can_decide = parts.can_decide(ctx);
        let members = parts.members;
        let voters = |is_unanswered: bool| {
            let voters: Vec<NodeId> = members
                .keys()
                .copied()
                .filter(|node| *node != own)
                .collect();
            let asks_itself = is_voter && (voters.is_empty() || (can_decide && !is_unanswered));
            (!asks_itself).then_some(voters)
        };
        while let Some((target, DueRequest::Read(id))) =
            self.confirmations.next_request(voters, ctx)
        {
            match target {
                RequestTarget::OwnVoter => _ = parts.replica.push(ReplicaInput::ReadIndex(id)),
                RequestTarget::Voter(voter) => {
                    parts.send(voter, GroupMessage::ReadIndex { id }, ctx)
                }
            }
        }
    }

    /// Gives up the confirmations whose timeout is over at this time.
    pub(super) fn expire(&mut self, time: Time, parts: &mut GroupParts<'_>, ctx: &mut Context<'_>) {
        for purpose in self.confirmations.take_expired(time).1 {
            self.on_confirmation(purpose, false, parts, ctx);
        }
    }

    /// Gives up all requests. The replica has stopped.
    pub(super) fn give_up(&mut self, parts: &mut GroupParts<'_>, ctx: &mut Context<'_>) {
        self.expire(ctx.now.time + channel::MAX_REQUEST_TIME, parts, ctx);
        for (requester, _) in std::mem::take(&mut self.unconfirmed) {
            self.answer(requester, None, parts, ctx);
        }
        self.writes.give_up();
        self.reads.give_up(ctx.now.time);
        self.route_outputs(parts, ctx);
        self.readers.flush(parts.group, ctx);
    }
}

fn is_own(id: ProposalId, ctx: &Context<'_>) -> bool {
    id.node == ctx.node && id.boot == ctx.boot
}
