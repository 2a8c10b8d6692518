//! What the control plane stores about a member, and the request to become one.

use std::collections::BTreeSet;
use std::net::SocketAddr;

use serde::{Deserialize, Serialize};

use super::feature::FeatureName;
use super::grants::Grants;
use super::label::Label;
use super::region::RegionName;
use super::site::Location;
use crate::ids::{Index, NeighborhoodId, NodeId, NodeName, PublicKey, SectionKind};
use crate::keys::Signature;

/// The maximum number of addresses of a member.
pub const MAX_ADDRESSES: usize = 16;
/// The maximum number of roles of a node, and of section kinds in each list of a role.
///
/// With the feature `v0-1-3`, regions do not count as roles: a node can also take part in this many
/// regions.
pub const MAX_ROLES: usize = 16;
/// The kind that each host counts as publishing.
pub(crate) const ANY_SECTION: &str = "any-section";

/// The properties of a role that the cluster knows.
#[derive(Clone, Debug, PartialEq, Eq, Serialize, Deserialize)]
pub struct RoleSpec {
    /// The name of the role, for example `host` or `dns_processor`. It has the same alphabet as a
    /// section kind.
    pub name: SectionKind,
    /// Roles that some member must perform for this one to work. The status reports those that are
    /// missing.
    pub requires: Vec<SectionKind>,
    /// Roles whose members provide the data with which this one starts. The first view of a new
    /// node contains up to [`MAX_LISTED_MEMBERS`](crate::cluster_state::MAX_LISTED_MEMBERS) of
    /// each, and a subscriber copies the configs from them.
    pub bootstraps_from: Vec<SectionKind>,
    /// The section kinds that it publishes.
    pub publishes: Vec<SectionKind>,
    /// The section kinds that it subscribes to.
    pub subscribes: Vec<SectionKind>,
}

impl RoleSpec {
    /// A role that depends on no other role, and neither publishes nor subscribes.
    ///
    /// # Panics
    /// The name is not valid: it must consist of `a-z`, `0-9`, `-` and `_`.
    pub fn new(name: &str) -> Self {
        let name = role_name(name);
        RoleSpec {
            name,
            requires: Vec::new(),
            bootstraps_from: Vec::new(),
            publishes: Vec::new(),
            subscribes: Vec::new(),
        }
    }

    /// Sets [`publishes`](Self::publishes).
    #[must_use]
    pub fn publishing(self, kinds: impl IntoIterator<Item = SectionKind>) -> Self {
        RoleSpec {
            publishes: kinds.into_iter().collect(),
            ..self
        }
    }

    /// Sets [`subscribes`](Self::subscribes).
    #[must_use]
    pub fn subscribing(self, kinds: impl IntoIterator<Item = SectionKind>) -> Self {
        RoleSpec {
            subscribes: kinds.into_iter().collect(),
            ..self
        }
    }

    /// Sets [`requires`](Self::requires).
    ///
    /// # Panics
    /// A name is not valid.
    #[must_use]
    pub fn requiring(self, roles: &[&str]) -> Self {
        RoleSpec {
            requires: roles.iter().copied().map(role_name).collect(),
            ..self
        }
    }

    /// Sets [`bootstraps_from`](Self::bootstraps_from).
    ///
    /// # Panics
    /// A name is not valid.
    #[must_use]
    pub fn bootstrapping_from(self, roles: &[&str]) -> Self {
        RoleSpec {
            bootstraps_from: roles.iter().copied().map(role_name).collect(),
            ..self
        }
    }
}

fn role_name(name: &str) -> SectionKind {
    SectionKind::new(name).expect("the names of roles are valid constants")
}

/// A member of the cluster.
#[derive(Clone, Debug, PartialEq, Eq, Serialize, Deserialize)]
pub struct MemberInfo {
    /// The id that the member received when it joined.
    pub node: NodeId,
    /// The unique name of the member. It belongs to `key`.
    pub name: NodeName,
    /// The public key, which identifies the node permanently.
    pub key: PublicKey,
    /// The addresses at which it listens for peers, in order of preference. At most
    /// [`MAX_ADDRESSES`], and none if it is [behind NAT](Self::is_behind_nat) without a site.
    pub addresses: Vec<SocketAddr>,
    /// The version of `addresses`. It is 0 when the node joins, and the member increments it with
    /// each change.
    pub address_seq: u64,
    /// The roles that it performs, at most [`MAX_ROLES`].
    pub roles: Vec<RoleSpec>,
    /// Whether it may become a voter.
    pub voter_eligible: bool,
    /// The optional features that it supports, at most
    /// [`MAX_FEATURES`](super::feature::MAX_FEATURES). The set also
    /// [declares](FeatureName::declares_location) its site.
    pub features: BTreeSet<FeatureName>,
    /// Whether an operator took its services out of rotation.
    pub is_drained: bool,
    /// Why they did that, if they said so.
    pub drain_reason: Option<Label>,
    /// What it may do with the records of regions. A member that was admitted as a voter may do
    /// everything.
    pub grants: Grants,
    /// The index of the event with which it joined.
    pub joined: Index,
    /// The index of the event with which its key joined first. It stays the same if the member
    /// fails and joins again. If two members claim the same thing, such as a DNS name, the one with
    /// the lower index has it.
    pub first_joined: Index,
}

impl MemberInfo {
    /// Whether no node outside its site can connect to it. Without a site, it has no addresses, and
    /// no node can.
    ///
    /// It cannot vote in the cluster, and opens its connections itself. Do not let it pass messages
    /// on to other sites.
    pub fn is_behind_nat(&self) -> bool {
        (self.addresses.is_empty() || Location::declares_nat(&self.features))
            && !self.voter_eligible
    }

    /// The name of its site. The members without one form a site of their own.
    pub fn site(&self) -> Option<&str> {
        Location::declared_site(&self.features)
    }

    /// Whether it is on a *ship*: behind NAT, and in a site.
    pub fn is_aboard(&self) -> bool {
        self.site().is_some() && self.is_behind_nat()
    }

    /// Whether `other` can open a connection to it.
    pub fn accepts_connections_from(&self, other: &MemberInfo) -> bool {
        !self.is_behind_nat() || (!self.addresses.is_empty() && self.site() == other.site())
    }

    /// Whether it subscribes to a kind that `publisher` publishes.
    pub fn subscribes_to(&self, publisher: &MemberInfo) -> bool {
        self.roles
            .iter()
            .flat_map(|role| &role.subscribes)
            .any(|kind| publisher.publishes(kind))
    }

    /// Whether it publishes sections of this kind.
    pub fn publishes(&self, kind: &SectionKind) -> bool {
        self.roles.iter().any(|role| role.publishes.contains(kind))
            || (kind.as_str() == ANY_SECTION && self.is_host())
    }

    /// Whether it publishes any sections. Such a member is a host with the member's name.
    pub fn is_host(&self) -> bool {
        self.roles.iter().any(|role| !role.publishes.is_empty())
    }

    /// Whether it subscribes to any section kind.
    pub fn is_subscriber(&self) -> bool {
        self.roles.iter().any(|role| !role.subscribes.is_empty())
    }

    /// Whether it needs the details of all members: as a subscriber, or because it takes part in a
    /// region and checks the grants of requests.
    pub fn needs_all_members(&self) -> bool {
        self.is_subscriber()
            || self
                .roles
                .iter()
                .any(|role| RegionName::of_role(&role.name).is_some())
    }

    /// Whether it performs the role with this name.
    pub fn performs(&self, name: &str) -> bool {
        self.roles.iter().any(|role| role.name.as_str() == name)
    }
}

/// Whether neither the regions among these roles nor the others exceed [`MAX_ROLES`].
pub fn fit_one_host<'a>(roles: impl Iterator<Item = &'a SectionKind>) -> bool {
    let (regions, others): (Vec<_>, Vec<_>) =
        roles.partition(|role| RegionName::of_role(role).is_some());
    regions.len() <= MAX_ROLES && others.len() <= MAX_ROLES
}

/// Unverified information about a member of another neighborhood, which members pass on to each
/// other.
#[derive(Clone, Debug, PartialEq, Eq, Serialize, Deserialize)]
pub struct PeerHint {
    /// The member's id. Check with
    /// [`ClusterState::is_member`](crate::cluster_state::ClusterState::is_member) whether it is
    /// still a member.
    pub node: NodeId,
    /// The member's key. A connection fails if the key is wrong.
    pub key: PublicKey,
    /// The addresses at which it listens for peers, in order of preference. At most
    /// [`MAX_ADDRESSES`].
    pub addresses: Vec<SocketAddr>,
    /// The last known neighborhood. It only serves to choose remote peers from different
    /// neighborhoods.
    pub neighborhood: NeighborhoodId,
}

/// A node's request to become a member.
#[derive(Clone, Debug, PartialEq, Eq, Serialize, Deserialize)]
pub struct JoinRequest {
    /// A random number for each attempt to join. A retried request with the same nonce gets the
    /// same response.
    pub nonce: u64,
    /// The name that the node wants to use.
    pub name: NodeName,
    /// The node's public key.
    pub key: PublicKey,
    /// The addresses at which it listens for peers.
    pub addresses: Vec<SocketAddr>,
    /// The roles that it performs.
    pub roles: Vec<RoleSpec>,
    /// Whether it may become a voter.
    pub voter_eligible: bool,
    /// The optional features that it supports.
    pub features: BTreeSet<FeatureName>,
    /// The current membership of the same key, which ends. Required if the key already belongs to a
    /// member.
    pub previous: Option<NodeId>,
}

/// A signed join request. The member that forwards it cannot change it.
#[derive(Clone, Debug, PartialEq, Eq, Serialize, Deserialize)]
pub struct SignedJoin {
    /// The signed request.
    pub request: JoinRequest,
    /// The signature by `request.key`, over the encoded request.
    pub signature: Signature,
}
