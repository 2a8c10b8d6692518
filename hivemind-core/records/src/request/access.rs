//! What the sender of a request may do with the data of a group.
//!
//! The leader checks each command before it appends it to the log, and a voter checks each query
//! before it responds. Both use their current cluster state. When a command is applied, permissions
//! play no role, so all replicas of the data stay the same.
//!
//! A request without a credential has the permissions of the member that sent it. A client with a
//! credential can use any member: the member passes the secret on, and the request has only the
//! permissions of the credential.
//!
//! After an ordinary rotation and its overlap, the former secret has one use left: it delivers
//! queued events. Their host must still present the secret itself. Every member knows the id and
//! the hash of a credential, so these prove nothing.
//!
//! While the grants of the cluster are off, every member and every known credential has all
//! permissions on all streams. The one exception is the table of the automatic certificates.

use std::collections::BTreeSet;
use std::fmt;
use std::sync::Arc;

use hivemind_types::cluster_state::{ClusterState, CredentialTable};
use hivemind_types::ids::{Index, NodeId, NodeName};
use hivemind_types::keys::Keys;
use hivemind_types::time::Timestamp;
use hivemind_types::wire::access::{Credential, CredentialId, Label, PresentedSecret, Right};
use hivemind_types::wire::feature;
use hivemind_types::wire::feature::FeatureName;
use hivemind_types::wire::grants::{Grant, Grants};
use hivemind_types::wire::member_info::MemberInfo;
use hivemind_types::wire::run::SignedRun;
use imbl::{OrdMap, OrdSet};
use serde::{Deserialize, Serialize};
use thiserror::Error;

use crate::model::{ACME_TABLE, SESSIONS_TABLE, reads_in_chunks};

/// The author of clients that have neither a credential nor access to the socket of their node.
pub const ANONYMOUS: &str = "anonymous";

/// The holder of the grants that a request has.
#[derive(Clone, Copy, Debug)]
enum Holder<'a> {
    Member(&'a MemberInfo),
    Credential(CredentialId, &'a Credential),
    /// The credential was revoked, or never existed.
    UnknownCredential,
    /// The node itself.
    Internal,
}

/// The permissions of a request to the data of one group.
#[derive(Clone, Copy)]
pub struct Access<'a> {
    holder: Holder<'a>,
    /// See [`CredentialTable::find_rotated`]. The holder is unknown then.
    rotated: Option<CredentialId>,
    /// The name of the region that has the data.
    region: &'a str,
    /// Verifies signatures. Only the leader's check of a command has it.
    keys: Option<&'a dyn Keys>,
    are_grants_off: bool,
    /// The rules of the cluster, and the member that has sent the request. `None` for the node
    /// itself.
    origin: Option<(&'a AccessRules, NodeId)>,
}

/// Why a request was refused. Nothing was changed.
#[derive(Clone, Debug, PartialEq, Eq, Serialize, Deserialize, Error)]
pub enum AccessError {
    /// The credential does not have the necessary grant.
    #[error(
        "the credential {label} lacks the grant `{needed}`; to add it, run on a voter: hivemind credential set {id} --grant '{needed}'"
    )]
    Credential {
        /// The id of the credential.
        id: CredentialId,
        /// Its label.
        label: Label,
        /// The smallest grant that is enough.
        needed: Grant,
    },
    /// The host does not have the necessary grant.
    #[error(
        "the host {name} lacks the grant `{needed}`; {}, run on a voter: hivemind member set {name} --grant '{needed}'",
        ways_to(needed)
    )]
    Host {
        /// The name of the host.
        name: NodeName,
        /// The smallest grant that is enough.
        needed: Grant,
    },
    /// The credential was revoked, or never existed.
    #[error("unknown credential; it may be revoked or expired, or belong to another cluster")]
    UnknownCredential,
}

/// A voter has fixed grants, which do not reach protected paths.
fn ways_to(grant: &Grant) -> &'static str {
    if grant.has_path() {
        "use a credential with it. To give it to all programs of a host that is not a voter"
    } else {
        "to add it"
    }
}

impl Access<'_> {
    /// All permissions, for requests of the node itself.
    pub const FULL: Access<'static> = Access {
        holder: Holder::Internal,
        rotated: None,
        region: "",
        are_grants_off: false,
        keys: None,
        origin: None,
    };

    /// The name of the region that has the data.
    pub(crate) fn region(&self) -> &str {
        self.region
    }

    /// The host whose permissions the request has. `None` if it has a credential.
    pub(crate) fn host(&self) -> Option<&NodeName> {
        if let Holder::Member(member) = self.holder {
            Some(&member.name)
        } else {
            None
        }
    }

    /// The label of its credential, or the name of its host.
    pub(crate) fn name(&self) -> Option<&str> {
        match self.holder {
            Holder::Member(member) => Some(member.name.as_str()),
            Holder::Credential(_, credential) => Some(credential.label.as_str()),
            Holder::Internal | Holder::UnknownCredential => None,
        }
    }

    /// The permissions of another credential. `None` if it is revoked.
    pub(crate) fn of_credential(&self, id: CredentialId) -> Option<Self> {
        let (rules, _) = self.origin?;
        let known = rules.credentials.get(id).filter(|known| known.is_active)?;
        Some(Access {
            holder: Holder::Credential(id, known.credential),
            ..*self
        })
    }

    /// The permissions for events from the queue of a host.
    pub(crate) fn for_queue(&self) -> Self {
        self.rotated
            .and_then(|id| self.of_credential(id))
            .unwrap_or(*self)
    }

    /// Whether a host has sent the request for a client that has neither a credential nor access to
    /// its socket.
    pub(crate) fn is_anonymous(&self, author: &str) -> bool {
        self.host().is_some() && author.split(' ').next() == Some(ANONYMOUS)
    }

    /// Whether a request in the name of this author may do everything in the region. Anonymous
    /// clients only borrow the grants of their host.
    pub(crate) fn is_admin(&self, author: &str) -> bool {
        match self.holder {
            Holder::Credential(_, credential) if credential.right == Some(Right::Admin) => true,
            _ if self.is_anonymous(author) => self.are_grants_off,
            _ => self.check(Right::Admin, "*").is_ok(),
        }
    }

    /// Checks that the request has a permission on a stream of the region.
    ///
    /// # Errors
    /// [`AccessError`] says what is missing.
    pub fn check(&self, right: Right, stream: &str) -> Result<(), AccessError> {
        if stream == ACME_TABLE {
            return self.check_acme_table(right);
        }
        let is_granted = |grants: &Grants| match stream {
            // A client needs sessions for the keys that it may use.
            SESSIONS_TABLE => grants.in_region(right, self.region).next().is_some(),
            _ => grants.allow(right, self.region, stream),
        };
        let is_allowed = matches!(self.holder, Holder::Internal)
            || self
                .grants()
                .is_some_and(|grants| self.are_grants_off || is_granted(grants));
        if is_allowed {
            Ok(())
        } else {
            Err(self.refusal(
                right,
                if stream == SESSIONS_TABLE {
                    "kv"
                } else {
                    stream
                },
                None,
            ))
        }
    }

    /// Only proxies and voters get private keys, whatever the grants. The `admin` permission reads
    /// nothing, and a salvage needs it.
    fn check_acme_table(&self, right: Right) -> Result<(), AccessError> {
        let is_voter = |member: &MemberInfo| {
            let state = self
                .origin
                .and_then(|(rules, _)| rules.cluster_state.as_ref());
            state.is_some_and(|state| state.is_voter(member.node))
        };
        let is_allowed = match right {
            Right::Admin => self.check(right, "*").is_ok(),
            Right::Read | Right::Write => {
                self.is_member(|member| member.performs("nginx") || is_voter(member))
            }
        };
        if is_allowed {
            Ok(())
        } else {
            Err(self.refusal(Right::Admin, "*", None))
        }
    }

    pub(crate) fn grants(&self) -> Option<&Grants> {
        match self.holder {
            Holder::Member(member) => Some(&member.grants),
            Holder::Credential(_, credential) => Some(&credential.grants),
            Holder::Internal | Holder::UnknownCredential => None,
        }
    }

    /// Whether the protected paths of a table are open to the request. A host never passes: all its
    /// clients would.
    pub(crate) fn passes_protection(&self, table: &str) -> bool {
        (self.are_grants_off || self.host().is_none()) && self.check(Right::Admin, table).is_ok()
    }

    /// The error for a request that lacks a permission on a stream, or on a path in it.
    pub(crate) fn refusal(&self, right: Right, stream: &str, path: Option<&str>) -> AccessError {
        let on_path = path.and_then(|path| {
            format!("{right} {}/{stream}/{path}", self.region)
                .parse()
                .ok()
        });
        self.lack_of(on_path.unwrap_or_else(|| Grant::new(right, self.region, stream)))
    }

    /// Whether all that the request may change in a log comes from grants to append.
    pub(crate) fn only_appends_to(&self, log: &str) -> bool {
        !self.are_grants_off
            && self
                .grants()
                .is_some_and(|grants| grants.only_append_to(self.region, log))
    }

    /// Checks that a grant to append covers a subject.
    pub(crate) fn check_append(&self, log: &str, subject: &str) -> Result<(), AccessError> {
        if self
            .grants()
            .is_some_and(|grants| grants.allow_append(self.region, log, subject))
        {
            return Ok(());
        }
        // Not every token fits into a grant.
        let on_log = format!("append {}/{log}", self.region);
        let first_token = subject.split('.').next().unwrap_or_default();
        let needed = format!("{on_log}/{first_token}")
            .parse::<Grant>()
            .or_else(|_| on_log.parse());
        Err(self.lack_of(needed.unwrap_or_else(|_| Grant::new(Right::Write, self.region, log))))
    }

    fn lack_of(&self, needed: Grant) -> AccessError {
        match self.holder {
            Holder::Member(member) => AccessError::Host {
                name: member.name.clone(),
                needed,
            },
            Holder::Credential(id, credential) => AccessError::Credential {
                id,
                label: credential.label.clone(),
                needed,
            },
            Holder::Internal | Holder::UnknownCredential => AccessError::UnknownCredential,
        }
    }
}

impl Access<'_> {
    /// Whether the request may change a stream in this name. That is the label of its credential,
    /// or the name of the host, alone or at the end: `user 0 on web1`. With the permission
    /// [`Right::Admin`], every name is possible.
    pub(crate) fn may_act_as(&self, name: &str, stream: &str) -> bool {
        self.check(Right::Admin, stream).is_ok()
            || match self.holder {
                Holder::Internal => true,
                Holder::Member(MemberInfo { name: host, .. }) => name
                    .strip_suffix(host.as_str())
                    .is_some_and(|rest| rest.is_empty() || rest.ends_with(" on ")),
                Holder::Credential(_, credential) => name == credential.label.as_str(),
                Holder::UnknownCredential => false,
            }
    }
}

impl fmt::Debug for Access<'_> {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        f.debug_struct("Access")
            .field("holder", &self.holder)
            .field("region", &self.region)
            .finish_non_exhaustive()
    }
}

impl<'a> Access<'a> {
    /// The same permissions, with keys that verify signatures.
    pub fn with_keys(self, keys: &'a dyn Keys) -> Self {
        Access {
            keys: Some(keys),
            ..self
        }
    }

    /// Whether the key that a run names has signed it.
    pub(crate) fn is_signed(&self, run: &SignedRun) -> bool {
        self.keys.is_none_or(|keys| run.has_valid_signature(keys))
    }

    /// Whether a member sent the request for itself, and `accepts` that member.
    pub(crate) fn is_member(&self, accepts: impl FnOnce(&MemberInfo) -> bool) -> bool {
        match self.holder {
            Holder::Internal => true,
            Holder::Member(member) => accepts(member),
            Holder::Credential(..) | Holder::UnknownCredential => false,
        }
    }

    /// Whether a host is a member that has neither stopped nor failed, as far as this voter knows.
    pub(crate) fn is_up(&self, host: &NodeName) -> bool {
        let Some(state) = self
            .origin
            .and_then(|(rules, _)| rules.cluster_state.as_ref())
        else {
            return true;
        };
        state
            .member_by_name(host)
            .is_some_and(|member| !state.restarting().contains_key(&member.node))
    }

    /// Whether this host has sent the request, with any permissions.
    pub(crate) fn is_from_queue_of(&self, host: &NodeName) -> bool {
        self.origin.is_none_or(|(rules, node)| {
            rules
                .members
                .get(&node)
                .is_some_and(|member| member.name == *host)
        })
    }

    /// Whether the sender reads this region in chunks. See [`reads_in_chunks`].
    pub(crate) fn takes_chunks(&self) -> bool {
        let Some((rules, node)) = self.origin else {
            return false;
        };
        rules
            .cluster_state
            .as_ref()
            .is_some_and(|state| reads_in_chunks(node, self.region, state))
    }

    /// Whether the request has the permissions of the host of a tie.
    pub(crate) fn is_host_of(&self, tie: MemberTie) -> bool {
        let host = self
            .origin
            .and_then(|(rules, _)| rules.cluster_state.as_ref()?.tied_host(tie.member));
        host.is_some_and(|host| self.host() == Some(&host.name))
    }

    /// Whether the node of a tied host has sent the request to a region of its site, and not for
    /// one of its clients.
    pub(crate) fn is_local_node_of(&self, tie: MemberTie, author: &str) -> bool {
        let cluster_state = self
            .origin
            .and_then(|(rules, _)| rules.cluster_state.as_deref());
        let Some(host) = cluster_state.and_then(|state| tie.local_host(self.region, state)) else {
            return false;
        };
        self.host() == Some(&host.name) && author == host.name.as_str()
    }

    /// Whether the request has this credential. `None`: whether it has none.
    pub(crate) fn has_credential(&self, credential: Option<CredentialId>) -> bool {
        match self.holder {
            Holder::Internal => true,
            Holder::Credential(id, _) => credential == Some(id),
            Holder::Member(_) | Holder::UnknownCredential => credential.is_none(),
        }
    }
}

/// Binds something to the host of a member, until that leaves, reboots, or is down for too long.
#[derive(Clone, Copy, Debug, PartialEq, Eq, Serialize, Deserialize)]
pub struct MemberTie {
    member: NodeId,
    since: (u64, u64),
}

impl MemberTie {
    /// A tie to a member of this state.
    pub fn new(member: NodeId, cluster_state: &ClusterState) -> Self {
        MemberTie {
            member,
            since: position_of(cluster_state),
        }
    }

    /// Its host, if all voters of the region are in the site of that host.
    fn local_host<'a>(
        self,
        region: &str,
        cluster_state: &'a ClusterState,
    ) -> Option<&'a MemberInfo> {
        cluster_state
            .tied_host(self.member)
            .filter(|host| cluster_state.local_region(region, host.node).is_some())
    }
}

/// Binds something to a credential, until that is revoked.
#[derive(Clone, Copy, Debug, PartialEq, Eq, Serialize, Deserialize)]
pub struct CredentialTie {
    pub(crate) credential: CredentialId,
    since: (u64, u64),
}

impl CredentialTie {
    /// A tie to a credential of this state.
    pub fn new(credential: CredentialId, cluster_state: &ClusterState) -> Self {
        CredentialTie {
            credential,
            since: position_of(cluster_state),
        }
    }
}

fn position_of(cluster_state: &ClusterState) -> (u64, u64) {
    (
        cluster_state.epoch().generation.into(),
        cluster_state.position().index.0,
    )
}

/// The part of the cluster state that determines the permissions of requests.
#[derive(Clone, Debug, Default)]
pub struct AccessRules {
    /// The name of the region that has the data.
    region: Arc<str>,
    members: OrdMap<NodeId, Arc<MemberInfo>>,
    credentials: CredentialTable,
    /// The time for the TTLs of credentials.
    now: Timestamp,
    are_grants_off: bool,
    /// The enabled features, on which the possible requests depend.
    features: Arc<BTreeSet<FeatureName>>,
    /// Says which ties to members last.
    cluster_state: Option<Arc<ClusterState>>,
    /// The generation and the index of the last event.
    position: (u64, u64),
    /// The hosts that the leader of the region has missed for too long, by their last ids.
    silent_hosts: OrdSet<NodeId>,
}

impl AccessRules {
    /// The rules of a cluster state, for no particular region.
    pub fn of(cluster_state: &ClusterState) -> Self {
        let features = Arc::new(cluster_state.features().iter().cloned().collect());
        AccessRules {
            region: Arc::default(),
            members: cluster_state.members().clone(),
            credentials: cluster_state.credential_table().clone(),
            now: Timestamp::default(),
            are_grants_off: !cluster_state.are_grants_on(),
            features,
            cluster_state: Some(Arc::new(cluster_state.clone())),
            position: position_of(cluster_state),
            silent_hosts: OrdSet::new(),
        }
    }

    /// Sets the time of the next requests. Without it, a secret works until the log has its end.
    pub fn set_time(&mut self, now: Timestamp) {
        self.now = now;
    }

    pub(crate) fn time(&self) -> Timestamp {
        self.now
    }

    /// Sets the hosts that have been silent for too long. Their sessions end if all voters of the
    /// region are in their site.
    pub fn set_silent_hosts(&mut self, hosts: OrdSet<NodeId>) {
        self.silent_hosts = hosts;
    }

    /// Whether the cluster has enabled a feature.
    pub fn has_feature(&self, name: &str) -> bool {
        self.features.iter().any(|feature| feature.as_str() == name)
    }

    /// Whether the cluster has all features that this version needs.
    pub fn has_passed_gate(&self) -> bool {
        feature::has_passed_gate(&|name| self.has_feature(name))
    }

    pub(crate) fn name_of(&self, member: NodeId) -> Option<NodeName> {
        self.members.get(&member).map(|member| member.name.clone())
    }

    /// Whether a tie is known to have ended. Rules that are older than the tie do not know its
    /// member yet.
    pub(crate) fn has_ended(&self, tie: MemberTie) -> bool {
        let Some(state) = self.cluster_state.as_ref().filter(|state| state.is_full()) else {
            return false;
        };
        let is_known = self.position >= tie.since;
        match tie.local_host(&self.region, state) {
            // The cluster cannot tell a cut link from a failure, and may hear of a reboot weeks
            // later. So the site decides about both.
            Some(host) if self.silent_hosts.contains(&host.node) => true,
            Some(host) => {
                is_known && !state.is_member(host.node) && !state.holds_ties_of(&host.name)
            }
            None => is_known && !state.holds_tie(tie.member, Index(tie.since.1)),
        }
    }

    /// Replaces a tie that only its site has kept. The new tie also lasts if the region gets a
    /// voter in another site.
    pub(crate) fn renewed(&self, tie: MemberTie) -> Option<MemberTie> {
        let state = self
            .cluster_state
            .as_ref()
            .filter(|state| state.is_full() && self.position > tie.since)?;
        let host = tie.local_host(&self.region, state)?;
        let has_returned =
            state.holds_ties_of(&host.name) && !state.holds_tie(tie.member, Index(tie.since.1));
        has_returned.then(|| MemberTie::new(host.node, state))
    }

    /// Like [`AccessRules::has_ended`], for a credential.
    pub(crate) fn is_revoked(&self, tie: CredentialTie) -> bool {
        self.position >= tie.since && !self.credentials.is_active(tie.credential)
    }

    /// The same rules for the requests to a region.
    pub fn for_region(&self, name: &str) -> Self {
        AccessRules {
            region: name.into(),
            ..self.clone()
        }
    }

    /// The permissions of a request that `node` sent. `None`: this node does not know the member
    /// yet.
    pub fn access(&self, node: NodeId, secret: Option<&PresentedSecret>) -> Option<Access<'_>> {
        let unknown = Access {
            holder: Holder::UnknownCredential,
            rotated: None,
            region: &self.region,
            are_grants_off: self.are_grants_off,
            keys: None,
            origin: Some((self, node)),
        };
        let Some(hash) = secret.map(PresentedSecret::hash) else {
            return Some(Access {
                holder: Holder::Member(self.members.get(&node)?),
                ..unknown
            });
        };
        let Some(known) = self.credentials.find_valid(&hash, self.now) else {
            return Some(Access {
                rotated: self.credentials.find_rotated(&hash, self.now),
                ..unknown
            });
        };
        // A credential for monitoring has no grants, and gets none if they are switched off.
        let are_grants_off = self.are_grants_off && !known.terms.is_for_monitoring;
        Some(Access {
            holder: Holder::Credential(known.id, known.credential),
            are_grants_off,
            ..unknown
        })
    }
}
