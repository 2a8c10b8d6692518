//! The sites of votes and leaders, and the regions of ships.

use std::collections::BTreeSet;

use hivemind_core::cluster_state::ClusterState;
use hivemind_core::ids::{GroupId, NodeId};
use hivemind_core::machine::MachineInput;
use hivemind_core::problem::ProblemKind;
use hivemind_core::regions::GLOBAL;
use hivemind_core::rng::Rng;
use hivemind_core::wire::codec;
use hivemind_core::wire::control_operation::ControlOperation;
use hivemind_core::wire::site::SiteName;
use hivemind_core::wire::timing::Timing;

use crate::network::{Network, NodeKind, keys_of, seconds};
use crate::regions::{commit, eu, keys, put, put_into, region, voters};

const SITES: [&str; 3] = ["a", "b", "c"];

/// The first letter of a name is the site. The sites `x` and `y` are ships.
fn start(net: &mut Network, names: &[&str], kind: NodeKind) {
    for name in names {
        let via: &[&str] = if *name == "a1" { &[] } else { &["a1"] };
        net.start_in_site(name, kind, via, &name[..1], name.starts_with(['x', 'y']));
        net.run(seconds(2));
    }
}

/// These hosts have all votes of the cluster and of the region `eu`.
fn cluster(first: [&str; 3]) -> Network {
    let mut net = Network::new();
    net.has_region = true;
    net.settings.control.voters = Some(3);
    start(&mut net, &first, NodeKind::RegionVoter);
    commit(
        &mut net,
        "a1",
        ControlOperation::CreateRegion {
            name: eu(),
            voters: 3,
        },
    );
    net
}

fn state<'a>(net: &'a Network, at: &str) -> &'a ClusterState {
    &net.machine(at).view().expect("a member").cluster_state
}

fn group(net: &Network) -> GroupId {
    region(net, "a1").expect("it exists").0
}

/// The voters and learners of the cluster, and those of the region.
fn votes(net: &Network) -> [BTreeSet<NodeId>; 2] {
    [
        state(net, "a1").raft_members().keys().copied().collect(),
        region(net, "a1").expect("it exists").1.members().collect(),
    ]
}

/// The sites of [`votes`], such as "aab".
fn sites(net: &Network) -> [String; 2] {
    votes(net).map(|nodes| {
        let mut sites: Vec<&str> = nodes
            .into_iter()
            .filter_map(|node| state(net, "a1").site_of(node))
            .collect();
        sites.sort_unstable();
        sites.concat()
    })
}

fn region_problems(net: &Network) -> Vec<String> {
    let problems = net
        .machine("a1")
        .status()
        .problems
        .into_iter()
        .map(|problem| problem.finding);
    problems
        .filter(|finding| finding.kind == ProblemKind::Region)
        .map(|finding| finding.message)
        .collect()
}

/// Switches all hosts of a site off, or on.
fn switch_off(net: &mut Network, site: &str, is_off: bool) {
    let hosts: Vec<String> = net
        .nodes
        .keys()
        .filter(|name| name.starts_with(site))
        .cloned()
        .collect();
    for host in hosts {
        if is_off {
            net.kill(&host)
        } else {
            net.restart(&host)
        }
    }
}

#[test]
fn after_twenty_outages_writes_go_on_without_any_one_site() {
    let mut net = cluster(["a1", "a2", "a3"]);
    start(&mut net, &["b1", "b2", "c1"], NodeKind::RegionVoter);
    assert!(put(&mut net, "a1", "first"));
    net.run(seconds(65));
    assert_eq!(sites(&net), ["abc", "abc"]);
    let mut rng = Rng::new(49);
    let mut seen = BTreeSet::new();
    for _ in 0..20 {
        let site = rng.sample(&SITES, 1)[0];
        let outage = if rng.next().is_multiple_of(2) {
            Network::cut_site
        } else {
            switch_off
        };
        outage(&mut net, site, true);
        net.run(seconds(5 + rng.next() % 80));
        outage(&mut net, site, false);
        net.run(seconds(15 + rng.next() % 60));
        seen.extend(sites(&net));
    }
    assert!(seen.len() > 1, "no vote has moved");
    net.run(seconds(100));
    for (site, writer) in SITES.into_iter().zip(["b2", "c1", "a3"]) {
        assert_eq!(sites(&net), ["abc", "abc"]);
        switch_off(&mut net, site, true);
        net.run(seconds(5));
        commit(
            &mut net,
            writer,
            ControlOperation::SetDrained {
                key: keys_of(writer).0,
                is_drained: true,
                reason: None,
            },
        );
        assert!(
            put_into(&mut net, writer, GLOBAL, site) && put(&mut net, writer, site),
            "without {site}"
        );
        switch_off(&mut net, site, false);
        net.run(seconds(20));
    }
    assert_eq!(keys(&mut net, "a1").unwrap(), ["a", "b", "c", "first"]);
}

#[test]
fn a_short_outage_moves_no_vote_and_a_short_return_gets_none() {
    let mut net = cluster(["a1", "b1", "c1"]);
    start(&mut net, &["a2"], NodeKind::RegionVoter);
    let expect_no_move = |net: &mut Network, is_cut, time| {
        let before = votes(net);
        net.cut_site("c", is_cut);
        net.run_checked(seconds(time), |net| {
            assert_eq!(votes(net), before, "at {:?}, cut: {is_cut}", net.now)
        });
    };
    expect_no_move(&mut net, true, 25);
    expect_no_move(&mut net, false, 40);
    net.cut_site("c", true);
    net.run(seconds(70));
    assert_eq!(sites(&net), ["aab", "aab"]);
    for _ in 0..3 {
        expect_no_move(&mut net, false, 20);
        expect_no_move(&mut net, true, 40);
    }
    net.cut_site("c", false);
    net.run(seconds(80));
    assert_eq!(sites(&net), ["abc", "abc"]);
}

#[test]
fn a_site_that_loses_its_vote_before_it_is_marked_gets_it_back_as_soon() {
    let mut net = cluster(["a1", "b1", "c1"]);
    start(&mut net, &["a2"], NodeKind::RegionVoter);
    commit(
        &mut net,
        "a1",
        ControlOperation::SetTiming {
            timing: Timing::new(seconds(3), seconds(5), seconds(5)),
        },
    );
    net.run(seconds(10));
    net.cut_site("c", true);
    net.run(seconds(12));
    assert_eq!(sites(&net)[0], "aab");
    assert!(!state(&net, "a1").is_cut_off(net.node("c1")));
    net.cut_site("c", false);
    net.run(seconds(60));
    assert_eq!(sites(&net), ["abc", "abc"]);
}

#[test]
fn the_spread_respects_the_decisions_of_operators() {
    let mut net = cluster(["a1", "a2", "a3"]);
    let pinned = ["a2", "a3"].map(|name| net.node(name));
    pinned
        .into_iter()
        .for_each(|node| commit(&mut net, "a1", ControlOperation::AddVoter { node }));
    start(&mut net, &["b1"], NodeKind::Voter);
    net.run(seconds(120));
    let node = net.node("b1");
    assert_eq!(
        votes(&net)[0],
        BTreeSet::from([pinned[0], pinned[1], node]),
        "only the leader could go"
    );
    commit(&mut net, "a2", ControlOperation::RemoveVoter { node });
    net.run(seconds(70));
    assert_eq!(sites(&net)[0], "aaa");
}

#[test]
fn the_leader_of_a_region_moves_on_request_and_returns_to_its_site() {
    let mut net = cluster(["a1", "b1", "c1"]);
    start(&mut net, &["d1"], NodeKind::RegionHost);
    let group = group(&net);
    for group in [GLOBAL, group] {
        // d1 has no vote, so the leader ignores it.
        for (at, wanted, leader) in [
            ("a1", "b1", "b1"),
            ("b1", "c1", "c1"),
            ("d1", "a1", "c1"),
            ("a1", "d1", "c1"),
        ] {
            net.handle(
                at,
                MachineInput::RequestRegionLeader {
                    group,
                    target: net.node(wanted),
                },
            );
            net.run(seconds(1));
            assert_eq!(
                net.survey("a1")[&group].leader(),
                Some(net.node(leader)),
                "{at} wants {wanted}"
            );
        }
    }
    commit(
        &mut net,
        "a1",
        ControlOperation::SetLeaderSite {
            region: eu(),
            site: SiteName::new("d").ok(),
        },
    );
    net.run(seconds(65));
    assert_eq!(
        net.survey("a1")[&group].leader(),
        Some(net.node("d1")),
        "the site gets a vote first"
    );
    net.kill("d1");
    net.run(seconds(5));
    assert!(put(&mut net, "a1", "key"));
    net.restart("d1");
    net.run(seconds(30));
    assert_eq!(net.survey("a1")[&group].leader(), Some(net.node("d1")));
    let encoded = codec::encode(state(&net, "a1"));
    assert_eq!(
        codec::decode::<ClusterState, { 1 << 20 }>(&encoded)
            .unwrap()
            .leader_site("eu"),
        Some("d")
    );
    commit(
        &mut net,
        "a1",
        ControlOperation::DeleteRegion { name: eu() },
    );
    assert_eq!(state(&net, "a1").leader_site("eu"), None);
}

#[test]
fn the_region_of_a_ship_stays_aboard() {
    let mut net = Network::new();
    start(&mut net, &["a1"], NodeKind::Voter);
    start(&mut net, &["a2", "y1", "x1", "x2"], NodeKind::RegionHost);
    commit(
        &mut net,
        "a1",
        ControlOperation::CreateRegion {
            name: eu(),
            voters: 3,
        },
    );
    net.run(seconds(15));
    assert!(voters(&net, "a1").is_empty());
    assert!(region_problems(&net)[0].contains("ashore and on the ship x and on the ship y"));
    start(&mut net, &["x3", "x4"], NodeKind::RegionHost);
    net.run(seconds(60));
    assert_eq!(Vec::from_iter(voters(&net, "a1")), ["x1", "x2", "x3"]);
    let problems = region_problems(&net);
    assert!(
        matches!(&problems[..], [a2, y1] if a2.starts_with("a2 is ashore") && y1.starts_with("y1 is on the ship y")),
        "{problems:?}"
    );

    let before = votes(&net);
    net.cut_site("x", true);
    net.run(seconds(200));
    assert!(put(&mut net, "x4", "away"));
    for host in ["x4", "x1", "x2", "x3"] {
        assert_eq!(region_problems(&net), problems);
        net.cut_link(host, "a1", false);
        net.cut_link("a1", host, false);
        net.run_checked(seconds(70), |net| assert_eq!(votes(net), before));
    }

    // A voter that fails during the next voyage is replaced afterwards.
    net.cut_site("x", true);
    net.kill("x3");
    net.run(seconds(150));
    net.cut_site("x", false);
    net.run(seconds(150));
    assert_eq!(Vec::from_iter(voters(&net, "a1")), ["x1", "x2", "x4"]);

    net.set_site("x2", Some("misspelt"));
    net.restart("x2");
    net.run(seconds(90));
    assert_eq!(
        Vec::from_iter(voters(&net, "a1")),
        ["x1", "x2", "x4"],
        "no host can replace it"
    );
    assert!(
        region_problems(&net)
            .iter()
            .any(|problem| problem.starts_with("x2 is on the ship misspelt"))
    );
    net.restart("x3");
    net.run(seconds(90));
    assert_eq!(Vec::from_iter(voters(&net, "a1")), ["x1", "x3", "x4"]);
    assert_eq!(keys(&mut net, "x3").unwrap(), ["away"]);
}
