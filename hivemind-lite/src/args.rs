//! The command line arguments: as typed ([`RunArgs`]), and checked ([`RunOptions`]).

use std::net::{IpAddr, SocketAddr};
use std::path::PathBuf;

use clap::{ArgAction, Parser};
use hivemind_api::DEFAULT_HTTP_PORT;
use hivemind_core::ids::NodeName;
use hivemind_core::wire::region::RegionName;
use thiserror::Error;

use crate::roles::{
    AddedRoles, DEFAULT_ZONE, HostFileRules, ZoneError, ZoneSettings, ZoneSettingsError,
};

/// The default port of the first DNS server.
const DNS_PORT: u16 = 5300;
/// Voters are named with this prefix and a number.
pub(crate) const VOTER_PREFIX: &str = "voter";
/// DNS servers are named with this prefix and a number.
pub(crate) const DNS_PREFIX: &str = "dns";

/// Run a whole hivemind cluster in one process.
///
/// Starts voters, DNS servers and one node per host file on this machine, and answers DNS from the
/// host files. Then it reads commands from standard input, also those of the CLI `hivemind`; type
/// `help` for a list.
#[derive(Clone, Debug, Parser)]
#[command(name = "hivemind-lite", version = hivemind_daemon::VERSION)]
#[command(
    after_help = "Examples:\n  hivemind-lite --demo\n  hivemind-lite --hosts examples/hosts.d --zone hive. --zone example.org."
)]
pub struct RunArgs {
    /// Start a live example: hosts with web servers and health checks, keys, a stream, log
    /// messages and a region
    #[arg(long, conflicts_with_all = ["hosts", "check"])]
    pub demo: bool,
    /// Spread the nodes over the sites oslo and bergen and the ship aurora, by the numbers in their
    /// names. Each site gets a DNS server
    #[arg(long, conflicts_with = "check")]
    pub sites: bool,
    /// Region in which the voters take part, for `hivemind region create NAME`; can be repeated
    #[arg(long = "region", value_name = "NAME", value_parser = RegionName::new)]
    pub regions: Vec<RegionName>,
    /// Loopback address of the Consul-compatible API. Default: 127.0.0.1:8500, or any port
    /// if the HTTP API has port 0
    #[arg(long, value_name = "ADDRESS")]
    pub consul_listen: Option<SocketAddr>,
    /// Directory of host files. Each *.toml file describes one host; changes are published when a file
    /// is saved
    #[arg(long, value_name = "DIR", required_unless_present_any = ["check", "demo"])]
    pub hosts: Option<PathBuf>,
    /// DNS zone to serve; can be repeated. The first is the cluster's own, and hosts can publish
    /// records in all of them
    #[arg(long = "zone", value_name = "NAME", default_value = DEFAULT_ZONE)]
    pub zones: Vec<String>,
    /// Number of voters. If it is even, one of them does not vote
    #[arg(long, value_name = "N", default_value_t = 3, value_parser = clap::value_parser!(u16).range(1..=9))]
    pub voters: u16,
    /// Number of DNS servers
    #[arg(long, value_name = "N", default_value_t = 2, value_parser = clap::value_parser!(u16).range(0..=16))]
    pub dns: u16,
    /// Address of dns1, with or without port. The other DNS servers use the next ports; port 0
    /// means any free ones
    #[arg(long, value_name = "ADDR", default_value = "127.0.0.1:5300", value_parser = parse_dns_address)]
    pub dns_listen: SocketAddr,
    /// Loopback address of the HTTP API, with or without port; port 0 means any free one
    #[arg(long, value_name = "ADDR", default_value = "127.0.0.1:6553", value_parser = parse_http_address)]
    pub http_listen: SocketAddr,
    /// Additional role for the first voter, or a setting of it, for example hosts_file.path=FILE; can
    /// be repeated
    #[arg(long = "role", value_name = "ROLE[.SETTING=VALUE]")]
    pub roles: Vec<String>,
    /// Run an nginx at this address, in front of an example web server for each service at a
    /// loopback address. Port 0 means any free one
    #[arg(long, value_name = "ADDR", num_args = 0..=1, default_missing_value = "127.0.0.1:8080", value_parser = parse_nginx_address)]
    pub nginx: Option<SocketAddr>,
    /// Keep the cluster in this directory, and resume it at the next start [default: a temporary
    /// directory]
    #[arg(long, value_name = "DIR")]
    pub data_dir: Option<PathBuf>,
    /// Check host files, or all host files in directories, and exit
    #[arg(long, value_name = "FILE", num_args = 1.., conflicts_with_all = ["hosts", "data_dir"])]
    pub check: Vec<PathBuf>,
    /// Log more to standard error; use it twice to log everything
    #[arg(short, long, action = ArgAction::Count)]
    pub verbose: u8,
}

/// The checked arguments for running a cluster.
#[derive(Clone, Debug)]
pub struct RunOptions {
    /// The directory of host files.
    pub hosts: PathBuf,
    /// The rules for host files.
    pub rules: HostFileRules,
    /// The zones of the DNS servers.
    pub zones: ZoneSettings,
    /// The number of voters.
    pub voters: u16,
    /// The address of each DNS server, dns1 first.
    pub dns: Vec<SocketAddr>,
    /// The address of the HTTP API.
    pub http: SocketAddr,
    /// Further roles of the first voter.
    pub roles: AddedRoles,
    /// The address of nginx, if it is to run.
    pub nginx: Option<SocketAddr>,
    /// The data directory, unless it is a temporary one.
    pub data_dir: Option<PathBuf>,
}

/// Why the arguments are invalid.
#[derive(Debug, Error)]
pub enum ArgsError {
    /// A zone is not a valid DNS name.
    #[error("--zone: {0}")]
    Rules(#[from] ZoneError),
    /// The DNS servers cannot serve a zone.
    #[error("--zone: {0}")]
    Zone(#[from] ZoneSettingsError),
    /// The ports of the DNS servers would exceed 65535.
    #[error("--dns-listen {first}: {servers} DNS servers need ports above {}, but the highest port is {}; choose a lower port", first.port(), u16::MAX)]
    Ports {
        /// The address of the first DNS server.
        first: SocketAddr,
        /// The number of DNS servers.
        servers: u16,
    },
    /// A role or its setting is invalid.
    #[error("--role: {0}")]
    Role(String),
    /// `--hosts` is missing.
    #[error("--hosts is missing; add --hosts DIR with the directory of host files")]
    NoHosts,
}

impl RunArgs {
    /// The rules for host files in these zones.
    ///
    /// # Errors
    /// A zone is not a valid DNS name.
    pub fn rules(&self) -> Result<HostFileRules, ArgsError> {
        let (first, others) = self.zones.split_first().expect("there is a default zone");
        let rules = HostFileRules::new(first)?
            .reserving(VOTER_PREFIX)
            .reserving(DNS_PREFIX);
        others
            .iter()
            .try_fold(rules, |rules, zone| Ok(rules.with_zone(zone)?))
    }

    /// Checks the arguments.
    ///
    /// # Errors
    /// The arguments are invalid.
    pub fn resolve(&self) -> Result<RunOptions, ArgsError> {
        Ok(RunOptions {
            hosts: self.hosts.clone().ok_or(ArgsError::NoHosts)?,
            rules: self.rules()?,
            zones: ZoneSettings::new(&self.zones)?,
            voters: self.voters,
            dns: self.dns_addresses()?,
            http: self.http_listen,
            roles: AddedRoles::parse(&self.roles).map_err(ArgsError::Role)?,
            nginx: self.nginx,
            data_dir: self.data_dir.clone(),
        })
    }

    fn dns_addresses(&self) -> Result<Vec<SocketAddr>, ArgsError> {
        let first = self.dns_listen;
        let address = |number| match first.port() {
            0 => Some(first),
            port => port
                .checked_add(number)
                .map(|port| SocketAddr::new(first.ip(), port)),
        };
        (0..self.dns)
            .map(address)
            .collect::<Option<_>>()
            .ok_or(ArgsError::Ports {
                first,
                servers: self.dns,
            })
    }
}

/// The name of a voter. Numbers start at 1.
pub fn voter_name(number: u16) -> NodeName {
    numbered_name(VOTER_PREFIX, number)
}

/// The name of a DNS server. Numbers start at 1.
pub fn dns_name(number: u16) -> NodeName {
    numbered_name(DNS_PREFIX, number)
}

fn numbered_name(prefix: &str, number: u16) -> NodeName {
    NodeName::new(&format!("{prefix}{number}")).expect("a prefix and a number make a valid name")
}

fn parse_dns_address(text: &str) -> Result<SocketAddr, String> {
    parse_address(text, DNS_PORT)
}

fn parse_http_address(text: &str) -> Result<SocketAddr, String> {
    parse_address(text, DEFAULT_HTTP_PORT)
}

fn parse_nginx_address(text: &str) -> Result<SocketAddr, String> {
    parse_address(text, 8080)
}

fn parse_address(text: &str, default_port: u16) -> Result<SocketAddr, String> {
    let with_port = text.parse::<SocketAddr>();
    let without_port = || {
        text.parse::<IpAddr>()
            .map(|ip| SocketAddr::new(ip, default_port))
    };
    let error = |_| {
        format!(
            "give an IP address, with or without port: 127.0.0.1:{default_port}, [::1]:{default_port} or ::1"
        )
    };
    with_port.or_else(|_| without_port()).map_err(error)
}

#[cfg(test)]
mod tests {
    use super::*;

    fn parse(arguments: &[&str]) -> Result<RunOptions, ArgsError> {
        RunArgs::try_parse_from([&["hivemind-lite"], arguments].concat())
            .unwrap()
            .resolve()
    }

    #[test]
    fn the_dns_servers_use_consecutive_ports() {
        let options = parse(&["--hosts", "d", "--dns", "3", "--dns-listen", "[::1]:600"]).unwrap();
        let addresses: Vec<String> = options.dns.iter().map(SocketAddr::to_string).collect();
        assert_eq!(addresses, ["[::1]:600", "[::1]:601", "[::1]:602"]);
        let free = parse(&["--hosts", "d", "--dns-listen", "127.0.0.1:0"]).unwrap();
        assert!(free.dns.iter().all(|address| address.port() == 0));
        assert_eq!(
            parse(&["--hosts", "d", "--dns-listen", "::1"]).unwrap().dns[0].to_string(),
            "[::1]:5300"
        );
    }

    #[test]
    fn ports_above_65535_are_rejected() {
        let error = parse(&["--hosts", "d", "--dns-listen", "127.0.0.1:65535"]).unwrap_err();
        assert!(
            matches!(error, ArgsError::Ports { servers: 2, .. }),
            "{error}"
        );
    }

    #[test]
    fn the_first_zone_is_the_clusters_own() {
        assert_eq!(
            parse(&["--hosts", "d"]).unwrap().rules.cluster_zone(),
            "hive."
        );
        let options = parse(&[
            "--hosts",
            "d",
            "--zone",
            "Home.Arpa",
            "--zone",
            "example.org.",
        ])
        .unwrap();
        assert_eq!(
            options.rules.zones().collect::<Vec<_>>(),
            ["home.arpa.", "example.org."]
        );
        assert!(matches!(
            parse(&["--hosts", "d", "--zone", "a..b"]),
            Err(ArgsError::Rules(_))
        ));
    }

    #[test]
    fn the_folder_of_host_files_is_required_except_for_a_check() {
        let error = RunArgs::try_parse_from(["hivemind-lite"]).unwrap_err();
        assert_eq!(
            error.kind(),
            clap::error::ErrorKind::MissingRequiredArgument
        );
        assert!(RunArgs::try_parse_from(["hivemind-lite", "--check", "a.toml", "b.toml"]).is_ok());
    }
}
