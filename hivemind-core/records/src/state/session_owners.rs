//! The credentials that own sessions.
//!
//! Renewing a session needs permission to write all its keys. So whoever can add a key can take a
//! session away from its client.

use hivemind_types::wire::access::CredentialId;
use hivemind_types::wire::grants::Right;
use hivemind_types::wire::imbl_serde;
use imbl::OrdMap;
use serde::{Deserialize, Serialize};

use crate::model::SessionId;
use crate::request::access::{Access, AccessRules, CredentialTie};
use crate::request::{Prohibition, Refusal};
use crate::stream::map::StreamMap;

/// The owners of the sessions that have one.
#[derive(Clone, Debug, Default, Serialize, Deserialize)]
pub(crate) struct SessionOwners {
    #[serde(with = "imbl_serde::map")]
    owners: OrdMap<SessionId, CredentialTie>,
    /// The number of sessions of each owner.
    #[serde(with = "imbl_serde::map")]
    counts: OrdMap<CredentialId, u32>,
}

impl SessionOwners {
    pub(crate) fn insert(&mut self, id: SessionId, owner: CredentialTie) {
        let former = self.owners.insert(id, owner);
        assert!(former.is_none(), "a session gets its owner only once");
        *self.counts.entry(owner.credential).or_default() += 1;
    }

    pub(crate) fn remove(&mut self, id: SessionId) {
        let Some(owner) = self.owners.remove(&id) else {
            return;
        };
        if let Some(count @ 2..) = self.counts.remove(&owner.credential) {
            self.counts.insert(owner.credential, count - 1);
        }
    }

    /// How many of `all` sessions have this owner. Those without one count together.
    pub(crate) fn count(&self, owner: Option<CredentialTie>, all: usize) -> usize {
        match owner {
            Some(owner) => self
                .counts
                .get(&owner.credential)
                .map_or(0, |count| *count as usize),
            None => all.saturating_sub(self.owners.len()),
        }
    }

    pub(crate) fn of_revoked(&self, rules: &AccessRules) -> impl Iterator<Item = SessionId> {
        self.owners
            .iter()
            .filter(|(_, owner)| rules.is_revoked(**owner))
            .map(|(id, _)| *id)
    }

    /// Refuses a request that may not act for the owner of a session.
    pub(crate) fn check(
        &self,
        streams: &StreamMap,
        id: SessionId,
        author: &str,
        access: &Access<'_>,
    ) -> Result<(), Refusal> {
        let Some(tie) = self.owners.get(&id) else {
            return Ok(());
        };
        if access.has_credential(Some(tie.credential)) || access.is_admin(author) {
            return Ok(());
        }
        let owner = access.of_credential(tie.credential);
        if access.host().is_none()
            && owner.is_some_and(|owner| has_all_grants(streams, access, &owner))
        {
            return Ok(());
        }
        let name = owner
            .as_ref()
            .and_then(Access::name)
            .map_or_else(|| tie.credential.to_string(), str::to_owned);
        Err(Prohibition::OtherOwner {
            session: id,
            owner: name,
        }
        .into())
    }
}

fn has_all_grants(streams: &StreamMap, access: &Access<'_>, owner: &Access<'_>) -> bool {
    let (Some(grants), Some(owned)) = (access.grants(), owner.grants()) else {
        return false;
    };
    // A grant on a table does not include one on a protected path in it.
    let reaches_paths = |right| {
        streams.keys().all(|table| {
            let mut paths = owned.paths(right, access.region(), table.as_str());
            paths.all(|path| {
                streams
                    .rights(access, right, table)
                    .is_ok_and(|rights| rights.allows(path))
            })
        })
    };
    grants.include(owned) && reaches_paths(Right::Read) && reaches_paths(Right::Write)
}
