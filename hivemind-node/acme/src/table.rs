//! The keys of the table, and a node's cache of it.

use std::collections::BTreeSet;
use std::sync::Arc;

use data_encoding::HEXLOWER;
use hivemind_client::{Record, Revision};
use hivemind_sections::internal::CertificateDemand;
use imbl::OrdMap;
use ring::digest::{SHA256, digest};
use serde::de::DeserializeOwned;

use crate::records::{AccountRecord, Failure, NameRecord, Settings};

pub(crate) const SETTINGS_KEY: &str = "settings";
/// It has a TTL, and exists while a proxy works.
pub(crate) const LOCK_KEY: &str = "lock";
const ACCOUNTS: &str = "accounts";
const NAMES: &str = "names";
const PROXIES: &str = "proxies";

/// Each CA has an account of its own, so a return to a former CA creates none.
pub(crate) fn account_key(directory: &str) -> String {
    let hash = digest(&SHA256, directory.as_bytes());
    format!("{ACCOUNTS}/{}", HEXLOWER.encode(hash.as_ref()))
}

pub(crate) fn name_key(name: &str) -> String {
    format!("{NAMES}/{name}")
}

pub(crate) fn proxy_key(proxy: &str) -> String {
    format!("{PROXIES}/{proxy}")
}

/// The value of a key. A missing key has the default value, and the revision 0.
#[derive(Clone, Debug, Default)]
pub(crate) struct Stored<T> {
    pub(crate) value: T,
    pub(crate) revision: Revision,
}

impl<T: Default + DeserializeOwned> Stored<T> {
    /// A value that a salvage has given up counts as the default, so that it can be replaced.
    pub(crate) fn of(record: &Record) -> Self {
        if record.is_deletion {
            return Stored::default();
        }
        Stored {
            value: serde_json::from_slice(&record.body).unwrap_or_default(),
            revision: record.revision,
        }
    }
}

/// All values. Cheap to clone.
#[derive(Clone, Debug, Default)]
pub(crate) struct Table {
    pub(crate) settings: Arc<Stored<Settings>>,
    /// By their keys.
    accounts: OrdMap<String, Stored<AccountRecord>>,
    /// By server name.
    pub(crate) names: OrdMap<String, Stored<NameRecord>>,
    /// By the name of the proxy.
    pub(crate) demands: OrdMap<String, Arc<CertificateDemand>>,
    /// The revision of the lock, while a proxy has it.
    pub(crate) lock: Option<Revision>,
}

impl Table {
    pub(crate) fn of(records: &[Arc<Record>]) -> Self {
        let mut table = Table::default();
        table.apply(records);
        table
    }

    pub(crate) fn apply(&mut self, records: &[Arc<Record>]) {
        for record in records {
            let key = record.subject.as_str();
            match key.split_once('/').unwrap_or((key, "")) {
                (SETTINGS_KEY, _) => self.settings = Arc::new(Stored::of(record)),
                (LOCK_KEY, _) => self.lock = (!record.is_deletion).then_some(record.revision),
                (ACCOUNTS, _) => set(&mut self.accounts, key, record, Stored::of(record)),
                (NAMES, name) => set(&mut self.names, name, record, Stored::of(record)),
                (PROXIES, proxy) => {
                    let demand = Arc::new(Stored::of(record).value);
                    set(&mut self.demands, proxy, record, demand);
                }
                // A later version may have further keys.
                _ => {}
            }
        }
    }

    pub(crate) fn settings(&self) -> &Settings {
        &self.settings.value
    }

    /// The account at the CA of the settings.
    pub(crate) fn account(&self) -> Stored<AccountRecord> {
        let key = account_key(&self.settings().directory);
        self.accounts.get(&key).cloned().unwrap_or_default()
    }

    /// The server names that these proxies ask for.
    pub(crate) fn demanded_names(&self, counts: impl Fn(&str) -> bool) -> BTreeSet<&String> {
        let demands = self.demands.iter().filter(|(proxy, _)| counts(proxy));
        demands.flat_map(|(_, demand)| &demand.names).collect()
    }
}

fn set<T: Clone>(map: &mut OrdMap<String, T>, key: &str, record: &Record, value: T) {
    if record.is_deletion {
        map.remove(key);
    } else {
        map.insert(key.to_owned(), value);
    }
}

/// What keeps a name from its next certificate: its own failure, or the account's.
pub(crate) fn failure_of<'a>(
    record: &'a NameRecord,
    account: &'a AccountRecord,
    directory: &str,
    now: u64,
) -> Option<&'a Failure> {
    // For example, the operator has returned to the CA of the current certificate.
    if record.renewal_at(directory) > now {
        return None;
    }
    let failures = record.failure.iter().chain(&account.failure);
    failures.max_by_key(|failure| failure.next_attempt)
}
