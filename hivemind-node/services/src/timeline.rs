//! The timeline: what has changed in the cluster, in one list. It has two sources, and neither
//! needs a quorum or a replicated write.
//!
//! - Voters and observers write their [`History`] to a [`Journal`] of their own.
//! - Changes of keys and runs are in the regions already. [`RecordChanges`] reads them there, with
//!   the permissions of the reader.

use std::sync::Arc;

use hivemind_runtime::NodeHandle;

use crate::catalog::SharedCatalog;
pub use crate::history::recorder::is_observer;
use crate::history::recorder::keeps_journal;
pub use crate::history::timeline::{
    JOURNAL_FILE, Journal, RecordChanges, Selection, entry, of_event,
};
use crate::history::{self, History};

/// Waits until the node is a voter or observer, and then records until it stops. `events` can add
/// earlier events of the log.
#[deprecated(since = "0.1.2", note = "use `history::record`")]
pub async fn record(
    node: &NodeHandle,
    catalog: &SharedCatalog,
    journal: &Arc<Journal>,
    events: impl Future<Output = ()>,
) {
    if node.wait_for_view(keeps_journal).await.is_none() {
        return;
    }
    // The caller reads only the journal.
    let history = History::new(1, node.wall_time(), Arc::clone(journal));
    tokio::select! {
        () = events => {}
        () = history::record(node, catalog, &history) => {}
    }
}
