//! `hivemind service`: changes the services of the node's own host.

use std::fmt;

use clap::{Args, Subcommand};
use hivemind_api::model::{
    DrainBody, HostServicesResult, ListedInstance, ReportBody, ReportedStatus,
};
use hivemind_client::internal::percent_encoded;
use hivemind_core::wire::access::Label;
use hivemind_sections::ServiceSelector;
use hivemind_sections::catalog::ServiceEntry;
use serde_json::{Value, json};

use super::checked_resume::wait_until_healthy;
use super::configs::{ServicesArgs, list_services};
use crate::cluster::drain_checks::refuse_outage;
use crate::cluster::drain_wait::wait_for_clients;
use crate::connection::client::ApiClient;
use crate::error::CliError;
use crate::terminal::printer::Printer;
use crate::value_parsers::{parse_meta, parse_seconds};

const PATH: &str = "/api/v1/host/services";
const INSTANCES: &str = "/api/v1/host/instances";

// Subcommands of `hivemind service`. Changes concern the host of the node that receives the
// request.
#[derive(Clone, Debug, Subcommand)]
pub(crate) enum ServiceSubcommand {
    /// List the services of all hosts
    #[command(after_help = "Example:\n  hivemind service list")]
    List(ServicesArgs),
    /// Show the instances of a service. Exit status 1 if it has none
    #[command(after_help = "Example:\n  hivemind service show web")]
    Show {
        /// Name of the service
        name: String,
    },
    /// Register a service of this host, or replace the registered one with this name and port. It
    /// stays until you delete it
    #[command(
        name = "create",
        visible_alias = "set",
        alias = "add",
        after_help = "\
Example:
  hivemind service create web --port 8080 --check /health
  hivemind service create db --port 5432 -- /usr/local/bin/check-db --verbose
  hivemind service create mailer --check-ttl 30s"
    )]
    Add(Box<ServiceArgs>),
    /// Remove a registered service of this host
    #[command(
        name = "delete",
        alias = "remove",
        after_help = "Example:\n  hivemind service delete web"
    )]
    Remove {
        /// Its name or id.
        #[command(flatten)]
        service: ServiceChoice,
    },
    /// Stop sending clients to a service of this host, for example before a deployment
    #[command(after_help = "Example:\n  hivemind service drain web --wait")]
    Drain {
        /// Its name or id.
        #[command(flatten)]
        service: ServiceChoice,
        /// Return when clients no longer send new requests to the service, after 10 seconds
        #[arg(long)]
        wait: bool,
        /// Reason, for other operators. `hivemind services` shows it
        #[arg(long, value_name = "TEXT", value_parser = Label::new)]
        reason: Option<Label>,
        /// Also drain the last healthy instance of a service or tag
        #[arg(long)]
        allow_outage: bool,
    },
    /// Send clients to a drained service again, as soon as it has passed a new health check
    #[command(
        after_help = "Example:\n  hivemind service resume web\n  hivemind service resume web --wait"
    )]
    Resume {
        /// Its name or id.
        #[command(flatten)]
        service: ServiceChoice,
        /// Wait until it has passed that check. If it does not, it stays drained, and the exit
        /// status is 1
        #[arg(long)]
        wait: bool,
        /// The longest time to wait
        #[arg(long, value_name = "TIME", default_value = "1min", value_parser = parse_seconds, requires = "wait")]
        timeout: u32,
    },
    /// Report the health of a service that has a `check_ttl`
    #[command(
        after_help = "Example:\n  hivemind service report web --status warning --output \"the disk is almost full\""
    )]
    Report {
        /// Its name or id.
        #[command(flatten)]
        service: ServiceChoice,
        /// Whether it can serve requests: passing, warning or failing
        #[arg(long, value_parser = parse_reported_status)]
        status: ReportedStatus,
        /// Why it cannot, or what an operator should look at
        #[arg(long, value_name = "TEXT", default_value = "")]
        output: String,
    },
}

// Selects services of this host.
#[derive(Clone, Debug, Args)]
#[group(required = true, multiple = false)]
pub(crate) struct ServiceChoice {
    /// Name of the service, or name and port: web:8080
    service: Option<ServiceSelector>,
    /// Id of one instance, instead of the name
    #[arg(long)]
    id: Option<String>,
}

impl ServiceChoice {
    fn selects(&self, listed: &ListedInstance) -> bool {
        match &self.service {
            Some(service) => service.selects(listed.written_name(), listed.port),
            None => self.id.as_ref() == Some(&listed.id),
        }
    }

    fn path(&self, action: &str) -> String {
        let segment = |text: &str| percent_encoded(text).replace('/', "%2F");
        match &self.id {
            Some(id) => format!("{INSTANCES}/{}/{action}", segment(id)),
            None => format!(
                "{PATH}/{}/{action}",
                segment(&self.to_string()).replace("%3A", ":")
            ),
        }
    }
}

impl fmt::Display for ServiceChoice {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        self.service.iter().try_for_each(|service| service.fmt(f))?;
        self.id.iter().try_for_each(|id| write!(f, "--id {id:?}"))
    }
}

#[derive(Clone, Debug, Args)]
pub(crate) struct ServiceArgs {
    /// Name of the service
    pub name: String,
    /// TCP port. Without it, the service is a worker: it needs a health check, and has no clients
    #[arg(long, value_parser = clap::value_parser!(u16).range(1..))]
    pub port: Option<u16>,
    /// Id of this instance. Default: its name and port identify it
    #[arg(long)]
    pub id: Option<String>,
    /// IP address or host name of the instance. Default: the addresses of the host
    #[arg(long, value_name = "ADDRESS", value_parser = parse_address)]
    pub address: Option<String>,
    /// Metadata; repeatable
    #[arg(long, value_name = "NAME=VALUE", value_parser = parse_meta)]
    pub meta: Vec<(String, String)>,
    /// Tag; repeatable. The instance is also found as TAG.NAME.service.hive
    #[arg(long = "tag", value_name = "TAG")]
    pub tags: Vec<String>,
    /// Share of requests relative to the other instances, 1 to 256. Default: 1
    #[arg(long, value_name = "N")]
    pub weight: Option<u16>,
    /// What clients get if the checks of all instances fail: all or empty. Default: all
    #[arg(long, value_name = "all|empty")]
    pub when_all_fail: Option<String>,
    /// Health check: a path at the published address, or a URL with http://, https://, grpc://,
    /// grpcs:// or tcp://; repeatable
    #[arg(long, value_name = "URL")]
    pub check: Vec<String>,
    /// TTL check: the service must report its health at least once in this time
    #[arg(long, value_name = "TIME", value_parser = parse_seconds)]
    pub check_ttl: Option<u32>,
    /// Time between two checks. Default: 5s
    #[arg(long, value_name = "TIME", value_parser = parse_seconds)]
    pub check_interval: Option<u32>,
    /// Timeout of each check. Default: 2s
    #[arg(long, value_name = "TIME", value_parser = parse_seconds)]
    pub check_timeout: Option<u32>,
    /// Number of failures in a row after which the service is failing. Default: 2
    #[arg(long, value_name = "N")]
    pub check_failures: Option<u32>,
    /// Number of successes in a row after which it is no longer failing. Default: 1
    #[arg(long, value_name = "N")]
    pub check_successes: Option<u32>,
    /// Text that the response must contain
    #[arg(long, value_name = "TEXT")]
    pub check_body: Option<String>,
    /// Method of the request. Default: GET
    #[arg(long, value_name = "METHOD", requires = "check")]
    pub check_method: Option<String>,
    /// Header of the request, such as 'Host: www.example.org'; repeatable
    #[arg(long = "check-header", value_name = "NAME: VALUE", requires = "check", value_parser = parse_header)]
    pub check_headers: Vec<(String, String)>,
    /// Body of the request
    #[arg(long, value_name = "TEXT", requires = "check")]
    pub check_request_body: Option<String>,
    /// Follow redirects, and pass only with a status from 200 to 299
    #[arg(long, requires = "check")]
    pub check_follow_redirects: bool,
    /// Accept any certificate of an https:// or grpcs:// server
    #[arg(long)]
    pub check_any_certificate: bool,
    /// Health check: a program, by its absolute path, with its arguments
    #[arg(last = true, value_name = "PROGRAM", conflicts_with_all = ["check", "check_ttl"])]
    pub program: Vec<String>,
}

pub(crate) async fn run(
    client: &ApiClient,
    subcommand: &ServiceSubcommand,
    printer: &Printer,
) -> Result<(), CliError> {
    match subcommand {
        ServiceSubcommand::List(args) => list_services(client, args, printer).await,
        ServiceSubcommand::Show { name } => {
            list_services(
                client,
                &ServicesArgs {
                    name: Some(name.clone()),
                    failed: false,
                },
                printer,
            )
            .await
        }
        ServiceSubcommand::Add(args) => add(client, args, printer).await,
        ServiceSubcommand::Remove { service } => remove(client, service, printer).await,
        ServiceSubcommand::Drain {
            service,
            wait,
            reason,
            allow_outage,
        } => {
            if !allow_outage {
                refuse_outage(client, None, |listed| service.selects(listed), printer).await?;
            }
            drain(client, service, reason.as_ref(), *wait, printer).await
        }
        ServiceSubcommand::Resume {
            service,
            wait,
            timeout,
        } => resume(client, service, wait.then_some(*timeout), printer).await,
        ServiceSubcommand::Report {
            service,
            status,
            output,
        } => report(client, service, *status, output, printer).await,
    }
}

async fn add(client: &ApiClient, args: &ServiceArgs, printer: &Printer) -> Result<(), CliError> {
    if args.port.is_none() {
        check_worker(args)?;
    }
    let path = match &args.id {
        Some(id) => ServiceChoice {
            service: None,
            id: Some(id.clone()),
        }
        .path("register"),
        None => PATH.to_owned(),
    };
    let result: HostServicesResult = client.post(&path, &keys(args)).await?;
    printer.result(&result, |result| {
        format!(
            "registered {}; it stays until `hivemind service delete`\n",
            names(result)
        )
    })
}

/// The node would refuse these mistakes too, but in the words of a host file.
fn check_worker(args: &ServiceArgs) -> Result<(), CliError> {
    let mistake = if args.address.is_some() {
        "--address needs a port; add --port, or remove --address for a worker"
    } else if args.check.iter().any(|check| check.starts_with('/')) {
        "a path as a check needs a port; add --port, or write a full URL for a worker"
    } else if args.check.is_empty() && args.check_ttl.is_none() && args.program.is_empty() {
        "a service needs a port or a health check; add --port, or for a worker without clients \
         --check, --check-ttl or `-- PROGRAM`"
    } else {
        return Ok(());
    };
    Err(CliError::Usage(mistake.to_owned()))
}

/// The options as the keys of a host file.
fn keys(args: &ServiceArgs) -> Value {
    let table = |pairs: &[(String, String)]| {
        (!pairs.is_empty()).then(|| Value::from_iter(pairs.iter().cloned()))
    };
    let mut keys = json!({
        "name": args.name,
        "port": args.port,
        "address": args.address,
        "tags": args.tags,
        "meta": table(&args.meta),
        "weight": args.weight,
        "when_all_fail": args.when_all_fail,
        "check_interval": args.check_interval,
        "check_timeout": args.check_timeout,
        "check_failures": args.check_failures,
        "check_successes": args.check_successes,
        "check_body": args.check_body,
        "check_method": args.check_method,
        "check_headers": table(&args.check_headers),
        "check_request_body": args.check_request_body,
        "check_follow_redirects": args.check_follow_redirects.then_some(true),
        "check_verify": args.check_any_certificate.then_some(false),
    });
    let checks: Vec<String> = args
        .check
        .iter()
        .cloned()
        .chain(args.check_ttl.map(|seconds| format!("{seconds}s")))
        .collect();
    if !args.program.is_empty() {
        keys["check"] = json!(args.program);
    } else if args.id.is_some() || checks.len() > 1 {
        keys["checks"] = json!(checks);
    } else {
        keys["check"] = json!(args.check.first());
        keys["check_ttl"] = json!(args.check_ttl);
    }
    // Without this key, an instance with an id and no port is in DNS.
    if args.id.is_some() && args.port.is_none() {
        keys["worker"] = json!(true);
    }
    // The two routes have different keys, and refuse an unknown one even without a value.
    keys.as_object_mut()
        .expect("it is an object")
        .retain(|_, value| !value.is_null());
    keys
}

async fn remove(
    client: &ApiClient,
    service: &ServiceChoice,
    printer: &Printer,
) -> Result<(), CliError> {
    let result = change(client, service, "remove").await?;
    print_warning(&result, printer);
    printer.result(&result, |result| format!("removed {}\n", names(result)))
}

async fn drain(
    client: &ApiClient,
    service: &ServiceChoice,
    reason: Option<&Label>,
    wait: bool,
    printer: &Printer,
) -> Result<(), CliError> {
    let body = DrainBody {
        reason: reason.map(ToString::to_string),
    };
    let result: HostServicesResult = client.post(&service.path("drain"), &body).await?;
    print_warning(&result, printer);
    // An id does not show its service.
    let label = service
        .service
        .as_ref()
        .map(|selector| [selector.name.as_str()]);
    wait_for_clients(
        client,
        wait,
        label.as_ref().map(|label| &label[..]),
        printer,
    )
    .await?;
    // A script stops the service next.
    if wait && result.incomplete {
        return Err(CliError::ResultUnknown(format!(
            "drained {}, but the registry may have further instances; retry the command, or \
             select each instance with --id",
            names(&result)
        )));
    }
    printer.result(&result, |result| {
        format!(
            "drained {}: clients do not get it until `hivemind service resume {service}`\n",
            names(result)
        )
    })
}

/// With `wait_seconds`, the service must pass its health check first, within that time.
async fn resume(
    client: &ApiClient,
    service: &ServiceChoice,
    wait_seconds: Option<u32>,
    printer: &Printer,
) -> Result<(), CliError> {
    let (action, effect) = match wait_seconds {
        Some(seconds) => {
            wait_until_healthy(client, &service.path("check"), seconds).await?;
            ("resume?checked=true", "it has passed its health check")
        }
        None => (
            "resume",
            "clients get it again, unless its health check fails",
        ),
    };
    print_resume(&change(client, service, action).await?, effect, printer)
}

/// Says what was resumed, with this `effect`, and what stays drained.
fn print_resume(
    result: &HostServicesResult,
    effect: &str,
    printer: &Printer,
) -> Result<(), CliError> {
    let mut resumed = result.services.clone();
    resumed.retain(|name| !result.not_drained.contains(name));
    let resumed = resumed.join(", ");
    printer.result(result, |result| match &result.drained_host {
        None if resumed.is_empty() => format!("nothing to resume: no drain on {}\n", names(result)),
        None => format!("resumed {resumed}: {effect}\n"),
        Some(_) if resumed.is_empty() => format!(
            "nothing to resume: no separate drain on {}\n",
            names(result)
        ),
        Some(_) => format!("resumed {resumed}, but clients do not get it yet\n"),
    })?;
    if let Some(host) = &result.drained_host {
        printer.note(&format!(
            "the host {host} stays drained; to end that, run `hivemind resume {host}`"
        ));
    }
    for id in &result.still_drained {
        let quoted = id.replace('\'', r"'\''");
        printer.note(&format!(
            "{id} stays drained; to end that, run `hivemind service resume --id '{quoted}'`"
        ));
    }
    Ok(())
}

async fn report(
    client: &ApiClient,
    service: &ServiceChoice,
    status: ReportedStatus,
    output: &str,
    printer: &Printer,
) -> Result<(), CliError> {
    let body = ReportBody {
        status,
        output: output.to_owned(),
    };
    let result: HostServicesResult = client.post(&service.path("report"), &body).await?;
    printer.result(&result, |result| format!("reported {}\n", names(result)))
}

async fn change(
    client: &ApiClient,
    service: &ServiceChoice,
    action: &str,
) -> Result<HostServicesResult, CliError> {
    client.post(&service.path(action), &json!({})).await
}

fn print_warning(result: &HostServicesResult, printer: &Printer) {
    if let Some(warning) = &result.warning {
        printer.note(&format!("warning: {warning}"));
    }
}

fn names(result: &HostServicesResult) -> String {
    result.services.join(", ")
}

fn parse_address(text: &str) -> Result<String, String> {
    let entry = ServiceEntry {
        address: text.to_owned(),
        ..Default::default()
    };
    match text.parse::<std::net::IpAddr>() {
        Ok(address) => Ok(address.to_string()),
        Err(_) if entry.host_name().is_some() => Ok(entry.address),
        Err(_) => Err("write an IP address or a host name, without a port".to_owned()),
    }
}

fn parse_header(text: &str) -> Result<(String, String), String> {
    let (name, value) = text
        .split_once(':')
        .ok_or("write a name, a colon and a value: 'Host: www.example.org'")?;
    Ok((name.trim().to_owned(), value.trim().to_owned()))
}

fn parse_reported_status(text: &str) -> Result<ReportedStatus, String> {
    match text.to_ascii_lowercase().as_str() {
        "passing" => Ok(ReportedStatus::Passing),
        "warning" => Ok(ReportedStatus::Warning),
        "failing" => Ok(ReportedStatus::Failing),
        _ => Err("expected passing, warning or failing".to_owned()),
    }
}
