//! All settings of `node.toml`, by table.

use hivemind_core::role::{Setting, SettingValue};

use crate::roles::ROLES;

/// The default settings file.
pub const DEFAULT_CONFIG: &str = "/etc/hivemind/node.toml";
/// The default name of the file with a join token, beside the settings file.
pub(super) const TOKEN_FILE: &str = "join-token";
/// The setting whose value can contain a password.
pub(crate) const WEB_HOOK_PROXY: &str = "http.web_hook_proxy";
/// The default data directory.
pub const DEFAULT_DATA_DIR: &str = "/var/lib/hivemind";

/// The Unix socket of a host that was set up for the systemd service. The group `hivemind` can
/// enter its directory.
pub const SERVICE_SOCKET: &str = "/run/hivemind/hivemind.sock";

/// A table of `node.toml`.
pub(super) struct Table {
    /// The names of the table and its parents, separated by dots: `roles.host`. Empty for the top
    /// level.
    pub(super) path: String,
    /// What the role does, if this is the table of a role. Such a table enables the role.
    pub(super) role: Option<&'static str>,
    pub(super) settings: Vec<Setting>,
}

impl Table {
    /// The path of a setting: `http.listen`.
    pub(super) fn path_of(&self, setting: &str) -> String {
        if self.path.is_empty() {
            setting.to_owned()
        } else {
            format!("{}.{setting}", self.path)
        }
    }
}

/// All tables, in the order of the file.
pub(super) fn tables() -> Vec<Table> {
    let table = |path: &str, settings| Table {
        path: path.to_owned(),
        role: None,
        settings,
    };
    let role = |role: &hivemind_core::role::RoleDescriptor| Table {
        path: format!("roles.{}", role.name()),
        role: Some(role.summary),
        settings: (role.settings)(),
    };
    let mut tables = vec![table("", node_settings()), table("http", http_settings())];
    tables.extend(ROLES.iter().map(role));
    tables.push(table("syslog", syslog_settings()));
    tables.push(table("commands", command_settings()));
    tables.push(table("log", log_settings()));
    tables
}

fn node_settings() -> Vec<Setting> {
    vec![
        Setting::without_default(
            "name",
            "Name of this node and its host: one DNS label. It cannot change while the node is a member. Default: the host name of the machine when it joins.",
        ),
        Setting::new(
            "data_dir",
            DEFAULT_DATA_DIR,
            "Data directory. It contains the node's private key: protect every copy.",
        ),
        Setting::new(
            "listen",
            "[::]:6550",
            "UDP address for connections from other nodes.",
        ),
        Setting::new(
            "addresses",
            [],
            "Addresses where other nodes reach this node, best first. A network or an interface \
             stands for this machine's address in it: [\"10.0.0.0/8\"], [\"eth1\"]. Empty: that \
             of `listen`, or the one on the route to the cluster.",
        ),
        Setting::new(
            "site",
            "",
            "The data centre, zone or ship of this host, such as \"oslo\". The hosts of a site have a fast network between them. Empty: none.",
        ),
        Setting::new(
            "behind_nat",
            false,
            "Whether nodes outside its `site` cannot connect to this node. It then opens these connections itself, needs no `addresses`, and cannot be a `voter`.",
        ),
        Setting::new(
            "voter",
            false,
            "Whether this node may become a voter. The cluster keeps three or five voters.",
        ),
        Setting::new(
            "regions",
            [],
            "Regions in which this node takes part, for example [\"eu\"]. It may become a voter of each, and then keeps its records.",
        ),
        Setting::new(
            "labels",
            [],
            "Labels by which `hivemind run` can select this host: [\"edge\", \"rack=a7\"]. A reload applies them.",
        ),
        Setting::new(
            "seeds",
            [],
            "Members to contact for joining: IP addresses or DNS names, with an optional port (default 6550). Names are resolved again until the node is a member.",
        ),
        Setting::without_default(
            "token_file",
            "File with a join token. If the data directory is empty, the daemon joins with it. \
             Default: join-token beside node.toml.",
        ),
        Setting::new(
            "restart_grace",
            "60 s",
            "How long the cluster keeps this node's DNS names after SIGTERM, while the node restarts. 0 s to 1 h.",
        ),
        Setting::new(
            "keep_silent_instances",
            true,
            "Whether this node keeps an instance in rotation if its daemon restarts or is \
             unresponsive, as long as its port accepts connections. With false, it probes no \
             ports, not even after a mass failure.",
        ),
        Setting::new(
            "min_free_space",
            1024,
            "Free disk space that regions leave to the rest of the node, but at most 5 % of the \
             disk: a size such as \"2G\", or a number of MiB. Below it, a voter with more disk \
             space leads the regions of this node. Without one, they accept only deletions.",
        ),
        Setting::new(
            "max_queue_size",
            256,
            "Disk space for the events that applications queue on this host, for each region: a \
             size such as \"1G\", or a number of MiB. A full queue refuses events.",
        ),
        Setting::new(
            "copy_prefixes",
            [],
            "Key prefixes to which this host limits its table caches: [\"settings/\", \
             \"ships/aurora/\"]. A read of other keys needs a voter. Empty: all keys.",
        ),
        Setting::new(
            "remote_services",
            ["*"],
            "On a ship: the services of other sites that this host knows: [\"web\", \"db\"]. Changes of others do not cross the link. Give all hosts of a ship the same list. Empty: none.",
        ),
    ]
}

fn http_settings() -> Vec<Setting> {
    vec![
        Setting::new(
            "listen",
            "127.0.0.1:6553",
            "TCP address of the HTTP API. On loopback it is plain HTTP. Elsewhere it is HTTPS with the node's certificate and needs a credential, and 127.0.0.1 keeps plain HTTP on the same port. Port 0: any free port.",
        ),
        Setting::new(
            "anonymous",
            "read",
            "Access over loopback without a credential: none, read, or write (read, writing records, dry runs, and health reports of services).",
        ),
        Setting::new(
            "plaintext",
            [],
            "Further addresses with plain HTTP, for containers or a trusted network: [\"172.17.0.1\"]. Others can read the traffic. Default port: 6553.",
        ),
        Setting::new(
            "plaintext_anonymous",
            "read",
            "Access without a credential at the addresses in `plaintext`: none, read or write.",
        ),
        Setting::new(
            "metrics_listen",
            [],
            "Addresses that serve only /metrics, /healthz and /readyz, with plain HTTP and without a credential. A network or an interface stands for this machine's address in it: [\"10.0.0.0/8\"], [\"eth1:9100\"], [\"0.0.0.0\"]. Default port: 6554.",
        ),
        Setting::new(
            "allowed_hosts",
            [],
            "Additional host names that clients on this machine may use in URLs, for example behind a proxy. localhost and loopback addresses always work.",
        ),
        Setting::new(
            "max_rate",
            0,
            "Requests per second from one address or IPv6 /64, and twice as many at once. The Unix socket has no limit. 0: only remote requests that lack a valid credential have one, of 200.",
        ),
        Setting::new(
            "park_web_hooks_after",
            "never",
            "Park a webhook of the registry if its receiver has not accepted a change for this long, until `hivemind hook resume`. 1 min to 30 d, or never.",
        ),
        Setting::new(
            "web_hook_proxy",
            "",
            "HTTP proxy for webhooks with an https:// URL: http://HOST:PORT, or http://USER:PASSWORD@HOST:PORT. Plain HTTP and loopback bypass it. Empty: no proxy.",
        ),
        Setting::without_default(
            "certificate",
            "File with your own certificate and its chain in PEM, for browsers. With it, `listen` is HTTPS on any address. A renewed file is used within seconds.",
        ),
        Setting::without_default(
            "key",
            "File with the private key of that certificate. Default: the same file.",
        ),
        Setting::without_default(
            "socket",
            "Unix socket for the `hivemind` CLI, with full access for the daemon's user and \
             group. Default: hivemind.sock in data_dir, which only the user can open.",
        ),
    ]
}

fn syslog_settings() -> Vec<Setting> {
    vec![
        Setting::new(
            "listen",
            [],
            "Local sockets that receive syslog messages for the cluster, each with the domain of its messages: [\"nginx=127.0.0.1:5514\"]. Also Unix datagram sockets: [\"nginx=/run/hivemind/nginx.sock\"].",
        ),
        Setting::new(
            "max_rate",
            0,
            "Messages per second that each domain writes to the cluster. Further ones wait on this host. 0: no limit, but a flood is shown as a problem.",
        ),
        Setting::new(
            "forward",
            [],
            "Syslog servers to which this host sends the messages of all hosts, over TCP: [\"192.0.2.9:514\"]. Hosts with the same server share the work.",
        ),
    ]
}

fn command_settings() -> Vec<Setting> {
    vec![
        Setting::new(
            "allow",
            [],
            "The commands that the daemon runs as its own user, as METHOD=KEY with the public key that `hivemind signing-key` prints: [\"shellcommand=3f9c…\"]. A reload applies it.",
        ),
        Setting::new(
            "methods",
            "/usr/local/lib/hivemind/methods",
            "Directory whose executables are methods with their names.",
        ),
        Setting::new(
            "service",
            "/run/hivemind-commands.sock",
            "Socket of the root service. If it exists and `allow` is empty, that service runs the commands, by the settings in /etc/hivemind-commands.toml.",
        ),
    ]
}

fn log_settings() -> Vec<Setting> {
    vec![
        Setting::new(
            "level",
            "info",
            "Log level: error, warn, info or debug. A reload applies it.",
        ),
        Setting::new(
            "format",
            "text",
            "Log format on standard error: text or json.",
        ),
    ]
}

/// The paths of all settings.
pub(super) fn paths() -> Vec<String> {
    tables()
        .iter()
        .flat_map(|table| {
            table
                .settings
                .iter()
                .map(|setting| table.path_of(setting.name))
        })
        .collect()
}

/// Whether `path` is a table, or contains one.
pub(super) fn is_table(tables: &[Table], path: &str) -> bool {
    tables.iter().any(|table| {
        table
            .path
            .strip_prefix(path)
            .is_some_and(|rest| rest.is_empty() || rest.starts_with('.'))
    })
}

/// The default of the setting with this path.
pub(super) fn default(tables: &[Table], path: &str) -> Option<SettingValue> {
    let (table, name) = path.rsplit_once('.').unwrap_or(("", path));
    let settings = &tables.iter().find(|known| known.path == table)?.settings;
    settings
        .iter()
        .find(|setting| setting.name == name)?
        .default
        .clone()
}

/// The names of the settings and tables directly below the table `parent`.
pub(super) fn names_in<'a>(tables: &'a [Table], parent: &str) -> Vec<&'a str> {
    let settings = tables
        .iter()
        .filter(|table| table.path == parent)
        .flat_map(|table| &table.settings)
        .map(|setting| setting.name);
    let below = tables.iter().filter_map(|table| {
        let rest = if parent.is_empty() {
            table.path.as_str()
        } else {
            table.path.strip_prefix(parent)?.strip_prefix('.')?
        };
        rest.split('.').next().filter(|name| !name.is_empty())
    });
    let mut names: Vec<&str> = settings.chain(below).collect();
    names.dedup();
    names
}
