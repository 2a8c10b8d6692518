//! Fixtures for unit tests: a context with fake keys, and the `ClusterState` of small clusters.

use hivemind_types::cluster_state::{ClusterState, NeighborhoodLimits};
use hivemind_types::ids::{BootNonce, ClusterId, Epoch, NodeId};
use hivemind_types::rng::Rng;
use hivemind_types::settings::Settings;
pub use hivemind_types::testing::fixture::{
    FakeKeys, apply, bootstrap, cluster, id, join, joined, kind, member, voter,
};
use hivemind_types::time::{Now, Time};
use hivemind_types::wire::codec;

use crate::context::timers::Timers;
use crate::context::transmit::Transmit;
use crate::context::{Context, Outbox};

/// Everything that a [`Context`] refers to, for one node.
#[allow(missing_docs, reason = "`Context` documents the same fields")]
pub struct TestContext {
    pub now: Now,
    pub node: NodeId,
    pub boot: BootNonce,
    pub keys: FakeKeys,
    pub settings: Settings,
    pub rng: Rng,
    pub out: Outbox,
    pub timers: Timers,
}

impl TestContext {
    /// The context of the node [`id(counter)`](id), with the default settings.
    pub fn new(counter: u64) -> Self {
        TestContext {
            now: Now {
                time: Time::from_origin(std::time::Duration::from_secs(1)),
                ..Now::default()
            },
            node: id(counter),
            boot: BootNonce::new(1, 0),
            keys: FakeKeys::of(counter),
            settings: Settings::default(),
            rng: Rng::new(counter),
            out: Outbox::default(),
            timers: Timers::default(),
        }
    }

    /// Borrows the fields for one call of a subsystem.
    pub fn ctx(&mut self) -> Context<'_> {
        Context {
            now: self.now,
            node: self.node,
            boot: self.boot,
            settings: &self.settings,
            keys: &self.keys,
            rng: &mut self.rng,
            out: &mut self.out,
            timers: &mut self.timers,
        }
    }

    /// Removes and returns the messages that were sent so far.
    pub fn take_transmits(&mut self) -> Vec<Transmit> {
        self.out.transmits.drain(..).collect()
    }
}

/// The encoded state of a cluster with one member.
pub fn cluster_state() -> Vec<u8> {
    let epoch = Epoch {
        generation: 1,
        number: 1,
        tag: 9,
    };
    codec::encode(&ClusterState::bootstrap(
        ClusterId(7),
        epoch,
        NeighborhoodLimits::default(),
        member(1, true, 0),
    ))
}
