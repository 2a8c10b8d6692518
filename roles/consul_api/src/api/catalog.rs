//! `/v1/catalog` and `/v1/health`: computes an answer from the directory.

use std::collections::{BTreeMap, BTreeSet};

use hivemind_sections::HealthStatus;
use hivemind_sections::catalog::{ServiceEntry, names};
use serde_json::{Value, json};

use super::filter::Filter;
use super::objects::{check, flat_service, node, sample_host, service, status_name};
use super::reply::Refusal;
use super::request::Request;
use crate::directory::{Directory, Host, Hosts};

#[derive(Clone, Copy, Debug, PartialEq, Eq, Hash)]
pub(super) enum List {
    Names,
    Nodes,
    ServicesOfNode,
    ChecksOfNode,
    Instances,
    InstancesWithChecks,
    ChecksOfService,
    ChecksInState,
}

/// All that decides an answer, besides the directory.
#[derive(Clone, Debug, PartialEq, Eq, Hash)]
pub(super) struct Query {
    list: List,
    /// The node, service or state in the path, in lower case.
    name: String,
    tags: Vec<String>,
    only_passing: bool,
    /// No node has metadata.
    needs_node_meta: bool,
    filter: Filter,
}

impl Query {
    pub(super) fn new(list: List, name: &str, request: &Request<'_>) -> Result<Self, Refusal> {
        if name.is_empty() && !matches!(list, List::Names | List::Nodes) {
            return Err(Refusal::bad("Missing name at the end of the path"));
        }
        let all = Query {
            list,
            name: "any".to_owned(),
            tags: Vec::new(),
            only_passing: false,
            needs_node_meta: false,
            filter: Filter::All(Vec::new()),
        };
        Ok(Query {
            list,
            name: name.to_lowercase(),
            tags: request.all("tag").map(str::to_owned).collect(),
            only_passing: request.boolean("passing")?.unwrap_or(false),
            needs_node_meta: request.has("node-meta"),
            filter: Filter::parse(request.text("filter"), || all.rows(&sample_host(&all.name), "").into())?,
        })
    }

    /// The hosts on which the answer depends.
    pub(super) fn hosts(&self, directory: &Directory) -> Hosts {
        match self.list {
            _ if self.needs_node_meta => Hosts::new(),
            List::Names | List::Nodes | List::ChecksInState => directory.hosts.clone(),
            List::Instances | List::InstancesWithChecks | List::ChecksOfService => {
                directory.services.get(&self.name).cloned().unwrap_or_default()
            }
            List::ServicesOfNode | List::ChecksOfNode => {
                let from_name = directory.hosts.range((self.name.clone(), hivemind_types::ids::NodeId::NONE)..);
                from_name.take_while(|(_, host)| host.name == self.name).map(|(key, host)| (key.clone(), host.clone())).collect()
            }
        }
    }

    fn selects(&self, instance: &ServiceEntry) -> bool {
        instance.name.to_lowercase() == self.name
            && self.tags.iter().all(|wanted| instance.tags.iter().any(|tag| names::is_same_tag(tag, wanted)))
    }

    fn with_checks(&self, host: &Host, id: &str, instance: &ServiceEntry, datacenter: &str) -> Option<Value> {
        let mut checks: Vec<_> = host.checks_of(id).collect();
        checks.sort_by_key(|(_, check)| &check.instance);
        let is_selected = !self.only_passing || checks.iter().all(|(_, check)| check.health.status == HealthStatus::Passing);
        let checks = checks.into_iter().map(|one| check(host, one));
        is_selected
            .then(|| Value::from_iter([("Node", node(host, datacenter)), ("Service", service(id, instance)), ("Checks", checks.collect())]))
    }

    /// The objects of one host that the filter accepts.
    fn rows(&self, host: &Host, datacenter: &str) -> Vec<Value> {
        let instances = &host.instances;
        let checks = host.checks.iter();
        let selected = instances.iter().filter(|(_, instance)| self.list == List::Names || self.selects(instance));
        let is_listed = |instance: &str, status| match self.list {
            List::ChecksOfService => instances.get(instance).is_some_and(|instance| self.selects(instance)),
            List::ChecksInState => self.name == "any" || self.name == status_name(status),
            _ => true,
        };
        let mut rows = match self.list {
            List::Nodes => vec![node(host, datacenter)],
            List::ServicesOfNode => instances.iter().map(|(id, instance)| service(id, instance)).collect(),
            List::Names | List::Instances => {
                selected.map(|(id, instance)| flat_service(node(host, datacenter), service(id, instance))).collect()
            }
            List::InstancesWithChecks => selected.filter_map(|(id, instance)| self.with_checks(host, id, instance, datacenter)).collect(),
            List::ChecksOfNode | List::ChecksOfService | List::ChecksInState => {
                checks.filter(|(_, check)| is_listed(&check.instance, check.health.status)).map(|one| check(host, one)).collect()
            }
        };
        rows.retain(|row| self.filter.accepts(row));
        rows
    }

    /// What one host adds to the answer, as JSON. So a change of one host among thousands converts only that one.
    pub(super) fn part(&self, host: &Host, datacenter: &str) -> String {
        let rows = self.rows(host, datacenter).into_iter();
        match self.list {
            List::ServicesOfNode => {
                let services: Value = rows.map(|row| (row["ID"].as_str().unwrap_or_default().to_owned(), row)).collect();
                json!({ "Node": node(host, datacenter), "Services": services }).to_string()
            }
            List::Names => rows.map(|row| json!([row["ServiceName"], row["ServiceTags"]]).to_string()).collect::<Vec<_>>().join(","),
            _ => rows.map(|row| row.to_string()).collect::<Vec<_>>().join(","),
        }
    }

    /// The answer with these parts, none of which is empty.
    pub(super) fn join(&self, parts: &[&str]) -> String {
        let array = format!("[{}]", parts.join(","));
        match self.list {
            List::ServicesOfNode => parts.last().unwrap_or(&"null").to_string(),
            List::Names => {
                let mut names = BTreeMap::<String, BTreeSet<String>>::new();
                let pairs: Vec<(String, Vec<String>)> = serde_json::from_str(&array).expect("the parts are such pairs");
                pairs.into_iter().for_each(|(name, tags)| names.entry(name).or_default().extend(tags));
                json!(names).to_string()
            }
            _ => array,
        }
    }
}
