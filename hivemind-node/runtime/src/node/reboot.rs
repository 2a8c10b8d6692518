//! Tells the cluster if the machine has rebooted since the node last ran. The applications that
//! held its sessions and bound entries are gone then.

use std::fs;
use std::path::{Path, PathBuf};
use std::time::Duration;

use hivemind_core::machine::Phase;
use hivemind_core::wire::command::{Outcome, Refusal};
use hivemind_core::wire::control_operation::ControlOperation;
use hivemind_core::wire::timing::Reboot;
use tokio::task::spawn_blocking;
use tokio::time::sleep;

use super::local_sessions::end_sessions_of_former_boots;
use crate::NodeHandle;

/// The file in the data directory with the last boot that the cluster knows: 16 hexadecimal digits.
const FILE: &str = "boot-1";
const RETRY_INTERVAL: Duration = Duration::from_millis(250);

/// A missing or damaged file proves no reboot, so it ends nothing.
fn saved_boot(path: &Path) -> Option<u64> {
    let text = fs::read_to_string(path)
        .ok()
        .filter(|text| text.trim().len() == 16)?;
    u64::from_str_radix(text.trim(), 16).ok()
}

/// Reports a reboot, if there was one, and then saves the current boot. Like each supervised task,
/// it returns when the node stops.
pub(super) async fn report_reboot(node: NodeHandle, folder: Option<PathBuf>) {
    tokio::join!(
        report_and_save(&node, folder.clone()),
        end_sessions_of_former_boots(&node, folder)
    );
    node.stopped().await;
}

async fn report_and_save(node: &NodeHandle, folder: Option<PathBuf>) {
    let Some((current, folder)) = node.boot().zip(folder) else {
        node.is_boot_reported.send_replace(true);
        return;
    };
    let path = folder.join(FILE);
    let saved = saved_boot(&path);
    if let Some(former) = saved.filter(|former| *former != current) {
        tokio::select! {
            () = propose_until_applied(node, Reboot::new(former, current)) => {}
            _ = node.stopped() => return,
        }
        if !node.is_running() {
            return;
        }
    }
    node.is_boot_reported.send_replace(true);
    if saved != Some(current) {
        let save = move || {
            hivemind_base::atomic_file::replace(&path, format!("{current:016x}\n").as_bytes())
        };
        if let Ok(Err(error)) = spawn_blocking(save).await {
            tracing::warn!("cannot save the boot id: {error}");
        }
    }
}

async fn propose_until_applied(node: &NodeHandle, reboot: Reboot) {
    while let Some(status) = node
        .wait_for_status(|status| status.machine.phase == Phase::Member)
        .await
    {
        match node
            .propose(ControlOperation::ReportReboot {
                node: status.machine.node,
                reboot,
            })
            .await
        {
            Outcome::Committed { position } => {
                // A session that is created with an older view would count as one of the former
                // boot.
                node.wait_for_view(|view| view.cluster_state.position().index >= position.index)
                    .await;
                return;
            }
            // A later report would end the sessions of this boot.
            Outcome::Refused(Refusal::FeatureDisabled { .. }) => return,
            Outcome::Refused(_) | Outcome::OutcomeUnknown => sleep(RETRY_INTERVAL).await,
        }
    }
}
