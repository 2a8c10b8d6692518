//! The HTTP libraries of other languages, and TLS servers of OpenSSL.

use std::fs;
use std::path::Path;
use std::process::{Command, Stdio};

use hivemind_api::model::{ServiceStatus, Services};
use hivemind_test_support::command_output::CommandOutput;
use hivemind_test_support::host::{Host, free_port};
use hivemind_test_support::process::Process;
use hivemind_test_support::time_limit::TimedCommand as _;

/// Each program sends the requests in its arguments (method, path, size of the body, header) with
/// one client, and prints each status.
#[test]
fn refusals_during_an_upload_and_conditions_reach_each_library() {
    let host = Host::new();
    let at = format!("127.0.0.1:{}", free_port());
    host.init_with_http(&at).success();
    host.edit_settings("# anonymous = \"read\"", "anonymous = \"write\"");
    let _daemon = host.start_daemon();
    let revision = host
        .hivemind(&["kv", "put", "a", "1", "--json"])
        .json::<serde_json::Value>()["revision"]
        .clone();
    let requests = [
        ("PUT b 600000 X-None:1".to_owned(), 413),
        ("PUT b 10 X-None:1".to_owned(), 200),
        ("PUT b 20000000 X-None:1".to_owned(), 413),
        ("PUT b 500000 Authorization:Bearer".to_owned(), 401),
        ("PUT b 500000 If-None-Match:*".to_owned(), 412),
        (format!("GET a 0 If-None-Match:\"900\",\"{revision}\""), 304),
        (format!("GET a 0 If-Match:\"900\",\"{revision}\""), 200),
        ("GET a 0 If-Match:\"900\"".to_owned(), 412),
    ];
    let requests = requests.iter().cycle().take(5 * requests.len());
    let root = Path::new(env!("CARGO_MANIFEST_DIR")).join("..");
    // Schemathesis comes with the library requests.
    let python = root
        .join("target/schemathesis-4.32.5/bin/python")
        .display()
        .to_string();
    for program in [
        &[&python, "client.py", "urllib"][..],
        &[&python, "client.py", "requests"],
        &["go", "run", "client.go"],
        &["node", "client.mjs"],
        &["java", "Client.java"],
    ] {
        let mut command = Command::new(program[0]);
        command
            .args(&program[1..])
            .args(requests.clone().map(|(request, _)| request))
            .current_dir(root.join("tests/system/clients/http_libraries"));
        command
            .env("KEYS", format!("http://{at}/api/v1/kv/"))
            .env("no_proxy", "127.0.0.1");
        let output = command
            .env("GOCACHE", root.join("target/go-cache"))
            .env("CGO_ENABLED", "0")
            .timed_output()
            .expect("./test full installs it");
        let expected: String = requests
            .clone()
            .map(|(_, status)| format!("{status}\n"))
            .collect();
        assert_eq!(
            CommandOutput::new(&output).success(),
            expected,
            "{program:?}"
        );
    }
}

#[test]
fn a_check_without_verification_accepts_any_certificate_and_one_with_it_says_why_not() {
    let host = Host::new();
    host.init_with(&["--roles", "host,observer"]).success();
    let mut servers = Vec::new();
    for (name, key) in [
        ("rsa", "rsa:2048"),
        ("p521", "ec -pkeyopt ec_paramgen_curve:P-521"),
    ] {
        // Without extensions, OpenSSL before 3.2 makes a certificate of version 1.
        let create = format!(
            "openssl req -new -newkey {key} -nodes -keyout {name}.key -subj /CN=db1 -out request; openssl x509 -req -in request -signkey {name}.key -out {name}.pem"
        );
        CommandOutput::new(
            &Command::new("sh")
                .args(["-ec", &create])
                .current_dir(host.path(""))
                .timed_output()
                .unwrap(),
        )
        .success();
        let port = free_port();
        let mut server = Command::new("openssl");
        server.args(
            format!(
                "s_server -quiet -www -accept 127.0.0.1:{port} -cert {name}.pem -key {name}.key"
            )
            .split(' '),
        );
        servers.push(Process::spawn(
            server
                .current_dir(host.path(""))
                .stdin(Stdio::null())
                .stderr(Stdio::null()),
        ));
        let service = |verifies| {
            format!(
                "[[service]]\nname = \"{name}-{verifies}\"\nport = 1\ncheck = \"https://127.0.0.1:{port}/\"\ncheck_verify = {verifies}\ncheck_interval = 1\n"
            )
        };
        fs::write(
            host.path(&format!("hosts.d/{name}.toml")),
            service(false) + &service(true),
        )
        .unwrap();
    }
    let _daemon = host.start_daemon();
    let is_expected = |found: &Services| {
        found.services.len() == 4
            && found
                .services
                .iter()
                .all(|one| (one.status == ServiceStatus::Passing) == one.name.ends_with("false"))
    };
    host.poll(&["services"], is_expected);
    host.poll(&["services"], |found: &Services| {
        format!("{found:?}").contains("the certificate of the server is not accepted")
    });
}
