//! Remembers the latest changes that operators made, so that a recovery can list the discarded
//! ones.
//!
//! The event log does not suffice: a node drops its events when it resyncs, which it does after
//! each recovery. A backup may be older than that.

use std::collections::BTreeMap;

use bytes::Bytes;
use hivemind_membership::context::Outbox;
use hivemind_membership::storage::{MAX_CACHE_ENTRY, Write, operator_change_key};
use serde::{Deserialize, Serialize};

use crate::cluster_state::ClusterState;
use crate::ids::{Index, NodeId};
use crate::wire::access::{AdmissionChange, CredentialChange};
use crate::wire::codec;
use crate::wire::event::{Event, LeaveReason};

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

    /// Adds a change, and forgets the oldest one if there are too many.
    pub(crate) fn add(&mut self, change: OperatorChange, out: &mut Outbox) {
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
    pub(crate) fn take_after(
        &mut self,
        last: Index,
        out: &mut Outbox,
    ) -> BTreeMap<Index, OperatorChange> {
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
