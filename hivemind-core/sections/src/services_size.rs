//! How large the services of a host are, and may be.

use hivemind_types::wire::codec::SECTION_LIMIT;

use crate::limits::{
    MAX_CHECKS, MAX_DNS_TAGS, MAX_INSTANCES, MAX_SERVICES_TEXT, SectionError, check_bytes,
    check_count,
};

/// A size in each measure that has a limit.
#[derive(Clone, Copy, Debug, Default, PartialEq, Eq)]
pub struct ServicesSize {
    pub(crate) instances: usize,
    pub(crate) checks: usize,
    pub(crate) dns_tags: usize,
    /// The bytes of the JSON, without the outputs of checks.
    pub(crate) text: usize,
    pub(crate) compressed: usize,
}

impl ServicesSize {
    /// What one caller can use up. A part of the section stays free, because
    /// statuses change without a request.
    pub const LIMIT: Self = ServicesSize {
        instances: MAX_INSTANCES,
        checks: MAX_CHECKS,
        dns_tags: MAX_DNS_TAGS,
        text: MAX_SERVICES_TEXT,
        compressed: SECTION_LIMIT - (8 << 10),
    };
    /// The limit with a reserve for other callers.
    pub const FOR_OTHER_CALLERS: Self = Self::LIMIT.with_reserve();
    /// That with a further reserve for host files. Readers accept this much.
    pub const FOR_HOST_FILES: Self = Self::FOR_OTHER_CALLERS.with_reserve();

    const fn with_reserve(self) -> Self {
        ServicesSize {
            instances: self.instances + 32,
            checks: self.checks + 64,
            dns_tags: self.dns_tags + 256,
            text: self.text + (64 << 10),
            compressed: self.compressed + (1 << 10),
        }
    }

    fn combine(self, other: Self, combine: fn(usize, usize) -> usize) -> Self {
        ServicesSize {
            instances: combine(self.instances, other.instances),
            checks: combine(self.checks, other.checks),
            dns_tags: combine(self.dns_tags, other.dns_tags),
            text: combine(self.text, other.text),
            compressed: combine(self.compressed, other.compressed),
        }
    }

    /// The larger one in each measure.
    #[must_use]
    pub fn at_least(self, other: Self) -> Self {
        self.combine(other, usize::max)
    }

    /// The most that these services have together with `added` ones. The new text counts as if it
    /// could not be compressed.
    #[must_use]
    pub fn bound_with(self, added: Self) -> Self {
        self.combine(
            ServicesSize {
                compressed: added.text,
                ..added
            },
            usize::saturating_add,
        )
    }

    /// Whether this is more than half of [`LIMIT`](Self::LIMIT) in any measure.
    pub fn is_most_of_limit(self) -> bool {
        self.combine(self, usize::saturating_add)
            .check(Self::LIMIT)
            .is_err()
    }

    /// Compares this size with a limit.
    ///
    /// # Errors
    /// The first measure that exceeds it.
    pub fn check(self, limit: Self) -> Result<(), SectionError> {
        check_count("services", self.instances, limit.instances)?;
        check_count("checks", self.checks, limit.checks)?;
        check_count("tags in DNS", self.dns_tags, limit.dns_tags)?;
        check_bytes("the text of all services", self.text, limit.text)?;
        check_bytes(
            "the compressed text of all services",
            self.compressed,
            limit.compressed,
        )
    }
}
