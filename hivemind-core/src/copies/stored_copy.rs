//! The copies of Raft groups in the data directory of a stopped node.

use bytes::Bytes;
use hivemind_membership::storage::RecoveredRaftLog;
use hivemind_raft::{StateMachine, StoredLog, end_of_backup};

use super::set_aside::decode_slot;
use crate::groups::{OpaqueCopy, OpaqueLog, replay_of_copy, replay_of_log};
use crate::ids::GroupId;
use crate::raft::replay::{CopyEnd, Replay};
use crate::wire::region::RegionName;

/// A snapshot in a data directory, with the entries that continue it.
#[derive(Clone, Debug)]
pub struct FoundLog {
    /// Its directory or file, for messages.
    pub place: String,
    /// Its Raft group, or a [slot](GroupId::slot).
    pub group: GroupId,
    /// What can be read.
    pub log: RecoveredRaftLog,
    /// Describes the entries that damage has taken from it.
    pub loss: Option<String>,
}

/// A decoded copy of one group.
pub(crate) struct StoredCopy {
    /// See [`CopyInfo::id`](super::CopyInfo::id).
    pub(crate) id: String,
    pub(crate) group: GroupId,
    /// Only a copy that was set aside knows its region.
    pub(crate) region: Option<RegionName>,
    /// Whether it was set aside because it differed from the copies of the other voters.
    pub(crate) differs: bool,
    pub(crate) is_set_aside: bool,
    pub(crate) place: String,
    pub(crate) loss: Option<String>,
    pub(crate) replay: Box<dyn Replay>,
}

impl FoundLog {
    /// The copies in it, or why it cannot be used. `C` is the state of the control plane.
    pub(crate) fn decode<C: StateMachine + 'static>(&self) -> Result<Vec<StoredCopy>, String> {
        let replay = match self.group {
            GroupId::REGION_LABELS => return Ok(Vec::new()),
            slot if slot.slot_number().is_some() => {
                let copies = self
                    .log
                    .snapshot
                    .as_ref()
                    .and_then(|content| self.copies_in_slot::<C>(&content.bytes));
                return copies.ok_or_else(|| "it is damaged, or of a newer version".to_owned());
            }
            GroupId::CONTROL => {
                StoredLog::<C>::decode(&self.log).map(|log| Box::new(log) as Box<dyn Replay>)
            }
            group if group.has_records() => replay_of_log(&self.log),
            group if group.is_state_machine() => {
                OpaqueLog::decode(&self.log).map(|log| Box::new(log) as Box<dyn Replay>)
            }
            _ => return Err("it has neither records nor a state machine".to_owned()),
        };
        Ok(vec![self.copy(
            self.group,
            replay.map_err(|error| error.to_string())?,
        )])
    }

    /// A copy of `global` can have the state of the control plane with it. Both have the same id.
    fn copies_in_slot<C: StateMachine + 'static>(
        &self,
        content: &Bytes,
    ) -> Option<Vec<StoredCopy>> {
        let (label, data) = decode_slot(content)?;
        let replay = match label.group.is_state_machine() {
            true => OpaqueCopy::decode(&data).ok()?.into_replay(label.end),
            false => replay_of_copy(&data, label.end).ok()?,
        };
        let mut copies = vec![StoredCopy {
            region: label.name().cloned(),
            differs: label.differs(),
            ..self.copy(label.group, replay)
        }];
        if let Some(state) = label
            .control
            .as_ref()
            .and_then(|control| C::decode(control).ok())
        {
            let replay = Box::new(StoredLog::of_commands(
                state,
                &[],
                end_of_backup(label.end.time),
            ));
            copies.push(StoredCopy {
                id: label.info().id(),
                ..self.copy(GroupId::CONTROL, replay)
            });
        }
        Some(copies)
    }

    fn copy(&self, group: GroupId, replay: Box<dyn Replay>) -> StoredCopy {
        let CopyEnd { term, index, .. } = replay.end();
        StoredCopy {
            id: format!("{group}-{term}-{index}"),
            group,
            region: None,
            differs: false,
            is_set_aside: self.group.slot_number().is_some(),
            place: self.place.clone(),
            loss: self.loss.clone(),
            replay,
        }
    }
}
