//! A cluster of three real daemons on loopback.

use std::time::{Duration, Instant};

use anyhow::{Context, Result, bail};
use hivemind_test_support::daemon_host::{Host, Programs};

/// Starts three hosts, and waits until all are voters.
///
/// # Errors
/// A command has failed.
pub fn start_voters(programs: &Programs) -> Result<Vec<Host>> {
    let mut hosts = vec![Host::first(programs, "v1")?];
    hosts[0].start();
    hosts[0].wait_until_ready();
    let token = hosts[0].run_cli(&["token", "create", "--voter", "--uses", "2"])?;
    for name in (2..=3).map(|number| format!("v{number}")) {
        let mut host = Host::join(programs, &name, &token, true)?;
        host.start();
        host.wait_until_ready();
        hosts.push(host);
    }
    let start = Instant::now();
    while start.elapsed() < Duration::from_secs(60) {
        let answer: serde_json::Value =
            serde_json::from_str(&hosts[0].run_cli(&["voters", "--json"])?)?;
        let voters = answer["voters"]
            .as_array()
            .context("no voters in the answer")?;
        if voters
            .iter()
            .filter(|voter| voter["voting_status"] == "voter")
            .count()
            == 3
        {
            // The voters of the region follow within a second.
            std::thread::sleep(Duration::from_secs(2));
            return Ok(hosts);
        }
        std::thread::sleep(Duration::from_millis(20));
    }
    bail!("timed out after a minute, waiting until three hosts vote")
}
