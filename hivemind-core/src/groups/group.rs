//! One group on this node: its replica of the data, if the node is a voter or learner, and the
//! requests of this node.

use std::collections::{BTreeSet, VecDeque};

use hivemind_membership::context::Context;
use hivemind_membership::protocol::message::GroupMessage;
use hivemind_membership::storage::RecoveredRaftLog;
use hivemind_raft::message_validation::is_from_leader;
use hivemind_raft::{GroupPanic, LogLoss, RecoverError, way_out};
use hivemind_records::GLOBAL;
use hivemind_types::{ProblemSubject, Symptom};
use imbl::{OrdMap, OrdSet};

use super::channel::Incoming;
use super::replica::worker::LentReplica;
use super::replica::{Replica, ReplicaInput, ReplicaOutput};
use super::requests::{GroupParts, Requests};
use super::silent_hosts::SilentHosts;
use super::{AccessRules, GroupsOutput, InstalledGroup};
use crate::error::UnknownData;
use crate::ids::{GroupId, NodeId};
use crate::injected_bug::InjectedBug;
use crate::problem::ProblemKind;
use crate::settings::Settings;
use crate::time::{Now, Time};
use crate::view::View;
use crate::wire::event::VotingStatus;

/// The maximum number of current and former voters to remember.
const MAX_KNOWN_VOTERS: usize = 256;

/// Why a group has stopped on this node.
pub(super) struct Failure {
    pub(super) kind: FailureKind,
    /// The cause, for operators.
    pub(super) error: String,
    pub(super) panic: Option<GroupPanic>,
}

#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub(super) enum FailureKind {
    /// The log may be intact. The group continues when the driver has opened it again.
    AwaitsLog,
    /// The node has forgotten its votes and entries, so it continues only under a new id.
    LogLost {
        /// When a leader last sent a message to the lost copy.
        leader_heard_at: Option<Time>,
    },
    /// Any other cause. The group continues at the next start of the node.
    Stopped,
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
    pub(super) requests: Requests,
    /// Set if the replica has stopped on this node. Requests then go to the other voters.
    pub(super) failure: Option<Failure>,
    /// Only while this node leads.
    silent_hosts: Option<SilentHosts>,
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
            requests: Requests::default(),
            failure: None,
            silent_hosts: None,
            outputs: VecDeque::new(),
        }
    }

    /// Numbers the requests of this node from `last_number` on.
    pub(super) fn with_requests_after(self, last_number: u64) -> Self {
        Group {
            requests: Requests::after(last_number),
            ..self
        }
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

    pub(super) fn watch_site(&mut self, view: &View, settings: &Settings, now: Now) {
        if self.is_leader() {
            let silent_hosts = self.silent_hosts.get_or_insert_default();
            silent_hosts.update(view, settings, now);
            self.replica
                .access_rules
                .set_silent_hosts(silent_hosts.overdue());
        } else if self.silent_hosts.take().is_some() {
            self.replica.access_rules.set_silent_hosts(OrdSet::new());
        }
    }

    /// Whether a node should have been a voter or learner of the group at any time since this node
    /// started.
    pub(super) fn is_known_voter(&self, node: NodeId) -> bool {
        self.known_voters.contains(&node)
    }

    pub(super) fn is_leader(&self) -> bool {
        self.replica.status.leader.is_some()
            && self.replica.status.leader == self.replica.status.node
    }

    /// The voters, if they are the wanted ones, no change is going on, and the votes of former ones
    /// are not needed any more.
    pub(super) fn settled_voters(&self) -> Option<BTreeSet<NodeId>> {
        let configuration = self.replica.status.configuration.as_ref()?;
        let wanted = self
            .members
            .iter()
            .filter(|(_, status)| **status == VotingStatus::Voter)
            .map(|(&node, _)| node);
        let is_settled = configuration.outgoing.is_empty()
            && configuration.learners.is_empty()
            && configuration.incoming.iter().copied().eq(wanted)
            && self.replica.status.needed_voters().as_ref() == Some(&configuration.incoming);
        is_settled.then(|| configuration.incoming.clone())
    }

    /// The nodes that can become voters at any moment: the learners, and the wanted voters. A
    /// promotion may be in the log already.
    pub(super) fn coming_voters(&self) -> impl Iterator<Item = NodeId> {
        let learners = self
            .replica
            .status
            .configuration
            .iter()
            .flat_map(|configuration| &configuration.learners);
        let wanted = self
            .members
            .iter()
            .filter(|(_, status)| **status == VotingStatus::Voter)
            .map(|(node, _)| node);
        learners.chain(wanted).copied()
    }

    pub(super) fn stop(&mut self) {
        self.replica.stop();
        self.notice_panic();
        self.outputs
            .retain(|output| !matches!(output, GroupsOutput::Persist { .. }));
    }

    /// Stops the replica until the next start of the node. A group that has failed before keeps its
    /// way to continue.
    pub(super) fn fail(&mut self, error: String) {
        self.fail_as(self.failure_kind().unwrap_or(FailureKind::Stopped), error);
    }

    pub(super) fn fail_as(&mut self, kind: FailureKind, error: String) {
        self.stop();
        self.failure = Some(Failure {
            kind,
            error,
            panic: None,
        });
    }

    pub(super) fn failure_kind(&self) -> Option<FailureKind> {
        self.failure.as_ref().map(|failure| failure.kind)
    }

    /// Whether the node has no log, and has never heard a leader.
    pub(super) fn is_unused(&self) -> bool {
        self.failure.is_none() && self.replica.status.term == 0
    }

    pub(super) fn is_lost(&self) -> bool {
        matches!(self.failure_kind(), Some(FailureKind::LogLost { .. }))
    }

    pub(super) fn awaits_log(&self) -> bool {
        self.failure_kind() == Some(FailureKind::AwaitsLog)
    }

    pub(super) fn has_stopped_with_log(&self) -> bool {
        self.failure.is_some() && !self.is_lost()
    }

    /// Stops the replica, and forgets why it could not run. Its log is being removed.
    pub(super) fn reset(&mut self) {
        self.stop();
        self.failure = None;
    }

    /// The node took part in the group under its id, but has no log. It must not act as if it had
    /// promised nothing. `unreadable`: why the log cannot be read now, although it may be intact.
    pub(super) fn start_without_log(
        &mut self,
        node: NodeId,
        unreadable: Option<String>,
        seed: u64,
        ctx: &mut Context<'_>,
    ) {
        if ctx.settings.has_bug(InjectedBug::LostCopyStartsEmpty) {
            let founders = self.members.keys().copied().chain([node]).collect();
            return self.bootstrap(node, &founders, seed, ctx);
        }
        match unreadable {
            Some(error) => self.fail_as(FailureKind::AwaitsLog, error),
            None => self.give_up_log(),
        }
    }

    fn give_up_log(&mut self) {
        self.fail_as(
            FailureKind::LogLost {
                leader_heard_at: None,
            },
            "its log on this node is damaged or missing".into(),
        );
    }

    /// The problem of a voter that waits for the entries that its disk has lost.
    pub(super) fn loss_problem(&self) -> Option<String> {
        self.replica.status.loss?;
        let name = &self.name;
        let command = if self.id.is_created_region() {
            format!("hivemind region recover {name}")
        } else {
            "hivemind recover".to_owned()
        };
        Some(LogLoss::problem(&self.title(), &command))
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
            let kind = self.failure_kind().unwrap_or(FailureKind::Stopped);
            self.stop();
            self.failure = Some(Failure {
                kind,
                error: panic.cause(),
                panic: Some(panic),
            });
        }
    }

    pub(super) fn bootstrap(
        &mut self,
        node: NodeId,
        voters: &BTreeSet<NodeId>,
        seed: u64,
        ctx: &mut Context<'_>,
    ) {
        self.run(|replica| replica.bootstrap(node, voters, seed, ctx));
    }

    pub(super) fn start_learner(&mut self, node: NodeId, seed: u64, ctx: &mut Context<'_>) {
        self.run(|replica| replica.start_learner(node, seed, ctx));
    }

    pub(super) fn recover(
        &mut self,
        node: NodeId,
        log: &RecoveredRaftLog,
        seed: u64,
        ctx: &mut Context<'_>,
    ) {
        match self.run(|replica| replica.recover(node, log, seed, ctx)) {
            Some(Err(RecoverError::Unknown(data))) => self.fail_at(data),
            Some(Err(error)) => self.fail(error.to_string()),
            Some(Ok(())) | None => {}
        }
    }

    fn fail_at(&mut self, data: UnknownData) {
        match self.id.is_state_machine() {
            true => {
                self.fail("it has a later version than this program supports, so this host needs the newer program".to_owned())
            }
            false => self.fail(RecoverError::Unknown(data).to_string()),
        }
    }

    pub(super) fn log_as_sole_voter(
        &mut self,
        generation: u16,
        steps: u16,
        ctx: &Context<'_>,
    ) -> Option<RecoveredRaftLog> {
        // Its worker may have failed just now.
        self.run(|_| ());
        if self.is_lost() {
            self.reset();
        }
        // The log of a replica that has stopped may be intact.
        if self.failure.is_some() {
            return None;
        }
        self.run(|replica| replica.log_as_sole_voter(generation, steps, ctx))?
            .map_err(|error| self.fail(error.to_string()))
            .ok()
    }

    /// Handles a message of a node that may send it.
    ///
    /// # Errors
    /// The rule that the sender violated.
    pub(super) fn handle_message(
        &mut self,
        from: NodeId,
        message: Incoming,
        ctx: &mut Context<'_>,
    ) -> Result<(), &'static str> {
        if self.requests.is_alone && self.members.contains_key(&from) {
            self.requests.is_alone = false;
        }
        let incoming = message.checked()?;
        let Some(message) =
            self.serve(|requests, parts| requests.handle_message(from, incoming, parts, ctx))?
        else {
            return Ok(());
        };
        // Until the others have a leader, the rest of such a log may be the best copy for a
        // recovery.
        if self.replica.status.loss.is_some_and(LogLoss::is_unbounded)
            && matches!(&message, GroupMessage::Raft(bytes) if is_from_leader(bytes))
        {
            self.give_up_log();
        }
        if let Some(Failure {
            kind: FailureKind::LogLost { leader_heard_at },
            ..
        }) = &mut self.failure
            && matches!(&message, GroupMessage::Raft(bytes) if is_from_leader(bytes))
        {
            *leader_heard_at = Some(ctx.now.time);
        } else {
            self.replica.push(ReplicaInput::Message { from, message });
        }
        Ok(())
    }

    /// Calls the requests with the other parts of the group.
    pub(super) fn serve<T>(
        &mut self,
        call: impl FnOnce(&mut Requests, &mut GroupParts<'_>) -> T,
    ) -> T {
        let mut parts = GroupParts {
            group: self.id,
            members: &self.members,
            replica: &mut self.replica,
            outputs: &mut self.outputs,
        };
        call(&mut self.requests, &mut parts)
    }

    /// The kind and the name of the data, for messages.
    pub(super) fn title(&self) -> String {
        format!("{} {}", self.replica.status.kind, self.name)
    }

    /// Names the entry of a panic, and the way out. `None` unless this is a region, and an entry is
    /// at fault.
    pub(super) fn describe_entry_panic(&self, panic: &GroupPanic) -> Option<String> {
        if self.id != GLOBAL && !self.id.is_created_region() {
            return None;
        }
        let index = panic.entry?;
        if self.id.is_state_machine() {
            return Some(format!(
                "{} stopped on this host at entry {index}; start a version of its program that can apply it. Its data stays. It panicked: {}",
                self.title(),
                panic.message
            ));
        }
        // A long problem is cut, so the message comes last.
        Some(format!(
            "{} has panicked at entry {index} on this host; {}. If the others work, evict this host, and let it join again. Report this bug: {}",
            self.title(),
            way_out(&self.name, index),
            panic.message
        ))
    }

    /// Lasting problems on this node, except a lost or failed log. The leader also reports those of
    /// the data.
    pub(super) fn problems(&self, settings: &Settings, now: Time) -> Vec<Symptom> {
        let name = self.title();
        let of_host = |what: &str, message: String| {
            vec![Symptom::new(
                ProblemKind::Region,
                &format!("{what}/{}", self.name),
                message,
            )]
        };
        let region = || ProblemSubject::Region(self.name.clone());
        if let Some(Failure {
            kind: FailureKind::Stopped,
            error,
            panic,
        }) = &self.failure
        {
            if let Some(problem) = panic
                .as_ref()
                .and_then(|panic| self.describe_entry_panic(panic))
            {
                return of_host("stopped", problem);
            }
            let advice = "correct that, and restart the daemon. If it stops again while the others work, evict this host, and let it join again";
            return of_host(
                "stopped",
                format!("{name} stopped on this host: {error}; {advice}"),
            );
        }
        if let Some(error) = self.replica.status.file_failure.as_ref() {
            let message = format!(
                "{name} keeps its new records in memory on this host, because {error}; check the disk and its free space"
            );
            return of_host("unsaved-records", message);
        }
        if self.replica.status.is_voter_or_learner
            && (self.replica.status.leader.is_none()
                || !self.replica.status.has_contact(settings, now))
        {
            let message = format!(
                "this host has no contact with a leader of {name}. If its other voters say the same, nothing can be written there: start the \
                 missing ones, and repair those on which it has stopped. Otherwise, check the network between them and this host"
            );
            return vec![Symptom::new(ProblemKind::Region, "no-leader", message).about(region())];
        }
        if !self.is_leader() {
            return Vec::new();
        }
        self.replica
            .status
            .problems
            .iter()
            .map(|symptom| symptom.clone().about(region()))
            .collect()
    }

    pub(super) fn poll_output(&mut self) -> Option<GroupsOutput> {
        self.outputs.pop_front()
    }

    /// Sends the requests that are due, and lets the replica process everything that it has got.
    pub(super) fn process(&mut self, ctx: &mut Context<'_>) {
        self.serve(|requests, parts| requests.send_due(parts, ctx));
        loop {
            let outputs = self.replica.process(ctx);
            let has_output = !outputs.is_empty();
            outputs
                .into_iter()
                .for_each(|output| self.route(output, ctx));
            self.notice_panic();
            let has_confirmed =
                self.serve(|requests, parts| requests.finish_confirmations(parts, ctx));
            if !has_output && !has_confirmed {
                return;
            }
            self.serve(|requests, parts| requests.send_due(parts, ctx));
            if !self.replica.has_work() {
                return;
            }
        }
    }

    fn route(&mut self, output: ReplicaOutput, ctx: &mut Context<'_>) {
        match output {
            ReplicaOutput::Persist { .. } if self.failure.is_some() => {}
            ReplicaOutput::Persist { number, writes } => {
                self.outputs.push_back(GroupsOutput::Persist {
                    group: self.id,
                    number,
                    writes,
                })
            }
            ReplicaOutput::Outcome { id, outcome } => {
                self.serve(|requests, parts| requests.on_outcome(ctx.node, id, outcome, parts, ctx))
            }
            ReplicaOutput::Status {
                number,
                status,
                lane,
            } => self
                .serve(|requests, parts| requests.on_own_status(number, status, lane, parts, ctx)),
            ReplicaOutput::Invalid(from, rule) => {
                self.outputs.push_back(GroupsOutput::Invalid { from, rule })
            }
            ReplicaOutput::LeaderElected => {
                self.serve(|requests, parts| requests.on_leader_elected(parts, ctx))
            }
            ReplicaOutput::EntriesForgotten => {
                self.outputs.push_back(GroupsOutput::EntriesForgotten)
            }
            ReplicaOutput::OtherHistory => self.outputs.push_back(GroupsOutput::OtherHistory),
            ReplicaOutput::Job(job) => self.replica.start_job(job),
            ReplicaOutput::Failed(error) => self.fail(error),
            ReplicaOutput::UnknownData(data) => self.fail_at(data),
            ReplicaOutput::Answer { requester, answer } => {
                self.serve(|requests, parts| requests.answer(requester, answer, parts, ctx))
            }
            ReplicaOutput::Unanswered { request, query } => {
                self.requests.ask_others(request, query, ctx)
            }
            ReplicaOutput::Differs(end, data) => self.outputs.push_back(GroupsOutput::Differs {
                group: self.id,
                end,
                data,
            }),
            ReplicaOutput::ObsoleteFiles(files) => {
                self.outputs.push_back(GroupsOutput::ObsoleteFiles {
                    group: self.id,
                    files,
                })
            }
            ReplicaOutput::ReadIndex { id, index } => {
                self.serve(|requests, parts| requests.on_read_index(id, index, parts, ctx))
            }
        }
    }

    /// Gives up all requests.
    pub(super) fn give_up_requests(&mut self, ctx: &mut Context<'_>) {
        for output in self
            .run(|replica| replica.take_outputs())
            .unwrap_or_default()
        {
            self.route(output, ctx);
        }
        self.serve(|requests, parts| requests.give_up(parts, ctx));
    }
}

#[cfg(test)]
mod tests {
    use hivemind_membership::fixture::{TestContext, id};
    use hivemind_membership::protocol::node_message::NodeMessage;

    use hivemind_membership::protocol::node_message::channel::Request;

    use super::*;
    use crate::groups::channel::Query;
    use crate::groups::{Call, Groups};
    use crate::ids::RequestId;
    use crate::regions::new_group;

    #[test]
    fn the_requests_to_a_region_that_returns_have_new_ids() {
        let mut groups = Groups::new(Vec::new());
        let mut test = TestContext::new(1);
        let region = GroupId(100);
        let mut first_id = || {
            groups.regions_mut().install(new_group(region, "eu"));
            groups
                .regions_mut()
                .set_voters(region, &BTreeSet::from([id(2)]), &BTreeSet::new());
            groups.propose(
                Call {
                    request: RequestId(1),
                    has_extended_timeout: false,
                },
                region,
                Vec::new().into(),
                &test.ctx(),
            );
            groups.process(&mut test.ctx());
            groups.regions_mut().remove(region, &mut test.ctx());
            match test.take_transmits().remove(0).message {
                NodeMessage::Request {
                    request: Request::Batch { number, batch },
                    ..
                } => (number, batch),
                other => panic!("{other:?}"),
            }
        };
        assert_ne!(first_id(), first_id());
    }

    #[test]
    fn a_panic_of_a_replica_can_be_told_from_another_failure() {
        let mut groups = Groups::new(vec![new_group(GroupId(1), "a"), new_group(GroupId(2), "b")]);
        groups.handle_failure(GroupId(1), "another cause".into());
        assert_eq!(groups.failures().panic(), None);
        groups
            .groups
            .get_mut(&GroupId(2))
            .unwrap()
            .run::<()>(|_| panic!("a broken invariant"));
        assert!(groups.failures().panic().is_some());
    }

    #[test]
    fn a_query_that_waits_for_a_replica_goes_to_another_voter_when_that_stalls() {
        let mut group = Group::new(new_group(GroupId(1), "global"));
        let mut test = TestContext::new(1);
        group.bootstrap(id(1), &BTreeSet::from([id(1), id(2)]), 1, &mut test.ctx());
        group.set_members(
            &OrdMap::unit(id(1), VotingStatus::Voter).update(id(2), VotingStatus::Voter),
        );
        let query = Query {
            request: Vec::new().into(),
            is_linearizable: true,
        };
        group.serve(|requests, parts| requests.query(RequestId(1), query, parts, &mut test.ctx()));
        for is_stalled in [false, true] {
            group.replica.status.is_stalled = is_stalled;
            group.serve(|requests, parts| requests.send_due(parts, &mut test.ctx()));
            let has_asked = test.take_transmits().iter().any(|sent| {
                matches!(
                    sent.message,
                    NodeMessage::Request {
                        request: Request::Queries(_),
                        ..
                    }
                )
            });
            assert_eq!(has_asked, is_stalled);
        }
    }

    #[test]
    fn a_voter_without_a_leader_and_without_others_to_ask_gives_a_query_up() {
        let mut group = Group::new(new_group(GroupId(1), "global"));
        let mut test = TestContext::new(1);
        group.bootstrap(id(1), &BTreeSet::from([id(1), id(2)]), 1, &mut test.ctx());
        group.set_members(&OrdMap::unit(id(1), VotingStatus::Voter));
        test.now.time = test.now.time + test.settings.control.voter_degraded_after;
        let query = Query {
            request: Vec::new().into(),
            is_linearizable: true,
        };
        group.serve(|requests, parts| requests.query(RequestId(1), query, parts, &mut test.ctx()));
        group.process(&mut test.ctx());
        test.now.time = test.now.time + test.settings.raft.proposal_timeout;
        group.process(&mut test.ctx());
        assert!(group.outputs.iter().any(|output| matches!(
            output,
            GroupsOutput::Answer {
                request: RequestId(1),
                answer: None
            }
        )));
    }
}
