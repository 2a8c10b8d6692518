//! Continues a control plane of version 96024b3. Skip this module unless you work on that upgrade.
//!
//! Each voter converts its own disk, before it knows the others. Their snapshots and logs end at
//! different entries, and no voter knows which of its last entries are committed. So the conversion
//! keeps every Raft index, term and vote, and Raft decides as after any restart:
//!
//! - The entries that the voter knows to be committed become a snapshot (`log.rs`).
//! - Each later entry becomes a *converted command*, which is applied by the old rules
//!   (`old_rules.rs`).
//!
//! Both ways lead to the same state, because it has a *normal form* that omits the way to it: it
//! has no events, and its chain hash depends only on the position. The first command of the new
//! version ends the normal form. The voters at that time are the *founders*: they start the region
//! `global`, which the old version did not have.

mod formats;
mod log;
mod old_rules;

use std::collections::BTreeSet;
use std::net::SocketAddr;

use hivemind_types::bounded_map::BoundedMap;
use hivemind_types::ids::{BootNonce, Index, NodeId, ProposalId};
use hivemind_types::keys::{self, Keys};
use hivemind_types::wire::access::EnrollmentInfo;
use hivemind_types::wire::codec;
use hivemind_types::wire::command::{Outcome, Proposal};
use hivemind_types::wire::control_operation::ControlOperation;
use hivemind_types::wire::event::LogEvent;

pub use self::log::{ConversionError, convert_log};
use crate::control::ControlPlane;
use crate::control::state::ReplicatedState;
use crate::control::state::stored_events::StoredEvents;

/// The normal form remembers this many proposals. The rest of the recent outcomes is reserved for
/// the founders.
const MAX_PROPOSALS: usize = crate::control::state::MAX_OUTCOMES - 64;

// The normal form needs no other snapshot format: its facts are recent outcomes, with ids that no
// member can have.

/// The counter in the id of a converted command.
const CONVERTED: u64 = 0;
/// The counter in an id that names a founder.
const FOUNDER: u64 = 1;
/// The last of the recent outcomes while the state has the normal form.
const END: ProposalId = mark(2, 0);

const fn mark(counter: u64, value: u64) -> ProposalId {
    ProposalId {
        node: NodeId::NONE,
        boot: BootNonce(value),
        counter,
    }
}

/// The id of a converted command.
fn converted_id(old: ProposalId) -> ProposalId {
    mark(CONVERTED, keys::hash(&[&codec::encode(&old)]).prefix())
}

impl ReplicatedState {
    /// Whether the state has the normal form.
    fn is_converting(&self) -> bool {
        let last = self
            .recent_outcomes
            .len()
            .checked_sub(1)
            .and_then(|last| self.recent_outcomes.at(last));
        last.is_some_and(|(id, _)| *id == END) && self.cluster_state.recovery().is_none()
    }

    /// Applies a converted command. Returns false for any other one.
    pub(in crate::control::state) fn apply_converted(
        &mut self,
        proposal: &Proposal<ControlOperation>,
        keys: &dyn Keys,
    ) -> bool {
        let is_converted = proposal.id.node.is_none() && self.is_converting();
        if is_converted {
            old_rules::apply(self, proposal, keys);
            self.normalize();
        }
        is_converted
    }

    /// Keeps the normal form after a change of the voters, which is the same in both versions.
    /// Returns the events to publish.
    pub(in crate::control::state) fn keep_normal_form(
        &mut self,
        events: Vec<LogEvent>,
    ) -> Vec<LogEvent> {
        if !self.is_converting() {
            return events;
        }
        self.normalize();
        Vec::new()
    }

    /// Whether nodes cannot follow this state by the events that were just applied, because no
    /// events lead to the normal form.
    pub(in crate::control) fn skips_events(&self, applied: &[LogEvent]) -> bool {
        self.recent_outcomes.get(&END).is_some()
            && self.tail.at(0).map(|event| event.index) == applied.first().map(|event| event.index)
    }

    /// Removes everything that depends on the entry at which a voter had its last snapshot.
    fn normalize(&mut self) {
        let index = self.cluster_state.position().index;
        self.cluster_state.forget_history(keys::hash(&[
            b"hivemind converted 1\0",
            &codec::encode(&(self.cluster_state.cluster(), index)),
        ]));
        self.tail = StoredEvents::default();

        self.admission.remove_expired_tokens(self.log_time);
        for (key, enrolled) in self.admission.enrolled_keys.entries().clone() {
            let first_joined = self
                .cluster_state
                .member_by_key(&key)
                .map(|member| member.joined);
            self.admission.enrolled_keys.insert(
                key,
                EnrollmentInfo {
                    first_joined,
                    last_seen: self.log_time,
                    ..enrolled
                },
            );
        }

        let proposals: Vec<ProposalId> = self.marks(CONVERTED).collect();
        let proposals = &proposals[proposals.len().saturating_sub(MAX_PROPOSALS)..];
        let founders = self
            .cluster_state
            .voters()
            .map(|voter| mark(FOUNDER, voter.as_u64()));
        let ids = proposals.iter().copied().chain(founders).chain([END]);
        self.recent_outcomes = BoundedMap::from(
            ids.map(|id| (id, Outcome::OutcomeUnknown))
                .collect::<Vec<_>>(),
        );
    }

    fn marks(&self, counter: u64) -> impl Iterator<Item = ProposalId> {
        let ids = (0..)
            .map_while(|index| self.recent_outcomes.at(index))
            .map(|(id, _)| *id);
        ids.filter(move |id| id.node.is_none() && id.counter == counter)
    }
}

/// The voters that start the Raft groups which the old version did not have.
pub enum Founders {
    /// They are known when the first command of the new version is committed.
    Undecided,
    /// The ids of these voters.
    Decided(BTreeSet<NodeId>),
}

impl ControlPlane {
    /// `None` if the cluster was not converted, or some thousand commands ago.
    pub fn founders(&self) -> Option<Founders> {
        let state = self
            .group
            .state()
            .filter(|state| state.recent_outcomes.get(&END).is_some())?;
        let founders = || {
            state
                .marks(FOUNDER)
                .map(|id| NodeId::from_u64(id.boot.0))
                .collect()
        };
        Some(if state.is_converting() {
            Founders::Undecided
        } else {
            Founders::Decided(founders())
        })
    }
}

/// Decodes the cluster state at the start of `bytes`, as the old version cached it. Returns its
/// length in bytes, its last event, and the addresses of the members, voters first.
pub fn cached_addresses(bytes: &[u8]) -> Option<(usize, Index, Vec<SocketAddr>)> {
    let (mut state, length) =
        codec::decode_prefix::<formats::ClusterState, { log::MAX_BYTES }>(bytes).ok()?;
    state.members.sort_by_cached_key(|member| {
        state
            .raft_members
            .iter()
            .all(|(voter, _)| *voter != member.node)
    });
    Some((
        length,
        state.head.3.index,
        state
            .members
            .iter()
            .filter_map(|member| member.addresses.first().copied())
            .collect(),
    ))
}
