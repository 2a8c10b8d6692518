//! The keys that only admins may change.

use hivemind_test_support::http::{JSON, send_request};
use serde_json::{Value, json};

use super::Site;

#[tokio::test]
async fn no_route_lets_an_anonymous_writer_change_a_key_of_admins() {
    let site = Site::start(&["--set", "http.anonymous=write"]);
    site.tool("hook create problems http://127.0.0.1:1/ --delay 1h");
    site.tool("stream create consul-switch --table");
    site.tool("kv --table consul-switch set other 1");
    let hooks: Value = site.host.hivemind(&["hook", "list", "--json"]).json();
    let hook = format!(
        "problems/web-hooks/{}",
        hooks["hooks"][0]["id"].as_str().unwrap()
    );
    assert_eq!(
        site.send_as(None, "PUT", "/api/v1/kv/problems/other?table=registry", "1")
            .await
            .status
            / 100,
        2
    );

    for (table, key) in [("registry", hook.as_str()), ("consul-switch", "other")] {
        let path = format!("/api/v1/kv/{key}?table={table}");
        let transactions = format!("/api/v1/transactions?table={table}");
        let before = site.change("GET", &path, "").await;
        let changes = [
            ("PUT", path.clone(), "1".to_owned()),
            ("DELETE", path.clone(), String::new()),
            (
                "DELETE",
                format!("/api/v1/kv?table={table}&prefix={}", &key[..3]),
                String::new(),
            ),
            (
                "POST",
                format!("/api/v1/streams/{table}/records/{key}"),
                "1".to_owned(),
            ),
            (
                "POST",
                transactions.clone(),
                json!({ "steps": [{ "action": "set", "key": key, "value": "1" }] }).to_string(),
            ),
            (
                "POST",
                transactions.clone(),
                json!({ "steps": [{ "action": "delete", "key": key }] }).to_string(),
            ),
            (
                "POST",
                transactions,
                json!({ "steps": [{ "action": "delete_all", "key": &key[..3] }] }).to_string(),
            ),
        ];
        for (method, target, body) in changes {
            let response = site.send_as(None, method, &target, &body).await;
            assert!(
                response.status / 100 == 4 && response.body.contains("anonymous"),
                "{method} {target} {body}: {response:?}"
            );
        }
        let headers = [JSON, ("If-Match", before.header("etag").unwrap())];
        let renewal = send_request(
            site.at,
            "POST",
            &format!("/api/v1/renew/{key}?table={table}&ttl=1s"),
            &headers,
            "",
        )
        .await;
        assert_eq!(renewal.status, 403, "{renewal:?}");

        assert_eq!(site.change("GET", &path, "").await.body, before.body);
        site.change("DELETE", &path, "").await;
    }
}
