//! Members behind NAT: they get frames only from nodes to which they have sent one recently.

use hivemind_core::context::Report;
use hivemind_core::ids::{NodeId, RequestId};
use hivemind_core::machine::{MachineInput, Phase, Reply};
use hivemind_core::message::{GroupOutcome, MembershipMessage};
use hivemind_core::problem::ProblemKind;
use hivemind_core::regions::{DEFAULT_TABLE, GLOBAL, NewRecord, StreamName, Subject};
use hivemind_core::wire::command::{Outcome, Refusal};
use hivemind_core::wire::control_operation::ControlOperation;
use hivemind_core::{NodeFrame, NodeMessage};
use hivemind_records::{Operation, wire};

use super::network::{Network, NodeKind, seconds};

const VOTERS: [&str; 3] = ["v1", "v2", "v3"];

/// Three voters, the subscriber `dns`, the host `h1`, and the hosts `n1` to `nCOUNT` behind NAT.
fn cluster(count: usize, max_neighbors: u16) -> Network {
    let mut net = Network::new();
    net.has_region = true;
    net.settings.control.neighborhoods.max_members = max_neighbors;
    net.settings.control.neighborhoods.min_members = 1;
    net.bootstrap("v1", NodeKind::Voter);
    for (name, kind) in [
        ("v2", NodeKind::Voter),
        ("v3", NodeKind::Voter),
        ("dns", NodeKind::Subscriber),
        ("h1", NodeKind::Host),
    ] {
        net.start(name, kind, &["v1"]);
    }
    net.run(seconds(5));
    for number in 1..=count {
        net.start_behind_nat(&format!("n{number}"), NodeKind::Host, &VOTERS);
        net.run(seconds(1));
    }
    net
}

fn members(net: &Network, at: &str) -> Vec<NodeId> {
    net.machine(at)
        .view()
        .expect("a member has a view")
        .cluster_state
        .member_ids()
        .iter()
        .collect()
}

/// The nodes that have shown a problem of this kind at any time.
fn nodes_with_problem(net: &Network, kind: ProblemKind) -> Vec<&str> {
    let is_problem =
        |report: &Report| matches!(report, Report::Problem { finding, .. } if finding.kind == kind);
    net.nodes
        .iter()
        .filter(|(_, node)| node.reports.iter().any(is_problem))
        .map(|(name, _)| name.as_str())
        .collect()
}

/// The senders of all captured failure reports that name a member.
fn reporters(net: &Network) -> Vec<&str> {
    let frames = net.captured.iter().flatten().filter(|captured| {
        let NodeFrame { message, .. } = captured.decoded();
        matches!(message, NodeMessage::Membership(MembershipMessage::FailureReport(report)) if report != Default::default())
    });
    frames.map(|captured| captured.from.as_str()).collect()
}

fn can_write(net: &mut Network, at: &str) -> bool {
    let request = RequestId(net.nodes[at].replies.len() as u64 + 1_000);
    let records = vec![NewRecord::new(
        Subject::new(at).expect("a valid subject"),
        "1".into(),
    )];
    let stream = StreamName::new(DEFAULT_TABLE).expect("a valid name");
    let command = wire::encode_operation(&Operation::Write {
        stream,
        records: records.into(),
        author: at.into(),
        batch: None,
    })
    .into();
    net.handle(
        at,
        MachineInput::ProposeToGroup {
            request,
            group: GLOBAL,
            command,
        },
    );
    net.run(seconds(6));
    matches!(
        net.nodes[at].replies.get(&request),
        Some(Reply::GroupOutcome(GroupOutcome::Applied { .. }))
    )
}

#[test]
fn hosts_behind_nat_stay_members_and_are_reachable_for_voters_and_neighbors() {
    // The second cluster has several neighborhoods, in which most members are behind NAT.
    for (count, max_neighbors) in [(4, 48), (14, 4)] {
        let mut net = cluster(count, max_neighbors);
        net.run(seconds(15));
        let before = members(&net, "v1");
        assert_eq!(before.len(), 5 + count);
        net.captured = Some(Vec::new());
        net.run(seconds(90));
        assert_eq!(members(&net, "v1"), before);
        assert_eq!(reporters(&net), [""; 0]);
        let state = &net
            .machine("v1")
            .view()
            .expect("a voter has a view")
            .cluster_state;
        for host in (1..=count).map(|number| format!("n{number}")) {
            assert!(state.is_behind_nat(net.node(&host)));
            let (_, neighborhood) = state
                .neighborhood_of(net.node(&host))
                .expect("it is a member");
            let neighbors = ["dns", "h1"]
                .into_iter()
                .filter(|name| neighborhood.members.contains(&net.node(name)));
            assert!(
                neighbors
                    .chain(VOTERS)
                    .all(|sender| net.passes_nat(sender, &host)),
                "{host}"
            );
        }
        for name in net.nodes.keys() {
            let status = net.machine(name).status();
            let view = net.machine(name).view().expect("a member has a view");
            assert_eq!(
                (status.problems, status.condition, view.unreachable.len()),
                (Vec::new(), Default::default(), 0),
                "{name}"
            );
        }
    }
}

#[test]
fn all_neighbors_behind_nat_get_an_event_before_their_next_keepalive() {
    let mut net = cluster(20, 48);
    net.start("h2", NodeKind::Host, &["v1"]);
    net.run(seconds(1));
    for name in net.nodes.keys() {
        assert_eq!(
            net.machine(name).status().position,
            net.machine("v1").status().position,
            "{name}"
        );
    }
    assert!(
        net.passes_nat("h2", "n1"),
        "it has connected to its new neighbor"
    );
}

#[test]
fn a_subscriber_gets_the_configs_of_hosts_behind_nat_even_after_it_lost_them() {
    let mut net = cluster(8, 4);
    let hosts: Vec<String> = (1..=8).map(|number| format!("n{number}")).collect();
    hosts.iter().for_each(|host| net.publish(host, 1, host));
    let has_all = |net: &Network| {
        hosts
            .iter()
            .all(|host| net.config_text("dns", host).as_ref() == Some(host))
    };
    net.run(seconds(1));
    assert!(has_all(&net));
    net.kill("dns");
    net.lose_disk("dns");
    net.restart("dns");
    net.run(seconds(20));
    assert!(has_all(&net));
}

#[test]
fn subscribers_behind_nat_get_all_configs_and_do_not_displace_others() {
    let mut net = cluster(1, 4);
    let edges: Vec<String> = (1..=9).map(|number| format!("edge{number}")).collect();
    edges
        .iter()
        .for_each(|edge| net.start_behind_nat(edge, NodeKind::Subscriber, &VOTERS));
    net.run(seconds(10));
    net.kill("dns");
    net.run(seconds(40));
    assert_eq!(nodes_with_problem(&net, ProblemKind::MissingRole), edges);
    net.restart("dns");
    net.run(seconds(10));
    net.publish("h1", 1, "first");
    net.publish("n1", 1, "second");
    net.run(seconds(1));
    let configs = |net: &Network, at: &str| {
        [net.config_text(at, "h1"), net.config_text(at, "n1")].map(Option::unwrap_or_default)
    };
    assert_eq!(configs(&net, "dns"), ["first", "second"]);
    net.run(seconds(10));
    for edge in &edges {
        assert_eq!(configs(&net, edge), ["first", "second"], "{edge}");
        assert_eq!(net.machine(edge).status().problems, [], "{edge}");
    }
}

#[test]
fn each_failed_member_is_removed_whether_it_or_its_neighbors_are_behind_nat() {
    for max_neighbors in [48, 4] {
        let mut net = cluster(14, max_neighbors);
        for failed in ["n1", "n14", "h1", "dns"] {
            let mut expected = members(&net, "v1");
            expected.retain(|node| *node != net.node(failed));
            net.kill(failed);
            net.run(seconds(30));
            assert_eq!(members(&net, "v1"), expected, "{failed}");
            assert_eq!(members(&net, "n2"), expected, "{failed}");
        }
    }
}

#[test]
fn a_host_behind_nat_survives_a_new_leader_a_new_mapping_and_restarts() {
    let mut net = cluster(2, 48);
    let id = net.node("n1");
    assert!(can_write(&mut net, "n1"));
    let leader = VOTERS
        .into_iter()
        .find(|voter| net.machine(voter).status().leader == Some(net.node(voter)))
        .expect("there is a leader");
    net.kill(leader);
    assert!(can_write(&mut net, "n1"));
    net.restart(leader);
    net.run(seconds(10));
    net.drop_nat_mappings("n1");
    net.run(seconds(6));
    assert!(VOTERS.iter().all(|voter| net.passes_nat(voter, "n1")));
    VOTERS.iter().for_each(|voter| net.restart(voter));
    net.run(seconds(30));
    net.restart("n1");
    net.run(seconds(30));
    assert_eq!((net.phase("n1"), net.node("n1")), (Some(Phase::Member), id));
    assert!(can_write(&mut net, "n1"));
}

#[test]
fn a_host_behind_nat_that_is_cut_off_reports_no_member_and_returns() {
    let mut net = cluster(3, 48);
    let before = members(&net, "v1");
    net.captured = Some(Vec::new());
    for (host, other) in ["n1", "n2", "n3"]
        .into_iter()
        .flat_map(|host| [(host, "h1"), (host, "v2")])
    {
        net.cut_link(host, other, true);
    }
    net.run(seconds(60));
    assert_eq!(members(&net, "v1"), before);
    assert_eq!(
        nodes_with_problem(&net, ProblemKind::Unreachable),
        ["n1", "n2", "n3", "v2"]
    );
    net.isolate("n1", true);
    net.run(seconds(30));
    assert_eq!(members(&net, "v1").len(), before.len() - 1);
    net.isolate("n1", false);
    net.run(seconds(20));
    assert!(members(&net, "v1").contains(&net.node("n1")));
    assert!(
        reporters(&net)
            .iter()
            .all(|reporter| VOTERS.contains(reporter))
    );
}

#[test]
fn a_voter_that_moves_behind_nat_gives_up_its_vote_and_can_move_back() {
    let mut net = cluster(1, 48);
    net.start("v4", NodeKind::Voter, &["v1"]);
    net.run(seconds(5));
    let before = members(&net, "v1");
    let node = net.node("v3");
    let is_behind_nat = |net: &Network| {
        net.machine("h1")
            .view()
            .expect("a member has a view")
            .cluster_state
            .is_behind_nat(node)
    };
    net.set_behind_nat("v3", true);
    net.restart_as("v3", NodeKind::Subscriber);
    net.run(seconds(90));
    assert!(is_behind_nat(&net));
    net.propose("v1", 1, ControlOperation::AddVoter { node });
    net.run(seconds(1));
    assert_eq!(
        net.outcome("v1", 1),
        Some(&Outcome::Refused(Refusal::NotEligible { node }))
    );
    net.set_behind_nat("v3", false);
    net.restart("v3");
    net.run(seconds(30));
    assert!(!is_behind_nat(&net));
    assert_eq!(members(&net, "v1"), before);
    net.kill("v3");
    net.run(seconds(10));
    assert!(
        !members(&net, "v1").contains(&node),
        "its neighbors probe it again"
    );
}
