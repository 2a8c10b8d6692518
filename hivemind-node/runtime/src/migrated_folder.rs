//! Ends the upgrade from version 96024b3.

use std::path::PathBuf;

use hivemind_core::machine::Phase;
use hivemind_storage::migrate::{ORIGINAL, remove_folder};

use crate::NodeHandle;

/// Removes the original when the node hears the leader of the upgraded cluster. The original may
/// have the key of the CA.
pub(crate) async fn remove_original_when_running(handle: NodeHandle, folder: PathBuf) {
    let original = folder.join(ORIGINAL);
    if !original.exists() {
        return;
    }
    let has_leader = handle.wait_for_status(|status| {
        let machine = &status.machine;
        machine.phase == Phase::Member && !machine.condition.stale && !machine.condition.degraded
    });
    if has_leader.await.is_some()
        && let Ok(Err(error)) = tokio::task::spawn_blocking(move || remove_folder(&original)).await
    {
        tracing::warn!(folder = %folder.display(), %error, "cannot remove the data of the earlier version; the next start tries again");
    }
}
