//! How a region replicates records to the voters.

use super::{
    VOTERS, all_know, commit, host, kill_after_announcement, start_healthy_cluster, voter,
    voter_count,
};
use crate::{ClusterHarness, timeouts};
use hivemind_core::regions::{DEFAULT_TABLE, NewRecord, StreamName, Subject, SubjectFilter};
use hivemind_core::wire::control_operation::ControlOperation;
use hivemind_core::wire::event::LeaveReason;
use hivemind_records::requests;

const KEY: &str = "settings/colour";

fn table() -> StreamName {
    StreamName::new(DEFAULT_TABLE).expect("a valid name")
}

fn put<S: ClusterHarness>(cluster: &mut S, name: &str, value: &'static str) {
    let record = NewRecord::new(Subject::new(KEY).expect("a valid key"), value.into());
    let result = cluster.change_region(
        name,
        requests::Write {
            stream: table(),
            records: vec![record].into(),
            author: name.into(),
            batch: None,
        },
    );
    assert_eq!(result.count, 1);
}

fn get<S: ClusterHarness>(cluster: &mut S, name: &str) -> String {
    let filter = SubjectFilter::new(KEY).expect("a valid filter");
    let page = cluster.ask_region(
        name,
        requests::Newest {
            stream: table(),
            filter,
            prefix: String::new(),
            after: None,
            limit: 1,
        },
    );
    assert_eq!(page.records.len(), 1, "{page:?}");
    String::from_utf8_lossy(&page.records[0].body).into_owned()
}

/// Any member can read and write them. They survive a restart of all voters, and follow when other
/// members become voters.
pub fn records_survive_restarts_and_changes_of_the_voters<S: ClusterHarness>(
    options: S::Options,
) -> S {
    let mut cluster: S = start_healthy_cluster(options, vec![host("web1", 1)]);
    let timeout = timeouts::join(cluster.settings());
    put(&mut cluster, "web1", "blue");
    for name in VOTERS.iter().chain(&["web1"]) {
        assert_eq!(get(&mut cluster, name), "blue");
    }

    kill_after_announcement(&mut cluster, &VOTERS);
    VOTERS.iter().for_each(|name| cluster.restart(name));
    cluster.wait_until("all voters are back", timeout, |views| {
        all_know(views, 4, 4)
    });
    assert_eq!(
        get(&mut cluster, "voter1"),
        "blue",
        "it survives the restart"
    );

    cluster.add_node(voter("voter4"));
    cluster.wait_until("another member can vote", timeout, |views| {
        all_know(views, 5, 5)
    });
    let evicted = cluster.id("voter1");
    commit(
        &mut cluster,
        "voter2",
        ControlOperation::Leave {
            node: evicted,
            reason: LeaveReason::Evicted,
        },
    );
    cluster.wait_until("it votes instead", timeout, |views| {
        ["voter2", "voter3", "voter4"].iter().all(|name| {
            views.get(*name).is_some_and(|view| {
                voter_count(view) == 3 && !view.cluster_state.is_member(evicted)
            })
        })
    });
    put(&mut cluster, "voter4", "red");
    assert_eq!(get(&mut cluster, "web1"), "red");
    cluster
}
