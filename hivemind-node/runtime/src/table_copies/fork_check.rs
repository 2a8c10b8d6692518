//! Finds a cached table that is ahead of its region, because the voters have lost writes.
//!
//! A cache has only committed writes. So a later linearizable read must have reached its revision.
//! If not, the cache would silently skip the next writes, whose revisions it takes for known.

use std::time::Duration;

use hivemind_client::RegionClient;
use hivemind_core::regions::{Revision, SubjectFilter};
use hivemind_types::Symptom;
use tokio::time::Instant;

use super::TableId;
use crate::NodeHandle;

/// How often an idle cache is checked. A ship saves its link, and checks only after an outage.
const INTERVAL: Duration = Duration::from_secs(15);

/// The problem ends when this is dropped.
pub(super) struct ForkCheck {
    node: NodeHandle,
    id: TableId,
    checked_at: Instant,
    /// Whether the voters may have restarted since then.
    had_outage: bool,
    is_proven: bool,
}

impl ForkCheck {
    pub(super) fn new(node: &NodeHandle, id: &TableId) -> Self {
        ForkCheck {
            node: node.clone(),
            id: id.clone(),
            checked_at: Instant::now(),
            had_outage: true,
            is_proven: false,
        }
    }

    pub(super) fn on_outage(&mut self) {
        self.had_outage = true;
    }

    /// Call this after a wait that has brought no records after `position`.
    pub(super) async fn on_idle(
        &mut self,
        client: &RegionClient,
        filter: &SubjectFilter,
        position: Revision,
    ) {
        let is_aboard = self.node.is_aboard();
        let is_due = self.had_outage || (!is_aboard && self.checked_at.elapsed() >= INTERVAL);
        if self.is_proven || !is_due {
            return;
        }
        self.had_outage = false;
        self.checked_at = Instant::now();
        // An error proves nothing, and the next wait meets it too.
        if client.has_reached(&self.id.table, filter, position).await == Ok(false) {
            let evidence = format!(
                "the region {} lacks writes that it had confirmed",
                self.id.region
            );
            self.is_proven = true;
            self.report(vec![Symptom::of_fork(&evidence)]);
        }
    }

    /// The cache starts again with all keys. Only that ends the problem: if the region just passes
    /// its revision, the cache still differs.
    pub(super) fn reset(&mut self) {
        if std::mem::take(&mut self.is_proven) {
            self.report(Vec::new());
        }
    }

    fn report(&self, symptoms: Vec<Symptom>) {
        let source = format!("fork of {}/{}", self.id.region, self.id.table);
        self.node.problems.report(&source, symptoms);
    }
}

impl Drop for ForkCheck {
    fn drop(&mut self) {
        self.reset();
    }
}
