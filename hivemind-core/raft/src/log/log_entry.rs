//! Conversion between raft-rs log entries and the commands and configuration changes that they
//! contain.

use bytes::Bytes;
use hivemind_types::ids::NodeId;
use hivemind_types::time::Timestamp;
use hivemind_types::wire::event::VotingStatus;
use protobuf::Message as _;
use raft::eraftpb::{
    ConfChange, ConfChangeSingle, ConfChangeTransition, ConfChangeType, ConfChangeV2, Entry,
    EntryType,
};

use crate::VotingChange;

/// The context of an early entry begins with this. Others have the id of their proposal there,
/// which cannot begin with the first byte.
const EARLY: &[u8] = b"\xffearly";
/// The context of an empty entry at which the voters compare their replicas.
pub(crate) const COMPARISON_CONTEXT: &[u8] = b"\xffcomparison";

/// The context of an entry whose command is applied before the entry with this index, instead of in
/// its own place.
pub(crate) fn early_context(before: u64) -> Vec<u8> {
    [EARLY, &before.to_be_bytes()].concat()
}

/// The reverse of [`early_context`].
pub(crate) fn applies_before(entry: &Entry) -> Option<u64> {
    Some(u64::from_be_bytes(
        entry.context.strip_prefix(EARLY)?.try_into().ok()?,
    ))
}

/// What an entry of the log means.
#[derive(Clone)]
pub enum EntryContent {
    /// An encoded proposal.
    Command(Bytes),
    /// A configuration change. Several changes at once enter a joint configuration. The time comes
    /// from the leader's log clock.
    ConfigurationChange(Vec<VotingChange>, Timestamp),
    /// The end of a joint configuration.
    LeaveJoint,
    /// An entry without an effect in its place, such as the first one of a new leader.
    Nothing,
    /// Like `Nothing`. The voters compare the states that they have at this entry.
    ComparisonMarker,
    /// A configuration change that this build does not know.
    Unknown,
}

/// Decodes an entry. Returns its index and content.
pub fn decode(entry: Entry) -> (u64, EntryContent) {
    let time = Timestamp(entry.context[..].try_into().map_or(0, u64::from_be_bytes));
    let content = match entry.get_entry_type() {
        EntryType::EntryNormal if entry.data.is_empty() && entry.context == COMPARISON_CONTEXT => {
            EntryContent::ComparisonMarker
        }
        EntryType::EntryNormal if entry.data.is_empty() || applies_before(&entry).is_some() => {
            EntryContent::Nothing
        }
        EntryType::EntryNormal => EntryContent::Command(entry.data.clone()),
        EntryType::EntryConfChange => {
            let change = ConfChange::parse_from_bytes(&entry.data).ok();
            change.map_or(EntryContent::Unknown, |change| {
                EntryContent::ConfigurationChange(
                    vec![from_conf_change(change.get_change_type(), change.node_id)],
                    time,
                )
            })
        }
        EntryType::EntryConfChangeV2 => match ConfChangeV2::parse_from_bytes(&entry.data) {
            Ok(change) if change.leave_joint() => EntryContent::LeaveJoint,
            Ok(change) => {
                let changes: Vec<VotingChange> = change
                    .changes
                    .iter()
                    .map(|single| from_conf_change(single.get_change_type(), single.node_id))
                    .collect();
                if to_conf_change(&changes) == change {
                    EntryContent::ConfigurationChange(changes, time)
                } else {
                    EntryContent::Unknown
                }
            }
            Err(_) => EntryContent::Unknown,
        },
    };
    (entry.index, content)
}

fn from_conf_change(kind: ConfChangeType, node: u64) -> VotingChange {
    let status = match kind {
        ConfChangeType::AddNode => VotingStatus::Voter,
        ConfChangeType::AddLearnerNode => VotingStatus::Learner,
        ConfChangeType::RemoveNode => VotingStatus::None,
    };
    VotingChange {
        node: NodeId::from_u64(node),
        status,
    }
}

/// Encodes a configuration change. For several changes, raft-rs leaves the joint configuration
/// automatically.
pub(crate) fn to_conf_change(changes: &[VotingChange]) -> ConfChangeV2 {
    let mut conf_change = ConfChangeV2::default();
    if changes.len() > 1 {
        conf_change.set_transition(ConfChangeTransition::Implicit);
    }
    conf_change.set_changes(
        changes
            .iter()
            .copied()
            .map(to_single_change)
            .collect::<Vec<_>>()
            .into(),
    );
    conf_change
}

fn to_single_change(change: VotingChange) -> ConfChangeSingle {
    let mut single = ConfChangeSingle {
        node_id: change.node.as_u64(),
        ..ConfChangeSingle::default()
    };
    single.set_change_type(match change.status {
        VotingStatus::Voter => ConfChangeType::AddNode,
        VotingStatus::Learner => ConfChangeType::AddLearnerNode,
        VotingStatus::None => ConfChangeType::RemoveNode,
    });
    single
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn the_encoding_of_comparison_markers_is_as_released() {
        hivemind_types::testing::Format::new("comparison-marker", 1_u8)
            .with_bytes("context", COMPARISON_CONTEXT)
            .assert_unchanged();
    }

    #[test]
    fn the_encoding_of_configuration_changes_is_as_released() {
        let statuses = [
            VotingStatus::Voter,
            VotingStatus::Learner,
            VotingStatus::None,
        ];
        let changes = statuses.map(|status| VotingChange {
            node: NodeId::from_u64(7),
            status,
        });
        let encode = |changes| to_conf_change(changes).write_to_bytes().unwrap();
        let format = hivemind_types::testing::Format::new(
            "configuration-changes",
            hivemind_types::wire::PROTOCOL_VERSION,
        );
        format
            .with_bytes("one", encode(&changes[..1]))
            .with_bytes("joint", encode(&changes))
            .assert_unchanged();
    }
}
