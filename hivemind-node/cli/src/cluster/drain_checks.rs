//! Refuses a drain that leaves a name without a healthy instance, and says what stays drained after
//! a resume.
//!
//! A partitioned host must still be able to drain, so a failed lookup never changes the exit status.

use std::collections::BTreeSet;
use std::fmt;
use std::time::Duration;

use hivemind_api::model::{
    ListedInstance, Listeners, MemberState, ServiceStatus, Services, Status,
};
use hivemind_sections::catalog::ServiceKey;
use hivemind_sections::catalog::names::{ServiceNames, is_same_tag};
use tokio::time::{Instant, sleep, timeout};

use crate::connection::client::ApiClient;
use crate::connection::pagination::fetch_all;
use crate::error::CliError;
use crate::terminal::printer::Printer;

/// A partitioned host can drain its services, and must not wait long for other hosts.
const LOOKUP_TIMEOUT: Duration = Duration::from_secs(5);
/// A script drains a host right after it has resumed another one. This node gets so long to hear of
/// that.
const SETTLE_TIME: Duration = Duration::from_secs(3);
const POLL_INTERVAL: Duration = Duration::from_millis(250);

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

    /// If the read has failed, says what was not checked.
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

/// Fails if the selected instances of a host are the last healthy ones of a service or tag. Without
/// a name, it is the node's own host.
pub(crate) async fn refuse_outage(
    client: &ApiClient,
    host: Option<&str>,
    is_selected: impl Fn(&ListedInstance) -> bool,
    printer: &Printer,
) -> Result<(), CliError> {
    let deadline = Instant::now() + SETTLE_TIME;
    loop {
        let lookup = Lookup::run(Outage::find(client, host, &is_selected)).await;
        let outage = lookup.or_note("whether other instances remain", printer);
        let Some(outage) = outage.filter(|outage| !outage.names.is_empty()) else {
            return Ok(());
        };
        if !outage.is_certain {
            printer.note(&format!("warning: {outage}"));
            return Ok(());
        }
        if !outage.may_end || Instant::now() >= deadline {
            return Err(CliError::Refused(format!(
                "nothing was drained, because {outage}; pass --allow-outage to drain anyway"
            )));
        }
        sleep(POLL_INTERVAL).await;
    }
}

/// What clients lose with some instances of one host.
pub(super) struct Outage {
    host: String,
    /// The services and tags that only these instances can serve.
    pub(super) names: BTreeSet<String>,
    /// Whether the node knows the instances of all hosts.
    is_certain: bool,
    /// Whether these services have other instances that could become healthy.
    may_end: bool,
}

impl Outage {
    pub(super) async fn find(
        client: &ApiClient,
        host: Option<&str>,
        is_selected: impl Fn(&ListedInstance) -> bool,
    ) -> Result<Outage, CliError> {
        let host = match host {
            Some(host) => host.to_owned(),
            None => client.get::<Status>("/api/v1/status").await?.name,
        };
        let list: Services = fetch_all(client, "/api/v1/services").await?;
        let (lost, others): (Vec<_>, Vec<_>) = list
            .services
            .iter()
            .partition(|one| one.host == host && is_selected(one));
        let mut names = emptied_names(&lost, &others);
        if names.is_empty() {
            names = emptied_in_datacenter(client, &lost, &others).await?;
        }
        let may_end = others.iter().any(|other| {
            let service = &other.name;
            !is_healthy(other) && lost.iter().any(|own| own.name == *service)
        });
        Ok(Outage {
            host,
            names,
            is_certain: list.complete,
            may_end,
        })
    }
}

impl fmt::Display for Outage {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        if !self.is_certain {
            f.write_str("as far as this node knows, ")?;
        }
        let names = Vec::from_iter(self.names.iter().map(String::as_str)).join(", and of ");
        write!(f, "{} has the last healthy instance of {names}", self.host)
    }
}

/// Like [`emptied_names`], for Consul's names. These do not fall back to another datacenter, which
/// consists of whole sites.
async fn emptied_in_datacenter(
    client: &ApiClient,
    drained: &[&ListedInstance],
    others: &[&ListedInstance],
) -> Result<BTreeSet<String>, CliError> {
    let Some(own) = drained.first() else {
        return Ok(BTreeSet::new());
    };
    let mut in_site = others.to_vec();
    in_site.retain(|other| other.site == own.site);
    if emptied_names(drained, &in_site).is_empty() {
        return Ok(BTreeSet::new());
    }
    let listeners: Listeners = client.get("/api/v1/listeners").await?;
    let mut servers = listeners.hosts.iter();
    let server = servers.find(|server| !server.datacenters.is_empty());
    let datacenter_of = |one: &ListedInstance| {
        let site = one.site.as_deref().unwrap_or_default();
        server?.datacenters.get(site)
    };
    let Some(datacenter) = datacenter_of(own) else {
        return Ok(BTreeSet::new());
    };
    let mut in_datacenter = others.to_vec();
    // The list does not show the datacenter of an instance outside the cluster.
    in_datacenter
        .retain(|other| other.member_id.is_none() || datacenter_of(other) == Some(datacenter));
    Ok(emptied_names(drained, &in_datacenter)
        .iter()
        .map(|name| format!("{name} in Consul's datacenter {datacenter}"))
        .collect())
}

/// The services and tags of `drained` that none of the `others` can serve. A whole service stands
/// for its tags.
fn emptied_names(drained: &[&ListedInstance], others: &[&ListedInstance]) -> BTreeSet<String> {
    let mut names = BTreeSet::new();
    // Neither a worker nor an instance that is out of rotation has clients that could fail.
    for own in drained.iter().filter(|own| !own.worker && is_healthy(own)) {
        let service = format!("the service `{}`", own.written_name());
        let substitutes: Vec<_> = others
            .iter()
            .filter(|other| can_replace(other, own))
            .collect();
        if substitutes.is_empty() {
            names.insert(service);
            continue;
        }
        for tag in &own.all_tags {
            let mut remaining = substitutes.iter().flat_map(|other| &other.all_tags);
            if !remaining.any(|other| is_same_tag(other, tag)) {
                names.insert(format!("the tag `{tag}` of {service}"));
            }
        }
    }
    names
}

fn is_healthy(listed: &ListedInstance) -> bool {
    let passes = matches!(
        listed.status,
        ServiceStatus::Unchecked | ServiceStatus::Passing | ServiceStatus::Warning
    ) && !listed.lost_listener;
    listed.kept || (passes && listed.state != MemberState::Restarting)
}

/// Whether `other` can serve the clients that find `own` by the name of its service.
fn can_replace(other: &ListedInstance, own: &ListedInstance) -> bool {
    if other.name != own.name {
        return false;
    }
    let is_on_same_ship = !other.withheld_addresses.is_empty() && other.site == own.site;
    let is_reachable = !other.addresses.is_empty() || other.host_name.is_some() || is_on_same_ship;
    // In DNS, `my_db` finds only the instances that are spelled so.
    let spellings =
        |one: &ListedInstance| ServiceNames::new(one.written_name(), &[]).with_addresses;
    is_healthy(other) && is_reachable && spellings(other).is_superset(&spellings(own))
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
    let list: Services = lookup.or_note("whether services stay drained", printer)?;
    let mut lines = Vec::new();
    for listed in &list.services {
        if listed.host != host || listed.status != ServiceStatus::Draining {
            continue;
        }
        let service = &listed.name;
        let instance = ServiceKey::Port(service.clone(), listed.port);
        let mut line = format!("{instance} stays drained");
        if !listed.output.is_empty() {
            line += &format!(" ({})", listed.output);
        }
        line += &match listed.failure_behind_drain() {
            Some(_) => format!(", and its health check fails; see `hivemind services {service}`"),
            None => format!("; to end that, run `hivemind service resume {service}` on {host}"),
        };
        lines.push(line);
    }
    let knows_host = list.complete || list.services.iter().any(|one| one.host == host);
    knows_host.then_some(lines)
}

#[cfg(test)]
mod tests {
    use serde_json::{Value, json};

    use super::*;

    fn primary_with(changes: &Value) -> ListedInstance {
        let mut fields = json!({
            "id": "db", "name": "my-db", "written_name": "my_db", "host": "db1", "port": 5432, "tags": ["primary"],
            "addresses": ["10.0.0.1"], "state": "reachable", "status": "passing", "weight": 1, "served": true,
            "all_tags": ["primary"], "meta": {}, "checks": {},
        });
        for (name, value) in changes.as_object().unwrap() {
            fields[name] = value.clone();
        }
        serde_json::from_value(fields).unwrap()
    }

    #[test]
    fn a_name_is_emptied_unless_its_clients_can_use_another_instance() {
        for (other, emptied) in [
            (json!({ "all_tags": ["PRIMARY"] }), None),
            (json!({ "status": "warning" }), None),
            (json!({ "status": "unknown", "kept": true }), None),
            (json!({ "addresses": [], "host_name": "a.org" }), None),
            (json!({ "all_tags": ["replica"] }), Some("primary")),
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

    #[test]
    fn the_drain_of_an_instance_that_is_out_of_rotation_empties_nothing() {
        for status in ["failing", "draining", "maintenance"] {
            let own = primary_with(&json!({ "status": status }));
            assert!(emptied_names(&[&own], &[]).is_empty(), "{status}");
        }
    }
}
