//! No password or query in the URL of a check or a webhook reaches a reader or the log.

use std::fs;

use hivemind_sections::ShownUrl;
use hivemind_test_support::blocking_http;
use hivemind_test_support::web_hook_receiver::Receiver;
use serde_json::{Value, json};

use super::{Route, Site};
use crate::registered_services::wait_for_problem;

const MARKER: &str = "hunter2";

#[test]
fn a_shown_url_has_no_password_and_no_query_even_if_it_is_invalid() {
    for (url, shown) in [
        ("http://h:1/a@b", "http://h:1/a@b"),
        ("http://u:p@[::1]/a?b@c", "http://***@[::1]/a?***"),
        ("http://h?a", "http://h?***"),
        ("http://h/#a?b", "http://h/#***"),
        ("http://u:p/q?r@h/", "http://***"),
        ("u:p@h?a=http://b", "***@h?***"),
    ] {
        assert_eq!(ShownUrl::new(url).to_string(), shown);
    }
}

#[tokio::test(flavor = "multi_thread", worker_threads = 1)]
async fn no_route_and_no_log_shows_the_secrets_in_urls() {
    let mut site = Site::start(&[]);
    let answer = |number| if number == 0 { "302 Found" } else { "410 Gone" };
    let mut receiver = Receiver::start(move |number| {
        Some(format!(
            "HTTP/1.1 {}\r\nlocation: /?{MARKER}\r\n\r\n",
            answer(number)
        ))
    })
    .await;
    assert!(
        !site
            .tool(&format!(
                "hook create problems http://{}/chat/{MARKER} --delay 1h",
                receiver.at
            ))
            .contains(MARKER)
    );
    site.fill_registry(&format!(
        "http://user:{MARKER}@{}/hook?token={MARKER}",
        receiver.at
    ));
    site.tool("app set dm 1");
    assert!(
        receiver
            .next()
            .await
            .headers
            .starts_with(&format!("POST /hook?token={MARKER} "))
    );

    // The node itself is the failing service, so its log of requests is tested too.
    let url = format!("http://{}/missing?password={MARKER}", site.at);
    site.tool(&format!("service create web --port 1 --check {url}"));
    site.tool(&format!(
        "service create web --id web-1 --port 2 --check {url}"
    ));
    let service = json!({ "Name": "web", "Port": 3, "Check": { "HTTP": url, "Interval": "1s" } });
    site.change("PUT", "/v1/agent/service/register", &service.to_string())
        .await;
    let host_file = |url: &str| {
        fs::write(
            site.host.path("hosts/eu1.toml"),
            format!("[[service]]\nname = 'web'\nport = 4\ncheck = '{url}'\n"),
        )
    };
    host_file(&url).unwrap();
    let has_failed = |service: &&Value| service["output"].to_string().contains("/missing?***");
    blocking_http::until(site.at, "/api/v1/services", |list: &Value| {
        list["services"]
            .as_array()
            .unwrap()
            .iter()
            .filter(has_failed)
            .count()
            == 4
    });
    host_file(&url.replace("://", &format!("://user:{MARKER}@"))).unwrap();
    wait_for_problem(&site.host, "http://***@", true);
    wait_for_problem(&site.host, "hivemind hook resume", true);

    let mut paths = Vec::new();
    for route in Route::all().iter().filter(|route| route.method == "GET") {
        let options = [("table", "registry"), ("passwords", "shown")]
            .into_iter()
            .filter(|(name, _)| route.has(name));
        let query: Vec<_> = options
            .map(|(name, value)| format!("{name}={value}"))
            .collect();
        let pattern = route.path.replace("{key}", "app/dm/web-hooks/{hook}");
        paths.push(format!("{}?{}", site.path(&pattern), query.join("&")));
    }
    paths.extend(
        hivemind_consul_api::routes()
            .iter()
            .filter(|route| route.method() == "GET")
            .map(|route| site.path(route.path())),
    );
    let reader = site.tool("credential create reader --right read");
    let mut with_url = 0;
    for path in &paths {
        for credential in [None, Some(reader.as_str())] {
            let response = site.send_as(credential, "GET", path, "").await;
            assert!(
                !format!("{response:?}").contains(MARKER) && response.status != 429,
                "{path}: {response:?}"
            );
            with_url += usize::from(response.body.contains("?***"));
        }
    }
    assert!(with_url >= 30, "only {with_url} answers have a URL");
    let log = fs::read_to_string(site.host.path("log")).unwrap();
    assert!(log.contains("?***") && !log.contains(MARKER), "{log}");

    // A writer sees the query, and can also send the hook back without it.
    let hook = site.path("/srv/dm/web-hooks/{hook}");
    let hidden = site.send_as(None, "GET", &hook, "").await.body;
    site.change("PUT", &hook, &hidden).await;
    assert!(
        site.send("GET", &hook, "")
            .await
            .body
            .contains(&format!("?token={MARKER}"))
    );
    assert_eq!(
        site.send(
            "PUT",
            &hook,
            r#"{"name":"second","endpoint":"http://127.0.0.1:1/?***"}"#
        )
        .await
        .status,
        400
    );
}
