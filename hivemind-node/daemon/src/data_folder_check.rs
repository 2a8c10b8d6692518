//! Notices if files of the data folder disappear while the daemon runs. It would go on with its open files, and lose them at its next start.

use std::collections::BTreeSet;
use std::path::PathBuf;
use std::time::Duration;

use hivemind_core::problem::ProblemKind;
use hivemind_runtime::NodeHandle;
use tokio::task::spawn_blocking;
use tokio::time::sleep;

const INTERVAL: Duration = Duration::from_secs(5);
/// What the node never removes, and cannot write again while it runs.
const NEEDED: [&str; 6] = ["format", "identity", "certificate.pem", "raft", "snapshots", "groups"];

/// Shows it as a problem while something is missing that was there before. Never returns.
pub(super) async fn run(folder: PathBuf, node: &NodeHandle) {
    let mut seen = BTreeSet::new();
    loop {
        let path = folder.clone();
        let look = move || NEEDED.into_iter().filter(|name| path.join(name).try_exists().unwrap_or(true)).collect::<BTreeSet<_>>();
        if let Ok(present) = spawn_blocking(look).await {
            seen.extend(&present);
            let missing: Vec<&str> = seen.difference(&present).copied().collect();
            let problem = (!missing.is_empty()).then(|| {
                format!(
                    "the data folder {} has lost {} while the daemon runs; if you have moved that, move it back. Otherwise, save the cluster \
                     with `hivemind backup FILE` on a voter before this daemon stops",
                    folder.display(),
                    missing.join(", ")
                )
            });
            node.set_problems_of("data folder", ProblemKind::Storage, problem);
        }
        sleep(INTERVAL).await;
    }
}
