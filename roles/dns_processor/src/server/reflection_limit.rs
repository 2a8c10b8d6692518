//! A rate limit against amplification attacks, in which queries with a forged source address direct
//! large responses to a victim.
//!
//! It is similar to response rate limiting in BIND and Knot, but counts bytes: each network has a
//! limit for how many more bytes per second it receives than it sends. Responses above the limit
//! are truncated. They are not larger than the query then, and a real client asks again over TCP.

use std::hash::{BuildHasher as _, RandomState};
use std::net::IpAddr;
use tokio::time::Instant;

/// Number of networks that are tracked. If two networks have the same slot, each replaces the
/// other.
const SLOTS: usize = 8192;
/// After a pause, a network can use the limit of this many seconds at once.
const BURST_SECONDS: u64 = 2;

/// Tracks how many bytes each network received recently from one socket.
pub(super) struct ReflectionLimiter {
    networks: Box<[Network]>,
    hasher: RandomState,
    start: Instant,
}

#[derive(Clone, Copy, Default)]
struct Network {
    /// The prefix of its addresses; 0 if the slot is free.
    prefix: u64,
    /// The bytes that still count against the limit.
    bytes: u32,
    /// When `bytes` was updated, in milliseconds since the start.
    at: u32,
}

impl Default for ReflectionLimiter {
    fn default() -> Self {
        ReflectionLimiter {
            networks: vec![Network::default(); SLOTS].into(),
            hasher: RandomState::new(),
            start: Instant::now(),
        }
    }
}

impl ReflectionLimiter {
    /// Whether a response may be sent that is `extra_bytes` larger than its query. If so, it counts
    /// against the limit of `per_second` bytes.
    pub(super) fn allow(
        &mut self,
        to: IpAddr,
        extra_bytes: usize,
        per_second: u32,
        now: Instant,
    ) -> bool {
        if extra_bytes == 0 || per_second == 0 {
            return true;
        }
        let Some(prefix) = prefix(to) else {
            return true;
        };
        let at = now.saturating_duration_since(self.start).as_millis() as u32;
        let slot = self.hasher.hash_one(prefix) as usize % SLOTS;
        let network = &mut self.networks[slot];
        if network.prefix != prefix {
            *network = Network {
                prefix,
                bytes: 0,
                at,
            };
        }
        let expired = u64::from(at.wrapping_sub(network.at)) * u64::from(per_second) / 1000;
        let bytes = u64::from(network.bytes).saturating_sub(expired) + extra_bytes as u64;
        let is_allowed = bytes <= u64::from(per_second) * BURST_SECONDS;
        if is_allowed {
            network.bytes = u32::try_from(bytes).unwrap_or(u32::MAX);
            network.at = at;
        }
        is_allowed
    }
}

/// The network of an address: an IPv4 /24 or an IPv6 /56. `None` for loopback, private and
/// link-local addresses (RFC 1918, RFC 3927, RFC 4193, RFC 4291 section 2.5.6): they cannot be
/// victims outside of this network.
fn prefix(address: IpAddr) -> Option<u64> {
    const IPV4: u64 = 1 << 63;
    match address {
        IpAddr::V4(v4) if v4.is_loopback() || v4.is_private() || v4.is_link_local() => None,
        IpAddr::V4(v4) => Some(IPV4 | u64::from(v4.to_bits() >> 8)),
        IpAddr::V6(v6)
            if v6.is_loopback() || v6.is_unique_local() || v6.is_unicast_link_local() =>
        {
            None
        }
        IpAddr::V6(v6) => Some((v6.to_bits() >> 72) as u64),
    }
}

#[cfg(test)]
mod tests {
    use std::time::Duration;

    use super::*;

    const LIMIT: u32 = 10_000;

    fn sent(reflection_limiter: &mut ReflectionLimiter, to: &str, now: Instant) -> usize {
        (0..100)
            .filter(|_| reflection_limiter.allow(to.parse().unwrap(), 1000, LIMIT, now))
            .count()
    }

    #[test]
    fn a_network_gets_a_burst_and_then_the_configured_rate() {
        let mut reflection_limiter = ReflectionLimiter::default();
        let now = Instant::now();
        assert_eq!(sent(&mut reflection_limiter, "203.0.113.7", now), 20);
        assert_eq!(
            sent(&mut reflection_limiter, "203.0.113.8", now),
            0,
            "the same network"
        );
        assert_eq!(sent(&mut reflection_limiter, "2001:db8::1", now), 20);
        assert!(
            reflection_limiter.allow([203, 0, 113, 7].into(), 0, LIMIT, now),
            "no larger than the query"
        );
        assert_eq!(
            sent(
                &mut reflection_limiter,
                "203.0.113.7",
                now + Duration::from_secs(1)
            ),
            10
        );
        assert_eq!(
            sent(
                &mut reflection_limiter,
                "203.0.113.7",
                now + Duration::from_secs(60)
            ),
            20
        );
    }

    #[test]
    fn loopback_and_private_networks_have_no_limit() {
        let mut reflection_limiter = ReflectionLimiter::default();
        let now = Instant::now();
        for near in [
            "127.0.0.1",
            "10.1.2.3",
            "172.16.0.1",
            "192.168.1.1",
            "169.254.1.1",
            "::1",
            "fd00::1",
            "fe80::1",
        ] {
            assert_eq!(sent(&mut reflection_limiter, near, now), 100, "{near}");
        }
        assert!(
            (0..100).all(|_| reflection_limiter.allow([203, 0, 113, 7].into(), 1000, 0, now)),
            "0 means no limit"
        );
    }
}
