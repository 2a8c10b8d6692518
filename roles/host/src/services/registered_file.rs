//! The services that clients have registered without an id. They are one more host file, which the
//! daemon writes to its data directory.

use std::collections::BTreeMap;
use std::path::{Path, PathBuf};
use std::{fs, io};

use hivemind_base::atomic_file;
use hivemind_sections::ServiceRequestError::{self, Conflict, Invalid};
use hivemind_sections::catalog::{ServiceKey, names};
use serde::{Deserialize, Serialize};
use toml::Table;

use super::store::write;
use crate::file::{FileProblem, HostDefinition, HostFileError, REGISTERED_SERVICES_FILE};
use crate::file_content::FileContent;
use crate::folder_change::FolderUpdate;
use crate::merged_files::MergedHost;
use crate::watch::FolderWatch;

const HEADER: &str = "# Written by the daemon. Change it with `hivemind service`.\n";
/// Errors in host files that a response quotes.
const QUOTED_ERRORS: usize = 3;

/// The content of the file. The tables are those of any host file.
#[derive(Debug, Default, Serialize, Deserialize)]
pub(super) struct ServiceTables {
    #[serde(default)]
    pub(super) service: Vec<Table>,
}

/// The new table of each service that changes. `None` removes it.
pub(super) type Edits = BTreeMap<ServiceKey, Option<Table>>;

pub(super) fn key_of(table: &Table) -> Option<ServiceKey> {
    let port = match table.get("port") {
        Some(port) => u16::try_from(port.as_integer()?).ok()?,
        // It is a worker.
        None => 0,
    };
    Some(ServiceKey::Port(
        names::label(table.get("name")?.as_str()?),
        port,
    ))
}

pub(super) fn has_path_as_check(table: &Table) -> bool {
    let listed = table
        .get("checks")
        .and_then(|checks| checks.as_array())
        .into_iter()
        .flatten();
    listed
        .chain(table.get("check"))
        .any(|check| check.as_str().is_some_and(|text| text.starts_with('/')))
}

impl ServiceTables {
    pub(super) fn to_text(&self) -> Result<String, ServiceRequestError> {
        let text = toml::to_string(self).map_err(|error| Invalid(error.to_string()))?;
        Ok(format!("{HEADER}{text}"))
    }

    /// `None` if there are no services: the file is then removed.
    fn to_bytes(&self) -> Result<Option<Vec<u8>>, ServiceRequestError> {
        if self.service.is_empty() {
            Ok(None)
        } else {
            Ok(Some(self.to_text()?.into_bytes()))
        }
    }

    pub(super) fn edit(&mut self, edits: &Edits) {
        self.service
            .retain(|table| key_of(table).is_none_or(|key| edits.get(&key) != Some(&None)));
        let positions: BTreeMap<ServiceKey, usize> = self
            .service
            .iter()
            .enumerate()
            .filter_map(|(position, table)| Some((key_of(table)?, position)))
            .collect();
        for (key, table) in edits {
            let Some(table) = table.clone() else { continue };
            match positions.get(key) {
                Some(&position) => self.service[position] = table,
                None => self.service.push(table),
            }
        }
    }
}

/// The file in the data directory.
#[derive(Clone, Debug, Default)]
pub(crate) struct RegisteredFile(pub(crate) PathBuf);

pub(crate) fn stopped() -> ServiceRequestError {
    ServiceRequestError::Unavailable("the node has stopped".to_owned())
}

impl RegisteredFile {
    pub(crate) fn new(data_dir: &Path) -> Self {
        RegisteredFile(data_dir.join(REGISTERED_SERVICES_FILE))
    }

    pub(crate) fn content(&self) -> Option<FileContent> {
        let bytes = atomic_file::read(&self.0).transpose()?;
        Some(bytes.map_or_else(FileContent::from, FileContent::Bytes))
    }

    pub(super) fn bytes(&self) -> usize {
        fs::metadata(&self.0).map_or(0, |metadata| metadata.len() as usize)
    }

    /// Reads the file again if it has errors, because a person may have corrected or removed it.
    pub(crate) async fn read_again(&self, watch: &mut FolderWatch) {
        let file = self.clone();
        let read = move |host: &mut MergedHost| match host.is_invalid(&file.0) {
            true => ((), host.set_file(&file.0, file.content().as_ref())),
            false => ((), FolderUpdate::default()),
        };
        watch.call(read).await;
    }

    pub(super) fn tables(&self) -> Result<ServiceTables, ServiceRequestError> {
        let unusable = |error: &dyn std::fmt::Display| {
            Conflict(format!(
                "cannot read the registered services in {}: {error}; correct the file, or move it aside",
                self.0.display()
            ))
        };
        match fs::read_to_string(&self.0) {
            Ok(text) => toml::from_str(&text).map_err(|error| unusable(&error.message())),
            Err(error) if error.kind() == io::ErrorKind::NotFound => Ok(ServiceTables::default()),
            Err(error) => Err(unusable(&error)),
        }
    }

    /// The location of a service in another host file: `file:line`.
    pub(super) async fn other_location(
        &self,
        service: ServiceKey,
        watch: &mut FolderWatch,
    ) -> Result<Option<String>, ServiceRequestError> {
        let path = self.0.clone();
        watch
            .call(move |host| (host.location_of(&service, &path), FolderUpdate::default()))
            .await
            .ok_or_else(stopped)
    }

    /// The host with these tables. `None` if they correct some errors of the host files, but not
    /// all.
    ///
    /// # Errors
    /// The change would not be published, because the host files have errors.
    pub(super) async fn try_out(
        &self,
        tables: &ServiceTables,
        watch: &mut FolderWatch,
    ) -> Result<Option<HostDefinition>, ServiceRequestError> {
        let path = self.0.clone();
        let content = tables.to_bytes()?.map(FileContent::Bytes);
        let merge = move |host: &mut MergedHost| match host.merge_with(&path, content.as_ref()) {
            Ok(merged) => Ok(Some(merged)),
            Err(errors) if errors.len() < host.errors().len() => Ok(None),
            Err(errors) => {
                if host.errors().is_empty()
                    && let Some(error) = errors.iter().find(|error| is_about_limit(error))
                {
                    return Err(exceeds_limit(&error.problem));
                }
                let errors: Vec<String> = errors
                    .iter()
                    .take(QUOTED_ERRORS)
                    .map(ToString::to_string)
                    .collect();
                Err(Conflict(format!(
                    "nothing was changed, because the host files have errors: {}",
                    errors.join(". ")
                )))
            }
        };
        watch
            .call(move |host| (merge(host), FolderUpdate::default()))
            .await
            .ok_or_else(stopped)?
    }

    /// Writes the file, and merges it with the other host files.
    pub(super) async fn store(
        &self,
        tables: &ServiceTables,
        watch: &mut FolderWatch,
    ) -> Result<(), ServiceRequestError> {
        let path = self.0.clone();
        let bytes = tables.to_bytes()?;
        write(path.clone(), bytes.clone()).await?;
        watch
            .call(move |host| {
                (
                    (),
                    host.set_file(&path, bytes.map(FileContent::Bytes).as_ref()),
                )
            })
            .await
            .ok_or_else(stopped)
    }
}

fn is_about_limit(error: &HostFileError) -> bool {
    matches!(
        error.problem,
        FileProblem::TooManyInHost { .. } | FileProblem::SectionTooLarge { .. }
    )
}

pub(super) fn exceeds_limit(reason: impl std::fmt::Display) -> ServiceRequestError {
    Conflict(format!(
        "nothing was changed, because this host would exceed a limit: {reason}"
    ))
}
