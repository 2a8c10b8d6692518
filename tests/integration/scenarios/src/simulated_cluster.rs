//! The harness in virtual time. All checkers are on. A violation fails the scenario and prints the
//! seed that repeats it.

use std::time::Duration;

use hivemind_core::ids::{Position, Seq};
use hivemind_core::machine::{HaltReason, Status};
use hivemind_core::settings::Settings;
use hivemind_core::wire::command::Outcome;
use hivemind_core::wire::control_operation::ControlOperation;
use hivemind_core::wire::host_config::Section;
use hivemind_records::{Page, Request as _, Written, requests};
use hivemind_sim::checkers::RegionRequest;
use hivemind_sim::cluster::{SimCluster, SimClusterError, SimClusterOptions};
use hivemind_sim::fault_profile::FaultLevel;
use hivemind_sim::trace::TraceHash;

use crate::{ClusterHarness, NodeSpec, ViewsByName, timeouts};

/// The options that determine a run.
#[derive(Clone, Debug)]
pub struct SimulatedClusterOptions {
    /// Seed of all random choices.
    pub seed: u64,
    /// Fault level of the network.
    pub faults: FaultLevel,
    /// Settings of every node.
    pub settings: Settings,
}

/// A simulated cluster.
pub struct SimulatedCluster {
    options: SimulatedClusterOptions,
    cluster: SimCluster,
}

impl SimulatedClusterOptions {
    /// Creates options with default settings.
    pub fn new(seed: u64, faults: FaultLevel) -> Self {
        SimulatedClusterOptions {
            seed,
            faults,
            settings: Settings::default(),
        }
    }
}

impl SimulatedCluster {
    /// Returns the hash over everything that happened.
    pub fn trace(&self) -> TraceHash {
        self.cluster.world().trace()
    }

    fn run<T>(
        &mut self,
        name: &str,
        operation: impl FnOnce(&mut SimCluster) -> Result<T, SimClusterError>,
    ) -> T {
        match operation(&mut self.cluster) {
            Ok(value) => value,
            Err(error) => self.fail(name, &error),
        }
    }

    fn fail(&self, operation: &str, error: &SimClusterError) -> ! {
        let SimulatedClusterOptions { seed, faults, .. } = &self.options;
        let views: Vec<String> = self
            .cluster
            .views()
            .iter()
            .map(|(name, view)| crate::scenarios::describe_view(name, view))
            .collect();
        panic!(
            "seed {seed}, faults {}, at {:?}: {operation}: {error}\n{}",
            faults.name(),
            self.cluster.now(),
            views.join("\n")
        )
    }
}

impl ClusterHarness for SimulatedCluster {
    type Options = SimulatedClusterOptions;

    fn start(options: SimulatedClusterOptions, nodes: Vec<NodeSpec>) -> Self {
        let SimulatedClusterOptions {
            seed,
            faults,
            settings,
        } = options.clone();
        let started = SimCluster::start(
            SimClusterOptions {
                seed,
                profile: faults.profile(),
                settings,
            },
            nodes,
        );
        let cluster = started
            .unwrap_or_else(|error| panic!("seed {seed}: the cluster does not start: {error}"));
        SimulatedCluster { options, cluster }
    }

    fn settings(&self) -> &Settings {
        &self.options.settings
    }

    fn add_node(&mut self, node: NodeSpec) {
        self.run("add a node", |cluster| cluster.join(node));
    }

    fn add_node_through(&mut self, node: NodeSpec, member: &str) {
        self.run("add a node through a member", |cluster| {
            cluster.join_through(node, &[member])
        });
    }

    fn add_impostor(&mut self, node: NodeSpec) -> HaltReason {
        let name = node.name.clone();
        self.add_node(node);
        self.wait_until_stopped(name.as_str())
    }

    fn kill(&mut self, name: &str) {
        self.run("kill", |cluster| cluster.kill(name));
    }

    fn restart(&mut self, name: &str) {
        self.run("restart", |cluster| cluster.restart(name));
    }

    fn leave(&mut self, name: &str) {
        self.run("leave", |cluster| cluster.leave(name));
    }

    fn wait_until_stopped(&mut self, name: &str) -> HaltReason {
        let timeout = timeouts::join(self.settings());
        self.run("wait until it stops", |cluster| {
            cluster.wait(&format!("{name} has stopped"), timeout, |cluster| {
                cluster.halt_reason(name).is_some()
            })
        });
        self.cluster
            .halt_reason(name)
            .cloned()
            .expect("the node has stopped")
    }

    fn isolate(&mut self, names: &[&str]) {
        self.run("isolate", |cluster| cluster.isolate(names));
    }

    fn heal(&mut self) {
        self.cluster.heal();
    }

    fn publish(&mut self, name: &str, sections: Vec<Section>) -> Seq {
        self.run("publish", |cluster| cluster.publish(name, sections))
    }

    fn propose(&mut self, name: &str, command: ControlOperation) -> Outcome {
        self.run("propose", |cluster| cluster.propose(name, command))
    }

    fn read(&mut self, name: &str) -> Position {
        self.run("read", |cluster| cluster.read(name))
    }

    fn change_region(&mut self, name: &str, write: requests::Write) -> Written {
        let request = RegionRequest::Change(write.into());
        let reply = self.run("change the region", |cluster| {
            cluster.use_region(name, &request)
        });
        requests::Write::typed_reply(reply.expect("the region accepts the write"))
            .expect("the reply to a write")
    }

    fn ask_region(&mut self, name: &str, query: requests::Newest) -> Page {
        let request = RegionRequest::Ask {
            query: query.into(),
            is_linearizable: true,
        };
        let reply = self.run("ask the region", |cluster| {
            cluster.use_region(name, &request)
        });
        requests::Newest::typed_reply(reply.expect("the region accepts the query")).expect("a page")
    }

    fn views(&self) -> ViewsByName {
        self.cluster.views()
    }

    fn status(&self, name: &str) -> Option<Status> {
        self.cluster.status(name)
    }

    fn sent_messages(&self, kind: &str) -> Option<u64> {
        let kinds = self.cluster.world().traffic().kinds();
        Some(
            kinds
                .filter(|(known, _)| known.to_string() == kind)
                .map(|(_, count)| count.messages)
                .sum(),
        )
    }

    fn wait_until(
        &mut self,
        condition: &str,
        timeout: Duration,
        is_met: impl FnMut(&ViewsByName) -> bool,
    ) {
        self.run("wait", |cluster| {
            cluster.wait_until(condition, timeout, is_met)
        });
    }
}
