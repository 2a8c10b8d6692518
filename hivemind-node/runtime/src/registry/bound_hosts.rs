//! Deletes the hosts of the registry that are bound to a member, after this member has left, has
//! rebooted, or has been down for too long. The entries of an ephemeral host follow when it is
//! gone. The leader of the cluster does this.

use std::time::Duration;

use hivemind_api::registry::{Entry, EntryPath, TABLE};
use hivemind_client::internal::{KeyPages, NodeSide as _, RecordSelection, Requests as _};
use hivemind_client::{ClientError, Consistency};
use hivemind_core::cluster_state::ClusterState;
use hivemind_core::ids::NodeName;
use hivemind_core::regions::{NewRecord, StreamName, SubjectFilter};
use hivemind_core::view::View;
use hivemind_core::wire::region::RegionName;
use tokio::time::{Instant, sleep};

use super::ephemeral_owner::EphemeralOwner;
use super::instances::runs_on;
use crate::NodeHandle;

/// The interval at which the leader looks whether the members have changed. Changes within this
/// time share one search of the registry.
const CHECK_INTERVAL: Duration = Duration::from_secs(1);
/// The registry is also searched at this interval, because a member can write an entry at the
/// moment when it leaves.
const SEARCH_INTERVAL: Duration = Duration::from_mins(5);
/// The number of entries in one response.
const PAGE: u32 = 1_000;

/// Deletes the entries of former members until the node stops.
pub(crate) async fn delete_bound_hosts(node: NodeHandle) {
    // The members before the last complete search of this leader, and its time.
    let mut searched: Option<(ClusterState, Instant)> = None;
    while let Some(view) = node
        .wait_for_view(|view| view.cluster_state.is_voter(view.node))
        .await
    {
        let state = &view.cluster_state;
        let has_changed = |known: &ClusterState| {
            state.may_have_ended_ties(known) || !state.absent_by_id().ptr_eq(known.absent_by_id())
        };
        if node.status().machine.leader != Some(view.node) {
            searched = None;
        } else if searched
            .as_ref()
            .is_none_or(|(known, at)| at.elapsed() >= SEARCH_INTERVAL || has_changed(known))
        {
            searched = search(&node)
                .await
                .ok()
                .map(|()| (state.clone(), Instant::now()));
        }
        sleep(CHECK_INTERVAL).await;
    }
}

/// Searches all hosts, and deletes those whose member has left.
async fn search(node: &NodeHandle) -> Result<(), ClientError> {
    let region = node.region(RegionName::GLOBAL).without_copies();
    let table = StreamName::new(TABLE)?;
    let mut pages = KeyPages::new(RecordSelection::new(
        table.clone(),
        SubjectFilter::new("srv/*/*")?,
    ));
    while !pages.is_complete() {
        let page = match region
            .page(&pages.next_query(PAGE), Consistency::Latest)
            .await
        {
            Err(error) if error.is_missing_stream() => return Ok(()),
            page => page?,
        };
        for record in page
            .records
            .iter()
            .filter(|record| EntryPath::of(&record.subject).is_some())
        {
            let Some(entry) = Entry::of(record) else {
                continue;
            };
            if is_orphan(node, &entry).await? {
                let deletion = NewRecord {
                    expected: Some(record.revision),
                    ..NewRecord::deletion(record.subject.clone())
                };
                match region.write(&table, vec![deletion]).await {
                    // A conflict means that it was registered again.
                    Ok(_) => {}
                    Err(error) if error.is_conflict() => {}
                    Err(error) => return Err(error),
                }
            }
        }
        pages.advance(&page);
    }
    Ok(())
}

/// Whether an entry has outlived its host. The view of this node can be old, so a quorum must
/// confirm that.
async fn is_orphan(node: &NodeHandle, entry: &Entry) -> Result<bool, ClientError> {
    let Some(name) = entry.member() else {
        return Ok(false);
    };
    let owner = EphemeralOwner::of(entry);
    let has_ended = |view: &View| {
        if view.cluster_state.is_full()
            && owner
                .as_ref()
                .is_some_and(|owner| owner.find(view).is_none())
        {
            return true;
        }
        if !entry.is_bound() {
            return false;
        }
        // An entry without a boot is older than the feature, and so older than any report of a
        // reboot.
        let reboot = view.cluster_state.last_reboot(&name);
        is_gone(view, &name)
            || reboot.is_some_and(|reboot| entry.boot().is_none_or(|boot| boot == reboot.former))
    };
    if !node.view().is_some_and(|view| has_ended(&view)) {
        return Ok(false);
    }
    node.read().await.map_err(|_| ClientError::Unavailable)?;
    Ok(node.view().is_some_and(|view| has_ended(&view)))
}

/// Whether a view shows that the host with this name has left, or has been down for too long. A
/// node that knows only a part of the cluster cannot tell. A host that is only partitioned is not
/// gone: its site still uses its entries.
pub fn is_gone(view: &View, name: &NodeName) -> bool {
    view.cluster_state.is_full() && !view.cluster_state.holds_local_ties_of(name)
}

/// If this node is ephemeral and the entry has an endpoint on it, lets the entry end when the node
/// is gone.
pub fn tie_to_ephemeral_host(entry: &mut Entry, node: &NodeHandle) {
    let Some(view) = node.view() else { return };
    if !node.is_ephemeral {
        return;
    }
    if let Some(own) = view.member(view.node).filter(|own| runs_on(entry, own)) {
        entry.set_ephemeral_key(&own.key.to_string());
    }
}
