//! The options of `init`, `join` and `restore` for the new node, and how they add to its settings
//! files.

use std::net::SocketAddr;
use std::path::{Path, PathBuf};

use clap::Args;
use clap::builder::{PossibleValue, PossibleValuesParser};
use hivemind_api::DEFAULT_HTTP_PORT;
use hivemind_base::net::accepts_remote_clients;
use hivemind_core::ids::NodeName;
use hivemind_core::role::SettingValue;
use hivemind_core::wire::region::RegionName;
use hivemind_core::wire::site::SiteName;
use hivemind_daemon::ROLES;
use hivemind_daemon::roles::{DNS_PORT, DNS_ROLE, FIRST_NODE_ROLE};
use hivemind_daemon::settings_file::{
    AddressChoice, Assignment, DEFAULT_CONFIG_DIR, DEFAULT_DATA_DIR, EffectiveSettings,
    NodeSettings, SettingsSources, parse_address,
};

use crate::error::CliError;
use crate::value_parsers::parse_peer_address;

// Settings of a new node. They must not contradict the settings files.
#[derive(Clone, Debug, Args)]
pub(crate) struct NewNodeArgs {
    /// Directory for the node's data. Default: /var/lib/hivemind
    #[arg(long, value_name = "DIR")]
    pub data_dir: Option<PathBuf>,
    /// UDP address for connections from other nodes. Default: [::]:6550
    #[arg(long, value_name = "ADDR", value_parser = parse_peer_address)]
    pub listen: Option<SocketAddr>,
    /// Address where other nodes reach this host, or its network or interface: 10.0.0.0/8, eth1;
    /// repeatable, best first. Default: that of --listen, or the one on the route to the cluster
    #[arg(long = "address", value_name = "ADDR")]
    pub addresses: Vec<AddressChoice>,
    /// TCP address of the HTTP API. If it is not a loopback address, other machines need HTTPS, and
    /// all clients a credential. Default: 127.0.0.1:6553
    #[arg(long, value_name = "ADDR", value_parser = parse_http_address)]
    pub http_listen: Option<SocketAddr>,
    /// Roles, separated by commas. They add to those in the settings files. Default: observer for
    /// init and join --voter, host for join, those in the backup for restore
    #[arg(long, value_name = "ROLE", value_delimiter = ',', value_parser = role_names())]
    pub roles: Vec<String>,
    /// Regions in which the host takes part, separated by commas. Default: none
    #[arg(long, value_name = "NAME", value_delimiter = ',', value_parser = RegionName::new)]
    pub regions: Vec<RegionName>,
    /// Data centre, zone or ship of this host. Default: the site of the join token, or of the host
    /// that restore replaces
    #[arg(long, value_name = "NAME", value_parser = SiteName::new)]
    pub site: Option<SiteName>,
    /// Any setting, such as labels=edge,rack=a7 or dns_processor.listen=0.0.0.0:5300; repeatable.
    /// Separate the entries of a list by commas
    #[arg(long = "set", value_name = "SETTING=VALUE")]
    pub settings: Vec<Assignment>,
    /// Run the daemon in the foreground
    #[arg(long)]
    pub foreground: bool,
}

/// The settings of a new node that `init`, `join` and `restore` determine differently.
pub(crate) struct NewNodeOptions<'a> {
    /// The name in the arguments. Default: the host name of the machine.
    pub(crate) name: Option<&'a NodeName>,
    pub(crate) voter: bool,
    pub(crate) behind_nat: bool,
    /// The roles, regions and site for a new settings file, if neither the arguments nor other
    /// files have any.
    pub(crate) default_roles: Vec<String>,
    pub(crate) default_regions: Vec<RegionName>,
    pub(crate) default_site: Option<String>,
    /// Whether a voter without named roles gets the role `observer`.
    pub(crate) may_observe: bool,
    pub(crate) seeds: &'a [SocketAddr],
    /// The default address is the one on the way to these members.
    pub(crate) members: &'a [SocketAddr],
}

impl<'a> NewNodeOptions<'a> {
    /// The options of the only voter of a new or restored cluster.
    pub(crate) fn sole_voter(name: Option<&'a NodeName>, members: &'a [SocketAddr]) -> Self {
        let default_roles = vec![FIRST_NODE_ROLE.to_owned()];
        NewNodeOptions {
            name,
            voter: true,
            behind_nat: false,
            default_roles,
            default_regions: Vec::new(),
            default_site: None,
            may_observe: true,
            seeds: &[],
            members,
        }
    }
}

/// The settings of the files, and the options that add to them.
pub(super) struct Draft {
    pub(super) sources: SettingsSources,
    pub(super) added: Vec<Assignment>,
}

impl Draft {
    /// Adds an option, unless something has set it already.
    pub(super) fn add(&mut self, option: Assignment) {
        if self.sources.origin_of(&option.path).is_none() {
            self.sources.set(option.clone());
            self.added.push(option);
        }
    }

    /// Adds the options. Returns the options whose settings are already in a file or a variable.
    pub(super) fn add_given(
        &mut self,
        args: &NewNodeArgs,
        options: &NewNodeOptions<'_>,
    ) -> Result<Vec<Assignment>, CliError> {
        let data_dir = args.data_dir.as_deref().map(absolute).transpose()?;
        let flags = [
            options
                .name
                .map(|name| Assignment::new("name", name.as_str())),
            data_dir.map(|folder| Assignment::new("data_dir", &*folder.to_string_lossy())),
            args.listen
                .map(|address| Assignment::new("listen", &*address.to_string())),
            (!args.addresses.is_empty()).then(|| Assignment::list("addresses", &args.addresses)),
            options.voter.then(|| Assignment::new("voter", true)),
            args.site
                .as_ref()
                .map(|site| Assignment::new("site", site.as_str())),
            options
                .behind_nat
                .then(|| Assignment::new("behind_nat", true)),
            (!args.regions.is_empty()).then(|| Assignment::list("regions", &args.regions)),
            args.http_listen
                .map(|address| Assignment::new("http.listen", &*address.to_string())),
        ];
        // Of two values for --set, the last one counts.
        let is_last = |(at, set): &(usize, &Assignment)| {
            args.settings[at + 1..]
                .iter()
                .all(|later| later.path != set.path)
        };
        let sets = args
            .settings
            .iter()
            .enumerate()
            .filter(is_last)
            .map(|(_, set)| set.clone());
        let mut repeated = Vec::new();
        for option in flags.into_iter().flatten().chain(sets) {
            // The data directory cannot keep its own path.
            match self.sources.origin_of(&option.path).is_some()
                || (option.path == "data_dir" && self.sources.has_config())
            {
                true => repeated.push(option),
                false => self.add(option),
            }
        }
        // Scripts rely on this flag to close loopback too.
        if args.http_listen.is_some_and(accepts_remote_clients) {
            self.add(Assignment::new("http.anonymous", "none"));
        }
        Ok(repeated)
    }

    pub(super) fn add_roles(
        &mut self,
        args: &NewNodeArgs,
        options: &NewNodeOptions<'_>,
    ) -> Result<(), CliError> {
        let in_files = self.sources.roles();
        let uses_defaults =
            args.roles.is_empty() && in_files.is_empty() && !self.sources.has_config();
        let roles = if uses_defaults {
            &options.default_roles
        } else {
            &args.roles
        };
        for role in roles {
            self.add(Assignment::role(role));
        }
        let lacks_role = |set: &&Assignment| {
            set.role_name().is_some_and(|role| {
                !in_files.contains(role) && !roles.iter().any(|one| one == role)
            })
        };
        match args.settings.iter().find(lacks_role) {
            Some(set) => Err(CliError::Usage(format!(
                "--set {}: add the role to --roles",
                set.path.trim_start_matches("roles.")
            ))),
            None => Ok(()),
        }
    }

    /// Refuses an option that would change what the files say.
    pub(super) fn check_agreement(
        &self,
        given: &EffectiveSettings,
        option: &Assignment,
    ) -> Result<(), CliError> {
        let mut changed = self.sources.clone();
        changed.set(option.clone());
        if EffectiveSettings::of(&changed)
            .is_ok_and(|changed| changed.settings == given.settings && changed.site == given.site)
        {
            return Ok(());
        }
        let origin = self
            .sources
            .origin_of(&option.path)
            .unwrap_or_else(|| self.sources.config().display().to_string());
        Err(CliError::Usage(format!(
            "this command needs `{option}`, but {origin} has another value; change that, or omit the option"
        )))
    }

    /// Adds what a new settings file needs besides the options.
    pub(super) fn complete_new_file(&mut self, settings: &NodeSettings, has_default_roles: bool) {
        let path =
            |setting: &str, path: PathBuf| Assignment::new(setting, &*path.to_string_lossy());
        // Only a restored host has this role by default. It replaces a server for others.
        if has_default_roles && settings.roles.contains_key(DNS_ROLE) {
            let ip = settings.addresses.first().unwrap_or(&settings.listen).ip();
            self.add(Assignment::list(
                &format!("roles.{DNS_ROLE}.listen"),
                [SocketAddr::new(ip, DNS_PORT)],
            ));
        }
        for role in ROLES
            .iter()
            .filter(|role| settings.roles.contains_key(&role.name()))
        {
            for setting in (role.settings)() {
                // Default paths are in the default directories. This node may use others.
                let default = if let Some(SettingValue::Text(text)) = &setting.default {
                    Path::new(text)
                } else {
                    continue;
                };
                let beside_config = default
                    .strip_prefix(DEFAULT_CONFIG_DIR)
                    .map(|file| self.sources.config().with_file_name(file));
                if let Ok(moved) = beside_config.or_else(|_| {
                    default
                        .strip_prefix(DEFAULT_DATA_DIR)
                        .map(|file| settings.data_dir.join(file))
                }) {
                    self.add(path(
                        &format!("roles.{}.{}", role.name(), setting.name),
                        moved,
                    ));
                }
            }
        }
    }
}

pub(super) fn absolute(path: &Path) -> Result<PathBuf, CliError> {
    std::path::absolute(path)
        .map_err(|error| CliError::Usage(format!("{}: {error}", path.display())))
}

fn parse_http_address(text: &str) -> Result<SocketAddr, String> {
    parse_address(text, DEFAULT_HTTP_PORT)
}

fn role_names() -> PossibleValuesParser {
    PossibleValuesParser::new(
        ROLES
            .iter()
            .map(|role| PossibleValue::new(role.name()).help(role.summary)),
    )
}
