//! The settings file: errors, reloads and the packaged example.

use std::os::unix::fs::MetadataExt as _;
use std::path::Path;

use hivemind_daemon::settings_file::{NodeSettings, settings_template};
use hivemind_test_support::blocking_http::get;
use hivemind_test_support::host::{Host, free_port};
use hivemind_test_support::wait;
use rustix::process::Signal;

#[test]
fn errors_in_the_settings_file_have_status_2_and_a_line_number() {
    let host = Host::new();
    let missing = host.run_daemon();
    assert!(
        missing.status == 2 && missing.stderr.contains("`hivemind init`"),
        "{missing:?}"
    );
    host.write_settings("name = \"eu1\"\nlisten = \"127.0.0.1\"\nseds = []\n");
    let invalid = host.run_daemon();
    assert!(
        invalid.status == 2
            && invalid.stderr.contains("node.toml:3: seds: ")
            && invalid.stderr.contains("`seeds`"),
        "{invalid:?}"
    );
}

#[test]
fn the_rate_limit_of_the_http_api_is_a_setting() {
    let host = Host::new();
    let at = format!("127.0.0.1:{}", free_port());
    host.init_with_http(&at).success();
    host.edit_settings("[http]\n", "[http]\nmax_rate = 1\n");
    let _daemon = host.start_daemon();
    // The default allows all of them.
    let responses: Vec<String> = (0..100)
        .map(|_| get(at.parse().unwrap(), "/api/v1/status").unwrap())
        .collect();
    assert!(
        responses
            .iter()
            .any(|response| response.starts_with("HTTP/1.1 429 ")),
        "{responses:?}"
    );
}

#[test]
fn an_invalid_settings_file_does_not_prevent_requests_to_the_running_daemon() {
    let (voter, daemon) = Host::first_voter();
    let settings = voter.read_settings();
    voter.write_settings(&format!("seds = []\n{settings}"));
    let output = voter.hivemind(&["members"]);
    assert!(
        output.status == 0 && output.stderr.matches("`seeds`").count() == 1,
        "{output:?}"
    );
    assert_eq!(voter.hivemind(&["doctor"]).status, 1);
    drop(daemon);
    assert_eq!(voter.hivemind(&["members"]).status, 3);
    std::fs::remove_file(voter.path("node.toml")).unwrap();
    assert_eq!(voter.hivemind(&["members"]).status, 2);
}

#[test]
fn a_reload_applies_the_log_level_and_names_the_settings_that_need_a_restart() {
    let (voter, mut daemon) = Host::first_voter();
    voter.edit_settings("voter = true", "voter = false");
    voter.edit_settings("# seeds = []", "seeds = [\"127.0.0.1\"]");
    voter.edit_settings("# level = \"info\"", "level = \"warn\"");
    daemon.signal(Signal::HUP);
    voter.wait_for_notification("RELOADING=1");
    voter.wait_for_notification("READY=1");
    assert!(
        daemon
            .wait_for_log("WARN hivemind_daemon::settings_reload")
            .ends_with(": voter, seeds")
    );
    voter.write_settings("nonsense");
    daemon.signal(Signal::HUP);
    voter.wait_for_notification("RELOADING=1");
    voter.wait_for_notification("READY=1");
    let log = daemon.stop();
    assert!(
        log.contains("node.toml:1: ") && !log.contains(" INFO "),
        "an invalid file changes nothing: {log}"
    );
}

#[test]
fn a_reload_cannot_rename_the_node() {
    let (voter, mut daemon) = Host::first_voter();
    let settings = voter.read_settings();
    voter.edit_settings("name = \"eu1\"", "name = \"eu9\"");
    voter.edit_settings("# level = \"info\"", "level = \"error\"");
    daemon.signal(Signal::HUP);
    voter.wait_for_notification("READY=1");
    let line = daemon.wait_for_log("node.toml:3: name: ");
    assert!(
        line.contains("eu9") && line.contains("`name = \"eu1\"`"),
        "{line}"
    );
    let is_problem = || {
        voter
            .hivemind(&["problems"])
            .success()
            .contains("the daemon would not start again: ")
    };
    wait::until(
        || "the problem is missing".to_owned(),
        || is_problem().then_some(()),
    );
    voter.write_settings(&settings);
    daemon.signal(Signal::HUP);
    voter.wait_for_notification("READY=1");
    // The level of the refused file would hide this line.
    daemon.wait_for_log("INFO hivemind_daemon::settings_reload");
    wait::until(
        || "the problem stays".to_owned(),
        || (!is_problem()).then_some(()),
    );
    daemon.stop();
}

#[test]
fn the_packaged_example_is_up_to_date_and_valid() {
    let path = Path::new(env!("CARGO_MANIFEST_DIR")).join("packaging/node.toml");
    let values = [
        ("name", "\"eu1\"".to_owned()),
        ("addresses", "[\"192.0.2.1:6550\"]".to_owned()),
    ];
    let expected = settings_template(&values);
    assert!(NodeSettings::parse(&expected).is_ok());
    if std::env::var_os("REWRITE").is_some() {
        std::fs::write(&path, &expected).unwrap();
    }
    let example = std::fs::read_to_string(&path).unwrap();
    assert!(
        example == expected,
        "hivemind-node/packaging/node.toml is out of date: run this test with REWRITE=1"
    );
}

#[test]
fn other_users_cannot_read_a_new_settings_file_with_a_password() {
    let mode_with = |proxy: &str| {
        let host = Host::new();
        host.init_with(&["--set", &format!("http.web_hook_proxy={proxy}")])
            .success();
        assert!(host.read_settings().contains(proxy));
        std::fs::metadata(host.path("node.toml")).unwrap().mode() & 0o777
    };
    assert_eq!(mode_with("http://user:secret@127.0.0.1:3128"), 0o600);
    // The umask decides about a file without one.
    let folder = tempfile::tempdir().unwrap();
    let usual = std::fs::File::create(folder.path().join("file")).unwrap();
    assert_eq!(
        mode_with("http://127.0.0.1:3128"),
        usual.metadata().unwrap().mode() & 0o777
    );
}
