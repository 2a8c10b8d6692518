//! Copies the keys with their flags.

use std::collections::{BTreeMap, BTreeSet};

use hivemind_api::key_escape::{escape, unescape};
use hivemind_api::model::{KeyEntry, StepBody};
use hivemind_client::internal::{MAX_STEPS, PROTECTED};
use hivemind_core::printable::Printable;
use hivemind_core::regions::{MAX_BODY_BYTES, Subject};

use super::cluster::{self, Cluster, Entries, KEY_TABLE};
use super::consul::connection::Consul;
use super::consul::policy::{Access, NameRules, Rules};
use super::consul::site::{Key, Session, read_keys, read_sessions};
use super::datacenter::Datacenters;
use super::key_paths::can_close;
use super::ledger::{Decision, Ledger, Step, Version, Winner, short_hash};
use super::plan::{Kind, Plan, Verdict};
use crate::connection::client::ApiClient;
use crate::data::kv::content_of;
use crate::error::CliError;
use crate::terminal::printer::counted;

/// A request with several keys has at most this size.
const BATCH_BYTES: usize = 256 << 10;

const ENDS_WITH_SESSION: &str = "it ends with its session, and a copy would stay for ever; its program writes it again after the switch";

/// The keys of a datacenter, with what decides whether they can move.
pub(super) struct Source<'a> {
    pub(super) keys: &'a BTreeMap<String, Key>,
    pub(super) sessions: &'a [Session],
    pub(super) anonymous: &'a NameRules,
}

/// What the switch needs to know about the keys of a datacenter.
pub(super) struct KeyState {
    /// The keys that sessions hold in Consul.
    pub(super) held: Vec<String>,
    pub(super) differences: Vec<Difference>,
    /// The keys that cannot move.
    pub(super) left_out: Vec<String>,
    pub(super) in_consul: BTreeMap<String, Key>,
    /// With unsaved notes for the keys that are equal.
    pub(super) ledger: Ledger,
}

/// A key that can move, and is not equal in both systems.
pub(super) struct Difference {
    /// As in Consul.
    pub(super) name: String,
    pub(super) here: Option<KeyEntry>,
    pub(super) step: Step,
}

#[derive(Default)]
pub(super) struct Keys<'a> {
    all: Vec<Compared<'a>>,
    /// The keys that cannot move, with what to do.
    left_out: Vec<(&'a str, String)>,
    /// The keys that end with their sessions.
    ending: Vec<&'a str>,
    /// The revision of the table when it was read.
    revision: u64,
}

/// A key that at least one system has.
struct Compared<'a> {
    stored: String,
    in_consul: Option<&'a Key>,
    /// 0 if it does not exist here.
    revision: u64,
    /// Whether Consul has or had this key, or has its first directory.
    is_of_consul: bool,
    /// Whether the import undoes a change that was made here.
    is_overruled: bool,
    decision: Decision,
}

fn version(flags: u64, is_held: bool, value: &[u8]) -> Version {
    Version::of(&[&flags.to_be_bytes(), &[u8::from(is_held)], value])
}

/// A key that a session holds here is in use, and counts as changed.
fn version_here(entry: &KeyEntry) -> Result<Version, CliError> {
    Ok(version(
        entry.attributes.flags,
        entry.attributes.session.is_some(),
        &content_of(&entry.record)?,
    ))
}

/// Why a key cannot move, and what to do.
fn obstacle(name: &str, key: &Key, anonymous: &NameRules) -> Option<String> {
    let stored = escape(name);
    if let Err(error) = Subject::key(&stored) {
        return Some(format!("{error}; rename it in Consul"));
    }
    let reason = if unescape(&stored) != name
        || name.contains(char::REPLACEMENT_CHARACTER)
        || name.starts_with(PROTECTED)
    {
        "its name is not UTF-8, or has a meaning in hivemind; rename it in Consul"
    } else if key.value.len() > MAX_BODY_BYTES {
        "its value is larger than 512 KiB; store it elsewhere"
    } else if anonymous.access(name) == Access::Deny && !can_close(anonymous, name) {
        "Consul closes it, but only a folder of at most 64 ASCII characters without spaces can be protected; rename its first folder"
    } else {
        return None;
    };
    Some(reason.to_owned())
}

pub(super) async fn state(
    consul: &Consul,
    client: &ApiClient,
    key_client: &ApiClient,
    datacenter: &str,
    region: &str,
) -> Result<KeyState, CliError> {
    let in_consul = read_keys(consul).await?;
    let sessions = read_sessions(consul).await?;
    let imported = Datacenters::read(client).await?;
    let open = Rules::with_default(Access::Write);
    let anonymous = &imported
        .get(datacenter)
        .map_or(&open, |imported| &imported.anonymous)
        .keys;
    let mut ledger = Ledger::of_cluster(client, datacenter).await?;
    let mut here = cluster::read_entries(key_client, KEY_TABLE, "").await?;
    let source = Source {
        keys: &in_consul,
        sessions: &sessions,
        anonymous,
    };
    let keys = Keys::compare(
        &source,
        key_client,
        region,
        &here,
        Winner::Hivemind,
        &mut ledger,
    )
    .await?;
    let mut differences = Vec::new();
    for key in keys
        .all
        .iter()
        .filter(|key| key.decision.step != Step::Equal)
    {
        differences.push(Difference {
            name: unescape(&key.stored),
            here: here.by_key.remove(&key.stored),
            step: key.decision.step,
        });
    }
    let held = in_consul
        .iter()
        .filter(|(_, key)| key.session.is_some())
        .map(|(name, _)| name.clone())
        .collect();
    let left_out = keys
        .left_out
        .iter()
        .map(|(name, _)| (*name).to_owned())
        .collect();
    Ok(KeyState {
        held,
        differences,
        left_out,
        in_consul,
        ledger,
    })
}

impl<'a> Keys<'a> {
    pub(super) async fn compare(
        source: &Source<'a>,
        key_client: &ApiClient,
        region: &str,
        here: &Entries,
        winner: Winner,
        ledger: &mut Ledger,
    ) -> Result<Self, CliError> {
        let deleting = source
            .sessions
            .iter()
            .filter(|session| session.behavior == "delete");
        let deleting: BTreeSet<&str> = deleting.map(|session| session.id.as_str()).collect();
        let mut keys = Keys {
            revision: here.revision,
            ..Keys::default()
        };
        let mut wanted: BTreeMap<String, Option<&Key>> = here
            .by_key
            .keys()
            .map(|stored| (stored.clone(), None))
            .collect();
        for (name, key) in source.keys {
            let stored = escape(name);
            if key
                .session
                .as_deref()
                .is_some_and(|session| deleting.contains(session))
            {
                keys.ending.push(name);
            } else if let Some(obstacle) = obstacle(name, key, source.anonymous) {
                keys.left_out.push((name, obstacle));
            } else {
                wanted.insert(stored, Some(key));
                continue;
            }
            // An earlier copy stays.
            if wanted.get(&stored).is_some_and(Option::is_none) {
                wanted.remove(&stored);
            }
        }
        let folders: BTreeSet<String> = wanted
            .iter()
            .filter(|(_, key)| key.is_some())
            .map(|(stored, _)| first_folder(stored))
            .collect();
        for (stored, in_consul) in wanted {
            let name = format!("key/{region}/{}", short_hash(&[stored.as_bytes()]));
            let entry = here.by_key.get(&stored);
            if entry.is_none() {
                ledger
                    .settle_by_history(&name, key_client, KEY_TABLE, &stored)
                    .await?;
            }
            let wanted = in_consul
                .map(|key| version(key.flags, false, &key.value))
                .unwrap_or_default();
            let mut decision = ledger.decide(
                name,
                wanted,
                entry.map(version_here).transpose()?.unwrap_or_default(),
            );
            // A Consul without any key has more likely lost its data than deleted each one.
            if source.keys.is_empty() {
                decision.step = Step::Ignore;
            }
            // In a directory of Consul, a new key is from a test. An application such as Vault must
            // not find it among its older keys.
            let is_of_consul = decision.step != Step::Ignore
                || (stored.contains('/') && folders.contains(&first_folder(&stored)));
            let is_held = entry.is_some_and(|entry| entry.attributes.session.is_some());
            let first_step = decision.step;
            if winner == Winner::Consul && is_of_consul && !is_held {
                ledger.overrule(&mut decision);
            }
            let revision = entry.map_or(0, |entry| entry.record.revision);
            keys.all.push(Compared {
                stored,
                in_consul,
                revision,
                is_of_consul,
                is_overruled: decision.step != first_step,
                decision,
            });
        }
        Ok(keys)
    }

    /// One line for the ordinary keys of each first directory, and one for each other key.
    pub(super) fn plan(&self, plan: &mut Plan) {
        let mut folders: BTreeMap<String, BTreeMap<&str, u64>> = BTreeMap::new();
        for key in &self.all {
            let action = match key.decision.step {
                _ if key.is_overruled => {
                    let action = if key.in_consul.is_some() {
                        "to replace by the value of Consul"
                    } else {
                        "to delete, because Consul lacks it"
                    };
                    plan.add(
                        Kind::Key,
                        unescape(&key.stored),
                        Verdict::Same,
                        format!("it was changed here; {action}"),
                    );
                    continue;
                }
                Step::Equal => "equal",
                Step::Create => "to copy",
                Step::Replace => "to update",
                Step::Delete => {
                    plan.add(
                        Kind::Key,
                        unescape(&key.stored),
                        Verdict::Same,
                        "to delete, because Consul no longer has it",
                    );
                    continue;
                }
                Step::Keep(reason) => {
                    key.add_difference(
                        &format!(
                            "{reason}; --prefer-consul undoes that, unless a session holds it"
                        ),
                        plan,
                    );
                    continue;
                }
                Step::Ignore if key.is_of_consul => {
                    key.add_difference(
                        "only hivemind has it; --prefer-consul deletes it, unless a session holds it",
                        plan,
                    );
                    continue;
                }
                Step::Ignore => continue,
            };
            *folders
                .entry(first_folder(&key.stored))
                .or_default()
                .entry(action)
                .or_default() += 1;
            if key.in_consul.is_some_and(|key| key.session.is_some()) {
                let detail = "a session holds it in Consul, and its copy is free; stop its program before the switch";
                plan.remark(Kind::Key, unescape(&key.stored), Verdict::Differs, detail);
            }
        }
        for (folder, counts) in folders {
            let counts: Vec<String> = counts
                .into_iter()
                .map(|(action, count)| format!("{} {action}", counted(count, "key")))
                .collect();
            plan.add(Kind::Key, folder, Verdict::Same, counts.join(", "));
        }
        self.add_left_out(plan);
    }

    /// The lines of `--verify`. A key that only hivemind has counts if Consul has its first
    /// directory.
    pub(super) fn verify(&self, plan: &mut Plan) {
        let mut equal: BTreeMap<String, u64> = BTreeMap::new();
        for key in self.all.iter().filter(|key| key.is_of_consul) {
            let folder = first_folder(&key.stored);
            let detail = match key.decision.step {
                Step::Equal => {
                    *equal.entry(folder).or_default() += 1;
                    continue;
                }
                _ if key.in_consul.is_none() => "only hivemind has it",
                _ if key.revision == 0 => "only Consul has it",
                _ => "its value or its flags differ, or a session holds it here",
            };
            key.add_difference(detail, plan);
        }
        for (folder, count) in equal {
            plan.add(Kind::Key, folder, Verdict::Same, counted(count, "key"));
        }
        self.add_left_out(plan);
    }

    fn add_left_out(&self, plan: &mut Plan) {
        for (name, obstacle) in &self.left_out {
            plan.add(Kind::Key, *name, Verdict::CannotMove, obstacle);
        }
        for name in &self.ending {
            plan.remark(Kind::Key, *name, Verdict::CannotMove, ENDS_WITH_SESSION);
        }
    }

    /// Each write fails if its key has changed here since it was read.
    pub(super) async fn apply(
        &self,
        cluster: &Cluster,
        ledger: &mut Ledger,
    ) -> Result<(), CliError> {
        let mut waiting = self
            .all
            .iter()
            .filter(|key| key.decision.step.writes())
            .peekable();
        while let Some(first) = waiting.next() {
            let mut bytes = first.bytes();
            let mut batch = vec![first];
            while let Some(key) =
                waiting.next_if(|key| batch.len() < MAX_STEPS && bytes + key.bytes() <= BATCH_BYTES)
            {
                bytes += key.bytes();
                batch.push(key);
            }
            for key in &batch {
                ledger.announce(&key.decision, self.revision);
            }
            ledger.save(&cluster.client).await?;
            if let Err(error) = cluster::transact(
                &cluster.key_client,
                KEY_TABLE,
                batch.iter().map(|key| key.step()).collect(),
            )
            .await
            {
                return Err(conflict(cluster, &batch, &error).await.unwrap_or(error));
            }
            for key in &batch {
                ledger.confirm(&key.decision);
            }
        }
        ledger.save(&cluster.client).await
    }
}

/// The error for a refused batch, if one of its keys has changed here since it was read.
async fn conflict(
    cluster: &Cluster,
    batch: &[&Compared<'_>],
    error: &CliError,
) -> Option<CliError> {
    let CliError::Refused(_) = error else {
        return None;
    };
    let here = cluster::read_entries(&cluster.key_client, KEY_TABLE, "")
        .await
        .ok()?;
    let changed = batch.iter().find(|key| {
        here.by_key
            .get(&key.stored)
            .map_or(0, |entry| entry.record.revision)
            != key.revision
    })?;
    Some(CliError::Refused(format!(
        "a program or the import on another host has just changed the key {}; run only one import at a time",
        Printable(unescape(&changed.stored))
    )))
}

impl Compared<'_> {
    /// A later change in Consul needs a new decision. The id has no hash of the value, from which a
    /// reader could guess it.
    fn add_difference(&self, detail: &str, plan: &mut Plan) {
        let cause = format!(
            "key {} {:?}",
            self.stored,
            self.in_consul.map(|key| key.modify_index)
        );
        plan.add_about(
            &cause,
            Kind::Key,
            unescape(&self.stored),
            Verdict::Differs,
            detail,
        );
    }

    fn bytes(&self) -> usize {
        self.stored.len() + self.in_consul.map_or(0, |key| key.value.len())
    }

    fn step(&self) -> StepBody {
        let revision = Some(self.revision);
        match self.in_consul {
            Some(key) => cluster::set_step(self.stored.clone(), &key.value, key.flags, revision),
            None => StepBody {
                action: "delete".to_owned(),
                key: self.stored.clone(),
                revision,
                ..StepBody::default()
            },
        }
    }
}

fn first_folder(stored: &str) -> String {
    stored.split_once('/').map_or_else(
        || "outside of folders".to_owned(),
        |(folder, _)| format!("{}/", unescape(folder)),
    )
}
