//! The first synchronization of a subscriber.

use super::*;
use crate::fixture::{cluster, joined};
use crate::protocol::frame::Channel;

#[test]
fn the_first_subscriber_is_complete_when_every_host_has_answered() {
    let cluster_state = cluster(4, 5);
    let mut configs = Configs::new(None, Seq(0), 8);
    let mut context = TestContext::new(5);
    configs.start_membership(&cluster_context(&cluster_state), &mut context.ctx());
    let asked: Vec<_> = context
        .take_transmits()
        .into_iter()
        .filter(|out| {
            matches!(
                out.message,
                NodeMessage::Configs(ConfigsMessage::Fetch { .. })
            )
        })
        .collect();
    assert_eq!(asked.len(), 4);
    assert!(asked.iter().all(|out| out.channel == Channel::Ordered));
    for host in 1..=4 {
        let configs_of = if host == 2 {
            vec![]
        } else {
            vec![config(host, 1, b"x")]
        };
        let missing = if host == 2 { vec![id(2)] } else { vec![] };
        configs.handle_message(
            id(host),
            ConfigsMessage::Batch {
                configs: configs_of,
                missing,
            },
            &cluster_context(&cluster_state),
            &mut context.ctx(),
        );
    }
    let outputs: Vec<Output> = std::iter::from_fn(|| configs.poll_output()).collect();
    assert_eq!(
        outputs.last(),
        Some(&Output::InitialSync { complete: true })
    );
    assert_eq!(configs.by_member().len(), 3);
}

#[test]
fn a_later_subscriber_only_asks_a_complete_peer() {
    let cluster_state = cluster(3, 5);
    let mut old = Configs::new(None, Seq(0), 8);
    let mut old_context = TestContext::new(4);
    old.start_membership(&cluster_context(&cluster_state), &mut old_context.ctx());
    old.anti_entropy.forget(id(5));
    old.initial_sync = InitialSync::Complete;
    for host in 1..=3 {
        assert!(
            old.insert(
                config(host, 7, b"x"),
                None,
                &cluster_context(&cluster_state),
                &mut old_context.ctx()
            )
            .is_ok()
        );
    }
    old_context.take_transmits();
    let mut new = Configs::new(None, Seq(0), 8);
    let mut new_context = TestContext::new(5);
    old_context.settings.configs.batch_bytes = 150;
    new.start_membership(&cluster_context(&cluster_state), &mut new_context.ctx());
    for _ in 0..8 {
        for out in new_context.take_transmits() {
            let NodeMessage::Configs(message) = out.message else {
                panic!("only messages about configs are sent")
            };
            assert_eq!(out.to, Recipient::Node(id(4)));
            old.handle_message(
                id(5),
                message,
                &cluster_context(&cluster_state),
                &mut old_context.ctx(),
            );
        }
        for out in old_context.take_transmits() {
            let NodeMessage::Configs(message) = out.message else {
                panic!("only messages about configs are sent")
            };
            new.handle_message(
                id(4),
                message,
                &cluster_context(&cluster_state),
                &mut new_context.ctx(),
            );
        }
    }
    assert_eq!(new.initial_sync, InitialSync::Complete);
    assert_eq!(new.by_member(), old.by_member());
}

#[test]
fn a_config_that_came_before_the_join_of_its_host_becomes_current_with_the_join() {
    let mut cluster_state = cluster(3, 5);
    let mut configs = Configs::new(None, Seq(0), 8);
    let mut context = TestContext::new(4);
    assert!(
        configs
            .insert(
                config(9, 1, b"early"),
                Some(id(5)),
                &cluster_context(&cluster_state),
                &mut context.ctx()
            )
            .is_ok()
    );
    let event = joined(9, false, 5);
    cluster_state
        .apply(&hivemind_types::wire::event::LogEvent::new(
            cluster_state.position().index.next(),
            Default::default(),
            &event,
        ))
        .expect("a valid event");
    configs.handle_event(&event, &cluster_context(&cluster_state), &mut context.ctx());
    assert_eq!(
        configs.poll_output(),
        Some(Output::ConfigChanged { member: id(9) })
    );
    assert!(configs.by_member().contains_key(&id(9)));
}

#[test]
fn forged_configs_do_not_complete_the_synchronization() {
    let cluster_state = cluster(4, 5);
    let mut configs = Configs::new(None, Seq(0), 8);
    let mut context = TestContext::new(5);
    configs.start_membership(&cluster_context(&cluster_state), &mut context.ctx());
    let forged = (1..=4).map(|host| {
        let genuine = config(host, 1, b"x");
        HeldConfig {
            config: SignedConfig::new(genuine.config.config, &FakeKeys::of(2)),
            ..genuine
        }
    });
    let forged: Vec<HeldConfig> = forged.filter(|forged| forged.member != id(2)).collect();
    configs.handle_message(
        id(2),
        ConfigsMessage::Batch {
            configs: forged,
            missing: vec![id(2)],
        },
        &cluster_context(&cluster_state),
        &mut context.ctx(),
    );
    let outputs: Vec<Output> = std::iter::from_fn(|| configs.poll_output()).collect();
    assert!(
        !outputs.contains(&Output::InitialSync { complete: true }),
        "{outputs:?}"
    );
    for host in [1, 3, 4] {
        let answer = ConfigsMessage::Batch {
            configs: vec![config(host, 1, b"x")],
            missing: vec![],
        };
        configs.handle_message(
            id(host),
            answer,
            &cluster_context(&cluster_state),
            &mut context.ctx(),
        );
    }
    assert_eq!(
        std::iter::from_fn(|| configs.poll_output()).last(),
        Some(Output::InitialSync { complete: true })
    );
}

#[test]
fn configs_that_were_not_requested_are_ignored() {
    let cluster_state = cluster(4, 5);
    let mut configs = Configs::new(None, Seq(0), 8);
    let mut context = TestContext::new(5);
    configs.start_membership(&cluster_context(&cluster_state), &mut context.ctx());
    // Node 2 was only asked for its own config.
    let batch = [3, 2, 4].map(|host| config(host, 1, b"x")).to_vec();
    let message = ConfigsMessage::Batch {
        configs: batch,
        missing: vec![],
    };
    configs.handle_message(
        id(2),
        message,
        &cluster_context(&cluster_state),
        &mut context.ctx(),
    );
    assert_eq!(
        configs.by_member().keys().copied().collect::<Vec<_>>(),
        [id(2)]
    );
    context.take_transmits();
    // A request to node 4 for each entry would let node 3 cause a flood.
    let message = ConfigsMessage::Batch {
        configs: vec![config(3, 1, b"x")],
        missing: vec![id(4); 1000],
    };
    configs.handle_message(
        id(3),
        message,
        &cluster_context(&cluster_state),
        &mut context.ctx(),
    );
    assert_eq!(configs.by_member().len(), 2);
    assert!(context.take_transmits().len() < 10);
}

#[test]
fn without_data_and_without_an_answer_a_subscriber_never_claims_to_know_all_hosts() {
    let cluster_state = cluster(4, 5);
    for has_cache in [false, true] {
        let mut configs = Configs::new(None, Seq(0), 8);
        let mut context = TestContext::new(5);
        if has_cache {
            configs.restore(config(2, 1, b"x"), &cluster_state, &context.ctx());
        }
        configs.start_membership(&cluster_context(&cluster_state), &mut context.ctx());
        for _ in 0..20 {
            configs.continue_initial_sync(&cluster_context(&cluster_state), &mut context.ctx());
        }
        assert_eq!(configs.initial_sync.is_complete(), has_cache);
        for host in 1..=4 {
            let answer = ConfigsMessage::Batch {
                configs: vec![],
                missing: vec![id(host)],
            };
            configs.handle_message(
                id(host),
                answer,
                &cluster_context(&cluster_state),
                &mut context.ctx(),
            );
        }
        assert!(
            configs.initial_sync.is_complete(),
            "the hosts have answered"
        );
    }
}
