//! Passes the copy of a state machine from a host without its application to one with it.
//!
//! A restore or a recovery can continue a state machine on a daemon. The daemon then is its
//! *holder*, and never gets a vote:
//!
//! | the new group | holder | first voter |
//! |---|---|---|
//! | has no voter | labels its copy with that group, and puts it into backups | |
//! | has one voter | sends the chunks that this asks for | fetches the copy, applies its commands, and writes a log |
//! | has started | deletes its copy when the group confirms a read | |
//!
//! # Why it is safe
//!
//! The control plane chooses one first voter for a group, and that never starts without a copy. It
//! keeps the chunks only in memory, so it begins again after a crash. The copy of the holder does
//! not change, and stays on disk until the group has all of it.

use std::collections::BTreeMap;
use std::time::Duration;

use bytes::Bytes;
use hivemind_membership::context::Context;
use hivemind_membership::protocol::frame::Channel;

use super::fixed_copies::region_of_fixed_group;
use super::set_aside::{CopyLabel, CopyLocation, RegionLabel};
use super::{HostAccess, HostView, Output, RegionCopies};
use crate::cluster_state::ClusterState;
use crate::groups::{OpaqueCopy, SavedCopy};
use crate::ids::{GroupId, NodeId};
use crate::node_message::{HandoverMessage, NodeMessage};
use crate::time::Time;
use crate::wire::region::RegionInfo;

const CHUNK_BYTES: usize = 256 << 10;
/// The largest snapshot, and as much for the commands after it.
const MAX_COPY_BYTES: usize = 2 << 30;
/// The time after which a request is retried. It doubles each time, so that a slow link gets few
/// chunks twice.
const FIRST_TIMEOUT: Duration = Duration::from_secs(1);
const MAX_TIMEOUT: Duration = Duration::from_secs(16);

/// Whether the group of a state machine has yet to start from a copy. Its members without a vote
/// are holders.
pub(super) fn awaits_copy(group: GroupId, region: &RegionInfo) -> bool {
    group.is_state_machine() && region.recovered_from.is_some() && !region.has_started
}

/// Whether a copy is the one from which its group will start.
pub(super) fn is_awaited(label: &CopyLabel, host: &HostView<'_>) -> bool {
    let region = host
        .own
        .cluster_state
        .and_then(|state| state.regions().get(&label.group));
    region.is_some_and(|region| awaits_copy(label.group, region) && region.has_member(host.node))
        && !host.groups.overview().has_data(label.group)
}

/// A copy that arrives.
#[derive(Debug)]
pub(super) struct Fetch {
    holder: NodeId,
    bytes: Vec<u8>,
    is_complete: bool,
    asked_at: Time,
    /// When the fetch began, or got its last chunk.
    progress_at: Time,
    timeout: Duration,
}

impl Fetch {
    fn ask(&mut self, group: GroupId, ctx: &mut Context<'_>) {
        self.asked_at = ctx.now.time;
        let message = HandoverMessage::PieceWanted {
            offset: self.bytes.len() as u64,
        };
        ctx.transmit(
            self.holder,
            Channel::Ordered,
            NodeMessage::Handover { group, message },
        );
    }

    /// After a second restore, one of two holders may be lost.
    fn ask_again(&mut self, group: GroupId, region: &RegionInfo, ctx: &mut Context<'_>) {
        let next = region
            .leaving
            .iter()
            .find(|holder| **holder > self.holder)
            .or(region.leaving.first());
        if let Some(&next) = next.filter(|next| **next != self.holder) {
            self.holder = next;
            self.bytes.clear();
        }
        self.timeout = (self.timeout * 2).min(MAX_TIMEOUT);
        self.ask(group, ctx);
    }
}

impl RegionCopies {
    /// The encoded copy that this node holds for a group.
    pub(super) fn held_copy(&self, group: GroupId, host: &HostView<'_>) -> Option<&Bytes> {
        let copy = self
            .set_aside
            .copies
            .iter()
            .rfind(|copy| copy.label.group == group && is_awaited(&copy.label, host))?;
        match &copy.location {
            CopyLocation::Slot { data, .. } => Some(data),
            CopyLocation::Log { .. } => None,
        }
    }

    /// The state machines that wait on this node for their applications, for a backup.
    pub(crate) fn held_copies(&self, host: &HostView<'_>) -> BTreeMap<GroupId, SavedCopy> {
        let mut held = BTreeMap::new();
        let Some(state) = host.own.cluster_state else {
            return held;
        };
        for &group in state.regions().keys() {
            held.extend(
                self.held_copy(group, host)
                    .map(|copy| (group, SavedCopy(copy.clone()))),
            );
        }
        for (fixed, log) in self.logs_without_program(host) {
            if region_of_fixed_group(state, fixed).is_none() {
                held.extend(OpaqueCopy::of_log(log).map(|copy| (fixed, copy.into_saved())));
            }
        }
        held
    }

    /// As a holder, makes the choice of the copy durable: the label names the new group from now
    /// on.
    pub(super) fn hold_copy(
        &mut self,
        group: GroupId,
        region: &RegionInfo,
        host: &mut HostAccess<'_>,
    ) {
        if self.held_copy(group, &host.view()).is_some() {
            return;
        }
        let Some(history) = host
            .identity
            .as_ref()
            .map(|identity| identity.epoch.history())
        else {
            return;
        };
        let Some(source) = self.take_source(group, &region.name, host) else {
            return;
        };
        self.store_copies(|copy| copy.label == source);
        let region = Some(RegionLabel {
            name: region.name.clone(),
            size: region.size,
        });
        let label = CopyLabel {
            region,
            group,
            history,
            ..source.clone()
        };
        self.outputs
            .extend(self.set_aside.relabel(&source, label).map(Output::Persist));
    }

    /// As the first voter, returns the copy of the holder when it has arrived.
    pub(super) fn fetch_copy(
        &mut self,
        group: GroupId,
        holder: NodeId,
        ctx: &mut Context<'_>,
    ) -> Option<Bytes> {
        let fetch = self.replicas.fetches.entry(group).or_insert_with(|| {
            let mut fetch = Fetch {
                holder,
                bytes: Vec::new(),
                is_complete: false,
                asked_at: ctx.now.time,
                progress_at: ctx.now.time,
                timeout: FIRST_TIMEOUT,
            };
            fetch.ask(group, ctx);
            fetch
        });
        if !fetch.is_complete {
            return None;
        }
        self.replicas
            .fetches
            .remove(&group)
            .map(|fetch| fetch.bytes.into())
    }

    /// Retries the requests without a response, and forgets the copies that no group awaits any
    /// more.
    pub(super) fn review_fetches(&mut self, state: &ClusterState, ctx: &mut Context<'_>) {
        self.replicas.fetches.retain(|&group, fetch| {
            let Some(region) = state
                .regions()
                .get(&group)
                .filter(|region| !region.leaving.is_empty())
            else {
                return false;
            };
            if !fetch.is_complete && ctx.now.time.since(fetch.asked_at) >= fetch.timeout {
                fetch.ask_again(group, region, ctx);
            }
            awaits_copy(group, region)
        });
    }

    /// Ignores a message that does not fit, because its sender may know an earlier or later cluster
    /// state.
    pub(crate) fn handle_handover(
        &mut self,
        from: NodeId,
        group: GroupId,
        message: HandoverMessage,
        host: &mut HostAccess<'_>,
    ) {
        match message {
            HandoverMessage::PieceWanted { offset } => {
                if let Some(message) = self.chunk(from, group, offset, &host.view()) {
                    host.ctx.transmit(
                        from,
                        Channel::Bulk,
                        NodeMessage::Handover { group, message },
                    );
                }
            }
            HandoverMessage::Piece {
                offset,
                bytes,
                is_last,
            } => {
                let Some(fetch) = self.replicas.fetches.get_mut(&group) else {
                    return;
                };
                let is_next = from == fetch.holder
                    && offset == fetch.bytes.len() as u64
                    && !fetch.is_complete;
                if !is_next || fetch.bytes.len() + bytes.len() > MAX_COPY_BYTES {
                    return;
                }
                fetch.bytes.extend_from_slice(&bytes);
                fetch.is_complete = is_last;
                fetch.progress_at = host.ctx.now.time;
                if is_last {
                    self.update_regions(host);
                } else {
                    fetch.ask(group, &mut host.ctx);
                }
            }
        }
    }

    fn chunk(
        &self,
        requester: NodeId,
        group: GroupId,
        offset: u64,
        host: &HostView<'_>,
    ) -> Option<HandoverMessage> {
        // No other member may read the whole state.
        if !host
            .own
            .cluster_state?
            .regions()
            .get(&group)?
            .voters
            .contains(&requester)
        {
            return None;
        }
        let copy = self.held_copy(group, host)?;
        let start = usize::try_from(offset)
            .ok()
            .filter(|start| *start < copy.len())?;
        let end = copy.len().min(start + CHUNK_BYTES);
        Some(HandoverMessage::Piece {
            offset,
            bytes: copy.slice(start..end),
            is_last: end == copy.len(),
        })
    }

    /// What a holder or a first voter waits for.
    pub(super) fn handover_problems(&self, host: &HostView<'_>) -> Vec<String> {
        let mut problems = Vec::new();
        let Some(state) = host.own.cluster_state else {
            return problems;
        };
        for (group, RegionInfo { name, voters, .. }) in state.regions() {
            if voters.is_empty() && self.held_copy(*group, host).is_some() {
                problems.push(format!(
                    "this host holds the data of the state machine {name}, and cannot run it; \
                     start its program on a host that takes part in {name}. That host fetches \
                     the data automatically"
                ));
            }
            let stalled = self
                .replicas
                .fetches
                .get(group)
                .filter(|fetch| host.now.since(fetch.progress_at) > MAX_TIMEOUT);
            if let Some(holder) = stalled.and_then(|fetch| state.member(fetch.holder)) {
                problems.push(format!(
                    "this host waits for the data of the state machine {name} from {}; start that host, or check the network. `hivemind region \
                     copies` lists the other copies",
                    holder.name
                ));
            }
        }
        problems
    }
}
