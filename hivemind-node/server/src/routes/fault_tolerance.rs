//! Asks the voters of all Raft groups for their state, and says whether a member can stop.

use std::collections::{BTreeMap, BTreeSet};
use std::sync::Arc;
use std::time::Duration;

use axum::response::Response;
use hivemind_api::model::{
    CanStop, ComparisonReport, ComparisonResult, CopyComparison, CopyProgress, Placement,
    SiteVoters, StateMachineReport, VoterCopy, VoterCopyState, VoterGroup,
};
use hivemind_core::groups::{CopyState, GroupHealth, StopObstacle};
use hivemind_core::ids::{GroupId, NodeId};
use hivemind_core::regions::GLOBAL;
use hivemind_core::view::View;
use hivemind_core::wire::command::Refusal;
use hivemind_core::wire::region::RegionName;
use hivemind_core::{ComparisonFinding, Verdict, surveyed_comparisons};
use hivemind_runtime::SurveyError;
use tokio::time::Instant;

use super::members::{MEMBER_NAME, unknown_member};
use super::refusal_error::refusal_error;
use crate::api_error::ApiError;
use crate::conversions::{member_name, member_ref};
use crate::operation::{LOOKUP_PROBLEMS, Operation, Route};
use crate::request::context::RequestContext;
use crate::state::AppState;

/// A voter that has not responded within this time does not count.
const ANSWER_TIMEOUT: Duration = Duration::from_secs(2);

pub(super) const ROUTES: &[Route] = &[Operation::read::<CanStop>(
    "/api/v1/voters/{name}/can-stop",
    "canMemberStop",
    "Whether all Raft groups continue if a member stops now",
)
.path_parameters(&[MEMBER_NAME])
.problems(LOOKUP_PROBLEMS)
.handled_by(|request| Box::pin(can_stop(request)))];

/// The responses of the voters, and the view afterwards.
pub(super) struct Survey {
    pub(super) view: Arc<View>,
    groups: BTreeMap<GroupId, GroupHealth>,
    /// The names of all regions and state machines, also of those on other ships.
    pub(super) names: BTreeMap<GroupId, String>,
}

impl Survey {
    pub(super) async fn run(request: &RequestContext) -> Result<Survey, ApiError> {
        Survey::until(
            &request.app,
            request.deadline.min(Instant::now() + ANSWER_TIMEOUT),
        )
        .await
    }

    /// A survey that belongs to no request.
    pub(super) async fn of_node(app: &AppState) -> Result<Survey, ApiError> {
        Survey::until(app, Instant::now() + ANSWER_TIMEOUT).await
    }

    async fn until(app: &AppState, deadline: Instant) -> Result<Survey, ApiError> {
        let result = app.handle.survey(deadline).await.map_err(|error| {
            let unavailable = ApiError::unavailable(error.to_string());
            match error {
                SurveyError::Busy => unavailable.retry_after(1),
                SurveyError::Stopped => unavailable,
            }
        })?;
        let view = app.view()?;
        let mut names = BTreeMap::from([(GLOBAL, RegionName::GLOBAL.to_owned())]);
        let regions = view.cluster_state.regions().iter();
        names.extend(regions.map(|(group, region)| (*group, region.name.to_string())));
        Ok(Survey {
            view,
            groups: result.groups,
            names,
        })
    }

    /// Whether a member votes in a group. The voters of the cluster must do so in the control plane
    /// and in the region `global`.
    pub(super) fn is_voter(&self, group: GroupId, node: NodeId) -> bool {
        if self.other_ship(group).is_some() {
            return self
                .view
                .cluster_state
                .regions()
                .get(&group)
                .is_some_and(|region| region.reported.contains(&node));
        }
        let of_cluster = [GroupId::CONTROL, GLOBAL];
        let is_concerned = |other: &GroupId| {
            *other == group || (of_cluster.contains(&group) && of_cluster.contains(other))
        };
        self.groups.contains_key(&group)
            && self
                .groups
                .iter()
                .all(|(other, health)| !is_concerned(other) || health.is_voter(node))
    }

    pub(super) fn groups(&self) -> Vec<VoterGroup> {
        self.groups
            .keys()
            .filter_map(|group| self.group(*group))
            .collect()
    }

    /// `None` if the region is on another ship, or was created or deleted meanwhile.
    pub(super) fn group(&self, group: GroupId) -> Option<VoterGroup> {
        let health = self.groups.get(&group)?;
        let region = if group == GroupId::CONTROL {
            None
        } else {
            Some(self.region_name(group)?.to_owned())
        };
        let copy = |node| {
            let state = match health.copy(node) {
                Some(CopyState::Current) => VoterCopyState::Current,
                Some(CopyState::Missing) => VoterCopyState::Missing,
                Some(_) => VoterCopyState::Behind,
                None => VoterCopyState::NoAnswer,
            };
            VoterCopy {
                member: member_ref(&self.view, node),
                state,
            }
        };
        Some(VoterGroup {
            region,
            has_quorum: health.has_quorum(),
            changing: health.is_changing(),
            tolerated_failures: health.tolerated_failures() as u64,
            copies: (&health.hosts() - &self.holders(group))
                .into_iter()
                .map(copy)
                .collect(),
        })
    }

    /// The group of a region or state machine.
    pub(super) fn find(
        &self,
        request: &RequestContext,
        name: &RegionName,
    ) -> Result<GroupId, ApiError> {
        // An entry of the cluster state has a higher id than an unlisted state machine with its
        // name.
        let found = self
            .names
            .iter()
            .rfind(|(_, known)| known.as_str() == name.as_str());
        found
            .map(|(group, _)| *group)
            .ok_or_else(|| refusal_error(request, &Refusal::NoSuchRegion))
    }

    /// The kind and the name of a group, for messages.
    pub(super) fn title(&self, group: GroupId) -> String {
        self.region_name(group).map_or_else(
            || "the control plane".to_owned(),
            |name| format!("the {} {name}", group.kind()),
        )
    }

    pub(super) fn state_machines(&self) -> Vec<StateMachineReport> {
        self.names
            .iter()
            .filter(|(group, _)| group.is_state_machine())
            .map(|(group, name)| self.state_machine(*group, name))
            .collect()
    }

    /// The hosts that keep the data of a state machine for its first voter. They run no replica,
    /// and that is not a failure.
    fn holders(&self, group: GroupId) -> BTreeSet<NodeId> {
        match self.view.cluster_state.regions().get(&group) {
            Some(region)
                if group.is_state_machine()
                    && !region.has_started
                    && region.recovered_from.is_some() =>
            {
                region.leaving.clone()
            }
            _ => BTreeSet::new(),
        }
    }

    fn state_machine(&self, group: GroupId, name: &str) -> StateMachineReport {
        let mut report = StateMachineReport {
            name: name.to_owned(),
            stored_on: self
                .holders(group)
                .into_iter()
                .map(|node| self.name_of(node))
                .collect(),
            ..Default::default()
        };
        let Some(health) = self.health(group) else {
            return report;
        };
        // The leader knows which applications the others run.
        let answers = surveyed_comparisons(health)
            .iter()
            .filter_map(|(node, status)| Some((*node, status.version.as_ref()?)));
        if let Some((_, version)) = answers.max_by_key(|(node, version)| {
            (
                version.current,
                health.leader() == Some(*node),
                version.newest,
            )
        }) {
            report.version = Some(version.current);
            report.newest_version = Some(version.newest);
            report.held_back_by = version
                .held_back_by
                .iter()
                .map(|node| self.name_of(*node))
                .collect();
        }
        report
    }

    pub(super) fn health(&self, group: GroupId) -> Option<&GroupHealth> {
        self.groups.get(&group)
    }

    /// The ship that has a region, if this node could not ask the voters for that reason.
    pub(super) fn other_ship(&self, group: GroupId) -> Option<&str> {
        if self.groups.contains_key(&group) {
            return None;
        }
        let state = &self.view.cluster_state;
        let region = state.regions().get(&group)?;
        state.ship_of_region(region)
    }

    /// The sites and the leaders of all groups.
    pub(super) fn placements(&self) -> Vec<Placement> {
        let groups: BTreeSet<GroupId> = self
            .groups
            .keys()
            .chain(self.view.cluster_state.regions().keys())
            .copied()
            .collect();
        groups
            .into_iter()
            .filter_map(|group| self.placement(group))
            .collect()
    }

    fn placement(&self, group: GroupId) -> Option<Placement> {
        let state = &self.view.cluster_state;
        let health = self.health(group);
        let mut placement = Placement::default();
        if group != GroupId::CONTROL {
            let name = self.region_name(group)?;
            placement.region = Some(name.to_owned());
            placement.leader = health
                .and_then(GroupHealth::leader)
                .map(|leader| member_ref(&self.view, leader));
            placement.leader_site = state.leader_site(name).map(str::to_owned);
            placement.ship = self.other_ship(group).map(str::to_owned);
        }
        let hosts = health
            .map(GroupHealth::hosts)
            .or_else(|| Some(state.regions().get(&group)?.voters.clone()))?;
        let mut by_site: BTreeMap<Option<&str>, Vec<NodeId>> = BTreeMap::new();
        for &node in &hosts {
            by_site.entry(state.site_of(node)).or_default().push(node);
        }
        if by_site.keys().all(Option::is_none) {
            return Some(placement);
        }
        for (site, nodes) in by_site {
            let is_needed = health.map_or(nodes.len() * 2 >= hosts.len(), |health| {
                !health.survives_loss_of(&nodes)
            });
            let voters = nodes
                .into_iter()
                .map(|node| member_ref(&self.view, node))
                .collect();
            placement.sites.push(SiteVoters {
                site: site.map(str::to_owned),
                voters,
                needed: is_needed,
            });
        }
        Some(placement)
    }

    /// The transfers and repairs of all regions.
    pub(super) fn progress(&self) -> Vec<CopyProgress> {
        let mut all = Vec::new();
        for (group, health) in &self.groups {
            let Some(region) = self.region_name(*group) else {
                continue;
            };
            for (node, found) in health.progress() {
                let mut progress =
                    CopyProgress::new(region.to_owned(), member_ref(&self.view, node));
                progress.fetched_bytes = found.fetched_bytes;
                progress.expected_bytes = found.expected_bytes;
                progress.damaged_files = found.damaged_files;
                progress.missing_records = found.missing_records;
                progress.needs_salvage = found.missing_records > 0 && !health.is_in_repair(node);
                all.push(progress);
            }
        }
        all
    }

    /// The comparisons of the replicas of all groups.
    pub(super) fn comparisons(&self) -> Vec<CopyComparison> {
        self.groups
            .keys()
            .filter_map(|group| self.comparison(*group))
            .collect()
    }

    /// The newest that any voter knows. `None` if none has responded, or if the group is not
    /// compared.
    pub(super) fn comparison(&self, group: GroupId) -> Option<CopyComparison> {
        let answers = surveyed_comparisons(self.health(group)?);
        let mut comparison = CopyComparison::default();
        if group != GroupId::CONTROL {
            comparison.region = Some(self.region_name(group)?.to_owned());
        }
        comparison.applied = answers.values().map(|status| status.applied).max()?;
        comparison.pending = answers.values().any(|status| status.is_pending);
        comparison.percent = answers.values().filter_map(|status| status.percent).max();
        comparison.equal_at_ms = answers
            .values()
            .filter_map(|status| status.equal_at)
            .max()
            .map(|time| time.0);
        let last = answers
            .values()
            .filter_map(|status| status.last.as_ref())
            .max_by_key(|verdict| verdict.index);
        comparison.last = last.map(|verdict| self.report_of(verdict));
        for (node, status) in answers {
            if status.has_rewritten {
                comparison.rewritten.push(self.name_of(*node));
            }
            if status.is_checking {
                comparison.checking.push(self.name_of(*node));
            } else if !status.is_damaged {
                comparison.intact.push(self.name_of(*node));
            }
        }
        Some(comparison)
    }

    fn name_of(&self, node: NodeId) -> String {
        member_name(&self.view, node)
    }

    fn report_of(&self, verdict: &Verdict) -> ComparisonReport {
        let name_of = |node: &NodeId| self.name_of(*node);
        ComparisonReport {
            result: match verdict.finding {
                ComparisonFinding::Equal => ComparisonResult::Equal,
                ComparisonFinding::Alone => ComparisonResult::Alone,
                ComparisonFinding::Incomplete => ComparisonResult::Incomplete,
                ComparisonFinding::Outvoted => ComparisonResult::Outvoted,
                ComparisonFinding::Undecided => ComparisonResult::Undecided,
            },
            index: verdict.index,
            time_ms: verdict.time.0,
            agreeing: verdict.agreeing.iter().map(name_of).collect(),
            differing: verdict.differing.iter().map(name_of).collect(),
            unchecked: verdict.unchecked.iter().map(name_of).collect(),
            trusted: verdict.trusted.as_ref().map(name_of),
            parts: verdict.parts.clone(),
        }
    }

    fn region_name(&self, group: GroupId) -> Option<&str> {
        self.names.get(&group).map(String::as_str)
    }

    /// Why a member must not stop because of one group.
    fn objection(&self, group: GroupId, health: &GroupHealth, node: NodeId) -> Option<String> {
        let title = self.title(group);
        let is_unready =
            |other: &NodeId| *other != node && health.copy(*other) != Some(CopyState::Current);
        let unready: Vec<String> = health
            .hosts()
            .into_iter()
            .filter(is_unready)
            .map(|other| self.name_of(other))
            .collect();
        Some(match health.stop_obstacle(node)? {
            _ if self.holders(group).contains(&node) => {
                format!("{title} cannot start without the data on it; see `hivemind problems`")
            }
            StopObstacle::VotersChange => format!("{title} is changing its voters; try again soon"),
            StopObstacle::VotersUnknown => {
                format!("this host has no replica of {title}, so it cannot be certain; ask a voter")
            }
            _ if unready.is_empty() => {
                format!(
                    "{title} has too few voters to continue without it; add hosts, or accept the pause"
                )
            }
            _ => format!(
                "{title} has no majority without it; wait for {}, or see `hivemind problems`",
                unready.join(" and ")
            ),
        })
    }
}

async fn can_stop(request: &RequestContext) -> Result<Response, ApiError> {
    let name = request.name()?;
    // An older view may lack a change of the voters.
    request.wait_for_quorum().await?;
    let survey = Survey::run(request).await?;
    let view = &survey.view;
    let node = view
        .cluster_state
        .member_by_name(&name)
        .ok_or_else(|| unknown_member(view, &name))?
        .node;
    let mut reasons: Vec<String> = survey
        .groups
        .iter()
        .filter_map(|(group, health)| survey.objection(*group, health, node))
        .collect();
    for (group, region) in view.cluster_state.regions() {
        if region.has_member(node)
            && let Some(ship) = survey.other_ship(*group)
        {
            reasons.push(format!(
                "{} is on the ship {ship}; ask a host there",
                survey.title(*group)
            ));
        }
    }
    if survey.groups.is_empty() {
        reasons.push("this host is not a member yet; ask a voter".to_owned());
    }
    request.respond(
        view,
        &CanStop {
            member: member_ref(view, node),
            can_stop: reasons.is_empty(),
            reasons,
        },
    )
}
