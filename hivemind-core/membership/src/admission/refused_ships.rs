//! Keeps from the hosts of a ship what would stop them, and reports why they cannot return.
//!
//! A node stops if it learns of a feature that it lacks, or follows a generation that has not
//! admitted it. A ship has no operator for that. So the other members drop the frames of such a
//! host, which then works as if it were partitioned. This needs no help from the host, so it also
//! protects older versions. An evicted host is never refused here: it must learn of its eviction.

use std::collections::BTreeSet;
use std::time::Duration;

use hivemind_types::SmallMap;
use hivemind_types::bounded_map::BoundedMap;
use hivemind_types::cluster_state::ClusterState;
use hivemind_types::ids::{NodeId, PublicKey};
use hivemind_types::injected_bug::InjectedBug;
use hivemind_types::problem::ProblemKind;
use hivemind_types::settings::Settings;
use hivemind_types::time::Time;
use hivemind_types::wire::command::Refusal;
use hivemind_types::wire::feature::{FeatureName, MAX_LACKING};
use hivemind_types::wire::site::Location;
use hivemind_types::{ProblemSubject, Symptom};

use crate::context::{Context, Recipient};
use crate::protocol::frame::Channel;
use crate::protocol::message::AdmissionMessage;
use crate::protocol::node_message::NodeFrame;

/// The maximum number of peers in each table.
const MAX_PEERS: usize = 16_384;
/// The minimum time between two notices to a refused host.
const NOTICE_INTERVAL: Duration = Duration::from_secs(20);
/// `hivemind problems` reports a refusal for at least this time. By then, the voters have marked a
/// member as cut off.
const MIN_LIFETIME: Duration = Duration::from_secs(130);
/// A voter remembers a host that is not admitted for this time, because its link may be down for
/// most of the day.
const FORGOTTEN_LIFETIME: Duration = Duration::from_hours(24);
/// A host follows a signed recovery within this time.
const FOLLOW_TIME: Duration = Duration::from_secs(30);
/// The maximum number of hosts that a problem names.
const MAX_NAMED: usize = 3;

/// What a peer has said about its process when it connected.
#[derive(Clone, Debug)]
struct Hello {
    /// `None` ashore.
    ship: Option<String>,
    /// The features of this node that it lacks.
    lacking: Vec<FeatureName>,
}

#[derive(Clone, Copy, Debug, PartialEq, Eq, PartialOrd, Ord)]
enum Cause {
    /// It lacks an enabled feature.
    Version,
    /// It joined after the state from which the cluster was restored.
    Forgotten,
    /// It stays in a former generation, although it was told of this one.
    FormerGeneration,
    /// It does not trust the current CA.
    Certificate,
}

#[derive(Debug)]
struct RefusedHost {
    ship: Option<String>,
    cause: Cause,
    first_at: Time,
    last_at: Time,
    next_notice: Time,
}

/// The hosts of ships that this node has turned away, with the reasons.
#[derive(Debug, Default)]
pub struct RefusedShips {
    /// Only peers that are on a ship or lack a feature, or once did.
    hellos: BoundedMap<PublicKey, Hello, MAX_PEERS>,
    hosts: SmallMap<PublicKey, RefusedHost>,
}

impl RefusedShips {
    /// See `MachineInput::Connected` in `hivemind-core`.
    pub fn on_connected(
        &mut self,
        peer: PublicKey,
        features: &BTreeSet<FeatureName>,
        settings: &Settings,
    ) {
        let lacking = settings
            .features
            .difference(features)
            .filter(|feature| !feature.declares_location());
        let ship = Location::declared_in(features)
            .filter(|location| location.is_behind_nat)
            .map(|location| location.site.to_string());
        let hello = Hello {
            ship,
            lacking: lacking.cloned().collect(),
        };
        if hello.ship.is_some() || !hello.lacking.is_empty() || self.hellos.get(&peer).is_some() {
            self.hellos.insert(peer, hello);
        }
    }

    /// See `MachineInput::Distrusted` in `hivemind-core`.
    pub fn on_distrusted(&mut self, peer: PublicKey, state: &ClusterState, now: Time) {
        if let Some(ship) = state.member_by_key(&peer).and_then(|member| member.site()) {
            self.record(peer, Some(ship), Cause::Certificate, now);
        }
    }

    /// A member takes part in the cluster again.
    pub fn on_contact(&mut self, node: NodeId, state: &ClusterState) {
        if !self.hosts.is_empty()
            && let Some(member) = state.member(node)
        {
            self.hosts.remove(&member.key);
        }
    }

    /// The enabled features that the process of a member aboard lacks. A member that is out of
    /// scope may be aboard too.
    pub fn missing_features(
        &self,
        peer: &PublicKey,
        node: NodeId,
        state: &ClusterState,
        settings: &Settings,
    ) -> Vec<FeatureName> {
        let Some(hello) = self.hellos.get(peer) else {
            return Vec::new();
        };
        let may_be_aboard = state.is_member(node)
            && state
                .member(node)
                .is_none_or(|member| member.is_aboard() && member.key == *peer);
        if !may_be_aboard || settings.has_bug(InjectedBug::RefusedShipInformed) {
            return Vec::new();
        }
        hello
            .lacking
            .iter()
            .filter(|feature| state.features().contains(*feature))
            .take(MAX_LACKING)
            .cloned()
            .collect()
    }

    /// Whether a frame must be dropped. `is_decided` says whether this node knows that the key of
    /// the peer may join, or is revoked.
    pub fn refuses(
        &mut self,
        peer: PublicKey,
        frame: &NodeFrame,
        is_decided: impl FnOnce() -> bool,
        state: &ClusterState,
        ctx: &mut Context<'_>,
    ) -> bool {
        let header = &frame.header;
        let Some(hello) = self.hellos.get(&peer) else {
            return false;
        };
        if header.cluster != Some(state.cluster())
            || header.epoch.history() > state.epoch().history()
        {
            return false;
        }
        let features = self.missing_features(&peer, header.from, state, ctx.settings);
        if !features.is_empty() {
            if let Some(ship) = state.site_of(header.from) {
                self.record(peer, Some(ship), Cause::Version, ctx.now.time);
                self.notify(peer, Refusal::MissingFeatures { features }, ctx);
            }
            return true;
        }

        if header.epoch.history() == state.epoch().history() {
            return false;
        }
        if let Some(member) = state.member_by_key(&peer) {
            if member.is_aboard() {
                self.record(peer, member.site(), Cause::FormerGeneration, ctx.now.time);
            }
            return false;
        }
        let is_known = state.absent_by_key(&peer).is_some()
            || (!state.is_full() && state.is_member(header.from));
        if is_known || hello.ship.is_none() || is_decided() {
            self.hosts.remove(&peer);
            return false;
        }
        let ship = hello.ship.clone();
        self.record(peer, ship.as_deref(), Cause::Forgotten, ctx.now.time);
        self.notify(peer, Refusal::NotEnrolled, ctx);
        true
    }

    fn record(&mut self, peer: PublicKey, ship: Option<&str>, cause: Cause, now: Time) {
        if let Some(host) = self.hosts.get_mut(&peer).filter(|host| host.cause == cause) {
            host.last_at = now;
        } else if self.hosts.len() < MAX_PEERS {
            self.hosts.insert(
                peer,
                RefusedHost {
                    ship: ship.map(str::to_owned),
                    cause,
                    first_at: now,
                    last_at: now,
                    next_notice: now,
                },
            );
        }
    }

    /// Tells a host to retry slowly. The notice is not a response to a join request.
    fn notify(&mut self, peer: PublicKey, refusal: Refusal, ctx: &mut Context<'_>) {
        let Some(host) = self
            .hosts
            .get_mut(&peer)
            .filter(|host| host.next_notice <= ctx.now.time)
        else {
            return;
        };
        host.next_notice = ctx.now.time + NOTICE_INTERVAL;
        let notice = AdmissionMessage::Refused { nonce: 0, refusal };
        ctx.transmit_to(Recipient::Key(peer), Channel::Ordered, notice);
    }

    /// Forgets the hosts that are gone, or may have returned through another member.
    pub fn forget_old(&mut self, own: NodeId, state: &ClusterState, now: Time) {
        self.hosts.retain(|key, host| {
            let age = now.since(host.last_at);
            match (state.member_by_key(key), host.cause) {
                (None, Cause::Forgotten) => {
                    age < if state.is_voter(own) {
                        FORGOTTEN_LIFETIME
                    } else {
                        MIN_LIFETIME
                    }
                }
                (None, _) | (Some(_), Cause::Forgotten) => false,
                (Some(member), _) => age < MIN_LIFETIME || state.has_failed(member.node),
            }
        });
    }

    /// One finding for each ship and cause.
    pub fn findings(&self, state: &ClusterState) -> Vec<Symptom> {
        // A host that a slice lacks may only have another id.
        if !state.is_full() {
            return Vec::new();
        }
        let mut ships: SmallMap<(Option<&str>, Cause), Vec<&str>> = SmallMap::new();
        for (key, host) in &self.hosts {
            if host.cause != Cause::FormerGeneration
                || host.last_at.since(host.first_at) >= FOLLOW_TIME
            {
                let names = ships.entry((host.ship.as_deref(), host.cause)).or_default();
                names.extend(state.member_by_key(key).map(|member| member.name.as_str()));
            }
        }
        ships
            .into_iter()
            .map(|((ship, cause), names)| describe(ship, cause, names))
            .collect()
    }
}

fn describe(ship: Option<&str>, cause: Cause, mut names: Vec<&str>) -> Symptom {
    let Some(ship) = ship else {
        let message = format!(
            "hosts with an older version, perhaps of a ship, cannot return: {}. If `join` \
             refuses the directory, delete its certificate.pem",
            cause.advice()
        );
        return Symptom::new(cause.kind(), "refused-ships", message).about(ProblemSubject::Cluster);
    };
    names.sort_unstable();
    if names.len() > MAX_NAMED {
        names.truncate(MAX_NAMED);
        names.push("and more");
    }
    let hosts = if names.is_empty() {
        String::new()
    } else {
        format!(" ({})", names.join(", "))
    };
    let message = format!(
        "hosts of the ship {ship}{hosts} cannot return, and work autonomously: {}",
        cause.advice()
    );
    Symptom::new(cause.kind(), "refused", message).about(ProblemSubject::Site(ship.to_owned()))
}

/// What a refused host says about itself.
pub(super) fn own_finding(refusal: &Refusal) -> Symptom {
    let cause = if matches!(refusal, Refusal::MissingFeatures { .. }) {
        Cause::Version
    } else {
        Cause::Forgotten
    };
    Symptom::new(
        cause.kind(),
        "refused",
        format!(
            "the cluster refuses hosts of this ship, which work autonomously: {}",
            cause.advice()
        ),
    )
}

impl Cause {
    fn kind(self) -> ProblemKind {
        match self {
            Cause::Version | Cause::Forgotten => ProblemKind::NotAdmitted,
            Cause::FormerGeneration => ProblemKind::UnconfirmedRecovery,
            Cause::Certificate => ProblemKind::Certificate,
        }
    }

    fn advice(self) -> &'static str {
        match self {
            Cause::Version => {
                "their version lacks an enabled feature. Install the version of the voters on \
                 each, and restart it with its data directory, which has its queued events"
            }
            Cause::Forgotten => {
                "the cluster was restored to a time before they joined. Create their streams \
                 again, and a token with their roles and grants. On each, stop the daemon, and \
                 run `hivemind join TOKEN`. Keep its data directory, which has its queued events"
            }
            Cause::FormerGeneration => {
                "the recovery key that they know has not signed the recovery of the cluster. On each, run `hivemind recover --follow STATEMENT`, \
                 as the recovery has printed it. Their queued events stay"
            }
            Cause::Certificate => {
                "they do not trust the current CA, because they have missed two rotations or a \
                 restore. Create a token with their roles and grants. On each, stop the daemon, \
                 and run `hivemind join TOKEN`. Keep its data directory, which has its queued \
                 events"
            }
        }
    }
}
