//! What operators do with the copies of regions on this node: list them, continue a region with
//! one, save one, or delete one.

use std::collections::{BTreeMap, BTreeSet};

use bytes::Bytes;
use hivemind_membership::admission::own_membership::Phase;
use hivemind_membership::storage::{RecoveredRaftLog, Write, replace_log};
use hivemind_raft::{SnapshotEncoder, end_of_log};

use super::choice::{CopyInfo, HostCopies, RegionRecoveryError, check_content, choose, newest};
use super::handover::is_awaited;
use super::set_aside::{CopyLabel, DEFAULT_SIZE, SetAsideCopy};
use super::{HostAccess, HostView, LogReplacement, NewLog, Output, RegionCopies};
use crate::caught_panic::catch_panic;
use crate::cluster_state::ClusterState;
use crate::groups::{OpaqueCopy, RegionCopy, snapshot_time};
use crate::ids::{GroupId, NodeId};
use crate::keys::Keys;
use crate::regions::{GLOBAL, RegionState};
use crate::time::Timestamp;
use crate::wire::control_operation::ControlOperation;
use crate::wire::region::{RegionInfo, RegionName};

const NO_COPY: &str = "this host has no copy to continue it with; see `hivemind region copies`";

/// The data of the control plane and of `global`, as this node has set them aside.
pub(crate) struct ClusterCopy {
    /// The time of the last change of `global`.
    pub(crate) changed_at: Timestamp,
    pub(crate) groups: BTreeMap<GroupId, Box<dyn SnapshotEncoder + Send>>,
}

impl RegionCopies {
    /// This node's copy of one Raft group of a region.
    pub(crate) fn region_copy(&self, group: GroupId, host: &HostView<'_>) -> Option<RegionCopy> {
        let replica = if group.is_created_region() {
            self.replica_copy(group, host)
        } else {
            None
        };
        let set_aside = self
            .set_aside
            .copies
            .iter()
            .map(|copy| copy.label.info())
            .rfind(|copy| copy.group == group);
        replica.or(set_aside).map(|copy| RegionCopy {
            end: copy.end,
            has_leader: copy.has_leader,
        })
    }

    fn replica_copy(&self, group: GroupId, host: &HostView<'_>) -> Option<CopyInfo> {
        let label = self.label_of(group, host);
        let differs = self.unrepaired_end(group, host).is_some();
        let replica = |end| CopyInfo {
            is_replica: true,
            differs,
            ..CopyInfo::new(label.map(|label| label.name), group, end)
        };
        if let Some(log) = self.recovered_logs.get(&group) {
            return end_of_log(log, snapshot_time).map(replica);
        }
        let RegionCopy { end, has_leader } =
            host.groups
                .contents()
                .region_copy(group, host.keys, host.settings, host.now)?;
        let revision = match group.is_state_machine() {
            true => {
                host.groups
                    .contents()
                    .position_and_configuration(group)?
                    .0
                    .0
            }
            false => {
                host.groups
                    .contents()
                    .data::<RegionState>(group)?
                    .revision()
                    .0
            }
        };
        let voters = host
            .groups
            .overview()
            .statuses()
            .find(|status| status.group == group)?
            .voters;
        Some(CopyInfo {
            revision: Some(revision),
            has_leader,
            voters,
            ..replica(end)
        })
    }

    /// All copies of regions that this node has, whether in use or set aside.
    pub(crate) fn region_copies(&self, host: &HostView<'_>) -> HostCopies {
        let node = host.identity.map_or(NodeId::NONE, |identity| identity.node);
        let mut unlisted = self.unlisted_groups(host);
        unlisted.extend(
            self.logs_without_program(host)
                .into_iter()
                .map(|(fixed, _)| fixed),
        );
        // A former voter keeps its last copy of `global`, but nothing depends on it.
        let has_global = host
            .own
            .cluster_state
            .is_some_and(|state| state.raft_members().contains_key(&node));
        let installed = [GLOBAL]
            .into_iter()
            .chain(host.fixed_groups())
            .filter(|group| has_global || unlisted.contains(group));
        let replicas = installed
            .chain(host.own_groups())
            .filter_map(|group| self.replica_copy(group, host));
        let replicas = replicas.map(|copy| CopyInfo {
            is_in_use: !unlisted.contains(&copy.group),
            ..copy
        });
        let stored = self.set_aside.copies.iter().map(|copy| CopyInfo {
            is_in_use: is_awaited(&copy.label, host),
            ..copy.label.info()
        });
        let copies = replicas.chain(stored).collect();
        HostCopies {
            host: host.own.profile.name.clone(),
            node,
            copies,
            stopped: host.groups.failures().stopped(),
        }
    }

    /// Chooses the copy of this node with which a region continues, and returns the operation to
    /// propose.
    pub(crate) fn choose_region_copy(
        &mut self,
        name: &RegionName,
        selected: Option<&str>,
        others: &[HostCopies],
        is_disk_full: bool,
        host: &HostView<'_>,
    ) -> Result<ControlOperation, RegionRecoveryError> {
        if name.is_global() {
            return Err(RegionRecoveryError::Global);
        }
        let has_quorum = host.own.phase == Phase::Member && !host.own.is_degraded;
        if !has_quorum {
            return Err(RegionRecoveryError::NoQuorum);
        }
        let state = host
            .own
            .cluster_state
            .ok_or(RegionRecoveryError::NoQuorum)?;
        let node = host.node;
        let own = self.region_copies(host);
        let unanswered = unanswered_hosts(state, name, selected, others, host);
        let copy = choose((state, name), selected, &own, (others, &unanswered))?;
        check_content(state, name, copy)?;
        if is_disk_full {
            return Err(RegionRecoveryError::DiskFull);
        }
        if copy.is_replica
            && let Some(panic) = host.groups.contents().entry_panic(copy.group, host.keys)
        {
            return Err(RegionRecoveryError::Unreadable(panic));
        }
        let stored = self
            .set_aside
            .copies
            .iter()
            .find(|stored| stored.label.info() == *copy);
        if copy.group.has_records()
            && let Some(Err(error)) = stored.map(|stored| {
                stored.with_data(self.files(), |data| data.encoder(host.keys).map(drop))
            })
        {
            return Err(RegionRecoveryError::Unreadable(error.to_string()));
        }
        if selected.is_none() && copy.differs {
            return Err(RegionRecoveryError::Outvoted(copy.id()));
        }
        let current = state.region(name);
        let command = match current {
            Some((group, region)) if state.may_recover_region(node, region) => {
                ControlOperation::RecoverRegion { node, group }
            }
            _ if state.may_have_region(node, name) => {
                let label = stored.map_or(self.set_aside.labels.get(&copy.group), |stored| {
                    stored.label.region.as_ref()
                });
                let size = label.map_or(DEFAULT_SIZE, |label| label.size);
                let replaces = current
                    .map(|(group, _)| group)
                    .or(copy.group.is_state_machine().then_some(copy.group));
                ControlOperation::ContinueRegion {
                    node,
                    name: name.clone(),
                    size,
                    replaces,
                }
            }
            _ => {
                let regions = host
                    .own
                    .profile
                    .roles
                    .iter()
                    .filter_map(|role| RegionName::of_role(&role.name))
                    .chain([name.clone()]);
                let regions = regions
                    .map(String::from)
                    .collect::<BTreeSet<_>>()
                    .into_iter()
                    .collect::<Vec<_>>()
                    .join(",");
                return Err(RegionRecoveryError::NotAdmitted {
                    region: name.clone(),
                    host: own.host,
                    regions,
                });
            }
        };
        self.replicas.selected = selected.map(|_| (name.clone(), copy.clone()));
        Ok(command)
    }

    /// Starts the new group of a region with this node as its only voter. All other copies of the
    /// region are set aside.
    pub(super) fn continue_region(
        &mut self,
        group: GroupId,
        region: &RegionInfo,
        host: &mut HostAccess<'_>,
    ) {
        let mut source = None;
        let continued = match region.leaving.first() {
            Some(&holder)
                if group.is_state_machine() && self.held_copy(group, &host.view()).is_none() =>
            {
                let Some(copy) = self.fetch_copy(group, holder, &mut host.ctx) else {
                    return;
                };
                continued_state_machine(group, &region.name, || copy, &host.view())
            }
            Some(_) | None => {
                source = self.take_source(group, &region.name, host);
                self.continued_log(group, &region.name, source.as_ref(), &host.view())
            }
        };
        let log = match continued {
            Ok(log) => log,
            Err(error) => return host.groups.handle_failure(group, error),
        };
        // Only the source still has the commands, from which the former binary gets the
        // acknowledged results.
        if group.is_state_machine()
            && OpaqueCopy::of_log(&log).is_some_and(|copy| copy.is_rewritten(host.ctx.node))
        {
            source = None;
        }
        let Some(identity) = &mut host.identity else {
            return;
        };
        identity.raft_groups.insert(group);
        let writes = replace_log(group, &log)
            .into_iter()
            .chain([Write::Identity(identity.clone())])
            .collect();
        self.replicas.writing.insert(group);
        let replacement = LogReplacement {
            group,
            new_log: NewLog::Continued {
                log,
                source: source.map(Box::new),
            },
        };
        self.outputs.push_back(Output::ReplaceLog {
            writes,
            replacement,
        });
    }

    /// Sets aside the copy from which a new group starts: the choice of the operator, or the newest
    /// copy.
    pub(super) fn take_source(
        &mut self,
        group: GroupId,
        name: &RegionName,
        host: &mut HostAccess<'_>,
    ) -> Option<CopyLabel> {
        let selected = self
            .replicas
            .selected
            .take_if(|(region, _)| region == name)
            .map(|(_, copy)| copy);
        let own = self.region_copies(&host.view());
        let fitting = own
            .of_region(name)
            .filter(|copy| copy.group.is_state_machine() == group.is_state_machine());
        let source = selected
            .as_ref()
            .or_else(|| newest(fitting.map(|copy| ((), copy))).map(|((), copy)| copy))?;
        if source.is_replica {
            self.end_group(source.group, host);
        }
        // The log of a replica may have grown since. It is the last copy in the list.
        let is_source = |copy: &&SetAsideCopy| {
            source.group == copy.label.group && (source.is_replica || source.end == copy.label.end)
        };
        self.set_aside
            .copies
            .iter()
            .rfind(is_source)
            .map(|copy| copy.label.clone())
    }

    /// The first log of a group, or why this node cannot create it.
    fn continued_log(
        &self,
        group: GroupId,
        name: &RegionName,
        source: Option<&CopyLabel>,
        host: &HostView<'_>,
    ) -> Result<RecoveredRaftLog, String> {
        let copy = self
            .set_aside
            .copies
            .iter()
            .rfind(|copy| Some(&copy.label) == source)
            .ok_or(NO_COPY)?;
        if group.is_state_machine() {
            return continued_state_machine(group, name, || copy.to_bytes(), host);
        }
        let revision = hivemind_records::RegionState::first_revision(group);
        copy.with_data(self.files(), |data| {
            data.continued_log(host.node, revision.0, host.keys)
        })
        .map_err(|_| NO_COPY.to_owned())
    }

    /// The copy of `global` with this [id](CopyInfo::id), if it was set aside with the state of the
    /// control plane.
    pub(crate) fn cluster_copy(&self, id: &str, keys: &dyn Keys) -> Option<ClusterCopy> {
        let copy = self
            .set_aside
            .copies
            .iter()
            .find(|copy| copy.label.info().id() == id)?;
        let control = copy.label.control.clone()?;
        let global = copy
            .with_data(self.files(), |data| data.encoder(keys))
            .ok()?;
        let groups = BTreeMap::from([(GroupId::CONTROL, Box::new(control) as _), (GLOBAL, global)]);
        Some(ClusterCopy {
            changed_at: copy.label.end.time,
            groups,
        })
    }

    /// Deletes the copy with this [id](CopyInfo::id), unless the cluster uses it. Returns whether
    /// it did.
    pub(crate) fn delete_unused_copy(&mut self, id: &str, host: &mut HostAccess<'_>) -> bool {
        let Some(copy) = self
            .region_copies(&host.view())
            .copies
            .into_iter()
            .find(|copy| copy.id() == id && !copy.is_in_use)
        else {
            return false;
        };
        if !copy.is_replica && self.unrepaired_end(copy.group, &host.view()) == Some(copy.end) {
            return false;
        }
        if copy.is_replica {
            self.remove_group(copy.group, host);
            self.clear_region_log(copy.group, None, Vec::new());
            self.update_regions(host);
        }
        self.delete_copies(|stored| stored.label.info() == copy);
        true
    }
}

/// The hosts that seem to run, but have not listed their copies in `others`. One of them may have a
/// newer copy of the region.
fn unanswered_hosts(
    state: &ClusterState,
    name: &RegionName,
    selected: Option<&str>,
    others: &[HostCopies],
    host: &HostView<'_>,
) -> BTreeSet<NodeId> {
    let node = host.node;
    let neighbors = state
        .neighborhood_of(node)
        .into_iter()
        .flat_map(|(_, neighborhood)| neighborhood.members.iter().copied());
    let mut watched: BTreeSet<NodeId> = neighbors.collect();
    // This node probes only its neighbors, so the leader's verdict counts for the other voters.
    // The leader may withhold that after a mass failure, so it must not block an operator who
    // has selected a copy.
    if selected.is_none()
        && let Some((_, region)) = state.region(name)
    {
        watched.extend(
            region
                .reported
                .iter()
                .copied()
                .filter(|voter| state.is_member(*voter) && !state.has_failed(*voter)),
        );
    }
    let is_heard = |other: &NodeId| {
        state.restarting_until(*other).is_none() && !host.unreachable.contains(other)
    };
    let has_answered =
        |other: &NodeId| *other == node || others.iter().any(|host| host.node == *other);
    watched
        .into_iter()
        .filter(|other| is_heard(other) && !has_answered(other))
        .collect()
}

/// Lets the application apply the commands of an encoded copy. The copy stays if that fails, so
/// another version can try again.
fn continued_state_machine(
    group: GroupId,
    name: &RegionName,
    copy: impl FnOnce() -> Bytes,
    host: &HostView<'_>,
) -> Result<RecoveredRaftLog, String> {
    let revision = hivemind_records::RegionState::first_revision(group);
    let continued = catch_panic(|| {
        let data = host
            .groups
            .state_machine(group, name.as_str())
            .replica
            .decode_copy(&copy())
            .ok()?;
        data.continued_log(host.node, revision.0, host.keys).ok()
    });
    match continued {
        Ok(Some(log)) => Ok(log),
        Ok(None) => Err("its copy needs a later version of the program".to_owned()),
        Err(panic) => Err(format!(
            "this version of the program cannot continue its copy: {panic}"
        )),
    }
}
