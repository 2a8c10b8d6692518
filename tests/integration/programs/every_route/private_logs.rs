//! Logs, runs and their output need a credential, or the Unix socket of a voter.

use std::fs;

use hivemind_test_support::host::{Host, try_send};
use hivemind_test_support::http::EventStream;
use serde_json::Value;

use super::{Route, Site};

const MARKER: &str = "hunter2";
const FETCH: &str = "/api/v1/streams/events/consumers/some/fetch";

/// Writes a message, and runs a command that fails. Both have the marker.
fn site_with_secrets() -> Site {
    let mut site = Site::start(&["--set", "http.anonymous=write"]);
    let append = ["stream", "append", "events", "eu1.event.test.a"];
    site.host.hivemind_with_input(&append, MARKER).success();
    site.tool("consumer create events some");
    let key = site.host.path("key");
    let run = format!(
        "run --signing-key-file {} --detach --keep-output --on eu1 -- ls /{MARKER}",
        key.display()
    );
    site.run = site.tool(&run).trim().to_owned();
    site.wait_for_run("done");
    site
}

/// The paths of all reads, for both streams.
fn reads(site: &Site) -> Vec<String> {
    let mut paths = Vec::new();
    for route in Route::all().iter().filter(|route| route.method == "GET") {
        for stream in ["events", "runs"] {
            let mut path = site.path(&route.path.replace("{stream}", stream));
            if route.has("table") {
                path += &format!("?table={stream}");
            }
            paths.push(path);
        }
    }
    paths.dedup();
    paths
}

/// Output and signed requests are in base64.
fn has_secret(body: &str) -> bool {
    [MARKER, r#""base64":""#, r#""signed":""#]
        .iter()
        .any(|text| body.contains(text))
}

#[tokio::test]
async fn no_route_shows_logs_or_runs_to_an_anonymous_client_of_a_voter() {
    let site = site_with_secrets();
    let mut with_secret = 0;
    for path in reads(&site) {
        with_secret += usize::from(has_secret(&site.send("GET", &path, "").await.body));
        let response = site.send_as(None, "GET", &path, "").await;
        let is_schema = path == "/openapi.json";
        assert!(
            is_schema || !has_secret(&response.body),
            "{path}: {response:?}"
        );
    }
    assert!(with_secret >= 7, "only {with_secret} routes have a secret");

    for stream in ["events", "runs"] {
        let path = format!("/api/v1/streams/{stream}/records");
        let refusal = EventStream::open(site.at, &path, &[]).await.err();
        assert_eq!(refusal.map(|response| response.status), Some(403), "{path}");
    }
    let cancel = site.path("/api/v1/runs/{run}/cancel");
    for path in [FETCH, &cancel] {
        let response = site.send_as(None, "POST", path, "{}").await;
        assert_eq!(response.status, 403, "{path}: {response:?}");
    }
    assert!(has_secret(&site.change("POST", FETCH, "{}").await.body));

    let read = async |path| site.send_as(None, "GET", path, "").await.json::<Value>();
    let timeline = read("/api/v1/timeline?kind=run").await;
    assert!(
        timeline["missing"].to_string().contains("read global/runs"),
        "{timeline}"
    );
    let access = read("/api/v1/access").await;
    assert_eq!(access["private_streams"], Value::from(["events", "runs"]));
}

#[test]
fn the_socket_of_a_non_voter_needs_a_credential_or_a_grant_that_names_the_stream() {
    let site = site_with_secrets();
    let host = Host::new();
    host.join(&[&site.host.create_token(&[])], "web1").success();
    let _daemon = host.start_daemon();
    let socket = host.path("data/hivemind.sock");
    for path in reads(&site) {
        let (_, body) = try_send(&socket, "GET", &path, "").unwrap();
        assert!(
            path == "/openapi.json" || !has_secret(&body),
            "{path}: {body}"
        );
    }

    let reader = site.tool("credential create reader --right read");
    fs::write(host.path("reader"), reader).unwrap();
    let file = host.path("reader").display().to_string();
    host.poll(&["runs", "--credential-file", &file], |runs: &Value| {
        has_secret(&runs.to_string())
    });

    let status = |method, path| try_send(&socket, method, path, "").unwrap().0;
    let events = "/api/v1/streams/events/records";
    site.host
        .hivemind(&["member", "set", "web1", "--grant", "write */*"])
        .success();
    let statuses = [
        status("GET", "/api/v1/runs"),
        status("GET", events),
        status("POST", FETCH),
    ];
    assert_eq!(statuses, [200, 403, 403]);
    site.host
        .hivemind(&["member", "set", "web1", "--grant", "read global/events"])
        .success();
    assert_eq!(status("GET", events), 200);
}
