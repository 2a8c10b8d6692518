//! A host publishes its config, and offers it until enough nodes hold it.

use super::*;
use crate::context::Report;
use crate::fixture::cluster;

/// A host in a cluster with two subscribers and two other hosts.
fn host() -> (Configs, TestContext, ClusterState) {
    let cluster_state = cluster(3, 5);
    (
        Configs::new(None, Seq(0), 8),
        TestContext::new(2),
        cluster_state,
    )
}

fn section(body: &'static [u8]) -> Section {
    Section {
        kind: kind("host"),
        body: bytes::Bytes::from_static(body),
    }
}

/// Starts the membership of the host, and publishes a first config.
fn publish_first(configs: &mut Configs, cluster: &ClusterContext<'_>, context: &mut TestContext) {
    configs.start_membership(cluster, &mut context.ctx());
    configs.publish(&[section(b"a")], &mut context.ctx());
    assert!(configs.handle_persisted(Seq(1)));
    configs.activate_own_config(cluster, &mut context.ctx());
}

#[test]
fn a_version_is_on_disk_with_its_reserved_seqs_before_it_is_offered() {
    let (mut configs, mut context, cluster_state) = host();
    configs.start_membership(&cluster_context(&cluster_state), &mut context.ctx());
    assert_eq!(
        configs.publish(&[section(b"a")], &mut context.ctx()),
        PublishOutcome::Storing(Seq(1))
    );
    assert_eq!(offers(&mut context), vec![]);
    let outputs: Vec<Output> = std::iter::from_fn(|| configs.poll_output()).collect();
    assert!(
        matches!(
            &outputs[..],
            [Output::Persist {
                version: Seq(1),
                reserve: Some(Seq(257)),
                ..
            }]
        ),
        "{outputs:?}"
    );
    assert!(configs.handle_persisted(Seq(1)));
    configs.activate_own_config(&cluster_context(&cluster_state), &mut context.ctx());
    let mut offered = offers(&mut context);
    offered.sort();
    assert_eq!(
        offered,
        vec![id(1), id(3), id(4), id(5)],
        "two subscribers and two neighbors"
    );
    assert_eq!(
        configs.publish(&[section(b"a")], &mut context.ctx()),
        PublishOutcome::Unchanged(Seq(1))
    );
}

#[test]
fn after_a_restart_a_host_publishes_above_all_reserved_seqs() {
    let (mut configs, mut context, cluster_state) = host();
    configs.publish(&[section(b"a")], &mut context.ctx());
    let Some(Output::Persist {
        write: Write::OwnConfig(own),
        reserve: Some(reserved),
        ..
    }) = configs.poll_output()
    else {
        panic!("the version is written to disk")
    };
    let mut restarted = Configs::new(own, reserved, 8);
    restarted.start_membership(&cluster_context(&cluster_state), &mut context.ctx());
    assert_eq!(
        restarted.publish(&[section(b"b")], &mut context.ctx()),
        PublishOutcome::Storing(Seq(reserved.0 + 1))
    );
}

#[test]
fn a_host_that_sees_a_later_version_of_its_own_config_publishes_above_it() {
    let (mut configs, mut context, cluster_state) = host();
    publish_first(&mut configs, &cluster_context(&cluster_state), &mut context);
    let forgotten = config(2, 50, b"forgotten");
    let stored = ConfigsMessage::Stored {
        member: id(2),
        version: Some(forgotten.config.config.version()),
    };
    context.take_transmits();
    configs.handle_message(
        id(4),
        stored,
        &cluster_context(&cluster_state),
        &mut context.ctx(),
    );
    let sent = context.take_transmits();
    assert!(
        matches!(&sent[..], [out] if out.message == NodeMessage::Configs(ConfigsMessage::Fetch { nodes: vec![id(2)] })),
        "{sent:?}"
    );
    let answer = ConfigsMessage::Batch {
        configs: vec![forgotten],
        missing: vec![],
    };
    configs.handle_message(
        id(4),
        answer,
        &cluster_context(&cluster_state),
        &mut context.ctx(),
    );
    let persisted: Vec<Output> = std::iter::from_fn(|| configs.poll_output()).collect();
    assert!(
        matches!(
            persisted.last(),
            Some(Output::Persist {
                version: Seq(51),
                ..
            })
        ),
        "{persisted:?}"
    );
    assert!(context.out.reports.contains(&Report::SeqJumped));
}

#[test]
fn a_forged_version_does_not_raise_the_seq_of_a_host() {
    let (mut configs, mut context, cluster_state) = host();
    publish_first(&mut configs, &cluster_context(&cluster_state), &mut context);
    let mut forged = config(2, u64::MAX, b"forged");
    let stored = ConfigsMessage::Stored {
        member: id(2),
        version: Some(forged.config.config.version()),
    };
    configs.handle_message(
        id(4),
        stored,
        &cluster_context(&cluster_state),
        &mut context.ctx(),
    );
    forged.config = SignedConfig::new(forged.config.config, &FakeKeys::of(4));
    configs.handle_message(
        id(4),
        ConfigsMessage::Offer {
            entry: forged,
            root: NodeId::NONE,
        },
        &cluster_context(&cluster_state),
        &mut context.ctx(),
    );
    assert_eq!(configs.own_seq(), Seq(1));
    assert!(
        context
            .out
            .reports
            .iter()
            .all(|report| *report != Report::SeqJumped),
        "{:?}",
        context.out.reports
    );
}

#[test]
fn a_config_that_was_published_before_the_join_is_offered_until_others_hold_it() {
    let (mut configs, mut context, cluster_state) = host();
    configs.publish(&[section(b"x")], &mut context.ctx());
    configs.start_membership(&cluster_context(&cluster_state), &mut context.ctx());
    assert!(offers(&mut context).is_empty(), "it is not on disk yet");
    assert!(configs.handle_persisted(Seq(1)));
    configs.start_membership(&cluster_context(&cluster_state), &mut context.ctx());
    assert!(!offers(&mut context).is_empty());
    context.now.time = context.now.time + context.settings.configs.offer_retry;
    configs.handle_offer_timer(
        configs.offer_round,
        &cluster_context(&cluster_state),
        &mut context.ctx(),
    );
    assert!(
        !offers(&mut context).is_empty(),
        "no node has acknowledged it"
    );
}

#[test]
fn a_subscriber_that_does_not_answer_gets_another_offer() {
    let (mut configs, mut context, cluster_state) = host();
    publish_first(&mut configs, &cluster_context(&cluster_state), &mut context);
    let own = configs
        .by_member()
        .get(&id(2))
        .expect("it is published")
        .config
        .version();
    offers(&mut context);
    for node in [1, 3, 4] {
        configs.handle_message(
            id(node),
            ConfigsMessage::Stored {
                member: id(2),
                version: Some(own),
            },
            &cluster_context(&cluster_state),
            &mut context.ctx(),
        );
    }
    configs.handle_offer_timer(1, &cluster_context(&cluster_state), &mut context.ctx());
    assert_eq!(
        offers(&mut context),
        vec![],
        "the last offer has not expired"
    );
    context.now.time = context.now.time + context.settings.configs.offer_retry;
    configs.handle_offer_timer(1, &cluster_context(&cluster_state), &mut context.ctx());
    assert_eq!(offers(&mut context), vec![id(5)]);
}

#[test]
fn unreachable_subscribers_get_an_offer_when_they_return() {
    let (mut configs, mut context, cluster_state) = host();
    let cut_off = OrdSet::from_iter([id(1), id(3), id(4), id(5)]);
    let alone = ClusterContext {
        state: &cluster_state,
        unreachable: &cut_off,
    };
    publish_first(&mut configs, &alone, &mut context);
    for _ in 0..3 {
        configs.handle_offer_timer(1, &alone, &mut context.ctx());
        assert_eq!(offers(&mut context), vec![]);
    }
    let timed = std::iter::from_fn(|| {
        context
            .timers
            .take_due(hivemind_types::time::Time::from_origin(
                std::time::Duration::from_secs(60),
            ))
    });
    assert!(
        timed
            .filter(|timer| matches!(timer, Timer::Offer { .. }))
            .count()
            >= 4,
        "the timer continues"
    );
    configs.handle_offer_timer(1, &cluster_context(&cluster_state), &mut context.ctx());
    assert_eq!(offers(&mut context).len(), 4);
}
