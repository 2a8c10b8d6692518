//! Revoking a credential ends or names what it has made.

use std::fs;

use hivemind_test_support::web_hook_receiver::Receiver;
use serde_json::json;

use super::Site;
use crate::registered_services::wait_for_problem;

#[tokio::test(flavor = "multi_thread", worker_threads = 1)]
async fn the_hooks_of_a_revoked_credential_stop_and_its_services_and_runs_are_named() {
    let mut site = Site::start(&[]);
    let secret = site.tool("credential create deploy --right admin");
    let mut receiver =
        Receiver::start(|_| Some("HTTP/1.1 204 No Content\r\n\r\n".to_owned())).await;
    let hook = |name: &str| json!({ "name": name, "endpoint": format!("http://{}/", receiver.at) });
    site.change("POST", "/app/dm/web-hooks", &hook("other").to_string())
        .await;
    for (method, path, body) in [
        ("POST", "/app/dm/web-hooks", hook("own")),
        (
            "PUT",
            "/srv/dm/web-1",
            json!({ "name": "web-1", "endpoints": {} }),
        ),
        ("POST", "/srv/dm/leader?ttl=1h", json!({ "name": "web-1" })),
        (
            "POST",
            "/api/v1/host/instances/first/register",
            json!({ "name": "web" }),
        ),
        (
            "PUT",
            "/v1/agent/service/register",
            json!({ "Name": "second" }),
        ),
    ] {
        let response = site
            .send_as(Some(&secret), method, path, &body.to_string())
            .await;
        assert_eq!(response.status / 100, 2, "{response:?}");
    }
    fs::write(site.host.path("secret"), &secret).unwrap();
    site.send_run(&format!(
        "--endpoint http://{} --credential-file {} ",
        site.at,
        site.host.path("secret").display()
    ));

    let notes = site
        .host
        .hivemind(&["credential", "delete", "deploy"])
        .stderr;
    let advice: Vec<_> = notes
        .split('`')
        .filter_map(|part| part.strip_prefix("hivemind "))
        .collect();
    let [resume, delete, cancel] = advice[..] else {
        panic!("{notes}")
    };
    assert!(notes.contains("/srv/dm/leader"), "{notes}");
    assert_eq!(
        [delete, cancel],
        ["srv delete dm web-1", &format!("runs cancel {}", site.run)]
    );
    site.cancel_run();

    wait_for_problem(&site.host, resume, true);
    for value in 1..=2 {
        site.tool(&format!("app set dm {value}"));
        assert_eq!(receiver.next().await.body["name"], "other");
    }
    site.tool(resume);
    assert_eq!(receiver.next().await.body["name"], "own");
    for id in ["first", "second"] {
        wait_for_problem(&site.host, &format!("{id:?}"), true);
        site.tool(&format!("service delete --id {id}"));
    }
    wait_for_problem(&site.host, "revoked", false);
}
