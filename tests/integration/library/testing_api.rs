//! Tests of `hivemind_node::testing`: nodes join, fail, restart and are isolated.

use std::collections::BTreeSet;
use std::sync::Arc;
use std::sync::atomic::{AtomicU32, Ordering};
use std::time::Duration;

use hivemind_core::ids::{NodeName, SectionKind};
use hivemind_core::machine::HaltReason;
use hivemind_core::role::{Role, RoleSpec};
use hivemind_core::settings::Settings;
use hivemind_core::view::View;
use hivemind_core::wire::command::{Outcome, Refusal};
use hivemind_core::wire::control_operation::ControlOperation;
use hivemind_core::wire::feature::FeatureName;
use hivemind_core::wire::host_config::Section;
use hivemind_node::testing::{TestCluster, TestClusterError, TestClusterOptions, Views};
use hivemind_node::{NodeBuilder, StopReason};

/// Whether there are `count` views and each has `count` members.
fn all_know(views: &Views, count: usize) -> bool {
    views.len() == count
        && views
            .values()
            .all(|view| view.cluster_state.members().len() == count)
}

fn kind() -> SectionKind {
    SectionKind::new("greeting").expect("a valid name")
}

/// A role that publishes greetings and subscribes to them.
struct Greeter;

impl Role for Greeter {
    type Desired = ();

    fn spec(&self) -> RoleSpec {
        RoleSpec {
            name: kind(),
            requires: vec![],
            bootstraps_from: vec![],
            publishes: vec![kind()],
            subscribes: vec![kind()],
        }
    }

    fn desired(&self, _view: &View) {}
}

#[tokio::test]
async fn a_cluster_of_five_nodes_has_three_voters() {
    let cluster = TestCluster::start(5).await.unwrap();
    assert!(all_know(&cluster.views(), 5));
    assert_eq!(
        cluster.names().map(ToString::to_string).collect::<Vec<_>>(),
        ["node1", "node2", "node3", "node4", "node5"]
    );
    for view in cluster.views().values() {
        assert_eq!(
            view.cluster_state
                .members()
                .keys()
                .filter(|node| view.cluster_state.is_voter(**node))
                .count(),
            3
        );
    }
    cluster.stop().await;
}

#[tokio::test]
async fn a_killed_node_is_removed_and_joins_again_after_a_restart() {
    let mut cluster = TestCluster::start(4).await.unwrap();
    cluster.kill("node4").await.unwrap();
    assert!(matches!(
        cluster.node("node4"),
        Err(TestClusterError::NotRunning(_))
    ));
    assert!(matches!(
        cluster.kill("node4").await,
        Err(TestClusterError::NotRunning(_))
    ));
    cluster
        .wait_for("three members", |views| all_know(views, 3))
        .await
        .unwrap();
    cluster.restart("node4").await.unwrap();
    cluster
        .wait_for("four members", |views| all_know(views, 4))
        .await
        .unwrap();
    cluster.restart("node1").await.unwrap();
    cluster
        .wait_for("node1 is back", |views| {
            views.contains_key("node1") && all_know(views, 4)
        })
        .await
        .unwrap();
}

#[tokio::test]
async fn a_custom_role_publishes_to_every_subscriber() {
    let options = TestClusterOptions::new(3)
        .voters(1)
        .configure(|_, node| node.role(Greeter));
    let cluster = options.start().await.unwrap();
    let section = Section {
        kind: kind(),
        body: b"hello".as_slice().into(),
    };
    cluster
        .node("node2")
        .unwrap()
        .publish(vec![section])
        .await
        .unwrap();
    let has_greeting = |view: &View| {
        view.hosts()
            .any(|(host, of)| host.name.as_str() == "node2" && of.config.section(&kind()).is_some())
    };
    cluster
        .wait_for("all nodes have the greeting", |views| {
            views.values().all(|view| has_greeting(view))
        })
        .await
        .unwrap();
}

#[tokio::test]
async fn isolated_nodes_are_degraded_until_the_network_heals() {
    let mut settings = Settings::one_machine();
    settings.control.voter_degraded_after = Duration::from_millis(1500);
    let cluster = TestClusterOptions::new(3)
        .settings(settings)
        .start()
        .await
        .unwrap();
    cluster.isolate(&["node2", "node3"]).unwrap();
    cluster
        .wait_for("all nodes are degraded", |views| {
            views.values().all(|view| view.condition.degraded)
        })
        .await
        .unwrap();
    cluster.heal();
    cluster
        .wait_for("no node is degraded", |views| {
            views.values().all(|view| !view.condition.degraded)
        })
        .await
        .unwrap();
}

#[tokio::test]
async fn errors_name_unknown_nodes_and_unmet_conditions() {
    assert!(matches!(
        TestCluster::start(0).await,
        Err(TestClusterError::Size(0))
    ));
    let patience = Duration::from_millis(10);
    let mut cluster = TestClusterOptions::new(1)
        .patience(patience)
        .start()
        .await
        .unwrap();
    let unknown = cluster.kill("node7").await.unwrap_err();
    assert!(
        matches!(unknown, TestClusterError::NoSuchNode { typed, known } if typed == "node7" && known == "node1")
    );
    let timeout = cluster.wait_for("never true", |_| false).await.unwrap_err();
    assert!(
        matches!(timeout, TestClusterError::Timeout { what, bound, .. } if what == "never true" && bound == patience)
    );
}

#[tokio::test]
async fn an_enabled_feature_stops_a_node_without_it() {
    let x = FeatureName::new("x").expect("a valid name");
    let newer = Settings {
        features: BTreeSet::from([x.clone()]),
        ..Settings::one_machine()
    };
    let older = Settings::one_machine();
    let starts = Arc::new(AtomicU32::new(0));
    let counter = Arc::clone(&starts);
    let downgrade_node4 = move |name: &NodeName, node: NodeBuilder| {
        let is_restart = name.as_str() == "node4" && counter.fetch_add(1, Ordering::Relaxed) > 0;
        if is_restart {
            node.settings(older.clone())
        } else {
            node
        }
    };
    let mut cluster = TestClusterOptions::new(4)
        .settings(newer)
        .configure(downgrade_node4)
        .start()
        .await
        .unwrap();
    let outcome = cluster
        .node("node1")
        .unwrap()
        .propose(ControlOperation::EnableFeature { feature: x.clone() })
        .await;
    assert!(matches!(outcome, Outcome::Committed { .. }), "{outcome:?}");
    cluster
        .wait_for("all nodes have the feature enabled", |views| {
            views
                .values()
                .all(|view| view.cluster_state.features().contains(&x))
        })
        .await
        .unwrap();
    cluster.restart("node4").await.unwrap();
    let reason = cluster.node("node4").unwrap().stopped().await;
    assert!(
        matches!(
            reason,
            StopReason::Halted(HaltReason::Refused(Refusal::MissingFeatures { .. }))
        ),
        "{reason}"
    );
}

#[tokio::test]
async fn a_run_calls_the_handlers_of_embedded_nodes() {
    use hivemind_node::runs::{Commands, End, HostSelector, MethodName, RunSpec, SigningKey};

    let key = SigningKey::generate();
    let commands = Commands::default()
        .allow(format!("greet={}", key.public()).parse().unwrap())
        .method("greet", "Says hello", async |call| {
            call.print(format!("hello {}", call.arguments[0])).await;
            7
        });
    let cluster = TestClusterOptions::new(5)
        .configure(move |_, node| node.commands(commands.clone()))
        .start()
        .await
        .unwrap();
    let runs = cluster.node("node1").unwrap().runs();
    let targets = runs
        .select(HostSelector::named(["node?"]))
        .await
        .unwrap()
        .names;
    let greet = MethodName::new("greet").unwrap();
    let id = runs
        .start(
            RunSpec::new(greet.clone(), ["world"]),
            targets.clone(),
            &key,
        )
        .await
        .unwrap();
    assert_eq!(
        runs.wait(id)
            .await
            .unwrap()
            .values()
            .map(|result| result.end)
            .collect::<Vec<_>>(),
        [End::Done(7); 5]
    );
    assert_eq!(
        runs.output(id, targets[4].clone(), 0).await.unwrap().bytes,
        "hello world"
    );
    // Without an argument, the handler panics.
    let id = runs
        .start(RunSpec::new(greet, [""; 0]), targets[..1].to_vec(), &key)
        .await
        .unwrap();
    assert_eq!(
        runs.wait(id).await.unwrap()[&targets[0]].end,
        End::Done(101)
    );
    cluster.stop().await;
}
