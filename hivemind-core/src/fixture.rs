//! Fixtures for unit tests: a context with fake keys, and the `ClusterState` of small clusters.

pub(crate) use hivemind_types::testing::fixture::{
    FakeKeys, apply, bootstrap, cluster, id, join, joined, kind, member, voter,
};

use crate::context::{Context, Outbox, OutgoingMessage};
use crate::ids::{BootNonce, NodeId};
use crate::rng::Rng;
use crate::settings::Settings;
use crate::time::{Now, Time};
use crate::timers::Timers;

/// Everything that a [`Context`] refers to, for one node.
pub(crate) struct TestContext {
    pub(crate) now: Now,
    pub(crate) node: NodeId,
    pub(crate) boot: BootNonce,
    pub(crate) keys: FakeKeys,
    pub(crate) settings: Settings,
    pub(crate) rng: Rng,
    pub(crate) out: Outbox,
    pub(crate) timers: Timers,
}

impl TestContext {
    pub(crate) fn new(counter: u64) -> Self {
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

    pub(crate) fn ctx(&mut self) -> Context<'_> {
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

    pub(crate) fn sent(&mut self) -> Vec<OutgoingMessage> {
        self.out.sends.drain(..).collect()
    }
}
