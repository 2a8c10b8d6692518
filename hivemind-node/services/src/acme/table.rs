//! The keys of the table, and a node's cache of it.

use std::collections::BTreeSet;
use std::sync::Arc;

use data_encoding::HEXLOWER;
use hivemind_client::{Record, Revision};
use hivemind_sections::PrivateKey;
use imbl::OrdMap;
use ring::digest::{SHA256, digest};
use serde::de::DeserializeOwned;

use crate::acme::records::{AccountRecord, Failure, NameRecord, ProxyRecord};
use crate::acme::settings::Settings;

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
    pub(crate) proxies: OrdMap<String, Arc<ProxyRecord>>,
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
                    let value = Arc::new(Stored::of(record).value);
                    set(&mut self.proxies, proxy, record, value);
                }
                // A later version may have further keys.
                _ => {}
            }
        }
    }

    pub(crate) fn settings(&self) -> &Settings {
        &self.settings.value
    }

    /// The account at the CA with this directory.
    pub(crate) fn account(&self, directory: &str) -> Stored<AccountRecord> {
        let account = self.accounts.get(&account_key(directory));
        account.cloned().unwrap_or_default()
    }

    /// Notes a write of this node before the watcher does.
    pub(crate) fn set_account(&mut self, directory: &str, record: Stored<AccountRecord>) {
        self.accounts.insert(account_key(directory), record);
    }

    /// The key that all accounts should have.
    pub(crate) fn shared_key(&self) -> Option<&PrivateKey> {
        let main = account_key(&self.settings().main.directory);
        self.accounts.get(&main)?.value.key.as_ref()
    }

    /// The thumbprint of that key, once a CA has an account with it.
    pub(crate) fn thumbprint(&self) -> Option<&String> {
        let key = self.shared_key();
        let accounts = self.accounts.values().map(|account| &account.value);
        accounts
            .filter(|account| account.key.as_ref() == key)
            .find_map(|account| account.thumbprint.as_ref())
    }

    /// Why a former account is still active.
    pub(crate) fn deactivation_failure(&self) -> Option<&Failure> {
        let cas = self.settings().cas();
        cas.filter_map(|ca| self.accounts.get(&account_key(&ca.directory)))
            .flat_map(|account| &account.value.still_active)
            .find_map(|former| former.failure.as_ref())
    }

    /// What keeps a name from its next certificate: its own failure, or that of its CA's account.
    pub(crate) fn failure_of<'a>(
        &'a self,
        name: &str,
        record: &'a NameRecord,
        now: u64,
    ) -> Option<&'a Failure> {
        let directory = self.settings().directory_for(name, record);
        // For example, the operator has returned to the CA of the current certificate.
        if record.renewal_at(directory) > now {
            return None;
        }
        let account = self.accounts.get(&account_key(directory));
        let of_account = account.and_then(|account| account.value.failure.as_ref());
        let failures = record.failure.iter().chain(of_account);
        failures.max_by_key(|failure| failure.next_attempt)
    }

    /// The server names that these proxies ask for.
    pub(crate) fn demanded_names(&self, counts: impl Fn(&str) -> bool) -> BTreeSet<&String> {
        let proxies = self.proxies.iter().filter(|(proxy, _)| counts(proxy));
        proxies.flat_map(|(_, one)| &one.demand.names).collect()
    }
}

fn set<T: Clone>(map: &mut OrdMap<String, T>, key: &str, record: &Record, value: T) {
    if record.is_deletion {
        map.remove(key);
    } else {
        map.insert(key.to_owned(), value);
    }
}
