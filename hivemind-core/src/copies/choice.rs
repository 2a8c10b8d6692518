//! Compares the copies that hosts have of regions, and decides with which one a region continues.

use std::collections::{BTreeMap, BTreeSet};

use serde::{Deserialize, Serialize};
use thiserror::Error;

use crate::cluster_state::ClusterState;
use crate::groups::LogEnd;
use crate::ids::{GroupId, NodeId, NodeName};
use crate::regions::GLOBAL;
use crate::wire::region::RegionName;

/// A copy of a region on one host.
#[derive(Clone, Debug, PartialEq, Eq, Serialize, Deserialize)]
pub struct CopyInfo {
    /// The name of the region. `None` if the host does not know it, or does not tell it.
    pub region: Option<RegionName>,
    /// The Raft group that the copy is from. A later group of a region has a higher id.
    pub group: GroupId,
    /// The end of its log.
    pub end: LogEnd,
    /// Its last revision. `None` if the host has not loaded the copy.
    pub revision: Option<u64>,
    /// Whether the cluster uses the copy. If not, it is set aside.
    pub is_in_use: bool,
    /// Whether the copy takes part in its Raft group, or will when the host is a member again.
    pub is_replica: bool,
    /// Whether the host hears a leader of the Raft group.
    pub has_leader: bool,
    /// The voters of the Raft group, if the replica runs.
    pub voters: BTreeSet<NodeId>,
    /// Whether it has differed from the copies of the other voters, and is not repaired. The
    /// encoding of this type lacks it.
    #[serde(skip)]
    pub differs: bool,
}

impl CopyInfo {
    /// A copy that is set aside.
    pub(super) fn new(region: Option<RegionName>, group: GroupId, end: LogEnd) -> Self {
        CopyInfo {
            region,
            group,
            end,
            revision: None,
            is_in_use: false,
            is_replica: false,
            has_leader: false,
            voters: BTreeSet::new(),
            differs: false,
        }
    }

    /// The text with which operators select the copy on its host.
    pub fn id(&self) -> String {
        format!("{}-{}-{}", self.group, self.end.term, self.end.index)
    }

    /// Whether the region should rather continue with this copy than with another one. Of one Raft
    /// group, that is the copy that would win an election.
    pub fn is_newer_than(&self, other: &CopyInfo) -> bool {
        match self.group == other.group {
            true => !other.has_leader && (self.has_leader || self.end.is_newer_than(&other.end)),
            false => self.group > other.group,
        }
    }
}

/// All copies of one host.
#[derive(Clone, Debug, PartialEq, Eq, Serialize, Deserialize)]
pub struct HostCopies {
    /// The name of the host.
    pub host: NodeName,
    /// Its id. [`NodeId::NONE`] while it joins.
    pub node: NodeId,
    /// Its copies.
    pub copies: Vec<CopyInfo>,
    /// The Raft groups that stopped on the host because of an error. Its disk may still have their
    /// data.
    pub stopped: BTreeSet<GroupId>,
}

impl HostCopies {
    /// The copies of a region.
    pub fn of_region<'a>(
        &'a self,
        name: &'a RegionName,
    ) -> impl Iterator<Item = &'a CopyInfo> + Clone {
        self.copies
            .iter()
            .filter(move |copy| copy.region.as_ref() == Some(name))
    }
}

/// The newest of some copies. Of equal ones, the first.
pub(super) fn newest<'a, T>(
    copies: impl Iterator<Item = (T, &'a CopyInfo)>,
) -> Option<(T, &'a CopyInfo)> {
    copies.reduce(|best, next| {
        if next.1.is_newer_than(best.1) {
            next
        } else {
            best
        }
    })
}

/// What becomes of a region when the cluster is recovered or restored.
#[derive(Clone, Debug, PartialEq, Eq)]
pub struct RegionOutlook {
    /// The name of the region. `None` if its hosts do not tell it.
    pub region: Option<RegionName>,
    /// The host with the newest copy, and that copy. `None` if no host that responds has one.
    pub newest: Option<(NodeName, CopyInfo)>,
    /// The hosts with which the region continues automatically. Empty if an operator must recover
    /// it.
    pub continues_on: Vec<NodeName>,
}

/// What becomes of the regions that operators created, if the cluster continues with this state.
/// `hosts` are those that respond.
pub fn region_outlooks(state: &ClusterState, hosts: &[HostCopies]) -> Vec<RegionOutlook> {
    let mut regions: BTreeMap<Result<&RegionName, GroupId>, Vec<(&HostCopies, &CopyInfo)>> =
        BTreeMap::new();
    regions.extend(
        state
            .regions()
            .values()
            .map(|region| (Ok(&region.name), Vec::new())),
    );
    for (host, copy) in hosts
        .iter()
        .flat_map(|host| host.copies.iter().map(move |copy| (host, copy)))
    {
        let is_deleted = copy
            .region
            .as_ref()
            .is_some_and(|name| state.is_deleted_region(name, copy.group));
        if copy.group.is_created_region() && !is_deleted {
            regions
                .entry(copy.region.as_ref().ok_or(copy.group))
                .or_default()
                .push((host, copy));
        }
    }
    let outlook =
        |(name, copies): (Result<&RegionName, GroupId>, Vec<(&HostCopies, &CopyInfo)>)| {
            let best = newest(copies.iter().copied());
            let continues_on = best
                .map(|(_, best)| continuing_hosts(state, best, &copies))
                .unwrap_or_default();
            RegionOutlook {
                region: name.ok().cloned(),
                newest: best.map(|(host, copy)| (host.host.clone(), copy.clone())),
                continues_on,
            }
        };
    regions.into_iter().map(outlook).collect()
}

/// Whether a region is a state machine that has no hosts besides the voters of the cluster. It is
/// recovered with them, like `global`.
pub fn is_recovered_with_cluster(state: &ClusterState, name: &RegionName) -> bool {
    let Some((group, region)) = state.region(name) else {
        return false;
    };
    group.is_state_machine()
        && region
            .members()
            .all(|member| state.raft_members().contains_key(&member))
}

/// The hosts that continue the Raft group of `best`, if they are a majority of its voters. A host
/// whose id the state does not know joins again, and so loses its vote.
fn continuing_hosts(
    state: &ClusterState,
    best: &CopyInfo,
    copies: &[(&HostCopies, &CopyInfo)],
) -> Vec<NodeName> {
    let known = state.regions().get(&best.group);
    let voters = match known {
        Some(region) if best.voters.is_empty() => &region.reported,
        Some(_) | None => &best.voters,
    };
    let is_replaced = best
        .region
        .as_ref()
        .and_then(|name| state.region(name))
        .is_some_and(|(group, _)| group > best.group);
    let may_be_deleted = best
        .region
        .as_ref()
        .is_some_and(|name| state.may_be_deleted_region(name, best.group));
    let can_continue = !is_replaced && !may_be_deleted;
    let votes = |(host, copy): &&(&HostCopies, &CopyInfo)| {
        copy.group == best.group
            && copy.is_replica
            && voters.contains(&host.node)
            && state.is_member(host.node)
    };
    let hosts: Vec<NodeName> = copies
        .iter()
        .filter(votes)
        .map(|(host, _)| host.host.clone())
        .collect();
    if can_continue && hosts.len() * 2 > voters.len() {
        hosts
    } else {
        Vec::new()
    }
}

/// Why a region does not continue with a copy of this host. Nothing was changed.
#[derive(Clone, Debug, PartialEq, Eq, Error)]
pub enum RegionRecoveryError {
    /// The control plane must record the recovery.
    #[error(
        "this host has no contact with a majority of the cluster's voters. If that majority is lost, run `hivemind recover` on a voter that is \
         left: its plan includes the regions. A ship needs its link for this; until then, save the region with \
         `hivemind backup FILE --region NAME`"
    )]
    NoQuorum,
    /// The region `global` has the voters of the cluster.
    #[error(
        "the region global is recovered with the whole cluster: `hivemind recover`. To roll back \
         to a copy that is set aside, save it with `hivemind backup --copy ID FILE`, and restore \
         that file"
    )]
    Global,
    /// The region has a quorum.
    #[error(
        "the region {region} works: {host} hears its leader. If this host cannot use it, run `hivemind doctor`"
    )]
    Works {
        /// The name of the region.
        region: RegionName,
        /// A host that hears its leader.
        host: NodeName,
    },
    /// No copy exists on this host, or on any host that responds.
    #[error(
        "no host that answers has a copy of the region {0}; start the others, and see `hivemind region copies`"
    )]
    NoCopy(RegionName),
    /// The selected copy does not exist.
    #[error("this host has no copy {0}; `hivemind region copies` lists the copies and their hosts")]
    NoSuchCopy(String),
    /// Another host has a better copy.
    #[error("{host} has a newer copy of the region {region}; run this on {host}{}", anyway(.own.as_ref()))]
    NewerCopy {
        /// The name of the region.
        region: RegionName,
        /// The host with the newest copy.
        host: NodeName,
        /// The id of the newest copy of this host.
        own: Option<String>,
    },
    /// A voter of the region runs, but its copy is unknown.
    #[error(
        "{host} runs, but this host cannot compare their copies of the region {region}. If it has just failed, try again in some seconds. \
         Otherwise repair its connection or its disk: see `hivemind problems`{}",
        anyway(.own.as_ref())
    )]
    UnknownCopy {
        /// The name of the region.
        region: RegionName,
        /// The voter.
        host: NodeName,
        /// The id of the newest copy of this host. `None` if the voters that run may be a majority.
        own: Option<String>,
    },
    /// The cluster does not let this host have the region.
    #[error(
        "this host does not take part in the region {region}; first run on a voter: `hivemind member set {host} --regions {regions}`, add the region to `regions` in node.toml here, and restart the daemon"
    )]
    NotAdmitted {
        /// The name of the region.
        region: RegionName,
        /// This host.
        host: NodeName,
        /// The regions in which it must take part, with commas between them.
        regions: String,
    },
    /// The copy would be the only one in use.
    #[error(
        "the disk of this host is almost full, and it would have the only copy; free some space first"
    )]
    DiskFull,
    /// A newer version wrote the copy.
    #[error("this version cannot read the copy: {0}; upgrade this host")]
    Unreadable(String),
    /// The newest copy, which has this id, may have wrong records.
    #[error(
        "the copy of this host has differed from those of the other voters, and may have wrong records; prefer that of another host: see \
         `hivemind region copies`. To use the copy of this host anyway, pass `--copy {0}`"
    )]
    Outvoted(String),
    /// The copy with this id has records and the region has a state machine, or the reverse.
    #[error(
        "records and state machines cannot continue each other; use the copy {0} with the name of its own region, or with a new one"
    )]
    OtherContent(String),
    /// The state machine still has the voters of the cluster.
    #[error("only `hivemind recover` continues this state machine, until the upgrade is complete")]
    NotARegion,
    /// The backup is not of this cluster.
    #[error("this is a backup of another cluster")]
    OtherCluster,
    /// The region works on the ship with this name.
    #[error(
        "the region works on the ship {0}. If that was just lost, try again when `hivemind members` shows its hosts as cut off"
    )]
    WorksAboard(String),
}

fn anyway(own: Option<&String>) -> String {
    own.map(|id| format!(". To use the copy of this host anyway, pass `--copy {id}`"))
        .unwrap_or_default()
}

/// Checks that a region can have the content of a copy.
pub(super) fn check_content(
    state: &ClusterState,
    region: &RegionName,
    copy: &CopyInfo,
) -> Result<(), RegionRecoveryError> {
    if state
        .region(region)
        .is_some_and(|(group, _)| group.is_state_machine() != copy.group.is_state_machine())
    {
        return Err(RegionRecoveryError::OtherContent(copy.id()));
    }
    if copy.group.is_state_machine() && !state.has_passed_gate() {
        return Err(RegionRecoveryError::NotARegion);
    }
    Ok(())
}

/// The copy of this host with which a region continues. `selected` is the id of the copy that the
/// operator wants, even if others are newer. `unanswered` are the members that did not tell their
/// copies, although other members hear them.
pub(super) fn choose<'a>(
    (state, region): (&ClusterState, &'a RegionName),
    selected: Option<&str>,
    own: &'a HostCopies,
    (others, unanswered): (&[HostCopies], &BTreeSet<NodeId>),
) -> Result<&'a CopyInfo, RegionRecoveryError> {
    let current = state.region(region);
    let hears_leader = |host: &&HostCopies| match current {
        Some((group, info)) => {
            info.has_member(host.node)
                && host
                    .copies
                    .iter()
                    .any(|copy| copy.group == group && copy.has_leader)
        }
        None => host
            .of_region(region)
            .any(|copy| copy.group.is_fixed_group() && copy.has_leader),
    };
    if let Some(host) = [own].into_iter().chain(others).find(hears_leader) {
        return Err(RegionRecoveryError::Works {
            region: region.clone(),
            host: host.host.clone(),
        });
    }
    let voters = current
        .map(|(_, info)| info.reported.clone())
        .unwrap_or_default();
    let unknown_copy = |node: NodeId, own: Option<&CopyInfo>| {
        let host = state.member(node)?.name.clone();
        Some(RegionRecoveryError::UnknownCopy {
            region: region.clone(),
            host,
            own: own.map(CopyInfo::id),
        })
    };
    let silent: Vec<NodeId> = voters.intersection(unanswered).copied().collect();
    if silent.len() * 2 > voters.len()
        && let Some(error) = silent.first().and_then(|node| unknown_copy(*node, None))
    {
        return Err(error);
    }
    if let Some(id) = selected {
        let copy = own
            .copies
            .iter()
            .find(|copy| copy.id() == id)
            .ok_or_else(|| RegionRecoveryError::NoSuchCopy(id.to_owned()))?;
        return if copy.group == GLOBAL {
            Err(RegionRecoveryError::Global)
        } else {
            Ok(copy)
        };
    }
    let best = newest(own.of_region(region).map(|copy| ((), copy))).map(|((), copy)| copy);
    let elsewhere = newest(
        others
            .iter()
            .flat_map(|host| host.of_region(region).map(move |copy| (host, copy))),
    );
    if let Some((host, _)) =
        elsewhere.filter(|(_, copy)| best.is_none_or(|best| copy.is_newer_than(best)))
    {
        return Err(RegionRecoveryError::NewerCopy {
            region: region.clone(),
            host: host.host.clone(),
            own: best.map(CopyInfo::id),
        });
    }
    let has_stopped = |host: &&HostCopies| {
        voters.contains(&host.node)
            && current.is_some_and(|(group, _)| host.stopped.contains(&group))
    };
    let mut unknown = silent.into_iter().chain(
        [own]
            .into_iter()
            .chain(others)
            .filter(has_stopped)
            .map(|host| host.node),
    );
    match unknown.find_map(|node| unknown_copy(node, best)) {
        Some(error) if !best.is_some_and(|best| best.has_leader) => Err(error),
        Some(_) | None => best.ok_or_else(|| RegionRecoveryError::NoCopy(region.clone())),
    }
}
