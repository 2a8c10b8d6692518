//! Tests that a slice which follows the event log always equals a newly cut slice.

use std::collections::BTreeSet;

use hivemind_types::cluster_state::{
    ClusterState, MAX_LISTED_MEMBERS, NeighborhoodLimits, NodeIdSet, Scope,
};
use hivemind_types::ids::NodeId;
use hivemind_types::rng::Rng;
use hivemind_types::wire::access::{Credential, CredentialChange, CredentialId, Label, Right};
use hivemind_types::wire::certificate_authority::{CaChange, CertificateBytes, NextCa};
use hivemind_types::wire::codec;
use hivemind_types::wire::event::{Event, LeaveReason, LogEvent, VotingStatus};
use hivemind_types::wire::grants::Grants;
use hivemind_types::wire::member_info::{MemberInfo, RoleSpec};
use hivemind_types::wire::region::{RegionInfo, RegionName};

use crate::control::Committer;
use crate::fixture::{bootstrap, id, joined, kind, member};

/// Applies one event log to the complete state and to the slice of every member.
struct Followers {
    all: Committer,
    slices: Vec<ClusterState>,
}

impl Followers {
    fn new(limits: NeighborhoodLimits) -> Self {
        Followers {
            all: Committer::new(limits, member(1, false, 0)),
            slices: Vec::new(),
        }
    }

    fn commit(&mut self, event: Event) -> Vec<LogEvent> {
        let logged = self.all.commit(event);
        for event in &logged {
            for slice in &mut self.slices {
                slice
                    .apply(event)
                    .expect("an event that fits the complete state fits every slice");
            }
        }
        let everything = self.all.cluster_state();
        self.slices
            .retain(|slice| matches!(slice.scope(), Scope::Slice(of) if everything.is_member(of)));
        logged
    }

    fn follow(&mut self, node: NodeId) {
        self.slices.push(
            self.all
                .cluster_state()
                .slice_for(node)
                .expect("a member has a slice"),
        );
    }

    fn check(&self) {
        let all = self.all.cluster_state();
        let assigned: NodeIdSet = all
            .neighborhoods()
            .values()
            .flat_map(|neighborhood| neighborhood.members.iter().copied())
            .collect();
        assert_eq!(&assigned, all.member_ids());
        for slice in &self.slices {
            let Scope::Slice(of) = slice.scope() else {
                panic!("not a slice")
            };
            assert_eq!(Some(slice), all.slice_for(of).as_ref(), "the slice of {of}");
            let neighbor = *slice
                .neighborhoods()
                .values()
                .next()
                .and_then(|neighborhood| neighborhood.members.iter().next())
                .expect("a neighbor");
            assert_eq!(
                slice.slice_for(neighbor),
                all.slice_for(neighbor),
                "a neighbor can provide the slice"
            );
        }
    }
}

fn credential(rng: &mut Rng) -> Credential {
    let hash = hivemind_types::keys::hash(&[&rng.next().to_be_bytes()]);
    Credential {
        label: Label::new("ci").expect("a valid label"),
        hash,
        right: Some(Right::Read),
        grants: Grants::default(),
    }
}

/// A random change of CAs that is possible now.
fn random_ca_change(followers: &Followers, node: NodeId, rng: &mut Rng) -> CaChange {
    let certificate = |number: u64| CertificateBytes::new(&number.to_be_bytes()).expect("short");
    let cluster_state = followers.all.cluster_state();
    let trust = followers.all.cluster_state().trusted_cas();
    let present = trust.current().cloned().unwrap_or_else(|| certificate(0));
    match (trust.former(), trust.next()) {
        (Some(_), _) => CaChange::Retired,
        (None, Some(next)) => {
            let voter = if cluster_state.raft_members().contains_key(&node) {
                node
            } else {
                id(1)
            };
            CaChange::KeyHeld {
                node: voter,
                authority: next.certificate.digest(),
            }
        }
        (None, None) => {
            let next = NextCa {
                certificate: certificate(rng.next()),
                cross_certificate: certificate(1),
            };
            CaChange::Announced { present, next }
        }
    }
}

/// Creates a region, deletes one, or replaces one of its voters by `node`.
fn random_region_change(state: &ClusterState, node: NodeId, rng: &mut Rng) -> Event {
    let group = state.next_region().expect("there are few regions");
    let name = RegionName::new(&format!("r{}", group.0)).expect("a valid name");
    let nodes = BTreeSet::from([node]);
    let new = RegionInfo {
        name,
        size: 3,
        voters: nodes.clone(),
        leaving: BTreeSet::new(),
        reported: nodes,
        has_started: true,
        recovered_from: None,
        follows_deletion: false,
    };
    let regions: Vec<_> = state
        .regions()
        .iter()
        .map(|(&group, region)| (group, region.clone()))
        .collect();
    let (group, before, region) = match rng.sample(&regions, 1).pop() {
        Some((group, region)) if rng.next().is_multiple_of(4) => {
            return Event::RegionDeleted {
                group,
                name: region.name.clone(),
                members: region.members().collect(),
            };
        }
        Some((former, before)) if rng.next().is_multiple_of(4) => (
            group,
            before.members().collect(),
            RegionInfo {
                recovered_from: Some(former),
                name: before.name,
                ..new
            },
        ),
        Some((group, before)) if regions.len() > 3 || rng.next().is_multiple_of(2) => {
            let mut changed = before.clone();
            changed.leaving = changed
                .voters
                .pop_first()
                .into_iter()
                .filter(|leaving| *leaving != node)
                .collect();
            changed.voters.insert(node);
            (group, before.members().collect::<Vec<_>>(), changed)
        }
        _ => (group, Vec::new(), new),
    };
    let members: BTreeSet<NodeId> = region.members().chain(before).collect();
    let members = members
        .iter()
        .filter_map(|node| Some(MemberInfo::clone(state.member(*node)?)))
        .collect();
    Event::RegionChanged {
        group,
        region,
        members,
    }
}

/// Applies a random event. Every fifth member is a subscriber.
fn step(followers: &mut Followers, next: &mut u64, rng: &mut Rng) {
    let live: Vec<NodeId> = followers
        .all
        .cluster_state()
        .member_ids()
        .iter()
        .filter(|node| *node != id(1))
        .collect();
    let chosen = rng.sample(&live, 1).pop();
    let grows = live.len() < 20 || (live.len() < 150 && !rng.next().is_multiple_of(3));
    match (rng.next() % 8, chosen) {
        (0, Some(node)) if followers.all.cluster_state().raft_members().len() < 5 => {
            let member = followers
                .all
                .cluster_state()
                .member(node)
                .expect("a member")
                .as_ref()
                .clone();
            let status = if followers
                .all
                .cluster_state()
                .raft_members()
                .contains_key(&node)
            {
                VotingStatus::None
            } else {
                VotingStatus::Learner
            };
            followers.commit(Event::VotingStatusChanged { member, status });
        }
        (1, Some(node)) => {
            followers.commit(Event::AddressesChanged {
                node,
                seq: *next,
                addresses: vec!["127.0.0.1:1".parse().expect("an address")],
            });
        }
        (3, Some(node)) if rng.next().is_multiple_of(2) => {
            followers.commit(Event::CaChanged(random_ca_change(followers, node, rng)));
        }
        (3, _) => {
            let known = followers
                .all
                .cluster_state()
                .credentials()
                .keys()
                .next()
                .copied();
            let change = match known {
                Some(id) if followers.all.cluster_state().credentials().len() > 5 => {
                    CredentialChange::Revoked { id }
                }
                _ => CredentialChange::Created {
                    id: CredentialId(rng.next()),
                    credential: credential(rng),
                },
            };
            followers.commit(Event::CredentialsChanged(change));
        }
        (4, Some(node)) => {
            // It starts or stops to subscribe.
            let known = followers
                .all
                .cluster_state()
                .member(node)
                .expect("a member")
                .as_ref()
                .clone();
            let updated = MemberInfo {
                roles: member(1, !known.is_subscriber(), 0).roles,
                ..known
            };
            let listed = followers
                .all
                .cluster_state()
                .replacements_in_lists(node, Some(&updated));
            followers.commit(Event::MemberUpdated {
                member: updated,
                listed,
            });
        }
        (5, Some(node)) if rng.next().is_multiple_of(4) => {
            followers.commit(Event::DrainChanged {
                node,
                is_drained: rng.next().is_multiple_of(2),
                reason: None,
            });
        }
        (6, Some(node)) if rng.next().is_multiple_of(3) => {
            followers.commit(random_region_change(
                followers.all.cluster_state(),
                node,
                rng,
            ));
        }
        (2, Some(node)) => {
            followers.commit(Event::Restarting {
                node,
                until: Default::default(),
            });
        }
        (_, Some(node)) if !grows => {
            let listed = followers
                .all
                .cluster_state()
                .replacements_in_lists(node, None);
            followers.commit(Event::Left {
                node,
                reason: LeaveReason::Requested,
                listed,
            });
        }
        _ => {
            let counter = *next;
            *next += 1;
            followers.commit(joined(counter, counter.is_multiple_of(5), 0));
            followers.follow(id(counter));
        }
    }
}

#[test]
fn a_slice_that_follows_the_log_equals_a_newly_cut_slice() {
    for (seed, limits) in [
        NeighborhoodLimits {
            max_members: 8,
            min_members: 2,
        },
        NeighborhoodLimits::default(),
    ]
    .into_iter()
    .enumerate()
    {
        let mut followers = Followers::new(limits);
        let mut next = 2;
        let mut rng = Rng::new(seed as u64);
        let mut splits = 0;
        let mut merges = 0;
        let mut largest = 0;
        for round in 0..1_500 {
            let before = followers.all.cluster_state().neighborhoods().len();
            // The cluster shrinks in the second half.
            let oldest = followers
                .all
                .cluster_state()
                .member_ids()
                .iter()
                .find(|node| *node != id(1));
            if round > 900
                && let Some(node) = oldest
            {
                let listed = followers
                    .all
                    .cluster_state()
                    .replacements_in_lists(node, None);
                followers.commit(Event::Left {
                    node,
                    reason: LeaveReason::Requested,
                    listed,
                });
            }
            step(&mut followers, &mut next, &mut rng);
            let neighborhoods = followers.all.cluster_state().neighborhoods();
            splits += usize::from(neighborhoods.len() > before);
            merges += usize::from(neighborhoods.len() < before);
            largest = largest.max(
                neighborhoods
                    .values()
                    .map(|neighborhood| neighborhood.members.len())
                    .max()
                    .unwrap_or(0),
            );
            if round % 20 == 0 {
                followers.check();
            }
        }
        followers.check();
        assert!(
            splits > 2 && merges > 0,
            "{splits} splits, {merges} merges with {limits:?}"
        );
        assert!(
            largest <= usize::from(limits.max_members),
            "a neighborhood has {largest} members"
        );
    }
}

#[test]
fn the_49th_member_splits_the_neighborhood_and_joins_the_smaller_half() {
    let mut followers = Followers::new(NeighborhoodLimits::default());
    for counter in 2..=48 {
        assert_eq!(followers.commit(joined(counter, false, 0)).len(), 1);
    }
    assert_eq!(
        followers.all.cluster_state().neighborhood_count(),
        1,
        "48 members are one neighborhood"
    );
    let logged = followers.commit(joined(49, false, 0));
    assert!(matches!(logged[0].event(), Ok(Event::Split { ref moved, .. }) if moved.len() == 24));
    let Ok(Event::Joined { member, .. }) = logged[1].event() else {
        panic!("{:?}", logged[1].event())
    };
    assert_eq!(
        member.joined, logged[1].index,
        "the member knows the index of its own event"
    );
    let sizes: Vec<usize> = followers
        .all
        .cluster_state()
        .neighborhoods()
        .values()
        .map(|neighborhood| neighborhood.members.len())
        .collect();
    assert_eq!(sizes, [25, 24]);
}

#[test]
fn a_listed_subscriber_that_leaves_is_replaced_in_every_slice() {
    let mut followers = Followers::new(NeighborhoodLimits {
        max_members: 8,
        min_members: 2,
    });
    for counter in 2..=60 {
        followers.commit(joined(counter, counter > 40, 0));
        followers.follow(id(counter));
    }
    let listed = |cluster_state: &ClusterState| {
        cluster_state
            .listed_subscribers(&kind("host"))
            .collect::<Vec<_>>()
    };
    assert_eq!(
        listed(followers.all.cluster_state()),
        (41..41 + MAX_LISTED_MEMBERS as u64)
            .map(id)
            .collect::<Vec<_>>()
    );
    let successors = followers
        .all
        .cluster_state()
        .replacements_in_lists(id(42), None);
    followers.commit(Event::Left {
        node: id(42),
        reason: LeaveReason::Evicted,
        listed: successors,
    });
    for slice in &followers.slices {
        assert_eq!(listed(slice).len(), MAX_LISTED_MEMBERS);
        assert!(
            listed(slice)
                .iter()
                .all(|&node| slice.member(node).is_some()),
            "the slice contains their details"
        );
    }
    followers.check();
}

#[test]
fn a_new_node_knows_some_members_of_the_roles_that_it_bootstraps_from() {
    let mut followers = Followers::new(NeighborhoodLimits {
        max_members: 8,
        min_members: 2,
    });
    for counter in 2..=60 {
        followers.commit(joined(counter, counter > 40, 0));
    }
    followers.commit(joined(61, false, 0));
    let slice = followers
        .all
        .cluster_state()
        .slice_for(id(61))
        .expect("a slice");
    let performers: Vec<NodeId> = slice
        .performers(&kind("dns_processor"))
        .map(|member| member.node)
        .collect();
    assert_eq!(
        performers,
        (41..41 + MAX_LISTED_MEMBERS as u64)
            .map(id)
            .collect::<Vec<_>>()
    );
}

#[test]
fn a_required_role_is_missing_until_a_member_performs_it_and_after_the_last_one_left() {
    let mut followers = Followers::new(NeighborhoodLimits {
        max_members: 8,
        min_members: 2,
    });
    let observer = MemberInfo {
        roles: vec![RoleSpec::new("pages").requiring(&["dns_processor", "host"])],
        ..member(2, false, 0)
    };
    followers.commit(Event::Joined {
        member: observer.clone(),
        neighborhood: Default::default(),
        supersedes: None,
        listed: vec![],
    });
    followers.follow(id(2));
    let missing = |followers: &Followers| {
        let states = [followers.all.cluster_state(), &followers.slices[0]];
        let missing = states.map(|state| {
            state
                .missing_roles(&observer)
                .map(|(missing, _)| missing.to_string())
                .collect::<Vec<_>>()
        });
        assert_eq!(missing[0], missing[1], "every scope knows it");
        missing[0].clone()
    };
    assert_eq!(missing(&followers), ["dns_processor"]);
    followers.commit(joined(3, true, 0));
    assert!(missing(&followers).is_empty());
    followers.commit(Event::Left {
        node: id(3),
        reason: LeaveReason::Requested,
        listed: vec![],
    });
    assert_eq!(missing(&followers), ["dns_processor"]);
}

#[test]
fn a_contradicting_event_is_refused_in_every_scope() {
    let mut followers = Followers::new(NeighborhoodLimits {
        max_members: 8,
        min_members: 2,
    });
    for counter in 2..=30 {
        followers.commit(joined(counter, false, 0));
    }
    let slice = followers
        .all
        .cluster_state()
        .slice_for(id(9))
        .expect("a slice");
    for mut cluster_state in [slice, followers.all.cluster_state().clone()] {
        let index = cluster_state.position().index.next();
        let before = cluster_state.clone();
        for event in [
            joined(12, false, 0),
            Event::Left {
                node: id(77),
                reason: LeaveReason::Requested,
                listed: vec![],
            },
            Event::VotingStatusChanged {
                member: member(77, false, 0),
                status: VotingStatus::Voter,
            },
        ] {
            assert!(
                cluster_state
                    .apply(&LogEvent::new(index, Default::default(), &event))
                    .is_err(),
                "{event:?}"
            );
        }
        assert_eq!(cluster_state, before);
    }
}

#[test]
fn a_state_survives_encoding_and_a_member_out_of_scope_is_rejected() {
    let mut followers = Followers::new(NeighborhoodLimits {
        max_members: 8,
        min_members: 2,
    });
    for counter in 2..=30 {
        followers.commit(joined(counter, counter > 25, 0));
    }
    let slice = followers
        .all
        .cluster_state()
        .slice_for(id(9))
        .expect("a slice");
    for cluster_state in [&slice, followers.all.cluster_state(), &bootstrap()] {
        assert_eq!(
            codec::decode::<ClusterState, 65_536>(&codec::encode(cluster_state)).as_ref(),
            Ok(cluster_state)
        );
    }
    let stranger = followers
        .all
        .cluster_state()
        .members()
        .values()
        .find(|member| slice.member(member.node).is_none())
        .expect("out of scope");
    let mut swollen = slice.clone();
    swollen
        .insert_member(stranger.as_ref().clone())
        .expect("its name is free");
    assert!(codec::decode::<ClusterState, 65_536>(&codec::encode(&swollen)).is_err());
}
