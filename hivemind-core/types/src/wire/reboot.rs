//! Recognizes the runs that reboot their targets.

use super::run::{RunSpec, SHELL_COMMAND};
use super::run_order::{Order, Step};

/// Whether a run reboots its targets.
pub fn is_reboot(spec: &RunSpec) -> bool {
    spec.rollout.as_ref().is_some_and(|rollout| rollout.reboots)
}

/// Whether a run is a reboot without a command.
pub fn is_bare_reboot(spec: &RunSpec) -> bool {
    is_reboot(spec) && spec.method.as_str() == SHELL_COMMAND && spec.arguments.is_empty()
}

/// Whether an order that an executor starts is the part of a reboot after the boot. That part
/// neither runs the command nor reboots.
pub fn is_after_reboot(order: &Order) -> bool {
    is_reboot(&order.run.request.spec) && order.step == Step::Start { token: 0 }
}
