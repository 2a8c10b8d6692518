//! Guards a first node that has lost its data directory. Its own disk cannot tell that from the
//! first start, so only other hosts can.

use std::time::Duration;

use hivemind_core::problem::ProblemKind;
use hivemind_pki::CertificateAuthority;
use hivemind_transport::ConnectionRefusal;
use tokio::time::{sleep, timeout};

use super::error::NodeStartError;
use crate::NodeHandle;
use crate::rpc::member_checks::find_other_cluster;
use crate::seeds::{Seed, resolve_all};

/// At the first start of a cluster, no seed responds, so it takes this much longer.
const SEARCH_TIME: Duration = Duration::from_secs(1);
const CHECK_INTERVAL: Duration = Duration::from_secs(1);

/// Refuses to create the cluster of `authority` if a seed is a member of one already.
pub(super) async fn check_seeds(
    authority: &CertificateAuthority,
    seeds: &[Seed],
) -> Result<(), NodeStartError> {
    let search = async { find_other_cluster(authority, resolve_all(seeds).await).await };
    match timeout(SEARCH_TIME, search).await {
        Ok(Some(address)) => Err(NodeStartError::ClusterExists { address }),
        Ok(None) | Err(_) => Ok(()),
    }
}

/// Shows a problem if the hosts of another cluster connect while this node is alone in its own.
/// They are not authenticated, so that must not stop the node.
pub(super) async fn report_other_cluster(node: NodeHandle) {
    const PART: &str = "second cluster";
    while node.is_running()
        && node
            .view()
            .is_none_or(|view| view.cluster_state.member_ids().len() == 1)
    {
        if node
            .transport
            .stats()
            .refused
            .contains_key(&ConnectionRefusal::OtherCa)
        {
            let problem = "this host has created a cluster of its own, but hosts of another \
                           cluster connect to it. If it has lost its data directory, stop it, \
                           move the new directory aside, and start it with `Node::join` and a \
                           token of that cluster";
            node.set_problems_of(PART, ProblemKind::Settings, Some(problem.to_owned()));
        }
        sleep(CHECK_INTERVAL).await;
    }
    node.set_problems_of(PART, ProblemKind::Settings, None);
    // A supervised task that ends counts as failed.
    node.stopped().await;
}
