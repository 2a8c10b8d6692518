//! Remembers the latest changes that operators made, so that a recovery can list the discarded
//! ones.
//!
//! The event log does not suffice: a node drops its events when it resyncs, which it does after
//! each recovery. A backup may be older than that.

use std::collections::BTreeMap;

use bytes::Bytes;
use hivemind_membership::context::Outbox;
use hivemind_membership::control::ControlPlane;
use hivemind_membership::events::EventLog;
use hivemind_membership::storage::{MAX_CACHE_ENTRY, Write, operator_change_key};
use serde::{Deserialize, Serialize};

use super::recovery_notice::is_caused_by_person;
use crate::cluster_state::ClusterState;
use crate::ids::{Index, NodeId, NodeName};
use crate::wire::access::{AdmissionChange, CredentialChange};
use crate::wire::codec;
use crate::wire::command::VoterOverride;
use crate::wire::event::{Event, LeaveReason, VotingStatus};

/// The number of changes to remember.
const MAX_CHANGES: usize = 1000;

/// A change that a person made.
#[derive(Clone, Debug, Serialize, Deserialize)]
pub(crate) struct OperatorChange {
    /// The index of its event.
    pub(crate) index: Index,
    /// What happened, in words.
    pub(crate) text: String,
    /// Whether it may have taken access away. If it is discarded, that access returns.
    pub(crate) is_revocation: bool,
}

impl OperatorChange {
    /// Describes an event. `before` is an earlier state of the cluster, with the labels of revoked
    /// credentials.
    pub(crate) fn new(
        index: Index,
        event: &Event,
        before: Option<&ClusterState>,
        name_of: &dyn Fn(NodeId) -> String,
    ) -> Self {
        let credential = match event {
            Event::CredentialsChanged(
                CredentialChange::Revoked { id } | CredentialChange::Changed { id, .. },
            ) => before
                .and_then(|state| state.credentials().get(id))
                .map(|credential| (id, &credential.label)),
            _ => None,
        };
        let mut text = match event {
            Event::RegionChanged { region, .. } if region.is_just_recovered() => {
                format!("the region {} was recovered", region.name)
            }
            _ => event.describe(name_of),
        };
        if let Some((id, label)) = credential {
            text = text.replace(&id.to_string(), &format!("`{label}`"));
        }
        let is_revocation = matches!(
            event,
            Event::Left {
                reason: LeaveReason::Evicted,
                ..
            } | Event::AbsentHostEvicted { .. }
                | Event::GrantsChanged { .. }
                | Event::CredentialsChanged(
                    CredentialChange::Revoked { .. } | CredentialChange::Changed { .. }
                )
                | Event::AdmissionChanged(
                    AdmissionChange::TokenRevoked { .. }
                        | AdmissionChange::PermissionsChanged { .. }
                )
        );
        OperatorChange {
            index,
            text,
            is_revocation,
        }
    }
}

/// The latest changes of operators that this node has seen, in all generations. They are part of
/// the cache.
#[derive(Debug, Default)]
pub(crate) struct OperatorChanges(BTreeMap<Index, OperatorChange>);

impl OperatorChanges {
    /// The changes in a cache. Damaged ones are left out.
    pub(crate) fn restore(cache: &[(Bytes, Bytes)]) -> Self {
        let kind = operator_change_key(0)[0];
        let stored = cache.iter().filter(|(key, _)| key.first() == Some(&kind));
        let changes = stored
            .filter_map(|(_, value)| codec::decode::<OperatorChange, MAX_CACHE_ENTRY>(value).ok());
        OperatorChanges(changes.map(|change| (change.index, change)).collect())
    }

    /// Remembers an event that was just applied, if an operator caused it. `before` is the state of
    /// the last view, which still has a member that left.
    pub(crate) fn observe(
        &mut self,
        index: Index,
        event: &Event,
        before: Option<&ClusterState>,
        after: Option<&ClusterState>,
        control: Option<&ControlPlane>,
        out: &mut Outbox,
    ) {
        // Joins would displace all others in a large cluster, and a host whose join is discarded
        // says so itself.
        if matches!(event, Event::Joined { .. }) {
            return;
        }
        if is_caused_by_person(event) || follows_voter_override(event, control) {
            let name_of = |node| {
                let member = [before, after]
                    .into_iter()
                    .flatten()
                    .find_map(|state| state.member(node));
                host_name(member.map(|member| &member.name), node)
            };
            self.add(OperatorChange::new(index, event, before, &name_of), out);
        }
    }

    /// Forgets the changes after the event `last`, and describes them, revocations first.
    pub(super) fn discard_after(
        &mut self,
        last: Index,
        log: Option<&EventLog>,
        out: &mut Outbox,
    ) -> Vec<String> {
        // The indices of a generation begin far above those of the former one. So this includes
        // everything that a voter did which was recovered too.
        let mut changes = self.take_after(last, out);
        let names = names_of_members(log);
        for logged in log
            .into_iter()
            .flat_map(EventLog::recent_events)
            .filter(|logged| logged.index > last)
        {
            // Nobody has to repeat what the cluster did automatically.
            if let Some(event) = logged.event().ok().filter(is_caused_by_person)
                && !logged.is_ephemeral_departure()
            {
                let describe = || {
                    OperatorChange::new(logged.index, &event, None, &|node| {
                        host_name(names.get(&node), node)
                    })
                };
                changes.entry(logged.index).or_insert_with(describe);
            }
        }
        // A notice has space only for the first ones.
        let mut changes: Vec<OperatorChange> = changes.into_values().collect();
        changes.sort_by_cached_key(|change| !change.is_revocation);
        changes.into_iter().map(|change| change.text).collect()
    }

    /// Adds a change, and forgets the oldest one if there are too many.
    fn add(&mut self, change: OperatorChange, out: &mut Outbox) {
        let mut entries = vec![(
            operator_change_key(change.index.0),
            Some(codec::encode(&change).into()),
        )];
        self.0.insert(change.index, change);
        if self.0.len() > MAX_CHANGES {
            entries.extend(
                self.0
                    .pop_first()
                    .map(|(index, _)| (operator_change_key(index.0), None)),
            );
        }
        out.writes.push(Write::Cache(entries));
    }

    /// Removes and returns the changes after the event `last`.
    fn take_after(&mut self, last: Index, out: &mut Outbox) -> BTreeMap<Index, OperatorChange> {
        let later: BTreeMap<Index, OperatorChange> =
            self.0.extract_if(.., |index, _| *index > last).collect();
        if !later.is_empty() {
            out.writes.push(Write::Cache(
                later
                    .keys()
                    .map(|index| (operator_change_key(index.0), None))
                    .collect(),
            ));
        }
        later
    }
}

/// Whether an event adds or removes a voter as an operator has decided. Only voters know these
/// decisions.
fn follows_voter_override(event: &Event, control: Option<&ControlPlane>) -> bool {
    let decision = match event {
        Event::VotingStatusChanged {
            member,
            status: VotingStatus::Voter,
        } => (member.node, VoterOverride::Always),
        Event::VotingStatusChanged {
            member,
            status: VotingStatus::None,
        } => (member.node, VoterOverride::Never),
        _ => return false,
    };
    control
        .and_then(ControlPlane::voter_overrides)
        .is_some_and(|overrides| overrides.contains(&decision))
}

/// The names of the members that this node knows, and of those that left recently.
fn names_of_members(log: Option<&EventLog>) -> BTreeMap<NodeId, NodeName> {
    let events = log
        .into_iter()
        .flat_map(EventLog::recent_events)
        .filter_map(|logged| logged.event().ok());
    let joined = events.filter_map(|event| match event {
        Event::Joined { member, .. }
        | Event::VotingStatusChanged { member, .. }
        | Event::MemberUpdated { member, .. } => Some((member.node, member.name)),
        _ => None,
    });
    let state = log.map(EventLog::cluster_state);
    let members = state.into_iter().flat_map(|state| {
        state
            .members()
            .values()
            .map(|member| (member.node, member.name.clone()))
    });
    joined.chain(members).collect()
}

/// The name of a member in a list of changes.
fn host_name(name: Option<&NodeName>, node: NodeId) -> String {
    name.map_or_else(|| format!("a former host ({node})"), ToString::to_string)
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn the_encoding_of_operator_changes_is_as_released() {
        hivemind_types::testing::Format::new("operator-changes", 1_u8)
            .with::<OperatorChange>("OperatorChange")
            .assert_unchanged();
    }
}
