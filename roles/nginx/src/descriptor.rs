//! The role `nginx` for applications: its settings.

use std::ops::RangeInclusive;
use std::path::PathBuf;
use std::time::Duration;

use hivemind_sections::{PublisherRules, dns_names};
use hivemind_types::role::{
    InstalledRole, Role as _, RoleDescriptor, RoleSettings, Setting, SettingError, SettingValue,
};

use crate::install::include_check::{self, IncludeCheck};
use crate::install::{InstallFiles, Installer};
use crate::options::ClientSettings;
use crate::proxy::{Delays, InstalledBy, Proxy};
use crate::role::Nginx;
use crate::settings::{ConfigSettings, DEFAULT_MAX_UPLOAD};

/// The role `nginx`: sends HTTP requests to the services of the cluster.
pub const ROLE: RoleDescriptor = RoleDescriptor {
    summary: "Send HTTP requests to the services of the cluster, with nginx",
    spec: || Nginx.spec(),
    settings,
    create,
};

/// Debian's nginx binary.
const DEFAULT_PROGRAM: &str = "/usr/sbin/nginx";
/// The main configuration file of Debian's nginx.
const DEFAULT_MAIN_FILE: &str = "/etc/nginx/nginx.conf";
/// The file that hivemind writes. Debian's main file includes its directory.
const DEFAULT_CONFIG: &str = "/etc/nginx/conf.d/hivemind.conf";
/// The directory of TLS certificates.
pub const DEFAULT_CERTIFICATES: &str = "/etc/nginx/certificates";
/// The operator's template, which the service `hivemind-nginx` uses if it exists.
pub const DEFAULT_TEMPLATE_FILE: &str = "/etc/nginx/hivemind.conf.j2";

/// The directory of the files of directives that routes name.
const DEFAULT_INCLUDES: &str = "/etc/nginx/includes";
/// The directory for the files of ACME clients. Debian's nginx creates it.
const DEFAULT_WEBROOT: &str = "/var/www/html";
/// The largest setting `max_upload`, in bytes.
const MAX_MAX_UPLOAD: u64 = 1 << 40;
/// The range of the setting `idle_timeout`.
const IDLE_TIMEOUTS: RangeInclusive<Duration> =
    Duration::from_secs(1)..=Duration::from_hours(30 * 24);
/// How often the configuration is checked without a change of the cluster.
const CHECK_INTERVAL: Duration = Duration::from_secs(30);

/// The paths of Debian's nginx, with the built-in template.
impl Default for InstallFiles {
    fn default() -> Self {
        InstallFiles {
            program: DEFAULT_PROGRAM.into(),
            main_file: DEFAULT_MAIN_FILE.into(),
            config: DEFAULT_CONFIG.into(),
            certificates: DEFAULT_CERTIFICATES.into(),
            webroot: DEFAULT_WEBROOT.into(),
            template: None,
        }
    }
}

fn settings() -> Vec<Setting> {
    vec![
        Setting::new(
            "listen",
            ["0.0.0.0:80", "[::]:80"],
            "Addresses for HTTP. IPv6 addresses are ignored if the kernel has no IPv6.",
        ),
        Setting::new(
            "listen_tls",
            ["0.0.0.0:443", "[::]:443"],
            "Addresses for HTTPS. Only used if a route has a certificate.",
        ),
        Setting::new(
            "publishers",
            [""; 0],
            "Limits which hosts can publish routes. Each entry has a DNS name and the hosts that may publish there and below: [\"example.org web* mail1\"]. Other names are open to all hosts.",
        ),
        Setting::new(
            "resolver",
            [""; 0],
            "Addresses of DNS servers of the cluster, such as 127.0.0.1:5300. nginx then asks them for the addresses of services, and is not reloaded when they change. Empty: the addresses are in nginx's configuration.",
        ),
        Setting::new(
            "zone",
            "hive.",
            "The cluster's zone, for names that nginx asks `resolver` for.",
        ),
        Setting::new(
            "max_upload",
            i64::from(DEFAULT_MAX_UPLOAD),
            "Maximum size of a request: a size such as \"2G\", or a number of MiB. Larger ones get the status 413. 0: no limit.",
        ),
        Setting::new(
            "idle_timeout",
            "10 min",
            "How long an instance may send nothing before nginx ends a request with the status 504, or a WebSocket. 1 s to 30 d.",
        ),
        Setting::new(
            "trusted_proxies",
            [""; 0],
            "Addresses or networks of proxies in front of nginx: [\"10.0.0.0/8\"]. Their headers X-Forwarded-For and X-Forwarded-Proto say who the client is, and whether it has used HTTPS. From other peers, nginx removes these and all other forwarding headers.",
        ),
        Setting::new("http2", true, "Whether clients can use HTTP/2 over TLS."),
        Setting::new(
            "count_requests",
            true,
            "Whether nginx reports each request to the daemon, so that rollouts and `hivemind services` see errors.",
        ),
        Setting::new(
            "quiet_time",
            "100 ms",
            "nginx is reloaded when nothing has changed for this time. 0 s to 1 min.",
        ),
        Setting::new(
            "longest_delay",
            "1 s",
            "While changes do not end, nginx is reloaded after this time. 0 s to 10 min.",
        ),
        Setting::new(
            "includes",
            DEFAULT_INCLUDES,
            "Directory of the files of nginx directives that routes name with `include`: NAME.conf. \
             Without `direct`, it must be below /etc/nginx.",
        ),
        Setting::new(
            "direct",
            false,
            "Whether the daemon itself writes the configuration and reloads nginx, which needs \
             the privileges of nginx's user. false: the service hivemind-nginx of the Debian \
             package does it, and the settings below have no effect.",
        ),
        Setting::new(
            "certificates",
            DEFAULT_CERTIFICATES,
            "Directory of the TLS certificates that routes name: NAME.pem and NAME.key, or \
             NAME/fullchain.pem and NAME/privkey.pem as Certbot writes them.",
        ),
        Setting::new(
            "webroot",
            DEFAULT_WEBROOT,
            "Directory from which nginx serves the files in /.well-known/acme-challenge/, so that \
             Certbot can obtain certificates.",
        ),
        Setting::new(
            "template",
            "",
            "Template of nginx's configuration. Empty: the built-in one.",
        ),
        Setting::new(
            "config",
            DEFAULT_CONFIG,
            "File for the configuration. The main file of nginx must include it.",
        ),
        Setting::new(
            "main_file",
            DEFAULT_MAIN_FILE,
            "The main configuration file of nginx.",
        ),
        Setting::new("program", DEFAULT_PROGRAM, "The program nginx."),
    ]
}

fn create(settings: &RoleSettings) -> Result<InstalledRole, SettingError> {
    let delay = |name, max| settings.get(name, |value| value.duration(Duration::ZERO..=max));
    let delays = Delays {
        quiet: delay("quiet_time", Duration::from_secs(60))?,
        longest: delay("longest_delay", Duration::from_secs(600))?,
        check: CHECK_INTERVAL,
    };
    let files = install_files(settings)?;
    let content = config_settings(settings)?;
    let clients = ClientSettings {
        trusted_proxies: settings.get("trusted_proxies", |value| {
            value.texts()?.iter().map(|text| text.parse()).collect()
        })?,
        http2: settings.get("http2", SettingValue::boolean)?,
    };
    // An application may pass the settings of an earlier version.
    let includes = if settings.contains("includes") {
        settings.get("includes", SettingValue::path)?
    } else {
        DEFAULT_INCLUDES.into()
    };
    let installed_by = if settings.get("direct", SettingValue::boolean)? {
        let mut installer = Installer::new(files, content).with_client_settings(clients.clone());
        installer.include_files.set_directory(includes.clone());
        InstalledBy::Daemon(Box::new(installer))
    } else {
        InstalledBy::Service(content)
    };
    let mut proxy = Proxy::new(installed_by, delays);
    proxy.clients = clients;
    proxy.includes = Some(includes);
    if settings.contains("count_requests") {
        proxy.counts_requests = settings.get("count_requests", SettingValue::boolean)?;
    }
    Ok((Nginx, proxy).into())
}

/// Tests the includes of the proxy with these settings.
pub async fn check_includes(settings: &RoleSettings) -> IncludeCheck {
    let paths = || {
        let files = if settings.get("direct", SettingValue::boolean)? {
            install_files(settings)?
        } else {
            let template = Some(PathBuf::from(DEFAULT_TEMPLATE_FILE)).filter(|path| path.exists());
            InstallFiles {
                template,
                ..InstallFiles::default()
            }
        };
        Ok::<_, SettingError>((files, settings.get("includes", SettingValue::path)?))
    };
    match paths() {
        Ok((files, directory)) => include_check::check(&files, directory).await,
        Err(error) => IncludeCheck {
            errors: vec![error.to_string()],
            ..IncludeCheck::default()
        },
    }
}

fn install_files(settings: &RoleSettings) -> Result<InstallFiles, SettingError> {
    Ok(InstallFiles {
        program: settings.get("program", SettingValue::path)?,
        main_file: settings.get("main_file", SettingValue::path)?,
        config: settings.get("config", SettingValue::path)?,
        certificates: settings.get("certificates", SettingValue::path)?,
        webroot: settings.get("webroot", SettingValue::path)?,
        template: Some(settings.get("template", |value| value.text("\"\""))?)
            .filter(|text| !text.is_empty())
            .map(Into::into),
    })
}

fn config_settings(settings: &RoleSettings) -> Result<ConfigSettings, SettingError> {
    let has_ipv6 = hivemind_base::net::has_ipv6();
    let addresses = |name, port| {
        let mut addresses = settings.get(name, |value| value.addresses(port))?;
        addresses.retain(|address| has_ipv6 || address.is_ipv4());
        if !hivemind_base::net::has_ipv6_loopback() {
            // nginx could not bind `[::1]`. It can bind `[::]`, but a reload is verified through
            // the first address.
            addresses.retain(|address| address.is_ipv4() || !address.ip().is_loopback());
            addresses.sort_by_cached_key(|address| address.is_ipv6());
        }
        let problem = format!(
            "the list has no usable address; write the addresses of nginx: [\"0.0.0.0:{port}\"]"
        );
        if addresses.is_empty() {
            Err(SettingError::new(name, problem))
        } else {
            Ok(addresses)
        }
    };
    let zone = settings.get("zone", |value| {
        dns_names::parse_absolute(value.text("\"hive.\"")?).map_err(|error| error.to_string())
    })?;
    let publishers = settings.get("publishers", SettingValue::texts)?;
    Ok(ConfigSettings {
        listen: addresses("listen", 80)?,
        listen_tls: addresses("listen_tls", 443)?,
        publishers: PublisherRules::parse(&publishers)
            .map_err(|error| SettingError::new("publishers", error))?,
        resolvers: settings.get("resolver", |value| match value {
            SettingValue::Text(_) => value.address(53).map(|address| vec![address]),
            _ => value.addresses(53),
        })?,
        zone: zone.trim_end_matches('.').to_owned(),
        max_upload: settings.get("max_upload", |value| {
            let bytes = value.size(1 << 20, MAX_MAX_UPLOAD)?;
            match u32::try_from(bytes >> 20) {
                Ok(mebibytes) if bytes.is_multiple_of(1 << 20) => Ok(mebibytes),
                _ => Err("choose a whole number of MiB".to_owned()),
            }
        })?,
        idle_timeout: settings
            .get("idle_timeout", |value| value.duration(IDLE_TIMEOUTS))?
            .as_secs(),
    })
}
