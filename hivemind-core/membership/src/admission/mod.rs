//! Makes this node a member and keeps its membership current, and helps other nodes to do the same.
//! The control plane decides which nodes may join.
//!
//! | module | job |
//! |---|---|
//! | `client` | requests to join, to resume or to resync, and judges the responses |
//! | `claim_verifier`, `join_responses` | decide when to believe a response that no known voter gave |
//! | `own_membership` | what this node knows about its own membership |
//! | `server` | responds to the requests of other nodes |
//! | `refused_joins` | reports the hosts that are turned away although the cluster has issued their token |
//! | `refused_ships` | keeps from a ship what would stop it, and reports why it cannot return |
//! | `snapshot_transfer` | carries a cluster state from the server to the client |
//! | `return_announcement`, `settings_update` | tell the cluster what has changed since the last start |

mod claim_verifier;
mod client;
mod join_responses;
pub mod own_membership;
mod refused_joins;
mod refused_ships;
mod return_announcement;
mod server;
mod settings_update;
mod snapshot_transfer;

use std::net::SocketAddr;

use hivemind_types::Symptom;
use hivemind_types::ids::{NodeId, PublicKey};
use hivemind_types::wire::command::Refusal;

use self::client::Client;
use self::own_membership::{OwnMembership, Phase};
pub use self::refused_joins::RefusedJoins;
pub use self::refused_ships::RefusedShips;
pub use self::return_announcement::ReturnAnnouncement;
use self::server::Server;
pub use self::server::notify_copy;
pub use self::settings_update::SettingsUpdate;
use crate::context::Context;
use crate::event_source::EventSource;
use crate::protocol::message::ClusterSnapshot;

/// What the node must do after a response.
#[derive(Debug)]
pub enum Output {
    /// The join was granted. The node is a member under the new id once that is durable.
    StoreGrant {
        /// The new id.
        node: NodeId,
        /// The cluster state with which the node starts.
        snapshot: Box<ClusterSnapshot>,
    },
    /// The node is still a member, and continues from its last position.
    Resume,
    /// The node is still a member, but needs a snapshot.
    Resync,
    /// The node is still a member, and continues from this snapshot.
    Install(Box<ClusterSnapshot>),
    /// The membership has ended on request, but this node did not receive the event. The node
    /// stops.
    Left,
    /// The membership has ended for another reason. The node joins again.
    Rejoin,
    /// The cluster refuses the join. The node stops.
    Refused(Refusal),
    /// Another process keeps this id. The node stops.
    DuplicateId {
        /// The id that both processes use.
        node: NodeId,
    },
}

/// The admission of this node, and of other nodes through it.
#[derive(Debug, Default)]
pub struct Admission {
    client: Client,
    server: Server,
    /// Tells the cluster that this node is back, and at which addresses.
    pub return_announcement: ReturnAnnouncement,
    /// Tells the cluster the roles, the vote and the features of this node.
    pub settings_update: SettingsUpdate,
    /// The node is known to be a member still: it bootstrapped the cluster, its join was granted,
    /// another member said so, or a quorum follows it.
    membership_confirmed: bool,
    /// The node proposed to end its own membership, and was not refused.
    leave_requested: bool,
    /// On a ship: why a member has refused this node, since the last frame of a voter.
    refusal: Option<Refusal>,
    /// That member, until this node asks it again.
    refused_by: Option<PublicKey>,
}

impl Admission {
    /// `first_voters` are the keys of the voters that admitted this node.
    pub fn new(seeds: Vec<SocketAddr>, awaits_seeds: bool, first_voters: Vec<PublicKey>) -> Self {
        Admission {
            client: Client::new(seeds, awaits_seeds, first_voters),
            ..Admission::default()
        }
    }

    /// The next request goes to these seeds.
    pub fn set_seeds(&mut self, seeds: Vec<SocketAddr>) {
        self.client.set_seeds(seeds);
    }

    /// The node has proof that it is a member.
    pub fn confirm_membership(&mut self) {
        self.membership_confirmed = true;
    }

    /// Whether the node has been a member at some time since its start.
    pub fn is_membership_confirmed(&self) -> bool {
        self.membership_confirmed
    }

    /// The node has proposed to end its own membership.
    pub fn on_leave_proposed(&mut self) {
        self.leave_requested = true;
    }

    /// That proposal was certainly not committed.
    pub fn on_leave_refused(&mut self) {
        self.leave_requested = false;
    }

    /// A member refuses this host of a ship. A false notice only slows it down until a voter
    /// responds.
    pub fn on_ship_refused(&mut self, peer: PublicKey, refusal: Refusal) {
        self.refused_by = Some(peer);
        self.refusal = Some(refusal);
    }

    /// Whether this node is refused. Without a leader, it then sends nothing ashore but the
    /// check whether it is still a member.
    pub fn is_refused(&self) -> bool {
        self.refusal.is_some()
    }

    /// Why this node [is refused](Self::is_refused), and what to do.
    pub fn refusal_finding(&self) -> Option<Symptom> {
        self.refusal.as_ref().map(refused_ships::own_finding)
    }

    fn end_of_membership(&self) -> Output {
        if self.leave_requested {
            Output::Left
        } else {
            Output::Rejoin
        }
    }

    /// Sends what is due: the check whether this node is still a member, and on a voter the
    /// notice of a new generation.
    pub fn handle_check_timer(&mut self, own: &OwnMembership<'_>, ctx: &mut Context<'_>) {
        self.ask_if_still_a_member(own, ctx);
        let Some(state) = own.cluster_state else {
            return;
        };
        if own.phase == Phase::Member && !own.is_degraded && state.is_voter(ctx.node) {
            self.announce_generation(state, ctx);
        }
    }
}
