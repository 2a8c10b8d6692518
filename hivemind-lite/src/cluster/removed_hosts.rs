//! Forgets the hosts that are down because their host files are gone.
//!
//! Usually such a host leaves. It cannot if its file was removed between two runs, or while the
//! cluster had no quorum.

use std::convert::Infallible;
use std::time::Duration;

use hivemind_core::ids::NodeName;
use hivemind_core::wire::control_operation::ControlOperation;
use hivemind_core::wire::event::LeaveReason;
use tokio::time::sleep;

use super::Cluster;
use crate::args::voter_name;
use crate::display::NodeState;

const INTERVAL: Duration = Duration::from_secs(1);

impl Cluster {
    /// Runs until it is dropped. Call it after the first hosts were started.
    pub(crate) async fn forget_removed_hosts(&self) -> Infallible {
        loop {
            sleep(INTERVAL).await;
            let Some(voter) = self
                .supervisor(&voter_name(1))
                .and_then(|voter| voter.state().handle)
            else {
                continue;
            };
            let Some(view) = voter.view().filter(|view| !view.condition.degraded) else {
                continue;
            };
            for (name, host) in view.cluster_state.absent_hosts() {
                if view.member_by_name(name).is_none() && self.is_removed(name) {
                    // If this fails, the next round finds the host again.
                    let _outcome = voter
                        .propose(ControlOperation::Leave {
                            node: host.member.node,
                            reason: LeaveReason::Requested,
                        })
                        .await;
                }
            }
        }
    }

    /// A host of another process has neither a supervisor nor a directory here.
    fn is_removed(&self, name: &NodeName) -> bool {
        match self.supervisor(name) {
            Some(supervisor) => supervisor.state().node_state == NodeState::Removed,
            None => self.shared.data_folder.node(name).exists(),
        }
    }
}
