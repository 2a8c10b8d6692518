//! `hivemind service`: services that are registered, drained and checked by applications.

use std::fs;
use std::os::unix::fs::PermissionsExt as _;

use hivemind_api::model::{ListedInstance, Problems, ServiceStatus, Services};
use hivemind_test_support::dns::addresses;
use hivemind_test_support::host::{Host, free_port};
use hivemind_test_support::wait;
use serde_json::Value;

use crate::backup_files::tool;
use crate::faulty_proxy::{FaultyProxy, problem};

/// The first voter of a new cluster, which publishes its host and answers DNS queries at the port.
fn host_with_dns(dns_port: u16) -> Host {
    let host = Host::new();
    let dns = format!("dns_processor.listen=127.0.0.1:{dns_port}");
    host.init_with(&["--roles", "host,dns_processor,observer", "--set", &dns])
        .success();
    fs::write(
        host.path("hosts.d/host.toml"),
        "addresses = [\"10.0.0.1\"]\n",
    )
    .unwrap();
    host
}

fn service(host: &Host, name: &str) -> Option<ListedInstance> {
    let services: Services = host.hivemind(&["services", "--json"]).json();
    services
        .services
        .into_iter()
        .find(|service| service.name == name)
}

fn wait_for_status(host: &Host, name: &str, expected: ServiceStatus) -> ListedInstance {
    let find = || service(host, name).filter(|service| service.status == expected);
    wait::until(
        || format!("{expected:?}, not {:?}", service(host, name)),
        find,
    )
}

#[test]
fn a_registered_service_is_answered_until_it_is_drained_or_removed() {
    let port = free_port();
    let host = host_with_dns(port);
    let daemon = host.start_daemon();
    let answers = |expected: &[&str]| {
        wait::until(
            || {
                format!(
                    "{expected:?}, not {:?}",
                    addresses(port, "web.service.hive")
                )
            },
            || (addresses(port, "web.service.hive")? == expected).then_some(()),
        );
    };
    assert!(
        host.hivemind(&["service", "add", "web", "--port", "8080", "--tag", "v2"])
            .success()
            .starts_with("registered web:8080;")
    );
    answers(&["10.0.0.1"]);
    host.hivemind(&[
        "service",
        "drain",
        "web",
        "--reason",
        "deployment",
        "--allow-outage",
    ])
    .success();
    answers(&[]);
    assert!(
        host.hivemind(&["services"])
            .success()
            .contains("draining: deployment")
    );
    daemon.stop();
    host.wait_for_notification("STOPPING=1");
    let _daemon = host.start_daemon();
    let drained = wait_for_status(&host, "web", ServiceStatus::Draining);
    assert_eq!(
        (drained.output.as_str(), &drained.tags[..]),
        ("deployment", &["v2".to_owned()][..]),
        "it survives a restart"
    );
    host.hivemind(&["service", "resume", "web:8080"]).success();
    answers(&["10.0.0.1"]);

    let refused = host.hivemind(&["service", "drain", "wbe"]);
    assert!(
        refused.status == 1 && refused.stderr.contains("its services are web:8080"),
        "{refused:?}"
    );
    host.hivemind(&["service", "remove", "web"]).success();
    answers(&[]);
}

#[test]
fn a_drain_refuses_an_outage_and_a_resume_names_what_stays_drained() {
    let host = host_with_dns(free_port());
    let _daemon = host.start_daemon();
    tool(&host, "service create pg --port 1 --tag primary --id a").success();
    tool(&host, "service create pg --port 2 --tag replica").success();
    host.poll(&["services"], |list: &Services| list.services.len() == 2);
    for (line, expected, unexpected) in [
        ("service drain --id a", "`primary`", "replica"),
        ("service drain pg:1", "`primary`", "replica"),
        ("service drain pg", "`pg`", "the tag"),
        ("drain", "`pg`", "the tag"),
    ] {
        let output = tool(&host, line);
        let has = |text| output.stderr.contains(text);
        assert!(
            output.status == 1 && has("--allow-outage") && has(expected) && !has(unexpected),
            "{line}: {output:?}"
        );
    }
    for (line, expected, unexpected) in [
        ("resume", "not drained", "resumed"),
        ("service resume pg", "pg:1", "resumed"),
        ("service drain --id a --allow-outage", "drained", "warning"),
        ("service resume pg:2", "resume --id 'a'", "resumed"),
        ("resume", "service resume pg", "resumed"),
        ("drain --allow-outage", "drained", "warning"),
        ("resume", "pg:1 stays", "pg:2"),
        ("service resume pg", "resumed pg:1", "pg:2"),
        ("service drain pg --allow-outage", "drained", "warning"),
        ("drain --allow-outage", "drained", "warning"),
        ("service resume pg", "`hivemind resume eu1`", "again"),
        ("resume", "resumed", "stays"),
    ] {
        let output = tool(&host, line);
        let text = format!("{}{}", output.stdout, output.stderr);
        assert!(
            output.status == 0 && text.contains(expected) && !text.contains(unexpected),
            "{line}: {output:?}"
        );
    }
}

#[test]
fn a_program_checks_a_service_and_is_contained() {
    let host = host_with_dns(free_port());
    let _daemon = host.start_daemon();
    let program = host.path("check");
    let write = |script: &str| {
        let new = host.path("check.new");
        fs::write(&new, format!("#!/bin/sh\n{script}\n")).unwrap();
        fs::set_permissions(&new, fs::Permissions::from_mode(0o755)).unwrap();
        fs::rename(&new, &program).unwrap();
    };
    write("echo \"$1 is slow\"; exit 1");
    let numbers = [
        "--check-interval",
        "1",
        "--check-timeout",
        "1",
        "--check-failures",
        "1",
    ];
    let command = ["--", program.to_str().unwrap(), "the disk"];
    host.hivemind(
        &[
            &["service", "add", "db", "--port", "5432"],
            &numbers[..],
            &command,
        ]
        .concat(),
    )
    .success();
    assert_eq!(
        wait_for_status(&host, "db", ServiceStatus::Warning).output,
        "the disk is slow"
    );

    // It ignores SIGTERM, and leaves processes behind.
    write("trap '' TERM; sleep 1234567 & echo hangs; sleep 1234567");
    assert_eq!(
        wait_for_status(&host, "db", ServiceStatus::Failing).output,
        "no result within 1 s: hangs"
    );
    write("exit 0");
    wait_for_status(&host, "db", ServiceStatus::Passing);
    fs::set_permissions(&program, fs::Permissions::from_mode(0o777)).unwrap();
    assert!(
        wait_for_status(&host, "db", ServiceStatus::Failing)
            .output
            .contains("was not run: other users can write to")
    );
    let is_listed = |problems: &Problems| {
        problems.problems.iter().any(|one| {
            one.problem
                .message
                .contains("the health check of the service `db`")
        })
    };
    host.poll(&["problems"], is_listed);
}

#[test]
fn a_service_reports_itself() {
    let host = host_with_dns(free_port());
    let _daemon = host.start_daemon();
    host.hivemind(&[
        "service",
        "add",
        "worker",
        "--port",
        "7000",
        "--check-ttl",
        "3600",
    ])
    .success();
    assert_eq!(
        wait_for_status(&host, "worker", ServiceStatus::Failing).output,
        "no report yet"
    );
    host.hivemind(&[
        "service",
        "report",
        "worker",
        "--status",
        "warning",
        "--output",
        "the queue is long",
    ])
    .success();
    assert_eq!(
        wait_for_status(&host, "worker", ServiceStatus::Warning).output,
        "the queue is long"
    );
}

#[test]
fn resume_with_wait_ends_a_drain_only_after_a_new_passing_check() {
    let host = host_with_dns(free_port());
    let _daemon = host.start_daemon();
    let health = host.path("health");
    fs::write(&health, "").unwrap();
    let script = format!(
        "test -e {} || {{ echo broken release; exit 2; }}",
        health.display()
    );
    let options = [
        "--port",
        "80",
        "--check-interval",
        "1h",
        "--check-timeout",
        "30",
        "--",
        "/bin/sh",
        "-c",
        &script,
    ];
    host.hivemind(&[&["service", "create", "web"], &options[..]].concat())
        .success();
    wait_for_status(&host, "web", ServiceStatus::Passing);
    host.hivemind(&["service", "drain", "web", "--allow-outage"])
        .success();
    fs::remove_file(&health).unwrap();
    let has_output = || {
        let failed = host.hivemind(&["service", "resume", "web", "--wait", "--timeout", "1s"]);
        assert_eq!(failed.status, 1, "{failed:?}");
        failed.stderr.find("broken release")
    };
    wait::until(|| "the output of the check".to_owned(), has_output);
    wait_for_status(&host, "web", ServiceStatus::Draining);
    fs::write(&health, "").unwrap();
    host.hivemind(&["service", "resume", "web", "--wait"])
        .success();
    wait_for_status(&host, "web", ServiceStatus::Passing);

    host.hivemind(&["service", "create", "unchecked", "--port", "81"])
        .success();
    assert_eq!(
        host.hivemind(&["service", "resume", "unchecked", "--wait"])
            .status,
        1
    );
}

#[test]
fn a_drain_with_wait_fails_if_it_may_have_missed_an_instance_of_the_registry() {
    let (voter, voter_daemon) = Host::first_voter();
    let host = Host::new();
    host.join(&[&voter.create_token(&[])], "web1").success();
    let _daemon = host.start_daemon();
    host.hivemind(&["service", "create", "web", "--port", "80"])
        .success();
    voter_daemon.kill();
    let by_id: Value = host
        .hivemind(&[
            "service",
            "drain",
            "--id",
            "web:80",
            "--json",
            "--allow-outage",
        ])
        .json();
    assert_eq!(by_id["incomplete"], Value::Null);

    // The CLI then skips its request to the proxies, which would fail too.
    let proxy = FaultyProxy::start(&host, |head| {
        head.contains("/listeners")
            .then(|| problem(403, "forbidden"))
    });
    let by_name = proxy.tool(&host, "service drain web --wait");
    assert!(
        by_name.status == 4 && by_name.stderr.contains("--id"),
        "{by_name:?}"
    );
}

#[test]
fn a_check_with_a_warning_is_a_problem_until_it_passes() {
    let host = host_with_dns(free_port());
    let _daemon = host.start_daemon();
    tool(&host, "service create script --port 1 -- /bin/false").success();
    tool(&host, "service create ttl --port 2 --id ttl --check-ttl 1h").success();
    for (status, expected) in [("warning", 2), ("passing", 1)] {
        tool(&host, &format!("service report ttl --status {status}")).success();
        host.poll(&["problems"], |list: &Value| {
            let causes = list["causes"].as_array().unwrap().iter();
            let ids = causes.filter_map(|cause| cause["id"].as_str());
            ids.filter(|id| id.ends_with("/check-warning")).count() == expected
        });
    }
}
