//! Finds the hosts that are down, and the partitioned sites.
//!
//! They follow from the replicated state, and from the failure reports that all voters get.
//! So each voter lists the same ones.

use std::collections::{BTreeMap, BTreeSet};
use std::time::Duration;

use hivemind_membership::control::{ABSENT_AFTER_MS, ControlPlane};
use hivemind_membership::suspects::Suspects;
use hivemind_types::member_watch;
use hivemind_types::{
    Outage, ProblemSeverity, ProblemSubject, QUORUM_PROBLEM, Symptom, SymptomReport,
};

use super::sites::cut_off;
use crate::cluster_state::ClusterState;
use crate::duration_text;
use crate::ids::{NodeId, NodeName, SectionKind};
use crate::problem::ProblemKind;
use crate::time::{Now, Timestamp};
use crate::view::View;
use crate::wire::member_info::MemberInfo;
use crate::wire::region::RegionName;

/// More hosts than this are one problem. The leader's own status also names at most this many
/// sites.
const MAX_SEPARATE: usize = 8;
/// The maximum number of hosts that a larger outage lists as its effects.
const MAX_PARTS: usize = 100;
/// The leader usually removes a failed member within this time of its first report.
const REMOVAL_TIME_MS: u64 = 4_000;

struct SilentHost<'a> {
    name: &'a NodeName,
    /// `None` if it has never started.
    member: Option<&'a MemberInfo>,
    since: Timestamp,
    status: Silence,
}

#[derive(Clone, Copy, PartialEq, Eq)]
enum Silence {
    /// This voter hears nothing from its site. The mark "cut off" follows some seconds later.
    Hidden,
    CutOff,
    /// It has just failed, or keeps its membership.
    Failed,
    /// It has been down for some time, and the leader reports that.
    Absent,
}

/// The hosts that the voters do not hear, as one voter knows them, without planned stops.
pub(super) struct SilentHostList<'a> {
    state: &'a ClusterState,
    log_time: Timestamp,
    hosts: Vec<SilentHost<'a>>,
}

impl<'a> SilentHostList<'a> {
    /// `missed_aboard`: the hosts that their own ship cannot reach. The voters mark these as
    /// partitioned too, but the link is not the cause.
    pub(super) fn new(
        state: &'a ClusterState,
        control: &'a ControlPlane,
        suspects: &Suspects,
        missed_aboard: &BTreeSet<NodeId>,
        is_planned: impl Fn(&NodeName) -> bool,
        now: Now,
    ) -> Self {
        let log_time = control.log_time(now);
        let down = state
            .absent_hosts()
            .values()
            .map(|host| &host.member)
            .filter(|member| !control.is_ephemeral_host(&member.key));
        let cut_off = state
            .failed()
            .filter(|node| state.is_cut_off(*node))
            .filter_map(|node| state.member(node));
        let mut hosts = BTreeMap::new();
        for member in down.chain(cut_off) {
            let name = &member.name;
            let since = state
                .absent_hosts()
                .get(name)
                .map_or(log_time, |host| host.since);
            let status = match (
                state.is_cut_off(member.node),
                missed_aboard.contains(&member.node),
            ) {
                (false, _) => Silence::Failed,
                (true, false) => Silence::CutOff,
                (true, true) if control.is_ephemeral_host(&member.key) => continue,
                (true, true) => Silence::Absent,
            };
            hosts.insert(
                name,
                SilentHost {
                    name,
                    member: Some(member),
                    since,
                    status,
                },
            );
        }
        // A leader that hears no host removes none. That outage must not look smaller than one of a
        // single host.
        let leader = control.leader().unwrap_or(NodeId::NONE);
        for (node, reported_at) in suspects.lost_by_quorum(leader, state) {
            let silence_ms = now.time.since(reported_at).as_millis() as u64;
            if let Some(member) = state.member(node)
                && silence_ms >= REMOVAL_TIME_MS
                && !control.is_ephemeral_host(&member.key)
            {
                hosts.entry(&member.name).or_insert(SilentHost {
                    name: &member.name,
                    member: Some(member),
                    since: Timestamp(log_time.0.saturating_sub(silence_ms)),
                    status: if silence_ms < ABSENT_AFTER_MS {
                        Silence::Failed
                    } else {
                        Silence::Absent
                    },
                });
            }
        }
        for enrolled in control.absent_hosts(state, now) {
            let name = &enrolled.name;
            let unknown = SilentHost {
                name,
                member: None,
                since: enrolled.last_seen,
                status: Silence::Absent,
            };
            hosts.entry(name).or_insert(unknown).status = Silence::Absent;
        }
        hosts.retain(|name, _| !is_planned(name));
        SilentHostList {
            state,
            log_time,
            hosts: hosts.into_values().collect(),
        }
    }

    /// Adds the sites ashore that a view hides. Their services are lost before the mark, and would
    /// each be a problem until then.
    pub(super) fn add_hidden_sites(&mut self, view: &View) {
        // Without a quorum, the fault may be on this side.
        if view.unreachable.is_empty() || view.condition.degraded {
            return;
        }
        let state = self.state;
        let mut sites: BTreeMap<&str, Vec<&MemberInfo>> = BTreeMap::new();
        for member in state
            .members()
            .values()
            .filter(|member| !member.is_aboard() && !state.has_failed(member.node))
        {
            if let Some(site) = member.site() {
                sites.entry(site).or_default().push(member);
            }
        }
        // A single voter in its site gets the mark "failed" instead.
        sites.retain(|_, members| !matches!(members[..], [only] if state.is_voter(only.node)));
        let is_hidden = |member: &&MemberInfo| {
            !view.is_reachable(member.node) && state.restarting_until(member.node).is_none()
        };
        for member in sites
            .into_values()
            .filter(|members| members.iter().all(is_hidden))
            .flatten()
        {
            self.hosts.push(SilentHost {
                name: &member.name,
                member: Some(member),
                since: self.log_time,
                status: Silence::Hidden,
            });
        }
    }

    /// All outages, with `reporter` as the member that reports them.
    pub(super) fn outages(&self, reporter: &NodeName) -> Vec<Outage> {
        let mut outages = Vec::new();
        let mut covered = BTreeSet::new();
        for (site, hosts) in self.lost_sites() {
            covered.extend(hosts.iter().map(|host| host.name));
            outages.extend(self.with_parts(self.site_symptom(site, &hosts), &hosts, reporter));
        }
        let others: Vec<&SilentHost<'_>> = self
            .hosts
            .iter()
            .filter(|host| !covered.contains(host.name))
            .collect();
        if others.len() > MAX_SEPARATE {
            outages.extend(self.with_parts(many_hosts(&others), &others, reporter));
            return outages;
        }
        for host in others {
            let is_voter = host
                .member
                .is_some_and(|member| self.state.is_voter(member.node));
            let part_of = is_voter.then(|| QUORUM_PROBLEM.to_owned());
            outages.push(Outage {
                part_of,
                ..self.outage(self.host_symptom(host), &[host], reporter)
            });
        }
        outages
    }

    /// What the leader shows as its own problems, in its status and its metrics.
    pub(super) fn symptoms_of_leader(&self) -> Vec<Symptom> {
        let absent: Vec<&SilentHost<'_>> = self
            .hosts
            .iter()
            .filter(|host| host.status == Silence::Absent)
            .collect();
        let mut symptoms = if absent.len() > MAX_SEPARATE {
            vec![many_hosts(&absent).explained_by(absent.iter().map(|host| host.subject()))]
        } else {
            absent.iter().map(|host| self.host_symptom(host)).collect()
        };
        let sites = self
            .lost_sites()
            .into_iter()
            .filter(|(_, hosts)| hosts.iter().any(|host| host.lacks_link()));
        let sites = sites.map(|(site, hosts)| self.site_symptom(site, &hosts));
        symptoms.extend(
            sites
                .filter(|symptom| !symptom.is_notice())
                .take(MAX_SEPARATE),
        );
        symptoms
    }

    /// The sites that are partitioned or wholly down, each with the hosts that belong to that
    /// problem.
    fn lost_sites(&self) -> BTreeMap<&'a str, Vec<&SilentHost<'a>>> {
        let mut sites: BTreeMap<&str, Vec<&SilentHost<'_>>> = BTreeMap::new();
        for host in &self.hosts {
            if let Some(site) = host.member.and_then(MemberInfo::site) {
                sites.entry(site).or_default().push(host);
            }
        }
        if sites.is_empty() {
            return sites;
        }
        let silent: BTreeSet<&NodeName> = self.hosts.iter().map(|host| host.name).collect();
        let running =
            self.state.members().values().filter(|member| {
                !self.state.has_failed(member.node) && !silent.contains(&member.name)
            });
        let heard: BTreeSet<&str> = running.filter_map(|member| member.site()).collect();
        sites.retain(|site, hosts| {
            // A host that has failed before a voyage stays a problem of its own.
            if heard.contains(site) || hosts.len() == 1 || hosts.iter().any(|host| host.is_at_sea())
            {
                hosts.retain(|host| host.lacks_link());
            }
            !hosts.is_empty()
        });
        sites
    }

    fn with_parts(
        &self,
        symptom: Symptom,
        hosts: &[&SilentHost<'_>],
        reporter: &NodeName,
    ) -> Vec<Outage> {
        let whole = self.outage(symptom, hosts, reporter);
        let id = whole.report.id();
        let mut outages = vec![whole];
        for &host in hosts
            .iter()
            .filter(|host| !host.lacks_link())
            .take(MAX_PARTS)
        {
            outages.push(Outage {
                part_of: Some(id.clone()),
                ..self.outage(self.host_symptom(host), &[host], reporter)
            });
        }
        outages
    }

    fn outage(&self, symptom: Symptom, hosts: &[&SilentHost<'_>], reporter: &NodeName) -> Outage {
        // Some of the hosts may have failed long before.
        let first_mark = hosts
            .iter()
            .filter(|host| host.lacks_link())
            .map(|host| host.since)
            .min();
        let since = first_mark
            .or_else(|| hosts.iter().map(|host| host.since).max())
            .expect("an outage has a host");
        let roles = hosts
            .iter()
            .filter_map(|host| host.member)
            .flat_map(|member| &member.roles);
        let lost = hosts
            .iter()
            .map(|host| host.subject())
            .chain(roles.map(|role| ProblemSubject::Role(role.name.to_string())))
            .collect();
        let is_lasting = hosts.iter().any(|host| {
            matches!(host.status, Silence::CutOff | Silence::Absent)
                || self.silence(host) >= Duration::from_millis(ABSENT_AFTER_MS)
        });
        Outage {
            report: SymptomReport {
                member: reporter.clone(),
                since,
                symptom,
            },
            lost,
            part_of: None,
            is_lasting,
        }
    }

    fn silence(&self, host: &SilentHost<'_>) -> Duration {
        Duration::from_millis(self.log_time.0.saturating_sub(host.since.0))
    }

    fn host_symptom(&self, host: &SilentHost<'_>) -> Symptom {
        let name = host.name;
        let lost = host
            .member
            .map(|member| roles_lost_with(self.state, member))
            .unwrap_or_default();
        let roles = if lost.is_empty() {
            String::new()
        } else {
            format!(" No running host has the role {}.", lost.join(" or "))
        };
        let message = format!(
            "{name} is absent: it is not running, or has no contact to the cluster.{roles} If it is gone for good, run \
             `hivemind member delete {name}`"
        );
        Symptom::new(ProblemKind::AbsentHost, "down", message)
            .about(host.subject())
            .with_severity(host.severity())
    }

    fn site_symptom(&self, site: &str, hosts: &[&SilentHost<'_>]) -> Symptom {
        let symptom = |severity, message| {
            cut_off(ProblemKind::AbsentHost, site, message).with_severity(severity)
        };
        let named = if let [only] = hosts {
            only.name.as_str()
        } else {
            "several hosts"
        };
        let message = format!(
            "the voters have no contact with {named} of the site {site}; check its link and its \
             daemons. The site may work autonomously. If a host is gone for good, run `hivemind \
             member delete NAME`"
        );
        if !hosts.iter().all(|host| host.is_at_sea()) {
            return symptom(ProblemSeverity::Critical, message);
        }
        let Some(allowed) = self.state.time_away(site) else {
            let advice =
                format!("If the ship is at sea, allow that: `hivemind site set {site} --away 30d`");
            return symptom(ProblemSeverity::Warning, format!("{message}. {advice}"));
        };
        let time = duration_text::format(allowed);
        // A short contact may not have reached each host.
        if hosts.iter().any(|host| self.silence(host) < allowed) {
            return symptom(
                ProblemSeverity::Notice,
                format!("the ship {site} is away, which is allowed for {time}"),
            );
        }
        symptom(
            ProblemSeverity::Critical,
            format!("the ship {site} has been away for more than the allowed {time}: {message}"),
        )
    }
}

impl SilentHost<'_> {
    fn subject(&self) -> ProblemSubject {
        ProblemSubject::Host(self.name.to_string())
    }

    fn severity(&self) -> ProblemSeverity {
        if self.member.is_some() {
            ProblemSeverity::Critical
        } else {
            ProblemSeverity::Warning
        }
    }

    fn lacks_link(&self) -> bool {
        matches!(self.status, Silence::Hidden | Silence::CutOff)
    }

    fn is_at_sea(&self) -> bool {
        self.lacks_link() && self.member.is_some_and(MemberInfo::is_aboard)
    }
}

/// The serving roles of a host that no other running host has.
pub(super) fn roles_lost_with<'a>(state: &ClusterState, host: &'a MemberInfo) -> Vec<&'a str> {
    let is_lost = |role: &&SectionKind| {
        RegionName::of_role(role).is_none()
            && role.as_str() != member_watch::ROLE
            && state
                .performers(role)
                .all(|other| other.node == host.node || state.has_failed(other.node))
    };
    // A role that reads the configs serves the whole cluster, as a proxy does.
    let serving = host.roles.iter().filter(|role| !role.subscribes.is_empty());
    serving
        .map(|role| &role.name)
        .filter(is_lost)
        .map(SectionKind::as_str)
        .collect()
}

fn many_hosts(hosts: &[&SilentHost<'_>]) -> Symptom {
    let message =
        format!("more than {MAX_SEPARATE} admitted hosts are absent; see `hivemind members --all`");
    let severity = hosts.iter().map(|host| host.severity()).max();
    Symptom::new(ProblemKind::AbsentHost, "hosts-down", message)
        .about(ProblemSubject::Cluster)
        .with_severity(severity.expect("an outage has a host"))
}

/// The hosts with some property that are down or partitioned. Only a complete state knows them.
pub(super) fn down_hosts(
    state: &ClusterState,
    counts: impl Fn(&MemberInfo) -> bool,
) -> Vec<ProblemSubject> {
    let down = state
        .absent_hosts()
        .values()
        .filter(|host| counts(&host.member));
    down.map(|host| ProblemSubject::Host(host.member.name.to_string()))
        .collect()
}
