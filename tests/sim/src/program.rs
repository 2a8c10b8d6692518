//! The state machine of a simulated application: a journal of all its commands. So its state shows
//! a lost, repeated or reordered one.

use std::sync::Arc;

use hivemind_core::groups::{
    Access, CommandContext, InstalledGroup, ReplicatedData, SnapshotError,
};
use hivemind_core::ids::GroupId;
use hivemind_core::machine::Machine;
use hivemind_core::time::Timestamp;
use hivemind_core::wire::codec;

use crate::roles::region_name;

const MAX_BYTES: usize = 1 << 24;

/// The id by which an application addresses its state machine, whichever Raft group has it now.
pub fn journal_id() -> GroupId {
    GroupId::of_state_machine(region_name().as_str())
}

/// What a node runs instead of the daemon.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub enum Program {
    /// It supports version 1.
    First,
    /// It supports version 2, which writes other lines.
    Second,
    /// Like the second one, but it gives other results without a new version.
    Faulty,
}

impl Program {
    /// The highest version that it supports.
    pub fn version(self) -> u32 {
        match self {
            Program::First => 1,
            Program::Second | Program::Faulty => 2,
        }
    }

    pub(crate) fn installation(self) -> InstalledGroup {
        match self {
            Program::First => {
                InstalledGroup::state_machine(region_name(), Journal::<1, false>::default())
            }
            Program::Second => {
                InstalledGroup::state_machine(region_name(), Journal::<2, false>::default())
            }
            Program::Faulty => {
                InstalledGroup::state_machine(region_name(), Journal::<2, true>::default())
            }
        }
    }

    /// The replica of a machine that runs this application.
    pub(crate) fn lines(self, machine: &Machine) -> Option<&[String]> {
        let lines = match self {
            Program::First => &machine.group_data::<Journal<1, false>>(journal_id())?.lines,
            Program::Second => &machine.group_data::<Journal<2, false>>(journal_id())?.lines,
            Program::Faulty => &machine.group_data::<Journal<2, true>>(journal_id())?.lines,
        };
        Some(lines.as_slice())
    }
}

/// The command that has written a line.
pub(crate) fn command_of(line: &str) -> &str {
    line.split_once(' ').map_or(line, |(command, _)| command)
}

/// The number and the text of the line that a command has written.
pub(crate) fn decode_result(result: &[u8]) -> (usize, String) {
    codec::decode_prefix::<(usize, String), MAX_BYTES>(result)
        .expect("the journal has encoded it")
        .0
}

/// The lines in a response or a snapshot.
pub(crate) fn decode_lines(bytes: &[u8]) -> Result<Vec<String>, SnapshotError> {
    codec::decode::<Vec<String>, MAX_BYTES>(bytes).map_err(SnapshotError::Malformed)
}

#[derive(Clone, Debug, Default)]
struct Journal<const SUPPORTED: u32, const IS_FAULTY: bool> {
    lines: Arc<Vec<String>>,
}

impl<const SUPPORTED: u32, const IS_FAULTY: bool> ReplicatedData for Journal<SUPPORTED, IS_FAULTY> {
    const KIND: &'static str = "the state machine";
    const RUNS_PROGRAM: bool = true;
    const VERSION: u32 = SUPPORTED;

    type Query = u8;
    type Topic = ();
    type EncodeProgress = ();

    fn apply(&mut self, _command: &[u8], _time: Timestamp) -> Vec<u8> {
        unreachable!("a program gets each command with its context")
    }

    fn apply_with(&mut self, command: &[u8], context: CommandContext) -> (Vec<u8>, u64) {
        assert!(
            context.version() <= SUPPORTED,
            "a program gets no command of a later version"
        );
        // With the whole context in the line, a replay in another context changes the state.
        let line = format!(
            "{} {} {} {}",
            String::from_utf8_lossy(command),
            context.version(),
            context.position(),
            context.time().0
        );
        let result = codec::encode(&(self.lines.len(), &line, IS_FAULTY));
        Arc::make_mut(&mut self.lines).push(line);
        let hash = hivemind_core::keys::hash(&[&result]).prefix();
        (result, hash)
    }

    fn answer(&self, _query: &mut u8, _may_wait: bool, _access: &Access<'_>) -> Option<Vec<u8>> {
        Some(codec::encode(self.lines.as_slice()))
    }

    fn encode_part(&self, _progress: &mut (), _budget: usize, bytes: &mut Vec<u8>) -> bool {
        codec::encode_into(self.lines.as_slice(), bytes);
        true
    }

    fn decode(bytes: &[u8]) -> Result<Self, SnapshotError> {
        Ok(Journal {
            lines: Arc::new(decode_lines(bytes)?),
        })
    }
}
