//! The metrics of the whole cluster, which each voter has. What it cannot find out is marked in
//! `hivemind_unknown`.

use std::collections::{BTreeMap, BTreeSet};

use hivemind_api::model::{MemberState, StateMachineReport, VoterGroup};
use hivemind_core::ids::NodeId;
use hivemind_core::problem::{MemberProblem, ProblemKind};
use hivemind_core::time::Timestamp;
use hivemind_core::view::View;
use hivemind_core::wire::region::RegionName;
use hivemind_core::{Diagnosis, MAX_NAMED_HOSTS};

use super::regions::RegionList;
use super::sources::{ClusterMetrics, region_voters, seems_to_run};
use super::text::{MetricsText, labels};
use super::{sites, system};
use crate::conversions::state;
use crate::state::member_metrics::{Limited, Ranked, ServiceMetrics};
use crate::state::scrape_cache::GroupMetrics;

#[derive(Clone)]
struct DownHost {
    name: String,
    is_ephemeral: bool,
}

impl Ranked for DownHost {
    const LIMIT: usize = 1_000;

    fn rank(&self) -> impl Ord + use<> {
        !self.is_ephemeral
    }
}

pub(super) fn write(
    text: &mut MetricsText,
    cluster: &ClusterMetrics,
    last_backup: Option<Timestamp>,
) {
    let view = &cluster.view;
    let down_hosts = down_hosts(cluster);
    write_hosts(text, &down_hosts);
    let sites = sites::count_hosts(view);
    sites::write_hosts(text, &sites.items);
    // The limit applies again, because the list may be from another member.
    let services = Limited::merge(cluster.services().as_slice());
    write_services(text, &services.items);
    if let Some(list) = cluster.problems.as_deref() {
        write_problems(text, &list.member_problems());
        let causes = list.causes();
        write_causes(text, &causes);
        write_affected_hosts(text, &causes);
    }
    if let Some(groups) = &cluster.groups {
        write_groups(text, view, groups);
        write_versions(text, &groups.state_machines);
    }
    let regions = RegionList::new(cluster.regions());
    regions.write(text);
    let disks = cluster
        .members
        .iter()
        .filter_map(|(node, metrics)| Some((view.member(*node)?.name.as_str(), metrics.disk?)));
    system::write_disks(text, &disks.collect::<Vec<_>>());
    text.gauge(
        "hivemind_last_backup_timestamp_seconds",
        "When the last complete backup was saved. 0: the voter knows of none.",
        last_backup.map_or(0, |time| time.0 / 1000),
    );
    write_unknown(text, cluster, &regions);
    let omitted = [
        ("hosts", down_hosts.omitted),
        ("sites", sites.omitted),
        ("services", services.omitted),
        ("streams", regions.streams.omitted),
        ("consumers", regions.consumers.omitted),
    ];
    let omitted = omitted.map(|(part, count)| (labels(&[("part", part)]), count));
    text.gauges(
        "hivemind_omitted",
        "Items that have no series because of the limits.",
        omitted,
    );
}

fn write_unknown(text: &mut MetricsText, cluster: &ClusterMetrics, regions: &RegionList<'_>) {
    let view = &cluster.view;
    let voters = region_voters(view);
    // A voter of the cluster is scraped itself, and a host that is down has its own alert.
    let lacks_disk = |node: &NodeId| {
        !view.cluster_state.is_voter(*node)
            && seems_to_run(view, *node)
            && cluster.members.iter().all(|(other, _)| other != node)
    };
    let parts = [
        ("hosts", view.condition.stale),
        ("services", cluster.services().is_none()),
        (
            "problems",
            !cluster
                .problems
                .as_ref()
                .is_some_and(|list| list.is_complete),
        ),
        ("groups", cluster.groups.is_none()),
        ("disks", voters.values().flatten().any(lacks_disk)),
        ("consumers", regions.may_omit_backlog()),
    ];
    let parts = parts.map(|(part, is_unknown)| (labels(&[("part", part)]), u8::from(is_unknown)));
    let with_records = voters.keys().filter(|name| {
        !RegionName::new(name).is_ok_and(|name| view.cluster_state.is_state_machine(&name))
    });
    let of_regions = with_records.map(|name| {
        (
            labels(&[("part", "region"), ("region", name)]),
            u8::from(!regions.has(name)),
        )
    });
    text.gauges(
        "hivemind_unknown",
        "1 if the voter cannot find out this part of the cluster's metrics.",
        parts.into_iter().chain(of_regions),
    );
}

/// Without a quorum, no host is marked as failed. So the members that this voter cannot reach count
/// too.
fn down_hosts(cluster: &ClusterMetrics) -> Limited<DownHost> {
    let view = &cluster.view;
    let is_ephemeral = |key| {
        cluster
            .ephemeral_hosts
            .as_ref()
            .is_some_and(|hosts| hosts.contains_key(key))
    };
    let absent = view
        .cluster_state
        .absent_hosts()
        .values()
        .map(|host| &*host.member);
    let unreachable = view
        .known_members()
        .filter(|member| state(view, member.node) == MemberState::Unreachable);
    let by_name: BTreeMap<_, _> = absent
        .chain(unreachable)
        .map(|member| (&member.name, is_ephemeral(&member.key)))
        .collect();
    Limited::new(
        by_name
            .into_iter()
            .map(|(name, is_ephemeral)| DownHost {
                name: name.to_string(),
                is_ephemeral,
            })
            .collect(),
    )
}

fn write_hosts(text: &mut MetricsText, down: &Limited<DownHost>) {
    text.gauge(
        "hivemind_hosts_down",
        "Hosts that are down, with the ephemeral ones.",
        down.items.len() + down.omitted,
    );
    let hosts = down.items.iter().map(|host| {
        (
            labels(&[
                ("host", &host.name),
                ("ephemeral", &host.is_ephemeral.to_string()),
            ]),
            1,
        )
    });
    text.gauges(
        "hivemind_host_down",
        "1 for each host that is down, until it returns or is gone.",
        hosts,
    );
}

fn write_services(text: &mut MetricsText, services: &[ServiceMetrics]) {
    let instances = services.iter().flat_map(|service| {
        let counts = [
            ("healthy", service.healthy),
            ("failing", service.failing),
            ("down", service.down),
            ("drained", service.drained),
        ];
        counts.map(|(state, count)| {
            (
                labels(&[("service", &service.name), ("state", state)]),
                count,
            )
        })
    });
    text.gauges(
        "hivemind_service_instances",
        "Instances of a service: healthy, failing, down with their host, or drained.",
        instances,
    );
    let lost = services.iter().map(|service| {
        (
            labels(&[("service", &service.name)]),
            u8::from(service.is_lost),
        )
    });
    text.gauges(
        "hivemind_service_lost",
        "1 if a service has lost its last healthy instance.",
        lost,
    );
}

/// The list of the cluster has a limit of its own.
fn write_problems(text: &mut MetricsText, problems: &[MemberProblem]) {
    let count = |kind| {
        problems
            .iter()
            .filter(|one| one.problem.finding.kind == kind)
            .count()
    };
    let by_kind = ProblemKind::ALL.map(|kind| (labels(&[("kind", kind.name())]), count(kind)));
    text.gauges(
        "hivemind_cluster_problems",
        "Lasting problems of all hosts by kind.",
        by_kind,
    );
    let mut by_host: BTreeMap<String, usize> = BTreeMap::new();
    for one in problems {
        *by_host
            .entry(labels(&[
                ("host", one.member.as_str()),
                ("kind", one.problem.finding.kind.name()),
            ]))
            .or_default() += 1;
    }
    text.gauges(
        "hivemind_host_problems",
        "Lasting problems of each host that reports any, by kind.",
        by_host,
    );
}

fn write_causes(text: &mut MetricsText, causes: &[Diagnosis]) {
    let mut by_id = BTreeMap::new();
    for cause in causes {
        let effects = cause
            .effects
            .iter()
            .map(|effect| (effect, cause.id.as_str()));
        // Of several messages with one id, the first is the most severe.
        for (problem, cause) in [(cause, "")].into_iter().chain(effects) {
            let Diagnosis {
                id,
                kind,
                subject,
                severity,
                ..
            } = problem;
            let subject = subject.to_string();
            let series = labels(&[
                ("id", id),
                ("kind", kind.name()),
                ("subject", &subject),
                ("severity", severity.name()),
                ("cause", cause),
            ]);
            by_id.entry(id).or_insert((series, 1));
        }
    }
    text.gauges(
        "hivemind_problem",
        "1 for each problem. If it follows from another one, cause has the id of that.",
        by_id.into_values(),
    );
}

/// The id of a problem of a service or role has no host, so alerts look it up here.
fn write_affected_hosts(text: &mut MetricsText, causes: &[Diagnosis]) {
    let series = causes.iter().flat_map(|cause| {
        let hosts: BTreeSet<_> = cause
            .descriptions()
            .flat_map(Diagnosis::affected_hosts)
            .collect();
        let named = hosts.into_iter().take(MAX_NAMED_HOSTS);
        named.map(|host| (labels(&[("id", &cause.id), ("host", host.as_str())]), 1))
    });
    text.gauges(
        "hivemind_problem_host",
        "1 for each host that reports a problem as its own, up to five for each problem.",
        series,
    );
}

fn write_versions(text: &mut MetricsText, machines: &[StateMachineReport]) {
    let mut gauge = |name, help, value: fn(&StateMachineReport) -> Option<u32>| {
        text.gauges(
            name,
            help,
            machines
                .iter()
                .filter_map(|machine| Some((labels(&[("group", &machine.name)]), value(machine)?))),
        );
    };
    gauge(
        "hivemind_state_machine_version",
        "The version with which a state machine applies commands.",
        |machine| machine.version,
    );
    gauge(
        "hivemind_state_machine_newest_version",
        "The highest version that one of its programs supports.",
        |machine| machine.newest_version,
    );
}

/// The name of a region has no space.
fn label_of(group: &VoterGroup) -> &str {
    group.region.as_deref().unwrap_or("control plane")
}

fn write_groups(text: &mut MetricsText, view: &View, metrics: &GroupMetrics) {
    // A new group has no quorum to lose. A group that waits after a recovery has data, so that is
    // an outage.
    let new = view
        .cluster_state
        .regions()
        .values()
        .filter(|region| !region.has_started && region.recovered_from.is_none());
    let waiting: Vec<&str> = new.map(|region| region.name.as_str()).collect();
    let started: Vec<&VoterGroup> = metrics
        .groups
        .iter()
        .filter(|group| !waiting.contains(&label_of(group)))
        .collect();
    let contents = started.iter().map(|group| {
        let content = match &group.region {
            None => "membership",
            Some(name)
                if metrics
                    .state_machines
                    .iter()
                    .any(|machine| machine.name == *name) =>
            {
                "state machine"
            }
            Some(_) => "records",
        };
        (
            labels(&[("group", label_of(group)), ("content", content)]),
            1,
        )
    });
    text.gauges(
        "hivemind_group_info",
        "What a group keeps: the membership, records, or a state machine.",
        contents,
    );
    let samples = |value: fn(&VoterGroup) -> u64| {
        started
            .iter()
            .map(move |group| (labels(&[("group", label_of(group))]), value(group)))
    };
    text.gauges(
        "hivemind_group_has_quorum",
        "1 if the control plane, a region or a state machine has a leader with a majority.",
        samples(|group| group.has_quorum.into()),
    );
    text.gauges(
        "hivemind_group_tolerated_failures",
        "How many more voters of the group may fail.",
        samples(|group| group.tolerated_failures),
    );
    text.gauges(
        "hivemind_group_voters",
        "The voters of the group, running or not.",
        samples(|group| group.copies.len() as u64),
    );
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn the_limits_keep_the_lost_service_and_the_lasting_host() {
        let service = |number| ServiceMetrics {
            name: format!("s\"{number}"),
            is_lost: number == 2_999,
            ..ServiceMetrics::default()
        };
        let of_member = Limited {
            items: (0..3_000).map(service).collect(),
            omitted: 5,
        };
        let services = Limited::merge(&[&of_member]);
        assert_eq!(services.omitted, 2_005);
        let host = |number| DownHost {
            name: format!("h{number}"),
            is_ephemeral: number != 2_999,
        };
        let mut text = MetricsText::default();
        write_services(&mut text, &services.items);
        write_hosts(&mut text, &Limited::new((0..3_000).map(host).collect()));

        let series: Vec<&str> = text
            .0
            .lines()
            .filter(|line| !line.starts_with('#'))
            .collect();
        assert_eq!(series.len(), 5_000 + 1_000 + 1);
        assert!(series.contains(&r#"hivemind_service_lost{service="s\"2999"} 1"#));
        assert!(series.contains(&r#"hivemind_host_down{host="h2999",ephemeral="false"} 1"#));
        assert!(series.contains(&"hivemind_hosts_down 3000"));
    }
}
