//! Counts the exceptions to applying each entry in its turn.

/// How often a replica has taken each way around damaged or missed data, since it has started.
#[derive(Clone, Copy, Debug, Default, PartialEq, Eq)]
#[non_exhaustive]
pub struct RepairCounts {
    /// An entry had to wait, because it needed unreadable data.
    pub stalls: u64,
    /// The replica has skipped such an entry, with the state of the leader.
    pub shortcuts: u64,
    /// It has marked records as lost before such an entry.
    pub early_entries: u64,
    /// It has reached the state of the leader with only the records that it lacked.
    pub catch_ups: u64,
}
