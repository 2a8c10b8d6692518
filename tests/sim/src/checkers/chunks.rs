//! S8, S9 and L6 for events that cross in chunks: no confirmed chunk is lost, each event is written
//! once and whole, and each contact counts.

use bytes::Bytes;

use super::{CheckContext, Invariant, Violation};

/// How far the region has confirmed a queue.
#[derive(Clone, Copy, Debug, Default, PartialEq, Eq, PartialOrd, Ord)]
struct Position {
    event: usize,
    bytes: u64,
}

/// The checker of the queue of one host.
#[derive(Debug, Default)]
pub struct ChunkChecker {
    confirmed: Position,
    after_last_contact: Position,
}

impl ChunkChecker {
    /// The region has replied that it has this many bytes of an event.
    ///
    /// # Errors
    /// S8, if it has confirmed more before.
    pub fn check_reply(
        &mut self,
        at: CheckContext<'_>,
        event: usize,
        bytes: u64,
    ) -> Result<(), Violation> {
        let position = Position { event, bytes };
        if position < self.confirmed {
            return Err(at.violation(
                Invariant::S8,
                format!(
                    "its transfer went back from {:?} to {position:?}",
                    self.confirmed
                ),
            ));
        }
        self.confirmed = position;
        Ok(())
    }

    /// A contact has ended. `delivered` has the events that have left the queue, and `written` the
    /// records of their log.
    ///
    /// # Errors
    /// S9, if the log does not begin with these events. L6, if the contact has brought no progress.
    pub fn check_contact(
        &mut self,
        at: CheckContext<'_>,
        delivered: &[Bytes],
        written: &[Bytes],
    ) -> Result<(), Violation> {
        // The reply to the last chunk may be on its way.
        if !written.starts_with(delivered) || written.len() > delivered.len() + 1 {
            let details = format!(
                "the {} records of the log are not its {} delivered events",
                written.len(),
                delivered.len()
            );
            return Err(at.violation(Invariant::S9, details));
        }
        if self.confirmed == self.after_last_contact {
            return Err(at.violation(
                Invariant::L6,
                format!(
                    "its transfer stayed at {:?} for a whole contact",
                    self.confirmed
                ),
            ));
        }
        self.after_last_contact = self.confirmed;
        Ok(())
    }
}

#[cfg(test)]
mod tests {
    use super::*;
    use crate::checkers::test_history::{at, name};

    #[test]
    fn a_lost_chunk_a_wrong_event_and_a_useless_contact_are_found() {
        let ship = name("ship");
        let events = [Bytes::from("whole")];
        let mut checker = ChunkChecker::default();
        assert_eq!(checker.check_reply(at(&ship), 1, 2_000), Ok(()));
        assert_eq!(checker.check_contact(at(&ship), &events, &events), Ok(()));
        for (result, invariant) in [
            (checker.check_reply(at(&ship), 1, 1_000), Invariant::S8),
            (
                checker.check_contact(at(&ship), &events, &[Bytes::from("hole")]),
                Invariant::S9,
            ),
            (
                checker.check_contact(at(&ship), &events, &events),
                Invariant::L6,
            ),
        ] {
            assert_eq!(
                result.map_err(|violation| violation.invariant),
                Err(invariant)
            );
        }
    }
}
