//! What the daemon does differently on an ephemeral host.

use hivemind_core::machine::HaltReason;
use hivemind_core::wire::command::Refusal;
use hivemind_runtime::StopReason;
use hivemind_runtime::enroll::is_ephemeral;

use crate::settings_file::NodeSettings;

/// Takes the votes out of the settings of an ephemeral host, because no operator can permit them.
/// Returns the problem, if there were any.
pub(super) fn remove_votes(settings: &mut NodeSettings) -> Option<String> {
    if !is_ephemeral(&settings.data_dir) || (!settings.voter && settings.regions.is_empty()) {
        return None;
    }
    settings.voter = false;
    settings.regions.clear();
    Some("an ephemeral host cannot vote, in the cluster or in a region; remove `voter` and `regions` from its settings, and restart it".into())
}

/// Whether the node has stopped because the cluster does not know it any more. An eviction has
/// another reason, and is final.
pub(super) fn is_forgotten(reason: &StopReason) -> bool {
    *reason == StopReason::Halted(HaltReason::Refused(Refusal::NotEnrolled))
}
