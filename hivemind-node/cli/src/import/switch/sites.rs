//! The sites that a command switches: their hosts, the decision about them, and the guards of both
//! directions.

use std::collections::BTreeSet;
use std::time::Duration;

use clap::Args;
use hivemind_api::text_table::table;
use hivemind_api::{ConsulHost, ConsulHosts, ConsulSwitch, PortOwner};
use hivemind_client::internal::routes;
use hivemind_core::printable::Printable;
use hivemind_core::wire::site::SiteName;
use tokio::task::JoinSet;
use tokio::time::{Instant, sleep};

use crate::connection::client::ApiClient;
use crate::data::kv::content_of;
use crate::error::CliError;
use crate::import::cluster;
use crate::import::consul::connection::{ConnectionArgs, Consul};
use crate::terminal::printer::Printer;
use hivemind_core::duration_text::parse as parse_duration;

/// The time between two requests to a host. It accepts only one new connection per second from
/// another one.
pub(super) const ROUND: Duration = Duration::from_millis(1_500);
const HOSTS: &str = "/api/v1/consul-hosts";
/// The number of hosts that are asked at once.
const PARALLEL_REQUESTS: usize = 32;
/// The number of names that a message lists.
const MAX_NAMES: usize = 8;

#[derive(Clone, Debug, Args)]
pub(crate) struct SwitchArgs {
    /// Only the hosts of this site. Can be repeated. Default: the whole cluster
    #[arg(long, value_name = "NAME")]
    site: Vec<SiteName>,
    /// Continue despite held locks, keys that are not copied, and hosts that cannot be reached. A
    /// lock can then have two holders
    #[arg(long)]
    force: bool,
    /// How long to wait for the agents, and for the hosts
    #[arg(long, value_name = "TIME", default_value = "10m", value_parser = parse_duration)]
    timeout: Duration,
    #[command(flatten)]
    connection: ConnectionArgs,
}

pub(super) struct Sites<'a> {
    pub(super) client: ApiClient,
    pub(super) consul: Consul,
    pub(super) printer: &'a Printer,
    args: &'a SwitchArgs,
    names: BTreeSet<Option<String>>,
    /// Their hosts, with the last responses.
    pub(super) hosts: Vec<ConsulHost>,
    other_hosts: Vec<ConsulHost>,
    /// Whether the cluster knows the datacenters of all their hosts.
    are_declared: bool,
    pub(super) decision: ConsulSwitch,
    /// The revision of the decision. 0 if there is none.
    revision: u64,
}

pub(super) async fn list(
    client: &ApiClient,
    consistency: &str,
) -> Result<Vec<ConsulHost>, CliError> {
    Ok(client
        .get::<ConsulHosts>(&format!("{HOSTS}?consistency={consistency}"))
        .await?
        .hosts)
}

/// Each host first reads the decision, and follows it.
pub(super) async fn ask(client: &ApiClient, listed: Vec<ConsulHost>) -> ConsulHosts {
    let request = |host: &ConsulHost| {
        let client = client.clone();
        let host = host.clone();
        async move {
            let answer = client.get(&format!("{HOSTS}/{}", host.name)).await;
            answer.unwrap_or_else(|error| ConsulHost {
                problem: error.message().map(str::to_owned),
                ..host
            })
        }
    };
    let mut hosts: Vec<ConsulHost> = Vec::new();
    for some in listed.chunks(PARALLEL_REQUESTS) {
        hosts.extend(
            some.iter()
                .map(request)
                .collect::<JoinSet<_>>()
                .join_all()
                .await,
        );
    }
    hosts.sort_unstable_by(|one, other| one.name.cmp(&other.name));
    ConsulHosts { hosts }
}

pub(super) fn text(list: &ConsulHosts) -> String {
    let row = |host: &ConsulHost| {
        let ports = match host.ports {
            PortOwner::Unknown => "unknown",
            PortOwner::Agent => "agent",
            PortOwner::Free => "free",
            PortOwner::Hivemind => "hivemind",
        };
        let note = host.problem.as_deref().unwrap_or(if host.standby {
            ""
        } else {
            "it has no standby"
        });
        [
            host.name.as_str(),
            host.site.as_deref().unwrap_or("-"),
            &host.datacenter,
            &host.region,
            ports,
            note,
        ]
        .map(str::to_owned)
        .to_vec()
    };
    table(
        &["HOST", "SITE", "DATACENTER", "REGION", "PORTS", "NOTE"],
        list.hosts.iter().map(row),
    )
}

/// The first names of a list, for a message. `None` if it is empty.
pub(super) fn some_names(names: impl IntoIterator<Item = impl AsRef<str>>) -> Option<String> {
    let names: Vec<String> = names
        .into_iter()
        .map(|name| Printable(name.as_ref()).to_string())
        .collect();
    match names.len() {
        0 => None,
        1..=MAX_NAMES => Some(names.join(", ")),
        count => Some(format!(
            "{} and {} more",
            names[..MAX_NAMES].join(", "),
            count - MAX_NAMES
        )),
    }
}

/// Whether the applications of a site use hivemind.
pub(crate) async fn has_switched(client: &ApiClient, site: Option<&str>) -> Result<bool, CliError> {
    Ok(read_decision(client).await?.0.includes(site))
}

async fn read_decision(client: &ApiClient) -> Result<(ConsulSwitch, u64), CliError> {
    let entries = cluster::find_entries(client, ConsulSwitch::TABLE, "")
        .await?
        .unwrap_or_default();
    let Some(entry) = entries.by_key.get(ConsulSwitch::KEY) else {
        return Ok(Default::default());
    };
    let decision = serde_json::from_slice(&content_of(&entry.record)?).map_err(|error| {
        CliError::Refused(format!(
            "the key {} of the table {} is invalid: {error}; delete it",
            ConsulSwitch::KEY,
            ConsulSwitch::TABLE
        ))
    })?;
    Ok((decision, entry.record.revision))
}

impl<'a> Sites<'a> {
    pub(super) async fn read(
        client: ApiClient,
        args: &'a SwitchArgs,
        printer: &'a Printer,
    ) -> Result<Self, CliError> {
        let consul = Consul::new(&args.connection)?;
        let is_chosen = |host: &ConsulHost| {
            args.site.is_empty()
                || args
                    .site
                    .iter()
                    .any(|site| Some(site.as_str()) == host.site.as_deref())
        };
        let (hosts, other_hosts): (Vec<_>, Vec<_>) = list(&client, "linearizable")
            .await?
            .into_iter()
            .partition(is_chosen);
        let names: BTreeSet<_> = hosts.iter().map(|host| host.site.clone()).collect();
        if let Some(site) = args
            .site
            .iter()
            .find(|site| !names.contains(&Some(site.to_string())))
        {
            return Err(CliError::Refused(format!(
                "no host of the site {site} has the role consul_api; see `hivemind consul status`"
            )));
        }
        if hosts.is_empty() {
            return Err(CliError::refused(
                "no host has the role consul_api; give it to each host with an agent",
            ));
        }
        let (decision, revision) = read_decision(&client).await?;
        let are_declared = hosts.iter().all(|host| !host.datacenter.is_empty());
        let hosts = ask(&client, hosts).await.hosts;
        Ok(Sites {
            client,
            consul,
            printer,
            args,
            names,
            hosts,
            other_hosts,
            are_declared,
            decision,
            revision,
        })
    }

    /// Includes the hosts that have joined since.
    pub(super) async fn ask_again(&mut self) -> Result<(), CliError> {
        let mut hosts = list(&self.client, "local").await?;
        hosts.retain(|host| self.names.contains(&host.site));
        self.hosts = ask(&self.client, hosts).await.hosts;
        Ok(())
    }

    pub(super) fn is_forced(&self) -> bool {
        self.args.force
    }

    pub(super) fn is_switched(&self, host: &ConsulHost) -> bool {
        self.decision.includes(host.site.as_deref())
    }

    /// Whether a wait that began at `start` is over.
    pub(super) fn is_late(&self, start: Instant) -> bool {
        start.elapsed() >= self.args.timeout
    }

    /// Whether any site of a datacenter has switched, chosen or not.
    pub(super) fn has_switched_part(&self, datacenter: &str) -> bool {
        self.hosts
            .iter()
            .chain(&self.other_hosts)
            .any(|host| host.datacenter == datacenter && self.is_switched(host))
    }

    /// What the hosts have against a switch, or with `switches` false against a rollback.
    pub(super) fn obstacles(&self, switches: bool) -> Vec<String> {
        let mut obstacles = Vec::new();
        for host in &self.hosts {
            if host.ports == PortOwner::Unknown {
                obstacles.push(format!(
                    "{} cannot be asked: {}",
                    host.name,
                    host.problem.as_deref().unwrap_or_default()
                ));
            } else if !host.standby && (!switches || host.ports == PortOwner::Agent) {
                obstacles.push(format!(
                    "{} takes each free port; set roles.consul_api.standby = true there, and restart it",
                    host.name
                ));
            }
        }
        let datacenters: BTreeSet<&String> =
            self.hosts.iter().map(|host| &host.datacenter).collect();
        // Until a host has declared its datacenter, it can be in any.
        let shares_keys = |host: &ConsulHost| {
            host.datacenter.is_empty() || datacenters.contains(&host.datacenter)
        };
        let left = self
            .other_hosts
            .iter()
            .filter(|host| shares_keys(host) && self.is_switched(host) != switches);
        if let Some(names) = some_names(left.map(|host| &host.name)) {
            obstacles.push(format!(
                "hosts of other sites share the keys and locks of this datacenter: {names}; include their sites"
            ));
        }
        let named: BTreeSet<_> = self
            .hosts
            .iter()
            .filter(|host| !host.datacenter.is_empty())
            .map(|host| (&host.site, &host.datacenter))
            .collect();
        let has_several = named
            .iter()
            .any(|(_, one)| named.first().is_some_and(|(_, first)| one != first));
        if switches && has_several && (named.len() > self.names.len() || !self.are_declared) {
            let advice = "each site must name only one, and each host must have declared it";
            obstacles.push(format!(
                "the services of several datacenters would merge; {advice}; see `hivemind consul status`"
            ));
        }
        if switches {
            obstacles.extend(
                datacenters
                    .into_iter()
                    .filter_map(|datacenter| self.divided_keys(datacenter)),
            );
        }
        obstacles
    }

    /// In Consul, all hosts of a datacenter share their locks.
    fn divided_keys(&self, datacenter: &str) -> Option<String> {
        let hosts = self
            .hosts
            .iter()
            .chain(&self.other_hosts)
            .filter(|host| host.datacenter == datacenter);
        let regions: BTreeSet<&String> = hosts.map(|host| &host.region).collect();
        if regions.len() < 2 {
            return None;
        }
        let names = some_names(regions)?;
        Some(format!(
            "the datacenter {datacenter} would have separate locks in {names}; give its hosts the same roles.consul_api.region"
        ))
    }

    /// Refuses if there are obstacles. A forced command only prints them.
    pub(super) fn pass(&self, obstacles: &[String]) -> Result<(), CliError> {
        if !obstacles.is_empty() && !self.is_forced() {
            return Err(CliError::Refused(format!(
                "{}\nnothing was changed; to accept these risks, add --force",
                obstacles.join("\n")
            )));
        }
        for obstacle in obstacles {
            self.printer.note(&format!("ignored: {obstacle}"));
        }
        Ok(())
    }

    /// Writes the decision with these sites, or without them.
    pub(super) async fn decide(&mut self, is_switched: bool) -> Result<(), CliError> {
        for site in &self.names {
            self.decision.set(site.as_deref(), is_switched);
        }
        self.save().await
    }

    /// Fails if another command has written the decision since this one has read it.
    pub(super) async fn save(&mut self) -> Result<(), CliError> {
        let table = ConsulSwitch::TABLE;
        if !self.client.exists(&routes::stream(table)).await? {
            cluster::create_table(&self.client, table).await?;
        }
        let json = serde_json::to_vec(&self.decision).expect("the keys of its map are texts");
        let steps = vec![cluster::set_step(
            ConsulSwitch::KEY.to_owned(),
            &json,
            0,
            Some(self.revision),
        )];
        let written = match cluster::transact(&self.client, table, steps).await {
            Err(CliError::Refused(_)) if read_decision(&self.client).await?.1 != self.revision => {
                return Err(CliError::refused(
                    "another command has begun to switch meanwhile; run one at a time; see `hivemind consul status`",
                ));
            }
            written => written?,
        };
        self.revision = written
            .records
            .first()
            .map_or(written.revision, |entry| entry.record.revision);
        Ok(())
    }

    /// The hosts for which the command still waits, with their problems. A forced command does not
    /// wait for a host without a response.
    pub(super) fn awaited(&self, is_done: impl Fn(&ConsulHost) -> bool) -> Option<String> {
        let hosts = self.hosts.iter().filter(|host| {
            if host.ports == PortOwner::Unknown {
                !self.is_forced()
            } else {
                !is_done(host)
            }
        });
        some_names(hosts.map(|host| {
            host.problem.as_ref().map_or_else(
                || host.name.clone(),
                |problem| format!("{} ({problem})", host.name),
            )
        }))
    }

    /// The hosts of other sites use the keys of these sites by `?dc=`. A request makes them follow
    /// the decision at once.
    pub(super) async fn tell_other_sites(&self) {
        let serving = self
            .other_hosts
            .iter()
            .filter(|host| self.is_switched(host))
            .cloned()
            .collect();
        let answers = ask(&self.client, serving).await.hosts;
        if let Some(names) = some_names(
            answers
                .iter()
                .filter(|host| host.ports == PortOwner::Unknown)
                .map(|host| &host.name),
        ) {
            self.printer.note(&format!(
                "warning: these hosts of other sites have not answered, and can follow 30 s later: {names}"
            ));
        }
    }

    /// Waits until all hosts have followed the decision.
    pub(super) async fn wait_for_hosts(
        &mut self,
        is_done: impl Fn(&ConsulHost) -> bool,
    ) -> Result<(), CliError> {
        self.tell_other_sites().await;
        let start = Instant::now();
        let mut shown = String::new();
        loop {
            self.ask_again().await?;
            let Some(awaited) = self.awaited(&is_done) else {
                return Ok(());
            };
            if self.is_late(start) {
                return Err(CliError::NoAnswer(format!(
                    "these hosts have not followed: {awaited}"
                )));
            }
            if awaited != shown {
                self.printer.note(&format!("waiting for {awaited}"));
                shown = awaited;
            }
            sleep(ROUND).await;
        }
    }

    pub(super) fn print(self, note: &str) -> Result<(), CliError> {
        self.printer
            .result(&ConsulHosts { hosts: self.hosts }, text)?;
        self.printer.note(note);
        Ok(())
    }
}
