//! Recognizes the runs that reboot their targets, and the turns that outlast their process.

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

/// Whether an order that an executor starts continues the turn of a former process, in a rollout or
/// a reboot. The saved turn decides what remains of it.
pub fn is_continuation(order: &Order) -> bool {
    order.run.request.spec.rollout.is_some()
        && matches!(order.step, Step::Start { token: 0 } | Step::Stop { .. })
}
