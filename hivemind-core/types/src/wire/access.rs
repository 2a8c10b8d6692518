//! Access control: join tokens, enrolled keys, and credentials for the HTTP API.
//!
//! These types contain no secrets. A join token is identified by its public key, and a credential
//! by the hash of its secret. A node that forwards an enrollment therefore learns nothing that it
//! could use.

use std::collections::BTreeMap;
use std::fmt;
use std::time::Duration;

use bytes::Bytes;
use serde::{Deserialize, Serialize};

use super::codec;
use super::grants::Grants;
pub use super::grants::Right;
pub use super::label::{Label, LabelError};
use super::member_info::{MAX_ROLES, RoleSpec, fit_one_host};
use crate::ids::{ClusterId, Digest256, Index, NodeId, NodeName, PublicKey, SectionKind};
use crate::keys::{Keys, Purpose, Signature, hash};
use crate::time::Timestamp;

/// The maximum number of valid join tokens.
pub const MAX_TOKENS: usize = 1_000;
/// The maximum number of credentials.
pub const MAX_CREDENTIALS: usize = 1_000;
/// The maximum number of enrolled keys.
pub const MAX_ENROLLED: usize = 1 << 16;

/// Which nodes may join. Set when the cluster is bootstrapped; it never changes.
#[derive(Clone, Copy, Debug, Default, PartialEq, Eq, Serialize, Deserialize)]
pub enum AdmissionPolicy {
    /// Every node with a certificate of the cluster's certificate authority, unless its key was
    /// revoked.
    #[default]
    Open,
    /// Only nodes whose keys were enrolled with a join token.
    Enrolled,
}

/// A role that a node may perform, and the section kinds that this role may publish and subscribe
/// to.
#[derive(Clone, Debug, PartialEq, Eq, Serialize, Deserialize)]
pub struct RolePermissions {
    /// The name of the role.
    pub name: SectionKind,
    /// The kinds that it may publish, at most [`MAX_ROLES`]. `None`: any kind.
    pub publishes: Option<Vec<SectionKind>>,
    /// The kinds that it may subscribe to, at most [`MAX_ROLES`]. `None`: any kind.
    pub subscribes: Option<Vec<SectionKind>>,
}

impl RolePermissions {
    /// Permits a role to publish and subscribe to any kind.
    pub fn unrestricted(name: SectionKind) -> Self {
        RolePermissions {
            name,
            publishes: None,
            subscribes: None,
        }
    }
}

impl From<&RoleSpec> for RolePermissions {
    /// Permits exactly the kinds that the role publishes and subscribes to.
    fn from(spec: &RoleSpec) -> Self {
        RolePermissions {
            name: spec.name.clone(),
            publishes: Some(spec.publishes.clone()),
            subscribes: Some(spec.subscribes.clone()),
        }
    }
}

/// What a node may do in the cluster. A join token grants these permissions to the keys that enroll
/// with it.
#[derive(Clone, Debug, Default, PartialEq, Eq, Serialize, Deserialize)]
pub struct NodePermissions {
    /// The roles that it may perform, at most [`MAX_ROLES`]. A node without roles needs no
    /// permission.
    pub roles: Vec<RolePermissions>,
    /// Whether it may become a voter. It may then also do everything with the records of regions.
    pub voter: bool,
    /// What it may do with the records of regions.
    pub grants: Grants,
}

impl NodePermissions {
    /// What the node may do with the records of regions.
    pub fn effective_grants(&self) -> Grants {
        if self.voter {
            Grants::everything()
        } else {
            self.grants.clone()
        }
    }

    /// Whether no list exceeds its limit.
    pub fn is_within_limits(&self) -> bool {
        let lists = self
            .roles
            .iter()
            .flat_map(|role| [&role.publishes, &role.subscribes])
            .flatten();
        fit_one_host(self.roles.iter().map(|role| &role.name))
            && lists.into_iter().all(|list| list.len() <= MAX_ROLES)
    }
}

/// A join token, as the control plane stores it.
#[derive(Clone, Debug, PartialEq, Eq, Serialize, Deserialize)]
pub struct Token {
    /// The label for people.
    pub label: Label,
    /// What a node may do that joins with this token.
    pub permissions: NodePermissions,
    /// The time at which the token was created, by the log clock.
    pub created: Timestamp,
    /// The time at which the token expires, by the log clock.
    pub expires: Timestamp,
    /// The number of keys that may still enroll with it.
    pub uses: u32,
}

/// A join token with its id.
#[derive(Clone, Debug, PartialEq, Eq)]
pub struct TokenInfo {
    /// The public key of the token.
    pub id: PublicKey,
    /// The token itself.
    pub token: Token,
}

/// What a cluster admits from its beginning, if a bootstrap token has founded it.
#[derive(Clone, Debug, PartialEq, Eq, Serialize, Deserialize)]
pub struct FirstAdmissions {
    /// The other founders. Like the first member, they may do everything.
    pub founders: BTreeMap<PublicKey, NodeName>,
    /// The public key of the token.
    pub token: PublicKey,
    /// What the token gives to all other hosts.
    pub terms: TokenTerms,
}

/// The properties of a join token that no cluster stores yet.
#[derive(Clone, Debug, PartialEq, Eq, Serialize, Deserialize)]
pub struct TokenTerms {
    /// See [`Token::label`].
    pub label: Label,
    /// See [`Token::permissions`].
    pub permissions: NodePermissions,
    /// The TTL, from the moment at which a cluster stores the token.
    pub ttl: Duration,
    /// See [`Token::uses`].
    pub uses: u32,
}

/// An enrolled key.
#[derive(Clone, Debug, PartialEq, Eq)]
pub struct EnrolledKey {
    /// The public key of the host.
    pub key: PublicKey,
    /// The name and permissions of the key.
    pub info: EnrollmentInfo,
}

/// A node's request to enroll its key with a join token.
#[derive(Clone, Debug, PartialEq, Eq, Serialize, Deserialize)]
pub struct Enrollment {
    /// The cluster that the node wants to join.
    pub cluster: ClusterId,
    /// The public key of the join token.
    pub token: PublicKey,
    /// The node's key.
    pub key: PublicKey,
    /// The name that the node wants to use.
    pub name: NodeName,
    /// The roles that the node performs, at most [`MAX_ROLES`].
    pub roles: Vec<RoleSpec>,
    /// Whether the node wants to be eligible as a voter.
    pub voter: bool,
    /// Binds the request to its connection (RFC 9266). A voter rejects it on any other connection,
    /// so a recorded request cannot be replayed.
    pub channel: Digest256,
}

/// An enrollment request with two signatures. The signature of the token proves that the node has
/// the token's secret. The signature of the node proves that it owns the key. Neither secret leaves
/// the node.
#[derive(Clone, Debug, PartialEq, Eq, Serialize, Deserialize)]
pub struct SignedEnrollment {
    /// The signed request.
    pub enrollment: Enrollment,
    /// The signature by the token's private key.
    pub by_token: Signature,
    /// The signature by the node's private key.
    pub by_node: Signature,
}

impl SignedEnrollment {
    /// Signs a request with the private keys of the token and of the node.
    pub fn new(enrollment: Enrollment, token: &dyn Keys, node: &dyn Keys) -> Self {
        let digest = Purpose::Enrollment.digest(&codec::encode(&enrollment));
        SignedEnrollment {
            by_token: token.sign(&digest),
            by_node: node.sign(&digest),
            enrollment,
        }
    }

    /// Whether both signatures are valid.
    pub fn has_valid_signatures(&self, keys: &dyn Keys) -> bool {
        let digest = Purpose::Enrollment.digest(&codec::encode(&self.enrollment));
        let Enrollment { token, key, .. } = &self.enrollment;
        keys.verify(token, &digest, &self.by_token) && keys.verify(key, &digest, &self.by_node)
    }
}

/// What the control plane stores about an enrolled key.
#[derive(Clone, Debug, PartialEq, Eq, Serialize, Deserialize)]
pub struct EnrollmentInfo {
    /// The name with which the key may join. No other key may use it.
    pub name: NodeName,
    /// What the node may do.
    pub permissions: NodePermissions,
    /// The public key of the join token that it enrolled with. `None` for a founder of the
    /// cluster, which may do everything.
    pub token: Option<PublicKey>,
    /// The index of the event with which it joined first. `None` if it has not joined yet.
    pub first_joined: Option<Index>,
    /// When it was enrolled, when its last membership ended, or when it was last seen before a
    /// recovery. By the log clock.
    pub last_seen: Timestamp,
}

impl EnrollmentInfo {
    /// What the node may do with the records of regions.
    pub fn effective_grants(&self) -> Grants {
        if self.token.is_some() {
            self.permissions.effective_grants()
        } else {
            Grants::everything()
        }
    }
}

/// The random id of a credential.
#[derive(Clone, Copy, PartialEq, Eq, PartialOrd, Ord, Hash, Serialize, Deserialize)]
pub struct CredentialId(pub u64);

impl fmt::Display for CredentialId {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        write!(f, "{:016x}", self.0)
    }
}

impl fmt::Debug for CredentialId {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        write!(f, "credential {self}")
    }
}

/// A credential for the HTTP API, as every node stores it.
#[derive(Clone, Debug, PartialEq, Eq, Serialize, Deserialize)]
pub struct Credential {
    /// The label for people.
    pub label: Label,
    /// The SHA-256 hash of the secret. The secret has 256 random bits, so salt or slow hashing
    /// would add nothing.
    pub hash: Digest256,
    /// What the credential permits, except for records. `None`: nothing.
    pub right: Option<Right>,
    /// What it permits for the records of regions.
    pub grants: Grants,
}

/// The secret of a credential, with which a client proves that it has the credential. Nodes only
/// send it to voters. `Debug` hides it.
#[derive(Clone, PartialEq, Eq, Serialize, Deserialize)]
pub struct PresentedSecret(Bytes);

impl PresentedSecret {
    /// The hash of the secret, by which the cluster knows the credential.
    pub fn hash(&self) -> Digest256 {
        hash(&[&self.0])
    }
}

impl From<&str> for PresentedSecret {
    fn from(secret: &str) -> Self {
        PresentedSecret(Bytes::copy_from_slice(secret.as_bytes()))
    }
}

impl fmt::Debug for PresentedSecret {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        f.write_str("PresentedSecret")
    }
}

/// A change of the API's credentials.
#[derive(Clone, Debug, PartialEq, Eq, Serialize, Deserialize)]
pub enum CredentialChange {
    /// A credential was created.
    Created {
        /// The id of the credential.
        id: CredentialId,
        /// The new credential itself.
        credential: Credential,
    },
    /// A credential was revoked.
    Revoked {
        /// The id of the credential.
        id: CredentialId,
    },
    /// What a credential permits was changed.
    Changed {
        /// The id of the credential.
        id: CredentialId,
        /// See [`Credential::right`].
        right: Option<Right>,
        /// See [`Credential::grants`].
        grants: Grants,
    },
}

/// A change that an operator made to what only voters store. The event lets all members list it if
/// a recovery discards it.
#[derive(Clone, Debug, PartialEq, Eq, Serialize, Deserialize)]
pub enum AdmissionChange {
    /// A join token was revoked.
    TokenRevoked {
        /// The public key of the token.
        id: PublicKey,
    },
    /// What an admitted host may do was changed. If the grants of a member change too, the event is
    /// [`Event::GrantsChanged`](super::event::Event::GrantsChanged).
    PermissionsChanged {
        /// The name of the host.
        name: NodeName,
        /// Its id, if it is a member.
        node: Option<NodeId>,
    },
    /// An admitted host that is not a member was drained or resumed.
    DrainChanged {
        /// The name of the host.
        name: NodeName,
        /// Whether its services are taken out of rotation.
        is_drained: bool,
        /// Why, if the operator said so.
        reason: Option<Label>,
    },
}
