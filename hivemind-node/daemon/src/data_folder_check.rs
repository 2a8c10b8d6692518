//! Notices if files of the data directory disappear while the daemon runs. It would go on with its
//! open files, and lose them at its next start.

use std::collections::BTreeSet;
use std::fs;
use std::path::{Path, PathBuf};
use std::time::Duration;

use hivemind_core::ids::NodeId;
use hivemind_core::problem::ProblemKind;
use hivemind_core::view::View;
use hivemind_runtime::NodeHandle;
use tokio::task::spawn_blocking;
use tokio::time::sleep;

const INTERVAL: Duration = Duration::from_secs(5);
/// What the node cannot write again while it runs. `*` stands for any name.
const NEEDED: [&str; 8] = [
    "format",
    "identity",
    "certificate.pem",
    "lock",
    CONTROL_LOG,
    SNAPSHOTS,
    GROUP_LOG,
    CA_KEY,
];
const CONTROL_LOG: &str = "raft/*.raftlog";
const SNAPSHOTS: &str = "snapshots";
const GROUP_LOG: &str = "groups/raft/*.raftlog";
/// Only voters keep it. They get it from each other.
const CA_KEY: &str = "ca/ca.key";

fn exists(folder: &Path, pattern: &str) -> bool {
    let Some((inner, ending)) = pattern.split_once('*') else {
        return folder.join(pattern).try_exists().unwrap_or(true);
    };
    match fs::read_dir(folder.join(inner)) {
        Ok(entries) => entries
            .flatten()
            .any(|entry| entry.file_name().to_string_lossy().ends_with(ending)),
        Err(error) => error.kind() != std::io::ErrorKind::NotFound,
    }
}

/// Whether the member `id` needs a file now. A node that gives up its votes or its id removes their
/// files itself.
fn is_needed(pattern: &str, id: NodeId, view: Option<&View>) -> bool {
    match pattern {
        CONTROL_LOG | SNAPSHOTS | CA_KEY => {
            view.is_some_and(|view| view.cluster_state.raft_members().contains_key(&id))
        }
        GROUP_LOG => {
            is_needed(CONTROL_LOG, id, view)
                || view.is_some_and(|view| {
                    view.cluster_state
                        .regions()
                        .values()
                        .any(|region| region.has_member(id))
                })
        }
        _ => true,
    }
}

/// Shows it as a problem while something is missing that was there before. Never returns.
pub(super) async fn run(folder: PathBuf, node: &NodeHandle) {
    let mut seen = BTreeSet::new();
    let mut last_id = NodeId::NONE;
    loop {
        let path = folder.clone();
        let look = move || {
            NEEDED
                .into_iter()
                .filter(|pattern| exists(&path, pattern))
                .collect::<BTreeSet<_>>()
        };
        if let Ok(present) = spawn_blocking(look).await {
            let id = node.status().machine.node;
            let view = node.view();
            if id != last_id {
                seen.retain(|pattern: &&str| is_needed(pattern, id, None));
                last_id = id;
            }
            seen.extend(&present);
            if view
                .as_ref()
                .is_some_and(|view| view.cluster_state.raft_members().len() == 1)
            {
                seen.insert(CA_KEY);
            }
            // Without a view, the node does not know its votes yet.
            seen.retain(|pattern| {
                view.is_none() && *pattern != CA_KEY || is_needed(pattern, id, view.as_deref())
            });
            let missing: Vec<&str> = seen.difference(&present).copied().collect();
            let problem = (!missing.is_empty()).then(|| {
                format!(
                    "the data directory {} has lost {}; if you have moved that, move it back. \
                     Otherwise, save the cluster with `hivemind backup --with-ca-key FILE` on a \
                     voter before this daemon stops",
                    folder.display(),
                    missing.join(", ")
                )
            });
            node.set_problems_of("data folder", ProblemKind::Storage, problem);
        }
        sleep(INTERVAL).await;
    }
}
