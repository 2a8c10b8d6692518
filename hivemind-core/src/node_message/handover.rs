//! How the first voter of a state machine fetches its copy from a host without the program. It
//! needs the feature `v0-1-3`.

use bytes::Bytes;
use serde::{Deserialize, Serialize};

#[derive(Clone, Debug, PartialEq, Eq, Serialize, Deserialize)]
pub(crate) enum HandoverMessage {
    PieceWanted {
        offset: u64,
    },
    Piece {
        offset: u64,
        bytes: Bytes,
        is_last: bool,
    },
}
