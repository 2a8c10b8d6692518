//! Health checks of services, as host files describe them.

use std::io::{BufRead as _, BufReader};
use std::net::TcpListener;

use hivemind_api::model::{Problems, ServiceStatus, Services};
use hivemind_test_support::dns::addresses;
use hivemind_test_support::host::{Host, free_port};
use hivemind_test_support::wait;

#[test]
fn an_instance_with_a_failing_check_leaves_the_answers_until_it_passes() {
    let port = free_port();
    let voter = Host::new();
    let dns = format!("dns_processor.listen=127.0.0.1:{port}");
    voter
        .init_with(&["--roles", "host,dns_processor,observer", "--set", &dns])
        .success();
    let checked = TcpListener::bind("127.0.0.1:0").unwrap();
    let checked_address = checked.local_addr().unwrap();
    let service = |check: &str| {
        format!("addresses = [\"10.0.0.1\"]\n\n[[service]]\nname = \"shop\"\nport = 80\n{check}")
    };
    let check = format!("check = \"tcp://{checked_address}\"\ncheck_interval = 1\n");
    let route = "[[http]]\nnames = [\"www.example.org\"]\nservice = \"shop\"\n";
    std::fs::write(voter.path("hosts.d/shop.toml"), service(&check) + route).unwrap();
    let voter_daemon = voter.start_daemon();
    let web1 = Host::new();
    web1.join(&[&voter.create_token(&[])], "web1").success();
    std::fs::write(
        web1.path("hosts.d/shop.toml"),
        service("").replace("10.0.0.1", "10.0.0.2"),
    )
    .unwrap();
    let _daemon = web1.start_daemon();
    let answers = |expected: &[&str]| {
        wait::until(
            || {
                format!(
                    "{expected:?}, not {:?}",
                    addresses(port, "shop.service.hive")
                )
            },
            || (addresses(port, "shop.service.hive")? == expected).then_some(()),
        );
    };
    answers(&["10.0.0.1", "10.0.0.2"]);

    drop(checked);
    answers(&["10.0.0.2"]);
    let services: Services = web1.hivemind(&["services", "--json"]).json();
    let statuses: Vec<_> = services
        .services
        .iter()
        .map(|service| service.status)
        .collect();
    assert_eq!(statuses, [ServiceStatus::Failing, ServiceStatus::Unchecked]);
    assert_eq!(
        services
            .services
            .iter()
            .map(|service| service.served)
            .collect::<Vec<_>>(),
        [false, true]
    );
    assert!(
        web1.hivemind(&["services"])
            .success()
            .contains(&format!("failing: cannot connect to {checked_address}: "))
    );
    let expected = "the health check of the service `shop` on port 80 fails: ";
    let list = || -> Problems { web1.hivemind(&["problems", "--json"]).json() };
    let is_listed = |problems: &Problems| {
        problems
            .problems
            .iter()
            .any(|one| one.member == "eu1" && one.problem.message.contains(expected))
    };
    wait::until(
        || format!("{:?}", list()),
        || is_listed(&list()).then_some(()),
    );

    let explained = web1
        .hivemind(&["explain", "--offline", "www.example.org"])
        .success();
    assert!(
        explained.contains("www.example.org/ to shop") && explained.contains("http"),
        "{explained}"
    );

    let _checked = TcpListener::bind(checked_address).unwrap();
    answers(&["10.0.0.1", "10.0.0.2"]);
    wait::until(
        || format!("{:?}", list()),
        || (!is_listed(&list())).then_some(()),
    );

    let log = voter_daemon.stop();
    for expected in [
        "health check: shop:80 is failing: ",
        "problem: the role host reports: the health check",
        "health check: shop:80 is passing",
    ] {
        assert!(log.contains(expected), "{expected} is not in\n{log}");
    }
}

#[test]
fn a_check_sends_its_method_and_headers_from_a_file_or_the_tool_also_after_a_restart() {
    let host = Host::new();
    host.init_with(&["--roles", "host,observer"]).success();
    let server = TcpListener::bind("127.0.0.1:0").unwrap();
    let url = format!("http://{}", server.local_addr().unwrap());
    let request = "check_method = \"HEAD\"\ncheck_headers = { Host = \"www.example.org\", X-Token = \"a: b\" }";
    std::fs::write(
        host.path("hosts.d/a.toml"),
        format!("[[service]]\nname = \"a\"\nport = 1\ncheck = \"{url}/file\"\n{request}\n"),
    )
    .unwrap();
    let daemon = host.start_daemon();
    let options = [
        "--check-method",
        "head",
        "--check-header",
        "Host: www.example.org",
        "--check-header",
        "X-Token: a: b",
    ];
    host.hivemind(
        &[
            &[
                "service",
                "add",
                "b",
                "--port",
                "1",
                "--check",
                &format!("{url}/tool"),
            ][..],
            &options,
        ]
        .concat(),
    )
    .success();
    daemon.stop();
    server.set_nonblocking(true).unwrap();
    while server.accept().is_ok() {}
    let _daemon = host.start_daemon();
    let mut missing = vec!["HEAD /file HTTP/1.1", "HEAD /tool HTTP/1.1"];
    while !missing.is_empty() {
        let (stream, _) = wait::until(|| format!("{missing:?}"), || server.accept().ok());
        let head: Vec<String> = BufReader::new(stream)
            .lines()
            .map(Result::unwrap)
            .take_while(|line| !line.is_empty())
            .collect();
        let named = |name: &str| {
            head.iter()
                .filter_map(|line| line.strip_prefix(name))
                .collect::<Vec<_>>()
        };
        assert_eq!(
            [named("host: "), named("x-token: ")],
            [["www.example.org"], ["a: b"]],
            "{head:?}"
        );
        missing.retain(|line| *line != head[0]);
    }
}
