//! The frozen material of a release, and a machine on which today's binaries use it.

use std::path::{Path, PathBuf};
use std::process::Command;
use std::time::{Duration, SystemTime};

use hivemind_test_support::command_output::CommandOutput;
use hivemind_test_support::network::{Namespaces, VirtualNetwork};
use hivemind_test_support::process::Process;
use hivemind_test_support::releases;
use hivemind_test_support::time_limit::TimedCommand as _;
use hivemind_test_support::wait::until;
use serde_json::Value;
use tempfile::TempDir;

/// The directory `tests` of the workspace.
pub(crate) fn tests_folder() -> PathBuf {
    Path::new(env!("CARGO_MANIFEST_DIR")).join("../tests")
}

/// A release, by its commit. `COMMIT/FOLDER` names a further cluster of it.
#[derive(Clone, Copy)]
pub(crate) struct Release(pub(crate) &'static str);

impl Release {
    pub(crate) fn path(self, name: &str) -> PathBuf {
        tests_folder().join("released").join(self.0).join(name)
    }

    pub(crate) fn read(self, name: &str) -> String {
        releases::read(self.0, name)
    }

    /// A machine with `cluster.tar.xz` in `/run`. Its clock shows the time at which the archive was
    /// created, plus `later`.
    #[expect(
        clippy::disallowed_methods,
        reason = "libfaketime takes the difference to the real clock"
    )]
    pub(crate) fn unpack(self, later: Duration) -> Machine {
        let now = SystemTime::now()
            .duration_since(SystemTime::UNIX_EPOCH)
            .unwrap()
            .as_secs();
        let then = self.read("time").trim().parse::<u64>().unwrap() + later.as_secs();
        let network = VirtualNetwork::new();
        let folder = tempfile::tempdir().unwrap();
        let namespaces = network.add_host(1).with_own_mounts();
        let shown = folder.path().display();
        let archive = self.path("cluster.tar.xz");
        namespaces.sh(&format!(
            "tar -xf '{}' -C '{shown}'; mount --bind '{shown}' /run",
            archive.display()
        ));
        let clock = format!("{:+}", i128::from(then) - i128::from(now));
        let machine = Machine {
            daemons: Vec::new(),
            namespaces,
            _network: network,
            folder,
            clock,
        };
        let shown: u64 = machine
            .run("LD_PRELOAD=$CLOCK_LIBRARY date +%s")
            .success()
            .trim()
            .parse()
            .unwrap();
        assert!(
            shown.abs_diff(then) < 3600,
            "libfaketime is missing: install it"
        );
        machine
    }
}

/// Namespaces in which all hosts of an archive run, on loopback addresses.
pub(crate) struct Machine {
    daemons: Vec<Process>,
    namespaces: Namespaces,
    _network: VirtualNetwork,
    folder: TempDir,
    /// The setting of libfaketime.
    clock: String,
}

impl Machine {
    /// The path by which the test reaches a file in `/run`.
    pub(crate) fn path(&self, name: &str) -> PathBuf {
        self.folder.path().join(name)
    }

    fn shell(&self, script: &str) -> Command {
        let programs = Path::new(env!("CARGO_BIN_EXE_hivemind")).parent().unwrap();
        let path = format!(
            "/run/bin:{}:/usr/sbin:/usr/bin:/sbin:/bin",
            programs.display()
        );
        let mut command = self.namespaces.command("bash");
        command
            .args(["-eo", "pipefail", "-c", &format!("cd /run; {script}")])
            .env_clear()
            .env("PATH", path);
        command
            .env("CLOCK_LIBRARY", "/usr/$LIB/faketime/libfaketimeMT.so.1")
            .env("FAKETIME", &self.clock);
        command
            .env("FAKETIME_DONT_FAKE_MONOTONIC", "1")
            .env("HIVEMIND_SIGNING_KEY_FILE", "/run/signing-key");
        command
    }

    /// Runs a shell script. It finds today's binaries, and the scripts in the archive.
    pub(crate) fn run(&self, script: &str) -> CommandOutput {
        CommandOutput::new(&self.shell(script).timed_output().unwrap())
    }

    pub(crate) fn start(&mut self, host: &str) {
        self.daemons.push(Process::with_log(
            &mut self.shell(&format!("exec daemon {host}")),
            self.path(&format!("{host}.log")),
        ));
    }

    /// Retries a script until it succeeds with this output.
    pub(crate) fn poll(&self, script: &str, expected: &Value) {
        until(
            || self.describe(script, &self.run(script), expected),
            || is_expected(&self.run(script), expected).then_some(()),
        );
    }

    /// Performs the steps of a scenario, and compares each output with that of the release.
    pub(crate) fn perform(&mut self, scenario: &str) {
        assert!(!scenario.is_empty());
        for line in scenario.lines() {
            let step: Value = serde_json::from_str(&with_upgrade_steps(line)).unwrap();
            match (
                step["start"].as_str(),
                step["poll"].as_str(),
                step["run"].as_str(),
            ) {
                (Some(host), None, None) => self.start(host),
                (None, Some(script), None) => self.poll(script, &step["output"]),
                (None, None, Some(script)) => {
                    let output = self.run(script);
                    assert!(
                        is_expected(&output, &step["output"]),
                        "{}",
                        self.describe(script, &output, &step["output"])
                    );
                }
                _ => panic!("unknown step: {line}"),
            }
        }
    }

    fn describe(&self, script: &str, output: &CommandOutput, expected: &Value) -> String {
        let logs = self.run("grep -v took_ms= *.log | tail -n 30").stdout;
        format!(
            "{script}\nreleased: {expected}\ntoday: {}\n{}(status {})\n{logs}",
            output.stdout, output.stderr, output.status
        )
    }
}

/// Changes the commands of a scenario as the changelog tells the authors of scripts to.
fn with_upgrade_steps(step: &str) -> String {
    step.replace(" evict ", " evict --yes ")
}

fn is_expected(output: &CommandOutput, expected: &Value) -> bool {
    let found =
        serde_json::from_str(&output.stdout).unwrap_or_else(|_| Value::from(&*output.stdout));
    output.status == 0 && includes(&found, expected)
}

/// Whether two values are equal, except that objects in `found` may have more fields.
fn includes(found: &Value, expected: &Value) -> bool {
    match (found, expected) {
        (Value::Object(found), Value::Object(expected)) => {
            expected.iter().all(|(name, expected)| {
                found
                    .get(name)
                    .is_some_and(|found| includes(found, expected))
            })
        }
        (Value::Array(found), Value::Array(expected)) => {
            found.len() == expected.len()
                && found
                    .iter()
                    .zip(expected)
                    .all(|(found, expected)| includes(found, expected))
        }
        _ => found == expected,
    }
}

#[test]
fn an_answer_may_have_new_fields_but_no_other_difference() {
    let expected = serde_json::json!({"keys": [{"name": "a"}]});
    let is_accepted = |text: &str| includes(&serde_json::from_str(text).unwrap(), &expected);
    assert!(is_accepted(
        r#"{"keys": [{"name": "a", "new": 1}], "more": true}"#
    ));
    for other in [
        r#"{"keys": []}"#,
        r#"{"keys": [{"name": "a"}, {"name": "a"}]}"#,
        r#"{"keys": [{"name": "b"}]}"#,
        r#"{"keys": [{}]}"#,
    ] {
        assert!(!is_accepted(other), "{other}");
    }
}
