//! The roles of the cluster. Only this file names their crates.
//!
//! Hosts and DNS servers are nodes of their own, which the other modules start and watch. The first
//! voter can perform any further role.

use std::collections::BTreeMap;

pub use hivemind_basic_roles::observer::Observer;
pub(crate) use hivemind_consul_api::{DEFAULT_PORT as CONSUL_PORT, role_at as consul_api_at};
use hivemind_core::role::{GivenSetting, InstalledRole, RoleDescriptor, RoleSettings};
pub use hivemind_dns_processor::role::DnsProcessor;
pub use hivemind_dns_processor::server::{DnsBindError, Server as DnsServer, ZoneApplier};
pub use hivemind_dns_processor::zone::{
    DEFAULT_ZONE, SettingsError as ZoneSettingsError, Zone, ZoneSettings,
};
pub use hivemind_host::file::{HostDefinition, HostFileRules, ZoneError, parse as parse_host_file};
pub(crate) use hivemind_host::role_for_supplied_host;
pub use hivemind_host::watch::WatchError;
pub use hivemind_host::{
    FolderUpdate, FolderWatch, check as check_host_files, host_of_file, role_for_one_machine,
};
pub use hivemind_nginx::PrivateNginx;

/// The roles that the user can add to the first voter. To add one, add its crate to `Cargo.toml`,
/// and its descriptor here.
pub const ROLES: &[RoleDescriptor] = &[
    hivemind_basic_roles::hosts_file::ROLE,
    hivemind_nginx::ROLE,
    hivemind_haproxy_role::ROLE,
];

/// The settings of the roles that the user added, by name.
#[derive(Clone, Debug, Default, PartialEq, Eq)]
pub struct AddedRoles(BTreeMap<String, RoleSettings>);

impl AddedRoles {
    /// Parses arguments of the form `ROLE` or `ROLE.SETTING=VALUE`.
    ///
    /// # Errors
    /// A message that says which role or setting is invalid, and why.
    pub fn parse(arguments: &[String]) -> Result<Self, String> {
        let mut roles = AddedRoles::default();
        roles.add(arguments)?;
        Ok(roles)
    }

    /// Adds roles and settings in the same form.
    ///
    /// # Errors
    /// As for [`parse`](Self::parse).
    pub fn add(&mut self, arguments: &[String]) -> Result<(), String> {
        for argument in arguments {
            let name = argument.split(['.', '=']).next().unwrap_or_default();
            let role = RoleDescriptor::find(ROLES, name).ok_or_else(|| {
                let names: Vec<String> = ROLES.iter().map(RoleDescriptor::name).collect();
                format!(
                    "there is no role `{name}`; the roles are {}",
                    names.join(", ")
                )
            })?;
            let settings = self
                .0
                .entry(name.to_owned())
                .or_insert_with(|| RoleSettings::defaults(&(role.settings)()));
            if argument != name {
                let GivenSetting {
                    role: _,
                    name,
                    value,
                } = GivenSetting::parse(ROLES, argument)?;
                settings.set(name, value);
            }
        }
        self.try_create().map(drop)
    }

    fn try_create(&self) -> Result<Vec<InstalledRole>, String> {
        let create = |(name, settings): (&String, &RoleSettings)| {
            let role = RoleDescriptor::find(ROLES, name)
                .ok_or_else(|| format!("there is no role `{name}`"))?;
            (role.create)(settings).map_err(|error| format!("{name}.{error}"))
        };
        self.0.iter().map(create).collect()
    }

    /// Creates the roles for a node.
    pub fn create(&self) -> Vec<InstalledRole> {
        self.try_create()
            .expect("the settings were checked when they were parsed")
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    fn parse(arguments: &[&str]) -> Result<AddedRoles, String> {
        AddedRoles::parse(
            &arguments
                .iter()
                .map(|argument| (*argument).to_owned())
                .collect::<Vec<_>>(),
        )
    }

    #[test]
    fn a_role_is_added_once_with_all_its_settings() {
        let added = parse(&[
            "hosts_file",
            "hosts_file.path=/tmp/hosts",
            "hosts_file.zone=node.test",
        ])
        .unwrap();
        assert_eq!(added.create().len(), 1);
        assert_eq!(
            added,
            parse(&["hosts_file.zone=node.test", "hosts_file.path=/tmp/hosts"]).unwrap()
        );
    }

    #[test]
    fn an_unknown_role_or_setting_is_rejected() {
        for invalid in [
            "nonsense",
            "hosts_file.nonsense=1",
            "hosts_file.path",
            "hosts_file=1",
            "hosts_file.path=",
        ] {
            assert!(parse(&[invalid]).is_err(), "{invalid}");
        }
    }
}
