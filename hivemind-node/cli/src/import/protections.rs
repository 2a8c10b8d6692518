//! Protects the paths that Consul's ACLs close.

use std::collections::BTreeSet;

use hivemind_api::key_escape::unescape;
use hivemind_api::model::{GrantsSetting, StepBody};
use hivemind_client::internal::MAX_STEPS;
use hivemind_records::{ALL_KEYS, EXCEPTION, mark_of};

use super::cluster::{self, CREDENTIAL_ADVICE, Cluster, Entries, KEY_TABLE};
use super::consul::policy::{Access, any_with_prefix};
use super::consul::site::Site;
use super::key_paths::{exceptions, guard, paths_to_protect};
use super::ledger::{Decision, Ledger, Step, Version, short_hash};
use super::plan::{Kind, Plan, Verdict};

use crate::data::kv::is_in_path;
use crate::error::CliError;

pub(super) struct Protections {
    /// All protected paths after the import.
    pub(super) paths: BTreeSet<String>,
    new: Vec<(String, Decision)>,
    /// The exceptions of the closed table that begin or end.
    exceptions: Vec<(String, Decision)>,
    /// Why `--apply` would be refused.
    obstacle: Option<String>,
}

fn ledger_name(cluster: &Cluster, path: &str) -> String {
    format!(
        "protection/{}/{}",
        cluster.region,
        short_hash(&[path.as_bytes()])
    )
}

impl Protections {
    /// The import never ends a protection.
    pub(super) async fn plan(
        site: &Site,
        cluster: &Cluster,
        here: &Entries,
        ledger: &mut Ledger,
        plan: &mut Plan,
    ) -> Result<Self, CliError> {
        let tokens: Vec<_> = site
            .acl
            .tokens
            .iter()
            .filter_map(|token| token.rules.as_ref().ok())
            .map(|rules| &rules.keys)
            .collect();
        let anonymous = &site.acl.anonymous.keys;
        let keys = site.keys.keys().map(String::as_str).collect();
        let wanted = paths_to_protect(anonymous, &tokens, &keys);
        let mut protections = Protections {
            paths: here.protected.clone(),
            new: Vec::new(),
            exceptions: Vec::new(),
            obstacle: None,
        };
        for path in &wanted {
            let present = Version::of_mark(here.protected.contains(path));
            let decision =
                ledger.decide(ledger_name(cluster, path), Version::of_mark(true), present);
            let subject = if path == ALL_KEYS {
                "all keys"
            } else {
                path.as_str()
            };
            match decision.step {
                Step::Create => {
                    let closed = own_keys_in(path, site, here);
                    plan.add_moved(
                        Kind::Protection,
                        subject,
                        "to protect before its keys are copied".to_owned(),
                        closed.as_slice(),
                    );
                    protections.paths.insert(path.clone());
                    protections.new.push((path.clone(), decision));
                }
                Step::Equal => plan.add(Kind::Protection, subject, Verdict::Same, "protected"),
                _ => plan.add(
                    Kind::Protection,
                    subject,
                    Verdict::Differs,
                    "its protection was ended here, so all hosts can read its keys",
                ),
            }
        }
        protections.plan_exceptions(
            &exceptions(anonymous, &wanted, &keys),
            cluster,
            ledger,
            plan,
        );
        let is_open_later = |prefix: &&str| {
            anonymous.access(&any_with_prefix(prefix)) == Access::Deny
                && guard(&wanted, &any_with_prefix(prefix)).is_none()
        };
        let prefixes: BTreeSet<&str> = anonymous.all_prefixes().collect();
        for prefix in prefixes.into_iter().filter(is_open_later) {
            let detail = "outside the protected paths, all hosts can read them; protect a new folder first, with `hivemind kv protect PATH`";
            let subject = if prefix.is_empty() {
                "later keys".to_owned()
            } else {
                format!("later keys that start with {prefix:?}")
            };
            plan.add(Kind::Protection, subject, Verdict::Differs, detail);
        }
        if !wanted.is_empty() {
            protections.obstacle = obstacle(cluster).await?;
        }
        if let Some(obstacle) = &protections.obstacle {
            plan.add(Kind::Protection, "all paths", Verdict::CannotMove, obstacle);
        }
        Ok(protections)
    }

    fn plan_exceptions(
        &mut self,
        wanted: &BTreeSet<String>,
        cluster: &Cluster,
        ledger: &mut Ledger,
        plan: &mut Plan,
    ) {
        for marked in wanted | &self.paths {
            let Some(path) = marked.strip_prefix(EXCEPTION) else {
                continue;
            };
            let version_in = |paths: &BTreeSet<String>| Version::of_mark(paths.contains(&marked));
            let decision = ledger.decide(
                ledger_name(cluster, &marked),
                version_in(wanted),
                version_in(&self.paths),
            );
            let (verdict, detail) = match decision.step {
                Step::Create | Step::Equal => {
                    self.paths.insert(marked.clone());
                    (Verdict::Same, "open to hosts, because it needs no token")
                }
                Step::Delete => {
                    self.paths.remove(&marked);
                    (Verdict::Same, "to close, because its rule has changed")
                }
                _ => (
                    Verdict::Differs,
                    "an exception for it was added or ended here, and that stays",
                ),
            };
            plan.add(Kind::Protection, path, verdict, detail);
            if decision.step.writes() {
                self.exceptions.push((marked, decision));
            }
        }
    }

    /// Fails if keys that Consul closes could not be copied safely.
    pub(super) fn check(&self) -> Result<(), CliError> {
        match &self.obstacle {
            Some(obstacle) => Err(CliError::Refused(format!(
                "{obstacle}; nothing was changed"
            ))),
            None => Ok(()),
        }
    }

    pub(super) async fn apply(
        &self,
        cluster: &Cluster,
        ledger: &mut Ledger,
    ) -> Result<(), CliError> {
        if !self.paths.is_empty() {
            ledger.protect(&cluster.client).await?;
        }
        // These need no announcement: the next import confirms a mark that it finds.
        for batch in self.new.chunks(MAX_STEPS) {
            let steps = batch
                .iter()
                .map(|(path, _)| cluster::set_step(mark_of(path), &[], 0, None))
                .collect();
            cluster::transact(&cluster.key_client, KEY_TABLE, steps).await?;
            for (_, decision) in batch {
                ledger.confirm(decision);
            }
        }
        // These follow the protected paths within them.
        for (path, decision) in &self.exceptions {
            let step = match decision.step {
                Step::Delete => StepBody {
                    action: "delete".to_owned(),
                    key: mark_of(path),
                    ..StepBody::default()
                },
                _ => cluster::set_step(mark_of(path), &[], 0, None),
            };
            cluster::transact(&cluster.key_client, KEY_TABLE, vec![step]).await?;
            ledger.confirm(decision);
        }
        ledger.save(&cluster.client).await
    }
}

/// A warning if a new protection also closes keys that are not from Consul.
fn own_keys_in(path: &str, site: &Site, here: &Entries) -> Option<String> {
    let is_open = |key: &str| guard(&here.protected, key).is_none();
    let key = here.by_key.keys().find(|key| {
        is_in_path(key, path) && is_open(key) && !site.keys.contains_key(&unescape(key))
    })?;
    Some(format!(
        "That also closes keys that only hivemind has, such as {key:?}; give their programs a grant on their paths"
    ))
}

async fn obstacle(cluster: &Cluster) -> Result<Option<String>, CliError> {
    let grants: GrantsSetting = cluster.client.get("/api/v1/grants").await?;
    if !grants.enabled {
        return Ok(Some(
            "grants are off, so no protection would hold; first run `hivemind grants on`"
                .to_owned(),
        ));
    }
    Ok((!cluster.client.has_credential())
        .then(|| format!("a host cannot write protected keys; {CREDENTIAL_ADVICE}")))
}
