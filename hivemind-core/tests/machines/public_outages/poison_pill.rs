//! Fly.io, 1 September 2024: a new kind of state stopped every proxy that read it
//! ("Consul/Corrosion and the proxy: a contagious deadlock", fly.io/infra-log/2024-09-07).
//!
//! The state of one app reached all proxies within seconds, and ran each of them into the same
//! deadlock. After a restart, they read it again.
//!
//! In hivemind, a role that panics is isolated (`role/installed_role.rs`). Its last desired state
//! stays valid, the status shows the panic, and the role runs again with backoff. The node and its
//! other roles continue.

use std::time::Duration;

use hivemind_core::ids::NodeName;
use hivemind_core::machine::Phase;
use hivemind_core::role::RoleStatus;

use super::super::network::{Network, NodeKind};
use super::super::node_kind::POISON;
use super::{cluster, seconds};

/// The two roles of `f1`: the first one panics at [`POISON`].
const PANICKING: usize = 0;
const STURDY: usize = 1;

fn with_panicking_role() -> Network {
    let mut net = cluster();
    net.start("f1", NodeKind::PanickingRole, &["v1", "v2"]);
    net.run(seconds(4));
    assert_eq!(net.nodes["f1"].desired_versions[&PANICKING].len(), 2);
    net
}

fn role_status(net: &Network, role: usize) -> RoleStatus {
    net.machine("f1")
        .roles()
        .nth(role)
        .map(|(_, status)| status.clone())
        .expect("it has two roles")
}

fn name(text: &str) -> NodeName {
    NodeName::new(text).expect("a valid name")
}

#[test]
fn a_role_that_panics_affects_neither_other_roles_nor_other_nodes() {
    let mut net = with_panicking_role();
    let before = net.nodes["f1"].desired_versions[&PANICKING].clone();
    net.publish("h1", 10, POISON);
    net.run(seconds(2));
    let status = role_status(&net, PANICKING);
    assert_eq!(
        status.failing.as_deref(),
        Some("h1"),
        "the status has the message of the panic"
    );
    assert_eq!(
        net.nodes["f1"].desired_versions[&PANICKING], before,
        "the last desired state stays"
    );

    net.publish("h2", 11, "two of h2");
    net.run(seconds(2));
    assert_eq!(net.phase("f1"), Some(Phase::Member));
    assert_eq!(role_status(&net, STURDY), RoleStatus::default());
    let seen = net.nodes["f1"].desired_versions[&STURDY][&name("h2")];
    assert_eq!(
        seen,
        net.machine("h2").status().own_seq,
        "the other role sees the new config"
    );
    assert_eq!(
        net.config_text("c1", "h2").as_deref(),
        Some("two of h2"),
        "other nodes see the new config"
    );

    net.publish("h1", 12, "harmless");
    net.run(seconds(31));
    assert_eq!(
        role_status(&net, PANICKING).failing,
        None,
        "it recovers when the config is replaced"
    );
    let desired_versions = net.nodes["f1"].desired_versions.clone();
    assert_eq!(
        desired_versions[&PANICKING], desired_versions[&STURDY],
        "it has the changes that it missed"
    );
}

#[test]
fn the_backoff_of_a_panicking_role_grows_however_often_configs_change() {
    let mut net = with_panicking_role();
    net.publish("h1", 10, POISON);
    net.run(seconds(1));
    let panics = |net: &Network| role_status(net, PANICKING).panics;
    assert!(
        (2..=5).contains(&panics(&net)),
        "{} panics in the first second",
        panics(&net)
    );
    // 20 changes a second for a minute.
    let before = panics(&net);
    for round in 0..1200 {
        net.publish("h2", 100 + round, &format!("{round} of h2"));
        net.run(Duration::from_millis(50));
    }
    let more = panics(&net) - before;
    assert!(
        (4..=9).contains(&more),
        "{more} more in a minute, with a backoff of at most 30 s"
    );
    assert_eq!(
        net.config_text("f1", "h2").as_deref(),
        Some("1199 of h2"),
        "the node has the latest config"
    );
}

#[test]
fn a_panicking_role_runs_again_even_if_nothing_changes() {
    let mut net = with_panicking_role();
    net.publish("h1", 10, POISON);
    net.run(seconds(1));
    let before = role_status(&net, PANICKING).panics;
    net.run(seconds(20));
    assert!(role_status(&net, PANICKING).panics > before);
}

#[test]
fn a_node_starts_although_its_cache_has_a_config_at_which_a_role_panics() {
    let mut net = with_panicking_role();
    net.publish("h1", 10, POISON);
    net.run(seconds(5));
    net.kill("f1");
    net.restart("f1");
    net.run(seconds(5));
    assert_eq!(net.phase("f1"), Some(Phase::Member));
    assert_eq!(
        net.config_text("f1", "h1").as_deref(),
        Some(POISON),
        "it holds the config like any other"
    );
    assert_eq!(net.nodes["f1"].desired_versions[&STURDY].len(), 2);
}
