//! What still works without a quorum.

use hivemind_core::machine::Phase;
use hivemind_core::wire::command::{Outcome, Refusal};
use hivemind_core::wire::control_operation::ControlOperation;
use hivemind_core::wire::event::LeaveReason;
use hivemind_sim::roles;

use super::{all_know, has_version, host, start_healthy_cluster, subscriber, version};
use crate::{ClusterHarness, timeouts};

/// All nodes report the loss in time. Configs still spread and views stay, but joins and leaves
/// wait. Everything recovers when the quorum is back.
pub fn without_a_quorum_configs_still_spread_but_membership_is_frozen<S: ClusterHarness>(
    options: S::Options,
) -> S {
    let mut cluster: S = start_healthy_cluster(
        options,
        vec![subscriber("dns1"), host("web1", 1), host("web2", 2)],
    );
    let degraded = timeouts::degraded(cluster.settings());
    let join = timeouts::join(cluster.settings());
    let before = cluster.view("dns1");
    cluster.isolate(&["voter2", "voter3"]);
    cluster.wait_until(
        "all nodes report that they are degraded",
        degraded,
        |views| views.len() == 6 && views.values().all(|view| view.condition.degraded),
    );

    cluster.add_node(host("web3", 3));
    let seq = cluster.publish("web1", roles::host_sections(1, 1));
    cluster.wait_until("configs still spread", join, |views| {
        has_version(views, "dns1", "web1", seq)
    });
    let leave = ControlOperation::Leave {
        node: before.node,
        reason: LeaveReason::Requested,
    };
    let outcome = cluster.propose("dns1", leave);
    assert!(
        matches!(
            outcome,
            Outcome::Refused(Refusal::Degraded) | Outcome::OutcomeUnknown
        ),
        "{outcome:?}"
    );
    let during = cluster.view("dns1");
    assert_eq!(
        during.cluster_state.position(),
        before.cluster_state.position(),
        "no membership changed"
    );
    assert_eq!(version(&during, "web2"), version(&before, "web2"));
    assert_eq!(
        cluster.status("web3").map(|status| status.phase),
        Some(Phase::Joining),
        "its join waits"
    );

    cluster.heal();
    let healed = join + timeouts::election(cluster.settings()) * 2;
    cluster.wait_until(
        "the quorum is back, and the join is committed",
        healed,
        |views| all_know(views, 7, 7) && views.values().all(|view| !view.condition.degraded),
    );
    for (name, id) in &during
        .cluster_state
        .members()
        .iter()
        .map(|(_, member)| (member.name.clone(), member.node))
        .collect::<Vec<_>>()
    {
        assert_eq!(cluster.id(name.as_str()), *id, "{name} keeps its id");
    }
    cluster
}
