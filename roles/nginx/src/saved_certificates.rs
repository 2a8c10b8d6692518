//! Keeps the automatic certificates in the data directory. So a proxy that starts without a quorum
//! installs the same configuration as before.

use std::fs;
use std::path::{Path, PathBuf};

use hivemind_sections::AutomaticCertificates;

/// It is only a cache: the region has the same, and nginx has copies of the certificates in use.
const FILE: &str = "nginx-certificates.json";

/// The file of one proxy.
pub(crate) struct SavedCertificates(Option<PathBuf>);

impl SavedCertificates {
    pub(crate) fn new(data_dir: Option<&Path>) -> Self {
        SavedCertificates(data_dir.map(|directory| directory.join(FILE)))
    }

    /// `None` if the file is missing or damaged.
    pub(crate) fn load(&self) -> Option<AutomaticCertificates> {
        // An error of the parser can quote a key, so it is not logged.
        serde_json::from_slice(&fs::read(self.0.as_ref()?).ok()?).ok()
    }

    pub(crate) fn save(&self, certificates: &AutomaticCertificates) {
        let Some(file) = &self.0 else { return };
        let bytes = serde_json::to_vec(certificates).expect("they consist of strings and numbers");
        if let Err(error) = hivemind_base::atomic_file::replace_with_mode(file, &bytes, 0o600) {
            tracing::warn!(file = %file.display(), %error, "cannot save the automatic certificates");
        }
    }
}
