//! Amazon DynamoDB, 19 and 20 October 2025: a stale DNS plan replaced a newer one ("Summary of the
//! Amazon DynamoDB Service Disruption in the Northern Virginia (US-EAST-1) Region",
//! aws.amazon.com/message/101925).
//!
//! A delayed process checked that its plan was newer than the current one, and wrote it much later,
//! over a newer plan. Another process then deleted old plans, and the current one was among them.
//! The endpoint had no addresses, and automation could not repair it.
//!
//! In hivemind, the version of a config is checked when it is stored (`configs/store.rs`). Age
//! never deletes a config: only a newer one from the same host replaces it, or the end of the
//! host's membership.

use hivemind_core::ids::NodeName;
use hivemind_core::message::ConfigsMessage;
use hivemind_core::{NodeFrame, NodeMessage};

use super::super::network::{CapturedFrame, Network};
use super::{cluster, seconds};

/// The configs that are sent while `action` runs.
fn sent_configs(net: &mut Network, action: impl FnOnce(&mut Network)) -> Vec<CapturedFrame> {
    net.captured = Some(Vec::new());
    action(net);
    let captured = net.captured.take().expect("it was set above");
    let has_config = |captured: &CapturedFrame| {
        let NodeFrame { message, .. } = captured.decoded();
        matches!(
            message,
            NodeMessage::Configs(ConfigsMessage::Offer { .. } | ConfigsMessage::Batch { .. })
        )
    };
    captured.into_iter().filter(has_config).collect()
}

#[test]
fn a_delayed_plan_never_overwrites_a_newer_one() {
    let mut net = cluster();
    // The second subscriber does not get the first plan.
    net.isolate("c2", true);
    let delayed = sent_configs(&mut net, |net| {
        net.publish("h1", 10, "old plan");
        net.run(seconds(1));
    });
    assert!(!delayed.is_empty());
    net.publish("h1", 11, "newer plan");
    net.run(seconds(1));
    net.isolate("c2", false);
    net.run_checked(seconds(10), |net| {
        assert_eq!(net.config_text("c1", "h1").as_deref(), Some("newer plan"))
    });
    assert_eq!(net.config_text("c2", "h1").as_deref(), Some("newer plan"));
    // Now the old plan arrives at all nodes, twice.
    for late in delayed.iter().chain(&delayed) {
        for to in ["c1", "c2", "h2"] {
            net.replay(&CapturedFrame {
                to: to.into(),
                ..late.clone()
            });
            assert_ne!(
                net.config_text(to, "h1").as_deref(),
                Some("old plan"),
                "{to}"
            );
        }
    }
    net.run_checked(seconds(10), |net| {
        assert!(
            ["c1", "c2"].iter().all(
                |subscriber| net.config_text(subscriber, "h1").as_deref() == Some("newer plan")
            )
        );
    });
}

#[test]
fn the_end_of_a_former_membership_does_not_delete_the_current_plan() {
    let mut net = cluster();
    let former = net.node("h1");
    let host = NodeName::new("h1").expect("a name");
    let delayed = sent_configs(&mut net, |net| {
        net.publish("h1", 10, "old plan");
        net.run(seconds(1));
    });
    // The cluster removes the isolated host, which then joins again, with a newer plan.
    net.captured = Some(Vec::new());
    net.isolate("h1", true);
    net.run(seconds(15));
    assert_eq!(net.config_text("c1", "h1"), None, "its membership ended");
    net.isolate("h1", false);
    net.run(seconds(10));
    net.publish("h1", 11, "newer plan");
    net.run(seconds(3));
    assert_ne!(net.node("h1"), former);
    let removal = net.captured.take().expect("it was set above");
    // All frames since then arrive once more, and also the old plan of the former membership.
    for late in removal
        .iter()
        .chain(&delayed)
        .filter(|late| late.to.starts_with('c'))
    {
        net.replay(late);
        let view = net.machine(&late.to).view().expect("a member has a view");
        assert!(
            view.config_of(&host)
                .is_some_and(|config| config.config.node != former),
            "{} lost the newer plan",
            late.to
        );
    }
    net.run_checked(seconds(10), |net| {
        assert!(
            ["c1", "c2"].iter().all(
                |subscriber| net.config_text(subscriber, "h1").as_deref() == Some("newer plan")
            )
        );
    });
    assert!(
        net.machine("c1").view().expect("a member").configs.len() == 2,
        "the config of the former membership is gone"
    );
}

#[test]
fn a_host_that_was_restored_from_a_backup_publishes_above_its_former_versions() {
    let mut net = cluster();
    let backup = net.disk("h1");
    for request in 10..20 {
        net.publish("h1", request, &format!("plan {request}"));
        net.run(seconds(1));
    }
    let newest = net.machine("h1").status().own_seq;
    net.kill("h1");
    net.replace_disk("h1", backup);
    net.restart("h1");
    net.run(seconds(10));
    net.publish("h1", 30, "after the backup");
    net.run(seconds(10));
    assert!(net.machine("h1").status().own_seq > newest);
    for subscriber in ["c1", "c2"] {
        assert_eq!(
            net.config_text(subscriber, "h1").as_deref(),
            Some("after the backup"),
            "{subscriber}"
        );
    }
}
