//! Errors for invalid names, for frames that do not decode, and for data of a newer version.

use thiserror::Error;

/// Why a text is not a valid [`NodeName`](crate::ids::NodeName) or
/// [`SectionKind`](crate::ids::SectionKind). The caller's input is at fault.
#[derive(Clone, Debug, PartialEq, Eq, Error)]
pub enum NameError {
    /// The name is empty.
    #[error("the name is empty; give 1 to 63 of a-z, 0-9 and '-'")]
    Empty,
    /// The name is longer than a DNS label or a section kind may be.
    #[error("the name has {length} octets; a node name may have up to 63, a section kind up to 32")]
    TooLong {
        /// The length of the name in octets.
        length: usize,
    },
    /// The name contains a character that is not allowed.
    #[error("the name has the character {found:?}; only a-z, 0-9 and '-' are allowed")]
    Character {
        /// The first such character.
        found: char,
    },
    /// The name starts or ends with a hyphen.
    #[error("the name starts or ends with '-'; DNS does not allow that")]
    Hyphen,
}

/// Why bytes do not decode as a value of the wire format. The sender is at fault.
#[derive(Clone, Copy, Debug, PartialEq, Eq, Error)]
pub enum WireError {
    /// The frame has no bytes.
    #[error("the frame is empty")]
    Empty,
    /// The value has more bytes than allowed.
    #[error("the frame has {length} bytes; the limit is {limit}")]
    TooLarge {
        /// The length of the received value in bytes.
        length: usize,
        /// The largest length allowed, in bytes.
        limit: usize,
    },
    /// The sender uses a wire version that this build does not support.
    #[error("the frame has wire version {found}; this node supports {supported}")]
    Version {
        /// The sender's version.
        found: u8,
        /// This build's version.
        supported: u8,
    },
    /// The bytes are truncated, or are not a value of the expected type.
    #[error("the bytes do not decode")]
    Malformed,
    /// More bytes follow the end of the value.
    #[error("{extra} bytes follow the end of the value")]
    Trailing {
        /// The number of these bytes.
        extra: usize,
    },
}

/// Committed data that this build does not know, so a newer version has written it. The node must
/// not skip it, since its state would then differ from that of other nodes. It stops, and continues
/// after an upgrade. No data is lost.
#[derive(Clone, Copy, Debug, PartialEq, Eq, Error)]
pub enum UnknownData {
    /// A committed entry of a Raft log.
    #[error("entry {index} of the Raft log")]
    RaftEntry {
        /// The Raft index of the entry.
        index: u64,
    },
    /// A snapshot of the state of a Raft group.
    #[error("a Raft snapshot of version {version}")]
    Snapshot {
        /// The version of the snapshot's format.
        version: u8,
    },
    /// An event that a voter signed.
    #[error("event {index}")]
    Event {
        /// The index of the event.
        index: u64,
    },
}

/// Why a snapshot is invalid. The node that created it is at fault, or the disk.
#[derive(Clone, Debug, PartialEq, Eq, Error)]
pub enum SnapshotError {
    /// The snapshot has another version.
    #[error("the snapshot has version {found:?}, but this build reads version {expected}")]
    Version {
        /// The version of the snapshot. `None` if it is empty.
        found: Option<u8>,
        /// The version that this build reads.
        expected: u8,
    },
    /// The state cannot be decoded.
    #[error("the state cannot be decoded: {0}")]
    Malformed(WireError),
    /// The state can be decoded, but is inconsistent.
    #[error("the state is inconsistent: {0}")]
    Inconsistent(&'static str),
}

impl SnapshotError {
    /// Set if a newer version created the snapshot.
    pub fn unknown_data(&self) -> Option<UnknownData> {
        match *self {
            SnapshotError::Version {
                found: Some(version),
                expected,
            } if version > expected => Some(UnknownData::Snapshot { version }),
            SnapshotError::Version { .. }
            | SnapshotError::Malformed(_)
            | SnapshotError::Inconsistent(_) => None,
        }
    }
}
