//! quickwit-oss/chitchat and hashicorp/memberlist: removed members and their data come back.
//!
//! There, gossip also spreads the removal of a member, as a tombstone that expires after some
//! hours. A node that was disconnected for longer, or an old packet, brings the member back
//! (quickwit-oss/chitchat issues 63 and 110; hashicorp/serf recommends `force-leave -prune`).
//!
//! In hivemind, only the committed log decides about membership, and there are no tombstones. Ids
//! are never reused, so a message about a former member cannot be taken for one about a present
//! member.

use hivemind_core::machine::Phase;
use hivemind_core::wire::control_operation::ControlOperation;
use hivemind_core::wire::event::LeaveReason;

use super::super::network::{CapturedFrame, Network};
use super::{cluster, seconds};

/// For each running node: its position, the configs of the hosts, and the unreachable members; and
/// the members that it knows.
fn known(net: &Network) -> Vec<(String, Vec<String>)> {
    let known_to = |name: &String| {
        let view = net.machine(name).view().expect("a member has a view");
        let members = view
            .cluster_state
            .members()
            .values()
            .map(|member| format!("{}={}", member.node, member.name))
            .collect();
        let texts = ["h1", "h2"]
            .map(|host| net.config_text(name, host).unwrap_or_default())
            .join(", ");
        (
            format!(
                "{name}: {} {texts} {:?}",
                view.cluster_state.position(),
                view.unreachable
            ),
            members,
        )
    };
    net.nodes
        .iter()
        .filter(|(_, node)| node.machine.is_some())
        .map(|(name, _)| known_to(name))
        .collect()
}

/// A cluster, and old frames from a time in which two hosts published, then one was evicted, and
/// one joined again under a new id.
fn with_old_frames() -> (Network, Vec<CapturedFrame>) {
    let mut net = cluster();
    net.captured = Some(Vec::new());
    net.publish("h1", 10, "old");
    net.publish("h2", 11, "evicted");
    net.run(seconds(5));
    let node = net.node("h2");
    net.propose(
        "v1",
        12,
        ControlOperation::Leave {
            node,
            reason: LeaveReason::Evicted,
        },
    );
    net.run(seconds(3));
    net.isolate("h1", true);
    net.run(seconds(15));
    net.isolate("h1", false);
    net.run(seconds(10));
    let old_frames = net.captured.take().expect("it was set above");
    net.publish("h1", 13, "current");
    net.run(seconds(5));
    assert_eq!(net.config_text("c1", "h1").as_deref(), Some("current"));
    assert_eq!(net.config_text("c1", "h2"), None, "it was evicted");
    (net, old_frames)
}

#[test]
fn old_frames_bring_nothing_back() {
    let (mut net, old_frames) = with_old_frames();
    let before = known(&net);
    assert!(old_frames.len() > 1_000, "{} old frames", old_frames.len());
    for (number, frame) in old_frames.iter().enumerate() {
        net.replay(frame);
        if number % 64 == 0 {
            net.run(std::time::Duration::from_millis(1));
        }
        for subscriber in ["c1", "c2"] {
            assert_eq!(
                net.config_text(subscriber, "h2"),
                None,
                "{subscriber} after frame {number}"
            );
            assert_eq!(
                net.config_text(subscriber, "h1").as_deref(),
                Some("current"),
                "{subscriber} after frame {number}"
            );
        }
    }
    net.run(seconds(20));
    assert_eq!(known(&net), before);
    assert!(
        net.nodes
            .iter()
            .filter(|(name, _)| *name != "h2")
            .all(|(name, _)| net.phase(name) == Some(Phase::Member))
    );
}

#[test]
fn old_frames_at_other_recipients_bring_nothing_back() {
    let (mut net, old_frames) = with_old_frames();
    let before = known(&net);
    for frame in old_frames.iter().step_by(7) {
        for to in ["v1", "v2", "c1", "c2", "h1"] {
            if frame.from != to {
                net.replay(&CapturedFrame {
                    to: to.into(),
                    ..frame.clone()
                });
            }
        }
    }
    net.run(seconds(20));
    let members = |known: &[(String, Vec<String>)]| {
        known
            .iter()
            .map(|(_, members)| members.clone())
            .collect::<Vec<_>>()
    };
    assert_eq!(members(&known(&net)), members(&before));
    assert_eq!(net.config_text("c2", "h1").as_deref(), Some("current"));
}

#[test]
fn a_subscriber_that_was_isolated_for_long_brings_nothing_back() {
    let mut net = cluster();
    net.isolate("c2", true);
    let node = net.node("h2");
    net.propose(
        "v1",
        10,
        ControlOperation::Leave {
            node,
            reason: LeaveReason::Evicted,
        },
    );
    net.publish("h1", 11, "current");
    net.run(seconds(30));
    // The event is removed from the log, so the subscriber cannot get it any more.
    let floor = net.machine("v1").status().position.expect("a member").index;
    net.propose("v1", 12, ControlOperation::AdvanceEpoch { floor });
    net.run(seconds(600));
    assert_eq!(
        net.config_text("c2", "h2").as_deref(),
        Some("one of h2"),
        "it still holds the config"
    );
    net.isolate("c2", false);
    net.run_checked(seconds(60), |net| {
        for node in ["v1", "v2", "v3", "c1", "h1"] {
            assert_eq!(net.config_text(node, "h2"), None, "{node}");
            assert!(
                net.machine(node)
                    .view()
                    .is_some_and(|view| !view.cluster_state.is_member(node_of_h2(net))),
                "{node}"
            );
        }
        assert_eq!(net.config_text("c1", "h1").as_deref(), Some("current"));
    });
    assert_eq!(
        (
            net.config_text("c2", "h2"),
            net.config_text("c2", "h1").as_deref()
        ),
        (None, Some("current"))
    );
}

/// The id that `h2` had.
fn node_of_h2(net: &Network) -> hivemind_core::ids::NodeId {
    let own = |(node, (key, _)): (
        &hivemind_core::ids::NodeId,
        &(hivemind_core::ids::PublicKey, hivemind_core::ids::Index),
    )| { (*key == net.nodes["h2"].keys.0).then_some(*node) };
    net.memberships
        .iter()
        .find_map(own)
        .expect("h2 joined once")
}
