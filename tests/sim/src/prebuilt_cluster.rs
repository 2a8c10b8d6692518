//! Prepares the disks of a cluster that formed before the run, so that thousands of nodes need not
//! join one by one.
//!
//! Each disk has the contents that it would have after all nodes had joined and lost power at once.
//! Voters have a snapshot, all others a cached cluster state. Hosts also have their own config, and
//! subscribers all configs. The product's own code builds these contents from the events that
//! joining would commit.

use bytes::Bytes;
use hivemind_core::cluster_state::ClusterState;
use hivemind_core::ids::{Index, NodeId, Seq};
use hivemind_core::machine::{PrebuiltCluster, cached_config};
use hivemind_core::regions::GLOBAL;
use hivemind_core::role::InstalledRole;
use hivemind_core::wire::grants::Grants;
use hivemind_core::wire::host_config::{HeldConfig, HostConfig, SignedConfig};
use hivemind_core::wire::member_info::MemberInfo;

use crate::disk::SimDisk;
use crate::node::{NodeKind, SharedStartup, SimNode};

/// Writes the disks of `nodes`, and returns the cluster state that they share. The first node
/// bootstrapped the cluster, and the first `voters` nodes vote. No process runs yet.
pub fn write_disks(shared: &SharedStartup, nodes: &mut [SimNode], voters: u64) -> ClusterState {
    let mut members = nodes.iter().map(|node| member_info(node, shared));
    let first = members.next().expect("a cluster has a first node");
    let limits = shared.settings.control.neighborhoods;
    let cluster = PrebuiltCluster::new(
        shared.bootstrap.clone(),
        limits,
        first,
        members,
        voters,
        nodes[0].keys.as_ref(),
    );
    let own_configs: Vec<Option<SignedConfig>> = (1..)
        .zip(nodes.iter())
        .map(|(counter, node)| first_config(NodeId::new(1, counter), node))
        .collect();
    let all_configs: Vec<(Bytes, Bytes)> = own_configs
        .iter()
        .flatten()
        .map(|signed| HeldConfig {
            member: signed.config.node,
            config: signed.clone(),
        })
        .map(|config| cached_config(&config))
        .collect();
    let mut ends = std::collections::BTreeSet::new();
    for ((counter, node), own_config) in (1..).zip(nodes).zip(own_configs) {
        let other_configs: &[(Bytes, Bytes)] = if node.kind == NodeKind::Subscriber {
            &all_configs
        } else {
            &[]
        };
        let recovered = cluster.disk_of(NodeId::new(1, counter), own_config, other_configs);
        let mut recovered = recovered.expect("every node is a member");
        if shared.has_region && counter == 1 {
            recovered
                .raft_logs
                .insert(GLOBAL, PrebuiltCluster::region_log());
        }
        node.disk = SimDisk::from(recovered);
        node.disk.share_largest_value(&mut ends);
    }
    cluster.cluster_state().clone()
}

/// Returns a node's member info. Its id is assigned when it joins.
fn member_info(node: &SimNode, shared: &SharedStartup) -> MemberInfo {
    MemberInfo {
        node: NodeId::NONE,
        name: node.name.clone(),
        key: node.key(),
        addresses: node.advertised(),
        address_seq: 0,
        first_joined: Default::default(),
        roles: node
            .roles()
            .iter()
            .map(InstalledRole::spec)
            .cloned()
            .collect(),
        voter_eligible: node.kind == NodeKind::Voter,
        features: node.settings(shared).features,
        is_drained: false,
        drain_reason: None,
        grants: Grants::everything(),
        joined: Index(0),
    }
}

/// Returns the first config that a host publishes.
fn first_config(id: NodeId, node: &SimNode) -> Option<SignedConfig> {
    if node.kind != NodeKind::Host {
        return None;
    }
    let mut sections = node.sections.as_ref().clone();
    sections.sort_by(|one, other| one.kind.cmp(&other.kind));
    Some(SignedConfig::new(
        HostConfig {
            node: id,
            seq: Seq(1),
            sections,
        },
        node.keys.as_ref(),
    ))
}

#[cfg(test)]
mod tests {
    use std::collections::BTreeSet;
    use std::time::Duration;

    use hivemind_core::ids::NodeName;
    use hivemind_core::settings::Settings;

    use super::*;
    use crate::checkers::HealthChecker;
    use crate::fault_profile::FaultProfile;
    use crate::network::Slot;
    use crate::roles;
    use crate::world::{World, WorldOptions};

    #[test]
    fn a_prebuilt_cluster_starts_without_new_events() {
        let mut world = World::new(
            WorldOptions {
                seed: 3,
                profile: FaultProfile::default(),
                settings: Settings::default(),
            },
            3,
        );
        for number in 0..120 {
            let (kind, sections) = match number {
                0..3 => (NodeKind::Voter, Vec::new()),
                3..5 => (NodeKind::Subscriber, Vec::new()),
                _ => (NodeKind::Host, roles::host_sections(number, 0)),
            };
            world.add(
                NodeName::new(&format!("node{number}")).expect("a valid name"),
                kind,
                sections,
            );
        }
        world.prebuild_cluster(3, false);
        let last_event = world.last_committed();
        let ids = 1..=120;
        (0..120).for_each(|slot| world.start(Slot(slot)).expect("its disk is complete"));
        let health = HealthChecker::new(world.now(), &Settings::default(), BTreeSet::new());
        while !health.check(&world).expect("within the bounds") {
            world
                .run_for(Duration::from_millis(50))
                .expect("no violation");
        }
        assert_eq!(world.last_committed(), last_event, "no node had to join");
        assert!(
            world
                .nodes()
                .iter()
                .map(SimNode::id)
                .eq(ids.map(|counter| Some(NodeId::new(1, counter))))
        );
        assert!(
            world
                .cluster_state()
                .is_some_and(|cluster_state| cluster_state.neighborhood_count() > 2)
        );
    }
}
