//! Sites that are partitioned, and hosts that change their site.

use std::collections::BTreeSet;

use hivemind_core::ProblemSeverity;
use hivemind_core::ids::NodeName;
use hivemind_core::problem::ProblemKind;
use hivemind_core::view::{Availability, View};
use hivemind_core::wire::control_operation::ControlOperation;
use hivemind_core::wire::event::LeaveReason;
use hivemind_core::wire::feature::{self, FeatureName};

use super::network::{Network, NodeKind, seconds};
use super::problems::assert_causes;

pub(crate) fn view<'a>(net: &'a Network, at: &str) -> &'a View {
    net.machine(at).view().expect("a member has a view")
}

/// The hosts to which a subscriber sends clients.
pub(crate) fn served(net: &Network, at: &str) -> BTreeSet<String> {
    let view = view(net, at);
    view.hosts()
        .filter(|(host, _)| view.availability(host.node) == Availability::Up)
        .map(|(host, _)| host.name.to_string())
        .collect()
}

pub(crate) fn has_problem(net: &Network, at: &str, kind: ProblemKind) -> bool {
    net.machine(at)
        .status()
        .problems
        .iter()
        .any(|problem| problem.finding.kind == kind)
}

fn hosts(prefix: &str, count: usize) -> BTreeSet<String> {
    (1..=count)
        .map(|number| format!("{prefix}{number}"))
        .collect()
}

fn network() -> Network {
    let mut net = Network::new();
    net.settings.control.neighborhoods.max_members = 8;
    net.settings.control.neighborhoods.min_members = 2;
    net
}

/// The site `a` has the voters, two hosts, and all listed subscribers. The site `b` has the
/// subscriber `dns` and 14 hosts.
fn two_sites() -> Network {
    let mut net = network();
    net.start_in_site("v1", NodeKind::Voter, &[], "a", false);
    for voter in ["v2", "v3"] {
        net.start_in_site(voter, NodeKind::Voter, &["v1"], "a", false);
    }
    for subscriber in hosts("s", 8) {
        net.start_in_site(&subscriber, NodeKind::Subscriber, &["v1"], "a", false);
    }
    net.run(seconds(4));
    for (site, count) in [("a", 2), ("b", 14)] {
        for host in hosts(site, count) {
            net.start_in_site(&host, NodeKind::Host, &["v1"], site, false);
            net.publish(&host, 1, "old");
        }
    }
    net.run(seconds(3));
    net.start_in_site("dns", NodeKind::Subscriber, &["v1"], "b", false);
    net.run(seconds(8));
    assert_eq!(served(&net, "dns").len(), 16);
    net
}

/// Each neighborhood has one site, and each node has the state that a voter would give it.
fn assert_placed(net: &Network) {
    let full = &view(net, "v1").cluster_state;
    for neighborhood in full.neighborhoods().values() {
        assert!(
            neighborhood
                .members
                .iter()
                .all(|node| full.site_of(*node) == full.site_of_neighborhood(neighborhood))
        );
    }
    for name in net.nodes.keys() {
        assert_eq!(
            Some(&view(net, name).cluster_state),
            full.state_for(net.node(name)).as_ref(),
            "{name}"
        );
    }
}

/// A host of the site `b` that `dns` does not probe.
fn distant_host(net: &Network, among: &BTreeSet<String>) -> String {
    let (_, home) = view(net, "dns")
        .cluster_state
        .neighborhood_of(net.node("dns"))
        .expect("it is a member");
    among
        .iter()
        .find(|host| !home.members.contains(&net.node(host)))
        .expect("there are several neighborhoods")
        .clone()
}

#[test]
fn a_cut_off_site_follows_its_own_hosts_and_keeps_them_when_the_link_returns() {
    let mut net = two_sites();
    assert_placed(&net);
    assert_eq!(
        ["b", "a"].map(|site| view(&net, "dns").site_rank(Some(site))),
        [0, 1]
    );
    let mut alive = hosts("b", 14);
    let crashed = distant_host(&net, &alive);
    alive.remove(&crashed);
    net.cut_site("b", true);
    net.kill(&crashed);
    net.run(seconds(5));
    assert_eq!(served(&net, "dns"), alive);
    assert_eq!(served(&net, "s1"), hosts("a", 2));

    let changed = distant_host(&net, &alive);
    net.publish(&changed, 2, "new");
    net.run(seconds(1));
    assert_eq!(net.config_text("dns", &changed).as_deref(), Some("new"));

    net.restart("dns");
    alive.iter().for_each(|host| net.restart(host));
    net.publish(&changed, 3, "restarted");
    net.run(seconds(25));
    assert_eq!(served(&net, "dns"), alive);
    assert_eq!(
        net.config_text("dns", &changed).as_deref(),
        Some("restarted")
    );
    assert!(!view(&net, "dns").condition.incomplete);
    let id = net.node(&changed);
    assert!(view(&net, "v1").cluster_state.is_cut_off(id));
    assert!(has_problem(&net, "v1", ProblemKind::AbsentHost));
    assert_causes(
        &mut net,
        "v2",
        &[("site/b/cut-off", ProblemSeverity::Critical)],
    );

    net.cut_site("b", false);
    net.run_checked(seconds(20), |net| {
        assert_eq!(&served(net, "dns") - &hosts("a", 2), alive)
    });
    assert_eq!(served(&net, "s1"), &alive | &hosts("a", 2));
    assert_eq!(served(&net, "dns"), served(&net, "s1"));
    assert_eq!(
        net.config_text("s1", &changed).as_deref(),
        Some("restarted")
    );
    assert_eq!(net.node(&changed), id);
    assert!(
        view(&net, "v1")
            .member_by_name(&NodeName::new(&crashed).unwrap())
            .is_none()
    );
}

#[test]
fn a_cut_off_site_works_with_the_hosts_that_were_down_at_the_cut_unless_they_were_evicted() {
    let mut net = two_sites();
    let down = ["dns", "b1", "b2", "b14"];
    let ids = down.map(|host| net.node(host));
    net.propose(
        "b1",
        2,
        ControlOperation::AnnounceRestart {
            node: net.node("b1"),
            grace: seconds(5),
        },
    );
    net.run(seconds(1));
    down.iter().for_each(|host| net.kill(host));
    net.run(seconds(30));
    assert!(
        ids.iter()
            .all(|node| view(&net, "v1").cluster_state.is_dormant(*node))
    );
    assert!(!has_problem(&net, "b3", ProblemKind::Unreachable));
    net.propose(
        "v1",
        2,
        ControlOperation::Leave {
            node: ids[2],
            reason: LeaveReason::Evicted,
        },
    );
    net.run(seconds(3));

    net.cut_site("b", true);
    down.iter().for_each(|host| net.restart(host));
    net.publish("b14", 3, "new");
    net.run(seconds(20));
    let mut alive = hosts("b", 14);
    alive.remove("b2");
    assert_eq!(served(&net, "dns"), alive);
    assert_eq!(net.config_text("dns", "b14").as_deref(), Some("new"));
    net.kill("b1");
    alive.remove("b1");
    net.run(seconds(5));
    assert_eq!(served(&net, "dns"), alive);

    net.cut_site("b", false);
    net.run_checked(seconds(20), |net| {
        assert_eq!(&served(net, "dns") - &hosts("a", 2), alive)
    });
    assert_eq!(served(&net, "s1"), &alive | &hosts("a", 2));
    assert_eq!(net.node("b14"), ids[3]);
}

/// With the random order of SWIM alone, about one of these crashes in twenty takes longer.
#[test]
fn each_crash_in_a_cut_off_site_leaves_its_answers_within_five_seconds() {
    let mut net = Network::new();
    net.start_in_site("v1", NodeKind::Voter, &[], "a", false);
    net.start_in_site("dns", NodeKind::Subscriber, &["v1"], "b", false);
    let all = hosts("b", 20);
    for host in &all {
        net.start_in_site(host, NodeKind::Host, &["v1"], "b", false);
        net.publish(host, 1, "old");
    }
    net.run(seconds(8));
    net.cut_site("b", true);
    for host in all.iter().cycle().take(100) {
        net.run(seconds(6));
        assert_eq!(served(&net, "dns"), all);
        net.kill(host);
        net.run(seconds(5));
        assert_eq!(Vec::from_iter(&all - &served(&net, "dns")), [host.as_str()]);
        net.restart(host);
    }
}

#[test]
fn a_cluster_without_sites_and_without_a_quorum_hides_dead_hosts_until_they_return() {
    let mut net = network();
    net.bootstrap("v1", NodeKind::Voter);
    net.start("dns", NodeKind::Subscriber, &["v1"]);
    let all = hosts("b", 14);
    for host in &all {
        net.start(host, NodeKind::Host, &["v1"]);
        net.publish(host, 1, "old");
    }
    net.run(seconds(8));
    net.kill("v1");
    net.run(seconds(20));
    let crashed = distant_host(&net, &all);
    net.kill(&crashed);
    net.run(seconds(5));
    assert_eq!(
        Vec::from_iter(&all - &served(&net, "dns")),
        [crashed.as_str()]
    );
    assert_eq!(view(&net, "dns").members().count(), 16);
    net.restart(&crashed);
    net.run(seconds(5));
    assert_eq!(served(&net, "dns"), all);
}

#[test]
fn a_host_that_changes_its_site_keeps_its_id_its_vote_and_its_config() {
    let mut net = two_sites();
    let ids = view(&net, "v1").cluster_state.member_ids().clone();
    for (name, site) in [
        ("a1", Some("b")),
        ("v2", Some("c")),
        ("dns", Some("c")),
        ("b1", None),
        ("b1", Some("c")),
    ] {
        net.set_site(name, site);
        net.restart(name);
        net.run(seconds(8));
        assert_eq!(view(&net, name).site(), site);
        assert_placed(&net);
    }
    assert_eq!(*view(&net, "v1").cluster_state.member_ids(), ids);
    assert!(view(&net, "v1").cluster_state.is_voter(net.node("v2")));
    assert_eq!(served(&net, "dns").len(), 16);
}

#[test]
fn a_site_takes_effect_at_the_gate() {
    let feature = FeatureName::new(feature::SITES).unwrap();
    let mut net = network();
    net.settings.features.remove(&feature);
    net.bootstrap("v1", NodeKind::Voter);
    net.run(seconds(1));
    net.settings.features.insert(feature);
    net.start_in_site("h1", NodeKind::Host, &["v1"], "ship", true);
    net.run(seconds(8));
    let member = |net: &Network| view(net, "v1").member(net.node("h1")).unwrap().clone();
    assert!(member(&net).site().is_none() && member(&net).addresses.is_empty());

    net.restart("v1");
    net.run(seconds(12));
    assert!(member(&net).is_aboard() && !member(&net).addresses.is_empty());
    assert!(!has_problem(&net, "h1", ProblemKind::Settings));
    assert_placed(&net);
}

#[test]
fn a_dormant_host_blocks_neither_its_name_nor_a_feature() {
    let mut net = network();
    net.start_in_site("v1", NodeKind::Voter, &[], "a", false);
    for host in ["h1", "h2", "h3"] {
        net.start_in_site(host, NodeKind::Host, &["v1"], "a", false);
    }
    net.run(seconds(5));
    let ids = ["h1", "h2"].map(|host| net.node(host));
    ["h1", "h2"].iter().for_each(|host| net.kill(host));
    net.run(seconds(20));
    assert!(
        ids.iter()
            .all(|node| view(&net, "v1").cluster_state.is_dormant(*node))
    );

    let feature = FeatureName::new("next").unwrap();
    net.settings.features.insert(feature.clone());
    ["v1", "h3"].iter().for_each(|host| net.restart(host));
    net.start_in_site("h1-new", NodeKind::Host, &["v1"], "a", false);
    net.run(seconds(10));
    assert_eq!(view(&net, "v1").members().count(), 3);
    net.propose("v1", 1, ControlOperation::EnableFeature { feature });
    net.run(seconds(2));
    let state = &view(&net, "h3").cluster_state;
    assert!(state.has_feature("next") && ids.iter().all(|node| !state.is_member(*node)));
}
