//! Tells the drains of rollouts and reboots from those of operators.
//!
//! The formats of a member and of a published service have the id of such a run only in the reason
//! of the drain. So these texts never change, and only this module decodes them.

use hivemind_core::wire::member_info::MemberInfo;
use hivemind_core::wire::run::RunId;
use hivemind_sections::catalog::{HostServices, ServiceEntry};

const ROLLOUT_PREFIX: &str = "rollout ";
const REBOOT_PREFIX: &str = "reboot by run ";

/// Who has drained an instance, or its host.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub(super) enum Drainer {
    Run(RunId),
    Operator,
}

impl Drainer {
    /// `None` if the host is not drained.
    pub(super) fn of_host(host: &MemberInfo) -> Option<Self> {
        let reason = host.drain_reason.as_ref().map(|reason| reason.as_str());
        host.is_drained
            .then(|| Self::of_marker(reason.unwrap_or_default(), REBOOT_PREFIX))
    }

    /// `None` if the instance has no drain of its own.
    pub(super) fn of_entry(services: &HostServices, entry: &ServiceEntry) -> Option<Self> {
        let reason = entry.drain.as_ref()?;
        // An operator can give any reason, also one that looks like that of a rollout.
        if !services.rollout_drains.contains(&entry.label()) {
            return Some(Drainer::Operator);
        }
        Some(Self::of_marker(reason, ROLLOUT_PREFIX))
    }

    fn of_marker(marker: &str, prefix: &str) -> Self {
        let run = marker.strip_prefix(prefix).and_then(|id| id.parse().ok());
        run.map_or(Drainer::Operator, Drainer::Run)
    }
}

/// The run that has drained an instance. `None` if an operator has too, because that drain outlasts
/// the run. Of two runs, the reboot counts, like its reason in the list of services.
pub(super) fn draining_run(host: Option<Drainer>, entry: Option<Drainer>) -> Option<RunId> {
    match (host, entry) {
        (Some(Drainer::Operator), _) | (_, Some(Drainer::Operator)) | (None, None) => None,
        (Some(Drainer::Run(run)), _) | (None, Some(Drainer::Run(run))) => Some(run),
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn a_drain_belongs_to_a_run_only_if_no_operator_has_one() {
        for (host_reason, entry_reason, has_rollout, expected) in [
            (None, None, true, None),
            (None, Some("rollout 1.4"), true, Some("1.4")),
            (None, Some("rollout 1.4"), false, None),
            (None, Some("rollout tomorrow"), true, None),
            (Some("reboot by run 1.7"), None, false, Some("1.7")),
            (Some("reboot by run 1.7"), Some(""), false, None),
            (
                Some("reboot by run 1.7"),
                Some("rollout 1.4"),
                true,
                Some("1.7"),
            ),
            (Some("new disk"), Some("rollout 1.4"), true, None),
        ] {
            let mut entry = ServiceEntry::new("web", 80);
            entry.drain = entry_reason.map(str::to_owned);
            let mut services = HostServices::default();
            if has_rollout {
                services.rollout_drains.insert("web".to_owned());
            }
            let host = host_reason.map(|reason| Drainer::of_marker(reason, REBOOT_PREFIX));
            let run = draining_run(host, Drainer::of_entry(&services, &entry));
            assert_eq!(
                run.map(|run| run.to_string()).as_deref(),
                expected,
                "{host_reason:?}, {entry_reason:?}"
            );
        }
    }
}
