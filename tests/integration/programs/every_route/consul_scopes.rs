//! No route of Consul ignores the choice of a datacenter, namespace or partition.

use hivemind_test_support::http::send_request;

use super::Site;

/// Each query parameter, its value for this cluster, and the status for any other value.
const PARAMETERS: [(&str, &str, u16); 9] = [
    ("dc", "dc1", 500),
    ("datacenter", "dc1", 500),
    ("ns", "default", 400),
    ("namespace", "Default", 400),
    ("partition", "default", 400),
    ("ap", "default", 400),
    ("peer", "", 400),
    ("sameness-group", "", 400),
    ("sg", "", 400),
];

/// Each object in a body that can name a tenant, at `FIELD`.
const BODIES: [(&str, &str); 9] = [
    ("txn", r#"[{"KV":{"Verb":"delete","Key":"a",FIELD}}]"#),
    ("session/create", "{FIELD}"),
    ("agent/service/register", r#"{"Name":"web",FIELD}"#),
    (
        "agent/check/register",
        r#"{"Name":"disk","TTL":"1h",FIELD}"#,
    ),
    ("catalog/register", r#"{"Node":"a",FIELD}"#),
    ("catalog/register", r#"{"Node":"a","Service":{FIELD}}"#),
    ("catalog/register", r#"{"Node":"a","Check":{FIELD}}"#),
    ("catalog/register", r#"{"Node":"a","Checks":[{FIELD}]}"#),
    ("catalog/deregister", r#"{"Node":"a",FIELD}"#),
];

#[tokio::test]
async fn every_spelling_of_a_scope_is_obeyed_or_rejected() {
    let site = Site::start(&[]);
    for (name, own, status) in PARAMETERS {
        for route in hivemind_consul_api::routes() {
            let path = format!("{}?{name}=other", site.path(route.path()));
            let response = site.send(route.method(), &path, "").await;
            assert!(
                response.status == status && response.body.contains(name),
                "{path}: {response:?}"
            );
        }
        let accepted = site
            .change("PUT", &format!("/v1/kv/a?{name}={own}"), "1")
            .await;
        assert_eq!(accepted.header("hivemind-ignored"), None, "{name}");
    }
    site.change("GET", "/v1/kv/a?datacenter=other&dc=dc1", "")
        .await;
    assert_eq!(
        site.send("GET", "/v1/kv/a?dc=&datacenter=other", "")
            .await
            .status,
        500
    );

    for name in ["X-Consul-Namespace", "X-CONSUL-PARTITION"] {
        for route in hivemind_consul_api::routes() {
            let path = site.path(route.path());
            let response =
                send_request(site.consul, route.method(), &path, &[(name, "other")], "").await;
            assert!(
                response.status == 400 && response.body.contains(&name.to_lowercase()),
                "{path}: {response:?}"
            );
        }
        for own in ["", "default"] {
            assert_eq!(
                send_request(site.consul, "GET", "/v1/kv/a", &[(name, own)], "")
                    .await
                    .status,
                200,
                "{name}"
            );
        }
    }

    for (path, body) in BODIES {
        for name in ["Namespace", "namespace", "Partition", "PARTITION"] {
            let body = body.replace("FIELD", &format!(r#""{name}":"other""#));
            let response = site.send("PUT", &format!("/v1/{path}"), &body).await;
            assert!(
                response.status == 400 && response.body.contains(name),
                "{path} {body}: {response:?}"
            );
        }
    }
    for path in ["/v1/catalog/register", "/v1/catalog/deregister"] {
        assert_eq!(
            site.send("PUT", path, r#"{"Node":"a","dataCenter":"other"}"#)
                .await
                .status,
            500,
            "{path}"
        );
    }
}
