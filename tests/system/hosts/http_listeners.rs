//! What local clients and other machines get at each address of the HTTP API.

use std::fs;

use hivemind_test_support::host::Host;
use hivemind_test_support::network::{Family, VirtualNetwork};
use hivemind_test_support::wait::until;
use serde_json::Value;

fn status(client: &Host, url: &str) -> String {
    client.namespaces.sh(&format!(
        "curl --silent --insecure --noproxy '*' --output /dev/null --write-out '%{{http_code}}' {url} || true"
    ))
}

fn set_http(host: &Host, settings: &str) {
    fs::create_dir_all(host.path("conf.d")).unwrap();
    fs::write(
        host.path("conf.d/http.toml"),
        format!("[http]\n{settings}\n"),
    )
    .unwrap();
}

#[test]
fn an_outside_address_keeps_plain_http_on_loopback_and_in_trusted_networks() {
    let network = VirtualNetwork::new();
    let [host, other] = [1, 2].map(|number| Host::in_network(&network, number, Family::V4));
    host.namespaces.sh("ip addr add 10.0.0.101/24 dev eth0");
    host.set_up(&["init"]).success();
    for (listen, outside) in [
        ("0.0.0.0", "10.0.0.1"),
        ("10.0.0.1", "10.0.0.1"),
        ("[::]", "[fd00::1]"),
    ] {
        set_http(
            &host,
            &format!("listen = '{listen}'\nplaintext = ['10.0.0.101']"),
        );
        let _daemon = host.start_daemon();
        let members = |client, start: &str| status(client, &format!("{start}:6553/api/v1/members"));
        assert_eq!(members(&host, "http://localhost"), "200", "{listen}");
        assert_eq!(
            members(&host, "--header 'Host: other.example' http://localhost"),
            "421",
            "{listen}"
        );
        assert_eq!(members(&other, "http://10.0.0.101"), "200", "{listen}");
        assert_eq!(
            members(&other, &format!("http://{outside}")),
            "400",
            "{listen}"
        );
        assert_eq!(
            members(&other, &format!("https://{outside}")),
            "401",
            "{listen}"
        );
    }
}

#[test]
fn the_listener_for_metrics_waits_for_its_address_and_serves_nothing_else() {
    let network = VirtualNetwork::new();
    let [host, other] = [1, 2].map(|number| Host::in_network(&network, number, Family::V4));
    host.set_up(&["init"]).success();
    for invalid in [
        "example.org",
        "10.0.0.0/33",
        "eth0:65536",
        "eth0:0",
        "10.0.0.1:1:2",
        "",
    ] {
        set_http(&host, &format!("metrics_listen = ['{invalid}']"));
        let refused = host.run_daemon();
        assert!(
            refused.status == 2 && refused.stderr.contains("http.metrics_listen"),
            "{invalid}: {refused:?}"
        );
    }

    set_http(
        &host,
        "anonymous = 'none'\nmetrics_listen = ['0.0.0.0', 'eth0:9100', 'fd00::/64:9101', '10.0.0.128/25:9102']",
    );
    let _daemon = host.start_daemon();
    host.poll(&["problems"], |problems: &Value| {
        problems.to_string().contains("10.0.0.128/25")
    });
    host.namespaces.sh("ip addr add 10.0.0.129/24 dev eth0");
    host.poll(&["problems"], |problems: &Value| {
        !problems.to_string().contains("http.metrics_listen")
    });
    for address in [
        "10.0.0.1:6554",
        "10.0.0.1:9100",
        "[fd00::1]:9101",
        "10.0.0.129:9102",
    ] {
        until(
            || format!("{address} is ready"),
            || (status(&other, &format!("http://{address}/readyz")) == "200").then_some(()),
        );
        assert_eq!(
            status(
                &other,
                &format!("--header 'Host: h1.example' http://{address}/metrics")
            ),
            "200"
        );
    }
    for path in ["/", "/api/v1/members", "/api/v1/kv", "/members/figures"] {
        assert_eq!(
            status(
                &other,
                &format!("--header 'Accept: text/html' http://10.0.0.1:6554{path}")
            ),
            "404",
            "{path}"
        );
    }
    assert_eq!(status(&host, "http://localhost:6553/metrics"), "401");
    assert_eq!(
        status(&host, "http://localhost:6553/members/figures"),
        "403"
    );
}
