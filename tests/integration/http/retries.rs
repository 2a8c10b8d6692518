//! Every write of records can be retried with its `Idempotency-Key`.

use std::collections::BTreeSet;
use std::net::SocketAddr;

use hivemind_core::wire::codec;
use hivemind_node::NodeName;
use hivemind_node::http::document;
use hivemind_node::runs::{RunSpec, SigningKey};
use hivemind_test_support::cluster::{Cluster, loopback};
use hivemind_test_support::http::{HttpResponse, JSON, send_request};
use serde_json::{Value, json};

const ADMIN: (&str, &str) = ("Authorization", "Bearer admin");
const APPLICATION: &str = r#"{"name":"dm","config":{}}"#;
const HOST: &str = r#"{"name":"host1","endpoints":{"http":"http://localhost:5432/"}}"#;
const HOOK: &str = r#"{"name":"hook","endpoint":"http://127.0.0.1:1/","delay_seconds":3600}"#;

/// Each write of records, with its query and body.
const WRITES: &[(&str, &str, &str)] = &[
    ("putKey", "", "new"),
    ("deleteKey", "", ""),
    ("deleteKeys", "?prefix=a", ""),
    ("purgeKey", "", ""),
    ("renewKey", "?ttl=1h", ""),
    (
        "transact",
        "",
        r#"{"steps":[{"action":"list","key":"a"},{"action":"delete_all","key":"a"}]}"#,
    ),
    ("createSession", "", ""),
    ("renewSession", "", ""),
    ("endSession", "", ""),
    ("putStream", "", r#"{"max_records":500}"#),
    ("deleteStream", "", ""),
    ("putVersions", "", r#"{"versions":3}"#),
    ("putProtection", "", r#"{"protected":true}"#),
    ("appendRecord", "", "new"),
    ("appendRecords", "", r#"{"records":[{"subject":"new"}]}"#),
    ("putConsumer", "", r#"{"max_attempts":2}"#),
    ("deleteConsumer", "", ""),
    ("fetchRecords", "?wait=5s", ""),
    ("extendRecords", "", r#"{"revisions":[1]}"#),
    ("retryRecords", "", ""),
    ("restoreLost", "", r#"{"entries":"AA=="}"#),
    ("giveUpLost", "", r#"{"revisions":[{"first":1,"last":1}]}"#),
    ("confirmDate", "", ""),
    ("sendRun", "", "RUN"),
    ("cancelRun", "", ""),
    (
        "uploadPiece",
        "",
        r#"{"size":1,"offset":0,"base64":"AA=="}"#,
    ),
    ("discardUpload", "", ""),
    ("createApplication", "", APPLICATION),
    ("putApplication", "", APPLICATION),
    ("deleteApplication", "", ""),
    ("createHost", "", HOST),
    ("putHost", "", HOST),
    ("deleteHost", "", ""),
    ("deleteRegisteredService", "", ""),
    ("leadService", "", r#"{"name":"host1"}"#),
    ("resignLeader", "", ""),
    ("createApplicationWebHook", "", HOOK),
    ("putApplicationWebHook", "", HOOK),
    ("deleteApplicationWebHook", "", ""),
    ("createServiceWebHook", "", HOOK),
    ("putServiceWebHook", "", HOOK),
    ("deleteServiceWebHook", "", ""),
    ("createProblemWebHook", "", HOOK),
    ("putProblemWebHook", "", HOOK),
    ("deleteProblemWebHook", "", ""),
];

/// The other changes are about the cluster, or about the config of a host.
fn is_about_records(path: &str, operation: &Value) -> bool {
    let description = operation["description"].as_str().unwrap_or_default();
    description.contains("a grant on the stream")
        && !description.contains("`read`")
        && !path.starts_with("/api/v1/host/")
}

async fn succeed(at: SocketAddr, method: &str, path: &str, body: &str) -> HttpResponse {
    let response = send_request(at, method, path, &[ADMIN, JSON], body).await;
    assert_eq!(response.status / 100, 2, "{method} {path}: {response:?}");
    response
}

/// Writes what a request to this path would change or delete, so that a second effect shows.
/// Returns the id of the webhook.
async fn prepare(at: SocketAddr, path: &str) -> String {
    let writes: &[_] = match path {
        _ if path.starts_with("/app") && path.contains("web-hooks") => {
            &[("POST", "/app/hooked/web-hooks", HOOK)]
        }
        _ if path.starts_with("/problems") => &[("POST", "/problems/web-hooks", HOOK)],
        _ if path.contains("web-hooks") => &[("POST", "/srv/hooked/web-hooks", HOOK)],
        _ if !path.starts_with("/api") => &[
            ("PUT", "/app/dm", APPLICATION),
            ("PUT", "/srv/dm/host1", HOST),
        ],
        _ => &[
            ("PUT", "/api/v1/kv/a", "old"),
            ("PUT", "/api/v1/streams/kv/versions", r#"{"versions":9}"#),
            ("PUT", "/api/v1/streams/orders", ""),
            (
                "PUT",
                "/api/v1/streams/orders/protection",
                r#"{"protected":false}"#,
            ),
            (
                "PUT",
                "/api/v1/streams/orders/consumers/billing",
                r#"{"max_attempts":9,"from":"new","force":true}"#,
            ),
            ("POST", "/api/v1/streams/orders/records/old", "old"),
        ],
    };
    let mut location = String::new();
    for (method, path, body) in writes {
        location = succeed(at, method, path, body)
            .await
            .header("location")
            .unwrap_or_default()
            .to_owned();
    }
    location.rsplit('/').next().unwrap().to_owned()
}

async fn state(at: SocketAddr) -> Vec<Value> {
    let mut state = Vec::new();
    for path in "streams/kv streams/registry streams/orders streams/orders/consumers streams/orders/protection streams/kv/versions sessions".split(' ') {
        state.push(
            succeed(at, "GET", &format!("/api/v1/{path}"), "")
                .await
                .json(),
        );
    }
    state
}

/// What must be equal in the response to a retry. A lease begins again, because its holder counts
/// from its last request.
fn answer(response: &HttpResponse) -> Value {
    let mut body: Value = serde_json::from_str(&response.body).unwrap();
    body.as_object_mut()
        .unwrap()
        .retain(|name, _| name != "request_id" && name != "expires_at");
    json!([
        response.status,
        response.header("etag"),
        response.header("location"),
        body
    ])
}

#[tokio::test]
async fn each_repeated_write_has_one_effect_and_its_first_answer() {
    let cluster = Cluster::with_credentials(loopback()).await;
    let at = cluster.at;
    let runs = cluster.voter.handle().runs();
    let run = runs
        .start(
            RunSpec::program(["true"]),
            vec![NodeName::new("voter1").unwrap()],
            &SigningKey::generate(),
        )
        .await
        .unwrap();
    let signed = data_encoding::BASE64.encode(&codec::encode(
        &runs.changes(run, 0, false).await.unwrap().summary.signed,
    ));
    let run_body = json!({ "signed": signed, "targets": ["voter1"] }).to_string();
    prepare(at, "/app").await;

    let document = document();
    let paths = document["paths"].as_object().unwrap();
    let all = paths.iter().flat_map(|(path, methods)| {
        methods
            .as_object()
            .unwrap()
            .iter()
            .map(move |(method, found)| (path, method, found))
    });
    let writes: Vec<_> = all
        .filter(|(path, method, operation)| *method != "get" && is_about_records(path, operation))
        .collect();
    let ids: BTreeSet<_> = writes
        .iter()
        .map(|(.., operation)| operation["operationId"].as_str().unwrap())
        .collect();
    assert_eq!(
        ids,
        WRITES.iter().map(|(id, ..)| *id).collect(),
        "each write of records needs a line in WRITES"
    );

    let mut lease = String::new();
    for (id, query, body) in WRITES {
        let (path, method, operation) = writes
            .iter()
            .find(|(.., operation)| operation["operationId"] == *id)
            .unwrap();
        assert!(
            operation["parameters"]
                .as_array()
                .unwrap()
                .iter()
                .any(|parameter| parameter["name"] == "Idempotency-Key"),
            "{id}"
        );
        let hook = prepare(at, path).await;
        let session: Value = succeed(at, "POST", "/api/v1/sessions", "").await.json();
        let part = |part: &str| match part {
            "{stream}" if *id == "putVersions" => "kv".to_owned(),
            "{stream}" => "orders".to_owned(),
            "{consumer}" => "billing".to_owned(),
            "{key}" if *id == "renewKey" => "brief".to_owned(),
            "{key}" | "{subject}" => "a".to_owned(),
            "{application}" | "{registered}" => if path.contains("web-hooks") {
                "hooked"
            } else {
                "dm"
            }
            .to_owned(),
            "{instance}" => "host1".to_owned(),
            "{hook}" => hook.clone(),
            "{upload}" => "7".repeat(32),
            "{run}" => run.to_string(),
            "{session}" => session["id"].as_str().unwrap().to_owned(),
            _ => part.to_owned(),
        };
        let target = path.split('/').map(part).collect::<Vec<_>>().join("/") + query;
        if *id == "renewKey" {
            lease = succeed(at, "PUT", "/api/v1/kv/brief?ttl=1h", "")
                .await
                .header("etag")
                .unwrap()
                .to_owned();
        }
        let mut headers = vec![ADMIN, JSON, ("Idempotency-Key", "the-same-for-all")];
        headers.extend(
            ["resignLeader", "renewKey"]
                .contains(id)
                .then_some(("If-Match", lease.as_str())),
        );
        let send = async || {
            send_request(
                at,
                &method.to_uppercase(),
                &target,
                &headers,
                &body.replace("RUN", &run_body),
            )
            .await
        };

        let first = send().await;
        // Nothing is lost that could be given up.
        assert_eq!(
            first.status,
            if *id == "giveUpLost" { 409 } else { 200 },
            "{id}: {first:?}"
        );
        assert_eq!(answer(&send().await), answer(&first), "{id}");
        prepare(at, path).await;
        let before = state(at).await;
        assert_eq!(
            answer(&send().await),
            answer(&first),
            "{id}, after other writes"
        );
        // A purge erases the saved responses. That is like a node that has failed between the
        // change and its response.
        succeed(at, "POST", "/api/v1/purge/none", "").await;
        assert_eq!(
            send().await.status,
            first.status,
            "{id} without its saved answer"
        );
        assert_eq!(state(at).await, before, "{id} has a second effect");
        lease = first.header("etag").unwrap_or_default().to_owned();
    }
}

#[tokio::test]
async fn a_refused_write_stays_refused_and_a_key_counts_only_for_its_credential() {
    let cluster = Cluster::with_credentials(loopback()).await;
    let delete = async |credential, path| {
        send_request(
            cluster.at,
            "DELETE",
            path,
            &[credential, ("Idempotency-Key", "k")],
            "",
        )
        .await
        .status
    };
    for path in ["/api/v1/kv/a", "/api/v1/streams/orders", "/app/dm"] {
        assert_eq!(delete(ADMIN, path).await, 404, "{path}");
        succeed(
            cluster.at,
            "PUT",
            path,
            if path == "/app/dm" { APPLICATION } else { "" },
        )
        .await;
        succeed(cluster.at, "POST", "/api/v1/purge/none", "").await;
        assert_eq!(delete(ADMIN, path).await, 404, "{path}");
        succeed(cluster.at, "GET", path, "").await;
    }
    assert_eq!(
        delete(("Authorization", "Bearer writer"), "/api/v1/kv/a").await,
        200
    );
}
