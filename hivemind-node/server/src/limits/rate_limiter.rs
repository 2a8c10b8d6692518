//! Limits the request rate of each client network with a token bucket. The number of buckets is
//! limited.

use std::collections::BTreeMap;
use std::net::IpAddr;
use std::time::Duration;

use hivemind_base::net::source_network;
use tokio::time::Instant;

/// Buckets that are kept. If there are more clients, the one without requests for the longest time
/// loses its bucket.
const MAX_BUCKETS: usize = 1024;

/// A token bucket for each client network.
#[derive(Debug)]
pub(crate) struct RateLimiter {
    rate: f64,
    burst: f64,
    buckets: BTreeMap<IpAddr, Bucket>,
}

#[derive(Clone, Copy, Debug)]
struct Bucket {
    tokens: f64,
    updated: Instant,
}

impl RateLimiter {
    /// `rate` requests per second on average, and up to `burst` at once. Both count as 1 if they
    /// are 0.
    pub(crate) fn new(rate: u32, burst: u32) -> Self {
        RateLimiter {
            rate: f64::from(rate.max(1)),
            burst: f64::from(burst.max(1)),
            buckets: BTreeMap::new(),
        }
    }

    /// Takes a token. If there is none, the error is the time until the next one.
    pub(crate) fn take(&mut self, client: IpAddr, now: Instant) -> Result<(), Duration> {
        let network = source_network(client);
        if self.buckets.len() >= MAX_BUCKETS && !self.buckets.contains_key(&network) {
            let oldest = self
                .buckets
                .iter()
                .min_by_key(|(_, bucket)| bucket.updated)
                .map(|(network, _)| *network);
            oldest.and_then(|oldest| self.buckets.remove(&oldest));
        }
        let bucket = self.buckets.entry(network).or_insert(Bucket {
            tokens: self.burst,
            updated: now,
        });
        let refilled = now.saturating_duration_since(bucket.updated).as_secs_f64() * self.rate;
        *bucket = Bucket {
            tokens: (bucket.tokens + refilled).min(self.burst),
            updated: now,
        };
        if bucket.tokens < 1.0 {
            return Err(Duration::from_secs_f64((1.0 - bucket.tokens) / self.rate));
        }
        bucket.tokens -= 1.0;
        Ok(())
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn a_burst_is_allowed_and_then_the_average_rate() {
        let mut rates = RateLimiter::new(2, 3);
        let client = IpAddr::from([10, 0, 0, 1]);
        let now = Instant::now();
        assert!((0..3).all(|_| rates.take(client, now).is_ok()));
        assert_eq!(rates.take(client, now), Err(Duration::from_millis(500)));
        assert!(rates.take(IpAddr::from([10, 0, 0, 2]), now).is_ok());
        assert!(rates.take(client, now + Duration::from_millis(500)).is_ok());
        assert!(
            rates
                .take(client, now + Duration::from_millis(500))
                .is_err()
        );
    }

    #[test]
    fn the_number_of_buckets_is_limited_and_an_ipv6_network_has_one() {
        let mut rates = RateLimiter::new(1, 1);
        let now = Instant::now();
        for number in 0..5_000u32 {
            assert!(rates.take(IpAddr::from(number.to_be_bytes()), now).is_ok());
        }
        assert_eq!(rates.buckets.len(), MAX_BUCKETS);
        let mut rates = RateLimiter::new(1, 1);
        assert!(rates.take("2001:db8::1".parse().unwrap(), now).is_ok());
        assert!(rates.take("2001:db8::2".parse().unwrap(), now).is_err());
        assert!(rates.take("2001:db8:0:1::2".parse().unwrap(), now).is_ok());
    }
}
