//! Continues a region with the copy of this host. The other copies are deleted, so this is refused if a better one may exist.

use axum::response::Response;
use hivemind_core::groups::RegionCopy;
use hivemind_core::ids::{GroupId, NodeName};
use hivemind_core::problem::ProblemKind;
use hivemind_core::view::View;
use hivemind_core::wire::command::Command;
use hivemind_core::wire::member_info::MemberInfo;
use hivemind_core::wire::region::{RegionInfo, RegionName};
use tokio::time::timeout_at;

use super::regions::{created_region, find, propose, region_name};
use super::state;
use crate::enroll::{CopyAnswer, ask_for_region_copies};
use crate::http::api_error::ApiError;
use crate::http::model::{ApiErrorKind, MemberState};
use crate::http::request_context::RequestContext;

/// The maximum number of members to ask for their copies.
const MAX_ASKED_HOSTS: usize = 256;

/// What another member has of the region.
struct OtherHost<'a> {
    name: &'a NodeName,
    /// Whether the cluster state lists it as a member of the region.
    is_listed: bool,
    /// Whether it must have a copy, and runs: it is a voter of the region, and it answers or other members hear it.
    is_running_voter: bool,
    /// `None` if it does not answer.
    answer: Option<CopyAnswer>,
}

/// `POST /api/v1/regions/{region}/recover`.
pub(in crate::http) async fn recover_region(request: &RequestContext) -> Result<Response, ApiError> {
    let (name, view, handle) = (region_name(request)?, request.view()?, &request.app.handle);
    let conflict = |detail: String| Err(ApiError::new(ApiErrorKind::Conflict, format!("{detail}; nothing was changed")));
    if name.is_global() {
        return conflict("the region global is recovered with the whole cluster: `hivemind recover`".into());
    }
    let (group, region) = find(request, &view, &name)?;
    let own = handle.query(move |machine| machine.region_copy(group)).await.ok().flatten();
    // After a recovery of the cluster, this host may have become a voter in an event that was discarded.
    let is_listed = region.has_member(view.node);
    let Some(own) = own.filter(|_| is_listed || view.cluster_state.recovery().is_some()) else {
        let others = region.voters.iter().filter(|node| **node != view.node).filter_map(|node| view.member(*node));
        let advice = match others.map(|voter| voter.name.as_str()).collect::<Vec<_>>().join(", ") {
            voters if voters.is_empty() => String::new(),
            voters => format!("run this on one of {voters}. If they are lost too, "),
        };
        // After a disk error, the log is still on disk.
        let restart = if is_listed { "if its disk had an error, repair that, and restart the daemon. Otherwise " } else { "" };
        return conflict(format!(
            "this host has no usable copy of the region {name}; {restart}{advice}run `hivemind region delete {name}`"
        ));
    };
    if own.has_leader && is_listed {
        return conflict(format!("a majority of the voters of the region {name} runs, so it does not need this"));
    }
    if let Some(host) = view.member(view.node).filter(|host| !is_listed && !host.performs(name.role().as_str())) {
        // The command replaces all regions of the host.
        let admitted = host.roles.iter().filter_map(|role| RegionName::of_role(&role.name));
        let regions = admitted.chain([name.clone()]).map(|region| region.to_string()).collect::<Vec<_>>().join(",");
        return conflict(format!(
            "the recovered cluster has not admitted this host for the region {name}; first run on a voter: `hivemind member set {} --regions {regions}`",
            host.name
        ));
    }
    if handle.status().machine.problems.iter().any(|problem| problem.finding.kind == ProblemKind::DiskFull) {
        return conflict("the disk of this host is almost full, and it would have the only copy; free some space first".into());
    }
    // A copy that has a leader is up to date.
    if !own.has_leader
        && let Some(objection) = objection(name.as_str(), own, &ask_others(request, &view, group, region).await?)
    {
        return conflict(objection);
    }
    propose(request, Command::RecoverRegion { node: view.node, group }).await?;
    tracing::warn!(region = %name, "recovered a region from the copy of this host");
    let started = handle.wait_for_view(|view| view.cluster_state.region(&name).is_none_or(|(_, region)| region.has_started));
    let Ok(Some(view)) = timeout_at(request.deadline, started).await else {
        let detail =
            format!("the region {name} has not started on this host yet; keep its data folder, and see `hivemind status` and its log");
        return Err(ApiError::new(ApiErrorKind::OutcomeUnknown, detail));
    };
    request.respond(&view, &created_region(&view, find(request, &view, &name)?.1))
}

/// Asks the other members of a region for their copies. After a recovery of the cluster, any member may have one.
async fn ask_others<'a>(
    request: &RequestContext,
    view: &'a View,
    group: GroupId,
    region: &RegionInfo,
) -> Result<Vec<OtherHost<'a>>, ApiError> {
    let (is_recovered, role) = (view.cluster_state.recovery().is_some(), region.name.role());
    let mut members: Vec<&MemberInfo> =
        view.members().filter(|member| member.node != view.node && (is_recovered || region.has_member(member.node))).collect();
    members.sort_by_key(|member| (!region.has_member(member.node), !member.performs(role.as_str())));
    members.truncate(MAX_ASKED_HOSTS);
    let addresses = members.iter().flat_map(|member| member.addresses.iter().copied());
    let answers = ask_for_region_copies(&request.app.handle.identity(), addresses, group, view.cluster_state.epoch().generation).await;
    let answers = answers.map_err(|error| ApiError::new(ApiErrorKind::Unavailable, format!("cannot ask the other members: {error}")))?;
    // This node knows only of its neighbors whether others hear them. A failed voter of a region stays a member.
    let neighborhood = view.cluster_state.neighborhood_of(view.node);
    let is_heard = |node| neighborhood.is_some_and(|(_, own)| own.members.contains(&node)) && state(view, node) == MemberState::Reachable;
    let other_host = |member: &'a MemberInfo| {
        let answer = answers.iter().find(|(address, _)| member.addresses.contains(address)).map(|(_, answer)| *answer);
        let (is_listed, runs) = (region.has_member(member.node), answer.is_some() || is_heard(member.node));
        OtherHost { name: &member.name, is_listed, is_running_voter: is_listed && region.reported.contains(&member.node) && runs, answer }
    };
    Ok(members.into_iter().map(other_host).collect())
}

/// Why the region must not continue with the copy `own`, and what to do instead.
fn objection(region: &str, own: RegionCopy, others: &[OtherHost<'_>]) -> Option<String> {
    let copies = others.iter().filter_map(|host| match host.answer? {
        CopyAnswer::Copy(copy) => Some((host, copy)),
        CopyAnswer::NoCopy | CopyAnswer::Withheld => None,
    });
    if let Some((OtherHost { name: host, .. }, _)) = copies.clone().find(|(host, copy)| host.is_listed && copy.has_leader) {
        return Some(format!("the region {region} works: {host} hears its leader. If this host cannot use it, run `hivemind doctor`"));
    }
    let is_better = |one: &RegionCopy, other: &RegionCopy| !other.has_leader && (one.has_leader || one.end.is_newer_than(&other.end));
    let better =
        copies.filter(|(_, copy)| is_better(copy, &own)).reduce(|best, next| if is_better(&next.1, &best.1) { next } else { best });
    let (host, reason) = if let Some((OtherHost { name: host, .. }, _)) = better {
        (host, format!("{host} has a newer copy of the region {region}; run this on {host}"))
    } else if let Some(OtherHost { name: host, .. }) = others.iter().find(|host| host.answer == Some(CopyAnswer::Withheld)) {
        let advice = "wait, or run the command that `recover` or `restore` printed there. Then try again";
        (host, format!("{host} has a copy of the region {region}, but does not follow the recovered cluster yet; {advice}"))
    } else {
        let is_unknown = |host: &&OtherHost<'_>| host.is_running_voter && !matches!(host.answer, Some(CopyAnswer::Copy(_)));
        let OtherHost { name: host, .. } = others.iter().find(is_unknown)?;
        let advice =
            "if it has just failed, try again in some seconds. Otherwise repair its connection or its disk: see `hivemind problems`";
        (host, format!("{host} runs, but this host cannot compare their copies of the region {region}; {advice}"))
    };
    Some(format!("{reason}. To use this copy anyway, stop {host} first"))
}

#[cfg(test)]
mod tests {
    use hivemind_core::groups::LogEnd;
    use hivemind_core::time::Timestamp;

    use super::*;

    fn copy(term: u64, index: u64, time: u64) -> RegionCopy {
        RegionCopy { end: LogEnd { term, index, time: Timestamp(time) }, has_leader: false }
    }

    /// The host that the objection names, among voters `r1`, `r2`, … that answer like this. `are_heard`: whether the cluster hears them.
    fn named(own: RegionCopy, answers: &[Option<CopyAnswer>], are_heard: bool) -> Option<&'static str> {
        const NAMES: [&str; 3] = ["r1", "r2", "r3"];
        let names = NAMES.map(|name| NodeName::new(name).unwrap());
        let host =
            |(name, answer): (_, &Option<CopyAnswer>)| OtherHost { name, is_listed: true, is_running_voter: are_heard, answer: *answer };
        let text = objection("eu", own, &names.iter().zip(answers).map(host).collect::<Vec<_>>())?;
        NAMES.into_iter().find(|name| text.contains(name))
    }

    #[test]
    fn the_copy_that_would_win_an_election_continues_the_region() {
        let best =
            |own, others: &[RegionCopy]| named(own, &others.iter().map(|copy| Some(CopyAnswer::Copy(*copy))).collect::<Vec<_>>(), true);
        let (deposed, lagging, newest) = (copy(2, 30, 900), copy(3, 20, 100), copy(3, 21, 100));
        assert_eq!(best(deposed, &[lagging, newest, deposed]), Some("r2"));
        assert_eq!(best(newest, &[lagging, newest, deposed]), None);
        assert_eq!(best(newest, &[lagging, RegionCopy { has_leader: true, ..newest }]), Some("r2"), "the region works");
        let backup = |time| copy(1, 1, time);
        assert_eq!((best(backup(100), &[newest]), best(newest, &[backup(100)])), (Some("r1"), None));
        assert_eq!((best(backup(101), &[newest]), best(newest, &[backup(101)])), (None, Some("r1")));
    }

    #[test]
    fn a_running_voter_whose_copy_is_unknown_prevents_the_recovery() {
        let own = copy(3, 21, 100);
        for answer in [None, Some(CopyAnswer::NoCopy)] {
            assert_eq!((named(own, &[answer], true), named(own, &[answer], false)), (Some("r1"), None));
        }
        assert_eq!(named(own, &[None, Some(CopyAnswer::Withheld)], false), Some("r2"));
    }
}
