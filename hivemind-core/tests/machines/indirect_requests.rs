//! A node cannot reach the leader, but reaches another voter, which passes its requests on.

use hivemind_core::ids::{NodeId, RequestId};
use hivemind_core::machine::{MachineInput, RecoveryError, Reply};
use hivemind_core::problem::ProblemKind;
use hivemind_core::wire::command::Outcome;
use hivemind_core::wire::control_operation::ControlOperation;

use super::network::{Network, NodeKind, seconds};

/// Three voters and a host. The name of the leader comes first.
fn cluster() -> (Network, [String; 3]) {
    let mut net = Network::new();
    net.bootstrap("v1", NodeKind::Voter);
    net.run(seconds(1));
    for (name, kind) in [
        ("v2", NodeKind::Voter),
        ("v3", NodeKind::Voter),
        ("web", NodeKind::Host),
    ] {
        net.start(name, kind, &["v1"]);
        net.run(seconds(2));
    }
    let leader = net.machine("v1").status().leader;
    let mut voters = ["v1", "v2", "v3"].map(str::to_owned);
    voters.sort_by_key(|name| Some(net.node(name)) != leader);
    (net, voters)
}

/// Reads, a valid command and an invalid one get their responses at `name` within 2 s.
fn assert_served(net: &mut Network, name: &str, first_request: u64) {
    let read = first_request;
    let valid = first_request + 1;
    let invalid = first_request + 2;
    eprintln!("round {first_request}");
    let node = net.node(name);
    net.handle(
        name,
        MachineInput::Read {
            request: RequestId(read),
        },
    );
    // The node is not restarting, so the command changes nothing.
    net.propose(name, valid, ControlOperation::FinishRestart { node });
    net.propose(
        name,
        invalid,
        ControlOperation::RemoveVoter {
            node: NodeId::new(1, 999),
        },
    );
    net.run(seconds(2));
    let replies = &net.nodes[name].replies;
    assert!(
        matches!(replies.get(&RequestId(read)), Some(Reply::Readable { .. })),
        "{name}: {:?}",
        replies.get(&RequestId(read))
    );
    assert!(
        matches!(net.outcome(name, valid), Some(Outcome::Committed { .. })),
        "{name}: {:?}",
        net.outcome(name, valid)
    );
    assert!(
        matches!(net.outcome(name, invalid), Some(Outcome::Refused(_))),
        "{name}: {:?}",
        net.outcome(name, invalid)
    );
}

#[test]
fn a_node_that_reaches_only_another_voter_reads_and_writes_through_it() {
    for (is_to_cut, is_from_cut) in [(true, true), (true, false), (false, true)] {
        for is_voter in [true, false] {
            let (mut net, [leader, _, last]) = cluster();
            let name = if is_voter { last } else { "web".to_owned() };
            net.cut_link(&name, &leader, is_to_cut);
            net.cut_link(&leader, &name, is_from_cut);
            eprintln!("CASE {name} to {is_to_cut} from {is_from_cut} leader {leader}");
            net.run(seconds(6));
            for round in 0..4 {
                assert_served(&mut net, &name, 100 + round * 10);
            }
            let status = net.machine(&name).status();
            assert!(!status.condition.degraded, "the others have a majority");
            assert!(
                status
                    .problems
                    .iter()
                    .all(|problem| problem.finding.kind != ProblemKind::NoQuorum),
                "{:?}",
                status.problems
            );
            if is_voter {
                assert_eq!(
                    net.plan_recovery(&name, 0, 1).err(),
                    Some(RecoveryError::HasMajority),
                    "the cluster needs no recovery"
                );
            }
        }
    }
}
