//! Roles of the daemon: the settings, dependencies and effects that their descriptors declare.

use hivemind_api::model::{ConfigDetail, Members, Services, Status};
use hivemind_test_support::host::{Host, free_port};
use hivemind_test_support::{dns, wait};

#[test]
fn a_missing_role_is_reported_until_a_host_has_it_and_then_its_data_is_applied() {
    let voter = Host::new();
    let hosts_file = voter.path("hosts");
    let path = format!("hosts_file.path={}", hosts_file.display());
    voter
        .init_with(&[
            "--roles",
            "observer,hosts_file",
            "--set",
            "hosts_file.zone=node.test",
            "--set",
            &path,
        ])
        .success();
    let _voter_daemon = voter.start_daemon();
    let status = voter.poll(&["status"], |status: &Status| !status.problems.is_empty());
    assert!(
        matches!(&status.problems[..], [problem] if problem.message.contains("role host,") && problem.message.contains("hosts_file")),
        "{status:?}"
    );
    let doctor = voter.hivemind(&["doctor"]).success();
    assert!(
        doctor
            .lines()
            .any(|line| line.starts_with("warn  problem") && line.contains("role host,")),
        "{doctor}"
    );

    let web = Host::new();
    let token = voter.create_token(&[]);
    web.join(&[&token], "web1").success();
    std::fs::write(
        web.path("hosts.d/web1.toml"),
        "addresses = [\"10.0.0.1\"]\n",
    )
    .unwrap();
    let _web_daemon = web.start_daemon();
    voter.poll(&["status"], |status: &Status| {
        status
            .problems
            .iter()
            .all(|problem| problem.kind != "missing_role")
    });
    let has_host = || {
        std::fs::read_to_string(&hosts_file)
            .is_ok_and(|text| text.contains("\n10.0.0.1 web1.node.test web1\n"))
    };
    wait::until(
        || format!("{} has the host", hosts_file.display()),
        || has_host().then_some(()),
    );

    let config: ConfigDetail = voter.hivemind(&["configs", "web1", "--json"]).json();
    let host = config
        .contents
        .iter()
        .find(|section| section.kind == "host")
        .unwrap();
    assert_eq!(
        host.json,
        Some(serde_json::json!({ "addresses": ["10.0.0.1"] }))
    );
    assert!(
        voter
            .hivemind(&["configs", "web1"])
            .success()
            .contains("\"10.0.0.1\"")
    );
}

#[test]
fn a_new_role_is_performed_as_soon_as_the_host_is_admitted_for_it() {
    let (voter, _voter_daemon) = Host::first_voter();
    let web = Host::new();
    let token = voter.create_token(&[]);
    let port = free_port();
    web.join(&[&token], "web1").success();
    // This kills the daemon.
    drop(web.start_daemon());
    voter.poll(&["members"], |list: &Members| list.members.len() == 1);
    web.edit_settings(
        "# [roles.dns_processor]",
        &format!("[roles.dns_processor]\nlisten = [\"127.0.0.1:{port}\"]"),
    );
    let _web_daemon = web.start_daemon();
    std::fs::write(
        web.path("hosts.d/web1.toml"),
        "addresses = [\"10.0.0.1\"]\n\n[[service]]\nname = \"web\"\nport = 80\n",
    )
    .unwrap();
    voter.poll(&["services"], |services: &Services| {
        !services.services.is_empty()
    });
    assert_eq!(
        dns::texts(port, "web1.node.hive").0,
        "",
        "the port is closed, so all clients ask another server"
    );
    assert_eq!(
        dns::response(([127, 0, 0, 1], port).into(), "+tcp web1.node.hive TXT").0,
        "SERVFAIL"
    );
    let status = web.poll(&["status"], |status: &Status| !status.problems.is_empty());
    assert_eq!(status.problems[0].kind, "not_admitted", "{status:?}");
    assert!(
        web.hivemind(&["doctor"])
            .stdout
            .contains("role dns_processor")
    );
    assert!(
        voter.hivemind(&["problems"]).success().contains("web1"),
        "the voter knows it too"
    );

    // The problem says what to run.
    let (_, command) = status.problems[0]
        .message
        .split_once("run on a voter: hivemind ")
        .unwrap();
    voter
        .hivemind(&command.split(' ').collect::<Vec<_>>())
        .success();
    web.poll(&["status"], |status: &Status| status.problems.is_empty());
    wait::until(
        || "the new DNS server answers".to_owned(),
        || (dns::texts(port, "web1.node.hive").0 == "NOERROR").then_some(()),
    );
}

#[test]
fn an_invalid_role_or_setting_is_refused_before_anything_is_written() {
    let host = Host::new();
    for arguments in [
        &["--roles", "nonsense"][..],
        &["--set", "nonsense.path=/x"],
        &["--roles", "hosts_file", "--set", "hosts_file.nonsense=1"],
        &["--roles", "hosts_file", "--set", "hosts_file.path="],
        &["--roles", "host", "--set", "hosts_file.path=/x"],
    ] {
        let output = host.hivemind(
            &[
                &[
                    "init",
                    "--name",
                    "eu1",
                    "--data-dir",
                    &host.data_dir(),
                    "--listen",
                    "127.0.0.1:1",
                ],
                arguments,
            ]
            .concat(),
        );
        assert!(
            output.status == 2 && !host.path("node.toml").exists() && !host.path("data").exists(),
            "{arguments:?}: {output:?}"
        );
    }
}

#[test]
fn a_node_runs_without_a_role_that_cannot_start_until_it_can() {
    let host = Host::new();
    let port = free_port();
    let dns = format!("dns_processor.listen=127.0.0.1:{port}");
    host.init_with(&["--roles", "dns_processor", "--set", &dns])
        .success();
    let taken = std::net::UdpSocket::bind(("127.0.0.1", port)).unwrap();
    let _daemon = host.start_daemon();
    let status = host.poll(&["status"], |status: &Status| !status.problems.is_empty());
    assert!(
        status.problems[0].message.contains("dns_processor")
            && status.problems[0].message.contains("already in use"),
        "{status:?}"
    );
    drop(taken);
    host.poll(&["status"], |status: &Status| status.problems.is_empty());
    assert_eq!(
        dns::texts(port, "nobody.node.hive").0,
        "NXDOMAIN",
        "the DNS server answers"
    );
}
