//! What a proxy has seen of the requests to an instance. The counts stay in its memory.

use std::iter::Sum;
use std::ops::AddAssign;

use serde::{Deserialize, Serialize};

/// How long a proxy keeps the counts of each second, in seconds.
pub const REQUEST_HISTORY_SECONDS: u32 = 300;
/// The status of a request that its client gave up after a long wait, as in nginx's log.
pub const ABANDONED_STATUS: u16 = 499;

/// Some requests. Each try of a retried request counts for its own instance.
#[derive(Clone, Copy, Debug, Default, PartialEq, Eq, Serialize, Deserialize)]
pub struct RequestCount {
    /// Their number, with the errors.
    pub requests: u64,
    /// Those with a status from 500 on, a failed connection, or [`ABANDONED_STATUS`].
    pub errors: u64,
    /// The sum of their times until the headers of the response, in milliseconds.
    pub time_ms: u64,
    /// The status of one of the errors. 0 without errors.
    pub status: u16,
}

impl RequestCount {
    /// What has gone wrong, for people: `answered 14 of 15 requests with 500`.
    pub fn describe_errors(&self) -> String {
        let RequestCount {
            requests, errors, ..
        } = self;
        match self.status {
            ABANDONED_STATUS => format!("left {errors} of {requests} requests unanswered"),
            status => format!("answered {errors} of {requests} requests with {status}"),
        }
    }
}

impl AddAssign for RequestCount {
    fn add_assign(&mut self, other: Self) {
        // A single stray error must not name the many.
        if other.errors > self.errors / 8 {
            self.status = other.status;
        }
        // The counts may be from another machine.
        self.requests = self.requests.saturating_add(other.requests);
        self.errors = self.errors.saturating_add(other.errors);
        self.time_ms = self.time_ms.saturating_add(other.time_ms);
    }
}

impl Sum for RequestCount {
    fn sum<I: Iterator<Item = Self>>(counts: I) -> Self {
        let mut sum = RequestCount::default();
        for count in counts {
            sum += count;
        }
        sum
    }
}

/// The requests to one address.
#[derive(Clone, Debug, Default, PartialEq, Eq)]
pub struct RequestHistory {
    /// Since the start of the daemon, or since an hour without requests.
    pub total: RequestCount,
    /// The seconds in which requests began, each with its age. The current one has the age 0.
    pub seconds: Vec<(u32, RequestCount)>,
}
