//! What happens if a node asks for a name that is in use.

use hivemind_core::machine::HaltReason;
use hivemind_core::wire::command::Refusal;

use super::{host, start_healthy_cluster, subscriber, version};
use crate::{ClusterHarness, name};

/// The new node stops and reports why. The cluster does not change.
pub fn a_name_that_is_in_use_by_another_key_is_refused<S: ClusterHarness>(
    options: S::Options,
) -> S {
    let mut cluster: S = start_healthy_cluster(options, vec![subscriber("dns1"), host("web1", 1)]);
    let before = cluster.views();
    let owner = before["web1"]
        .cluster_state
        .member_by_name(&name("web1"))
        .expect("it is a member")
        .key;
    let reason = cluster.add_impostor(host("web1", 7));
    assert_eq!(
        reason,
        HaltReason::Refused(Refusal::NameInUse {
            name: name("web1"),
            owner
        })
    );
    let after = cluster.read("dns1");
    assert_eq!(
        after,
        before["dns1"].cluster_state.position(),
        "nothing was committed"
    );
    for (node, view) in cluster.views() {
        assert_eq!(
            view.cluster_state.position(),
            after,
            "{node} has seen no new event"
        );
        let seq = version(&view, "web1");
        assert!(
            seq.is_none() || seq == version(&before["dns1"], "web1"),
            "{node} has the owner's config or none: {seq:?}"
        );
    }
    cluster
}
