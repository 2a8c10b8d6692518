//! Tests the HTTP API of `hivemind-lite` with schemathesis, which generates requests from
//! `/openapi.json`.

use std::net::SocketAddr;
use std::path::{Path, PathBuf};
use std::process::{Command, Stdio};

use hivemind_api::model::{Status, Voters, VotingStatus};
use hivemind_test_support::blocking_http::{json, until};
use hivemind_test_support::lite::{Lite, examples, text};
use hivemind_test_support::time_limit::TimedCommand as _;

/// The version that `./test full` installs.
const VERSION: &str = "4.32.5";
/// Any value works. It is fixed so that each run sends the same requests.
const SEED: &str = "1";

fn schemathesis() -> Command {
    let venv: PathBuf =
        Path::new(env!("CARGO_MANIFEST_DIR")).join(format!("../target/schemathesis-{VERSION}"));
    let program = venv.join("bin/schemathesis");
    assert!(
        program.exists(),
        "{} is missing; run ./test full once to install it",
        program.display()
    );
    let mut command = Command::new(program);
    command.stdin(Stdio::null()).env("NO_COLOR", "1");
    command
}

/// `Coverage` sends the limits of each parameter to each route. The phases with random requests run
/// only in `./test long`.
fn phases() -> &'static [&'static str] {
    if std::env::var_os("LONG_TESTS").is_some() {
        &["Coverage", "Fuzzing", "Stateful"]
    } else {
        &["Coverage"]
    }
}

fn position(at: SocketAddr) -> String {
    json::<Status>(at, "/api/v1/status?consistency=linearizable")
        .unwrap()
        .position
        .unwrap()
}

#[test]
fn the_api_matches_its_description_and_dry_runs_change_nothing() {
    let lite = Lite::start(&["--hosts", examples().to_str().unwrap(), "--dns", "1"]);
    let at = lite.http();
    // After this, the cluster does not change by itself.
    until(at, "/api/v1/voters", |voters: &Voters| {
        voters
            .voters
            .iter()
            .filter(|voter| voter.voting_status == VotingStatus::Voter)
            .count()
            == 3
    });
    let before = position(at);

    let config =
        Path::new(env!("CARGO_MANIFEST_DIR")).join("../tests/system/lite/schemathesis.toml");
    let folder = tempfile::tempdir().unwrap();
    let mut command = schemathesis();
    command
        .current_dir(folder.path())
        .arg("--config-file")
        .arg(config);
    command.args([
        "run",
        &format!("http://{at}/openapi.json"),
        "--seed",
        SEED,
        "--rate-limit",
        "180/s",
    ]);
    command.args([
        "--phases",
        &format!("examples,{}", phases().join(",").to_lowercase()),
    ]);
    let run = command.timed_output().unwrap();
    let report = text(&run.stdout);
    assert!(run.status.success(), "{report}\n{}", text(&run.stderr));
    for phase in phases() {
        assert!(
            report.contains(&format!("✅ {phase}")),
            "{phase} did not run:\n{report}"
        );
    }
    assert_eq!(position(at), before, "dry runs must not change the cluster");
    lite.quit();
}
