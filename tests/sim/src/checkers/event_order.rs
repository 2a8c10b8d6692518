//! S3: no node applies events out of order or skips one.

use hivemind_core::ids::Index;

use super::{CheckContext, Invariant, PerSlot, Violation};
use crate::network::Slot;

/// The checker of S3.
#[derive(Debug, Default)]
pub struct EventOrderChecker {
    last: PerSlot<Option<Index>>,
}

impl EventOrderChecker {
    /// Resets a node whose process starts. It may start at any index that it recovered.
    pub fn process_started(&mut self, slot: Slot) {
        *self.last.of(slot) = None;
    }

    /// Checks an event that a node applied.
    ///
    /// # Errors
    /// Returns a violation of S3.
    pub fn event_applied(&mut self, at: CheckContext<'_>, index: Index) -> Result<(), Violation> {
        let last = self.last.of(at.slot).replace(index);
        match last {
            Some(last) if last.next() != index => Err(at.violation(
                Invariant::S3,
                format!("applied event {index} after event {last}"),
            )),
            Some(_) | None => Ok(()),
        }
    }

    /// Checks the index of a node's view. `resync` is true if the whole view was replaced.
    ///
    /// # Errors
    /// S3, if the view moved past events that were not applied.
    pub fn view_changed(
        &mut self,
        at: CheckContext<'_>,
        index: Index,
        resync: bool,
    ) -> Result<(), Violation> {
        let last = self.last.of(at.slot).replace(index);
        match last {
            Some(last) if last != index && !resync => Err(at.violation(
                Invariant::S3,
                format!("the view is at event {index}, but event {last} was applied last"),
            )),
            Some(_) | None => Ok(()),
        }
    }
}

#[cfg(test)]
mod tests {
    use super::*;
    use crate::checkers::test_history::{at, name};

    #[test]
    fn gaps_repetitions_and_steps_back_are_found() {
        let node = name("web1");
        for wrong in [1, 3, 5, 9] {
            let mut order = EventOrderChecker::default();
            order
                .event_applied(at(&node), Index(2))
                .expect("the first may be any");
            order.event_applied(at(&node), Index(3)).expect("the next");
            assert_eq!(
                order
                    .event_applied(at(&node), Index(wrong))
                    .expect_err("not the next")
                    .invariant,
                Invariant::S3
            );
        }
    }

    #[test]
    fn a_view_skips_events_only_by_a_resync() {
        let node = name("web1");
        let mut order = EventOrderChecker::default();
        order
            .event_applied(at(&node), Index(4))
            .expect("the first may be any");
        order
            .view_changed(at(&node), Index(4), false)
            .expect("it is there");
        order
            .view_changed(at(&node), Index(9), true)
            .expect("a resync");
        order
            .event_applied(at(&node), Index(10))
            .expect("it continues from there");
        order
            .view_changed(at(&node), Index(12), false)
            .expect_err("two events are missing");
    }

    #[test]
    fn a_restarted_process_may_start_at_any_index() {
        let node = name("web1");
        let mut order = EventOrderChecker::default();
        order
            .event_applied(at(&node), Index(4))
            .expect("the first may be any");
        order.process_started(Slot(0));
        order
            .event_applied(at(&node), Index(2))
            .expect("events that were not stored are applied again");
    }
}
