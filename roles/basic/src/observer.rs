//! The role `observer`, for nodes whose HTTP API shows the whole cluster.

use hivemind_sections::{DnsSection, HostSection, Section as _, ServiceSection};
use hivemind_types::role::{Role, RoleDescriptor, RoleSpec};
use hivemind_types::view::View;

/// The role `observer`: keeps all members and configs.
pub const ROLE: RoleDescriptor = RoleDescriptor {
    summary: "Keep all members and configs, to show them over HTTP",
    spec: || Observer.spec(),
    settings: Vec::new,
    create: |_| Ok(Observer.into()),
};

/// Subscribes to the addresses, services and DNS records of all hosts. So the node receives the
/// details of every member and every config, and its HTTP API can show them. The role has nothing
/// to apply.
#[derive(Clone, Copy, Debug, Default)]
pub struct Observer;

impl Role for Observer {
    type Desired = ();

    fn spec(&self) -> RoleSpec {
        RoleSpec::new("observer").subscribing([
            DnsSection::kind(),
            HostSection::kind(),
            ServiceSection::kind(),
        ])
    }

    fn desired(&self, _view: &View) {}
}
