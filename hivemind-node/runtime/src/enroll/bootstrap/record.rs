//! The file `bootstrap` in the data directory of a seed: its promise, in the wire encoding.

use std::path::Path;

use hivemind_base::atomic_file;
use hivemind_core::ids::PublicKey;
use hivemind_core::wire::access::FirstAdmissions;
use hivemind_core::wire::codec;
use hivemind_pki::CertificateFileError;
use serde::{Deserialize, Serialize};

const FILE: &str = "bootstrap";
const MAX_BYTES: usize = 64 << 10;

/// If a data directory has this and a certificate, its node is a founder of the cluster.
#[derive(Clone, Debug, Serialize, Deserialize)]
pub(crate) struct Promise {
    /// The id of the bootstrap token. The promise does not count for another one.
    pub(super) token: PublicKey,
    pub(super) founder: PublicKey,
    /// Only on the node that creates the cluster. A crash can come before its first snapshot.
    pub(crate) admissions: Option<FirstAdmissions>,
}

impl Promise {
    /// A damaged file is an error, because a forgotten promise could found a second cluster.
    pub(crate) fn load(folder: &Path) -> Result<Option<Self>, CertificateFileError> {
        let path = folder.join(FILE);
        let bytes = match atomic_file::read(&path) {
            Ok(Some(bytes)) => bytes,
            Ok(None) => return Ok(None),
            Err(source) => return Err(CertificateFileError::Io { path, source }),
        };
        let why = "no agreement on a founder";
        codec::decode::<_, MAX_BYTES>(&bytes)
            .map(Some)
            .map_err(|_| CertificateFileError::Damaged { path, why })
    }

    pub(super) fn save(&self, folder: &Path) -> Result<(), CertificateFileError> {
        let path = folder.join(FILE);
        atomic_file::replace(&path, &codec::encode(self))
            .map_err(|source| CertificateFileError::Io { path, source })
    }

    /// Call this before a host saves a certificate that it has got as an ordinary host.
    pub(crate) fn remove(folder: &Path) -> Result<(), CertificateFileError> {
        let path = folder.join(FILE);
        atomic_file::remove(&path).map_err(|source| CertificateFileError::Io { path, source })
    }
}
