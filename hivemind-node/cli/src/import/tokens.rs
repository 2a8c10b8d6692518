//! Turns tokens into credentials with the same secrets.

use std::collections::{BTreeMap, BTreeSet};

use hivemind_api::model::{AdoptedSecret, Credential, CredentialDetails, CredentialOptions, Event, EventPage, Right, RightsChange};
use hivemind_core::time::Timestamp;
use hivemind_core::wire::access::{Label, MAX_CREDENTIALS};
use hivemind_core::wire::credential_terms::MAX_LIFETIME;
use hivemind_core::wire::grants::{Grant, Grants};
use hivemind_sections::catalog::names;
use serde::de::IgnoredAny;
use serde_json::json;

use super::cluster::{Cluster, KEY_TABLE};
use super::consul::acl::Token;
use super::consul::policy::{Access, Rules, any_with_prefix};
use super::consul::site::Site;
use super::key_paths::KeyGrants;
use super::ledger::{Decision, Ledger, Step, Version};
use super::plan::{Kind, Plan, Verdict};
use crate::connection::client::ApiClient;
use crate::error::CliError;
use crate::system_clock::{format_time, wall_time};

const PATH: &str = "/api/v1/credentials";
const LEDGER_FOLDER: &str = "token/";
/// Each member has the hashes of all secrets, and could find a shorter one by trying.
const MIN_SAFE_SECRET: usize = 20;

/// What a credential may do.
#[derive(Default)]
pub(super) struct Rights {
    right: Option<Right>,
    pub(super) grants: Vec<String>,
    /// What the token may do besides with records, each as a sentence.
    pub(super) losses: Vec<String>,
    /// The same for the services of hosts.
    service_losses: Vec<String>,
}

/// What decides the grants of each token.
pub(super) struct Scope<'a> {
    region: &'a str,
    protected: &'a BTreeSet<String>,
    keys: BTreeSet<&'a str>,
    services: BTreeSet<&'a str>,
    /// The names of the nodes without an agent.
    outside_nodes: Vec<&'a str>,
}

impl<'a> Scope<'a> {
    pub(super) fn new(site: &'a Site, cluster: &'a Cluster, protected: &'a BTreeSet<String>) -> Self {
        let keys = site.keys.keys().map(String::as_str).collect();
        let services = site.instances().map(|(_, instance)| instance.name.as_str()).collect();
        let outside_nodes = site.nodes.iter().filter(|node| !node.has_agent()).map(|node| node.name.as_str()).collect();
        Scope { region: &cluster.region, protected, keys, services, outside_nodes }
    }

    /// The widest rights that are within the rules.
    pub(super) fn rights(&self, rules: &Rules) -> Rights {
        if rules.is_management() {
            return Rights { right: Some(Right::Admin), grants: Grants::everything().names(), ..Rights::default() };
        }
        let mut rights = Rights::default();
        if rules.services.lowest().min(rules.nodes.lowest()) >= Access::Read {
            rights.right = Some(Right::Read);
        } else if rules.services.highest().min(rules.nodes.highest()) >= Access::Read {
            let loss = "It reads services only where requests without a token do, because the right read would include all services";
            rights.service_losses.push(loss.to_owned());
        }
        let keys = KeyGrants::new(&rules.keys, self.protected, &self.keys);
        for (path, access) in &keys.by_path {
            let separator = if path.is_empty() { "" } else { "/" };
            rights.grants.push(format!("{} {}/{KEY_TABLE}{separator}{path}", access.name(), self.region));
        }
        rights.losses.extend(keys.losses());
        // These come last, because a prefix can give so many that the limit cuts them off.
        self.add_registrations(rules, &mut rights);
        if rights.grants.len() > Grants::MAX {
            let lacking = rights.grants.split_off(Grants::MAX);
            rights.losses.push(format!(
                "It lacks `{}` and {} more to register, because a credential has at most {} grants; give its program a second credential",
                lacking[0],
                lacking.len() - 1,
                Grants::MAX
            ));
        }
        if self.outside_nodes.iter().any(|node| rules.nodes.access(node) == Access::Write) {
            rights.losses.push("To register an outside service, it needs the grant `write global/registry/srv/NAME`".to_owned());
        }
        if !rules.others.is_empty() {
            rights.losses.push(format!("Its rules for {} have no equivalent", Vec::from_iter(rules.others.clone()).join(", ")));
        }
        rights
    }

    fn add_registrations(&self, rules: &Rules, rights: &mut Rights) {
        let services = &rules.services;
        if services.lowest().min(rules.nodes.lowest()) == Access::Write {
            rights.grants.push("register *".to_owned());
            return;
        }
        let known: BTreeSet<&str> = self.services.iter().copied().chain(services.exact.keys().map(String::as_str)).collect();
        let (allowed, closed): (Vec<&str>, Vec<&str>) = known.into_iter().partition(|name| services.access(name) == Access::Write);
        // A grant is about all names with the same label.
        let closed: BTreeSet<String> = closed.into_iter().map(names::label).collect();
        let mut grants = BTreeSet::new();
        for name in allowed {
            let as_written = format!("register {}", name.to_lowercase());
            if closed.contains(&names::label(name)) {
                rights
                    .service_losses
                    .push(format!("It cannot register {name}, because that would include another service with a similar name"));
            } else if name != "*" && as_written.parse::<Grant>().is_ok() {
                grants.insert(as_written);
            } else {
                grants.insert(format!("register {}", names::label(name)));
            }
        }
        rights.grants.extend(grants);
        if services.prefixes.keys().map(String::as_str).chain([""]).any(|prefix| services.access(&any_with_prefix(prefix)) == Access::Write)
        {
            let loss = "It registers only the services that exist now; `register *` allows all, and also the maintenance of hosts";
            rights.service_losses.push(loss.to_owned());
        }
        if rules.nodes.highest() == Access::Write {
            rights
                .service_losses
                .push("It cannot change the checks or the maintenance of a whole host, which needs `register *`".to_owned());
        }
    }
}

impl Rights {
    fn text(&self) -> String {
        let right = self.right.map(|right| if right == Right::Admin { "the right admin" } else { "the right read" });
        let all: Vec<&str> = right.into_iter().chain(self.grants.iter().map(String::as_str)).collect();
        if all.is_empty() { "no rights".to_owned() } else { all.join(", ") }
    }
}

fn version(right: Option<Right>, grants: &[String]) -> Version {
    Version::of(&[json!([right, BTreeSet::from_iter(grants)]).to_string().as_bytes()])
}

/// A label cannot change, so the accessor at its end finds the credential again.
pub(super) fn label(token: &Token) -> String {
    let room = Label::MAX_LEN.saturating_sub(token.accessor.len() + 1);
    let description: String = token.description.replace(char::is_control, " ").chars().take(room).collect();
    format!("{} {}", description.trim(), token.accessor).trim().to_owned()
}

fn accessor_in(label: &str) -> &str {
    label.rsplit(' ').next().unwrap_or(label)
}

enum Write {
    /// With the end of its lifetime.
    Create(CredentialOptions, Option<Timestamp>),
    /// With the id of the credential.
    Change(String, RightsChange),
    Revoke(String),
}

#[derive(Default)]
pub(super) struct Tokens {
    writes: Vec<(Write, Decision)>,
}

impl Tokens {
    pub(super) async fn plan(
        site: &Site,
        scope: &Scope<'_>,
        client: &ApiClient,
        ledger: &mut Ledger,
        plan: &mut Plan,
    ) -> Result<Self, CliError> {
        let mut tokens = Tokens::default();
        if !site.acl.is_enabled {
            return Ok(tokens);
        }
        let listed: CredentialDetails = client.get(&format!("{PATH}?consistency=linearizable")).await?;
        let mut room = MAX_CREDENTIALS.saturating_sub(listed.credentials.iter().filter(|detail| !detail.expired).count());
        let mut here: BTreeMap<&str, &Credential> =
            listed.credentials.iter().map(|detail| (accessor_in(&detail.credential.label), &detail.credential)).collect();
        settle_by_events(client, ledger, &here).await?;
        for token in &site.acl.tokens {
            let present = here.remove(token.accessor.as_str());
            let adoption = if present.is_none() && room == 0 {
                Err(format!("a cluster has at most {MAX_CREDENTIALS} credentials; delete the tokens that you do not need"))
            } else {
                adoption(token, scope)
            };
            match adoption {
                Ok((secret, rights)) => room -= usize::from(tokens.plan_token(token, secret, &rights, present, ledger, plan)),
                Err(obstacle) => {
                    plan.add(Kind::Token, label(token), Verdict::CannotMove, obstacle);
                    here.extend(present.map(|credential| (token.accessor.as_str(), credential)));
                }
            }
        }
        for (accessor, credential) in here {
            let present = version(credential.right, &credential.grants);
            let decision = ledger.decide(format!("{LEDGER_FOLDER}{accessor}"), Version::default(), present);
            match decision.step {
                Step::Delete => {
                    plan.add(Kind::Token, &credential.label, Verdict::Same, "to revoke, because its token is gone or cannot move any more");
                    tokens.writes.push((Write::Revoke(credential.id.clone()), decision));
                }
                Step::Keep(reason) => plan.add(Kind::Token, &credential.label, Verdict::Differs, reason),
                _ => {}
            }
        }
        Ok(tokens)
    }

    /// Returns whether it adds a credential.
    fn plan_token(
        &mut self,
        token: &Token,
        secret: AdoptedSecret,
        rights: &Rights,
        present: Option<&Credential>,
        ledger: &mut Ledger,
        plan: &mut Plan,
    ) -> bool {
        let version_here = present.map(|credential| version(credential.right, &credential.grants)).unwrap_or_default();
        let decision = ledger.decide(format!("{LEDGER_FOLDER}{}", token.accessor), version(rights.right, &rights.grants), version_here);
        let mut differences = [&rights.losses[..], &rights.service_losses].concat();
        let (action, write) = match (decision.step, present) {
            (Step::Keep(_), None) => {
                plan.add(Kind::Token, label(token), Verdict::Differs, "it was revoked here after an import, and stays revoked");
                return false;
            }
            (Step::Keep(reason), Some(_)) => {
                plan.add(Kind::Token, label(token), Verdict::Differs, format!("{reason}; its policies allow {}", rights.text()));
                return false;
            }
            (Step::Replace, Some(credential)) => {
                let mut change = RightsChange::default();
                change.right = rights.right;
                change.no_right = rights.right.is_none();
                change.grants = Some(rights.grants.clone());
                ("to change to", Some(Write::Change(credential.id.clone(), change)))
            }
            (Step::Create, _) => {
                let mut options = CredentialOptions::default();
                options.label = label(token);
                options.right = rights.right;
                options.grants = Some(rights.grants.clone());
                options.secret = Some(secret);
                ("to adopt with", Some(Write::Create(options, token.expires)))
            }
            _ => ("adopted with", None),
        };
        if token.secret.len() < MIN_SAFE_SECRET {
            differences.push("Each host gets the hash of its secret, which is short enough to guess; rotate it soon".to_owned());
        }
        let until = token.expires.map(|end| format!(", until {}", format_time(Some(end.0)))).unwrap_or_default();
        plan.add_moved(Kind::Token, label(token), format!("{action} {}{until}", rights.text()), &differences);
        let is_new = decision.step == Step::Create;
        self.writes.extend(write.map(|write| (write, decision)));
        is_new
    }

    /// Returns the reason for each token that the cluster has refused. One of these must not stop the whole move.
    pub(super) async fn apply(self, client: &ApiClient, ledger: &mut Ledger) -> Result<Vec<String>, CliError> {
        let mut refusals = Vec::new();
        for (write, decision) in self.writes {
            ledger.announce(&decision, 0);
            ledger.save(client).await?;
            let _: IgnoredAny = match write {
                Write::Create(mut options, end) => {
                    options.ttl_s = end.map(|end| seconds_until(end).clamp(1, MAX_LIFETIME.as_secs()));
                    match client.post(PATH, &options).await {
                        Err(CliError::Refused(reason) | CliError::Denied(reason)) => {
                            refusals.push(format!("cannot adopt the token {}: {reason}", options.label));
                            continue;
                        }
                        result => result?,
                    }
                }
                Write::Change(id, rights) => client.post(&format!("{PATH}/{id}/permissions"), &rights).await?,
                Write::Revoke(id) => client.post(&format!("{PATH}/{id}/revoke"), &json!({})).await?,
            };
            ledger.confirm(&decision);
        }
        ledger.save(client).await?;
        Ok(refusals)
    }
}

fn seconds_until(end: Timestamp) -> u64 {
    end.0.saturating_sub(wall_time().0) / 1_000
}

/// The secret and the rights of the credential for a token, or why there can be none.
fn adoption(token: &Token, scope: &Scope<'_>) -> Result<(AdoptedSecret, Rights), String> {
    let replacement = |reason: &str| format!("{reason}; give its program a new one from `hivemind credential create`");
    if token.expires.is_some_and(|end| seconds_until(end) == 0) {
        return Err(replacement("it has expired"));
    }
    let rules = token.rules.as_ref().map_err(|reason| replacement(reason))?;
    Ok((AdoptedSecret::try_from(token.secret.clone()).map_err(replacement)?, scope.rights(rules)))
}

/// An import can end between the creation of a credential and its confirmation. If it is missing now, the events tell whether it was revoked.
async fn settle_by_events(client: &ApiClient, ledger: &mut Ledger, here: &BTreeMap<&str, &Credential>) -> Result<(), CliError> {
    let mut open = ledger.names();
    open.retain(|name| ledger.has_open_creation(name) && name.strip_prefix(LEDGER_FOLDER).is_some_and(|id| !here.contains_key(id)));
    let mut next = (!open.is_empty()).then(|| "/api/v1/events".to_owned());
    while let Some(path) = next {
        let page: EventPage = client.get(&path).await?;
        for logged in &page.events {
            if let Event::CredentialCreated { label, .. } = &logged.event {
                let name = format!("{LEDGER_FOLDER}{}", accessor_in(label));
                if open.contains(&name) {
                    ledger.confirm_announced(&name);
                }
            }
        }
        next = page.next.filter(|_| page.more).map(|after| format!("/api/v1/events?after={after}"));
    }
    Ok(())
}
