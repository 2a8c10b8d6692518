//! Tells the drains of rollouts and reboots from those of operators.

use hivemind_core::wire::run::RunId;
use hivemind_sections::catalog::{HostServices, ServiceEntry};
use hivemind_types::DrainOwner;

/// `None` if the instance has no drain of its own.
pub(super) fn owner_of_entry(services: &HostServices, entry: &ServiceEntry) -> Option<DrainOwner> {
    let reason = entry.drain.as_ref()?;
    // An operator can give any reason, also one that looks like that of a rollout.
    if !services.rollout_drains.contains(&entry.label()) {
        return Some(DrainOwner::Operator);
    }
    Some(DrainOwner::decode_rollout(reason))
}

/// The run that has drained an instance. `None` if an operator has too, because that drain outlasts
/// the run. Of two runs, the reboot counts, like its reason in the list of services.
pub(super) fn draining_run(host: Option<DrainOwner>, entry: Option<DrainOwner>) -> Option<RunId> {
    match (host, entry) {
        (Some(DrainOwner::Operator), _) | (_, Some(DrainOwner::Operator)) | (None, None) => None,
        (Some(DrainOwner::Run(run)), _) | (None, Some(DrainOwner::Run(run))) => Some(run),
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
            let host = host_reason.and_then(|reason| {
                let mut member = hivemind_types::testing::fixture::member(1, false, 1);
                member.is_drained = true;
                member.drain_reason =
                    Some(hivemind_types::wire::access::Label::new(reason).unwrap());
                DrainOwner::of_host(&member)
            });
            let run = draining_run(host, owner_of_entry(&services, &entry));
            assert_eq!(
                run.map(|run| run.to_string()).as_deref(),
                expected,
                "{host_reason:?}, {entry_reason:?}"
            );
        }
    }
}
