//! A test API over a simulated cluster: start, stop, isolate, publish, propose, read, and wait for
//! a condition.

use std::collections::BTreeMap;
use std::sync::Arc;
use std::time::Duration;

use hivemind_core::ids::{NodeName, Position, RequestId, Seq};
use hivemind_core::machine::{HaltReason, Reply, Status};
use hivemind_core::settings::Settings;
use hivemind_core::time::Time;
use hivemind_core::view::View;
use hivemind_core::wire::command::Outcome;
use hivemind_core::wire::control_operation::ControlOperation;
use hivemind_core::wire::event::LeaveReason;
use hivemind_core::wire::host_config::Section;
use hivemind_records::Refusal;
use hivemind_sections::PortProbes;

use crate::checkers::{RegionReply, RegionRequest, Violation};
use crate::fault_profile::FaultProfile;
use crate::network::Slot;
use crate::node::NodeKind;
use crate::roles::{ConfigDirectory, resolves};
use crate::world::{World, WorldOptions};

/// A condition is checked this often.
const POLL_INTERVAL: Duration = Duration::from_millis(10);
/// Time limit for a reply: above the proposal timeout of the settings, with its retries.
const REPLY_TIMEOUT: Duration = Duration::from_secs(30);

/// Seed, faults and settings of a simulated cluster.
#[derive(Clone, Debug)]
pub struct SimClusterOptions {
    /// Seed of all random choices.
    pub seed: u64,
    /// Behaviour of links, disks and clocks.
    pub profile: FaultProfile,
    /// Settings of every node.
    pub settings: Settings,
}

impl SimClusterOptions {
    /// A LAN without faults, with default settings.
    pub fn new(seed: u64) -> Self {
        SimClusterOptions {
            seed,
            profile: FaultProfile::default(),
            settings: Settings::default(),
        }
    }
}

/// Name, kind and published sections of a node to start.
#[derive(Clone, Debug)]
pub struct NodeSpec {
    /// Name of the node.
    pub name: NodeName,
    /// Whether it can vote, subscribes to configs, or is a host that publishes.
    pub kind: NodeKind,
    /// Sections that it publishes, if it is a host.
    pub sections: Vec<Section>,
}

/// Error of a [`SimCluster`] operation.
#[derive(Clone, Debug, PartialEq, Eq, thiserror::Error)]
pub enum SimClusterError {
    /// A checker found a broken invariant: a bug in the product.
    #[error(transparent)]
    Violation(#[from] Violation),
    /// No node has this name: a mistake in the test.
    #[error("no node is called {0}")]
    NoSuchNode(String),
    /// The node's process is not running.
    #[error("{0} is not running")]
    NotRunning(NodeName),
    /// Voters must come first in the list of nodes, because joining nodes contact them.
    #[error("the first nodes of a cluster must be its voters")]
    VotersFirst,
    /// The condition did not become true in time.
    #[error("timed out after {} s of virtual time, waiting until {condition}", timeout.as_secs())]
    TimedOut {
        /// Description of the condition, from the test.
        condition: String,
        /// The time limit, in virtual time.
        timeout: Duration,
    },
    /// The node sent a reply of the wrong type.
    #[error("unexpected reply from {node}: {reply:?}")]
    UnexpectedReply {
        /// Name of the node.
        node: NodeName,
        /// The reply that it sent.
        reply: Reply,
    },
}

/// The views of all running nodes that have one, by node name.
pub type ViewsByName = BTreeMap<String, Arc<View>>;

/// A simulated cluster. Every method that lets time pass returns the first violation that a checker
/// finds.
pub struct SimCluster {
    world: World,
}

impl SimCluster {
    /// Starts a cluster. The first node bootstraps it; the others join through the voters. Returns
    /// at once, before the cluster has formed.
    ///
    /// # Errors
    /// [`SimClusterError::VotersFirst`], or a violation.
    pub fn start(
        options: SimClusterOptions,
        nodes: Vec<NodeSpec>,
    ) -> Result<Self, SimClusterError> {
        let voters = nodes
            .iter()
            .take_while(|node| node.kind == NodeKind::Voter)
            .count();
        if voters == 0
            || nodes[voters..]
                .iter()
                .any(|node| node.kind == NodeKind::Voter)
        {
            return Err(SimClusterError::VotersFirst);
        }
        let SimClusterOptions {
            seed,
            profile,
            settings,
        } = options;
        let voters = u32::try_from(voters).expect("a cluster has fewer than 2^32 voters");
        let mut cluster = SimCluster {
            world: World::new(
                WorldOptions {
                    seed,
                    profile,
                    settings,
                },
                voters,
            ),
        };
        nodes.into_iter().try_for_each(|node| cluster.join(node))?;
        Ok(cluster)
    }

    /// Starts another node.
    ///
    /// # Errors
    /// Returns the first violation.
    pub fn join(&mut self, node: NodeSpec) -> Result<(), SimClusterError> {
        let slot = self.world.add(node.name, node.kind, node.sections);
        Ok(self.world.start(slot)?)
    }

    /// Starts another node that joins through the given nodes.
    ///
    /// # Errors
    /// [`SimClusterError::NoSuchNode`], or a violation.
    pub fn join_through(
        &mut self,
        node: NodeSpec,
        through: &[&str],
    ) -> Result<(), SimClusterError> {
        let through = through
            .iter()
            .map(|name| self.slot(name))
            .collect::<Result<Vec<_>, _>>()?;
        let slot = self.world.add(node.name, node.kind, node.sections);
        self.world.join_through(slot, &through);
        Ok(self.world.start(slot)?)
    }

    /// Kills a node's process. Writes that are not durable yet are lost.
    ///
    /// # Errors
    /// [`SimClusterError::NoSuchNode`].
    pub fn kill(&mut self, name: &str) -> Result<(), SimClusterError> {
        let slot = self.slot(name)?;
        self.world.kill(slot);
        Ok(())
    }

    /// Restarts a node's process with its existing disk.
    ///
    /// # Errors
    /// [`SimClusterError::NoSuchNode`], or a violation.
    pub fn restart(&mut self, name: &str) -> Result<(), SimClusterError> {
        let slot = self.slot(name)?;
        Ok(self.world.start(slot)?)
    }

    /// Gives a running node the results of its port probes.
    ///
    /// # Errors
    /// [`SimClusterError::NoSuchNode`], or a violation.
    pub fn report_ports(&mut self, name: &str, probes: PortProbes) -> Result<(), SimClusterError> {
        let slot = self.slot(name)?;
        Ok(self.world.report_ports(slot, probes)?)
    }

    /// Makes a node leave the cluster, and waits until its process has stopped.
    ///
    /// # Errors
    /// [`SimClusterError::UnexpectedReply`] if the leave is refused; otherwise as
    /// [`SimCluster::propose`].
    pub fn leave(&mut self, name: &str) -> Result<(), SimClusterError> {
        let slot = self.slot(name)?;
        let not_running = || SimClusterError::NotRunning(self.world.node(slot).name.clone());
        let node = self.world.node(slot).id().ok_or_else(not_running)?;
        let request = self.world.propose(
            slot,
            ControlOperation::Leave {
                node,
                reason: LeaveReason::Requested,
            },
        )?;
        match self.reply(slot, request) {
            Ok(Reply::Proposed(Outcome::Committed { .. } | Outcome::OutcomeUnknown))
            | Err(SimClusterError::NotRunning(_)) => {}
            Ok(refused) => return Err(self.unexpected_reply(slot, refused)),
            Err(error) => return Err(error),
        }
        self.wait("it has left", REPLY_TIMEOUT, |cluster| {
            cluster.halt_reason(name) == Some(&HaltReason::Left)
        })
    }

    /// Isolates each of these nodes from all others.
    ///
    /// # Errors
    /// [`SimClusterError::NoSuchNode`].
    pub fn isolate(&mut self, names: &[&str]) -> Result<(), SimClusterError> {
        for name in names {
            let slot = self.slot(name)?;
            self.world.isolate(slot);
        }
        Ok(())
    }

    /// Ends all isolations.
    pub fn heal(&mut self) {
        self.world.heal();
    }

    /// Publishes sections on a host, and waits until they are durable there.
    ///
    /// # Errors
    /// The node does not run or refuses, or a checker finds a violation.
    pub fn publish(&mut self, name: &str, sections: Vec<Section>) -> Result<Seq, SimClusterError> {
        let slot = self.slot(name)?;
        let request = self.world.publish(slot, sections)?;
        match self.reply(slot, request)? {
            Reply::Published { seq } => Ok(seq),
            other => Err(self.unexpected_reply(slot, other)),
        }
    }

    /// Proposes an operation at a node, and waits for the outcome.
    ///
    /// # Errors
    /// The node does not run or stops, or a checker finds a violation. A refusal is an [`Outcome`],
    /// not an error.
    pub fn propose(
        &mut self,
        name: &str,
        operation: impl Into<ControlOperation>,
    ) -> Result<Outcome, SimClusterError> {
        let slot = self.slot(name)?;
        let request = self.world.propose(slot, operation.into())?;
        match self.reply(slot, request)? {
            Reply::Proposed(outcome) => Ok(outcome),
            other => Err(self.unexpected_reply(slot, other)),
        }
    }

    /// Does a linearizable read at a node. The node's view is at the returned position or later.
    ///
    /// # Errors
    /// The node does not run, the control plane cannot respond, or a checker finds a violation.
    pub fn read(&mut self, name: &str) -> Result<Position, SimClusterError> {
        let slot = self.slot(name)?;
        let request = self.world.read(slot)?;
        match self.reply(slot, request)? {
            Reply::Readable { position } => Ok(position),
            other => Err(self.unexpected_reply(slot, other)),
        }
    }

    /// Sends a request for the region `global` to a node, and waits for the region's reply or
    /// refusal.
    ///
    /// # Errors
    /// The node does not run or stops, the region does not respond in time, or a checker finds a
    /// violation.
    pub fn use_region(
        &mut self,
        name: &str,
        request: &RegionRequest,
    ) -> Result<Result<hivemind_records::Reply, Refusal>, SimClusterError> {
        let slot = self.slot(name)?;
        let id = self.world.send_region_request(slot, request.clone())?;
        let reply = self.reply(slot, id)?;
        match RegionReply::of(request, &reply) {
            RegionReply::Accepted(accepted) => Ok(Ok(accepted)),
            RegionReply::Refused(refusal) => Ok(Err(refusal)),
            RegionReply::Failed | RegionReply::Unknown => Err(self.unexpected_reply(slot, reply)),
        }
    }

    /// Lets time pass until `is_met` returns true for the views of all running nodes. `condition`
    /// describes it for errors.
    ///
    /// # Errors
    /// [`SimClusterError::TimedOut`] after `timeout` of virtual time, or a violation.
    pub fn wait_until(
        &mut self,
        condition: &str,
        timeout: Duration,
        mut is_met: impl FnMut(&ViewsByName) -> bool,
    ) -> Result<(), SimClusterError> {
        self.wait(condition, timeout, |cluster| is_met(&cluster.views()))
    }

    /// As [`SimCluster::wait_until`], for a condition on the whole cluster.
    ///
    /// # Errors
    /// As [`SimCluster::wait_until`].
    pub fn wait(
        &mut self,
        condition: &str,
        timeout: Duration,
        mut is_met: impl FnMut(&SimCluster) -> bool,
    ) -> Result<(), SimClusterError> {
        let end = self.world.now() + timeout;
        while !is_met(self) {
            if self.world.now() >= end {
                return Err(SimClusterError::TimedOut {
                    condition: condition.to_owned(),
                    timeout,
                });
            }
            self.world.run_for(POLL_INTERVAL)?;
        }
        Ok(())
    }

    /// Lets virtual time pass.
    ///
    /// # Errors
    /// The first violation.
    pub fn run_for(&mut self, duration: Duration) -> Result<(), SimClusterError> {
        Ok(self.world.run_for(duration)?)
    }

    /// Returns the views of all running nodes that have one.
    pub fn views(&self) -> ViewsByName {
        let with_view =
            |node: &crate::node::SimNode| Some((node.name.to_string(), node.view()?.clone()));
        self.world.nodes().iter().filter_map(with_view).collect()
    }

    /// Returns whether a subscriber's DNS server returns an address for a host.
    pub fn resolves(&self, subscriber: &str, host: &NodeName) -> bool {
        let Ok(slot) = self.slot(subscriber) else {
            return false;
        };
        let zone = self
            .world
            .node(slot)
            .process
            .as_ref()
            .and_then(|process| process.zone.as_ref());
        zone.is_some_and(|zone| resolves(zone, host))
    }

    /// Returns the active configs on a subscriber; `None` if the node does not run or does not
    /// subscribe.
    pub fn active_configs(&self, name: &str) -> Option<&ConfigDirectory> {
        let slot = self.slot(name).ok()?;
        self.world.node(slot).process.as_ref()?.directory.as_ref()
    }

    /// Returns the status of a running node.
    pub fn status(&self, name: &str) -> Option<Status> {
        let slot = self.slot(name).ok()?;
        Some(self.world.node(slot).process.as_ref()?.machine.status())
    }

    /// Returns why a node stopped, if it was not killed.
    pub fn halt_reason(&self, name: &str) -> Option<&HaltReason> {
        self.world.node(self.slot(name).ok()?).halt_reason.as_ref()
    }

    /// Returns the virtual time.
    pub fn now(&self) -> Time {
        self.world.now()
    }

    /// Returns the simulated world.
    pub fn world(&self) -> &World {
        &self.world
    }

    /// The same, for requests that overlap.
    pub fn world_mut(&mut self) -> &mut World {
        &mut self.world
    }

    fn slot(&self, name: &str) -> Result<Slot, SimClusterError> {
        let slot = NodeName::new(name)
            .ok()
            .and_then(|name| self.world.slot_of_name(&name));
        slot.ok_or_else(|| SimClusterError::NoSuchNode(name.to_owned()))
    }

    fn reply(&mut self, slot: Slot, request: Option<RequestId>) -> Result<Reply, SimClusterError> {
        let not_running = || SimClusterError::NotRunning(self.world.node(slot).name.clone());
        let request = request.ok_or_else(not_running)?;
        let end = self.world.now() + REPLY_TIMEOUT;
        loop {
            if let Some(reply) = self.world.take_reply(request) {
                return Ok(reply);
            }
            if self.world.node(slot).process.is_none() {
                return Err(SimClusterError::NotRunning(
                    self.world.node(slot).name.clone(),
                ));
            }
            if self.world.now() >= end {
                return Err(SimClusterError::TimedOut {
                    condition: "a reply arrives".to_owned(),
                    timeout: REPLY_TIMEOUT,
                });
            }
            self.world.run_for(POLL_INTERVAL)?;
        }
    }

    fn unexpected_reply(&self, slot: Slot, reply: Reply) -> SimClusterError {
        SimClusterError::UnexpectedReply {
            node: self.world.node(slot).name.clone(),
            reply,
        }
    }
}
