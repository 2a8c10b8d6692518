//! Stores the CAs that this node can issue certificates with. During a CA rotation these are the
//! current and the next one.

use std::path::{Path, PathBuf};
use std::sync::Arc;
use std::{fs, io};

use hivemind_core::ids::Digest256;
use hivemind_pki::{CertificateAuthority, CertificateFileError};
use parking_lot::{Mutex, RwLock};

/// Directory of the current CA, in the data directory.
pub(crate) const FOLDER: &str = "ca";
/// Directory of the next CA, in the directory of the current one.
const NEXT: &str = "next";

/// The CAs with their private keys, in memory and on disk. Only voters have any.
#[derive(Debug, Default)]
pub(crate) struct CaKeyStore {
    stored: RwLock<Held>,
    /// Directory of the CAs, or `None` if they are only in memory.
    folder: Option<PathBuf>,
    /// Whether the embedding application provided the CA. Such a CA is never changed or rotated.
    is_external: bool,
    file_lock: Mutex<()>,
    /// Held during a rotation request, so that two concurrent requests do not overwrite each
    /// other's new CA.
    pub(crate) rotation_lock: tokio::sync::Mutex<()>,
}

#[derive(Clone, Debug, Default)]
struct Held {
    current: Option<Arc<CertificateAuthority>>,
    next: Option<Arc<CertificateAuthority>>,
}

impl CaKeyStore {
    /// Creates a store for a CA that the embedding application provides.
    pub(crate) fn external(ca: Arc<CertificateAuthority>) -> Self {
        let stored = Held {
            current: Some(ca),
            next: None,
        };
        CaKeyStore {
            stored: RwLock::new(stored),
            is_external: true,
            ..CaKeyStore::default()
        }
    }

    /// Opens the store in a data directory, or in memory if `data_folder` is `None`.
    pub(crate) fn open(data_folder: Option<&PathBuf>) -> Result<Self, CertificateFileError> {
        let Some(data_folder) = data_folder else {
            return Ok(CaKeyStore::default());
        };
        let folder = data_folder.join(FOLDER);
        Ok(CaKeyStore {
            stored: RwLock::new(load_stored(&folder)?),
            folder: Some(folder),
            ..CaKeyStore::default()
        })
    }

    pub(crate) fn is_persistent(&self) -> bool {
        self.folder.is_some()
    }

    /// Returns whether the embedding application provided the CA. Such a CA cannot be rotated.
    pub(crate) fn is_external(&self) -> bool {
        self.is_external
    }

    /// Returns the CA that this node issues certificates with.
    pub(crate) fn current(&self) -> Option<Arc<CertificateAuthority>> {
        self.stored().current
    }

    /// Returns the stored CA whose certificate has this SHA-256.
    pub(crate) fn find(&self, ca: Digest256) -> Option<Arc<CertificateAuthority>> {
        let Held { current, next } = self.stored();
        current
            .into_iter()
            .chain(next)
            .find(|one| one.digest() == ca)
    }

    pub(crate) fn next(&self) -> Option<Arc<CertificateAuthority>> {
        self.stored().next
    }

    /// Stores the first CA of this node. Later ones are set with [`set_next`](Self::set_next).
    pub(crate) fn set_current(
        &self,
        ca: Arc<CertificateAuthority>,
    ) -> Result<(), CertificateFileError> {
        let _lock = self.file_lock.lock();
        self.write(ca)
    }

    fn write(&self, ca: Arc<CertificateAuthority>) -> Result<(), CertificateFileError> {
        if let Some(folder) = &self.folder {
            ca.save(folder)?;
        }
        self.stored.write().current = Some(ca);
        Ok(())
    }

    /// Stores the next CA, and replaces an earlier next CA.
    pub(crate) fn set_next(
        &self,
        ca: Arc<CertificateAuthority>,
    ) -> Result<(), CertificateFileError> {
        let _lock = self.file_lock.lock();
        if let Some(folder) = &self.folder {
            let folder = folder.join(NEXT);
            remove(&folder)?;
            ca.save(&folder)?;
        }
        self.stored.write().next = Some(ca);
        Ok(())
    }

    /// Makes the next CA the current one, and deletes the key of the previous CA.
    pub(crate) fn switch_to_next(&self) -> Result<(), CertificateFileError> {
        let _lock = self.file_lock.lock();
        let Some(next) = self.stored().next else {
            return Ok(());
        };
        self.write(next)?;
        if let Some(folder) = &self.folder {
            remove(&folder.join(NEXT))?;
        }
        self.stored.write().next = None;
        Ok(())
    }

    pub(crate) fn clear(&self) -> Result<(), CertificateFileError> {
        let _lock = self.file_lock.lock();
        self.folder.as_deref().map(remove).transpose()?;
        *self.stored.write() = Held::default();
        Ok(())
    }

    /// Makes a change on a blocking thread, because it waits for the disk.
    pub(crate) async fn change(
        self: &Arc<Self>,
        change: impl FnOnce(&CaKeyStore) -> Result<(), CertificateFileError> + Send + 'static,
    ) -> Result<(), CertificateFileError> {
        let store = Arc::clone(self);
        tokio::task::spawn_blocking(move || change(&store))
            .await
            .expect("writing files does not panic and is not aborted")
    }

    fn stored(&self) -> Held {
        self.stored.read().clone()
    }
}

/// Loads the CAs from disk and completes a change that a crash interrupted.
///
/// The next CA is deleted only after the current one is written completely. A CA without its key
/// was about to be deleted.
fn load_stored(folder: &Path) -> Result<Held, CertificateFileError> {
    let load = |folder: &Path| {
        if CertificateAuthority::key_file(folder).exists() {
            CertificateAuthority::load(folder)
        } else {
            Ok(None)
        }
    };
    match (load(folder), load(&folder.join(NEXT))) {
        (Ok(current), Ok(next)) => Ok(Held {
            current: current.map(Arc::new),
            next: next.map(Arc::new),
        }),
        // The crash interrupted the switch to the next CA: complete it.
        (Err(CertificateFileError::Damaged { .. }), Ok(Some(next))) => {
            next.save(folder)?;
            Ok(Held {
                current: Some(Arc::new(next)),
                next: None,
            })
        }
        // The crash interrupted the creation of the next CA, which was not announced yet: delete
        // it.
        (Ok(current), Err(CertificateFileError::Damaged { .. })) => {
            remove(&folder.join(NEXT))?;
            Ok(Held {
                current: current.map(Arc::new),
                next: None,
            })
        }
        (Err(error), _) | (_, Err(error)) => Err(error),
    }
}

/// Deletes a directory with its content. Deletes the keys first, so that an interruption never
/// leaves a key behind.
fn remove(folder: &Path) -> Result<(), CertificateFileError> {
    for key in [
        CertificateAuthority::key_file(&folder.join(NEXT)),
        CertificateAuthority::key_file(folder),
    ] {
        ignore_not_found(&key, fs::remove_file(&key))?;
    }
    ignore_not_found(folder, fs::remove_dir_all(folder))
}

fn ignore_not_found(path: &Path, removed: io::Result<()>) -> Result<(), CertificateFileError> {
    match removed {
        Err(source) if source.kind() != io::ErrorKind::NotFound => Err(CertificateFileError::Io {
            path: path.to_owned(),
            source,
        }),
        Ok(()) | Err(_) => Ok(()),
    }
}

#[cfg(test)]
mod tests {
    use hivemind_core::ids::ClusterId;

    use super::*;

    fn digest(ca: Option<Arc<CertificateAuthority>>) -> Option<Digest256> {
        ca.map(|one| one.digest())
    }

    #[test]
    fn a_switch_to_the_next_ca_survives_a_crash_at_any_step() {
        let data_folder = tempfile::tempdir().unwrap();
        let folder = data_folder.path().to_owned();
        let open = || CaKeyStore::open(Some(&folder)).unwrap();
        let one = Arc::new(CertificateAuthority::new(ClusterId(1)).unwrap());
        let two = Arc::new(one.successor().unwrap());
        open().set_current(one.clone()).unwrap();
        assert_eq!(digest(open().current()), Some(one.digest()));
        assert!(open().find(two.digest()).is_none());
        open().set_next(two.clone()).unwrap();
        assert_eq!(
            digest(open().current()),
            Some(one.digest()),
            "the next CA does not issue yet"
        );
        assert!(open().find(two.digest()).is_some());

        // The process ended after it replaced the key, and before it replaced the certificate.
        let from = folder.join(FOLDER).join(NEXT);
        let to = folder.join(FOLDER);
        fs::copy(from.join("ca.key"), to.join("ca.key")).unwrap();
        let ca_keys = open();
        assert_eq!(digest(ca_keys.current()), Some(two.digest()));
        assert!(
            ca_keys.current().unwrap().cross_certificate().is_some(),
            "the cross certificate is stored too"
        );

        open().switch_to_next().unwrap();
        assert_eq!(digest(open().current()), Some(two.digest()));
        assert!(
            open().find(one.digest()).is_none() && !from.exists(),
            "the previous key is deleted"
        );
    }

    #[test]
    fn a_damaged_next_ca_is_discarded_and_a_cleared_store_is_empty() {
        let data_folder = tempfile::tempdir().unwrap();
        let folder = data_folder.path().to_owned();
        let one = Arc::new(CertificateAuthority::new(ClusterId(1)).unwrap());
        let ca_keys = CaKeyStore::open(Some(&folder)).unwrap();
        ca_keys.set_current(one.clone()).unwrap();
        ca_keys
            .set_next(Arc::new(one.successor().unwrap()))
            .unwrap();
        fs::write(folder.join(FOLDER).join(NEXT).join("ca.pem"), "half").unwrap();
        let ca_keys = CaKeyStore::open(Some(&folder)).unwrap();
        assert_eq!(digest(ca_keys.current()), Some(one.digest()));
        ca_keys.clear().unwrap();
        assert!(ca_keys.current().is_none());
        assert!(CaKeyStore::open(Some(&folder)).unwrap().current().is_none());
    }
}
