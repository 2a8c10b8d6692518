//! Makes one problem of a service without a healthy instance, and of what hosts say about it.
//!
//! A host knows why its own instance is out of rotation, but only the voters know that it was the
//! last one. So the same cause has several ids.

use std::collections::BTreeMap;

use super::report::SymptomReport;
use super::symptom::{ProblemSeverity, ProblemSubject};

/// The name of the symptom of a service with a failing instance. It is critical if none is healthy.
const UNHEALTHY: &str = "unhealthy";
/// The names of the symptoms that only add a detail to the loss of their service.
const DETAILS: [&str; 3] = ["rollout", "refuses", "drained"];

/// Maps the ids of these problems to the ids of their causes. `outage_of` returns the outage that
/// explains a problem.
pub(super) fn causes_of_losses(
    by_id: &BTreeMap<String, Vec<&SymptomReport>>,
    outage_of: impl Fn(&str, &[&SymptomReport]) -> Option<String>,
) -> BTreeMap<String, String> {
    let mut causes = BTreeMap::new();
    for (id, reports) in by_id {
        let Some(loss) = reports.iter().find(|report| is_loss(report)) else {
            continue;
        };
        let reboot = || {
            let hosts = loss.symptom.explanations.iter();
            let ids: Vec<String> = hosts.map(|host| format!("{host}/reboot")).collect();
            if !ids.iter().all(|id| by_id.contains_key(id)) {
                return None;
            }
            let first = ids.into_iter().next()?;
            // A cause cannot be the effect of another one.
            Some(outage_of(&first, &by_id[&first]).unwrap_or(first))
        };
        let cause = outage_of(id, reports)
            .or_else(reboot)
            .unwrap_or_else(|| id.clone());
        let service = loss.symptom.subject(loss.member.as_str());
        causes.extend(DETAILS.map(|name| (format!("{service}/{name}"), cause.clone())));
        // The subject of a crash loop is one instance, like `service/web:8080`.
        for (other, _) in by_id.range(format!("{service}:")..format!("{service};")) {
            if other.ends_with("/restarts") {
                causes.insert(other.clone(), cause.clone());
            }
        }
        causes.insert(id.clone(), cause);
    }
    causes
}

fn is_loss(report: &SymptomReport) -> bool {
    if report.symptom.severity != ProblemSeverity::Critical {
        return false;
    }
    let subject = report.symptom.subject(report.member.as_str());
    matches!(subject, ProblemSubject::Service(_)) && report.id() == format!("{subject}/{UNHEALTHY}")
}

#[cfg(test)]
mod tests {
    use super::*;
    use crate::diagnosis::{ProblemList, Symptom};
    use crate::ids::NodeName;
    use crate::problem::ProblemKind;
    use crate::time::Timestamp;

    fn of_service(service: &str, name: &str) -> Symptom {
        Symptom::new(ProblemKind::Role, name, format!("{service} {name}"))
            .about(ProblemSubject::Service(service.to_owned()))
    }

    fn loss(service: &str) -> Symptom {
        of_service(service, UNHEALTHY).with_severity(ProblemSeverity::Critical)
    }

    /// The id, the severity and the number of effects of each cause.
    fn causes(symptoms: Vec<Symptom>) -> Vec<String> {
        let report = |symptom| SymptomReport {
            member: NodeName::new("web1").unwrap(),
            since: Timestamp(1),
            symptom,
        };
        let list = ProblemList {
            reports: symptoms.into_iter().map(report).collect(),
            ..ProblemList::default()
        };
        let causes = list.causes().into_iter();
        causes
            .map(|one| format!("{} {} {}", one.id, one.severity.name(), one.effects.len()))
            .collect()
    }

    #[test]
    fn a_failed_rollout_is_a_problem_of_its_own_only_while_the_service_works() {
        let symptoms = vec![
            of_service("db", "rollout"),
            of_service("db", UNHEALTHY),
            of_service("web", "rollout"),
            of_service("web:8080", "restarts"),
            loss("web"),
        ];
        assert_eq!(
            causes(symptoms),
            [
                "service/db/rollout warning 0",
                "service/db/unhealthy warning 0",
                "service/web/unhealthy critical 2"
            ]
        );
    }

    #[test]
    fn the_services_that_a_failed_reboot_has_left_drained_are_one_problem() {
        let host = || [ProblemSubject::Host("web1".to_owned())];
        let symptoms = vec![
            Symptom::new(ProblemKind::Role, "reboot", "left drained"),
            loss("db").explained_by(host()),
            loss("web").explained_by(host()),
        ];
        assert_eq!(causes(symptoms), ["host/web1/reboot critical 2"]);
    }
}
