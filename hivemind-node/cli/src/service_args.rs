//! The command line of `hivemind service`.

use clap::{Args, Subcommand};
use hivemind_api::model::ReportedStatus;
use hivemind_core::wire::access::Label;
use hivemind_sections::ServiceSelector;

use super::access_args::parse_label;

/// Subcommands of `hivemind service`. They change the host of the node that receives the request.
#[derive(Clone, Debug, Subcommand)]
pub enum ServiceSubcommand {
    /// Register a service, or replace the registered one with this name and port. It stays until you remove it
    #[command(after_help = "\
Example:
  hivemind service add web --port 8080 --check http://127.0.0.1:8080/health
  hivemind service add db --port 5432 -- /usr/local/bin/check-db --verbose")]
    Add(ServiceArgs),
    /// Remove a registered service
    #[command(after_help = "Example:\n  hivemind service remove web")]
    Remove {
        /// Name of the service, or name and port: web:8080
        service: ServiceSelector,
    },
    /// Stop sending clients to a service of this host, for example before a deployment
    #[command(after_help = "Example:\n  hivemind service drain web --wait")]
    Drain {
        /// Name of the service, or name and port: web:8080
        service: ServiceSelector,
        /// Return when clients no longer send new requests to the service, after 10 seconds
        #[arg(long)]
        wait: bool,
        /// Why, for other operators. `hivemind services` shows it
        #[arg(long, value_name = "TEXT", value_parser = parse_label)]
        reason: Option<Label>,
    },
    /// Send clients to a drained service again
    #[command(after_help = "Example:\n  hivemind service resume web")]
    Resume {
        /// Name of the service, or name and port: web:8080
        service: ServiceSelector,
    },
    /// Report the health of a service that has a `check_ttl`
    #[command(after_help = "Example:\n  hivemind service report web --status warning --output \"the disk is almost full\"")]
    Report {
        /// Name of the service, or name and port: web:8080
        service: ServiceSelector,
        /// Whether it can serve requests: passing, warning or failing
        #[arg(long, value_parser = parse_reported_status)]
        status: ReportedStatus,
        /// Why it cannot, or what an operator should look at
        #[arg(long, value_name = "TEXT", default_value = "")]
        output: String,
    },
}

/// Arguments of `hivemind service add`.
#[derive(Clone, Debug, Args)]
pub struct ServiceArgs {
    /// Name of the service
    pub name: String,
    /// TCP port
    #[arg(long, value_parser = clap::value_parser!(u16).range(1..))]
    pub port: u16,
    /// Tag; repeatable. The instance is also found as TAG.NAME.service.hive
    #[arg(long = "tag", value_name = "TAG")]
    pub tags: Vec<String>,
    /// Share of requests relative to the other instances, 1 to 256. Default: 1
    #[arg(long, value_name = "N")]
    pub weight: Option<u16>,
    /// What clients get if the checks of all instances fail: all or empty. Default: all
    #[arg(long, value_name = "all|empty")]
    pub when_all_fail: Option<String>,
    /// Health check: a URL with http://, https:// or tcp://
    #[arg(long, value_name = "URL")]
    pub check: Option<String>,
    /// The service reports itself, at least once in this time in seconds
    #[arg(long, value_name = "SECONDS", conflicts_with = "check")]
    pub check_ttl: Option<u32>,
    /// Time between two checks. Default: 5
    #[arg(long, value_name = "SECONDS")]
    pub check_interval: Option<u32>,
    /// A check without an answer fails after this time. Default: 2
    #[arg(long, value_name = "SECONDS")]
    pub check_timeout: Option<u32>,
    /// Number of failures in a row after which the service is failing. Default: 2
    #[arg(long, value_name = "N")]
    pub check_failures: Option<u32>,
    /// Number of successes in a row after which it is no longer failing. Default: 1
    #[arg(long, value_name = "N")]
    pub check_successes: Option<u32>,
    /// Text that the answer must contain
    #[arg(long, value_name = "TEXT")]
    pub check_body: Option<String>,
    /// Accept any certificate of an https:// server
    #[arg(long)]
    pub check_any_certificate: bool,
    /// Health check: a program, by its absolute path, with its arguments
    #[arg(last = true, value_name = "PROGRAM", conflicts_with_all = ["check", "check_ttl"])]
    pub program: Vec<String>,
}

fn parse_reported_status(text: &str) -> Result<ReportedStatus, String> {
    match text {
        "passing" => Ok(ReportedStatus::Passing),
        "warning" => Ok(ReportedStatus::Warning),
        "failing" => Ok(ReportedStatus::Failing),
        _ => Err("expected passing, warning or failing".to_owned()),
    }
}
