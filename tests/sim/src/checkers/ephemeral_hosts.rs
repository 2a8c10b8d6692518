//! S15: an ephemeral host keeps its name for as long as promised. Afterwards its key is not a
//! member, and its waiting runs never start.

use std::time::Duration;

use hivemind_core::ids::PublicKey;
use hivemind_core::time::Time;
use hivemind_core::wire::timing::Timing;

use super::{Invariant, Violation};
use crate::network::Slot;
use crate::world::World;

/// The checker of S15 for one host. Create it when the host falls silent.
#[derive(Debug)]
pub struct EphemeralHostChecker {
    slot: Slot,
    silent_since: Time,
    forget_after: Duration,
    /// The nonce of a run that waits for the host.
    run: u128,
    is_gone: bool,
}

impl EphemeralHostChecker {
    /// Watches the host in `slot`, whose token names the time `forget_after`. `run` is the nonce of
    /// a run that is sent to it now.
    pub fn new(world: &World, slot: Slot, forget_after: Duration, run: u128) -> Self {
        EphemeralHostChecker {
            slot,
            silent_since: world.now(),
            forget_after,
            run,
            is_gone: false,
        }
    }

    /// Call this regularly.
    ///
    /// # Errors
    /// A violation of S15.
    pub fn check(&mut self, world: &World) -> Result<(), Violation> {
        let host = world.node(self.slot);
        let violation =
            |details: &str| Err(world.context(self.slot).violation(Invariant::S15, details));
        if !self.is_gone && !is_admitted(world, &host.key()) {
            self.is_gone = true;
            let has_successor = world
                .nodes()
                .iter()
                .any(|other| other.name == host.name && is_admitted(world, &other.key()));
            let promised = if has_successor {
                Timing::of(world.settings()).release_after
            } else {
                self.forget_after
            };
            let silence = world.now().since(self.silent_since);
            if silence < promised {
                return violation(&format!(
                    "it is gone after {silence:?} instead of {promised:?}"
                ));
            }
        }
        if self.is_gone && world.is_member(self.slot) {
            return violation("it is a member again without its token");
        }
        if self.is_gone && world.run_checker().must_remember(self.run, &host.name) {
            return violation("its successor has started its run");
        }
        Ok(())
    }
}

/// Whether any running voter has this key among its ephemeral hosts.
pub(crate) fn is_admitted(world: &World, key: &PublicKey) -> bool {
    let mut lists = world
        .nodes()
        .iter()
        .filter_map(|node| node.process.as_ref()?.machine.queries().ephemeral_hosts());
    lists.any(|hosts| hosts.contains_key(key))
}
