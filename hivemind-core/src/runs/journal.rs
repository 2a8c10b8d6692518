//! The runs that a host has started, as it keeps them on disk.

use std::collections::{BTreeMap, VecDeque};

use serde::{Deserialize, Serialize};
use thiserror::Error;

use crate::ids::{ClusterId, PublicKey};
use crate::time::Timestamp;
use crate::wire::codec;
use crate::wire::run::{RunId, SignedRun, TargetResult};

/// The version of the format.
const VERSION: u8 = 1;
/// The number of runs that are remembered one by one.
pub(super) const MAX_ENTRIES: usize = 256;

/// The content of a journal cannot be decoded.
#[derive(Clone, Copy, Debug, PartialEq, Eq, Error)]
#[error("it is damaged")]
pub struct DamagedJournal;

/// The last runs of a host, and enough about all earlier ones to refuse them.
#[derive(Clone, Debug, Default, PartialEq, Eq, Serialize, Deserialize)]
pub struct Journal {
    /// The oldest first.
    entries: VecDeque<Entry>,
    /// The latest creation and the latest expiry among the forgotten runs of each signing key. No
    /// clock of this host affects them, so a wrong clock cannot make it run a command again. A key
    /// with a wrong time affects only its own runs.
    forgotten: BTreeMap<PublicKey, (Timestamp, Timestamp)>,
    /// The cluster of the first run. The root service has no other source for it that it could
    /// trust.
    pub(super) cluster: Option<ClusterId>,
}

#[derive(Clone, Debug, PartialEq, Eq, Serialize, Deserialize)]
pub(super) struct Entry {
    pub(super) id: RunId,
    nonce: u128,
    signer: PublicKey,
    created: Timestamp,
    expires: Timestamp,
    /// How often the command may have started.
    pub(super) starts: u16,
    /// `None` while the command runs, and if a crash has interrupted it.
    pub(super) result: Option<TargetResult>,
}

impl Journal {
    /// Decodes what [`ExecutorOutput::Save`](super::ExecutorOutput::Save) has returned.
    ///
    /// # Errors
    /// [`DamagedJournal`].
    pub fn decode(bytes: &[u8]) -> Result<Self, DamagedJournal> {
        let body = bytes.strip_prefix(&[VERSION]).ok_or(DamagedJournal)?;
        codec::decode::<Journal, { 1 << 20 }>(body).map_err(|_| DamagedJournal)
    }

    /// Whether a newer version has written this journal.
    pub fn is_newer(bytes: &[u8]) -> bool {
        bytes.first().is_some_and(|version| *version > VERSION)
    }

    pub(super) fn encode(&self) -> Vec<u8> {
        let mut bytes = vec![VERSION];
        codec::encode_into(self, &mut bytes);
        bytes
    }

    pub(super) fn get(&self, nonce: u128) -> Option<&Entry> {
        self.entries.iter().find(|entry| entry.nonce == nonce)
    }

    pub(super) fn get_mut(&mut self, nonce: u128) -> Option<&mut Entry> {
        self.entries.iter_mut().find(|entry| entry.nonce == nonce)
    }

    /// The entry of a run, which is added if it is missing. Then the oldest one that `is_active`
    /// does not accept may be forgotten.
    pub(super) fn entry(
        &mut self,
        id: RunId,
        run: &SignedRun,
        is_active: impl Fn(u128) -> bool,
    ) -> &mut Entry {
        let SignedRun {
            request, signer, ..
        } = run;
        self.cluster.get_or_insert(request.cluster);
        if self.get(request.nonce).is_none() {
            if self.entries.len() >= MAX_ENTRIES
                && let Some(index) = self
                    .entries
                    .iter()
                    .position(|entry| !is_active(entry.nonce))
                && let Some(oldest) = self.entries.remove(index)
            {
                let latest = self.forgotten.entry(oldest.signer).or_default();
                *latest = (latest.0.max(oldest.created), latest.1.max(oldest.expires));
            }
            self.entries.push_back(Entry {
                id,
                nonce: request.nonce,
                signer: *signer,
                created: request.created,
                expires: request.expires(),
                starts: 0,
                result: None,
            });
        }
        self.get_mut(request.nonce).expect("it exists or was added")
    }

    /// Whether a run without an entry may have had one.
    pub(super) fn may_be_forgotten(&self, run: &SignedRun) -> bool {
        self.forgotten
            .get(&run.signer)
            .is_some_and(|(created, expires)| {
                run.request.created <= *created && run.request.expires() <= *expires
            })
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn the_encoding_of_journals_is_as_released() {
        hivemind_types::testing::Format::new("journal", VERSION)
            .with::<Journal>("Journal")
            .with_bytes("empty", Journal::default().encode())
            .assert_unchanged();
    }
}
