//! The CLI `hivemind` finds a lite of the same user, and lite is the CLI and the daemon under
//! their names.

use std::fs::{self, Permissions};
use std::os::unix::fs::{MetadataExt as _, PermissionsExt as _};
use std::os::unix::process::CommandExt as _;
use std::path::Path;
use std::process::{Command, Stdio};

use hivemind_test_support::command_output::CommandOutput;
use hivemind_test_support::lite::{Hosts, Lite, binary};
use hivemind_test_support::paths::program;
use hivemind_test_support::time_limit::TimedCommand as _;
use tempfile::TempDir;

fn private_folder() -> TempDir {
    tempfile::Builder::new()
        .permissions(Permissions::from_mode(0o700))
        .tempdir()
        .unwrap()
}

fn start(hosts: &Hosts, runtime: &Path) -> Lite {
    let mut command = binary();
    command
        .args([
            "--hosts",
            hosts.dir(),
            "--voters",
            "1",
            "--dns",
            "0",
            "--http-listen",
            "127.0.0.1:0",
        ])
        .env("XDG_RUNTIME_DIR", runtime);
    Lite::spawn(command)
}

#[test]
fn the_tool_finds_a_lite_and_only_its_key_runs_commands() {
    let hosts = Hosts::new(&[("web1.toml", "addresses = ['10.0.0.11']")]);
    let runtime = private_folder();
    let mut lite = start(&hosts, runtime.path());
    let tool = |arguments: &[&str]| {
        let mut command = Command::new(program("hivemind"));
        command
            .args(arguments)
            .env_clear()
            .env("XDG_RUNTIME_DIR", runtime.path())
            .env("HOME", runtime.path())
            .stdin(Stdio::null());
        CommandOutput::new(&command.timed_output().unwrap())
    };
    let folder = fs::read_dir(runtime.path().join("hivemind"))
        .unwrap()
        .next()
        .unwrap()
        .unwrap()
        .path();
    assert_eq!(
        [&folder, &folder.join("signing-key")].map(|path| path.metadata().unwrap().mode() & 0o777),
        [0o700, 0o600]
    );
    let found = tool(&["run", "--on", "web1", "--", "echo", "hello"]);
    assert!(
        found
            .stderr
            .contains(&format!("your hivemind-lite, process {}", lite.pid())),
        "{found:?}"
    );
    assert!(found.success().contains("hello"));
    assert!(tool(&["doctor"]).stderr.contains("your hivemind-lite"));
    lite.type_and_expect("help kv", "rollback");

    let endpoint = format!("http://{}", lite.http());
    let marker = hosts.path("marker");
    tool(&["signing-key"]).success();
    let anonymous = tool(&[
        "run",
        "--endpoint",
        &endpoint,
        "--on",
        "web1",
        "--",
        "touch",
        marker.to_str().unwrap(),
    ]);
    assert!(anonymous.status != 0 && !marker.exists(), "{anonymous:?}");

    lite.type_and_expect("kill voter1", "killed");
    assert!(tool(&["status"]).stderr.contains("type `start voter1`"));
    lite.type_and_expect("start voter1", "started");
    tool(&["kv", "set", "a", "b"]).success();
    lite.quit();
    assert!(!folder.exists());
}

#[test]
fn a_folder_that_others_can_open_is_not_used() {
    let hosts = Hosts::new(&[]);
    let runtime = private_folder();
    let shared = runtime.path().join("hivemind");
    fs::create_dir(&shared).unwrap();
    fs::set_permissions(&shared, Permissions::from_mode(0o777)).unwrap();
    let mut lite = start(&hosts, runtime.path());
    lite.expect_message("other users can open it");
    lite.type_and_expect_error("kv list", "--endpoint http://127.0.0.1:");
    assert_eq!(fs::read_dir(shared).unwrap().count(), 0);
    lite.quit();
}

#[test]
fn the_name_of_the_program_selects_what_it_is() {
    for name in ["hivemind", "hivemind-node", "hivemind-lite"] {
        let version = CommandOutput::new(
            &binary()
                .arg0(format!("/usr/bin/{name}"))
                .arg("--version")
                .timed_output()
                .unwrap(),
        )
        .success();
        assert!(
            version.starts_with(&format!("{name} {} (", env!("CARGO_PKG_VERSION"))),
            "{version}"
        );
    }
}
