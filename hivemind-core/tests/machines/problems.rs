//! Lasting problems, which every node can list for the whole cluster.

use hivemind_core::ids::RequestId;
use hivemind_core::machine::{MachineInput, Reply};
use hivemind_core::problem::{Finding, MAX_PROBLEMS, ProblemKind};
use hivemind_core::{Diagnosis, ProblemSeverity, ProblemSubject, QUORUM_PROBLEM, Symptom};

use super::network::{Network, NodeKind, seconds};

pub(crate) fn cluster() -> Network {
    let mut net = Network::new();
    net.bootstrap("v1", NodeKind::Voter);
    for (name, kind) in [
        ("v2", NodeKind::Voter),
        ("v3", NodeKind::Voter),
        ("h1", NodeKind::Host),
        ("h2", NodeKind::Host),
    ] {
        net.start(name, kind, &["v1"]);
    }
    net.run(seconds(30));
    net
}

/// The kinds of all problems in the cluster with the names of their members, as a node lists them.
pub(crate) fn listed(
    net: &mut Network,
    at: &str,
    request: u64,
) -> (Vec<(String, ProblemKind)>, bool) {
    net.handle(
        at,
        MachineInput::ListProblems {
            request: RequestId(request),
        },
    );
    net.run(seconds(3));
    match &net.nodes[at].replies[&RequestId(request)] {
        Reply::Problems(list) => (
            list.member_problems()
                .iter()
                .map(|one| (one.member.to_string(), one.problem.finding.kind))
                .collect(),
            list.is_complete,
        ),
        other => panic!("not a list of problems: {other:?}"),
    }
}

/// One problem for each cause, as a node lists them.
pub(crate) fn causes(net: &mut Network, at: &str) -> Vec<Diagnosis> {
    let request = RequestId(1_000 + net.nodes[at].replies.len() as u64);
    net.handle(at, MachineInput::ListProblems { request });
    while !net.nodes[at].replies.contains_key(&request) {
        net.run(seconds(1));
    }
    let Reply::Problems(list) = &net.nodes[at].replies[&request] else {
        panic!("not a list of problems")
    };
    list.causes()
}

#[track_caller]
pub(crate) fn assert_causes(net: &mut Network, at: &str, expected: &[(&str, ProblemSeverity)]) {
    let causes = causes(net, at);
    assert_eq!(
        Vec::from_iter(
            causes
                .iter()
                .map(|cause| (cause.id.as_str(), cause.severity))
        ),
        expected,
        "{at}: {causes:#?}"
    );
}

/// Lets a node report that it has lost this many services with a host.
pub(crate) fn lose_services(net: &mut Network, at: &str, host: &str, count: usize) {
    let lost = |number| {
        let symptom = Symptom::new(ProblemKind::Role, "unhealthy", format!("s{number} is lost"))
            .with_severity(ProblemSeverity::Critical);
        symptom
            .about(ProblemSubject::Service(format!("s{number}")))
            .explained_by([ProblemSubject::Host(host.to_owned())])
    };
    net.handle(
        at,
        MachineInput::DriverSymptoms {
            symptoms: (0..count).map(lost).collect(),
        },
    );
}

#[test]
fn a_problem_has_one_id_on_all_nodes_whatever_its_wording_and_a_notice_is_in_no_released_list() {
    let mut net = cluster();
    let mut times = Vec::new();
    for severity in ProblemSeverity::ALL {
        let symptom =
            Symptom::new(ProblemKind::Role, "file", severity.name()).with_severity(severity);
        net.handle(
            "h1",
            MachineInput::DriverSymptoms {
                symptoms: vec![symptom],
            },
        );
        net.run(seconds(3));
        for at in ["v2", "h1", "h2"] {
            assert_causes(&mut net, at, &[("host/h1/file", severity)]);
        }
        times.push(causes(&mut net, "h2")[0].since);
        let released = [
            listed(&mut net, "h2", severity as u64).0.len(),
            net.machine("h1").status().problems.len(),
        ];
        assert_eq!(
            released,
            [usize::from(severity != ProblemSeverity::Notice); 2]
        );
    }
    assert_eq!(times, [times[0]; 3]);
}

#[test]
fn a_dead_host_a_dead_voter_and_a_lost_quorum_are_one_problem_each() {
    let critical = |id| (id, ProblemSeverity::Critical);
    let mut net = cluster();
    net.kill("h1");
    lose_services(&mut net, "v2", "h1", 60);
    // What a voter has said about others ends with it.
    lose_services(&mut net, "v1", "h2", 1);
    net.run(seconds(10));
    net.kill("v1");
    net.run(seconds(60));
    for at in ["v2", "v3", "h2"] {
        assert_causes(
            &mut net,
            at,
            &[critical("host/h1/down"), critical("host/v1/down")],
        );
    }
    assert_eq!(causes(&mut net, "v2")[0].effects.len(), 60);
    assert!(
        causes(&mut net, "v2")[0]
            .effects
            .iter()
            .all(|effect| effect.reported_by.len() == 1)
    );
    net.kill("v3");
    net.run(seconds(60));
    for at in ["v2", "h2"] {
        assert_causes(
            &mut net,
            at,
            &[critical("host/h1/down"), critical(QUORUM_PROBLEM)],
        );
    }
}

#[test]
fn the_services_of_a_lost_site_are_one_problem_before_and_after_its_mark() {
    let mut net = Network::new();
    net.settings.control.voters = Some(1);
    net.start_in_site("v1", NodeKind::VotingSubscriber, &[], "a", false);
    for host in ["b1", "b2"] {
        net.start_in_site(host, NodeKind::Host, &["v1"], "b", false);
        net.publish(host, 1, "old");
    }
    net.run(seconds(15));
    net.cut_site("b", true);
    lose_services(&mut net, "v1", "b1", 3);
    for (time, is_marked) in [(8, false), (30, true)] {
        net.run(seconds(time));
        assert_eq!(
            net.machine("v1")
                .view()
                .unwrap()
                .cluster_state
                .is_cut_off(net.node("b1")),
            is_marked
        );
        assert_causes(
            &mut net,
            "v1",
            &[("site/b/cut-off", ProblemSeverity::Critical)],
        );
    }
}

#[test]
fn every_node_lists_the_problems_of_all_members_until_they_end() {
    let mut net = cluster();
    let finding = Finding {
        kind: ProblemKind::Role,
        message: "web.toml:3: unknown key".to_owned(),
    };
    net.handle(
        "h1",
        MachineInput::DriverFindings {
            findings: vec![finding],
        },
    );
    net.run(seconds(3));
    for (request, at) in ["v1", "v3", "h1", "h2"].into_iter().enumerate() {
        assert_eq!(
            listed(&mut net, at, request as u64),
            (vec![("h1".to_owned(), ProblemKind::Role)], true),
            "{at}"
        );
    }
    net.handle("h1", MachineInput::DriverFindings { findings: vec![] });
    net.run(seconds(2));
    assert_eq!(listed(&mut net, "h2", 9), (vec![], true));
}

#[test]
fn many_problems_of_one_kind_hide_no_others_and_their_host_lists_them_all() {
    let mut net = cluster();
    let many = (0..40).map(|number| Finding {
        kind: ProblemKind::Role,
        message: format!("conflict {number}"),
    });
    let findings: Vec<_> = many
        .chain([Finding {
            kind: ProblemKind::WebHook,
            message: "parked".to_owned(),
        }])
        .collect();
    for (request, host) in [(1, "h1"), (2, "v1")] {
        net.handle(
            host,
            MachineInput::DriverFindings {
                findings: findings.clone(),
            },
        );
        net.run(seconds(3));
        assert_eq!(
            listed(&mut net, host, request)
                .0
                .iter()
                .filter(|(member, _)| member == host)
                .count(),
            41
        );
    }
    let (problems, _) = listed(&mut net, "h2", 3);
    assert_eq!(problems.len(), 2 * MAX_PROBLEMS);
    assert!(
        ["h1", "v1"]
            .iter()
            .all(|host| problems.contains(&((*host).to_owned(), ProblemKind::WebHook))),
        "{problems:?}"
    );
    let Reply::Problems(list) = &net.nodes["h2"].replies[&RequestId(3)] else {
        unreachable!()
    };
    let problems = list.member_problems();
    assert_eq!(
        problems
            .iter()
            .filter(|one| one.problem.finding.message.starts_with("26 more"))
            .count(),
        2
    );
}

#[test]
fn a_restarted_voter_does_not_hide_the_problems_that_others_know() {
    let mut net = cluster();
    let finding = Finding {
        kind: ProblemKind::Role,
        message: "web.toml:3: unknown key".to_owned(),
    };
    net.handle(
        "h1",
        MachineInput::DriverFindings {
            findings: vec![finding],
        },
    );
    net.run(seconds(25));
    net.kill("v1");
    net.restart("v1");
    net.run(seconds(2));
    for (request, at) in ["v1", "h2", "v2"].into_iter().enumerate() {
        assert_eq!(
            listed(&mut net, at, request as u64),
            (vec![("h1".to_owned(), ProblemKind::Role)], true),
            "{at}"
        );
    }
    for voter in ["v1", "v2", "v3"] {
        net.kill(voter);
        net.restart(voter);
    }
    net.run(seconds(5));
    assert!(!listed(&mut net, "h2", 3).1, "no voter knows all problems");
    net.run(seconds(35));
    assert_eq!(
        listed(&mut net, "h2", 4),
        (vec![("h1".to_owned(), ProblemKind::Role)], true)
    );
}

#[test]
fn without_a_quorum_a_node_still_lists_what_it_knows() {
    let mut net = cluster();
    for voter in ["v1", "v2", "v3"] {
        net.kill(voter);
    }
    net.run(seconds(40));
    let (problems, is_complete) = listed(&mut net, "h1", 1);
    assert!(
        !is_complete && problems.contains(&("h1".to_owned(), ProblemKind::NoQuorum)),
        "{problems:?}"
    );
    assert!(
        problems.contains(&("h1".to_owned(), ProblemKind::Unreachable)),
        "{problems:?}"
    );
}

#[test]
fn a_voter_that_is_cut_off_does_not_blame_the_others() {
    let mut net = cluster();
    for other in ["v1", "v2", "h1", "h2"] {
        net.cut_link("v3", other, true);
        net.cut_link(other, "v3", true);
    }
    net.run(seconds(20));
    net.handle(
        "v3",
        MachineInput::ListProblems {
            request: RequestId(1),
        },
    );
    net.run(seconds(3));
    let Reply::Problems(list) = &net.nodes["v3"].replies[&RequestId(1)] else {
        panic!("not a list of problems")
    };
    let problems = list.member_problems();
    let no_quorum = problems
        .iter()
        .find(|one| one.problem.finding.kind == ProblemKind::NoQuorum)
        .expect("it hears no majority");
    assert!(
        no_quorum
            .problem
            .finding
            .message
            .starts_with("this host reaches no other member"),
        "{no_quorum:?}"
    );
}

#[test]
fn a_lost_voter_without_a_replacement_is_a_problem() {
    let mut net = cluster();
    net.kill("v3");
    net.run(seconds(120));
    let (problems, _) = listed(&mut net, "h1", 1);
    let is_known = |kind| problems.iter().any(|(_, found)| *found == kind);
    assert!(
        is_known(ProblemKind::FewVoters) || is_known(ProblemKind::VoterNotFollowing),
        "{problems:?}"
    );
}

#[test]
fn two_members_that_cannot_reach_each_other_are_a_problem_although_both_answer_others() {
    let mut net = cluster();
    for (from, to) in [("h1", "h2"), ("h2", "h1")] {
        net.cut_link(from, to, true);
    }
    net.run(seconds(32));
    let both = vec![
        ("h1".to_owned(), ProblemKind::Unreachable),
        ("h2".to_owned(), ProblemKind::Unreachable),
    ];
    let (mut problems, _) = listed(&mut net, "v2", 1);
    problems.sort();
    assert_eq!(problems, both);
    for (from, to) in [("h1", "h2"), ("h2", "h1")] {
        net.cut_link(from, to, false);
    }
    net.run(seconds(10));
    assert_eq!(
        listed(&mut net, "v2", 2),
        (vec![], true),
        "they exchange frames again"
    );
}

#[test]
fn a_voter_that_starts_alone_does_not_claim_to_know_the_others() {
    let mut net = cluster();
    for name in ["v1", "v2", "v3", "h1", "h2"] {
        net.kill(name);
    }
    net.restart("v1");
    net.run(seconds(2));
    assert!(
        net.machine("v1")
            .view()
            .expect("it continues from its disk")
            .condition
            .stale
    );
    net.restart("v2");
    net.run(seconds(10));
    assert!(
        !net.machine("v1")
            .view()
            .expect("it is a member")
            .condition
            .stale,
        "it hears a leader"
    );
}

#[test]
fn a_voter_lists_the_problems_of_a_host_that_it_cannot_reach() {
    let mut net = cluster();
    for (from, to) in [("v1", "h1"), ("h1", "v1")] {
        net.cut_link(from, to, true);
    }
    let finding = Finding {
        kind: ProblemKind::Role,
        message: "web.toml:3: unknown key".to_owned(),
    };
    let problem = ("h1".to_owned(), ProblemKind::Role);
    net.handle(
        "h1",
        MachineInput::DriverFindings {
            findings: vec![finding],
        },
    );
    // The second time is after the TTL of a report.
    for (request, time) in [(1, 3), (2, 120)] {
        net.run(seconds(time));
        let (problems, is_complete) = listed(&mut net, "v1", request);
        assert!(is_complete && problems.contains(&problem), "{problems:?}");
    }
    net.handle("h1", MachineInput::DriverFindings { findings: vec![] });
    net.run(seconds(2));
    assert!(!listed(&mut net, "v1", 3).0.contains(&problem));
}

#[test]
fn any_number_of_dead_hosts_is_critical_even_if_the_leader_removes_none() {
    for (count, dead) in [(4, 3), (4, 4), (10, 9), (10, 10)] {
        let mut net = cluster();
        let hosts = Vec::from_iter((1..=count).map(|number| format!("h{number}")));
        for host in &hosts[2..] {
            net.start(host, NodeKind::Host, &["v1"]);
        }
        net.run(seconds(10));
        hosts[..dead].iter().for_each(|host| net.kill(host));
        net.run(seconds(60));
        for voter in ["v1", "v2", "v3"] {
            let causes = causes(&mut net, voter);
            let all = causes
                .iter()
                .flat_map(|cause| cause.effects.iter().chain([cause]));
            let down = all.filter(|one| {
                one.id.ends_with("/down") && one.severity == ProblemSeverity::Critical
            });
            assert_eq!(down.count(), dead, "{voter}: {causes:#?}");
        }
        hosts[..dead].iter().for_each(|host| net.restart(host));
        net.run(seconds(60));
        assert_causes(&mut net, "v1", &[]);
    }
}
