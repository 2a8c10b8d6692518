//! Which nodes may join: join tokens, enrolled keys and revoked keys. Only voters and learners know
//! them.

mod departures;
mod enrolled_keys;
pub(super) mod ephemeral;
pub(super) mod fixed_sites;
mod gone_hosts;

use std::time::Duration;

use hivemind_types::bounded_map::BoundedMap;
use hivemind_types::cluster_state::ClusterState;
use hivemind_types::ids::{NodeName, PublicKey, SectionKind};
use hivemind_types::keys::Keys;
use hivemind_types::member_watch;
use hivemind_types::time::Timestamp;
use hivemind_types::wire::access::{
    AdmissionChange, AdmissionPolicy, Enrollment, EnrollmentInfo, FirstAdmissions, Label,
    MAX_ENROLLED, MAX_TOKENS, NodePermissions, SignedEnrollment, Token,
};
use hivemind_types::wire::command::{Refusal, check_token};
use hivemind_types::wire::ephemeral::{check_ephemeral_token, refuse_votes};
use hivemind_types::wire::event::Event;
use hivemind_types::wire::grants::Grants;
use hivemind_types::wire::imbl_serde;
use hivemind_types::wire::member_info::{MAX_ROLES, MemberInfo, RoleSpec};
use hivemind_types::wire::site::SiteName;
use imbl::{OrdMap, OrdSet};
use serde::{Deserialize, Serialize};

use self::enrolled_keys::EnrolledKeys;
use self::ephemeral::EphemeralHosts;
use self::fixed_sites::FixedSites;
use self::gone_hosts::GoneHosts;
use super::join::validate_roles;
use super::{Decision, invalid};

/// The maximum number of revoked keys. They are never removed, so they need a limit.
const MAX_REVOKED: usize = 1 << 16;
/// The number of expired and revoked tokens that the cluster remembers.
const MAX_ENDED_TOKENS: usize = 4096;

/// Determines which nodes may join.
#[derive(Clone, Debug, Default, PartialEq, Serialize, Deserialize)]
pub struct AdmissionState {
    policy: AdmissionPolicy,
    /// The join tokens by their public key.
    #[serde(with = "imbl_serde::map")]
    pub(crate) tokens: OrdMap<PublicKey, Token>,
    pub enrolled_keys: EnrolledKeys,
    /// The keys of evicted members, which may never join again.
    #[serde(with = "imbl_serde::set")]
    pub(crate) revoked_keys: OrdSet<PublicKey>,
    /// The hosts whose services an operator took out of rotation, by key, so that this persists
    /// if a failed member joins again. Each with the reason, if the operator gave one.
    #[serde(with = "imbl_serde::map")]
    pub(crate) drained_keys: OrdMap<PublicKey, Option<Label>>,
    /// A snapshot has this at its end, because the released layout has no room for it.
    #[serde(skip)]
    pub ephemeral: EphemeralHosts,
    /// A snapshot has this after `ephemeral`.
    #[serde(skip)]
    pub fixed_sites: FixedSites,
    /// A snapshot has this after `fixed_sites`.
    #[serde(skip)]
    pub gone_hosts: GoneHosts,
    /// The labels of expired and revoked tokens, which tell their hosts from strangers. Empty
    /// without the feature `v0-1-3`. A snapshot has this after `gone_hosts`.
    #[serde(skip)]
    pub(crate) ended_tokens: BoundedMap<PublicKey, Label, MAX_ENDED_TOKENS>,
}

/// The fields of an operation that creates a join token.
#[derive(Clone, Copy)]
pub(super) struct NewToken<'a> {
    pub(super) id: PublicKey,
    pub(super) label: &'a Label,
    pub(super) permissions: &'a NodePermissions,
    pub(super) ttl: Duration,
    pub(super) uses: u32,
    /// `None` unless the token is ephemeral.
    pub(super) forget_after: Option<Duration>,
}

impl AdmissionState {
    /// The state of a new cluster. Its first member may do everything.
    pub(super) fn new(policy: AdmissionPolicy, first: &MemberInfo) -> Self {
        let mut enrolled_keys = EnrolledKeys::default();
        let info = EnrollmentInfo {
            name: first.name.clone(),
            permissions: NodePermissions::default(),
            token: None,
            first_joined: Some(first.joined),
            last_seen: Timestamp::default(),
        };
        enrolled_keys.insert(first.key, info);
        AdmissionState {
            policy,
            enrolled_keys,
            ..AdmissionState::default()
        }
    }

    /// Adds the other founders and the bootstrap token to a new cluster.
    pub(in crate::control) fn admit_first(&mut self, first: &FirstAdmissions, now: Timestamp) {
        for (key, name) in &first.founders {
            let info = EnrollmentInfo {
                name: name.clone(),
                permissions: NodePermissions::default(),
                token: None,
                first_joined: None,
                last_seen: now,
            };
            self.enrolled_keys.insert(*key, info);
        }
        let token = NewToken {
            id: first.token,
            label: &first.terms.label,
            permissions: &first.terms.permissions,
            ttl: first.terms.ttl,
            uses: first.terms.uses,
            forget_after: None,
        };
        self.create_token(token, now)
            .expect("the terms are checked when a bootstrap token is created or parsed");
    }

    pub(in crate::control) fn policy(&self) -> AdmissionPolicy {
        self.policy
    }

    /// Whether a key may join, or is revoked. A restore may have lost the enrollment of any other
    /// key.
    pub fn has_decided_on(&self, key: &PublicKey) -> bool {
        self.policy == AdmissionPolicy::Open
            || self.enrolled_keys.get(key).is_some()
            || self.revoked_keys.contains(key)
    }

    /// The label of a token that this cluster has issued, also if it has ended.
    pub fn label_of_token(&self, id: &PublicKey) -> Option<&Label> {
        self.tokens
            .get(id)
            .map(|token| &token.label)
            .or_else(|| self.ended_tokens.get(id))
    }

    /// Remembers the tokens that a command has removed.
    pub(super) fn note_ended_tokens(&mut self, before: &OrdMap<PublicKey, Token>) {
        // Few commands touch the tokens.
        if before.ptr_eq(&self.tokens) {
            return;
        }
        for (id, token) in before {
            if self.label_of_token(id).is_none() {
                self.ended_tokens.insert(*id, token.label.clone());
            }
        }
    }

    pub(super) fn remove_expired_tokens(&mut self, now: Timestamp) {
        retain(&mut self.tokens, |_, token| token.expires > now);
        // Each enrollment comes here, and most need no pass over the gone hosts.
        if self
            .ephemeral
            .tokens
            .keys()
            .any(|id| !self.tokens.contains_key(id))
        {
            self.gone_hosts
                .retain_tokens(|id| self.tokens.contains_key(id));
        }
        let exists = |id: &PublicKey| self.tokens.contains_key(id);
        retain(&mut self.ephemeral.tokens, |id, _| exists(id));
        retain(&mut self.fixed_sites.tokens, |id, _| exists(id));
    }

    pub(super) fn create_token(&mut self, new: NewToken<'_>, now: Timestamp) -> Decision {
        let NewToken {
            id,
            label,
            permissions,
            ttl,
            uses,
            forget_after,
        } = new;
        let is_same_kind = self.ephemeral.tokens.get(&id) == forget_after.as_ref();
        match self.tokens.get(&id) {
            Some(known)
                if known.label == *label && known.permissions == *permissions && is_same_kind =>
            {
                return Ok(None);
            }
            Some(_) => {
                return invalid("a different join token with this key exists; create a new one");
            }
            None => {}
        }
        check_token(permissions, ttl, uses)?;
        if let Some(forget_after) = forget_after {
            check_ephemeral_token(permissions, forget_after)?;
        }
        if self
            .tokens
            .values()
            .filter(|token| token.expires > now)
            .count()
            >= MAX_TOKENS
        {
            return invalid(format!(
                "there are already {MAX_TOKENS} join tokens; revoke some first"
            ));
        }
        let ttl_ms = u64::try_from(ttl.as_millis()).expect("the lifetime is at most 366 days");
        let expires = Timestamp(now.0.saturating_add(ttl_ms));
        self.remove_expired_tokens(now);
        self.tokens.insert(
            id,
            Token {
                label: label.clone(),
                permissions: permissions.clone(),
                created: now,
                expires,
                uses,
            },
        );
        if let Some(forget_after) = forget_after {
            self.ephemeral.tokens.insert(id, forget_after);
        }
        Ok(None)
    }

    pub(super) fn fix_token_site(&mut self, id: PublicKey, site: &SiteName) -> Decision {
        if !self.tokens.contains_key(&id) {
            return Err(Refusal::NoSuchToken);
        }
        self.fixed_sites.tokens.insert(id, site.clone());
        Ok(None)
    }

    pub(super) fn fix_host_site(
        &mut self,
        key: PublicKey,
        site: Option<&SiteName>,
        cluster_state: &ClusterState,
    ) -> Decision {
        let name = self
            .enrolled_keys
            .get(&key)
            .ok_or(Refusal::NotEnrolled)?
            .name
            .clone();
        if self.fixed_sites.hosts.get(&key) == site {
            return Ok(None);
        }
        self.fixed_sites.set_for_host(key, site.cloned());
        let node = cluster_state.member_by_key(&key).map(|member| member.node);
        Ok(Some(Event::AdmissionChanged(
            AdmissionChange::PermissionsChanged { name, node },
        )))
    }

    pub(super) fn revoke_token(&mut self, id: PublicKey, now: Timestamp) -> Decision {
        if self.tokens.remove(&id).is_none() {
            return Err(Refusal::NoSuchToken);
        }
        self.remove_expired_tokens(now);
        Ok(Some(Event::AdmissionChanged(
            AdmissionChange::TokenRevoked { id },
        )))
    }

    /// Enrolls a key. The order of the checks is part of the protocol: a revoked key is always
    /// refused, and a key that is already enrolled with this token needs no valid token.
    pub(super) fn enroll(
        &mut self,
        signed: &SignedEnrollment,
        cluster_state: &ClusterState,
        now: Timestamp,
        keys: &dyn Keys,
    ) -> Decision {
        validate_enrollment(signed, keys)?;
        let request = &signed.enrollment;
        let Some(token) = self.check_enrollment(request, cluster_state, now)? else {
            return Ok(None);
        };
        let permissions = requested_permissions(&token.permissions, request);
        let replaced = self.other_owner(request, cluster_state);
        if let Some(owner) = &replaced {
            self.forget_key(owner, cluster_state);
        }
        if self.uses_up_token(request) {
            self.use_token(request, cluster_state);
        }
        let first_joined = self
            .enrolled_keys
            .get(&request.key)
            .and_then(|known| known.first_joined);
        let info = EnrollmentInfo {
            name: request.name.clone(),
            permissions,
            token: Some(request.token),
            first_joined,
            last_seen: now,
        };
        self.enrolled_keys.insert(request.key, info);
        self.remove_expired_tokens(now);
        Ok(replaced.map(|key| Event::AbsentHostEvicted {
            key,
            name: request.name.clone(),
        }))
    }

    /// Counts a use of the request's token. The host is ephemeral from now on if, and only if, this
    /// token is. The same holds for a fixed site.
    fn use_token(&mut self, request: &Enrollment, cluster_state: &ClusterState) {
        self.return_use(&request.key);
        self.tokens
            .get_mut(&request.token)
            .expect("the enrollment was checked")
            .uses -= 1;
        let site = self.fixed_sites.tokens.get(&request.token).cloned();
        self.fixed_sites.set_for_host(request.key, site);
        if let Some(&forget_after) = self.ephemeral.tokens.get(&request.token) {
            self.ephemeral.hosts.insert(request.key, forget_after);
            if cluster_state.member_by_key(&request.key).is_none() {
                self.ephemeral.begin_absence(request.key);
            }
        }
    }

    /// The key of another host that has the requested name.
    fn other_owner(&self, request: &Enrollment, cluster_state: &ClusterState) -> Option<PublicKey> {
        let member = || {
            cluster_state
                .member_by_name(&request.name)
                .map(|member| member.key)
        };
        self.enrolled_keys
            .owner(&request.name)
            .or_else(member)
            .filter(|owner| *owner != request.key)
    }

    /// The join token with which a key may enroll. `None` if it is already enrolled as requested.
    pub(in crate::control) fn check_enrollment(
        &self,
        request: &Enrollment,
        cluster_state: &ClusterState,
        now: Timestamp,
    ) -> Result<Option<&Token>, Refusal> {
        if request.cluster != cluster_state.cluster() {
            return Err(Refusal::BadProof);
        }
        if self.revoked_keys.contains(&request.key) {
            return Err(Refusal::Revoked);
        }
        if self
            .enrolled_keys
            .get(&request.key)
            .is_some_and(|known| is_enrolled(known, request))
        {
            return Ok(None);
        }
        let token = self
            .tokens
            .get(&request.token)
            .ok_or(Refusal::NoSuchToken)?;
        if token.expires <= now {
            return Err(Refusal::TokenExpired);
        }
        let is_ephemeral = self.ephemeral.tokens.contains_key(&request.token);
        let owner = self.other_owner(request, cluster_state);
        // A host that takes over a name gets the use of its predecessor.
        let needs_use = self.uses_up_token(request) && !(is_ephemeral && owner.is_some());
        if needs_use && token.uses == 0 {
            return Err(Refusal::TokenUsedUp);
        }
        if is_ephemeral {
            refuse_votes(request.voter, request.roles.iter().map(|role| &role.name))?;
            // The member may have a vote.
            if cluster_state.member_by_key(&request.key).is_some()
                && !self.ephemeral.has_host(&request.key)
            {
                return invalid(
                    "a member cannot become ephemeral; first run `hivemind leave` on it",
                );
            }
        }
        check_permissions(&token.permissions, &request.roles, request.voter)?;
        if let Some(owner) =
            owner.filter(|owner| !self.may_take_over(owner, request, cluster_state, now))
        {
            return Err(Refusal::NameInUse {
                name: request.name.clone(),
                owner,
            });
        }
        let adds_key = owner.is_none() && self.enrolled_keys.get(&request.key).is_none();
        if adds_key && self.enrolled_keys.len() >= cluster_state.max_enrolled() {
            return invalid(format!(
                "{} keys are already enrolled; revoke some first",
                self.enrolled_keys.len()
            ));
        }
        Ok(Some(token))
    }

    /// Whether an enrollment counts as a use of the token. A key that already enrolled with this
    /// token may change its enrollment for free.
    fn uses_up_token(&self, request: &Enrollment) -> bool {
        self.enrolled_keys
            .get(&request.key)
            .is_none_or(|known| known.token != Some(request.token))
    }

    pub(super) fn revoke_enrollment(
        &mut self,
        key: PublicKey,
        cluster_state: &ClusterState,
    ) -> Decision {
        if let Some(member) = cluster_state.member_by_key(&key) {
            return Err(Refusal::StillMember { node: member.node });
        }
        // A cluster with open admission has hosts that are not enrolled.
        let absent = cluster_state
            .absent_by_key(&key)
            .map(|host| &host.member.name);
        let enrolled = self.enrolled_keys.get(&key).map(|enrolled| &enrolled.name);
        let Some(name) = enrolled
            .or(absent)
            .or_else(|| self.name_of_gone_host(&key))
            .cloned()
        else {
            return Ok(None);
        };
        self.revoke_key(key, cluster_state)?;
        Ok(Some(Event::AbsentHostEvicted { key, name }))
    }

    /// Excludes a key from the cluster forever, and releases its name.
    pub(super) fn revoke_key(
        &mut self,
        key: PublicKey,
        cluster_state: &ClusterState,
    ) -> Result<(), Refusal> {
        if self.revoked_keys.len() >= MAX_REVOKED {
            return invalid(format!(
                "{MAX_REVOKED} keys are already revoked, which is the maximum"
            ));
        }
        self.revoked_keys.insert(key);
        self.forget_key(&key, cluster_state);
        Ok(())
    }

    /// Forgets a host that left for good.
    pub(super) fn forget_key(&mut self, key: &PublicKey, cluster_state: &ClusterState) {
        self.record_departure(key, cluster_state);
        self.enrolled_keys.remove(key);
        self.drained_keys.remove(key);
        self.fixed_sites.hosts.remove(key);
    }

    /// Replaces what an enrolled host may do. If it is a member, the new permissions must include
    /// all that it does now.
    pub(super) fn set_permissions(
        &mut self,
        key: PublicKey,
        permissions: &NodePermissions,
        cluster_state: &ClusterState,
    ) -> Decision {
        if !permissions.is_within_limits() {
            return invalid(format!(
                "a host has at most {MAX_ROLES} regions and {MAX_ROLES} roles, with {MAX_ROLES} section kinds each"
            ));
        }
        let enrolled = self.enrolled_keys.get(&key).ok_or(Refusal::NotEnrolled)?;
        if enrolled.token.is_none() {
            return invalid(
                "this host created the cluster and may do everything; change its settings, and restart it",
            );
        }
        if self.ephemeral.has_host(&key) {
            refuse_votes(
                permissions.voter,
                permissions.roles.iter().map(|role| &role.name),
            )?;
        }
        let member = cluster_state.member_by_key(&key);
        match member.map_or(Ok(()), |member| {
            let roles = member_watch::other_roles(&member.roles, cluster_state);
            check_permissions(permissions, &roles, member.voter_eligible)
        }) {
            Ok(()) => {}
            Err(Refusal::VoterNotAdmitted) => {
                return invalid(
                    "the host may vote now; first remove `voter = true` from its settings, and restart it",
                );
            }
            Err(Refusal::RoleNotAdmitted { role } | Refusal::KindNotAdmitted { role, .. }) => {
                return invalid(format!(
                    "the host performs the role {role} now; first remove it from its settings, and restart it"
                ));
            }
            Err(other) => return Err(other),
        }
        let change = AdmissionChange::PermissionsChanged {
            name: enrolled.name.clone(),
            node: member.map(|member| member.node),
        };
        let change =
            (enrolled.permissions != *permissions).then_some(Event::AdmissionChanged(change));
        let info = EnrollmentInfo {
            permissions: permissions.clone(),
            ..enrolled.clone()
        };
        self.enrolled_keys.insert(key, info);
        let grants = self.grants_of(&key);
        let changed = member.filter(|member| member.grants != grants);
        Ok(changed
            .map(|member| Event::GrantsChanged {
                node: member.node,
                grants,
            })
            .or(change))
    }

    /// What a host may do with the records of regions.
    pub(super) fn grants_of(&self, key: &PublicKey) -> Grants {
        match (self.policy, self.enrolled_keys.get(key)) {
            (AdmissionPolicy::Enrolled, enrolled) => enrolled
                .map(EnrollmentInfo::effective_grants)
                .unwrap_or_default(),
            (AdmissionPolicy::Open, _) => Grants::everything(),
        }
    }

    /// Takes the services of a host out of rotation, or puts them back.
    pub(super) fn set_drained(
        &mut self,
        key: PublicKey,
        is_drained: bool,
        reason: Option<&Label>,
        cluster_state: &ClusterState,
    ) -> Decision {
        let reason = if is_drained { reason.cloned() } else { None };
        let member = cluster_state.member_by_key(&key);
        if member.is_none() && self.enrolled_keys.get(&key).is_none() {
            return Err(Refusal::NotEnrolled);
        }
        let is_changed = self.drained_keys.get(&key) != is_drained.then_some(&reason);
        // A member gets an event of its own, below.
        let change = match self.enrolled_keys.get(&key) {
            Some(host) if member.is_none() && is_changed => Some(AdmissionChange::DrainChanged {
                name: host.name.clone(),
                is_drained,
                reason: reason.clone(),
            }),
            _ => None,
        };
        if !is_drained {
            self.drained_keys.remove(&key);
        } else if self.drained_keys.len() < MAX_ENROLLED {
            self.drained_keys.insert(key, reason.clone());
        } else {
            return invalid(format!(
                "{MAX_ENROLLED} hosts are drained already, which is the maximum"
            ));
        }
        let changed = member
            .filter(|member| (member.is_drained, &member.drain_reason) != (is_drained, &reason));
        Ok(changed
            .map(|member| Event::DrainChanged {
                node: member.node,
                is_drained,
                reason,
            })
            .or(change.map(Event::AdmissionChanged)))
    }

    /// Refuses keys that are not enrolled, if the cluster requires it, and anything beyond their
    /// permissions.
    pub(in crate::control) fn require_enrollment(
        &self,
        key: &PublicKey,
        name: &NodeName,
        roles: &[RoleSpec],
        voter: bool,
    ) -> Result<(), Refusal> {
        if self.policy == AdmissionPolicy::Open && !self.ephemeral.needs_enrollment(key) {
            return Ok(());
        }
        let enrolled = self.enrolled_keys.get(key).ok_or(Refusal::NotEnrolled)?;
        if enrolled.name != *name {
            return Err(Refusal::EnrolledAs {
                name: enrolled.name.clone(),
            });
        }
        match enrolled.token {
            Some(_) => check_permissions(&enrolled.permissions, roles, voter),
            // The founders of the cluster may do everything.
            None => Ok(()),
        }
    }
}

/// Validates an enrollment without regard to the state. The leader does this before it appends the
/// command to the log.
///
/// # Errors
/// [`Refusal::Invalid`] or [`Refusal::BadProof`]. The joining node is at fault.
pub(in crate::control) fn validate_enrollment(
    signed: &SignedEnrollment,
    keys: &dyn Keys,
) -> Result<(), Refusal> {
    validate_roles(&signed.enrollment.roles)?;
    if signed.has_valid_signatures(keys) {
        Ok(())
    } else {
        Err(Refusal::BadProof)
    }
}

/// Checks whether a node may perform these roles, and become a voter if it wants to.
fn check_permissions(
    permissions: &NodePermissions,
    roles: &[RoleSpec],
    voter: bool,
) -> Result<(), Refusal> {
    for role in roles {
        let Some(admitted) = permissions
            .roles
            .iter()
            .find(|admitted| admitted.name == role.name)
        else {
            return Err(Refusal::RoleNotAdmitted {
                role: role.name.clone(),
            });
        };
        let beyond = |used: &[SectionKind], admitted: &Option<Vec<SectionKind>>| {
            let admitted = admitted.as_ref()?;
            used.iter().find(|kind| !admitted.contains(kind)).cloned()
        };
        let kind = beyond(&role.publishes, &admitted.publishes)
            .or_else(|| beyond(&role.subscribes, &admitted.subscribes));
        if let Some(kind) = kind {
            return Err(Refusal::KindNotAdmitted {
                role: role.name.clone(),
                kind,
            });
        }
    }
    if voter && !permissions.voter {
        Err(Refusal::VoterNotAdmitted)
    } else {
        Ok(())
    }
}

/// The part of a token's permissions that the node requests.
fn requested_permissions(permissions: &NodePermissions, request: &Enrollment) -> NodePermissions {
    let is_wanted = |name: &SectionKind| request.roles.iter().any(|role| role.name == *name);
    let roles = permissions
        .roles
        .iter()
        .filter(|role| is_wanted(&role.name))
        .cloned()
        .collect();
    NodePermissions {
        roles,
        voter: request.voter,
        grants: permissions.grants.clone(),
    }
}

/// Whether a key is already enrolled as requested.
fn is_enrolled(known: &EnrollmentInfo, request: &Enrollment) -> bool {
    (&known.name, known.token) == (&request.name, Some(request.token))
        && known.permissions == requested_permissions(&known.permissions, request)
        && check_permissions(&known.permissions, &request.roles, request.voter).is_ok()
}

fn retain<K: Ord + Clone, V: Clone>(map: &mut OrdMap<K, V>, keeps: impl Fn(&K, &V) -> bool) {
    let entries = std::mem::take(map).into_iter();
    *map = entries.filter(|(key, value)| keeps(key, value)).collect();
}
