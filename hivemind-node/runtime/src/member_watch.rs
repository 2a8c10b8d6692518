//! Turns the differences between the views of a node into events about members.

use std::collections::{BTreeMap, VecDeque};
use std::net::SocketAddr;
use std::sync::Arc;
use std::time::Duration;

use hivemind_core::ids::{NodeId, NodeName};
use hivemind_core::machine::MachineInput;
use hivemind_core::view::{Condition, View};
use hivemind_core::wire::host_config::SignedConfig;
use hivemind_core::wire::member_info::MemberInfo;
use hivemind_sections::{PortProbes, Section};
use hivemind_types::member_watch;

use crate::{JoinError, NodeHandle};

/// After this time, the first list does not wait for what is still missing.
const FIRST_LIST_TIMEOUT: Duration = Duration::from_secs(10);

/// A member, as it was at a [`MemberEvent`]. Cheap to clone.
#[derive(Clone, Debug)]
pub struct Member {
    info: Arc<MemberInfo>,
    config: Option<Arc<SignedConfig>>,
    is_restarting: bool,
}

impl Member {
    /// Its name, which is unique in the cluster.
    pub fn name(&self) -> &str {
        self.info.name.as_str()
    }

    /// Its id. It gets a new one if it returns after the voters have removed it.
    pub fn id(&self) -> NodeId {
        self.info.node
    }

    /// The address at which its node listens for peers. `None` if it is behind NAT without a site.
    pub fn address(&self) -> Option<SocketAddr> {
        self.info.addresses.first().copied()
    }

    /// The name of its site.
    pub fn site(&self) -> Option<&str> {
        self.info.site()
    }

    /// Whether an operator has taken it out of rotation.
    pub fn is_drained(&self) -> bool {
        self.info.is_drained
    }

    /// Whether it has [announced a restart](crate::Node::stop_for). It is down only if it does not
    /// return in time.
    pub fn is_restarting(&self) -> bool {
        self.is_restarting
    }

    /// What it has published of this kind. `None` if that is nothing yet, or invalid.
    pub fn section<S: Section>(&self) -> Option<S> {
        S::of(&self.config.as_ref()?.config)
    }

    fn looks_like(&self, other: &Member) -> bool {
        let has_same_sections = match (&self.config, &other.config) {
            (Some(own), Some(other)) => {
                Arc::ptr_eq(own, other) || own.config.sections == other.config.sections
            }
            (own, other) => own.is_none() && other.is_none(),
        };
        has_same_sections
            && (self.id(), self.address(), self.site())
                == (other.id(), other.address(), other.site())
            && (self.is_drained(), self.is_restarting) == (other.is_drained(), other.is_restarting)
    }
}

/// What [`MemberWatch::next`] returns.
#[derive(Clone, Debug)]
#[non_exhaustive]
pub enum MemberEvent {
    /// It was alive when the watch began, has joined, or has returned.
    Up(Member),
    /// It does not respond, and may return.
    Down(Member),
    /// It has left for good, or was removed. It may have been down before.
    Left(Member),
    /// It is still up, but one of the methods of [`Member`] returns something else.
    Changed(Member),
    /// The end of the first list: each living member has had its `Up`, unless a `Condition` has
    /// said otherwise.
    Listed,
    /// What the watch cannot know from now on. If no field is set, it is exact again.
    ///
    /// | field | consequence |
    /// |---|---|
    /// | `degraded` | no node can join or leave. Failures still arrive, but can take 15 s longer |
    /// | `stale` | recent changes are missing |
    /// | `incomplete` | members, or their sections, are missing |
    Condition(Condition),
}

/// Follows the members of the whole cluster. [`NodeHandle::watch_members`] creates it.
#[derive(Debug)]
pub struct MemberWatch {
    node: NodeHandle,
    reported: Reported,
}

impl NodeHandle {
    /// Follows the members of the whole cluster, with their sections. It needs no role and no
    /// permission, and waits until the node [has joined](Self::joined).
    ///
    /// From the first call until it stops, the node receives the sections of all hosts. That call
    /// needs a quorum; until there is one, the watch is [incomplete](MemberEvent::Condition).
    ///
    /// # Errors
    /// [`JoinError`].
    pub async fn watch_members(&self) -> Result<MemberWatch, JoinError> {
        self.send_input(MachineInput::WatchMembers).await;
        let first = self.joined().await?;
        let is_final = |view: &View| {
            let condition = condition_of(view);
            condition.degraded || condition == Condition::default()
        };
        // The watch reports what is missing after the timeout.
        let _ = tokio::time::timeout(FIRST_LIST_TIMEOUT, self.wait_for_view(is_final)).await;

        let mut node = self.clone();
        let view = node.view.borrow_and_update().clone().unwrap_or(first);
        let mut reported = Reported::default();
        reported.follow(&view);
        reported.events.push_back(MemberEvent::Listed);
        Ok(MemberWatch { node, reported })
    }
}

impl MemberWatch {
    /// Waits for the next event. A reader that falls behind gets the difference to the present
    /// state, so it misses only what has been undone meanwhile. Returns `None` when the node has
    /// stopped. Cancel safe.
    pub async fn next(&mut self) -> Option<MemberEvent> {
        loop {
            if let Some(event) = self.reported.events.pop_front() {
                return Some(event);
            }
            let view = self.node.changed().await?;
            self.reported.follow(&view);
        }
    }

    /// The living members, in the order of their names. The events that lead to this list may still
    /// be waiting in [`next`](Self::next).
    pub fn members(&self) -> impl Iterator<Item = &Member> {
        self.reported.up.values()
    }
}

/// What the reader knows after its waiting events.
#[derive(Debug, Default)]
struct Reported {
    up: BTreeMap<NodeName, Member>,
    /// The members that were up before, until they return or leave.
    down: BTreeMap<NodeName, Member>,
    condition: Condition,
    events: VecDeque<MemberEvent>,
}

impl Reported {
    fn follow(&mut self, view: &View) {
        let condition = condition_of(view);
        // A warning comes before the events to which it applies, and its end after them.
        if condition != Condition::default() {
            self.report(condition);
        }
        self.report_losses(view);
        for info in view.cluster_state.members().values() {
            if is_alive(view, info.node) {
                self.report_living(view, info, condition.incomplete);
            }
        }
        self.report(condition);
    }

    fn report(&mut self, condition: Condition) {
        if std::mem::replace(&mut self.condition, condition) != condition {
            self.events.push_back(MemberEvent::Condition(condition));
        }
    }

    fn report_losses(&mut self, view: &View) {
        let state = &view.cluster_state;
        // Only a node that knows all members can tell a departure from a failure.
        let has_left = |name: &NodeName| state.is_full() && state.host_by_name(name).is_none();
        let is_lost = |name: &NodeName, member: &mut Member| {
            let node = state
                .member_by_name(name)
                .map_or(member.id(), |now| now.node);
            !is_alive(view, node)
        };
        for (name, member) in self.up.extract_if(.., is_lost) {
            if !has_left(&name) {
                self.events.push_back(MemberEvent::Down(member.clone()));
            }
            self.down.insert(name, member);
        }
        let left = self.down.extract_if(.., |name, _| has_left(name));
        self.events
            .extend(left.map(|(_, member)| MemberEvent::Left(member)));
    }

    fn report_living(&mut self, view: &View, info: &Arc<MemberInfo>, may_lack_config: bool) {
        let known = self.up.get(&info.name);
        let mut config = view.configs.get(&info.node);
        // An incomplete view does not show that a member has withdrawn its sections.
        if config.is_none() && may_lack_config {
            config = known.and_then(|known| known.config.as_ref());
        }
        let member = Member {
            info: Arc::clone(info),
            config: config.cloned(),
            is_restarting: view.is_restarting(info.node),
        };
        let event = match known {
            Some(known) if known.looks_like(&member) => return,
            Some(_) => MemberEvent::Changed,
            None => MemberEvent::Up,
        };
        self.events.push_back(event(member.clone()));
        self.down.remove(&info.name);
        self.up.insert(info.name.clone(), member);
    }
}

/// The voters remove failed members slowly, so their suspects count as down already.
fn is_alive(view: &View, node: NodeId) -> bool {
    let responds = view.is_reachable(node)
        && !view.has_failed(node)
        && !PortProbes::suspects(view).contains(&node);
    node == view.node
        || (view.cluster_state.is_member(node) && (responds || view.is_restarting(node)))
}

fn condition_of(view: &View) -> Condition {
    let is_subscribed = view
        .member(view.node)
        .is_some_and(|own| member_watch::is_watching(own, &view.cluster_state));
    Condition {
        incomplete: view.condition.incomplete || !is_subscribed || !view.cluster_state.is_full(),
        ..view.condition
    }
}
