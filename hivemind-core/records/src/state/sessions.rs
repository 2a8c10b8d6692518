//! Sessions: leases that hold other keys.
//!
//! A session is a key of [`SESSIONS_TABLE`], with a TTL like any [lease](crate::HeldLease). When
//! that key ends, the same command releases or deletes all keys that the session holds.

use std::sync::Arc;

use hivemind_types::time::Timestamp;

use hivemind_types::wire::grants::Right;
use hivemind_types::wire::imbl_serde;
use imbl::OrdMap;
use serde::{Deserialize, Serialize};

use super::session_owners::SessionOwners;
use super::streams::Streams;
use crate::model::{
    NewRecord, Revision, SESSIONS_TABLE, SessionId, StreamConfig, StreamName, Subject,
};
use crate::request::access::{Access, AccessRules, CredentialTie, MemberTie};
use crate::request::error::Fault;
use crate::request::replay::MAX_UNOWNED_SESSIONS;
use crate::request::session::{Session, SessionCommand};
use crate::request::{Refusal, Rules};
use crate::stream::map::StreamMap;

/// The maximum number of sessions in a region. An owner gets a further one only while it has fewer
/// than are free.
const MAX_SESSIONS: usize = 100_000;

/// The maximum number of sessions that one command ends or ties again.
const MAX_ENDED: usize = 1_000;

/// The open sessions of a region.
#[derive(Clone, Debug, Default)]
pub(crate) struct Sessions {
    pub(super) terms: SessionTerms,
    pub(crate) owners: SessionOwners,
}

/// What the region needs to know about each session, also when its key is deleted.
#[derive(Clone, Debug, Default, Serialize, Deserialize)]
#[serde(rename = "Sessions")]
pub(super) struct SessionTerms(#[serde(with = "imbl_serde::map")] OrdMap<SessionId, Terms>);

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

impl Sessions {
    /// The number of open sessions.
    pub(crate) fn count(&self) -> usize {
        self.terms.0.len()
    }

    fn terms(&self, id: SessionId) -> Option<Terms> {
        self.terms.0.get(&id).copied()
    }

    pub(crate) fn contains(&self, id: SessionId) -> bool {
        self.terms(id).is_some()
    }

    /// Renewing or ending a session needs permission to write all keys that it holds. Without keys,
    /// its owner decides about its end.
    pub(crate) fn check_access(
        &self,
        streams: &StreamMap,
        command: &SessionCommand,
        author: &str,
        access: &Access<'_>,
    ) -> Result<(), Refusal> {
        // After a reboot, a node ends the sessions of its host one by one. In other regions, its
        // report to the cluster has that effect.
        if let SessionCommand::End(ids) = command
            && let [id] = ids[..]
            && self
                .terms(id)
                .and_then(|terms| terms.tie)
                .is_some_and(|tie| access.is_local_node_of(tie, author))
        {
            return Ok(());
        }
        access.check(Right::Write, SESSIONS_TABLE)?;
        let ids = match command {
            SessionCommand::Create(..) => &[],
            SessionCommand::Renew(id) => std::slice::from_ref(id),
            SessionCommand::End(ids) => &ids[..],
        };
        Refusal::at_most("sessions at once", ids.len(), MAX_ENDED)?;
        for (name, stream) in streams.iter().filter(|(_, stream)| stream.held_count() > 0) {
            ids.iter()
                .flat_map(|id| stream.held_by(*id))
                .try_for_each(|key| {
                    streams
                        .rights(access, Right::Write, name)?
                        .check(key.as_str())
                })?;
        }
        if matches!(command, SessionCommand::End(_)) {
            let is_empty = |id: &&SessionId| {
                streams
                    .values()
                    .all(|stream| stream.held_by(**id).next().is_none())
            };
            ids.iter()
                .filter(is_empty)
                .try_for_each(|id| self.owners.check(streams, *id, author, access))?;
        }
        Ok(())
    }

    fn check_count(&self, rules: Rules, owner: Option<CredentialTie>) -> Result<(), Refusal> {
        let all = self.count();
        if rules < Rules::Records3 && all >= MAX_UNOWNED_SESSIONS {
            return Err(Refusal::TooMany {
                what: "sessions in this region".into(),
                limit: MAX_UNOWNED_SESSIONS as u64,
            });
        }
        let own = self.owners.count(owner, all);
        if own >= MAX_SESSIONS.saturating_sub(all) {
            let what = if owner.is_some() {
                "sessions of this credential"
            } else {
                "sessions without a credential"
            };
            return Err(Refusal::TooMany {
                what: what.into(),
                limit: own as u64,
            });
        }
        Ok(())
    }

    pub(crate) fn apply(
        &mut self,
        streams: &mut Streams,
        command: SessionCommand,
        author: &Arc<str>,
        owner: Option<CredentialTie>,
        now: Timestamp,
    ) -> Result<(), Fault> {
        let table = StreamName::sessions();
        let mut last = streams.revision();
        match command {
            SessionCommand::Create(id, ..) if self.contains(id) => {}
            SessionCommand::Create(id, session, tie) => {
                let body = serde_json::to_vec(&session).expect("texts and numbers are valid JSON");
                Refusal::at_most("bytes in the settings of a session", body.len(), 4_096)?;
                Refusal::at_most(
                    "milliseconds of lock delay",
                    session.lock_delay_ms.try_into().unwrap_or(usize::MAX),
                    60_000,
                )?;
                self.check_count(streams.rules(), owner)?;
                if !streams.contains_key(&table) {
                    streams.configure(table.clone(), StreamConfig::table(), true, now)?;
                }
                let Session {
                    lifetime_ms,
                    lock_delay_ms,
                    deletes_keys,
                    ..
                } = session;
                let record = NewRecord {
                    lifetime_ms,
                    ..NewRecord::new(key_of(id), body.into())
                };
                streams.change(&table, |stream| {
                    stream.write(vec![record], author, &mut last, now)
                })?;
                self.terms.0.insert(
                    id,
                    Terms {
                        revision: last,
                        lifetime_ms,
                        lock_delay_ms,
                        deletes_keys,
                        tie,
                    },
                );
                streams.note_effect(&(self.terms(id), owner));
                if let Some(owner) = owner {
                    self.owners.insert(id, owner);
                }
            }
            SessionCommand::Renew(id) => {
                let terms = self.terms(id).ok_or(Refusal::Conflict {
                    subject: key_of(id),
                    found: Revision(0),
                })?;
                if let Some(lifetime_ms) = terms.lifetime_ms {
                    streams.change(&table, |stream| {
                        stream.renew(&key_of(id), terms.revision, lifetime_ms, now)
                    })?;
                }
            }
            SessionCommand::End(ids) => {
                let deletions: Vec<_> = ids
                    .into_iter()
                    .filter(|id| self.contains(*id))
                    .map(|id| NewRecord::deletion(key_of(id)))
                    .collect();
                if !deletions.is_empty() {
                    streams.change(&table, |stream| {
                        stream.write(deletions, author, &mut last, now)
                    })?;
                }
            }
        }
        self.finish_writes(streams, &table, last, now)
    }

    /// Like [`Streams::finish_writes`]. It also ends the sessions whose keys the writes have
    /// deleted.
    pub(super) fn finish_writes(
        &mut self,
        streams: &mut Streams,
        name: &StreamName,
        last: Revision,
        now: Timestamp,
    ) -> Result<(), Fault> {
        let written = streams.finish_writes(name, last);
        if name.as_str() != SESSIONS_TABLE {
            return Ok(());
        }
        for key in written {
            let is_deleted = streams.find(name)?.newest_revision(&key)?.is_none();
            if is_deleted && let Ok(id) = key.as_str().parse() {
                self.end(streams, id, now)?;
            }
        }
        Ok(())
    }

    /// Frees the keys of a session whose own key was deleted.
    fn end(&mut self, streams: &mut Streams, id: SessionId, now: Timestamp) -> Result<(), Fault> {
        let Some(terms) = self.terms.0.remove(&id) else {
            return Ok(());
        };
        self.owners.remove(id);
        let tables = streams
            .iter()
            .filter(|(_, stream)| stream.held_by(id).next().is_some());
        for name in tables.map(|(name, _)| name.clone()).collect::<Vec<_>>() {
            let mut last = streams.revision();
            streams.change(&name, |stream| {
                Ok(stream.free_keys(
                    id,
                    (terms.deletes_keys, terms.lock_delay_ms),
                    &mut last,
                    now,
                )?)
            })?;
            self.finish_writes(streams, &name, last, now)?;
        }
        Ok(())
    }

    fn ties(&self) -> impl Iterator<Item = (SessionId, MemberTie)> {
        self.terms
            .0
            .iter()
            .filter_map(|(id, terms)| Some((*id, terms.tie?)))
    }

    /// The first sessions that are tied to the host of a request.
    pub(crate) fn of_host(&self, access: &Access<'_>) -> Vec<SessionId> {
        self.ties()
            .filter(|(_, tie)| access.is_host_of(*tie))
            .map(|(id, _)| id)
            .take(MAX_ENDED)
            .collect()
    }

    /// The sessions that need [new ties](AccessRules::renewed), if there are any.
    pub(crate) fn renewed_ties(&self, rules: &AccessRules) -> Option<Vec<(SessionId, MemberTie)>> {
        let ties: Vec<_> = self
            .ties()
            .filter_map(|(id, tie)| Some((id, rules.renewed(tie)?)))
            .take(MAX_ENDED)
            .collect();
        (!ties.is_empty()).then_some(ties)
    }

    pub(crate) fn set_ties(&mut self, ties: Vec<(SessionId, MemberTie)>) {
        for (id, tie) in ties {
            if let Some(terms) = self.terms.0.get_mut(&id) {
                terms.tie = Some(tie);
            }
        }
    }

    /// Ends the sessions whose hosts or owners are gone, if there are any.
    pub(crate) fn end_of_orphans(&self, rules: &AccessRules) -> Option<SessionCommand> {
        let orphans = self.ties().filter(|(_, tie)| rules.has_ended(*tie));
        let ids: Vec<_> = orphans
            .map(|(id, _)| id)
            .chain(self.owners.of_revoked(rules))
            .take(MAX_ENDED)
            .collect();
        (!ids.is_empty()).then_some(SessionCommand::End(ids))
    }
}
