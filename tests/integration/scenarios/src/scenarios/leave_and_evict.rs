//! How nodes leave.

use hivemind_core::machine::HaltReason;
use hivemind_core::wire::command::Refusal;
use hivemind_core::wire::control_operation::ControlOperation;
use hivemind_core::wire::event::LeaveReason;

use super::{all_know, commit, host, start_healthy_cluster, subscriber, version};
use crate::{ClusterHarness, ViewsByName, timeouts};

fn is_removed(views: &ViewsByName) -> bool {
    all_know(views, 5, 5)
        && version(&views["dns1"], "web1").is_none()
        && version(&views["dns1"], "web2").is_some()
}

/// It stops, all nodes know it, and its config is removed.
pub fn a_node_that_leaves_is_removed_everywhere<S: ClusterHarness>(options: S::Options) -> S {
    let mut cluster: S = start_healthy_cluster(
        options,
        vec![subscriber("dns1"), host("web1", 1), host("web2", 2)],
    );
    let timeout = timeouts::join(cluster.settings());
    cluster.leave("web1");
    cluster.wait_until("all know that it was removed", timeout, is_removed);
    cluster
}

/// An operator removes it at another node. It learns of that, stops, and does not rejoin.
pub fn a_node_that_an_operator_removes_does_not_rejoin<S: ClusterHarness>(
    options: S::Options,
) -> S {
    let mut cluster: S = start_healthy_cluster(
        options,
        vec![subscriber("dns1"), host("web1", 1), host("web2", 2)],
    );
    let timeout = timeouts::join(cluster.settings());
    let node = cluster.id("web1");
    commit(
        &mut cluster,
        "voter1",
        ControlOperation::Leave {
            node,
            reason: LeaveReason::Requested,
        },
    );
    assert_eq!(cluster.wait_until_stopped("web1"), HaltReason::Left);
    cluster.wait_until("all know that it was removed", timeout, is_removed);
    cluster
}

/// Its key is revoked. It stops, and a restart does not bring it back.
pub fn an_evicted_node_cannot_rejoin<S: ClusterHarness>(options: S::Options) -> S {
    let mut cluster: S = start_healthy_cluster(
        options,
        vec![subscriber("dns1"), host("web1", 1), host("web2", 2)],
    );
    let timeout = timeouts::join(cluster.settings());
    let node = cluster.id("web1");
    commit(
        &mut cluster,
        "voter1",
        ControlOperation::Leave {
            node,
            reason: LeaveReason::Evicted,
        },
    );
    let reason = cluster.wait_until_stopped("web1");
    assert!(
        matches!(
            reason,
            HaltReason::Left | HaltReason::Refused(Refusal::Revoked)
        ),
        "{reason}"
    );
    cluster.wait_until("all know that it was removed", timeout, is_removed);
    let after = cluster.read("dns1");

    cluster.restart("web1");
    assert_eq!(
        cluster.wait_until_stopped("web1"),
        HaltReason::Refused(Refusal::Revoked)
    );
    assert_eq!(cluster.read("dns1"), after, "nothing was committed");
    cluster
}
