//! A wait ends at once if its position is unknown. Each request asks for a wait that outlasts the
//! time limit of the test's client.

use hivemind_test_support::host::{Host, send};
use hivemind_test_support::http::EventStream;
use serde_json::Value;

use super::{Route, Site};

const FUTURE: u64 = 5_000_000;

#[tokio::test]
async fn every_waiting_route_answers_at_once_to_an_unknown_position() {
    let mut site = Site::start(&[]);
    // At first, not even the table of the registry exists.
    poll_all(&site, &[200, 404]).await;
    site.tool("hook create problems http://127.0.0.1:1/ --delay 1h");
    site.fill_registry("http://127.0.0.1:1/");
    site.send_run("");
    site.tool("kv set some value");
    site.change("POST", "/srv/dm/leader?ttl=1h", r#"{"name":"web-1"}"#)
        .await;
    poll_all(&site, &[200]).await;
    site.cancel_run();

    for route in Route::all().iter().filter(|route| route.has_stream()) {
        let (position, expected) = match route.id() {
            "listEvents" | "listMembers" | "listConfigs" | "listServices" => {
                (format!("1.0-{FUTURE}"), "gap")
            }
            "listKeys" | "listRecords" => (FUTURE.to_string(), "gap"),
            "getTimeline" => (FUTURE.to_string(), "page"),
            other => panic!("decide what the stream {other} sends after an unknown position"),
        };
        let mut stream = EventStream::open(
            site.at,
            &site.path(&route.path),
            &[("Last-Event-ID", &position)],
        )
        .await
        .unwrap();
        assert_eq!(
            stream.next().await.unwrap().name,
            expected,
            "{}",
            route.path
        );
    }

    for route in hivemind_consul_api::routes()
        .iter()
        .filter(|route| route.method() == "GET")
    {
        for consistency in ["consistent", "stale"] {
            let path = format!(
                "{}?index={}&wait=10m&{consistency}",
                site.path(route.path()),
                u64::MAX
            );
            let response = site.send("GET", &path, "").await;
            let has_index = response
                .header("x-consul-index")
                .is_some_and(|index| index != u64::MAX.to_string());
            assert_eq!(
                has_index,
                route.parameters().contains(&"index"),
                "{path}: {response:?}"
            );
        }
    }
}

async fn poll_all(site: &Site, statuses: &[u16]) {
    // The region keeps the position of a consumer, so the client has none. Nor has one that waits
    // to acquire something.
    for route in Route::all().iter().filter(|route| {
        route.has("wait")
            && !["awaitTurn", "fetchRecords", "leadService", "transact"].contains(&route.id())
    }) {
        let position = ["after", "from"]
            .into_iter()
            .find(|name| route.has(name))
            .expect("a waiting route has a position");
        let mut paths = vec![format!(
            "{}?{position}={FUTURE}&wait=1m",
            site.path(&route.path)
        )];
        if route.has("consistency") {
            paths.push(format!("{}&consistency=local", paths[0]));
        }
        for path in paths {
            let response = site.send(&route.method, &path, "").await;
            assert!(statuses.contains(&response.status), "{path}: {response:?}");
            if response.status == 200 {
                // With its own position again, the client would ask in a loop.
                let tag = response
                    .header("etag")
                    .map(|tag| tag.trim_matches('"').parse().unwrap());
                let next =
                    tag.unwrap_or_else(|| response.json::<Value>()["next"].as_u64().unwrap());
                assert!(next < FUTURE, "{path}: {response:?}");
            }
        }
    }
}

#[test]
fn a_host_whose_copy_is_behind_the_client_returns_nothing_older() {
    let (voter, _daemon) = Host::first_voter();
    let web = Host::new();
    web.join(&[&voter.create_token(&[])], "web1").success();
    let _web_daemon = web.start_daemon();
    let revision = |response: String| -> u64 {
        response
            .lines()
            .find_map(|line| line.strip_prefix("etag: "))
            .unwrap()
            .trim_matches('"')
            .parse()
            .unwrap()
    };
    voter.hivemind(&["app", "set", "dm", "1"]).success();
    for _ in 0..20 {
        // A change of another table does not wake the cache of the registry.
        let known = revision(send(&voter, "PUT", "/api/v1/kv/other", "1"));
        assert!(
            revision(send(
                &web,
                "GET",
                &format!("/app?consistency=local&after={known}&wait=10ms"),
                ""
            )) >= known
        );
    }
}
