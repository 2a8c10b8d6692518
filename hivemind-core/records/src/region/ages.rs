//! What the leader of a region needs to know about the
//! [jumps of its clock](crate::model::clock_jumps).

use hivemind_types::time::Timestamp;

use super::state::RegionState;
use crate::model::StreamName;
use crate::model::clock_jumps::KnownDate;

/// How a region counts the age of its records.
#[derive(Clone, Copy, Debug)]
pub struct Ages<'a>(pub &'a RegionState);

impl Ages<'_> {
    /// Whether some time does not count.
    pub fn has_jumps(self) -> bool {
        !self.0.data.streams.clock_jumps().is_empty()
    }

    /// Whether more time would count after a confirmation of this date. `now` is the time of the
    /// log clock.
    pub fn would_change(self, known: KnownDate, now: Timestamp) -> bool {
        let jumps = self.0.data.streams.clock_jumps();
        jumps.confirmed(known, now) != *jumps
    }

    /// The first stream that keeps records only because this date is not confirmed. It may read
    /// files.
    pub fn waiting_stream(self, date: Timestamp, now: Timestamp) -> Option<StreamName> {
        let streams = &self.0.data.streams;
        let confirmed = streams
            .clock_jumps()
            .confirmed(KnownDate::certain(date), now);
        let (name, _) = streams
            .iter()
            .find(|(_, stream)| stream.would_shrink_with(&confirmed, now))?;
        Some(name.clone())
    }
}
