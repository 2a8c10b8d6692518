//! Webhooks with receivers in Python, and on an address that is not loopback.

use std::process::Stdio;

use hivemind_api::model::KeyPage;
use hivemind_node::Node;
use hivemind_node::http::{Anonymous, HttpListener, HttpSettings};
use hivemind_test_support::cluster::{Cluster, loopback};
use hivemind_test_support::http::{get, send_request};
use hivemind_test_support::paths::workspace;
use hivemind_test_support::wait::within;
use hivemind_test_support::web_hook_receiver::{own_address, put_app, read_request};
use tokio::io::{AsyncBufReadExt as _, BufReader};
use tokio::net::TcpListener;
use tokio::process::Command;

pub(crate) const SECRET: &str = "whsec_MfKQ9r8GKYqrTwjUPD8ILPZIo2LaLaSw";

/// The command of a receiver that verifies each request with the reference library of Standard
/// Webhooks, which `./test full` installs. A further argument sets its address.
pub(crate) fn verifying_receiver() -> Command {
    let python = workspace("target/standardwebhooks-1.4.2/bin/python");
    assert!(
        python.exists(),
        "run ./test full once: it installs {}",
        python.display()
    );
    let mut command = Command::new(python);
    command
        .arg(workspace("tests/system/clients/web_hook_receiver.py"))
        .arg(SECRET)
        .stdout(Stdio::piped())
        .kill_on_drop(true);
    command
}

#[tokio::test]
async fn the_reference_library_accepts_the_signatures() {
    let mut receiver = verifying_receiver().spawn().unwrap();
    let mut lines = BufReader::new(receiver.stdout.take().unwrap()).lines();
    let port = within("the receiver listens", lines.next_line())
        .await
        .unwrap()
        .unwrap();

    let cluster = Cluster::open_for_writes().await;
    let endpoint = format!("http://user:pass@localhost:{port}/");
    let body = format!(r#"{{"name":"a","endpoint":"{endpoint}","secret":"{SECRET}"}}"#);
    let created = send_request(cluster.at, "POST", "/app/dm/web-hooks", &[], &body).await;
    assert_eq!(created.status, 201, "{created:?}");
    let revision = put_app(&cluster, "dm", 0).await;
    let verified = within("a verified notification", lines.next_line())
        .await
        .unwrap()
        .unwrap();
    assert_eq!(verified, format!("a {revision} http://localhost/app/dm"));
    // No response has the secrets.
    let stored = get(
        cluster.at,
        "/api/v1/kv?table=registry&prefix=app/dm/web-hooks",
    )
    .await;
    assert_eq!(stored.json::<KeyPage>().records.len(), 1);
    for text in [
        created.body,
        stored.body,
        get(cluster.at, "/app/dm/web-hooks").await.body,
        get(cluster.at, "/api/v1/streams/registry/consumers")
            .await
            .body,
    ] {
        assert!(!text.contains("whsec") && !text.contains("pass"), "{text}");
    }
}

#[tokio::test]
async fn another_voter_delivers_if_the_node_of_a_hook_is_gone() {
    let address = own_address();
    let cluster = Cluster::open_for_writes().await;
    let [second, third] = cluster.add_two_voters().await;
    let serve = |node: &Node| {
        HttpListener::bind(HttpSettings {
            anonymous: Anonymous::Write,
            ..loopback()
        })
        .unwrap()
        .serve(node.handle().clone())
    };
    let server = serve(&second);
    let other = serve(&third);
    let listener = TcpListener::bind((address, 0)).await.unwrap();
    let body = format!(
        r#"{{"name":"a","endpoint":"http://{}/"}}"#,
        listener.local_addr().unwrap()
    );
    let created = send_request(server.local_addr(), "POST", "/app/dm/web-hooks", &[], &body).await;
    assert_eq!(created.status, 201, "{created:?}");
    server.stop().await;
    second.kill().await;
    let revision = put_app(&cluster, "dm", 0).await;
    let notification = async { read_request(&mut listener.accept().await.unwrap().0).await };
    let received = within("another voter delivers", notification).await;
    assert_eq!(received.revision(), revision);
    assert!(
        [cluster.at, other.local_addr()]
            .iter()
            .any(|at| received.uri() == format!("http://{at}/app/dm")),
        "{received:?}"
    );
}
