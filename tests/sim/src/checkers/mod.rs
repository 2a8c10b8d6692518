//! The invariants of the design, checked after every step that could break them.
//!
//! Each checker knows one invariant and keeps only what it needs to judge the next step. Each has a
//! test with a made-up history that breaks its invariant.

mod availability;
mod chunks;
mod config_seqs;
mod config_versions;
mod dns_answers;
mod down_hosts;
mod durability;
mod ephemeral_hosts;
mod epoch_fence;
mod equal_copies;
mod event_history;
mod event_order;
mod eviction;
mod health;
mod intact_copies;
mod journal;
mod kept_copies;
mod linearizability;
mod local_hosts;
mod log_agreement;
mod programs;
mod regions;
mod runs;
mod short_faults;
mod sick_voters;
mod transfers;
mod views;

use std::fmt;

use hivemind_core::ids::{Index, NodeName};
use hivemind_core::time::Time;

pub use availability::{AvailabilityChecker, ClientRequest};
pub use chunks::ChunkChecker;
pub use config_seqs::ConfigSeqChecker;
pub use config_versions::ConfigVersionChecker;
pub use dns_answers::DnsAnswerChecker;
pub use down_hosts::DownHostChecker;
pub use durability::{DurabilityChecker, Replicas};
pub use ephemeral_hosts::EphemeralHostChecker;
pub(crate) use ephemeral_hosts::is_admitted;
pub use epoch_fence::{EpochFenceChecker, FrameEffect};
pub use equal_copies::{DifferenceReport, EqualCopiesChecker, group_by_content};
pub use event_history::{CommittedEvent, EventHistory};
pub use event_order::EventOrderChecker;
pub use eviction::{EvictionChecker, Liveness, STABLE_PERIOD};
pub use health::{HealthChecker, voter_limit, voter_overrides};
pub use intact_copies::{IntactCopiesChecker, incomplete_copy};
pub(crate) use intact_copies::{opened_on, state_of};
pub use journal::JournalChecker;
pub use kept_copies::KeptCopiesChecker;
pub(crate) use kept_copies::has_record;
pub use linearizability::{LinearizabilityChecker, RegisterOperation};
pub use local_hosts::check_local_hosts;
pub use log_agreement::LogAgreementChecker;
pub use programs::ProgramChecker;
pub use regions::{ConsumerChecker, RecordHistory, RegionChecker, RegionReply, RegionRequest};
pub(crate) use regions::{ask as ask_region, content_of};
pub use runs::RunChecker;
pub use short_faults::ShortFaultChecker;
pub(crate) use short_faults::session_ids;
pub use sick_voters::SickVoterChecker;
pub use transfers::{Transfer, TransferChecker};
pub use views::ViewChecker;

use crate::network::Slot;

/// Old history is dropped once per this many events, because that takes a look at all nodes.
const CLEANUP_INTERVAL: u64 = 256;

/// A property that holds after each step of a simulation.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub enum Invariant {
    /// A view equals the state after applying all committed events up to its position.
    S1,
    /// Within an epoch, all nodes agree on the event and the chain hash at an index.
    S2,
    /// No node applies events out of order or skips one.
    S3,
    /// On a subscriber, a config never goes back to an older version, and it is signed by its
    /// owner.
    S4,
    /// A member disappears from a view or from DNS only because of a committed event. A DNS server
    /// with a site also leaves out what it cannot reach.
    S5,
    /// A node accepts only resync messages from senders below its floor or with another epoch tag.
    S6,
    /// Acknowledged proposals and reads are linearizable.
    S7,
    /// Acknowledged proposals survive any crash, and the loss of a minority of disks.
    S8,
    /// The config sequence numbers that a host acknowledged never go back. Readers of a region get
    /// every record after their position, or an announced gap. A consumer passes only records that
    /// are processed or failed.
    S9,
    /// A command starts at most once on each target, unless its run asks otherwise. Each target has
    /// one true state, and never goes back.
    S10,
    /// After all voters have applied the revocation of a credential, no target of its runs that was
    /// still waiting starts.
    S11,
    /// No recovery, restore or change of voters deletes a replica of a region that has acknowledged
    /// records which no running group holds.
    S12,
    /// No repair, transfer or recovery lowers the number of intact replicas of a record, unless a
    /// majority has it intact.
    S13,
    /// A fault that ends before its time limit changes no vote, replica, session or bound entry.
    S14,
    /// An ephemeral host keeps its name for as long as promised. Afterwards its key is not a
    /// member, and its waiting runs never start.
    S15,
    /// A host that is down keeps its last config, which routes no traffic.
    S16,
    /// A subscriber never stops serving a healthy host of its own site.
    S17,
    /// A difference between replicas is found and repaired in bounded time. Equal replicas are
    /// never reported.
    S18,
    /// A state machine has each acknowledged command once, with the result that was acknowledged,
    /// and no refused one.
    S19,
    /// A node without the application of a state machine never votes in its group.
    S20,
    /// The version of a state machine rises only if all its voters support it. An orderly stop
    /// leaves no applied command to replay.
    S21,
    /// A fork of the event log is reported in bounded time, and only if there is one.
    S22,
    /// After faults stop, the cluster becomes healthy within a time limit.
    L1,
    /// Crashed members are removed, and no running member is evicted.
    L2,
    /// While a majority of the voters is healthy and connected, members get responses to reads and
    /// proposals in time.
    L3,
    /// A voter that does not respond to the leader is reported, and replaced if another member can
    /// take its place.
    L4,
    /// If each record is intact on some running voter, and the logs of a majority are intact, all
    /// replicas become whole without an operator.
    L5,
    /// On a link that carries anything, every transfer ends, and its bytes are a small multiple of
    /// its size. A ship stays within its budget.
    L6,
    /// A sick voter is never worse than a dead one: if switching a minority off would let keys and
    /// locks go on, they go on.
    L7,
    /// A machine never panics, never stops without a reason, and never sends a frame that its
    /// channel cannot carry.
    Sound,
}

/// A broken invariant.
#[derive(Clone, Debug, PartialEq, Eq)]
pub struct Violation {
    /// The invariant that was violated.
    pub invariant: Invariant,
    /// The node at which it was found.
    pub node: NodeName,
    /// The other node involved, if any.
    pub other_node: Option<NodeName>,
    /// Virtual time at which it was found.
    pub time: Time,
    /// What was found.
    pub details: String,
}

impl fmt::Display for Violation {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        write!(
            f,
            "{:?} violated at {:?} by {}",
            self.invariant, self.time, self.node
        )?;
        if let Some(other) = &self.other_node {
            write!(f, " with {other}")?;
        }
        write!(f, ": {}", self.details)
    }
}

impl std::error::Error for Violation {}

/// The node and the time of a check.
#[derive(Clone, Copy, Debug)]
pub struct CheckContext<'a> {
    /// Slot of the node.
    pub slot: Slot,
    /// Name of the node.
    pub name: &'a NodeName,
    /// The virtual time.
    pub time: Time,
}

impl CheckContext<'_> {
    /// Returns a violation at this node and time.
    pub fn violation(&self, invariant: Invariant, details: impl Into<String>) -> Violation {
        Violation {
            invariant,
            node: self.name.clone(),
            other_node: None,
            time: self.time,
            details: details.into(),
        }
    }

    /// Returns a violation that involves another node, too.
    pub fn violation_with(
        &self,
        invariant: Invariant,
        other: &NodeName,
        details: impl Into<String>,
    ) -> Violation {
        Violation {
            other_node: Some(other.clone()),
            ..self.violation(invariant, details)
        }
    }
}

/// All checkers of a world, and the committed events that they check against.
#[derive(Debug, Default)]
pub struct Checkers {
    /// The committed events.
    pub history: EventHistory,
    /// The checker of S1.
    pub views: ViewChecker,
    /// The checker of S16.
    pub down_hosts: DownHostChecker,
    /// The checker of S2.
    pub log_agreement: LogAgreementChecker,
    /// The checker of S3.
    pub event_order: EventOrderChecker,
    /// The checker of S4.
    pub config_versions: ConfigVersionChecker,
    /// The checker of S5.
    pub dns_answers: DnsAnswerChecker,
    /// The checker of S6.
    pub epoch_fence: EpochFenceChecker,
    /// The checker of S7.
    pub linearizability: LinearizabilityChecker,
    /// The checker of S8.
    pub durability: DurabilityChecker,
    /// The checker of S9.
    pub config_seqs: ConfigSeqChecker,
    /// The checker of S7, S8 and S9 for regions.
    pub regions: RegionChecker,
    /// The checker of S10 and S11.
    pub runs: RunChecker,
    /// The checker of S12.
    pub kept_copies: KeptCopiesChecker,
    /// The checker of S18.
    pub equal_copies: EqualCopiesChecker,
    /// The checker of L2.
    pub eviction: EvictionChecker,
    /// The checker of L3.
    pub availability: AvailabilityChecker,
}

impl Checkers {
    /// Resets what the checkers know about the memory of a process that starts.
    pub fn process_started(&mut self, slot: Slot) {
        self.views.process_started(slot);
        self.event_order.process_started(slot);
        self.config_versions.process_started(slot);
        self.down_hosts.process_started(slot);
        self.dns_answers.process_started(slot);
    }

    /// Forgets the view of a stopped process.
    pub fn process_gone(&mut self, slot: Slot) {
        self.views.process_started(slot);
    }

    /// Drops old history that no checker needs, every `CLEANUP_INTERVAL` events.
    pub fn drop_old_history(&mut self) {
        if self.last_committed().0.is_multiple_of(CLEANUP_INTERVAL)
            && let Some(oldest_index) = self.views.oldest_index()
        {
            self.history.drop_before(oldest_index);
        }
    }

    /// Returns the index of the last committed event.
    pub fn last_committed(&self) -> Index {
        self.history
            .last()
            .map_or(Index(0), |last| last.cluster_state.position().index)
    }
}

/// A value for each slot, in a vector.
#[derive(Debug)]
struct PerSlot<T>(Vec<T>);

impl<T> Default for PerSlot<T> {
    fn default() -> Self {
        PerSlot(Vec::new())
    }
}

impl<T: Default> PerSlot<T> {
    fn of(&mut self, slot: Slot) -> &mut T {
        if self.0.len() <= slot.index() {
            self.0.resize_with(slot.index() + 1, T::default);
        }
        &mut self.0[slot.index()]
    }
}

#[cfg(test)]
pub(super) mod test_history {
    //! Made-up histories for the tests of the checkers.

    use hivemind_core::cluster_state::{ClusterState, NeighborhoodLimits};
    use hivemind_core::ids::{ClusterId, Epoch, Index, NeighborhoodId, NodeId, NodeName};
    use hivemind_core::keys::Keys;
    use hivemind_core::time::Time;
    use hivemind_core::view::{Condition, View};
    use hivemind_core::wire::event::{Event, LogEvent};
    use hivemind_core::wire::member_info::MemberInfo;
    use hivemind_types::testing::fixture::named_member;

    use super::{CheckContext, EventHistory};
    use crate::network::Slot;
    use crate::sim_keys::SimKeys;

    pub(crate) fn name(text: &str) -> NodeName {
        NodeName::new(text).expect("a valid name")
    }

    pub(crate) fn member(counter: u64) -> MemberInfo {
        MemberInfo {
            key: SimKeys::new(1, counter).public(),
            ..named_member(counter, &format!("n{counter}"))
        }
    }

    pub(crate) fn bootstrap() -> ClusterState {
        ClusterState::bootstrap(
            ClusterId(1),
            Epoch {
                generation: 1,
                number: 0,
                tag: 9,
            },
            NeighborhoodLimits::default(),
            member(1),
        )
    }

    /// The join of member `counter`. Member 2 joins with event 1, member 3 with event 2, and so on.
    pub(crate) fn join(counter: u64) -> LogEvent {
        let event = Event::Joined {
            member: member(counter),
            neighborhood: NeighborhoodId(0),
            supersedes: None,
            listed: vec![],
        };
        LogEvent::new(Index(counter - 1), Default::default(), &event)
    }

    pub(crate) fn at(name: &NodeName) -> CheckContext<'_> {
        CheckContext {
            slot: Slot(0),
            name,
            time: Time::ZERO,
        }
    }

    /// A history in which members 2 to `last` have joined.
    pub(crate) fn history(last: u64) -> EventHistory {
        let by = name("voter1");
        let mut history = EventHistory::default();
        history.begin(bootstrap(), at(&by));
        for counter in 2..=last {
            let mut cluster_state = history.last().expect("begun").cluster_state.clone();
            cluster_state.apply(&join(counter)).expect("a good event");
            assert!(
                history
                    .commit(at(&by), cluster_state.position(), &join(counter))
                    .expect("a good history")
            );
        }
        history
    }

    pub(crate) fn view(cluster_state: ClusterState) -> View {
        View {
            node: NodeId::new(1, 1),
            cluster_state,
            configs: Default::default(),
            registered: Default::default(),
            unreachable: Default::default(),
            condition: Condition::default(),
        }
    }
}
