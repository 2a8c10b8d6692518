//! What a new join token permits.

use std::time::Duration;

use hivemind_core::ids::SectionKind;
use hivemind_core::wire::access::{Label, NodePermissions, Right, RolePermissions};
use hivemind_core::wire::grants::Grants;
use hivemind_core::wire::member_info::RoleSpec;
use hivemind_core::wire::region::RegionName;

/// The properties of a new join token.
#[derive(Clone, Debug, PartialEq, Eq)]
pub struct JoinTokenRequest {
    /// A description for people.
    pub label: Label,
    /// What the admitted nodes may do.
    pub permissions: NodePermissions,
    /// How long the token is valid, by the clock of the voters.
    pub ttl: Duration,
    /// How many nodes it can admit.
    pub uses: u32,
}

impl JoinTokenRequest {
    /// A token for this number of hosts, which is valid for an hour. They may publish and read all
    /// sections, and read all records.
    pub fn for_hosts(uses: u32) -> Self {
        let roles = ["host", "observer"]
            .map(|name| RolePermissions::unrestricted(RoleSpec::new(name).name))
            .into();
        JoinTokenRequest {
            label: Label::new("created by a program").expect("a valid label"),
            permissions: NodePermissions {
                roles,
                voter: false,
                grants: Grants::on_everything(Right::Read),
            },
            ttl: Duration::from_hours(1),
            uses,
        }
    }

    /// The same for nodes that may [vote](crate::NodeBuilder::voter). They may do everything with
    /// records.
    pub fn for_voters(uses: u32) -> Self {
        let mut request = JoinTokenRequest::for_hosts(uses);
        request.permissions.voter = true;
        request
    }

    /// Also permits this role.
    #[must_use]
    pub fn with_role(mut self, role: &RoleSpec) -> Self {
        self.permissions.roles.push(role.into());
        self
    }

    /// Replaces what the hosts may do with records.
    #[must_use]
    pub fn with_grants(mut self, grants: Grants) -> Self {
        self.permissions.grants = grants;
        self
    }
}

/// The permissions of a role in a join token. `publishes` and `subscribes` limit roles that are not
/// in `known`; `None` allows all kinds.
pub fn role_permissions(
    known: &[RoleSpec],
    name: SectionKind,
    publishes: Option<&[SectionKind]>,
    subscribes: Option<&[SectionKind]>,
) -> RolePermissions {
    let region = RegionName::of_role(&name).map(|region| RoleSpec::new(region.role().as_str()));
    match known
        .iter()
        .find(|role| role.name == name)
        .or(region.as_ref())
    {
        Some(known) => RolePermissions {
            // Later versions publish more kinds, and an upgraded host must not need a new token.
            publishes: known.publishes.is_empty().then(Vec::new),
            subscribes: Some(known.subscribes.clone()),
            name,
        },
        None => RolePermissions {
            name,
            publishes: publishes.map(<[_]>::to_vec),
            subscribes: subscribes.map(<[_]>::to_vec),
        },
    }
}
