//! The state that the Raft group replicates, and the commands that change it.
//!
//! [`ReplicatedState::decide`] passes each command to the module of its subject, which checks it
//! and determines the event. Most commands only depend on the cluster state. The other parts of the
//! state are not published as events, so only voters and learners know them.
//!
//! Applying a command uses no local clock, randomness or settings. All voters therefore have the
//! same state after the same Raft entries.

pub(super) mod admission;
mod certificate_authority;
mod clock;
mod compaction;
mod credentials;
pub(super) mod features;
pub(super) mod join;
pub(super) mod leave;

pub(super) mod member_updates;
mod neighborhoods;
mod recovery;
mod regions;
pub mod replay;
mod replication;
pub(super) mod snapshot_format;
mod state_encoder;
pub(super) mod state_machines;
pub(super) mod stored_events;
mod timing;
pub(super) mod voters;

use hivemind_types::bounded_map::BoundedMap;
use hivemind_types::cluster_state::{ClusterState, NeighborhoodLimits};
use hivemind_types::feature_hold;
use hivemind_types::ids::{ClusterId, Epoch, NodeId, ProposalId};
use hivemind_types::keys::Keys;
use hivemind_types::time::Timestamp;
use hivemind_types::wire::access::AdmissionPolicy;
use hivemind_types::wire::command::{Outcome, Refusal};
use hivemind_types::wire::control_operation::ControlOperation;
use hivemind_types::wire::ephemeral::refuse_votes;
use hivemind_types::wire::event::{Event, EventDetail, LeaveReason, LogEvent};
use hivemind_types::wire::member_info::MemberInfo;
use serde::{Deserialize, Serialize};

use admission::{AdmissionState, NewToken};
use join::JoinGrants;
use stored_events::StoredEvents;
use voters::VoterState;

/// The number of outcomes to remember, to recognize duplicate proposals.
const MAX_OUTCOMES: usize = 2048;

/// The event of a command, or why it is refused. `Ok(None)` means that it has no effect, or only
/// changes a part of the state that is not published. A refused command changes nothing.
pub(super) type Decision = Result<Option<Event>, Refusal>;

/// A [`Decision`] whose event can have a detail.
type DetailedDecision = Result<Option<DecidedEvent>, Refusal>;

/// What a command adds to the event log.
struct DecidedEvent {
    event: Event,
    detail: Option<EventDetail>,
}

impl DecidedEvent {
    fn new(event: Event, detail: EventDetail) -> Self {
        DecidedEvent {
            event,
            detail: Some(detail),
        }
    }

    fn plain(event: Event) -> Self {
        DecidedEvent {
            event,
            detail: None,
        }
    }

    /// The event with which an ephemeral host is gone.
    fn departure(event: Event) -> Self {
        DecidedEvent::new(event, EventDetail::EphemeralHostGone)
    }
}

/// The state that all voters and learners share.
#[derive(Clone, Debug, PartialEq, Serialize, Deserialize)]
pub struct ReplicatedState {
    /// The result of all events: the part of the state that other nodes know too.
    pub cluster_state: ClusterState,
    pub(crate) join_grants: JoinGrants,
    /// Which nodes may join.
    pub admission: AdmissionState,
    /// The time of the last command by the log clock.
    pub log_time: Timestamp,
    pub(crate) recent_outcomes: BoundedMap<ProposalId, Outcome, MAX_OUTCOMES>,
    pub(crate) voters: VoterState,
    /// The time at which the current CA replaced the former one.
    pub ca_changed_at: Timestamp,
    /// The latest events, for nodes that missed them.
    pub(crate) tail: StoredEvents,
}

impl ReplicatedState {
    pub(crate) fn bootstrap(
        cluster: ClusterId,
        epoch: Epoch,
        limits: NeighborhoodLimits,
        policy: AdmissionPolicy,
        first: MemberInfo,
    ) -> ReplicatedState {
        ReplicatedState {
            join_grants: JoinGrants::new(first.node),
            admission: AdmissionState::new(policy, &first),
            log_time: Timestamp::default(),
            recent_outcomes: BoundedMap::default(),
            voters: VoterState::default(),
            ca_changed_at: Timestamp::default(),
            cluster_state: ClusterState::bootstrap(cluster, epoch, limits, first),
            tail: StoredEvents::default(),
        }
    }

    /// Checks a command and determines its event.
    #[deny(
        clippy::wildcard_enum_match_arm,
        reason = "the compiler does not check an open enum of another crate"
    )]
    fn decide(&mut self, command: &ControlOperation, keys: &dyn Keys) -> DetailedDecision {
        replay::check(&self.cluster_state, command)?;
        let ReplicatedState {
            cluster_state,
            admission,
            voters,
            log_time,
            ca_changed_at,
            ..
        } = self;
        let now = *log_time;
        let is_ephemeral = |node: &NodeId| {
            cluster_state
                .member(*node)
                .is_some_and(|member| admission.ephemeral.has_host(&member.key))
        };
        let decision = match command {
            ControlOperation::Join(join) => self.join(join, keys),
            ControlOperation::Leave {
                node,
                reason: reason @ LeaveReason::Requested,
            } if is_ephemeral(node) => {
                return Ok(self.leave(*node, reason)?.map(DecidedEvent::departure));
            }
            ControlOperation::Leave {
                node,
                reason: LeaveReason::Failed { reporters },
            } if leave::keeps_id(*node, cluster_state, admission) => {
                return self.make_dormant(*node, reporters);
            }
            ControlOperation::Leave { node, reason } => self.leave(*node, reason),
            ControlOperation::AnnounceRestart { node, grace } => {
                member_updates::announce_restart(cluster_state, *node, *grace, now)
            }
            ControlOperation::FinishRestart { node } => {
                return member_updates::finish_restart(cluster_state, *node);
            }
            ControlOperation::ExpireRestart { node } => {
                return member_updates::expire_restart(cluster_state, *node, now);
            }
            ControlOperation::UpdateAddresses {
                node,
                seq,
                addresses,
            } => member_updates::update_addresses(cluster_state, *node, *seq, addresses),
            ControlOperation::AdvanceEpoch { floor } => {
                compaction::advance_epoch(cluster_state, *floor)
            }
            ControlOperation::CreateToken {
                id,
                label,
                permissions,
                ttl,
                uses,
            } => admission.create_token(
                NewToken {
                    id: *id,
                    label,
                    permissions,
                    ttl: *ttl,
                    uses: *uses,
                    forget_after: None,
                },
                now,
            ),
            ControlOperation::CreateEphemeralToken {
                id,
                label,
                permissions,
                ttl,
                uses,
                forget_after,
            } => {
                let forget_after = Some(*forget_after);
                admission.create_token(
                    NewToken {
                        id: *id,
                        label,
                        permissions,
                        ttl: *ttl,
                        uses: *uses,
                        forget_after,
                    },
                    now,
                )
            }
            ControlOperation::ForgetHost { key, absence } => {
                return Ok(admission
                    .forget_absent(*key, *absence, cluster_state, now)
                    .map(DecidedEvent::departure));
            }
            ControlOperation::ConfirmRunsEnded { through } => {
                admission.ephemeral.confirm_runs_ended(*through)
            }
            ControlOperation::MarkCutOff { node } => {
                return member_updates::mark_cut_off(cluster_state, *node);
            }
            ControlOperation::RevokeToken { id } => admission.revoke_token(*id, now),
            ControlOperation::Enroll(enrollment) => {
                return Ok(admission
                    .enroll(enrollment, cluster_state, now, keys)?
                    .map(DecidedEvent::departure));
            }
            ControlOperation::RevokeEnrollment { key } => {
                admission.revoke_enrollment(*key, cluster_state)
            }
            ControlOperation::CreateCredential { id, credential } => {
                credentials::create(cluster_state, *id, credential)
            }
            ControlOperation::RevokeCredential { id } => credentials::revoke(cluster_state, *id),
            ControlOperation::IssueCredential {
                id,
                credential,
                ttl,
                is_for_monitoring,
            }
            | ControlOperation::IssueUniqueCredential {
                id,
                credential,
                ttl,
                is_for_monitoring,
            } => {
                if matches!(command, ControlOperation::IssueUniqueCredential { .. }) {
                    credentials::require_free_label(cluster_state, *id, &credential.label)?;
                }
                return credentials::issue(
                    cluster_state,
                    *id,
                    credential,
                    *ttl,
                    *is_for_monitoring,
                    now,
                );
            }
            ControlOperation::RenewCredential { id, ttl } => {
                return credentials::renew(cluster_state, *id, *ttl, now);
            }
            ControlOperation::RotateCredential { id, hash, overlap } => {
                return credentials::rotate(cluster_state, *id, *hash, *overlap, now);
            }
            ControlOperation::ExpireCredential { id } => {
                return credentials::expire(cluster_state, *id, now);
            }
            ControlOperation::SetTiming { timing } => return timing::set(cluster_state, *timing),
            ControlOperation::ReleaseTies { node, down_since } => {
                return Ok(timing::release_ties(cluster_state, *node, *down_since));
            }
            ControlOperation::ReportReboot { node, reboot } => {
                return timing::report_reboot(cluster_state, *node, *reboot);
            }
            ControlOperation::EnableFeature { feature } => features::enable(cluster_state, feature),
            ControlOperation::UpdateMember {
                node,
                roles,
                voter_eligible,
                features,
            } => self.update_member(*node, roles, *voter_eligible, features),
            ControlOperation::SetPermissions { key, permissions } => {
                admission.set_permissions(*key, permissions, cluster_state)
            }
            ControlOperation::SetDrained {
                key,
                is_drained,
                reason,
            } => admission.set_drained(*key, *is_drained, reason.as_ref(), cluster_state),
            ControlOperation::AddVoter { node } => {
                refuse_votes(is_ephemeral(node), [])?;
                voters.add(*node, cluster_state)
            }
            ControlOperation::RemoveVoter { node } => voters.remove(*node, cluster_state),
            ControlOperation::AnnounceCa { present, next } => {
                certificate_authority::announce(cluster_state, present, next)
            }
            ControlOperation::ReportCaKey { node, authority } => {
                certificate_authority::report_key(cluster_state, *node, *authority)
            }
            ControlOperation::RetireCa { early } => {
                certificate_authority::retire(cluster_state, *early, *ca_changed_at, now)
            }
            ControlOperation::SwitchGrants { are_on } => Ok((cluster_state.are_grants_on()
                != *are_on)
                .then_some(Event::GrantsSwitched { are_on: *are_on })),
            ControlOperation::SetClockBack { to } => self.set_clock_back(*to),
            ControlOperation::AcknowledgeRecovery => Ok(Some(Event::RecoveryAcknowledged)),
            ControlOperation::ReplaceRecoveryKey { key } => {
                Ok(Some(Event::RecoveryKeyReplaced { key: *key }))
            }
            ControlOperation::ChangeCredential { id, right, grants } => {
                credentials::change(cluster_state, *id, *right, grants)
            }
            ControlOperation::CreateRegion { name, voters } => {
                regions::create(cluster_state, name, *voters)
            }
            ControlOperation::CreateStateMachine { name, voters } => {
                regions::create_with(cluster_state, name, *voters, regions::Content::StateMachine)
            }
            ControlOperation::DeclareStateMachines { node, names } => {
                return state_machines::declare(cluster_state, *node, names);
            }
            ControlOperation::AdoptStateMachine { node, name, voters } => {
                return state_machines::adopt(cluster_state, *node, name, voters);
            }
            ControlOperation::ResizeRegion { name, voters } => {
                regions::resize(cluster_state, name, *voters)
            }
            ControlOperation::DeleteRegion { name } => regions::delete(cluster_state, name),
            ControlOperation::SetRegionVoters { group, voters } => {
                refuse_votes(voters.iter().any(is_ephemeral), [])?;
                regions::set_voters(cluster_state, *group, voters)
            }
            ControlOperation::ConfirmRegionVoters {
                node,
                group,
                voters,
            } => regions::confirm_voters(cluster_state, *node, *group, voters),
            ControlOperation::RecoverRegion { node, group } => {
                regions::recover(cluster_state, *node, *group)
            }
            ControlOperation::AdoptRegion {
                node,
                name,
                size,
                group,
                voters,
            } => regions::adopt(
                cluster_state,
                *node,
                (name.clone(), *size),
                *group,
                voters.clone(),
            ),
            ControlOperation::ContinueRegion {
                node,
                name,
                size,
                replaces,
            } => {
                regions::continue_with_copy(cluster_state, *node, (name.clone(), *size), *replaces)
            }
            ControlOperation::SetLeaderSite { region, site } => {
                return regions::set_leader_site(cluster_state, region, site.as_ref());
            }
            ControlOperation::DeclareDatacenter { node, datacenter } => {
                return member_updates::declare_datacenter(cluster_state, *node, datacenter);
            }
            ControlOperation::SetTimeAway { site, time } => {
                return timing::set_time_away(cluster_state, site, *time);
            }
            ControlOperation::FixTokenSite { id, site } => admission.fix_token_site(*id, site),
            ControlOperation::FixHostSite { key, site } => {
                admission.fix_host_site(*key, site.as_ref(), cluster_state)
            }
            ControlOperation::HoldFeature { feature } => credentials::create(
                cluster_state,
                feature_hold::id(feature),
                &feature_hold::credential(feature),
            ),
            ControlOperation::ReleaseFeature { feature } => {
                credentials::revoke(cluster_state, feature_hold::id(feature))
            }
            ControlOperation::TransferLeadership { .. } => {
                invalid("a leadership transfer is not applied from the log")
            }
        };
        Ok(decision?.map(DecidedEvent::plain))
    }

    /// Appends the event of a command, preceded by a split or followed by a merge where necessary.
    pub(crate) fn commit(&mut self, event: Event) -> Vec<LogEvent> {
        self.commit_decided(DecidedEvent::plain(event))
    }

    fn commit_decided(&mut self, decided: DecidedEvent) -> Vec<LogEvent> {
        let DecidedEvent { event, detail } = decided;
        let mut logged = Vec::new();
        let event = match event {
            Event::Joined {
                mut member,
                supersedes,
                listed,
                neighborhood: _,
            } => {
                let neighborhood = self.assign_neighborhood(&member, &mut logged);
                member.joined = self.cluster_state.position().index.next();
                member.first_joined = self
                    .admission
                    .enrolled_keys
                    .set_joined(&member.key, member.joined);
                self.admission.ephemeral.absences.remove(&member.key);
                Event::Joined {
                    member,
                    supersedes,
                    listed,
                    neighborhood,
                }
            }
            Event::MemberUpdated { member, listed } if self.changes_site(&member) => {
                return self.move_to_site(member, listed);
            }
            Event::FeatureEnabled { feature } => {
                logged.extend(self.remove_dormant(|member| !member.features.contains(&feature)));
                Event::FeatureEnabled { feature }
            }
            other => other,
        };
        logged.push(self.append_with_detail(&event, detail.as_ref()));
        if matches!(detail, Some(EventDetail::Dormant { .. })) {
            logged.extend(self.limit_dormant());
        }
        if event.ended().is_some() {
            logged.extend(
                neighborhoods::merge_if_small(&self.cluster_state)
                    .map(|merge| self.append_event(&merge)),
            );
        }
        logged
    }

    /// Appends an event to the event log and applies it to the cluster state.
    pub(crate) fn append_event(&mut self, event: &Event) -> LogEvent {
        self.append_with_detail(event, None)
    }

    fn append_with_detail(&mut self, event: &Event, detail: Option<&EventDetail>) -> LogEvent {
        let logged = LogEvent::with_detail(
            self.cluster_state.position().index.next(),
            self.log_time,
            event,
            detail,
        );
        let had_former_ca = self.cluster_state.trusted_cas().former().is_some();
        self.cluster_state
            .apply(&logged)
            .expect("the event was derived from this state");
        if !had_former_ca && self.cluster_state.trusted_cas().former().is_some() {
            self.ca_changed_at = self.log_time;
        }
        self.tail.push(logged.clone());
        self.tail.compact(self.cluster_state.floor());
        logged
    }
}

/// Refuses a command with a reason for the operator.
fn invalid<T>(reason: impl Into<String>) -> Result<T, Refusal> {
    Err(Refusal::Invalid {
        reason: reason.into(),
    })
}
