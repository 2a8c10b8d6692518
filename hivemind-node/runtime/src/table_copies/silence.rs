//! Finds out whether any voter of a region responds, long before a request to them fails.
//!
//! A slow read proves nothing: it may be large, or wait for an election. So the node sends a
//! *probe*, a tiny query that each voter responds to by itself. It probes only after a doubt, and
//! until the first response.

use std::collections::BTreeMap;
use std::pin::pin;
use std::sync::Arc;
use std::time::Duration;

use hivemind_base::supervisor::TaskTracker;
use hivemind_client::internal::{Query, wire};
use hivemind_core::message::GroupRequest;
use hivemind_core::regions::{DEFAULT_TABLE, StreamName};
use hivemind_core::wire::region::RegionName;
use tokio::sync::watch;
use tokio::time::{sleep, timeout};

use crate::NodeHandle;
use crate::group_calls::group_of;

/// The voters are silent if a probe has no response for this time and two round trips.
const PROBE_TIMEOUT: Duration = Duration::from_secs(1);
/// The time between a failed probe and the next one.
const PAUSE: Duration = Duration::from_millis(250);

/// The regions that are being probed, and whether each is silent. Clones share them.
#[derive(Clone, Debug, Default)]
pub(crate) struct Silence(watch::Sender<BTreeMap<Arc<str>, bool>>);

/// Ends the silence with its probes, also after a panic.
struct Probing {
    silence: Silence,
    region: Arc<str>,
}

impl Drop for Probing {
    fn drop(&mut self) {
        self.silence
            .0
            .send_if_modified(|regions| regions.remove(&self.region).is_some());
    }
}

impl Silence {
    pub(crate) fn is_silent(&self, region: &str) -> bool {
        self.0.borrow().get(region) == Some(&true)
    }

    pub(super) async fn until_silent(&self, region: &str) {
        self.0
            .subscribe()
            .wait_for(|regions| regions.get(region) == Some(&true))
            .await
            .expect("this is a sender of the channel");
    }

    /// A voter has responded to another request. A caller must see its own write in the next read.
    pub(crate) fn note_answer(&self, region: &str) {
        if self.is_silent(region) {
            self.set(region, false);
        }
    }

    fn set(&self, region: &str, is_silent: bool) {
        self.0.send_if_modified(|regions| {
            regions
                .get_mut(region)
                .is_some_and(|known| std::mem::replace(known, is_silent) != is_silent)
        });
    }

    /// Probes a region until it responds, unless that happens already.
    pub(super) fn doubt(&self, node: &NodeHandle, region: &Arc<str>, tasks: &TaskTracker) {
        if !self.0.send_if_modified(|regions| {
            !regions.contains_key(region) && regions.insert(Arc::clone(region), false).is_none()
        }) {
            return;
        }
        let probing = Probing {
            silence: self.clone(),
            region: Arc::clone(region),
        };
        let node = node.clone();
        // Not supervised: the next doubt starts it again.
        tasks.spawn(async move {
            tokio::select! {
                () = probing.run(&node) => {}
                _ = node.stopped() => {}
            }
        });
    }
}

impl Probing {
    async fn run(&self, node: &NodeHandle) {
        let mut answer = pin!(self.until_answered(node));
        if timeout(PROBE_TIMEOUT + 2 * self.round_trip(node), &mut answer)
            .await
            .is_ok()
        {
            return;
        }
        self.silence.set(&self.region, true);
        let mut regions = self.silence.0.subscribe();
        tokio::select! {
            () = answer => {}
            // Another request has got its response first.
            _ = regions.wait_for(|regions| regions.get(&self.region) != Some(&true)) => {}
        }
    }

    /// Also ends if the region is deleted.
    async fn until_answered(&self, node: &NodeHandle) {
        let query = Query::Exact {
            stream: StreamName::new(DEFAULT_TABLE).expect("a valid name"),
            revisions: Vec::new(),
        };
        let probe = GroupRequest::from(wire::encode_query(&query));
        node.wait_for_view(|_| true).await;
        while let Ok(group) = group_of(node, &self.region)
            && node
                .query_group(group, probe.clone(), false)
                .await
                .is_none()
        {
            sleep(PAUSE).await;
        }
    }

    /// The longest one to a voter of the region or of the cluster. A host of a ship may be
    /// connected only to one of the latter.
    fn round_trip(&self, node: &NodeHandle) -> Duration {
        let Some(view) = node.view() else {
            return Duration::ZERO;
        };
        let region = RegionName::new(&self.region)
            .ok()
            .and_then(|name| view.cluster_state.region(&name));
        let voters = region
            .iter()
            .flat_map(|(_, region)| region.members())
            .chain(view.cluster_state.raft_members().keys().copied());
        voters
            .filter_map(|voter| Some(node.transport.round_trip_to(&view.member(voter)?.key)))
            .max()
            .unwrap_or_default()
    }
}
