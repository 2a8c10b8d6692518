//! Reads the JSON and HCL files of an agent.

use std::fs;
use std::path::{Path, PathBuf};

use super::fields::Fields;
use super::hcl;
use crate::error::CliError;

/// The content of all files, in the order in which Consul reads them.
#[derive(Default)]
pub(crate) struct AgentFiles {
    pub(crate) services: Vec<Definition>,
    /// The checks outside of services.
    pub(crate) checks: Vec<Definition>,
    /// All else in each file.
    pub(crate) settings: Vec<Definition>,
    /// What else the directories have.
    pub(crate) skipped: Vec<PathBuf>,
}

/// A part of a file.
#[derive(Clone)]
pub(crate) struct Definition {
    pub(crate) file: PathBuf,
    pub(crate) fields: Fields,
}

/// The error for a file that Consul would not accept either.
pub(crate) fn invalid(file: &Path, reason: &str) -> CliError {
    CliError::Usage(format!(
        "cannot read {}: {reason}; correct that, and try again; nothing was changed",
        file.display()
    ))
}

impl AgentFiles {
    /// Reads files and directories. One that cannot be read is an error, because it may have the
    /// check of a service in another file.
    pub(crate) fn read(paths: &[PathBuf]) -> Result<Self, CliError> {
        let mut all = AgentFiles::default();
        for path in paths {
            if !path.is_dir() {
                all.add(path).map_err(|reason| invalid(path, &reason))?;
                continue;
            }
            let entries = fs::read_dir(path)
                .and_then(|entries| entries.map(|entry| Ok(entry?.path())).collect());
            let mut files: Vec<PathBuf> =
                entries.map_err(|error| invalid(path, &error.to_string()))?;
            files.sort_unstable();
            for file in files {
                if file
                    .extension()
                    .is_some_and(|ending| ending == "json" || ending == "hcl")
                    && !file.is_dir()
                {
                    all.add(&file).map_err(|reason| invalid(&file, &reason))?;
                } else {
                    all.skipped.push(file);
                }
            }
        }
        Ok(all)
    }

    fn add(&mut self, file: &Path) -> Result<(), String> {
        let text =
            hivemind_base::atomic_file::read_text(file).map_err(|error| error.to_string())?;
        let is_json =
            file.extension().is_some_and(|ending| ending == "json") && !text.trim().is_empty();
        let parsed = if is_json {
            serde_json::from_str(&text).map_err(|error| error.to_string())
        } else {
            hcl::parse(&text)
        };
        let mut fields = Fields::new(parsed?);
        let definition = |fields| Definition {
            file: file.to_owned(),
            fields,
        };
        for name in ["services", "service"] {
            self.services
                .extend(fields.blocks(name)?.into_iter().map(definition));
        }
        for name in ["checks", "check"] {
            self.checks
                .extend(fields.blocks(name)?.into_iter().map(definition));
        }
        self.settings.push(definition(fields));
        Ok(())
    }
}
