//! What the log says about a command.

use hivemind_types::time::Timestamp;

/// What the log says about a command. It is the same on all voters, and in each replay.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub struct CommandContext {
    position: u64,
    time: Timestamp,
    version: u32,
}

impl CommandContext {
    /// A context for a test of your rules.
    pub fn new(position: u64, time: Timestamp, version: u32) -> Self {
        CommandContext {
            position,
            time,
            version,
        }
    }

    /// The number of the command. It is higher than those of all earlier commands in the state, and
    /// can skip numbers.
    pub fn position(self) -> u64 {
        self.position
    }

    /// When the leader has logged the command. It never goes back, and several commands can have
    /// the same time.
    pub fn time(self) -> Timestamp {
        self.time
    }

    /// The version whose rules apply to the command. It begins at 1, and never goes back.
    pub fn version(self) -> u32 {
        self.version
    }
}

/// Version 1, at position and time 0.
impl Default for CommandContext {
    fn default() -> Self {
        CommandContext::new(0, Timestamp(0), 1)
    }
}
