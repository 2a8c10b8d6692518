//! Counters of the DNS server.

use std::sync::atomic::{AtomicU64, Ordering};

use crate::answer::{Code, Outcome};

/// The counters while the server runs.
#[derive(Debug, Default)]
pub(super) struct Counters {
    answers: AtomicU64,
    no_data: AtomicU64,
    nx_domain: AtomicU64,
    serv_fail: AtomicU64,
    refused: AtomicU64,
    form_err: AtomicU64,
    not_imp: AtomicU64,
    bad_vers: AtomicU64,
    truncated: AtomicU64,
    limited: AtomicU64,
    malformed: AtomicU64,
    unsent: AtomicU64,
    connections_displaced: AtomicU64,
    connections_dropped: AtomicU64,
}

/// A copy of the counters. All values count from the start of the server.
#[derive(Clone, Copy, Debug, Default, PartialEq, Eq)]
pub struct Statistics {
    /// Responses with records.
    pub answers: u64,
    /// Responses for existing names without records of the requested type.
    pub no_data: u64,
    /// Responses for names that do not exist.
    pub nx_domain: u64,
    /// SERVFAIL responses, because the zone was not complete.
    pub serv_fail: u64,
    /// REFUSED responses, for names outside the zones and unsupported types.
    pub refused: u64,
    /// Responses to malformed queries.
    pub form_err: u64,
    /// Responses to operations and query types that are not implemented.
    pub not_imp: u64,
    /// Responses to unknown EDNS versions.
    pub bad_vers: u64,
    /// Truncated responses. They are also included in the counters above.
    pub truncated: u64,
    /// Responses that were truncated because of the [rate limit](super::Server::limit_reflection).
    pub limited: u64,
    /// Packets that got no response: shorter than a header, or responses themselves.
    pub malformed: u64,
    /// Responses that could not be sent.
    pub unsent: u64,
    /// TCP connections that were closed to make room for new ones.
    pub connections_displaced: u64,
    /// TCP connections that were closed because the client was silent, too slow, or sent invalid
    /// data.
    pub connections_dropped: u64,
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

    pub(super) fn count_limited(&self) {
        increment(&self.limited);
    }

    pub(super) fn count_unsent(&self) {
        increment(&self.unsent);
    }

    pub(super) fn count_connection_displaced(&self) {
        increment(&self.connections_displaced);
    }

    pub(super) fn count_connection_dropped(&self) {
        increment(&self.connections_dropped);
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

fn increment(counter: &AtomicU64) {
    counter.fetch_add(1, Ordering::Relaxed);
}
