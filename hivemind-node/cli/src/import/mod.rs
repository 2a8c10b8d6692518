//! `hivemind import consul`: plans, makes and verifies the move of a site from Consul.
//!
//! All three modes first read everything from both systems, and decide what to write. Each subject
//! has a file that adds its lines to the [`Plan`], and that can apply its decisions. The ledger
//! makes that repeatable. With `--host-only`, there is no [`SharedData`].

mod checks;
mod clients;
mod cluster;
mod consul;
mod datacenter;
mod dns;
mod dns_answers;
mod endpoints;
mod gaps;
mod host_files;
mod key_paths;
mod keys;
mod ledger;
mod outside;
mod plan;
mod protections;
mod services;
mod settings;
mod shared;
pub(crate) mod switch;
mod tokens;
mod toml_table;
mod unsupported;
mod verify;

use std::net::{Ipv4Addr, SocketAddr};
use std::path::PathBuf;

use clap::{Args, Subcommand};
use hivemind_daemon::roles::DNS_ROLE;

use self::cluster::Cluster;
use self::consul::agent_files::AgentFiles;
use self::consul::connection::{ConnectionArgs, Consul};
use self::consul::site::Site;
use self::datacenter::Datacenters;
use self::dns_answers::DnsServer;
use self::endpoints::{Endpoints, tcp_addresses};
use self::gaps::Gaps;
use self::host_files::HostFiles;
use self::ledger::Winner;
use self::plan::{Kind, Plan, Verdict};
use self::services::Services;
use self::shared::SharedData;
use self::tokens::Scope;
use crate::connection::server_address::ServerArgs;
use crate::error::CliError;
use crate::stop_signals::StopSignals;
use crate::terminal::printer::Printer;

/// Where the packages of Consul put the files of an agent.
const DEFAULT_FOLDER: &str = "/etc/consul.d";
const INCOMPLETE: &str = "the import is incomplete, and nothing is lost; when the cause is gone, the same command finishes it";

#[derive(Clone, Debug, Subcommand)]
pub(crate) enum ImportSubcommand {
    /// Plan, apply or verify a migration from a running Consul
    ///
    /// Run it once in each datacenter, and then with --host-only on each other host that has an
    /// agent. It changes nothing in Consul. Running it again copies what has changed there, and
    /// keeps what was changed here.
    #[command(after_help = "\
Exit status of --verify:
  0  no line needs a decision
  1  a line needs one, or a system has refused a request
  3  a system has not answered

Example:
  hivemind import consul /etc/consul.d --consul-token-file token --credential-file admin-credential")]
    Consul(ConsulArgs),
}

#[derive(Clone, Debug, Args)]
pub(crate) struct ConsulArgs {
    /// Directories and files of this host's agent, in JSON or HCL. Default: /etc/consul.d, if it
    /// exists
    #[arg(value_name = "PATH")]
    paths: Vec<PathBuf>,
    /// Copy the keys and outside services, adopt the tokens, and write host files
    #[arg(long)]
    apply: bool,
    /// Compare both systems: what they allow each client, the keys, the health of services and the
    /// DNS answers
    #[arg(long, conflicts_with = "apply")]
    verify: bool,
    /// Import only the files of this host's agent. That needs neither a management token nor a
    /// credential
    #[arg(long, conflicts_with_all = ["prefer_consul", "consul_dns", "dns"])]
    host_only: bool,
    /// After a trial: undo the changes of keys and outside services that were made here, and delete
    /// new keys in Consul's directories
    #[arg(long, conflicts_with = "verify")]
    prefer_consul: bool,
    /// Accept the lines with these ids, so that they need no decision
    #[arg(long, value_name = "ID", value_delimiter = ',', value_parser = plan::parse_id)]
    accept: Vec<String>,
    #[command(flatten)]
    connection: ConnectionArgs,
    /// DNS server of Consul. Default: that of the agent
    #[arg(long, value_name = "IP:PORT")]
    consul_dns: Option<SocketAddr>,
    /// DNS server of hivemind, for --verify. Default: that of this host
    #[arg(long, value_name = "IP:PORT", requires = "verify")]
    dns: Option<SocketAddr>,
}

/// What the import would write.
struct Import<'a> {
    site: &'a Site,
    cluster: &'a Cluster,
    /// `None` with `--host-only`.
    shared: Option<SharedData<'a>>,
    endpoints: Option<Endpoints<'a>>,
    host_files: Option<HostFiles>,
    gaps: Gaps,
}

pub(crate) async fn run(
    server: &ServerArgs,
    subcommand: &ImportSubcommand,
    printer: &Printer,
) -> Result<(), CliError> {
    let ImportSubcommand::Consul(args) = subcommand;
    let default_paths =
        Vec::from_iter(Some(PathBuf::from(DEFAULT_FOLDER)).filter(|folder| folder.exists()));
    let files = AgentFiles::read(if args.paths.is_empty() {
        &default_paths
    } else {
        &args.paths
    })?;
    let services = Services::translate(&files)?;
    let consul = Consul::new(&args.connection)?;
    let mut site = if args.host_only {
        Site::read_agent(&consul, &files).await?
    } else {
        Site::read(&consul).await?
    };
    let cluster = Cluster::read(server, &site, printer).await?;
    if args.prefer_consul && switch::has_switched(&cluster.client, cluster.site.as_deref()).await? {
        return Err(CliError::refused(
            "this site has switched, so --prefer-consul would undo the work of its programs; first run `hivemind consul back`",
        ));
    }
    let mut plan = Plan::default();
    let datacenters = if args.host_only {
        learn_from_shared_data(&mut site, &cluster, &mut plan).await?
    } else {
        Datacenters::read(&cluster.client).await?
    };
    datacenter::assign_nodes(&mut site);
    datacenters.plan(&site, &cluster, &mut plan);
    let mut import = Import::new(&site, &cluster)?;
    if !args.host_only {
        let winner = if args.prefer_consul {
            Winner::Consul
        } else {
            Winner::Hivemind
        };
        import.shared = Some(
            SharedData::plan(
                &site,
                &cluster,
                &datacenters,
                winner,
                &mut import.gaps,
                &mut plan,
            )
            .await?,
        );
        unsupported::plan(&consul, &site, &mut plan).await?;
        dns::plan_general(&site, &mut plan);
    }
    import.plan_host(&files, &services, &mut plan).await?;
    let consul_dns = args
        .consul_dns
        .map(|address| address.to_string())
        .or_else(|| dns_of_agent(&site, &consul));
    let consul_dns = consul_dns.map(|address| DnsServer::new(address, "--consul-dns"));
    if args.verify {
        plan.keep_only_decisions();
        import
            .verify(consul_dns, args.dns, &mut plan, printer)
            .await?;
    } else {
        import.forecast(consul_dns, &mut plan).await?;
    }
    for id in &args.accept {
        if !plan.accept(id) {
            printer.note(&format!("no line here has the id {id}"));
        }
    }
    let plan = plan.sorted();
    if args.verify {
        return report_comparison(&plan, printer);
    }
    if !args.apply {
        printer.data(&plan, Plan::text)?;
        printer.note(&format!(
            "{}; nothing was changed; to do this, add --apply",
            plan.summary()
        ));
        return Ok(());
    }
    apply_plan(import, &datacenters, &plan, printer).await
}

/// Makes the planned writes, unless a signal interrupts them.
async fn apply_plan(
    import: Import<'_>,
    datacenters: &Datacenters,
    plan: &Plan,
    printer: &Printer,
) -> Result<(), CliError> {
    if let Some(shared) = &import.shared {
        shared.check()?;
    }
    let mut signals = StopSignals::all()?;
    tokio::select! {
        result = import.apply(datacenters) => result.map_err(|error| error.after(INCOMPLETE))?,
        stop = signals.next() => {
            printer.note("the import was interrupted, and nothing is lost; the same command finishes it");
            return Err(stop.error());
        }
    }
    printer.result(plan, Plan::text)?;
    printer.note(&format!(
        "{}; this plan is applied; to compare both systems, use --verify",
        plan.summary()
    ));
    Ok(())
}

fn report_comparison(plan: &Plan, printer: &Printer) -> Result<(), CliError> {
    printer.data(plan, Plan::text)?;
    if plan.open_decisions() == 0 {
        printer.note(&plan.summary());
        return Ok(());
    }
    printer.note(&format!(
        "{}; remove the cause of each, or pass its id with --accept",
        plan.summary()
    ));
    Err(CliError::AlreadyReported)
}

/// Takes the rules of the anonymous token from the record that the import of the shared data has
/// left. Host files do not depend on them.
async fn learn_from_shared_data(
    site: &mut Site,
    cluster: &Cluster,
    plan: &mut Plan,
) -> Result<Datacenters, CliError> {
    let subject = "the shared data";
    let datacenters = match Datacenters::read(&cluster.client).await {
        Err(CliError::Denied(reason)) => {
            plan.add(Kind::Setting, subject, Verdict::Differs, reason);
            return Ok(Datacenters::default());
        }
        datacenters => datacenters?,
    };
    let own = datacenters.get(&site.agent.datacenter);
    plan.compare(
        subject,
        own.is_some(),
        "import it first, on one host and without --host-only; the advice here depends on it",
    );
    if let Some(own) = own {
        site.acl.anonymous = own.anonymous.clone();
    }
    Ok(datacenters)
}

/// `HOST:PORT`. A loopback address means the agent's machine.
fn dns_of_agent(site: &Site, consul: &Consul) -> Option<String> {
    let address = tcp_addresses(&site.agent.dns_addresses).next()?;
    let is_remote =
        consul.host != "localhost" && !consul.host.starts_with("127.") && consul.host != "[::1]";
    let needs_host = address.ip().is_unspecified() || (address.ip().is_loopback() && is_remote);
    Some(if needs_host {
        format!("{}:{}", consul.host, address.port())
    } else {
        address.to_string()
    })
}

/// On the port of the agent, Consul would answer for both systems.
fn dns_of_host(site: &Site, cluster: &Cluster) -> Option<SocketAddr> {
    let listen = cluster.setting(DNS_ROLE, "listen", |value| value.addresses(53))?;
    let mut address = listen.into_iter().find(|own| {
        tcp_addresses(&site.agent.dns_addresses).all(|agent| agent.port() != own.port())
    })?;
    if address.ip().is_unspecified() {
        address.set_ip(Ipv4Addr::LOCALHOST.into());
    }
    Some(address)
}

impl<'a> Import<'a> {
    fn new(site: &'a Site, cluster: &'a Cluster) -> Result<Self, CliError> {
        Ok(Import {
            site,
            cluster,
            shared: None,
            endpoints: Endpoints::find(&site.agent, cluster)?,
            host_files: HostFiles::open(cluster, &site.agent.datacenter)?,
            gaps: Gaps::of_other_hosts(site, cluster),
        })
    }

    /// The settings and services of this host.
    async fn plan_host(
        &mut self,
        files: &AgentFiles,
        services: &Services,
        plan: &mut Plan,
    ) -> Result<(), CliError> {
        let protected = match &self.shared {
            Some(shared) => shared.protected().clone(),
            None => self.cluster.protected_paths().await?,
        };
        let scope = Scope::new(self.site, self.cluster, &protected);
        settings::plan(
            self.site,
            self.cluster,
            self.endpoints.as_ref(),
            &scope,
            files,
            plan,
        );
        settings::plan_restart(self.cluster, plan).await?;
        services.plan(self.site, self.host_files.as_mut(), &mut self.gaps, plan)
    }

    /// The keys and DNS answers after the import. A name can have the instances of any host, so it
    /// counts as shared.
    async fn forecast(
        &self,
        consul_dns: Option<DnsServer>,
        plan: &mut Plan,
    ) -> Result<(), CliError> {
        let Some(shared) = &self.shared else {
            return Ok(());
        };
        shared.keys.plan(plan);
        match consul_dns {
            Some(mut consul_dns) => {
                dns::plan(self.site, self.cluster, &self.gaps, &mut consul_dns, plan).await?
            }
            None => plan.remark(
                Kind::Dns,
                "all names",
                Verdict::Differs,
                "this agent has no DNS server to compare with; pass --consul-dns",
            ),
        }
        Ok(())
    }

    async fn apply(self, datacenters: &Datacenters) -> Result<(), CliError> {
        let refusals = match self.shared {
            Some(shared) => shared.apply(self.site, self.cluster, datacenters).await?,
            None => Vec::new(),
        };
        if let Some(files) = self.host_files {
            files.apply(self.cluster).await?;
        }
        if refusals.is_empty() {
            Ok(())
        } else {
            Err(CliError::Refused(refusals.join("\n")))
        }
    }

    async fn verify(
        &self,
        consul_dns: Option<DnsServer>,
        own_dns: Option<SocketAddr>,
        plan: &mut Plan,
        printer: &Printer,
    ) -> Result<(), CliError> {
        let Import {
            site,
            cluster,
            gaps,
            ..
        } = self;
        let mut pending = Vec::from_iter(self.host_files.iter().flat_map(HostFiles::pending));
        if let Some(shared) = &self.shared {
            pending.extend(shared.pending());
        }
        if !pending.is_empty() {
            let detail = "it has tokens or services to write; run it with --apply";
            plan.add_about(
                &format!("{pending:?}"),
                Kind::Other,
                "the plan",
                Verdict::Differs,
                detail,
            );
        }
        if let Some(endpoints) = &self.endpoints {
            clients::verify(
                site,
                cluster,
                endpoints,
                &cluster.protected_paths().await?,
                plan,
            )
            .await?;
        }
        verify::health(site, cluster, gaps, plan);
        let Some(shared) = &self.shared else {
            return Ok(());
        };
        shared.keys.verify(plan);
        match (consul_dns, own_dns.or_else(|| dns_of_host(site, cluster))) {
            (Some(mut consul_dns), Some(own_dns)) => {
                let mut own_dns = DnsServer::new(own_dns.to_string(), "--dns");
                verify::dns(site, cluster, gaps, &mut consul_dns, &mut own_dns, plan).await?;
            }
            (None, _) => {
                printer.note("DNS answers are not compared, because this agent has no DNS server; pass --consul-dns")
            }
            (_, None) => {
                printer.note("DNS answers are not compared, because this host has no DNS server on another port; name one with --dns")
            }
        }
        Ok(())
    }
}
