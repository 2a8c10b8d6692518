//! Sessions: leases that hold other keys.
//!
//! A session is a key of [`SESSIONS_TABLE`], with a lifetime like any [lease](crate::HeldLease). When that key ends, the same command releases
//! or deletes all keys that the session holds.

use std::sync::Arc;

use hivemind_types::time::Timestamp;
use hivemind_types::wire::feature::SITES;
use hivemind_types::wire::grants::Right;
use hivemind_types::wire::imbl_serde;
use imbl::OrdMap;
use serde::{Deserialize, Serialize};

use crate::access::{Access, AccessRules, CredentialTie, MemberTie};
use crate::attributes::SessionId;
use crate::error::Fault;
use crate::names::SESSIONS_TABLE;
use crate::{NewRecord, RegionError, RegionState, Revision, StreamConfig, StreamName, Subject};

/// The maximum number of sessions in a region. An owner gets a further one only while it has fewer than are free.
const MAX_SESSIONS: usize = 100_000;

/// The maximum before sessions had owners. It is part of the released rules.
const MAX_UNOWNED_SESSIONS: usize = 50_000;

/// The maximum number of sessions that one command ends or ties again.
const MAX_ENDED: usize = 1_000;

/// The settings of a session. Its key has them as JSON.
#[derive(Clone, Debug, Default, PartialEq, Eq, Serialize, Deserialize)]
pub struct Session {
    /// A description for people.
    pub name: String,
    /// It ends if this host leaves, reboots, or is down for too long.
    pub host: Option<String>,
    /// It ends if it is not renewed for this time, in milliseconds.
    pub lifetime_ms: Option<u64>,
    /// For this time after its end, no session can acquire the keys that it has held. In milliseconds.
    pub lock_delay_ms: u64,
    /// Whether its end deletes these keys. Otherwise they are only released.
    pub deletes_keys: bool,
    /// Any text of the program that has created it.
    pub note: String,
}

/// A change of the sessions.
#[derive(Clone, Debug, PartialEq, Eq, Serialize, Deserialize)]
pub enum SessionCommand {
    /// Creates a session, unless it exists. The tie is that to [`Session::host`].
    Create(SessionId, Session, Option<MemberTie>),
    /// Starts the lifetime again. Refused with [`RegionError::Conflict`] if the session has ended.
    Renew(SessionId),
    /// Ends those of these sessions that exist.
    End(Vec<SessionId>),
}

/// What the region needs to know about each session, also when its key is deleted.
#[derive(Clone, Debug, Default, Serialize, Deserialize)]
pub(crate) struct Sessions(#[serde(with = "imbl_serde::map")] OrdMap<SessionId, Terms>);

#[derive(Clone, Copy, Debug, Serialize, Deserialize)]
struct Terms {
    /// The revision of its key.
    revision: Revision,
    lifetime_ms: Option<u64>,
    lock_delay_ms: u64,
    deletes_keys: bool,
    tie: Option<MemberTie>,
}

fn key_of(id: SessionId) -> Subject {
    Subject::prefix(&id.to_string())
}

impl RegionState {
    /// The number of open sessions.
    pub fn session_count(&self) -> usize {
        self.sessions.as_ref().map_or(0, |sessions| sessions.0.len())
    }

    fn terms(&self, id: SessionId) -> Option<Terms> {
        self.sessions.as_ref()?.0.get(&id).copied()
    }

    pub(crate) fn has_session(&self, id: SessionId) -> bool {
        self.terms(id).is_some()
    }

    /// Renewing or ending a session needs the right to write all keys that it holds. Without keys, its owner decides about its end.
    pub(crate) fn check_session_access(&self, command: &SessionCommand, author: &str, access: &Access<'_>) -> Result<(), RegionError> {
        // After a reboot, a node ends the sessions of its host one by one. In other regions, its report to the cluster has that effect.
        if let SessionCommand::End(ids) = command
            && let [id] = ids[..]
            && self.terms(id).and_then(|terms| terms.tie).is_some_and(|tie| access.is_local_node_of(tie, author))
        {
            return Ok(());
        }
        access.check(Right::Write, SESSIONS_TABLE)?;
        let ids = match command {
            SessionCommand::Create(..) => &[],
            SessionCommand::Renew(id) => std::slice::from_ref(id),
            SessionCommand::End(ids) => &ids[..],
        };
        RegionError::at_most("sessions at once", ids.len(), MAX_ENDED)?;
        for (name, stream) in self.streams.iter().filter(|(_, stream)| stream.held_count() > 0) {
            ids.iter()
                .flat_map(|id| stream.held_by(*id))
                .try_for_each(|key| self.rights(access, Right::Write, name)?.check(key.as_str()))?;
        }
        if matches!(command, SessionCommand::End(_)) {
            let is_empty = |id: &&SessionId| self.streams.values().all(|stream| stream.held_by(**id).next().is_none());
            ids.iter().filter(is_empty).try_for_each(|id| self.check_owner(*id, author, access))?;
        }
        Ok(())
    }

    fn check_session_count(&self, owner: Option<CredentialTie>) -> Result<(), RegionError> {
        let all = self.session_count();
        if !self.is_paced && all >= MAX_UNOWNED_SESSIONS {
            return Err(RegionError::TooMany { what: "sessions in this region".into(), limit: MAX_UNOWNED_SESSIONS as u64 });
        }
        let own = self.session_owners.count(owner, all);
        if own >= MAX_SESSIONS.saturating_sub(all) {
            let what = if owner.is_some() { "sessions of this credential" } else { "sessions without a credential" };
            return Err(RegionError::TooMany { what: what.into(), limit: own as u64 });
        }
        Ok(())
    }

    pub(crate) fn change_sessions(
        &mut self,
        command: SessionCommand,
        author: &Arc<str>,
        owner: Option<CredentialTie>,
        now: Timestamp,
    ) -> Result<(), Fault> {
        let (table, mut last) = (StreamName::sessions(), self.revision);
        match command {
            SessionCommand::Create(id, ..) if self.has_session(id) => {}
            SessionCommand::Create(id, session, tie) => {
                let body = serde_json::to_vec(&session).expect("texts and numbers are valid JSON");
                RegionError::at_most("bytes in the settings of a session", body.len(), 4_096)?;
                RegionError::at_most("milliseconds of lock delay", session.lock_delay_ms.try_into().unwrap_or(usize::MAX), 60_000)?;
                self.check_session_count(owner)?;
                if !self.streams.contains_key(&table) {
                    self.configure_stream(table.clone(), StreamConfig::table(), true, now)?;
                }
                let Session { lifetime_ms, lock_delay_ms, deletes_keys, .. } = session;
                let record = NewRecord { lifetime_ms, ..NewRecord::new(key_of(id), body.into()) };
                self.change(&table, |stream| stream.write(vec![record], author, &mut last, now))?;
                self.sessions.get_or_insert_default().0.insert(id, Terms { revision: last, lifetime_ms, lock_delay_ms, deletes_keys, tie });
                if let Some(owner) = owner {
                    self.session_owners.insert(id, owner);
                }
            }
            SessionCommand::Renew(id) => {
                let terms = self.terms(id).ok_or(RegionError::Conflict { subject: key_of(id), found: Revision(0) })?;
                if let Some(lifetime_ms) = terms.lifetime_ms {
                    self.change(&table, |stream| stream.renew(&key_of(id), terms.revision, lifetime_ms, now))?;
                }
            }
            SessionCommand::End(ids) => {
                let deletions: Vec<_> =
                    ids.into_iter().filter(|id| self.has_session(*id)).map(|id| NewRecord::deletion(key_of(id))).collect();
                if !deletions.is_empty() {
                    self.change(&table, |stream| stream.write(deletions, author, &mut last, now))?;
                }
            }
        }
        self.finish_writes(&table, last)
    }

    /// Frees the keys of a session whose own key was deleted.
    pub(crate) fn end_session(&mut self, id: SessionId) -> Result<(), Fault> {
        let Some(terms) = self.sessions.as_mut().and_then(|sessions| sessions.0.remove(&id)) else { return Ok(()) };
        self.session_owners.remove(id);
        let tables = self.streams.iter().filter(|(_, stream)| stream.held_by(id).next().is_some());
        for name in tables.map(|(name, _)| name.clone()).collect::<Vec<_>>() {
            let (mut last, now) = (self.revision, self.last_time);
            self.change(&name, |stream| Ok(stream.free_keys(id, (terms.deletes_keys, terms.lock_delay_ms), &mut last, now)?))?;
            self.finish_writes(&name, last)?;
        }
        Ok(())
    }

    fn ties(&self) -> impl Iterator<Item = (SessionId, MemberTie)> {
        self.sessions.iter().flat_map(|sessions| &sessions.0).filter_map(|(id, terms)| Some((*id, terms.tie?)))
    }

    /// The first sessions that are tied to the host of a request.
    pub(crate) fn own_sessions(&self, access: &Access<'_>) -> Vec<SessionId> {
        self.ties().filter(|(_, tie)| access.is_host_of(*tie)).map(|(id, _)| id).take(MAX_ENDED).collect()
    }

    /// The sessions that need [new ties](AccessRules::renewed), if there are any.
    pub(crate) fn renewed_ties(&self, rules: &AccessRules) -> Option<Vec<(SessionId, MemberTie)>> {
        let ties: Vec<_> = self.ties().filter_map(|(id, tie)| Some((id, rules.renewed(tie)?))).take(MAX_ENDED).collect();
        (!ties.is_empty() && rules.has_feature(SITES)).then_some(ties)
    }

    pub(crate) fn set_ties(&mut self, ties: Vec<(SessionId, MemberTie)>) {
        for (id, tie) in ties {
            if let Some(terms) = self.sessions.as_mut().and_then(|sessions| sessions.0.get_mut(&id)) {
                terms.tie = Some(tie);
            }
        }
    }

    /// Ends the sessions whose hosts or owners are gone, if there are any.
    pub(crate) fn end_of_orphans(&self, rules: &AccessRules) -> Option<SessionCommand> {
        let orphans = self.ties().filter(|(_, tie)| rules.has_ended(*tie));
        let ids: Vec<_> = orphans.map(|(id, _)| id).chain(self.session_owners.of_revoked(rules)).take(MAX_ENDED).collect();
        (!ids.is_empty()).then_some(SessionCommand::End(ids))
    }
}
