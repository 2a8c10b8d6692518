// The role `haproxy`: writes the cluster's services as HAProxy backends, and reloads HAProxy.

use std::sync::Arc;

use hivemind_node::{
    Apply, ConfigFile, HostSection, InstallError, InstalledRole, Role, RoleDescriptor,
    RoleSettings, RoleSpec, Section as _, ServiceInstances, ServiceSection, Setting, SettingError,
    SettingValue, View,
};

struct Backends;

impl Role for Backends {
    /// `None` until the node knows all hosts.
    type Desired = Option<ServiceInstances>;

    fn spec(&self) -> RoleSpec {
        RoleSpec::new("haproxy").subscribing([HostSection::kind(), ServiceSection::kind()])
    }

    fn desired(&self, view: &View) -> Self::Desired {
        (!view.condition.incomplete).then(|| ServiceInstances::new(view))
    }
}

struct HaproxyFile {
    file: ConfigFile,
    services: Vec<String>,
}

impl Apply<Option<ServiceInstances>> for HaproxyFile {
    type Error = InstallError;

    async fn apply(
        &mut self,
        instances: Arc<Option<ServiceInstances>>,
    ) -> Result<(), InstallError> {
        let Some(instances) = &*instances else {
            return Ok(());
        };
        self.file.install(config(&self.services, instances)).await?;
        Ok(())
    }
}

/// A service without instances gets an empty backend, because HAProxy rejects the whole file if a
/// frontend uses a missing one.
fn config(services: &[String], instances: &ServiceInstances) -> String {
    let mut text = "# Written by hivemind. Changes are overwritten.\n".to_owned();
    for service in services {
        text += &format!("\nbackend hivemind_{service}\n");
        for (number, instance) in (1..).zip(instances.served_among(service, |_| true)) {
            let host = &instance.host;
            let address = instance.address;
            let weight = instance.weight;
            text += &format!("  server {host}-{number} {address} weight {weight}\n");
        }
    }
    text
}

/// The name, settings and constructor of the role.
pub const ROLE: RoleDescriptor = RoleDescriptor {
    summary: "Write the services of the cluster to a file for HAProxy",
    spec: || Backends.spec(),
    settings,
    create,
};

fn settings() -> Vec<Setting> {
    let check = "haproxy -c -f /etc/haproxy/haproxy.cfg -f $HIVEMIND_FILE";
    vec![
        Setting::new(
            "services",
            ["web"],
            "Services that HAProxy uses. Each gets the backend hivemind_NAME.",
        ),
        Setting::new(
            "path",
            "/etc/haproxy/backends.cfg",
            "File to write. HAProxy must read it besides its main file.",
        ),
        Setting::new(
            "check",
            check,
            "Command that tests the new file, $HIVEMIND_FILE, before it is installed.",
        ),
        Setting::new(
            "reload",
            "systemctl reload haproxy",
            "Command that makes HAProxy load the file.",
        ),
    ]
}

fn create(settings: &RoleSettings) -> Result<InstalledRole, SettingError> {
    let command = |name| settings.get(name, |value| value.text("\"true\"").map(str::to_owned));
    let file = ConfigFile::new(settings.get("path", SettingValue::path)?)
        .check(command("check")?)
        .reload(command("reload")?);
    let services = settings.get("services", SettingValue::texts)?;
    Ok((Backends, HaproxyFile { file, services }).into())
}
