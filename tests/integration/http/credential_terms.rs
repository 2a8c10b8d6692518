//! The terms of credentials in the cluster state, and in the checks of regions.

use std::time::Duration;

use hivemind_core::cluster_state::ClusterState;
use hivemind_core::time::Timestamp;
use hivemind_core::wire::access::{Label, Right};
use hivemind_core::wire::codec;
use hivemind_core::wire::control_operation::ControlOperation;
use hivemind_core::wire::grants::Grants;
use hivemind_node::NewCredential;
use hivemind_records::access::AccessRules;
use hivemind_test_support::cluster::{Cluster, loopback};
use hivemind_test_support::wait::within;

#[tokio::test]
async fn a_region_ends_secrets_by_its_own_clock_and_never_admits_monitoring() {
    let cluster = Cluster::bootstrap(loopback()).await;
    let node = cluster.voter.handle();
    let label = Label::new("shop").unwrap();
    let old = node
        .issue_credential(
            label.clone(),
            None,
            Grants::everything(),
            Some(Duration::from_hours(2)),
            None,
        )
        .await
        .unwrap();
    let new = node
        .rotate_credential(old.id, Duration::from_hours(1))
        .await
        .unwrap();
    let monitoring = node
        .create_monitoring_credential(label, None)
        .await
        .unwrap();
    node.propose(ControlOperation::SwitchGrants { are_on: false })
        .await;
    let view = within(
        "grants are off",
        node.wait_for_view(|view| !view.cluster_state.are_grants_on()),
    )
    .await
    .unwrap();

    let mut bytes = Vec::new();
    let mut cursor = Some(Default::default());
    while let Some(at) = cursor {
        cursor = view.cluster_state.encode_chunk(at, 1, &mut bytes);
    }
    assert_eq!(bytes, codec::encode(&view.cluster_state));
    let state = codec::decode::<ClusterState, { 1 << 20 }>(&bytes).unwrap();
    assert_eq!(state, view.cluster_state);

    let terms = state.credential_table().get(old.id).unwrap().terms;
    let overlap_end = terms.former_secrets[0].overlap.end;
    let mut rules = AccessRules::of(&state).for_region("global");
    for (time, expected) in [
        (Timestamp(overlap_end.0 - 1), [true, true, false]),
        (overlap_end, [false, true, false]),
        (terms.lifetime.unwrap().end, [false; 3]),
    ] {
        rules.set_time(time);
        let may_read = |one: &NewCredential| {
            rules
                .access(view.node, Some(&one.secret.line().into()))
                .unwrap()
                .check(Right::Read, "kv")
                .is_ok()
        };
        assert_eq!([&old, &new, &monitoring].map(may_read), expected);
    }
}

#[tokio::test]
async fn the_log_ends_secrets_for_every_clock_and_keeps_the_last_expired_credentials() {
    let cluster = Cluster::bootstrap(loopback()).await;
    let node = cluster.voter.handle();
    let label = Label::new("job").unwrap();
    let moment = Duration::from_millis(1);
    let old = node
        .create_credential(label.clone(), None, Grants::everything())
        .await
        .unwrap();
    node.rotate_credential(old.id, moment).await.unwrap();
    for _ in 0..102 {
        node.create_monitoring_credential(label.clone(), Some(moment))
            .await
            .unwrap();
    }
    node.read().await.unwrap();
    let hash = hivemind_node::CredentialSecret::hash_of(old.secret.line());
    let ended = node.wait_for_view(|view| {
        view.cluster_state.credentials().len() == 1
            && view.cluster_state.credential_of(&hash).is_none()
    });
    let view = within("the leader has ended them", ended).await.unwrap();
    assert_eq!(
        view.cluster_state
            .credential_table()
            .iter()
            .filter(|known| !known.is_active)
            .count(),
        100
    );
}
