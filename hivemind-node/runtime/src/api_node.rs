//! Lets the API of a role use this node.

use std::sync::Arc;
use std::time::Duration;

use hivemind_client::RegionClient;
use hivemind_client::internal::{ApiNode, BoxFuture};
use hivemind_sections::ServiceRegistry;
use hivemind_types::ids::NodeId;
use hivemind_types::time::Timestamp;
use hivemind_types::view::View;
use hivemind_types::wire::access::CredentialId;
use hivemind_types::wire::command::Outcome;
use hivemind_types::wire::control_operation::ControlOperation;
use hivemind_types::wire::grants::{Grants, Right};
use tokio::time::timeout;

use crate::NodeHandle;

/// A new session waits this long for the report of a reboot.
const BOOT_REPORT_TIMEOUT: Duration = Duration::from_secs(5);

impl ApiNode for NodeHandle {
    fn view(&self) -> Option<Arc<View>> {
        self.view()
    }

    fn until_current(&self) -> BoxFuture<'_, bool> {
        Box::pin(async {
            self.wait_for_view(|view| view.condition == Default::default())
                .await
                .is_some()
        })
    }

    fn read_with_quorum(&self) -> BoxFuture<'_, bool> {
        Box::pin(async { self.read().await.is_ok() })
    }

    fn until_boot_reported<'a>(&'a self, region: &'a str) -> BoxFuture<'a, bool> {
        let is_local = self
            .view()
            .is_some_and(|view| view.cluster_state.local_region(region, view.node).is_some());
        let reported = async move {
            if is_local {
                let mut regions = self.regions_knowing_boot.subscribe();
                drop(regions.wait_for(|names| names.contains(region)).await);
            } else {
                let mut reported = self.is_boot_reported.subscribe();
                drop(reported.wait_for(|is_reported| *is_reported).await);
            }
        };
        Box::pin(async move { timeout(BOOT_REPORT_TIMEOUT, reported).await.is_ok() })
    }

    fn leader(&self) -> Option<NodeId> {
        self.status().machine.leader
    }

    fn leader_silence(&self) -> Duration {
        self.time_since_leader_contact()
            .unwrap_or_else(|| self.uptime())
    }

    fn wall_time(&self) -> Timestamp {
        self.wall_time()
    }

    fn right_of(&self, secret: &str) -> Option<(CredentialId, Option<Right>)> {
        self.right_of(secret)
    }

    fn registration_grants(&self, secret: &str) -> Option<Grants> {
        let view = self.view();
        let Some(credential) = view.as_ref().and_then(|view| {
            view.cluster_state
                .credentials()
                .get(&self.right_of(secret)?.0)
        }) else {
            return Some(Grants::default());
        };
        (credential.right != Some(Right::Admin)).then(|| credential.grants.clone())
    }

    fn services(&self) -> Option<Arc<ServiceRegistry>> {
        self.role_handle()
    }

    fn propose(&self, command: ControlOperation) -> BoxFuture<'_, Outcome> {
        Box::pin(self.propose(command))
    }

    fn region(&self, name: &str) -> RegionClient {
        self.region(name)
    }
}
