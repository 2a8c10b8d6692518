//! Finds out when the cache of the registry has all that was written before the start of the node.
//!
//! The task that follows the table cannot tell: if nothing has changed, the voters let its query
//! wait.

use std::time::Duration;

use hivemind_client::internal::{NodeSide as _, Query, Requests as _};
use hivemind_client::{ClientError, Consistency};
use hivemind_core::regions::{ReadStart, StreamName};
use hivemind_core::wire::region::RegionName;
use tokio::sync::watch;
use tokio::time::sleep;

use crate::NodeHandle;
use crate::table_copies::KeptTable;

/// The time between attempts while the region has no leader.
const RETRY_DELAY: Duration = Duration::from_millis(200);

/// Ends when the cache is current, or when the view no longer waits for that.
pub(super) async fn until_caught_up(
    node: &NodeHandle,
    table: &StreamName,
    mut copies: watch::Receiver<KeptTable>,
) {
    let confirmed = async {
        // Entries belong to members, so these must be current first.
        node.wait_for_view(|view| !view.condition.stale).await;
        while compare_with_leader(node, table, &mut copies).await.is_err() {
            sleep(RETRY_DELAY).await;
        }
    };
    tokio::select! {
        () = confirmed => {}
        _ = node.wait_for_view(|view| !view.condition.incomplete) => {}
    }
}

/// Ends when the view has all hosts that have joined before the first poll.
pub(super) async fn until_members_are_current(node: &NodeHandle) {
    while node
        .wait_for_view(|view| !view.condition.degraded)
        .await
        .is_some()
        && node.read().await.is_err()
    {
        sleep(RETRY_DELAY).await;
    }
}

/// Waits until the cache lacks no record that the leader had at the first comparison.
async fn compare_with_leader(
    node: &NodeHandle,
    table: &StreamName,
    copies: &mut watch::Receiver<KeptTable>,
) -> Result<(), ClientError> {
    let region = node.region(RegionName::GLOBAL).without_copies();
    let view = node.view().ok_or(ClientError::Unavailable)?;
    let filter = node.table_copies.registry_filter(&view);
    let first_record = |from| Query::Records {
        stream: table.clone(),
        filter: filter.clone(),
        from,
        limit: 1,
        wait: false,
    };
    let mut goal = None;
    loop {
        let kept = copies.borrow_and_update().clone();
        match kept {
            KeptTable::Awaited => {}
            KeptTable::Absent => return Ok(()),
            KeptTable::Copied(copy) => {
                let next = region
                    .page(
                        &first_record(ReadStart::After(copy.revision())),
                        Consistency::Latest,
                    )
                    .await?;
                if !next.has_gap
                    && next
                        .records
                        .iter()
                        .all(|record| goal.is_some_and(|goal| record.revision > goal))
                {
                    return Ok(());
                }
                if goal.is_none() {
                    goal = Some(
                        region
                            .page(&first_record(ReadStart::Newest), Consistency::Latest)
                            .await?
                            .through,
                    );
                }
            }
        }
        copies
            .changed()
            .await
            .map_err(|_| ClientError::Unavailable)?;
    }
}
