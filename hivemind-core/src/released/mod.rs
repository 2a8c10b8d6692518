//! The types, paths and bytes that releases have frozen. The rest of the crate works on open enums.
//!
//! | file | content |
//! |---|---|
//! | `input` | `Input`, the released form of `MachineInput` |
//! | `paths` | the released paths of what `hivemind-membership` defines |
//! | `peer_message` | the released encoding of `PeerMessage` |
//!
//! `hivemind-membership` has such a module too, for messages and refusals.

pub(crate) mod input;
pub(crate) mod paths;
mod peer_message;
