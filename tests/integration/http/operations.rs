//! Tests that every operation behaves as the OpenAPI document says.

use std::net::SocketAddr;

use hivemind_api::model::{
    ApiErrorKind, Config, ConfigDetail, Configs, EventPage, ListedInstance, Member, MemberState,
    Members, Neighborhoods, NewCredential, NewToken, Phase, Readiness, SectionContent, Services,
    Status, Voters, VotingStatus,
};
use hivemind_core::view::View;
use hivemind_core::wire::codec;
use hivemind_node::NodeName;
use hivemind_node::http::document;
use hivemind_node::runs::{RunSpec, SigningKey};
use hivemind_test_support::cluster::{Cluster, authority, builder, loopback};
use hivemind_test_support::http::{JSON, get, get_until, send_request};
use hivemind_test_support::wait::within;
use serde_json::Value;

use hivemind_node::http::{Anonymous, HttpListener, HttpSettings};

const APPLICATION: &str = r#"{"name":"dm","config":{}}"#;
const HOST: &str = r#"{"name":"host1","endpoints":{"http":"http://localhost:5432/"}}"#;
const HOOK: &str = r#"{"name":"dm-host1","endpoint":"http://localhost:4322/web-hooks"}"#;

/// Registers a webhook, and returns its id.
async fn create_hook(at: SocketAddr, path: &str, credential: (&str, &str)) -> String {
    let path = [
        "/app/dm/web-hooks",
        "/srv/dm/web-hooks",
        "/problems/web-hooks",
    ]
    .into_iter()
    .find(|list| list[..4] == path[..4])
    .unwrap();
    let created = send_request(at, "POST", path, &[credential], HOOK).await;
    created
        .header("location")
        .unwrap_or_else(|| panic!("{created:?}"))
        .rsplit('/')
        .next()
        .unwrap()
        .to_owned()
}

#[tokio::test]
async fn every_operation_matches_the_openapi_document() {
    let cluster = Cluster::with_credentials(HttpSettings {
        anonymous: Anonymous::Write,
        ..loopback()
    })
    .await;
    let _host = cluster.host("web1", 80).await;
    let admin = [("Authorization", "Bearer admin")];
    let document: Value = get(cluster.at, "/openapi.json").await.json();
    assert_eq!(document, expected_document());
    let post = async |path: &str, body: &str| {
        send_request(cluster.at, "POST", path, &[admin[0], JSON], body).await
    };
    let recovery_key = format!(r#"{{"public_key":"{}"}}"#, "07".repeat(32));
    let key = SigningKey::generate();
    let targets = vec![NodeName::new("web1").unwrap()];
    let runs = cluster.voter.handle().runs();
    let run = runs
        .start(RunSpec::program(["true"]), targets, &key)
        .await
        .unwrap();
    let signed = data_encoding::BASE64.encode(&codec::encode(
        &runs.changes(run, 0, false).await.unwrap().summary.signed,
    ));
    let same_run = format!(r#"{{"signed":"{signed}","targets":["web1"]}}"#);
    // No host is a proxy, so nothing is ordered from this URL.
    let acme = format!(
        r#"{{"domains":["a.test"],"agree_tos":true,"directory":"https://{}/"}}"#,
        cluster.at
    );
    assert_eq!(post("/api/v1/acme/enable", &acme).await.status, 200);
    let bodies = [
        ("/api/v1/tokens", r#"{"label":"a","ttl_s":60,"uses":1}"#),
        ("/api/v1/credentials", r#"{"label":"a","right":"read"}"#),
        (
            "/api/v1/credentials/{credential}/permissions",
            r#"{"grants":["read */*"]}"#,
        ),
        (
            "/api/v1/credentials/{credential}/lifetime",
            r#"{"ttl_s":60}"#,
        ),
        ("/api/v1/acme/enable", &acme),
        ("/api/v1/proxy/release", r#"{"route":"a.test/admin/"}"#),
        ("/api/v1/regions/{region}/size", r#"{"voters":3}"#),
        ("/api/v1/grants", r#"{"enabled":false}"#),
        ("/api/v1/sites/away", r#"{"site":"aurora","away_s":60}"#),
        ("/api/v1/timing", r#"{"release_after_ms":20000}"#),
        ("/api/v1/recovery/key", &recovery_key),
        ("/api/v1/host/services", r#"{"name":"web","port":80}"#),
        (
            "/api/v1/host/services/{service}/report",
            r#"{"status":"passing"}"#,
        ),
        (
            "/api/v1/streams/{stream}/records",
            r#"{"records":[{"subject":"eu.created"}]}"#,
        ),
        (
            "/api/v1/streams/{stream}/consumers/{consumer}/extend",
            r#"{"revisions":[1]}"#,
        ),
        (
            "/api/v1/host/queue/{stream}",
            r#"{"records":[{"subject":"eu.created"}]}"#,
        ),
        ("/api/v1/runs", &same_run),
        (
            "/api/v1/uploads/{upload}",
            r#"{"size":1.0,"offset":0,"base64":"AA=="}"#,
        ),
        ("/api/v1/host/instances/{id}/register", r#"{"name":"web"}"#),
        (
            "/api/v1/host/instances/{id}/report",
            r#"{"status":"passing"}"#,
        ),
        (
            "/api/v1/transactions",
            r#"{"steps":[{"action":"set","key":"a","value":"1"}]}"#,
        ),
        ("/api/v1/losses/{stream}/restore", r#"{"entries":"AA=="}"#),
        (
            "/api/v1/losses/{stream}/give-up",
            r#"{"revisions":[{"first":1,"last":1}]}"#,
        ),
        ("/api/v1/voters/compare", r#"{"seen":1771.0}"#),
        ("/api/v1/targets/select", "{}"),
        (
            "/api/v1/templates/stuck",
            r#"{"template":"a.j2","output":"a"}"#,
        ),
    ];
    let token: NewToken = post(bodies[0].0, bodies[0].1).await.json();
    let credential: NewCredential = post(bodies[1].0, bodies[1].1).await.json();
    let knows = |view: &View| view.cluster_state.credentials().len() == 4;
    within(
        "the credential is known",
        cluster.voter.handle().wait_for_view(knows),
    )
    .await
    .unwrap();
    let mut operations = 0;
    for (path, methods) in document["paths"].as_object().unwrap() {
        for (method, operation) in methods.as_object().unwrap() {
            operations += 1;
            let hook = if path.contains("{hook}") {
                create_hook(cluster.at, path, admin[0]).await
            } else {
                String::new()
            };
            let session: Value = if path.contains("{session}") {
                post("/api/v1/sessions", "").await.json()
            } else {
                Value::Null
            };
            let body = bodies
                .iter()
                .find(|(created_at, _)| method == "post" && created_at == path)
                .map_or("", |(_, body)| body);
            let path = path
                .replace("{stream}/versions", "kv/versions")
                .replace(
                    "{name}",
                    if path.contains("/voters/") {
                        "voter1"
                    } else {
                        "web1"
                    },
                )
                .replace("{token}", &token.id)
                .replace("{credential}", &credential.id)
                .replace("{service}", "web:80")
                .replace("{feature}", "none")
                .replace("{region}", "global")
                .replace("{key}", "settings/colour")
                .replace("{stream}", "orders")
                .replace("{subject}", "eu.created")
                .replace("{consumer}", "billing")
                .replace("{application}", "dm")
                .replace("{registered}", "dm")
                .replace("{instance}", "host1")
                .replace("{run}", &run.to_string())
                .replace("{upload}", &"7".repeat(32))
                .replace("{copy}", "65537-1-1")
                .replace("{id}", "a")
                .replace("{session}", session["id"].as_str().unwrap_or_default())
                .replace("{hook}", &hook);
            let is_of_registry = path.starts_with("/app")
                || path.starts_with("/srv")
                || (path.starts_with("/problems") && !path.ends_with("/test"));
            let body = match method.as_str() {
                "post" | "put" if path.contains("/web-hooks") && is_of_registry => HOOK,
                "post" if path.ends_with("/leader") => r#"{"name":"host1"}"#,
                "post" | "put" if path.starts_with("/app") => APPLICATION,
                "post" | "put" if path.starts_with("/srv") => HOST,
                "put" if path.ends_with("/protection") => r#"{"protected":false}"#,
                "put" if path.ends_with("/versions") => r#"{"versions":3}"#,
                _ => body,
            };
            let path = if method == "delete" && path == "/api/v1/kv" {
                path + "?prefix=settings/"
            } else {
                path
            };
            if is_of_registry {
                assert_eq!(
                    send_request(cluster.at, "PUT", "/app/dm", &admin, APPLICATION)
                        .await
                        .status
                        / 100,
                    2
                );
                assert_eq!(
                    send_request(cluster.at, "PUT", "/srv/dm/host1", &admin, HOST)
                        .await
                        .status
                        / 100,
                    2
                );
            }
            let is_of_records = [
                "kv",
                "streams",
                "sessions",
                "transactions",
                "purge",
                "renew",
                "losses",
                "date",
                "uploads",
                "host/queue",
                "host/set-aside",
            ]
            .iter()
            .any(|name| path.starts_with(&format!("/api/v1/{name}")))
                || is_of_registry;
            if is_of_records && !is_of_registry {
                // Another operation may have deleted them.
                for needed in [
                    "/api/v1/streams/orders",
                    "/api/v1/streams/orders/consumers/billing",
                    "/api/v1/kv/settings/colour",
                ] {
                    assert_eq!(
                        send_request(cluster.at, "PUT", needed, &admin, "")
                            .await
                            .status,
                        200,
                        "{needed}"
                    );
                }
            }
            let needs_admin = operation["description"]
                .as_str()
                .is_some_and(|text| text.contains("the `admin` permission"));
            // Any credential may handle its own queued events. Without a loss to give up, the
            // region is not asked.
            if needs_admin
                && !["/host/queue", "/host/set-aside", "/give-up"]
                    .iter()
                    .any(|part| path.contains(part))
            {
                let refused = send_request(
                    cluster.at,
                    &method.to_uppercase(),
                    &path,
                    &[("Authorization", "Bearer writer"), JSON],
                    body,
                )
                .await;
                assert_eq!(
                    refused.problem(),
                    ApiErrorKind::Forbidden,
                    "{method} {path}"
                );
            }
            // A backup changes nothing, so it has no dry run. Records and runs have none either.
            let is_of_runs =
                path.starts_with("/api/v1/runs") || path.starts_with("/api/v1/targets");
            let path = if method == "post"
                && !path.ends_with("/backup")
                && !is_of_records
                && !is_of_runs
            {
                path + "?dry_run=true"
            } else {
                path
            };
            let response = send_request(
                cluster.at,
                &method.to_uppercase(),
                &path,
                &[admin[0], JSON],
                body,
            )
            .await;
            if path.contains("/features/none/")
                || path.contains("/members/web1/permissions")
                || path.contains("/members/web1/site")
            {
                // No feature has this name, and this cluster admits all hosts.
                assert_eq!(response.problem(), ApiErrorKind::NotFound);
                continue;
            }
            if path.contains("/host/queue/") {
                // This node has no data directory.
                assert_eq!(response.problem(), ApiErrorKind::Conflict, "{path}");
                continue;
            }
            if path.contains("/host/") && !is_of_records {
                // This node does not have the role `host`, and is not a daemon with settings files.
                assert_eq!(response.problem(), ApiErrorKind::NotFound, "{path}");
                continue;
            }
            if path.contains("/consul-hosts/") {
                // No host has the role `consul_api`.
                assert_eq!(response.problem(), ApiErrorKind::NotFound, "{path}");
                continue;
            }
            if path.contains("/copies/") {
                // This node has set nothing aside.
                assert_eq!(response.problem(), ApiErrorKind::NotFound, "{path}");
                continue;
            }
            if path.starts_with("/api/v1/renew/") {
                // The request names no revision.
                assert_eq!(response.problem(), ApiErrorKind::Changed);
                continue;
            }
            if path.ends_with("/give-up") {
                // Nothing is lost.
                assert_eq!(response.problem(), ApiErrorKind::Conflict);
                continue;
            }
            if path.contains("/output/") || path.ends_with("/file") {
                // The host allows no commands, and the run has no file.
                assert_eq!(response.problem(), ApiErrorKind::NotFound, "{path}");
                continue;
            }
            if path.contains("/ca/") {
                // The test keeps the CA, so the cluster cannot rotate it, and no CA was replaced
                // before.
                assert_eq!(response.problem(), ApiErrorKind::Conflict, "{path}");
                continue;
            }
            if path.contains("/proxy/release") {
                // No host is a proxy, so no path is closed. `tests/system/proxy` has one.
                assert_eq!(response.problem(), ApiErrorKind::Conflict);
                continue;
            }
            if path.contains("/voters/voter1/remove") {
                // It is the only voter.
                assert_eq!(response.problem(), ApiErrorKind::Conflict);
                continue;
            }
            if path.contains("/regions/") && method != "get" && !path.contains("/leader/site") {
                // The region `global` cannot be created, deleted or recovered, and no other voter
                // can lead it.
                assert_eq!(response.status / 100, 4, "{path}: {response:?}");
                continue;
            }
            if path.contains("/recovery")
                && !path.contains("/key")
                && !path.contains("/acknowledge")
            {
                // The voters have a majority, so there is nothing to recover. A recovery has no dry
                // run.
                assert_eq!(
                    response.problem(),
                    if method == "post" {
                        ApiErrorKind::BadQuery
                    } else {
                        ApiErrorKind::Conflict
                    }
                );
                continue;
            }
            // A webhook can be new.
            let status = if path.contains("/web-hooks") && response.status == 201 {
                201
            } else {
                200
            };
            if path == "/srv/dm/leader" && method != "post" {
                // Nobody leads the service yet, and only its holder can end a lease.
                assert_eq!(response.status / 100, 4, "{path}: {response:?}");
                continue;
            }
            assert_eq!(response.status, status, "{path}: {response:?}");
            let described = &operation["responses"][status.to_string()];
            let media_type = response
                .header("content-type")
                .unwrap()
                .split(';')
                .next()
                .unwrap();
            assert!(
                described["content"].get(media_type).is_some(),
                "{path}: {media_type}"
            );
            // Only responses during an outage have the last header.
            for header in described["headers"]
                .as_object()
                .unwrap()
                .keys()
                .filter(|name| *name != "hivemind-stale-since")
            {
                assert!(response.header(header).is_some(), "{path}: no {header}");
            }
            if is_of_records || path.contains("/regions/") {
                continue;
            }
            let head = send_request(cluster.at, "HEAD", &path, &admin, "").await;
            let expected_status = match (method.as_str(), methods.as_object().unwrap().len()) {
                ("get" | "options", _) => 200,
                (_, 2) if is_of_runs => 200,
                (_, 1) => 405,
                // HEAD is handled like GET, which does not support `dry_run`.
                _ => 400,
            };
            assert_eq!(
                (head.status, head.body.as_str()),
                (expected_status, ""),
                "{path}"
            );
            let wrong_method = send_request(cluster.at, "PATCH", &path, &[], "").await;
            assert_eq!(wrong_method.problem(), ApiErrorKind::Method);
            let allowed = match (method.as_str(), methods.as_object().unwrap().len()) {
                ("get", 1) => "GET,HEAD",
                (_, 1) => "POST",
                _ if methods.get("options").is_some() => "GET,HEAD,OPTIONS",
                _ => "GET,HEAD,POST",
            };
            assert_eq!(wrong_method.header("allow"), Some(allowed), "{path}");
            assert_eq!(
                send_request(cluster.at, "GET", &format!("{path}?x=1&x=2"), &[], "")
                    .await
                    .status
                    / 100,
                4,
                "{path}"
            );
        }
    }
    assert_eq!(operations, 196);
}

#[test]
fn the_manual_has_every_error_with_its_status() {
    let manual = include_str!("../../../docs/guides/http-api.md");
    for kind in ApiErrorKind::ALL {
        let row = format!("| `{}` | {} |", kind.name(), kind.status());
        assert!(
            manual.contains(&row),
            "docs/guides/http-api.md has no row `{row}`"
        );
    }
}

fn expected_document() -> Value {
    serde_json::from_str(&document().to_string()).unwrap()
}

#[tokio::test]
async fn the_api_returns_the_state_of_the_cluster() {
    let cluster = Cluster::bootstrap(loopback()).await;
    let _host = cluster.host("web1", 80).await;
    let at = cluster.at;

    let response = get(at, "/api/v1/status?consistency=linearizable").await;
    let status: Status = response.json();
    assert_eq!(
        (
            status.name.as_str(),
            status.phase,
            status.voting_status,
            status.members
        ),
        ("voter1", Phase::Member, VotingStatus::Voter, 2)
    );
    assert_eq!(status.leader.unwrap().name.as_deref(), Some("voter1"));
    assert_eq!(
        response.header("hivemind-position"),
        status.position.as_deref()
    );
    assert_eq!(response.header("hivemind-degraded"), Some("false"));
    assert!(
        response
            .header("hivemind-last-contact")
            .unwrap()
            .parse::<f64>()
            .unwrap()
            >= 0.0
    );

    let members: Members = get(at, "/api/v1/members").await.json();
    let names: Vec<&str> = members
        .members
        .iter()
        .map(|member| member.name.as_str())
        .collect();
    assert_eq!(
        (names, members.total, members.complete, members.next),
        (vec!["voter1", "web1"], 2, true, None)
    );
    let first: Members = get(at, "/api/v1/members?limit=1").await.json();
    let second: Members = get(
        at,
        &format!("/api/v1/members?limit=1&after={}", first.next.unwrap()),
    )
    .await
    .json();
    assert_eq!(
        (second.members[0].name.as_str(), second.next),
        ("web1", None)
    );
    let member: Member = get(at, "/api/v1/members/web1").await.json();
    assert_eq!(
        (member.state, member.voting_status, member.roles),
        (
            MemberState::Reachable,
            VotingStatus::None,
            vec!["host".to_owned()]
        )
    );

    let configs: Configs = get(at, "/api/v1/configs").await.json();
    assert_eq!((configs.configs.len(), configs.total), (1, 1));
    let Config {
        host,
        member_id,
        published_by,
        ..
    } = &configs.configs[0];
    assert_eq!(
        (host.as_str(), member_id, published_by),
        ("web1", &member.id, &member.id)
    );
    get_until(at, "/api/v1/configs", |response| {
        response.json::<Configs>().complete
    })
    .await;
    let detail: ConfigDetail = get(at, "/api/v1/configs/web1").await.json();
    assert_eq!(detail.config.host, "web1");
    let addresses: Vec<std::net::IpAddr> = vec!["10.0.0.1".parse().unwrap()];
    let section = |kind: &str, json| SectionContent {
        kind: kind.to_owned(),
        json: Some(json),
        base64: None,
    };
    let service = section(
        "service",
        serde_json::json!({ "services": [{ "name": "web", "port": 80, "tags": ["v1"] }] }),
    );
    assert_eq!(
        detail.contents,
        [
            section("host", serde_json::json!({ "addresses": addresses })),
            service
        ]
    );

    let services: Services = get(at, "/api/v1/services").await.json();
    let web: ListedInstance = serde_json::from_value(serde_json::json!({
        "name": "web", "host": "web1", "member_id": member.id, "port": 80, "address": "10.0.0.1:80",
        "tags": ["v1"], "addresses": addresses, "state": "reachable", "status": "unchecked",
        "weight": 1, "served": true, "id": "web:80", "all_tags": ["v1"], "meta": {}, "checks": {},
    }))
    .unwrap();
    assert_eq!((services.services, services.next), (vec![web], None));

    let neighborhoods: Neighborhoods = get(at, "/api/v1/neighborhoods").await.json();
    assert_eq!(
        (
            neighborhoods.neighborhoods.len(),
            neighborhoods.total,
            neighborhoods.neighborhoods[0].members.len()
        ),
        (1, 1, 2)
    );
    let voters: Voters = get(at, "/api/v1/voters").await.json();
    assert_eq!(
        (
            voters.voters.len(),
            voters.voters[0].voting_status,
            voters.leader
        ),
        (
            1,
            VotingStatus::Voter,
            voters.voters.first().map(|one| one.member.clone())
        )
    );

    let events: EventPage = get(at, "/api/v1/events?limit=1").await.json();
    assert_eq!(
        (
            events.events.len(),
            events.gap.is_some(),
            events.next.is_some()
        ),
        (1, false, true)
    );

    let ready: Readiness = get(at, "/readyz").await.json();
    assert!(
        ready.phase == Phase::Member && !ready.degraded && ready.leader_last_contact_ms < 300_000,
        "{ready:?}"
    );
    assert_eq!(get(at, "/readyz?max_stale=5min").await.status, 200);
    let page = get(at, "/").await;
    assert!(
        [
            "voter1",
            "web1",
            "reachable",
            "10.0.0.1",
            "/assets/hivemind.css"
        ]
        .iter()
        .all(|word| page.body.contains(word)),
        "{}",
        page.body
    );
    assert!(
        page.header("content-security-policy")
            .unwrap()
            .starts_with("default-src 'none'")
    );
    assert!(
        !page.body.contains("//"),
        "the page must not load anything from other hosts"
    );
}

#[tokio::test]
async fn a_node_that_is_not_a_member_still_serves_health_checks() {
    let authority = authority();
    let unused_address: std::net::SocketAddr = "127.0.0.1:9".parse().unwrap();
    let node = builder(&authority, "web1")
        .seeds([unused_address])
        .start()
        .await
        .unwrap();
    let listener = HttpListener::bind(loopback()).unwrap();
    let at = listener.local_addr();
    let server = listener.serve(node.handle().clone());
    assert_eq!(get(at, "/healthz").await.body, "ok\n");
    assert_eq!(
        get(at, "/readyz").await.problem(),
        ApiErrorKind::Unavailable
    );
    for path in [
        "/",
        "/api/v1/members",
        "/api/v1/events",
        "/api/v1/configs/web1",
    ] {
        assert_eq!(
            get(at, path).await.problem(),
            ApiErrorKind::Unavailable,
            "{path}"
        );
    }
    let status: Status = get(at, "/api/v1/status").await.json();
    assert_eq!(
        (status.id, status.position, status.members),
        (None, None, 0)
    );
    assert!(
        get(at, "/metrics")
            .await
            .body
            .contains("\nhivemind_ready 0\n")
    );
    node.stop().await;
    assert_eq!(get(at, "/healthz").await.status, 200);
    assert_eq!(
        get(at, "/readyz").await.problem(),
        ApiErrorKind::Unavailable
    );
    server.stop().await;
}
