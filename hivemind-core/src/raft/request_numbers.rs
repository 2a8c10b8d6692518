//! Numbers the requests of this node, so that a response belongs to its request.
//!
//! Voters recognize a retry by its number. A counter would repeat itself if a virtual machine is
//! reverted to a snapshot with its memory, and so would a seeded generator. A new request would
//! then get the outcome of one that the node has forgotten.
//!
//! So a number is the uptime in nanoseconds. That clock may be reverted too, but a new request
//! would have to come at the very nanosecond of one whose outcome the voters still remember.

use hivemind_membership::context::Context;

use crate::ids::ProposalId;
use crate::injected_bug::InjectedBug;
use crate::time::Time;

/// Surveys and the leader's own proposals have the numbers from 2^62 on. This is 73 years.
const MAX_NANOSECONDS: u128 = 1 << 61;

/// A number above `last`, for a request at this time.
pub(crate) fn number_at(last: u64, now: Time) -> u64 {
    let uptime = now.since_origin().as_nanos() % MAX_NANOSECONDS;
    (uptime as u64).max(last + 1)
}

/// A number above `last`, for a request that starts now.
pub(crate) fn next_number(last: u64, ctx: &Context<'_>) -> u64 {
    if ctx.settings.has_bug(InjectedBug::CountedRequests) {
        return last + 1;
    }
    number_at(last, ctx.now.time)
}

/// The id of a request of this node.
pub(crate) fn own_id(counter: u64, ctx: &Context<'_>) -> ProposalId {
    ProposalId {
        node: ctx.node,
        boot: ctx.boot,
        counter,
    }
}
