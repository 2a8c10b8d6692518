//! The role with which a member asks for all members and their sections.
//!
//! It is an ordinary subscription, to a kind that each host counts as publishing. Any member may
//! take it, because any member can already ask a subscriber for the same data.

use crate::cluster_state::ClusterState;
use crate::ids::SectionKind;
use crate::wire::feature::V0_2_0;
use crate::wire::member_info::{ANY_SECTION, MemberInfo, RoleSpec};

/// The name of the role.
pub const ROLE: &str = "member-watch";

fn any_section() -> SectionKind {
    SectionKind::new(ANY_SECTION).expect("a valid kind")
}

/// The role. `None` while the cluster may have hosts that would not send it their configs.
pub fn role(state: &ClusterState) -> Option<RoleSpec> {
    let role = || RoleSpec::new(ROLE).subscribing([any_section()]);
    state.has_feature(V0_2_0).then(role)
}

/// Whether this member has the role.
pub fn is_watching(member: &MemberInfo, state: &ClusterState) -> bool {
    role(state).is_some_and(|role| member.roles.contains(&role))
}

/// The roles for which a member must be admitted.
pub fn other_roles(roles: &[RoleSpec], state: &ClusterState) -> Vec<RoleSpec> {
    let free = role(state);
    let others = roles.iter().filter(|role| Some(*role) != free.as_ref());
    others.cloned().collect()
}

/// The kinds whose subscribers get the config of this member.
pub fn offered_kinds(member: &MemberInfo) -> impl Iterator<Item = SectionKind> {
    let published = member.roles.iter().flat_map(|role| &role.publishes);
    published.cloned().chain(member.is_host().then(any_section))
}
