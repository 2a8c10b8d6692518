//! Converts log events to the JSON types of the API, with the names of members.

use std::collections::{BTreeMap, VecDeque};
use std::sync::Arc;

use hivemind_api::model::{Event, LeaveReason, MemberRef};
use hivemind_core::ids::{NodeId, NodeName};
use hivemind_core::view::View;
use hivemind_core::wire::access::{AdmissionChange, CredentialChange};
use hivemind_core::wire::certificate_authority::CaChange;
use hivemind_core::wire::event;
use hivemind_pki::Fingerprint;
use hivemind_runtime::enroll::ca_certificate;

use crate::catalog::voting_status;

/// Names of new members that are kept until the next view has them.
const MAX_NEW_MEMBERS: usize = 1024;
/// Failed members whose names are kept.
const MAX_FAILED_MEMBERS: usize = 1024;

/// The names of members, from the latest view and from later events.
#[derive(Debug)]
pub(super) struct MemberNames {
    view: Arc<View>,
    new_members: BTreeMap<NodeId, NodeName>,
    /// The last members that failed. A later event ends their sessions.
    failed_members: VecDeque<MemberRef>,
}

impl MemberNames {
    pub(super) fn new(view: Arc<View>) -> Self {
        MemberNames {
            view,
            new_members: BTreeMap::new(),
            failed_members: VecDeque::new(),
        }
    }

    pub(super) fn view(&self) -> &View {
        &self.view
    }

    /// Continues with a newer view, and returns the former one.
    pub(super) fn replace_view(&mut self, view: Arc<View>) -> Arc<View> {
        self.new_members.clear();
        std::mem::replace(&mut self.view, view)
    }

    pub(super) fn member_ref(&self, node: NodeId) -> MemberRef {
        let member = self.view.cluster_state.member(node);
        let name = self
            .new_members
            .get(&node)
            .or(member.map(|member| &member.name));
        MemberRef {
            id: node.to_string(),
            name: name.map(ToString::to_string),
        }
    }

    fn member_refs<'a>(&self, nodes: impl IntoIterator<Item = &'a NodeId>) -> Vec<MemberRef> {
        nodes
            .into_iter()
            .map(|node| self.member_ref(*node))
            .collect()
    }

    fn failed_ref(&self, node: NodeId) -> MemberRef {
        let member = self.member_ref(node);
        self.failed_members
            .iter()
            .find(|failed| failed.id == member.id)
            .cloned()
            .unwrap_or(member)
    }

    fn add_failed(&mut self, node: NodeId) {
        self.failed_members.push_back(self.member_ref(node));
        if self.failed_members.len() > MAX_FAILED_MEMBERS {
            self.failed_members.pop_front();
        }
    }

    fn add(&mut self, node: NodeId, name: &NodeName) {
        self.new_members.insert(node, name.clone());
        if self.new_members.len() > MAX_NEW_MEMBERS {
            self.new_members.pop_first();
        }
    }
}

/// An admitted host, which may not be a member.
fn host_ref(name: &NodeName, node: Option<NodeId>) -> MemberRef {
    MemberRef {
        id: node.unwrap_or(NodeId::NONE).to_string(),
        name: Some(name.to_string()),
    }
}

/// Converts an event of the log.
pub(super) fn event_json(event: &event::Event, names: &mut MemberNames) -> Event {
    match event {
        event::Event::Joined {
            member,
            neighborhood,
            supersedes,
            listed: _,
        } => {
            names.add(member.node, &member.name);
            Event::Joined {
                member: names.member_ref(member.node),
                roles: member
                    .roles
                    .iter()
                    .map(|role| role.name.to_string())
                    .collect(),
                neighborhood: neighborhood.0,
                replaces: supersedes.map(|node| names.member_ref(node)),
            }
        }
        event::Event::Left {
            node,
            reason,
            listed: _,
        } => {
            let (reason, reporters) = match reason {
                event::LeaveReason::Failed { reporters } => {
                    (LeaveReason::Failed, names.member_refs(reporters))
                }
                event::LeaveReason::Requested => (LeaveReason::Requested, Vec::new()),
                event::LeaveReason::Evicted => (LeaveReason::Evicted, Vec::new()),
            };
            if reason == LeaveReason::Failed {
                names.add_failed(*node);
            }
            Event::Left {
                member: names.member_ref(*node),
                reason,
                reporters,
            }
        }
        event::Event::Split { from, into, moved } => Event::NeighborhoodSplit {
            from: from.0,
            into: into.0,
            moved: names.member_refs(moved),
        },
        event::Event::Merged {
            from,
            into,
            members,
        } => {
            members
                .iter()
                .for_each(|member| names.add(member.node, &member.name));
            Event::NeighborhoodsMerged {
                from: from.0,
                into: into.0,
                members: names.member_refs(members.iter().map(|member| &member.node)),
            }
        }
        event::Event::VotingStatusChanged { member, status } => {
            names.add(member.node, &member.name);
            Event::VotingStatusChanged {
                member: names.member_ref(member.node),
                voting_status: voting_status(*status),
            }
        }
        event::Event::Restarting { node, until } => Event::Restarting {
            member: names.member_ref(*node),
            until_ms: until.0,
        },
        event::Event::Restarted { node } => Event::Restarted {
            member: names.member_ref(*node),
        },
        event::Event::RestartOverdue { node } => Event::RestartOverdue {
            member: names.failed_ref(*node),
        },
        event::Event::AddressesChanged {
            node,
            seq: _,
            addresses,
        } => Event::AddressesChanged {
            member: names.member_ref(*node),
            addresses: addresses.clone(),
        },
        event::Event::EpochAdvanced { number, floor } => Event::EpochAdvanced {
            number: *number,
            floor: floor.0,
        },
        event::Event::CredentialsChanged(CredentialChange::Created { id, credential }) => {
            Event::CredentialCreated {
                credential: id.to_string(),
                label: credential.label.to_string(),
                right: credential.right.map(|right| right.to_string()),
                grants: credential.grants.names(),
            }
        }
        event::Event::CredentialsChanged(CredentialChange::Changed { id, right, grants }) => {
            Event::CredentialChanged {
                credential: id.to_string(),
                right: right.map(|right| right.to_string()),
                grants: grants.names(),
            }
        }
        event::Event::CredentialsChanged(CredentialChange::Revoked { id }) => {
            Event::CredentialRevoked {
                credential: id.to_string(),
            }
        }
        event::Event::CaChanged(CaChange::Announced { next, .. }) => {
            let fingerprint = Fingerprint::of_certificate(&ca_certificate(&next.certificate));
            Event::CaAnnounced {
                fingerprint: fingerprint
                    .map(|known| known.to_string())
                    .unwrap_or_default(),
            }
        }
        event::Event::CaChanged(CaChange::KeyHeld { node, .. }) => Event::CaKeyHeld {
            member: names.member_ref(*node),
        },
        event::Event::CaChanged(CaChange::Retired) => Event::CaRetired {},
        event::Event::RegionChanged { region, .. } => Event::RegionChanged {
            region: region.name.to_string(),
            voters: names.member_refs(&region.voters),
        },
        event::Event::RegionDeleted { name, .. } => Event::RegionDeleted {
            region: name.to_string(),
        },
        event::Event::AbsentHostEvicted { key: _, name } => Event::Left {
            member: host_ref(name, None),
            reason: LeaveReason::Evicted,
            reporters: Vec::new(),
        },
        event::Event::AdmissionChanged(AdmissionChange::TokenRevoked { id }) => {
            Event::TokenRevoked {
                token: id.to_string(),
            }
        }
        event::Event::AdmissionChanged(AdmissionChange::PermissionsChanged { name, node }) => {
            Event::PermissionsChanged {
                member: host_ref(name, *node),
            }
        }
        event::Event::AdmissionChanged(AdmissionChange::DrainChanged {
            name,
            is_drained,
            reason,
        }) => drain_change(host_ref(name, None), *is_drained, reason.as_ref()),
        event::Event::GrantsSwitched { are_on } => Event::GrantsSwitched { enabled: *are_on },
        event::Event::RecoveryAcknowledged => Event::RecoveryAcknowledged {},
        event::Event::RecoveryKeyReplaced { .. } => Event::RecoveryKeyReplaced {},
        event::Event::FeatureEnabled { feature } => Event::FeatureEnabled {
            feature: feature.to_string(),
        },
        event::Event::MemberUpdated { member, listed: _ } => Event::MemberUpdated {
            member: names.member_ref(member.node),
            roles: member
                .roles
                .iter()
                .map(|role| role.name.to_string())
                .collect(),
            voter_eligible: member.voter_eligible,
            features: member
                .features
                .iter()
                .filter(|name| !name.declares_location())
                .map(ToString::to_string)
                .collect(),
        },
        event::Event::GrantsChanged { node, grants } => Event::GrantsChanged {
            member: names.member_ref(*node),
            grants: grants.names(),
        },
        event::Event::DrainChanged {
            node,
            is_drained,
            reason,
        } => drain_change(names.member_ref(*node), *is_drained, reason.as_ref()),
    }
}

fn drain_change(member: MemberRef, is_drained: bool, reason: Option<&impl ToString>) -> Event {
    if !is_drained {
        return Event::Resumed { member };
    }
    let reason = reason.map(ToString::to_string);
    Event::Drained { member, reason }
}
