//! Keeps the further endpoints of an entry out of the services of others.
//!
//! The endpoint `admin` of `srv/web` is the service `web-admin`, for which its writer needs no
//! grant. So each source has a *claim* on the names that it publishes, which is as strong as the
//! part of the name that its grant covers. A weaker claim counts only if its owner also has one of
//! the strongest. Age plays no role, so all nodes decide alike.

use std::collections::{BTreeMap, BTreeSet};
use std::sync::Arc;

use hivemind_client::internal::ANONYMOUS;
use hivemind_core::ids::NodeId;
use hivemind_core::map_changes::changed_keys;
use hivemind_core::regions::Subject;
use hivemind_core::view::View;
use hivemind_core::wire::host_config::SignedConfig;
use hivemind_sections::Section as _;
use hivemind_sections::catalog::{HostServices, ServiceEntry, names};
use imbl::OrdMap;

use super::instances::{EntryInstances, service_in};

#[derive(Clone, PartialEq, Eq, PartialOrd, Ord)]
enum Claimant {
    Entry(Subject),
    Host(NodeId),
}

/// Weaker claims sort first.
#[derive(Clone, PartialEq, Eq, PartialOrd, Ord)]
struct Claim {
    /// The number of characters of the label that are not derived from an endpoint.
    strength: usize,
    /// The label of a credential, or the name of a host.
    owner: String,
    claimant: Claimant,
    label: String,
}

/// The claims on all names that an endpoint could have.
#[derive(Default)]
pub(super) struct NameOwners {
    by_label: BTreeMap<String, BTreeSet<Claim>>,
    by_claimant: BTreeMap<Claimant, Vec<Claim>>,
    /// The labels whose claims have changed since the last update.
    changed: BTreeSet<String>,
    /// The entries whose claims on a label do not count.
    losers: BTreeMap<String, BTreeSet<Subject>>,
    /// Most clusters never have a derived name, and need not decode their configs once more.
    has_seen_derived_name: bool,
    /// What the claims of hosts are made of: the present configs, and those of hosts that are down.
    configs: [OrdMap<NodeId, Arc<SignedConfig>>; 2],
}

impl NameOwners {
    /// Replaces the claims of an entry.
    pub(super) fn note_entry(&mut self, key: &Subject, entry: Option<&EntryInstances>) {
        let claimant = Claimant::Entry(key.clone());
        let strength = names::label(service_in(key)).len();
        let mut claims = Vec::new();
        for (_, service) in entry.iter().flat_map(|entry| &entry.instances) {
            let label = service.label();
            self.has_seen_derived_name |= strength < label.len();
            let author = service
                .registration
                .as_ref()
                .map_or("", |registration| registration.author.as_str());
            claims.push(Claim {
                strength,
                owner: owner_of(author).to_owned(),
                claimant: claimant.clone(),
                label,
            });
        }
        self.replace(claimant, claims);
    }

    /// Removes the instances whose names belong to others, as of the last update.
    pub(super) fn remove_foreign(&self, key: &Subject, entry: &mut EntryInstances) {
        let is_foreign = |service: &ServiceEntry| {
            self.losers
                .get(&service.label())
                .is_some_and(|losers| losers.contains(key))
        };
        for (_, service) in entry
            .instances
            .extract_if(.., |(_, service)| is_foreign(service))
        {
            entry.fault.get_or_insert_with(|| {
                format!(
                    "an endpoint would join the service {}, which another owner publishes",
                    service.label()
                )
            });
        }
    }

    /// Returns the entries that have lost or regained a name.
    pub(super) fn update(&mut self, view: &View) -> BTreeSet<Subject> {
        if self.has_seen_derived_name {
            self.note_hosts(view);
        }
        let mut affected = BTreeSet::new();
        for label in std::mem::take(&mut self.changed) {
            let losers = self
                .by_label
                .get(&label)
                .map(losers_among)
                .unwrap_or_default();
            let former = self.losers.remove(&label).unwrap_or_default();
            affected.extend(losers.symmetric_difference(&former).cloned());
            if !losers.is_empty() {
                self.losers.insert(label, losers);
            }
        }
        affected
    }

    fn note_hosts(&mut self, view: &View) {
        let configs = [view.configs.clone(), view.last_configs().clone()];
        let mut changed = BTreeSet::new();
        for (old, new) in self.configs.iter().zip(&configs) {
            changed.extend(changed_keys(old, new).copied());
        }
        for node in changed {
            let services = configs
                .iter()
                .find_map(|all| all.get(&node))
                .and_then(|signed| HostServices::of(&signed.config));
            let host = view
                .cluster_state
                .host(node)
                .map_or("", |host| host.name.as_str());
            let mut claims = Vec::new();
            for service in services.unwrap_or_default().entries {
                let credential = service
                    .credential
                    .and_then(|id| view.cluster_state.credentials().get(&id));
                let owner = credential.map_or(host, |credential| credential.label.as_str());
                let label = service.label();
                claims.push(Claim {
                    strength: label.len(),
                    owner: owner.to_owned(),
                    claimant: Claimant::Host(node),
                    label,
                });
            }
            self.replace(Claimant::Host(node), claims);
        }
        self.configs = configs;
    }

    fn replace(&mut self, claimant: Claimant, mut claims: Vec<Claim>) {
        // Each derived name has a hyphen.
        claims.retain(|claim| claim.label.contains('-'));
        if self.by_claimant.get(&claimant) == Some(&claims) {
            return;
        }
        for former in self.by_claimant.remove(&claimant).unwrap_or_default() {
            if let Some(others) = self.by_label.get_mut(&former.label) {
                others.remove(&former);
                if others.is_empty() {
                    self.by_label.remove(&former.label);
                }
            }
            self.changed.insert(former.label);
        }
        for claim in &claims {
            self.by_label
                .entry(claim.label.clone())
                .or_default()
                .insert(claim.clone());
            self.changed.insert(claim.label.clone());
        }
        if !claims.is_empty() {
            self.by_claimant.insert(claimant, claims);
        }
    }
}

/// The entries whose claims on one label do not count.
fn losers_among(claims: &BTreeSet<Claim>) -> BTreeSet<Subject> {
    let strongest = claims.last().map_or(0, |claim| claim.strength);
    let mut losers = BTreeSet::new();
    if claims
        .first()
        .is_none_or(|weakest| weakest.strength == strongest)
    {
        return losers;
    }
    let owners: BTreeSet<&String> = claims
        .iter()
        .filter(|claim| claim.strength == strongest)
        .map(|claim| &claim.owner)
        .collect();
    for claim in claims.iter().filter(|claim| !owners.contains(&claim.owner)) {
        if let Claimant::Entry(key) = &claim.claimant {
            losers.insert(key.clone());
        }
    }
    losers
}

/// Clients without a credential share the grants of their host, so `user 0 on web1` is `web1`.
fn owner_of(author: &str) -> &str {
    match author.rsplit_once(" on ") {
        Some((user, host)) if user.starts_with("user ") || user.starts_with(ANONYMOUS) => host,
        Some(_) | None => author,
    }
}
