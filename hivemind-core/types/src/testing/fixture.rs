//! Fake keys, and the `ClusterState` of small clusters.

use crate::cluster_state::{ClusterState, NeighborhoodLimits};
use crate::ids::{
    ClusterId, Digest256, Epoch, Index, NeighborhoodId, NodeId, NodeName, PublicKey, SectionKind,
};
use crate::keys::{Keys, Signature, hash};
use crate::view::View;
use crate::wire::event::{Event, EventDetail, LogEvent, VotingStatus};
use crate::wire::member_info::{MemberInfo, RoleSpec};
use crate::wire::region::RegionName;
use crate::wire::site::{HostDatacenter, Location, SiteName};

/// Signatures that are not secure, but differ by key and content.
#[derive(Clone, Copy, Debug)]
pub struct FakeKeys(pub PublicKey);

impl FakeKeys {
    pub fn of(counter: u64) -> Self {
        FakeKeys(PublicKey(hash(&[b"key", &counter.to_be_bytes()]).0))
    }

    fn stamp(key: &PublicKey, digest: &Digest256) -> Signature {
        let mut whole = [0; 64];
        whole[..32].copy_from_slice(&hash(&[&key.0, &digest.0]).0);
        Signature(whole)
    }
}

impl Keys for FakeKeys {
    fn public(&self) -> PublicKey {
        self.0
    }

    fn sign(&self, digest: &Digest256) -> Signature {
        Self::stamp(&self.0, digest)
    }

    fn verify(&self, key: &PublicKey, digest: &Digest256, signature: &Signature) -> bool {
        Self::stamp(key, digest) == *signature
    }
}

pub fn id(counter: u64) -> NodeId {
    NodeId::new(1, counter)
}

pub fn kind(name: &str) -> SectionKind {
    SectionKind::new(name).expect("the kinds in tests are valid")
}

pub fn role(name: &str, publishes: &[&str], subscribes: &[&str]) -> RoleSpec {
    let kinds = |names: &[&str]| names.iter().map(|name| kind(name)).collect();
    RoleSpec {
        name: kind(name),
        requires: vec![],
        bootstraps_from: vec![],
        publishes: kinds(publishes),
        subscribes: kinds(subscribes),
    }
}

/// A member. If it `is_subscriber`, it subscribes to the configs of hosts; otherwise it publishes
/// its own.
pub fn member(counter: u64, is_subscriber: bool, joined: u64) -> MemberInfo {
    let role = if is_subscriber {
        role("dns_processor", &[], &["host"])
    } else {
        role("host", &["host"], &[])
    };
    MemberInfo {
        roles: vec![role],
        joined: Index(joined),
        ..named_member(counter, &format!("m{counter}"))
    }
}

/// A member without roles and addresses, which may vote. It joins with the event `counter - 1`.
pub fn named_member(counter: u64, name: &str) -> MemberInfo {
    MemberInfo {
        node: id(counter),
        name: NodeName::new(name).expect("the names in tests are valid"),
        key: FakeKeys::of(counter).0,
        addresses: vec![],
        address_seq: 0,
        first_joined: Default::default(),
        roles: vec![],
        voter_eligible: true,
        features: Default::default(),
        is_drained: false,
        drain_reason: None,
        grants: Default::default(),
        joined: Index(counter.saturating_sub(1)),
    }
}

/// The same member in a site.
pub fn in_site(mut member: MemberInfo, site: &str, is_behind_nat: bool) -> MemberInfo {
    let location = Location::new(
        SiteName::new(site).expect("the sites in tests are valid"),
        is_behind_nat,
    );
    Location::declare(Some(&location), &mut member.features);
    member.voter_eligible &= !is_behind_nat;
    member
}

/// Marks a member as partitioned with the next event.
pub fn cut_off(cluster_state: &mut ClusterState, node: NodeId) {
    let index = cluster_state.position().index.next();
    let logged = LogEvent::with_detail(
        index,
        Default::default(),
        &Event::RestartOverdue { node },
        Some(&EventDetail::CutOff),
    );
    cluster_state.apply(&logged).expect("the node is a member");
}

/// Lets a member declare a datacenter with the next event.
pub fn declare_datacenter(cluster_state: &mut ClusterState, node: NodeId, name: &str) {
    let member = MemberInfo::clone(cluster_state.member(node).expect("the node is a member"));
    let region = RegionName::new(RegionName::GLOBAL).expect("a valid name");
    let detail = HostDatacenter::new(name, region).map(EventDetail::DatacenterDeclared);
    let event = Event::MemberUpdated {
        member,
        listed: Vec::new(),
    };
    let logged = LogEvent::with_detail(
        cluster_state.position().index.next(),
        Default::default(),
        &event,
        detail.as_ref(),
    );
    cluster_state
        .apply(&logged)
        .expect("the cluster has the feature");
}

/// The view of the first member, after the others have joined.
pub fn view_of(members: impl IntoIterator<Item = MemberInfo>) -> View {
    let mut members = members.into_iter();
    let first = members.next().expect("a cluster has a member");
    let node = first.node;
    let epoch = Epoch {
        generation: 1,
        number: 1,
        tag: 9,
    };
    let mut cluster_state =
        ClusterState::bootstrap(ClusterId(7), epoch, NeighborhoodLimits::default(), first);
    members.for_each(|member| add(&mut cluster_state, member));
    let (configs, registered, unreachable) = Default::default();
    View {
        node,
        cluster_state,
        configs,
        registered,
        unreachable,
        condition: Default::default(),
    }
}

/// Lets a member join with the next event.
pub fn add(cluster_state: &mut ClusterState, member: MemberInfo) {
    let neighborhood = cluster_state.next_neighborhood();
    let member = MemberInfo {
        joined: cluster_state.position().index.next(),
        ..member
    };
    apply(
        cluster_state,
        &Event::Joined {
            member,
            neighborhood,
            supersedes: None,
            listed: vec![],
        },
    );
}

pub fn joined(counter: u64, is_subscriber: bool, index: u64) -> Event {
    Event::Joined {
        member: member(counter, is_subscriber, index),
        neighborhood: NeighborhoodId(0),
        supersedes: None,
        listed: vec![],
    }
}

/// The state of a new cluster. Member 1 is its only voter.
pub fn bootstrap() -> ClusterState {
    view_of([member(1, false, 0)]).cluster_state
}

/// Applies the next event.
pub fn apply(cluster_state: &mut ClusterState, event: &Event) {
    let index = cluster_state.position().index.next();
    cluster_state
        .apply(&LogEvent::new(index, Default::default(), event))
        .expect("the events of a test are valid");
}

/// Adds a member. If its neighborhood is full, half of the neighbors move to a new one first.
/// Returns the events.
pub fn join(cluster_state: &mut ClusterState, counter: u64, is_subscriber: bool) -> Vec<Event> {
    let mut events = Vec::new();
    let from = cluster_state.next_neighborhood();
    let neighbors = &cluster_state.neighborhoods()[&from].members;
    if neighbors.len() >= usize::from(cluster_state.limits().max_members) {
        let moved = neighbors
            .iter()
            .copied()
            .skip(neighbors.len() / 2)
            .collect();
        events.push(Event::Split {
            from,
            into: NeighborhoodId(cluster_state.neighborhood_count()),
            moved,
        });
        apply(cluster_state, &events[0]);
    }
    let member = member(
        counter,
        is_subscriber,
        cluster_state.position().index.next().0,
    );
    events.push(Event::Joined {
        member,
        neighborhood: cluster_state.next_neighborhood(),
        supersedes: None,
        listed: vec![],
    });
    apply(cluster_state, &events[events.len() - 1]);
    events
}

/// A cluster of `count` members, of which the first `hosts` publish and the others subscribe.
pub fn cluster(hosts: u64, count: u64) -> ClusterState {
    let mut cluster_state = bootstrap();
    (2..=count).for_each(|counter| drop(join(&mut cluster_state, counter, counter > hosts)));
    cluster_state
}

pub fn voter(counter: u64) -> Event {
    Event::VotingStatusChanged {
        member: member(counter, false, 0),
        status: VotingStatus::Voter,
    }
}
