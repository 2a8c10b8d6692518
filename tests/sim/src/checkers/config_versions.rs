//! S4: on a subscriber, a config never goes back to an older version, and it is signed by its
//! owner.

use std::collections::BTreeMap;

use hivemind_core::ids::{NodeId, Seq};
use hivemind_core::keys::Keys;
use hivemind_core::view::{View, ViewChanges};

use super::{CheckContext, Invariant, PerSlot, Violation};
use crate::network::Slot;

/// The last config version of a member on a subscriber.
#[derive(Clone, Copy, Debug, PartialEq, Eq, PartialOrd, Ord)]
struct HeldVersion {
    /// Node id under which the host published the config: its current one or an earlier one.
    node: NodeId,
    seq: Seq,
}

/// The checker of S4.
#[derive(Debug, Default)]
pub struct ConfigVersionChecker {
    held_versions: PerSlot<BTreeMap<NodeId, HeldVersion>>,
}

impl ConfigVersionChecker {
    /// Resets a node whose process starts. Its cache may be lost, so it may get older configs
    /// again.
    pub fn process_started(&mut self, slot: Slot) {
        self.held_versions.of(slot).clear();
    }

    /// Checks the changed configs in a subscriber's view.
    ///
    /// # Errors
    /// Returns a violation of S4.
    pub fn view_changed(
        &mut self,
        at: CheckContext<'_>,
        view: &View,
        changed: &ViewChanges,
        keys: &dyn Keys,
    ) -> Result<(), Violation> {
        match changed.everything {
            true => view
                .configs
                .keys()
                .try_for_each(|&member| self.check_config(at, view, member, keys)),
            false => changed
                .configs
                .iter()
                .try_for_each(|&member| self.check_config(at, view, member, keys)),
        }
    }

    fn check_config(
        &mut self,
        at: CheckContext<'_>,
        view: &View,
        member: NodeId,
        keys: &dyn Keys,
    ) -> Result<(), Violation> {
        let Some(signed) = view.configs.get(&member) else {
            return Ok(());
        };
        let node = signed.config.node;
        let seq = signed.config.seq;
        let Some(owner) = view.cluster_state.member(member) else {
            return Err(at.violation(
                Invariant::S4,
                format!(
                    "a config of {member} is active, which is not a member at {}",
                    view.cluster_state.position()
                ),
            ));
        };
        if node > member {
            return Err(at.violation(
                Invariant::S4,
                format!("the active config of {member} was published by the later node id {node}"),
            ));
        }
        if !signed.is_signed_by(&owner.key, keys) {
            return Err(at.violation(
                Invariant::S4,
                format!(
                    "the config {seq} of {node} is not signed by {}, which owns the name",
                    owner.name
                ),
            ));
        }
        let version = HeldVersion { node, seq };
        match self.held_versions.of(at.slot).insert(member, version) {
            Some(before) if version < before => {
                let details = format!(
                    "the config of {} went back from {} of {} to {seq} of {node}",
                    owner.name, before.seq, before.node
                );
                Err(at.violation(Invariant::S4, details))
            }
            Some(_) | None => Ok(()),
        }
    }
}

#[cfg(test)]
mod tests {
    use std::sync::Arc;

    use hivemind_core::wire::host_config::{HostConfig, SignedConfig};

    use super::*;
    use crate::checkers::test_history::{at, bootstrap, member, name, view};
    use crate::sim_keys::SimKeys;

    fn with_config(owner: u64, config: SignedConfig) -> (View, ViewChanges) {
        let node = NodeId::new(1, owner);
        let mut view = view(bootstrap());
        view.configs.insert(node, Arc::new(config));
        (
            view,
            ViewChanges {
                configs: [node].into_iter().collect(),
                ..ViewChanges::default()
            },
        )
    }

    fn signed(node: u64, seq: u64, by: u64) -> SignedConfig {
        SignedConfig::new(
            HostConfig {
                node: NodeId::new(1, node),
                seq: Seq(seq),
                sections: Vec::new(),
            },
            &SimKeys::new(1, by),
        )
    }

    fn check_config(
        configs: &mut ConfigVersionChecker,
        (view, changed): (View, ViewChanges),
    ) -> Result<(), Violation> {
        configs.view_changed(at(&name("dns1")), &view, &changed, &SimKeys::new(1, 99))
    }

    #[test]
    fn an_older_config_after_a_newer_one_is_found() {
        let mut configs = ConfigVersionChecker::default();
        check_config(&mut configs, with_config(1, signed(1, 4, 1))).expect("the first");
        check_config(&mut configs, with_config(1, signed(1, 6, 1))).expect("a newer one");
        assert_eq!(
            check_config(&mut configs, with_config(1, signed(1, 5, 1)))
                .expect_err("an older one")
                .invariant,
            Invariant::S4
        );
    }

    #[test]
    fn a_config_without_its_owners_signature_is_found() {
        let violation = check_config(
            &mut ConfigVersionChecker::default(),
            with_config(1, signed(1, 4, 2)),
        )
        .expect_err("another's signature");
        assert!(violation.details.contains("not signed"), "{violation}");
    }

    #[test]
    fn a_config_of_a_node_that_is_not_a_member_is_found() {
        let stranger = member(7).node.counter();
        let violation = check_config(
            &mut ConfigVersionChecker::default(),
            with_config(stranger, signed(stranger, 1, stranger)),
        )
        .expect_err("not a member");
        assert_eq!(violation.invariant, Invariant::S4);
    }
}
