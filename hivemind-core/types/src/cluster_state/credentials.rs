//! The credentials of a cluster. [`CredentialTable::find`] decides for all parts of a node whether
//! a secret is valid.

use imbl::OrdMap;
use serde::{Deserialize, Serialize};

use crate::ids::Digest256;
use crate::time::Timestamp;
use crate::wire::access::{Credential, CredentialChange, CredentialId, MAX_CREDENTIALS};
use crate::wire::credential_terms::{CredentialTerms, MAX_KEPT_SECRETS};
use crate::wire::event::EventDetail;
use crate::wire::imbl_serde;

/// The number of expired credentials that the cluster remembers.
const MAX_EXPIRED: usize = 100;

/// All credentials with their terms. Clones share memory.
#[derive(Clone, Debug, Default, PartialEq, Eq)]
pub struct CredentialTable {
    pub(super) active: OrdMap<CredentialId, Credential>,
    pub(super) additions: CredentialAdditions,
}

/// What the feature `credentials-2` adds to the cluster state.
#[derive(Clone, Debug, Default, PartialEq, Eq, Serialize, Deserialize)]
pub(super) struct CredentialAdditions {
    /// They permit nothing. They stay, so that an operator can renew them, also after a wrong clock
    /// has ended them.
    #[serde(with = "imbl_serde::map")]
    expired: OrdMap<CredentialId, Credential>,
    /// A credential without an entry has no limits.
    #[serde(with = "imbl_serde::map")]
    terms: OrdMap<CredentialId, CredentialTerms>,
}

/// A credential that is active or has expired.
#[derive(Clone, Copy, Debug)]
pub struct KnownCredential<'a> {
    /// Its id, which a rotation keeps.
    pub id: CredentialId,
    /// Its label, current secret and permissions.
    pub credential: &'a Credential,
    /// When and for what it is valid.
    pub terms: &'a CredentialTerms,
    /// False if the log has its expiry.
    pub is_active: bool,
}

impl KnownCredential<'_> {
    /// Whether it has expired by the log, or at this time.
    pub fn has_expired(&self, now: Timestamp) -> bool {
        !self.is_active || self.terms.has_expired(now)
    }
}

/// Whether a known secret works.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub enum SecretStatus {
    /// It is the newest secret of a valid credential.
    Current,
    /// A rotation has replaced it, and the overlap lasts.
    Overlapping,
    /// A rotation has replaced it, and the overlap is over.
    Replaced,
    /// The TTL of its credential has expired.
    Expired,
}

impl SecretStatus {
    /// Whether requests with the secret have the permissions of its credential.
    pub fn is_valid(self) -> bool {
        matches!(self, SecretStatus::Current | SecretStatus::Overlapping)
    }
}

impl CredentialTable {
    /// Whether a credential exists, and the log does not have its expiry.
    pub fn is_active(&self, id: CredentialId) -> bool {
        self.active.contains_key(&id)
    }

    /// The credential with this id.
    pub fn get(&self, id: CredentialId) -> Option<KnownCredential<'_>> {
        let credential = self
            .active
            .get(&id)
            .or_else(|| self.additions.expired.get(&id))?;
        let terms = self
            .additions
            .terms
            .get(&id)
            .unwrap_or(CredentialTerms::UNLIMITED);
        Some(KnownCredential {
            id,
            credential,
            terms,
            is_active: self.is_active(id),
        })
    }

    /// The active credentials, and then the expired ones.
    pub fn iter(&self) -> impl Iterator<Item = KnownCredential<'_>> {
        self.active
            .keys()
            .chain(self.additions.expired.keys())
            .filter_map(|id| self.get(*id))
    }

    /// The credential that has or had the secret with this hash, and whether the secret works at
    /// this time.
    pub fn find(
        &self,
        hash: &Digest256,
        now: Timestamp,
    ) -> Option<(KnownCredential<'_>, SecretStatus)> {
        let current = self
            .active
            .iter()
            .chain(&self.additions.expired)
            .find(|(_, credential)| credential.hash == *hash);
        let (id, status) = match current {
            Some((id, _)) => (*id, SecretStatus::Current),
            None => self.find_former(hash, now)?,
        };
        let known = self.get(id)?;
        Some((
            known,
            if known.has_expired(now) {
                SecretStatus::Expired
            } else {
                status
            },
        ))
    }

    fn find_former(
        &self,
        hash: &Digest256,
        now: Timestamp,
    ) -> Option<(CredentialId, SecretStatus)> {
        self.additions.terms.iter().find_map(|(id, terms)| {
            let former = terms
                .former_secrets
                .iter()
                .find(|former| former.hash == *hash)?;
            Some((
                *id,
                if former.is_valid(now) {
                    SecretStatus::Overlapping
                } else {
                    SecretStatus::Replaced
                },
            ))
        })
    }

    /// The credential whose permissions the secret with this hash gives at this time.
    pub fn find_valid(&self, hash: &Digest256, now: Timestamp) -> Option<KnownCredential<'_>> {
        let (known, status) = self.find(hash, now)?;
        status.is_valid().then_some(known)
    }

    /// The credential whose queued events a secret still delivers, although its overlap is over.
    /// Their host may have been away since before the rotation.
    pub fn find_rotated(&self, hash: &Digest256, now: Timestamp) -> Option<CredentialId> {
        let (known, status) = self.find(hash, now)?;
        let delivers = status == SecretStatus::Replaced
            && known.terms.was_replaced_with_overlap(hash)
            && !known.terms.is_for_monitoring;
        delivers.then_some(known.id)
    }

    /// A credential with an end that has come, and that the log does not have yet.
    pub fn first_with_due_end(&self, now: Timestamp) -> Option<CredentialId> {
        let (id, _) = self
            .additions
            .terms
            .iter()
            .find(|(id, terms)| terms.has_due_end(now) && self.is_active(**id))?;
        Some(*id)
    }

    /// Applies an event. `None`: it contradicts the table.
    pub(super) fn apply(
        &mut self,
        change: &CredentialChange,
        detail: Option<EventDetail>,
    ) -> Option<()> {
        let id = match change {
            CredentialChange::Created { id, credential } => {
                // The event of a renewal creates an expired credential again.
                self.additions.expired.remove(id);
                self.additions.terms.remove(id);
                let is_taken = self.is_active(*id)
                    || self.find(&credential.hash, Timestamp::default()).is_some();
                if is_taken || self.active.len() >= MAX_CREDENTIALS {
                    return None;
                }
                self.active.insert(*id, credential.clone());
                *id
            }
            CredentialChange::Changed { id, right, grants } => {
                let credential = self.active.get_mut(id)?;
                credential.right = *right;
                credential.grants = grants.clone();
                *id
            }
            CredentialChange::Revoked { id } if detail == Some(EventDetail::CredentialExpired) => {
                return self.expire(*id);
            }
            CredentialChange::Revoked { id } => return self.forget(*id),
        };
        if let Some(EventDetail::CredentialTerms { hash, terms }) = detail {
            self.active.get_mut(&id)?.hash = hash;
            self.additions.terms.insert(id, terms);
        }
        Some(())
    }

    fn expire(&mut self, id: CredentialId) -> Option<()> {
        if self.additions.expired.len() >= MAX_EXPIRED {
            let expired = self.iter().filter(|known| !known.is_active);
            let oldest =
                expired.min_by_key(|known| known.terms.lifetime.map(|lifetime| lifetime.end))?;
            self.forget(oldest.id)?;
        }
        let credential = self.active.remove(&id)?;
        self.additions.expired.insert(id, credential);
        Some(())
    }

    fn forget(&mut self, id: CredentialId) -> Option<()> {
        self.additions.terms.remove(&id);
        self.active
            .remove(&id)
            .or_else(|| self.additions.expired.remove(&id))
            .map(drop)
    }

    /// Whether decoded additions are within their limits, and fit the active credentials.
    pub(super) fn has_valid_additions(&self) -> bool {
        let CredentialAdditions { expired, terms } = &self.additions;
        expired.len() <= MAX_EXPIRED
            && expired.keys().all(|id| !self.is_active(*id))
            && terms.iter().all(|(id, terms)| {
                self.get(*id).is_some() && terms.former_secrets.len() <= MAX_KEPT_SECRETS
            })
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn the_encoding_of_credential_terms_is_as_released() {
        let format = crate::testing::Format::new("credential-terms", 1_u8);
        format
            .with::<CredentialAdditions>("Additions")
            .with::<EventDetail>("EventDetail")
            .with_added_variant(
                "EventDetail::StateMachinesDeclared",
                crate::wire::feature::V0_1_3,
            )
            .with_added_variant(
                "EventDetail::StateMachineAdopted",
                crate::wire::feature::V0_1_3,
            )
            .with_added_variant("EventDetail::Dormant", crate::wire::feature::V0_1_3)
            .with_added_variant("EventDetail::Returned", crate::wire::feature::V0_1_3)
            .with_added_variant("EventDetail::TimeAwayChanged", crate::wire::feature::V0_1_3)
            .with_added_variant(
                "EventDetail::DatacenterDeclared",
                crate::wire::feature::V0_1_3,
            )
            .assert_unchanged();
    }
}
