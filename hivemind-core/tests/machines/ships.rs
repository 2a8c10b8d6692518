//! Ships: the hosts of one site behind NAT.

use std::collections::BTreeSet;
use std::time::Duration;

use hivemind_core::ProblemSeverity::{Critical, Notice};
use hivemind_core::problem::ProblemKind;
use hivemind_core::set_used_parts;
use hivemind_core::wire::control_operation::ControlOperation;
use hivemind_core::wire::site::SiteName;

use super::network::{Network, NodeKind, seconds};
use super::problems::{assert_causes, causes, lose_services};
use super::sites::{has_problem, served, view};

const VOTERS: [&str; 3] = ["v1", "v2", "v3"];
const ABOARD: [&str; 3] = ["bridge", "engine", "radar"];

/// Three voters, the subscriber `dns` and the host `shore`. Aboard, `bridge` is a subscriber.
fn cluster() -> Network {
    let mut net = Network::new();
    net.settings.control.compact_after_events = 40;
    net.bootstrap("v1", NodeKind::Voter);
    for (name, kind) in [
        ("v2", NodeKind::Voter),
        ("v3", NodeKind::Voter),
        ("dns", NodeKind::Subscriber),
        ("shore", NodeKind::Host),
    ] {
        net.start(name, kind, &["v1"]);
    }
    net.run(seconds(4));
    for name in ABOARD {
        net.start_in_site(
            name,
            if name == "bridge" {
                NodeKind::Subscriber
            } else {
                NodeKind::Host
            },
            &VOTERS,
            "aurora",
            true,
        );
    }
    for host in ["shore", "engine", "radar"] {
        net.publish(host, 1, "old");
    }
    net.run(seconds(6));
    assert_serves(&net, "bridge", &["engine", "radar", "shore"]);
    assert_serves(&net, "dns", &["engine", "radar", "shore"]);
    net
}

#[track_caller]
fn assert_serves(net: &Network, at: &str, hosts: &[&str]) {
    assert_eq!(Vec::from_iter(served(net, at)), hosts);
}

fn home_of(net: &Network, host: &str) -> &'static str {
    let home = view(net, host).home_voter_of(net.node(host));
    VOTERS
        .into_iter()
        .find(|voter| net.nodes[*voter].machine.is_some() && Some(net.node(voter)) == home)
        .expect("the host is connected")
}

#[test]
fn an_idle_host_aboard_exchanges_only_keepalives_with_one_voter_and_survives_its_failure() {
    let mut net = cluster();
    net.captured = Some(Vec::new());
    net.run(seconds(100));
    let frames = net.captured.take().unwrap();
    let peers_ashore = |host: &str| -> Vec<&str> {
        let ends = frames
            .iter()
            .flat_map(|frame| [(&frame.from, &frame.to), (&frame.to, &frame.from)]);
        ends.filter(|(one, _)| *one == host)
            .map(|(_, other)| other.as_str())
            .filter(|other| !ABOARD.contains(other))
            .collect()
    };
    for host in ABOARD {
        // These voters subscribe to nothing, so the subscriber aboard needs a second peer.
        let (with_dns, others): (Vec<&str>, Vec<&str>) = peers_ashore(host)
            .into_iter()
            .partition(|peer| *peer == "dns");
        assert_eq!(others, [home_of(&net, host); 8]);
        assert!(with_dns.len() <= if host == "bridge" { 10 } else { 0 });
        assert_eq!(view(&net, host).condition, Default::default());
        assert_eq!(net.machine(host).status().problems, []);
    }
    net.publish("shore", 2, "new");
    net.run(seconds(1));
    assert_eq!(net.config_text("bridge", "shore").as_deref(), Some("new"));

    let former = home_of(&net, "engine");
    net.kill(former);
    net.run_checked(seconds(45), |net| {
        assert!(!view(net, "engine").condition.degraded);
        assert_serves(net, "bridge", &["engine", "radar", "shore"]);
    });
    let home = net.node(home_of(&net, "engine"));
    let known: BTreeSet<_> = VOTERS
        .iter()
        .filter(|voter| **voter != former)
        .map(|voter| view(&net, voter).home_voter_of(net.node("engine")))
        .collect();
    assert_eq!(known, BTreeSet::from([Some(home)]));
}

#[test]
fn a_ship_works_while_it_is_away_and_returns_with_its_ids_after_a_compaction() {
    let mut net = cluster();
    let ids = ABOARD.map(|host| net.node(host));
    net.cut_site("aurora", true);
    net.kill("radar");
    net.run(seconds(5));
    assert!(!served(&net, "bridge").contains("radar"));
    net.run(seconds(85));
    assert_serves(&net, "dns", &["engine", "radar", "shore"]);
    assert_serves(&net, "bridge", &["engine"]);
    assert!(has_problem(&net, "engine", ProblemKind::NoQuorum));

    ABOARD.iter().for_each(|host| net.restart(host));
    net.publish("engine", 2, "at sea");
    net.publish("shore", 2, "new");
    for request in 0..60 {
        net.propose(
            "v1",
            request,
            ControlOperation::SwitchGrants {
                are_on: request % 2 == 1,
            },
        );
    }
    net.run(seconds(30));
    assert_serves(&net, "dns", &["shore"]);
    assert_serves(&net, "bridge", &["engine", "radar"]);
    assert_eq!(
        net.config_text("bridge", "engine").as_deref(),
        Some("at sea")
    );
    assert!(!view(&net, "bridge").condition.incomplete);
    assert!(
        view(&net, "v1").cluster_state.floor()
            > view(&net, "bridge").cluster_state.position().index
    );

    net.cut_site("aurora", false);
    net.run_checked(seconds(15), |net| {
        assert!(
            ["engine", "radar"]
                .iter()
                .all(|host| served(net, "bridge").contains(*host))
        )
    });
    assert_serves(&net, "dns", &["engine", "radar", "shore"]);
    assert_serves(&net, "bridge", &["engine", "radar", "shore"]);
    assert_eq!(net.config_text("dns", "engine").as_deref(), Some("at sea"));
    assert_eq!(net.config_text("bridge", "shore").as_deref(), Some("new"));
    assert_eq!(ABOARD.map(|host| net.node(host)), ids);
}

/// The link returns only long enough for the hosts `ahead` to resync.
fn ship_works_after_a_partial_resync(ahead: &[&str]) {
    let mut net = cluster();
    let cut_ashore = |net: &mut Network, is_cut| {
        for behind in ABOARD.iter().filter(|host| !ahead.contains(host)) {
            for other in VOTERS.iter().chain(&["dns", "shore"]) {
                net.cut_link(behind, other, is_cut);
                net.cut_link(other, behind, is_cut);
            }
        }
    };
    net.cut_site("aurora", true);
    for request in 0..60 {
        net.propose(
            "v1",
            request,
            ControlOperation::SwitchGrants {
                are_on: request % 2 == 1,
            },
        );
    }
    net.run(seconds(100));
    net.cut_site("aurora", false);
    cut_ashore(&mut net, true);
    net.run(seconds(15));
    assert_eq!(
        view(&net, ahead[0]).cluster_state.epoch(),
        view(&net, "v1").cluster_state.epoch()
    );
    net.cut_site("aurora", true);

    net.publish("engine", 2, "at sea");
    net.run_checked(seconds(60), |net| {
        assert!(
            ["engine", "radar"]
                .iter()
                .all(|host| served(net, "bridge").contains(*host))
        )
    });
    assert_eq!(
        net.config_text("bridge", "engine").as_deref(),
        Some("at sea")
    );
    net.kill("engine");
    net.run(seconds(8));
    assert!(!served(&net, "bridge").contains("engine"));

    net.cut_site("aurora", false);
    cut_ashore(&mut net, false);
    net.run(seconds(130));
    for host in ["bridge", "radar"] {
        assert_eq!(
            view(&net, host).cluster_state.position(),
            view(&net, "v1").cluster_state.position()
        );
    }
}

#[test]
fn a_subscriber_aboard_follows_hosts_that_have_resynced_without_it() {
    ship_works_after_a_partial_resync(&["engine", "radar"]);
}

#[test]
fn a_subscriber_aboard_that_has_resynced_alone_follows_the_other_hosts() {
    ship_works_after_a_partial_resync(&["bridge"]);
}

#[test]
fn a_config_and_an_event_cross_once_also_after_the_first_host_has_failed() {
    let mut net = cluster();
    net.start_in_site("galley", NodeKind::Subscriber, &VOTERS, "aurora", true);
    net.start_in_site("cabin", NodeKind::Subscriber, &VOTERS, "aurora", true);
    net.run(seconds(10));
    net.latency = Duration::from_millis(50);
    let mut running = vec!["engine", "radar", "galley", "cabin", "bridge"];
    for (request, text, newcomer) in [
        (2, "first text", "newcomer1"),
        (3, "second text", "newcomer2"),
    ] {
        net.captured = Some(Vec::new());
        net.publish("shore", request, text);
        net.start(newcomer, NodeKind::Host, &["v1"]);
        net.run(seconds(5));
        for subscriber in ["galley", "cabin"] {
            assert_eq!(net.config_text(subscriber, "shore").as_deref(), Some(text));
            assert!(
                view(&net, subscriber)
                    .cluster_state
                    .is_member(net.node(newcomer))
            );
        }
        let mut crossing = net.captured.take().unwrap();
        crossing.retain(|frame| {
            running.contains(&frame.to.as_str()) && !running.contains(&frame.from.as_str())
        });
        for content in [text, newcomer] {
            let copies = crossing
                .iter()
                .filter(|frame| String::from_utf8_lossy(&frame.bytes).contains(content));
            assert_eq!(copies.count(), 1, "{content}");
        }
        net.kill(running.pop().unwrap());
        net.run(seconds(10));
    }
}

#[test]
fn a_limited_ship_defers_a_join_but_neither_new_rights_nor_the_end_of_its_home_voter() {
    let mut net = cluster();
    for host in ABOARD {
        net.call(host, |machine| {
            set_used_parts(machine, |_, _, _| None, Some(BTreeSet::new()))
        });
    }
    net.run(seconds(2));
    let position = |net: &Network, at: &str| view(net, at).cluster_state.position();
    net.start("unused", NodeKind::Host, &["v1"]);
    net.run(seconds(30));
    assert_ne!(position(&net, "engine"), position(&net, "dns"));

    let are_on = !view(&net, "v1").cluster_state.are_grants_on();
    net.propose("v1", 1, ControlOperation::SwitchGrants { are_on });
    net.run(seconds(2));
    assert_eq!(position(&net, "engine"), position(&net, "dns"));

    let former = home_of(&net, "engine");
    net.propose(
        "v1",
        2,
        ControlOperation::RemoveVoter {
            node: net.node(former),
        },
    );
    net.run(seconds(35));
    assert_ne!(home_of(&net, "engine"), former);
}

#[test]
fn a_ship_leaves_a_home_voter_that_is_cut_off_from_the_others() {
    let mut net = cluster();
    let former = home_of(&net, "engine");
    for other in VOTERS.into_iter().chain(["dns", "shore"]) {
        net.cut_link(former, other, true);
        net.cut_link(other, former, true);
    }
    net.run_checked(seconds(130), |net| {
        assert_serves(net, "dns", &["engine", "radar", "shore"])
    });
    assert_ne!(home_of(&net, "engine"), former);
}

#[test]
fn a_restart_that_was_announced_before_the_link_failed_ends_aboard() {
    let mut net = cluster();
    net.propose(
        "engine",
        7,
        ControlOperation::AnnounceRestart {
            node: net.node("engine"),
            grace: seconds(10),
        },
    );
    net.run(seconds(2));
    assert_serves(&net, "bridge", &["radar", "shore"]);
    net.cut_site("aurora", true);
    net.restart("engine");
    net.run(seconds(10));
    assert!(
        view(&net, "v1")
            .cluster_state
            .is_cut_off(net.node("engine"))
    );
    net.cut_site("aurora", false);
    net.run_checked(seconds(30), |net| {
        assert!(served(net, "bridge").contains("engine"))
    });
    assert_serves(&net, "dns", &["engine", "radar", "shore"]);
}

#[test]
fn a_voyage_is_only_a_notice_until_the_ship_is_overdue_and_a_failed_host_is_no_voyage() {
    const SHIP: &str = "site/aurora/cut-off";
    let mut net = cluster();
    let allow = |time| ControlOperation::SetTimeAway {
        site: SiteName::new("aurora").unwrap(),
        time,
    };
    let run_without_alarm = |net: &mut Network, time: u64| {
        for _ in 0..time / 2 {
            net.run(seconds(2));
            for name in net.nodes.keys() {
                assert_eq!(net.machine(name).status().problems, [], "{name}");
            }
            assert!(
                causes(net, "v2")
                    .iter()
                    .all(|cause| cause.severity == Notice),
                "{:#?}",
                causes(net, "v2")
            );
        }
    };
    net.propose("v1", 1, allow(seconds(3_600)));
    net.run(seconds(30));
    net.cut_site("aurora", true);
    run_without_alarm(&mut net, 120);
    lose_services(&mut net, "dns", "radar", 20);
    run_without_alarm(&mut net, 160);
    for at in ["v1", "shore", "engine"] {
        assert_causes(&mut net, at, &[(SHIP, Notice)]);
    }
    net.cut_site("aurora", false);
    run_without_alarm(&mut net, 40);
    lose_services(&mut net, "dns", "radar", 0);

    net.kill("radar");
    net.run(seconds(130));
    assert_causes(&mut net, "v2", &[("host/radar/down", Critical)]);
    net.cut_site("aurora", true);
    net.run(seconds(130));
    assert_causes(&mut net, "v2", &[(SHIP, Notice)]);
    net.propose("v1", 2, allow(seconds(1)));
    net.run(seconds(2));
    assert_causes(&mut net, "v2", &[(SHIP, Critical)]);
}
