//! Tests of optional features.

use hivemind_api::model::{
    ActionOutcome, ActionResult, ApiErrorKind, Feature, FeatureResult, Features,
};
use hivemind_core::machine::HaltReason;
use hivemind_core::wire::command::Refusal;
use hivemind_node::http::HttpListener;
use hivemind_node::{Node, StopReason};
use hivemind_test_support::cluster::{Cluster, loopback, wait_until_member, with_credentials};
use hivemind_test_support::http::{ADMIN, HttpResponse, JSON, get, get_until, send_request};
use hivemind_test_support::time_limit::TimedCommand as _;
use hivemind_test_support::wait::within;

const FEATURES: &str = "/api/v1/features";
const ENABLE: &str = "/api/v1/features/fast-joins/enable";

async fn post(cluster: &Cluster, path: &str) -> HttpResponse {
    send_request(cluster.at, "POST", path, &[ADMIN, JSON], "").await
}

/// A cluster whose members all support the feature: three voters and a host.
async fn cluster() -> (Cluster, [Node; 2], Node) {
    let cluster = Cluster::with_features(loopback(), &["fast-joins", "spare"]).await;
    with_credentials(&cluster.voter).await;
    let voters = cluster.add_two_voters().await;
    let host = cluster.host("web1", 80).await;
    (cluster, voters, host)
}

fn named<'a>(features: &'a Features, name: &str) -> &'a Feature {
    features
        .features
        .iter()
        .find(|feature| feature.name == name)
        .unwrap()
}

#[tokio::test]
async fn a_feature_can_be_enabled_when_all_members_support_it() {
    let (cluster, voters, host) = cluster().await;
    let old_node = cluster.old_version_node("old1").await;
    wait_until_member(&old_node).await;
    let is_listed =
        |response: &HttpResponse| named(&response.json(), "fast-joins").unsupported_by == ["old1"];
    let listed: Features = get_until(cluster.at, FEATURES, is_listed).await.json();
    assert!(
        listed.complete && !named(&listed, "fast-joins").enabled,
        "{listed:?}"
    );
    for path in [ENABLE.to_owned(), format!("{ENABLE}?dry_run=true")] {
        let refused = post(&cluster, &path).await;
        assert!(
            refused.problem() == ApiErrorKind::Conflict && refused.body.contains("old1"),
            "{refused:?}"
        );
    }
    post(&cluster, "/api/v1/members/old1/leave")
        .await
        .json::<ActionResult>();

    post(&cluster, &format!("{FEATURES}/fast-joins/hold"))
        .await
        .json::<FeatureResult>();
    for path in [ENABLE.to_owned(), format!("{ENABLE}?dry_run=true")] {
        assert_eq!(
            post(&cluster, &path).await.problem(),
            ApiErrorKind::Conflict,
            "{path}"
        );
    }
    post(&cluster, &format!("{FEATURES}/fast-joins/release"))
        .await
        .json::<FeatureResult>();

    let dry_run: FeatureResult = post(&cluster, &format!("{ENABLE}?dry_run=true"))
        .await
        .json();
    assert_eq!(dry_run.outcome, ActionOutcome::DryRun);
    assert!(
        !named(&get(cluster.at, FEATURES).await.json(), "fast-joins").enabled,
        "a dry run changes nothing"
    );
    for _ in ["first", "repeated"] {
        let done: FeatureResult = post(&cluster, ENABLE).await.json();
        assert_eq!(
            (done.feature.as_str(), done.outcome),
            ("fast-joins", ActionOutcome::Committed)
        );
    }
    for node in [&cluster.voter, &voters[0], &voters[1], &host] {
        let listener = HttpListener::bind(loopback()).unwrap();
        let at = listener.local_addr();
        let server = listener.serve(node.handle().clone());
        let is_on = |response: &HttpResponse| named(&response.json(), "fast-joins").enabled;
        let listed: Features = get_until(at, FEATURES, is_on).await.json();
        assert!(
            named(&listed, "fast-joins").unsupported_by.is_empty()
                && !named(&listed, "spare").enabled,
            "{listed:?}"
        );
        server.stop().await;
    }

    // From now on, nodes without the feature cannot join.
    let late_node = cluster.old_version_node("old2").await;
    let reason = within("the older node stops", late_node.handle().stopped()).await;
    assert!(
        matches!(
            reason,
            StopReason::Halted(HaltReason::Refused(Refusal::MissingFeatures { .. }))
        ),
        "{reason}"
    );
}

#[tokio::test]
async fn the_command_line_tool_enables_a_feature() {
    let (cluster, _voters, _host) = cluster().await;
    let folder = tempfile::tempdir().unwrap();
    let secret = folder.path().join("secret");
    std::fs::write(&secret, "admin").unwrap();
    let tool = async |arguments: &[&str]| {
        let mut tool = std::process::Command::new(env!("CARGO_BIN_EXE_hivemind"));
        tool.args(arguments)
            .arg("--credential-file")
            .arg(&secret)
            .env("HIVEMIND_ADDR", format!("http://{}", cluster.at));
        let output = within(
            "the tool",
            tokio::task::spawn_blocking(move || tool.timed_output()),
        )
        .await
        .unwrap()
        .unwrap();
        let text = |bytes: &[u8]| String::from_utf8(bytes.to_vec()).unwrap();
        (
            output.status.code(),
            text(&output.stdout),
            text(&output.stderr),
        )
    };
    let row = |table: &str, name: &str| {
        table
            .lines()
            .find(|line| line.starts_with(name))
            .unwrap()
            .split_whitespace()
            .nth(1)
            .unwrap()
            .to_owned()
    };
    let (status, table, _) = tool(&["features", "list"]).await;
    assert!(
        status == Some(0)
            && row(&table, "fast-joins") == "disabled"
            && row(&table, "spare") == "disabled",
        "{table}"
    );
    let (status, _, errors) = tool(&["features", "enable", "fast-join"]).await;
    assert!(
        status == Some(1) && errors.contains("`fast-joins`"),
        "{errors}"
    );
    for _ in ["first", "repeated"] {
        let (status, _, errors) = tool(&["features", "enable", "fast-joins"]).await;
        assert_eq!((status, errors.as_str()), (Some(0), ""));
    }
    let (_, table, _) = tool(&["features", "list"]).await;
    assert!(
        row(&table, "fast-joins") == "enabled" && row(&table, "spare") == "disabled",
        "{table}"
    );
}
