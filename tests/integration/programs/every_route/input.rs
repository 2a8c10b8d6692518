//! Input is kept, refused, or named as ignored.

use hivemind_test_support::http::{EventStream, send_request};
use serde_json::{Value, json};

use super::{Route, Site};

/// The bodies that keep all fields.
const OPEN: [&str; 4] = ["Application", "ProblemHook", "RegisteredHost", "WebHook"];

/// Asserts that no object in a schema accepts unknown fields.
fn assert_closed(document: &Value, schema: &Value) {
    if let Some(reference) = schema["$ref"]
        .as_str()
        .filter(|reference| !is_open(reference))
    {
        assert_closed(document, document.pointer(&reference[1..]).unwrap());
    }
    if schema["type"] == "object" && schema["properties"].is_object() {
        assert_eq!(schema["additionalProperties"], false, "{schema}");
    }
    let fields = schema
        .as_object()
        .into_iter()
        .flat_map(|fields| fields.values());
    for inner in fields.chain(schema.as_array().into_iter().flatten()) {
        assert_closed(document, inner);
    }
}

fn is_open(reference: &str) -> bool {
    OPEN.contains(&reference.rsplit('/').next().unwrap())
}

#[tokio::test]
async fn every_route_keeps_or_refuses_an_unknown_parameter_and_field() {
    let mut site = Site::start(&[]);
    site.tool("hook create problems http://127.0.0.1:1/");
    site.fill_registry("http://127.0.0.1:1/");
    let document = hivemind_node::http::document();
    for route in Route::all() {
        let path = site.path(&route.path);
        assert_eq!(
            site.send(&route.method, &format!("{path}?surprise=1"), "")
                .await
                .status,
            400,
            "{}",
            route.id()
        );
        let content = &route.description["requestBody"]["content"];
        let ignores_body = matches!(route.method.as_str(), "GET" | "OPTIONS")
            || (route.method == "DELETE" && route.has("If-Match"));
        if ignores_body || content.get("application/octet-stream").is_some() {
            continue;
        }
        let schema = &content["application/json"]["schema"];
        assert_closed(&document, schema);
        if schema["$ref"].as_str().is_some_and(is_open) {
            let name = if path.starts_with("/app") {
                "dm"
            } else {
                "web-1"
            };
            let sent = json!({
                "name": name, "config": 1, "endpoints": {}, "endpoint": "http://127.0.0.1:1/", "master": true,
                "severity": "critical", "delay_seconds": 60, "surprise": 1,
            });
            let written = site.change(&route.method, &path, &sent.to_string()).await;
            let location = written.header("location").map_or(path.as_str(), |url| {
                url.trim_start_matches("http://localhost")
            });
            let mut stored: Value = site.send("GET", location, "").await.json();
            stored.as_object_mut().unwrap().remove("updated_at");
            assert_eq!(stored, sent, "{}", route.id());
        } else if schema.is_null() {
            for body in [
                r#"{"dry_run":true}"#,
                "{a:1, dryRun:true}",
                "a=1&dry_run=true",
            ] {
                let refused = site.send(&route.method, &path, body).await;
                assert!(
                    refused.status == 400 && refused.body.contains("no body"),
                    "{}: {refused:?}",
                    route.id()
                );
            }
        } else {
            // One body reports missing fields before unknown ones.
            let refused = site
                .send(
                    &route.method,
                    &path,
                    r#"{"surprise":1,"name":"web","port":1}"#,
                )
                .await;
            assert!(
                refused.status == 400 && refused.body.contains("surprise"),
                "{}: {refused:?}",
                route.id()
            );
        }
    }
    for list in ["members", "services", "configs"] {
        let refused = EventStream::open(site.at, &format!("/api/v1/{list}?after=a"), &[])
            .await
            .err();
        assert!(refused.is_none(), "{list}: {refused:?}");
    }
}

#[tokio::test]
async fn harmless_input_is_accepted_and_widens_no_deletion() {
    let site = Site::start(&[]);
    site.tool("kv set kept/a 1");
    for body in [
        "text",
        r#"{"reason":"old","dry_run":false}"#,
        r#"{"prefix":"none/"}"#,
    ] {
        let response = site.change("DELETE", "/api/v1/kv?prefix=none/", body).await;
        assert_eq!(response.header("hivemind-ignored"), Some("body"), "{body}");
    }
    for body in [r#"{"table":"other"}"#, "prefix=kept/b"] {
        assert_eq!(
            site.send("DELETE", "/api/v1/kv?prefix=kept/", body)
                .await
                .status,
            400,
            "{body}"
        );
    }
    for path in ["/v1/kv//?recurse", "/v1/kv/kept?recursive"] {
        site.change("DELETE", path, "").await;
    }
    assert_eq!(site.tool("kv get kept/a"), "1");

    let repeated = json!({ "label": "a", "grants": vec!["read global/kv"; 65] });
    site.change("POST", "/api/v1/credentials", &repeated.to_string())
        .await;
    site.change("PUT", "/v1/session/create", r#"{"Datacenter":"dc1"}"#)
        .await;
    let headers = [
        ("X-Consul-Token", site.admin.as_str()),
        ("Idempotency-Key", ""),
    ];
    let written = send_request(site.consul, "PUT", "/v1/kv/a?_=1", &headers, "1").await;
    assert_eq!(
        (written.status, written.header("hivemind-ignored")),
        (200, Some("Idempotency-Key, _"))
    );
}

#[tokio::test]
async fn every_route_of_consul_refuses_or_names_what_has_no_effect() {
    let site = Site::start(&[]);
    for route in hivemind_consul_api::routes() {
        let path = site.path(route.path());
        let body = r#"{"surprise":1}"#;
        let with_parameter = site
            .send(route.method(), &format!("{path}?surprise=1"), "")
            .await;
        let with_field = site.send(route.method(), &path, body).await;
        if route.method() == "PUT" && path.starts_with("/v1/catalog/") {
            for response in [with_parameter, with_field] {
                assert!(
                    response.status == 400 && response.body.contains("surprise"),
                    "{path}: {response:?}"
                );
            }
            continue;
        }
        assert_eq!(
            with_parameter.header("hivemind-ignored"),
            Some("surprise"),
            "{path}"
        );
        let is_named = matches!(
            with_field.header("hivemind-ignored"),
            Some("body" | "surprise")
        );
        assert!(
            is_named || site.send("GET", &format!("{path}?raw"), "").await.body == body,
            "{path}: {with_field:?}"
        );
    }
    let register = async |fields: &str| {
        site.send(
            "PUT",
            "/v1/agent/service/register?wait=1s",
            &format!(r#"{{"name":"web",{fields}}}"#),
        )
        .await
    };
    assert_eq!(register(r#""Namespace":"other""#).await.status, 400);
    for (fields, ignored) in [
        (r#""Checks":[{"TTL":"1h","Surprise":1}]"#, "Surprise, wait"),
        (
            r#""TaggedAddresses":{"lan":{"Surprise":1}}"#,
            "Surprise, wait",
        ),
        (
            r#""Locality":"oslo","SocketPath":1"#,
            "Locality, SocketPath, wait",
        ),
        (
            r#""Check":{"TTL":"1h","FailuresBeforeWarning":"2","GRPC":false}"#,
            "FailuresBeforeWarning, wait",
        ),
        (
            r#""Check":{"HTTP":"tcp://127.0.0.1:1","Interval":"1s"}"#,
            "wait",
        ),
        (
            r#""Check":{"HTTP":"http://127.0.0.1:1/","TCP":"127.0.0.1:1","Interval":"1s"}"#,
            "TCP, wait",
        ),
    ] {
        let response = register(fields).await;
        assert_eq!(
            (response.status, response.header("hivemind-ignored")),
            (200, Some(ignored)),
            "{fields}"
        );
    }
    assert_eq!(
        site.send("GET", "/v1/agent/checks", "")
            .await
            .json::<Value>()["service:web"]["Type"],
        "http"
    );
    let accepted = register(r#""socket_path":"/a","Locality":{"Zone":"b"},"Unset":null,"Check":{"TTL":"1h","OutputMaxSize":9}"#).await;
    assert_eq!(
        (accepted.status, accepted.header("hivemind-ignored")),
        (200, Some("OutputMaxSize, wait"))
    );
    let stored: Value = site
        .send("GET", "/v1/agent/service/web?wait=5", "")
        .await
        .json();
    assert!(
        stored["SocketPath"] == "/a" && stored["Locality"]["Zone"] == "b",
        "{stored}"
    );
}

#[tokio::test]
async fn hosts_set_master_themselves_until_their_service_uses_a_lease() {
    let site = Site::start(&[]);
    let claim = async |service: &str, name: &str, master: Value| {
        let body = json!({ "name": name, "endpoints": {}, "master": master });
        site.send(
            "PUT",
            &format!("/srv/{service}/{name}?ttl=1h"),
            &body.to_string(),
        )
        .await
    };
    let masters = async |service: &str| {
        let hosts: Value = site
            .send("GET", &format!("/srv/{service}"), "")
            .await
            .json();
        for (name, host) in hosts.as_object().unwrap() {
            assert_eq!(
                site.send("GET", &format!("/srv/{service}/{name}"), "")
                    .await
                    .json::<Value>(),
                *host
            );
        }
        json!([hosts["a"]["master"], hosts["b"]["master"]])
    };
    // The lease ends by the deletion of its key, which also leaves the history.
    let forget_lease =
        |service: &str| site.tool(&format!("kv --table registry purge srv/{service}/leader"));

    let without_claim = claim("dm", "a", json!("yes")).await;
    assert!(
        without_claim.status == 201 && !without_claim.body.contains("master"),
        "{without_claim:?}"
    );
    let first = claim("dm", "a", json!(true)).await;
    assert_eq!(
        claim("dm", "a", json!(true)).await.header("etag"),
        first.header("etag"),
        "only a renewal"
    );
    claim("dm", "b", json!(true)).await;
    assert_eq!(masters("dm").await, json!([true, true]));
    assert_ne!(
        claim("dm", "a", json!(true)).await.header("etag"),
        first.header("etag"),
        "the newest claim counts"
    );
    claim("dm", "b", json!(false)).await;
    assert_eq!(masters("dm").await, json!([true, false]));

    site.change("POST", "/srv/dm/leader?ttl=1h", r#"{"name":"b"}"#)
        .await;
    assert_eq!(masters("dm").await, json!([null, true]));
    let as_holder = site.send("GET", "/srv/dm/b", "").await.body;
    forget_lease("dm");
    assert!(
        !site
            .change("PUT", "/srv/dm/b", &as_holder)
            .await
            .body
            .contains("master")
    );
    assert_eq!(masters("dm").await, json!([null, null]));

    // This service has no host while the lease lasts, like a lock.
    site.change("POST", "/srv/late/leader?ttl=1h", r#"{"name":"a"}"#)
        .await;
    site.tool("kv --table registry delete srv/late/leader");
    assert_eq!(
        site.send("GET", "/api/v1/kv?table=registry&prefix=srv/late", "")
            .await
            .json::<Value>()["records"],
        json!([])
    );
    claim("late", "a", json!(true)).await;
    assert_eq!(masters("late").await, json!([null, null]));
}
