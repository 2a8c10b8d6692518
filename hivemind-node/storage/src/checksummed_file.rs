//! File format with a magic number, a version and a checksum. Used by the identity, the node's own
//! config, snapshots and backups.
//!
//! Layout:
//! `magic (8) | version (4, LE) | body length (8, LE) | SHA-256 of everything else (32) | body`
//!
//! Only the body may change with the version. So every binary can tell a newer file from a damaged
//! one.

use std::io::{self, Read};

use hivemind_core::keys;
use thiserror::Error;

const HEADER_LENGTH: usize = 8 + 4 + 8;
const BODY_OFFSET: usize = HEADER_LENGTH + 32;
const VERSION: u32 = 1;

/// Kind of a file. Each kind has its own magic number, so that a file is never read as another
/// kind.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub enum FileKind {
    /// The node's key and membership.
    Identity,
    /// The config that the node publishes.
    OwnConfig,
    /// The snapshot of a Raft group.
    Snapshot,
    /// A small value that the machine stores under a name.
    Slot,
    /// The file of `hivemind backup`.
    Backup,
    /// The backup of a cluster with an enabled feature. It has the same magic number and layout,
    /// and the next version.
    BackupWithFeatures,
    /// A backup that files of records follow. It has the same magic number and layout, and the
    /// version after that.
    BackupWithFiles,
}

impl FileKind {
    fn magic(self) -> &'static [u8; 8] {
        match self {
            FileKind::Identity => b"hm:ident",
            FileKind::OwnConfig => b"hm:owncf",
            FileKind::Snapshot => b"hm:snaps",
            FileKind::Slot => b"hm:aside",
            FileKind::Backup | FileKind::BackupWithFeatures | FileKind::BackupWithFiles => {
                b"hm:backp"
            }
        }
    }

    /// The version that is written. Earlier ones are read too.
    pub(super) fn version(self) -> u32 {
        match self {
            FileKind::BackupWithFeatures => VERSION + 1,
            FileKind::BackupWithFiles => VERSION + 2,
            _ => VERSION,
        }
    }
}

/// Why a file cannot be read.
#[derive(Clone, Copy, Debug, PartialEq, Eq, Error)]
pub enum FileFormatError {
    /// The file is shorter or longer than its header says.
    #[error("the file has {found} bytes instead of {expected}")]
    Length {
        /// The size of the file in bytes.
        found: u64,
        /// The size that the header states.
        expected: u64,
    },
    /// The file has the magic number of another kind, or none.
    #[error("the magic number is wrong")]
    Magic,
    /// The file has another format number.
    #[error("this program does not know format version {0}")]
    Version(u32),
    /// The content has changed.
    #[error("the checksum does not match")]
    Checksum,
    /// The checksum matches, but the body does not decode.
    #[error("the content cannot be decoded")]
    Content,
}

/// Encodes a file of `kind` whose body is the concatenation of `parts`.
pub fn encode_file(kind: FileKind, parts: &[&[u8]]) -> Vec<u8> {
    [&[&encode_head(kind, parts)[..]], parts].concat().concat()
}

/// What precedes `parts` in [`encode_file`].
pub(crate) fn encode_head(kind: FileKind, parts: &[&[u8]]) -> Vec<u8> {
    let length: usize = parts.iter().map(|part| part.len()).sum();
    let mut head = Vec::with_capacity(BODY_OFFSET);
    head.extend_from_slice(kind.magic());
    head.extend_from_slice(&kind.version().to_le_bytes());
    head.extend_from_slice(&(length as u64).to_le_bytes());
    let checksum = keys::hash(&[&[&head[..]], parts].concat());
    head.extend_from_slice(&checksum.0);
    head
}

/// The version and the body in the beginning of a file, without any check.
pub(super) fn peek(beginning: &[u8]) -> Option<(u32, &[u8])> {
    let (head, body) = beginning.split_at_checked(BODY_OFFSET)?;
    Some((
        u32::from_le_bytes(head[8..12].try_into().expect("four bytes")),
        body,
    ))
}

/// The size of a file, according to its beginning. `None` if that is too short, or of another kind.
pub fn stated_size(kind: FileKind, beginning: &[u8]) -> Option<u64> {
    let length = beginning
        .strip_prefix(kind.magic())?
        .get(4..)?
        .first_chunk()?;
    Some(u64::from_le_bytes(*length).saturating_add(BODY_OFFSET as u64))
}

/// Whether the checksum of a file is right. Reads it to its end, in constant memory.
pub fn has_right_checksum(mut file: impl Read) -> io::Result<bool> {
    let mut head = [0; BODY_OFFSET];
    file.read_exact(&mut head)?;
    let mut hasher = keys::Hasher::default();
    hasher.update(&head[..HEADER_LENGTH]);
    let mut buffer = vec![0; 64 << 10];
    loop {
        match file.read(&mut buffer)? {
            0 => return Ok(hasher.digest().0 == head[HEADER_LENGTH..]),
            length => hasher.update(&buffer[..length]),
        }
    }
}

/// Checks a file, and returns its content.
pub fn decode_file(kind: FileKind, file: &[u8]) -> Result<&[u8], FileFormatError> {
    let found = file.len() as u64;
    let Some((header, rest)) = file.split_at_checked(HEADER_LENGTH) else {
        return Err(FileFormatError::Length {
            found,
            expected: BODY_OFFSET as u64,
        });
    };
    if !header.starts_with(kind.magic()) {
        return Err(FileFormatError::Magic);
    }
    let length = u64::from_le_bytes(header[12..HEADER_LENGTH].try_into().expect("eight bytes"));
    let expected = length.saturating_add(BODY_OFFSET as u64);
    if found != expected {
        return Err(FileFormatError::Length { found, expected });
    }
    let (checksum, body) = rest.split_at(BODY_OFFSET - HEADER_LENGTH);
    if keys::hash(&[header, body]).0 != checksum {
        return Err(FileFormatError::Checksum);
    }
    match u32::from_le_bytes(header[8..12].try_into().expect("four bytes")) {
        found if (VERSION..=kind.version()).contains(&found) => Ok(body),
        other => Err(FileFormatError::Version(other)),
    }
}
