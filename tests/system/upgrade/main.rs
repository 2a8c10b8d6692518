//! Upgrades a cluster of the last release under load, downgrades it, upgrades it again, and enables
//! the features. Only `./test long upgrade` runs these tests.
//!
//! `benches/build-released` builds the old binaries from git, unless `HIVEMIND_OLD_PROGRAMS` names
//! a directory with them. For each step, a test prints the failed requests and the longest pause of
//! writes, linearizable reads and DNS queries. It fails if an acknowledged write is missing, or if
//! the old binaries accept anything after new features are enabled.
//!
//! The old binaries also write a large region and a backup of it. Both must stay complete, although
//! voters are killed.
//!
//! A cluster that holds all features is upgraded with a full stop, like one of an older release.
//! There the kills hit the gate, and the conversion of the region to files.
//!
//! No host may ever report that replicas differ, and `region verify` must find them equal at the
//! end.
#![allow(
    clippy::disallowed_methods,
    reason = "the clients are threads that pace their requests, and measure pauses in real time"
)]

mod equal_copies;
mod large_region;
mod load;

use std::path::PathBuf;
use std::process::{Command, Stdio};
use std::time::{Duration, Instant};

use anyhow::{Context, Result, anyhow, ensure};
use hivemind_core::wire::feature::V0_2_0;
use hivemind_test_support::daemon_host::{Host, Programs, free_address};
use hivemind_test_support::paths::workspace;
use hivemind_test_support::releases;
use hivemind_test_support::time_limit::TimedCommand as _;
use serde_json::Value;

use large_region::{Content, Moment, is_in_files, kill_at};
use load::{Load, Server};

/// The hosts, in the order of an upgrade. The first one is a non-voter; the others vote, take part
/// in the region, and answer DNS queries.
const NAMES: [&str; 4] = ["web1", "eu3", "eu2", "eu1"];
/// The index of the host that creates the cluster.
const FIRST: usize = 3;
/// The region that the cluster has besides `global`.
const REGION: &str = "eu";
/// What all released binaries say about a cluster with a feature that they do not know.
const LACKS_FEATURES: &str = "does not support the enabled features";
/// Time limit for every wait.
const TIMEOUT: Duration = Duration::from_secs(120);

/// Which features the cluster has before the upgrade.
#[derive(Clone, Copy, PartialEq, Eq)]
enum Features {
    AllEnabled,
    /// All are held, so the cluster has the rules and formats of the first release.
    Held,
}

#[test]
fn a_cluster_is_upgraded_goes_back_and_loses_no_write() -> Result<()> {
    let new = Programs::find()?;
    let old = Programs::in_folder(&old_programs()?)?;
    let (mut cluster, servers) = Cluster::start(&old, Features::AllEnabled)?;
    let content = large_region::fill(&cluster.hosts[FIRST])?;
    cluster.wait_for_files()?;
    let mut pending = Vec::new();
    let backup = tempfile::tempdir()?;
    let old_backup = backup.path().join("backup").display().to_string();
    cluster.hosts[FIRST].run_cli(&["backup", &old_backup])?;
    let load = Load::new(servers);
    load.during(|| {
        load.measure("old programs", || load.wait_for_progress())?;
        load.measure("upgrade", || cluster.install(&new, &load))?;
        pending = disabled_features(&cluster.hosts[FIRST])?;
        println!("pending features: {pending:?}");
        cluster.wait_for_announced_features(&pending)?;
        change_features(&cluster.hosts[FIRST], "hold", &pending)?;
        load.measure("back to the old programs", || cluster.install(&old, &load))?;
        // The old binaries list an unknown feature only while some member supports it.
        wait_until("the members have taken their features back", || {
            Ok(disabled_features(&cluster.hosts[FIRST])?.is_empty())
        })?;
        load.measure("upgrade again", || cluster.install(&new, &load))?;
        cluster.wait_for_announced_features(&pending)?;
        ensure!(
            features(&cluster.hosts[FIRST], |feature| feature["held"] == true)? == pending,
            "the old programs have lost a hold"
        );
        load.measure("enable the features", || {
            change_features(&cluster.hosts[FIRST], "release", &pending)?;
            cluster.enable_features_and_kill_a_voter(&load)?;
            load.wait_for_progress()
        })
    })?;
    let new_backup = backup.path().join("new-backup").display().to_string();
    cluster.hosts[FIRST].run_cli(&["backup", &new_backup])?;
    cluster.check_refusals(&old, &new)?;
    println!("the old programs refuse the data folders and the cluster");
    cluster.verify(&load, &content)?;
    drop(cluster);
    let host = Host::restore(&new, "eu4", &old_backup, &["--all-hosts-lost"])?;
    check_restored_voter(host, &content)?;
    check_backup_is_refused(&old, &new_backup)?;
    println!("the old programs refuse the new backup");
    Ok(())
}

#[test]
fn a_cluster_without_features_passes_the_gate_after_a_full_stop() -> Result<()> {
    let new = Programs::find()?;
    let old = Programs::in_folder(&old_programs()?)?;
    let (mut cluster, servers) = Cluster::start(&old, Features::Held)?;
    let content = large_region::fill(&cluster.hosts[FIRST])?;
    ensure!(
        !cluster.hosts.iter().any(is_in_files),
        "the region has files already"
    );
    let backup = tempfile::tempdir()?;
    let old_backup = backup.path().join("backup").display().to_string();
    cluster.hosts[FIRST].run_cli(&["backup", &old_backup])?;
    let load = Load::new(servers);
    load.during(|| {
        load.wait_for_progress()?;
        cluster.upgrade_with_full_stop(&new)?;
        load.wait_for_progress()
    })?;
    cluster.verify(&load, &content)?;
    drop(cluster);

    // No other voter could replace what these crashes lose.
    let mut host = Host::restore(&new, "eu4", &old_backup, &["--all-hosts-lost"])?;
    for moment in [Moment::FileBegun, Moment::FileComplete] {
        host.start();
        kill_at(moment, &mut host)?;
    }
    check_restored_voter(host, &content)
}

/// Checks that the old binaries refuse a backup with enabled features. Its cluster must be down, or
/// `restore` refuses for that reason.
fn check_backup_is_refused(old: &Programs, backup: &str) -> Result<()> {
    let restored = Host::restore(old, "eu4", backup, &[])
        .map(drop)
        .map_err(|error| error.to_string());
    // A release that knows all formats in the backup reads it, and then finds the feature that it
    // lacks.
    let is_too_new =
        |error: &String| error.contains("a newer version") || error.contains(LACKS_FEATURES);
    ensure!(
        restored.as_ref().is_err_and(is_too_new),
        "the old `restore` gives {restored:?}"
    );
    Ok(())
}

/// Starts a voter that was restored from a backup of the old binaries.
fn check_restored_voter(mut host: Host, content: &Content) -> Result<()> {
    host.start();
    host.wait_until_ready();
    wait_until("the restored voter has the region in files", || {
        Ok(is_in_files(&host))
    })?;
    // This start reads the records from the files.
    host.kill()?;
    host.start();
    content.check_on(&host)?;
    content.check_that_the_consumer_continues(&host)
}

/// The names of the features in the list of a host that meet a condition.
fn features(host: &Host, is_wanted: impl Fn(&Value) -> bool) -> Result<Vec<String>> {
    let answer: Value = serde_json::from_str(&host.run_cli(&["features", "list", "--json"])?)?;
    let all = answer["features"]
        .as_array()
        .with_context(|| format!("no features in {answer}"))?;
    let wanted = all.iter().filter(|feature| is_wanted(feature));
    wanted
        .map(|feature| {
            feature["name"]
                .as_str()
                .map(str::to_owned)
                .context("a feature has no name")
        })
        .collect()
}

fn disabled_features(host: &Host) -> Result<Vec<String>> {
    features(host, |feature| feature["enabled"] == false)
}

/// Runs a subcommand of `hivemind features` for each feature.
fn change_features(host: &Host, subcommand: &str, names: &[String]) -> Result<()> {
    for name in names {
        wait_until(subcommand, || {
            host.run_cli(&["features", subcommand, name]).map(|_| true)
        })?;
    }
    Ok(())
}

/// The directory with the released binaries. They are optimized if this test is.
fn old_programs() -> Result<PathBuf> {
    if let Some(folder) = std::env::var_os("HIVEMIND_OLD_PROGRAMS") {
        return Ok(folder.into());
    }
    let profile = if cfg!(debug_assertions) {
        "debug"
    } else {
        "release"
    };
    let built = Command::new(workspace("benches/build-released"))
        .args([releases::LAST, profile])
        .stderr(Stdio::inherit())
        .timed_output()
        .context("cannot run build-released")?;
    ensure!(
        built.status.success(),
        "cannot build the programs of the last release"
    );
    Ok(String::from_utf8(built.stdout)?.trim_end().into())
}

/// Waits until a condition holds. An error counts as "not yet", because the cluster may be electing
/// a leader.
fn wait_until(what: &str, mut is_reached: impl FnMut() -> Result<bool>) -> Result<()> {
    let start = Instant::now();
    loop {
        match is_reached() {
            Ok(true) => return Ok(()),
            last if start.elapsed() > TIMEOUT => {
                return Err(anyhow!(
                    "timed out, waiting until {what}; last result: {last:?}"
                ));
            }
            _ => std::thread::sleep(Duration::from_millis(100)),
        }
    }
}

/// The hosts of [`NAMES`].
struct Cluster {
    hosts: Vec<Host>,
}

impl Cluster {
    fn start(programs: &Programs, initial: Features) -> Result<(Self, Vec<Server>)> {
        let mut hosts = Vec::<Host>::new();
        let mut servers = Vec::new();
        for (index, name) in NAMES.into_iter().enumerate().rev() {
            let dns = (index > 0).then(free_address);
            let listen = dns
                .map(|dns| format!("dns_processor.listen={dns}"))
                .unwrap_or_default();
            let as_voter = [
                "--roles",
                "dns_processor",
                "--regions",
                REGION,
                "--set",
                &listen,
            ];
            let token =
                |options: &[&str]| hosts[0].run_cli(&[&["token", "create"], options].concat());
            let mut host = match index {
                FIRST if initial == Features::Held => Host::first_with(
                    programs,
                    name,
                    &[&["--hold-features"], &as_voter[..]].concat(),
                )?,
                FIRST => Host::first_with(programs, name, &as_voter)?,
                0 => Host::join(programs, name, &token(&["--grant", "write */*"])?, false)?,
                _ => {
                    let token =
                        token(&["--voter", "--roles", "dns_processor", "--regions", REGION])?;
                    Host::join_with(
                        programs,
                        name,
                        &token,
                        &[&["--voter"], &as_voter[..]].concat(),
                    )?
                }
            };
            if index == 0 {
                host.write_host_file("addresses = [\"192.0.2.7\"]\n")?;
            }
            host.start();
            host.wait_until_ready();
            servers.insert(0, Server::new(host.socket(), dns));
            hosts.push(host);
        }
        hosts.reverse();
        let cluster = Cluster { hosts };
        wait_until("three hosts vote", || {
            let voters = cluster.list(FIRST, &["voters"], "voters")?;
            Ok(voters
                .iter()
                .filter(|voter| voter["voting_status"] == "voter")
                .count()
                == 3)
        })?;
        cluster.hosts[FIRST].run_cli(&["region", "create", REGION])?;
        wait_until("all hosts serve", || Ok(servers.iter().all(Server::serves)))?;
        Ok((cluster, servers))
    }

    /// A list in the JSON output of a command.
    fn list(&self, index: usize, command: &[&str], field: &str) -> Result<Vec<Value>> {
        let answer: Value =
            serde_json::from_str(&self.hosts[index].run_cli(&[command, &["--json"]].concat())?)?;
        answer[field]
            .as_array()
            .filter(|list| !list.is_empty())
            .cloned()
            .with_context(|| format!("no {field} in {answer}"))
    }

    fn wait_for_files(&self) -> Result<()> {
        wait_until("all voters have the region in files", || {
            Ok(self.hosts[1..].iter().all(is_in_files))
        })
    }

    /// Enables all features. Kills a voter when they are on.
    fn enable_features_and_kill_a_voter(&mut self, load: &Load) -> Result<()> {
        load.without(1, || {
            change_features(
                &self.hosts[FIRST],
                "enable",
                &disabled_features(&self.hosts[FIRST])?,
            )?;
            self.hosts[1].kill()?;
            equal_copies::check_for_alarms(&self.hosts[1])?;
            self.hosts[1].start();
            Ok(())
        })?;
        for host in &self.hosts {
            wait_until("all hosts have the features", || {
                Ok(disabled_features(host)?.is_empty())
            })?;
        }
        self.wait_for_files()
    }

    /// Kills one host after another under load, so that the last voters have entries that the others
    /// lack. Two voters then pass the gate, although one of them is killed again. The other hosts return
    /// later.
    fn upgrade_with_full_stop(&mut self, programs: &Programs) -> Result<()> {
        for host in &mut self.hosts {
            host.kill()?;
            host.install(programs);
            std::thread::sleep(Duration::from_millis(300));
        }
        self.hosts[2..].iter_mut().for_each(Host::start);
        kill_at(Moment::FileBegun, &mut self.hosts[2])?;
        self.hosts[2].start();
        wait_until("the cluster has passed the gate", || {
            Ok(disabled_features(&self.hosts[FIRST])? == [V0_2_0])
        })?;
        for host in &mut self.hosts[..2] {
            host.start();
            host.wait_until_ready();
        }
        self.wait_for_files()
    }

    fn verify(&self, load: &Load, content: &Content) -> Result<()> {
        println!(
            "all {} acknowledged writes are there",
            load.verify_writes()?
        );
        let voters = &self.hosts[1..];
        voters
            .iter()
            .try_for_each(|voter| content.check_on(voter))?;
        content.check_that_the_consumer_continues(&self.hosts[FIRST])?;
        println!("each voter has the whole large region");
        equal_copies::verify(voters)?;
        println!("the copies are equal, and no host has reported a difference");
        Ok(())
    }

    /// Waits until the upgraded members have announced their features.
    fn wait_for_announced_features(&self, pending: &[String]) -> Result<()> {
        let is_supported = |feature: &Value| {
            feature["enabled"] == false
                && feature["unsupported_by"]
                    .as_array()
                    .is_some_and(Vec::is_empty)
        };
        wait_until("the members have announced their features", || {
            Ok(features(&self.hosts[FIRST], is_supported)? == pending)
        })
    }

    /// Restarts one host after another with other binaries. Each mix of versions must serve before
    /// the next restart.
    fn install(&mut self, programs: &Programs, load: &Load) -> Result<()> {
        for (index, host) in self.hosts.iter_mut().enumerate() {
            let restart = || {
                host.stop()?;
                equal_copies::check_for_alarms(host)?;
                host.install(programs);
                host.start();
                host.wait_until_ready();
                Ok(())
            };
            load.without(index, restart)
                .with_context(|| format!("{} does not restart: {}", NAMES[index], host.log()))?;
            load.wait_for_progress()?;
        }
        Ok(())
    }

    /// Checks that the old binaries refuse a cluster with enabled features and its data
    /// directories, and that the new ones continue afterwards.
    fn check_refusals(&mut self, old: &Programs, new: &Programs) -> Result<()> {
        let refuses = |host: &mut Host, reason: &str| {
            host.install(old);
            host.start();
            wait_until("the old daemon ends", || host.has_ended())?;
            ensure!(
                host.log().contains(reason),
                "the old daemon does not say `{reason}`: {}",
                host.log()
            );
            host.kill()?;
            host.install(new);
            host.start();
            host.wait_until_ready();
            Ok(())
        };
        let token = self.hosts[FIRST].run_cli(&["token", "create"])?;
        refuses(&mut Host::join(old, "web2", &token, false)?, LACKS_FEATURES)?;
        for host in &mut self.hosts[..2] {
            host.stop()?;
            equal_copies::check_for_alarms(host)?;
            refuses(host, "has format")?;
        }
        Ok(())
    }
}
