//! Upgrades a cluster of the last release under load, downgrades it, upgrades it again, and enables
//! the features. Only `./test long upgrade` runs these tests.
//!
//! `benches/build-released` builds the old binaries from git, unless `HIVEMIND_OLD_PROGRAMS` names
//! a directory with them. For each step, a test prints the failed requests and the longest pause of
//! writes, linearizable reads and DNS queries. It fails if an acknowledged write is missing, or if
//! the old binaries accept anything after new features are enabled.
//!
//! The old binaries also write a large region and a backup of it. Both must stay complete, although
//! voters are killed. If the old binaries have no files of records, the kills hit the conversion to
//! files.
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
use hivemind_core::wire::feature::{RECORDS_2, V0_1_5};
use hivemind_test_support::daemon_host::{Host, Programs, free_address};
use hivemind_test_support::paths::workspace;
use hivemind_test_support::releases;
use hivemind_test_support::time_limit::TimedCommand as _;
use serde_json::Value;

use large_region::{Content, Moment, is_in_files, kill_at};
use load::{Load, Server};

/// The newest feature that the last release knows.
const LAST_RELEASED_FEATURE: &str = V0_1_5;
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
    /// The newest feature of the release is still disabled. So there is one to hold and enable,
    /// even if this version adds none.
    NewestPending,
}

fn upgrade_and_go_back(initial: Features) -> Result<()> {
    let new = Programs::find()?;
    let old = Programs::in_folder(&old_programs()?)?;
    let (mut cluster, servers) = Cluster::start(&old, initial)?;
    let pending_before = disabled_features(&cluster.hosts[FIRST])?;
    ensure!(
        pending_before.is_empty() == (initial == Features::AllEnabled),
        "the release has the pending features {pending_before:?}"
    );
    let content = large_region::fill(&cluster.hosts[FIRST])?;
    if !lacks_files(&cluster.hosts[FIRST])? {
        cluster.wait_for_files()?;
    }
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
            Ok(disabled_features(&cluster.hosts[FIRST])? == pending_before)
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
    // Without a new feature, the old binaries may continue.
    let has_new_features = pending != pending_before;
    if has_new_features {
        cluster.check_refusals(&old, &new)?;
        println!("the old programs refuse the data folders and the cluster");
    }
    println!(
        "all {} acknowledged writes are there",
        load.verify_writes()?
    );
    cluster.hosts[1..]
        .iter()
        .try_for_each(|voter| content.check_on(voter))?;
    content.check_that_the_consumer_continues(&cluster.hosts[FIRST])?;
    println!("each voter has the whole large region");
    equal_copies::verify(&cluster.hosts[1..])?;
    println!("the copies are equal, and no host has reported a difference");
    drop(cluster);
    restore_backup(&new, &old_backup, &content)?;
    println!("a voter that was restored from the old backup has the whole large region");
    if has_new_features {
        check_backup_is_refused(&old, &new_backup)?;
        println!("the old programs refuse the new backup");
    }
    Ok(())
}

/// Checks that the old binaries refuse a backup with enabled features. Its cluster must be down, or
/// `restore` refuses for that reason.
fn check_backup_is_refused(old: &Programs, backup: &str) -> Result<()> {
    let restore = || {
        Host::restore(old, "eu4", backup, &[])
            .map(drop)
            .map_err(|error| error.to_string())
    };
    let mut restored = restore();
    // f1457315 checks the length before the version, and files of records follow that length.
    // Without them, it sees the version.
    if let Some(length) = restored.as_ref().err().and_then(|error| {
        error
            .split_once(" instead of ")?
            .1
            .split_once(';')?
            .0
            .parse()
            .ok()
    }) {
        std::fs::File::options()
            .write(true)
            .open(backup)?
            .set_len(length)?;
        restored = restore();
    }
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

/// Restores a backup of the old binaries, and enables the features. No other voter could replace
/// what a crash loses.
fn restore_backup(programs: &Programs, backup: &str, content: &Content) -> Result<()> {
    // Otherwise, the hosts in the backup stay members for two minutes, and lack the feature.
    let mut host = Host::restore(programs, "eu4", backup, &["--all-hosts-lost"])?;
    host.start();
    host.wait_until_ready();
    if lacks_files(&host)? {
        change_features(&host, "enable", &[RECORDS_2.to_owned()])?;
        for moment in [Moment::FileBegun, Moment::FileComplete] {
            kill_at(moment, &mut host)?;
            host.start();
        }
        host.wait_until_ready();
    }
    change_features(&host, "enable", &disabled_features(&host)?)?;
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

/// Whether the cluster still keeps all records in memory.
fn lacks_files(host: &Host) -> Result<bool> {
    Ok(features(host, |feature| {
        feature["name"] == RECORDS_2 && feature["enabled"] == true
    })?
    .is_empty())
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

/// Releases all holds, and enables all features except [`LAST_RELEASED_FEATURE`].
fn enable_older_features(host: &Host) -> Result<()> {
    let mut names = disabled_features(host)?;
    change_features(host, "release", &names)?;
    names.retain(|name| name != LAST_RELEASED_FEATURE);
    change_features(host, "enable", &names)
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
                FIRST if initial == Features::NewestPending => Host::first_with(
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
            if index == FIRST && initial == Features::NewestPending {
                enable_older_features(&host)?;
            }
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

    /// Enables all features. Kills a voter while it converts the large region, if it must, and when
    /// the features are on.
    fn enable_features_and_kill_a_voter(&mut self, load: &Load) -> Result<()> {
        load.without(1, || {
            if lacks_files(&self.hosts[FIRST])? {
                change_features(&self.hosts[FIRST], "enable", &[RECORDS_2.to_owned()])?;
                kill_at(Moment::FileBegun, &mut self.hosts[1])?;
                self.hosts[1].start();
            }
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

#[test]
fn a_cluster_is_upgraded_goes_back_and_loses_no_write() -> Result<()> {
    upgrade_and_go_back(Features::AllEnabled)
}

#[test]
fn a_pending_feature_stays_held_through_a_downgrade_and_is_enabled_under_load() -> Result<()> {
    upgrade_and_go_back(Features::NewestPending)
}

/// Without features, this version stores what f1457315 stored. So this needs no second old build.
#[test]
fn a_large_region_without_files_is_converted_although_its_only_voter_is_killed() -> Result<()> {
    let programs = Programs::find()?;
    let mut host = Host::first_with(&programs, "eu1", &["--hold-features", "--regions", REGION])?;
    host.start();
    host.wait_until_ready();
    change_features(&host, "release", &disabled_features(&host)?)?;
    host.run_cli(&["region", "create", REGION, "--voters", "1"])?;
    wait_until("the host serves", || {
        Ok(Server::new(host.socket(), None).serves())
    })?;
    let content = large_region::fill(&host)?;
    let backup = host.path("backup").display().to_string();
    host.run_cli(&["backup", &backup])?;
    ensure!(lacks_files(&host)?, "the backup has files already");
    host.stop()?;
    restore_backup(&programs, &backup, &content)
}
