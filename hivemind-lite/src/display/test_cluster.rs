//! The overview of a small cluster for tests: voter1, dns1 and the host web1, whose config dns1
//! has.

use std::sync::Arc;
use std::time::Duration;

use hivemind_core::cluster_state::{ClusterState, NeighborhoodLimits};
use hivemind_core::ids::{
    ClusterId, Digest256, Epoch, Index, NeighborhoodId, NodeName, Position, Seq,
};
use hivemind_core::keys::Signature;
use hivemind_core::machine::{Phase, Status};
use hivemind_core::view::{Condition, View};
use hivemind_core::wire::event::{Event, LogEvent, VotingStatus};
use hivemind_core::wire::host_config::{HostConfig, Section, SignedConfig};
use hivemind_core::wire::member_info::{MemberInfo, RoleSpec};
pub(crate) use hivemind_types::testing::fixture::id;
use hivemind_types::testing::fixture::{kind, named_member};

use super::{NodeOverview, NodeState, NodeType, Overview};

const EPOCH: Epoch = Epoch {
    generation: 1,
    number: 0,
    tag: 9,
};

pub(crate) fn name(name: &str) -> NodeName {
    NodeName::new(name).expect("a valid name")
}

pub(crate) fn position(index: u64) -> Position {
    Position {
        epoch: EPOCH,
        index: Index(index),
        chain: Digest256::default(),
    }
}

pub(crate) fn member(counter: u64, member_name: &str, roles: &[&str]) -> MemberInfo {
    let spec = |name: &&str| RoleSpec {
        name: kind(name),
        requires: vec![],
        bootstraps_from: vec![],
        publishes: vec![],
        subscribes: vec![],
    };
    MemberInfo {
        addresses: vec![([127, 0, 0, 1], 4000 + counter as u16).into()],
        roles: roles.iter().map(spec).collect(),
        voter_eligible: false,
        ..named_member(counter, member_name)
    }
}

/// All three nodes are running and have the same view.
pub(crate) fn overview() -> Overview {
    let members = [
        member(1, "voter1", &[]),
        member(2, "dns1", &["dns_processor"]),
        member(3, "web1", &["host"]),
    ];
    let mut cluster_state = ClusterState::bootstrap(
        ClusterId(7),
        EPOCH,
        NeighborhoodLimits::default(),
        members[0].clone(),
    );
    for (index, member) in members.iter().enumerate().skip(1) {
        let event = Event::Joined {
            member: member.clone(),
            neighborhood: NeighborhoodId(0),
            supersedes: None,
            listed: vec![],
        };
        cluster_state
            .apply(&LogEvent::new(
                Index(index as u64),
                Default::default(),
                &event,
            ))
            .expect("a valid event");
    }
    let section = |name: &str, body: &'static [u8]| Section {
        kind: kind(name),
        body: body.into(),
    };
    let config = HostConfig {
        node: id(3),
        seq: Seq(4),
        sections: vec![section("host", b"abc"), section("service", b"defgh")],
    };
    let config = Arc::new(SignedConfig {
        config,
        signature: Signature([0; 64]),
    });
    let nodes = members
        .iter()
        .zip([NodeType::Voter, NodeType::Dns, NodeType::Host])
        .map(|(member, node_type)| {
            let view = View {
                node: member.node,
                cluster_state: cluster_state.clone(),
                configs: imbl::OrdMap::unit(id(3), Arc::clone(&config)),
                registered: imbl::OrdMap::new(),
                unreachable: imbl::OrdSet::new(),
                condition: Condition::default(),
            };
            NodeOverview {
                name: member.name.clone(),
                node_type,
                state: NodeState::Running,
                is_isolated: false,
                address: member.addresses.first().copied(),
                status: Some(status(member, node_type)),
                view: Some(Arc::new(view)),
                dns_responses: if node_type == NodeType::Dns {
                    vec![(([127, 0, 0, 1], 5300).into(), 7)]
                } else {
                    vec![]
                },
                published: (node_type == NodeType::Host)
                    .then_some((Seq(4), Duration::from_secs(65))),
            }
        });
    Overview {
        nodes: nodes.collect(),
        file_errors: vec![],
    }
}

fn status(member: &MemberInfo, node_type: NodeType) -> Status {
    Status {
        name: member.name.clone(),
        node: member.node,
        phase: Phase::Member,
        position: Some(position(2)),
        voting_status: if node_type == NodeType::Voter {
            VotingStatus::Voter
        } else {
            VotingStatus::None
        },
        leader: (node_type == NodeType::Voter).then_some(id(1)),
        term: 2,
        condition: Condition::default(),
        own_seq: Seq(0),
        configs: 1,
        dropped_frames: 0,
        problems: Vec::new(),
    }
}
