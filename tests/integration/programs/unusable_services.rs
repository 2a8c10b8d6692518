//! The operator learns what keeps clients from a service.

use std::fs;
use std::io::{BufRead as _, BufReader, Write as _};
use std::net::TcpListener;

use hivemind_test_support::command_output::CommandOutput;
use hivemind_test_support::host::{Host, free_port};
use hivemind_test_support::process::Process;
use hivemind_test_support::time_limit::TimedCommand as _;
use hivemind_test_support::wait::until;
use serde_json::Value;

/// A port that serves HTTP at 127.0.0.2, and refuses connections at 127.0.0.1.
fn start_application() -> u16 {
    let port = free_port();
    let listener = TcpListener::bind(("127.0.0.2", port)).unwrap();
    std::thread::spawn(move || {
        for mut stream in listener.incoming().flatten() {
            if BufReader::new(&stream)
                .lines()
                .map_while(Result::ok)
                .any(|line| line.is_empty())
            {
                drop(stream.write_all(b"HTTP/1.0 200 OK\r\n\r\n"));
            }
        }
    });
    port
}

#[test]
fn explain_and_a_path_as_a_check_ask_the_published_address() {
    let dns = format!("127.0.0.1:{}", free_port());
    let voter = Host::new();
    voter
        .init_with(&[
            "--roles",
            "dns_processor,observer",
            "--set",
            &format!("dns_processor.listen={dns}"),
        ])
        .success();
    let _voter_daemon = voter.start_daemon();
    let web = Host::new();
    web.join(&[&voter.create_token(&[])], "web1").success();
    let _web_daemon = web.start_daemon();
    let run = |resolver: &str, arguments: &[&str]| {
        CommandOutput::new(
            &web.hivemind_command()
                .env("HIVEMIND_RESOLVER", resolver)
                .args(arguments)
                .timed_output()
                .unwrap(),
        )
    };
    let explain_until = |resolver: &str, name: &str, statuses: &[&str]| {
        let explain = || run(resolver, &["explain", name, "--json"]).json::<Value>();
        let has_steps = |found: &Value| {
            found["steps"]
                .as_array()
                .unwrap()
                .iter()
                .map(|step| step["status"].as_str().unwrap())
                .eq(statuses.iter().copied())
        };
        until(
            || format!("{statuses:?}: {}", explain()),
            || Some(explain()).filter(has_steps),
        )
    };
    let port = start_application();
    for (address, health, of_port) in [
        ("127.0.0.1", "failing", "fail"),
        ("127.0.0.2", "passing", "ok"),
    ] {
        let file = format!(
            "addresses = ['{address}']\n[[service]]\nname = 'web'\nport = {port}\ncheck = '/health'\n"
        );
        fs::write(web.path("hosts.d/web.toml"), file).unwrap();
        voter.poll(&["services"], |list: &Value| {
            list["services"][0]["status"] == health
        });
        explain_until(&dns, "web.service.hive", &["ok", "ok", of_port]);
    }
    let udp_port = free_port();
    let _udp_service = std::net::UdpSocket::bind(("127.0.0.2", udp_port)).unwrap();
    fs::write(
        web.path("hosts.d/time.toml"),
        format!("[[service]]\nname = 'time'\nport = {udp_port}\n"),
    )
    .unwrap();
    assert!(
        explain_until(&dns, "time.service.hive", &["ok", "ok", "warn"])["first_failure"].is_null()
    );
    let closed = format!("127.0.0.1:{}", free_port());
    assert_eq!(
        explain_until(&closed, "_web._tcp.service.hive", &["fail", "ok", "ok"])["first_failure"],
        "resolver"
    );
    assert_eq!(
        explain_until("off", "wbe.service.hive", &["not_tried", "fail"])["similar"],
        "web.service.hive"
    );
    for (resolver, line) in [(&dns, "ok    resolver"), (&closed, "warn  resolver")] {
        let report = || run(resolver, &["doctor"]).report();
        until(report, || report().contains(line).then_some(()));
    }
}

#[test]
fn a_stuck_template_and_a_host_with_a_deleted_token_are_problems() {
    let (voter, _daemon) = Host::first_voter();
    let problems = || voter.hivemind(&["problems"]).success();
    voter
        .hivemind(&["kv", "set", "workers", "s3cret"])
        .success();
    fs::write(voter.path("shop.j2"), "{{ key('workers')|int }}").unwrap();
    let mut watch = voter.hivemind_command();
    watch
        .arg("watch")
        .arg("--template")
        .arg(voter.path("shop.j2"))
        .arg("--output")
        .arg(voter.path("shop.conf"));
    let _watch = Process::spawn(&mut watch);

    let token = voter.create_token(&["--label", "fleet"]);
    voter.hivemind(&["token", "delete", "fleet"]).success();
    let web = Host::new();
    assert_eq!(web.join(&[&token], "web1").status, 1);
    let text = until(problems, || {
        Some(problems())
            .filter(|text| text.contains("shop.conf") && text.contains("\"fleet\" (web1)"))
    });
    assert!(!text.contains("s3cret"), "{text}");
    web.join(&[&voter.create_token(&[])], "web1").success();
    until(problems, || {
        (!problems().contains("\"fleet\"")).then_some(())
    });
}
