//! Keeps the guards in the data directory. The hosts of a server name may have no copy, for example
//! behind NAT, or if none is left.

use std::io::ErrorKind;
use std::path::{Path, PathBuf};
use std::{fs, io};

use crate::guards::Guards;

const FILE: &str = "nginx-guards.json";

/// The guards of this proxy, and their file.
pub(crate) struct SavedGuards {
    pub(crate) current: Guards,
    saved: Guards,
    file: Option<PathBuf>,
}

impl SavedGuards {
    pub(crate) fn load(data_dir: Option<&Path>) -> Self {
        let file = data_dir.map(|directory| directory.join(FILE));
        let read = |file: &Path| io::Result::Ok(serde_json::from_slice(&fs::read(file)?)?);
        let saved = match file.as_deref().map(read) {
            Some(Ok(guards)) => guards,
            Some(Err(error)) if error.kind() != ErrorKind::NotFound => {
                tracing::warn!(%error, "cannot read {FILE}; this proxy learns the guarded paths from their hosts");
                Guards::default()
            }
            Some(Err(_)) | None => Guards::default(),
        };
        SavedGuards {
            current: saved.clone(),
            saved,
            file,
        }
    }

    /// After a failure, the next call tries again.
    pub(crate) fn save(&mut self) {
        let Some(file) = &self.file else { return };
        if self.current == self.saved {
            return;
        }
        let json =
            serde_json::to_vec(&self.current).expect("guards consist of strings and numbers");
        match hivemind_base::atomic_file::replace(file, &json) {
            Ok(()) => self.saved.clone_from(&self.current),
            Err(error) => tracing::warn!(%error, "cannot save {FILE}"),
        }
    }
}
