//! The effect of an injected bug on the cluster state.

use super::ClusterState;

impl ClusterState {
    /// Forgets the restarts that members have announced.
    pub fn forget_restarts(&mut self) {
        self.restarting.clear();
    }
}
