//! Looks up the names outside the zones to which services and CNAMEs point, with the resolver of
//! this machine.
//!
//! Only a query starts a lookup, so an idle server sends nothing. The query waits for it, unless
//! there is a recent result.

use std::collections::{BTreeMap, VecDeque};
use std::net::{IpAddr, Ipv4Addr, SocketAddr};
use std::time::Duration;

use parking_lot::Mutex;
use tokio::sync::{Notify, Semaphore, watch};
use tokio::task::JoinSet;
use tokio::time::{Instant, MissedTickBehavior, interval};

use crate::dns_name::DnsName;

/// A query starts a lookup if the last result has this age.
const REFRESH_AFTER: Duration = Duration::from_secs(5);
/// It also waits for the lookup if the last result has this age.
const OUTDATED_AFTER: Duration = Duration::from_secs(30);
/// Queries wait this long from the start of a lookup. Impatient clients give up after a second.
const MAX_WAIT: Duration = Duration::from_millis(800);
/// Addresses stay this long while lookups fail (RFC 8767). A name without queries is forgotten
/// after the same time.
const RETENTION: Duration = Duration::from_secs(300);
/// `hivemind problems` reports a name if its lookups have failed for this long.
const PROBLEM_AFTER: Duration = Duration::from_secs(10);
const MAX_NAMES: usize = 4096;
const MAX_ADDRESSES_PER_NAME: usize = 256;
/// Maximum number of lookups at the same time. Each needs a thread.
const MAX_LOOKUPS: usize = 16;
/// Debian gives a machine's own name this address in `/etc/hosts`. It would lead each client to
/// itself.
const OWN_NAME_ADDRESS: Ipv4Addr = Ipv4Addr::new(127, 0, 1, 1);

static THREADS: Semaphore = Semaphore::const_new(MAX_LOOKUPS);

/// The addresses of outside names, for all tasks of a server.
#[derive(Debug, Default)]
pub(super) struct OutsideNames {
    cache: Mutex<Cache>,
    requested: Notify,
    finished: watch::Sender<()>,
}

/// What is known about a name.
#[derive(Debug, Default, PartialEq, Eq)]
pub(super) struct KnownAddresses {
    pub(super) addresses: Vec<IpAddr>,
    /// Until this time, waiting for the running lookup is better than using these addresses.
    pub(super) wait_until: Option<Instant>,
}

impl OutsideNames {
    /// The addresses of a name. Starts a lookup if one is due.
    pub(super) fn get(&self, name: DnsName) -> KnownAddresses {
        let mut cache = self.cache.lock();
        let known = cache.get(name, Instant::now());
        if !cache.queue.is_empty() {
            self.requested.notify_one();
        }
        known
    }

    /// Changes whenever a lookup ends.
    pub(super) fn finished_lookups(&self) -> watch::Receiver<()> {
        self.finished.subscribe()
    }

    /// Describes the names that clients ask for in vain.
    pub(super) fn problems(&self) -> Vec<String> {
        self.cache.lock().problems(Instant::now())
    }

    /// Runs the lookups. Never returns.
    pub(super) async fn run(&self) {
        let mut lookups = JoinSet::new();
        let mut sweeps = interval(OUTDATED_AFTER);
        sweeps.set_missed_tick_behavior(MissedTickBehavior::Delay);
        loop {
            while lookups.len() < MAX_LOOKUPS {
                let Some(name) = self.cache.lock().queue.pop_front() else {
                    break;
                };
                // Not supervised: a name without a result is forgotten, and then looked up again.
                lookups.spawn(async move { (look_up(&name).await, name) });
            }
            tokio::select! {
                () = self.requested.notified() => {}
                _ = sweeps.tick() => self.cache.lock().forget_unused(Instant::now()),
                Some(Ok((addresses, name))) = lookups.join_next() => {
                    self.cache.lock().store(&name, addresses, Instant::now());
                    self.finished.send_replace(());
                }
            }
        }
    }
}

/// Empty after any failure: only the text of an error tells a missing name from a failed resolver.
async fn look_up(name: &DnsName) -> Vec<IpAddr> {
    // The name ends with a dot, so the search domains of this machine do not apply.
    let found = hivemind_base::net::lookup((name.to_string(), 0), &THREADS)
        .await
        .unwrap_or_default();
    found
        .iter()
        .map(SocketAddr::ip)
        .filter(|ip| *ip != OWN_NAME_ADDRESS)
        .take(MAX_ADDRESSES_PER_NAME)
        .collect()
}

#[derive(Debug, Default)]
struct Cache {
    names: BTreeMap<DnsName, CachedName>,
    /// The names whose lookups wait for a thread.
    queue: VecDeque<DnsName>,
}

#[derive(Debug, Default)]
struct CachedName {
    addresses: Vec<IpAddr>,
    /// When the current lookup was requested.
    pending_since: Option<Instant>,
    /// When the last lookup ended.
    finished: Option<Instant>,
    /// When the first of the latest failures in a row ended.
    failing_since: Option<Instant>,
}

impl CachedName {
    fn has_result_within(&self, age: Duration, now: Instant) -> bool {
        self.finished.is_some_and(|finished| now < finished + age)
    }

    fn has_failed_for(&self, time: Duration) -> bool {
        self.failing_since
            .is_some_and(|since| self.finished >= Some(since + time))
    }
}

impl Cache {
    fn get(&mut self, name: DnsName, now: Instant) -> KnownAddresses {
        if self.names.len() >= MAX_NAMES && !self.names.contains_key(&name) {
            return KnownAddresses::default();
        }
        let cached = self.names.entry(name.clone()).or_default();
        if cached.pending_since.is_none() && !cached.has_result_within(REFRESH_AFTER, now) {
            cached.pending_since = Some(now);
            self.queue.push_back(name);
        }
        let wait_until = match cached.pending_since {
            Some(since)
                if now < since + MAX_WAIT && !cached.has_result_within(OUTDATED_AFTER, now) =>
            {
                Some(since + MAX_WAIT)
            }
            _ => None,
        };
        KnownAddresses {
            addresses: cached.addresses.clone(),
            wait_until,
        }
    }

    fn store(&mut self, name: &DnsName, addresses: Vec<IpAddr>, now: Instant) {
        let Some(cached) = self.names.get_mut(name) else {
            return;
        };
        cached.pending_since = None;
        cached.finished = Some(now);
        if !addresses.is_empty() {
            cached.addresses = addresses;
            cached.failing_since = None;
            return;
        }
        cached.failing_since.get_or_insert(now);
        if cached.has_failed_for(RETENTION) {
            cached.addresses.clear();
        }
    }

    fn forget_unused(&mut self, now: Instant) {
        self.names.retain(|_, cached| {
            cached
                .pending_since
                .or(cached.finished)
                .is_some_and(|used| now < used + RETENTION)
        });
        self.queue.retain(|name| self.names.contains_key(name));
    }

    fn problems(&self, now: Instant) -> Vec<String> {
        let mut problems = Vec::new();
        // A name that has left the zone gets no further lookups, so its problem ends.
        let is_failing = |cached: &CachedName| {
            cached.has_failed_for(PROBLEM_AFTER)
                && cached.has_result_within(2 * OUTDATED_AFTER, now)
        };
        let failing: Vec<String> = self
            .names
            .iter()
            .filter(|(_, cached)| is_failing(cached))
            .take(8)
            .map(|(name, _)| name.to_string())
            .collect();
        if !failing.is_empty() {
            problems.push(format!(
                "this machine cannot resolve {}, to which a service or a CNAME points; correct the name, or the resolver of this machine",
                failing.join(", ")
            ));
        }
        if self.names.len() >= MAX_NAMES {
            problems.push(format!(
                "services and CNAMEs point to {MAX_NAMES} names outside the zones, and further ones are not resolved; use IP addresses"
            ));
        }
        problems
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    const ADDRESS: IpAddr = IpAddr::V4(Ipv4Addr::new(192, 0, 2, 1));

    fn name(number: usize) -> DnsName {
        DnsName::parse(&format!("db{number}.example.org")).unwrap()
    }

    #[test]
    fn queries_share_a_lookup_and_wait_only_without_a_recent_result() {
        let mut cache = Cache::default();
        let start = Instant::now();
        assert_eq!(cache.get(name(1), start).wait_until, Some(start + MAX_WAIT));
        assert_eq!(
            cache.get(name(1), start + MAX_WAIT),
            KnownAddresses::default()
        );
        assert_eq!(cache.queue, [name(1)]);
        for (age, lookups, waits) in [
            (Duration::ZERO, 0, false),
            (REFRESH_AFTER, 1, false),
            (OUTDATED_AFTER, 1, true),
        ] {
            cache.queue.clear();
            cache.store(&name(1), vec![ADDRESS], start);
            let known = cache.get(name(1), start + age);
            assert_eq!(
                (
                    known.addresses,
                    cache.queue.len(),
                    known.wait_until.is_some()
                ),
                (vec![ADDRESS], lookups, waits),
                "{age:?}"
            );
        }
    }

    #[test]
    fn addresses_outlive_failed_lookups_for_a_while_and_lasting_failures_are_a_problem() {
        let mut cache = Cache::default();
        let start = Instant::now();
        cache.get(name(1), start);
        cache.store(&name(1), vec![ADDRESS], start);
        for (time, addresses, problems) in [
            (Duration::ZERO, 1, 0),
            (PROBLEM_AFTER, 1, 1),
            (RETENTION, 0, 1),
        ] {
            let now = start + time;
            cache.store(&name(1), Vec::new(), now);
            assert_eq!(
                (
                    cache.get(name(1), now).addresses.len(),
                    cache.problems(now).len()
                ),
                (addresses, problems),
                "{time:?}"
            );
        }
        assert!(
            cache.problems(start + 2 * RETENTION).is_empty(),
            "no client needs the name any more"
        );
        cache.store(&name(1), vec![ADDRESS], start + RETENTION);
        assert!(cache.problems(start + RETENTION).is_empty());
    }

    #[test]
    fn a_full_cache_is_a_problem_until_its_names_are_forgotten() {
        let mut cache = Cache::default();
        let start = Instant::now();
        for number in 0..=MAX_NAMES {
            cache.get(name(number), start);
        }
        assert_eq!(
            (cache.queue.len(), cache.problems(start).len()),
            (MAX_NAMES, 1)
        );
        cache.forget_unused(start + RETENTION);
        assert!(cache.queue.is_empty() && cache.problems(start + RETENTION).is_empty());
    }
}
