//! Generates arbitrary frames and events for property tests.

use std::collections::BTreeSet;
use std::net::SocketAddr;
use std::time::Duration;

use bytes::Bytes;
use hivemind_core::cluster_state::{ClusterState, NeighborhoodLimits};
use hivemind_core::frame::{Header, LeaderHeartbeat};
use hivemind_core::ids::{
    BootNonce, ClusterId, Digest256, Epoch, GroupId, Index, NeighborhoodId, NodeId, NodeName,
    Position, ProposalId, PublicKey, SectionKind, Seq,
};
use hivemind_core::keys::Signature;
use hivemind_core::message::{
    AdmissionMessage, ClusterSnapshot, ConfigsMessage, EventBatch, EventsMessage, FailureReport,
    MembershipMessage, ProblemsMessage, ResumeResponse, SnapshotChunk, SnapshotChunkRequest,
};
use hivemind_core::problem::{Finding, MemberProblem, Problem, ProblemKind};
use hivemind_core::time::Timestamp;
use hivemind_core::wire::access::{
    AdmissionChange, Credential, CredentialChange, CredentialId, Enrollment, Label,
    NodePermissions, Right, RolePermissions, SignedEnrollment,
};
use hivemind_core::wire::certificate_authority::{CaChange, CertificateBytes, NextCa};
use hivemind_core::wire::command::{Outcome, Proposal, Refusal};
use hivemind_core::wire::control_operation::ControlOperation;
use hivemind_core::wire::event::{Checkpoint, Event, LeaveReason, LogEvent, VotingStatus};
use hivemind_core::wire::feature::FeatureName;
use hivemind_core::wire::grants::{Grant, Grants};
use hivemind_core::wire::host_config::{
    CompactConfigVersion, ConfigVersion, HeldConfig, HostConfig, LeafHashes, LeafSelection,
    Section, SignedConfig,
};
use hivemind_core::wire::member_info::{JoinRequest, MemberInfo, PeerHint, RoleSpec, SignedJoin};
use hivemind_core::wire::recovery::{Recovery, SignedRecovery};
use hivemind_core::wire::region::{RegionInfo, RegionName};
use hivemind_core::{ControlGroupMessage, NodeFrame, NodeMessage};
use proptest::collection::{btree_set, vec};
use proptest::option;
use proptest::prelude::*;
use proptest::sample::select;

fn number() -> impl Strategy<Value = u64> {
    prop_oneof![0..300_u64, any::<u64>(), Just(u64::MAX)]
}

fn node() -> impl Strategy<Value = NodeId> {
    number().prop_map(NodeId::from_u64)
}

fn name() -> impl Strategy<Value = NodeName> {
    "[a-z0-9]([a-z0-9-]{0,20}[a-z0-9])?"
        .prop_map(|name| NodeName::new(&name).expect("the pattern only makes valid names"))
}

fn kind() -> impl Strategy<Value = SectionKind> {
    "[a-z0-9_-]{1,32}"
        .prop_map(|kind| SectionKind::new(&kind).expect("the pattern only makes valid names"))
}

fn key() -> impl Strategy<Value = PublicKey> {
    any::<[u8; 32]>().prop_map(PublicKey)
}

fn digest256() -> impl Strategy<Value = Digest256> {
    any::<[u8; 32]>().prop_map(Digest256)
}

fn signature() -> impl Strategy<Value = Signature> {
    (any::<[u8; 32]>(), any::<[u8; 32]>()).prop_map(|(low, high)| {
        let mut whole = [0; 64];
        whole[..32].copy_from_slice(&low);
        whole[32..].copy_from_slice(&high);
        Signature(whole)
    })
}

fn bytes() -> impl Strategy<Value = Bytes> {
    vec(any::<u8>(), 0..80).prop_map(Bytes::from)
}

fn epoch() -> impl Strategy<Value = Epoch> {
    (any::<u16>(), any::<u32>(), number()).prop_map(|(generation, number, tag)| Epoch {
        generation,
        number,
        tag,
    })
}

fn position() -> impl Strategy<Value = Position> {
    (epoch(), number(), digest256()).prop_map(|(epoch, index, chain)| Position {
        epoch,
        index: Index(index),
        chain,
    })
}

fn addresses() -> impl Strategy<Value = Vec<SocketAddr>> {
    let address =
        (any::<bool>(), any::<u128>(), any::<u16>()).prop_map(
            |(is_v4, octets, port)| match is_v4 {
                true => SocketAddr::from(((octets as u32).to_be_bytes(), port)),
                false => SocketAddr::from((octets.to_be_bytes(), port)),
            },
        );
    vec(address, 0..4)
}

fn roles() -> impl Strategy<Value = Vec<RoleSpec>> {
    let kinds = || vec(kind(), 0..3);
    let role = (kind(), kinds(), kinds(), kinds(), kinds());
    let role = role.prop_map(
        |(name, requires, bootstraps_from, publishes, subscribes)| RoleSpec {
            name,
            requires,
            bootstraps_from,
            publishes,
            subscribes,
        },
    );
    vec(role, 0..3)
}

fn feature() -> impl Strategy<Value = FeatureName> {
    "[a-z0-9_-]{1,32}"
        .prop_map(|name| FeatureName::new(&name).expect("the pattern only makes valid names"))
}

fn features() -> impl Strategy<Value = BTreeSet<FeatureName>> {
    btree_set(feature(), 0..3)
}

fn member() -> impl Strategy<Value = MemberInfo> {
    (
        node(),
        name(),
        key(),
        addresses(),
        roles(),
        any::<bool>(),
        features(),
        number(),
    )
        .prop_map(
            |(node, name, key, addresses, roles, voter_eligible, features, joined)| MemberInfo {
                node,
                name,
                key,
                addresses,
                roles,
                voter_eligible,
                features,
                is_drained: joined % 2 == 0,
                drain_reason: (joined % 4 == 0)
                    .then(|| Label::new("new disk").expect("a valid label")),
                grants: Grants::default(),
                address_seq: joined / 3,
                first_joined: Default::default(),
                joined: Index(joined),
            },
        )
}

fn join() -> impl Strategy<Value = SignedJoin> {
    let request = (
        number(),
        name(),
        key(),
        addresses(),
        roles(),
        any::<bool>(),
        features(),
        option::of(node()),
    );
    (request, signature()).prop_map(
        |((nonce, name, key, addresses, roles, voter_eligible, features, previous), signature)| {
            SignedJoin {
                request: JoinRequest {
                    nonce,
                    name,
                    key,
                    addresses,
                    roles,
                    voter_eligible,
                    features,
                    previous,
                },
                signature,
            }
        },
    )
}

fn reason() -> impl Strategy<Value = LeaveReason> {
    prop_oneof![
        vec(node(), 0..5).prop_map(|reporters| LeaveReason::Failed { reporters }),
        Just(LeaveReason::Requested),
        Just(LeaveReason::Evicted),
    ]
}

fn voting_status() -> impl Strategy<Value = VotingStatus> {
    prop_oneof![
        Just(VotingStatus::None),
        Just(VotingStatus::Learner),
        Just(VotingStatus::Voter)
    ]
}

fn label() -> impl Strategy<Value = Label> {
    "[^\\p{Cc}]{1,64}"
        .prop_map(|text| Label::new(&text).expect("the pattern only makes valid labels"))
}

fn credential() -> impl Strategy<Value = Credential> {
    (label(), digest256(), option::of(right()), grants()).prop_map(
        |(label, hash, right, grants)| Credential {
            label,
            hash,
            right,
            grants,
        },
    )
}

fn right() -> impl Strategy<Value = Right> {
    prop_oneof![Just(Right::Read), Just(Right::Write), Just(Right::Admin)]
}

fn grants() -> impl Strategy<Value = Grants> {
    let grant = (right(), "[a-z0-9_-]{1,64}|\\*", "[a-z0-9_-]{1,64}|\\*");
    vec(
        grant.prop_map(|(right, region, stream)| Grant::new(right, &region, &stream)),
        0..4,
    )
    .prop_map(|grants| Grants::new(grants).expect("few grants"))
}

fn permissions() -> impl Strategy<Value = NodePermissions> {
    let role = (
        kind(),
        option::of(vec(kind(), 0..3)),
        option::of(vec(kind(), 0..3)),
    );
    let role = role.prop_map(|(name, publishes, subscribes)| RolePermissions {
        name,
        publishes,
        subscribes,
    });
    (vec(role, 0..4), any::<bool>(), grants()).prop_map(|(roles, voter, grants)| NodePermissions {
        roles,
        voter,
        grants,
    })
}

fn token() -> impl Strategy<Value = ControlOperation> {
    let token = (key(), label(), permissions(), number(), any::<u32>());
    token.prop_map(
        |(id, label, permissions, ttl, uses)| ControlOperation::CreateToken {
            id,
            label,
            permissions,
            ttl: Duration::from_millis(ttl),
            uses,
        },
    )
}

fn enrollment() -> impl Strategy<Value = SignedEnrollment> {
    let enrollment = (
        number(),
        key(),
        key(),
        name(),
        roles(),
        any::<bool>(),
        digest256(),
    );
    let enrollment =
        enrollment.prop_map(
            |(cluster, token, key, name, roles, voter, channel)| Enrollment {
                cluster: ClusterId(cluster),
                token,
                key,
                name,
                roles,
                voter,
                channel,
            },
        );
    let signed = (enrollment, signature(), signature());
    signed.prop_map(|(enrollment, by_token, by_node)| SignedEnrollment {
        enrollment,
        by_token,
        by_node,
    })
}

/// An arbitrary event.
pub(crate) fn event() -> impl Strategy<Value = Event> {
    prop_oneof![
        (
            member(),
            neighborhood(),
            option::of(node()),
            vec(member(), 0..2)
        )
            .prop_map(|(member, neighborhood, supersedes, listed)| Event::Joined {
                member,
                neighborhood,
                supersedes,
                listed
            }),
        (node(), reason(), vec(member(), 0..2)).prop_map(|(node, reason, listed)| Event::Left {
            node,
            reason,
            listed
        }),
        (neighborhood(), neighborhood(), vec(node(), 0..24))
            .prop_map(|(from, into, moved)| Event::Split { from, into, moved }),
        (neighborhood(), neighborhood(), vec(member(), 0..4)).prop_map(|(from, into, members)| {
            Event::Merged {
                from,
                into,
                members,
            }
        }),
        (member(), voting_status())
            .prop_map(|(member, status)| Event::VotingStatusChanged { member, status }),
        (node(), number()).prop_map(|(node, until)| Event::Restarting {
            node,
            until: Timestamp(until)
        }),
        node().prop_map(|node| Event::Restarted { node }),
        node().prop_map(|node| Event::RestartOverdue { node }),
        (node(), number(), addresses()).prop_map(|(node, seq, addresses)| {
            Event::AddressesChanged {
                node,
                seq,
                addresses,
            }
        }),
        (any::<u32>(), number()).prop_map(|(number, floor)| Event::EpochAdvanced {
            number,
            floor: Index(floor)
        }),
        (number(), credential()).prop_map(|(id, credential)| {
            Event::CredentialsChanged(CredentialChange::Created {
                id: CredentialId(id),
                credential,
            })
        }),
        number().prop_map(|id| Event::CredentialsChanged(CredentialChange::Revoked {
            id: CredentialId(id)
        })),
        (number(), option::of(right()), grants()).prop_map(|(id, right, grants)| {
            Event::CredentialsChanged(CredentialChange::Changed {
                id: CredentialId(id),
                right,
                grants,
            })
        }),
        feature().prop_map(|feature| Event::FeatureEnabled { feature }),
        (member(), vec(member(), 0..2))
            .prop_map(|(member, listed)| Event::MemberUpdated { member, listed }),
        (node(), any::<bool>(), option::of(label())).prop_map(|(node, is_drained, reason)| {
            Event::DrainChanged {
                node,
                is_drained,
                reason,
            }
        }),
        (key(), name()).prop_map(|(key, name)| Event::AbsentHostEvicted { key, name }),
        Just(Event::RecoveryAcknowledged),
        any::<bool>().prop_map(|are_on| Event::GrantsSwitched { are_on }),
        key().prop_map(|id| Event::AdmissionChanged(AdmissionChange::TokenRevoked { id })),
        (name(), option::of(node())).prop_map(|(name, node)| Event::AdmissionChanged(
            AdmissionChange::PermissionsChanged { name, node }
        )),
        (name(), any::<bool>()).prop_map(|(name, is_drained)| Event::AdmissionChanged(
            AdmissionChange::DrainChanged {
                name,
                is_drained,
                reason: None
            }
        )),
        (node(), grants()).prop_map(|(node, grants)| Event::GrantsChanged { node, grants }),
        ca_change().prop_map(Event::CaChanged),
        key().prop_map(|key| Event::RecoveryKeyReplaced { key }),
        (group(), region(), vec(member(), 0..3)).prop_map(|(group, region, members)| {
            Event::RegionChanged {
                group,
                region,
                members,
            }
        }),
        (group(), region_name(), vec(node(), 0..3)).prop_map(|(group, name, members)| {
            Event::RegionDeleted {
                group,
                name,
                members,
            }
        }),
    ]
}

fn group() -> impl Strategy<Value = GroupId> {
    any::<u32>().prop_map(GroupId)
}

fn region_name() -> impl Strategy<Value = RegionName> {
    "[a-z0-9_-]{1,24}".prop_map(|name| RegionName::new(&name).expect("the name is valid"))
}

fn region() -> impl Strategy<Value = RegionInfo> {
    let nodes = || btree_set(node(), 0..4);
    (
        region_name(),
        any::<u8>(),
        nodes(),
        nodes(),
        nodes(),
        any::<bool>(),
        option::of(group()),
    )
        .prop_map(
            |(name, size, voters, leaving, reported, has_started, recovered_from)| RegionInfo {
                name,
                size,
                voters,
                leaving,
                reported,
                has_started,
                recovered_from,
                follows_deletion: has_started,
            },
        )
}

fn certificate() -> impl Strategy<Value = CertificateBytes> {
    vec(any::<u8>(), 1..CertificateBytes::MAX)
        .prop_map(|der| CertificateBytes::new(&der).expect("the length is valid"))
}

fn next_ca() -> impl Strategy<Value = NextCa> {
    (certificate(), certificate()).prop_map(|(certificate, cross_certificate)| NextCa {
        certificate,
        cross_certificate,
    })
}

fn ca_change() -> impl Strategy<Value = CaChange> {
    prop_oneof![
        (certificate(), next_ca())
            .prop_map(|(present, next)| CaChange::Announced { present, next }),
        (node(), digest256()).prop_map(|(node, authority)| CaChange::KeyHeld { node, authority }),
        Just(CaChange::Retired),
    ]
}

fn peer_hint() -> impl Strategy<Value = PeerHint> {
    (node(), key(), addresses(), neighborhood()).prop_map(|(node, key, addresses, neighborhood)| {
        PeerHint {
            node,
            key,
            addresses,
            neighborhood,
        }
    })
}

fn neighborhood() -> impl Strategy<Value = NeighborhoodId> {
    any::<u32>().prop_map(NeighborhoodId)
}

fn checkpoint() -> impl Strategy<Value = Checkpoint> {
    (number(), position(), node(), signature()).prop_map(|(cluster, position, voter, signature)| {
        Checkpoint {
            cluster: ClusterId(cluster),
            epoch: position.epoch,
            index: position.index,
            chain: position.chain,
            voter,
            signature,
        }
    })
}

fn batch() -> impl Strategy<Value = EventBatch> {
    let logged = (number(), event())
        .prop_map(|(index, event)| LogEvent::new(Index(index), Default::default(), &event));
    (vec(logged, 0..4), vec(checkpoint(), 0..3)).prop_map(|(events, checkpoints)| EventBatch {
        events,
        checkpoints,
    })
}

/// The cluster state after a bootstrap and some random events.
fn cluster_state() -> impl Strategy<Value = ClusterState> {
    (
        number(),
        epoch(),
        member(),
        vec((member(), voting_status()), 0..6),
        vec((number(), credential()), 0..3),
    )
        .prop_map(|(cluster, epoch, first, others, credentials)| {
            let mut cluster_state = ClusterState::bootstrap(
                ClusterId(cluster),
                epoch,
                NeighborhoodLimits::default(),
                first,
            );
            for (member, status) in others {
                let node = member.node;
                let again = member.clone();
                let joined = Event::Joined {
                    member,
                    neighborhood: NeighborhoodId(0),
                    supersedes: None,
                    listed: vec![],
                };
                for event in [
                    joined,
                    Event::VotingStatusChanged {
                        member: again,
                        status,
                    },
                    Event::Restarting {
                        node,
                        until: Timestamp(cluster),
                    },
                ] {
                    // An event with a name or id that is in use is invalid, and changes nothing.
                    let _result = cluster_state.apply(&LogEvent::new(
                        cluster_state.position().index.next(),
                        Default::default(),
                        &event,
                    ));
                }
            }
            for (id, credential) in credentials {
                let event = Event::CredentialsChanged(CredentialChange::Created {
                    id: CredentialId(id),
                    credential,
                });
                let _result = cluster_state.apply(&LogEvent::new(
                    cluster_state.position().index.next(),
                    Default::default(),
                    &event,
                ));
            }
            cluster_state
        })
}

fn cluster_snapshot() -> impl Strategy<Value = Box<ClusterSnapshot>> {
    (cluster_state(), checkpoint()).prop_map(|(cluster_state, checkpoint)| {
        Box::new(ClusterSnapshot {
            cluster_state,
            checkpoint,
        })
    })
}

fn proposal_id() -> impl Strategy<Value = ProposalId> {
    (node(), number(), number()).prop_map(|(node, boot, counter)| ProposalId {
        node,
        boot: BootNonce(boot),
        counter,
    })
}

fn proposal() -> impl Strategy<Value = Proposal> {
    let command = prop_oneof![
        join().prop_map(ControlOperation::Join),
        (node(), reason()).prop_map(|(node, reason)| ControlOperation::Leave { node, reason }),
        (node(), number(), 0..1_000_000_000_u32).prop_map(|(node, seconds, nanos)| {
            ControlOperation::AnnounceRestart {
                node,
                grace: Duration::new(seconds, nanos),
            }
        }),
        node().prop_map(|node| ControlOperation::FinishRestart { node }),
        node().prop_map(|node| ControlOperation::ExpireRestart { node }),
        key().prop_map(|key| ControlOperation::ReplaceRecoveryKey { key }),
        (region_name(), any::<u8>())
            .prop_map(|(name, voters)| ControlOperation::CreateRegion { name, voters }),
        region_name().prop_map(|name| ControlOperation::DeleteRegion { name }),
        (group(), btree_set(node(), 0..4))
            .prop_map(|(group, voters)| ControlOperation::SetRegionVoters { group, voters }),
        (node(), group(), btree_set(node(), 0..4)).prop_map(|(node, group, voters)| {
            ControlOperation::ConfirmRegionVoters {
                node,
                group,
                voters,
            }
        }),
        (node(), group()).prop_map(|(node, group)| ControlOperation::RecoverRegion { node, group }),
        (node(), number(), addresses()).prop_map(|(node, seq, addresses)| {
            ControlOperation::UpdateAddresses {
                node,
                seq,
                addresses,
            }
        }),
        number().prop_map(|floor| ControlOperation::AdvanceEpoch {
            floor: Index(floor)
        }),
        token(),
        key().prop_map(|id| ControlOperation::RevokeToken { id }),
        enrollment().prop_map(|signed| ControlOperation::Enroll(signed.into())),
        key().prop_map(|key| ControlOperation::RevokeEnrollment { key }),
        (number(), credential()).prop_map(|(id, credential)| ControlOperation::CreateCredential {
            id: CredentialId(id),
            credential
        }),
        number().prop_map(|id| ControlOperation::RevokeCredential {
            id: CredentialId(id)
        }),
        (number(), option::of(right()), grants()).prop_map(|(id, right, grants)| {
            ControlOperation::ChangeCredential {
                id: CredentialId(id),
                right,
                grants,
            }
        }),
        feature().prop_map(|feature| ControlOperation::EnableFeature { feature }),
        (node(), roles(), any::<bool>(), features()).prop_map(
            |(node, roles, voter_eligible, features)| ControlOperation::UpdateMember {
                node,
                roles,
                voter_eligible,
                features
            }
        ),
        (key(), permissions())
            .prop_map(|(key, permissions)| ControlOperation::SetPermissions { key, permissions }),
        (key(), any::<bool>(), option::of(label())).prop_map(|(key, is_drained, reason)| {
            ControlOperation::SetDrained {
                key,
                is_drained,
                reason,
            }
        }),
        Just(ControlOperation::AcknowledgeRecovery),
        any::<bool>().prop_map(|are_on| ControlOperation::SwitchGrants { are_on }),
        number().prop_map(|to| ControlOperation::SetClockBack { to: Timestamp(to) }),
        node().prop_map(|node| ControlOperation::AddVoter { node }),
        node().prop_map(|node| ControlOperation::RemoveVoter { node }),
        option::of(node()).prop_map(|target| ControlOperation::TransferLeadership { target }),
        (certificate(), next_ca())
            .prop_map(|(present, next)| ControlOperation::AnnounceCa { present, next }),
        (node(), digest256())
            .prop_map(|(node, authority)| ControlOperation::ReportCaKey { node, authority }),
        any::<bool>().prop_map(|early| ControlOperation::RetireCa { early }),
    ];
    (proposal_id(), number(), command).prop_map(|(id, time, command)| Proposal {
        id,
        time: Timestamp(time),
        command,
    })
}

fn refusal() -> impl Strategy<Value = Refusal> {
    prop_oneof![
        (name(), key()).prop_map(|(name, owner)| Refusal::NameInUse { name, owner }),
        Just(Refusal::Revoked),
        "[ -~]{0,40}".prop_map(|reason| Refusal::Invalid { reason }),
        node().prop_map(|node| Refusal::NotAMember { node }),
        node().prop_map(|node| Refusal::StillVoter { node }),
        node().prop_map(|node| Refusal::Restarting { node }),
        Just(Refusal::Outdated),
        (feature(), vec(name(), 0..4))
            .prop_map(|(feature, members)| Refusal::FeatureUnsupported { feature, members }),
        vec(feature(), 0..4).prop_map(|features| Refusal::MissingFeatures { features }),
        Just(Refusal::NotEnrolled),
        Just(Refusal::NoSuchRegion),
        Just(Refusal::RegionSize),
        region_name().prop_map(|name| Refusal::RegionExists { name }),
        name().prop_map(|name| Refusal::EnrolledAs { name }),
        kind().prop_map(|role| Refusal::RoleNotAdmitted { role }),
        (kind(), kind()).prop_map(|(role, kind)| Refusal::KindNotAdmitted { role, kind }),
        Just(Refusal::VoterNotAdmitted),
        Just(Refusal::NoSuchToken),
        Just(Refusal::TokenExpired),
        Just(Refusal::TokenUsedUp),
        Just(Refusal::BadProof),
        number().prop_map(|id| Refusal::NoSuchCredential {
            id: CredentialId(id)
        }),
        node().prop_map(|node| Refusal::StillMember { node }),
        Just(Refusal::Degraded),
        Just(Refusal::Busy),
        Just(Refusal::NotAVoter),
        node().prop_map(|node| Refusal::NotEligible { node }),
        node().prop_map(|node| Refusal::NotVoting { node }),
        node().prop_map(|node| Refusal::LastVoter { node }),
        node().prop_map(|node| Refusal::AlreadyLeader { node }),
        node().prop_map(|node| Refusal::NotCaughtUp { node }),
        Just(Refusal::NoTransferTarget),
        node().prop_map(|node| Refusal::TransferFailed { node }),
    ]
}

fn outcome() -> impl Strategy<Value = Outcome> {
    prop_oneof![
        position().prop_map(|position| Outcome::Committed { position }),
        refusal().prop_map(Outcome::Refused),
        Just(Outcome::OutcomeUnknown),
    ]
}

fn held() -> impl Strategy<Value = HeldConfig> {
    let section = (kind(), bytes()).prop_map(|(kind, body)| Section { kind, body });
    let config =
        (node(), number(), vec(section, 0..3)).prop_map(|(node, seq, sections)| HostConfig {
            node,
            seq: Seq(seq),
            sections,
        });
    (node(), config, signature()).prop_map(|(member, config, signature)| HeldConfig {
        member,
        config: SignedConfig { config, signature },
    })
}

fn version() -> impl Strategy<Value = ConfigVersion> {
    (node(), number(), digest256()).prop_map(|(node, seq, hash)| ConfigVersion {
        node,
        seq: Seq(seq),
        hash,
    })
}

fn recovery() -> impl Strategy<Value = SignedRecovery> {
    let lost_voters = (vec(key(), 0..3), addresses())
        .prop_map(|(keys, addresses)| keys.into_iter().zip(addresses).collect());
    (
        number(),
        epoch(),
        number(),
        key(),
        addresses(),
        lost_voters,
        option::of(certificate()),
        option::of(signature()),
    )
        .prop_map(
            |(cluster, epoch, last, voter, addresses, lost_voters, new_ca, signature)| {
                let recovery = Recovery {
                    cluster: ClusterId(cluster),
                    epoch,
                    last: Index(last),
                    kept_until: [(GroupId(1), Timestamp(last))].into(),
                    voter,
                    addresses,
                    lost_voters,
                    new_ca,
                };
                SignedRecovery {
                    recovery,
                    signature,
                }
            },
        )
}

fn admission() -> impl Strategy<Value = AdmissionMessage> {
    let duplicate = ResumeResponse::DuplicateId { boot: BootNonce(7) };
    let answers = [
        ResumeResponse::Accepted,
        ResumeResponse::MustResync,
        ResumeResponse::NotAMember,
        duplicate,
    ];
    prop_oneof![
        join().prop_map(|join| AdmissionMessage::Join(Box::new(join))),
        (number(), node(), cluster_snapshot()).prop_map(|(nonce, node, snapshot)| {
            AdmissionMessage::Granted {
                nonce,
                node,
                snapshot,
            }
        }),
        (number(), refusal())
            .prop_map(|(nonce, refusal)| AdmissionMessage::Refused { nonce, refusal }),
        number().prop_map(|nonce| AdmissionMessage::RetryLater { nonce }),
        number().prop_map(|nonce| AdmissionMessage::GrantExpired { nonce }),
        vec(member(), 0..3).prop_map(|voters| AdmissionMessage::Redirect { voters }),
        recovery().prop_map(|recovery| AdmissionMessage::NewGeneration(Box::new(recovery))),
        (position(), any::<u32>(), any::<u32>(), bytes()).prop_map(
            |(position, total, offset, bytes)| AdmissionMessage::SnapshotChunk {
                position,
                total,
                offset,
                bytes
            }
        ),
        (position(), any::<u32>()).prop_map(|(position, offset)| {
            AdmissionMessage::SnapshotChunkRequest { position, offset }
        }),
        position().prop_map(|position| AdmissionMessage::Resume { position }),
        (node(), proptest::sample::select(answers.to_vec()))
            .prop_map(|(node, answer)| AdmissionMessage::ResumeResponse { node, answer }),
    ]
}

fn membership() -> impl Strategy<Value = MembershipMessage> {
    prop_oneof![
        (any::<u32>(), number(), bytes()).prop_map(|(neighborhood, created, packet)| {
            MembershipMessage::Swim {
                neighborhood: NeighborhoodId(neighborhood),
                created: Index(created),
                packet,
            }
        }),
        number().prop_map(|token| MembershipMessage::Ping { token }),
        number().prop_map(|token| MembershipMessage::Pong { token }),
        (vec(node(), 0..3), vec(node(), 0..3)).prop_map(|(failed, suspected)| {
            MembershipMessage::FailureReport(FailureReport { failed, suspected })
        }),
        (vec(peer_hint(), 0..3), any::<bool>()).prop_map(|(members, reply_wanted)| {
            MembershipMessage::PeerSample {
                members,
                reply_wanted,
            }
        }),
        neighborhood()
            .prop_map(|neighborhood| MembershipMessage::NeighborhoodKeepalive { neighborhood }),
        node().prop_map(|suspect| MembershipMessage::ProbeRequest { suspect }),
        vec(node(), 0..4).prop_map(|nodes| MembershipMessage::NotFollowing { nodes }),
    ]
}

fn control() -> impl Strategy<Value = ControlGroupMessage> {
    prop_oneof![
        bytes().prop_map(ControlGroupMessage::Raft),
        proposal().prop_map(ControlGroupMessage::Forward),
        (proposal_id(), outcome())
            .prop_map(|(id, outcome)| ControlGroupMessage::Outcome { id, outcome }),
        proposal_id().prop_map(|id| ControlGroupMessage::ReadIndex { id }),
        (proposal_id(), option::of(number()), number()).prop_map(|(id, index, raft_index)| {
            ControlGroupMessage::ReadIndexResponse {
                id,
                index: index.map(Index),
                raft_index,
            }
        }),
        (bytes(), digest256(), number(), number(), bytes()).prop_map(
            |(head, digest, total, offset, bytes)| ControlGroupMessage::SnapshotChunk(
                SnapshotChunk {
                    head,
                    digest,
                    total,
                    offset,
                    bytes
                }
            )
        ),
        (digest256(), number()).prop_map(|(digest, offset)| {
            ControlGroupMessage::SnapshotChunkRequest(SnapshotChunkRequest { digest, offset })
        }),
    ]
}

fn events() -> impl Strategy<Value = EventsMessage> {
    prop_oneof![
        batch().prop_map(EventsMessage::Push),
        position().prop_map(|after| EventsMessage::Pull { after }),
        batch().prop_map(EventsMessage::PullResponse),
        number().prop_map(|floor| EventsMessage::Compacted {
            floor: Index(floor)
        }),
        Just(EventsMessage::Announce),
        Just(EventsMessage::TryAnotherPeer),
        Just(EventsMessage::ResyncRequest),
        cluster_snapshot().prop_map(EventsMessage::Snapshot),
    ]
}

fn leaf_hashes() -> impl Strategy<Value = LeafHashes> {
    (any::<u8>(), vec(any::<u32>(), 0..9))
        .prop_map(|(bucket, hashes)| LeafHashes { bucket, hashes })
}

fn leaves() -> impl Strategy<Value = LeafSelection> {
    (any::<u8>(), any::<u8>(), vec(any::<u8>(), 0..9)).prop_map(|(bucket, width_log2, at)| {
        LeafSelection {
            bucket,
            width_log2,
            at,
        }
    })
}

fn held_version() -> impl Strategy<Value = CompactConfigVersion> {
    (node(), option::of(node()), number(), any::<u64>()).prop_map(|(member, former, seq, hash)| {
        CompactConfigVersion {
            member,
            former,
            seq: Seq(seq),
            hash,
        }
    })
}

fn configs() -> impl Strategy<Value = ConfigsMessage> {
    prop_oneof![
        (held(), node()).prop_map(|(entry, root)| ConfigsMessage::Offer { entry, root }),
        (node(), version(), node()).prop_map(|(member, version, root)| ConfigsMessage::Advertise {
            member,
            version,
            root
        }),
        (node(), option::of(version()))
            .prop_map(|(member, version)| ConfigsMessage::Stored { member, version }),
        (number(), vec(number(), 0..70)).prop_map(|(index, buckets)| ConfigsMessage::Compare {
            index: Index(index),
            buckets
        }),
        any::<bool>().prop_map(|complete| ConfigsMessage::InSync { complete }),
        Just(ConfigsMessage::Busy),
        (vec(leaf_hashes(), 0..5), any::<bool>())
            .prop_map(|(buckets, rest)| ConfigsMessage::LeafHashes { buckets, rest }),
        (
            vec(leaves(), 0..5),
            vec(held_version(), 0..5),
            any::<bool>(),
            any::<bool>()
        )
            .prop_map(|(leaves, held, complete, rest)| ConfigsMessage::Versions {
                leaves,
                held,
                complete,
                rest
            }),
        vec(node(), 0..9).prop_map(|nodes| ConfigsMessage::Fetch { nodes }),
        (vec(held(), 0..3), vec(node(), 0..4))
            .prop_map(|(configs, missing)| ConfigsMessage::Batch { configs, missing }),
        Just(ConfigsMessage::SeqRequest),
    ]
}

/// An arbitrary frame header.
pub(crate) fn header() -> impl Strategy<Value = Header> {
    let leader_heartbeat =
        (number(), number()).prop_map(|(term, count)| LeaderHeartbeat { term, count });
    (
        option::of(number()),
        epoch(),
        node(),
        number(),
        number(),
        any::<u32>(),
        leader_heartbeat,
        any::<u32>(),
    )
        .prop_map(
            |(cluster, epoch, from, boot, index, chain, leader_heartbeat, clock)| Header {
                cluster: cluster.map(ClusterId),
                epoch,
                from,
                boot: BootNonce(boot),
                index: Index(index),
                chain,
                leader_heartbeat,
                clock,
            },
        )
}

/// An arbitrary message of any kind.
pub(crate) fn message() -> impl Strategy<Value = NodeMessage> {
    prop_oneof![
        admission().prop_map(NodeMessage::Admission),
        membership().prop_map(NodeMessage::Membership),
        control().prop_map(NodeMessage::Control),
        events().prop_map(NodeMessage::Events),
        configs().prop_map(NodeMessage::Configs),
        problems().prop_map(NodeMessage::Problems),
    ]
}

fn problems() -> impl Strategy<Value = ProblemsMessage> {
    let finding = (select(&ProblemKind::ALL[..]), "[ -~]{0,40}")
        .prop_map(|(kind, message)| Finding { kind, message });
    let problem = move || {
        (number(), finding.clone()).prop_map(|(since, finding)| Problem {
            since: Timestamp(since),
            finding,
        })
    };
    let of_member =
        (name(), problem()).prop_map(|(member, problem)| MemberProblem { member, problem });
    prop_oneof![
        vec(problem(), 0..4).prop_map(ProblemsMessage::Report),
        Just(ProblemsMessage::Request),
        (node(), vec(problem(), 0..4))
            .prop_map(|(member, problems)| ProblemsMessage::Forwarded { member, problems }),
        vec(of_member, 0..4).prop_map(ProblemsMessage::Response),
    ]
}

/// An arbitrary frame, with a message of any kind.
pub(crate) fn frame() -> impl Strategy<Value = NodeFrame> {
    (header(), message()).prop_map(|(header, message)| NodeFrame { header, message })
}
