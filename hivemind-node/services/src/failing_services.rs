//! Decides which services are lost: their clients all get errors, and no operator wants that.
//!
//! | no instance works, because | the service is lost |
//! |---|---|
//! | one fails its check, or its host is down | at once |
//! | they keep restarting, while their checks pass | after [`CRASH_LOOP_TIME`] |
//! | a rollout or reboot has drained one | when its host reports that the run has left it drained |
//! | operators have drained all | never |
//!
//! A service stays lost until an instance works, or operators have drained all. So an attempt to
//! repair it does not end the problem.

use std::collections::{BTreeMap, BTreeSet};
use std::time::Duration;

use hivemind_core::{Diagnosis, ProblemList, ProblemSeverity, ProblemSubject};
use tokio::time::Instant;

use crate::catalog::ServiceHealth;

/// A single restart loses the listener too. If it takes this long, it is an outage as well.
const CRASH_LOOP_TIME: Duration = Duration::from_secs(30);

/// A service without an instance that is known to work.
#[derive(Clone, Debug, Default)]
pub(crate) struct Suspect {
    pub(crate) health: ServiceHealth,
    /// The hosts on which only a rollout or a reboot has drained it.
    pub(crate) drained_by_runs: BTreeSet<String>,
}

impl Suspect {
    fn is_drained_by_operators(&self) -> bool {
        self.health.healthy == 0 && !self.health.is_lost() && self.drained_by_runs.is_empty()
    }

    /// Only a host knows whether the run that has drained it is going to resume it.
    fn is_left_drained(&self, name: &str, problem_ids: &BTreeSet<String>) -> bool {
        if self.health.healthy > 0 || self.drained_by_runs.is_empty() {
            return false;
        }
        let has_failed_reboot = |host| problem_ids.contains(&format!("host/{host}/reboot"));
        problem_ids.contains(&format!("service/{name}/rollout"))
            || self.drained_by_runs.iter().any(has_failed_reboot)
    }
}

#[derive(Clone, Copy)]
enum Verdict {
    /// A run has drained it, and is going to resume it.
    InTurn,
    /// Its instances have been without a listener since this time.
    Restarting(Instant),
    Lost,
}

/// The verdict about each suspect.
#[derive(Default)]
pub(crate) struct FailingServices(BTreeMap<String, Verdict>);

impl FailingServices {
    /// Continues the losses among the problems from before a restart.
    pub(crate) fn restored(problems: &[Diagnosis]) -> Self {
        let mut services = FailingServices::default();
        for problem in problems {
            if let ProblemSubject::Service(name) = &problem.subject
                && problem.id == format!("{}/unhealthy", problem.subject)
                && problem.severity == ProblemSeverity::Critical
            {
                services.0.insert(name.clone(), Verdict::Lost);
            }
        }
        services
    }

    pub(crate) fn is_lost(&self, name: &str) -> bool {
        matches!(self.0.get(name), Some(Verdict::Lost))
    }

    /// Whether a service can become lost without a change of the view.
    pub(crate) fn has_undecided(&self) -> bool {
        self.0
            .values()
            .any(|verdict| !matches!(verdict, Verdict::Lost))
    }

    /// `problems` are those of the cluster. They matter only while a service is undecided.
    pub(crate) fn update(
        &mut self,
        suspects: &BTreeMap<String, Suspect>,
        problems: &ProblemList,
        now: Instant,
    ) {
        let problem_ids = problems.reports.iter().map(|one| one.id()).collect();
        let before = std::mem::take(&mut self.0);
        for (name, suspect) in suspects {
            if suspect.is_drained_by_operators() {
                continue;
            }
            let verdict = match before.get(name).copied() {
                Some(Verdict::Lost) => Verdict::Lost,
                _ if suspect.health.is_lost() => Verdict::Lost,
                _ if suspect.is_left_drained(name, &problem_ids) => Verdict::Lost,
                _ if suspect.health.healthy == 0 => Verdict::InTurn,
                Some(Verdict::Restarting(since)) if now - since >= CRASH_LOOP_TIME => Verdict::Lost,
                Some(Verdict::Restarting(since)) => Verdict::Restarting(since),
                Some(Verdict::InTurn) | None => Verdict::Restarting(now),
            };
            self.0.insert(name.clone(), verdict);
        }
    }
}

#[cfg(test)]
mod tests {
    use hivemind_core::ids::NodeName;
    use hivemind_core::problem::ProblemKind;
    use hivemind_core::time::Timestamp;
    use hivemind_core::{Symptom, SymptomReport};

    use super::*;

    fn suspect(state: &str) -> Option<Suspect> {
        let mut suspect = Suspect::default();
        match state {
            "works" => return None,
            "restarts" => {
                suspect.health.healthy = 1;
                suspect.health.without_listener = 1;
            }
            "fails" => suspect.health.failing = 1,
            "drained" => suspect.health.drained = 1,
            _ => {
                suspect.health.drained = 1;
                suspect.drained_by_runs.insert("web1".to_owned());
            }
        }
        Some(suspect)
    }

    fn problems(state: &str) -> ProblemList {
        let symptom = match state {
            "left by rollout" => Symptom::new(ProblemKind::Role, "rollout", "")
                .about(ProblemSubject::Service("web".to_owned())),
            "left by reboot" => Symptom::new(ProblemKind::Role, "reboot", ""),
            _ => return ProblemList::default(),
        };
        let report = SymptomReport {
            member: NodeName::new("web1").unwrap(),
            since: Timestamp(0),
            symptom,
        };
        ProblemList {
            reports: vec![report],
            ..ProblemList::default()
        }
    }

    #[test]
    fn a_service_is_lost_unless_an_operator_or_an_open_turn_has_drained_it() {
        let start = Instant::now();
        let mut services = FailingServices::default();
        for (seconds, state, is_lost) in [
            (0, "in its turn", false),
            (900, "in its turn", false),
            (901, "restarts", false),
            (902, "works", false),
            (903, "left by rollout", true),
            (904, "in its turn", true),
            (905, "drained", false),
            (906, "left by reboot", true),
            (907, "works", false),
            (910, "restarts", false),
            (939, "restarts", false),
            (940, "restarts", true),
            (941, "works", false),
            (942, "fails", true),
            (943, "restarts", true),
        ] {
            let suspects = suspect(state).map(|suspect| ("web".to_owned(), suspect));
            let now = start + Duration::from_secs(seconds);
            services.update(&suspects.into_iter().collect(), &problems(state), now);
            assert_eq!(services.is_lost("web"), is_lost, "{state} at {seconds} s");
        }
    }
}
