//! Tools for Consul talk to the agent on their own machine, which usually does not vote.

use std::net::SocketAddr;

use hivemind_test_support::host::{Host, free_port};
use hivemind_test_support::http::send_request;
use hivemind_test_support::{blocking_http, wait};
use serde_json::Value;

use super::Site;

const SERVICE: &str =
    r#"{"Name":"web","ID":"web-1","Check":{"CheckID":"some","TTL":"1h","Status":"passing"}}"#;

/// The query and the body of a valid request.
fn input_of(method: &str, path: &str) -> (&'static str, &'static str) {
    match path {
        _ if method != "PUT" => ("", ""),
        "/v1/txn" => ("", r#"[{"KV":{"Verb":"set","Key":"other"}}]"#),
        "/v1/catalog/register" => ("", r#"{"Node":"ext","Address":"192.0.2.1"}"#),
        "/v1/catalog/deregister" => ("", r#"{"Node":"ext"}"#),
        "/v1/agent/service/register" => ("", SERVICE),
        "/v1/agent/check/register" => ("", r#"{"Name":"more","TTL":"1h","Status":"passing"}"#),
        "/v1/agent/check/update/{*check}" => ("", r#"{"Status":"passing"}"#),
        _ if path.contains("maintenance") => ("?enable=false", ""),
        _ => ("", ""),
    }
}

/// A response without the indexes of the catalog, which each node counts itself.
fn shared_part(at: SocketAddr, path: &str) -> Option<Value> {
    let mut body = blocking_http::json(at, path)?;
    if path.starts_with("/v1/catalog/") || path.starts_with("/v1/health/") {
        remove_indexes(&mut body);
    }
    Some(body)
}

fn remove_indexes(value: &mut Value) {
    match value {
        Value::Array(items) => items.iter_mut().for_each(remove_indexes),
        Value::Object(fields) => {
            fields.remove("CreateIndex");
            fields.remove("ModifyIndex");
            fields.values_mut().for_each(remove_indexes);
        }
        _ => {}
    }
}

#[tokio::test]
async fn every_route_of_consul_answers_on_a_plain_host_as_on_a_voter() {
    let site = Site::start(&[]);
    let plain = SocketAddr::from(([127, 0, 0, 1], free_port()));
    let host = Host::new();
    let token = site.host.create_token(&["--roles", "host,consul_api"]);
    host.join(
        &[
            &token,
            "--roles",
            "host,consul_api",
            "--set",
            &format!("consul_api.listen={plain}"),
        ],
        "web1",
    )
    .success();
    let _daemon = host.start_daemon();
    blocking_http::until(plain, "/v1/catalog/nodes", |nodes: &Vec<Value>| {
        nodes.len() == 2
    });
    let secret = [("X-Consul-Token", site.admin.trim())];
    let send =
        async |at, method, path: &str, body| send_request(at, method, path, &secret, body).await;

    for route in hivemind_consul_api::routes() {
        let (query, body) = input_of(route.method(), route.path());
        for consistency in if route.method() == "GET" {
            &["", "?stale", "?consistent"][..]
        } else {
            &[""]
        } {
            let mut statuses = Vec::new();
            let mut path = String::new();
            for at in [site.consul, plain] {
                assert_eq!(
                    send(at, "PUT", "/v1/agent/service/register", SERVICE)
                        .await
                        .status,
                    200
                );
                assert_eq!(send(at, "PUT", "/v1/kv/some", "1").await.status, 200);
                let mut pattern = route.path().to_owned();
                if pattern.contains("{session}") {
                    let session: Value = send(at, "PUT", "/v1/session/create", "").await.json();
                    pattern = pattern.replace("{session}", session["ID"].as_str().unwrap());
                }
                path = format!("{}{query}{consistency}", site.path(&pattern));
                let response = send(at, route.method(), &path, body).await;
                statuses.push((
                    response.status,
                    response.header("x-consul-knownleader").map(str::to_owned),
                ));
            }
            assert!(
                statuses[0] == statuses[1] && statuses[0].0 == 200,
                "{} {path}: {statuses:?}",
                route.method()
            );
            // The other routes of the agent describe the host that responds.
            if route.method() == "GET"
                && (!path.starts_with("/v1/agent/") || path.starts_with("/v1/agent/members"))
            {
                let bodies = || [site.consul, plain].map(|at| shared_part(at, &path));
                let are_same = || {
                    matches!(bodies(), [Some(of_voter), Some(of_host)] if of_voter == of_host)
                        .then_some(())
                };
                wait::until(|| format!("{path}: {:?}", bodies()), are_same);
            }
        }
    }
    let leader = async |at| {
        send(at, "GET", "/v1/agent/self", "").await.json::<Value>()["Stats"]["consul"]["leader_addr"].clone()
    };
    assert_eq!(leader(plain).await, leader(site.consul).await);
}
