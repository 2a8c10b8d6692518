//! Embedded nodes that start from one template, with one bootstrap token.

use std::net::SocketAddr;
use std::time::Duration;

use hivemind_node::errors::{EnrollError, Refusal};
use hivemind_node::{
    JoinToken, JoinTokenRequest, Node, NodeBuilder, NodeName, NodeStartError, ProblemKind,
    Settings, View,
};
use hivemind_runtime::Seed;
use hivemind_runtime::enroll::take_part_in_founding;
use hivemind_test_support::host::free_port;
use hivemind_test_support::wait::within;
use tempfile::TempDir;

struct Template {
    token: JoinToken,
    seeds: [SocketAddr; 3],
    folder: TempDir,
}

impl Template {
    fn new() -> Self {
        Template {
            token: JoinToken::bootstrap(3, JoinTokenRequest::for_hosts(5)).unwrap(),
            seeds: std::array::from_fn(|_| ([127, 0, 0, 1], free_port()).into()),
            folder: tempfile::tempdir().unwrap(),
        }
    }

    /// The first three are the seeds.
    fn node(&self, number: usize) -> NodeBuilder {
        let name = format!("n{number}");
        let any_port = ([127, 0, 0, 1], 0).into();
        Node::join(&name, self.folder.path().join(&name))
            .token(self.token.clone())
            .seeds(self.seeds)
            .listen(self.seeds.get(number).copied().unwrap_or(any_port))
            .settings(Settings::one_machine())
    }

    async fn start(&self, number: usize) -> Node {
        let node = self.node(number).start().await.unwrap();
        node.joined().await.unwrap();
        node
    }

    /// One attempt of a seed. A founder has its certificate afterwards, but does not run.
    async fn attempt(&self, number: usize, token: &JoinToken) -> Result<bool, EnrollError> {
        let name = format!("n{number}");
        let folder = self.folder.path().join(&name);
        let seeds = self.seeds.map(Seed::from);
        let name = NodeName::new(&name).unwrap();
        take_part_in_founding(&folder, token, &name, self.seeds[number], &seeds).await
    }
}

fn has_three_voters(view: &View) -> bool {
    view.cluster_state.voters().count() == 3
}

#[tokio::test]
async fn the_seeds_become_the_voters_of_one_cluster_and_other_holders_cannot_vote() {
    let template = Template::new();
    let early = template.node(3).voter(true).start();
    let seeds = [0, 1, 2].map(|number| template.start(number));
    let [a, b, c] = seeds;
    let (early, a, b, c) = tokio::join!(early, a, b, c);
    let early = early.unwrap();
    for node in [&a, &b, &c, &early] {
        within("three voters", node.wait_for_view(has_three_voters)).await;
    }
    c.region("global").put("key", "one").await.unwrap();
    let read = early.region("global").get("key").await.unwrap();
    assert_eq!(read.unwrap().body, "one");
    assert!(early.region("global").put("key", "two").await.is_err());
    let view = early.view().unwrap();
    assert!(!view.member(view.node).unwrap().voter_eligible);
    let is_reported = early.wait_for_status(|status| {
        let mut problems = status.machine.problems.iter();
        problems.any(|problem| problem.finding.kind == ProblemKind::NotAdmitted)
    });
    within("the refused vote is a problem", is_reported).await;

    // A restart keeps the vote, and founds nothing.
    let cluster = view.cluster_state.cluster();
    tokio::join!(a.kill(), b.kill(), c.kill());
    let [a, b, c] = [0, 1, 2].map(|number| template.start(number));
    let (a, b, c) = tokio::join!(a, b, c);
    for node in [&a, &b, &c] {
        let view = node.view().unwrap();
        assert_eq!(view.cluster_state.cluster(), cluster);
        assert!(view.member(view.node).unwrap().voter_eligible);
    }

    // It is an ordinary token now.
    let late = template.start(4).await;
    within("the token is revoked", async {
        while a.remove_member("n4").await.is_err() {
            tokio::time::sleep(Duration::from_millis(100)).await;
        }
    })
    .await;
    late.stopped().await;
    assert!(matches!(
        template.node(5).start().await,
        Err(NodeStartError::Enroll(EnrollError::Refused(
            Refusal::NoSuchToken
        )))
    ));
}

#[tokio::test]
async fn a_founder_that_loses_its_disk_founds_no_second_cluster_but_a_new_token_does() {
    let template = Template::new();
    let founder = (0..3).min_by_key(|number| template.seeds[*number]).unwrap();
    let round = async |token: &JoinToken| {
        let [a, b, c] = [0, 1, 2].map(|number| template.attempt(number, token));
        <[_; 3]>::from(tokio::join!(a, b, c))
    };
    within("the founder has its certificate", async {
        while !matches!(round(&template.token).await[founder], Ok(true)) {}
    })
    .await;

    std::fs::remove_dir_all(template.folder.path().join(format!("n{founder}"))).unwrap();
    let results = round(&template.token).await;
    for result in &results {
        assert!(
            matches!(result, Err(EnrollError::NotFounded(_))),
            "{results:?}"
        );
    }

    let new_token = JoinToken::bootstrap(3, JoinTokenRequest::for_hosts(1)).unwrap();
    let template = Template {
        token: new_token,
        ..template
    };
    let [a, b, c] = [0, 1, 2].map(|number| template.start(number));
    let (a, _b, _c) = tokio::join!(a, b, c);
    within("three voters", a.wait_for_view(has_three_voters)).await;
}

#[tokio::test]
async fn a_seed_with_another_token_founds_nothing() {
    let template = Template::new();
    let other = Template::new().token;
    let results = tokio::join!(
        template.attempt(0, &template.token),
        template.attempt(1, &template.token),
        template.attempt(2, &other),
    );
    for result in <[_; 3]>::from(results) {
        assert!(
            matches!(result, Err(EnrollError::NotFounded(_))),
            "{result:?}"
        );
    }
    let without_seeds = template.node(3).seeds(Vec::<Seed>::new()).start().await;
    assert!(matches!(
        without_seeds,
        Err(NodeStartError::Enroll(EnrollError::NoSeeds))
    ));
}
