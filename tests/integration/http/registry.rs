//! Tests of the registry of applications and services.

use std::collections::BTreeMap;
use std::net::SocketAddr;
use std::time::Duration;

use hivemind_api::model::{ApiErrorKind, Application, KeyPage, Lease, RegisteredHost, Written};
use hivemind_node::Timing;
use hivemind_node::http::{Anonymous, HttpListener, HttpSettings};
use hivemind_test_support::cluster::{Cluster, loopback};
use hivemind_test_support::http::{HttpResponse, get, get_until, send_raw, send_request};
use hivemind_test_support::wait::within;
use serde_json::Value;

async fn put(cluster: &Cluster, path: &str, body: &str) -> HttpResponse {
    send_request(cluster.at, "PUT", path, &[], body).await
}

fn revision(response: &HttpResponse) -> u64 {
    response
        .header("etag")
        .unwrap()
        .trim_matches('"')
        .parse()
        .unwrap()
}

fn host(name: &str) -> String {
    format!(r#"{{"name":"{name}","endpoints":{{"http":"http://localhost:5432/"}}}}"#)
}

#[tokio::test]
async fn a_service_is_deleted_only_with_the_expected_revision() {
    let cluster = Cluster::open_for_writes().await;
    let old = revision(&put(&cluster, "/srv/dm/a", &host("a")).await);
    let new = revision(&put(&cluster, "/srv/dm/b", &host("b")).await);
    let forwarded = [
        ("Forwarded", "for=192.0.2.1"),
        ("Authorization", "Bearer writer"),
    ];
    let listed = send_request(cluster.at, "GET", "/srv/dm", &forwarded, "").await;
    assert_eq!(listed.status, 200, "{}", listed.body);
    assert!(
        !listed.success().contains("localhost"),
        "it means another machine there"
    );
    for (known, status) in [(old, 412), (new, 200)] {
        assert_eq!(
            send_request(
                cluster.at,
                "DELETE",
                "/srv/dm",
                &[("If-Match", &format!("\"{known}\""))],
                ""
            )
            .await
            .status,
            status
        );
    }
}

#[tokio::test]
async fn a_host_that_is_bound_to_a_member_is_deleted_when_the_member_leaves() {
    let cluster = Cluster::open_for_writes().await;
    let [second, _third] = cluster.add_two_voters().await;
    let server = HttpListener::bind(HttpSettings {
        anonymous: Anonymous::Write,
        ..loopback()
    })
    .unwrap()
    .serve(second.handle().clone());
    let bound = |name: &str| {
        format!(
            r#"{{"name":"{name}","endpoints":{{"http":"http://192.0.2.1/"}},"bound_to_member":true}}"#
        )
    };
    for (name, body) in [("bound", bound("bound")), ("unbound", host("unbound"))] {
        assert_eq!(
            send_request(
                server.local_addr(),
                "PUT",
                &format!("/srv/dm/{name}"),
                &[],
                &body
            )
            .await
            .status,
            201
        );
        let moved = put(&cluster, &format!("/srv/dm/{name}"), &body).await;
        assert!(
            moved.problem() == ApiErrorKind::Conflict && moved.body.contains("voter2"),
            "it means another machine here: {moved:?}"
        );
    }
    assert_eq!(
        put(&cluster, "/srv/dm/staying", &bound("staying"))
            .await
            .status,
        201
    );
    within("the member leaves", second.handle().leave())
        .await
        .unwrap();
    let hosts = get_until(cluster.at, "/srv/dm", |response| {
        response.status == 200 && !response.body.contains("\"bound\"")
    })
    .await;
    assert_eq!(
        hosts
            .json::<BTreeMap<String, RegisteredHost>>()
            .into_keys()
            .collect::<Vec<_>>(),
        ["staying", "unbound"]
    );
}

#[tokio::test]
async fn one_of_two_machines_gets_the_name_of_a_host_and_loses_it_when_it_fails() {
    let cluster = Cluster::open_for_writes().await;
    let [second, _third] = cluster.add_two_voters().await;
    let server = HttpListener::bind(HttpSettings {
        anonymous: Anonymous::Write,
        ..loopback()
    })
    .unwrap()
    .serve(second.handle().clone());
    let body = r#"{"name":"a","endpoints":{},"bound_to_member":true}"#;
    for path in (0..10).map(|number| format!("/srv/s{number}/a")) {
        let (one, other) = tokio::join!(
            put(&cluster, &path, body),
            send_request(server.local_addr(), "PUT", &path, &[], body)
        );
        assert_eq!(
            (one.status.min(other.status), one.status.max(other.status)),
            (201, 409),
            "{one:?} {other:?}"
        );
    }
    assert_eq!(
        send_request(server.local_addr(), "PUT", "/srv/dm/a", &[], body)
            .await
            .status,
        201
    );
    let timing = Timing::new(
        Duration::from_millis(1_500),
        Duration::from_millis(1_600),
        Duration::from_secs(30),
    );
    cluster.voter.handle().set_timing(timing).await;
    // It stays a member, because no other node can replace this voter.
    second.kill().await;
    get_until(cluster.at, "/srv/dm/a", |response| response.status == 404).await;
}

#[tokio::test]
async fn a_voter_without_a_majority_marks_its_answer_and_names_no_master() {
    let cluster = Cluster::open_for_writes().await;
    let others = cluster.add_two_voters().await;
    put(&cluster, "/srv/dm/a", &host("a")).await;
    assert_eq!(
        send_request(
            cluster.at,
            "POST",
            "/srv/dm/leader?ttl=1h",
            &[],
            r#"{"name":"a"}"#
        )
        .await
        .status,
        200
    );
    assert!(get(cluster.at, "/srv/dm").await.body.contains("master"));
    for voter in others {
        voter.kill().await;
    }
    let stale = get_until(cluster.at, "/srv/dm", |response| {
        response.header("hivemind-stale-since").is_some()
    })
    .await;
    assert!(
        stale.body.contains("endpoints") && !stale.body.contains("master"),
        "{stale:?}"
    );
}

#[tokio::test]
async fn a_write_can_require_that_the_entry_exists() {
    let cluster = Cluster::open_for_writes().await;
    let if_exists = async |method: &str, path: &str, body: &str| {
        send_request(cluster.at, method, path, &[("If-Match", "*")], body)
            .await
            .status
    };
    assert_eq!(if_exists("PUT", "/srv/dm/a", &host("a")).await, 412);
    put(&cluster, "/srv/dm/a", &host("a")).await;
    assert_eq!(if_exists("PUT", "/srv/dm/a", &host("a")).await, 200);
    assert_eq!(
        send_request(cluster.at, "POST", "/srv/dm/leader", &[], r#"{"name":"a"}"#)
            .await
            .status,
        200
    );
    assert_eq!(
        if_exists("DELETE", "/srv/dm/leader", "").await,
        412,
        "only the token ends a lease"
    );
    assert_eq!(if_exists("DELETE", "/srv/dm", "").await, 200);
}

#[tokio::test]
async fn a_list_hides_the_passwords_in_endpoints() {
    let cluster = Cluster::open_for_writes().await;
    assert_eq!(
        put(
            &cluster,
            "/srv/db/a",
            r#"{"name":"a","endpoints":{"sql":"postgres://app:secret@db1:5432/"}}"#
        )
        .await
        .status,
        201
    );
    let listed = get(cluster.at, "/srv/db").await.json::<Value>()["a"].clone();
    assert_eq!(listed["endpoints"]["sql"], "postgres://***@db1:5432/");
    assert_eq!(
        put(&cluster, "/srv/db/a", &listed.to_string())
            .await
            .problem(),
        ApiErrorKind::BadBody,
        "the password would be lost"
    );
    assert!(
        get(cluster.at, "/srv/db/a")
            .await
            .body
            .contains("app:secret@")
    );
    assert!(
        get(cluster.at, "/srv/db?passwords=shown")
            .await
            .body
            .contains("app:secret@")
    );
}

#[tokio::test]
async fn an_entry_changes_only_from_the_expected_revision() {
    let cluster = Cluster::open_for_writes().await;
    let at = cluster.at;
    assert_eq!(
        get(at, "/app").await.json::<Value>(),
        serde_json::json!({}),
        "there is no table yet"
    );
    assert_eq!(get(at, "/app/dm").await.problem(), ApiErrorKind::NotFound);

    let created = send_request(
        at,
        "POST",
        "/app",
        &[("Content-Type", "text/plain")],
        r#"{"name":"dm","config":{"a":1},"owner":"x","id":12345678901234567890.10}"#,
    )
    .await;
    assert_eq!(
        (created.status, created.header("location")),
        (201, Some("http://localhost/app/dm"))
    );
    let found = get(at, "/app/dm").await;
    assert!(
        found.body.contains("\"id\": 12345678901234567890.10"),
        "no digit is lost: {}",
        found.body
    );
    let application: Application = found.json();
    assert_eq!(
        (
            application.config["a"].as_u64(),
            application.others["owner"].as_str()
        ),
        (Some(1), Some("x"))
    );
    assert_eq!(
        (application.updated_at.unwrap().len(), revision(&found)),
        ("2011-08-29 11:46:35.739202".len(), revision(&created))
    );

    // A client that has the newest revision gets no content.
    let known =
        async |tag: &str| send_request(at, "GET", "/app/dm", &[("If-None-Match", tag)], "").await;
    let tag = found.header("etag").unwrap();
    assert_eq!(
        (
            known(tag).await.status,
            known(&format!("\"1\", W/{tag}")).await.body.as_str()
        ),
        (304, "")
    );
    assert_eq!(known("\"9999\"").await.status, 200);

    let changed = r#"{"name":"dm","config":{"a":2}}"#;
    let key = [("Idempotency-Key", "a")];
    assert_eq!(
        send_request(at, "DELETE", "/app/md", &key, "")
            .await
            .problem(),
        ApiErrorKind::NotFound
    );
    let other = r#"{"name":"md","config":{}}"#;
    assert_eq!(
        send_request(at, "PUT", "/app/md", &key, other).await.status,
        201,
        "this is not the same request again"
    );
    assert_eq!(
        send_request(at, "PUT", "/app/dm", &[("If-None-Match", "*")], changed)
            .await
            .problem(),
        ApiErrorKind::Changed
    );
    let tag = ("If-Match", found.header("etag").unwrap());
    assert_eq!(
        send_request(at, "PUT", "/app/dm", &[tag], changed)
            .await
            .status,
        200
    );
    assert_eq!(
        send_request(at, "PUT", "/app/dm", &[tag], changed)
            .await
            .problem(),
        ApiErrorKind::Changed
    );
    assert_eq!(
        send_request(at, "DELETE", "/app/dm", &[tag], "")
            .await
            .problem(),
        ApiErrorKind::Changed
    );
    assert_eq!(
        send_request(at, "DELETE", "/app/dm", &[], "").await.status,
        200
    );
    assert_eq!(
        send_request(at, "DELETE", "/app/dm", &[], "")
            .await
            .problem(),
        ApiErrorKind::NotFound
    );
}

#[tokio::test]
async fn a_list_is_sent_again_only_if_it_has_changed() {
    let cluster = Cluster::open_for_writes().await;
    let set = async |path: &str| {
        let body = if path == "/app/dm" {
            r#"{"name":"dm","config":1}"#.to_owned()
        } else {
            host("host1")
        };
        assert_eq!(put(&cluster, path, &body).await.status / 100, 2);
    };
    set("/app/dm").await;
    set("/srv/dm/host1").await;
    for (path, entry, other) in [
        ("/app", "/app/dm", "/srv/dm/host1"),
        ("/srv", "/srv/dm/host1", "/app/dm"),
        ("/srv/dm", "/srv/dm/host1", "/app/dm"),
    ] {
        let tag = get(cluster.at, path)
            .await
            .header("etag")
            .unwrap()
            .to_owned();
        let status = async || {
            send_request(cluster.at, "GET", path, &[("If-None-Match", &tag)], "")
                .await
                .status
        };
        set(other).await;
        assert_eq!(status().await, 304, "{path}: only {other} has changed");
        set(entry).await;
        assert_eq!(status().await, 200, "{path}");
    }
}

#[tokio::test]
async fn a_record_that_is_not_an_entry_does_not_break_lists() {
    let cluster = Cluster::open_for_writes().await;
    put(&cluster, "/app/dm", r#"{"name":"dm","config":1}"#).await;
    assert_eq!(
        send_request(
            cluster.at,
            "PUT",
            "/api/v1/kv/app/x?table=registry",
            &[],
            r#"{"a":1}"#
        )
        .await
        .status,
        200
    );
    let names: Vec<String> = get(cluster.at, "/app")
        .await
        .json::<BTreeMap<String, Application>>()
        .into_keys()
        .collect();
    assert_eq!(names, ["dm"]);
}

#[tokio::test]
async fn a_client_can_wait_for_the_first_entry() {
    let cluster = Cluster::open_for_writes().await;
    let waiting = async |path: &str| get(cluster.at, &format!("{path}?wait=1m")).await;
    let (application, list, _) = tokio::join!(
        waiting("/app/dm"),
        waiting("/app"),
        put(&cluster, "/app/dm", r#"{"name":"dm","config":7}"#)
    );
    assert_eq!(
        (
            application.json::<Value>()["config"].clone(),
            list.json::<Value>()["dm"]["config"].clone()
        ),
        (7.into(), 7.into())
    );
}

#[tokio::test]
async fn a_service_has_its_hosts_until_their_lifetimes_end() {
    let cluster = Cluster::open_for_writes().await;
    let at = cluster.at;
    let first = revision(&put(&cluster, "/srv/dm/host1", &host("host1")).await);
    put(&cluster, "/srv/dm/host2?ttl=1ms", &host("host2")).await;
    put(&cluster, "/srv/other/host1", &host("host1")).await;
    // The response to each request has a change that the client does not know.
    let mut known = first;
    let mut hosts = Vec::new();
    while hosts != ["host1"] {
        let response = get(at, &format!("/srv/dm?after={known}&wait=1m")).await;
        hosts = response
            .json::<serde_json::Map<String, Value>>()
            .keys()
            .cloned()
            .collect();
        known = revision(&response);
    }
    let services: Value = get(at, "/srv").await.json();
    assert_eq!(
        services,
        serde_json::json!({ "dm": { "hosts": ["host1"] }, "other": { "hosts": ["host1"] } })
    );
    // Roles and operators see where a host was registered, clients do not.
    let record = get(at, "/api/v1/kv?table=registry&prefix=srv/dm/host1")
        .await
        .json::<KeyPage>()
        .records
        .remove(0);
    assert!(record.text.unwrap().contains(r#""@member":"voter1""#));
    assert!(!get(at, "/srv/dm/host1").await.success().contains("@member"));

    assert!(
        send_request(at, "DELETE", "/srv/dm", &[], "")
            .await
            .json::<Written>()
            .revision
            > first
    );
    assert_eq!(
        get(at, "/srv/dm/host1").await.problem(),
        ApiErrorKind::NotFound
    );
    assert_eq!(
        send_request(at, "DELETE", "/srv/dm", &[], "")
            .await
            .problem(),
        ApiErrorKind::NotFound
    );
    assert_eq!(
        get(at, "/srv").await.json::<Value>(),
        serde_json::json!({ "other": { "hosts": ["host1"] } })
    );
}

#[tokio::test]
async fn invalid_entries_are_refused_with_the_reason() {
    let cluster = Cluster::open_for_writes().await;
    for (path, body, word) in [
        ("/app/dm", "{", "JSON"),
        ("/app/dm", "[]", "object"),
        ("/app/dm", "", "JSON"),
        ("/app/dm", r#"{"config":{}}"#, "`name`"),
        ("/app/dm", r#"{"name":"dm"}"#, "`config`"),
        ("/app/dm", r#"{"name":"md","config":{}}"#, "`md`"),
        ("/app/dm", r#"{"name":7,"config":{}}"#, "string"),
        ("/srv/dm/host1", r#"{"name":"host1"}"#, "`endpoints`"),
        (
            "/srv/dm/host1",
            r#"{"name":"host1","endpoints":{"http":7}}"#,
            "`endpoints.http`",
        ),
    ] {
        let response = put(&cluster, path, body).await;
        assert_eq!(response.problem(), ApiErrorKind::BadBody, "{body}");
        assert!(response.body.contains(word), "{body}: {}", response.body);
    }
    let deep = format!(
        r#"{{"name":"dm","config":{}{}}}"#,
        "[".repeat(100_000),
        "]".repeat(100_000)
    );
    assert_eq!(
        put(&cluster, "/app/dm", &deep).await.problem(),
        ApiErrorKind::BadBody
    );
    let large = format!(r#"{{"name":"dm","config":"{}"}}"#, "x".repeat(512 << 10));
    assert_eq!(
        put(&cluster, "/app/dm", &large).await.problem(),
        ApiErrorKind::TooLarge
    );
    for reserved in ["/srv/dm/web-hooks", "/app/a%20b", "/app/%2e%2e%2e"] {
        assert_eq!(
            put(&cluster, reserved, "{}").await.status / 100,
            4,
            "{reserved}"
        );
    }
    // A proxy forwards the request of another machine, where `localhost` is another one.
    let forwarded = [
        ("Forwarded", "for=192.0.2.1"),
        ("Authorization", "Bearer writer"),
    ];
    let response = send_request(
        cluster.at,
        "PUT",
        "/srv/dm/host1",
        &forwarded,
        &host("host1"),
    )
    .await;
    assert_eq!(response.problem(), ApiErrorKind::BadBody);
}

#[tokio::test]
async fn a_refused_write_names_what_is_missing() {
    let cluster = Cluster::with_credentials(loopback()).await;
    let refused = put(&cluster, "/app/dm", r#"{"name":"dm","config":{}}"#).await;
    assert_eq!(refused.problem(), ApiErrorKind::Unauthorized);
    assert!(refused.body.contains("http.anonymous"), "{}", refused.body);
}

#[tokio::test]
async fn a_service_has_one_leader_at_a_time() {
    let cluster = Cluster::open_for_writes().await;
    let at = cluster.at;
    let lead =
        async |body: &str| send_request(at, "POST", "/srv/dm/leader?ttl=1m", &[], body).await;
    for name in ["host1", "host2"] {
        put(&cluster, &format!("/srv/dm/{name}"), &host(name)).await;
    }
    let leaders = async || {
        let hosts: BTreeMap<String, RegisteredHost> = get(at, "/srv/dm").await.json();
        hosts
            .into_values()
            .filter(|host| host.master)
            .map(|host| host.name)
            .collect::<Vec<_>>()
    };
    assert_eq!(
        get(at, "/srv/dm/leader").await.problem(),
        ApiErrorKind::NotFound
    );
    let first: Lease = lead(r#"{"name":"host1"}"#).await.json();
    assert_eq!(leaders().await, ["host1"]);
    for other in ["host2", "host1"] {
        let refused = lead(&format!(r#"{{"name":"{other}"}}"#)).await;
        assert!(
            refused.problem() == ApiErrorKind::Conflict && refused.body.contains("host1 leads"),
            "{refused:?}"
        );
    }
    // A host cannot claim to lead.
    let claim = host("host2").replace("}}", r#"},"master":true}"#);
    assert!(
        !put(&cluster, "/srv/dm/host2", &claim)
            .await
            .success()
            .contains("master")
    );
    assert!(
        put(&cluster, "/srv/dm/host1", &host("host1"))
            .await
            .json::<RegisteredHost>()
            .master
    );

    let renewal = format!(r#"{{"name":"host1","token":{}}}"#, first.token);
    let renewed: Lease = lead(&renewal).await.json();
    assert_eq!(
        (renewed.token, renewed.updated_at == first.updated_at),
        (first.token, true)
    );
    assert!(renewed.expires_at > first.expires_at);
    let token = first.token.to_string();
    assert_eq!(
        send_request(at, "DELETE", "/srv/dm/leader", &[], "")
            .await
            .problem(),
        ApiErrorKind::Changed
    );
    let wait = format!("/srv/dm/leader?after={token}&wait=1m");
    let tag = [("If-Match", token.as_str())];
    let (next, ended) = tokio::join!(
        get(at, &wait),
        send_request(at, "DELETE", "/srv/dm/leader", &tag, "")
    );
    assert_eq!(
        (next.problem(), ended.status),
        (ApiErrorKind::NotFound, 200)
    );
    assert_eq!(lead(&renewal).await.problem(), ApiErrorKind::Changed);
    let second: Lease = lead(r#"{"name":"host2"}"#).await.json();
    assert!(second.token > first.token && leaders().await == ["host2"]);
    for invalid in [
        "",
        "{}",
        r#"{"name":"leader"}"#,
        r#"{"name":"host1","token":"1"}"#,
        r#"{"name":"host1","x":1}"#,
    ] {
        assert_eq!(
            lead(invalid).await.problem(),
            ApiErrorKind::BadBody,
            "{invalid}"
        );
    }
}

#[tokio::test]
async fn a_repeated_write_succeeds_although_the_region_is_full_by_then() {
    let mut settings = hivemind_core::settings::Settings::default();
    settings.regions.max_bytes = 20_000;
    let cluster = Cluster::with_settings(
        HttpSettings {
            anonymous: Anonymous::Write,
            ..loopback()
        },
        settings,
    )
    .await;
    let hook = r#"{"name":"h","endpoint":"http://127.0.0.1:1/"}"#;
    let writes = [
        ("PUT", "/api/v1/kv/a", "1"),
        ("PUT", "/app/a", r#"{"name":"a","config":{}}"#),
        ("POST", "/app/b/web-hooks", hook),
    ];
    let write = async |(method, path, body), key| {
        send_request(cluster.at, method, path, &[("Idempotency-Key", key)], body).await
    };
    let mut revisions = Vec::new();
    for request in writes {
        let first = write(request, "first").await;
        revisions.push((first.status, revision(&first)));
    }
    assert_eq!(
        put(&cluster, "/api/v1/kv/large", &"x".repeat(30_000))
            .await
            .status,
        200
    );
    for (request, first) in writes.into_iter().zip(revisions) {
        let repeated = write(request, "first").await;
        assert_eq!(
            (repeated.status, revision(&repeated)),
            first,
            "{repeated:?}"
        );
        assert_eq!(
            write(request, "another").await.problem(),
            ApiErrorKind::Conflict
        );
    }
}

/// If the response to a request for a lease was lost, the client sends the request again. Then it
/// has the whole TTL.
#[tokio::test]
async fn a_repeated_request_for_a_lease_renews_it() {
    let cluster = Cluster::open_for_writes().await;
    let lead = async |key: &str| {
        let path = "/srv/dm/leader?ttl=1m";
        send_request(
            cluster.at,
            "POST",
            path,
            &[("Idempotency-Key", key)],
            r#"{"name":"host1"}"#,
        )
        .await
    };
    let (first, second): (Lease, Lease) = (lead("a").await.json(), lead("a").await.json());
    assert!(
        first.token == second.token && first.expires_at < second.expires_at,
        "{first:?} {second:?}"
    );
    assert_eq!(lead("b").await.problem(), ApiErrorKind::Conflict);
    let token = first.token.to_string();
    assert_eq!(
        send_request(
            cluster.at,
            "DELETE",
            "/srv/dm/leader",
            &[("If-Match", &token)],
            ""
        )
        .await
        .status,
        200
    );
    assert_eq!(
        lead("a").await.problem(),
        ApiErrorKind::Changed,
        "the lease of the first attempt has ended"
    );
}

#[tokio::test]
async fn clients_of_plain_http_read_unless_the_settings_let_them_write() {
    let cluster = Cluster::with_credentials(loopback()).await;
    let at: SocketAddr = "127.0.0.2:0".parse().unwrap();
    let listener = HttpListener::bind(HttpSettings {
        plaintext: vec![at],
        ..loopback()
    })
    .unwrap();
    let at = listener.plaintext_addrs()[0];
    let server = listener.serve(cluster.voter.handle().clone());
    let body = r#"{"name":"dm","config":{}}"#;
    let writer = [("Authorization", "Bearer writer")];
    let refused = send_request(at, "PUT", "/app/dm", &[], body).await;
    assert!(
        refused.problem() == ApiErrorKind::Unauthorized
            && refused.body.contains("http.plaintext_anonymous"),
        "{refused:?}"
    );
    assert_eq!(
        send_request(at, "PUT", "/app/dm", &writer, body)
            .await
            .status,
        201
    );
    assert_eq!(get(at, "/app/dm").await.status, 200);
    // A web page cannot reach the node through a name of its own site.
    assert_eq!(
        send_raw(
            at,
            "GET /app HTTP/1.1\r\nHost: evil.example\r\nConnection: close\r\n\r\n"
        )
        .await
        .problem(),
        ApiErrorKind::Misdirected
    );
    server.stop().await;
    let settings = HttpSettings {
        plaintext: vec![at],
        plaintext_anonymous: Anonymous::Write,
        ..loopback()
    };
    let server = HttpListener::bind(settings)
        .unwrap()
        .serve(cluster.voter.handle().clone());
    assert_eq!(
        send_request(at, "PUT", "/app/dm", &[], body).await.status,
        200
    );
    server.stop().await;
    // The address of a bridge that does not exist yet.
    let missing = HttpSettings {
        plaintext: vec!["192.0.2.1:0".parse().unwrap()],
        ..loopback()
    };
    assert!(HttpListener::bind(missing).is_ok());
}
