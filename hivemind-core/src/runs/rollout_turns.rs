//! Which hosts get the offers of rollouts, in one round of the dispatcher.
//!
//! The region only keeps turns from overlapping. Their order is decided here:
//!
//! - Rollouts that exclude each other run the oldest first. The exception is an *urgent* rollout:
//!   one that replaces others, or one for which a drained host is late.
//! - Within a rollout, [`plan_turn`] decides: hosts that serve no clients are first.
//!
//! A rollout is urgent only while it can start a turn. So it never waits for a run that waits for
//! it.

use std::collections::BTreeSet;

use hivemind_records::Rollouts;
use hivemind_types::{
    RolloutExt as _, Standing, Substitutes, TurnFacts, TurnPlan, is_reboot, plan_turn,
};

use super::voter_view::VoterView;
use crate::ids::NodeName;
use crate::regions::Run;
use crate::wire::run::{End, Rollout, TargetState};

type Hosts<'a> = BTreeSet<&'a NodeName>;

/// The waiting targets of a run that may get an offer.
pub(super) enum Candidates<'a> {
    /// Another rollout comes first.
    None,
    All,
    Only(Hosts<'a>),
    /// No earlier run holds these hosts back, even if it has the same subject.
    Urgent(Hosts<'a>),
}

impl Candidates<'_> {
    /// `is_next` says whether this is the host's oldest open run with its subject.
    pub(super) fn contains(&self, host: &NodeName, is_next: bool) -> bool {
        match self {
            Candidates::None => false,
            Candidates::All => is_next,
            Candidates::Only(hosts) => is_next && hosts.contains(host),
            Candidates::Urgent(hosts) => hosts.contains(host),
        }
    }
}

struct UrgentRollout<'a> {
    run: &'a Run,
    rollout: &'a Rollout,
    hosts: Hosts<'a>,
}

impl UrgentRollout<'_> {
    /// Whether this is a rollback that competes with an earlier rollout for the queues of the
    /// hosts.
    fn overtakes(&self, run: &Run, rollout: &Rollout) -> bool {
        let own = self.run.summary();
        let other = run.summary();
        let has_same_subject =
            own.spec().method == other.spec().method && own.spec().domain == other.spec().domain;
        self.rollout.replaces && !rollout.replaces && other.id < own.id && has_same_subject
    }
}

#[derive(Default)]
pub(super) struct RolloutTurns<'a> {
    /// The oldest first.
    urgent: Vec<UrgentRollout<'a>>,
    /// The rollouts so far that have a waiting host, and can go on.
    rolling: Vec<&'a Rollout>,
}

impl<'a> RolloutTurns<'a> {
    pub(super) fn new(view: VoterView<'a>) -> Self {
        let open = view.runs.open_runs();
        RolloutTurns {
            urgent: open.filter_map(|run| as_urgent(run, view)).collect(),
            rolling: Vec::new(),
        }
    }

    /// Call this for each open run, the oldest first.
    pub(super) fn candidates(&mut self, run: &'a Run, view: VoterView<'a>) -> Candidates<'a> {
        let Some(rollout) = &run.summary().spec().rollout else {
            return Candidates::All;
        };
        let is_behind = self.rolling.iter().any(|other| other.excludes(rollout));
        let waiting = waiting_hosts(run, view);
        if !waiting.is_empty() && !Rollouts::is_stalled_reboot(run) {
            self.rolling.push(rollout);
        }
        if Rollouts(view.runs).is_excluded(run)
            || self
                .urgent
                .iter()
                .any(|urgent| urgent.overtakes(run, rollout))
        {
            return Candidates::None;
        }
        let newest_urgent = self
            .urgent
            .iter()
            .rfind(|urgent| urgent.rollout.excludes(rollout));
        match newest_urgent {
            Some(urgent) if urgent.run.summary().id == run.summary().id => {
                Candidates::Urgent(urgent.hosts.clone())
            }
            Some(_) => Candidates::None,
            None if is_behind => Candidates::None,
            None => {
                first_hosts(run, rollout, &waiting, view).map_or(Candidates::All, Candidates::Only)
            }
        }
    }
}

fn as_urgent<'a>(run: &'a Run, view: VoterView<'a>) -> Option<UrgentRollout<'a>> {
    let rollout = run.summary().spec().rollout.as_ref()?;
    if rollout.reboots {
        return None;
    }
    let rollouts = Rollouts(view.runs);
    let waiting = waiting_hosts(run, view);
    let mut hosts = match first_hosts(run, rollout, &waiting, view) {
        Some(first) => first,
        None if rollout.replaces => waiting,
        None => return None,
    };
    hosts.retain(|host| !rollouts.is_queued(run, host) && rollouts.is_overdue(run, host));
    if hosts.is_empty() {
        return None;
    }
    Some(UrgentRollout {
        run,
        rollout,
        hosts,
    })
}

/// A host that is down must not hold back the other hosts, or a later release. So it is left out.
fn waiting_hosts<'a>(run: &'a Run, view: VoterView<'_>) -> Hosts<'a> {
    run.open_targets()
        .filter(|(host, state)| **state == TargetState::Waiting && view.reaches(host))
        .map(|(host, _)| host)
        .collect()
}

/// The waiting hosts that come before the others. `None` if their order does not matter.
fn first_hosts<'a>(
    run: &'a Run,
    rollout: &Rollout,
    waiting: &Hosts<'a>,
    view: VoterView<'a>,
) -> Option<Hosts<'a>> {
    let standings: Vec<(&NodeName, Standing)> = waiting
        .iter()
        .map(|host| (*host, standing(run, rollout, host, view)))
        .collect();
    let first_waiting = standings.iter().map(|(_, standing)| *standing).min()?;
    // The voters do not know the readers. The host asks them when it has taken its turn.
    let may_begin = |standing| {
        let facts = TurnFacts {
            standing,
            first_waiting: Some(first_waiting),
            substitutes: Substitutes::Healthy,
            is_repair_pending: false,
            allows_outage: rollout.allows_outage,
        };
        plan_turn(facts) != TurnPlan::Wait
    };
    let ready: Hosts<'a> = standings
        .into_iter()
        .filter(|(_, standing)| may_begin(*standing))
        .map(|(host, _)| host)
        .collect();
    let preferred = preferred_hosts(run, rollout, &ready, view);
    if first_waiting == Standing::Serving {
        return preferred;
    }
    Some(preferred.unwrap_or(ready))
}

/// Orders the hosts that may begin. `None` if their order does not matter.
fn preferred_hosts<'a>(
    run: &'a Run,
    rollout: &Rollout,
    ready: &Hosts<'a>,
    view: VoterView<'a>,
) -> Option<Hosts<'a>> {
    let select = |is_first: &dyn Fn(&NodeName) -> bool| {
        let hosts: Hosts<'a> = ready
            .iter()
            .copied()
            .filter(|host| is_first(host))
            .collect();
        if hosts.is_empty() { None } else { Some(hosts) }
    };
    if rollout.reboots {
        select(&|host| rollout.last_host.as_ref() != Some(host))
    } else if rollout.replaces {
        // The hosts that were changed last have the release that is being replaced.
        Rollouts(view.runs)
            .predecessors(run)
            .find_map(|earlier| select(&|host| may_have_changed(earlier, host)))
    } else {
        None
    }
}

/// Adds the drain of a whole host, which its description does not have.
fn standing(run: &Run, rollout: &Rollout, host: &NodeName, view: VoterView<'_>) -> Standing {
    let member = view.cluster_state.member_by_name(host);
    let is_drained = member.is_some_and(|member| member.is_drained);
    if is_drained && rollout.reboots && has_failed_reboot(host, view) {
        return Standing::LeftDrained;
    }
    // Its reboot ends the operator's session. A host that needs its repair pauses for it.
    if rollout.last_host.as_ref() == Some(host) {
        return Standing::Serving;
    }
    let described = Rollouts(view.runs).standing(run, host);
    if is_drained {
        described.min(Standing::Idle)
    } else {
        described
    }
}

fn has_failed_reboot(host: &NodeName, view: VoterView<'_>) -> bool {
    let reboots = view
        .runs
        .runs()
        .filter(|run| is_reboot(run.summary().spec()));
    let results = reboots.filter_map(|run| run.targets().get(host)?.state.result());
    results
        .last()
        .is_some_and(|result| result.end != End::Done(0))
}

fn may_have_changed(run: &Run, host: &NodeName) -> bool {
    match run.targets().get(host).map(|target| &target.state) {
        None | Some(TargetState::Waiting) => false,
        Some(TargetState::Taken { .. } | TargetState::Running) => true,
        Some(TargetState::Ended(result)) => result.output.is_some(),
    }
}
