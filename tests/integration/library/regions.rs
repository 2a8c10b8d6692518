//! The client of a region, on a cluster of four nodes of which three vote.

use std::sync::Arc;
use std::sync::atomic::AtomicUsize;
use std::sync::atomic::Ordering::Relaxed;
use std::time::Duration;

use hivemind_client::internal::{
    ApiNode, BoxFuture, DatedReply, Link, NodeAccess, NodeSide as _, Operation, Query, Reply,
    Requests as _, requests,
};
use hivemind_core::wire::access::{Label, PresentedSecret};
use hivemind_core::wire::command::Outcome;
use hivemind_core::wire::control_operation::ControlOperation;
use hivemind_core::wire::grants::Grants;
use hivemind_node::client::{
    ClientError, Consistency, ConsumerConfig, NewRecord, ReadStart, Refusal, RegionClient,
    Revision, Settlement, StreamConfig, StreamName, Subject, SubjectFilter,
};
use hivemind_node::testing::{TestCluster, TestClusterOptions, Views};
use hivemind_node::{JoinTokenRequest, NodeHandle, NodeId, RegionName, Timing};
use hivemind_test_support::wait::within;

fn name(text: &str) -> StreamName {
    StreamName::new(text).unwrap()
}

fn record(subject: &str, body: &str) -> NewRecord {
    NewRecord::new(
        Subject::new(subject).unwrap(),
        body.as_bytes().to_vec().into(),
    )
}

/// Three voters, and a node that may do everything with records.
async fn four_writers() -> TestCluster {
    let token = JoinTokenRequest::for_hosts(1).with_grants(Grants::everything());
    TestClusterOptions::new(4)
        .token(token)
        .start()
        .await
        .unwrap()
}

/// A cluster in which these nodes take part in the region `eu`, which exists.
async fn cluster_with_region(nodes: u16, members: &'static [&'static str]) -> TestCluster {
    let options = TestClusterOptions::new(nodes).configure(move |name, node| {
        match members.contains(&name.as_str()) {
            true => node.region(eu()),
            false => node,
        }
    });
    let cluster = options.start().await.unwrap();
    propose(
        &cluster,
        ControlOperation::CreateRegion {
            name: eu(),
            voters: 3,
        },
    )
    .await;
    cluster
}

fn eu() -> RegionName {
    RegionName::new("eu").unwrap()
}

async fn propose(cluster: &TestCluster, command: ControlOperation) {
    let outcome = within("a command", cluster.node("node1").unwrap().propose(command)).await;
    assert!(matches!(outcome, Outcome::Committed { .. }), "{outcome:?}");
}

/// The names of the voters of `eu`, if all nodes agree about them, and the region does not need
/// others.
fn voters(views: &Views) -> Vec<String> {
    let of_view = |view: &hivemind_node::View| -> Option<Vec<String>> {
        let (_, region) = view.cluster_state.region(&eu())?;
        let name = |node: &NodeId| view.member(*node).map(|member| member.name.to_string());
        if !region.leaving.is_empty() {
            return None;
        }
        region.voters.iter().map(name).collect()
    };
    let mut all = views.values().map(|view| of_view(view).unwrap_or_default());
    let first = all.next().unwrap_or_default();
    if all.all(|other| other == first) {
        first
    } else {
        Vec::new()
    }
}

/// Writes as soon as the region has a leader.
async fn put(client: &RegionClient, key: &str, value: &str) {
    let written = async {
        while let Err(error) = client.put(key, value.to_owned()).await {
            let is_temporary = matches!(
                error,
                ClientError::Unavailable
                    | ClientError::NotReady { .. }
                    | ClientError::NoSuchRegion { .. }
            );
            assert!(is_temporary, "{error}");
            tokio::time::sleep(Duration::from_millis(50)).await;
        }
    };
    within("a write", written).await;
}

#[tokio::test(flavor = "multi_thread", worker_threads = 2)]
async fn a_region_survives_the_loss_of_a_voter_and_a_restart_of_all_nodes() {
    let mut cluster = cluster_with_region(6, &["node3", "node4", "node5", "node6"]).await;
    let views = cluster
        .wait_for("three voters", |views| voters(views).len() == 3)
        .await
        .unwrap();
    let first = voters(&views);
    assert!(!first.contains(&"node1".to_owned()), "{first:?}");
    let outside = cluster.node("node1").unwrap().region("eu");
    put(&outside, "settings/colour", "blue").await;
    let body = async |cluster: &TestCluster, node: &str| {
        let found = within(
            "a read",
            cluster
                .node(node)
                .unwrap()
                .region("eu")
                .get("settings/colour"),
        )
        .await;
        found
            .unwrap()
            .map(|record| String::from_utf8(record.body.to_vec()).unwrap())
    };
    for node in ["node1", "node2", "node4"] {
        assert_eq!(
            body(&cluster, node).await.as_deref(),
            Some("blue"),
            "{node}"
        );
    }
    assert_eq!(
        region(&cluster, "node2")
            .get("settings/colour")
            .await
            .unwrap(),
        None,
        "the region global has other data"
    );

    let timing = Timing::new(
        Duration::from_millis(1_500),
        Duration::from_millis(1_600),
        Duration::from_millis(1_600),
    );
    cluster.node("node1").unwrap().set_timing(timing).await;
    cluster.kill(&first[0]).await.unwrap();
    let replaced = |views: &Views| voters(views).len() == 3 && !voters(views).contains(&first[0]);
    cluster.wait_for("another voter", replaced).await.unwrap();
    cluster
        .node("node1")
        .unwrap()
        .set_timing(Timing::default())
        .await;
    put(&outside, "settings/colour", "red").await;
    cluster.restart(&first[0]).await.unwrap();

    let names: Vec<String> = cluster.names().map(ToString::to_string).collect();
    for name in &names {
        cluster.kill(name).await.unwrap();
    }
    for name in &names {
        cluster.restart(name).await.unwrap();
    }
    cluster
        .wait_for("all nodes", |views| {
            views.len() == names.len() && voters(views).len() == 3
        })
        .await
        .unwrap();
    put(
        &cluster.node("node2").unwrap().region("eu"),
        "settings/size",
        "1",
    )
    .await;
    assert_eq!(body(&cluster, "node1").await.as_deref(), Some("red"));

    propose(&cluster, ControlOperation::DeleteRegion { name: eu() }).await;
    let is_deleted = |views: &Views| {
        views
            .values()
            .all(|view| view.cluster_state.regions().is_empty())
    };
    cluster.wait_for("the deletion", is_deleted).await.unwrap();
    let missing = cluster
        .node("node3")
        .unwrap()
        .region("eu")
        .get("settings/colour")
        .await;
    assert!(
        matches!(missing, Err(ClientError::NoSuchRegion { .. })),
        "{missing:?}"
    );
    propose(
        &cluster,
        ControlOperation::CreateRegion {
            name: eu(),
            voters: 3,
        },
    )
    .await;
    put(
        &cluster.node("node1").unwrap().region("eu"),
        "settings/size",
        "2",
    )
    .await;
    assert_eq!(
        body(&cluster, "node4").await,
        None,
        "a region with the same name starts without records"
    );
    cluster.stop().await;
}

fn region(cluster: &TestCluster, node: &str) -> RegionClient {
    cluster.node(node).unwrap().region("global")
}

#[tokio::test(flavor = "multi_thread", worker_threads = 2)]
async fn every_node_reads_and_writes_and_watchers_survive_the_loss_of_a_voter() {
    let mut cluster = four_writers().await;
    let voter = region(&cluster, "node1");
    let other = region(&cluster, "node4");
    let first = within(
        "a write through a node that does not vote",
        other.put("settings/colour", "blue"),
    )
    .await
    .unwrap();
    let found = within("a read on a voter", voter.get("settings/colour"))
        .await
        .unwrap()
        .unwrap();
    assert_eq!(
        (found.revision, &*found.body, &*found.author),
        (first, b"blue".as_slice(), "node4")
    );
    assert_eq!(
        within(
            "a read through a node that does not vote",
            other.get("settings/colour")
        )
        .await
        .unwrap(),
        Some(found)
    );

    let mut watcher = other.watch("kv", "settings/>").unwrap();
    assert_eq!(
        within("the existing record", watcher.next())
            .await
            .unwrap()
            .records
            .len(),
        1
    );
    cluster.kill("node2").await.unwrap();
    for number in 0..20 {
        within(
            "a write after the loss of a voter",
            voter.put("settings/colour", format!("{number}")),
        )
        .await
        .unwrap();
    }
    let mut seen = Vec::new();
    while seen.len() < 20 {
        let batch = within("the changes", watcher.next()).await.unwrap();
        assert!(!batch.has_gap);
        seen.extend(
            batch
                .records
                .iter()
                .map(|record| String::from_utf8(record.body.to_vec()).unwrap()),
        );
    }
    assert_eq!(
        seen,
        (0..20).map(|number| number.to_string()).collect::<Vec<_>>()
    );

    assert!(
        within("a deletion", other.delete("settings/colour"))
            .await
            .unwrap()
    );
    assert_eq!(
        within("a read", voter.get("settings/colour"))
            .await
            .unwrap(),
        None
    );
    let table = name("kv");
    let stale = other.newest(&table, "settings/size", Consistency::Stale);
    assert_eq!(within("a stale read", stale).await.unwrap(), None);
    cluster.stop().await;
}

#[tokio::test(flavor = "multi_thread", worker_threads = 2)]
async fn a_watcher_of_a_table_gets_all_keys_after_a_gap() {
    let cluster = TestCluster::start(1).await.unwrap();
    let client = region(&cluster, "node1");
    for key in ["a", "b", "c"] {
        within("a write", client.put(key, "1")).await.unwrap();
    }
    let mut watcher = client.watch("kv", ">").unwrap();
    assert_eq!(
        within("all records", watcher.next())
            .await
            .unwrap()
            .records
            .len(),
        3
    );
    let config = StreamConfig {
        max_records: Some(1),
        ..StreamConfig::table()
    };
    client
        .propose(requests::ConfigureStream {
            stream: name("kv"),
            config,
            is_new: false,
        })
        .await
        .unwrap();
    client.delete("a").await.unwrap();
    client.put("b", "2").await.unwrap();
    client.put("b", "3").await.unwrap();
    let all = within("all keys", watcher.next()).await.unwrap();
    let found: Vec<(&str, &[u8])> = all
        .records
        .iter()
        .map(|record| (record.subject.as_str(), &*record.body))
        .collect();
    assert_eq!(
        (found, all.has_gap, all.has_more),
        (vec![("b", b"3".as_slice()), ("c", b"1")], true, false)
    );
    client.put("d", "4").await.unwrap();
    let next = within("the next change", watcher.next()).await.unwrap();
    assert_eq!((next.records.len(), next.has_gap), (1, false));
    cluster.stop().await;
}

#[tokio::test(flavor = "multi_thread", worker_threads = 2)]
async fn a_watcher_on_a_host_with_a_copy_of_the_table_sees_every_change() {
    let cluster = four_writers().await;
    let voter = region(&cluster, "node1");
    let host = region(&cluster, "node4");
    let mut expected = vec![
        within("a write", voter.put("a", "1")).await.unwrap(),
        voter.put("gone", "1").await.unwrap(),
    ];
    expected.push(
        voter
            .write(
                &name("kv"),
                vec![NewRecord::deletion(Subject::new("gone").unwrap())],
            )
            .await
            .unwrap()
            .first,
    );
    within("a read", host.get("a")).await.unwrap();
    let copied = async {
        while cluster.node("node4").unwrap().table_copies().is_empty() {
            tokio::task::yield_now().await;
        }
    };
    within("a copy", copied).await;
    // The cache has never had the deleted key.
    let mut watchers = [ReadStart::After(expected[0]), ReadStart::Oldest]
        .map(|from| host.watch_from(name("kv"), SubjectFilter::all(), from));
    let mut seen = [vec![expected[0]], Vec::new()];
    for count in [0, 1, 3, 1] {
        for _ in 0..count {
            expected.push(voter.put("a", "2").await.unwrap());
        }
        for (watcher, seen) in watchers.iter_mut().zip(&mut seen) {
            while seen.last() < expected.last() {
                let batch = within("changes", watcher.next()).await.unwrap();
                assert!(!batch.has_gap);
                seen.extend(batch.records.iter().map(|record| record.revision));
            }
            assert_eq!(*seen, expected);
        }
    }
    cluster.stop().await;
}

#[tokio::test(flavor = "multi_thread", worker_threads = 2)]
async fn two_readers_share_a_consumer() {
    let cluster = four_writers().await;
    let client = region(&cluster, "node4");
    let config = StreamConfig::log(None);
    let create = requests::ConfigureStream {
        stream: name("orders"),
        config,
        is_new: true,
    };
    within("a new stream", client.propose(create.clone()))
        .await
        .unwrap();
    assert_eq!(
        client.propose(create.clone()).await,
        Err(ClientError::Refused(Refusal::StreamExists {
            stream: name("orders")
        }))
    );
    let stream = name("orders");
    let consumer = name("billing");
    let config = ConsumerConfig::default();
    let create = requests::ConfigureConsumer {
        stream,
        consumer,
        config,
        start: None,
    };
    within("a new consumer", client.propose(create.clone()))
        .await
        .unwrap();

    let (sender, mut seen) = tokio::sync::mpsc::channel(100);
    for node in ["node1", "node4"] {
        let mut reader = region(&cluster, node).consumer(name("orders"), name("billing"));
        let sender = sender.clone();
        tokio::spawn(async move {
            while let Ok(records) = reader.next(5).await {
                for (delivery, record) in records {
                    reader.settle(delivery.revision, Settlement::Done);
                    sender
                        .send((record.subject.to_string(), record.revision))
                        .await
                        .unwrap();
                }
            }
        });
    }
    for number in 0..10 {
        let records = (0..5)
            .map(|subject| record(&format!("order{subject}.created"), &number.to_string()))
            .collect();
        within("a batch", client.write(&name("orders"), records))
            .await
            .unwrap();
    }
    let mut revisions = Vec::new();
    let mut last = std::collections::BTreeMap::<String, Revision>::new();
    while revisions.len() < 50 {
        let (subject, revision) = within("all records", seen.recv()).await.unwrap();
        assert!(
            last.insert(subject, revision)
                .is_none_or(|former| former < revision),
            "the records of a subject stay in order"
        );
        revisions.push(revision);
    }
    revisions.sort();
    revisions.dedup();
    assert_eq!(revisions.len(), 50, "each record goes to one reader");
    let mut all = client.watch_from(
        name("orders"),
        SubjectFilter::new("order1.>").unwrap(),
        ReadStart::Oldest,
    );
    assert_eq!(
        within("the stream", all.next())
            .await
            .unwrap()
            .records
            .len(),
        10
    );
    cluster.stop().await;
}

/// Creates a credential with one grant. Returns its secret.
async fn create_credential(cluster: &TestCluster, grant: &str) -> String {
    let label = Label::new("reader").unwrap();
    let grants = Grants::new([grant.parse().unwrap()]).unwrap();
    let created = cluster
        .node("node1")
        .unwrap()
        .create_credential(label, None, grants)
        .await
        .unwrap();
    created.secret.line().to_owned()
}

#[tokio::test(flavor = "multi_thread", worker_threads = 2)]
async fn a_node_answers_from_its_copy_while_no_voter_answers() {
    let mut cluster = four_writers().await;
    let kv = name("kv");
    let other = region(&cluster, "node4");
    // More keys than one response has.
    for numbers in [0..750, 750..1_500] {
        let records = numbers
            .map(|number| record(&format!("numbers/{number:04}"), "x"))
            .collect();
        within("a write", other.write(&kv, records)).await.unwrap();
    }
    within("a write", other.put("settings/colour", "blue"))
        .await
        .unwrap();
    within("the first read", other.get("settings/colour"))
        .await
        .unwrap();
    let colour = Query::Newest {
        stream: kv.clone(),
        filter: SubjectFilter::new("settings/colour").unwrap(),
        prefix: String::new(),
        after: None,
        limit: 1,
    };
    let credential = create_credential(&cluster, "read global/kv").await;
    let blind = create_credential(&cluster, "read global/orders").await;
    within(
        "a later change",
        region(&cluster, "node1").put("settings/colour", "red"),
    )
    .await
    .unwrap();
    within(
        "a deletion",
        region(&cluster, "node1").delete("numbers/0000"),
    )
    .await
    .unwrap();
    let last = within(
        "the last change",
        region(&cluster, "node1").put("settings/size", "1"),
    )
    .await
    .unwrap();
    let copied = async {
        while cluster
            .node("node4")
            .unwrap()
            .table_copies()
            .iter()
            .all(|copy| copy.revision < last)
        {
            tokio::time::sleep(Duration::from_millis(20)).await;
        }
    };
    within("the copy", copied).await;

    for voter in ["node1", "node2", "node3"] {
        cluster.kill(voter).await.unwrap();
    }
    for is_restarted in [false, true] {
        if is_restarted {
            cluster.restart("node4").await.unwrap();
            cluster
                .wait_for("the last view", |views| views.contains_key("node4"))
                .await
                .unwrap();
        }
        let client = region(&cluster, "node4");
        let found = loop {
            let found = within(
                "a read without voters",
                client.page(&colour, Consistency::Stale),
            )
            .await
            .unwrap();
            // A few seconds pass until the node notices that the voters are gone.
            if found.stale_since.is_some() {
                break found;
            }
            tokio::time::sleep(Duration::from_millis(50)).await;
        };
        assert_eq!(&*found.records[0].body, b"red");
        let all = Query::Newest {
            stream: kv.clone(),
            filter: SubjectFilter::all(),
            prefix: String::new(),
            after: None,
            limit: 10_000,
        };
        assert_eq!(
            client
                .page(&all, Consistency::Stale)
                .await
                .unwrap()
                .records
                .len(),
            1_501
        );
        assert_eq!(
            client.page(&colour, Consistency::Latest).await,
            Err(ClientError::Unavailable)
        );
        assert_eq!(
            client
                .clone()
                .with_credential(&credential)
                .page(&colour, Consistency::Stale)
                .await
                .unwrap(),
            found
        );
        for secret in [blind.as_str(), "unknown"] {
            let refused = client
                .clone()
                .with_credential(secret)
                .page(&colour, Consistency::Stale)
                .await;
            assert!(
                matches!(refused, Err(ClientError::Refused(Refusal::Denied(_)))),
                "{refused:?}"
            );
        }
        let mut watcher = client.watch("kv", "settings/colour").unwrap();
        assert_eq!(
            within("the current records", watcher.next())
                .await
                .unwrap()
                .records,
            found.records
        );
    }
    for voter in ["node1", "node2", "node3"] {
        cluster.restart(voter).await.unwrap();
    }
    put(&region(&cluster, "node1"), "settings/colour", "green").await;
    let client = region(&cluster, "node4");
    let is_updated = async {
        while &*client
            .newest(&kv, "settings/colour", Consistency::Stale)
            .await
            .unwrap()
            .unwrap()
            .body
            != b"green"
        {
            tokio::time::sleep(Duration::from_millis(20)).await;
        }
    };
    within("the copy follows again", is_updated).await;
    cluster.stop().await;
}

/// Passes the requests of a client to a node, and counts them. Each is one round trip to a voter.
#[derive(Debug)]
struct CountedTrips {
    node: NodeHandle,
    trips: AtomicUsize,
}

impl Link for CountedTrips {
    fn send_operation<'a>(
        &'a self,
        client: &'a RegionClient,
        operation: &'a Operation,
        retries_unknown: bool,
    ) -> BoxFuture<'a, Result<Reply, ClientError>> {
        self.trips.fetch_add(1, Relaxed);
        self.node.send_operation(client, operation, retries_unknown)
    }

    fn send_query<'a>(
        &'a self,
        client: &'a RegionClient,
        query: &'a Query,
        consistency: Consistency,
    ) -> BoxFuture<'a, Result<DatedReply, ClientError>> {
        self.trips.fetch_add(1, Relaxed);
        self.node.send_query(client, query, consistency)
    }
}

impl NodeAccess for CountedTrips {
    fn queue<'a>(
        &'a self,
        client: &'a RegionClient,
        stream: &'a StreamName,
        records: &'a [NewRecord],
        key: Option<&'a str>,
    ) -> BoxFuture<'a, Result<(), ClientError>> {
        NodeAccess::queue(&self.node, client, stream, records, key)
    }

    fn api_node(&self) -> &dyn ApiNode {
        &self.node
    }

    fn label_of(&self, secret: &PresentedSecret) -> Option<Arc<str>> {
        self.node.label_of(secret)
    }

    fn is_running(&self) -> bool {
        self.node.is_running()
    }
}

#[tokio::test(flavor = "multi_thread", worker_threads = 2)]
async fn a_fetch_is_one_round_trip_that_acknowledges_and_returns_the_bodies() {
    let cluster = four_writers().await;
    let client = region(&cluster, "node1");
    let create = requests::ConfigureStream {
        stream: name("orders"),
        config: StreamConfig::log(None),
        is_new: true,
    };
    within("a new stream", client.propose(create.clone()))
        .await
        .unwrap();
    // Only three of the large ones fit in a response.
    let bodies: Vec<String> = (0..10)
        .map(|number| {
            number
                .to_string()
                .repeat(if number < 6 { 1 } else { 400 << 10 })
        })
        .collect();
    for body in &bodies {
        within(
            "a write",
            client.write(&name("orders"), vec![record("order", body)]),
        )
        .await
        .unwrap();
    }
    // The leader, two followers, and a node that does not vote.
    for node in ["node1", "node2", "node3", "node4"] {
        let stream = name("orders");
        let consumer = name(node);
        let config = ConsumerConfig::default();
        within(
            "a consumer",
            client.propose(requests::ConfigureConsumer {
                stream,
                consumer,
                config,
                start: None,
            }),
        )
        .await
        .unwrap();
        let counted = Arc::new(CountedTrips {
            node: cluster.node(node).unwrap().clone(),
            trips: AtomicUsize::new(0),
        });
        let mut reader = RegionClient::of_node(counted.clone(), "global", node.into())
            .consumer(name("orders"), name(node));
        let mut expected = bodies.iter();
        for (number, (max, count)) in [(2, 2), (4, 4), (100, 3), (100, 1)].into_iter().enumerate() {
            let records = match number {
                0 => within("a fetch", reader.fetch(max)).await.unwrap(),
                _ => within("a fetch", reader.next(max)).await.unwrap(),
            };
            assert_eq!(
                (records.len(), counted.trips.swap(0, Relaxed)),
                (count, 1),
                "fetch {number} on {node}"
            );
            for (delivery, record) in records {
                assert!(
                    record.body == expected.next().unwrap().as_bytes() && delivery.attempt == 1,
                    "{delivery:?}"
                );
                reader.settle(delivery.revision, Settlement::Done);
            }
            if number == 0 {
                // After a full fetch, the next one does not ask first whether there are records.
                within("an acknowledgement", reader.flush()).await.unwrap();
                assert_eq!(counted.trips.swap(0, Relaxed), 1);
            }
        }
    }
    cluster.stop().await;
}
