//! S5: a member disappears from a view or from DNS only because of a committed event or its own
//! newer config. While no daemon of a service is up, its hosts with open ports stay even then.

use hivemind_core::ids::{Index, NodeId, NodeName};
use hivemind_core::view::View;
use hivemind_core::wire::event::LogEvent;
use hivemind_core::wire::host_config::SignedConfig;
use hivemind_sections::{PortProbes, PortState, Section as _, ServiceSection};
use imbl::ordmap::DiffItem;

use super::{CheckContext, EventHistory, Invariant, PerSlot, Violation};
use crate::network::Slot;
use crate::roles::{ConfigDirectory, Zone, resolves};

/// The checker of S5 for DNS; S1 already covers the members of a view. A host's name may vanish
/// only if its membership has ended in the view behind the answers. It must stay if the same host
/// joined again in the same event.
#[derive(Debug, Default)]
pub struct DnsAnswerChecker {
    last_directory: PerSlot<Option<ConfigDirectory>>,
    /// Names that changed in the directory since the last check of the DNS zone.
    unchecked_names: PerSlot<Vec<NodeName>>,
}

impl DnsAnswerChecker {
    /// Resets a node whose process starts with an empty directory.
    pub fn process_started(&mut self, slot: Slot) {
        *self.last_directory.of(slot) = None;
        self.unchecked_names.of(slot).clear();
    }

    /// Checks the new config directory of a subscriber.
    ///
    /// # Errors
    /// Returns a violation of S5.
    pub fn directory_changed(
        &mut self,
        at: CheckContext<'_>,
        history: &EventHistory,
        view: &View,
        directory: &ConfigDirectory,
    ) -> Result<(), Violation> {
        let before = self
            .last_directory
            .of(at.slot)
            .replace(directory.clone())
            .unwrap_or_default();
        let unchecked_names = self.unchecked_names.of(at.slot);
        for item in before.diff(directory) {
            let (name, config) = match item {
                DiffItem::Remove(name, config) => (name, config),
                DiffItem::Add(name, _) | DiffItem::Update { new: (name, _), .. } => {
                    unchecked_names.push(name.clone());
                    continue;
                }
            };
            unchecked_names.push(name.clone());
            let Some(member) = view.cluster_state.member_by_name(name) else {
                continue;
            };
            // Only a committed event sets this mark.
            if view.has_failed(member.node) {
                continue;
            }
            if member.node == config.node || supersedes(history, member.joined, config.node) {
                let details = format!(
                    "{name} has disappeared from DNS, but {} is a member at {}",
                    member.node,
                    view.cluster_state.position()
                );
                return Err(at.violation_with(Invariant::S5, name, details));
            }
        }
        Ok(())
    }

    /// Checks the new DNS zone of a subscriber, made from the same view as its directory.
    ///
    /// # Errors
    /// S5, if they differ: a host with an active config has no DNS answer, or the other way round.
    pub fn zone_changed(
        &mut self,
        at: CheckContext<'_>,
        view: &View,
        zone: &Zone,
    ) -> Result<(), Violation> {
        let Some(directory) = self.last_directory.of(at.slot) else {
            return Ok(());
        };
        if zone.hosts() != directory.len() {
            let details = format!(
                "DNS has {} hosts, but {} have an active config",
                zone.hosts(),
                directory.len()
            );
            return Err(at.violation(Invariant::S5, details));
        }
        for name in self.unchecked_names.of(at.slot).drain(..) {
            if view
                .cluster_state
                .host_by_name(&name)
                .is_some_and(|host| port_state(view, host.node) == Some(PortState::Open))
            {
                continue;
            }
            let resolves = resolves(zone, &name);
            if resolves != (directory.contains_key(&name) && !is_out_of_reach(view, &name)) {
                let details = format!(
                    "DNS {} for {name}",
                    if resolves {
                        "still answers"
                    } else {
                        "has no answer"
                    }
                );
                return Err(at.violation_with(Invariant::S5, &name, details));
            }
        }
        check_silent_hosts(at, view, zone)
    }
}

/// The last result for the only port of a host that is down, or has just returned.
fn port_state(view: &View, node: NodeId) -> Option<PortState> {
    let probes = PortProbes::of(view)?;
    view.last_configs().get(&node)?;
    probes
        .hosts
        .get(&view.cluster_state.host(node)?.name)?
        .ports
        .values()
        .next()
        .copied()
}

fn check_silent_hosts(at: CheckContext<'_>, view: &View, zone: &Zone) -> Result<(), Violation> {
    let service_of =
        |signed: &SignedConfig| Some(ServiceSection::of(&signed.config)?.services.pop()?.name);
    for (&node, config) in view.last_configs() {
        let Some((state, host)) = port_state(view, node).zip(view.cluster_state.host(node)) else {
            continue;
        };
        let has_heard_instance = view
            .configs
            .values()
            .any(|other| service_of(other) == service_of(config));
        let name = &host.name;
        match state {
            PortState::Open if !has_heard_instance && !resolves(zone, name) => {
                return Err(at.violation_with(
                    Invariant::S5,
                    name,
                    format!("the port of {name} is open, but its service has left DNS"),
                ));
            }
            PortState::Closed if resolves(zone, name) => {
                return Err(at.violation_with(
                    Invariant::S16,
                    name,
                    format!("{name} is down and its port is closed, but DNS has it"),
                ));
            }
            _ => {}
        }
    }
    Ok(())
}

/// Returns whether clients in the site of a DNS server cannot use the address of a host. All
/// simulated addresses are private.
fn is_out_of_reach(view: &View, name: &NodeName) -> bool {
    if view.site().is_none() {
        return false;
    }
    let Some(host) = view.member_by_name(name) else {
        return false;
    };
    !view.is_reachable(host.node) || (host.is_aboard() && host.site() != view.site())
}

/// Returns whether the join at `index` also ended the membership `old`.
fn supersedes(history: &EventHistory, index: Index, old: NodeId) -> bool {
    let joined = history
        .at(index)
        .and_then(|committed| committed.logged.as_ref())
        .map(LogEvent::event);
    joined.is_some_and(|joined| joined.is_ok_and(|event| event.ended() == Some(old)))
}

#[cfg(test)]
mod tests {
    use hivemind_core::ids::{Digest256, Seq};

    use super::*;
    use crate::checkers::test_history::{at, bootstrap, history, name, view};
    use crate::roles::{ActiveConfig, ZoneSettings};

    fn directory(all: &[&str]) -> ConfigDirectory {
        let config = ActiveConfig {
            node: NodeId::new(1, 1),
            seq: Seq(1),
            hash: Digest256::default(),
        };
        all.iter().map(|text| (name(text), config)).collect()
    }

    #[test]
    fn a_member_that_disappears_from_dns_is_found() {
        let node = name("dns1");
        let view = view(bootstrap());
        let history = history(1);
        let mut checker = DnsAnswerChecker::default();
        checker
            .directory_changed(at(&node), &history, &view, &directory(&["gone", "n1"]))
            .expect("the first answer");
        checker
            .directory_changed(at(&node), &history, &view, &directory(&["n1"]))
            .expect("`gone` is not a member");
        let violation = checker
            .directory_changed(at(&node), &history, &view, &directory(&[]))
            .expect_err("n1 is a member");
        assert_eq!(
            (violation.invariant, violation.other_node),
            (Invariant::S5, Some(name("n1")))
        );
    }

    #[test]
    fn a_host_with_an_active_config_but_no_dns_answer_is_found() {
        let node = name("dns1");
        let view = view(bootstrap());
        let history = history(1);
        let zone = Zone::new(ZoneSettings::new(&["hive."]).expect("a valid zone"));
        let mut checker = DnsAnswerChecker::default();
        checker
            .directory_changed(at(&node), &history, &view, &directory(&[]))
            .expect("nothing");
        checker
            .zone_changed(at(&node), &view, &zone)
            .expect("no active config and no DNS answer");
        checker
            .directory_changed(at(&node), &history, &view, &directory(&["n1"]))
            .expect("a new host");
        assert_eq!(
            checker
                .zone_changed(at(&node), &view, &zone)
                .expect_err("not answered")
                .invariant,
            Invariant::S5
        );
    }
}
