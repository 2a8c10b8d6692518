//! `hivemind consul switch`.
//!
//! Consul tells its locks and keys only while agents run, and the ports are free only when none
//! runs. So the command spans both: it compares the keys, and then watches their index until the
//! last agent has stopped. The hosts watch that index too, because the agent of the command may be
//! the first one to stop.

use std::collections::BTreeSet;

use hivemind_api::{CONSUL_INDEX_PATH, KeysAtSwitch, PortOwner};
use hivemind_sections::CONSUL_ROLE;
use hivemind_sections::catalog::names;
use serde_json::Value;
use tokio::sync::watch;
use tokio::task::JoinSet;
use tokio::time::{Instant, sleep};

use super::key_space::KeySpace;
use super::sites::{ROUND, Sites, some_names};
use super::unwatched::UnwatchedAgents;
use crate::connection::pagination::fetch_members;
use crate::error::CliError;
use crate::import::consul::connection::Consul;
use crate::import::ledger::Step;

/// The number of rounds in a row without any agent. An agent that only restarts is usually back by
/// then.
const QUIET_ROUNDS: u32 = 3;
/// The status of a running member of Consul.
const ALIVE: u8 = 1;

struct WatchedKeys {
    space: KeySpace,
    /// The index of Consul before the last comparison. `None` if it tells none.
    compared: Option<u64>,
    /// The revisions of the keys that only hivemind had in that comparison.
    only_here: BTreeSet<u64>,
    /// The highest index that the agent of the command has told.
    newest: watch::Sender<Option<u64>>,
}

pub(super) async fn run(mut sites: Sites<'_>) -> Result<(), CliError> {
    if !sites.hosts.iter().all(|host| sites.is_switched(host)) {
        let watched = |space| WatchedKeys {
            space,
            compared: None,
            only_here: BTreeSet::new(),
            newest: watch::Sender::default(),
        };
        let mut all: Vec<_> = KeySpace::all(&sites, |host| !sites.is_switched(host))
            .into_iter()
            .map(watched)
            .collect();
        let mut obstacles = sites.obstacles(true);
        obstacles.extend(agents_without_host(&sites).await?);
        for keys in &mut all {
            obstacles.extend(
                keys.obstacles(&sites)
                    .await
                    .unwrap_or_else(|error| vec![keys.unknown(&error)]),
            );
        }
        sites.pass(&obstacles)?;
        // A missing permission must show while the agents still run.
        sites.save().await?;
        wait_for_agents(&mut sites, &mut all).await?;
        for keys in &all {
            if !sites.has_switched_part(&keys.space.datacenter) {
                let here = match keys.space.here().await {
                    // A rollback then counts all keys as changed.
                    Err(_) if sites.is_forced() => Default::default(),
                    here => here?,
                };
                // If the last way back has not copied a key, the next one must still do that.
                let former = sites.decision.keys.get(&keys.space.name());
                let uncopied = former.and_then(|former| {
                    keys.only_here
                        .iter()
                        .find(|revision| **revision > former.revision)
                });
                let revision = uncopied.map_or(here.revision, |oldest| oldest - 1);
                let at_switch = KeysAtSwitch {
                    revision,
                    count: here.by_key.len(),
                    consul_index: keys.compared,
                };
                sites.decision.keys.insert(keys.space.name(), at_switch);
            }
        }
        sites.decide(true).await?;
    }
    let followed = sites
        .wait_for_hosts(|host| host.ports == PortOwner::Hivemind)
        .await;
    followed.map_err(|error| {
        error.after("the switch is decided, and each host follows it as soon as it can")
    })?;
    sites.print("switched; start the programs again")
}

/// The agents of the datacenters that switch, as far as the agent of the command runs and knows
/// them.
async fn running_agents(sites: &Sites<'_>) -> Vec<Value> {
    let mut agents: Vec<Value> = sites.consul.get("agent/members").await.unwrap_or_default();
    let switches = |agent: &Value| {
        sites
            .hosts
            .iter()
            .any(|host| !sites.is_switched(host) && agent["Tags"]["dc"] == host.datacenter)
    };
    agents.retain(|agent| agent["Status"] == ALIVE && switches(agent));
    agents
}

/// The hosts on which an agent may run. A host does not see an agent at another address than its
/// own, such as a Unix socket.
async fn hosts_with_agents(sites: &Sites<'_>) -> Option<String> {
    let with_taken_ports = sites.awaited(|host| host.ports != PortOwner::Agent);
    if with_taken_ports.is_some() || sites.is_forced() {
        return with_taken_ports;
    }
    let mut running = BTreeSet::new();
    for agent in running_agents(sites).await {
        running.extend(
            names::hosts_of_node(agent["Name"].as_str().unwrap_or_default()).map(String::from),
        );
    }
    sites.awaited(|host| !running.contains(&host.name))
}

/// The applications beside such an agent would stay with Consul.
async fn agents_without_host(sites: &Sites<'_>) -> Result<Option<String>, CliError> {
    let agents = running_agents(sites).await;
    let mut known = BTreeSet::new();
    for member in fetch_members(&sites.client).await?.members {
        if member.roles.iter().any(|role| role == CONSUL_ROLE) {
            known.extend(
                member
                    .addresses
                    .iter()
                    .map(|address| address.ip().to_string()),
            );
        }
    }
    known.extend(sites.hosts.iter().map(|host| host.name.clone()));
    let mut strangers = Vec::new();
    for agent in &agents {
        let name = agent["Name"].as_str().unwrap_or_default();
        let has_host = known.contains(agent["Addr"].as_str().unwrap_or_default())
            || names::hosts_of_node(name).any(|host| known.contains(host.as_str()));
        if !has_host {
            if agent["Tags"]["role"] == "consul" {
                // The checks need the servers, so they are not an obstacle.
                sites.printer.note(&format!(
                    "warning: no host watches Consul's server {name}; stop it before {}, because a key that is written there later is not noticed",
                    sites.consul
                ));
            } else {
                strangers.push(name);
            }
        }
    }
    Ok(some_names(strangers)
        .map(|names| format!("these agents have no host with the role consul_api: {names}; join their hosts, or stop them")))
}

async fn wait_for_agents(sites: &mut Sites<'_>, all: &mut [WatchedKeys]) -> Result<(), CliError> {
    if sites
        .hosts
        .iter()
        .any(|host| host.ports == PortOwner::Agent && host.consul_index.is_none())
    {
        // A busy agent may not have responded to its host yet.
        sleep(ROUND).await;
        sites.ask_again().await?;
    }
    let mut unwatched = if sites.is_forced() {
        None
    } else {
        Some(UnwatchedAgents::new(sites).await?)
    };
    let _followers: JoinSet<()> = all
        .iter()
        .map(|keys| follow_index(keys.space.consul.clone(), keys.newest.clone()))
        .collect();
    let start = Instant::now();
    let mut shown = String::new();
    let mut quiet_rounds = 0;
    loop {
        let first = match &mut unwatched {
            Some(unwatched) => unwatched.awaited(sites).await?,
            None => None,
        };
        let exception = if first.is_some() {
            format!(", but not yet {}, which watches the keys", sites.consul)
        } else {
            String::new()
        };
        let awaited = if first.is_some() {
            first
        } else {
            hosts_with_agents(sites).await
        };
        match awaited {
            None => quiet_rounds += 1,
            Some(awaited) if sites.is_late(start) => {
                return Err(CliError::Refused(format!(
                    "the agents have not stopped on {awaited}; start the others again, or retry \
                     the command; nothing was changed"
                )));
            }
            Some(awaited) => {
                quiet_rounds = 0;
                let request = format!("stop the agents now{exception}; waiting for {awaited}");
                if request != shown {
                    sites.printer.note(&request);
                    shown = request;
                }
            }
        }
        if quiet_rounds == QUIET_ROUNDS {
            return Ok(());
        }
        sleep(ROUND).await;
        sites.ask_again().await?;
        if !sites.is_forced() {
            for keys in all.iter_mut() {
                sites.pass(&keys.new_obstacles(sites).await)?;
            }
        }
    }
}

/// A blocking query hears of a change at once, also of one just before the agent stops.
async fn follow_index(consul: Consul, newest: watch::Sender<Option<u64>>) {
    loop {
        let start = Instant::now();
        let known = *newest.borrow();
        let answer = consul
            .send(&format!(
                "{CONSUL_INDEX_PATH}&wait=30s&index={}",
                known.unwrap_or(0)
            ))
            .await;
        match answer.ok().and_then(|answer| answer.index) {
            index if index > known => drop(newest.send_replace(index)),
            // A long poll is sent again at once.
            _ => sleep(ROUND.saturating_sub(start.elapsed())).await,
        }
    }
}

impl WatchedKeys {
    async fn obstacles(&mut self, sites: &Sites<'_>) -> Result<Vec<String>, CliError> {
        self.space.check_token().await?;
        let index = self.space.consul_index().await?;
        let state = self.space.compare().await?;
        self.compared = index;
        self.only_here = state
            .differences
            .iter()
            .filter_map(|key| key.here.as_ref())
            .map(|entry| entry.record.revision)
            .collect();
        let datacenter = &self.space.datacenter;
        if let Some(names) = some_names(&state.left_out) {
            sites.printer.note(&format!(
                "warning: these keys of the datacenter {datacenter} cannot move, and the plan says why: {names}"
            ));
        }
        let held = some_names(&state.held).map(|names| {
            format!(
                "locks are held in Consul's datacenter {datacenter}: {names}; stop their programs"
            )
        });
        let different = state
            .differences
            .iter()
            .filter(|key| key.step != Step::Ignore)
            .map(|key| &key.name);
        let different = some_names(different)
            .map(|names| format!("keys of the datacenter {datacenter} are not copied: {names}; apply the import again, with --prefer-consul if they have changed here"));
        Ok(held.into_iter().chain(different).collect())
    }

    fn unknown(&self, error: &CliError) -> String {
        let reason = error
            .message()
            .unwrap_or_default()
            .trim_end_matches("; nothing was changed");
        format!(
            "the locks and keys of the datacenter {} are unknown: {reason}",
            self.space.datacenter
        )
    }

    /// Compares the keys again if they may have changed.
    async fn new_obstacles(&mut self, sites: &Sites<'_>) -> Vec<String> {
        if self.compared.is_none() {
            // Nothing tells of a change, so the last comparison that succeeds counts.
            return self.obstacles(sites).await.unwrap_or_default();
        }
        let hosts = sites
            .hosts
            .iter()
            .filter(|host| host.datacenter == self.space.datacenter);
        let newest = hosts
            .filter_map(|host| host.consul_index)
            .max()
            .max(*self.newest.borrow());
        if newest <= self.compared {
            return Vec::new();
        }
        self.obstacles(sites).await.unwrap_or_else(|_| {
            let datacenter = &self.space.datacenter;
            vec![format!(
                "a key or a lock of the datacenter {datacenter} has changed while the agents stopped; start them again"
            )]
        })
    }
}
