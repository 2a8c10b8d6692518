//! What an executor sends to its node.

use std::collections::BTreeMap;

use hivemind_core::runs::OutputRequest;
use hivemind_core::wire::host_selector::MethodDescription;
use hivemind_core::wire::run::RunReport;
use hivemind_core::wire::run_order::OutputChunk;
use serde::{Deserialize, Serialize};

use crate::rollout_messages::{RolloutRequest, Scope};

#[derive(Debug, Serialize, Deserialize)]
pub(super) enum FromExecutor {
    Report(RunReport),
    Output(OutputRequest, Option<OutputChunk>),
    /// The methods, or why no command can run.
    Methods(Result<BTreeMap<String, MethodDescription>, String>),
    /// Never sent. It keeps the numbers of the other variants, like `Reboot`.
    Rollout(RolloutRequest),
    /// The end of the output of the run with this nonce. `None` if the host has none.
    OutputEnd(u128, Option<OutputChunk>),
    Reboot(RolloutRequest),
    /// A request of a rollout or a reboot.
    Turn {
        request: RolloutRequest,
        scope: Scope,
        reboots: bool,
    },
}
