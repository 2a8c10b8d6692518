//! `hivemind doctor`.

use std::net::UdpSocket;
use std::os::unix::fs::PermissionsExt as _;

use hivemind_test_support::command_output::CommandOutput;
use hivemind_test_support::host::Host;
use serde_json::Value;

use hivemind_api::model::Status;

/// The results of all checks, as pairs of check and status.
fn check_results(output: &CommandOutput) -> Vec<(String, String)> {
    let report: Value =
        serde_json::from_str(&output.stdout).unwrap_or_else(|error| panic!("{error}: {output:?}"));
    let text = |result: &Value, field: &str| result[field].as_str().unwrap().to_owned();
    report["checks"]
        .as_array()
        .unwrap()
        .iter()
        .map(|result| (text(result, "check"), text(result, "status")))
        .collect()
}

/// The status of a check. Empty if it was not run.
fn status_of<'a>(results: &'a [(String, String)], check: &str) -> &'a str {
    results
        .iter()
        .find(|(name, _)| name == check)
        .map_or("", |(_, status)| status)
}

#[test]
fn a_healthy_host_passes_with_a_running_and_with_a_stopped_daemon() {
    let (host, daemon) = Host::first_voter();
    host.poll(&["status"], |status: &Status| {
        status.leader_last_contact_ms.is_some()
    });
    let running = host.hivemind(&["doctor", "--json"]);
    let results = check_results(&running);
    assert_eq!(running.status, 0, "{running:?}");
    for check in [
        "settings",
        "data",
        "identity",
        "key",
        "certificate",
        "clock",
        "peers",
        "socket",
        "daemon",
        "members",
    ] {
        assert_eq!(status_of(&results, check), "ok", "{check}: {running:?}");
    }
    assert!(!status_of(&results, "disk").is_empty() && !status_of(&results, "space").is_empty());
    let text = host.hivemind(&["doctor"]).success();
    assert!(
        text.starts_with("ok    settings     ")
            && text.lines().all(|line| !line.starts_with("FAIL")),
        "{text}"
    );

    daemon.stop();
    let stopped = host.hivemind(&["doctor", "--json"]);
    let results = check_results(&stopped);
    let statuses = ["peers", "socket", "daemon"].map(|check| status_of(&results, check));
    assert_eq!(
        (stopped.status, statuses),
        (0, ["ok", "warn", ""]),
        "{stopped:?}"
    );
}

#[test]
fn broken_settings_data_and_certificates_fail() {
    let new_host = Host::new();
    let output = new_host.hivemind(&["doctor", "--json"]);
    assert_eq!(
        (output.status, check_results(&output)),
        (1, vec![("settings".to_owned(), "fail".to_owned())]),
        "{output:?}"
    );

    let host = Host::new();
    host.init().success();
    let data_dir = host.path("data");
    let check = |check: &str| {
        let output = host.hivemind(&["doctor", "--json"]);
        assert_eq!(output.status, 1, "{output:?}");
        status_of(&check_results(&output), check).to_owned()
    };
    let settings = host.read_settings();
    host.edit_settings("name = \"eu1\"", "name = \"eu9\"");
    assert_eq!(check("identity"), "fail", "the data belongs to eu1");
    host.write_settings(&settings);
    std::fs::set_permissions(&data_dir, std::fs::Permissions::from_mode(0o755)).unwrap();
    std::fs::write(data_dir.join("certificate.pem"), "nonsense").unwrap();
    assert_eq!(
        (check("data").as_str(), check("certificate").as_str()),
        ("warn", "fail")
    );
    std::fs::write(data_dir.join("format"), "hivemind data folder, format 99\n").unwrap();
    assert_eq!(check("data"), "fail", "a newer format");
    std::fs::remove_dir_all(&data_dir).unwrap();
    assert_eq!(check("data"), "fail", "no data folder");
}

#[test]
fn a_port_that_another_program_uses_fails() {
    let host = Host::new();
    host.init().success();
    let settings = host.read_settings();
    let listen = settings
        .lines()
        .find_map(|line| line.strip_prefix("listen = "))
        .unwrap()
        .trim_matches('"');
    let _other_program = UdpSocket::bind(listen).unwrap();
    let output = host.hivemind(&["doctor", "--json"]);
    assert_eq!(
        (output.status, status_of(&check_results(&output), "peers")),
        (1, "fail"),
        "{output:?}"
    );
}

#[test]
fn addresses_where_everybody_can_write_are_reported() {
    let host = Host::new();
    host.init().success();
    let mut settings = host.read_settings();
    for setting in [
        "plaintext = [\"127.0.0.2\"]",
        "plaintext_anonymous = \"write\"",
    ] {
        settings = settings.replacen("[http]\n", &format!("[http]\n{setting}\n"), 1);
    }
    host.write_settings(&settings);
    let text = host.hivemind(&["doctor"]).stdout;
    let warning = text
        .lines()
        .find(|line| line.starts_with("warn") && line.contains("127.0.0.2"))
        .unwrap_or_else(|| panic!("{text}"));
    assert!(
        warning.contains("change its records and the registry")
            && warning.contains("http.plaintext"),
        "{warning}"
    );
    host.write_settings(&settings.replace("\"write\"", "\"none\""));
    assert!(!host.hivemind(&["doctor"]).report().contains("everybody"));
}

#[test]
fn an_evicted_host_notices_it_although_no_seed_answers() {
    let (voter, _daemon) = Host::first_voter();
    let web = Host::new();
    web.join(&[&voter.create_token(&[])], "web1").success();
    web.start_daemon().stop();
    let settings = web.read_settings();
    let seeds = settings
        .lines()
        .find(|line| line.starts_with("seeds = "))
        .unwrap();
    web.edit_settings(seeds, "seeds = [\"127.0.0.1:1\"]");
    let membership = || {
        status_of(
            &check_results(&web.hivemind(&["doctor", "--json"])),
            "membership",
        )
        .to_owned()
    };
    assert_eq!(membership(), "ok", "a known member answers");
    voter.hivemind(&["evict", "web1", "--yes"]).success();
    assert_eq!(membership(), "fail");
}

#[test]
fn unused_service_files_are_reported_with_advice_that_publishes_them() {
    let host = Host::new();
    std::fs::create_dir_all(host.path("hosts.d")).unwrap();
    let service = "[[service]]\nname = 'shop'\nport = 80";
    std::fs::write(host.path("hosts.d/shop.toml"), service).unwrap();
    let init = host.init().stderr;
    let advice = init
        .lines()
        .find(|line| line.contains("are unused"))
        .unwrap();
    let daemon = host.start_daemon();
    host.poll(&["problems"], |list: &Value| {
        list.to_string().contains("unused-host-files")
    });
    assert_eq!(
        host.hivemind(&["doctor"])
            .success()
            .matches("are unused")
            .count(),
        1
    );

    daemon.stop();
    let quoted: Vec<&str> = advice.split('`').skip(1).step_by(2).collect();
    host.write_settings(&(host.read_settings() + &quoted.join("\n")));
    let _daemon = host.start_daemon();
    host.poll(&["services"], |list: &Value| {
        list.to_string().contains("shop")
    });
    assert!(!host.hivemind(&["doctor"]).stdout.contains("are unused"));
}
