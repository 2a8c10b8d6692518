//! Creates the data directory of a new voter that continues the cluster from a backup.

use std::io;
use std::net::SocketAddr;
use std::path::Path;
use std::sync::Arc;
use std::sync::atomic::Ordering;

use hivemind_core::ids::{Index, NodeId, NodeName};
use hivemind_core::keys::Keys as _;
use hivemind_core::machine::{DecodedBackup, RestoreError};
use hivemind_core::regions::global_group;
use hivemind_core::settings::Settings;
use hivemind_core::storage::{FileError, FileId, FileReader, FileWriter, Files};
use hivemind_core::time::Timestamp;
use hivemind_core::wire::certificate_authority::{
    CertificateBytes, CertificateLengthError, NextCa,
};
use hivemind_core::wire::grants::Grants;
use hivemind_core::wire::member_info::{MemberInfo, RoleSpec};
use hivemind_core::wire::recovery::SignedRecovery;
use hivemind_pki::node_keys::{Ed25519Keys, KeyError};
use hivemind_pki::{CaError, CertificateAuthority, CertificateFileError, NodeIdentity};
use hivemind_storage::{OpenError, Storage, WriteError};
use rustls::pki_types::CertificateDer;
use thiserror::Error;

use crate::enroll::ca_key_store::CaKeyStore;
use crate::enroll::save_certificate;
use crate::recovery::{RecoveryKey, RecoveryStatement};

/// A new node that becomes the only voter of the restored cluster.
pub struct RestoredVoter<R> {
    /// The name of the new voter.
    pub name: NodeName,
    /// The addresses at which other nodes reach it.
    pub addresses: Vec<SocketAddr>,
    /// The roles that it performs.
    pub roles: Vec<RoleSpec>,
    /// The CA of the backup. `None`: a new one. If there is a recovery key, it vouches for the new
    /// one.
    pub ca: Option<CertificateAuthority>,
    /// The files of records that it needs, with their offsets in the backup.
    pub files: Vec<(FileId, u64)>,
    /// Fills a buffer with the bytes at an offset of the backup.
    pub read_at: R,
}

/// Why the data directory was not created. It may contain some files.
#[derive(Debug, Error)]
pub enum RestoredVoterError {
    #[error("the cluster was recovered too often")]
    TooManyGenerations,
    #[error(transparent)]
    Restore(#[from] RestoreError),
    #[error(transparent)]
    CertificateLength(#[from] CertificateLengthError),
    #[error(transparent)]
    Key(#[from] KeyError),
    #[error(transparent)]
    Certificate(#[from] CaError),
    #[error(transparent)]
    CertificateFile(#[from] CertificateFileError),
    #[error(transparent)]
    Open(#[from] OpenError),
    #[error(transparent)]
    Write(#[from] WriteError),
    #[error(transparent)]
    Records(#[from] FileError),
}

impl<R: Fn(&mut [u8], u64) -> io::Result<()>> RestoredVoter<R> {
    /// Creates the data directory, with a new key and a certificate of the CA. Returns the
    /// statement that makes other members follow. If it is signed with the recovery key, they do so
    /// automatically.
    ///
    /// `trusted_cas` are the CAs at the time of the backup, and `last_generation` is the latest
    /// generation that any member knows.
    pub fn create_data_folder(
        self,
        folder: &Path,
        backup: DecodedBackup,
        trusted_cas: &[CertificateDer<'static>],
        (last_generation, now): (u16, Timestamp),
        recovery_key: Option<&RecoveryKey>,
    ) -> Result<RecoveryStatement, RestoredVoterError> {
        let keys = Arc::new(Ed25519Keys::generate()?);
        // Seconds, so that members follow the later one of two restored voters.
        let number = (now.0 / 1000) as u32;
        let recovery = backup.plan(
            last_generation,
            number,
            keys.public(),
            self.addresses.clone(),
        );
        let mut recovery = recovery.ok_or(RestoredVoterError::TooManyGenerations)?;
        let (ca, is_new_ca) = match self.ca {
            Some(ca) => (ca, false),
            None => (CertificateAuthority::new(recovery.cluster)?, true),
        };
        let ca = match recovery_key {
            Some(key) if is_new_ca => ca.cross_signed_by_recovery_key(&key.keys())?,
            _ => ca,
        };
        let new_ca = match trusted_cas.first() {
            Some(former) if is_new_ca => Some(replacement(former, &ca)?),
            _ => None,
        };
        recovery.new_ca = new_ca.as_ref().map(|(_, next)| next.certificate.clone());
        let statement = RecoveryStatement(SignedRecovery {
            recovery,
            signature: None,
        });
        let statement = recovery_key.map_or(statement.clone(), |key| key.sign(statement));
        let voter = MemberInfo {
            node: NodeId::NONE,
            name: self.name.clone(),
            key: keys.public(),
            addresses: self.addresses,
            address_seq: 0,
            first_joined: Default::default(),
            roles: self.roles,
            voter_eligible: true,
            is_drained: false,
            drain_reason: None,
            grants: Grants::everything(),
            features: Settings::default().features,
            joined: Index(0),
        };
        let format = hivemind_core::storage::stored_format(backup.cluster_state());
        let writes = backup.restore(
            voter,
            statement.0.clone(),
            new_ca,
            &[global_group()],
            now,
            &*keys,
        )?;
        let new_key = || keys.pkcs8().to_vec();
        let (mut storage, ..) = Storage::open(folder, &new_key)?;
        storage.needed_format().store(format, Ordering::Release);
        let files = storage.files_for_machine();
        for (id, offset) in self.files {
            copy_records(&self.read_at, offset, id, &*files)?;
        }
        storage.write(&writes)?;
        let issued = ca.issue(keys.clone(), &self.name)?;
        let roots = trusted_cas
            .iter()
            .filter(|root| *root != ca.certificate())
            .cloned();
        let roots = std::iter::once(ca.certificate().clone())
            .chain(roots)
            .collect();
        save_certificate(
            folder,
            &NodeIdentity::from_parts(keys, issued.chain().to_vec(), roots),
        )?;
        CaKeyStore::open(Some(&folder.to_owned()))?.set_current(Arc::new(ca))?;
        Ok(statement)
    }
}

/// Copies a file of records from its offset in the backup.
fn copy_records(
    read_at: impl Fn(&mut [u8], u64) -> io::Result<()>,
    offset: u64,
    id: FileId,
    files: &dyn Files,
) -> Result<(), FileError> {
    let mut writer = FileWriter::new(files)?;
    let mut buffer = vec![0; FileReader::CHUNK_BYTES];
    while writer.bytes() < id.bytes {
        let chunk =
            &mut buffer[..(id.bytes - writer.bytes()).min(FileReader::CHUNK_BYTES as u64) as usize];
        let unreadable = |error| {
            FileError::Failed(format!(
                "the backup: {error}. It must be a file, not a pipe"
            ))
        };
        read_at(chunk, offset + writer.bytes()).map_err(unreadable)?;
        writer.append(chunk)?;
    }
    writer.finish(Some(id)).map(drop)
}

/// The former CA, and the new one that replaces it. Without a recovery key, nothing vouches for the
/// new one, so its own certificate takes the place of the cross certificate.
fn replacement(
    former: &CertificateDer<'static>,
    new: &CertificateAuthority,
) -> Result<(CertificateBytes, NextCa), CertificateLengthError> {
    let cross_certificate =
        CertificateBytes::new(new.cross_certificate().unwrap_or(new.certificate()))?;
    Ok((
        CertificateBytes::new(former)?,
        NextCa {
            certificate: CertificateBytes::new(new.certificate())?,
            cross_certificate,
        },
    ))
}
