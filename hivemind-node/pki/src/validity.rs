//! Validity periods of node certificates.

use std::time::{Duration, SystemTime};

use rustls::pki_types::UnixTime;

/// Time from the issue of a certificate to its expiry: 24 hours. Nodes renew their certificates
/// after half of it.
pub const CERTIFICATE_LIFETIME: Duration = Duration::from_secs(24 * 3600);

/// Time for which peers still accept an expired certificate: 90 days. So a cluster that was off for
/// a month recovers without help.
///
/// A certificate that is not valid yet is always accepted, because a board without a battery boots
/// in 1970. The signature of the CA and the proof of the key are always checked. The cluster state
/// decides whether the key belongs to a member and was not revoked.
pub const CERTIFICATE_GRACE: Duration = Duration::from_secs(90 * 24 * 3600);

/// Time between the start of the validity period and the issue, for machines whose clocks are
/// behind.
pub const CLOCK_TOLERANCE: Duration = Duration::from_secs(3600);

/// Validity period of a certificate.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
#[non_exhaustive]
pub struct Validity {
    /// Start of the period, [`CLOCK_TOLERANCE`] before the issue.
    pub from: SystemTime,
    /// End of the period. Peers accept the certificate for [`CERTIFICATE_GRACE`] longer.
    pub until: SystemTime,
}

impl Validity {
    /// The period from `from` to `until`.
    pub fn new(from: SystemTime, until: SystemTime) -> Self {
        Validity { from, until }
    }

    /// The time from the issue to the end.
    pub fn lifetime(&self) -> Duration {
        self.until
            .duration_since(self.from + CLOCK_TOLERANCE)
            .unwrap_or_default()
    }

    /// Returns when the certificate should be renewed: after half of its lifetime.
    pub fn renewal_time(&self) -> SystemTime {
        self.from + CLOCK_TOLERANCE + self.lifetime() / 2
    }

    /// The time at which the holder of this certificate checks those of its peers: `now`, but at
    /// most the end of the period.
    ///
    /// No voter has confirmed a later time. The clock may be wrong, or the peers may have been
    /// without a voter for just as long.
    pub fn time_for_peers(&self, now: UnixTime) -> UnixTime {
        let end = UnixTime::since_unix_epoch(
            self.until
                .duration_since(SystemTime::UNIX_EPOCH)
                .unwrap_or_default(),
        );
        if now.as_secs() < end.as_secs() {
            now
        } else {
            end
        }
    }

    /// Returns whether the renewal is overdue: less than a quarter of the lifetime is left.
    pub fn is_renewal_overdue(&self, now: SystemTime) -> bool {
        self.until.duration_since(now).unwrap_or_default() < self.lifetime() / 4
    }
}
