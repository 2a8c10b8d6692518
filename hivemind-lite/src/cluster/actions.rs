//! The console commands that act on nodes: kill, start, isolate, heal and leave.

use std::collections::BTreeMap;
use std::time::Duration;

use hivemind_client::internal::BoxFuture;
use hivemind_core::ids::{NodeId, NodeName};
use hivemind_core::machine::Phase;
use hivemind_runtime::NodeHandle;
use hivemind_sections::spelling::closest_match;
use hivemind_server::LiteNodes;
use thiserror::Error;

use super::Cluster;
use super::supervisor_handle::SupervisorHandle;
use super::supervisor_messages::{Membership, SupervisorError, SupervisorRequest, wait_for_reply};
use crate::args::voter_name;
use crate::display::{NodeOverview, NodeState, NodeType, Overview};

/// How long `start` waits until the node is a member.
const JOIN_TIMEOUT: Duration = Duration::from_secs(30);

/// Why a command failed.
#[derive(Debug, Error)]
pub enum ActionError {
    /// There is no node with this name.
    #[error("there is no node `{name}`; {hint}")]
    UnknownNode {
        /// The name, as typed.
        name: String,
        /// A similar name, or how to list all nodes.
        hint: String,
    },
    /// The node did not execute the command.
    #[error("{0}")]
    Failed(String),
    /// The node has no membership that could end.
    #[error("{0} is not a member of the cluster")]
    NoMembership(NodeName),
    /// Another node must propose the end of a membership.
    #[error("no other node is running; start a voter first")]
    NoOtherNode,
    /// The last voter cannot leave, since then no node could accept changes.
    #[error("{0} is the only running voter; start another one first")]
    OnlyVoter(NodeName),
    /// The node runs, but has not joined in time.
    #[error("{name} is running, but not a member yet ({phase}); {hint}")]
    NotAMember {
        /// The name of the node.
        name: NodeName,
        /// The phase of the node.
        phase: &'static str,
        /// The likely reason, and what to do.
        hint: &'static str,
    },
}

impl From<SupervisorError> for ActionError {
    fn from(error: SupervisorError) -> Self {
        ActionError::Failed(error.to_string())
    }
}

/// What the web console can do with a node.
#[derive(Clone, Copy)]
enum NodeAction {
    Kill,
    Start,
    Isolate,
    Heal,
}

impl NodeAction {
    /// The actions that fit the current state of a node.
    fn possible_for(supervisor: &SupervisorHandle) -> Vec<Self> {
        let state = supervisor.state();
        let network = if state.is_isolated {
            Self::Heal
        } else {
            Self::Isolate
        };
        match state.node_state {
            // The console would end with this node, and could not start it again.
            NodeState::Running if supervisor.definition.name == voter_name(1) => vec![network],
            NodeState::Running => vec![Self::Kill, network],
            NodeState::Killed | NodeState::Left | NodeState::Failed(_) => vec![Self::Start],
            NodeState::Starting | NodeState::Removed => Vec::new(),
        }
    }

    /// Its name in the HTTP API.
    fn name(self) -> &'static str {
        match self {
            Self::Kill => "kill",
            Self::Start => "start",
            Self::Isolate => "isolate",
            Self::Heal => "heal",
        }
    }
}

impl LiteNodes for Cluster {
    fn nodes(&self) -> BTreeMap<String, Vec<&'static str>> {
        let actions = |supervisor: SupervisorHandle| {
            let possible = NodeAction::possible_for(&supervisor);
            let names = possible.into_iter().map(NodeAction::name).collect();
            (supervisor.definition.name.to_string(), names)
        };
        self.supervisors().into_iter().map(actions).collect()
    }

    fn change<'a>(&'a self, node: &'a str, action: &'a str) -> BoxFuture<'a, Result<(), String>> {
        Box::pin(async move {
            let supervisor = self.find(node).map_err(|error| error.to_string())?;
            let possible = NodeAction::possible_for(&supervisor);
            let Some(action) = possible
                .iter()
                .copied()
                .find(|known| known.name() == action)
            else {
                let names: Vec<_> = possible.into_iter().map(NodeAction::name).collect();
                return Err(format!(
                    "the actions for {node} are now: {}",
                    names.join(", ")
                ));
            };
            let request = |reply| match action {
                NodeAction::Kill => SupervisorRequest::Kill(reply),
                NodeAction::Start => SupervisorRequest::Start(reply),
                NodeAction::Isolate => SupervisorRequest::SetIsolated(true, reply),
                NodeAction::Heal => SupervisorRequest::SetIsolated(false, reply),
            };
            let result = supervisor.request(request).await;
            result.map_err(|error| error.to_string())
        })
    }
}

/// Each command returns a message for the user.
impl Cluster {
    /// Stops a node abruptly, as in a crash.
    ///
    /// # Errors
    /// The node does not exist or is not running.
    pub async fn kill(&self, name: &str) -> Result<String, ActionError> {
        self.find(name)?.request(SupervisorRequest::Kill).await?;
        Ok(format!("killed {name}"))
    }

    /// Starts a node, and waits until it is a member.
    ///
    /// # Errors
    /// The node does not exist, cannot start, or has not joined after `JOIN_TIMEOUT`.
    pub async fn start(&self, name: &str) -> Result<String, ActionError> {
        let supervisor = self.find(name)?;
        supervisor.request(SupervisorRequest::Start).await?;
        self.shared.save_addresses();
        match tokio::time::timeout(JOIN_TIMEOUT, self.joined(&supervisor)).await {
            Ok(Ok(member)) => Ok(format!("started {name}, member {member}")),
            Ok(Err(reason)) => Err(ActionError::Failed(format!("{name} stopped again{reason}"))),
            Err(_) => Err(self.not_a_member(&supervisor)),
        }
    }

    /// Waits until a node is a member, also according to the other nodes: a restarted voter does
    /// not know at first that its membership has ended. The error is the reason if the node stops.
    async fn joined(&self, supervisor: &SupervisorHandle) -> Result<NodeId, String> {
        let mut changed = self.shared.changed.subscribe();
        loop {
            changed.borrow_and_update();
            let state = supervisor.state();
            match (state.node_state, state.handle) {
                (NodeState::Running, Some(handle)) => {
                    let status = handle
                        .wait_for_status(|status| status.machine.phase == Phase::Member)
                        .await;
                    let member = status.map(|status| status.machine.node);
                    let is_listed = |member| {
                        self.overview()
                            .best_view()
                            .is_none_or(|view| view.cluster_state.member(member).is_some())
                    };
                    if let Some(member) = member.filter(|member| is_listed(*member)) {
                        return Ok(member);
                    }
                }
                (NodeState::Failed(reason), _) => return Err(format!(": {reason}")),
                (NodeState::Killed | NodeState::Left | NodeState::Removed, _) => {
                    return Err(String::new());
                }
                (NodeState::Starting | NodeState::Running, _) => {}
            }
            // The sender belongs to the cluster, so this cannot fail.
            let _ = changed.changed().await;
        }
    }

    fn not_a_member(&self, supervisor: &SupervisorHandle) -> ActionError {
        let phase = match supervisor
            .state()
            .handle
            .map(|handle| handle.status().machine.phase)
        {
            Some(Phase::Starting) => "starting",
            Some(Phase::Joining) => "joining",
            Some(Phase::Resuming) => "resuming",
            Some(Phase::Member) => "it joined just now",
            Some(Phase::Resyncing) => "resyncing",
            Some(Phase::Stopped) | None => "stopped",
        };
        let voters: Vec<_> = self
            .supervisors()
            .into_iter()
            .filter(|other| other.definition.node_type == NodeType::Voter)
            .collect();
        let running: Vec<_> = voters
            .iter()
            .filter(|voter| voter.state().node_state == NodeState::Running)
            .collect();
        let connected = running
            .iter()
            .filter(|voter| !voter.is_disconnected())
            .count();
        let quorum = self.voters / 2 + 1;
        let hint = if supervisor.is_disconnected() {
            "it is isolated; type `heal`"
        } else if running.len() < quorum {
            "too few voters are running for a quorum; `start` them"
        } else if connected < quorum {
            "too many voters are isolated for a quorum; type `heal`"
        } else {
            "it keeps trying; `status` shows if there is a quorum"
        };
        ActionError::NotAMember {
            name: supervisor.definition.name.clone(),
            phase,
            hint,
        }
    }

    /// Disconnects each of these nodes or sites from all others.
    ///
    /// # Errors
    /// One of the nodes does not exist. Then none is disconnected.
    pub async fn isolate(&self, names: &[String]) -> Result<String, ActionError> {
        let sites: Vec<_> = self
            .sites()
            .into_keys()
            .filter(|site| names.iter().any(|name| name == site.as_str()))
            .collect();
        let nodes = names
            .iter()
            .filter(|name| sites.iter().all(|site| site.as_str() != *name));
        let supervisors: Vec<SupervisorHandle> = nodes
            .map(|name| self.find(name))
            .collect::<Result<_, _>>()?;
        if let Some(removed) = supervisors
            .iter()
            .find(|supervisor| supervisor.state().node_state == NodeState::Removed)
        {
            return Err(SupervisorError::NoHostFile(removed.definition.name.clone()).into());
        }
        for site in sites {
            self.shared.network().cut_link(site);
        }
        for supervisor in &supervisors {
            supervisor
                .request(|reply| SupervisorRequest::SetIsolated(true, reply))
                .await?;
        }
        Ok(format!(
            "isolated {}; `heal` connects them again",
            names.join(", ")
        ))
    }

    /// Connects all isolated nodes and sites again.
    ///
    /// # Errors
    /// The cluster is stopping.
    pub async fn heal(&self) -> Result<String, ActionError> {
        self.shared.network().restore_links();
        // Send all requests first: a supervisor may be busy, for example with a leave that waits
        // for a quorum.
        let mut replies = Vec::new();
        for supervisor in self.supervisors() {
            replies.push(
                supervisor
                    .send_request(|reply| SupervisorRequest::SetIsolated(false, reply))
                    .await,
            );
        }
        for reply in replies {
            wait_for_reply(reply).await?;
        }
        Ok("healed: all nodes are connected again".to_owned())
    }

    /// Ends the membership of a node, then stops it. A voter stops voting first.
    ///
    /// # Errors
    /// The node does not exist, or the cluster did not accept the change.
    pub async fn leave(&self, name: &str) -> Result<String, ActionError> {
        let supervisor = self.find(name)?;
        if self.is_only_running_voter(&supervisor.definition.name) {
            return Err(ActionError::OnlyVoter(supervisor.definition.name.clone()));
        }
        let membership = self.membership(&supervisor.definition.name)?;
        supervisor
            .request(|reply| SupervisorRequest::Leave { membership, reply })
            .await?;
        Ok(format!(
            "{name} has left the cluster; `start {name}` adds it again"
        ))
    }

    fn is_only_running_voter(&self, name: &NodeName) -> bool {
        let overview = self.overview();
        let voters: Vec<&NodeOverview> = overview
            .nodes
            .iter()
            .filter(|node| node.node_type == NodeType::Voter && node.is_running())
            .collect();
        voters.len() == 1 && voters[0].name == *name
    }

    /// The membership of a node, or its last one if it is down.
    pub(super) fn membership(&self, name: &NodeName) -> Result<Membership, ActionError> {
        let overview = self.overview();
        let proposer = self
            .proposer(&overview, name)
            .ok_or(ActionError::NoOtherNode)?;
        let member = overview
            .best_view()
            .and_then(|view| view.cluster_state.host_by_name(name));
        let id = member
            .ok_or_else(|| ActionError::NoMembership(name.clone()))?
            .node;
        Ok(Membership { id, proposer })
    }

    /// The node that most likely reaches the leader, and may end the membership of `name`. That is
    /// `name` itself only if it votes, and no other voter is as good.
    fn proposer(&self, overview: &Overview, name: &NodeName) -> Option<NodeHandle> {
        let state = overview.best_view().map(|view| &view.cluster_state);
        let votes = |node: &NodeOverview| {
            state
                .zip(node.status.as_ref())
                .is_some_and(|(state, status)| state.is_voter(status.node))
        };
        let candidates = overview
            .nodes
            .iter()
            .filter(|node| node.is_running() && (&node.name != name || votes(node)));
        // Only voters may propose changes of other members.
        let rank = |node: &&NodeOverview| {
            (
                !node.is_isolated,
                !node.sees_no_quorum(),
                votes(node),
                &node.name != name,
            )
        };
        self.supervisor(&candidates.max_by_key(rank)?.name)?
            .state()
            .handle
    }

    fn find(&self, name: &str) -> Result<SupervisorHandle, ActionError> {
        let supervisors = self.supervisors();
        if let Some(supervisor) = supervisors
            .iter()
            .find(|supervisor| supervisor.definition.name.as_str() == name)
        {
            return Ok(supervisor.clone());
        }
        let closest = closest_match(
            name,
            supervisors
                .iter()
                .map(|supervisor| supervisor.definition.name.as_str()),
        );
        let hint = closest.map_or_else(
            || "`members` lists all nodes".to_owned(),
            |closest| format!("did you mean `{closest}`?"),
        );
        Err(ActionError::UnknownNode {
            name: name.to_owned(),
            hint,
        })
    }
}
