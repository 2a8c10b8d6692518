//! Checks that an upgrade causes neither a difference between the replicas of the voters, nor a
//! false alarm.

use std::fs;

use anyhow::{Result, ensure};
use hivemind_test_support::daemon_host::Host;
use hivemind_test_support::time_limit::TimedCommand as _;
use serde_json::Value;

use super::{REGION, wait_until};

/// The arguments of `region verify` for each group of the cluster.
const GROUPS: [&str; 3] = ["--control-plane", "global", REGION];
/// Parts of the problems about a difference, and about a panic in the comparison.
const ALARMS: [&str; 2] = ["differ", "no longer compares"];

/// Checks that `region verify` finds the replicas of all groups equal, and that no voter has
/// reported anything else.
pub(crate) fn verify(voters: &[Host]) -> Result<()> {
    for group in GROUPS {
        let verdict = complete_verdict(&voters[0], group)?;
        let agreeing = verdict["agreeing"].as_array().map_or(0, Vec::len);
        ensure!(
            verdict["result"] == "equal" && agreeing == voters.len(),
            "region verify {group}: {verdict}"
        );
    }
    voters.iter().try_for_each(check_for_alarms)
}

/// Retries the command only while a voter does not take part. Waiting for equal replicas would hide
/// a difference that is repaired.
fn complete_verdict(voter: &Host, group: &str) -> Result<Value> {
    let mut verdict = Value::Null;
    wait_until("all voters have compared their copies", || {
        let output = voter
            .hivemind_command()
            .args(["region", "verify", group, "--json"])
            .timed_output()?;
        verdict = serde_json::from_slice(&output.stdout).unwrap_or_default();
        ensure!(
            verdict["result"].is_string(),
            "region verify {group}: {}",
            String::from_utf8_lossy(&output.stderr)
        );
        Ok(verdict["result"] != "incomplete")
    })?;
    Ok(verdict)
}

/// Checks that a host has reported no difference. Call it before each restart, which empties the
/// log.
pub(crate) fn check_for_alarms(host: &Host) -> Result<()> {
    for problem in host.log().lines().filter(|line| line.contains("problem: ")) {
        ensure!(
            !ALARMS.iter().any(|alarm| problem.contains(alarm)),
            "a host has reported a difference: {problem}"
        );
    }
    let set_aside = fs::read_dir(host.path("data/set-aside")).map_or(0, Iterator::count);
    ensure!(
        set_aside == 0,
        "a host has set a copy aside: {}",
        host.log()
    );
    Ok(())
}
