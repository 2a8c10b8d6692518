//! L6: on a link that carries anything, every transfer ends, and its bytes are a small multiple of
//! its size.
//!
//! The checker decodes no frame. It sees requests, replies, and the sizes of the frames on slow
//! links.

use std::collections::BTreeMap;
use std::time::Duration;

use hivemind_core::ids::RequestId;
use hivemind_core::machine;
use hivemind_core::time::Time;
use hivemind_records::Reply;

use super::{CheckContext, Invariant, RegionReply, RegionRequest, Violation};

/// A link may carry this share of the bytes that must cross it.
const MAX_PERCENT: u64 = 150;
/// Bytes for large frames that belong to no transfer, such as configs.
const OTHER_BYTES: u64 = 16 << 10;

/// A write or read that must succeed.
#[derive(Clone, Copy, Debug)]
pub struct Transfer {
    /// Its name in a violation.
    pub title: &'static str,
    /// Its size, times how often it must cross the busiest link.
    pub needed_bytes: u64,
    /// It must end within this time.
    pub time_limit: Duration,
}

/// The checker of L6.
#[derive(Debug, Default)]
pub struct TransferChecker {
    /// With the time of their start.
    pending: BTreeMap<RequestId, (RegionRequest, Transfer, Time)>,
    needed_bytes: u64,
}

impl TransferChecker {
    /// Records the start of a transfer.
    pub fn started(
        &mut self,
        id: RequestId,
        request: RegionRequest,
        transfer: Transfer,
        now: Time,
    ) {
        self.needed_bytes += transfer.needed_bytes;
        self.pending.insert(id, (request, transfer, now));
    }

    /// Returns the requests that have no reply yet.
    pub fn pending(&self) -> Vec<RequestId> {
        self.pending.keys().copied().collect()
    }

    /// Checks a pending request, with its reply if it has one.
    ///
    /// # Errors
    /// L6, if it has failed or is overdue.
    pub fn check_request(
        &mut self,
        at: CheckContext<'_>,
        id: RequestId,
        reply: Option<machine::Reply>,
    ) -> Result<(), Violation> {
        let (request, transfer, started_at) = &self.pending[&id];
        let took = at.time.since(*started_at);
        match reply.map(|reply| RegionReply::of(request, &reply)) {
            Some(RegionReply::Accepted(Reply::Written(_) | Reply::Page(_))) => {
                self.pending.remove(&id);
                Ok(())
            }
            Some(reply) => Err(at.violation(
                Invariant::L6,
                format!("{} ended with {reply:?} after {took:?}", transfer.title),
            )),
            None if took > transfer.time_limit => Err(at.violation(
                Invariant::L6,
                format!("{} has not ended after {took:?}", transfer.title),
            )),
            None => Ok(()),
        }
    }

    /// Checks the bytes of all large frames on the link of a node, and the number of frames that
    /// full queues have dropped.
    ///
    /// # Errors
    /// L6, if the link got too many bytes, or a frame was dropped.
    pub fn check_link(
        &self,
        at: CheckContext<'_>,
        large_bytes: u64,
        overflows: u64,
    ) -> Result<(), Violation> {
        if large_bytes > self.needed_bytes * MAX_PERCENT / 100 + OTHER_BYTES {
            return Err(at.violation(
                Invariant::L6,
                format!(
                    "its link got {large_bytes} bytes for transfers that need {}",
                    self.needed_bytes
                ),
            ));
        }
        if overflows > 0 {
            return Err(at.violation(
                Invariant::L6,
                format!("full send queues have dropped {overflows} frames"),
            ));
        }
        Ok(())
    }
}

#[cfg(test)]
mod tests {
    use hivemind_core::message::GroupOutcome;
    use hivemind_records::Operation;

    use super::*;
    use crate::checkers::test_history::{at, name};

    #[test]
    fn a_transfer_that_fails_hangs_repeats_or_overflows_is_found() {
        let ship = name("ship");
        let request = RequestId(1);
        let time_limit = Duration::from_secs(10);
        let mut checker = TransferChecker::default();
        checker.started(
            request,
            RegionRequest::Change(Operation::Expire {}),
            Transfer {
                title: "a write",
                needed_bytes: 100_000,
                time_limit,
            },
            Time::ZERO,
        );
        assert_eq!(checker.check_request(at(&ship), request, None), Ok(()));
        assert_eq!(checker.check_link(at(&ship), 110_000, 0), Ok(()));
        let late = CheckContext {
            time: Time::ZERO + time_limit * 2,
            ..at(&ship)
        };
        let unknown = machine::Reply::GroupOutcome(GroupOutcome::Unknown);
        for result in [
            checker.check_request(at(&ship), request, Some(unknown)),
            checker.check_request(late, request, None),
            checker.check_link(at(&ship), 200_000, 0),
            checker.check_link(at(&ship), 110_000, 1),
        ] {
            assert_eq!(
                result.map_err(|violation| violation.invariant),
                Err(Invariant::L6)
            );
        }
    }
}
