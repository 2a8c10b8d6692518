//! The role `host`, which publishes the content of host files.

use hivemind_sections::catalog::HostServices;
use hivemind_sections::{DnsSection, HostSection, HttpSection, Section};
use hivemind_types::role::{Role, RoleSpec};
use hivemind_types::view::View;

/// The pure half of the role `host`. It only declares what the role publishes, since there is no
/// state to apply.
#[derive(Clone, Copy, Debug, Default)]
pub struct HostRole;

impl Role for HostRole {
    type Desired = ();

    fn spec(&self) -> RoleSpec {
        let kinds = [
            DnsSection::kind(),
            HostSection::kind(),
            HttpSection::kind(),
            HostServices::kind(),
        ];
        RoleSpec::new("host")
            .publishing(kinds)
            .bootstrapping_from(&["dns_processor"])
    }

    fn desired(&self, _view: &View) {}
}

/// What the cluster has decided about a host.
#[derive(Clone, Copy, Debug, Default, PartialEq, Eq)]
pub struct ClusterFacts {
    /// Whether the host is drained.
    pub is_drained: bool,
}

/// Like [`HostRole`], for a host that runs health checks. These start again when its drain ends.
#[cfg(feature = "io")]
pub(crate) struct CheckedHostRole;

#[cfg(feature = "io")]
impl Role for CheckedHostRole {
    /// `None` while the host is not a member.
    type Desired = Option<ClusterFacts>;

    fn spec(&self) -> RoleSpec {
        HostRole.spec()
    }

    fn desired(&self, view: &View) -> Option<ClusterFacts> {
        view.member(view.node).map(|own| ClusterFacts {
            is_drained: own.is_drained,
        })
    }
}

#[cfg(test)]
mod tests {
    use std::path::Path;

    use hivemind_types::ids::SectionKind;

    use super::*;
    use crate::file::{HostFileRules, parse};

    #[test]
    fn the_role_declares_every_kind_of_section_that_a_host_file_has() {
        let rules = HostFileRules::new("hive.").expect("a valid zone");
        let host =
            parse(Path::new("web1.toml"), b"addresses = []", &rules).expect("a valid host file");
        let published: Vec<SectionKind> = host
            .sections(&HostServices::default())
            .into_iter()
            .map(|section| section.kind)
            .collect();
        assert_eq!(published, HostRole.spec().publishes);
    }
}
