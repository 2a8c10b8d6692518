//! The last use of each secret, as far as this node knows. It is for people, and decides no
//! request. `use_reports.rs` spreads it.

use std::collections::{BTreeMap, BTreeSet};
use std::io;
use std::path::{Path, PathBuf};

use hivemind_core::cluster_state::{CredentialTable, KnownCredential};
use hivemind_core::ids::{Digest256, NodeName};
use hivemind_core::time::Timestamp;
use hivemind_core::wire::credential_terms::MAX_FORMER_SECRETS;
use hivemind_runtime::NodeHandle;
use hivemind_services::cache_file;
use parking_lot::Mutex;
use serde::{Deserialize, Serialize};

/// The name of the file in the data directory. The number is the version of its format.
const FILE: &str = "credential-uses-1";
/// A reported use may be this far in the future, in milliseconds.
const CLOCK_TOLERANCE_MS: u64 = 60_000;

/// A request with a secret.
#[derive(Clone, Debug, Serialize, Deserialize)]
pub(crate) struct Use {
    pub(crate) time: Timestamp,
    /// The host that got it.
    pub(crate) host: NodeName,
}

/// The last uses by the first bytes of the secret's hash. The file and the reports have this as
/// JSON.
pub(crate) type Uses = BTreeMap<u64, Use>;

/// What has happened since some moment.
#[derive(Clone, Copy, Debug, Default, PartialEq, Eq, PartialOrd, Ord)]
pub(crate) enum News {
    #[default]
    None,
    LaterUse,
    FirstUse,
}

#[derive(Debug, Default)]
pub(crate) struct CredentialUses {
    state: Mutex<State>,
    /// The lock keeps two writers apart.
    file: Option<Mutex<PathBuf>>,
}

#[derive(Debug, Default)]
struct State {
    uses: Uses,
    news: News,
    is_unsaved: bool,
}

impl State {
    fn insert(&mut self, secret: u64, last: Use) {
        let is_first = self.uses.insert(secret, last).is_none();
        self.news = self.news.max(if is_first {
            News::FirstUse
        } else {
            News::LaterUse
        });
        self.is_unsaved = true;
    }
}

impl CredentialUses {
    /// Continues with the file in this data directory. A damaged one counts as empty: the voters
    /// have the uses too.
    pub(crate) fn open(folder: &Path) -> Self {
        let path = folder.join(FILE);
        let uses: Uses = cache_file::read_json(&path).unwrap_or_default();
        // The node may have stopped before its report.
        let news = if uses.is_empty() {
            News::None
        } else {
            News::LaterUse
        };
        CredentialUses {
            state: Mutex::new(State {
                uses,
                news,
                is_unsaved: false,
            }),
            file: Some(Mutex::new(path)),
        }
    }

    /// This node serves a client with a valid secret now.
    pub(crate) fn note(&self, hash: Digest256, node: &NodeHandle) {
        let Some(host) = node
            .view()
            .and_then(|view| Some(view.member(view.node)?.name.clone()))
        else {
            return;
        };
        self.state.lock().insert(
            hash.prefix(),
            Use {
                time: node.wall_time(),
                host,
            },
        );
    }

    pub(crate) fn of_secret(&self, hash: Digest256) -> Option<Use> {
        self.state.lock().uses.get(&hash.prefix()).cloned()
    }

    pub(crate) fn of_credential(&self, known: KnownCredential<'_>) -> Option<Use> {
        secrets(known)
            .filter_map(|hash| self.of_secret(hash))
            .max_by_key(|last| last.time)
    }

    pub(crate) fn all(&self) -> Uses {
        self.state.lock().uses.clone()
    }

    /// Adds what another node knows, and forgets the secrets that the cluster does not know. That
    /// limits the size.
    pub(crate) fn merge(&self, other: Uses, credentials: &CredentialTable, now: Timestamp) {
        let known: BTreeSet<u64> = credentials
            .iter()
            .flat_map(secrets)
            .map(|hash| hash.prefix())
            .collect();
        // A time from a clock that is far ahead would hide all later uses.
        let latest = Timestamp(now.0.saturating_add(CLOCK_TOLERANCE_MS));
        let mut state = self.state.lock();
        state.uses.retain(|secret, _| known.contains(secret));
        for (secret, last) in other {
            let is_later = state
                .uses
                .get(&secret)
                .is_none_or(|own| own.time < last.time || own.time > latest);
            if is_later && last.time <= latest && known.contains(&secret) {
                state.insert(secret, last);
            }
        }
    }

    /// What has happened since the last call.
    pub(crate) fn take_news(&self) -> News {
        std::mem::take(&mut self.state.lock().news)
    }

    pub(crate) fn is_unsaved(&self) -> bool {
        self.file.is_some() && self.state.lock().is_unsaved
    }

    /// Writes the file. It blocks.
    pub(crate) fn save(&self) -> io::Result<()> {
        let Some(file) = &self.file else {
            return Ok(());
        };
        let path = file.lock();
        self.state.lock().is_unsaved = false;
        let bytes = serde_json::to_vec(&self.all())?;
        hivemind_base::atomic_file::replace(&path, &bytes)
            .inspect_err(|_| self.state.lock().is_unsaved = true)
    }
}

/// The hashes of the current secret and of the last former ones, which include all that work.
fn secrets(known: KnownCredential<'_>) -> impl Iterator<Item = Digest256> {
    known
        .terms
        .former_secrets
        .iter()
        .rev()
        .take(MAX_FORMER_SECRETS)
        .map(|former| former.hash)
        .chain([known.credential.hash])
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn the_encoding_of_credential_uses_stays() {
        let text = r#"{"7":{"time":1000,"host":"web1"}}"#;
        assert_eq!(
            serde_json::to_string(&serde_json::from_str::<Uses>(text).unwrap()).unwrap(),
            text
        );
    }
}
