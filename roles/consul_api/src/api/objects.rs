//! Nodes, services and checks as JSON.

use hivemind_client::SessionId;
use hivemind_sections::catalog::{OutsideNode, ServiceEntry};
use hivemind_sections::{CheckState, Health, HealthStatus};
use serde_json::{Value, json};

use crate::directory::{Host, Indexes};

/// An object as the catalog has it.
pub(super) fn indexed(mut object: Value, indexes: Indexes) -> Value {
    object["CreateIndex"] = indexes.create.into();
    object["ModifyIndex"] = indexes.modify.into();
    object
}

pub(super) fn status_name(status: HealthStatus) -> &'static str {
    match status {
        HealthStatus::Passing => "passing",
        HealthStatus::Warning => "warning",
        HealthStatus::Failing => "critical",
    }
}

pub(crate) fn node(host: &Host, datacenter: &str) -> Value {
    if let Some(node) = &host.outside_node {
        return json!({
            "ID": node.id, "Node": node.name, "Address": node.address, "Datacenter": datacenter, "Meta": node.meta,
            "TaggedAddresses": node.tagged_addresses,
        });
    }
    let address = host
        .address
        .map(|address| address.to_string())
        .unwrap_or_default();
    let family = if address.contains(':') {
        "ipv6"
    } else {
        "ipv4"
    };
    json!({
        "ID": host.id.map(|bytes| SessionId(bytes).to_string()).unwrap_or_default(),
        "Node": host.name, "Address": address, "Datacenter": datacenter, "Meta": host.meta,
        "TaggedAddresses": { "lan": address, "wan": address, format!("lan_{family}"): address, format!("wan_{family}"): address },
    })
}

pub(crate) fn service(id: &str, instance: &ServiceEntry) -> Value {
    let ServiceEntry {
        name,
        port,
        address,
        tags,
        meta,
        weight,
        extra,
        ..
    } = instance;
    let address = if extra.contains_key(OutsideNode::LENT_ADDRESS) {
        ""
    } else {
        address
    };
    // Any host can publish these. A value of another type would make the whole response unreadable
    // for Go clients.
    let number = |name, default: u16| {
        extra
            .get(name)
            .and_then(Value::as_i64)
            .unwrap_or(default.into())
    };
    let mut service = json!({
        "ID": id, "Service": name, "Tags": tags, "Address": address, "Meta": meta, "Port": port,
        "Weights": { "Passing": number("Passing", *weight.max(&1)), "Warning": number("Warning", 1) },
        "EnableTagOverride": extra.contains_key("EnableTagOverride"),
    });
    for (tag, tagged) in extra
        .get("TaggedAddresses")
        .and_then(Value::as_object)
        .into_iter()
        .flatten()
    {
        service["TaggedAddresses"][tag] =
            json!({ "Address": tagged[0].as_str(), "Port": tagged[1].as_i64() });
    }
    if let Some(path) = extra.get("SocketPath").and_then(Value::as_str) {
        service["SocketPath"] = path.into();
    }
    if let Some(locality) = extra.get("Locality") {
        service["Locality"] =
            json!({ "Region": locality[0].as_str(), "Zone": locality[1].as_str() });
    }
    service
}

/// A node and a service in one object.
pub(super) fn flat_service(node: Value, service: Value) -> Value {
    let fields = |value| match value {
        Value::Object(fields) => fields,
        _ => Default::default(),
    };
    let of_node = fields(node)
        .into_iter()
        .map(|(name, value)| match name.as_str() {
            "Meta" => ("NodeMeta".to_owned(), value),
            _ => (name, value),
        });
    let of_service = fields(service)
        .into_iter()
        .map(|(name, value)| (format!("Service{}", name.replace("Service", "Name")), value));
    of_node.chain(of_service).collect()
}

/// The agent's routes return it like this. Its indexes are constant there, as in Consul.
pub(crate) fn check(host: &Host, (id, check): (&String, &CheckState)) -> Value {
    let (service, tags) = host
        .instances
        .get(&check.instance)
        .map_or(("", &[][..]), |instance| (&instance.name, &instance.tags));
    json!({
        "Node": host.name, "CheckID": id, "Name": check.name, "Notes": check.notes, "Type": check.kind,
        "Status": status_name(check.health.status), "Output": check.health.output,
        "ServiceID": check.instance, "ServiceName": service, "ServiceTags": tags, "Definition": {}, "CreateIndex": 1, "ModifyIndex": 1,
    })
}

/// A host with one of everything. Its JSON shows which fields a filter can name.
pub(super) fn sample_host(service: &str) -> Host {
    let text = || "sample".to_owned();
    let mut host = Host {
        name: text(),
        ..Host::default()
    };
    let health = Health {
        status: HealthStatus::Passing,
        output: text(),
    };
    host.instances
        .insert(text(), ServiceEntry::new(service, 0).into());
    host.checks.insert(
        text(),
        CheckState {
            name: text(),
            notes: text(),
            instance: text(),
            kind: text(),
            health,
        },
    );
    host
}
