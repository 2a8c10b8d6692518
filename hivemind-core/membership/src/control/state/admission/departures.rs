//! Decides when the enrollment of an ephemeral host ends.
//!
//! Such a host is *gone* when it leaves, is forgotten, or loses its name to a new host. That ends
//! its enrollment, so its key and certificate admit it no longer. The key does not enter the list
//! of revoked keys, which a fleet would fill.

use std::time::Duration;

use hivemind_types::cluster_state::ClusterState;
use hivemind_types::ids::{NodeName, PublicKey};
use hivemind_types::time::Timestamp;
use hivemind_types::wire::access::{AdmissionPolicy, Enrollment, EnrollmentInfo};
use hivemind_types::wire::credential_terms::Period;
use hivemind_types::wire::event::Event;

use super::AdmissionState;

/// A host that has never joined keeps its name for this time after its enrollment, because its
/// daemon may be starting.
const FIRST_JOIN_TIME: Duration = Duration::from_secs(15);

impl AdmissionState {
    /// Whether a new host may take the name of `owner`: both have the same ephemeral token, and the
    /// sessions of the owner have ended.
    pub(crate) fn may_take_over(
        &self,
        owner: &PublicKey,
        request: &Enrollment,
        cluster_state: &ClusterState,
        now: Timestamp,
    ) -> bool {
        self.released_host(owner, cluster_state, now)
            .is_some_and(|enrolled| enrolled.token == Some(request.token))
    }

    /// The enrollment of an ephemeral host that is neither a member nor about to join, and has no
    /// sessions or bound entries any more.
    pub(in crate::control) fn released_host(
        &self,
        key: &PublicKey,
        cluster_state: &ClusterState,
        now: Timestamp,
    ) -> Option<&EnrollmentInfo> {
        let enrolled = self.enrolled_keys.get(key)?;
        let is_starting = enrolled.first_joined.is_none()
            && now < Period::new(enrolled.last_seen, FIRST_JOIN_TIME).end;
        (self.ephemeral.absences.contains_key(key)
            && !is_starting
            && !cluster_state.holds_ties_of(&enrolled.name))
        .then_some(enrolled)
    }

    /// Has no effect if the host has returned since the absence with this number began.
    pub(crate) fn forget_absent(
        &mut self,
        key: PublicKey,
        absence: u64,
        cluster_state: &ClusterState,
        now: Timestamp,
    ) -> Option<Event> {
        if self.ephemeral.absences.get(&key) != Some(&absence) {
            return None;
        }
        let name = self.released_host(&key, cluster_state, now)?.name.clone();
        self.forget_key(&key, cluster_state);
        Some(Event::AbsentHostEvicted { key, name })
    }

    /// Call this before the enrollment of a gone host ends. Its runs then end too, or the next host
    /// with its name would take them.
    pub(crate) fn record_departure(&mut self, key: &PublicKey, cluster_state: &ClusterState) {
        let Some(enrolled) = self.enrolled_keys.get(key) else {
            return;
        };
        let is_ephemeral = self.ephemeral.has_host(key);
        // Older voters mark only the names of ephemeral hosts. The operation that removes a mark
        // needs `hosts-2`.
        if is_ephemeral
            || (cluster_state.has_rules_of_0_1_3() && cluster_state.keeps_absent_hosts())
        {
            self.ephemeral.vacate(enrolled.name.clone());
        }
        if !is_ephemeral {
            return;
        }
        if let Some(token) = enrolled.token
            && self.tokens.contains_key(&token)
            && cluster_state.has_rules_of_0_1_3()
        {
            self.gone_hosts.insert(
                enrolled.name.clone(),
                token,
                *key,
                cluster_state.position().index,
            );
        }
        if self.policy() == AdmissionPolicy::Open && self.ephemeral.former_keys.get(key).is_none() {
            self.ephemeral.former_keys.insert(*key, ());
        }
        self.return_use(key);
    }

    /// The name of a gone host that can still be evicted. The event of its eviction must not end
    /// the sessions of a successor.
    pub(crate) fn name_of_gone_host(&self, key: &PublicKey) -> Option<&NodeName> {
        let name = self.gone_hosts.name_of(key)?;
        (self.enrolled_keys.owner(name).is_none() && !self.revoked_keys.contains(key))
            .then_some(name)
    }

    /// Takes a key out of the ephemeral hosts, and gives its use back to its token.
    pub(crate) fn return_use(&mut self, key: &PublicKey) {
        if self.ephemeral.hosts.remove(key).is_none() {
            return;
        }
        self.ephemeral.absences.remove(key);
        let id = self
            .enrolled_keys
            .get(key)
            .and_then(|enrolled| enrolled.token);
        if let Some(token) = id.and_then(|id| self.tokens.get_mut(&id)) {
            token.uses = token.uses.saturating_add(1);
        }
    }

    /// Whether the ephemeral hosts are enrolled, and each is either a member or absent.
    pub(crate) fn has_valid_ephemeral_hosts(&self, cluster_state: &ClusterState) -> bool {
        let hosts = &self.ephemeral.hosts;
        let absent = hosts
            .keys()
            .filter(|key| cluster_state.member_by_key(key).is_none());
        absent.eq(self.ephemeral.absences.keys())
            && hosts
                .keys()
                .all(|key| self.enrolled_keys.get(key).is_some())
    }
}
