//! An application with a state machine gets a second version: with the care that the manual asks
//! for, and without it.

use std::collections::{HashMap, HashSet};
use std::net::SocketAddr;
use std::time::Duration;

use hivemind_core::ids::GroupId;
use hivemind_core::{ComparisonFinding, ComparisonStatus, CopyChoice, comparison};
use hivemind_node::{
    CommandContext, JoinTokenRequest, Node, NodeBuilder, StateMachine, StateMachineError,
};
use hivemind_test_support::host::free_port;
use hivemind_test_support::wait::within;
use serde::de::DeserializeOwned;
use serde::{Deserialize, Serialize};
use tempfile::TempDir;

/// An application of this version. From the version `CHECKS_FROM` of the log on, it refuses to take
/// more than is in stock.
#[derive(Clone, Default, Serialize, Deserialize)]
struct Stock<C, const VERSION: u32, const CHECKS_FROM: u32> {
    count: i64,
    last: C,
    begun: Vec<u32>,
}

type First = Stock<Change, 1, 2>;
type Second = Stock<NotedChange, 2, 2>;
/// It has the new rule and the new field, but no new version.
type Careless = Stock<NotedChange, 1, 1>;

#[derive(Clone, Default, Serialize, Deserialize)]
struct Change {
    amount: i64,
}

#[derive(Clone, Default, Serialize, Deserialize)]
struct NotedChange {
    amount: i64,
    note: Option<String>,
}

impl From<Change> for NotedChange {
    fn from(change: Change) -> Self {
        NotedChange {
            amount: change.amount,
            note: None,
        }
    }
}

#[derive(Debug, Default, Serialize, Deserialize)]
struct Receipt {
    count: i64,
    begun: Vec<u32>,
    position: u64,
    time: u64,
    /// Each voter has them in another order.
    shelves: HashMap<u8, HashSet<u8>>,
}

impl<C, const VERSION: u32, const CHECKS_FROM: u32> StateMachine for Stock<C, VERSION, CHECKS_FROM>
where
    C: Clone + Into<NotedChange> + Serialize + DeserializeOwned + Send + 'static,
{
    const NAME: &'static str = "stock";
    const VERSION: u32 = VERSION;
    type Command = C;
    type Query = ();
    type Output = Receipt;

    fn apply(&mut self, command: C) -> Receipt {
        self.apply_with(command, CommandContext::default())
    }

    fn apply_with(&mut self, command: C, context: CommandContext) -> Receipt {
        self.last = command.clone();
        let change: NotedChange = command.into();
        if context.version() < CHECKS_FROM || self.count + change.amount >= 0 {
            self.count += change.amount;
        }
        let shelves = (0..4).map(|shelf| (shelf, (0..8).collect())).collect();
        Receipt {
            position: context.position(),
            time: context.time().0,
            shelves,
            ..self.query(())
        }
    }

    fn required_version(command: &C) -> u32 {
        let change: NotedChange = command.clone().into();
        if change.note.is_some() { VERSION } else { 1 }
    }

    fn begin_version(&mut self, version: u32) {
        self.begun.push(version);
    }

    fn query(&self, (): ()) -> Receipt {
        Receipt {
            count: self.count,
            begun: self.begun.clone(),
            ..Receipt::default()
        }
    }

    fn snapshot(&self) -> Vec<u8> {
        serde_json::to_vec(self).unwrap()
    }

    fn restore(snapshot: &[u8]) -> Option<Self> {
        serde_json::from_slice(snapshot).ok()
    }
}

/// The directories and addresses of the hosts `n0` to `n3`.
struct Hosts {
    folder: TempDir,
    addresses: [SocketAddr; 4],
}

impl Hosts {
    fn new() -> Self {
        Hosts {
            folder: tempfile::tempdir().unwrap(),
            addresses: std::array::from_fn(|_| ([127, 0, 0, 1], free_port()).into()),
        }
    }

    fn builder(&self, number: usize) -> NodeBuilder {
        let name = format!("n{number}");
        let folder = self.folder.path().join(&name);
        let builder = if number == 0 {
            Node::create(&name, folder)
        } else {
            Node::join(&name, folder).voter(number < 3)
        };
        builder.listen(self.addresses[number])
    }

    async fn three_voters(&self) -> [Node; 3] {
        let n0 = start::<First>(self.builder(0)).await;
        let token = async || {
            n0.create_token(JoinTokenRequest::for_voters(1))
                .await
                .unwrap()
        };
        let n1 = start::<First>(self.builder(1).token(token().await)).await;
        let n2 = start::<First>(self.builder(2).token(token().await)).await;
        for node in [&n0, &n1, &n2] {
            until("three voters", async || {
                node.replicated::<First>().voters().await.len() == 3
            })
            .await;
        }
        [n0, n1, n2]
    }

    async fn restart<M: StateMachine + Default>(&self, number: usize, node: Node) -> Node {
        stop(node).await;
        start::<M>(self.builder(number)).await
    }
}

async fn start<M: StateMachine + Default>(builder: NodeBuilder) -> Node {
    let node = builder.state_machine(M::default()).start().await.unwrap();
    node.joined().await.unwrap();
    node
}

async fn announce_restart(node: &Node) {
    until("the announcement", async || {
        node.announce_restart(Duration::from_secs(60)).await.is_ok()
    })
    .await;
}

async fn stop(node: Node) {
    announce_restart(&node).await;
    node.transfer_leadership().await;
    node.stop().await;
}

async fn until(what: &str, is_true: impl AsyncFn() -> bool) {
    let mut checks = tokio::time::interval(Duration::from_millis(50));
    within(what, async {
        while !is_true().await {
            checks.tick().await;
        }
    })
    .await;
}

async fn change(node: &Node, amount: i64) -> Receipt {
    node.replicated::<First>()
        .propose(&Change { amount })
        .await
        .unwrap()
}

fn noted() -> NotedChange {
    NotedChange {
        amount: 0,
        note: Some("a gift".to_owned()),
    }
}

async fn until_count(node: &Node, count: i64) {
    until("the count", async || {
        node.replicated::<First>()
            .query(&())
            .await
            .is_ok_and(|receipt| receipt.count == count)
    })
    .await;
}

async fn until_version(node: &Node, current: u32, held_back_by: &[&str]) {
    until("the version", async || {
        let Ok(version) = node.replicated::<First>().version().await else {
            return false;
        };
        version.current == current
            && version
                .held_back_by
                .iter()
                .map(|name| name.as_str())
                .eq(held_back_by.iter().copied())
    })
    .await;
}

fn has_problem(nodes: &[&Node], text: &str) -> bool {
    nodes.iter().any(|node| {
        node.status()
            .machine
            .problems
            .iter()
            .any(|problem| problem.finding.message.contains(text))
    })
}

async fn group(node: &Node) -> GroupId {
    node.query(|machine| machine.current_group(GroupId::of_state_machine(First::NAME)))
        .await
        .unwrap()
}

async fn status(node: &Node) -> ComparisonStatus {
    let group = group(node).await;
    node.query(move |machine| comparison(machine, group))
        .await
        .unwrap()
        .unwrap_or_default()
}

/// Asks for rounds until a new one has this finding. If `is_trusted`, the operator chooses the
/// replica of this node.
async fn verify(node: &Node, is_trusted: bool, finding: ComparisonFinding) {
    let before = status(node).await.applied;
    until("the verdict", async || {
        let last = status(node).await.last;
        if last
            .as_ref()
            .is_some_and(|last| last.index > before && last.finding == finding)
        {
            return true;
        }
        let choice = CopyChoice {
            voter: node.status().machine.node,
            seen: last.map_or(0, |last| last.index),
        };
        node.request_comparison(group(node).await, is_trusted.then_some(choice))
            .await
            .unwrap();
        false
    })
    .await;
}

#[tokio::test]
async fn the_version_rises_only_when_all_voters_support_it() {
    let hosts = Hosts::new();
    let [n0, n1, n2] = hosts.three_voters().await;
    let client = start::<Second>(
        hosts.builder(3).token(
            n0.create_token(JoinTokenRequest::for_hosts(1))
                .await
                .unwrap(),
        ),
    )
    .await;
    let n1 = hosts.restart::<Second>(1, n1).await;
    let n2 = hosts.restart::<Second>(2, n2).await;
    until_version(&client, 1, &["n0"]).await;
    assert_eq!(change(&n1, -1).await.count, -1);
    assert!(matches!(
        n1.replicated::<Second>().propose(&noted()).await,
        Err(StateMachineError::Refused(_))
    ));

    // Before the rise, a host can be downgraded. A voter that is down holds the version back, as an
    // old one does.
    let n2 = hosts.restart::<First>(2, n2).await;
    let n0 = hosts.restart::<Second>(0, n0).await;
    until_count(&n2, -1).await;
    stop(n2).await;
    until_version(&n0, 1, &["n2"]).await;
    let before = change(&n0, -1).await;
    assert_eq!(before.count, -2);

    let n2 = start::<Second>(hosts.builder(2)).await;
    until_version(&n2, 2, &[]).await;
    n2.replicated::<Second>().propose(&noted()).await.unwrap();
    let after = change(&n2, -1).await;
    assert_eq!((after.count, after.begun), (-2, vec![2]));
    assert!(after.position > before.position && after.time > before.time);
    verify(&n2, false, ComparisonFinding::Equal).await;
}

#[tokio::test]
async fn a_new_state_machine_has_the_version_of_its_program_and_an_older_one_leaves_it_alone() {
    let hosts = Hosts::new();
    let node = start::<Stock<NotedChange, 3, 2>>(hosts.builder(0)).await;
    let first = change(&node, -1).await;
    assert_eq!((first.count, first.begun), (0, vec![2, 3]));
    change(&node, 5).await;
    node.kill().await;

    // The version is in the log the first time, and in the snapshot the second time.
    for _ in 0..2 {
        let node = start::<Second>(hosts.builder(0)).await;
        until("the problem", async || {
            has_problem(&[&node], "a later version than this program")
        })
        .await;
        let node = hosts.restart::<Stock<NotedChange, 3, 2>>(0, node).await;
        until_count(&node, 5).await;
        node.stop().await;
    }
}

#[tokio::test]
async fn an_orderly_stop_under_load_leaves_no_acknowledged_command_to_replay() {
    let hosts = Hosts::new();
    let node = start::<First>(hosts.builder(0)).await;
    let mut senders = tokio::task::JoinSet::new();
    for _ in 0..8 {
        let stock = node.replicated::<First>();
        senders.spawn(async move {
            let mut lowest = 0;
            while let Ok(receipt) = stock.propose(&Change { amount: -1 }).await {
                lowest = receipt.count;
            }
            lowest
        });
    }
    until("the load", async || change(&node, -1).await.count < -50).await;
    node.stop().await;
    let acknowledged = within("the senders", senders.join_all())
        .await
        .into_iter()
        .min()
        .unwrap();

    // This application would refuse each of these commands.
    let node = start::<Careless>(hosts.builder(0)).await;
    assert!(change(&node, 0).await.count <= acknowledged);
}

#[tokio::test]
async fn an_only_voter_reports_a_replay_with_other_rules() {
    let hosts = Hosts::new();
    let node = start::<First>(hosts.builder(0)).await;
    change(&node, -2).await;
    // The leader logs its results twice a second, so they come before the marker of such a round.
    let changed_at = change(&node, 0).await.time;
    until("the results in the log", async || {
        verify(&node, false, ComparisonFinding::Alone).await;
        status(&node)
            .await
            .last
            .is_some_and(|last| last.time.0 > changed_at + 1_000)
    })
    .await;
    node.kill().await;

    let node = start::<Careless>(hosts.builder(0)).await;
    until("the problem", async || {
        has_problem(&[&node], "stock on n0 has replayed")
    })
    .await;
    let node = hosts.restart::<First>(0, node).await;
    until_count(&node, -2).await;
    assert!(!status(&node).await.has_rewritten);
    node.kill().await;

    let node = start::<Careless>(hosts.builder(0)).await;
    until("the problem", async || status(&node).await.has_rewritten).await;
    verify(&node, true, ComparisonFinding::Alone).await;
    until("the end of the problem", async || {
        !status(&node).await.has_rewritten
    })
    .await;
}

#[tokio::test]
async fn a_difference_outlasts_a_restart_until_an_operator_chooses_even_against_the_majority() {
    let hosts = Hosts::new();
    let [n0, n1, n2] = hosts.three_voters().await;
    change(&n0, -2).await;
    let replay = async |number: usize, node: Node| {
        until_count(&node, -2).await;
        announce_restart(&node).await;
        node.kill().await;
        let node = start::<Careless>(hosts.builder(number)).await;
        until_count(&node, 0).await;
        node
    };
    let n2 = replay(2, n2).await;
    until("the problem", async || {
        has_problem(
            &[&n0, &n1, &n2],
            "stock has applied commands on n2 differently",
        )
    })
    .await;
    let n2 = hosts.restart::<Careless>(2, n2).await;
    let n1 = replay(1, n1).await;
    verify(&n0, false, ComparisonFinding::Outvoted).await;
    change(&n1, 10).await;
    until_count(&n0, 8).await;
    until_count(&n2, 10).await;

    verify(&n0, true, ComparisonFinding::Equal).await;
    until_count(&n1, 8).await;
    until_count(&n2, 8).await;
    until("the end of the problem", async || {
        !has_problem(&[&n0, &n1, &n2], "--trust")
    })
    .await;

    // The results are equal, but the first application ignores the note.
    n1.replicated::<Careless>().propose(&noted()).await.unwrap();
    until("the problem", async || {
        has_problem(
            &[&n0, &n1, &n2],
            "stock has applied commands on n0 differently",
        )
    })
    .await;
}

#[test]
fn the_second_version_in_the_guide_is_that_of_the_example() {
    let words = |text: &str| text.split_whitespace().collect::<Vec<_>>().join(" ");
    let example = words(include_str!("../../../examples/stock_ledger/ledger.rs"));
    let blocks: Vec<&str> = include_str!("../../../docs/guides/state-machines.md")
        .split("```rust\n")
        .skip(1)
        .collect();
    assert!(!blocks.is_empty());
    for block in blocks {
        let (code, _) = block.split_once("```").unwrap();
        assert!(example.contains(&words(code)), "{code}");
    }
}
