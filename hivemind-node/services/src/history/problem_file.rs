//! Saves the problems that the timeline shows as open. So a restart neither repeats their beginning
//! nor loses their end.

use std::io;

use hivemind_core::Diagnosis;
use hivemind_runtime::{DiskUse, NodeHandle};
use tokio::task::spawn_blocking;

use crate::cache_file;

/// The name of the file in the data directory. The number is the version of its format.
const FILE: &str = "timeline-problems-1";

/// Empty if the file is missing or damaged. The problems that still last then begin again.
pub(crate) async fn load(node: &NodeHandle) -> Vec<Diagnosis> {
    let folder = node.data_folder();
    let read = spawn_blocking(move || cache_file::read_json::<Vec<Diagnosis>>(&folder?.join(FILE)));
    read.await.ok().flatten().unwrap_or_default()
}

pub(super) async fn save(node: &NodeHandle, problems: Vec<Diagnosis>) -> io::Result<()> {
    let Some(folder) = node.data_folder() else {
        return Ok(());
    };
    let budget = node.disk_budget();
    let write = move || -> io::Result<()> {
        let bytes = serde_json::to_vec(&problems)?;
        budget.check_growth(DiskUse::Timeline, 0, bytes.len() as u64)?;
        hivemind_base::atomic_file::replace(&folder.join(FILE), &bytes)
    };
    spawn_blocking(write).await?
}
