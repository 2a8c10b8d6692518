//! The versions of a region's rules.

/// The rules of a region, in the order in which it begins them. Each log starts with the first.
#[derive(Clone, Copy, Debug, PartialEq, Eq, PartialOrd, Ord)]
pub enum Rules {
    /// Streams, consumers and runs.
    First,
    /// Tables keep former versions of each key.
    Versions,
    /// Sessions, transactions and protected keys.
    Sessions,
    /// Repairs, idempotency records, queued events and long subjects. Limits work in small steps.
    Records3,
    /// Consumers forget no failed record, releases have names, and a rollback waits for no other
    /// service. It needs the feature `v0-2-0`, and has its own operation,
    /// [`BeginJobRules`](super::Operation::BeginJobRules).
    Jobs,
}
