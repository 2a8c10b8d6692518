//! Which hosts get the offers of rollouts, in one round of the dispatcher.

use std::collections::BTreeSet;

use hivemind_types::internal::drained_label;

use super::voter_view::VoterView;
use crate::ids::NodeName;
use crate::regions::Run;
use crate::wire::run::TargetState;

/// The waiting targets of a run that may get an offer.
pub(super) enum Candidates<'a> {
    All,
    Only(BTreeSet<&'a NodeName>),
}

impl Candidates<'_> {
    pub(super) fn contains(&self, host: &NodeName) -> bool {
        match self {
            Candidates::All => true,
            Candidates::Only(hosts) => hosts.contains(host),
        }
    }
}

#[derive(Default)]
pub(super) struct RolloutTurns<'a> {
    /// The services of the rollouts so far that can go on.
    rolling: BTreeSet<&'a str>,
}

impl<'a> RolloutTurns<'a> {
    /// Call this for each open run, the oldest first.
    pub(super) fn candidates(&mut self, run: &'a Run, view: VoterView<'_>) -> Candidates<'a> {
        let Some(rollout) = &run.summary().spec().rollout else {
            return Candidates::All;
        };
        if self.rolling.contains(rollout.service.as_str()) {
            return Candidates::Only(BTreeSet::new());
        }
        // A host that is down must not hold back the other hosts, or a later release.
        let is_reachable = |host: &&NodeName| {
            view.running_member(host)
                .is_some_and(|node| view.is_reachable(node))
        };
        let waiting = run
            .open_targets()
            .filter(|(_, state)| **state == TargetState::Waiting);
        let waiting: Vec<&NodeName> = waiting.map(|(host, _)| host).filter(is_reachable).collect();
        if !waiting.is_empty() || run.summary().active > 0 {
            self.rolling.insert(&rollout.service);
        }
        // Hosts that a failed rollout has left drained are first. So a release that is still broken
        // costs no further host.
        let label = drained_label(&rollout.service);
        let is_drained = |host: &&NodeName| {
            view.runs
                .description(host)
                .is_some_and(|description| description.labels.contains(&label))
        };
        let drained: BTreeSet<&NodeName> = waiting.into_iter().filter(is_drained).collect();
        if drained.is_empty() {
            Candidates::All
        } else {
            Candidates::Only(drained)
        }
    }
}
