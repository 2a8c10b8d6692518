//! The checked settings of a daemon.

use std::collections::BTreeMap;
use std::net::SocketAddr;
use std::ops::RangeInclusive;
use std::path::{Path, PathBuf};
use std::time::Duration;

use hivemind_api::Anonymous;
use hivemind_api::DEFAULT_HTTP_PORT;
use hivemind_core::ids::NodeName;
use hivemind_core::role::{InstalledRole, RoleDescriptor, RoleSettings, RoleSpec, SettingValue};
use hivemind_core::wire::command::MAX_RESTART_GRACE;
use hivemind_core::wire::region::RegionName;
use hivemind_core::wire::site::SiteName;
use hivemind_runtime::{DEFAULT_PORT, Seed, SeedError};
use hivemind_services::syslog::{SyslogServer, SyslogSource, SyslogTable, parse_list};
use http::uri::Authority;

use super::address_choice::AddressChoice;
use super::commands::CommandsTable;
use super::error::{InvalidSetting, SettingsFileError};
use super::schema::DEFAULT_DATA_DIR;
use super::toml_document::SettingsDocument;
use crate::roles::{ROLES, specs};

/// The file name of the Unix socket, by default in the data directory.
pub const SOCKET_FILE: &str = "hivemind.sock";

/// The limits of the time after which a webhook is parked.
const PARK_WEB_HOOKS_AFTER: RangeInclusive<Duration> =
    Duration::from_mins(1)..=Duration::from_hours(30 * 24);
/// The largest setting `min_free_space`, in bytes.
const MAX_MIN_FREE_SPACE: u64 = 1 << 40;

/// The settings of a daemon.
#[derive(Clone, Debug, PartialEq, Eq)]
pub struct NodeSettings {
    /// The name of the node and its host.
    pub name: NodeName,
    /// The data directory.
    pub data_dir: PathBuf,
    /// The UDP address for connections from other nodes.
    pub listen: SocketAddr,
    /// The addresses that other nodes connect to, best first. Empty: `listen`.
    pub addresses: Vec<SocketAddr>,
    /// Whether nodes outside its site cannot connect to this one.
    pub behind_nat: bool,
    /// Whether the node may become a voter.
    pub voter: bool,
    /// The regions in which the node takes part.
    pub regions: Vec<RegionName>,
    /// The members to contact for joining.
    pub seeds: Vec<Seed>,
    /// How long the cluster keeps the node's DNS names while it restarts. At most 1 h.
    pub restart_grace: Duration,
    /// Regions refuse writes if the disk has less free space than this and than 5 % of its size. In
    /// bytes.
    pub min_free_bytes: u64,
    /// The `[http]` table.
    pub http: HttpTable,
    /// The settings of the node's roles, by the name of the role.
    pub roles: BTreeMap<String, RoleSettings>,
    /// The `[syslog]` table.
    pub syslog: SyslogTable,
    /// The `[commands]` table, and the labels.
    pub commands: CommandsTable,
    /// The `[log]` table.
    pub log: LogTable,
}

/// Settings of the HTTP API.
#[derive(Clone, Debug, PartialEq, Eq)]
pub struct HttpTable {
    /// The TCP address. An address that is not loopback uses HTTPS. Loopback then has plain HTTP on
    /// the same port.
    pub listen: SocketAddr,
    /// The access without a credential, over loopback.
    pub anonymous: Anonymous,
    /// Addresses with plain HTTP that other machines may reach.
    pub plaintext: Vec<SocketAddr>,
    /// The access without a credential at these addresses.
    pub plaintext_anonymous: Anonymous,
    /// Additional host names that clients on this machine may use.
    pub allowed_hosts: Vec<String>,
    /// The maximum number of requests per second from one network. 0: valid credentials have none.
    pub max_rate: u32,
    /// A webhook is parked if its receiver has not accepted a change for this long. `None`: never.
    pub park_web_hooks_after: Option<Duration>,
    /// The Unix socket for operators.
    pub socket: PathBuf,
}

/// Settings of the log.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub struct LogTable {
    /// The lowest level that is logged. A reload applies it.
    pub level: LogLevel,
    /// The format of a line.
    pub format: LogFormat,
}

/// The lowest level that is logged.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub enum LogLevel {
    /// Log only errors.
    Error,
    /// Log warnings and errors.
    Warn,
    /// Also log normal operation.
    Info,
    /// Also log details for debugging.
    Debug,
}

/// The format of the log.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub enum LogFormat {
    /// One line of text per message.
    Text,
    /// One JSON object per line.
    Json,
}

const ANONYMOUS: &[(&str, Anonymous)] = &[
    ("none", Anonymous::None),
    ("read", Anonymous::Read),
    ("write", Anonymous::Write),
];
const LEVELS: &[(&str, LogLevel)] = &[
    ("error", LogLevel::Error),
    ("warn", LogLevel::Warn),
    ("info", LogLevel::Info),
    ("debug", LogLevel::Debug),
];
const FORMATS: &[(&str, LogFormat)] = &[("text", LogFormat::Text), ("json", LogFormat::Json)];

impl NodeSettings {
    /// The directory of the host files, if the node has the role `host`.
    pub(crate) fn host_files_directory(&self) -> Option<PathBuf> {
        let settings = self.roles.get(crate::roles::HOST_ROLE)?;
        settings
            .get("folder", hivemind_core::role::SettingValue::path)
            .ok()
    }

    /// Parses the text of a settings file that has the name and the addresses of its host.
    ///
    /// # Errors
    /// All invalid settings, sorted by line.
    pub fn parse(text: &str) -> Result<Self, Vec<InvalidSetting>> {
        let mut document = SettingsDocument::new(Path::new("node.toml"));
        document.add_file(Path::new("node.toml"), text);
        let settings = read_settings(&mut document);
        document.finish(settings).map_err(|error| {
            if let SettingsFileError::Invalid { problems, .. } = error {
                problems
            } else {
                Vec::new()
            }
        })
    }

    /// The names, section kinds and dependencies of the node's roles, with those for its regions.
    pub fn role_specs(&self) -> Vec<RoleSpec> {
        let specs = specs()
            .into_iter()
            .filter(|spec| self.roles.contains_key(spec.name.as_str()));
        specs
            .chain(
                self.regions
                    .iter()
                    .map(|region| RoleSpec::new(region.role().as_str())),
            )
            .collect()
    }

    /// Creates the node's roles.
    pub fn create_roles(&self) -> Vec<InstalledRole> {
        crate::roles::create(&self.roles)
    }

    /// The settings that differ in `new` and apply after a restart. `name` is not compared: a
    /// different name means settings of another node.
    pub fn needs_restart(&self, new: &NodeSettings) -> Vec<String> {
        let changes = [
            ("data_dir", self.data_dir != new.data_dir),
            ("listen", self.listen != new.listen),
            ("addresses", self.addresses != new.addresses),
            ("behind_nat", self.behind_nat != new.behind_nat),
            ("voter", self.voter != new.voter),
            ("regions", self.regions != new.regions),
            ("seeds", self.seeds != new.seeds),
            ("min_free_space", self.min_free_bytes != new.min_free_bytes),
            ("[http]", self.http != new.http),
            ("[syslog]", self.syslog != new.syslog),
            ("log.format", self.log.format != new.log.format),
        ];
        let changed = changes
            .into_iter()
            .filter(|(_, is_changed)| *is_changed)
            .map(|(key, _)| key.to_owned());
        let roles = ROLES
            .iter()
            .map(RoleDescriptor::name)
            .filter(|name| self.roles.get(name) != new.roles.get(name));
        changed
            .chain(roles.map(|name| format!("[roles.{name}]")))
            .collect()
    }
}

/// Reads all settings. Returns `None` if one is missing or invalid; `document` has the errors.
pub(super) fn read_settings(document: &mut SettingsDocument) -> Option<NodeSettings> {
    let name = document.required("name", |value| {
        NodeName::new(value.text("\"eu1\"")?).map_err(|error| error.to_string())
    });
    let data_dir = document
        .get("data_dir", SettingValue::path)
        .unwrap_or_else(|| DEFAULT_DATA_DIR.into());
    let listen = document.get("listen", |value| value.address(DEFAULT_PORT));
    let addresses = document.get("addresses", read_addresses);
    let seeds = document.get("seeds", read_seeds);
    let voter = document.get("voter", SettingValue::boolean);
    let regions = document.get("regions", read_regions);
    let restart_grace = document.get("restart_grace", |value| {
        value.duration(Duration::ZERO..=MAX_RESTART_GRACE)
    });
    let min_free_space = document.get("min_free_space", |value| {
        value.size(1 << 20, MAX_MIN_FREE_SPACE)
    });
    let site = document.get("site", read_site);
    let behind_nat = document.get("behind_nat", SettingValue::boolean);
    if behind_nat == Some(true) {
        if voter == Some(true) {
            document.reject(
                "voter",
                "a host behind NAT cannot vote, because the other voters cannot connect to it; set `voter = false`",
            );
        }
        if site == Some(None) && regions.as_ref().is_some_and(|regions| !regions.is_empty()) {
            document.reject(
                "regions",
                "a host behind NAT can use all regions, but votes in one only with other hosts of its site; set `site`, or `regions = []`",
            );
        }
    } else if let (Some(listen), Some(addresses)) = (listen, &addresses)
        && listen.ip().is_unspecified()
        && addresses.is_empty()
    {
        document.reject(
            "addresses",
            "required because `listen` is a wildcard address; write the address of this node: [\"192.0.2.1:6550\"]",
        );
    }
    let http = read_http(document, &data_dir)?;
    let syslog = read_syslog(document)?;
    let commands = CommandsTable::read(document)?;
    let log = LogTable {
        level: document.one_of("log.level", LEVELS)?,
        format: document.one_of("log.format", FORMATS)?,
    };
    let roles = document.roles();
    Some(NodeSettings {
        name: name?,
        data_dir,
        listen: listen?,
        addresses: addresses?,
        behind_nat: behind_nat?,
        voter: voter?,
        regions: regions?,
        seeds: seeds?,
        restart_grace: restart_grace?,
        min_free_bytes: min_free_space?,
        http,
        roles,
        syslog,
        commands,
        log,
    })
}

/// Reads the table `[http]`.
fn read_http(document: &mut SettingsDocument, data_dir: &Path) -> Option<HttpTable> {
    let listen = document.get("http.listen", |value| value.address(DEFAULT_HTTP_PORT));
    let anonymous = document.one_of("http.anonymous", ANONYMOUS);
    let plaintext = document.get("http.plaintext", |value| value.addresses(DEFAULT_HTTP_PORT));
    let is_taken = |address: &SocketAddr| address.port() != 0 && listen == Some(*address);
    if let Some(invalid) = plaintext
        .iter()
        .flatten()
        .find(|address| address.ip().is_unspecified() || is_taken(address))
    {
        let problem = match invalid.ip().is_unspecified() {
            true => format!(
                "{invalid} stands for all addresses; name those of trusted networks: [\"172.17.0.1\"]"
            ),
            false => format!("`http.listen` uses {invalid} already; choose another port"),
        };
        document.reject("http.plaintext", &problem);
    }
    let plaintext_anonymous = document.one_of("http.plaintext_anonymous", ANONYMOUS);
    let allowed_hosts = document.get("http.allowed_hosts", SettingValue::texts);
    if let Some(invalid) = allowed_hosts
        .iter()
        .flatten()
        .find(|host| !is_host_name(host))
    {
        let problem = format!(
            "`{invalid}` is not a host name; write names without ports: [\"node1.example\"]"
        );
        document.reject("http.allowed_hosts", &problem);
    }
    Some(HttpTable {
        listen: listen?,
        anonymous: anonymous?,
        plaintext: plaintext?,
        plaintext_anonymous: plaintext_anonymous?,
        allowed_hosts: allowed_hosts?,
        max_rate: document.get("http.max_rate", |value| value.integer(0..=1_000_000))?,
        park_web_hooks_after: document.get("http.park_web_hooks_after", |value| {
            match value.text("\"1 d\"")? {
                "never" => Ok(None),
                _ => value.duration(PARK_WEB_HOOKS_AFTER).map(Some),
            }
        })?,
        socket: document
            .get("http.socket", SettingValue::path)
            .unwrap_or_else(|| data_dir.join(SOCKET_FILE)),
    })
}

/// Reads the table `[syslog]`.
fn read_syslog(document: &mut SettingsDocument) -> Option<SyslogTable> {
    Some(SyslogTable {
        listen: document.get("syslog.listen", |value| {
            parse_list(&value.texts()?, SyslogSource::keys)
        })?,
        max_rate: document.get("syslog.max_rate", |value| value.integer(0..=1_000_000))?,
        forward: document.get("syslog.forward", |value| {
            parse_list(&value.texts()?, |server: &SyslogServer| {
                vec![server.as_str().to_owned()]
            })
        })?,
    })
}

/// A list of addresses, networks or interfaces.
pub(super) fn read_address_choices(value: &SettingValue) -> Result<Vec<AddressChoice>, String> {
    value.texts()?.iter().map(|text| text.parse()).collect()
}

/// A list of addresses. `effective.rs` has replaced networks and interfaces.
fn read_addresses(value: &SettingValue) -> Result<Vec<SocketAddr>, String> {
    read_address_choices(value).and_then(|_| value.addresses(DEFAULT_PORT))
}

/// The name of a site, or an empty text for none.
pub(super) fn read_site(value: &SettingValue) -> Result<Option<SiteName>, String> {
    match value.text("\"oslo\"")? {
        "" => Ok(None),
        text => SiteName::new(text)
            .map(Some)
            .map_err(|error| error.to_string()),
    }
}

/// A list of names of regions.
fn read_regions(value: &SettingValue) -> Result<Vec<RegionName>, String> {
    let regions: Vec<RegionName> = value
        .texts()?
        .iter()
        .map(|text| RegionName::new(text))
        .collect::<Result<_, _>>()
        .map_err(|error| error.to_string())?;
    if regions.iter().any(RegionName::is_global) {
        return Err("every voter takes part in the region global; set `voter = true`".to_owned());
    }
    match regions
        .iter()
        .enumerate()
        .find(|(index, region)| regions[..*index].contains(region))
    {
        Some((_, twice)) => Err(format!("`{twice}` is listed twice")),
        None => Ok(regions),
    }
}

/// A list of IP addresses or DNS names with optional ports.
pub(super) fn read_seeds(value: &SettingValue) -> Result<Vec<Seed>, String> {
    value
        .texts()?
        .iter()
        .map(|text| text.parse().map_err(|error: SeedError| error.to_string()))
        .collect()
}

fn is_host_name(text: &str) -> bool {
    text.len() <= 253
        && text
            .parse::<Authority>()
            .is_ok_and(|authority| authority.host() == text && authority.as_str() == text)
}
