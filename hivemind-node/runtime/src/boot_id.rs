//! Identifies the current boot of this machine.

use std::fs;

use hivemind_core::keys;

const KERNEL_FILE: &str = "/proc/sys/kernel/random/boot_id";

/// A hash of the boot id. `None` if the system does not show one.
pub(crate) fn current_boot() -> Option<u64> {
    let id = fs::read(KERNEL_FILE).unwrap_or_default();
    if id.is_empty() {
        tracing::warn!(
            "cannot detect reboots, because /proc/sys/kernel/random/boot_id is unreadable"
        );
        return None;
    }
    keys::hash(&[id.trim_ascii()])
        .0
        .first_chunk()
        .map(|bytes| u64::from_be_bytes(*bytes))
}
