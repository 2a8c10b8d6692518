//! Requests of clients to a region, and what its checkers learn from the voters.

use std::borrow::Cow;
use std::collections::BTreeSet;
use std::time::Duration;

use hivemind_core::groups::GroupStatus;
use hivemind_core::ids::{Index, NodeId, RequestId};
use hivemind_core::machine::{MachineInput, Reply};
use hivemind_core::regions::{ConsumerStatus, GLOBAL, RegionState, Revision, StreamName, Subject};
use hivemind_core::time::Time;
use hivemind_core::wire::event::VotingStatus;
use hivemind_core::wire::region::RegionName;
use hivemind_core::{AppliedState, applied_state};
use hivemind_records::{Query, wire};

use super::{RequestPurpose, World};
use crate::checkers::{
    CheckContext, ConsumerChecker, RecordHistory, RegionChecker, RegionReply, RegionRequest,
    Replicas, Violation, ask_region, content_of,
};
use crate::network::Slot;
use crate::node::SimNode;

/// After this many further commands, every voter has stored that a change of the region's voters is
/// committed.
const COMMANDS_UNTIL_STORED: u64 = 4;

/// The voters of the region.
#[derive(Debug, Default)]
pub(super) struct RegionVoters {
    voters: BTreeSet<NodeId>,
    /// The number of applied commands when they were first seen.
    since: Index,
}

impl RegionVoters {
    pub(super) fn observe(&mut self, voters: BTreeSet<NodeId>, applied: Index) {
        if self.voters != voters {
            *self = RegionVoters {
                voters,
                since: applied,
            };
        }
    }
}

impl World {
    /// Sends a client's request for the region to a node. `None` if no process runs there, or if it
    /// is paused.
    ///
    /// # Errors
    /// A violation that a checker found.
    pub fn send_region_request(
        &mut self,
        slot: Slot,
        request: RegionRequest,
    ) -> Result<Option<RequestId>, Violation> {
        let node = &self.nodes[slot.index()];
        if node.process.is_none() || node.delay.stalled_until(self.now).is_some() {
            return Ok(None);
        }
        self.checkers.regions.request_sent(
            RequestId(self.next_request),
            (slot, self.now),
            request.clone(),
        );
        self.send_unchecked_request(slot, request)
    }

    /// Like [`World::send_region_request`], but no checker gets the reply.
    ///
    /// # Errors
    /// A violation that a checker found.
    pub fn send_unchecked_request(
        &mut self,
        slot: Slot,
        request: RegionRequest,
    ) -> Result<Option<RequestId>, Violation> {
        let group = self.region;
        self.send_request(slot, RequestPurpose::UseRegion, |id| match request {
            RegionRequest::Change(operation) => MachineInput::ProposeToGroup {
                request: id,
                group,
                command: wire::encode_operation(&operation).into(),
            },
            RegionRequest::Ask {
                query,
                is_linearizable,
            } => MachineInput::QueryGroup {
                request: id,
                group,
                query: wire::encode_query(&query).into(),
                is_linearizable,
            },
        })
    }

    /// Sends a query that needs no quorum. No checker gets the response.
    ///
    /// # Errors
    /// A violation that a checker found.
    pub fn send_unchecked_query(
        &mut self,
        slot: Slot,
        query: &Query,
    ) -> Result<Option<RequestId>, Violation> {
        let group = self.region;
        let query = wire::encode_query(query).into();
        self.send_request(slot, RequestPurpose::UseRegion, |request| {
            MachineInput::QueryGroup {
                request,
                group,
                query,
                is_linearizable: false,
            }
        })
    }

    /// Lets clients use this region instead of `global`. Returns `false` if it has not started.
    pub fn use_region(&mut self, name: &RegionName) -> bool {
        let found = self
            .cluster_state()
            .and_then(|state| state.region(name))
            .filter(|(_, region)| region.has_started);
        let Some((group, _)) = found else {
            return false;
        };
        self.region = group;
        (self.checkers.regions, self.region_voters) = Default::default();
        true
    }

    /// Returns the members that should be the voters of the region.
    pub fn wanted_region_voters(&self) -> Option<BTreeSet<NodeId>> {
        let cluster_state = self.cluster_state()?;
        if self.region == GLOBAL {
            let voters = cluster_state
                .raft_members()
                .iter()
                .filter(|(_, status)| **status == VotingStatus::Voter);
            return Some(voters.map(|(node, _)| *node).collect());
        }
        cluster_state
            .regions()
            .get(&self.region)
            .map(|region| region.voters.clone())
    }

    /// Returns the state of the region's Raft group on a node.
    pub fn region_status(&self, node: &SimNode) -> Option<GroupStatus> {
        node.process
            .as_ref()?
            .machine
            .groups()
            .find(|status| status.group == self.region)
    }

    /// Returns the position and the voters that belong to [`World::observed_region`].
    pub fn applied_region_state(&self, slot: Slot) -> Option<AppliedState> {
        applied_state(
            &self.nodes[slot.index()].process.as_ref()?.machine,
            self.region,
        )
    }

    /// Returns the committed records of the region.
    pub fn region_records(&self) -> &RecordHistory {
        &self.checkers.regions.history
    }

    /// A majority has forgotten acknowledged records. The history begins anew with the next voter
    /// that runs.
    pub fn forget_region_records(&mut self) {
        self.checkers.regions = RegionChecker::default();
    }

    /// Returns the checker of the consumer that simulated readers share.
    pub fn consumer_checker(&mut self) -> &mut ConsumerChecker {
        &mut self.checkers.regions.consumers
    }

    /// Returns the number of replies of the region that were checked.
    pub fn checked_region_replies(&self) -> u64 {
        self.checkers.regions.checked()
    }

    /// Checks a record that a reader of a consumer got, and returns its subject.
    ///
    /// # Errors
    /// A violation of S9.
    pub fn check_delivery(
        &mut self,
        reader: u64,
        stream: &StreamName,
        revision: Revision,
        asked_at: Time,
        timeout: Duration,
    ) -> Result<Subject, Violation> {
        let regions = &mut self.checkers.regions;
        let at = CheckContext {
            slot: self.last_active,
            name: &self.nodes[self.last_active.index()].name,
            time: self.now,
        };
        let record = regions.history.record_at(stream, revision).cloned();
        let subject = record.map_or_else(
            || Subject::new("removed").expect("valid"),
            |record| record.subject.clone(),
        );
        regions
            .consumers
            .record_received(at, reader, (revision, &subject), asked_at, timeout)?;
        Ok(subject)
    }

    /// Returns the node with the most recent replica of the region.
    pub fn region_copy(&self) -> Option<(Slot, Cow<'_, RegionState>)> {
        let nodes = self.nodes.iter().filter(|node| self.is_in_generation(node));
        let (_, slot) = nodes
            .filter_map(|node| Some((self.region_status(node)?.applied?, node.slot)))
            .max()?;
        Some((slot, self.observed_region(slot)?))
    }

    /// Returns the node that leads the region.
    pub fn region_leader(&self) -> Option<Slot> {
        let leading = self.nodes.iter().filter_map(|node| {
            let machine = &node.process.as_ref()?.machine;
            let status = machine
                .groups()
                .find(|status| status.group == self.region)?;
            (status.leader == Some(machine.status().node)).then_some((status.applied, node.slot))
        });
        leading.max().map(|(_, slot)| slot)
    }

    /// Returns whether the replica of a voter is the same as the most recent one.
    pub fn has_latest_region(&self, node: &SimNode) -> bool {
        let own = self
            .observed_region(node.slot)
            .map(|region| content_of(&region));
        own == self.region_copy().map(|(_, region)| content_of(&region))
    }

    /// Whether a node follows the current generation of the cluster.
    fn is_in_generation(&self, node: &SimNode) -> bool {
        node.view()
            .is_some_and(|view| view.cluster_state.epoch().generation == self.generation)
    }

    /// Returns the state of a consumer according to the most recent replica of the region.
    pub fn consumer_status(
        &self,
        stream: &StreamName,
        consumer: &StreamName,
    ) -> Option<ConsumerStatus> {
        let (_, region) = self.region_copy()?;
        match ask_region(
            &region,
            &Query::Consumers {
                stream: stream.clone(),
            },
        )
        .ok()?
        {
            RegionReply::Accepted(hivemind_records::Reply::Consumers(consumers)) => consumers
                .into_iter()
                .find(|status| status.name == *consumer),
            _ => None,
        }
    }

    /// Checks the position of a consumer that reads a whole stream.
    ///
    /// # Errors
    /// A violation of S9.
    pub fn check_consumer(
        &mut self,
        stream: &StreamName,
        consumer: &StreamName,
    ) -> Result<(), Violation> {
        let Some(status) = self.consumer_status(stream, consumer) else {
            return Ok(());
        };
        let mut checker = std::mem::take(&mut self.checkers.regions.consumers);
        let Some((slot, region)) = self.region_copy() else {
            return Ok(());
        };
        let failed = match ask_region(
            &region,
            &Query::FailedRecords {
                stream: stream.clone(),
                consumer: consumer.clone(),
            },
        ) {
            Ok(RegionReply::Accepted(hivemind_records::Reply::FailedRecords(failed))) => failed,
            // The check waits for the repair.
            _ => {
                self.checkers.regions.consumers = checker;
                return Ok(());
            }
        };
        let exists = |revision| {
            let query = Query::Exact {
                stream: stream.clone(),
                revisions: vec![revision],
            };
            match ask_region(&region, &query) {
                Ok(RegionReply::Accepted(hivemind_records::Reply::Page(page))) => {
                    !page.records.is_empty()
                }
                _ => false,
            }
        };
        let checked = checker.check_floor(
            self.context(slot),
            (&status, &failed),
            (self.region_records(), stream),
            exists,
        );
        self.checkers.regions.consumers = checker;
        checked
    }

    /// Passes a reply to the checkers of the region, unless a former generation responded.
    pub(super) fn check_region_reply(
        &mut self,
        slot: Slot,
        request: RequestId,
        reply: &Reply,
    ) -> Result<(), Violation> {
        let node = &self.nodes[slot.index()];
        if !self.is_in_generation(node) {
            return Ok(());
        }
        let at = CheckContext {
            slot,
            name: &node.name,
            time: self.now,
        };
        self.checkers.regions.reply_received(at, request, reply)
    }

    /// Records what a voter has applied, with the number of voters that have each new record on
    /// disk.
    ///
    /// # Errors
    /// A violation of S9.
    pub(super) fn record_region(&mut self, slot: Slot) -> Result<(), Violation> {
        let node = &self.nodes[slot.index()];
        let region = node
            .process
            .as_ref()
            .and_then(|process| process.machine.group_data::<RegionState>(self.region));
        let Some(region) = region.filter(|region| {
            region.revision() > self.checkers.regions.history.last() && self.is_in_generation(node)
        }) else {
            return Ok(());
        };
        let Some((voters, applied)) = self.region_voters() else {
            return Ok(());
        };
        // The worker may have applied a change of the voters that no status shows yet.
        let state = self.applied_region_state(slot).expect("it has a copy");
        let log_of = |voter: &NodeId| {
            let slot = self
                .slots_by_key
                .get(&self.checkers.history.key_of(*voter)?)?;
            self.nodes[slot.index()].acknowledged_log(*voter, self.region)
        };
        let logs: Vec<_> = state.voters.iter().map(log_of).collect();
        let at = CheckContext {
            slot,
            name: &node.name,
            time: self.now,
        };
        self.checkers.regions.voter_applied(
            at,
            &self.shared.observe(region, &node.disk),
            |body| Replicas::of(&logs, body),
        )?;
        self.region_voters.observe(voters, applied);
        Ok(())
    }

    /// Returns the voters of the region, and the number of commands that the most recent replica
    /// has applied.
    pub fn region_voters(&self) -> Option<(BTreeSet<NodeId>, Index)> {
        let statuses = self
            .nodes
            .iter()
            .filter_map(|node| self.region_status(node));
        let statuses = statuses.filter_map(|status| Some((status.applied?, status.voters)));
        statuses
            .max_by_key(|(applied, _)| *applied)
            .map(|(applied, voters)| (voters, applied))
    }

    /// Returns whether the region has the voters that it should have, and every one of them has
    /// stored that.
    pub fn is_region_stable(&self) -> bool {
        let Some(cluster_state) = self.cluster_state() else {
            return false;
        };
        let Some((voters, applied)) = self.region_voters() else {
            return !self.shared.has_region;
        };
        let members: BTreeSet<NodeId> = match cluster_state.regions().get(&self.region) {
            Some(region) => region.members().collect(),
            None => cluster_state.raft_members().keys().copied().collect(),
        };
        let known = &self.region_voters;
        voters == members
            && voters == known.voters
            && applied.0 >= known.since.0 + COMMANDS_UNTIL_STORED
    }
}
