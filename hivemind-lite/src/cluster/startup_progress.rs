//! The progress of the start: which nodes have joined, whether the voters vote, and whether DNS
//! answers for all hosts.

use std::time::Duration;

use hivemind_core::machine::Phase;
use hivemind_core::settings::odd_voters;
use thiserror::Error;
use tokio::time::Instant;

use super::{Cluster, SupervisorHandle};
use crate::display::{
    ClusterHealth, NodeOverview, NodeState, NodeType, Overview, count, short_list,
};

/// How often to check the progress without a notification.
const CHECK_INTERVAL: Duration = Duration::from_millis(50);

/// The pause after a check is this many times as long as the check. With hundreds of nodes, a check
/// is slow and changes are frequent.
const PAUSE_FACTOR: u32 = 20;

/// The progress of the start. It does not include failed nodes.
#[derive(Clone, Debug, Default, PartialEq, Eq)]
pub struct StartupProgress {
    /// The names of the nodes that have not joined yet.
    pub joining: Vec<String>,
    /// The number of nodes that are members.
    pub members: usize,
    /// The number of nodes that vote.
    pub voting: usize,
    /// The number of nodes that are to vote.
    pub voters: usize,
    /// Whether a quorum of the voters has a leader.
    pub has_leader: bool,
    /// The names of the DNS servers that do not answer for all hosts yet.
    pub incomplete: Vec<String>,
}

/// Why the start cannot complete.
#[derive(Debug, Error)]
pub enum StartupError {
    /// There are too few voters for a quorum.
    #[error("{failed} of {} did not start, so there is no quorum; see the errors above", count(*voters, "voter"))]
    NoQuorum {
        /// The number of voters that failed.
        failed: usize,
        /// The number of all voters.
        voters: usize,
    },
}

impl StartupProgress {
    /// Whether the start is complete.
    pub fn is_done(&self) -> bool {
        self.joining.is_empty()
            && self.voting == self.voters
            && self.has_leader
            && self.incomplete.is_empty()
    }

    /// The progress in one line, while the start continues.
    pub fn line(&self) -> String {
        let nodes = self.members + self.joining.len();
        let voters = count(self.voters, "voter");
        let mut line = format!(
            "starting: {} of {} joined, {} of {voters} ready",
            self.members,
            count(nodes, "node"),
            self.voting
        );
        if self.joining.is_empty() && !self.incomplete.is_empty() {
            line.push_str(&format!(
                ", waiting for all hosts in the DNS of {}",
                short_list(&self.incomplete)
            ));
        }
        line
    }

    /// What is missing, as part of a message.
    pub fn missing(&self) -> String {
        if !self.joining.is_empty() {
            let nodes = self.members + self.joining.len();
            format!(
                "waiting for {} of {} to join ({})",
                self.joining.len(),
                count(nodes, "node"),
                short_list(&self.joining)
            )
        } else if self.voting < self.voters {
            format!(
                "waiting for {} of {} to vote",
                self.voters - self.voting,
                count(self.voters, "voter")
            )
        } else if !self.has_leader {
            "waiting for a leader".to_owned()
        } else {
            format!(
                "waiting for all hosts in the DNS of {}",
                short_list(&self.incomplete)
            )
        }
    }
}

impl Cluster {
    /// Waits until all nodes are members, the voters vote, and DNS answers for all hosts. Calls
    /// `report` after each check. Does not wait for failed nodes, as long as a quorum is possible.
    ///
    /// # Errors
    /// A quorum is not possible.
    pub async fn wait_until_ready(
        &self,
        mut report: impl FnMut(&StartupProgress),
    ) -> Result<StartupProgress, StartupError> {
        let mut changed = self.shared.changed.subscribe();
        loop {
            changed.borrow_and_update();
            let check_started = Instant::now();
            let progress = self.progress()?;
            report(&progress);
            if progress.is_done() {
                return Ok(progress);
            }
            tokio::time::sleep(check_started.elapsed() * PAUSE_FACTOR).await;
            // The leader can change without a notification, so there is also a timeout.
            let _ = tokio::time::timeout(CHECK_INTERVAL, changed.changed()).await;
        }
    }

    /// The current progress of the start.
    ///
    /// # Errors
    /// A quorum is not possible.
    pub fn progress(&self) -> Result<StartupProgress, StartupError> {
        let supervisors = self.supervisors();
        let overview = self.overview();
        let is_expected = |node: &&NodeOverview| {
            matches!(
                node.state,
                NodeState::Starting | NodeState::Running | NodeState::Killed
            )
        };
        let nodes: Vec<&NodeOverview> = overview.nodes.iter().filter(is_expected).collect();
        let voters = nodes
            .iter()
            .filter(|node| node.node_type == NodeType::Voter)
            .count();
        if voters < self.voters / 2 + 1 {
            return Err(StartupError::NoQuorum {
                failed: self.voters - voters,
                voters: self.voters,
            });
        }
        let (members, joining): (Vec<&NodeOverview>, Vec<&NodeOverview>) =
            nodes.iter().partition(|node| {
                node.status
                    .as_ref()
                    .is_some_and(|status| status.phase == Phase::Member)
            });
        let cluster_state = overview.best_view().map(|view| &view.cluster_state);
        let votes = |node: &&&NodeOverview| {
            let member =
                cluster_state.and_then(|state| Some((state, state.member_by_name(&node.name)?)));
            node.node_type == NodeType::Voter
                && member.is_some_and(|(state, member)| state.is_voter(member.node))
        };
        let is_expected_dns_server = |supervisor: &&SupervisorHandle| {
            let definition = &supervisor.definition;
            definition.node_type == NodeType::Dns
                && nodes.iter().any(|node| node.name == definition.name)
        };
        let incomplete = supervisors
            .iter()
            .filter(is_expected_dns_server)
            .filter(|server| !answers_for_all_hosts(server, &overview));
        Ok(StartupProgress {
            joining: joining.iter().map(|node| node.name.to_string()).collect(),
            members: members.len(),
            voting: nodes.iter().filter(votes).count(),
            voters: odd_voters(voters),
            has_leader: ClusterHealth::of(&overview) == ClusterHealth::Ok,
            incomplete: incomplete
                .map(|server| server.definition.name.to_string())
                .collect(),
        })
    }
}

/// Whether a DNS server has the latest config of each running host, and uses a zone with all of
/// them.
fn answers_for_all_hosts(server: &SupervisorHandle, overview: &Overview) -> bool {
    let Some(view) = overview
        .node(&server.definition.name)
        .and_then(|node| node.view.as_ref())
    else {
        return false;
    };
    let is_running_host =
        |node: &&NodeOverview| node.node_type == NodeType::Host && node.state == NodeState::Running;
    let hosts: Vec<&NodeOverview> = overview.nodes.iter().filter(is_running_host).collect();
    let has_latest_config = |host: &&NodeOverview| {
        let config = view.config_of(&host.name);
        host.published
            .zip(config)
            .is_some_and(|((seq, _), config)| config.config.seq >= seq)
    };
    let served_zone = server.served_zone();
    // The zone of another site need not have the hosts of a ship.
    let ashore = hosts.iter().filter(|host| {
        view.member_by_name(&host.name)
            .is_none_or(|member| !member.is_aboard())
    });
    hosts.iter().all(has_latest_config)
        && served_zone.is_complete
        && served_zone.hosts >= ashore.count()
}
