//! The registrations that are confirmed, but not yet in the other files: one line of JSON for each.
//!
//! No other change is made while the file exists. So a start can add its lines again, also if the
//! other files have them already.

use std::error::Error;
use std::fs::File;
use std::io::{self, Write as _};
use std::os::unix::fs::OpenOptionsExt as _;
use std::path::{Path, PathBuf};

use hivemind_base::atomic_file;
use hivemind_sections::ServiceRequestError;
use hivemind_sections::catalog::CheckKey;
use serde::{Deserialize, Serialize};
use tokio::task::spawn_blocking;
use toml::Table;

use super::registrations::validate_check;
use super::store::{StoredReport, write};
use crate::file::ServiceDefinitions;

const JOURNAL_FILE: &str = "host-journal-1";

/// The new instances of one request.
#[derive(Serialize, Deserialize)]
pub(super) struct Addition {
    pub(super) with_id: ServiceDefinitions,
    pub(super) reports: Vec<(CheckKey, StoredReport)>,
    pub(super) without_id: Vec<Table>,
}

#[derive(Default)]
pub(super) struct Journal {
    path: PathBuf,
    may_exist: bool,
}

fn parse(bytes: &[u8]) -> Result<Vec<Addition>, Box<dyn Error>> {
    let mut additions = Vec::new();
    let mut lines = bytes.split_inclusive(|byte| *byte == b'\n').peekable();
    while let Some(line) = lines.next() {
        // A crash can cut the last line, or leave a hole in it. Its request has had no response.
        if lines.peek().is_none() && (!line.ends_with(b"\n") || line.contains(&0)) {
            break;
        }
        let addition: Addition = serde_json::from_slice(line)?;
        addition
            .with_id
            .checks
            .iter()
            .try_for_each(|(key, check)| validate_check(key, check))?;
        additions.push(addition);
    }
    Ok(additions)
}

impl Journal {
    /// The error is a problem for the operator.
    pub(super) fn open(folder: &Path) -> Result<(Journal, Vec<Addition>), String> {
        let path = folder.join(JOURNAL_FILE);
        let damage = |error: &dyn Error| {
            format!(
                "cannot read the services in {}: {error}; correct it or move it aside, and restart the daemon",
                path.display()
            )
        };
        let content = atomic_file::read(&path).map_err(|error| damage(&error))?;
        let may_exist = content.is_some();
        let additions = parse(&content.unwrap_or_default()).map_err(|error| damage(&*error))?;
        Ok((Journal { path, may_exist }, additions))
    }

    pub(super) fn may_exist(&self) -> bool {
        self.may_exist
    }

    /// The line is durable when this returns. After an error, the file must be removed before the
    /// next call.
    pub(super) async fn append(&mut self, addition: &Addition) -> io::Result<()> {
        let mut line = serde_json::to_vec(addition)?;
        line.push(b'\n');
        let is_new = !std::mem::replace(&mut self.may_exist, true);
        let path = self.path.clone();
        let append = move || -> io::Result<()> {
            let mut file = File::options()
                .append(true)
                .create_new(is_new)
                .mode(0o600)
                .open(&path)?;
            file.write_all(&line)?;
            file.sync_data()?;
            if is_new {
                atomic_file::sync_parent(&path)?;
            }
            Ok(())
        };
        spawn_blocking(append).await?
    }

    pub(super) async fn remove(&mut self) -> Result<(), ServiceRequestError> {
        write(self.path.clone(), None).await?;
        self.may_exist = false;
        Ok(())
    }
}
