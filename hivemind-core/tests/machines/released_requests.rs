//! Released applications send the frozen enums. The other tests use the open ones.

use bytes::Bytes;
use hivemind_core::ids::RequestId;
use hivemind_core::machine::{Input, Reply};
use hivemind_core::message::GroupOutcome;
use hivemind_core::regions::{
    GLOBAL, NewRecord, RegionAnswer, RegionCommand, RegionQuery, RegionResult, Subject,
};
use hivemind_core::wire::codec;
use hivemind_core::wire::command::{Command, Outcome};

use crate::network::{Network, seconds};
use crate::record_repairs::table;
use crate::regions::{eu, region};
use crate::repeated_writes::cluster;

fn reply(net: &mut Network, input: impl FnOnce(RequestId) -> Input) -> Reply {
    let request = RequestId(net.nodes["v1"].replies.len() as u64 + 1_000);
    net.handle("v1", input(request).into());
    net.run(seconds(2));
    net.nodes["v1"].replies[&request].clone()
}

#[test]
fn the_control_plane_commits_a_released_command() {
    let mut net = crate::regions::cluster_of(Network::new(), &["r1"]);
    let command = Command::CreateRegion {
        name: eu(),
        voters: 1,
    };
    let proposed = reply(&mut net, |request| Input::Propose { request, command });
    assert!(
        matches!(proposed, Reply::Proposed(Outcome::Committed { .. })),
        "{proposed:?}"
    );
    assert!(region(&net, "v1").is_some());
}

#[test]
fn a_released_write_and_a_released_query_get_released_replies() {
    let mut net = cluster(1 << 20);
    let body = Bytes::from_static(b"blue");
    let write = RegionCommand::Write {
        stream: table(),
        records: vec![NewRecord::new(
            Subject::new("colour").unwrap(),
            body.clone(),
        )],
        author: "v1".into(),
        batch: None,
    };
    let written = reply(&mut net, |request| Input::ProposeToGroup {
        request,
        group: GLOBAL,
        command: codec::encode(&write).into(),
    });
    let Reply::GroupOutcome(GroupOutcome::Applied { result, .. }) = written else {
        panic!("{written:?}")
    };
    let result = codec::decode::<RegionResult, 1_000>(&result).unwrap();
    let RegionResult::Written { first, written: 1 } = result else {
        panic!("{result:?}")
    };

    let query = RegionQuery::Exact {
        stream: table(),
        revisions: vec![first],
    };
    let read = reply(&mut net, |request| Input::QueryGroup {
        request,
        group: GLOBAL,
        query: codec::encode(&query).into(),
        is_linearizable: true,
    });
    let Reply::GroupAnswer(Some(answer)) = read else {
        panic!("{read:?}")
    };
    let answer = codec::decode::<RegionAnswer, 10_000>(&answer).unwrap();
    let RegionAnswer::Records { records, .. } = answer else {
        panic!("{answer:?}")
    };
    assert_eq!(records.len(), 1);
    assert_eq!(records[0].body, body);
}
