//! After a reboot, ends the sessions of this host in the regions of its site.
//!
//! These regions work while the site is partitioned, so they cannot wait for the report to the
//! cluster. They ignore it when it arrives.

use std::collections::{BTreeMap, BTreeSet};
use std::path::{Path, PathBuf};
use std::time::Duration;
use std::{fs, io};

use hivemind_client::Consistency;
use hivemind_client::internal::{KeyClient, Requests as _, requests};
use hivemind_core::view::View;
use tokio::task::spawn_blocking;
use tokio::time::sleep;

use crate::NodeHandle;

/// The file in the data directory with the last boot that each region knows. A line has its name,
/// and 16 hexadecimal digits.
const FILE: &str = "region-boots-1";
const RETRY_INTERVAL: Duration = Duration::from_millis(500);

type Boots = BTreeMap<String, u64>;

/// Follows the regions of the site until the node stops.
pub(super) async fn end_sessions_of_former_boots(node: &NodeHandle, folder: Option<PathBuf>) {
    let path = node.boot().and(folder).map(|folder| folder.join(FILE));
    let current = node.boot().unwrap_or_default();
    let mut saved = path.as_deref().map(load).unwrap_or_default();
    let mut settled = None;
    while let Some(view) = node
        .wait_for_view(|view| Some(local_regions(view)) != settled)
        .await
        && node.is_running()
    {
        let mut boots = Boots::new();
        for region in local_regions(&view) {
            let known = saved.get(&region).copied().unwrap_or(current);
            let is_settled = known == current || Box::pin(end_own_sessions(node, &region)).await;
            boots.insert(region, if is_settled { current } else { known });
        }
        // New sessions wait for this, so that a restart of the daemon does not end them.
        if boots != saved
            && let Some(path) = path.clone()
            && let Err(error) = save(path, &boots).await
        {
            tracing::warn!("cannot save the boot id: {error}");
        }
        saved = boots;
        let names: BTreeSet<String> = saved
            .iter()
            .filter(|(_, boot)| **boot == current)
            .map(|(name, _)| name.clone())
            .collect();
        node.regions_knowing_boot.send_replace(names.clone());
        if names.len() < saved.len() {
            sleep(RETRY_INTERVAL).await;
        }
        settled = Some(names);
    }
}

fn local_regions(view: &View) -> BTreeSet<String> {
    view.cluster_state
        .local_regions(view.node)
        .map(|region| region.name.to_string())
        .collect()
}

/// A missing or damaged line proves no reboot, so it ends nothing.
fn load(path: &Path) -> Boots {
    let parse = |line: &str| {
        let (region, boot) = line.split_once(' ').filter(|(_, boot)| boot.len() == 16)?;
        Some((region.to_owned(), u64::from_str_radix(boot, 16).ok()?))
    };
    fs::read_to_string(path)
        .unwrap_or_default()
        .lines()
        .filter_map(parse)
        .collect()
}

async fn save(path: PathBuf, boots: &Boots) -> io::Result<()> {
    let lines: Vec<String> = boots
        .iter()
        .map(|(region, boot)| format!("{region} {boot:016x}\n"))
        .collect();
    spawn_blocking(move || hivemind_base::atomic_file::replace(&path, lines.concat().as_bytes()))
        .await?
}

/// Returns false if it must be retried.
async fn end_own_sessions(node: &NodeHandle, region: &str) -> bool {
    let keys = KeyClient {
        node,
        region: node.region(region),
    };
    while let Ok(ids) = keys
        .read(requests::OwnSessions {}, Consistency::Latest)
        .await
    {
        if ids.is_empty() {
            return true;
        }
        for id in ids {
            if keys.end_session(id).await.is_err() {
                return false;
            }
        }
    }
    false
}
