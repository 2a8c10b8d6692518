//! Reloads the settings file while the daemon runs.

use std::path::{Path, PathBuf};

use hivemind_core::ids::NodeName;
use thiserror::Error;

use super::LogHandle;
use crate::settings_file::{NodeSettings, SettingsFileError};

/// Why a reload failed. The old settings stay in effect.
#[derive(Debug, Error)]
pub(super) enum ReloadError {
    /// The settings file is unreadable or invalid.
    #[error(transparent)]
    SettingsFile(#[from] SettingsFileError),
    /// The settings file has a different node name.
    #[error(
        "{}: name: cannot rename {name} to {new_name}; restore `name = \"{name}\"`. To rename the host, run `hivemind leave`, move the data \
         folder aside, then run `hivemind join TOKEN`", path.display()
    )]
    Renamed {
        /// The settings file.
        path: PathBuf,
        /// The name of the running node.
        name: NodeName,
        /// The name in the settings file.
        new_name: NodeName,
    },
}

/// Loads the settings of the running node `name` again.
pub(super) fn load(path: &Path, name: &NodeName) -> Result<NodeSettings, ReloadError> {
    let new = NodeSettings::load(path)?;
    if new.name != *name {
        return Err(ReloadError::Renamed { path: path.to_owned(), name: name.clone(), new_name: new.name });
    }
    Ok(new)
}

/// Applies the log level. Returns a problem if other changes need a restart.
pub(super) fn apply(old: &NodeSettings, new: &NodeSettings, log: &LogHandle) -> Option<String> {
    log.set_level(new.log.level);
    let after_restart = old.needs_restart(new);
    if after_restart.is_empty() {
        tracing::info!("reloaded the settings");
        return None;
    }
    let changed = after_restart.join(", ");
    tracing::warn!("reloaded the settings; restart the daemon to apply: {changed}");
    Some(format!("these changed settings are not in use yet: {changed}; restart the daemon"))
}
