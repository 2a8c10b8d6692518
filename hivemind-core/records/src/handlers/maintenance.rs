//! Chooses the commands that the leader proposes automatically.

use std::sync::Arc;

use hivemind_types::time::Timestamp;
use hivemind_types::wire::feature;

use super::capacity::Capacity;
use crate::request::access::AccessRules;
use crate::request::{Operation, Rules, wire};
use crate::state::data::RegionData;
use crate::state::sessions::Sessions;
use crate::stream::Stream;

/// While something is going to end, the time without a command stays below this part of its rest,
/// or below [`MIN_IDLE_MS`]. A new leader cannot tell that time from the time without a leader, and
/// adds both to all TTLs.
const IDLE_FRACTION: u64 = 20;
const MIN_IDLE_MS: u64 = 1_000;

/// Ends what has reached its age, TTL or timeout.
pub(crate) fn due_command(data: &RegionData, time: Timestamp) -> Option<Vec<u8>> {
    let delays = data
        .streams
        .values()
        .filter_map(Stream::last_delay)
        .filter(|end| *end > data.last_time);
    // A TTL that cannot be read ends after its repair.
    let next_due = data
        .streams
        .values()
        .filter_map(|stream| stream.next_due().ok()?)
        .chain(data.runs.next_due())
        .chain(delays)
        .min();
    let max_idle =
        next_due.map(|due| MIN_IDLE_MS.max(due.0.saturating_sub(data.last_time.0) / IDLE_FRACTION));
    let is_due = next_due.is_some_and(|due| due <= time)
        || max_idle.is_some_and(|max| time.0.saturating_sub(data.last_time.0) >= max)
        || data.receipts.wants_sweep(time)
        || data.streams.values().any(|stream| stream.wants_sweep(time));
    is_due.then(|| wire::encode_operation(&Operation::Expire {}))
}

/// Begins the next rules that the cluster allows, or frees space.
pub(crate) fn next_command(
    rules: Rules,
    capacity: &Capacity<'_>,
    has_feature: &dyn Fn(&str) -> bool,
) -> Option<Vec<u8>> {
    let has_passed_gate = || feature::has_passed_gate(has_feature);
    let begin = |rules| Some(Operation::BeginRules { rules });
    let command = match rules {
        Rules::First if has_passed_gate() => begin(Rules::Versions),
        Rules::First => None,
        Rules::Versions if has_passed_gate() => begin(Rules::Sessions),
        Rules::Sessions if has_passed_gate() => begin(Rules::Records3),
        Rules::Records3 if has_feature(feature::V0_2_0) => Some(Operation::BeginJobRules {}),
        _ => capacity
            .excess_history()
            .map(|bytes| Operation::TrimHistory { bytes }),
    };
    command.as_ref().map(wire::encode_operation)
}

/// Ends the sessions of hosts and credentials that are gone, or ties sessions to hosts that have
/// returned.
pub(crate) fn membership_command(sessions: &Sessions, rules: &AccessRules) -> Option<Vec<u8>> {
    let end = sessions
        .end_of_orphans(rules)
        .map(|command| Operation::Session {
            command,
            author: Arc::from(""),
            owner: None,
        });
    end.or_else(|| {
        sessions
            .renewed_ties(rules)
            .map(|ties| Operation::RenewTies { ties })
    })
    .as_ref()
    .map(wire::encode_operation)
}
