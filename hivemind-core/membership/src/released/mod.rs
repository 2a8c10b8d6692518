//! The types that releases have frozen, and the data that these releases send in the shape of other
//! data.
//!
//! The rest of the crate works on open enums. It only exports these types under their released
//! paths, and converts to them with `From`.
//!
//! | open | released | file |
//! |---|---|---|
//! | `NodeMessage` | `Message`, and four disguises | `message`, `disguises`, `outbox` |
//! | `ControlRefusal`, `ControlOutcome` | `Refusal`, `Outcome`, and one disguise | `refusal` |
//! | `control::Output` | `ControlOutput` | `control_plane` |

pub(crate) mod control_plane;
mod disguises;
pub(crate) mod message;
pub(crate) mod outbox;
mod refusal;
#[cfg(test)]
mod tests;

pub use self::disguises::PEER_MARKER;

/// The limit for decoding the content of a disguise. The decoder counts each integer with its full
/// width.
pub const MAX_DECODED_BYTES: usize = 4 * crate::protocol::frame::STREAM_LIMIT;
