//! Copies the nodes without an agent, and their services, to the registry.

use std::collections::BTreeMap;

use hivemind_api::registry::{OutsideService, TABLE};
use hivemind_client::internal::routes;
use hivemind_sections::catalog::{CheckState, OutsideNode, ServiceEntry};
use hivemind_sections::limits::short_line;
use hivemind_sections::{Health, WhenAllFail};
use serde::de::IgnoredAny;
use serde_json::{Value, json};

use super::cluster::{self, Cluster, Entries};
use super::consul::catalog::{Instance, Node};
use super::consul::site::Site;
use super::gaps::Gaps;
use super::ledger::{Decision, Ledger, Step, Version, Winner};
use super::plan::{Kind, Plan, Verdict};
use crate::connection::client::ApiClient;
use crate::error::CliError;

const LEDGER_FOLDER: &str = "registry/";

pub(super) struct OutsideServices {
    here: Entries,
    winner: Winner,
    /// Each path with its new entry. A path without one is deleted.
    writes: Vec<(String, Option<Vec<u8>>, Decision)>,
}

/// The entry for an instance, or for a node without any.
fn convert(node: &Node, instance: Option<&Instance>) -> OutsideService {
    let mut outside = OutsideNode::default();
    outside.name.clone_from(&node.name);
    outside.address.clone_from(&node.address);
    outside.datacenter.clone_from(&node.datacenter);
    outside.id.clone_from(&node.id);
    outside.meta.clone_from(&node.meta);
    outside.tagged_addresses.clone_from(&node.tagged_addresses);
    outside.checks = checks_of(node, "");
    OutsideService::new(
        outside,
        instance.map(|instance| convert_instance(node, instance)),
    )
}

/// The key of an instance of Consul in [`Cluster::instances_by_origin`].
pub(super) fn origin_of(node: &Node, instance: &Instance, cluster: &Cluster) -> (String, String) {
    if !node.has_agent() {
        return (
            String::new(),
            convert(node, Some(instance)).path().to_string(),
        );
    }
    (
        cluster
            .hosts
            .get(&node.name)
            .map_or(&node.name, |host| &host.name)
            .clone(),
        instance.id.clone(),
    )
}

fn convert_instance(node: &Node, instance: &Instance) -> ServiceEntry {
    let mut entry = ServiceEntry::new(&instance.name, instance.port);
    entry.id = Some(instance.id.clone());
    entry.address.clone_from(&instance.address);
    entry.tags.clone_from(&instance.tags);
    entry.meta.clone_from(&instance.meta);
    entry.weight = instance.weights.passing.max(1);
    entry.when_all_fail = WhenAllFail::Empty;
    entry.checks = checks_of(node, &instance.id);
    // Only the role `consul_api` reads these.
    entry
        .extra
        .insert("Passing".to_owned(), entry.weight.into());
    entry
        .extra
        .insert("Warning".to_owned(), instance.weights.warning.into());
    for (tag, tagged) in &instance.tagged_addresses {
        entry.extra.entry("TaggedAddresses").or_insert(Value::Null)[tag] =
            json!([tagged.address, tagged.port]);
    }
    if instance.enable_tag_override {
        entry
            .extra
            .insert("EnableTagOverride".to_owned(), true.into());
    }
    entry
}

fn checks_of(node: &Node, instance: &str) -> BTreeMap<String, CheckState> {
    let mut states = BTreeMap::new();
    for check in node
        .checks
        .iter()
        .filter(|check| check.instance == instance)
    {
        let health = Health {
            status: check.status(),
            output: short_line(&check.output),
        };
        let state = CheckState {
            name: check.name.clone(),
            notes: check.notes.clone(),
            instance: instance.to_owned(),
            kind: String::new(),
            health,
        };
        states.insert(check.id.clone(), state);
    }
    states
}

/// The same for all spellings of an object. The fields with `@` are those that the node adds.
fn version(json: &[u8]) -> Version {
    let mut value: Value = serde_json::from_slice(json).unwrap_or_default();
    if let Some(fields) = value.as_object_mut() {
        fields.retain(|name, _| !name.starts_with('@'));
    }
    value.sort_all_objects();
    Version::of(&[value.to_string().as_bytes()])
}

impl OutsideServices {
    pub(super) async fn plan(
        site: &Site,
        client: &ApiClient,
        winner: Winner,
        ledger: &mut Ledger,
        gaps: &mut Gaps,
        plan: &mut Plan,
    ) -> Result<Self, CliError> {
        let here = cluster::find_entries(client, TABLE, "srv/")
            .await?
            .unwrap_or_default();
        let mut all = OutsideServices {
            here,
            winner,
            writes: Vec::new(),
        };
        let mut former: Vec<String> = ledger
            .names()
            .iter()
            .filter_map(|name| name.strip_prefix(LEDGER_FOLDER))
            .map(str::to_owned)
            .collect();
        for node in site.nodes.iter().filter(|node| !node.has_agent()) {
            for instance in node
                .instances
                .iter()
                .map(Some)
                .chain(node.instances.is_empty().then_some(None))
            {
                let outside = convert(node, instance);
                let path = outside.path().to_string();
                former.retain(|other| *other != path);
                let id = outside.id().unwrap_or_default();
                let subject = instance
                    .map_or_else(|| node.name.clone(), |_| format!("{id} on {}", node.name));
                let body = match body_of(&outside, instance) {
                    Ok(body) => body,
                    Err(obstacle) => {
                        gaps.add_expected(&node.name, id, "it cannot move");
                        plan.add(Kind::OutsideService, subject, Verdict::CannotMove, obstacle);
                        continue;
                    }
                };
                if !all.here.by_key.contains_key(&path) {
                    ledger
                        .settle_by_history(&format!("{LEDGER_FOLDER}{path}"), client, TABLE, &path)
                        .await?;
                }
                let action = match all.decide(&path, Some(body), ledger) {
                    Step::Keep(reason) => {
                        gaps.add(&node.name, id, "its entry was changed or deleted here");
                        plan.add(
                            Kind::OutsideService,
                            subject,
                            Verdict::Differs,
                            format!("/{path}: {reason}"),
                        );
                        continue;
                    }
                    Step::Create => "to write to",
                    Step::Replace => "to update in",
                    _ => "in",
                };
                if node.checks_for(id).next().is_some() {
                    let detail = format!(
                        "{action} /{path}. Nothing runs its checks: their status stays until a program writes another"
                    );
                    plan.remark(Kind::OutsideService, subject, Verdict::Differs, detail);
                } else {
                    plan.add(
                        Kind::OutsideService,
                        subject,
                        Verdict::Same,
                        format!("{action} /{path}"),
                    );
                }
            }
        }
        all.plan_deletions(former, ledger, plan);
        Ok(all)
    }

    /// `former` has the paths that an earlier import has written, and Consul no longer has.
    fn plan_deletions(&mut self, former: Vec<String>, ledger: &mut Ledger, plan: &mut Plan) {
        for path in former {
            let (verdict, detail) = match self.decide(&path, None, ledger) {
                Step::Delete => (Verdict::Same, "to delete, because Consul no longer has it"),
                Step::Keep(reason) => (Verdict::Differs, reason),
                _ => continue,
            };
            plan.add(Kind::OutsideService, path, verdict, detail);
        }
    }

    fn decide(&mut self, path: &str, body: Option<Vec<u8>>, ledger: &mut Ledger) -> Step {
        let present = self
            .here
            .by_key
            .get(path)
            .map(|entry| version(entry.record.text.as_deref().unwrap_or_default().as_bytes()));
        let wanted = body.as_deref().map(version);
        let mut decision = ledger.decide(
            format!("{LEDGER_FOLDER}{path}"),
            wanted.unwrap_or_default(),
            present.unwrap_or_default(),
        );
        if self.winner == Winner::Consul {
            ledger.overrule(&mut decision);
        }
        let step = decision.step;
        if step.writes() {
            self.writes.push((path.to_owned(), body, decision));
        }
        step
    }

    /// What it would write.
    pub(super) fn pending(&self) -> impl Iterator<Item = &Decision> {
        self.writes.iter().map(|(_, _, decision)| decision)
    }

    pub(super) async fn apply(
        self,
        client: &ApiClient,
        ledger: &mut Ledger,
    ) -> Result<(), CliError> {
        for (path, body, decision) in self.writes {
            ledger.announce(&decision, self.here.revision);
            ledger.save(client).await?;
            let request = match body {
                Some(body) => routes::registry_entry(&path)
                    .put()
                    .content("application/json", body),
                None => routes::registry_entry(&path).delete(),
            };
            let revision = self
                .here
                .by_key
                .get(&path)
                .map_or(0, |entry| entry.record.revision);
            client
                .write::<IgnoredAny>(request.if_revision(Some(revision)))
                .await?;
            ledger.confirm(&decision);
        }
        ledger.save(client).await
    }
}

/// The JSON of an entry, or why there can be none.
fn body_of(outside: &OutsideService, instance: Option<&Instance>) -> Result<Vec<u8>, String> {
    if instance.is_some_and(|instance| !instance.kind.is_empty()) {
        return Err("hivemind has no service mesh; let its clients connect directly".to_owned());
    }
    let (_, entry) = outside.to_entry().map_err(|error| error.to_string())?;
    Ok(entry.into_body(None).to_vec())
}
