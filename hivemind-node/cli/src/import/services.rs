//! Translates the services of this host's agent, each into a host file with all checks that count
//! for it.

use std::collections::{BTreeMap, BTreeSet};

use hivemind_sections::HealthStatus;
use hivemind_sections::catalog::names;
use hivemind_sections::limits::MAX_WEIGHT;

use super::checks::{Check, without_effect};
use super::consul::agent_files::{AgentFiles, Definition, invalid};
use super::consul::fields::Fields;
use super::consul::site::Site;
use super::gaps::{Gaps, UNTIL_REGISTRATION, UNTIL_REPORT};
use super::host_files::HostFiles;
use super::ledger::Step;
use super::plan::{Kind, Plan, Verdict};
use super::toml_table::TomlTable;
use crate::error::CliError;

const NO_MESH: &str = "hivemind has no service mesh; let its clients connect directly";
const IN_OTHER_FILE: &str = "the agent has it from another file; pass all its files and folders";

struct Service {
    id: String,
    table: TomlTable,
    /// Each is a sentence.
    differences: Vec<String>,
    /// Why it cannot move, and what to do.
    obstacle: Option<String>,
}

/// The services and checks in the files of the agent.
#[derive(Default)]
pub(super) struct Services {
    by_id: BTreeMap<String, Service>,
    /// By the position of their definition in the files.
    checks: BTreeMap<usize, Check>,
    /// The position of each check, by its id.
    positions: BTreeMap<String, usize>,
    /// The positions of the checks of each instance. Those under `None` count for all.
    positions_by_instance: BTreeMap<Option<String>, Vec<usize>>,
}

/// The checks that only the running agent has. Each map has the id of the first such check of an
/// instance, or of the empty one for all.
#[derive(Default)]
struct OtherChecks<'a> {
    failing: BTreeMap<&'a str, &'a str>,
    /// They are in a file of the agent that the import has not read.
    unread: BTreeMap<&'a str, &'a str>,
}

/// The first check in a map of [`OtherChecks`] that counts for an instance.
fn check_for<'a>(checks: &BTreeMap<&str, &'a str>, instance: &str) -> Option<&'a str> {
    checks
        .get(instance)
        .into_iter()
        .chain(checks.get(""))
        .copied()
        .min()
}

impl Services {
    pub(super) fn translate(files: &AgentFiles) -> Result<Self, CliError> {
        let mut all = Services::default();
        for Definition { file, fields } in files.services.iter().cloned() {
            all.add_service(fields)
                .map_err(|reason| invalid(&file, &reason))?;
        }
        for Definition { file, fields } in files.checks.iter().cloned() {
            let check = Check::translate(fields, None).map_err(|reason| invalid(&file, &reason))?;
            all.add_check(check);
        }
        for (position, check) in &all.checks {
            all.positions_by_instance
                .entry(check.instance.clone())
                .or_default()
                .push(*position);
        }
        Ok(all)
    }

    fn add_service(&mut self, mut fields: Fields) -> Result<(), String> {
        let name = fields.text("name")?.ok_or("a service has no `name`")?;
        let id = fields.text("id")?.unwrap_or_else(|| name.clone());
        let mut checks = [fields.blocks("checks")?, fields.blocks("check")?].concat();
        checks.retain(|check| !check.clone().rest().is_empty());
        let is_numbered = checks.len() > 1;
        for (number, check) in (1..).zip(checks) {
            let default_id = if is_numbered {
                format!("service:{id}:{number}")
            } else {
                format!("service:{id}")
            };
            self.add_check(Check::of_service(check, &id, default_id)?);
        }
        let mut service = Service::translate(id.clone(), &name, fields)?;
        if self.by_id.contains_key(&id) {
            service
                .differences
                .push("It has several definitions, and the last one counts".to_owned());
        }
        self.by_id.insert(id, service);
        Ok(())
    }

    /// As in Consul, a check replaces an earlier one with its id.
    fn add_check(&mut self, mut check: Check) {
        let position = self.checks.last_key_value().map_or(0, |(last, _)| last + 1);
        if let Some(earlier) = self.positions.insert(check.id.clone(), position) {
            self.checks.remove(&earlier);
            check
                .differences
                .push("It has several definitions, and the last one counts".to_owned());
        }
        self.checks.insert(position, check);
    }

    fn checks_of(&self, id: &str) -> impl Iterator<Item = &Check> {
        let lists =
            [None, Some(id.to_owned())].map(|instance| self.positions_by_instance.get(&instance));
        let positions: BTreeSet<&usize> = lists.into_iter().flatten().flatten().collect();
        positions.into_iter().map(|position| &self.checks[position])
    }

    /// Why a service gets no file. Without one of its checks, it would be in DNS while it is dead.
    fn obstacle(&self, service: &Service, others: &OtherChecks<'_>) -> Option<String> {
        if let Some(check) = self
            .checks_of(&service.id)
            .find(|check| check.obstacle.is_some())
        {
            return Some(format!(
                "its check {} cannot move; replace that, and run the import again",
                check.id
            ));
        }
        if let Some(check) = check_for(&others.failing, &service.id) {
            return Some(format!(
                "it would pass here, but fails in Consul by {check}, which is in no file; end that, and run the import again"
            ));
        }
        service.obstacle.clone()
    }

    fn other_checks<'a>(&self, site: &'a Site) -> OtherChecks<'a> {
        let mut others = OtherChecks::default();
        for check in site
            .own_checks
            .values()
            .filter(|check| !self.has_check(&check.id))
        {
            if check.status() == HealthStatus::Failing {
                others.failing.entry(&check.instance).or_insert(&check.id);
            }
            if site.agent.has_check_in_files(&check.id) {
                others.unread.entry(&check.instance).or_insert(&check.id);
            }
        }
        others
    }

    fn has_check(&self, id: &str) -> bool {
        self.positions.contains_key(id)
    }

    fn file_text(&self, service: &Service) -> String {
        let mut text = "# From `hivemind import consul`. If you change or delete this file, later imports leave it so.\n".to_owned();
        text += &format!("[[service]]\n{}", service.table.lines);
        for check in self.checks_of(&service.id) {
            text += &format!("\n[[service.checks]]\n{}", check.table.lines);
        }
        text
    }

    /// Decides what happens to each host file. `files` is `None` if this machine has no directory
    /// for them.
    pub(super) fn plan(
        &self,
        site: &Site,
        mut files: Option<&mut HostFiles>,
        gaps: &mut Gaps,
        plan: &mut Plan,
    ) -> Result<(), CliError> {
        let others = self.other_checks(site);
        let mut obstacles = BTreeMap::new();
        let mut texts = BTreeMap::new();
        for (id, service) in &self.by_id {
            // An earlier import may have written the file with that check, so the file stays.
            if let Some(check) = check_for(&others.unread, id) {
                gaps.add(
                    &site.agent.node_name,
                    id,
                    "the import has not read all its checks",
                );
                plan.add(
                    Kind::Service,
                    id,
                    Verdict::CannotMove,
                    format!("it needs the check {check}, and {IN_OTHER_FILE}"),
                );
                continue;
            }
            let no_folder = || {
                files.is_none().then(|| {
                    "run the import on the host of the agent, which needs the role host".to_owned()
                })
            };
            match self.obstacle(service, &others).or_else(no_folder) {
                Some(obstacle) => drop(obstacles.insert(id.clone(), obstacle)),
                None => drop(texts.insert(id.clone(), self.file_text(service))),
            }
        }
        let mut moved = BTreeSet::new();
        if let Some(files) = &mut files {
            files.plan_deletions(|id| self.by_id.contains_key(id) || site.may_have(id), plan)?;
            // A file from an earlier import would lack a check, and keep a dead service in DNS.
            for (id, obstacle) in &mut obstacles {
                match files.withdraw(id)? {
                    Step::Delete => {
                        *obstacle += &format!(". Until then, {} is deleted", files.name_of(id))
                    }
                    Step::Keep(_) => {
                        *obstacle += &format!(
                            ". {} was changed here, and still publishes it",
                            files.name_of(id)
                        )
                    }
                    _ => {}
                }
            }
            obstacles.extend(files.remove_invalid(&mut texts)?);
            for (id, text) in texts {
                let step = files.decide(&id, text)?;
                self.plan_service(
                    &self.by_id[&id],
                    step,
                    &files.name_of(&id),
                    site,
                    gaps,
                    plan,
                );
                moved.insert(id);
            }
        }
        for (id, obstacle) in obstacles {
            gaps.add_expected(&site.agent.node_name, &id, "it cannot move");
            plan.add(Kind::Service, id, Verdict::CannotMove, obstacle);
        }
        self.plan_checks(&moved, plan);
        self.plan_registered(site, gaps, plan);
        Ok(())
    }

    fn plan_service(
        &self,
        service: &Service,
        step: Step,
        file: &str,
        site: &Site,
        gaps: &mut Gaps,
        plan: &mut Plan,
    ) {
        let node = &site.agent.node_name;
        let action = match step {
            Step::Keep(reason) => {
                gaps.add(
                    node,
                    &service.id,
                    "its host file was changed or deleted here",
                );
                plan.add(
                    Kind::Service,
                    &service.id,
                    Verdict::Differs,
                    format!("{file}: {reason}"),
                );
                return;
            }
            Step::Create => format!("to write to {file}"),
            Step::Replace => format!("to update in {file}"),
            _ => format!("in {file}"),
        };
        if self.checks_of(&service.id).any(|check| check.has_ttl) {
            gaps.add_expected(node, &service.id, UNTIL_REPORT);
        }
        let mut differences = service.differences.clone();
        if !site.may_have(&service.id) {
            differences.push("The running agent does not have it".to_owned());
        }
        plan.add_moved(Kind::Service, &service.id, action, &differences);
    }

    fn plan_checks(&self, moved: &BTreeSet<String>, plan: &mut Plan) {
        for check in self.checks.values() {
            let mut differences = check.differences.clone();
            let action = match (&check.obstacle, &check.instance) {
                (Some(obstacle), _) => Err(obstacle.clone()),
                (None, Some(id)) if moved.contains(id) => Ok(format!("in the file of {id}")),
                (None, Some(id)) => Err(format!(
                    "its service {id} gets no host file; register the check with that service"
                )),
                (None, None) if moved.is_empty() => {
                    Err("it has no service to count for; add it to the host file of one".to_owned())
                }
                (None, None) => {
                    differences
                        .push("It does not count for services that programs register".to_owned());
                    Ok("in the file of each service".to_owned())
                }
            };
            match (action, &check.remark) {
                (Ok(action), Some(remark)) if differences.is_empty() => {
                    plan.remark(
                        Kind::Check,
                        &check.id,
                        Verdict::Differs,
                        format!("{action}. {remark}"),
                    );
                }
                (Ok(action), remark) => {
                    differences.extend(remark.clone());
                    plan.add_moved(Kind::Check, &check.id, action, &differences);
                }
                (Err(obstacle), _) => {
                    plan.add(Kind::Check, &check.id, Verdict::CannotMove, obstacle)
                }
            }
        }
    }

    /// What the agent has besides the files. Its API does not return the definitions of checks. A
    /// host file would also keep the application from registering its service again.
    fn plan_registered(&self, site: &Site, gaps: &mut Gaps, plan: &mut Plan) {
        let again = "it was registered through the API; after the switch, restart its program or repeat the registration";
        for (id, instance) in site
            .own_instances
            .iter()
            .filter(|(id, _)| !self.by_id.contains_key(*id))
        {
            let is_in_other_file = instance.kind.is_empty() && site.agent.has_in_files(id);
            if is_in_other_file {
                gaps.add(
                    &site.agent.node_name,
                    id,
                    "the import has not read its file",
                );
                plan.add(Kind::Service, id, Verdict::CannotMove, IN_OTHER_FILE);
                continue;
            }
            if !instance.kind.is_empty() {
                gaps.add_expected(&site.agent.node_name, id, "it cannot move");
                plan.add(Kind::Service, id, Verdict::CannotMove, NO_MESH);
                continue;
            }
            gaps.add_expected(&site.agent.node_name, id, UNTIL_REGISTRATION);
            if instance.is_of_nomad() {
                plan.remark(
                    Kind::Service,
                    id,
                    Verdict::CannotMove,
                    "Nomad registers it again after the switch",
                );
            } else {
                plan.add_about(
                    &format!("registered {}", instance.name),
                    Kind::Service,
                    id,
                    Verdict::CannotMove,
                    again,
                );
            }
        }
        for (id, check) in site.own_checks.iter().filter(|(id, _)| !self.has_check(id)) {
            let registered = "it is in none of these files; register it again after the switch";
            let detail = if site.agent.has_check_in_files(id) {
                IN_OTHER_FILE
            } else {
                registered
            };
            if check.instance.is_empty() || self.by_id.contains_key(&check.instance) {
                plan.add(Kind::Check, id, Verdict::CannotMove, detail);
            } else {
                // The line of its service needs the decision.
                plan.remark(Kind::Check, id, Verdict::CannotMove, detail);
            }
        }
    }
}

impl Service {
    fn translate(id: String, name: &str, mut fields: Fields) -> Result<Self, String> {
        let mut service = Service {
            id,
            table: TomlTable::default(),
            differences: Vec::new(),
            obstacle: None,
        };
        service.table.text("name", name);
        service.table.text("id", &service.id);
        let port = fields.number("port")?;
        service.table.plain("port", port);
        if port == 0 {
            let advice = "a host file needs a port; add one, or register the service on Consul's port after the switch";
            service.obstacle = Some(advice.to_owned());
        }
        if fields.text("kind")?.is_some() {
            service.obstacle = Some(NO_MESH.to_owned());
        }
        if let Some(address) = fields.text("address")? {
            service.table.text("address", &address);
        }
        service.add_tags(name, fields.texts("tags")?);
        service
            .table
            .pairs("meta", fields.map::<String>("meta", "a text")?);
        service.add_weights(fields.block("weights")?)?;
        // Consul never answers with an instance that fails.
        service.table.text("when_all_fail", "empty");
        // A host file needs no token.
        fields.has("token");
        service.differences.extend(without_effect(fields));
        Ok(service)
    }

    fn add_tags(&mut self, name: &str, mut tags: Vec<String>) {
        let count = tags.len();
        let mut seen = BTreeSet::new();
        tags.retain(|tag| !tag.is_empty() && seen.insert(tag.clone()));
        if tags.len() < count {
            self.differences
                .push("It loses its empty and repeated tags".to_owned());
        }
        let changes_case =
            |tag: &String| names::plain_label(tag).is_some_and(|label| label != *tag);
        if name != name.to_ascii_lowercase() || tags.iter().any(changes_case) {
            self.differences.push(
                "Lists have its name, and tags that are DNS labels, in lower case".to_owned(),
            );
        }
        self.table.texts("tags", &tags);
    }

    fn add_weights(&mut self, mut weights: Fields) -> Result<(), String> {
        let passing = weights.number("passing")?;
        if passing > 1 {
            self.table.plain("weight", passing.min(MAX_WEIGHT.into()));
        }
        if passing > MAX_WEIGHT.into() {
            self.differences
                .push(format!("Its weight is {MAX_WEIGHT}, which is the limit"));
        }
        if weights.number("warning")? > 1 {
            self.differences
                .push("Its weight for warnings is 1".to_owned());
        }
        self.differences.extend(without_effect(weights));
        Ok(())
    }
}
