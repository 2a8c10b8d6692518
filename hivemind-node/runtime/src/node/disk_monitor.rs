//! Watches the disk with the data directory: tells the regions their free space, and reports what
//! an operator must repair.

use std::path::PathBuf;
use std::sync::{Arc, OnceLock};
use std::time::Duration;

use hivemind_core::problem::ProblemKind;
use hivemind_core::storage::{DISK_RESERVE, Files as _};
use hivemind_storage::{RecordFiles, Space, damaged_files_problem, keep_start_reserve};
use tokio::time::sleep;

use crate::NodeHandle;
use crate::measurements::{DiskSpace, SLOW_SYNC};

/// The time between two looks at the disk.
const INTERVAL: Duration = Duration::from_secs(5);

pub(super) struct DiskMonitor {
    pub(super) node: NodeHandle,
    pub(super) folder: PathBuf,
    pub(super) cache_failure: Arc<OnceLock<String>>,
    pub(super) record_files: RecordFiles,
}

impl DiskMonitor {
    /// Runs until the node has stopped.
    pub(super) async fn run(&self) {
        loop {
            // The next round tries again. Until then, only a start on a full disk is at risk.
            let _ = keep_start_reserve(&self.folder, &self.node.disk_budget);
            if let Some(space) = self.node.disk_budget.space() {
                self.report_space(space);
            }
            self.report_failures();
            self.report_speed();
            if !self.record_files.all().is_empty() {
                log_transfers(&self.node).await;
            }
            sleep(INTERVAL).await;
        }
    }

    fn report_space(&self, space: Space) {
        self.node.measurements.set_disk(DiskSpace {
            free_bytes: space.free,
            size_bytes: space.size,
        });
        let floor = self.node.disk_budget.floor_of_keys(space);
        let free_space = space.free as i64 - (floor + DISK_RESERVE) as i64;
        // Without a minimum, small streams may use all of the disk.
        self.record_files.set_room(if floor == 0 {
            free_space.max(0)
        } else {
            free_space
        });
        let problem = (space.free < floor).then(|| {
            let host = self.node.status().machine.name;
            let state = if floor >> 20 == 0 {
                "is full".to_owned()
            } else {
                format!("has less than {} MiB free", floor >> 20)
            };
            format!(
                "the disk with {} on {host} {state}; free some space before the node must stop",
                self.folder.display()
            )
        });
        self.node.set_problem(ProblemKind::DiskFull, problem);
    }

    fn report_speed(&self) {
        let problem = self.node.measurements.is_disk_slow().then(|| {
            format!(
                "the disk with {} on {} is slow: each sync takes more than {} s, and writes wait for it; check its load and its I/O limits",
                self.folder.display(),
                self.node.status().machine.name,
                SLOW_SYNC.as_secs()
            )
        });
        self.node
            .set_problems_of("slow disk", ProblemKind::Storage, problem);
    }

    fn report_failures(&self) {
        let folder = self.folder.display();
        let of_cache = self
            .cache_failure
            .get()
            .map(|error| format!("cannot write the cache in {folder}: {error}. The node would start without its last view; repair that, and restart the daemon"));
        self.node.set_problem(ProblemKind::Storage, of_cache);
        self.node.set_problems_of(
            "damaged files",
            ProblemKind::Storage,
            damaged_files_problem(&self.folder),
        );
    }
}

/// Logs the progress of each region that this node copies from its leader.
async fn log_transfers(node: &NodeHandle) {
    let transfers = node.query(|machine| {
        machine
            .groups()
            .filter_map(|status| Some((machine.region_transfer(status.group)?, status.name)))
            .collect::<Vec<_>>()
    });
    for ((arrived, all), name) in transfers.await.unwrap_or_default() {
        tracing::info!(
            "copying the region {name} from its leader: {} of {} MiB",
            arrived >> 20,
            all >> 20
        );
    }
}
