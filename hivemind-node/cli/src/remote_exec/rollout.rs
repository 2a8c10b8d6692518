//! `hivemind run --rollout`: its options, and what the CLI can tell before a host is touched. Each
//! host decides again in its turn.

use std::collections::{BTreeMap, BTreeSet};
use std::time::Duration;

use clap::Args;
use hivemind_api::model::{ListedInstance, ServiceStatus};
use hivemind_core::duration_text::{self, DurationError, milliseconds};
use hivemind_core::wire::run::{Rollout, RunSpecError};
use hivemind_sections::catalog::{ServiceKey, names};
use hivemind_types::is_release_name;

use super::run_state::name_list;
use crate::connection::client::ApiClient;
use crate::connection::pagination::fetch_services;
use crate::error::CliError;
use crate::terminal::printer::Printer;

// The options of a rollout.
#[derive(Clone, Debug, Args)]
#[command(next_help_heading = "Rollout")]
pub(crate) struct RolloutArgs {
    /// Rolling deployment, one host of this service at a time: drain it, run the command, wait for
    /// a passing check, and resume. Stop at the first failure
    #[arg(long, value_name = "SERVICE", value_parser = parse_service, conflicts_with = "service", group = "turns")]
    pub rollout: Option<String>,
    /// Name of the release that the command installs, such as a commit. The command gets it in
    /// $HIVEMIND_RELEASE. Default: the id of the run
    #[arg(long, value_name = "NAME", value_parser = parse_release, requires = "rollout", conflicts_with = "reboot")]
    pub release: Option<String>,
    /// Cancel the earlier rollouts of the service on these hosts, and begin with the hosts that they
    /// have changed. Commands that have started are not interrupted
    #[arg(long, requires = "rollout", conflicts_with = "reboot")]
    pub replace: bool,
    /// Change the instances of a host one after the other. The command runs once for each, with
    /// $HIVEMIND_INSTANCE and $HIVEMIND_PORT. A single host with two instances then has no outage
    #[arg(long, requires = "rollout", conflicts_with = "reboot")]
    pub per_instance: bool,
    /// Rolling reboot, one host at a time: drain it, run the command if there is one, reboot, wait
    /// for passing checks, and resume. Stop at the first failure
    #[arg(long, group = "turns")]
    pub reboot: bool,
    /// Time between the drain and the command, for DNS caches and proxies. Default: 10s
    #[arg(long, value_name = "TIME", value_parser = parse_duration, requires = "turns")]
    pub drain_time: Option<Duration>,
    /// Then wait up to this time for open connections. Default: 30s, or 2s with --replace
    #[arg(long, value_name = "TIME", value_parser = parse_duration, requires = "turns")]
    pub drain_timeout: Option<Duration>,
    /// The check must pass within this time after the command. Default: 1m, or 5m after a reboot
    #[arg(long, value_name = "TIME", value_parser = parse_duration, requires = "turns")]
    pub healthy_timeout: Option<Duration>,
    /// It must pass once more after this time. Default: 2s
    #[arg(long, value_name = "TIME", value_parser = parse_duration, requires = "turns")]
    pub min_healthy: Option<Duration>,
    /// The last instance must then keep working under its clients for this time. Default: 5s
    #[arg(long, value_name = "TIME", value_parser = parse_duration, requires = "rollout", conflicts_with = "reboot")]
    pub watch_time: Option<Duration>,
    /// Also reboot hosts whose instances have no health check. These get clients as soon as their
    /// host has booted
    #[arg(long, requires = "reboot", conflicts_with = "rollout")]
    pub allow_unchecked: bool,
    /// Also restart the last healthy instance of a service or tag, reboot a needed voter, or run a
    /// command that reboots. Do not wait for a proxy that loads no changes
    #[arg(long)]
    pub allow_outage: bool,
}

impl RolloutArgs {
    pub(super) fn to_rollout(&self) -> Option<Rollout> {
        let mut rollout = if self.reboot {
            Rollout::reboot()
        } else {
            Rollout::new(self.rollout.as_ref()?)
        };
        rollout.release.clone_from(&self.release);
        if self.replace {
            make_urgent(&mut rollout);
        }
        rollout.drain_time_ms = self.drain_time.map_or(rollout.drain_time_ms, milliseconds);
        rollout.drain_timeout_ms = self
            .drain_timeout
            .map_or(rollout.drain_timeout_ms, milliseconds);
        rollout.healthy_timeout_ms = self
            .healthy_timeout
            .map_or(rollout.healthy_timeout_ms, milliseconds);
        rollout.min_healthy_ms = self
            .min_healthy
            .map_or(rollout.min_healthy_ms, milliseconds);
        rollout.watch_ms = self.watch_time.map_or(rollout.watch_ms, milliseconds);
        rollout.is_per_instance = self.per_instance;
        rollout.allows_outage = self.allow_outage;
        Some(rollout)
    }
}

/// Lets a rollout replace the earlier ones. It does not wait for WebSockets, which never end.
pub(super) fn make_urgent(rollout: &mut Rollout) {
    rollout.replaces = true;
    rollout.drain_timeout_ms = rollout.drain_timeout_ms.min(2_000);
}

fn parse_release(text: &str) -> Result<String, RunSpecError> {
    if !is_release_name(text) {
        return Err(RunSpecError::Release);
    }
    Ok(text.to_owned())
}

/// Zero needs no unit.
fn parse_duration(text: &str) -> Result<Duration, DurationError> {
    match text {
        "0" => Ok(Duration::ZERO),
        _ => duration_text::parse(text),
    }
}

pub(super) fn parse_service(text: &str) -> Result<String, String> {
    if text.is_empty() || text.contains([':', ',']) {
        return Err("write the name of one service, without a port".to_owned());
    }
    Ok(names::label(text))
}

/// The instances of the service of a rollout, as far as the CLI can list them.
pub(super) struct Instances(Vec<ListedInstance>);

impl Instances {
    /// Also names the instances that the rollout skips.
    pub(super) async fn fetch(
        client: &ApiClient,
        service: &str,
        printer: &Printer,
    ) -> Result<Self, CliError> {
        let mut instances = match fetch_services(client, Some(service), true).await {
            Ok(page) => page.services,
            // The grant for runs is enough for a rollout. Each host makes these checks too.
            Err(CliError::Denied(_)) => Vec::new(),
            Err(error) => return Err(error),
        };
        instances.retain(|listed| listed.name == service);
        if let Some(skipped) = list(
            instances
                .iter()
                .filter(|listed| is_only_in_registry(listed)),
        ) {
            printer.note(&format!(
                "skipping the instances of the registry: {skipped}"
            ));
        }
        Ok(Instances(instances))
    }

    /// Refuses a rollout to these hosts that would stop halfway, take all instances at once, or
    /// leave a tag without one. `targets` is sorted.
    pub(super) fn check(
        &self,
        targets: &[String],
        at_once: u32,
        args: &RolloutArgs,
    ) -> Result<(), CliError> {
        let is_target = |listed: &ListedInstance| targets.binary_search(&listed.host).is_ok();
        if let Some(unchecked) = list(self.0.iter().filter(|listed| {
            is_target(listed) && !is_only_in_registry(listed) && !has_check(listed)
        })) {
            return Err(CliError::Refused(format!(
                "a rollout needs a health check to tell whether a release works, and there is none for {unchecked}; add `check` to the service"
            )));
        }
        let healthy: Vec<&ListedInstance> = self.0.iter().filter(is_healthy).collect();
        let hosts = hosts_of(healthy.iter().copied());
        // These hosts go first, and then take the clients.
        let repaired =
            hosts_of(self.0.iter().filter(|listed| {
                is_target(listed) && is_repairable(listed, ServiceStatus::Draining)
            }));
        let keeps_instance = args.per_instance && healthy.len() > hosts.len();
        // Hosts that start together would each count on the others. A single one notices that it is
        // the last.
        if !args.allow_outage
            && !healthy.iter().all(|listed| listed.worker)
            && !keeps_instance
            && hosts.len() > 1
            && hosts.union(&repaired).count() <= at_once as usize
            && healthy.iter().all(|listed| is_target(listed))
        {
            let count = hosts.len();
            return Err(CliError::Refused(format!(
                "this would drain all {count} healthy hosts together; lower --at-once, or pass --allow-outage"
            )));
        }
        if !args.allow_outage && hosts.len() > 1 {
            self.check_tags(targets, args)?;
        }
        Ok(())
    }

    fn check_tags(&self, targets: &[String], args: &RolloutArgs) -> Result<(), CliError> {
        let last = last_instances(&self.0, targets, ServiceStatus::Draining, |listed| {
            if listed.worker || is_only_in_registry(listed) {
                Outage::Never
            } else if args.per_instance {
                Outage::WithInstance(&listed.host, listed.port)
            } else {
                Outage::WithHost(&listed.host)
            }
        });
        if !last.is_empty() {
            let last = name_list(last.iter().map(String::as_str));
            return Err(CliError::Refused(format!(
                "nothing was run, because {last}; let another host take over, select the other hosts with --on, or pass --allow-outage"
            )));
        }
        Ok(())
    }
}

fn is_healthy(listed: &&ListedInstance) -> bool {
    matches!(
        listed.status,
        ServiceStatus::Passing | ServiceStatus::Warning | ServiceStatus::Unchecked
    ) && !listed.lost_listener
}

fn hosts_of<'a>(instances: impl Iterator<Item = &'a ListedInstance>) -> BTreeSet<&'a String> {
    let hosts = instances.map(|listed| &listed.host);
    hosts.collect()
}

/// Whether the turn of its host brings an instance back into rotation, if it succeeds. `own_drain` is
/// the status that a failed turn of this kind leaves.
fn is_repairable(listed: &ListedInstance, own_drain: ServiceStatus) -> bool {
    let status = listed.status;
    let is_left_drained = status == own_drain && listed.drained_by_run.is_some();
    let is_broken = status == ServiceStatus::Failing || listed.lost_listener;
    listed.down_since_ms.is_none() && (is_broken || is_left_drained)
}

/// When a run takes an instance out of rotation, if its host is a target.
#[derive(PartialEq, Eq, PartialOrd, Ord)]
pub(super) enum Outage<'a> {
    Never,
    WithHost(&'a String),
    /// Alone. The number is its port.
    WithInstance(&'a String, u16),
}

/// Describes each service and tag whose healthy instances all have the same outage, on one of the
/// sorted `targets`, unless another target can [repair](is_repairable) one first.
pub(super) fn last_instances<'a>(
    instances: &'a [ListedInstance],
    targets: &[String],
    own_drain: ServiceStatus,
    outage_of: impl Fn(&'a ListedInstance) -> Outage<'a>,
) -> Vec<String> {
    let is_target = |host: &String| targets.binary_search(host).is_ok();
    let mut outages: BTreeMap<(&str, Option<String>), BTreeSet<Outage<'_>>> = BTreeMap::new();
    let mut served = BTreeSet::new();
    for listed in instances {
        let serves = is_healthy(&listed) && listed.down_since_ms.is_none();
        let will_serve = is_target(&listed.host) && is_repairable(listed, own_drain);
        if !serves && !will_serve {
            continue;
        }
        let tags = listed.tags.iter().map(|tag| Some(tag.to_lowercase()));
        for tag in tags.chain([None]) {
            let name = (listed.name.as_str(), tag);
            if serves {
                served.insert(name.clone());
            }
            outages.entry(name).or_default().insert(outage_of(listed));
        }
    }
    let mut found = Vec::new();
    for name @ (service, tag) in &served {
        let with_name = &outages[name];
        let Some(Outage::WithHost(host) | Outage::WithInstance(host, _)) = with_name.first() else {
            continue;
        };
        if with_name.len() > 1 || !is_target(host) {
            continue;
        }
        let last = format!("{host} has the last healthy instance of {service}");
        match tag {
            None => found.push(last),
            Some(tag) if outages[&(*service, None)].len() > 1 => {
                found.push(format!("{last} with the tag {tag}"))
            }
            // The entry for the whole service says it.
            Some(_) => {}
        }
    }
    found
}

fn has_check(listed: &ListedInstance) -> bool {
    !listed.checks.is_empty()
}

/// A host can publish an instance of the registry too. On a member, only that gives it a check.
fn is_only_in_registry(listed: &ListedInstance) -> bool {
    listed.member_id.is_none() || (listed.registered.is_some() && !has_check(listed))
}

/// `None` for an empty list.
pub(super) fn list<'a>(instances: impl Iterator<Item = &'a ListedInstance>) -> Option<String> {
    let describe = |listed: &ListedInstance| {
        let entry = listed
            .registered
            .as_ref()
            .map(|registration| format!(" (/{})", registration.entry))
            .unwrap_or_default();
        let name = ServiceKey::Port(listed.name.clone(), listed.port);
        format!("{name} on {}{entry}", listed.host)
    };
    let texts: Vec<String> = instances.map(describe).collect();
    if texts.is_empty() {
        None
    } else {
        Some(name_list(texts.iter().map(String::as_str)))
    }
}
