//! Scenarios for whole clusters. Each scenario is one function, generic over a [`ClusterHarness`],
//! and runs on both:
//!
//! | harness | what it runs |
//! |---|---|
//! | [`simulated_cluster`] | machines in virtual time (`hivemind_sim`), with all checkers; one seed gives one trace |
//! | [`real_cluster`] | nodes of `hivemind_node` in real time: QUIC over loopback, directories on disk |
//!
//! A harness panics if an operation fails, because it is used only in tests. Nothing here sleeps: a
//! scenario waits for a condition with one of the [`timeouts`].

pub mod real_cluster;
pub mod scenarios;
pub mod simulated_cluster;
pub mod timeouts;

use std::sync::Arc;
use std::time::Duration;

use hivemind_core::ids::{NodeId, NodeName, Position, Seq};
use hivemind_core::machine::{HaltReason, Status};
use hivemind_core::settings::Settings;
use hivemind_core::view::View;
use hivemind_core::wire::command::Outcome;
use hivemind_core::wire::control_operation::ControlOperation;
use hivemind_core::wire::host_config::Section;
use hivemind_records::{Page, Written, requests};

pub use hivemind_sim::cluster::{NodeSpec, ViewsByName};
pub use hivemind_sim::node::NodeKind;

/// Operations on a test cluster. Nodes have names. An unknown name is a mistake in the scenario.
/// Every method panics if the cluster misbehaves.
pub trait ClusterHarness: Sized {
    /// Options of the harness.
    type Options;

    /// Starts a cluster. The voters come first in `nodes`: the first one bootstraps the cluster,
    /// and the others join through the voters. Returns at once.
    fn start(options: Self::Options, nodes: Vec<NodeSpec>) -> Self;

    /// Returns the settings of the nodes.
    fn settings(&self) -> &Settings;

    /// Starts another node, which joins through the voters.
    fn add_node(&mut self, node: NodeSpec);

    /// Starts another node, which joins through `member`.
    fn add_node_through(&mut self, node: NodeSpec, member: &str);

    /// Starts a node with the name of an existing one but another key, and waits until it has
    /// stopped. Afterwards, only [`ClusterHarness::views`] may be used for this name.
    fn add_impostor(&mut self, node: NodeSpec) -> HaltReason;

    /// Kills a node's process.
    fn kill(&mut self, name: &str);

    /// Restarts a stopped node with its existing disk.
    fn restart(&mut self, name: &str);

    /// Makes a node leave, and waits until it has stopped.
    fn leave(&mut self, name: &str);

    /// Waits until a node has stopped itself, and returns the reason.
    fn wait_until_stopped(&mut self, name: &str) -> HaltReason;

    /// Isolates each of these nodes from all others.
    fn isolate(&mut self, names: &[&str]);

    /// Ends all isolations.
    fn heal(&mut self);

    /// Publishes sections on a host, and waits until they are durable there.
    fn publish(&mut self, name: &str, sections: Vec<Section>) -> Seq;

    /// Proposes a command at a node, and waits for the outcome.
    fn propose(&mut self, name: &str, command: ControlOperation) -> Outcome;

    /// Does a linearizable read at a node. The node's view is at the returned position or later.
    fn read(&mut self, name: &str) -> Position;

    /// Changes the region `global` at a node.
    fn change_region(&mut self, name: &str, write: requests::Write) -> Written;

    /// Asks the region `global` at a node. The response includes everything that was acknowledged
    /// before.
    fn ask_region(&mut self, name: &str, query: requests::Newest) -> Page;

    /// Returns the views of all running nodes that have one.
    fn views(&self) -> ViewsByName;

    /// Returns the status of a running node.
    fn status(&self, name: &str) -> Option<Status>;

    /// Returns how many messages of this kind all nodes have sent; `None` if the harness does not
    /// count them.
    fn sent_messages(&self, kind: &str) -> Option<u64>;

    /// Waits until `is_met` returns true for the views of all running nodes. `condition` describes
    /// it for errors. `timeout` is for an idle machine; the real harness adds time for a busy one.
    fn wait_until(
        &mut self,
        condition: &str,
        timeout: Duration,
        is_met: impl FnMut(&ViewsByName) -> bool,
    );

    /// Returns the view of a node, which must be a running member.
    fn view(&self, name: &str) -> Arc<View> {
        self.views()
            .remove(name)
            .unwrap_or_else(|| panic!("{name} has no view: {:?}", self.status(name)))
    }

    /// Returns the id of a node, which must be a running member.
    fn id(&self, name: &str) -> NodeId {
        self.view(name).node
    }
}

/// Returns a valid node name.
///
/// # Panics
/// The name is invalid.
pub fn name(text: &str) -> NodeName {
    NodeName::new(text).unwrap_or_else(|error| panic!("{text:?}: {error}"))
}
