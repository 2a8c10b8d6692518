//! The replicated state as the state machine of the control plane's Raft group.

use hivemind_raft::{Configuration, LocalStorage, NoCatchUp, StateMachine, VotingChange};
use hivemind_types::bounded_map::BoundedMap;
use hivemind_types::error::SnapshotError;
use hivemind_types::ids::{GroupId, Index, NodeId, ProposalId};
use hivemind_types::keys::Keys;
use hivemind_types::time::Timestamp;
use hivemind_types::wire::command::{Outcome, Proposal};
use hivemind_types::wire::control_operation::ControlOperation;
use hivemind_types::wire::event::{Event, LogEvent};
use hivemind_types::{EffectHash, ReadError};

use super::state_encoder::StateEncoder;
use super::{ReplicatedState, snapshot_format};
use crate::context::Context;
use crate::protocol::frame::Channel;
use crate::protocol::message::GroupMessage;
use crate::protocol::node_message::NodeMessage;

impl ReplicatedState {
    /// See [`StateMachine::apply`]. This state has no files, so it cannot fail.
    pub(crate) fn apply(
        &mut self,
        proposal: &Proposal<ControlOperation>,
        keys: &dyn Keys,
    ) -> (Vec<LogEvent>, Outcome) {
        if self.apply_converted(proposal, keys) {
            return (Vec::new(), Outcome::OutcomeUnknown);
        }
        if let Some(known) = self.recent_outcomes.get(&proposal.id) {
            return (Vec::new(), known.clone());
        }
        self.log_time = self.log_time.max(proposal.time);
        let tokens_before = self.admission.tokens.clone();
        let (events, outcome) = match self.decide(&proposal.command, keys) {
            Ok(decided) => {
                let events = decided
                    .map(|decided| self.commit_decided(decided))
                    .unwrap_or_default();
                (
                    events,
                    Outcome::Committed {
                        position: self.cluster_state.position(),
                    },
                )
            }
            Err(refusal) => (Vec::new(), Outcome::Refused(refusal)),
        };
        if self.cluster_state.has_rules_of_0_1_3() {
            self.admission.note_ended_tokens(&tokens_before);
        }
        self.recent_outcomes.insert(proposal.id, outcome.clone());
        (events, outcome)
    }
}

impl LocalStorage for ReplicatedState {
    type CatchUp = NoCatchUp;
}

impl StateMachine for ReplicatedState {
    type Command = ControlOperation;
    type Outcome = Outcome;
    type Event = LogEvent;
    type Encoder = StateEncoder;
    type Message = NodeMessage;
    type Context<'a> = Context<'a>;

    /// The event log lists them.
    const HAS_OBSERVED_MEMBERS: bool = true;
    const MAX_PROPOSAL_BYTES: usize = 64 << 10;
    const MAX_SNAPSHOT_BYTES: usize = snapshot_format::MAX_BYTES;
    const HAS_LARGE_STATE: bool = false;

    fn apply(
        &mut self,
        proposal: &Proposal<ControlOperation>,
        keys: &dyn Keys,
    ) -> Result<(Vec<LogEvent>, Outcome), ReadError> {
        Ok(ReplicatedState::apply(self, proposal, keys))
    }

    fn known_outcome(
        &self,
        id: ProposalId,
        _command: Option<&ControlOperation>,
    ) -> Option<Outcome> {
        self.recent_outcomes.get(&id).cloned()
    }

    /// The chain hash covers all events. The counts stand for what only the voters know.
    fn effects(&self) -> Option<u64> {
        let admission = &self.admission;
        let mut hash = EffectHash::new(self.log_time.0);
        for count in [
            admission.tokens.len(),
            admission.enrolled_keys.len(),
            admission.revoked_keys.len(),
            admission.drained_keys.len(),
        ] {
            hash = hash.number(count as u64);
        }
        let mut sum = self.cluster_state.position().chain.prefix();
        hash.add_to(&mut sum);
        Some(sum)
    }

    /// The text of a refusal depends on the version that has applied its command.
    fn compared_part(&self) -> Self {
        ReplicatedState {
            recent_outcomes: BoundedMap::default(),
            ..self.clone()
        }
    }

    fn log_time(&self) -> Timestamp {
        self.log_time
    }

    fn position(&self) -> Index {
        self.cluster_state.position().index
    }

    fn configuration(&self) -> Configuration {
        self.voters.configuration(&self.cluster_state)
    }

    fn is_in_group(&self, node: NodeId) -> bool {
        self.cluster_state.raft_members().contains_key(&node)
    }

    fn may_belong_to(&self, node: NodeId) -> bool {
        self.join_grants
            .includes(node, self.cluster_state.epoch().generation)
    }

    fn change_configuration(
        &mut self,
        changes: &[VotingChange],
        time: Timestamp,
    ) -> Option<Vec<LogEvent>> {
        self.log_time = self.log_time.max(time);
        let events = self.voters.apply_changes(changes, &self.cluster_state)?;
        Some(self.append_events(&events))
    }

    fn leave_joint_configuration(&mut self) -> Option<Vec<LogEvent>> {
        let events = self.voters.leave_joint(&self.cluster_state)?;
        Some(self.append_events(&events))
    }

    fn encoder(self) -> StateEncoder {
        StateEncoder::new(self)
    }

    fn decode(bytes: &[u8]) -> Result<Self, SnapshotError> {
        snapshot_format::decode(bytes)
    }

    fn wrap(
        _group: GroupId,
        channel: Channel,
        message: GroupMessage<ControlOperation, Outcome>,
    ) -> (Channel, NodeMessage) {
        (channel, NodeMessage::Control(message))
    }
}

impl ReplicatedState {
    fn append_events(&mut self, events: &[Event]) -> Vec<LogEvent> {
        let logged = events
            .iter()
            .map(|event| self.append_event(event))
            .collect();
        self.keep_normal_form(logged)
    }
}
