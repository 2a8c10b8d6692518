//! Counts the requests that nginx reports, for each address of an instance and each second.

use std::collections::{HashMap, VecDeque};
use std::net::SocketAddr;

use hivemind_sections::{ABANDONED_STATUS, REQUEST_HISTORY_SECONDS, RequestCount, RequestHistory};

/// A request that its client gives up after this time is an error, in milliseconds. Before that, the
/// visitor has probably just left the page.
const LONG_WAIT_MS: u64 = 5_000;
/// An address is forgotten after this many seconds without a request.
const IDLE_SECONDS: u64 = 3_600;
/// The requests to further addresses are not counted.
const MAX_ADDRESSES: usize = 50_000;

#[derive(Default)]
struct Address {
    total: RequestCount,
    /// Sorted by the second in which the requests began.
    seconds: VecDeque<(u64, RequestCount)>,
    /// The second of the last report.
    reported_at: u64,
}

/// All times are in milliseconds since any start that is long enough ago.
#[derive(Default)]
pub(crate) struct RequestCounts(HashMap<SocketAddr, Address>);

impl RequestCounts {
    /// Counts each try in a line of the [log](crate::request_log).
    pub(crate) fn add_line(&mut self, line: &str, now_ms: u64) {
        let mut fields = line.split('|').skip(1).map(items);
        let (Some(addresses), Some(statuses), Some(header_times), Some(times)) =
            (fields.next(), fields.next(), fields.next(), fields.next())
        else {
            return;
        };
        for ((address, status), (header_time, time)) in
            addresses.zip(statuses).zip(header_times.zip(times))
        {
            // Without a live instance, nginx writes the name of the upstream.
            let (Ok(address), Some(time_ms)) = (address.parse(), milliseconds(time)) else {
                continue;
            };
            let status = match status.parse() {
                Ok(status) => status,
                Err(_) if time_ms >= LONG_WAIT_MS => ABANDONED_STATUS,
                Err(_) => continue,
            };
            let is_error = status >= ABANDONED_STATUS;
            let count = RequestCount {
                requests: 1,
                errors: u64::from(is_error),
                time_ms: milliseconds(header_time).unwrap_or(time_ms),
                status: if is_error { status } else { 0 },
            };
            // A request that has hung since before a release is not the fault of that release.
            let began = now_ms.saturating_sub(time_ms) / 1000;
            self.add(address, count, began, now_ms / 1000);
        }
    }

    fn add(&mut self, address: SocketAddr, count: RequestCount, began: u64, now: u64) {
        if self.0.len() >= MAX_ADDRESSES && !self.0.contains_key(&address) {
            return;
        }
        let own = self.0.entry(address).or_default();
        own.total += count;
        own.reported_at = now;
        match own
            .seconds
            .binary_search_by_key(&began, |(second, _)| *second)
        {
            Ok(position) => own.seconds[position].1 += count,
            Err(position) => own.seconds.insert(position, (began, count)),
        }
    }

    pub(crate) fn forget_old(&mut self, now_ms: u64) {
        let now = now_ms / 1000;
        self.0.retain(|_, own| {
            own.seconds
                .retain(|(second, _)| age(*second, now).is_some());
            own.seconds.shrink_to_fit();
            now < own.reported_at + IDLE_SECONDS
        });
    }

    pub(crate) fn addresses(&self) -> Vec<SocketAddr> {
        self.0.keys().copied().collect()
    }

    pub(crate) fn history(&self, address: SocketAddr, now_ms: u64) -> Option<RequestHistory> {
        let own = self.0.get(&address)?;
        let with_age = |(second, count): &(u64, _)| Some((age(*second, now_ms / 1000)?, *count));
        Some(RequestHistory {
            total: own.total,
            seconds: own.seconds.iter().filter_map(with_age).collect(),
        })
    }
}

/// `None` beyond the history.
fn age(second: u64, now: u64) -> Option<u32> {
    let age = u32::try_from(now.saturating_sub(second)).ok()?;
    (age < REQUEST_HISTORY_SECONDS).then_some(age)
}

/// nginx separates tries with `, `, and with ` : ` after an internal redirect.
fn items(field: &str) -> impl Iterator<Item = &str> {
    let words = field.split_ascii_whitespace().filter(|word| *word != ":");
    words.map(|word| word.trim_end_matches(','))
}

/// nginx writes seconds with three decimals, or `-`.
fn milliseconds(text: &str) -> Option<u64> {
    let (seconds, fraction) = text.split_once('.')?;
    let [seconds, fraction] = [seconds, fraction].map(|part| part.parse::<u32>().ok());
    Some(u64::from(seconds?) * 1000 + u64::from(fraction?))
}

#[cfg(test)]
mod tests {
    use super::*;

    const NOW_MS: u64 = 1_000_500;

    /// The age, requests, errors and status of each second.
    fn seconds_of(counts: &RequestCounts, address: &str) -> Vec<(u32, u64, u64, u16)> {
        let history = counts.history(address.parse().unwrap(), NOW_MS);
        let seconds = history.unwrap_or_default().seconds.into_iter();
        seconds
            .map(|(age, count)| (age, count.requests, count.errors, count.status))
            .collect()
    }

    #[test]
    fn each_try_counts_for_its_own_instance_in_the_second_of_its_start() {
        let mut counts = RequestCounts::default();
        for line in [
            "|10.0.0.1:80, [fd00::2]:80|502, 200|-, 0.004|0.001, 0.005",
            "|10.0.0.1:80 : [fd00::2]:80|404 : 500|0.001 : 0.002|0.001 : 0.002",
            "|10.0.0.1:80|-|-|10.001",
            "|10.0.0.1:80|-|-|0.300",
            "|[fd00::2]:80|101|0.001|900.000",
            "|hivemind_web|502|-|0.000",
            "|10.0.0.1:80|200",
            "||||",
        ] {
            counts.add_line(&format!("<190>Jan  8 12:00:00 nginx: {line}"), NOW_MS);
        }
        let first = seconds_of(&counts, "10.0.0.1:80");
        assert_eq!(first, [(10, 1, 1, 499), (0, 2, 1, 502)]);
        assert_eq!(seconds_of(&counts, "[fd00::2]:80"), [(0, 2, 1, 500)]);
        assert_eq!(counts.addresses().len(), 2);
        counts.forget_old(NOW_MS + IDLE_SECONDS * 1000);
        assert!(counts.addresses().is_empty());
    }
}
