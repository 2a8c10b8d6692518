//! S2: within an epoch, all nodes agree on the event and the chain hash at an index.

use hivemind_core::ids::Position;
use hivemind_core::wire::event::LogEvent;

use super::{CheckContext, EventHistory, Invariant, Violation};

/// The checker of S2. It compares each node with the first voter that applied the event.
#[derive(Debug, Default)]
pub struct LogAgreementChecker {}

impl LogAgreementChecker {
    /// Checks an event that a node applied.
    ///
    /// # Errors
    /// Returns a violation of S2.
    pub fn event_applied(
        &self,
        at: CheckContext<'_>,
        history: &EventHistory,
        position: Position,
        logged: &LogEvent,
    ) -> Result<(), Violation> {
        let Some(committed) = history.at(logged.index) else {
            return match history.last() {
                Some(last) if logged.index > last.cluster_state.position().index => Err(at
                    .violation(
                        Invariant::S2,
                        format!(
                            "applied event {}, which no voter has committed",
                            logged.index
                        ),
                    )),
                Some(_) | None => Ok(()),
            };
        };
        if committed.cluster_state.position().epoch != position.epoch {
            return Ok(());
        }
        if committed
            .logged
            .as_ref()
            .is_some_and(|first| first != logged)
        {
            let details = format!(
                "event {} differs: {:?}, not {:?}",
                logged.index,
                logged.event(),
                committed.logged.as_ref().map(LogEvent::event)
            );
            return Err(at.violation_with(Invariant::S2, &committed.first_voter, details));
        }
        self.view_changed(at, history, position)
    }

    /// Checks the position of a node's view.
    ///
    /// # Errors
    /// Returns a violation of S2.
    pub fn view_changed(
        &self,
        at: CheckContext<'_>,
        history: &EventHistory,
        position: Position,
    ) -> Result<(), Violation> {
        match history.at(position.index) {
            Some(committed)
                if committed.cluster_state.position().epoch == position.epoch
                    && committed.cluster_state.position().chain != position.chain =>
            {
                let details = format!(
                    "another chain hash: {position:?}, not {:?}",
                    committed.cluster_state.position()
                );
                Err(at.violation_with(Invariant::S2, &committed.first_voter, details))
            }
            Some(_) | None => Ok(()),
        }
    }
}

#[cfg(test)]
mod tests {
    use hivemind_core::ids::{Digest256, Index};

    use super::*;
    use crate::checkers::test_history::{at, history, join, name};

    #[test]
    fn another_event_at_the_same_index_is_found() {
        let history = history(3);
        let node = name("web1");
        let position = history
            .at(Index(2))
            .expect("committed")
            .cluster_state
            .position();
        let agreement = LogAgreementChecker::default();
        agreement
            .event_applied(at(&node), &history, position, &join(3))
            .expect("the same event");
        let other = LogEvent {
            index: Index(2),
            ..join(8)
        };
        let violation = agreement
            .event_applied(at(&node), &history, position, &other)
            .expect_err("another event");
        assert_eq!(
            (violation.invariant, violation.other_node),
            (Invariant::S2, Some(name("voter1")))
        );
    }

    #[test]
    fn another_chain_hash_at_the_same_index_is_found() {
        let history = history(3);
        let node = name("web1");
        let mut position = history
            .at(Index(2))
            .expect("committed")
            .cluster_state
            .position();
        position.chain = Digest256([7; 32]);
        let violation = LogAgreementChecker::default()
            .view_changed(at(&node), &history, position)
            .expect_err("another chain");
        assert_eq!(violation.invariant, Invariant::S2);
        position.epoch.tag += 1;
        LogAgreementChecker::default()
            .view_changed(at(&node), &history, position)
            .expect("another epoch is another history");
    }
}
