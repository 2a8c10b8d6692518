//! The file that `hivemind backup` creates, and the voter that `hivemind restore` creates from it.
//!
//! The file is a [checksummed file](hivemind_storage::checksummed_file). Its body is an encoded
//! `Header`, followed by one snapshot for each Raft group. If the snapshots name files of records,
//! these follow: see `scanner.rs`. In the files of versions 0.1.3 to 0.1.5, the snapshots can end
//! with an outline, which repeats their groups and is skipped.

pub(crate) mod cluster;
pub(crate) mod offline;
pub(crate) mod one_region;
mod region_fetch;
pub(crate) mod region_source;
pub(crate) mod remote_region;
mod restored_voter;
mod scanner;
pub(crate) mod sealed_text;
pub(crate) mod stream;
pub(crate) mod uploads;

use bytes::Bytes;
use hivemind_core::ids::{GroupId, NodeName};

use hivemind_core::machine::Backup;
use hivemind_core::time::Timestamp;
use hivemind_core::wire::codec;
use rustls::pki_types::CertificateDer;
use serde::{Deserialize, Serialize};
use thiserror::Error;

pub use restored_voter::RestoredVoter;
pub use scanner::BackupScanner;
pub use sealed_text::SealedText;
pub use stream::BackupStream;
pub(crate) use stream::FileSource;

use hivemind_storage::checksummed_file::{FileFormatError, FileKind, decode_file, encode_file};

/// The maximum size of an encoded header. It contains some certificates.
const MAX_HEADER: usize = 64 << 10;

/// The content of a backup file.
pub struct BackupFile {
    /// The time of the backup, by the clock of the voter.
    pub created: Timestamp,
    /// The voter that created it.
    pub voter: NodeName,
    /// The certificates of the trusted CAs, the current one first.
    pub trusted_cas: Vec<CertificateDer<'static>>,
    /// The CA with its private key as PEM, if the operator asked for it.
    pub ca_key: Option<SealedText>,
    /// The data of all Raft groups.
    pub backup: Backup,
}

#[derive(Serialize, Deserialize)]
struct Header {
    created: Timestamp,
    voter: NodeName,
    trusted_cas: Vec<Vec<u8>>,
    ca_key: Option<SealedText>,
    /// The length of each snapshot in bytes.
    snapshots: Vec<(GroupId, u64)>,
}

/// Why a file is not a usable backup.
#[derive(Clone, Copy, Debug, PartialEq, Eq, Error)]
pub enum BackupFileError {
    /// The file is shorter or longer than its header says.
    #[error(
        "it is incomplete: it has {found} bytes instead of {expected}; copy it again, or use another backup"
    )]
    Incomplete {
        /// The size of the file in bytes.
        found: u64,
        /// The size that the header states.
        expected: u64,
    },
    /// The file is not a backup.
    #[error("it is not a backup of a hivemind cluster")]
    OtherFile,
    /// A newer version wrote the file.
    #[error("a newer version of hivemind created it; upgrade this program")]
    Newer,
    /// The content has changed.
    #[error("it is damaged; copy it again, or use another backup")]
    Damaged,
}

impl From<FileFormatError> for BackupFileError {
    fn from(error: FileFormatError) -> Self {
        match error {
            FileFormatError::Length { found, expected } => {
                BackupFileError::Incomplete { found, expected }
            }
            FileFormatError::Magic => BackupFileError::OtherFile,
            FileFormatError::Version(_) => BackupFileError::Newer,
            FileFormatError::Checksum | FileFormatError::Content => BackupFileError::Damaged,
        }
    }
}

impl BackupFile {
    pub(crate) fn encode(&self) -> Vec<u8> {
        let snapshots = || self.backup.snapshots.iter();
        let header = codec::encode(&Header {
            created: self.created,
            voter: self.voter.clone(),
            trusted_cas: self
                .trusted_cas
                .iter()
                .map(|certificate| certificate.to_vec())
                .collect(),
            ca_key: self.ca_key.clone(),
            snapshots: snapshots()
                .map(|(group, snapshot)| (*group, snapshot.len() as u64))
                .collect(),
        });
        let parts: Vec<&[u8]> = std::iter::once(&header[..])
            .chain(snapshots().map(|(_, snapshot)| &**snapshot))
            .collect();
        encode_file(
            if self.backup.files().is_empty() {
                FileKind::BackupWithFeatures
            } else {
                FileKind::BackupWithFiles
            },
            &parts,
        )
    }

    /// # Errors
    /// [`BackupFileError`].
    pub fn decode(file: &[u8]) -> Result<Self, BackupFileError> {
        let body = decode_file(FileKind::BackupWithFiles, file)?;
        let (header, length) = codec::decode_prefix::<Header, MAX_HEADER>(body)
            .map_err(|_| BackupFileError::Damaged)?;
        let mut rest = &body[length..];
        let mut snapshots = std::collections::BTreeMap::new();
        for (group, length) in header.snapshots {
            // The outline begins here.
            if snapshots.contains_key(&group) {
                break;
            }
            let length = usize::try_from(length).map_err(|_| BackupFileError::Damaged)?;
            let (snapshot, next) = rest
                .split_at_checked(length)
                .ok_or(BackupFileError::Damaged)?;
            snapshots.insert(group, Bytes::copy_from_slice(snapshot));
            rest = next;
        }
        Ok(BackupFile {
            created: header.created,
            voter: header.voter,
            trusted_cas: header
                .trusted_cas
                .into_iter()
                .map(CertificateDer::from)
                .collect(),
            ca_key: header.ca_key,
            backup: Backup { snapshots },
        })
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn the_encoding_of_backups_is_as_released() {
        let encoded = file().encode();
        hivemind_types::testing::Format::new("backup", encoded[8])
            .with::<Header>("Header")
            .with_bytes("file", encoded)
            .assert_unchanged();
    }

    fn file() -> BackupFile {
        let snapshots = [
            (GroupId(0), Bytes::from_static(b"control plane")),
            (GroupId(3), Bytes::new()),
        ]
        .into_iter()
        .collect();
        BackupFile {
            created: Timestamp(1_800_000_000_000),
            voter: NodeName::new("eu1").unwrap(),
            trusted_cas: vec![CertificateDer::from(vec![7; 300])],
            ca_key: None,
            backup: Backup { snapshots },
        }
    }

    #[test]
    fn a_download_continues_after_each_byte_and_any_damage_is_found() {
        let id = hivemind_core::storage::FileId {
            digest: hivemind_core::keys::hash(&[b"records"]),
            bytes: 7,
        };
        let head = file().encode();
        let part = [&scanner::file_prefix(id)[..], b"records"].concat();
        let whole = [&head[..], &part].concat();
        let scan = |scanner: &mut BackupScanner, bytes: &[u8]| {
            bytes.chunks(5).try_for_each(|chunk| scanner.add(chunk))
        };
        for length in 0..=whole.len() {
            let mut scanner = BackupScanner::default();
            scan(&mut scanner, &whole[..length]).unwrap();
            let intact = scanner.rewind();
            assert_eq!(
                intact,
                [whole.len(), head.len(), 0]
                    .into_iter()
                    .find(|end| *end <= length)
                    .unwrap() as u64
            );
            scan(&mut scanner, &whole).unwrap();
            assert_eq!(
                (scanner.finish().unwrap().backup, scanner.files()[&id]),
                (file().backup, intact + whole.len() as u64 - 7)
            );
        }
        for index in 0..whole.len() {
            let mut damaged = whole.clone();
            let mut scanner = BackupScanner::default();
            damaged[index] ^= 1;
            assert!(
                scan(&mut scanner, &damaged)
                    .and_then(|()| scanner.finish())
                    .is_err(),
                "byte {index}"
            );
        }
    }

    #[test]
    fn a_file_decodes_unchanged_and_any_damage_is_found() {
        let encoded = file().encode();
        let decoded = BackupFile::decode(&encoded).unwrap();
        assert_eq!(
            (decoded.backup, decoded.trusted_cas),
            (file().backup, file().trusted_cas)
        );
        assert_eq!(
            (decoded.created, decoded.voter),
            (file().created, file().voter)
        );
        for length in 0..encoded.len() {
            assert!(
                matches!(
                    BackupFile::decode(&encoded[..length]),
                    Err(BackupFileError::Incomplete { .. })
                ),
                "{length} bytes"
            );
        }
        for index in 0..encoded.len() {
            let mut damaged = encoded.clone();
            damaged[index] ^= 1;
            assert!(BackupFile::decode(&damaged).is_err(), "byte {index}");
        }
        assert!(matches!(
            BackupFile::decode(&[b'x'; 200]),
            Err(BackupFileError::OtherFile)
        ));
    }
}
