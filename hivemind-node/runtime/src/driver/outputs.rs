//! What the driver publishes: the latest view and status, and a feed of events and reports.

use std::path::PathBuf;
use std::sync::Arc;

use hivemind_core::BackupMessage;
use hivemind_core::context::Report;
use hivemind_core::ids::{Index, Position};
use hivemind_core::machine::{HaltReason, Machine, Status};
use hivemind_core::role::{AnyDesiredState, RoleSpec, RoleStatus};
use hivemind_core::runs::OutputRequest;
use hivemind_core::time::Time;
use hivemind_core::view::View;
use hivemind_core::wire::event::{Event, LogEvent};
use hivemind_core::wire::run_order::Order;
use hivemind_pki::Validity;
use hivemind_transport::TransportStats;
use serde::{Deserialize, Serialize};
use thiserror::Error;
use tokio::sync::{broadcast, mpsc, watch};

use crate::feed::{FeedSender, FeedSubscriber};
use crate::reconciler::ApplyStatus;
use crate::rollout_messages::{Details, Observation, RolloutReply};

/// An event that this node has applied.
#[derive(Clone, Debug, PartialEq)]
#[non_exhaustive]
pub struct AppliedEvent {
    /// The position of the cluster state after the event.
    pub position: Position,
    /// The event as it is encoded in the log.
    #[doc(hidden)]
    pub logged: LogEvent,
    /// The decoded event.
    pub event: Arc<Event>,
}

/// The status of a node, for people and metrics.
#[derive(Clone, Debug, PartialEq, Eq)]
#[non_exhaustive]
pub struct NodeStatus {
    /// Status of the state machine: phase, leader, position.
    pub machine: Status,
    /// Status of each role, in order of installation.
    pub roles: Vec<RoleReport>,
    /// The transport's counters when the status was read.
    pub transport: TransportStats,
    /// Validity of the node's current certificate, which is renewed after half of its lifetime.
    pub certificate: Option<Validity>,
    /// Why the node stopped; `None` while it runs.
    pub stopped: Option<StopReason>,
}

/// The status of a role.
#[derive(Clone, Debug, PartialEq, Eq)]
#[non_exhaustive]
pub struct RoleReport {
    /// The role's name and section kinds.
    pub spec: RoleSpec,
    /// Status of the function that computes the desired state.
    pub role: RoleStatus,
    /// Status of the role's `Apply`; `None` if it was installed without one.
    pub apply: Option<ApplyStatus>,
}

/// Status of the state machine and its roles.
#[derive(Clone, Debug)]
pub(crate) struct DriverStatus {
    pub(crate) machine: Status,
    pub(crate) roles: Vec<(RoleSpec, RoleStatus)>,
    /// When the state machine last heard from the leader. A change of this field alone wakes no
    /// subscriber, because it changes constantly.
    pub(crate) last_leader_heartbeat: Option<Time>,
}

impl DriverStatus {
    pub(crate) fn of(machine: &Machine) -> Self {
        let roles = machine
            .roles()
            .map(|(spec, status)| (spec.clone(), status.clone()))
            .collect();
        DriverStatus {
            machine: machine.status(),
            roles,
            last_leader_heartbeat: machine.last_leader_heartbeat(),
        }
    }
}

/// The feed of applied events. After a long absence, a node takes over a newer cluster state at
/// once and skips the events in between. Subscribers then get their number.
#[derive(Debug)]
pub(crate) struct AppliedEvents {
    feed: FeedSender<AppliedEvent>,
    /// The last event that was sent or skipped.
    last: Option<Index>,
}

impl AppliedEvents {
    pub(crate) fn new() -> Self {
        AppliedEvents {
            feed: FeedSender::new(),
            last: None,
        }
    }

    pub(crate) fn subscriber(&self) -> FeedSubscriber<AppliedEvent> {
        self.feed.subscriber()
    }

    pub(super) fn send(&mut self, applied: AppliedEvent) {
        let index = applied.logged.index;
        self.skip_to(Index(index.0.saturating_sub(1)));
        self.last = Some(index);
        self.feed.send(applied);
    }

    /// Notes that the cluster state now includes all events up to `index`.
    pub(super) fn skip_to(&mut self, index: Index) {
        if let Some(skipped) = self
            .last
            .and_then(|last| index.0.checked_sub(last.0))
            .filter(|skipped| *skipped > 0)
        {
            self.feed.skip(skipped);
        }
        self.last = self.last.max(Some(index));
    }
}

/// Where the driver publishes its outputs.
pub(crate) struct DriverOutputs {
    pub(crate) view: watch::Sender<Option<Arc<View>>>,
    pub(crate) status: watch::Sender<DriverStatus>,
    pub(crate) stopped: watch::Sender<Option<StopReason>>,
    pub(crate) events: AppliedEvents,
    pub(crate) reports: FeedSender<Arc<Report>>,
    pub(crate) backup_messages: broadcast::Sender<BackupMessage>,
    /// The desired state of each role, in order of installation; `None` for a role without an
    /// `Apply`.
    pub(crate) desired: Vec<Option<watch::Sender<Option<AnyDesiredState>>>>,
    /// Takes orders and requests for output. Voters retry those that do not fit.
    pub(crate) executor: mpsc::Sender<ToExecutor>,
}

impl DriverOutputs {
    /// Publishes the current status. Wakes subscribers only if more than the time of the last
    /// contact has changed.
    pub(crate) fn publish_status(&self, machine: &Machine) {
        self.status.send_if_modified(|last| {
            let differs = last.machine != machine.status()
                || machine
                    .roles()
                    .ne(last.roles.iter().map(|(spec, status)| (spec, status)));
            if differs {
                *last = DriverStatus::of(machine);
            }
            last.last_leader_heartbeat = machine.last_leader_heartbeat();
            differs
        });
    }
}

/// Why a node stopped.
#[derive(Clone, Debug, PartialEq, Eq, Error)]
#[non_exhaustive]
pub enum StopReason {
    /// Its owner stopped it.
    #[error("the node was stopped")]
    Requested,
    /// Its owner killed it, or dropped it without a stop.
    #[error("the node was killed")]
    Killed,
    /// The state machine cannot continue.
    #[error(transparent)]
    Halted(#[from] HaltReason),
    /// The state machine, its driver or the disk thread panicked: a bug of this binary.
    /// Acknowledged writes are on disk.
    #[error("the node panicked, which is a bug: {0}; start it again, and report the bug")]
    Panicked(String),
    /// The node cannot accept connections of other nodes any more. Acknowledged writes are on disk.
    #[error(
        "the node cannot accept connections of other nodes any more, because {0}; start it again"
    )]
    TransportFailed(String),
}

#[cfg(test)]
mod tests {
    use hivemind_core::ids::{Digest256, Epoch, NodeId};

    use super::*;
    use crate::feed::FeedItem;

    fn applied(index: u64) -> AppliedEvent {
        let event = Event::Restarted {
            node: NodeId::new(1, 1),
        };
        let position = Position {
            epoch: Epoch {
                generation: 1,
                number: 1,
                tag: 1,
            },
            index: Index(index),
            chain: Digest256::default(),
        };
        AppliedEvent {
            position,
            logged: LogEvent::new(Index(index), Default::default(), &event),
            event: Arc::new(event),
        }
    }

    #[tokio::test]
    async fn a_subscriber_learns_how_many_events_a_resync_skipped() {
        let mut events = AppliedEvents::new();
        let mut feed = events.subscriber().subscribe();
        events.skip_to(Index(10));
        events.send(applied(11));
        events.skip_to(Index(11));
        events.skip_to(Index(14));
        events.send(applied(15));
        events.send(applied(18));
        drop(events);
        let item = |index| Some(FeedItem::New(applied(index)));
        assert_eq!(
            feed.next().await,
            item(11),
            "events before the first view are not reported"
        );
        assert_eq!(feed.next().await, Some(FeedItem::Missed(3)));
        assert_eq!(feed.next().await, item(15));
        assert_eq!(feed.next().await, Some(FeedItem::Missed(2)));
        assert_eq!(feed.next().await, item(18));
        assert_eq!(feed.next().await, None);
    }
}

/// A request to the executor of a host.
#[derive(Debug, Serialize, Deserialize)]
pub(crate) enum ToExecutor {
    Order(Order),
    ReadOutput(OutputRequest),
    /// Asks for the methods of the host.
    Describe,
    /// Never sent. It keeps the numbers of the other variants.
    Rollout(RolloutReply),
    /// An order to start a command, and the path of its file.
    OrderWithFile(Order, PathBuf),
    /// Asks for the end of the output of the run with this nonce.
    ReadOutputEnd(u128),
    /// The reply to a request of a rollout or a reboot.
    Turn(RolloutReply, Box<Details>),
    /// The reply to a request for an observation.
    Observed(RolloutReply, Box<Observation>),
}
