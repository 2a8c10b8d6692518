//! Notices a service whose drain was probably forgotten.

use std::collections::BTreeMap;
use std::time::Duration;

use hivemind_core::problem::ProblemKind;
use hivemind_core::time::Timestamp;
use hivemind_core::wire::credential_terms::Period;
use hivemind_core::{Diagnosis, ProblemSeverity, ProblemSubject, Symptom};

use crate::catalog::ServiceHealth;

/// Planned work is usually done within this time.
const GRACE_PERIOD: Duration = Duration::from_hours(1);
/// The last part of the id of a notice.
const NAME: &str = "drained";

/// Since when this node has seen all instances of each service drained.
#[derive(Default)]
pub(crate) struct DrainedServices(BTreeMap<String, Timestamp>);

impl DrainedServices {
    /// Continues the notices among the problems from before a restart. Their hour is over already.
    pub(crate) fn restored(problems: &[Diagnosis]) -> Self {
        let mut drained = DrainedServices::default();
        for problem in problems {
            if let ProblemSubject::Service(name) = &problem.subject
                && problem.id == format!("{}/{NAME}", problem.subject)
            {
                drained.0.insert(name.clone(), Timestamp(0));
            }
        }
        drained
    }

    pub(crate) fn is_empty(&self) -> bool {
        self.0.is_empty()
    }

    /// Takes the health of at least the unhealthy services, and returns the notices.
    pub(crate) fn update(
        &mut self,
        services: BTreeMap<String, ServiceHealth>,
        now: Timestamp,
    ) -> Vec<Symptom> {
        let before = std::mem::take(&mut self.0);
        let mut notices = Vec::new();
        for (name, _) in services
            .into_iter()
            .filter(|(_, health)| health.healthy == 0 && !health.is_lost())
        {
            // The clock may have been set back.
            let since = before.get(&name).map_or(now, |since| now.min(*since));
            if Period::new(since, GRACE_PERIOD).end <= now {
                notices.push(notice(&name));
            }
            self.0.insert(name, since);
        }
        notices
    }
}

fn notice(name: &str) -> Symptom {
    let message = format!(
        "all instances of the service `{name}` have been drained for over an hour; `hivemind services {name}` shows why"
    );
    Symptom::new(ProblemKind::Role, NAME, message)
        .about(ProblemSubject::Service(name.to_owned()))
        .with_severity(ProblemSeverity::Notice)
}

#[cfg(test)]
mod tests {
    use hivemind_core::ProblemList;
    use hivemind_core::ids::NodeName;
    use hivemind_types::SymptomReport;

    use super::*;

    #[test]
    fn a_notice_outlasts_a_restart() {
        let now = Timestamp(86_400_000);
        let report = SymptomReport {
            member: NodeName::new("eu1").unwrap(),
            since: now,
            symptom: notice("db"),
        };
        let mut drained = DrainedServices::restored(
            &ProblemList {
                reports: vec![report],
                ..ProblemList::default()
            }
            .causes(),
        );
        let services = ["db", "web"].map(|name| {
            (
                name.to_owned(),
                ServiceHealth {
                    drained: 1,
                    ..ServiceHealth::default()
                },
            )
        });
        assert_eq!(drained.update(services.into(), now), [notice("db")]);
    }

    #[test]
    fn the_hour_begins_again_after_an_instance_was_resumed() {
        let mut drained = DrainedServices::default();
        for (minutes, healthy, count) in [
            (0, 0, 0),
            (59, 0, 0),
            (60, 0, 1),
            (61, 1, 0),
            (62, 0, 0),
            (122, 0, 1),
        ] {
            let services = BTreeMap::from([(
                "db".to_owned(),
                ServiceHealth {
                    healthy,
                    drained: 1,
                    ..ServiceHealth::default()
                },
            )]);
            assert_eq!(
                drained.update(services, Timestamp(minutes * 60_000)).len(),
                count,
                "after {minutes} min"
            );
        }
    }
}
