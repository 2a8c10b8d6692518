//! Describes the problems that only clusters with sites have.

use std::time::Duration;

use hivemind_types::{ProblemSeverity, ProblemSubject, Symptom};

use crate::cluster_state::ClusterState;
use crate::ids::{NodeId, NodeName};
use crate::problem::ProblemKind;

/// The problem of a site without its link. A ship has the same id for it as the shore.
pub(super) fn cut_off(kind: ProblemKind, site: &str, message: String) -> Symptom {
    Symptom::new(kind, "cut-off", message).about(ProblemSubject::Site(site.to_owned()))
}

/// The problem of a member that hears no leader.
pub(super) fn no_quorum(own: NodeId, state: Option<&ClusterState>, message: String) -> Symptom {
    if let Some(state) = state
        && state.is_aboard(own)
        && let Some(ship) = state.site_of(own)
    {
        // With a time away, this severity shows only when the ship is overdue.
        let severity = if state.time_away(ship).is_some() {
            ProblemSeverity::Critical
        } else {
            ProblemSeverity::Warning
        };
        return cut_off(ProblemKind::NoQuorum, ship, message)
            .with_severity(severity)
            .explained_by([ProblemSubject::Cluster]);
    }
    Symptom::new(ProblemKind::NoQuorum, "quorum", message).about(ProblemSubject::Cluster)
}

/// The link of a ship with an allowed time away.
#[derive(Clone, Copy, Debug)]
pub(super) struct ShipLink {
    pub(super) time_away: Duration,
    pub(super) is_down: bool,
}

impl ShipLink {
    /// The link whose loss would explain a symptom of the member `own`. `None` if a voyage cannot
    /// explain all of it.
    pub(super) fn explaining(
        symptom: &Symptom,
        own: NodeId,
        state: &ClusterState,
        is_degraded: bool,
    ) -> Option<ShipLink> {
        let of_ship = |node: NodeId, is_down: bool| {
            let ship = state
                .member(node)
                .filter(|member| member.is_aboard())?
                .site()?;
            Some(ShipLink {
                time_away: state.time_away(ship)?,
                is_down,
            })
        };
        let towards = |subject: &ProblemSubject| {
            let name = match subject {
                ProblemSubject::Cluster => return of_ship(own, is_degraded),
                ProblemSubject::Host(name) => NodeName::new(name).ok()?,
                _ => return None,
            };
            let other = state.host_by_name(&name)?.node;
            if state.site_of(other) == state.site_of(own) {
                return None;
            }
            if state.is_aboard(own) {
                return of_ship(own, is_degraded);
            }
            // If its own ship has reported the host as failed, the link is not the cause.
            if state.absent_by_id().contains_key(&other) && !state.is_cut_off(other) {
                return None;
            }
            of_ship(other, state.is_cut_off(other))
        };
        let links: Option<Vec<ShipLink>> = symptom.explanations.iter().map(towards).collect();
        links?
            .into_iter()
            .min_by_key(|link| (link.is_down, link.time_away))
    }
}

/// What a member with a site should check if it hears no leader.
pub(super) fn without_leader(own: NodeId, state: &ClusterState) -> Option<String> {
    let site = state.site_of(own).filter(|site| {
        state
            .voters()
            .any(|voter| state.site_of(voter) != Some(site))
    })?;
    Some(format!(
        "the site {site} reaches no majority of the voters, so it works autonomously: no host \
         can join or leave, and the global data store takes no writes. Check its link \
         first, because the other sites may work without it. If the voters are lost for good, \
         see `hivemind recover --help`"
    ))
}
