//! Compares the health of instances and the DNS answers of both running systems.
//!
//! A difference that nothing can remove before the switch has the verdict "cannot move". It is only
//! a remark here: if it lasts, the plan has a line for its cause.

use std::collections::BTreeSet;

use hivemind_api::model::{ListedInstance, ServiceStatus};
use hivemind_sections::HealthStatus;

use super::cluster::Cluster;
use super::consul::catalog::{Instance, Node};
use super::consul::site::Site;
use super::dns;
use super::dns_answers::DnsServer;
use super::gaps::Gaps;
use super::outside::origin_of;
use super::plan::{Kind, Plan, Verdict};
use crate::error::CliError;

pub(super) fn health(site: &Site, cluster: &Cluster, gaps: &Gaps, plan: &mut Plan) {
    let here = cluster.instances_by_origin();
    for (node, instance) in site.instances() {
        let subject = format!("{} on {}", instance.id, node.name);
        let listed = here.get(&origin_of(node, instance, cluster));
        let Some(difference) = difference(node, instance, listed.copied()) else {
            plan.add(
                Kind::Health,
                subject,
                Verdict::Same,
                status_name(node.status_of(instance)),
            );
            continue;
        };
        // A gap explains only why an instance is not served.
        let is_served = listed.is_some_and(|listed| status_of(listed) != HealthStatus::Failing);
        match gaps.get(node, instance) {
            Some(gap) if gap.is_expected && !is_served => {
                plan.remark(Kind::Health, subject, Verdict::CannotMove, &gap.reason)
            }
            Some(gap) if listed.is_none() => {
                let detail = format!("{difference}: {}", gap.reason);
                plan.add_about(
                    &format!("{}: {detail}", instance.name),
                    Kind::Health,
                    subject,
                    Verdict::Differs,
                    detail,
                );
            }
            _ => plan.add(Kind::Health, subject, Verdict::Differs, difference),
        }
    }
}

fn status_name(status: HealthStatus) -> &'static str {
    match status {
        HealthStatus::Passing => "passing",
        HealthStatus::Warning => "warning",
        HealthStatus::Failing => "critical",
    }
}

fn status_of(listed: &ListedInstance) -> HealthStatus {
    match listed.status {
        ServiceStatus::Passing | ServiceStatus::Unchecked => HealthStatus::Passing,
        ServiceStatus::Warning => HealthStatus::Warning,
        ServiceStatus::Failing
        | ServiceStatus::Draining
        | ServiceStatus::Maintenance
        | ServiceStatus::Unknown => HealthStatus::Failing,
    }
}

fn difference(node: &Node, instance: &Instance, listed: Option<&ListedInstance>) -> Option<String> {
    let Some(listed) = listed else {
        return Some("only Consul has it".to_owned());
    };
    let status = node.status_of(instance);
    if status != status_of(listed) {
        let output = if listed.output.is_empty() {
            String::new()
        } else {
            format!(": {}", listed.output)
        };
        return Some(format!(
            "it is {} in Consul, and {} here{output}",
            status_name(status),
            listed.status.name()
        ));
    }
    let tags = |tags: &[String]| {
        BTreeSet::from_iter(
            tags.iter()
                .filter(|tag| !tag.is_empty())
                .map(|tag| tag.to_lowercase()),
        )
    };
    (instance.port != listed.port || tags(&instance.tags) != tags(&listed.all_tags))
        .then(|| "its port or its tags differ".to_owned())
}

pub(super) async fn dns(
    site: &Site,
    cluster: &Cluster,
    gaps: &Gaps,
    consul: &mut DnsServer,
    own: &mut DnsServer,
    plan: &mut Plan,
) -> Result<(), CliError> {
    let forecasts = dns::forecasts(site, cluster, gaps);
    for (name, _, forecast) in dns::in_zones(&forecasts, &site.agent) {
        let of_consul = consul.ask(&name, forecast.types).await?;
        let here = own.ask(&name, forecast.types).await?;
        forecast.judge(name, &of_consul, &here, plan);
    }
    Ok(())
}
