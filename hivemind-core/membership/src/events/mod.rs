//! The event log of a node: receives, verifies and forwards events, requests missing ones, and
//! maintains the cluster state.
//!
//! Events form a hash chain, and voters sign checkpoints of it. A node that forwards events
//! therefore cannot alter, invent or reorder them (compare Haber and Stornetta, "How to time-stamp
//! a digital document", 1991).
//!
//! Events spread by push, and pull repairs what push misses (Demers et al., "Epidemic algorithms
//! for replicated database maintenance", 1987). A single event is pushed (`dissemination`). In a
//! burst (`event_rate`), events are announced and pulled (`pull`). Peers that send wrong data are
//! ignored for a while (`peer_penalties`).

mod dissemination;
mod event_rate;
mod event_tail;
mod peer_penalties;
mod pull;
mod pull_server;
mod ship_pace;
#[cfg(test)]
mod tests;

use std::collections::VecDeque;

use hivemind_types::cluster_state::{ApplyEventError, ClusterState};
use hivemind_types::ids::{Index, NodeId, Position};
use hivemind_types::wire::event::{Checkpoint, Event, LeaveReason, LogEvent};
use hivemind_types::wire::member_info::MemberInfo;

use self::dissemination::Dissemination;
pub use self::dissemination::GossipPeers;
use self::event_tail::EventTail;
use self::peer_penalties::PeerFault;
use self::pull::PullState;
use self::pull_server::PullRateLimit;
pub use self::ship_pace::EventPace;
use crate::context::timers::Timer;
use crate::context::{Context, Recipient, Report};
use crate::event_source::EventSource;
use crate::protocol::batch_verification::{self, BatchError};
use crate::protocol::frame::{Channel, Header};
use crate::protocol::message::{EventBatch, EventsMessage};
use crate::protocol::node_message::NodeMessage;

/// The largest batch that is pushed, in bytes of events. A larger one is announced and pulled.
const PUSH_LIMIT: usize = 8 << 10;

/// What the event log asks the machine to do.
#[derive(Clone, Debug)]
#[expect(
    clippy::large_enum_variant,
    reason = "nearly all outputs are of the large variant, and none is stored for long"
)]
pub enum EventLogOutput {
    /// An event was applied.
    Applied {
        /// The position after the event.
        position: Position,
        /// The event as it is stored in the log.
        logged: LogEvent,
        /// The decoded event.
        event: Event,
    },
    /// Events that this node lacks were compacted. It must resync.
    MissingEvents,
    /// Voters signed an event that this build does not know. Stop the node. It continues after an
    /// upgrade.
    UnknownEvent {
        /// The index of the event.
        index: Index,
    },
    /// An event that voters signed cannot be applied, so the cluster state of this node is damaged.
    /// It must resync.
    DamagedState,
}

/// The event log of one node.
#[derive(Debug)]
pub struct EventLog {
    cluster_state: ClusterState,
    tail: EventTail,
    /// Events from before this start. Peers do not get them, because their checkpoints are not
    /// kept.
    earlier: Vec<LogEvent>,
    pull: PullState,
    dissemination: Dissemination,
    rate_limit: PullRateLimit,
    outputs: VecDeque<EventLogOutput>,
    /// Whether the own control plane has contradicted an applied event, so its next ones may not
    /// fit the state.
    has_forked: bool,
}

impl EventLog {
    /// A log that continues from `cluster_state` and keeps `tail_limit` bytes of events.
    pub fn new(cluster_state: ClusterState, tail_limit: usize) -> Self {
        let tail = EventTail::new(cluster_state.position(), tail_limit);
        EventLog {
            tail,
            cluster_state,
            earlier: Vec::new(),
            pull: PullState::default(),
            dissemination: Dissemination::default(),
            rate_limit: PullRateLimit::default(),
            outputs: VecDeque::new(),
            has_forked: false,
        }
    }

    /// Restores events from before this start: the latest ones without a gap, up to the size limit.
    pub fn restore_history(&mut self, events: Vec<LogEvent>) {
        let last = self.position().index;
        let mut expected = last;
        let mut bytes = 0;
        let fits = |logged: &LogEvent| {
            bytes += logged.payload.len();
            let fits = logged.index == expected
                && expected >= self.cluster_state.floor()
                && bytes <= self.tail.limit();
            expected = Index(expected.0.saturating_sub(1));
            fits
        };
        self.earlier = events
            .into_iter()
            .rev()
            .skip_while(|logged| logged.index > last)
            .take_while(fits)
            .collect();
        self.earlier.reverse();
    }

    /// The cluster state after all applied events.
    #[inline]
    pub fn cluster_state(&self) -> &ClusterState {
        &self.cluster_state
    }

    /// Saves memory in simulations. See [`ClusterState::share_memory_with`].
    pub fn share_memory_with(&mut self, other: &ClusterState) {
        self.cluster_state.share_memory_with(other);
    }

    /// The position after the last applied event.
    #[inline]
    pub fn position(&self) -> Position {
        self.cluster_state.position()
    }

    /// Sets the size of the events that are kept, in bytes.
    pub fn set_tail_limit(&mut self, bytes: usize) {
        self.tail.set_limit(bytes);
    }

    /// The recent events, oldest first, including those from before this start.
    pub fn recent_events(&self) -> impl Iterator<Item = LogEvent> {
        let floor = self.floor();
        let is_contiguous = self
            .earlier
            .last()
            .is_some_and(|last| last.index.next() == floor);
        // The caller expects consecutive events.
        let earlier: &[LogEvent] = if is_contiguous { &self.earlier } else { &[] };
        earlier.iter().cloned().chain(self.tail.events())
    }

    /// The index of the first event that this node can send to peers.
    pub fn floor(&self) -> Index {
        self.tail.floor()
    }

    /// The next output.
    #[inline]
    pub fn poll_output(&mut self) -> Option<EventLogOutput> {
        self.outputs.pop_front()
    }

    /// Applies and forwards events from this node's own control plane. If it `is_leader`, it also
    /// sends them to other neighborhoods.
    pub fn commit(
        &mut self,
        events: Vec<LogEvent>,
        is_leader: bool,
        peers: &GossipPeers,
        ctx: &mut Context<'_>,
    ) {
        let before = self.position();
        // Voters have signed another event with the same index before. One of them has lost data.
        if events.iter().any(|logged| self.tail.contradicts(logged)) {
            self.has_forked = true;
            ctx.report(Report::Fork { with: ctx.node });
        }
        let mut former_members = Vec::new();
        for logged in events.iter().filter(|logged| logged.index > before.index) {
            let state_before = is_leader.then(|| self.cluster_state.clone());
            match self.apply(logged) {
                Ok(left) => former_members.extend(
                    state_before
                        .zip(left)
                        .and_then(|(state, node)| state.member(node).cloned()),
                ),
                Err(error) => {
                    let is_unknown = matches!(error, ApplyEventError::Unknown { .. });
                    debug_assert!(
                        is_unknown || self.has_forked,
                        "an event of this node's control plane cannot be applied: {error}"
                    );
                    return self.on_inapplicable_event(&error);
                }
            }
        }
        if self.position().index == before.index {
            return;
        }
        self.pull.remove_caught_up(self.position().index);
        if !former_members.is_empty()
            && let Some(batch) = self.signed_events_after(&before, ctx)
        {
            former_members
                .iter()
                .for_each(|member| send_to_former_member(member, &batch, ctx));
        }
        self.forward(ctx.node, &before, is_leader, peers, ctx);
    }

    /// Replaces a partial cluster state by a full one, if that has the same position. Returns
    /// whether it did.
    pub fn adopt_full_state(&mut self, cluster_state: &ClusterState) -> bool {
        let is_suitable = cluster_state.is_full() && cluster_state.position() == self.position();
        if is_suitable {
            self.cluster_state = cluster_state.clone();
        }
        is_suitable
    }

    /// Replaces everything that this node knows, after a resync or a snapshot of the control plane.
    pub fn replace(&mut self, cluster_state: ClusterState, ctx: &Context<'_>) {
        let limit = if cluster_state.is_voter(ctx.node) {
            ctx.settings.events.voter_tail_bytes
        } else {
            ctx.settings.events.tail_bytes
        };
        self.tail = EventTail::new(cluster_state.position(), limit);
        self.earlier = Vec::new();
        self.cluster_state = cluster_state;
        self.forget_timers();
    }

    /// Starts pulls and announcements anew. Their timers are dropped while the node is not a
    /// member.
    pub fn forget_timers(&mut self) {
        self.pull.reset();
        self.dissemination.reset();
    }

    /// A checkpoint of the current position. A voter signs one if there is none.
    pub fn checkpoint(&mut self, ctx: &Context<'_>) -> Option<Checkpoint> {
        let position = self.position();
        if let Some(checkpoint) = self.tail.checkpoint_at(position.index) {
            return Some(checkpoint.clone());
        }
        if !self.cluster_state.is_voter(ctx.node) {
            return None;
        }
        let checkpoint = sign_checkpoint(&self.cluster_state, &position, ctx);
        self.tail.add_checkpoint(checkpoint.clone());
        Some(checkpoint)
    }

    /// The checkpoint of the current position, if this node has received or signed one.
    pub fn known_checkpoint(&self) -> Option<&Checkpoint> {
        self.tail.checkpoint_at(self.position().index)
    }

    /// Whether a current voter has signed a checkpoint, in this generation of this cluster.
    pub fn is_authentic(&self, checkpoint: &Checkpoint, ctx: &Context<'_>) -> bool {
        let state = &self.cluster_state;
        checkpoint.cluster == state.cluster()
            && checkpoint.epoch.history() == state.epoch().history()
            && batch_verification::verify_signature(checkpoint, state, ctx.keys).is_ok()
    }

    /// Whether this log ends before a position, or has other events up to it. `chain` is the prefix
    /// of its chain hash.
    pub fn lacks(&self, index: Index, chain: u32) -> bool {
        let known = self.tail.chain_at(index);
        index > self.position().index
            || known.is_some_and(|known| Header::chain_hash_prefix(&known) != chain)
    }

    /// Adds a checkpoint that was verified elsewhere, if it is for the current position.
    pub fn add_checkpoint(&mut self, checkpoint: Checkpoint) {
        if checkpoint.index == self.position().index && checkpoint.chain == self.position().chain {
            self.tail.add_checkpoint(checkpoint);
        }
    }

    /// Handles the position in the header of a frame. `chain` is the prefix of its chain hash. A
    /// position ahead of this node is only a hint.
    pub fn on_peer_position(
        &mut self,
        peer: NodeId,
        index: Index,
        chain: u32,
        ctx: &mut Context<'_>,
    ) {
        let own = self.position().index;
        // Almost every frame has this position, which needs no search in the tail.
        if index == own && chain == Header::chain_prefix(&self.position()) {
            return self.dissemination.mark_up_to_date(peer);
        }
        if index > own {
            self.pull
                .on_peer_ahead(peer, index, &self.cluster_state, ctx);
        } else if self
            .tail
            .chain_at(index)
            .is_some_and(|known| Header::chain_hash_prefix(&known) != chain)
        {
            return self.report_fork(peer, ctx);
        }
        if index >= own {
            self.dissemination.mark_up_to_date(peer);
        }
    }

    /// Like [`on_peer_position`](Self::on_peer_position), unless this node is on a ship that defers
    /// the events.
    pub fn on_frame(&mut self, header: &Header, message: &NodeMessage, ctx: &mut Context<'_>) {
        let own = self.position().index;
        let is_from_shore = self
            .pull
            .ship
            .is_beyond_link(header.from, &self.cluster_state, ctx);
        // All voters that this node knows may have been replaced, and none of them could say so.
        let may_know_other_voters =
            ctx.timers.links.home_voter.is_none() && !self.cluster_state.is_voter(header.from);
        if !is_from_shore
            || may_know_other_voters
            || !self
                .pull
                .ship
                .defers(header.from, header.index, message, own, ctx.now.time)
        {
            self.on_peer_position(header.from, header.index, header.chain, ctx);
        }
    }

    /// Sets how soon this node pulls the events of other sites.
    pub fn set_pace(&mut self, pace: EventPace) {
        self.pull.ship.pace = pace;
    }

    /// On a ship: pulls the deferred events now.
    pub fn catch_up(&mut self, ctx: &mut Context<'_>) {
        if let Some((peer, index)) = self.pull.ship.shore
            && index > self.position().index
        {
            self.pull.ship.await_events(index);
            self.pull
                .on_peer_ahead(peer, index, &self.cluster_state, ctx);
        }
    }

    /// Whether this node has requested a snapshot instead of deferred events.
    pub fn skips_events(&self) -> bool {
        self.pull.ship.has_requested_snapshot
    }

    /// Handles a message about events.
    pub fn handle_message(
        &mut self,
        sender: NodeId,
        message: EventsMessage,
        peers: &GossipPeers,
        ctx: &mut Context<'_>,
    ) {
        match message {
            EventsMessage::Push(_) if self.pull.is_malicious(sender, ctx.now.time) => {}
            EventsMessage::Push(batch) => self.receive(sender, batch, peers, ctx),
            // The position is in the header of the frame.
            EventsMessage::Announce => {}
            EventsMessage::PullResponse(batch) => {
                let last = batch.events.last().map(|logged| logged.index);
                self.receive(sender, batch, peers, ctx);
                self.pull
                    .on_response(sender, last, &self.cluster_state, ctx);
                self.pull.continue_pull(self.position().index, ctx);
            }
            EventsMessage::Pull { after } => self.answer_pull(sender, &after, ctx),
            EventsMessage::TryAnotherPeer => {
                self.pull.on_failure(sender, PeerFault::Unhelpful, ctx);
                self.pull.continue_pull(self.position().index, ctx);
            }
            EventsMessage::Compacted { floor } => self.on_compacted(sender, floor, ctx),
            EventsMessage::ResyncRequest | EventsMessage::Snapshot(_) => {
                debug_assert!(false, "the machine handles these messages")
            }
        }
    }

    /// `sender` no longer has the events that this node asked for.
    fn on_compacted(&mut self, sender: NodeId, floor: Index, ctx: &mut Context<'_>) {
        if floor <= self.position().index.next() {
            self.pull.on_late_compacted(sender, floor, ctx);
            return self.pull.continue_pull(self.position().index, ctx);
        }
        self.pull.on_compacted(sender);
        if self.cluster_state.is_voter(sender) {
            // Voters keep the most events, so no other node has them either.
            self.outputs.push_back(EventLogOutput::MissingEvents);
        } else {
            self.pull.continue_pull(self.position().index, ctx);
        }
    }

    /// Handles a timer. Timers of other subsystems do nothing.
    pub fn handle_timer(&mut self, timer: Timer, peers: &GossipPeers, ctx: &mut Context<'_>) {
        match timer {
            Timer::Pull { attempt } => {
                if let Some((target, request)) =
                    self.pull.on_timer(attempt, &self.cluster_state, peers, ctx)
                {
                    ctx.transmit(target, Channel::Ordered, request);
                }
            }
            Timer::Announce { round } => {
                for target in
                    self.dissemination
                        .announcement_targets(round, &self.cluster_state, peers, ctx)
                {
                    ctx.transmit(target, Channel::Datagram, EventsMessage::Announce);
                }
            }
            _ => {}
        }
    }

    /// Applies and forwards the new events of a batch, as far as they are signed.
    fn receive(
        &mut self,
        sender: NodeId,
        batch: EventBatch,
        peers: &GossipPeers,
        ctx: &mut Context<'_>,
    ) {
        let before = self.position();
        let known = batch
            .events
            .partition_point(|logged| logged.index <= before.index);
        let new = &batch.events[known..];
        let Some(last) = new.last().map(|logged| logged.index) else {
            return;
        };
        let error = self.apply_signed(new, &batch.checkpoints, ctx).err();
        if self.position().index > before.index {
            self.pull.on_success(sender, &self.cluster_state, ctx);
            self.forward(sender, &before, false, peers, ctx);
        }
        match error {
            None => {}
            Some(BatchError::Gap { .. }) => {
                self.pull
                    .on_peer_ahead(sender, last, &self.cluster_state, ctx)
            }
            // The signer may be a voter that this node does not know yet.
            Some(BatchError::UnknownSigner) => {
                self.pull.on_failure(sender, PeerFault::Unhelpful, ctx)
            }
            Some(BatchError::InvalidSignature | BatchError::MissingCheckpoint) => {
                self.pull.on_failure(sender, PeerFault::Malicious, ctx)
            }
            Some(BatchError::ChainMismatch) => {
                self.report_fork(sender, ctx);
                self.pull.on_failure(sender, PeerFault::Malicious, ctx);
            }
        }
    }

    /// Applies new events, one signed part after the other, because the events of one part may
    /// change the voters that sign the next.
    fn apply_signed(
        &mut self,
        events: &[LogEvent],
        checkpoints: &[Checkpoint],
        ctx: &Context<'_>,
    ) -> Result<(), BatchError> {
        let chain_hashes = batch_verification::chain_hashes(&self.position(), events)?;
        let mut rest = events;
        while let Some(last) = rest.last().map(|logged| logged.index) {
            let checkpoint = batch_verification::latest_valid_checkpoint(
                &self.cluster_state,
                last,
                &chain_hashes,
                checkpoints,
                ctx.keys,
            )?;
            let (signed, later) =
                rest.split_at((checkpoint.index.0 - self.position().index.0) as usize);
            for logged in signed {
                if let Err(error) = self.apply(logged) {
                    self.on_inapplicable_event(&error);
                    return Ok(());
                }
            }
            self.add_checkpoint(checkpoint.clone());
            rest = later;
        }
        Ok(())
    }

    /// An event cannot be applied although voters have committed it.
    fn on_inapplicable_event(&mut self, error: &ApplyEventError) {
        self.outputs.push_back(match *error {
            ApplyEventError::Unknown { index } => EventLogOutput::UnknownEvent { index },
            ApplyEventError::Gap { .. } | ApplyEventError::Contradiction { .. } => {
                EventLogOutput::DamagedState
            }
        });
    }

    /// Applies the next event. Returns the member whose membership it ends on request.
    fn apply(&mut self, logged: &LogEvent) -> Result<Option<NodeId>, ApplyEventError> {
        let voters = self.cluster_state.raft_members().clone();
        let event = self.cluster_state.apply(logged)?;
        let position = self.position();
        self.tail.push(
            logged.payload.clone(),
            &position,
            *self.cluster_state.raft_members() != voters,
        );
        if let Event::EpochAdvanced { floor, .. } = event {
            self.tail.compact(floor);
            self.earlier.retain(|logged| logged.index >= floor);
        }
        let left = member_that_left(&event);
        self.outputs.push_back(EventLogOutput::Applied {
            position,
            logged: logged.clone(),
            event,
        });
        Ok(left)
    }

    /// Sends the events after `before` to peers. A single event is pushed, and announced to remote
    /// peers. A burst is only announced.
    fn forward(
        &mut self,
        sender: NodeId,
        before: &Position,
        is_leader: bool,
        peers: &GossipPeers,
        ctx: &mut Context<'_>,
    ) {
        let count = (self.position().index.0 - before.index.0) as usize;
        self.dissemination.on_new_events(count, is_leader, ctx);
        if !self.dissemination.is_burst(ctx) {
            let batch = self
                .signed_events_after(before, ctx)
                .filter(|batch| size_of(batch) <= PUSH_LIMIT);
            let message = batch.map_or(EventsMessage::Announce, EventsMessage::Push);
            for target in self
                .dissemination
                .push_targets(sender, &self.cluster_state, peers, ctx)
            {
                ctx.transmit(target, Channel::Datagram, message.clone());
            }
            for target in self.dissemination.remote_targets(sender, peers, ctx) {
                ctx.transmit(target, Channel::Datagram, EventsMessage::Announce);
            }
        }
        self.dissemination.schedule_announcement(ctx);
    }

    /// All events after `before`, if there is a checkpoint for the last one. A voter can sign it, a
    /// learner cannot.
    fn signed_events_after(&mut self, before: &Position, ctx: &Context<'_>) -> Option<EventBatch> {
        self.checkpoint(ctx)?;
        self.tail.all_after(before)
    }

    fn report_fork(&mut self, with: NodeId, ctx: &mut Context<'_>) {
        if !self.pull.is_malicious(with, ctx.now.time) {
            ctx.report(Report::Fork { with });
            self.pull.on_failure(with, PeerFault::Malicious, ctx);
        }
    }
}

fn size_of(batch: &EventBatch) -> usize {
    batch.events.iter().map(|logged| logged.payload.len()).sum()
}

/// The member whose membership an event ends on request, its own or an operator's.
fn member_that_left(event: &Event) -> Option<NodeId> {
    match event {
        Event::Left {
            node,
            reason: LeaveReason::Requested | LeaveReason::Evicted,
            ..
        } => Some(*node),
        _ => None,
    }
}

/// Sends a node the events that ended its membership, because members stop sending to it.
fn send_to_former_member(member: &MemberInfo, batch: &EventBatch, ctx: &mut Context<'_>) {
    if let Some(&address) = member.addresses.first() {
        let message = NodeMessage::Events(EventsMessage::Push(batch.clone()));
        ctx.transmit_to(
            Recipient::Peer {
                key: member.key,
                address,
            },
            Channel::Ordered,
            message,
        );
    }
}

fn sign_checkpoint(
    cluster_state: &ClusterState,
    position: &Position,
    ctx: &Context<'_>,
) -> Checkpoint {
    let Position {
        epoch,
        index,
        chain,
    } = *position;
    let digest = Checkpoint::digest(cluster_state.cluster(), epoch, index, &chain, ctx.node);
    Checkpoint {
        cluster: cluster_state.cluster(),
        epoch,
        index,
        chain,
        voter: ctx.node,
        signature: ctx.keys.sign(&digest),
    }
}

impl EventSource for EventLog {
    fn cluster_state(&self) -> &ClusterState {
        EventLog::cluster_state(self)
    }

    fn checkpoint(&mut self, ctx: &Context<'_>) -> Option<Checkpoint> {
        EventLog::checkpoint(self, ctx)
    }

    fn events_for_former_member(&mut self, last: Index, ctx: &Context<'_>) -> Option<EventBatch> {
        EventLog::events_for_former_member(self, last, ctx)
    }

    fn use_rate_limit(&mut self, peer: NodeId, bytes: usize, ctx: &Context<'_>) -> bool {
        EventLog::use_rate_limit(self, peer, bytes, ctx)
    }
}
