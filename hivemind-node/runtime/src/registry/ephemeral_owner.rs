//! Ties the entries that an ephemeral host registers for itself to its key. Its name and its
//! address may soon be those of another machine.

use hivemind_api::registry::Entry;
use hivemind_core::ids::NodeName;
use hivemind_core::view::View;
use hivemind_core::wire::member_info::MemberInfo;

/// The ephemeral host with which an entry ends.
#[derive(Debug)]
pub(super) struct EphemeralOwner {
    name: NodeName,
    key: String,
}

impl EphemeralOwner {
    pub(super) fn of(entry: &Entry) -> Option<Self> {
        Some(EphemeralOwner {
            key: entry.ephemeral_key()?,
            name: entry.member()?,
        })
    }

    /// The host, whether it runs or is down. `None` if it is gone. Only for a view with all
    /// members.
    pub(super) fn find<'a>(&self, view: &'a View) -> Option<&'a MemberInfo> {
        view.cluster_state
            .host_by_name(&self.name)
            .map(AsRef::as_ref)
            .filter(|host| host.key.to_string() == self.key)
    }
}
