//! Conditional requests, `Content-Range` and `Accept`, as RFC 9110 has them.

use hivemind_test_support::cluster::Cluster;
use hivemind_test_support::http::{JSON, get, send_request};

const ENTRY: &str = r#"{"name":"a","config":1,"endpoints":{"http":"http://192.0.2.1/"}}"#;

#[tokio::test]
async fn each_resource_with_a_revision_obeys_lists_of_tags() {
    let cluster = Cluster::open_for_writes().await;
    for path in ["/api/v1/kv/a", "/app/a", "/srv/dm/a"] {
        let send = async |method, headers: &[(&str, &str)]| {
            send_request(cluster.at, method, path, headers, ENTRY).await
        };
        assert_eq!(
            send("PUT", &[("If-Match", "\"7\", \"8\"")]).await.status,
            412,
            "it does not exist"
        );
        assert_eq!(
            send("PUT", &[("If-None-Match", "\"7\"")]).await.status / 100,
            2
        );
        for (method, name, value, status) in [
            ("GET", "If-Match", "\"901\", TAG", 200),
            ("GET", "If-Match", "*", 200),
            ("GET", "If-Match", "\"901\"", 412),
            ("GET", "If-Match", "W/TAG", 412),
            ("PUT", "If-Match", "\"901\", \"a,b\", TAG", 200),
            ("PUT", "If-Match", "\"901\", \"902\"", 412),
            ("PUT", "If-Match", "W/TAG", 412),
            ("PUT", "If-Match", "\"unknown\"", 412),
            ("PUT", "If-Match", "\"1", 400),
            ("PUT", "If-None-Match", "\"901\", W/TAG", 412),
            ("PUT", "If-None-Match", "*", 412),
            ("PUT", "If-None-Match", "\"901\"", 200),
            ("PUT", "Content-Range", "bytes 0-9/100", 400),
            ("DELETE", "If-Match", "\"901\", \"902\"", 412),
        ] {
            let tag = get(cluster.at, path)
                .await
                .header("etag")
                .unwrap()
                .to_owned();
            let response = send(method, &[(name, &value.replace("TAG", &tag))]).await;
            assert_eq!(
                response.status, status,
                "{method} {path} with {name}: {value}: {response:?}"
            );
            let is_changed = get(cluster.at, path).await.header("etag") != Some(&tag);
            assert_eq!(
                is_changed,
                method == "PUT" && status == 200,
                "{method} {path} with {name}: {value}"
            );
        }
        // A retry finds its first attempt, although the revision is in the list no longer.
        let tag = get(cluster.at, path)
            .await
            .header("etag")
            .unwrap()
            .to_owned();
        let headers = [
            ("If-Match", "\"901\""),
            ("If-Match", &tag),
            ("Idempotency-Key", "k"),
        ];
        let first = send("PUT", &headers).await;
        let again = send("PUT", &headers).await;
        assert_eq!(
            (again.status, again.header("etag")),
            (200, first.header("etag"))
        );
    }
    let unconditional = send_request(
        cluster.at,
        "DELETE",
        "/api/v1/kv?prefix=a",
        &[("If-Match", "\"901\"")],
        "",
    )
    .await;
    assert_eq!(
        (
            unconditional.status,
            get(cluster.at, "/api/v1/kv/a").await.status
        ),
        (412, 200),
        "a condition is never ignored"
    );
}

#[tokio::test]
async fn a_key_is_a_record_in_json_only_if_the_client_prefers_nothing_else() {
    let cluster = Cluster::open_for_writes().await;
    assert_eq!(
        send_request(cluster.at, "PUT", "/api/v1/kv/a?ttl=1h30m", &[], "blue")
            .await
            .status,
        200
    );
    for (accept, is_value) in [
        ("*/*", true),
        ("application/json", false),
        ("application/json, text/plain, */*", false),
        ("application/json;q=0", true),
        ("application/json; q=0.5, application/octet-stream", true),
        ("application/json, */*;q=0.1", false),
    ] {
        let response =
            send_request(cluster.at, "GET", "/api/v1/kv/a", &[("Accept", accept)], "").await;
        assert_eq!(
            (response.body == "blue", response.header("vary")),
            (is_value, Some("accept")),
            "{accept}"
        );
    }
}

#[tokio::test]
async fn json_may_begin_with_a_byte_order_mark_and_a_value_keeps_it() {
    let cluster = Cluster::open_for_writes().await;
    for (path, body) in [
        ("/app/a", ENTRY),
        ("/api/v1/streams/orders", "{}"),
        ("/api/v1/kv/a", "{}"),
    ] {
        let response =
            send_request(cluster.at, "PUT", path, &[JSON], &format!("\u{feff}{body}")).await;
        assert_eq!(response.status / 100, 2, "{response:?}");
    }
    assert_eq!(get(cluster.at, "/api/v1/kv/a").await.body, "\u{feff}{}");
}
