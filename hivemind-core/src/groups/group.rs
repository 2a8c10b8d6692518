//! One group on this node: its replica of the data, if the node is a voter or learner, and the requests of this node.

use std::collections::{BTreeSet, VecDeque};

use bytes::Bytes;
use hivemind_records::query_queue::{Asker, QUERY_WAIT};
use imbl::OrdMap;

use super::replica::{Replica, ReplicaInput, ReplicaOutput};
use super::worker::LentReplica;
use super::{AccessRules, GroupsOutput, InstalledGroup};
use crate::context::Context;
use crate::frame::Channel;
use crate::ids::{GroupId, Index, NodeId, ProposalId, RequestId};
use crate::injected_bug::InjectedBug;
use crate::message::{GroupMessage, GroupOutcome, GroupRequest, Message};
use crate::raft::PeerMessage;
use crate::raft::client::{DueRequest, GroupClient, ProposalStatus, RequestTarget};
use crate::raft::message_validation::is_from_leader;
use crate::settings::Settings;
use crate::storage::RecoveredRaftLog;
use crate::time::Time;
use crate::wire::event::VotingStatus;

/// The maximum number of current and former voters to remember.
const MAX_KNOWN_VOTERS: usize = 256;
/// The maximum number of queries that wait for a linearizable read.
const MAX_UNCONFIRMED: usize = 4096;

/// What a read of this node is for.
#[derive(Debug)]
enum PendingRead {
    /// A read of the driver.
    Driver(RequestId),
    /// Confirms that this node can answer [`Group::reading_queries`].
    Queries,
    /// A query that a voter must answer, because this node has no copy of the data.
    Remote { request: RequestId, query: GroupRequest, is_linearizable: bool },
    /// A query for which this node has met damage. All voters are asked in turns, this one too.
    Repeated { request: RequestId, query: GroupRequest },
    /// Finds out whether other voters answer again.
    Probe,
}

pub(super) struct Group {
    id: GroupId,
    pub(super) name: String,
    /// The voters that the group should have, and others to which requests can be sent.
    pub(super) members: OrdMap<NodeId, VotingStatus>,
    /// Former voters that can be chosen again, while `members` has too few voters.
    pub(super) spare: BTreeSet<NodeId>,
    /// The nodes that were in `members` since the start of this node.
    known_voters: BTreeSet<NodeId>,
    pub(super) replica: LentReplica,
    client: GroupClient<GroupRequest, RequestId, PendingRead>,
    /// Queries that wait until the next linearizable read starts. One read confirms all of them.
    queries: Vec<(Asker, GroupRequest)>,
    /// Queries whose linearizable read has started.
    reading_queries: Vec<(Asker, GroupRequest)>,
    /// No other voter has answered the last query of this node, or has sent anything since.
    is_alone: bool,
    is_probing: bool,
    /// Why the group stopped on this node.
    pub(super) error: Option<String>,
    /// Whether it stopped because this node has lost its log.
    pub(super) is_lost: bool,
    /// Whether it stopped only until the driver has opened its log again.
    pub(super) awaits_log: bool,
    /// When a leader last sent a message to the lost copy.
    pub(super) leader_heard_at: Option<Time>,
    outputs: VecDeque<GroupsOutput>,
}

impl Group {
    pub(super) fn new(installed: InstalledGroup) -> Self {
        Group {
            id: installed.id,
            name: installed.name,
            members: OrdMap::new(),
            spare: BTreeSet::new(),
            known_voters: BTreeSet::new(),
            replica: LentReplica::new(installed.id, installed.replica),
            client: GroupClient::default(),
            queries: Vec::new(),
            reading_queries: Vec::new(),
            is_alone: false,
            is_probing: false,
            error: None,
            is_lost: false,
            awaits_log: false,
            leader_heard_at: None,
            outputs: VecDeque::new(),
        }
    }

    /// Numbers the requests of this node from `last_number` on.
    pub(super) fn with_requests_after(self, last_number: u64) -> Self {
        Group { client: GroupClient::after(last_number), ..self }
    }

    pub(super) fn last_request_number(&self) -> u64 {
        self.client.last_number()
    }

    pub(super) fn set_members(&mut self, members: &OrdMap<NodeId, VotingStatus>) {
        if !self.members.ptr_eq(members) {
            self.members = members.clone();
            self.known_voters.extend(members.keys());
            while self.known_voters.len() > MAX_KNOWN_VOTERS {
                self.known_voters.pop_first();
            }
        }
    }

    pub(super) fn set_access_rules(&mut self, rules: &AccessRules) {
        self.replica.access_rules = rules.for_region(&self.name);
    }

    /// Whether a node should have been a voter or learner of the group at any time since this node started.
    pub(super) fn is_known_voter(&self, node: NodeId) -> bool {
        self.known_voters.contains(&node)
    }

    pub(super) fn is_leader(&self) -> bool {
        self.replica.status.leader.is_some() && self.replica.status.leader == self.replica.status.node
    }

    /// The voters, if they are the wanted ones, no change is going on, and the votes of former ones are not needed any more.
    pub(super) fn settled_voters(&self) -> Option<BTreeSet<NodeId>> {
        let configuration = self.replica.status.configuration.clone()?;
        let wanted = self.members.iter().filter(|(_, status)| **status == VotingStatus::Voter).map(|(&node, _)| node);
        let is_settled = configuration.outgoing.is_empty()
            && configuration.learners.is_empty()
            && configuration.incoming.iter().copied().eq(wanted)
            && self.replica.status.needed_voters.clone().as_ref() == Some(&configuration.incoming);
        is_settled.then_some(configuration.incoming)
    }

    /// The nodes that can become voters at any moment: the learners, and the wanted voters. A promotion may be in the log already.
    pub(super) fn coming_voters(&self) -> impl Iterator<Item = NodeId> {
        let learners = self.replica.status.configuration.iter().flat_map(|configuration| &configuration.learners);
        let wanted = self.members.iter().filter(|(_, status)| **status == VotingStatus::Voter).map(|(node, _)| node);
        learners.chain(wanted).copied()
    }

    pub(super) fn stop(&mut self) {
        self.replica.stop();
        self.notice_panic();
        self.outputs.retain(|output| !matches!(output, GroupsOutput::Persist { .. }));
    }

    /// Stops the replica until the next start of the node.
    pub(super) fn fail(&mut self, error: String) {
        self.stop();
        self.error = Some(error);
    }

    /// Stops the replica, and forgets why it could not run. Its log is being removed.
    pub(super) fn reset(&mut self) {
        self.stop();
        (self.error, self.is_lost, self.leader_heard_at) = (None, false, None);
        self.awaits_log = false;
    }

    /// The node took part in the group under its id, but has no log. It must not act as if it had promised nothing. `unreadable`: why the log
    /// cannot be read now, although it may be intact.
    pub(super) fn start_without_log(&mut self, node: NodeId, unreadable: Option<String>, seed: u64, ctx: &mut Context<'_>) {
        if ctx.settings.has_bug(InjectedBug::LostCopyStartsEmpty) {
            let founders = self.members.keys().copied().chain([node]).collect();
            return self.bootstrap(node, &founders, seed, ctx);
        }
        self.is_lost = unreadable.is_none();
        self.awaits_log = unreadable.is_some();
        self.fail(unreadable.unwrap_or_else(|| "its log on this node is damaged or missing".into()));
    }

    /// Calls the replica at once.
    pub(super) fn run<T>(&mut self, call: impl FnOnce(&mut dyn Replica) -> T) -> Option<T> {
        let result = self.replica.call(call);
        self.notice_panic();
        result
    }

    /// If the data has panicked, only this group stops.
    fn notice_panic(&mut self) {
        if let Some(panic) = self.replica.take_panic() {
            self.fail(format!("it panicked: {panic}"));
        }
    }

    pub(super) fn bootstrap(&mut self, node: NodeId, voters: &BTreeSet<NodeId>, seed: u64, ctx: &mut Context<'_>) {
        self.run(|replica| replica.bootstrap(node, voters, seed, ctx));
    }

    pub(super) fn start_learner(&mut self, node: NodeId, seed: u64, ctx: &mut Context<'_>) {
        self.run(|replica| replica.start_learner(node, seed, ctx));
    }

    pub(super) fn recover(&mut self, node: NodeId, log: &RecoveredRaftLog, seed: u64, ctx: &mut Context<'_>) {
        if let Some(Err(error)) = self.run(|replica| replica.recover(node, log, seed, ctx)) {
            self.fail(error.to_string());
        }
    }

    pub(super) fn log_as_sole_voter(&mut self, generation: u16, steps: u16, ctx: &Context<'_>) -> Option<RecoveredRaftLog> {
        // Its worker may have failed just now.
        self.run(|_| ());
        if self.is_lost {
            self.reset();
        }
        // The log of a replica that has stopped may be intact.
        if self.error.is_some() {
            return None;
        }
        self.run(|replica| replica.log_as_sole_voter(generation, steps, ctx))?.map_err(|error| self.fail(error.to_string())).ok()
    }

    /// Handles a message of a node that may send it.
    ///
    /// # Errors
    /// The rule that the sender violated.
    pub(super) fn handle_message(
        &mut self,
        from: NodeId,
        message: GroupMessage<GroupRequest, GroupOutcome>,
        ctx: &mut Context<'_>,
    ) -> Result<(), &'static str> {
        if self.is_alone && self.members.contains_key(&from) {
            self.is_alone = false;
        }
        if let Some(bytes) = PeerMessage::bytes_in(&message) {
            self.replica.push(ReplicaInput::Peer { from, bytes: bytes.clone() });
            return Ok(());
        }
        if let GroupMessage::Outcome { id, outcome } = &message {
            self.client.note_response(from, *id, matches!(outcome, GroupOutcome::Applied { .. }));
        }
        let message = match message {
            GroupMessage::Query { id, .. } if id.node != from => return Err("a query in the name of another node"),
            GroupMessage::Query { id, query, is_linearizable } => {
                self.ask(Asker::Node(id), query, is_linearizable, ctx);
                return Ok(());
            }
            GroupMessage::Answer { id, answer } => {
                self.on_answer(id, answer, ctx);
                return Ok(());
            }
            GroupMessage::Outcome { id, outcome } if id.node == ctx.node && self.client.has_asked_others(id) => {
                self.on_outcome(id, outcome, ctx);
                return Ok(());
            }
            GroupMessage::ReadIndexResponse { id, index, .. } if id.node == ctx.node && self.client.has_asked_others(id) => {
                self.on_read_index(id, index, ctx);
                return Ok(());
            }
            message => message,
        };
        if self.replica.status.node.is_some() {
            self.replica.push(ReplicaInput::Message { from, message });
            return Ok(());
        }
        match message {
            GroupMessage::Outcome { id, outcome } => self.on_outcome(id, outcome, ctx),
            GroupMessage::Forward(proposal) => {
                let message = GroupMessage::Outcome { id: proposal.id, outcome: GroupOutcome::NoLeader };
                self.send_message(proposal.id.node, message, ctx);
            }
            GroupMessage::Raft(bytes) if self.is_lost && is_from_leader(&bytes) => self.leader_heard_at = Some(ctx.now.time),
            _ => {}
        }
        Ok(())
    }

    fn send_message(&self, to: NodeId, message: GroupMessage<GroupRequest, GroupOutcome>, ctx: &mut Context<'_>) {
        ctx.send(to, Channel::Ordered, Message::Group { group: self.id, message });
    }

    pub(super) fn propose(&mut self, request: RequestId, command: GroupRequest, ctx: &mut Context<'_>) {
        let bytes = command.body.len();
        if self.client.propose_sized(command, bytes, request, true, ctx).is_err() {
            self.outputs.push_back(GroupsOutput::Outcome { request, outcome: GroupOutcome::Busy });
        }
    }

    /// Starts a linearizable read, which needs a copy of the data on this node.
    pub(super) fn read(&mut self, request: RequestId, ctx: &mut Context<'_>) {
        match self.replica.status.position {
            Some(_) => self.client.read(PendingRead::Driver(request), ctx),
            None => self.outputs.push_back(GroupsOutput::Read { request, is_confirmed: false }),
        }
    }

    /// Asks about the data of the group. The answer follows once as [`GroupsOutput::Answer`].
    pub(super) fn query(&mut self, request: RequestId, query: GroupRequest, is_linearizable: bool, ctx: &mut Context<'_>) {
        if self.can_decide(ctx.settings, ctx.now.time) {
            self.ask(Asker::Driver(request), query, is_linearizable, ctx);
        } else if self.is_alone && !is_linearizable && self.replica.status.is_voter_or_learner {
            self.ask(Asker::Driver(request), query, false, ctx);
            if !std::mem::replace(&mut self.is_probing, true) {
                self.client.read(PendingRead::Probe, ctx);
            }
        } else {
            // Another voter may have newer data.
            self.client.read_patiently(PendingRead::Remote { request, query, is_linearizable }, QUERY_WAIT, ctx);
        }
    }

    /// Answers a query from the data of this node.
    fn ask(&mut self, asker: Asker, query: GroupRequest, is_linearizable: bool, ctx: &mut Context<'_>) {
        let can_answer = if is_linearizable {
            self.can_decide(ctx.settings, ctx.now.time) && self.queries.len() < MAX_UNCONFIRMED
        } else {
            self.replica.status.is_voter_or_learner
        };
        if !can_answer {
            self.answer(asker, None, ctx);
        } else if is_linearizable && !ctx.settings.has_bug(InjectedBug::UnconfirmedAnswer) {
            self.queries.push((asker, query));
            self.confirm_queries(ctx);
        } else if !self.replica.push(ReplicaInput::Query { asker, query }) {
            self.answer(asker, None, ctx);
        }
    }

    /// Whether this node can decide requests: it is a voter or learner, has contact with the leader, and is not stalled. Otherwise, it asks another voter.
    fn can_decide(&self, settings: &Settings, now: Time) -> bool {
        self.has_contact(settings, now) && !self.replica.status.is_stalled
    }

    fn has_contact(&self, settings: &Settings, now: Time) -> bool {
        self.replica.status.is_voter_or_learner && self.replica.status.time_without_leader(now) < settings.control.voter_degraded_after
    }

    /// Starts the linearizable read for all queries that wait for one.
    fn confirm_queries(&mut self, ctx: &mut Context<'_>) {
        if self.reading_queries.is_empty() && !self.queries.is_empty() {
            self.reading_queries = std::mem::take(&mut self.queries);
            self.client.read(PendingRead::Queries, ctx);
        }
    }

    fn answer(&mut self, asker: Asker, answer: Option<Bytes>, ctx: &mut Context<'_>) {
        match asker {
            Asker::Driver(request) => self.outputs.push_back(GroupsOutput::Answer { request, answer }),
            Asker::Node(id) => self.send_message(id.node, GroupMessage::Answer { id, answer }, ctx),
        }
    }

    /// Handles a voter's answer to a query of this node.
    fn on_answer(&mut self, id: ProposalId, answer: Option<Bytes>, ctx: &mut Context<'_>) {
        if !matches!(self.client.read_tag(id), Some(PendingRead::Remote { .. } | PendingRead::Repeated { .. })) {
            return;
        }
        let finished = match answer {
            Some(_) => self.client.finish_read(id, ctx),
            None => self.client.on_read_index(id, None, false, ctx),
        };
        if let Some(PendingRead::Remote { request, .. } | PendingRead::Repeated { request, .. }) = finished {
            self.outputs.push_back(GroupsOutput::Answer { request, answer });
        }
    }

    /// Handles the end of a read of this node.
    fn on_read(&mut self, read: PendingRead, is_confirmed: bool, ctx: &mut Context<'_>) {
        match read {
            PendingRead::Driver(request) => self.outputs.push_back(GroupsOutput::Read { request, is_confirmed }),
            PendingRead::Remote { request, query, is_linearizable } => {
                self.is_alone = true;
                match is_linearizable {
                    true => self.outputs.push_back(GroupsOutput::Answer { request, answer: None }),
                    false => self.ask(Asker::Driver(request), query, false, ctx),
                }
            }
            PendingRead::Repeated { request, .. } => self.outputs.push_back(GroupsOutput::Answer { request, answer: None }),
            PendingRead::Probe => self.is_probing = false,
            PendingRead::Queries => {
                for (asker, query) in std::mem::take(&mut self.reading_queries) {
                    match is_confirmed {
                        true => self.ask(asker, query, false, ctx),
                        false => self.answer(asker, None, ctx),
                    }
                }
                self.confirm_queries(ctx);
            }
        }
    }

    /// The kind and the name of the data, for messages.
    pub(super) fn title(&self) -> String {
        format!("{} {}", self.replica.status.kind, self.name)
    }

    /// Lasting problems on this node, except a lost or failed log. The leader also reports those of the data.
    pub(super) fn problems(&self, settings: &Settings, now: Time) -> Vec<String> {
        let name = self.title();
        if let Some(error) = self.error.as_ref().filter(|_| !self.is_lost && !self.awaits_log) {
            let advice =
                "correct that, and restart the daemon. If it stops again while the others work, evict this host, and let it join again";
            return vec![format!("{name} stopped on this host: {error}; {advice}")];
        }
        if let Some(error) = self.replica.status.file_failure.as_ref() {
            return vec![format!(
                "{name} keeps its new records in memory on this host, because {error}; check the disk and its free space"
            )];
        }
        if self.replica.status.is_voter_or_learner && (self.replica.status.leader.is_none() || !self.has_contact(settings, now)) {
            return vec![format!(
                "this host has no contact with a leader of {name}. If its other voters say the same, nothing can be written there: start the \
                 missing ones. Otherwise, check the network between them and this host"
            )];
        }
        if self.is_leader() { self.replica.status.problems.to_vec() } else { Vec::new() }
    }

    pub(super) fn poll_output(&mut self) -> Option<GroupsOutput> {
        self.outputs.pop_front()
    }

    /// Sends the requests that are due, and lets the replica process everything that it has got.
    pub(super) fn process(&mut self, ctx: &mut Context<'_>) {
        loop {
            let own = ctx.node;
            loop {
                let (is_voter, can_decide) = (self.replica.status.is_voter_or_learner, self.can_decide(ctx.settings, ctx.now.time));
                let members = &self.members;
                let voters = |is_unanswered: bool| {
                    let voters: Vec<NodeId> = members.keys().copied().filter(|node| *node != own).collect();
                    let asks_itself = is_voter && (voters.is_empty() || (can_decide && !is_unanswered));
                    (!asks_itself).then_some(voters)
                };
                let Some((target, request)) = self.client.next_request(voters, ctx) else { break };
                self.send(target, request, ctx);
            }
            let outputs = self.replica.process(ctx);
            let mut has_output = !outputs.is_empty();
            outputs.into_iter().for_each(|output| self.route(output, ctx));
            self.notice_panic();
            if let Some(position) = self.replica.status.position {
                for read in self.client.take_readable(position) {
                    self.on_read(read, true, ctx);
                    has_output = true;
                }
            }
            if !has_output {
                break;
            }
        }
    }

    fn send(&mut self, target: RequestTarget, request: DueRequest<GroupRequest>, ctx: &mut Context<'_>) {
        if let DueRequest::Read(id) = request
            && let Some(PendingRead::Repeated { query, .. }) = self.client.read_tag(id)
        {
            let query = query.clone();
            let voters: Vec<NodeId> = self.members.keys().copied().collect();
            let voter = ctx.rng.sample(&voters, 1).pop().unwrap_or(ctx.node);
            return self.send_message(voter, GroupMessage::Query { id, query, is_linearizable: true }, ctx);
        }
        if let DueRequest::Read(id) = request
            && let Some(PendingRead::Remote { query, is_linearizable, .. }) = self.client.read_tag(id)
        {
            let (query, is_linearizable) = (query.clone(), *is_linearizable);
            match target {
                RequestTarget::Voter(voter) => self.send_message(voter, GroupMessage::Query { id, query, is_linearizable }, ctx),
                // There is no other voter to ask. The query ends at its timeout, unless the group gets a leader.
                RequestTarget::OwnVoter if !self.can_decide(ctx.settings, ctx.now.time) => {}
                // The node has become a voter since, or has a leader again.
                RequestTarget::OwnVoter => {
                    if let Some(PendingRead::Remote { request, .. }) = self.client.finish_read(id, ctx) {
                        self.query(request, query, is_linearizable, ctx);
                    }
                }
            }
            return;
        }
        let message = match (target, request) {
            (RequestTarget::OwnVoter, DueRequest::Propose(proposal)) => {
                self.replica.push(ReplicaInput::Propose(proposal));
                return;
            }
            (RequestTarget::OwnVoter, DueRequest::Read(id)) => {
                self.replica.push(ReplicaInput::ReadIndex(id));
                return;
            }
            (RequestTarget::Voter(_), DueRequest::Propose(proposal)) => GroupMessage::Forward(proposal),
            (RequestTarget::Voter(_), DueRequest::Read(id)) => GroupMessage::ReadIndex { id },
        };
        if let RequestTarget::Voter(voter) = target {
            self.send_message(voter, message, ctx);
        }
    }

    fn route(&mut self, output: ReplicaOutput, ctx: &mut Context<'_>) {
        match output {
            ReplicaOutput::Persist { .. } if self.error.is_some() => {}
            ReplicaOutput::Persist { number, writes } => self.outputs.push_back(GroupsOutput::Persist { group: self.id, number, writes }),
            ReplicaOutput::Outcome { id, outcome } => self.on_outcome(id, outcome, ctx),
            ReplicaOutput::Invalid(from, rule) => self.outputs.push_back(GroupsOutput::Invalid { from, rule }),
            ReplicaOutput::LeaderElected => self.client.on_leader_elected(ctx.now.time),
            ReplicaOutput::EntriesForgotten => self.outputs.push_back(GroupsOutput::EntriesForgotten),
            ReplicaOutput::UnknownData(data) => self.fail(data.to_string()),
            ReplicaOutput::Answer { asker, answer } => self.answer(asker, answer, ctx),
            ReplicaOutput::Unanswered { request, query } => {
                self.client.read_patiently(PendingRead::Repeated { request, query }, QUERY_WAIT, ctx)
            }
            ReplicaOutput::ObsoleteFiles(files) => self.outputs.push_back(GroupsOutput::ObsoleteFiles { group: self.id, files }),
            ReplicaOutput::ReadIndex { id, index } => self.on_read_index(id, index, ctx),
        }
    }

    /// Handles the position that the copy of this node must reach before a read is answered.
    fn on_read_index(&mut self, id: ProposalId, index: Option<Index>, ctx: &mut Context<'_>) {
        if let Some(given_up) = self.client.on_read_index(id, index, false, ctx) {
            self.on_read(given_up, false, ctx);
        }
    }

    /// Handles the outcome of a proposal of this node. Temporary refusals are retried.
    fn on_outcome(&mut self, id: ProposalId, outcome: GroupOutcome, ctx: &mut Context<'_>) {
        let status = match outcome {
            GroupOutcome::Applied { .. }
            | GroupOutcome::TooLarge { .. }
            | GroupOutcome::Full { .. }
            | GroupOutcome::NoDiskSpace
            | GroupOutcome::Denied { .. }
            | GroupOutcome::Invalid => ProposalStatus::Final,
            GroupOutcome::NoLeader | GroupOutcome::Busy => ProposalStatus::Retry,
            GroupOutcome::Unknown => ProposalStatus::Unknown,
        };
        let Some(pending) = self.client.on_outcome(id, |_| status, ctx) else { return };
        // The refusal applies to the last attempt only. An earlier one may be in the log.
        let is_refusal = !matches!(outcome, GroupOutcome::Applied { .. } | GroupOutcome::TooLarge { .. });
        let is_unknown = is_refusal && pending.has_unanswered_attempts();
        let outcome = if is_unknown { GroupOutcome::Unknown } else { outcome };
        self.outputs.push_back(GroupsOutput::Outcome { request: pending.tag, outcome });
    }

    /// Gives up the requests whose timeout is over.
    pub(super) fn expire_requests(&mut self, ctx: &mut Context<'_>) {
        self.expire_requests_until(ctx.now.time, ctx);
    }

    /// Gives up all requests.
    pub(super) fn give_up_requests(&mut self, ctx: &mut Context<'_>) {
        for output in self.run(|replica| replica.take_outputs()).unwrap_or_default() {
            self.route(output, ctx);
        }
        self.expire_requests_until(ctx.now.time + ctx.settings.raft.proposal_timeout, ctx);
        for (asker, _) in std::mem::take(&mut self.queries) {
            self.answer(asker, None, ctx);
        }
    }

    fn expire_requests_until(&mut self, time: Time, ctx: &mut Context<'_>) {
        let (proposals, reads) = self.client.take_expired(time);
        for pending in proposals {
            let refusal = if pending.has_waited_for_others() { GroupOutcome::Busy } else { GroupOutcome::NoLeader };
            let outcome = if pending.may_be_appended() { GroupOutcome::Unknown } else { refusal };
            self.outputs.push_back(GroupsOutput::Outcome { request: pending.tag, outcome });
        }
        for read in reads {
            self.on_read(read, false, ctx);
        }
    }
}

#[cfg(test)]
mod tests {
    use super::*;
    use crate::fixture::{TestContext, id};
    use crate::groups::Groups;
    use crate::regions::Region;

    #[test]
    fn the_requests_to_a_region_that_returns_have_new_ids() {
        let (mut groups, mut test, region) = (Groups::new(Vec::new()), TestContext::new(1), GroupId(100));
        let mut first_id = || {
            groups.update_region(region, || Region::group(region, "eu"), &BTreeSet::from([id(2)]), &BTreeSet::new());
            groups.propose(RequestId(1), region, Vec::new().into(), &mut test.ctx());
            groups.process(&mut test.ctx());
            groups.remove_region(region, &mut test.ctx());
            match test.sent().remove(0).message {
                Message::Group { message: GroupMessage::Forward(proposal), .. } => proposal.id,
                other => panic!("{other:?}"),
            }
        };
        assert_ne!(first_id(), first_id());
    }

    #[test]
    fn a_voter_without_a_leader_and_without_others_to_ask_gives_a_query_up() {
        let (mut group, mut test) = (Group::new(Region::group(GroupId(1), "global")), TestContext::new(1));
        group.bootstrap(id(1), &BTreeSet::from([id(1), id(2)]), 1, &mut test.ctx());
        group.set_members(&OrdMap::unit(id(1), VotingStatus::Voter));
        test.now.time = test.now.time + test.settings.control.voter_degraded_after;
        group.query(RequestId(1), Vec::new().into(), true, &mut test.ctx());
        group.process(&mut test.ctx());
        test.now.time = test.now.time + test.settings.raft.proposal_timeout;
        group.expire_requests(&mut test.ctx());
        assert!(group.outputs.iter().any(|output| matches!(output, GroupsOutput::Answer { request: RequestId(1), answer: None })));
    }
}
