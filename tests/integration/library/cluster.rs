//! Tests with several nodes in one process, over real sockets: bootstrap, joining, publishing and
//! restarts.

use std::convert::Infallible;
use std::path::Path;
use std::sync::Arc;

use bytes::Bytes;
use hivemind_core::ids::{ClusterId, PublicKey, SectionKind, Seq};
use hivemind_core::machine::{HaltReason, PublishError};
use hivemind_core::role::{Apply, Role, RoleEvent, RoleRequests, RoleSpec};
use hivemind_core::view::View;
use hivemind_core::wire::command::Outcome;
use hivemind_core::wire::control_operation::ControlOperation;
use hivemind_core::wire::event::{Event, LeaveReason, VotingStatus};
use hivemind_core::wire::host_config::Section;
use hivemind_node::{FeedItem, Node, NodeBuilder, NodePublishError, NodeStartError, StopReason};
use hivemind_pki::node_keys::Ed25519Keys;
use hivemind_pki::{CertificateAuthority, NodeIdentity};
use hivemind_test_support::cluster::{authority, name, wait_until_member};
use hivemind_test_support::wait::within;
use hivemind_transport::BindError;
use tokio::sync::watch;

fn kind() -> SectionKind {
    SectionKind::new("service").unwrap()
}

fn section(body: &'static [u8]) -> Section {
    Section {
        kind: kind(),
        body: Bytes::from_static(body),
    }
}

fn spec(role: &str, publishes: Vec<SectionKind>, subscribes: Vec<SectionKind>) -> RoleSpec {
    let name = SectionKind::new(role).unwrap();
    RoleSpec {
        name,
        requires: Vec::new(),
        bootstraps_from: Vec::new(),
        publishes,
        subscribes,
    }
}

struct Publisher;

impl Role for Publisher {
    type Desired = ();

    fn spec(&self) -> RoleSpec {
        spec("host", vec![kind()], Vec::new())
    }

    fn desired(&self, _view: &View) {}
}

/// A role whose desired state is the content of all sections, by host.
struct Subscriber;

type Bodies = Vec<(String, Vec<u8>)>;

impl Role for Subscriber {
    type Desired = Bodies;

    fn spec(&self) -> RoleSpec {
        spec("subscriber", Vec::new(), vec![kind()])
    }

    fn desired(&self, view: &View) -> Bodies {
        let sections = view
            .hosts()
            .filter_map(|(member, config)| Some((member, config.config.section(&kind())?)));
        sections
            .map(|(member, section)| (member.name.to_string(), section.body.to_vec()))
            .collect()
    }
}

/// A role that reports the state of the view at the moment when the node becomes a member.
struct FirstViewRole(watch::Sender<Option<(bool, usize)>>);

impl Role for FirstViewRole {
    type Desired = ();

    fn spec(&self) -> RoleSpec {
        spec("subscriber", Vec::new(), vec![kind()])
    }

    fn desired(&self, _view: &View) {}

    fn on_event(&mut self, event: RoleEvent<'_>, view: &View, _requests: &mut RoleRequests) {
        match event {
            RoleEvent::Member => drop(
                self.0
                    .send_replace(Some((view.condition.incomplete, view.hosts().count()))),
            ),
            RoleEvent::Event(_) => {}
        }
    }
}

/// Sends the applied state to the test.
struct ApplyToChannel(watch::Sender<Bodies>);

impl Apply<Bodies> for ApplyToChannel {
    type Error = Infallible;

    async fn apply(&mut self, desired: Arc<Bodies>) -> Result<(), Infallible> {
        self.0.send_replace(Bodies::clone(&desired));
        Ok(())
    }
}

fn builder(ca: &Arc<CertificateAuthority>, node: &str) -> NodeBuilder {
    Node::builder(name(node))
        .certificate_authority(ca.clone())
        .listen("127.0.0.1:0".parse().unwrap())
}

async fn wait_for_members(node: &Node, count: usize) {
    let view = within(
        "the node sees all members",
        node.handle()
            .wait_for_view(|view| view.cluster_state.members().len() == count),
    )
    .await;
    view.expect("the node runs");
}

async fn bootstrap_cluster(ca: &Arc<CertificateAuthority>) -> Node {
    let first = builder(ca, "voter1")
        .in_memory()
        .bootstrap()
        .start()
        .await
        .unwrap();
    wait_until_member(&first).await;
    first
}

#[tokio::test]
async fn a_bootstrapped_node_becomes_the_leader() {
    let node = bootstrap_cluster(&authority()).await;
    let is_leader = node
        .handle()
        .wait_for_status(|status| status.machine.leader == Some(status.machine.node));
    let status = within("the node is the leader", is_leader).await.unwrap();
    assert_eq!(status.machine.voting_status, VotingStatus::Voter);
    let position = within("the read completes", node.handle().read())
        .await
        .unwrap();
    assert!(node.handle().view().unwrap().cluster_state.position().index >= position.index);
    assert_eq!(node.stop().await, StopReason::Requested);
}

#[tokio::test]
async fn voters_without_data_folders_copy_a_region_that_uses_files() {
    let ca = authority();
    let first = bootstrap_cluster(&ca).await;
    for key in 0..40_u8 {
        first
            .handle()
            .region("global")
            .put(&format!("k{key}"), vec![key; 500_000])
            .await
            .unwrap();
    }
    let join = |node: &str| {
        builder(&ca, node)
            .in_memory()
            .voter(true)
            .seeds([first.local_addr()])
            .start()
    };
    let second = join("voter2").await.unwrap();
    let _third = join("voter3").await.unwrap();
    let has_copy = async {
        while second
            .handle()
            .region_copies()
            .await
            .iter()
            .all(|copy| copy.data.bytes() < 20_000_000)
        {
            tokio::time::sleep(std::time::Duration::from_millis(50)).await;
        }
    };
    within("the new voter has a copy", has_copy).await;
    assert!(
        second
            .handle()
            .region("global")
            .get("k1")
            .await
            .unwrap()
            .unwrap()
            .body
            == vec![1; 500_000]
    );
}

#[tokio::test]
async fn published_sections_reach_the_subscriber_in_a_cluster_of_five_nodes() {
    let ca = authority();
    let (bodies_sender, mut applied_bodies) = watch::channel(Bodies::new());
    let first = builder(&ca, "voter1")
        .in_memory()
        .bootstrap()
        .role((Subscriber, ApplyToChannel(bodies_sender)))
        .start()
        .await
        .unwrap();
    wait_until_member(&first).await;
    let mut events = first.handle().events();
    let join = |node: &str| builder(&ca, node).in_memory().seeds([first.local_addr()]);
    let mut nodes = Vec::new();
    for voter in ["voter2", "voter3"] {
        nodes.push(join(voter).voter(true).start().await.unwrap());
    }
    for host in ["web1", "web2"] {
        nodes.push(join(host).role(Publisher).start().await.unwrap());
    }
    for node in nodes.iter().chain([&first]) {
        wait_for_members(node, 5).await;
    }
    let has_three_voters = |view: &View| {
        view.cluster_state
            .raft_members()
            .values()
            .filter(|status| **status == VotingStatus::Voter)
            .count()
            == 3
    };
    within(
        "there are three voters",
        first.handle().wait_for_view(has_three_voters),
    )
    .await
    .unwrap();
    let item = within("a join event arrives", events.next()).await;
    assert!(
        matches!(item, Some(FeedItem::New(applied)) if matches!(*applied.event, Event::Joined { .. } | Event::VotingStatusChanged { .. }))
    );

    let seq = within(
        "the config is stored",
        nodes[2].handle().publish(vec![section(b"a")]),
    )
    .await
    .unwrap();
    assert!(seq > Seq(0));
    within(
        "the config is stored",
        nodes[3].handle().publish(vec![section(b"b")]),
    )
    .await
    .unwrap();
    let is_expected = |bodies: &Bodies| {
        *bodies
            == [
                ("web1".to_owned(), b"a".to_vec()),
                ("web2".to_owned(), b"b".to_vec()),
            ]
    };
    let is_expected_in_any_order = |bodies: &Bodies| {
        let mut bodies = bodies.clone();
        bodies.sort();
        is_expected(&bodies)
    };
    within(
        "the subscriber applies both sections",
        applied_bodies.wait_for(is_expected_in_any_order),
    )
    .await
    .unwrap();
    let newer = within(
        "the config is stored",
        nodes[2].handle().publish(vec![section(b"c")]),
    )
    .await
    .unwrap();
    assert!(newer > seq);
    within(
        "the subscriber applies the change",
        applied_bodies.wait_for(|bodies| bodies.contains(&("web1".to_owned(), b"c".to_vec()))),
    )
    .await
    .unwrap();
    assert!(
        first.handle().status().roles[0]
            .apply
            .as_ref()
            .unwrap()
            .applied
            >= 2
    );

    for node in nodes {
        assert_eq!(
            within("the node stops", node.stop()).await,
            StopReason::Requested
        );
    }
    assert_eq!(
        within("the node stops", first.kill()).await,
        StopReason::Killed
    );
}

#[tokio::test]
async fn a_node_that_proposes_its_own_removal_stops_as_left() {
    let ca = authority();
    let first = bootstrap_cluster(&ca).await;
    let host = builder(&ca, "web1")
        .in_memory()
        .seeds([first.local_addr()])
        .start()
        .await
        .unwrap();
    wait_until_member(&host).await;
    let node = host.handle().view().unwrap().node;
    let outcome = host
        .handle()
        .propose(ControlOperation::Leave {
            node,
            reason: LeaveReason::Requested,
        })
        .await;
    assert!(matches!(outcome, Outcome::Committed { .. }), "{outcome:?}");
    assert_eq!(
        within("the node stops", host.handle().stopped()).await,
        StopReason::Halted(HaltReason::Left)
    );
    first.stop().await;
}

#[tokio::test]
async fn a_new_subscribers_view_is_incomplete_until_it_has_all_configs() {
    let ca = authority();
    let first = bootstrap_cluster(&ca).await;
    let join = |node: &str| builder(&ca, node).in_memory().seeds([first.local_addr()]);
    let host = join("web1").role(Publisher).start().await.unwrap();
    wait_until_member(&host).await;
    within(
        "the config is stored",
        host.handle().publish(vec![section(b"a")]),
    )
    .await
    .unwrap();
    let (sender, mut first_views) = watch::channel(None);
    let subscriber = join("dns1")
        .role(FirstViewRole(sender))
        .start()
        .await
        .unwrap();
    let first_view = within(
        "the node becomes a member",
        first_views.wait_for(Option::is_some),
    )
    .await
    .unwrap()
    .unwrap();
    assert_eq!(first_view, (true, 0), "the view is incomplete at first");
    let complete = subscriber
        .handle()
        .wait_for_view(|view| !view.condition.incomplete);
    assert_eq!(
        within("the view is complete", complete)
            .await
            .unwrap()
            .hosts()
            .count(),
        1
    );
}

#[tokio::test]
async fn publishing_an_undeclared_section_kind_is_refused() {
    let node = bootstrap_cluster(&authority()).await;
    let refused = within(
        "the call returns",
        node.handle().publish(vec![section(b"x")]),
    )
    .await;
    assert_eq!(
        refused,
        Err(NodePublishError::Refused(PublishError::NotDeclared {
            kind: kind()
        }))
    );
}

fn in_folder(ca: &Arc<CertificateAuthority>, node: &str, folder: &Path) -> NodeBuilder {
    builder(ca, node)
        .data_dir(folder.join(node))
        .role(Publisher)
}

#[tokio::test]
async fn restarted_nodes_keep_their_member_ids_and_keys() {
    let folder = tempfile::tempdir().unwrap();
    let ca = authority();
    let first = in_folder(&ca, "voter1", folder.path())
        .bootstrap()
        .start()
        .await
        .unwrap();
    wait_until_member(&first).await;
    let second = in_folder(&ca, "web1", folder.path())
        .seeds([first.local_addr()])
        .start()
        .await
        .unwrap();
    wait_until_member(&second).await;
    let first_address = first.local_addr();
    let second_address = second.local_addr();
    let first_id = first.handle().status().machine.node;
    let second_id = second.handle().status().machine.node;
    let seq = within(
        "the config is stored",
        second.handle().publish(vec![section(b"a")]),
    )
    .await
    .unwrap();
    let key: PublicKey = second.public();
    second.stop().await;
    first.stop().await;

    let first = in_folder(&ca, "voter1", folder.path())
        .listen(first_address)
        .bootstrap()
        .start()
        .await
        .unwrap();
    wait_until_member(&first).await;
    let second = in_folder(&ca, "web1", folder.path())
        .listen(second_address)
        .seeds([first.local_addr()])
        .start()
        .await
        .unwrap();
    wait_until_member(&second).await;
    assert_eq!(first.handle().status().machine.node, first_id);
    assert_eq!(second.handle().status().machine.node, second_id);
    assert_eq!(second.public(), key);
    let newer = within(
        "the config is stored",
        second.handle().publish(vec![section(b"b")]),
    )
    .await
    .unwrap();
    assert!(newer > seq);
}

#[tokio::test]
async fn committed_state_survives_a_crash_of_all_voters() {
    let folder = tempfile::tempdir().unwrap();
    let ca = authority();
    let voters = ["voter1", "voter2", "voter3"];
    let mut nodes = vec![
        in_folder(&ca, "voter1", folder.path())
            .bootstrap()
            .start()
            .await
            .unwrap(),
    ];
    wait_until_member(&nodes[0]).await;
    for voter in &voters[1..] {
        let seeds = [nodes[0].local_addr()];
        nodes.push(
            in_folder(&ca, voter, folder.path())
                .voter(true)
                .seeds(seeds)
                .start()
                .await
                .unwrap(),
        );
    }
    let has_three_voters = |view: &View| {
        view.cluster_state
            .raft_members()
            .values()
            .filter(|status| **status == VotingStatus::Voter)
            .count()
            == 3
    };
    for node in &nodes {
        within(
            "there are three voters",
            node.handle().wait_for_view(has_three_voters),
        )
        .await
        .unwrap();
    }
    let before = nodes[0].handle().view().unwrap().cluster_state.clone();
    let addresses_and_ids: Vec<_> = nodes
        .iter()
        .map(|node| (node.local_addr(), node.handle().status().machine.node))
        .collect();
    for node in nodes {
        within("the node is killed", node.kill()).await;
    }

    let mut nodes = Vec::new();
    for (voter, (address, _)) in voters.iter().zip(&addresses_and_ids) {
        nodes.push(
            in_folder(&ca, voter, folder.path())
                .listen(*address)
                .voter(true)
                .start()
                .await
                .unwrap(),
        );
    }
    for (node, (_, id)) in nodes.iter().zip(&addresses_and_ids) {
        wait_until_member(node).await;
        assert_eq!(node.handle().status().machine.node, *id);
        within(
            "there are three voters again",
            node.handle().wait_for_view(has_three_voters),
        )
        .await
        .unwrap();
    }
    let position = within("the read completes", async {
        loop {
            if let Ok(position) = nodes[1].handle().read().await {
                return position;
            }
        }
    });
    assert!(position.await.index >= before.position().index);
    assert_eq!(
        *nodes[1].handle().view().unwrap().cluster_state.members(),
        *before.members()
    );
}

#[tokio::test]
async fn a_killed_host_without_a_data_folder_rejoins_with_its_key() {
    let ca = authority();
    let first = bootstrap_cluster(&ca).await;
    let keys = Arc::new(Ed25519Keys::generate().unwrap());
    let identity: NodeIdentity = ca.issue(keys, &name("web1")).unwrap();
    let start = || {
        builder(&ca, "web1")
            .in_memory()
            .identity(identity.clone())
            .seeds([first.local_addr()])
            .start()
    };
    let host = start().await.unwrap();
    wait_until_member(&host).await;
    let old = host.handle().status().machine.node;
    host.kill().await;
    let host = start().await.unwrap();
    wait_until_member(&host).await;
    assert_ne!(host.handle().status().machine.node, old);
    wait_for_members(&first, 2).await;
}

#[tokio::test]
async fn each_start_failure_has_its_own_error() {
    let folder = tempfile::tempdir().unwrap();
    let ca = authority();
    let node = in_folder(&ca, "voter1", folder.path())
        .bootstrap()
        .start()
        .await
        .unwrap();
    wait_until_member(&node).await;

    let address_in_use = builder(&ca, "other")
        .in_memory()
        .listen(node.local_addr())
        .bootstrap()
        .start()
        .await;
    assert!(
        matches!(address_in_use, Err(NodeStartError::Bind(BindError::Address { address, .. })) if address == node.local_addr())
    );
    let in_use = in_folder(&ca, "voter1", folder.path()).start().await;
    assert!(
        matches!(in_use, Err(NodeStartError::Storage(_))),
        "{in_use:?}"
    );
    let without_seeds = builder(&ca, "other").in_memory().start().await;
    assert!(
        matches!(without_seeds, Err(NodeStartError::Machine(_))),
        "{without_seeds:?}"
    );
    let without_storage = Node::builder(name("other")).start().await;
    assert!(matches!(without_storage, Err(NodeStartError::NoStorage(_))));
    let invalid_name = Node::join("Web 1", folder.path().join("other"))
        .start()
        .await;
    assert!(
        matches!(invalid_name, Err(NodeStartError::Name { .. })),
        "{invalid_name:?}"
    );
    let without_certificate = Node::join("web1", folder.path().join("other"))
        .start()
        .await;
    assert!(
        matches!(without_certificate, Err(NodeStartError::NoCertificate(_))),
        "{without_certificate:?}"
    );
    let missing_token = Node::join("web1", folder.path().join("other"))
        .token_file(folder.path().join("token"))
        .start()
        .await;
    assert!(
        matches!(missing_token, Err(NodeStartError::TokenFile(_))),
        "{missing_token:?}"
    );

    node.stop().await;
    let other_ca = Arc::new(CertificateAuthority::new(ClusterId(2)).unwrap());
    let foreign = in_folder(&other_ca, "voter1", folder.path()).start().await;
    assert!(
        matches!(foreign, Err(NodeStartError::OtherCluster { .. })),
        "{foreign:?}"
    );
    let other_name = builder(&ca, "voter2")
        .data_dir(folder.path().join("voter1"))
        .start()
        .await;
    assert!(
        matches!(other_name, Err(NodeStartError::Machine(_))),
        "{other_name:?}"
    );
}

#[tokio::test]
async fn a_dropped_node_stops() {
    let node = bootstrap_cluster(&authority()).await;
    let handle = node.handle().clone();
    drop(node);
    assert_eq!(
        within("the node stops", handle.stopped()).await,
        StopReason::Killed
    );
    assert!(handle.publish(Vec::new()).await.is_err());
    assert!(handle.events().next().await.is_none());
}
