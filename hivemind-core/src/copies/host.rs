//! What the copies of regions may use of the node that has them.

use hivemind_membership::admission::own_membership::OwnMembership;
use hivemind_membership::context::Context;
use hivemind_membership::storage::Identity;
use imbl::OrdSet;

use crate::groups::Groups;
use crate::ids::{GroupId, NodeId};
use crate::keys::Keys;
use crate::settings::Settings;
use crate::time::Time;

/// What a call may read of this node.
pub(crate) struct HostView<'a> {
    pub(crate) own: OwnMembership<'a>,
    /// `None` before the first join is granted.
    pub(crate) identity: Option<&'a Identity>,
    pub(crate) groups: &'a Groups,
    /// The neighbors that this node cannot reach.
    pub(crate) unreachable: &'a OrdSet<NodeId>,
    /// Whether heartbeats of the control plane's leader arrive.
    pub(crate) hears_other_voter: bool,
    /// [`NodeId::NONE`] while the node joins, even if its identity still has an id.
    pub(crate) node: NodeId,
    pub(crate) now: Time,
    pub(crate) settings: &'a Settings,
    pub(crate) keys: &'a dyn Keys,
}

impl<'a> HostView<'a> {
    /// The groups of regions in which the node has taken part under its id.
    pub(super) fn own_groups(&self) -> impl Iterator<Item = GroupId> + use<'a> {
        let all = self
            .identity
            .into_iter()
            .flat_map(|identity| &identity.raft_groups);
        all.copied().filter(|group| group.is_created_region())
    }

    /// The same for the state machines that are not regions yet.
    pub(super) fn fixed_groups(&self) -> impl Iterator<Item = GroupId> + use<'a> {
        let all = self
            .identity
            .into_iter()
            .flat_map(|identity| &identity.raft_groups);
        all.copied().filter(|group| group.is_fixed_group())
    }

    pub(super) fn has_taken_part(&self, group: GroupId) -> bool {
        self.own_groups().any(|own| own == group)
    }
}

/// Like [`HostView`], for a call that starts or stops replicas.
pub(crate) struct HostAccess<'a> {
    pub(crate) ctx: Context<'a>,
    pub(crate) own: OwnMembership<'a>,
    /// A call changes only the list of Raft groups in it.
    pub(crate) identity: Option<&'a mut Identity>,
    pub(crate) groups: &'a mut Groups,
    pub(crate) unreachable: &'a OrdSet<NodeId>,
    pub(crate) hears_other_voter: bool,
    /// The seed of each replica that starts.
    pub(crate) raft_seed: u64,
}

impl HostAccess<'_> {
    pub(crate) fn view(&self) -> HostView<'_> {
        HostView {
            own: self.own,
            identity: self.identity.as_deref(),
            groups: self.groups,
            unreachable: self.unreachable,
            hears_other_voter: self.hears_other_voter,
            node: self.ctx.node,
            now: self.ctx.now.time,
            settings: self.ctx.settings,
            keys: self.ctx.keys,
        }
    }
}
