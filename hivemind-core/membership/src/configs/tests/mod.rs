//! Tests of a single node's configs, and of many nodes in [`network`].

mod anti_entropy;
mod cluster_state_replacement;
mod initial_sync;
mod lost_disks;
mod network;
mod publish;
mod scale;
mod store;

use hivemind_types::wire::host_config::{HostConfig, Section};

use super::*;
use crate::context::Recipient;
use crate::fixture::{FakeKeys, TestContext, id, kind};
use crate::protocol::message::ConfigsMessage;
use crate::protocol::node_message::NodeMessage;

/// A config that its host signed.
fn config(counter: u64, seq: u64, body: &'static [u8]) -> HeldConfig {
    let section = Section {
        kind: kind("host"),
        body: bytes::Bytes::from_static(body),
    };
    let config = HostConfig {
        node: id(counter),
        seq: Seq(seq),
        sections: vec![section],
    };
    HeldConfig {
        member: id(counter),
        config: SignedConfig::new(config, &FakeKeys::of(counter)),
    }
}

fn cluster_context(cluster_state: &ClusterState) -> ClusterContext<'_> {
    static NONE: std::sync::OnceLock<OrdSet<NodeId>> = std::sync::OnceLock::new();
    ClusterContext {
        state: cluster_state,
        unreachable: NONE.get_or_init(OrdSet::new),
    }
}

fn offers(context: &mut TestContext) -> Vec<NodeId> {
    let offers = context.take_transmits().into_iter().filter(|out| {
        matches!(
            out.message,
            NodeMessage::Configs(ConfigsMessage::Offer { .. })
        )
    });
    offers
        .map(|out| {
            if let Recipient::Node(node) = out.to {
                node
            } else {
                panic!("offers are only sent to members")
            }
        })
        .collect()
}
