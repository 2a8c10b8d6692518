//! Notices that the reader of a stream has lost a permission. A region omits the keys that a reader
//! may not see, so an open stream would only fall silent.

use std::time::Duration;

use hivemind_core::ids::Digest256;
use hivemind_core::regions::StreamName;
use hivemind_core::wire::grants::{Grants, Right};
use hivemind_runtime::NodeHandle;

use crate::request::context::RequestContext;

/// The time between two comparisons during a long poll.
const INTERVAL: Duration = Duration::from_secs(3);

/// Follows the permissions of one reader on one stream.
pub(super) struct ReaderRights {
    node: NodeHandle,
    /// The hash of the reader's secret. `None`: it has the grants of this node.
    credential: Option<Digest256>,
    region: String,
    stream: StreamName,
    /// The grants at the last comparison.
    grants: Grants,
}

impl ReaderRights {
    pub(super) fn new(request: &RequestContext, stream: StreamName) -> Self {
        let node = request.app.handle.clone();
        let credential = request.credential.as_ref().map(|known| known.hash);
        ReaderRights {
            grants: current_grants(&node, credential.as_ref()),
            node,
            credential,
            region: request.options.region.as_str().to_owned(),
            stream,
        }
    }

    /// Waits until the permissions [have narrowed](Self::have_narrowed).
    pub(super) async fn until_narrowed(&mut self) {
        loop {
            tokio::time::sleep(INTERVAL).await;
            if self.have_narrowed() {
                return;
            }
        }
    }

    /// Whether the reader may have lost sight of records since the last call.
    pub(super) fn have_narrowed(&mut self) -> bool {
        let current = current_grants(&self.node, self.credential.as_ref());
        let former = std::mem::replace(&mut self.grants, current);
        let region = &self.region;
        let stream = self.stream.as_str();
        let has_lost_right = |right| {
            former.allow(right, region, stream) && !self.grants.allow(right, region, stream)
        };
        let has_lost_path = former.paths(Right::Read, region, stream).any(|path| {
            let mut paths = self.grants.paths(Right::Read, region, stream);
            !paths.any(|kept| kept == path)
        });
        // The admin of a table also reads its protected paths.
        has_lost_right(Right::Read) || has_lost_right(Right::Admin) || has_lost_path
    }
}

/// The grants of a credential, or else of this node. All of them while the cluster enforces none.
fn current_grants(node: &NodeHandle, credential: Option<&Digest256>) -> Grants {
    let view = node.view();
    let Some(view) = view.filter(|view| view.cluster_state.are_grants_on()) else {
        return Grants::everything();
    };
    let state = &view.cluster_state;
    let grants = match credential {
        Some(hash) => state
            .credential_table()
            .find(hash, node.wall_time())
            .map(|(known, _)| known.credential.grants.clone()),
        None => state.member(view.node).map(|own| own.grants.clone()),
    };
    grants.unwrap_or_default()
}
