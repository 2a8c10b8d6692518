//! Requests from another machine, over HTTPS.

use std::process::Command;

use hivemind_api::model::{Members, Status};
use hivemind_test_support::command_output::CommandOutput;
use hivemind_test_support::host::{Host, free_port};
use hivemind_test_support::time_limit::TimedCommand as _;
use hivemind_test_support::wait::TIMEOUT;

fn run(mut command: Command) -> CommandOutput {
    CommandOutput::new(&command.timed_output().unwrap())
}

#[test]
fn https_needs_the_ca_certificate_the_expected_node_and_a_credential() {
    let port = free_port();
    let voter = Host::new();
    voter.init_with_http(&format!("0.0.0.0:{port}")).success();
    let _daemon = voter.start_daemon();
    // This machine has neither settings nor a socket.
    let other_machine = Host::new();
    let hivemind = |arguments: &[&str]| {
        let mut command = other_machine.hivemind_command();
        command.args(arguments);
        command
    };
    let write = |name: &str, text: &str| {
        std::fs::write(other_machine.path(name), text).unwrap();
        other_machine.path(name).display().to_string()
    };
    let ca_file = write("ca.pem", &voter.hivemind(&["ca"]).success());
    let credential_file = write(
        "credential",
        &voter
            .hivemind(&["credential", "create", "anna", "--right", "read"])
            .success(),
    );
    let endpoint = format!("https://127.0.0.1:{port}");

    let server = [
        "--endpoint",
        &endpoint,
        "--node",
        "eu1",
        "--ca-file",
        &ca_file,
    ];
    let members: Members = run(hivemind(
        &[
            &["members", "--json", "--credential-file", &credential_file],
            &server[..],
        ]
        .concat(),
    ))
    .json();
    assert_eq!(members.members.len(), 1);
    let mut by_environment = hivemind(&["status", "--json", "--node", "eu1"]);
    by_environment
        .env("HIVEMIND_ADDR", &endpoint)
        .env("HIVEMIND_CA_FILE", &ca_file)
        .env("HIVEMIND_CREDENTIAL_FILE", &credential_file);
    assert_eq!(run(by_environment).json::<Status>().name, "eu1");
    let on_member = voter.hivemind(&[
        "status",
        "--json",
        "--endpoint",
        &endpoint,
        "--node",
        "eu1",
        "--credential-file",
        &credential_file,
    ]);
    assert_eq!(
        on_member.json::<Status>().name,
        "eu1",
        "a member has the CA certificate in its data folder"
    );

    let without_credential = run(hivemind(&[&["members"], &server[..]].concat()));
    assert!(
        without_credential.status == 1 && without_credential.stderr.contains("--credential-file"),
        "{without_credential:?}"
    );
    let without_right = run(hivemind(
        &[
            &["evict", "eu1", "--credential-file", &credential_file],
            &server[..],
        ]
        .concat(),
    ));
    assert_eq!(without_right.status, 1, "{without_right:?}");

    let other_cluster = Host::new();
    other_cluster.init().success();
    let other_ca_file = write("other.pem", &other_cluster.hivemind(&["ca"]).success());
    for (arguments, status, hint) in [
        (
            vec!["--endpoint", &endpoint, "--ca-file", &ca_file],
            3,
            "--node",
        ),
        (
            vec![
                "--endpoint",
                &endpoint,
                "--ca-file",
                &ca_file,
                "--node",
                "eu2",
            ],
            3,
            "--node",
        ),
        (
            vec![
                "--endpoint",
                &endpoint,
                "--ca-file",
                &other_ca_file,
                "--node",
                "eu1",
            ],
            3,
            "--ca-file",
        ),
        (
            vec!["--endpoint", &endpoint, "--ca-file", &credential_file],
            2,
            "`hivemind ca`",
        ),
        (vec!["--endpoint", &endpoint], 2, "--ca-file"),
        (vec!["--endpoint", "http://192.0.2.1:6553"], 2, "https"),
        (
            vec!["--endpoint", "http://eu1.example.org:6553"],
            2,
            "https",
        ),
    ] {
        let output = run(hivemind(
            &[
                &["members", "--credential-file", &credential_file],
                &arguments[..],
            ]
            .concat(),
        ));
        assert!(
            output.status == status && output.stderr.contains(hint),
            "{arguments:?}: {output:?}"
        );
    }
    let plain_http = run(hivemind(&[
        "members",
        "--endpoint",
        &format!("http://127.0.0.1:{port}"),
    ]));
    assert_eq!(plain_http.status, 1, "{plain_http:?}");

    let doctor = voter.hivemind(&["doctor"]).success();
    assert!(
        doctor.lines().any(|line| line.starts_with("ok    https ")),
        "{doctor}"
    );
}

#[test]
fn clients_get_the_operators_certificate_by_its_name_and_the_tool_that_of_the_node() {
    let voter = Host::new();
    let port = free_port();
    let [file, ca_file] = ["own.pem", "ca.pem"].map(|name| voter.path(name).display().to_string());
    voter
        .set_up(&[
            "init",
            "--set",
            &format!("http.listen=127.0.0.1:{port}"),
            "--set",
            &format!("http.certificate={file}"),
        ])
        .success();
    let _daemon = voter.start_daemon();
    let has_problem = |status: &Status| {
        status
            .problems
            .iter()
            .any(|problem| problem.message.contains("own.pem"))
    };
    voter.poll(&["status"], has_problem);

    let own = rcgen::generate_simple_self_signed(["localhost".to_owned()]).unwrap();
    std::fs::write(
        &file,
        format!(
            "\u{feff}{}{}",
            own.cert.pem(),
            own.signing_key.serialize_pem()
        )
        .replace('\n', "\r\n"),
    )
    .unwrap();
    let mut roots = rustls::RootCertStore::empty();
    roots.add(own.cert.der().clone()).unwrap();
    let config = std::sync::Arc::new(
        rustls::ClientConfig::builder()
            .with_root_certificates(roots)
            .with_no_client_auth(),
    );
    let shake_hands = || {
        let mut client =
            rustls::ClientConnection::new(config.clone(), "localhost".try_into().unwrap()).unwrap();
        let mut stream = std::net::TcpStream::connect(("127.0.0.1", port)).unwrap();
        stream.set_read_timeout(Some(TIMEOUT)).unwrap();
        client.complete_io(&mut stream)
    };
    hivemind_test_support::wait::until(|| format!("{:?}", shake_hands()), || shake_hands().ok());
    voter.poll(&["status"], |status| !has_problem(status));
    std::fs::write(&ca_file, voter.hivemind(&["ca"]).success()).unwrap();
    voter
        .hivemind(&[
            "members",
            "--endpoint",
            &format!("https://localhost:{port}"),
            "--node",
            "eu1",
            "--ca-file",
            &ca_file,
        ])
        .success();
}
