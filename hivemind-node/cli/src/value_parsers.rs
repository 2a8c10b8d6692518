//! Parses the values of options that several commands have.

use crate::system_clock::{format_time, wall_time};

use std::net::SocketAddr;
use std::time::Duration;

use hivemind_core::duration_text::{self, DurationError};
use hivemind_daemon::settings_file::parse_address;
use hivemind_runtime::DEFAULT_PORT;

pub(crate) fn parse_peer_address(text: &str) -> Result<SocketAddr, String> {
    parse_address(text, DEFAULT_PORT)
}

pub(crate) fn parse_copy_id(text: &str) -> Result<String, String> {
    let is_id = text.split('-').count() == 3 && text.split('-').all(|number| number.parse::<u64>().is_ok());
    is_id.then(|| text.to_owned()).ok_or_else(|| "expected three numbers such as 65537-3-120; see `hivemind region copies`".to_owned())
}

/// Parses a duration for an interface that counts in seconds. A number without a unit is seconds.
pub(crate) fn parse_seconds(text: &str) -> Result<u32, DurationError> {
    let duration = text.parse().map(Duration::from_secs).or_else(|_| duration_text::parse(text))?;
    Ok(u32::try_from(duration_text::whole_seconds(duration)).unwrap_or(u32::MAX))
}

/// A number of hosts, or a percentage of the selected ones.
#[derive(Clone, Copy, Debug, PartialEq)]
pub enum Share {
    /// At least 1.
    Count(u32),
    /// Above 0, and at most 100.
    Percent(f64),
}

impl Share {
    pub(crate) fn parse(text: &str) -> Result<Share, String> {
        let share = match text.strip_suffix('%') {
            Some(percent) => percent.trim().parse().ok().filter(|percent| *percent > 0.0 && *percent <= 100.0).map(Share::Percent),
            None => text.parse().ok().filter(|count| *count > 0).map(Share::Count),
        };
        share.ok_or_else(|| "write a number of at least 1, or a percentage such as 25%".to_owned())
    }

    /// Rounded down, but at least 1.
    pub(crate) fn of(self, hosts: usize) -> u32 {
        match self {
            Share::Count(count) => count,
            Share::Percent(percent) => ((hosts as f64 * percent / 100.0) as u32).max(1),
        }
    }
}

/// Also takes `10 min ago`, `-10min`, `today`, `yesterday` and `12:00`, as journalctl does, but in UTC. The node checks a date.
pub(crate) fn parse_since(text: &str) -> Result<String, String> {
    let since = text.trim_start_matches('-').trim_end_matches(" ago");
    let day = |ago: u64| format_time(Some(wall_time().0.saturating_sub(ago * 86_400_000))).split('T').next().unwrap_or_default().to_owned();
    let has_at =
        |position, separator| since.starts_with(|c: char| c.is_ascii_digit()) && since.as_bytes().get(position) == Some(&separator);
    match since {
        "today" => Ok(day(0)),
        "yesterday" => Ok(day(1)),
        _ if has_at(2, b':') => Ok(format!("{}T{since}", day(0))),
        _ if has_at(4, b'-') || duration_text::parse(since).is_ok() => Ok(since.to_owned()),
        _ => Err("write an age such as 10min, or a time in UTC such as 18:00, yesterday or 2026-12-24T18:00".to_owned()),
    }
}

/// Parses an entry of the metadata of a service.
pub(crate) fn parse_meta(text: &str) -> Result<(String, String), &'static str> {
    text.split_once('=').map(|(name, value)| (name.to_owned(), value.to_owned())).ok_or("write a name and a value: version=2")
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn a_percentage_of_hosts_is_rounded_down_but_never_to_none() {
        for (text, hosts, expected) in [("3", 10, 3), ("25%", 10, 2), ("25 %", 3, 1), ("100%", 7, 7), ("0.5%", 1000, 5), ("29%", 100, 29)] {
            assert_eq!(Share::parse(text).unwrap().of(hosts), expected, "{text}");
        }
        for text in ["0", "0%", "101%", "-1", "%", "NaN%", "1.5"] {
            assert!(Share::parse(text).is_err(), "{text}");
        }
    }
}
