//! How much of a queue each caller has, and which callers may use its reserve when it is full.

use std::collections::BTreeMap;
use std::sync::Arc;

use hivemind_core::wire::access::CredentialId;

use super::entry::{Caller, Entry};
use crate::outbox::CheckedOutbox;

/// The reserve is a sixteenth of the limit, but at most this many bytes.
const MAX_RESERVE_BYTES: u64 = 16 << 20;

/// A credential is one caller, under whatever name it writes.
#[derive(Debug, PartialEq, Eq, PartialOrd, Ord)]
enum Owner {
    Credential(CredentialId),
    Local(Arc<str>),
}

impl Owner {
    fn of(caller: &Caller) -> Self {
        caller.credential.as_ref().map_or_else(
            || Owner::Local(Arc::clone(&caller.author)),
            |sealed| Owner::Credential(sealed.id),
        )
    }
}

/// The bytes of the waiting and the set-aside events of each caller.
#[derive(Debug, Default)]
pub(super) struct Shares(BTreeMap<Owner, u64>);

impl Shares {
    /// The reason of a refusal does not count, so refused events cannot grow into the reserve.
    pub(super) fn add(&mut self, entry: &Entry) {
        *self.0.entry(Owner::of(&entry.caller)).or_default() += CheckedOutbox::size_of(entry);
    }

    pub(super) fn remove(&mut self, entry: &Entry) {
        if let Some(bytes) = self.0.get_mut(&Owner::of(&entry.caller)) {
            *bytes = bytes.saturating_sub(CheckedOutbox::size_of(entry));
        }
    }

    pub(super) fn credentials(&self) -> impl Iterator<Item = CredentialId> {
        self.0.keys().filter_map(|owner| {
            if let Owner::Credential(id) = owner {
                Some(*id)
            } else {
                None
            }
        })
    }

    /// Whether a caller may add `bytes` to a full queue. The largest caller may not, and half of
    /// the reserve is only for small ones.
    pub(super) fn has_reserve_for(&self, caller: &Caller, bytes: u64, limit: u64) -> bool {
        let own = self.0.get(&Owner::of(caller)).copied().unwrap_or(0) + bytes;
        let is_largest = self.0.values().all(|share| *share <= own);
        let reserve = (limit / 16).min(MAX_RESERVE_BYTES);
        let usable = if own <= reserve / 8 {
            reserve
        } else {
            reserve / 2
        };
        // A share exceeds the limit if that was lowered.
        let used: u64 = self.0.values().map(|share| limit.min(*share)).sum();
        !is_largest && used + bytes <= limit.saturating_add(usable)
    }
}
