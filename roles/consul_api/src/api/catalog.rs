//! `/v1/catalog` and `/v1/health`: computes a response from the directory.

use std::collections::{BTreeMap, BTreeSet};
use std::sync::Arc;

use hivemind_sections::catalog::{CheckState, ServiceEntry, names};
use hivemind_sections::{Datacenters, HealthStatus, own_node};
use hivemind_types::ids::NodeId;
use serde_json::{Value, json};

use super::filter::Filter;
use super::objects::{self, indexed, sample_host, status_name};
use super::reply::Refusal;
use super::request::Request;
use crate::directory::{Directory, Host, Hosts, Indexes};

#[derive(Clone, Copy, Debug, PartialEq, Eq, Hash)]
pub(super) enum List {
    Names,
    Nodes,
    /// A node with its services by their ids.
    ServicesOfNode,
    /// A node with a list of its services.
    ServiceListOfNode,
    ChecksOfNode,
    Instances,
    InstancesWithChecks,
    ChecksOfService,
    ChecksInState,
}

impl List {
    fn is_of_one_node(self) -> bool {
        matches!(
            self,
            List::ServicesOfNode | List::ServiceListOfNode | List::ChecksOfNode
        )
    }
}

/// All that decides a response, besides the directory.
#[derive(Clone, Debug, PartialEq, Eq, Hash)]
pub(super) struct Query {
    list: List,
    /// The node, service or state in the path, in lower case.
    name: String,
    tags: Vec<String>,
    only_passing: bool,
    /// The names and values that the metadata of a node must have.
    node_meta: Vec<(String, String)>,
    filter: Filter,
    /// `None`: this host's datacenter.
    datacenter: Option<String>,
    /// The node in `near`, and its site.
    near: Option<(NodeId, Option<String>)>,
}

/// The node to which the first hosts of a response are nearest. A cluster with one datacenter keeps
/// the order of the names.
pub(super) fn near(request: &Request<'_>) -> Option<(NodeId, Option<String>)> {
    let name = request.text("near")?;
    if !request.datacenters().are_several() {
        return None;
    }
    let view = request.node.view()?;
    let host = match name {
        "_agent" => view.cluster_state.host(view.node)?,
        name => {
            names::hosts_of_node(name).find_map(|name| view.cluster_state.host_by_name(&name))?
        }
    };
    Some((host.node, host.site().map(str::to_owned)))
}

fn node(host: &Host, datacenter: &str) -> Value {
    indexed(objects::node(host, datacenter), host.indexes.node)
}

fn service(host: &Host, id: &str, instance: &ServiceEntry) -> Value {
    indexed(objects::service(id, instance), host.indexes.of_instance(id))
}

fn check(host: &Host, (id, check): (&String, &CheckState)) -> Value {
    indexed(objects::check(host, (id, check)), host.indexes.of_check(id))
}

/// An instance with the fields of its node, so it changes with both.
fn flat_service(host: &Host, id: &str, instance: &ServiceEntry, datacenter: &str) -> Value {
    let Indexes { create, modify } = host.indexes.of_instance(id);
    let modify = modify.max(host.indexes.node.modify);
    let node = objects::node(host, datacenter);
    let flat = objects::flat_service(node, objects::service(id, instance));
    indexed(flat, Indexes { create, modify })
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
            node_meta: Vec::new(),
            filter: Filter::All(Vec::new()),
            datacenter: None,
            near: None,
        };
        let node_meta = if list.is_of_one_node() {
            Vec::new()
        } else {
            request
                .all("node-meta")
                .map(|pair| pair.split_once(':').unwrap_or((pair, "")))
                .map(|(name, value)| (name.to_owned(), value.to_owned()))
                .collect()
        };
        Ok(Query {
            list,
            name: name.to_lowercase(),
            tags: request.all("tag").map(str::to_owned).collect(),
            only_passing: request.boolean("passing")?.unwrap_or(false),
            node_meta,
            filter: Filter::parse(request.text("filter"), || {
                all.rows(&sample_host(&all.name), "").into()
            })?,
            datacenter: request
                .other_datacenter
                .as_ref()
                .map(|other| other.name.clone()),
            near: near(request),
        })
    }

    /// Whether a host is in the datacenter of this query.
    pub(super) fn includes(&self, host: &Host, datacenters: &Datacenters) -> bool {
        datacenters.includes(self.datacenter.as_deref(), host.datacenter.as_deref())
    }

    /// Hosts with a lower rank come first: the node in `near`, and then its site.
    pub(super) fn rank(&self, node: NodeId, host: &Host) -> u8 {
        match &self.near {
            Some((near, _)) if *near == node => 0,
            Some((_, site)) if *site == host.site => 1,
            Some(_) | None => 2,
        }
    }

    /// The hosts on which the response depends.
    pub(super) fn hosts(&self, directory: &Directory) -> Hosts {
        match self.list {
            List::Names | List::Nodes | List::ChecksInState => directory.hosts.clone(),
            List::Instances | List::InstancesWithChecks | List::ChecksOfService => directory
                .services
                .get(&self.name)
                .cloned()
                .unwrap_or_default(),
            List::ServicesOfNode | List::ServiceListOfNode | List::ChecksOfNode => {
                directory.hosts_named(&self.name)
            }
        }
    }

    /// Whether a change of one of these hosts raises the index, even if the response stays the
    /// same.
    ///
    /// Proxies wait on one route, and then read others: the checks of an instance do not show its
    /// port. So as in Consul, an index covers the whole subject of its route, whatever the filters
    /// select.
    pub(super) fn is_signal(&self, old: &Host, new: &Host) -> bool {
        let is_other_node = old.id != new.id
            || old.address != new.address
            || old.meta != new.meta
            || old.outside_node != new.outside_node;
        match self.list {
            List::Nodes => is_other_node,
            List::Names | List::ServicesOfNode | List::ServiceListOfNode => {
                is_other_node || old.instances != new.instances
            }
            List::ChecksOfNode | List::ChecksInState => old != new,
            List::Instances | List::InstancesWithChecks | List::ChecksOfService => {
                is_other_node
                    || !self.instances_on(old).eq(self.instances_on(new))
                    || !self.checks_on(old).eq(self.checks_on(new))
            }
        }
    }

    /// The instances of the service in the path, whatever their tags.
    fn instances_on<'a>(
        &self,
        host: &'a Host,
    ) -> impl Iterator<Item = (&'a String, &'a Arc<ServiceEntry>)> {
        host.instances
            .iter()
            .filter(|(_, instance)| self.has_name_of(instance))
    }

    /// The checks that count for those instances.
    fn checks_on<'a>(&self, host: &'a Host) -> impl Iterator<Item = (&'a String, &'a CheckState)> {
        let counts = move |id: &str| {
            id.is_empty()
                || host
                    .instances
                    .get(id)
                    .is_some_and(|instance| self.has_name_of(instance))
        };
        host.checks
            .iter()
            .filter(move |(_, check)| counts(&check.instance))
    }

    fn has_name_of(&self, instance: &ServiceEntry) -> bool {
        instance.name.to_lowercase() == self.name
    }

    fn selects(&self, instance: &ServiceEntry) -> bool {
        self.has_name_of(instance)
            && self.tags.iter().all(|wanted| {
                instance
                    .tags
                    .iter()
                    .any(|tag| names::is_same_tag(tag, wanted))
            })
    }

    fn with_checks(
        &self,
        host: &Host,
        id: &str,
        instance: &ServiceEntry,
        datacenter: &str,
    ) -> Option<Value> {
        let mut checks: Vec<_> = host.checks_of(id).collect();
        checks.sort_by_cached_key(|(_, check)| &check.instance);
        let is_selected = !self.only_passing
            || checks
                .iter()
                .all(|(_, check)| check.health.status == HealthStatus::Passing);
        let checks = checks.into_iter().map(|one| check(host, one));
        is_selected.then(|| {
            Value::from_iter([
                ("Node", node(host, datacenter)),
                ("Service", service(host, id, instance)),
                ("Checks", checks.collect()),
            ])
        })
    }

    /// The objects of one host that the filter accepts.
    fn rows(&self, host: &Host, datacenter: &str) -> Vec<Value> {
        let instances = &host.instances;
        let checks = host.checks.iter();
        let selected = instances
            .iter()
            .filter(|(_, instance)| self.list == List::Names || self.selects(instance));
        let is_listed = |instance: &str, status| match self.list {
            List::ChecksOfService => instances
                .get(instance)
                .is_some_and(|instance| self.selects(instance)),
            List::ChecksInState => self.name == "any" || self.name == status_name(status),
            _ => true,
        };
        let mut rows = match self.list {
            List::Nodes => vec![node(host, datacenter)],
            List::ServicesOfNode | List::ServiceListOfNode => instances
                .iter()
                .map(|(id, instance)| service(host, id, instance))
                .collect(),
            List::Names | List::Instances => selected
                .map(|(id, instance)| flat_service(host, id, instance, datacenter))
                .collect(),
            List::InstancesWithChecks => selected
                .filter_map(|(id, instance)| self.with_checks(host, id, instance, datacenter))
                .collect(),
            List::ChecksOfNode | List::ChecksOfService | List::ChecksInState => checks
                .filter(|(_, check)| is_listed(&check.instance, check.health.status))
                .map(|one| check(host, one))
                .collect(),
        };
        rows.retain(|row| self.filter.accepts(row));
        rows
    }

    /// An outside node as the service in the path describes it, if another service disagrees.
    /// Clients also choose by these fields.
    fn with_own_node(&self, host: &Host) -> Option<Host> {
        if host.outside_node.is_none()
            || !matches!(
                self.list,
                List::Instances | List::InstancesWithChecks | List::ChecksOfService
            )
        {
            return None;
        }
        // An instance that agrees with the shared node relies on its address.
        let mut nodes = self
            .instances_on(host)
            .map(|(_, instance)| own_node(instance))
            .collect::<Option<Vec<_>>>()?;
        let own = nodes
            .pop()
            .filter(|last| nodes.iter().all(|other| other.address == last.address))?;
        let mut described = Host {
            meta: own.meta.clone(),
            outside_node: Some(own),
            ..host.clone()
        };
        // This description of the node changes with the instances that carry it.
        described.indexes.node.modify = self
            .instances_on(host)
            .map(|(id, _)| host.indexes.of_instance(id).modify)
            .fold(host.indexes.node.modify, u64::max);
        Some(described)
    }

    /// What one host adds to the response, as JSON. So a change of one host among thousands
    /// converts only that one.
    pub(super) fn part(&self, host: &Host, own_datacenter: &str) -> String {
        let datacenter = self.datacenter.as_deref().unwrap_or(own_datacenter);
        let own = self.with_own_node(host);
        let host = own.as_ref().unwrap_or(host);
        if !self
            .node_meta
            .iter()
            .all(|(name, value)| host.meta.get(name) == Some(value))
        {
            return String::new();
        }
        let rows = self.rows(host, datacenter).into_iter();
        match self.list {
            List::ServiceListOfNode => {
                json!({ "Node": node(host, datacenter), "Services": rows.collect::<Value>() })
                    .to_string()
            }
            List::ServicesOfNode => {
                let services: Value = rows
                    .map(|row| (row["ID"].as_str().unwrap_or_default().to_owned(), row))
                    .collect();
                json!({ "Node": node(host, datacenter), "Services": services }).to_string()
            }
            List::Names => rows
                .map(|row| json!([row["ServiceName"], row["ServiceTags"]]).to_string())
                .collect::<Vec<_>>()
                .join(","),
            _ => rows
                .map(|row| row.to_string())
                .collect::<Vec<_>>()
                .join(","),
        }
    }

    /// The response with these parts, none of which is empty.
    pub(super) fn join(&self, parts: &[&str]) -> String {
        let array = format!("[{}]", parts.join(","));
        match self.list {
            List::ServicesOfNode => parts.last().unwrap_or(&"null").to_string(),
            List::ServiceListOfNode => parts
                .last()
                .unwrap_or(&r#"{"Node":null,"Services":null}"#)
                .to_string(),
            List::Names => {
                let mut names = BTreeMap::<String, BTreeSet<String>>::new();
                let pairs: Vec<(String, Vec<String>)> =
                    serde_json::from_str(&array).expect("the parts are such pairs");
                for (name, tags) in pairs {
                    names.entry(name).or_default().extend(tags);
                }
                json!(names).to_string()
            }
            _ => array,
        }
    }
}
