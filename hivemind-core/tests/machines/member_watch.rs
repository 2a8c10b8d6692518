//! A member takes the role `member-watch` when its application asks for all members.

use hivemind_core::machine::MachineInput;
use hivemind_core::wire::feature::V0_2_0;
use hivemind_types::member_watch::is_watching;

use crate::gate::upgrade;
use crate::network::{Network, NodeKind, seconds};
use crate::sites::view;

fn two_hosts(mut net: Network) -> Network {
    net.bootstrap("v1", NodeKind::Voter);
    net.run(seconds(2));
    net.start("watcher", NodeKind::Host, &["v1"]);
    net.start("web", NodeKind::Host, &["v1"]);
    net.run(seconds(5));
    net.publish("web", 1, "first");
    net.handle("watcher", MachineInput::WatchMembers);
    net.run(seconds(5));
    net
}

fn has_role(net: &Network) -> bool {
    let state = &view(net, "v1").cluster_state;
    is_watching(state.member(net.node("watcher")).unwrap(), state)
}

#[test]
fn the_role_outlasts_a_restart_but_not_an_application_that_has_stopped_watching() {
    let mut net = two_hosts(Network::new());
    assert!(has_role(&net));
    assert_eq!(net.config_text("watcher", "web").as_deref(), Some("first"));
    net.restart("watcher");
    net.run(seconds(30));
    assert!(has_role(&net));
    net.run(seconds(40));
    assert!(!has_role(&net));
}

#[test]
fn the_role_returns_after_a_new_join() {
    let mut net = two_hosts(Network::new());
    let former = net.node("watcher");
    net.isolate("watcher", true);
    net.run(seconds(60));
    net.publish("web", 2, "second");
    net.isolate("watcher", false);
    net.run(seconds(60));
    assert_ne!(net.node("watcher"), former);
    assert!(has_role(&net));
    assert_eq!(net.config_text("watcher", "web").as_deref(), Some("second"));
    assert!(!view(&net, "watcher").condition.incomplete);
}

#[test]
fn the_role_waits_until_no_host_has_version_0_1_5() {
    let mut net = Network::new();
    net.settings.features.retain(|name| name.as_str() != V0_2_0);
    let mut net = two_hosts(net);
    let own = view(&net, "v1").member(net.node("watcher")).unwrap();
    assert!(!own.is_subscriber());

    upgrade(&mut net);
    net.handle("watcher", MachineInput::WatchMembers);
    net.run(seconds(10));
    net.skip_time(seconds(48 * 3600));
    net.run(seconds(20));
    assert!(has_role(&net));
}
