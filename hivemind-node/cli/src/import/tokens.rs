//! Turns tokens into credentials with the same secrets.

use std::collections::{BTreeMap, BTreeSet};

use hivemind_api::model::{
    AdoptedSecret, Credential, CredentialBody, CredentialRights, Credentials, Event, EventPage,
    Right,
};
use hivemind_client::internal::{AGENT_SELF_GRANT, AGENT_SERVICES_GRANT, ANONYMOUS_TOKEN_LABEL};
use hivemind_core::printable::join_or;
use hivemind_core::time::Timestamp;
use hivemind_core::wire::access::{Label, MAX_CREDENTIALS};
use hivemind_core::wire::credential_terms::MAX_LIFETIME;
use hivemind_core::wire::grants::{Grant, Grants};
use hivemind_sections::catalog::names;
use serde::de::IgnoredAny;
use serde_json::json;

use super::cluster::{Cluster, KEY_TABLE};
use super::consul::acl::Token;
use super::consul::catalog::Node;
use super::consul::policy::{Access, NameRules, Rules, any_with_prefix};
use super::consul::site::Site;
use super::key_paths::{KeyGrants, is_open_to_hosts};
use super::ledger::{Decision, Ledger, Step, Version, short_hash};
use super::plan::{Kind, Plan, Verdict};
use crate::connection::client::ApiClient;
use crate::error::CliError;
use crate::system_clock::{format_time, wall_time};

const PATH: &str = "/api/v1/credentials";
const LEDGER_FOLDER: &str = "token/";
/// Each member has the hashes of all secrets, and could find a shorter one by trying.
const MIN_SAFE_SECRET: usize = 20;
/// The grant for `catalog/register` with any service. It includes no lock.
pub(super) const ALL_OUTSIDE_SERVICES: &str = "write global/registry/srv/*";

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
    /// The nodes without an agent.
    outside_nodes: Vec<&'a Node>,
    is_federated: bool,
}

impl<'a> Scope<'a> {
    pub(super) fn new(
        site: &'a Site,
        cluster: &'a Cluster,
        protected: &'a BTreeSet<String>,
    ) -> Self {
        let keys = site.keys.keys().map(String::as_str).collect();
        let services = site
            .instances()
            .map(|(_, instance)| instance.name.as_str())
            .collect();
        let outside_nodes = site.nodes.iter().filter(|node| !node.has_agent()).collect();
        Scope {
            region: &cluster.region,
            protected,
            keys,
            services,
            outside_nodes,
            is_federated: site.is_federated(),
        }
    }

    /// The widest permissions that are within the rules.
    pub(super) fn rights(&self, rules: &Rules) -> Rights {
        if rules.is_management() {
            return Rights {
                right: Some(Right::Admin),
                grants: Grants::everything().names(),
                ..Rights::default()
            };
        }
        self.rights_without_admin(rules)
    }

    /// The permissions of a token that other datacenters refuse. Only its grants on keys can be
    /// limited like that.
    fn local_rights(&self, rules: &Rules) -> Rights {
        let mut rights = self.rights_without_admin(rules);
        if rules.is_management() {
            rights.losses.push(
                "It does not get the right admin, which would include the other datacenters"
                    .to_owned(),
            );
        }
        if rights.right.is_some() || rules.services.highest() == Access::Write {
            rights.service_losses.push(
                "It is local in Consul, but its rights for services count in all datacenters"
                    .to_owned(),
            );
        }
        rights
    }

    fn rights_without_admin(&self, rules: &Rules) -> Rights {
        let mut rights = Rights::default();
        if rules.services.lowest().min(rules.nodes.lowest()) >= Access::Read {
            rights.right = Some(Right::Read);
        } else if rules.services.highest().min(rules.nodes.highest()) >= Access::Read {
            let loss = "It reads services only where requests without a token do, because the right read would include all services";
            rights.service_losses.push(loss.to_owned());
        }
        let keys = KeyGrants::new(&rules.keys, self.protected, &self.keys);
        rights.grants = keys.names(self.region);
        rights.losses.extend(keys.losses());
        // These come last, because a prefix with an exception can give so many that the limit cuts
        // them off.
        self.add_registrations(rules, &mut rights);
        self.add_outside_services(rules, &mut rights);
        if rights.grants.len() > Grants::MAX {
            let lacking = rights.grants.split_off(Grants::MAX);
            rights.losses.push(format!(
                "It lacks `{}` and {} more to register, because a credential has at most {} grants; give its program a second credential",
                lacking[0],
                lacking.len() - 1,
                Grants::MAX
            ));
        }
        if !rules.others.is_empty() {
            rights.losses.push(format!(
                "Its rules for {} have no equivalent",
                Vec::from_iter(rules.others.clone()).join(", ")
            ));
        }
        rights
    }

    /// The grant on the whole table, if that covers the path of this one. Otherwise, the same
    /// grant.
    pub(super) fn on_table_if_open(&self, grant: &str) -> String {
        let table = format!(" {}/{KEY_TABLE}", self.region);
        match grant.split_once(&format!("{table}/")) {
            Some((right, path)) if is_open_to_hosts(self.protected, path) => {
                format!("{right}{table}")
            }
            Some(_) | None => grant.to_owned(),
        }
    }

    /// Consul needs permission to write both the node and the service.
    fn add_outside_services(&self, rules: &Rules, rights: &mut Rights) {
        if rules.services.lowest().min(rules.nodes.lowest()) == Access::Write {
            rights.grants.push(ALL_OUTSIDE_SERVICES.to_owned());
            return;
        }
        let nodes = self
            .outside_nodes
            .iter()
            .filter(|node| rules.nodes.access(&node.name) == Access::Write);
        let mut known: Vec<&String> = nodes
            .flat_map(|node| &node.instances)
            .map(|instance| &instance.name)
            .collect();
        let has_later_nodes = rules
            .nodes
            .prefixes
            .values()
            .any(|access| *access == Access::Write);
        if known.is_empty() && !has_later_nodes {
            return;
        }
        known.extend(rules.services.exact.keys());
        let allowed = known
            .into_iter()
            .filter(|name| rules.services.access(name) == Access::Write);
        let mut labels: BTreeSet<String> = allowed.map(|name| names::label(name)).collect();
        for closed in self
            .services
            .iter()
            .filter(|name| rules.services.access(name) < Access::Write)
        {
            labels.remove(&names::label(closed));
        }
        rights.grants.extend(
            labels
                .iter()
                .map(|label| format!("write global/registry/srv/{label}")),
        );
        if rules
            .services
            .prefixes
            .values()
            .any(|access| *access == Access::Write)
        {
            rights
                .losses
                .push("To register a further outside service, it needs the grant `write global/registry/srv/NAME`".to_owned());
        }
    }

    fn add_registrations(&self, rules: &Rules, rights: &mut Rights) {
        let services = &rules.services;
        if services.lowest().min(rules.nodes.lowest()) == Access::Write {
            rights.grants.push("register *".to_owned());
            return;
        }
        let known: BTreeSet<&str> = self
            .services
            .iter()
            .copied()
            .chain(services.exact.keys().map(String::as_str))
            .collect();
        let (allowed, closed): (Vec<&str>, Vec<&str>) = known
            .into_iter()
            .partition(|name| services.access(name) == Access::Write);
        // A grant is about all names with the same label.
        let closed: BTreeSet<String> = closed.into_iter().map(names::label).collect();
        let prefixes = whole_prefixes(services, &closed, &mut rights.service_losses);
        let on_prefix = |prefix: &String| {
            if prefix.is_empty() {
                "register service/*".to_owned()
            } else {
                format!("register {prefix}*")
            }
        };
        rights.grants.extend(prefixes.iter().map(on_prefix));
        let mut grants = BTreeSet::new();
        for name in allowed.into_iter().filter(|name| {
            !prefixes
                .iter()
                .any(|prefix| names::label(name).starts_with(prefix))
        }) {
            let as_written = format!("register {}", name.to_lowercase());
            if closed.contains(&names::label(name)) {
                rights.service_losses.push(format!(
                    "It cannot register {name}, because that would include another service with a similar name"
                ));
            } else if !name.contains('*') && as_written.parse::<Grant>().is_ok() {
                grants.insert(as_written);
            } else {
                grants.insert(format!("register {}", names::label(name)));
            }
        }
        rights.grants.extend(grants);
        if rules.nodes.highest() == Access::Write {
            rights
                .service_losses
                .push("It cannot change the checks or the maintenance of a whole host, which needs `register *`".to_owned());
        }
    }
}

/// Whether grants permit the registration of a service on a host.
pub(super) fn may_register(grants: &Grants, name: &str) -> bool {
    grants.allow_service(name, &names::label(name))
}

/// The text with which the labels of the names with a prefix start.
fn label_prefix(prefix: &str) -> String {
    prefix
        .to_ascii_lowercase()
        .replace(|char: char| !char.is_ascii_alphanumeric(), "-")
}

/// The shortest prefixes of labels for which the rules allow writing all services. `closed` has the
/// labels of single exceptions.
fn whole_prefixes(
    services: &NameRules,
    closed: &BTreeSet<String>,
    losses: &mut Vec<String>,
) -> Vec<String> {
    let written: BTreeSet<&str> = services.all_prefixes().collect();
    let (allowed, limited): (Vec<&str>, Vec<&str>) = written
        .into_iter()
        .partition(|prefix| services.access(&any_with_prefix(prefix)) == Access::Write);
    let exceptions: Vec<String> = limited
        .into_iter()
        .map(label_prefix)
        .chain(closed.iter().cloned())
        .collect();
    let mut whole: Vec<String> = Vec::new();
    for prefix in allowed {
        let start = label_prefix(prefix);
        let reason = if exceptions
            .iter()
            .any(|exception| exception.starts_with(&start))
        {
            "a grant cannot leave out those for which the policy allows less"
        } else if format!("register {start}*").parse::<Grant>().is_err() {
            "a prefix in a grant has up to 64 characters, and starts with a letter or digit"
        } else {
            if !whole.iter().any(|shorter| start.starts_with(shorter)) {
                whole.push(start);
            }
            continue;
        };
        losses.push(format!(
            "Of the services that start with {prefix:?}, it registers only those in its grants, because {reason}"
        ));
    }
    whole
}

/// The permissions of the cluster by their names in [`parts`], the highest one first.
const RIGHTS: [(&str, Right); 3] = [
    ("the right admin", Right::Admin),
    ("the right write", Right::Write),
    ("the right read", Right::Read),
];

/// A permission and grants as one set, to which several datacenters can add.
fn parts(right: Option<Right>, grants: &[String]) -> BTreeSet<String> {
    let right = RIGHTS
        .into_iter()
        .filter(|(_, known)| Some(*known) == right)
        .map(|(name, _)| name.to_owned());
    grants.iter().cloned().chain(right).collect()
}

/// The change that gives a credential exactly these [`parts`].
fn change_to(mut parts: BTreeSet<String>) -> CredentialRights {
    let mut change = CredentialRights::default();
    for (name, right) in RIGHTS {
        if parts.remove(name) {
            change.right.get_or_insert(right);
        }
    }
    change.no_right = change.right.is_none();
    change.grants = Some(parts.into_iter().collect());
    change
}

/// The name in the ledger of a part that a further datacenter has added to a credential.
fn part_name(credential: &Credential, part: &str) -> String {
    format!(
        "token-part/{}/{}",
        credential.id,
        short_hash(&[part.as_bytes()])
    )
}

/// The parts of a credential that only other datacenters want.
fn added_by_others(
    credential: &Credential,
    wanted: &BTreeSet<String>,
    ledger: &Ledger,
) -> BTreeSet<String> {
    let mut added = parts(credential.right, &credential.grants);
    added.retain(|part| {
        !wanted.contains(part) && ledger.is_of_other_datacenter(&part_name(credential, part))
    });
    added
}

/// The version of a credential without some parts.
fn version_without(credential: &Credential, added: &BTreeSet<String>) -> Version {
    let own = change_to(&parts(credential.right, &credential.grants) - added);
    version(own.right, &own.grants.unwrap_or_default())
}

impl Rights {
    /// Most applications ask their agent first. The `read` permission would show them the whole
    /// cluster.
    fn with_agent_routes(mut self, rules: &Rules) -> Self {
        if self.right.is_some() {
            return self;
        }
        let reads_agent = rules.agents.highest() >= Access::Read;
        let registers = rules.services.highest() == Access::Write;
        for grant in [
            reads_agent.then_some(AGENT_SELF_GRANT),
            registers.then_some(AGENT_SERVICES_GRANT),
        ]
        .into_iter()
        .flatten()
        {
            if self.grants.len() < Grants::MAX {
                self.grants.push(grant.to_owned());
            } else {
                self.service_losses.push(format!(
                    "It lacks `{grant}`, because a credential has at most {} grants",
                    Grants::MAX
                ));
            }
        }
        self
    }

    fn text(&self) -> String {
        let right = RIGHTS
            .into_iter()
            .find(|(_, known)| Some(*known) == self.right);
        let mut all = Vec::from_iter(right.map(|(name, _)| name));
        all.extend(self.grants.iter().map(String::as_str));
        join_or(&all, ", ", "no rights")
    }
}

fn version(right: Option<Right>, grants: &[String]) -> Version {
    Version::of(&[json!([right, BTreeSet::from_iter(grants)])
        .to_string()
        .as_bytes()])
}

/// A label cannot change, so the accessor at its end finds the credential again.
pub(super) fn label(token: &Token) -> String {
    let max_length = Label::MAX_LEN.saturating_sub(token.accessor.len() + 1);
    let description: String = token
        .description
        .replace(char::is_control, " ")
        .chars()
        .take(max_length)
        .collect();
    format!("{} {}", description.trim(), token.accessor)
        .trim()
        .to_owned()
}

fn accessor_in(label: &str) -> &str {
    label.rsplit(' ').next().unwrap_or(label)
}

enum Write {
    /// With the time at which it expires.
    Create(CredentialBody, Option<Timestamp>),
    /// With the id of the credential.
    Change(String, CredentialRights),
    Revoke(String),
}

#[derive(Default)]
pub(super) struct Tokens {
    writes: Vec<(Write, Vec<Decision>)>,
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
        let listed: Credentials = client
            .get(&format!("{PATH}?consistency=linearizable"))
            .await?;
        let mut free_slots = MAX_CREDENTIALS.saturating_sub(
            listed
                .credentials
                .iter()
                .filter(|detail| !detail.expired)
                .count(),
        );
        let mut here: BTreeMap<&str, &Credential> = listed
            .credentials
            .iter()
            .map(|detail| (accessor_in(&detail.credential.label), &detail.credential))
            .collect();
        settle_by_events(client, ledger, &here).await?;
        if tokens.plan_open_routes(
            here.remove(accessor_in(ANONYMOUS_TOKEN_LABEL)).is_some(),
            ledger,
            plan,
        ) {
            free_slots = free_slots.saturating_sub(1);
        }
        for token in &site.acl.tokens {
            let present = here.remove(token.accessor.as_str());
            let adoption = if present.is_none() && free_slots == 0 {
                Err(format!(
                    "a cluster has at most {MAX_CREDENTIALS} credentials; delete the tokens that you do not need"
                ))
            } else {
                adoption(token, scope)
            };
            match adoption {
                Ok((secret, rights)) => {
                    free_slots -= usize::from(
                        tokens.plan_token(token, secret, &rights, present, ledger, plan),
                    )
                }
                Err(obstacle) => {
                    plan.add(Kind::Token, label(token), Verdict::CannotMove, obstacle);
                    here.extend(present.map(|credential| (token.accessor.as_str(), credential)));
                }
            }
        }
        for (accessor, credential) in here {
            let present = version_without(
                credential,
                &added_by_others(credential, &BTreeSet::new(), ledger),
            );
            let decision = ledger.decide(
                format!("{LEDGER_FOLDER}{accessor}"),
                Version::default(),
                present,
            );
            match decision.step {
                Step::Delete => {
                    plan.add(
                        Kind::Token,
                        &credential.label,
                        Verdict::Same,
                        "to revoke, because its token is gone or cannot move any more",
                    );
                    tokens
                        .writes
                        .push((Write::Revoke(credential.id.clone()), vec![decision]));
                }
                Step::Keep(reason) => {
                    plan.add(Kind::Token, &credential.label, Verdict::Differs, reason)
                }
                _ => {}
            }
        }
        Ok(tokens)
    }

    /// Consul tells every client its leader, whatever the ACLs. Returns whether it adds the
    /// credential that stands for this.
    fn plan_open_routes(&mut self, is_present: bool, ledger: &mut Ledger, plan: &mut Plan) -> bool {
        let subject = "status/leader and status/peers";
        let wanted = version(None, &[]);
        let present = if is_present {
            wanted.clone()
        } else {
            Version::default()
        };
        let decision = ledger.decide(
            format!("{LEDGER_FOLDER}{}", accessor_in(ANONYMOUS_TOKEN_LABEL)),
            wanted,
            present,
        );
        let is_new = decision.step == Step::Create;
        let revoked = format!(
            "they need the right read, because the credential `{ANONYMOUS_TOKEN_LABEL}` was revoked here"
        );
        let (verdict, detail) = match decision.step {
            Step::Create => (Verdict::Same, "to open to requests without a token"),
            Step::Equal => (Verdict::Same, "open to requests without a token"),
            _ => (Verdict::Differs, revoked.as_str()),
        };
        plan.add(Kind::Token, subject, verdict, detail);
        if is_new {
            let options = CredentialBody {
                label: ANONYMOUS_TOKEN_LABEL.to_owned(),
                grants: Some(Vec::new()),
                ..CredentialBody::default()
            };
            self.writes
                .push((Write::Create(options, None), vec![decision]));
        }
        is_new
    }

    /// A token can be valid in several datacenters. The first import owns its credential, and each
    /// other one only the parts that it adds.
    fn plan_parts(
        &mut self,
        credential: &Credential,
        rights: &Rights,
        ledger: &mut Ledger,
        plan: &mut Plan,
    ) {
        let wanted = parts(rights.right, &rights.grants);
        let present = parts(credential.right, &credential.grants);
        let mut differences = [&rights.losses[..], &rights.service_losses].concat();
        let mut next = present.clone();
        let mut decisions = Vec::new();
        for part in wanted.union(&present) {
            let name = part_name(credential, part);
            if present.contains(part)
                && !ledger.has_written(&name)
                && !ledger.has_open_creation(&name)
            {
                continue;
            }
            let version_in = |parts: &BTreeSet<String>| Version::of_mark(parts.contains(part));
            let decision = ledger.decide(name, version_in(&wanted), version_in(&present));
            match decision.step {
                Step::Create if next.len() >= Grants::MAX => {
                    differences.push(format!(
                        "It lacks `{part}`, because a credential has at most {} grants",
                        Grants::MAX
                    ));
                }
                Step::Create => {
                    next.insert(part.clone());
                    decisions.push(decision);
                }
                Step::Delete => {
                    next.remove(part);
                    decisions.push(decision);
                }
                Step::Keep(reason) => differences.push(format!("It lacks `{part}`: {reason}")),
                _ => {}
            }
        }
        let action = if decisions.is_empty() {
            "has"
        } else {
            "is to get"
        };
        let detail = format!(
            "adopted with another datacenter; for this one, it {action} {}",
            rights.text()
        );
        plan.add_moved(Kind::Token, &credential.label, detail, &differences);
        if !decisions.is_empty() {
            self.writes.push((
                Write::Change(credential.id.clone(), change_to(next)),
                decisions,
            ));
        }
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
        let name = format!("{LEDGER_FOLDER}{}", token.accessor);
        if let Some(credential) = present
            && ledger.is_of_other_datacenter(&name)
        {
            self.plan_parts(credential, rights, ledger, plan);
            return false;
        }
        let wanted = parts(rights.right, &rights.grants);
        let added = present
            .map(|credential| added_by_others(credential, &wanted, ledger))
            .unwrap_or_default();
        let version_here = present
            .map(|credential| version_without(credential, &added))
            .unwrap_or_default();
        let decision = ledger.decide(name, version(rights.right, &rights.grants), version_here);
        let mut differences = [&rights.losses[..], &rights.service_losses].concat();
        let (action, write) = match (decision.step, present) {
            (Step::Keep(reason), _) => {
                let detail = match present {
                    Some(_) => format!("{reason}; its policies allow {}", rights.text()),
                    None => "it was revoked here after an import, and stays revoked".to_owned(),
                };
                plan.add(Kind::Token, label(token), Verdict::Differs, detail);
                return false;
            }
            (Step::Replace, Some(credential)) => {
                let change = change_to(&wanted | &added);
                (
                    "to change to",
                    Some(Write::Change(credential.id.clone(), change)),
                )
            }
            (Step::Create, _) => {
                let options = CredentialBody {
                    label: label(token),
                    right: rights.right,
                    grants: Some(rights.grants.clone()),
                    secret: Some(secret),
                    ..CredentialBody::default()
                };
                ("to adopt with", Some(Write::Create(options, token.expires)))
            }
            _ => ("adopted with", None),
        };
        if token.secret.len() < MIN_SAFE_SECRET {
            differences
                .push("Each host gets the hash of its secret, which is short enough to guess; rotate it soon".to_owned());
        }
        let until = token
            .expires
            .map(|end| format!(", until {}", format_time(Some(end.0))))
            .unwrap_or_default();
        plan.add_moved(
            Kind::Token,
            label(token),
            format!("{action} {}{until}", rights.text()),
            &differences,
        );
        let is_new = decision.step == Step::Create;
        self.writes
            .extend(write.map(|write| (write, vec![decision])));
        is_new
    }

    /// What it would write.
    pub(super) fn pending(&self) -> impl Iterator<Item = &Decision> {
        self.writes.iter().flat_map(|(_, decisions)| decisions)
    }

    /// Returns the reason for each token that the cluster has refused. One of these must not stop
    /// the whole move.
    pub(super) async fn apply(
        self,
        client: &ApiClient,
        ledger: &mut Ledger,
    ) -> Result<Vec<String>, CliError> {
        let mut refusals = Vec::new();
        for (write, decisions) in self.writes {
            for decision in &decisions {
                ledger.announce(decision, 0);
            }
            ledger.save(client).await?;
            let _: IgnoredAny = match write {
                Write::Create(mut options, end) => {
                    options.ttl_s =
                        end.map(|end| seconds_until(end).clamp(1, MAX_LIFETIME.as_secs()));
                    match client.post(PATH, &options).await {
                        Err(CliError::Refused(reason) | CliError::Denied(reason)) => {
                            refusals.push(format!(
                                "cannot adopt the token {}: {reason}",
                                options.label
                            ));
                            continue;
                        }
                        result => result?,
                    }
                }
                Write::Change(id, rights) => {
                    client
                        .post(&format!("{PATH}/{id}/permissions"), &rights)
                        .await?
                }
                Write::Revoke(id) => {
                    client
                        .post(&format!("{PATH}/{id}/revoke"), &json!({}))
                        .await?
                }
            };
            for decision in &decisions {
                ledger.confirm(decision);
            }
        }
        ledger.save(client).await?;
        Ok(refusals)
    }
}

fn seconds_until(end: Timestamp) -> u64 {
    end.0.saturating_sub(wall_time().0) / 1_000
}

/// The secret and the permissions of the credential for a token, or why there can be none.
fn adoption(token: &Token, scope: &Scope<'_>) -> Result<(AdoptedSecret, Rights), String> {
    let replacement = |reason: &str| {
        format!("{reason}; give its program a new one from `hivemind credential create`")
    };
    if token.expires.is_some_and(|end| seconds_until(end) == 0) {
        return Err(replacement("it has expired"));
    }
    let rules = token.rules.as_ref().map_err(|reason| replacement(reason))?;
    let rights = if token.is_local && scope.is_federated {
        scope.local_rights(rules)
    } else {
        scope.rights(rules)
    };
    Ok((
        AdoptedSecret::try_from(token.secret.clone()).map_err(replacement)?,
        rights.with_agent_routes(rules),
    ))
}

/// An import can end between the creation of a credential and its confirmation. If it is missing
/// now, the events tell whether it was revoked.
async fn settle_by_events(
    client: &ApiClient,
    ledger: &mut Ledger,
    here: &BTreeMap<&str, &Credential>,
) -> Result<(), CliError> {
    let mut open = ledger.names();
    open.retain(|name| {
        ledger.has_open_creation(name)
            && name
                .strip_prefix(LEDGER_FOLDER)
                .is_some_and(|id| !here.contains_key(id))
    });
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
        if !page.more {
            break;
        }
        next = page
            .next
            .map(|after| format!("/api/v1/events?after={after}"));
    }
    Ok(())
}

#[cfg(test)]
mod tests {
    use super::*;

    fn rights_of(policy: &[(&str, &str, &str)]) -> Rights {
        let mut rules = Rules::with_default(Access::Deny);
        for (kind, name, access) in policy {
            rules
                .add_policy(&format!("{kind} {name:?} {{ policy = {access:?} }}"), false)
                .unwrap();
        }
        let protected = BTreeSet::new();
        let services = BTreeSet::from(["db", "web-1", "web-pay"]);
        Scope {
            region: "global",
            protected: &protected,
            keys: BTreeSet::new(),
            services,
            outside_nodes: Vec::new(),
            is_federated: false,
        }
        .rights(&rules)
    }

    #[test]
    fn a_local_management_token_gets_only_the_keys_of_its_datacenter() {
        let mut rules = Rules::with_default(Access::Write);
        rules.add_policy(r#"acl = "write""#, false).unwrap();
        let protected = BTreeSet::new();
        let scope = Scope {
            region: "west",
            protected: &protected,
            keys: BTreeSet::new(),
            services: BTreeSet::new(),
            outside_nodes: Vec::new(),
            is_federated: true,
        };
        assert_eq!(scope.rights(&rules).right, Some(Right::Admin));
        let local = scope.local_rights(&rules);
        assert_eq!(local.right, Some(Right::Read));
        assert_eq!(
            local.grants,
            ["write west/kv", "register *", ALL_OUTSIDE_SERVICES]
        );
    }

    #[test]
    fn a_prefix_of_services_is_one_grant_unless_it_has_an_exception() {
        let web = ("service_prefix", "web-", "write");
        assert_eq!(
            rights_of(&[web, ("service_prefix", "", "write")]).grants,
            ["register service/*"]
        );
        assert_eq!(
            rights_of(&[web, ("service_prefix", "", "read")]).grants,
            ["register web-*"]
        );
        assert_eq!(
            rights_of(&[("service", "w*", "write")]).grants,
            ["register w"]
        );
        for exception in [
            ("service", "web-pay", "read"),
            ("service_prefix", "web-p", "deny"),
        ] {
            let rights = rights_of(&[web, exception]);
            assert_eq!(rights.grants, ["register web-1"]);
            assert_eq!(rights.service_losses.len(), 1);
        }
    }
}
