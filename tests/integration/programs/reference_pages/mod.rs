//! Generates the reference of settings, routes and metrics from what the daemon says about itself.
//! The submodules generate the other pages from the source.

mod alerts;
mod cli;
mod source_comments;

use std::collections::{BTreeMap, BTreeSet};
use std::os::unix::net::UnixDatagram;

use hivemind_daemon::settings_file::settings_reference;
use hivemind_test_support::host::{Host, free_port, send};
use hivemind_test_support::reference_page::assert_up_to_date;
use hivemind_test_support::wait::until;
use serde_json::Value;

#[test]
fn the_reference_of_settings_is_up_to_date() {
    assert_up_to_date("docs/reference/settings.md", &settings_reference());
}

#[test]
fn the_reference_of_routes_is_up_to_date() {
    let document = hivemind_node::http::document();
    let mut sections: BTreeMap<&str, String> = BTreeMap::new();
    for (path, methods) in document["paths"].as_object().unwrap() {
        // OPTIONS only repeats GET.
        for (method, operation) in methods
            .as_object()
            .unwrap()
            .iter()
            .filter(|(method, _)| *method != "options")
        {
            let method = method.to_uppercase();
            let short_path = path.trim_start_matches("/api/v1");
            let summary = operation["summary"].as_str().unwrap();
            let fields = body_fields(operation, &document["components"]["schemas"]);
            // The description begins with "Requires the `read` permission", or with "Requires a
            // grant on the stream with the `read` permission".
            let requirement = operation["description"].as_str().unwrap_or_default();
            let right = requirement.split('`').nth(1).unwrap_or("none");
            let title = match (path.starts_with("/api/v1"), requirement.contains("a grant")) {
                (true, false) => "Below `/api/v1`, for the cluster",
                (true, true) => "Below `/api/v1`, with grants",
                (false, true) => "The registry, with grants",
                (false, false) => "Without a prefix",
            };
            *sections.entry(title).or_default() +=
                &format!("| `{method} {short_path}` | {summary} | {fields} | {right} |\n");
        }
    }
    let mut page = String::new();
    for (title, rows) in sections {
        page += &format!(
            "## {title}\n\n| request | purpose | body | right |\n|---|---|---|---|\n{rows}\n"
        );
    }
    assert_up_to_date("docs/reference/routes.md", &page);
}

/// The fields of the JSON body of a request, as a cell of a table.
fn body_fields(operation: &Value, schemas: &Value) -> String {
    let mut schema = &operation["requestBody"]["content"]["application/json"]["schema"];
    if let Some(reference) = schema["$ref"].as_str() {
        schema = &schemas[reference.trim_start_matches("#/components/schemas/")];
    }
    let fields = schema["properties"].as_object().into_iter().flatten();
    quoted_list(fields.map(|(name, _)| name.as_str()))
}

fn quoted_list<'a>(names: impl Iterator<Item = &'a str>) -> String {
    let quoted: BTreeSet<String> = names.map(|name| format!("`{name}`")).collect();
    Vec::from_iter(quoted).join(", ")
}

/// `tests/tidy/documentation.rs` finds metrics in the code that this daemon does not report.
#[test]
fn the_reference_of_metrics_is_up_to_date() {
    let host = host_with_https_and_roles();
    let _daemon = host.start_daemon();
    host.hivemind(&["stream", "create", "orders"]).success();
    host.hivemind(&["consumer", "create", "orders", "billing"])
        .success();
    // The DNS server then caches the table of the registry.
    host.hivemind(&["app", "set", "shop", "{}"]).success();
    let web = Host::new();
    web.join(&[&host.create_token(&[]), "--site", "oslo"], "web1")
        .success();
    let web_daemon = web.start_daemon();
    web.hivemind(&["service", "create", "web", "--port", "80"])
        .success();
    host.poll(&["services"], |list: &Value| {
        list["services"][0]["name"] == "web"
    });
    web_daemon.kill();
    let ship = Host::new();
    ship.join(
        &[&host.create_token(&[]), "--site", "aurora", "--behind-nat"],
        "bridge",
    )
    .success();
    let _ship_daemon = ship.start_daemon();

    let port = free_port().to_string();
    let instance = [
        "service",
        "create",
        "shop",
        "--port",
        &port,
        "--address",
        "127.0.0.1",
        "--",
        "/bin/true",
    ];
    host.hivemind(&instance).success();
    host.poll(&["runs", "hosts", "eu1"], |own: &Value| {
        own["services"][0] == "shop"
    });
    let key = host.path("key").display().to_string();
    let rollout = format!(
        "run --rollout shop --allow-outage --min-healthy 0 --watch-time 0 --signing-key-file {key} -- true"
    );
    host.hivemind(&rollout.split(' ').collect::<Vec<_>>())
        .success();
    // What nginx would report.
    let report = format!("|127.0.0.1:{port}|200|0.001|0.001");
    let socket = UnixDatagram::unbound().unwrap();
    socket
        .send_to(report.as_bytes(), host.path("missing.requests"))
        .unwrap();

    // These appear later, or are left out while the node is busy.
    let late_samples = [
        "\nhivemind_instance_requests_total{",
        "\nhivemind_instance_release_info{",
        "\nhivemind_consumer_lag{",
        "\nhivemind_table_copy_bytes{",
        "\nhivemind_region_term{",
        "\nhivemind_host_down{",
        "\nhivemind_host_problems{",
        "\nhivemind_problem_host{",
        "\nhivemind_service_lost{",
        "\nhivemind_group_voters{",
        "\nhivemind_ship_bytes_total{",
    ];
    let read = || send(&host, "GET", "/metrics", "");
    let metrics = until(read, || {
        Some(read()).filter(|text| late_samples.iter().all(|sample| text.contains(sample)))
    });

    let series = metrics
        .lines()
        .filter(|line| line.starts_with("hivemind_") || line.starts_with("process_"))
        .count();
    assert!(
        series < 350,
        "the page states a limit for a node, but even this small cluster has {series} series"
    );

    let rows: BTreeSet<String> = metrics.split("# HELP ").skip(1).map(metric_row).collect();
    let page = format!(
        "| metric | type | labels | meaning |\n|---|---|---|---|\n{}",
        String::from_iter(rows)
    );
    assert_up_to_date("docs/reference/metrics.md", &page);
}

fn host_with_https_and_roles() -> Host {
    let host = Host::new();
    let key = rcgen::KeyPair::generate().unwrap();
    let certificate = rcgen::CertificateParams::new(["localhost".to_owned()])
        .unwrap()
        .self_signed(&key)
        .unwrap();
    std::fs::write(
        host.path("own.pem"),
        certificate.pem() + &key.serialize_pem(),
    )
    .unwrap();
    let signing_key = host.path("key").display().to_string();
    let public = host
        .hivemind(&["signing-key", "--signing-key-file", &signing_key])
        .success();
    let mut settings = vec![
        format!("commands.allow=shellcommand={}", public.trim()),
        format!("http.certificate={}", host.path("own.pem").display()),
        format!("dns_processor.listen=127.0.0.1:{}", free_port()),
        "site=oslo".to_owned(),
        "nginx.direct=true".to_owned(),
    ];
    // The role has its metrics without nginx, and must not touch the nginx of this machine.
    for name in ["program", "config", "main_file"] {
        settings.push(format!("nginx.{name}={}", host.path("missing").display()));
    }
    let mut options = vec!["--roles", "dns_processor,host,nginx"];
    options.extend(
        settings
            .iter()
            .flat_map(|setting| ["--set", setting.as_str()]),
    );
    host.init_with(&options).success();
    host
}

/// `family` has the lines of one metric: its name with its help, its type, and its samples.
fn metric_row(family: &str) -> String {
    let mut lines = family.lines();
    let (name, help) = lines.next().unwrap().split_once(' ').unwrap();
    let (_, kind) = lines.next().unwrap().rsplit_once(' ').unwrap();
    let pairs = lines.flat_map(|sample| sample.split(['{', ',']));
    let labels = quoted_list(pairs.filter_map(|pair| Some(pair.split_once("=\"")?.0)));
    format!("| `{name}` | {kind} | {labels} | {help} |\n")
}
