//! An application creates a cluster, and replicates a state machine of its own.

use std::net::SocketAddr;
use std::path::Path;
use std::time::Duration;

use hivemind_node::{
    JoinTokenRequest, Node, NodeBuilder, NodeStartError, StateMachine, StateMachineError,
};
use hivemind_test_support::host::free_port;
use hivemind_test_support::wait::within;

/// A text that grows. Version 0 of the application cannot read its snapshots.
#[derive(Clone, Default)]
struct Text<const VERSION: u8 = 1>(String);

impl<const VERSION: u8> StateMachine for Text<VERSION> {
    const NAME: &str = "text";
    type Command = String;
    type Query = ();
    type Output = String;

    fn apply(&mut self, more: String) -> String {
        assert!(more != "!" || VERSION > 1, "a bug of version 1");
        self.0 += &more;
        self.0.clone()
    }

    fn query(&self, (): ()) -> String {
        self.0.clone()
    }

    fn snapshot(&self) -> Vec<u8> {
        self.0.clone().into()
    }

    fn restore(snapshot: &[u8]) -> Option<Self> {
        if VERSION == 0 {
            return None;
        }
        String::from_utf8(snapshot.into()).ok().map(Text)
    }
}

fn address() -> SocketAddr {
    ([127, 0, 0, 1], free_port()).into()
}

async fn start<const VERSION: u8>(builder: NodeBuilder) -> Node {
    let node = builder
        .state_machine(Text::<VERSION>::default())
        .start()
        .await
        .unwrap();
    node.joined().await.unwrap();
    node
}

async fn join(voter: &Node, folder: &Path, name: &str, request: JoinTokenRequest) -> Node {
    let builder = Node::join(name, folder.join(name))
        .listen(address())
        .voter(request.permissions.voter);
    start::<1>(builder.token(voter.create_token(request).await.unwrap())).await
}

async fn add(node: &Node, more: &str) -> Result<String, StateMachineError> {
    node.replicated::<Text>().propose(&more.to_owned()).await
}

async fn until_voters(node: &Node, expected: [&str; 3]) {
    let mut checks = tokio::time::interval(Duration::from_millis(50));
    within("the voters", async {
        while !node
            .replicated::<Text>()
            .voters()
            .await
            .iter()
            .map(|name| name.as_str())
            .eq(expected)
        {
            checks.tick().await;
        }
    })
    .await;
}

#[tokio::test]
async fn a_spare_replaces_a_dead_voter_so_that_the_state_survives_a_second_death() {
    let folder = tempfile::tempdir().unwrap();
    let folder = folder.path();
    let first = start::<1>(Node::create("eu1", folder.join("eu1")).listen(address())).await;
    assert_eq!(add(&first, "a").await.unwrap(), "a");
    let second = join(&first, folder, "eu2", JoinTokenRequest::for_voters(1)).await;
    let third = join(&first, folder, "eu3", JoinTokenRequest::for_voters(1)).await;
    until_voters(&third, ["eu1", "eu2", "eu3"]).await;
    let spare = join(&first, folder, "eu4", JoinTokenRequest::for_voters(1)).await;
    assert_eq!(add(&spare, "b").await.unwrap(), "ab");
    let status = first.wait_for_status(|_| true).await.unwrap();
    assert!(
        status
            .machine
            .problems
            .iter()
            .all(|problem| !problem.finding.message.contains("the task that"))
    );

    first.kill().await;
    assert_eq!(add(&second, "c").await.unwrap(), "abc");
    until_voters(&spare, ["eu2", "eu3", "eu4"]).await;
    until_voters(&third, ["eu2", "eu3", "eu4"]).await;
    assert_eq!(add(&third, "d").await.unwrap(), "abcd");
    second.kill().await;
    assert_eq!(add(&spare, "e").await.unwrap(), "abcde");
}

#[tokio::test]
async fn limits_and_grants_give_errors_that_say_whether_the_command_was_applied() {
    let folder = tempfile::tempdir().unwrap();
    let create = || Node::create("eu1", folder.path().join("eu1")).listen(address());
    let twice = create()
        .state_machine(Text::<1>::default())
        .state_machine(Text::<2>::default())
        .start()
        .await;
    assert!(matches!(
        twice,
        Err(NodeStartError::StateMachineName("text"))
    ));
    let voter = start::<1>(create()).await;
    let reader = join(
        &voter,
        folder.path(),
        "reader",
        JoinTokenRequest::for_hosts(1),
    )
    .await;
    let grants = hivemind_node::Grants::new(["write text/*".parse().unwrap()]).unwrap();
    let writer = join(
        &voter,
        folder.path(),
        "writer",
        JoinTokenRequest::for_hosts(1).with_grants(grants),
    )
    .await;

    assert!(matches!(
        add(&reader, "a").await,
        Err(StateMachineError::Refused(_))
    ));
    assert!(matches!(
        add(&writer, &"a".repeat(2 << 20)).await,
        Err(StateMachineError::Refused(_))
    ));
    assert_eq!(add(&writer, &"a".repeat(3_998)).await.unwrap().len(), 3_998);
    assert!(matches!(
        add(&writer, &"a".repeat(1_000_000)).await,
        Err(StateMachineError::OutputLost(_))
    ));
    assert_eq!(
        reader.replicated::<Text>().query(&()).await.unwrap().len(),
        1_003_998
    );
}

#[tokio::test]
async fn a_wrong_version_of_the_program_destroys_nothing() {
    let folder = tempfile::tempdir().unwrap();
    let at = address();
    let create = || Node::create("eu1", folder.path()).listen(at);
    let reports_problem = async |node: Node| {
        let is_shown = |problem: &hivemind_types::problem::Problem| {
            problem
                .finding
                .message
                .contains("the state machine text stopped")
        };
        within(
            "the problem",
            node.wait_for_status(|status| status.machine.problems.iter().any(is_shown)),
        )
        .await
        .unwrap();
        node.region("global").put("works", "yes").await.unwrap();
        node.stop().await;
    };
    let node = start::<1>(create()).await;
    add(&node, "a").await.unwrap();
    assert!(add(&node, "!").await.unwrap_err().may_have_changed());
    reports_problem(node).await;
    reports_problem(start::<0>(create()).await).await;

    let without = create().start().await.unwrap();
    without.joined().await.unwrap();
    assert!(!add(&without, "lost").await.unwrap_err().may_have_changed());
    without.stop().await;

    assert_eq!(add(&start::<2>(create()).await, "b").await.unwrap(), "a!b");
}

#[tokio::test]
async fn a_first_node_that_has_lost_its_folder_notices_its_former_cluster() {
    let folder = tempfile::tempdir().unwrap();
    let at = address();
    let create = |data: &str| Node::create("eu1", folder.path().join(data)).listen(at);
    let first = start::<1>(create("lost")).await;
    let seed = address();
    let token = first
        .create_token(JoinTokenRequest::for_voters(1))
        .await
        .unwrap();
    let _second = start::<1>(
        Node::join("eu2", folder.path().join("eu2"))
            .listen(seed)
            .voter(true)
            .token(token),
    )
    .await;
    first.stop().await;

    let refused = create("empty").seeds([seed]).start().await;
    assert!(matches!(refused, Err(NodeStartError::ClusterExists { address }) if address == seed));

    let alone = start::<1>(create("empty")).await;
    let is_shown =
        |problem: &hivemind_types::problem::Problem| problem.finding.message.contains("Node::join");
    within(
        "the problem",
        alone.wait_for_status(|status| status.machine.problems.iter().any(is_shown)),
    )
    .await
    .unwrap();
}
