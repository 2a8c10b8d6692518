//! The numbers of records.

use std::fmt;

use serde::{Deserialize, Serialize};

/// The number of a record in its region. Revisions only grow, so they also order records of
/// different streams. 0 stands for no record.
#[derive(
    Clone, Copy, Debug, Default, PartialEq, Eq, PartialOrd, Ord, Hash, Serialize, Deserialize,
)]
pub struct Revision(pub u64);

impl Revision {
    /// As `NewRecord::expected`: the subject must have a record, with any revision.
    pub const ANY: Revision = Revision(u64::MAX);

    /// Whether the revision of a subject's newest record is the expected one.
    pub fn matches(self, expected: Revision) -> bool {
        if expected == Revision::ANY {
            self != Revision(0)
        } else {
            self == expected
        }
    }
}

/// The arithmetic of a [`Revision`], which is not in the public API.
pub trait RevisionExt {
    /// The upper bound of an open range.
    const MAX: Revision;

    /// Adds one, saturating.
    fn next(self) -> Revision;

    /// Subtracts one, saturating.
    fn previous(self) -> Revision;
}

impl RevisionExt for Revision {
    const MAX: Revision = Revision(u64::MAX);

    #[inline]
    fn next(self) -> Revision {
        Revision(self.0.saturating_add(1))
    }

    #[inline]
    fn previous(self) -> Revision {
        Revision(self.0.saturating_sub(1))
    }
}

impl fmt::Display for Revision {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        write!(f, "{}", self.0)
    }
}
