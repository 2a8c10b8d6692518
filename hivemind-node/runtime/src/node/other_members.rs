//! What an operator does with other members, for applications that have no CLI.

use std::time::Duration;

use hivemind_core::groups::CopyState;
use hivemind_core::ids::{NodeId, NodeName, Position};
use hivemind_core::problem::{Finding, Problem};
use hivemind_core::view::View;
use hivemind_core::wire::access::{EnrolledKey, NodePermissions};
use hivemind_core::wire::command::{Outcome, Refusal};
use hivemind_core::wire::control_operation::ControlOperation;
use hivemind_core::wire::event::LeaveReason;
use hivemind_core::wire::grants::Grants;
use hivemind_sections::{HttpRoutes, Section as _};
use tokio::time::Instant;

use super::MembershipError;
use crate::route_uses::PROXY_ROLE;
use crate::{NodeHandle, ReadError};

/// A voter that has not responded within this time does not count.
const SURVEY_TIMEOUT: Duration = Duration::from_secs(2);

/// What `hivemind problems` lists.
#[derive(Clone, Debug, PartialEq, Eq)]
#[non_exhaustive]
pub struct ClusterProblems {
    /// One problem for each cause, the oldest first.
    pub problems: Vec<Problem>,
    /// False if no voter has responded. Then the problems of other members are missing.
    pub is_complete: bool,
}

impl NodeHandle {
    /// The lasting problems of the whole cluster. Any member can ask.
    ///
    /// # Errors
    /// [`ReadError::Stopped`].
    pub async fn problems(&self) -> Result<ClusterProblems, ReadError> {
        let list = self.problem_list().await.ok_or(ReadError::Stopped)?;
        let problems = list.causes().into_iter().map(|cause| Problem {
            since: cause.since,
            finding: Finding {
                kind: cause.kind,
                message: cause.text(),
            },
        });
        Ok(ClusterProblems {
            problems: problems.collect(),
            is_complete: list.is_complete,
        })
    }

    /// Replaces what a member, or a host that is down, may do with records and state machines. Only
    /// voters can do this. When it returns, the voters that respond apply the new grants.
    ///
    /// # Errors
    /// [`MembershipError`].
    pub async fn set_grants(&self, name: &str, grants: Grants) -> Result<(), MembershipError> {
        let EnrolledKey { key, info } = self
            .enrollment_of(name)
            .await?
            .ok_or_else(|| MembershipError::UnknownMember(name.to_owned()))?;
        let permissions = NodePermissions {
            grants,
            ..info.permissions
        };
        let operation = ControlOperation::SetPermissions { key, permissions };
        let position = committed(self.propose(operation).await)?;
        self.confirm_at_voters(position.index).await;
        Ok(())
    }

    /// Removes a member, or a host that is down, for good: like `hivemind member delete`, it revokes
    /// its key and the join token with which it came. Only voters can do this.
    ///
    /// # Errors
    /// [`MembershipError`], also for the last voter, and for the last working replica of a region.
    pub async fn remove_member(&self, name: &str) -> Result<(), MembershipError> {
        let token = self
            .enrollment_of(name)
            .await?
            .and_then(|host| host.info.token);
        self.remove_member_but_keep_token(name).await?;
        let Some(id) = token else { return Ok(()) };
        match self.propose(ControlOperation::RevokeToken { id }).await {
            // It is refused if it has expired, or has no use left.
            Outcome::Committed { .. } | Outcome::Refused(Refusal::NoSuchToken) => Ok(()),
            Outcome::Refused(_) | Outcome::OutcomeUnknown => Err(MembershipError::OutcomeUnknown),
        }
    }

    /// Like [`remove_member`](Self::remove_member), for a token that further machines need. The
    /// machine can use it too, and join again with an empty data directory.
    ///
    /// # Errors
    /// [`MembershipError`].
    pub async fn remove_member_but_keep_token(&self, name: &str) -> Result<(), MembershipError> {
        let enrolled = self.enrollment_of(name).await?;
        let view = self.view().ok_or(MembershipError::NotAMember)?;
        let state = &view.cluster_state;
        let host = NodeName::new(name).ok();
        let host = host.and_then(|name| state.host_by_name(&name));
        if host.is_some_and(|host| host.publishes(&HttpRoutes::kind())) && has_proxies(&view) {
            return Err(MembershipError::StillNeeded(format!(
                "only a daemon can ask the proxies whether they need this host; run on one: hivemind member delete {name}"
            )));
        }
        let key = host.map(|host| host.key).or(enrolled.map(|host| host.key));
        let key = key.ok_or_else(|| MembershipError::UnknownMember(name.to_owned()))?;
        if let Some(member) = state.member_by_key(&key) {
            keep_last_working_replica(self, &view, member.node).await?;
            let eviction = ControlOperation::Leave {
                node: member.node,
                reason: LeaveReason::Evicted,
            };
            match self.propose(eviction).await {
                // The voters have just removed it as failed, which leaves its key valid.
                Outcome::Refused(Refusal::NotAMember { .. }) => {}
                outcome => return committed(outcome).map(drop),
            }
        }
        let revocation = ControlOperation::RevokeEnrollment { key };
        committed(self.propose(revocation).await).map(drop)
    }

    async fn enrollment_of(&self, name: &str) -> Result<Option<EnrolledKey>, Refusal> {
        let admitted = self.admitted().await.ok_or(Refusal::NotAVoter)?;
        let mut hosts = admitted.into_iter();
        Ok(hosts.find(|host| host.info.name.as_str() == name))
    }
}

fn has_proxies(view: &View) -> bool {
    let mut hosts = view.cluster_state.hosts();
    hosts.any(|host| host.performs(PROXY_ROLE))
}

pub(super) fn committed(outcome: Outcome) -> Result<Position, MembershipError> {
    match outcome {
        Outcome::Committed { position } => Ok(position),
        Outcome::Refused(refusal) => Err(refusal.into()),
        Outcome::OutcomeUnknown => Err(MembershipError::OutcomeUnknown),
    }
}

/// Refuses to remove a member whose replica works, while stopped replicas leave its group without a
/// majority. The leader of the cluster refuses the same if hosts have failed, but it cannot see a
/// stopped replica.
///
/// # Errors
/// [`MembershipError::StillNeeded`], also if this node cannot find that out.
pub async fn keep_last_working_replica(
    handle: &NodeHandle,
    view: &View,
    node: NodeId,
) -> Result<(), MembershipError> {
    let regions = view.cluster_state.regions();
    if !regions
        .values()
        .any(|region| region.reported.contains(&node))
    {
        return Ok(());
    }
    let survey = handle.survey(Instant::now() + SURVEY_TIMEOUT).await;
    let survey = survey.map_err(|error| {
        MembershipError::StillNeeded(format!("this host has replicas, and {error}"))
    })?;
    for (group, region) in regions {
        let Some(health) = survey.groups.get(group) else {
            continue;
        };
        let with = |state| {
            let voters = region.reported.iter().copied();
            Vec::from_iter(voters.filter(|voter| health.copy(*voter) == Some(state)))
        };
        let working = with(CopyState::Behind);
        let name_of = |voter: NodeId| {
            let host = view.cluster_state.host(voter);
            host.map_or_else(|| voter.to_string(), |host| host.name.to_string())
        };
        let stopped = Vec::from_iter(with(CopyState::Missing).into_iter().map(name_of));
        let has_majority = health.has_quorum() || working.len() * 2 > region.reported.len();
        if working.contains(&node) && !has_majority && !stopped.is_empty() {
            let name = &region.name;
            return Err(MembershipError::StillNeeded(format!(
                "this host may have the last replica of the {} {name}, which has stopped on {}; \
                 first repair that: see `hivemind problems`. Or run `hivemind region recover {name}` \
                 on it, and let another host take part, or run `hivemind region delete {name}`",
                group.kind(),
                stopped.join(" and ")
            )));
        }
    }
    Ok(())
}
