//! The roles of the daemon. To add one, add its crate to `Cargo.toml`, and its descriptor to
//! [`ROLES`].

use std::collections::BTreeMap;
use std::net::SocketAddr;

use hivemind_core::role::{InstalledRole, RoleDescriptor, RoleSettings, RoleSpec, SettingValue};
use hivemind_dns_processor::create_beside_consul;
pub use hivemind_host::file::REGISTERED_SERVICES_FILE;
pub(crate) use hivemind_host::file_content::is_host_file;
pub use hivemind_host::{
    HostFileRules, check, check_merged, file_rules, foreign_address, is_own_address,
};
pub use hivemind_nginx::{
    DEFAULT_CERTIFICATES as NGINX_CERTIFICATES, DEFAULT_TEMPLATE_FILE as NGINX_TEMPLATE,
    InstallFiles as NginxFiles, RESPONSE_FILE as NGINX_RESPONSE_FILE, check_includes,
    serve_requests as serve_nginx_requests,
};
use hivemind_runtime::NodeHandle;
use hivemind_sections::{CONSUL_ROLE, DnsHandle, ProxyHandle, PublisherRules};

/// All roles that the settings file can enable, in the order of the file.
pub const ROLES: &[RoleDescriptor] = &[
    hivemind_basic_roles::observer::ROLE,
    hivemind_host::ROLE,
    hivemind_dns_processor::ROLE,
    hivemind_nginx::ROLE,
    hivemind_basic_roles::hosts_file::ROLE,
    hivemind_consul_api::ROLE,
];

/// The role of a new host, unless the operator chooses others.
pub const HOST_ROLE: &str = "host";
/// The role that answers DNS queries.
pub const DNS_ROLE: &str = "dns_processor";
/// The role that configures a proxy.
pub const PROXY_ROLE: &str = "nginx";
/// The setting of roles that a reload applies.
pub(super) const PUBLISHERS: &str = "publishers";
/// The port of a DNS server for other hosts, in the commands that the CLI suggests.
pub const DNS_PORT: u16 = 5300;
/// The roles that a join token admits, unless the operator chooses others. An application that
/// embeds a node has them too: it may publish the services of its machine, and read those of
/// others.
pub const DEFAULT_TOKEN_ROLES: [&str; 2] = [HOST_ROLE, FIRST_NODE_ROLE];
/// The role of a voter, unless the operator chooses others. With it, the services stay known while
/// any voter runs.
pub const VOTER_ROLE: &str = "observer";
/// The role of the first node of a cluster, unless the operator chooses others.
pub const FIRST_NODE_ROLE: &str = VOTER_ROLE;

/// The settings of the role `host` for host files that may publish into `zones`, or by default into
/// the cluster's zone.
pub fn host_settings(zones: &[String]) -> RoleSettings {
    let mut settings = RoleSettings::defaults(&(hivemind_host::ROLE.settings)());
    if !zones.is_empty() {
        settings.set(
            "zones",
            SettingValue::List(zones.iter().map(|zone| zone.as_str().into()).collect()),
        );
    }
    settings
}

/// The ports of the DNS server in these settings of roles.
pub(super) fn dns_ports(roles: &BTreeMap<String, RoleSettings>) -> Vec<u16> {
    let addresses = roles
        .get(DNS_ROLE)
        .and_then(|settings| hivemind_dns_processor::listen_addresses(settings).ok());
    addresses.iter().flatten().map(SocketAddr::port).collect()
}

/// Creates the roles with these checked settings.
pub(crate) fn create(roles: &BTreeMap<String, RoleSettings>) -> Vec<InstalledRole> {
    let create = |(name, settings): (&String, &RoleSettings)| {
        let created = match name.as_str() {
            DNS_ROLE => create_beside_consul(
                settings,
                roles
                    .get(CONSUL_ROLE)
                    .and_then(hivemind_consul_api::standby_dns_port),
            ),
            _ => (RoleDescriptor::find(ROLES, name)
                .expect("the settings contain only known roles")
                .create)(settings),
        };
        created.expect("the settings were checked when they were read")
    };
    roles.iter().map(create).collect()
}

/// Gives a role other rules for publishers. Returns false if the role has not started.
pub(super) async fn set_publishers(node: &NodeHandle, role: &str, rules: PublisherRules) -> bool {
    match role {
        DNS_ROLE => {
            let Some(server) = node.role_handle::<DnsHandle>() else {
                return false;
            };
            (server.set_publishers)(rules);
            node.update_roles().await;
        }
        PROXY_ROLE => {
            let Some(proxy) = node.role_handle::<Box<dyn ProxyHandle>>() else {
                return false;
            };
            proxy.set_publishers(rules);
        }
        _ => return false,
    }
    true
}

/// The names, section kinds and dependencies of all roles.
pub fn specs() -> Vec<RoleSpec> {
    ROLES.iter().map(|role| (role.spec)()).collect()
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn every_role_works_with_its_default_settings_and_is_installed_as_described() {
        for role in ROLES {
            let settings = (role.settings)();
            let installed = (role.create)(&RoleSettings::defaults(&settings))
                .unwrap_or_else(|error| panic!("{}: {error}", role.name()));
            assert_eq!(*installed.spec(), (role.spec)());
            assert!(
                settings.iter().all(|setting| setting.help.ends_with('.'))
                    && !role.summary.ends_with('.'),
                "{}",
                role.name()
            );
        }
        let names: std::collections::BTreeSet<String> =
            ROLES.iter().map(RoleDescriptor::name).collect();
        assert_eq!(names.len(), ROLES.len(), "each name is unique");
    }
}
