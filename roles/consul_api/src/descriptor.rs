//! The settings of the role, and the half that passes the directory to the API.

use std::convert::Infallible;
use std::net::SocketAddr;
use std::sync::Arc;
use std::time::{Duration, SystemTime};

use hivemind_client::internal::RoleApi;
use hivemind_types::role::{
    Apply, InstalledRole, Role as _, RoleDescriptor, RoleHandle, RoleSettings, Setting,
    SettingError,
};
use hivemind_types::wire::region::RegionName;
use tokio::sync::watch;

use crate::api::{Api, ApiSettings};
use crate::directory::{ConsulApi, Directory};
use crate::indexes::Indexer;

/// The port at which tools look for Consul.
pub const DEFAULT_PORT: u16 = 8500;

const DEFAULT_DATACENTER: &str = "dc1";

/// The role `consul_api`.
pub const ROLE: RoleDescriptor = RoleDescriptor {
    summary: "Serve tools that were made for Consul",
    spec: || ConsulApi.spec(),
    settings,
    create,
};

fn settings() -> Vec<Setting> {
    vec![
        Setting::new(
            "listen",
            ["127.0.0.1:8500"],
            "Addresses of the API. Beyond loopback it has HTTPS, unless http.plaintext has the same IP address.",
        ),
        Setting::new(
            "datacenter",
            DEFAULT_DATACENTER,
            "The name under which tools know the site of this host. Sites with different names are separate datacenters.",
        ),
        Setting::new(
            "region",
            RegionName::GLOBAL,
            "The region that has the keys, sessions and locks of this API.",
        ),
        Setting::new(
            "ignore_unknown_tokens",
            false,
            "Whether a request with a token that is not a credential counts as anonymous, as in a Consul without ACLs. Otherwise it gets status 403.",
        ),
        Setting::new(
            "standby",
            false,
            "Whether this host leaves its ports to Consul's agent, also while they are free, until `hivemind consul switch`. Otherwise it takes each as soon as it is free.",
        ),
        Setting::new(
            "dns_port",
            8600,
            "The DNS port of Consul's agent. Standby includes the addresses with this port in roles.dns_processor.listen.",
        ),
    ]
}

fn is_standby(settings: &RoleSettings) -> Result<bool, SettingError> {
    settings.get("standby", |value| value.boolean())
}

fn dns_port(settings: &RoleSettings) -> Result<u16, SettingError> {
    settings
        .get("dns_port", |value| value.integer(1..=u16::MAX.into()))
        .map(|port| port as u16)
}

/// The DNS port that the host leaves to Consul's agent until the switch.
pub fn standby_dns_port(settings: &RoleSettings) -> Option<u16> {
    if is_standby(settings).ok()? {
        dns_port(settings).ok()
    } else {
        None
    }
}

fn create(settings: &RoleSettings) -> Result<InstalledRole, SettingError> {
    let listen = settings.get("listen", |value| value.addresses(DEFAULT_PORT))?;
    let region = settings.get("region", |value| {
        RegionName::new(value.text("\"global\"")?).map_err(|error| error.to_string())
    })?;
    if settings.contains("dns_port") {
        dns_port(settings)?;
    }
    Ok(install(ApiSettings {
        has_standby: is_standby(settings)?,
        listen,
        datacenter: settings
            .get("datacenter", |value| value.text("\"dc1\""))?
            .to_owned(),
        region: region.as_str().to_owned(),
        ignores_unknown_tokens: settings.get("ignore_unknown_tokens", |value| value.boolean())?,
    }))
}

/// The role at one address.
pub fn role_at(listen: SocketAddr) -> InstalledRole {
    install(ApiSettings {
        has_standby: false,
        listen: vec![listen],
        datacenter: DEFAULT_DATACENTER.to_owned(),
        region: RegionName::GLOBAL.to_owned(),
        ignores_unknown_tokens: false,
    })
}

fn install(settings: ApiSettings) -> InstalledRole {
    let directory = watch::Sender::default();
    let api: Box<dyn RoleApi> = Box::new(Api::new(settings, directory.subscribe()));
    (
        ConsulApi,
        DirectoryFeed {
            directory,
            indexer: Indexer::default(),
            api: Arc::new(api),
        },
    )
        .into()
}

struct DirectoryFeed {
    directory: watch::Sender<Arc<Directory>>,
    indexer: Indexer,
    api: RoleHandle,
}

impl Apply<Directory> for DirectoryFeed {
    type Error = Infallible;

    async fn apply(&mut self, desired: Arc<Directory>) -> Result<(), Infallible> {
        // A partial list would remove routes.
        if desired.is_complete {
            let indexed = self.indexer.advance(desired, unix_time());
            self.directory.send_replace(Arc::new(indexed));
        }
        Ok(())
    }

    fn handle(&self) -> Option<RoleHandle> {
        Some(Arc::clone(&self.api))
    }
}

#[expect(
    clippy::disallowed_methods,
    reason = "indexes must rise across restarts, and a role gets no clock from its node"
)]
fn unix_time() -> Duration {
    SystemTime::now()
        .duration_since(SystemTime::UNIX_EPOCH)
        .unwrap_or_default()
}
