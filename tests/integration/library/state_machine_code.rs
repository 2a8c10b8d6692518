//! The code of a state machine may panic or be slow, and an application can wait for its changes.

use std::sync::Mutex;
use std::sync::atomic::{AtomicUsize, Ordering::SeqCst};

use hivemind_node::testing::{TestCluster, TestClusterOptions};
use hivemind_node::{JoinTokenRequest, Node, NodeBuilder, StateMachine, StateMachineError};
use hivemind_test_support::host::free_port;
use hivemind_test_support::wait::within;
use serde::{Deserialize, Deserializer, Serialize, Serializer};
use tokio::sync::Semaphore;

/// The clones and the queries of each test.
static CLONES: [AtomicUsize; 4] = [const { AtomicUsize::new(0) }; 4];
static QUERIES: [AtomicUsize; 4] = [const { AtomicUsize::new(0) }; 4];
/// The query [`SLOW`] adds a permit, and then waits for the lock.
static SLOW_QUERIES: Semaphore = Semaphore::const_new(0);
static GATE: Mutex<()> = Mutex::new(());

/// Numbers that trigger bugs.
const BAD_QUERY: f64 = 101.0;
const BAD_SERIALIZE: f64 = 102.0;
const BAD_DESERIALIZE: f64 = 103.0;
const BAD_CLONE: f64 = 104.0;
const BAD_SNAPSHOT: f64 = 105.0;
const BAD_RESTORE: f64 = 106.0;
const SLOW: f64 = 107.0;

#[derive(Debug, PartialEq)]
struct Number(f64);

impl Serialize for Number {
    fn serialize<S: Serializer>(&self, to: S) -> Result<S::Ok, S::Error> {
        assert_ne!(self.0, BAD_SERIALIZE);
        self.0.serialize(to)
    }
}

impl<'de> Deserialize<'de> for Number {
    fn deserialize<D: Deserializer<'de>>(from: D) -> Result<Self, D::Error> {
        f64::deserialize(from)
            .inspect(|number| assert_ne!(*number, BAD_DESERIALIZE))
            .map(Number)
    }
}

/// A command sets it, and returns twice as much. A query multiplies it.
struct Register<const TEST: usize>(f64);

impl<const TEST: usize> Clone for Register<TEST> {
    fn clone(&self) -> Self {
        assert_ne!(self.0, BAD_CLONE);
        CLONES[TEST].fetch_add(1, SeqCst);
        Register(self.0)
    }
}

impl<const TEST: usize> Drop for Register<TEST> {
    fn drop(&mut self) {
        assert_ne!(TEST, 3, "each state of this test has a bug in its `drop`");
    }
}

impl<const TEST: usize> StateMachine for Register<TEST> {
    const NAME: &str = "register";
    type Command = Number;
    type Query = Number;
    type Output = Option<Number>;

    fn apply(&mut self, Number(value): Number) -> Option<Number> {
        self.0 = value;
        Some(Number(value * 2.0))
    }

    fn query(&self, Number(factor): Number) -> Option<Number> {
        QUERIES[TEST].fetch_add(1, SeqCst);
        assert_ne!(factor, BAD_QUERY);
        if factor == SLOW {
            SLOW_QUERIES.add_permits(1);
            drop(GATE.lock());
        }
        Some(Number(self.0 * factor))
    }

    fn snapshot(&self) -> Vec<u8> {
        assert_ne!(self.0, BAD_SNAPSHOT);
        self.0.to_be_bytes().into()
    }

    fn restore(snapshot: &[u8]) -> Option<Self> {
        let value = f64::from_be_bytes(snapshot.try_into().ok()?);
        assert_ne!(value, BAD_RESTORE);
        Some(Register(value))
    }
}

/// `node1` is the only voter. The register is 2.
async fn cluster<const TEST: usize>(nodes: u16) -> TestCluster {
    let options = TestClusterOptions::new(nodes)
        .voters(1)
        .configure(|_, node| node.state_machine(Register::<TEST>(0.0)));
    let cluster = options.start().await.unwrap();
    cluster
        .node("node1")
        .unwrap()
        .replicated::<Register<TEST>>()
        .propose(&Number(2.0))
        .await
        .unwrap();
    cluster
}

#[tokio::test]
async fn a_request_that_panics_or_is_not_finite_fails_alone_and_no_request_costs_a_clone() {
    let cluster = cluster::<0>(2).await;
    let [voter, host] =
        ["node1", "node2"].map(|name| cluster.node(name).unwrap().replicated::<Register<0>>());
    let clones = CLONES[0].load(SeqCst);
    let bad_requests = [BAD_SERIALIZE, BAD_DESERIALIZE, f64::NAN, f64::INFINITY];
    let with_bad_results = [BAD_SERIALIZE / 2.0, BAD_DESERIALIZE / 2.0, f64::MAX];

    for factor in [BAD_QUERY]
        .into_iter()
        .chain(bad_requests)
        .chain(with_bad_results)
    {
        assert!(
            matches!(
                host.query(&Number(factor)).await,
                Err(StateMachineError::Refused(_))
            ),
            "{factor}"
        );
    }
    assert_eq!(
        QUERIES[0].load(SeqCst),
        1 + with_bad_results.len(),
        "no query is repeated"
    );
    for value in bad_requests {
        assert!(
            matches!(
                voter.propose(&Number(value)).await,
                Err(StateMachineError::Refused(_))
            ),
            "{value}"
        );
        assert_eq!(host.query(&Number(1.0)).await, Ok(Some(Number(2.0))));
    }
    for value in with_bad_results {
        assert!(
            matches!(
                voter.propose(&Number(value)).await,
                Err(StateMachineError::OutputLost(_))
            ),
            "{value}"
        );
        assert_eq!(host.query(&Number(1.0)).await, Ok(Some(Number(value))));
    }
    assert_eq!(CLONES[0].load(SeqCst), clones);
    cluster.stop().await;
}

#[tokio::test]
async fn a_watch_sees_each_change_on_a_voter_and_on_another_host() {
    let cluster = cluster::<1>(2).await;
    let [voter, host] =
        ["node1", "node2"].map(|name| cluster.node(name).unwrap().replicated::<Register<1>>());
    for member in [&voter, &host] {
        let mut watch = member.watch(&Number(1.0)).unwrap();
        assert_eq!(watch.next().await, Ok(Some(Number(2.0))));
        voter.propose(&Number(3.0)).await.unwrap();
        assert_eq!(
            within("a change before the wait", watch.next()).await,
            Ok(Some(Number(3.0)))
        );

        let next = within("a change during the wait", watch.next());
        let met = within(
            "the condition",
            member.wait_until(&Number(1.0), |value| *value == Some(Number(2.0))),
        );
        let (next, met, proposed) = tokio::join!(next, met, voter.propose(&Number(2.0)));
        assert_eq!(
            [next, met, proposed],
            [2.0, 2.0, 4.0].map(|value| Ok(Some(Number(value))))
        );
    }
    cluster.stop().await;
}

#[tokio::test]
#[expect(
    clippy::await_holding_lock,
    reason = "only the thread of the query waits for it"
)]
async fn a_slow_query_delays_only_the_commands_of_its_state_machine() {
    let mut cluster = cluster::<2>(4).await;
    let node = cluster.node("node1").unwrap().clone();
    let [voter, host] =
        ["node1", "node2"].map(|name| cluster.node(name).unwrap().replicated::<Register<2>>());
    let gate = GATE.lock().unwrap();
    let query = tokio::spawn(async move { host.query(&Number(SLOW)).await });
    within("the query runs", SLOW_QUERIES.acquire())
        .await
        .unwrap()
        .forget();
    let command = tokio::spawn(async move { voter.propose(&Number(3.0)).await });

    assert_eq!(node.region_copies().await.len(), 1);
    node.region("global").put("key", "value").await.unwrap();
    cluster.kill("node4").await.unwrap();
    cluster
        .wait_for("node4 is removed", |views| {
            views
                .values()
                .all(|view| view.cluster_state.members().len() == 3)
        })
        .await
        .unwrap();

    drop(gate);
    assert_eq!(query.await.unwrap(), Ok(Some(Number(2.0 * SLOW))));
    assert_eq!(command.await.unwrap(), Ok(Some(Number(6.0))));
    assert_eq!(QUERIES[2].load(SeqCst), 1);
    cluster.stop().await;
}

#[tokio::test]
async fn a_panic_on_the_way_of_the_state_to_a_new_voter_is_a_problem_and_commands_go_on() {
    let start = async |builder: NodeBuilder| {
        let node = builder
            .listen(([127, 0, 0, 1], free_port()).into())
            .state_machine(Register::<3>(0.0))
            .start()
            .await
            .unwrap();
        node.joined().await.unwrap();
        node
    };
    for bug in [BAD_CLONE, BAD_SNAPSHOT, BAD_RESTORE] {
        let folder = tempfile::tempdir().unwrap();
        let mut nodes = vec![start(Node::create("eu1", folder.path().join("eu1"))).await];
        let register = nodes[0].replicated::<Register<3>>();
        register.propose(&Number(bug)).await.unwrap();
        for name in ["eu2", "eu3"] {
            let token = nodes[0]
                .create_token(JoinTokenRequest::for_voters(1))
                .await
                .unwrap();
            nodes.push(
                start(
                    Node::join(name, folder.path().join(name))
                        .voter(true)
                        .token(token),
                )
                .await,
            );
        }

        let affected = if bug == BAD_RESTORE {
            &nodes[1]
        } else {
            &nodes[0]
        };
        let is_shown = |problem: &hivemind_types::problem::Problem| {
            problem.finding.message.contains("panicked")
        };
        within(
            "the problem",
            affected.wait_for_status(|status| status.machine.problems.iter().any(is_shown)),
        )
        .await
        .unwrap();
        assert_eq!(register.query(&Number(1.0)).await, Ok(Some(Number(bug))));
        assert_eq!(register.propose(&Number(1.0)).await, Ok(Some(Number(2.0))));
        for node in nodes {
            node.kill().await;
        }
    }
}
