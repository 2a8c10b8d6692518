//! How the first voter of a state machine fetches its replica from a host without the application.
//! It needs the feature `v0-1-3`.

use bytes::Bytes;
use serde::{Deserialize, Serialize};

/// One step in the transfer of the state.
#[derive(Clone, Debug, PartialEq, Eq, Serialize, Deserialize)]
pub enum HandoverMessage {
    /// Requests a chunk.
    PieceWanted {
        /// The offset of the chunk, in bytes.
        offset: u64,
    },
    /// The requested chunk.
    Piece {
        /// The offset of the chunk, in bytes.
        offset: u64,
        /// A part of the encoded state.
        bytes: Bytes,
        /// Whether this chunk completes the state.
        is_last: bool,
    },
}
