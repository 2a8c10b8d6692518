//! An application follows and manages the members, in a cluster that admits them with tokens.

use std::collections::BTreeMap;
use std::time::Duration;

use hivemind_core::cluster_state::NeighborhoodLimits;
use hivemind_core::wire::command::Refusal;
use hivemind_node::testing::TestClusterOptions;
use hivemind_node::{
    Condition, Grants, JoinToken, JoinTokenRequest, Member, MemberEvent, MemberWatch,
    MembershipError, Node, NodeBuilder, Right, Section, Settings, View,
};
use hivemind_test_support::wait::within;
use serde::{Deserialize, Serialize};
use tempfile::TempDir;

#[derive(Debug, PartialEq, Serialize, Deserialize)]
struct Load(u32);

impl Section for Load {
    const KIND: &'static str = "load";
}

/// The voter `first`, and further nodes. A neighborhood has at most four members, so a node that
/// does not watch knows only some of them.
struct Cluster {
    nodes: BTreeMap<String, Node>,
    token: JoinToken,
    folder: TempDir,
}

fn small_neighborhoods() -> Settings {
    let mut settings = Settings::one_machine();
    settings.control.neighborhoods = NeighborhoodLimits {
        max_members: 4,
        min_members: 1,
    };
    settings
}

async fn start(builder: NodeBuilder) -> Node {
    let builder = builder.listen("127.0.0.1:0".parse().unwrap());
    let node = builder
        .settings(small_neighborhoods())
        .start()
        .await
        .unwrap();
    node.joined().await.unwrap();
    node
}

impl Cluster {
    /// Each of `hosts` publishes the load 1.
    async fn new(hosts: &[&str]) -> Self {
        let folder = tempfile::tempdir().unwrap();
        let first = start(Node::create("first", folder.path().join("first"))).await;
        let mut request = JoinTokenRequest::for_hosts(100);
        request
            .permissions
            .roles
            .retain(|role| role.name.as_str() == "host");
        let mut cluster = Cluster {
            token: first.create_token(request).await.unwrap(),
            nodes: [("first".to_owned(), first)].into(),
            folder,
        };
        for name in hosts {
            cluster.add_host(name).await;
        }
        cluster
    }

    fn builder(&self, name: &str) -> NodeBuilder {
        Node::join(name, self.folder.path().join(name)).token(self.token.clone())
    }

    async fn add_host(&mut self, name: &str) {
        let node = start(self.builder(name).publishes::<Load>()).await;
        node.publish(&Load(1)).await.unwrap();
        self.nodes.insert(name.to_owned(), node);
    }

    /// A node without any role.
    async fn add_reader(&self) -> Node {
        start(self.builder("reader")).await
    }

    async fn kill(&mut self, name: &str) {
        self.nodes.remove(name).unwrap().kill().await;
    }
}

fn describe(event: &MemberEvent) -> String {
    match event {
        MemberEvent::Up(member) => format!("up {}", member.name()),
        MemberEvent::Down(member) => format!("down {}", member.name()),
        MemberEvent::Left(member) => format!("left {}", member.name()),
        MemberEvent::Changed(member) => {
            format!("changed {} {:?}", member.name(), member.section::<Load>())
        }
        MemberEvent::Condition(Condition {
            incomplete: true, ..
        }) => "incomplete".to_owned(),
        MemberEvent::Condition(Condition { degraded: true, .. }) => "degraded".to_owned(),
        other => format!("{other:?}"),
    }
}

/// Reads up to this event, and returns those before it.
async fn read_until(watch: &mut MemberWatch, last: &str) -> Vec<String> {
    let mut before = Vec::new();
    loop {
        let what = format!("`{last}` after {before:?}");
        let event = describe(&within(&what, watch.next()).await.unwrap());
        if event == last {
            return before;
        }
        before.push(event);
    }
}

fn names(watch: &MemberWatch) -> Vec<&str> {
    watch.members().map(|member| member.name()).collect()
}

#[tokio::test]
async fn a_node_without_a_role_sees_all_members_with_their_sections() {
    let hosts = Vec::from_iter((10..24).map(|number| format!("h{number}")));
    let cluster = Cluster::new(&Vec::from_iter(hosts.iter().map(String::as_str))).await;
    let reader = cluster.add_reader().await;
    assert!(!reader.view().unwrap().has_all_members());

    let mut watch = reader.watch_members().await.unwrap();
    let mut listed = read_until(&mut watch, "Listed").await;
    listed.sort();
    let all = cluster.nodes.keys().map(String::as_str).chain(["reader"]);
    assert_eq!(listed, Vec::from_iter(all.map(|name| format!("up {name}"))));
    for name in &hosts {
        let is_named = |member: &&Member| member.name() == name;
        // A section that is still on its way follows as a change.
        while watch.members().find(is_named).unwrap().section() != Some(Load(1)) {
            within(name, watch.next()).await.unwrap();
        }
        let address = watch.members().find(is_named).unwrap().address();
        assert_eq!(address, Some(cluster.nodes[name].local_addr()));
    }
    assert!(reader.view().unwrap().has_all_members());
    assert!(!cluster.nodes["h23"].view().unwrap().has_all_members());
}

#[tokio::test]
async fn a_watch_tells_joins_changes_crashes_returns_and_leaves_apart() {
    let mut cluster = Cluster::new(&["a", "b", "c", "d", "e"]).await;
    let reader = cluster.add_reader().await;
    let mut watch = reader.watch_members().await.unwrap();
    read_until(&mut watch, "Listed").await;

    cluster.nodes["a"].publish(&Load(2)).await.unwrap();
    assert_eq!(
        read_until(&mut watch, "changed a Some(Load(2))").await,
        [""; 0]
    );
    cluster.nodes["b"].leave().await.unwrap();
    assert!(
        !read_until(&mut watch, "left b")
            .await
            .contains(&"down b".to_owned())
    );
    cluster.kill("c").await;
    read_until(&mut watch, "down c").await;
    cluster.add_host("c").await;
    read_until(&mut watch, "up c").await;
    cluster.add_host("f").await;
    read_until(&mut watch, "up f").await;

    cluster.kill("d").await;
    read_until(&mut watch, "down d").await;
    cluster.nodes["first"].remove_member("d").await.unwrap();
    read_until(&mut watch, "left d").await;
    assert_eq!(names(&watch), ["a", "c", "e", "f", "first", "reader"]);

    reader.stop().await;
    within("the watch ends", async {
        while watch.next().await.is_some() {}
    })
    .await;
}

#[tokio::test]
async fn a_removal_succeeds_although_the_membership_ends_meanwhile() {
    let cluster = Cluster::new(&["a"]).await;
    let remove = || cluster.nodes["first"].remove_member_but_keep_token("a");
    let (first, second) = tokio::join!(remove(), remove());
    first.unwrap();
    second.unwrap();
}

#[tokio::test]
async fn a_reader_that_falls_behind_gets_the_difference() {
    let mut cluster = Cluster::new(&["a"]).await;
    let first = cluster.nodes["first"].handle().clone();
    let mut slow = first.watch_members().await.unwrap();
    let mut fast = first.watch_members().await.unwrap();
    read_until(&mut slow, "Listed").await;

    cluster.add_host("brief").await;
    read_until(&mut fast, "up brief").await;
    cluster.nodes["brief"].leave().await.unwrap();
    read_until(&mut fast, "left brief").await;
    for load in 2..=5 {
        cluster.nodes["a"].publish(&Load(load)).await.unwrap();
    }
    read_until(&mut fast, "changed a Some(Load(5))").await;
    assert_eq!(
        read_until(&mut slow, "changed a Some(Load(5))").await,
        [""; 0]
    );
}

#[tokio::test]
async fn without_a_quorum_a_watch_goes_on_and_says_what_it_cannot_know() {
    let mut cluster = Cluster::new(&["a", "b"]).await;
    let reader = cluster.add_reader().await;
    let mut watch = reader.watch_members().await.unwrap();
    read_until(&mut watch, "Listed").await;

    cluster.kill("first").await;
    read_until(&mut watch, "degraded").await;
    cluster.nodes["a"].publish(&Load(2)).await.unwrap();
    read_until(&mut watch, "changed a Some(Load(2))").await;
    cluster.kill("b").await;
    read_until(&mut watch, "down b").await;
    assert_eq!(names(&watch), ["a", "reader"]);

    // A node that has watched needs no quorum after a restart, but any other node does.
    reader.stop().await;
    let reader = cluster.add_reader().await;
    let watch = reader.watch_members().await.unwrap();
    let a = watch.members().find(|member| member.name() == "a").unwrap();
    assert_eq!(a.section(), Some(Load(2)));
    let mut late = cluster.nodes["a"].watch_members().await.unwrap();
    assert_eq!(read_until(&mut late, "Listed").await[0], "incomplete");
}

#[tokio::test]
async fn a_killed_voter_is_down_and_leaves_the_list_of_members() {
    let mut cluster = TestClusterOptions::new(4).start().await.unwrap();
    let node = cluster.node("node4").unwrap().clone();
    let mut watch = node.watch_members().await.unwrap();
    read_until(&mut watch, "Listed").await;
    cluster.kill("node2").await.unwrap();
    read_until(&mut watch, "down node2").await;
    let lacks_it = |view: &View| view.members().all(|one| one.name.as_str() != "node2");
    within("the list lacks it", node.wait_for_view(lacks_it)).await;
    cluster.restart("node2").await.unwrap();
    read_until(&mut watch, "up node2").await;
}

#[tokio::test]
async fn a_test_cluster_can_have_several_neighborhoods() {
    let options = TestClusterOptions::new(16).settings(small_neighborhoods());
    let cluster = options.start().await.unwrap();
    assert!(cluster.views().values().any(|view| !view.has_all_members()));
    let node = cluster.node("node16").unwrap();
    let mut watch = node.watch_members().await.unwrap();
    // On a busy machine, the first list can time out. It must then say that it is partial.
    let listed = read_until(&mut watch, "Listed").await;
    let has_condition = listed.iter().any(|event| !event.starts_with("up "));
    assert!(listed.len() == 16 || has_condition, "{listed:?}");
    while watch.members().count() < 16 {
        within("all are up", watch.next()).await.unwrap();
    }
}

#[tokio::test]
async fn a_voter_changes_the_grants_of_a_member_that_watches() {
    let cluster = Cluster::new(&["a"]).await;
    let first = &cluster.nodes["first"];
    let a = &cluster.nodes["a"];
    a.watch_members().await.unwrap();
    let write = || Grants::on_everything(Right::Write);
    assert!(a.region("global").put("key", "1").await.is_err());
    assert_eq!(
        a.set_grants("a", write()).await,
        Err(Refusal::NotAVoter.into())
    );
    assert_eq!(
        first.set_grants("b", write()).await,
        Err(MembershipError::UnknownMember("b".into()))
    );
    first.set_grants("a", write()).await.unwrap();
    a.region("global").put("key", "1").await.unwrap();
}

#[tokio::test]
async fn a_voter_lists_a_lost_host_as_a_problem_and_removes_it() {
    let mut cluster = Cluster::new(&["lost", "stolen", "other"]).await;
    let first = cluster.nodes["first"].handle().clone();
    let wait_until_listed = async |is_listed| loop {
        let listed = first.problems().await.unwrap();
        let mut problems = listed.problems.iter();
        let has_it = problems.any(|problem| problem.finding.message.contains("member delete lost"));
        if listed.is_complete && has_it == is_listed {
            break;
        }
        tokio::time::sleep(Duration::from_millis(100)).await;
    };
    cluster.kill("lost").await;
    within("the host is listed", wait_until_listed(true)).await;
    assert_eq!(
        cluster.nodes["other"].remove_member("lost").await,
        Err(Refusal::NotAVoter.into())
    );
    first.remove_member_but_keep_token("lost").await.unwrap();
    within("the problem has ended", wait_until_listed(false)).await;
    cluster.add_host("new").await;

    first.remove_member("stolen").await.unwrap();
    within("it stops", cluster.nodes["stolen"].stopped()).await;
    let again = cluster
        .builder("again")
        .listen("127.0.0.1:0".parse().unwrap());
    assert!(again.start().await.is_err(), "the token is revoked");
    assert_eq!(
        first.remove_member("Stolen").await,
        Err(MembershipError::UnknownMember("Stolen".into()))
    );
    assert!(matches!(
        first.remove_member("first").await,
        Err(MembershipError::Refused(Refusal::StillVoter { .. }))
    ));
}

#[tokio::test]
async fn a_node_itself_waits_for_its_next_view() {
    let mut cluster = Cluster::new(&["a"]).await;
    let first = cluster.nodes.get_mut("first").unwrap();
    let view = within("a view", first.changed()).await.unwrap();
    assert_eq!(view.members().count(), 2);
}

#[test]
#[should_panic(expected = "`Section::KIND` is \"NodeLoad\"; use 1 to 32 characters of a-z")]
fn an_invalid_kind_of_section_says_what_is_valid() {
    #[derive(Serialize, Deserialize)]
    struct NodeLoad;
    impl Section for NodeLoad {
        const KIND: &'static str = "NodeLoad";
    }
    NodeLoad::kind();
}
