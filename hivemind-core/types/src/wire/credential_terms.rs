//! The TTL of a credential, its former secrets, and its purpose. They need the feature
//! `credentials-2`.
//!
//! Each end takes effect twice. Every node compares it with its own clock, which needs no quorum.
//! The leader also writes it to the log, which holds on a node whose clock is behind.

use std::time::Duration;

use serde::{Deserialize, Serialize};

use crate::ids::Digest256;
use crate::time::Timestamp;

/// The maximum TTL of a credential, and the maximum overlap of a rotation: 3,660 days.
pub const MAX_LIFETIME: Duration = Duration::from_hours(3660 * 24);
/// The maximum number of former secrets of one credential that work at once.
pub const MAX_FORMER_SECRETS: usize = 4;
/// The maximum number of former secrets that a credential keeps with the feature `v0-1-3`. The
/// queue of an absent host may hold any of them.
pub const MAX_KEPT_SECRETS: usize = 64;

/// The time in which something is valid, by the log clock.
#[derive(Clone, Copy, Debug, PartialEq, Eq, Serialize, Deserialize)]
pub struct Period {
    /// When it began.
    pub start: Timestamp,
    /// The first moment after it.
    pub end: Timestamp,
}

impl Period {
    /// The period with this start and length.
    pub fn new(start: Timestamp, length: Duration) -> Self {
        let length = u64::try_from(length.as_millis()).unwrap_or(u64::MAX);
        Period {
            start,
            end: Timestamp(start.0.saturating_add(length)),
        }
    }

    /// The time from its start to its end.
    pub fn length(self) -> Duration {
        Duration::from_millis(self.end.0.saturating_sub(self.start.0))
    }
}

/// A secret that a rotation has replaced.
#[derive(Clone, Copy, Debug, PartialEq, Eq, Serialize, Deserialize)]
pub struct FormerSecret {
    /// The SHA-256 hash of the secret.
    pub hash: Digest256,
    /// The time in which it works beside the new one.
    pub overlap: Period,
    /// Whether the log has the end of the overlap. The secret stays known, for queued events and
    /// for the text of a refusal.
    pub has_ended: bool,
}

impl FormerSecret {
    /// A secret that works during `overlap`.
    pub fn new(hash: Digest256, overlap: Period) -> Self {
        FormerSecret {
            hash,
            overlap,
            has_ended: false,
        }
    }

    /// Whether its overlap lasts at this time.
    pub fn is_valid(&self, now: Timestamp) -> bool {
        !self.has_ended && now < self.overlap.end
    }
}

/// When and for what a credential is valid. The default has no limits.
#[derive(Clone, Debug, Default, PartialEq, Eq, Serialize, Deserialize)]
pub struct CredentialTerms {
    /// `None`: it does not expire.
    pub lifetime: Option<Period>,
    /// The oldest first. At most [`MAX_FORMER_SECRETS`] of them work.
    pub former_secrets: Vec<FormerSecret>,
    /// Whether it reads metrics and lists of targets, and nothing else. It has no permission and no
    /// grants.
    pub is_for_monitoring: bool,
}

impl CredentialTerms {
    /// The terms without limits.
    pub(crate) const UNLIMITED: &CredentialTerms = &CredentialTerms {
        lifetime: None,
        former_secrets: Vec::new(),
        is_for_monitoring: false,
    };

    /// Whether the TTL has expired at this time.
    pub fn has_expired(&self, now: Timestamp) -> bool {
        self.lifetime.is_some_and(|lifetime| lifetime.end <= now)
    }

    /// Whether this is a former secret, and each rotation since had an overlap. One without it is
    /// the response to a theft.
    pub(crate) fn was_replaced_with_overlap(&self, hash: &Digest256) -> bool {
        let mut ordinary = self
            .former_secrets
            .iter()
            .rev()
            .take_while(|former| !former.overlap.length().is_zero());
        ordinary.any(|former| former.hash == *hash)
    }

    /// Whether the TTL has expired, or an overlap whose end the log does not have yet.
    pub fn has_due_end(&self, now: Timestamp) -> bool {
        self.has_expired(now)
            || self
                .former_secrets
                .iter()
                .any(|former| !former.has_ended && !former.is_valid(now))
    }
}
