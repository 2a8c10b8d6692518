//! The features that requests need, and the rules that a region has with them.

use hivemind_types::wire::feature::{self, RECORDS_2, RECORDS_3, SITES};

use crate::model::{ALL_KEYS, marked_path};

// A region takes up these features in order, so each list includes the one before it.
pub(super) const NONE: &[&str] = &[];
pub(super) const VERSIONS: &[&str] = &[RECORDS_2];
pub(super) const SESSIONS: &[&str] = &[feature::SESSIONS, RECORDS_2];
pub(super) const UP_TO_RECORDS_3: &[&str] = &[RECORDS_3, feature::SESSIONS, RECORDS_2];
pub(super) const QUEUES: &[&str] = &[SITES, RECORDS_3, feature::SESSIONS, RECORDS_2];
pub(super) const CLOCK_JUMPS: &[&str] = &[feature::V0_1_3, RECORDS_3, feature::SESSIONS, RECORDS_2];
pub(super) const WAIT_QUEUES: &[&str] = CLOCK_JUMPS;
pub(super) const QUEUE_CREDENTIALS: &[&str] = CLOCK_JUMPS;
pub(super) const CHUNKS: &[&str] = CLOCK_JUMPS;
pub(super) const NEW_CONSUMERS: &[&str] = CLOCK_JUMPS;
pub(super) const FENCES: &[&str] = CLOCK_JUMPS;
pub(super) const CLOSED_TABLES: &[&str] = CLOCK_JUMPS;

/// Whether a key is the mark of a closed table. Earlier versions would store it, and leave the
/// table open.
pub(super) fn closes_table(key: &str) -> bool {
    marked_path(key) == Some(ALL_KEYS)
}

/// Rollouts need none of the features above.
pub(super) const ROLLOUTS: &[&str] = &[feature::V0_1_3];
/// Rollouts that replace others, that reboot, or that a host has missed.
pub(super) const ROLLOUT_ORDER: &[&str] = &[feature::V0_1_4, feature::V0_1_3];
pub(super) const ROLLOUT_ORDER_AND_CHUNKS: &[&str] = &[
    feature::V0_1_4,
    feature::V0_1_3,
    RECORDS_3,
    feature::SESSIONS,
    RECORDS_2,
];
/// Turns that pause or fail later, and rollouts with the options of 0.1.5.
pub(super) const TURN_CHANGES: &[&str] = &[
    feature::V0_1_5,
    feature::V0_1_4,
    feature::V0_1_3,
    RECORDS_3,
    feature::SESSIONS,
    RECORDS_2,
];
pub(super) const JOB_RULES: &[&str] = &[feature::V0_2_0, RECORDS_3, feature::SESSIONS, RECORDS_2];

/// The rules of a region, in the order in which features have added them.
#[derive(Clone, Copy, Debug, PartialEq, Eq, PartialOrd, Ord)]
pub enum Rules {
    /// Without any feature.
    First,
    /// The feature `records-2`.
    Versions,
    /// The feature `sessions`.
    Sessions,
    /// The feature `records-3`.
    Records3,
    /// The feature `v0-2-0`: consumers forget no failed record. It has its own operation,
    /// [`BeginJobRules`](super::Operation::BeginJobRules).
    Jobs,
}

impl Rules {
    /// The rules that the requests of a feature need. `None` if they work under all rules.
    pub(crate) fn of(feature: &str) -> Option<Rules> {
        match feature {
            RECORDS_2 => Some(Rules::Versions),
            feature::SESSIONS => Some(Rules::Sessions),
            RECORDS_3 => Some(Rules::Records3),
            _ => None,
        }
    }
}
