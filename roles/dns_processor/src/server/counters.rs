//! Counters of the DNS server.

use std::sync::atomic::{AtomicU64, Ordering};

use crate::answer::{Code, Outcome};

/// The counters while the server runs.
pub(super) type Counters = Statistics<AtomicU64>;

/// The counters of a server. All values count from the start of the server.
#[derive(Clone, Copy, Debug, Default, PartialEq, Eq)]
pub struct Statistics<Count = u64> {
    /// Responses with records.
    pub answers: Count,
    /// Responses for existing names without records of the requested type.
    pub no_data: Count,
    /// Responses for names that do not exist.
    pub nx_domain: Count,
    /// SERVFAIL responses, because the zone was not complete.
    pub serv_fail: Count,
    /// REFUSED responses, for names outside the zones and unsupported types.
    pub refused: Count,
    /// Responses to malformed queries.
    pub form_err: Count,
    /// Responses to operations and query types that are not implemented.
    pub not_imp: Count,
    /// Responses to unknown EDNS versions.
    pub bad_vers: Count,
    /// Truncated responses. They are also included in the counters above.
    pub truncated: Count,
    /// Responses that were truncated because of the [rate limit](super::Server::limit_reflection).
    pub limited: Count,
    /// Packets that got no response: shorter than a header, or responses themselves.
    pub malformed: Count,
    /// Responses that could not be sent.
    pub unsent: Count,
    /// TCP connections that were closed to make room for new ones.
    pub connections_displaced: Count,
    /// TCP connections that were closed because the client was silent, too slow, or sent invalid
    /// data.
    pub connections_dropped: Count,
}

impl Counters {
    pub(super) fn count(&self, outcome: Outcome) {
        let counter = match outcome {
            Outcome::TooShort | Outcome::NotAQuery => &self.malformed,
            Outcome::Responded { code, truncated } => {
                if truncated {
                    increment(&self.truncated);
                }
                match code {
                    Code::Answer => &self.answers,
                    Code::NoData => &self.no_data,
                    Code::NxDomain => &self.nx_domain,
                    Code::ServFail => &self.serv_fail,
                    Code::Refused => &self.refused,
                    Code::FormErr => &self.form_err,
                    Code::NotImp => &self.not_imp,
                    Code::BadVers => &self.bad_vers,
                }
            }
        };
        increment(counter);
    }

    pub(super) fn read(&self) -> Statistics {
        let read = |counter: &AtomicU64| counter.load(Ordering::Relaxed);
        Statistics {
            answers: read(&self.answers),
            no_data: read(&self.no_data),
            nx_domain: read(&self.nx_domain),
            serv_fail: read(&self.serv_fail),
            refused: read(&self.refused),
            form_err: read(&self.form_err),
            not_imp: read(&self.not_imp),
            bad_vers: read(&self.bad_vers),
            truncated: read(&self.truncated),
            limited: read(&self.limited),
            malformed: read(&self.malformed),
            unsent: read(&self.unsent),
            connections_displaced: read(&self.connections_displaced),
            connections_dropped: read(&self.connections_dropped),
        }
    }
}

pub(super) fn increment(counter: &AtomicU64) {
    counter.fetch_add(1, Ordering::Relaxed);
}
