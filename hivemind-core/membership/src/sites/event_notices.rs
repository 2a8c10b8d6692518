//! A home voter tells the hosts of its ships that there are events to pull.
//!
//! A host may name the members that it uses. It then hears nothing of the joins, restarts and
//! departures of others. It hears of any other event, such as an eviction or a revocation, and
//! whenever this voter is in doubt.

use std::collections::BTreeMap;

use hivemind_types::cluster_state::{AbsentHost, ClusterState, NodeIdSet};
use hivemind_types::ids::{Index, NodeId};
use hivemind_types::time::Time;
use hivemind_types::wire::access::AdmissionChange;
use hivemind_types::wire::event::{Event, LeaveReason};
use imbl::OrdMap;
use imbl::ordmap::DiffItem;

use crate::context::Context;
use crate::context::links::ship_keepalive_interval;
use crate::protocol::frame::Channel;
use crate::protocol::message::EventsMessage;

/// A host gets this many announcements in a row. After that, only one per keepalive, because many
/// events at once take fewer bytes.
const BURST: u32 = 32;

#[derive(Debug, Default)]
struct Listener {
    /// `None`: all members.
    used: Option<NodeIdSet>,
    /// The last event that it has, or was told of.
    announced: Index,
    /// The last event about a member that it uses.
    needed: Index,
    /// When the whole [`BURST`] is available again.
    burst_restored_at: Time,
}

#[derive(Debug, Default)]
pub(super) struct EventNotices {
    listeners: BTreeMap<NodeId, Listener>,
    last_event: Index,
    /// The last event that all ships need.
    needed_by_all: Index,
    /// The last event about each member since then. All ships need the event of a compaction, which
    /// limits this map.
    by_member: BTreeMap<NodeId, Index>,
    /// The hosts that were down at the last event.
    absent_hosts: OrdMap<NodeId, AbsentHost>,
}

impl EventNotices {
    /// The response to the keepalive shows the host which events this voter has now.
    pub(super) fn handle_keepalive(&mut self, host: NodeId, state: &ClusterState) {
        self.listeners.entry(host).or_insert_with(|| Listener {
            announced: state.position().index,
            ..Listener::default()
        });
    }

    pub(super) fn handle_uses(&mut self, host: NodeId, index: Index, used: Option<NodeIdSet>) {
        let about_used = self
            .by_member
            .iter()
            .filter(|(member, _)| used.as_ref().is_some_and(|used| used.contains(**member)));
        let listener = self.listeners.entry(host).or_default();
        listener.needed = about_used
            .map(|(_, index)| *index)
            .max()
            .unwrap_or_default();
        listener.announced = index;
        listener.used = used;
    }

    /// `is_departure`: the event says that an ephemeral host is gone.
    pub(super) fn handle_event(
        &mut self,
        index: Index,
        event: &Event,
        is_departure: bool,
        state: &ClusterState,
    ) {
        let Some(mut members) = concerned_members(event, is_departure, state) else {
            return self.concern_all(index, state);
        };
        if index != self.last_event.next() {
            return self.concern_all(index, state);
        }
        self.last_event = index;
        // The event with which such a host returns or is forgotten does not name the id under which
        // a ship knows it.
        let absent_before = std::mem::replace(&mut self.absent_hosts, state.absent_by_id().clone());
        for change in absent_before.diff(state.absent_by_id()) {
            if let DiffItem::Remove(&former, _) = change {
                members.push(former);
            }
        }
        for member in members {
            self.by_member.insert(member, index);
            for listener in self.listeners.values_mut().filter(|listener| {
                listener
                    .used
                    .as_ref()
                    .is_some_and(|used| used.contains(member))
            }) {
                listener.needed = index;
            }
        }
    }

    fn concern_all(&mut self, index: Index, state: &ClusterState) {
        self.absent_hosts = state.absent_by_id().clone();
        self.last_event = index;
        self.needed_by_all = index;
        self.by_member.clear();
    }

    pub(super) fn tick(
        &mut self,
        home_voters: &OrdMap<NodeId, NodeId>,
        state: &ClusterState,
        ctx: &mut Context<'_>,
    ) {
        let last = state.position().index;
        // This voter has started or installed a snapshot, so it has not seen the events.
        if last != self.last_event {
            self.concern_all(last, state);
        }
        self.listeners
            .retain(|host, _| home_voters.contains_key(host));
        let now = ctx.now.time;
        let interval = ship_keepalive_interval(ctx.settings);
        for (&host, &voter) in home_voters {
            if voter != ctx.node {
                continue;
            }
            let listener = self.listeners.entry(host).or_default();
            let needed = if listener.used.is_some() {
                listener.needed
            } else {
                last
            };
            let is_used_up = listener.burst_restored_at.since(now) > interval * BURST;
            // A revocation does not wait, however busy the cluster is.
            if listener.announced < self.needed_by_all
                || (listener.announced < needed && !is_used_up)
            {
                listener.announced = last;
                if !is_used_up {
                    listener.burst_restored_at = listener.burst_restored_at.max(now) + interval;
                }
                // A host that defers events would not notice a loss by the header of the next
                // frame.
                let channel = if listener.used.is_some() {
                    Channel::Ordered
                } else {
                    Channel::Datagram
                };
                ctx.transmit(host, channel, EventsMessage::Announce);
            }
        }
    }
}

/// Only the ships that use one of these members need the event. `None`: all ships need it.
fn concerned_members(
    event: &Event,
    is_departure: bool,
    state: &ClusterState,
) -> Option<Vec<NodeId>> {
    match event {
        Event::Joined {
            member, supersedes, ..
        } => {
            let mut members = Vec::from_iter(*supersedes);
            // A ship cannot name a host before it knows it, but it names the others aboard.
            if member.is_aboard() {
                members.extend(
                    state
                        .members()
                        .values()
                        .filter(|other| other.site() == member.site())
                        .map(|other| other.node),
                );
            }
            Some(members)
        }
        Event::MemberUpdated { member, .. } if !member.is_aboard() => Some(vec![member.node]),
        Event::Left {
            node,
            reason: LeaveReason::Failed { .. } | LeaveReason::Requested,
            ..
        }
        | Event::Restarting { node, .. }
        | Event::Restarted { node }
        | Event::RestartOverdue { node }
        | Event::AddressesChanged { node, .. }
        | Event::DrainChanged { node, .. } => Some(vec![*node]),
        Event::Split { moved, .. } => Some(
            moved
                .iter()
                .copied()
                .filter(|node| state.is_aboard(*node))
                .collect(),
        ),
        Event::Merged { members, .. } => Some(
            members
                .iter()
                .filter(|member| member.is_aboard())
                .map(|member| member.node)
                .collect(),
        ),
        Event::AbsentHostEvicted { .. } if is_departure => Some(Vec::new()),
        // Only voters check join tokens.
        Event::AdmissionChanged(AdmissionChange::TokenRevoked { .. }) => Some(Vec::new()),
        _ => None,
    }
}
