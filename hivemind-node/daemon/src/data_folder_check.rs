//! Notices if files of the data folder disappear while the daemon runs. It would go on with its open files, and lose them at its next start.

use std::collections::BTreeSet;
use std::fs;
use std::path::{Path, PathBuf};
use std::time::Duration;

use hivemind_core::problem::ProblemKind;
use hivemind_runtime::NodeHandle;
use tokio::task::spawn_blocking;
use tokio::time::sleep;

const INTERVAL: Duration = Duration::from_secs(5);
/// What the node never removes, and cannot write again while it runs. `*` stands for any name.
const NEEDED: [&str; 8] = ["format", "identity", "certificate.pem", "lock", "raft/*.raftlog", "snapshots", "groups/raft/*.raftlog", CA_KEY];
/// Only voters keep it. They get it from each other.
const CA_KEY: &str = "ca/ca.key";

fn exists(folder: &Path, pattern: &str) -> bool {
    let Some((inner, ending)) = pattern.split_once('*') else { return folder.join(pattern).try_exists().unwrap_or(true) };
    match fs::read_dir(folder.join(inner)) {
        Ok(entries) => entries.flatten().any(|entry| entry.file_name().to_string_lossy().ends_with(ending)),
        Err(error) => error.kind() != std::io::ErrorKind::NotFound,
    }
}

/// Shows it as a problem while something is missing that was there before. Never returns.
pub(super) async fn run(folder: PathBuf, node: &NodeHandle) {
    let mut seen = BTreeSet::new();
    loop {
        let path = folder.clone();
        let look = move || NEEDED.into_iter().filter(|pattern| exists(&path, pattern)).collect::<BTreeSet<_>>();
        if let Ok(present) = spawn_blocking(look).await {
            seen.extend(&present);
            match node
                .view()
                .map(|view| (view.cluster_state.raft_members().contains_key(&view.node), view.cluster_state.raft_members().len()))
            {
                Some((true, 1)) => seen.extend([CA_KEY]),
                Some((true, _)) => {}
                Some((false, _)) | None => seen.retain(|name| *name != CA_KEY),
            }
            let missing: Vec<&str> = seen.difference(&present).copied().collect();
            let problem = (!missing.is_empty()).then(|| {
                format!(
                    "the data folder {} has lost {}; if you have moved that, move it back. Otherwise, save the cluster \
                     with `hivemind backup --with-ca-key FILE` on a voter before this daemon stops",
                    folder.display(),
                    missing.join(", ")
                )
            });
            node.set_problems_of("data folder", ProblemKind::Storage, problem);
        }
        sleep(INTERVAL).await;
    }
}
