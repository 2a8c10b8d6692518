//! The kinds of nodes in the simulated network, and their roles.

use std::collections::BTreeMap;

use hivemind_core::ids::{NodeName, Seq};
use hivemind_core::role::{InstalledRole, Role, RoleSpec};
use hivemind_core::view::View;
use hivemind_types::testing::fixture::role as spec;

/// A role that publishes the kind `host`.
struct Host;

impl Role for Host {
    type Desired = ();

    fn spec(&self) -> RoleSpec {
        spec("host", &["host"], &[])
    }

    fn desired(&self, _: &View) {}
}

/// The role of a node that takes part in the region `eu`.
struct RegionHost;

impl Role for RegionHost {
    type Desired = ();

    fn spec(&self) -> RoleSpec {
        spec("region-eu", &[], &[])
    }

    fn desired(&self, _: &View) {}
}

/// A role that subscribes to the kind `host`, and maps each host to the version of its config.
struct Subscriber;

impl Role for Subscriber {
    type Desired = BTreeMap<NodeName, Seq>;

    fn spec(&self) -> RoleSpec {
        spec("subscriber", &[], &["host"])
    }

    fn desired(&self, view: &View) -> Self::Desired {
        view.hosts()
            .map(|(member, config)| (member.name.clone(), config.config.seq))
            .collect()
    }
}

/// The section body at which [`PanickingRole`] panics.
pub(crate) const POISON: &str = "poison";

/// Does the same as [`Subscriber`], but panics at a config with [`POISON`].
struct PanickingRole;

impl Role for PanickingRole {
    type Desired = BTreeMap<NodeName, Seq>;

    fn spec(&self) -> RoleSpec {
        spec("panicking", &[], &["host"])
    }

    fn desired(&self, view: &View) -> Self::Desired {
        let versions = view.hosts().map(|(member, config)| {
            assert!(
                config
                    .config
                    .sections
                    .iter()
                    .all(|section| section.body != POISON),
                "{}",
                member.name
            );
            (member.name.clone(), config.config.seq)
        });
        versions.collect()
    }
}

#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub(crate) enum NodeKind {
    Voter,
    /// A voter that publishes sections too.
    VotingHost,
    VotingSubscriber,
    Host,
    Subscriber,
    /// Takes part in the region `eu`.
    RegionHost,
    /// A voter that also takes part in the region `eu`.
    RegionVoter,
    /// Has two roles: [`PanickingRole`], then [`Subscriber`].
    PanickingRole,
}

impl NodeKind {
    pub(crate) fn named(name: &str) -> NodeKind {
        match name {
            "voter" => NodeKind::Voter,
            "host" => NodeKind::Host,
            "subscriber" => NodeKind::Subscriber,
            other => panic!("unknown kind of node: {other}"),
        }
    }

    pub(crate) fn roles(self) -> Vec<InstalledRole> {
        match self {
            NodeKind::Voter => vec![],
            NodeKind::Host | NodeKind::VotingHost => vec![InstalledRole::new(Host)],
            NodeKind::Subscriber | NodeKind::VotingSubscriber => {
                vec![InstalledRole::new(Subscriber)]
            }
            NodeKind::RegionHost | NodeKind::RegionVoter => vec![InstalledRole::new(RegionHost)],
            NodeKind::PanickingRole => vec![
                InstalledRole::new(PanickingRole),
                InstalledRole::new(Subscriber),
            ],
        }
    }
}
