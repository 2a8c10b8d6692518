//! What an application does on the leader of its state machine, and without one.

use std::time::Duration;

use hivemind_node::testing::{TestCluster, TestClusterError, TestClusterOptions};
use hivemind_node::{
    Grants, JoinTokenRequest, Right, Role, RoleSpec, StateMachine, StateMachineError, View,
};
use hivemind_test_support::wait::within;
use tokio::sync::mpsc;
use tokio::time::Instant;

#[derive(Clone)]
struct Sum(u8);

impl StateMachine for Sum {
    const NAME: &str = "sum";
    type Command = u8;
    type Query = ();
    type Output = u8;

    fn apply(&mut self, amount: u8) -> u8 {
        self.0 += amount;
        self.0
    }

    fn query(&self, (): ()) -> u8 {
        self.0
    }

    fn snapshot(&self) -> Vec<u8> {
        vec![self.0]
    }

    fn restore(snapshot: &[u8]) -> Option<Self> {
        snapshot.first().copied().map(Sum)
    }
}

fn four_nodes() -> TestClusterOptions {
    TestClusterOptions::new(4).configure(|_, node| node.state_machine(Sum(0)))
}

async fn wait_for_replicas(cluster: &TestCluster) {
    let sum = cluster.node("node1").unwrap().replicated::<Sum>();
    within("three replicas", async {
        while sum.voters().await.len() < 3 {
            tokio::time::sleep(Duration::from_millis(20)).await;
        }
    })
    .await;
}

/// Reports the end of a task, also if it is dropped.
struct Task(&'static str, mpsc::Sender<(&'static str, bool)>);

impl Drop for Task {
    fn drop(&mut self) {
        let _ = self.1.try_send((self.0, false));
    }
}

#[tokio::test]
async fn the_task_of_the_leader_ends_with_its_leadership_and_starts_on_the_next_leader() {
    let cluster = four_nodes().start().await.unwrap();
    wait_for_replicas(&cluster).await;
    let (sender, mut changes) = mpsc::channel(100);
    for name in ["node1", "node2", "node3", "node4"] {
        let sum = cluster.node(name).unwrap().replicated::<Sum>();
        let sender = sender.clone();
        tokio::spawn(async move {
            sum.lead(async || {
                let _task = Task(name, sender.clone());
                sender.send((name, true)).await.unwrap();
                std::future::pending::<()>().await;
            })
            .await
        });
    }
    let (first, has_started) = within("a leader", changes.recv()).await.unwrap();
    assert!(has_started);
    cluster.isolate(&[first]).unwrap();
    let mut running = vec![first];
    while running.len() != 1 || running == [first] {
        match within("another leader", changes.recv()).await.unwrap() {
            (name, true) => running.push(name),
            (name, false) => running.retain(|other| *other != name),
        }
    }
    assert_ne!(running, ["node4"]);

    let stopped = cluster.node("node4").unwrap().replicated::<Sum>();
    cluster.stop().await;
    let result = stopped.lead(async || {}).await;
    assert_eq!(result, Err(StateMachineError::Unavailable));
}

#[tokio::test]
async fn without_a_quorum_a_query_can_be_stale_and_says_how_old() {
    let mut cluster = four_nodes().start().await.unwrap();
    wait_for_replicas(&cluster).await;
    let [voter, host] =
        ["node1", "node4"].map(|name| cluster.node(name).unwrap().replicated::<Sum>());
    let before = Instant::now();
    voter.propose(&5).await.unwrap();
    let acknowledged = Instant::now();
    within("a current response", async {
        while voter
            .query_allowing_stale(&())
            .await
            .unwrap()
            .max_age
            .is_some()
        {}
    })
    .await;

    cluster.kill("node2").await.unwrap();
    cluster.kill("node3").await.unwrap();
    assert_eq!(voter.query(&()).await, Err(StateMachineError::Unavailable));
    for client in [voter, host] {
        let since_acknowledgement = acknowledged.elapsed();
        let stale = client.query_allowing_stale(&()).await.unwrap();
        assert_eq!(stale.value, 5);
        let tolerance = Duration::from_secs(1);
        let possible = since_acknowledgement / 2..before.elapsed() + tolerance;
        assert!(possible.contains(&stale.max_age.unwrap()), "{stale:?}");
    }

    cluster.restart("node1").await.unwrap();
    let restarted = cluster.node("node1").unwrap().replicated::<Sum>();
    let stale = restarted.query_allowing_stale(&()).await.unwrap();
    assert!(stale.max_age.is_some());
}

struct Audit;

impl Role for Audit {
    type Desired = ();

    fn spec(&self) -> RoleSpec {
        RoleSpec::new("audit")
    }

    fn desired(&self, _: &View) {}
}

#[tokio::test]
async fn a_test_cluster_refuses_what_its_tokens_do_not_permit() {
    let cluster = four_nodes().start().await.unwrap();
    let host = cluster.node("node4").unwrap();
    let result = host.replicated::<Sum>().propose(&1).await;
    assert!(
        matches!(result, Err(StateMachineError::Refused(_))),
        "{result:?}"
    );
    assert!(host.region("global").lock("one").await.is_err());
    cluster.stop().await;

    let writers = JoinTokenRequest::for_hosts(1).with_grants(Grants::on_everything(Right::Write));
    let cluster = four_nodes().token(writers.clone()).start().await.unwrap();
    let host = cluster.node("node4").unwrap();
    assert_eq!(host.replicated::<Sum>().propose(&1).await, Ok(1));
    cluster.stop().await;

    let options = TestClusterOptions::new(2).configure(|_, node| node.role(Audit));
    let result = options.token(writers).start().await;
    assert!(
        matches!(result, Err(TestClusterError::Start { .. })),
        "{result:?}"
    );
}
