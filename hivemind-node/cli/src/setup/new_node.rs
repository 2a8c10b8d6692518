//! Determines the settings of a new node, writes its settings file if there is none, and starts its daemon. Used by `init` and `join`.

use std::fs::{self, File, OpenOptions};
use std::io::{ErrorKind, Write as _};
use std::net::{IpAddr, Ipv4Addr, Ipv6Addr, SocketAddr};
use std::path::{Path, PathBuf};

use clap::Args;
use clap::builder::{PossibleValue, PossibleValuesParser};
use hivemind_api::DEFAULT_HTTP_PORT;
use hivemind_core::ids::NodeName;
use hivemind_core::role::{CheckStatus, GivenSetting, SettingValue};
use hivemind_core::wire::region::RegionName;
use hivemind_daemon::ROLES;
use hivemind_daemon::roles::{FIRST_NODE_ROLE, is_own_address};
use hivemind_daemon::settings_file::{DEFAULT_CONFIG_DIR, DEFAULT_DATA_DIR, NodeSettings, parse_address, settings_template};
use hivemind_runtime::{DEFAULT_PORT, own_address};
use hivemind_server::accepts_remote_clients;

use super::installed_service::InstalledService;
use crate::error::CliError;
use crate::terminal::printer::Printer;
use crate::value_parsers::parse_peer_address;

/// The default of `--listen`.
const DEFAULT_LISTEN: SocketAddr = SocketAddr::new(IpAddr::V6(Ipv6Addr::UNSPECIFIED), DEFAULT_PORT);
/// The default of `--http-listen`.
const DEFAULT_HTTP_LISTEN: SocketAddr = SocketAddr::new(IpAddr::V4(Ipv4Addr::LOCALHOST), DEFAULT_HTTP_PORT);

/// Settings of a new node, for `hivemind init` and `hivemind join`. If the settings file exists, the given ones must agree with it.
#[derive(Clone, Debug, Args)]
pub struct NewNodeArgs {
    /// Folder for the node's data. Default: /var/lib/hivemind
    #[arg(long, value_name = "DIR")]
    pub data_dir: Option<PathBuf>,
    /// UDP address for connections from other nodes. Default: [::]:6550
    #[arg(long, value_name = "ADDR", value_parser = parse_peer_address)]
    pub listen: Option<SocketAddr>,
    /// Address where other nodes reach this host; repeatable, best first. Default: the address of --listen, or of the network interface
    #[arg(long = "address", value_name = "ADDR", value_parser = parse_peer_address)]
    pub addresses: Vec<SocketAddr>,
    /// TCP address of the HTTP API. If it is not a loopback address, the API uses HTTPS and needs a credential. Default: 127.0.0.1:6553
    #[arg(long, value_name = "ADDR", value_parser = parse_http_address)]
    pub http_listen: Option<SocketAddr>,
    /// Roles, separated by commas. Default: observer for init, host for join, none for join --voter
    #[arg(long, value_name = "ROLE", value_delimiter = ',', value_parser = role_names())]
    pub roles: Vec<String>,
    /// Regions in which the host takes part, separated by commas. Default: none
    #[arg(long, value_name = "NAME", value_delimiter = ',', value_parser = RegionName::new)]
    pub regions: Vec<RegionName>,
    /// Setting of one of the roles, for example dns_processor.listen=192.0.2.1; repeatable. Separate the entries of a list by commas
    #[arg(long = "set", value_name = "ROLE.SETTING=VALUE", value_parser = parse_role_setting)]
    pub role_settings: Vec<GivenSetting>,
    /// Run the daemon in the foreground
    #[arg(long)]
    pub foreground: bool,
}

/// A node whose settings are complete, but maybe not written yet.
pub(crate) struct NewNode {
    pub(crate) settings: NodeSettings,
    config: PathBuf,
    /// The text of the settings file to write. `None` if the file exists.
    text: Option<String>,
    /// The installed service, if it will run the node.
    service: Option<InstalledService>,
}

/// The settings of a new node that `init` and `join` determine differently.
pub(crate) struct NewNodeOptions<'a> {
    /// The name in the arguments. Default: the host name of the machine.
    pub(crate) name: Option<&'a NodeName>,
    pub(crate) voter: bool,
    pub(crate) behind_nat: bool,
    /// The roles for a new settings file, if the arguments have none.
    pub(crate) default_roles: &'a [&'a str],
    pub(crate) seeds: &'a [SocketAddr],
    /// Members that are not seeds. The default address is the one on the way to the seeds, or to these.
    pub(crate) members: &'a [SocketAddr],
}

impl<'a> NewNodeOptions<'a> {
    /// The options of the only voter of a new or restored cluster.
    pub(crate) fn sole_voter(name: &'a NodeName, members: &'a [SocketAddr]) -> Self {
        NewNodeOptions { name: Some(name), voter: true, behind_nat: false, default_roles: &[FIRST_NODE_ROLE], seeds: &[], members }
    }
}

impl NewNode {
    /// Reads the settings file, or determines the content of a new one. For a new one, creates the folders that the roles read, such as the
    /// folder of host files.
    pub(crate) fn prepare(config: &Path, args: &NewNodeArgs, options: &NewNodeOptions<'_>, printer: &Printer) -> Result<Self, CliError> {
        let config = absolute(config)?;
        match NodeSettings::load(&config) {
            Ok(settings) => {
                refuse_newer_data(&settings.data_dir)?;
                check_agreement(&config, &settings, args, options)?;
                printer.note(&format!("using the settings in {}", config.display()));
                let service = InstalledService::detect(&config, &settings.data_dir).filter(|_| !args.foreground);
                Ok(NewNode { settings, config, text: None, service })
            }
            Err(error) if error.is_missing() => NewNode::with_new_file(config, args, options, printer),
            Err(error) => Err(CliError::Usage(error.to_string())),
        }
    }

    fn with_new_file(config: PathBuf, args: &NewNodeArgs, options: &NewNodeOptions<'_>, printer: &Printer) -> Result<Self, CliError> {
        let name = options.name.cloned().map_or_else(host_name, Ok)?;
        let roles =
            if args.roles.is_empty() { options.default_roles.iter().map(ToString::to_string).collect() } else { args.roles.clone() };
        let data_dir = absolute(args.data_dir.as_deref().unwrap_or(Path::new(DEFAULT_DATA_DIR)))?;
        refuse_newer_data(&data_dir)?;
        let (listen, http_listen) = (args.listen.unwrap_or(DEFAULT_LISTEN), args.http_listen.unwrap_or(DEFAULT_HTTP_LISTEN));
        let service = InstalledService::detect(&config, &data_dir).filter(|_| !args.foreground);
        let mut addresses = args.addresses.clone();
        for foreign in addresses.iter().filter(|address| !options.behind_nat && !is_own_address(address.ip())) {
            printer.note(&format!(
                "this machine does not have the address {}; other nodes must reach it there, for example by NAT",
                foreign.ip()
            ));
        }
        if addresses.is_empty() && listen.ip().is_unspecified() && !options.behind_nat {
            let ip = own_address(options.seeds.iter().chain(options.members).copied()).ok_or_else(|| {
                CliError::Usage("cannot determine the address of this host: it has no default route; pass --address".to_owned())
            })?;
            let address = SocketAddr::new(ip, listen.port());
            printer.note(&format!("other nodes will connect to {address}; if this is wrong, change `addresses` in node.toml"));
            addresses.push(address);
        }
        // TOML strings have the same escapes as JSON strings.
        let quote = |text: &str| serde_json::Value::from(text).to_string();
        let quote_list = |addresses: &[SocketAddr]| {
            format!("[{}]", addresses.iter().map(|address| quote(&address.to_string())).collect::<Vec<_>>().join(", "))
        };
        let quote_path = |path: &Path| quote(&path.to_string_lossy());
        let value = |(path, value): (&str, String)| (path.to_owned(), value);
        let mut values = [
            ("name", quote(name.as_str())),
            ("data_dir", quote_path(&data_dir)),
            ("listen", quote(&listen.to_string())),
            ("addresses", quote_list(&addresses)),
            ("voter", options.voter.to_string()),
            ("regions", serde_json::json!(args.regions).to_string()),
            ("seeds", quote_list(options.seeds)),
            ("http.listen", quote(&http_listen.to_string())),
        ]
        .map(value)
        .to_vec();
        if options.behind_nat {
            values.push(value(("behind_nat", true.to_string())));
        }
        if accepts_remote_clients(http_listen) {
            values.push(value(("http.anonymous", quote("none"))));
        }
        if let Some(socket) = service.as_ref().and_then(InstalledService::socket_path) {
            values.push(value(("http.socket", quote_path(&socket))));
        }
        if let Some(setting) = args.role_settings.iter().find(|setting| !roles.contains(&setting.role)) {
            return Err(CliError::Usage(format!("--set {}.{}: add the role to --roles", setting.role, setting.name)));
        }
        for role in ROLES.iter().filter(|role| roles.contains(&role.name())) {
            let table = format!("roles.{}", role.name());
            values.push((table.clone(), String::new()));
            for setting in (role.settings)() {
                let path = format!("{table}.{}", setting.name);
                let given = args.role_settings.iter().rfind(|given| given.role == role.name() && given.name == setting.name);
                // Default paths are in the default folders. This node may use others.
                let default = if let Some(SettingValue::Text(text)) = &setting.default { Path::new(text) } else { Path::new("") };
                if let Some(given) = given {
                    values.push((path, given.value.to_string()));
                } else if let Ok(file) = default.strip_prefix(DEFAULT_CONFIG_DIR) {
                    values.push((path, quote_path(&config.parent().unwrap_or(Path::new("/")).join(file))));
                } else if let Ok(file) = default.strip_prefix(DEFAULT_DATA_DIR) {
                    values.push((path, quote_path(&data_dir.join(file))));
                }
            }
        }
        let text = settings_template(&values);
        let settings = NodeSettings::parse(&text).map_err(|problems| {
            let problems: Vec<String> = problems.iter().map(|problem| format!("{}: {}", problem.key, problem.problem)).collect();
            CliError::Usage(problems.join("\n"))
        })?;
        for folder in role_folders(&settings) {
            create_folder(&folder, 0o755, service.as_ref())?;
        }
        check_roles(&settings, printer)?;
        Ok(NewNode { settings, config, text: Some(text), service })
    }

    /// Runs `work`, which creates the node's data, as the user that will run the daemon.
    pub(crate) async fn run_as_daemon_user<T: Send>(&self, work: impl AsyncFnOnce() -> Result<T, CliError> + Send) -> Result<T, CliError> {
        let work = async || {
            if self.text.is_none() {
                self.check_existing_file()?;
            }
            work().await
        };
        let Some(service) = &self.service else { return work().await };
        create_folder(&self.settings.data_dir, 0o700, Some(service))?;
        service.run_as_user(work)
    }

    /// Checks that the daemon can start with the existing settings file. Creates missing folders that the roles read, without the rights of
    /// root: the service's user may have written the file.
    fn check_existing_file(&self) -> Result<(), CliError> {
        if let Err(error) = File::open(&self.config) {
            let message = format!("the daemon's user cannot read {}: {error}; change its permissions", self.config.display());
            return Err(CliError::Refused(message));
        }
        role_folders(&self.settings).iter().try_for_each(|folder| create_folder(folder, 0o755, None))
    }

    /// Writes the settings file, if there is none.
    pub(crate) fn write_settings(&self) -> Result<(), CliError> {
        let Some(text) = &self.text else { return Ok(()) };
        let path = &self.config;
        let failed = |error: std::io::Error| {
            CliError::Refused(format!(
                "cannot write {}: {error}; check the free space and the permissions of its folder, or pass --config",
                path.display()
            ))
        };
        create_folder(path.parent().unwrap_or(Path::new("/")), 0o755, self.service.as_ref())?;
        let write = |mut file: File| {
            self.service.as_ref().map_or(Ok(()), |service| service.change_owner(&file))?;
            file.write_all(text.as_bytes()).and_then(|()| file.sync_all())
        };
        match OpenOptions::new().write(true).create_new(true).open(path).and_then(write) {
            Err(error) if error.kind() == ErrorKind::AlreadyExists => Err(failed(error)),
            Err(error) => {
                // An incomplete file would make the next attempt fail.
                let _ = fs::remove_file(path);
                Err(failed(error))
            }
            Ok(()) => Ok(()),
        }
    }

    /// Runs the daemon in the foreground, starts the installed service, or prints the command that starts the daemon.
    pub(crate) async fn start(self, foreground: bool, printer: &Printer) -> Result<(), CliError> {
        if foreground {
            return Ok(hivemind_daemon::run(&self.config).await?);
        }
        match self.service {
            Some(service) => service.start(printer),
            None => {
                printer.note(&format!("start the daemon: hivemind-node --config {}", self.config.display()));
                Ok(())
            }
        }
    }
}

fn refuse_newer_data(data_dir: &Path) -> Result<(), CliError> {
    hivemind_storage::refuse_newer_data(data_dir).map_err(CliError::refused)
}

/// Refuses settings with which the daemon would not start, for example a DNS address of another machine.
fn check_roles(settings: &NodeSettings, printer: &Printer) -> Result<(), CliError> {
    let checks = settings.create_roles().into_iter().filter_map(|mut role| role.take_apply()).flat_map(|apply| apply.check(false));
    let mut failed = Vec::new();
    for check in checks {
        match check.status {
            CheckStatus::Ok => {}
            CheckStatus::Warn => printer.note(&check.message),
            CheckStatus::Fail => failed.push(check.message),
        }
    }
    if failed.is_empty() { Ok(()) } else { Err(CliError::Refused(failed.join("\n"))) }
}

/// The folders that the roles read. Without them, the daemon does not start.
fn role_folders(settings: &NodeSettings) -> Vec<PathBuf> {
    settings.roles.values().filter_map(|role| role.get("folder", SettingValue::path).ok()).collect()
}

fn absolute(path: &Path) -> Result<PathBuf, CliError> {
    std::path::absolute(path).map_err(|error| CliError::Usage(format!("{}: {error}", path.display())))
}

/// The first label of the machine's host name.
fn host_name() -> Result<NodeName, CliError> {
    let text = fs::read_to_string("/proc/sys/kernel/hostname").unwrap_or_default();
    let label = text.trim().split('.').next().unwrap_or_default().to_ascii_lowercase();
    if label == "localhost" {
        return Err(CliError::Usage("this machine has no name of its own; set its host name, or pass --name".to_owned()));
    }
    NodeName::new(&label)
        .map_err(|error| CliError::Usage(format!("the host name {label:?} is not a valid node name ({error}); pass another with --name")))
}

/// Refuses arguments that differ from the existing settings file.
fn check_agreement(config: &Path, settings: &NodeSettings, args: &NewNodeArgs, options: &NewNodeOptions<'_>) -> Result<(), CliError> {
    let data_dir = args.data_dir.as_deref().map(absolute).transpose()?;
    let has_role = |role: &String| settings.roles.contains_key(role);
    let has_same_roles = args.roles.iter().all(has_role) && settings.roles.keys().all(|role| args.roles.contains(role));
    let has_setting = |given: &GivenSetting| {
        let value = settings.roles.get(&given.role).and_then(|role| role.get(given.name, |value| Ok(value.clone())).ok());
        value.as_ref() == Some(&given.value)
    };
    let differences = [
        ("name", options.name.is_some_and(|name| *name != settings.name)),
        ("voter, which must be true", options.voter && !settings.voter),
        ("behind_nat", options.behind_nat && !settings.behind_nat),
        ("regions", !args.regions.is_empty() && args.regions != settings.regions),
        ("data_dir", data_dir.is_some_and(|folder| folder != settings.data_dir)),
        ("listen", args.listen.is_some_and(|address| address != settings.listen)),
        ("addresses", !args.addresses.is_empty() && args.addresses != settings.addresses),
        ("http.listen", args.http_listen.is_some_and(|address| address != settings.http.listen)),
        ("the roles", !args.roles.is_empty() && !has_same_roles),
        ("settings of the roles", !args.role_settings.iter().all(has_setting)),
    ];
    let differing: Vec<&str> = differences.into_iter().filter(|(_, differs)| *differs).map(|(setting, _)| setting).collect();
    if differing.is_empty() {
        return Ok(());
    }
    Err(CliError::Usage(format!(
        "{} exists, so it is used, but it differs from this command in {}; change the file, or move it aside to create a new one",
        config.display(),
        differing.join(", ")
    )))
}

/// Creates a missing folder. If there is an installed service, the folder belongs to its user.
fn create_folder(path: &Path, mode: u32, service: Option<&InstalledService>) -> Result<(), CliError> {
    let created = match service {
        // Only the last component may be inside a folder of the service's user, and symbolic links there are not followed.
        Some(service) => {
            path.parent().map_or(Ok(()), |parent| service.create_folder(parent, 0o755)).and_then(|()| service.create_folder(path, mode))
        }
        None => fs::create_dir_all(path),
    };
    created.map_err(|error| CliError::Refused(format!("cannot create {}: {error}", path.display())))
}

fn parse_http_address(text: &str) -> Result<SocketAddr, String> {
    parse_address(text, DEFAULT_HTTP_PORT)
}

fn parse_role_setting(text: &str) -> Result<GivenSetting, String> {
    GivenSetting::parse(ROLES, text)
}

fn role_names() -> PossibleValuesParser {
    PossibleValuesParser::new(ROLES.iter().map(|role| PossibleValue::new(role.name()).help(role.summary)))
}
