//! Whole groups over a small state machine.

pub(crate) mod fixture;

use hivemind_types::ids::Index;
use hivemind_types::testing::fixture::id;
use hivemind_types::wire::event::VotingStatus;

use self::fixture::{Cluster, Node, Outcome};
use crate::{GroupMessage, NotApplied, VotingChange};

#[test]
fn a_proposal_of_a_follower_is_applied_once_on_all_voters() {
    let mut cluster = Cluster::of_three();
    let follower = cluster.follower();
    cluster.node(follower).propose(7);
    cluster.await_numbers(&[7]);

    cluster.node(follower).propose(7);
    cluster.node(follower).propose(8);
    cluster.await_numbers(&[7, 8]);
    assert_eq!(cluster.node(follower).outcomes, [Outcome::Applied; 3]);
}

#[test]
fn a_failover_keeps_committed_entries_and_the_old_leader_catches_up() {
    let mut cluster = Cluster::of_three();
    let old = cluster.elect();
    cluster.node(old).propose(1);
    cluster.run_until(|cluster| cluster.nodes[&old].outcomes == [Outcome::Applied]);
    // This entry reaches only the leader's disk.
    cluster.node(old).propose(2);
    let stopped = cluster.nodes.remove(&old).unwrap();

    let new = cluster.elect();
    assert!(cluster.node(new).group.term() > stopped.group.term());
    cluster.node(new).propose(3);
    cluster.nodes.insert(old, stopped.restart());
    cluster.await_numbers(&[1, 3]);
}

#[test]
fn a_leader_without_a_quorum_steps_down_and_reports_an_unknown_outcome() {
    let mut cluster = Cluster::of_three();
    let leader = cluster.elect();
    cluster.nodes.retain(|node, _| *node == leader);
    cluster.node(leader).propose(1);
    cluster.run_until(|cluster| !cluster.nodes[&leader].group.is_leader());

    let node = cluster.node(leader);
    assert_eq!(node.outcomes, [Outcome::NotApplied(NotApplied::Unknown)]);
    assert!(node.numbers().is_empty());
}

#[test]
fn a_read_on_a_follower_sees_an_acknowledged_write() {
    let mut cluster = Cluster::of_three();
    let leader = cluster.elect();
    let follower = cluster.follower();
    cluster.node(leader).propose(1);
    cluster.run_until(|cluster| cluster.nodes[&leader].outcomes == [Outcome::Applied]);

    let node = cluster.node(follower);
    assert!(node.numbers().is_empty(), "the commit has not arrived yet");
    let read = node.group.next_internal_id(&node.host);
    node.group.read_index(read, &mut node.host);
    node.process();
    cluster.run_until(|cluster| cluster.nodes[&follower].reads == [Some(Index(1))]);
}

#[test]
fn a_new_learner_gets_a_snapshot_and_then_follows_the_log() {
    let mut cluster = Cluster::of_three();
    let leader = cluster.elect();
    cluster.node(leader).propose(1);
    cluster.await_numbers(&[1]);

    cluster.nodes.insert(id(4), Node::learner(id(4)));
    let change = VotingChange {
        node: id(4),
        status: VotingStatus::Learner,
    };
    let node = cluster.node(leader);
    assert!(node.group.change_voters(&[change], &node.host));
    node.process();
    cluster.await_numbers(&[1]);

    cluster.node(leader).propose(2);
    cluster.await_numbers(&[1, 2]);
    assert_eq!(cluster.node(id(4)).installed_snapshots, 1);
}

#[test]
fn the_majority_outvotes_a_replica_that_differs() {
    let mut cluster = Cluster::of_three();
    let follower = cluster.follower();
    cluster.node(follower).propose(1);
    cluster.await_numbers(&[1]);
    cluster.node(follower).corrupt();
    cluster.run_until(|cluster| {
        let status = cluster.nodes[&follower].group.comparison_status().unwrap();
        status
            .last
            .is_some_and(|verdict| verdict.differing == [follower].into())
    });
}

#[test]
fn a_malformed_message_is_an_error_and_the_group_continues() {
    let mut cluster = Cluster::of_three();
    let leader = cluster.elect();
    let follower = cluster.follower();
    let node = cluster.node(leader);
    let message = GroupMessage::Raft(vec![0xff; 8].into());
    let result = node.group.handle_message(follower, message, &mut node.host);
    assert!(result.is_err());
    node.propose(1);
    cluster.await_numbers(&[1]);
}
