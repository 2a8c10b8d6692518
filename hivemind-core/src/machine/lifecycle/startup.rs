//! Starts a machine: from the data on disk, as the first node of a new cluster, or as a node that
//! joins one.

use std::collections::BTreeSet;
use std::net::SocketAddr;
use std::sync::Arc;

use bytes::Bytes;
use hivemind_membership::admission::Admission;
use hivemind_membership::admission::own_membership::NodeProfile;
use hivemind_membership::configs::Configs;
use hivemind_membership::context::timers::Timers;
use hivemind_membership::context::{Outbox, Report};
use hivemind_membership::control::{ControlPlane, FeatureRollout, Output as ControlPlaneOutput};
use hivemind_membership::events::EventLog;
use hivemind_membership::storage::{
    EMPTY_REGISTRY_KEY, Identity, RecoveredRaftLog, RecoveredState, Write,
};
use hivemind_raft::LogLoss;
use thiserror::Error;

use crate::copies::RegionCopies;
use crate::groups::{Groups, GroupsOutput, InstalledGroup};
use crate::ids::{BootNonce, ClusterId, Epoch, GroupId, Index, NodeId, NodeName, PublicKey, Seq};
use crate::keys::Keys;
use crate::machine::effect_queue::AfterWrite;
use crate::machine::health::condition_monitor::ConditionMonitor;
use crate::machine::health::steady_clock::SteadyClock;
use crate::machine::recovery::operator_changes::OperatorChanges;
use crate::machine::requests::publish_requests;
use crate::machine::{Machine, Phase, cluster_state_cache};
use crate::rng::Rng;
use crate::role::{InstalledRole, InstalledRoles};
use crate::settings::Settings;
use crate::time::Now;
use crate::view::ViewChanges;
use crate::wire::access::FirstAdmissions;
use crate::wire::grants::Grants;
use crate::wire::member_info::MemberInfo;
use crate::wire::region::RegionName;

/// Everything that a machine needs to start.
pub struct Startup {
    /// The node's name.
    pub name: NodeName,
    /// The addresses at which the node listens for peers, best first. None if it is behind NAT
    /// without a site: it then opens all its connections itself.
    pub addresses: Vec<SocketAddr>,
    /// The roles of the node.
    pub roles: Vec<InstalledRole>,
    /// Raft groups other than the control plane's. All voters must have the same.
    pub groups: Vec<InstalledGroup>,
    /// Whether the node may become a voter.
    pub voter_eligible: bool,
    /// Addresses of members through which the node can join.
    pub seeds: Vec<SocketAddr>,
    /// Whether [`MachineInput::SeedsChanged`](crate::machine::MachineInput::SeedsChanged) may
    /// supply seeds later.
    pub awaits_seeds: bool,
    /// The keys of the voters that admitted this node. A new node believes no one else about the
    /// state of the cluster. Empty: it believes the first member that responds.
    pub first_voters: Vec<PublicKey>,
    /// If no data was recovered: bootstrap a new cluster instead of joining one.
    pub bootstrap: Option<ClusterBootstrap>,
    /// The data found on disk.
    pub recovered: RecoveredState,
    /// The node's settings.
    pub settings: Settings,
    /// The node's key pair, and the signature scheme.
    pub keys: Arc<dyn Keys>,
    /// The seed of the random number generator.
    pub seed: u64,
}

impl Startup {
    fn validate(&self) -> Result<(), StartError> {
        let identity = self.recovered.identity.as_ref();
        if let Some(identity) = identity
            && identity.name != self.name
        {
            return Err(StartError::OtherName {
                found: identity.name.clone(),
                expected: self.name.clone(),
            });
        }
        let can_join = !self.seeds.is_empty() || self.awaits_seeds;
        if identity.is_none() && self.bootstrap.is_none() && !can_join {
            return Err(StartError::NoSeeds);
        }
        let is_in_region = self
            .roles
            .iter()
            .any(|role| RegionName::of_role(&role.spec().name).is_some());
        let is_aboard = self
            .settings
            .location()
            .is_some_and(|location| location.is_behind_nat);
        let is_behind_nat = is_aboard || self.addresses.is_empty();
        let must_be_reachable =
            self.voter_eligible || self.bootstrap.is_some() || (is_in_region && !is_aboard);
        if is_behind_nat && must_be_reachable {
            return Err(StartError::VoterBehindNat);
        }
        Ok(())
    }
}

/// How a new cluster begins. The driver chooses the id and the tag at random.
#[derive(Clone, Debug, PartialEq, Eq)]
pub struct ClusterBootstrap {
    /// The id of the cluster.
    pub cluster: ClusterId,
    /// The tag of its first epoch.
    pub tag: u64,
    /// `None` unless a bootstrap token founds it.
    pub admissions: Option<FirstAdmissions>,
}

/// Why a machine cannot start. Nothing was written to disk.
#[derive(Clone, Debug, PartialEq, Eq, Error)]
#[non_exhaustive]
pub enum StartError {
    /// The data directory belongs to a node with another name.
    #[error(
        "the data directory belongs to the node {found}, not {expected}; choose another \
         directory or the old name"
    )]
    OtherName {
        /// The name in the data directory.
        found: NodeName,
        /// The requested name.
        expected: NodeName,
    },
    /// There is no data, no seed, and no request to bootstrap a cluster.
    #[error(
        "there is no data to start from and no seed to join through; give the address of a member"
    )]
    NoSeeds,
    /// The node is behind NAT, but would vote, or take part in a region without a site.
    #[error(
        "a node behind NAT cannot create a cluster, vote or take part in a region, because the other voters cannot connect to it; with the setting `site`, the hosts behind one NAT can hold a region"
    )]
    VoterBehindNat,
}

/// The id of the node that bootstraps a cluster.
const FIRST: NodeId = NodeId::new(1, 1);

/// The member that bootstraps a cluster.
fn first_member(profile: &NodeProfile, key: PublicKey, settings: &Settings) -> MemberInfo {
    MemberInfo {
        node: FIRST,
        name: profile.name.clone(),
        key,
        addresses: profile.addresses.clone(),
        address_seq: 0,
        first_joined: Default::default(),
        roles: profile.roles.clone(),
        voter_eligible: profile.voter_eligible,
        features: settings.features.clone(),
        is_drained: false,
        drain_reason: None,
        grants: Grants::everything(),
        joined: Index(0),
    }
}

/// Whether the control plane can start with a log. If the extent of a loss is unknown, a voter
/// needs a new id from the others.
fn can_use_control_log(
    log: &RecoveredRaftLog,
    identity: Option<&Identity>,
    events: Option<&EventLog>,
) -> bool {
    let Some(identity) = identity else {
        return false;
    };
    let is_sole_voter =
        events.is_some_and(|events| events.cluster_state().voters().eq([identity.node]));
    is_sole_voter || !LogLoss::of_log(log).is_some_and(LogLoss::is_unbounded)
}

impl Machine {
    /// Creates a machine. Then carry out its first effects ([`Machine::poll_effect`]).
    ///
    /// # Errors
    /// [`StartError`]: the data on disk or the arguments do not allow a start.
    pub fn new(startup: Startup, now: Now) -> Result<Machine, StartError> {
        startup.validate()?;
        let Startup {
            name,
            addresses,
            roles,
            groups,
            voter_eligible,
            seeds,
            awaits_seeds,
            first_voters,
            bootstrap,
            recovered,
            settings,
            keys,
            seed,
        } = startup;
        let RecoveredState {
            identity,
            raft_logs,
            own_config,
            cache,
        } = recovered;
        let mut rng = Rng::new(seed);
        let last_boot = identity
            .as_ref()
            .map_or(0, |identity| identity.boot.count());
        let boot = BootNonce::new(last_boot.saturating_add(1), rng.next() as u32);
        let reserved = identity
            .as_ref()
            .map_or(Seq(0), |identity| identity.reserved_seq);
        let is_subscriber = roles.iter().any(|role| !role.spec().subscribes.is_empty());
        let roles = InstalledRoles::new(roles);
        let mut machine = Machine {
            profile: NodeProfile {
                name,
                addresses,
                roles: roles.specs(),
                watches_members: false,
                voter_eligible,
            },
            configs: Configs::new(own_config, reserved, settings.configs.early_configs),
            own_settings: settings.clone(),
            settings,
            keys,
            raft_seed: rng.next(),
            rng,
            now,
            phase: Phase::Starting,
            boot,
            identity,
            copies: RegionCopies::new(raft_logs),
            timers: Timers::default(),
            out: Outbox::default(),
            effects: Default::default(),
            membership: Default::default(),
            sites: Default::default(),
            suspects: Default::default(),
            forks: Default::default(),
            control: None,
            groups: Groups::new(groups),
            event_log: None,
            roles,
            admission: Admission::new(seeds, awaits_seeds, first_voters),
            refused_joins: Default::default(),
            refused_ships: Default::default(),
            peers: Default::default(),
            early_frames: Default::default(),
            condition_monitor: ConditionMonitor::new(is_subscriber),
            completeness: Default::default(),
            withheld_states: Default::default(),
            feature_rollout: Default::default(),
            problems: Default::default(),
            leadership_log: Default::default(),
            clocks: Default::default(),
            steady_clock: SteadyClock::restore(&cache, now),
            operator_changes: Default::default(),
            publish_requests: Default::default(),
            requests: Default::default(),
            confirmations: Default::default(),
            surveys: Default::default(),
            log_scrubs: Default::default(),
            runs: Default::default(),
            awaits_founders: false,
            views: Default::default(),
            dropped_frames: 0,
            backups: Default::default(),
        };
        if let Some(identity) = &machine.identity {
            machine
                .groups
                .set_differing_ends(machine.copies.differing_ends(identity.epoch.generation));
        }
        machine.write_start(bootstrap, &cache)?;
        machine.source_tracker().await_sources();
        publish_requests::remove_undeclared(
            &machine.profile.roles,
            &mut machine.configs,
            &mut context!(machine),
        );
        machine.process_outputs();
        Ok(machine)
    }

    /// Writes this start to disk. The node sends nothing before that is durable.
    fn write_start(
        &mut self,
        bootstrap: Option<ClusterBootstrap>,
        cache: &[(Bytes, Bytes)],
    ) -> Result<(), StartError> {
        let bootstrap_is_unfinished = self
            .identity
            .as_ref()
            .is_some_and(|identity| !identity.was_voter());
        match (&self.identity, bootstrap) {
            (None, Some(bootstrap)) => self.bootstrap_cluster(bootstrap),
            (Some(identity), Some(bootstrap))
                if bootstrap_is_unfinished && identity.node == FIRST =>
            {
                let unfinished = ClusterBootstrap {
                    cluster: identity.cluster,
                    tag: identity.epoch.tag,
                    ..bootstrap
                };
                // New logs replace those of the first attempt, which must not be taken for the
                // copies of this node.
                drop(self.copies.take_installed_logs(&self.groups));
                self.bootstrap_cluster(unfinished);
            }
            (Some(identity), _) => {
                self.event_log = cluster_state_cache::restore(
                    cache,
                    identity,
                    &mut self.configs,
                    &mut context!(self),
                );
                self.operator_changes = OperatorChanges::restore(cache);
                self.feature_rollout = FeatureRollout::restore(cache);
                self.completeness.was_registry_empty =
                    cache.iter().any(|(key, _)| *key == EMPTY_REGISTRY_KEY);
                if let Some(&voter) = identity.recovered_by.as_deref() {
                    self.admission.follow_generation(voter);
                }
                self.with_copies(|copies, host| copies.remember_region_labels(&host.view()));
                self.abandon_lost_identity();
                let boot = self.boot;
                self.identity_file().write(
                    |identity| identity.boot = boot,
                    Vec::new(),
                    AfterWrite::Start,
                );
            }
            (None, None) => {
                self.effects
                    .store(vec![Write::ClearCache], AfterWrite::Start, &mut self.out)
            }
        }
        Ok(())
    }

    /// Gives up the id of a voter whose logs are all missing, and joins again. The voter may have
    /// voted or acknowledged entries that it no longer knows, so it must never act under that id
    /// again. A sole voter keeps its id: no other could admit it, and its files may return.
    fn abandon_lost_identity(&mut self) {
        let is_sole_voter = |node| {
            self.event_log
                .as_ref()
                .is_some_and(|log| log.cluster_state().voters().eq([node]))
        };
        if self.copies.waiting_groups().next().is_some()
            || self
                .identity
                .as_ref()
                .is_none_or(|identity| !identity.was_voter() || is_sole_voter(identity.node))
        {
            return;
        }
        if let Some(identity) = &mut self.identity {
            self.admission.set_previous(identity.node);
            identity.node = NodeId::NONE;
            identity.raft_groups.clear();
            self.out.reports.push_back(Report::Phase(
                "the Raft data of this voter is missing; it joins again under a new id".into(),
            ));
        }
    }

    /// Creates the first snapshot of a new cluster, with this node as its only voter. The identity
    /// names the node a voter only after the snapshot, so that an interrupted bootstrap is repeated
    /// at the next start.
    fn bootstrap_cluster(&mut self, bootstrap: ClusterBootstrap) {
        let epoch = Epoch {
            generation: 1,
            number: 1,
            tag: bootstrap.tag,
        };
        let mut identity = Identity {
            cluster: bootstrap.cluster,
            epoch,
            node: FIRST,
            name: self.profile.name.clone(),
            raft_groups: BTreeSet::new(),
            boot: self.boot,
            reserved_seq: self.configs.reserved_seq(),
            recovery_key: self.settings.control.recovery_key,
            recovery_notice: None,
            recovered_by: None,
        };
        self.identity = Some(identity.clone());
        let first = first_member(&self.profile, self.keys.public(), &self.settings);
        let mut control = ControlPlane::bootstrap(
            bootstrap.cluster,
            bootstrap.tag,
            first,
            self.groups.programs(),
            bootstrap.admissions.as_ref(),
            self.raft_seed,
            &mut context!(self),
        );
        let mut writes = vec![Write::Identity(identity.clone())];
        identity.raft_groups.insert(GroupId::CONTROL);
        self.identity = Some(identity.clone());
        while let Some(output) = control.next_output() {
            if let ControlPlaneOutput::Persist {
                number,
                writes: mut snapshot,
            } = output
            {
                writes.append(&mut snapshot);
                self.effects.store(
                    std::mem::take(&mut writes),
                    AfterWrite::Control {
                        number,
                        node: FIRST,
                    },
                    &mut self.out,
                );
            }
        }
        // The state machines that are regions start when the node is a member.
        let regions = control
            .cluster_state()
            .into_iter()
            .flat_map(|state| state.regions().values());
        let later: BTreeSet<GroupId> = regions
            .map(|region| GroupId::of_state_machine(region.name.as_str()))
            .collect();
        self.groups
            .installed_mut()
            .bootstrap(FIRST, &later, self.raft_seed, &mut context!(self));
        while let Some(output) = self.groups.poll_output() {
            if let GroupsOutput::Persist {
                group,
                number,
                writes,
            } = output
            {
                identity.raft_groups.insert(group);
                self.effects.store(
                    writes,
                    AfterWrite::Group {
                        group,
                        number,
                        node: FIRST,
                    },
                    &mut self.out,
                );
            }
        }
        self.identity = Some(identity.clone());
        writes.push(Write::Identity(identity));
        self.control = Some(Box::new(control));
        self.effects.store(writes, AfterWrite::Start, &mut self.out);
    }

    /// This start is durable. The node may send frames from now on.
    pub(crate) fn on_start_stored(&mut self) {
        if let Some(cluster_state) = self
            .control
            .as_ref()
            .and_then(|control| control.cluster_state().cloned())
        {
            self.admission.confirm_membership();
            self.replace_cluster_state(cluster_state);
            self.become_member();
            return;
        }
        let was_voter = self
            .identity
            .as_ref()
            .is_some_and(|identity| identity.was_voter() && !identity.node.is_none());
        let raft_log = self.copies.take_control_log().filter(|log| {
            was_voter && can_use_control_log(log, self.identity.as_ref(), self.event_log.as_ref())
        });
        if was_voter && raft_log.is_none() {
            self.with_copies(|copies, host| copies.on_control_log_lost(&host.view()));
            self.recover_installed_groups();
        }
        if raft_log.is_some_and(|raft_log| self.recover_voter(&raft_log))
            || self.phase == Phase::Stopped
        {
            return;
        }
        let was_member = !self.stored_node().is_none();
        self.enter_phase(if was_member {
            Phase::Resuming
        } else {
            Phase::Joining
        });
        self.views.changed.merge(ViewChanges::everything());
    }

    /// Continues as a voter or learner from the Raft log, and asks other members only afterwards
    /// whether it was evicted. Returns false if the log contains no state yet.
    fn recover_voter(&mut self, raft_log: &RecoveredRaftLog) -> bool {
        if !self.start_control_plane(raft_log) {
            return false;
        }
        self.awaits_founders = self.founded_groups().comes_from_old_version();
        if self.awaits_founders {
            return self.resume_as_voter();
        }
        self.recover_installed_groups();
        self.continue_groups_alone();
        self.resume_as_voter()
    }

    /// Continues the groups that have the voters of the control plane. The regions continue when
    /// the node has its cluster state.
    pub(crate) fn recover_installed_groups(&mut self) {
        let logs = self.copies.take_installed_logs(&self.groups);
        let former = self
            .identity
            .as_ref()
            .map(|identity| identity.raft_groups.clone())
            .unwrap_or_default();
        let node = self.stored_node();
        self.groups.installed_mut().recover(
            node,
            &logs,
            &former,
            self.raft_seed,
            &mut context!(self),
        );
    }

    /// Starts the control plane from its log. Returns false if the log is damaged; then the node
    /// stops.
    pub(crate) fn start_control_plane(&mut self, raft_log: &RecoveredRaftLog) -> bool {
        let node = self.stored_node();
        let control =
            match ControlPlane::recover(node, raft_log, self.raft_seed, &mut context!(self)) {
                Ok(control) => control,
                Err(error) => {
                    self.halt(error.into());
                    return false;
                }
            };
        self.control = Some(Box::new(control));
        // The event log may be ahead of the Raft log: the leader does not send further entries to a
        // voter that it has removed.
        self.update_raft_members();
        true
    }

    /// Continues with the state of the control plane. Returns false if it has none yet.
    pub(crate) fn resume_as_voter(&mut self) -> bool {
        let recovered = self
            .control
            .as_ref()
            .and_then(|control| Some((control.cluster_state()?.clone(), control.tail())));
        let Some((cluster_state, tail)) = recovered else {
            return false;
        };
        self.on_snapshot_installed(cluster_state, tail);
        // Process these events before the first view, which already includes them.
        while let Some(output) = self.event_log.as_mut().and_then(EventLog::poll_output) {
            self.route_event_log_output(output);
        }
        if self.phase == Phase::Starting {
            let state = self.event_log.as_ref().map(EventLog::cluster_state);
            self.condition_monitor.is_from_disk =
                state.is_some_and(|state| state.member_ids().len() > 1);
            self.problems.restarted_at =
                self.condition_monitor.is_from_disk.then_some(self.now.time);
            self.become_member();
            self.admission
                .request_resume(&own_membership!(self), &mut context!(self));
        }
        true
    }
}
