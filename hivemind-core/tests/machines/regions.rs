//! Regions that operators create: their voters fail, leave, and return.

use std::collections::BTreeSet;
use std::time::Duration;

use bytes::Bytes;
use hivemind_core::ids::{GroupId, RequestId};
use hivemind_core::machine::{MachineInput, Reply};
use hivemind_core::message::GroupOutcome;
use hivemind_core::regions::{
    DEFAULT_TABLE, GLOBAL, NewRecord, ReadStart, Revision, StreamName, Subject, SubjectFilter,
};
use hivemind_core::wire::command::{Outcome, Refusal};
use hivemind_core::wire::control_operation::ControlOperation;
use hivemind_core::wire::event::LeaveReason;
use hivemind_core::wire::region::{RegionInfo, RegionName};
use hivemind_records::{Operation, Query, wire};

use crate::backup::{backup, restore};
use crate::content::{Content, KeySet, for_each_content};
use crate::network::{Network, NodeKind, keys_of, seconds};
use crate::recovery::recover;
use hivemind_core::keys::Keys as _;

pub(crate) const HOSTS: [&str; 5] = ["r1", "r2", "r3", "r4", "r5"];

pub(crate) fn eu() -> RegionName {
    RegionName::new("eu").expect("a valid name")
}

/// Three voters of the control plane, and `hosts` that take part in the region `eu`, which has
/// three voters.
pub(crate) fn cluster(hosts: &[&str]) -> Network {
    Content::Records.cluster(hosts)
}

/// Like [`cluster`], before the region is created.
pub(crate) fn cluster_of(mut net: Network, hosts: &[&str]) -> Network {
    net.settings.control.recovery_key = Some(keys_of("recovery").public());
    net.bootstrap("v1", NodeKind::Voter);
    net.run(seconds(1));
    for name in ["v2", "v3"] {
        net.start(name, NodeKind::Voter, &["v1"]);
        net.run(seconds(2));
    }
    for name in hosts {
        net.start(name, NodeKind::RegionHost, &["v1", "v2", "v3"]);
        net.run(seconds(1));
    }
    net
}

/// Proposes an operation, and returns its outcome.
pub(crate) fn propose(net: &mut Network, at: &str, operation: ControlOperation) -> Outcome {
    let request = RequestId(net.nodes[at].replies.len() as u64 + 10_000);
    net.propose(at, request.0, operation);
    net.run(seconds(7));
    match net.nodes[at].replies.get(&request) {
        Some(Reply::Proposed(outcome)) => outcome.clone(),
        other => panic!("{other:?}"),
    }
}

pub(crate) fn commit(net: &mut Network, at: &str, operation: ControlOperation) {
    let outcome = propose(net, at, operation);
    assert!(matches!(outcome, Outcome::Committed { .. }), "{outcome:?}");
}

pub(crate) fn region(net: &Network, at: &str) -> Option<(GroupId, RegionInfo)> {
    let (group, region) = net.machine(at).view()?.cluster_state.region(&eu())?;
    Some((group, region.clone()))
}

/// The names of the voters that the node `at` knows.
pub(crate) fn voters(net: &Network, at: &str) -> BTreeSet<String> {
    let view = net.machine(at).view().expect("a member");
    let region = region(net, at).expect("it exists").1;
    region
        .voters
        .iter()
        .map(|node| {
            view.member(*node)
                .expect("its details are known")
                .name
                .to_string()
        })
        .collect()
}

/// Sets a key through the node `at`. Returns whether it was confirmed.
pub(crate) fn put(net: &mut Network, at: &str, key: &str) -> bool {
    put_into(net, at, region(net, at).expect("it exists").0, key)
}

pub(crate) fn put_into(net: &mut Network, at: &str, group: GroupId, key: &str) -> bool {
    if group.is_state_machine() {
        return KeySet::put(net, at, group, key);
    }
    put_within(net, (at, group), key, Bytes::from_static(b"1"), seconds(7))
}

pub(crate) fn put_within(
    net: &mut Network,
    (at, group): (&str, GroupId),
    key: &str,
    body: Bytes,
    time: Duration,
) -> bool {
    let record = NewRecord::new(Subject::new(key).expect("a valid key"), body);
    let stream = StreamName::new(DEFAULT_TABLE).expect("a valid name");
    let command = Operation::Write {
        stream,
        records: [record].into(),
        author: at.into(),
        batch: None,
    };
    let request = RequestId(net.nodes[at].replies.len() as u64 + 20_000);
    net.handle(
        at,
        MachineInput::ProposeToGroup {
            request,
            group,
            command: wire::encode_operation(&command).into(),
        },
    );
    net.run(time);
    match net.nodes[at].replies.get(&request) {
        Some(Reply::GroupOutcome(GroupOutcome::Applied { result, .. })) => {
            matches!(
                wire::decode_result(result),
                Some(Ok(hivemind_records::Reply::Written(_)))
            )
        }
        Some(Reply::GroupOutcome(_)) => false,
        other => panic!("{other:?}"),
    }
}

/// The response that the node `at` gets.
fn ask(
    net: &mut Network,
    at: &str,
    query: &Query,
    is_linearizable: bool,
) -> Option<Result<hivemind_records::Reply, hivemind_records::Refusal>> {
    let (group, _) = region(net, at)?;
    let request = RequestId(net.nodes[at].replies.len() as u64 + 30_000);
    net.handle(
        at,
        MachineInput::QueryGroup {
            request,
            group,
            query: wire::encode_query(query).into(),
            is_linearizable,
        },
    );
    net.run(seconds(7));
    let Some(Reply::GroupAnswer(answer)) = net.nodes[at].replies.get(&request) else {
        panic!("no reply")
    };
    Some(wire::decode_answer(query, answer.as_ref()?).expect("answers decode"))
}

fn all_keys() -> Query {
    let stream = StreamName::new(DEFAULT_TABLE).expect("a valid name");
    Query::Newest {
        stream,
        filter: SubjectFilter::all(),
        prefix: String::new(),
        after: None,
        limit: 100,
    }
}

/// All keys, as the node `at` reads them. `None` without a response.
pub(crate) fn keys(net: &mut Network, at: &str) -> Option<Vec<String>> {
    read_keys(net, at, true)
}

fn read_keys(net: &mut Network, at: &str, is_linearizable: bool) -> Option<Vec<String>> {
    let (group, _) = region(net, at)?;
    if group.is_state_machine() {
        return KeySet::keys(net, at, group, is_linearizable);
    }
    match ask(net, at, &all_keys(), is_linearizable)? {
        Ok(hivemind_records::Reply::Page(page)) => Some(
            page.records
                .iter()
                .map(|record| record.subject.to_string())
                .collect(),
        ),
        other => panic!("{other:?}"),
    }
}

pub(crate) fn kill(net: &mut Network, names: &[&str]) {
    names.iter().for_each(|name| net.kill(name));
}

for_each_content!(
    a_region_keeps_its_records_while_it_shrinks_and_grows,
    a_region_waits_for_enough_hosts_and_then_serves_all_nodes,
    a_voter_that_leaves_is_replaced_first_and_its_successor_has_all_records,
    a_host_that_is_replaced_deletes_its_copy_and_can_take_part_again,
    a_region_that_lost_its_majority_continues_when_the_voters_return,
    an_operator_continues_a_region_with_the_copy_of_one_voter,
    the_lost_voters_of_a_region_can_be_evicted_but_not_the_last_one,
    a_region_can_be_recovered_before_the_failure_of_its_voters_is_known,
    a_region_survives_that_the_control_plane_is_recovered,
    the_lost_voters_of_a_region_can_be_evicted_directly_after_a_restore,
    a_backup_continues_a_region_only_if_its_voters_are_lost_too,
);

fn a_region_waits_for_enough_hosts_and_then_serves_all_nodes(content: Content) {
    let mut net = content.cluster(&HOSTS[..2]);
    assert!(voters(&net, "v1").is_empty());
    net.start("r3", NodeKind::RegionHost, &["v1"]);
    net.run(seconds(5));
    assert_eq!(
        voters(&net, "v2"),
        BTreeSet::from(["r1", "r2", "r3"].map(str::to_owned))
    );
    net.start("h1", NodeKind::Host, &["v1"]);
    net.run(seconds(3));
    for (number, name) in ["v1", "r2", "h1"].into_iter().enumerate() {
        assert!(put(&mut net, name, &format!("k{number}")), "{name}");
        assert_eq!(keys(&mut net, name).unwrap().len(), number + 1, "{name}");
    }
    assert_eq!(
        propose(&mut net, "v1", content.creation(3)),
        Outcome::Refused(Refusal::RegionExists { name: eu() })
    );
}

fn a_region_keeps_its_records_while_it_shrinks_and_grows(content: Content) {
    let mut net = content.cluster(&HOSTS[..3]);
    for size in [1, 3] {
        assert!(put(&mut net, "v1", &format!("k{size}")));
        commit(
            &mut net,
            "v1",
            ControlOperation::ResizeRegion {
                name: eu(),
                voters: size,
            },
        );
        net.run(seconds(10));
        let (_, resized) = region(&net, "v1").unwrap();
        assert!(
            resized.is_settled() && resized.voters.len() == usize::from(size),
            "{resized:?}"
        );
    }
    // For some time, it had the only replica.
    kill(&mut net, &["r1"]);
    net.run(seconds(10));
    assert_eq!(keys(&mut net, "v2").unwrap().len(), 2);
    assert_eq!(
        propose(
            &mut net,
            "v1",
            ControlOperation::ResizeRegion {
                name: eu(),
                voters: 2
            }
        ),
        Outcome::Refused(Refusal::RegionSize)
    );
}

fn a_voter_that_leaves_is_replaced_first_and_its_successor_has_all_records(content: Content) {
    let mut net = content.cluster(&HOSTS[..4]);
    assert!(put(&mut net, "v1", "a"));
    let leaving = net.node("r1");
    commit(
        &mut net,
        "v1",
        ControlOperation::Leave {
            node: leaving,
            reason: LeaveReason::Requested,
        },
    );
    net.run(seconds(2));
    assert_eq!(
        voters(&net, "v3"),
        BTreeSet::from(["r2", "r3", "r4"].map(str::to_owned))
    );
    kill(&mut net, &["r2"]);
    assert_eq!(keys(&mut net, "v2"), Some(vec!["a".to_owned()]));
    net.run(seconds(60));
    assert_eq!(
        voters(&net, "v3"),
        BTreeSet::from(["r2", "r3", "r4"].map(str::to_owned)),
        "no other host can replace r2"
    );
    assert!(put(&mut net, "v1", "b"));
    net.restart("r2");
    net.run(seconds(20));
    assert_eq!(voters(&net, "v3").len(), 3);
}

#[test]
fn a_voter_that_is_behind_catches_up_although_the_others_keep_large_snapshots_and_old_entries_only_on_disk()
 {
    let mut net = cluster(&HOSTS[..3]);
    let group = region(&net, "v1").unwrap().0;
    let status = |net: &Network, name: &str| {
        net.machine(name)
            .groups()
            .find(|status| status.group == group)
            .unwrap()
    };
    let write = |net: &mut Network, at: &str, count: usize| {
        for number in 0..count {
            assert!(put_within(
                net,
                (at, group),
                &format!("k{number}"),
                vec![b'x'; 500_000].into(),
                Duration::from_millis(100)
            ));
        }
        net.run(seconds(1));
    };
    let mut voters = ["r1", "r2", "r3"];
    voters.sort_by_key(|name| Some(net.node(name)) != status(&net, "r1").leader);
    let [leader, follower, behind] = voters;

    // The last entry causes a snapshot. The leader must encode the same one again.
    net.kill(behind);
    write(&mut net, leader, 17);
    net.restart(behind);
    net.run(seconds(10));
    assert_eq!(status(&net, behind).applied, status(&net, leader).applied);

    // The follower becomes the leader. It has neither its snapshot nor all later entries in memory.
    net.kill(behind);
    write(&mut net, leader, 12);
    net.kill(leader);
    net.restart(behind);
    net.run(seconds(10));
    assert!(put(&mut net, behind, "last"));
    assert_eq!(status(&net, behind).applied, status(&net, follower).applied);

    kill(&mut net, &[follower, behind]);
    voters.iter().for_each(|name| net.restart(name));
    net.run(seconds(10));
    assert!(put(&mut net, leader, "after"));
    assert!(
        voters
            .iter()
            .all(|name| status(&net, name).applied == status(&net, leader).applied),
        "the disks have everything"
    );
}

fn a_host_that_is_replaced_deletes_its_copy_and_can_take_part_again(content: Content) {
    let mut net = content.cluster(&HOSTS[..4]);
    let group = region(&net, "v1").unwrap().0;
    assert!(put(&mut net, "v1", "a"));
    let has_copy = |net: &Network, name: &str| {
        net.machine(name)
            .groups()
            .any(|status| status.group == group && status.applied.is_some())
    };
    assert!(has_copy(&net, "r1") && !has_copy(&net, "r4"));
    // It does not take part any more, and later again.
    net.restart_as("r1", NodeKind::Host);
    net.run(seconds(20));
    assert!(!has_copy(&net, "r1") && has_copy(&net, "r4"));
    net.restart_as("r1", NodeKind::RegionHost);
    net.restart_as("r4", NodeKind::Host);
    net.run(seconds(20));
    assert_eq!(
        voters(&net, "v3"),
        BTreeSet::from(["r1", "r2", "r3"].map(str::to_owned))
    );
    assert!(has_copy(&net, "r1") && !has_copy(&net, "r4"));
    assert_eq!(keys(&mut net, "r1"), Some(vec!["a".to_owned()]));
}

fn a_region_that_lost_its_majority_continues_when_the_voters_return(content: Content) {
    let mut net = content.cluster(&HOSTS[..5]);
    assert!(put(&mut net, "v1", "a"));
    let before = ["r1", "r2", "r3"].map(|name| net.node(name));
    kill(&mut net, &["r1", "r2", "r3"]);
    net.run(seconds(90));
    assert!(!put(&mut net, "v1", "b"));
    let state = &net.machine("v1").view().unwrap().cluster_state;
    assert!(
        before.iter().all(|name| state.is_member(*name)),
        "only they have the data"
    );
    let title = format!("the {} eu", region(&net, "v1").unwrap().0.kind());
    let problems: Vec<String> = ["v1", "v2", "v3"]
        .iter()
        .flat_map(|voter| net.machine(voter).status().problems)
        .map(|problem| problem.finding.message)
        .filter(|message| message.contains(&title))
        .collect();
    assert!(
        matches!(&problems[..], [problem] if problem.contains("hivemind region recover eu")),
        "{problems:?}"
    );
    HOSTS[..3].iter().for_each(|name| net.restart(name));
    net.run(seconds(20));
    assert_eq!(keys(&mut net, "v1"), Some(vec!["a".to_owned()]));
    assert!(put(&mut net, "v1", "c"));
}

fn an_operator_continues_a_region_with_the_copy_of_one_voter(content: Content) {
    let mut net = content.cluster(&HOSTS[..5]);
    assert!(put(&mut net, "v1", "a"));
    for name in &HOSTS[1..3] {
        net.kill(name);
        net.lose_disk(name);
    }
    net.kill("r1");
    net.restart("r1");
    net.run(seconds(20));
    assert_eq!(keys(&mut net, "r1"), None);
    for _ in 0..2 {
        assert_eq!(
            read_keys(&mut net, "r1", false).unwrap(),
            ["a"],
            "the last voter answers with its copy"
        );
    }
    let node = net.node("r1");
    let group = region(&net, "v1").unwrap().0;
    commit(
        &mut net,
        "r1",
        ControlOperation::RecoverRegion { node, group },
    );
    net.run(seconds(20));
    assert_ne!(
        region(&net, "v1").unwrap().0,
        group,
        "the lost voters cannot change it any more"
    );
    assert_eq!(
        voters(&net, "v1"),
        BTreeSet::from(["r1", "r4", "r5"].map(str::to_owned))
    );
    assert_eq!(keys(&mut net, "v2"), Some(vec!["a".to_owned()]));
    // The first proposal of v1 to the new group has the same id as its first one to the former
    // group.
    assert!(put(&mut net, "v1", "c"));
    HOSTS
        .iter()
        .filter(|name| !["r2", "r3"].contains(name))
        .for_each(|name| net.restart(name));
    net.run(seconds(10));
    assert!(put(&mut net, "v2", "b"));
    assert_eq!(keys(&mut net, "r4").unwrap(), ["a", "b", "c"]);
}

fn the_lost_voters_of_a_region_can_be_evicted_but_not_the_last_one(content: Content) {
    let mut net = content.cluster(&HOSTS[..3]);
    assert!(put(&mut net, "v1", "a"));
    let [node, lost @ ..] = ["r1", "r2", "r3"].map(|name| net.node(name));
    kill(&mut net, &["r2", "r3"]);
    net.run(seconds(20));
    let evict = |node| ControlOperation::Leave {
        node,
        reason: LeaveReason::Evicted,
    };
    lost.into_iter()
        .for_each(|node| commit(&mut net, "v1", evict(node)));
    assert!(matches!(
        propose(&mut net, "v1", evict(node)),
        Outcome::Refused(Refusal::Invalid { .. })
    ));
    let group = region(&net, "v1").unwrap().0;
    commit(
        &mut net,
        "r1",
        ControlOperation::RecoverRegion { node, group },
    );
    assert!(
        matches!(
            propose(&mut net, "v1", evict(node)),
            Outcome::Refused(Refusal::Invalid { .. })
        ),
        "no other host takes part"
    );
    net.start("r4", NodeKind::RegionHost, &["v1"]);
    net.run(seconds(10));
    commit(&mut net, "v1", evict(node));
    assert_eq!(keys(&mut net, "v2"), Some(vec!["a".to_owned()]));
}

fn a_region_can_be_recovered_before_the_failure_of_its_voters_is_known(content: Content) {
    let mut net = content.cluster(&HOSTS[..3]);
    kill(&mut net, &HOSTS[1..3]);
    let node = net.node("r1");
    let group = region(&net, "v1").unwrap().0;
    commit(
        &mut net,
        "r1",
        ControlOperation::RecoverRegion { node, group },
    );
    net.run(seconds(30));
    let recovered = region(&net, "v1").unwrap().1;
    assert!(
        recovered.has_started && recovered.members().eq([node]),
        "{recovered:?}"
    );
    assert!(put(&mut net, "v1", "a"));
}

#[test]
fn a_reader_of_a_deleted_region_gets_a_gap_in_the_next_one_of_that_name() {
    let mut net = cluster(&HOSTS[..3]);
    assert!(put(&mut net, "v1", "old"));
    commit(
        &mut net,
        "v1",
        ControlOperation::DeleteRegion { name: eu() },
    );
    commit(
        &mut net,
        "v1",
        ControlOperation::CreateRegion {
            name: eu(),
            voters: 3,
        },
    );
    assert!(put(&mut net, "v1", "new"));
    let stream = StreamName::new(DEFAULT_TABLE).unwrap();
    let filter = SubjectFilter::all();
    let from = ReadStart::After(Revision(1));
    let answer = ask(
        &mut net,
        "v2",
        &Query::Records {
            stream,
            filter,
            from,
            limit: 10,
            wait: false,
        },
        true,
    );
    assert!(
        matches!(&answer, Some(Ok(hivemind_records::Reply::Page(page))) if page.has_gap && page.records.len() == 1),
        "{answer:?}"
    );
}

fn a_region_survives_that_the_control_plane_is_recovered(content: Content) {
    let mut net = content.cluster(&HOSTS[..4]);
    assert!(put(&mut net, "v1", "a"));
    kill(&mut net, &["v2", "v3"]);
    net.run(seconds(20));
    assert!(
        put(&mut net, "r1", "b"),
        "the region does not need the control plane"
    );
    recover(&mut net, "v1", Some("recovery")).unwrap();
    net.run(seconds(60));
    assert_eq!(keys(&mut net, "v1").unwrap().len(), 2);
    // The voters of the region still replace each other.
    let replaced = voters(&net, "v1").into_iter().next().unwrap();
    kill(&mut net, &[&replaced]);
    net.run(seconds(60));
    assert!(voters(&net, "v1").len() == 3 && !voters(&net, "v1").contains(&replaced));
    commit(
        &mut net,
        "v1",
        ControlOperation::DeleteRegion { name: eu() },
    );
    commit(&mut net, "v1", content.creation(3));
    net.run(seconds(5));
    assert_eq!(keys(&mut net, "v1"), Some(Vec::new()));
}

fn the_lost_voters_of_a_region_can_be_evicted_directly_after_a_restore(content: Content) {
    let mut net = content.cluster(&HOSTS[..3]);
    let backup = backup(&net, "v1");
    let lost = ["r2", "r3"].map(|name| net.node(name));
    kill(&mut net, &["v1", "v2", "v3", "r2", "r3"]);
    restore(&mut net, "v4", backup, 1, Some("recovery"));
    net.run(seconds(10));
    let evict = |node| ControlOperation::Leave {
        node,
        reason: LeaveReason::Evicted,
    };
    lost.into_iter()
        .for_each(|node| commit(&mut net, "v4", evict(node)));
    let last = net.node("r1");
    assert!(matches!(
        propose(&mut net, "v4", evict(last)),
        Outcome::Refused(Refusal::Invalid { .. })
    ));
}

fn a_backup_continues_a_region_only_if_its_voters_are_lost_too(content: Content) {
    for are_lost in [false, true] {
        let mut net = content.network();
        net.settings.control.recovery_key = Some(keys_of("recovery").public());
        // An application would create its state machine with the cluster.
        net.bootstrap("v1", NodeKind::Voter);
        net.run(seconds(1));
        net.restart_as("v1", NodeKind::RegionVoter);
        net.run(seconds(2));
        let others = ["r1", "r2", "r3"];
        others
            .iter()
            .for_each(|name| net.start(name, NodeKind::RegionHost, &["v1"]));
        net.run(seconds(5));
        commit(&mut net, "v1", content.creation(3));
        net.run(seconds(5));
        assert!(voters(&net, "v1").contains("v1"));
        assert!(put(&mut net, "v1", "old"));
        let backup = backup(&net, "v1");
        let last_change = |net: &Network, name: &str| {
            net.machine(name)
                .region_copy(region(net, name).unwrap().0)
                .unwrap()
                .end
                .time
        };
        let saved = last_change(&net, "v1");
        assert!(put(&mut net, "r1", "new"));
        assert!(last_change(&net, "v1") > saved);
        net.kill("v1");
        net.lose_disk("v1");
        let lost = if are_lost { &others[..2] } else { &[] };
        for name in lost {
            net.kill(name);
            net.lose_disk(name);
        }
        restore(&mut net, "v4", backup, 1, Some("recovery"));
        net.run(seconds(60));
        if are_lost {
            assert_eq!(keys(&mut net, "v4"), None);
            assert_eq!(last_change(&net, "v4"), saved);
            let node = net.node("v4");
            let group = region(&net, "v4").unwrap().0;
            commit(
                &mut net,
                "v4",
                ControlOperation::RecoverRegion { node, group },
            );
            net.run(seconds(10));
        }
        let expected = if are_lost {
            vec!["old"]
        } else {
            vec!["new", "old"]
        };
        assert_eq!(keys(&mut net, "v4").unwrap(), expected);
    }
}

#[test]
fn a_voter_that_does_not_reach_the_leader_of_its_region_asks_another_voter() {
    // One of these links is that of a follower to the leader.
    for (one, other) in [("r1", "r2"), ("r1", "r3"), ("r2", "r3")] {
        let mut net = cluster(&HOSTS[..3]);
        net.cut_link(one, other, true);
        net.cut_link(other, one, true);
        net.run(seconds(5));
        for (number, name) in [one, other].into_iter().enumerate() {
            assert!(
                put(&mut net, name, &format!("k{number}")),
                "{name} without the link {one} - {other}"
            );
            assert_eq!(
                keys(&mut net, name).map(|keys| keys.len()),
                Some(number + 1),
                "{name} without the link {one} - {other}"
            );
        }
    }
}

#[test]
fn without_a_majority_a_write_is_refused_at_once() {
    let mut net = cluster_of(Network::new(), &["r1"]);
    kill(&mut net, &["v2", "v3"]);
    net.run(seconds(15));
    for at in ["v1", "r1"] {
        net.handle(
            at,
            MachineInput::ProposeToGroup {
                request: RequestId(20_000),
                group: GLOBAL,
                command: Vec::new().into(),
            },
        );
        assert_eq!(
            net.nodes[at].replies.get(&RequestId(20_000)),
            Some(&Reply::GroupOutcome(GroupOutcome::NoLeader)),
            "{at}"
        );
    }
}
