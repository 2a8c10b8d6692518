//! The settings of the role, and the half that passes the directory to the API.

use std::convert::Infallible;
use std::net::SocketAddr;
use std::sync::Arc;

use hivemind_client::RoleApi;
use hivemind_types::role::{Apply, InstalledRole, Role as _, RoleDescriptor, RoleHandle, RoleSettings, Setting, SettingError};
use hivemind_types::wire::region::RegionName;
use tokio::sync::watch;

use crate::api::Api;
use crate::directory::{ConsulApi, Directory};

/// The port at which tools look for Consul.
pub const DEFAULT_PORT: u16 = 8500;

const DEFAULT_DATACENTER: &str = "dc1";

/// The role `consul_api`.
pub const ROLE: RoleDescriptor =
    RoleDescriptor { summary: "Serve tools that were made for Consul", spec: || ConsulApi.spec(), settings, create };

fn settings() -> Vec<Setting> {
    vec![
        Setting::new(
            "listen",
            ["127.0.0.1:8500"],
            "Addresses of the API. Beyond loopback it has HTTPS, unless http.plaintext has the same IP address.",
        ),
        Setting::new("datacenter", DEFAULT_DATACENTER, "The name under which tools know this cluster."),
        Setting::new("region", RegionName::GLOBAL, "The region that has the keys, sessions and locks of this API."),
    ]
}

fn create(settings: &RoleSettings) -> Result<InstalledRole, SettingError> {
    let listen = settings.get("listen", |value| value.addresses(DEFAULT_PORT))?;
    let region = settings.get("region", |value| RegionName::new(value.text("\"global\"")?).map_err(|error| error.to_string()))?;
    Ok(install(listen, settings.get("datacenter", |value| value.text("\"dc1\""))?, region.as_str()))
}

/// The role at one address.
pub fn role_at(listen: SocketAddr) -> InstalledRole {
    install(vec![listen], DEFAULT_DATACENTER, RegionName::GLOBAL)
}

fn install(listen: Vec<SocketAddr>, datacenter: &str, region: &str) -> InstalledRole {
    let directory = watch::Sender::default();
    let api: Box<dyn RoleApi> = Box::new(Api::new(listen, datacenter, region, directory.subscribe()));
    (ConsulApi, DirectoryFeed { directory, api: Arc::new(api) }).into()
}

struct DirectoryFeed {
    directory: watch::Sender<Arc<Directory>>,
    api: RoleHandle,
}

impl Apply<Directory> for DirectoryFeed {
    type Error = Infallible;

    async fn apply(&mut self, desired: Arc<Directory>) -> Result<(), Infallible> {
        // A partial list would remove routes.
        if desired.is_complete {
            self.directory.send_replace(desired);
        }
        Ok(())
    }

    fn handle(&self) -> Option<RoleHandle> {
        Some(Arc::clone(&self.api))
    }
}
