//! The drains that rollouts have made. They are apart from those of operators, so a rollout can end
//! only its own.
//!
//! Such a drain is about a whole service. So it also covers an instance that the new release
//! registers again, or under another id. A turn that changes one instance spares the others by their
//! ids.

use std::collections::{BTreeMap, BTreeSet};

use hivemind_sections::ServiceSelector;
use hivemind_sections::catalog::{HostServices, RolloutStage, ServiceEntry, names};
use hivemind_types::problem::ProblemKind;
use hivemind_types::wire::run::RunId;
use hivemind_types::{DrainOwner, ProblemSubject, Symptom};
use serde::{Deserialize, Serialize};

#[derive(Clone, Debug, PartialEq, Eq, Serialize, Deserialize)]
struct RolloutDrain {
    run: RunId,
    /// The ids of the instances that the rollout has spared, or that were resumed.
    #[serde(default, skip_serializing_if = "BTreeSet::is_empty")]
    resumed: BTreeSet<String>,
    /// Whether the rollout is going to end the drain. It may not have survived a restart.
    #[serde(skip)]
    is_running: bool,
    /// Whether the rollout has succeeded, and the drain waits for the next one.
    #[serde(default, skip_serializing_if = "std::ops::Not::not")]
    is_held: bool,
    /// Whether it ends if clients need the instances. A version before 0.1.5 has told its operator
    /// that its drains stay, and an upgrade must not put a failed release into rotation.
    #[serde(default)]
    yields: bool,
}

/// The drains by the labels of their services.
#[derive(Clone, Debug, Default, PartialEq, Eq, Serialize, Deserialize)]
#[serde(transparent)]
pub(super) struct RolloutDrains(BTreeMap<String, RolloutDrain>);

impl RolloutDrains {
    pub(super) fn is_empty(&self) -> bool {
        self.0.is_empty()
    }

    /// The instances with the `spared` ids stay as they are. `all` are the instances of the host.
    pub(super) fn set<'a>(
        &mut self,
        service: String,
        stage: RolloutStage,
        mut spared: BTreeSet<String>,
        all: impl Iterator<Item = &'a ServiceEntry>,
    ) {
        let former = self.0.get(&service);
        match stage {
            RolloutStage::Running(run) | RolloutStage::Failed(run) | RolloutStage::Held(run) => {
                if let Some(former) = former {
                    spared.retain(|id| former.resumed.contains(id));
                }
                let drain = RolloutDrain {
                    run,
                    resumed: spared,
                    is_running: matches!(stage, RolloutStage::Running(_)),
                    is_held: matches!(stage, RolloutStage::Held(_)),
                    yields: true,
                };
                self.0.insert(service, drain);
            }
            RolloutStage::Released(run) => {
                if former.is_some_and(|drain| drain.is_held && drain.run == run) {
                    self.0.remove(&service);
                }
            }
            _ => {
                self.resume_ids(&service, all, |id| !spared.contains(id));
                // No turn is going to end the rest, unless it drains again.
                if let Some(rest) = self.0.get_mut(&service) {
                    rest.is_running = false;
                }
            }
        }
    }

    /// An operator resumes one of `all` instances of the host.
    pub(super) fn resume<'a>(
        &mut self,
        entry: &ServiceEntry,
        all: impl Iterator<Item = &'a ServiceEntry>,
    ) {
        let own = entry.key().to_string();
        self.resume_ids(&entry.label(), all, |id| *id == own);
    }

    /// Resumes some instances of a service. The drain ends with the last one.
    fn resume_ids<'a>(
        &mut self,
        service: &str,
        all: impl Iterator<Item = &'a ServiceEntry>,
        is_resumed: impl Fn(&String) -> bool,
    ) {
        let Some(drain) = self.0.get_mut(service) else {
            return;
        };
        let ids: BTreeSet<String> = all
            .filter(|entry| entry.label() == service)
            .map(|entry| entry.key().to_string())
            .collect();
        drain
            .resumed
            .extend(ids.iter().filter(|id| is_resumed(id)).cloned());
        if ids.is_subset(&drain.resumed) {
            self.0.remove(service);
        }
    }

    /// An operator resumes a service without instances. Returns whether a rollout had drained it.
    pub(super) fn resume_missing(&mut self, service: &ServiceSelector) -> bool {
        service.port.is_none() && self.0.remove(&names::label(&service.name)).is_some()
    }

    /// The labels of the services whose drain stays even if clients need them.
    pub(super) fn lasting(&self) -> BTreeSet<String> {
        let lasting = self.0.iter().filter(|(_, drain)| !drain.yields);
        lasting.map(|(service, _)| service.clone()).collect()
    }

    /// The reason of an operator has priority, because that drain lasts longer.
    pub(super) fn add_to(&self, services: &mut HostServices) {
        if self.is_empty() {
            return;
        }
        services.rollout_drains = self.0.keys().cloned().collect();
        let held = self.0.iter().filter(|(_, drain)| drain.is_held);
        services.held_drains = held
            .map(|(service, drain)| (service.clone(), drain.run))
            .collect();
        for entry in &mut services.entries {
            if let Some(drain) = self.0.get(&entry.label())
                && !drain.resumed.contains(&entry.key().to_string())
            {
                entry
                    .drain
                    .get_or_insert_with(|| DrainOwner::encode_rollout(drain.run));
            }
        }
    }

    pub(super) fn problems(&self) -> impl Iterator<Item = Symptom> {
        self.0.iter().filter(|(_, drain)| !drain.is_running && !drain.is_held).map(
            |(service, RolloutDrain { run, .. })| {
                let message =
                    format!("a rollout has left the service `{service}` drained; see `hivemind runs show {run}`. Roll out a release that works. \
                 After a repair by hand, run `hivemind service resume {service} --wait` on this host");
                Symptom::new(ProblemKind::Role, "rollout", message)
                    .about(ProblemSubject::Service(service.to_string()))
            },
        )
    }
}
