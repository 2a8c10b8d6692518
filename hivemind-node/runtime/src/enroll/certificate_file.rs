//! The file `certificate.pem` in the data directory: the node's certificate, cross certificates,
//! and the certificates of the trusted CAs.

use std::fs;
use std::net::SocketAddr;
use std::path::Path;
use std::sync::Arc;

use data_encoding::HEXLOWER;
use hivemind_core::ids::PublicKey;
use hivemind_core::wire::site::SiteName;
use rustls::pki_types::CertificateDer;
use rustls::pki_types::pem::PemObject;
use webpki::EndEntityCert;

use hivemind_base::atomic_file;
use hivemind_pki::node_keys::Ed25519Keys;
use hivemind_pki::{
    CertificateFileError, NodeIdentity, certificate_key, certificate_pem, is_self_signed,
};

pub(crate) const FILE: &str = "certificate.pem";
const VOTERS_FILE: &str = "first-voters";
/// An empty file that exists if the host was admitted by an ephemeral join token.
const EPHEMERAL_FILE: &str = "ephemeral";
/// The site that the join token has fixed. It exists until the host starts with a site in its own
/// settings.
const SITE_FILE: &str = "site";

/// Saves the certificates of an identity. The identity file has the private key.
pub fn save_certificate(
    folder: &Path,
    identity: &NodeIdentity,
) -> Result<(), CertificateFileError> {
    let text: String = identity
        .chain()
        .iter()
        .chain(identity.roots())
        .map(certificate_pem)
        .collect();
    let path = folder.join(FILE);
    atomic_file::replace(&path, text.as_bytes())
        .map_err(|source| CertificateFileError::Io { path, source })
}

/// The voters at the time of the enrollment. The node joins through them, and accepts its first
/// snapshot of the cluster only from them.
#[derive(Clone, Debug, Default, PartialEq, Eq)]
pub struct FirstVoters {
    pub(crate) keys: Vec<PublicKey>,
    pub(crate) addresses: Vec<SocketAddr>,
}

impl FirstVoters {
    /// Saves the keys and addresses, one per line.
    pub(crate) fn save(&self, folder: &Path) -> Result<(), CertificateFileError> {
        let keys = self.keys.iter().map(|key| format!("{key}\n"));
        let text: String = keys
            .chain(self.addresses.iter().map(|address| format!("{address}\n")))
            .collect();
        let path = folder.join(VOTERS_FILE);
        atomic_file::replace(&path, text.as_bytes())
            .map_err(|source| CertificateFileError::Io { path, source })
    }

    /// Loads what [`save`](Self::save) wrote. Empty if there is no such file.
    pub(crate) fn load(folder: &Path) -> Self {
        let text = atomic_file::read(&folder.join(VOTERS_FILE))
            .ok()
            .flatten()
            .unwrap_or_default();
        let text = String::from_utf8_lossy(&text);
        let key = |line: &str| {
            HEXLOWER
                .decode(line.as_bytes())
                .ok()?
                .try_into()
                .ok()
                .map(PublicKey)
        };
        FirstVoters {
            keys: text.lines().filter_map(key).collect(),
            addresses: text.lines().filter_map(|line| line.parse().ok()).collect(),
        }
    }
}

/// The addresses through which the node of a data directory has enrolled. Empty if it has created
/// its cluster.
pub fn first_voter_addresses(folder: &Path) -> Vec<SocketAddr> {
    FirstVoters::load(folder).addresses
}

/// Saves whether the host is ephemeral. Call this before the first certificate is saved.
pub(crate) fn save_ephemeral(
    folder: &Path,
    is_ephemeral: bool,
) -> Result<(), CertificateFileError> {
    let path = folder.join(EPHEMERAL_FILE);
    let saved = if is_ephemeral {
        atomic_file::replace(&path, b"")
    } else {
        atomic_file::remove(&path)
    };
    saved.map_err(|source| CertificateFileError::Io { path, source })
}

/// Whether a data directory belongs to an ephemeral host.
pub fn is_ephemeral(folder: &Path) -> bool {
    folder.join(EPHEMERAL_FILE).exists()
}

/// Saves or removes the site that the host has from its join token. Save it before the first
/// certificate.
pub(crate) fn save_token_site(
    folder: &Path,
    site: Option<&SiteName>,
) -> Result<(), CertificateFileError> {
    let path = folder.join(SITE_FILE);
    let saved = match site {
        Some(site) => atomic_file::replace(&path, site.as_str().as_bytes()),
        None if path.exists() => atomic_file::remove(&path),
        None => Ok(()),
    };
    saved.map_err(|source| CertificateFileError::Io { path, source })
}

/// The site that was saved. If the file is damaged, the cluster keeps the host in its site, and a
/// problem names that.
pub(crate) fn load_token_site(folder: &Path) -> Option<SiteName> {
    SiteName::new(atomic_file::read_text(&folder.join(SITE_FILE)).ok()?.trim()).ok()
}

/// Removes the certificate, so that the next start enrolls with a join token.
pub(crate) fn remove_certificate(folder: &Path) -> Result<(), CertificateFileError> {
    let path = folder.join(FILE);
    atomic_file::remove(&path).map_err(|source| CertificateFileError::Io { path, source })
}

/// Whether a data directory has a certificate.
pub fn has_certificate(folder: &Path) -> bool {
    fs::exists(folder.join(FILE)).unwrap_or(true)
}

/// Loads the certificates for this key. Returns `None` if the file does not exist.
///
/// The trusted CAs may not include the one that issued the certificate: this happens if that CA was
/// retired while the node was off. The node then has to renew its certificate immediately.
pub fn load_certificate(
    folder: &Path,
    keys: &Arc<Ed25519Keys>,
) -> Result<Option<NodeIdentity>, CertificateFileError> {
    let path = folder.join(FILE);
    let damaged = |why| CertificateFileError::Damaged {
        path: path.clone(),
        why,
    };
    let text = match atomic_file::read(&path) {
        Ok(Some(text)) => text,
        Ok(None) => return Ok(None),
        Err(source) => return Err(CertificateFileError::Io { path, source }),
    };
    let found: Result<Vec<_>, _> = CertificateDer::pem_slice_iter(&text).collect();
    let (roots, chain) = found
        .map_err(|_| damaged("no certificates"))?
        .into_iter()
        .partition(is_self_signed);
    let identity = NodeIdentity::from_parts(keys.clone(), chain, roots);
    if identity.chain().first().and_then(certificate_key) != Some(identity.public())
        || identity.cluster().is_none()
    {
        return Err(damaged(
            "no certificate for this node's key, or no CA certificate",
        ));
    }
    Ok(Some(identity))
}

pub(super) fn uri_names(certificate: &CertificateDer<'_>) -> Vec<String> {
    let parsed = EndEntityCert::try_from(certificate);
    parsed
        .map(|parsed| parsed.valid_uri_names().map(str::to_owned).collect())
        .unwrap_or_default()
}

#[cfg(test)]
mod tests {
    use hivemind_core::ids::{ClusterId, NodeName};

    use super::*;
    use hivemind_pki::CertificateAuthority;

    #[test]
    fn saved_certificates_are_loaded_only_for_the_same_key() {
        let folder = tempfile::tempdir().unwrap();
        let keys = Arc::new(Ed25519Keys::generate().unwrap());
        assert!(load_certificate(folder.path(), &keys).unwrap().is_none());
        let saved = CertificateAuthority::new(ClusterId(3))
            .unwrap()
            .issue(keys.clone(), &NodeName::new("web1").unwrap())
            .unwrap();
        save_certificate(folder.path(), &saved).unwrap();
        let loaded = load_certificate(folder.path(), &keys).unwrap().unwrap();
        assert_eq!(
            (loaded.chain(), loaded.roots()),
            (saved.chain(), saved.roots())
        );
        assert!(
            load_certificate(folder.path(), &Arc::new(Ed25519Keys::generate().unwrap())).is_err()
        );
        let without_root =
            NodeIdentity::from_parts(keys.clone(), saved.chain().to_vec(), Vec::new());
        save_certificate(folder.path(), &without_root).unwrap();
        assert!(load_certificate(folder.path(), &keys).is_err());
        fs::write(
            folder.path().join(FILE),
            b"-----BEGIN CERTIFICATE-----\nAAAA\n",
        )
        .unwrap();
        assert!(load_certificate(folder.path(), &keys).is_err());
    }

    #[test]
    fn a_certificate_from_a_retired_ca_is_loaded_and_has_no_validity() {
        let folder = tempfile::tempdir().unwrap();
        let keys = Arc::new(Ed25519Keys::generate().unwrap());
        let former = CertificateAuthority::new(ClusterId(3)).unwrap();
        let identity = former
            .issue(keys.clone(), &NodeName::new("web1").unwrap())
            .unwrap();
        let trusted = vec![former.successor().unwrap().certificate().clone()];
        save_certificate(
            folder.path(),
            &NodeIdentity::from_parts(keys.clone(), identity.chain().to_vec(), trusted.clone()),
        )
        .unwrap();
        let loaded = load_certificate(folder.path(), &keys).unwrap().unwrap();
        assert_eq!(
            (loaded.chain(), loaded.roots()),
            (identity.chain(), &trusted[..])
        );
        assert_eq!(loaded.validity(), None, "no trusted CA issued it");
    }
}
