//! Finds the problems of this node, and lists those of the cluster.
//!
//! Each check has three steps. `finder` lists the symptoms that are present, `monitor` tracks how
//! long they last, and `exchange` reports the lasting ones to the voters. The other files describe
//! one kind of problem each.

mod comparisons;
pub(crate) mod exchange;
mod features;
mod finder;
mod maintenance;
pub(crate) mod monitor;
mod outages;
mod regions;
pub(crate) mod replica_panics;
mod sites;
mod state_machines;

use hivemind_membership::events::EventLog;
use hivemind_types::{ProblemSubject, Symptom};

use self::finder::ProblemFinder;
use self::sites::ShipLink;
use crate::cluster_state::ClusterState;
use crate::groups::Groups;
use crate::ids::{NodeId, NodeName};
use crate::machine::Machine;
use crate::machine::recovery::recovery_notice;
use crate::regions::GLOBAL;
use crate::runs::stale_releases::StaleReleases;

impl Machine {
    /// Replaces what the driver finds wrong.
    pub(crate) fn set_driver_symptoms(&mut self, symptoms: Vec<Symptom>) {
        self.problems.driver_symptoms = symptoms;
        self.groups.set_disk_full(self.problems.is_disk_full());
        self.check_problems();
    }

    /// Checks what is wrong now, and tells the voters if that changed.
    pub(crate) fn check_problems(&mut self) {
        self.clocks.update(self.now.time);
        let mut found = self.problem_finder().symptoms();
        let own = self.node();
        let state = self.event_log.as_ref().map(EventLog::cluster_state);
        let condition = self.condition_monitor.condition();
        // A replica that is behind may lack the rollout that has solved the problem.
        if let Some(state) = state
            && state.is_voter(own)
            && !condition.stale
        {
            found.extend(stale_releases(
                &mut self.problems.stale_releases,
                &self.groups,
                state,
            ));
        }
        if let Some(identity) = &self.identity
            && let Some(notice) = &identity.recovery_notice
            && recovery_notice::is_current(notice, self.now.wall)
        {
            let symptom = Symptom::new(
                notice.finding.kind,
                "recovered",
                notice.finding.message.clone(),
            )
            .about(ProblemSubject::Cluster);
            self.problems.restore(&symptom, notice.since, self.now.time);
            found.push(symptom);
        }
        self.problems.drain.update(own, state, self.now.time);
        let reports = self.problems.update(
            found,
            |symptom| ShipLink::explaining(symptom, own, state?, condition.degraded),
            self.now,
        );
        self.out.reports.extend(reports);
        self.problem_exchange().tick();
    }

    fn problem_finder(&self) -> ProblemFinder<'_> {
        ProblemFinder {
            host: self.host_view(),
            now: self.now,
            state: self.event_log.as_ref().map(EventLog::cluster_state),
            control: self.control.as_deref(),
            admission: &self.admission,
            refused_joins: &self.refused_joins,
            refused_ships: &self.refused_ships,
            peers: &self.peers,
            suspects: &self.suspects,
            copies: &self.copies,
            roles: &self.roles,
            completeness: &self.completeness,
            feature_rollout: &self.feature_rollout,
            forks: &self.forks,
            clocks: &self.clocks,
            monitor: &self.problems,
        }
    }
}

/// The hosts that lack the current release of a service.
fn stale_releases(
    stale: &mut StaleReleases,
    groups: &Groups,
    state: &ClusterState,
) -> Vec<Symptom> {
    let Some(runs) = groups.overview().runs(GLOBAL) else {
        return Vec::new();
    };
    let is_up = |host: &NodeName| {
        let member = state.member_by_name(host);
        member.is_some_and(|member| !state.has_failed(member.node))
    };
    stale.symptoms(runs, is_up)
}

/// Whether `hivemind problems` reports it if the member `own` cannot connect to `node`. Behind NAT,
/// a member needs only voters and subscribers.
pub(crate) fn must_reach(
    own: NodeId,
    node: NodeId,
    home_voter: Option<NodeId>,
    state: &ClusterState,
) -> bool {
    let is_subscriber = |node| {
        state
            .member(node)
            .is_some_and(|member| member.is_subscriber())
    };
    if state.is_aboard(own) {
        // The home voter is enough, unless it takes no configs. Without one, the link is the
        // problem.
        let is_needed_ashore = home_voter.is_some_and(|home| !is_subscriber(home))
            && is_subscriber(node)
            && !state.is_voter(node);
        return is_needed_ashore || state.site_of(node) == state.site_of(own);
    }
    !state.is_behind_nat(own) || state.is_voter(node) || is_subscriber(node)
}
