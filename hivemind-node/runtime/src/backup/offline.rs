//! Turns what was read from the data directories of stopped nodes into the bytes of a backup.

use std::collections::BTreeMap;
use std::path::Path;
use std::sync::Arc;

use hivemind_core::storage::File;
use hivemind_pki::{CertificateAuthority, is_self_signed};
use rustls::pki_types::CertificateDer;
use rustls::pki_types::pem::PemObject as _;

use super::{BackupFile, BackupStream, FileSource, SealedText};
use crate::enroll::CERTIFICATE_FILE;
use crate::enroll::ca_key_store;

/// The CA with which the node of a data directory has issued certificates. `None` if it is missing
/// or damaged.
fn stored_ca(folder: &Path) -> Option<CertificateAuthority> {
    CertificateAuthority::load(&folder.join(ca_key_store::FOLDER))
        .inspect_err(|error| tracing::debug!(%error, "cannot load the stored CA"))
        .ok()?
}

/// The CAs that the node of a data directory has trusted. `None` if no certificate of one can be
/// read.
pub fn stored_trusted_cas(folder: &Path) -> Option<Vec<CertificateDer<'static>>> {
    let certificates = CertificateDer::pem_file_iter(folder.join(CERTIFICATE_FILE))
        .into_iter()
        .flatten()
        .map_while(Result::ok);
    let roots: Vec<_> = certificates.filter(is_self_signed).collect();
    if roots.is_empty() {
        Some(vec![stored_ca(folder)?.certificate().clone()])
    } else {
        Some(roots)
    }
}

/// The key of the CA in a data directory, encrypted with a passphrase. `None` if it cannot be read.
pub fn sealed_ca_key(folder: &Path, passphrase: &str) -> Option<SealedText> {
    Some(SealedText::seal(
        &stored_ca(folder)?.to_pem_with_key(),
        passphrase,
    ))
}

/// The bytes of a backup of this cluster, with the files that it names.
pub fn backup_stream(head: &BackupFile, files: Vec<Arc<dyn File>>) -> BackupStream {
    let distinct: BTreeMap<_, _> = files.into_iter().map(|file| (file.id(), file)).collect();
    BackupStream::new(
        head.encode().into(),
        distinct.into_values().map(FileSource::Own).collect(),
    )
}
