//! Says which names a drain leaves without a healthy instance, and what stays drained after a
//! resume.
//!
//! These are only warnings, so a failed lookup never changes the exit status.

use std::collections::BTreeSet;
use std::time::Duration;

use hivemind_api::model::{ListedInstance, Listeners, MemberState, ServiceStatus, Status};
use hivemind_sections::catalog::ServiceKey;
use hivemind_sections::catalog::names::{ServiceNames, is_same_tag};
use tokio::time::timeout;

use crate::connection::client::ApiClient;
use crate::connection::pagination::{ServiceDetails, fetch_all};
use crate::error::CliError;
use crate::terminal::printer::Printer;

/// A partitioned host can drain its services, and must not wait long for other hosts.
const LOOKUP_TIMEOUT: Duration = Duration::from_secs(5);

/// The result of a read that the command can do without.
pub(super) struct Lookup<T>(Result<T, CliError>);

impl<T> Lookup<T> {
    pub(super) async fn run(read: impl Future<Output = Result<T, CliError>>) -> Self {
        Lookup(timeout(LOOKUP_TIMEOUT, read).await.unwrap_or_else(|_| {
            let seconds = LOOKUP_TIMEOUT.as_secs();
            Err(CliError::NoAnswer(format!(
                "no response within {seconds} s"
            )))
        }))
    }

    /// If the read has failed, says what was not checked. Call it after the change has succeeded.
    pub(super) fn or_note(self, subject: &str, printer: &Printer) -> Option<T> {
        if let Err(error) = &self.0 {
            let cause = error
                .message()
                .unwrap_or_default()
                .replace("; nothing was changed", "");
            printer.note(&format!("cannot check {subject}: {cause}"));
        }
        self.0.ok()
    }
}

/// Like [`warn_of_emptied_names`], for the selected instances on the node's own host.
pub(crate) async fn warn_of_own_drain(
    client: &ApiClient,
    is_selected: impl Fn(&ListedInstance) -> bool,
    printer: &Printer,
) {
    let lookup = Lookup::run(async {
        let status: Status = client.get("/api/v1/status").await?;
        Ok((status.name, fetch_all(client, "/api/v1/services").await?))
    })
    .await;
    if let Some((host, list)) = lookup.or_note("whether other instances remain", printer) {
        let is_drained =
            |one: &ListedInstance| one.detail.instance.host == host && is_selected(one);
        warn_of_emptied_names(client, &list, is_drained, printer).await;
    }
}

/// Warns of each service and tag that only the drained instances could serve. These are on one
/// host. The list need not show their drain yet.
pub(super) async fn warn_of_emptied_names(
    client: &ApiClient,
    list: &ServiceDetails,
    is_drained: impl Fn(&ListedInstance) -> bool,
    printer: &Printer,
) {
    let warn = |name: &str, scope: &str| {
        let doubt = if list.complete {
            ""
        } else {
            "as far as this node knows, "
        };
        printer.note(&format!(
            "warning: {doubt}{name} has no other healthy instance{scope}, so its clients may fail until you resume it"
        ));
    };
    let (drained, others): (Vec<_>, Vec<_>) = list.services.iter().partition(|one| is_drained(one));
    let everywhere = emptied_names(&drained, &others);
    for name in &everywhere {
        warn(name, "");
    }

    // Consul's names do not fall back to another datacenter, which consists of whole sites.
    let Some(own) = drained.first() else { return };
    let mut in_site = others.clone();
    in_site.retain(|other| other.site == own.site);
    if emptied_names(&drained, &in_site) == everywhere {
        return;
    }
    let lookup = Lookup::run(client.get::<Listeners>("/api/v1/listeners")).await;
    let listeners = lookup.or_note("the names of Consul's datacenters", printer);
    let mut servers = listeners.iter().flat_map(|listeners| &listeners.hosts);
    let Some(server) = servers.find(|server| !server.datacenters.is_empty()) else {
        return;
    };
    let datacenter_of = |one: &ListedInstance| {
        server
            .datacenters
            .get(one.site.as_deref().unwrap_or_default())
    };
    let Some(datacenter) = datacenter_of(own) else {
        return;
    };
    let mut in_datacenter = others;
    // The list does not show the datacenter of an instance outside the cluster.
    in_datacenter.retain(|other| {
        other.detail.instance.member_id.is_none() || datacenter_of(other) == Some(datacenter)
    });
    for name in emptied_names(&drained, &in_datacenter).difference(&everywhere) {
        warn(name, &format!(" in Consul's datacenter {datacenter}"));
    }
}

/// The services and tags of `drained` that none of the `others` can serve. A whole service stands
/// for its tags.
fn emptied_names(drained: &[&ListedInstance], others: &[&ListedInstance]) -> BTreeSet<String> {
    let mut names = BTreeSet::new();
    // A worker has no clients that could fail.
    for own in drained.iter().filter(|own| !own.worker) {
        let service = format!("the service `{}`", own.written_name());
        let substitutes: Vec<_> = others
            .iter()
            .filter(|other| can_replace(other, own))
            .collect();
        if substitutes.is_empty() {
            names.insert(service);
            continue;
        }
        for tag in own.all_tags() {
            let mut remaining = substitutes.iter().flat_map(|other| other.all_tags());
            if !remaining.any(|other| is_same_tag(other, tag)) {
                names.insert(format!("the tag `{tag}` of {service}"));
            }
        }
    }
    names
}

/// Whether `other` can serve the clients that find `own` by the name of its service.
fn can_replace(other: &ListedInstance, own: &ListedInstance) -> bool {
    let instance = &other.detail.instance;
    if instance.name != own.detail.instance.name {
        return false;
    }
    let passes = matches!(
        instance.status,
        ServiceStatus::Unchecked | ServiceStatus::Passing | ServiceStatus::Warning
    ) && !other.lost_listener;
    let is_healthy = other.kept || (passes && instance.state != MemberState::Restarting);
    let is_on_same_ship = !other.withheld_addresses.is_empty() && other.site == own.site;
    let is_reachable =
        !instance.addresses.is_empty() || other.host_name.is_some() || is_on_same_ship;
    // In DNS, `my_db` finds only the instances that are spelled so.
    let spellings =
        |one: &ListedInstance| ServiceNames::new(one.written_name(), &[]).with_addresses;
    is_healthy && is_reachable && spellings(other).is_superset(&spellings(own))
}

/// One line for each instance of a resumed host that has a drain of its own. `None` if that is
/// unknown.
pub(super) async fn remaining_drains(
    client: &ApiClient,
    host: &str,
    printer: &Printer,
) -> Option<Vec<String>> {
    // In a list from before the resume, the drain of the host would hide the others.
    let lookup = Lookup::run(fetch_all(
        client,
        "/api/v1/services?down=true&consistency=linearizable",
    ))
    .await;
    let list: ServiceDetails = lookup.or_note("whether services stay drained", printer)?;
    let mut lines = Vec::new();
    for listed in &list.services {
        let one = &listed.detail.instance;
        if one.host != host || one.status != ServiceStatus::Draining {
            continue;
        }
        let service = &one.name;
        let instance = ServiceKey::Port(service.clone(), one.port);
        let mut line = format!("{instance} stays drained");
        if !one.output.is_empty() {
            line += &format!(" ({})", one.output);
        }
        line += &match listed.failure_behind_drain() {
            Some(_) => format!(", and its health check fails; see `hivemind services {service}`"),
            None => format!("; to end that, run `hivemind service resume {service}` on {host}"),
        };
        lines.push(line);
    }
    let knows_host = list.complete
        || list
            .services
            .iter()
            .any(|one| one.detail.instance.host == host);
    knows_host.then_some(lines)
}

#[cfg(test)]
mod tests {
    use serde_json::{Value, json};

    use super::*;

    fn primary_with(changes: &Value) -> ListedInstance {
        let mut fields = json!({
            "name": "my-db", "written_name": "my_db", "host": "db1", "port": 5432, "tags": ["primary"],
            "addresses": ["10.0.0.1"], "state": "reachable", "status": "passing", "weight": 1, "served": true,
        });
        for (name, value) in changes.as_object().unwrap() {
            fields[name] = value.clone();
        }
        serde_json::from_value(fields).unwrap()
    }

    #[test]
    fn a_name_is_emptied_unless_its_clients_can_use_another_instance() {
        for (other, emptied) in [
            (json!({ "tags": ["PRIMARY"] }), None),
            (json!({ "status": "warning" }), None),
            (json!({ "status": "unknown", "kept": true }), None),
            (json!({ "addresses": [], "host_name": "a.org" }), None),
            (json!({ "tags": ["replica"] }), Some("primary")),
            (json!({ "name": "web" }), Some("my_db")),
            (json!({ "written_name": null }), Some("my_db")),
            (json!({ "status": "failing" }), Some("my_db")),
            (json!({ "lost_listener": true }), Some("my_db")),
            (json!({ "status": "unknown" }), Some("my_db")),
            (json!({ "status": "draining" }), Some("my_db")),
            (json!({ "status": "maintenance" }), Some("my_db")),
            (json!({ "state": "restarting" }), Some("my_db")),
            (
                json!({ "addresses": [], "withheld_addresses": ["10.0.0.2"], "site": "aurora" }),
                Some("my_db"),
            ),
        ] {
            let names = emptied_names(&[&primary_with(&json!({}))], &[&primary_with(&other)]);
            let quoted: Vec<_> = names
                .iter()
                .filter_map(|name| name.split('`').nth(1))
                .collect();
            assert_eq!(quoted, emptied.as_slice(), "{other}");
        }
    }
}
