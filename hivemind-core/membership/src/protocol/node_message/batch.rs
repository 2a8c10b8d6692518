//! Commands of one node that travel together, and their outcomes. A batch is one proposal, and one
//! entry of the log.

use bytes::Bytes;
use hivemind_raft::NotApplied;
use hivemind_types::ids::Index;
use hivemind_types::wire::access::PresentedSecret;
use serde::{Deserialize, Serialize};

use super::items::{self, Item, ItemWriter, Items};
use crate::protocol::message::{GroupOutcome, GroupRequest};

/// The maximum size of one command in bytes.
pub const MAX_COMMAND_BYTES: usize = 1 << 20;
/// The maximum number of commands in a batch.
pub const MAX_COMMANDS: usize = 256;
/// The maximum number of batches for whose outcomes a sender waits.
pub const MAX_OPEN_BATCHES: usize = 16;

/// Identifies the channel of one process to one group. It outlives a node id. Only the voters learn
/// it, so no other member can use it.
#[derive(Clone, Copy, Debug, PartialEq, Eq, PartialOrd, Ord, Serialize, Deserialize)]
pub struct SenderId(pub u128);

/// Commands of one node that share an entry of the Raft log.
#[derive(Clone, Debug, PartialEq, Eq, Serialize, Deserialize)]
pub struct Batch {
    /// One command, or the [`Items`] of [`Form::Many`].
    pub commands: Bytes,
    /// How `commands` is encoded, and whose permissions apply.
    pub form: Form,
}

/// With the first two variants, a batch has the bytes of a [`GroupRequest`], which released
/// versions have in their logs.
#[derive(Clone, Debug, PartialEq, Eq, Serialize, Deserialize)]
pub enum Form {
    /// One command, with the permissions of the node.
    Single,
    /// One command, with the permissions of this credential.
    SingleWithCredential(PresentedSecret),
    /// Needs the feature `records-3`.
    Many(Head),
}

/// The header of a batch that can have several commands.
#[derive(Clone, Debug, PartialEq, Eq, Serialize, Deserialize)]
pub struct Head {
    /// With the number of the batch, this identifies a retry.
    pub sender: SenderId,
    /// The numbers of the earlier batches that the sender may still retry.
    pub open: Vec<u64>,
    /// From the command at each of these indexes on, this credential counts. The first commands
    /// have the permissions of the node. Empty in the log.
    pub credentials: Vec<(usize, Option<PresentedSecret>)>,
}

impl Batch {
    /// The commands in their order, and the refusals that have replaced some.
    pub fn items(&self) -> impl Iterator<Item = Item> + use<> {
        let commands = self.commands.clone();
        match self.form {
            Form::Many(_) => Items(commands).chain(None),
            Form::Single | Form::SingleWithCredential(_) => {
                Items(Bytes::new()).chain(Some(Item::Body(commands)))
            }
        }
    }

    /// The number of its items.
    #[expect(clippy::len_without_is_empty, reason = "a valid batch is never empty")]
    #[inline]
    pub fn len(&self) -> usize {
        if matches!(self.form, Form::Many(_)) {
            items::count(&self.commands)
        } else {
            1
        }
    }

    /// Whether a correct node can have sent it.
    pub fn is_valid(&self) -> bool {
        let Form::Many(head) = &self.form else {
            return true;
        };
        let is_within_limits =
            head.open.len() < MAX_OPEN_BATCHES && head.credentials.len() <= MAX_COMMANDS;
        items::are_bodies(&self.commands)
            && (1..=MAX_COMMANDS).contains(&self.len())
            && is_within_limits
    }

    /// The credential of the command at `index`. `None`: it has the permissions of the node.
    pub fn credential(&self, index: usize) -> Option<&PresentedSecret> {
        match &self.form {
            Form::Single => None,
            Form::SingleWithCredential(secret) => Some(secret),
            Form::Many(Head { credentials, .. }) => {
                let begun = credentials.partition_point(|(first, _)| *first <= index);
                credentials[..begun].last()?.1.as_ref()
            }
        }
    }

    /// The same batch with each command converted. A single command cannot become a
    /// refusal.
    pub fn map_commands(self, mut convert: impl FnMut(usize, Bytes) -> Item) -> Batch {
        let mut writer = ItemWriter::default();
        for (index, item) in self.items().enumerate() {
            let item = if let Item::Body(command) = item {
                convert(index, command)
            } else {
                item
            };
            match (&self.form, item) {
                (Form::Many(_), item) => writer.push(&item),
                (_, Item::Body(commands)) => return Batch { commands, ..self },
                (_, Item::Refusal(_)) => {
                    unreachable!("a batch without commands is refused as a whole")
                }
            }
        }
        Batch {
            commands: writer.finish(),
            ..self
        }
    }

    /// The batch for the log, which has no secrets.
    pub fn without_credentials(self) -> Batch {
        let form = match self.form {
            Form::Single | Form::SingleWithCredential(_) => Form::Single,
            Form::Many(head) => Form::Many(Head {
                credentials: Vec::new(),
                ..head
            }),
        };
        Batch { form, ..self }
    }
}

impl From<GroupRequest> for Batch {
    fn from(request: GroupRequest) -> Self {
        Batch {
            commands: request.body,
            form: request
                .credential
                .map_or(Form::Single, Form::SingleWithCredential),
        }
    }
}

impl From<Vec<u8>> for Batch {
    /// A command of the leader itself.
    fn from(command: Vec<u8>) -> Self {
        GroupRequest::from(command).into()
    }
}

/// The result of a [`Batch`].
#[derive(Clone, Debug, PartialEq, Eq)]
pub enum BatchOutcome {
    /// The outcome of a single command, or the reason why no command of the batch was decided.
    Whole(GroupOutcome),
    /// One outcome for each command.
    Each(Outcomes),
}

/// The outcomes of consecutive commands of a batch. If results are large, the sender fetches them
/// in several parts.
#[derive(Clone, Debug, PartialEq, Eq, Serialize, Deserialize)]
pub struct Outcomes {
    /// The index of the first of these commands in the batch.
    pub first: usize,
    /// The number of commands that the group had applied before it.
    pub position: Index,
    /// [`Items`].
    pub results: Bytes,
}

impl Outcomes {
    /// The outcomes in their order, from the index `first` on.
    #[inline]
    pub fn items(&self) -> Items {
        Items(self.results.clone())
    }

    /// Drops the outcomes before `index`.
    #[inline]
    pub fn skip_to(&mut self, index: usize) {
        while self.first < index && self.pop().is_some() {}
    }

    /// Removes the first outcome.
    pub fn pop(&mut self) -> Option<GroupOutcome> {
        let mut items = Items(std::mem::take(&mut self.results));
        let item = items.next()?;
        self.results = items.0;
        self.first += 1;
        Some(match item {
            Item::Body(result) => {
                self.position = Index(self.position.0.saturating_add(1));
                GroupOutcome::Applied {
                    position: self.position,
                    result,
                }
            }
            Item::Refusal(outcome) => outcome,
        })
    }
}

impl From<NotApplied> for BatchOutcome {
    fn from(reason: NotApplied) -> Self {
        BatchOutcome::Whole(match reason {
            NotApplied::NoLeader => GroupOutcome::NoLeader,
            NotApplied::Busy => GroupOutcome::Busy,
            NotApplied::TooLarge { bytes, limit } => GroupOutcome::TooLarge {
                bytes: bytes as u64,
                limit: limit as u64,
            },
            NotApplied::Unknown => GroupOutcome::Unknown,
        })
    }
}
