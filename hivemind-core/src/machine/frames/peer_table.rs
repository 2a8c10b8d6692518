//! What this node knows about its peers from their frames: who they are, and where they can be
//! reached.

use std::collections::BTreeMap;
use std::net::SocketAddr;
use std::time::Duration;

use hivemind_membership::admission;
use hivemind_membership::context::{Context, DropReason, Report};
use hivemind_membership::protocol::frame::Header;
use hivemind_membership::swim::Membership;

use super::member_processes::{MemberProcesses, ProcessCheck};
use super::out_of_scope_peers::OutOfScopePeers;
use crate::cluster_state::ClusterState;
use crate::ids::{NodeId, PublicKey};
use crate::machine::interface::effect::Destination;
use crate::node_message::NodeMessage;
use crate::time::Time;
use crate::wire::member_info::JoinRequest;

/// A refused copy of a data directory is listed by `hivemind problems` for this time. It has
/// stopped, but may be started again.
const COPY_LIFETIME: Duration = Duration::from_secs(180);

/// The owner of the key that a frame came from, as far as this node can tell.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub(crate) enum KeyOwner {
    /// A member with the key of the connection.
    Member,
    /// A member of another neighborhood. Its key cannot be verified, but the message needs no
    /// trust.
    OutOfScope,
    /// Not a member as far as this node knows. It may have joined since.
    Unknown,
    /// A process with the id and key of this node. It may run on a copy of this node's data
    /// directory.
    ThisNode,
}

#[derive(Debug, Default)]
pub(crate) struct PeerTable {
    processes: MemberProcesses,
    /// The last source address of each member, if the cluster state does not list it.
    sources: BTreeMap<NodeId, SocketAddr>,
    out_of_scope: OutOfScopePeers,
    /// Copies of the data directories of members, by the key of the member.
    copies: BTreeMap<PublicKey, RefusedCopy>,
}

/// A refused process on a copy of a member's data directory.
#[derive(Clone, Copy, Debug)]
pub(crate) struct RefusedCopy {
    /// The address of the process that keeps the identity.
    pub(crate) original: SocketAddr,
    /// The address of the copy.
    pub(crate) copy: SocketAddr,
    last_frame_at: Time,
}

impl RefusedCopy {
    fn is_recent(&self, now: Time) -> bool {
        now.since(self.last_frame_at) < COPY_LIFETIME
    }
}

impl PeerTable {
    /// Identifies the sender of a frame by its key, and remembers its address.
    ///
    /// # Errors
    /// The reason why the frame must be dropped.
    pub(crate) fn identify(
        &mut self,
        peer: PublicKey,
        source: SocketAddr,
        header: &Header,
        message: &NodeMessage,
        cluster_state: &ClusterState,
        ctx: &mut Context<'_>,
    ) -> Result<KeyOwner, DropReason> {
        let Some(member) = cluster_state.member(header.from) else {
            if !cluster_state.is_member(header.from) || cluster_state.is_full() {
                return Ok(KeyOwner::Unknown);
            }
            let has_other_id = cluster_state.member_by_key(&peer).is_some();
            self.out_of_scope
                .check(peer, header.from, message, has_other_id)?;
            return Ok(KeyOwner::OutOfScope);
        };
        if member.key != peer {
            // While this node follows a new generation, its cluster state is that of the former
            // one, in which another node may have this id.
            let is_same_history = header.epoch.history() == cluster_state.epoch().history();
            return if is_same_history {
                Err(DropReason::KeyMismatch)
            } else {
                Ok(KeyOwner::Unknown)
            };
        }
        if header.from == ctx.node {
            return Ok(KeyOwner::ThisNode);
        }
        self.check_process(
            peer,
            source,
            header,
            cluster_state.is_voter(header.from),
            ctx,
        )?;
        if member.addresses.contains(&source) {
            self.sources.remove(&header.from);
        } else {
            self.sources.insert(header.from, source);
        }
        Ok(KeyOwner::Member)
    }

    /// Drops frames of earlier processes and of copies of a member.
    fn check_process(
        &mut self,
        peer: PublicKey,
        source: SocketAddr,
        header: &Header,
        is_voter: bool,
        ctx: &mut Context<'_>,
    ) -> Result<(), DropReason> {
        match self.processes.check(
            (header.from, is_voter),
            header.boot,
            source,
            ctx.settings.duplicate_after,
            ctx.now.time,
        ) {
            ProcessCheck::Current => return Ok(()),
            ProcessCheck::Outdated => {}
            ProcessCheck::Copy { original } => {
                self.refuse(header.from, peer, header, original, source, ctx);
            }
        }
        Err(DropReason::StaleBoot)
    }

    /// Refuses a process that asks to join with the key of a member, if another process of that
    /// member keeps running.
    ///
    /// # Errors
    /// [`DropReason::StaleBoot`] in that case.
    pub(crate) fn check_joiner(
        &mut self,
        peer: PublicKey,
        source: SocketAddr,
        header: &Header,
        cluster_state: &ClusterState,
        ctx: &mut Context<'_>,
    ) -> Result<(), DropReason> {
        let Some(member) = cluster_state.member_by_key(&peer) else {
            return Ok(());
        };
        let Some(original) = self.processes.check_joiner(
            member.node,
            header.boot,
            ctx.settings.duplicate_after,
            ctx.now.time,
        ) else {
            return Ok(());
        };
        self.refuse(member.node, peer, header, original, source, ctx);
        Err(DropReason::StaleBoot)
    }

    /// Whether a join would end the membership of a process that may still run.
    pub(crate) fn would_oust(
        &self,
        request: &JoinRequest,
        cluster_state: &ClusterState,
        ctx: &Context<'_>,
    ) -> bool {
        let replaced = cluster_state
            .member_by_key(&request.key)
            .map(|member| member.node)
            .filter(|node| request.previous == Some(*node));
        replaced.is_some_and(|node| {
            node == ctx.node
                || self
                    .processes
                    .is_in_use(node, ctx.settings.duplicate_after, ctx.now.time)
        })
    }

    /// Reports a copy of the member `node`, and tells it to stop.
    fn refuse(
        &mut self,
        node: NodeId,
        peer: PublicKey,
        header: &Header,
        original: SocketAddr,
        copy: SocketAddr,
        ctx: &mut Context<'_>,
    ) {
        ctx.report(Report::DuplicateNode {
            node,
            original,
            copy,
        });
        self.copies.retain(|_, known| known.is_recent(ctx.now.time));
        let refused = RefusedCopy {
            original,
            copy,
            last_frame_at: ctx.now.time,
        };
        self.copies.insert(peer, refused);
        admission::notify_copy(header.from, header.boot, peer, ctx);
    }

    /// Whether a member keeps sending from an earlier start than one that this node has heard.
    pub(crate) fn is_reverted(&self, node: NodeId, duplicate_after: Duration) -> bool {
        self.processes.is_reverted(node, duplicate_after)
    }

    pub(crate) fn remove(&mut self, node: NodeId) {
        self.processes.remove(node);
        self.sources.remove(&node);
        self.out_of_scope.remove(node);
    }

    /// The refused copies with the keys of their members, for some time after the last frame of the
    /// copy.
    pub(crate) fn copies(&self, now: Time) -> impl Iterator<Item = (&PublicKey, &RefusedCopy)> {
        self.copies
            .iter()
            .filter(move |(_, copy)| copy.is_recent(now))
    }

    /// The address from which the last frame of a member came, if the member does not advertise it.
    pub(crate) fn other_source(&self, node: NodeId) -> Option<SocketAddr> {
        self.sources.get(&node).copied()
    }

    /// The key and the addresses of a member. `None` if the node is not a member, or its key is not
    /// known.
    pub(crate) fn destination(
        &self,
        own: NodeId,
        node: NodeId,
        cluster_state: &ClusterState,
        membership: &Membership,
    ) -> Option<Destination> {
        if let Some(member) = cluster_state.member(node) {
            // Only the side that opened a QUIC connection can change its address, so a member
            // behind NAT opens all of its connections. Outside its site, other machines may have
            // its private addresses.
            if member.is_behind_nat() && !cluster_state.can_connect(own, node) {
                return Some(Destination {
                    key: Some(member.key),
                    addresses: Vec::new(),
                });
            }
            let addresses = self
                .other_source(node)
                .into_iter()
                .chain(member.addresses.iter().copied())
                .collect();
            return Some(Destination {
                key: Some(member.key),
                addresses,
            });
        }
        if !cluster_state.is_member(node) {
            return None;
        }
        // A key that the peer proved in a connection takes precedence over what other nodes say.
        let hint = membership.peer_hint(node);
        let key = self.out_of_scope.key(node).or(hint.map(|hint| hint.key))?;
        let addresses = hint
            .filter(|hint| hint.key == key)
            .map(|hint| hint.addresses.clone())
            .unwrap_or_default();
        Some(Destination {
            key: Some(key),
            addresses,
        })
    }
}
