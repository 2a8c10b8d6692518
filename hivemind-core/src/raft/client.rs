//! The client of a Raft group: sends this node's proposals and reads to a voter, and retries them
//! until they get a response or their timeout is over. That suits small requests. The commands and
//! queries of regions have a channel instead.

use std::collections::BTreeMap;
use std::time::Duration;

use hivemind_membership::context::Context;
use hivemind_membership::context::timers::Timer;

use super::request_numbers::{next_number, own_id};
use crate::ids::{Index, NodeId, ProposalId, RequestId};
use crate::injected_bug::InjectedBug;
use crate::time::Time;
use crate::wire::command::Proposal;

/// A voter that has not responded for this long may have failed. Another voter is asked.
const RESPONSE_TIMEOUT: Duration = Duration::from_millis(250);
/// If there is no leader, the request is retried after this time.
pub(crate) const ELECTION_DELAY: Duration = Duration::from_millis(200);

/// The time within which a working voter responds.
pub(crate) fn response_time(voter: NodeId, ctx: &Context<'_>) -> Duration {
    RESPONSE_TIMEOUT + ctx.link(voter).round_trip * 2
}

/// How often and where a request was sent.
#[derive(Clone, Debug, Default)]
pub(crate) struct Attempts {
    retry_at: Option<Time>,
    unanswered: u32,
    /// The voters that were asked. Cleared once all were asked.
    asked_voters: Vec<NodeId>,
    is_started: bool,
    awaits_response: bool,
    /// At least one attempt went through this node's own voter, which may propose what only voters
    /// may.
    pub(crate) sent_as_voter: bool,
    /// An earlier attempt got no response in time. It may have been appended to the log.
    pub(crate) may_be_appended: bool,
}

impl Attempts {
    /// A request that is due at once.
    fn new(now: Time) -> Attempts {
        Attempts {
            retry_at: Some(now),
            ..Attempts::default()
        }
    }

    fn is_due(&self, ctx: &Context<'_>) -> bool {
        let may_send = !self.is_started || !ctx.settings.has_bug(InjectedBug::ReadsNotRetried);
        may_send
            && self
                .retry_at
                .is_some_and(|retry_at| retry_at <= ctx.now.time)
    }

    /// Starts another attempt, and schedules the next one: after 0.25 s, and later after longer and
    /// longer times to relieve a busy leader.
    fn start(&mut self, timer: &mut NextCheck, ctx: &mut Context<'_>) {
        self.unanswered += u32::from(self.awaits_response);
        self.may_be_appended |= self.awaits_response;
        self.awaits_response = true;
        self.is_started = true;
        self.schedule(
            RESPONSE_TIMEOUT * (1 << (self.unanswered / 4).min(8)),
            timer,
            ctx,
        );
    }

    /// The last attempt got a temporary refusal.
    fn postpone(&mut self, timer: &mut NextCheck, ctx: &mut Context<'_>) {
        self.awaits_response = false;
        self.schedule(ELECTION_DELAY, timer, ctx);
    }

    fn schedule(&mut self, delay: Duration, timer: &mut NextCheck, ctx: &mut Context<'_>) {
        self.retry_at = Some(ctx.now.time + delay);
        timer.set(ctx.now.time + delay, ctx);
    }
}

/// When a request may be due again, or over its timeout. One timer serves all requests.
#[derive(Debug, Default)]
pub(crate) struct NextCheck(Option<Time>);

impl NextCheck {
    pub(crate) fn is_set(&self) -> bool {
        self.0.is_some()
    }

    /// Whether the time has come. The caller must then set the next one.
    pub(crate) fn take_due(&mut self, now: Time) -> bool {
        self.0.take_if(|at| *at <= now).is_some()
    }

    pub(crate) fn set(&mut self, at: Time, ctx: &mut Context<'_>) {
        if at > ctx.now.time && self.0.is_none_or(|next| at < next) {
            self.0 = Some(at);
            ctx.timers.set(at, Timer::PendingRequests);
        }
    }
}

/// A proposal without a final outcome.
#[derive(Clone, Debug)]
pub(crate) struct PendingProposal<C, T> {
    pub(crate) proposal: Proposal<C>,
    /// What the owner of the client attached to the proposal.
    pub(crate) tag: T,
    deadline: Time,
    attempts: Attempts,
    /// Whether to retry it. Once it may be in the log, all attempts have the same id, so it is
    /// applied only once.
    is_repeatable: bool,
}

impl<C, T> PendingProposal<C, T> {
    /// Whether the command may be in the log, or get there later.
    pub(crate) fn may_be_appended(&self) -> bool {
        self.attempts.awaits_response || self.attempts.may_be_appended
    }
}

#[derive(Clone, Debug)]
struct PendingRead<R> {
    tag: R,
    deadline: Time,
    attempts: Attempts,
    /// The position that the reader's copy of the state must reach. `None` until the group names
    /// it.
    index: Option<Index>,
}

/// What an outcome says about a proposal.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub(crate) enum ProposalStatus {
    /// The outcome is final.
    Final,
    /// This attempt was not appended to the log. The next one may succeed.
    Retry,
    /// This attempt may have been appended to the log.
    Unknown,
}

/// A request to send now.
#[derive(Clone, Debug)]
pub(crate) enum DueRequest<C> {
    Propose(Proposal<C>),
    Read(ProposalId),
}

/// Where to send a request.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub(crate) enum RequestTarget {
    /// This node is a voter or learner itself.
    OwnVoter,
    Voter(NodeId),
}

/// The client of one group. `C` is the type of commands. `T` and `R` are what the owner attaches to
/// proposals and reads.
#[derive(Debug)]
pub(crate) struct GroupClient<C, T, R = RequestId> {
    last_number: u64,
    proposals: BTreeMap<u64, PendingProposal<C, T>>,
    reads: BTreeMap<u64, PendingRead<R>>,
    /// The voter that sent the last outcome. It is probably the leader.
    leader_hint: Option<NodeId>,
    next_check: NextCheck,
    /// Until the next check, no request below this number is due.
    first_due: u64,
}

impl<C, T, R> Default for GroupClient<C, T, R> {
    fn default() -> Self {
        GroupClient::after(0)
    }
}

impl<C, T, R> GroupClient<C, T, R> {
    /// A client whose requests have higher numbers than `last_number`. A later client of the same
    /// group must not reuse ids.
    pub(crate) fn after(last_number: u64) -> Self {
        GroupClient {
            last_number,
            proposals: BTreeMap::new(),
            reads: BTreeMap::new(),
            leader_hint: None,
            next_check: NextCheck(None),
            first_due: 0,
        }
    }

    /// The number of the last request.
    pub(crate) fn last_number(&self) -> u64 {
        self.last_number
    }
}

impl<C: Clone, T, R> GroupClient<C, T, R> {
    /// Starts to propose a command. [`GroupClient::next_request`] returns it until there is an
    /// outcome.
    ///
    /// # Errors
    /// The tag, if too many proposals are pending.
    pub(crate) fn propose(
        &mut self,
        command: C,
        tag: T,
        is_repeatable: bool,
        ctx: &mut Context<'_>,
    ) -> Result<(), T> {
        if self.proposals.len() >= ctx.settings.raft.max_proposals {
            return Err(tag);
        }
        let id = self.next_id(ctx);
        let proposal = Proposal {
            id,
            time: ctx.now.wall,
            command,
        };
        let deadline = self.start_timeout(ctx);
        let attempts = Attempts::new(ctx.now.time);
        self.proposals.insert(
            id.counter,
            PendingProposal {
                proposal,
                tag,
                deadline,
                attempts,
                is_repeatable,
            },
        );
        Ok(())
    }

    /// Starts a linearizable read.
    pub(crate) fn read(&mut self, tag: R, ctx: &mut Context<'_>) {
        let id = self.next_id(ctx);
        let deadline = self.start_timeout(ctx);
        let attempts = Attempts::new(ctx.now.time);
        self.reads.insert(
            id.counter,
            PendingRead {
                tag,
                deadline,
                attempts,
                index: None,
            },
        );
    }

    fn next_id(&mut self, ctx: &Context<'_>) -> ProposalId {
        self.last_number = next_number(self.last_number, ctx);
        own_id(self.last_number, ctx)
    }

    fn start_timeout(&mut self, ctx: &mut Context<'_>) -> Time {
        let deadline = ctx.now.time + ctx.settings.raft.proposal_timeout;
        self.next_check.set(deadline, ctx);
        deadline
    }

    /// Moves `first_due` to the first request that is due. If the time of the check has come, it
    /// sets the next one.
    fn find_first_due(&mut self, ctx: &mut Context<'_>) {
        if self.next_check.take_due(ctx.now.time) {
            self.first_due = 0;
            let proposals = self
                .proposals
                .values()
                .map(|pending| [Some(pending.deadline), pending.attempts.retry_at]);
            let times = proposals
                .chain(
                    self.reads
                        .values()
                        .map(|read| [Some(read.deadline), read.attempts.retry_at]),
                )
                .flatten()
                .flatten();
            times
                .filter(|at| *at > ctx.now.time)
                .min()
                .into_iter()
                .for_each(|at| self.next_check.set(at, ctx));
        }
        let proposal = self
            .proposals
            .range(self.first_due..)
            .find(|(_, pending)| pending.attempts.is_due(ctx));
        let end = proposal.map_or(self.last_number + 1, |(&number, _)| number);
        let read = self
            .reads
            .range(self.first_due..end)
            .find(|(_, read)| read.attempts.is_due(ctx));
        self.first_due = read.map_or(end, |(&number, _)| number);
    }

    /// The next request that must be sent, possibly again. `voters` returns the voters that are
    /// probably reachable, or `None` if this node is a voter or learner itself. Its argument says
    /// that the last attempt got no response: then a voter asks others too, because it may not
    /// reach the leader.
    pub(crate) fn next_request(
        &mut self,
        voters: impl FnOnce(bool) -> Option<Vec<NodeId>>,
        ctx: &mut Context<'_>,
    ) -> Option<(RequestTarget, DueRequest<C>)> {
        self.find_first_due(ctx);
        let proposal = self
            .proposals
            .range_mut(self.first_due..)
            .find(|(_, pending)| pending.attempts.is_due(ctx));
        let (attempts, deadline, request, is_repeatable) = match proposal {
            Some((_, pending)) => (
                &mut pending.attempts,
                &mut pending.deadline,
                DueRequest::Propose(pending.proposal.clone()),
                pending.is_repeatable,
            ),
            None => {
                let (&counter, read) = self
                    .reads
                    .range_mut(self.first_due..)
                    .find(|(_, read)| read.attempts.is_due(ctx))?;
                (
                    &mut read.attempts,
                    &mut read.deadline,
                    DueRequest::Read(own_id(counter, ctx)),
                    true,
                )
            }
        };
        let is_unanswered = attempts.awaits_response;
        let is_first = !attempts.is_started;
        if is_unanswered {
            self.leader_hint = None;
        }
        attempts.start(&mut self.next_check, ctx);
        if !is_repeatable {
            attempts.retry_at = None;
        }
        let Some(voters) = voters(is_unanswered) else {
            attempts.sent_as_voter = true;
            return Some((RequestTarget::OwnVoter, request));
        };
        // Ask each voter once, the probable leader first. A ship has a connection only to its home
        // voter.
        if voters
            .iter()
            .all(|voter| attempts.asked_voters.contains(voter))
        {
            attempts.asked_voters.clear();
        }
        let remaining: Vec<NodeId> = voters
            .into_iter()
            .filter(|voter| !attempts.asked_voters.contains(voter))
            .collect();
        let preferred = [ctx.timers.links.cheapest_voter(), self.leader_hint]
            .into_iter()
            .flatten()
            .find(|voter| remaining.contains(voter));
        let voter = preferred.or_else(|| ctx.rng.sample(&remaining, 1).pop())?;
        attempts.asked_voters.push(voter);
        // The timers are set for the earlier times, and then again for these.
        let round_trip = ctx.link(voter).round_trip;
        attempts.retry_at = attempts.retry_at.map(|at| at + round_trip * 2);
        if is_first {
            *deadline = *deadline + round_trip * 4;
        }
        Some((RequestTarget::Voter(voter), request))
    }

    /// Makes all requests without a response due again. A new leader was elected, and the former
    /// one may have lost them.
    pub(crate) fn on_leader_elected(&mut self, now: Time) {
        let proposals = self
            .proposals
            .values_mut()
            .map(|pending| &mut pending.attempts);
        let reads = self.reads.values_mut().map(|read| &mut read.attempts);
        // Requests that must not be retried have no time for it.
        for attempts in proposals
            .chain(reads)
            .filter(|attempts| attempts.retry_at.is_some())
        {
            attempts.retry_at = Some(now);
            // The election explains the silence, so a voter need not ask the others.
            attempts.may_be_appended |= std::mem::take(&mut attempts.awaits_response);
        }
        self.first_due = 0;
    }

    /// Whether a request without a response was sent to another voter. Then the client handles the
    /// response, even if this node is a voter too.
    pub(crate) fn has_asked_others(&self, id: ProposalId) -> bool {
        let proposal = self
            .proposals
            .get(&id.counter)
            .map(|pending| &pending.attempts);
        let attempts = proposal.or_else(|| self.reads.get(&id.counter).map(|read| &read.attempts));
        attempts.is_some_and(|attempts| !attempts.asked_voters.is_empty())
    }

    /// Remembers the voter that decided a request, which is probably the leader. Forgets it if it
    /// could not decide one. A response may arrive again through another voter, which does not
    /// count.
    pub(crate) fn note_response(&mut self, from: NodeId, id: ProposalId, is_decided: bool) {
        if !self.proposals.contains_key(&id.counter) && !self.reads.contains_key(&id.counter) {
            return;
        }
        if is_decided {
            self.leader_hint = Some(from);
        } else if self.leader_hint == Some(from) {
            self.leader_hint = None;
        }
    }

    /// Handles the outcome of a proposal. Returns the proposal if the outcome is final. `status`
    /// judges the outcome.
    pub(crate) fn on_outcome(
        &mut self,
        id: ProposalId,
        status: impl FnOnce(&Attempts) -> ProposalStatus,
        ctx: &mut Context<'_>,
    ) -> Option<PendingProposal<C, T>> {
        if (id.node, id.boot) != (ctx.node, ctx.boot) {
            return None;
        }
        let mut pending = self.proposals.remove(&id.counter)?;
        let status = status(&pending.attempts);
        if status == ProposalStatus::Final || !pending.is_repeatable {
            return Some(pending);
        }
        pending.attempts.may_be_appended |= status == ProposalStatus::Unknown;
        pending.attempts.postpone(&mut self.next_check, ctx);
        // A refusal may arrive twice, on two ways. The late copy must not count as the response to
        // the next attempt, which may be in the log.
        if !pending.may_be_appended() {
            pending.proposal.id = self.next_id(ctx);
        }
        self.proposals.insert(pending.proposal.id.counter, pending);
        None
    }

    /// Handles the response to a read. Without an index, the read is retried, or given up if
    /// `must_give_up` is set. Returns a read that is given up.
    pub(crate) fn on_read_index(
        &mut self,
        id: ProposalId,
        index: Option<Index>,
        must_give_up: bool,
        ctx: &mut Context<'_>,
    ) -> Option<R> {
        if (id.node, id.boot) != (ctx.node, ctx.boot) {
            return None;
        }
        let read = self
            .reads
            .get_mut(&id.counter)
            .filter(|read| read.index.is_none())?;
        if index.is_some() {
            read.index = index;
            read.attempts.retry_at = None;
        } else if must_give_up || read.deadline <= ctx.now.time {
            return self.reads.remove(&id.counter).map(|read| read.tag);
        } else {
            read.attempts.postpone(&mut self.next_check, ctx);
        }
        None
    }

    /// The tag and the index of a read that the leader has confirmed.
    pub(crate) fn confirmed_read(&self, id: ProposalId) -> Option<(&R, Index)> {
        let read = self.reads.get(&id.counter)?;
        Some((&read.tag, read.index?))
    }

    /// Removes and returns the reads for which a copy of the state with this position is up to
    /// date.
    pub(crate) fn take_readable(&mut self, position: Index) -> Vec<R> {
        let is_ready = |read: &PendingRead<R>| read.index.is_some_and(|index| index <= position);
        self.reads
            .extract_if(.., |_, read| is_ready(read))
            .map(|(_, read)| read.tag)
            .collect()
    }

    /// Removes and returns the proposals and reads whose timeout is over.
    pub(crate) fn take_expired(&mut self, now: Time) -> (Vec<PendingProposal<C, T>>, Vec<R>) {
        let proposals: Vec<PendingProposal<C, T>> = self
            .proposals
            .extract_if(.., |_, pending| pending.deadline <= now)
            .map(|(_, pending)| pending)
            .collect();
        let reads: Vec<R> = self
            .reads
            .extract_if(.., |_, read| read.deadline <= now)
            .map(|(_, read)| read.tag)
            .collect();
        if !proposals.is_empty() || !reads.is_empty() {
            self.leader_hint = None;
        }
        (proposals, reads)
    }

    /// Removes and returns the proposals whose tag matches.
    pub(crate) fn take_proposals(
        &mut self,
        matches: impl Fn(&T) -> bool,
    ) -> Vec<PendingProposal<C, T>> {
        self.proposals
            .extract_if(.., |_, pending| matches(&pending.tag))
            .map(|(_, pending)| pending)
            .collect()
    }

    /// The tags of the pending proposals.
    pub(crate) fn tags(&self) -> impl Iterator<Item = &T> + Clone {
        self.proposals.values().map(|pending| &pending.tag)
    }
}

#[cfg(test)]
mod tests {
    use hivemind_membership::fixture::{TestContext, id};

    use super::*;

    type Client = GroupClient<(), usize>;

    /// The id of the next proposal that the client sends.
    fn send(client: &mut Client, test: &mut TestContext) -> Option<ProposalId> {
        match client.next_request(|_| Some(vec![id(2)]), &mut test.ctx())? {
            (_, DueRequest::Propose(proposal)) => Some(proposal.id),
            (_, DueRequest::Read(_)) => None,
        }
    }

    /// Responds to a proposal, and waits until it is due again.
    fn answer(client: &mut Client, id: ProposalId, status: ProposalStatus, test: &mut TestContext) {
        assert!(client.on_outcome(id, |_| status, &mut test.ctx()).is_none());
        test.now.time = test.now.time + ELECTION_DELAY;
    }

    fn expires_as_unknown(client: &mut Client, test: &TestContext) -> bool {
        client
            .take_expired(test.now.time + test.settings.raft.proposal_timeout)
            .0[0]
            .may_be_appended()
    }

    #[test]
    fn a_late_copy_of_a_refusal_does_not_refuse_the_next_attempt() {
        let mut client = Client::default();
        let mut test = TestContext::new(1);
        client.propose((), 0, true, &mut test.ctx()).unwrap();
        let first = send(&mut client, &mut test).unwrap();
        answer(&mut client, first, ProposalStatus::Retry, &mut test);
        send(&mut client, &mut test).expect("the second attempt");
        answer(&mut client, first, ProposalStatus::Retry, &mut test);
        assert!(
            expires_as_unknown(&mut client, &test),
            "the second attempt may be in the log"
        );
    }

    #[test]
    fn a_proposal_that_may_be_in_the_log_keeps_its_id_and_is_never_refused_for_now() {
        let mut client = Client::default();
        let mut test = TestContext::new(1);
        client.propose((), 0, true, &mut test.ctx()).unwrap();
        let first = send(&mut client, &mut test).unwrap();
        for status in [ProposalStatus::Unknown, ProposalStatus::Retry] {
            answer(&mut client, first, status, &mut test);
            assert_eq!(send(&mut client, &mut test), Some(first));
        }
        // A paused node may get the refusal after the timeout, but before its timer.
        test.now.time = test.now.time + test.settings.raft.proposal_timeout;
        answer(&mut client, first, ProposalStatus::Retry, &mut test);
        assert!(expires_as_unknown(&mut client, &test));
    }

    #[test]
    fn an_election_repeats_an_unanswered_proposal_at_once() {
        let mut client = Client::default();
        let mut test = TestContext::new(1);
        client.propose((), 0, true, &mut test.ctx()).unwrap();
        let first = send(&mut client, &mut test).unwrap();
        assert_eq!(send(&mut client, &mut test), None);
        client.on_leader_elected(test.now.time);
        assert_eq!(send(&mut client, &mut test), Some(first));
    }
}
