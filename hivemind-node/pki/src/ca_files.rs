//! Saves a CA to a directory and loads it again: the certificate in `ca.pem`, and the private key
//! in `ca.key` with mode 0600.

use std::path::{Path, PathBuf};
use std::{fs, io};

use data_encoding::BASE64;
use hivemind_base::atomic_file;
use rcgen::{Issuer, KeyPair};
use rustls::pki_types::pem::PemObject;
use rustls::pki_types::{CertificateDer, PrivatePkcs8KeyDer};
use thiserror::Error;

use super::CERTIFICATE_LIFETIME;
use super::certificate_authority::CertificateAuthority;
use super::certificate_fields::{ca_cluster, certificate_key};

const CERTIFICATE_FILE: &str = "ca.pem";
const KEY_FILE: &str = "ca.key";

/// Why a certificate or key file cannot be read or written.
#[derive(Debug, Error)]
pub enum CertificateFileError {
    /// The operating system reported an error. An interrupted write leaves the old file.
    #[error(
        "{path}: {source}; check that the directory exists, has free space, and belongs to this \
         user"
    )]
    Io {
        /// The file or directory.
        path: PathBuf,
        /// The error of the operating system.
        source: io::Error,
    },
    /// The content is damaged, or it does not belong to this cluster or node.
    #[error(
        "{path}: {why}; restore the file from a copy, or choose another directory for a new cluster"
    )]
    Damaged {
        /// The damaged file.
        path: PathBuf,
        /// Description of the damage.
        why: &'static str,
    },
}

#[derive(Clone, Copy, Debug, PartialEq, Eq, Error)]
pub enum InvalidCa {
    #[error("no certificate")]
    NoCertificate,
    #[error("no private key")]
    NoKey,
    #[error("not the CA of a cluster")]
    NotACa,
    #[error("the key does not belong to the certificate")]
    OtherKey,
    #[error("the cross certificate is for another key")]
    InvalidCrossCertificate,
}

/// Encodes a certificate as PEM (RFC 7468).
pub fn certificate_pem(certificate: &CertificateDer<'_>) -> String {
    let body = BASE64.encode(certificate);
    let lines: Vec<&str> = (0..body.len())
        .step_by(64)
        .map(|at| &body[at..body.len().min(at + 64)])
        .collect();
    format!(
        "-----BEGIN CERTIFICATE-----\n{}\n-----END CERTIFICATE-----\n",
        lines.join("\n")
    )
}

impl CertificateAuthority {
    /// Saves the CA to `folder`, which is created if it is missing.
    ///
    /// # Errors
    /// [`CertificateFileError::Io`].
    pub fn save(&self, folder: &Path) -> Result<(), CertificateFileError> {
        create_folder(folder, atomic_file::sync_folder).map_err(|source| {
            CertificateFileError::Io {
                path: folder.to_owned(),
                source,
            }
        })?;
        write(
            folder.join(KEY_FILE),
            self.issuer.key().serialize_pem().as_bytes(),
        )?;
        write(
            folder.join(CERTIFICATE_FILE),
            self.certificates_pem().as_bytes(),
        )
    }

    /// The file with the CA's private key.
    pub fn key_file(folder: &Path) -> PathBuf {
        folder.join(KEY_FILE)
    }

    /// Encodes the CA certificate, followed by the cross certificate if there is one.
    fn certificates_pem(&self) -> String {
        std::iter::once(&self.certificate)
            .chain(&self.cross_certificate)
            .map(certificate_pem)
            .collect()
    }

    /// Encodes the certificates and the private key as PEM, to send them to another voter. Must
    /// never be logged.
    pub fn to_pem_with_key(&self) -> String {
        self.certificates_pem() + &self.issuer.key().serialize_pem()
    }

    /// Decodes the output of [`to_pem_with_key`](Self::to_pem_with_key).
    ///
    /// # Errors
    /// `InvalidCa`: the text was damaged, or the sender is at fault.
    pub fn from_pem_with_key(text: &str) -> Result<Self, InvalidCa> {
        CertificateAuthority::from_parts(&certificates(text)?, text)
    }

    /// Creates a CA from its certificate, an optional cross certificate, and its private key.
    ///
    /// # Errors
    /// [`InvalidCa`]: the parts are damaged or do not match.
    fn from_parts(
        certificates: &[CertificateDer<'static>],
        key_pem: &str,
    ) -> Result<Self, InvalidCa> {
        // The text may also contain certificates.
        let key =
            PrivatePkcs8KeyDer::from_pem_slice(key_pem.as_bytes()).map_err(|_| InvalidCa::NoKey)?;
        let key = KeyPair::try_from(key.secret_pkcs8_der()).map_err(|_| InvalidCa::NoKey)?;
        let (certificate, cross_certificate) = match certificates {
            [certificate] => (certificate.clone(), None),
            [certificate, cross_certificate] => {
                (certificate.clone(), Some(cross_certificate.clone()))
            }
            [] => return Err(InvalidCa::NoCertificate),
            [..] => return Err(InvalidCa::NotACa),
        };
        let cluster = ca_cluster(&certificate).ok_or(InvalidCa::NotACa)?;
        if certificate_key(&certificate)
            .is_none_or(|certified| certified.0 != *key.public_key_raw())
        {
            return Err(InvalidCa::OtherKey);
        }
        if cross_certificate.as_ref().is_some_and(|cross_certificate| {
            certificate_key(cross_certificate) != certificate_key(&certificate)
        }) {
            return Err(InvalidCa::InvalidCrossCertificate);
        }
        // It issues under the name in its certificate, which an earlier version may have chosen.
        let issuer = Issuer::from_ca_cert_der(&certificate, key).map_err(|_| InvalidCa::NotACa)?;
        Ok(CertificateAuthority {
            cluster,
            issuer,
            certificate,
            cross_certificate,
            lifetime: CERTIFICATE_LIFETIME,
        })
    }

    /// Loads the CA from `folder`. Returns `None` if the certificate file does not exist.
    ///
    /// # Errors
    /// [`CertificateFileError`].
    pub fn load(folder: &Path) -> Result<Option<Self>, CertificateFileError> {
        let certificate_path = folder.join(CERTIFICATE_FILE);
        let key_path = folder.join(KEY_FILE);
        let Some(pem) = read(&certificate_path)? else {
            return Ok(None);
        };
        let damaged = |path: &Path, why| CertificateFileError::Damaged {
            path: path.to_owned(),
            why,
        };
        let key = read(&key_path)?
            .ok_or_else(|| damaged(&key_path, "missing, but the CA certificate exists"))?;
        let loaded = certificates(&pem)
            .and_then(|certificates| CertificateAuthority::from_parts(&certificates, &key));
        loaded.map(Some).map_err(|why| match why {
            InvalidCa::NoCertificate => damaged(&certificate_path, "no certificate"),
            InvalidCa::NoKey => damaged(&key_path, "no private key"),
            InvalidCa::OtherKey => damaged(&key_path, "not the private key of the CA certificate"),
            InvalidCa::NotACa => damaged(&certificate_path, "not the CA of a cluster"),
            InvalidCa::InvalidCrossCertificate => damaged(
                &certificate_path,
                "the cross certificate is for another key",
            ),
        })
    }
}

/// Returns all certificates in a PEM text. Ignores other content.
fn certificates(text: &str) -> Result<Vec<CertificateDer<'static>>, InvalidCa> {
    CertificateDer::pem_slice_iter(text.as_bytes())
        .collect::<Result<_, _>>()
        .map_err(|_| InvalidCa::NoCertificate)
}

/// Reads a text file. Replaces invalid UTF-8, which then fails to parse.
fn read(path: &Path) -> Result<Option<String>, CertificateFileError> {
    match atomic_file::read(path) {
        Ok(content) => Ok(content.map(|bytes| String::from_utf8_lossy(&bytes).into_owned())),
        Err(source) => Err(CertificateFileError::Io {
            path: path.to_owned(),
            source,
        }),
    }
}

fn write(path: PathBuf, text: &[u8]) -> Result<(), CertificateFileError> {
    atomic_file::replace(&path, text).map_err(|source| CertificateFileError::Io { path, source })
}

/// Creates a directory and its missing parents. Syncs every directory that got a new entry.
fn create_folder(folder: &Path, mut sync: impl FnMut(&Path) -> io::Result<()>) -> io::Result<()> {
    let missing = folder
        .ancestors()
        .take_while(|path| !path.as_os_str().is_empty() && !path.is_dir())
        .count();
    fs::create_dir_all(folder)?;
    let parents = folder.ancestors().skip(1).take(missing);
    parents
        .map(|parent| {
            if parent.as_os_str().is_empty() {
                Path::new(".")
            } else {
                parent
            }
        })
        .try_for_each(&mut sync)
}

#[cfg(test)]
mod tests {
    use std::os::unix::fs::PermissionsExt;

    use hivemind_types::ids::ClusterId;

    use super::*;

    #[test]
    fn a_saved_ca_is_loaded_unchanged() {
        let folder = tempfile::tempdir().unwrap();
        let saved = CertificateAuthority::new(ClusterId(0x1234)).unwrap();
        saved.save(folder.path()).unwrap();
        let loaded = CertificateAuthority::load(folder.path()).unwrap().unwrap();
        assert_eq!(loaded.cluster(), ClusterId(0x1234));
        assert_eq!(loaded.certificate(), saved.certificate());
        let mode = fs::metadata(folder.path().join(KEY_FILE))
            .unwrap()
            .permissions()
            .mode();
        assert_eq!(mode & 0o777, 0o600);
    }

    #[test]
    fn every_folder_with_a_new_entry_is_synced() {
        let folder = tempfile::tempdir().unwrap();
        let child = folder.path().join("ca").join("next");
        let mut synced = Vec::new();
        let mut create = |path: &Path| {
            create_folder(path, |parent| {
                synced.push(parent.to_owned());
                Ok(())
            })
        };
        create(&child).unwrap();
        create(&child).unwrap();
        create(&folder.path().join("other")).unwrap();
        assert_eq!(
            synced,
            [
                folder.path().join("ca"),
                folder.path().to_owned(),
                folder.path().to_owned()
            ]
        );
        assert!(child.is_dir());
    }

    #[test]
    fn an_empty_folder_has_no_ca() {
        assert!(
            CertificateAuthority::load(tempfile::tempdir().unwrap().path())
                .unwrap()
                .is_none()
        );
    }

    #[test]
    fn the_error_names_the_damaged_file() {
        let folder = tempfile::tempdir().unwrap();
        CertificateAuthority::new(ClusterId(1))
            .unwrap()
            .save(folder.path())
            .unwrap();
        fs::write(folder.path().join(KEY_FILE), b"\xff\xfe nonsense").unwrap();
        let error = CertificateAuthority::load(folder.path()).unwrap_err();
        assert!(
            matches!(&error, CertificateFileError::Damaged { path, .. } if path.ends_with(KEY_FILE)),
            "{error}"
        );
        CertificateAuthority::new(ClusterId(1))
            .unwrap()
            .save(folder.path())
            .unwrap();
        fs::write(folder.path().join(CERTIFICATE_FILE), b"").unwrap();
        let error = CertificateAuthority::load(folder.path()).unwrap_err();
        assert!(
            matches!(&error, CertificateFileError::Damaged { path, .. } if path.ends_with(CERTIFICATE_FILE)),
            "{error}"
        );
    }

    #[test]
    fn the_key_of_another_ca_is_rejected() {
        let folder = tempfile::tempdir().unwrap();
        let other = tempfile::tempdir().unwrap();
        CertificateAuthority::new(ClusterId(1))
            .unwrap()
            .save(folder.path())
            .unwrap();
        CertificateAuthority::new(ClusterId(1))
            .unwrap()
            .save(other.path())
            .unwrap();
        fs::copy(other.path().join(KEY_FILE), folder.path().join(KEY_FILE)).unwrap();
        let error = CertificateAuthority::load(folder.path()).unwrap_err();
        assert!(
            matches!(&error, CertificateFileError::Damaged { path, .. } if path.ends_with(KEY_FILE)),
            "{error}"
        );
    }
}
